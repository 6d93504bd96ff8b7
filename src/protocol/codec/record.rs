//! The records in a batch of magic 2 (KIP-98).

use nom::Parser;
use nom::combinator::{all_consuming, iterator, map_opt, recognize};
use nom::multi::fold_many_m_n;

use super::primitive::{Parsed, int8, int16, varint, varint_bytes, varlong};

/// A record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Record<'i> {
    /// Unused so far.
    pub attributes: i8,
    /// Its timestamp minus the batch's `base_timestamp`.
    pub timestamp_delta: i64,
    /// Its offset minus the batch's `base_offset`.
    pub offset_delta: i32,
    /// The key.
    pub key: Option<&'i [u8]>,
    /// The value.
    pub value: Option<&'i [u8]>,
    /// The encoded headers, after their count.
    headers: &'i [u8],
}

/// The key and the value of a record's header.
pub type Header<'i> = (&'i [u8], Option<&'i [u8]>);

impl<'i> Record<'i> {
    /// Its headers.
    pub fn headers(&self) -> impl Iterator<Item = Header<'i>> + use<'i> {
        iterator(self.headers, header)
    }
}

/// A complete record: its length, and fields that have exactly that length.
#[inline]
pub fn record(input: &[u8]) -> Parsed<'_, Record<'_>> {
    present_bytes.and_then(all_consuming(fields)).parse(input)
}

#[inline]
fn fields(input: &[u8]) -> Parsed<'_, Record<'_>> {
    let (input, attributes) = int8(input)?;
    let (input, timestamp_delta) = varlong(input)?;
    let (input, offset_delta) = varint(input)?;
    let (input, key) = varint_bytes(input)?;
    let (input, value) = varint_bytes(input)?;
    let (input, count) = map_opt(varint, |count| usize::try_from(count).ok()).parse(input)?;
    let (input, headers) = recognize(fold_many_m_n(count, count, header, || (), |(), _| ())).parse(input)?;
    Ok((input, Record { attributes, timestamp_delta, offset_delta, key, value, headers }))
}

/// A header of a record.
#[inline]
pub fn header(input: &[u8]) -> Parsed<'_, Header<'_>> {
    (present_bytes, varint_bytes).parse(input)
}

/// The key of a control record. Returns its type: 0 aborts a transaction, and 1 commits it.
pub(crate) fn control_key(input: &[u8]) -> Parsed<'_, i16> {
    let (input, _version) = int16(input)?;
    int16(input)
}

#[inline]
fn present_bytes(input: &[u8]) -> Parsed<'_, &[u8]> {
    map_opt(varint_bytes, |bytes| bytes).parse(input)
}
