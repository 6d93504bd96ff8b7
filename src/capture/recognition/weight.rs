//! The evidence of a frame for and against being a Kafka request or response.
//!
//! Weights are in quarters of a bit, like [`Fit::evidence`](crate::inspect::matching::Fit), and are added up over the
//! frames of a connection.
//!
//! The maxima here are those of evidence, not of what is decoded.

use std::cmp::max_by_key;

use crate::capture::framing::{Plausibility, boundary};
use crate::inspect::matching::{self, Candidate, Fit, Grade};
use crate::protocol::api_keys::FETCH;
use crate::protocol::codec::frame::{client_id, request_header, response_header};
use crate::protocol::codec::primitive;
use crate::protocol::decode::{Decoder, Frame, payload};
use crate::protocol::schema::Rules;

/// One bit.
pub(super) const BIT: i32 = 4;
/// The maximum number of bytes examined of a frame. Each one is decoded with hundreds of layouts.
const MAX_EXAMINED: usize = 32 << 10;
/// The same for an incomplete frame without a request, which reaches its maximum weight with far fewer.
const EXAMINED_OF_UNFINISHED: usize = 512;
/// The maximum weight of a single frame. Otherwise each letter of a long text would count.
const MAX_OF_ONE_FRAME: i32 = 48 * BIT;
/// The weight of a frame that does not fit.
pub(super) const MISFIT: i32 = -24 * BIT;
/// The weight of a response of which only the last bytes do not fit.
const NEARLY_FITS: i32 = 20 * BIT;
/// The maximum weight of a request with an unknown API key. Only its header can be checked, which other
/// protocols can match by chance.
const MAX_OF_UNKNOWN_API: i32 = 10 * BIT;
/// The number of letters of a truncated client id that are significant.
const MIN_CLIENT_ID_LETTERS: usize = 6;
/// The weight of a SASL token without a header.
const TOKEN: i32 = 16 * BIT;
/// The maximum weight of zeros, unless there is a client id or a matching request.
const MAX_OF_ZEROS: i32 = 6 * BIT;
/// The weight of a response with the correlation id of a request.
const MATCHED: i32 = 20 * BIT;

/// The maximum weight of an incomplete frame. Little more than the size and the first numbers is significant
/// in it, and many begin with zeros.
const MAX_OF_UNFINISHED: i32 = 12 * BIT;

/// The size from which an incomplete frame is no evidence by itself, in bytes. Messages are rarely so large, but any
/// small number of another protocol is if it is little-endian.
const LARGE: i32 = 16 << 20;

/// Whether a frame is incomplete and so large that its first bytes fit many layouts by chance.
fn is_endless(frame: Frame<'_>) -> bool {
    !is_whole(frame) && frame.size().is_some_and(|size| size >= LARGE)
}

/// Whether a request has a client id that no client would choose.
fn has_binary_client_id(frame: Frame<'_>) -> bool {
    matches!(client_id(frame.content()), Ok((_, Some(id))) if id.iter().any(u8::is_ascii_control))
}

/// The weight of an incomplete frame.
fn unfinished(fit: &Fit) -> i32 {
    if fit.is_significant() { fit.structure.min(2 * MAX_OF_UNFINISHED) } else { fit.structure.min(0) }
}

/// Limits the weights of a frame as a request and as a response, since the bytes of a long frame are less
/// significant. Their difference is kept where it matters.
pub(super) fn bounded(weights: [i32; 2]) -> [i32; 2] {
    let best = weights[0].max(weights[1]);
    let more = (best - MAX_OF_ONE_FRAME).max(0);
    weights.map(|weight| (weight - more + more / 16).max(weight.min(2 * MISFIT)))
}

/// The weight of a frame that can belong to another protocol. Many protocols have ids and zeros.
fn without_zeros(fit: &Fit) -> i32 {
    fit.evidence.min(fit.structure.max(0) + MAX_OF_ZEROS)
}

/// Whether a frame, read as a request, ends within a printable client id.
fn begins_client_id(frame: Frame<'_>) -> bool {
    let length = request_header(frame.content()).and_then(|(rest, _)| primitive::int16(rest)).ok();
    length.is_some_and(|(text, length)| {
        (text.len()..256).contains(&usize::try_from(length).unwrap_or(0))
            && text.len() >= MIN_CLIENT_ID_LETTERS
            && text.iter().all(|byte| matches!(byte, b' '..=b'~'))
    })
}

/// Whether a frame of this weight as a request has a readable client id, and is valid as far as it goes. The header
/// alone is not enough: that of RabbitMQ streams has a key, a version and an id too, and is often followed by a name.
pub(super) fn is_named_request(decoder: &Decoder<'_>, frame: Frame<'_>, weight: i32) -> bool {
    let frame = beginning(frame, MAX_EXAMINED);
    let is_sound = |found: Candidate| found.fit.grade == Grade::Sound;
    weight > MAX_OF_UNKNOWN_API
        && (matching::names_client(frame) || begins_client_id(frame))
        && (!is_whole(frame) || matching::request(decoder.catalogue(), frame).is_some_and(is_sound))
}

/// Whether a frame is complete.
fn is_whole(frame: Frame<'_>) -> bool {
    frame.size().is_some_and(|size| usize::try_from(size) == Ok(frame.content().len()))
}

/// A request that can have a response.
#[derive(Clone, Copy, Debug)]
pub(super) struct OpenRequest {
    pub id: i32,
    api_key: i16,
    version: i16,
    is_known: bool,
}

