//! The story of a group includes what its application writes and restores.

use super::event::{Routine, Step};
use super::sentences::{Sentences, plain, routine};
use super::{Teller, has_whole_answer};
use crate::analysis::cluster::Cluster;
use crate::analysis::events::{Details, Exchange, Outcome, TransactionAction};
use crate::analysis::ledger::Ledger;
use crate::analysis::names::short;
use crate::analysis::settings::streams::is_restore_consumer;

impl Teller<'_> {
    /// Tells an exchange that names no group, if its client is tied to a selected one.
    pub(super) fn tell_of_application(&mut self, exchange: &Exchange, cluster: &Cluster, ledger: &Ledger) {
        let client = exchange.client;
        let is_work = match &exchange.details {
            Details::Produce(_) => true,
            Details::Transaction(_) => exchange.transactional_id.is_some(),
            Details::Fetch(_) => is_restore_consumer(cluster.client(client)),
            _ => false,
        };
        if !is_work || !has_whole_answer(exchange) && exchange.outcome != Outcome::NotExpected {
            return;
        }
        let Some((group, tie)) = self.ties.group_of(client, ledger, cluster) else { return };
        if !self.selection.has_group(group, cluster) {
            return;
        }
        let api = self.catalogue.api_name(exchange.api);
        let mut steps =
            steps_of_work(&Sentences { exchange, api: &api, cluster, selection: &self.selection });
        if !steps.is_empty() && self.introduced.get(&client).is_none() && self.introduced.insert(client, ()) {
            let group = short(cluster.group_name(group));
            steps.insert(0, plain(format!("belongs to the application of group {group}: {}", tie.reason())));
        }
        self.tell(steps, exchange, cluster);
    }
}

/// An application can commit ten transactions a second, so only those that go wrong get lines of their own.
fn steps_of_work(sentences: &Sentences<'_>) -> Vec<Step> {
    let exchange = sentences.exchange;
    match &exchange.details {
        Details::Transaction(all) if exchange.succeeded() => {
            match all.first().map(|step| (step.action, step.is_commit)) {
                Some((TransactionAction::Ends, true)) => {
                    vec![routine(Routine::Transaction, String::new())]
                }
                Some((TransactionAction::Ends | TransactionAction::Initializes, _)) => sentences.steps(),
                _ => Vec::new(),
            }
        }
        Details::Produce(produce)
            if !produce.partitions.iter().any(|row| sentences.wants(row.partition.topic)) =>
        {
            Vec::new()
        }
        Details::Fetch(fetch) if !fetch.partitions.iter().any(|row| sentences.wants(row.partition.topic)) => {
            Vec::new()
        }
        _ => sentences.steps(),
    }
}
