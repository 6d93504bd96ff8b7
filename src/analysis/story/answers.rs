//! What brokers told a client about offsets and topics, and where it then began to read.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use super::event::{Routine, Step, counted};
use super::partitions::{limited, ranges};
use super::sentences::{Sentences, plain, routine};
use crate::analysis::cluster::{ClientKey, PartitionKey, TopicKey};
use crate::analysis::events::{ListOffsets, Listed, Metadata, Offsets, Status, TopicMetadata};
use crate::analysis::ledger::{Move, StartReason};
use crate::analysis::names::short;
use crate::support::budget::Table;

/// What a client last heard about a topic.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct KnownTopic {
    partitions: usize,
    /// A digest of the leaders.
    leaders: u64,
}

/// A digest that does not depend on the order of the items.
pub(super) fn digest(items: impl Iterator<Item = impl Hash>) -> u64 {
    items.fold(0, |sum, item| {
        let mut hasher = DefaultHasher::new();
        item.hash(&mut hasher);
        sum.wrapping_add(hasher.finish())
    })
}

impl Sentences<'_> {
    fn partition(&self, partition: PartitionKey) -> String {
        short(&self.cluster.partition_name(partition))
    }

    /// A question with the parts of its answer. Those with the same `subject` are folded.
    fn answer(
        &self,
        question: &'static str,
        subject: u64,
        parts: impl Iterator<Item = String>,
    ) -> Option<Step> {
        let text = match (limited(parts), self.exchange.last().is_whole) {
            (text, _) if text.is_empty() && !self.exchange.errors.is_empty() => return None,
            (text, true) if text.is_empty() => "none".to_owned(),
            (text, false) if text.is_empty() => "not captured".to_owned(),
            (text, true) => text,
            (text, false) => format!("{text} (the rest was not captured)"),
        };
        Some(routine(Routine::Question { question, subject }, text))
    }

    pub fn committed_offsets(&self, offsets: &Offsets) -> Option<Step> {
        let rows = offsets.partitions.iter();
        let rows = rows.filter(|row| row.status == Status::Succeeded && self.wants(row.partition.topic));
        let subject = digest(rows.clone().map(|row| row.partition)) ^ digest(self.exchange.groups.iter());
        let parts = rows.map(|row| {
            let offset = row.offset.map_or("none".to_owned(), |offset| offset.to_string());
            format!("{}={offset}", self.partition(row.partition))
        });
        let mut step = self.answer("asked for the committed offsets", subject, parts)?;
        if let Some(group) =
            self.exchange.group().and_then(|group| self.other_group(self.cluster.group_name(group)))
        {
            step.event.text += &format!(" in {group}");
        }
        Some(step)
    }

    pub fn listed_offsets(&self, list: &ListOffsets) -> Option<Step> {
        let rows = list
            .partitions
            .iter()
            .filter(|row| row.status == Status::Succeeded && self.wants(row.partition.topic));
        let subject = digest(rows.clone().map(|row| (row.partition, row.timestamp)));
        let parts = rows.map(|row| {
            let name = self.partition(row.partition);
            match (row.timestamp, row.offset) {
                (_, None) => format!("{name} has no such offset"),
                (_, Some(offset)) if !self.exchange.request.is_whole => format!("{name}={offset}"),
                (Listed::EARLIEST, Some(offset)) => format!("{name} begins at {offset}"),
                (Listed::LATEST, Some(offset)) if list.is_read_committed => {
                    format!("{name} ends at {offset} for read_committed")
                }
                (Listed::LATEST, Some(offset)) => format!("{name} ends at {offset}"),
                (timestamp, Some(offset)) => format!("{name} has offset {offset} for timestamp {timestamp}"),
            }
        });
        self.answer("asked for offsets", subject, parts)
    }

    /// The topics of a response that are new to the client, or have changed.
    pub fn metadata(
        &self,
        metadata: &Metadata,
        known: &mut Table<(ClientKey, TopicKey), KnownTopic>,
        is_wanted: impl Fn(TopicKey) -> bool,
    ) -> Option<Step> {
        let topics = metadata.topics.iter().filter(|one| {
            one.status == Status::Succeeded
                && !self.cluster.topic_name(one.topic).is_empty()
                && self.wants(one.topic)
                && is_wanted(one.topic)
        });
        let text = limited(topics.filter_map(|topic| {
            let leaders = digest(topic.partitions.iter().map(|(index, replicas)| (index, replicas.leader)));
            let (key, now) = (
                (self.exchange.client, topic.topic),
                KnownTopic { partitions: topic.partitions.len(), leaders },
            );
            let before = known.get(&key).copied();
            (before != Some(now) && known.insert(key, now)).then(|| self.topic(topic, before))
        }));
        (!text.is_empty()).then(|| plain(format!("asked for metadata: {text}")))
    }

    fn topic(&self, topic: &TopicMetadata, before: Option<KnownTopic>) -> String {
        let (name, count) = (short(self.cluster.topic_name(topic.topic)), topic.partitions.len());
        let partitions = counted(count as u64, "partition");
        let mut text = match before {
            None => format!("{name} has {partitions}"),
            Some(before) if before.partitions == count => {
                format!("{name} has a leader change in its {partitions}")
            }
            Some(before) => format!("{name} has {partitions} instead of {}", before.partitions),
        };
        let mut leaders: Vec<i64> =
            topic.partitions.iter().filter_map(|(_, replicas)| replicas.leader).map(i64::from).collect();
        let leaderless = count - leaders.len();
        leaders.sort_unstable();
        leaders.dedup();
        if !leaders.is_empty() {
            text += &format!(" on broker{} {}", if leaders.len() > 1 { "s" } else { "" }, ranges(&leaders));
        }
        if leaderless > 0 {
            text += &format!(" ({leaderless} without a leader)");
        }
        text
    }

    /// One sentence for the partitions in which a reader did the same.
    pub fn moves<'m>(&self, moves: impl Iterator<Item = (PartitionKey, &'m Move)>) -> Vec<Step> {
        let mut places: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (partition, step) in moves.filter(|(partition, _)| self.wants(partition.topic)) {
            let from = step.from.map(|from| format!(" (from {from})")).unwrap_or_default();
            places.entry(moved(step)).or_default().push(format!(
                "{} of {}{from}",
                step.to,
                self.partition(partition)
            ));
        }
        places
            .into_iter()
            .map(|(text, places)| plain(format!("{text} {}", limited(places.into_iter()))))
            .collect()
    }
}

/// A move in words, up to its offset.
fn moved(step: &Move) -> String {
    let cause = match step {
        Move { was_out_of_range: true, .. } => "was out of range and ",
        Move { lacks_commit: true, .. } => "had no committed offset and ",
        _ => "",
    };
    let verb = match (step.from, step.reason) {
        (None, StartReason::Unknown) => "was first seen at",
        (Some(_), StartReason::Unknown) => "was next seen at",
        (None, _) => "started at",
        (Some(from), _) if step.to < from => "went back to",
        // Another member or another broker can account for the offsets in between.
        _ if step.has_resumed || step.is_new_connection => "continued at",
        _ => "jumped ahead to",
    };
    let place = match step.reason {
        StartReason::Committed => "the committed offset,",
        StartReason::Beginning => "the beginning,",
        StartReason::End => "the end,",
        StartReason::Timestamp => "the offset for a timestamp,",
        StartReason::Chosen | StartReason::Unknown => "offset",
    };
    format!("{cause}{verb} {place}")
}
