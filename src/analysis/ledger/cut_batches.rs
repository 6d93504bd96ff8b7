//! Readers that use the whole records of a batch that the broker has cut off, as kafka-go does.
//!
//! Most clients drop such a batch and fetch it again. Only the next fetch offset tells which kind a client is.

use super::readers::Used;
use super::{AccountKey, Delivery, Ledger, LedgerEntry};
use crate::analysis::events::{CutRecords, Exchange};

impl Ledger {
    /// Books the records of a cut batch if a request continues right after them.
    pub(super) fn add_cut_records(&mut self, exchange: &Exchange, key: AccountKey, cut: CutRecords) -> Used {
        let account = self.accounts.at_mut(key.index());
        let Some(position) = account.position.filter(|position| *position < cut.end_offset) else {
            return Used::default();
        };
        if account.connection != exchange.connection {
            return Used::default();
        }
        let offsets = position..cut.end_offset;
        let known = account.passed.count_within(offsets.clone());
        let repeated = known.min(cut.records);
        let records = cut.records - repeated;
        account.add_records(exchange.request, records, repeated);
        let without_record = cut.end_offset.abs_diff(position).saturating_sub(known + records);
        account.tally.compacted = account.tally.compacted.saturating_add(without_record);
        account.pass(offsets.clone());
        account.position = Some(cut.end_offset);
        self.news.push(LedgerEntry::Delivered(
            key,
            Delivery { offsets, records, repeated, ..Delivery::default() },
        ));
        Used { records, repeated }
    }
}
