//! The end of the data delivered last in each stream, for comparison with retransmissions.

use super::receiver::{ConnectionId, Flow};

/// The number of bytes kept of each stream: one packet on most networks. Keeping more would require copying
/// every segment. Differences are worth reporting, since they are a sign of middleboxes or attacks.
const KEPT: usize = 1536;
/// The maximum number of streams. The oldest entry is replaced by the next stream. The first copy of
/// the data is used either way, so only a note about a retransmission depends on it.
const MAX_STREAMS: usize = 1024;

/// The index of a stream's entry, unless another stream has replaced it.
#[derive(Clone, Copy, Default)]
pub(super) struct Slot(u16);

/// The end of the last delivered segment of each recent stream.
#[derive(Default)]
pub(super) struct RecentBytes {
    streams: Vec<Recent>,
    /// The entry that is replaced next.
    next: usize,
}

struct Recent {
    stream: (ConnectionId, Flow),
    bytes: Vec<u8>,
    /// The position of the first byte.
    at: i64,
}

impl RecentBytes {
    /// Stores the end of a segment.
    #[inline]
    pub fn keep(&mut self, stream: (ConnectionId, Flow), slot: &mut Slot, at: i64, bytes: &[u8]) {
        let skipped = bytes.len().saturating_sub(KEPT);
        let is_own = self.streams.get(usize::from(slot.0)).is_some_and(|recent| recent.stream == stream);
        if !is_own {
            *slot = self.take_slot(stream);
        }
        let recent = &mut self.streams[usize::from(slot.0)];
        recent.bytes.clear();
        recent.bytes.extend_from_slice(&bytes[skipped..]);
        recent.at = at + skipped as i64;
    }

    #[cold]
    fn take_slot(&mut self, stream: (ConnectionId, Flow)) -> Slot {
        let place = if self.streams.len() < MAX_STREAMS {
            self.streams.push(Recent { stream, bytes: Vec::new(), at: 0 });
            self.streams.len() - 1
        } else {
            self.next = (self.next + 1) % MAX_STREAMS;
            self.streams[self.next].stream = stream;
            self.next
        };
        Slot(place as u16)
    }

    /// If a retransmission differs from the stored bytes, returns the position and length of the overlap.
    pub fn difference(
        &self,
        stream: (ConnectionId, Flow),
        slot: Slot,
        at: i64,
        bytes: &[u8],
    ) -> Option<(i64, usize)> {
        let recent = self.streams.get(usize::from(slot.0)).filter(|recent| recent.stream == stream)?;
        let start = at.max(recent.at);
        let end = (at + bytes.len() as i64).min(recent.at + recent.bytes.len() as i64);
        if start >= end {
            return None;
        }
        let first_copy = &recent.bytes[(start - recent.at) as usize..(end - recent.at) as usize];
        let copy = &bytes[(start - at) as usize..(end - at) as usize];
        (first_copy != copy).then_some((start, copy.len()))
    }
}
