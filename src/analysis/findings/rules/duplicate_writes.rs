//! The application writes records again.

use std::collections::BTreeMap;

use super::prelude::*;
use crate::analysis::findings::tools::reprocessing::Reprocessing;
use crate::analysis::profiles::TopicWritten;

pub(super) static KIND: Kind = Kind {
    id: "duplicate-writes",
    severity: Info,
    title: "Application writes identical records",
    when: when! {
        any_of: [
            "A quarter of a producer's sampled records repeat a recent key and value, and retries do not \
             explain that. At least 20 different values are duplicated.",
            "A producer also consumes its own topic and keeps writing the same values, which suggests a \
             feedback loop.",
        ],
        severity: "Always info.",
    },
    why: "Consumers receive every copy. Idempotence only deduplicates the client library's own retries.",
    action: "Unless duplicates are intended, look for application-level retries or two instances sending \
             the same data.",
    reference: "Kafka documentation, enable.idempotence",
    explains: &[],
    harm: Harm::Records,
    role: Role::Damage,
    codes: Codes::NONE,
    proof: Proof::fields("value,key").examples(2),
};

const VALUES: u64 = 20;
/// A probe that reads its own records has fewer different ones than a loop.
const LOOPING_VALUES: u64 = 3;

/// Whether a producer reads its own topic, and the same records keep coming back.
fn is_loop(written: &TopicWritten, reads_topic: bool) -> bool {
    reads_topic && written.content.constants >= VALUES
}

/// Whether many values have a few copies each. One that comes all the time is a constant of the application.
fn is_doubled(written: &TopicWritten) -> bool {
    let content = &written.content;
    content.copied_values >= VALUES && content.constants <= content.copies.records / 10
}

pub(super) fn report(report: &mut Report<'_>) {
    let Report { cluster, profiles, .. } = *report;
    let mut producers: BTreeMap<_, Vec<_>> = BTreeMap::new();
    profiles.written().for_each(|(client, topic, _)| producers.entry(topic).or_default().push(client));
    for (client, topic, written) in profiles.written() {
        let content = &written.content;
        let copies = content.copies.records;
        let is_loop = is_loop(written, profiles.reads(client, topic));
        if copies < written.sampled / 4
            || !(is_loop || is_doubled(written))
            || !report.was_sent_once(client, topic, written)
        {
            continue;
        }
        let values: u64 = profiles
            .written()
            .filter(|(_, other, _)| *other == topic)
            .map(|(.., one)| one.content.copied_values)
            .sum();
        if values < LOOPING_VALUES {
            continue;
        }
        let name = cluster.topic_name(topic);
        let detail = format!(
            "{copies} of {} sampled records for topic {name} had the same key and value as an earlier record.",
            written.sampled
        );
        let mut evidence = Evidence::of_marked(&content.copies);
        evidence.cite(content.original);
        let reprocessing = Reprocessing::find(client, copies, report);
        let finding = report
            .add(&KIND, client, &evidence, detail)
            .involves([Key::Topic(topic)])
            .fact("topic", name)
            .fact("records", copies as i64)
            .with_toll(copies, "written again")
            .fact("sampled", written.sampled as i64);
        let others = Vec::from_iter(
            producers[&topic]
                .iter()
                .filter(|other| **other != client)
                .map(|other| cluster.client_name(*other)),
        );
        if is_loop {
            finding
                .and("The same records kept recurring.")
                .and("The client also consumed from that topic.")
                .because(
                    "A feedback loop. The application writes records back to the topic that it consumes.",
                    "If the application republishes records, use another topic or limit the attempts.",
                );
        } else if let Some(reprocessing) = reprocessing {
            reprocessing.explain(finding);
        } else if 2 * content.copies_of_others > copies {
            finding
                .and("Another client had sent most of those earlier records.")
                .and(format!("{} also wrote to the topic.", capitalized(listed_as("client", others))))
                .advise(
                    "Unless duplicates are intended, send this data from only one instance, or split it \
                     between the instances.",
                );
        } else {
            finding.and("The same client had sent most of those earlier records.").lacks_cause(
                "Unless duplicates are intended, look for a retry in the application, or for two instances \
                 that share this client id and host.",
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;
    use crate::analysis::profiles::tests::batch;

    fn sent(mut talk: Talk, value: fn(u16) -> u16, error: i64) -> Talk {
        for number in 0..100 {
            let value = format!("the order with number {}", value(number));
            let id =
                talk.send_records(50000, &[(RECORDS, batch(0, 0, Some(b"key"), Some(value.as_bytes())))]);
            talk.confirm(50000, id, &[int(PRODUCE_ERROR, if number % 2 == 0 { error } else { 0 })]);
            talk.wait(100);
        }
        talk
    }

    #[test]
    fn copies_differ_from_constants_and_retries() {
        sent(checked(), |number| number / 2, 0).assert_cause("duplicate-writes", Info, "50 of 100 sampled");
        assert_eq!(
            [sent(checked(), |number| number, 0).found(), sent(checked(), |number| number % 5, 0).found()],
            [[], []]
        );
        assert!(
            sent(checked(), |number| number / 2, 19).found().iter().all(|(id, _)| *id != "duplicate-writes")
        );
    }

    #[test]
    fn a_loop_differs_from_a_probe() {
        let reader = || checked().repeat(1, 0, |talk, _| talk.fetch(0, 5, 5, &[]));
        sent(reader(), |number| number % 5, 0).assert_cause(
            "duplicate-writes",
            Info,
            "also consumed from that topic",
        );
        assert_eq!(sent(reader(), |_| 0, 0).found(), []);
    }

    #[test]
    fn the_sender_of_the_originals_tells_instances_from_retries() {
        let action = |second: &'static str| {
            let talk = checked().repeat(100, 100, |talk, number| {
                talk.client_id = if number % 2 == 0 { "feed-1" } else { second };
                let value = format!("the order with number {}", number / 2);
                talk.produce_to(50000 + number % 2, 0, batch(0, 0, None, Some(value.as_bytes())));
            });
            talk.action("duplicate-writes")
        };
        assert_eq!(["feed-2", "feed-1"].map(|second| action(second).contains("a retry")), [false, true]);
    }

    #[test]
    fn copies_from_reprocessing_get_no_advice_of_their_own() {
        let blames_producer = |second_offset: i64| {
            let mut talk = checked();
            talk.client_id = "a-StreamThread-1-consumer";
            for offset in [0, second_offset] {
                talk.fetch(offset, 50, offset + 50, &[]);
            }
            talk.client_id = "a-StreamThread-1-producer";
            let talk = talk.repeat(100, 100, |talk, number| {
                let value = format!("the order with number {}", number / 2);
                talk.produce_to(50200, 1, batch(0, 0, None, Some(value.as_bytes())));
            });
            talk.action("duplicate-writes").contains("a retry")
        };
        assert_eq!([0, 50].map(blames_producer), [false, true]);
    }
}
