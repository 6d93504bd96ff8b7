//! A table by names as CSV or TSV. It has the figures of JSON, and all columns even if they are empty.

use std::io::{self, Write};

use serde_json::Value;

use super::columns::{bytes_in, key_title, percentiles, values_in};
use crate::analysis::{ValueCounts, ValueTable};
use crate::query::rows::Grouping;
use crate::render::lists::{ListFormat, ListValues};

/// Writes a line of names, and one for each row. If there is a sum of other rows, the last column marks it.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_separated(
    out: &mut dyn Write,
    table: &ValueTable,
    format: ListFormat,
    is_terminal: bool,
) -> io::Result<()> {
    let ValueTable { grouping, rows, .. } = table;
    let writer = ListValues::new(format, is_terminal);
    let has_sum = rows.last().is_some_and(|row| row.key.is_none());
    let mut write = |mut cells: Vec<Option<Vec<u8>>>, others: &str| {
        if has_sum {
            cells.push(Some(others.into()));
        }
        let mut line = Vec::new();
        writer.line(&mut line, &cells);
        out.write_all(&line)
    };
    let titles = figures(grouping, &ValueCounts::default()).into_iter().map(|(title, _)| title);
    let titles = grouping.keys.iter().map(key_title).chain(titles);
    write(titles.map(|title| Some(title.into())).collect(), "others")?;
    for row in rows {
        let mut cells = match &row.key {
            Some(key) => values_in(key).iter().map(cell).collect(),
            None => vec![None; grouping.keys.len()],
        };
        cells.extend(
            figures(grouping, &row.counts).into_iter().map(|(_, number)| Some(number?.to_string().into())),
        );
        write(cells, if row.key.is_none() { "true" } else { "false" })?;
    }
    Ok(())
}

fn cell(value: &Value) -> Option<Vec<u8>> {
    match value {
        Value::Null => None,
        Value::String(text) => Some(text.as_bytes().to_vec()),
        _ if value["hidden"].is_u64() => Some(b"(hidden)".to_vec()),
        other => bytes_in(other).or_else(|| Some(other.to_string().into())),
    }
}

/// The numbers of a row, with their titles.
fn figures(grouping: &Grouping, counts: &ValueCounts) -> Vec<(String, Option<u64>)> {
    let messages = &counts.messages;
    let mut all = Vec::new();
    if grouping.is_of_parts() {
        all.extend([("records", counts.amount.records), ("record_bytes", counts.amount.bytes)]);
    }
    all.extend([
        ("requests", messages.requests),
        ("responses", messages.responses),
        ("bytes", messages.bytes),
        ("errors", messages.errors),
    ]);
    if grouping.lists_partitions() {
        all.push(("rows", counts.amount.rows));
    }
    let latencies = percentiles(&messages.latencies).map(|(name, time)| (format!("{name}_ns"), time));
    all.into_iter().map(|(title, number)| (title.to_owned(), Some(number))).chain(latencies).collect()
}
