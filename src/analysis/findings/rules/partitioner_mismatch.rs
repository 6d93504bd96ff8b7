//! The same key goes to different partitions.

mod joins;

use std::collections::BTreeMap;

use super::prelude::*;
use crate::analysis::events::keys;
use crate::analysis::processes::must_be_one;
use crate::analysis::settings::{KeyHash, Library};
use crate::inspect::scrub::is_filler;

pub(super) static KIND: Kind = Kind {
    id: "partitioner-mismatch",
    severity: Warning,
    title: "The same key goes to different partitions",
    when: when! {
        any_of: [
            "Two producers disagree on the partition for at least three keys. Only a sample of the keys is \
             compared.",
            "An application consumes two topics that are not co-partitioned: at least three keys have a \
             different partition in each topic.",
        ],
        severity: "Warning. Info if only the partition count differs. A mismatch between two topics is a \
                   warning only if Kafka Streams consumes them without repartitioning.",
    },
    why: "Ordering, compaction and joins all rely on a key always mapping to the same partition.",
    action: "Use the same partitioner everywhere, but let consumers catch up first: the change moves keys, so new \
             records can overtake older ones.",
    reference: "Kafka documentation, partitioner.class",
    explains: &[],
    harm: Harm::Records,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("key").examples(2),
};

/// The number of keys in a sample of a producer and topic. Reading keys takes decompression.
const SAMPLE: u32 = 256;
/// The maximum number of further samples for a topic.
const RESAMPLES: u32 = 32;
/// The number of keys from one batch, so that the sample covers many partitions.
const PER_BATCH: u32 = 32;
/// The number of keys in two partitions.
const CONFLICTS: usize = 3;
/// The odds against keys that fit a hash function by chance: six keys in three partitions.
const IDENTIFYING: u64 = 729;
/// The highest number of partitions that is tried besides the one in Metadata.
const MAX_PARTITIONS: u32 = 128;

pub(super) struct State {
    topics: Rows<TopicKey, Arrivals, 0>,
    samples: Rows<Sender, Sample, 0>,
    placements: Rows<Placement, Sighting, 0>,
}

/// A client that writes to a topic while that has a certain number of partitions.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Sender {
    topic: TopicKey,
    client: ClientKey,
    partition_count: Option<u32>,
}

/// The senders and connections that have begun to write to a topic.
#[derive(Default)]
struct Arrivals {
    count: u64,
    newest_connection: u64,
    resamples: u32,
}

#[derive(Default)]
struct Sample {
    size: u32,
    /// The number of arrivals when its last key was read.
    arrivals: u64,
    /// The time of the sender's last write, whether its keys were read or not.
    last_write: Option<Time>,
}

/// A key, by its hashes in the order of [`KeyHash::ALL`].
type Hashes = [u32; KeyHash::ALL.len()];

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Placement {
    sender: Sender,
    connection: u64,
    key: Hashes,
    partition: u32,
}

#[derive(Clone, Copy)]
struct Sighting {
    first: Stamp,
    is_repeated: bool,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { topics: Rows::new(budget), samples: Rows::new(budget), placements: Rows::new(budget) }
    }

    fn requested(&mut self, exchange: &Exchange, frame: &[u8], cluster: &Cluster) {
        let Details::Produce(produce) = &exchange.details else { return };
        let Exchange { client, connection, request, .. } = *exchange;
        for sent in &produce.partitions {
            let PartitionKey { topic, index } = sent.partition;
            let partition_count = cluster.topic(topic).and_then(|topic| topic.partition_count);
            let sender = Sender { topic, client, partition_count };
            let (Some(arrivals), Some(sample), Ok(partition)) =
                (self.topics.at(topic), self.samples.at(sender), u32::try_from(index))
            else {
                continue;
            };
            sample.last_write = sample.last_write.max(request.time);
            if !sample.is_open(arrivals, connection) {
                continue;
            }
            let mut count = 0;
            keys(frame.get(sent.place.clone()).unwrap_or_default(), |key: &[u8]| {
                if key.is_empty() || is_filler(key) || count == PER_BATCH {
                    return;
                }
                count += 1;
                let placement =
                    Placement { sender, connection, key: KeyHash::ALL.map(|hash| hash.of(key)), partition };
                let new = || Sighting { first: request, is_repeated: false };
                if let Some(sighting) = self.placements.at_or(placement, new) {
                    sighting.is_repeated |= sighting.first.number != request.number;
                }
            });
            sample.size += if count == 0 { PER_BATCH } else { count };
        }
    }
}

