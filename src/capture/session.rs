//! Sessions: from the packets of a capture to messages and notes, in order of their last bytes.

mod connections;
mod event_queue;
mod events;
mod frames;
mod gaps;
mod memory;
mod messages;
mod recognition;
mod rules;
#[cfg(test)]
mod tests;
mod tls;
mod whole_messages;

use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};

use self::connections::Connections;
use self::event_queue::{Event, EventQueue, Queued, Wait};
use self::frames::FrameHandler;
use self::recognition::Reason;
use super::Sink;
use super::brokers::Brokers;
use super::connection::{Connection, SuspendedConnection};
use super::dropped::Dropped;
use super::file::Packet;
use super::framing::{FrameLimits, Framer, are_frames};
use super::layers::LayerNote;
use super::nat::Translations;
use super::note::CaptureNote;
use super::rules::offers::Offers;
use super::rules::partitions::Partitions;
use super::silences::Silences;
use super::tcp::{
    Beginning, CloseReason, ConnectionId, EndFlag, Flow, GapReason, Limits as TcpLimits, Opening, PacketRef,
    Receiver, StreamPosition, Tcp, TcpNote,
};
use super::tls::Decryption;
use super::{
    ConnectFailure, ConversationRule, Endpoint, Layers, Message, Segment, Stretch, Summary, Time, TopicNames,
};
use crate::input::made_up::TlsMark;
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::{Limits, Tree};
use crate::support::budget::{Budget, Share};

/// The settings of a session.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The limits for decoding a message.
    pub limits: Limits,
    /// Ports whose connections are always treated as Kafka.
    pub ports: Vec<u16>,
    /// The requests whose summaries are kept until their responses arrive.
    pub kept_summaries: KeptSummaries,
    /// The memory budget. If the connections exceed their share, data of those idle for longest is dropped, which is
    /// reported to the budget.
    pub budget: Budget,
    /// Whether the usual segments skip most steps of reassembly and framing. The results are the same.
    pub short_cuts: bool,
}

/// The requests whose summaries a session keeps until their responses arrive.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum KeptSummaries {
    /// None.
    #[default]
    None,
    /// Those of APIs whose requests can name a group. Most of their responses do not. The summary need not have more
    /// than the groups.
    Groups,
    /// All.
    All,
}

impl Default for Settings {
    fn default() -> Settings {
        let kept_summaries = KeptSummaries::None;
        Settings {
            limits: Limits::default(),
            ports: Vec::new(),
            kept_summaries,
            budget: Budget::default(),
            short_cuts: true,
        }
    }
}

impl Settings {
    /// An empty list of topic names with the memory limit that sessions have for it.
    pub fn topic_names(&self) -> TopicNames {
        TopicNames::within(&self.budget)
    }
}

/// The time after which a client repeats its SYN, in nanoseconds.
const SYN_TIMEOUT: i64 = 1_000_000_000;
/// The number of connections from which on they get small buffers.
const MANY_CONNECTIONS: usize = 64;

/// The state of reading a capture.
pub struct Session<'c> {
    layers: Layers,
    tcp: Tcp,
    /// The memory for connections from which on idle ones are suspended, in bytes.
    suspend_at: usize,
    messages: Messages<'c>,
}

/// The connections, and the decoder for their messages.
struct Messages<'c> {
    settings: Settings,
    catalogue: &'c Catalogue,
    decoder: Decoder<'c>,
    tree: Tree,
    summary: Summary,
    names: TopicNames,
    connections: Connections<Connection>,
    /// The number of messages.
    number: u64,
    /// Known endpoints of brokers.
    brokers: Brokers,
    translations: Translations,
    /// The time of the last segment.
    time: Option<Time>,
    /// The time of the last data that was passed to a framer.
    framed: Option<Time>,
    silences: Silences,
    /// Whether the capture tool is known to have missed packets.
    has_missed: bool,
    /// Whether a truncated packet has been reported.
    has_snap_length: bool,
    /// The number of the last packet read.
    read: u64,
    /// The number of the packet up to which events have been processed.
    packets: u64,
    /// Events that wait for a connection to be recognized.
    events: EventQueue,
    /// Connections with deferred responses, and the packet until which they wait.
    response_waits: VecDeque<(u64, ConnectionId)>,
    /// Connections that are not recognized yet: the packet at which a decision is due, the connection, and
    /// the packet since which data is buffered.
    undecided: BTreeSet<(u64, u64, u64)>,
    /// The number of connections that are not Kafka.
    foreign_connections: u64,
    /// The memory for the connections, without that of TCP reassembly, in bytes.
    held: usize,
    dropped: Dropped,
    /// The secrets of TLS sessions, if any were given.
    tls: Option<Box<Decryption>>,
    /// The decoder that verifies possible responses.
    judge: RefCell<(Decoder<'c>, Tree)>,
    offers: Offers,
    partitions: Partitions,
    /// Those of the current message.
    violations: Vec<(ConversationRule, String)>,
}

