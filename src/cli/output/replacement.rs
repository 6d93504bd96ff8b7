//! The files that an output may not replace. Captures, recorded frames and a broker's files can rarely be made again, and
//! a pattern after `-o` makes an output of its first file.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use crate::cli::exit::Error;
use crate::cli::inputs::rows::{has_records, log_file};
use kdissect::capture::file::{application, is_as_written, recognize};
use kdissect::input::log::LogFile;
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

/// Checks, before a run, that some content may replace what is at a path.
///
/// # Errors
/// If a capture or a broker's file would be lost.
pub fn check(path: &Path, new: NewContent<'_>) -> Result<(), Error> {
    let old = match capture_head(path) {
        Some(head) => match new {
            NewContent::Capture(command)
                if application(&head) == Some(format!("kdissect {command}").into()) =>
            {
                if is_as_written(&head) {
                    return Ok(());
                }
                "a packet capture that may have been edited since this command wrote it"
            }
            // These are copies of recordings, which are written as they are.
            NewContent::Capture("tour") if TOURS.iter().any(|tour| tour.capture == head) => return Ok(()),
            _ => "a packet capture that this command did not write",
        },
        None if is_segment(path) && new == NewContent::RepairedSegment => return Ok(()),
        None if is_segment(path) => "a log segment",
        None if path.is_file() && LogFile::named(path).is_some() => "a broker's file",
        None if PackedFile::of(&head(path)).is_some() => "a file that may contain a capture or a log segment",
        None => return Ok(()),
    };
    Err(refusal(path, old))
}

/// Checks that the complete file `new` may replace what is at a path. Only its content shows whether it is text.
///
/// # Errors
/// If it is text and the old file is not, or if the old file is a log segment and this is not its repaired form.
pub fn check_written(path: &Path, new: &Path, has_repaired: bool) -> Result<(), Error> {
    if is_segment(path) {
        if !(has_repaired && is_segment(new) && has_same_start(path, new)) {
            return Err(refusal(path, "a log segment"));
        }
    } else if !is_text(&head(path)) && is_text(&head(new)) {
        return Err(refusal(path, "a binary file with text"));
    }
    Ok(())
}

fn refusal(path: &Path, what: &str) -> Error {
    let name = escape::file_name(path);
    Error(format!("{name}: refusing to replace {what}; delete the file first, or use another name"))
}

/// Whether a file exists and is a log segment.
fn is_segment(path: &Path) -> bool {
    path.is_file() && log_file(path).is_some_and(|file| has_records(&file))
}

/// Whether two segments begin at the same offset. That of the old one may be what is damaged, so its name counts too.
fn has_same_start(old: &Path, new: &Path) -> bool {
    let first_offset = |path| head(path).first_chunk().copied().map(i64::from_be_bytes);
    let named = LogFile::named(old).and_then(|file| file.base_offset());
    [first_offset(old), named].contains(&first_offset(new))
}

/// Whether bytes have no control characters other than white space and the escapes of colors.
fn is_text(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| !byte.is_ascii_control() || byte.is_ascii_whitespace() || *byte == 0x1b)
}

/// The first bytes of a file. There are none if it cannot be read, or is a pipe, whose opening would block.
fn head(path: &Path) -> Vec<u8> {
    let mut head = Vec::new();
    if path.is_file() {
        _ = File::open(path).and_then(|file| file.take(HEAD).read_to_end(&mut head));
    }
    head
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
