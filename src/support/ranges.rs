//! Sets of offsets, as ranges in ascending order that do not overlap.

use std::ops::Range;

/// The union of ranges in any order.
pub(crate) fn merged(ranges: impl IntoIterator<Item = Range<usize>>) -> Vec<Range<usize>> {
    let mut ranges = Vec::from_iter(ranges.into_iter().filter(|range| !range.is_empty()));
    ranges.sort_unstable_by_key(|range| range.start);
    ranges.dedup_by(|next, last| {
        let is_one = next.start <= last.end;
        if is_one {
            last.end = last.end.max(next.end);
        }
        is_one
    });
    ranges
}

/// The parts of a set that lie within `bounds`.
pub(crate) fn within(set: &[Range<usize>], bounds: Range<usize>) -> impl Iterator<Item = Range<usize>> {
    let Range { start, end } = bounds;
    let first = set.partition_point(|range| range.end <= start);
    let touching = set[first..].iter().take_while(move |range| range.start < end);
    touching.map(move |range| range.start.max(start)..range.end.min(end)).filter(|part| !part.is_empty())
}

/// Whether a set has an offset within `bounds`.
pub(crate) fn overlaps(set: &[Range<usize>], bounds: Range<usize>) -> bool {
    within(set, bounds).next().is_some()
}

/// The offsets of a set that `holes` lacks.
pub(crate) fn without(set: &[Range<usize>], holes: &[Range<usize>]) -> Vec<Range<usize>> {
    let mut left = Vec::new();
    for range in set {
        let mut start = range.start;
        for hole in within(holes, range.clone()) {
            left.push(start..hole.start);
            start = hole.end;
        }
        left.push(start..range.end);
    }
    left.retain(|range| !range.is_empty());
    left
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_behave_as_sets() {
        let set = merged([8..12, 0..3, 5..5, 2..4, 12..14]);
        assert_eq!(set, [0..4, 8..14]);
        assert_eq!(Vec::from_iter(within(&set, 3..9)), [3..4, 8..9]);
        assert!(overlaps(&set, 7..9) && !overlaps(&set, 4..8) && !overlaps(&set, 9..9));
        assert_eq!(without(&set, &[0..1, 3..9, 10..11]), [1..3, 9..10, 11..14]);
    }
}
