//! Statistics as a sink for the reader.

use std::io;

use super::cluster::Cluster;
use super::events::Event;
use super::ledger::Ledger;
use super::omissions::Omissions;
use super::pipeline::{EventReceiver, EventSink, Patience, forward_to_event_sink};
use super::timeline::{OverTime, Timeline};
use super::trouble::{Trouble, Troubles};
use super::{ArrangedTable, Table, TableChoice, TableKind, Tables};
use crate::capture::{CaptureNote, Endpoint, Message, Needs, Note, Period, Sink, TopicNames};
use crate::protocol::layout::Catalogue;
use crate::query::Filter;
use crate::query::expression::Basis;
use crate::support::budget::Budget;
use crate::support::escape;

/// Collects the tables of `kdissect stats`. Pass it to a reader as its [`Sink`], and call
/// [`finish`](Statistics::finish).
pub struct Statistics<'d> {
    sink: EventSink<'d, Collected<'d>>,
    top: usize,
}

/// All that `kdissect stats` shows.
#[derive(Default)]
pub struct StatisticsReport {
    /// The selected messages. Log segments have none.
    pub totals: Totals,
    /// The tables in the order of their kinds.
    pub tables: Vec<ArrangedTable>,
    /// The counts by interval, if they are wanted.
    pub over_time: Option<OverTime>,
    /// Whether messages were missed, truncated or not decrypted.
    pub is_lower_bound: bool,
    /// The trouble without an error code, if it is wanted.
    pub trouble: Trouble,
    /// What the figures leave out, for the end of the text.
    pub notes: Vec<String>,
}

/// The number, size and times of messages.
#[derive(Default)]
pub struct Totals {
    pub(super) messages: u64,
    pub(super) bytes: u64,
    pub(super) times: Option<Period>,
    /// The first endpoint at which a relay was found to listen.
    pub(super) relay: Option<Endpoint>,
}

struct Collected<'d> {
    totals: Totals,
    tables: Tables<'d>,
    timeline: Option<Timeline>,
    omissions: Option<Omissions>,
    troubles: Option<Troubles>,
    /// The filter without its earliest time.
    filter: Filter,
    basis: Basis<'d>,
    on_note: Box<dyn FnMut(&Note) + Send + 'd>,
}

impl EventReceiver for Collected<'_> {
    fn event(&mut self, event: &Event<'_>, cluster: &Cluster, ledger: &Ledger) {
        if let Event::Sent(sent) = event
            && sent.stamp.is_selected
        {
            self.totals.messages += 1;
            self.totals.bytes += u64::from(sent.stamp.size);
            Period::extend(&mut self.totals.times, sent.stamp.time);
        }
        self.tables.event(event, cluster, ledger);
        if let Some(timeline) = &mut self.timeline {
            timeline.event(event);
        }
        if let Some(omissions) = &mut self.omissions {
            omissions.event(event, cluster);
        }
        if let Some(troubles) = &mut self.troubles {
            troubles.event(event, cluster);
        }
    }

    fn admits(&mut self, message: &Message<'_>, names: &TopicNames, is_selected: bool) -> bool {
        self.totals.relay = self.totals.relay.or(message.first_leg.map(|first| first.relay));
        self.tables.message(&self.filter.row(message, self.basis.with(names)), is_selected);
        // Members and lag are those at the end of the selected time.
        is_selected || self.filter.wants_time(message.first.time)
    }

    fn selects_whole(&self, message: &Message<'_>, names: &TopicNames) -> bool {
        let is_counted = self.tables.has_kinds() || self.timeline.is_some();
        !is_counted || self.filter.also_wants_whole(&self.filter.row(message, self.basis.with(names)))
    }

    fn shows(&mut self, _: &CaptureNote, is_waiting: bool) -> bool {
        !is_waiting
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        (self.on_note)(note);
        Ok(())
    }

    fn needs_ledger(&self) -> bool {
        self.tables.needs_ledger()
    }

    fn needs(&self, usual: Needs) -> Needs {
        let latencies = self.tables.has_latencies() || self.timeline.is_some();
        Needs { accepts_late_requests: true, latencies, counts_records: true, ..usual }
    }

    fn needs_segments(&self) -> bool {
        // A capture can go on long after its last message.
        self.tables.needs_segments() || self.troubles.is_some()
    }
}

