//! Compares the entries of an index with its segment. Both ascend, so the segment is read once.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io;
use std::path::PathBuf;

use super::{EntryFacts, LogFile, LogFileKind, Part, PartKind, Segment};
use crate::protocol::codec::index::{
    AbortedTxn, OffsetEntry, TimeEntry, aborted_txn, offset_entry, time_entry,
};
use crate::protocol::codec::primitive::parsed;
use crate::protocol::codec::record_batch::batch_header;
use crate::protocol::tree::Violation;

/// A position in the segment of an index.
pub(super) struct Comparison {
    kind: LogFileKind,
    path: PathBuf,
    segment: Segment<File>,
    base_offset: i64,
    /// The last part that was read, with its fields if it is intact.
    current: Option<(Part, Option<EntryFacts>)>,
    /// The last offset of the intact batch before it.
    passed: Option<i64>,
    /// Whether there is damage after that batch.
    is_damaged: bool,
}

/// The name of the field that does not agree with the segment, and what it has.
type Mismatch = io::Result<Option<(&'static str, String)>>;

impl Comparison {
    /// Opens the segment beside an index, if there is one.
    pub fn open(index: &LogFile) -> Option<Comparison> {
        let base_offset = index.offset.filter(|_| index.fate.is_none())?;
        let path = Some(index.directory.as_ref()?.join(format!("{base_offset:020}.log")))
            .filter(|path| path.is_file())?;
        let segment = Segment::new(File::open(&path).ok()?, Some(base_offset));
        Some(Comparison {
            kind: index.kind,
            path,
            segment,
            base_offset,
            current: None,
            passed: None,
            is_damaged: false,
        })
    }

    /// Compares the next entry. Returns the name of the field that violates a rule. Entries for damaged parts of
    /// the segment are not judged.
    pub fn entry(&mut self, entry: &[u8]) -> io::Result<Option<(&'static str, Violation)>> {
        let (rule, mismatch) = match self.kind {
            LogFileKind::OffsetIndex => {
                ("offset-index", parsed(offset_entry(entry)).map(|entry| self.position(entry)))
            }
            LogFileKind::TimeIndex => ("time-index", parsed(time_entry(entry)).map(|entry| self.time(entry))),
            _ => ("transaction-index", parsed(aborted_txn(entry)).map(|entry| self.transaction(entry))),
        };
        Ok(mismatch.transpose()?.flatten().map(|(field, found)| (field, Violation::of(rule, found))))
    }

    /// Whether any of these entries of an offset or time index describes a batch of the segment. They need not ascend.
    pub fn any_fits(&self, entries: &[&[u8]]) -> io::Result<bool> {
        // The relative offsets, by the position or the timestamp of their entries.
        let mut offsets = HashMap::<i64, Vec<i32>>::new();
        for (key, relative_offset) in entries.iter().filter_map(|entry| fields(self.kind, entry)) {
            offsets.entry(key).or_default().push(relative_offset);
        }
        let mut segment = Segment::new(File::open(&self.path)?, Some(self.base_offset));
        while let Some(raw) = segment.next_raw()? {
            let Some(batch) = EntryFacts::of(segment.bytes()).filter(|_| raw.is_intact) else { continue };
            let key = match self.kind {
                LogFileKind::OffsetIndex => i64::try_from(raw.part.start).ok(),
                _ => batch.max_timestamp,
            };
            let is_in_batch = |relative: &i32| {
                (batch.base_offset..=batch.last_offset)
                    .contains(&self.base_offset.saturating_add((*relative).into()))
            };
            if key.and_then(|key| offsets.get(&key)).is_some_and(|offsets| offsets.iter().any(is_in_batch)) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn position(&mut self, OffsetEntry { relative_offset, position }: OffsetEntry) -> Mismatch {
        // The segment of a running broker grows.
        let size = fs::metadata(&self.path)?.len();
        let Some(at) = u64::try_from(position).ok().filter(|at| *at < size) else {
            return Ok(Some((
                "Position",
                format!("position {position}, outside the segment of {size} bytes"),
            )));
        };
        while self.current.is_none_or(|(part, _)| part.start + part.len <= at) && self.advance()? {}
        let offset = self.base_offset.saturating_add(relative_offset.into());
        Ok(match self.current {
            Some((part, _)) if part.kind == PartKind::Padding && part.start <= at => {
                Some(("Position", format!("position {at}, after the last batch")))
            }
            Some((part, Some(_))) if part.start < at => {
                Some(("Position", format!("position {at}, inside the batch at {}", part.start)))
            }
            Some((part, Some(batch))) if part.start == at => {
                if batch.magic == 2 && offset < batch.base_offset {
                    Some((
                        "RelativeOffset",
                        format!("offset {offset} for a batch that starts at offset {}", batch.base_offset),
                    ))
                } else {
                    // Older brokers make one entry for several batches: the first position with the last offset.
                    self.batch_with(offset, "RelativeOffset", |_, _| None)?
                }
            }
            _ => None,
        })
    }

    fn time(&mut self, TimeEntry { timestamp, relative_offset }: TimeEntry) -> Mismatch {
        self.batch_with(
            self.base_offset.saturating_add(relative_offset.into()),
            "RelativeOffset",
            |batch, _| {
                let max = batch.max_timestamp.filter(|max| *max != timestamp)?;
                Some(("Timestamp", format!("{timestamp} for a batch with the maxTimestamp {max}")))
            },
        )
    }

    fn transaction(&mut self, entry: AbortedTxn) -> Mismatch {
        self.batch_with(entry.last_offset, "LastOffset", |batch, bytes| {
            let is_marker =
                batch.is_control() && parsed(batch_header(bytes))?.producer_id == entry.producer_id;
            (!is_marker).then(|| ("LastOffset", format!("no such marker at offset {}", entry.last_offset)))
        })
    }

    /// Goes to the batch with an offset, which is the value of `field`, and calls `compare` with it.
    fn batch_with(
        &mut self,
        offset: i64,
        field: &'static str,
        compare: impl FnOnce(EntryFacts, &[u8]) -> Option<(&'static str, String)>,
    ) -> Mismatch {
        let reached = |this: &Comparison| this.current?.1.filter(|batch| batch.last_offset >= offset);
        while reached(self).is_none() && self.advance()? {}
        Ok(match reached(self) {
            // The index does not ascend, which is reported anyway.
            _ if self.passed >= Some(offset) => None,
            // A compressed message set states only its last offset.
            Some(batch) if batch.base_offset <= offset || batch.magic < 2 && !self.is_damaged => {
                compare(batch, self.segment.bytes())
            }
            _ if self.is_damaged => None,
            _ => Some((field, format!("offset {offset}, which no batch of the segment has"))),
        })
    }

    /// Reads the next part. Returns `false` at the end.
    fn advance(&mut self) -> io::Result<bool> {
        if let Some((_, Some(batch))) = self.current.take() {
            (self.passed, self.is_damaged) = (Some(batch.last_offset), false);
        }
        let Some(raw) = self.segment.next_raw()? else { return Ok(false) };
        self.is_damaged |= !raw.is_intact && raw.part.kind != PartKind::Padding;
        self.current = Some((raw.part, EntryFacts::of(self.segment.bytes()).filter(|_| raw.is_intact)));
        Ok(true)
    }
}

/// Whether Kafka can have written an entry of an offset or time index, for whatever content of the segment.
pub(super) fn is_possible(kind: LogFileKind, entry: &[u8]) -> bool {
    matches!(fields(kind, entry), Some((0.., 0..)))
}

/// The position or the timestamp of such an entry, and its relative offset.
fn fields(kind: LogFileKind, entry: &[u8]) -> Option<(i64, i32)> {
    match kind {
        LogFileKind::OffsetIndex => {
            parsed(offset_entry(entry)).map(|entry| (entry.position.into(), entry.relative_offset))
        }
        _ => parsed(time_entry(entry)).map(|entry| (entry.timestamp, entry.relative_offset)),
    }
}
