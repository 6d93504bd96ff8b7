//! Padding: eight or more zeros before, between or after frames, as in a buffer that a read has not filled.
//!
//! Zeros are valid as most fields, so any layout reads some of them. They are no padding in these cases:
//!
//! | The zeros are | Evidence |
//! |---|---|
//! | the end of a message whose size field is too small | its layout takes in all of them |
//! | a size field of 0 and the first fields of a message | it is valid, or its repair keeps most of the bytes after them |
//! | a response with the correlation id 0 | they are as many as its size field or its layout says |
//! | all that there is | no frame is before or after them |

use super::search::{AfterZeros, CHAIN, Evidence, MAX_SKIPPED};
use super::skip::Skipped;
use super::split::{Api, Body, Outcome, Role, Split, Window, WindowEnd};
use super::{AHEAD, Conversation, Decoded, Needed, Upcoming, Wanted};
use crate::input::log::content::entry_size;
use crate::inspect::matching::evidence::End;
use crate::inspect::matching::judge::{answer_fit, filling_response};
use crate::inspect::matching::ranking::Scope;
use crate::inspect::matching::{Fit, Grade, names_client, request};
use crate::protocol::codec::record_batch::has_valid_checksum;
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;

/// Fewer zeros are stray bytes, or a part of a message.
pub(crate) const MIN_PADDING: usize = 8;
/// No message begins with this many zeros, and hardly any has them where a wrong size field leads.
pub(super) const LONG_RUN: usize = 64;

/// Whether bytes begin with enough zeros for padding.
pub(super) fn begins_with_zeros(bytes: &[u8]) -> bool {
    bytes.starts_with(&[0; MIN_PADDING])
}

/// Whether bytes are padding to their end, or begin with more zeros than there are between two records.
pub(crate) fn is_surely_padding(bytes: &[u8]) -> bool {
    let zeros = count_zeros(bytes, LONG_RUN);
    zeros >= MIN_PADDING && (zeros == LONG_RUN || zeros == bytes.len())
}

/// The number of zeros that bytes begin with, up to `most`.
pub(crate) fn count_zeros(bytes: &[u8], most: usize) -> usize {
    bytes.iter().take(most).take_while(|byte| **byte == 0).count()
}

impl Conversation {
    /// Skips the padding that a window begins with, if any.
    pub(super) fn padding(
        &mut self,
        decoder: &mut Decoder<'_>,
        window: Window<'_>,
        scope: Scope<'_>,
        tree: &mut Tree,
    ) -> Result<Option<Decoded>, Needed> {
        let bytes = window.bytes;
        // The first batch of a log has the offset 0, and then a length.
        if !begins_with_zeros(bytes) || has_valid_checksum(bytes) == Some(true) {
            return Ok(None);
        }
        let catalogue = decoder.catalogue();
        let run = count_zeros(bytes, MAX_SKIPPED);
        if window.end == WindowEnd::Buffer && bytes.len() < run + AHEAD {
            return Err(Needed(2 * bytes.len().max(AHEAD)));
        }
        let next = self.search_in(catalogue, window).after_zeros(run)?;
        let len = next.map_or(run, |next| next.at);
        // The size field of the next frame can begin with three zeros.
        let mut ends = if next.is_none() && run < bytes.len() { run - 3..=run } else { len..=len };
        let is_padding = match next {
            // An empty token has a size field of 0.
            _ if self.authentication.expects_token() && len == MIN_PADDING => false,
            _ if run < LONG_RUN && ends.any(|end| self.is_answer_of_zeros(catalogue, &bytes[..end])) => false,
            Some(AfterZeros { evidence: Evidence::Header | Evidence::Diagnosis, .. }) => true,
            Some(AfterZeros { evidence: Evidence::ValidGuess, .. }) => {
                run >= LONG_RUN || !self.is_one_value(decoder, window, scope)
            }
            None if self.progress.messages == 0 => false,
            _ if run >= LONG_RUN || run == bytes.len() => true,
            _ => {
                (next.is_some() || self.progress.has_whole_frame && window.offset > 0)
                    && !self.has_message_with_zeros(catalogue, window, run)
                    && !self.is_one_value(decoder, window, scope)
            }
        };
        if !is_padding {
            return Ok(None);
        }
        let decoded = self.skipped(decoder, bytes, len, Skipped::Padding, tree);
        match next {
            Some(AfterZeros { evidence: Evidence::Diagnosis, .. }) => {
                self.progress.upcoming = Upcoming::FaultyRequest
            }
            Some(AfterZeros { evidence: Evidence::Header, .. }) => self.progress.upcoming = Upcoming::Frame,
            Some(AfterZeros { evidence: Evidence::ValidGuess, .. }) if run >= LONG_RUN => {
                self.progress.upcoming = Upcoming::Frame;
            }
            Some(_) => {}
            None => {
                self.progress.upcoming = Upcoming::NoFrame;
                self.progress.is_adrift = true;
            }
        }
        Ok(Some(decoded))
    }

