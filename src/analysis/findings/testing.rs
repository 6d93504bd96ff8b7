//! Conversations whose findings are wanted. Their topic is `orders`, and their group `billing`.

pub(super) use super::Severity::{Error, Info, Warning};
use super::report::advice::foreign_settings;
use super::{Check, Finding, Severity, Wording};
use crate::analysis::settings::Library;
pub(super) use crate::analysis::testing::records;
use crate::analysis::testing::{CATALOGUE, Conversation, Set};
pub(super) use crate::protocol::layout::value::Value;
use crate::protocol::schema::Direction;
use crate::query::Filter;
use crate::support::budget::Budget;

pub(super) type Talk = Conversation<Check<'static>>;
/// The ids of findings, and the number of times that each happened.
pub(super) type Found = Vec<(&'static str, u64)>;

pub(super) const RECORDS: &str = "TopicData.PartitionData.Records";
pub(super) const PRODUCE_ERROR: &str = "Responses.PartitionResponses.ErrorCode";

pub(super) fn checked() -> Talk {
    checked_within(&Budget::default())
}

pub(super) fn checked_within(budget: &Budget) -> Talk {
    let wording = Wording { diagnostic: |_, _| None, hint: |_, _, _| None };
    Conversation::new(Check::new(&CATALOGUE, &Filter::default(), budget, wording, ()))
}

/// Also checks the rules about values, which most made-up messages do not care about.
pub(super) fn checked_with_rules() -> Talk {
    let wording = Wording { diagnostic: |_, _| Some("a rule is broken".into()), hint: |_, _, _| None };
    Conversation::with_rules(Check::new(&CATALOGUE, &Filter::default(), &Budget::default(), wording, ()))
}

pub(super) fn int(path: &str, value: i64) -> (&str, Value) {
    (path, Value::Int(value))
}

pub(super) fn text<'p>(path: &'p str, value: &str) -> (&'p str, Value) {
    (path, Value::from(value))
}

pub(super) fn ints<'p>(path: &'p str, values: &[i64]) -> (&'p str, Value) {
    (path, Value::Array(values.iter().map(|value| Value::Int(*value)).collect()))
}

/// The action of a finding, after the statement that its cause is unknown if it makes one.
pub(super) fn advice_of(finding: &Finding) -> String {
    match finding.cause_text() {
        Some(unknown) if finding.is_unexplained => format!("{unknown} {}", finding.action),
        _ => finding.action.clone(),
    }
}

/// Checks the form of every finding that any test of a rule produces.
fn assert_sentences(finding: &Finding) {
    for text in finding.observations.iter().chain(&finding.likely_cause) {
        // Brokers write their error messages as they like.
        let has_semicolon = text.split('"').step_by(2).any(|own| own.contains(';'));
        assert!(text.ends_with('.') && !text.starts_with(char::is_lowercase) && !has_semicolon, "{text}");
    }
    // Only the action is translated, so no other text may name what some library calls otherwise.
    for text in finding.observations.iter().chain(&finding.likely_cause) {
        let own = Vec::from_iter(text.split('"').step_by(2)).join(" ");
        assert!(Library::all().all(|library| foreign_settings(&own, library).is_empty()), "{text}");
    }
    assert!(!finding.is_unexplained || finding.likely_cause.is_none(), "{finding:?}");
    let numbers = |text: &str| {
        let runs = text.split(|letter: char| !letter.is_ascii_digit());
        Vec::from_iter(runs.filter(|run| !run.is_empty()).map(str::to_owned))
    };
    let observed = numbers(&format!("{} {}", finding.evidence.count, finding.observations.join(" ")));
    let brief = numbers(finding.brief.as_deref().unwrap_or_default());
    assert!(brief.iter().all(|number| observed.contains(number)), "{finding:?}");
}

impl Talk {
    pub(super) fn findings(self) -> Vec<Finding> {
        let findings = self.finish().findings().list;
        findings.iter().for_each(assert_sentences);
        findings
    }

