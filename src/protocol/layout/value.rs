//! Values without their encoding: the input of the encoder, and the content of a tree when its encoding does
//! not matter.

use super::compiled::Op;

/// The value of a field or element.
#[derive(Clone, PartialEq, Debug)]
pub enum Value {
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
    /// The content of a string (normally UTF-8), bytes or records field.
    Bytes(Vec<u8>),
    /// The elements of an array.
    Array(Vec<Value>),
    /// A structure.
    Struct(Struct),
}

/// The values of a structure's fields.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Struct {
    /// One value for each of the structure's steps, in their order.
    pub fields: Vec<Value>,
    /// The tagged fields that are present, in wire order.
    pub tagged: Vec<(u32, TaggedValue)>,
}

/// Creates the values of fields, converting each with `Into<Value>`.
///
/// ```
/// use kdissect::values;
/// use kdissect::protocol::layout::value::Value;
///
/// let expected = [Value::Bytes(b"orders".to_vec()), Value::Int(-1), Value::Null];
/// assert_eq!(values!["orders", -1, Value::Null], expected);
/// ```
#[macro_export]
macro_rules! values {
    ($($value:expr),* $(,)?) => {
        vec![$($crate::protocol::layout::value::Value::from($value)),*]
    };
}

macro_rules! from {
    ($($from:ty, $value:ident => $as:expr;)*) => {
        $(impl From<$from> for Value {
            fn from($value: $from) -> Value {
                $as
            }
        })*
    };
}

from! {
    bool, flag => Value::Bool(flag);
    i64, number => Value::Int(number);
    f64, number => Value::Float(number);
    [u8; 16], uuid => Value::Uuid(uuid);
    Vec<u8>, bytes => Value::Bytes(bytes);
    &[u8], bytes => Value::Bytes(bytes.to_vec());
    &str, text => Value::Bytes(text.into());
    String, text => Value::Bytes(text.into());
    Vec<Value>, elements => Value::Array(elements);
    Struct, fields => Value::Struct(fields);
}

/// Converts `None` to null.
impl<T: Into<Value>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Value {
        value.map_or(Value::Null, Into::into)
    }
}

/// Collects an array.
impl<T: Into<Value>> FromIterator<T> for Value {
    fn from_iter<I: IntoIterator<Item = T>>(elements: I) -> Value {
        Value::Array(elements.into_iter().map(Into::into).collect())
    }
}

/// Creates a structure without tagged fields.
impl From<Vec<Value>> for Struct {
    fn from(fields: Vec<Value>) -> Struct {
        Struct { fields, tagged: Vec::new() }
    }
}

/// The value of a tagged field.
#[derive(Clone, PartialEq, Debug)]
pub enum TaggedValue {
    /// The value of a tag that the definition has in this version.
    Known(Value),
    /// The bytes of any other tag.
    Unknown(Vec<u8>),
}

/// Returns the name of a step's type, for errors about values that do not fit it.
pub(crate) fn type_word(op: Op) -> &'static str {
    match op {
        Op::Bool => "bool",
        Op::Int8 => "int8",
        Op::Int16 => "int16",
        Op::Uint16 => "uint16",
        Op::Int32 => "int32",
        Op::Uint32 => "uint32",
        Op::Int64 => "int64",
        Op::Float64 => "float64",
        Op::Uuid => "uuid",
        Op::String => "string",
        Op::Bytes => "bytes",
        Op::Records => "records",
        Op::Struct => "struct",
        Op::Array => "array",
    }
}
