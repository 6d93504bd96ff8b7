//! The files of a data set, in folders by hour and host.
//!
//! ```text
//! messages/date=2026-12-17/hour=13/host=broker-1/3f2a9c01d2e4b5a6.parquet
//! ```
//!
//! A file is named after its first message, so exports of different captures never overwrite each other's files.

use std::collections::HashSet;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use super::cell_rows::{CellReceiver, Origin};
use super::cells::Cell;
use super::overlap::NewFile;
use super::parquet::ParquetFile;
use super::publication::Publication;
use super::stored;
use super::text::{Shape, TextFormat, TextRows};
use crate::capture::TopicNames;
use crate::protocol::codec::dates::nanoseconds;
use crate::query::rows::Table;
use crate::support::budget::{Budget, Share};
use crate::support::output_file::{self, Access};

/// The format of the files.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FileFormat {
    /// Parquet.
    Parquet,
    /// Text.
    Text(TextFormat),
}

impl FileFormat {
    pub(super) fn extension(self) -> &'static str {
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

/// Writes rows to the files of a data set. They are hidden until the export has succeeded.
pub struct DataSet {
    folder: PathBuf,
    host: String,
    format: FileFormat,
    shape: Shape,
    budget: Budget,
    access: Access,
    /// Whether each file is added as soon as it is complete, because the input may have no end.
    pub is_live: bool,
    /// Whether the rows can be only some of those of their messages.
    pub has_selected_rows: bool,
    /// The names of the topic ids in such rows. Earlier exports can have the ids instead.
    topic_names: TopicNames,
    complete: Vec<NewFile>,
    open: Vec<OpenFile>,
    /// The files that this export has added.
    own: HashSet<PathBuf>,
    finished: Finished,
    /// The segment and the number of the last message.
    message: (u64, u64),
    /// The number of its rows in each table so far.
    rows: [u64; Table::ALL.len()],
}

/// How an export has changed a data set.
#[derive(Debug)]
pub struct Finished {
    /// The rows and files of each table.
    pub written: Vec<Written>,
    /// The number of files that were removed, because new files with other names have their rows.
    pub removed: usize,
    /// The number of rows that were not written, because the data set has them.
    pub known: u64,
    /// The number of files of earlier exports that remain. They are only counted if rows are selected.
    pub earlier: usize,
}

/// The number of rows and files of a table.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Written {
    /// The table.
    pub table: Table,
    /// The number of rows.
    pub rows: u64,
    /// The number of files.
    pub files: u64,
}

struct OpenFile {
    table: Table,
    /// The hour, counted from 1970; `None` if the time is unknown.
    hour: Option<i64>,
    segment: u64,
    rows: Writer,
    new: NewFile,
}

enum Writer {
    Parquet(Box<ParquetFile<BufWriter<File>>>),
    Text(Box<TextRows<BufWriter<File>>>),
}

impl DataSet {
    /// Creates a data set, or adds to one. `host` is the machine on which the messages were captured. Nothing is
    /// written until there are rows.
    pub fn new(folder: &Path, host: &str, format: FileFormat, shape: Shape, budget: &Budget) -> DataSet {
        let written = Table::ALL.map(|table| Written { table, rows: 0, files: 0 }).to_vec();
        DataSet {
            folder: folder.to_owned(),
            host: partition_value(host),
            format,
            shape,
            budget: budget.clone(),
            access: Access::Usual,
            is_live: false,
            has_selected_rows: false,
            topic_names: TopicNames::within(budget),
            complete: Vec::new(),
            open: Vec::new(),
            own: HashSet::new(),
            finished: Finished { written, removed: 0, known: 0, earlier: 0 },
            message: (0, 0),
            rows: [0; Table::ALL.len()],
        }
    }

    /// Completes all files and adds them to the data set.
    ///
    /// # Errors
    /// If a file cannot be written, or the data set would lose rows or have some twice.
    pub fn finish(mut self) -> io::Result<Finished> {
        self.is_live = false;
        while !self.open.is_empty() {
            self.close(0)?;
        }
        self.publish()?;
        if self.has_selected_rows {
            let files =
                Table::ALL.map(|table| stored::files_below(&self.folder.join(table.name()), self.format));
            self.finished.earlier = files.iter().flatten().filter(|path| !self.own.contains(*path)).count();
        }
        Ok(self.finished)
    }

