//! The nodes that diagnostics are about.

use crate::protocol::layout::{Kind, Node};
use crate::protocol::tree::{Diagnostic, Tree};

/// The nodes of a tree with the diagnostics that are about them.
pub struct Subjects {
    /// The index of a node, and that of the node of a diagnostic about it, in ascending order.
    pairs: Vec<(usize, usize)>,
}

impl Subjects {
    /// Finds the node of each diagnostic: the field that it names, or else the leaf at its offset.
    pub fn of(tree: &Tree) -> Subjects {
        if tree.diagnostics.is_empty() {
            return Subjects { pairs: Vec::new() };
        }
        // Leaves are in the order of their offsets, except that those of decompressed bytes are in between.
        let leaf = |index: &usize| tree.is_leaf(*index) && !tree.nodes[*index].is_empty();
        let mut leaves: Vec<(u32, usize)> =
            (0..tree.nodes.len()).filter(leaf).map(|index| (tree.nodes[index].start(), index)).collect();
        leaves.sort_unstable();
        let mut containers: Vec<usize> = Vec::new();
        let (mut pairs, mut next) = (Vec::with_capacity(tree.diagnostics.len()), 0);
        for diagnostic in &tree.diagnostics {
            let node = diagnostic.node as usize;
            for index in next..node {
                while containers.last().is_some_and(|container| tree.end(*container) <= index) {
                    containers.pop();
                }
                if tree.nodes[index].span() > 1 {
                    containers.push(index);
                }
            }
            next = node;
            while containers.last().is_some_and(|container| tree.end(*container) <= node) {
                containers.pop();
            }
            let container = containers.last().copied().unwrap_or(0);
            let after = leaves.partition_point(|(start, _)| *start <= diagnostic.offset);
            let leaf = after.checked_sub(1).map(|at| leaves[at].1);
            let leaf = leaf.filter(|leaf| diagnostic.offset < tree.nodes[*leaf].stop());
            let subject = match leaf {
                _ if names(diagnostic, &tree.nodes[container]) => container,
                Some(leaf) => leaf,
                None => container,
            };
            pairs.push((subject, node));
        }
        pairs.sort_unstable();
        Subjects { pairs }
    }

    /// Returns the indices of the diagnostic nodes that are about the node at `index`.
    pub fn about(&self, index: usize) -> impl Iterator<Item = usize> {
        let first = self.pairs.partition_point(|(node, _)| *node < index);
        self.pairs[first..].iter().take_while(move |(node, _)| *node == index).map(|(_, node)| *node)
    }
}

/// Whether a diagnostic is about the whole of a container.
fn names(diagnostic: &Diagnostic, container: &Node) -> bool {
    let field = (container.layout(), container.field());
    container.start() == diagnostic.offset
        && field == (diagnostic.layout, diagnostic.field)
        && diagnostic.element.is_none()
        && container.kind() != Kind::Message
}
