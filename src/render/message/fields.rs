//! The fields of a message as rows of a table, for Markdown and AsciiDoc.

use std::ops::Range;

use super::tree::parts::{Line, Lines, PRUNED};
use crate::render::text::string;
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
    for line in Lines::new(view, &Options { by_section: false, ..*options }, None) {
        if line.depth > 0 {
            write(row(view, &line, options.docs))?;
        }
        if line.is_pruned {
            write(sentence(line.depth, PRUNED))?;
        }
    }
    Ok(())
}

fn sentence(depth: usize, text: &str) -> Row {
    let mut row = Row { depth, ..Row::default() };
    row.cells[2] = text.to_owned();
    row
}

fn row(view: View<'_>, line: &Line, docs: Docs) -> Row {
    if line.is_sentence() {
        return sentence(line.depth - 1, &line.name);
    }
    let start = string(|text| view.tree.write_offset(text, line.bytes.start));
    let size = line.bytes.len().to_string();
    let doc = if docs == Docs::None { String::new() } else { line.long_remark() };
    Row {
        depth: line.depth - 1,
        cells: [start, size, line.full_name(), line.type_name.clone(), line.value.to_string(), doc],
        own_bytes: if line.leaf { line.bytes.clone() } else { 0..0 },
    }
}
