//! Records without keys arrive out of order.

use std::collections::BTreeMap;

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "no-keys",
    severity: Info,
    title: "Records without keys arrive out of order",
    when: when! {
        any_of: [
            "A producer sends at least 100 records, all without a key, to several partitions of a topic. \
             Three times, a consumer gets records of that topic after newer ones from another partition.",
        ],
        severity: "It is always info.",
    },
    why: "Kafka keeps the order only within a partition, and records without a key go to any of them.",
    action: "If the order matters, give the same key to records that belong together.",
    reference: "KIP-794",
    explains: &[],
    harm: Harm::Own,
    codes: Codes::NONE,
    proof: Proof::fields("key").examples(2),
};

const RECORDS: u64 = 100;
const INVERSIONS: u64 = 3;

pub(super) fn report(report: &mut Report<'_>) {
    let Report { cluster, profiles, .. } = *report;
    let disordered = profiles.read().filter(|(_, _, read)| read.inversions >= INVERSIONS);
    let readers: BTreeMap<_, _> = disordered.map(|(client, topic, _)| (topic, client)).collect();
    for (client, topic, written) in profiles.written() {
        let is_spread =
            written.keyless >= RECORDS && written.keyless == written.sampled && written.partitions.len() > 1;
        if !is_spread {
            continue;
        }
        let Some(reader) = readers.get(&topic) else { continue };
        let name = cluster.topic_name(topic);
        let detail = format!(
            "sends records with no key to {} partitions of {name}; {} gets them out of order",
            written.partitions.len(),
            cluster.client_name(*reader)
        );
        report
            .add(&KIND, client, &Evidence::of_batches(written), detail)
            .involves([Key::Topic(topic)])
            .fact("topic", name);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn only_disorder_that_a_consumer_sees_counts() {
        let is_found = |delay: i64| {
            let step = |talk: &mut Talk, number| {
                let (index, offset) = (i64::from(number) % 2, i64::from(number) / 2 * 10);
                let batch = records(10, 1, |batch| {
                    batch.base_timestamp += i64::from(number) - index * delay;
                    (batch.base_offset, batch.max_timestamp) = (offset, batch.base_timestamp);
                });
                talk.produce_to(50000, index, batch.clone());
                talk.fetch(
                    offset,
                    10,
                    offset + 10,
                    &[
                        int("Responses.Partitions.PartitionIndex", index),
                        ("Responses.Partitions.Records", batch),
                    ],
                );
            };
            checked().repeat(12, 1, step).found().contains(&("no-keys", 12))
        };
        assert_eq!([0, 5].map(is_found), [false, true]);
    }
}
