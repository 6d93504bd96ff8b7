//! Requests for a topic that does not exist.

use std::collections::BTreeMap;

use super::prelude::*;
use crate::analysis::findings::views::failures::EarlierSuccess;

pub(super) static KIND: Kind = Kind {
    id: "unknown-topic",
    severity: Warning,
    title: "Unknown topic or partition",
    when: when! {
        any_of: [
            "A client gets ten errors about an unknown topic or partition over at least 1 s.",
            "The error occurs three times over 3 s and the client never recovers. A recovery that takes at least \
             10 s is also reported.",
        ],
        severity: "Warning. Info if the topic or partition appears within 10 s.",
    },
    why: "The client cannot produce or consume there while the error lasts.",
    action: "Create the topic or correct its name. Brokers create topics automatically only with \
             auto.create.topics.enable.",
    reference: "Kafka documentation, auto.create.topics.enable",
    explains: &[(Link::Client, &[Id::MetadataStorm, Id::ErrorBurst, Id::IdleMembers, Id::ConnectionChurn])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::Retriable(&[UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID]),
    proof: Proof::EXCHANGE,
};

/// Clients ask for a new topic several times until it exists.
const REPEATED: u64 = 10;
pub(super) const AFTER_DELETION: &str = "Find out who deleted the topic. If that was intended, stop its clients. Otherwise, \
                              create it again, which does not bring back its records.";

/// The topics that their last Metadata response calls unknown, with the time of that response.
pub(super) struct State(Rows<TopicKey, Option<Time>, 0>);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn advertised(&mut self, exchange: &Exchange, metadata: &Metadata) {
        for listed in &metadata.topics {
            match listed.status {
                Status::Refused(UNKNOWN_TOPIC_OR_PARTITION) => self.0.set(listed.topic, exchange.last().time),
                Status::Succeeded => _ = self.0.remove(listed.topic),
                _ => {}
            }
        }
    }
}

