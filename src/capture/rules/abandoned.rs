//! Requests that begin inside another one, which the client stopped writing.

use nom::FindSubstring;

use crate::capture::framing::{Plausibility, boundary};
use crate::protocol::codec::frame::{RequestHeader, client_id, request_header};
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::Tree;

/// The offsets of the correlation id and of the client id in the frame of a request.
const CORRELATION_ID_AT: usize = 8;
const CLIENT_ID_AT: usize = 12;

/// Finds the header of a request with the next correlation id and the same client id. Returns the offset of its size
/// field.
pub fn next_request(catalogue: &Catalogue, frame: Frame<'_>) -> Option<(usize, RequestHeader)> {
    let (_, own) = request_header(frame.content()).ok()?;
    let (body, client) = client_id(frame.content()).ok()?;
    let is_request = |bytes| {
        boundary::request(catalogue, Some(client.unwrap_or_default()), bytes) >= Plausibility::Possible
    };
    if !is_request(frame.bytes) {
        return None;
    }
    let body_at = frame.bytes.len() - body.len();
    let ids =
        [&own.correlation_id.wrapping_add(1).to_be_bytes(), &frame.bytes[CLIENT_ID_AT..body_at]].concat();
    // The search stops at each occurrence of the first byte, and zeros are everywhere.
    let zeros = ids.iter().position(|byte| *byte != 0)?;
    let mut at = body_at;
    loop {
        at += frame.bytes.get(at + CORRELATION_ID_AT + zeros..)?.find_substring(&ids[zeros..])?;
        let inner = Frame { bytes: &frame.bytes[at..], sized: true };
        if inner.bytes[CORRELATION_ID_AT..].starts_with(&ids) && is_request(inner.bytes) {
            return request_header(inner.content()).ok().map(|(_, header)| (at, header));
        }
        at += 1;
    }
}

/// Whether the bytes before the next request are a whole one, so that only its size field is wrong.
pub fn is_whole_request(catalogue: &Catalogue, bytes: &[u8]) -> bool {
    let frame = Frame::unsized_bytes(Frame { bytes, sized: true }.content());
    let mut tree = Tree::new();
    let heading = Decoder::new(catalogue).request(frame, &mut tree);
    heading.header_version.is_some() && tree.is_sound()
}
