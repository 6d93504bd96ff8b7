//! Record batches: magic 2, since Kafka 0.11 (KIP-98).

use super::attributes::{self, Attributes, Compression, attributes};
use super::compressed::compressed;
use super::inside::{self, Prefix};
use super::{Format, checksum, control};
use crate::protocol::codec::primitive::{self, parsed};
use crate::protocol::codec::record_batch::{
    ATTRIBUTES_OFFSET, BatchHeader, RECORDS_COUNT_OFFSET, SMALLEST_SIZES, batch_header,
};
use crate::protocol::decode::cursor::{Cursor, Stopped};
use crate::protocol::decode::fast::batch_header::{NODES, all_fields};
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::layout::{Flags, Kind, NodeType, builtin};
use crate::protocol::tree::{ComputedChecksum, DiagnosticKind, Limit};

/// The minimum size of a batch comprises all of these fields.
pub(super) const FORMAT: Format = (builtin::BATCH, SMALLEST_SIZES[2]);

/// Decodes the fields before the records one by one.
fn each_field<R: Receiver>(cursor: &mut Cursor<'_, R>) -> Result<BatchHeader, Stopped> {
    let batch = cursor.rest;
    for node in &NODES {
        match (node.kind(), node.field()) {
            // They are added with the attributes.
            (Kind::Bits, _) => {}
            (_, builtin::ATTRIBUTES) => _ = attributes(cursor, builtin::ATTRIBUTES, 2, attributes::OF_BATCH)?,
            (kind, field) => {
                let bytes = cursor.fixed(kind, field, node.len() as usize)?;
                if field == builtin::CRC_32C {
                    let covered = batch.get(ATTRIBUTES_OFFSET..).unwrap_or_default();
                    check(cursor, field, batch, bytes, || crc32c::crc32c(covered));
                }
            }
        }
    }
    parsed(batch_header(batch)).ok_or(Stopped)
}

/// Decodes a batch as far as possible.
pub(super) fn fields<R: Receiver>(cursor: &mut Cursor<'_, R>) -> Result<(), Stopped> {
    let count_at = cursor.pos() + RECORDS_COUNT_OFFSET;
    let header = match all_fields(cursor) {
        Some(header) => header,
        None => each_field(cursor)?,
    };
    let (last_offset, stated) = (header.last_offset_delta, header.record_count);
    let Attributes { compression, control } = Attributes::of(header.attributes as u8, attributes::OF_BATCH);
    if stated < 0 {
        cursor.report(builtin::RECORD_COUNT, count_at, DiagnosticKind::RecordCount { stated, found: 0 });
        return Err(Stopped);
    }
    let expected = Expected { stated: Some(stated as u32), count_at, last_offset, control };
    match compression {
        Compression::None if cursor.wants_records() => records(cursor, &expected)?,
        Compression::None => cursor.raw_records(builtin::SKIPPED_RECORDS),
        // As in messages, nested compression is rejected, because its decompressed size would be unbounded.
        Compression::With(codec) if cursor.in_set => {
            if !cursor.rest.is_empty() {
                cursor.report(builtin::compressed_by(codec), cursor.pos(), DiagnosticKind::NestedCompression);
                cursor.raw_records(builtin::compressed_by(codec));
            }
        }
        Compression::With(codec) => compressed(cursor, codec, |cursor| records(cursor, &expected)),
        Compression::Unknown(codec) => {
            cursor.report(builtin::COMPRESSED, cursor.pos(), DiagnosticKind::Codec { codec });
            cursor.undecoded(builtin::COMPRESSED);
        }
    }
    Ok(())
}

/// The properties of the records that the batch's fields state.
struct Expected {
    /// The number of records; `None` to decode as many as there are.
    stated: Option<u32>,
    /// The offset of the record count in the frame.
    count_at: usize,
    last_offset: i32,
    /// Whether they are control records.
    control: bool,
}

/// Reports a mismatch of the checksum that was just read from `entry`, or that it cannot be verified.
pub(super) fn check<R: Receiver>(
    cursor: &mut Cursor<'_, R>,
    field: u16,
    entry: &[u8],
    stored: &[u8],
    compute: impl FnOnce() -> u32,
) {
    let at = cursor.pos() - stored.len();
    if cursor.is_cut {
        return cursor.report(field, at, DiagnosticKind::Unchecked);
    }
    let stored = parsed(primitive::uint32(stored)).unwrap_or(0);
    let ComputedChecksum { computed, cause, .. } = match cursor.receiver.tree() {
        // Receivers without a tree only ask whether there is an error.
        None => ComputedChecksum { at, computed: compute(), cause: None },
        Some(tree) => tree.carried_checksum(at).unwrap_or_else(|| {
            let computed = compute();
            let cause = if computed == stored { None } else { checksum::cause(entry, stored, computed) };
            let checksum = ComputedChecksum { at, computed, cause };
            tree.carry_checksum(checksum);
            checksum
        }),
    };
    if stored != computed {
        cursor.report(field, at, DiagnosticKind::Checksum { stored, computed, cause });
    }
}

/// The number of consecutive malformed records after which the rest of a batch is not decoded as records.
/// Millions of zeros compress to a few bytes, and each would be a record with several diagnostics. The message is
/// malformed either way.
const MAX_MALFORMED: u32 = 1000;

