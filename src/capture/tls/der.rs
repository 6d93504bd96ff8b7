//! As much of DER (X.690) as it takes to show the subject, the names and the expiry of a certificate. Nothing is
//! verified with it.

use std::fmt::Write;

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use nom::bytes::complete::take;
use nom::number::complete::be_u8;
use nom::{IResult, Parser};

pub(super) const OBJECT_IDENTIFIER: u8 = 0x06;
const UTF8_STRING: u8 = 0x0c;
const PRINTABLE_STRING: u8 = 0x13;
const TELETEX_STRING: u8 = 0x14;
const IA5_STRING: u8 = 0x16;
const UTC_TIME: u8 = 0x17;
const GENERALIZED_TIME: u8 = 0x18;
pub(super) const SEQUENCE: u8 = 0x30;
const SET: u8 = 0x31;

/// The attributes of names that are not written as numbers (RFC 4514, section 3, and RFC 5280, appendix A).
const ATTRIBUTES: [(&str, &str); 14] = [
    ("2.5.4.3", "CN"),
    ("2.5.4.4", "SN"),
    ("2.5.4.5", "SERIALNUMBER"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("2.5.4.12", "TITLE"),
    ("2.5.4.42", "GIVENNAME"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
    ("1.2.840.113549.1.9.1", "EMAILADDRESS"),
];

/// A tag, a length and the content.
pub(super) struct Element<'b> {
    tag: u8,
    pub content: &'b [u8],
    /// All of its bytes.
    encoded: &'b [u8],
}

impl<'b> Element<'b> {
    /// The content, if it has this tag.
    pub fn content_if(&self, tag: u8) -> Option<&'b [u8]> {
        (self.tag == tag).then_some(self.content)
    }

    /// Its value if it is a time (RFC 5280, section 4.1.2.5).
    pub fn time(&self) -> Option<Timestamp> {
        let text = str::from_utf8(self.content).ok()?;
        let century = match self.tag {
            GENERALIZED_TIME => "",
            UTC_TIME if text < "50" => "20",
            UTC_TIME => "19",
            _ => return None,
        };
        // ISO 8601 allows the same digits, with a T between date and time.
        let digits = format!("{century}{}", text.strip_suffix('Z')?);
        let (date, time) = digits.split_at_checked(8)?;
        Offset::UTC.to_timestamp(format!("{date}T{time}").parse::<DateTime>().ok()?).ok()
    }
}

/// The elements that follow each other in `bytes`, up to the first that is incomplete.
pub(super) fn elements(mut bytes: &[u8]) -> impl Iterator<Item = Element<'_>> {
    std::iter::from_fn(move || {
        let (rest, element) = element(bytes).ok()?;
        bytes = rest;
        Some(element)
    })
}

/// The content of a Name as text (RFC 4514), in which the last part comes first.
pub(super) fn distinguished_name(name: &[u8]) -> Option<String> {
    let mut parts = Vec::new();
    for part in elements(name) {
        let mut attributes = Vec::new();
        for pair in elements(part.content_if(SET)?) {
            attributes.push(attribute(pair.content_if(SEQUENCE)?)?);
        }
        parts.push(attributes.join("+"));
    }
    parts.reverse();
    Some(parts.join(","))
}

fn element(bytes: &[u8]) -> IResult<&[u8], Element<'_>> {
    let (rest, (tag, first)) = (be_u8, be_u8).parse(bytes)?;
    // From 128 on, the first byte of a length only says how many others there are.
    let (rest, length) = match first.checked_sub(0x80) {
        None => (rest, usize::from(first)),
        Some(count) => {
            let (rest, digits) = take(count).parse(rest)?;
            (rest, digits.iter().fold(0_usize, |sum, digit| sum.saturating_mul(256) | usize::from(*digit)))
        }
    };
    let (rest, content) = take(length).parse(rest)?;
    Ok((rest, Element { tag, content, encoded: &bytes[..bytes.len() - rest.len()] }))
}

/// An attribute as `CN=name`, or as `2.5.4.99=#0c0161` if its type or the encoding of its value is unusual.
fn attribute(pair: &[u8]) -> Option<String> {
    let mut pair = elements(pair);
    let identifier = object_identifier(pair.next()?.content_if(OBJECT_IDENTIFIER)?)?;
    let value = pair.next()?;
    if let Some((_, name)) = ATTRIBUTES.iter().find(|(known, _)| *known == identifier)
        && matches!(value.tag, UTF8_STRING | PRINTABLE_STRING | TELETEX_STRING | IA5_STRING)
        && let Ok(text) = str::from_utf8(value.content)
    {
        return Some(format!("{name}={}", escaped(text)));
    }
    let mut text = format!("{identifier}=#");
    for byte in value.encoded {
        write!(text, "{byte:02x}").ok()?;
    }
    Some(text)
}

/// An object identifier with dots.
fn object_identifier(content: &[u8]) -> Option<String> {
    let mut text = String::new();
    let mut number = 0_u128;
    for byte in content {
        number = number.checked_mul(128)? | u128::from(byte & 0x7f);
        if byte & 0x80 != 0 {
            continue;
        }
        if text.is_empty() {
            // The first two numbers share one.
            let first = (number / 40).min(2);
            write!(text, "{first}.{}", number - 40 * first).ok()?;
        } else {
            write!(text, ".{number}").ok()?;
        }
        number = 0;
    }
    Some(text)
}

/// The value of an attribute, such that it cannot be taken for several (RFC 4514, section 2.4).
fn escaped(value: &str) -> String {
    let mut text = String::new();
    for (at, letter) in value.char_indices() {
        let is_special = match letter {
            '"' | '+' | ',' | ';' | '<' | '>' | '\\' => true,
            '#' => at == 0,
            ' ' => at == 0 || at + 1 == value.len(),
            _ => false,
        };
        if is_special {
            text.push('\\');
        }
        text.push(letter);
    }
    text
}
