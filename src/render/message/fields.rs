//! The fields of a message as rows of a table, for Markdown and AsciiDoc.

use std::ops::Range;

use super::tree::parts::{Line, Lines};
use crate::protocol::layout::{Flags, Kind};
use crate::render::message::tree::offset;
use crate::render::{Docs, Options, View};

/// The titles of the columns of a [`Row`].
pub const TITLES: [&str; 6] = ["Offset", "Bytes", "Field", "Type", "Value", "Description"];

/// A row of the table.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Row {
    /// The number of structures around the field.
    pub depth: usize,
    /// Offset, number of bytes, name, type, value and description.
    pub cells: [String; 6],
    /// The offsets of its bytes, as nodes have them. Empty if the rows below it have its bytes.
    pub own_bytes: Range<u32>,
}

/// Writes the rows of a message one by one, those of large messages too. The message itself has none.
///
/// # Errors
/// If `write` fails.
pub fn for_each_row<E>(
    view: View<'_>,
    options: &Options,
    mut write: impl FnMut(Row) -> Result<(), E>,
) -> Result<(), E> {
    let tree = view.tree;
    let all = Options { full_values: options.full_values, ..Options::default() };
    // The number of elements at each depth, and the node up to which nothing is shown.
    let (mut elements, mut skipped) = (Vec::new(), 1);
    for line in Lines::new(view, &all, None) {
        if line.node < skipped {
            continue;
        }
        let mut left_out = |text: &str| {
            let mut row = Row { depth: line.depth - 1, ..Row::default() };
            row.cells[2] = text.to_owned();
            write(row)
        };
        let parent_end = || parent_end(view, line.node);
        if line.depth > options.max_depth {
            skipped = parent_end();
            left_out("... (--max-depth)")?;
            continue;
        }
        elements.resize(line.depth + 1, 0);
        let node = &tree.nodes[line.node];
        if node.flags().contains(Flags::ELEMENT) || node.kind() == Kind::Batch {
            elements[line.depth] += 1;
            if elements[line.depth] > options.max_elements {
                skipped = parent_end();
                left_out("... (--max-elements)")?;
                continue;
            }
        }
        write(row(view, line, options.docs))?;
    }
    Ok(())
}

/// The node after the subtree of the parent of a node.
fn parent_end(view: View<'_>, node: usize) -> usize {
    let tree = view.tree;
    let parent = tree.ancestors(node).next();
    parent.map_or(tree.nodes.len(), |parent| tree.end(parent))
}

fn row(view: View<'_>, line: Line, docs: Docs) -> Row {
    let node = &view.tree.nodes[line.node];
    let mut row = Row { depth: line.depth - 1, ..Row::default() };
    let doc = if docs == Docs::None { String::new() } else { line.long_remark() };
    let Line { name, value, location, leaf, bytes, .. } = line;
    if location.is_empty() {
        // A diagnostic, or a note on elements that are not in memory.
        row.cells[2] = name;
        return row;
    }
    if leaf {
        row.own_bytes = bytes;
    }
    let mut start = Vec::new();
    offset(&mut start, view.tree, node.start());
    let has_type = !matches!(
        node.kind(),
        Kind::Header | Kind::Frame | Kind::Tag | Kind::UnknownTag | Kind::Batch | Kind::Record | Kind::Raw
    );
    let (name, type_name) = match name.split_once(' ').filter(|_| has_type) {
        Some((name, type_name)) => (name.to_owned(), type_name.to_owned()),
        None => (name, String::new()),
    };
    row.cells =
        [String::from_utf8_lossy(&start).into_owned(), node.len().to_string(), name, type_name, value, doc];
    row
}
