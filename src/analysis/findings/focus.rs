//! Applies a period and a filter by content to the findings.
//!
//! Such a filter is a question about the result. The rules see all messages, so that a finding has the same cause and
//! severity with any filter. What remains are the findings that concern the selected content and last into the period,
//! and their causes.

use std::net::IpAddr;

use super::diagnosis::Key;
use super::report::Route;
use super::tools::rows::Rows;
use super::{Finding, Subject};
use crate::analysis::cluster::{ClientKey, Cluster, NamedKey, TopicKey};
use crate::analysis::events::labels::Slot;
use crate::analysis::events::{Details, Event, Exchange, Sent};
use crate::analysis::ledger::Ledger;
use crate::capture::MessageNumbers;
use crate::query::Filter;
use crate::support::budget::Budget;

/// Keeps the findings of a diagnosis that a filter selects, and their causes.
pub(super) fn select(
    mut findings: Vec<Finding>,
    filter: &Filter,
    focus: Option<&Focus>,
    cluster: &Cluster,
) -> Vec<Finding> {
    let is_by_names = filter.selects_by_names();
    let mut is_shown = vec![false; findings.len()];
    for (index, finding) in findings.iter_mut().enumerate() {
        finding.is_outside_period = !finding.lasts_into(filter, cluster);
        if !finding.is_outside_period
            && focus.is_none_or(|focus| focus.concerns(finding, is_by_names, cluster))
        {
            is_shown[index] = true;
            is_shown[finding.cause.unwrap_or(index)] = true;
        }
    }
    let shown = Vec::from_iter((0..findings.len()).filter(|index| is_shown[*index]));
    let kept = findings.into_iter().zip(is_shown).filter(|(_, is_shown)| *is_shown);
    let moved = |index: usize| shown.partition_point(|earlier| *earlier < index);
    kept.map(|(finding, _)| Finding { cause: finding.cause.map(moved), ..finding }).collect()
}

/// What the messages with the content of a filter are about, at any time.
pub(super) struct Focus {
    filter: Filter,
    /// These messages, with their requests or responses.
    numbers: MessageNumbers,
    /// Their number within the period, and that of those which a relay has repeated.
    counted: u64,
    repeated: u64,
    /// Their clients, hosts, brokers, topics, groups and transactions.
    keys: Rows<Key, (), 0>,
    /// The topics that each of those clients writes or reads in them.
    uses: Rows<(TopicKey, ClientKey), (), 0>,
    /// The routes that have any message, and whether one matches.
    routes: Rows<Route, bool, 0>,
}

impl Focus {
    /// `None` unless the filter has conditions for content.
    pub fn of(filter: &Filter, budget: &Budget) -> Option<Focus> {
        filter.selects_by_content().then(|| Focus {
            filter: filter.clone(),
            numbers: MessageNumbers::default(),
            counted: 0,
            repeated: 0,
            keys: Rows::new(budget),
            uses: Rows::new(budget),
            routes: Rows::new(budget),
        })
    }

    pub fn event(&mut self, event: &Event<'_>, cluster: &Cluster) {
        match *event {
            Event::Sent(sent) => {
                self.counted += u64::from(sent.stamp.matches_filter);
                self.add_message(sent);
            }
            Event::Repeated(Event::Sent(sent)) => {
                self.repeated += u64::from(sent.stamp.matches_filter);
                self.add_message(sent);
            }
            Event::Completed(exchange, _) | Event::Unmatched(exchange, _)
                if exchange.request.matches_content =>
            {
                self.add_exchange(exchange, cluster);
            }
            _ => {}
        }
    }

    /// Adds what only the ledger knows, as a Fetch request names no group: the groups of the selected consumers, and the
    /// topics that the selected groups read.
    pub fn complete(&mut self, ledger: &Ledger, cluster: &Cluster) {
        if self.repeated > 0 {
            self.add_renamed(cluster);
        }
        // A topic id can have got its name after the last message that matches.
        for topic in Vec::from_iter(self.keys.iter().filter_map(|(key, _)| key.topic())) {
            self.keys.set(Key::Topic(cluster.canonical(topic)), ());
        }
        for (topic, client) in Vec::from_iter(self.uses.iter().map(|(key, _)| key)) {
            self.uses.set((cluster.canonical(topic), client), ());
        }
        for account in ledger.accounts() {
            let (topic, Some(group)) = (account.partition.topic, ledger.reader_of(account).group()) else {
                continue;
            };
            if self.is_user(topic, account.client, cluster) {
                self.keys.set(Key::Group(group), ());
            } else if !self.filter.groups.is_empty() && self.has(Key::Group(group), cluster) {
                self.add_topic(topic, cluster);
            }
        }
    }

    /// Adds what the filter names as the broker does. That matches only on the second leg, whose exchanges have no keys.
    fn add_renamed(&mut self, cluster: &Cluster) {
        for key in cluster.renamed_keys() {
            match key {
                NamedKey::Topic(topic) if !self.filter.topics.is_empty() => {
                    _ = self.add_topic(topic, cluster)
                }
                NamedKey::Group(group) if cluster.is_group_among(&self.filter.groups, group) => {
                    self.keys.set(Key::Group(group), ());
                }
                _ => {}
            }
        }
    }

