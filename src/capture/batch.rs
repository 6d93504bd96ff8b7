//! What a session reports, in memory, so that another thread can process it.
//!
//! A [`Recorder`] is the output of a session and fills a [`Batch`]. A [`Replay`] passes the same to another
//! output, in the same order. Summaries are only made there. Both reuse their memory, so that a message takes
//! no allocation.

mod omitted;

use std::ops::Range;
use std::sync::Arc;

use super::tcp::{Opening, PacketRef};
use super::{
    CaptureNote, ClosedConnection, Endpoint, Gap, Identity, Latency, Message, RequestInfo, Segment,
    SessionSink, Side, Sink, Summary, TopicNames,
};
use crate::protocol::codec::text;
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::layout::{Layout, Node};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Diagnostic, Limits, ReadAs, Tree};
use omitted::Restored;

/// The number of bytes that are copied of any frame, and for each of its nodes. The work of an output grows with the
/// nodes, so more bytes cost more to copy than its thread saves. Such messages are passed on without a batch, while the
/// other thread waits; `MAKE=--busy benches/captures.sh` has many that are large but worth their copy.
const ALWAYS_COPIED: usize = 16 << 10;
const COPIED_PER_NODE: usize = 256;
/// The maximum numbers of bytes and of nodes of a message in a batch, which bound its memory.
const MAX_COPIED: usize = 512 << 10;
const MAX_NODES: usize = 32 << 10;
/// The maximum length of a frame with the records that are not copied.
const MAX_FRAME: usize = 1 << 20;
/// A batch is full if its messages take this number of bytes, or if it has this number of events.
const BYTES: usize = 64 << 10;
const EVENTS: usize = 512;

/// A part of what a session reports.
#[derive(Default)]
pub struct Batch {
    events: Vec<Event>,
    messages: Vec<Recorded>,
    /// The identities of those that are not requests.
    identities: Vec<Identity<RequestInfo>>,
    details: Vec<Details>,
    segments: Vec<Segment<'static>>,
    // Those of all messages:
    frames: Vec<u8>,
    nodes: Vec<Node>,
    diagnostics: Vec<Diagnostic>,
}

/// What happened. Messages and segments are in lists of their own.
enum Event {
    Message,
    Segment,
    /// The trees of the next messages refer to these layouts. They were decoded with these limits.
    Layouts(Box<(Vec<Arc<Layout>>, Limits)>),
    Connection(u64, Box<Opening>),
    Gap(Box<Gap>),
    Closed(Box<ClosedConnection>),
    Note(Box<CaptureNote>),
}

/// A message. Of its frame, its nodes, its diagnostics, and the client id and the group of its request, it has the lengths. Reading
/// it in another thread takes time for each byte, so it is small.
struct Recorded {
    number: u64,
    connection: u64,
    from: Endpoint,
    to: Endpoint,
    direction: Direction,
    is_encrypted: bool,
    may_be_encrypted: bool,
    is_request: bool,
    has_details: bool,
    frame: u32,
    /// The number of its bytes that were copied.
    copied: u32,
    nodes: u32,
    diagnostics: u32,
    client_id: Option<u32>,
    /// The group of its request, if the kept summary has nothing else. Otherwise 0.
    group: u32,
    last: PacketRef,
    heading: Heading,
}

/// The rest of a message. It follows from the others for a complete message in one packet.
struct Details {
    first: PacketRef,
    other_packets: Box<[Range<u64>]>,
    sized: bool,
    /// The input, if it is longer than the frame.
    input: Option<Box<[u8]>>,
    size: u64,
    missing: u64,
    not_kept: u64,
    interrupted_by: Option<Side>,
    is_unfinished: bool,
    is_unsolicited: bool,
    proxied_client: Option<Endpoint>,
    response_to: Option<u64>,
    latency: Option<Latency>,
    read_as: ReadAs,
    mask: Option<Box<[Range<usize>]>>,
}

impl Details {
    fn of(message: &Message<'_>) -> Details {
        Details {
            first: message.first,
            other_packets: message.other_packets.into(),
            sized: message.frame.sized,
            input: (message.input.len() > message.frame.bytes.len()).then(|| message.input.into()),
            size: message.size,
            missing: message.missing,
            not_kept: message.not_kept,
            interrupted_by: message.interrupted_by,
            is_unfinished: message.is_unfinished,
            is_unsolicited: message.is_unsolicited,
            proxied_client: message.proxied_client,
            response_to: message.response_to,
            latency: message.latency,
            read_as: message.tree.read_as.clone(),
            mask: message.tree.mask.clone(),
        }
    }

