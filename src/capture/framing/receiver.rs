//! The interface between framing and its receiver.

use std::ops::Range;

use super::frame_buffer::Piece;
use crate::capture::tcp::PacketRef;
pub use crate::input::conversation::boundary::Plausibility;
use crate::input::conversation::split::{Outcome, Window};
use crate::protocol::decode::frame::MIN_RESPONSE_SIZE;
use crate::protocol::decode::{Frame, Placement};

/// Whether a frame is complete.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Completeness {
    /// All bytes were captured. Of a frame above the limit, not all of them are kept.
    Whole,
    /// Some bytes were not captured.
    WithGaps,
    /// The stream or the capture ended within the frame.
    Truncated,
}

/// A frame of a stream, possibly with missing bytes.
#[derive(Clone, Copy, Debug)]
pub struct CapturedFrame<'f> {
    /// The offset of the size field in the stream.
    pub offset: u64,
    /// The value of the size field, if it is complete. For a wrong or missing one, the length of the frame less four.
    pub size: Option<u32>,
    /// How its extent was found.
    pub placement: Placement,
    /// The captured bytes, without gaps between them.
    pub(super) known: &'f [u8],
    /// The position of the captured bytes in the frame. Empty if there are no gaps.
    pub(super) pieces: &'f [Piece],
    /// The number of bytes at the end that were captured but not kept, since the frame exceeds the limit.
    pub not_kept: u64,
    /// The packet with the first byte.
    pub first: PacketRef,
    /// The packet with the last captured byte.
    pub last: PacketRef,
    /// The numbers of the packets with the bytes between.
    pub between: &'f [Range<u64>],
    /// Whether the frame is complete.
    pub completeness: Completeness,
}

impl<'f> CapturedFrame<'f> {
    /// The bytes from the size field up to the first gap.
    pub fn bytes(&self) -> &'f [u8] {
        &self.known[..self.pieces.first().map_or(self.known.len(), |piece| piece.length)]
    }

    /// The same bytes, ready for decoding.
    pub fn frame(&self) -> Frame<'f> {
        Frame { bytes: self.bytes(), sized: !self.placement.lacks_size }
    }

    /// All captured bytes, as offsets in the frame and slices.
    #[cfg(test)]
    pub fn pieces(&self) -> impl Iterator<Item = (u64, &'f [u8])> {
        let known = self.known;
        let all = self.pieces.is_empty().then_some((0, known));
        let some = self.pieces.iter().map(move |piece| {
            let end = piece.start + piece.length;
            (piece.at, &known[piece.start..end])
        });
        all.into_iter().chain(some)
    }

    /// The number of captured bytes.
    pub fn known(&self) -> usize {
        self.known.len()
    }

    /// The length on the wire including the size field, if it is known.
    pub fn length(&self) -> Option<u64> {
        self.size.map(|size| 4 + u64::from(size))
    }
}

/// The frames that a direction carries at the moment.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Expected {
    /// Messages with headers. The minimum size is 4.
    #[default]
    Messages,
    /// Any data with a size field, such as SASL tokens without a header. The size can be 0.
    Sizes,
}

impl Expected {
    /// The minimum value of a size field.
    pub(crate) fn min_size(self) -> u32 {
        match self {
            Expected::Messages => MIN_RESPONSE_SIZE,
            Expected::Sizes => 0,
        }
    }
}

/// The reason why bytes were skipped to find the next frame.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SkipReason {
    /// The stream was joined midway.
    Midway,
    /// The beginning of a frame is missing.
    Gap,
    /// A size field or the header after it is invalid.
    BadSize,
    /// They are zeros after a frame, as in a buffer that was sent whole.
    Padding,
}

/// Bytes that do not belong to a frame, up to the next frame, the next gap or the end of the stream.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Skipped<'f> {
    /// The offset of the first byte in the stream.
    pub offset: u64,
    /// The number of bytes.
    pub length: u64,
    /// The first bytes, at most 64.
    pub first: &'f [u8],
    /// The packet with the first byte.
    pub packet: PacketRef,
    /// The reason.
    pub reason: SkipReason,
}

/// A stream of another protocol. Framing has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Foreign<'f> {
    /// The offset of the first examined byte in the stream.
    pub offset: u64,
    /// The first bytes, at most 64.
    pub first: &'f [u8],
    /// The packet with the first byte.
    pub packet: PacketRef,
}

/// Receives frames, and assesses whether bytes are a message.
pub trait FrameReceiver {
    /// The kind of the next frame. Called before each frame.
    fn expected(&self) -> Expected {
        Expected::Messages
    }

    /// Assesses the beginning of a possible frame, starting with the size field. It never has more bytes than
    /// the size field states. A decision must not change when more bytes are added.
    fn judge(&self, beginning: &[u8]) -> Plausibility;

    /// Whether the other direction has shown that the connection is Kafka.
    fn is_known(&self) -> bool {
        false
    }

    /// Whether a complete frame that is [`Plausibility::Likely`] decodes without errors, or `None` if it
    /// cannot be decoded. Called only during a search.
    fn is_sound(&self, frame: &[u8]) -> Option<bool> {
        _ = frame;
        None
    }

    /// Whether the previous message had a wrong size field.
    fn distrusts_sizes(&self) -> bool {
        false
    }

    /// Whether another message can follow the current one before the other side sends again.
    fn expects_several(&self) -> bool {
        true
    }

    /// The API key and version of the frame that begins with these bytes, if known.
    fn api_of(&self, beginning: &[u8]) -> Option<(i16, i16)> {
        _ = beginning;
        None
    }

    /// Whether a frame is a valid message of the stated size or, if it is incomplete, the start of one.
    fn agrees_with_size(&self, frame: &[u8]) -> bool {
        _ = frame;
        false
    }

    /// Decides where the message ends that a window begins with. The framer follows this decision.
    fn split(&mut self, window: Window<'_>) -> Outcome {
        _ = window;
        Outcome::AsStated
    }

    /// Assesses bytes that begin with a header instead of a size field. They are [`Plausibility::Likely`] if they
    /// show without a size that they are a message.
    fn judge_header(&self, content: &[u8]) -> Plausibility {
        _ = content;
        Plausibility::No
    }

    /// Receives the next frame.
    fn frame(&mut self, frame: &CapturedFrame<'_>);

    /// Receives bytes that do not belong to a frame.
    fn skipped(&mut self, skipped: &Skipped<'_>);

    /// Called once if the stream is not Kafka. Nothing follows.
    fn foreign(&mut self, foreign: &Foreign<'_>);
}
