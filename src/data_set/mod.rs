//! The files of a data set, in folders by hour and host.
//!
//! ```text
//! messages/date=2026-12-17/hour=13/host=broker-1/3f2a9c01d2e4b5a6.parquet
//! ```
//!
//! A file is named after its first message, so the folders of several data sets can be merged. [`DataSet`] passes rows
//! to the writers of `render/export/`, and `publication` decides whether their files are added.

mod growing_input;
mod input_extent;
mod manifest;
mod publication;
mod run_inputs;
mod stored;

use std::collections::HashSet;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

pub use self::manifest::is_manifest;
pub use self::publication::{Changes, Written};

use self::manifest::FileContent;
use self::publication::{NewFile, Publication};
use crate::protocol::codec::dates::nanoseconds;
use crate::query::rows::{InputPiece, Table};
use crate::render::export::{
    Cell, CellReceiver, Origin, ParquetFile, Shape, TextFormat, TextRows, id_of_options,
};
use crate::support::budget::Budget;
use crate::support::output_file::{self, Access, PendingFile};

/// The format of the files.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FileFormat {
    /// Parquet.
    Parquet,
    /// Text.
    Text(TextFormat),
}

impl FileFormat {
    fn extension(self) -> &'static str {
        match self {
            FileFormat::Parquet => "parquet",
            FileFormat::Text(TextFormat::Csv) => "csv",
            FileFormat::Text(TextFormat::Ndjson) => "ndjson",
        }
    }
}

/// The maximum number of open files of a table. Messages around the full hour can alternate between two.
/// Those of a third hour get a new file.
const MAX_OPEN: usize = 2;
const HOUR: i64 = 3_600_000_000_000;
/// The value of Hive's partition columns that stands for null.
const NULL: &str = "__HIVE_DEFAULT_PARTITION__";

/// The options of an export, as any text.
pub struct ExportSelection {
    /// Those that choose its rows and their values.
    pub options: String,
    /// Those of them that leave out rows; empty if there are none.
    pub filters: String,
}

/// What an export writes, and where.
pub struct Export {
    /// The directory of the data set.
    pub folder: PathBuf,
    /// The machine on which the messages were captured.
    pub host: String,
    /// The format of the files.
    pub format: FileFormat,
    /// Their columns and values.
    pub shape: Shape,
    /// The tables, each once.
    pub tables: Vec<Table>,
    /// Its options.
    pub selection: ExportSelection,
    /// Other options that select only a part of its rows.
    pub narrower: Option<ExportSelection>,
    /// Whether a filter selects by the numbers of messages or connections.
    pub selects_by_number: bool,
    /// The names by which messages refer to its inputs.
    pub inputs: Vec<String>,
    /// The names of the captures or the inputs with frames, in the order of the reader. The parts of a file have one name.
    pub sources: Vec<String>,
    /// Those of the sources that are named after their connection.
    pub flows: HashSet<String>,
    /// Whether there are several segments, and one is outside of the directory of its partition.
    pub has_loose_segments: bool,
    /// Whether earlier exports are deleted if it has all their rows again.
    pub replaces: bool,
    /// Whether each file is added as soon as it is complete, because the input may have no end.
    pub is_live: bool,
}

impl Export {
    fn host_folder(&self) -> String {
        partition_value(&self.host)
    }

    fn options_id(&self) -> String {
        id_of_options(&self.selection.options)
    }

    fn filters_id(&self) -> String {
        id_of_options(&self.selection.filters)
    }

    /// The folder for the rows of a table at a time, in nanoseconds since 1970.
    fn folder_of(&self, table: Table, time: Option<i64>) -> PathBuf {
        let text = time.and_then(nanoseconds);
        let date = text.as_ref().and_then(|text| text.split_once('T')).map_or(NULL, |(date, _)| date);
        // Without a leading zero, all engines recognize a number.
        let hour =
            time.map_or_else(|| NULL.to_owned(), |time| time.div_euclid(HOUR).rem_euclid(24).to_string());
        let folder = self.folder.join(table.name()).join(format!("date={date}"));
        folder.join(format!("hour={hour}")).join(format!("host={}", self.host_folder()))
    }
}

/// Writes rows to the files of a data set. They are hidden until the export has succeeded.
pub struct DataSet {
    publication: Publication,
    budget: Budget,
    complete: Vec<NewFile>,
    open: Vec<OpenFile>,
    /// The segment and the number of the last message.
    message: (u64, u64),
    /// The number of its rows in each table so far.
    rows: [u64; Table::ALL.len()],
}

struct OpenFile {
    table: Table,
    /// The hour, counted from 1970; `None` if the time is unknown.
    hour: Option<i64>,
    segment: u64,
    writer: Writer,
    rows: u64,
    pending: PendingFile,
}

enum Writer {
    Parquet(Box<ParquetFile<BufWriter<File>>>),
    Text(Box<TextRows<BufWriter<File>>>),
}

impl DataSet {
    /// Creates a data set, or adds to one. Nothing is written until there are rows.
    pub fn new(export: Export, budget: &Budget) -> DataSet {
        DataSet {
            publication: Publication::new(export),
            budget: budget.clone(),
            complete: Vec::new(),
            open: Vec::new(),
            message: (0, 0),
            rows: [0; Table::ALL.len()],
        }
    }