impl<'c> Session<'c> {
    /// Creates a session.
    pub fn new(catalogue: &'c Catalogue, settings: Settings) -> Session<'c> {
        let (limits, memory) = (settings.limits, settings.budget.bytes());
        let mut tcp = Tcp::new(TcpLimits::within(settings.budget.limit(Share::Connections)));
        tcp.short_cuts = settings.short_cuts;
        let mut decoder = Decoder::new(catalogue);
        decoder.limits = limits;
        let mut judge = Decoder::for_judging(catalogue);
        judge.limits = Limits { records: false, ..limits };
        Session {
            layers: Layers::new(),
            tcp,
            suspend_at: 0,
            messages: Messages {
                names: settings.topic_names(),
                brokers: Brokers::new(&settings.budget),
                offers: Offers::new(&settings.budget),
                partitions: Partitions::new(&settings.budget),
                settings,
                catalogue,
                decoder,
                tree: Tree::for_capture(),
                summary: Summary::default(),
                connections: Connections::new(),
                number: 0,
                translations: Translations::default(),
                time: None,
                framed: None,
                has_missed: false,
                silences: Silences::default(),
                has_snap_length: false,
                read: 0,
                packets: 0,
                events: EventQueue::default(),
                response_waits: VecDeque::new(),
                undecided: BTreeSet::new(),
                foreign_connections: 0,
                held: 0,
                dropped: Dropped { memory, ..Dropped::default() },
                tls: None,
                judge: RefCell::new((judge, Tree::new())),

                violations: Vec::new(),
            },
        }
    }

    /// Processes the next packet.
    pub fn packet(&mut self, packet: &Packet<'_>, output: &mut dyn Sink) {
        self.advance_to(packet.number.max(self.messages.read + 1));
        let mut handler = StreamHandler { messages: &mut self.messages, output };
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
                StreamHandler { messages: &mut self.messages, output }.report(CaptureNote::Layer(note));
            }
        }
    }

    /// Processes the next TCP segment. With [`Session::layer_note`] and [`Session::advance_to`], this is an
    /// alternative to [`Session::packet`] for callers that have their own [`Layers`], for example in another
    /// thread.
    pub fn segment(&mut self, segment: &Segment<'_>, output: &mut dyn Sink) {
        self.advance_to(segment.packet);
        StreamHandler { messages: &mut self.messages, output }.segment(segment, &mut self.tcp);
        self.after_segment(output);
    }

    /// Processes a note of [`Layers`]. `packet` is the number of the packet that was read last.
    pub(crate) fn layer_note(&mut self, packet: u64, note: LayerNote, output: &mut dyn Sink) {
        self.advance_to(packet);
        StreamHandler { messages: &mut self.messages, output }.report(CaptureNote::Layer(note));
    }

    /// Skips the packets up to this number, since they have no segments.
    #[inline]
    pub(crate) fn advance_to(&mut self, packet: u64) {
        self.messages.read = packet;
        if self.messages.events.is_empty() {
            self.messages.packets = packet;
        }
    }

    #[inline]
    fn after_segment(&mut self, output: &mut dyn Sink) {
        if !self.messages.response_waits.is_empty() && self.messages.events.is_empty() {
            self.messages.release_overdue(output);
        }
        self.limit_memory(output);
    }

    /// Processes all events that wait for missing data, or for other connections to be recognized. To be called
    /// when a live capture pauses.
    pub fn pause(&mut self, output: &mut dyn Sink) {
        let mut handler = StreamHandler { messages: &mut self.messages, output };
        self.tcp.skip_missed(&mut handler);
        handler.process_events(Wait::No);
    }

    /// Whether events are waiting that [`Session::pause`] would process.
    pub(crate) fn is_waiting(&self) -> bool {
        !self.messages.events.is_empty()
    }

    /// Processes the end of the capture.
    pub fn finish(&mut self, output: &mut dyn Sink) {
        self.layers.finish();
        let mut handler = StreamHandler { messages: &mut self.messages, output };
        for note in self.layers.take_notes() {
            handler.report(CaptureNote::Layer(note));
        }
        self.tcp.finish(&mut handler);
        handler.process_events(Wait::No);
        if let Some(note) = self.messages.translations.take_note() {
            output.see_note(&note);
        }
        let dropped = Dropped { names: self.messages.names.forgotten(), ..self.messages.dropped };
        if !dropped.is_nothing() {
            output.see_note(&CaptureNote::Dropped(dropped));
        }
        if self.messages.foreign_connections > 0 {
            output.see_note(&CaptureNote::ForeignConnections {
                connections: self.messages.foreign_connections,
                messages: self.messages.number,
            });
        }
    }

    /// The number of messages so far.
    pub fn messages(&self) -> u64 {
        self.messages.number
    }
}

