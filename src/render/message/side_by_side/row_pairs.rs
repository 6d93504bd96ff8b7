//! Puts the rows of two messages beside each other, as their comparison has paired them. Each side keeps the order of its
//! bytes, so an element that has moved stands alone on both sides.

use std::io;

use foldhash::{HashMap, HashSet};

use crate::inspect::diff::{Aligned, Change, Comparison, in_order};
use crate::protocol::layout::{Kind, Node};
use crate::render::fit::columns;
use crate::render::message::field_rows::{FieldRow, FieldRows, RowKind};
use crate::render::{Options, View};

/// The rows of a field in a and in b. At least one is there.
pub struct RowPair<'r> {
    pub rows: [Option<&'r FieldRow>; 2],
    /// The number of levels by which the name is indented. The sides can differ in their headings.
    pub indent: usize,
    /// Whether the comparison has skipped it.
    pub is_ignored: bool,
}

/// The pairs to show, from top to bottom. It keeps no texts, which would take ten times the memory, and makes the rows
/// again when they are needed.
pub struct RowPairs<'r> {
    views: [View<'r>; 2],
    options: &'r Options,
    pairs: Vec<Places>,
    widest_name: usize,
}

/// A [`RowPair`] with the positions of its rows among those of their messages.
#[derive(Clone, Copy)]
struct Places {
    rows: [Option<u32>; 2],
    indent: u16,
    is_ignored: bool,
}

/// What pairing needs of all rows of a message, starting with that of its root.
struct MessageRows<'r> {
    view: View<'r>,
    rows: Vec<BareRow>,
    /// The names of the rows that their field does not identify, by their position.
    names: HashMap<usize, String>,
}

struct BareRow {
    node: u32,
    depth: u16,
    name_columns: u16,
    kind: RowKind,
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

impl<'r> RowPairs<'r> {
    pub fn new(views: [View<'r>; 2], options: &'r Options, comparison: &Comparison) -> RowPairs<'r> {
        let sides = views.map(|view| MessageRows::of(view, options));
        let pairs = pair(&sides, comparison);
        let widths = pairs.iter().flat_map(|pair| {
            let rows = pair
                .rows
                .into_iter()
                .zip(&sides)
                .filter_map(|(place, side)| Some(&side.rows[place? as usize]));
            let fields = rows.filter(|row| row.kind == RowKind::Field);
            fields.map(|row| usize::from(pair.indent) + usize::from(row.name_columns))
        });
        let widest_name = widths.max().unwrap_or(0);
        RowPairs { views, options, pairs, widest_name }
    }

    /// The most columns that the name of a field takes with its indent.
    pub fn widest_name(&self) -> usize {
        self.widest_name
    }

    pub fn try_for_each(&self, mut take: impl FnMut(&RowPair<'_>) -> io::Result<()>) -> io::Result<()> {
        let mut sides =
            self.views.map(|view| (FieldRows::new(view, self.options, None), FieldRow::default(), 0));
        for Places { rows: places, indent, is_ignored } in &self.pairs {
            for (place, (rows, row, read)) in places.iter().zip(&mut sides) {
                while place.is_some_and(|place| *read <= place) && rows.read(row) {
                    *read += 1;
                }
            }
            let rows = [0, 1].map(|side| places[side].map(|_| &sides[side].1));
            take(&RowPair { rows, indent: usize::from(*indent), is_ignored: *is_ignored })?;
        }
        Ok(())
    }
}

fn pair(sides: &[MessageRows<'_>; 2], comparison: &Comparison) -> Vec<Places> {
    let mut keys = HashMap::default();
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
            is_ignored |= skipped.contains(&(side, sides[side].rows[place].node as usize));
            if sides[side].node(place).kind() == Kind::Batch {
                indent = 0;
            }
        }
        if rows.iter().flatten().any(|row| row.kind != RowKind::Implied) {
            pairs.push(Places { rows: places.map(|place| Some(place? as u32)), indent, is_ignored });
            indent += 1;
        }
        let children =
            [0, 1].map(|side| places[side].map_or_else(Vec::new, |place| sides[side].children(place)));
        let [a, b] = [0, 1].map(|side| {
            let key = |place: &usize| {
                let known = keys.get(&(side, sides[side].rows[*place].node as usize));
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
    fn of(view: View<'r>, options: &Options) -> MessageRows<'r> {
        let mut all = MessageRows { view, rows: Vec::new(), names: HashMap::default() };
        let (mut rows, mut row) = (FieldRows::new(view, options, None), FieldRow::default());
        let short = |number: usize| u16::try_from(number).unwrap_or(u16::MAX);
        while rows.read(&mut row) {
            let is_tag = matches!(view.tree.nodes[row.line.node].kind(), Kind::Tag | Kind::UnknownTag);
            if is_tag || row.kind == RowKind::Sentence {
                all.names.insert(all.rows.len(), row.name.clone());
            }
            all.rows.push(BareRow {
                node: row.line.node as u32,
                depth: short(row.line.depth),
                name_columns: short(columns(row.name.as_bytes())),
                kind: row.kind,
            });
        }
        all
    }

    fn node(&self, place: usize) -> &'r Node {
        &self.view.tree.nodes[self.rows[place].node as usize]
    }

    /// The rows directly below one. Decompressed records count as children of their batch, so that they have partners
    /// in a batch without compression.
    fn children(&self, parent: usize) -> Vec<usize> {
        let mut children = Vec::new();
        if self.node(parent).kind() == Kind::Raw {
            return children;
        }
        let depth = |place: &usize| usize::from(self.rows[*place].depth);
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
    fn field(&self, place: usize) -> &str {
        self.names
            .get(&place)
            .map_or_else(|| &*self.view.tree.field_of(self.node(place)).name, String::as_str)
    }
}
