//! The columns that the user chooses, as text, CSV, TSV or JSON.

use std::io::{self, Write};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use super::{Aligned, Heading, ListOutput, SEPARATOR};
use crate::capture::Time;
use crate::protocol::layout::Catalogue;
use crate::query::expression::{Column, Datum, Row, Type, Unit, Value, Values};
use crate::render::capture::clock::{Clock, TimeForm, write_duration, write_exactly};
use crate::render::csv;
use crate::render::dates::append_timestamp;
use crate::render::json_writer::JsonText;
use crate::render::text::{decimal, string};
use crate::render::theme::Theme;
use crate::support::escape;

/// The greatest width to which the cells of a chosen column are padded.
const WIDEST: usize = 60;

/// The format of a list.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ListFormat {
    /// For people.
    Text,
    /// An object for each row, one per line.
    Json,
    /// Comma-separated values below a line of names.
    Csv,
    /// The same with tabs. Nothing is quoted; tabs and line breaks in values are escaped.
    Tsv,
}

/// What the lines of a list stand for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RowKind {
    /// Whole messages.
    Messages,
    /// The partitions of messages.
    Partitions,
    /// The records of messages or of log segments.
    Records,
}

/// Writes the values of columns.
pub struct Chosen {
    columns: Vec<Column>,
    rows: RowKind,
    /// The number of values of each column in the current row.
    counts: Vec<usize>,
    writer: ValueWriter,
    values: Values,
    cell: Vec<u8>,
}

struct ValueWriter {
    format: ListFormat,
    /// Whether characters that are not printable are escaped.
    is_escaped: bool,
    clock: Clock,
}

impl Chosen {
    /// For rows that are messages. On a terminal, CSV is escaped like text.
    pub fn new(columns: Vec<Column>, format: ListFormat, time: TimeForm, is_terminal: bool) -> Chosen {
        let writer = ValueWriter::new(format, time, is_terminal);
        let counts = vec![0; columns.len()];
        Chosen {
            columns,
            rows: RowKind::Messages,
            counts,
            writer,
            values: Values::default(),
            cell: Vec::new(),
        }
    }

    /// The same for another kind of rows.
    #[must_use]
    pub fn of(self, rows: RowKind) -> Chosen {
        Chosen { rows, ..self }
    }

    /// The columns.
    pub fn columns(&self) -> &[Column] {
        &self.columns
    }

    pub(crate) fn headings(&self) -> Vec<Heading> {
        let heading = |column: &Column| Heading {
            is_number: column.value_type().is_number(),
            is_searched: true,
            ..Heading::new(&escape::line(column.name()), WIDEST)
        };
        self.columns.iter().map(heading).collect()
    }

    /// Starts a list that has only these columns.
    pub fn begin<W: Write>(&self, out: &mut ListOutput<W>, theme: Theme) {
        match self.writer.format {
            ListFormat::Text => out.table = Some(Aligned::new(self.headings(), theme, true)),
            ListFormat::Json => {}
            ListFormat::Csv | ListFormat::Tsv => {
                for (place, column) in self.columns.iter().enumerate() {
                    self.writer.separate(&mut out.text, place);
                    self.writer.field(&mut out.text, escape::line(column.name()).as_bytes());
                }
                out.text.push(b'\n');
            }
        }
    }

    /// Appends the line of a row in such a list.
    ///
    /// # Errors
    /// None: memory can be written to.
    pub fn line(&mut self, out: &mut Vec<u8>, row: &Row<'_>) -> io::Result<()> {
        if self.writer.format == ListFormat::Json {
            self.object(&mut JsonText::new(&mut *out), row)?;
        } else {
            self.cells(out, row);
        }
        out.push(b'\n');
        Ok(())
    }

    /// Appends the cells of a row, with separators between them.
    pub(crate) fn cells(&mut self, out: &mut Vec<u8>, row: &Row<'_>) {
        for place in 0..self.columns.len() {
            self.writer.separate(out, place);
            self.cell(out, place, row);
        }
    }

