//! One direction of a connection: orders segments into a byte stream.
//!
//! A stream counts in *positions*: sequence numbers without wraparound, relative to its first segment. It delivers the
//! bytes at the next position at once, and buffers later ones until those before them have arrived or are skipped.
//!
//! | Module | Question |
//! |---|---|
//! | `window` | Does a segment belong to this stream, or to another connection between the same endpoints? |
//! | `start` | Where is the first byte, with or without a SYN in the capture? |
//! | `data` | Which bytes of a segment are repeated, next or early? |
//! | `acknowledgments` | What has the other side received? |
//! | `gaps` | How long is missing data waited for? |
//!
//! Whatever they learn, they end with [`Stream::advance`], which passes on all that has become possible.

mod acknowledgments;
mod data;
mod gaps;
mod start;
mod window;

use self::gaps::Gaps;
use self::start::{Start, StartHints};
use super::limits::Limits;
use super::receiver::{ConnectionId, Flow, GapReason, PacketRef, Receiver, StreamPosition, TcpNote};
use super::recent::{RecentBytes, Slot};
use super::reorder_buffer::ReorderBuffer;
use crate::capture::Time;
use crate::capture::tcp::SeqNumber;

/// Everything outside of a stream that it needs to process a segment.
pub(super) struct StreamContext<'c> {
    pub receiver: &'c mut dyn Receiver,
    pub limits: &'c Limits,
    /// The memory for the buffered data of all streams, in bytes.
    pub held: &'c mut usize,
    pub recent: &'c mut RecentBytes,
    pub connection: ConnectionId,
    pub flow: Flow,
    /// Whether the other direction [is behind](Stream::is_behind).
    pub is_ahead: bool,
    /// The number of segments that the connection has had.
    pub segments: u64,
    /// The current packet.
    pub packet: PacketRef,
}

impl StreamContext<'_> {
    fn note(&mut self, note: TcpNote) {
        self.receiver.note(self.connection, self.flow, note, self.packet);
    }
}

/// The state of reassembly for one direction.
// With thousands of connections, a stream is seldom in the processor's cache. So the fields that a segment in order
// needs are first, and `repr(C)` keeps them there.
#[repr(C)]
pub(super) struct Stream {
    /// The position of the next byte to deliver.
    next: i64,
    /// The position of the first byte of the stream.
    origin: i64,
    /// The position up to which the other side has acknowledged data. `None` before the first segment.
    acknowledged: Option<i64>,
    /// The position of FIN.
    fin: Option<i64>,
    start: Start,
    /// The sequence number of position 0.
    zero: SeqNumber,
    /// The entry of [`RecentBytes`] with the last delivered bytes.
    recent: Slot,
    /// Whether all data up to FIN has been delivered.
    is_finished: bool,
    /// Whether data may be buffered or missing. While it is false, `buffer` and `gaps` need not be looked at.
    is_disturbed: bool,
    /// What [`Receiver::waiting`] was told last.
    is_waiting: bool,
    /// The time of the last segment before which nothing was missing.
    complete_at: Option<Time>,
    /// The sequence number of SYN.
    syn: Option<SeqNumber>,
    hints: StartHints,
    /// The end of the data that was retransmitted.
    retransmitted_until: Option<i64>,
    gaps: Gaps,
    /// The data beyond a gap, or all data while the start is provisional.
    buffer: ReorderBuffer,
    /// The share of `buffer` in [`StreamContext::held`].
    held: usize,
}

impl Stream {
    pub fn new() -> Stream {
        Stream {
            next: 0,
            origin: 0,
            acknowledged: None,
            fin: None,
            start: Start::Unknown,
            zero: SeqNumber(0),
            recent: Slot::default(),
            is_finished: false,
            is_disturbed: false,
            is_waiting: false,
            complete_at: None,
            syn: None,
            hints: StartHints::default(),
            retransmitted_until: None,
            gaps: Gaps::new(),
            buffer: ReorderBuffer::default(),
            held: 0,
        }
    }

    /// Whether the stream has had no segment yet.
    pub fn is_unknown(&self) -> bool {
        self.start == Start::Unknown
    }

