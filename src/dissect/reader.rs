//! The reader in terms of definitions and messages that own their data.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use super::{CapturedMessage, Definitions, Message};
use crate::capture::{self, Note, Sink, TopicNames};
use crate::inspect::matching::repair::Circumstances;
use crate::query::reader::Reader;

impl<'d> Reader<'d> {
    /// Creates a reader for all messages, with these definitions and their schemas for records.
    pub fn new(definitions: &'d Definitions) -> Reader<'d> {
        Reader::with_catalogue(&definitions.catalogue).rules(true).undivided(true)
    }
}

impl capture::Message<'_> {
    /// Moves the decoded fields to a message that owns its data. `definitions` are those of the reader. Returns
    /// `None` if they have been taken before.
    pub fn take(&mut self, definitions: &Definitions) -> Option<CapturedMessage> {
        let duration = |nanoseconds: i64| u64::try_from(nanoseconds).ok().map(Duration::from_nanos);
        if self.tree.nodes.is_empty() {
            return None;
        }
        let circumstances = self.suspect().and_then(|suspect| Circumstances::of(&suspect, self.lacks_size()));
        let is_guess = match self.identity {
            capture::Identity::Request | capture::Identity::Token => false,
            capture::Identity::Response(request) => {
                self.heading.correlation_id != Some(request.correlation_id)
            }
            capture::Identity::Unmatched(_) | capture::Identity::Unidentified => true,
        };
        let tree = std::mem::take(self.tree);
        // The next message may be restored into this tree, and refer to the same layouts.
        self.tree.swap_layouts(&mut tree.layouts.clone());
        self.tree.limits = tree.limits;
        Some(CapturedMessage {
            message: Message::with_circumstances(
                definitions,
                self.frame,
                self.heading.clone(),
                tree,
                circumstances,
            )
            .guessed(is_guess),
            number: self.number,
            connection: self.connection,
            from: SocketAddr::from(self.from),
            to: SocketAddr::from(self.to),
            time: self.first.time.and_then(|time| duration(time.0)),
            answers: self.response_to,
            latency: self.latency.and_then(|latency| duration(latency.last)),
            topics: self.summary.topics.to_vec(),
        })
    }
}

/// A [`Sink`] that keeps all messages and notes until the caller removes them.
pub struct Collector {
    /// The messages, in order.
    pub messages: VecDeque<CapturedMessage>,
    /// The notes, in order.
    pub notes: Vec<Note>,
    definitions: Definitions,
}

impl Collector {
    /// Creates an empty collector for a reader with these definitions.
    pub fn new(definitions: &Definitions) -> Collector {
        Collector { messages: VecDeque::new(), notes: Vec::new(), definitions: definitions.clone() }
    }
}

impl Sink for Collector {
    fn message(&mut self, message: &mut capture::Message<'_>, _: &TopicNames) -> io::Result<()> {
        self.messages.extend(message.take(&self.definitions));
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.notes.push(note.clone());
        Ok(())
    }
}
