//! The encoding of Protocol Buffers fields.
//!
//! A message consists of consecutive fields. Each starts with a tag, which is a varint: the lowest three bits
//! are the wire type, the others are the field number. The wire type determines the length of the value, but
//! not its exact type.

use super::primitive::{self, PrimitiveError};
use super::scalar::{Scalar, float32};

/// The wire type of a value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Wire {
    /// A varint of up to 64 bits.
    Varint,
    /// Eight bytes, little-endian.
    Fixed64,
    /// Bytes with a varint length prefix.
    Bytes,
    /// The start of a group: the fields up to its end are a nested message. Deprecated.
    GroupStart,
    /// The end of a group.
    GroupEnd,
    /// Four bytes, little-endian.
    Fixed32,
}

impl Wire {
    /// The name in the Protocol Buffers documentation.
    pub fn name(self) -> &'static str {
        match self {
            Wire::Varint => "varint",
            Wire::Fixed64 => "fixed64",
            Wire::Bytes => "bytes",
            Wire::GroupStart => "group start",
            Wire::GroupEnd => "group end",
            Wire::Fixed32 => "fixed32",
        }
    }
}

/// The part of a field before its value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Head {
    /// The field number.
    pub number: u32,
    /// The wire type of the value.
    pub wire: Wire,
    /// The length of the tag and of the length prefix, if there is one, in bytes.
    pub len: usize,
    /// The length of the value in bytes.
    pub value_len: u64,
}

/// An error while decoding a field.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FieldError {
    /// The input ends within the tag, the length prefix, or a varint value.
    Short,
    /// A varint is too long.
    TooLong,
    /// An invalid field number.
    Number,
    /// An invalid wire type.
    WireType,
}

impl From<nom::Err<PrimitiveError>> for FieldError {
    fn from(error: nom::Err<PrimitiveError>) -> FieldError {
        match error {
            nom::Err::Error(PrimitiveError::TooLong) => FieldError::TooLong,
            _ => FieldError::Short,
        }
    }
}

impl Head {
    /// Decodes the tag and the length prefix of a field. The value itself may be missing, unless it is a
    /// varint.
    ///
    /// # Errors
    /// Returns an error if the tag or the length prefix is invalid or truncated.
    pub fn read(input: &[u8]) -> Result<Head, FieldError> {
        let (rest, tag) = primitive::uvarlong(input)?;
        // Field numbers have up to 29 bits.
        let number = u32::try_from(tag >> 3).ok().filter(|number| (1..1 << 29).contains(number));
        let number = number.ok_or(FieldError::Number)?;
        let head =
            |wire, rest: &[u8], value_len| Head { number, wire, len: input.len() - rest.len(), value_len };
        match tag & 7 {
            0 => {
                let (after, _) = primitive::uvarlong(rest)?;
                Ok(head(Wire::Varint, rest, (rest.len() - after.len()) as u64))
            }
            1 => Ok(head(Wire::Fixed64, rest, 8)),
            2 => {
                let (rest, length) = primitive::uvarlong(rest)?;
                Ok(head(Wire::Bytes, rest, length))
            }
            3 => Ok(head(Wire::GroupStart, rest, 0)),
            4 => Ok(head(Wire::GroupEnd, rest, 0)),
            5 => Ok(head(Wire::Fixed32, rest, 4)),
            _ => Err(FieldError::WireType),
        }
    }
}

/// A value according to its wire type.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Value<'b> {
    /// A varint.
    Varint(u64),
    /// Eight bytes.
    Fixed64([u8; 8]),
    /// Any bytes.
    Bytes(&'b [u8]),
    /// Four bytes.
    Fixed32([u8; 4]),
}

