//! Frames whose size field may be wrong or missing. Each step is slower than the one before it, and lets valid traffic
//! pass:
//!
//! 1. The first and last bytes of a packet give a [`Sign`], or else the size field is believed.
//! 2. If the layout of the message agrees with the size field as far as there are bytes, the size field stands.
//! 3. The receiver's splitter decides where the message ends, as it does for files.
//!
//! The last two steps read the frame from its start. So a sign that can recur is only followed if the frame has grown
//! enough, which keeps the time linear (the benchmark `growth`, "large responses").

use super::track_record::{Pieces, TrackRecord};
use super::{Begin, Framer, State, VERIFIED_FRAMES};
use crate::capture::framing::receiver::{Completeness, Expected, FrameReceiver, Plausibility};
use crate::capture::framing::search::size_field;
use crate::capture::tcp::PacketRef;
use crate::input::conversation::split::{Outcome, Window, WindowEnd};
use crate::protocol::decode::{Placement, Rival};

/// The length of a size field and a header with a client id of the usual length.
const EXAMINED_START_LEN: usize = 64;
/// The length of a size field and a correlation id.
const SHORTEST_FRAME: usize = 8;
/// The maximum number of bytes by which a size is taken to be miscounted. If more are lacking, they were not sent.
pub(crate) const MAX_LACKING: u64 = 64;
/// The smallest maximum segment size (RFC 9293). A shorter packet ends where its sender has stopped writing.
const MIN_FULL_PACKET: u64 = 536;

/// Whether the size field of the current frame says where it ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Trust {
    Believed,
    /// It does not, so all bytes are held until the splitter decides.
    Suspended,
}

/// A reason to examine the current frame.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Sign {
    /// Any packet can give it.
    Recurring,
    /// The sender seems to have stopped writing.
    Pause,
    /// A frame gives it only a few times, however long it is.
    Rare,
}

impl Sign {
    /// The number of bytes that may have been examined of a frame with `len` bytes. Weak signs leave a reserve for stronger
    /// ones.
    fn allowance(self, len: u64) -> u64 {
        /// Short frames can be examined after each packet.
        const MIN_INTERVAL: u64 = 32 << 10;
        match self {
            Sign::Recurring => len.max(MIN_INTERVAL),
            Sign::Pause => 8 * len.max(MIN_INTERVAL),
            Sign::Rare => u64::MAX,
        }
    }
}

/// What has been done about the doubts of the current frame.
#[derive(Default)]
pub(in crate::capture::framing) struct Examinations {
    /// The sum of the lengths at which it was examined.
    cost: u64,
    /// The number of bytes at its end that came after the last examination, and were only held.
    postponed: usize,
    /// The length of its last packet, if its sender is distrusted.
    packet_len: usize,
}

impl Framer {
    /// Whether the current frame may be over once the other side sends.
    #[inline]
    pub(crate) fn may_end_with_turn(&self) -> bool {
        !self.buffer.is_empty()
            && self.turn_at != self.position
            && (self.trust == Trust::Suspended
                || self.whole.is_none_or(|whole| {
                    self.buffer.at < MIN_FULL_PACKET || whole - self.buffer.at <= MAX_LACKING
                }))
    }

    /// Ends the frames that are over since the other side has begun to send.
    pub(crate) fn end_turn<R: FrameReceiver>(&mut self, receiver: &mut R) {
        self.turn_at = self.position;
        self.settle(WindowEnd::Turn, receiver);
    }

    /// Ends the buffered frames that need no further bytes.
    pub(super) fn settle<R: FrameReceiver>(&mut self, end: WindowEnd, receiver: &mut R) {
        while let Some((_, packet)) = self.buffer.packet
            && matches!(self.state, State::Framing)
            && (self.trust == Trust::Suspended || self.can_split(receiver))
        {
            let held = self.buffer.at;
            // The other side's answer must not overtake a message that is known to be in doubt.
            let can_wait = end == WindowEnd::Turn && self.is_trusted(receiver);
            self.resolve(if can_wait { Sign::Pause } else { Sign::Rare }, &[], packet, end, receiver);
            if self.buffer.at == held {
                return;
            }
        }
    }

