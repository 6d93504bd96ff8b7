//! The size field as a witness. Like any other length, it does not bound a walk, but is compared with it at the end.

use super::candidates::cost_of_excess;
use super::costs::{SIZE_AS_MEANT, WRONG_SIZE, bits};
use super::edit::Reach;
use super::walk::{Root, Subject, Walk};
use crate::protocol::decode::Frame;
use crate::support::clauses::{Clauses, clauses};

/// The maximum cost of the number in a wrong size field, however absurd.
const ANY_NUMBER: i32 = bits(12);

/// A size field that does not count the bytes of its message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WrongSize {
    /// Its value.
    pub says: i32,
    /// The number of bytes that follow it.
    pub should: i32,
}

impl WrongSize {
    pub(super) fn of(subject: &Subject<'_, '_>) -> Option<WrongSize> {
        let (Root::Message { .. }, Some(_)) = (subject.root, subject.size) else { return None };
        let says = Frame { bytes: subject.bytes, sized: true }.size()?;
        let should = i32::try_from(subject.bytes.len() - subject.start).ok()?;
        (says != should).then_some(WrongSize { says, should })
    }
}

/// The evidence from the size field against a walk that has read all of its subject.
pub(super) fn cost_of_size(walk: &Walk<'_, '_>) -> i32 {
    let Some(WrongSize { says, should }) = WrongSize::of(&walk.subject) else { return 0 };
    let is_reversed = says.swap_bytes() == should;
    let excess = i64::from(says) - i64::from(should);
    if is_reversed && walk.edits().iter().any(|edit| edit.reach == Reach::Everything) {
        0
    } else if excess == walk.growth {
        SIZE_AS_MEANT
    } else if is_reversed || matches!(says, 0 | -1) || excess.abs() == 4 {
        // It was never filled in, includes itself, or leaves out the correlation id.
        WRONG_SIZE + bits(1)
    } else {
        WRONG_SIZE + cost_of_excess(excess).min(ANY_NUMBER)
    }
}

/// The hint for a size field that `says` another value than it `should`.
pub fn size_hint(says: i32, should: i32) -> Clauses {
    let text = clauses!["size field is {says}, expected {should}"];
    if says == should.saturating_add(4) {
        text.and("it must not include itself")
    } else if says.swap_bytes() == should {
        text.and("it is little-endian, but must be big-endian")
    } else {
        text
    }
}