impl<'b> Value<'b> {
    /// Interprets the value according to the type of its field. Names that are not scalar types are those of
    /// enums.
    pub fn typed(self, type_name: &str) -> Scalar<'b> {
        match (self, type_name) {
            (Value::Varint(bits), "bool") => Scalar::Bool(bits != 0),
            (Value::Varint(bits), "sint32" | "sint64") => Scalar::Int(primitive::zigzag(bits)),
            (Value::Varint(bits), "uint64" | "varint") => Scalar::Uint(bits),
            (Value::Varint(bits), "uint32") => Scalar::Uint((bits as u32).into()),
            (Value::Varint(bits), "int64") => Scalar::Int(bits as i64),
            (Value::Varint(bits), _) => Scalar::Int((bits as i32).into()),
            (Value::Fixed64(bytes), "double") => Scalar::Float(f64::from_le_bytes(bytes)),
            (Value::Fixed64(bytes), "sfixed64") => Scalar::Int(i64::from_le_bytes(bytes)),
            (Value::Fixed64(bytes), _) => Scalar::Uint(u64::from_le_bytes(bytes)),
            (Value::Fixed32(bytes), "float") => Scalar::Float(float32(f32::from_le_bytes(bytes))),
            (Value::Fixed32(bytes), "sfixed32") => Scalar::Int(i32::from_le_bytes(bytes).into()),
            (Value::Fixed32(bytes), _) => Scalar::Uint(u32::from_le_bytes(bytes).into()),
            (Value::Bytes(bytes), "string") => Scalar::Text(bytes),
            (Value::Bytes(bytes), _) => Scalar::Bytes(bytes),
        }
    }
}

/// Returns the field number and the value of the field at the start of `input`, or `None` if it is truncated,
/// invalid, or the start or end of a group.
pub fn field(input: &[u8]) -> Option<(u32, Value<'_>)> {
    let head = Head::read(input).ok()?;
    let value = input.get(head.len..head.len.checked_add(usize::try_from(head.value_len).ok()?)?)?;
    let value = match head.wire {
        Wire::Varint => Value::Varint(primitive::uvarlong(value).ok()?.1),
        Wire::Fixed64 => Value::Fixed64(value.try_into().ok()?),
        Wire::Bytes => Value::Bytes(value),
        Wire::Fixed32 => Value::Fixed32(value.try_into().ok()?),
        Wire::GroupStart | Wire::GroupEnd => return None,
    };
    Some((head.number, value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn heads_have_number_wire_type_and_length() {
        let head = |number, wire, len, value_len| Ok(Head { number, wire, len, value_len });
        assert_eq!(Head::read(&[0x08, 0x96, 0x01]), head(1, Wire::Varint, 1, 2));
        assert_eq!(Head::read(&[0x19]), head(3, Wire::Fixed64, 1, 8));
        assert_eq!(Head::read(&[0x82, 0x01, 0x80, 0x02]), head(16, Wire::Bytes, 4, 256));
        assert_eq!(Head::read(&[0x0d]), head(1, Wire::Fixed32, 1, 4));
        assert_eq!(Head::read(&[]), Err(FieldError::Short));
        assert_eq!(Head::read(&[0x08, 0x80]), Err(FieldError::Short));
        assert_eq!(Head::read(&[0x08, 0x80]), Err(FieldError::Short));
        assert_eq!(Head::read(&[0xff; 10]), Err(FieldError::TooLong));
        assert_eq!(Head::read(&[0x00, 0x00]), Err(FieldError::Number));
        assert_eq!(Head::read(&[0x0b]), head(1, Wire::GroupStart, 1, 0));
        assert_eq!(Head::read(&[0x0e]), Err(FieldError::WireType));
    }

    #[test]
    fn fields_have_a_value() {
        assert_eq!(field(&[0x08, 0x96, 0x01]), Some((1, Value::Varint(150))));
        assert_eq!(field(&[0x12, 0x02, b'h', b'i']), Some((2, Value::Bytes(b"hi"))));
        assert_eq!(field(&[0x12, 0x03, b'h', b'i']), None);
        let huge = [0x12, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01];
        assert_eq!(field(&huge), None);
    }
}
