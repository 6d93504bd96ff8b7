//! What the rules on the ledger have in common: one finding for the partitions of a topic and a reader.

use std::collections::{BTreeMap, BTreeSet};

use crate::analysis::cluster::{Cluster, TopicKey};
use crate::analysis::findings::diagnosis::Key;
use crate::analysis::findings::report::Report;
use crate::analysis::findings::{Evidence, Finding, Kind};
use crate::analysis::ledger::{AccountKey, Move, Reader, ReaderAccount};
use crate::analysis::names::{listed, short};

/// The accounts of one reader in one topic that are out of balance in the same way, each with a rule's facts.
pub struct Imbalance<'r, T> {
    pub topic: TopicKey,
    pub reader: Reader,
    /// Never empty, and in the order of the partitions.
    pub parts: Vec<(&'r ReaderAccount, T)>,
}

impl<T> Imbalance<'_, T> {
    pub fn sum(&self, count: impl Fn(&ReaderAccount, &T) -> u64) -> u64 {
        self.parts.iter().map(|(account, facts)| count(account, facts)).fold(0, u64::saturating_add)
    }

    pub fn evidence(&self, of: impl Fn(&T) -> Evidence) -> Evidence {
        let mut all = Evidence::default();
        self.parts.iter().for_each(|(_, facts)| all.merge(&of(facts)));
        all
    }

    /// The partition if it is one, or else the topic.
    pub fn place(&self, cluster: &Cluster) -> String {
        match &self.parts[..] {
            [(only, _)] => short(&cluster.partition_name(only.partition)),
            _ => format!("topic {}", short(cluster.topic_name(self.topic))),
        }
    }
}

impl Evidence {
    /// The request of a move, and the answers that led to it.
    pub(in crate::analysis) fn of_move(step: &Move) -> Evidence {
        let mut evidence = Evidence::of(step.request);
        step.lookups().for_each(|number| evidence.cite(number));
        evidence
    }
}

impl<'r> Report<'r> {
    /// Collects accounts by topic, reader and cause. Those of several consumers cannot be judged, and a restore
    /// of state owes nobody a balance.
    pub fn imbalances<C: Ord + Copy, T>(
        &self,
        found: impl IntoIterator<Item = (AccountKey, C, T)>,
    ) -> Vec<(C, Imbalance<'r, T>)> {
        let mut all: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (key, cause, facts) in found {
            let account = self.ledger.account(key);
            if !account.is_mixed && !account.is_restoring {
                all.entry((account.partition.topic, self.ledger.reader_of(account), cause))
                    .or_default()
                    .push((account, facts));
            }
        }
        all.values_mut().for_each(|parts| parts.sort_by_key(|(account, _)| account.partition));
        all.into_iter()
            .map(|((topic, reader, cause), parts)| (cause, Imbalance { topic, reader, parts }))
            .collect()
    }

    /// The accounts that match the filter and have fetched, by topic and reader.
    pub fn readings(&self) -> Vec<Imbalance<'r, ()>> {
        let accounts = self.ledger.accounts().filter(|account| account.is_selected && account.has_fetched());
        self.imbalances(accounts.map(|account| (account.key, (), ())))
            .into_iter()
            .map(|((), one)| one)
            .collect()
    }

    /// Adds a finding about a reader.
    pub fn add_imbalance<T>(
        &mut self,
        kind: &'static Kind,
        found: &Imbalance<'_, T>,
        evidence: &Evidence,
        detail: String,
    ) -> &mut Finding {
        let (cluster, accounts) = (self.cluster, || found.parts.iter().map(|(account, _)| *account));
        let clients: BTreeSet<_> = accounts().map(|account| account.client).collect();
        let finding = match found.reader {
            Reader::Group(group) => {
                self.add(kind, group, evidence, detail).fact("group", cluster.group_name(group))
            }
            Reader::Client { client, .. } => self.add(kind, client, evidence, detail),
        };
        finding
            .involves(clients.iter().copied().map(Key::Client))
            .involves(accounts().map(|account| Key::Partition(account.partition)))
            .fact("clients", listed(clients.iter().map(|client| cluster.client_name(*client))))
            .fact("topic", cluster.topic_name(found.topic))
            .fact("partitions", Vec::from_iter(accounts().map(|account| account.partition.index)))
    }
}
