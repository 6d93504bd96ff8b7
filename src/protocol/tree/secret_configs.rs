//! Config values that are secret because of a flag after them.

use super::Tree;
use crate::protocol::layout::{Kind, Node};
use crate::protocol::schema::Secrecy;

impl Tree {
    /// Conceals config values that a later field marks as secret, and those that are truncated before such a
    /// field.
    pub(crate) fn conceal_flagged(&mut self, frame: &[u8]) {
        let flags_secrets =
            |node: &Node| self.layout(node.layout()).is_some_and(|layout| layout.flags_secrets);
        if !self.nodes.iter().any(flags_secrets) {
            return;
        }
        /// A structure, its parent, and whether it marks its values as secret.
        struct Structure {
            end: usize,
            outer: Option<usize>,
            is_secret: Option<bool>,
        }
        let (mut structures, mut values): (Vec<Structure>, Vec<(usize, usize)>) = (Vec::new(), Vec::new());
        let mut current = None;
        for (index, node) in self.nodes.iter().enumerate() {
            while let Some(left) = current.filter(|current: &usize| structures[*current].end <= index) {
                current = structures[left].outer;
            }
            match (node.kind(), current) {
                (Kind::Struct, outer) => {
                    structures.push(Structure { end: self.end(index), outer, is_secret: None });
                    current = Some(structures.len() - 1);
                }
                (Kind::Bool, Some(current)) if self.field_of(node).flags_secrets => {
                    structures[current].is_secret.get_or_insert(node.int(frame) != 0);
                }
                (Kind::String, Some(current)) if self.field_of(node).secrecy == Secrecy::IfConfigIs => {
                    values.push((index, current));
                }
                _ => {}
            }
        }
        for (index, structure) in values {
            // A synonym has no such field of its own; that of its config applies.
            let mut around = std::iter::successors(Some(structure), |inner| structures[*inner].outer);
            if around.find_map(|around| structures[around].is_secret) != Some(false) {
                self.nodes[index] = self.nodes[index].hidden();
            }
        }
    }
}
