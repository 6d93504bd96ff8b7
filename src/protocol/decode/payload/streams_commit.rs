//! The metadata that Kafka Streams commits with an offset: the partition time and the times of processors,
//! encoded as base64. The definition is `StreamsCommitMetadata`. This module decodes it where it is embedded
//! in a string.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::protocol::codec::primitive;

/// Brokers accept up to 4096 bytes by default (`offset.metadata.max.bytes`). Longer metadata is shown as text.
const MAX_LEN: usize = 64 << 10;

/// The decoded metadata.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StreamsCommit {
    /// The maximum timestamp of the partition's records so far; `None` if there was none.
    pub partition_time: Option<i64>,
    /// The times of processors, by name.
    pub processors: Vec<(String, i64)>,
}

impl StreamsCommit {
    /// Decodes the metadata of a committed offset. Returns `None` if it is not from Kafka Streams.
    pub fn read(metadata: &[u8]) -> Option<StreamsCommit> {
        // The first byte is 1 or 2, followed by a timestamp or -1.
        if !matches!(metadata, [b'A', b'Q' | b'g' | b'f' | b'v', ..]) || metadata.len() > MAX_LEN {
            return None;
        }
        let bytes = STANDARD.decode(metadata).ok()?;
        let (rest, time) = primitive::int64(bytes.get(1..)?).ok()?;
        let mut processors = Vec::new();
        if !rest.is_empty() {
            let (mut rest, count) = primitive::int32(rest).ok().filter(|_| bytes[0] == 2)?;
            for _ in 0..count {
                let (after, length) = primitive::int32(rest).ok()?;
                let (name, after) = after.split_at_checked(usize::try_from(length).ok()?)?;
                let (after, time) = primitive::int64(after).ok()?;
                processors.push((String::from_utf8(name.to_vec()).ok()?, time));
                rest = after;
            }
            if !rest.is_empty() {
                return None;
            }
        }
        (time >= -1).then_some(StreamsCommit { partition_time: (time >= 0).then_some(time), processors })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_metadata_of_kafka_streams_is_decoded() {
        let time = 1_700_000_000_000i64;
        let read = |bytes: &[u8]| StreamsCommit::read(STANDARD.encode(bytes).as_bytes());
        let of = |version: u8, time: i64, rest: &[u8]| [&[version][..], &time.to_be_bytes(), rest].concat();
        let commit = |partition_time, processors| Some(StreamsCommit { partition_time, processors });
        assert_eq!(read(&of(1, time, b"")), commit(Some(time), vec![]));
        assert_eq!(read(&of(2, -1, b"")), commit(None, vec![]));
        let processor = [&1i32.to_be_bytes()[..], &2i32.to_be_bytes(), b"ab", &7i64.to_be_bytes()].concat();
        assert_eq!(read(&of(2, time, &processor)), commit(Some(time), vec![("ab".to_owned(), 7)]));
        // Version 1 without processors, an invalid length, an extra byte, an unknown version.
        assert_eq!(read(&of(1, time, &processor)), None);
        assert_eq!(read(&of(2, time, &processor[..processor.len() - 1])), None);
        assert_eq!(read(&of(2, time, &[&processor[..], b"x"].concat())), None);
        assert_eq!(read(&of(3, time, b"")), None);
        for text in ["", "AQ", "AQ==", "Agenda", "order-service", "{\"a\":1}"] {
            assert_eq!(StreamsCommit::read(text.as_bytes()), None, "{text}");
        }
    }
}
