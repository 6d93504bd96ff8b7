//! Detects a size field that does not match the number of bytes after it.

use super::trial::attempt;
use super::{Message, Repair};
use crate::protocol::decode::Frame;
use crate::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size};
use crate::protocol::layout::Catalogue;

/// Returns the correct value of a message's size field if it is wrong but the message matches otherwise.
/// `input` starts with the size field and includes all available bytes.
pub fn size(catalogue: &Catalogue, input: &[u8], message: Message) -> Option<Repair> {
    let frame = Frame { bytes: input, sized: true };
    let says = frame.size()?;
    let (header, body) = catalogue.message_layout(message.0, message.1, message.2)?;
    let outcome = attempt(frame.into(), [header, body], None);
    let should = i32::try_from(outcome.complete?.checked_sub(4)?).ok()?;
    let rest = &input[4 + should as usize..];
    (should != says && outcome.is_significant() && is_frame(rest)).then_some(Repair::Size { says, should })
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
fn is_frame(rest: &[u8]) -> bool {
    let (frame, _) = Frame::split(rest);
    let is_whole = frame.size().is_some_and(|size| usize::try_from(size) == Ok(frame.content().len()));
    rest.is_empty() || is_whole && bad_size(rest, MIN_RESPONSE_SIZE).is_none()
}
