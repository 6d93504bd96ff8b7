//! The outline of a message: some of its fields, with one line for each structure that has any.
//!
//! ```text
//!   MaxWaitMs = 500
//!     FetchTopic[0]: Topic = "orders"
//!       FetchPartition[2]: Partition = 2, FetchOffset = 40
//! ```
//!
//! The compact view is the outline of all fields. It has the offset of each structure, and labels elements by their
//! keys:
//!
//! ```text
//! 0x0016   Responses["orders"]: Partitions = 1 element
//! 0x0022     Partitions[partition 2]: ErrorCode = 0, Records = 93 bytes
//! 0x004c       RecordBatch: offsets 41-43, 2 records, 93 bytes
//! ```

mod batch_summary;
mod rows;
mod selection;

use std::collections::HashSet;
use std::io::{self, Write};
use std::ops::Range;

pub use selection::Selection;

use super::element_key::{key_fields, write_key};
use super::tree::parts::{NamedValue, each_named_value};
use super::tree::{FLUSH_AT, Piece};
use crate::protocol::codec::text::utf8_lossy;
use crate::protocol::layout::{Flags, Kind, builtin};
use crate::protocol::tree::{Diagnostic, DiagnosticKind, Severity};
use crate::render::fit::{columns, wrap};
use crate::render::message::region::Region;
use crate::render::quoted::STRING_WHOLE;
use crate::render::theme::{Role, Text};
use crate::render::{Options, Theme, View};
use crate::support::escape;
use batch_summary::batch_summary;
use rows::{Reason, Row, rows};

/// The number of plain elements of an array that are shown without `full_values`. The others are counted.
const ELEMENTS: usize = 12;
/// The indent of a row for each row around it.
const LEVEL: usize = 2;
/// The room for the name or the value of a field, which saves growing the buffer.
const USUAL_TEXT: usize = 16;

/// What to show of each message.
#[derive(Clone, Debug)]
pub struct Outline {
    /// The fields.
    pub selection: Selection,
    /// The maximum number of lines. One more counts the others.
    pub max_lines: usize,
}

impl Outline {
    /// Writes the outline of a message, or of a piece of a log file.
    ///
    /// # Errors
    /// If `out` cannot be written to.
    pub fn write(
        &self,
        out: &mut dyn Write,
        view: View<'_>,
        piece: Option<Piece>,
        options: &Options,
        theme: &Theme,
    ) -> io::Result<()> {
        let mut text = Text::new();
        let rows = rows(view, &self.selection);
        // The pieces of a file have no headings.
        if rows.is_empty() && piece.is_none() {
            theme.paint(&mut text, Role::Doc, "  (none of these fields)");
            text.push(b'\n');
        }
        if rows.is_empty() {
            return theme.write(out, &text);
        }
        let texts = Texts::new(view, &rows[..rows.len().min(self.max_lines)], options, theme, piece);
        let mut parts = RowParts::default();
        let mut offset_width = 0;
        for row in &rows {
            parts.clear();
            texts.write_offset(&mut parts.margin, row);
            offset_width = offset_width.max(parts.margin.len());
        }
        let mut room = self.max_lines;
        for (place, row) in rows.iter().enumerate() {
            parts.clear();
            if self.selection.is_compact {
                texts.compact_parts(&mut parts, row, offset_width);
            } else {
                texts.parts(&mut parts, row);
            }
            if !texts.write_lines(&mut text, &parts, &mut room) {
                theme.paint(
                    &mut text,
                    Role::Doc,
                    &format!("  ... {} more (--max-lines)", rows.len() - place),
                );
                text.push(b'\n');
                break;
            }
            if text.len() >= FLUSH_AT {
                theme.write(out, &text)?;
                text.clear();
            }
        }
        theme.write(out, &text)
    }
}

impl Selection {
    /// The path of the field to look at first: an error, or else the one whose name comes first.
    pub fn first_path(&self, view: View<'_>) -> Option<String> {
        let fields = rows(view, self).into_iter().flat_map(|row| row.fields);
        let (node, _) =
            fields.filter(|(_, reason)| *reason != Reason::Context).min_by_key(|(_, reason)| *reason)?;
        Some(view.explainer().path(node))
    }
}

/// The names and values of the nodes of some rows, as the tree has them.
struct Texts<'t> {
    view: View<'t>,
    options: &'t Options,
    theme: &'t Theme,
    /// In the order of their nodes.
    nodes: Vec<NodeText>,
    /// The place among them for each node of the tree.
    places: Vec<u32>,
    /// All of their names, and their values in colors.
    names: String,
    values: Text,
    /// The offsets of the batches of aborted transactions.
    aborted: HashSet<u32>,
}

struct NodeText {
    node: usize,
    region: Region,
    name: Range<usize>,
    index: Option<usize>,
    value: Range<usize>,
}

