//! The files that an output may not replace. Captures, recorded frames and a broker's files can rarely be made again, and
//! a pattern after `-o` makes an output of its first file.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use crate::cli::exit::Error;
use crate::cli::inputs::rows::{has_records, log_file};
use kdissect::capture::file::{application, is_as_written, recognize};
use kdissect::input::log::LogFile;
use kdissect::input::packed_files::PackedFile;
use kdissect::input::text::{self, Content, Dump};
use kdissect::learn::tour::TOURS;
use kdissect::protocol::layout::Catalogue;
use kdissect::query::frames::begins_with_messages;
use kdissect::support::escape;
use kdissect::support::text_file::has_extension;

/// The number of bytes of a file that are read to identify it.
const HEAD: u64 = 1 << 20;
/// The extensions under which a binary file is taken for an earlier list of values.
const TEXT_EXTENSIONS: [&str; 4] = ["txt", "out", "csv", "tsv"];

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

/// What the command line says about the files that its outputs may replace.
#[derive(Default)]
pub struct ReplacementRules {
    pub inputs: Vec<PathBuf>,
    /// Whether the output is text with the values of records as they are, which can be binary.
    pub has_raw_values: bool,
    /// Whether the output is bytes only because of its name, as with `--repair -o fixed.bin`.
    pub has_implied_bytes: bool,
    /// Whether the output is a repair, so that an empty one is none.
    pub is_repair: bool,
}

impl ReplacementRules {
    /// Checks that the complete file `new` may replace what is at a path. Only its content shows whether it is text.
    ///
    /// # Errors
    /// If it is text and the old file is binary or like an input, if it is bytes that only its name asked for and the old
    /// file is like an input, or if the old file is a log segment and this is not its repaired form.
    pub fn check_written(&self, path: &Path, new: &Path, has_repaired: bool) -> Result<(), Error> {
        if is_segment(path) {
            let is_repaired = has_repaired && is_segment(new) && has_same_start(path, new);
            return if is_repaired { Ok(()) } else { Err(refusal(path, "a log segment")) };
        }
        let (old, new) = (head(path), head(new));
        let is_named_like_text = TEXT_EXTENSIONS.iter().any(|one| has_extension(path, one));
        let may_be_own = self.has_raw_values && is_named_like_text;
        if is_text(&new) && !is_text(&old) && !may_be_own {
            return Err(refusal(path, "a binary file with text"));
        }
        // A view whose bytes can be read back loses nothing if it is written again.
        let is_unchanged = old == new && (old.len() as u64) < HEAD;
        if is_unchanged || !self.is_named_like_input(path) {
            return Ok(());
        }
        // Nothing tells an earlier repair from a recorded frame, and a broken frame need not look like Kafka's bytes.
        if self.has_implied_bytes && !old.is_empty() {
            return Err(refusal(
                path,
                "a file that has the same extension as an input and may be an original",
            ));
        }
        if !self.has_raw_values && !is_text(&new) && !is_text(&old) {
            return Ok(());
        }
        if view_in(&old).is_some_and(|view| view_in(&new) == Some(view)) {
            return Ok(());
        }
        // Nothing identifies a payload or a part of a message, but a list of values can be hex too.
        if has_kafka_bytes(&old) || (is_hex(&old) && !is_named_like_text) {
            return Err(refusal(
                path,
                "a file that contains Kafka data and has the same extension as an input",
            ));
        }
        Ok(())
    }

    fn is_named_like_input(&self, path: &Path) -> bool {
        let extension = path.extension().unwrap_or_default();
        self.inputs.iter().any(|input| input.extension().unwrap_or_default().eq_ignore_ascii_case(extension))
    }
}

/// The views of messages that have their bytes, and so can be read back like a dump.
#[derive(PartialEq, Eq)]
enum TextView {
    Page,
    Annotated,
}

/// The view that this program has written into a file, unless someone has added a dump to it.
fn view_in(head: &[u8]) -> Option<TextView> {
    let text = String::from_utf8_lossy(head);
    let is_dump = |line: &str| {
        line.starts_with("00000000")
            || line.starts_with("00 00")
            || !line.contains(' ') && is_hex(line.as_bytes())
    };
    if text.lines().any(is_dump) {
        return None;
    }
    // The title of a message follows its place in the input, or its error.
    let first = text.lines().find(|line| !line.is_empty())?;
    let is_title = |line: &str| line.contains(" on the wire") && line.contains(" byte");
    let begins_view = is_title(first)
        || ["-- ", "# -- ", "error: ", "# error: "].iter().any(|start| first.starts_with(start));
    let title = text.lines().find(|line| is_title(line))?;
    begins_view.then(|| if title.starts_with('#') { TextView::Annotated } else { TextView::Page })
}

/// Whether the start of a file has packets, messages or batches, in binary or in any notation.
fn has_kafka_bytes(head: &[u8]) -> bool {
    let catalogue = Catalogue::embedded();
    // The last line of a long text is truncated, which its notation may not allow.
    let lines = match head.iter().rposition(|byte| *byte == b'\n') {
        Some(end) if head.len() as u64 == HEAD => &head[..=end],
        _ => head,
    };
    match text::read(lines).map(|text| text.map(|text| text.content)) {
        Ok(Some(Content::Capture(_))) => true,
        Ok(Some(Content::Dumps(dumps))) => {
            let is_kafka = |dump: &Dump| !dump.needs_guess() || begins_with_messages(&catalogue, &dump.bytes);
            text::join(dumps).iter().any(is_kafka)
        }
        Ok(None) => begins_with_messages(&catalogue, head),
        Err(_) => false,
    }
}

/// Whether a text has only hex digits, and enough of them for the smallest frame.
fn is_hex(text: &[u8]) -> bool {
    const MIN_DIGITS: usize = 16;
    let mut letters = text.iter().filter(|byte| !byte.is_ascii_whitespace());
    letters.clone().count() >= MIN_DIGITS && letters.all(u8::is_ascii_hexdigit)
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
