//! The loop over the frames of a conversation.

use std::convert::Infallible;
use std::io::{self, Read};
use std::ops::Range;

use super::Preview;
use super::messages::FrameMessages;
use crate::capture::TopicNames;
use crate::input::flaw::{InputFlaw, StrayBytes};
use crate::input::frame_stream::{FrameStream, Streamed};
use crate::input::frames::{Frames, Identified, Stated};
use crate::protocol::decode::Decoder;
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::{Limits, Tree};
use crate::query::reader::NODES;
use crate::support::budget::Budget;
use crate::support::ranges::within;

/// Numbers the frames of one conversation. A response can be in another input than its request.
pub struct FrameReader<'d> {
    decoder: Decoder<'d>,
    stated: Stated,
    budget: Budget,
    frames: Frames,
    messages: FrameMessages,
    tree: Tree,
}

/// A frame as the reader passes it on.
pub struct NumberedFrame<'f, 'd> {
    /// Its number among the messages of all inputs, from 1. A [rest](Identified::is_rest) has that of its message.
    pub number: u64,
    /// What it is, and how certain that is.
    pub found: Identified<'f>,
    /// Where it is in its input.
    pub place: Streamed<'f>,
    /// Its fields. To keep them, put another tree in its place.
    pub tree: &'f mut Tree,
    /// The decoder, for further sections of the tree.
    pub decoder: &'f mut Decoder<'d>,
    pub(in crate::query) messages: &'f mut FrameMessages,
    /// Can be set to end the reading after this message, and after its rest if that is read.
    pub(in crate::query) is_final: &'f mut bool,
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
    /// Some bytes are in no message.
    Flawed(InputFlaw),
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
            tree: Tree::new(),
        }
    }

    /// A reader with the same settings, for a look ahead.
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

    /// Passes on each message of an input, and the bytes that are [skipped](Identified::skipped).
    ///
    /// # Errors
    /// Returns the first error of `receive`.
    pub fn read<E>(
        &mut self,
        mut stream: FrameStream<impl Read>,
        mut receive: impl FnMut(NumberedFrame<'_, 'd>) -> Result<Next, E>,
    ) -> Result<InputEnd, E> {
        let FrameReader { decoder, frames, messages, stated, tree, .. } = self;
        let hidden = std::mem::take(&mut stream.hidden);
        let mut stray = None;
        let mut is_stray = false;
        let mut is_final = false;
        loop {
            let (mut found, place) = match frames.read(&mut stream, decoder, tree) {
                Ok(Some(frame)) => frame,
                Ok(None) => break,
                Err(error) => return Ok(InputEnd::Unreadable(error)),
            };
            if !hidden.is_empty() && !decoder.limits.shows_secrets {
                hide(&hidden, place.offset as usize, &mut found, tree);
            }
            let Identified { is_rest, len, .. } = found;
            let has_rest = len > found.frame.bytes.len();
            let is_lost = place.is_lost;
            if !is_rest {
                messages.advance(tree, found.frame.bytes);
            }
            let number = messages.number;
            if number == 1 && found.asked.is_none() {
                found.asked.clone_from(&stated.sender.asked);
            }
            found.is_unsized |= stated.sender.omits_size;
            found.is_stored = stated.sender.is_disk;
            found.topic = decoder.topic;
            found.is_stray = is_rest && is_stray;
            let rest = found.following.get(found.frame.bytes.len()..len).unwrap_or_default();
            // If the message lacks nothing, its own diagnostics do not mention the rest.
            is_stray = has_rest && tree.is_sound() && !tree.has_next_section();
            let is_newline = is_stray && StrayBytes::is_newline(rest);
            if is_stray {
                StrayBytes::add(&mut stray, number, rest, false);
            }
            let frame =
                NumberedFrame { number, found, place, tree, decoder, messages, is_final: &mut is_final };
            match receive(frame)? {
                Next::MessageAfter(len) => stream.end_frame_after(len),
                _ if is_lost => return Ok(InputEnd::Flawed(InputFlaw::Lost)),
                Next::Stop => break,
                Next::Rest if has_rest && !is_newline => continue,
                Next::Rest | Next::Message if has_rest => stream.end_frame_after(len),
                Next::Rest | Next::Message => {}
            }
            if is_final {
                break;
            }
            if stream.ends_with_line_break() {
                StrayBytes::add(&mut stray, number, b"\n", true);
                break;
            }
        }
        Ok(stray.map(InputFlaw::Stray).map_or(InputEnd::Done, InputEnd::Flawed))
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

    /// The number of messages so far.
    pub fn count(&self) -> u64 {
        self.messages.number
    }
}

/// Hides those bytes of a frame at `offset` that are `hidden` in its input.
fn hide(hidden: &[Range<usize>], offset: usize, found: &mut Identified<'_>, tree: &mut Tree) {
    let own = within(hidden, offset..offset + found.following.len());
    let own = Vec::from_iter(own.map(|range| range.start - offset..range.end - offset));
    if !own.is_empty() {
        tree.hide(found.frame.bytes, &own);
        tree.hide_decompressed();
        found.heading.forget_hidden(found.frame, tree);
    }
}
