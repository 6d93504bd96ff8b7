//! The DeleteRecords requests that have moved the start of a log, as opposed to retention.

use super::Ledger;
use crate::analysis::cluster::{ClientKey, Cluster, TopicKey};
use crate::analysis::events::{Details, Exchange, Outcome, Stamp};
use crate::protocol::api_keys::DELETE_RECORDS;

/// The accepted DeleteRecords requests for any partitions of a topic.
#[derive(Clone, Copy, Debug)]
pub struct Deletion {
    /// The sender of the first one.
    pub client: ClientKey,
    pub first: Stamp,
    pub last: Stamp,
}

impl Deletion {
    /// A clause that names it.
    pub fn describe(&self, cluster: &Cluster) -> String {
        format!("{} deleted records from the topic with DeleteRecords", cluster.client_name(self.client))
    }
}

impl Ledger {
    pub fn deletion(&self, topic: TopicKey) -> Option<&Deletion> {
        self.deletions.get(&topic)
    }

    pub(super) fn add_deletions(&mut self, exchange: &Exchange) {
        let (DELETE_RECORDS, Outcome::Answered, Details::Other(topics)) =
            (exchange.api, exchange.outcome, &exchange.details)
        else {
            return;
        };
        let new = Deletion { client: exchange.client, first: exchange.request, last: exchange.request };
        for topic in topics {
            if exchange.errors.iter().all(|error| error.topic != Some(*topic))
                && let Some(deletion) = self.deletions.get_or_insert_with(topic, || (*topic, new))
            {
                deletion.last = exchange.request;
            }
        }
    }
}
