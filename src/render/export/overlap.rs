//! Compares new files with those of a data set, so that no row is lost and none is in it twice.
//!
//! The rows themselves are compared, so a data set needs no index, and its folders can be merged and pruned with any
//! tool. Only files in the same folder can have the same rows.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::{fs, io};

use super::data_set::about;
use super::{FileFormat, stored};
use crate::capture::TopicNames;
use crate::query::rows::Table;
use crate::support::output_file::PendingFile;

/// The columns that identify a message, the place of a record, and its content, in the order of the files.
const COLUMNS: [&str; 12] = [
    "time",
    "client_address",
    "client_port",
    "broker_address",
    "broker_port",
    "direction",
    "correlation_id",
    "topic",
    "partition",
    "log_offset",
    "key",
    "value",
];
const MESSAGE: usize = 7;
const PARTITION: usize = 9;
const PLACE: usize = 10;

/// A complete file that is not in the data set yet.
pub(super) struct NewFile {
    pub table: Table,
    pub rows: u64,
    pub pending: PendingFile,
}

/// What new files have in common with a data set.
#[derive(Default)]
pub(super) struct Overlap {
    /// Whether the new rows can be only some of those of their messages. Counting the rows of a message then does
    /// not identify them.
    pub has_selected_rows: bool,
    /// The files all of whose rows are in the new ones.
    pub superseded: Vec<PathBuf>,
    /// A file with some of the new rows, and with others.
    pub partial: Option<PathBuf>,
    /// Whether any row is not in the data set.
    pub has_news: bool,
}

/// The new rows with one key, and how many of them are in the current old file and in all old files.
struct Count {
    key: u64,
    new: u32,
    in_file: u32,
    in_all: u32,
}

impl Overlap {
    /// Adds the new files of one folder. Files for which `is_own` is true are not compared. `names` has the topic ids of
    /// the new rows. If `memory` does not suffice for all rows, the files are read several times.
    pub fn add(
        &mut self,
        new: &[NewFile],
        format: FileFormat,
        is_own: impl Fn(&Path) -> bool,
        names: &TopicNames,
        memory: usize,
    ) -> io::Result<()> {
        let mut old = neighbors(new, format)?;
        old.retain(|path| !is_own(path));
        if old.is_empty() {
            self.has_news = true;
            return Ok(());
        }
        let has_new_name = |path: &PathBuf| new.iter().any(|file| file.pending.target() == path);
        let (has_selected_rows, with_path) =
            (self.has_selected_rows, [&COLUMNS[..MESSAGE], &["path"]].concat());
        let columns = match new[0].table {
            // The filters are the same, but secrets can be shown in one file and hidden in the other.
            Table::Records if old.iter().any(has_new_name) => &COLUMNS[..PLACE],
            Table::Records => &COLUMNS[..],
            Table::Partitions if has_selected_rows => &COLUMNS[..PARTITION],
            Table::Errors if has_selected_rows => &with_path,
            _ => &COLUMNS[..MESSAGE],
        };
        let rows: u64 = new.iter().map(|file| file.rows).sum();
        let passes = rows * 2 * size_of::<Count>() as u64 / memory.max(1) as u64 + 1;
        // Whether each old file has rows of the new ones, and whether it has others.
        let mut found = vec![(false, false); old.len()];
        for pass in 0..passes {
            let keys = |path: &Path, receive: &mut dyn FnMut(u64)| {
                let mut row = |cells: &[Vec<u8>]| {
                    Some(key(cells, has_selected_rows, names))
                        .filter(|key| key % passes == pass)
                        .map_or((), &mut *receive)
                };
                stored::read(path, format, columns, &mut row).map_err(|error| about(path, &error))
            };
            let mut all = Vec::new();
            new.iter().try_for_each(|file| keys(file.pending.path(), &mut |key| all.push(key)))?;
            all.sort_unstable();
            let count = |same: &[u64]| Count { key: same[0], new: same.len() as u32, in_file: 0, in_all: 0 };
            let mut counts = Vec::from_iter(all.chunk_by(u64::eq).map(count));
            for (path, (has_same, has_others)) in old.iter().zip(&mut found) {
                counts.iter_mut().for_each(|count| count.in_file = 0);
                keys(path, &mut |key| match counts.binary_search_by_key(&key, |count| count.key) {
                    Ok(at) if counts[at].in_file < counts[at].new => {
                        counts[at].in_file += 1;
                        counts[at].in_all += 1;
                        *has_same = true;
                    }
                    _ => *has_others = true,
                })?;
            }
            self.has_news |= counts.iter().any(|count| count.in_all < count.new);
        }
        for (path, (has_same, has_others)) in old.into_iter().zip(found) {
            if has_others && (has_same || has_new_name(&path)) {
                self.partial.get_or_insert(path);
            } else if has_same {
                self.superseded.push(path);
            }
        }
        Ok(())
    }
}

/// The files of earlier exports that can have rows of the new ones.
fn neighbors(new: &[NewFile], format: FileFormat) -> io::Result<Vec<PathBuf>> {
    let Some(folder) = new[0].pending.target().parent() else { return Ok(Vec::new()) };
    let times = Vec::from_iter(new.iter().map(|file| stored::times(file.pending.path())));
    let mut paths = Vec::new();
    for entry in fs::read_dir(folder).map_err(|error| about(folder, &error))? {
        let (name, path) = entry.map(|entry| (entry.file_name(), entry.path()))?;
        let has_id = name.as_encoded_bytes().get(..16).is_some_and(|id| id.iter().all(u8::is_ascii_hexdigit));
        if has_id
            && path.extension().is_some_and(|extension| extension == format.extension())
            && stored::times(&path).is_none_or(|old| {
                times.iter().any(|new| {
                    new.as_ref().is_none_or(|new| new.start() <= old.end() && old.start() <= new.end())
                })
            })
        {
            paths.push(path);
        }
    }
    paths.sort();
    Ok(paths)
}

/// Stands for a row, whatever part of a capture it was exported with.
fn key(cells: &[Vec<u8>], has_selected_rows: bool, names: &TopicNames) -> u64 {
    let mut hasher = DefaultHasher::new();
    let (time, client, broker, direction, record) =
        (&cells[0], &cells[1..3], &cells[3..5], &cells[5], &cells[MESSAGE..]);
    match &direction[..] {
        // A record of a log segment. Outside of its directory, only its content tells it from those of other topics.
        b"" if record.first().is_some_and(Vec::is_empty) => record.hash(&mut hasher),
        b"" => record.get(..PLACE - MESSAGE).hash(&mut hasher),
        // A part of a capture can lack what identifies the client, and the name of a topic id.
        b"request" => (time, client, broker, &cells[6], record.get(1..)).hash(&mut hasher),
        _ => (time, broker, client, &cells[6], record.get(1..)).hash(&mut hasher),
    }
    if has_selected_rows && let Some(topic) = record.first() {
        names.resolve(&String::from_utf8_lossy(topic)).hash(&mut hasher);
    }
    hasher.finish()
}
