//! A record and its batch.

use std::cell::OnceCell;

use super::RowPlace;
use crate::inspect::values::Datum;
use crate::protocol::codec::primitive::{parsed, varint};
use crate::protocol::codec::record::control_key;
use crate::protocol::decode::records::DecodedRecord;
use crate::protocol::layout::{Kind, LayoutId, Node, builtin};
use crate::protocol::schema::Direction;
use crate::protocol::tree::Severity;

/// The number of parts of a record before its key: length, attributes, timestampDelta and offsetDelta.
const KEY_PLACE: usize = 4;

/// The values that the records of a batch share. Those that a truncated batch lacks are `None`.
pub(crate) struct Batch<'b> {
    pub place: &'b RowPlace<'b>,
    /// The node of the batch, of a message of magic 0 or 1, or of the compressed set of such messages.
    pub node: usize,
    pub compression: Option<i64>,
    pub is_append_time: Option<bool>,
    pub is_transactional: Option<bool>,
    pub is_control: Option<bool>,
    pub producer_id: Option<i64>,
    pub producer_epoch: Option<i64>,
    base_sequence: Option<i64>,
    is_aborted: OnceCell<Option<bool>>,
    is_damaged: OnceCell<bool>,
}

/// A record, or a message of magic 0 or 1.
pub(crate) struct Record<'r> {
    pub batch: &'r Batch<'r>,
    pub decoded: DecodedRecord<'r>,
    json: OnceCell<[Option<String>; 2]>,
    control_type: OnceCell<Option<String>>,
}

/// The nodes of a record's header.
pub(crate) struct HeaderNodes {
    pub key: Option<usize>,
    pub value: Option<usize>,
}

impl<'b> Batch<'b> {
    pub(super) fn at(place: &'b RowPlace<'b>, node: usize) -> Batch<'b> {
        let RowPlace { tree, data, .. } = *place;
        // The older formats have neither producers nor transactions.
        let is_older = !tree.nodes[node].is_builtin(builtin::BATCH);
        let (none, no) = if is_older { (Some(-1), Some(false)) } else { (None, None) };
        let mut batch = Batch {
            place,
            node,
            compression: None,
            is_append_time: no,
            is_transactional: no,
            is_control: no,
            producer_id: none,
            producer_epoch: none,
            base_sequence: none,
            is_damaged: OnceCell::new(),
            is_aborted: if is_older { OnceCell::from(Some(false)) } else { OnceCell::new() },
        };
        for field in &tree.nodes[node + 1..tree.end(node)] {
            if field.kind() == Kind::Diagnostic || field.is_secret() {
                continue;
            }
            if field.kind() == Kind::Record || field.layout() != LayoutId::BUILTIN {
                break;
            }
            let value = || field.int(data);
            match field.field() {
                builtin::COMPRESSION => batch.compression = Some(value()),
                builtin::TIMESTAMP_TYPE => batch.is_append_time = Some(value() != 0),
                builtin::IS_TRANSACTIONAL => batch.is_transactional = Some(value() != 0),
                builtin::IS_CONTROL => batch.is_control = Some(value() != 0),
                builtin::PRODUCER_ID => batch.producer_id = Some(value()),
                builtin::PRODUCER_EPOCH => batch.producer_epoch = Some(value()),
                builtin::BASE_SEQUENCE => batch.base_sequence = Some(value()),
                builtin::RECORD_COUNT | builtin::KEY => break,
                _ => {}
            }
        }
        batch
    }

    /// Its offset in the frame, which is the same in each section.
    pub fn start(&self) -> u32 {
        self.place.tree.nodes[self.node].start()
    }

    /// Whether its checksum is wrong or a part of it is malformed, so that the values of its records can be wrong.
    pub fn is_damaged(&self) -> bool {
        let tree = self.place.tree;
        let is_error =
            |index| tree.diagnostic(index).is_some_and(|found| found.severity() == Severity::Malformed);
        *self
            .is_damaged
            .get_or_init(|| !tree.diagnostics.is_empty() && (self.node..tree.end(self.node)).any(is_error))
    }

    /// Whether it has data of an aborted transaction, if that is known.
    pub fn is_aborted(&self) -> Option<bool> {
        *self.is_aborted.get_or_init(|| self.place.is_aborted(self.node))
    }
}

