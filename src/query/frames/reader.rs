//! The loop over the frames of a conversation.

use std::convert::Infallible;
use std::io::{self, Read};

use super::messages::FrameMessages;
use super::selection::FrameSelection;
use super::{Preview, StrayBytes};
use crate::capture::{Message, TopicNames};
use crate::input::frame_stream::{FrameStream, Streamed};
use crate::input::frames::{Frames, Identified, Stated};
use crate::protocol::decode::Decoder;
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::{Limits, Tree};
use crate::query::Filter;
use crate::query::expression::Basis;
use crate::query::reader::{NODES, Outcome};
use crate::support::budget::Budget;

/// Numbers and selects the frames of one conversation. A response can be in another input than its request.
pub struct FrameReader<'d> {
    decoder: Decoder<'d>,
    stated: Stated,
    budget: Budget,
    frames: Frames,
    messages: FrameMessages,
    /// `None` if all frames are selected.
    selection: Option<FrameSelection<'d>>,
    tree: Tree,
}

/// A frame as the reader passes it on.
pub struct NumberedFrame<'f, 'd> {
    /// Its number among the messages of all inputs, from 1. A [rest](Identified::is_rest) has that of its message.
    pub number: u64,
    /// Whether it matches the [filter](FrameReader::select).
    pub is_selected: bool,
    /// What it is, and how certain that is.
    pub found: Identified<'f>,
    /// Where it is in its input.
    pub place: Streamed<'f>,
    /// Its fields. To keep them, put another tree in its place.
    pub tree: &'f mut Tree,
    /// The decoder, for further sections of the tree.
    pub decoder: &'f mut Decoder<'d>,
    messages: &'f mut FrameMessages,
}

/// What to read after a frame.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Next {
    /// The next message.
    Message,
    /// The bytes that the size field of this frame leaves out, if there are any. Views of all bytes need them.
    Rest,
    /// The message that begins this many bytes after the start of this one, whatever the size field says.
    MessageAfter(usize),
    /// Nothing.
    Stop,
}

/// Why the reading of an input has ended.
#[must_use]
#[derive(Debug)]
pub enum InputEnd {
    /// There are no more frames, or no more are wanted.
    Done,
    /// The start of the next frame is [unknown](crate::input::frames::LOST).
    Lost,
    /// As for `Done`, but some bytes have belonged to no message.
    Stray(StrayBytes),
    /// The input cannot be read any further.
    Unreadable(io::Error),
}

impl<'d> FrameReader<'d> {
    /// Starts before the first input.
    pub fn new(catalogue: &'d Catalogue, limits: Limits, stated: Stated, budget: &Budget) -> Self {
        let mut decoder = Decoder::new(catalogue);
        decoder.limits = limits;
        FrameReader {
            decoder,
            frames: Frames::of(stated.clone()).within(budget),
            stated,
            budget: budget.clone(),
            messages: FrameMessages::new(catalogue, budget),
            selection: None,
            tree: Tree::new(),
        }
    }

    /// A reader with the same settings and no filter, for a look ahead.
    pub fn for_preview(&self) -> Self {
        let reader = FrameReader::new(
            self.decoder.catalogue(),
            self.decoder.limits,
            self.stated.clone(),
            &self.budget,
        );
        // The limits that the end of a preview reaches are not those of the input, so they must not be reported.
        FrameReader { frames: Frames::of(self.stated.clone()), ..reader }
    }

    /// Selects up to `first` frames with a filter. If that needs what later frames say, the `previews` of the inputs are
    /// read first. They must be complete if it [needs responses](Filter::needs_responses).
    pub fn select(&mut self, filter: Filter, first: Option<u64>, previews: impl Fn() -> Vec<Preview>) {
        if filter.needs_topic_names() || filter.searches_text() {
            self.messages.names = self.topic_names_in(previews());
        }
        let needs_responses = filter.needs_responses();
        let mut selection =
            FrameSelection::new(filter, first, Basis::new(self.decoder.catalogue(), &self.budget));
        if needs_responses {
            let mut ahead = self.for_preview();
            ahead.messages.names = std::mem::take(&mut self.messages.names);
            ahead.preview(previews(), |mut frame| {
                selection.add(&mut frame);
                Next::Message
            });
            selection.finish();
            self.messages.names = ahead.messages.names;
        }
        self.selection = Some(selection);
    }

