//! The fields of a message as rows of a table, for Markdown and AsciiDoc.

use std::borrow::Cow;
use std::ops::Range;

use super::tree::parts::{Extras, Line, Lines, PRUNED};
use crate::protocol::codec::text::utf8_lossy;
use crate::render::{Docs, Options, View};

/// The titles of the columns of a [`Row`].
pub const TITLES: [&str; 6] = ["Offset", "Bytes", "Field", "Type", "Value", "Description"];
/// The place of the name among them, which is indented.
pub const NAME_COLUMN: usize = 2;

/// A row of the table.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Row<'r> {
    /// The number of structures around the field.
    pub depth: usize,
    /// Offset, number of bytes, name, type, value and description.
    pub cells: [&'r str; 6],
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
    mut write: impl FnMut(Row<'_>) -> Result<(), E>,
) -> Result<(), E> {
    let mut lines = Lines::new(view, &Options { by_section: false, ..*options }, None).with_only(Extras::DOC);
    let mut line = Line::default();
    let mut offset = Vec::new();
    let mut name = String::new();
    let mut digits = itoa::Buffer::new();
    while lines.read(&mut line) {
        match line.depth.checked_sub(1) {
            None => {}
            Some(depth) if line.is_sentence() => write(sentence(depth, &line.name))?,
            Some(depth) => {
                offset.clear();
                view.tree.write_offset(&mut offset, line.bytes.start);
                let start = utf8_lossy(&offset);
                let size = digits.format(line.bytes.len());
                name.clear();
                line.push_full_name(&mut name);
                let doc = if options.docs == Docs::None { Cow::Borrowed("") } else { line.long_remark() };
                write(Row {
                    depth,
                    cells: [&*start, size, name.as_str(), line.type_name.as_str(), &*line.value, &*doc],
                    own_bytes: if line.leaf { line.bytes.clone() } else { 0..0 },
                })?;
            }
        }
        if line.is_pruned {
            write(sentence(line.depth, PRUNED))?;
        }
    }
    Ok(())
}

fn sentence(depth: usize, text: &str) -> Row<'_> {
    let mut row = Row { depth, ..Row::default() };
    row.cells[NAME_COLUMN] = text;
    row
}
