//! Whether bytes are a stream of messages at all.

use super::{Grade, identify};
use crate::protocol::decode::Frame;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;

/// Whether most bytes of the first frames are those of messages, of which the last may be cut off.
pub fn begins_with_messages(catalogue: &Catalogue, bytes: &[u8]) -> bool {
    const FRAMES: usize = 8;
    let (mut rest, mut known) = (bytes, 0);
    for _ in 0..FRAMES {
        let frame;
        (frame, rest) = Frame::split(rest);
        let is_message = [Direction::Request, Direction::Response].into_iter().any(|direction| {
            let best = identify(catalogue, frame, direction).first().map(|best| best.fit);
            best.is_some_and(|fit| {
                fit.grade == Grade::Sound || fit.grade >= Grade::Cut && fit.is_significant()
            })
        });
        known += if is_message { frame.bytes.len() } else { 0 };
    }
    2 * known > bytes.len() - rest.len()
}
