//! Collects the malformed fields of a message, and reports them on standard error.

use std::io;

use super::Presenter;
use crate::cli::budget;
use kdissect::inspect::diagnostics::malformed_texts;
use kdissect::protocol::tree::Tree;

/// The malformed fields of a message, as text.
#[derive(Default)]
pub(super) struct Diagnostics {
    texts: Vec<String>,
    /// The number of malformed fields that are not in `texts`.
    pub(super) more: u64,
}

/// The maximum number of malformed fields of a message that are reported on standard error.
const MAX_DIAGNOSTICS: usize = 100;

/// A message with more malformed fields is probably not what its header says. The rest of it is not shown.
pub(super) const MAX_MALFORMED: u64 = 10_000;

impl Diagnostics {
    /// The number of malformed fields so far.
    pub(super) fn count(&self) -> u64 {
        self.texts.len() as u64 + self.more
    }

    /// One line for an output that shows the fields.
    pub(super) fn summary(&self) -> Option<String> {
        match self.texts.first() {
            Some(first) => Some(first_of(first, self.count())),
            None if self.more > 0 => Some(format!("{} more malformed fields", self.more)),
            None => None,
        }
    }

    /// Adds the malformed fields of a tree.
    pub(super) fn add(&mut self, tree: &Tree) {
        tree.report_limits(budget::get());
        let mut texts = malformed_texts(tree);
        let room = MAX_DIAGNOSTICS - self.texts.len();
        self.more += texts.len().saturating_sub(room) as u64;
        texts.truncate(room);
        self.texts.append(&mut texts);
    }
}

/// One line for the malformed fields of a part of a log file.
pub(super) fn summary_of(tree: &Tree) -> Option<String> {
    let texts = malformed_texts(tree);
    Some(first_of(texts.first()?, texts.len() as u64))
}

fn first_of(first: &str, count: u64) -> String {
    if count == 1 { first.to_owned() } else { format!("{first} (the first of {count} malformed fields)") }
}

impl Presenter<'_> {
    /// Reports malformed fields on standard error. If a mistake `is_explained`, all but the first follow from it.
    pub(super) fn report(
        &mut self,
        place: &str,
        mut diagnostics: Diagnostics,
        is_explained: bool,
    ) -> io::Result<()> {
        if is_explained && !diagnostics.texts.is_empty() {
            diagnostics.texts.truncate(1);
            diagnostics.more = 0;
        }
        for text in &diagnostics.texts {
            self.complain(place, text)?;
        }
        if diagnostics.more > 0 {
            self.complain(place, &format!("{} more malformed fields", diagnostics.more))?;
        }
        Ok(())
    }
}
