//! The primitive types of the protocol as nom parsers: big-endian integers, and the variable-length integers
//! that Kafka adopted from Protocol Buffers (KIP-482 for lengths and tags, KIP-98 for records).
//!
//! The input is always complete, so truncated input is an error and never a request for more data.

use nom::bytes::complete::take;
use nom::combinator::map;
use nom::error::{ErrorKind, ParseError};
use nom::{IResult, Parser};

/// The length of the longest string that Kafka reads, even if its length prefix is compact.
pub(crate) const LONGEST_STRING: usize = i16::MAX as usize;

/// The result of a parser: the remaining input and the value.
pub type Parsed<'i, T> = IResult<&'i [u8], T, PrimitiveError>;

/// An error while parsing a primitive. It has no details; the caller knows the offset and the required size.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PrimitiveError {
    /// The input ends within the value.
    Short,
    /// A variable-length integer has more bytes or bits than its type allows.
    TooLong,
    /// A value is not allowed, such as a length below -1.
    Invalid,
}

impl ParseError<&[u8]> for PrimitiveError {
    fn from_error_kind(_: &[u8], kind: ErrorKind) -> PrimitiveError {
        match kind {
            ErrorKind::Verify | ErrorKind::MapOpt => PrimitiveError::Invalid,
            _ => PrimitiveError::Short,
        }
    }

    fn append(_: &[u8], _: ErrorKind, other: PrimitiveError) -> PrimitiveError {
        other
    }
}

/// The next `N` bytes.
#[inline]
pub fn array<const N: usize>(input: &[u8]) -> Parsed<'_, [u8; N]> {
    match input.split_first_chunk() {
        Some((bytes, rest)) => Ok((rest, *bytes)),
        None => Err(nom::Err::Error(PrimitiveError::Short)),
    }
}

/// A signed byte.
#[inline]
pub fn int8(input: &[u8]) -> Parsed<'_, i8> {
    map(array, i8::from_be_bytes).parse(input)
}

/// Two bytes, signed.
#[inline]
pub fn int16(input: &[u8]) -> Parsed<'_, i16> {
    map(array, i16::from_be_bytes).parse(input)
}

/// Two bytes, unsigned.
#[inline]
pub fn uint16(input: &[u8]) -> Parsed<'_, u16> {
    map(array, u16::from_be_bytes).parse(input)
}

/// Four bytes, signed.
#[inline]
pub fn int32(input: &[u8]) -> Parsed<'_, i32> {
    map(array, i32::from_be_bytes).parse(input)
}

/// Four bytes, unsigned.
#[inline]
pub fn uint32(input: &[u8]) -> Parsed<'_, u32> {
    map(array, u32::from_be_bytes).parse(input)
}

/// Eight bytes, signed.
#[inline]
pub fn int64(input: &[u8]) -> Parsed<'_, i64> {
    map(array, i64::from_be_bytes).parse(input)
}

/// Eight bytes, IEEE 754.
#[inline]
pub fn float64(input: &[u8]) -> Parsed<'_, f64> {
    map(array, f64::from_be_bytes).parse(input)
}

/// The value of a field whose width is only known from its bytes: 1, 2, 4 or 8 of them, unsigned. 0 for other widths.
#[inline]
pub(crate) fn unsigned_of(field: &[u8]) -> u64 {
    let value = match field.len() {
        1 => parsed(int8(field)).map(|value| value.cast_unsigned().into()),
        2 => parsed(uint16(field)).map(u64::from),
        4 => parsed(uint32(field)).map(u64::from),
        8 => parsed(int64(field)).map(i64::cast_unsigned),
        _ => None,
    };
    value.unwrap_or(0)
}

/// Like [`unsigned_of`], for a signed field.
pub(crate) fn signed_of(field: &[u8]) -> i64 {
    let value = match field.len() {
        1 => parsed(int8(field)).map(i64::from),
        2 => parsed(int16(field)).map(i64::from),
        4 => parsed(int32(field)).map(i64::from),
        8 => parsed(int64(field)),
        _ => None,
    };
    value.unwrap_or(0)
}

/// An unsigned varint of up to 32 bits: seven bits per byte, lowest first, in at most five bytes.
///
/// Encodings that are longer than necessary (`80 00` for 0) are accepted; see `uvarint_len`.
#[inline]
pub fn uvarint(input: &[u8]) -> Parsed<'_, u32> {
    if let Some(short) = short(input) {
        return Ok(short);
    }
    let (rest, value) = varint_bits::<5>(input)?;
    match u32::try_from(value) {
        Ok(value) => Ok((rest, value)),
        Err(_) => Err(nom::Err::Error(PrimitiveError::TooLong)),
    }
}

