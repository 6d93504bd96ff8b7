//! What commit 4b15caf added to the documented API of the library. The compiler checks it.
#![expect(dead_code, reason = "it only has to compile")]

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::ops::{Range, RangeInclusive};
use std::time::{Duration, SystemTime};

use kdissect::findings::{Evidence, Fact, Finding, Findings, Kind, Severity, Subject};
use kdissect::statistics::*;
use kdissect::{
    CaptureInput, CapturedMessage, Collector, Definitions, Direction, Expression, Incomplete, LogBatch,
    LogSegment, MessageRef, Note, Outcome, Reader, Result, Sink, TopicNames,
};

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

    fields! {
        Outcome { messages: u64, matched: u64, is_malformed: bool, failed_inputs: usize, has_secrets: bool,
            incomplete: Vec<Incomplete> }
        Note { text: String, is_error: bool, connection: Option<u64>, failed_input: Option<String> }
        Incomplete { what: &'static str, option: &'static str, count: u64 }
        Evidence { count: u64, messages: Vec<u64> }
        Finding { kind: &'static Kind, severity: Severity, subject: Subject, detail: String,
            facts: Vec<(&'static str, Fact)>, action: String, evidence: Evidence, cause: Option<usize> }
        Findings { list: Vec<Finding>, messages: u64, not_judged: Vec<String> }
        Kind { id: &'static str, severity: Severity, title: &'static str, when: &'static str,
            why: &'static str, action: &'static str, reference: &'static str }
        ApiCounts { requests: u64, responses: u64, bytes: u64, errors: u64, error_codes: Vec<ErrorCount>,
            latencies: ResponseLatencies }
        BrokerCounts { node_id: Option<i64>, connections: u64, requests: u64, bytes: u64, errors: u64,
            latencies: Latencies }
        ClientCounts { software: Option<Software>, principal: Option<String>, versions: UsedVersions,
            connections: u64, requests: u64, errors: u64 }
        CommittedOffset { partition: Partition, offset: i64, lag: Option<Lag> }
        ConnectionCounts { ends: Option<[SocketAddr; 2]>, messages: u64, bytes: u64, missing: u64,
            duration: Option<i64>, round_trip: Option<i64>, retransmissions: [u64; 2],
            spurious_retransmissions: u64, full_windows: [u64; 2], is_encrypted: bool }
        ErrorCount { code: i64, name: Option<String>, count: u64 }
        FailedConnection { client: IpAddr, broker: SocketAddr, reason: String }
        GroupCounts { messages: u64, errors: u64, protocol: Option<Protocol>, members: u64,
            members_at_end: u64, rebalances: Rebalances, heartbeats: u64, commits: u64, lag: Option<Lag>,
            offsets: Vec<CommittedOffset> }
        Lag { records: u64, age: Option<i64>, is_old: bool }
        PartitionCounts { produced: RecordCounts, fetched: RecordCounts, errors: u64,
            high_watermark: Option<i64>, lag: Option<Lag> }
        ProducerCounts { epoch: i64, transactional_id: Option<String>, clients: Users, batches: u64,
            records: u64, bytes: u64, errors: u64 }
        Rebalances { count: u64, total: i64, longest: i64, generations: Option<[i64; 2]> }
        RecordCounts { clients: Users, requests: u64, batches: u64, records: u64, transferred: u64,
            refused: u64, repeated: u64, replicated: u64, bytes: u64, largest_batch: u64, codecs: Codecs }
        TopicCounts { produced: RecordCounts, fetched: RecordCounts, errors: u64 }
        TransactionCounts { producer: Option<[i64; 2]>, starts: u64, committed: u64, aborted: u64, open: u64,
            unknown: u64, longest: Option<i64>, records: u64, bytes: u64, errors: u64 }
        Users { count: u64, first: Option<String> }
    }
}