    /// Whether a message must begin with the current frame, and none of its bytes is missing.
    #[inline]
    fn can_split<R: FrameReceiver>(&self, receiver: &R) -> bool {
        self.unverified == 0 && self.has_all_bytes() && receiver.expected() == Expected::Messages
    }

    fn has_all_bytes(&self) -> bool {
        self.buffer.bytes.len() as u64 == self.buffer.at
    }

    /// Whether neither the current frame nor the previous one has shown a wrong size field.
    #[inline]
    fn is_trusted<R: FrameReceiver>(&self, receiver: &R) -> bool {
        self.trust == Trust::Believed && !receiver.distrusts_sizes()
    }

    /// The doubt that the `next` bytes, which end with a packet, raise about the size field of the current frame.
    #[inline]
    pub(super) fn sign_in<R: FrameReceiver>(&mut self, next: &[u8], receiver: &R) -> Option<Sign> {
        if self.trust == Trust::Believed && !self.can_split(receiver) {
            return None;
        }
        if !self.is_trusted(receiver) {
            return Some(self.sign_of_distrusted(next));
        }
        let held = &self.buffer.bytes[..];
        let joined;
        let head = match held.len() {
            0 => next,
            1..EXAMINED_START_LEN => {
                joined = [held, &next[..next.len().min(EXAMINED_START_LEN)]].concat();
                &joined
            }
            _ => held,
        };
        let size = size_field(head)?;
        let total = (held.len() + next.len()) as u64;
        let is_doubtful = match total.checked_sub(4 + u64::from(size)) {
            _ if held.len() < EXAMINED_START_LEN && !self.is_size(size) => true,
            Some(0) if held.is_empty() => false,
            Some(0) => {
                // A sender that writes piece by piece may not have counted its last piece.
                let is_familiar = || {
                    receiver
                        .api_of(head)
                        .is_some_and(|api| self.track_record.vouches_for(Pieces { api, last: next.len() }))
                };
                (total < MIN_FULL_PACKET && !is_familiar()) || self.begins_another(next, receiver)
            }
            Some(surplus) => {
                let rest = &next[next.len().saturating_sub(surplus as usize)..];
                self.judge_start(rest, receiver) < Plausibility::Possible
            }
            None => {
                let includes_itself = total == u64::from(size);
                let may_be_little_endian = self.reaches(4 + u64::from(size.swap_bytes()), next);
                includes_itself
                    || may_be_little_endian
                    || held.len() < EXAMINED_START_LEN && may_lack_size(head, receiver)
            }
        };
        if is_doubtful {
            Some(Sign::Rare)
        } else if !held.is_empty() && self.begins_another(next, receiver) {
            Some(Sign::Recurring)
        } else {
            None
        }
    }

    /// A message whose size field says little can end with any packet, but some are more likely.
    fn sign_of_distrusted(&mut self, next: &[u8]) -> Sign {
        let previous_len = std::mem::replace(&mut self.buffer.examinations.packet_len, next.len());
        let Some(size) = size_field(&self.buffer.bytes) else { return Sign::Rare };
        let familiar_ends = [4 + u64::from(size), u64::from(size), 4 + u64::from(size.swap_bytes())];
        if familiar_ends.into_iter().any(|end| self.reaches(end, next)) {
            Sign::Rare
        } else if next.len() < previous_len {
            Sign::Pause
        } else {
            Sign::Recurring
        }
    }

    /// Whether the current frame first has `len` bytes with the `next` ones.
    fn reaches(&self, len: u64, next: &[u8]) -> bool {
        self.buffer.at < len && len <= self.buffer.at + next.len() as u64
    }

