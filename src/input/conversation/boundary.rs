//! Assesses whether bytes are the beginning of a Kafka message, based on the size field and the header.
//!
//! The maxima only limit what counts as evidence. Where a message is due, any header is accepted.

use crate::protocol::codec::primitive;
use crate::protocol::decode::frame::{MIN_REQUEST_SIZE, MIN_RESPONSE_SIZE};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::{Direction, Rules};

/// The maximum length of a client id, in bytes. Longer ones are legal, but two letters of a text read as a
/// length are more likely.
const MAX_CLIENT_ID_LEN: u32 = 256;
/// The maximum API key. Keys from 1000 are used for private APIs.
const MAX_API_KEY: i16 = 2000;
/// The number of API versions that a client can be ahead of the definitions.
const MAX_NEWER_VERSIONS: i16 = 4;

/// The plausibility that bytes, starting with a size field, are the beginning of a message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Plausibility {
    /// Not a message.
    No,
    /// More bytes are needed.
    Undecided,
    /// A valid header without specific evidence. Accepted in a chain of such messages.
    Possible,
    /// Some evidence. Accepted if another message can begin at its end.
    Likely,
    /// Enough evidence to accept it alone.
    Certain,
}

/// Assesses the beginning of a request, starting with the size field. `known` is the client id of an earlier
/// request of the connection, if there was one: clients do not change it.
pub fn request(catalogue: &Catalogue, known: Option<&[u8]>, beginning: &[u8]) -> Plausibility {
    let Ok((content, size)) = primitive::uint32(beginning) else { return Plausibility::Undecided };
    judge_request(catalogue, known, size, content).unwrap_or(Plausibility::Undecided)
}

/// Like [`request`], for bytes that begin with the header.
pub fn request_header(catalogue: &Catalogue, known: Option<&[u8]>, content: &[u8]) -> Plausibility {
    judge_request(catalogue, known, i32::MAX as u32, content).unwrap_or(Plausibility::Undecided)
}

/// Returns `None` if more bytes are needed.
fn judge_request(
    catalogue: &Catalogue,
    known: Option<&[u8]>,
    size: u32,
    content: &[u8],
) -> Option<Plausibility> {
    if !(MIN_REQUEST_SIZE..=i32::MAX as u32).contains(&size) {
        return Some(Plausibility::No);
    }
    let (rest, key) = primitive::int16(content).ok()?;
    let api = catalogue.api(key);
    if api.is_none() && !(0..=MAX_API_KEY).contains(&key) {
        return Some(Plausibility::No);
    }
    let (rest, version) = primitive::int16(rest).ok()?;
    let newest = api.map_or(0, |api| api.versions.high()).saturating_add(MAX_NEWER_VERSIONS).max(20);
    // Clients find out what a broker supports by asking with any version of ApiVersions.
    if version < 0 || version > newest && Rules::get().downgrade(key).is_none() {
        return Some(Plausibility::No);
    }
    let is_known = api.is_some_and(|api| api.versions.contains(version));
    let has_client_id = Rules::get().header_version(Direction::Request, key, version, false).version > 0;
    if !has_client_id {
        return Some(Plausibility::Possible);
    }
    if size < MIN_REQUEST_SIZE + 2 {
        return Some(Plausibility::No);
    }
    let (rest, _correlation_id) = primitive::int32(rest).ok()?;
    let (rest, length) = primitive::int16(rest).ok()?;
    let is_null = length == -1;
    let length = match u32::try_from(length) {
        Ok(length) if length <= MAX_CLIENT_ID_LEN.min(size - MIN_REQUEST_SIZE - 2) => length as usize,
        Err(_) if is_null => 0,
        _ => return Some(Plausibility::No),
    };
    if length == 0 {
        // Zeros are common in other data, such as arrays of small numbers, so an empty client id counts only
        // if an earlier request had one. Null is -1.
        let fits = is_known && known.map_or(is_null, <[u8]>::is_empty);
        return Some(if fits { Plausibility::Possible } else { Plausibility::No });
    }
    let client_id = rest.get(..length)?;
    // Any bytes are legal in a client id, but other data is rarely valid text there.
    let text = str::from_utf8(client_id).ok().filter(|text| !text.chars().any(char::is_control));
    let Some(text) = text else { return Some(Plausibility::No) };
    // Two letters after a known version are as significant as 16 more bits. Proxies can put several clients
    // on one connection, so another client id is possible.
    let is_certain = known.map_or(is_known && text.len() > 1, |known| known == client_id);
    Some(if is_certain { Plausibility::Certain } else { Plausibility::Possible })
}

/// Assesses the beginning of a response, starting with the size field, by whether its correlation id is that
/// of a pending request. `is_pending` is `None` if no request is known. Then any id is possible, and a
/// sequence of small numbers can look like a chain of responses.
pub fn response(is_pending: Option<impl Fn(i32) -> bool>, beginning: &[u8]) -> Plausibility {
    let Ok((rest, size)) = primitive::uint32(beginning) else { return Plausibility::Undecided };
    if !(MIN_RESPONSE_SIZE..=i32::MAX as u32).contains(&size) {
        return Plausibility::No;
    }
    match (primitive::int32(rest), is_pending) {
        (Err(_), _) => Plausibility::Undecided,
        (Ok(_), None) => Plausibility::Possible,
        (Ok((_, id)), Some(is_pending)) if is_pending(id) => Plausibility::Likely,
        _ => Plausibility::No,
    }
}
