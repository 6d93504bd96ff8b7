//! Steps: what was read from a capture, on its way to the state and to the observers.

use std::borrow::Cow;

use super::Observer;
use super::naming;
use crate::analysis::TlsParameters;
use crate::analysis::cluster::{ClientKey, Cluster, Placement};
use crate::analysis::coverage::Coverage;
use crate::analysis::events::labels::{Labels, Tie};
use crate::analysis::events::{
    Closed, Details, Event, Exchange, Greeting, Legs, SegmentCounts, Sent, SlowAck, Undecrypted,
};
use crate::analysis::ledger::Ledger;
use crate::capture::{CaptureNote, ClosedConnection, Duration, Gap, Segment};

/// The memory that is assumed for the texts of a note or a principal, in bytes.
const TEXT_MEMORY: usize = 256;

/// One change of the state, with its event if it has one. It borrows a frame until it has to wait.
pub(super) enum Step<'m> {
    /// A message. The flag is set if its connection had no client so far, or another one.
    Sent {
        sent: Sent,
        is_new_client: bool,
    },
    /// A message that is counted on the other leg of a relay.
    Repeated(Sent),
    Exchange(Labeled<'m>),
    /// A message has stated the name of a topic id that was in use already.
    Named(Tie),
    /// A SASL user name, or else the subject of a certificate.
    Principal {
        client: ClientKey,
        name: String,
        is_user: bool,
    },
    /// A gap, with the client of the last message of its connection.
    Gap(Gap, Option<ClientKey>),
    Ended(Box<Ended>),
    Note(Box<CaptureNote>),
    FullWindow(Segment<'static>),
    SlowAck(SlowAck),
    Undecrypted(Undecrypted),
}

/// An exchange that has labels instead of keys, and no cluster yet.
pub(super) struct Labeled<'m> {
    pub stage: Stage,
    /// Whether it is counted on the other leg of a relay.
    pub is_repeated: bool,
    pub exchange: Box<Exchange>,
    pub placement: Placement,
    /// That of its last message.
    pub frame: Cow<'m, [u8]>,
    /// The memory of the exchange, in bytes.
    pub memory: usize,
}

/// The [`Event`] that an exchange becomes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    Requested,
    Completed,
    Unmatched,
    /// None: it is completed by the end of a connection that the filter leaves out.
    Skipped,
}

/// What a [`Closed`] event has.
pub(super) struct Ended {
    pub connection: ClosedConnection,
    pub client: Option<ClientKey>,
    pub legs: Legs,
    pub is_selected: bool,
    /// Whether the filter leaves out the connection itself.
    pub is_skipped: bool,
    pub flows: [SegmentCounts; 2],
    pub round_trip: Option<Duration>,
    pub tls: Option<TlsParameters>,
    pub greeting: Greeting,
}

