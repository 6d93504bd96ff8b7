//! What views say about a value where they know more than the doc of its field: which element it is, and what an
//! error code or a null value means.

use std::borrow::Cow;

use super::element_key::{is_empty, key_fields, write_key};
use crate::protocol::layout::{Field, Flags, Kind, LayoutId, Node, builtin};
use crate::protocol::schema::error_codes::described;
use crate::protocol::schema::summary::split_summary;
use crate::protocol::schema::{ErrorAdvice, MessageKind};
use crate::render::View;
use crate::render::theme::{Role, Text, Theme};

/// Whether the text after the location can differ between nodes of one type.
pub fn depends_on_value(node: Node, field: &Field) -> bool {
    can_have_label(node) || field.is_error_code()
}

/// Whether a node is an element with the fields of a definition.
#[inline]
pub fn can_have_label(node: Node) -> bool {
    node.kind() == Kind::Struct && node.flags().contains(Flags::ELEMENT) && node.layout() != LayoutId::BUILTIN
}

/// Appends a space and the label of an element, if it has one: its key and its own errors, as in
/// `partition 1, ILLEGAL_GENERATION`. `key` is only a buffer, which saves an allocation for each element.
pub fn write_label(out: &mut Text, view: View<'_>, element: usize, theme: &Theme, key: &mut Vec<usize>) {
    if !view.has_labels {
        return;
    }
    let mut separator = " ";
    key_fields(view, element, key);
    if !key.iter().all(|field| is_empty(view, *field)) {
        out.push(b' ');
        theme.begin(out, Role::Value);
        write_key(out, view, key);
        theme.end(out, Role::Value);
        separator = ", ";
    }
    for code in view.tree.children(element).filter_map(|field| error_code(&view, view.tree.nodes[field])) {
        out.extend_from_slice(separator.as_bytes());
        theme.paint(out, Role::Diagnostic, &error_name(code));
        separator = ", ";
    }
}

/// Kafka's name for an error code, or else its number.
pub fn error_name(code: i16) -> Cow<'static, str> {
    described(code).map_or_else(|| format!("error {code}").into(), |known| known.name.into())
}

/// The words that take the place of the field's doc beside a value.
#[inline]
pub fn about_value(view: &View<'_>, node: Node) -> Option<&'static str> {
    match node.kind() {
        Kind::Int => error_advice(view, node).map(|advice| split_summary(advice.about).0),
        Kind::NullVarintBytes | Kind::NullBytes if node.is_builtin(builtin::VALUE) && !view.hides(&node) => {
            Some("a tombstone, if the topic is compacted")
        }
        _ => None,
    }
}

/// The meaning of the error that a node reports, and what to do about it.
#[inline]
pub fn error_advice(view: &View<'_>, node: Node) -> Option<ErrorAdvice> {
    let error = described(error_code(view, node)?)?;
    // In an envelope, the API is not that of the heading.
    let response = view.tree.layout(node.layout()).filter(|layout| layout.kind == MessageKind::Response);
    Some(error.in_api(response.and_then(|layout| layout.api_key)))
}

/// The value of a node, if it is one of Kafka's error codes other than 0, and is not hidden.
#[inline]
fn error_code(view: &View<'_>, node: Node) -> Option<i16> {
    if node.kind() != Kind::Int || !view.tree.field_of(&node).is_error_code() || view.hides(&node) {
        return None;
    }
    i16::try_from(node.int(view.data())).ok().filter(|code| *code != 0)
}
