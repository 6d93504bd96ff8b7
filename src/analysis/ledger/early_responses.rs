//! Fetch responses whose requests precede the capture.
//!
//! Such a response does not say who gets it, so it waits for the next Fetch request of its connection, which has a
//! client id and tells a follower from a consumer. If none comes, it is taken for a consumer's.

use super::{Ledger, LedgerEntry, Recount};
use crate::analysis::cluster::{ClientKey, Cluster, GroupKey};
use crate::analysis::events::{Details, Exchange, Fetched};

pub(super) struct EarlyResponse {
    exchange: Box<Exchange>,
    frame: Vec<u8>,
}

impl Ledger {
    pub(super) fn keep_early_response(&mut self, exchange: &Exchange, frame: &[u8], cluster: &Cluster) {
        if !matches!(exchange.details, Details::Fetch(_)) {
            return;
        }
        // A consumer has one request at a time at a broker. So a second such response means that requests were lost.
        if self.early_responses.get(&exchange.connection).is_some() {
            self.take_early_response(exchange.connection);
            self.early_responses.insert(exchange.connection, None);
            return;
        }
        if !cluster.coverage().is_whole(exchange.connection) || !self.memory.take(frame.len()) {
            return;
        }
        let early = EarlyResponse { exchange: Box::new(exchange.clone()), frame: frame.to_vec() };
        if !self.early_responses.insert(exchange.connection, Some(early)) {
            self.memory.release(frame.len());
        }
    }

    fn take_early_response(&mut self, connection: u64) -> Option<EarlyResponse> {
        if self.early_responses.is_empty() {
            return None;
        }
        let early = self.early_responses.remove(&connection).flatten()?;
        self.memory.release(early.frame.len());
        Some(early)
    }

    /// Books the response that waits for the client of a connection, if there is one.
    pub(super) fn book_early_response(
        &mut self,
        connection: u64,
        client: ClientKey,
        share_group: Option<GroupKey>,
        cluster: &Cluster,
    ) {
        let Some(EarlyResponse { mut exchange, frame }) = self.take_early_response(connection) else {
            return;
        };
        if client == ClientKey::OTHERS || !cluster.coverage().is_whole(connection) {
            return;
        }
        exchange.client = client;
        exchange.groups.extend(share_group);
        if let Details::Fetch(fetch) = &mut exchange.details {
            // Only readers with read_committed are told of aborted transactions.
            fetch.is_read_committed = fetch.partitions.iter().any(|row| !row.aborted.is_empty());
        }
        self.readers.fetcher(&exchange);
        self.add_fetch_response(&mut exchange, &frame, cluster);
        let Details::Fetch(fetch) = &exchange.details else { return };
        for row in fetch.partitions.iter().filter(|row| row.account.is_some()) {
            let recount =
                Recount { confirmed: row.delivered, repeated: row.repeated, ..recount(&exchange, row) };
            self.news.push(LedgerEntry::Recounted(recount));
        }
    }

    /// Gives the response that waits on the connection of a follower's request to that follower.
    pub(super) fn recount_for_follower(&mut self, request: &Exchange) {
        let Some(EarlyResponse { exchange, .. }) = self.take_early_response(request.connection) else {
            return;
        };
        let Details::Fetch(fetch) = &exchange.details else { return };
        for row in &fetch.partitions {
            let recount =
                Recount { client: request.client, replicated: row.delivered, ..recount(&exchange, row) };
            self.news.push(LedgerEntry::Recounted(recount));
        }
    }
}

fn recount(exchange: &Exchange, row: &Fetched) -> Recount {
    let is_selected = exchange.is_selected();
    Recount { partition: row.partition, client: exchange.client, is_selected, ..Recount::default() }
}
