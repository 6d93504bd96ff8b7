//! Missing data: how long a stream waits for it.
//!
//! A segment that the network has lost is retransmitted, so it is waited for. One that only the capture has missed
//! never comes, and has to be skipped. That happens:
//!
//! - soon after there is [`Evidence`] for it,
//! - after some seconds if the acknowledgments are not captured,
//! - if the data beyond it exceeds a limit,
//! - when the connection is closed.

use std::ops::Range;

use super::{Stream, StreamContext};
use crate::capture::tcp::{GapReason, PacketRef};
use crate::capture::{Duration, Period, Segment, Time, elapsed};

/// The maximum number of skipped gaps that are remembered, for a note if their data still comes. The gaps themselves
/// are always reported.
const MAX_SKIPPED: usize = 8;
/// The maximum time to wait for a missing segment after there is evidence that it was missed.
const MAX_GAP_WAIT: Duration = Duration::from_millis(100);
/// The time after which a gap is skipped without acknowledgments if its sender still sends new data.
/// It would have retransmitted a lost segment several times by then.
const MAX_ONE_WAY_WAIT: Duration = Duration::from_secs(3);

/// What a stream knows about its missing data.
pub(super) struct Gaps {
    /// The position that the sender is known to have reached. Data in order does not update it.
    pub sent_until: i64,
    /// The time of the last acknowledgment of more missing data.
    pub acknowledged_at: Option<Time>,
    evidence: Option<Box<Evidence>>,
    /// The positions of the last gaps that were skipped.
    skipped: Vec<Range<i64>>,
}

/// Evidence that the capture has missed data: the sender has gone past it, and the other side has acknowledged it.
/// An acknowledgment alone is not enough, since one direction of a capture can lag behind the other.
#[derive(Clone, Copy)]
struct Evidence {
    /// The position up to which no more data is expected.
    end: i64,
    /// The number of segments that the connection had when the evidence was found.
    segments: u64,
    /// The packet at which it was found.
    packet: PacketRef,
}

impl Gaps {
    pub fn new() -> Gaps {
        Gaps { sent_until: i64::MIN, acknowledged_at: None, evidence: None, skipped: Vec::new() }
    }

    pub fn has_evidence(&self) -> bool {
        self.evidence.is_some()
    }

    /// The positions of the last gaps that were skipped.
    pub fn skipped(&self) -> &[Range<i64>] {
        &self.skipped
    }

    /// Frees what only an open stream needs. The data of a skipped gap can still arrive.
    pub fn forget(&mut self) {
        self.evidence = None;
        self.skipped.shrink_to_fit();
    }

    fn add_skipped(&mut self, gap: Range<i64>) {
        if self.skipped.len() == MAX_SKIPPED {
            self.skipped.remove(0);
        }
        self.skipped.push(gap);
    }
}

impl Evidence {
    /// Whether the data has had its chance. It can still come at first, since captures have packets out of order.
    fn is_overdue(&self, cx: &StreamContext<'_>) -> bool {
        cx.segments - self.segments >= cx.limits.gap_wait
            || elapsed(self.packet.time, cx.packet.time) >= Some(MAX_GAP_WAIT)
    }
}

impl Stream {
    /// Whether it only waits in case the capture has packets out of order.
    #[inline]
    pub fn has_evidence(&self) -> bool {
        self.is_disturbed && self.gaps.has_evidence()
    }

    /// Checks whether the wait for a missed segment is over. To be called for each segment of the connection.
    #[inline]
    pub fn tick(&mut self, cx: &mut StreamContext<'_>) {
        if self.gaps.has_evidence() {
            self.advance(cx);
        }
    }

    /// Skips the gaps for which there was evidence by this packet.
    pub fn skip_missed(&mut self, packet: u64, cx: &mut StreamContext<'_>) {
        while let Some(evidence) = self.gaps.evidence.take_if(|evidence| evidence.packet.number <= packet) {
            self.skip_gaps_before(evidence.end, cx);
            self.advance(cx);
        }
    }

    /// Skips the old gaps of a stream whose acknowledgments are not captured, if a segment has new data.
    pub fn skip_old_gaps(&mut self, segment: &Segment<'_>, cx: &mut StreamContext<'_>) {
        while self.is_waiting
            && segment.length > 0
            && self.buffer.end() <= Some(self.position(segment.sequence))
            && elapsed(self.buffer.first_time(), segment.time) >= Some(MAX_ONE_WAY_WAIT)
            && self.skip_next_gap(GapReason::Lost, cx)
        {
            self.report_state(cx);
        }
    }

