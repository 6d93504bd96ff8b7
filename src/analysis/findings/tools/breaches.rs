//! Responses that break a rule of the protocol, by their broker.

use std::hash::Hash;

use super::episode_log::note;
use super::episodes::{Episodes, Threshold};
use super::rows::Rows;
use crate::analysis::cluster::{ClientKey, Cluster};
use crate::analysis::events::{Exchange, Fetch, Fetched, Status};
use crate::analysis::findings::diagnosis::Key;
use crate::analysis::findings::report::Report;
use crate::analysis::findings::{Evidence, Finding, Id, Kind};
use crate::capture::Endpoint;
use crate::protocol::schema::Topic;
use crate::support::budget::Budget;

/// What a correct client does with a response that it cannot use.
pub const REACTIONS: &[Id] = &[
    Id::ConsumerStuck,
    Id::ConsumerStopped,
    Id::RestartLoop,
    Id::RecordsRepeated,
    Id::RecordsUnread,
    Id::MetadataStorm,
    Id::ReconnectLoop,
    Id::ConnectionChurn,
    Id::UnfinishedWork,
    Id::EmptyFetches,
    Id::SmallFetches,
];

/// Faults of a broker, with the facts of the first.
#[derive(Default)]
pub struct Breach<T> {
    pub first: Option<T>,
    /// Some of the clients that got them.
    clients: Vec<ClientKey>,
}

impl<T> Breach<T> {
    pub fn add(&mut self, exchange: &Exchange, facts: T) {
        self.first.get_or_insert(facts);
        note(&mut self.clients, exchange.client);
    }

    /// Adds the finding, as the cause of the reactions of its clients.
    pub fn report<'r>(
        &self,
        kind: &'static Kind,
        broker: Endpoint,
        evidence: &Evidence,
        detail: String,
        report: &'r mut Report<'_>,
    ) -> &'r mut Finding {
        let end = report.end();
        report
            .add(kind, broker, evidence, detail)
            .involves(self.clients.iter().copied().map(Key::Client))
            .lasts_until(end)
    }
}

/// Faults that a race in Kafka can cause in a single response, so that only their repetition counts.
pub struct RepeatedBreaches<K, T>(Rows<(Endpoint, K), Series<T>, 256>);

#[derive(Default)]
struct Series<T> {
    episodes: Episodes<Breach<T>>,
    /// The number of the last response that was counted.
    last_response: u64,
}

impl<K: Copy + Eq + Hash, T: Default> RepeatedBreaches<K, T> {
    /// Among millions of responses, the same race can happen twice in a row.
    const REPEATED: Threshold = Threshold::times(3);

    pub fn new(budget: &Budget) -> Self {
        RepeatedBreaches(Rows::new(budget))
    }

    /// Adds a faulty response. Requests that were in flight together can have met the same race, so they count once.
    pub fn add(&mut self, exchange: &Exchange, key: K, facts: T) {
        self.0.update((exchange.broker, key), |series| {
            if exchange.request.number > series.last_response {
                series.last_response = exchange.last().number;
                series.episodes.add(exchange.last(), &Self::REPEATED).add(exchange, facts);
            }
        });
    }

    /// Adds a correct response.
    pub fn end(&mut self, exchange: &Exchange, key: K) {
        if let Some(series) = self.0.get_mut((exchange.broker, key)) {
            series.episodes.healthy(exchange.last().time, 1);
        }
    }

    /// The faults that were repeated. Two are enough if no correct response follows.
    pub fn iter(&self) -> impl Iterator<Item = ((Endpoint, K), Evidence, &Breach<T>)> {
        self.0.iter().filter_map(|(key, Series { episodes, .. })| {
            let episode =
                episodes.current().filter(|current| current.evidence.count > 1).or(episodes.ended())?;
            let mut evidence = episode.evidence.clone();
            evidence.recurred(episodes.total());
            Some((key, evidence, &episode.facts))
        })
    }
}

/// Whether the rules for a consumer's Fetch response apply to a partition: it has no error and a known fetch offset.
pub fn is_judged(exchange: &Exchange, fetch: &Fetch, row: &Fetched, cluster: &Cluster) -> bool {
    row.status == Status::Succeeded
        && row.offset.is_some()
        // A session keeps the offset of an earlier request, and the capture can lack one that changed it.
        && (row.is_requested || cluster.coverage().is_whole(exchange.client))
        && !fetch.is_debugging
        // Its observers have no replica id, but read like followers.
        && cluster.topic_name(row.partition.topic) != Topic::ClusterMetadata.name()
}
