//! Dozens of walks differ only in a length or count around a long array, which shows at its end. Until then they read
//! the same values, so one of them reads a stretch of elements, and the others take over its result.

use super::{Open, Walk};
use crate::inspect::matching::repair::site::Site;

/// The way of a walk through a stretch of bytes.
pub struct Crossing<'l, 'b> {
    start: Walk<'l, 'b>,
    /// Each site that it has read, and a bit for the slot of each.
    sites: Vec<Site<'l>>,
    slots: [u64; 4],
    /// The number of structures, arrays and extents that stayed open all the way.
    depth: usize,
}

/// A crossing that used no edit and stayed within one array.
pub struct Shortcut<'l, 'b> {
    way: Crossing<'l, 'b>,
    end: Walk<'l, 'b>,
    /// The number of elements that it has begun, if the array has a count.
    elements: Option<usize>,
}

impl<'l, 'b> Crossing<'l, 'b> {
    pub fn begin(walk: &Walk<'l, 'b>) -> Crossing<'l, 'b> {
        Crossing { start: walk.clone(), sites: Vec::new(), slots: [0; 4], depth: walk.open.len() }
    }

    /// Adds the next site of the walk.
    pub fn add(&mut self, walk: &Walk<'l, 'b>, site: &Site<'l>) {
        self.depth = self.depth.min(walk.open.len());
        let (word, bit) = (&mut self.slots[site.slot() / 64], 1 << (site.slot() % 64));
        if *word & bit == 0 {
            *word |= bit;
            self.sites.push(*site);
        }
    }

    pub fn finish(mut self, end: &Walk<'l, 'b>) -> Option<Shortcut<'l, 'b>> {
        self.depth = self.depth.min(end.open.len());
        let index = self.depth.checked_sub(1)?;
        let elements = match (self.start.open[index], end.open[index]) {
            (Open::Values { left: before, .. }, Open::Values { left, .. }) => Some(before.checked_sub(left)?),
            (Open::Rest { .. }, Open::Rest { .. }) => None,
            _ => return None,
        };
        let is_plain = end.at > self.start.at
            && end.packed_at == self.start.packed_at
            && end.doubts.bits() == self.start.doubts.bits()
            && !self.concerns(&self.start);
        is_plain.then(|| Shortcut { way: self, end: end.clone(), elements })
    }

    /// Whether an edit of a walk can apply to any of its sites.
    fn concerns(&self, walk: &Walk<'l, 'b>) -> bool {
        walk.has_edit(|edit| {
            edit.reaches.any(|reach| self.sites.iter().any(|site| reach.covers(&edit.site, site)))
        })
    }
}

impl<'l, 'b> Shortcut<'l, 'b> {
    /// Moves a walk to its end, if that would read the same values on the way.
    pub fn take(&self, walk: &mut Walk<'l, 'b>) -> Option<()> {
        let Shortcut { way: Crossing { start, depth, .. }, end, .. } = self;
        let own_depth = walk.open.len().checked_sub(start.open.len() - depth).filter(|depth| *depth > 0)?;
        let is_alike = walk.place() == start.place()
            && walk.site()?.id() == start.site()?.id()
            && walk.inner_position(own_depth) == start.inner_position(*depth)
            && walk.entry.reads_like(&start.entry)
            && walk.doubts.bits() == start.doubts.bits()
            && !self.way.concerns(walk);
        let last_offset = end.at + walk.growth.unsigned_abs() as usize;
        let mut outer =
            walk.open[..own_depth].iter().rev().take_while(|open| !matches!(open, Open::Unpacked { .. }));
        if !is_alike || outer.any(|open| matches!(open, Open::Extent(extent) if extent.ends_by(last_offset)))
        {
            return None;
        }
        match &mut walk.open[own_depth - 1] {
            Open::Values { left, .. } => *left = left.checked_sub(self.elements?).filter(|left| *left > 0)?,
            Open::Rest { .. } => {}
            _ => return None,
        }
        walk.open.truncate(own_depth);
        let growth = walk.growth - start.growth;
        walk.open.extend(end.open[*depth..].iter().map(|open| match *open {
            Open::Extent(extent) => Open::Extent(extent.grown(growth)),
            other => other,
        }));
        walk.at = end.at;
        walk.evidence += end.evidence - start.evidence;
        walk.structure += end.structure - start.structure;
        if end.surprise > start.surprise {
            walk.surprise = walk.surprise.max(end.surprise);
        }
        walk.visits += end.visits - start.visits;
        walk.elements += end.elements - start.elements;
        walk.digest = walk.digest.wrapping_add(end.digest.wrapping_sub(start.digest));
        walk.earlier = end.earlier;
        walk.context = end.context;
        walk.entry.catch_up(&end.entry);
        Some(())
    }
}