/// The examined part of a frame.
fn beginning(frame: Frame<'_>, length: usize) -> Frame<'_> {
    Frame { bytes: &frame.bytes[..frame.bytes.len().min(length)], ..frame }
}

/// The weight of a frame or its beginning as a request.
pub(super) fn as_request(decoder: &mut Decoder<'_>, frame: Frame<'_>) -> (i32, Option<OpenRequest>) {
    let as_it_is = as_stated_request(decoder, frame);
    // The size field may be written twice. Any protocol can have two lengths, so only a client id counts after them.
    match frame.inner().filter(|inner| matching::names_client(*inner)) {
        Some(inner) => max_by_key(as_stated_request(decoder, inner), as_it_is, |(weight, _)| *weight),
        None => as_it_is,
    }
}

fn as_stated_request(decoder: &mut Decoder<'_>, frame: Frame<'_>) -> (i32, Option<OpenRequest>) {
    let plausibility = boundary::request(decoder.catalogue(), None, frame.bytes);
    let Some(Candidate { api_key, version, is_known, fit, .. }) =
        matching::request(decoder.catalogue(), beginning(frame, MAX_EXAMINED))
    else {
        let is_token = payload::is_sasl_token(frame.content()) || payload::is_gssapi_token(frame.content());
        return (if is_token && is_whole(frame) { TOKEN } else { MISFIT }, None);
    };
    let names_client = matching::names_client(frame);
    let weight = match fit.grade {
        Grade::Cut if !is_whole(frame) && begins_client_id(frame) => 2 * MAX_OF_UNFINISHED,
        Grade::Cut
            if !is_whole(frame) && (has_binary_client_id(frame) || is_endless(frame) && !names_client) =>
        {
            fit.structure.min(0)
        }
        Grade::Cut if !is_whole(frame) && !names_client => unfinished(&fit).min(MAX_OF_UNFINISHED),
        Grade::Cut if !is_whole(frame) => unfinished(&fit),
        // The size field includes itself, or it is another protocol.
        Grade::Flawed if !is_whole(frame) => MISFIT,
        Grade::Sound | Grade::Flawed | Grade::Cut if names_client => fit.evidence,
        Grade::Sound | Grade::Flawed | Grade::Cut => without_zeros(&fit),
        // The header is valid, but the body is malformed or has an unknown version.
        _ if names_client && plausibility >= Plausibility::Possible => {
            fit.evidence.clamp(0, MAX_OF_UNKNOWN_API)
        }
        // Any version of ApiVersions is legal, so its response decides.
        _ if !is_known && Rules::get().downgrade(api_key).is_some() => 0,
        _ if is_whole(frame) && payload::is_sasl_token(frame.content()) => TOKEN,
        _ => MISFIT,
    };
    let id = request_header(frame.content()).ok().map(|(_, header)| header.correlation_id);
    let request = id.filter(|_| weight > MISFIT).map(|id| OpenRequest { id, api_key, version, is_known });
    (weight, request)
}

/// Whether a frame is a Fetch response beyond doubt. Most responses without a request are, since brokers hold them back.
pub(super) fn is_fetch_response(decoder: &Decoder<'_>, frame: Frame<'_>) -> bool {
    let newest = decoder.catalogue().api(FETCH).map_or(0, |api| api.versions.high());
    let mut fits = (0..=newest)
        .rev()
        .filter_map(|version| matching::response(decoder.catalogue(), frame, FETCH, version));
    fits.any(|found| found.fit.grade == Grade::Sound && without_zeros(&found.fit) >= 0)
}

/// The weight of a frame or its beginning as a response, if possible to one of the requests of the other
/// side.
pub(super) fn as_response(
    decoder: &mut Decoder<'_>,
    frame: Frame<'_>,
    requests: impl DoubleEndedIterator<Item = OpenRequest>,
) -> i32 {
    let Ok((_, id)) = response_header(frame.content()) else {
        // The response to a token can be empty.
        return if frame.content().is_empty() { 0 } else { MISFIT };
    };
    let weigh = |candidate: &Candidate| match candidate.fit.grade {
        // All but the last bytes fit.
        Grade::Partial if candidate.fit.is_significant() && candidate.fit.stop + 8 >= frame.bytes.len() => {
            NEARLY_FITS
        }
        Grade::Partial => MISFIT,
        Grade::Cut if !is_whole(frame) => unfinished(&candidate.fit).min(MAX_OF_UNFINISHED),
        Grade::Flawed if !is_whole(frame) => MISFIT,
        _ => candidate.fit.evidence,
    };
    if let Some(request) = requests.rev().find(|request| request.id == id) {
        if !request.is_known {
            return MATCHED;
        }
        let found = matching::response(
            decoder.catalogue(),
            beginning(frame, MAX_EXAMINED),
            request.api_key,
            request.version,
        );
        return found.map_or(0, |candidate| weigh(&candidate).max(0)) + MATCHED;
    }
    if is_endless(frame) {
        return 0;
    }
    let weigh = |candidate: &Candidate| weigh(candidate).min(without_zeros(&candidate.fit));
    let length = if is_whole(frame) { MAX_EXAMINED } else { EXAMINED_OF_UNFINISHED };
    matching::responses(decoder.catalogue(), beginning(frame, length)).first().map_or(MISFIT, weigh)
}
