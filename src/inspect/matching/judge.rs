//! Identifies a frame by its bytes, and ranks the possible messages.

use std::cmp::Reverse;

use super::evidence::{BIT, Fit, Grade, fit};
use super::layouts::{filling, possible};
use crate::protocol::codec::{self, primitive};
use crate::protocol::decode::Frame;
use crate::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size};
use crate::protocol::layout::responses::Responses;
use crate::protocol::layout::{Catalogue, Layout};
use crate::protocol::schema::{Direction, Rules};

/// A message that a frame may be.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Candidate {
    /// Whether it is a request or a response.
    pub direction: Direction,
    /// The API key.
    pub api_key: i16,
    /// The version.
    pub version: i16,
    /// Whether it has a layout.
    pub is_known: bool,
    /// How well the bytes match. The evidence takes the frequency of the API into account.
    pub fit: Fit,
}

impl Candidate {
    fn new(direction: Direction, api_key: i16, version: i16, mut fit: Fit) -> Candidate {
        fit.evidence = fit.evidence.saturating_sub(rarity(api_key));
        Candidate { direction, api_key, version, is_known: true, fit }
    }

    /// Whether the evidence is sufficient to show the message even if it is truncated or contains errors.
    fn is_likely(&self) -> bool {
        self.fit.grade >= Grade::Flawed || self.fit.is_significant()
    }

    /// The key for comparing candidates. If all else is equal, a newer version is more likely.
    fn rank(&self) -> (Grade, i32, usize, i16) {
        (self.fit.grade, self.fit.evidence, Rules::get().frequency(self.api_key), self.version)
    }
}

/// The evidence against an API because it is rare, in quarters of a bit.
pub(super) fn rarity(api_key: i16) -> i32 {
    match Rules::get().frequency(api_key) {
        0 => 40,
        often => 30 - often as i32,
    }
}

/// Identifies a frame that was sent in a known direction. Returns all candidates with the best [`Grade`],
/// most plausible first. The frame must start at the beginning of a message.
///
/// The [`Fit`] of the first candidate shows how certain the result is. Evidence can be added up over the
/// messages of a connection, so the direction of a connection can be determined by comparing the sums for
/// both assumptions. For random bytes, the evidence is around or below 0, and the grade is rarely above
/// [`Grade::Partial`].
///
/// ```
/// # use kdissect::inspect::matching::{Grade, identify};
/// # use kdissect::protocol::decode::Frame;
/// # use kdissect::protocol::layout::Catalogue;
/// # use kdissect::protocol::schema::Direction;
/// let catalogue = Catalogue::embedded();
/// // A Heartbeat request v0: group "g", generation 1, member "m".
/// let frame = Frame::split(b"\0\0\0\x15\0\x0c\0\0\0\0\0\x07\0\x01c\0\x01g\0\0\0\x01\0\x01m").0;
/// let asked = identify(&catalogue, frame, Direction::Request);
/// assert_eq!((asked[0].api_key, asked[0].version, asked[0].fit.grade), (12, 0, Grade::Sound));
/// let answered = identify(&catalogue, frame, Direction::Response);
/// assert!(answered[0].fit.rank() < asked[0].fit.rank());
/// ```
pub fn identify(catalogue: &Catalogue, frame: Frame<'_>, direction: Direction) -> Vec<Candidate> {
    match direction {
        Direction::Request => request(catalogue, frame).into_iter().collect(),
        Direction::Response => responses(catalogue, frame),
    }
}

/// The result of identifying a frame in an unknown direction.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// A request. Its API and version may be unknown.
    Request,
    /// A response, with the candidates that match best, most plausible first. If their grade is
    /// [`Grade::Partial`], none of them matches completely.
    Response(Vec<Candidate>),
    /// Not identified.
    Unknown,
}

