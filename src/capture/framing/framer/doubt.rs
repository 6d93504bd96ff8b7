//! Frames whose size field may be wrong or missing. This file only notices them, by checks that valid traffic can afford.
//! The receiver's splitter decides where they end, as it does for files.

use super::{Begin, Framer, State, VERIFIED_FRAMES};
use crate::capture::framing::receiver::{Completeness, Expected, FrameReceiver, Plausibility};
use crate::capture::framing::search::size_field;
use crate::capture::tcp::PacketRef;
use crate::input::conversation::split::{Outcome, Window, WindowEnd};
use crate::protocol::decode::Placement;

/// The length of a size field and a header with a client id of the usual length.
const HEAD: usize = 64;
/// The maximum number of bytes by which a size is taken to be miscounted. If more are lacking, they were not sent.
pub(crate) const MAX_MISCOUNT: u64 = 64;
/// The smallest maximum segment size (RFC 9293). A shorter packet ends where its sender has stopped writing.
const MIN_FULL_PACKET: u64 = 536;

/// Whether the size field of the current frame says where it ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Trust {
    Believed,
    /// It does not, so all bytes are held until the splitter decides.
    Suspended,
}

impl Framer {
    /// Whether the current frame may be over once the other side sends.
    #[inline]
    pub(crate) fn may_end_with_turn(&self) -> bool {
        !self.buffer.is_empty()
            && self.turn_at != self.position
            && (self.trust == Trust::Suspended
                || self.whole.is_none_or(|whole| {
                    self.buffer.at < MIN_FULL_PACKET || whole - self.buffer.at <= MAX_MISCOUNT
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
            self.resolve(&[], packet, end, receiver);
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

    /// Whether the `next` bytes, which end with a packet, raise a doubt about the size field of the current frame.
    #[inline]
    pub(super) fn is_in_doubt<R: FrameReceiver>(&self, next: &[u8], receiver: &R) -> bool {
        if self.trust == Trust::Suspended {
            return true;
        }
        if !self.can_split(receiver) {
            return false;
        }
        if receiver.distrusts_sizes() {
            return true;
        }
        let held = &self.buffer.bytes[..];
        let joined;
        let head = match held.len() {
            0 => next,
            1..HEAD => {
                joined = [held, &next[..next.len().min(HEAD)]].concat();
                &joined
            }
            _ => held,
        };
        let Some(size) = size_field(head) else { return false };
        let is_header = |bytes: &[u8], at: usize| {
            receiver.judge_header(bytes.get(at..).unwrap_or_default()) == Plausibility::Likely
        };
        let total = (held.len() + next.len()) as u64;
        let stated = 4 + u64::from(size);
        if held.len() < HEAD && !self.is_size(size) || !held.is_empty() && is_header(next, 4) {
            return true;
        }
        match total.checked_sub(stated) {
            // A sender that writes piece by piece may not have counted its last piece.
            Some(0) => !held.is_empty() && total < MIN_FULL_PACKET,
            Some(surplus) => {
                let rest = &next[next.len().saturating_sub(surplus as usize)..];
                !size_field(rest).is_some_and(|size| self.is_size(size))
                    || receiver.judge_header(&rest[4..]) < Plausibility::Possible
            }
            None => {
                let includes_itself = total == u64::from(size);
                let may_be_little_endian = (8..=total).contains(&(4 + u64::from(size.swap_bytes())));
                includes_itself
                    || may_be_little_endian
                    || held.len() < HEAD && (is_header(head, 0) || !is_header(head, 4))
            }
        }
    }

    /// Asks where the current frame ends. Returns the `next` bytes that are left, or `None` if its size field decides.
    #[cold]
    pub(super) fn resolve<'b, R: FrameReceiver>(
        &mut self,
        next: &'b [u8],
        packet: PacketRef,
        end: WindowEnd,
        receiver: &mut R,
    ) -> Option<&'b [u8]> {
        let held = self.buffer.bytes.len();
        let outcome = if !self.has_all_bytes() || held > self.limits.gathered {
            Outcome::AsStated
        } else if held == 0 {
            receiver.split(Window::new(next, end))
        } else {
            // The packet must not count for a message that ends before it, so its bytes are only lent to the buffer.
            self.buffer.bytes.extend_from_slice(next);
            let outcome = receiver.split(Window { breaks: &[held], ..Window::new(&self.buffer.bytes, end) });
            self.buffer.bytes.truncate(held);
            outcome
        };
        let is_suspended = self.trust == Trust::Suspended;
        match outcome {
            Outcome::Message(split) => {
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
            // The allowance grows with each byte.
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
