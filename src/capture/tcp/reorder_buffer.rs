//! Segments that arrived before the data preceding them.

use std::collections::BTreeMap;

use super::receiver::PacketRef;
use crate::capture::Time;

/// Buffered bytes of a segment.
pub(super) struct Piece {
    pub bytes: Box<[u8]>,
    pub packet: PacketRef,
}

/// A range of bytes that were on the wire but not captured, since their packet was truncated.
#[derive(Clone, Copy)]
struct Cut {
    end: i64,
    packet: PacketRef,
}

/// The estimated memory for a piece in addition to its bytes: the allocation, and an entry in the map, whose
/// nodes are half full.
pub(super) const OVERHEAD: usize = 128;

/// Buffered pieces by position, without overlap.
#[derive(Default)]
pub(super) struct ReorderBuffer {
    pieces: BTreeMap<i64, Piece>,
    cuts: BTreeMap<i64, Cut>,
    /// The number of bytes in all pieces.
    bytes: usize,
}

impl ReorderBuffer {
    pub fn is_empty(&self) -> bool {
        self.pieces.is_empty() && self.cuts.is_empty()
    }

    /// The number of pieces and truncated ranges.
    pub fn len(&self) -> usize {
        self.pieces.len() + self.cuts.len()
    }

    /// The memory that it takes, in bytes.
    pub fn cost(&self) -> usize {
        self.bytes + self.len() * OVERHEAD
    }

    /// The position of the first buffered byte.
    pub fn first(&self) -> Option<i64> {
        self.pieces.first_key_value().map(|(at, _)| *at)
    }

    /// The time of the first piece or truncated range.
    pub fn first_time(&self) -> Option<Time> {
        let piece = self.pieces.values().next().map(|piece| piece.packet);
        piece.or(self.cuts.values().next().map(|cut| cut.packet))?.time
    }

    /// The position after the last piece or truncated range.
    pub fn end(&self) -> Option<i64> {
        let piece = self.pieces.last_key_value().map(|(at, piece)| at + piece.bytes.len() as i64);
        piece.max(self.cuts.values().next_back().map(|cut| cut.end))
    }

    /// Removes the piece at a position.
    pub fn take(&mut self, at: i64) -> Option<Piece> {
        let piece = self.pieces.remove(&at)?;
        self.bytes -= piece.bytes.len();
        Some(piece)
    }

    /// The end and the packet of the truncated range that contains `at`. Ranges before it are removed.
    pub fn cut_at(&mut self, at: i64) -> Option<(i64, PacketRef)> {
        while let Some((start, cut)) = self.cuts.first_key_value() {
            if *start > at {
                return None;
            }
            if cut.end > at {
                return Some((cut.end, cut.packet));
            }
            self.cuts.pop_first();
        }
        None
    }

    /// The position of the first truncated range.
    pub fn first_cut(&self) -> Option<i64> {
        self.cuts.first_key_value().map(|(at, _)| *at)
    }

    /// Adds a truncated range.
    pub fn cut(&mut self, start: i64, end: i64, packet: PacketRef) {
        let longest = self.cuts.get(&start).is_none_or(|cut| cut.end < end);
        if start < end && longest {
            self.cuts.insert(start, Cut { end, packet });
        }
    }

    /// Adds the bytes that are not buffered yet. Calls `differs` with the position and length of each overlap
    /// whose bytes are different.
    pub fn insert(
        &mut self,
        mut at: i64,
        mut bytes: &[u8],
        packet: PacketRef,
        mut differs: impl FnMut(i64, usize),
    ) {
        while !bytes.is_empty() {
            let before = self.pieces.range(..=at).next_back();
            let covered = before.filter(|(start, piece)| *start + piece.bytes.len() as i64 > at);
            let taken = if let Some((start, piece)) = covered {
                let first_copy = &piece.bytes[(at - start) as usize..];
                let overlap = first_copy.len().min(bytes.len());
                if first_copy[..overlap] != bytes[..overlap] {
                    differs(at, overlap);
                }
                overlap
            } else {
                let following = self.pieces.range(at..).next().map(|(start, _)| (start - at) as usize);
                let free = following.unwrap_or(bytes.len()).min(bytes.len());
                self.pieces.insert(at, Piece { bytes: bytes[..free].into(), packet });
                self.bytes += free;
                free
            };
            at += taken as i64;
            bytes = &bytes[taken..];
        }
    }

    /// Removes the data from `end` on. Returns the number of bytes removed.
    pub fn truncate(&mut self, end: i64) -> usize {
        let mut dropped = 0;
        while let Some(entry) = self.pieces.last_entry() {
            let start = *entry.key();
            if start + entry.get().bytes.len() as i64 <= end {
                break;
            }
            let piece = entry.remove();
            self.bytes -= piece.bytes.len();
            dropped += piece.bytes.len();
            if start < end {
                let kept = &piece.bytes[..(end - start) as usize];
                dropped -= kept.len();
                self.bytes += kept.len();
                self.pieces.insert(start, Piece { bytes: kept.into(), packet: piece.packet });
            }
        }
        self.cuts.retain(|start, _| *start < end);
        for cut in self.cuts.values_mut() {
            cut.end = cut.end.min(end);
        }
        dropped
    }
}
