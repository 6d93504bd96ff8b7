//! The sink that stands between a reader and everything that follows events.

use std::cmp::Ordering;
use std::io;

use super::deferred::DeferredFilter;
use super::period::SelectedPeriod;
use super::step::Stage;
use super::{Counting, Events, Patience};
use crate::analysis::cluster::{ClientKey, Cluster};
use crate::analysis::events::Event;
use crate::analysis::ledger::Ledger;
use crate::capture::tcp::Opening;
use crate::capture::{
    CaptureNote, ClosedConnection, Gap, LegUse, Message, NeededNames, Needs, Note, Period, Reach, Segment,
    Sink, TopicNames,
};
use crate::protocol::layout::Catalogue;
use crate::query::Filter;
use crate::query::expression::Basis;
use crate::support::budget::Budget;

/// Follows the events of a capture: statistics, a check or a story.
pub(in crate::analysis) trait EventReceiver {
    /// Receives an event. The cluster and the ledger already reflect it.
    fn event(&mut self, event: &Event<'_>, cluster: &Cluster, ledger: &Ledger);

    /// Whether the ledger is to be kept. Without it, all fetched records count as new.
    fn needs_ledger(&self) -> bool {
        true
    }

    /// Another sink that gets the same messages and connections.
    fn companion(&mut self) -> Option<&mut dyn Sink> {
        None
    }

    /// Whether a message becomes events. Those that the filter leaves out mostly do, since they explain the others.
    fn admits(&mut self, _message: &Message<'_>, _names: &TopicNames, _is_selected: bool) -> bool {
        true
    }

    /// Whether a selected message is selected as a whole. A table of rows also gets those of which only a row matches.
    fn selects_whole(&self, _message: &Message<'_>, _names: &TopicNames) -> bool {
        true
    }

    /// Sees an admitted message once it has been read. Its events can still be waiting.
    fn read(&mut self, _message: &Message<'_>, _client: ClientKey, _counting: Counting) -> io::Result<()> {
        Ok(())
    }

    /// Sees that messages are missing.
    fn gap(&mut self, _gap: &Gap) {}

    /// Sees a new TCP connection.
    fn opened(&mut self, _number: u64, _opening: &Opening) {}

    /// Sees a note about the capture. Returns whether its text is to be passed to [`EventReceiver::note`].
    /// `is_waiting` says that it is about a request which the broker still held on purpose when the capture ended.
    fn shows(&mut self, _note: &CaptureNote, _is_waiting: bool) -> bool {
        true
    }

    fn note(&mut self, _note: &Note) -> io::Result<()> {
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }

    /// See [`Sink::tick`].
    fn tick(&mut self) -> io::Result<()> {
        Ok(())
    }

    /// What it needs from the reader, given what every receiver needs.
    fn needs(&self, usual: Needs) -> Needs {
        usual
    }

    /// Whether it needs [`Event::Undecrypted`]. That takes segments too.
    fn needs_undecrypted(&self) -> bool {
        false
    }

    /// Whether events are to have what only TCP segments show, such as round trips and retransmissions.
    fn needs_segments(&self) -> bool {
        false
    }
}

/// Turns what a reader finds into events for a receiver.
pub(in crate::analysis) struct EventSink<'c, R> {
    pub events: Events<'c>,
    pub receiver: R,
    pub period: SelectedPeriod,
    deferred: Option<DeferredFilter<'c>>,
}

impl<'c, R: EventReceiver> EventSink<'c, R> {
    pub fn new(
        catalogue: &'c Catalogue,
        filter: &Filter,
        patience: Patience,
        budget: &Budget,
        receiver: R,
    ) -> Self {
        EventSink {
            events: Events::new(catalogue, patience, budget),
            receiver,
            period: SelectedPeriod::new(filter),
            deferred: None,
        }
    }

    /// Creates a sink whose events select all messages of the filter's hosts and connections, at any time. Only
    /// [`Stamp::matches_filter`](crate::analysis::events::Stamp) and `matches_content` depend on the other conditions.
    pub fn deferring(catalogue: &'c Catalogue, filter: &Filter, budget: &Budget, receiver: R) -> Self {
        EventSink {
            deferred: DeferredFilter::of(filter, Basis::new(catalogue, budget)),
            ..EventSink::new(catalogue, &filter.without_period(), Patience::All, budget, receiver)
        }
    }

    /// Passes on the remaining events.
    pub fn finish(&mut self) {
        self.events.finish(&mut self.receiver);
    }

    fn add(&mut self, message: &Message<'_>, names: &TopicNames, matches_filter: bool) -> io::Result<()> {
        let is_selected =
            self.deferred.as_ref().map_or(matches_filter, |filter| filter.has_in_scope(message));
        let place = self.period.see(message.first.time);
        let mut counting = self.events.counting(message, is_selected, matches_filter);
        if !matches_filter && let Some(filter) = &self.deferred {
            counting.matches_content = filter.matches_outside_period(message, names);
        }
        let is_counted = is_selected && !counting.is_repeated;
        if !self.receiver.admits(message, names, is_counted) {
            return Ok(());
        }
        if !self.prepare(message, names, place) {
            return Ok(());
        }
        counting.is_selected = is_selected && self.receiver.selects_whole(message, names);
        let client = self.events.message(message, names, counting, &mut self.receiver);
        self.receiver.read(
            message,
            client,
            Counting { is_selected: is_counted && counting.is_selected, ..counting },
        )
    }

