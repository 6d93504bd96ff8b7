//! JSON as text, with brackets, commas and quotes.

use std::io::{self, Write};

use base64::display::Base64Display;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};

use crate::protocol::codec::scalar::Scalar;
use crate::protocol::codec::text;
use crate::protocol::layout::Field;
use crate::support::escape;

/// Writes JSON without white space. The caller is responsible for matching brackets and for the positions of
/// keys.
pub struct JsonText<W> {
    out: W,
    /// Whether the next item is the first in its brackets or the value of a key, and therefore needs no
    /// comma.
    fresh: bool,
}

impl<W: Write> JsonText<W> {
    pub fn new(out: W) -> JsonText<W> {
        JsonText { out, fresh: true }
    }

    /// Writes a comma if necessary. The caller then writes the value.
    #[inline]
    pub fn value(&mut self) -> io::Result<&mut W> {
        if !self.fresh {
            self.out.write_all(b",")?;
        }
        self.fresh = false;
        Ok(&mut self.out)
    }

    #[inline]
    pub fn open(&mut self, bracket: u8) -> io::Result<()> {
        self.value()?.write_all(&[bracket])?;
        self.fresh = true;
        Ok(())
    }

    #[inline]
    pub fn close(&mut self, bracket: u8) -> io::Result<()> {
        self.fresh = false;
        self.out.write_all(&[bracket])
    }

    pub fn end_line(&mut self) -> io::Result<()> {
        self.fresh = true;
        self.out.write_all(b"\n")
    }

    /// Writes the name that a field has in Kafka's JSON.
    #[inline]
    pub fn field_key(&mut self, field: &Field) -> io::Result<()> {
        let without_comma = std::mem::replace(&mut self.fresh, true);
        self.out.write_all(&field.json_key()[usize::from(without_comma)..])
    }

    // For a literal, the check and the copy then happen at compile time.
    #[inline(always)]
    pub fn key(&mut self, name: &str) -> io::Result<()> {
        if !escape::is_plain_json(name) {
            return self.escaped_key(name);
        }
        self.value()?.write_all(b"\"")?;
        self.out.write_all(name.as_bytes())?;
        self.fresh = true;
        self.out.write_all(b"\":")
    }

    #[cold]
    fn escaped_key(&mut self, name: &str) -> io::Result<()> {
        self.string(name)?;
        self.fresh = true;
        self.out.write_all(b":")
    }

    pub fn null(&mut self) -> io::Result<()> {
        self.value()?.write_all(b"null")
    }

    pub fn bool(&mut self, value: bool) -> io::Result<()> {
        self.value()?.write_all(if value { b"true" } else { b"false" })
    }

    pub fn int(&mut self, value: i64) -> io::Result<()> {
        let out = self.value()?;
        // Most numbers are short, and a copy of a known length needs no call.
        match u8::try_from(value) {
            Ok(digit @ ..10) => out.write_all(&[b'0' + digit]),
            Ok(digits @ ..100) => out.write_all(&[b'0' + digits / 10, b'0' + digits % 10]),
            _ => out.write_all(itoa::Buffer::new().format(value).as_bytes()),
        }
    }

    /// Writes an unsigned integer.
    pub fn unsigned(&mut self, value: u64) -> io::Result<()> {
        self.value()?.write_all(itoa::Buffer::new().format(value).as_bytes())
    }

    /// Writes an integer, or null.
    pub fn optional_int(&mut self, value: Option<impl Into<i64>>) -> io::Result<()> {
        match value {
            Some(value) => self.int(value.into()),
            None => self.null(),
        }
    }

    /// Writes a float64. Values without a JSON number are strings, as in Kafka. A NaN with a payload has no
    /// such string, and is written as bytes.
    pub fn float(&mut self, value: f64) -> io::Result<()> {
        if value.is_finite() {
            return Ok(serde_json::to_writer(self.value()?, &value)?);
        }
        match value {
            f64::INFINITY => self.string("Infinity"),
            f64::NEG_INFINITY => self.string("-Infinity"),
            _ if value.to_bits() == f64::NAN.to_bits() => self.string("NaN"),
            _ => self.base64_object(&value.to_be_bytes()),
        }
    }

