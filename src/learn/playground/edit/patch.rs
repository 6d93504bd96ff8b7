//! Replaces the bytes of nodes, and updates the lengths, compressed data and checksums around them.
//!
//! Encoding the whole message again would not do: all other bytes must stay as they are, also unknown tags,
//! overlong varints and the output of another compressor.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::learn::playground::Decoded;
use crate::learn::playground::secrets::{Byte, Mark, Source, range_of};
use crate::protocol::codec::primitive::write_uvarint;
use crate::protocol::codec::record_batch as batch;
use crate::protocol::compression::Codec;
use crate::protocol::encode::records::varlong;
use crate::protocol::layout::{Flags, Kind, builtin};
use crate::protocol::tree::Tree;

/// The fields that have the number of bytes of their container.
const LENGTHS: [u16; 8] = [
    builtin::SIZE,
    builtin::UVARINT_LENGTH,
    builtin::INT32_LENGTH,
    builtin::VARINT_LENGTH,
    builtin::TAG_SIZE,
    builtin::BATCH_LENGTH,
    builtin::MESSAGE_SIZE,
    builtin::RECORD_LENGTH,
];

/// New bytes for some nodes of a draft.
pub struct Patch<'p> {
    pub old: &'p Decoded<'p>,
    frame: Vec<Byte>,
    replaced: BTreeMap<usize, Vec<Byte>>,
}

impl<'p> Patch<'p> {
    pub fn new(old: &'p Decoded<'p>) -> Patch<'p> {
        Patch { old, frame: old.draft.marked(), replaced: BTreeMap::new() }
    }

    /// The bytes that a node had.
    pub fn bytes_of(&self, index: usize) -> Vec<Byte> {
        self.bytes_in(range_of(&self.old.tree.nodes[index]))
    }

    pub fn bytes_in(&self, range: Range<usize>) -> Vec<Byte> {
        // Compressed data is secret as a whole, so decompressed bytes need no marks.
        self.frame
            .get(range.clone())
            .map_or_else(|| Byte::all(self.old.data().slice(range), Mark::Shown), <[Byte]>::to_vec)
    }

    pub fn replace(&mut self, index: usize, bytes: Vec<Byte>) {
        self.replaced.insert(index, bytes);
    }

    /// Replaces the value of an integer or a length, in the encoding that it has.
    pub fn set_number(&mut self, index: usize, value: i64) {
        self.replace(index, self.number(index, value));
    }

    pub fn number(&self, index: usize, value: i64) -> Vec<Byte> {
        let (node, mut bytes) = (&self.old.tree.nodes[index], Vec::new());
        if node.kind() == Kind::Varint {
            varlong(value, &mut bytes);
        } else if node.kind() == Kind::Uvarint || node.flags().contains(Flags::COMPACT) {
            write_uvarint(value as u32, &mut bytes);
        } else {
            bytes.extend(&value.to_be_bytes()[8usize.saturating_sub(node.len() as usize)..]);
        }
        Byte::all(&bytes, Byte::mark_of(&self.bytes_of(index)))
    }

    /// The new bytes of a node.
    pub fn rebuilt(&self, index: usize) -> Result<Vec<Byte>, String> {
        let tree = &self.old.tree;
        if let Some(bytes) = self.replaced.get(&index) {
            return Ok(bytes.clone());
        }
        let is_touched = |node: &usize| self.replaced.range(*node..tree.end(*node)).next().is_some();
        let mut pieces = BTreeMap::new();
        for child in tree.children(index).filter(is_touched) {
            pieces.insert(child, self.rebuilt(child)?);
        }
        if pieces.is_empty() {
            return Ok(self.bytes_of(index));
        }
        if let Some(buffer) = tree.buffer_of(index) {
            let plain =
                self.spliced(buffer.start as usize..buffer.start as usize + buffer.bytes.len(), pieces)?;
            let codec = Codec::ALL.into_iter().find(|codec| codec.name() == buffer.codec).ok_or(DAMAGED)?;
            let packed = codec.compress(&Byte::values(&plain));
            let mark = Byte::mark_of(&self.bytes_of(index)).max(Byte::mark_of(&plain));
            // What is typed into compressed records can be in a secret field.
            let is_typed = plain.iter().any(|byte| byte.source == Source::Typed);
            return Ok(if is_typed { Byte::typed(&packed, mark) } else { Byte::all(&packed, mark) });
        }
        let growth: i64 =
            pieces.iter().map(|(node, new)| new.len() as i64 - i64::from(tree.nodes[*node].len())).sum();
        if let Some(length) = length_of(tree, index).filter(|_| growth != 0) {
            pieces
                .insert(length, self.number(length, tree.nodes[length].raw_length(self.old.data()) + growth));
        }
        let node = &tree.nodes[index];
        // The root of a malformed frame need not cover all of it.
        let mut bytes =
            self.spliced(if index == 0 { 0..self.frame.len() } else { range_of(node) }, pieces)?;
        // A wrong checksum stays wrong: it may be what the student is looking at.
        if node.kind() == Kind::Batch && batch::has_valid_checksum(node.bytes(self.old.data())) == Some(true)
        {
            let mut values = Byte::values(&bytes);
            reseal(&mut values);
            bytes.iter_mut().zip(values).for_each(|(byte, value)| byte.value = value);
        }
        Ok(bytes)
    }

    /// The bytes of a range, with new ones for some of its nodes.
    fn spliced(&self, range: Range<usize>, pieces: BTreeMap<usize, Vec<Byte>>) -> Result<Vec<Byte>, String> {
        let (mut bytes, mut at) = (Vec::new(), range.start);
        for (node, new) in pieces {
            let old = range_of(&self.old.tree.nodes[node]);
            if old.start < at || old.end > range.end {
                return Err(DAMAGED.to_owned());
            }
            bytes.extend(self.bytes_in(at..old.start));
            bytes.extend(new);
            at = old.end;
        }
        bytes.extend(self.bytes_in(at..range.end));
        Ok(bytes)
    }
}

const DAMAGED: &str = "The structure around this field is damaged. Repair its bytes first.";

/// The node with the number of bytes of the node at `index`, if it has one.
pub fn length_of(tree: &Tree, index: usize) -> Option<usize> {
    let mut candidates = match tree.nodes[index].kind() {
        Kind::Message => {
            tree.children(tree.children(index).find(|child| tree.nodes[*child].kind() == Kind::Frame)?)
        }
        Kind::Records | Kind::Payload | Kind::Batch | Kind::Record | Kind::Tag | Kind::UnknownTag => {
            tree.children(index)
        }
        _ => return None,
    };
    candidates.find(|child| LENGTHS.iter().any(|field| tree.nodes[*child].is_builtin(*field)))
}

/// Computes the checksum of a record batch, or of a message of magic 0 or 1.
pub fn reseal(entry: &mut [u8]) {
    let (at, checksum): (_, fn(&[u8]) -> u32) = match entry.get(batch::MAGIC_OFFSET) {
        Some(0 | 1) => (batch::MESSAGE_CRC_OFFSET, crc32fast::hash),
        _ => (batch::CRC_OFFSET, crc32c::crc32c),
    };
    if let Some((crc, covered)) = entry.get_mut(at..).and_then(<[u8]>::split_first_chunk_mut) {
        *crc = checksum(covered).to_be_bytes();
    }
}
