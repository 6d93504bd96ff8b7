//! The first byte of a stream.
//!
//! A SYN says where it is. Without one, the first segment of the capture need not be the earliest, so data is buffered
//! until there is a reason to expect nothing before it. But earlier segments can have shown where the stream stood. If
//! its first data begins later than that, the capture has missed the bytes in between.

use super::window::MAX_AHEAD;
use super::{Stream, StreamContext};
use crate::capture::Time;
use crate::capture::tcp::{Beginning, SeqNumber};

/// How much is known about the first byte.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Start {
    /// There was no segment yet.
    Unknown,
    /// There was no SYN, and an earlier segment can still arrive.
    Provisional {
        /// The number of segments with data so far.
        segments: u32,
    },
    /// The first byte is known.
    Settled,
}

/// What the other side has said about a stream before its first segment. These are sequence numbers, since there are
/// no positions yet.
#[derive(Default)]
pub(super) struct StartHints {
    /// The last acknowledgment.
    pub acknowledgment: Option<SeqNumber>,
    /// The sequence number of a SYN-ACK that is not in the capture, but was acknowledged.
    implied_syn: Option<SeqNumber>,
    expected: Option<ExpectedStart>,
    /// Whether an empty segment had a later number than was expected, so that data can have passed unseen.
    has_moved: bool,
}

/// The next sequence number of a stream at some time before its first captured data.
#[derive(Clone, Copy)]
struct ExpectedStart {
    sequence: SeqNumber,
    /// Whether the sender itself has stated it. An acknowledgment lags behind the data that is in flight.
    is_certain: bool,
}

impl ExpectedStart {
    /// Whether data lies between it and a later sequence number. A single number can be that of a FIN or a keepalive.
    fn is_before(self, sequence: SeqNumber) -> bool {
        (2..=MAX_AHEAD).contains(&i64::from(sequence - self.sequence))
    }
}

impl Stream {
    pub fn has_syn(&self) -> bool {
        self.syn.is_some()
    }

    /// Whether this is the sequence number that follows SYN.
    pub fn begins_at(&self, sequence: SeqNumber) -> bool {
        self.syn == Some(sequence - 1)
    }

    /// Processes a SYN that belongs to the stream.
    pub fn syn(&mut self, sequence: SeqNumber, cx: &mut StreamContext<'_>) {
        if self.has_syn() {
            return;
        }
        self.syn = Some(sequence);
        self.complete_at = self.complete_at.or(cx.packet.time);
        if self.has_started() {
            return;
        }
        // SYN takes a sequence number of its own.
        let first_sequence = sequence + 1;
        if self.is_unknown() {
            self.count_from(first_sequence);
        }
        let first = self.position(first_sequence);
        self.acknowledged = self.acknowledged.max(Some(first));
        self.start_at(first, Beginning::Handshake, cx);
        self.advance(cx);
    }

    /// Keeps the acknowledgment that completes a handshake, in case the capture has missed the SYN-ACK.
    pub fn imply_syn(&mut self, acknowledgment: SeqNumber) {
        self.hints.implied_syn.get_or_insert(acknowledgment - 1);
    }

    /// Begins a stream without any segment so far at its implied SYN, so that missed data is a gap.
    #[inline]
    pub fn begin_as_implied(&mut self, cx: &mut StreamContext<'_>) {
        if self.is_unknown()
            && let Some(sequence) = self.hints.implied_syn
        {
            self.syn(sequence, cx);
        }
    }

    /// Keeps the acknowledgment in the first data of the other side, at which the reply should begin.
    #[inline]
    pub fn expect_reply_at(&mut self, sequence: SeqNumber, time: Option<Time>) {
        if self.is_unknown() && self.hints.expected.is_none() {
            self.hints.expected = Some(ExpectedStart { sequence, is_certain: false });
            self.complete_at = time;
        }
    }

    /// For a stream without any segment: the time of the first data of the other side.
    pub fn awaited_since(&self) -> Option<Time> {
        self.complete_at
    }

