//! One of the two messages, with what a comparison needs to know about it.

use std::cell::OnceCell;

use super::Side;
use super::content::digest;
use super::damage::{Damage, Mistakes};
use super::records::{Record, records};
use super::shared::Shared;
use crate::protocol::layout::{Kind, Node, builtin};
use crate::protocol::schema::Role;
use crate::protocol::schema::conformance::Rule;
use crate::protocol::tree::{DiagnosticKind, Tree};
use crate::protocol::validate::Validator;

pub(super) struct Half<'s> {
    pub side: Side<'s>,
    /// Which of its fields also exist in the version of the other message.
    pub shared: Shared,
    pub damage: Damage<'s>,
    /// Its records, in the order of their nodes.
    records: Vec<Record>,
    violations: OnceCell<Vec<(u32, &'static Rule)>>,
}

impl<'s> Half<'s> {
    pub fn new(side: Side<'s>, other: Side<'_>, mistakes: Mistakes<'_>) -> Half<'s> {
        let part = |tree: &Tree, kind| tree.children(0).find(|child| tree.nodes[*child].kind() == kind);
        let mut shared = Shared::default();
        for kind in [Kind::Header, Kind::Body] {
            if let Some(mine) = part(side.tree, kind) {
                let theirs = part(other.tree, kind);
                let layout = theirs.and_then(|theirs| other.tree.layout(other.tree.nodes[theirs].layout()));
                shared.add(side.tree, side.tree.nodes[mine].layout(), layout);
            }
        }
        Half {
            side,
            shared,
            damage: Damage::of(side.tree, mistakes),
            records: records(side.tree),
            violations: OnceCell::new(),
        }
    }

    /// The rules of Kafka that it breaks, each with an offset. Its own tree has no notes on them, which views would show.
    pub fn violations(&self) -> &[(u32, &'static Rule)] {
        self.violations.get_or_init(|| {
            let Some(layout) = self.side.tree.root_layout() else { return Vec::new() };
            let mut tree = self.side.tree.duplicate();
            Validator::new(layout).annotate(&mut tree, self.bytes(0));
            let violations = tree.diagnostics.iter().filter_map(|found| match &found.kind {
                DiagnosticKind::Violation(violation) => Some((found.offset, violation.rule)),
                _ => None,
            });
            violations.collect()
        })
    }

    pub fn node(&self, index: usize) -> &'s Node {
        &self.side.tree.nodes[index]
    }

    pub fn bytes(&self, index: usize) -> &'s [u8] {
        self.node(index).bytes(self.side.data)
    }

    pub fn digests(&self, elements: &[usize]) -> Vec<u64> {
        elements.iter().map(|element| digest(self.side, &self.shared, *element)).collect()
    }

    pub fn is_correlation_id(&self, index: usize) -> bool {
        self.side.tree.field_of(self.node(index)).role == Some(Role::CorrelationId)
    }

    /// The node of the size field.
    pub fn size(&self) -> Option<usize> {
        self.builtin_child(self.child(0, Kind::Frame)?, builtin::SIZE)
    }

    /// The first child of a node that is of a kind.
    pub fn child(&self, parent: usize, kind: Kind) -> Option<usize> {
        self.side.tree.children(parent).find(|child| self.node(*child).kind() == kind)
    }

    /// The child of a node that is a builtin field.
    pub fn builtin_child(&self, parent: usize, field: u16) -> Option<usize> {
        let is_it = |node: &Node| node.is_builtin(field) && node.kind() != Kind::Diagnostic;
        self.side.tree.children(parent).find(|child| is_it(self.node(*child)))
    }

    /// The number in such a child.
    pub fn number(&self, parent: usize, field: u16) -> Option<i64> {
        Some(self.node(self.builtin_child(parent, field)?).int(self.side.data))
    }

    pub fn is_text_or_bytes(&self, index: usize) -> bool {
        use Kind::{Bytes, Payload, Raw, Records, String, UnknownTag, VarintBytes};
        matches!(self.node(index).kind(), String | Bytes | VarintBytes | Records | Payload | Raw | UnknownTag)
    }

    /// The records in the subtree of a node, which may be one itself.
    pub fn records_in(&self, index: usize) -> &[Record] {
        let before = |node: usize| self.records.partition_point(|record| record.node < node);
        &self.records[before(index)..before(self.side.tree.end(index))]
    }

    /// The node with the timestamp of a record or its delta, and the timestamp. Magic 0 has none.
    pub fn timestamp(&self, record: Record) -> Option<(usize, i64)> {
        if let Some(stated) = self.builtin_child(record.node, builtin::MESSAGE_TIMESTAMP) {
            return Some((stated, self.node(stated).int(self.side.data)));
        }
        let delta = self.builtin_child(record.node, builtin::TIMESTAMP_DELTA)?;
        let base = self.number(record.batch?, builtin::BASE_TIMESTAMP)?;
        Some((delta, base.wrapping_add(self.node(delta).int(self.side.data))))
    }
}