    /// Applies the period to a message at this `place` in it. Returns whether the message is analyzed.
    #[inline]
    fn prepare(&mut self, message: &Message<'_>, names: &TopicNames, place: Ordering) -> bool {
        if place != Ordering::Greater {
            Period::extend(&mut self.events.backlog.times, message.last.time);
        } else if !self.events.has_selected_request(message) {
            self.events.message_outside(message, names, &mut self.receiver);
            return false;
        }
        true
    }

    /// Ends a connection. `is_wanted` is whether it meets the conditions for connections.
    fn close(&mut self, connection: &ClosedConnection, is_wanted: bool) {
        let stage = |is_selected| if is_selected { Stage::Completed } else { Stage::Skipped };
        if self.period.is_limited() {
            let (clipped, is_in_period) = self.period.clip(connection);
            self.events.end(&clipped, stage(is_wanted && is_in_period), &mut self.receiver);
        } else {
            self.events.end(connection, stage(is_wanted), &mut self.receiver);
        }
    }

    fn share(&mut self, pass_on: impl FnOnce(&mut dyn Sink)) {
        if let Some(companion) = self.receiver.companion() {
            pass_on(companion);
        }
    }
}

impl<R: EventReceiver> Sink for EventSink<'_, R> {
    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        if let Some(companion) = self.receiver.companion() {
            companion.message(message, names)?;
        }
        self.add(message, names, true)
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.receiver.note(note)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.receiver.flush()
    }

    fn needs(&self) -> Needs {
        self.receiver.needs(Needs {
            order: true,
            names: Some(NeededNames { reach: Reach::Whole, is_for_skipped: true, is_for_rows: false }),
            // Only they show which part of the period the capture has.
            segments: self.receiver.needs_segments() || self.period.is_limited(),
            skipped: self.deferred.is_some(),
            legs: Some(LegUse::CountOnce),
            ..Needs::default()
        })
    }

    fn see_times(&mut self, times: Period) {
        self.period.see(Some(times.start));
        self.period.see(Some(times.end));
    }

    fn skip(&mut self, message: &Message<'_>, names: &TopicNames) {
        self.share(|companion| companion.skip(message, names));
        // An output that has failed fails again for the next selected message, or at the end.
        _ = self.add(message, names, false);
    }

    fn connection(&mut self, number: u64, opening: &Opening) {
        self.receiver.opened(number, opening);
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        self.share(|companion| _ = companion.see_note(note));
        if self.period.excludes_note(note) {
            return false;
        }
        let is_waiting = self.events.note(note, &mut self.receiver);
        if let CaptureNote::Unanswered { connection, .. } = note
            && self.events.is_repeated(*connection)
        {
            return false;
        }
        self.receiver.shows(note, is_waiting) && !note.is_regular_tls()
    }

    fn see_gap(&mut self, gap: &Gap) {
        self.share(|companion| companion.see_gap(gap));
        self.receiver.gap(gap);
        if !self.period.excludes_gap(gap) {
            self.events.gap(gap, &mut self.receiver);
        }
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        self.share(|companion| companion.see_closed(connection));
        self.close(connection, true);
    }

    fn skip_closed(&mut self, connection: &ClosedConnection) {
        self.share(|companion| companion.skip_closed(connection));
        self.close(connection, false);
    }

    fn tick(&mut self) -> io::Result<()> {
        self.receiver.tick()
    }

    fn see_segment(&mut self, segment: &Segment<'_>) {
        self.share(|companion| companion.see_segment(segment));
        let is_analyzed = self.period.see(segment.time) != Ordering::Greater;
        if is_analyzed && self.receiver.needs_segments() {
            self.events.segment(segment, &mut self.receiver);
        }
    }
}

/// Implements [`Sink`] for a type whose field `sink` is an [`EventSink`].
macro_rules! forward_to_event_sink {
    () => {
        forward_to_event_sink! {
            message(message: &mut $crate::capture::Message<'_>, names: &$crate::TopicNames) -> std::io::Result<()>;
            note(note: &$crate::Note) -> std::io::Result<()>;
            flush() -> std::io::Result<()>;
            tick() -> std::io::Result<()>;
            skip(message: &$crate::capture::Message<'_>, names: &$crate::TopicNames);
            skip_closed(connection: &$crate::capture::ClosedConnection);
            connection(number: u64, opening: &$crate::capture::tcp::Opening);
            see_note(note: &$crate::capture::CaptureNote) -> bool;
            see_closed(connection: &$crate::capture::ClosedConnection);
            see_times(times: $crate::capture::Period);
            see_gap(gap: &$crate::capture::Gap);
            see_segment(segment: &$crate::capture::Segment<'_>);
        }

        fn needs(&self) -> $crate::capture::Needs {
            self.sink.needs()
        }
    };
    ($($method:ident($($name:ident: $type:ty),*) $(-> $result:ty)?;)+) => {
        $(fn $method(&mut self, $($name: $type),*) $(-> $result)? {
            self.sink.$method($($name),*)
        })+
    };
}
pub(in crate::analysis) use forward_to_event_sink;
