//! Adds complete files to a data set, so that it loses no row, has none twice, and has the same columns in all files.

use std::collections::{BTreeSet, HashSet};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use super::data_set::{Finished, about};
use super::overlap::{FolderComparison, NewFile, Overlap};
use super::row_identity::Identifier;
use super::{FileFormat, stored};
use crate::capture::TopicNames;
use crate::query::rows::Table;
use crate::support::output_file::{self, Access};

/// One addition to a data set.
pub(super) struct Publication<'p> {
    pub folder: &'p Path,
    pub format: FileFormat,
    /// As for [`Table::columns`].
    pub has_schemas: bool,
    /// As for [`Identifier`].
    pub has_selected_rows: bool,
    pub topic_names: &'p TopicNames,
    /// Whether the rows are the records of log segments.
    pub has_segments: bool,
    /// The memory for comparing files.
    pub memory: usize,
    pub access: Access,
    /// The files that this export has added.
    pub own: &'p mut HashSet<PathBuf>,
    pub finished: &'p mut Finished,
}

impl Publication<'_> {
    /// Gives the files their names, and removes those that they supersede.
    pub fn publish(mut self, mut files: Vec<NewFile>) -> io::Result<()> {
        // Two exports at once would not see each other's files. Not every system can lock a folder.
        let _lock = File::open(self.folder).inspect(|folder| _ = folder.lock());
        let mut overlap = Overlap::default();
        files.sort_by(|a, b| a.pending.target().cmp(b.pending.target()));
        for folder in files.chunk_by(|a, b| a.pending.target().parent() == b.pending.target().parent()) {
            self.comparison(folder).add_to(&mut overlap, |path| self.own.contains(path))?;
        }
        for table in Table::ALL.into_iter().filter(|table| files.iter().any(|file| file.table == *table)) {
            self.check_columns(table, &overlap.superseded)?;
        }
        if let Some(path) = overlap.partial.first() {
            if !overlap.has_news {
                self.finished.known += files.iter().map(|file| file.rows).sum::<u64>();
                return Ok(());
            }
            if !self.has_segments {
                let reason = "has some rows of this export and others, so rows would be lost or doubled; export all \
                              inputs together, or use another directory";
                return Err(about(path, &io::Error::other(reason)));
            }
            files = self.without_known_records(files, &overlap.partial)?;
        }
        for NewFile { table, rows, mut pending } in files {
            let path = self.free_name(pending.target(), &overlap.superseded);
            pending.rename(&path);
            pending.commit(self.access).map_err(|error| about(&path, &error))?;
            self.own.insert(path);
            let written = &mut self.finished.written[table as usize];
            written.rows += rows;
            written.files += 1;
        }
        // A new file can have taken the name of an old one.
        for path in overlap.superseded.iter().filter(|path| !self.own.contains(*path)) {
            fs::remove_file(path).map_err(|error| about(path, &error))?;
            self.finished.removed += 1;
        }
        Ok(())
    }

    fn comparison<'c>(&'c self, new: &'c [NewFile]) -> FolderComparison<'c> {
        let identifier = Identifier {
            table: new[0].table,
            format: self.format,
            has_selected_rows: self.has_selected_rows,
            names: self.topic_names,
        };
        FolderComparison::new(new, identifier, self.memory)
    }

    /// Refuses files with other columns: databases drop some of them, or fail. The files of earlier releases can be
    /// superseded, but not by an export that differs in having schemas.
    fn check_columns(&self, table: Table, superseded: &[PathBuf]) -> io::Result<()> {
        let own = BTreeSet::from_iter(table.columns(self.has_schemas).map(|column| column.name));
        for path in stored::files_below(&self.folder.join(table.name()), self.format) {
            let names = stored::column_names(&path, self.format).map_err(|error| about(&path, &error))?;
            let other = BTreeSet::from_iter(names.iter().map(String::as_str));
            let differing = Vec::from_iter(own.symmetric_difference(&other).copied());
            if differing.contains(&"value_json") || !differing.is_empty() && !superseded.contains(&path) {
                let reason = format!(
                    "has other columns than this export (only one has {}); export into a new directory",
                    crate::support::escape::line(&differing.join(", "))
                );
                return Err(about(&path, &io::Error::other(reason)));
            }
        }
        Ok(())
    }

    /// Leaves out the records that some old files have. Logs that have diverged share their first records, and no
    /// single export has those of both. The records of segments have no time, so all files are in one folder.
    fn without_known_records(&mut self, files: Vec<NewFile>, old: &[PathBuf]) -> io::Result<Vec<NewFile>> {
        let known = self.comparison(&files).known_rows(old)?;
        let mut rest = Vec::new();
        for (file, known) in files.into_iter().zip(known) {
            let rows = known.iter().filter(|is_known| !**is_known).count() as u64;
            self.finished.known += file.rows - rows;
            if rows == file.rows {
                rest.push(file);
            } else if rows > 0 {
                let (out, pending) = output_file::create(file.pending.target())?;
                stored::copy_records(file.pending.path(), out, (self.format, self.has_schemas), &known)?;
                rest.push(NewFile { table: file.table, rows, pending });
            }
        }
        Ok(rest)
    }

    /// The wanted name, or a similar one if a file that stays has it. Equal first messages do not prove equal rows.
    fn free_name(&self, wanted: &Path, superseded: &[PathBuf]) -> PathBuf {
        let stem = wanted.file_stem().unwrap_or_default().to_string_lossy();
        let mut path = wanted.to_owned();
        let mut number = 1;
        while self.own.contains(&path) || path.exists() && !superseded.contains(&path) {
            number += 1;
            path.set_file_name(format!("{stem}_{number}.{}", self.format.extension()));
        }
        path
    }
}