    /// Whether all data up to FIN has been delivered.
    pub fn is_finished(&self) -> bool {
        self.is_finished
    }

    /// Delivers all buffered data, with gaps for the missing bytes. To be called when the connection is closed.
    pub fn flush(&mut self, cx: &mut StreamContext<'_>) {
        if self.is_unknown() {
            return;
        }
        self.start_midway(cx);
        self.deliver_buffered(cx);
        while self.skip_next_gap(GapReason::End, cx) {}
        self.finish_at_fin(cx);
        if self.lacks_acknowledged_data()
            && let Some(end) = self.acknowledged
        {
            self.skip_to(end, GapReason::End, cx);
        }
        if self.has_unacknowledged_end()
            && let Some(sent) = self.complete_at
        {
            cx.receiver.unacknowledged(cx.connection, cx.flow, sent);
        }
        // A closed connection is remembered for a while, and should take little memory.
        self.gaps.forget();
        self.report_state(cx);
    }

    /// Passes on whatever can be passed on after something has changed.
    fn advance(&mut self, cx: &mut StreamContext<'_>) {
        self.start_if_acknowledged(cx);
        self.deliver_buffered(cx);
        self.skip_overdue_gaps(cx);
        self.finish_at_fin(cx);
        self.report_state(cx);
        while self.buffer.cost() > cx.limits.stream_bytes || self.buffer.len() > cx.limits.stream_segments {
            self.skip_gap_at_limit(cx);
        }
    }

    /// Ends the stream if all data before FIN has been delivered.
    fn finish_at_fin(&mut self, cx: &mut StreamContext<'_>) {
        if self.has_started() && self.fin == Some(self.next) && !self.is_finished {
            self.is_finished = true;
            cx.receiver.end(self.next_position(cx));
        }
    }

    /// Updates the total of buffered memory, and tells the receiver whether the stream waits for data.
    fn report_state(&mut self, cx: &mut StreamContext<'_>) {
        let cost = self.buffer.cost();
        *cx.held = *cx.held - self.held + cost;
        self.held = cost;

        // A stream that is only known from a SYN-ACK is probably not captured, so its data will never come.
        let is_captured = self.next > self.origin || self.gaps.sent_until >= self.origin;
        let lacks_data = self.has_undelivered() || is_captured && self.lacks_acknowledged_data();
        self.set_waiting(self.has_started() && lacks_data, cx);
        self.is_disturbed = self.is_waiting || !self.buffer.is_empty() || self.gaps.has_evidence();
    }

    fn set_waiting(&mut self, is_waiting: bool, cx: &mut StreamContext<'_>) {
        if self.is_waiting != is_waiting {
            self.is_waiting = is_waiting;
            cx.receiver.waiting(cx.connection, cx.flow, is_waiting);
        }
    }

    /// Whether the first byte is known, so that data can be delivered.
    #[inline]
    fn has_started(&self) -> bool {
        self.start == Start::Settled
    }

    /// Whether the stream has started and not ended, and has neither buffered data nor a gap.
    #[inline]
    fn is_in_order(&self) -> bool {
        self.has_started() && !self.is_disturbed && self.fin.is_none()
    }

    /// Whether buffered data or FIN has not been delivered yet.
    fn has_undelivered(&self) -> bool {
        !self.buffer.is_empty() || self.fin.is_some() && !self.is_finished
    }

    /// The position of a sequence number. Of all that differ by a wraparound, it is the one nearest to the next byte.
    #[inline]
    fn position(&self, sequence: SeqNumber) -> i64 {
        let next_sequence = self.zero + self.next as u32;
        self.next + i64::from(sequence - next_sequence)
    }

    /// The position of the first buffered byte, or of the first that a truncated packet lacks.
    fn first_buffered(&self) -> Option<i64> {
        self.buffer.first().into_iter().chain(self.buffer.first_cut()).min()
    }

    /// The place of the next byte, for the receiver.
    #[inline]
    fn next_position(&self, cx: &StreamContext<'_>) -> StreamPosition {
        let offset = (self.next - self.origin) as u64;
        StreamPosition { connection: cx.connection, flow: cx.flow, offset, is_ahead: cx.is_ahead }
    }
}
