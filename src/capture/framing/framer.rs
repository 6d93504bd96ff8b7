//! Splitting one direction of a connection into frames.

mod doubt;
mod track_record;

pub(super) use self::doubt::Examinations;
pub(crate) use self::doubt::MAX_LACKING;
use self::doubt::{Trust, placement_before};
use self::track_record::TrackRecord;
use super::frame_buffer::FrameBuffer;
use super::receiver::{
    CapturedFrame, Completeness, Expected, Foreign, FrameReceiver, Plausibility, SkipReason, Skipped,
};
use super::search::{MAX_HEADER_LEN, MAX_SHOWN, Search, judge, size_field};
use crate::capture::tcp::{Beginning, PacketRef};
use crate::input::conversation::padding::count_zeros;
use crate::input::conversation::split::WindowEnd;
use crate::protocol::decode::Placement;

/// Limits of framing, for each direction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FrameLimits {
    /// The maximum size that is believed without a look at the header, in bytes. By default brokers accept up to
    /// 100 MiB.
    pub gathered: usize,
    /// The number of bytes kept of a larger frame, if there is memory for them.
    pub kept: usize,
    /// The maximum number of bytes buffered during a search. Only smaller messages can be confirmed by those
    /// that follow them.
    pub searched: usize,
    /// The number of bytes of the buffer that stay allocated between frames. The system has to clear memory
    /// before it is used again.
    pub reused: usize,
    /// The number of bytes without a frame after which a stream is foreign.
    pub foreign: u64,
}

impl Default for FrameLimits {
    fn default() -> FrameLimits {
        FrameLimits {
            gathered: (100 << 20) + (1 << 16),
            kept: i32::MAX as usize,
            searched: 2 << 20,
            reused: 64 << 10,
            foreign: 128 << 20,
        }
    }
}

impl FrameLimits {
    /// The limits for one of many connections, which keep small buffers.
    pub(crate) fn for_many() -> FrameLimits {
        FrameLimits { reused: 16 << 10, ..FrameLimits::default() }
    }
}

enum State {
    /// At the beginning of a frame or within one.
    Framing,
    /// Searching for the beginning of a frame.
    Searching(Box<Search>),
    /// The buffered bytes are not Kafka. This has not been reported yet.
    Foreign,
    Stopped,
}

/// The result of assessing the beginning of a frame.
enum Begin {
    Wait,
    Frame(u64),
    Invalid,
}

/// The number of frames that are verified after a search.
const VERIFIED_FRAMES: u8 = 3;

/// Splits one direction of a connection into frames.
// The fields that each message needs are first.
#[repr(C)]
pub struct Framer {
    state: State,
    /// The offset of the next byte in the stream.
    position: u64,
    /// The length of the current frame with its size field, once it is known.
    whole: Option<u64>,
    trust: Trust,
    /// The number of frames left to verify before size fields are trusted.
    unverified: u8,
    /// Whether the stream was joined midway, so that it can begin within a frame.
    is_midway: bool,
    /// Whether a frame has been found.
    has_frames: bool,
    limits: FrameLimits,
    buffer: FrameBuffer,
    /// The position at which the other side last began to send.
    turn_at: u64,
    track_record: TrackRecord,
}

impl Framer {
    /// Creates a framer for a stream that begins with a frame, or possibly within one.
    pub fn new(limits: FrameLimits, beginning: Beginning) -> Framer {
        let state = match beginning {
            Beginning::Handshake => State::Framing,
            Beginning::Midway => State::Searching(Box::new(Search::new(SkipReason::Midway, 0))),
        };
        Framer {
            limits,
            state,
            position: 0,
            buffer: FrameBuffer::default(),
            whole: None,
            trust: Trust::Believed,
            turn_at: 0,
            track_record: TrackRecord::default(),
            unverified: 0,
            is_midway: beginning == Beginning::Midway,
            has_frames: false,
        }
    }

    /// The offset of the next byte in the stream.
    pub fn position(&self) -> u64 {
        self.position
    }

    /// The allocated memory, in bytes.
    #[inline]
    pub fn held(&self) -> usize {
        let searched = match &self.state {
            State::Searching(search) => search.memory(),
            _ => 0,
        };
        searched + self.buffer.memory()
    }

    /// Whether it is searching for the beginning of a frame.
    pub(crate) fn is_searching(&self) -> bool {
        matches!(self.state, State::Searching(_))
    }

    /// Whether it has buffered bytes during a search.
    pub(crate) fn is_holding(&self) -> bool {
        !self.searched().is_empty()
    }

