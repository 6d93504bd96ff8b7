//! Detects a size field that does not match the number of bytes after it.

use super::search::{Alignment, Ending};
use super::walk::{Memo, Subject};
use super::{Message, Repair, Repairer, as_it_is, is_significant, subject};
use crate::protocol::decode::Frame;
use crate::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size};

impl<'c> Repairer<'c> {
    /// Returns the repair of a message's size field if that is wrong but the message matches otherwise.
    /// `input` starts with the size field and includes all available bytes.
    pub(super) fn size(&mut self, memo: &Memo<'c>, input: &[u8], message: Message) -> Option<Repair<'c>> {
        let frame = Frame { bytes: input, sized: true };
        let says = frame.size()?;
        let all = subject(memo, frame, message)?;
        let outcome = as_it_is(all);
        let is_complete = matches!(outcome.ending, Ending::Fits | Ending::Trailing);
        let should = i32::try_from(outcome.at.checked_sub(4)?).ok()?;
        let is_wrong = should != says && is_complete && is_significant(outcome.evidence, outcome.at);
        if !is_wrong {
            return None;
        }
        let rest = &input[outcome.at..];
        // The last frame of a sender whose sizes include themselves seems to be cut off.
        let next_size = Frame { bytes: rest, sized: true }.size().and_then(|size| usize::try_from(size).ok());
        let is_habit = says == should.saturating_add(4) && next_size == Some(rest.len());
        if !is_frame(rest) && !is_habit {
            return None;
        }
        let subject = Subject { bytes: &input[..outcome.at], ..all };
        let found = self.proven(&Alignment::new(subject, Vec::new(), outcome))?.explanation;
        if found.mistakes.is_empty() {
            return Some(Repair::Size { says, should, repaired: found.repaired });
        }
        Some(Repair::Edits(found))
    }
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
