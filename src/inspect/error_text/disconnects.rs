//! The Java client logs "Node 1 disconnected" even if it never had a connection. Beside a failed connect to the same
//! node, that line is the same event, and the usual causes of a disconnect do not apply.

use std::collections::BTreeSet;

use super::entry::LogEntry;
use super::failure::Stage;
use super::keywords;
use super::variant::node_id;

/// The number of entries by which the lines of one event can be apart, since other threads log in between.
const NEAR: usize = 10;

/// An entry about the connection of a client to a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NodeEntry<'t> {
    /// Every client has a node -1.
    client_id: Option<&'t str>,
    node: i64,
    number: usize,
}

impl<'t> NodeEntry<'t> {
    /// `text` is that of the entry before its names were hidden.
    pub fn of(entry: &LogEntry, text: &'t str, number: usize) -> Option<NodeEntry<'t>> {
        let client_id = text.split_once("clientId=").and_then(|(_, rest)| rest.split([',', ']']).next());
        Some(NodeEntry { client_id, node: node_id(entry)?, number })
    }

    pub fn is_beside(self, others: &BTreeSet<NodeEntry<'t>>) -> bool {
        let at = |number| NodeEntry { number, ..self };
        others.range(at(self.number.saturating_sub(NEAR))..=at(self.number + NEAR)).next().is_some()
    }
}

/// Whether an entry with a clue at this stage says why a connection never became usable.
pub(super) fn is_failed_connect(entry: &LogEntry, stage: Stage) -> bool {
    stage <= Stage::Tls || keywords::has(entry, "failed authentication")
}

/// Whether an entry reports a disconnect without any sign that there had been a connection.
pub(super) fn is_bare(entry: &LogEntry) -> bool {
    let has = |pattern| keywords::has(entry, pattern);
    (has("node * disconnected") || has("bootstrap broker & disconnected")) && !has("in flight")
}
