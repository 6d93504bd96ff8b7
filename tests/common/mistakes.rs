//! The ordinary mistakes of a programmer in one field of a frame, whose size stays correct.

use std::ops::Range;

use kdissect::protocol::layout::{Flags, Kind, Node};
use kdissect::protocol::tree::Tree;

#[derive(Clone, Copy, Debug)]
pub enum Mistake {
    Dropped,
    Widened,
    Narrowed,
    OffByOne,
    NoTagByte,
}

impl Mistake {
    pub const ALL: [Mistake; 5] =
        [Mistake::Dropped, Mistake::Widened, Mistake::Narrowed, Mistake::OffByOne, Mistake::NoTagByte];

    pub fn applies_to(self, node: &Node) -> bool {
        match self {
            Mistake::Dropped => matches!(node.kind(), Kind::Int | Kind::Bool | Kind::String | Kind::Uuid),
            Mistake::Widened => node.kind() == Kind::Int && node.len() < 8,
            Mistake::Narrowed => node.kind() == Kind::Int && node.len() > 1,
            Mistake::OffByOne => matches!(node.kind(), Kind::String | Kind::Length),
            Mistake::NoTagByte => node.kind() == Kind::TaggedFields,
        }
    }

    pub fn apply(self, frame: &[u8], node: &Node, random: &mut fastrand::Rng) -> Vec<u8> {
        let Range { start, end } = range_of(node);
        let mut field = frame[start..end].to_vec();
        match self {
            Mistake::Dropped | Mistake::NoTagByte => field.clear(),
            Mistake::Widened => field = node.int(frame).to_be_bytes()[8 - 2 * field.len()..].to_vec(),
            Mistake::Narrowed => field = field.split_off(field.len() / 2),
            Mistake::OffByOne => {
                let text = if node.kind() == Kind::String { node.content(frame).len() } else { 0 };
                let lowest = if node.flags().contains(Flags::COMPACT) { 0 } else { field.len() - text - 1 };
                field[lowest] = field[lowest].wrapping_add_signed(if random.bool() { 1 } else { -1 });
            }
        }
        sized(&[&frame[4..start], &field, &frame[end..]].concat())
    }
}

pub fn range_of(node: &Node) -> Range<usize> {
    node.start() as usize..node.stop() as usize
}

pub fn sized(content: &[u8]) -> Vec<u8> {
    [&(content.len() as u32).to_be_bytes()[..], content].concat()
}

/// A string with its int16 length.
pub fn string(text: impl AsRef<[u8]>) -> Vec<u8> {
    let text = text.as_ref();
    [&(text.len() as u16).to_be_bytes()[..], text].concat()
}

/// The leaves of the header and the body, without those of records and payloads.
pub fn fields(tree: &Tree) -> Vec<Node> {
    fields_from(tree, Kind::Header)
}

/// The leaves from the first node of a kind on, without those of records and payloads.
pub fn fields_from(tree: &Tree, kind: Kind) -> Vec<Node> {
    let mut index = tree.nodes.iter().position(|node| node.kind() == kind).unwrap();
    let mut values = Vec::new();
    while let Some(node) = tree.nodes.get(index) {
        if tree.is_leaf(index) && !node.is_empty() {
            values.push(*node);
        }
        index =
            if matches!(node.kind(), Kind::Records | Kind::Payload) { tree.end(index) } else { index + 1 };
    }
    values
}