impl Sample {
    /// Whether it takes the keys of a request. It begins again after an arrival, since the keys of long ago may
    /// have none in common with those of the newcomer.
    fn is_open(&mut self, arrivals: &mut Arrivals, connection: u64) -> bool {
        if self.size == 0 || connection > arrivals.newest_connection {
            arrivals.count += 1;
            arrivals.newest_connection = arrivals.newest_connection.max(connection);
        }
        if self.size >= SAMPLE && self.arrivals < arrivals.count && arrivals.resamples < RESAMPLES {
            arrivals.resamples += 1;
            self.size = 0;
        }
        self.arrivals = arrivals.count;
        self.size < SAMPLE
    }
}

/// A process that keeps each key in one partition.
struct KeyedProducer {
    sender: Sender,
    places: BTreeMap<Hashes, Place>,
    partitioner: Option<Partitioner>,
    /// Whether several keys returned to their partitions.
    is_steady: bool,
}

#[derive(Clone, Copy)]
struct Place {
    partition: u32,
    request: Stamp,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct Partitioner {
    hash: KeyHash,
    partition_count: u32,
}

impl KeyedProducer {
    /// `None` if a key is in two partitions.
    fn of(sample: &[(Placement, &Sighting)]) -> Option<KeyedProducer> {
        let mut places = BTreeMap::new();
        let mut repeated = 0;
        for (Placement { key, partition, .. }, sighting) in sample {
            let place =
                places.entry(*key).or_insert(Place { partition: *partition, request: sighting.first });
            if place.partition != *partition {
                return None;
            }
            repeated += usize::from(sighting.is_repeated || place.request.number != sighting.first.number);
        }
        let sender = sample.first()?.0.sender;
        let mut producer =
            KeyedProducer { sender, places, partitioner: None, is_steady: repeated >= CONFLICTS };
        let keys = producer.places.len() as u32;
        let partitioner = producer.fitting().next();
        producer.partitioner =
            partitioner.filter(|one| u64::from(one.partition_count).saturating_pow(keys) >= IDENTIFYING);
        Some(producer)
    }

    /// The partitioners that explain all keys, the most likely first.
    fn fitting(&self) -> impl Iterator<Item = Partitioner> {
        let counts = self.sender.partition_count.into_iter().chain(2..=MAX_PARTITIONS);
        let all =
            counts.flat_map(|partition_count| KeyHash::ALL.map(|hash| Partitioner { hash, partition_count }));
        all.filter(|one| {
            let partition = |key: &Hashes| key[one.hash as usize].checked_rem(one.partition_count);
            self.places.iter().all(|(key, place)| partition(key) == Some(place.partition))
        })
    }

    /// Whether it has shown that it goes by keys. One that spreads them also has each in one partition at first.
    fn is_certain(&self) -> bool {
        self.is_steady || self.partitioner.is_some()
    }
}

/// The producers in the sample of a sender, which is sorted by connection.
fn producers(sample: &[(Placement, &Sighting)]) -> Vec<KeyedProducer> {
    if let Some(only) = KeyedProducer::of(sample) {
        return vec![only];
    }
    // Either it does not go by keys, or several processes share its client id and address.
    let connections = sample.chunk_by(|(one, _), (other, _)| must_be_one(one.connection, other.connection));
    connections.filter_map(KeyedProducer::of).filter(|one| one.partitioner.is_some()).collect()
}

/// Two producers that disagree.
type Pair<'p> = [&'p KeyedProducer; 2];

/// The numbers of partitions that they use, if that is their only difference.
fn resized(pair: Pair<'_>) -> Option<[u32; 2]> {
    let by_hash = |known: Partitioner| {
        let count =
            |one: &KeyedProducer| Some(one.fitting().find(|fit| fit.hash == known.hash)?.partition_count);
        Some([count(pair[0])?, count(pair[1])?])
    };
    let counts = match pair.iter().filter_map(|one| one.partitioner).find_map(by_hash) {
        Some(counts) => counts,
        None if pair.iter().all(|one| one.partitioner.is_some()) => return None,
        None => [pair[0].sender.partition_count?, pair[1].sender.partition_count?],
    };
    (counts[0] != counts[1]).then_some(counts)
}

