//! The records that a client sends to a topic, and how their keys spread over its partitions.

use std::collections::BTreeMap;
use std::hash::BuildHasher;

use nom::combinator::iterator;

use super::content::{Content, Recent};
use super::sample::MAX_BATCH;
use super::{Profiles, insert, push};
use crate::analysis::cluster::{ClientKey, PartitionKey, TopicKey};
use crate::analysis::events::{Exchange, Produced, Stamp};
use crate::analysis::processes::Channel;
use crate::analysis::settings::KeyHash;
use crate::capture::Time;
use crate::inspect::scrub::is_filler;
use crate::protocol::codec::record::record;
use crate::support::budget::Account;

/// The number of keys that are followed.
const KEYS: usize = 64;
/// The number of records after which another key is tried. A prime does not fall in step with cyclic keys.
const TRIAL: u64 = 31;
/// The number of partitions that are counted.
const PARTITIONS: usize = 4096;
/// The longest key that is quoted, in bytes.
const QUOTED: usize = 40;
/// The number of keys that identify a partitioner.
const IDENTIFYING: usize = 10;
/// The percentage of the records from which a partition is hot, and a key the reason.
const HOT: u64 = 80;
const DOMINANT: u64 = 60;
/// Threads that share a producer can overtake each other by less than this, in milliseconds.
const OVERTAKEN_MS: i64 = 20;

#[derive(Default)]
pub(in crate::analysis) struct TopicWritten {
    pub first: Stamp,
    pub last: Option<Time>,
    pub batches: u64,
    /// Whether any of them is compressed.
    pub is_compressed: bool,
    /// The number of records by the index of their partition, in its order.
    pub partitions: Vec<(i32, u64)>,
    /// The number of records that were read, and of those without a key.
    pub sampled: u64,
    pub keyless: u64,
    pub keys: Vec<KeyUse>,
    pub has_more_keys: bool,
    pub content: Content,
    /// Bit N is set if a key is not where hash N of [`KeyHash::ALL`] puts it.
    excluded_hashes: u8,
    hashed: usize,
}

pub(in crate::analysis) struct KeyUse {
    hash: u64,
    /// `None` unless it is short, printable text that does not look like a secret.
    pub text: Option<Box<str>>,
    pub records: u64,
    /// The number of times that the same process sent it to another partition than before.
    moves: u32,
    /// The numbers of the requests before and after the first move.
    pub moved_in: [u64; 2],
    place: Place,
}

#[derive(Clone, Copy)]
struct Place {
    request: u64,
    partition: i32,
    partition_count: Option<u32>,
    channel: Channel,
    producer: Option<i64>,
    timestamp: i64,
}

/// A partition that gets most records of its topic.
pub(in crate::analysis) struct Skew<'p> {
    pub partition: PartitionKey,
    pub records: u64,
    pub percent: u64,
    /// The client that sends most of them.
    pub client: ClientKey,
    pub written: &'p TopicWritten,
    /// The number of those that this client sends.
    of_client: u64,
}

impl TopicWritten {
    pub fn records(&self) -> u64 {
        self.partitions.iter().map(|(_, records)| records).sum()
    }

    pub fn top_key(&self) -> Option<&KeyUse> {
        self.keys.iter().max_by_key(|key| key.records)
    }

    /// The keys that keep changing their partition. A single move can come from new partitions.
    pub fn spread_keys(&self) -> impl Iterator<Item = &KeyUse> {
        self.keys.iter().filter(|key| key.moves >= 2)
    }

    /// The hash that explains the partitions of its keys.
    pub fn partitioner(&self) -> Option<KeyHash> {
        let fitting = KeyHash::ALL.into_iter().find(|hash| self.excluded_hashes & (1 << *hash as u8) == 0);
        fitting.filter(|_| self.hashed >= IDENTIFYING)
    }

    pub(super) fn forget_key_texts(&mut self) {
        self.keys.iter_mut().for_each(|key| key.text = None);
    }

    /// A clause on the key that most records have, if there is one.
    pub fn dominant_key(&self) -> Option<String> {
        let key = self.top_key()?;
        let percent = Some(key.records * 100 / self.sampled).filter(|percent| *percent >= DOMINANT)?;
        let text = key.text.as_ref().map(|text| format!(" \"{text}\"")).unwrap_or_default();
        let sampled = if self.sampled < self.records() { "sampled " } else { "" };
        Some(format!("the same key{text} in {percent}% of its {sampled}records"))
    }

    pub(super) fn count(&mut self, exchange: &Exchange, sent: &Produced, account: &mut Account) {
        if self.batches == 0 {
            self.first = exchange.request;
        }
        self.last = exchange.request.time;
        self.batches += 1;
        self.is_compressed |= sent.batch.is_some_and(|batch| batch.codec != 0);
        let (index, records) = (sent.partition.index, sent.sent.records);
        match self.partitions.binary_search_by_key(&index, |(index, _)| *index) {
            Ok(place) => self.partitions[place].1 += records,
            Err(place) if self.partitions.len() < PARTITIONS => {
                _ = insert(&mut self.partitions, place, (index, records), account)
            }
            Err(_) => {}
        }
    }

