//! The values of the fields in a comparison.

use crate::inspect::diff::{content, wrong_length};
use crate::protocol::layout::{Kind, builtin};
use crate::render::View;
use crate::render::message::value::{hidden, value};
use crate::render::quoted::{byte_string, quoted};
use crate::render::text::count;

/// Returns the value of a node as in the tree. For a structure, the fields that identify it are included.
pub(super) fn value_text(view: View<'_>, index: usize, full: bool) -> String {
    let (tree, data) = (view.tree, view.data());
    let node = &tree.nodes[index];
    let mut text = Vec::new();
    if let Some(length) = wrong_length(tree, index) {
        let is_hidden = !view.show_secrets && tree.diagnostic(index).is_some_and(|error| error.is_hidden);
        return if is_hidden { "a hidden length".to_owned() } else { format!("length {length}") };
    }
    match node.kind() {
        _ if node.is_secret() && !view.show_secrets => {
            value(&mut text, &view, data, node, tree.field_of(node), full)
        }
        Kind::Message | Kind::Folded => count(&mut text, node.len().into(), "byte"),
        Kind::Raw if tree.buffer_of(index).is_some() => count(&mut text, node.len().into(), "byte"),
        Kind::Payload | Kind::UnknownTag | Kind::Raw
            if !view.show_secrets && may_hold_secret(view, index) =>
        {
            hidden(&mut text, content(tree, data, index).len());
        }
        Kind::Array => count(&mut text, tree.count(index, data).unwrap_or(0), "element"),
        Kind::Payload => byte_string(&mut text, content(tree, data, index), full),
        Kind::Records => count(&mut text, tree.count(index, data).unwrap_or(0), "byte"),
        Kind::UnknownTag => byte_string(&mut text, content(tree, data, index), full),
        Kind::Batch if node.is_builtin(builtin::BATCH) => {
            let records =
                tree.nodes[index..tree.end(index)].iter().filter(|inner| inner.kind() == Kind::Record);
            text.extend_from_slice(b"batch of ");
            count(&mut text, records.count() as u64, "record");
        }
        Kind::Record | Kind::Batch => {
            text.extend_from_slice(if node.kind() == Kind::Record { b"record" } else { b"message" });
            let key = tree.parts(index).find(|part| tree.nodes[*part].is_builtin(builtin::KEY));
            if let Some(key) = key.filter(|key| view.show_secrets || !tree.holds_secret(*key)) {
                text.extend_from_slice(b" (key = ");
                match tree.content(key, data) {
                    Some(content) => quoted(&mut text, content, full),
                    None => text.extend_from_slice(b"null"),
                }
                text.push(b')');
            }
        }
        Kind::Struct => {
            text.extend_from_slice(b"struct");
            identity(&mut text, view, index, full);
        }
        _ => value(&mut text, &view, view.data(), node, tree.field_of(node), full),
    }
    String::from_utf8_lossy(&text).into_owned()
}

fn may_hold_secret(view: View<'_>, index: usize) -> bool {
    view.tree.holds_secret(index) || view.tree.may_hide_secret(index, view.data(), usize::MAX)
}

/// Appends the map keys of a structure, or its first field.
fn identity(text: &mut Vec<u8>, view: View<'_>, structure: usize, full: bool) {
    let (tree, data) = (view.tree, view.data());
    let field = |index: &usize| tree.field_of(&tree.nodes[*index]);
    let mut shown: Vec<usize> = tree.children(structure).filter(|child| field(child).map_key).collect();
    if shown.is_empty() {
        shown.extend(
            tree.children(structure).find(|child| tree.nodes[*child].is_builtin(builtin::HEADER_KEY)),
        );
    }
    if shown.is_empty() {
        shown.extend(tree.children(structure).find(|child| is_plain(tree.nodes[*child].kind())));
    }
    for (place, index) in shown.iter().enumerate() {
        text.extend_from_slice(if place == 0 { b" (" } else { b", " });
        text.extend_from_slice(field(index).name.as_bytes());
        text.extend_from_slice(b" = ");
        let node = &tree.nodes[*index];
        match node.kind() {
            // The encoding of the length is omitted here.
            Kind::String | Kind::VarintBytes if !node.is_secret() => {
                quoted(text, data.slice(node.content(data)), full)
            }
            Kind::NullString => text.extend_from_slice(b"null"),
            _ => value(text, &view, view.data(), node, field(index), full),
        }
    }
    if !shown.is_empty() {
        text.push(b')');
    }
}

fn is_plain(kind: Kind) -> bool {
    matches!(kind, Kind::Bool | Kind::Int | Kind::Uint | Kind::Float | Kind::Uuid | Kind::String)
}
