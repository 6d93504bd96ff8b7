//! The lengths, counts and checksums of batches, messages and records. New ones must not hide damage.

use super::piece::Piece;
use super::{Damaged, Writer};
use crate::inspect::matching::repair::formats::Duty;
use crate::inspect::matching::repair::site::Code;
use crate::inspect::matching::repair::values::Value;
use crate::inspect::matching::repair::walk::{BatchSums, Seal};
use crate::protocol::codec::record_batch::CONTROL_FLAG_MASK;
use crate::protocol::compression::Compression;
use crate::protocol::decode::records::is_miscalculated;
use crate::protocol::tree::Crc;

impl<'l, 'b> Writer<'_, 'l, 'b> {
    /// Sets the fields of a batch, a message or a record that follow from the others.
    pub(super) fn calculate(&mut self, fields: &mut [Piece<'l, 'b>]) -> Result<(), Damaged> {
        let Some(end) = fields.last().map(|end| end.visit) else { return Ok(()) };
        let sums = if let Value::BatchEnd(sums) = end.read.value { Some(sums) } else { None };
        if lacks_records(fields, sums) {
            return Err(Damaged);
        }
        for field in fields.iter_mut() {
            match (field.visit.site.duty, sums) {
                (Some(Duty::RecordCount), Some(sums)) => field.set(sums.count),
                (Some(Duty::LastOffsetDelta), Some(sums)) => field.set(sums.last_offset_delta),
                (Some(Duty::BaseTimestamp), Some(sums)) => field.set(sums.base_timestamp),
                (Some(Duty::MaxTimestamp), Some(sums)) => field.set(sums.max_timestamp),
                _ => {}
            }
        }
        let find = |fields: &[Piece<'_, '_>], duty| {
            fields.iter().position(|field| field.visit.site.duty == Some(duty))
        };
        if let Some(index) = find(fields, Duty::Length) {
            let length = fields[index + 1..].iter().map(Piece::size).sum::<usize>();
            fields[index].set(length as i64);
            fields[index].growth = fields.iter().find_map(|field| field.body.growth());
            fields[index].elements = sums.map(|sums| sums.count);
        }
        match find(fields, Duty::Checksum) {
            Some(index) => self.seal(fields, index, end.seal),
            None => Ok(()),
        }
    }

    /// Sets the checksum at `index`. The one that was written must be valid, for the written or for the corrected
    /// bytes, or else be wrong in a way that only a sender can be.
    fn seal(
        &mut self,
        fields: &mut [Piece<'l, 'b>],
        index: usize,
        seal: Option<Seal<'b>>,
    ) -> Result<(), Damaged> {
        let crc = if fields[index].visit.site.code == Code::Batch { Crc::Castagnoli } else { Crc::Ieee };
        let covered = fields[index + 1..].iter().flat_map(|field| [&field.head, &field.body.bytes]);
        let right = covered.fold(0, |sum, bytes| crc.append(sum, bytes));
        let stored = fields[index].visit.read.number().map(|stored| stored as u32);
        // A broker stores only sound batches, so any other checksum would seal damage.
        if stored != Some(right) && (self.is_stored || is_marker_as_data(fields)) {
            return Err(Damaged);
        }
        match (stored, seal) {
            (None, _) | (_, Some(Seal { is_valid: true, .. })) => {}
            (Some(stored), _) if stored == right => self.is_confirmed = true,
            (Some(_), Some(Seal { covered, .. })) => {
                let mut entry =
                    Vec::from_iter(fields[..=index].iter().flat_map(|field| &field.head).copied());
                entry.extend(covered);
                if !is_miscalculated(&entry) {
                    return Err(Damaged);
                }
                fields[index].is_miscalculated = true;
            }
            (Some(_), None) => return Err(Damaged),
        }
        fields[index].set(right.into());
        Ok(())
    }
}

/// Whether a batch or a compressed message lacks records that its fields speak of.
fn lacks_records(fields: &[Piece<'_, '_>], sums: Option<BatchSums>) -> bool {
    let field = |duty| fields.iter().find(|field| field.visit.site.duty == Some(duty));
    if let Some(sums) = sums {
        let stated = |duty| field(duty).and_then(Piece::stated);
        let offsets = stated(Duty::LastOffsetDelta).map(|last| last + 1);
        // One field can be miscalculated, but not two in the same way.
        return stated(Duty::RecordCount).is_some_and(|count| count > sums.count && Some(count) == offsets);
    }
    let attributes = field(Duty::Attributes).and_then(|attributes| attributes.meant).unwrap_or(0);
    Compression::of(attributes as i16) != Compression::None
        && field(Duty::Value).is_some_and(|value| value.body.bytes.is_empty())
}

/// Whether a batch of data has nothing but the record that ends a transaction. It must then have lost its control flag.
fn is_marker_as_data(fields: &[Piece<'_, '_>]) -> bool {
    let field = |duty| fields.iter().find(|field| field.visit.site.duty == Some(duty));
    let attributes = field(Duty::Attributes).and_then(|attributes| attributes.meant).unwrap_or(0);
    // The key is a version and a type, and the value a version and the epoch of the coordinator.
    let is_marker = |records: &Piece<'_, '_>| {
        matches!(records.body.bytes[..], [32, 0, 0, 0, 8, 0, 0, 0, 0 | 1, 12, 0, 0, _, _, _, _, 0])
    };
    attributes as i16 & CONTROL_FLAG_MASK == 0 && field(Duty::Records).is_some_and(is_marker)
}
