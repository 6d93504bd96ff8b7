//! Topic deleted and recreated.

use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD};

use super::offset_beyond_end::{sentence, stranded};
use super::prelude::*;
use crate::analysis::cluster::ClusterKey;

pub(super) static KIND: Kind = Kind {
    id: "topic-recreated",
    severity: Warning,
    title: "Topic deleted and recreated",
    when: when! {
        any_of: [
            "Metadata shows a new id for a topic within one cluster.",
            "A broker rejects a topic id, and the client repeats the request with a different id.",
        ],
        severity: "Error if a consumer keeps its old offset. Warning if it reads the new topic from a different \
                   offset, or a group commits old offsets. Otherwise info.",
    },
    why: "The old records are gone and offsets restart at 0. A consumer that keeps its old offset skips \
          records.",
    action: "Stop the consumers and reset their offsets to earliest, which redelivers records already read \
             from the new topic. Resetting to latest would skip records.",
    reference: "KIP-516",
    explains: &[
        (
            Link::Topic,
            &[Id::RecordsRepeated, Id::RecordsSkipped, Id::NoCommits, Id::RecordsLate, Id::OffsetBeyondEnd],
        ),
        (
            Link::Topic,
            &[
                Id::UnknownTopic,
                Id::OffsetOutOfRange,
                Id::LogTruncated,
                Id::InvalidSequence,
                Id::WrongBroker,
                Id::KeepsFailing,
                Id::ErrorBurst,
            ],
        ),
    ],
    harm: Harm::Records,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("TopicId,FetchOffset").with(&[Pair, Previous("Metadata")]).examples(3),
};

pub(super) struct State {
    /// The id of each topic, and the time at which it was last seen.
    ids: Rows<TopicKey, ([u8; 16], Option<Time>), 0>,
    changes: Rows<TopicKey, Change, 128>,
    /// The consumers that were told that their topic is gone.
    interrupted: Rows<Slot, Interruption, 0>,
    /// The producers whose unnamed topic id was refused.
    refused: Rows<Slot, Interruption, 0>,
}

/// A client and a partition index. The topic can have another key after it was created again.
type Slot = (ClientKey, ClusterKey, i32);

#[derive(Clone, Copy)]
struct Interruption {
    topic: TopicKey,
    /// The offset of a consumer, or the timestamp of a producer's batch.
    position: i64,
    refusal: Stamp,
}

#[derive(Default)]
struct Change {
    ids: [String; 2],
    evidence: Evidence,
    /// The last time at which it had the old id.
    before: Option<Time>,
    /// The key of the old id, if that never got its name.
    former: Option<TopicKey>,
    /// The first consumer that kept its offset.
    kept: Option<Kept>,
    was_read: bool,
}

#[derive(Clone, Copy)]
struct Kept {
    client: ClientKey,
    partition: PartitionKey,
    offset: i64,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State {
            ids: Rows::new(budget),
            changes: Rows::new(budget),
            interrupted: Rows::new(budget),
            refused: Rows::new(budget),
        }
    }

    fn advertised(&mut self, exchange: &Exchange, metadata: &Metadata) {
        self.find_changed_ids(exchange, metadata);
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, cluster: &Cluster) {
        self.find_moved_retries(exchange, produce, cluster);
    }

    fn fetched(&mut self, exchange: &Exchange, fetch: &Fetch, cluster: &Cluster) {
        self.follow_consumer(exchange, fetch, cluster);
    }
}

impl State {
    /// Finds the names that Metadata gives another topic id.
    fn find_changed_ids(&mut self, exchange: &Exchange, metadata: &Metadata) {
        let now = exchange.last().time;
        for (topic, id) in metadata
            .topics
            .iter()
            .filter(|topic| topic.status == Status::Succeeded)
            .filter_map(|topic| Some((topic.topic, topic.id?)))
        {
            let Some(known) = self.ids.at_or(topic, || (id, now)) else { continue };
            let (old, before) = std::mem::replace(known, (id, now));
            let new = || Change {
                ids: [old, id].map(|id| URL_SAFE_NO_PAD.encode(id)),
                before,
                ..Change::default()
            };
            if old != id
                && let Some(change) = self.changes.at_or(topic, new)
            {
                change.evidence.add_occurrence(exchange.last());
            }
        }
    }

    /// In a capture that begins midstream, the retry of a batch links the old id to the name.
    fn find_moved_retries(&mut self, exchange: &Exchange, produce: &Produce, cluster: &Cluster) {
        for sent in &produce.partitions {
            let key = (exchange.client, exchange.cluster, sent.partition.index);
            let topic = sent.partition.topic;
            let Some((id, batch)) = sent.topic_id.zip(sent.batch.as_ref()) else { continue };
            if sent.status.code() == Some(UNKNOWN_TOPIC_ID) {
                if cluster.topic(topic).is_some_and(|topic| !topic.is_named) {
                    self.refused.at_or(key, || Interruption {
                        topic,
                        position: batch.base_timestamp,
                        refusal: exchange.last(),
                    });
                }
            } else if let Some(&Interruption { topic: old, position: timestamp, refusal }) =
                self.refused.get(key)
                && timestamp == batch.base_timestamp
                && cluster.topic_name(old) != cluster.topic_name(topic)
            {
                let ids = [cluster.topic_name(old).to_owned(), URL_SAFE_NO_PAD.encode(id)];
                let mut evidence = Evidence::of(refusal);
                evidence.cite(exchange.request.number);
                self.changes.at_or(topic, || Change {
                    ids,
                    evidence,
                    former: Some(old),
                    ..Change::default()
                });
            }
        }
    }

