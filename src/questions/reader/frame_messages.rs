//! Frames outside of captures as messages, for filters and sinks. They belong to one connection without addresses,
//! packets and times.

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::net::Ipv4Addr;
use std::sync::Arc;

use super::name_search::NameSource;
use super::selected::Selection;
use super::{NODES, Outcome, Reader};
use crate::capture::tcp::PacketRef;
use crate::capture::{
    Endpoint, Identity, Message, Note, PendingRequest, RequestInfo, SessionSink, Sink, Summary, TopicNames,
};
use crate::input::conversation::{Reason, Wanted};
use crate::input::frame_stream::FrameStream;
use crate::input::frames::{Frames, Identified, LOST, NO_SIZE, Stated};
use crate::input::titles::Title;
use crate::inspect::matching::response;
use crate::protocol::decode::Decoder;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Limits, Tree};
use crate::questions::query::Basis;
use crate::support::budget::{Budget, Share};

/// An estimate of the memory for a request that waits for its response, in bytes.
const REQUEST: usize = 512;

/// An input with frames, of which only the start may have been read.
pub struct FrameInput {
    /// The name for messages.
    pub name: String,
    /// The bytes read so far.
    pub begun: Vec<u8>,
    /// The rest of the input.
    pub rest: Box<dyn Read>,
    /// The titles of its frames, if it is annotated text.
    pub titles: Vec<Title>,
    /// The offsets at which its lines end, if it is text.
    pub line_ends: Vec<usize>,
}

impl FrameInput {
    /// An input that is in memory.
    pub fn new(name: String, bytes: Vec<u8>) -> FrameInput {
        FrameInput {
            name,
            begun: bytes,
            rest: Box::new(io::empty()),
            titles: Vec::new(),
            line_ends: Vec::new(),
        }
    }

    /// Returns its name and its frames.
    pub fn open(self, budget: &Budget) -> (String, FrameStream<Box<dyn Read>>) {
        (
            self.name,
            FrameStream::new(self.begun, self.rest)
                .with_budget(budget)
                .with_titles(self.titles)
                .with_line_ends(self.line_ends),
        )
    }
}

/// Converts frames to messages, in order.
pub struct FrameMessages {
    number: u64,
    /// The requests without a response, by their numbers.
    requests: BTreeMap<u64, PendingRequest<RequestInfo>>,
    max_requests: usize,
    /// The number of the last request that had to make room.
    dropped_until: u64,
    budget: Budget,
    names: TopicNames,
    summary: Summary,
    identity: Identity<RequestInfo>,
    client_id: Option<Arc<str>>,
}

impl FrameMessages {
    /// Starts before the first frame.
    pub fn new(budget: &Budget) -> FrameMessages {
        FrameMessages {
            number: 0,
            requests: BTreeMap::new(),
            max_requests: budget.limit(Share::Tables) / 4 / REQUEST,
            dropped_until: 0,
            budget: budget.clone(),
            names: TopicNames::within(budget),
            summary: Summary::default(),
            identity: Identity::Unidentified,
            client_id: None,
        }
    }

