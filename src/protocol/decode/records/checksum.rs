//! The cause of a wrong checksum, where one mistake or one change explains it.
//!
//! Any mismatch of 32 bits can be explained by some change of 4 bytes. Only few changes are therefore accepted, so
//! that fewer than one in 5,000 entries with random damage gets a cause.

use crate::protocol::codec::primitive::{parsed, signed_of, uint32};
use crate::protocol::codec::record_batch::{
    ATTRIBUTES_OFFSET, CRC_OFFSET, LOG_OVERHEAD, MAGIC_OFFSET, MESSAGE_CRC_OFFSET, RECORD_BATCH_OVERHEAD,
    SIZE_OFFSET, SMALLEST_SIZES,
};
use crate::protocol::decode::fast::batch_header::NODES;
use crate::protocol::layout::{Kind, builtin};
use crate::protocol::tree::{ChecksumCause, Crc};

/// Longer entries are not examined, since each is read several times.
const MAX_LEN: usize = 1 << 20;
/// The maximum number of covered bytes in which a changed bit, or an early end, is searched.
const MAX_SEARCHED: usize = 16 << 10;
/// The maximum number of covered bytes in which any change of one byte is searched.
const MAX_FOR_BYTES: usize = 1 << 10;
/// The maximum difference between two plausible values of a field.
const NEAR: u64 = 1 << 12;

/// A field under the checksum: its builtin number, its offset in the entry, and its size.
type Covered = (u16, usize, usize);

/// An entry whose checksum is wrong.
struct Mismatch<'e> {
    entry: &'e [u8],
    crc: Crc,
    /// The offset of the checksum. It covers all bytes after itself.
    at: usize,
    stored: u32,
    computed: u32,
}

/// Explains the checksum of a complete batch or message.
#[cold]
pub(super) fn cause(entry: &[u8], stored: u32, computed: u32) -> Option<ChecksumCause> {
    let (crc, at) = checksum_of(*entry.get(MAGIC_OFFSET)?);
    match stored {
        0 => return Some(ChecksumCause::Unset),
        _ if stored == computed.swap_bytes() => return Some(ChecksumCause::LittleEndian),
        _ if stored == !computed => return Some(ChecksumCause::Inverted),
        _ if entry.len() > MAX_LEN => return None,
        _ => {}
    }
    let mismatch = Mismatch { entry, crc, at, stored, computed };
    mismatch.other_calculation().or_else(|| mismatch.new_producer()).or_else(|| mismatch.change())
}

/// The algorithm and the offset of the checksum in an entry with this magic.
pub(super) fn checksum_of(magic: u8) -> (Crc, usize) {
    if magic == 2 { (Crc::Castagnoli, CRC_OFFSET) } else { (Crc::Ieee, MESSAGE_CRC_OFFSET) }
}

/// Whether the wrong checksum of an entry is the mistake of its sender. If it can be damage instead, a new checksum
/// would hide that.
pub(crate) fn is_miscalculated(entry: &[u8]) -> bool {
    let Some(&magic @ 0..=2) = entry.get(MAGIC_OFFSET) else { return false };
    let (crc, at) = checksum_of(magic);
    let Some(stored) = entry.get(at..).and_then(|bytes| parsed(uint32(bytes))) else { return false };
    if entry.len() < LOG_OVERHEAD + SMALLEST_SIZES[usize::from(magic)] as usize {
        return stored == 0;
    }
    match cause(entry, stored, crc.append(0, &entry[at + 4..])) {
        Some(
            ChecksumCause::Unset
            | ChecksumCause::LittleEndian
            | ChecksumCause::Inverted
            | ChecksumCause::Calculation { .. },
        ) => true,
        // The checksum is right for other bytes. Nothing says whether the sender has changed them, or damage.
        _ => false,
    }
}

impl Crc {
    /// Continues a checksum with more bytes.
    pub(crate) fn append(self, crc: u32, bytes: &[u8]) -> u32 {
        match self {
            Crc::Castagnoli => crc32c::crc32c_append(crc, bytes),
            Crc::Ieee => {
                let mut hasher = crc32fast::Hasher::new_with_initial(crc);
                hasher.update(bytes);
                hasher.finalize()
            }
        }
    }

    /// Undoes the shifts of the register for one byte.
    fn rewind(self, register: u32) -> u32 {
        let polynomial = match self {
            Crc::Castagnoli => 0x82f6_3b78,
            Crc::Ieee => 0xedb8_8320,
        };
        (0..8)
            .fold(register, |bits, _| if bits >> 31 == 1 { (bits ^ polynomial) << 1 | 1 } else { bits << 1 })
    }
}

