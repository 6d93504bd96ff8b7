//! The values of batches and messages, as input for [`encode`](super::records::encode()), which computes the
//! lengths, checksums and counts.

use crate::protocol::compression::Compression;
use crate::protocol::decode::records::attributes;
use crate::protocol::layout::builtin;

/// An entry of a records field.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RecordsEntry {
    /// A batch (magic 2).
    Batch(Batch),
    /// A message (magic 0 or 1).
    Message(Message),
    /// Anything else, as raw bytes.
    Bytes(Vec<u8>),
}

impl RecordsEntry {
    /// Whether encoding the entry compresses data. The size of the result may then differ from that of other
    /// encoders.
    pub(crate) fn will_compress(&self) -> bool {
        match self {
            RecordsEntry::Batch(Batch { records: Records::Values(records), attributes, .. }) => {
                !records.is_empty() && Compression::of(*attributes) != Compression::None
            }
            RecordsEntry::Message(message) => matches!(message.value, MessageValue::Set(_)),
            RecordsEntry::Batch(_) | RecordsEntry::Bytes(_) => false,
        }
    }
}

/// A batch (magic 2).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Batch {
    /// The offset that the records' offset deltas are relative to.
    pub base_offset: i64,
    /// The epoch of the leader that appended the batch; -1 if it was sent by a producer.
    pub partition_leader_epoch: i32,
    /// The checksum; `None` to compute it.
    pub crc: Option<u32>,
    /// The attributes, such as the codec and the timestamp type.
    pub attributes: i16,
    /// The offset of the last record, relative to the base offset.
    pub last_offset_delta: i32,
    /// The timestamp that the records' timestamp deltas are relative to.
    pub base_timestamp: i64,
    /// The maximum timestamp.
    pub max_timestamp: i64,
    /// The producer id; -1 for none.
    pub producer_id: i64,
    /// The producer epoch; -1 for none.
    pub producer_epoch: i16,
    /// The sequence number of the first record; -1 for none.
    pub base_sequence: i32,
    /// The stated number of records; `None` for the actual number.
    pub record_count: Option<i32>,
    /// The records.
    pub records: Records,
}

impl Batch {
    /// Whether the broker set the timestamps. The maximum timestamp then applies to all records, and their
    /// deltas are meaningless.
    pub(crate) fn has_append_time(&self) -> bool {
        builtin::bits_of(builtin::TIMESTAMP_TYPE, self.attributes as u64) == 1
    }
}

/// The records of a batch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Records {
    /// Values, which are compressed with the codec in the attributes.
    Values(Vec<Record>),
    /// Bytes that are already compressed.
    Compressed(Vec<u8>),
}

/// A record of a batch.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Record {
    /// The attributes. No bit has a meaning yet.
    pub attributes: i8,
    /// The timestamp, relative to that of the batch.
    pub timestamp_delta: i64,
    /// The offset, relative to that of the batch.
    pub offset_delta: i32,
    /// The key; `None` for null.
    pub key: Option<Vec<u8>>,
    /// The value; `None` for null.
    pub value: Option<Vec<u8>>,
    /// The headers, in their order.
    pub headers: Vec<Header>,
}

/// A header of a record.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Header {
    /// The key (normally UTF-8).
    pub key: Vec<u8>,
    /// The value; `None` for null.
    pub value: Option<Vec<u8>>,
}

/// A message (magic 0 or 1).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Message {
    /// The offset.
    pub offset: i64,
    /// The checksum; `None` to compute it.
    pub crc: Option<u32>,
    /// The attributes: codec and timestamp type.
    pub attributes: i8,
    /// The timestamp for magic 1; `None` for magic 0, which has no such field.
    pub timestamp: Option<i64>,
    /// The key; `None` for null.
    pub key: Option<Vec<u8>>,
    /// The value.
    pub value: MessageValue,
}

/// The value of a message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MessageValue {
    /// Bytes; `None` for null.
    Bytes(Option<Vec<u8>>),
    /// A message set, which is compressed with the codec in the attributes.
    Set(Vec<RecordsEntry>),
}

/// The names of the timestamp types, indexed by the bit in the attributes.
pub(crate) const TIMESTAMP_TYPES: [&str; 2] = ["createTime", "logAppendTime"];

/// Returns the bits with a known meaning in the attributes of an entry with this magic.
pub(crate) fn known_bits(magic: u8) -> u16 {
    let fields = match magic {
        0 => &attributes::OF_MESSAGE[..1],
        1 => attributes::OF_MESSAGE,
        _ => attributes::OF_BATCH,
    };
    fields.iter().fold(0, |bits, field| bits | builtin::mask_of(*field))
}
