//! A message without its bytes, for sinks that need it after the session has gone on.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::{Identity, Message, MessageFacts, RequestInfo, Summary};
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::tree::Tree;

/// An owned [`Message`] without its bytes, its tree and its identity, which can be large.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[expect(missing_docs, reason = "`Message` documents the fields")]
pub struct DetachedMessage {
    pub facts: MessageFacts,
    pub other_packets: Vec<Range<u64>>,
    pub heading: Heading,
    pub client_id: Option<String>,
    pub summary: Summary,
    pub is_malformed: bool,
}

impl DetachedMessage {
    /// Copies these parts of a message.
    pub fn of(message: &Message<'_>) -> DetachedMessage {
        DetachedMessage {
            facts: MessageFacts::of(message),
            other_packets: message.other_packets.to_vec(),
            heading: message.heading.clone(),
            client_id: message.client_id.map(str::to_owned),
            summary: message.summary.clone(),
            is_malformed: message.is_malformed(),
        }
    }

    /// Creates one for well-formed bytes that no connection has carried. Its number and its connection are 0.
    pub fn without_connection(heading: Heading, summary: Summary, size: u64) -> DetachedMessage {
        DetachedMessage {
            facts: MessageFacts::without_connection(heading.direction, size),
            other_packets: Vec::new(),
            heading,
            client_id: None,
            summary,
            is_malformed: false,
        }
    }

    /// Puts the message together again. The frame and the tree may be empty if no fields are going to be read.
    pub fn attach<'m>(
        &'m self,
        identity: &'m Identity<RequestInfo>,
        frame: Frame<'m>,
        tree: &'m mut Tree,
    ) -> Message<'m> {
        Message {
            other_packets: &self.other_packets,
            client_id: self.client_id.as_deref(),
            was_malformed: Some(self.is_malformed),
            ..self.facts.message(&self.heading, identity, &self.summary, frame, tree)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::decode::Decoder;
    use crate::protocol::layout::Catalogue;

    #[test]
    fn a_message_needs_no_tree_to_keep_its_facts() {
        let frame = Frame { bytes: b"\0\0\0\x0c\0\x12\0\0\0\0\0\x01\0\x02me", sized: true };
        let heading = Decoder::new(&Catalogue::embedded()).request(frame, &mut Tree::new());
        for is_malformed in [false, true] {
            let mut detached = DetachedMessage::without_connection(heading.clone(), Summary::default(), 19);
            detached.is_malformed = is_malformed;
            detached.facts.missing = 3;
            detached.facts.is_unfinished = true;
            let mut tree = Tree::new();
            let message = detached.attach(&Identity::Request, frame, &mut tree);
            assert_eq!(message.is_malformed(), is_malformed);
            assert_eq!(DetachedMessage::of(&message), detached);
        }
    }
}
