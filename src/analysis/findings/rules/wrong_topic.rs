//! Consumer waits at one topic while records go to a similar one.

use std::collections::BTreeSet;

use super::prelude::*;
use crate::analysis::names::are_alike;

pub(super) static KIND: Kind = Kind {
    id: "wrong-topic",
    severity: Info,
    title: "Producer and consumer use different topics",
    when: when! {
        any_of: [
            "For 5 s, a consumer gets nothing from an idle topic. Meanwhile, at least 5 records go to a \
             similarly named topic that nobody consumes.",
        ],
        severity: "Always info.",
    },
    why: "A misspelled topic can be auto-created, so neither client gets an error.",
    action: "Compare the producer's and the consumer's topic names.",
    reference: "Kafka documentation, auto.create.topics.enable",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Topic]),
};

const RECORDS: u64 = 5;
const WAITING: Duration = Duration::from_secs(5);
/// The number of unread topics with which each name is compared, the busiest first.
const COMPARED: usize = 64;

pub(super) fn report(report: &mut Report<'_>) {
    let Report { cluster, ledger, .. } = *report;
    let producers = ledger.producers();
    let read = BTreeSet::from_iter(ledger.accounts().map(|one| one.partition.topic));
    let is_read =
        |topic| read.contains(&topic) || cluster.namesakes(topic).any(|other| read.contains(&other));
    let unread = producers.iter().filter(|(topic, _)| !is_read(**topic));
    let mut unread = Vec::from_iter(
        unread.map(|(topic, all)| (all.iter().map(|(_, one)| one.records).sum::<u64>(), *topic)),
    );
    unread.sort_unstable();
    for found in report.readings() {
        let name = cluster.topic_name(found.topic);
        let (account, ()) = found.parts[0];
        let is_idle =
            !producers.contains_key(&found.topic) && found.sum(|account, ()| account.passed.count()) == 0;
        if !is_idle {
            continue;
        }
        let Some(start) = account.start else { continue };
        let Some((records, other)) = unread.iter().rev().take(COMPARED).find(|(records, other)| {
            *records >= RECORDS
                && cluster.cluster_of_topic(*other) == cluster.cluster_of_topic(found.topic)
                && are_alike(name, cluster.topic_name(*other))
        }) else {
            continue;
        };
        if cluster.coverage().longest_observed(account.client, start.request.time, None) >= WAITING {
            let writers = &producers[other];
            let noun = if writers.len() == 1 { "Producer" } else { "Producers" };
            let writers = listed(writers.iter().map(|(client, _)| cluster.client_name(*client)));
            let other = cluster.topic_name(*other);
            let detail = format!("Received no records from topic {name}.");
            let last_fetch = report.ledger.last_fetch(account);
            report
                .add_imbalance(&KIND, &found, &Evidence::of(start.request), detail)
                .and(format!("{noun} {writers} wrote {records} records to topic {other}."))
                .and(format!("No consumer in the capture fetched from topic {other}."))
                .infer("The topic name is misspelled in the producer or the consumer.")
                .confirmed_at(last_fetch)
                .fact("writtenTopic", other);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn only_a_similar_name_is_suspect() {
        let talk = |topic| {
            checked().repeat(7, 1000, |talk, _| {
                let id = talk.send_records(50001, &[text("TopicData.Name", topic)]);
                talk.confirm(50001, id, &[text("Responses.Name", topic)]);
                talk.fetch(0, 0, 0, &[]);
            })
        };
        talk("Order").assert_cause(
            "wrong-topic",
            Info,
            "from topic orders. Producer order-service wrote 7 records to topic Order.",
        );
        assert_eq!(talk("payments").found(), []);
    }
}
