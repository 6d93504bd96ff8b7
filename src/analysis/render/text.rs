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
        // The names of errors are as wide as half of the other columns, and most APIs have none.
        let has_remarks = matches!(table, Statistics::Apis(_));
        let table = Described::of(table, catalogue);
        let mut title = if is_first { Vec::new() } else { vec![b'\n'] };
        theme.paint(&mut title, Role::Note, table.heading);
        title.push(b'\n');
        out.write_all(&title)?;
        let table = if has_remarks { table.into_table().with_remarks() } else { table.into_table() };
        out.write_all(&table.fitted(theme, width))?;
        is_first = false;
    }
    Ok(())
}
