//! Whether a response is over. The splitter decides that, as it does for files and captures.

use super::End;
use crate::input::conversation::Framing;
use crate::input::conversation::split::{Body, Context, Outcome, Splitter, Window, WindowEnd};
use crate::protocol::codec::frame::RequestHeader;
use crate::protocol::decode::Frame;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;

/// How the response to a request ends, or `None` if bytes of it are still missing.
pub(super) fn end_of(
    catalogue: &Catalogue,
    request: Option<RequestHeader>,
    received: Window<'_>,
) -> Option<End> {
    let api = request.map(|request| (request.api_key, request.api_version));
    let context = Context {
        catalogue,
        sender: Some(Direction::Response),
        request_of: &|id| if request?.correlation_id == id { api } else { None },
        in_turn: api,
        guesses: false,
        client_id: None,
        last_ids: [None; 2],
    };
    let has_paused = received.end != WindowEnd::Packet;
    match Splitter::default().split(context, received, received.bytes.len() as u64) {
        Outcome::Message(split) if split.body == Body::Truncated => None,
        // Nothing is read beyond the size field at first, so a flawed response may have more bytes.
        Outcome::Message(split) if split.body != Body::Complete && !has_paused => None,
        Outcome::Message(split) if split.framing == Framing::Missing => Some(End::Unsized),
        Outcome::Message(_) => Some(End::Frame),
        Outcome::Unfinished => None,
        Outcome::AsStated | Outcome::Exhausted => {
            let frame = Frame { bytes: received.bytes, sized: true };
            let is_over = has_paused && i64::from(frame.size()?) <= frame.content().len() as i64;
            is_over.then_some(End::Frame)
        }
    }
}
