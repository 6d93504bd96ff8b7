//! Searching for the beginning of the next frame by content. Whatever its limits, all skipped bytes are reported.

use super::framer::FrameLimits;
use super::receiver::{Expected, FrameReceiver, Plausibility, SkipReason};
use crate::capture::tcp::PacketRef;
use crate::input::conversation::padding::{MIN_PADDING, count_zeros, is_surely_padding};
use crate::protocol::codec::frame;

/// The number of skipped bytes kept for display.
pub(super) const MAX_SHOWN: usize = 64;
/// The maximum length of a message header, in bytes.
pub(super) const MAX_HEADER_LEN: usize = 1 << 16;
/// The number of consecutive messages that are accepted although each is only [`Plausibility::Possible`].
const POSSIBLE_IN_A_ROW: usize = 4;

/// The value of the size field at the beginning of the bytes.
pub(super) fn size_field(bytes: &[u8]) -> Option<u32> {
    frame::size(bytes).ok().map(|(_, size)| size)
}

/// Assesses a possible frame by its size and by the receiver's judgment.
pub(super) fn judge<R: FrameReceiver>(bytes: &[u8], limits: &FrameLimits, receiver: &R) -> Plausibility {
    let Some(size) = size_field(bytes) else { return Plausibility::Undecided };
    let expected = receiver.expected();
    if size < expected.min_size() || size > i32::MAX as u32 {
        return Plausibility::No;
    }
    let is_large = size as usize > limits.gathered;
    if expected == Expected::Sizes {
        return if is_large { Plausibility::No } else { Plausibility::Possible };
    }
    let whole = 4 + size as usize;
    let beginning = &bytes[..bytes.len().min(whole)];
    match receiver.judge(beginning) {
        Plausibility::Undecided if beginning.len() >= whole.min(MAX_HEADER_LEN) => Plausibility::No,
        Plausibility::Possible | Plausibility::Likely if is_large => Plausibility::No,
        judgment => judgment,
    }
}

/// The minimum number of bytes to assess: a size field and a correlation id.
const MIN_JUDGED: usize = 8;
/// The minimum length of a message whose decoding without errors is significant. Many other bytes would
/// decode as a shorter one.
const MIN_CONCLUSIVE: usize = 32;
/// The number of examined bytes that are kept for another search.
const KEPT_BEHIND: usize = 16 << 10;
/// The maximum number of positions with incomplete messages that are remembered.
const MAX_OPEN: usize = 64;
/// The number of bytes that can be searched again for each new byte, and the initial number. Without this
/// limit, a search that is repeated for each request of the other side would take time proportional to bytes
/// times requests.
const RESCAN_FACTOR: usize = 8;
const MIN_RESCAN: usize = 64 << 10;

/// The result of examining a position.
enum Candidate {
    Boundary,
    None,
    /// More bytes are needed.
    Unresolved,
    /// A possible message that is incomplete.
    Unfinished,
    /// Messages without specific evidence, which more bytes can confirm.
    Unconfirmed,
}

/// A search for the beginning of a frame.
pub(super) struct Search {
    pub reason: SkipReason,
    /// The offset in the stream where the search began.
    pub from: u64,
    /// The first bytes from there, for display.
    pub first: Vec<u8>,
    /// The number of zeros that they begin with.
    pub zeros: u64,
    /// The packet with the first of them.
    pub packet: Option<PacketRef>,
    /// The offset of the first buffered byte in the stream.
    pub start: u64,
    pub bytes: Vec<u8>,
    /// The packets of the buffered bytes, by the index of the first byte.
    pub marks: Vec<(usize, PacketRef)>,
    /// The index of the next position to examine.
    pub at: usize,
    /// The index up to which positions have been examined while the message at [`Search::at`] is incomplete.
    ahead: usize,
    /// Positions before that index with other incomplete messages.
    open: Vec<usize>,
    /// The number of bytes that can be searched again.
    rescan_budget: usize,
    /// Whether there is new evidence for positions that have already been examined.
    is_stale: bool,
}

impl Search {
    pub fn new(reason: SkipReason, from: u64) -> Search {
        Search {
            reason,
            from,
            first: Vec::new(),
            zeros: 0,
            packet: None,
            start: from,
            bytes: Vec::new(),
            marks: Vec::new(),
            at: 0,
            ahead: 0,
            open: Vec::new(),
            rescan_budget: MIN_RESCAN,
            is_stale: false,
        }
    }

    /// The allocated memory, in bytes.
    pub fn memory(&self) -> usize {
        self.bytes.capacity()
            + self.marks.capacity() * size_of::<(usize, PacketRef)>()
            + self.first.capacity()
    }

