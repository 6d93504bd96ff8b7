//! What a folded line says about the fields that it hides: `"orders" INVALID_RECORD`.

use super::element_key::ElementKey;
use super::remarks::error_name;
use crate::inspect::walk::Walk;
use crate::protocol::layout::{Flags, Marks};
use crate::protocol::tree::Severity;
use crate::render::View;

/// The number of different errors that a label names.
const NAMED_ERRORS: usize = 3;

/// The label of a folded line. Both texts have been escaped, and can be empty.
#[derive(Default, PartialEq, Eq, Debug)]
pub struct FoldLabel {
    /// The key, if it is an element of an array.
    pub key: String,
    /// The errors at any depth.
    pub errors: String,
}

/// Makes the labels of one message.
pub struct FoldLabels<'v> {
    view: View<'v>,
    /// The nodes of the error codes other than 0 and of the malformed fields, in ascending order.
    errors: Vec<usize>,
}

impl<'v> FoldLabels<'v> {
    /// Finds the errors of a message.
    pub fn new(view: View<'v>) -> FoldLabels<'v> {
        let codes = Walk::new(view.tree, view.data(), Marks::ERROR_CODE).map(|found| found.index);
        let malformed = view.tree.diagnostics.iter().filter(|found| found.severity() == Severity::Malformed);
        let mut errors = Vec::from_iter(codes.chain(malformed.map(|found| found.node as usize)));
        errors.sort_unstable();
        FoldLabels { view, errors }
    }

    /// The label of a node.
    pub fn of(&self, node: usize) -> FoldLabel {
        FoldLabel { errors: self.errors_below(node), ..self.without_errors(node) }
    }

    /// The label of a node with only its key.
    pub fn without_errors(&self, node: usize) -> FoldLabel {
        FoldLabel { key: key(self.view, node).unwrap_or_default(), errors: String::new() }
    }

    fn errors_below(&self, node: usize) -> String {
        let later = &self.errors[self.errors.partition_point(|error| *error <= node)..];
        let mut names = Vec::new();
        for error in later.iter().take_while(|error| **error < self.view.tree.end(node)) {
            let name = self.name(*error);
            if names.contains(&name) {
                continue;
            }
            if names.len() == NAMED_ERRORS {
                return names.join(", ") + " and others";
            }
            names.push(name);
        }
        names.join(", ")
    }

    fn name(&self, error: usize) -> String {
        let tree = self.view.tree;
        if tree.diagnostic(error).is_some() {
            return "malformed".to_owned();
        }
        error_name(tree.nodes[error].int(self.view.data()) as i16).into_owned()
    }
}

/// The keys of the elements around a node, outermost first.
pub fn keys_around(view: View<'_>, node: usize) -> Vec<String> {
    view.tree.ancestors(node).rev().filter_map(|ancestor| key(view, ancestor)).collect()
}

fn key(view: View<'_>, node: usize) -> Option<String> {
    if !view.tree.nodes[node].flags().contains(Flags::ELEMENT) {
        return None;
    }
    ElementKey::of(view, node).map(|key| key.text)
}
