//! The bytes of a message that views emphasize because of a mistake.

use std::ops::Range;

use crate::inspect::matching::repair::Repaired;
use crate::protocol::tree::Tree;

/// Ranges of offsets as the nodes of a tree have them, so also in decompressed bytes. Each list is in the order of
/// their starts. An empty range is the gap before its offset, where bytes are missing or have been removed.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ByteMarks {
    /// The bytes with a mistake. Without a known cause, those at which decoding stopped.
    pub wrong: Vec<Range<u32>>,
    /// The values that were read from the wrong place because of a mistake. Each range has whole leaves.
    pub misread: Vec<Range<u32>>,
    /// The bytes of a repaired message that differ from those of its sender.
    pub changed: Vec<Range<u32>>,
}

impl ByteMarks {
    /// Those of a sound message.
    pub const NONE: &'static ByteMarks =
        &ByteMarks { wrong: Vec::new(), misread: Vec::new(), changed: Vec::new() };

    /// The marks of a repaired message that has been decoded into `tree`.
    pub fn of_repaired(repaired: &Repaired, tree: &Tree) -> ByteMarks {
        let changed = repaired.differences.iter().filter_map(|difference| difference.meant.offsets(tree));
        ByteMarks { changed: in_order(changed), ..ByteMarks::default() }
    }

    /// Whether nothing is marked.
    pub fn is_empty(&self) -> bool {
        self.wrong.is_empty() && self.misread.is_empty() && self.changed.is_empty()
    }

    /// Whether the byte at an offset was read as a part of another value than it is.
    pub fn is_misread(&self, offset: u32) -> bool {
        let next = self.misread.partition_point(|range| range.end <= offset);
        self.misread.get(next).is_some_and(|range| range.start <= offset)
    }
}

/// Sorts ranges, and joins those that overlap or touch. A gap at the edge of other bytes stays one of its own.
pub(super) fn in_order(ranges: impl Iterator<Item = Range<u32>>) -> Vec<Range<u32>> {
    let mut ranges = Vec::from_iter(ranges);
    ranges.sort_by_key(|range| (range.start, range.end));
    ranges.dedup_by(|next, last| {
        let are_adjacent = next.start == last.end && Range::is_empty(next) == Range::is_empty(last);
        let is_one = next.start < last.end || are_adjacent;
        if is_one {
            last.end = last.end.max(next.end);
        }
        is_one
    });
    ranges
}