    pub(super) fn found(self) -> Found {
        self.findings().iter().map(|finding| (finding.kind.id, finding.evidence.count)).collect()
    }

    pub(super) fn details(self) -> Vec<(&'static str, String)> {
        self.findings().into_iter().map(|finding| (finding.kind.id, finding.detail)).collect()
    }

    /// The findings that are not consequences.
    pub(super) fn causes(self) -> Vec<(&'static str, Severity)> {
        self.findings()
            .iter()
            .filter(|found| found.cause.is_none())
            .map(|found| (found.kind.id, found.severity))
            .collect()
    }

    /// Asserts that there is one cause, with a text in its detail.
    #[track_caller]
    pub(super) fn assert_cause(self, id: &str, severity: Severity, detail: &str) {
        let findings = self.findings();
        let is_it = |found: &Finding| {
            (found.kind.id, found.severity) == (id, severity) && found.detail.contains(detail)
        };
        let all: Vec<_> =
            findings.iter().map(|found| (found.kind.id, found.severity, &found.detail)).collect();
        assert!(
            findings.first().is_some_and(is_it) && findings[1..].iter().all(|found| found.cause.is_some()),
            "{all:?}"
        );
    }

    /// The [advice](advice_of) of the first finding with an id.
    #[track_caller]
    pub(super) fn action(self, id: &str) -> String {
        let findings = self.findings();
        let found = findings.iter().find(|found| found.kind.id == id);
        advice_of(found.unwrap_or_else(|| panic!("no {id} in {findings:?}")))
    }

    /// DeleteRecords for the topic, which is answered with an error code.
    pub(super) fn delete_records(&mut self, error: i64) {
        let topic = text("Topics.Name", "orders");
        let response = [topic.clone(), int("Topics.Partitions.ErrorCode", error)];
        self.exchange(50200, ("DeleteRecords", 1), 1, &[topic], &response);
    }

    /// Does something `count` times, each followed by a pause in milliseconds.
    pub(super) fn repeat(mut self, count: u16, pause: i64, mut step: impl FnMut(&mut Talk, u16)) -> Talk {
        for number in 0..count {
            step(&mut self, number);
            self.wait(pause);
        }
        self
    }

    /// ApiVersions, which offers Fetch and Metadata.
    pub(super) fn ping(&mut self, port: u16) {
        let offered = [int("ApiKeys.ApiKey", 1), int("ApiKeys.1.ApiKey", 3), int("ApiKeys.MaxVersion", 12)];
        self.exchange(port, ("ApiVersions", 3), 1, &[], &offered);
    }

    /// SaslHandshake and one round of SaslAuthenticate.
    pub(super) fn log_in(&mut self, port: u16, mechanism: &str, response: Set<'_>) {
        self.exchange(port, ("SaslHandshake", 1), 1, &[text("Mechanism", mechanism)], &[]);
        self.exchange(port, ("SaslAuthenticate", 1), 1, &[], response);
    }

    /// Metadata with the brokers 1 to 3 at 10.0.0.2 to 10.0.0.4, and the leader and the replicas of partition 0.
    pub(super) fn replicas(
        &mut self,
        (leader, epoch): (i64, i64),
        all: &[i64],
        in_sync: &[i64],
        more: Set<'_>,
    ) {
        let paths = |field: &str| [0, 1, 2].map(|place| format!("Brokers.{place}.{field}"));
        let (ids, hosts) = (paths("NodeId"), paths("Host"));
        let mut response = vec![
            int("Topics.Partitions.LeaderId", leader),
            int("Topics.Partitions.LeaderEpoch", epoch),
            ints("Topics.Partitions.ReplicaNodes", all),
            ints("Topics.Partitions.IsrNodes", in_sync),
            ints("Topics.Partitions.OfflineReplicas", &[]),
        ];
        for place in 0..3 {
            response.push(int(&ids[place], place as i64 + 1));
            response.push(text(&hosts[place], &format!("10.0.0.{}", place + 2)));
        }
        self.metadata(50900, "10.0.0.2", &[&response, more].concat());
    }

