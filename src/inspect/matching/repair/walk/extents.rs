//! Lengths and checksums as witnesses of the structures that they cover.
//!
//! A length does not bound what is read within it, but is compared with it at the end. It can be right in two ways:
//! a sender counts either the bytes that it has written, mistakes and all, or those that it means to write.

use std::hash::{Hash, Hasher};

use super::entries::Doubts;
use super::{Open, Walk};
use crate::inspect::matching::evidence::{BIT, length_bits};
use crate::inspect::matching::repair::edit::Change;
use crate::inspect::matching::repair::values::{Read, Stop, Value};
use crate::protocol::tree::Crc;

/// The evidence in bits from a valid checksum.
const VALID_CHECKSUM: i32 = 32;
/// A length that is off by at most one part in this many still confirms its extent.
const NEARLY_RIGHT: i64 = 256;

/// Bytes that a length counts.
#[derive(Clone, Copy)]
pub struct Extent {
    start: usize,
    /// The number in the length field, if there is one.
    stated: Option<i64>,
    /// The offset of the end, if a length or a checksum gives one.
    end: Option<usize>,
    /// The growth of the walk at the start.
    growth: i64,
    checksum: Option<Checksum>,
}

impl Extent {
    pub(super) fn ends_by(&self, offset: usize) -> bool {
        self.end.is_some_and(|end| end <= offset)
    }

    /// The same for a walk that has grown by this much more.
    pub(super) fn grown(self, more: i64) -> Extent {
        Extent { growth: self.growth + more, ..self }
    }

    /// Hashes what decides whether a walk that has this `growth` agrees with the extent.
    pub(super) fn hash_at(&self, growth: Option<i64>, hasher: &mut impl Hasher) {
        let checksum = self.checksum.map(|checksum| (checksum.stored, checksum.start));
        (self.start, self.stated, self.end, growth.map(|growth| growth - self.growth), checksum).hash(hasher);
    }
}

#[derive(Clone, Copy)]
struct Checksum {
    crc: Crc,
    stored: u32,
    /// The offset of the first byte that it covers.
    start: usize,
}

/// What a checksum says about the bytes as they were written.
#[derive(Clone, Copy)]
pub struct Seal<'b> {
    pub covered: &'b [u8],
    pub is_valid: bool,
}

impl<'b> Walk<'_, 'b> {
    /// The extent that begins here, after a length that was read with a change. If that makes the length useless,
    /// the extent has the size `otherwise`, if any.
    pub(super) fn extent(
        &self,
        length: &Read<'_>,
        change: Option<Change<'_>>,
        otherwise: impl FnOnce() -> Option<usize>,
    ) -> Result<Extent, Stop> {
        let size = match change {
            Some(Change::Miscalculated | Change::Missing | Change::Uncounted) => otherwise(),
            _ => Some(length.length()?),
        };
        let stated = match (length.value, change) {
            (Value::Length(meant), Some(Change::Off(by))) if by.abs() <= meant / NEARLY_RIGHT => Some(meant),
            // Such a length was chosen to fit, so it confirms nothing.
            (_, Some(Change::Off(_) | Change::NoLength(_) | Change::Uncounted)) => None,
            (Value::Length(stated), _) => Some(stated),
            _ => None,
        };
        let end = size.map(|size| self.at.saturating_add(size));
        Ok(Extent { start: self.at, stated, end, growth: self.growth, checksum: None })
    }

    /// The extents around the next byte in the same buffer, from the innermost on.
    fn extents(&self) -> impl Iterator<Item = &Extent> {
        let same_buffer = self.open.iter().rev().take_while(|open| !matches!(open, Open::Unpacked { .. }));
        same_buffer.filter_map(|open| if let Open::Extent(extent) = open { Some(extent) } else { None })
    }

    /// The nearest known end of an extent, and the offset that the next byte would have in it without the edits.
    pub(super) fn limit(&self) -> Option<(usize, i64)> {
        self.extents().find_map(|extent| Some((extent.end?, self.at as i64 + self.growth - extent.growth)))
    }

    /// The bytes up to the nearest known end, as far as they are there.
    pub fn within_limit(&self) -> &'b [u8] {
        let rest = self.rest();
        self.limit().and_then(|(end, _)| rest.get(..end.saturating_sub(self.at))).unwrap_or(rest)
    }

    /// Whether the nearest extent with a known end, or else the buffer, ends here.
    pub fn is_at_limit(&self) -> bool {
        match self.limit() {
            Some((end, meant)) => end == self.at || end as i64 == meant,
            None => self.rest().is_empty(),
        }
    }

    /// Whether the next byte is within bytes that a length counts, or that were decompressed.
    pub fn is_enclosed(&self) -> bool {
        self.packed_at.is_some() || self.extents().next().is_some()
    }

    /// Whether a checksum covers the next byte.
    pub fn is_under_checksum(&self) -> bool {
        self.open.iter().any(|open| matches!(open, Open::Extent(Extent { checksum: Some(_), .. })))
    }

    pub(super) fn has_overrun(&self) -> bool {
        self.limit().is_some_and(|(end, meant)| self.at > end && meant > end as i64)
    }

    /// The reason for a stop, given the lengths around it. Bytes are only cut off if these say so.
    pub(super) fn stop_in_extents(&self, stop: Stop) -> Stop {
        let Stop::Cut { weight, missing } = stop else { return stop };
        let mut missing = missing;
        for end in self.extents().filter_map(|extent| extent.end) {
            if end <= self.bytes.len() {
                return Stop::Misfit;
            }
            missing = missing.max(end - self.bytes.len());
        }
        if self.packed_at.is_some() { Stop::Misfit } else { Stop::Cut { weight, missing } }
    }

    /// Begins the bytes that the checksum of the innermost extent covers.
    pub(super) fn begin_checksum(&mut self, crc: Crc, stored: u32) {
        let start = self.at;
        if let Some(Open::Extent(extent)) = self.open.iter_mut().rfind(|open| matches!(open, Open::Extent(_)))
        {
            extent.checksum = Some(Checksum { crc, stored, start });
        }
    }

    /// Compares an extent with the structure that ends here.
    pub(super) fn close_extent(&mut self, extent: &Extent) -> Result<Option<Seal<'b>>, Stop> {
        let written = (self.at - extent.start) as i64;
        let sizes = [written, written + self.growth - extent.growth];
        if extent.end.is_some_and(|end| !sizes.contains(&((end - extent.start) as i64))) {
            return Err(Stop::Misfit);
        }
        if let Some(stated) = extent.stated {
            // A sender that is off by the same number each time is as predictable as one that is right.
            let excess = stated.saturating_sub(written);
            if sizes.contains(&stated) || self.excess.replace(excess) == Some(excess) {
                // The length could not have been different, so what it has cost is given back.
                self.evidence -= i64::from(length_bits(stated, 0) * BIT);
            }
        }
        let Some(Checksum { crc, stored, start }) = extent.checksum else { return Ok(None) };
        let covered = &self.bytes[start..self.at];
        self.work += covered.len() / 256;
        let is_valid = crc.append(0, covered) == stored;
        if is_valid {
            self.evidence += i64::from(VALID_CHECKSUM * BIT);
        } else {
            self.doubt(Doubts::CHECKSUM);
        }
        Ok(Some(Seal { covered, is_valid }))
    }
}
