//! Frames whose size field is wrong or missing. Their end follows from what their sender did.
//!
//! | The size field | Evidence | The frame ends |
//! |---|---|---|
//! | is too small | the frame is malformed, and the rest of its packet is no message | before the next message, or with the packet |
//! | is too small, and the frame is written in pieces | the frame is malformed, and ends with a packet | where it is well-formed, before the next message, or with its sender's turn |
//! | is a little too large | the bytes so far are a message, and nothing or the next message follows | there |
//! | is invalid or missing | the header of a message that is due | where it is well-formed, or with its sender's turn |

use super::{Begin, Framer};
use crate::capture::framing::receiver::{Completeness, Expected, FrameReceiver, Plausibility};
use crate::capture::framing::search::size_field;
use crate::protocol::decode::Frame;

/// The length of a size field and a correlation id.
pub(super) const HEAD: usize = 8;
/// The maximum number of bytes by which a size is taken to be miscounted. If more are lacking, they were not sent.
const MAX_MISCOUNT: u64 = 64;
/// The maximum length of a frame that is copied to fill it with zeros. Longer ones are not searched for mistakes.
const MAX_FILLED_LEN: usize = 16 << 10;
/// The smallest maximum segment size (RFC 9293). A shorter packet ends where its sender has stopped writing.
const MIN_FULL_PACKET: usize = 536;

/// Why nothing says where a frame ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OpenEnd {
    Invalid,
    Missing,
    /// The size may leave out pieces that its sender has yet to write.
    TooSmall,
}

impl Framer {
    /// Whether the current frame lasts until the other side sends.
    #[inline]
    pub(crate) fn is_open_ended(&self) -> bool {
        self.open_end.is_some()
    }

    /// Ends a frame that has no usable size field.
    pub(crate) fn end_turn<R: FrameReceiver>(&mut self, receiver: &mut R) {
        if self.is_open_ended() {
            self.end_here(receiver);
        }
    }

    /// Passes on the bytes so far as a whole frame.
    pub(super) fn end_here<R: FrameReceiver>(&mut self, receiver: &mut R) {
        self.whole = Some(self.buffer.at);
        self.emit(Completeness::Whole, receiver);
    }

    /// Lets a frame go on in later packets.
    pub(super) fn leave_open(&mut self, open_end: OpenEnd) {
        self.open_end = Some(open_end);
        self.whole = Some(self.buffer.at + self.limits.gathered as u64);
    }

    /// Whether a frame that ends with its packet may go on, although its size says otherwise. Only a sender that writes
    /// piece by piece is suspected of this, so that other frames are not decoded twice.
    #[inline]
    pub(super) fn may_go_on<R: FrameReceiver>(&self, receiver: &R) -> bool {
        let is_in_pieces = self.buffer.packet.is_some_and(|(first, last)| first.number != last.number);
        is_in_pieces
            && self.buffer.at < MIN_FULL_PACKET as u64
            && !self.is_open_ended()
            && self.has_all_bytes()
            && self.is_message_due(receiver)
            && receiver.is_broken(self.buffered())
            && !self.holds_whole_message(receiver)
    }

    /// Ends a frame whose size is wrong, if the bytes of the next packet begin another message.
    #[inline]
    pub(super) fn end_before<R: FrameReceiver>(&mut self, next: &[u8], receiver: &mut R) {
        let is_ended = if self.open_end == Some(OpenEnd::TooSmall) {
            self.begins_next_message(next, receiver)
        } else {
            self.lacks_little()
                && judge_sized(next, receiver) == Plausibility::Likely
                && self.is_complete(receiver)
        };
        if is_ended {
            self.end_here(receiver);
        }
    }

    /// Whether a packet after a frame that [may go on](Framer::may_go_on) is rather the first piece of another.
    fn begins_next_message<R: FrameReceiver>(&self, next: &[u8], receiver: &R) -> bool {
        if judge_sized(next, receiver) == Plausibility::Likely {
            return true;
        }
        // Such a sender writes a size field alone. The last int32 of the frame looks the same, unless it completes that.
        let is_size_alone = next.len() == 4 && size_field(next).is_some_and(|size| self.is_size(size));
        let with_next = [&self.buffer.bytes[..], next].concat();
        is_size_alone && !receiver.is_whole_message(Frame { bytes: &with_next, sized: true })
    }

    /// Whether the bytes so far are all of a message, although its size field announces more.
    pub(super) fn is_complete<R: FrameReceiver>(&self, receiver: &R) -> bool {
        if self.holds_whole_message(receiver) {
            return true;
        }
        self.lacks_little() && self.has_all_bytes() && receiver.has_mistake(self.buffered())
    }

