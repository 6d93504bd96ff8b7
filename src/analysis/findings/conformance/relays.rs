//! The faults that a relay adds to what it passes on. Other changes are what relays are for.

use std::collections::HashMap;

use super::Conformance;
use super::faults::{FaultDetail, FaultPlace, FaultSender};
use super::kinds::{RELAY_DAMAGE, RELAY_DROP, RELAY_DUPLICATE, RELAY_LOWERS_ACKS};
use super::text::FaultText;
use crate::analysis::cluster::{ClientKey, Cluster};
use crate::analysis::events::Closed;
use crate::analysis::findings::Severity;
use crate::analysis::findings::report::Report;
use crate::analysis::findings::tools::rows::Rows;
use crate::capture::{
    Audit, Endpoint, FirstLeg, Gap, Message, Relayed, SECOND, Time, elapsed, lasting_bytes, record_sets,
};
use crate::protocol::api_keys::{
    CREATE_PARTITIONS, CREATE_TOPICS, DELETE_RECORDS, DELETE_TOPICS, END_TXN, INIT_PRODUCER_ID, JOIN_GROUP,
    OFFSET_COMMIT, PRODUCE, SHARE_ACKNOWLEDGE, TXN_OFFSET_COMMIT,
};
use crate::protocol::batches::batches;
use crate::protocol::layout::Kind;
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
/// The number of dropped messages that are counted, and of refusals that are known to be a relay's own.
const DROPPED: usize = 10_000;
/// The number of damaged batches that are recognized when they are fetched.
const BATCHES: usize = 64;

pub(in crate::analysis::findings) struct RelayFaults {
    audit: Audit<Witness>,
    /// The lasting bytes of batches that were damaged on their way to a broker, each with its relay.
    damaged: Vec<(Vec<u8>, Endpoint)>,
    /// The messages that were not passed on, each with its legs. They count unless those turn out to have gaps.
    dropped: Vec<(FirstLeg, u64, Witness)>,
    /// The numbers of the responses with an error that the broker has not sent, each with its relay.
    refusals: HashMap<u64, Endpoint>,
    /// The times at which second legs have ended.
    ends: Rows<u64, Time, 0>,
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
    has_error: bool,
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
        FaultDetail::Unacknowledged => Some((
            "With acks=0, the client expects no response, so the records are lost unnoticed.",
            "Check the relay's log for why it did not pass on the write. With acks=all, the client learns of a refusal.",
        )),
        _ => None,
    }
}

impl RelayFaults {
    pub fn new(budget: &Budget) -> RelayFaults {
        RelayFaults {
            audit: Audit::new(budget),
            damaged: Vec::new(),
            dropped: Vec::new(),
            refusals: HashMap::new(),
            ends: Rows::new(budget),
        }
    }

    fn add_refusal(&mut self, response: u64, relay: Endpoint) {
        if self.refusals.len() < DROPPED {
            self.refusals.insert(response, relay);
        }
    }