    /// Whether bytes begin like a message that can follow the current one.
    fn begins_another<R: FrameReceiver>(&self, bytes: &[u8], receiver: &R) -> bool {
        receiver.expects_several() && self.judge_start(bytes, receiver) == Plausibility::Likely
    }

    /// Assesses the size field and the header that bytes begin with.
    fn judge_start<R: FrameReceiver>(&self, bytes: &[u8], receiver: &R) -> Plausibility {
        match size_field(bytes) {
            None => Plausibility::Undecided,
            Some(size) if self.is_size(size) => receiver.judge_header(&bytes[4..]),
            Some(_) => Plausibility::No,
        }
    }

    /// Whether a window begins with a valid frame, or with the start of one, and nothing after it contradicts that.
    fn is_valid_so_far<R: FrameReceiver>(&self, window: Window<'_>, receiver: &R) -> bool {
        let Some(size) = size_field(window.bytes) else { return false };
        let (own, rest) = window.bytes.split_at(window.bytes.len().min((size as usize).saturating_add(4)));
        let lacking = 4 + u64::from(size) - own.len() as u64;
        if window.end == WindowEnd::Input {
            return false;
        }
        // A size can equal an awaited correlation id, and so look like a short response without a size field.
        if own.len() < SHORTEST_FRAME {
            return self.is_size(size);
        }
        // The sender may be done with a message that is nearly complete.
        let may_be_over = window.end == WindowEnd::Turn && lacking <= MAX_LACKING;
        !may_be_over
            && self.judge_start(own, receiver) >= Plausibility::Possible
            && self.judge_start(rest, receiver) != Plausibility::No
            && receiver.agrees_with_size(own)
    }

    /// Finds out where the current frame ends, unless its `sign` is too weak for the work that this takes.
    fn examine<R: FrameReceiver>(
        &mut self,
        sign: Sign,
        next: &[u8],
        end: WindowEnd,
        receiver: &mut R,
    ) -> Outcome {
        let held = self.buffer.bytes.len();
        if !self.has_all_bytes() || held > self.limits.gathered {
            return Outcome::AsStated;
        }
        if held == 0 {
            return self.split(Window::new(next, end), receiver);
        }
        let total = (held + next.len()) as u64;
        let examinations = &mut self.buffer.examinations;
        if examinations.cost > sign.allowance(total) {
            if self.trust == Trust::Suspended {
                examinations.postponed += next.len();
            }
            return Outcome::Exhausted;
        }
        examinations.cost += total;
        // The splitter looks for the next header from the last break on.
        let breaks = [held - std::mem::take(&mut examinations.postponed)];
        // The packet must not count for a message that ends before it, so its bytes are only lent to the buffer.
        self.buffer.bytes.extend_from_slice(next);
        let outcome =
            self.split(Window { breaks: &breaks, ..Window::new(&self.buffer.bytes, end) }, receiver);
        let ends_here = size_field(&self.buffer.bytes).is_some_and(|size| 4 + u64::from(size) == total);
        if matches!(outcome, Outcome::AsStated)
            && ends_here
            && let Some(api) = receiver.api_of(&self.buffer.bytes)
        {
            self.track_record.add(Pieces { api, last: next.len() });
        }
        self.buffer.bytes.truncate(held);
        outcome
    }

    fn split<R: FrameReceiver>(&self, window: Window<'_>, receiver: &mut R) -> Outcome {
        if self.is_trusted(receiver) && self.is_valid_so_far(window, receiver) {
            return Outcome::AsStated;
        }
        receiver.split(window)
    }

