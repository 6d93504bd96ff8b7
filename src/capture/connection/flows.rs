//! The two directions of a connection: what each has had so far, and the framer that splits its data.

use std::cell::Cell;
use std::ops::{Index, IndexMut};

use super::{SessionConnection, Side};
use crate::capture::Time;
use crate::capture::framing::{FrameLimits, Framer};
use crate::capture::tcp::{Beginning, Flow};
use crate::protocol::decode::frame::{MIN_REQUEST_SIZE, MIN_RESPONSE_SIZE};

/// The state of both directions, indexed by [`Flow`].
#[derive(Default)]
pub struct Flows([FlowState; 2]);

/// The state of one direction.
#[derive(Default)]
pub struct FlowState {
    /// `None` before the stream has begun, if it is not Kafka, and while the framer is at work.
    framer: Option<Box<Framer>>,
    /// Whether segments were captured, with or without data.
    pub has_begun: bool,
    /// It never began, since it had neither a SYN nor data, and the capture has not missed any.
    pub is_silent: bool,
    pub has_data: bool,
    pub has_gap: bool,
    /// Whether TLS records are missing after the data so far. Only the next record tells how much data they had.
    pub lacks_records: bool,
    /// Whether the other side has acknowledged segments before any was captured.
    pub has_unseen: bool,
    /// Whether it was waiting for missing data when its connection or the capture ended.
    pub has_final_gap: bool,
    /// The time of the last data that its framer had to examine.
    pub fed_at: Option<Time>,
    /// Whether its sender has ended it with FIN.
    pub is_finished: bool,
    /// The packet since which it waits for missing data.
    pub waits_since: Option<u64>,
    /// The packet at which its last gap was skipped, or 0.
    pub skipped_at: u64,
}

impl Index<Flow> for Flows {
    type Output = FlowState;

    #[inline]
    fn index(&self, flow: Flow) -> &FlowState {
        &self.0[flow]
    }
}

impl IndexMut<Flow> for Flows {
    #[inline]
    fn index_mut(&mut self, flow: Flow) -> &mut FlowState {
        &mut self.0[flow]
    }
}

impl Flows {
    #[inline]
    pub fn any_has_data(&self) -> bool {
        self.0.iter().any(|flow| flow.has_data)
    }

    #[inline]
    pub fn both_have_data(&self) -> bool {
        self.0.iter().all(|flow| flow.has_data)
    }

    #[inline]
    pub fn any_has_gap(&self) -> bool {
        self.0.iter().any(|flow| flow.has_gap)
    }

    /// Frees the buffers that framers keep for their next frames. Nothing is lost.
    pub fn free_spare_buffers(&mut self) {
        for flow in &mut self.0 {
            if let Some(framer) = &mut flow.framer {
                framer.free_spare_buffer();
            }
        }
    }

    /// The memory for the framers, in bytes.
    #[inline]
    pub(super) fn memory(&self) -> usize {
        let framers = self.0.iter().filter_map(|flow| flow.framer.as_ref());
        framers.map(|framer| size_of::<Framer>() + framer.held()).sum()
    }
}

impl FlowState {
    /// Whether it has had no data so far, and can begin within a message.
    pub fn is_midway(&self) -> bool {
        self.framer.as_ref().is_some_and(|framer| framer.position() == 0 && framer.is_searching())
    }

    /// Whether it searches for its next frame.
    pub fn is_searching(&self) -> bool {
        self.framer.as_ref().is_some_and(|framer| framer.is_searching())
    }

    /// Whether its current frame may be over once the other side sends.
    #[inline]
    pub fn may_end_with_turn(&self) -> bool {
        self.framer.as_ref().is_some_and(|framer| framer.may_end_with_turn())
    }

    /// Whether it has buffered bytes during such a search.
    pub fn is_holding(&self) -> bool {
        self.framer.as_ref().is_some_and(|framer| framer.is_holding())
    }

    /// The bytes that are buffered during a search.
    pub fn searched(&self) -> &[u8] {
        self.framer.as_ref().map_or(&[], |framer| framer.searched())
    }

    /// Whether it is uncertain where the next frame begins.
    pub fn is_unsure(&self) -> bool {
        self.framer.as_ref().is_some_and(|framer| framer.is_unsure())
    }

    /// Whether the framer [takes](Framer::take_whole) the data as exactly one frame.
    #[inline]
    pub fn take_whole(&mut self, bytes: &[u8]) -> bool {
        self.framer.as_mut().is_some_and(|framer| framer.take_whole(bytes))
    }

    /// Ignores all further data.
    pub(super) fn stop_framing(&mut self) {
        self.framer = None;
    }
}

impl SessionConnection {
    /// Prepares for the data of a direction.
    pub fn begin(&mut self, flow: Flow, beginning: Beginning, limits: FrameLimits) {
        if beginning == Beginning::Handshake {
            self.align(flow);
        }
        self.flows[flow].has_begun = true;
        self.flows[flow].framer = Some(Box::new(Framer::new(limits, beginning)));
    }

    /// Tells recognition that the next data of a direction begins with a message.
    pub fn align(&mut self, flow: Flow) {
        if let Some(recognition) = &mut self.recognition {
            recognition.align(flow);
        }
    }

    /// Takes the framer of a direction, so that it can pass frames to a receiver that uses the connection.
    pub fn take_framer(&mut self, flow: Flow) -> Option<Box<Framer>> {
        let framer = self.flows[flow].framer.take();
        if self.is_foreign { None } else { framer }
    }

    /// Puts a framer back, unless the connection has turned out to be of another protocol.
    pub fn put_framer(&mut self, flow: Flow, framer: Box<Framer>) {
        if !self.is_foreign {
            self.flows[flow].framer = Some(framer);
        }
    }

    /// Whether the next `length` bytes of a direction all belong to a message that can be paired without them.
    pub fn is_within_body(&self, flow: Flow, length: u64) -> bool {
        let header = match self.side(flow) {
            Side::Client => MIN_REQUEST_SIZE,
            Side::Broker => MIN_RESPONSE_SIZE,
        };
        let with_size_field = size_of::<i32>() + header as usize;
        self.flows[flow].framer.as_ref().is_some_and(|framer| framer.is_within_frame(with_size_field, length))
    }
}

/// Limits the bytes that are decoded only to verify possible messages. If long messages seem to begin at many
/// positions, the time would otherwise grow with the square of their length.
#[derive(Default)]
pub struct JudgeAllowance {
    /// The number of bytes passed to the framers.
    received: usize,
    /// The number of bytes decoded to verify messages. A framer asks through a shared reference.
    spent: Cell<usize>,
}

impl JudgeAllowance {
    /// The allowance before any data, in bytes.
    const INITIAL: usize = 64 << 10;
    /// The average number of times that each received byte can be decoded.
    const PER_BYTE: usize = 8;
    /// The fixed cost of decoding a message, in bytes.
    const PER_MESSAGE: usize = 64;

    /// Raises the allowance for bytes that were passed to a framer.
    #[inline]
    pub fn receive(&mut self, length: usize) {
        self.received += length;
    }

    /// The number of bytes that were passed to the framers.
    pub fn received(&self) -> u64 {
        self.received as u64
    }

    /// Whether `length` more bytes may be decoded. If so, they are counted.
    pub fn spend(&self, length: usize) -> bool {
        let spent = self.spent.get() + length + Self::PER_MESSAGE;
        if spent > Self::INITIAL + Self::PER_BYTE * self.received {
            return false;
        }
        self.spent.set(spent);
        true
    }
}
