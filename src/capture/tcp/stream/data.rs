//! The data of segments: repeated bytes are compared, the next ones delivered, and later ones buffered.

use super::window::MAX_AHEAD;
use super::{Start, Stream, StreamContext};
use crate::capture::Segment;
use crate::capture::tcp::{GapReason, PacketRef, SeqNumber, TcpNote};

/// The part of a segment's data that has not been dealt with yet.
struct Unplaced<'s> {
    /// The position of the first byte.
    at: i64,
    /// The captured bytes. They end before `end` if the packet was truncated.
    bytes: &'s [u8],
    /// The position after the last byte on the wire.
    end: i64,
}

impl<'s> Unplaced<'s> {
    /// Removes and returns up to `count` bytes from the front.
    fn take(&mut self, count: i64) -> &'s [u8] {
        let (taken, rest) = self.bytes.split_at(self.bytes.len().min(count as usize));
        self.at += taken.len() as i64;
        self.bytes = rest;
        taken
    }

    /// The position after the last captured byte.
    fn captured_end(&self) -> i64 {
        self.at + self.bytes.len() as i64
    }
}

impl Stream {
    /// Whether a segment has exactly the next bytes of a stream that lacks nothing, so that it only needs
    /// [`Stream::deliver`].
    #[inline]
    pub fn is_continued_by(&self, segment: &Segment<'_>) -> bool {
        self.lacks_nothing()
            && !segment.payload.is_empty()
            && !is_truncated(segment)
            && self.position(segment.sequence) == self.next
    }

    /// Processes the data and FIN of a segment.
    #[inline]
    pub fn segment(&mut self, segment: &Segment<'_>, cx: &mut StreamContext<'_>) {
        // SYN takes the sequence number before the data.
        let sequence = segment.sequence + u32::from(segment.syn);
        if segment.length == 0 && segment.payload.is_empty() && !segment.fin {
            self.empty_segment(sequence, cx);
        } else if self.is_in_order()
            && !segment.fin
            && !is_truncated(segment)
            && self.position(sequence) == self.next
        {
            self.deliver(segment.payload, cx.packet, cx);
        } else {
            self.irregular_segment(sequence, segment, cx);
        }
    }

    /// Passes on the next bytes. `packet` is the one that had them.
    #[inline]
    pub fn deliver(&mut self, bytes: &[u8], packet: PacketRef, cx: &mut StreamContext<'_>) {
        cx.receiver.data(self.next_position(cx), bytes, packet);
        cx.recent.keep((cx.connection, cx.flow), &mut self.recent, self.next, bytes);
        self.next += bytes.len() as i64;
        self.complete_at = packet.time;
    }

    /// Delivers the buffered data up to the next gap.
    pub(super) fn deliver_buffered(&mut self, cx: &mut StreamContext<'_>) {
        if !self.has_started() {
            return;
        }
        while !self.buffer.is_empty() {
            if let Some(piece) = self.buffer.take(self.next) {
                self.deliver(&piece.bytes, piece.packet, cx);
            } else if let Some((end, packet)) = self.buffer.cut_at(self.next) {
                // The rest of a truncated packet will never come, unless another packet has already brought it.
                let end = self.buffer.first().map_or(end, |first| first.min(end));
                self.skip_to(end, GapReason::Truncated(packet), cx);
            } else {
                break;
            }
        }
    }

    /// The sequence number of a mere acknowledgment says how much its sender has sent.
    #[inline]
    fn empty_segment(&mut self, sequence: SeqNumber, cx: &mut StreamContext<'_>) {
        if self.is_unknown() {
            return self.expect_data_at(sequence, cx.packet.time);
        }
        if !self.has_started() || self.is_finished {
            return;
        }
        let position = self.position(sequence);
        if !(self.next..=self.next + MAX_AHEAD).contains(&position) {
            return;
        }
        self.gaps.sent_until = self.gaps.sent_until.max(position);
        if position == self.next {
            self.complete_at = cx.packet.time;
        } else {
            self.advance(cx);
        }
    }

    /// Processes a segment that is the first, early, repeated or truncated, or that has FIN.
    #[cold]
    #[inline(never)]
    fn irregular_segment(&mut self, sequence: SeqNumber, segment: &Segment<'_>, cx: &mut StreamContext<'_>) {
        self.is_disturbed = true;
        if self.is_unknown() {
            self.begin_without_syn(sequence, segment.payload, cx);
        }
        let at = self.position(sequence);
        // The length on the wire is never less than the captured payload.
        let end = at + i64::from(segment.length).max(segment.payload.len() as i64);
        if segment.fin {
            self.set_fin(end, cx);
        }
        self.gaps.sent_until = self.gaps.sent_until.max(at);
        if self.has_started() && at > self.next {
            self.set_waiting(true, cx);
            cx.receiver.buffered(cx.connection, cx.flow, segment.payload);
        }
        self.place(Unplaced { at, bytes: segment.payload, end }, cx);
        self.count_provisional(segment.payload, cx);
        self.advance(cx);
        // The first segment has to wait, and the receiver keeps its place among those of other connections.
        if self.start == (Start::Provisional { segments: 1 }) {
            cx.receiver.joined(cx.connection, cx.flow);
        }
    }

