//! Hot partition.

use std::collections::BTreeMap;

use super::prelude::*;
use crate::analysis::profiles::Skew;

pub(super) static KIND: Kind = Kind {
    id: "hot-partition",
    severity: Info,
    title: "Hot partition",
    when: when! {
        any_of: [
            "One partition receives 80 % of a topic's records, mostly with the same key. The topic \
             receives at least 200 records.",
            "One partition receives 80 % of a topic's bytes, in at least 1000 batches. The topic has three \
             or more partitions.",
        ],
        severity: "Always info.",
    },
    why: "One broker and one consumer do most of the work.",
    action: "If records with the same key need not stay in order, spread them over more keys or send them \
             without a key. Otherwise keep the keys.",
    reference: "KIP-794",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Partition]).and_fields("recordCount"),
};

const PARTITIONS: usize = 3;
/// The number of records that show a dominant key.
const KEYED_RECORDS: u64 = 200;
/// The batches of a partition, each of which is weighed against the data for the others, in percent of its average
/// batch. It takes many, since producers without keys fill one partition after the other.
const HOT: Threshold = Threshold::times(1000).others_each(25.0);

pub(super) struct State {
    topic_bytes: Rows<TopicKey, u64, 0>,
    partitions: Rows<PartitionKey, Written>,
}

#[derive(Default)]
struct Written {
    /// The bytes of the topic after the last batch of this partition.
    topic_bytes: u64,
    /// The facts of an episode are the bytes of the partition.
    episodes: Episodes<u64>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { topic_bytes: Rows::new(budget), partitions: Rows::new(budget) }
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, _: &Cluster) {
        let request = exchange.request;
        for sent in &produce.partitions {
            let Some(total) = self.topic_bytes.at(sent.partition.topic) else { return };
            let Some(written) = self.partitions.at(sent.partition) else { return };
            if let Some(episode) = written.episodes.current() {
                let average = (episode.facts / episode.evidence.count).max(1);
                written.episodes.healthy(request.time, (*total - written.topic_bytes) * 100 / average);
            }
            *written.episodes.add(request, &HOT) += sent.sent.bytes;
            *total += sent.sent.bytes;
            written.topic_bytes = *total;
            if !request.is_whole {
                // The part that the capturer cut off can be for other partitions.
                *total += u64::from(request.size).saturating_sub(sent.sent.bytes);
            }
        }
    }
}

/// Two observations on the key behind a skew. `None` unless there is one, and the topic has other partitions.
pub(super) fn by_key(skew: &Skew<'_>, report: &Report<'_>) -> Option<[String; 2]> {
    let cluster = report.cluster;
    let hot = skew.partition;
    if skew.records < KEYED_RECORDS {
        return None;
    }
    let key = skew.written.dominant_key()?;
    let has_others = match cluster.topic(hot.topic)?.partition_count {
        Some(count) => (0..count as i32)
            .any(|index| index != hot.index && report.shows_leader(PartitionKey { index, ..hot })),
        None => hot.index > 0 || cluster.high_watermark(PartitionKey { index: 1, ..hot }).is_some(),
    };
    let partition = cluster.partition_name(hot);
    let producer = cluster.client_name(skew.client);
    (has_others || skew.percent < 100).then(|| {
        [
            format!("Partition {partition} received {}% of the topic's captured records.", skew.percent),
            format!("Producer {producer} sent {key}."),
        ]
    })
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let skews = report.profiles.skews();
    let mut topics: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (partition, written) in state.partitions.iter() {
        topics.entry(partition.topic).or_default().push((partition, &written.episodes));
    }
    for (topic, written) in topics {
        let skew = skews.get(&topic);
        match skew.and_then(|skew| Some((skew, by_key(skew, report)?))) {
            Some((skew, observations)) => report_dominant_key(skew, observations, report),
            None => report_uneven_bytes(topic, &written, skew, report),
        }
    }
}

