//! Statistics as a sink for the reader.

use std::io;

use super::cluster::Cluster;
use super::coverage::View;
use super::events::Event;
use super::omissions::Omissions;
use super::pipeline::Events;
use super::timeline::{OverTime, Timeline};
use super::{Table, TableKind, Tables};
use crate::capture::reader::{Note, Sink};
use crate::capture::{CaptureNote, ClosedConnection, Filter, Gap, Message, Reread, Segment, TopicNames};
use crate::protocol::layout::Catalogue;
use crate::support::budget::Budget;

/// Collects the tables of `kdissect stats`. Pass it to a reader as its [`Sink`], and call
/// [`finish`](Statistics::finish).
pub struct Statistics<'d> {
    events: Events<'d>,
    collected: Collected,
    /// The filter without its earliest time.
    filter: Filter,
    top: usize,
    messages: u64,
    on_note: Box<dyn FnMut(&Note) + Send + 'd>,
}

struct Collected {
    /// Whether the captures are being read again. Notes and the timeline need each message only once.
    is_repeating: bool,
    tables: Tables,
    timeline: Option<Timeline>,
    omissions: Option<Omissions>,
}

impl Collected {
    fn event(&mut self, event: &Event<'_>, cluster: &Cluster) {
        self.tables.event(event, cluster);
        if let Some(timeline) = self.timeline.as_mut().filter(|_| !self.is_repeating) {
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
        let mut events = Events::new(catalogue, budget);
        if !filter.topics.is_empty() {
            events.keep_topic_ids();
        }
        Statistics {
            events,
            messages: 0,
            collected: Collected {
                is_repeating: false,
                tables: Tables::new(filter, kinds, top, budget),
                timeline: None,
                omissions,
            },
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

    /// Whether the counts are lower bounds, since messages were missed, truncated or not decrypted.
    pub fn is_lower_bound(&self) -> bool {
        !self.events.cluster().coverage().is_whole(View::CAPTURE)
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
        cluster.doubts().iter().filter(|_| tables.are_scoped()).for_each(&mut self.on_note);
        (tables.finish(cluster), timeline.map(|timeline| timeline.finish(self.top)))
    }
}

impl Sink for Statistics<'_> {
    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        self.messages += 1;
        self.events.message(message, names, true, &mut |event, cluster| self.collected.event(event, cluster));
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        if !self.collected.is_repeating {
            (self.on_note)(note);
        }
        Ok(())
    }

    fn skip(&mut self, message: &Message<'_>, names: &TopicNames) {
        self.messages += 1;
        // Members and lag are those at the end of the selected time.
        if self.filter.wants_time(message.first.time) {
            self.events
                .message(message, names, false, &mut |event, cluster| self.collected.event(event, cluster));
        }
    }

    fn reread(&mut self, step: Reread) -> bool {
        let Collected { is_repeating, tables, omissions, .. } = &mut self.collected;
        match step {
            // The messages of an earlier reader would not come again.
            Reread::Offer { messages, .. } if messages != self.messages || !tables.are_scoped() => {
                return false;
            }
            Reread::Rewound => {
                self.messages = 0;
                tables.restart();
                omissions.iter_mut().for_each(Omissions::restart);
            }
            _ => {}
        }
        *is_repeating = self.events.reread(step);
        *is_repeating
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        let mut is_normal = note.is_regular_tls();
        self.events.note(note, &mut |event, cluster| {
            is_normal |=
                matches!(event, Event::Completed(exchange, _) if exchange.is_waiting(cluster.times()));
            self.collected.event(event, cluster);
        });
        !is_normal
    }

    fn see_gap(&mut self, gap: &Gap) {
        self.events.gap(gap);
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        self.events.closed(connection, &mut |event, cluster| self.collected.event(event, cluster));
    }

    fn skip_closed(&mut self, connection: &ClosedConnection) {
        self.events.closed(connection, &mut |_, _| {});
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
