//! Records without keys arrive out of order.

use std::collections::BTreeMap;

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "no-keys",
    severity: Info,
    title: "Records without keys arrive out of order",
    when: when! {
        any_of: [
            "A topic's only producer sends at least 100 records, all keyless, to several partitions. A consumer \
             receives them out of order three times: newer records from one partition arrive before older \
             records from another.",
        ],
        severity: "Always info.",
    },
    why: "Kafka preserves order only within a partition, and keyless records can go to any partition.",
    action: "If order matters, give related records the same key.",
    reference: "KIP-794",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("key").examples(2),
};

const RECORDS: u64 = 100;
const INVERSIONS: u64 = 3;

pub(super) fn report(report: &mut Report<'_>) {
    let Report { cluster, profiles, .. } = *report;
    let disordered = profiles.read().filter(|(_, _, read)| read.inversions >= INVERSIONS);
    let readers: BTreeMap<_, _> = disordered.map(|(client, topic, _)| (topic, client)).collect();
    // Records of different producers have no order, and keys would not give them one.
    let mut producers: BTreeMap<_, usize> = BTreeMap::new();
    for (_, topic, _) in profiles.written() {
        *producers.entry(topic).or_default() += 1;
    }
    for (client, topic, written) in profiles.written() {
        let is_spread =
            written.keyless >= RECORDS && written.keyless == written.sampled && written.partitions.len() > 1;
        if !is_spread || producers[&topic] > 1 {
            continue;
        }
        let Some(reader) = readers.get(&topic) else { continue };
        let name = cluster.topic_name(topic);
        let detail =
            format!("Sent records with no key to {} partitions of topic {name}.", written.partitions.len());
        report
            .add(&KIND, client, &Evidence::of_batches(written), detail)
            .and(format!(
                "Consumer {} received the topic's records out of order.",
                cluster.client_name(*reader)
            ))
            .involves([Key::Topic(topic)])
            .fact("topic", name)
            .fact("partitionCount", written.partitions.len() as i64)
            .fact("consumer", cluster.client_name(*reader));
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn only_disorder_that_a_consumer_sees_counts() {
        let is_found = |(delay, has_rival): (i64, bool)| {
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
            let mut talk = checked().repeat(12, 1, step);
            if has_rival {
                talk.client_id = "other";
                talk.produce(50002, 1, 0);
            }
            talk.found().contains(&("no-keys", 12))
        };
        assert_eq!([(0, false), (5, false), (5, true)].map(is_found), [false, true, false]);
    }
}
