//! Format strings for records, and the records of exports.

use std::io;

use kdissect::data_set::is_manifest;
use kdissect::query::expression::{Basis, Order};
use kdissect::query::rows::{RowSelection, Rows, Table};
use kdissect::render::Theme;
use kdissect::render::capture::clock::TimeForm;
use kdissect::render::export::{
    CellReceiver, CellRows, RecordForm, RecordFormat, RecordLines, RecordList, Shape, TextFormat, TextRows,
};
use kdissect::render::lists::{Chosen, ListFormat, record_as_json};
use kdissect::support::budget::Budget;
use kdissect::{Direction, MessageRef, Reader, Sink, TopicNames};

use super::{CATALOGUE, MAX_DECOMPRESSED, output};

/// Interprets the bytes before the first zero as a format string, and those after it as requests. On a
/// terminal, the lines of their records have no control characters other than those of the format.
pub fn check_format(input: &[u8]) {
    let mut parts = input.splitn(2, |byte| *byte == 0);
    let text = String::from_utf8_lossy(parts.next().unwrap_or_default());
    let Ok(format) = text.parse::<RecordFormat>() else { return };
    // The size of the output is the product of both lengths.
    let requests = parts.next().filter(|_| text.len() <= 100).unwrap_or_default();
    let mut out = Vec::new();
    let added = Chosen::new(Vec::new(), ListFormat::Text, TimeForm::Absolute, true);
    let form = RecordForm::Lines(Box::new(RecordLines::new(Some(format), true)), added);
    let mut list = RecordList::new(form, &mut out, Theme::plain(), Order::default(), &Budget::default());
    write_records(requests, &mut list);
    list.finish().unwrap();
    assert!(out.is_empty() || out.ends_with(b"\n"));
    // A tab can also be given by its number.
    let own = text.replace("\\r", "\r") + if text.contains('\\') { "\t" } else { "" };
    output::check(String::from_utf8(out).unwrap().replace(|letter| own.contains(letter), "").as_bytes());
}

/// Interprets any bytes as the record of an export, and as requests whose records are written in both text formats.
pub fn check_data_set(input: &[u8]) {
    assert!(!is_manifest(input) || serde_json::from_slice::<serde_json::Value>(input).is_ok());
    let (csv, json) = (table(input, TextFormat::Csv), table(input, TextFormat::Ndjson));
    // A line break within quotes belongs to a field.
    let outside_quotes = csv.split(|byte| *byte == b'"').step_by(2).flatten();
    let rows = outside_quotes.filter(|byte| **byte == b'\n').count() - 1;
    assert_eq!(rows, str::from_utf8(&json).unwrap().lines().count());
}

/// The table of the records in some requests.
fn table(requests: &[u8], format: TextFormat) -> Vec<u8> {
    let shape = Shape { has_schemas: false, is_exact: false };
    let mut rows = TextRows::new(Vec::new(), format, Table::Records, shape).unwrap();
    write_records(requests, &mut rows);
    rows.into_inner()
}

fn write_records(requests: &[u8], out: &mut (dyn CellReceiver + Send)) {
    let selection = RowSelection { to_json: Some(record_as_json), ..RowSelection::default() };
    let rows = Rows::new(Basis::new(&CATALOGUE, &Budget::default()), &[Table::Records], selection);
    let sink = Records { rows, out: CellRows::new(out, false, String::new()) };
    let [client, broker] = [50_000, 9092].map(|port| std::net::SocketAddr::from(([127, 0, 0, 1], port)));
    let reader = Reader::with_catalogue(&CATALOGUE).max_decompressed(MAX_DECOMPRESSED).threads(false);
    let mut connection = reader.connection(client, broker, sink);
    connection.feed(Direction::Request, requests).unwrap();
    connection.finish().unwrap();
}

struct Records<'o> {
    rows: Rows<'static>,
    out: CellRows<&'o mut (dyn CellReceiver + Send)>,
}

impl Sink for Records<'_> {
    fn message(&mut self, message: &mut MessageRef<'_>, names: &TopicNames) -> io::Result<()> {
        self.rows.message(message, names, &mut self.out)
    }
}