/// Fast path for unsigned varints of one or two bytes, the most common ones.
#[inline]
fn short(input: &[u8]) -> Option<(&[u8], u32)> {
    match input {
        [only @ ..0x80, rest @ ..] => Some((rest, u32::from(*only))),
        [low, high @ ..0x80, rest @ ..] => Some((rest, u32::from(low & 0x7f) | u32::from(*high) << 7)),
        _ => None,
    }
}

/// A zigzag varint of up to 32 bits, used for lengths and counts in records.
#[inline]
pub fn varint(input: &[u8]) -> Parsed<'_, i32> {
    // The decoded value also fits 32 bits.
    map(uvarint, |bits| zigzag(bits.into()) as i32).parse(input)
}

/// An unsigned varint of up to 64 bits, in at most ten bytes.
#[inline]
pub(crate) fn uvarlong(input: &[u8]) -> Parsed<'_, u64> {
    if let Some((rest, value)) = short(input) {
        return Ok((rest, value.into()));
    }
    let (rest, value) = varint_bits::<10>(input)?;
    match u64::try_from(value) {
        Ok(value) => Ok((rest, value)),
        Err(_) => Err(nom::Err::Error(PrimitiveError::TooLong)),
    }
}

/// A zigzag varint of up to 64 bits in at most ten bytes, used for timestamp deltas in records.
#[inline]
pub fn varlong(input: &[u8]) -> Parsed<'_, i64> {
    map(uvarlong, zigzag).parse(input)
}

/// A string with an int16 length, or `None` for null. It is not checked to be UTF-8.
#[inline]
pub fn nullable_string(input: &[u8]) -> Parsed<'_, Option<&[u8]>> {
    let (input, length) = int16(input)?;
    nullable(input, length.into())
}

/// Bytes with an int32 length, or `None` for null.
#[inline]
pub(crate) fn nullable_bytes(input: &[u8]) -> Parsed<'_, Option<&[u8]>> {
    let (input, length) = int32(input)?;
    nullable(input, length)
}

/// Bytes with a varint length, or `None` for null.
#[inline]
pub(crate) fn varint_bytes(input: &[u8]) -> Parsed<'_, Option<&[u8]>> {
    let (input, length) = varint(input)?;
    nullable(input, length)
}

#[inline]
fn nullable(input: &[u8], length: i32) -> Parsed<'_, Option<&[u8]>> {
    match length {
        0.. => map(take(length as usize), Some).parse(input),
        -1 => Ok((input, None)),
        _ => Err(nom::Err::Error(PrimitiveError::Invalid)),
    }
}

/// The value of a parser's result, for callers that need neither the remaining input nor the error.
#[inline]
pub fn parsed<T>(result: Parsed<'_, T>) -> Option<T> {
    result.ok().map(|(_, value)| value)
}

/// Decodes a zigzag value: 0, 1, 2 and 3 become 0, -1, 1 and -2.
#[inline]
pub fn zigzag(bits: u64) -> i64 {
    (bits >> 1) as i64 ^ -((bits & 1) as i64)
}

