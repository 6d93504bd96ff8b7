//! The first byte of a stream.
//!
//! A SYN says where it is. Without one, the first segment of the capture need not be the earliest, so data is buffered
//! until there is a reason to expect nothing before it.

use super::{Stream, StreamContext};
use crate::capture::tcp::Beginning;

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
    pub acknowledgment: Option<u32>,
    /// The sequence number of a SYN-ACK that is not in the capture, but was acknowledged.
    implied_syn: Option<u32>,
}

impl Stream {
    pub fn has_syn(&self) -> bool {
        self.syn.is_some()
    }

    /// Whether this is the sequence number that follows SYN.
    pub fn begins_at(&self, sequence: u32) -> bool {
        self.syn == Some(sequence.wrapping_sub(1))
    }

    /// Processes a SYN that belongs to the stream.
    pub fn syn(&mut self, sequence: u32, cx: &mut StreamContext<'_>) {
        if self.has_syn() {
            return;
        }
        self.syn = Some(sequence);
        self.complete_at = self.complete_at.or(cx.packet.time);
        if self.has_started() {
            return;
        }
        // SYN takes a sequence number of its own.
        let first_sequence = sequence.wrapping_add(1);
        if self.is_unknown() {
            self.count_from(first_sequence);
        }
        let first = self.position(first_sequence);
        self.acknowledged = self.acknowledged.max(Some(first));
        self.start_at(first, Beginning::Handshake, cx);
        self.advance(cx);
    }

    /// Keeps the acknowledgment that completes a handshake, in case the capture has missed the SYN-ACK.
    pub fn imply_syn(&mut self, acknowledgment: u32) {
        self.hints.implied_syn.get_or_insert(acknowledgment.wrapping_sub(1));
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

    /// Prepares for a first segment that is not a SYN.
    pub(super) fn begin_provisionally(&mut self, sequence: u32) {
        self.count_from(sequence);
        self.start = Start::Provisional { segments: 0 };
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
    fn count_from(&mut self, sequence: u32) {
        self.zero = sequence;
        self.acknowledged = self.hints.acknowledgment.map(|acknowledgment| self.position(acknowledgment));
    }
}
