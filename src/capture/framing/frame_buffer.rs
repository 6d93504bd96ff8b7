//! The buffer for a frame that arrives in several parts.

use super::framer::Examinations;
use crate::capture::packet_runs::PacketRuns;
use crate::capture::tcp::PacketRef;

/// Consecutive bytes of a frame without a gap.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Piece {
    /// The offset in the frame.
    pub at: u64,
    /// The offset in the buffer.
    pub start: usize,
    pub length: usize,
}

/// The maximum number of pieces. Each one takes more memory than the few bytes that it can have. Only the
/// first piece is decoded.
const MAX_PIECES: usize = 1 << 16;

/// The minimum capacity for large frames, in bytes. Most allocators use a separate memory mapping from this
/// size on, which grows without copying and is returned as a whole. Smaller blocks fragment the heap.
const OWN_MAPPING: usize = 160 << 10;

/// The part of a frame received so far.
#[derive(Default)]
#[repr(C)]
pub(super) struct FrameBuffer {
    /// The offset of the next byte in the frame, including gaps.
    pub at: u64,
    pub bytes: Vec<u8>,
    pub pieces: Vec<Piece>,
    pub not_kept: u64,
    pub packet: Option<(PacketRef, PacketRef)>,
    /// Whether further bytes of the frame are dropped.
    is_full: bool,
    /// The packets between the first and the last one.
    pub between: PacketRuns,
    pub examinations: Examinations,
}

impl FrameBuffer {
    pub fn is_empty(&self) -> bool {
        self.at == 0
    }

    /// Whether bytes are missing.
    pub fn has_gap(&self) -> bool {
        self.bytes.len() as u64 + self.not_kept < self.at
    }

    /// Appends bytes. Those beyond the first `kept` bytes of the frame are only counted.
    pub fn push(&mut self, bytes: &[u8], packet: PacketRef, kept: u64) {
        if bytes.is_empty() {
            return;
        }
        if let Some((first, last)) = self.packet
            && last.number != first.number
            && last.number != packet.number
        {
            self.between.add(last.number);
            if self.is_full {
                self.between.join();
            }
        }
        self.packet = Some((self.packet.map_or(packet, |(first, _)| first), packet));
        let room = kept.saturating_sub(self.at).min(bytes.len() as u64) as usize;
        let follows = self.pieces.last().is_some_and(|piece| piece.at + piece.length as u64 == self.at);
        let full = self.is_full || !follows && self.pieces.len() == MAX_PIECES;
        let taken = if full { &[] } else { &bytes[..room] };
        match self.pieces.last_mut().filter(|_| follows) {
            Some(piece) => piece.length += taken.len(),
            None if taken.is_empty() => {}
            None => self.pieces.push(Piece { at: self.at, start: self.bytes.len(), length: taken.len() }),
        }
        let wanted = self.bytes.len() + taken.len();
        if wanted > self.bytes.capacity() {
            let least = if wanted > OWN_MAPPING / 4 { OWN_MAPPING } else { 0 };
            // Never more than the frame needs, since doubling would leave up to half of the buffer unused.
            let most = usize::try_from(kept).unwrap_or(usize::MAX);
            let room = (wanted + wanted / 2).max(least).min(most).max(wanted);
            self.bytes.reserve_exact(room - self.bytes.len());
        }
        self.bytes.extend_from_slice(taken);
        self.not_kept += (bytes.len() - taken.len()) as u64;
        self.at += bytes.len() as u64;
    }

    /// Ends a frame without gaps after `len` bytes, and returns those after them.
    pub fn split_off(&mut self, len: usize) -> Vec<u8> {
        self.at = len as u64;
        self.pieces.clear();
        self.bytes.split_off(len)
    }

    /// Skips missing bytes.
    pub fn skip(&mut self, length: u64) {
        self.at += length;
    }

    /// Prepares for the next frame. Up to `reused` bytes of the buffer are kept allocated.
    pub fn clear(&mut self, reused: usize) {
        self.bytes.clear();
        self.bytes.shrink_to(reused);
        self.pieces.clear();
        self.pieces.shrink_to(64);
        self.at = 0;
        self.not_kept = 0;
        self.packet = None;
        self.between.clear();
        self.examinations = Examinations::default();
        self.is_full = false;
    }

    /// The allocated memory, in bytes.
    pub fn memory(&self) -> usize {
        self.bytes.capacity() + self.pieces.capacity() * size_of::<Piece>() + self.between.memory()
    }

    /// Keeps only the first `kept` bytes of the frame and frees the other memory. Returns whether bytes were
    /// dropped.
    pub fn truncate(&mut self, kept: usize) -> bool {
        let is_more = self.bytes.len() > kept;
        if is_more {
            self.not_kept += (self.bytes.len() - kept) as u64;
            self.bytes.truncate(kept);
            self.pieces.retain(|piece| piece.start < kept);
            if let Some(last) = self.pieces.last_mut() {
                last.length = last.length.min(kept - last.start);
            }
            self.is_full = true;
            self.between.join();
        }
        self.bytes.shrink_to_fit();
        self.pieces.shrink_to_fit();
        is_more
    }
}