    /// Appends the cell of one column. Several values are joined by commas.
    pub(crate) fn cell(&mut self, out: &mut Vec<u8>, place: usize, row: &Row<'_>) {
        let Chosen { columns, writer, cell, .. } = self;
        let column = &columns[place];
        let is_text = writer.format == ListFormat::Text;
        writer.clock.see(row.origin.map(Time));
        // Numbers need neither a guard nor, alone, quotes.
        let mut count = 0;
        let mut has_text = false;
        cell.clear();
        column.read(row, &mut |value| {
            if value.datum.is_present() {
                if count > 0 {
                    cell.push(b',');
                }
                count += 1;
                has_text |= matches!(value.datum, Datum::Bytes(_) | Datum::Logical(..) | Datum::Structure(_));
                writer.text(cell, value, column, row.context.catalogue);
            }
            false
        });
        if column.has_too_many(count) {
            cell.clear();
            has_text = false;
        }
        match (cell.is_empty(), has_text) {
            (true, false) if is_text => out.push(b'-'),
            (true, false) => {}
            (true, true) if is_text => out.extend_from_slice(b"\"\""),
            _ if is_text => out.extend_from_slice(cell),
            (_, true) => writer.guarded_field(out, cell),
            (_, false) => writer.field(out, cell),
        }
        self.count_values(place, count);
    }

    /// Keeps the number of values in a cell, and compares those of a message after its last cell.
    fn count_values(&mut self, place: usize, count: usize) {
        self.counts[place] = count;
        if self.rows == RowKind::Messages && place + 1 == self.columns.len() {
            Column::compare_lists(&self.columns, &self.counts);
        }
    }

    /// Adds the columns to the usual members of an object, if there are any.
    pub(crate) fn add_to(&mut self, json: &mut JsonText<&mut Vec<u8>>, row: &Row<'_>) -> io::Result<()> {
        if self.columns.is_empty() {
            return Ok(());
        }
        json.key("columns")?;
        self.object(json, row)
    }

    /// Writes an object with the names as its keys. A column that can have several values always has an array.
    fn object(&mut self, json: &mut JsonText<&mut Vec<u8>>, row: &Row<'_>) -> io::Result<()> {
        json.open(b'{')?;
        for place in 0..self.columns.len() {
            let column = &self.columns[place];
            json.key(column.name())?;
            column.collect(row, &mut self.values);
            if column.has_too_many(self.values.present().count()) {
                self.values.clear();
            }
            let count = self.values.present().count();
            let is_array = count > 1
                || match self.rows {
                    RowKind::Messages => column.has_several(false),
                    RowKind::Partitions => column.has_several_in_partition(),
                    RowKind::Records => column.has_several(true),
                };
            if is_array {
                json.open(b'[')?;
            } else if count == 0 {
                json.null()?;
            }
            for value in self.values.present() {
                self.writer.json(json, value, column, row.context.catalogue)?;
            }
            if is_array {
                json.close(b']')?;
            }
            self.count_values(place, count);
        }
        json.close(b'}')
    }
}

impl ValueWriter {
    fn new(format: ListFormat, time: TimeForm, is_terminal: bool) -> ValueWriter {
        let is_escaped = match format {
            ListFormat::Text | ListFormat::Tsv => true,
            ListFormat::Csv => is_terminal,
            ListFormat::Json => false,
        };
        ValueWriter { format, is_escaped, clock: Clock::new(time) }
    }

    /// Writes what precedes the cell of a column.
    fn separate(&self, out: &mut Vec<u8>, place: usize) {
        if place > 0 {
            out.push(if self.format == ListFormat::Csv { b',' } else { SEPARATOR });
        }
    }

    /// Writes text from the input, which a spreadsheet must not run.
    fn guarded_field(&self, out: &mut Vec<u8>, text: &[u8]) {
        if self.format == ListFormat::Tsv {
            out.extend_from_slice(&csv::guarded_without_quoting(text));
        } else {
            self.field(out, &csv::guarded(text));
        }
    }

    fn field(&self, out: &mut Vec<u8>, text: &[u8]) {
        if self.format == ListFormat::Csv {
            csv::quote(out, text);
        } else {
            out.extend_from_slice(text);
        }
    }

