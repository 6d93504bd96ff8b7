//! Transactions that have records in a partition, but no marker yet.

use std::io::Read;
use std::path::PathBuf;

use super::directory::next_segment;
use super::{LogFile, RawPart, Segment};
use crate::protocol::codec::record_batch::{CONTROL_FLAG_MASK, TRANSACTIONAL_FLAG_MASK, batch_header};
use crate::support::budget::{Budget, Share, Table};

/// A transaction without a marker. Consumers of committed records cannot get past its first offset.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OpenTransaction {
    /// Its producer.
    pub producer_id: i64,
    /// The epoch of the producer.
    pub producer_epoch: i16,
    /// The first of its offsets in the segments that were read.
    pub first_offset: i64,
}

/// The open transactions, as one segment passes them on to the next.
pub struct Transactions {
    open: Table<i64, OpenTransaction>,
    /// The directory and the name of the segment in which they continue.
    next: Option<(Option<PathBuf>, String)>,
    /// Whether the last part was damaged.
    is_after_damage: bool,
}

impl Transactions {
    pub(super) fn add(&mut self, raw: &RawPart, bytes: &[u8]) {
        // A damaged range may have had markers. One at the end does not count, since a broker cuts it off.
        if std::mem::replace(&mut self.is_after_damage, !raw.is_intact) && raw.is_intact {
            self.open.take();
        }
        let (true, Ok((_, batch))) = (raw.is_intact, batch_header(bytes)) else { return };
        let (producer_id, producer_epoch) = (batch.producer_id, batch.producer_epoch);
        if batch.attributes & CONTROL_FLAG_MASK != 0 {
            self.open.remove(&producer_id);
        } else if batch.attributes & TRANSACTIONAL_FLAG_MASK != 0 && batch.record_count > 0 {
            let transaction =
                OpenTransaction { producer_id, producer_epoch, first_offset: batch.base_offset };
            self.open.get_or_insert_with(&producer_id, || (producer_id, transaction));
        }
    }
}

impl<R: Read> Segment<R> {
    /// Follows the transactions in the segment. Takes those of an `earlier` segment if they continue in this file.
    pub(super) fn follow_transactions(
        &mut self,
        file: &LogFile,
        earlier: &mut Option<Transactions>,
        budget: &Budget,
    ) {
        // Files that are being compacted or deleted are not part of the log.
        if file.fate.is_some() {
            return;
        }
        let this = Some((file.directory.clone(), file.name.clone()));
        self.transactions = earlier.take_if(|earlier| earlier.next == this).or_else(|| {
            let open = Table::new(budget.account(Share::Tables, "some open transactions are not named"));
            Some(Transactions { open, next: None, is_after_damage: false })
        });
    }

    /// Puts the open transactions into `later` if another segment follows the file, and into the summary if not.
    pub(super) fn end_transactions(&mut self, file: &LogFile, later: &mut Option<Transactions>) {
        let Some(transactions) = self.transactions.take().filter(|all| !all.open.is_empty()) else { return };
        if let Some(name) = next_segment(file) {
            *later = Some(Transactions { next: Some((file.directory.clone(), name)), ..transactions });
            return;
        }
        self.summary.open_transactions.extend(transactions.open.iter().map(|(_, open)| *open));
        self.summary.open_transactions.sort_by_key(|open| open.first_offset);
    }
}