/// Whether they have different partitioners, as opposed to one that spreads keys.
fn is_mismatch(pair: Pair<'_>, cluster: &Cluster) -> bool {
    if pair[0].sender.client == pair[1].sender.client {
        return pair.iter().all(|one| one.partitioner.is_some());
    }
    // The messages that would show that it spreads keys must not be missing.
    let never_spreads = |one: &KeyedProducer| cluster.coverage().is_whole(one.sender.client);
    pair.iter().any(|one| one.is_certain()) && pair.iter().all(|one| one.is_certain() || never_spreads(one))
}

/// A key in two partitions, the earlier first.
struct Conflict<'p> {
    pair: Pair<'p>,
    places: [Place; 2],
    resized: Option<[u32; 2]>,
}

/// The conflicts among some producers, in the order in which they arose.
fn conflicts<'p>(producers: &[&'p KeyedProducer], cluster: &Cluster) -> Vec<Conflict<'p>> {
    let mut by_key = BTreeMap::<_, Vec<_>>::new();
    for (index, producer) in producers.iter().enumerate() {
        for (key, place) in &producer.places {
            by_key.entry(key).or_default().push((index, *place));
        }
    }
    let mut conflicts = Vec::<Conflict<'_>>::new();
    let mut sizes = BTreeMap::new();
    for mut all in by_key.into_values() {
        all.sort_by_key(|(index, place)| (!producers[*index].is_certain(), place.request.number));
        let of_key = conflicts.len();
        for other in all.iter().filter(|(_, place)| place.partition != all[0].1.partition) {
            let mut both = [all[0], *other];
            both.sort_by_key(|(_, place)| place.request.number);
            let pair = both.map(|(index, _)| producers[index]);
            let resized = *sizes.entry(both.map(|(index, _)| index)).or_insert_with(|| resized(pair));
            let is_counted = conflicts[of_key..].iter().any(|one| one.resized.is_some() == resized.is_some());
            if !is_counted && (resized.is_some() || is_mismatch(pair, cluster)) {
                conflicts.push(Conflict { pair, places: both.map(|(_, place)| place), resized });
            }
        }
    }
    conflicts.sort_by_key(|conflict| conflict.places[1].request.number);
    conflicts
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let mut all: Vec<_> = state.placements.iter().collect();
    all.sort_by_key(|(placement, _)| (placement.sender, placement.connection));
    let mut by_topic = BTreeMap::new();
    for of_topic in all.chunk_by(|(one, _), (other, _)| one.sender.topic == other.sender.topic) {
        let senders = of_topic.chunk_by(|(one, _), (other, _)| one.sender == other.sender);
        let producers: Vec<_> = senders.flat_map(producers).collect();
        let found = conflicts(&Vec::from_iter(&producers), report.cluster);
        let (moved, mismatched): (Vec<_>, Vec<_>) = found.into_iter().partition(|one| one.resized.is_some());
        for conflicts in [mismatched, moved].iter().filter(|all| all.len() >= CONFLICTS) {
            add(conflicts, state, report);
        }
        by_topic.insert(report.cluster.canonical(of_topic[0].0.sender.topic), producers);
    }
    joins::report(&by_topic, state, report);
}

