//! Text files in the data directory. Each value is a leaf with its position in the file; the leaves cover the
//! file without gaps.

mod checkpoint;
mod json_object;
mod properties;

use std::ops::Range;

use super::TextKind;
use crate::protocol::decode::payload;
use crate::support::escape;
use crate::support::text_file::{self, ACCEPTED_ENCODINGS, InvalidText};

/// The maximum size of a text file in bytes. A broker with a million partitions writes less.
pub(crate) const MAX_TEXT_LEN: u64 = 64 << 20;

/// A text file.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Lines {
    /// The content in byte order.
    pub parts: Vec<TextPart>,
}

/// A piece of a text file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TextPart {
    /// A value.
    Leaf(Leaf),
    /// One of several lines with the same format.
    Entry(Vec<Leaf>),
    /// A diagnostic at this place.
    Diagnostic {
        /// The offset.
        at: usize,
        /// The expected and the actual content.
        text: String,
    },
    /// Undecoded bytes.
    Undecoded(Range<usize>),
}

/// A value, including the separator after it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Leaf {
    /// The byte range in the file.
    pub place: Range<usize>,
    /// The name.
    pub name: String,
    /// The value.
    pub value: Value,
    /// The documentation.
    pub doc: &'static str,
}

/// The value of a leaf.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Value {
    /// A number.
    Int(i64),
    /// A text.
    Text(String),
    /// JSON, unchanged.
    Json(String),
    /// A comment, which has no name.
    Comment(String),
}

impl Lines {
    /// Reads a file of a kind.
    pub fn read(kind: TextKind, bytes: &[u8]) -> Lines {
        if text_file::lacks_mark(bytes) {
            let mut lines = Lines::default();
            lines.wrong(0, InvalidText { line: 1 }.to_string());
            lines.undecoded(0..bytes.len());
            return lines;
        }
        // Without a valid encoding, the lines that can be read still are.
        let Some(text) = text_file::decode(bytes).ok().filter(|text| !text.is_empty()) else {
            return Lines::parse(kind, bytes);
        };
        let text = match kind {
            TextKind::QuorumState | TextKind::CleanShutdown => text_file::json(&text),
            _ => text_file::plain(&text),
        };
        let mut lines = Lines::parse(kind, text.as_bytes());
        if text.as_bytes() != bytes {
            text_file::to_file_offsets(bytes, &text, lines.offsets());
        }
        lines
    }

    fn offsets(&mut self) -> Vec<&mut usize> {
        let mut offsets = Vec::new();
        for part in &mut self.parts {
            match part {
                TextPart::Leaf(Leaf { place, .. }) | TextPart::Undecoded(place) => {
                    offsets.extend([&mut place.start, &mut place.end])
                }
                TextPart::Entry(leaves) => offsets
                    .extend(leaves.iter_mut().flat_map(|leaf| [&mut leaf.place.start, &mut leaf.place.end])),
                TextPart::Diagnostic { at, .. } => offsets.push(at),
            }
        }
        offsets
    }

    fn parse(kind: TextKind, bytes: &[u8]) -> Lines {
        let mut lines = Lines::default();
        match kind {
            TextKind::LeaderEpochs => checkpoint::read(&mut lines, bytes, &checkpoint::LEADER_EPOCHS),
            TextKind::Offsets => checkpoint::read(&mut lines, bytes, &checkpoint::OFFSETS),
            TextKind::PartitionMetadata => properties::read(&mut lines, bytes, &properties::PARTITION),
            TextKind::MetaProperties => properties::read(&mut lines, bytes, &properties::META),
            TextKind::QuorumState => json_object::read(&mut lines, bytes, &json_object::QUORUM_STATE),
            // Brokers before 3.7 only create the file.
            TextKind::CleanShutdown if bytes.is_empty() => {}
            TextKind::CleanShutdown => json_object::read(&mut lines, bytes, &json_object::CLEAN_SHUTDOWN),
        }
        lines
    }

    /// The diagnostics with their offsets.
    pub fn diagnostics(&self) -> impl Iterator<Item = (usize, &str)> {
        self.parts.iter().filter_map(|part| match part {
            TextPart::Diagnostic { at, text } => Some((*at, text.as_str())),
            _ => None,
        })
    }

    /// All leaves.
    pub fn leaves(&self) -> impl Iterator<Item = &Leaf> {
        self.parts.iter().flat_map(|part| match part {
            TextPart::Leaf(leaf) => std::slice::from_ref(leaf),
            TextPart::Entry(leaves) => leaves,
            _ => &[],
        })
    }

    fn leaf(&mut self, leaf: Leaf) {
        self.parts.push(TextPart::Leaf(leaf));
    }

    fn wrong(&mut self, at: usize, text: impl Into<String>) {
        self.parts.push(TextPart::Diagnostic { at, text: text.into() });
    }

    fn undecoded(&mut self, place: Range<usize>) {
        if !place.is_empty() {
            self.parts.push(TextPart::Undecoded(place));
        }
    }
}

/// A line: its range including the line break, and its text without it. `None` if the text is not UTF-8.
type Line<'l> = (Range<usize>, Option<&'l str>);

/// Returns the lines of a file. Each includes the white space after it, up to the next text, and the first one also
/// that before it.
fn lines(bytes: &[u8]) -> impl Iterator<Item = Line<'_>> {
    let mut start = 0;
    std::iter::from_fn(move || {
        let rest = bytes[start..].trim_ascii_start();
        let (line, rest) = rest.split_at(rest.iter().position(|byte| *byte == b'\n').unwrap_or(rest.len()));
        let place = start..bytes.len() - rest.trim_ascii_start().len();
        start = place.end;
        (!place.is_empty()).then(|| (place, str::from_utf8(line.trim_ascii_end()).ok()))
    })
}

/// Formats a line for an error message, shortened if it is long.
fn shown(text: Option<&str>) -> String {
    match text {
        None => format!("invalid UTF-8; {ACCEPTED_ENCODINGS}"),
        Some(text) if payload::may_have_secret(text.as_bytes()) => {
            "hidden, since it may contain a secret".to_owned()
        }
        Some(text) if text.chars().count() > 40 => {
            format!("{}…", escape::quoted(&text.chars().take(40).collect::<String>()))
        }
        Some(text) => escape::quoted(text),
    }
}
