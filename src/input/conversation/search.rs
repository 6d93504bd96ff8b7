//! Searching for the next frame, behind bytes that are no message.
//!
//! Each offset is assessed by its header, as in a capture after a gap. A file has neither packets nor a direction to go
//! by, so the frame must also be valid to its last byte or have a confident diagnosis, and needs one of these:
//!
//! | The frame is | It also needs |
//! |---|---|
//! | a request with a client id, or the response to an open request | nothing |
//! | another request, or a response of the API that the user has named | the end of the input, or a valid frame after it |
//! | any other response | a valid frame after it, with a nearby correlation id |
//! | one of three responses with consecutive correlation ids | nothing |
//! | a request with a confident diagnosis | the end of the input, zeros or a valid frame after it |

use super::boundary::{self, Plausibility};
use super::padding::{MIN_PADDING, begins_with_zeros, end_despite_unset_size, is_surely_padding};
use super::pair::Pairing;
use super::split::{Api, Window, WindowEnd, sizes_agree};
use super::tries::Tries;
use super::{AHEAD, Needed, Wanted, response_id};
use crate::inspect::matching::judge::{answer_fit, filling_response};
use crate::inspect::matching::repair::is_near_id;
use crate::inspect::matching::{Fit, Grade, names_client, request, response, responses};
use crate::protocol::api_keys::PRODUCE;
use crate::protocol::codec::frame::request_header;
use crate::protocol::codec::primitive::parsed;
use crate::protocol::decode::Frame;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;

/// The number of bytes that are searched. By default, a Fetch response has at most 50 MiB.
pub(super) const MAX_SKIPPED: usize = 64 << 20;
/// The highest first byte of a size field that is assessed. It allows for 128 MiB, which is more than a broker accepts.
const MAX_FIRST_BYTE: u8 = 7;
/// The size of the largest frame for which more of the input is read. Most four bytes of other data say more.
const MAX_AWAITED_SIZE: i32 = 16 << 20;
/// Larger sizes are more often two small int16 values.
pub(super) const USUAL_SIZE: i32 = 1 << 16;
/// The number of bytes that a search may decode at first, and for each offset. This keeps its time linear.
const INITIAL_WORK: usize = 16 << 20;
const WORK_PER_OFFSET: usize = 64;
/// The cost of starting to decode with one layout, and with all of them, in bytes.
const WORK_PER_LAYOUT: usize = 256;
const WORK_PER_GUESS: usize = 16 << 10;
/// This many size fields do not lead to each other by chance.
pub(super) const CHAIN: usize = 8;

/// Whether a search finds several frames in some bytes, or one that their end, padding or another message follows.
pub fn has_frames(catalogue: &Catalogue, bytes: &[u8]) -> bool {
    reaches_frames(catalogue, Window::new(bytes, WindowEnd::Input)).unwrap_or(false)
}

/// Like [`has_frames`], for an input of which more can be read.
pub(crate) fn reaches_frames(catalogue: &Catalogue, window: Window<'_>) -> Result<bool, Needed> {
    let pairing = &Pairing::default();
    let tries = &mut Tries::default();
    let mut search = FrameSearch { catalogue, pairing, tries, wanted: Wanted::Any, window, at: 0, work: 0 };
    let mut has_one = false;
    while let Some(found) = search.find(MAX_SKIPPED)? {
        if found.is_delimited || has_one {
            return Ok(true);
        }
        has_one = true;
        search.at += 1;
    }
    Ok(false)
}

/// A frame that a search has found.
#[derive(Clone, Copy, Debug)]
pub struct FoundFrame {
    /// The number of bytes before it.
    pub at: usize,
    /// Who has sent it.
    pub direction: Direction,
    /// Its API key and version, unless they would be a guess.
    pub api: Option<Api>,
    /// Whether it is valid. Otherwise it has a confident diagnosis.
    pub is_valid: bool,
    /// Whether the input ends with it, or goes on with padding or another message. A frame within a record does neither.
    pub(super) is_delimited: bool,
}

