//! The Java client logs "Node 1 disconnected" even if it never had a connection. Beside a failed connect to the same
//! node, that line is the same event, and the usual causes of a disconnect do not apply.

use std::collections::BTreeSet;

use super::entry::LogEntry;
use super::keywords;
use super::variant::node_id;

/// The number of entries by which the lines of one event can be apart, since other threads log in between.
const NEAR: usize = 10;

/// An entry about the connection to a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NodeEntry {
    node: i64,
    number: usize,
}

impl NodeEntry {
    pub fn of(entry: &LogEntry, number: usize) -> Option<NodeEntry> {
        Some(NodeEntry { node: node_id(entry)?, number })
    }

    pub fn is_beside(self, others: &BTreeSet<NodeEntry>) -> bool {
        let at = |number| NodeEntry { number, ..self };
        others.range(at(self.number.saturating_sub(NEAR))..=at(self.number + NEAR)).next().is_some()
    }
}

/// Whether an entry reports a disconnect without any sign that there had been a connection.
pub(super) fn is_bare(entry: &LogEntry) -> bool {
    let has = |pattern| keywords::has(entry, pattern);
    (has("node * disconnected") || has("bootstrap broker & disconnected")) && !has("in flight")
}
