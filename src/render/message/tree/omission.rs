//! What the options leave out of a tree: the one place that applies `--max-depth`, `--max-elements` and `--records`.

use super::value::record_count;
use super::{Parent, TreeWriter};
use crate::protocol::layout::{Flags, Kind, Node, builtin};
use crate::render::RecordsDepth;
use crate::render::text::{count, decimal};

const BATCHES: [&str; 2] = ["batch", "batches"];
const RECORDS: [&str; 2] = ["record", "records"];
const MORE_BATCHES: [&str; 2] = ["more batch", "more batches"];
const MORE_ELEMENTS: [&str; 2] = ["more element", "more elements"];

/// A run of siblings that is not shown.
pub(super) struct Omission {
    number: u64,
    /// The singular and the plural of their name.
    names: [&'static str; 2],
    bytes: u64,
    /// The option that has left them out, or that shows them.
    option: &'static str,
    /// The index of the node after them.
    pub next: usize,
}

impl Omission {
    /// Appends `... 2 more elements, 14 bytes (--max-elements)`.
    pub fn write(&self, line: &mut Vec<u8>) {
        line.extend_from_slice(b"... ");
        decimal(line, self.number);
        line.push(b' ');
        line.extend_from_slice(self.names[usize::from(self.number != 1)].as_bytes());
        line.extend_from_slice(b", ");
        count(line, self.bytes, "byte");
        line.extend_from_slice(b" (");
        line.extend_from_slice(self.option.as_bytes());
        line.push(b')');
    }
}

impl TreeWriter<'_> {
    /// Whether the children of the last parent are beyond the maximum depth.
    #[inline]
    pub(super) fn is_too_deep(&self) -> bool {
        self.parents.len() > self.options.max_depth
    }

    /// The omitted nodes that begin at `index`, if there are any. A batch that is shown is counted.
    pub(super) fn omission(&mut self, index: usize, node: Node) -> Option<Omission> {
        let tree = self.view.tree;
        let kind = node.kind();
        let alone = |number, names, option| Omission {
            number,
            names,
            bytes: node.len().into(),
            option,
            next: tree.end(index),
        };
        if kind == Kind::Folded
            && let Some(fold) = tree.fold(index).filter(|fold| fold.is_filtered)
        {
            if let Some(parent) = self.parents.last_mut() {
                parent.next_element += fold.elements as usize;
                parent.filtered += fold.elements as usize;
            }
            let names = if fold.last_batch.is_some() { BATCHES } else { RECORDS };
            return Some(alone(fold.siblings, names, "--where"));
        }
        let is_element = node.flags().contains(Flags::ELEMENT) || kind == Kind::Folded;
        let shown = |parent: &Parent| parent.next_element - parent.filtered;
        let is_beyond_last =
            self.parents.last().is_some_and(|parent| shown(parent) >= self.options.max_elements);
        let (names, option) = match (kind, self.options.records) {
            _ if is_element && is_beyond_last => (MORE_ELEMENTS, "--max-elements"),
            (Kind::Batch, RecordsDepth::None) => (BATCHES, "--records batches"),
            (Kind::Record, RecordsDepth::Batches) => (RECORDS, "--records full"),
            (Kind::Batch, _) if is_beyond_last => (MORE_BATCHES, "--max-elements"),
            (Kind::Folded, _) => (MORE_ELEMENTS, "--max-nodes"),
            (Kind::Batch, _) => {
                if let Some(parent) = self.parents.last_mut() {
                    parent.next_element += 1;
                }
                return None;
            }
            _ if node.is_builtin(builtin::SKIPPED_RECORDS) => {
                return Some(alone(record_count(&self.parents), RECORDS, "--records full"));
            }
            _ => return None,
        };
        Some(self.siblings(index, names, option))
    }

    /// The node at `index` together with the siblings like it that follow.
    fn siblings(&self, index: usize, names: [&'static str; 2], option: &'static str) -> Omission {
        let tree = self.view.tree;
        let kind = tree.nodes[index].kind();
        let parent_end = self.parents.last().map_or(index, |parent| parent.end.min(tree.nodes.len()));
        let mut omission = Omission { number: 0, names, bytes: 0, option, next: index };
        while omission.next < parent_end {
            let node = &tree.nodes[omission.next];
            let is_alike = node.kind() == kind || node.flags().contains(Flags::ELEMENT);
            omission.number += match tree.fold(omission.next).filter(|_| node.kind() == Kind::Folded) {
                Some(fold) => fold.siblings,
                None if is_alike => 1,
                None => break,
            };
            omission.bytes += u64::from(node.len());
            omission.next = tree.end(omission.next);
        }
        omission
    }
}
