//! Log files as JSON, with one object per line: one for each batch or index entry, or one for a whole text
//! file. Each object has the name of the file and a `type`: `batch`, the name of an index entry's definition,
//! `padding`, `undecoded` or `summary`.

use std::io::{self, Write};

use super::text::kind_name;
use crate::capture::diagnosis::Diagnosis;
use crate::input::log::text::{Leaf, Lines, TextPart, Value};
use crate::input::log::{LogFile, Part, PartKind, Summary};
use crate::inspect::diagnostics::{DiagnosticTexts, malformed_texts, note_text};
use crate::protocol::layout::{Flags, Kind};
use crate::protocol::schema::Role;
use crate::protocol::tree::{Data, OMITTED_RECORDS, Severity, Tree};
use crate::render::View;
use crate::render::json_writer::JsonText;
use crate::render::message::json::write_entry;
use crate::render::message::json::write_suggestions;
use crate::support::escape;

/// An object that is being written.
type Json<'w> = JsonText<&'w mut dyn Write>;

/// Writes the object of a part of a segment.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_segment_part(
    out: &mut dyn Write,
    name: &str,
    file: &LogFile,
    part: Part,
    view: View<'_>,
) -> io::Result<()> {
    let kind = match part.kind {
        PartKind::Tree => "batch",
        PartKind::Padding => "padding",
        PartKind::Undecoded => "undecoded",
    };
    let mut json = begin(out, name, file, kind, Some(part))?;
    let entry = view.tree.nodes.first().and_then(|_| view.tree.parts(0).next());
    if let (PartKind::Tree, Some(entry)) = (part.kind, entry) {
        // The batch has the same format as in the JSON of messages.
        json.key("batch")?;
        let mut text = Vec::new();
        write_entry(&mut text, view.tree, view.data(), entry, view.show_secrets)?;
        json.value()?.write_all(text.trim_ascii_end())?;
    }
    diagnostics(&mut json, view.tree)?;
    end(json)
}

/// Writes the objects of a part of an index, one for each entry.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_index_part(
    out: &mut dyn Write,
    name: &str,
    file: &LogFile,
    part: Part,
    view: View<'_>,
) -> io::Result<()> {
    let (tree, data) = (view.tree, view.data());
    let elements = || tree.children(0).filter(|child| tree.nodes[*child].flags().contains(Flags::ELEMENT));
    if part.kind != PartKind::Tree || elements().next().is_none() {
        let kind = match part.kind {
            PartKind::Tree => kind_name(file.kind),
            PartKind::Padding => "padding",
            PartKind::Undecoded => "undecoded",
        };
        let mut json = begin(out, name, file, kind, Some(part))?;
        if part.kind == PartKind::Tree {
            members(&mut json, tree, 0, data)?;
        }
        diagnostics(&mut json, tree)?;
        return end(json);
    }
    let (mut diagnostics, mut texts) = (tree.diagnostics.iter().peekable(), DiagnosticTexts::new(tree));
    for element in elements() {
        let node = &tree.nodes[element];
        let place =
            Part { kind: part.kind, start: part.start + u64::from(node.start()), len: node.len().into() };
        let mut json = begin(&mut *out, name, file, &tree.field_of(node).name, Some(place))?;
        for child in tree.parts(element) {
            member(&mut json, tree, child, data)?;
            let field = &tree.nodes[child];
            if let (Some(Role::RelativeOffset), Some(base)) = (tree.field_of(field).role, file.offset)
                && let Some(offset) = base.checked_add(field.int(data))
            {
                json.key("offset")?;
                json.int(offset)?;
            }
        }
        // Both elements and diagnostics are in the order of their nodes.
        let (mut problems, mut notes) = (Vec::new(), Vec::new());
        while let Some(diagnostic) =
            diagnostics.next_if(|diagnostic| (diagnostic.node as usize) < tree.end(element))
        {
            let own = if diagnostic.severity() == Severity::Note { &mut notes } else { &mut problems };
            own.extend(texts.of(diagnostic.node as usize).filter(|_| diagnostic.node as usize >= element));
        }
        strings(&mut json, "problems", &problems)?;
        if !notes.is_empty() {
            strings(&mut json, "notes", &notes)?;
        }
        end(json)?;
    }
    Ok(())
}

/// Writes a member for each child of a node.
fn members(json: &mut Json<'_>, tree: &Tree, parent: usize, data: Data<'_>) -> io::Result<()> {
    tree.children(parent).try_for_each(|child| member(json, tree, child, data))
}

/// Writes a member for a node.
fn member(json: &mut Json<'_>, tree: &Tree, index: usize, data: Data<'_>) -> io::Result<()> {
    let node = &tree.nodes[index];
    if matches!(node.kind(), Kind::Diagnostic | Kind::Raw) {
        return Ok(());
    }
    json.key(tree.field_of(node).json_name())?;
    value(json, tree, index, data)
}

/// Writes a value of an index: a number, a structure or an array.
fn value(json: &mut Json<'_>, tree: &Tree, index: usize, data: Data<'_>) -> io::Result<()> {
    let node = &tree.nodes[index];
    match node.kind() {
        Kind::Struct => {
            json.open(b'{')?;
            members(json, tree, index, data)?;
            json.close(b'}')
        }
        Kind::Array => {
            json.open(b'[')?;
            let mut elements =
                tree.children(index).filter(|child| tree.nodes[*child].flags().contains(Flags::ELEMENT));
            elements.try_for_each(|child| value(json, tree, child, data))?;
            json.close(b']')
        }
        Kind::NullArray => json.null(),
        _ => json.int(node.int(data)),
    }
}

