//! Log segments as the input of commands that otherwise read captures.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use crate::cli::exit::Error;
use crate::cli::inputs::redirected::Redirected;
use crate::cli::inputs::sources::{log_files_in, refuse_damaged_copy, refuse_pointer};
use crate::cli::terminal::streams::say;
use kdissect::capture::file::is_capture;
use kdissect::input::log::content::{HEAD, is_segment};
use kdissect::input::log::{Leftover, LogBytes, LogFile, LogFileKind, LogInput, find_leftovers};
use kdissect::input::saved_files::Mishap;
use kdissect::support::escape;

/// Whether the files are log segments, as far as that is known before they are opened. The names in a filter
/// depend on it, and a mistake in those is reported without waiting for standard input.
pub fn are_segments(files: &[PathBuf]) -> bool {
    segments_among(files, log_files_in).is_ok_and(|(segments, _)| !segments.is_empty())
}

/// The segments among the files and in the directories of the arguments, and the files that are no log files.
///
/// # Errors
/// If a directory cannot be read.
pub fn find_segments(files: &[PathBuf]) -> Result<(Vec<LogInput>, Vec<PathBuf>), Error> {
    segments_among(files, files_without_leftovers)
}

/// The log files in a directory, without those that would repeat records of its live segments.
fn files_without_leftovers(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = log_files_in(folder)?;
    for Leftover { path, fate, live } in find_leftovers(&files) {
        say(format!(
            "{}: note: skipped, since it is {fate} and has offsets of {live}; specify it separately to read it",
            escape::file_name(&path)
        ));
        files.retain(|file| *file != path);
    }
    Ok(files)
}

fn segments_among(
    files: &[PathBuf],
    list_directory: fn(&Path) -> io::Result<Vec<PathBuf>>,
) -> Result<(Vec<LogInput>, Vec<PathBuf>), Error> {
    let (mut found, mut others) = (Vec::new(), Vec::new());
    let standard_input = [PathBuf::from("-")];
    for given in if files.is_empty() { &standard_input } else { files } {
        let is_usable = |head: Vec<u8>| is_segment(&head) && Mishap::of_log(&head).is_none();
        if let Some(redirected) = Redirected::at(given).filter(|file| is_usable(head(file.open()))) {
            let file = LogFile::unnamed(LogFileKind::Segment);
            let bytes = LogBytes::Open(redirected.open());
            found.push(LogInput { name: "standard input".to_owned(), file, size: None, bytes });
            continue;
        }
        let paths = if given.is_dir() {
            list_directory(given).map_err(|error| named(given, error))?
        } else {
            vec![given.clone()]
        };
        for path in paths {
            match log_file(&path) {
                Some(file) if has_records(&file) => {
                    refuse_pointer(&path)?;
                    refuse_damaged_copy(&path, &file)?;
                    let name = escape::file_name(&path);
                    found.push(LogInput { name, file, size: None, bytes: LogBytes::File(path) });
                }
                // Indexes have no records.
                Some(_) => {}
                None => others.push(path),
            }
        }
    }
    Ok((found, others))
}

/// Whether a log file consists of batches.
pub fn has_records(file: &LogFile) -> bool {
    matches!(file.kind, LogFileKind::Segment | LogFileKind::MetadataSnapshot)
}

/// Detects a log file by its name or its first bytes. Pipes can only be read once, so they are not looked at.
pub fn log_file(path: &Path) -> Option<LogFile> {
    let head = if path.is_file() { File::open(path).map(head).unwrap_or_default() } else { Vec::new() };
    let by_content = || is_segment(&head).then(|| LogFile::of_kind(LogFileKind::Segment, path));
    LogFile::named(path).or_else(by_content).filter(|_| !is_capture(&head))
}

/// The first bytes of a file. An error is reported when it is read.
fn head(file: impl Read) -> Vec<u8> {
    let mut head = Vec::new();
    _ = file.take(HEAD as u64).read_to_end(&mut head);
    head
}

fn named(path: &Path, text: impl std::fmt::Display) -> Error {
    Error(format!("{}: {text}", escape::file_name(path)))
}
