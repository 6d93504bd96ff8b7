//! An input with frames, before it is read.

use std::io::{self, Read};
use std::ops::Range;
use std::path::PathBuf;

use crate::input::flaw::InputError;
use crate::input::frame_stream::FrameStream;
use crate::input::titles::Title;
use crate::support::budget::{Budget, Share};

/// A copy of the part of an input that is in memory. Reading it does not consume the input.
pub type Preview = FrameStream<io::Empty>;

/// An input with frames, of which only the start may have been read.
pub struct FrameInput {
    /// The name for messages.
    pub name: String,
    /// The bytes read so far.
    pub begun: Vec<u8>,
    /// The rest of the input.
    pub rest: Box<dyn Read>,
    /// The titles of its frames, if it is annotated text.
    pub titles: Vec<Title>,
    /// The offsets at which its lines end, if it is text.
    pub line_ends: Vec<usize>,
    /// The file with exactly these bytes, if they are not all in memory and can be read again from there.
    pub file: Option<PathBuf>,
    /// The offset of its first byte, if it is [a part](FrameInput::keep_part) of what the user has passed.
    pub start: u64,
    /// The offsets of the bytes that are hidden in all of that.
    pub hidden: Vec<Range<usize>>,
}

impl FrameInput {
    /// An input that is in memory.
    pub fn new(name: String, bytes: Vec<u8>) -> FrameInput {
        FrameInput {
            name,
            begun: bytes,
            rest: Box::new(io::empty()),
            titles: Vec::new(),
            line_ends: Vec::new(),
            file: None,
            start: 0,
            hidden: Vec::new(),
        }
    }

    /// The frames that have been read so far. The last one can be truncated.
    pub fn preview(&self) -> Preview {
        FrameStream::in_memory(&self.begun)
            .with_titles(self.titles.clone())
            .with_line_ends(self.line_ends.clone())
            .within_input(self.start, self.hidden.clone())
    }

    /// Reads all of it into memory, so that its preview is complete.
    pub(in crate::query) fn read_rest(&mut self, budget: &Budget) -> io::Result<()> {
        let limit = budget.limit(Share::Connections) as u64 / 2;
        match self.rest.by_ref().take(limit).read_to_end(&mut self.begun) {
            Ok(count) if (count as u64) < limit => Ok(()),
            Ok(_) => Err(InputError::of(
                &self.name,
                "too large to look for the responses of its requests; raise --max-memory, or use kdissect list",
            )),
            Err(error) => Err(InputError::of(&self.name, error)),
        }
    }

    /// Returns its name and its frames.
    pub fn open(self, budget: &Budget) -> (String, FrameStream<Box<dyn Read>>) {
        (
            self.name,
            FrameStream::new(self.begun, self.rest)
                .with_budget(budget)
                .with_titles(self.titles)
                .with_line_ends(self.line_ends)
                .within_input(self.start, self.hidden),
        )
    }
}