    pub(super) fn sample(
        &mut self,
        exchange: &Exchange,
        sent: &Produced,
        frame: &[u8],
        partition_count: Option<u32>,
        recent: Option<&mut Recent>,
        account: &mut Account,
    ) {
        let Some((batch, bytes)) = sent.batch.zip(frame.get(sent.place.clone())) else { return };
        let Some(content) = batch.content(bytes, MAX_BATCH) else { return };
        let place = Place {
            request: exchange.request.number,
            partition: sent.partition.index,
            partition_count,
            channel: Channel::of(exchange),
            producer: batch.producer.map(|producer| producer.id),
            timestamp: batch.base_timestamp,
        };
        // An aborted transaction is sent again, and its first copy does not count.
        let mut recent = recent.filter(|_| !batch.is_transactional);
        for record in iterator(&*content, record) {
            self.sampled += 1;
            let place = Place { timestamp: place.timestamp.saturating_add(record.timestamp_delta), ..place };
            self.content.add(record.value, place.timestamp, exchange.request);
            if let Some((recent, value)) = recent.as_deref_mut().zip(record.value)
                && !is_filler(value)
            {
                self.content.compare(record.key, value, exchange, recent, account);
            }
            match record.key {
                Some(key) if is_filler(key) => {}
                Some(key) => self.add_key(key, place, exchange.request, account),
                None => self.keyless += 1,
            }
        }
    }

    fn add_key(&mut self, key: &[u8], place: Place, request: Stamp, account: &mut Account) {
        let hash = foldhash::fast::FixedState::default().hash_one(key);
        if let Some(known) = self.keys.iter_mut().find(|known| known.hash == hash) {
            known.records += 1;
            // librdkafka treats an empty key as none.
            if place.is_move_from(&known.place) && !key.is_empty() {
                if known.moves == 0 {
                    known.moved_in = [known.place.request, place.request];
                }
                known.moves = known.moves.saturating_add(1);
            }
            if place.is_older_than(&known.place) {
                self.content.add_backward(request);
            }
            known.place = place;
            return;
        }
        if self.keys.len() == KEYS {
            self.has_more_keys = true;
            // The last place is for a frequent key that comes late. Each candidate gets some records to prove itself.
            let is_due = self.sampled.is_multiple_of(TRIAL);
            if !is_due || self.keys.pop_if(|last| last.records <= TRIAL / 4).is_none() {
                return;
            }
        } else if !account.take(QUOTED) {
            return;
        } else if let Some(count) = place.partition_count.filter(|count| *count > 1) {
            self.hashed += 1;
            for hash in KeyHash::ALL.into_iter().filter(|hash| hash.of(key) % count != place.partition as u32)
            {
                self.excluded_hashes |= 1 << hash as u8;
            }
        }
        let is_quoted = key.len() <= QUOTED && key.iter().all(|byte| (b' '..=b'~').contains(byte));
        let text = is_quoted
            .then(|| String::from_utf8_lossy(key))
            .filter(|text| !crate::protocol::schema::text_has_secret(text))
            .map(Box::from);
        push(&mut self.keys, KeyUse { hash, text, records: 1, moves: 0, moved_in: [0; 2], place }, account);
    }
}

impl Place {
    fn is_older_than(&self, before: &Place) -> bool {
        (self.channel.connection, self.partition) == (before.channel.connection, before.partition)
            && self.timestamp > 0
            && before.timestamp.saturating_sub(self.timestamp) >= OVERTAKEN_MS
    }

    fn is_move_from(&self, before: &Place) -> bool {
        self.producer == before.producer
            && !self.channel.excludes(before.channel)
            && self.partition != before.partition
            && self.partition_count == before.partition_count
    }
}

impl Profiles {
    /// The percentage of the sampled records of each topic that have a null value.
    pub fn null_shares(&self) -> BTreeMap<TopicKey, u64> {
        let mut sums = BTreeMap::<TopicKey, (u64, u64)>::new();
        for (_, topic, written) in self.written() {
            let (nulls, sampled) = sums.entry(topic).or_default();
            *nulls += written.content.nulls;
            *sampled += written.sampled;
        }
        sums.into_iter().map(|(topic, (nulls, sampled))| (topic, nulls * 100 / sampled.max(1))).collect()
    }

    /// The topics in which one partition gets most of the captured records. It can be their only one.
    pub fn skews(&self) -> BTreeMap<TopicKey, Skew<'_>> {
        let mut totals = BTreeMap::<TopicKey, u64>::new();
        let mut partitions = BTreeMap::new();
        for (client, topic, written) in self.written() {
            for &(index, records) in &written.partitions {
                let partition = PartitionKey { topic, index };
                let skew = partitions.entry(partition).or_insert(Skew {
                    partition,
                    records: 0,
                    percent: 0,
                    client,
                    written,
                    of_client: 0,
                });
                if records > skew.of_client {
                    skew.client = client;
                    skew.written = written;
                    skew.of_client = records;
                }
                skew.records += records;
                *totals.entry(topic).or_default() += records;
            }
        }
        let all = partitions.into_values().map(|skew| Skew {
            percent: skew.records.saturating_mul(100) / totals[&skew.partition.topic].max(1),
            ..skew
        });
        all.filter(|skew| skew.percent >= HOT).map(|skew| (skew.partition.topic, skew)).collect()
    }
}
