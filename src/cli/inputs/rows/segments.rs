//! Log segments as the input of commands that otherwise read captures.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::sources::{Input, LogBytes, LogInput, log_files_in, refuse_pointer};
use crate::cli::terminal::streams::say;
use kdissect::capture::file::is_capture;
use kdissect::input::log::content::{HEAD, is_segment};
use kdissect::input::log::{LogFile, LogFileKind};
use kdissect::query::rows::{RowReceiver, Rows, SegmentDamage};
use kdissect::render::message::diagnostics::malformed_texts;
use kdissect::support::escape;

/// Whether the files are log segments, as far as that is known before they are opened. The names in a filter
/// depend on it, and a mistake in those is reported without waiting for standard input.
pub fn are_segments(files: &[PathBuf]) -> bool {
    matches!(find_segments(files), Ok(Some(_)))
}

/// The segments among the files and in the directories of the arguments; `None` if there is none.
///
/// # Errors
/// If there are captures too.
pub fn find_segments(files: &[PathBuf]) -> Result<Option<Vec<LogInput>>, Error> {
    let (mut found, mut other) = (Vec::new(), None);
    for given in files {
        let paths = if given.is_dir() {
            log_files_in(given).map_err(|error| named(given, error))?
        } else {
            vec![given.clone()]
        };
        for path in paths {
            match log_file(&path) {
                Some(file) if has_records(&file) => {
                    refuse_pointer(&path)?;
                    let name = escape::file_name(&path);
                    found.push(LogInput { name, file, size: None, bytes: LogBytes::File(path) });
                }
                // Indexes have no records.
                Some(_) => {}
                None => other = Some(path),
            }
        }
    }
    if found.is_empty() {
        return Ok(None);
    }
    if let Some(path) = other {
        return Err(named(&path, "not a log segment, unlike the other inputs"));
    }
    Ok(Some(found))
}

/// Passes on the rows of all records. The errors of `out` are in the inner result.
///
/// # Errors
/// If a file cannot be opened.
pub(super) fn read_segments(
    inputs: Vec<Input>,
    rows: &mut Rows<'_>,
    out: &mut dyn RowReceiver,
) -> Result<(Outcome, io::Result<()>), Error> {
    let mut outcome = Outcome::Fine;
    for input in inputs {
        let Input::Log(LogInput { name, file, bytes, .. }) = input else { continue };
        let mut bytes = match bytes {
            LogBytes::File(path) => Box::new(File::open(&path).map_err(|error| named(&path, error))?),
            LogBytes::Open(read) => read,
        };
        let mut complain = |damage: SegmentDamage<'_>| {
            let texts = match damage {
                SegmentDamage::Unreadable(error) => vec![error.to_string()],
                SegmentDamage::Malformed(tree) => malformed_texts(tree),
            };
            for text in texts {
                outcome = Outcome::Malformed;
                say(format!("{name}: {text}"));
            }
        };
        if let Err(error) = rows.segment(&file, &mut bytes, &mut complain, out) {
            return Ok((outcome, Err(error)));
        }
    }
    Ok((outcome, Ok(())))
}

/// Whether a log file consists of batches.
pub fn has_records(file: &LogFile) -> bool {
    matches!(file.kind, LogFileKind::Segment | LogFileKind::MetadataSnapshot)
}

/// Detects a log file by its name or its first bytes. Pipes can only be read once, so they are not looked at.
pub fn log_file(path: &Path) -> Option<LogFile> {
    let mut head = Vec::new();
    if path.is_file() {
        // An error is reported when the file is read.
        _ = File::open(path).and_then(|file| file.take(HEAD as u64).read_to_end(&mut head));
    }
    let by_content = || is_segment(&head).then(|| LogFile::of_kind(LogFileKind::Segment, path));
    LogFile::named(path).or_else(by_content).filter(|_| !is_capture(&head))
}

fn named(path: &Path, text: impl std::fmt::Display) -> Error {
    Error(format!("{}: {text}", escape::file_name(path)))
}