/// Receives the streams of all connections.
struct StreamHandler<'f, 'c> {
    messages: &'f mut Messages<'c>,
    output: &'f mut dyn Sink,
}

impl Receiver for StreamHandler<'_, '_> {
    type Suspended = SuspendedConnection;

    fn open(&mut self, connection: ConnectionId, opening: &Opening) {
        let is_forced = |port: u16| self.messages.settings.ports.contains(&port);
        let mut conn = Connection::new(connection.0, *opening, |end| self.messages.brokers.contains(end));
        if is_forced(opening.to.port) {
            conn.set_client(Flow::Forward, true);
        } else if is_forced(opening.from.port) {
            conn.set_client(Flow::Backward, true);
        }
        self.messages.put(connection, Box::new(conn));
        self.output.connection(connection.0, opening);
    }

    fn resume(&mut self, connection: ConnectionId, from: Endpoint, to: Endpoint, state: SuspendedConnection) {
        self.messages.put(connection, Box::new(Connection::resume(connection.0, from, to, state)));
    }

    fn marked(&mut self, connection: ConnectionId, mark: TlsMark) {
        if let Some(conn) = self.messages.connections.get_mut(connection) {
            conn.mark(mark);
        }
    }

    fn joined(&mut self, connection: ConnectionId, flow: Flow) {
        let packet = self.messages.read;
        self.messages.events.add(Queued { connection, packet, event: Event::Joined(flow) });
    }

    fn begin(&mut self, connection: ConnectionId, flow: Flow, beginning: Beginning) {
        // With few connections, each can keep a buffer for a response of the usual size.
        let limits = match self.messages.connections.len() < MANY_CONNECTIONS {
            true => FrameLimits { reused: 256 << 10, ..FrameLimits::default() },
            false => FrameLimits::for_many(),
        };
        if let Some(mut conn) = self.messages.connections.take(connection) {
            conn.begin(flow, beginning, limits);
            self.messages.put(connection, conn);
        }
    }

    fn data(&mut self, position: StreamPosition, bytes: &[u8], packet: PacketRef) {
        if !self.whole_message(position, bytes, packet) {
            self.partial_data(position, bytes, packet);
        }
    }

    fn gap(&mut self, position: StreamPosition, length: u64, reason: GapReason, mut stretch: Stretch) {
        let Some(mut conn) = self.messages.connections.take(position.connection) else { return };
        stretch.to = self.messages.time.map_or(stretch.to, |now| now.clamp(stretch.from, stretch.to));
        self.stream_gap(&mut conn, position, length, reason, stretch);
        self.messages.put(position.connection, conn);
    }

    fn waiting(&mut self, connection: ConnectionId, flow: Flow, is_waiting: bool) {
        self.set_waiting(connection, flow, is_waiting);
    }

    fn buffered(&mut self, connection: ConnectionId, flow: Flow, bytes: &[u8]) {
        let Some(mut conn) = self.messages.connections.take(connection) else { return };
        self.recognize_beyond_gap(&mut conn, flow, bytes);
        self.messages.put(connection, conn);
    }

    fn unacknowledged(&mut self, connection: ConnectionId, flow: Flow, sent: Time) {
        self.enqueue_event(connection, self.messages.read, Event::Unacknowledged(flow, sent));
    }

    fn not_captured(&mut self, connection: ConnectionId, flow: Flow) {
        self.messages.has_missed = true;
        self.enqueue_event(connection, self.messages.read, Event::NotCaptured(flow, self.messages.time));
    }

    fn is_beginning(&self, data: &[u8]) -> bool {
        are_frames(data)
    }

    fn fin_or_rst(&mut self, connection: ConnectionId, flow: Flow, flag: EndFlag, packet: PacketRef) {
        self.enqueue_event(connection, self.messages.read, Event::FinOrRst(flow, flag, packet));
    }

    fn end(&mut self, position: StreamPosition) {
        self.end_tls(position);
        self.enqueue_event(position.connection, self.messages.read, Event::End(position));
    }

