//! What responses say about the partitions of a write.

use std::collections::BTreeMap;

use crate::capture::Message;
use crate::protocol::api_keys::{END_TXN, OFFSET_COMMIT, PRODUCE, TXN_OFFSET_COMMIT};
use crate::protocol::error_codes::DUPLICATE_SEQUENCE_NUMBER;
use crate::protocol::layout::Kind;
use crate::protocol::schema::Role;

/// A broker's error for a write.
#[derive(Clone, Copy)]
pub struct Rejection {
    /// The number of the response.
    pub response: u64,
    /// The error code.
    pub code: i16,
}

/// The outcomes in some responses, by the index of the partition. Topics are left out, since relays rename them.
#[derive(Default)]
pub struct Outcomes {
    accepted: BTreeMap<Option<i64>, u32>,
    rejected: BTreeMap<Option<i64>, Rejection>,
}

impl Outcomes {
    /// Adds a response, if it is that to a write.
    pub fn add(&mut self, response: &Message<'_>) {
        if !matches!(response.heading.api_key, Some(PRODUCE | OFFSET_COMMIT | TXN_OFFSET_COMMIT | END_TXN)) {
            return;
        }
        let tree = &*response.tree;
        let data = tree.data(response.frame.bytes);
        let mut partition = None;
        for node in tree.nodes.iter().filter(|node| node.kind() == Kind::Int) {
            let field = tree.field_of(node);
            if field.role == Some(Role::Partition) {
                partition = Some(node.int(data));
            } else if field.is_error_code() {
                match node.int(data) as i16 {
                    // The broker has the records of a duplicate.
                    0 | DUPLICATE_SEQUENCE_NUMBER => *self.accepted.entry(partition).or_default() += 1,
                    code => {
                        _ = self.rejected.insert(partition, Rejection { response: response.number, code })
                    }
                }
            }
        }
    }

    /// The rejection of a partition that the client was `told` a success for, although no attempt had one.
    pub fn hidden_by(&self, told: &Outcomes) -> Option<Rejection> {
        let is_hidden = |partition| told.accepted.get(partition) > self.accepted.get(partition);
        self.rejected.iter().find(|(partition, _)| is_hidden(partition)).map(|(_, rejection)| *rejection)
    }
}

/// The offsets at which a Produce response acknowledges records.
pub fn base_offsets(response: &Message<'_>) -> impl Iterator<Item = i64> {
    let tree = &*response.tree;
    let data = tree.data(response.frame.bytes);
    let nodes = if response.heading.api_key == Some(PRODUCE) { &tree.nodes[..] } else { &[] };
    let offsets = nodes
        .iter()
        .filter(move |node| node.kind() == Kind::Int && &*tree.field_of(node).name == "BaseOffset");
    offsets.map(move |node| node.int(data)).filter(|offset| *offset >= 0)
}