    /// The bytes buffered during a search.
    pub fn searched(&self) -> &[u8] {
        match &self.state {
            State::Searching(search) => &search.bytes,
            _ => &[],
        }
    }

    /// Frees the buffer that is kept for the next frame, if no frame is in progress.
    pub(crate) fn free_spare_buffer(&mut self) {
        if self.buffer.is_empty() {
            self.buffer = FrameBuffer::default();
        }
    }

    /// Frees memory. Of the current frame, only the first `kept` bytes are kept. A search continues with the
    /// next bytes. Returns whether bytes were dropped.
    pub(crate) fn free_memory(&mut self, kept: usize) -> bool {
        if let State::Searching(search) = &mut self.state {
            let was_held = !search.bytes.is_empty();
            search.discard_held();
            return was_held;
        }
        // A frame header that is still incomplete is short.
        (self.whole.is_some() || self.trust == Trust::Suspended || self.buffer.is_empty())
            && self.buffer.truncate(kept)
    }

    /// Skips the next bytes of the stream, which have already been examined and do not belong to a known
    /// message.
    pub fn skip(&mut self, length: usize, packet: PacketRef) {
        if !matches!(self.state, State::Searching(_)) {
            self.state = State::Searching(Box::new(Search::new(SkipReason::Midway, self.position)));
        }
        self.position += length as u64;
        if let State::Searching(search) = &mut self.state {
            search.skip(length, packet);
        }
    }

    /// Marks the next byte as the first of a message.
    pub(crate) fn align<R: FrameReceiver>(&mut self, receiver: &mut R) {
        self.end_search(receiver);
        self.state = State::Framing;
    }

    /// Whether it is searching, or between two frames that are still verified.
    pub(crate) fn is_unsure(&self) -> bool {
        self.is_searching() || self.unverified > 0 && self.buffer.is_empty()
    }

    /// Ends a search with the frames that it has, since the next byte is probably the first of a message.
    pub(crate) fn realign<R: FrameReceiver>(&mut self, receiver: &mut R) {
        self.search(true, receiver);
        if self.is_searching() {
            self.align(receiver);
        }
        self.unverified = 0;
    }

    /// Whether the next `length` bytes all belong to a frame of which the first `header` bytes are known.
    pub(crate) fn is_within_frame(&self, header: usize, length: u64) -> bool {
        self.buffer.bytes.len() >= header && self.whole.is_some_and(|whole| length <= whole - self.buffer.at)
    }

    /// Whether the next bytes of the stream are exactly one message that needs no buffer and no verification. If
    /// so, they count as processed.
    #[inline]
    pub(crate) fn take_whole(&mut self, bytes: &[u8]) -> bool {
        let is_whole = matches!(self.state, State::Framing)
            && self.whole.is_none()
            && self.buffer.is_empty()
            && self.unverified == 0
            && bytes.len() <= self.limits.gathered
            && size_field(bytes).is_some_and(|size| {
                size >= Expected::Messages.min_size() && bytes.len() as u64 == 4 + u64::from(size)
            });
        if is_whole {
            self.has_frames = true;
            self.position += bytes.len() as u64;
        }
        is_whole
    }

    /// Processes the next bytes of the stream.
    pub fn data<R: FrameReceiver>(&mut self, mut bytes: &[u8], packet: PacketRef, receiver: &mut R) {
        while !bytes.is_empty() {
            match &mut self.state {
                State::Framing => bytes = self.framing(bytes, packet, receiver),
                State::Searching(search) => {
                    search.push(bytes, packet);
                    self.position += bytes.len() as u64;
                    return self.search(false, receiver);
                }
                State::Foreign => {
                    let room = MAX_SHOWN.saturating_sub(self.buffer.bytes.len()).min(bytes.len());
                    self.buffer.push(&bytes[..room], packet, u64::MAX);
                    self.position += room as u64;
                    bytes = &bytes[room..];
                    if self.buffer.bytes.len() >= MAX_SHOWN {
                        self.report_foreign(receiver);
                    }
                }
                State::Stopped => {
                    self.position += bytes.len() as u64;
                    return;
                }
            }
        }
    }

    /// Repeats the search, if there is one, since the receiver can now assess bytes differently.
    pub(crate) fn search_again<R: FrameReceiver>(&mut self, receiver: &mut R) {
        if let State::Searching(search) = &mut self.state {
            search.set_stale();
            self.search(false, receiver);
        }
    }

