//! Counts the records in a message of magic 0 or 1 without creating nodes.

use crate::protocol::codec::legacy_message::{self, message_header};
use crate::protocol::codec::primitive::parsed;
use crate::protocol::codec::record_batch::entry;
use crate::protocol::compression::Compression;

/// The maximum number of bytes to decompress for counting: 16 times what a producer puts into a request by default.
const MAX_DECOMPRESSED: usize = 16 << 20;
/// The maximum number of decompressed bytes for each compressed byte. No codec of these formats achieves more.
const EXPANSION: usize = 1032;

/// Returns the number of records in a complete message: 1, or the number of messages in its compressed set.
/// Returns `None` if the set cannot be decompressed or is too large: the number is then unknown.
pub fn messages_in(message: &[u8]) -> Option<u64> {
    let attributes = parsed(message_header(message))?.attributes;
    let codec = match Compression::of(attributes.into()) {
        Compression::None => return Some(1),
        Compression::With(codec) => codec,
        Compression::Unknown(_) => return None,
    };
    let value = parsed(legacy_message::message(message))?.value.unwrap_or_default();
    let limit = value.len().saturating_mul(EXPANSION).min(MAX_DECOMPRESSED);
    let mut set = Vec::new();
    if codec.decompress(value, limit, &mut set).error.is_some() {
        return None;
    }
    let (mut rest, mut count) = (&*set, 0);
    while !rest.is_empty() {
        (rest, _) = entry(rest).ok()?;
        count += 1;
    }
    Some(count)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::compression::Codec;

    fn message(attributes: u8, value: &[u8]) -> Vec<u8> {
        let content = [
            &[0, 0, 0, 0, 1, attributes][..],
            &[0; 8],
            &[0xff; 4],
            &(value.len() as u32).to_be_bytes(),
            value,
        ];
        let content = content.concat();
        [&[0; 8][..], &(content.len() as u32).to_be_bytes(), &content].concat()
    }

    #[test]
    fn only_valid_message_sets_are_counted() {
        let one = message(0, b"a");
        assert_eq!(messages_in(&one), Some(1));
        for codec in Codec::ALL {
            let set = codec.compress(&one.repeat(7));
            let whole = message(codec.number(), &set);
            assert_eq!(messages_in(&whole), Some(7), "{codec:?}");
            assert_eq!(messages_in(&whole[..whole.len() - 3]), None);
            // A truncated message at the end.
            assert_eq!(messages_in(&message(codec.number(), &codec.compress(&one.repeat(3)[..50]))), None);
        }
        assert_eq!(messages_in(&message(1, b"no gzip")), None);
        // Exceeds the decompression limit.
        assert_eq!(messages_in(&message(4, &Codec::Zstd.compress(&vec![0; 9 << 20]))), None);
        assert_eq!(messages_in(&message(7, b"")), None);
    }
}
