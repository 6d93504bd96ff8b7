//! Searching for the next valid frame, behind bytes that are no message.
//!
//! Each offset is assessed by its header, as in a capture after a gap. A file has neither packets nor a direction to go
//! by, so the frame must also be valid to its last byte, and needs one of these:
//!
//! | The frame is | It also needs |
//! |---|---|
//! | a request with a client id, or the response to an open request | nothing |
//! | another request, or a response of the API that the user has named | the end of the input, or a valid frame after it |
//! | any other response | a valid frame after it, with a nearby correlation id |

use super::boundary::{self, Plausibility};
use super::pair::Pairing;
use super::split::{Api, Window, WindowEnd, sizes_agree};
use super::{AHEAD, Needed, Wanted, response_id};
use crate::inspect::matching::judge::{answer_fit, filling_response};
use crate::inspect::matching::repair::is_near_id;
use crate::inspect::matching::{Fit, Grade, names_client, request, response};
use crate::protocol::api_keys::PRODUCE;
use crate::protocol::decode::Frame;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;

/// The size of the largest frame for which more of the input is read. Most four bytes of other data say more.
const MAX_AWAITED_SIZE: i32 = 16 << 20;
/// The number of bytes that a search may decode at first, and for each offset. This keeps its time linear.
const INITIAL_WORK: usize = 16 << 20;
const WORK_PER_OFFSET: usize = 64;
/// The cost of starting to decode with one layout, and with all of them, in bytes.
const WORK_PER_LAYOUT: usize = 256;
const WORK_PER_GUESS: usize = 16 << 10;
/// This many size fields do not lead to each other by chance.
pub(super) const CHAIN: usize = 8;

/// Whether bytes have a valid frame anywhere that their end or another message follows.
pub fn has_frames(catalogue: &Catalogue, bytes: &[u8]) -> bool {
    let window = Window::new(bytes, WindowEnd::Input);
    let pairing = &Pairing::default();
    let mut search = FrameSearch { catalogue, pairing, wanted: Wanted::Any, window, at: 0, work: 0 };
    while let Ok(Some(found)) = search.find(bytes.len()) {
        if found.is_delimited {
            return true;
        }
        search.at += 1;
    }
    false
}

/// A valid frame that a search has found.
#[derive(Clone, Copy, Debug)]
pub struct FoundFrame {
    /// The number of bytes before it.
    pub at: usize,
    /// Who has sent it.
    pub direction: Direction,
    /// Its API key and version, unless they would be a guess.
    pub api: Option<Api>,
    /// Whether the input ends with it, or goes on with another message. A frame within a record does neither.
    pub(super) is_delimited: bool,
}

/// What a valid frame is.
struct Valid {
    direction: Direction,
    api: Option<Api>,
    /// Whether its header, its request or the user says what it is.
    is_named: bool,
    /// Whether its own bytes rule out chance.
    is_distinct: bool,
}

/// A search in one window.
pub(super) struct FrameSearch<'s> {
    pub catalogue: &'s Catalogue,
    pub pairing: &'s Pairing,
    pub wanted: Wanted,
    pub window: Window<'s>,
    /// The next offset to assess.
    pub at: usize,
    /// The number of bytes that were decoded.
    pub work: usize,
}

impl<'s> FrameSearch<'s> {
    /// Advances to the first valid frame that begins at `last` or before.
    pub fn find(&mut self, last: usize) -> Result<Option<FoundFrame>, Needed> {
        while self.at <= last.min(self.window.bytes.len()) {
            if let Some(frame) = self.whole_frame(self.at)?
                && self.can_afford()
                && let Some(found) = self.assess(frame)?
            {
                return Ok(Some(found));
            }
            self.at += 1;
        }
        Ok(None)
    }

    /// Whether there is work left for the frame at the current offset. A long list of numbers can use up the usual
    /// allowance, so there is another one for frames whose sizes lead to each other.
    fn can_afford(&self) -> bool {
        let allowance = INITIAL_WORK + WORK_PER_OFFSET * self.at;
        self.work < allowance
            || self.work < 2 * allowance && sizes_agree(&self.window.bytes[self.at..], CHAIN)
    }