    /// Skips all gaps, to free the buffered data.
    pub fn skip_gaps(&mut self, cx: &mut StreamContext<'_>) {
        while !self.buffer.is_empty() {
            self.skip_gap_at_limit(cx);
        }
    }

    /// Frees some of the buffered data by skipping the gap before it.
    pub(super) fn skip_gap_at_limit(&mut self, cx: &mut StreamContext<'_>) {
        self.start_midway(cx);
        self.deliver_buffered(cx);
        self.skip_next_gap(GapReason::Limit, cx);
        self.finish_at_fin(cx);
        self.report_state(cx);
    }

    /// Looks for evidence that the next gap was missed, and skips the gaps whose evidence is old enough.
    pub(super) fn skip_overdue_gaps(&mut self, cx: &mut StreamContext<'_>) {
        while self.has_started()
            && let Some(evidence) = self.update_evidence(cx)
            && evidence.is_overdue(cx)
        {
            self.skip_gaps_before(evidence.end, cx);
        }
    }

    /// Skips the next gap, and delivers the data beyond it. Returns whether there was one.
    pub(super) fn skip_next_gap(&mut self, reason: GapReason, cx: &mut StreamContext<'_>) -> bool {
        let Some(gap_end) = self.next_gap_end() else { return false };
        self.skip_to(gap_end, reason, cx);
        self.deliver_buffered(cx);
        true
    }

    /// Reports the bytes up to a position as a gap, and continues there.
    pub(super) fn skip_to(&mut self, gap_end: i64, reason: GapReason, cx: &mut StreamContext<'_>) {
        let period = if let GapReason::Truncated(packet) = reason {
            self.complete_at = packet.time;
            Period::covering(packet.time, packet.time)
        } else {
            Period::covering(self.complete_at, self.first_sign_of(gap_end))
        };
        cx.receiver.gap(self.next_position(cx), (gap_end - self.next) as u64, reason, period);
        self.gaps.add_skipped(self.next..gap_end);
        self.next = gap_end;
    }

    /// The earliest time by which the data before a position must have been sent: that of its acknowledgment, or of
    /// later data.
    fn first_sign_of(&self, position: i64) -> Option<Time> {
        let acknowledged_at =
            if self.acknowledged >= Some(position) { self.gaps.acknowledged_at } else { None };
        acknowledged_at.into_iter().chain(self.buffer.first_time()).min()
    }

    /// Returns the evidence that the next gap was missed, if there is any.
    fn update_evidence(&mut self, cx: &StreamContext<'_>) -> Option<Evidence> {
        let end = self.acknowledged.unwrap_or(i64::MIN).min(self.gaps.sent_until);
        let Some(gap_end) = self.next_gap_end_before(end) else {
            self.gaps.evidence = None;
            return None;
        };
        // The wait runs from the first evidence that covers this gap.
        if self.gaps.evidence.as_ref().is_none_or(|earlier| earlier.end < gap_end) {
            self.gaps.evidence = Some(Box::new(Evidence { end, segments: cx.segments, packet: cx.packet }));
        }
        self.gaps.evidence.as_deref().copied()
    }

    /// Skips all gaps before a position up to which no more data is expected.
    fn skip_gaps_before(&mut self, end: i64, cx: &mut StreamContext<'_>) {
        while let Some(gap_end) = self.next_gap_end_before(end) {
            self.skip_to(gap_end, GapReason::Lost, cx);
            self.deliver_buffered(cx);
        }
    }

    /// The end of the next gap if it is not after `end`, a position that the sender has reached.
    fn next_gap_end_before(&self, end: i64) -> Option<i64> {
        if let Some(gap_end) = self.next_gap_end() {
            return (gap_end <= end).then_some(gap_end);
        }
        // Without later data, all up to `end` is missing. A single sequence number is probably FIN.
        (self.fin.is_none() && end > self.next + 1).then_some(end)
    }

    /// The position of the first data or FIN beyond the next gap.
    fn next_gap_end(&self) -> Option<i64> {
        self.first_buffered().or(self.fin).filter(|position| *position > self.next)
    }
}
