//! Reads the frames of an input one at a time, since it may exceed memory or be endless.

use std::collections::VecDeque;
use std::io::{self, Read};
use std::ops::Range;

use super::conversation::split::{Window, WindowEnd};
use super::conversation::{AHEAD, Extent, Needed};
use super::titles::Title;
use crate::protocol::decode::Frame;
use crate::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size};
use crate::support::budget::Budget;

/// The maximum number of bytes to read of a frame with any budget. The offsets in a tree have 31 bits.
const MAX_FRAME_LEN: usize = 2047 << 20;
/// The minimum number of bytes to read at once.
const CHUNK: usize = 1 << 16;

/// Reads frames one at a time.
pub struct FrameStream<R> {
    read: R,
    budget: Budget,
    buffer: Vec<u8>,
    /// The number of bytes of the buffer that belong to earlier frames.
    done: usize,
    /// The offset in the input of the first byte of the buffer.
    start: u64,
    /// The number of bytes of the last returned frame: in the buffer, and still to be skipped in the input.
    current: usize,
    left: u64,
    /// The number of bytes after that frame that belong to its message, although its size field leaves them out.
    rest: usize,
    /// Whether the size field of that frame is invalid.
    has_bad_size: bool,
    /// Whether the end of the input has been reached.
    is_over: bool,
    /// The offsets at which the lines of a text end.
    line_ends: Vec<usize>,
    /// The titles of the next frames.
    pub(crate) titles: VecDeque<Title>,
    /// The offset of its first byte, if it is a part of an input.
    origin: u64,
    /// The offsets of the bytes that this input hides.
    pub(crate) hidden: Vec<Range<usize>>,
}

/// A frame of a stream.
pub struct Streamed<'f> {
    /// The frame.
    pub frame: Frame<'f>,
    /// The input from the first byte of the frame, as far as it has been read.
    pub following: &'f [u8],
    /// The offset of its first byte in the input.
    pub offset: u64,
    /// Whether the frame is the last one.
    pub is_last: bool,
    /// Whether the size field is invalid, so that no further frames can be found.
    pub is_lost: bool,
}

impl FrameStream<io::Empty> {
    /// Creates a stream of a copy of some bytes.
    pub fn in_memory(bytes: &[u8]) -> Self {
        FrameStream { is_over: true, ..FrameStream::new(bytes.to_vec(), io::empty()) }
    }
}

impl<R: Read> FrameStream<R> {
    /// Creates a stream for an input whose first bytes have already been read.
    pub fn new(begun: Vec<u8>, read: R) -> FrameStream<R> {
        FrameStream {
            read,
            budget: Budget::default(),
            buffer: begun,
            done: 0,
            start: 0,
            current: 0,
            left: 0,
            rest: 0,
            has_bad_size: false,
            is_over: false,
            line_ends: Vec::new(),
            titles: VecDeque::new(),
            origin: 0,
            hidden: Vec::new(),
        }
    }

    /// Sets the titles that say what its frames are.
    #[must_use]
    pub fn with_titles(self, titles: Vec<Title>) -> FrameStream<R> {
        FrameStream { titles: titles.into(), ..self }
    }

    /// Sets the offsets at which the lines of its text end.
    #[must_use]
    pub fn with_line_ends(self, line_ends: Vec<usize>) -> FrameStream<R> {
        FrameStream { line_ends, ..self }
    }

    /// Makes it the part of an input that begins at `origin`. That input hides the bytes at the offsets `hidden`.
    #[must_use]
    pub(crate) fn within_input(self, origin: u64, hidden: Vec<Range<usize>>) -> FrameStream<R> {
        FrameStream { origin, hidden, ..self }
    }

    /// Whether no frame has been read, and the input has at most `most` bytes. They are then all in memory.
    pub(crate) fn is_whole(&mut self, most: usize) -> io::Result<bool> {
        if self.start > 0 || self.done > 0 || self.current > 0 {
            return Ok(false);
        }
        self.fill(most.saturating_add(1))?;
        Ok((1..=most).contains(&self.buffer.len()))
    }

