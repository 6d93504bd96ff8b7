//! Puts the rows of two messages beside each other, as their comparison has paired them. Each side keeps the order of its
//! bytes, so an element that has moved stands alone on both sides.

use std::collections::{HashMap, HashSet};

use crate::inspect::diff::{Aligned, Change, Comparison, in_order};
use crate::protocol::layout::{Kind, Node};
use crate::render::View;
use crate::render::message::field_rows::{FieldRow, RowKind};

/// The rows of a field in a and in b. At least one is there.
pub struct RowPair<'r> {
    pub rows: [Option<&'r FieldRow>; 2],
    /// The number of levels by which the name is indented. The sides can differ in their headings.
    pub indent: usize,
    /// Whether the comparison has skipped it.
    pub is_ignored: bool,
}

/// All rows of a message, starting with that of its root.
#[derive(Clone, Copy)]
pub struct MessageRows<'r> {
    pub view: View<'r>,
    pub rows: &'r [FieldRow],
}

/// What a row shares with the one beside it.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum RowKey<'r> {
    /// The node in a of a pair of elements.
    Partners(usize),
    /// The side and the node of what has no partner.
    Alone(usize, usize),
    Name(&'r str),
}

/// Returns the pairs to show, from top to bottom.
pub fn row_pairs<'r>(sides: [MessageRows<'r>; 2], comparison: &Comparison) -> Vec<RowPair<'r>> {
    let mut keys = HashMap::new();
    for (a, b) in &comparison.partners {
        keys.extend([(0, *a), (1, *b)].map(|node| (node, RowKey::Partners(*a))));
    }
    for difference in &comparison.differences {
        if matches!(difference.change, Change::OnlyA(_) | Change::OnlyB(_)) {
            keys.extend(
                nodes(difference.change).map(|(side, node)| ((side, node), RowKey::Alone(side, node))),
            );
        }
    }
    let skipped: HashSet<_> = comparison.skipped.iter().copied().flat_map(nodes).collect();
    // Then even the lengths and checksums that differ only follow from what was skipped.
    let is_all_ignored = comparison.is_equal() && comparison.encodings.is_empty() && !skipped.is_empty();

    let mut pairs = Vec::new();
    let mut stack = vec![([Some(0), Some(0)], 0, is_all_ignored)];
    while let Some((places, mut indent, mut is_ignored)) = stack.pop() {
        let rows = [0, 1].map(|side| places[side].map(|place: usize| &sides[side].rows[place]));
        for (side, place) in (0..2).filter_map(|side| Some((side, places[side]?))) {
            is_ignored |= skipped.contains(&(side, sides[side].rows[place].line.node));
            if sides[side].node(place).kind() == Kind::Batch {
                indent = 0;
            }
        }
        if rows.iter().flatten().any(|row| row.kind != RowKind::Implied) {
            pairs.push(RowPair { rows, indent, is_ignored });
            indent += 1;
        }
        let children =
            [0, 1].map(|side| places[side].map_or_else(Vec::new, |place| sides[side].children(place)));
        let [a, b] = [0, 1].map(|side| {
            let key = |place: &usize| {
                let known = keys.get(&(side, sides[side].rows[*place].line.node));
                known.copied().unwrap_or_else(|| RowKey::Name(sides[side].field(*place)))
            };
            Vec::from_iter(children[side].iter().map(key))
        });
        for aligned in in_order(&a, &b).into_iter().rev() {
            let places = match aligned {
                Aligned::Both(x, y) => [Some(children[0][x]), Some(children[1][y])],
                Aligned::OnlyA(x) => [Some(children[0][x]), None],
                Aligned::OnlyB(y) => [None, Some(children[1][y])],
            };
            stack.push((places, indent, is_ignored));
        }
    }
    pairs
}

/// The nodes of a change, each with its side.
fn nodes(change: Change) -> impl Iterator<Item = (usize, usize)> {
    change.nodes().into_iter().enumerate().filter_map(|(side, node)| Some((side, node?)))
}

impl<'r> MessageRows<'r> {
    fn node(&self, place: usize) -> &'r Node {
        &self.view.tree.nodes[self.rows[place].line.node]
    }

    /// The rows directly below one. Decompressed records count as children of their batch, so that they have partners
    /// in a batch without compression.
    fn children(&self, parent: usize) -> Vec<usize> {
        let mut children = Vec::new();
        if self.node(parent).kind() == Kind::Raw {
            return children;
        }
        let depth = |place: &usize| self.rows[*place].line.depth;
        let mut deepest = depth(&parent) + 1;
        for place in (parent + 1..self.rows.len()).take_while(|place| depth(place) > depth(&parent)) {
            if depth(&place) <= deepest {
                children.push(place);
                deepest = depth(&place) + usize::from(self.node(place).kind() == Kind::Raw);
            }
        }
        children
    }

    /// The field of a row, in any version.
    fn field(&self, place: usize) -> &'r str {
        let (row, node) = (&self.rows[place], self.node(place));
        if row.kind == RowKind::Sentence || matches!(node.kind(), Kind::Tag | Kind::UnknownTag) {
            &row.name
        } else {
            &self.view.tree.field_of(node).name
        }
    }
}