    /// Whether they are those of a complete message in one packet.
    #[inline]
    fn are_usual(message: &Message<'_>) -> bool {
        let is_known = matches!(
            (message.identity, &message.tree.read_as),
            (Identity::Request, ReadAs::Request) | (Identity::Response(_), ReadAs::Response { .. })
        );
        is_known
            && message.first.number == message.last.number
            && message.other_packets.is_empty()
            && message.size == message.frame.bytes.len() as u64
            && message.frame.sized
            && message.interrupted_by.is_none()
            && !message.is_unfinished
            && !message.is_unsolicited
            && message.proxied_client.is_none()
            && message.tree.mask.is_none()
    }

    /// Those of a complete message in one packet.
    #[inline]
    fn usual(frame: usize, last: PacketRef, identity: &Identity<RequestInfo>) -> Details {
        let request = match identity {
            Identity::Response(request) => Some(request),
            _ => None,
        };
        Details {
            first: last,
            other_packets: Box::default(),
            sized: true,
            input: None,
            size: frame as u64,
            missing: 0,
            not_kept: 0,
            interrupted_by: None,
            is_unfinished: false,
            is_unsolicited: false,
            proxied_client: None,
            response_to: request.map(|request| request.number),
            latency: Latency::between(request.and_then(|request| request.end), last, last),
            read_as: request.map_or(ReadAs::Request, |request| ReadAs::Response {
                asked: (request.api_key, request.api_version),
                enveloped: request.enveloped,
            }),
            mask: None,
        }
    }
}

impl Batch {
    /// Whether it is large enough to pass it on.
    #[inline]
    pub fn is_full(&self) -> bool {
        let nodes = self.nodes.len() * size_of::<Node>();
        self.events.len() >= EVENTS || self.frames.len() + nodes >= BYTES
    }

    /// Removes everything, and keeps the memory.
    pub fn clear(&mut self) {
        let Batch { events, messages, identities, details, segments, frames, nodes, diagnostics } = self;
        events.clear();
        messages.clear();
        identities.clear();
        details.clear();
        segments.clear();
        frames.clear();
        nodes.clear();
        diagnostics.clear();
    }

    #[inline]
    fn add(&mut self, message: &Message<'_>, omits_records: bool) {
        let (tree, before) = (&*message.tree, self.frames.len());
        match omits_records {
            true => omitted::copy(message.frame.bytes, tree, &mut self.frames),
            false => self.frames.extend_from_slice(message.frame.bytes),
        }
        let copied = self.frames.len() - before;
        let (mut client_id, mut group) = (None, "");
        match message.identity {
            Identity::Request => {}
            Identity::Response(request) => {
                // Threads that count the references to the same texts would slow each other down.
                client_id = request.info.client_id.as_deref();
                let kept = request.info.summary.as_ref();
                group = kept.and_then(|summary| summary.only_group()).unwrap_or_default();
                let summary = kept.filter(|_| group.is_empty()).cloned();
                let info = RequestInfo { summary, ..RequestInfo::default() };
                self.identities.push(Identity::Response(request.with(info)));
            }
            other => {
                client_id = message.client_id;
                self.identities.push(other.clone());
            }
        }
        self.frames.extend_from_slice(client_id.unwrap_or_default().as_bytes());
        self.frames.extend_from_slice(group.as_bytes());
        self.nodes.extend_from_slice(&tree.nodes);
        if !tree.diagnostics.is_empty() {
            self.diagnostics.extend_from_slice(&tree.diagnostics);
        }
        let (frame, has_details) = (message.frame.bytes.len(), !Details::are_usual(message));
        if has_details {
            self.details.push(Details::of(message));
        }
        self.messages.push(Recorded {
            number: message.number,
            connection: message.connection,
            from: message.from,
            to: message.to,
            direction: message.direction,
            is_encrypted: message.is_encrypted,
            may_be_encrypted: message.may_be_encrypted,
            is_request: matches!(message.identity, Identity::Request),
            has_details,
            frame: frame as u32,
            copied: copied as u32,
            diagnostics: tree.diagnostics.len() as u32,
            client_id: client_id.map(|id| id.len() as u32),
            group: group.len() as u32,
            nodes: tree.nodes.len() as u32,
            last: message.last,
            heading: message.heading.clone(),
        });
        self.events.push(Event::Message);
    }
}

