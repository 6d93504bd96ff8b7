//! What a session reports, in memory, so that another thread can process it.
//!
//! A [`Recorder`] is the output of a session and fills a [`Batch`]. A [`Replay`] passes the same to another
//! output, in the same order. Summaries are only made there. Both reuse their memory, so that a message takes
//! no allocation.

mod omitted;

use std::ops::Range;
use std::sync::Arc;

use super::tcp::Opening;
use super::{
    CaptureNote, ClosedConnection, Gap, Identity, Message, MessageFacts, RequestInfo, Segment, Sink, Summary,
    TopicNames,
};
use crate::protocol::codec::text;
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::layout::{Layout, Node};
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

/// A message. Of its frame, its nodes, its diagnostics, and the client id and the group of its request, it has the lengths.
struct Recorded {
    facts: MessageFacts,
    heading: Heading,
    read_as: ReadAs,
    is_request: bool,
    is_sized: bool,
    frame: u32,
    /// The number of its bytes that were copied.
    copied: u32,
    nodes: u32,
    diagnostics: u32,
    client_id: Option<u32>,
    /// The group of its request, if the kept summary has nothing else. Otherwise 0.
    group: u32,
    rare: Option<Box<RareParts>>,
}

/// The parts that a well-formed message in one packet lacks. They are kept apart, since reading a message in another
/// thread takes time for each byte.
struct RareParts {
    other_packets: Box<[Range<u64>]>,
    /// The input, if it is longer than the frame.
    input: Option<Box<[u8]>>,
    mask: Option<Box<[Range<usize>]>>,
}

impl RareParts {
    #[inline]
    fn of(message: &Message<'_>) -> Option<Box<RareParts>> {
        let has_more_input = message.input.len() > message.frame.bytes.len();
        if message.other_packets.is_empty() && !has_more_input && message.tree.mask.is_none() {
            return None;
        }
        Some(Box::new(RareParts {
            other_packets: message.other_packets.into(),
            input: has_more_input.then(|| message.input.into()),
            mask: message.tree.mask.clone(),
        }))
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
        let Batch { events, messages, identities, segments, frames, nodes, diagnostics } = self;
        events.clear();
        messages.clear();
        identities.clear();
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
        self.messages.push(Recorded {
            facts: MessageFacts::of(message),
            heading: message.heading.clone(),
            read_as: tree.read_as.clone(),
            is_request: matches!(message.identity, Identity::Request),
            is_sized: message.frame.sized,
            frame: message.frame.bytes.len() as u32,
            copied: copied as u32,
            diagnostics: tree.diagnostics.len() as u32,
            client_id: client_id.map(|id| id.len() as u32),
            group: group.len() as u32,
            nodes: tree.nodes.len() as u32,
            rare: RareParts::of(message),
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
    pub fn batch<O: Sink + ?Sized>(
        &mut self,
        batch: &mut Batch,
        output: &mut O,
        is_over: impl Fn(&O) -> bool,
    ) {
        let Batch { events, messages, identities, segments, frames, nodes, diagnostics } = batch;
        let (mut messages, mut segments) = (messages.iter(), segments.iter());
        let mut request = Identity::Request;
        let mut identities = identities.iter_mut();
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
                    let length = message.frame as usize;
                    let diagnostics = diagnostics.by_ref().take(message.diagnostics as usize);
                    self.tree.restore(message.read_as.clone(), diagnostics);
                    self.tree.mask = message.rare.as_ref().and_then(|rare| rare.mask.clone());
                    self.tree.nodes.extend_from_slice(take(&mut nodes, message.nodes));
                    let client_id = client_id.and_then(text::utf8);
                    if copied.len() == length {
                        self.message(message, identity, (copied, client_id), output);
                    } else {
                        let mut restored = std::mem::take(&mut self.restored);
                        let frame = restored.frame(copied, length, &self.tree);
                        self.message(message, identity, (frame, client_id), output);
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
    fn message<O: Sink + ?Sized>(
        &mut self,
        message: &Recorded,
        identity: &Identity<RequestInfo>,
        (frame, client_id): (&[u8], Option<&str>),
        output: &mut O,
    ) {
        let Replay { tree, summary, names, .. } = self;
        let (frame, data) = (Frame { bytes: frame, sized: message.is_sized }, tree.data(frame));
        names.learn_from_message(tree, data);
        summary.take(tree, data, names);
        summary.drop_doubtful_error(identity);
        let rare = message.rare.as_deref();
        let mut message = Message {
            other_packets: rare.map_or(&[], |rare| &rare.other_packets),
            input: rare.and_then(|rare| rare.input.as_deref()).unwrap_or(frame.bytes),
            client_id: message.heading.client_id(frame).or(client_id),
            ..message.facts.message(&message.heading, identity, summary, frame, tree)
        };
        _ = output.message(&mut message, names);
    }

    /// Passes on a message that was not recorded. All earlier ones must have been passed on.
    pub fn unrecorded<O: Sink + ?Sized>(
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
