//! The records of a message, whatever their format.

use super::Side;
use super::fields::{Field, Name, fields};
use crate::protocol::layout::{Kind, builtin};
use crate::protocol::tree::Tree;

/// A record, or a message of magic 0 or 1 that does not contain others.
#[derive(Clone, Copy)]
pub struct Record {
    pub node: usize,
    /// Its batch or compressed message set. An uncompressed message is its own, and a record that is given alone has none.
    pub batch: Option<usize>,
    /// The number of records before it in the batch.
    pub position: usize,
}

/// Returns all records of a message.
pub fn records(tree: &Tree) -> Vec<Record> {
    let mut found = Vec::new();
    let mut batch = None;
    let mut position = 0;
    for (index, node) in tree.nodes.iter().enumerate() {
        let is_record = match node.kind() {
            Kind::Record => true,
            Kind::Batch => {
                if batch.is_none_or(|batch| tree.end(batch) <= index) {
                    batch = Some(index);
                    position = 0;
                }
                let inner = &tree.nodes[index + 1..tree.end(index)];
                node.is_builtin(builtin::MESSAGE) && inner.iter().all(|inner| inner.kind() != Kind::Batch)
            }
            _ => false,
        };
        if is_record {
            found.push(Record { node: index, batch, position });
            position += 1;
        }
    }
    found
}

/// Returns the key and the value of a record, and its headers if there are any. The old formats cannot have them.
pub fn record_parts<'t>(side: Side<'t>, record: usize) -> Vec<Field<'t>> {
    let mut parts = fields(side.tree, side.data, record);
    parts.retain(|part| match part.name {
        Name::Known("key" | "value") => true,
        Name::Known("headers") => side.tree.count(part.node, side.data) != Some(0),
        _ => false,
    });
    parts
}

/// Returns the node of the value in a key or value, if it was decoded with a user's schema.
pub fn schema_value(tree: &Tree, index: usize) -> Option<usize> {
    let node = &tree.nodes[index];
    if node.is_builtin(builtin::KEY) || node.is_builtin(builtin::VALUE) {
        tree.schema_value(index)
    } else {
        None
    }
}
