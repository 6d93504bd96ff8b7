//! Log segments as the input of commands that otherwise read captures.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::redirected::Redirected;
use crate::cli::inputs::sources::{Input, LogBytes, LogInput, log_files_in, refuse_pointer};
use crate::cli::terminal::streams::say;
use kdissect::capture::file::is_capture;
use kdissect::input::log::content::{HEAD, is_segment};
use kdissect::input::log::{LogFile, LogFileKind};
use kdissect::inspect::diagnostics::malformed_texts;
use kdissect::query::rows::{RowReceiver, Rows, SegmentDamage};
use kdissect::support::escape;

/// Whether the files are log segments, as far as that is known before they are opened. The names in a filter
/// depend on it, and a mistake in those is reported without waiting for standard input.
pub fn are_segments(files: &[PathBuf]) -> bool {
    find_segments(files).is_ok_and(|(segments, _)| !segments.is_empty())
}

/// The segments among the files and in the directories of the arguments, and the files that are no log files.
///
/// # Errors
/// If a directory cannot be read.
pub fn find_segments(files: &[PathBuf]) -> Result<(Vec<LogInput>, Vec<PathBuf>), Error> {
    let (mut found, mut others) = (Vec::new(), Vec::new());
    let standard_input = [PathBuf::from("-")];
    for given in if files.is_empty() { &standard_input } else { files } {
        if let Some(redirected) = Redirected::at(given).filter(|file| is_segment(&head(file.open()))) {
            let file = LogFile::unnamed(LogFileKind::Segment);
            let bytes = LogBytes::Open(redirected.open());
            found.push(LogInput { name: "standard input".to_owned(), file, size: None, bytes });
            continue;
        }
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
                None => others.push(path),
            }
        }
    }
    Ok((found, others))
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