impl<'d> Statistics<'d> {
    /// Creates statistics for a reader with this filter; see [`Tables::new`].
    #[doc(hidden)]
    pub fn with_catalogue(
        catalogue: &'d Catalogue,
        filter: &Filter,
        choice: &TableChoice,
        budget: &Budget,
    ) -> Self {
        let TableChoice { kinds, top, .. } = choice;
        let has_topics = kinds.contains(&TableKind::Topic) || kinds.contains(&TableKind::Partition);
        let omissions = (has_topics || !filter.topics.is_empty()).then(|| Omissions::new(budget));
        let tables = Tables::new(filter, choice, &Basis::new(catalogue, budget));
        let patience = if !tables.are_scoped() {
            Patience::None
        } else if filter.topics.is_empty() {
            Patience::All
        } else {
            Patience::Clusters
        };
        let collected = Collected {
            totals: Totals::default(),
            tables,
            timeline: None,
            omissions,
            troubles: None,
            filter: Filter { from: None, ..filter.clone() },
            basis: Basis::new(catalogue, budget),
            on_note: Box::new(|_| {}),
        };
        let mut sink = EventSink::new(catalogue, filter, patience, budget, collected);
        sink.events.count_errors_of(&filter.topics);
        Statistics { sink, top: *top }
    }

    /// Passes the notes about the capture to a function. Otherwise they are dropped.
    pub fn on_note(mut self, on_note: impl FnMut(&Note) + Send + 'd) -> Self {
        self.sink.receiver.on_note = Box::new(on_note);
        self
    }

    #[doc(hidden)]
    pub fn timeline(mut self, timeline: Option<Timeline>) -> Self {
        self.sink.receiver.timeline = timeline;
        self
    }

    /// Also collects the trouble that has no error code.
    #[doc(hidden)]
    pub fn with_trouble(mut self, budget: &Budget) -> Self {
        self.sink.receiver.troubles = Some(Troubles::new(budget));
        self
    }

    /// Sets the memory for events that wait for an identity, in bytes.
    #[cfg(test)]
    pub(super) fn limit_backlog(&mut self, bytes: usize) {
        self.sink.events.limit_backlog(bytes);
    }

    /// Whether the counts are lower bounds, since messages were missed, truncated or not decrypted.
    pub fn is_lower_bound(&self) -> bool {
        !self.sink.events.is_whole()
    }

    /// Returns the tables in the order of their kinds. If connections failed and there is a table of clients,
    /// brokers or connections, [`Table::FailedConnections`] follows.
    pub fn finish(self) -> Vec<Table> {
        self.report().tables.into_iter().map(|arranged| arranged.table).collect()
    }

    #[doc(hidden)]
    pub fn report(mut self) -> StatisticsReport {
        let is_lower_bound = self.is_lower_bound();
        self.sink.finish();
        let Collected { mut totals, tables, timeline, omissions, troubles, filter, basis, mut on_note } =
            self.sink.receiver;
        // The duration is that of the capture or the period, as in a check, unless only some of the traffic is selected.
        if (Filter { to: None, ..filter.clone() }) == Filter::default() {
            Period::extend(&mut totals.times, self.sink.period.span.map(|span| span.start));
            Period::extend(&mut totals.times, self.sink.period.span.map(|span| span.end));
        }
        let cluster = self.sink.events.cluster();
        for text in omissions.iter().flat_map(|omissions| omissions.notes(&filter.topics, cluster)) {
            on_note(&Note::new(text));
        }
        if tables.name_topics() {
            cluster.inference_note().iter().for_each(&mut on_note);
        }
        if tables.are_scoped() {
            // With a filter by topic, the omissions say what was left out.
            for mix_up in cluster.report_mix_ups(filter.topics.is_empty()) {
                let text =
                    format!("the tables may be wrong about {}; raise --max-memory", escape::line(&mix_up));
                on_note(&Note::new(text));
            }
        }
        StatisticsReport {
            totals,
            tables: tables.finish(cluster, self.sink.events.ledger(), basis.catalogue),
            over_time: timeline.map(|timeline| timeline.finish(self.top)),
            is_lower_bound,
            trouble: troubles.map(Troubles::finish).unwrap_or_default(),
            notes: Vec::new(),
        }
    }
}

impl Sink for Statistics<'_> {
    forward_to_event_sink!();
}