    /// Returns the [whole](FrameStream::is_whole) input as a frame without a size field.
    pub(crate) fn take_whole(&mut self) -> Streamed<'_> {
        self.current = self.buffer.len();
        let frame = Frame::unsized_bytes(&self.buffer);
        Streamed { frame, following: frame.bytes, offset: self.origin, is_last: true, is_lost: false }
    }

    /// Sets the budget, half of which a frame may take.
    #[must_use]
    pub fn with_budget(self, budget: &Budget) -> FrameStream<R> {
        FrameStream { budget: budget.clone(), ..self }
    }

    /// Goes on to the next frame. Returns `false` at the end of the input.
    pub(crate) fn advance(&mut self) -> io::Result<bool> {
        self.done += std::mem::take(&mut self.current);
        self.skip_left()?;
        self.fill(AHEAD)?;
        Ok(self.done < self.buffer.len())
    }

    /// Whether nothing but a line break follows the last frame, as when `echo` or an editor has written the file.
    pub(crate) fn ends_with_line_break(&self) -> bool {
        self.is_over && matches!(self.buffer[self.done + self.current..], [b'\n'] | [b'\r', b'\n'])
    }

    /// Lets `decide` look at the next bytes, and reads more of them until it has enough.
    pub(crate) fn look<T>(
        &mut self,
        mut decide: impl FnMut(Window<'_>) -> Result<T, Needed>,
    ) -> io::Result<T> {
        loop {
            match decide(self.window()) {
                Ok(decision) => return Ok(decision),
                Err(Needed(len)) => self.fill(len.min(self.max_len() + 1))?,
            }
        }
    }

    fn max_len(&self) -> usize {
        MAX_FRAME_LEN.min(self.budget.bytes() / 2)
    }

    fn window(&self) -> Window<'_> {
        let unread = &self.buffer[self.done..];
        let (bytes, end) = match unread.split_at_checked(self.max_len()) {
            Some((bytes, [_, ..])) => (bytes, WindowEnd::Limit),
            _ if self.is_over => (unread, WindowEnd::Input),
            _ => (unread, WindowEnd::Buffer),
        };
        Window { bytes, offset: (self.start as usize).wrapping_add(self.done), breaks: &self.line_ends, end }
    }

    /// Takes the message that the next bytes begin with. Those that its size field leaves out stay apart, since a
    /// receiver does not get them, and are [taken](FrameStream::take_rest) next.
    pub(crate) fn take(&mut self, extent: Extent) {
        self.end_frame_after(extent.frame_len);
        self.rest = extent.left_out();
        let Window { bytes, end, .. } = self.window();
        if extent.len.is_some() || extent.frame_len < bytes.len() || end == WindowEnd::Input {
            return;
        }
        match extent.frame(bytes).size() {
            Some(size) if bad_size(bytes, MIN_RESPONSE_SIZE).is_none() => {
                self.left = 4 + size as u64 - extent.frame_len as u64;
            }
            _ => self.has_bad_size = true,
        }
        if self.left > 0 {
            self.budget.report("the end of a large frame was skipped");
        }
    }

    /// The frame that was read last.
    pub(crate) fn current(&self) -> Streamed<'_> {
        let following = &self.buffer[self.done..];
        let is_last =
            self.is_over && self.current == following.len() || self.rest == 0 && self.ends_with_line_break();
        Streamed {
            frame: Frame { bytes: &following[..self.current], sized: true },
            following,
            offset: self.origin + self.start + self.done as u64,
            is_last,
            is_lost: self.has_bad_size && !is_last,
        }
    }

    /// Lets the next frame begin `len` bytes after the start of the last one, whatever its size field says.
    pub fn end_frame_after(&mut self, len: usize) {
        self.current = len.min(self.buffer.len() - self.done);
        self.left = 0;
        self.rest = 0;
        self.has_bad_size = false;
    }

    /// Advances to the bytes of the last message that its size field leaves out. Returns whether there are any.
    pub(crate) fn take_rest(&mut self) -> bool {
        if self.rest == 0 {
            return false;
        }
        self.done += self.current;
        self.end_frame_after(self.rest);
        true
    }

    /// Skips the rest of a frame that exceeded the budget.
    fn skip_left(&mut self) -> io::Result<()> {
        let here = (self.buffer.len() - self.done) as u64;
        let skipped = here.min(self.left);
        self.done += skipped as usize;
        self.left -= skipped;
        if self.left > 0 {
            let skipped = io::copy(&mut self.read.by_ref().take(self.left), &mut io::sink())?;
            self.start += skipped;
            self.left = 0;
        }
        Ok(())
    }

    /// Reads until the buffer has `wanted` bytes or the input ends.
    fn fill(&mut self, wanted: usize) -> io::Result<()> {
        if self.buffer.len() - self.done >= wanted || self.is_over {
            return Ok(());
        }
        self.buffer.drain(..self.done);
        self.start += std::mem::take(&mut self.done) as u64;
        while self.buffer.len() < wanted && !self.is_over {
            // Grow the buffer only as bytes arrive: `wanted` comes from the input and may be wrong.
            let step = (wanted - self.buffer.len()).clamp(CHUNK, self.buffer.len().max(CHUNK));
            self.buffer.reserve_exact(step);
            self.is_over = self.read.by_ref().take(step as u64).read_to_end(&mut self.buffer)? < step;
        }
        Ok(())
    }
}
