//! Whether a segment belongs to a stream. Clients reuse their ports, so it can also be of a later connection.

use super::{Start, Stream};
use crate::capture::Segment;
use crate::capture::tcp::SeqNumber;

/// The maximum distance of a segment ahead of the delivered data, in bytes. Windows can have up to 1 GiB, but are
/// rarely larger than 16 MiB. The rest is for data that was not captured.
pub(super) const MAX_AHEAD: i64 = 1 << 28;
/// The maximum distance of a retransmission behind the delivered data, in bytes.
const MAX_BEHIND: i64 = 1 << 26;
/// The maximum number of bytes that are assumed to be in flight when a connection ends.
const MAX_IN_FLIGHT: i64 = 1 << 24;

impl Stream {
    /// Whether the sequence number of a segment is out of the window.
    pub fn is_out_of_window(&self, segment: &Segment<'_>) -> bool {
        if self.is_unknown() {
            return false;
        }
        let position = self.position(segment.sequence);
        let is_near = (self.next - MAX_BEHIND..=self.next + MAX_AHEAD).contains(&position);
        // Data after FIN belongs to another connection, but the byte after FIN can be a probe.
        let is_after_fin = self.fin.is_some_and(|fin| position > fin + 1);
        // So does data before SYN. A probe can have the sequence number of SYN itself.
        let is_before_syn = self.has_syn() && position < self.origin - 1;
        !is_near || is_after_fin || is_before_syn
    }

    /// Whether a segment that arrives after the end of the connection was in flight, or is a retransmission.
    pub fn was_in_flight(&self, segment: &Segment<'_>) -> bool {
        if self.is_unknown() {
            return true;
        }
        !self.is_out_of_window(segment) && self.position(segment.sequence) <= self.next + MAX_IN_FLIGHT
    }

    /// The number of bytes of a segment that have not been delivered.
    pub fn undelivered(&self, segment: &Segment<'_>) -> u64 {
        if self.is_unknown() {
            return u64::from(segment.length);
        }
        let start = self.position(segment.sequence);
        let end = start + i64::from(segment.length);
        // A keep-alive probe repeats the last sequence number, which can be that of FIN or of a byte before the capture.
        let is_at_fin = self.fin.is_some_and(|fin| start >= fin);
        if segment.length == 1 && (is_at_fin || end == self.next) {
            return 0;
        }
        let lacking = self.gaps.skipped().iter().cloned().chain([start..self.origin, self.next..end]);
        lacking.map(|range| (end.min(range.end) - start.max(range.start)).max(0) as u64).sum()
    }

    /// Whether a SYN with this sequence number can belong to the stream.
    pub fn accepts_syn(&self, sequence: SeqNumber) -> bool {
        if let Some(known) = self.syn {
            return known == sequence;
        }
        let first_byte = self.position(sequence + 1);
        match self.start {
            Start::Unknown => true,
            Start::Provisional { .. } => self
                .first_buffered()
                .is_none_or(|buffered| (buffered - MAX_BEHIND..=buffered).contains(&first_byte)),
            Start::Settled => first_byte == self.origin,
        }
    }

    /// Whether a sequence number is in the range delivered since SYN. SYN can carry data (RFC 7413).
    pub fn has_sent(&self, sequence: SeqNumber) -> bool {
        self.has_syn() && (self.origin..=self.next).contains(&self.position(sequence))
    }
}
