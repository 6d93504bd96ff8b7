//! Who writes to each topic and who reads it, by the ledger.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::analysis::cluster::{Cluster, TopicKey};
use crate::analysis::ledger::{Ledger, MatchedRecords};

/// A topic with its producers and readers, each with the most records first.
#[derive(Default)]
pub struct Flow {
    pub topic: String,
    pub producers: Vec<Party>,
    pub readers: Vec<Party>,
    /// Whether some of its records were sent with acks=0.
    pub has_unacknowledged: bool,
}

/// The producers or readers of a topic that have the same name.
pub struct Party {
    pub name: String,
    /// The records that it wrote or got in the matching messages; `None` if those have only its commits.
    pub records: Option<u64>,
}

/// All topics, the busiest first.
pub(super) fn flows(ledger: &Ledger, cluster: &Cluster, is_wanted: impl Fn(TopicKey) -> bool) -> Vec<Flow> {
    let mut topics: BTreeMap<TopicKey, Flow> = BTreeMap::new();
    for (topic, producers) in ledger.producers() {
        for (client, sending) in producers.into_iter().filter(|(_, sending)| sending.matched > 0) {
            let party = Party { name: cluster.client_name(client), records: Some(sending.matched) };
            let flow = topics.entry(topic).or_default();
            flow.producers.push(party);
            flow.has_unacknowledged |= sending.has_unacknowledged;
        }
    }
    for ((topic, reader), accounts) in ledger.readings() {
        let records = MatchedRecords::of(&accounts).map(|matched| matched.delivered);
        if records.is_some() || accounts.iter().any(|account| account.is_selected) {
            topics.entry(topic).or_default().readers.push(Party { name: reader.name(cluster), records });
        }
    }
    topics.retain(|topic, _| is_wanted(*topic));
    let named = |(topic, flow): (TopicKey, Flow)| Flow {
        topic: cluster.qualified(cluster.topic_name(topic), cluster.cluster_of_topic(topic)),
        producers: merged(flow.producers),
        readers: merged(flow.readers),
        has_unacknowledged: flow.has_unacknowledged,
    };
    let mut flows: Vec<Flow> = topics.into_iter().map(named).collect();
    flows.sort_by_cached_key(|flow| {
        Reverse(flow.producers.iter().chain(&flow.readers).map(|party| party.records).max())
    });
    flows
}

fn merged(parties: Vec<Party>) -> Vec<Party> {
    let mut sums: BTreeMap<String, Option<u64>> = BTreeMap::new();
    for Party { name, records } in parties {
        let sum = sums.entry(name).or_default();
        *sum = sum.iter().copied().chain(records).reduce(u64::saturating_add);
    }
    let mut parties: Vec<Party> = sums.into_iter().map(|(name, records)| Party { name, records }).collect();
    parties.sort_by_cached_key(|party| Reverse(party.records));
    parties
}
