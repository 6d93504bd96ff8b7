//! The places at which a repaired message differs from the bytes of its sender.

use std::ops::Range;

use super::site::Place;
use crate::protocol::tree::Tree;

/// Bytes of a message, or of data that is decompressed from it. It is empty where bytes are missing.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Extent {
    /// The offset of the compressed data in the message, if the other two are offsets in its decompressed bytes.
    pub packed_at: Option<usize>,
    /// The offset of the first byte.
    pub start: usize,
    /// The offset after the last one.
    pub end: usize,
}

impl Extent {
    /// Bytes of the message itself.
    pub fn on_wire(range: Range<usize>) -> Extent {
        Extent { packed_at: None, start: range.start, end: range.end }
    }

    pub(super) fn at(place: Place, len: usize) -> Extent {
        match place.unpacked {
            Some((start, _)) => Extent { packed_at: Some(place.at), start, end: start + len },
            None => Extent::on_wire(place.at..place.at + len),
        }
    }

    /// The bytes at offsets as the nodes of a tree have them.
    pub fn in_tree(tree: &Tree, offsets: Range<u32>) -> Extent {
        let buffer = tree.buffer_at(offsets.start);
        let origin = buffer.map_or(0, |buffer| buffer.start);
        Extent {
            packed_at: buffer.map(|buffer| tree.nodes[buffer.node as usize].start() as usize),
            start: (offsets.start - origin) as usize,
            end: (offsets.end - origin) as usize,
        }
    }

    /// Its offsets as the nodes of a tree have them. `None` if the tree has not decompressed its data.
    pub fn offsets(self, tree: &Tree) -> Option<Range<u32>> {
        let mut origin = 0;
        if let Some(at) = self.packed_at {
            let is_from = |node: u32| tree.nodes[node as usize].start() as usize == at;
            origin = tree.buffers.iter().find(|buffer| is_from(buffer.node))?.start;
        }
        Some(origin + self.start as u32..origin + self.end as u32)
    }

    /// Its offsets in the message, or in the decompressed bytes.
    pub fn range(self) -> Range<usize> {
        self.start..self.end
    }

    /// The same after `count` bytes have been put before the message.
    pub(super) fn shifted(self, count: usize) -> Extent {
        match self.packed_at {
            Some(at) => Extent { packed_at: Some(at + count), ..self },
            None => Extent::on_wire(self.start + count..self.end + count),
        }
    }
}

/// The reason for a difference.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Cause {
    /// The size field is wrong or missing.
    Size,
    /// The message has the layout of another version.
    Version,
    /// The mistake with this index in its explanation.
    Mistake(usize),
    /// A length, a count or a checksum follows what it covers.
    Recalculated,
    /// Corrected records are compressed again.
    Compressed,
}

/// Bytes of a sender, and those that take their place.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Difference {
    /// The bytes in the faulty message.
    pub written: Extent,
    /// Those in the repaired one.
    pub meant: Extent,
    /// The reason.
    pub cause: Cause,
}

impl Difference {
    /// A difference in the message itself.
    pub fn on_wire(written: Range<usize>, meant: Range<usize>, cause: Cause) -> Difference {
        Difference { written: Extent::on_wire(written), meant: Extent::on_wire(meant), cause }
    }

    fn is_on_wire(&self) -> bool {
        self.written.packed_at.is_none() && self.meant.packed_at.is_none()
    }

    /// The same without the bytes at the end that both sides have. `None` if these are all.
    pub(super) fn without_common_end(mut self, written: &[u8], meant: &[u8]) -> Option<Difference> {
        let (old, new) = (written.get(self.written.range())?, meant.get(self.meant.range())?);
        let common = old.iter().rev().zip(new.iter().rev()).take_while(|(old, new)| old == new).count();
        self.written.end -= common;
        self.meant.end -= common;
        (old != new).then_some(self)
    }
}

