//! Checks whether the values of an entry of a records field determine all of its bytes, so that an encoder
//! can restore them.
//!
//! This is not the case for varints that are longer than necessary, bytes after the last field, undecoded
//! bytes, and truncated entries.

use crate::protocol::compression::Compression;
use crate::protocol::layout::{Kind, builtin};
use crate::protocol::tree::{Data, Severity, Tree};

/// The fields of a batch, in order.
const BATCH_FIELDS: [u16; 13] = [
    builtin::BASE_OFFSET,
    builtin::BATCH_LENGTH,
    builtin::PARTITION_LEADER_EPOCH,
    builtin::MAGIC,
    builtin::CRC_32C,
    builtin::ATTRIBUTES,
    builtin::LAST_OFFSET_DELTA,
    builtin::BASE_TIMESTAMP,
    builtin::MAX_TIMESTAMP,
    builtin::PRODUCER_ID,
    builtin::PRODUCER_EPOCH,
    builtin::BASE_SEQUENCE,
    builtin::RECORD_COUNT,
];
/// The fields of a message before its key, in order. Magic 0 has no timestamp.
const MESSAGE_FIELDS: [u16; 6] = [
    builtin::MESSAGE_OFFSET,
    builtin::MESSAGE_SIZE,
    builtin::CRC_32,
    builtin::MAGIC,
    builtin::MESSAGE_ATTRIBUTES,
    builtin::MESSAGE_TIMESTAMP,
];
/// The index of the length in both lists.
const LENGTH: usize = 1;
/// The number of bytes before and including the length, which it does not count.
const BEFORE_LENGTH: i64 = 12;
pub const MAGIC: usize = 3;
const ATTRIBUTES_OF_BATCH: usize = 5;
const ATTRIBUTES_OF_MESSAGE: usize = 4;

/// The parts of an entry, as indices of nodes.
pub struct EntryParts {
    /// The fields before the records, or before the key of a message.
    pub fields: Vec<usize>,
    /// The key of a message.
    pub key: Option<usize>,
    pub content: Content,
}

/// The content of an entry.
pub enum Content {
    /// The records below the node `parent`, and their number with those that do not match a filter.
    Records { parent: usize, count: usize },
    /// The compressed bytes of records that cannot be written as values, if any.
    Compressed(Option<usize>),
    /// The value of a message.
    Value(usize),
    /// The messages below the node `parent`.
    Messages { parent: usize },
    /// The value of a message that has the attributes of a compressed message set, but cannot be written as
    /// one.
    CompressedValue(usize),
}

/// Checks entries.
#[derive(Clone, Copy)]
pub struct LosslessCheck<'t> {
    pub tree: &'t Tree,
    pub data: Data<'t>,
}

impl<'t> LosslessCheck<'t> {
    /// Returns the parts of the batch or message at `index`, or `None` if its values do not determine all of
    /// its bytes.
    pub fn entry(self, index: usize) -> Option<EntryParts> {
        let entry = match self.tree.nodes[index].is_builtin(builtin::BATCH) {
            true => self.batch(index)?,
            false => self.message(index)?,
        };
        let length = self.int(entry.fields[LENGTH]) + BEFORE_LENGTH;
        (length == i64::from(self.tree.nodes[index].len())).then_some(entry)
    }

