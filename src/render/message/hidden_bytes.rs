//! The bytes of a message that a view must not show.

use std::ops::Range;

use crate::render::View;

/// The secret bytes of a frame and of the data that was decompressed from it. Empty if secrets are shown.
pub struct HiddenBytes {
    /// In ascending order.
    ranges: Vec<Range<usize>>,
}

impl HiddenBytes {
    pub fn of(view: View<'_>) -> HiddenBytes {
        let ranges =
            if view.show_secrets { Vec::new() } else { view.tree.all_secret_ranges(view.frame.bytes) };
        HiddenBytes { ranges }
    }

    pub fn is_empty(&self) -> bool {
        self.ranges.is_empty()
    }

    /// The numbers of the secrets that have any of these bytes.
    pub fn secrets_in(&self, bytes: &Range<u32>) -> Range<usize> {
        if bytes.is_empty() {
            return 0..0;
        }
        let first = self.ranges.partition_point(|range| range.end <= bytes.start as usize);
        first..self.ranges.partition_point(|range| range.start < bytes.end as usize)
    }

    /// Whether the byte at an offset, as nodes have them, is hidden.
    pub fn contains(&self, at: usize) -> bool {
        let next = self.ranges.partition_point(|range| range.end <= at);
        self.ranges.get(next).is_some_and(|range| range.contains(&at))
    }
}
