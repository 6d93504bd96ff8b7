//! Adds complete files to a data set. An export that might repeat rows of an earlier one is refused, since only the user
//! knows which of the two is wanted.
//!
//! A manifest is written before its files get their names. So an export that was stopped in between is known, and can be
//! repeated for its missing files.

use std::collections::{BTreeSet, HashSet};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use super::input_extent::{InputExtent, Overlap};
use super::manifest::{self, FileContent, ListedFile, Manifest};
use super::{Export, about, stored};
use crate::query::rows::Table;
use crate::support::escape;
use crate::support::output_file::{Access, PendingFile};

/// A complete file that is not in the data set yet.
pub(super) struct NewFile {
    pub table: Table,
    pub content: FileContent,
    pub pending: PendingFile,
}

/// How an export has changed a data set.
#[derive(Default, Debug)]
pub struct Changes {
    /// The rows and files that were added, in the order of [`Table::ALL`].
    pub written: [Written; Table::ALL.len()],
    /// The number of files that the same export had written before.
    pub kept: u64,
    /// The files of the exports that it has replaced.
    pub deleted: Vec<PathBuf>,
    /// An earlier export that a stream has run into, in words.
    pub overlapped: Option<String>,
}

/// The number of rows and files of a table.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Written {
    /// The number of rows.
    pub rows: u64,
    /// The number of files.
    pub files: u64,
}

/// The additions of one export.
pub(super) struct Publication {
    pub export: Export,
    pub extent: InputExtent,
    pub access: Access,
    pub changes: Changes,
    /// Its manifests so far.
    own: Vec<Manifest>,
}

impl Publication {
    pub fn new(export: Export) -> Publication {
        Publication {
            export,
            extent: InputExtent::default(),
            access: Access::Usual,
            changes: Changes::default(),
            own: Vec::new(),
        }
    }

    /// Judges a stream by its first message. Later, a refusal would lose what cannot be read again.
    pub fn admit_stream(&self) -> io::Result<()> {
        let earlier = self.earlier()?;
        for table in self.export.tables.iter().copied() {
            if let Some((other, overlap)) = self.overlapping(table, &earlier).next() {
                return Err(self.refusal(other, overlap));
            }
            self.refuse_unlisted(&self.export.folder_of(table, self.extent.first_time()), &earlier)?;
            self.refuse_other_columns(table, &[])?;
        }
        Ok(())
    }

    /// Adds a file of a stream.
    pub fn add_of_stream(&mut self, file: NewFile) -> io::Result<()> {
        let _lock = self.lock();
        self.add(file.table, vec![file], &self.earlier()?)
    }

    /// Looks for an export that a stream has reached after its first message.
    pub fn end_stream(&mut self) -> io::Result<()> {
        let earlier = self.earlier()?;
        let first = self.export.tables.iter().find_map(|table| self.overlapping(*table, &earlier).next());
        self.changes.overlapped = first.map(|(other, _)| self.name_of(other));
        Ok(())
    }

    /// Adds all files of an export, or none.
    pub fn add_all(&mut self, mut files: Vec<NewFile>) -> io::Result<()> {
        let _lock = self.lock();
        let earlier = self.earlier()?;
        let mut additions = Vec::new();
        let mut replaced = Vec::new();
        for table in self.export.tables.iter().copied() {
            let new = Vec::from_iter(files.extract_if(.., |file| file.table == table));
            let same = earlier.iter().find(|other| self.is_same(table, &new, other));
            let first_replaced = replaced.len();
            for (other, overlap) in self.overlapping(table, &earlier) {
                if same.is_some_and(|same| same.path == other.path) {
                    continue;
                }
                if !(self.export.replaces && self.extent.spans(&other.extent)) {
                    return Err(self.refusal(other, overlap));
                }
                replaced.push(other);
            }
            for folder in new.iter().filter_map(|file| file.pending.target().parent()) {
                self.refuse_unlisted(folder, &earlier)?;
            }
            if !new.is_empty() {
                self.refuse_other_columns(table, &replaced[first_replaced..])?;
                additions.push((table, new, same));
            }
        }
        for (table, new, same) in additions {
            match same {
                Some(same) => self.add_missing(new, same)?,
                None => self.add(table, new, &earlier)?,
            }
        }
        replaced.into_iter().try_for_each(|other| self.delete(other))
    }

