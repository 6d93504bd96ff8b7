//! The documented API of the library. The compiler checks it.
#![expect(dead_code, reason = "it only has to compile")]

use std::fmt::{Debug, Display};
use std::fs::File;
use std::io::{self, BufReader};
use std::net::{IpAddr, SocketAddr};
use std::ops::{Range, RangeInclusive};
use std::time::{Duration, SystemTime};

use kdissect::findings::{Evidence, Fact, Finding, Findings, Kind, Severity, Subject};
use kdissect::statistics::*;
use kdissect::{
    Capture, CaptureInput, CapturedMessage, Children, Collector, Definitions, Diagnosis, Diagnostic,
    Direction, Dissector, Edit, Error, Expression, Incomplete, LogBatch, LogSegment, Message, MessageRef,
    Messages, Node, Note, Outcome, Reader, Result, Sink, Suggestion, TopicNames, Value, dissect, to_html,
    to_html_with_findings,
};

/// Compiles only if the structs have these fields, of these types.
macro_rules! fields {
    ($($name:ident { $($field:ident: $type:ty),* })*) => {
        $(let _ = |value: &$name| { $(let _: &$type = &value.$field;)* };)*
    };
}

fn messages<'m>(message: &'m Message, captured: CapturedMessage, error: Error, bytes: &[u8]) -> Result<()> {
    fn shared(_: &(impl Send + Sync)) {}
    fn printed(_: &(impl Debug + Display)) {}
    fn copied(_: impl Copy + Debug) {}

    let _: [Result<Definitions>; 2] =
        [Definitions::with_files(""), Definitions::with_texts(&[(String::new(), String::new())])];
    let definitions: &'static Definitions = Definitions::embedded();
    let _: (Vec<(i16, &str)>, Vec<i16>) = (definitions.apis().collect(), definitions.versions("")?.collect());
    let _: String = to_html(bytes, "")?;

    let mut dissector: Dissector = Dissector::new(&Definitions::default().clone());
    let _: [Message; 3] =
        [dissect(bytes)?, Dissector::default().dissect(bytes)?, dissector.response(bytes, "", 0_i16)?];
    let _: [Vec<u8>; 3] =
        [dissector.encode("")?, dissector.sample_request("", 0_i16)?, dissector.sample_response("", 0_i16)?];
    let _: Option<Result<Message>> = Messages::next(&mut dissector.messages(bytes));

    let _: (&str, Option<&str>, &[u8]) = (message.name(), message.client_id(), message.bytes());
    let _: ([Option<i16>; 2], Option<i32>) =
        ([message.api_key(), message.api_version()], message.correlation_id());
    let _: (bool, Vec<String>, String) = (message.is_malformed(), message.topics(), message.to_json());
    let (Direction::Request | Direction::Response) = message.direction();

    let node: Node<'m> = message.root();
    let _: [Option<Node<'m>>; 4] = [
        message.field(""),
        Children::next(&mut node.children()),
        node.descendants().next(),
        node.decompressed_from(),
    ];
    let _: [&'m str; 3] = [node.name(), node.type_name(), node.doc()];
    let _: (String, Range<usize>, &'m [u8], bool) =
        (node.path(), node.range(), node.bytes(), node.is_secret());
    let values = [
        Value::Null,
        Value::Bool(true),
        Value::Int(0_i64),
        Value::Float(0_f64),
        Value::Uuid([0_u8; 16]),
        Value::Text(""),
        Value::Bytes(bytes),
        Value::Array(0_usize),
        Value::Struct,
    ];
    let _: bool = values.contains(&node.value());

    let diagnostic: Diagnostic<'m> = message.diagnostics().chain(node.diagnostics()).next().unwrap();
    let _: (usize, Node<'m>) = (diagnostic.offset(), diagnostic.node());
    let (kdissect::Severity::Note | kdissect::Severity::Malformed) = diagnostic.severity();

    let opened: Capture<'static, BufReader<File>> = Capture::open("")?;
    // Neither reader needs to be `Send` or `'static`.
    let _: Option<Result<CapturedMessage>> =
        Capture::new(io::stdin().lock(), definitions).with_key_log(bytes)?.next();
    let _: Capture<'_, &[u8]> = Capture::new(bytes, definitions);
    let _: ([u64; 2], [SocketAddr; 2]) =
        ([captured.number, captured.connection], [captured.from, captured.to]);
    let _: ([Option<Duration>; 2], Option<u64>) = ([captured.time, captured.latency], captured.answers);
    let _: (&Message, &Vec<String>) = (&captured.message, &captured.topics);

    let _: &dyn Send = &opened;
    shared(&(definitions, &dissector, message, node, diagnostic, &captured, &error));
    copied((node, diagnostic, values, message.direction(), diagnostic.severity()));
    printed(message);
    printed(&diagnostic);
    printed(&node.value());
    let _: Box<dyn std::error::Error> = match error {
        Error::Unknown(text) => text.into(),
        Error::Definition(error) => error.into(),
        Error::Json(error) => error.into(),
        Error::Encode(error) => error.into(),
        Error::Capture(error) => error.into(),
        Error::Io(error) => Error::from(error).into(),
        _ => Error::NotAMessage.into(),
    };
    Ok(())
}

fn verdicts<'m>(message: &MessageRef<'_>, diagnostic: &Diagnostic<'m>) {
    let _: fn(&Message) -> Option<Diagnosis> = Message::diagnosis;
    let _: [fn(&Message); 2] = [Message::assert_sound, Message::assert_valid];
    let _: fn(&Message) -> bool = Message::is_guess;
    let _: fn(&Diagnosis) -> &str = Diagnosis::cause;
    let _: fn(&Diagnosis) -> &[Suggestion] = Diagnosis::suggestions;
    let _: fn(&Diagnosis) -> Option<&[u8]> = Diagnosis::repaired;
    let _: fn(&Diagnosis) -> String = Diagnosis::to_string;
    let _: fn(&[u8], &str) -> Result<String> = to_html_with_findings;
    let _: fn(&Definitions) -> Vec<String> = Definitions::warnings;
    let _: (bool, Option<&'m str>) = (message.lacks_size(), diagnostic.rule());
}

struct Own;

impl Sink for Own {
    fn message(&mut self, message: &mut MessageRef<'_>, names: &TopicNames) -> io::Result<()> {
        let _: [u64; 5] =
            [message.number, message.connection, message.size, message.missing, message.not_kept];
        let _: [Option<&str>; 2] = [message.client_id, names.name(&[])];
        let _: Option<CapturedMessage> = message.take(Definitions::embedded());
        Ok(())
    }

    fn note(&mut self, _: &Note) -> io::Result<()> {
        self.flush()
    }

    fn see(&mut self, _: &MessageRef<'_>, _: &TopicNames) {}
}

fn reading(address: SocketAddr, batch: &LogBatch) -> Result<()> {
    let definitions = Definitions::builder().schema_registry("")?.files("")?.build();
    let expression: Expression = definitions.expression("")?;
    let _: (&[String], Vec<String>) = (expression.notes(), definitions.schema_notes());
    let reader = || {
        let reader =
            Reader::new(&definitions).key_log("", io::empty()).ports(&[0]).first(Some(0)).max_memory(0);
        reader
            .max_decompressed(0)
            .without_records()
            .rules(true)
            .threads(true)
            .stop_on(Default::default())
            .expression(&expression)
    };
    let inputs = vec![
        CaptureInput::open("")?,
        CaptureInput::from_bytes("", vec![]),
        CaptureInput::stream("", io::empty()),
    ];
    let _: [Outcome; 2] =
        [reader().read(inputs, &mut Own)?, reader().read_bytes("", &[], &mut Collector::new(&definitions))?];
    let _: Findings = reader().check(vec![], |_: &Note| {});
    let _: Vec<Table> = reader().statistics(&[TableKind::Api], 0).on_note(|_: &Note| {}).finish();

    let mut connection = reader().connection(address, address, Own);
    connection.set_time(Duration::ZERO);
    connection.feed(Direction::Request, &[])?;
    let _: &mut Own = connection.sink();
    let _: (Outcome, Own) = connection.finish()?;

    let _ =
        (LogSegment::open("", &definitions)?.next(), LogSegment::new(io::empty(), Some(""), &definitions));
    let _: (Range<u64>, Option<RangeInclusive<i64>>, Option<bool>) =
        (batch.range(), batch.offsets(), batch.matches(&expression));
    let _: [bool; 2] = [batch.is_malformed(), batch.is_complete()];
    Ok(())
}

fn results(findings: &Findings, evidence: &Evidence, address: IpAddr) {
    #[expect(clippy::type_complexity, reason = "it spells out a released signature")]
    let _: (Option<(&[Finding], &[Finding])>, bool) = (findings.diagnoses().next(), findings.is_complete());
    let _: Option<(SystemTime, SystemTime)> = evidence.period();
    let _: Vec<&str> = Kind::all().chain(Kind::find("")).flat_map(Kind::explains).collect();
    // Programs can build and match these, so they cannot get further fields or variants.
    let _ = |(Severity::Info | Severity::Warning | Severity::Error): Severity| ();
    let _ = Row { key: Some(Client { id: None, address }), counts: Subject::Client { id: None, address } };
    let _ = (
        Partition { topic: String::new(), index: 0_i64 },
        Software { name: String::new(), version: String::new() },
    );
}

fn statistics(time: &TimeShares, delays: &Delays, offsets: &OffsetRanges, identity: &ConnectionIdentity) {
    let _: [&str; 3] = [ClientEnd::Connected.name(), ClientRole::Producer.name(), StartReason::End.name()];
    let _: ([(&str, i64); 6], i64) = (time.parts(), time.total());
    let _: [Option<u64>; 2] = [delays.mean(), delays.max()];
    let _: (&[Range<i64>], u64, u64) = (offsets.ranges(), offsets.count(), offsets.unlisted());
    let _: (Option<&str>, bool) = (identity.subject(), identity.is_anonymous());
    let _: fn(&ClientCertificate) -> Option<&str> = ClientCertificate::subject;
    let _ = [
        ClientCertificate::NotRequested,
        ClientCertificate::Missing,
        ClientCertificate::Shown(String::new()),
        ClientCertificate::Expired(String::new()),
    ];

    let _ = [TableKind::Profile, TableKind::Ledger, TableKind::Flow, TableKind::Leader, TableKind::Follower];
    let _: fn(Vec<Row<Client, ClientProfile>>) -> Table = Table::Profiles;
    let _: fn(Vec<Row<Reading, LedgerCounts>>) -> Table = Table::Ledger;
    let _: fn(Vec<Row<RecordFlow, FlowCounts>>) -> Table = Table::Flows;
    let _: fn(Vec<Row<Partition, LeaderCounts>>) -> Table = Table::Leaders;
    let _: fn(Vec<Row<Partition, FollowerCounts>>) -> Table = Table::Followers;
}

fn structs() {
    fields! {
        ApiCounts { requests: u64, responses: u64, bytes: u64, errors: u64, error_codes: Vec<ErrorCount>,
            latencies: ResponseLatencies }
        BrokerCounts { node_id: Option<i64>, connections: u64, requests: u64, bytes: u64, errors: u64,
            latencies: Latencies, cluster: Option<String> }
        ClientCounts { software: Option<Software>, principal: Option<String>, versions: UsedVersions,
            connections: u64, requests: u64, errors: u64 }
        ClientProfile { library: Option<&'static str>, role: ClientRole, settings: Vec<ClientSetting>,
            set_up: Vec<String>, requests: u64, sent_records: u64, fetched_records: u64, commits: u64,
            transactions: u64, keys: Vec<KeySpread>, round_trip: Option<i64>, is_round_trip_upper_bound: bool,
            time: Option<TimeShares>, end: ClientEnd, new_at_end: Vec<String>, release: Option<String>,
            software: Option<Software> }
        ClientSetting { name: String, value: String, default: Option<String>, is_default: Option<bool> }
        CommittedOffset { partition: Partition, offset: i64, lag: Option<Lag> }
        ConnectionCounts { ends: Option<[SocketAddr; 2]>, messages: u64, bytes: u64, missing: u64,
            duration: Option<i64>, round_trip: Option<i64>, retransmissions: [u64; 2],
            spurious_retransmissions: u64, full_windows: [u64; 2], is_encrypted: bool,
            is_round_trip_upper_bound: bool, identity: ConnectionIdentity, tcp_phase: Option<Phase>,
            tls_phase: Option<Phase>, login_phase: Option<Phase>, work_phase: Option<Phase>,
            idle_at_end: Option<i64>, most_in_flight: u32, unanswered: u64, session_lifetime_ms: Option<i64> }
        ConnectionIdentity { has_proxy_header: bool, has_tls: Option<bool>, offered_tls_version: Option<u16>,
            server_name: Option<String>, certificate: Option<ClientCertificate>, mechanism: Option<String>,
            user: Option<String>, software: Option<String> }
        Edit { offset: usize, length: usize, replacement: Vec<u8>, sentence: String }
        ErrorCount { code: i64, name: Option<String>, count: u64 }
        Evidence { count: u64, messages: Vec<u64> }
        FailedConnection { client: IpAddr, broker: SocketAddr, reason: String }
        Finding { kind: &'static Kind, severity: Severity, subject: Subject, detail: String,
            facts: Vec<(&'static str, Fact)>, action: String, evidence: Evidence, cause: Option<usize> }
        Findings { list: Vec<Finding>, messages: u64, not_judged: Vec<String>, summary: Vec<String>,
            is_lower_bound: bool }
        FlowCounts { written: Option<u64>, delivered: Option<u64>, age_when_sent: Delays,
            until_acknowledgment: Delays, until_delivery: Delays, until_commit: Delays,
            age_when_delivered: Delays }
        FollowerCounts { cluster: Option<String>, node: Option<i32>, leader: Option<i32>, position: Option<i64>,
            lag: Option<u64>, behind: Option<i64>, stalled: Option<i64>, records: u64, bytes: u64,
            duration: Option<i64>, silent: Option<i64> }
        GroupCounts { messages: u64, errors: u64, protocol: Option<Protocol>, members: u64, members_at_end: u64,
            rebalances: Rebalances, heartbeats: u64, commits: u64, lag: Option<Lag>,
            offsets: Vec<CommittedOffset>, cluster: Option<String> }
        Incomplete { what: &'static str, option: &'static str, count: u64 }
        KeySpread { topic: String, partitions: Vec<(i32, u64)>, sampled_records: u64, records_without_key: u64,
            records_with_top_key: u64, keys: u64, has_more_keys: bool, spread_keys: u64,
            records_without_value: u64, equal_records: u64, backdated_records: u64,
            partitioner: Option<&'static str> }
        Kind { id: &'static str, severity: Severity, title: &'static str, when: &'static str, why: &'static str,
            action: &'static str, reference: &'static str }
        Lag { records: u64, age: Option<i64>, is_old: bool, partitions: u32, uncovered: u32 }
        LeaderCounts { cluster: Option<String>, since_start: Option<i64>, message: Option<u64>,
            leader: Option<i32>, epoch: Option<i32>, replicas: Vec<Replica>, is_unclean: bool,
            truncated_to: Option<i64>, lost: OffsetRanges, periods: u64, omitted_periods: u32 }
        LedgerCounts { log_start: Option<i64>, log_end: Option<i64>, written: OffsetRanges,
            unread: OffsetRanges, start: Option<(i64, StartReason)>, had_no_commit: bool,
            delivered: OffsetRanges, tally: Tally, repeated: OffsetRanges, skipped: OffsetRanges,
            deleted: OffsetRanges, unobserved: OffsetRanges, position: Option<i64>, left: Option<u64>,
            committed: Option<i64>, uncommitted: Option<i64>, commits: u64, is_mixed: bool, lost: u64 }
        Note { text: String, is_error: bool, connection: Option<u64>, failed_input: Option<String> }
        Outcome { messages: u64, matched: u64, is_malformed: bool, failed_inputs: usize, has_secrets: bool,
            incomplete: Vec<Incomplete> }
        PartitionCounts { produced: RecordCounts, fetched: RecordCounts, errors: u64,
            high_watermark: Option<i64>, lag: Option<Lag>, cluster: Option<String>, is_name_inferred: bool }
        Phase { start: i64, length: i64, at_broker: Option<i64>, is_complete: bool }
        ProducerCounts { epoch: i64, transactional_id: Option<String>, clients: Users, batches: u64,
            records: u64, bytes: u64, errors: u64, cluster: Option<String> }
        Reading { partition: Partition, reader: Option<String>, group: Option<String>, cluster: Option<String>,
            is_name_inferred: bool }
        Rebalances { count: u64, total: i64, longest: i64, generations: Option<[i64; 2]> }
        RecordCounts { clients: Users, requests: u64, batches: u64, records: u64, transferred: u64,
            refused: u64, repeated: u64, replicated: u64, bytes: u64, largest_batch: u64, codecs: Codecs,
            unconfirmed: u64 }
        RecordFlow { topic: String, producer: Option<String>, reader: Option<String>, cluster: Option<String> }
        Replica { node: i32, rack: Option<String>, is_in_sync: bool, is_offline: bool, is_being_added: bool,
            is_being_removed: bool }
        Suggestion { is_sure: bool, sentence: String, bytes: Vec<u8>, edits: Vec<Edit> }
        Tally { delivered: u64, markers: u64, aborted: u64, compacted: u64, repeated: u64,
            aborted_delivered: u64 }
        TimeShares { network: i64, broker: i64, commits: i64, rebalance: i64, records: i64, nothing: i64 }
        TopicCounts { produced: RecordCounts, fetched: RecordCounts, errors: u64, cluster: Option<String>,
            is_name_inferred: bool }
        TransactionCounts { producer: Option<[i64; 2]>, starts: u64, committed: u64, aborted: u64, open: u64,
            unknown: u64, longest: Option<i64>, records: u64, bytes: u64, errors: u64, cluster: Option<String> }
        Users { count: u64, first: Option<String> }
    }
}
