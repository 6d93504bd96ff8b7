//! The roles within the value of a field, which give it its colors on a terminal.

use super::value::split_encoding;
use crate::render::View;
use crate::render::theme::{Role, Span};

/// Splits the text of a node's value into spans.
///
/// The value stands out, and the note on its length prefix recedes. Counts and lengths have no role: they only announce
/// the lines below them.
pub fn value_spans(view: View<'_>, index: usize, text: &str) -> Vec<Span> {
    let (value, encoding) = split_encoding(text);
    let role = if view.tree.nodes[index].is_framing() { None } else { Some(Role::Value) };
    vec![Span::new(role, value), Span::new(Some(Role::Location), encoding)]
}
