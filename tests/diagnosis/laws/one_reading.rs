//! A capture is read once, so it does not matter how it arrives. If events cannot wait long enough for the identities
//! that it reveals late, less is judged, and nothing else is found.

use std::collections::BTreeSet;
use std::io::Cursor;

use kdissect::analysis::findings::Check;
use kdissect::analysis::render::findings::WORDING;
use kdissect::findings::{Finding, Findings};
use kdissect::query::Filter;
use kdissect::statistics::TableKind;
use kdissect::support::budget::Budget;
use kdissect::{CaptureInput, Reader};

use super::recording::{Packet, Recording, describe, file, input};
use super::{Verdicts, Violation, hold};
use crate::common::catalogue;

/// Consumers that fetch by topic id and commit by name, and a capture of two clusters.
const SAMPLE: &str = "captures/java_consumer_group,healthy/idle.librdkafka,silent/queue_backoff.librdkafka,\
                      connecting/two_clusters.aiokafka";

const TABLES: [TableKind; 14] = [
    TableKind::Api,
    TableKind::Client,
    TableKind::Profile,
    TableKind::Broker,
    TableKind::Topic,
    TableKind::Partition,
    TableKind::Group,
    TableKind::Ledger,
    TableKind::Leader,
    TableKind::Follower,
    TableKind::Flow,
    TableKind::TransactionalId,
    TableKind::ProducerId,
    TableKind::Connection,
];

#[test]
#[ignore = "takes seconds"]
fn a_file_and_a_pipe_give_the_same() {
    hold(delivery, SAMPLE);
}

#[test]
#[ignore = "slow: reads each recording 12 times"]
fn a_file_and_a_pipe_give_the_same_for_all() {
    super::hold_for_all("delivery", delivery, 8);
}

#[test]
#[ignore = "takes seconds"]
fn a_full_backlog_adds_no_finding() {
    hold(impatience, SAMPLE);
    hold(impatience, "lost/topic_recreated.java");
}

#[test]
#[ignore = "slow: reads each recording 6 times"]
fn a_full_backlog_adds_no_finding_to_any() {
    super::hold_for_all("impatience", impatience, 8);
}

#[test]
fn a_topic_whose_name_comes_too_late_is_not_judged() {
    let recording = Recording::selected("silent/queue_backoff.librdkafka").next().unwrap();
    let is_left_out = |bytes| {
        let findings = check_with_backlog(&recording, midstream(&recording), bytes);
        let is_left_out =
            findings.not_judged.iter().any(|phrase| phrase.contains("before its topic id was resolved"));
        assert_eq!(findings.is_complete(), !is_left_out);
        is_left_out
    };
    assert_eq!([8 << 10, usize::MAX].map(is_left_out), [true, false]);
}

#[derive(Clone, Copy, Debug)]
enum Delivery {
    File,
    FileWithThreads,
    Pipe,
}

impl Delivery {
    fn open(self, recording: &Recording, packets: &[Packet]) -> (Reader<'static>, Vec<CaptureInput>) {
        match self {
            Delivery::File => (recording.reader(), input(packets)),
            Delivery::FileWithThreads => (recording.reader().threads(true), input(packets)),
            Delivery::Pipe => {
                (recording.reader(), vec![CaptureInput::stream("variant", Cursor::new(file(packets)))])
            }
        }
    }

    /// The findings with their notes.
    fn check(self, recording: &Recording, packets: &[Packet]) -> String {
        let (reader, inputs) = self.open(recording, packets);
        let mut notes = Vec::new();
        let findings = reader.check(inputs, |note| notes.push(note.to_string()));
        let Findings { list, messages, not_judged, summary, is_lower_bound, .. } = findings;
        let list = Vec::from_iter(list.iter().map(public_fields));
        format!("{list:?} {messages} {not_judged:?} {summary:?} {is_lower_bound} {notes:?}")
    }

    /// The tables with their notes.
    fn stats(self, recording: &Recording, packets: &[Packet]) -> String {
        let (reader, inputs) = self.open(recording, packets);
        let mut notes = Vec::new();
        let mut statistics =
            reader.statistics(&TABLES, usize::MAX).on_note(|note| notes.push(note.to_string()));
        reader.read(inputs, &mut statistics).unwrap();
        let is_lower_bound = statistics.is_lower_bound();
        let tables = statistics.finish();
        format!("{tables:?} {is_lower_bound} {notes:?}")
    }
}

fn public_fields(finding: &Finding) -> String {
    let Finding { kind, facts, action, evidence, cause, .. } = finding;
    format!("{} {} {facts:?} {action} {evidence:?} {cause:?}", kind.id, describe(finding))
}

/// The packets of a recording without the first third, in which most clients get their Metadata.
fn midstream(recording: &Recording) -> &[Packet] {
    &recording.packets[recording.packets.len() / 3..]
}

fn delivery(recording: &Recording, verdicts: Verdicts<'_>) {
    for (variant, packets) in [("whole", &recording.packets[..]), ("midstream", midstream(recording))] {
        let findings = Delivery::File.check(recording, packets);
        let tables = Delivery::File.stats(recording, packets);
        let mut violations = Vec::new();
        for other in [Delivery::FileWithThreads, Delivery::Pipe] {
            if other.check(recording, packets) != findings {
                violations.push(Violation { id: "check".to_owned(), text: format!("{other:?} differs") });
            }
            if other.stats(recording, packets) != tables {
                violations.push(Violation { id: "stats".to_owned(), text: format!("{other:?} differs") });
            }
        }
        verdicts(variant, packets, violations);
    }
}

fn impatience(recording: &Recording, verdicts: Verdicts<'_>) {
    for (variant, packets) in [("whole", &recording.packets[..]), ("midstream", midstream(recording))] {
        let patient = check_with_backlog(recording, packets, usize::MAX);
        let known: BTreeSet<_> = patient.list.iter().map(|finding| finding.kind.id).collect();
        for bytes in [8 << 10, 128 << 10] {
            let mut violations = Vec::new();
            for finding in check_with_backlog(recording, packets, bytes).list {
                if !known.contains(finding.kind.id) {
                    violations.push(Violation { id: finding.kind.id.to_owned(), text: describe(&finding) });
                }
            }
            verdicts(&format!("{variant}-{bytes}"), packets, violations);
        }
    }
}

fn check_with_backlog(recording: &Recording, packets: &[Packet], bytes: usize) -> Findings {
    let mut check = Check::new(catalogue(), &Filter::default(), &Budget::default(), WORDING, ());
    check.limit_backlog(bytes);
    recording.reader().read(input(packets), &mut check).unwrap();
    check.findings()
}