/// Records what a session reports. Of the data about the request of a response, the client id is only kept as that of
/// the [`Message`].
#[derive(Default)]
pub struct Recorder {
    /// The batch to which it is added. Others can be put in its place.
    pub batch: Batch,
    /// Identifies the session's layouts that the batches have.
    layouts_id: u64,
    omits_records: bool,
}

impl Recorder {
    /// Creates a recorder with an empty batch. `omits_records` is whether the output does not need the records that
    /// were not decoded. They can then be zeros in the frames that it receives.
    pub fn new(omits_records: bool) -> Recorder {
        Recorder { omits_records, ..Recorder::default() }
    }

    /// Whether a message can be recorded. Those with many bytes for their nodes cannot.
    #[inline]
    pub fn can_record(&self, frame: Frame<'_>, tree: &Tree) -> bool {
        let limit = tree.nodes.len().saturating_mul(COPIED_PER_NODE).clamp(ALWAYS_COPIED, MAX_COPIED);
        let is_short = frame.bytes.len() <= limit || self.omits_enough(frame, tree, limit);
        is_short && tree.nodes.len() <= MAX_NODES && tree.is_complete()
    }

    /// Whether a large frame has at most `limit` bytes without its records.
    #[inline(never)]
    fn omits_enough(&self, frame: Frame<'_>, tree: &Tree, limit: usize) -> bool {
        self.omits_records
            && frame.bytes.len() <= MAX_FRAME
            && tree.nodes.len() <= MAX_NODES
            && omitted::length(frame.bytes, tree) <= limit
    }
}

impl Sink for Recorder {
    #[inline]
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> std::io::Result<()> {
        if self.layouts_id != message.tree.layouts_id() {
            self.layouts_id = message.tree.layouts_id();
            let layouts = (message.tree.layouts.clone(), *message.tree.limits());
            self.batch.events.push(Event::Layouts(Box::new(layouts)));
        }
        let omits_records = self.omits_records
            && message.frame.bytes.len() > omitted::MIN_LENGTH
            && message.tree.root_layout().is_none_or(|layout| layout.has_records);
        self.batch.add(message, omits_records);
        Ok(())
    }
}

impl SessionSink for Recorder {
    fn needs_summary(&mut self, _: Frame<'_>, _: &Tree) -> bool {
        false
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        self.batch.events.push(Event::Note(Box::new(note.clone())));
        true
    }

    fn connection(&mut self, number: u64, opening: &Opening) {
        self.batch.events.push(Event::Connection(number, Box::new(*opening)));
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        self.batch.events.push(Event::Closed(Box::new(connection.clone())));
    }

    fn see_gap(&mut self, gap: &Gap) {
        self.batch.events.push(Event::Gap(Box::new(*gap)));
    }

    /// Records a segment without its data.
    #[inline]
    fn see_segment(&mut self, segment: &Segment<'_>) {
        self.batch.segments.push(segment.with_payload(&[]));
        self.batch.events.push(Event::Segment);
    }
}

/// Passes recorded messages and notes to an output.
pub struct Replay {
    tree: Tree,
    summary: Summary,
    restored: Restored,
    /// For the summaries of requests that only have a group.
    request_summary: Option<Arc<Summary>>,
    /// The same names as the session had at each message.
    names: TopicNames,
}

impl Replay {
    /// Creates a replay of a whole session. `names` has the memory limit of the session's
    /// [topic names](super::Settings::topic_names).
    pub fn new(names: TopicNames) -> Replay {
        Replay {
            tree: Tree::new(),
            summary: Summary::default(),
            restored: Restored::default(),
            request_summary: None,
            names,
        }
    }

