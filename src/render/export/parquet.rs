//! Parquet files (<https://parquet.apache.org/docs/file-format/>).

use std::io::{self, Write};
use std::sync::Arc;

use parquet::basic::{Compression, Encoding};
use parquet::errors::Result;
use parquet::file::metadata::KeyValue;
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::parser::parse_message_type;
use parquet::schema::types::ColumnPath;

use super::SCHEMA_VERSION;
use super::cells::Cell;
use super::columns::ColumnBuffer;
use crate::query::rows::{ColumnType, Table};

/// A row group ends after this number of rows, or of bytes in memory.
const GROUP_ROWS: usize = 128 << 10;
const GROUP_BYTES: usize = 8 << 20;
/// The maximum number of row groups of a file. Their metadata is in memory until its end.
const GROUPS: usize = 1000;

/// Writes a file with the rows of a table.
pub(crate) struct ParquetFile<W: Write + Send> {
    writer: SerializedFileWriter<W>,
    columns: Vec<ColumnBuffer>,
    /// The number of rows in memory, and the bytes that they take.
    rows: usize,
    bytes: usize,
}

impl<W: Write + Send> ParquetFile<W> {
    /// `has_schemas` is that of [`Table::columns`].
    pub fn new(out: W, table: Table, has_schemas: bool) -> io::Result<ParquetFile<W>> {
        let columns =
            table.columns(has_schemas).map(|column| ColumnBuffer::new(column.column_type)).collect();
        let writer = parse_message_type(&schema(table, has_schemas)).and_then(|schema| {
            SerializedFileWriter::new(out, Arc::new(schema), Arc::new(properties(table, has_schemas)))
        });
        Ok(ParquetFile { writer: writer.map_err(io::Error::other)?, columns, rows: 0, bytes: 0 })
    }

    /// Adds a row.
    pub fn row<'c>(&mut self, cells: impl Iterator<Item = &'c Cell<'c>>) -> io::Result<()> {
        for (column, cell) in self.columns.iter_mut().zip(cells) {
            self.bytes += column.push(cell);
        }
        self.rows += 1;
        if self.rows >= GROUP_ROWS || self.bytes >= GROUP_BYTES {
            self.end_group().map_err(io::Error::other)?;
        }
        Ok(())
    }

    /// Whether the file should have no further rows.
    pub fn is_full(&self) -> bool {
        self.rows == 0 && self.writer.flushed_row_groups().len() >= GROUPS
    }

    fn end_group(&mut self) -> Result<()> {
        if self.rows == 0 {
            return Ok(());
        }
        let mut group = self.writer.next_row_group()?;
        for column in &mut self.columns {
            column.write(&mut group)?;
        }
        group.close()?;
        (self.rows, self.bytes) = (0, 0);
        Ok(())
    }

    /// Writes the remaining rows and the end of the file.
    pub fn finish(mut self) -> io::Result<W> {
        self.end_group().and_then(|()| self.writer.into_inner()).map_err(io::Error::other)
    }
}

/// The schema in Parquet's notation.
fn schema(table: Table, has_schemas: bool) -> String {
    let field = |(name, column_type): (&str, ColumnType)| {
        let logical_type = match column_type {
            ColumnType::Bool => "boolean",
            ColumnType::Int32 => "int32",
            ColumnType::Int64 | ColumnType::Counter => "int64",
            ColumnType::Bytes => "binary",
            ColumnType::Text => return format!("optional binary {name} (STRING);"),
            ColumnType::Time => return format!("optional int64 {name} (TIMESTAMP(MICROS,true));"),
            ColumnType::Headers => {
                return format!(
                    "required group {name} (LIST) {{ repeated group list {{ required group element {{ \
                     required binary key (STRING); optional binary value; }} }} }}"
                );
            }
        };
        format!("optional {logical_type} {name};")
    };
    let fields: String =
        table.columns(has_schemas).map(|column| field((column.name, column.column_type))).collect();
    format!("message {} {{ {fields} }}", table.name())
}

fn properties(table: Table, has_schemas: bool) -> WriterProperties {
    let version = KeyValue::new("kdissect.schema_version".to_owned(), SCHEMA_VERSION.to_string());
    let mut properties = WriterProperties::builder()
        .set_created_by(format!("kdissect version {}", env!("CARGO_PKG_VERSION")))
        .set_key_value_metadata(Some(vec![version]))
        .set_compression(Compression::SNAPPY)
        .set_statistics_enabled(EnabledStatistics::Chunk);
    for column in table.columns(has_schemas) {
        let path = ColumnPath::from(column.name);
        properties = match column.column_type {
            // These have few equal values, which a dictionary would only slow down.
            ColumnType::Counter | ColumnType::Time => properties
                .set_column_dictionary_enabled(path.clone(), false)
                .set_column_encoding(path, Encoding::DELTA_BINARY_PACKED),
            ColumnType::Bytes => properties.set_column_dictionary_enabled(path, false),
            _ => properties,
        };
    }
    properties.build()
}