    /// Learns the names of topic ids beforehand from the parts of the inputs that are in memory. Each is given by its
    /// bytes and the ends of its lines.
    pub fn look_up_names<'i>(
        &mut self,
        catalogue: &Catalogue,
        mut conversation: Frames,
        inputs: impl Iterator<Item = (&'i [u8], &'i [usize])>,
    ) {
        let mut decoder = Decoder::new(catalogue);
        let mut tree = Tree::new();
        decoder.limits = Limits { records: false, rules: false, nodes: NODES, ..decoder.limits };
        for (bytes, line_ends) in inputs {
            let mut stream = FrameStream::new(bytes.to_vec(), io::empty()).with_line_ends(line_ends.to_vec());
            while let Ok(Some((found, _))) = conversation.read(&mut stream, &mut decoder, &mut tree) {
                self.learn(&tree, found.frame.bytes);
            }
        }
    }

    /// Learns the names of topic ids from a frame that is not needed as a message.
    pub fn learn(&mut self, tree: &Tree, frame: &[u8]) {
        self.names.learn_from_message(tree, tree.data(frame));
    }

    /// The names of topic ids so far.
    pub fn names(&self) -> &TopicNames {
        &self.names
    }

    /// Returns the next frame, which was decoded into `tree`, and the names of topics so far.
    pub fn message<'m>(
        &'m mut self,
        catalogue: &Catalogue,
        found: &'m Identified<'_>,
        tree: &'m mut Tree,
    ) -> (Message<'m>, &'m TopicNames) {
        let Identified { frame, heading, response_to, .. } = found;
        self.number += 1;
        let data = tree.data(frame.bytes);
        self.names.learn_from_message(tree, data);
        self.summary.take(tree, data, &self.names);
        let client_id = heading.client_id.clone().and_then(|range| frame.bytes.get(range));
        self.client_id = client_id.map(|bytes| String::from_utf8_lossy(bytes).into());
        self.identity = self.identify(catalogue, found);
        self.summary.drop_doubtful_error(&self.identity);
        let (unknown, packet) =
            (Endpoint { address: Ipv4Addr::UNSPECIFIED.into(), port: 0 }, PacketRef::new(0, None));
        let message = Message {
            number: self.number,
            connection: 1,
            from: unknown,
            to: unknown,
            proxied_client: None,
            direction: heading.direction,
            first: packet,
            last: packet,
            other_packets: &[],
            files: &[],
            frame: *frame,
            input: found.following,
            size: found.len as u64,
            missing: 0,
            not_kept: 0,
            interrupted_by: None,
            is_unfinished: false,
            heading,
            identity: &self.identity,
            response_to: *response_to,
            is_unsolicited: false,
            is_encrypted: false,
            may_be_encrypted: false,
            was_malformed: None,
            other_half: None,
            first_leg: None,
            client_id: self.client_id.as_deref(),
            latency: None,
            tree,
            summary: &self.summary,
        };
        (message, &self.names)
    }

    fn identify(&mut self, catalogue: &Catalogue, found: &Identified<'_>) -> Identity<RequestInfo> {
        if let Some(request) = found.response_to.and_then(|number| self.requests.remove(&number)) {
            self.client_id.clone_from(&request.info.client_id);
            return Identity::Response(request);
        }
        if found.response_to.is_some_and(|number| number <= self.dropped_until) {
            self.budget.report("responses lack the client id and topics of their requests");
        }
        let heading = &found.heading;
        match (&found.reason, heading.direction, heading.api_key.zip(heading.api_version)) {
            (Reason::Nothing, ..) | (Reason::Part, _, None) => Identity::Unidentified,
            (Reason::Fits(candidates) | Reason::Nearest(candidates), ..) => {
                Identity::Unmatched(candidates.clone())
            }
            (_, _, None) => Identity::Token,
            (_, Direction::Response, Some((key, version))) => {
                Identity::Unmatched(response(catalogue, found.frame, key, version).into_iter().collect())
            }
            (_, Direction::Request, _) => {
                self.remember(found);
                Identity::Request
            }
        }
    }

    fn remember(&mut self, found: &Identified<'_>) {
        let request = PendingRequest::<()>::of(&found.heading, self.number, None);
        let Some(request) = request.filter(|_| found.heading.answered) else { return };
        let mut info = RequestInfo::default();
        (info.client_id, info.summary) = (self.client_id.clone(), Some(Arc::new(self.summary.clone())));
        self.requests.insert(self.number, request.with(info));
        if self.requests.len() > self.max_requests
            && let Some((number, _)) = self.requests.pop_first()
        {
            self.dropped_until = number;
        }
    }
}

