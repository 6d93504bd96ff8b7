//! The identity of a file, whatever name it is reached by.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::path::Path;

use same_file::Handle;

use super::{folder_of, regular_target};

/// Identifies a regular file. Unlike a [`Handle`], it does not keep the file open: there can be thousands.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct FileId(u64);

impl FileId {
    /// The file at a path, or the one that would be created there. `None` for folders, devices and pipes.
    pub fn of(path: &Path) -> Option<FileId> {
        // Opening a pipe would block.
        if path.is_file() {
            return FileId::of_handle(Handle::from_path(path));
        }
        let path = regular_target(path)?;
        Some(FileId::new((folder_of(&path).canonicalize().ok()?, path.file_name()?)))
    }

    /// The file that standard input is redirected from.
    pub fn standard_input() -> Option<FileId> {
        FileId::of_handle(Handle::stdin())
    }

    /// The file that standard output is redirected to.
    pub fn standard_output() -> Option<FileId> {
        FileId::of_handle(Handle::stdout())
    }

    fn of_handle(handle: io::Result<Handle>) -> Option<FileId> {
        handle
            .ok()
            .filter(|handle| handle.as_file().metadata().is_ok_and(|file| file.is_file()))
            .map(FileId::new)
    }

    fn new(identity: impl Hash) -> FileId {
        let mut hasher = DefaultHasher::new();
        identity.hash(&mut hasher);
        FileId(hasher.finish())
    }
}