    /// DescribeTopicPartitions with the leader, the replicas and the eligible leader replicas of partition 0.
    pub(super) fn describe(
        &mut self,
        (leader, epoch): (i64, i64),
        all: &[i64],
        in_sync: &[i64],
        eligible: &[i64],
    ) {
        let response = [
            text("Topics.Name", "orders"),
            int("Topics.Partitions.LeaderId", leader),
            int("Topics.Partitions.LeaderEpoch", epoch),
            ints("Topics.Partitions.ReplicaNodes", all),
            ints("Topics.Partitions.IsrNodes", in_sync),
            ints("Topics.Partitions.EligibleLeaderReplicas", eligible),
            ints("Topics.Partitions.OfflineReplicas", &[]),
        ];
        self.exchange(50901, ("DescribeTopicPartitions", 0), 1, &[], &response);
    }

    /// ApiVersions of a cluster with or without eligible leader replicas.
    pub(super) fn features(&mut self, has_eligible_replicas: bool) {
        let second = if has_eligible_replicas { "eligible.leader.replicas.version" } else { "group.version" };
        let mut features = vec![3];
        for name in ["metadata.version", second] {
            features.extend([&[name.len() as u8 + 1], name.as_bytes(), &[0, 1, 0, 1, 0]].concat());
        }
        let id = self.request(50902, "ApiVersions", 3, &[]);
        let offered = [int("ApiKeys.ApiKey", 0), int("ApiKeys.1.ApiKey", 8), int("ApiKeys.MaxVersion", 12)];
        let frame = self.frame(Direction::Response, "ApiVersions", 3, &offered, id);
        // FinalizedFeatures has tag 2, and replaces the empty list of tagged fields at the end.
        let content = [&frame[4..frame.len() - 1], &[1, 2, features.len() as u8], &features].concat();
        self.send(50902, false, &[&(content.len() as u32).to_be_bytes()[..], &content].concat());
    }

    /// Metadata with node 1 at a host, as the leader of partition 0.
    pub(super) fn metadata(&mut self, port: u16, host: &str, more: Set<'_>) {
        let topic = text("Topics.Name", "orders");
        let node = [int("Brokers.NodeId", 1), text("Brokers.Host", host), int("Brokers.Port", 9092)];
        let response = [&node, &[topic.clone(), int("Topics.Partitions.LeaderId", 1)][..], more].concat();
        self.exchange(port, ("Metadata", 12), 1, &[topic], &response);
    }

    /// A Produce request with acks=all. Returns its correlation id.
    pub(super) fn send_records(&mut self, port: u16, more: Set<'_>) -> i32 {
        let request = [int("Acks", -1), text("TopicData.Name", "orders"), (RECORDS, records(1, 10, |_| {}))];
        self.request(port, "Produce", 9, &[&request, more].concat())
    }

    pub(super) fn confirm(&mut self, port: u16, id: i32, more: Set<'_>) {
        self.response(port, "Produce", 9, &[&[text("Responses.Name", "orders")], more].concat(), id);
    }

    pub(super) fn produce(&mut self, port: u16, latency: i64, error: i64) {
        let id = self.send_records(port, &[]);
        self.wait(latency);
        self.confirm(port, id, &[int(PRODUCE_ERROR, error)]);
    }

    pub(super) fn produce_to(&mut self, port: u16, partition: i64, records: Value) {
        let id =
            self.send_records(port, &[int("TopicData.PartitionData.Index", partition), (RECORDS, records)]);
        self.confirm(port, id, &[int("Responses.PartitionResponses.Index", partition)]);
    }

    /// A record is written to another topic.
    pub(super) fn write_to(&mut self, port: u16, topic: &str) {
        let id = self.send_records(port, &[text("TopicData.Name", topic)]);
        self.confirm(port, id, &[text("Responses.Name", topic)]);
    }

