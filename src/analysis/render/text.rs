//! Statistics as text: a heading and a table for each.

use std::io::{self, Write};

use super::columns::Described;
use crate::analysis::{ArrangedTable, Table as Statistics, Totals};
use crate::capture::{Duration, Period};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::spelling::bare;
use crate::render::sizes::{Sizes, with_unit};
use crate::render::table::Table;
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
    for arranged in tables {
        let described = Described::of(&arranged.table, catalogue);
        let mut title = if is_first { Vec::new() } else { vec![b'\n'] };
        is_first = false;
        theme.paint(&mut title, Role::Note, &described.heading);
        out.write_all(&title)?;
        if arranged.table.is_empty() {
            let is_lag = matches!(arranged.table, Statistics::Commits(_));
            let reason =
                if is_lag { "the selected messages show no successful commit of the group" } else { EMPTY };
            writeln!(out, ": {reason}")?;
            continue;
        }
        let mut table = described.into_table(arranged.summed).with_sizes(sizes);
        let mut remarks = Vec::from_iter(arranged.remark(catalogue));
        match arranged.table {
            // The names of errors are as wide as half of the other columns, and most APIs have none. The value of a
            // profile means nothing without its aspect.
            Statistics::Apis(_) | Statistics::Profiles(_) => table = table.with_remarks(),
            Statistics::Values(_) if width < usize::MAX => {
                remarks.extend(fit_latencies(&mut table, width, arranged.sort.as_deref()));
            }
            _ => {}
        }
        writeln!(out)?;
        out.write_all(&table.fitted(theme, width))?;
        if !remarks.is_empty() {
            writeln!(out, "{}", textwrap::fill(&format!("({})", remarks.join("; ")), width))?;
        }
    }
    Ok(())
}

/// Drops latencies from a table by names until it fits, but not those that it is sorted by. Returns what to say about
/// them: next to records and sizes, `max` could be anything.
fn fit_latencies(table: &mut Table, width: usize, sort: Option<&str>) -> Vec<String> {
    let all =
        Vec::from_iter(["p50", "p95", "p99", "max"].into_iter().filter(|title| table.has_figures(title)));
    for title in ["p95", "p99", "max", "p50"] {
        if table.width() > width && sort.is_none_or(|sort| bare(sort) != title) {
            table.drop_figures(title);
        }
    }
    let (shown, dropped): (Vec<_>, Vec<_>) = all.into_iter().partition(|title| table.has_figures(title));
    let mut remarks = Vec::new();
    match &shown[..] {
        [] => {}
        [only] => remarks.push(format!("{only} is a latency")),
        [others @ .., last] => remarks.push(format!("{} and {last} are latencies", others.join(", "))),
    }
    if !dropped.is_empty() {
        let what = if shown.is_empty() { "latencies".to_owned() } else { dropped.join(", ") };
        remarks.push(format!("a wider terminal or a pipe also shows {what}"));
    }
    remarks
}