    /// Completes all files and adds them to the data set. `read` is the result of passing it the input.
    ///
    /// # Errors
    /// That of `read`, or if a file cannot be written, or the data set might have some rows twice.
    pub fn finish(mut self, read: io::Result<()>) -> io::Result<Changes> {
        self.publication.end_input(read)?;
        while !self.open.is_empty() {
            self.close(0)?;
        }
        if !self.publication.export.is_live {
            self.publication.add_all(self.complete)?;
        }
        Ok(Changes { temporary: self.publication.temporary_files(), ..self.publication.changes })
    }

    fn close(&mut self, index: usize) -> io::Result<()> {
        let OpenFile { table, writer, rows, pending, .. } = self.open.remove(index);
        let out = match writer {
            Writer::Parquet(file) => file.finish(),
            Writer::Text(text) => Ok(text.into_inner()),
        };
        let content =
            out.and_then(|mut out| out.flush()).and_then(|()| FileContent::of(pending.path(), rows));
        let file =
            NewFile { table, content: content.map_err(|error| about(pending.target(), &error))?, pending };
        if self.publication.export.is_live {
            return self.publication.add_of_stream(file);
        }
        self.complete.push(file);
        Ok(())
    }

    /// Finds or creates the file for a row. The files that were used last are at the end.
    fn file(&mut self, origin: &Origin<'_>, table: Table) -> io::Result<&mut OpenFile> {
        let hour = origin.time.map(|time| time.0.div_euclid(HOUR));
        let is_it =
            |file: &OpenFile| file.table == table && file.hour == hour && file.segment == origin.segment;
        if let Some(mut index) = self.open.iter().rposition(is_it) {
            let is_full = matches!(&self.open[index].writer, Writer::Parquet(file) if file.is_full());
            if !is_full {
                let others = self.open[index + 1..].iter().filter(|file| file.table == table).count();
                if others > 0 {
                    let file = self.open.remove(index);
                    self.open.push(file);
                    index = self.open.len() - 1;
                }
                return Ok(&mut self.open[index]);
            }
            self.close(index)?;
        }
        if self.open.iter().filter(|file| file.table == table).count() >= MAX_OPEN
            && let Some(oldest) = self.open.iter().position(|file| file.table == table)
        {
            self.close(oldest)?;
        }
        let file = self.create(origin, table, hour)?;
        self.open.push(file);
        let last = self.open.len() - 1;
        Ok(&mut self.open[last])
    }

    fn create(&mut self, origin: &Origin<'_>, table: Table, hour: Option<i64>) -> io::Result<OpenFile> {
        let export = &self.publication.export;
        let folder = export.folder_of(table, origin.time.map(|time| time.0));
        fs::create_dir_all(&folder).map_err(|error| about(&folder, &error))?;
        let (mut name, extension) = ((origin.id)(), export.format.extension());
        if let rows @ 1.. = self.rows[table as usize] {
            // The other rows of the message are in the file before.
            name = format!("{name}-{rows}");
        }
        let path = folder.join(format!("{name}.{extension}"));
        let (out, pending) = output_file::create(&path).map_err(|error| about(&path, &error))?;
        let out = BufWriter::new(out);
        let writer = match export.format {
            FileFormat::Parquet => {
                Writer::Parquet(Box::new(ParquetFile::new(out, table, export.shape.has_schemas)?))
            }
            FileFormat::Text(format) => {
                Writer::Text(Box::new(TextRows::new(out, format, table, export.shape)?))
            }
        };
        Ok(OpenFile { table, hour, segment: origin.segment, writer, rows: 0, pending })
    }
}

impl CellReceiver for DataSet {
    fn see_input(&mut self, piece: InputPiece<'_>) -> io::Result<()> {
        self.publication.see(piece)
    }

    fn row(
        &mut self,
        origin: &Origin<'_>,
        table: Table,
        common: &[Cell<'_>],
        own: &[Cell<'_>],
    ) -> io::Result<()> {
        if origin.is_private {
            self.publication.access = Access::Private;
        }
        if self.message != (origin.segment, origin.number) {
            self.message = (origin.segment, origin.number);
            self.rows = [0; Table::ALL.len()];
        }
        let Export { format, shape, .. } = self.publication.export;
        let is_too_distant =
            |cell: &Cell<'_>| matches!(cell, Cell::DistantTime(time) if time.checked_mul(1000).is_none());
        if format == FileFormat::Parquet && own.iter().any(is_too_distant) {
            self.budget.report_limit(
                "some timestamps are null, since Parquet has none beyond the year 294247",
                "use --format csv or ndjson",
            );
        }
        let file = self.file(origin, table)?;
        let cells = common.iter().chain(own);
        let result = match &mut file.writer {
            Writer::Parquet(file) => file.row(table.present(shape.has_schemas, cells)),
            Writer::Text(text) => text.write(cells),
        };
        result.map_err(|error| about(file.pending.target(), &error))?;
        file.rows += 1;
        self.rows[table as usize] += 1;
        Ok(())
    }
}

/// An error with the path of the file.
fn about(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", crate::support::escape::file_name(path)))
}

/// A value in the name of a folder. Hive and its successors decode percent-encoded bytes.
fn partition_value(text: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.');
    text.bytes().fold(String::new(), |mut value, byte| {
        // Writing to a string does not fail.
        if is_plain(byte) {
            value.push(byte.into())
        } else {
            write!(value, "%{byte:02X}").unwrap_or(())
        }
        value
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_are_valid_names_of_folders() {
        let hosts = ["broker-1.example.org", "a/b", "../x", "Köln", "x=1"].map(partition_value);
        assert_eq!(hosts, ["broker-1.example.org", "a%2Fb", "..%2Fx", "K%C3%B6ln", "x%3D1"]);
    }
}