/// Identifies a frame among all requests and responses. The better [`Grade`] wins, so that a request with
/// errors is never preferred to a response that matches. If the grades are equal, the evidence decides.
pub fn judge(catalogue: &Catalogue, frame: Frame<'_>) -> Verdict {
    if frame.sized && bad_size(frame.bytes, MIN_RESPONSE_SIZE).flatten().is_some() {
        return Verdict::Unknown;
    }
    let frame = with_right_size(frame);
    let request = request(catalogue, frame);
    let mut responses = responses(catalogue, frame);
    if responses.first().is_some_and(|best| best.fit.grade == Grade::Partial) {
        let others = other_headers(catalogue, frame);
        if !others.is_empty() {
            responses = others;
        }
    }
    let best = responses.first();
    // Only one in 16,000 correlation ids looks like the API key and version of a request, unless they are low numbers,
    // which look like Produce.
    let names_sender = |request: &Candidate| names_client(frame) && request.is_known && request.api_key != 0;
    if request.as_ref().is_some_and(|request| is_of_unknown_version(catalogue, frame, request, best)) {
        return Verdict::Request;
    }
    let beats = |request: &Candidate| match best {
        // For an unknown request, only the header can be decoded, so the grades are not comparable.
        Some(best) if !request.is_known => request.fit.evidence > best.fit.evidence,
        // Few responses have text where a request has its client id. Those that are malformed or match by chance do not
        // outweigh it.
        Some(best)
            if names_client(frame)
                && (best.fit.grade == Grade::Partial || !best.fit.is_significant())
                && (names_sender(request) || request.fit.is_significant()) =>
        {
            true
        }
        // Apart from the API key and version, both say nothing.
        Some(_) if request.fit.grade == Grade::Sound && request.api_key != 0 && has_only_defaults(frame) => {
            true
        }
        Some(best) => request.fit.rank() > best.fit.rank(),
        None => true,
    };
    match request.filter(|request| (request.is_likely() || names_sender(request)) && beats(request)) {
        Some(_) => Verdict::Request,
        None if best.is_some_and(Candidate::is_likely) => Verdict::Response(responses),
        _ => Verdict::Unknown,
    }
}

/// Whether a frame has a plausible header of a known API in an unknown version. `response` is its best match as one.
fn is_of_unknown_version(
    catalogue: &Catalogue,
    frame: Frame<'_>,
    request: &Candidate,
    response: Option<&Candidate>,
) -> bool {
    let is_plausible = match names_client(frame) {
        true => response.is_none_or(|best| best.fit.grade == Grade::Partial || !best.fit.is_significant()),
        false => {
            request.api_key != 0
                && is_whole(frame)
                && codec::frame::client_id(frame.content()).is_ok()
                && !response.is_some_and(Candidate::is_likely)
        }
    };
    // The low correlation ids of responses look like versions of Produce.
    let is_other = request.api_key == 0 && response.is_some_and(Candidate::is_likely);
    !request.is_known && catalogue.api(request.api_key).is_some() && is_plausible && !is_other
}

/// Whether a frame has as many bytes as its size field says, if it has one.
pub(super) fn is_whole(frame: Frame<'_>) -> bool {
    frame.size().is_none_or(|size| usize::try_from(size) == Ok(frame.content().len()))
}

/// Decodes a frame as a request according to its own header. Returns `None` if the header cannot be decoded.
/// If the API or version is unknown, only the header is measured.
pub fn request(catalogue: &Catalogue, frame: Frame<'_>) -> Option<Candidate> {
    let (rest, api_key) = primitive::int16(frame.content()).ok()?;
    let (_, version) = primitive::int16(rest).ok()?;
    let direction = Direction::Request;
    // Few clients have no client id, and many responses have zeros at that position.
    let doubt = match client_id(frame) {
        Some([_, _, ..]) => 0,
        Some([_]) => 3 * BIT,
        _ => 4 * BIT,
    };
    let fit = |header: &Layout, body: Option<&Layout>| {
        let fit = fit(frame, header, body);
        Fit { evidence: fit.evidence - doubt, ..fit }
    };
    if let Some((header, body)) = catalogue.message_layout(direction, api_key, version) {
        return Some(Candidate::new(direction, api_key, version, fit(header, Some(body))));
    }
    let header = catalogue.header_layout(direction, 1)?;
    let fit = fit(header, None);
    (fit.grade == Grade::Partial && fit.stop > frame.header_at() + 8).then(|| {
        let candidate = Candidate::new(direction, api_key, version, fit);
        Candidate { is_known: false, ..candidate }
    })
}