impl Step<'_> {
    /// Changes the state, and passes on the event.
    pub fn apply(self, cluster: &mut Cluster, ledger: &mut Ledger, labels: &mut Labels, emit: Observer<'_>) {
        self.add_to(&mut cluster.coverage);
        ledger.clear_news();
        match self {
            Step::Sent { sent, is_new_client } => {
                cluster.add_message(sent.began, sent.stamp.time);
                if is_new_client {
                    cluster.add_broker(sent.ends[1]);
                }
                emit.event(&Event::Sent(&sent), cluster, ledger);
            }
            Step::Repeated(sent) => emit.event(&Event::Repeated(&Event::Sent(&sent)), cluster, ledger),
            Step::Exchange(Labeled { is_repeated: true, stage, exchange, .. }) => {
                if stage == Stage::Completed {
                    emit.event(&Event::Repeated(&Event::Completed(&exchange, &[])), cluster, ledger);
                }
            }
            Step::Exchange(labeled) => labeled.apply(cluster, ledger, labels, emit),
            Step::Named(tie) => {
                labels.state(tie);
                naming::rename(tie.id, labels, cluster);
            }
            Step::Principal { client, name, is_user } => cluster.add_principal(client, &name, is_user),
            Step::Gap(..) => {}
            Step::Ended(ended) => ended.apply(cluster, ledger, emit),
            Step::Note(note) => emit.event(&Event::Noted(&note), cluster, ledger),
            Step::FullWindow(segment) => emit.event(&Event::FullWindow(&segment), cluster, ledger),
            Step::Undecrypted(activity) => emit.event(&Event::Undecrypted(&activity), cluster, ledger),
            Step::SlowAck(slow) => {
                cluster.add_slow_ack(&slow);
                emit.event(&Event::SlowAck(&slow), cluster, ledger);
            }
        }
    }

    /// Adds what it says about the completeness of the capture.
    pub fn add_to(&self, coverage: &mut Coverage) {
        match self {
            Step::Sent { sent, is_new_client: true } => {
                coverage.add_client(sent.connection, sent.ends, sent.client);
            }
            Step::Gap(gap, client) => coverage.add_gap(gap, *client),
            Step::Ended(ended) => coverage.add_closed(&ended.connection),
            _ => {}
        }
    }

    /// The bytes that it has on the heap after [`Step::into_owned`].
    pub fn heap_size(&self) -> usize {
        match self {
            Step::Exchange(labeled) if labeled.has_records() => labeled.memory + labeled.frame.len(),
            Step::Exchange(labeled) => labeled.memory,
            Step::Principal { .. } => TEXT_MEMORY,
            Step::Ended(_) => size_of::<Ended>(),
            Step::Note(_) => size_of::<CaptureNote>() + TEXT_MEMORY,
            Step::Sent { .. }
            | Step::Repeated(_)
            | Step::Named(_)
            | Step::Gap(..)
            | Step::FullWindow(_)
            | Step::SlowAck(_)
            | Step::Undecrypted(_) => 0,
        }
    }

    /// Copies what it borrows. Observers read only the records in a frame, so other frames are left behind.
    pub fn into_owned(self) -> Step<'static> {
        match self {
            Step::Exchange(labeled) => {
                let frame = if labeled.has_records() { labeled.frame.to_vec() } else { Vec::new() };
                let Labeled { stage, is_repeated, exchange, placement, memory, .. } = labeled;
                Step::Exchange(Labeled {
                    stage,
                    is_repeated,
                    exchange,
                    placement,
                    frame: Cow::Owned(frame),
                    memory,
                })
            }
            Step::Sent { sent, is_new_client } => Step::Sent { sent, is_new_client },
            Step::Repeated(sent) => Step::Repeated(sent),
            Step::Named(tie) => Step::Named(tie),
            Step::Principal { client, name, is_user } => Step::Principal { client, name, is_user },
            Step::Gap(gap, client) => Step::Gap(gap, client),
            Step::Ended(ended) => Step::Ended(ended),
            Step::Note(note) => Step::Note(note),
            Step::FullWindow(segment) => Step::FullWindow(segment),
            Step::SlowAck(slow) => Step::SlowAck(slow),
            Step::Undecrypted(activity) => Step::Undecrypted(activity),
        }
    }
}

impl Labeled<'_> {
    fn apply(mut self, cluster: &mut Cluster, ledger: &mut Ledger, labels: &mut Labels, emit: Observer<'_>) {
        let exchange = &mut *self.exchange;
        if let Some(response) = &mut exchange.response {
            response.matches_content |= exchange.request.matches_content;
            exchange.request.matches_content = response.matches_content;
        }
        naming::give_keys(exchange, self.placement, labels, cluster);
        if self.stage == Stage::Requested {
            cluster.add_request(exchange);
        } else {
            cluster.add_outcome(exchange, &self.frame);
        }
        if emit.needs_ledger() {
            match self.stage {
                Stage::Requested => ledger.add_request(exchange, cluster),
                Stage::Completed => ledger.add_outcome(exchange, &self.frame, cluster),
                Stage::Unmatched => ledger.add_unmatched(exchange, &self.frame, cluster),
                Stage::Skipped => {}
            }
        }
        match self.stage {
            Stage::Requested => emit.event(&Event::Requested(exchange, &self.frame), cluster, ledger),
            Stage::Completed => emit.event(&Event::Completed(exchange, &self.frame), cluster, ledger),
            Stage::Unmatched => emit.event(&Event::Unmatched(exchange, &self.frame), cluster, ledger),
            Stage::Skipped => {}
        }
    }

    fn has_records(&self) -> bool {
        match &self.exchange.details {
            _ if self.is_repeated => false,
            Details::Produce(_) => self.stage == Stage::Requested,
            Details::Fetch(fetch) => fetch.partitions.iter().any(|row| !row.place.is_empty()),
            _ => false,
        }
    }
}

impl Ended {
    fn apply(&self, cluster: &mut Cluster, ledger: &mut Ledger, emit: Observer<'_>) {
        let Ended {
            ref connection,
            client,
            legs,
            is_selected,
            is_skipped,
            ref flows,
            round_trip,
            tls,
            ref greeting,
        } = *self;
        let closed = Closed { connection, client, legs, is_selected, flows, round_trip, tls, greeting };
        cluster.close(&closed);
        ledger.add_closed(&closed, cluster);
        let event = if is_skipped { Event::Skipped(&closed) } else { Event::Closed(&closed) };
        emit.event(&event, cluster, ledger);
        cluster.coverage.forget(connection.number);
    }
}
