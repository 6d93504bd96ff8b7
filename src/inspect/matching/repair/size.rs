//! Detects a size field that does not match the number of bytes after it.

use super::search::Ending;
use super::{Message, Repair, as_it_is, is_significant, subject};
use crate::protocol::decode::Frame;
use crate::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size};
use crate::protocol::layout::Catalogue;

/// Returns the correct value of a message's size field if it is wrong but the message matches otherwise.
/// `input` starts with the size field and includes all available bytes.
pub fn size(catalogue: &Catalogue, input: &[u8], message: Message) -> Option<Repair<'static>> {
    let frame = Frame { bytes: input, sized: true };
    let says = frame.size()?;
    let outcome = as_it_is(subject(catalogue, frame, message)?);
    let is_complete = matches!(outcome.ending, Ending::Fits | Ending::Trailing);
    let should = i32::try_from(outcome.at - 4).ok()?;
    let is_wrong = should != says && is_complete && is_significant(outcome.evidence, outcome.at);
    (is_wrong && is_frame(&input[outcome.at..])).then_some(Repair::Size { says, should })
}

/// The hint for a size field that `says` another value than it `should`.
pub fn size_hint(says: i32, should: i32) -> String {
    let fix = match says {
        _ if says == should.saturating_add(4) => "; it must not include itself",
        _ if says.swap_bytes() == should => "; it is little-endian, but must be big-endian",
        _ => "",
    };
    format!("size field is {says}, expected {should}{fix}")
}

/// Whether the remaining bytes are empty or start with a complete frame.
pub(super) fn is_frame(rest: &[u8]) -> bool {
    let (frame, _) = Frame::split(rest);
    let is_whole = frame.size().is_some_and(|size| usize::try_from(size) == Ok(frame.content().len()));
    rest.is_empty() || is_whole && bad_size(rest, MIN_RESPONSE_SIZE).is_none()
}