    /// A consumer gets the first record of another topic.
    pub(super) fn read_from(&mut self, port: u16, topic: &str) {
        let request = [int("ReplicaId", -1), text("Topics.Topic", topic)];
        let response =
            [text("Responses.Topic", topic), ("Responses.Partitions.Records", records(1, 1, |_| {}))];
        self.exchange(port, ("Fetch", 11), 1, &request, &response);
    }

    /// A record is written in one codec, and then a consumer gets one at an offset in another.
    pub(super) fn convert(&mut self, written: i16, offset: i64, stored: i16) {
        self.produce_to(50000, 0, records(1, 10, |batch| batch.attributes = written));
        let batch = records(1, 10, |batch| {
            batch.attributes = stored;
            batch.base_offset = offset;
        });
        self.fetch(offset, 1, offset + 1, &[("Responses.Partitions.Records", batch)]);
    }

    /// A read_committed consumer gets `count` records from an offset.
    pub(super) fn fetch(&mut self, offset: i64, count: usize, high_watermark: i64, more: Set<'_>) {
        let request = [
            int("ReplicaId", -1),
            int("IsolationLevel", 1),
            text("Topics.Topic", "orders"),
            int("Topics.Partitions.FetchOffset", offset),
        ];
        let batch = if count == 0 {
            Value::Bytes(Vec::new())
        } else {
            records(count, 1, |batch| batch.base_offset = offset)
        };
        let response = [
            text("Responses.Topic", "orders"),
            int("Responses.Partitions.HighWatermark", high_watermark),
            int("Responses.Partitions.LastStableOffset", high_watermark),
            ("Responses.Partitions.Records", batch),
        ];
        self.exchange(50100, ("Fetch", 11), 1, &request, &[&response, more].concat());
    }

    /// OffsetFetch, which is answered with an offset, or -1 for none.
    pub(super) fn look_up(&mut self, offset: i64) {
        let response = [text("Topics.Name", "orders"), int("Topics.Partitions.CommittedOffset", offset)];
        self.group(50000, ("OffsetFetch", 5), &response[..1], &response);
    }

    pub(super) fn list_offset(&mut self, timestamp: i64, offset: i64) {
        let topic = text("Topics.Name", "orders");
        let request = [int("ReplicaId", -1), topic.clone(), int("Topics.Partitions.Timestamp", timestamp)];
        self.exchange(
            50100,
            ("ListOffsets", 5),
            1,
            &request,
            &[topic, int("Topics.Partitions.Offset", offset)],
        );
    }

    pub(super) fn commit(&mut self, offset: i64) {
        let topic = text("Topics.Name", "orders");
        self.group(
            50000,
            ("OffsetCommit", 7),
            &[topic.clone(), int("Topics.Partitions.CommittedOffset", offset)],
            &[topic],
        );
    }

    /// A request for the group.
    pub(super) fn group(&mut self, port: u16, api: (&str, i16), request: Set<'_>, response: Set<'_>) {
        self.exchange(port, api, 1, &[&[text("GroupId", "billing")], request].concat(), response);
    }

    /// A member joins with a session timeout of 10 s.
    pub(super) fn join(&mut self, member: &str, generation: i64) {
        let request = [text("MemberId", member), int("SessionTimeoutMs", 10_000)];
        self.group(50000, ("JoinGroup", 5), &request, &[int("GenerationId", generation)]);
    }

