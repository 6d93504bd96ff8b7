//! The profile of a client, as a row of the statistics.

use std::cmp::Reverse;

use foldhash::HashMap;

use super::Counter;
use crate::analysis::cluster::{ClientKey, Cluster, TopicKey};
use crate::analysis::events::{Event, Sent};
use crate::analysis::ledger::{Ledger, Recount};
use crate::analysis::profiles::{
    ClientEnd, ClientRole, ClientSetting, Life, Profile, Profiles, Purpose, TimeShares, TopicWritten,
};
use crate::analysis::rows::{Counts, RowLimit};
use crate::analysis::settings::{ClientLibrary, KeyHash, Library};
use crate::analysis::{Row, Software, Table};
use crate::capture::{Duration, elapsed};
use crate::support::budget::Budget;

/// A consumer that has not fetched for this time has stopped.
const STOPPED: Duration = Duration::from_secs(5);

/// The profile of a client. The sum of several rows has only the numbers of requests, records and commits.
#[derive(Default, Debug)]
#[non_exhaustive]
pub struct ClientProfile {
    /// The library, by the software name or a default client id.
    pub library: Option<&'static str>,
    /// The release of the library, by the software version or a default client id. `None` if it has several.
    pub release: Option<String>,
    /// The software that it names in ApiVersions.
    pub software: Option<Software>,
    /// All different software that it has named, up to 16. `software` is the first.
    pub all_software: Vec<Software>,
    /// Its role.
    pub role: ClientRole,
    /// The settings that its requests show.
    pub settings: Vec<ClientSetting>,
    /// The steps with which it prepared its work, each as a phrase.
    pub set_up: Vec<String>,
    /// The number of requests.
    pub requests: u64,
    /// The number of records that it sent, including retries.
    pub sent_records: u64,
    /// The number of records that it got.
    pub fetched_records: u64,
    /// The number of requests that commit offsets.
    pub commits: u64,
    /// The number of transactions that it ended.
    pub transactions: u64,
    /// Its records and keys in each topic.
    pub keys: Vec<KeySpread>,
    /// The shortest round trip, in nanoseconds.
    pub round_trip: Option<i64>,
    /// Whether the round trip can be shorter, since the capture lacks the handshake.
    pub is_round_trip_upper_bound: bool,
    /// What it waited for. `None` if the capture lacks some of its messages.
    pub time: Option<TimeShares>,
    /// How it ended.
    pub end: ClientEnd,
    /// If it has stopped fetching, what was new in its last responses, each as a phrase.
    pub new_at_end: Vec<String>,
}

/// The records that a client sent to a topic. Keys are known for a sample of them.
#[derive(Debug)]
#[non_exhaustive]
pub struct KeySpread {
    /// The name of the topic, or else its id.
    pub topic: String,
    /// The index of each partition, and the number of its records.
    pub partitions: Vec<(i32, u64)>,
    /// The number of records in the sample.
    pub sampled_records: u64,
    /// The number of those without a key.
    pub records_without_key: u64,
    /// The number of those with the most frequent key.
    pub records_with_top_key: u64,
    /// The number of different keys that were followed.
    pub keys: u64,
    /// Whether the sample has more keys than that.
    pub has_more_keys: bool,
    /// The number of followed keys that keep changing their partition.
    pub spread_keys: u64,
    /// The number of sampled records with a null value.
    pub records_without_value: u64,
    /// The number of those with the key and the value of a recent record of the topic, including retries.
    pub equal_records: u64,
    /// The number of those that are older than the record before them with their key.
    pub backdated_records: u64,
    /// The hash that explains the partitions of the keys, such as `murmur2`.
    pub partitioner: Option<&'static str>,
}

pub(super) struct ProfileRows(Profiles);

impl ProfileRows {
    pub fn new(budget: &Budget) -> ProfileRows {
        ProfileRows(Profiles::new(Purpose::Statistics, budget))
    }
}

impl Counter for ProfileRows {
    fn sent(&mut self, sent: &Sent) {
        self.0.sent(sent);
    }

    fn event(&mut self, event: &Event<'_>, cluster: &Cluster) {
        self.0.event(event, cluster);
    }

    fn recount(&mut self, recount: &Recount, _: &Cluster) {
        self.0.confirm(recount.client, recount.confirmed + recount.replicated);
    }

