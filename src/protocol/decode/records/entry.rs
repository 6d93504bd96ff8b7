//! The records in a tree, with their offsets and timestamps.

use std::ops::Range;

use super::{RecordBase, SetBase};
use crate::protocol::layout::{Kind, Node, builtin};
use crate::protocol::tree::{Data, Tree};

/// A record of a batch, or a message of magic 0 or 1.
#[derive(Clone, Copy)]
pub struct DecodedRecord<'t> {
    /// The tree that it is in.
    pub tree: &'t Tree,
    /// The bytes that it consists of.
    pub data: Data<'t>,
    /// Its node.
    pub index: usize,
    /// The node of its batch; `None` for a message.
    pub batch: Option<usize>,
    /// The base values of its batch.
    pub base: Option<RecordBase>,
    /// The node and the base values of the compressed message set that a message belongs to, if any.
    pub set: Option<(usize, SetBase)>,
}

impl<'t> DecodedRecord<'t> {
    /// Returns the records and messages in a range of nodes. Those that contain a compressed message set are not
    /// returned themselves.
    pub fn within(
        tree: &'t Tree,
        data: Data<'t>,
        nodes: Range<usize>,
    ) -> impl Iterator<Item = DecodedRecord<'t>> {
        let (mut next, end) = (nodes.start, nodes.end);
        let (mut batch, mut base, mut set) = (None, None, None::<(usize, SetBase)>);
        std::iter::from_fn(move || {
            while next < end {
                let (index, node) = (next, &tree.nodes[next]);
                next += 1;
                match node.kind() {
                    Kind::Batch if node.is_builtin(builtin::BATCH) => {
                        (batch, base) = (Some(index), RecordBase::of(tree, index, data));
                    }
                    Kind::Batch if node.is_builtin(builtin::MESSAGE) => {
                        match SetBase::of(tree, index, data) {
                            Some(found) => set = Some((index, found)),
                            None => {
                                next = tree.end(index);
                                let set = set.filter(|(wrapper, _)| index < tree.end(*wrapper));
                                let data = data.near(node.start());
                                return Some(DecodedRecord {
                                    tree,
                                    data,
                                    index,
                                    batch: None,
                                    base: None,
                                    set,
                                });
                            }
                        }
                    }
                    Kind::Record => {
                        next = tree.end(index);
                        let data = data.near(node.start());
                        return Some(DecodedRecord { tree, data, index, batch, base, set: None });
                    }
                    _ => {}
                }
            }
            None
        })
    }

    /// The offset: in a request, the one that the producer wrote, which the broker replaces.
    pub fn offset(&self) -> Option<i64> {
        if let Some(delta) = self.node(builtin::OFFSET_DELTA) {
            return self.base?.offset_of(delta, self.data);
        }
        let own = self.node(builtin::MESSAGE_OFFSET)?;
        Some(self.set.map_or_else(|| own.int(self.data), |(_, set)| set.offset_of(own, self.data)))
    }

    /// The timestamp in milliseconds since 1970, if it has one.
    pub fn timestamp(&self) -> Option<i64> {
        if let Some(delta) = self.node(builtin::TIMESTAMP_DELTA) {
            return self.base?.timestamp_of(delta, self.data);
        }
        let own = || self.node(builtin::MESSAGE_TIMESTAMP).map(|node| node.int(self.data));
        self.set.and_then(|(_, set)| set.append_time).or_else(own).filter(|time| *time >= 0)
    }

    /// The part with a builtin field, such as the key.
    pub fn part(&self, field: u16) -> Option<usize> {
        self.tree.parts(self.index).find(|part| self.tree.nodes[*part].is_builtin(field))
    }

    fn node(&self, field: u16) -> Option<&'t Node> {
        self.part(field).map(|part| &self.tree.nodes[part])
    }
}
