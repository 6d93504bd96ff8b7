//! A message of a capture, with its time, endpoints and request.

use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, OnceLock};

use serde::{Deserialize, Serialize};

use super::diagnosis::Diagnosis;
use super::tcp::PacketRef;
use super::{
    CaptureFile, Duration, Endpoint, FirstLeg, Identity, LONG_POLL_GRACE, NumberedPacket, OtherHalf,
    PendingRequest, Side, Summary, Time,
};
use crate::input::frame_stream::Streamed;
use crate::input::frames::Identified;
use crate::inspect::matching::repair::{Asked, Suspect, is_flawed};
use crate::inspect::partitions::asked_values;
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;

/// The data kept about a request until its response arrives.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct RequestInfo {
    /// The client id, shared between the requests of a client.
    pub client_id: Option<Arc<str>>,
    /// The summary, if it is one of the [`KeptSummaries`](super::KeptSummaries).
    pub summary: Option<Arc<Summary>>,
    /// The time for which the broker may hold it on purpose: in a long poll, or for a rebalance.
    pub(super) max_wait_ms: Option<i32>,
    /// The topics and partitions that the response must have, if any.
    pub(super) partitions: Box<[u8]>,
    /// The values in `partitions`, once a search for a mistake in the response has needed them.
    pub(super) asked: OnceLock<Box<Asked>>,
    /// The memory that it does not share with the previous request, in bytes.
    pub(super) memory: usize,
}

impl RequestInfo {
    /// Whether the broker may still hold the request on purpose after this time.
    pub(crate) fn may_be_held_for(&self, waited: Duration) -> bool {
        self.max_wait_ms.is_some_and(|time| waited <= Duration::from_millis(time.into()) + LONG_POLL_GRACE)
    }
}

/// The latency of a response since the last byte of its request, in nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Latency {
    /// Up to the first byte.
    pub first: i64,
    /// Up to the last byte.
    pub last: i64,
}

impl Latency {
    /// The latency of a response with these first and last packets. `asked` is the time of the last byte of its
    /// request.
    #[inline]
    pub(super) fn between(asked: Option<Time>, first: PacketRef, last: PacketRef) -> Option<Latency> {
        // The difference of times that are centuries apart overflows.
        let since = |time: Option<Time>| time?.0.checked_sub(asked?.0);
        Some(Latency { first: since(first.time)?, last: since(last.time)? })
    }
}