    fn finish(&mut self, top: &mut RowLimit, cluster: &Cluster, _: &Ledger) -> Table {
        let mut all: Vec<_> = self.0.iter().collect();
        all.sort_by_key(|(client, profile)| (Reverse(profile.life.requests), cluster.client(*client)));
        let (shown, rest) = all.split_at(top.kept.min(all.len()));
        top.add_summed(Some(rest.len()));
        let places: HashMap<ClientKey, usize> = shown.iter().map(|(client, _)| *client).zip(0..).collect();
        let row = |(client, profile): &(ClientKey, &Profile)| Row {
            key: Some(cluster.client(*client).clone()),
            counts: ClientProfile::of(*client, profile, cluster),
        };
        let mut rows: Vec<_> = shown.iter().map(row).collect();
        for (client, topic, written) in self.0.written() {
            let Some(&place) = places.get(&client) else { continue };
            rows[place].counts.keys.push(KeySpread::of(topic, written, cluster));
        }
        for (client, _, read) in self.0.read() {
            let Some(&place) = places.get(&client) else { continue };
            let life = &shown[place].1.life;
            if life.ended_at().is_some()
                || elapsed(life.fetched_until, cluster.last_packet()).is_some_and(|pause| pause >= STOPPED)
            {
                rows[place].counts.new_at_end.extend(read.last_novelties().map(|one| {
                    format!(
                        "{}, at offset {} of {}",
                        one.change,
                        one.offset,
                        cluster.partition_name(one.partition)
                    )
                }));
            }
        }
        if !rest.is_empty() {
            let counts = rest.iter().fold(ClientProfile::default(), |sum, (_, one)| sum.with(&one.life));
            rows.push(Row { key: None, counts });
        }
        Table::Profiles(rows)
    }
}

impl ClientProfile {
    fn of(client: ClientKey, profile: &Profile, cluster: &Cluster) -> ClientProfile {
        let Profile { life, round_trip, .. } = profile;
        let software = cluster.software(client);
        let used = common_library(client, cluster);
        let end = life.ended_at().or(life.last.time);
        let waits = profile
            .waits
            .as_ref()
            .filter(|_| cluster.coverage().has_all_messages(client, life.first.time, end));
        let described = ClientProfile {
            library: used.library.name(),
            release: used.release.map(|release| release.to_string()),
            software: software.cloned(),
            all_software: cluster.all_software(client).to_vec(),
            role: life.role(),
            settings: profile.settings.in_library(used),
            set_up: set_up(life, cluster),
            round_trip: round_trip.total().map(Duration::as_nanos),
            is_round_trip_upper_bound: round_trip.total().is_some() && !round_trip.is_exact,
            time: waits.and_then(|waits| waits.until(end)),
            end: if life.has_paused { life.end_of_connections() } else { life.end() },
            ..ClientProfile::default()
        };
        described.with(life)
    }

    fn with(mut self, life: &Life) -> ClientProfile {
        self.requests += life.requests;
        self.sent_records += life.produced.records;
        self.fetched_records += life.fetched.records;
        self.commits += life.committed.requests;
        self.transactions += life.transactions;
        self
    }
}

impl Counts for ClientProfile {
    fn merge(&mut self, other: &ClientProfile) {
        self.requests += other.requests;
        self.sent_records += other.sent_records;
        self.fetched_records += other.fetched_records;
        self.commits += other.commits;
        self.transactions += other.transactions;
    }
}

/// The library and the release, as far as all the software of a client has the same.
fn common_library(client: ClientKey, cluster: &Cluster) -> ClientLibrary {
    let id = cluster.client(client).id.as_deref();
    let mut common = ClientLibrary::of(cluster.software(client), id);
    for other in cluster.all_software(client).iter().map(|software| ClientLibrary::of(Some(software), id)) {
        if other != common {
            common.release = None;
        }
        if other.library != common.library {
            common.library = Library::Unknown;
        }
    }
    common
}

fn set_up(life: &Life, cluster: &Cluster) -> Vec<String> {
    let verb = match (life.has_asked_to_join, life.has_joined) {
        (true, true) => "joined",
        (true, false) => "asked to join",
        (false, _) => "used",
    };
    let steps = [
        life.topic.map(|topic| format!("looked up {}", cluster.topic_name(topic))),
        life.has_producer_id.then(|| "asked for a producer id".to_owned()),
        life.group.map(|group| format!("{verb} group {}", cluster.group_name(group))),
        life.assignment.map(|assigned| format!("was assigned {}", assigned.name(cluster))),
    ];
    steps.into_iter().flatten().collect()
}

impl KeySpread {
    fn of(topic: TopicKey, written: &TopicWritten, cluster: &Cluster) -> KeySpread {
        KeySpread {
            topic: cluster.topic_name(topic).to_owned(),
            partitions: written.partitions.clone(),
            sampled_records: written.sampled,
            records_without_key: written.keyless,
            records_with_top_key: written.top_key().map_or(0, |key| key.records),
            keys: written.keys.len() as u64,
            has_more_keys: written.has_more_keys,
            spread_keys: written.spread_keys().count() as u64,
            records_without_value: written.content.nulls,
            equal_records: written.content.copies.records,
            backdated_records: written.content.backward.records,
            partitioner: written.partitioner().map(KeyHash::id),
        }
    }
}