    pub fn string(&mut self, text: &str) -> io::Result<()> {
        escape::write_json_string(self.value()?, text)
    }

    /// Writes a string, or null.
    pub fn optional_string(&mut self, text: Option<&str>) -> io::Result<()> {
        match text {
            Some(text) => self.string(text),
            None => self.null(),
        }
    }

    /// Writes a string, or its bytes in base64 if it is not valid UTF-8.
    pub fn text(&mut self, bytes: &[u8]) -> io::Result<()> {
        match text::utf8(bytes) {
            Some(text) => self.string(text),
            None => self.base64_object(bytes),
        }
    }

    /// Writes a scalar.
    pub fn scalar(&mut self, value: Scalar<'_>) -> io::Result<()> {
        match value {
            Scalar::Null => self.null(),
            Scalar::Bool(value) => self.bool(value),
            Scalar::Int(value) => self.int(value),
            Scalar::Uint(value) => self.unsigned(value),
            Scalar::Float(value) => self.float(value),
            Scalar::Text(bytes) => self.text(bytes),
            Scalar::Bytes(bytes) => self.base64(bytes),
        }
    }

    fn base64_object(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.open(b'{')?;
        self.key("base64")?;
        self.base64(bytes)?;
        self.close(b'}')
    }

    /// Writes a placeholder for a hidden value, with its length in bytes.
    pub fn hidden(&mut self, bytes: usize) -> io::Result<()> {
        self.open(b'{')?;
        self.key("hidden")?;
        self.int(bytes as i64)?;
        self.close(b'}')
    }

    /// Writes bytes in base64 as Jackson does: the standard alphabet, with padding.
    pub fn base64(&mut self, bytes: &[u8]) -> io::Result<()> {
        write!(self.value()?, "\"{}\"", Base64Display::new(bytes, &STANDARD))
    }

    pub fn uuid(&mut self, bytes: &[u8]) -> io::Result<()> {
        write!(self.value()?, "\"{}\"", Base64Display::new(bytes, &URL_SAFE_NO_PAD))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commas_stand_between_values_only() {
        let mut out = Vec::new();
        let mut json = JsonText::new(&mut out);
        json.open(b'{').unwrap();
        json.key("a").unwrap();
        json.open(b'[').unwrap();
        json.int(-1).unwrap();
        json.null().unwrap();
        json.open(b'{').unwrap();
        json.close(b'}').unwrap();
        json.close(b']').unwrap();
        json.key("b\n\"").unwrap();
        json.bool(true).unwrap();
        json.close(b'}').unwrap();
        json.end_line().unwrap();
        assert_eq!(out, b"{\"a\":[-1,null,{}],\"b\\n\\\"\":true}\n");
    }

    #[test]
    fn every_float_and_every_string_has_a_form_of_its_own() {
        let mut out = Vec::new();
        let mut json = JsonText::new(&mut out);
        let odd_nan = f64::from_bits(0x7ff8_0000_0000_0001);
        for float in [0.1, -0.0, f64::INFINITY, f64::NEG_INFINITY, f64::NAN, odd_nan] {
            json.float(float).unwrap();
        }
        json.text("a\u{1}\u{2028}é".as_bytes()).unwrap();
        json.text(b"\xff\xfe").unwrap();
        let expected = "0.1,-0.0,\"Infinity\",\"-Infinity\",\"NaN\",{\"base64\":\"f/gAAAAAAAE=\"},\
                        \"a\\u0001\\u2028é\",{\"base64\":\"//4=\"}";
        assert_eq!(String::from_utf8(out).unwrap(), expected);
    }
}
