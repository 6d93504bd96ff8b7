//! Frames, and the fields that the headers of all versions start with.
//!
//! ```text
//! RequestOrResponse => size:int32 (RequestHeader | ResponseHeader) body
//! RequestHeader     => api_key:int16 api_version:int16 correlation_id:int32 client_id:nullable_string ...
//! ResponseHeader    => correlation_id:int32 ...
//! ```

use nom::Parser;
use nom::bytes::complete::take;
use nom::sequence::preceded;

use super::primitive::{Parsed, int16, int32, nullable_string, uint32};

/// The size field: the number of bytes after it. A negative size becomes one of 2 GiB or more, which no frame has.
#[inline]
pub fn size(input: &[u8]) -> Parsed<'_, u32> {
    uint32(input)
}

/// A complete frame. Returns the bytes after its size field.
#[inline]
pub fn frame(input: &[u8]) -> Parsed<'_, &[u8]> {
    size.flat_map(take).parse(input)
}

/// The fields that every request header starts with.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RequestHeader {
    /// The API.
    pub api_key: i16,
    /// The version of the request and of its response.
    pub api_version: i16,
    /// The number that the response repeats.
    pub correlation_id: i32,
}

/// A request header up to its client id, which version 0 lacks.
#[inline]
pub fn request_header(input: &[u8]) -> Parsed<'_, RequestHeader> {
    let (input, api_key) = int16(input)?;
    let (input, api_version) = int16(input)?;
    let (input, correlation_id) = int32(input)?;
    Ok((input, RequestHeader { api_key, api_version, correlation_id }))
}

/// A request header of version 1 or later. Returns its client id, or `None` for null.
#[inline]
pub fn client_id(input: &[u8]) -> Parsed<'_, Option<&[u8]>> {
    preceded(request_header, nullable_string).parse(input)
}

/// A response header up to its tagged fields. Returns the correlation id.
#[inline]
pub fn response_header(input: &[u8]) -> Parsed<'_, i32> {
    int32(input)
}