impl<'r> Record<'r> {
    pub(super) fn new(batch: &'r Batch<'r>, decoded: DecodedRecord<'r>) -> Record<'r> {
        Record { batch, decoded, json: OnceCell::new(), control_type: OnceCell::new() }
    }

    /// The offset, unless it is that of a request. The broker replaces those.
    pub fn offset(&self) -> Option<i64> {
        if self.batch.place.direction == Direction::Request { None } else { self.decoded.offset() }
    }

    /// The node of the key or the value, which is given by its builtin field.
    pub fn part(&self, field: u16) -> Option<usize> {
        let DecodedRecord { tree, index, .. } = self.decoded;
        if self.decoded.batch.is_none() {
            return self.decoded.part(field);
        }
        // The place is the same for the fields of a control record, and for the undecoded rest of a truncated record.
        // Without that rest, it would pass for a tombstone.
        tree.parts(index).nth(if field == builtin::KEY { KEY_PLACE } else { KEY_PLACE + 1 })
    }

    /// The bytes of the key, the value or a header at a node.
    pub fn content(&self, index: usize, shows_secrets: bool) -> Datum<'r> {
        match self.truncated(index) {
            Some((_, start)) => Datum::Bytes(start),
            None => self.batch.place.content(index, shows_secrets),
        }
    }

    /// The stated size and the first bytes of a key, a value or a header within which the input ends. Its node is the
    /// undecoded rest of the record, which begins with the length.
    fn truncated(&self, index: usize) -> Option<(usize, &'r [u8])> {
        let DecodedRecord { tree, data, .. } = self.decoded;
        if !tree.nodes[index].is_builtin(builtin::PARTIAL) || tree.holds_secret(index) {
            return None;
        }
        let (start, size) = varint(tree.content(index, data)?).ok()?;
        Some((usize::try_from(size).ok()?, start))
    }

    /// Whether the input ends within it, so that it has fewer bytes than its length says.
    pub fn is_truncated(&self) -> bool {
        let DecodedRecord { tree, data, index, batch, .. } = self.decoded;
        let field = if batch.is_some() { builtin::RECORD_LENGTH } else { builtin::MESSAGE_SIZE };
        let Some(length) = self.decoded.part(field).map(|part| &tree.nodes[part]) else { return true };
        let record = &tree.nodes[index];
        let end = |node: &Node| i64::from(node.start()) + i64::from(node.len());
        end(length) + length.int(data) > end(record)
    }

    /// The size of the key or the value, which is given by its builtin field.
    pub fn size(&self, field: u16) -> Option<Datum<'r>> {
        let DecodedRecord { tree, data, .. } = self.decoded;
        let part = self.part(field)?;
        if let Some((size, _)) = self.truncated(part) {
            return Datum::integer(size);
        }
        tree.content(part, data).map_or(Some(Datum::Null), |bytes| Datum::integer(bytes.len()))
    }

    pub fn headers(&self) -> impl Iterator<Item = HeaderNodes> {
        let tree = self.decoded.tree;
        let parts = self.decoded.part(builtin::HEADERS).into_iter().flat_map(|all| tree.parts(all));
        parts.filter(|header| tree.nodes[*header].is_builtin(builtin::HEADER)).map(|header| {
            let mut parts = tree.parts(header);
            HeaderNodes { key: parts.next(), value: parts.next() }
        })
    }

    /// The sequence number, or -1 for none.
    pub fn sequence(&self) -> Option<i64> {
        if self.decoded.batch.is_none() {
            return Some(-1);
        }
        let DecodedRecord { tree, data, .. } = self.decoded;
        let delta = tree.nodes[self.decoded.part(builtin::OFFSET_DELTA)?].int(data);
        Some(sequence(self.batch.base_sequence?, delta))
    }

    /// The key or the value as JSON, if its table has schemas.
    pub fn json(&self, field: u16) -> Option<&str> {
        let place = self.batch.place;
        let convert = place.json?;
        let both = self.json.get_or_init(|| convert(place, &self.decoded));
        both[usize::from(field == builtin::VALUE)].as_deref()
    }

    /// The name of the type of a control record, or its number if it has no name.
    pub fn control_type(&self) -> Option<&str> {
        if self.batch.is_control != Some(true) {
            return None;
        }
        let name = self.control_type.get_or_init(|| {
            let Datum::Bytes(key) = self.content(self.part(builtin::KEY)?, false) else { return None };
            let number = parsed(control_key(key))?;
            let name = builtin::fields()[usize::from(builtin::CONTROL_TYPE)].meaning?.name(number.into());
            Some(name.map_or_else(|| format!("type {number}"), str::to_owned))
        });
        name.as_deref()
    }
}

/// The sequence number of a record. After the highest one follows 0.
fn sequence(base: i64, offset_delta: i64) -> i64 {
    if base < 0 { -1 } else { base.wrapping_add(offset_delta) & i64::from(i32::MAX) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sequence_numbers_start_again_after_the_highest() {
        let last = i64::from(i32::MAX);
        let found = [(-1, 5), (7, 0), (7, 5), (last, 0), (last, 1), (last - 1, 4)];
        assert_eq!(found.map(|(base, delta)| sequence(base, delta)), [-1, 7, 12, last, 0, 2]);
    }
}
