//! How much one message has in common with each of many others.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::hash::BuildHasher;

use foldhash::quality::FixedState;

use super::Side;
use super::content::plain;
use super::fields::{elements, fields};
use super::per_run::has_per_run_value;
use crate::inspect::paths::Path;
use crate::protocol::layout::Kind;

/// The numbers of values that two messages share, and that only one of them has. The most similar is the greatest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Similarity {
    shared: usize,
    others: Reverse<usize>,
}

/// The values of a message, wherever they are. Unlike a comparison, each use takes only as long as the other message.
pub struct ValueCounts {
    /// How often each digest of a field's name and value occurs.
    counts: HashMap<u64, usize>,
    total: usize,
}

impl ValueCounts {
    /// Counts the values of a message, apart from the `ignored` fields and from what differs between any two runs.
    pub fn of(side: Side<'_>, ignored: &[String]) -> ValueCounts {
        let mut skipped =
            Vec::from_iter(ignored.iter().flat_map(|text| Path::parse(text).find(side.tree).nodes));
        skipped.sort_unstable();
        let mut values = ValueCounts { counts: HashMap::new(), total: 0 };
        values.add(side, 0, &skipped);
        values
    }

    /// How similar another message is.
    pub fn similarity(&self, other: Side<'_>) -> Similarity {
        let other = ValueCounts::of(other, &[]);
        let in_both =
            |(value, count): (&u64, &usize)| self.counts.get(value).map_or(0, |own| *own.min(count));
        let shared = other.counts.iter().map(in_both).sum();
        Similarity { shared, others: Reverse(self.total + other.total - 2 * shared) }
    }

    fn add(&mut self, side: Side<'_>, parent: usize, skipped: &[usize]) {
        let tree = side.tree;
        let own = fields(tree, side.data, parent).into_iter().map(|field| field.node);
        for index in own.chain(elements(tree, parent)) {
            if skipped.binary_search(&index).is_ok() || has_per_run_value(side, index) {
                continue;
            }
            let node = &tree.nodes[index];
            match plain(side, index) {
                Some(value) if !matches!(node.kind(), Kind::Records | Kind::Payload) => {
                    let digest = FixedState::default().hash_one((&tree.field_of(node).name, value));
                    *self.counts.entry(digest).or_default() += 1;
                    self.total += 1;
                }
                _ => self.add(side, index, skipped),
            }
        }
    }
}
