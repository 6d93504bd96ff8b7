//! Sessions: from the packets of a capture to messages and notes, in order of their last bytes.
//!
//! A [`Session`] passes each segment to TCP reassembly. What comes out of that takes these steps:
//!
//! | Step | Modules | Job |
//! |---|---|---|
//! | streams | `streams`, `tls`, `tls_servers`, `gaps` | receives data and gaps, and decrypts TLS |
//! | recognition | `recognition` | buffers data until it is known to be Kafka, and which side is the client |
//! | order | `event_queue`, `events` | holds later events back meanwhile, so that messages keep their order |
//! | frames | `frames`, `responses` | receives frames, and lets early responses wait for their requests |
//! | messages | `messages`, `decoding`, `rules` | decodes, pairs and checks each message, and passes it on |
//! | end | `closing` | reports what is left of a connection |
//!
//! The usual segment is exactly one message, and goes from the first step to that of messages (`whole_messages`). All
//! steps share one [`SessionState`], which `memory` keeps within the budget.

mod closing;
mod connections;
mod decoding;
mod event_queue;
mod events;
mod frames;
mod gaps;
mod memory;
mod messages;
mod recognition;
mod responses;
mod rules;
mod settings;
mod splitting;
mod state;
mod streams;
#[cfg(test)]
mod tests;
mod tls;
mod tls_servers;
mod whole_messages;

pub use settings::{KeptSummaries, Settings};

use self::event_queue::Wait;
use self::state::SessionState;
use self::streams::StreamHandler;
use super::dropped::Dropped;
use super::file::Packet;
use super::layers::LayerNote;
use super::other_traffic::OtherTraffic;
use super::points::EarlyEnds;
use super::tcp::{Key, Limits as TcpLimits, Tcp};
use super::{CaptureNote, Gap, Layers, MarkedOmission, Missing, Period, Segment, Sink, TopicNames};
use crate::protocol::layout::Catalogue;
use crate::support::budget::Share;

/// The state of reading a capture.
pub struct Session<'c> {
    layers: Layers,
    tcp: Tcp,
    state: SessionState<'c>,
}

