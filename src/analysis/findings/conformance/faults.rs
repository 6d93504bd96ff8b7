//! Counts the faults that have the same sender and kind, and makes one finding of them.

use super::empty_ranges::VERSION_RANGE;
use super::kinds::{DAMAGED, MALFORMED, PADDED, REJECTIONS};
use super::text::FaultText;
use super::{Conformance, log_repair, payloads, relays};
use crate::analysis::cluster::ClientKey;
use crate::analysis::events::error_text;
use crate::analysis::findings::diagnosis::Key;
use crate::analysis::findings::report::Report;
use crate::analysis::findings::tools::episode_log::note;
use crate::analysis::findings::{Evidence, Id, Kind, Severity, Subject};
use crate::analysis::settings::Library;
use crate::capture::{Duration, Endpoint, Time};
use crate::input::log::{LogFile, LogFileKind};
use crate::protocol::schema::Direction;
use crate::protocol::schema::error_codes::described;

/// The default of `request.timeout.ms`, and a moment for the retry.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(35);

/// An input that is not a capture.
pub(super) struct InputFile {
    name: String,
    log_file: Option<LogFile>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum FaultSender {
    Client(ClientKey, Endpoint),
    Broker(Endpoint),
    /// A relay, by the endpoint at which it listens.
    Relay(Endpoint),
    File(usize),
}

/// What the faults of one finding have in common.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct FaultKey {
    sender: FaultSender,
    /// The id of the kind.
    id: &'static str,
    severity: Severity,
    detail: FaultDetail,
    api: Option<i16>,
    /// A file has both requests and responses, which are from different senders.
    direction: Option<Direction>,
}

/// What sets faults of one kind apart.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum FaultDetail {
    None,
    /// The id of the rule that was violated.
    Rule(&'static str),
    /// It is zeros outside of any message.
    Zeros,
    /// It is in a payload.
    Payload,
    /// It is in those fields of a subscription that only some coordinators read.
    LaterFields,
    /// It is in a batch that a broker has stored since.
    Stored,
    /// A relay has cleared the transactional flag of a batch.
    Transaction,
    /// A relay has cleared the producer id of a batch.
    ProducerId,
    /// A relay has acknowledged a write that the broker rejected.
    HiddenRejection,
    /// A relay has turned read_committed into read_uncommitted.
    Isolation,
    /// It is about a write with acks=0.
    Unacknowledged,
    /// The error code of a response.
    ErrorCode(i16),
}

/// Faults of one kind, with the text of the first.
pub(super) struct Fault {
    kind: &'static Kind,
    text: FaultText,
    /// Whether it is in a fetched batch, which the broker only passes on.
    is_in_batch: bool,
    evidence: Evidence,
    /// Some of the clients that got it from a broker.
    receivers: Vec<ClientKey>,
}

/// Where a fault is.
#[derive(Clone, Copy)]
pub(super) struct FaultPlace {
    pub sender: FaultSender,
    pub message: Option<u64>,
    /// The messages that a relay had received and sent for it before.
    pub earlier: [Option<u64>; 2],
    pub time: Option<Time>,
    pub api: Option<i16>,
    pub direction: Option<Direction>,
    pub is_in_batch: bool,
    /// The client, if a broker has sent it a malformed batch, or has broken a rule of their conversation.
    pub receiver: Option<ClientKey>,
}

impl FaultPlace {
    /// A place of which only the sender is known.
    pub fn of(sender: FaultSender) -> FaultPlace {
        FaultPlace {
            sender,
            message: None,
            earlier: [None; 2],
            time: None,
            api: None,
            direction: None,
            is_in_batch: false,
            receiver: None,
        }
    }
}

