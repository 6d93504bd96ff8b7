//! The faults that a relay adds to what it passes on. Other changes are what relays are for.

use std::collections::{HashMap, HashSet};

use super::Conformance;
use super::faults::{FaultDetail, FaultPlace, FaultSender};
use super::kinds::{RELAY_DAMAGE, RELAY_DROP, RELAY_DUPLICATE, RELAY_LOWERS_ACKS};
use super::relay_changes::{KeptFrame, Oddity, RelayChanges};
use super::text::FaultText;
use crate::analysis::cluster::ClientKey;
use crate::analysis::events::{Closed, error_text};
use crate::analysis::findings::Severity;
use crate::analysis::findings::report::Report;
use crate::analysis::findings::tools::rows::Rows;
use crate::analysis::names::counted;
use crate::capture::{
    Audit, CaptureNote, Endpoint, FirstLeg, Gap, KeptMessage, Message, Relayed, Reported, SECOND, Side, Time,
    elapsed, is_bootstrap, lasting_bytes, record_sets,
};
use crate::inspect::diff::Passage;
use crate::protocol::api_keys::{
    CREATE_PARTITIONS, CREATE_TOPICS, DELETE_RECORDS, DELETE_TOPICS, END_TXN, FETCH, INIT_PRODUCER_ID,
    JOIN_GROUP, LIST_OFFSETS, OFFSET_COMMIT, PRODUCE, SHARE_ACKNOWLEDGE, TXN_OFFSET_COMMIT,
};
use crate::protocol::batches::batches;
use crate::protocol::layout::{Catalogue, Kind};
use crate::protocol::schema::Direction;
use crate::protocol::tree;
use crate::support::budget::Budget;

/// The requests whose second copy can have an effect.
const WRITES: [i16; 11] = [
    PRODUCE,
    OFFSET_COMMIT,
    JOIN_GROUP,
    CREATE_TOPICS,
    DELETE_TOPICS,
    DELETE_RECORDS,
    INIT_PRODUCER_ID,
    END_TXN,
    TXN_OFFSET_COMMIT,
    CREATE_PARTITIONS,
    SHARE_ACKNOWLEDGE,
];
/// The number of reports that wait for the end of the capture, and of errors that are remembered.
const REMEMBERED: usize = 10_000;
/// The number of damaged batches that are recognized when they are fetched.
const BATCHES: usize = 64;

pub(in crate::analysis::findings) struct RelayFaults<'c> {
    audit: Audit<Kept>,
    changes: RelayChanges<'c>,
    /// The lasting bytes of batches that were damaged on their way to a broker, each with its relay.
    damaged: Vec<(Vec<u8>, Endpoint)>,
    /// The responses whose error was not in the broker's response to the same request, by their numbers.
    refusals: HashMap<u64, Refusal>,
    /// The error codes in all responses, each with its sender unless that is certainly a broker.
    errors: HashSet<(Option<Endpoint>, i64)>,
    /// The times at which brokers have ended second legs.
    ends: Rows<u64, Time, 0>,
}

struct Refusal {
    relay: Endpoint,
    code: i64,
}

struct Kept {
    witness: Witness,
    frame: Option<Box<KeptFrame>>,
}

/// What is compared of a message on its two legs.
#[derive(Clone, Copy)]
struct Witness {
    number: u64,
    time: Option<Time>,
    api: Option<i16>,
    direction: Direction,
    client: ClientKey,
    /// `None` if the capture lacks some of its bytes.
    is_malformed: Option<bool>,
    acks: Option<i64>,
    isolation_level: Option<i64>,
    error: Option<i64>,
    has_records: bool,
    batches: BatchCounts,
}

/// The numbers of a message's batches: of all, and of those with what a relay must keep.
#[derive(Clone, Copy, Default)]
struct BatchCounts {
    all: u32,
    transactional: u32,
    with_producer: u32,
}

impl BatchCounts {
    fn of(message: &Message<'_>) -> BatchCounts {
        let mut counts = BatchCounts::default();
        for (batch, _) in record_sets(message).flat_map(batches) {
            counts.all += 1;
            counts.transactional += u32::from(batch.is_transactional);
            counts.with_producer += u32::from(batch.producer.is_some());
        }
        counts
    }

