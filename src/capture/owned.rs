//! A message that is kept after the reader has gone on.

use std::sync::LazyLock;

use super::{DetachedMessage, FirstLeg, Identity, Message, MessageFacts, OtherHalf, RequestInfo, Summary};
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::tree::Tree;

/// A message with its bytes and its tree.
pub struct OwnedMessage {
    /// The bytes of its frame, up to the first gap.
    pub bytes: Vec<u8>,
    /// Whether they begin with a size field.
    pub is_sized: bool,
    /// The API, the version and other fields of the header.
    pub heading: Heading,
    /// The decoded fields.
    pub tree: Tree,
    /// Boxed, since those who only show or compare messages keep many of them without it.
    transit: Option<Box<Transit>>,
}

/// The parts of a [`Message`] that are not in its frame: where and when it was sent, and what it belongs to.
struct Transit {
    detached: DetachedMessage,
    identity: Identity<RequestInfo>,
    /// The input, if it is longer than the frame.
    input: Option<Vec<u8>>,
    other_half: Option<OtherHalf>,
    first_leg: Option<FirstLeg>,
}

impl OwnedMessage {
    /// Creates a message that no connection has carried.
    pub fn new(bytes: Vec<u8>, is_sized: bool, heading: Heading, tree: Tree) -> OwnedMessage {
        OwnedMessage { bytes, is_sized, heading, tree, transit: None }
    }

    /// Like [`new`](OwnedMessage::new), with a copy of the bytes of a frame.
    pub fn of_frame(frame: Frame<'_>, heading: Heading, tree: Tree) -> OwnedMessage {
        OwnedMessage::new(frame.bytes.to_vec(), frame.sized, heading, tree)
    }

    /// Copies all of a message, so that it can be [passed on](OwnedMessage::message) later.
    pub fn of(message: &Message<'_>) -> OwnedMessage {
        let transit = Transit {
            detached: DetachedMessage::of(message),
            identity: message.identity.clone(),
            input: longer_input(message).map(<[u8]>::to_vec),
            other_half: message.other_half.cloned(),
            first_leg: message.first_leg.copied(),
        };
        let copy = OwnedMessage::of_frame(message.frame, message.heading.clone(), message.tree.duplicate());
        OwnedMessage { transit: Some(Box::new(transit)), ..copy }
    }

    /// Its frame.
    #[inline]
    pub fn frame(&self) -> Frame<'_> {
        Frame { bytes: &self.bytes, sized: self.is_sized }
    }

    /// Its number, its connection and its times.
    pub fn facts(&self) -> MessageFacts {
        match &self.transit {
            Some(transit) => transit.detached.facts,
            None => MessageFacts::without_connection(self.heading.direction, self.bytes.len() as u64),
        }
    }

    /// Sets what a question needs of its request or its response. A message without a connection has neither.
    pub(crate) fn set_other_half(&mut self, other_half: Option<OtherHalf>) {
        if let Some(transit) = &mut self.transit {
            transit.other_half = other_half;
        }
    }

    /// Lends it to a sink. A message without a connection is unidentified, and has an empty summary.
    pub fn message(&mut self) -> Message<'_> {
        let frame = Frame { bytes: &self.bytes, sized: self.is_sized };
        let Some(transit) = &self.transit else {
            let facts = self.facts();
            return facts.message(&self.heading, &Identity::Unidentified, &NO_SUMMARY, frame, &mut self.tree);
        };
        Message {
            heading: &self.heading,
            input: transit.input.as_deref().unwrap_or(frame.bytes),
            other_half: transit.other_half.as_ref(),
            first_leg: transit.first_leg.as_ref(),
            ..transit.detached.attach(&transit.identity, frame, &mut self.tree)
        }
    }

    /// The memory that its bytes and its tree have allocated, in bytes.
    pub fn memory(&self) -> usize {
        self.bytes.capacity() + self.tree.memory()
    }

    /// The memory that a [copy](OwnedMessage::of) of a message takes, in bytes.
    pub fn memory_for(message: &Message<'_>) -> usize {
        let tree = &*message.tree;
        let buffers: usize = tree.buffers.iter().map(|buffer| buffer.bytes.len()).sum();
        let nodes = size_of_val(&tree.nodes[..]) + size_of_val(tree.layouts()) + buffers;
        let bytes = message.frame.bytes.len() + longer_input(message).map_or(0, <[u8]>::len);
        let facts = message.summary.memory() + size_of_val(message.other_packets);
        let other_half = message.other_half.map_or(0, OtherHalf::memory);
        size_of::<OwnedMessage>() + size_of::<Transit>() + bytes + nodes + facts + other_half
    }
}

static NO_SUMMARY: LazyLock<Summary> = LazyLock::new(Summary::default);

fn longer_input<'m>(message: &Message<'m>) -> Option<&'m [u8]> {
    (message.input.len() > message.frame.bytes.len()).then_some(message.input)
}
