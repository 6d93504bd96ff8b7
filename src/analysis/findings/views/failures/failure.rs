//! Refusals with their outcome, as rules see them.

use std::collections::{BTreeMap, BTreeSet};

use super::attempts::LONG;
use super::meaning::Meaning;
use super::successes::EarlierSuccess;
use crate::analysis::Protocol;
use crate::analysis::cluster::{ClientKey, ClusterKey, GroupKey, PartitionKey, TopicKey, TransactionKey};
use crate::analysis::events::{Batches, Details, Exchange, Produced, Refusal, Stamp};
use crate::analysis::findings::diagnosis::Key;
use crate::analysis::findings::{Evidence, Severity};
use crate::analysis::names::shortened;
use crate::capture::{Endpoint, Time};
use crate::protocol::api_keys::PRODUCE;
use crate::protocol::error_codes::{
    INVALID_RECORD, INVALID_TIMESTAMP, KAFKA_STORAGE_ERROR, MESSAGE_TOO_LARGE, POLICY_VIOLATION,
    RECORD_LIST_TOO_LARGE, UNSUPPORTED_COMPRESSION_TYPE,
};

/// The partitions of a request that are searched for a refused batch. Beyond them, a finding lacks its size.
const SEARCHED: usize = 1024;
/// The maximum length of a broker's message, in bytes. The reason for a refused record follows a long preamble.
pub(in crate::analysis::findings) const MAX_MESSAGE: usize = 500;
/// The number of refusals from which on a final error keeps coming back.
const RECURRING: u64 = 3;
/// The codes that are about the records themselves, so the success of other records is no recovery.
const ABOUT_RECORDS: [i16; 6] = [
    INVALID_RECORD,
    INVALID_TIMESTAMP,
    MESSAGE_TOO_LARGE,
    POLICY_VIOLATION,
    RECORD_LIST_TOO_LARGE,
    UNSUPPORTED_COMPRESSION_TYPE,
];

/// The episodes in which a client got one error code for one topic, group or transactional id.
#[derive(Clone)]
pub(in crate::analysis::findings) struct Failure {
    pub code: i16,
    pub meaning: Meaning,
    pub client: ClientKey,
    pub cluster: ClusterKey,
    /// The API key and the broker of the first refusal.
    pub api: i16,
    pub broker: Endpoint,
    /// The partition of that refusal. Other partitions can have been refused by other brokers.
    pub partition: Option<PartitionKey>,
    pub brokers: BTreeSet<Endpoint>,
    pub group: Option<GroupKey>,
    pub transaction: Option<TransactionKey>,
    pub topic: Option<TopicKey>,
    pub partitions: BTreeSet<PartitionKey>,
    /// The broker's first explanation.
    pub message: Option<Explanation>,
    pub request: Request,
    /// The replica id for which a consumer was rejected, since no broker has it.
    pub false_replica: Option<i32>,
    pub evidence: Evidence,
    /// The records in the rejected batches, if the error is final. Retries would count the same ones again.
    pub records: u64,
    /// The most refusals in one episode.
    pub attempts: u64,
    pub ending: Ending,
    /// The last success before the first refusal.
    pub earlier_success: Option<EarlierSuccess>,
    /// The response that ended the last episode.
    pub success: Option<Stamp>,
    /// Whether an episode lasted for [`LONG`].
    pub(super) is_long: bool,
    /// The responses that no other partition of the topic has counted.
    pub(super) responses: u64,
}

/// The outcome of an episode, from the best to the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(in crate::analysis::findings) enum Ending {
    /// The operation succeeded within [`LONG`].
    Soon,
    /// It succeeded later.
    Late,
    /// Other records or changes were accepted afterwards, but not the refused ones.
    Replaced,
    /// The capture can lack its success.
    Unknown,
    /// It did not succeed, but was not tried for long.
    Open,
    /// It kept failing until the client gave up or the capture ended.
    Persists,
}

#[derive(Clone)]
pub(in crate::analysis::findings) enum Explanation {
    Text(String),
    /// The explanation of a refused config or credential can quote it.
    Hidden,
}

