//! Differences in the encoding of fields that both messages have.

use std::cmp::Ordering;

use super::fields::length_child;
use super::{LabeledPath, Side};
use crate::protocol::layout::{Flags, Kind, builtin};

/// One of the two messages.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Which {
    /// The first.
    A,
    /// The second.
    B,
}

/// What one message has in its encoding, and the other does not.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Encoding {
    /// A compact length instead of one with a fixed size.
    CompactLength,
    /// Tagged fields, or just their count, at the end of a structure.
    TaggedFields,
    /// A tag and a size before a value that the other message has among its regular fields.
    TaggedValue,
    /// An integer with more bytes.
    WiderInteger,
    /// A varint with bytes that its value does not need.
    OverlongVarint,
}

/// All fields that differ in one way.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EncodingDifference {
    /// The way in which they differ.
    pub encoding: Encoding,
    /// The message that has this encoding.
    pub which: Which,
    /// The number of fields.
    pub count: usize,
    /// The path of the first field.
    pub path: String,
    /// That path with labels in place of indices.
    pub labeled_path: LabeledPath,
    /// Its nodes in the two messages.
    pub nodes: [Option<usize>; 2],
}

/// The differences between the nodes of one field, without those of nested fields.
pub fn of_field(sides: [Side<'_>; 2], [a, b]: [usize; 2]) -> impl Iterator<Item = (Encoding, Which)> {
    let both = [(sides[0], a), (sides[1], b)];
    let length = both.map(|(side, index)| length_node(side, index));
    let is_compact = |at: usize| Some(sides[at].tree.nodes[length[at]?].flags().contains(Flags::COMPACT));
    let width = both.map(|(side, index)| {
        let node = &side.tree.nodes[index];
        matches!(node.kind(), Kind::Int | Kind::Uint).then_some(node.len())
    });
    let surplus = [0, 1].map(|at| Some(surplus(sides[at], length[at].unwrap_or(both[at].1))));
    let found = [
        (Encoding::CompactLength, greater([0, 1].map(is_compact))),
        (Encoding::TaggedValue, greater(both.map(|(side, index)| Some(is_tagged(side, index))))),
        (Encoding::WiderInteger, greater(width)),
        (Encoding::OverlongVarint, greater(surplus)),
    ];
    found.into_iter().filter_map(|(encoding, which)| Some((encoding, which?)))
}

/// The differences between the tagged fields of two structures, apart from their values. `None` stands for a
/// structure that is not flexible.
pub fn of_tags(sides: [Side<'_>; 2], tags: [Option<usize>; 2]) -> impl Iterator<Item = (Encoding, Which)> {
    let found = [
        (Encoding::TaggedFields, greater(tags.map(|node| Some(node.is_some())))),
        (Encoding::OverlongVarint, greater([0, 1].map(|at| Some(surplus_of_tags(sides[at], tags[at]))))),
    ];
    found.into_iter().filter_map(|(encoding, which)| Some((encoding, which?)))
}

/// Whether a node is the value of a tagged field.
pub fn is_tagged(side: Side<'_>, index: usize) -> bool {
    index > 0 && side.tree.nodes[index - 1].is_builtin(builtin::TAG_SIZE)
}

/// The message with more of something, if both have it.
fn greater<T: Ord>([a, b]: [Option<T>; 2]) -> Option<Which> {
    match a?.cmp(&b?) {
        Ordering::Greater => Some(Which::A),
        Ordering::Less => Some(Which::B),
        Ordering::Equal => None,
    }
}

/// The node that begins with the length of a field, if that can be compact or fixed.
fn length_node(side: Side<'_>, index: usize) -> Option<usize> {
    let tree = side.tree;
    match tree.nodes[index].kind() {
        Kind::String | Kind::NullString | Kind::Bytes | Kind::NullBytes => Some(index),
        _ => length_child(tree, index),
    }
}

/// The number of needless bytes in the varint at the start of a node; 0 if it begins with none.
fn surplus(side: Side<'_>, index: usize) -> usize {
    let node = &side.tree.nodes[index];
    let has_varint = match node.kind() {
        Kind::Uvarint | Kind::Varint | Kind::VarintBytes | Kind::NullVarintBytes => true,
        Kind::TaggedFields => side.tree.is_leaf(index),
        Kind::String | Kind::NullString | Kind::Bytes | Kind::NullBytes | Kind::Length => {
            node.flags().contains(Flags::COMPACT)
        }
        _ => false,
    };
    if !has_varint {
        return 0;
    }
    let bytes = node.bytes(side.data);
    let Some(last) = bytes.iter().position(|byte| byte & 0x80 == 0) else { return 0 };
    // The first byte is always needed, and the most significant bits come last.
    bytes[1..=last].iter().rev().take_while(|byte| **byte & 0x7f == 0).count()
}

/// The number of needless bytes in the count, the tags and the sizes of tagged fields.
fn surplus_of_tags(side: Side<'_>, tags: Option<usize>) -> usize {
    let (Some(tags), tree) = (tags, side.tree) else { return 0 };
    let parts = tree.children(tags).flat_map(|child| std::iter::once(child).chain(tree.children(child)));
    let framing = parts.filter(|part| tree.nodes[*part].kind() == Kind::Uvarint);
    framing.chain([tags]).map(|part| surplus(side, part)).sum()
}
