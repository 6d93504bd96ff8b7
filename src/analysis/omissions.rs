//! Records that statistics and stories cannot count, or cannot attribute to a topic.

use super::cluster::{Cluster, TopicKey};
use super::events::{Batches, Details, Event};
use super::names::short;
use super::rows::account;
use crate::inspect::topic_names::GIVE_NAMES;
use crate::support::budget::{Budget, Table};
use crate::support::escape;

pub(super) struct Omissions {
    /// The records of each topic id while it had no name.
    unnamed: Table<TopicKey, (String, u64)>,
    has_uncounted: bool,
    budget: Budget,
}

impl Omissions {
    pub fn new(budget: &Budget) -> Omissions {
        Omissions { unnamed: Table::new(account(budget)), has_uncounted: false, budget: budget.clone() }
    }

    pub fn event(&mut self, event: &Event<'_>, cluster: &Cluster) {
        match event {
            Event::Requested(exchange, _) => {
                let Details::Produce(produce) = &exchange.details else { return };
                produce.partitions.iter().for_each(|row| self.add(row.partition.topic, &row.sent, cluster));
            }
            Event::Completed(exchange, _) | Event::Unmatched(exchange, _) => {
                let Details::Fetch(fetch) = &exchange.details else { return };
                fetch.partitions.iter().for_each(|row| self.add(row.partition.topic, &row.received, cluster));
            }
            _ => {}
        }
    }

    fn add(&mut self, topic: TopicKey, batches: &Batches, cluster: &Cluster) {
        self.has_uncounted |= batches.uncounted > 0;
        let new = || (topic, (cluster.topic_name(topic).to_owned(), 0));
        if batches.records > 0
            && cluster.topic(topic).is_some_and(|topic| !topic.is_named)
            && let Some((_, records)) = self.unnamed.get_or_insert_with(&topic, new)
        {
            *records += batches.records;
        }
    }

    /// The notes at the end. `wanted` has the topics of the filter.
    pub fn notes(&self, wanted: &[String], cluster: &Cluster) -> Vec<String> {
        let (mut notes, mut nameless) = (Vec::new(), Vec::new());
        for (topic, (id, records)) in self.unnamed.iter().filter(|(_, (id, _))| !wanted.contains(id)) {
            let name = cluster.topic_name(*topic);
            if name == id {
                nameless.push((*records, id));
            } else if wanted.iter().any(|wanted| wanted == name) {
                let name = escape::line(&short(name)).into_owned();
                notes.push(format!(
                    "{records} records of topic {name} are left out, since they precede the message that names \
                     its topic id; add --topic={id}"
                ));
            }
        }
        if let Some((_, id)) = nameless.iter().max() {
            let records: u64 = nameless.iter().map(|(records, _)| records).sum();
            let more =
                if nameless.len() > 1 { format!(" and {} more", nameless.len() - 1) } else { String::new() };
            let effect = match wanted {
                [] => {
                    "that were sent or fetched are counted under the id, even if other messages use the name"
                        .to_owned()
                }
                _ => format!("are left out; add --topic={id} to include the records with this id"),
            };
            notes.push(format!(
                "the capture has no name for topic id {id}{more}: {records} records {effect}; {GIVE_NAMES}"
            ));
        }
        if self.has_uncounted {
            self.budget.report_limit(
                "the records of some compressed message sets are not counted",
                "see kdissect list --records",
            );
        }
        notes
    }
}
