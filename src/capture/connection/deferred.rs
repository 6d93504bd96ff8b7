//! Responses that were captured before their requests, and wait for them.

use std::collections::VecDeque;

use super::FrameExtent;
use crate::capture::{Exchange, RequestInfo};
use crate::input::conversation::response_id;
use crate::protocol::decode::Frame;

/// The number of packets that a response waits for its request. Captures can have the packets of both directions
/// slightly out of order.
pub const RESPONSE_WAIT: u64 = 16;
/// The number of packets that a response waits if data of the client is missing that can still arrive. After that, it
/// is shown as one without a request.
pub const MAX_RESPONSE_WAIT: u64 = 1024;

/// The waiting responses of a connection, in order.
#[derive(Default)]
pub struct DeferredResponses {
    responses: VecDeque<DeferredResponse>,
    /// The number of their bytes.
    bytes: usize,
}

/// A response that waits for its request.
pub struct DeferredResponse {
    /// The bytes up to the first gap.
    pub bytes: Vec<u8>,
    pub extent: FrameExtent,
    /// The number of the packet that was current when it was deferred.
    since: u64,
}

/// Which deferred responses are released although their requests have not arrived.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ReleaseCondition {
    /// Those deferred at this packet or earlier.
    DeferredUntil(u64),
    /// Those with lower correlation ids.
    IdsBelow(i32),
    All,
}

impl DeferredResponses {
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.responses.is_empty()
    }

    /// Stores a response. `since` is the number of the current packet.
    pub fn push(&mut self, bytes: &[u8], extent: FrameExtent, since: u64) {
        self.bytes += bytes.len() + size_of_val(&*extent.other_packets);
        self.responses.push_back(DeferredResponse { bytes: bytes.to_vec(), extent, since });
    }

    /// Removes the next response if it meets the condition, or if its request has arrived in `exchange`.
    pub fn pop(
        &mut self,
        condition: ReleaseCondition,
        exchange: &Exchange<RequestInfo>,
    ) -> Option<DeferredResponse> {
        let next = self.responses.front()?;
        let frame = Frame { bytes: &next.bytes, sized: !next.extent.placement.lacks_size };
        let is_due = match condition {
            ReleaseCondition::DeferredUntil(packet) => next.since <= packet,
            ReleaseCondition::IdsBelow(id) => response_id(frame).is_some_and(|own| id.wrapping_sub(own) > 0),
            ReleaseCondition::All => true,
        };
        if !is_due && !exchange.awaits(frame) {
            return None;
        }
        self.bytes -= next.bytes.len() + size_of_val(&*next.extent.other_packets);
        self.responses.pop_front()
    }

    /// The memory that they take, in bytes.
    #[inline]
    pub(super) fn memory(&self) -> usize {
        self.bytes + self.responses.capacity() * size_of::<DeferredResponse>()
    }
}
