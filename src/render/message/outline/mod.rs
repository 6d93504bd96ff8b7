//! The outline of a message: some of its fields, with one line for each structure that has any.
//!
//! ```text
//!   MaxWaitMs = 500
//!     FetchTopic[0]: Topic = "orders"
//!       FetchPartition[2]: Partition = 2, FetchOffset = 40
//! ```

mod rows;
mod selection;

use std::io::{self, Write};

pub use selection::Selection;

use super::tree::Piece;
use super::tree::parts::{Line, Lines};
use crate::protocol::layout::{Flags, Kind};
use crate::render::fit::columns;
use crate::render::theme::{Role, Text};
use crate::render::{Options, Theme, View};
use rows::{Reason, Row, rows};

/// The number of plain elements of an array that are shown without `full_values`. The others are counted.
const ELEMENTS: usize = 12;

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
        let mut write = |role: Option<Role>, line: &str| {
            let mut text = Text::new();
            match role {
                Some(role) => theme.paint(&mut text, role, line),
                None => text.extend_from_slice(line.as_bytes()),
            }
            text.push(b'\n');
            theme.write(out, &text)
        };
        let rows = rows(view, &self.selection);
        if rows.is_empty() {
            // The pieces of a file have no headings.
            return if piece.is_none() { write(Some(Role::Doc), "  (none of these fields)") } else { Ok(()) };
        }
        let texts = Texts::new(view, &rows[..rows.len().min(self.max_lines)], options, piece);
        let mut room = self.max_lines;
        for (place, row) in rows.iter().enumerate() {
            let is_diagnostic = view.tree.nodes[row.node].kind() == Kind::Diagnostic;
            for line in texts.lines(row) {
                if room == 0 {
                    return write(
                        Some(Role::Doc),
                        &format!("  ... {} more (--max-lines)", rows.len() - place),
                    );
                }
                room -= 1;
                write(is_diagnostic.then_some(Role::Diagnostic), &line)?;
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
    /// In the order of their nodes.
    nodes: Vec<NodeText>,
}

struct NodeText {
    node: usize,
    name: Box<str>,
    value: Box<str>,
}

impl<'t> Texts<'t> {
    fn new(view: View<'t>, rows: &[Row], options: &'t Options, piece: Option<Piece>) -> Texts<'t> {
        let mut texts = Texts { view, options, nodes: Vec::new() };
        let mut is_needed = vec![false; view.tree.nodes.len()];
        for row in rows {
            is_needed[row.node] = true;
            for (field, _) in &row.fields {
                texts.elements(*field).chain([*field]).for_each(|node| is_needed[node] = true);
            }
        }
        let last = is_needed.iter().rposition(|is_needed| *is_needed);
        let lines = Lines::new(view, options, piece).take_while(|line| Some(line.node) <= last);
        texts.nodes.extend(lines.filter(|line| is_needed[line.node]).map(|line| NodeText::of(&line)));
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

    fn field(&self, node: usize) -> Option<String> {
        let NodeText { name, value, .. } = self.get(node)?;
        let mut elements = self.elements(node).filter_map(|element| Some(&*self.get(element)?.value)).fuse();
        let limit = if self.options.full_values { usize::MAX } else { ELEMENTS };
        let listed = elements.by_ref().take(limit).collect::<Vec<_>>().join(", ");
        Some(match elements.count() {
            0 if value.is_empty() => name.to_string(),
            0 if listed.is_empty() => format!("{name} = {value}"),
            0 => format!("{name} = [{listed}]"),
            more => format!("{name} = [{listed} and {more} more]"),
        })
    }

    /// The lines of a row, which is broken between fields.
    fn lines(&self, row: &Row) -> Vec<String> {
        let indent = "  ".repeat(row.depth + 1);
        let (mut lines, mut line) = (Vec::new(), indent.clone());
        if let Some(structure) = self.get(row.node).filter(|_| row.node > 0) {
            line.push_str(&structure.name);
            line.push_str(if row.fields.is_empty() { "" } else { ": " });
        }
        for (place, field) in row.fields.iter().filter_map(|(node, _)| self.field(*node)).enumerate() {
            if place > 0
                && columns(line.as_bytes()) + columns(field.as_bytes()) + ", ,".len() > self.options.width
            {
                lines.push(std::mem::replace(&mut line, format!("{indent}    ")) + ",");
            } else if place > 0 {
                line.push_str(", ");
            }
            line.push_str(&field);
        }
        lines.push(line);
        lines
    }
}

impl NodeText {
    /// The texts of a line without the type and the length prefix, which are about the encoding.
    fn of(line: &Line) -> NodeText {
        let is_prefix =
            |note: &str| note.ends_with(')') && (note.contains(" len=") || note.starts_with("compact, "));
        let value = match line.value.rsplit_once(" (") {
            Some((value, note)) if is_prefix(note) => value,
            _ => &line.value,
        };
        let name = if line.location.is_empty() { &line.name } else { line.bare_name() };
        NodeText { node: line.node, name: name.into(), value: value.into() }
    }
}
