//! How much of the memory budget the steps that read a text may take.
//!
//! The bytes of a text need no limit of their own, since they are fewer than its characters. But each line,
//! field and value takes some hundred bytes, however short it is.

use super::place::{PlacedError, TextErrorKind};
use crate::support::budget::Budget;

/// The end of each error for a limit.
const ADVICE: &str = ", which exceeds the memory budget; give a part of it, or raise --max-memory";

/// The limits for one text.
#[derive(Clone, Copy, Debug)]
pub(super) struct TextLimits {
    /// The memory for the pieces of the text, in bytes. Its characters and their copies take the rest.
    memory: usize,
}

impl Default for TextLimits {
    fn default() -> TextLimits {
        TextLimits::of(&Budget::default())
    }
}

impl TextLimits {
    /// For a part of a text that has passed the limits as a whole.
    pub const NONE: TextLimits = TextLimits { memory: usize::MAX };

    pub fn of(budget: &Budget) -> TextLimits {
        /// A smaller budget is less than the program itself takes.
        const SMALLEST: usize = 32 << 20;
        TextLimits { memory: budget.bytes().max(SMALLEST) / 4 * 3 }
    }

    /// The maximum number of lists, strings and dumps. Each becomes a literal, a run and an input.
    pub fn values(self) -> usize {
        self.memory / 1536
    }

    /// The maximum number of words in a row of hex among other text.
    pub fn words_in_row(self) -> usize {
        self.memory / 192
    }

    pub fn check_values(self, count: usize, at: usize) -> Result<(), PlacedError> {
        if count > self.values() {
            return Err(exceeded(
                at,
                &format!("the text has more than {} lists, strings and dumps", self.values()),
            ));
        }
        Ok(())
    }

    pub fn too_many_words(self, at: usize) -> PlacedError {
        exceeded(at, &format!("this line has more than {} numbers", self.words_in_row()))
    }

    /// The memory for lines and fields.
    pub fn room(self) -> Room {
        Room { left: Some(self.memory) }
    }
}

/// The memory that is left for the lines of a text, and for the fields of a structured log.
pub(super) struct Room {
    /// `None` once something did not fit.
    left: Option<usize>,
}

impl Room {
    /// Takes the memory for lines, each of which is copied by the layers that are removed. Returns whether they
    /// fit.
    pub fn take_lines(&mut self, count: usize) -> bool {
        self.take(count.saturating_mul(384))
    }

    /// Takes the memory for fields whose names have `name_length` bytes. Returns whether they fit.
    pub fn take_fields(&mut self, count: usize, name_length: usize) -> bool {
        self.take(count.saturating_mul(160 + name_length))
    }

    fn take(&mut self, bytes: usize) -> bool {
        self.left = self.left.and_then(|left| left.checked_sub(bytes));
        self.left.is_some()
    }

    /// Returns an error if something did not fit.
    pub fn check(&self) -> Result<(), PlacedError> {
        match self.left {
            Some(_) => Ok(()),
            None => Err(exceeded(0, "the text has too many lines or fields")),
        }
    }
}

fn exceeded(at: usize, what: &str) -> PlacedError {
    PlacedError { at, message: format!("{what}{ADVICE}"), kind: TextErrorKind::Limit }
}

/// Whether an error is that a limit was reached, so that no other reading of the text should be tried.
pub(super) fn is_limit(error: &PlacedError) -> bool {
    error.kind == TextErrorKind::Limit
}
