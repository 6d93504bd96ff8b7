//! Whether the capture has all messages of a connection.
//!
//! A response without a request, or a request without a response, is only a peer's mistake if nothing can be missing.

use super::{SessionConnection, Side};
use crate::capture::tcp::{Flow, PacketRef};
use crate::protocol::decode::Frame;

/// The reasons, apart from gaps, for which messages may lack their counterparts.
#[derive(Default)]
pub struct PairingDoubts {
    /// Data of the broker after its last response is missing in the capture.
    pub lacks_response: bool,
    /// Requests that precede the broker's current data can still arrive.
    pub has_late_requests: bool,
    /// Bytes between two messages were skipped, or a request had no usable header.
    pub is_garbled: bool,
    /// Pending requests were given up, since there were too many.
    pub has_given_up: bool,
    /// A gap was skipped at a limit while the other direction had not been captured.
    pub has_skipped_early: bool,
    /// The file has its directions out of time order.
    pub is_out_of_order: bool,
    /// A partial copy omits exchanges of the connection, or of its client.
    pub has_omissions: bool,
    /// A partial copy does not say which of its messages it omits, nor what its original lacked.
    pub may_lack_anything: bool,
}

impl SessionConnection {
    /// Prepares for data. `is_ahead` says whether its sender had received data that was missing at the time.
    pub fn before_data(&mut self, flow: Flow, is_ahead: bool, packet: PacketRef) {
        if self.side(flow) == Side::Client {
            self.doubts.has_late_requests = false;
            return;
        }
        // What the client's stream has skipped since this packet will not arrive any more. But data that was buffered
        // for recognition is processed before that gap, which ends the first request.
        let requests = &self.flows[!flow];
        self.doubts.has_late_requests =
            is_ahead && (packet.number > requests.skipped_at || !requests.has_gap);
        // The first response in the capture need not be the first since it began.
        self.doubts.lacks_response |= self.flows[flow].is_midway();
    }

    /// Whether all data that the client sent was captured.
    pub fn has_all_requests(&self) -> bool {
        // With a handshake, the client sends forward.
        let requests = &self.flows[Flow::Forward];
        self.opening.client_is_known
            && self.has_frames
            && requests.has_data
            && !requests.has_gap
            && !self.doubts.has_late_requests
            && !self.doubts.has_given_up
            && !self.doubts.is_out_of_order
            && !self.doubts.may_lack_anything
            && !requests.has_unseen
    }

    /// Whether messages can be missing, so that a response can seem to answer another request than it does.
    pub fn may_be_mispaired(&self) -> bool {
        self.flows.any_has_gap()
            || self.doubts.is_garbled
            || self.doubts.has_late_requests
            || self.doubts.is_out_of_order
    }

    /// Whether the broker can have sent a response that is not in the capture.
    pub fn may_lack_response(&self) -> bool {
        let broker = self.broker_flow();
        let is_captured = self.flows[broker].has_begun
            || self.flows[broker].is_silent
            || self.end.is_some_and(|end| end.flow == broker);
        self.doubts.lacks_response
            || self.doubts.is_out_of_order
            || self.doubts.may_lack_anything
            || !is_captured
    }

    /// Whether requests that precede the broker's current data can still arrive, or be found by a search.
    pub fn may_have_late_requests(&self) -> bool {
        self.doubts.has_late_requests || self.flows[self.client_flow()].is_holding()
    }

    /// Whether a response must wait for its request or for earlier responses.
    pub fn must_wait(&self, response: Frame<'_>) -> bool {
        !self.deferred.is_empty() || !self.exchange.awaits(response)
    }
}