    /// Passes on each message of an input, selected or not, until enough have been selected.
    ///
    /// # Errors
    /// Returns the first error of `receive`.
    pub fn read<E>(
        &mut self,
        mut stream: FrameStream<impl Read>,
        mut receive: impl FnMut(NumberedFrame<'_, 'd>) -> Result<Next, E>,
    ) -> Result<InputEnd, E> {
        let FrameReader { decoder, frames, messages, selection, tree, .. } = self;
        let mut stray = None;
        let mut is_stray = false;
        loop {
            let (mut found, place) = match frames.read(&mut stream, decoder, tree) {
                Ok(Some(frame)) => frame,
                Ok(None) => break,
                Err(error) => return Ok(InputEnd::Unreadable(error)),
            };
            let Identified { is_rest, len, .. } = found;
            let has_rest = len > found.frame.bytes.len();
            let is_lost = place.is_lost;
            if !is_rest {
                messages.advance(tree, found.frame.bytes);
            }
            let number = messages.number;
            found.is_stray = is_rest && is_stray;
            let rest = found.following.get(found.frame.bytes.len()..len).unwrap_or_default();
            // If the message lacks nothing, its own diagnostics do not mention the rest.
            is_stray = has_rest && tree.is_sound() && !tree.has_next_section();
            let is_newline = is_stray && StrayBytes::is_newline(rest);
            if is_stray {
                StrayBytes::add(&mut stray, number, rest, false);
            }
            let mut frame =
                NumberedFrame { number, is_selected: true, found, place, tree, decoder, messages };
            if let (Some(selection), false) = (selection.as_mut(), is_rest) {
                frame.is_selected = selection.wants(&mut frame);
            }
            match receive(frame)? {
                Next::MessageAfter(len) => stream.end_frame_after(len),
                _ if is_lost => return Ok(InputEnd::Lost),
                Next::Stop => break,
                Next::Rest if has_rest && !is_newline => continue,
                Next::Rest | Next::Message if has_rest => stream.end_frame_after(len),
                Next::Rest | Next::Message => {}
            }
            if selection.as_ref().is_some_and(FrameSelection::has_enough) {
                break;
            }
            if stream.ends_with_line_break() {
                StrayBytes::add(&mut stray, number, b"\n", true);
                break;
            }
        }
        Ok(stray.map_or(InputEnd::Done, InputEnd::Stray))
    }

    /// Reads inputs that are in memory. [`Next::Stop`] goes on to the next one.
    pub fn preview(
        &mut self,
        inputs: impl IntoIterator<Item = Preview>,
        mut see: impl FnMut(NumberedFrame<'_, 'd>) -> Next,
    ) {
        for input in inputs {
            // The reading of the input itself reports how it ends.
            let Ok(_) = self.read(input, |frame| Ok::<_, Infallible>(see(frame)));
        }
    }

    /// The names that inputs have for topic ids.
    pub(crate) fn topic_names_in(&self, inputs: Vec<Preview>) -> TopicNames {
        let mut ahead = self.for_preview();
        ahead.decoder.limits = Limits { records: false, rules: false, nodes: NODES, ..Limits::default() };
        ahead.preview(inputs, |_| Next::Message);
        ahead.messages.names
    }

    /// The names of topic ids, to add those that other inputs have.
    pub fn topic_names(&mut self) -> &mut TopicNames {
        &mut self.messages.names
    }

    /// The number of messages so far, selected or not.
    pub fn count(&self) -> u64 {
        self.messages.number
    }

    /// What the filter has selected so far, if there is one.
    pub fn outcome(&self) -> Option<Outcome> {
        self.selection.as_ref().map(FrameSelection::outcome)
    }
}

impl NumberedFrame<'_, '_> {
    /// The frame as a message, and the names of topic ids so far. A response inherits from its request only if this is
    /// called once for each of them.
    pub fn message(&mut self) -> (Message<'_>, &TopicNames) {
        self.messages.message(self.decoder.catalogue(), &self.found, self.tree)
    }

    /// Its tree together with the names of topic ids so far.
    pub fn tree_with_names(&mut self) -> (&mut Tree, &TopicNames) {
        (self.tree, &self.messages.names)
    }
}
