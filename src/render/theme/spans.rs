//! Text with the roles of its spans, before it is fitted to a terminal and gets its colors.

use std::ops::{Deref, DerefMut, Range};

use super::Role;
use crate::support::value_text::{ValuePart, ValueSink};

/// The control sequence that begins or ends a style. It is padded, since a copy of a known length needs no call.
#[derive(Clone, Copy)]
pub struct Code {
    bytes: [u8; Code::LONGEST],
    len: usize,
}

impl Code {
    /// Enough for bold text in one of 256 colors on another.
    const LONGEST: usize = 24;

    pub(super) fn new(text: &str) -> Code {
        let mut bytes = [0; Code::LONGEST];
        bytes[..text.len()].copy_from_slice(text.as_bytes());
        Code { bytes, len: text.len() }
    }

    #[inline]
    fn append_to(&self, out: &mut Vec<u8>) {
        let end = out.len() + self.len;
        out.extend_from_slice(&self.bytes);
        out.truncate(end);
    }
}

/// A buffer to which text of a role can be appended. `code` is the control sequence of the theme.
pub trait Canvas {
    /// The buffer.
    fn bytes(&mut self) -> &mut Vec<u8>;

    /// Begins a span.
    fn open(&mut self, role: Role, code: &Code);

    /// Ends the span.
    fn close(&mut self, code: &Code);
}

/// Final output, for renderers that break their own lines.
impl Canvas for Vec<u8> {
    fn bytes(&mut self) -> &mut Vec<u8> {
        self
    }

    #[inline]
    fn open(&mut self, _: Role, code: &Code) {
        code.append_to(self);
    }

    #[inline]
    fn close(&mut self, code: &Code) {
        code.append_to(self);
    }
}

/// A piece of a line with its role.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Span {
    /// `None` for plain text.
    pub role: Option<Role>,
    /// The text.
    pub text: String,
}

impl Span {
    /// Creates a span.
    pub fn new(role: Option<Role>, text: &str) -> Span {
        Span { role, text: text.to_owned() }
    }
}

/// Lines of plain text, and the spans that have a role. Other text is appended as to a `Vec`.
#[derive(Clone, Default, Debug)]
pub struct Text {
    bytes: Vec<u8>,
    /// In ascending order, without overlaps.
    spans: Vec<(Range<usize>, Role)>,
    /// Whether it has control sequences instead of spans; see [`Theme::style_at_once`](super::Theme::style_at_once).
    pub(super) is_final: bool,
    /// In such a text, the sequence that has begun the last style.
    opening: Range<usize>,
}

impl Canvas for Text {
    fn bytes(&mut self) -> &mut Vec<u8> {
        &mut self.bytes
    }

    #[inline]
    fn open(&mut self, role: Role, code: &Code) {
        let start = self.bytes.len();
        if self.is_final {
            code.append_to(&mut self.bytes);
            self.opening = start..self.bytes.len();
        } else {
            self.spans.push((start..start, role));
        }
    }

    #[inline]
    fn close(&mut self, code: &Code) {
        if !self.is_final {
            if let Some((span, _)) = self.spans.last_mut() {
                span.end = self.bytes.len();
            }
        } else if self.bytes.len() == self.opening.end {
            // An empty span gets no style either.
            self.bytes.truncate(self.opening.start);
        } else {
            code.append_to(&mut self.bytes);
        }
    }
}

impl ValueSink for Text {
    #[inline(always)]
    fn part(&mut self, part: ValuePart, write: impl FnOnce(&mut Vec<u8>)) {
        self.bytes.part(part, write);
    }
}

impl Text {
    /// An empty text.
    pub fn new() -> Text {
        Text::default()
    }

    /// An empty text with memory for so many bytes.
    pub fn with_capacity(bytes: usize) -> Text {
        Text { bytes: Vec::with_capacity(bytes), ..Text::default() }
    }

    /// Removes everything, and keeps the memory.
    pub fn clear(&mut self) {
        self.bytes.clear();
        self.spans.clear();
    }

    /// Removes and returns the text from `at` on.
    pub fn split_off(&mut self, at: usize) -> Text {
        let mut rest = Text::new();
        rest.copy(self, at..self.len());
        self.bytes.truncate(at);
        self.spans.truncate(self.spans.partition_point(|(span, _)| span.start < at));
        if let Some((span, _)) = self.spans.last_mut() {
            span.end = span.end.min(at);
        }
        rest
    }

    /// Appends a part of another text, with its roles.
    #[inline]
    pub fn copy(&mut self, other: &Text, part: Range<usize>) {
        if other.spans.is_empty() {
            return self.bytes.extend_from_slice(&other.bytes[part]);
        }
        for (role, run) in other.runs(part) {
            let at = self.bytes.len();
            self.spans.extend(role.map(|role| (at..at + run.len(), role)));
            self.bytes.extend_from_slice(run);
        }
    }

    /// The pieces of a part of the text, each with its role if it has one.
    pub fn runs(&self, mut part: Range<usize>) -> impl Iterator<Item = (Option<Role>, &[u8])> {
        let first = self.spans.partition_point(|(span, _)| span.end <= part.start);
        let mut spans = self.spans[first..].iter().filter(|(span, _)| !span.is_empty()).peekable();
        std::iter::from_fn(move || {
            let (role, end) = match spans.next_if(|(span, _)| span.start <= part.start) {
                Some((span, role)) => (Some(*role), span.end),
                None => (None, spans.peek().map_or(part.end, |(span, _)| span.start)),
            };
            let run = part.start..end.min(part.end);
            part.start = run.end;
            (!run.is_empty()).then(|| (role, &self.bytes[run]))
        })
    }

    /// The ranges of the lines, without their line breaks.
    pub fn rows(&self) -> impl Iterator<Item = Range<usize>> {
        self.bytes.split_inclusive(|byte| *byte == b'\n').scan(0, |at, line| {
            let start = std::mem::replace(at, *at + line.len());
            Some(start..*at - usize::from(line.ends_with(b"\n")))
        })
    }
}

impl Deref for Text {
    type Target = Vec<u8>;

    #[inline]
    fn deref(&self) -> &Vec<u8> {
        &self.bytes
    }
}

impl DerefMut for Text {
    #[inline]
    fn deref_mut(&mut self) -> &mut Vec<u8> {
        &mut self.bytes
    }
}