    /// Discards the buffered bytes. The search continues with the next ones.
    pub fn discard_held(&mut self) {
        self.start += self.bytes.len() as u64;
        (self.bytes, self.marks, self.open) = Default::default();
        (self.at, self.ahead) = (0, 0);
    }

    /// The number of bytes since the search began.
    pub fn length(&self) -> u64 {
        self.start + self.bytes.len() as u64 - self.from
    }

    /// The reason why the first `length` bytes were skipped.
    pub fn reason_for(&self, length: u64) -> SkipReason {
        let is_padding =
            self.reason == SkipReason::BadSize && (MIN_PADDING as u64..=self.zeros).contains(&length);
        if is_padding { SkipReason::Padding } else { self.reason }
    }

    pub fn push(&mut self, bytes: &[u8], packet: PacketRef) {
        if self.zeros == self.length() {
            self.zeros += count_zeros(bytes, usize::MAX) as u64;
        }
        self.forget();
        self.packet.get_or_insert(packet);
        let room = MAX_SHOWN - self.first.len();
        self.first.extend_from_slice(&bytes[..room.min(bytes.len())]);
        if self.marks.last().is_none_or(|(_, last)| *last != packet) {
            self.marks.push((self.bytes.len(), packet));
        }
        self.bytes.extend_from_slice(bytes);
        self.rescan_budget = self.rescan_budget.saturating_add(RESCAN_FACTOR * bytes.len());
    }

    /// Skips bytes that have been examined elsewhere. The buffer is empty afterwards.
    pub fn skip(&mut self, length: usize, packet: PacketRef) {
        self.discard_held();
        self.packet.get_or_insert(packet);
        self.start += length as u64;
    }

    /// Records that there is new evidence for examined positions.
    pub fn set_stale(&mut self) {
        self.is_stale = true;
    }

    /// Restarts the search in the buffered bytes if there is new evidence and enough bytes have arrived since
    /// the last time, or if the stream has ended.
    pub fn refresh(&mut self, ended: bool) {
        let from = self.from.saturating_sub(self.start) as usize;
        let cost = self.bytes.len().saturating_sub(from);
        if self.is_stale && (ended || cost <= self.rescan_budget) {
            self.rescan_budget = self.rescan_budget.saturating_sub(cost);
            self.at = from;
            self.ahead = 0;
            self.open.clear();
            self.is_stale = false;
        }
    }

    /// Discards most examined bytes once they are more than half of the buffer, so that each byte is moved
    /// about once.
    fn forget(&mut self) {
        let gone = self.at.saturating_sub(KEPT_BEHIND);
        if gone * 2 > self.bytes.len() {
            self.bytes.drain(..gone);
            let skipped = self.marks.partition_point(|(start, _)| *start <= gone).saturating_sub(1);
            self.marks.drain(..skipped);
            for (start, _) in &mut self.marks {
                *start = start.saturating_sub(gone);
            }
            self.start += gone as u64;
            self.at -= gone;
            self.ahead = self.ahead.saturating_sub(gone);
            self.open.retain(|place| *place >= gone);
            for place in &mut self.open {
                *place -= gone;
            }
        }
    }

    /// The index of the next frame, if there is one. `ended` means that no more bytes follow.
    pub fn find<R: FrameReceiver>(
        &mut self,
        limits: &FrameLimits,
        ended: bool,
        receiver: &R,
    ) -> Option<usize> {
        while self.at < self.bytes.len() {
            match self.candidate(limits, ended, receiver) {
                Candidate::Boundary => return Some(self.at),
                Candidate::None => self.at += 1,
                Candidate::Unresolved => return None,
                Candidate::Unconfirmed => return self.confirmed_ahead(limits, ended, receiver),
                Candidate::Unfinished => {
                    if let Some(place) = self.confirmed_ahead(limits, ended, receiver) {
                        return Some(place);
                    }
                    if !ended && self.bytes.len() - self.at < limits.searched {
                        return None;
                    }
                    if self.may_be_cut(limits, ended) {
                        return Some(self.at);
                    }
                    self.at += 1;
                }
            }
        }
        None
    }

