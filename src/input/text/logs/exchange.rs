//! Evidence for the connection that bytes belong to, where a log does not say it.

use std::sync::LazyLock;

use crate::input::text::wholeness::begins_request;
use crate::inspect::matching::{Grade, responses};
use crate::protocol::codec::{frame, primitive};
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::Tree;

/// The built-in definitions. They only serve as evidence: messages are decoded later, with those of the user.
pub(in crate::input::text) static CATALOGUE: LazyLock<Catalogue> = LazyLock::new(Catalogue::embedded);

/// The header of a request.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Request {
    pub api_key: i16,
    pub api_version: i16,
    pub correlation_id: i32,
    pub client_id: Vec<u8>,
}

impl Request {
    /// Reads the header from the start of a frame, if it is plausible.
    pub fn of(bytes: &[u8]) -> Option<Request> {
        /// Limits that are well above those of any release.
        const MAX_API_KEY: i16 = 255;
        const MAX_VERSION: i16 = 63;
        let rest = bytes.get(4..length(bytes)?.min(bytes.len()))?;
        let (_, header) = frame::request_header(rest).ok()?;
        let client_id = frame::client_id(rest).ok()?.1.unwrap_or_default();
        let is_plausible = (0..=MAX_API_KEY).contains(&header.api_key)
            && (0..=MAX_VERSION).contains(&header.api_version)
            && !client_id.iter().any(u8::is_ascii_control);
        is_plausible.then(|| Request {
            api_key: header.api_key,
            api_version: header.api_version,
            correlation_id: header.correlation_id,
            client_id: client_id.to_vec(),
        })
    }

    /// Whether bytes begin with a well-formed response to it.
    pub fn is_answered_by(&self, bytes: &[u8]) -> bool {
        let mut tree = Tree::new();
        Decoder::new(&CATALOGUE).response(Frame::split(bytes).0, self.api_key, self.api_version, &mut tree);
        tree.is_sound()
    }
}

/// Whether bytes begin with a well-formed request, or with a frame that all of some response matches.
pub(in crate::input::text) fn is_sound(bytes: &[u8]) -> bool {
    let frame = Frame::split(bytes).0;
    let mut tree = Tree::new();
    Decoder::new(&CATALOGUE).request(frame, &mut tree);
    if tree.is_sound() || begins_request(frame.content()) {
        return tree.is_sound();
    }
    responses(&CATALOGUE, frame).first().is_some_and(|best| best.fit.grade == Grade::Sound)
}

/// The length of the frame that bytes begin with, including its size field, if that is plausible.
pub(super) fn length(bytes: &[u8]) -> Option<usize> {
    /// Brokers refuse more by default.
    const MAX_SIZE: usize = 100 << 20;
    let size = frame::size(bytes).ok()?.1 as usize;
    (1..=MAX_SIZE).contains(&size).then_some(size + 4)
}

/// Whether bytes are a sequence of whole frames.
pub(super) fn are_frames(mut bytes: &[u8]) -> bool {
    while let Ok((rest, _)) = frame::frame(bytes) {
        bytes = rest;
    }
    bytes.is_empty()
}

/// The bytes that can be trusted if a line was changed at an unknown place: the header of a request or a
/// response.
pub(super) fn header_length(bytes: &[u8]) -> usize {
    match Request::of(bytes) {
        Some(request) if !request.client_id.is_empty() => 14 + request.client_id.len(),
        _ => 8,
    }
}

/// The correlation id, if bytes begin like a response.
pub(super) fn response_id(bytes: &[u8]) -> Option<i32> {
    length(bytes).filter(|length| *length >= 8)?;
    Some(primitive::int32(&bytes[4..]).ok()?.1)
}

/// Keeps the candidates that have a property, unless none has it.
pub(super) fn prefer<T>(candidates: &mut Vec<T>, has: impl Fn(&T) -> bool) {
    if candidates.len() > 1 && candidates.iter().any(&has) {
        candidates.retain(has);
    }
}
