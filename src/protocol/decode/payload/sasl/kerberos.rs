//! GSSAPI (RFC 4752): Kerberos tokens. They are identified, but not decoded.

use super::part::Part;

const KERBEROS: &[u8] = b"\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02";
const SPNEGO: &[u8] = b"\x06\x06\x2b\x06\x01\x05\x05\x02";

/// Whether a token is a single DER sequence (tag 0x60) that starts with the object identifier of Kerberos or
/// SPNEGO (RFC 2743, section 3.1).
pub fn is_context(bytes: &[u8]) -> bool {
    let (length, content) = match bytes {
        [0x60, length @ 0..=0x7f, content @ ..] => (usize::from(*length), content),
        [0x60, 0x81, length, content @ ..] => (usize::from(*length), content),
        [0x60, 0x82, high, low, content @ ..] => (usize::from(*high) << 8 | usize::from(*low), content),
        _ => return false,
    };
    length == content.len() && (content.starts_with(KERBEROS) || content.starts_with(SPNEGO))
}

/// Whether a token starts with the header of a wrapped message (RFC 4121, section 4.2.6.2): its id, a byte of
/// flags, a filler, and another 12 bytes.
pub fn is_wrapped(bytes: &[u8]) -> bool {
    matches!(bytes, [5, 4, 0..=7, 0xff, ..] if bytes.len() >= 16)
}

impl Part {
    /// The number of bytes at the start of a token by which it is recognized.
    pub(crate) fn kerberos_head(bytes: &[u8]) -> usize {
        let identifier = |known: &[u8]| {
            let start = (2..=4).find(|start| bytes.get(*start..).is_some_and(|rest| rest.starts_with(known)));
            start.map(|start| start + known.len())
        };
        match is_context(bytes) {
            true => identifier(KERBEROS).or_else(|| identifier(SPNEGO)).unwrap_or(0),
            false => bytes.len().min(4),
        }
    }
}
