//! Group no longer subscribes to a topic that it has read.

use super::prelude::*;
use crate::analysis::settings::Library;

pub(super) static KIND: Kind = Kind {
    id: "topic-dropped",
    severity: Info,
    title: "Group no longer subscribes to a topic",
    when: when! {
        any_of: [
            "A running group stops subscribing to a topic that it was consuming. At least 10 records remain \
             unread in that topic for 5 s.",
        ],
        severity: "Always info.",
    },
    why: "The topic's remaining records may never be processed.",
    action: "If the topic is still needed, subscribe to all topics in one call.",
    reference: "Kafka documentation, subscribe() of KafkaConsumer",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Ledger]).and_fields("CommittedOffset,FetchOffset,HighWatermark"),
};

const RECORDS: u64 = 10;
const UNREAD: Duration = Duration::from_secs(5);

pub(super) fn report(report: &mut Report<'_>) {
    let Report { cluster, ledger, .. } = *report;
    for found in report.readings() {
        let Some(group) = found.reader.group() else { continue };
        let members = || cluster.remaining_members(group).map(|(_, member)| member);
        let is_dropped = members().all(|member| {
            let lacks_it =
                |topics: &Vec<TopicKey>| topics.iter().all(|topic| cluster.canonical(*topic) != found.topic);
            !member.has_pattern && member.subscription.as_ref().is_some_and(lacks_it)
        });
        let Some((last, ())) = found.parts.iter().max_by_key(|(account, ())| account.last.number) else {
            continue;
        };
        // If the reader has left, the remaining members are another application.
        let Some(member) = members().find(|member| member.client == Some(last.client)) else { continue };
        let left = found.sum(|account, ()| ledger.left(account).unwrap_or(0));
        if is_dropped
            && left >= RECORDS
            && elapsed(ledger.neglected_since(last).max(last.last.time), member.seen)
                .is_some_and(|time| time >= UNREAD)
            && cluster.topic(found.topic).is_some_and(|topic| topic.is_named)
            && cluster.coverage().is_complete_since(last.client, last.last.time)
        {
            let detail = format!(
                "Stopped consuming topic {} with {left} offsets not fetched yet.",
                cluster.topic_name(found.topic)
            );
            let subscription = format!(
                "Member {} now subscribes only to {}.",
                cluster.client_name(last.client),
                listed_as(
                    "topic",
                    member.subscription.iter().flatten().map(|topic| cluster.topic_name(*topic))
                )
            );
            let mut evidence = Evidence::of(last.last);
            evidence.extend_to(member.seen);
            let deletion = deletion(found.topic, last.last.time, report);
            let library = report.library_in(group, last.client);
            let finding = report
                .add_imbalance(&KIND, &found, &evidence, detail)
                .and(subscription)
                .fact("offsets", left as i64);
            if let Some(code) = deletion {
                finding
                    .and(format!("Requests for the topic failed with {}.", error_text(code)))
                    .because("The topic was deleted.", super::unknown_topic::AFTER_DELETION);
            } else if library == Library::Kafkajs {
                // Its subscribe() only adds topics.
                finding.lacks_cause("If the topic is still needed, check the application's list of topics.");
            } else {
                finding.infer("A later subscribe() call replaced the earlier subscription.");
            }
        }
    }
}

/// The error code with which brokers have called a topic unknown since about the time of its last use. librdkafka leaves
/// such a topic out of its subscription.
fn deletion(topic: TopicKey, last_use: Option<Time>, report: &Report<'_>) -> Option<i16> {
    let failure = report.failures.iter().find(|failure| {
        matches!(failure.code, UNKNOWN_TOPIC_OR_PARTITION | UNKNOWN_TOPIC_ID)
            && failure.topic.is_some_and(|own| report.cluster.canonical(own) == topic)
            && failure.success.is_none()
            && elapsed(failure.evidence.last(), last_use).is_some_and(|time| time < UNREAD)
    })?;
    Some(failure.code)
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// A member reads 5 records of a log with this `end`. After `meanwhile`, it subscribes to one topic. Returns the
    /// detail and the action of the finding.
    fn resubscribe(
        client_id: &'static str,
        end: i64,
        meanwhile: fn(&mut Talk),
        topic: &[u8; 6],
    ) -> Option<String> {
        let mut talk = checked();
        talk.client_id = client_id;
        talk.assign(Some("orders"));
        talk.fetch(0, 5, end, &[]);
        talk.commit(5);
        meanwhile(&mut talk);
        let subscription = Value::Bytes([&b"\0\0\0\0\0\x01\0\x06"[..], topic, &[0; 4]].concat());
        let member = text("MemberId", "member-1");
        let request =
            [member.clone(), text("ProtocolType", "consumer"), ("Protocols.Metadata", subscription)];
        let response = [member, int("GenerationId", 2), ("Members", Value::Array(Vec::new()))];
        talk.group(50000, ("JoinGroup", 5), &request, &response);
        let talk = talk.repeat(4, 3000, |talk, _| talk.heartbeat(0));
        let found = talk.findings().into_iter().find(|found| found.kind.id == "topic-dropped")?;
        Some(found.detail + &found.action)
    }

    #[test]
    fn a_second_subscription_replaces_the_first() {
        let found = |topic, end| resubscribe("order-service", end, |_| {}, topic);
        assert!(found(b"quotes", 50).unwrap().contains(
            "45 offsets not fetched yet. Member order-service now subscribes only to topic quotes. Likely cause: A \
             later subscribe()"
        ));
        assert_eq!([found(b"orders", 50), found(b"quotes", 5)], [None, None]);
    }

    #[test]
    fn a_deleted_topic_is_no_second_subscription() {
        fn unknown(talk: &mut Talk) {
            talk.metadata(50100, "10.0.0.2", &[int("Topics.ErrorCode", 3)]);
        }
        let deleted = resubscribe("rdkafka", 50, unknown, b"quotes").unwrap();
        assert!(deleted.contains("was deleted") && !deleted.contains("subscribe()"), "{deleted}");
        let briefly_unknown = |talk: &mut Talk| {
            unknown(talk);
            talk.metadata(50100, "10.0.0.2", &[]);
        };
        assert!(resubscribe("rdkafka", 50, briefly_unknown, b"quotes").unwrap().contains("subscribe()"));
    }

    #[test]
    fn kafkajs_never_replaces_a_subscription() {
        let found = resubscribe("kafkajs", 50, |_| {}, b"quotes").unwrap();
        assert!(!found.contains("subscribe()") && !found.contains("one call"), "{found}");
    }
}
