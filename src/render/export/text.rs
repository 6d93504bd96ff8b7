//! Tables as CSV (RFC 4180) and as lines of JSON.

use std::io::{self, Write};

use super::cell_rows::{CellReceiver, Origin};
use super::cells::Cell;
use crate::query::rows::{Column, ColumnType, Table};
use crate::render::csv;
use crate::render::dates::{append_nanoseconds, distant_date};
use crate::render::json_writer::JsonText;

/// A text format.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TextFormat {
    /// Comma-separated values with a line of column names. Null is an empty field, an empty string is `""`.
    Csv,
    /// An object for each row, one per line.
    Ndjson,
}

/// The columns and values of the rows.
#[derive(Clone, Copy, Debug)]
pub struct Shape {
    /// As for [`Table::columns`].
    pub has_schemas: bool,
    /// Whether CSV has no guards against formulas.
    pub is_exact: bool,
}

/// Writes the rows of one table as text.
pub struct TextRows<W> {
    out: W,
    format: TextFormat,
    table: Table,
    shape: Shape,
    /// The current line.
    line: Vec<u8>,
    /// The current field.
    field: Vec<u8>,
}

impl<W: Write> TextRows<W> {
    /// Writes the column names, if the format has any.
    ///
    /// # Errors
    /// If `out` cannot be written to.
    pub fn new(mut out: W, format: TextFormat, table: Table, shape: Shape) -> io::Result<TextRows<W>> {
        if format == TextFormat::Csv {
            let names: Vec<&str> = table.columns(shape.has_schemas).map(|column| column.name).collect();
            writeln!(out, "{}", names.join(","))?;
        }
        Ok(TextRows { out, format, table, shape, line: Vec::new(), field: Vec::new() })
    }

    /// The output.
    pub fn into_inner(self) -> W {
        self.out
    }

    /// Flushes the output.
    ///
    /// # Errors
    /// If it cannot be written to.
    pub fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }

    /// Writes a row.
    pub(crate) fn write<'c>(&mut self, cells: impl Iterator<Item = &'c Cell<'c>>) -> io::Result<()> {
        let cells = self.table.present(self.shape.has_schemas, cells);
        self.line.clear();
        match self.format {
            TextFormat::Csv => self.csv(cells)?,
            TextFormat::Ndjson => self.ndjson(cells)?,
        }
        self.line.push(b'\n');
        self.out.write_all(&self.line)
    }

    fn csv<'c>(&mut self, cells: impl Iterator<Item = &'c Cell<'c>>) -> io::Result<()> {
        for (place, (cell, column)) in cells.zip(self.table.columns(self.shape.has_schemas)).enumerate() {
            if place > 0 {
                self.line.push(b',');
            }
            self.field.clear();
            let text = match cell {
                Cell::Null => continue,
                Cell::Bool(value) => {
                    self.line.extend_from_slice(if *value { b"true" } else { b"false" });
                    continue;
                }
                Cell::Int(time) if column.column_type == ColumnType::Time => {
                    append_nanoseconds(&mut self.line, time.saturating_mul(1000), 6);
                    continue;
                }
                Cell::Int(value) => {
                    self.line.extend_from_slice(itoa::Buffer::new().format(*value).as_bytes());
                    continue;
                }
                Cell::DistantTime(time) => {
                    self.line.extend_from_slice(distant_date(*time).as_bytes());
                    continue;
                }
                Cell::Text(text) => text.as_bytes(),
                Cell::Bytes(bytes) if std::str::from_utf8(bytes).is_ok() => bytes,
                Cell::Bytes(_) | Cell::Headers(_) => {
                    json(&mut JsonText::new(&mut self.field), cell)?;
                    &self.field
                }
            };
            if self.shape.is_exact {
                csv::quote(&mut self.line, text);
            } else {
                csv::quote(&mut self.line, &csv::guarded(text));
            }
        }
        Ok(())
    }

    fn ndjson<'c>(&mut self, cells: impl Iterator<Item = &'c Cell<'c>>) -> io::Result<()> {
        let mut out = JsonText::new(&mut self.line);
        out.open(b'{')?;
        members(&mut out, cells.zip(self.table.columns(self.shape.has_schemas)))?;
        out.close(b'}')
    }
}

/// Writes cells as the members of an object.
pub(super) fn members<'c>(
    out: &mut JsonText<&mut Vec<u8>>,
    cells: impl Iterator<Item = (&'c Cell<'c>, &'static Column)>,
) -> io::Result<()> {
    for (cell, column) in cells {
        out.key(column.name)?;
        match cell {
            Cell::Int(time) if column.column_type == ColumnType::Time => {
                let text = out.value()?;
                text.push(b'"');
                append_nanoseconds(text, time.saturating_mul(1000), 6);
                text.push(b'"');
            }
            _ => json(out, cell)?,
        }
    }
    Ok(())
}

impl<W: Write> CellReceiver for TextRows<W> {
    fn row(&mut self, _: &Origin<'_>, table: Table, common: &[Cell<'_>], own: &[Cell<'_>]) -> io::Result<()> {
        if table == self.table { self.write(common.iter().chain(own)) } else { Ok(()) }
    }

    fn pause(&mut self) -> io::Result<()> {
        self.flush()
    }
}

/// Writes a value as JSON.
fn json(out: &mut JsonText<&mut Vec<u8>>, cell: &Cell<'_>) -> io::Result<()> {
    match cell {
        Cell::Null => out.null(),
        Cell::Bool(value) => out.bool(*value),
        Cell::Int(value) => out.int(*value),
        Cell::DistantTime(time) => out.string(&distant_date(*time)),
        Cell::Text(text) => out.string(text),
        Cell::Bytes(bytes) => out.text(bytes),
        Cell::Headers(headers) => {
            out.open(b'[')?;
            for header in *headers {
                out.open(b'{')?;
                out.key("key")?;
                out.string(&header.key)?;
                out.key("value")?;
                match header.value {
                    Some(value) => out.text(value)?,
                    None => out.null()?,
                }
                out.close(b'}')?;
            }
            out.close(b']')
        }
    }
}