/// Writes the object at the end of a segment. It has the corrections of the whole file.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_summary(
    out: &mut dyn Write,
    name: &str,
    file: &LogFile,
    summary: &Summary,
    diagnosis: Option<&Diagnosis>,
    shows_secrets: bool,
) -> io::Result<()> {
    let mut json = begin(out, name, file, "summary", None)?;
    for (key, number) in [
        ("batches", summary.batches),
        ("messages", summary.messages),
        ("records", summary.records),
        ("notWhole", summary.other),
        ("bytes", summary.bytes),
        ("paddingBytes", summary.padding),
        ("undecodedBytes", summary.undecoded),
        ("transactionalBatches", summary.transactional),
        ("controlBatches", summary.control),
    ] {
        json.key(key)?;
        json.unsigned(number)?;
    }
    for (key, number) in [
        ("firstOffset", summary.first_offset),
        ("lastOffset", summary.last_offset),
        ("missingOffsets", summary.missing_offsets().map(|missing| missing as i64)),
        ("minTimestamp", summary.timestamps.map(|(least, _)| least)),
        ("maxTimestamp", summary.timestamps.map(|(_, greatest)| greatest)),
    ] {
        json.key(key)?;
        json.optional_int(number)?;
    }
    if !summary.open_transactions.is_empty() {
        json.key("openTransactions")?;
        json.open(b'[')?;
        for open in &summary.open_transactions {
            json.open(b'{')?;
            for (key, number) in [
                ("producerId", open.producer_id),
                ("producerEpoch", open.producer_epoch.into()),
                ("firstOffset", open.first_offset),
            ] {
                json.key(key)?;
                json.int(number)?;
            }
            json.close(b'}')?;
        }
        json.close(b']')?;
    }
    if let Some(diagnosis) = diagnosis {
        write_suggestions(&mut json, diagnosis, shows_secrets)?;
    }
    end(json)
}

/// Writes the object of a text file.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_lines(out: &mut dyn Write, name: &str, file: &LogFile, lines: &Lines) -> io::Result<()> {
    let mut json = begin(out, name, file, kind_name(file.kind), None)?;
    let leaves =
        lines.parts.iter().filter_map(|part| if let TextPart::Leaf(leaf) = part { Some(leaf) } else { None });
    json.key("values")?;
    object(&mut json, leaves)?;
    let mut entries = lines
        .parts
        .iter()
        .filter_map(|part| if let TextPart::Entry(entry) = part { Some(entry) } else { None });
    if let Some(first) = entries.next() {
        json.key("entries")?;
        json.open(b'[')?;
        object(&mut json, first)?;
        entries.try_for_each(|entry| object(&mut json, entry))?;
        json.close(b']')?;
    }
    let diagnostics: Vec<String> =
        lines.diagnostics().map(|(at, text)| format!("at {at:#06x}: {text}")).collect();
    strings(&mut json, "problems", &diagnostics)?;
    end(json)
}

/// Writes the values of a text file, or of one of its entries.
fn object<'l>(json: &mut Json<'_>, leaves: impl IntoIterator<Item = &'l Leaf>) -> io::Result<()> {
    json.open(b'{')?;
    for leaf in leaves {
        match &leaf.value {
            Value::Comment(_) => continue,
            _ => json.key(&leaf.name)?,
        }
        match &leaf.value {
            Value::Int(number) => json.int(*number)?,
            Value::Json(text) => json.value()?.write_all(escape::json(text).as_bytes())?,
            Value::Text(text) | Value::Comment(text) => json.string(text)?,
        }
    }
    json.close(b'}')
}

/// Writes the first members of each object.
fn begin<'w>(
    out: &'w mut dyn Write,
    name: &str,
    file: &LogFile,
    kind: &str,
    part: Option<Part>,
) -> io::Result<Json<'w>> {
    let mut json = JsonText::new(out);
    json.open(b'{')?;
    json.key("file")?;
    json.string(name)?;
    if let Some(topic) = &file.topic {
        json.key("topic")?;
        json.string(topic)?;
    }
    if let Some(partition) = file.partition {
        json.key("partition")?;
        json.int(partition.into())?;
    }
    json.key("type")?;
    json.string(kind)?;
    if let Some(part) = part {
        json.key("start")?;
        json.unsigned(part.start)?;
        json.key("size")?;
        json.unsigned(part.len)?;
    }
    Ok(json)
}

fn end(mut json: Json<'_>) -> io::Result<()> {
    json.close(b'}')?;
    json.end_line()
}

fn strings(json: &mut Json<'_>, key: &str, texts: &[String]) -> io::Result<()> {
    json.key(key)?;
    json.open(b'[')?;
    texts.iter().try_for_each(|text| json.string(text))?;
    json.close(b']')
}

fn diagnostics(json: &mut Json<'_>, tree: &Tree) -> io::Result<()> {
    strings(json, "problems", &malformed_texts(tree))?;
    let notes = tree.diagnostics.iter().filter(|diagnostic| diagnostic.severity() == Severity::Note);
    let mut notes: Vec<String> =
        notes.filter_map(|diagnostic| note_text(tree, diagnostic.node as usize)).collect();
    notes.extend(tree.folds().iter().any(|fold| fold.is_filtered).then(|| OMITTED_RECORDS.to_owned()));
    if notes.is_empty() { Ok(()) } else { strings(json, "notes", &notes) }
}
