//! Detection of capture files.

use std::io::{self, Cursor, Read};

use super::compression::{Decompressed, MaxWindow, is_long_window};
use super::{pcap, pcapng};

/// Whether a file that begins with these bytes is a capture, optionally compressed. A few hundred bytes are
/// enough.
pub fn is_capture(first: &[u8]) -> bool {
    // Truncated compressed data causes an error only after the bytes before it have been decompressed.
    begins_capture(first)
}

/// Detects whether a stream is a capture, optionally compressed. Reads only as much as is needed for the
/// first bytes, or the first compressed block. The returned reader starts at the beginning of the stream.
///
/// # Errors
/// Returns an error if the stream cannot be read.
pub fn recognize<R: Read>(read: R) -> io::Result<(bool, impl Read)> {
    let mut replay = Replay { read, bytes: Vec::new(), error: None };
    let is_capture = begins_capture(&mut replay);
    match replay.error {
        Some(error) => Err(error),
        None => Ok((is_capture, Cursor::new(replay.bytes).chain(replay.read))),
    }
}

/// Keeps the bytes that were read, so that they can be read again.
struct Replay<R> {
    read: R,
    bytes: Vec<u8>,
    error: Option<io::Error>,
}

/// The largest compressed block of the three formats has 4 MiB.
const MAX_REPLAY_LEN: usize = (4 << 20) + (64 << 10);

impl<R: Read> Read for Replay<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let most = buffer.len().min(MAX_REPLAY_LEN.saturating_sub(self.bytes.len()));
        match self.read.read(&mut buffer[..most]) {
            Ok(len) => {
                self.bytes.extend_from_slice(&buffer[..len]);
                Ok(len)
            }
            Err(error) if error.kind() == io::ErrorKind::Interrupted => Err(error),
            Err(error) => {
                self.error = Some(error);
                Ok(0)
            }
        }
    }
}

fn begins_capture(read: impl Read) -> bool {
    let mut head = [0; 12];
    let mut found = 0;
    let mut read = Decompressed::new(read, MaxWindow::SMALLEST);
    while found < head.len() {
        match read.read(&mut head[found..]) {
            Ok(len @ 1..) => found += len,
            Err(error) if is_long_window(&error) => return true,
            _ => break,
        }
        // 4 bytes are enough for pcap, and a live capture may have no more yet.
        if pcap::is_magic(&head[..found]) {
            return true;
        }
    }
    let head = &head[..found];
    pcap::is_magic(head) || pcapng::is_magic(head) && (head.len() < 12 || pcapng::is_byte_order(&head[8..]))
}
