//! Statistics as text: a heading and a table for each.

use std::io::{self, Write};

use super::columns::Described;
use crate::analysis::{ArrangedTable, Table as Statistics, Totals};
use crate::capture::{Duration, Period};
use crate::protocol::layout::Catalogue;
use crate::render::sizes::{Sizes, with_unit};
use crate::render::theme::{Role, Theme};

pub(crate) const EMPTY: &str = "the table is empty";
pub(crate) const LOWER_BOUNDS: &str =
    "Counts are lower bounds: messages were missed, truncated or not decrypted.";

/// The duration, the messages and the bytes, with their rates.
pub(crate) fn scale(totals: &Totals, sizes: Sizes) -> String {
    let size = |bytes: f64| match sizes {
        Sizes::Exact => format!("{bytes:.0} bytes"),
        Sizes::WithUnits => with_unit(bytes),
    };
    let messages = format!("{} message{}", totals.messages, if totals.messages == 1 { "" } else { "s" });
    let bytes = size(totals.bytes as f64);
    let duration = totals.times.map_or(Duration::ZERO, Period::duration);
    if duration <= Duration::ZERO {
        return format!("{messages}, {bytes}");
    }
    let rate = duration.per_second(totals.messages as f64);
    let digits = if rate < 10.0 { 2 } else { 0 };
    format!(
        "{duration}, {messages} ({rate:.digits$}/s), {bytes} ({}/s)",
        size(duration.per_second(totals.bytes as f64))
    )
}

/// Writes the tables in lines of at most `width` columns.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_tables(
    out: &mut dyn Write,
    tables: &[ArrangedTable],
    catalogue: &Catalogue,
    width: usize,
    sizes: Sizes,
    theme: &Theme,
) -> io::Result<()> {
    let mut is_first = true;
    for ArrangedTable { table, summed } in tables {
        let is_empty = table.is_empty();
        // The names of errors are as wide as half of the other columns, and most APIs have none. The value of a
        // profile means nothing without its aspect.
        let has_remarks = matches!(table, Statistics::Apis(_) | Statistics::Profiles(_));
        let table = Described::of(table, catalogue);
        let mut title = if is_first { Vec::new() } else { vec![b'\n'] };
        theme.paint(&mut title, Role::Note, &table.heading);
        if is_empty {
            title.extend_from_slice(format!(": {EMPTY}").as_bytes());
        }
        title.push(b'\n');
        out.write_all(&title)?;
        let table = table.into_table(*summed).with_sizes(sizes);
        let table = if has_remarks { table.with_remarks() } else { table };
        if !is_empty {
            out.write_all(&table.fitted(theme, width))?;
        }
        is_first = false;
    }
    Ok(())
}
