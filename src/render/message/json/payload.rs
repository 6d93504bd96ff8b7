//! Payloads as JSON: the fields of the definition that they were decoded with.

use std::io::{self, Write};

use super::body::{Fields, Reach};
use crate::protocol::layout::{Kind, Layout};
use crate::protocol::tree::{Data, Tree};
use crate::render::json_writer::JsonText;

/// Writes the fields of a payload, the node at `node`, as one JSON object in the format of Kafka's own
/// converters. Data before the fields, such as a version, is omitted; for an embedded request or response,
/// the object is its body. It is null if there is no definition. The value of a KRaft control record is
/// written in the same way. Secrets are hidden unless `show_secrets` is set.
///
/// Returns whether the object has all of the payload's data.
pub fn write_payload(
    out: &mut Vec<u8>,
    tree: &Tree,
    data: Data<'_>,
    node: usize,
    show_secrets: bool,
) -> io::Result<bool> {
    write_fields(&mut JsonText::new(out), tree, data, node, show_secrets)
}

/// Returns the name and the version of a payload's definition, if it has one.
pub(super) fn definition<'t>(tree: &'t Tree, data: Data<'_>, node: usize) -> Option<(&'t str, i16)> {
    let layout = plan_within(tree, data, node).filter(|layout| !layout.bodies.is_empty());
    layout.map(|layout| (layout.name.as_str(), layout.version))
}

/// The same as [`write_payload`], within other JSON.
pub(super) fn write_fields<W: Write>(
    json: &mut JsonText<W>,
    tree: &Tree,
    data: Data<'_>,
    node: usize,
    show_secrets: bool,
) -> io::Result<bool> {
    let body = tree.children(node).find(|child| tree.nodes[*child].kind() == Kind::Body);
    let index = body.unwrap_or(node);
    let reach = match plan_within(tree, data, index) {
        Some(layout) => Fields { tree, data, layout, show_secrets, json: &mut *json }
            .structure(index, &layout.bodies[0])?,
        None => without_fields(json, tree, data, index)?,
    };
    // There may be bytes after the last field.
    let rest = tree.parts(index).last().is_some_and(|last| tree.nodes[last].kind() == Kind::Raw);
    Ok(reach == Reach::Whole && !rest)
}

/// Returns the layout of a payload's fields. The payload's own node belongs to the layout of the message that
/// contains it.
fn plan_within<'t>(tree: &'t Tree, data: Data<'_>, index: usize) -> Option<&'t Layout> {
    let from = if tree.nodes[index].kind() == Kind::Body { index } else { index + 1 };
    tree.nodes[from..tree.end(index)]
        .iter()
        .find_map(|node| tree.layout(node.layout()))
        .or_else(|| tree.record_layout(index, data))
}

/// Writes a payload whose layout is not given by any node, as its structure has no fields.
fn without_fields<W: Write>(
    json: &mut JsonText<W>,
    tree: &Tree,
    data: Data<'_>,
    index: usize,
) -> io::Result<Reach> {
    let tagged = tree.children(index).find(|child| tree.nodes[*child].kind() == Kind::TaggedFields);
    let Some(tagged) = tagged else {
        json.null()?;
        return Ok(Reach::Part);
    };
    json.open(b'{')?;
    json.close(b'}')?;
    let is_empty = tree.nodes[tagged].uvarint(data) == 0;
    Ok(if is_empty { Reach::Whole } else { Reach::Part })
}