    /// The number of matching messages. The filter can select only the second leg of a relay.
    pub fn messages(&self) -> u64 {
        if self.counted > 0 { self.counted } else { self.repeated }
    }

    /// Whether a matching message is about something. A partition stands for its topic.
    pub fn has(&self, key: Key, cluster: &Cluster) -> bool {
        let key = key.topic().map_or(key, |topic| Key::Topic(cluster.canonical(topic)));
        self.keys.get(key).is_some()
    }

    /// Whether a client writes or reads a topic in a matching message.
    pub fn is_user(&self, topic: TopicKey, client: ClientKey, cluster: &Cluster) -> bool {
        self.uses.get((cluster.canonical(topic), client)).is_some()
    }

    fn concerns(&self, finding: &Finding, is_by_names: bool, cluster: &Cluster) -> bool {
        // The reader of frames has applied the filter.
        if matches!(finding.subject, Subject::File(_)) {
            return true;
        }
        let has_other_topics = self.has_any(finding, |key| key.topic().is_some(), cluster) == Some(false);
        // One message can name a topic of the filter and the topic of the finding.
        if has_other_topics && !self.filter.topics.is_empty() {
            return false;
        }
        let cited = &finding.evidence.messages;
        if finding.evidence.matches_content || cited.iter().any(|number| self.numbers.has(*number)) {
            return true;
        }
        // A filter such as `--api` asks for certain messages, and not for all that their senders do.
        let is_about_other_messages = !is_by_names && !cited.is_empty() && !finding.is_outage();
        !has_other_topics && !is_about_other_messages && self.has_subject(finding, cluster)
    }

    /// Whether matching messages have the subject of a finding, if they have its topics.
    fn has_subject(&self, finding: &Finding, cluster: &Cluster) -> bool {
        let any = |is_of_kind: fn(&Key) -> bool| self.has_any(finding, is_of_kind, cluster);
        let clients = any(|key| matches!(key, Key::Client(_)));
        let parties = any(|key| matches!(key, Key::Client(_) | Key::Group(_) | Key::Transaction(_)));
        let topics = any(|key| key.topic().is_some());
        let places = any(|key| matches!(key, Key::Broker(_) | Key::Host(_)));
        let found = match finding.subject {
            Subject::Client { address, .. } => clients.or(Some(self.has(Key::Host(address), cluster))),
            Subject::Topic(_) => topics.or(parties),
            Subject::Broker(_) if finding.is_outage() => places.max(parties).max(topics),
            Subject::Broker(_) | Subject::Relay(_) => topics.or(parties).or(places),
            Subject::Connections(host, _) => clients.or(Some(self.has_route(finding, host, cluster))),
            _ => parties,
        };
        found == Some(true)
    }

    /// Connections without messages name no client, so they can be those of any client at their host.
    fn has_route(&self, finding: &Finding, host: IpAddr, cluster: &Cluster) -> bool {
        let is_selected = |key: &Key| match *key {
            Key::Broker(broker) => self.routes.get((host, broker)) != Some(&false),
            _ => false,
        };
        self.has(Key::Host(host), cluster) && finding.keys.iter().any(is_selected)
    }

    /// Whether matching messages have one of the things of a kind that a finding involves. `None` if it involves none.
    fn has_any(&self, finding: &Finding, is_of_kind: fn(&Key) -> bool, cluster: &Cluster) -> Option<bool> {
        finding.keys.iter().filter(|key| is_of_kind(key)).map(|key| self.has(*key, cluster)).max()
    }

    fn add_message(&mut self, sent: &Sent) {
        let [from, broker] = sent.ends;
        self.routes.update((from.address, broker), |has_match| *has_match |= sent.stamp.matches_content);
        if sent.stamp.matches_content {
            self.numbers.add(sent.stamp.number);
            for key in [Key::Client(sent.client), Key::Host(from.address), Key::Broker(broker)] {
                self.keys.set(key, ());
            }
        }
    }

    fn add_exchange(&mut self, exchange: &Exchange, cluster: &Cluster) {
        self.numbers.add(exchange.request.number);
        self.numbers.add(exchange.last().number);
        let is_use = matches!(exchange.details, Details::Produce(_) | Details::Fetch(_) | Details::Commit(_));
        exchange.clone().visit_slots(&mut |slot| match slot {
            Slot::Topic(topic) => {
                if self.add_topic(*topic, cluster) && is_use {
                    self.uses.set((cluster.canonical(*topic), exchange.client), ());
                }
            }
            Slot::Group(group) => self.keys.set(Key::Group(*group), ()),
            Slot::Transaction(id) => self.keys.set(Key::Transaction(*id), ()),
        });
    }

    /// Adds a topic, unless the filter names only others. Returns whether it did.
    fn add_topic(&mut self, topic: TopicKey, cluster: &Cluster) -> bool {
        let is_wanted = cluster.is_topic_selected(&self.filter.topics, topic);
        if is_wanted {
            self.keys.set(Key::Topic(cluster.canonical(topic)), ());
        }
        is_wanted
    }
}