    /// Follows a sign. Returns the `next` bytes that are left, or `None` if the size field of the current frame decides.
    #[cold]
    pub(super) fn resolve<'b, R: FrameReceiver>(
        &mut self,
        sign: Sign,
        next: &'b [u8],
        packet: PacketRef,
        end: WindowEnd,
        receiver: &mut R,
    ) -> Option<&'b [u8]> {
        let held = self.buffer.bytes.len();
        let outcome = self.examine(sign, next, end, receiver);
        let is_suspended = self.trust == Trust::Suspended;
        match outcome {
            Outcome::Message(split) => {
                self.track_record = TrackRecord::default();
                let (own, rest) = next.split_at(split.len.saturating_sub(held));
                self.hold(own, packet);
                self.emit_first(split.len, split.placement, receiver);
                Some(rest)
            }
            Outcome::Unfinished
                if !is_suspended && self.announces_more(next) && !receiver.distrusts_sizes() =>
            {
                None
            }
            Outcome::Unfinished => {
                self.trust = Trust::Suspended;
                self.whole = None;
                self.hold(next, packet);
                Some(&[])
            }
            // The allowances grow with each byte.
            Outcome::Exhausted if is_suspended && end != WindowEnd::Input => {
                self.hold(next, packet);
                Some(&[])
            }
            Outcome::AsStated | Outcome::Exhausted if is_suspended => {
                self.believe_size(receiver);
                Some(next)
            }
            Outcome::AsStated | Outcome::Exhausted => None,
        }
    }

    /// Whether the size field is possible, and counts more bytes than there are with the `next` ones.
    fn announces_more(&self, next: &[u8]) -> bool {
        let head = Vec::from_iter(self.buffer.bytes.iter().chain(next).copied().take(4));
        let total = self.buffer.at + next.len() as u64;
        size_field(&head)
            .is_none_or(|size| (self.is_size(size) || self.whole.is_some()) && 4 + u64::from(size) > total)
    }

    fn hold(&mut self, bytes: &[u8], packet: PacketRef) {
        self.buffer.push(bytes, packet, u64::MAX);
        self.position += bytes.len() as u64;
    }

    /// Lets the size field decide about the bytes that were held.
    pub(super) fn believe_size<R: FrameReceiver>(&mut self, receiver: &mut R) {
        self.trust = Trust::Believed;
        let held = self.buffer.at;
        match self.begin(&self.buffer.bytes, receiver) {
            Begin::Frame(whole) if whole > held => self.whole = Some(whole),
            // The memory was short, so the real end can no longer be found.
            _ if !self.has_all_bytes() => {
                self.whole = Some(held);
                self.emit(Completeness::Whole, Placement::ALONE, receiver);
                self.unverified = VERIFIED_FRAMES;
            }
            Begin::Frame(whole) => self.emit_first(whole as usize, Placement::ALONE, receiver),
            Begin::Wait => {}
            Begin::Invalid => self.handle_invalid_size(receiver),
        }
    }

    /// Passes on the first `len` buffered bytes as a frame, and goes on with the others.
    fn emit_first<R: FrameReceiver>(&mut self, len: usize, placement: Placement, receiver: &mut R) {
        let Some((_, packet)) = self.buffer.packet else { return };
        let others = self.buffer.split_off(len);
        self.position -= others.len() as u64;
        self.whole = Some(len as u64);
        self.emit(Completeness::Whole, placement, receiver);
        self.data(&others, packet, receiver);
    }
}

/// What the `rest` of a packet says about the end of the frame before it, if that is too short for the splitter to
/// judge. Sizes below 16 MiB begin with a zero, so another byte is more likely one that the frame's size leaves out.
#[inline]
pub(super) fn placement_before(rest: &[u8]) -> Placement {
    let is_stray = size_field(rest).is_none() && rest.first().is_some_and(|byte| *byte != 0);
    Placement { rival: is_stray.then_some(Rival::Boundary), ..Placement::ALONE }
}

/// Whether the first bytes of a frame can be a header, or those after its size field may be none.
fn may_lack_size<R: FrameReceiver>(head: &[u8], receiver: &R) -> bool {
    receiver.judge_header(head) == Plausibility::Likely
        || matches!(receiver.judge_header(&head[4..]), Plausibility::No | Plausibility::Possible)
}
