//! How views emphasize a byte, a gap or a value because of the [marks](ByteMarks) of its message.

use std::ops::Range;

use crate::capture::diagnosis::ByteMarks;
use crate::protocol::layout::Kind;
use crate::protocol::tree::Tree;
use crate::render::theme::Role;

/// Why something stands out, or recedes. The viewer of HTML pages has the same numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Emphasis {
    /// It has a mistake.
    Wrong = 1,
    /// A repair has changed it.
    Changed = 2,
    /// It was read from the wrong place.
    Misread = 3,
}

impl Emphasis {
    /// The role of bytes with it.
    pub fn of_bytes(self) -> Role {
        match self {
            Emphasis::Wrong => Role::WrongBytes,
            Emphasis::Changed => Role::ChangedBytes,
            Emphasis::Misread => Role::Misread,
        }
    }

    /// The role of a value with it.
    pub fn of_value(self) -> Role {
        match self {
            Emphasis::Wrong => Role::Diagnostic,
            Emphasis::Changed => Role::Added,
            Emphasis::Misread => Role::Misread,
        }
    }
}

impl ByteMarks {
    /// The ranges that stand out, and why.
    fn prominent(&self) -> [(Emphasis, &[Range<u32>]); 2] {
        [(Emphasis::Wrong, &self.wrong[..]), (Emphasis::Changed, &self.changed[..])]
    }

    /// All ranges. Of those that overlap, the later one counts.
    pub(crate) fn ranges(&self) -> impl Iterator<Item = (Emphasis, &Range<u32>)> {
        let lists = [(Emphasis::Misread, &self.misread[..])].into_iter().chain(self.prominent());
        lists.flat_map(|(emphasis, ranges)| ranges.iter().map(move |range| (emphasis, range)))
    }

    /// The emphasis of the byte at an offset.
    pub fn at(&self, offset: u32) -> Option<Emphasis> {
        self.within(offset..offset + 1).or(self.is_misread(offset).then_some(Emphasis::Misread))
    }

    /// The emphasis of the gap before an offset, if bytes are missing there or have been removed.
    pub fn before(&self, offset: u32) -> Option<Emphasis> {
        let has_gap = |ranges: &[Range<u32>]| {
            ranges.binary_search_by_key(&(offset, offset), |range| (range.start, range.end)).is_ok()
        };
        self.prominent().into_iter().find(|(_, ranges)| has_gap(ranges)).map(|(emphasis, _)| emphasis)
    }

    /// Whether any byte of a field is wrong or changed. One that was read from the rest of another's mistake is only
    /// misread.
    pub(crate) fn of_field(&self, bytes: Range<u32>) -> Option<Emphasis> {
        let next = self.wrong.get(self.wrong.partition_point(|range| range.end <= bytes.start));
        if next.is_some_and(|range| range.start < bytes.start) && self.is_misread(bytes.start) {
            return None;
        }
        self.within(bytes)
    }

    /// Whether any of some bytes is wrong or changed.
    fn within(&self, bytes: Range<u32>) -> Option<Emphasis> {
        let overlaps = |ranges: &[Range<u32>]| {
            let later = &ranges[ranges.partition_point(|range| range.end <= bytes.start)..];
            later.iter().take_while(|range| range.start < bytes.end).any(|range| !range.is_empty())
        };
        self.prominent().into_iter().find(|(_, ranges)| overlaps(ranges)).map(|(emphasis, _)| emphasis)
    }

    /// The emphasis of a node's value. That of an array is its count, which its first bytes have.
    #[inline]
    pub fn of_node(&self, tree: &Tree, index: usize) -> Option<Emphasis> {
        if self.is_empty() {
            return None;
        }
        let node = &tree.nodes[index];
        if node.kind() == Kind::Diagnostic || node.is_empty() {
            return None;
        }
        if tree.is_leaf(index)
            && let Some(emphasis) = self.of_field(node.start()..node.stop())
        {
            return Some(emphasis);
        }
        let has_value = super::tree::has_value(node.kind()) && node.kind() != Kind::Struct;
        (has_value && self.is_misread(node.start())).then_some(Emphasis::Misread)
    }

    /// The offset of the first byte or gap that stands out.
    pub fn first(&self) -> Option<u32> {
        self.wrong.first().or(self.changed.first()).map(|range| range.start)
    }

    /// Splits runs of one color, each given by its end, where marks begin or end. Marked bytes get their own roles.
    pub(crate) fn recolor(&self, runs: Vec<(u32, Role)>) -> Vec<(u32, Role)> {
        if self.is_empty() {
            return runs;
        }
        let len = runs.last().map_or(0, |(end, _)| *end);
        let edges = self.ranges().flat_map(|(_, range)| [range.start, range.end]);
        let mut ends = Vec::from_iter(edges.chain(runs.iter().map(|(end, _)| *end)));
        ends.retain(|end| (1..=len).contains(end));
        ends.sort_unstable();
        ends.dedup();
        let role = |last: u32| match self.at(last) {
            Some(emphasis) => emphasis.of_bytes(),
            None => runs[runs.partition_point(|(end, _)| *end <= last)].1,
        };
        ends.into_iter().map(|end| (end, role(end - 1))).collect()
    }
}
