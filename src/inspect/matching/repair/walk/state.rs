//! What the search compares of two walks at the same offset.

use std::hash::{BuildHasher, Hash, Hasher};

use foldhash::fast::FixedState;

use super::{Open, Walk};
use crate::inspect::matching::repair::site::{Site, SiteKind};
use crate::inspect::matching::repair::values::{Read, Value};
use crate::protocol::layout::value;

/// The number of bytes of a content that tell it from others.
const HASHED: usize = 16;

impl<'l, 'b> Walk<'l, 'b> {
    /// A hash of the place in the layout. Apart from their habits, walks that agree in it and in their offset will read
    /// the same values.
    pub fn position(&self) -> u64 {
        self.position_with(0, Some(self.growth))
    }

    /// The same, whatever their edits have added or removed.
    pub fn position_as_written(&self) -> u64 {
        self.position_with(0, None)
    }

    /// The same within the first `depth` things that are open.
    pub(super) fn inner_position(&self, depth: usize) -> u64 {
        self.position_with(depth, Some(self.growth))
    }

    fn position_with(&self, depth: usize, growth: Option<i64>) -> u64 {
        let mut hasher = FixedState::default().build_hasher();
        (self.bytes.as_ptr().addr(), self.bytes.len(), self.is_in_gap).hash(&mut hasher);
        for open in &self.open[depth..] {
            match *open {
                Open::Struct { end, next, moved, .. } => {
                    (end.id(), next, moved.map(|moved| (moved.from, moved.to))).hash(&mut hasher);
                }
                Open::Single { site, is_read } => (site.id(), is_read).hash(&mut hasher),
                Open::Values { site, left } | Open::Tags { site, left, .. } => {
                    (site.id(), left).hash(&mut hasher);
                }
                Open::Uncounted { site, count, doubted, .. } => {
                    (site.id(), count, doubted.stated, 0).hash(&mut hasher);
                }
                Open::Rest { site, .. } => site.id().hash(&mut hasher),
                Open::Extent(extent) => extent.hash_at(growth, &mut hasher),
                Open::Unpacked { end, .. } => end.hash(&mut hasher),
            }
        }
        if depth == 0 && self.is_enclosed() {
            self.entry.hash_format(&mut hasher);
        }
        hasher.finish()
    }

    /// A hash of the values so far. Walks that agree in it would be rewritten to the same bytes.
    pub fn digest(&self) -> u64 {
        self.digest
    }

    /// Defaults do not count, since a missing field gets its own. Nor does the order within an element.
    pub(super) fn add_to_digest(&mut self, site: &Site<'l>, read: &Read<'b>) {
        if site.step().is_none() {
            return;
        }
        let default = site.definition().default.as_ref();
        let is_element = matches!(site.kind, SiteKind::Element(_));
        self.elements += u64::from(is_element);
        let content = &read.content[..read.content.len().min(HASHED)];
        let number = match (read.value, default) {
            (Value::Missing, _) | (Value::Null, Some(value::Value::Null)) => 0,
            (Value::Null, _) | (_, Some(value::Value::Null)) => 1,
            (Value::Number(number), Some(value::Value::Int(default))) => number.wrapping_sub(*default),
            (Value::Number(number), _) => number,
            _ => 0,
        };
        if is_element || number != 0 || content.iter().any(|byte| *byte != 0) {
            let hash = FixedState::default().hash_one((site.field, self.elements, number, content));
            self.digest = self.digest.wrapping_add(hash);
        }
    }
}
