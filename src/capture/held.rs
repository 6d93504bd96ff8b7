//! Messages that have to wait for later ones.

use super::{DetachedMessage, FirstLeg, Identity, Message, MessageFacts, OtherHalf, RequestInfo};
use crate::protocol::decode::Frame;
use crate::protocol::tree::Tree;

/// A copy of a message.
pub(crate) struct HeldMessage {
    detached: DetachedMessage,
    identity: Identity<RequestInfo>,
    input: Vec<u8>,
    frame_len: usize,
    is_sized: bool,
    tree: Tree,
    pub other_half: Option<OtherHalf>,
    first_leg: Option<FirstLeg>,
}

impl HeldMessage {
    pub fn of(message: &Message<'_>) -> HeldMessage {
        let Frame { bytes, sized } = message.frame;
        HeldMessage {
            detached: DetachedMessage::of(message),
            identity: message.identity.clone(),
            input: if message.input.len() > bytes.len() { message.input } else { bytes }.to_vec(),
            frame_len: bytes.len(),
            is_sized: sized,
            tree: message.tree.duplicate(),
            other_half: message.other_half.cloned(),
            first_leg: message.first_leg.copied(),
        }
    }

    pub fn facts(&self) -> &MessageFacts {
        &self.detached.facts
    }

    pub fn message(&mut self) -> Message<'_> {
        let frame = Frame { bytes: &self.input[..self.frame_len], sized: self.is_sized };
        Message {
            input: &self.input,
            other_half: self.other_half.as_ref(),
            first_leg: self.first_leg.as_ref(),
            ..self.detached.attach(&self.identity, frame, &mut self.tree)
        }
    }

    /// The memory that the copy of a message takes, in bytes.
    pub fn memory_for(message: &Message<'_>) -> usize {
        let tree = &*message.tree;
        let buffers: usize = tree.buffers.iter().map(|buffer| buffer.bytes.len()).sum();
        let nodes = size_of_val(&tree.nodes[..]) + size_of_val(tree.layouts()) + buffers;
        let facts = message.summary.memory() + size_of_val(message.other_packets);
        size_of::<HeldMessage>()
            + message.input.len()
            + nodes
            + facts
            + message.other_half.map_or(0, OtherHalf::memory)
    }
}
