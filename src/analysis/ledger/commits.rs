//! The commits of groups, compared with what they were given.

use super::{AccountKey, Commit, Ledger, LedgerEntry, Reader};
use crate::analysis::cluster::Cluster;
use crate::analysis::events::{Exchange, Offsets, Status};
use crate::capture::elapsed;

impl Ledger {
    pub(super) fn add_commits(&mut self, exchange: &Exchange, offsets: &Offsets, cluster: &Cluster) {
        let consumer = cluster.consumer_of_commit(exchange);
        for row in &offsets.partitions {
            let Some(key) = self.group_account(row.group, row.partition, consumer, cluster) else {
                continue;
            };
            if let Some(offset) = row.offset {
                self.hand_over(key, consumer, offset, cluster);
            }
            let account = self.accounts.at_mut(key.index());
            account.is_selected |= exchange.is_selected();
            account.has_tried_to_commit = true;
            if let Some(offset) = row.offset
                && (row.status == Status::Succeeded
                    || row.status == Status::Unknown && exchange.request.is_whole)
            {
                account.claim(offset, exchange.request.time);
            }
            if row.status != Status::Succeeded {
                continue;
            }
            let Some(offset) = row.offset else {
                // A coordinator accepts a negative offset, which consumers then take for no commit.
                if exchange.transactional_id.is_none() {
                    account.commits += 1;
                    account.is_commit_erased = true;
                }
                continue;
            };
            match exchange.transactional_id {
                None => self.commit(key, offset, exchange, cluster),
                Some(id)
                    if account.uncommitted.replace((id, offset)).is_none_or(|(other, _)| other != id) =>
                {
                    if let Some(accounts) = self.uncommitted.get_or_default(&id) {
                        if accounts.len() > 2 * self.accounts.len() {
                            // Two transactions that take turns would add it again and again.
                            accounts.sort();
                            accounts.dedup();
                        }
                        accounts.push(key);
                    }
                }
                Some(_) => {}
            }
        }
    }

    /// Drops the commits that an exchange has deleted.
    pub(super) fn erase_commits(&mut self, cluster: &Cluster) {
        for (group, partition) in cluster.deleted_offsets() {
            if let Some(key) = self.find(Reader::Group(*group), *partition) {
                self.accounts.at_mut(key.index()).is_commit_erased = true;
            }
        }
    }

    /// Applies or drops the commits of the transactions that an exchange has ended.
    pub(super) fn end_transactions(&mut self, exchange: &Exchange, cluster: &Cluster) {
        for ended in cluster.ended() {
            for key in self.uncommitted.remove(&ended.key).unwrap_or_default() {
                let pending =
                    self.accounts.at_mut(key.index()).uncommitted.take_if(|(id, _)| *id == ended.key);
                if let Some((_, offset)) = pending.filter(|_| ended.is_commit == Some(true)) {
                    self.commit(key, offset, exchange, cluster);
                }
            }
        }
    }

    fn commit(&mut self, key: AccountKey, offset: i64, exchange: &Exchange, cluster: &Cluster) {
        let account = self.accounts.at_mut(key.index());
        for delivery in account.deliveries.within(i64::MIN..offset) {
            if let Some(delay) = elapsed(delivery.time, exchange.last().time) {
                account.until_commit.add(delay, delivery.records.into());
            }
        }
        account.deliveries.remove_before(offset);
        account.commits += 1;
        account.is_commit_erased = false;
        if account.read_replica.is_some()
            && let Some(given) = account.given()
        {
            // It has got these offsets from a follower that is not in the capture.
            account.leave_out(given..offset, false);
        }
        let cut =
            self.readers.tracks.get(&(account.connection, account.partition)).and_then(|track| track.cut);
        // Only its next fetch tells whether it has read on into a cut batch.
        let may_have_read_on =
            cut.is_some_and(|cut| account.given() < Some(offset) && offset <= cut.end_offset);
        let may_have_moved =
            account.given() < Some(offset) && account.may_have_read_elsewhere(0, exchange.request, cluster);
        let is_observed = account.is_exact
            && !may_have_moved
            && !may_have_read_on
            && self.readers.connections.get(&account.connection).is_some()
            && cluster.coverage().is_complete_since(account.connection, account.last.time);
        account.is_own_commit = is_observed && account.client == exchange.client;
        let (before, given) = (account.committed.replace(offset), account.given().filter(|_| is_observed));
        if before != Some(offset) || account.committed_by.is_none() {
            account.committed_by = Some(exchange.request);
        }
        account.exact_commits += u64::from(given == Some(offset) && account.tally.delivered > 0);
        let member = cluster.sender().map(|sender| sender.key);
        account.member = member.or(account.member);
        self.news.push(LedgerEntry::Committed(key, Commit { offset, before, given, member }));
    }
}
