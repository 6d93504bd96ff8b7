//! The record that an export leaves of each table that it has written, in `_exports/TABLE-ID.json`. pyarrow and Spark skip
//! folders that begin with an underscore. DuckDB and Polars do not, so their patterns must name the folder of a table.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::path::{Component, Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::about;
use super::input_extent::InputExtent;
use crate::support::output_file::{self, Access};
use crate::support::text_file::has_extension;

pub(super) const FOLDER: &str = "_exports";
/// The version of the records that are written. Those of version 1 do not state it, and lack `inputExtents`.
pub(super) const VERSION: u32 = 2;
pub(super) const RELEASE: &str = env!("CARGO_PKG_VERSION");

/// What one export has added to one table.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Manifest {
    #[serde(default)]
    pub version: u32,
    /// The release that has written it. Records of release 4.0 and earlier lack it.
    #[serde(default)]
    pub release: String,
    /// Where it is stored.
    #[serde(skip)]
    pub path: PathBuf,
    pub table: String,
    /// The extension of its files.
    pub format: String,
    /// As in the names of folders.
    pub host: String,
    /// A hash, since a filter can quote what the rows do not show.
    pub options: String,
    /// The same for the filters alone. Records of release 4.0 and earlier lack it.
    #[serde(default)]
    pub filters: String,
    /// The names of the inputs, without their directories.
    pub inputs: Vec<String>,
    /// All inputs together.
    pub extent: InputExtent,
    /// Each input that has a message or a batch.
    #[serde(default)]
    pub input_extents: Vec<InputExtent>,
    pub files: Vec<ListedFile>,
}

/// A file of an export.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct ListedFile {
    /// Relative to the data set, with `/` on all systems.
    pub path: String,
    pub content: FileContent,
}

/// Stands for the content of a file. Unlike options, it also differs after a schema or an input has changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct FileContent {
    pub rows: u64,
    crc32: u32,
}

impl FileContent {
    pub fn of(path: &Path, rows: u64) -> io::Result<FileContent> {
        let mut file = BufReader::with_capacity(1 << 16, File::open(path)?);
        let mut crc = crc32fast::Hasher::new();
        while let bytes @ [_, ..] = file.fill_buf()? {
            crc.update(bytes);
            let len = bytes.len();
            file.consume(len);
        }
        Ok(FileContent { rows, crc32: crc.finalize() })
    }
}

impl Manifest {
    /// Reads all of a data set, in the order of their names.
    pub fn read_all(data_set: &Path) -> io::Result<Vec<Manifest>> {
        let folder = data_set.join(FOLDER);
        let entries = match fs::read_dir(&folder) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries.map_err(|error| about(&folder, &error))?,
        };
        let mut paths = entries.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
        paths.retain(|path| has_extension(path, "json"));
        paths.sort();
        let read = |path: &PathBuf| Ok(Manifest { path: path.clone(), ..Manifest::parse(&fs::read(path)?)? });
        paths.iter().map(|path| read(path).map_err(|error| about(path, &error))).collect()
    }

    fn parse(json: &[u8]) -> io::Result<Manifest> {
        let invalid = |reason: String| io::Error::other(format!("not the record of an export: {reason}"));
        let manifest: Manifest = serde_json::from_slice(json).map_err(|error| invalid(error.to_string()))?;
        if manifest.version > VERSION {
            return Err(io::Error::other(
                "a later release has written this record; upgrade, or use a new directory",
            ));
        }
        // --replace deletes these files, and a data set can come from anyone.
        let is_in_table = |file: &ListedFile| {
            let path = Path::new(&file.path);
            path.starts_with(&manifest.table)
                && path.components().all(|part| matches!(part, Component::Normal(_)))
        };
        if manifest.files.iter().all(is_in_table) {
            Ok(manifest)
        } else {
            Err(invalid("it lists a file outside of its table".to_owned()))
        }
    }

    pub fn write(&self, access: Access) -> io::Result<()> {
        let write = || {
            self.path.parent().map_or(Ok(()), fs::create_dir_all)?;
            let (mut out, pending) = output_file::create(&self.path)?;
            writeln!(out, "{}", serde_json::to_string_pretty(self)?)?;
            pending.commit(access)
        };
        write().map_err(|error| about(&self.path, &error))
    }

    /// What is known about its inputs: each of them, or else all as one.
    pub fn input_extents(&self) -> &[InputExtent] {
        if self.input_extents.is_empty() { std::slice::from_ref(&self.extent) } else { &self.input_extents }
    }

    /// The paths of its files, whether they exist or not.
    pub fn paths_in<'m>(&'m self, data_set: &'m Path) -> impl Iterator<Item = PathBuf> + 'm {
        self.files.iter().map(|file| data_set.join(&file.path))
    }
}

/// Whether bytes are the record of an export. For the fuzzer.
pub fn is_manifest(json: &[u8]) -> bool {
    Manifest::parse(json).is_ok()
}
