//! What a schema for keys and values says about a field, in addition to its name, type and doc.

use std::ops::Range;
use std::sync::Arc;

use super::logical::{big_decimal, date_time, decimal};
use crate::protocol::codec::primitive;
use crate::protocol::codec::scalar::{Scalar, float32};
use crate::protocol::schema::spelling::dashed_uuid;

/// Details of a field in a schema for keys and values.
#[derive(Clone, Default, Debug)]
pub struct Detail {
    /// Whether the field can occur several times, each time with another element.
    pub repeated: bool,
    /// Whether it has entries with a key and a value.
    pub is_map: bool,
    /// Its encoding, for leaves of the kind [`Scalar`](crate::protocol::layout::Kind::Scalar).
    pub encoding: Encoding,
    /// Whether the number of the union's branch precedes the value.
    pub in_union: bool,
    /// The interpretation of its value.
    pub logical: Option<Logical>,
    /// The names of an enum's numbers, in ascending order.
    pub symbols: Symbols,
    /// The index of its oneof in the message.
    pub oneof: Option<i32>,
    /// Its value if it is not on the wire. Null stands for an empty message.
    pub default: Option<Scalar<'static>>,
    /// The fields of its message in the layout.
    pub members: Range<usize>,
    /// The single value that its message stands for.
    pub well_known: Option<WellKnown>,
}

/// Messages of Protocol Buffers that stand for a single value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WellKnown {
    /// `google.protobuf.Timestamp`.
    Timestamp,
    /// `google.type.Date`.
    Date,
    /// `confluent.type.Decimal`.
    Decimal,
    /// `google.protobuf.StringValue` and the like.
    Wrapper,
}

/// The numbers and names of an enum.
pub type Symbols = Arc<[(i64, Box<str>)]>;

/// The encoding of a scalar.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Encoding {
    /// No bytes.
    #[default]
    Null,
    /// One byte, 0 or 1.
    Bool,
    /// A zigzag varint of up to 32 bits.
    Int,
    /// A zigzag varint of up to 64 bits.
    Long,
    /// A varint of up to 64 bits with a signed value, which is not in zigzag encoding.
    Plain,
    /// The same, of which the lowest 32 bits count.
    Plain32,
    /// Four bytes, little-endian.
    Float,
    /// Eight bytes, little-endian.
    Double,
    /// Text after its length, a zigzag varint.
    Text,
    /// Bytes after their length, a zigzag varint.
    Bytes,
    /// This number of bytes.
    Fixed(u32),
    /// All remaining bytes.
    Rest,
}

/// The interpretation of a value: Avro's logical types, and the well-known types of Protocol Buffers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Logical {
    /// A decimal number with this scale.
    Decimal(u32),
    /// A decimal number that has its scale with it.
    BigDecimal,
    /// A UUID of 16 bytes.
    Uuid,
    /// Days since 1970.
    Date,
    /// The time of day.
    Time(Unit),
    /// The time since 1970 in UTC.
    Timestamp(Unit),
    /// The time since 1970 in an unspecified time zone.
    LocalTimestamp(Unit),
    /// Months, days and milliseconds.
    Duration,
}

/// The unit of a time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unit {
    Seconds,
    Millis,
    Micros,
    Nanos,
}

impl Unit {
    fn nanoseconds(self) -> i128 {
        match self {
            Unit::Seconds => 1_000_000_000,
            Unit::Millis => 1_000_000,
            Unit::Micros => 1000,
            Unit::Nanos => 1,
        }
    }
}

/// The parts of a scalar's bytes.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Parts<'b> {
    /// The number of the union's branch and its size in bytes.
    pub branch: Option<(i64, usize)>,
    /// The bytes of the value, including the length prefix.
    pub encoded: &'b [u8],
    /// The value.
    pub value: Scalar<'b>,
}