    /// Passes on everything in a batch, or until `is_over`.
    pub fn batch<O: SessionSink + ?Sized>(
        &mut self,
        batch: &mut Batch,
        output: &mut O,
        is_over: impl Fn(&O) -> bool,
    ) {
        let Batch { events, messages, identities, details, segments, frames, nodes, diagnostics } = batch;
        let (mut messages, mut segments) = (messages.iter(), segments.iter());
        let (mut request, mut identities, mut details) =
            (Identity::Request, identities.iter_mut(), details.drain(..));
        let mut frames = &frames[..];
        let mut nodes = &nodes[..];
        let mut diagnostics = diagnostics.drain(..);
        for event in events {
            match event {
                Event::Message => {
                    let Some(message) = messages.next() else { return };
                    let copied = take(&mut frames, message.copied);
                    let client_id = message.client_id.map(|length| take(&mut frames, length));
                    let group = take(&mut frames, message.group);
                    let own = if message.is_request { None } else { identities.next() };
                    let identity = own.unwrap_or(&mut request);
                    if let (Some(group), Identity::Response(request)) = (text::utf8(group), &mut *identity)
                        && !group.is_empty()
                    {
                        request.info.summary = Some(self.summary_with(group));
                    }
                    let own = if message.has_details { details.next() } else { None };
                    let length = message.frame as usize;
                    let details = own.unwrap_or_else(|| Details::usual(length, message.last, identity));
                    let diagnostics = diagnostics.by_ref().take(message.diagnostics as usize);
                    self.tree.restore(details.read_as.clone(), diagnostics);
                    self.tree.mask.clone_from(&details.mask);
                    self.tree.nodes.extend_from_slice(take(&mut nodes, message.nodes));
                    let client_id = client_id.and_then(text::utf8);
                    if copied.len() == length {
                        self.message(message, identity, &details, (copied, client_id), output);
                    } else {
                        let mut restored = std::mem::take(&mut self.restored);
                        let frame = restored.frame(copied, length, &self.tree);
                        self.message(message, identity, &details, (frame, client_id), output);
                        self.restored = restored;
                    }
                    if message.group > 0
                        && let Identity::Response(request) = identity
                    {
                        self.request_summary = request.info.summary.take();
                    }
                }
                Event::Segment => segments.next().into_iter().for_each(|segment| output.see_segment(segment)),
                Event::Layouts(decoded) => {
                    self.tree.swap_layouts(&mut decoded.0);
                    self.tree.limits = decoded.1;
                }
                Event::Connection(number, opening) => output.connection(*number, opening),
                Event::Gap(gap) => output.see_gap(gap),
                Event::Closed(connection) => output.see_closed(connection),
                Event::Note(note) => _ = output.see_note(note),
            }
            if is_over(output) {
                return;
            }
        }
    }

    /// The summary of a request that only names a group. Memory is only allocated if the output has kept the last one.
    #[inline]
    fn summary_with(&mut self, group: &str) -> Arc<Summary> {
        let mut summary = self.request_summary.take().unwrap_or_default();
        match Arc::get_mut(&mut summary) {
            Some(summary) => summary.set_group(group),
            None => {
                let mut own = Summary::default();
                own.set_group(group);
                summary = Arc::new(own);
            }
        }
        summary
    }

    /// Passes on a message whose tree has been restored. `client_id` is that of a message without an own one.
    #[inline]
    fn message<O: SessionSink + ?Sized>(
        &mut self,
        message: &Recorded,
        identity: &Identity<RequestInfo>,
        details: &Details,
        (frame, client_id): (&[u8], Option<&str>),
        output: &mut O,
    ) {
        let Replay { tree, summary, names, .. } = self;
        let (frame, data) = (Frame { bytes: frame, sized: details.sized }, tree.data(frame));
        names.learn_from_message(tree, data);
        summary.take(tree, data, names);
        summary.drop_doubtful_error(identity);
        let mut message = Message {
            number: message.number,
            connection: message.connection,
            from: message.from,
            to: message.to,
            direction: message.direction,
            first: details.first,
            last: message.last,
            other_packets: &details.other_packets,
            files: &[],
            frame,
            input: details.input.as_deref().unwrap_or(frame.bytes),
            size: details.size,
            missing: details.missing,
            not_kept: details.not_kept,
            interrupted_by: details.interrupted_by,
            is_unfinished: details.is_unfinished,
            heading: &message.heading,
            identity,
            response_to: details.response_to,
            is_unsolicited: details.is_unsolicited,
            proxied_client: details.proxied_client,
            is_encrypted: message.is_encrypted,
            may_be_encrypted: message.may_be_encrypted,
            client_id: message.heading.client_id(frame).or(client_id),
            latency: details.latency,
            was_malformed: None,
            other_half: None,
            first_leg: None,
            tree,
            summary,
        };
        _ = output.message(&mut message, names);
    }

    /// Passes on a message that was not recorded. All earlier ones must have been passed on.
    pub fn unrecorded<O: SessionSink + ?Sized>(
        &mut self,
        message: &mut Message<'_>,
        names: &TopicNames,
        output: &mut O,
    ) {
        self.names.follow(names, message.tree, message.tree.data(message.frame.bytes));
        _ = output.message(message, names);
    }
}

/// Removes the first elements of a slice and returns them.
#[inline]
fn take<'s, T>(rest: &mut &'s [T], count: u32) -> &'s [T] {
    let (taken, other) = rest.split_at(count as usize);
    *rest = other;
    taken
}
