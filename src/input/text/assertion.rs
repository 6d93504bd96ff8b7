//! The output of a failing test: the expected and the actual bytes.
//!
//! Most test runners print each value after a label. Python prints the comparison, and some runners print
//! only a diff. Many shorten long values, and what remains must not be taken for the bytes.

pub(super) mod changes;
mod labels;
mod marked;
mod python;

use super::decoded::Found;
use super::limits::TextLimits;
use super::place::PlacedError;
use super::quotes::contains;
use super::wholeness::{frames, has_request_header, is_whole};

/// The values of the first failed assertion, in the order of the text.
pub(super) struct Assertion {
    pub values: [Found; 2],
    /// The position of another assertion with other values.
    pub next: Option<usize>,
}

impl Assertion {
    /// Whether its labels are the names of variables in source code.
    pub fn is_source_code(&self, text: &str) -> bool {
        self.values.iter().all(|value| is_assigned(text, value.at))
    }

    /// Whether bytes are a message other than its values. Runners repeat parts of these in titles and diffs.
    pub fn is_other_message(&self, found: &Found) -> bool {
        /// The bytes up to the correlation id of a request.
        const HEAD: usize = 12;
        /// A size field, a correlation id and an error code.
        const SHORTEST: usize = 10;
        /// Searching all of long values would take quadratic time.
        const SEARCHED: usize = 4096;
        let bytes = &found.bytes;
        if bytes.len() < SHORTEST || self.values.iter().any(|value| bytes.starts_with(&value.bytes)) {
            return false;
        }
        if is_whole(bytes) {
            return true;
        }
        let head = &bytes[..bytes.len().min(HEAD)];
        let has_head = |value: &Found| contains(&value.bytes[..value.bytes.len().min(SEARCHED)], head);
        let sizes = frames(bytes);
        let has_size = bytes.starts_with(&[0, 0]) && (sizes.whole > 0 || sizes.missing.is_some());
        (has_size || has_request_header(bytes))
            && !contains(bytes, b"...")
            && !self.values.iter().any(has_head)
    }
}

/// Whether the text after a label, from `at` on, is assigned to it: `got := `, `actual = ` or `actual: Bytes = `.
fn is_assigned(text: &str, at: usize) -> bool {
    const LONGEST_TYPE: usize = 32;
    let (before, after) = text.split_at(at);
    let head = String::from_iter(after.chars().take(LONGEST_TYPE).take_while(|c| *c != '\n'));
    before.trim_end().ends_with('=') || head.starts_with('=') || head.contains(" = ")
}

/// The role of a value in an assertion.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Operand {
    Expected,
    Actual,
    /// The first of two values, if the runner does not say which is expected.
    Left,
    Right,
}

impl Operand {
    /// The word by which the value is named to the user.
    pub(super) fn label(self) -> &'static str {
        match self {
            Operand::Expected => "expected",
            Operand::Actual => "actual",
            Operand::Left => "left",
            Operand::Right => "right",
        }
    }
}

/// Whether a text has any sign of an assertion or a diff. Their values may have been taken out of it.
pub(super) fn may_be_in(text: &str) -> bool {
    labels::may_be_in(text) || ["assert ", "AssertionError: ", "@@ "].iter().any(|sign| text.contains(sign))
}

/// Finds the first assertion about bytes.
///
/// # Errors
/// If the test runner has left out so much of the values that they cannot be read.
pub(super) fn read(text: &str) -> Result<Option<Assertion>, PlacedError> {
    let mut pairs = python::pairs(text)?;
    if pairs.is_empty() {
        pairs = labels::pairs(text)?;
    }
    if pairs.is_empty() {
        pairs.extend(marked::pair(text)?);
    }
    let mut pairs = pairs.into_iter();
    Ok(pairs.next().map(|values| {
        let is_other =
            |other: &[Found; 2]| other.iter().zip(&values).any(|(one, other)| one.bytes != other.bytes);
        Assertion { next: pairs.find(is_other).map(|[first, _]| first.at), values }
    }))
}

/// The bytes of a text that is one value. They need not be a frame, since their context confirms them.
fn value(text: &str, at: usize, role: Operand) -> Option<Found> {
    /// Shorter values are counts or codes.
    const SHORTEST: usize = 5;
    let [mut only] = <[Found; 1]>::try_from(super::reading::find_in(text, TextLimits::NONE).ok()?).ok()?;
    only.relocate(|position| at + position);
    (only.bytes.len() >= SHORTEST).then_some(Found {
        at,
        label: Some(role.label()),
        may_continue: false,
        ..only
    })
}

/// The error for values that a test runner has shortened.
fn shortened(at: usize, runner: &str, advice: &str) -> PlacedError {
    PlacedError::new(at, format!("{runner} has shortened the values, so bytes are missing; {advice}"))
}

/// The note for values that are equal as far as they are shown.
pub(super) fn cut_before_difference(at: usize) -> PlacedError {
    PlacedError::new(
        at,
        format!("the test runner has shortened the values before their first difference; {PRINT}"),
    )
}

/// Whether a value has dots in its middle, where pytest and RSpec omit a part.
fn has_dots_in_middle(value: &str) -> bool {
    dots_in_middle(value).is_some()
}

/// The position of these dots.
pub(super) fn dots_in_middle(value: &str) -> Option<usize> {
    // pytest counts the word `bytearray`, which moves the middle.
    const TOLERANCE: usize = 6;
    value.match_indices("...").map(|(at, _)| at).find(|at| (at + 1).abs_diff(value.len() / 2) <= TOLERANCE)
}

/// The advice for runners that have no option for whole values.
const PRINT: &str = "print both in hex, after `expected:` and `actual:`";

/// The change in the depth of brackets over a line.
fn depth(line: &str) -> isize {
    line.matches(['[', '{']).count() as isize - line.matches([']', '}']).count() as isize
}
