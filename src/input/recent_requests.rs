//! The bytes of the last requests. They are only looked at if a later frame is flawed.

use std::collections::VecDeque;

use crate::inspect::matching::judge::client_id;
use crate::protocol::decode::Frame;

/// The number of requests that are kept. Clients usually have about five in flight.
const KEPT: usize = 16;
/// Longer requests are mostly records, which are not worth a copy.
const MAX_LEN: usize = 8 << 10;
/// The number of bytes that are kept of a longer request, for its header.
const HEADER_LEN: usize = 256;

/// The last requests, oldest first.
#[derive(Default)]
pub(super) struct RecentRequests(VecDeque<RecentRequest>);

struct RecentRequest {
    number: u64,
    /// The bytes after the size field.
    content: Vec<u8>,
    is_whole: bool,
}

impl RecentRequests {
    /// Adds the request that is the frame with this number.
    pub fn push(&mut self, number: u64, frame: Frame<'_>) {
        let oldest = if self.0.len() == KEPT { self.0.pop_front() } else { None };
        let mut content = oldest.map(|oldest| oldest.content).unwrap_or_default();
        let is_whole = frame.content().len() <= MAX_LEN;
        content.clear();
        content.extend_from_slice(if is_whole { frame.content() } else { &frame.content()[..HEADER_LEN] });
        self.0.push_back(RecentRequest { number, content, is_whole });
    }

    /// The request with a number, if all of it is kept.
    pub fn get(&self, number: u64) -> Option<Frame<'_>> {
        let request = self.0.iter().find(|request| request.number == number && request.is_whole)?;
        Some(Frame::unsized_bytes(&request.content))
    }

    /// The client id of the last request. Null counts as empty.
    pub fn last_client_id(&self) -> Option<&[u8]> {
        Some(client_id(Frame::unsized_bytes(&self.0.back()?.content)).unwrap_or_default())
    }

    /// Whether a frame that is read as a request has the client id of one of them, and that is not empty.
    pub fn has_client_of(&self, frame: Frame<'_>) -> bool {
        let Some(id @ [_, ..]) = client_id(frame) else { return false };
        self.0.iter().any(|request| client_id(Frame::unsized_bytes(&request.content)) == Some(id))
    }
}
