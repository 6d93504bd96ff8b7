//! Adds complete files to a data set. An export that might repeat rows of an earlier one is refused, since only the user
//! knows which of the two is wanted.
//!
//! A manifest is written before its files get their names. So an export that was stopped in between is known, and can be
//! repeated for its missing files.

mod refusals;
mod replacement;

use std::collections::{BTreeMap, HashSet};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use super::growing_input::EarlierEnds;
use super::input_extent::{InputExtent, MessageMark};
use super::manifest::{self, FileContent, ListedFile, Manifest};
use super::run_inputs::RunInputs;
use super::{Export, FileFormat, about, stored};
use crate::query::rows::{InputPiece, Table};
use crate::support::output_file::{Access, PendingFile, is_temporary};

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
    /// Why a stream was not read to its end.
    pub stopped: Option<String>,
    /// The temporary files of other exports, which are running or were killed.
    pub temporary: Vec<PathBuf>,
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
    pub access: Access,
    pub changes: Changes,
    /// Its manifests so far.
    own: Vec<Manifest>,
    inputs: RunInputs,
    /// The messages with which earlier inputs begin or end.
    known: BTreeMap<MessageMark, KnownMessage>,
    /// The one at which a stream has stopped.
    stop: Option<KnownMessage>,
}

#[derive(Clone)]
struct KnownMessage {
    /// Its input and its export, in words.
    export: String,
    /// Whether the messages before it are not of that input.
    is_first: bool,
}

impl Publication {
    pub fn new(export: Export) -> Publication {
        Publication {
            inputs: RunInputs::new(&export),
            export,
            known: BTreeMap::new(),
            stop: None,
            access: Access::Usual,
            changes: Changes::default(),
            own: Vec::new(),
        }
    }

    /// Sees a message or a batch. A stream is stopped with [`InputPiece::NO_MORE`] before it repeats an earlier input.
    pub fn see(&mut self, piece: InputPiece<'_>) -> io::Result<()> {
        let is_first = self.inputs.whole.extent.is_empty();
        let mark = match piece {
            InputPiece::Message(message) => MessageMark::of(message),
            InputPiece::Batch { .. } => None,
        };
        if is_first {
            let earlier = self.earlier()?;
            self.known = self.known_messages(&earlier);
            self.inputs.earlier_ends = EarlierEnds::of(&earlier);
        }
        let known = mark.and_then(|mark| self.known.get(&mark));
        if self.export.is_live && self.stop.is_none() {
            self.stop = known.cloned();
        }
        if self.stop.is_some() {
            return Err(InputPiece::NO_MORE.into());
        }
        self.inputs.add(piece, mark, known.is_some());
        if is_first && self.export.is_live { self.admit_stream() } else { Ok(()) }
    }

    /// Takes the result of reading the input. Succeeds if the rows so far are to be added.
    pub fn end_input(&mut self, read: io::Result<()>) -> io::Result<()> {
        self.inputs.is_open = false;
        let Some(KnownMessage { export, is_first }) = self.stop.take() else { return read };
        if is_first && !self.inputs.whole.extent.is_empty() {
            self.changes.stopped = Some(format!(
                "stopped at the first message of {export}, and kept the rows before it; for the rest, use a new directory"
            ));
            return read
                .or_else(|error| if error.kind() == InputPiece::NO_MORE { Ok(()) } else { Err(error) });
        }
        // The stream has begun within the earlier input, so the files of its first hours repeat rows too.
        let _lock = self.lock();
        for own in std::mem::take(&mut self.own) {
            self.delete(&own)?;
        }
        Err(io::Error::other(format!(
            "rows could be doubled, since the pipe has a message of {export}; nothing was added; use a new directory"
        )))
    }

    /// Refuses a stream as early as possible, since what it has brought cannot be read again.
    fn admit_stream(&self) -> io::Result<()> {
        let earlier = self.earlier()?;
        self.judge(&[], &[], &earlier)?;
        for table in self.export.tables.iter().copied() {
            let folder = self.export.folder_of(table, self.inputs.whole.extent.first_time());
            self.refuse_unlisted(&folder, &self.listed(&earlier))?;
            self.refuse_other_columns(table, &[])?;
        }
        Ok(())
    }

    /// Adds a file of a stream. Another export may have come since its first message.
    pub fn add_of_stream(&mut self, file: NewFile) -> io::Result<()> {
        // An input that is still being read can turn out to differ.
        if !self.inputs.is_open {
            self.refuse_doubles()?;
        }
        let _lock = self.lock();
        let earlier = self.earlier()?;
        self.judge(&[], &[], &earlier)?;
        self.add(file.table, vec![file], &earlier)
    }

    /// Adds all files of an export, or none.
    pub fn add_all(&mut self, mut files: Vec<NewFile>) -> io::Result<()> {
        self.refuse_doubles()?;
        let _lock = self.lock();
        let earlier = self.earlier()?;
        let same_in = |table: &Table| earlier.iter().find(|other| self.is_same(*table, &files, other));
        let repeated = Vec::from_iter(self.export.tables.iter().filter_map(same_in));
        let replaced = self.judge(&files, &repeated, &earlier)?;
        self.refuse_misfits(&files, &repeated, &replaced, &earlier)?;
        for same in &repeated {
            if self.has_all_files(same) {
                files.retain(|file| file.table.name() != same.table);
                self.changes.kept += same.files.len() as u64;
            }
        }
        self.publish(files, &repeated, &replaced, &earlier).map_err(|error| {
            let has_new_files =
                self.changes.kept > 0 || self.changes.written.iter().any(|table| table.files > 0);
            if has_new_files && !replaced.is_empty() {
                io::Error::other(format!(
                    "{error}; rows are doubled until this export is repeated with --replace"
                ))
            } else {
                error
            }
        })
    }

