//! Statistics as text: a heading and a table for each.

use std::io::{self, Write};

use super::columns::Described;
use crate::analysis::Table as Statistics;
use crate::protocol::layout::Catalogue;
use crate::render::theme::{Role, Theme};

pub(crate) const LOWER_BOUNDS: &str =
    "Counts are lower bounds: messages were missed, truncated or not decrypted.";

/// Writes the tables that have rows, in lines of at most `width` columns.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_tables(
    out: &mut dyn Write,
    tables: &[Statistics],
    catalogue: &Catalogue,
    width: usize,
    theme: &Theme,
) -> io::Result<()> {
    let mut is_first = true;
    for table in tables.iter().filter(|table| !table.is_empty()) {
        let table = Described::of(table, catalogue);
        let mut title = if is_first { Vec::new() } else { vec![b'\n'] };
        theme.paint(&mut title, Role::Note, table.heading);
        title.push(b'\n');
        out.write_all(&title)?;
        out.write_all(&table.into_table().fitted(theme, width))?;
        is_first = false;
    }
    Ok(())
}