    fn never_established(&mut self, connection: ConnectionId, is_refused: bool) {
        let Some(conn) = self.messages.connections.get_mut(connection) else { return };
        let waited =
            self.messages.time.zip(conn.opening().packet.time).map(|(now, syn)| now.0.saturating_sub(syn.0));
        conn.failure = match is_refused {
            true => Some(ConnectFailure::Refused),
            false => (waited >= Some(SYN_TIMEOUT)).then_some(ConnectFailure::Unanswered),
        };
    }

    fn close(&mut self, connection: ConnectionId, reason: CloseReason) {
        let Some(mut conn) = self.messages.connections.take(connection) else { return };
        self.finish_tls(&mut conn, connection);
        self.conclude(&mut conn, Reason::End);
        self.messages.put(connection, conn);
        self.enqueue_event(connection, self.messages.read, Event::Close(reason));
    }

    fn note(&mut self, connection: ConnectionId, flow: Flow, note: TcpNote, packet: PacketRef) {
        self.enqueue_event(connection, self.messages.read, Event::TcpNote(flow, note, packet));
    }
}

impl StreamHandler<'_, '_> {
    #[inline]
    fn segment(&mut self, segment: &Segment<'_>, tcp: &mut Tcp) {
        self.messages.time = segment.time;
        self.messages.silences.packet(segment.time);
        if segment.snap_length > 0
            && segment.payload.len() < segment.length as usize
            && !std::mem::replace(&mut self.messages.has_snap_length, true)
        {
            self.report(CaptureNote::SnapLength { packet: segment.packet, length: segment.snap_length });
        }
        let translated;
        let segment = match self.messages.translations.original(segment, tcp) {
            // Reassembly ignores the copy, unless the original is missing.
            Some([source, destination]) => {
                translated = Segment { source, destination, ..*segment };
                &translated
            }
            None => {
                self.output.see_segment(segment);
                segment
            }
        };
        let connections = tcp.connections();
        tcp.segment(segment, self);
        if tcp.connections() > connections {
            self.messages.translations.opened(segment);
        }
        if !self.messages.undecided.is_empty() {
            self.decide_overdue();
        }
        if !self.messages.events.is_empty() {
            if self.messages.events.is_half_full() {
                tcp.skip_missed(self);
            }
            self.process_events(Wait::Until(self.messages.read));
        }
    }

    /// Processes data that is not exactly one message.
    #[inline(never)]
    fn partial_data(&mut self, position: StreamPosition, bytes: &[u8], packet: PacketRef) {
        let Some(mut conn) = self.messages.connections.take(position.connection) else { return };
        let bytes = &*conn.read_beginning(position, bytes);
        if !bytes.is_empty() && !self.tls_data(&mut conn, position, bytes, packet) {
            self.plain_data(&mut conn, position, bytes, packet);
        }
        self.messages.put(position.connection, conn);
        if self.messages.events.is_full() {
            self.process_events(Wait::Until(self.messages.read));
        }
    }

    /// Processes data that is not encrypted, or was decrypted.
    fn plain_data(
        &mut self,
        conn: &mut Connection,
        position: StreamPosition,
        bytes: &[u8],
        packet: PacketRef,
    ) {
        if !conn.is_recognized() && self.hold(conn, position, bytes, packet) {
            conn.has_data[position.flow.index()] = true;
        } else if self.messages.events.is_empty() || !conn.wants_data() {
            self.process_data(conn, position, bytes, packet);
        } else {
            let event = Event::Data(position, bytes.into(), packet);
            let (connection, packet) = (position.connection, packet.number);
            self.messages.events.add(Queued { connection, packet, event });
        }
    }

    /// Passes data to the framer of its direction.
    fn feed(&mut self, conn: &mut Connection, flow: Flow, bytes: &[u8], packet: PacketRef) {
        conn.received += bytes.len();
        self.messages.framed = packet.time;
        if conn.has_gap.contains(&true)
            && conn.is_unsure(flow)
            && are_frames(bytes)
            && self.is_message(conn, flow, bytes)
        {
            self.with_framer(conn, flow, |framer, side| framer.realign(side));
        }
        self.with_framer(conn, flow, |framer, side| framer.data(bytes, packet, side));
    }

    fn with_framer(
        &mut self,
        conn: &mut Connection,
        flow: Flow,
        work: impl FnOnce(&mut Framer, &mut FrameHandler<'_, '_>),
    ) {
        let Some(mut framer) = conn.take_framer(flow) else { return };
        let mut frames =
            FrameHandler { messages: &mut *self.messages, output: &mut *self.output, conn: &mut *conn, flow };
        work(&mut framer, &mut frames);
        conn.put_framer(flow, framer);
    }
}
