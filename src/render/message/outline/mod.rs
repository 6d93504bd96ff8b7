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

pub use selection::Selection;

use super::element_key::ElementKey;
use super::tree::parts::{Line, Lines};
use super::tree::{Piece, offset};
use crate::protocol::layout::{Flags, Kind, builtin};
use crate::protocol::tree::{Diagnostic, DiagnosticKind, Severity};
use crate::render::fit::{columns, wrap};
use crate::render::message::region::Region;
use crate::render::message::value::split_encoding;
use crate::render::quoted::STRING_WHOLE;
use crate::render::text::string;
use crate::render::theme::{Role, Text};
use crate::render::{Options, Theme, View};
use batch_summary::batch_summary;
use rows::{Reason, Row, rows};

/// The number of plain elements of an array that are shown without `full_values`. The others are counted.
const ELEMENTS: usize = 12;
/// The indent of a row for each row around it.
const LEVEL: usize = 2;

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
        let mut write = |mut text: Text| {
            text.push(b'\n');
            theme.write(out, &text)
        };
        let painted = |role: Role, line: &str| {
            let mut text = Text::new();
            theme.paint(&mut text, role, line);
            text
        };
        let rows = rows(view, &self.selection);
        if rows.is_empty() {
            // The pieces of a file have no headings.
            return if piece.is_none() {
                write(painted(Role::Doc, "  (none of these fields)"))
            } else {
                Ok(())
            };
        }
        let texts = Texts::new(view, &rows[..rows.len().min(self.max_lines)], options, theme, piece);
        let is_compact = self.selection.is_compact;
        let offset_width = rows.iter().map(|row| texts.offset(row).len()).max().unwrap_or(0);
        let mut room = self.max_lines;
        for (place, row) in rows.iter().enumerate() {
            let parts = if is_compact { texts.compact_parts(row, offset_width) } else { texts.parts(row) };
            for line in texts.lines(parts) {
                if room == 0 {
                    let more = format!("  ... {} more (--max-lines)", rows.len() - place);
                    return write(painted(Role::Doc, &more));
                }
                room -= 1;
                write(line)?;
            }
        }
        Ok(())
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
    /// The offsets of the batches of aborted transactions.
    aborted: HashSet<u32>,
}

struct NodeText {
    node: usize,
    region: Region,
    name: Box<str>,
    value: Box<str>,
}