/// Appends the shortest encoding of an unsigned varint.
pub(crate) fn write_uvarint(mut value: u32, out: &mut Vec<u8>) {
    for _ in 1..uvarint_len(value) {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// The length of the shortest encoding of an unsigned varint.
pub(crate) fn uvarint_len(value: u32) -> usize {
    match value {
        0..=0x7f => 1,
        0x80..=0x3fff => 2,
        0x4000..=0x1f_ffff => 3,
        0x20_0000..=0xfff_ffff => 4,
        _ => 5,
    }
}

/// Decodes up to `MAX` groups of seven bits. `MAX` is at most 10, so the result has at most 70 bits.
fn varint_bits<const MAX: usize>(input: &[u8]) -> Parsed<'_, u128> {
    let mut value = 0;
    for (index, byte) in input.iter().take(MAX).enumerate() {
        value |= u128::from(byte & 0x7f) << (7 * index);
        if byte & 0x80 == 0 {
            return Ok((&input[index + 1..], value));
        }
    }
    Err(nom::Err::Error(if input.len() < MAX { PrimitiveError::Short } else { PrimitiveError::TooLong }))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHORT: nom::Err<PrimitiveError> = nom::Err::Error(PrimitiveError::Short);
    const TOO_LONG: nom::Err<PrimitiveError> = nom::Err::Error(PrimitiveError::TooLong);

    #[test]
    fn fixed_types_are_big_endian_and_leave_the_rest() {
        let input = [0xff, 0xfe, 0xfd, 0xfc, 0xfb, 0xfa, 0xf9, 0xf8, 0x55];
        assert_eq!(int8(&input), Ok((&input[1..], -1)));
        assert_eq!(int16(&input), Ok((&input[2..], -2)));
        assert_eq!(uint16(&input), Ok((&input[2..], 0xfffe)));
        assert_eq!(int32(&input), Ok((&input[4..], -0x0001_0204)));
        assert_eq!(uint32(&input), Ok((&input[4..], 0xfffe_fdfc)));
        assert_eq!(int64(&input), Ok((&input[8..], -0x0001_0203_0405_0608)));
        assert_eq!(float64(&1.5f64.to_be_bytes()), Ok((&[][..], 1.5)));
        assert_eq!(int32(&input[..3]), Err(SHORT));
        assert_eq!(int8(&[]), Err(SHORT));
    }

    #[test]
    fn uvarints_up_to_five_bytes() {
        for (bytes, value) in [
            (&[0x00][..], 0),
            (&[0x7f], 127),
            (&[0x80, 0x01], 128),
            (&[0xff, 0xff, 0x7f], 0x1f_ffff),
            (&[0xff, 0xff, 0xff, 0xff, 0x0f], u32::MAX),
            // Longer than necessary, but valid.
            (&[0x80, 0x00], 0),
            (&[0x81, 0x80, 0x80, 0x80, 0x00], 1),
        ] {
            assert_eq!(uvarint(bytes), Ok((&[][..], value)), "{bytes:02x?}");
        }
        assert_eq!(uvarint(&[0xff, 0xff, 0xff, 0xff, 0x10]), Err(TOO_LONG));
        assert_eq!(uvarint(&[0x80; 5]), Err(TOO_LONG));
        assert_eq!(uvarint(&[0x80; 4]), Err(SHORT));
        assert_eq!(uvarint(&[]), Err(SHORT));
    }

    #[test]
    fn uvarint_len_is_that_of_the_shortest_encoding() {
        for shift in 0..32 {
            for value in [(1u32 << shift) - 1, 1 << shift, u32::MAX >> shift] {
                let mut bytes = Vec::new();
                let mut left = value;
                while left > 0x7f {
                    bytes.push(left as u8 | 0x80);
                    left >>= 7;
                }
                bytes.push(left as u8);
                assert_eq!(uvarint_len(value), bytes.len());
                assert_eq!(uvarint(&bytes), Ok((&[][..], value)));
            }
        }
    }

    #[test]
    fn uvarlongs_up_to_ten_bytes() {
        let longest = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01];
        assert_eq!(uvarlong(&[0x05, 0x06]), Ok((&[0x06][..], 5)));
        assert_eq!(uvarlong(&longest), Ok((&[][..], u64::MAX)));
        assert_eq!(uvarlong(&[0x80; 10]), Err(TOO_LONG));
        assert_eq!(uvarlong(&[0x80; 9]), Err(SHORT));
        assert_eq!(uvarlong(&[]), Err(SHORT));
    }

    #[test]
    fn zigzag_alternates_signs() {
        for (bytes, value) in [(&[0x00][..], 0), (&[0x01], -1), (&[0x02], 1), (&[0x03], -2)] {
            assert_eq!(varint(bytes), Ok((&[][..], value)));
            assert_eq!(varlong(bytes), Ok((&[][..], i64::from(value))));
        }
        assert_eq!(varint(&[0xff, 0xff, 0xff, 0xff, 0x0f]), Ok((&[][..], i32::MIN)));
        assert_eq!(varint(&[0xfe, 0xff, 0xff, 0xff, 0x0f]), Ok((&[][..], i32::MAX)));
        let longest = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01];
        assert_eq!(varlong(&longest), Ok((&[][..], i64::MIN)));
        // A timestamp delta of 30 days does not fit 32 bits.
        assert_eq!(varlong(&[0x80, 0xa0, 0xf6, 0xa7, 0x13]), Ok((&[][..], 2_592_000_000)));
        assert_eq!(varlong(&[0xff; 10]), Err(TOO_LONG));
        assert_eq!(varlong(&[0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x02]), Err(TOO_LONG));
        assert_eq!(varlong(&[0xff; 9]), Err(SHORT));
    }
}
