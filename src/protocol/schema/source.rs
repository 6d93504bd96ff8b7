//! Reads definition files from a folder or a jar.

use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};

use super::read::SchemaError;
use crate::support::{escape, text_file};

/// The name and the text of a definition file.
pub type DefinitionFile = (String, String);

/// The maximum size of a definition file in bytes. Kafka's largest has 40 KiB.
const MAX_FILE: u64 = 1 << 20;
/// The maximum total size of all files in bytes. The definitions in Kafka's jars have up to 2 MiB.
const MAX_ALL: usize = 16 << 20;
/// The maximum number of files and folders that are visited.
const MAX_ENTRIES: usize = 50_000;

/// Reads all definition files in `path`: the `*.json` files of a folder, or those under `common/` in one of
/// Kafka's jars.
///
/// The files are not parsed, so JSON files that are not definitions are included.
///
/// # Errors
/// Returns an error if the folder or jar cannot be read, or if it does not contain such a file.
pub fn definition_files(path: &Path) -> Result<Vec<DefinitionFile>, SchemaError> {
    let mut files = if path.is_dir() { from_folder(path)? } else { from_jar(path)? };
    if files.is_empty() {
        return Err(unreadable(path, "it contains no definition files (*.json)"));
    }
    files.sort();
    Ok(files)
}

pub(crate) fn unreadable(path: &Path, reason: impl ToString) -> SchemaError {
    SchemaError { file: escape::file_name(path), place: String::new(), reason: reason.to_string() }
}

/// The files read so far.
#[derive(Default)]
struct Found {
    files: Vec<DefinitionFile>,
    bytes: usize,
    entries: usize,
}

impl Found {
    /// Counts a visited file or folder in `source`.
    fn entry(&mut self, source: &Path) -> Result<(), SchemaError> {
        self.entries += 1;
        if self.entries > MAX_ENTRIES {
            return Err(unreadable(source, format!("it contains more than {MAX_ENTRIES} files")));
        }
        Ok(())
    }

    /// Reads a file up to the maximum size.
    fn file(&mut self, name: String, bytes: impl Read) -> Result<(), SchemaError> {
        let fail = |reason: String| SchemaError { file: name.clone(), place: String::new(), reason };
        let bytes = text_file::read_limited(bytes, MAX_FILE).map_err(|error| fail(error.to_string()))?;
        let text = text_file::decode_lossy(&bytes).map_err(|error| fail(error.to_string()))?.into_owned();
        self.bytes += text.len();
        if self.bytes > MAX_ALL {
            return Err(fail(format!("the definitions up to this one have more than {MAX_ALL} bytes")));
        }
        self.files.push((name, text));
        Ok(())
    }
}

fn from_folder(root: &Path) -> Result<Vec<DefinitionFile>, SchemaError> {
    let mut found = Found::default();
    for path in files_in(root, &["json"])? {
        found.file(
            escape::file_name(&path),
            fs::File::open(&path).map_err(|error| unreadable(&path, error))?,
        )?;
    }
    Ok(found.files)
}

/// The files with one of the given extensions in a folder and the folders in it, sorted.
pub(super) fn files_in(root: &Path, extensions: &[&str]) -> Result<Vec<PathBuf>, SchemaError> {
    let (mut found, mut paths) = (Found::default(), Vec::new());
    let mut folders: Vec<PathBuf> = vec![root.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).map_err(|error| unreadable(&folder, error))? {
            let entry = entry.map_err(|error| unreadable(&folder, error))?;
            found.entry(root)?;
            let path = entry.path();
            // Links to folders are not followed, since they could form a cycle.
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                folders.push(path);
            } else if extensions.iter().any(|extension| text_file::has_extension(&path, extension))
 // Archives from macOS have the attributes of a file beside it.
 && !entry.file_name().as_encoded_bytes().starts_with(b"._")
            {
                paths.push(path);
            }
        }
    }
    paths.sort();
    Ok(paths)
}

#[cfg(feature = "jar")]
fn from_jar(path: &Path) -> Result<Vec<DefinitionFile>, SchemaError> {
    let file = fs::File::open(path).map_err(|error| unreadable(path, error))?;
    let mut jar = zip::ZipArchive::new(file)
        .map_err(|error| unreadable(path, format!("neither a folder nor a jar: {error}")))?;
    let mut found = Found::default();
    for index in 0..jar.len() {
        found.entry(path)?;
        let entry = jar.by_index(index).map_err(|error| unreadable(path, error))?;
        let name = entry.name().map_err(|error| unreadable(path, error))?.into_owned();
        // kafka-storage has its definitions in a separate folder.
        let is_definition = name.starts_with("common/") || name.starts_with("message/");
        if is_definition && name.ends_with(".json") {
            found.file(format!("{}!{name}", escape::file_name(path)), entry)?;
        }
    }
    Ok(found.files)
}

#[cfg(not(feature = "jar"))]
fn from_jar(path: &Path) -> Result<Vec<DefinitionFile>, SchemaError> {
    Err(unreadable(path, "not a folder, and this build does not support jars"))
}
