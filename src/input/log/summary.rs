//! Totals of a segment.

use super::OpenTransaction;
use super::facts::EntryFacts;

/// Totals over the batches of a segment.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Summary {
    /// The number of complete batches, including messages of older formats.
    pub batches: u64,
    /// The number of messages of older formats. Messages within compressed sets are not counted.
    pub messages: u64,
    /// The number of batches that are truncated or of an unknown format.
    pub other: u64,
    /// The number of records according to the batch headers.
    pub records: u64,
    /// The offset of the first record.
    pub first_offset: Option<i64>,
    /// The greatest offset.
    pub last_offset: Option<i64>,
    /// The minimum and the maximum timestamp.
    pub timestamps: Option<(i64, i64)>,
    /// The number of batches per codec, indexed by codec number.
    pub codecs: [u64; 8],
    /// The number of batches that belong to transactions.
    pub transactional: u64,
    /// The number of batches of control records.
    pub control: u64,
    /// The number of bytes in the counted batches.
    pub bytes: u64,
    /// The number of zero bytes at the end of the file.
    pub padding: u64,
    /// The number of bytes in damaged ranges.
    pub undecoded: u64,
    /// The transactions without a marker, if it is the last segment of its partition.
    pub open_transactions: Vec<OpenTransaction>,
}

impl Summary {
    /// Counts an entry of `len` bytes. `None` is a truncated entry or one of an unknown format.
    pub(super) fn add(&mut self, entry: Option<&EntryFacts>, len: u64) {
        self.bytes += len;
        let Some(entry) = entry else {
            self.other += 1;
            return;
        };
        self.batches += 1;
        match entry.records {
            Some(records) => self.records += u64::try_from(records).unwrap_or(0),
            None => self.messages += 1,
        }
        self.first_offset.get_or_insert(entry.base_offset);
        self.last_offset = Some(self.last_offset.unwrap_or(i64::MIN).max(entry.last_offset));
        for time in
            [entry.first_timestamp, entry.max_timestamp].into_iter().flatten().filter(|time| *time > 0)
        {
            let (least, greatest) = self.timestamps.unwrap_or((time, time));
            self.timestamps = Some((least.min(time), greatest.max(time)));
        }
        self.codecs[usize::from(entry.codec())] += 1;
        self.transactional += u64::from(entry.is_transactional());
        self.control += u64::from(entry.is_control());
    }

    /// The number of offsets without a record between the first and the last. `None` if there are messages,
    /// which may contain sets.
    pub fn missing_offsets(&self) -> Option<u64> {
        let (first, last) = (self.first_offset?, self.last_offset?);
        let range = u64::try_from(last.checked_sub(first)?.checked_add(1)?).ok()?;
        range.checked_sub(self.records).filter(|_| self.messages == 0)
    }
}