fn records<R: Receiver>(cursor: &mut Cursor<'_, R>, expected: &Expected) -> Result<(), Stopped> {
    let Expected { stated, count_at, .. } = *expected;
    let (start, mut found, mut malformed) = (cursor.pos(), 0, 0);
    let abandoned_after = cursor.receiver.tree().and_then(|tree| tree.abandoned_after());
    while stated.is_none_or(|stated| found < stated) {
        if abandoned_after == Some(u64::from(found)) {
            return abandon(cursor);
        }
        if let Some(skipped) = cursor.skip(found as usize, start)? {
            found += skipped as u32;
            continue;
        }
        if cursor.rest.is_empty() {
            if cursor.is_cut {
                return Err(Stopped);
            }
            let Some(stated) = stated.map(|stated| stated as i32) else { return Ok(()) };
            cursor.report(builtin::RECORD_COUNT, count_at, DiagnosticKind::RecordCount { stated, found });
            return Ok(());
        }
        let node_type = NodeType::new(Kind::Record, Flags::ELEMENT, builtin::RECORD);
        let is_sound = cursor.node(node_type, |cursor| {
            record(cursor, expected).inspect_err(|_| cursor.undecoded(builtin::RECORD_REST))
        })?;
        found += 1;
        malformed = if is_sound { 0 } else { malformed + 1 };
        if malformed == MAX_MALFORMED && !cursor.rest.is_empty() {
            return abandon(cursor);
        }
    }
    Ok(())
}

/// Gives up the rest of a batch after the maximum number of malformed records.
fn abandon<R: Receiver>(cursor: &mut Cursor<'_, R>) -> Result<(), Stopped> {
    cursor.report(builtin::RECORD_REST, cursor.pos(), DiagnosticKind::NoRecords { malformed: MAX_MALFORMED });
    Err(Stopped)
}

/// Decodes all available records without a surrounding batch.
pub(super) fn records_alone<R: Receiver>(cursor: &mut Cursor<'_, R>) {
    // Errors have been reported.
    let _ = records(cursor, &Expected { stated: None, count_at: 0, last_offset: i32::MAX, control: false });
}

/// Decodes a record. Errors after its length do not affect the next record. Returns whether it is
/// well-formed.
fn record<R: Receiver>(cursor: &mut Cursor<'_, R>, expected: &Expected) -> Result<bool, Stopped> {
    let start = cursor.pos();
    let length = cursor.varint(builtin::RECORD_LENGTH)?;
    let found = cursor.rest.len() as u64;
    let Ok(len) = usize::try_from(length) else {
        cursor.report(builtin::RECORD_LENGTH, start, DiagnosticKind::NegativeLength { value: length.into() });
        return Err(Stopped);
    };
    if len as u64 > found && !cursor.is_cut {
        let kind = DiagnosticKind::Length { stated: len as u64, found, limit: cursor.limit };
        cursor.report(builtin::RECORD_LENGTH, start, kind);
        return Err(Stopped);
    }
    let mut inner = cursor.sub(len, Limit::Record { length: len as u32 });
    let is_read = record_fields(&mut inner, expected).is_ok();
    let is_sound = is_read && inner.rest.is_empty();
    if is_read && !inner.is_cut {
        inner.surplus(builtin::RECORD_REST);
    } else {
        inner.undecoded(builtin::RECORD_REST);
    }
    Ok(is_sound)
}

fn record_fields<R: Receiver>(cursor: &mut Cursor<'_, R>, expected: &Expected) -> Result<(), Stopped> {
    cursor.fixed(Kind::Int, builtin::RECORD_ATTRIBUTES, 1)?;
    cursor.varlong(builtin::TIMESTAMP_DELTA)?;
    let at = cursor.pos();
    let offset = cursor.varint(builtin::OFFSET_DELTA)?;
    if offset > expected.last_offset {
        let kind = DiagnosticKind::LastOffset { stated: expected.last_offset, found: offset };
        cursor.report(builtin::OFFSET_DELTA, at, kind);
    }
    if expected.control {
        control::key_and_value(cursor)?;
    } else {
        inside::key_and_value(cursor, Prefix::Varint)?;
    }
    if primitive::varint(cursor.rest).is_err() {
        // Headers cannot be shown, not even their number.
        return cursor.varint(builtin::HEADER_COUNT).map(|_| ());
    }
    cursor.node(NodeType::new(Kind::Array, Flags::empty(), builtin::HEADERS), headers)
}

fn headers<R: Receiver>(cursor: &mut Cursor<'_, R>) -> Result<(), Stopped> {
    let at = cursor.pos();
    let value = cursor.varint(builtin::HEADER_COUNT)?;
    if value < 0 {
        cursor.report(builtin::HEADER_COUNT, at, DiagnosticKind::HeaderCount { value });
    }
    // A header has at least two bytes, so an excessive count soon reaches the end.
    let (start, mut index) = (cursor.pos(), 0);
    while index < value {
        if let Some(skipped) = cursor.skip(index as usize, start)? {
            index += skipped as i32;
            continue;
        }
        index += 1;
        if cursor.rest.is_empty() {
            return cursor.varint_bytes(builtin::HEADER_KEY);
        }
        cursor.node(NodeType::new(Kind::Struct, Flags::ELEMENT, builtin::HEADER), |cursor| {
            header(cursor).inspect_err(|_| cursor.undecoded(builtin::RECORD_REST))
        })?;
    }
    Ok(())
}

fn header<R: Receiver>(cursor: &mut Cursor<'_, R>) -> Result<(), Stopped> {
    let before = cursor.rest;
    cursor.varint_bytes(builtin::HEADER_KEY)?;
    let key = &before[..before.len() - cursor.rest.len()];
    let key = primitive::varint(key).map_or(key, |(key, _)| key);
    inside::header_value(cursor, key)
}
