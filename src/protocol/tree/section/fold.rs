//! Folds: nodes that represent runs of siblings that are not in the tree.

use super::Phase;
use crate::protocol::layout::{Flags, Kind, Node, NodeType, builtin};
use crate::protocol::tree::Tree;

/// A run of siblings that are not in the tree.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Fold {
    /// The index of the node that represents them.
    pub node: u32,
    /// The number of siblings.
    pub siblings: u64,
    /// The number of siblings that are array elements.
    pub elements: u64,
    /// The total number of nodes in their subtrees.
    pub nodes: u64,
    /// The offset of the last batch or message among them.
    pub last_batch: Option<u32>,
    /// Whether they are records, messages or batches that do not match a filter, rather than beyond the limits.
    pub is_filtered: bool,
    /// Whether its container has been closed, so that no more siblings can be added.
    pub(super) sealed: bool,
}

impl Tree {
    /// The folds, in the order of their nodes.
    pub fn folds(&self) -> &[Fold] {
        &self.section.folds
    }

    /// Returns the fold that the node at `index` represents, if it is one.
    pub fn fold(&self, index: usize) -> Option<&Fold> {
        let found = self.section.folds.binary_search_by_key(&(index as u32), |fold| fold.node);
        found.ok().map(|found| &self.section.folds[found])
    }

    /// Returns the number of array elements that the node at `index` is or represents.
    #[inline]
    pub fn elements_at(&self, index: usize) -> usize {
        let node = &self.nodes[index];
        match node.kind() {
            Kind::Folded => self.fold(index).map_or(0, |fold| fold.elements as usize),
            _ => usize::from(node.flags().contains(Flags::ELEMENT)),
        }
    }

    /// Returns the index of the first fold that does not represent records.
    pub fn folded_fields(&self) -> Option<usize> {
        self.folds().iter().map(|fold| fold.node as usize).find(|fold| {
            let mut ancestor = 0;
            while let Some(child) = self.children(ancestor).find(|child| self.end(*child) > *fold) {
                if child == *fold {
                    return true;
                }
                if self.nodes[child].kind() == Kind::Records {
                    return false;
                }
                ancestor = child;
            }
            true
        })
    }

    /// Returns the number of nodes from `index` on, including folded ones.
    pub(super) fn nodes_below(&self, index: usize) -> u64 {
        let folds = self.section.folds.iter().rev().take_while(|fold| fold.node as usize >= index);
        (self.nodes.len() - index) as u64 + folds.map(|fold| fold.nodes - 1).sum::<u64>()
    }

    /// Seals a fold at the end of the tree, since its container was just closed.
    pub(super) fn seal(&mut self) {
        let last = self.nodes.len() - 1;
        if let Some(fold) = self.section.folds.last_mut().filter(|fold| fold.node as usize == last) {
            fold.sealed = true;
        }
    }

    /// Removes the nodes from `index` on, together with their diagnostics and folds.
    pub(super) fn forget_from(&mut self, index: usize) {
        self.nodes.truncate(index);
        while self.section.folds.pop_if(|fold| fold.node as usize >= index).is_some() {}
        while self.section.numbers.pop_if(|(container, _)| *container >= index).is_some() {}
        while let Some(diagnostic) = self.diagnostics.pop_if(|diagnostic| diagnostic.node as usize >= index) {
            self.count_diagnostic(&diagnostic);
        }
        while let Some(buffer) = self.buffers.pop_if(|buffer| buffer.node as usize >= index) {
            self.section.held -= buffer.bytes.len();
            self.keep_spare(buffer.bytes);
        }
    }

    /// Records that a node without bytes follows its siblings after the section. The last of these may be in
    /// the tree.
    pub(super) fn mark_sibling(&mut self, offset: usize) {
        let marker =
            Node::new(offset, 0, 1, NodeType::new(Kind::Diagnostic, Flags::empty(), builtin::FOLDED));
        if self.section.phase == Phase::After && self.nodes.last() != Some(&marker) {
            self.nodes.push(marker);
        }
    }

    /// Adds a node that is not in the tree to a fold.
    pub(super) fn fold_in(&mut self, node: Node, nodes: u64, elements: u64, is_secret: bool) {
        if node.is_empty() {
            // The element was truncated before its first byte, and has only a diagnostic.
            return self.mark_sibling(node.start() as usize);
        }
        let at = self.nodes.len();
        let kind_of = if node.kind() == Kind::Record { builtin::FOLDED_RECORDS } else { builtin::FOLDED };
        let last_batch = (node.kind() == Kind::Batch).then_some(node.start());
        if let Some(fold) = self.section.folds.last_mut()
            && fold.node as usize + 1 == at
            && !fold.sealed
            && self.nodes[at - 1].stop() == node.start()
        {
            let before = self.nodes[at - 1];
            let flags = Flags::SECRET.only_if(is_secret || before.is_secret());
            let node_type = NodeType::new(Kind::Folded, flags, before.field());
            let (start, stop) = (before.start() as usize, node.stop() as usize);
            self.nodes[at - 1] = Node::new(start, stop - start, 1, node_type);
            fold.siblings += elements.max(1);
            fold.elements += elements;
            fold.nodes += nodes;
            fold.last_batch = last_batch.or(fold.last_batch);
        } else {
            let node_type = NodeType::new(Kind::Folded, Flags::SECRET.only_if(is_secret), kind_of);
            self.nodes.push(Node::new(node.start() as usize, node.len() as usize, 1, node_type));
            let (node, siblings) = (at as u32, elements.max(1));
            self.section.folds.push(Fold { node, siblings, elements, nodes, last_batch, ..Fold::default() });
        }
    }
}