impl Detail {
    /// Reads the bytes of a leaf. Returns `None` if they are invalid, which the decoder has excluded.
    #[inline]
    pub fn read<'b>(&self, bytes: &'b [u8]) -> Option<Parts<'b>> {
        let (mut encoded, mut branch) = (bytes, None);
        if self.in_union {
            let (rest, number) = primitive::varlong(bytes).ok()?;
            (encoded, branch) = (rest, Some((number, bytes.len() - rest.len())));
        }
        let value = match self.encoding {
            Encoding::Null => Scalar::Null,
            Encoding::Bool => Scalar::Bool(*encoded.first()? != 0),
            Encoding::Int | Encoding::Long => Scalar::Int(primitive::varlong(encoded).ok()?.1),
            Encoding::Plain => Scalar::Int(primitive::uvarlong(encoded).ok()?.1 as i64),
            Encoding::Plain32 => Scalar::Int((primitive::uvarlong(encoded).ok()?.1 as i32).into()),
            Encoding::Float => Scalar::Float(float32(f32::from_le_bytes(encoded.try_into().ok()?))),
            Encoding::Double => Scalar::Float(f64::from_le_bytes(encoded.try_into().ok()?)),
            Encoding::Text => Scalar::Text(primitive::varlong(encoded).ok()?.0),
            Encoding::Bytes => Scalar::Bytes(primitive::varlong(encoded).ok()?.0),
            Encoding::Fixed(_) | Encoding::Rest => Scalar::Bytes(encoded),
        };
        Some(Parts { branch, encoded, value })
    }

    /// The name of an enum's number.
    pub fn symbol(&self, number: i64) -> Option<&str> {
        let found = self.symbols.binary_search_by_key(&number, |(number, _)| *number).ok()?;
        Some(&self.symbols[found].1)
    }

    /// The meaning of a value: the name of an enum's number, or a logical type in its usual notation.
    pub fn meaning(&self, value: Scalar<'_>) -> Option<String> {
        match (value, self.logical) {
            (Scalar::Int(number), None) if !self.symbols.is_empty() => {
                Some(self.symbol(number).unwrap_or("unknown").to_owned())
            }
            (Scalar::Int(number), Some(logical)) => time(number, logical),
            (Scalar::Bytes(bytes), Some(Logical::Decimal(scale))) => decimal(bytes, scale.into()),
            (Scalar::Bytes(bytes), Some(Logical::BigDecimal)) => big_decimal(bytes),
            (Scalar::Bytes(bytes), Some(Logical::Uuid)) => bytes.try_into().ok().map(dashed_uuid),
            (Scalar::Bytes(bytes), Some(Logical::Duration)) if bytes.len() == 12 => {
                let number = |at: usize| u32::from_le_bytes([0, 1, 2, 3].map(|index| bytes[at + index]));
                Some(format!("{} months, {} days, {} ms", number(0), number(4), number(8)))
            }
            _ => None,
        }
    }
}

/// A date or a time as in ISO 8601.
fn time(number: i64, logical: Logical) -> Option<String> {
    const DAY: i128 = 86_400_000_000_000;
    let number = i128::from(number);
    Some(match logical {
        Logical::Date => date_time(number * DAY)?.date().to_string(),
        Logical::Time(unit) if (0..DAY).contains(&(number * unit.nanoseconds())) => {
            date_time(number * unit.nanoseconds())?.time().to_string()
        }
        Logical::Timestamp(unit) => format!("{}Z", date_time(number * unit.nanoseconds())?),
        Logical::LocalTimestamp(unit) => date_time(number * unit.nanoseconds())?.to_string(),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logical_types_have_their_usual_notation() {
        fn meaning(value: Scalar<'_>, logical: Logical) -> Option<String> {
            Detail { logical: Some(logical), ..Detail::default() }.meaning(value)
        }
        let int = |number, logical| meaning(Scalar::Int(number), logical).unwrap_or_default();
        assert_eq!(int(19_675, Logical::Date), "2023-11-14");
        assert_eq!(int(2_932_896, Logical::Date), "9999-12-31");
        assert_eq!(int(-1, Logical::Date), "1969-12-31");
        assert_eq!(int(i64::MAX, Logical::Date), "");
        assert_eq!(int(80_000_123, Logical::Time(Unit::Millis)), "22:13:20.123");
        assert_eq!(int(86_400_000, Logical::Time(Unit::Millis)), "");
        assert_eq!(int(-1, Logical::Time(Unit::Micros)), "");
        assert_eq!(int(1_700_000_000_000, Logical::Timestamp(Unit::Millis)), "2023-11-14T22:13:20Z");
        assert_eq!(
            int(1_700_000_000_000_001, Logical::Timestamp(Unit::Micros)),
            "2023-11-14T22:13:20.000001Z"
        );
        assert_eq!(
            int(1_700_000_000_000_000_001, Logical::LocalTimestamp(Unit::Nanos)),
            "2023-11-14T22:13:20.000000001"
        );
        assert_eq!(int(i64::MIN, Logical::Timestamp(Unit::Seconds)), "");
        let bytes = |bytes: &[u8], logical| meaning(Scalar::Bytes(bytes), logical);
        assert_eq!(bytes(&[0x04, 0xd2], Logical::Decimal(2)).as_deref(), Some("12.34"));
        assert_eq!(
            bytes(&[0xab; 16], Logical::Uuid).as_deref(),
            Some("abababab-abab-abab-abab-abababababab")
        );
        assert_eq!(bytes(&[0xab; 15], Logical::Uuid), None);
        let duration = [1, 0, 0, 0, 2, 0, 0, 0, 0, 1, 0, 0];
        assert_eq!(bytes(&duration, Logical::Duration).as_deref(), Some("1 months, 2 days, 256 ms"));
    }

    #[test]
    fn scalars_are_read_after_the_branch_of_their_union() {
        let detail = Detail { encoding: Encoding::Text, in_union: true, ..Detail::default() };
        let parts = detail.read(b"\x02\x04hi").unwrap();
        assert_eq!((parts.branch, parts.value), (Some((1, 1)), Scalar::Text(b"hi")));
        let detail = Detail { encoding: Encoding::Float, ..Detail::default() };
        assert_eq!(detail.read(&0.1f32.to_le_bytes()).unwrap().value, Scalar::Float(0.1));
        assert_eq!(detail.read(b"abc"), None);
    }
}