/// One key sends most records to a partition.
fn report_dominant_key(skew: &Skew<'_>, [share, key]: [String; 2], report: &mut Report<'_>) {
    report
        .add(&KIND, skew.partition.topic, &Evidence::of_batches(skew.written), share)
        .and(key)
        .involves([Key::Partition(skew.partition), Key::Client(skew.client)])
        .fact("partition", skew.partition.index);
}

/// One partition gets most bytes for long. `written` has each partition with data, and its episodes.
fn report_uneven_bytes(
    topic: TopicKey,
    written: &[(PartitionKey, &Episodes<u64>)],
    skew: Option<&Skew<'_>>,
    report: &mut Report<'_>,
) {
    let cluster = report.cluster;
    let mut episodes =
        written.iter().filter_map(|(partition, all)| Some((*partition, all.worst()?, all.total())));
    // Partitions that take turns share the work.
    let (Some((hot, episode, total)), None) = (episodes.next(), episodes.next()) else { return };
    let share = 100.0 / (100.0 + episode.others_each());
    let leader = |index| cluster.replicas(PartitionKey { topic, index })?.leader;
    let is_captured = |index: &i32| {
        leader(*index).is_some() && leader(*index) == leader(hot.index)
            || report.shows_leader(PartitionKey { topic, index: *index })
    };
    let known = cluster.topic(topic).and_then(|topic| topic.partition_count).unwrap_or(0);
    let count = (0..known as i32).filter(is_captured).count().max(written.len());
    if count < PARTITIONS {
        return;
    }
    let detail = format!(
        "Of {count} partitions, partition {} received {:.0}% of the bytes.",
        hot.index,
        share * 100.0
    );
    let finding = report
        .add(&KIND, topic, &episode.evidence, detail)
        .recurred(total)
        .involves([Key::Partition(hot)])
        .fact("partition", hot.index);
    match skew.map(|skew| skew.written) {
        Some(written) if written.dominant_key().is_some() => finding,
        Some(written) if 2 * written.keyless > written.sampled => finding
            .and("Most records from this partition's main producer had no key.")
            .advise("Check whether the application sets the partition, and which partitioner.class it uses."),
        _ => finding.lacks_cause(
            "Review the keys in `kdissect stats --by profile`, and check whether the application sets the \
             partition. If you move a key to another partition, its records can be consumed out of order.",
        ),
    };
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn one_key_for_everything() {
        let sent = |partition, keys: u16| {
            checked().repeat(200, 20, |talk, number| {
                let key = format!("tenant-{}", number % keys);
                talk.produce_to(
                    50000,
                    partition,
                    crate::analysis::profiles::tests::batch(0, 0, Some(key.as_bytes()), None),
                );
            })
        };
        sent(4, 1).assert_cause("hot-partition", Info, "the same key \"tenant-0\" in 100%");
        // Other brokers can have the other partitions, and partition 0 can be the only one.
        assert_eq!([sent(4, 9).found(), sent(0, 1).found()].concat(), []);
    }

    #[test]
    #[ignore = "takes seconds"]
    fn most_data_in_one_partition() {
        let found = |partition: fn(u16) -> u16, count| {
            checked()
                .repeat(count, 20, |talk, number| {
                    talk.produce_to(50000, partition(number).into(), records(3, 10, |_| {}))
                })
                .found()
        };
        let skewed = |number| if number % 10 == 0 { number % 4 } else { 5 };
        assert_eq!(found(skewed, 1200), [("hot-partition", 1080)]);
        assert_eq!(found(|number| number % 4, 1200), []);
        assert_eq!(found(|number| number % 2, 1200), []);
        assert_eq!(found(skewed, 900), []);
        assert_eq!(
            found(|number| if number < 600 { number % 4 } else { 0 }, 1600),
            [("hot-partition", 1000)]
        );
    }

    #[test]
    fn keys_are_not_blamed_if_there_are_none() {
        let talk = checked().repeat(1200, 20, |talk, number| {
            talk.produce_to(
                50000,
                if number % 10 == 0 { (number % 4).into() } else { 5 },
                records(3, 10, |_| {}),
            );
        });
        assert!(talk.action("hot-partition").starts_with("Check whether the application sets the partition"));
    }
}