impl State {
    /// The topics that were listed, written or read, but not since Metadata last called them unknown. Each has its last
    /// write or read, if there was one.
    fn deleted(&self, report: &Report<'_>) -> BTreeMap<TopicKey, Option<EarlierSuccess>> {
        let Report { cluster, ledger, .. } = *report;
        let mut last_use: BTreeMap<TopicKey, Option<EarlierSuccess>> = BTreeMap::new();
        let mut add = |topic: TopicKey, success: Option<EarlierSuccess>| {
            let last = last_use.entry(cluster.canonical(topic)).or_default();
            *last = last.iter().copied().chain(success).max_by_key(|success| success.time);
        };
        for (partition, log) in ledger.logs().filter(|(_, log)| log.end.is_some()) {
            let time = log.growth.and_then(|[_, last]| last.time);
            add(partition.topic, time.map(|time| EarlierSuccess { time, is_inferred: false }));
        }
        for failure in report.refused(&KIND).filter(|failure| failure.earlier_success.is_some()) {
            if let Some(topic) = failure.topic {
                add(topic, failure.earlier_success);
            }
        }
        let unknown = self.0.iter().map(|(topic, time)| (cluster.canonical(topic), *time));
        let deleted = unknown.filter(|(topic, time)| match last_use.get(topic) {
            Some(last) => last.map(|last| last.time) <= *time,
            None => cluster.topic(*topic).is_some_and(|known| known.partition_count.is_some()),
        });
        deleted.map(|(topic, _)| (topic, last_use.get(&topic).copied().flatten())).collect()
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let deleted = state.deleted(report);
    for failure in report.refused(&KIND) {
        let is_repeated = failure.evidence.count >= REPEATED && failure.evidence.duration() >= SECOND;
        if !is_repeated && !failure.is_lasting() {
            continue;
        }
        let may_be_older = report.may_lack_earlier(failure.client, &failure.evidence);
        let is_recreated = failure.topic.is_some_and(|topic| {
            let mut recreations =
                report.findings.iter().filter(|other| other.kind.is_among(&[Id::TopicRecreated]));
            recreations.any(|other| other.keys.contains(&Key::Topic(topic)))
        });
        let finding = report.add_failure(&KIND, failure);
        let count = failure.topic.and_then(|topic| cluster.topic(topic)?.partition_count);
        let indexes = || failure.partitions.iter().map(|partition| partition.index);
        let is_missing =
            |index: &i32| count.is_some_and(|count| !(0..i64::from(count)).contains(&i64::from(*index)));
        let missing = listed(indexes().filter(is_missing));
        let deletion = failure.topic.and_then(|topic| deleted.get(&cluster.canonical(topic)));
        // A success says nothing about a partition that the topic does not have.
        let earlier_success = if missing.is_empty() { failure.earlier_success } else { None };
        if let Some(success) = earlier_success.or(deletion.copied().flatten())
            && Some(success.time) <= failure.evidence.first()
        {
            finding.worked_until("Requests for the topic worked", success);
        }
        if failure.success.is_some() && (earlier_success.is_some() || is_recreated) {
            finding.advise(
                "Check whether the topic was deleted and created again, or whether a restart or a reassignment moved \
                 its partitions.",
            );
        } else if failure.success.is_some() {
            finding
                .advise("To avoid this delay, create topics and partitions before starting their clients.");
        } else if deletion.is_some() {
            finding
                .and("The topic existed earlier in the capture, but Metadata no longer lists it.")
                .because("The topic was deleted.", AFTER_DELETION);
        } else if failure.code == UNKNOWN_TOPIC_ID && earlier_success.is_some() {
            finding.because(
                "The topic with this id was deleted.",
                format!("If the topic was recreated, restart any clients that still use the old topic id. {AFTER_DELETION}"),
            );
        } else if failure.code == UNKNOWN_TOPIC_ID {
            finding.because(
                "The topic with this id was deleted, is very new, or belongs to another cluster.",
                "If the topic was recreated, restart any clients that still use the old topic id. \
                 Otherwise, check that the client reaches the right cluster.",
            );
        } else if let Some(count) = count
            && !missing.is_empty()
        {
            finding
                .and(format!(
                    "The client asked for partition {missing}, but the topic has only {}.",
                    counted(count, "partition")
                ))
                .advise(
                    "Correct the partition number in the client (numbering starts at 0). Adding \
                     partitions instead is irreversible and remaps keys, which can break per-key \
                     ordering.",
                )
                .fact("partitionCount", i64::from(count));
        } else if count.is_some() {
            finding.and("A Metadata response in the capture does list the topic.").advise(
                "Check whether the topic was deleted or created during the capture, or whether \
                 this broker has stale metadata.",
            );
        } else if earlier_success.is_some() {
            finding.advise("Check with kafka-topics.sh --describe whether the topic was deleted or its partitions moved.");
        } else if failure.api != METADATA && !failure.partitions.is_empty() {
            finding.and(format!("The client asked for partition {}.", listed(indexes()))).advise(
                "Check with kafka-topics.sh --describe that the topic exists and has this partition.",
            );
        } else {
            if failure.request.forbids_creation {
                finding.and("The Metadata request had AllowAutoTopicCreation=false.").advise(
                    "Create the topic or correct its name. The client does not allow brokers to create it \
                     automatically.",
                );
            }
            if may_be_older {
                finding.standing();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_new_topic_is_unknown_for_a_moment() {
        assert_eq!(refused(("Metadata", 9), "Topics.ErrorCode", 3, 10, 500).found(), [("unknown-topic", 10)]);
        assert_eq!(refused(("Metadata", 9), "Topics.ErrorCode", 3, 4, 500).found(), []);
    }

    #[test]
    fn a_missing_partition_is_not_a_missing_topic() {
        let talk = |index| {
            checked().repeat(5, 1000, |talk, _| {
                talk.metadata(50000, "10.0.0.2", &[]);
                let id = talk.send_records(50000, &[int("TopicData.PartitionData.Index", index)]);
                talk.confirm(
                    50000,
                    id,
                    &[int("Responses.PartitionResponses.Index", index), int(PRODUCE_ERROR, 3)],
                );
            })
        };
        talk(3).assert_cause("unknown-topic", Warning, "partition 3, but the topic has only 1 partition.");
        talk(0).assert_cause("unknown-topic", Warning, "does list the topic");
    }

    #[test]
    fn the_setting_of_the_broker_matters_only_if_the_client_allows_creation() {
        let action = |is_allowed| {
            let asked = [("AllowAutoTopicCreation", Value::Bool(is_allowed))];
            let talk = checked().repeat(10, 500, |talk, _| {
                talk.exchange(50000, ("Metadata", 9), 1, &asked, &[int("Topics.ErrorCode", 3)]);
            });
            talk.action("unknown-topic")
        };
        assert!(action(true).contains("auto.create.topics.enable"));
        assert!(action(false).contains("does not allow") && !action(false).contains("auto.create"));
    }

    #[test]
    fn a_topic_that_has_worked_was_deleted() {
        let action = |earlier: fn(&mut Talk)| {
            let mut talk = checked();
            earlier(&mut talk);
            let talk = talk
                .repeat(10, 500, |talk, _| talk.metadata(50000, "10.0.0.2", &[int("Topics.ErrorCode", 3)]));
            talk.action("unknown-topic")
        };
        assert!(action(|talk| talk.produce(50000, 1, 0)).starts_with("Find out who deleted"));
        assert!(action(|talk| talk.fetch(5, 0, 5, &[])).starts_with("Find out who deleted"));
        assert!(action(|talk| talk.metadata(50000, "10.0.0.2", &[])).starts_with("Find out who deleted"));
        assert!(action(|talk| talk.write_to(50000, "stock")).starts_with("Create the topic"));
    }

    #[test]
    fn a_name_that_fails_right_after_a_topic_id_was_deleted() {
        let detail = |pause: i64, error: i64| {
            let mut talk = checked();
            let id = |path| (path, Value::Uuid([7; 16]));
            for code in [0, error] {
                let request = [int("Acks", -1), id("TopicData.TopicId"), (RECORDS, records(1, 10, |_| {}))];
                talk.exchange(
                    50000,
                    ("Produce", 13),
                    1,
                    &request,
                    &[id("Responses.TopicId"), int(PRODUCE_ERROR, code)],
                );
            }
            talk.wait(pause);
            let talk = talk
                .repeat(10, 500, |talk, _| talk.metadata(50000, "10.0.0.2", &[int("Topics.ErrorCode", 3)]));
            talk.details().into_iter().find(|(id, _)| *id == "unknown-topic").unwrap().1
        };
        let deleted = detail(1000, 100);
        assert!(
            deleted.contains("worked until 1.00 s before") && deleted.contains("was deleted"),
            "{deleted}"
        );
        assert!(!detail(1000, 0).contains("deleted") && !detail(11_000, 100).contains("deleted"));
    }
}
