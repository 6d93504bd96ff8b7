//! Compares new files with those of a data set, so that no row is lost and none is in it twice.
//!
//! The rows themselves are compared, so a data set needs no index, and its folders can be merged and pruned with any
//! tool. Only files in the same folder can have the same rows.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::data_set::about;
use super::row_identity::{COLUMNS, Identifier, RowIdentity};
use super::{FileFormat, stored};
use crate::query::rows::Table;
use crate::support::output_file::PendingFile;

/// A complete file that is not in the data set yet.
pub(super) struct NewFile {
    pub table: Table,
    pub rows: u64,
    pub pending: PendingFile,
}

/// What new files have in common with a data set.
#[derive(Default)]
pub(super) struct Overlap {
    /// The files all of whose rows are in the new ones.
    pub superseded: Vec<PathBuf>,
    /// The files with some of the new rows, and with others.
    pub partial: Vec<PathBuf>,
    /// Whether any row is not in the data set.
    pub has_news: bool,
}

/// The equal new rows, and how many of them are in the current old file and in all old files.
struct Count {
    row: RowIdentity,
    new: u32,
    in_file: u32,
    in_all: u32,
}

/// Whether an old file has rows of the new ones, and whether it has others.
#[derive(Clone, Copy, Default)]
struct OldRows {
    has_same: bool,
    has_others: bool,
}

/// Compares the new files of one folder with old ones.
pub(super) struct FolderComparison<'c> {
    new: &'c [NewFile],
    identifier: Identifier<'c>,
    /// If the memory does not suffice for all rows, the files are read several times.
    passes: u64,
}

impl<'c> FolderComparison<'c> {
    pub fn new(new: &'c [NewFile], identifier: Identifier<'c>, memory: usize) -> Self {
        let rows: u64 = new.iter().map(|file| file.rows).sum();
        let passes = rows * 2 * size_of::<Count>() as u64 / memory.max(1) as u64 + 1;
        FolderComparison { new, identifier, passes }
    }

    /// Adds the folder to an overlap. Files for which `is_own` is true are not compared.
    pub fn add_to(&self, overlap: &mut Overlap, is_own: impl Fn(&Path) -> bool) -> io::Result<()> {
        let mut old = neighbors(self.new, self.identifier.format)?;
        old.retain(|path| !is_own(path));
        if old.is_empty() {
            overlap.has_news = true;
            return Ok(());
        }
        let mut found = vec![OldRows::default(); old.len()];
        for pass in 0..self.passes {
            let counts = self.count(pass, &old, &mut found)?;
            overlap.has_news |= counts.iter().any(|count| count.in_all < count.new);
        }
        for (path, rows) in old.into_iter().zip(found) {
            if rows.has_same && rows.has_others {
                overlap.partial.push(path);
            } else if rows.has_same {
                overlap.superseded.push(path);
            }
        }
        Ok(())
    }

    /// For each row of each new file, whether it is in one of some old files.
    pub fn known_rows(&self, old: &[PathBuf]) -> io::Result<Vec<Vec<bool>>> {
        let mut known = Vec::from_iter(self.new.iter().map(|file| vec![false; file.rows as usize]));
        if old.is_empty() {
            return Ok(known);
        }
        for pass in 0..self.passes {
            let counts = self.count(pass, old, &mut vec![OldRows::default(); old.len()])?;
            for (file, known) in self.new.iter().zip(&mut known) {
                self.read(file.pending.path(), pass, &mut |number, row| {
                    let place = counts.binary_search_by_key(&row, |count| count.row);
                    known[number] = place.is_ok_and(|place| counts[place].in_all > 0);
                })?;
            }
        }
        Ok(known)
    }

    /// Counts the new rows of a pass, and looks for them in old files.
    fn count(&self, pass: u64, old: &[PathBuf], found: &mut [OldRows]) -> io::Result<Vec<Count>> {
        let mut all = Vec::new();
        for file in self.new {
            self.read(file.pending.path(), pass, &mut |_, row| all.push(row))?;
        }
        all.sort_unstable();
        let count =
            |same: &[RowIdentity]| Count { row: same[0], new: same.len() as u32, in_file: 0, in_all: 0 };
        let mut counts = Vec::from_iter(all.chunk_by(RowIdentity::eq).map(count));
        for (path, found) in old.iter().zip(found) {
            counts.iter_mut().for_each(|count| count.in_file = 0);
            // Records say enough about themselves, and a file with the same name has had the same filters.
            let trusts_ids = self.identifier.table == Table::Records
                || self.new.iter().any(|file| file.pending.target() == path);
            self.read(path, pass, &mut |_, row| {
                if let Some(count) = take(&mut counts, &row, RowIdentity::is_same) {
                    count.in_all += 1;
                    found.has_same = true;
                    return;
                }
                // A row with a name is never replaced by one with an id.
                found.has_others = true;
                if let Some(count) = take(&mut counts, &row, RowIdentity::may_be_named) {
                    count.in_all += u32::from(trusts_ids);
                    found.has_same = true;
                }
            })?;
        }
        Ok(counts)
    }

    /// Passes on the rows of a file that belong to a pass, with their numbers from 0.
    fn read(&self, path: &Path, pass: u64, receive: &mut dyn FnMut(usize, RowIdentity)) -> io::Result<()> {
        let mut number = 0;
        let mut each = |cells: &[Vec<u8>]| {
            let row = self.identifier.identify(cells);
            if row.key % self.passes == pass {
                receive(number, row);
            }
            number += 1;
        };
        stored::read(path, self.identifier.format, &COLUMNS, &mut each).map_err(|error| about(path, &error))
    }
}

/// Takes a new row that `fits` an old one, and that no other row of the old file has taken. An equal one comes first.
fn take<'c>(
    counts: &'c mut [Count],
    old: &RowIdentity,
    fits: fn(&RowIdentity, &RowIdentity) -> bool,
) -> Option<&'c mut Count> {
    let equal = counts.binary_search_by_key(old, |count| count.row).ok();
    let first = counts.partition_point(|count| count.row.key < old.key);
    let similar = (first..counts.len()).take_while(|place| counts[*place].row.key == old.key);
    let is_free =
        |place: &usize| counts[*place].in_file < counts[*place].new && fits(&counts[*place].row, old);
    let place = equal.into_iter().chain(similar).find(is_free)?;
    counts[place].in_file += 1;
    Some(&mut counts[place])
}

/// The files of earlier exports that can have rows of the new ones.
fn neighbors(new: &[NewFile], format: FileFormat) -> io::Result<Vec<PathBuf>> {
    let Some(folder) = new[0].pending.target().parent() else { return Ok(Vec::new()) };
    let times = Vec::from_iter(new.iter().map(|file| stored::times(file.pending.path())));
    let mut paths = Vec::new();
    for entry in fs::read_dir(folder).map_err(|error| about(folder, &error))? {
        let path = entry?.path();
        if stored::is_of_export(&path, format)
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
