//! Statistics as a sink for the reader.

use std::io;

use super::cluster::Cluster;
use super::events::Event;
use super::omissions::Omissions;
use super::pipeline::{Events, Patience};
use super::timeline::{OverTime, Timeline};
use super::{Table, TableKind, Tables};
use crate::capture::reader::{Note, Sink};
use crate::capture::{CaptureNote, ClosedConnection, Filter, Gap, Message, Segment, TopicNames};
use crate::protocol::layout::Catalogue;
use crate::support::budget::Budget;
use crate::support::escape;

/// Collects the tables of `kdissect stats`. Pass it to a reader as its [`Sink`], and call
/// [`finish`](Statistics::finish).
pub struct Statistics<'d> {
    events: Events<'d>,
    collected: Collected,
    /// The filter without its earliest time.
    filter: Filter,
    top: usize,
    on_note: Box<dyn FnMut(&Note) + Send + 'd>,
}

struct Collected {
    tables: Tables,
    timeline: Option<Timeline>,
    omissions: Option<Omissions>,
}

impl Collected {
    fn event(&mut self, event: &Event<'_>, cluster: &Cluster) {
        self.tables.event(event, cluster);
        if let Some(timeline) = &mut self.timeline {
            timeline.event(event);
        }
        if let Some(omissions) = &mut self.omissions {
            omissions.event(event, cluster);
        }
    }
}

impl<'d> Statistics<'d> {
    /// Creates statistics for a reader with this filter; see [`Tables::new`].
    #[doc(hidden)]
    pub fn with_catalogue(
        catalogue: &'d Catalogue,
        filter: &Filter,
        kinds: &[TableKind],
        top: usize,
        budget: &Budget,
    ) -> Self {
        let has_topics = kinds.contains(&TableKind::Topic) || kinds.contains(&TableKind::Partition);
        let omissions = (has_topics || !filter.topics.is_empty()).then(|| Omissions::new(budget));
        let tables = Tables::new(filter, kinds, top, budget);
        let patience = if !tables.are_scoped() {
            Patience::None
        } else if filter.topics.is_empty() {
            Patience::All
        } else {
            Patience::Clusters
        };
        Statistics {
            events: Events::new(catalogue, patience, budget),
            collected: Collected { tables, timeline: None, omissions },
            filter: Filter { from: None, ..filter.clone() },
            top,
            on_note: Box::new(|_| {}),
        }
    }

    /// Passes the notes about the capture to a function. Otherwise they are dropped.
    pub fn on_note(self, on_note: impl FnMut(&Note) + Send + 'd) -> Self {
        Statistics { on_note: Box::new(on_note), ..self }
    }

    #[doc(hidden)]
    pub fn timeline(mut self, timeline: Option<Timeline>) -> Self {
        self.collected.timeline = timeline;
        self
    }

    /// Sets the memory for events that wait for an identity, in bytes.
    #[cfg(test)]
    pub(super) fn limit_backlog(&mut self, bytes: usize) {
        self.events.limit_backlog(bytes);
    }

    /// Whether the counts are lower bounds, since messages were missed, truncated or not decrypted.
    pub fn is_lower_bound(&self) -> bool {
        !self.events.is_whole()
    }

    /// Returns the tables in the order of their kinds. If connections failed and there is a table of clients,
    /// brokers or connections, [`Table::FailedConnections`] follows.
    pub fn finish(self) -> Vec<Table> {
        self.finish_with_timeline().0
    }

    #[doc(hidden)]
    pub fn finish_with_timeline(mut self) -> (Vec<Table>, Option<OverTime>) {
        self.events.finish(&mut |event, cluster| self.collected.event(event, cluster));
        let (Collected { tables, timeline, omissions, .. }, cluster) =
            (self.collected, self.events.cluster());
        for text in omissions.iter().flat_map(|omissions| omissions.notes(&self.filter.topics, cluster)) {
            (self.on_note)(&Note::new(text));
        }
        if tables.are_scoped() {
            cluster.inference_note().iter().for_each(&mut self.on_note);
            // With a filter by topic, the omissions say what was left out.
            for mix_up in cluster.mix_ups(self.filter.topics.is_empty()) {
                let text =
                    format!("the tables can be wrong about {}; raise --max-memory", escape::line(&mix_up));
                (self.on_note)(&Note::new(text));
            }
        }
        (tables.finish(cluster), timeline.map(|timeline| timeline.finish(self.top)))
    }
}

impl Sink for Statistics<'_> {
    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        self.events.message(message, names, true, &mut |event, cluster| self.collected.event(event, cluster));
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        (self.on_note)(note);
        Ok(())
    }

    fn skip(&mut self, message: &Message<'_>, names: &TopicNames) {
        // Members and lag are those at the end of the selected time.
        if self.filter.wants_time(message.first.time) {
            self.events
                .message(message, names, false, &mut |event, cluster| self.collected.event(event, cluster));
        }
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        let is_waiting = self.events.note(note, &mut |event, cluster| self.collected.event(event, cluster));
        !is_waiting && !note.is_regular_tls()
    }

    fn see_gap(&mut self, gap: &Gap) {
        self.events.gap(gap, &mut |event, cluster| self.collected.event(event, cluster));
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        self.events.closed(connection, &mut |event, cluster| self.collected.event(event, cluster));
    }

    fn skip_closed(&mut self, connection: &ClosedConnection) {
        self.events.skip_closed(connection, &mut |event, cluster| self.collected.event(event, cluster));
    }

    fn needs_segments(&self) -> bool {
        self.collected.tables.needs_segments()
    }

    fn see_segment(&mut self, segment: &Segment<'_>) {
        if self.needs_segments() {
            self.events.segment(segment);
        }
    }
}