    /// What a relay has cleared, with its name. If it has left out or merged batches, only a loss in all is certain.
    fn cleared_in(self, sent: BatchCounts) -> Option<(FaultDetail, &'static str)> {
        let is_cleared = |before: u32, after: u32| {
            if sent.all == self.all {
                after < before
            } else {
                before > 0 && before == self.all && after == 0 && sent.all > 0
            }
        };
        if is_cleared(self.transactional, sent.transactional) {
            Some((FaultDetail::Transaction, "transactional flag"))
        } else if is_cleared(self.with_producer, sent.with_producer) {
            Some((FaultDetail::ProducerId, "producer id"))
        } else {
            None
        }
    }
}

/// The harm of a relay's fault and its remedy, if they are not those of its kind.
pub(super) fn harm_of(detail: FaultDetail) -> Option<(&'static str, &'static str)> {
    const KEEP_HEADER: &str = "Fix the relay: a batch that it rebuilds must keep its attributes, producer id, epoch and base sequence.";
    match detail {
        FaultDetail::Transaction => Some((
            "The records are no longer part of their transaction, so read_committed consumers get them even if it is aborted.",
            KEEP_HEADER,
        )),
        FaultDetail::ProducerId => Some((
            "The batch is no longer idempotent, so a retry can duplicate or reorder its records.",
            KEEP_HEADER,
        )),
        FaultDetail::HiddenRejection => Some((
            "The client takes the write for done and does not retry, so acknowledged data is lost.",
            "Fix the relay: it must pass on the broker's error unless a retry has succeeded.",
        )),
        FaultDetail::Isolation => Some((
            "The consumer gets the records of aborted and open transactions, and cannot tell them from committed ones.",
            "Fix the relay: it must forward IsolationLevel unchanged.",
        )),
        FaultDetail::Unacknowledged => Some((
            "With acks=0, the client expects no response, so the records are lost unnoticed.",
            "Check the relay's log for why it did not pass on the write. With acks=all, the client learns of a refusal.",
        )),
        _ => None,
    }
}

impl<'c> RelayFaults<'c> {
    pub fn new(catalogue: &'c Catalogue, budget: &Budget) -> Self {
        RelayFaults {
            audit: Audit::new(budget),
            changes: RelayChanges::new(catalogue, budget),
            damaged: Vec::new(),
            refusals: HashMap::new(),
            errors: HashSet::new(),
            ends: Rows::new(budget),
        }
    }

    /// Notes the errors of a response.
    fn add_errors(&mut self, response: &Message<'_>, code: i64) {
        if let Some(first) = self.audit.has_answered_alone(response) {
            self.add_refusal(response.number, first.relay, code);
        }
        if self.errors.len() >= REMEMBERED {
            return;
        }
        if response.first_leg.is_none() {
            self.errors.insert((Some(response.from), code));
            return;
        }
        // A relay that merges responses can put any of their errors first.
        let tree = &*response.tree;
        let codes =
            tree.nodes.iter().filter(|node| node.kind() == Kind::Int && tree.field_of(node).is_error_code());
        self.errors.extend(codes.map(|node| (None, node.int(tree.data(response.frame.bytes)))));
    }

    fn add_refusal(&mut self, response: u64, relay: Endpoint, code: i64) {
        if self.refusals.len() < REMEMBERED {
            self.refusals.insert(response, Refusal { relay, code });
        }
    }

    /// Corrects the findings about errors that a relay has sent, and no broker.
    pub fn take_blame(&self, report: &mut Report<'_>) {
        let of_brokers =
            self.errors.iter().filter(|(from, _)| from.is_none_or(|from| !self.audit.is_front(from)));
        let of_brokers: HashSet<i64> = of_brokers.map(|(_, code)| *code).collect();
        let relay_of = |number: &u64| {
            self.refusals
                .get(number)
                .filter(|refusal| !of_brokers.contains(&refusal.code))
                .map(|refusal| refusal.relay)
        };
        for finding in &mut report.findings {
            let cited = &finding.evidence.messages;
            let Some(relay) = cited.first().and_then(relay_of) else { continue };
            let is_about_error = finding.facts.iter().any(|(name, _)| *name == "error");
            if is_about_error && cited.iter().all(|number| relay_of(number).is_some()) {
                for observation in &mut finding.observations {
                    *observation = observation.replacen("The broker's error", "The relay's error", 1);
                }
                finding.likely_cause = None;
                finding.because(
                    format!("The relay at {relay} rejected the request itself. The error is not from the broker."),
                    "Check the rules and the log of the relay. `kdissect diff` with only this capture shows what it does.",
                );
            }
        }
    }

