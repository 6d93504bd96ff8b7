//! Messages, errors and latencies over time: as text with sparklines, and as JSON.

use std::io::{self, Write};

use super::columns::{count, nonzero, time};
use crate::analysis::timeline::{Axis, Buckets, IntervalCounts, OverTime};
use crate::capture::Time;
use crate::protocol::layout::Catalogue;
use crate::render::capture::clock::rfc3339;
use crate::render::dates::append_nanoseconds;
use crate::render::json_writer::JsonText;
use crate::render::sizes::Sizes;
use crate::render::sparkline::sparkline;
use crate::render::table::{Cell, Table};
use crate::render::text::string;
use crate::render::theme::{Role, Theme};

/// The maximum number of intervals that text has as a table.
const MAX_ROWS: usize = 60;
/// The minimum width of a sparkline.
const MIN_WIDTH: usize = 8;
/// The width of a maximum with the space around it.
const MAXIMUM: usize = 13;
/// The percentile of latencies that stands for all of them.
const MOST: f64 = 99.0;

/// Writes sparklines that fit `width` columns, and a table with the intervals if there are few.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_text(
    out: &mut dyn Write,
    over_time: &OverTime,
    catalogue: &Catalogue,
    width: usize,
    sizes: Sizes,
    theme: &Theme,
) -> io::Result<()> {
    let label = "max latency".len();
    let Some(axis) = over_time.axis(width.saturating_sub(label + 2 + MAXIMUM).max(MIN_WIDTH)) else {
        return Ok(());
    };
    let mut text = Vec::new();
    let columns = over_time.total.columns(&axis);
    heading(
        &mut text,
        theme,
        &format!("Over time, {} per column", length(axis.length)),
        &total(&columns).with_sizes(sizes),
    );
    let names: Vec<String> = over_time.apis.iter().map(|(api, _)| name(*api, catalogue)).collect();
    let widest = names.iter().map(String::len).max().unwrap_or(0);
    let left = width.saturating_sub(widest + 2 + 2 * MAXIMUM + 2) / 2;
    if let Some(axis) = over_time.axis(left.max(MIN_WIDTH)).filter(|_| names.len() > 1) {
        let mut table = Table::new(["API", "messages", "most", "p99 latency", "longest"]);
        for (name, (_, track)) in names.into_iter().zip(&over_time.apis) {
            let columns = track.columns(&axis);
            let [messages, most] = spark(&columns, |counts| counts.messages, count_cell);
            let [latencies, longest] =
                spark(&columns, |counts| latency(&counts.latencies, MOST), latency_cell);
            table.push([Cell::plain(name), messages, most, latencies, longest]);
        }
        text.push(b'\n');
        heading(&mut text, theme, &format!("By API over time, {} per column", length(axis.length)), &table);
    }
    text.push(b'\n');
    let count = over_time.total.intervals.len();
    let interval = length(over_time.interval);
    if count <= MAX_ROWS {
        heading(
            &mut text,
            theme,
            &format!("By interval of {interval}"),
            &intervals(over_time).with_sizes(sizes),
        );
    } else {
        let note =
            format!("{count} intervals of {interval}: use a longer --interval for a table, or --format json");
        theme.append(&mut text, |line| theme.paint(line, Role::Doc, &note));
        text.push(b'\n');
    }
    out.write_all(&text)
}

fn heading(text: &mut Vec<u8>, theme: &Theme, heading: &str, table: &Table) {
    theme.paint(text, Role::Note, heading);
    text.push(b'\n');
    text.extend_from_slice(&table.text(theme));
}

/// An interval as `--interval` takes it.
pub fn length(nanoseconds: i64) -> String {
    format!("{:#}", jiff::SignedDuration::from_nanos(nanoseconds)).replace('µ', "u")
}

/// The name of an API.
pub fn name(api: Option<i16>, catalogue: &Catalogue) -> String {
    api.map_or_else(|| "others".to_owned(), |key| catalogue.api_name(key).to_string())
}

fn latency(latencies: &Buckets, percentage: f64) -> u64 {
    latencies.percentile(percentage).unwrap_or(0)
}

fn latency_cell(nanoseconds: u64) -> Cell {
    time((nanoseconds > 0).then_some(nanoseconds)).cell
}

fn count_cell(number: u64) -> Cell {
    count(number).cell
}

/// A sparkline and its maximum.
fn spark(
    columns: &[IntervalCounts],
    value: impl Fn(&IntervalCounts) -> u64,
    cell: impl Fn(u64) -> Cell,
) -> [Cell; 2] {
    let values: Vec<u64> = columns.iter().map(value).collect();
    let max = values.iter().copied().max().unwrap_or(0);
    [Cell::plain(sparkline(&values)), cell(max)]
}