/// Returns a frame without its size field if the size is invalid or little-endian.
fn with_right_size(frame: Frame<'_>) -> Frame<'_> {
    let is_wrong = frame.size().is_some_and(|size| {
        size < MIN_RESPONSE_SIZE as i32 || usize::try_from(size.swap_bytes()) == Ok(frame.content().len())
    });
    if is_wrong { Frame::unsized_bytes(frame.content()) } else { frame }
}

/// Returns the responses that a frame would match with the other header version, since many brokers confuse
/// the two. Their grade is set to [`Grade::Partial`], because the frame does not match as it is.
fn other_headers(catalogue: &Catalogue, frame: Frame<'_>) -> Vec<Candidate> {
    let mut found: Vec<Candidate> = Vec::new();
    let headers = [0, 1].map(|version| catalogue.header_layout(Direction::Response, version));
    for responses in possible(catalogue, frame) {
        let other = headers.iter().flatten().find(|other| other.version != responses.header.version);
        let Some(other) = other else { continue };
        let fit = fit(frame, other, Some(&responses.body));
        if fit.grade == Grade::Sound && fit.is_significant() {
            found.extend(candidates(responses, Fit { grade: Grade::Partial, ..fit }));
        }
    }
    found.sort_by_cached_key(|candidate| Reverse(candidate.rank()));
    found
}

/// Returns the client id of a frame that is decoded as a request, unless it is absent or null.
fn client_id(frame: Frame<'_>) -> Option<&[u8]> {
    primitive::parsed(codec::frame::client_id(frame.content()))?
}

/// Whether a frame that is decoded as a request has a client id of printable text.
pub fn names_client(frame: Frame<'_>) -> bool {
    client_id(frame).is_some_and(|id| id.len() > 1 && id.iter().all(|byte| matches!(byte, b' '..=b'~')))
}

/// Whether all bytes after the API key and version of a request are those of zeros, nulls, empty strings, and
/// arrays with one element.
fn has_only_defaults(frame: Frame<'_>) -> bool {
    frame.content().iter().skip(4).all(|byte| matches!(byte, 0..=2 | 0xff))
}

/// Returns how well a frame matches the response of an API and version, or `None` if there is no such
/// message.
pub fn response(catalogue: &Catalogue, frame: Frame<'_>, api_key: i16, version: i16) -> Option<Candidate> {
    let (header, body) = catalogue.message_layout(Direction::Response, api_key, version)?;
    Some(Candidate::new(Direction::Response, api_key, version, fit(frame, header, Some(body))))
}

/// Returns the responses that match a frame best, most plausible first.
pub fn responses(catalogue: &Catalogue, frame: Frame<'_>) -> Vec<Candidate> {
    // If a response fills a complete frame, all others have a lower grade. Hardly any fills a request.
    let mut tried =
        if is_whole(frame) && !names_client(frame) { filling(catalogue, frame) } else { Vec::new() };
    if tried.is_empty() {
        tried.extend(possible(catalogue, frame));
    }
    let (mut found, mut best) = (Vec::new(), None);
    for responses in tried {
        let fit = fit(frame, &responses.header, Some(&responses.body));
        // Of partial matches, only those with the most evidence are of interest.
        let evidence =
            (fit.grade == Grade::Partial).then(|| fit.evidence.saturating_sub(rarity(responses.api_key)));
        let rank = Some((fit.grade, evidence));
        if best < rank {
            found.clear();
            best = rank;
        }
        if best == rank {
            found.extend(candidates(responses, fit));
        }
    }
    found.sort_by_cached_key(|candidate| Reverse(candidate.rank()));
    if let [best, ..] = &found[..]
        && best.fit.grade == Grade::Partial
    {
        // No response matches completely. Those that match as far as the best one are kept.
        let best = best.fit;
        found.retain(|candidate| candidate.fit == best);
    }
    found
}

pub(super) fn candidates(responses: &Responses, fit: Fit) -> impl Iterator<Item = Candidate> {
    responses
        .versions
        .clone()
        .map(move |version| Candidate::new(Direction::Response, responses.api_key, version, fit))
}