#[doc(hidden)]
impl<'d> Reader<'d> {
    /// Reads inputs with frames as one conversation. If the sink fails, the outcome is that of the part before.
    pub fn read_frames(
        mut self,
        inputs: Vec<FrameInput>,
        stated: Stated,
        sink: &mut (dyn Sink + Send),
    ) -> (Outcome, io::Result<()>) {
        let search = self.needed_names(sink).map(|needed| {
            let source = self.frames_in_memory(&inputs, stated.clone());
            self.name_search(source, needed)
        });
        let mut reader = self.frame_reader();
        reader.frames = Frames::of(stated).within(&self.settings.budget).with_parts();
        reader.messages.names = self.settings.topic_names();
        let catalogue = self.catalogue;
        let Reader { settings, filter, columns, first, .. } = self;
        let budget = settings.budget;
        let mut selection = Selection::new(filter, &columns, first, Basis::new(catalogue, &budget));
        selection.prepare_for(sink);
        selection.search_names(search);
        let (mut selected, mut messages, mut failed_inputs) = (selection.before(sink), 0, 0);
        for input in inputs {
            if selected.is_done() {
                break;
            }
            let (name, stream) = input.open(&budget);
            let mut has_told_of_size = false;
            let read = reader.read(stream, |message, names, found, _| {
                let about_parts = found.about_parts(catalogue);
                if found.reason == Reason::Part && found.heading.api_key.is_none() {
                    let what = about_parts.unwrap_or_else(|| "a payload".to_owned());
                    return Err(io::Error::other(format!(
                        "{what}; it has no message, but `kdissect FILE` shows it"
                    )));
                }
                let tells_of_size = found.lacks_size && !has_told_of_size;
                has_told_of_size |= found.lacks_size;
                if let Some(text) = about_parts.or(tells_of_size.then(|| NO_SIZE.to_owned())) {
                    selected.tell(&Note::new(format!("{name}: {text}")));
                }
                messages += 1;
                // The selection keeps the first error.
                _ = selected.message(message, names);
                Ok(!selected.is_done())
            });
            let text = match read {
                Ok(false) => continue,
                Ok(true) => LOST.to_owned(),
                Err(error) => error.to_string(),
            };
            failed_inputs += 1;
            selected.tell(&Note::failure(&name, text));
        }
        let result = selected.finish();
        (Outcome { failed_inputs, ..selection.outcome(messages) }, result)
    }

    /// The parts of inputs that have been read, for a search for the names of topic ids.
    fn frames_in_memory(&self, inputs: &[FrameInput], stated: Stated) -> NameSource<'d> {
        let starts =
            Vec::from_iter(inputs.iter().map(|input| (input.begun.clone(), input.line_ends.clone())));
        let catalogue = self.catalogue;
        let budget = self.settings.budget.clone();
        NameSource::Frames(Box::new(move || {
            let mut messages = FrameMessages::new(&budget);
            let starts = starts.iter().map(|(bytes, line_ends)| (&bytes[..], &line_ends[..]));
            messages.look_up_names(catalogue, Frames::of(stated.clone()).with_parts(), starts);
            messages.names
        }))
    }

    /// Begins a conversation whose inputs the caller passes one by one. The filter is not applied.
    pub fn frame_reader(&self) -> FrameReader<'d> {
        let (mut decoder, budget) = (Decoder::new(self.catalogue), &self.settings.budget);
        decoder.limits = self.settings.limits;
        let frames = Frames::new(Wanted::Any).within(budget);
        FrameReader { decoder, frames, messages: FrameMessages::new(budget), tree: Tree::new() }
    }
}

/// Reads the frames of one conversation as messages. A response can be in another input than its request.
pub struct FrameReader<'d> {
    decoder: Decoder<'d>,
    frames: Frames,
    messages: FrameMessages,
    tree: Tree,
}

impl FrameReader<'_> {
    /// The names of topic ids, to add those that other inputs have.
    pub fn topic_names(&mut self) -> &mut TopicNames {
        &mut self.messages.names
    }

    /// Passes on each message of an input with how it was identified and its offset, while `receive` returns true.
    /// Returns whether the rest of the input is [lost](LOST).
    ///
    /// # Errors
    /// If the input cannot be read, or `receive` fails.
    pub fn read(
        &mut self,
        mut stream: FrameStream<impl Read>,
        mut receive: impl FnMut(&mut Message<'_>, &TopicNames, &Identified<'_>, u64) -> io::Result<bool>,
    ) -> io::Result<bool> {
        let FrameReader { decoder, frames, messages, tree } = self;
        while let Some((found, place)) = frames.read(&mut stream, decoder, tree)? {
            // The size of its message includes it.
            if found.is_rest {
                continue;
            }
            let (mut message, names) = messages.message(decoder.catalogue(), &found, tree);
            let wants_more = receive(&mut message, names, &found, place.offset)?;
            if place.is_lost || !wants_more {
                return Ok(place.is_lost);
            }
        }
        Ok(false)
    }
}
