//! Producer spreads a key over partitions.

use super::prelude::*;
use crate::analysis::settings::KeyHash;

pub(super) static KIND: Kind = Kind {
    id: "keys-spread",
    severity: Info,
    title: "Producer sends the same key to several partitions",
    when: when! {
        any_of: [
            "A producer keeps switching partitions for the same keys, although the partition count is \
             constant. At least 20 records are affected.",
        ],
        severity: "Always info.",
    },
    why: "Kafka preserves order only within a partition, so a key's records can be consumed out of order.",
    action: "If order matters, set partitioner.class to hash the key, and do not pick partitions yourself. \
             The change moves keys, so let consumers catch up first.",
    reference: "Kafka documentation, partitioner.class",
    explains: &[],
    harm: Harm::Records,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("key").examples(2),
};

const RECORDS: u64 = 20;

pub(super) fn report(report: &mut Report<'_>) {
    for (client, topic, written) in report.profiles.written() {
        let records: u64 = written.spread_keys().map(|key| key.records).sum();
        if records < RECORDS {
            continue;
        }
        let Some(example) = written.spread_keys().next() else { continue };
        let name = report.cluster.topic_name(topic);
        let detail = format!(
            "For {} of {}, records with the same key went to different partitions of topic {name}.",
            written.spread_keys().count(),
            counted(written.keys.len(), "sampled key")
        );
        let mut evidence = Evidence { messages: Vec::new(), ..Evidence::of_batches(written) };
        example.moved_in.into_iter().for_each(|number| evidence.cite(number));
        let library = report.library(client);
        let upgrade = KeyHash::Murmur2.upgrade_note(library, report.release(client));
        let way =
            KeyHash::Murmur2.partitioner_in(library).map(|way| format!(" For murmur2, use {way}.{upgrade}"));
        report
            .add(&KIND, client, &evidence, detail)
            .involves([Key::Topic(topic)])
            .fact("topic", name)
            .known("key", example.text.as_deref())
            .because(
                "The producer ignores the key, as a round-robin or random partitioner does.",
                format!("{}{}", KIND.action, way.unwrap_or_default()),
            );
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;
    use crate::analysis::profiles::tests::batch;

    #[test]
    fn keys_that_keep_moving() {
        let found = |partition: fn(u16) -> u16| {
            let send = |talk: &mut Talk, number: u16| {
                talk.produce_to(
                    50000,
                    partition(number).into(),
                    batch(0, 0, Some(&[number as u8 % 4]), None),
                );
            };
            checked().repeat(40, 100, send).found()
        };
        assert_eq!(found(|number| number % 3), [("keys-spread", 40)]);
        assert_eq!(found(|number| number % 2), []);
        // Partitions were added.
        assert_eq!(found(|number| number % if number < 20 { 2 } else { 4 }), []);
    }
}
