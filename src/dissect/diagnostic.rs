//! Diagnostics about a message.

use std::fmt;

use super::message::Message;
use super::node::Node;
use crate::inspect::diagnostics::DiagnosticTexts;
use crate::protocol::tree::{self, Severity};

/// An error or a note about a message.
///
/// Its text contains the field, the offset, and the expected and actual values.
#[derive(Clone, Copy)]
pub struct Diagnostic<'m> {
    message: &'m Message,
    place: usize,
}

impl<'m> Diagnostic<'m> {
    pub(super) fn new(message: &'m Message, place: usize) -> Diagnostic<'m> {
        Diagnostic { message, place }
    }

    fn diagnostic(&self) -> &'m tree::Diagnostic {
        &self.message.owned.tree.diagnostics[self.place]
    }

    /// Whether it is an error or a note.
    pub fn severity(&self) -> Severity {
        self.diagnostic().severity()
    }

    /// The id of the rule that a well-formed value breaks, such as `acks`. `None` for any other diagnostic.
    pub fn rule(&self) -> Option<&'m str> {
        match &self.diagnostic().kind {
            tree::DiagnosticKind::Violation(violation) => Some(&violation.rule.id),
            _ => None,
        }
    }

    /// The offset of the byte that it refers to.
    pub fn offset(&self) -> usize {
        self.diagnostic().offset as usize
    }

    /// The node that it refers to.
    pub fn node(&self) -> Node<'m> {
        let node = self.diagnostic().node as usize;
        let mut parent = 0;
        while let Some(child) =
            self.message.owned.tree.children(parent).find(|child| self.message.owned.tree.end(*child) > node)
        {
            if child == node {
                break;
            }
            parent = child;
        }
        Node::new(self.message, parent)
    }
}

impl fmt::Display for Diagnostic<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = DiagnosticTexts::new(&self.message.owned.tree).of(self.diagnostic().node as usize);
        f.write_str(&text.unwrap_or_default())
    }
}

impl fmt::Debug for Diagnostic<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
