//! One consumer takes over from another, although the capture does not show that both are in one group.

use super::{
    AccountKey, Delivery, Ledger, LedgerEntry, MatchedRecords, Move, Reader, ReaderAccount, Recount,
    StartReason,
};
use crate::analysis::cluster::{ClientKey, Cluster};

impl Ledger {
    /// The reader that went on where another has stopped. A capture that lacks the coordinator shows a handover only
    /// in this way.
    pub fn successor(&self, account: &ReaderAccount) -> Option<&ReaderAccount> {
        let own_start = account.start?.to;
        let position = account.position?;
        let group = self.reader_of(account).group();
        self.recent_accounts(account.partition).find(|other| {
            let Some(start) = other.start else { return false };
            // A member resumes at the last commit, which can be before the position. Any reader can start where the
            // other one did, or at an end of the log.
            let resumes = start.to == position || (own_start < start.to && start.to < position);
            let is_stored =
                matches!(start.reason, StartReason::Chosen | StartReason::Committed | StartReason::Unknown);
            // Someone who looks at the place where a consumer has stopped does not take over from it.
            let is_related = match (group, self.reader_of(other).group()) {
                (Some(own), Some(other)) => own == other,
                (Some(_), None) => false,
                (None, _) => account.family == other.family,
            };
            start.request.number > account.last.number && resumes && is_stored && is_related
        })
    }

    /// Moves what a client has read by itself to the account for which it commits an offset.
    pub(super) fn hand_over(
        &mut self,
        key: AccountKey,
        client: ClientKey,
        offset: i64,
        cluster: &Cluster,
    ) -> Option<()> {
        let group = self.account(key);
        let (reader, partition) = (Reader::Client { client, instance: 0 }, group.partition);
        let own = self.account(self.find(reader, partition).filter(|_| !self.has_twin(client, partition))?);
        let start = own.start.filter(|start| start.to <= offset && Some(offset) <= own.position)?;
        // The end of a connection is known only once the broker has closed it too. Until then, the connection that
        // replaces it looks like another consumer with the same client id.
        let is_same_client = group.client == client && group.has_fetched();
        let has_reconnected = !self.has_fetches_on(group.connection)
            && group.hung_up.is_some_and(|time| Some(time) <= start.request.time);
        if is_same_client && !has_reconnected {
            return None;
        }
        let again: u64 =
            own.passed.ranges().iter().map(|range| group.passed.count_within(range.clone())).sum();
        // Otherwise it is unknown how many of the common offsets are records, or what its own moves mean to the group.
        let is_plain = (again == 0 || own.passed.count() == own.tally.delivered) && own.exceptions.is_none();
        if !is_plain || own.key == key {
            return None;
        }
        let vacant = ReaderAccount::new(own.key, reader, partition, client);
        let mut own = std::mem::replace(self.accounts.at_mut(vacant.key.index()), vacant);
        let group = self.accounts.at_mut(key.index());
        if group.last.number > start.request.number && !is_same_client {
            group.exceptions_mut().rival = Some([group.client, client]);
        } else if group.position != Some(start.to) {
            let is_observed = group.is_exact
                && start.reason != StartReason::Unknown
                && self.readers.is_takeover_observed(group, client, start.request.time, cluster);
            let mut step = Move::following(start, group.position);
            group.book(&mut step, None, is_observed);
            self.news.push(LedgerEntry::Moved(key, step));
        }
        own.tally.delivered -= again;
        own.tally.repeated += again;
        group.tally.merge(&own.tally);
        if let Some(MatchedRecords { delivered, repeated }) = own.matched {
            let again = again.min(delivered);
            group.add_matched(MatchedRecords { delivered: delivered - again, repeated: repeated + again });
        }
        group.age.merge(&own.age);
        own.passed.ranges().iter().for_each(|range| group.pass(range.clone()));
        (group.client, group.connection, group.last, group.closed) =
            (client, own.connection, own.last, own.closed);
        group.hung_up = own.hung_up;
        (group.position, group.is_exact, group.at_end) = (own.position, own.is_exact, own.at_end);
        if again > 0 {
            let delivery =
                Delivery { offsets: start.to..own.position?, repeated: again, ..Delivery::default() };
            self.news.push(LedgerEntry::Delivered(key, delivery));
            let recount = Recount {
                partition,
                client,
                repeated: again,
                is_selected: own.is_selected,
                ..Recount::default()
            };
            self.news.push(LedgerEntry::Recounted(recount));
        }
        self.readers.tracks.get_mut(&(own.connection, partition))?.account = key;
        Some(())
    }
}