    /// Processes a gap: the next `length` bytes of the stream are missing.
    pub fn gap<R: FrameReceiver>(&mut self, length: u64, receiver: &mut R) {
        if length == 0 {
            return;
        }
        if matches!(self.state, State::Searching(_)) {
            self.search(true, receiver);
        }
        if self.trust == Trust::Suspended {
            self.settle(WindowEnd::Input, receiver);
            self.search(true, receiver);
        }
        match &self.state {
            State::Searching(_) => self.end_search(receiver),
            State::Foreign => self.report_foreign(receiver),
            State::Framing => return self.gap_in_frame(length, receiver),
            State::Stopped => {}
        }
        self.position += length;
        if let State::Searching(search) = &self.state {
            // Before the first frame, the reason is still that the stream was joined midway.
            let reason = if self.has_frames { SkipReason::Gap } else { search.reason };
            self.state = State::Searching(Box::new(Search::new(reason, self.position)));
        }
    }

    /// Processes the end of the stream.
    pub fn end<R: FrameReceiver>(&mut self, receiver: &mut R) {
        self.search(true, receiver);
        self.settle(WindowEnd::Input, receiver);
        // The bytes that were held may have had an invalid size.
        self.search(true, receiver);
        match std::mem::replace(&mut self.state, State::Stopped) {
            State::Searching(search) => match search.packet {
                Some(packet) if !self.has_frames && !receiver.is_known() => {
                    receiver.foreign(&Foreign { offset: search.from, first: &search.first, packet });
                }
                _ => report_skipped(&search, search.length(), receiver),
            },
            State::Foreign => self.report_foreign(receiver),
            State::Framing if !self.buffer.is_empty() => {
                let is_size = |size: u32| self.is_size(size);
                if self.whole.is_none() && !size_field(&self.buffer.bytes).is_none_or(is_size) {
                    self.report_partial_header(receiver);
                } else {
                    self.emit(Completeness::Truncated, Placement::ALONE, receiver);
                }
            }
            State::Framing | State::Stopped => {}
        }
    }