    /// The frame at an offset, if the input has as many bytes as its size field says.
    fn whole_frame(&self, at: usize) -> Result<Option<Frame<'s>>, Needed> {
        let Window { bytes, end, .. } = self.window;
        let size = Frame { bytes: &bytes[at..], sized: true }.size().unwrap_or(0);
        let awaited = if (0..=MAX_AWAITED_SIZE).contains(&size) { size as usize } else { 0 };
        if end == WindowEnd::Buffer && at + awaited + AHEAD > bytes.len() {
            return Err(Needed(2 * bytes.len().max(AHEAD)));
        }
        let frame = usize::try_from(size).ok().and_then(|size| bytes[at..].get(..4 + size));
        Ok(frame.map(|bytes| Frame { bytes, sized: true }).filter(Frame::is_whole))
    }

    fn assess(&mut self, frame: Frame<'s>) -> Result<Option<FoundFrame>, Needed> {
        let end = self.at + frame.bytes.len();
        let rest = &self.window.bytes[end..];
        let next = self.whole_frame(end)?;
        let valid = match self.named(frame) {
            None if next.is_some_and(|next| have_near_ids(frame, next)) => self.guessed(frame),
            named => named,
        };
        let Some(Valid { direction, api, is_named, is_distinct }) = valid else { return Ok(None) };
        let following = next.and_then(|next| self.named(next).or_else(|| self.guessed(next)));
        let is_delimited = match following {
            // Any two rows of small numbers are valid as some responses.
            Some(next) => is_named || is_distinct || next.is_distinct || counts_on(frame, rest),
            None if rest.is_empty() => is_named && self.window.end == WindowEnd::Input,
            None => is_distinct && boundary::request(self.catalogue, None, rest) == Plausibility::Certain,
        };
        let found = FoundFrame { at: self.at, direction, api, is_delimited };
        Ok((is_named && is_distinct || is_delimited).then_some(found))
    }

    /// What a frame is, if it is valid as what its header, its request or the user says.
    fn named(&mut self, frame: Frame<'_>) -> Option<Valid> {
        let catalogue = self.catalogue;
        if !self.wanted.is_responses()
            && boundary::request(catalogue, Some(b""), frame.bytes) >= Plausibility::Possible
            && let Some(found) = request(catalogue, frame)
            && self.is_sound(found.fit)
            // Any small int32 is the key and a version of Produce.
            && (found.api_key != PRODUCE || found.fit.has_strings && found.fit.is_significant())
        {
            let api = Some((found.api_key, found.version));
            let is_distinct = names_client(frame) || found.fit.is_verified;
            return Some(Valid { direction: Direction::Request, api, is_named: true, is_distinct });
        }
        let valid =
            |api, is_distinct| Valid { direction: Direction::Response, api, is_named: true, is_distinct };
        let (key, versions) = match self.wanted {
            Wanted::Responses(Some((key, version))) => (key, Vec::from([version])),
            Wanted::ResponsesOf(key) => (key, Vec::from_iter(catalogue.api(key)?.versions.iter())),
            Wanted::Requests | Wanted::Responses(None) => return None,
            Wanted::Any => {
                let request = self.pairing.expected(catalogue, frame)?;
                let fit = answer_fit(catalogue, frame, request.api())?;
                // Other data is full of zeros.
                let is_distinct = request.correlation_id != 0 || is_distinct(fit);
                return self.is_sound(fit).then(|| valid(Some(request.api()), is_distinct));
            }
        };
        let mut fits = versions.into_iter().filter_map(|version| response(catalogue, frame, key, version));
        let fit = fits.find(|found| self.is_sound(found.fit) && is_plausible(found.fit, frame))?.fit;
        Some(valid(None, is_distinct(fit)))
    }

    /// What a frame is, if it is valid as any response.
    fn guessed(&mut self, frame: Frame<'_>) -> Option<Valid> {
        if !self.wanted.needs_guesses() {
            return None;
        }
        self.work += WORK_PER_GUESS;
        let fit = filling_response(self.catalogue, frame)?;
        let valid = Valid {
            direction: Direction::Response,
            api: None,
            is_named: false,
            is_distinct: is_distinct(fit),
        };
        (self.is_sound(fit) && is_plausible(fit, frame)).then_some(valid)
    }

    /// Whether a frame was decoded to its last byte without an error. Counts that work.
    fn is_sound(&mut self, fit: Fit) -> bool {
        self.work += WORK_PER_LAYOUT + fit.stop;
        fit.grade == Grade::Sound
    }
}

/// Whether the names or a checksum in a response rule out chance.
fn is_distinct(fit: Fit) -> bool {
    fit.is_verified || fit.has_strings && fit.is_significant() && !fit.has_unlikely_value
}

/// Whether the values of a response speak for it. Many responses are a few numbers, which any bytes are too.
fn is_plausible(fit: Fit, frame: Frame<'_>) -> bool {
    fit.is_significant() && !fit.is_opaque() || !fit.has_unlikely_value && !fit.is_weak(frame.content().len())
}

/// Whether a chain of frames follows a response, or frames up to the end of the bytes, and their correlation ids rise.
fn counts_on<'f>(mut previous: Frame<'f>, mut rest: &'f [u8]) -> bool {
    for _ in 1..CHAIN {
        if rest.is_empty() {
            break;
        }
        let (next, after) = Frame::split(rest);
        if !next.is_whole() || !have_near_ids(previous, next) || response_id(next) < response_id(previous) {
            return false;
        }
        previous = next;
        rest = after;
    }
    true
}

/// Whether the correlation ids of a response and of the next request or response can be from one client.
fn have_near_ids(response: Frame<'_>, next: Frame<'_>) -> bool {
    let Some(id @ 0..) = response_id(response) else { return false };
    // The id of a request follows its API key and version.
    let ids = [response_id(next), response_id(Frame::unsized_bytes(&next.content()[4..]))];
    // Other data is full of zeros, but a client may also begin to count there.
    ids.into_iter().flatten().any(|next| is_near_id(id, next) || (id, next) == (0, 1))
}
