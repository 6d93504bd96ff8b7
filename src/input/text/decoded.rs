//! Decoded text.

use super::TextError;
use super::directions::Directions;
use super::place::PlacedError;
use super::wholeness::{begins_request, frames, is_whole};
use crate::input::log::content::is_segment;

/// The name of the plainest notation.
pub const HEX: &str = "hex";

/// The bytes that a text represents.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Decoded {
    /// The bytes.
    pub content: Content,
    /// Notes on omitted bytes, with their positions.
    pub notes: Vec<TextError>,
    /// Whether it is a log, for which the packets of the capture are made up.
    pub is_log: bool,
}

impl Decoded {
    /// Bytes that are all of a text.
    pub fn of_bytes(bytes: Vec<u8>) -> Decoded {
        let dump = Dump { line: 1, last_line: 1, notation: HEX, bytes, ..Dump::default() };
        Decoded { content: Content::Dumps(vec![dump]), notes: Vec::new(), is_log: false }
    }

    /// Whether it is a log that has all that its client has logged.
    pub fn is_complete_log(&self) -> bool {
        self.is_log && !self.is_incomplete()
    }

    /// Whether a note is about bytes that are missing or left out, rather than only an explanation.
    pub fn is_incomplete(&self) -> bool {
        self.notes.iter().any(|note| note.is_loss)
    }
}

/// The kind of bytes in a text.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Content {
    /// Frames or parts of frames, with one entry for each dump, list or string.
    Dumps(Vec<Dump>),
    /// Packets with their IP headers, as a pcapng file.
    Capture(Vec<u8>),
}

/// The bytes of one dump, list or string.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Dump {
    /// The number of its first line, from 1.
    pub line: usize,
    /// The number of its last line.
    pub last_line: usize,
    /// The name of its notation, such as `a hex dump`.
    pub notation: &'static str,
    /// Its bytes.
    pub bytes: Vec<u8>,
    /// The offsets within them at which a line ends that may be a whole message.
    pub line_ends: Vec<usize>,
    /// Whether the end of the bytes is omitted in the text.
    pub is_cut: bool,
    /// Its role in a failed assertion, such as `expected` or `actual`.
    pub label: Option<&'static str>,
    /// The name of its format as for `--payload`, if the text shows it.
    pub payload: Option<&'static str>,
    /// Whether it may be a part of a stream, as a dump may. A constant is a message of its own.
    pub may_continue: bool,
    /// Whether the text says that it is from the middle of a message.
    pub is_excerpt: bool,
    /// Whether its first row has an offset in a file other than 0.
    pub starts_late: bool,
}

impl Dump {
    /// Says how the text was read, so that a user can tell a misreading from wrong bytes.
    pub fn reading(&self) -> String {
        let Dump { line, last_line, notation, .. } = self;
        let lines =
            if last_line > line { format!("lines {line} to {last_line}") } else { format!("line {line}") };
        let bytes = match self.bytes.len() {
            1 => "1 byte".to_owned(),
            count => format!("{count} bytes"),
        };
        format!("the text was read as {notation}: {bytes} in {lines}")
    }

    /// Whether it is neither frames, nor a request without its size field, nor batches.
    pub fn needs_guess(&self) -> bool {
        !(is_whole(&self.bytes) || begins_request(&self.bytes) || is_segment(&self.bytes))
    }

    /// Appends the dump that continues it.
    pub(super) fn append(&mut self, next: Dump) {
        let start = self.bytes.len();
        self.line_ends.push(start);
        self.line_ends.extend(next.line_ends.iter().map(|end| start + end));
        self.bytes.extend(next.bytes);
        self.last_line = self.last_line.max(next.last_line);
        if self.notation != next.notation {
            self.notation = MIXED;
        }
        self.is_cut = next.is_cut;
        self.may_continue = next.may_continue;
        self.label = None;
        self.payload = None;
    }
}

/// The name for bytes whose pieces have different notations.
pub(super) const MIXED: &str = "pieces in several notations";

/// Bytes with their position in the text.
#[derive(Default, Debug)]
pub(super) struct Found {
    pub at: usize,
    /// The position of their end, or any in their last line.
    pub end: usize,
    /// See [`Dump::notation`].
    pub notation: &'static str,
    pub bytes: Vec<u8>,
    /// See [`Dump::line_ends`].
    pub line_ends: Vec<usize>,
    /// The position at which the text omits the rest.
    pub cut: Option<usize>,
    /// The capture time of a packet.
    pub time: Option<u64>,
    /// Its role in a failed assertion.
    pub label: Option<&'static str>,
    /// See [`Dump::payload`].
    pub payload: Option<&'static str>,
    /// See [`Dump::may_continue`].
    pub may_continue: bool,
    /// See [`Dump::starts_late`].
    pub starts_late: bool,
    /// Whatever could be bytes in or around it, but is left out.
    pub notes: Vec<PlacedError>,
    /// Notes that only explain.
    pub remarks: Vec<PlacedError>,
}

