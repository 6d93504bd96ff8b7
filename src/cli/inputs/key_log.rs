//! Opens the key logs with the secrets of TLS sessions.

use std::env;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use crate::cli::account::RunAccount;
use crate::cli::budget;
use crate::cli::exit::Error;
use crate::cli::output::output_files;
use kdissect::capture::tls::KeyLog;
use kdissect::support::escape;
use kdissect::support::text_file::ACCEPTED_ENCODINGS;

/// The environment variable that names the key log of many programs.
const VARIABLE: &str = "SSLKEYLOGFILE";

const NO_LINE: &str =
    "a key log has lines such as CLIENT_RANDOM or CLIENT_TRAFFIC_SECRET_0, each with two values in hex";

/// Reads key logs, and the one that `SSLKEYLOGFILE` names.
///
/// # Errors
/// If one of `files` cannot be opened. The file of the environment variable may be created later.
pub fn key_log(files: &[PathBuf], account: &RunAccount) -> Result<KeyLog, Error> {
    let mut log = named_key_log(files, account)?;
    // The variable is often set for other programs, so its log gets no note.
    if let Some(path) = environment_path()
        && !files.contains(&path)
    {
        log.add(escape::file_name(&path), Box::new(Later { path, file: None }));
        output_files::keep_private();
    }
    Ok(log)
}

/// Reads only these key logs.
///
/// # Errors
/// If one cannot be opened.
pub fn named_key_log(files: &[PathBuf], account: &RunAccount) -> Result<KeyLog, Error> {
    let mut log = KeyLog::new(budget::get());
    for path in files {
        let name = escape::file_name(path);
        let file = File::open(path).map_err(|error| Error(format!("{name}: {error}")))?;
        log.add(name, Box::new(file));
    }
    for (name, is_empty) in log.without_secrets() {
        let reason = if is_empty {
            "it is empty".to_owned()
        } else {
            format!("{NO_LINE}; if it has such lines, {ACCEPTED_ENCODINGS}")
        };
        account.say_once(format!("note: {name} has no secrets: {reason}"));
    }
    if !log.is_empty() {
        output_files::keep_private();
    }
    Ok(log)
}

/// The key log that `SSLKEYLOGFILE` names.
pub fn environment_path() -> Option<PathBuf> {
    env::var_os(VARIABLE).filter(|path| !path.is_empty()).map(PathBuf::from)
}

/// A file that may not exist yet.
struct Later {
    path: PathBuf,
    file: Option<File>,
}

impl Read for Later {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.file.is_none() {
            self.file = open(&self.path);
        }
        self.file.as_mut().map_or(Ok(0), |file| file.read(buffer))
    }
}

/// Opens a regular file. Others could block.
fn open(path: &Path) -> Option<File> {
    path.is_file().then(|| File::open(path).ok())?
}
