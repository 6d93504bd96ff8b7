//! Requests for a topic that does not exist.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "unknown-topic",
    severity: Warning,
    title: "Requests for a topic or partition that does not exist",
    when: when! {
        any_of: [
            "A client is told ten times over at least 1 s that a topic or partition is unknown.",
            "A client gets such an error three times over 3 s and does not succeed afterwards, or for 10 s \
             before it does.",
        ],
        severity: "It is a warning. It is info if the topic or partition exists within 10 s.",
    },
    why: "The client repeats the request until it gives up or somebody creates the topic.",
    action: "Create the topic or correct its name. Brokers only create topics if auto.create.topics.enable \
             is set.",
    reference: "Kafka documentation, auto.create.topics.enable",
    explains: &[(Link::Client, &[Id::MetadataStorm, Id::ErrorBurst, Id::IdleMembers, Id::ConnectionChurn])],
    harm: Harm::Own,
    codes: Codes::Retriable(&[UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID]),
    proof: Proof::EXCHANGE,
};

/// Clients ask for a new topic several times until it exists.
const REPEATED: u64 = 10;

pub(super) fn report(report: &mut Report<'_>) {
    let cluster = report.cluster;
    for failure in report.refused(&KIND) {
        let is_repeated = failure.evidence.count >= REPEATED && failure.evidence.duration() >= SECOND;
        if !is_repeated && !failure.is_lasting() {
            continue;
        }
        let may_be_older = report.may_lack_earlier(failure.client, &failure.evidence);
        let finding = report.add_failure(&KIND, failure);
        let count = failure.topic.and_then(|topic| cluster.topic(topic)?.partition_count);
        let indexes = || failure.partitions.iter().map(|partition| partition.index);
        let is_missing =
            |index: &i32| count.is_some_and(|count| !(0..i64::from(count)).contains(&i64::from(*index)));
        let missing = listed(indexes().filter(is_missing));
        if failure.success.is_some() {
            finding.advise(
                "It exists now. To avoid the wait, create topics and partitions before their clients start.",
            );
        } else if failure.code == UNKNOWN_TOPIC_ID {
            finding.advise(
                "The topic with this id was deleted. If it was created again, restart clients that \
                 keep the old topic id.",
            );
        } else if let Some(count) = count
            && !missing.is_empty()
        {
            finding
                .and(format!(
                    "the topic exists with {}, and the client asks for partition {missing}",
                    counted(count, "partition")
                ))
                .advise(
                    "Correct the partition in the client; numbers start at 0. Adding partitions \
                     instead cannot be undone and moves keys, so that their records can be read out \
                     of order.",
                )
                .fact("partitionCount", i64::from(count));
        } else if count.is_some() {
            finding.and("a Metadata response in the capture lists the topic").advise(
                "Check whether the topic was deleted or only created later, or whether this \
                     broker has outdated metadata.",
            );
        } else if failure.api != METADATA && !failure.partitions.is_empty() {
            finding.and(format!("the client asks for partition {}", listed(indexes()))).advise(
                "Check with kafka-topics.sh --describe that the topic exists and has this partition.",
            );
        } else if may_be_older {
            finding.standing();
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
        talk(3).assert_cause("unknown-topic", Warning, "1 partition, and the client asks for partition 3");
        talk(0).assert_cause("unknown-topic", Warning, "lists the topic");
    }
}