/// A row before it is broken into lines.
struct RowParts {
    /// The text before its name.
    margin: Text,
    /// Empty for the message itself.
    name: Text,
    fields: Vec<Text>,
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
        let mut texts = Texts { view, options, theme, nodes: Vec::new(), aborted };
        let mut is_needed = vec![false; view.tree.nodes.len()];
        for row in rows {
            is_needed[row.node] = true;
            for (field, _) in &row.fields {
                let parts = texts.elements(*field).chain([*field, texts.value_node(*field)]);
                parts.for_each(|node| is_needed[node] = true);
            }
        }
        let last = is_needed.iter().rposition(|is_needed| *is_needed);
        let lines = Lines::new(view, options, piece).for_text().take_while(|line| Some(line.node) <= last);
        texts.nodes.extend(lines.filter(|line| is_needed[line.node]).map(|line| NodeText::of(view, &line)));
        texts
    }

    fn get(&self, node: usize) -> Option<&NodeText> {
        self.nodes.binary_search_by_key(&node, |text| text.node).ok().map(|place| &self.nodes[place])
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

    fn name(&self, out: &mut Text, node: &NodeText) {
        let role = match self.view.tree.diagnostic(node.node).map(Diagnostic::severity) {
            Some(Severity::Note) => Role::Note,
            Some(_) => Role::Diagnostic,
            None => Role::Region(node.region),
        };
        self.theme.paint(out, role, &node.name);
    }

    fn field(&self, index: usize) -> Option<Text> {
        let node = self.get(index)?;
        let mut text = Text::new();
        self.name(&mut text, node);
        let elements = Vec::from_iter(self.elements(index).filter_map(|element| self.get(element)));
        if elements.is_empty() {
            let NodeText { node, value, .. } = self.get(self.value_node(index))?;
            if !value.is_empty() {
                text.extend_from_slice(b" = ");
                self.theme.paint_value(&mut text, self.view, *node, value);
            }
            return Some(text);
        }
        let limit = if self.options.full_values { usize::MAX } else { ELEMENTS };
        for (place, element) in elements.iter().take(limit).enumerate() {
            text.extend_from_slice(if place == 0 { b" = [" } else { b", " });
            self.theme.paint_value(&mut text, self.view, element.node, &element.value);
        }
        if elements.len() > limit {
            text.extend_from_slice(format!(" and {} more", elements.len() - limit).as_bytes());
        }
        text.push(b']');
        Some(text)
    }

    fn parts(&self, row: &Row) -> RowParts {
        let mut margin = Text::new();
        margin.resize(LEVEL * (row.depth + 1), b' ');
        let mut name = Text::new();
        if let Some(structure) = self.get(row.node).filter(|_| row.node > 0) {
            self.name(&mut name, structure);
        }
        RowParts {
            margin,
            name,
            fields: row.fields.iter().filter_map(|(node, _)| self.field(*node)).collect(),
        }
    }

    /// The parts of a row of the compact view, whose offsets are padded to `offset_width`.
    fn compact_parts(&self, row: &Row, offset_width: usize) -> RowParts {
        let tree = self.view.tree;
        let node = &tree.nodes[row.node];
        let mut margin = Text::new();
        self.theme.paint(&mut margin, Role::Location, &self.offset(row));
        margin.resize(offset_width + 1 + LEVEL * row.depth, b' ');

        let is_element = node.kind() == Kind::Struct && tree.nodes[row.parent].kind() == Kind::Array;
        let key = if is_element { ElementKey::of(self.view, row.node) } else { None };
        let mut name = Text::new();
        match self.get(row.node) {
            Some(element) if is_element => {
                let array = &tree.field_of(&tree.nodes[row.parent]).name;
                // The name of an element in the tree ends with its position.
                let position = element.name.rsplit('[').next().unwrap_or_default().trim_end_matches(']');
                let label = key.as_ref().map_or(position, |key| &key.text);
                self.theme.paint(&mut name, Role::Region(element.region), &format!("{array}["));
                self.theme.paint(&mut name, Role::Value, label);
                self.theme.paint(&mut name, Role::Region(element.region), "]");
            }
            Some(structure) if row.node > 0 => self.name(&mut name, structure),
            _ => {}
        }

        let mut fields = Vec::new();
        if node.kind() == Kind::Batch {
            for fact in batch_summary(self.view, row.node, self.aborted.contains(&node.start())) {
                let mut text = Text::new();
                self.theme.paint(&mut text, Role::Value, &fact);
                fields.push(text);
            }
        }
        for (field, reason) in &row.fields {
            let is_key = key.as_ref().is_some_and(|key| key.fields.contains(field));
            if !is_key || self.adds_to_label(*field, *reason) {
                fields.extend(self.field(*field));
            }
        }
        RowParts { margin, name, fields }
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

    /// The offset of a row's structure; empty for a diagnostic.
    fn offset(&self, row: &Row) -> String {
        let node = &self.view.tree.nodes[row.node];
        if node.kind() == Kind::Diagnostic {
            return String::new();
        }
        string(|out| offset(out, self.view.tree, node.start()))
    }

    /// The lines of a row, which is broken between fields.
    fn lines(&self, RowParts { margin, name, fields }: RowParts) -> Vec<Text> {
        let mut indent = Text::new();
        indent.resize(margin.len() + 2 * LEVEL, b' ');
        let mut lines = Vec::new();
        let mut line = margin;
        line.copy(&name, 0..name.len());
        for (place, field) in fields.iter().enumerate() {
            let is_first = place == 0;
            if !is_first || !name.is_empty() {
                line.push(if is_first { b':' } else { b',' });
                // The comma after the field must fit too.
                let fits = columns(&line) + columns(field) + " ,".len() <= self.options.width;
                let stays_with_name = is_first && self.theme.width().is_none();
                if fits || stays_with_name {
                    line.push(b' ');
                } else {
                    lines.push(std::mem::replace(&mut line, indent.clone()));
                }
            }
            line.copy(field, 0..field.len());
        }
        lines.push(line);
        // A single field can be wider than a terminal.
        if let Some(width) = self.theme.width() {
            lines.iter_mut().for_each(|line| wrap(line, 0, width, &indent));
        }
        lines
    }
}

impl NodeText {
    /// The texts of a line without the type and the length prefix, which are about the encoding.
    fn of(view: View<'_>, line: &Line) -> NodeText {
        let (mut value, _) = split_encoding(&line.value);
        if value.starts_with(['"', '{', '[']) && value.trim_end_matches('"').ends_with('…') {
            // Only the prefix says how long a truncated text is.
            value = &line.value;
        }
        let node = &view.tree.nodes[line.node];
        let name = match node.kind() {
            Kind::Diagnostic | Kind::Folded | Kind::UnknownTag => &line.name,
            // Names such as `trailing bytes` have several words.
            Kind::Raw => &*view.tree.field_of(node).name,
            _ => line.bare_name(),
        };
        NodeText { node: line.node, region: line.region, name: name.into(), value: value.into() }
    }
}
