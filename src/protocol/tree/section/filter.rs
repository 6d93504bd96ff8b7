//! Folds the records that do not match a filter.

use super::Fold;
use crate::protocol::layout::{Flags, Kind, Node, NodeType, builtin};
use crate::protocol::tree::{Diagnostic, DiagnosticKind, Severity, Tree};

/// The note in JSON about a message of which records were folded here.
pub const OMITTED_RECORDS: &str = "records that do not match --where are omitted";

/// In place of the new index of a node: it was removed.
const REMOVED: u32 = u32::MAX;

impl Tree {
    /// Folds all records and messages except those in `matching`, and the batches that have none of them. Those
    /// that are malformed or not decoded completely stay. `matching` has the indices of their nodes.
    ///
    /// The next section cannot be decoded afterwards.
    pub(crate) fn keep_records(&mut self, mut matching: Vec<usize>) {
        let undecoded = self.diagnostics.iter().filter(|diagnostic| is_about_undecoded(diagnostic));
        matching.extend(undecoded.map(|diagnostic| diagnostic.node as usize));
        matching.extend(self.section.folds.iter().map(|fold| fold.node as usize));
        matching.sort_unstable();
        let mut matching = matching.into_iter().peekable();
        let mut places = vec![REMOVED; self.nodes.len() + 1];
        let (mut kept, mut index) = (Kept::default(), 0);
        while index < self.nodes.len() {
            kept.close(index);
            let (node, end) = (self.nodes[index], self.end(index));
            while matching.next_if(|wanted| *wanted < index).is_some() {}
            let is_entry = matches!(node.kind(), Kind::Batch | Kind::Record);
            if is_entry && matching.peek().is_none_or(|wanted| *wanted >= end) {
                kept.fold(node, self.holds_secret(index));
                index = end;
            } else {
                places[index] = kept.nodes.len() as u32;
                kept.keep(node, end);
                index += 1;
            }
        }
        kept.close(index);
        places[index] = kept.nodes.len() as u32;
        self.nodes = kept.nodes;
        self.move_to(&places, kept.folds);
    }

    /// Replaces all indices of nodes by those in `places`, and adds folds.
    pub(super) fn move_to(&mut self, places: &[u32], folds: Vec<Fold>) {
        let moved = |node: &mut u32| {
            *node = places[*node as usize];
            *node != REMOVED
        };
        self.diagnostics.retain_mut(|diagnostic| moved(&mut diagnostic.node));
        for mut buffer in std::mem::take(&mut self.buffers) {
            match moved(&mut buffer.node) {
                true => self.buffers.push(buffer),
                false => self.keep_spare(buffer.bytes),
            }
        }
        let section = &mut self.section;
        section.folds.retain_mut(|fold| moved(&mut fold.node));
        section.folds.extend(folds);
        section.folds.sort_unstable_by_key(|fold| fold.node);
        let next = |end: usize| places[end..].iter().find(|place| **place != REMOVED);
        section.end = section.end.and_then(next).map(|end| *end as usize);
    }
}

/// Whether a diagnostic is about something that could contain a matching record, but was not decoded.
fn is_about_undecoded(diagnostic: &Diagnostic) -> bool {
    let kind = &diagnostic.kind;
    let is_compressed = matches!(kind, DiagnosticKind::TooLarge { .. } | DiagnosticKind::Unsupported { .. });
    is_compressed || diagnostic.severity() == Severity::Malformed
}

/// The nodes that remain.
#[derive(Default)]
struct Kept {
    nodes: Vec<Node>,
    /// The open containers: the old index of the node after the subtree, and the new index of the container.
    open: Vec<(usize, usize)>,
    folds: Vec<Fold>,
    /// The container of the last fold.
    container: Option<usize>,
}

impl Kept {
    fn keep(&mut self, node: Node, end: usize) {
        if node.span() > 1 {
            self.open.push((end, self.nodes.len()));
        }
        self.nodes.push(node);
    }

    /// Closes the containers whose subtrees end at or before an old index.
    fn close(&mut self, index: usize) {
        while let Some((_, container)) = self.open.pop_if(|(end, _)| *end <= index) {
            let (node, span) = (self.nodes[container], self.nodes.len() - container);
            self.nodes[container] = node.closed(node.stop() as usize, span);
        }
    }

    /// Folds a node, together with the one before it if that was folded too.
    fn fold(&mut self, node: Node, mut is_secret: bool) {
        let is_batch = node.kind() == Kind::Batch;
        let container = self.open.last().map(|(_, container)| *container);
        let last = self.folds.pop_if(|fold| {
            let is_last = fold.node as usize + 1 == self.nodes.len() && self.container == container;
            is_last && fold.last_batch.is_some() == is_batch
        });
        let before = last.and_then(|_| self.nodes.pop());
        let start = before.as_ref().map_or(node.start(), Node::start) as usize;
        is_secret |= before.is_some_and(|before| before.is_secret());
        let mut fold = last.unwrap_or(Fold { is_filtered: true, ..Fold::default() });
        fold.node = self.nodes.len() as u32;
        fold.siblings += 1;
        fold.elements += u64::from(node.flags().contains(Flags::ELEMENT));
        fold.nodes += u64::from(node.span());
        fold.last_batch = is_batch.then_some(node.start());
        let field = if is_batch { builtin::FOLDED } else { builtin::FOLDED_RECORDS };
        let node_type = NodeType::new(Kind::Folded, Flags::SECRET.only_if(is_secret), field);
        self.nodes.push(Node::new(start, node.stop() as usize - start, 1, node_type));
        self.folds.push(fold);
        self.container = container;
    }
}