    /// Keeps the sequence number of an empty segment that precedes all data.
    pub(super) fn expect_data_at(&mut self, sequence: SeqNumber, time: Option<Time>) {
        self.hints.has_moved |= self.hints.expected.is_some_and(|known| known.is_before(sequence));
        if self.hints.expected.is_none_or(|known| !known.is_certain || known.sequence == sequence) {
            self.hints.expected = Some(ExpectedStart { sequence, is_certain: true });
            self.complete_at = time;
        }
    }

    /// Whether the sender's empty segments show that it has sent no data since the capture began.
    pub fn is_silent(&self) -> bool {
        self.is_unknown()
            && !self.hints.has_moved
            && self.hints.expected.is_some_and(|known| known.is_certain)
    }

    /// Processes an acknowledgment that precedes all data. The stream starts if that shows missed data.
    pub(super) fn acknowledge_before_data(&mut self, acknowledgment: SeqNumber, cx: &mut StreamContext<'_>) {
        if let Some(expected) = &mut self.hints.expected
            && expected.is_certain
        {
            let sequence = expected.sequence;
            if expected.is_before(acknowledgment) {
                self.start_before_gap(sequence, cx);
            } else if acknowledgment == sequence + 1 {
                // A keepalive has the number before the next byte.
                expected.sequence = acknowledgment;
            }
        }
        self.hints.acknowledgment = Some(acknowledgment);
    }

    /// Prepares for a first segment that is not a SYN.
    pub(super) fn begin_without_syn(
        &mut self,
        sequence: SeqNumber,
        payload: &[u8],
        cx: &mut StreamContext<'_>,
    ) {
        // Whole messages can follow others that were in flight when the capture began.
        if let Some(expected) = self.hints.expected
            && expected.is_before(sequence)
            && (expected.is_certain || !cx.receiver.is_beginning(payload))
        {
            return self.start_before_gap(expected.sequence, cx);
        }
        self.count_from(sequence);
        self.start = Start::Provisional { segments: 0 };
    }

    /// Starts at a byte that the capture lacks so far.
    fn start_before_gap(&mut self, sequence: SeqNumber, cx: &mut StreamContext<'_>) {
        self.count_from(sequence);
        self.gaps.sent_until = 0;
        self.start_at(0, Beginning::Midway, cx);
    }

    /// Counts a segment that was buffered while the start is provisional, and ends the wait if it is time.
    pub(super) fn count_provisional(&mut self, payload: &[u8], cx: &mut StreamContext<'_>) {
        let Start::Provisional { segments: before } = self.start else { return };
        let segments = before.saturating_add(1);
        self.start = Start::Provisional { segments };
        let has_waited_enough = segments > cx.limits.start_wait;
        if has_waited_enough || segments == 1 && cx.receiver.is_beginning(payload) {
            self.start_midway(cx);
        }
    }

    /// Ends the wait if the other side has everything before the buffered data: no earlier segment is on its way.
    pub(super) fn start_if_acknowledged(&mut self, cx: &mut StreamContext<'_>) {
        if !self.has_started()
            && let Some(first) = self.first_buffered()
            && self.acknowledged >= Some(first)
        {
            self.start_midway(cx);
        }
    }

    /// Starts with the earliest byte so far, unless the stream has started.
    pub(super) fn start_midway(&mut self, cx: &mut StreamContext<'_>) {
        if !self.has_started() {
            let first = self.first_buffered().or(self.fin).unwrap_or(0);
            self.start_at(first, Beginning::Midway, cx);
        }
    }

    fn start_at(&mut self, first: i64, beginning: Beginning, cx: &mut StreamContext<'_>) {
        self.start = Start::Settled;
        self.origin = first;
        self.next = first;
        cx.receiver.begin(cx.connection, cx.flow, beginning);
    }

    /// Makes a sequence number position 0.
    fn count_from(&mut self, sequence: SeqNumber) {
        self.zero = sequence;
        self.acknowledged = self.hints.acknowledgment.map(|acknowledgment| self.position(acknowledgment));
    }
}