/// A frame directly after zeros.
#[derive(Clone, Copy)]
pub(super) struct AfterZeros {
    /// The number of zeros before it. Its size field begins with further ones.
    pub at: usize,
    pub evidence: Evidence,
}

/// What speaks for a frame after zeros, the weakest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Evidence {
    /// Some response has names in it, but is malformed.
    Names,
    /// It is valid as some response.
    ValidGuess,
    /// It is a request with a confident diagnosis.
    Diagnosis,
    /// Its header or its request says what it is.
    Header,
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
    pub tries: &'s mut Tries,
    pub wanted: Wanted,
    pub window: Window<'s>,
    /// The next offset to assess.
    pub at: usize,
    /// The number of bytes that were decoded.
    pub work: usize,
}

impl<'s> FrameSearch<'s> {
    /// Advances to the first frame that begins at `last` or before.
    pub fn find(&mut self, last: usize) -> Result<Option<FoundFrame>, Needed> {
        let bytes = self.window.bytes;
        let last = last.min(bytes.len());
        while self.at <= last {
            while self.at < last && bytes[self.at] > MAX_FIRST_BYTE {
                self.at += 1;
            }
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

    /// Finds the frame after the `run` of zeros that the window begins with. Few offsets are possible, so it needs less
    /// evidence than a frame behind other bytes.
    pub fn after_zeros(&mut self, run: usize) -> Result<Option<AfterZeros>, Needed> {
        for at in run.saturating_sub(3).max(MIN_PADDING)..=run {
            self.at = at;
            if let Some(evidence) = self.evidence_after_zeros()? {
                return Ok(Some(AfterZeros { at, evidence }));
            }
        }
        // A size field of 0 is among the zeros, and so are up to seven bytes of the header.
        let is_unset = |at: &usize| {
            let bytes = &self.window.bytes[*at..];
            names_client(Frame { bytes, sized: true })
                && end_despite_unset_size(self.catalogue, bytes).is_some()
        };
        let mut starts = run.saturating_sub(11).max(MIN_PADDING)..run.saturating_sub(3);
        let at = if self.wanted.is_responses() { None } else { starts.find(is_unset) };
        Ok(at.map(|at| AfterZeros { at, evidence: Evidence::Header }))
    }

    fn evidence_after_zeros(&mut self) -> Result<Option<Evidence>, Needed> {
        let catalogue = self.catalogue;
        let from = Frame { bytes: &self.window.bytes[self.at..], sized: true };
        let whole = self.whole_frame(self.at)?;
        if (whole.is_some() || from.has_plausible_size())
            && boundary::request(catalogue, None, from.bytes) == Plausibility::Certain
        {
            return Ok(Some(Evidence::Header));
        }
        let Some(frame) = whole else { return Ok(None) };
        match self.assess(frame)? {
            Some(FoundFrame { is_valid: false, .. }) => return Ok(Some(Evidence::Diagnosis)),
            Some(FoundFrame { api: Some(_), .. }) => return Ok(Some(Evidence::Header)),
            Some(_) => return Ok(Some(Evidence::ValidGuess)),
            None => {}
        }
        let rest = &from.bytes[frame.bytes.len()..];
        if !rest.is_empty() && !begins_with_zeros(rest) && !Frame::split(rest).0.is_whole() {
            return Ok(None);
        }
        if self.pairing.expected(catalogue, frame).is_some_and(|request| request.correlation_id != 0) {
            return Ok(Some(Evidence::Header));
        }
        if self.named(frame).is_some() || self.guessed(frame).is_some() || self.is_valid_in_turn(frame) {
            return Ok(Some(Evidence::ValidGuess));
        }
        let best = responses(catalogue, frame).first().map(|best| best.fit);
        Ok(best.is_some_and(|fit| fit.is_significant() && fit.has_strings).then_some(Evidence::Names))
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
        let valid = match (self.named(frame), next) {
            (None, Some(next)) if self.begins_chain(frame, next, &rest[next.bytes.len()..]) => {
                let direction = Direction::Response;
                return Ok(Some(FoundFrame {
                    at: self.at,
                    direction,
                    api: None,
                    is_valid: true,
                    is_delimited: true,
                }));
            }
            (None, Some(next)) if have_near_ids(frame, next) => self.guessed(frame),
            (named, _) => named,
        };
        let Some(Valid { direction, api, is_named, is_distinct }) = valid else {
            return Ok(self.faulty_request(frame, next, rest));
        };
        let following = next.and_then(|next| self.named(next).or_else(|| self.guessed(next)));
        let is_delimited = match following {
            // Any two rows of small numbers are valid as some responses.
            Some(next) => is_named || is_distinct || next.is_distinct || counts_on(frame, rest),
            None if rest.is_empty() => is_named && self.window.end == WindowEnd::Input,
            None => is_distinct && self.is_boundary(rest),
        };
        let found = FoundFrame { at: self.at, direction, api, is_valid: true, is_delimited };
        Ok((is_named && is_distinct || is_delimited).then_some(found))
    }

    /// Whether bytes begin with the header of a request, or with more zeros than there are between two records.
    fn is_boundary(&self, rest: &[u8]) -> bool {
        is_surely_padding(rest) || boundary::request(self.catalogue, None, rest) == Plausibility::Certain
    }

    /// Whether two frames and the start of the `rest` have consecutive correlation ids, and the first is some valid
    /// response. Its values need not speak for it, but other protocols count their messages too.
    fn begins_chain(&mut self, first: Frame<'_>, second: Frame<'_>, rest: &[u8]) -> bool {
        let third = Frame::split(rest).0;
        let is_next = |one, other| response_id(one).and_then(|id| id.checked_add(1)) == response_id(other);
        if self.wanted == Wanted::Requests || !is_next(first, second) || !is_next(second, third) {
            return false;
        }
        self.work += WORK_PER_GUESS + first.bytes.len();
        let best = responses(self.catalogue, first).first().map(|best| best.fit);
        best.is_some_and(|fit| self.is_sound(fit) && !fit.has_unlikely_value)
    }

    /// Tries a frame that is not valid as a request with a mistake. It is followed by the `rest`, which may begin with the
    /// `next` frame.
    fn faulty_request(
        &mut self,
        frame: Frame<'_>,
        next: Option<Frame<'_>>,
        rest: &[u8],
    ) -> Option<FoundFrame> {
        let catalogue = self.catalogue;
        let header = parsed(request_header(frame.content()))?;
        let api = (header.api_key, header.api_version);
        if self.wanted.is_responses() || !catalogue.api(api.0)?.versions.contains(api.1) {
            return None;
        }
        let is_last = rest.is_empty() && self.window.end == WindowEnd::Input;
        // Binary files are full of small numbers and zeros, which would use up the tries.
        let has_names = has_client_name(frame)
            || api.0 != PRODUCE && frame.content().get(8..10).is_some_and(|len| len == [0xff; 2]);
        // Trying a long frame takes seconds.
        if !has_names && frame.size() >= Some(USUAL_SIZE) {
            return None;
        }
        let is_delimited = match next {
            _ if is_last => true,
            _ if begins_with_zeros(rest) && has_names => self.is_boundary(rest),
            Some(next) if self.follows_request(next, header.correlation_id, api) => true,
            Some(next) if has_names && (self.named(next).is_some() || self.guessed(next).is_some()) => true,
            // A client repeats its mistake.
            Some(next) if has_names && repeats_client(frame, next) => true,
            _ => return None,
        };
        let repaired = self.tries.repaired_request(catalogue, frame, api)?;
        self.named(Frame { bytes: &repaired, sized: true })?;
        let direction = Direction::Request;
        Some(FoundFrame { at: self.at, direction, api: Some(api), is_valid: false, is_delimited })
    }

    /// Whether a frame is the valid response to the request with this correlation id and API, or is a valid request with
    /// the next id.
    fn follows_request(&mut self, frame: Frame<'_>, id: i32, api: Api) -> bool {
        if id != 0 && response_id(frame) == Some(id) {
            return answer_fit(self.catalogue, frame, api).is_some_and(|fit| self.is_sound(fit));
        }
        parsed(request_header(frame.content())).is_some_and(|next| next.correlation_id == id.wrapping_add(1))
            && self.named(frame).is_some()
    }

    /// Whether a frame is a valid request, or a valid response whose correlation id is near that of the previous one.
    pub fn is_valid_in_turn(&mut self, frame: Frame<'_>) -> bool {
        let ids = self.pairing.last_response_id().zip(response_id(frame));
        self.named(frame).is_some_and(|valid| valid.direction == Direction::Request)
            || ids.is_some_and(|(last, id)| id > last && is_near_id(last, id))
                && responses(self.catalogue, frame).first().is_some_and(|best| self.is_sound(best.fit))
    }

    /// What a frame is, if it is valid as what its header, its request or the user says.
    fn named(&mut self, frame: Frame<'_>) -> Option<Valid> {
        let catalogue = self.catalogue;
        if !self.wanted.is_responses()
            && boundary::request(catalogue, Some(b""), frame.bytes) >= Plausibility::Possible
            && let Some(found) = request(catalogue, frame)
            && self.is_sound(found.fit)
            // Any small int32 is the key and a version of Produce.
            && (found.is_distinct_request() || found.fit.has_strings && found.fit.is_significant())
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
        self.work += WORK_PER_GUESS + frame.bytes.len();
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

/// Whether a request has a name where its client id begins, after a small length of any width. A short name needs the
/// right length.
fn has_client_name(frame: Frame<'_>) -> bool {
    const MIN_NAME_LEN: usize = 4;
    let is_of_name = |byte: &&u8| byte.is_ascii_alphanumeric() || b"._-".contains(byte);
    let after_id = frame.content().get(8..).unwrap_or_default();
    (0..=size_of::<i32>()).filter_map(|width| after_id.split_at_checked(width)).any(|(length, rest)| {
        let len = rest.iter().take(MIN_NAME_LEN).take_while(is_of_name).count();
        match length {
            _ if len == MIN_NAME_LEN => length.iter().filter(|byte| **byte != 0).count() <= 1,
            [0, stated] => len > 0 && usize::from(*stated) == len,
            _ => false,
        }
    })
}

/// Whether two requests have the same bytes where their client ids begin.
fn repeats_client(one: Frame<'_>, other: Frame<'_>) -> bool {
    one.content().get(8..13).is_some_and(|start| other.content().get(8..13) == Some(start))
}

/// Whether the names or a checksum in a response rule out chance.
pub(super) fn is_distinct(fit: Fit) -> bool {
    fit.is_verified || fit.has_strings && fit.is_significant() && !fit.has_unlikely_value
}

/// Whether the values of a response speak for it. Many responses are a few numbers, which any bytes are too.
fn is_plausible(fit: Fit, frame: Frame<'_>) -> bool {
    fit.is_significant() && !fit.is_opaque() || !fit.has_unlikely_value && !fit.is_weak(frame.content().len())
}

/// Whether a chain of frames follows a response, or frames up to the end of the bytes, and their correlation ids rise. The
/// last one may be truncated.
fn counts_on<'f>(mut previous: Frame<'f>, mut rest: &'f [u8]) -> bool {
    for _ in 1..CHAIN {
        if rest.is_empty() {
            break;
        }
        let (next, after) = Frame::split(rest);
        let is_truncated =
            next.has_plausible_size() && next.size() > Some(4) && response_id(next) > response_id(previous);
        if !next.is_whole() && !is_truncated
            || !have_near_ids(previous, next)
            || response_id(next) < response_id(previous)
        {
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
    let ids =
        [response_id(next), response_id(Frame::unsized_bytes(next.content().get(4..).unwrap_or_default()))];
    // Other data is full of zeros, but a client may also begin to count there.
    ids.into_iter().flatten().any(|next| is_near_id(id, next) || (id, next) == (0, 1))
}
