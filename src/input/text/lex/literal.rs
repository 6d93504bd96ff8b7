//! The pieces of a text that have a value, and how each is tied to the one before it.

use super::numbers::Numbers;
use crate::input::text::place::PlacedError;
use crate::input::text::wholeness::begins_request;

/// A list of numbers, rows of hex, a string, or something else in the place of one.
#[derive(Debug)]
pub struct Literal {
    pub at: usize,
    /// The position of its end.
    pub end: usize,
    pub value: Value,
    pub link: Link,
    /// Whether it may be bytes by itself. Others, such as a single number or a plain string, only count beside one
    /// that is.
    pub is_anchor: bool,
    /// Whether the syntax says that it is bytes: a type, a prefix, an escape or the name of a function.
    pub is_marked: bool,
    /// What is lost or uncertain in it.
    pub notes: Vec<PlacedError>,
}

#[derive(Debug)]
pub enum Value {
    /// Numbers in brackets or between commas.
    List(Box<Numbers>),
    /// Numbers between spaces.
    Rows(Box<Numbers>),
    /// A string that stands for its characters and escapes.
    String(Vec<u8>),
    /// Hex in a string, or base64, with the name of that notation.
    Encoded(Vec<u8>, &'static str),
    /// A string with an error, and the bytes that could be read.
    Invalid(Vec<u8>, PlacedError),
    /// A variable, a call or a calculation.
    Unknown,
    /// Dots in the place of bytes.
    Omission,
}

/// The relation of a literal to the one before it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Link {
    /// The syntax joins them: an operator, a comma in a list, or a method that appends.
    Joined,
    /// They are elements of a tuple, which may be pieces of the same bytes or different things.
    Listed,
    /// They have nothing to do with each other.
    Apart,
}

impl Literal {
    pub fn new(at: usize, value: Value) -> Literal {
        Literal {
            at,
            end: at,
            value,
            link: Link::Apart,
            is_anchor: false,
            is_marked: false,
            notes: Vec::new(),
        }
    }

    pub fn begins_request(&self) -> bool {
        match &self.value {
            Value::List(numbers) | Value::Rows(numbers) => numbers.begins_request(),
            _ => begins_request(self.bytes()),
        }
    }

    /// Whether it begins as messages do, but is not exactly one frame.
    pub fn is_part_of_message(&self) -> bool {
        let bytes = self.bytes();
        let is_frame = bytes
            .split_first_chunk()
            .is_some_and(|(size, rest)| u32::from_be_bytes(*size) as usize == rest.len() && !rest.is_empty());
        self.is_anchor && bytes.starts_with(&[0]) && !is_frame
    }

    /// The bytes so far. Those of numbers may still change their base.
    pub fn bytes(&self) -> &[u8] {
        match &self.value {
            Value::List(numbers) | Value::Rows(numbers) => numbers.bytes(),
            Value::String(bytes) | Value::Encoded(bytes, _) | Value::Invalid(bytes, _) => bytes,
            Value::Unknown | Value::Omission => &[],
        }
    }
}
