//! Framing: splits the bytes of one direction into frames, which begin with an int32 size.
//!
//! - A frame within one piece of data is not copied. Others are collected in a buffer that grows as bytes
//!   arrive.
//! - After a gap within a frame, the size field gives the position of the next one. After a gap in a size
//!   field or beyond the end of a frame, the next frame is searched for by content, and the number of skipped
//!   bytes is reported.
//! - The receiver assesses whether bytes are a message. `boundary` does so with the catalogue.
//! - The frames do not depend on how the stream is divided. The exceptions are a search, where more bytes
//!   at once can rule out a position, and a wrong size field, for which the end of a packet is evidence.

mod frame_buffer;
mod framer;
mod receiver;
mod search;
#[cfg(test)]
mod tests;

pub(crate) use crate::input::conversation::boundary;
pub(crate) use framer::MAX_LACKING;
pub use framer::{FrameLimits, Framer};
pub(crate) use receiver::Completeness;
pub use receiver::{CapturedFrame, Expected, Foreign, FrameReceiver, Plausibility, SkipReason, Skipped};

/// Whether the bytes consist of complete frames with headers, judging by their sizes.
pub(crate) fn are_frames(mut bytes: &[u8]) -> bool {
    while let Ok((rest, content)) = crate::protocol::codec::frame::frame(bytes) {
        if content.len() < crate::protocol::decode::frame::MIN_RESPONSE_SIZE as usize {
            return false;
        }
        bytes = rest;
        if bytes.is_empty() {
            return true;
        }
    }
    false
}