/// A message of a capture, possibly with missing bytes, as a sink borrows it. [`take`](Message::take) gives its
/// fields, addresses and times.
pub struct Message<'m> {
    /// The number of the message in the capture, from 1.
    pub number: u64,
    /// The number of the connection, from 1.
    pub connection: u64,
    /// The sender.
    #[doc(hidden)]
    pub from: Endpoint,
    /// The receiver.
    #[doc(hidden)]
    pub to: Endpoint,
    /// The real client, if the connection began with a header of the PROXY protocol that names it.
    #[doc(hidden)]
    pub proxied_client: Option<Endpoint>,
    /// Whether it was sent by the client (request) or by the broker (response).
    pub direction: Direction,
    /// The packet with the first byte.
    #[doc(hidden)]
    pub first: PacketRef,
    /// The packet with the last captured byte.
    #[doc(hidden)]
    pub last: PacketRef,
    /// The numbers of the other packets with its bytes.
    #[doc(hidden)]
    pub other_packets: &'m [Range<u64>],
    /// The files of the reading, if there are several.
    #[doc(hidden)]
    pub files: &'m [CaptureFile],
    /// The bytes up to the first gap.
    #[doc(hidden)]
    pub frame: Frame<'m>,
    /// The frame, and the bytes after it that a size field which is too small leaves out.
    #[doc(hidden)]
    pub input: &'m [u8],
    /// The size on the wire including the size field, in bytes.
    pub size: u64,
    /// The number of bytes that were not captured.
    pub missing: u64,
    /// The number of bytes at the end that were captured but not kept, due to the memory limit.
    pub not_kept: u64,
    /// The side that ended the connection before the message was complete.
    #[doc(hidden)]
    pub interrupted_by: Option<Side>,
    /// Whether it was still arriving when the capture ended.
    #[doc(hidden)]
    pub is_unfinished: bool,
    /// The API, the version and other fields of the header.
    #[doc(hidden)]
    pub heading: &'m Heading,
    /// The identification of the message.
    #[doc(hidden)]
    pub identity: &'m Identity<RequestInfo>,
    /// The number of the request, if it is a response.
    pub response_to: Option<u64>,
    /// Whether it is an unsolicited response: all requests were captured, and none has its correlation id.
    pub is_unsolicited: bool,
    /// Whether it was encrypted by TLS.
    pub is_encrypted: bool,
    /// Whether it is from a log that does not say if it was encrypted afterwards.
    #[doc(hidden)]
    pub may_be_encrypted: bool,
    /// The client id. A response has that of its request. Other messages without one have that of an earlier
    /// request of the connection.
    pub client_id: Option<&'m str>,
    /// The latency, if it is a response with a known request.
    #[doc(hidden)]
    pub latency: Option<Latency>,
    /// The decoded fields. To keep them, put another tree in its place with [`std::mem::replace`].
    #[doc(hidden)]
    pub tree: &'m mut Tree,
    /// The topics, groups, records and first error.
    #[doc(hidden)]
    pub summary: &'m Summary,
    /// Whether it is malformed, if another tree has shown that: one with its records, or the one that it was
    /// [detached](super::DetachedMessage) from.
    #[doc(hidden)]
    pub was_malformed: Option<bool>,
    /// What a question needs of its request or its response. `None` if it needs nothing, or that is unknown.
    #[doc(hidden)]
    pub other_half: Option<&'m OtherHalf>,
    /// The connection that has the same message, if this is the second leg of a relay and the sink needs to know.
    #[doc(hidden)]
    pub first_leg: Option<&'m FirstLeg>,
    /// Where it is in a file or a text, and how it was identified there. `None` in a capture, and after a wait.
    #[doc(hidden)]
    pub origin: Option<&'m FrameOrigin<'m>>,
    /// The cause of its flaw, if it has one and the sink [needs that](super::Needs::diagnosis).
    #[doc(hidden)]
    pub diagnosis: Option<&'m Diagnosis>,
}

/// What only a message outside of a capture has.
pub struct FrameOrigin<'f> {
    /// The name of its input.
    pub input: &'f str,
    /// The file with exactly the bytes of that input, if it is large and can be read again.
    pub file: Option<&'f Path>,
    /// Its number within the input, from 1.
    pub number: u64,
    /// Where it is in the input.
    pub place: &'f Streamed<'f>,
    /// What it is, and how certain that is.
    pub found: &'f Identified<'f>,
    /// Whether it is the first frame without a size field that the sink gets. That is reported once.
    pub is_first_unsized: bool,
}

