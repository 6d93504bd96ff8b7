//! The messages of a recorded conversation.

use std::io;

use crate::capture::{self, Note, OwnedMessage, Sink, TopicNames};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::query::reader::Reader;

/// A message of a conversation, with what a tour says about it.
pub struct TourMessage {
    /// Its bytes and its nodes.
    pub owned: OwnedMessage,
    /// The name of its API.
    pub api: String,
    /// The client id of the request. It stands for the client in the text.
    pub client: String,
    /// The address and port of the broker.
    pub broker: String,
    /// The index of its request, if it is a response.
    pub request: Option<usize>,
    /// The nanoseconds between the last byte of its request and its own last byte.
    pub latency: Option<i64>,
    /// The names of the topic ids in it.
    pub names: TopicNames,
}

impl TourMessage {
    /// `Fetch request v12`.
    pub fn title(&self) -> String {
        let version =
            self.owned.heading.api_version.map(|version| format!(" v{version}")).unwrap_or_default();
        format!("{} {}{version}", self.api, self.owned.heading.direction.word())
    }

    /// Whether a client sent it.
    pub fn is_request(&self) -> bool {
        self.owned.heading.direction == Direction::Request
    }
}

/// A recorded conversation.
pub struct Recording {
    pub messages: Vec<TourMessage>,
}

impl Recording {
    /// Reads the messages of a capture, in the order of their last bytes.
    pub fn read(capture: &[u8], catalogue: &Catalogue) -> Recording {
        let mut found = Found { catalogue, messages: Vec::new() };
        // The sink does not fail, and the captures are complete: a test reads them.
        _ = Reader::with_catalogue(catalogue).read_bytes("", capture, &mut found);
        Recording { messages: found.messages }
    }
}

struct Found<'c> {
    catalogue: &'c Catalogue,
    messages: Vec<TourMessage>,
}

impl Sink for Found<'_> {
    fn message(&mut self, message: &mut capture::Message<'_>, names: &TopicNames) -> io::Result<()> {
        let tree = std::mem::take(message.tree);
        let number = message.response_to.and_then(|number| usize::try_from(number).ok());
        self.messages.push(TourMessage {
            names: names.of_message(&tree, tree.data(message.frame.bytes)),
            owned: OwnedMessage::of_frame(message.frame, message.heading.clone(), tree),
            api: message
                .heading
                .api_key
                .map_or_else(String::new, |key| self.catalogue.api_name(key).to_string()),
            client: message.client_id.unwrap_or("client").to_owned(),
            broker: message.ends()[1].to_string(),
            // Messages are numbered from 1, without gaps.
            request: number.and_then(|number| number.checked_sub(1)),
            latency: message.latency.map(|latency| latency.last),
        });
        Ok(())
    }

    fn note(&mut self, _: &Note) -> io::Result<()> {
        Ok(())
    }
}