/// Compressed records that a repair has changed.
#[derive(Clone, Debug)]
pub struct Unpacked {
    /// The name of the codec.
    pub codec: &'static str,
    /// The offset of the compressed data in the faulty message.
    pub written_at: usize,
    /// Its decompressed bytes.
    pub written: Vec<u8>,
    /// The corrected ones.
    pub meant: Vec<u8>,
    /// The number of bytes by which the compressed data has grown.
    pub(crate) growth: i64,
}

/// Converts offsets in a message to those in another that differs from it in places.
pub struct Shifts(Vec<(Extent, Extent)>);

impl Shifts {
    /// From the faulty message to the repaired one.
    pub fn forward(differences: &[Difference]) -> Shifts {
        Shifts::of(differences.iter().map(|difference| (difference.written, difference.meant)))
    }

    /// From the repaired message to the faulty one.
    pub fn backward(differences: &[Difference]) -> Shifts {
        Shifts::of(differences.iter().map(|difference| (difference.meant, difference.written)))
    }

    fn of(pairs: impl Iterator<Item = (Extent, Extent)>) -> Shifts {
        let mut pairs =
            Vec::from_iter(pairs.filter(|(from, to)| from.packed_at.is_some() == to.packed_at.is_some()));
        pairs.sort_by_key(|(from, to)| (from.packed_at, from.end, to.end));
        Shifts(pairs)
    }

    /// Moves bytes along with what precedes them.
    pub fn apply(&self, extent: Extent) -> Extent {
        let start = self.offset(extent.packed_at, extent.start);
        let packed_at = extent.packed_at.map(|at| self.offset(None, at));
        Extent { packed_at, start, end: start + extent.range().len() }
    }

    /// Converts an offset on the wire. One within a difference becomes the start of that.
    pub fn floor(&self, offset: usize) -> usize {
        let around =
            self.0.iter().filter(|(from, _)| from.packed_at.is_none() && from.range().contains(&offset));
        around.map(|(_, to)| to.start).min().unwrap_or_else(|| self.offset(None, offset))
    }

    fn offset(&self, packed_at: Option<usize>, offset: usize) -> usize {
        let next = self.0.partition_point(|(from, _)| (from.packed_at, from.end) <= (packed_at, offset));
        match self.0[..next].last() {
            Some((from, to)) if from.packed_at == packed_at => to.end + (offset - from.end),
            _ => offset,
        }
    }
}

/// Returns differences on the wire, in order and without overlaps, that turn `written` into `meant`.
///
/// One that lies within another is a part of that. Whatever else differs between two of them gets the cause `rest`,
/// so the result is complete whatever is given.
pub fn replacements(
    differences: &[Difference],
    written: &[u8],
    meant: &[u8],
    rest: Cause,
) -> Vec<Difference> {
    let mut known = Vec::from_iter(differences.iter().copied().filter(Difference::is_on_wire));
    known.retain(|next| next.written.end <= written.len() && next.meant.end <= meant.len());
    let is_empty_on_a_side =
        |next: &Difference| next.written.range().is_empty() || next.meant.range().is_empty();
    known.sort_by_key(|next| {
        (next.written.start, next.meant.start, !is_empty_on_a_side(next), usize::MAX - next.written.end)
    });
    known.push(Difference::on_wire(written.len()..written.len(), meant.len()..meant.len(), rest));
    let mut all = Vec::new();
    let mut written_end = 0;
    let mut meant_end = 0;
    for next in known {
        if next.written.start < written_end || next.meant.start < meant_end {
            continue;
        }
        let (old, new) = (&written[written_end..next.written.start], &meant[meant_end..next.meant.start]);
        let common = old.iter().zip(new).take_while(|(old, new)| old == new).count();
        let between = Difference::on_wire(
            written_end + common..next.written.start,
            meant_end + common..next.meant.start,
            rest,
        );
        all.extend(between.without_common_end(written, meant));
        if written[next.written.range()] != meant[next.meant.range()] {
            all.push(next);
        }
        written_end = next.written.end;
        meant_end = next.meant.end;
    }
    all
}