impl Conformance<'_> {
    /// The place of a fault in an input that is not a capture.
    pub(super) fn file(&mut self, name: &str, log_file: Option<&LogFile>) -> FaultPlace {
        if self.inputs.last().is_none_or(|last| last.name != name) {
            self.inputs.push(InputFile { name: name.to_owned(), log_file: log_file.cloned() });
        }
        FaultPlace::of(FaultSender::File(self.inputs.len() - 1))
    }

    /// Counts a fault. `text` is only called for the first of its kind.
    pub(super) fn add<T: Into<FaultText>>(
        &mut self,
        place: FaultPlace,
        kind: &'static Kind,
        severity: Severity,
        detail: FaultDetail,
        text: impl FnOnce() -> T,
    ) {
        let new = || Fault {
            kind,
            text: text().into(),
            is_in_batch: place.is_in_batch,
            evidence: Evidence::default(),
            receivers: Vec::new(),
        };
        let FaultPlace { sender, api, direction, .. } = place;
        let key = FaultKey { sender, id: kind.id, severity, detail, api, direction };
        if let Some(Fault { evidence, receivers, .. }) = self.faults.at_or(key, new) {
            if let (FaultSender::Client(..), FaultDetail::Rule(_), Some(request)) =
                (sender, detail, place.message)
                && evidence.count == 0
            {
                self.answers.wait_for(request);
            }
            if let Some(client) = place.receiver {
                note(receivers, client);
            }
            evidence.add_time(place.time);
            evidence.lasted(place.time, place.time);
            place.earlier.into_iter().flatten().chain(place.message).for_each(|number| evidence.cite(number));
        }
    }

    /// The segments with a fault, besides those that the broker is about to delete or replace.
    fn damaged_segments(&self) -> Vec<&LogFile> {
        let files =
            self.faults.iter().filter_map(|(FaultKey { sender, severity, .. }, fault)| match sender {
                FaultSender::File(index) if *fault.kind == DAMAGED && severity == Severity::Error => {
                    self.inputs[index].log_file.as_ref()
                }
                _ => None,
            });
        files.filter(|file| file.kind == LogFileKind::Segment && file.fate.is_none()).collect()
    }

    pub(in crate::analysis::findings) fn report(&self, report: &mut Report<'_>, ignored: &[String]) {
        if self.fetched.skipped > 0 {
            report.not_judged(format!(
                "the content of {} of the fetched batches, which were not decompressed",
                self.fetched.skipped
            ));
        }
        if self.foreign_segments > 0 {
            let segments = if self.foreign_segments == 1 { "segment" } else { "segments" };
            report.not_judged(format!(
                "{} {segments} in Redpanda's disk format, which kdissect does not read",
                self.foreign_segments
            ));
        }
        if self.excerpts > 0 {
            report.not_judged("the bytes of an excerpt that are in no complete batch or message".to_owned());
        }
        if self.old_index_entries > 0 {
            let entries = if self.old_index_entries == 1 { "entry" } else { "entries" };
            report.not_judged(format!(
                "{} old {entries} in preallocated indexes; Kafka leaves such entries after a truncation",
                self.old_index_entries
            ));
        }
        self.relays.report_omissions(report);
        if let Some(phrase) = self.guesses.phrase(self.catalogue) {
            report.not_judged(phrase);
        }
        let segments = self.damaged_segments();
        let has_needed_range = self.empty_ranges.is_needed(report.failures);
        for (
            FaultKey { sender, severity, detail, api, .. },
            Fault { kind, text, is_in_batch, evidence, receivers },
        ) in self.faults.iter()
        {
            let rule = if let FaultDetail::Rule(id) = detail { Some(id) } else { None };
            let mut details = text.details.clone();
            let finding = match sender {
                _ if ignored.iter().any(|id| Some(&**id) == rule) => continue,
                FaultSender::Client(client, broker) if detail == FaultDetail::LaterFields => {
                    let Some(refusal) = payloads::refusal_of_subscription(client, report) else { continue };
                    let api = self.catalogue.api_name(refusal.api);
                    // Unlike other payloads, this one is read by the broker.
                    report
                        .add(&MALFORMED, client, evidence, text.symptom.as_str())
                        .and(format!("{api} failed with {}.", error_text(refusal.code)))
                        .because(
                            "With the consumer protocol (KIP-848), the coordinator reads the whole subscription \
                             and cannot parse this one.",
                            "Upgrade or fix the client. Until then, keep its group on the classic protocol.",
                        )
                        .involves([Key::Broker(broker), Key::Client(refusal.client)])
                        .does_not_explain(&[Id::ConsumerStuck])
                        .standing()
                }
                _ if detail == FaultDetail::LaterFields => continue,
                FaultSender::Client(client, broker) => {
                    let lacking = match report.cluster.offer(broker) {
                        Some(offer) if report.library(client) == Library::Librdkafka => {
                            offer.lacks_for_batches(report.accepts_later_versions(client))
                        }
                        _ => None,
                    };
                    let finding = report.add(kind, client, evidence, text.symptom.as_str());
                    let mut codes = rule.map(|_| text.error_codes());
                    if let Some(codes) = &mut codes
                        && let Some(answer) =
                            evidence.messages.first().and_then(|first| self.answers.get(*first))
                    {
                        if let Some(correction) = answer.correction(codes, severity < Severity::Error)
                            && let Some(outcome) = details.get_mut(FaultText::OUTCOME)
                        {
                            *outcome = correction;
                        }
                        codes.extend(answer.general_code());
                    }
                    if kind.id == MALFORMED.id {
                        // Only a batch that it has received keeps a consumer at one offset.
                        finding.does_not_explain(&[Id::ConsumerStuck]);
                    } else if codes.as_ref().is_none_or(Vec::is_empty) {
                        finding.does_not_explain(REJECTIONS);
                    }
                    if let Some(lacking) = lacking
                        && rule == Some("magic")
                    {
                        finding.and(format!("The broker does not offer {lacking}.")).because(
                            "Unless both Produce v3 and Fetch v4 are offered, librdkafka falls back to an old message format. \
                             Since 2.11.1, it also accepts later versions.",
                            "Fix the broker: its ApiVersions response must include Produce v3 and Fetch v4.",
                        );
                    }
                    finding.involves([Key::Broker(broker)]).explains_errors(api, codes)
                }
                FaultSender::Broker(broker) => report
                    .add(kind, broker, evidence, text.symptom.as_str())
                    .involves(receivers.iter().copied().map(Key::Client)),
                // Clients notice only when their requests time out.
                FaultSender::Relay(relay) => report
                    .add(kind, Subject::Relay(relay.into()), evidence, text.symptom.as_str())
                    .lasts_until(evidence.last().map(|last| last + REQUEST_TIMEOUT))
                    .involves(receivers.iter().copied().map(Key::Client).chain([Key::Broker(relay)])),
                FaultSender::File(index) => {
                    let InputFile { name, log_file } = &self.inputs[index];
                    let finding =
                        report.add(kind, Subject::File(name.clone()), evidence, text.symptom.as_str());
                    match log_file {
                        Some(_) if **kind == DAMAGED && severity < Severity::Error => finding.advise(
                            "Delete nothing: the broker can read this file. Compare it with another replica's copy.",
                        ),
                        Some(file) if **kind == DAMAGED => {
                            finding.advise(log_repair::action(file, &segments))
                        }
                        _ => finding,
                    }
                }
            };
            finding.observations.splice(1..1, details);
            if let Some(cause) = &text.likely_cause {
                finding.infer(cause.as_str());
            }
            finding
                .known("rule", rule)
                .known("api", api.map(|api| self.catalogue.api_name(api).into_owned()));
            if let FaultDetail::ErrorCode(code) = detail
                && let Some(known) = described(code)
            {
                let known = known.in_api(api);
                finding.advise(format!("{} {}", known.about, known.action));
            }
            if let Some((harm, action)) = relays::harm_of(detail) {
                finding.because(harm, action);
            }
            if *is_in_batch {
                finding.advise(
                    "Run `kdissect check` on the partition directory, because brokers send batches as stored. If \
                     the log is intact, check any proxies in between. A consumer that skips the batch loses its \
                     records.",
                );
            }
            if rule == Some(VERSION_RANGE) {
                finding.and(self.empty_ranges.sentence(self.catalogue));
                if matches!(sender, FaultSender::Broker(_)) && !has_needed_range {
                    finding.and("No request of these APIs failed.").because(
                        "Some relays switch off the APIs that they do not support in this way.",
                        "No action is needed, unless a client is to use one of these APIs.",
                    );
                    finding.rate(Severity::Info, true).keys.clear();
                }
            }
            // What Kafka tolerates is not the cause of a refusal.
            if severity < kind.severity || **kind == PADDED {
                finding.rate(severity, true).keys.clear();
            }
            if **kind == PADDED {
                finding.and("Kafka ignores extra bytes after a request.");
            }
        }
    }
}
