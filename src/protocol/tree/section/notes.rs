//! Adds diagnostics to a tree that has been decoded.

use crate::protocol::layout::{Flags, Kind, Node, NodeType};
use crate::protocol::tree::{Diagnostic, DiagnosticKind, Tree};

impl Tree {
    /// A diagnostic about the node at `index`, for [`Tree::insert`]. In a container, it follows the length.
    pub(crate) fn about(&self, index: usize, kind: DiagnosticKind) -> Diagnostic {
        let node = &self.nodes[index];
        let after = index + usize::from(node.kind().is_container() && node.span() > 1);
        Diagnostic { node: after as u32, ..Diagnostic::new(node, node.start() as usize, kind) }
    }

    /// Inserts each diagnostic after the node that it names, if that is in the section.
    #[cold]
    pub(crate) fn insert(&mut self, mut added: Vec<Diagnostic>) {
        added.retain(|diagnostic| self.section().contains(&(diagnostic.node as usize)));
        added.sort_by_key(|diagnostic| diagnostic.node);
        self.section.following = self.rest().map(Box::new);
        let leaves: Vec<usize> = added.iter().map(|diagnostic| diagnostic.node as usize).collect();
        let before = |index: usize| leaves.partition_point(|leaf| *leaf < index);
        let mut nodes = Vec::with_capacity(self.nodes.len() + added.len());
        let mut places = Vec::with_capacity(self.nodes.len() + 1);
        let mut waiting = added.iter_mut().peekable();
        for (index, node) in self.nodes.iter().enumerate() {
            places.push(nodes.len() as u32);
            let span = node.span() as usize + before(self.end(index)).saturating_sub(before(index + 1));
            nodes.push(node.closed(node.stop() as usize, span));
            while let Some(next) = waiting.next_if(|next| self.end(next.node as usize) <= index + 1) {
                next.node = nodes.len() as u32;
                let node_type =
                    NodeType::new(Kind::Diagnostic, Flags::empty(), next.field).in_layout(next.layout);
                nodes.push(Node::new(next.offset as usize, 0, 1, node_type));
            }
        }
        places.push(nodes.len() as u32);
        self.nodes = nodes;
        self.move_to(&places, Vec::new());
        self.diagnostics.append(&mut added);
        self.diagnostics.sort_by_key(|diagnostic| diagnostic.node);
    }
}