impl Mismatch<'_> {
    fn start(&self) -> usize {
        self.at + 4
    }

    /// Finds another algorithm or another range of bytes that gives the stored checksum.
    fn other_calculation(&self) -> Option<ChecksumCause> {
        let (start, end) = (self.start(), self.entry.len());
        let found = |used: Crc, from: usize, to: usize| ChecksumCause::Calculation {
            used,
            needed: self.crc,
            extra: start as i8 - from as i8,
            short: (end - to) as u32,
        };
        let starts = [start, 0, SIZE_OFFSET, LOG_OVERHEAD, MAGIC_OFFSET, self.at, start + 1, start + 2];
        let records = (self.crc == Crc::Castagnoli).then_some(RECORD_BATCH_OVERHEAD);
        let starts = starts.into_iter().chain(records.into_iter().flat_map(|at| [at - 4, at]));
        // The checksum itself was not known yet.
        let mut blank = self.entry.to_vec();
        blank[self.at..start].fill(0);
        for from in starts.filter(|from| *from < end) {
            let without = [&blank[from.min(self.at)..self.at], &blank[start.max(from)..]];
            for used in [Crc::Castagnoli, Crc::Ieee] {
                let skipping = without.iter().fold(0, |crc, bytes| used.append(crc, bytes));
                if used.append(0, &blank[from..]) == self.stored || skipping == self.stored {
                    return Some(found(used, from, end));
                }
            }
        }
        let mut crc = 0;
        let last = (start..end.min(start + MAX_SEARCHED)).find(|at| {
            crc = self.crc.append(crc, &self.entry[*at..=*at]);
            crc == self.stored
        })?;
        Some(found(self.crc, start, last + 1))
    }

    /// Checks whether the id, epoch and sequence number of a producer were set after the checksum.
    fn new_producer(&self) -> Option<ChecksumCause> {
        let first = self.fields().into_iter().find(|(field, ..)| *field == builtin::PRODUCER_ID)?.1;
        let matches = |filler: &u8| {
            let pieces = [&self.entry[ATTRIBUTES_OFFSET..first], &[*filler; 14], &self.entry[first + 14..]];
            pieces.iter().fold(0, |crc, bytes| self.crc.append(crc, bytes)) == self.stored
        };
        let filler = [0xff, 0].into_iter().find(matches)?;
        Some(ChecksumCause::Producer { was: filler.cast_signed() })
    }

    fn fields(&self) -> Vec<Covered> {
        match self.entry[MAGIC_OFFSET] {
            2 => NODES
                .iter()
                .filter(|node| node.kind() == Kind::Int && node.start() as usize >= ATTRIBUTES_OFFSET)
                .map(|node| (node.field(), node.start() as usize, node.len() as usize))
                .collect(),
            1 => vec![
                (builtin::MESSAGE_ATTRIBUTES, MAGIC_OFFSET + 1, 1),
                (builtin::MESSAGE_TIMESTAMP, MAGIC_OFFSET + 2, 8),
            ],
            _ => vec![(builtin::MESSAGE_ATTRIBUTES, MAGIC_OFFSET + 1, 1)],
        }
    }

    /// Finds one field of the header, or else one byte, that had another value when the checksum was calculated.
    fn change(&self) -> Option<ChecksumCause> {
        // A CRC is linear. The difference of two checksums, rewound to an offset, is the difference of the 4 bytes
        // there that would cause it.
        let (mut register, mut byte) = (self.stored ^ self.computed, None);
        let covered = self.entry.len() - self.start();
        let mut differences = [0; RECORD_BATCH_OVERHEAD];
        for at in (self.start()..self.entry.len()).rev() {
            register = self.crc.rewind(register);
            if let Some(difference) = differences.get_mut(at) {
                *difference = register;
            }
            let is_bit = register.is_power_of_two() && covered <= MAX_SEARCHED;
            if register <= 0xff && (is_bit || covered <= MAX_FOR_BYTES) {
                byte = Some(ChecksumCause::Byte { after: (at - self.at) as u32 });
            }
        }
        self.fields().into_iter().find_map(|field| self.earlier_value(field, &differences)).or(byte)
    }

    /// Finds a plausible value of a field that gives the stored checksum.
    fn earlier_value(&self, (field, at, len): Covered, differences: &[u32]) -> Option<ChecksumCause> {
        let read = |at: usize| self.entry.get(at..at + len).map(signed_of);
        let now = read(at)?;
        let gives_stored = |was: &i64| {
            let pieces =
                [&self.entry[self.start()..at], &was.to_be_bytes()[8 - len..], &self.entry[at + len..]];
            pieces.iter().fold(0, |crc, bytes| self.crc.append(crc, bytes)) == self.stored
        };
        // The last bytes of the field follow from the difference.
        let low = len.min(4);
        let difference = u64::from(differences[at + len - low].swap_bytes()) >> (32 - 8 * low);
        let unused = 64 - 8 * len;
        let derived = (now ^ difference.cast_signed()) << unused >> unused;
        let other_time = match field {
            builtin::BASE_TIMESTAMP => read(at + len),
            builtin::MAX_TIMESTAMP => read(at - len),
            _ => None,
        };
        let is_plausible =
            |was: &i64| [now, 0].iter().chain(&other_time).any(|near| near.abs_diff(*was) <= NEAR);
        let mut values = Some(derived).filter(is_plausible).into_iter().chain([-1, 0]).chain(other_time);
        let was = values.find(gives_stored)?;
        Some(match field {
            builtin::ATTRIBUTES | builtin::MESSAGE_ATTRIBUTES => {
                ChecksumCause::Attributes { was: was as i16, now: now as i16 }
            }
            _ => ChecksumCause::Field { field, was },
        })
    }
}