    pub(super) fn note(&mut self, note: &CaptureNote) {
        self.audit.add_note(note);
    }

    pub fn gap(&mut self, gap: &Gap) {
        self.audit.add_gap(gap);
    }

    /// The line about what relays do beyond their routine, as far as no finding says it.
    pub fn unexplained(&self) -> Option<String> {
        self.changes.line()
    }

    pub(super) fn report_omissions(&self, report: &mut Report<'_>) {
        if self.changes.uncompared > 0 {
            let messages = counted(self.changes.uncompared, "message");
            report.not_judged(format!("what a relay changes in {messages}, for lack of memory"));
        }
        let unjudged = self.audit.unjudged();
        if unjudged > 0 {
            report.not_judged(format!(
                "whether a relay dropped {}, because too many earlier ones were not passed on; \
                 copy a shorter period with `kdissect cut`",
                counted(unjudged, "message")
            ));
        }
    }
}

impl KeptMessage for Kept {
    const MAX_HELD: usize = REMEMBERED;

    fn held(mut found: Relayed<Kept>) -> Option<Relayed<Kept>> {
        match &mut found {
            // Many relays answer what a client begins with.
            Relayed::Answered { request, .. } if request.witness.api.is_some_and(is_bootstrap) => {
                return None;
            }
            Relayed::Answered { request: kept, .. } | Relayed::MadeUp(kept) | Relayed::Dropped(kept) => {
                kept.frame = None;
            }
            Relayed::HidesRejection { .. } => {}
            _ => return None,
        }
        Some(found)
    }
}

impl Witness {
    fn of(message: &Message<'_>, client: ClientKey, is_malformed: bool) -> Witness {
        Witness {
            number: message.number,
            time: message.last.time,
            api: message.heading.api_key,
            direction: message.direction,
            client,
            is_malformed: (message.missing + message.not_kept == 0).then_some(is_malformed),
            acks: setting(message, &[PRODUCE], "Acks"),
            isolation_level: setting(message, &[FETCH, LIST_OFFSETS], "IsolationLevel"),
            error: message.summary.error.as_ref().map(|error| error.code),
            has_records: message.summary.record_bytes > 0,
            batches: BatchCounts::of(message),
        }
    }

    fn place(&self, relay: Endpoint) -> FaultPlace {
        FaultPlace {
            message: Some(self.number),
            time: self.time,
            api: self.api,
            receiver: Some(self.client),
            ..FaultPlace::of(FaultSender::Relay(relay))
        }
    }

    /// `Produce request`.
    fn name(&self, catalogue: &Catalogue) -> String {
        format!("{} {}", catalogue.api_name(self.api.unwrap_or(-1)), self.direction.word())
    }
}