    /// Whether zeros up to its size would make the frame a well-formed message, so that it is plainly cut off.
    ///
    /// A broker writes the empty tagged fields after the records of a Fetch response separately, so captures often
    /// end before them. The search for a mistake would take long, and find none (`MAKE=--mixed benches/captures.sh`).
    pub(super) fn lacks_only_zeros<R: FrameReceiver>(&self, receiver: &R) -> bool {
        let Some(whole) = self.whole else { return false };
        if !self.lacks_little() || !self.has_all_bytes() || self.buffer.bytes.len() > MAX_FILLED_LEN {
            return false;
        }
        let mut filled = self.buffer.bytes.clone();
        filled.resize(whole as usize, 0);
        receiver.is_whole_message(Frame { bytes: &filled, sized: true })
    }

    #[inline]
    fn lacks_little(&self) -> bool {
        self.whole.is_some_and(|whole| whole - self.buffer.at <= MAX_MISCOUNT)
    }

    /// Whether no byte of the frame so far is missing or was dropped.
    pub(super) fn has_all_bytes(&self) -> bool {
        self.buffer.bytes.len() as u64 == self.buffer.at
    }

    /// The frame so far.
    pub(super) fn buffered(&self) -> Frame<'_> {
        Frame { bytes: &self.buffer.bytes, sized: self.open_end != Some(OpenEnd::Missing) }
    }

    /// Whether a message must begin at the end of the last frame.
    fn is_message_due<R: FrameReceiver>(&self, receiver: &R) -> bool {
        self.unverified == 0 && receiver.expected() == Expected::Messages
    }

    /// Checks whether `bytes`, whose first four are assessed as `begin`, are a message without a usable size field.
    #[inline]
    pub(super) fn reconsider<R: FrameReceiver>(&self, begin: Begin, bytes: &[u8], receiver: &R) -> Begin {
        let is_settled = match begin {
            Begin::Frame(whole) => bytes.get(whole as usize..).is_some_and(is_boundary),
            Begin::Invalid => false,
            Begin::Wait | Begin::Open(_) => true,
        };
        if is_settled || !self.is_message_due(receiver) {
            return begin;
        }
        let is_invalid = matches!(begin, Begin::Invalid);
        let with_size = judge_sized(bytes, receiver);
        if with_size == Plausibility::Likely {
            return if is_invalid { Begin::Open(OpenEnd::Invalid) } else { begin };
        }
        let lacks_size = receiver.judge_header(bytes) == Plausibility::Likely;
        if (is_invalid || lacks_size) && with_size == Plausibility::Undecided && bytes.len() < HEAD {
            return Begin::Wait;
        }
        if lacks_size { Begin::Open(OpenEnd::Missing) } else { begin }
    }

    /// The number of bytes of `rest` that belong to the frame before them, since its size is too small. The packet that
    /// ends with `rest` has `packet_len` bytes from where the frame begins or continues.
    #[inline]
    pub(super) fn surplus<R: FrameReceiver>(
        &self,
        frame: &[u8],
        rest: &[u8],
        packet_len: usize,
        receiver: &R,
    ) -> usize {
        if is_boundary(rest) || !self.is_message_due(receiver) {
            return 0;
        }
        let next = judge_sized(rest, receiver);
        if next >= Plausibility::Possible || !receiver.is_broken(Frame { bytes: frame, sized: true }) {
            return 0;
        }
        let may_be_cut = next == Plausibility::Undecided && packet_len >= MIN_FULL_PACKET;
        if may_be_cut && !receiver.is_whole_message(Frame { bytes: &[frame, rest].concat(), sized: true }) {
            return 0;
        }
        let begins_message = |at: &usize| {
            is_boundary(&rest[*at..]) && judge_sized(&rest[*at..], receiver) == Plausibility::Likely
        };
        (1..rest.len()).find(begins_message).unwrap_or(rest.len())
    }
}

/// Whether bytes are empty, or begin with a complete frame.
#[inline]
fn is_boundary(rest: &[u8]) -> bool {
    let is_whole = |size: u32| size >= Expected::Messages.min_size() && size as usize <= rest.len() - 4;
    rest.is_empty() || size_field(rest).is_some_and(is_whole)
}

/// Assesses the header after a size field, whatever that says.
fn judge_sized<R: FrameReceiver>(bytes: &[u8], receiver: &R) -> Plausibility {
    receiver.judge_header(bytes.get(4..).unwrap_or_default())
}
