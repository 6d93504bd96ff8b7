//! Finds out whether the batches of a segment were aborted, by reading ahead to the markers of their transactions.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};

use super::directory::next_segment;
use super::window::Window;
use super::{EntryFacts, LogFile, PartKind, Segment};
use crate::protocol::codec::primitive::parsed;
use crate::protocol::codec::record_batch::{LOG_OVERHEAD, entry_start, has_valid_checksum};
use crate::protocol::codec::transaction::{Marker, TransactionalBatch};
use crate::support::budget::{Account, Budget, Share};

/// The memory for a marker in a half-full node of the map, in bytes.
const MARKER: usize = 48;
/// The number of bytes that are read ahead in a pipe, and kept in memory.
const LOOKAHEAD: usize = 4 << 20;

/// A second reader of a segment and of those after it. It reads only as far as it must.
pub(super) struct Markers {
    file: LogFile,
    /// `None` after the last segment.
    reader: Option<Segment<File>>,
    /// For a pipe, which has no second reader: the position up to which it was searched.
    searched: Option<u64>,
    /// The offset after the last batch that was read.
    next_offset: i64,
    /// The offset after the first segment, once it is known.
    end: Option<i64>,
    /// The markers by producer id and offset.
    found: BTreeMap<(i64, i64), Marker>,
    /// The offset of a damaged or missing range, which may have had markers.
    gap: Option<i64>,
    account: Account,
}

impl<R: Read> Segment<R> {
    /// Gives aborted batches a note.
    pub fn find_aborted(&mut self, file: &LogFile, budget: &Budget) {
        let reader = open(file);
        self.markers = Some(Box::new(Markers {
            file: file.clone(),
            searched: reader.is_none().then_some(0),
            reader,
            next_offset: i64::MIN,
            end: None,
            found: BTreeMap::new(),
            gap: None,
            account: budget.account(Share::Tables, "some aborted records are not marked"),
        }));
    }
}

impl Markers {
    /// Whether the batch of `len` bytes at the start of a window has data of an aborted transaction; `None` if its
    /// marker is not found. All batches must be passed in order.
    pub fn is_aborted(&mut self, window: &mut Window<impl Read>, len: usize) -> io::Result<Option<bool>> {
        let Some(TransactionalBatch { producer_id, offset, marker }) =
            TransactionalBatch::of(window.bytes(len))
        else {
            return Ok(Some(false));
        };
        if marker.is_some() {
            if self.found.remove(&(producer_id, offset)).is_some() {
                self.account.release(MARKER);
            }
            return Ok(Some(false));
        }
        loop {
            if let Some(marker) = self.first_from(producer_id, offset) {
                return Ok(marker.aborts());
            }
            if self.gap.is_some_and(|gap| gap > offset) {
                return Ok(None);
            }
            let has_advanced = match self.searched {
                Some(searched) => self.peek(window, searched, offset)?,
                None => self.advance(offset).is_some(),
            };
            if !has_advanced {
                self.reader = None;
                return Ok(None);
            }
        }
    }

    /// Looks at the batch of a pipe at or after position `searched`. Returns whether it is intact and within reach.
    fn peek(&mut self, window: &mut Window<impl Read>, searched: u64, after: i64) -> io::Result<bool> {
        let start = searched.saturating_sub(window.pos()) as usize;
        let head = window.peek(start + LOG_OVERHEAD)?.get(start..).unwrap_or_default();
        let length = parsed(entry_start(head)).and_then(|(_, length)| usize::try_from(length).ok());
        let Some(end) = length.map(|length| start + LOG_OVERHEAD + length).filter(|end| *end <= LOOKAHEAD)
        else {
            return Ok(false);
        };
        let bytes = window.peek(end)?.get(start..end).unwrap_or_default();
        if has_valid_checksum(bytes) != Some(true) {
            self.gap = Some(self.next_offset);
            return Ok(false);
        }
        let is_added = self.add(EntryFacts::of(bytes), TransactionalBatch::of(bytes), after).is_some();
        if is_added {
            self.searched = Some(window.pos() + end as u64);
        }
        Ok(is_added)
    }

    /// Passes an intact batch, and keeps it if it is a marker after an offset. Returns `None` if there is no room.
    fn add(
        &mut self,
        facts: Option<EntryFacts>,
        batch: Option<TransactionalBatch>,
        after: i64,
    ) -> Option<()> {
        self.next_offset = facts?.last_offset.saturating_add(1);
        if let Some(TransactionalBatch { producer_id, offset, marker: Some(marker) }) = batch
            && offset > after
            // In later segments, only the first marker of each producer matters.
            && self.end.is_none_or(|end| self.first_from(producer_id, end).is_none())
        {
            self.account.take(MARKER).then(|| self.found.insert((producer_id, offset), marker))?;
        }
        Some(())
    }

    fn first_from(&self, producer_id: i64, offset: i64) -> Option<Marker> {
        self.found.range((producer_id, offset)..=(producer_id, i64::MAX)).next().map(|(_, marker)| *marker)
    }

    /// Reads one more part of the files. Returns `None` if it cannot go on.
    fn advance(&mut self, after: i64) -> Option<()> {
        let reader = self.reader.as_mut()?;
        let Some(raw) = reader.next_raw().ok()? else {
            self.end.get_or_insert(self.next_offset);
            let next = LogFile::named(&self.file.directory.as_ref()?.join(next_segment(&self.file)?))?;
            // A segment between them may not have been copied.
            self.file = Some(next).filter(|next| next.offset == Some(self.next_offset))?;
            self.reader = open(&self.file);
            return Some(());
        };
        if raw.is_intact {
            let (facts, batch) = (EntryFacts::of(reader.bytes()), TransactionalBatch::of(reader.bytes()));
            self.add(facts, batch, after)?;
        } else if raw.part.kind != PartKind::Padding {
            self.gap = Some(self.next_offset);
        }
        Some(())
    }
}

fn open(file: &LogFile) -> Option<Segment<File>> {
    let path = Some(file.directory.as_ref()?.join(&file.name)).filter(|path| path.is_file())?;
    Some(Segment::new(File::open(path).ok()?, file.base_offset()))
}