    /// The frames that a window begins with, if padding follows them. They are then decoded as if nothing did.
    pub(super) fn before_padding<'w>(
        &mut self,
        decoder: &Decoder<'_>,
        window: Window<'w>,
        scope: Scope<'_>,
    ) -> Result<Option<Window<'w>>, Needed> {
        let catalogue = decoder.catalogue();
        let by_layout = || {
            let end = end_despite_unset_size(catalogue, window.bytes)?;
            (!self.wanted.is_responses() && begins_with_zeros(&window.bytes[end..])).then_some(end)
        };
        let Some(end) = end_before_zeros(window.bytes).or_else(by_layout) else { return Ok(None) };
        let run_end = end + count_zeros(&window.bytes[end..], MAX_SKIPPED);
        let is_long = run_end - end >= LONG_RUN;
        let mut zeros_end = run_end;
        if run_end < window.bytes.len() {
            let rest = Window { bytes: &window.bytes[end..], offset: window.offset + end, ..window };
            let next = self.search_in(catalogue, rest).after_zeros(run_end - end);
            match next.map_err(|Needed(len)| Needed(end + len))? {
                Some(next) if is_long || next.evidence > Evidence::Names => zeros_end = end + next.at,
                _ if is_long => {}
                _ => return Ok(None),
            }
        }
        // A size that counts itself takes in the size field of the next frame.
        let are_next_frame = Frame { bytes: &window.bytes[end - 4..zeros_end], sized: true }.is_whole();
        if are_next_frame || self.takes_in_zeros(decoder, window, zeros_end, scope) {
            return Ok(None);
        }
        let frames = Frame { bytes: &window.bytes[..end], sized: true };
        let end = if self.size_counts_itself(catalogue, frames) { end - frames.header_at() } else { end };
        Ok(Some(Window { bytes: &window.bytes[..end], end: WindowEnd::Input, ..window }))
    }

    /// Whether a frame before padding has taken in as many zeros as its size field has bytes. Those would pass for
    /// harmless extra bytes, although the receiver waits for them.
    fn size_counts_itself(&self, catalogue: &Catalogue, frame: Frame<'_>) -> bool {
        Frame::split(frame.bytes).1.is_empty()
            && frame.bytes.ends_with(&[0; 4])
            && self.named_fits(catalogue, frame).any(|fit| fit.end == End::Extra(4))
    }

    /// Whether the first message of a window goes on up to the offset `end` or beyond, whatever its size field says.
    fn takes_in_zeros(
        &mut self,
        decoder: &Decoder<'_>,
        window: Window<'_>,
        end: usize,
        scope: Scope<'_>,
    ) -> bool {
        let catalogue = decoder.catalogue();
        let stated = Frame::split(window.bytes).0;
        let header_offsets = [stated.header_at(), 0];
        let is_named = header_offsets.into_iter().any(|at| {
            let reaches_end = |fit: Fit| match fit.end {
                End::Exact | End::Extra(_) if at + fit.stop > end => {
                    fit.is_significant() && !fit.has_unlikely_value
                }
                End::Exact | End::Extra(_) => at + fit.stop == end,
                End::Short(_) | End::Error => false,
            };
            self.named_fits(catalogue, Frame::unsized_bytes(&window.bytes[at..])).any(reaches_end)
        });
        if is_named || self.has_header(catalogue, stated) || !self.wanted.needs_guesses() {
            return is_named;
        }
        // Without a size field, the API key of a request can pass for the length of all bytes after it.
        let fills = |at| {
            filling_response(catalogue, Frame::unsized_bytes(&window.bytes[at..end]))
                .is_some_and(|fit| at > 0 || !fit.is_opaque())
        };
        match filling_response(catalogue, stated) {
            Some(fit) => !fit.is_significant() && self.is_one_value(decoder, window, scope),
            None => header_offsets.into_iter().any(fills) || self.is_one_value(decoder, window, scope),
        }
    }

    /// How well bytes match the layouts that their header, their request or the user names.
    fn named_fits(&self, catalogue: &Catalogue, frame: Frame<'_>) -> impl Iterator<Item = Fit> + use<> {
        let as_request = request(catalogue, frame).filter(|found| {
            !self.wanted.is_responses() && (found.is_distinct_request() || names_client(frame))
        });
        let as_answer =
            self.named_response(catalogue, frame).and_then(|api| answer_fit(catalogue, frame, api));
        as_request.map(|found| found.fit).into_iter().chain(as_answer)
    }

    /// The API and version that the user or the request with its correlation id gives a response.
    fn named_response(&self, catalogue: &Catalogue, frame: Frame<'_>) -> Option<Api> {
        match self.wanted {
            Wanted::Responses(Some(api)) => Some(api),
            _ => self.pairing.expected(catalogue, frame).map(|request| request.api()),
        }
    }

    /// Whether zeros are exactly the response to a request with the correlation id 0, with a size field of 0 or none.
    fn is_answer_of_zeros(&self, catalogue: &Catalogue, zeros: &[u8]) -> bool {
        [zeros, &zeros[4..]].into_iter().any(|content| {
            self.named_fits(catalogue, Frame::unsized_bytes(content)).any(|fit| fit.grade == Grade::Sound)
        })
    }

    /// Whether the `run` of zeros that a window begins with is the start of a message or of a batch.
    fn has_message_with_zeros(&mut self, catalogue: &Catalogue, window: Window<'_>, run: usize) -> bool {
        let due = self.pairing.in_turn().map(|request| request.api());
        // Some response fits any few bytes after zeros, but that is no answer to an open request.
        let is_valid = |split: Split| {
            split.body == Body::Complete && split.len > run && (split.role != Role::Unknown || due.is_none())
        };
        let len = match self.find_end(catalogue, window) {
            Outcome::Message(split) if is_valid(split) => return true,
            Outcome::Message(split) => split.len,
            _ => window.bytes.len(),
        };
        let frame = Frame { bytes: &window.bytes[..len], sized: true };
        let Some((key, version)) = self.named_response(catalogue, frame).or(due) else {
            return entry_size(window.bytes).is_some();
        };
        let verdict = self.tries.repair(catalogue, frame, (Direction::Response, key, version));
        verdict.explanations.first().is_some_and(|best| 2 * best.repaired.dropped() < len.saturating_sub(run))
    }
}

/// The offset at which the first size fields of some bytes lead to enough zeros for padding.
pub(super) fn end_before_zeros(bytes: &[u8]) -> Option<usize> {
    let mut rest = bytes;
    for _ in 0..CHAIN {
        let (frame, after) = Frame::split(rest);
        if !frame.is_whole() {
            return None;
        }
        if begins_with_zeros(after) {
            return Some(bytes.len() - after.len());
        }
        rest = after;
    }
    None
}

/// The offset at which the layout of a request ends, if bytes begin with one whose size field was never filled in.
pub fn end_despite_unset_size(catalogue: &Catalogue, bytes: &[u8]) -> Option<usize> {
    let frame = Frame { bytes, sized: true };
    if !matches!(frame.size(), Some(0 | -1)) {
        return None;
    }
    let content = Frame::unsized_bytes(frame.content());
    let found = request(catalogue, content).filter(|found| found.is_known)?;
    // Any small int32 is the key and a version of Produce.
    let is_request = found.is_distinct_request() || names_client(content) && found.fit.is_significant();
    (is_request && matches!(found.fit.end, End::Exact | End::Extra(_)))
        .then(|| frame.header_at() + found.fit.stop)
}
