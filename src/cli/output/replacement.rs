//! The files that an output may not replace. A capture or a log segment can rarely be recorded again, and a pattern
//! after `-o` makes an output of its first file.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use crate::cli::exit::Error;
use crate::cli::inputs::rows::{has_records, log_file};
use kdissect::capture::file::{application, recognize};
use kdissect::input::packed_files::PackedFile;
use kdissect::learn::tour::TOURS;
use kdissect::support::escape;

/// The number of bytes of a file that are read to identify it.
const HEAD: u64 = 1 << 20;

/// What is written to a file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum NewContent<'c> {
    /// The capture of a command.
    Capture(&'c str),
    RepairedSegment,
    Other,
}

/// Checks that some content may replace what is at a path.
///
/// # Errors
/// If a capture or a log segment would be lost.
pub fn check(path: &Path, new: NewContent<'_>) -> Result<(), Error> {
    let old = match capture_head(path) {
        Some(head) => match new {
            NewContent::Capture(command)
                if application(&head) == Some(format!("kdissect {command}").into()) =>
            {
                return Ok(());
            }
            // These are copies of recordings, which are written as they are.
            NewContent::Capture("tour") if TOURS.iter().any(|tour| tour.capture == head) => return Ok(()),
            _ => "a packet capture that this command did not write",
        },
        None if is_segment(path) && new != NewContent::RepairedSegment => "a log segment",
        None if is_packed(path) => "a file that may contain a capture or a log segment",
        None => return Ok(()),
    };
    Err(Error(format!(
        "{}: refusing to replace {old}; delete the file first, or use another name",
        escape::file_name(path)
    )))
}

/// Whether a file exists and is a log segment.
pub fn is_segment(path: &Path) -> bool {
    path.is_file() && log_file(path).is_some_and(|file| has_records(&file))
}

/// Whether a file is compressed, an archive, or a capture in a format that needs converting.
fn is_packed(path: &Path) -> bool {
    let mut head = Vec::new();
    path.is_file()
        && File::open(path).and_then(|file| file.take(HEAD).read_to_end(&mut head)).is_ok()
        && PackedFile::of(&head).is_some()
}

/// The first bytes of a file, if it is a capture.
fn capture_head(path: &Path) -> Option<Vec<u8>> {
    // Opening a pipe would block.
    if !path.is_file() {
        return None;
    }
    let Ok((true, bytes)) = File::open(path).and_then(recognize) else { return None };
    let mut head = Vec::new();
    _ = bytes.take(HEAD).read_to_end(&mut head);
    Some(head)
}
