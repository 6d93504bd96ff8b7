//! Values that have been read from a message, with their types, and copies of them that outlive the message.

mod placed;
mod types;

use std::net::SocketAddr;
use std::ops::Range;

pub(crate) use placed::PlacedValues;
pub(crate) use types::{Symbols, Type, Unit};

/// A number of a message or of an expression.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Number {
    Integer(i64),
    /// An integer above the range of an i64, as ids often are.
    Unsigned(u64),
    Float(f64),
}

impl Number {
    /// Its exact value, if it is an integer.
    pub fn whole(self) -> Option<i128> {
        match self {
            Number::Integer(number) => Some(number.into()),
            Number::Unsigned(number) => Some(number.into()),
            Number::Float(_) => None,
        }
    }

    /// The nearest float.
    pub fn rounded(self) -> f64 {
        match self {
            Number::Integer(number) => number as f64,
            Number::Unsigned(number) => number as f64,
            Number::Float(number) => number,
        }
    }

    /// Compares integers exactly, and other numbers as floats.
    pub fn compare(self, other: Number) -> Option<std::cmp::Ordering> {
        match self.whole().zip(other.whole()) {
            Some((own, other)) => Some(own.cmp(&other)),
            None => self.rounded().partial_cmp(&other.rounded()),
        }
    }
}

/// A value of a message, or the reason why there is none.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Datum<'d> {
    /// The property does not apply, as a latency to a request.
    Absent,
    /// The message says that it is null.
    Null,
    Bool(bool),
    Integer(i64),
    Float(f64),
    /// A string, bytes or a uuid.
    Bytes(&'d [u8]),
    /// A decimal, a time or a value of an enum, as a number and in its notation.
    Logical(Number, &'d str),
    Endpoint(SocketAddr),
    /// Something that consists of values, with its text if it is JSON. Its content is not compared.
    Structure(&'d str),
    /// A secret of `len` bytes. The bytes `before` the secret part can be compared, such as a user name.
    Hidden {
        len: usize,
        before: &'d [u8],
    },
    /// A key or a value whose fields are unknown for lack of a schema.
    Undecoded {
        has_schema_id: bool,
    },
}

/// A datum with its type, which can differ between the APIs that have a field.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Value<'v> {
    pub datum: Datum<'v>,
    pub value_type: Type,
}

/// Receives values until it returns `true`.
pub(crate) type Accept<'a> = &'a mut dyn FnMut(Value<'_>) -> bool;

impl<'d> Datum<'d> {
    /// An integer, unless it is beyond the range of an i64.
    pub fn integer(number: impl TryInto<i64>) -> Option<Datum<'d>> {
        number.try_into().ok().map(Datum::Integer)
    }

    pub fn text(text: &'d str) -> Datum<'d> {
        Datum::Bytes(text.as_bytes())
    }

    /// Whether it is a value, and not only the reason why there is none.
    pub fn is_present(self) -> bool {
        !matches!(self, Datum::Absent | Datum::Undecoded { .. })
    }

    fn bytes(self) -> &'d [u8] {
        match self {
            Datum::Bytes(bytes) | Datum::Hidden { before: bytes, .. } => bytes,
            Datum::Logical(_, text) | Datum::Structure(text) => text.as_bytes(),
            _ => &[],
        }
    }

    /// The same with its [bytes](Datum::bytes) in another place.
    fn with_bytes<'o>(self, bytes: &'o [u8]) -> Datum<'o> {
        let text = || std::str::from_utf8(bytes).unwrap_or_default();
        match self {
            Datum::Absent => Datum::Absent,
            Datum::Null => Datum::Null,
            Datum::Bool(value) => Datum::Bool(value),
            Datum::Integer(value) => Datum::Integer(value),
            Datum::Float(value) => Datum::Float(value),
            Datum::Bytes(_) => Datum::Bytes(bytes),
            Datum::Logical(number, _) => Datum::Logical(number, text()),
            Datum::Endpoint(end) => Datum::Endpoint(end),
            Datum::Structure(_) => Datum::Structure(text()),
            Datum::Hidden { len, .. } => Datum::Hidden { len, before: bytes },
            Datum::Undecoded { has_schema_id } => Datum::Undecoded { has_schema_id },
        }
    }
}

/// Copies of the values of a column.
#[derive(Clone, Default, Debug)]
pub struct Values {
    copies: Vec<Copied>,
    bytes: Vec<u8>,
}

/// A value, with the place of its bytes.
#[derive(Clone, Debug)]
struct Copied {
    value: Value<'static>,
    bytes: Range<usize>,
}

impl Values {
    pub(crate) fn push(&mut self, Value { datum, value_type }: Value<'_>) {
        let start = self.bytes.len();
        self.bytes.extend_from_slice(datum.bytes());
        let value = Value { datum: datum.with_bytes(&[]), value_type };
        self.copies.push(Copied { value, bytes: start..self.bytes.len() });
    }

    /// Removes all values, and keeps the memory.
    pub(crate) fn clear(&mut self) {
        self.copies.clear();
        self.bytes.clear();
    }

    /// All values, and the reasons for those that are missing.
    pub(crate) fn iter(&self) -> impl Iterator<Item = Value<'_>> {
        (0..self.copies.len()).map(|index| self.get(index))
    }

    /// The value that was pushed after this number of others.
    fn get(&self, index: usize) -> Value<'_> {
        let Copied { value, bytes } = &self.copies[index];
        Value { datum: value.datum.with_bytes(&self.bytes[bytes.clone()]), value_type: value.value_type }
    }

    /// The values that are [present](Datum::is_present).
    pub(crate) fn present(&self) -> impl Iterator<Item = Value<'_>> {
        self.iter().filter(|value| value.datum.is_present())
    }

    /// The memory that a clone takes, in bytes.
    pub fn memory(&self) -> usize {
        size_of::<Values>() + self.copies.len() * size_of::<Copied>() + self.bytes.len()
    }
}
