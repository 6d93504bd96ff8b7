//! The text of a value in its parts, such as `2 bytes`, ` 68 69`, `"hi"` and ` (int16 len=2)`.
//!
//! One writer serves all views. The text tree passes its buffer, at no cost. A view that leaves out or colors
//! some parts passes a [`ValueText`], and need not search the text for them.

use std::fmt;
use std::ops::{Deref, Range};

/// What a part of a value is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ValuePart {
    /// A number, a word or JSON, or words between other parts.
    Plain,
    /// A number of bytes.
    Size,
    /// Bytes in hex, each after a space.
    Hex,
    /// A string, in quotes.
    Quoted,
    /// What the value stands for, in parentheses.
    Meaning,
    /// How its length is encoded, in parentheses.
    Encoding,
}

impl ValuePart {
    #[inline(always)]
    fn delimiters(self) -> (&'static str, &'static str) {
        match self {
            ValuePart::Plain | ValuePart::Size | ValuePart::Hex => ("", ""),
            ValuePart::Quoted => ("\"", "\""),
            ValuePart::Meaning | ValuePart::Encoding => (" (", ")"),
        }
    }
}

/// Receives the parts of a value.
pub trait ValueSink {
    /// Appends a part. `write` appends its text without quotes or parentheses.
    fn part(&mut self, part: ValuePart, write: impl FnOnce(&mut Vec<u8>));

    /// Records that the value is truncated, and that only its encoding has its length.
    fn set_truncated(&mut self) {}

    /// Appends a plain part.
    #[inline]
    fn plain(&mut self, text: &str) {
        self.part(ValuePart::Plain, |out| out.extend_from_slice(text.as_bytes()));
    }
}

impl ValueSink for Vec<u8> {
    #[inline(always)]
    fn part(&mut self, part: ValuePart, write: impl FnOnce(&mut Vec<u8>)) {
        let (opening, closing) = part.delimiters();
        self.extend_from_slice(opening.as_bytes());
        write(self);
        self.extend_from_slice(closing.as_bytes());
    }
}

/// The text of a value, which knows its parts.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct ValueText {
    text: String,
    /// Each part with the place of its text, including its delimiters.
    parts: Vec<(ValuePart, Range<usize>)>,
    is_truncated: bool,
}

impl ValueSink for ValueText {
    fn part(&mut self, part: ValuePart, write: impl FnOnce(&mut Vec<u8>)) {
        let mut bytes = std::mem::take(&mut self.text).into_bytes();
        let start = bytes.len();
        bytes.part(part, write);
        self.text = String::from_utf8(bytes)
            .unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned());
        self.parts.push((part, start..self.text.len()));
    }

    fn set_truncated(&mut self) {
        self.is_truncated = true;
    }
}

impl ValueText {
    /// A value of one plain part.
    pub fn of(text: &str) -> ValueText {
        let mut value = ValueText::default();
        value.plain(text);
        value
    }

    /// Removes all parts, and keeps the memory.
    pub fn clear(&mut self) {
        self.text.clear();
        self.parts.clear();
        self.is_truncated = false;
    }

    /// Whether it is truncated, and only its encoding has its length.
    pub fn is_truncated(&self) -> bool {
        self.is_truncated
    }

    /// The place of the first such part, including its delimiters.
    pub fn place_of(&self, wanted: ValuePart) -> Option<Range<usize>> {
        self.parts.iter().find(|(part, _)| *part == wanted).map(|(_, place)| place.clone())
    }

    /// Splits the text before the first such part. The second half is empty if there is none.
    pub fn split_before(&self, part: ValuePart) -> (&str, &str) {
        self.text.split_at(self.place_of(part).map_or(self.text.len(), |place| place.start))
    }

    /// The parts, without their delimiters.
    pub fn parts(&self) -> impl Iterator<Item = (ValuePart, &str)> {
        self.parts.iter().map(|(part, place)| {
            let (opening, closing) = part.delimiters();
            (*part, &self.text[place.start + opening.len()..place.end - closing.len()])
        })
    }

    /// The value with another text for each part. `None` leaves the part out.
    pub fn map<'v, T: AsRef<str>>(&'v self, change: impl Fn(ValuePart, &'v str) -> Option<T>) -> ValueText {
        let mut changed = ValueText::default();
        self.map_into(&mut changed, change);
        changed
    }

    /// The same in the memory of another value, which it overwrites.
    pub fn map_into<'v, T: AsRef<str>>(
        &'v self,
        changed: &mut ValueText,
        change: impl Fn(ValuePart, &'v str) -> Option<T>,
    ) {
        changed.clear();
        changed.is_truncated = self.is_truncated;
        for (part, text) in self.parts() {
            if let Some(text) = change(part, text) {
                let ((opening, closing), start) = (part.delimiters(), changed.len());
                changed.text.extend([opening, text.as_ref(), closing]);
                changed.parts.push((part, start..changed.text.len()));
            }
        }
    }

    /// Removes the encoding, which is the last part.
    pub fn remove_encoding(&mut self) {
        if let Some((_, place)) = self.parts.pop_if(|(part, _)| *part == ValuePart::Encoding) {
            self.text.truncate(place.start);
        }
    }
}

impl Deref for ValueText {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for ValueText {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.pad(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::quoted::{byte_string, quoted};

    #[test]
    fn parts_are_known_without_searching_the_text() {
        let mut value = ValueText::default();
        quoted(&mut value, b"a (int16 len=1)", false);
        assert_eq!(value.split_before(ValuePart::Encoding), ("\"a (int16 len=1)\"", ""));

        value.clear();
        byte_string(&mut value, b"hi", false);
        value.part(ValuePart::Encoding, |out| out.extend_from_slice(b"int32 len=2"));
        assert_eq!(&*value, "2 bytes 68 69 \"hi\" (int32 len=2)");
        value.remove_encoding();
        assert_eq!(&*value.map(|part, text| (part != ValuePart::Hex).then_some(text)), "2 bytes \"hi\"");
    }
}