fn evidence_of(conflicts: &[Conflict<'_>]) -> Evidence {
    let mut evidence = Evidence::default();
    for Conflict { places: [earlier, later], .. } in conflicts {
        evidence.cite(earlier.request.number);
        evidence.add(later.request);
    }
    evidence
}

impl State {
    /// The last write of the producers that disagree. A sample only has the first sighting of each key.
    fn last_write(&self, conflicts: &[Conflict<'_>]) -> Option<Time> {
        let producers = conflicts.iter().flat_map(|conflict| conflict.pair);
        producers.filter_map(|one| self.samples.get(one.sender)?.last_write).max()
    }
}

fn add(conflicts: &[Conflict<'_>], state: &State, report: &mut Report<'_>) {
    let Conflict { pair, places, resized } = conflicts[0];
    let evidence = evidence_of(conflicts);
    let names = pair.map(|one| report.cluster.client_name(one.sender.client));
    let [first, second] = [0, 1].map(|side| {
        let hash = pair[side].partitioner.map_or(String::new(), |one| format!(" ({})", one.hash.name()));
        format!("to partition {} by client {}{hash}", places[side].partition, names[side])
    });
    let example = if names[0] == names[1] && resized.is_some() {
        let [one, other] = [0, 1].map(|side| places[side].partition);
        format!("client {} sent the same key to partitions {one} and {other}", names[0])
    } else {
        format!("one key was sent {first} and {second}")
    };
    let changes = changes(pair, report);
    let detail = format!("{} keys were each sent to two different partitions.", evidence.count);
    let finding = report
        .add(&KIND, pair[0].sender.topic, &evidence, detail)
        .and(format!("For example, {example}."))
        .fact("keys", evidence.count as i64);
    finding.fact("clientIds", names.to_vec()).involves(pair.map(|one| Key::Client(one.sender.client)));
    if let Some([before, now]) = resized {
        finding
            .and(format!("The partition count in use changed from {before} to {now}."))
            .rate(Info, true)
            .because(
                "The new partition count changed the mapping of keys to partitions.",
                "If per-key ordering matters, let consumers catch up before you add partitions, or migrate \
                 to a new topic instead.",
            );
    } else {
        finding
            .because("The producers use different partitioners.", KIND.action.to_owned() + &changes)
            .confirmed_at(state.last_write(conflicts))
            .configured();
    }
}

/// The sentences on how two producers get the same partitioner.
fn changes(pair: Pair<'_>, report: &Report<'_>) -> String {
    let mut changes = pair.map(|one| change(one, report)).to_vec();
    changes.dedup();
    changes.concat()
}

/// A sentence on how a producer gets murmur2, which all libraries have. It is empty if there is nothing to say.
fn change(producer: &KeyedProducer, report: &Report<'_>) -> String {
    let library = report.library(producer.sender.client);
    let hash = producer.partitioner.map(|one| one.hash);
    let is_possible = |one: &Library| match library {
        Library::Unknown => hash.is_some_and(|hash| hash.partitioner_in(*one).is_some()),
        known => *one == known,
    };
    let way = |one: Library| Some(format!("{} in {}", KeyHash::Murmur2.partitioner_in(one)?, one.name()?));
    let ways: Vec<_> = Library::all().filter(is_possible).filter_map(way).collect();
    if ways.is_empty() || hash == Some(KeyHash::Murmur2) {
        return String::new();
    }
    let release = report.release(producer.sender.client);
    let upgrades = Library::all().filter(is_possible).map(|one| KeyHash::Murmur2.upgrade_note(one, release));
    format!(" To get murmur2, the Java default, use {}.{}", ways.join(", or "), String::from_iter(upgrades))
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use crate::analysis::findings::testing::*;
    use crate::analysis::settings::KeyHash::{self, *};
    use crate::protocol::encode::record_values::{Record, Records};

    const ID: &str = "partitioner-mismatch";

    fn send(talk: &mut Talk, port: u16, key: &[u8], partition: u32) {
        let record = || Record { key: Some(key.to_vec()), ..Record::default() };
        let batch = records(1, 1, |batch| batch.records = Records::Values(vec![record()]));
        talk.produce_to(port, partition.into(), batch);
        talk.wait(10);
    }

    fn hashed(talk: &mut Talk, port: u16, keys: Range<u32>, hash: KeyHash, partitions: u32) {
        for key in keys.map(|number| format!("customer-{number}").into_bytes()) {
            send(talk, port, &key, hash.of(&key) % partitions);
        }
    }

    /// After `web` with murmur2 and six partitions, another producer sends the same keys.
    fn beside_murmur2(client_id: &'static str, hash: KeyHash, partitions: u32) -> Talk {
        let mut talk = checked();
        talk.client_id = "web";
        hashed(&mut talk, 50000, 0..20, Murmur2, 6);
        talk.client_id = client_id;
        hashed(&mut talk, 50001, 0..20, hash, partitions);
        talk
    }

    #[test]
    fn producers_that_disagree_about_keys() {
        // Two producers send three keys twice.
        let talk = |partition: fn(u16) -> u16| {
            checked().repeat(12, 0, |talk, number| {
                talk.client_id = ["web", "batch"][usize::from(number / 6)];
                send(talk, 50000 + number / 6, &[(number % 3) as u8], partition(number).into());
            })
        };
        talk(|number| number % 3 + number / 6).assert_cause(
            ID,
            Warning,
            "partition 0 by client web and to partition 1 by client batch",
        );
        assert_eq!(talk(|number| number % 3).found(), []);
        assert_eq!(talk(|number| number % 4).found(), []);
    }

    #[test]
    fn each_hash_is_named_even_among_replicas() {
        for client_id in ["batch", "web"] {
            for hash in [Crc32, Fnv1a, Fnv1aMasked, KafkajsLegacy] {
                beside_murmur2(client_id, hash, 6).assert_cause(ID, Warning, &format!("({})", hash.name()));
            }
            assert_eq!(beside_murmur2(client_id, Murmur2, 6).found(), []);
        }
    }

    /// Two producers write the same keys to two topics, and a consumer with some client id reads both.
    fn joined(hash: KeyHash, reader: &'static str) -> Talk {
        let mut talk = checked();
        for (port, topic, hash) in [(50001, "orders", Murmur2), (50002, "customers", hash)] {
            talk.client_id = topic;
            for key in (0..20).map(|number| format!("customer-{number}").into_bytes()) {
                let record = Record { key: Some(key.clone()), ..Record::default() };
                let index = i64::from(hash.of(&key) % 6);
                let request = [
                    text("TopicData.Name", topic),
                    int("TopicData.PartitionData.Index", index),
                    (RECORDS, records(1, 1, |batch| batch.records = Records::Values(vec![record.clone()]))),
                ];
                let id = talk.send_records(port, &request);
                talk.confirm(
                    port,
                    id,
                    &[text("Responses.Name", topic), int("Responses.PartitionResponses.Index", index)],
                );
            }
            talk.client_id = reader;
            talk.heartbeat(0);
            talk.read_from(50100, topic);
        }
        talk.client_id = "joiner-StreamThread-1-producer";
        talk.write_to(50003, "invoices");
        talk
    }

    #[test]
    fn the_inputs_of_a_join_must_agree() {
        let streams = "joiner-StreamThread-1-consumer";
        joined(Crc32, streams).assert_cause(ID, Warning, "of 20 common keys are in different partitions");
        assert_eq!([joined(Murmur2, streams).found(), joined(Crc32, "archive").found()], [[], []]);
    }

    #[test]
    fn the_advice_is_for_the_library_that_differs() {
        let action = beside_murmur2("sarama", Fnv1a, 6).findings().remove(0).action;
        assert!(action.contains("NewMurmur2Partitioner") && !action.contains("librdkafka"), "{action}");
        assert!(action.ends_with("needs sarama 1.50.0 or later."), "{action}");
    }

    #[test]
    fn more_partitions_do_not_excuse_another_hash() {
        beside_murmur2("batch", Murmur2, 8).assert_cause(ID, Info, "from 6 to 8");
        beside_murmur2("batch", Crc32, 8).assert_cause(ID, Warning, "CRC32");
    }

    #[test]
    fn one_round_of_round_robin_is_no_partitioner() {
        let talk = checked().repeat(20, 0, |talk, number| {
            talk.client_id = ["web", "batch"][usize::from(number / 10)];
            send(talk, 50000 + number / 10, &[(number % 10) as u8], (number % 3).into());
        });
        assert_eq!(talk.found(), []);
    }

    #[test]
    fn a_late_producer_is_compared_with_recent_keys() {
        let mut talk = checked();
        hashed(&mut talk, 50000, 0..300, Murmur2, 6);
        hashed(&mut talk, 50001, 300..320, Crc32, 6);
        hashed(&mut talk, 50000, 300..320, Murmur2, 6);
        assert!(talk.causes().contains(&(ID, Warning)));
    }
}
