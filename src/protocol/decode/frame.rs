//! Frames: an int32 size followed by that many bytes. Also identifies other data by an invalid size.

use crate::protocol::codec::frame;

/// The bytes of a frame, which may be truncated.
#[derive(Clone, Copy, Debug)]
pub struct Frame<'f> {
    /// The bytes, including the size field if there is one. Never more than the size field says.
    pub bytes: &'f [u8],
    /// Whether they start with a size field.
    pub sized: bool,
}

impl<'f> Frame<'f> {
    /// Splits the first frame off `input`. If the size field is invalid or exceeds the available bytes, the
    /// frame is all of `input`.
    pub fn split(input: &'f [u8]) -> (Frame<'f>, &'f [u8]) {
        Frame::split_with_min_size(input, MIN_RESPONSE_SIZE)
    }

    /// Like [`Frame::split`], with another minimum size. A SASL token without a header may be empty.
    pub(crate) fn split_with_min_size(input: &'f [u8], least: u32) -> (Frame<'f>, &'f [u8]) {
        let whole = match size_field(input) {
            Some(size) if bad_size(input, least).is_none() => 4 + size as usize,
            _ => input.len(),
        };
        let (bytes, rest) = input.split_at(whole.min(input.len()));
        (Frame { bytes, sized: true }, rest)
    }

    /// A frame without a size field.
    pub fn unsized_bytes(bytes: &'f [u8]) -> Frame<'f> {
        Frame { bytes, sized: false }
    }

    /// The offset of the header: after the size field, if there is a complete one.
    pub(crate) fn header_at(&self) -> usize {
        if self.sized { 4.min(self.bytes.len()) } else { 0 }
    }

    /// The value of the size field.
    pub fn size(&self) -> Option<i32> {
        if self.sized { size_field(self.bytes) } else { None }
    }

    /// Whether it has a valid size field that counts exactly its bytes.
    #[inline]
    pub fn is_whole(&self) -> bool {
        let len = self.content().len();
        len >= MIN_RESPONSE_SIZE as usize && self.size().is_some_and(|size| usize::try_from(size) == Ok(len))
    }

    /// The frame that its content is, if the size field may be written twice. The first field of a header can have the same
    /// value by chance.
    #[inline]
    pub(crate) fn inner(&self) -> Option<Frame<'f>> {
        let inner = Frame { bytes: self.content(), sized: true };
        (inner.is_whole() && self.is_whole()).then_some(inner)
    }

    /// Whether it is whole, or at least has a size that text cannot be mistaken for.
    pub(crate) fn has_plausible_size(&self) -> bool {
        self.is_whole() || self.size().is_some_and(|size| (0..1 << 20).contains(&size))
    }

    /// The bytes after the size field.
    pub fn content(&self) -> &'f [u8] {
        &self.bytes[self.header_at()..]
    }
}

/// The minimum size of a request header in bytes: API key, version and correlation id.
pub(crate) const MIN_REQUEST_SIZE: u32 = 8;
/// The minimum size of a response header in bytes: the correlation id.
pub const MIN_RESPONSE_SIZE: u32 = 4;

/// The byte order mark in UTF-8. It is invisible, and many JSON parsers reject it.
pub const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

fn size_field(input: &[u8]) -> Option<i32> {
    frame::size(input).ok().map(|(_, size)| size.cast_signed())
}

/// Checks whether the first four bytes are an invalid size for a frame of at least `least` bytes. Returns
/// `None` if the size is valid, otherwise a description of what the bytes look like, if known.
pub fn bad_size(input: &[u8], least: u32) -> Option<Option<&'static str>> {
    let size = size_field(input)?;
    // No other known format starts like the size of a frame of up to 64 MiB.
    if i64::from(size) >= i64::from(least) && size < 1 << 26 {
        return None;
    }
    if let Some(other) = other_protocol(input) {
        return Some(Some(other));
    }
    (i64::from(size) < i64::from(least)).then_some(None)
}

/// What bytes that match no message look like: another protocol, a file format, or text.
pub fn other_format(input: &[u8]) -> Option<&'static str> {
    other_protocol(input).or_else(|| begins_with_text(input).then_some("text"))
}

/// Whether bytes have text where a frame has its size field and the start of its header. Unlike a signature, this does
/// not rule out Kafka's bytes: a SASL token begins like that, and so can a dump.
pub(crate) fn begins_with_text(input: &[u8]) -> bool {
    let is_text = |byte: &u8| matches!(byte, b' '..=b'~' | b'\t' | b'\r' | b'\n');
    input.first_chunk::<8>().is_some_and(|first| first.iter().all(is_text))
}