    /// Two exports at once would not see each other's files. Not every system can lock a folder.
    fn lock(&self) -> io::Result<File> {
        File::open(&self.export.folder).inspect(|folder| _ = folder.lock())
    }

    /// The other exports in this format. No query reads two formats at once.
    fn earlier(&self) -> io::Result<Vec<Manifest>> {
        let mut all = Manifest::read_all(&self.export.folder)?;
        all.retain(|other| {
            other.format == self.export.format.extension()
                && self.own.iter().all(|own| own.path != other.path)
        });
        Ok(all)
    }

    fn is_same(&self, table: Table, new: &[NewFile], other: &Manifest) -> bool {
        other.table == table.name()
            && other.host == self.export.host_folder()
            && self.extent.overlap(&other.extent, true).is_some()
            && other.files.iter().map(|file| file.content).eq(new.iter().map(|file| file.content))
    }

    /// The exports whose rows it might repeat in a table. One whose files were all deleted has none.
    fn overlapping<'m>(
        &self,
        table: Table,
        earlier: &'m [Manifest],
    ) -> impl Iterator<Item = (&'m Manifest, Overlap)> {
        let host = self.export.host_folder();
        let in_table = earlier.iter().filter(move |other| other.table == table.name());
        in_table
            .filter_map(move |other| Some((other, self.extent.overlap(&other.extent, other.host == host)?)))
            .filter(|(other, _)| other.paths_in(&self.export.folder).any(|path| path.exists()))
    }

    fn name_of(&self, other: &Manifest) -> String {
        let options = if other.options == self.export.options_id() { "" } else { ", other options" };
        let name = format!("{} (host {}{options})", other.inputs.join(", "), other.host);
        format!("the export of {} in {}", escape::line(&name), escape::file_name(&other.path))
    }

    fn refusal(&self, other: &Manifest, overlap: Overlap) -> io::Error {
        let reason = match overlap {
            Overlap::FirstMessage => "begins with the same message",
            Overlap::Time => "overlaps this input in time",
            Overlap::Offsets => "has some of the same offsets",
        };
        let host =
            if overlap == Overlap::Time { ", or --host-name for a capture from another host" } else { "" };
        let replacement = if self.export.is_live {
            "--replace needs a file instead of a pipe"
        } else if self.extent.spans(&other.extent) {
            "--replace deletes the earlier export"
        } else {
            "--replace needs an input that includes all of the earlier one"
        };
        let name = self.name_of(other);
        io::Error::other(format!(
            "rows could be doubled, since {name} {reason}; use a new directory{host}; {replacement}"
        ))
    }

    /// Refuses a folder with a file that no manifest lists. Nothing says which rows that has.
    fn refuse_unlisted(&self, folder: &Path, earlier: &[Manifest]) -> io::Result<()> {
        let listed = self.listed(earlier);
        match stored::files_below(folder, self.export.format).iter().find(|path| !listed.contains(*path)) {
            Some(path) => Err(io::Error::other(format!(
                "rows could be doubled, since {} is for the same hour and host, and no export has recorded its input; \
                 use a new directory, or --host-name for an input from another host",
                escape::file_name(path)
            ))),
            None => Ok(()),
        }
    }

    /// Refuses files with other columns: databases drop some of them, or fail.
    fn refuse_other_columns(&self, table: Table, replaced: &[&Manifest]) -> io::Result<()> {
        let Export { folder, format, shape, .. } = &self.export;
        let own = BTreeSet::from_iter(table.columns(shape.has_schemas).map(|column| column.name));
        let leaving = self.listed(replaced.iter().copied());
        for path in stored::files_below(&folder.join(table.name()), *format) {
            let names = stored::column_names(&path, *format).map_err(|error| about(&path, &error))?;
            let other = BTreeSet::from_iter(names.iter().map(String::as_str));
            let differing = Vec::from_iter(own.symmetric_difference(&other).copied());
            if !differing.is_empty() && !leaving.contains(&path) {
                let reason = format!(
                    "has other columns than this export (only one has {}); export into a new directory",
                    escape::line(&differing.join(", "))
                );
                return Err(about(&path, &io::Error::other(reason)));
            }
        }
        Ok(())
    }

    fn listed<'m>(&self, manifests: impl IntoIterator<Item = &'m Manifest>) -> HashSet<PathBuf> {
        manifests.into_iter().flat_map(|one| one.paths_in(&self.export.folder)).collect()
    }

    /// Lists new files in the manifest of their table, and then gives them their names.
    fn add(&mut self, table: Table, mut files: Vec<NewFile>, earlier: &[Manifest]) -> io::Result<()> {
        let mut taken = self.listed(earlier);
        let mut manifest = match self.own.iter().position(|own| own.table == table.name()) {
            Some(index) => self.own.remove(index),
            None => self.new_manifest(table, files[0].pending.target()),
        };
        for file in &mut files {
            let path = free_name(file.pending.target(), &taken);
            file.pending.rename(&path);
            let within = path.strip_prefix(&self.export.folder).map_err(io::Error::other)?;
            let parts = Vec::from_iter(within.iter().map(|part| part.to_string_lossy()));
            manifest.files.push(ListedFile { path: parts.join("/"), content: file.content });
            taken.insert(path);
        }
        manifest.extent = self.extent.clone();
        manifest.write(self.access)?;
        self.own.push(manifest);
        files.into_iter().try_for_each(|file| self.commit(file))
    }

    fn new_manifest(&self, table: Table, first_file: &Path) -> Manifest {
        let id = first_file.file_stem().unwrap_or_default().to_string_lossy();
        let path = self.export.folder.join(manifest::FOLDER).join(format!("{}-{id}.json", table.name()));
        Manifest {
            path: free_name(&path, &HashSet::new()),
            table: table.name().to_owned(),
            format: self.export.format.extension().to_owned(),
            host: self.export.host_folder(),
            options: self.export.options_id(),
            inputs: self.export.inputs.clone(),
            extent: InputExtent::default(),
            files: Vec::new(),
        }
    }

    fn add_missing(&mut self, files: Vec<NewFile>, same: &Manifest) -> io::Result<()> {
        let paths = Vec::from_iter(same.paths_in(&self.export.folder));
        for (mut file, path) in files.into_iter().zip(paths) {
            if path.exists() {
                self.changes.kept += 1;
            } else {
                file.pending.rename(&path);
                self.commit(file)?;
            }
        }
        Ok(())
    }

    fn commit(&mut self, file: NewFile) -> io::Result<()> {
        let path = file.pending.target().to_owned();
        file.pending.commit(self.access).map_err(|error| about(&path, &error))?;
        let written = &mut self.changes.written[file.table as usize];
        written.rows += file.content.rows;
        written.files += 1;
        Ok(())
    }

    fn delete(&mut self, other: &Manifest) -> io::Result<()> {
        for path in other.paths_in(&self.export.folder).filter(|path| path.exists()) {
            fs::remove_file(&path).map_err(|error| about(&path, &error))?;
            self.changes.deleted.push(path);
        }
        fs::remove_file(&other.path).map_err(|error| about(&other.path, &error))
    }
}

/// The wanted name, or a similar one if a file has it or it is `taken`. Equal first messages do not prove equal rows.
fn free_name(wanted: &Path, taken: &HashSet<PathBuf>) -> PathBuf {
    let stem = wanted.file_stem().unwrap_or_default().to_string_lossy();
    let extension = wanted.extension().unwrap_or_default().to_string_lossy();
    let mut path = wanted.to_owned();
    let mut number = 1;
    while taken.contains(&path) || path.exists() {
        number += 1;
        path.set_file_name(format!("{stem}_{number}.{extension}"));
    }
    path
}