impl Conformance<'_> {
    /// Adds a message of either leg. Returns whether a relay has made it malformed, so that nobody else is to blame.
    pub(super) fn add_to_audit(
        &mut self,
        message: &Message<'_>,
        client: ClientKey,
        is_selected: bool,
        is_malformed: bool,
    ) -> bool {
        if let Some(error) = &message.summary.error {
            self.relays.add_errors(message, error.code);
        }
        let RelayFaults { audit, changes, .. } = &mut self.relays;
        let is_relayed = audit.is_relayed(message);
        let keep = || Kept {
            witness: Witness::of(message, client, is_malformed),
            frame: changes.keep(message, is_relayed),
        };
        let reports = audit.add(message, is_selected, keep);
        let mut is_damaged = false;
        for report in reports {
            is_damaged |= self.add_report(report, Some(message));
        }
        is_damaged
            || is_malformed
                && message.direction == Direction::Response
                && self.has_damaged_batch(message, client)
    }

    pub(in crate::analysis::findings) fn close_leg(&mut self, closed: &Closed<'_>) {
        let is_by_broker = closed.connection.end.is_some_and(|end| end.by == Side::Broker);
        if let (Some(_), Some(time), true) = (closed.legs.first, closed.time(), is_by_broker) {
            self.relays.ends.set(closed.connection.number, time);
        }
        for report in self.relays.audit.close(closed.connection) {
            self.add_report(report, None);
        }
    }

    /// Adds what relays have failed to do, once the capture has shown its gaps.
    pub(in crate::analysis::findings) fn finish_relays(&mut self) {
        for report in self.relays.audit.finish() {
            self.add_report(report, None);
        }
    }

    /// Returns whether the relay has made the `current` message malformed.
    fn add_report(&mut self, report: Reported<Kept>, current: Option<&Message<'_>>) -> bool {
        let Reported { first: FirstLeg { relay, .. }, second, found, .. } = report;
        match found {
            Relayed::Passed { received, sent, is_overtaken, has_wrong_id, .. } => {
                let [before, after] = [received.witness, sent.witness];
                if let (None, Some(code)) = (before.error, after.error) {
                    self.relays.add_refusal(after.number, relay, code);
                }
                if is_overtaken {
                    self.relays.changes.add(Oddity::Reorders, relay, before.number);
                }
                let is_damaged = (before.is_malformed, after.is_malformed) == (Some(false), Some(true));
                // A pair that was held back has no flaw.
                let damaged = current.filter(|message| is_damaged && message.number == after.number);
                if let Some(message) = damaged {
                    self.add_damage(message, relay, [before, after]);
                }
                let has_fault = self.add_weakened(relay, [before, after]);
                if before.is_malformed.is_some() && after.is_malformed.is_some() && damaged.is_none() {
                    let listener = (relay.address, relay.port).into();
                    let passage = Passage { listener, number: before.number, has_wrong_id };
                    if self.relays.changes.add_pair(passage, [received.frame, sent.frame]) && !has_fault {
                        self.relays.changes.add(Oddity::Changes, relay, before.number);
                    }
                }
                return damaged.is_some();
            }
            Relayed::Twice { earlier, sent } => self.add_duplicate(relay, earlier, sent.witness),
            Relayed::Dropped(kept) => self.add_drop(relay, second, kept.witness),
            Relayed::HidesRejection { api, rejection, acknowledgment, time } => {
                let place = FaultPlace {
                    message: Some(acknowledgment),
                    earlier: [Some(rejection.response), None],
                    time,
                    api,
                    ..FaultPlace::of(FaultSender::Relay(relay))
                };
                let name = self.catalogue.api_name(api.unwrap_or(-1));
                self.add(place, &RELAY_DAMAGE, Severity::Error, FaultDetail::HiddenRejection, || {
                    format!(
                        "the broker rejected a {name} request with {} in message {}, and the relay acknowledged it in message {acknowledgment}",
                        error_text(rejection.code),
                        rejection.response
                    )
                });
                self.relays.changes.explain_change();
            }
            Relayed::Answered { request: kept, .. } | Relayed::MadeUp(kept) => {
                self.relays.changes.add(Oddity::Answers, relay, kept.witness.number);
            }
            // These are what relays are for.
            Relayed::Resent(_) | Relayed::Split(_) | Relayed::Added(_) => {}
            Relayed::Absorbed | Relayed::Superseded | Relayed::InTransit => {}
        }
        false
    }

    /// Adds the guarantees that a relay has taken from a message. Returns whether there are any.
    fn add_weakened(&mut self, relay: Endpoint, [received, sent]: [Witness; 2]) -> bool {
        let [before, after] = [received.number, sent.number];
        let place = FaultPlace { earlier: [Some(before), None], ..sent.place(relay) };
        let catalogue = self.catalogue;
        let is_intact = (received.is_malformed, sent.is_malformed) == (Some(false), Some(false));
        let cleared = if is_intact { received.batches.cleared_in(sent.batches) } else { None };
        if let Some((detail, cleared)) = cleared {
            self.add(place, &RELAY_DAMAGE, Severity::Error, detail, || {
                format!(
                    "the relay cleared the {cleared} of a batch: a {} has it in message {before}, and not in message {after}",
                    sent.name(catalogue)
                )
            });
        }
        // The versions without the field read uncommitted records.
        let loses_isolation =
            is_intact && received.isolation_level == Some(1) && sent.isolation_level != Some(1);
        if loses_isolation {
            self.add(place, &RELAY_DAMAGE, Severity::Error, FaultDetail::Isolation, || {
                format!("the client asked for read_committed in message {before}, and the relay forwarded read_uncommitted in message {after}")
            });
        }
        let lowered =
            received.acks.zip(sent.acks).filter(|(asked, forwarded)| strength(*forwarded) < strength(*asked));
        if let Some((asked, forwarded)) = lowered {
            self.add(place, &RELAY_LOWERS_ACKS, Severity::Error, FaultDetail::None, || {
                format!("the client asked for acks={asked} in message {before}, and the relay forwarded acks={forwarded} in message {after}")
            });
        }
        cleared.is_some() || loses_isolation || lowered.is_some()
    }

    fn add_duplicate(&mut self, relay: Endpoint, [request, copy]: [u64; 2], sent: Witness) {
        if !sent.api.is_some_and(|api| WRITES.contains(&api)) {
            return self.relays.changes.add(Oddity::Repeats, relay, request);
        }
        let severity = if sent.has_records { Severity::Error } else { Severity::Warning };
        let words = format!(
            "the client sent a {} once, in message {request}, and the relay forwarded it twice, in messages {copy} and {}",
            sent.name(self.catalogue),
            sent.number
        );
        let place = FaultPlace { earlier: [Some(request), Some(copy)], ..sent.place(relay) };
        self.add(place, &RELAY_DUPLICATE, severity, FaultDetail::None, || words);
    }

    fn add_drop(&mut self, relay: Endpoint, second: Option<u64>, witness: Witness) {
        let Witness { number, time, direction, acks, .. } = witness;
        // A relay that has lost its broker cannot pass on any request, and is not to blame for that.
        let lost_at = second.and_then(|second| self.relays.ends.get(second));
        if direction == Direction::Request && lost_at.is_some_and(|end| elapsed(time, *end) < Some(SECOND)) {
            return self.relays.changes.add(Oddity::Drops, relay, number);
        }
        let name = witness.name(self.catalogue);
        let detail = if acks == Some(0) { FaultDetail::Unacknowledged } else { FaultDetail::None };
        self.add(witness.place(relay), &RELAY_DROP, Severity::Warning, detail, || {
            format!("the relay received a {name} in message {number}, and did not pass it on")
        });
    }

    fn add_damage(&mut self, message: &Message<'_>, relay: Endpoint, [received, sent]: [Witness; 2]) {
        let place = FaultPlace { earlier: [Some(received.number), None], ..sent.place(relay) };
        let words = format!(
            "the relay damaged a {}: it is intact in message {}, and malformed in message {}",
            sent.name(self.catalogue),
            received.number,
            sent.number
        );
        if message.direction == Direction::Request && self.relays.damaged.len() < BATCHES {
            self.relays.damaged.extend(lasting_bytes(message).map(|bytes| (bytes.to_vec(), relay)));
        }
        let tree = &*message.tree;
        let error = tree.diagnostics.iter().find(|one| one.severity() == tree::Severity::Malformed);
        let error = error.and_then(|error| (self.wording.diagnostic)(tree, error.node as usize));
        self.add(place, &RELAY_DAMAGE, Severity::Error, FaultDetail::None, || FaultText {
            details: Vec::from_iter(error.map(|error| FaultText::new(&error, None).symptom)),
            ..FaultText::from(words)
        });
        self.is_malformed = true;
        self.has_harm = true;
    }

    /// Whether a response has a batch that a relay had damaged before a broker stored it. That counts for the same finding.
    fn has_damaged_batch(&mut self, response: &Message<'_>, client: ClientKey) -> bool {
        let is_in_it = |(bytes, _): &&(Vec<u8>, Endpoint)| {
            response.frame.bytes.windows(bytes.len()).any(|part| part == bytes)
        };
        let Some(&(_, relay)) = self.relays.damaged.iter().find(is_in_it) else { return false };
        if response.first_leg.is_none() {
            (self.is_malformed, self.has_harm) = (true, true);
            let place = FaultPlace {
                message: Some(response.number),
                time: response.last.time,
                receiver: Some(client),
                ..FaultPlace::of(FaultSender::Relay(relay))
            };
            self.add(place, &RELAY_DAMAGE, Severity::Error, FaultDetail::Stored, || {
                format!("the broker stored a batch that the relay had damaged, and a consumer got it in message {}", response.number)
            });
        }
        true
    }
}

/// The number in a field of a request of some APIs.
fn setting(message: &Message<'_>, apis: &[i16], name: &str) -> Option<i64> {
    if message.direction != Direction::Request || !apis.contains(&message.heading.api_key?) {
        return None;
    }
    let tree = &*message.tree;
    let node =
        tree.nodes.iter().find(|node| node.kind() == Kind::Int && &*tree.field_of(node).name == name)?;
    Some(node.int(tree.data(message.frame.bytes)))
}

/// -1 stands for all replicas.
fn strength(acks: i64) -> i64 {
    if acks == -1 { i64::MAX } else { acks }
}