/// The kind of file that the first bytes identify, if no connection and no message has such bytes.
pub fn other_kind_of_file(input: &[u8]) -> Option<&'static str> {
    const SIGNATURES: [(&[u8], &str); 9] = [
        (b"\x89PNG", "a PNG image"),
        (b"\xff\xd8\xff", "a JPEG image"),
        (b"%PDF", "a PDF document"),
        (b"PK\x03\x04", "a ZIP archive or a jar"),
        (b"\x7fELF", "an ELF program"),
        (b"GIF87a", "a GIF image"),
        (b"GIF89a", "a GIF image"),
        (b"PAR1", "a Parquet file"),
        (b"SQLite format 3\0", "an SQLite database"),
    ];
    SIGNATURES.iter().find(|(signature, _)| input.starts_with(signature)).map(|(_, name)| *name)
}

/// Returns the protocol or file format that the first bytes identify, for those that are often mistaken for
/// Kafka. Interpreted as a size, these bytes would mean hundreds of megabytes.
fn other_protocol(input: &[u8]) -> Option<&'static str> {
    const BEGINNINGS: [(&[u8], &str); 15] = [
        (b"GET ", "an HTTP request"),
        (b"POST", "an HTTP request"),
        (b"PUT ", "an HTTP request"),
        (b"HEAD", "an HTTP request"),
        (b"DELE", "an HTTP request"),
        (b"OPTI", "an HTTP request"),
        (b"CONN", "an HTTP request"),
        (b"PRI ", "an HTTP/2 connection"),
        (b"HTTP", "an HTTP response"),
        (b"SSH-", "an SSH connection"),
        (b"\x1f\x8b\x08", "gzip data"),
        (b"\x28\xb5\x2f\xfd", "zstd data"),
        (b"\x04\x22\x4d\x18", "an lz4 frame"),
        (b"\x82SNAPPY\0", "snappy data in the framing of snappy-java (Xerial)"),
        (BYTE_ORDER_MARK, "data after a UTF-8 byte order mark"),
    ];
    const CAPTURES: [&[u8]; 5] = [
        b"\xd4\xc3\xb2\xa1",
        b"\xa1\xb2\xc3\xd4",
        b"\x4d\x3c\xb2\xa1",
        b"\xa1\xb2\x3c\x4d",
        b"\x0a\x0d\x0d\x0a",
    ];
    if let Some((_, name)) = BEGINNINGS.iter().find(|(beginning, _)| input.starts_with(beginning)) {
        return Some(name);
    }
    if let Some(kind) = other_kind_of_file(input) {
        return Some(kind);
    }
    if CAPTURES.iter().any(|magic| input.starts_with(magic)) {
        return Some("a packet capture");
    }
    // A TLS record: type, major version 3, minor version 0 to 4.
    match input {
        [0x16, 3, 0..=4, ..] => Some("a TLS handshake"),
        [0x15, 3, 0..=4, ..] => Some("a TLS alert"),
        [0x17, 3, 0..=4, ..] => Some("TLS application data"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_split_by_their_size() {
        let input = [0, 0, 0, 5, 1, 2, 3, 4, 5, 0, 0, 0, 4, 9, 9, 9, 9];
        let (first, rest) = Frame::split(&input);
        assert_eq!((first.bytes, first.content()), (&input[..9], &input[4..9]));
        let (second, rest) = Frame::split(rest);
        assert_eq!((second.bytes.len(), rest.len()), (8, 0));
    }

    #[test]
    fn a_frame_with_an_invalid_size_is_the_whole_input() {
        for size in [-1i32, 0, 3, i32::MIN] {
            let mut input = size.to_be_bytes().to_vec();
            input.extend([7; 20]);
            let (frame, rest) = Frame::split(&input);
            assert_eq!((frame.bytes.len(), rest.len()), (24, 0), "{size}");
            assert_eq!(bad_size(&input, MIN_RESPONSE_SIZE), Some(None));
        }
        let (frame, rest) = Frame::split(&[0, 0, 0]);
        assert_eq!((frame.bytes.len(), frame.header_at(), rest.len()), (3, 3, 0));
    }

    #[test]
    fn other_protocols_are_named() {
        let name = |input: &[u8]| bad_size(input, MIN_RESPONSE_SIZE).flatten();
        assert_eq!(name(b"\x16\x03\x01\x02\x00"), Some("a TLS handshake"));
        assert_eq!(name(b"\x15\x03\x03\x00\x02"), Some("a TLS alert"));
        assert_eq!(name(b"HTTP/1.1 400 Bad Request"), Some("an HTTP response"));
        assert_eq!(name(b"GET / HTTP/1.1"), Some("an HTTP request"));
        assert_eq!(name(b"\xd4\xc3\xb2\xa1\x02\x00"), Some("a packet capture"));
        assert_eq!(name(b"\x00\x00\x00\x0e"), None);
    }
}