impl<'c> Session<'c> {
    /// Creates a session.
    pub fn new(catalogue: &'c Catalogue, settings: Settings) -> Session<'c> {
        let mut tcp = Tcp::new(TcpLimits::within(settings.budget.limit(Share::Connections)));
        tcp.short_cuts = settings.short_cuts;
        Session { layers: Layers::new(), tcp, state: SessionState::new(catalogue, settings) }
    }

    /// Processes the next packet.
    pub fn packet(&mut self, packet: &Packet<'_>, output: &mut dyn Sink) {
        self.advance_to(packet.number.max(self.state.progress.read + 1));
        let mut handler = StreamHandler { state: &mut self.state, output };
        match self.layers.segment(packet) {
            Ok(Some(segment)) => {
                handler.segment(&segment, &mut self.tcp);
                self.after_segment(output);
            }
            Ok(None) => {}
            Err(note) => handler.report(CaptureNote::Layer(note)),
        }
        if self.layers.has_notes() {
            for note in self.layers.take_notes() {
                StreamHandler { state: &mut self.state, output }.report(CaptureNote::Layer(note));
            }
        }
    }

    /// Processes the next TCP segment. With [`Session::layer_note`] and [`Session::advance_to`], this is an
    /// alternative to [`Session::packet`] for callers that have their own [`Layers`], for example in another
    /// thread.
    pub fn segment(&mut self, segment: &Segment<'_>, output: &mut dyn Sink) {
        self.advance_to(segment.packet);
        StreamHandler { state: &mut self.state, output }.segment(segment, &mut self.tcp);
        self.after_segment(output);
    }

    /// Processes a note of [`Layers`]. `packet` is the number of the packet that was read last.
    pub(crate) fn layer_note(&mut self, packet: u64, note: LayerNote, output: &mut dyn Sink) {
        self.advance_to(packet);
        StreamHandler { state: &mut self.state, output }.report(CaptureNote::Layer(note));
    }

    /// Skips the packets up to this number, since they have no segments.
    #[inline]
    pub(crate) fn advance_to(&mut self, packet: u64) {
        self.state.progress.read = packet;
        if self.state.waits.events.is_empty() {
            self.state.progress.processed = packet;
        }
    }

    #[inline]
    fn after_segment(&mut self, output: &mut dyn Sink) {
        if !self.state.waits.responses.is_empty() && self.state.waits.events.is_empty() {
            self.state.release_overdue(output);
        }
        self.limit_memory(output);
    }

    /// Processes all events that wait for missing data, or for other connections to be recognized. To be called
    /// when a live capture pauses.
    pub fn pause(&mut self, output: &mut dyn Sink) {
        let mut handler = StreamHandler { state: &mut self.state, output };
        self.tcp.skip_missed(&mut handler);
        handler.process_events(Wait::No);
    }

    /// Whether events are waiting that [`Session::pause`] would process.
    pub(crate) fn is_waiting(&self) -> bool {
        !self.state.waits.events.is_empty()
    }

    /// Sets the flows that were not recorded to the end. To be called before [`Session::finish`].
    pub(crate) fn set_early_ends(&mut self, ends: EarlyEnds) {
        self.state.flaws.early_ends = ends;
    }

    /// Processes a time that no file covers.
    pub(crate) fn interrupt(&mut self, period: Period, output: &mut dyn Sink) {
        self.state.flaws.missing.add_interruption(period);
        output.see_gap(&Gap::Blackout(period));
    }

    /// The times of the first and of the last segment so far.
    pub(crate) fn times(&self) -> Option<Period> {
        self.state.progress.times
    }

    /// Processes what the last segment says about the messages that a partial copy omits.
    pub(crate) fn omit(&mut self, marked: &MarkedOmission, output: &mut dyn Sink) {
        if let Some(connection) = self.tcp.id_of(&Key::between(&marked.client, &marked.broker)) {
            self.state.omit(connection, marked, output);
        }
    }

    /// Adds the packets without TCP that the caller's [`Layers`] have counted.
    pub(crate) fn add_other_traffic(&mut self, traffic: OtherTraffic) {
        self.state.other_traffic.append(traffic);
    }

    /// What a capture without messages has instead, if anything.
    pub(crate) fn other_traffic(&self) -> Option<String> {
        self.state.other_traffic.phrase()
    }

    /// What the capture lacks so far.
    pub(crate) fn missing(&self) -> Missing {
        self.state.missing()
    }

    /// Processes the end of the capture.
    pub fn finish(&mut self, output: &mut dyn Sink) {
        self.layers.finish();
        self.state.progress.is_at_end = true;
        let mut handler = StreamHandler { state: &mut self.state, output };
        for note in self.layers.take_notes() {
            handler.report(CaptureNote::Layer(note));
        }
        self.tcp.finish(&mut handler);
        handler.process_events(Wait::No);
        if let Some(note) = self.state.translations.take_note() {
            output.see_note(&note);
        }
        let dropped = Dropped { names: self.state.current.names.forgotten(), ..self.state.memory.dropped };
        if !dropped.is_nothing() {
            output.see_note(&CaptureNote::Dropped(dropped));
        }
        if self.state.foreign_connections > 0 {
            output.see_note(&CaptureNote::ForeignConnections {
                connections: self.state.foreign_connections,
                messages: self.state.current.count,
                is_limited: self.state.first_requests.is_limited,
            });
        }
    }

    /// The names of the topic ids so far.
    pub(crate) fn topic_names(&self) -> &TopicNames {
        &self.state.current.names
    }

    /// The number of messages so far.
    pub fn messages(&self) -> u64 {
        self.state.current.count
    }
}