    /// Returns the nodes decompressed from the bytes at `index`.
    pub fn expanded(self, index: usize) -> impl Iterator<Item = usize> + use<'t> {
        let tree = self.tree;
        let range = tree.buffer_of(index).map_or(0..0, |buffer| buffer.start..buffer.start + buffer.len);
        tree.children(index).filter(move |child| {
            tree.nodes[*child].kind().covers_bytes() && range.contains(&tree.nodes[*child].start())
        })
    }

    /// Whether the checksum of an entry is wrong.
    pub fn has_wrong_crc(self, entry: usize) -> bool {
        let is_crc = |child: usize| {
            let node = &self.tree.nodes[child];
            node.is_builtin(builtin::CRC_32C) || node.is_builtin(builtin::CRC_32)
        };
        self.tree.children(entry).any(|child| !self.covers_bytes(child) && is_crc(child))
    }

    fn int(self, index: usize) -> i64 {
        self.tree.nodes[index].int(self.data)
    }

    fn kind(self, index: usize) -> Kind {
        self.tree.nodes[index].kind()
    }

    fn covers_bytes(self, index: usize) -> bool {
        self.kind(index).covers_bytes()
    }

    fn batch(self, index: usize) -> Option<EntryParts> {
        let mut parts = self.tree.parts(index);
        let mut fields = Vec::with_capacity(BATCH_FIELDS.len());
        for field in BATCH_FIELDS {
            fields.push(parts.next().filter(|part| self.tree.nodes[*part].is_builtin(field))?);
        }
        let compression = Compression::of(self.int(fields[ATTRIBUTES_OF_BATCH]) as i16);
        let field = match compression {
            Compression::None => {
                let content = Content::Records { parent: index, count: self.records(parts)? };
                return Some(EntryParts { fields, key: None, content });
            }
            Compression::With(codec) => builtin::compressed_by(codec),
            Compression::Unknown(_) => builtin::COMPRESSED,
        };
        let bytes = parts.next();
        if parts.next().is_some() || bytes.is_some_and(|bytes| !self.tree.nodes[bytes].is_builtin(field)) {
            return None;
        }
        let content = match (bytes, compression) {
            (None, Compression::With(_)) => Content::Records { parent: index, count: 0 },
            (Some(bytes), Compression::With(_)) if self.is_intact(index, bytes, field) => {
                match self.records(self.expanded(bytes)) {
                    Some(count) => Content::Records { parent: bytes, count },
                    None => Content::Compressed(Some(bytes)),
                }
            }
            (bytes, _) => Content::Compressed(bytes),
        };
        Some(EntryParts { fields, key: None, content })
    }

    /// Whether the compressed bytes were decompressed in full and without errors.
    fn is_intact(self, parent: usize, bytes: usize, field: u16) -> bool {
        let is_wrong = |child: usize| {
            let diagnostic = self.tree.diagnostic(child).filter(|_| self.tree.nodes[child].is_builtin(field));
            diagnostic.is_some_and(|diagnostic| diagnostic.kind.severity() == Severity::Malformed)
        };
        self.tree.buffer_of(bytes).is_some() && !self.tree.children(parent).any(is_wrong)
    }

    /// Returns the number of records, or `None` if their values do not determine all bytes, or if there is
    /// anything else. Records that do not match a filter are only counted.
    fn records(self, mut parts: impl Iterator<Item = usize>) -> Option<usize> {
        parts.try_fold(0, |count, part| match self.tree.fold(part) {
            Some(fold) if fold.is_filtered => Some(count + fold.elements as usize),
            _ => self.record(part).then_some(count + 1),
        })
    }

    /// Whether the values of a record determine all of its bytes.
    pub fn record(self, index: usize) -> bool {
        let node = &self.tree.nodes[index];
        let mut parts = self.tree.parts(index);
        let mut next = || parts.next();
        let (Some(length), Some(attributes), Some(timestamp), Some(offset)) =
            (next(), next(), next(), next())
        else {
            return false;
        };
        let (Some(key), Some(value), Some(headers), None) = (next(), next(), next(), next()) else {
            return false;
        };
        let rest = node.len() - self.tree.nodes[length].len();
        node.kind() == Kind::Record
            && self.kind(attributes) == Kind::Int
            && [length, timestamp, offset].into_iter().all(|varint| self.is_shortest(varint))
            && self.int(length) == i64::from(rest)
            && self.is_sized(key)
            && self.is_sized(value)
            && self.headers(headers)
    }

    fn headers(self, index: usize) -> bool {
        let mut parts = self.tree.parts(index);
        let Some(count) = parts.next().filter(|count| self.is_shortest(*count)) else { return false };
        let header = |index: usize| {
            let mut parts = self.tree.parts(index);
            self.kind(index) == Kind::Struct
                && parts.next().is_some_and(|key| self.is_sized(key))
                && parts.next().is_some_and(|value| self.is_sized(value))
                && parts.next().is_none()
        };
        let found = parts.try_fold(0, |found, part| header(part).then_some(found + 1));
        self.kind(index) == Kind::Array && found == Some(self.int(count))
    }

    /// Whether a zigzag varint has the minimum length.
    fn is_shortest(self, index: usize) -> bool {
        let node = &self.tree.nodes[index];
        node.kind() == Kind::Varint && node.len() == varint_len(node.int(self.data))
    }

    /// Whether the length before some bytes is a zigzag varint of minimum length and matches their number.
    fn is_sized(self, index: usize) -> bool {
        let node = &self.tree.nodes[index];
        match node.kind() {
            Kind::NullVarintBytes => node.len() == varint_len(-1),
            Kind::VarintBytes => {
                let content = self.tree.content(index, self.data).map_or(0, <[u8]>::len);
                node.len() as usize - content == varint_len(content as i64) as usize
            }
            Kind::Struct | Kind::Payload => {
                let length = index + 1;
                let content = self.tree.content_after_length(index).len() as i64;
                self.is_shortest(length) && self.int(length) == content
            }
            _ => false,
        }
    }

    fn message(self, index: usize) -> Option<EntryParts> {
        let mut parts = self.tree.parts(index);
        let mut fields = Vec::with_capacity(MESSAGE_FIELDS.len());
        for field in MESSAGE_FIELDS {
            // The magic precedes the timestamp, which magic 0 does not have.
            if field == builtin::MESSAGE_TIMESTAMP && self.int(fields[MAGIC]) == 0 {
                continue;
            }
            fields.push(parts.next().filter(|part| self.tree.nodes[*part].is_builtin(field))?);
        }
        let (key, value) = (parts.next()?, parts.next()?);
        if parts.next().is_some() || !self.is_int32_sized(key) || !self.is_int32_sized(value) {
            return None;
        }
        let content = match Compression::of(self.int(fields[ATTRIBUTES_OF_MESSAGE]) as i16) {
            Compression::None => Content::Value(value),
            Compression::Unknown(_) => Content::CompressedValue(value),
            Compression::With(codec) => {
                let bytes = self
                    .tree
                    .parts(value)
                    .find(|part| self.tree.nodes[*part].is_builtin(builtin::compressed_by(codec)));
                match bytes.filter(|bytes| self.is_intact(value, *bytes, builtin::compressed_by(codec))) {
                    Some(parent) => Content::Messages { parent },
                    None => Content::CompressedValue(value),
                }
            }
        };
        Some(EntryParts { fields, key: Some(key), content })
    }

    /// Whether the int32 length before some bytes matches their number.
    fn is_int32_sized(self, index: usize) -> bool {
        match self.kind(index) {
            Kind::NullBytes | Kind::Bytes => true,
            Kind::Payload => {
                self.tree.count(index, self.data) == Some(self.tree.content_after_length(index).len() as u64)
            }
            _ => false,
        }
    }
}

/// Returns the minimum length of a zigzag varint, in bytes.
fn varint_len(value: i64) -> u32 {
    let bits = ((value << 1) ^ (value >> 63)) as u64;
    (64 - (bits | 1).leading_zeros()).div_ceil(7)
}
