//! The values of fields.

use std::fmt;

use crate::render::quoted::{byte_string, quoted};

/// The value of a field.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub enum Value<'m> {
    /// Null.
    Null,
    /// A bool.
    Bool(bool),
    /// An integer of any type.
    Int(i64),
    /// A float64.
    Float(f64),
    /// A uuid.
    Uuid([u8; 16]),
    /// A string.
    Text(&'m str),
    /// Bytes, or a string that is not UTF-8.
    Bytes(&'m [u8]),
    /// An array with this number of elements, which are its children.
    Array(usize),
    /// A structure, or another node with children.
    Struct,
}

impl fmt::Display for Value<'_> {
    /// Formats the value as in the object tree. Long strings and bytes are truncated.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = Vec::new();
        match self {
            Value::Null => return f.write_str("null"),
            Value::Bool(value) => return value.fmt(f),
            Value::Int(value) => return value.fmt(f),
            Value::Float(value) => return write!(f, "{value:?}"),
            Value::Array(1) => return f.write_str("1 element"),
            Value::Array(count) => return write!(f, "{count} elements"),
            Value::Struct => return f.write_str("struct"),
            Value::Uuid(uuid) => crate::render::message::value::uuid(&mut text, uuid),
            Value::Text(value) => quoted(&mut text, value.as_bytes(), f.alternate()),
            Value::Bytes(value) => byte_string(&mut text, value, f.alternate()),
        }
        f.write_str(&String::from_utf8_lossy(&text))
    }
}
