//! A buffered window of a stream.

use std::io::{self, Read};

use crate::protocol::codec::record_batch::LOG_OVERHEAD;

/// The minimum number of bytes to read at once.
const CHUNK: usize = 1 << 16;

/// The buffered part of a stream.
pub(super) struct Window<R> {
    read: R,
    buffer: Vec<u8>,
    /// The number of consumed bytes in the buffer.
    done: usize,
    /// The offset in the stream of the first byte that has not been consumed.
    pos: u64,
}

impl<R: Read> Window<R> {
    pub fn new(read: R) -> Window<R> {
        Window { read, buffer: Vec::new(), done: 0, pos: 0 }
    }

    /// The offset in the stream of the next byte.
    pub fn pos(&self) -> u64 {
        self.pos
    }

    /// Returns at least `wanted` bytes without consuming them. Returns fewer only at the end of the stream.
    pub fn peek(&mut self, wanted: usize) -> io::Result<&[u8]> {
        let found = self.buffer.len() - self.done;
        if found < wanted {
            self.buffer.drain(..self.done);
            self.done = 0;
            // Grow the buffer only as bytes arrive: `wanted` comes from the input and may be wrong.
            let most = (wanted - found).max(CHUNK) as u64;
            self.read.by_ref().take(most).read_to_end(&mut self.buffer)?;
        }
        Ok(&self.buffer[self.done..])
    }

    /// Returns the next `len` bytes, which [`Window::peek`] must have returned before.
    pub fn bytes(&self, len: usize) -> &[u8] {
        self.buffer.get(self.done..self.done + len).unwrap_or_default()
    }

    /// Consumes `len` bytes, which [`Window::peek`] must have returned before.
    pub fn advance(&mut self, len: usize) {
        self.done = (self.done + len).min(self.buffer.len());
        self.pos += len as u64;
    }

    /// Consumes zeros. Returns whether the end of the stream was reached. If not, the last few remain, since a
    /// batch starts with zeros.
    pub fn skip_zeros(&mut self) -> io::Result<bool> {
        loop {
            let bytes = self.peek(2 * LOG_OVERHEAD)?;
            let (zeros, len) = (bytes.iter().take_while(|byte| **byte == 0).count(), bytes.len());
            let is_end = zeros == len && len < 2 * LOG_OVERHEAD;
            self.advance(if is_end { len } else { zeros.saturating_sub(LOG_OVERHEAD) });
            if is_end || zeros < len {
                return Ok(is_end);
            }
        }
    }

    /// Consumes the rest of the stream.
    pub fn skip_all(&mut self) -> io::Result<()> {
        loop {
            let len = self.peek(1)?.len();
            if len == 0 {
                return Ok(());
            }
            self.advance(len);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_grows_only_by_what_comes() {
        let mut window = Window::new(&b"abcdef"[..]);
        assert_eq!(window.peek(1 << 40).unwrap(), b"abcdef");
        assert!(window.buffer.capacity() < 1 << 20);
        window.advance(4);
        assert_eq!(window.pos(), 4);
        assert_eq!(window.peek(1).unwrap(), b"ef");
        window.skip_all().unwrap();
        assert_eq!(window.pos(), 6);
        assert_eq!(window.peek(1).unwrap(), b"");
    }

    #[test]
    fn zeros_end_at_something_else_or_at_the_end() {
        let mut window = Window::new(io::repeat(0).take(200_000).chain(&b"x"[..]));
        assert!(!window.skip_zeros().unwrap());
        assert_eq!(window.pos(), 200_000 - LOG_OVERHEAD as u64);
        let mut window = Window::new(io::repeat(0).take(200_000));
        assert!(window.skip_zeros().unwrap());
        assert_eq!(window.pos(), 200_000);
    }
}