    /// Corrects the findings about errors that a relay has sent itself.
    pub fn take_blame(&self, report: &mut Report<'_>) {
        for finding in &mut report.findings {
            let cited = &finding.evidence.messages;
            let Some(relay) = cited.first().and_then(|first| self.refusals.get(first)) else { continue };
            let is_about_error = finding.facts.iter().any(|(name, _)| *name == "error");
            if is_about_error && cited.iter().all(|number| self.refusals.contains_key(number)) {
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

    pub fn gap(&mut self, gap: &Gap) {
        self.audit.add_gap(gap);
    }

    pub fn closed(&mut self, closed: &Closed<'_>) {
        if let Some((_, time)) = closed.legs.first.zip(closed.time()) {
            self.ends.set(closed.connection.number, time);
        }
        self.audit.close(closed.connection, &mut keep_dropped(&mut self.dropped));
    }
}

fn keep_dropped(dropped: &mut Vec<(FirstLeg, u64, Witness)>) -> impl FnMut(FirstLeg, u64, Relayed<Witness>) {
    |first, second, relayed| {
        if let Relayed::Dropped(message) = relayed
            && dropped.len() < DROPPED
        {
            dropped.push((first, second, message));
        }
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
        let witness = || Witness {
            number: message.number,
            time: message.last.time,
            api: message.heading.api_key,
            direction: message.direction,
            client,
            is_malformed: (message.missing + message.not_kept == 0).then_some(is_malformed),
            acks: acks(message),
            has_error: message.summary.error.is_some(),
            batches: BatchCounts::of(message),
        };
        if message.summary.error.is_some()
            && let Some(first) = self.relays.audit.has_answered_alone(message)
        {
            self.relays.add_refusal(message.number, first.relay);
        }
        let mut found = None;
        let RelayFaults { audit, dropped, .. } = &mut self.relays;
        audit.add(message, is_selected, witness, &mut |first, second, relayed| match relayed {
            // A pair that was held back has neither records nor a flaw.
            Relayed::Passed { sent, .. } | Relayed::Twice { sent, .. } if sent.number == message.number => {
                found = Some((first.relay, relayed));
            }
            _ => keep_dropped(dropped)(first, second, relayed),
        });
        let place = |relay: Endpoint, api| FaultPlace {
            message: Some(message.number),
            time: message.last.time,
            api,
            receiver: Some(client),
            ..FaultPlace::of(FaultSender::Relay(relay))
        };
        let api = message.heading.api_key;
        let name = || format!("{} {}", self.catalogue.api_name(api.unwrap_or(-1)), message.direction.word());
        match found {
            Some((relay, Relayed::Passed { received, sent, .. })) => {
                let [before, after] = [received.number, sent.number];
                let place = FaultPlace { earlier: [Some(before), None], ..place(relay, api) };
                let is_damaged = (received.is_malformed, sent.is_malformed) == (Some(false), Some(true));
                if is_damaged {
                    let words = format!(
                        "the relay damaged a {}: it is intact in message {before}, and malformed in message {after}",
                        name()
                    );
                    self.add_damage(message, place, words);
                    if message.direction == Direction::Request && self.relays.damaged.len() < BATCHES {
                        self.relays
                            .damaged
                            .extend(lasting_bytes(message).map(|bytes| (bytes.to_vec(), relay)));
                    }
                }
                if sent.has_error && !received.has_error {
                    self.relays.add_refusal(after, relay);
                }
                if (received.is_malformed, sent.is_malformed) == (Some(false), Some(false))
                    && let Some((detail, cleared)) = received.batches.cleared_in(sent.batches)
                {
                    let words = format!(
                        "the relay cleared the {cleared} of a batch: a {} has it in message {before}, and not in message {after}",
                        name()
                    );
                    self.add(place, &RELAY_DAMAGE, Severity::Error, detail, || words);
                }
                if let Some((asked, forwarded)) = received.acks.zip(sent.acks)
                    && strength(forwarded) < strength(asked)
                {
                    self.add(place, &RELAY_LOWERS_ACKS, Severity::Error, FaultDetail::None, || {
                        format!("the client asked for acks={asked} in message {before}, and the relay forwarded acks={forwarded} in message {after}")
                    });
                }
                if is_damaged {
                    return true;
                }
            }
            Some((relay, Relayed::Twice { earlier: [request, copy], .. }))
                if api.is_some_and(|api| WRITES.contains(&api)) =>
            {
                let severity =
                    if message.summary.record_bytes > 0 { Severity::Error } else { Severity::Warning };
                let words = format!(
                    "the client sent a {} once, in message {request}, and the relay forwarded it twice, in messages {copy} and {}",
                    name(),
                    message.number
                );
                let place = FaultPlace { earlier: [Some(request), Some(copy)], ..place(relay, api) };
                self.add(place, &RELAY_DUPLICATE, severity, FaultDetail::None, || words);
            }
            _ => {}
        }
        is_malformed && message.direction == Direction::Response && self.has_damaged_batch(message, client)
    }

    /// Adds the messages that relays have dropped, once the capture has shown its gaps.
    pub(in crate::analysis::findings) fn finish_relays(&mut self, cluster: &Cluster) {
        self.relays.audit.finish(&mut keep_dropped(&mut self.relays.dropped));
        for (first, second, message) in std::mem::take(&mut self.relays.dropped) {
            let Witness { number, time, api, direction, client, acks, .. } = message;
            let is_covered = |leg: u64| cluster.coverage().has_all_messages(leg, None, None);
            // A relay that has lost its broker cannot pass on anything, and other findings say so.
            let had_broker =
                self.relays.ends.get(second).is_none_or(|end| elapsed(time, *end) >= Some(SECOND));
            if is_covered(first.connection) && is_covered(second) && had_broker {
                let sender = FaultSender::Relay(first.relay);
                let place = FaultPlace {
                    message: Some(number),
                    time,
                    api,
                    receiver: Some(client),
                    ..FaultPlace::of(sender)
                };
                let name = format!("{} {}", self.catalogue.api_name(api.unwrap_or(-1)), direction.word());
                let detail = if acks == Some(0) { FaultDetail::Unacknowledged } else { FaultDetail::None };
                self.add(place, &RELAY_DROP, Severity::Warning, detail, || {
                    format!("the relay received a {name} in message {number}, and did not pass it on")
                });
            }
        }
    }

    fn add_damage(&mut self, message: &Message<'_>, place: FaultPlace, words: String) {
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

/// The acks of a Produce request.
fn acks(message: &Message<'_>) -> Option<i64> {
    if message.heading.api_key != Some(PRODUCE) || message.direction != Direction::Request {
        return None;
    }
    let tree = &*message.tree;
    let node =
        tree.nodes.iter().find(|node| node.kind() == Kind::Int && &*tree.field_of(node).name == "Acks")?;
    Some(node.int(tree.data(message.frame.bytes)))
}

/// -1 stands for all replicas.
fn strength(acks: i64) -> i64 {
    if acks == -1 { i64::MAX } else { acks }
}