    fn close(&mut self, index: usize) -> io::Result<()> {
        let OpenFile { rows, new, .. } = self.open.remove(index);
        let out = match rows {
            Writer::Parquet(file) => file.finish(),
            Writer::Text(text) => Ok(text.into_inner()),
        };
        out.and_then(|mut out| out.flush()).map_err(|error| about(new.pending.target(), &error))?;
        self.complete.push(new);
        if self.is_live { self.publish() } else { Ok(()) }
    }

    fn publish(&mut self) -> io::Result<()> {
        let publication = Publication {
            folder: &self.folder,
            format: self.format,
            has_schemas: self.shape.has_schemas,
            has_selected_rows: self.has_selected_rows,
            topic_names: &self.topic_names,
            has_segments: self.message.0 > 0,
            memory: self.budget.limit(Share::Tables),
            access: self.access,
            own: &mut self.own,
            finished: &mut self.finished,
        };
        publication.publish(std::mem::take(&mut self.complete))
    }

    /// Finds or creates the file for a row. The files that were used last are at the end.
    fn file(&mut self, origin: &Origin<'_>, table: Table) -> io::Result<&mut OpenFile> {
        let hour = origin.time.map(|time| time.0.div_euclid(HOUR));
        let is_it =
            |file: &OpenFile| file.table == table && file.hour == hour && file.segment == origin.segment;
        if let Some(mut index) = self.open.iter().rposition(is_it) {
            let is_full = matches!(&self.open[index].rows, Writer::Parquet(file) if file.is_full());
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
        let time = hour.and_then(|hour| nanoseconds(hour.saturating_mul(HOUR)));
        let date = time.as_ref().and_then(|time| time.split_once('T')).map_or(NULL, |(date, _)| date);
        // Without a leading zero, all engines recognize a number.
        let of_day = hour.map_or_else(|| NULL.to_owned(), |hour| hour.rem_euclid(24).to_string());
        let folder = self.folder.join(table.name()).join(format!("date={date}"));
        let folder = folder.join(format!("hour={of_day}")).join(format!("host={}", self.host));
        fs::create_dir_all(&folder).map_err(|error| about(&folder, &error))?;
        let (mut name, extension) = ((origin.id)(), self.format.extension());
        if let rows @ 1.. = self.rows[table as usize] {
            // The other rows of the message are in the file before.
            name = format!("{name}-{rows}");
        }
        let path = folder.join(format!("{name}.{extension}"));
        let (out, pending) = output_file::create(&path).map_err(|error| about(&path, &error))?;
        let out = BufWriter::new(out);
        let rows = match self.format {
            FileFormat::Parquet => {
                Writer::Parquet(Box::new(ParquetFile::new(out, table, self.shape.has_schemas)?))
            }
            FileFormat::Text(format) => {
                Writer::Text(Box::new(TextRows::new(out, format, table, self.shape)?))
            }
        };
        Ok(OpenFile { table, hour, segment: origin.segment, rows, new: NewFile { table, rows: 0, pending } })
    }
}

impl CellReceiver for DataSet {
    fn row(
        &mut self,
        origin: &Origin<'_>,
        table: Table,
        common: &[Cell<'_>],
        own: &[Cell<'_>],
    ) -> io::Result<()> {
        if origin.is_private {
            self.access = Access::Private;
        }
        if self.message != (origin.segment, origin.number) {
            self.message = (origin.segment, origin.number);
            self.rows = [0; Table::ALL.len()];
        }
        if self.has_selected_rows
            && let Some(id) = origin.row.place.and_then(|at| at.place.topic_id)
            && let Some(name) = origin.row.context.names.name(&id)
        {
            self.topic_names.insert(id, name);
        }
        let is_too_distant =
            |cell: &Cell<'_>| matches!(cell, Cell::DistantTime(time) if time.checked_mul(1000).is_none());
        if self.format == FileFormat::Parquet && own.iter().any(is_too_distant) {
            self.budget.report_limit(
                "some timestamps are null, since Parquet has none beyond the year 294247",
                "use --format csv or ndjson",
            );
        }
        let has_schemas = self.shape.has_schemas;
        let file = self.file(origin, table)?;
        let cells = common.iter().chain(own);
        let result = match &mut file.rows {
            Writer::Parquet(file) => file.row(table.present(has_schemas, cells)),
            Writer::Text(text) => text.write(cells),
        };
        result.map_err(|error| about(file.new.pending.target(), &error))?;
        file.new.rows += 1;
        self.rows[table as usize] += 1;
        Ok(())
    }
}

/// An error with the path of the file.
pub(super) fn about(path: &Path, error: &io::Error) -> io::Error {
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