    /// The temporary files in the folders that it writes to.
    pub fn temporary_files(&self) -> Vec<PathBuf> {
        let folders = self.export.tables.iter().map(|table| table.name()).chain([manifest::FOLDER]);
        folders.flat_map(|name| stored::find_files(&self.export.folder.join(name), &is_temporary)).collect()
    }

    fn publish(
        &mut self,
        mut files: Vec<NewFile>,
        repeated: &[&Manifest],
        replaced: &[&Manifest],
        earlier: &[Manifest],
    ) -> io::Result<()> {
        for table in self.export.tables.clone() {
            let new = Vec::from_iter(files.extract_if(.., |file| file.table == table));
            match repeated.iter().find(|same| same.table == table.name()) {
                Some(same) => self.add_missing(new, same)?,
                None if new.is_empty() => {}
                None => self.add(table, new, earlier)?,
            }
        }
        replaced.iter().try_for_each(|other| self.delete(other))
    }

    /// Two exports at once would not see each other's files. Not every system can lock a folder.
    fn lock(&self) -> io::Result<File> {
        File::open(&self.export.folder).inspect(|folder| _ = folder.lock())
    }

    /// The other exports in its format and tables. No query reads two formats at once.
    fn earlier(&self) -> io::Result<Vec<Manifest>> {
        let mut all = Manifest::read_all(&self.export.folder)?;
        all.retain(|other| {
            other.format == self.export.format.extension()
                && self.export.tables.iter().any(|table| table.name() == other.table)
                && self.own.iter().all(|own| own.path != other.path)
        });
        Ok(all)
    }

    /// An export whose files were all deleted has no rows.
    fn has_rows(&self, other: &Manifest) -> bool {
        other.paths_in(&self.export.folder).any(|path| path.exists())
    }

    fn has_all_files(&self, other: &Manifest) -> bool {
        other.paths_in(&self.export.folder).all(|path| path.exists())
    }

    fn known_messages(&self, earlier: &[Manifest]) -> BTreeMap<MessageMark, KnownMessage> {
        let mut known = BTreeMap::new();
        for other in earlier.iter().filter(|other| self.has_rows(other)) {
            for input in other.input_extents() {
                for mark in input.ends() {
                    let export = self.name_of(other, input);
                    let is_first = input.first_mark == Some(mark);
                    known.entry(mark).or_insert(KnownMessage { export, is_first }).is_first &= is_first;
                }
            }
        }
        known
    }

    /// Whether this export repeats an earlier one in a table.
    fn is_same(&self, table: Table, files: &[NewFile], other: &Manifest) -> bool {
        if other.table != table.name() || other.host != self.export.host_folder() {
            return false;
        }
        let new = files.iter().filter(|file| file.table == table).map(|file| file.content);
        let old = other.files.iter().map(|file| file.content);
        if old.clone().eq(new.clone()) {
            return !self.inputs.conflicts(other, true).is_empty();
        }
        let is_completed =
            self.has_all_files(other) || old.map(|file| file.rows).eq(new.map(|file| file.rows));
        let is_replaced = || self.export.replaces && self.can_replace(files, other).is_ok();
        is_completed && self.differs_only_by_release(other) && !is_replaced()
    }

    /// Whether another release has exported the same inputs with the same options. Within one release, other bytes
    /// mean that something has changed, such as a schema.
    fn differs_only_by_release(&self, other: &Manifest) -> bool {
        // Without a checksum, little but their names tells files of frames apart. Text has no version to excuse a difference.
        let lacks_checksum = other.extent.has_only_frames() && other.extent.lacks_checksum();
        if lacks_checksum && (other.inputs != self.export.inputs || self.export.format != FileFormat::Parquet)
        {
            return false;
        }
        other.release != manifest::RELEASE
            && other.options == self.export.options_id()
            && self.inputs.whole.extent.matches(&other.extent)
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
        manifest.extent = self.inputs.whole.extent.clone();
        manifest.input_extents = self.inputs.extents();
        manifest.write(self.access)?;
        self.own.push(manifest);
        files.into_iter().try_for_each(|file| self.commit(file))
    }

    fn new_manifest(&self, table: Table, first_file: &Path) -> Manifest {
        let id = first_file.file_stem().unwrap_or_default().to_string_lossy();
        let path = self.export.folder.join(manifest::FOLDER).join(format!("{}-{id}.json", table.name()));
        Manifest {
            version: manifest::VERSION,
            release: manifest::RELEASE.to_owned(),
            path: free_name(&path, &HashSet::new()),
            table: table.name().to_owned(),
            format: self.export.format.extension().to_owned(),
            host: self.export.host_folder(),
            options: self.export.options_id(),
            filters: self.export.filters_id(),
            inputs: self.export.inputs.clone(),
            extent: InputExtent::default(),
            input_extents: Vec::new(),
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