impl Found {
    pub fn new(at: usize, bytes: Vec<u8>) -> Found {
        Found { at, end: at, notation: HEX, bytes, ..Found::default() }
    }

    /// Bytes that are all of a text.
    pub fn of_text(text: &str, notation: &'static str, bytes: Vec<u8>) -> Found {
        Found { end: text.len(), notation, ..Found::new(text.len() - text.trim_start().len(), bytes) }
    }

    /// Converts all positions to those in another text.
    pub fn relocate(&mut self, position: impl Fn(usize) -> usize) {
        self.at = position(self.at);
        self.end = position(self.end);
        self.cut = self.cut.map(&position);
        for note in self.notes.iter_mut().chain(&mut self.remarks) {
            note.at = position(note.at);
        }
    }

    /// The complete frames of all sides of a connection, and then the rest of each side.
    pub fn of_directions(text: &str, directions: &Directions) -> Vec<Found> {
        let parts =
            [&directions.frames[..]].into_iter().chain(directions.rests()).filter(|part| !part.is_empty());
        let found = |bytes: &[u8]| Found::of_text(text, "the sides of a connection", bytes.to_vec());
        parts.map(|bytes| Found { may_continue: true, ..found(bytes) }).collect()
    }
}

/// Joins dumps that continue in the next one. A client may, for example, log the size of a frame separately
/// from its content.
///
/// If all dumps are one stream of frames, that is the result. Otherwise a stream ends with each dump that ends
/// with a frame, since the streams are then named by their lines.
pub fn join(dumps: Vec<Dump>) -> Vec<Dump> {
    let mut streams: Vec<Dump> = Vec::new();
    let mut is_one_stream = true;
    // The number of bytes of the last stream that belong to complete frames.
    let mut whole = 0;
    for dump in dumps {
        let is_continued = streams.last().is_none_or(|last| continues(last, whole, &dump));
        is_one_stream &= is_continued;
        match streams.last_mut() {
            Some(last) if is_continued && whole < last.bytes.len() => last.append(dump),
            _ => {
                streams.push(dump);
                whole = 0;
            }
        }
        whole += streams.last().map_or(0, |last| frames(&last.bytes[whole..]).whole);
    }
    if is_one_stream { Vec::from_iter(concatenate(streams)) } else { streams }
}

/// Joins all dumps to one.
pub fn concatenate(dumps: Vec<Dump>) -> Option<Dump> {
    dumps.into_iter().reduce(|mut all, next| {
        all.append(next);
        all
    })
}

/// Whether a dump continues a stream, of which `whole` bytes are complete frames.
fn continues(stream: &Dump, whole: usize, next: &Dump) -> bool {
    let rest = &stream.bytes[whole..];
    let are_dumps = stream.may_continue && next.may_continue;
    // Bytes without a size field begin with an API key and a version, which make a large size.
    let begins_frame =
        |bytes: &[u8]| bytes.len() < 4 || (bytes.starts_with(&[0, 0]) && frames(bytes).missing.is_some());
    if stream.is_cut {
        false
    } else if rest.is_empty() {
        is_whole(&next.bytes) || (are_dumps && begins_frame(&next.bytes[frames(&next.bytes).whole..]))
    } else {
        let is_exact = frames(rest).missing == Some(next.bytes.len());
        let is_size = rest.len() == 4 && frames(rest).missing.is_some();
        let is_long = frames(rest).missing.is_some() && rest.len() > 1024;
        // A whole message can have as many bytes as a lost piece.
        (is_exact && is_size)
            || (!is_whole(&next.bytes)
                && (is_exact || is_size || (are_dumps && (begins_frame(rest) || is_long))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dumps_are_joined_where_one_goes_on() {
        let frame = [0, 0, 0, 4, 1, 2, 3, 4];
        let dump = |bytes: &[u8], is_cut| Dump {
            bytes: bytes.to_vec(),
            is_cut,
            may_continue: true,
            ..Dump::default()
        };
        let lengths = |dumps| join(dumps).iter().map(|stream| stream.bytes.len()).collect::<Vec<_>>();
        assert_eq!(lengths(vec![dump(&frame, false), dump(&frame, false)]), [16]);
        assert_eq!(
            lengths(vec![dump(&frame[..4], false), dump(&frame[4..], false), dump(&frame, false)]),
            [16]
        );
        assert_eq!(lengths(vec![dump(&frame[..6], false), dump(&frame, false)]), [6, 8]);
        assert_eq!(lengths(vec![dump(&frame[..6], true), dump(&frame[6..], false)]), [6, 2]);
    }
}
