//! The one way to write a file: under a temporary name, which is changed once the file is complete. A run that
//! fails, or is interrupted or killed, leaves an existing file as it was. Devices and pipes are written directly.

mod identity;

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use tempfile::{Builder, NamedTempFile};

pub use identity::FileId;

/// The number of symbolic links that Linux follows in a path. With more, opening it fails.
const MAX_LINKS: usize = 40;

/// The start and the end of the name of a temporary file.
const PREFIX: &str = ".kdissect-";
const SUFFIX: &str = ".tmp";

/// The temporary files of the process; `None` after [`remove_pending`].
static TEMPORARY: Mutex<Option<Vec<PathBuf>>> = Mutex::new(Some(Vec::new()));

/// Who may read a file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Access {
    /// Whoever could read the file that it replaces, or may read any new file.
    Usual,
    /// Only its owner, because it has secrets or decrypted data.
    Private,
}

/// A file that does not have its name yet. It is removed if this is dropped.
#[derive(Debug)]
pub struct PendingFile {
    target: PathBuf,
    /// `None` if the target is written directly.
    temporary: Option<PathBuf>,
}

/// Creates a file that gets the name `path` with [`PendingFile::commit`]. Until then, only its owner can read it.
///
/// # Errors
/// If the file cannot be created, or exists and may not be written.
pub fn create(path: &Path) -> io::Result<(File, PendingFile)> {
    let Some(target) = regular_target(path) else {
        return Ok((File::create(path)?, PendingFile { target: path.to_owned(), temporary: None }));
    };
    // Renaming would ignore a write protection.
    let exists = match File::options().write(true).open(&target) {
        Ok(_) => true,
        Err(error) if error.kind() == ErrorKind::NotFound => false,
        Err(error) => return Err(error),
    };
    let mut list = temporary_files();
    let list = list.as_mut().ok_or_else(|| io::Error::other("interrupted"))?;
    let file = match temporary_in(folder_of(&target), Access::Private) {
        // A writable file in a folder that is not.
        Err(error) if exists && is_fixed(&error) => temporary_in(&std::env::temp_dir(), Access::Private),
        file => file,
    };
    let (file, temporary) = file?.keep()?;
    list.push(temporary.clone());
    Ok((file, PendingFile { target, temporary: Some(temporary) }))
}

/// Tests whether a file can be created, and leaves nothing behind.
///
/// # Errors
/// Those of [`create`]. A pipe or a device only has to exist, since closing a pipe would end its reader.
pub fn probe(path: &Path) -> io::Result<()> {
    if regular_target(path).is_some() || fs::metadata(path)?.is_dir() {
        create(path)?;
    }
    Ok(())
}

/// Removes all files that are not committed, for a process that is about to end. No file can be created afterwards.
pub fn remove_pending() {
    for path in temporary_files().take().unwrap_or_default() {
        _ = fs::remove_file(path);
    }
}

/// Whether a file has the name of one that is not committed.
pub fn is_temporary(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with(PREFIX) && name.ends_with(SUFFIX)
}

impl PendingFile {
    /// The name that the file will have.
    pub fn target(&self) -> &Path {
        &self.target
    }

    /// Changes the name that the file will have to another one in its folder.
    pub fn rename(&mut self, target: &Path) {
        target.clone_into(&mut self.target);
    }

    /// The name that the file has now.
    pub fn path(&self) -> &Path {
        self.temporary.as_ref().unwrap_or(&self.target)
    }

