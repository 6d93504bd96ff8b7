//! Records with keys or values that were decoded with a user's schema.

use std::hash::{DefaultHasher, Hash, Hasher};

use super::Side;
use super::content::content;
use crate::protocol::layout::{Kind, builtin};
use crate::protocol::tree::Tree;

/// Returns the records below a records field, if a key or value in them was decoded with a user's schema.
pub fn records(side: Side<'_>, field: usize) -> Option<Vec<usize>> {
    let tree = side.tree;
    let nodes = field..tree.end(field);
    if tree.nodes[field].kind() != Kind::Records || !nodes.clone().any(|node| root(tree, node).is_some()) {
        return None;
    }
    Some(nodes.filter(|node| tree.nodes[*node].kind() == Kind::Record).collect())
}

/// Returns the node of the value in a key or value, if it was decoded with a user's schema.
pub fn root(tree: &Tree, index: usize) -> Option<usize> {
    let node = &tree.nodes[index];
    let is_part = node.is_builtin(builtin::KEY) || node.is_builtin(builtin::VALUE);
    tree.schema_value(index).filter(|_| is_part)
}

/// Returns a hash of the key, the value and the headers of a record, by which equal ones are found.
pub fn record_digest(side: Side<'_>, record: usize) -> u64 {
    let mut hasher = DefaultHasher::new();
    // Length, attributes, timestampDelta and offsetDelta precede them.
    for part in side.tree.parts(record).skip(4) {
        content(side.tree, side.data, part).hash(&mut hasher);
    }
    hasher.finish()
}