    fn text(
        &mut self,
        out: &mut Vec<u8>,
        Value { datum, value_type }: Value<'_>,
        column: &Column,
        catalogue: &Catalogue,
    ) {
        let is_for_people = self.format == ListFormat::Text;
        match (datum, value_type) {
            (Datum::Integer(number), Type::Symbol(symbols)) => match symbols.name(catalogue, number) {
                Some(name) => self.bytes(out, name.as_bytes()),
                None => decimal(out, number),
            },
            (Datum::Integer(time), Type::Integer(Unit::CaptureTime, _))
                if self.format == ListFormat::Json =>
            {
                write_exactly(out, Time(time));
            }
            (Datum::Integer(time), Type::Integer(Unit::CaptureTime, _)) => {
                self.clock.write(out, Some(Time(time)))
            }
            (Datum::Integer(time @ 0..), Type::Integer(Unit::Nanoseconds, _)) if is_for_people => {
                write_duration(out, time);
            }
            (Datum::Integer(time), _) if is_date(column, time) && append_timestamp(out, time) => {}
            (Datum::Integer(number), _) => decimal(out, number),
            (Datum::Bool(value), _) => out.extend_from_slice(if value { b"true" } else { b"false" }),
            (Datum::Float(number), _) => out.extend_from_slice(format!("{number:?}").as_bytes()),
            (Datum::Bytes(id), Type::Uuid | Type::TopicId) => out.extend(URL_SAFE_NO_PAD.encode(id).bytes()),
            (Datum::Bytes(bytes), _) => self.bytes(out, bytes),
            (Datum::Structure(""), _) => out.extend_from_slice(b"(structure)"),
            (Datum::Logical(_, text) | Datum::Structure(text), _) => self.bytes(out, text.as_bytes()),
            (Datum::Endpoint(end), Type::Address) => out.extend(end.ip().to_string().bytes()),
            (Datum::Endpoint(end), _) => out.extend(end.to_string().bytes()),
            (Datum::Hidden { .. }, _) => out.extend_from_slice(b"(hidden)"),
            (Datum::Null, _) if is_for_people => out.extend_from_slice(b"null"),
            (Datum::Null | Datum::Absent | Datum::Undecoded { .. }, _) => {}
        }
    }

    /// Writes text from the input. Bytes that are not UTF-8 are written as an expression takes them: `\xff`.
    fn bytes(&self, out: &mut Vec<u8>, bytes: &[u8]) {
        for chunk in bytes.utf8_chunks() {
            if self.is_escaped {
                out.extend_from_slice(escape::line(chunk.valid()).as_bytes());
            } else {
                out.extend_from_slice(chunk.valid().as_bytes());
            }
            out.extend(chunk.invalid().escape_ascii());
        }
    }

    fn json(
        &mut self,
        json: &mut JsonText<&mut Vec<u8>>,
        value: Value<'_>,
        column: &Column,
        catalogue: &Catalogue,
    ) -> io::Result<()> {
        match (value.datum, value.value_type) {
            (Datum::Bool(value), _) => json.bool(value),
            (Datum::Float(number), _) => json.float(number),
            (Datum::Integer(number), Type::Integer(unit, _))
                if unit != Unit::CaptureTime && !is_date(column, number) =>
            {
                json.int(number)
            }
            (Datum::Integer(number), Type::Any) => json.int(number),
            (Datum::Bytes(id), Type::Uuid | Type::TopicId) => json.uuid(id),
            (Datum::Bytes(bytes), _) => json.text(bytes),
            (Datum::Logical(crate::inspect::values::Number::Unsigned(_), digits), _) => {
                json.value()?.write_all(digits.as_bytes())
            }
            (Datum::Logical(_, text), _) => json.string(text),
            (Datum::Structure(text), _) if !text.is_empty() => {
                json.value()?.write_all(escape::json(text).as_bytes())
            }
            (Datum::Hidden { len, .. }, _) => json.hidden(len),
            (Datum::Null | Datum::Absent | Datum::Undecoded { .. }, _) => json.null(),
            _ => json.string(&string(|out| self.text(out, value, column, catalogue))),
        }
    }
}

/// Whether a number is shown as a date. A field is shown as the number that the message has.
fn is_date(column: &Column, number: i64) -> bool {
    matches!(column.value_type(), Type::Integer(Unit::Date(_), _))
        && column.property().is_some()
        && number >= 0
}

/// Writes single values as a list does.
pub(crate) struct ListValues(ValueWriter);

impl ListValues {
    pub fn new(format: ListFormat, is_terminal: bool) -> ListValues {
        ListValues(ValueWriter::new(format, TimeForm::Absolute, is_terminal))
    }

    /// Appends a value as JSON.
    pub fn json(&mut self, out: &mut Vec<u8>, value: Value<'_>, column: &Column, catalogue: &Catalogue) {
        // Memory can be written to.
        _ = self.0.json(&mut JsonText::new(out), value, column, catalogue);
    }

    /// Appends a line of CSV or TSV. A cell without a value stays empty.
    pub fn line(&self, out: &mut Vec<u8>, cells: &[Option<Vec<u8>>]) {
        for (place, cell) in cells.iter().enumerate() {
            self.0.separate(out, place);
            if let Some(bytes) = cell {
                let mut text = Vec::new();
                self.0.bytes(&mut text, bytes);
                self.0.guarded_field(out, &text);
            }
        }
        out.push(b'\n');
    }
}