fn total(columns: &[IntervalCounts]) -> Table {
    let mut table = Table::new(["", "over time", "maximum"]);
    let mut row = |name: &str, [line, max]: [Cell; 2]| {
        if !line.text().trim().is_empty() {
            table.push([Cell::plain(name.to_owned()), line, max]);
        }
    };
    row("messages", spark(columns, |counts| counts.messages, count_cell));
    row("bytes", spark(columns, |counts| counts.bytes, Cell::size));
    row("errors", spark(columns, |counts| counts.errors, count_cell));
    row("p50 latency", spark(columns, |counts| latency(&counts.latencies, 50.0), latency_cell));
    row("p99 latency", spark(columns, |counts| latency(&counts.latencies, MOST), latency_cell));
    row("max latency", spark(columns, |counts| latency(&counts.latencies, 100.0), latency_cell));
    table
}

/// The counts of each interval.
fn intervals(over_time: &OverTime) -> Table {
    let OverTime { interval, total, .. } = over_time;
    let start = |place: i64| Time(place.saturating_mul(*interval));
    counts_table(*interval, total.intervals.iter().map(|(place, counts)| (start(*place), counts)))
}

/// The counts of the columns of a chart that are not empty.
pub(crate) fn columns_table(columns: &[IntervalCounts], axis: &Axis) -> Table {
    let columns = columns.iter().enumerate().filter(|(_, counts)| counts.messages > 0);
    let start = |column: usize| Time(axis.start.0.saturating_add(axis.length.saturating_mul(column as i64)));
    counts_table(axis.length, columns.map(|(column, counts)| (start(column), counts)))
}

fn counts_table<'c>(interval: i64, rows: impl Iterator<Item = (Time, &'c IntervalCounts)>) -> Table {
    let mut table = Table::new(["time", "messages", "bytes", "errors", "p50", "p99", "max"]);
    table.extend(rows.map(|(start, counts)| {
        [
            Cell::plain(clock(start, interval)),
            count(counts.messages).cell,
            Cell::size(counts.bytes),
            nonzero(counts.errors).cell,
            time(counts.latencies.percentile(50.0)).cell,
            time(counts.latencies.percentile(MOST)).cell,
            time(counts.latencies.max()).cell,
        ]
    }));
    table
}

/// The date and time in UTC, with the digits that an interval needs.
pub fn clock(time: Time, interval: i64) -> String {
    let digits = [(1_000_000_000, 0), (1_000_000, 3), (1000, 6)];
    let digits = digits.iter().find(|(unit, _)| interval % unit == 0).map_or(9, |(_, digits)| *digits);
    string(|out| append_nanoseconds(out, time.0, digits))
}

/// Writes the value of `timeline` in the JSON of statistics:
///
/// ```json
/// {"intervalNanoseconds":1000000000,"intervals":[{"time":"2026-12-01T10:00:00.000000000Z","messages":12,
///   "bytes":1800,"errors":0,"latencyNanoseconds":{"p50":1500000,"p99":505000000,"max":505400000},
///   "apis":[{"apiKey":1,"apiName":"Fetch","messages":8,…},{"others":true,"messages":4,…}]}]}
/// ```
///
/// # Errors
/// If `json` cannot be written to.
pub fn write_json(
    json: &mut JsonText<&mut dyn Write>,
    over_time: &OverTime,
    catalogue: &Catalogue,
) -> io::Result<()> {
    json.open(b'{')?;
    json.key("intervalNanoseconds")?;
    json.int(over_time.interval)?;
    json.key("intervals")?;
    json.open(b'[')?;
    let mut apis: Vec<_> =
        over_time.apis.iter().map(|(api, track)| (*api, track.intervals.iter().peekable())).collect();
    for (place, counts) in &over_time.total.intervals {
        json.open(b'{')?;
        json.key("time")?;
        match rfc3339(Time(place.saturating_mul(over_time.interval))) {
            Some(time) => json.string(&time)?,
            None => json.null()?,
        }
        write_counts(json, counts)?;
        json.key("apis")?;
        json.open(b'[')?;
        for (api, intervals) in &mut apis {
            let Some((_, counts)) = intervals.next_if(|(own, _)| own == place) else { continue };
            json.open(b'{')?;
            match api {
                Some(key) => {
                    json.key("apiKey")?;
                    json.int((*key).into())?;
                    json.key("apiName")?;
                    json.string(&catalogue.api_name(*key))?;
                }
                None => {
                    json.key("others")?;
                    json.bool(true)?;
                }
            }
            write_counts(json, counts)?;
            json.close(b'}')?;
        }
        json.close(b']')?;
        json.close(b'}')?;
    }
    json.close(b']')?;
    json.close(b'}')
}

fn write_counts(json: &mut JsonText<&mut dyn Write>, counts: &IntervalCounts) -> io::Result<()> {
    for (name, number) in [("messages", counts.messages), ("bytes", counts.bytes), ("errors", counts.errors)]
    {
        json.key(name)?;
        json.unsigned(number)?;
    }
    json.key("latencyNanoseconds")?;
    let Some(max) = counts.latencies.max() else { return json.null() };
    json.open(b'{')?;
    for (name, percentage) in [("p50", 50.0), ("p99", MOST), ("max", 100.0)] {
        json.key(name)?;
        json.unsigned(counts.latencies.percentile(percentage).unwrap_or(max))?;
    }
    json.close(b'}')
}