    /// Finds a later position with a complete message that is followed by another one or by nothing. Such a
    /// message takes precedence over an incomplete one, whose size can be anything.
    fn confirmed_ahead<R: FrameReceiver>(
        &mut self,
        limits: &FrameLimits,
        ended: bool,
        receiver: &R,
    ) -> Option<usize> {
        let is_likely = |judgment| matches!(judgment, Plausibility::Likely | Plausibility::Certain);
        // Whether a message is confirmed, or `None` if more bytes are needed.
        let begins_packet = |place| self.marks.binary_search_by_key(&place, |(start, _)| *start).is_ok();
        let confirmed = |place: usize| {
            let bytes = &self.bytes[place..];
            let next = size_field(bytes).map_or(0, |size| 4 + size as usize);
            let (whole, following) = bytes.split_at_checked(next)?;
            // The next message can take seconds. One that fills whole packets need not wait for it.
            if following.is_empty()
                && begins_packet(place)
                && receiver
                    .is_sound(whole)
                    .unwrap_or_else(|| judge(whole, limits, receiver) == Plausibility::Certain)
            {
                return Some(true);
            }
            let is_confirmed = match judge(following, limits, receiver) {
                Plausibility::Undecided if following.is_empty() && ended => true,
                Plausibility::Undecided => return None,
                judgment => is_likely(judgment),
            };
            match receiver.is_sound(whole) {
                Some(true) if next >= MIN_CONCLUSIVE => Some(true),
                is_sound => Some(is_confirmed && is_sound != Some(false)),
            }
        };
        let bytes = &self.bytes;
        let mut found = None;
        self.open.retain(|place| {
            let is_confirmed = if found.is_none() { confirmed(*place) } else { None };
            if is_confirmed == Some(true) {
                found = Some(*place);
            }
            is_confirmed.is_none()
        });
        let mut ahead = self.ahead.max(self.at + 1);
        while found.is_none() && ahead + MIN_JUDGED <= bytes.len() && self.open.len() < MAX_OPEN {
            if is_likely(judge(&bytes[ahead..], limits, receiver)) {
                match confirmed(ahead) {
                    Some(true) => found = Some(ahead),
                    Some(false) => {}
                    None => self.open.push(ahead),
                }
            }
            ahead += 1;
        }
        self.ahead = ahead;
        found
    }

    /// Whether an incomplete message is accepted. Most messages begin with a packet, and few are large.
    fn may_be_cut(&self, limits: &FrameLimits, ended: bool) -> bool {
        let size = size_field(&self.bytes[self.at..]).unwrap_or(0) as usize;
        let begins_packet = self.marks.binary_search_by_key(&self.at, |(start, _)| *start).is_ok();
        !ended || size <= limits.searched && begins_packet
    }

    fn candidate<R: FrameReceiver>(&self, limits: &FrameLimits, ended: bool, receiver: &R) -> Candidate {
        let bytes = &self.bytes[self.at..];
        let is_full = bytes.len() >= limits.searched;
        let unresolved = || if ended { Candidate::None } else { Candidate::Unresolved };
        let judgment = judge(bytes, limits, receiver);
        let next = size_field(bytes).map_or(0, |size| 4 + size as usize);
        match judgment {
            Plausibility::No => Candidate::None,
            Plausibility::Undecided => unresolved(),
            Plausibility::Likely if next > bytes.len() => Candidate::Unfinished,
            Plausibility::Likely | Plausibility::Certain => {
                let following = bytes.get(next..).map(|following| judge(following, limits, receiver));
                let whole = bytes.get(..next).filter(|_| judgment == Plausibility::Likely);
                match (whole.and_then(|whole| receiver.is_sound(whole)), following) {
                    (Some(false), _) => Candidate::None,
                    // The next message can be a response whose request was lost.
                    (Some(true), _) if next >= MIN_CONCLUSIVE => Candidate::Boundary,
                    _ if judgment == Plausibility::Certain
                        && bytes.get(next..).is_some_and(is_surely_padding) =>
                    {
                        Candidate::Boundary
                    }
                    (_, Some(Plausibility::No)) => Candidate::None,
                    _ => Candidate::Boundary,
                }
            }
            Plausibility::Possible => {
                let mut next = next;
                let mut links = 1;
                while links < POSSIBLE_IN_A_ROW && next < bytes.len() {
                    match judge(&bytes[next..], limits, receiver) {
                        Plausibility::No => return Candidate::None,
                        Plausibility::Undecided => return unresolved(),
                        Plausibility::Possible => links += 1,
                        // The later message is a boundary. Many positions before it seem to end there by
                        // chance.
                        Plausibility::Likely | Plausibility::Certain => return Candidate::None,
                    }
                    next += size_field(&bytes[next..]).map_or(0, |size| 4 + size as usize);
                }
                // A message that ends with the buffered bytes counts like one that is followed by another.
                // Since most segments begin with a message, the first position of a capture needs less
                // evidence.
                let is_first = self.reason == SkipReason::Midway && self.start == self.from && self.at == 0;
                let enough = if is_first { 2 } else { POSSIBLE_IN_A_ROW };
                let fits = links >= enough || links + 1 == enough && next == bytes.len();
                match fits {
                    true => Candidate::Boundary,
                    false if is_full || ended => Candidate::None,
                    false => Candidate::Unconfirmed,
                }
            }
        }
    }
}
