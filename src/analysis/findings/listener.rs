//! The events of a check for the tables and charts of a report.

use std::io;

use crate::analysis::cluster::Cluster;
use crate::analysis::events::Event;
use crate::analysis::ledger::Ledger;
use crate::analysis::pipeline::{EventReceiver, EventSink, Patience};
use crate::capture::{Message, Note, TopicNames};
use crate::protocol::layout::Catalogue;
use crate::query::Filter;
use crate::support::budget::Budget;

/// Gets what a [`Check`](super::Check) sees, so that a report needs only one pass over its input.
pub trait Listener {
    /// Whether it reads more than notes.
    const COUNTS: bool = false;

    /// Receives each message, whether it is selected or not.
    fn message(&mut self, _message: &Message<'_>, _names: &TopicNames, _is_selected: bool) {}

    /// Whether a selected message is selected as a whole. A table of rows also gets those of which only a row matches.
    fn selects_whole(&self, _message: &Message<'_>, _names: &TopicNames) -> bool {
        true
    }

    /// Receives each event.
    fn event(&mut self, _event: &Event<'_>, _cluster: &Cluster, _ledger: &Ledger) {}

    /// Receives the notes that are not findings.
    fn note(&mut self, _note: &Note) -> io::Result<()> {
        Ok(())
    }
}

impl Listener for () {}

/// A listener, with the source of its events.
pub(super) enum Listening<'c, L> {
    /// It gets those of the rules.
    Shared(L),
    /// It has its own, since it counts only the messages that the filter selects, and the rules judge all.
    Apart(Box<EventSink<'c, Receiver<L>>>),
}

pub(super) struct Receiver<L>(L);

impl<'c, L: Listener> Listening<'c, L> {
    pub fn new(listener: L, catalogue: &'c Catalogue, filter: &Filter, budget: &Budget) -> Self {
        if !(L::COUNTS && (filter.selects_by_content() || filter.has_period())) {
            return Listening::Shared(listener);
        }
        let mut sink = EventSink::new(catalogue, filter, Patience::All, budget, Receiver(listener));
        sink.events.count_errors_of(&filter.topics);
        Listening::Apart(Box::new(sink))
    }

    pub fn note(&mut self, note: &Note) -> io::Result<()> {
        match self {
            Listening::Shared(listener) => listener.note(note),
            Listening::Apart(sink) => sink.receiver.0.note(note),
        }
    }

    /// Passes the listener to `finish`, with the state that its events have led to.
    pub fn finish<T>(
        self,
        cluster: &Cluster,
        ledger: &Ledger,
        finish: impl FnOnce(L, &Cluster, &Ledger) -> T,
    ) -> T {
        match self {
            Listening::Shared(listener) => finish(listener, cluster, ledger),
            Listening::Apart(mut sink) => {
                sink.finish();
                finish(sink.receiver.0, sink.events.cluster(), sink.events.ledger())
            }
        }
    }
}

impl<L: Listener> EventReceiver for Receiver<L> {
    fn event(&mut self, event: &Event<'_>, cluster: &Cluster, ledger: &Ledger) {
        self.0.event(event, cluster, ledger);
    }

    fn admits(&mut self, message: &Message<'_>, names: &TopicNames, is_selected: bool) -> bool {
        self.0.message(message, names, is_selected);
        true
    }

    fn selects_whole(&self, message: &Message<'_>, names: &TopicNames) -> bool {
        self.0.selects_whole(message, names)
    }

    fn needs_segments(&self) -> bool {
        true
    }
}
