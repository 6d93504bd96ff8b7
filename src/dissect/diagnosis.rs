//! The cause of a malformed message, and its corrections.

use std::fmt;

use crate::capture::diagnosis::{self, Repair};
use crate::render::message::repair::Block;
use crate::render::{Theme, View};

/// The mistakes in a message. Without a known cause, the place at which decoding stopped.
///
/// `Display` and `Debug` both give the block with which the command line program opens the message, without colors and
/// with secrets concealed.
///
/// ```
/// // The length of the group is 16 instead of 6.
/// let bytes = b"\0\0\0\x1d\0\x0c\0\0\0\0\0\x2a\0\x02me\0\x10orders\0\0\0\x07\0\x03m-1";
/// let diagnosis = kdissect::dissect(bytes)?.diagnosis().unwrap();
/// assert_eq!(diagnosis.cause(), "the length of GroupId at 0x0010 is 16, but should be 6");
/// assert!(diagnosis.to_string().contains("^^^^^"));
/// kdissect::dissect(diagnosis.repaired().unwrap())?.assert_sound();
/// # Ok::<(), kdissect::Error>(())
/// ```
#[derive(Clone)]
pub struct Diagnosis {
    cause: String,
    block: String,
    suggestions: Vec<Suggestion>,
}

/// A message that the sender may have meant. Secrets in its bytes are not concealed.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Suggestion {
    /// Whether it is clearly ahead of all others. Otherwise it is a guess.
    pub is_sure: bool,
    /// The mistakes that it corrects.
    pub sentence: String,
    /// The corrected message, with its size field.
    pub bytes: Vec<u8>,
    /// The changes that turn the faulty bytes into those, in order and without overlaps.
    pub edits: Vec<Edit>,
}

/// A change of the bytes on the wire. Compressed records are replaced whole.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Edit {
    /// The offset in the faulty bytes, from the start of the message.
    pub offset: usize,
    /// The number of bytes to remove there.
    pub length: usize,
    /// The bytes to put in their place.
    pub replacement: Vec<u8>,
    /// The reason.
    pub sentence: String,
}

impl Diagnosis {
    pub(super) fn new(view: View<'_>, found: &diagnosis::Diagnosis) -> Option<Diagnosis> {
        let mut block = Vec::new();
        Block::of(view.with_diagnosis(Some(found)))?.write(&mut block, &Theme::plain()).ok()?;
        Some(Diagnosis {
            cause: found.cause(),
            block: String::from_utf8_lossy(block.trim_ascii_end()).into_owned(),
            suggestions: found.suggestions().map(Suggestion::new).collect(),
        })
    }

    /// The cause in one line.
    pub fn cause(&self) -> &str {
        &self.cause
    }

    /// The corrections with which the message is sound, the likeliest first.
    pub fn suggestions(&self) -> &[Suggestion] {
        &self.suggestions
    }

    /// The bytes that the sender meant, if these are sure.
    pub fn repaired(&self) -> Option<&[u8]> {
        self.suggestions.first().filter(|best| best.is_sure).map(|best| &best.bytes[..])
    }
}

impl Suggestion {
    fn new(repair: &Repair) -> Suggestion {
        let edits = repair.edits.iter().map(|edit| Edit {
            offset: edit.written.start,
            length: edit.written.len(),
            replacement: repair.replacement(edit, true).unwrap_or_default().to_vec(),
            sentence: edit.sentence.clone(),
        });
        let bytes = repair.repaired.bytes.clone();
        Suggestion { is_sure: repair.is_sure, sentence: repair.cause(), bytes, edits: edits.collect() }
    }
}

impl fmt::Display for Diagnosis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.block)
    }
}

impl fmt::Debug for Diagnosis {
    /// Begins with a line break, since a failed assertion prints it in the middle of a line.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "\n{self}")
    }
}

impl std::error::Error for Diagnosis {}

impl fmt::Debug for Suggestion {
    /// Leaves out the bytes, which may be secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut debug = f.debug_struct("Suggestion");
        debug.field("is_sure", &self.is_sure).field("edits", &self.edits).finish_non_exhaustive()
    }
}

impl fmt::Debug for Edit {
    /// Leaves out the replacement, which may be secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut debug = f.debug_struct("Edit");
        debug.field("offset", &self.offset).field("length", &self.length);
        debug.field("sentence", &self.sentence).finish_non_exhaustive()
    }
}
