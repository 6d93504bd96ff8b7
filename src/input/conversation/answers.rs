//! Flawed responses. A frame after an open request is first of all its response, unless it is clearly something else.
//!
//! | The bytes begin with | They are the response |
//! |---|---|
//! | a size, right or wrong, and an awaited correlation id | to the request with that id |
//! | two sizes and such an id | to the request with that id |
//! | such an id | to that request, without a size field |
//! | a size and another id | to the request that is next in turn |

use super::{Conversation, Pending, Wanted, has_plausible_size, response_id};
use crate::inspect::matching::evidence::End;
use crate::inspect::matching::ranking::{Flaw, Ranking, Reading};
use crate::inspect::matching::repair::{is_near_id, real_len};
use crate::inspect::matching::{Grade, names_client, request, response};
use crate::protocol::api_keys::PRODUCE;
use crate::protocol::codec::frame::request_header;
use crate::protocol::decode::conceal::Suspicion;
use crate::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size};
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;

/// A stream has not always been read to the end of a frame of this length when the one before it is decoded.
const LONG_FRAME: usize = 32 << 10;
/// The number of bytes by which a second size field may miss the end of its frame.
const SIZE_TOLERANCE: usize = 8;
/// Shorter responses without text are a few small numbers, which some layout matches by chance.
const MIN_NUMBERS_LEN: usize = 32;
/// The number of bytes in which the next request is searched after a response without a size field.
const MAX_SEARCHED: usize = 1 << 20;
/// The number of frames of a conversation whose real end is looked for. Each look reads up to 64 KiB. After
/// that, size fields are believed.
pub(super) const MAX_MISSIZED: usize = 100;