/// The first request that was refused.
#[derive(Clone, Copy, Default)]
pub(in crate::analysis::findings) struct Request {
    pub time: Option<Time>,
    pub version: i16,
    /// Whether it is a change that an administrator asks for.
    pub is_admin: bool,
    /// Whether it is the fetch of another broker.
    pub is_follower: bool,
    /// The replica id of a fetch whose sender shows that it is a consumer.
    pub(super) replica_of_consumer: Option<i32>,
    /// The records of a producer, and the timestamp of the first.
    pub sent: Option<Batches>,
    pub timestamp: Option<i64>,
    /// The protocol of a group member.
    pub protocol: Option<Protocol>,
    /// The session or transaction timeout that it asks for.
    pub timeout_ms: Option<i32>,
    /// The key type of FindCoordinator.
    pub key_type: Option<i8>,
    /// Whether it is a Metadata request that forbids the creation of topics.
    pub forbids_creation: bool,
    size: u32,
}

/// What the episodes of a failure have in common.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Identity {
    client: ClientKey,
    code: i16,
    cluster: ClusterKey,
    topic: Option<TopicKey>,
    group: Option<GroupKey>,
    transaction: Option<TransactionKey>,
    meaning: Meaning,
}

impl Failure {
    /// Whether it kept failing until the client gave up or the capture ended.
    pub fn persists(&self) -> bool {
        self.ending == Ending::Persists
    }

    /// Whether it persists, or went on for long.
    pub fn is_lasting(&self) -> bool {
        self.persists() || self.is_long
    }

    /// Whether the client soon succeeded each time.
    pub fn is_transient(&self) -> bool {
        self.ending == Ending::Soon
    }

    /// Whether the broker's message has these words.
    pub fn says(&self, words: &str) -> bool {
        matches!(&self.message, Some(Explanation::Text(text)) if text.contains(words))
    }

    /// Whether it went on at some time of other evidence.
    pub fn overlaps(&self, other: &Evidence) -> bool {
        self.evidence.first() <= other.last()
            && self.success.is_none_or(|success| success.time >= other.first())
    }

    /// Everything that it involves besides its client.
    pub fn keys(&self) -> impl Iterator<Item = Key> {
        let brokers = self.brokers.iter().copied().map(Key::Broker);
        let disks = (self.code == KAFKA_STORAGE_ERROR).then_some(&self.brokers);
        brokers
            .chain(disks.into_iter().flatten().copied().map(Key::Disk))
            .chain(self.topic.map(Key::Topic))
            .chain(self.partitions.iter().copied().map(Key::Partition))
            .chain(self.group.map(Key::Group))
            .chain(self.transaction.map(Key::Transaction))
    }

    /// The severity that follows from the outcome.
    pub fn severity(&self) -> Severity {
        let is_final = self.meaning == Meaning::Final;
        let is_about_records = self.api == PRODUCE && ABOUT_RECORDS.contains(&self.code);
        let recurs = self.evidence.count >= RECURRING && self.evidence.duration() >= LONG;
        match self.ending {
            Ending::Soon if is_final && recurs => Severity::Warning,
            Ending::Soon => Severity::Info,
            Ending::Replaced | Ending::Unknown if is_about_records => Severity::Error,
            Ending::Unknown if !is_final && !self.is_long => Severity::Info,
            Ending::Late | Ending::Replaced | Ending::Unknown => Severity::Warning,
            Ending::Open | Ending::Persists => Severity::Error,
        }
    }

    pub(super) fn new(exchange: &Exchange, error: &Refusal, meaning: Meaning, is_admin: bool) -> Failure {
        Failure {
            code: error.code,
            meaning,
            client: exchange.client,
            cluster: exchange.cluster,
            api: exchange.api,
            broker: exchange.broker,
            partition: partition_of(error),
            brokers: BTreeSet::new(),
            group: error.group.or(exchange.group()),
            transaction: exchange.transactional_id,
            topic: error.topic,
            partitions: BTreeSet::new(),
            message: None,
            request: Request { is_admin, ..Request::of(exchange, partition_of(error)) },
            false_replica: None,
            evidence: Evidence::default(),
            attempts: 0,
            records: 0,
            ending: Ending::Unknown,
            earlier_success: None,
            success: None,
            is_long: false,
            responses: 0,
        }
    }

    /// Adds the broker, the partition and the explanation of a refusal.
    pub(super) fn note(&mut self, exchange: &Exchange, error: &Refusal) {
        self.brokers.insert(exchange.broker);
        self.partitions.extend(partition_of(error));
        if self.message.is_none()
            && let Some(text) = error.message.as_deref().map(str::trim).filter(|text| !text.is_empty())
        {
            // The secrets of a truncated request are not known.
            let may_quote_secret = exchange.request.has_secrets
                || !exchange.request.is_whole && matches!(exchange.details, Details::Other(_));
            self.message = Some(match may_quote_secret {
                true => Explanation::Hidden,
                false => Explanation::Text(shortened(text, MAX_MESSAGE)),
            });
        }
    }

