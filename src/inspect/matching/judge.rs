//! The messages that a frame can be if its direction and its extent are known, as they are in a capture.

use std::cmp::Reverse;

use super::evidence::{BIT, Fit, Grade, fit};
use super::layouts::{filling, possible};
use crate::protocol::api_keys::PRODUCE;
use crate::protocol::codec::{self, primitive};
use crate::protocol::decode::Frame;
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

    /// Whether the start of a request is more than a small int32, which looks like the API key of Produce.
    pub(crate) fn is_distinct_request(&self) -> bool {
        self.api_key != PRODUCE || self.fit.is_verified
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
    let has_client_id = fit.stop > frame.header_at() + 8 || start_of_client_id(frame).is_some();
    (fit.grade == Grade::Partial && has_client_id).then(|| {
        let candidate = Candidate::new(direction, api_key, version, fit);
        Candidate { is_known: false, ..candidate }
    })
}

/// Returns the client id of a frame that is decoded as a request, unless it is absent or null.
pub(crate) fn client_id(frame: Frame<'_>) -> Option<&[u8]> {
    primitive::parsed(codec::frame::client_id(frame.content()))?
}

/// Whether a frame that is decoded as a request has a client id of printable text.
pub fn names_client(frame: Frame<'_>) -> bool {
    client_id(frame).is_some_and(|id| id.len() > 1 && is_readable(id))
}

/// Returns what a truncated request has of its client id, if it ends before the end of that, and it is readable so far.
pub(super) fn start_of_client_id(frame: Frame<'_>) -> Option<&[u8]> {
    let size = usize::try_from(frame.size()?).ok().filter(|size| *size > frame.content().len())?;
    match frame.content().get(8..)? {
        [] | [0 | 0xff] => Some(&[]),
        [0, len, start @ ..] => {
            let len = usize::from(*len);
            (start.len() < len && 10 + len <= size && is_readable(start)).then_some(start)
        }
        _ => None,
    }
}

fn is_readable(client_id: &[u8]) -> bool {
    client_id.iter().all(|byte| matches!(byte, b' '..=b'~'))
}

/// Returns how well a frame matches the response of an API and version, or `None` if there is no such
/// message.
pub fn response(catalogue: &Catalogue, frame: Frame<'_>, api_key: i16, version: i16) -> Option<Candidate> {
    let (header, body) = catalogue.message_layout(Direction::Response, api_key, version)?;
    Some(Candidate::new(Direction::Response, api_key, version, fit(frame, header, Some(body))))
}

/// Returns how well a frame matches the response to a request of an API and version. Its error code can mean that it is
/// in an older version.
pub(crate) fn answer_fit(
    catalogue: &Catalogue,
    frame: Frame<'_>,
    (key, mut version): (i16, i16),
) -> Option<Fit> {
    let body = codec::frame::response_header(frame.content());
    let error_code = primitive::parsed(body.and_then(|(body, _)| primitive::int16(body)));
    if let Some(rule) = Rules::get().downgrade(key)
        && error_code == Some(rule.error_code)
    {
        version = rule.version;
    }
    response(catalogue, frame, key, version).map(|found| found.fit)
}

/// The best fit of the responses whose last field ends with the last byte of a frame.
pub(crate) fn filling_response(catalogue: &Catalogue, frame: Frame<'_>) -> Option<Fit> {
    let fits =
        filling(catalogue, frame).into_iter().map(|found| fit(frame, &found.header, Some(&found.body)));
    fits.filter(|fit| !fit.is_weak(frame.content().len())).max_by_key(Fit::rank)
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

fn candidates(responses: &Responses, fit: Fit) -> impl Iterator<Item = Candidate> {
    responses
        .versions
        .clone()
        .map(move |version| Candidate::new(Direction::Response, responses.api_key, version, fit))
}
