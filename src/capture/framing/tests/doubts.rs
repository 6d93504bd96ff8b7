//! The work that doubts cause, in bytes that the receiver has to read.

use std::cell::Cell;

use super::*;
use crate::input::conversation::split::{Outcome, Window};

/// Awaits the correlation ids 0 to 3, and never finds the end of a message.
#[derive(Default)]
struct Counter {
    /// Whether only one request is open.
    is_lockstep: bool,
    is_valid: bool,
    is_distrusted: bool,
    checked: Cell<usize>,
    searched: usize,
    frames: usize,
}

impl FrameReceiver for Counter {
    fn judge(&self, _: &[u8]) -> Plausibility {
        Plausibility::Likely
    }

    fn judge_header(&self, content: &[u8]) -> Plausibility {
        if matches!(content, [0, 0, 0, 0..=3, ..]) { Plausibility::Likely } else { Plausibility::No }
    }

    fn expects_several(&self) -> bool {
        !self.is_lockstep
    }

    fn distrusts_sizes(&self) -> bool {
        self.is_distrusted
    }

    fn agrees_with_size(&self, frame: &[u8]) -> bool {
        self.checked.set(self.checked.get() + frame.len());
        self.is_valid
    }

    fn split(&mut self, window: Window<'_>) -> Outcome {
        self.searched += window.bytes.len();
        if size_of_window(window) > window.bytes.len() { Outcome::Unfinished } else { Outcome::AsStated }
    }

    fn frame(&mut self, _: &CapturedFrame<'_>) {
        self.frames += 1;
    }

    fn skipped(&mut self, skipped: &Skipped<'_>) {
        panic!("{skipped:?}");
    }

    fn foreign(&mut self, foreign: &Foreign<'_>) {
        panic!("{foreign:?}");
    }
}

fn size_of_window(window: Window<'_>) -> usize {
    4 + u32::from_be_bytes(*window.bytes.first_chunk().unwrap()) as usize
}

/// Read as little-endian, this size is reached a quarter of the way through the frame.
const SIZE: usize = 0x0010_0400;

/// Feeds a response in which every packet begins like another one.
fn feed(mut counter: Counter) -> Counter {
    let mut frame = [0, 0, 0, 40, 0, 0, 0, 1].repeat(SIZE / 8 + 1);
    frame.truncate(4 + SIZE);
    frame[..4].copy_from_slice(&(SIZE as u32).to_be_bytes());
    let mut framer = Framer::new(FrameLimits::default(), Beginning::Handshake);
    for (number, piece) in (1..).zip(frame.chunks(1448)) {
        framer.data(piece, packet(number), &mut counter);
    }
    assert_eq!(counter.frames, 1);
    counter
}

#[test]
fn a_valid_frame_is_never_searched() {
    let alone = feed(Counter { is_valid: true, is_lockstep: true, ..Counter::default() });
    assert!(alone.searched == 0 && alone.checked.get() < SIZE / 3, "{:?}", alone.checked);
    let pipelined = feed(Counter { is_valid: true, ..Counter::default() });
    assert!(pipelined.searched == 0 && pipelined.checked.get() < 3 * SIZE, "{:?}", pipelined.checked);
}

#[test]
fn a_doubtful_frame_is_searched_only_a_few_times() {
    for is_distrusted in [false, true] {
        let searched = feed(Counter { is_distrusted, ..Counter::default() }).searched;
        assert!((SIZE..4 * SIZE).contains(&searched), "{searched}");
    }
}