    /// Notes where a consumer is told that its topic is gone, and whether it keeps its offset in the new one.
    fn follow_consumer(&mut self, exchange: &Exchange, fetch: &Fetch, cluster: &Cluster) {
        for fetched in &fetch.partitions {
            let key = (exchange.client, exchange.cluster, fetched.partition.index);
            let topic = fetched.partition.topic;
            let Some(offset) = fetched.offset else { continue };
            if let Some(UNKNOWN_TOPIC_ID | UNKNOWN_TOPIC_OR_PARTITION | INCONSISTENT_TOPIC_ID) =
                fetched.status.code()
            {
                self.interrupted.at_or(key, || Interruption {
                    topic,
                    position: offset,
                    refusal: exchange.last(),
                });
                continue;
            }
            let before = self.interrupted.get(key).copied();
            let continues = offset > 0 && before.is_some_and(|before| before.position == offset);
            if let Some(before) = before
                && continues
            {
                self.find_moved_fetch(before.topic, topic, exchange, cluster);
            }
            let Some(change) = self.changes.get_mut(topic) else { continue };
            change.was_read = true;
            if let Some(Interruption { refusal, .. }) = self.interrupted.remove(key) {
                change.evidence.cite(refusal.number);
                change.evidence.extend_to(refusal.time);
            }
            // A client that detects the truncation goes back.
            _ = change.kept.take_if(|kept| {
                (kept.client, kept.partition) == (exchange.client, fetched.partition) && offset < kept.offset
            });
            if continues && fetched.status == Status::Succeeded && fetched.high_watermark >= Some(offset) {
                change.kept.get_or_insert(Kept {
                    client: exchange.client,
                    partition: fetched.partition,
                    offset,
                });
                change.evidence.cite(exchange.request.number);
            }
        }
    }

    /// In a capture that begins midstream, only the offset at which a consumer continues links the old id to the name.
    fn find_moved_fetch(&mut self, old: TopicKey, new: TopicKey, exchange: &Exchange, cluster: &Cluster) {
        if old != new
            && cluster.topic(old).is_some_and(|old| !old.is_named)
            && let Some(id) = cluster.topic(new).and_then(|new| new.id)
        {
            let ids = [cluster.topic_name(old).to_owned(), URL_SAFE_NO_PAD.encode(id)];
            let evidence = Evidence::of(exchange.request);
            self.changes.at_or(new, || Change { ids, evidence, former: Some(old), ..Change::default() });
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let end = report.end();
    let stranded = if state.changes.is_empty() { Vec::new() } else { stranded(report) };
    for (topic, Change { ids: [old, new], evidence, before, former, kept, was_read }) in state.changes.iter()
    {
        let finding =
            report.add(&KIND, topic, evidence, format!("The topic id changed from {old} to {new}."));
        finding.fact("oldTopicId", &**old).fact("newTopicId", &**new).rate(Info, !was_read);
        // Brokers learn of the deletion a moment apart, and a client meets the new topic whenever it next uses it.
        finding
            .may_begin_at(before.map(|time| time - SECOND))
            .lasts_until(end)
            .involves(former.map(Key::Topic));
        let group = stranded.iter().find(|found| cluster.canonical(found.topic) == cluster.canonical(topic));
        match (*kept, group) {
            (Some(Kept { client, partition, offset }), _) => finding
                .involves([Key::Client(client)])
                .and(format!(
                    "Consumer {} kept offset {offset} of {} and skipped the new topic's records before that offset.",
                    cluster.client_name(client),
                    cluster.partition_name(partition)
                ))
                .fact("skipped", offset)
                .rate(Error, true),
            (None, Some(group)) => finding
                .and(sentence(group, cluster))
                .infer("The group kept its old offsets after the topic was recreated, and reads none of the new records.")
                .rate(Warning, true),
            (None, None) => finding.advise(
                "Check that no group still has offsets from the old topic, or it may skip records. If the \
                 deletion was not intended, find out who deleted the topic, and whether \
                 auto.create.topics.enable brought it back.",
            ),
        };
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_consumer_that_keeps_its_offset() {
        let talk = |id: u8, offset: i64| {
            let mut talk = checked();
            talk.metadata(50000, "10.0.0.2", &[("Topics.TopicId", Value::Uuid([1; 16]))]);
            talk.fetch(144, 0, -1, &[int("Responses.Partitions.ErrorCode", 3)]);
            talk.metadata(50000, "10.0.0.2", &[("Topics.TopicId", Value::Uuid([id; 16]))]);
            talk.fetch(offset, 1, 200, &[]);
            talk
        };
        talk(2, 144).assert_cause("topic-recreated", Error, "kept offset 144 of orders-0");
        assert_eq!(talk(2, 0).causes(), [("topic-recreated", Warning)]);
        assert_eq!(talk(1, 144).found(), []);
    }
}
