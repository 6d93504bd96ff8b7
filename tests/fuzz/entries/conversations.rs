//! Splits any bytes into messages. Each byte must be in exactly one frame, and in one leaf of it.

use kdissect::input::frame_stream::FrameStream;
use kdissect::input::frames::{Frames, Stated};
use kdissect::protocol::tree::Tree;

use super::frames::DECODER;

pub fn check(input: &[u8]) {
    DECODER.with_borrow_mut(|decoder| {
        let mut frames = Frames::of(Stated { searches: true, ..Stated::FRAMES });
        let mut tree = Tree::new();
        let mut rest = FrameStream::in_memory(input);
        let mut joined: Vec<u8> = Vec::new();
        while let Some((found, _)) = frames.read(&mut rest, decoder, &mut tree).unwrap() {
            assert!(!found.frame.bytes.is_empty());
            tree.check_tiling(found.frame.bytes.len()).unwrap();
            joined.extend(found.frame.bytes);
        }
        assert_eq!(joined, input);
    });
}
