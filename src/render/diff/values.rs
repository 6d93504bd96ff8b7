//! The values of the fields in a comparison.

use super::bytes::{Messages, first_difference};
use crate::inspect::diff::{Change, content, wrong_length};
use crate::protocol::layout::{Kind, builtin};
use crate::render::View;
use crate::render::message::value::{hidden, value};
use crate::render::quoted::{byte_string, char_boundary, quoted};
use crate::render::text::{count, string};

/// The bytes of a long text that are shown before and after the first that differs.
const BEFORE: usize = 12;
const AFTER: usize = 14;

/// The values of a field that differs. Of long texts, that is the part where they begin to differ.
pub(super) fn brief_values(messages: &Messages<'_>, nodes: [usize; 2]) -> [String; 2] {
    let [Some(a), Some(b)] = [0, 1].map(|side| text_of(messages, side, nodes[side])) else {
        return [0, 1].map(|side| brief_value(messages, side, nodes[side]));
    };
    let at = first_difference(a.as_bytes(), b.as_bytes()).unwrap_or(0);
    let is_whole = messages.full_values || a.len().max(b.len()) <= 2 * (BEFORE + AFTER);
    [a, b].map(|text| {
        if is_whole { part(text, 0, text.len()) } else { part(text, at.saturating_sub(BEFORE), at + AFTER) }
    })
}

/// The same without the meanings of numbers, such as their dates.
pub(super) fn bare_values(messages: &Messages<'_>, nodes: [usize; 2]) -> [String; 2] {
    let number = |side: usize| {
        let view = messages.views[side];
        let node = &view.tree.nodes[nodes[side]];
        (node.kind() == Kind::Int && !view.hides(node)).then(|| node.int(view.data()).to_string())
    };
    number(0).zip(number(1)).map_or_else(|| brief_values(messages, nodes), Into::into)
}

/// The value of a node without what its bytes show anyway.
pub(super) fn brief_value(messages: &Messages<'_>, side: usize, index: usize) -> String {
    let view = messages.views[side];
    let node = &view.tree.nodes[index];
    let shortened =
        |text: &str| part(text, 0, if messages.full_values { text.len() } else { BEFORE + AFTER });
    match node.kind() {
        Kind::NullString | Kind::NullBytes | Kind::NullVarintBytes if !view.hides(node) => "null".to_owned(),
        Kind::Record => {
            let named = |(name, field): (&str, u16)| {
                let found = view.tree.parts(index).find(|part| view.tree.nodes[*part].is_builtin(field))?;
                Some(format!("{name} = {}", shortened(text_of(messages, side, found)?)))
            };
            let parts = Vec::from_iter(
                [("key", builtin::KEY), ("value", builtin::VALUE)].into_iter().filter_map(named),
            );
            if parts.is_empty() { "record".to_owned() } else { format!("record ({})", parts.join(", ")) }
        }
        _ => text_of(messages, side, index)
            .map_or_else(|| value_text(view, index, messages.full_values), shortened),
    }
}

/// The content of a string, a key or a value, if that is text and no secret.
fn text_of<'v>(messages: &Messages<'v>, side: usize, index: usize) -> Option<&'v str> {
    let view = messages.views[side];
    let node = &view.tree.nodes[index];
    let is_of_record = matches!(node.kind(), Kind::VarintBytes | Kind::Bytes | Kind::Payload)
        && [builtin::KEY, builtin::VALUE].iter().any(|field| node.is_builtin(*field));
    let alone = if side == 0 { Change::OnlyA(index) } else { Change::OnlyB(index) };
    let is_hidden = || messages.hide(alone) || !view.show_secrets && may_hold_secret(view, index);
    if !(is_of_record || matches!(node.kind(), Kind::String | Kind::VarintBytes)) || is_hidden() {
        return None;
    }
    let text = str::from_utf8(content(view.tree, view.data(), index)).ok()?;
    let is_binary = text.chars().any(|letter| letter.is_control() && !letter.is_whitespace());
    (node.kind() == Kind::String || !is_binary).then_some(text)
}

/// Quotes a part of a text, with an ellipsis where that goes on.
fn part(text: &str, start: usize, end: usize) -> String {
    let [start, end] = [start, end].map(|at| char_boundary(text.as_bytes(), at.min(text.len())));
    let ellipsis = |is_cut: bool| if is_cut { "…" } else { "" };
    let shown = string(|out| quoted(out, &text.as_bytes()[start..end], true));
    format!("{}{shown}{}", ellipsis(start > 0), ellipsis(end < text.len()))
}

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