    /// Gives the file its name. Its writers must have been flushed.
    ///
    /// # Errors
    /// If it cannot be synced or renamed.
    pub fn commit(self, access: Access) -> io::Result<()> {
        let Some(temporary) = &self.temporary else { return Ok(()) };
        // Otherwise the name can reach the disk first, and a crash leaves an empty file in place of the old one.
        sync(&File::options().write(true).open(temporary)?)?;
        let replaced = fs::metadata(&self.target).ok();
        #[cfg(unix)]
        if let Some(replaced) = &replaced {
            use std::os::unix::fs::{MetadataExt, chown};
            // Only root may give a file away.
            _ = chown(temporary, Some(replaced.uid()), Some(replaced.gid()))
                .or_else(|_| chown(temporary, None, Some(replaced.gid())));
        }
        if access == Access::Usual {
            let usual = match &replaced {
                Some(replaced) => replaced.permissions(),
                None => new_permissions(folder_of(&self.target))?,
            };
            // Some file systems have no permissions.
            _ = fs::set_permissions(temporary, usual);
        }
        match fs::rename(temporary, &self.target) {
            Err(error) if replaced.is_some() && is_fixed(&error) => {
                if access == Access::Private {
                    fs::set_permissions(&self.target, fs::metadata(temporary)?.permissions())?;
                }
                let (mut content, mut target) = (File::open(temporary)?, File::create(&self.target)?);
                io::copy(&mut content, &mut target)?;
                sync(&target)
            }
            result => result,
        }
    }
}

impl Drop for PendingFile {
    fn drop(&mut self) {
        let Some(temporary) = &self.temporary else { return };
        // It is gone if it was renamed.
        _ = fs::remove_file(temporary);
        if let Some(list) = temporary_files().as_mut()
            && let Some(index) = list.iter().position(|path| path == temporary)
        {
            list.remove(index);
        }
    }
}

/// Waits until a file is on the disk, if its file system supports that.
fn sync(file: &File) -> io::Result<()> {
    match file.sync_all() {
        Err(error) if is_unsupported(&error) => Ok(()),
        result => result,
    }
}

fn is_unsupported(error: &io::Error) -> bool {
    // On macOS, `sync_all` is the `fcntl` command `F_FULLFSYNC`, which network shares reject with one of these. Rust has
    // no `ErrorKind` for them.
    const ENOTTY: i32 = 25;
    const ENOTSUP: i32 = 45;
    matches!(error.kind(), ErrorKind::Unsupported | ErrorKind::InvalidInput)
        || (cfg!(target_vendor = "apple") && matches!(error.raw_os_error(), Some(ENOTTY | ENOTSUP)))
}

fn temporary_files() -> MutexGuard<'static, Option<Vec<PathBuf>>> {
    TEMPORARY.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Whether the entry of a file in its folder cannot be changed, as with a file that is mounted into a container.
/// Such a file is overwritten once its new content is complete.
fn is_fixed(error: &io::Error) -> bool {
    use ErrorKind::{CrossesDevices, PermissionDenied, ReadOnlyFilesystem, ResourceBusy};
    matches!(error.kind(), CrossesDevices | PermissionDenied | ReadOnlyFilesystem | ResourceBusy)
}

/// Creates a hidden file, which query engines and shell patterns skip.
fn temporary_in(folder: &Path, access: Access) -> io::Result<NamedTempFile> {
    let mut options = File::options();
    options.write(true).create_new(true);
    if access == Access::Private {
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    }
    Builder::new().prefix(PREFIX).suffix(SUFFIX).make_in(folder, |path| options.open(path))
}

/// The permissions of a new file in a folder. The umask cannot be read without changing it.
fn new_permissions(folder: &Path) -> io::Result<Permissions> {
    Ok(temporary_in(folder, Access::Usual)?.as_file().metadata()?.permissions())
}

fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// The file that a path leads to through symbolic links, if it is regular or does not exist yet.
fn regular_target(path: &Path) -> Option<PathBuf> {
    let mut path = path.to_owned();
    for _ in 0..MAX_LINKS {
        // /dev/stdout and the like stand for an open file, whatever its name.
        if path.starts_with("/dev/fd") || path.starts_with("/proc") && folder_of(&path).ends_with("fd") {
            return None;
        }
        match fs::read_link(&path) {
            Ok(next) => path = folder_of(&path).join(next),
            Err(_) => {
                let is_missing = |error: io::Error| error.kind() == ErrorKind::NotFound;
                return fs::metadata(&path).map_or_else(is_missing, |found| found.is_file()).then_some(path);
            }
        }
    }
    None
}
