//! Buffers for decompressed bytes.

use super::{Buffer, Tree};

impl Tree {
    /// Returns memory for decompressing the bytes at `start`, and the maximum number of decompressed bytes.
    /// The maximum is 0 if the limit for the message was reached before.
    pub(crate) fn expansion(&mut self, start: usize) -> (Vec<u8>, usize) {
        if !self.may_expand(start) {
            return (Vec::new(), 0);
        }
        let mut bytes = self.spare.pop().unwrap_or_default();
        bytes.clear();
        (bytes, self.next_buffer().1)
    }

    /// Starts a buffer: the following nodes refer to `len` bytes decompressed from those of the node `mark`,
    /// which must have just been opened. Returns the offset of the first byte.
    pub(crate) fn begin_buffer(&mut self, codec: &'static str, mark: usize, len: usize) -> usize {
        self.make_room_for(len);
        let start = self.next_buffer().0;
        let (len, node, bytes) = (len as u32, mark as u32, Vec::new());
        self.buffers.push(Buffer { codec, start, len, node, bytes });
        start as usize
    }

    /// Ends the buffer that starts at `start`, and stores its bytes.
    pub(crate) fn end_buffer(&mut self, start: usize, bytes: Vec<u8>) {
        let found = self.buffers.binary_search_by_key(&(start as u32), |buffer| buffer.start);
        if let Ok(found) = found {
            self.keep_buffer(found, bytes);
        }
    }
}
