//! The content of a records field: record batches (magic 2, KIP-98) and the older messages (magic 0 and 1,
//! KIP-32), which can be mixed. Each entry states its own format, independently of the version of the
//! surrounding message.

pub(crate) mod attributes;
mod base;
mod batch;
mod bytes;
mod checksum;
mod compressed;
mod control;
mod count;
mod entry;
mod extent;
mod inside;
mod internal;
mod message;

pub use base::{RecordBase, SetBase};
pub(crate) use checksum::is_miscalculated;
pub(crate) use compressed::compressed;
pub(crate) use count::messages_in;
pub use entry::DecodedRecord;
pub(crate) use extent::length_by_checksum;

use super::cursor::{Cursor, Stopped};
use super::receiver::Receiver;
use crate::protocol::codec::record_batch::{
    LOG_OVERHEAD, MAGIC_OFFSET, SIZE_OFFSET, entry_start, has_valid_checksum,
};
use crate::protocol::layout::{Flags, Kind, NodeType, builtin};
use crate::protocol::schema::Topic;
use crate::protocol::tree::{DiagnosticKind, Limit};

/// A format: the field of its entries, and the minimum number of bytes after their length.
type Format = (u16, u32);
/// The minimum number of bytes after the length of an entry in any format.
const MIN_LEN: u32 = message::FORMAT.1;

/// Whether the last entry must be complete.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending {
    /// It must be complete.
    Whole,
    /// It may be truncated. A broker fills a response up to the requested limit.
    UpToLimit,
    /// The caller truncated the input.
    Cut,
}

/// Decodes all remaining bytes as the entries of a records field.
pub(crate) fn entries<R: Receiver>(cursor: &mut Cursor<'_, R>, ending: Ending) {
    cursor.is_sensitive = cursor.topic.is_some_and(Topic::is_sensitive);
    let first = cursor.pos();
    while cursor.left() > 0 {
        match cursor.skip(0, first) {
            Ok(None) => next_entry(cursor, ending),
            Ok(Some(_)) => {}
            Err(Stopped) => return,
        }
    }
}

/// Whether bytes start with a complete batch that has a valid checksum.
pub(crate) fn begins_with_batch(bytes: &[u8]) -> bool {
    bytes.get(MAGIC_OFFSET) == Some(&2) && has_valid_checksum(bytes) == Some(true)
}

/// Decodes all remaining bytes as the records of a batch, without the batch itself.
pub(crate) fn records_alone<R: Receiver>(cursor: &mut Cursor<'_, R>) {
    cursor.is_sensitive = cursor.topic.is_some_and(Topic::is_sensitive);
    batch::records_alone(cursor);
    cursor.undecoded(builtin::RECORD_REST);
}

/// Decodes an entry of a compressed message set from all remaining bytes. `magic` is that of the outer
/// message.
fn entry_of_set<R: Receiver>(cursor: &mut Cursor<'_, R>, magic: u8) {
    if let Some(found) = cursor.rest.get(MAGIC_OFFSET).filter(|found| **found != magic && **found <= 2) {
        let mixed = DiagnosticKind::MixedMagic { outer: magic as i8, inner: *found as i8 };
        cursor.report(builtin::MAGIC, cursor.pos() + MAGIC_OFFSET, mixed);
    }
    let ending = if cursor.is_cut { Ending::Cut } else { Ending::Whole };
    next_entry(cursor, ending);
}

/// Decodes the next entry, which consumes at least one byte.
fn next_entry<R: Receiver>(cursor: &mut Cursor<'_, R>, ending: Ending) {
    let bytes = cursor.rest;
    let found = bytes.len() as u64;
    let partial = |stated| {
        let usual = ending == Ending::UpToLimit;
        (ending != Ending::Cut).then_some(DiagnosticKind::PartialBatch { stated, found, usual })
    };
    let Ok((_, (_, mut length))) = entry_start(bytes) else {
        return beginning(cursor, partial(None));
    };
    // The cause comes first. With the right length, the errors that would follow from the wrong one do not arise.
    if let Some(right) = extent::other_length(bytes, length, ending) {
        let kind = DiagnosticKind::WrongBatchLength { length, right: Some(right) };
        let field = if bytes[MAGIC_OFFSET] == 2 { builtin::BATCH_LENGTH } else { builtin::MESSAGE_SIZE };
        cursor.report(field, cursor.pos() + SIZE_OFFSET, kind);
        length = right.cast_signed();
    }
    let Some(length) = u32::try_from(length).ok().filter(|length| *length >= MIN_LEN) else {
        cursor.report(
            builtin::BATCH_LENGTH,
            cursor.pos() + SIZE_OFFSET,
            DiagnosticKind::BatchLength { length, least: MIN_LEN },
        );
        return cursor.raw_records(builtin::RECORD_BYTES);
    };
    let stated = LOG_OVERHEAD as u64 + u64::from(length);
    let len = usize::try_from(stated).unwrap_or(usize::MAX);
    let magic = bytes.get(MAGIC_OFFSET).copied();
    let partial = if len > bytes.len() { partial(Some(stated)) } else { None };
    if magic.is_none() {
        return beginning(cursor, partial);
    }
    let mut entry = cursor.sub(len, Limit::Batch { length });
    match magic {
        Some(0 | 1) => known(entry, message::FORMAT, length, partial, message::fields),
        Some(2) => known(entry, batch::FORMAT, length, partial, batch::fields),
        magic => {
            let magic = magic.unwrap_or(0) as i8;
            entry.report(builtin::MAGIC, entry.pos() + MAGIC_OFFSET, DiagnosticKind::Magic { magic });
            entry.raw_records(builtin::RECORD_BYTES);
        }
    }
}

/// Decodes an entry of a known format. `partial` is the diagnostic to report if it is truncated.
fn known<R: Receiver>(
    mut cursor: Cursor<'_, R>,
    (field, least): Format,
    length: u32,
    partial: Option<DiagnosticKind>,
    fields: impl FnOnce(&mut Cursor<'_, R>) -> Result<(), Stopped>,
) {
    let start = cursor.pos();
    let entry = |cursor: &mut Cursor<'_, R>| {
        if length < least {
            let length = length as i32;
            cursor.report(
                builtin::BATCH_LENGTH,
                cursor.pos() + SIZE_OFFSET,
                DiagnosticKind::BatchLength { length, least },
            );
        } else if fields(cursor).is_ok() && !cursor.is_cut {
            cursor.surplus(builtin::BATCH_REST);
        }
        cursor.undecoded(builtin::BATCH_REST);
        if let Some(partial) = partial {
            cursor.report(field, start, partial);
        }
    };
    cursor.node(NodeType::new(Kind::Batch, Flags::empty(), field), entry);
}

/// Emits an entry that is truncated before its magic byte.
fn beginning<R: Receiver>(cursor: &mut Cursor<'_, R>, diagnostic: Option<DiagnosticKind>) {
    if let Some(diagnostic) = diagnostic {
        cursor.report(builtin::PARTIAL, cursor.pos(), diagnostic);
    }
    cursor.raw_records(builtin::PARTIAL);
}

/// A field of fixed size: kind, field and size in bytes.
type Fixed = (Kind, u16, usize);