impl Conversation {
    /// Returns the length of the response that `input` begins with, if that lacks its size field. `frame` is what its
    /// first four bytes delimit as a size.
    pub(crate) fn unsized_answer(
        &self,
        catalogue: &Catalogue,
        frame: Frame<'_>,
        input: &[u8],
    ) -> Option<usize> {
        let is_confirmed = is_whole(frame) && begins_with_frame(&input[frame.bytes.len()..]);
        if is_confirmed || self.wanted != Wanted::Any || self.token_from.is_some() {
            return None;
        }
        let bare = Frame::unsized_bytes(input);
        let awaited = self.expected(bare)?;
        if self.is_plain_request(catalogue, frame) || self.is_plain_request(catalogue, bare) {
            return None;
        }
        let fit = |request: Pending, frame: Frame<'_>| {
            response(catalogue, frame, request.api_key, request.api_version).map(|found| found.fit)
        };
        let without_size = fit(awaited, bare);
        let end =
            without_size.filter(|fit| matches!(fit.end, End::Exact | End::Extra(_))).map(|fit| fit.stop);
        let len = end.filter(|end| self.is_boundary(&input[*end..]));
        let len = len.unwrap_or_else(|| self.next_request_at(catalogue, input));
        // A small correlation id can also be a size, and the field after it can be an id.
        if let Some(other) = self.expected(frame) {
            let rank = |request, frame| fit(request, frame).map(|fit| fit.rank());
            let after_size = Frame::unsized_bytes(input.get(4..len).unwrap_or_default());
            let with_size = rank(other, frame).max(rank(other, after_size));
            if with_size >= rank(awaited, Frame::unsized_bytes(&input[..len])) {
                return None;
            }
        }
        Some(len)
    }

    /// Returns the length of the message that `input` begins with, if its size field states another. `frame` is what
    /// that delimits.
    pub(crate) fn missized(
        &mut self,
        catalogue: &Catalogue,
        frame: Frame<'_>,
        input: &[u8],
    ) -> Option<usize> {
        let is_confirmed = is_whole(frame) && begins_with_frame(&input[frame.bytes.len()..]);
        if is_confirmed || self.token_from.is_some() || self.missized_left == 0 {
            return None;
        }
        let all = Frame { bytes: input, sized: true };
        let message = match (self.wanted, self.expected(all)) {
            (Wanted::Responses(Some((key, version))), _) => (Direction::Response, key, version),
            (Wanted::Any | Wanted::Requests, _) if self.has_plain_header(catalogue, all) => {
                let (_, header) = request_header(all.content()).ok()?;
                (Direction::Request, header.api_key, header.api_version)
            }
            (_, Some(request)) => (Direction::Response, request.api_key, request.api_version),
            _ => return None,
        };
        self.missized_left -= 1;
        real_len(catalogue, input, message)
    }

    /// Decodes the bytes of the last message that its size field leaves out.
    pub(crate) fn decode_rest(
        &mut self,
        decoder: &mut Decoder<'_>,
        rest: Frame<'_>,
        tree: &mut Tree,
    ) -> Heading {
        self.seen += 1;
        self.answered = None;
        self.is_presumed = false;
        if self.may_continue || self.suspicion != Suspicion::None {
            decoder.unrecognized_secret(rest, tree)
        } else {
            decoder.unrecognized(rest, tree)
        }
    }

    /// Whether a message can end before `rest`.
    fn is_boundary(&self, rest: &[u8]) -> bool {
        // Zeros that are left over would pass for the correlation id 0.
        let is_awaited =
            || self.expected(Frame::unsized_bytes(rest)).is_some_and(|next| next.correlation_id != 0);
        begins_with_frame(rest) || is_awaited()
    }

    /// The offset of the first request after a correlation id, or the length of `input` if there is none.
    fn next_request_at(&self, catalogue: &Catalogue, input: &[u8]) -> usize {
        let is_request = |at: &usize| {
            let frame = Frame::split(&input[*at..]).0;
            is_whole(frame) && self.has_plain_header(catalogue, frame)
        };
        (MIN_RESPONSE_SIZE as usize..input.len().min(MAX_SEARCHED)).find(is_request).unwrap_or(input.len())
    }

    /// Whether a frame is a request by its header alone. A small correlation id and the first name of a response also
    /// look like the header of a Produce request, so that needs a known client.
    fn has_plain_header(&self, catalogue: &Catalogue, frame: Frame<'_>) -> bool {
        let Some(key) = frame.content().first_chunk().map(|key| i16::from_be_bytes(*key)) else {
            return false;
        };
        catalogue.api(key).is_some()
            && (key != PRODUCE && names_client(frame) || self.requests.has_client_of(frame))
    }

    /// Whether a frame is a request, even if it is flawed and a response is awaited.
    pub(super) fn is_plain_request(&self, catalogue: &Catalogue, frame: Frame<'_>) -> bool {
        self.has_plain_header(catalogue, frame)
            || request(catalogue, frame).is_some_and(|found| {
                found.fit.is_verified && found.api_key == PRODUCE && names_client(frame)
                    || found.fit.grade >= Grade::Flawed && found.fit.is_significant()
            })
    }

    /// Returns the request whose correlation id follows the size field of a frame, even if that is written twice.
    pub(super) fn addressed(&self, frame: Frame<'_>) -> Option<Pending> {
        self.expected(frame).or_else(|| {
            let inner = Frame { bytes: frame.content(), sized: frame.sized };
            let size = usize::try_from(inner.size()?).ok()?;
            let is_size = size.abs_diff(inner.content().len()) <= SIZE_TOLERANCE;
            if is_size { self.expected(inner) } else { None }
        })
    }

    /// Returns the request that a frame with an unknown correlation id answers, unless it is clearly another response.
    pub(super) fn presumed(&self, frame: Frame<'_>, ranking: &Ranking) -> Option<Pending> {
        let request = *self.pending.first_after(self.answered_until)?;
        let id = response_id(frame)?;
        // After a malformed frame, the next bytes can be the rest of it.
        let is_frame = is_whole(frame) || self.is_after_sound && (!frame.sized || has_plausible_size(frame));
        if !is_frame {
            return None;
        }
        let is_near = is_near_id(id, request.correlation_id);
        let is_other = ranking.best().is_some_and(|best| {
            if best.direction() != Some(Direction::Response) {
                return false;
            }
            if is_near {
                return is_clear(best, frame)
                    || best.flaw == Flaw::None && !best.fit.is_weak(frame.content().len());
            }
            is_clear(best, frame) && ranking.responses().iter().all(|found| found.api_key != request.api_key)
        });
        if is_other { None } else { Some(request) }
    }
}

/// Whether a reading of a frame is too good to be that of a flawed response with another layout.
pub(super) fn is_clear(reading: &Reading, frame: Frame<'_>) -> bool {
    let Reading { fit, flaw, .. } = *reading;
    let len = frame.content().len();
    let has_values = fit.has_strings || fit.is_verified || flaw == Flaw::None && len >= MIN_NUMBERS_LEN;
    flaw.keeps_layout() && has_values && fit.is_significant() && !fit.is_weak(len)
}

/// Whether a frame has a valid size field that counts exactly its bytes.
pub(super) fn is_whole(frame: Frame<'_>) -> bool {
    let size = frame.size().and_then(|size| usize::try_from(size).ok());
    size.is_some_and(|size| size >= MIN_RESPONSE_SIZE as usize && size == frame.content().len())
}

/// Whether bytes are empty, or begin with what can be a frame.
pub(crate) fn begins_with_frame(bytes: &[u8]) -> bool {
    let is_long = || bytes.len() >= LONG_FRAME && bad_size(bytes, MIN_RESPONSE_SIZE).is_none();
    bytes.is_empty() || is_whole(Frame::split(bytes).0) || is_long()
}
