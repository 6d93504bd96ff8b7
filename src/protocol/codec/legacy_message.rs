//! Messages of magic 0 and 1, the record format before Kafka 0.11.

use nom::Parser;
use nom::combinator::{cond, verify};

use super::primitive::{Parsed, int8, int32, int64, nullable_bytes, uint32};

/// The fields of a message before its key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MessageHeader {
    /// Its offset; for a compressed set, that of the last message in it.
    pub offset: i64,
    /// The number of bytes after this field.
    pub message_size: i32,
    /// The CRC-32 of the bytes after this field.
    pub crc: u32,
    /// The format: 0 or 1.
    pub magic: i8,
    /// The codec and the timestamp type.
    pub attributes: i8,
    /// Its timestamp, from magic 1 on.
    pub timestamp: Option<i64>,
}

/// The fields of a message before its key.
#[inline]
pub(crate) fn message_header(input: &[u8]) -> Parsed<'_, MessageHeader> {
    let (input, offset) = int64(input)?;
    let (input, message_size) = int32(input)?;
    let (input, crc) = uint32(input)?;
    let (input, magic) = verify(int8, |magic| matches!(magic, 0 | 1)).parse(input)?;
    let (input, attributes) = int8(input)?;
    let (input, timestamp) = cond(magic == 1, int64).parse(input)?;
    Ok((input, MessageHeader { offset, message_size, crc, magic, attributes, timestamp }))
}

/// A message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Message<'i> {
    /// The fields before the key.
    pub header: MessageHeader,
    /// The key.
    pub key: Option<&'i [u8]>,
    /// The value, or a compressed set of messages.
    pub value: Option<&'i [u8]>,
}

/// A complete message.
#[inline]
pub fn message(input: &[u8]) -> Parsed<'_, Message<'_>> {
    let (input, header) = message_header(input)?;
    let (input, key) = nullable_bytes(input)?;
    let (input, value) = nullable_bytes(input)?;
    Ok((input, Message { header, key, value }))
}