    /// Records the first FIN that does not precede delivered data.
    fn set_fin(&mut self, position: i64, cx: &mut StreamContext<'_>) {
        if self.fin.is_some() || position < self.next {
            return;
        }
        self.fin = Some(position);
        let dropped = self.buffer.truncate(position);
        if dropped > 0 {
            cx.note(TcpNote::AfterEnd { length: dropped as u64 });
        }
    }

    /// Divides the data of a segment into what is after FIN, repeated, next and early.
    fn place(&mut self, mut data: Unplaced<'_>, cx: &mut StreamContext<'_>) {
        self.drop_after_fin(&mut data, cx);
        if self.has_started() && data.at < self.next {
            self.drop_repeated(&mut data, cx);
        }
        if self.has_started() && data.at == self.next {
            // Where it overlaps buffered data, that is the first copy.
            let free_until = self.buffer.first().unwrap_or(data.captured_end());
            let next = data.take(free_until - data.at);
            if !next.is_empty() {
                self.deliver(next, cx.packet, cx);
            }
        }
        self.store(&data, cx);
    }

    fn drop_after_fin(&self, data: &mut Unplaced<'_>, cx: &mut StreamContext<'_>) {
        let Some(fin) = self.fin else { return };
        if data.end <= fin {
            return;
        }
        // A single sequence number can be a repeated FIN or a probe.
        if data.end > fin + 1 {
            cx.note(TcpNote::AfterEnd { length: (data.end - fin.max(data.at)) as u64 });
        }
        let before_fin = (fin - data.at).max(0) as usize;
        data.bytes = &data.bytes[..data.bytes.len().min(before_fin)];
        data.end = fin;
    }

    /// Removes the bytes that were delivered or skipped before.
    fn drop_repeated(&mut self, data: &mut Unplaced<'_>, cx: &mut StreamContext<'_>) {
        let at = data.at;
        // A keep-alive probe repeats the last sequence number with any byte (RFC 9293, section 3.8.4).
        let is_probe = data.end == self.next && data.end - at == 1;
        let repeated = data.take(self.next - at);
        if !is_probe {
            self.retransmitted_until = self.retransmitted_until.max(Some(data.end));
            self.check_retransmission(at, repeated, cx);
        }
    }

    /// Reports a retransmission that differs from the delivered data, or that has bytes which the receiver never got.
    fn check_retransmission(&self, at: i64, bytes: &[u8], cx: &mut StreamContext<'_>) {
        let end = at + bytes.len() as i64;
        if let Some((start, length)) = cx.recent.difference((cx.connection, cx.flow), self.recent, at, bytes)
        {
            cx.note(TcpNote::Conflict { offset: offset(start, self.origin), length: length as u64 });
        }
        for gap in self.gaps.skipped() {
            let late = at.max(gap.start)..end.min(gap.end);
            if !late.is_empty() {
                let length = (late.end - late.start) as u64;
                cx.note(TcpNote::Late { offset: offset(late.start, self.origin), length });
            }
        }
        if at < self.origin && !bytes.is_empty() && !self.has_syn() {
            cx.note(TcpNote::BeforeStart { length: (self.origin.min(end) - at) as u64 });
        }
    }

    /// Buffers data that is early, and marks what its packet has lost by truncation.
    fn store(&mut self, data: &Unplaced<'_>, cx: &mut StreamContext<'_>) {
        let packet = cx.packet;
        self.buffer.insert(data.at, data.bytes, packet, |at, length| {
            cx.note(TcpNote::Conflict { offset: offset(at, self.origin), length: length as u64 });
        });
        let mut lost_from = data.captured_end();
        if self.has_started() {
            lost_from = lost_from.max(self.next);
        }
        self.buffer.cut(lost_from, data.end, packet);
    }
}

/// Whether the capture has another number of bytes than the segment had on the wire.
#[inline]
fn is_truncated(segment: &Segment<'_>) -> bool {
    segment.payload.len() != segment.length as usize
}

/// The offset of a position in a stream that begins at `origin`, for notes.
fn offset(position: i64, origin: i64) -> u64 {
    (position - origin).max(0) as u64
}
