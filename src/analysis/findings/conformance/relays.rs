//! The faults that a relay adds to what it passes on. Other changes are what relays are for.

use super::Conformance;
use super::faults::{FaultDetail, FaultPlace, FaultSender};
use super::kinds::{RELAY_DAMAGE, RELAY_DROP, RELAY_DUPLICATE, RELAY_LOWERS_ACKS};
use super::text::FaultText;
use crate::analysis::cluster::{ClientKey, Cluster};
use crate::analysis::events::Closed;
use crate::analysis::findings::Severity;
use crate::analysis::findings::tools::rows::Rows;
use crate::capture::{
    Audit, Endpoint, FirstLeg, Gap, Message, Relayed, SECOND, Time, elapsed, lasting_bytes,
};
use crate::protocol::api_keys::{
    CREATE_PARTITIONS, CREATE_TOPICS, DELETE_RECORDS, DELETE_TOPICS, END_TXN, INIT_PRODUCER_ID, JOIN_GROUP,
    OFFSET_COMMIT, PRODUCE, SHARE_ACKNOWLEDGE, TXN_OFFSET_COMMIT,
};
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
/// The number of dropped messages that are counted.
const DROPPED: usize = 10_000;
/// The number of damaged batches that are recognized when they are fetched.
const BATCHES: usize = 64;

pub(in crate::analysis::findings) struct RelayFaults {
    audit: Audit<Witness>,
    /// The lasting bytes of batches that were damaged on their way to a broker, each with its relay.
    damaged: Vec<(Vec<u8>, Endpoint)>,
    /// The messages that were not passed on, each with its legs. They count unless those turn out to have gaps.
    dropped: Vec<(FirstLeg, u64, Witness)>,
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
}

impl RelayFaults {
    pub fn new(budget: &Budget) -> RelayFaults {
        RelayFaults {
            audit: Audit::new(budget),
            damaged: Vec::new(),
            dropped: Vec::new(),
            ends: Rows::new(budget),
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
        };
        let mut found = None;
        let RelayFaults { audit, dropped, .. } = &mut self.relays;
        audit.add(message, is_selected, witness, &mut |first, second, relayed| match relayed {
            Relayed::Passed { .. } | Relayed::Twice { .. } => found = Some((first.relay, relayed)),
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
            let Witness { number, time, api, direction, client, .. } = message;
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
                self.add(place, &RELAY_DROP, Severity::Warning, FaultDetail::None, || {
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
