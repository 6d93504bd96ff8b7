//! Pairs the rows of two messages by field. Each side keeps the order of its bytes.

use std::collections::{HashMap, VecDeque};

use crate::protocol::layout::{Flags, Kind, Node, builtin};
use crate::render::View;
use crate::render::message::element_key::ElementKey;
use crate::render::message::field_rows::{FieldRow, RowKind};

/// The rows of a field in a and in b. At least one is there.
pub struct RowPair<'r> {
    pub rows: [Option<&'r FieldRow>; 2],
    /// The number of levels by which the name is indented. The sides can differ in their headings.
    pub indent: usize,
}

/// All rows of a message, starting with that of its root.
#[derive(Clone, Copy)]
pub struct MessageRows<'r> {
    pub view: View<'r>,
    pub rows: &'r [FieldRow],
}

/// The places of two rows that belong together, or of a row without a partner.
type Partners = [Option<usize>; 2];

/// Returns the pairs to show, from top to bottom.
pub fn align<'r>(sides: [MessageRows<'r>; 2]) -> Vec<RowPair<'r>> {
    let mut pairs = Vec::new();
    let mut stack = vec![([Some(0), Some(0)], 0)];
    while let Some((partners, mut indent)) = stack.pop() {
        let rows = [0, 1].map(|side| partners[side].map(|place: usize| &sides[side].rows[place]));
        if (0..2)
            .any(|side| partners[side].is_some_and(|place| sides[side].node(place).kind() == Kind::Batch))
        {
            indent = 0;
        }
        if rows.iter().flatten().any(|row| row.kind != RowKind::Implied) {
            pairs.push(RowPair { rows, indent });
            indent += 1;
        }
        let [a, b] =
            [0, 1].map(|side| partners[side].map_or_else(Vec::new, |place| sides[side].children(place)));
        let mut children = Vec::new();
        pair_siblings(sides, [&a, &b], &[MessageRows::identity, MessageRows::field], &mut children);
        stack.extend(children.into_iter().rev().map(|partners| (partners, indent)));
    }
    pairs
}

/// Pairs siblings that agree in the first of `keys`, and those between such pairs by the other keys.
fn pair_siblings<'r>(
    sides: [MessageRows<'r>; 2],
    [a, b]: [&[usize]; 2],
    keys: &[fn(&MessageRows<'r>, usize) -> String],
    out: &mut Vec<Partners>,
) {
    let Some((key, other_keys)) = keys.split_first() else {
        out.extend(a.iter().map(|place| [Some(*place), None]));
        out.extend(b.iter().map(|place| [None, Some(*place)]));
        return;
    };
    let mut in_b: HashMap<String, VecDeque<usize>> = HashMap::new();
    for (position, place) in b.iter().enumerate() {
        in_b.entry(key(&sides[1], *place)).or_default().push_back(position);
    }
    let partner = |(position, place): (usize, &usize)| {
        Some((position, in_b.get_mut(&key(&sides[0], *place))?.pop_front()?))
    };
    let matches = Vec::from_iter(a.iter().enumerate().filter_map(partner));
    let mut next = (0, 0);
    for (in_a, in_b) in longest_ascending(&matches) {
        pair_siblings(sides, [&a[next.0..in_a], &b[next.1..in_b]], other_keys, out);
        out.push([Some(a[in_a]), Some(b[in_b])]);
        next = (in_a + 1, in_b + 1);
    }
    pair_siblings(sides, [&a[next.0..], &b[next.1..]], other_keys, out);
}

/// The largest selection of matches whose second positions ascend too, by patience sorting.
fn longest_ascending(matches: &[(usize, usize)]) -> Vec<(usize, usize)> {
    // For each length, the match that ends a chain of that length with the lowest position.
    let mut ends: Vec<usize> = Vec::new();
    let mut predecessors = Vec::new();
    for (index, (_, position)) in matches.iter().enumerate() {
        let length = ends.partition_point(|end| matches[*end].1 < *position);
        predecessors.push(ends[..length].last().copied());
        match ends.get_mut(length) {
            Some(end) => *end = index,
            None => ends.push(index),
        }
    }
    let chain = std::iter::successors(ends.last().copied(), |index| predecessors[*index]);
    let mut chain = Vec::from_iter(chain.map(|index| matches[index]));
    chain.reverse();
    chain
}

impl MessageRows<'_> {
    fn node(&self, place: usize) -> &Node {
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
    fn field(&self, place: usize) -> String {
        let (row, node) = (&self.rows[place], self.node(place));
        match node.kind() {
            _ if row.kind == RowKind::Sentence => row.name.clone(),
            _ if node.flags().contains(Flags::ELEMENT) => "[]".to_owned(),
            Kind::Tag | Kind::UnknownTag => row.name.clone(),
            _ => self.view.tree.field_of(node).name.to_string(),
        }
    }

    /// The field of a row, and what tells an element from its siblings. It consists of text that is shown, so that the
    /// alignment says nothing about secrets.
    fn identity(&self, place: usize) -> String {
        let (row, node) = (&self.rows[place], self.node(place));
        let mut identity = self.field(place);
        if row.kind == RowKind::Sentence || !node.flags().contains(Flags::ELEMENT) {
            return identity;
        }
        match ElementKey::of(self.view, row.line.node) {
            Some(key) => identity.push_str(&key.text),
            None => identity.push_str(&row.value),
        }
        for child in self.children(place) {
            if [builtin::KEY, builtin::VALUE, builtin::HEADER_KEY]
                .iter()
                .any(|field| self.node(child).is_builtin(*field))
            {
                identity.push_str(&self.rows[child].value);
            }
        }
        identity
    }
}