    /// Processes bytes of a frame. Returns those after it, or all of them if they do not begin a frame.
    fn framing<'b, R: FrameReceiver>(
        &mut self,
        bytes: &'b [u8],
        packet: PacketRef,
        receiver: &mut R,
    ) -> &'b [u8] {
        if let Some(sign) = self.sign_in(bytes, receiver)
            && let Some(rest) = self.resolve(sign, bytes, packet, WindowEnd::Packet, receiver)
        {
            return rest;
        }
        match self.whole {
            Some(whole) => self.gather(whole, bytes, packet, receiver),
            None => self.beginning(bytes, packet, receiver),
        }
    }

    /// Adds bytes to a frame whose length is `whole`. Returns those after it.
    fn gather<'b, R: FrameReceiver>(
        &mut self,
        whole: u64,
        bytes: &'b [u8],
        packet: PacketRef,
        receiver: &mut R,
    ) -> &'b [u8] {
        let left = whole - self.buffer.at;
        let (mine, rest) = bytes.split_at((bytes.len() as u64).min(left) as usize);
        self.buffer.push(mine, packet, self.kept(whole));
        self.position += mine.len() as u64;
        if self.buffer.at == whole {
            let holed = self.buffer.has_gap();
            self.emit(
                if holed { Completeness::WithGaps } else { Completeness::Whole },
                placement_before(rest),
                receiver,
            );
        }
        rest
    }

    /// Whether a size field whose header cannot be assessed is believed.
    fn is_size(&self, size: u32) -> bool {
        size >= Expected::Messages.min_size() && size as usize <= self.limits.gathered
    }

    fn beginning<'b, R: FrameReceiver>(
        &mut self,
        bytes: &'b [u8],
        packet: PacketRef,
        receiver: &mut R,
    ) -> &'b [u8] {
        let in_place = self.buffer.is_empty();
        let mut rest = bytes;
        if !in_place {
            // Only as much as is needed, since the next frame can follow.
            let want = size_field(&self.buffer.bytes).map_or(4, |size| 4 + u64::from(size));
            let more = (bytes.len() as u64).min(want.saturating_sub(self.buffer.at).max(1)) as usize;
            self.buffer.push(&bytes[..more], packet, u64::MAX);
            self.position += more as u64;
            rest = &bytes[more..];
        }
        let first = if in_place { bytes } else { &self.buffer.bytes };
        match self.begin(first, receiver) {
            Begin::Frame(whole) => {
                self.unverified = self.unverified.saturating_sub(1);
                if in_place && bytes.len() as u64 >= whole && whole <= self.kept(whole) {
                    let (mine, rest) = bytes.split_at(whole as usize);
                    self.has_frames = true;
                    receiver.frame(&CapturedFrame {
                        offset: self.position,
                        size: Some((whole - 4) as u32),
                        placement: placement_before(rest),
                        known: mine,
                        pieces: &[],
                        not_kept: 0,
                        first: packet,
                        last: packet,
                        between: &[],
                        completeness: Completeness::Whole,
                    });
                    self.position += whole;
                    return rest;
                }
                self.whole = Some(whole);
                // Also called without bytes, if the frame is already complete.
                self.gather(whole, rest, packet, receiver)
            }
            Begin::Wait if in_place => {
                self.buffer.push(bytes, packet, u64::MAX);
                self.position += bytes.len() as u64;
                &[]
            }
            Begin::Wait => rest,
            Begin::Invalid => {
                if in_place {
                    // The packet is needed for the report.
                    self.buffer.packet = Some((packet, packet));
                }
                self.handle_invalid_size(receiver);
                rest
            }
        }
    }

    /// Assesses the beginning of a frame.
    fn begin<R: FrameReceiver>(&self, bytes: &[u8], receiver: &R) -> Begin {
        let Some(size) = size_field(bytes) else { return Begin::Wait };
        let whole = 4 + u64::from(size);
        let is_trusted = self.unverified == 0 && size as usize <= self.limits.gathered;
        if is_trusted && size >= receiver.expected().min_size() {
            return Begin::Frame(whole);
        }
        // Where a response is due, its correlation id is enough to believe a large size.
        if self.unverified == 0
            && receiver.expected() == Expected::Messages
            && size as usize > self.limits.gathered
            && receiver.is_known()
            && receiver.judge(bytes) == Plausibility::Likely
        {
            return Begin::Frame(whole);
        }
        match judge(bytes, &self.limits, receiver) {
            Plausibility::No => Begin::Invalid,
            Plausibility::Undecided if bytes.len() >= MAX_HEADER_LEN => Begin::Invalid,
            Plausibility::Undecided => Begin::Wait,
            _ => Begin::Frame(whole),
        }
    }

    /// Handles a size field, and the bytes buffered after it, that do not begin a frame.
    fn handle_invalid_size<R: FrameReceiver>(&mut self, receiver: &mut R) {
        if !self.has_frames && !self.is_midway && self.position == self.buffer.at {
            self.state = State::Foreign;
            if self.buffer.bytes.len() >= MAX_SHOWN {
                self.report_foreign(receiver);
            }
            return;
        }
        let mut search = Search::new(SkipReason::BadSize, self.position - self.buffer.at);
        if let Some((first, _)) = self.buffer.packet.filter(|_| !self.buffer.bytes.is_empty()) {
            search.push(&self.buffer.bytes, first);
            // The first position has already been examined.
            search.at = 1;
        }
        self.buffer.clear(self.limits.reused);
        self.state = State::Searching(Box::new(search));
    }

    fn gap_in_frame<R: FrameReceiver>(&mut self, length: u64, receiver: &mut R) {
        // The header can no longer be assessed, so the size field is trusted.
        let size = size_field(&self.buffer.bytes).filter(|size| self.is_size(*size));
        let whole = self.whole.or(size.map(|size| 4 + u64::from(size)));
        let Some(whole) = whole else {
            if !self.buffer.is_empty() {
                self.report_partial_header(receiver);
            }
            self.position += length;
            self.state = State::Searching(Box::new(Search::new(SkipReason::Gap, self.position)));
            return;
        };
        self.whole = Some(whole);
        let left = whole - self.buffer.at;
        self.buffer.skip(length.min(left));
        self.position += length.min(left);
        if length >= left {
            self.emit(Completeness::WithGaps, Placement::ALONE, receiver);
        }
        if length > left {
            self.position += length - left;
            self.state = State::Searching(Box::new(Search::new(SkipReason::Gap, self.position)));
        }
    }

    /// Searches for the beginning of a frame in the buffered bytes, and processes the frames from there.
    fn search<R: FrameReceiver>(&mut self, ended: bool, receiver: &mut R) {
        while let State::Searching(search) = &mut self.state {
            search.refresh(ended);
            let Some(found) = search.find(&self.limits, ended, receiver) else {
                if !self.has_frames && search.length() > self.limits.foreign {
                    self.stop_as_foreign(receiver);
                }
                return;
            };
            let start = search.start;
            let end = start + search.bytes.len() as u64;
            report_skipped(search, start + found as u64 - search.from, receiver);
            let bytes = std::mem::take(&mut search.bytes);
            let marks = std::mem::take(&mut search.marks);
            self.state = State::Framing;
            self.position = start + found as u64;
            self.unverified = VERIFIED_FRAMES;
            let mut at = found;
            let mut mark = marks.partition_point(|(start, _)| *start <= at) - 1;
            while at < bytes.len() && matches!(self.state, State::Framing) {
                let until = marks.get(mark + 1).map_or(bytes.len(), |(start, _)| *start);
                let rest = self.framing(&bytes[at..until], marks[mark].1, receiver);
                at = until - rest.len();
                mark += usize::from(at == until);
            }
            // The next size is invalid, too. The search continues in the same buffer, since copying it for
            // each false match would be slow.
            if let State::Searching(search) = &mut self.state {
                let from = (search.from - start) as usize;
                let shown = &bytes[from..bytes.len().min(from + MAX_SHOWN)];
                search.first = shown.to_vec();
                search.zeros = count_zeros(&bytes[from..], usize::MAX) as u64;
                let mark = marks.partition_point(|(start, _)| *start <= from) - 1;
                search.packet = Some(marks[mark].1);
                search.start = start;
                search.bytes = bytes;
                search.marks = marks;
                search.at = from + 1;
                self.position = end;
            }
        }
    }

    fn end_search<R: FrameReceiver>(&mut self, receiver: &mut R) {
        if let State::Searching(search) = &self.state {
            report_skipped(search, search.length(), receiver);
        }
    }

    fn stop_as_foreign<R: FrameReceiver>(&mut self, receiver: &mut R) {
        if let State::Searching(search) = std::mem::replace(&mut self.state, State::Stopped)
            && let Some(packet) = search.packet
        {
            receiver.foreign(&Foreign { offset: search.from, first: &search.first, packet });
        }
    }

    fn report_foreign<R: FrameReceiver>(&mut self, receiver: &mut R) {
        self.state = State::Stopped;
        if let Some((packet, _)) = self.buffer.packet {
            let first = &self.buffer.bytes[..self.buffer.bytes.len().min(MAX_SHOWN)];
            receiver.foreign(&Foreign { offset: self.position - self.buffer.at, first, packet });
        }
        self.buffer = FrameBuffer::default();
    }

    /// Reports buffered bytes whose size field is incomplete or invalid.
    fn report_partial_header<R: FrameReceiver>(&mut self, receiver: &mut R) {
        let offset = self.position - self.buffer.at;
        if let Some((packet, _)) = self.buffer.packet {
            let first = &self.buffer.bytes[..self.buffer.bytes.len().min(MAX_SHOWN)];
            let reason = if self.buffer.at < 4 { SkipReason::Gap } else { SkipReason::BadSize };
            if matches!(self.state, State::Stopped) && !self.has_frames && offset == 0 {
                receiver.foreign(&Foreign { offset, first, packet });
            } else {
                receiver.skipped(&Skipped { offset, length: self.buffer.at, first, packet, reason });
            }
        }
        self.buffer.clear(self.limits.reused);
    }

    /// Reports the buffered frame.
    fn emit<R: FrameReceiver>(&mut self, completeness: Completeness, placement: Placement, receiver: &mut R) {
        if let Some((first, last)) = self.buffer.packet {
            self.has_frames = true;
            receiver.frame(&CapturedFrame {
                offset: self.position - self.buffer.at,
                size: self.whole.map(|whole| (whole - 4) as u32).or_else(|| size_field(&self.buffer.bytes)),
                placement,
                known: &self.buffer.bytes,
                pieces: &self.buffer.pieces,
                not_kept: self.buffer.not_kept,
                first,
                last,
                between: self.buffer.between.runs(),
                completeness,
            });
        }
        self.buffer.clear(self.limits.reused);
        self.whole = None;
        self.trust = Trust::Believed;
    }

    fn kept(&self, whole: u64) -> u64 {
        if whole > self.limits.gathered as u64 + 4 { whole.min(self.limits.kept as u64) } else { whole }
    }
}

fn report_skipped<R: FrameReceiver>(search: &Search, length: u64, receiver: &mut R) {
    if let Some(packet) = search.packet.filter(|_| length > 0) {
        let first = &search.first[..search.first.len().min(length as usize)];
        receiver.skipped(&Skipped {
            offset: search.from,
            length,
            first,
            packet,
            reason: search.reason_for(length),
        });
    }
}