    /// Whether rules get to see it.
    pub(super) fn matters(&self) -> bool {
        self.meaning != Meaning::Step || self.persists()
    }

    pub(super) fn identity(&self) -> Identity {
        let Failure { client, code, cluster, topic, group, transaction, meaning, .. } = *self;
        Identity { client, code, cluster, topic, group, transaction, meaning }
    }

    /// Whether a successful request can be the refused one again. A batch can get another sequence number and
    /// checksum in between, or be split (KIP-126).
    pub(super) fn is_repeated_by(&self, exchange: &Exchange, accepted: Option<&Produced>) -> bool {
        let Some((refused, accepted)) = self.request.sent.zip(accepted) else {
            return !self.request.is_admin || self.request.size == exchange.request.size;
        };
        let is_same = if self.code == MESSAGE_TOO_LARGE && accepted.sent.bytes < refused.bytes {
            accepted.sent.records < refused.records
        } else {
            accepted.sent.bytes == refused.bytes
        };
        match self.request.timestamp.zip(accepted.batch) {
            Some((timestamp, batch)) => is_same && timestamp == batch.base_timestamp,
            None => !ABOUT_RECORDS.contains(&self.code),
        }
    }

    pub(super) fn merge(&mut self, other: &Failure) {
        if other.evidence.messages.first() < self.evidence.messages.first() {
            let later = std::mem::replace(self, other.clone());
            return self.merge(&later);
        }
        self.responses += other.responses;
        self.records += other.records;
        let count = self.responses.max(self.evidence.count).max(other.evidence.count);
        self.evidence.merge(&other.evidence);
        self.evidence.count = count;
        self.brokers.extend(&other.brokers);
        self.partitions.extend(&other.partitions);
        self.message = self.message.take().or_else(|| other.message.clone());
        self.ending = self.ending.max(other.ending);
        self.attempts = self.attempts.max(other.attempts);
        self.is_long |= other.is_long;
        self.success =
            self.success.zip(other.success).map(|(a, b)| std::cmp::max_by_key(a, b, |stamp| stamp.number));
    }
}

impl Request {
    fn of(exchange: &Exchange, partition: Option<PartitionKey>) -> Request {
        let mut request = Request {
            time: exchange.request.time,
            version: exchange.version,
            size: exchange.request.size,
            ..Request::default()
        };
        match &exchange.details {
            Details::Produce(produce) => {
                let row =
                    produce.partitions.iter().take(SEARCHED).find(|row| Some(row.partition) == partition);
                request.sent = row.map(|row| row.sent);
                request.timestamp = row.and_then(|row| row.batch).map(|batch| batch.base_timestamp);
            }
            Details::Membership(member) => {
                request.protocol = Some(member.protocol);
                request.timeout_ms = member.session_timeout_ms;
            }
            Details::Transaction(steps) => {
                request.timeout_ms = steps.first().and_then(|step| step.timeout_ms)
            }
            Details::Fetch(fetch) => request.is_follower = fetch.replica.is_some(),
            Details::Metadata(metadata) => request.forbids_creation = metadata.forbids_creation,
            Details::Coordinators(all) => request.key_type = all.first().map(|one| one.key_type),
            _ => {}
        }
        request
    }
}

/// Joins the failures that only differ in their ending. Each result has the worst one.
pub(in crate::analysis::findings) fn combined<'f>(
    all: impl IntoIterator<Item = &'f Failure>,
) -> Vec<Failure> {
    combined_by(all, |_| ())
}

/// Joins the failures that have the same identity and key.
pub(super) fn combined_by<'f, K: Ord>(
    all: impl IntoIterator<Item = &'f Failure>,
    key: impl Fn(&Failure) -> K,
) -> Vec<Failure> {
    let mut joined: BTreeMap<_, Failure> = BTreeMap::new();
    for failure in all {
        joined
            .entry((failure.identity(), key(failure)))
            .and_modify(|known| known.merge(failure))
            .or_insert_with(|| failure.clone());
    }
    joined.into_values().collect()
}

fn partition_of(error: &Refusal) -> Option<PartitionKey> {
    error.topic.zip(error.partition).map(|(topic, index)| PartitionKey { topic, index })
}