/// A row before it is broken into lines. All rows use the same buffers.
#[derive(Default)]
struct RowParts {
    /// The text before its name.
    margin: Text,
    /// Empty for the message itself.
    name: Text,
    /// The texts of all fields, and the end of each.
    fields: Text,
    ends: Vec<usize>,
    /// The nodes that identify an element, and their text.
    key_fields: Vec<usize>,
    key: Vec<u8>,
}

impl RowParts {
    fn clear(&mut self) {
        self.margin.clear();
        self.name.clear();
        self.fields.clear();
        self.ends.clear();
        self.key_fields.clear();
        self.key.clear();
    }
}

impl<'t> Texts<'t> {
    fn new(
        view: View<'t>,
        rows: &[Row],
        options: &'t Options,
        theme: &'t Theme,
        piece: Option<Piece>,
    ) -> Texts<'t> {
        let aborted =
            view.tree.diagnostics.iter().filter(|note| matches!(note.kind, DiagnosticKind::Aborted));
        let aborted = aborted.map(|note| note.offset).collect();
        let places = vec![u32::MAX; view.tree.nodes.len()];
        let mut texts = Texts {
            view,
            options,
            theme,
            nodes: Vec::new(),
            places,
            names: String::new(),
            values: Text::new(),
            aborted,
        };
        let mut needed = Vec::with_capacity(rows.iter().map(|row| row.fields.len() + 1).sum());
        for row in rows {
            needed.push(row.node);
            for (field, _) in &row.fields {
                needed.push(*field);
                if view.tree.nodes[*field].span() > 1 {
                    needed.extend(texts.elements(*field).chain([texts.value_node(*field)]));
                }
            }
        }
        needed.sort_unstable();
        texts.nodes.reserve(needed.len());
        texts.names.reserve(needed.len() * USUAL_TEXT);
        texts.values.reserve(needed.len() * USUAL_TEXT);
        each_named_value(view, options, piece, &needed, |found| texts.add(found));
        texts
    }

    /// Adds the texts of a node without the type and the length prefix, which are about the encoding.
    fn add(&mut self, NamedValue { node, region, name, index, value }: NamedValue<'_>) {
        if !value.is_truncated() {
            value.remove_encoding();
        }
        let name_start = self.names.len();
        self.names.push_str(name);
        let value_start = self.values.len();
        if !value.is_empty() {
            self.theme.paint_value(&mut self.values, self.view, node, value);
        }
        self.places[node] = self.nodes.len() as u32;
        let name = name_start..self.names.len();
        self.nodes.push(NodeText { node, region, name, index, value: value_start..self.values.len() });
    }

    fn get(&self, node: usize) -> Option<&NodeText> {
        self.nodes.get(self.places[node] as usize)
    }

    /// The elements of an array that are not structures.
    fn elements(&self, array: usize) -> impl Iterator<Item = usize> {
        let tree = self.view.tree;
        tree.children(array).filter(move |child| {
            let node = &tree.nodes[*child];
            node.flags().contains(Flags::ELEMENT)
                && !matches!(node.kind(), Kind::Struct | Kind::Batch | Kind::Record)
        })
    }

    /// The node that has the value of a field. That of an unknown tag is below it.
    fn value_node(&self, field: usize) -> usize {
        let tree = self.view.tree;
        if tree.nodes[field].kind() != Kind::UnknownTag {
            return field;
        }
        tree.children(field).find(|child| tree.nodes[*child].is_builtin(builtin::TAG_VALUE)).unwrap_or(field)
    }

    fn write_name(&self, out: &mut Text, node: &NodeText) {
        let tree = self.view.tree;
        let diagnostic = if tree.diagnostics.is_empty() { None } else { tree.diagnostic(node.node) };
        let role = match diagnostic.map(Diagnostic::severity) {
            Some(Severity::Note) => Role::Note,
            Some(_) => Role::Diagnostic,
            None => Role::Region(node.region),
        };
        self.theme.paint(out, role, &self.names[node.name.clone()]);
    }

    fn write_value(&self, out: &mut Text, node: &NodeText) {
        out.copy(&self.values, node.value.clone());
    }

    fn add_field(&self, parts: &mut RowParts, index: usize) {
        let (Some(node), Some(value)) = (self.get(index), self.get(self.value_node(index))) else { return };
        let text = &mut parts.fields;
        self.write_name(text, node);
        let limit = if self.options.full_values { usize::MAX } else { ELEMENTS };
        let mut elements = 0;
        for element in self.elements(index).filter_map(|element| self.get(element)) {
            if elements < limit {
                text.extend_from_slice(if elements == 0 { b" = [" } else { b", " });
                self.write_value(text, element);
            }
            elements += 1;
        }
        if elements > limit {
            text.extend_from_slice(format!(" and {} more", elements - limit).as_bytes());
        }
        if elements > 0 {
            text.push(b']');
        } else if !value.value.is_empty() {
            text.extend_from_slice(b" = ");
            self.write_value(text, value);
        }
        parts.ends.push(text.len());
    }

    fn parts(&self, parts: &mut RowParts, row: &Row) {
        parts.margin.resize(LEVEL * (row.depth + 1), b' ');
        if let Some(structure) = self.get(row.node).filter(|_| row.node > 0) {
            self.write_name(&mut parts.name, structure);
        }
        for (field, _) in &row.fields {
            self.add_field(parts, *field);
        }
    }

    /// The parts of a row of the compact view, whose offsets are padded to `offset_width`.
    fn compact_parts(&self, parts: &mut RowParts, row: &Row, offset_width: usize) {
        let tree = self.view.tree;
        let node = &tree.nodes[row.node];
        self.theme.begin(&mut parts.margin, Role::Location);
        self.write_offset(&mut parts.margin, row);
        self.theme.end(&mut parts.margin, Role::Location);
        parts.margin.resize(offset_width + 1 + LEVEL * row.depth, b' ');

        let is_element = node.kind() == Kind::Struct && tree.nodes[row.parent].kind() == Kind::Array;
        match self.get(row.node) {
            Some(element) if is_element => {
                key_fields(self.view, row.node, &mut parts.key_fields);
                write_key(&mut parts.key, self.view, &parts.key_fields);
                let label = if parts.key_fields.is_empty() {
                    element.index.unwrap_or_default().to_string().into()
                } else {
                    utf8_lossy(&parts.key)
                };
                let (name, region) = (&mut parts.name, Role::Region(element.region));
                self.theme.begin(name, region);
                name.extend_from_slice(escape::line(&tree.field_of(&tree.nodes[row.parent]).name).as_bytes());
                name.push(b'[');
                self.theme.end(name, region);
                self.theme.paint(name, Role::Value, &label);
                self.theme.paint(name, region, "]");
            }
            Some(structure) if row.node > 0 => self.write_name(&mut parts.name, structure),
            _ => {}
        }

        if node.kind() == Kind::Batch {
            for fact in batch_summary(self.view, row.node, self.aborted.contains(&node.start())) {
                self.theme.paint(&mut parts.fields, Role::Value, &fact);
                parts.ends.push(parts.fields.len());
            }
        }
        for (field, reason) in &row.fields {
            if !parts.key_fields.contains(field) || self.adds_to_label(*field, *reason) {
                self.add_field(parts, *field);
            }
        }
    }

    /// Whether the field of a key has more to show than the label of its element.
    fn adds_to_label(&self, field: usize, reason: Reason) -> bool {
        let tree = self.view.tree;
        let is_marked = reason == Reason::Error || self.view.marks.of_node(tree, field).is_some();
        // The label has the name of a topic in place of its id, and shortens a long name.
        let is_named_id = self
            .view
            .names
            .is_some_and(|names| names.name(tree.nodes[field].bytes(self.view.data())).is_some());
        let is_long = self.options.full_values && tree.nodes[field].len() as usize > STRING_WHOLE;
        is_marked || is_named_id || is_long
    }

    /// Writes the offset of a row's structure, unless it is a diagnostic.
    fn write_offset(&self, out: &mut Vec<u8>, row: &Row) {
        let node = &self.view.tree.nodes[row.node];
        if node.kind() != Kind::Diagnostic {
            self.view.tree.write_offset(out, node.start());
        }
    }

    /// Appends the lines of a row, which is broken between fields. Returns `false` if there is no `room` for all.
    fn write_lines(&self, out: &mut Text, parts: &RowParts, room: &mut usize) -> bool {
        let RowParts { margin, name, fields, ends, .. } = parts;
        let indent = margin.len() + 2 * LEVEL;
        let end_line = |out: &mut Text, begin: usize| {
            // A single field can be wider than a terminal.
            if let Some(width) = self.theme.width() {
                let mut spaces = Text::new();
                spaces.resize(indent, b' ');
                wrap(out, begin, width, &spaces);
            }
            out.push(b'\n');
        };
        if *room == 0 {
            return false;
        }
        *room -= 1;
        let mut begin = out.len();
        out.copy(margin, 0..margin.len());
        out.copy(name, 0..name.len());
        let (mut used, mut start) = (columns(&out[begin..]), 0);
        for (place, &end) in ends.iter().enumerate() {
            let (is_first, width) = (place == 0, columns(&fields[start..end]));
            if !is_first || !name.is_empty() {
                out.push(if is_first { b':' } else { b',' });
                // The comma after the field must fit too.
                let fits = used + width + ", ,".len() <= self.options.width;
                let stays_with_name = is_first && self.theme.width().is_none();
                if fits || stays_with_name {
                    out.push(b' ');
                    used += ", ".len();
                } else {
                    end_line(out, begin);
                    if *room == 0 {
                        return false;
                    }
                    *room -= 1;
                    (begin, used) = (out.len(), indent);
                    out.resize(begin + indent, b' ');
                }
            }
            out.copy(fields, start..end);
            (used, start) = (used + width, end);
        }
        end_line(out, begin);
        true
    }
}