    /// A consumer joins with a poll interval of 6 s, and is assigned partition 0 of a topic, or nothing.
    pub(super) fn assign(&mut self, topic: Option<&str>) {
        let subscription = Value::Bytes(b"\0\0\0\0\0\x01\0\x06orders\0\0\0\0".to_vec());
        let (member, consumer) = (text("MemberId", "member-1"), text("ProtocolType", "consumer"));
        let request = [
            member.clone(),
            consumer.clone(),
            int("RebalanceTimeoutMs", 6000),
            ("Protocols.Metadata", subscription),
        ];
        let response = [
            member.clone(),
            int("GenerationId", 1),
            text("ProtocolName", "range"),
            ("Members", Value::Array(Vec::new())),
        ];
        self.group(50000, ("JoinGroup", 5), &request, &response);
        let assignment = topic.map_or(vec![0; 10], |topic| {
            [&[0, 0, 0, 0, 0, 1, 0, topic.len() as u8], topic.as_bytes(), &[0, 0, 0, 1], &[0; 8]].concat()
        });
        let request = [member, ("Assignments", Value::Array(Vec::new()))];
        self.group(50000, ("SyncGroup", 5), &request, &[consumer, ("Assignment", Value::Bytes(assignment))]);
    }

    pub(super) fn heartbeat(&mut self, error: i64) {
        self.group(50000, ("Heartbeat", 3), &[text("MemberId", "member-1")], &[int("ErrorCode", error)]);
    }
}

/// Each of `count` responses has an error code, at an interval in milliseconds.
pub(super) fn refused(api: (&str, i16), path: &str, code: i64, count: u16, interval: i64) -> Talk {
    // Without Acks, the smallest Produce request has no response.
    let request = if api.0 == "Produce" { vec![int("Acks", -1)] } else { Vec::new() };
    checked().repeat(count, interval, |talk, _| talk.exchange(50000, api, 1, &request, &[int(path, code)]))
}

/// Asserts that a single error is a finding, and a success is none.
#[track_caller]
pub(super) fn assert_reported(api: (&str, i16), path: &str, code: i64, id: &'static str) {
    assert_eq!(refused(api, path, code, 1, 0).found(), [(id, 1)]);
    assert_eq!(refused(api, path, 0, 1, 0).found(), []);
}

/// Sends `count` requests with a batch.
pub(super) fn sent(acks: i64, count: u16, records: Value) -> Found {
    let send = |talk: &mut Talk, _| {
        let id = talk.send_records(50000, &[int("Acks", acks), (RECORDS, records.clone())]);
        if acks != 0 {
            talk.confirm(50000, id, &[]);
        }
    };
    checked().repeat(count, 0, send).found()
}

/// Sends batches of records with a size, at an interval in milliseconds. Responses take `latency` milliseconds.
pub(super) fn batches(count: u16, (size, of): (usize, usize), interval: i64, latency: i64) -> Found {
    let request = [int("Acks", -1), (RECORDS, records(of, size, |_| {}))];
    checked()
        .repeat(count, interval - latency, |talk, _| {
            talk.exchange(50000, ("Produce", 9), latency, &request, &[])
        })
        .found()
}

/// Fetches `count` times with a limit of 1000 bytes, as a follower unless `replica` is -1.
pub(super) fn fetched(
    replica: i64,
    count: u16,
    (max_wait, latency): (i64, i64),
    records: Option<Value>,
) -> Found {
    let request = [
        int("ReplicaId", replica),
        int("MaxWaitMs", max_wait),
        int("MinBytes", 1),
        int("Topics.Partitions.PartitionMaxBytes", 1000),
    ];
    let mut bytes = if let Some(Value::Bytes(bytes)) = records { bytes } else { Vec::new() };
    let each =
        crate::analysis::events::batches(&bytes).next().map_or(0, |(batch, _)| i64::from(batch.records));
    checked()
        .repeat(count, 0, |talk, number| {
            let offset = each * i64::from(number);
            if let Some(base_offset) = bytes.first_chunk_mut() {
                *base_offset = offset.to_be_bytes();
            }
            let request = [&request[..], &[int("Topics.Partitions.FetchOffset", offset)]].concat();
            talk.exchange(
                50000,
                ("Fetch", 11),
                latency,
                &request,
                &[
                    ("Responses.Partitions.Records", Value::Bytes(bytes.clone())),
                    int("Responses.Partitions.HighWatermark", offset + each),
                ],
            );
        })
        .found()
}