impl Message<'_> {
    /// The client and the broker.
    #[doc(hidden)]
    pub fn ends(&self) -> [Endpoint; 2] {
        match self.direction {
            Direction::Request => [self.from, self.to],
            Direction::Response => [self.to, self.from],
        }
    }

    /// Whether it is from a capture. Frames have no packets, addresses or times.
    pub(crate) fn has_packets(&self) -> bool {
        self.first.number > 0
    }

    /// Whether it is a request to which the broker owes a response.
    #[doc(hidden)]
    pub fn expects_response(&self) -> bool {
        matches!(self.identity, Identity::Request)
            && self.heading.answered
            && PendingRequest::<()>::of(self.heading, self.number, None).is_some()
    }

    /// The packets with the first and the last byte, as Wireshark numbers them. `None` outside of captures.
    #[doc(hidden)]
    pub fn numbered_packets(&self) -> Option<[NumberedPacket<'_>; 2]> {
        let numbered = |packet: PacketRef| {
            let found = match self.files.get(packet.in_file.file as usize) {
                Some(file) => NumberedPacket { number: packet.in_file.number.into(), file: Some(file) },
                None => NumberedPacket { number: packet.number, file: None },
            };
            (found.number > 0).then_some(found)
        };
        Some([numbered(self.first)?, numbered(self.last)?])
    }

    /// The message for a search for its mistake. One that only has missing bytes was valid when it was sent.
    #[doc(hidden)]
    pub fn suspect(&self) -> Option<Suspect<'_>> {
        if let Some(origin) = self.origin {
            return Some(origin.found.suspect(self.tree));
        }
        let is_guess = matches!(self.identity, Identity::Unmatched(_));
        self.shows_own_faults().then(|| Suspect {
            input: self.input,
            is_guess,
            has_guessed_api: is_guess,
            asked: self.asked(),
            ..Suspect::certain(self.frame, self.heading, self.tree)
        })
    }

    /// What the request of a response has asked for, if that is flawed or has another correlation id. Other responses are
    /// not searched, and need not pay for it.
    pub(crate) fn asked(&self) -> Option<&Asked> {
        let Identity::Response(request) = self.identity else { return None };
        if !is_flawed(self.tree) && self.heading.correlation_id == Some(request.correlation_id) {
            return None;
        }
        let RequestInfo { partitions, asked, .. } = &request.info;
        Some(
            asked.get_or_init(|| Box::new(asked_values(request.api_key, request.correlation_id, partitions))),
        )
    }

    /// Whether all of it was sent, captured and kept.
    pub(crate) fn is_complete(&self) -> bool {
        self.missing + self.not_kept == 0 && !self.lacks_end()
    }

    /// Whether statistics count it as an error of its sender. What the capture lacks is nobody's error.
    pub(crate) fn counts_as_malformed(&self) -> bool {
        self.is_complete() && self.is_malformed()
    }

    /// Whether all of it was captured, kept and decoded, so that what its tree lacks was not sent.
    pub(crate) fn is_intact(&self) -> bool {
        self.missing + self.not_kept == 0 && self.tree.is_sound()
    }

    /// Whether the message is malformed. If parts of it were not sent, or had not arrived when the capture ended, only
    /// a fault before them counts. Always `false` if parts were not kept.
    pub fn is_malformed(&self) -> bool {
        self.was_malformed.unwrap_or_else(|| self.is_malformed_in(self.tree))
    }

    /// Whether a tree of the message shows it to be malformed. That can have records which its own tree leaves out.
    pub(crate) fn is_malformed_in(&self, tree: &Tree) -> bool {
        if self.lacks_size() {
            return true;
        }
        if self.not_kept > 0 || tree.is_sound() {
            return false;
        }
        !self.lacks_end() || self.has_fault_before_cut_in(tree)
    }

    /// Whether it was sent without its size field. Outside of captures, whoever copied the bytes may have left that out.
    pub fn lacks_size(&self) -> bool {
        self.heading.placement.lacks_size
    }

    /// Whether it is well-formed, and has an error code that is no [failure](Summary::has_failure).
    pub(crate) fn has_routine_error(&self) -> bool {
        self.summary.error.is_some()
            && !self.summary.has_failure(self.heading.api_key)
            && !self.is_malformed()
    }

    /// Whether its faults are those of its sender, and not due to bytes that are missing.
    pub(crate) fn shows_own_faults(&self) -> bool {
        self.missing == 0 || self.lacks_end() && self.has_fault_before_cut()
    }

    /// Whether a malformed message has no known fault other than the bytes that the capture lacks.
    pub(crate) fn is_only_truncated(&self) -> bool {
        self.missing > 0 && !self.lacks_size() && !self.has_fault_before_cut()
    }

    /// Whether its connection or the capture ended before it. That is also how a size field that is too large appears.
    pub(crate) fn lacks_end(&self) -> bool {
        self.interrupted_by.is_some() || self.is_unfinished
    }

    /// Whether a message that is known by its header or its request goes wrong before its first missing byte.
    pub(crate) fn has_fault_before_cut(&self) -> bool {
        self.has_fault_before_cut_in(self.tree)
    }

    fn has_fault_before_cut_in(&self, tree: &Tree) -> bool {
        matches!(self.identity, Identity::Request | Identity::Response(_)) && tree.has_fault_before_cut()
    }
}
