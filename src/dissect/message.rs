//! A decoded message.

use std::fmt;

use super::definitions::Definitions;
use super::diagnosis::Diagnosis;
use super::diagnostic::Diagnostic;
use super::node::Node;
use crate::capture::{OwnedMessage, Summary, TopicNames};
use crate::inspect::matching::repair::{Circumstances, Suspect};
use crate::inspect::paths::Path;
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Severity, Tree};
use crate::render::message::json::write_json;
use crate::render::message::page::write_message;
use crate::render::{Options, Theme, View};

/// A decoded message with its bytes.
///
/// Its `Display` output is that of the command line program: a title, the byte layout and the object tree.
/// Secrets are concealed there and in JSON, but not in [`Node::value`].
pub struct Message {
    pub(super) definitions: Definitions,
    pub(super) owned: OwnedMessage,
    /// Only a flawed message has them.
    circumstances: Option<Box<Circumstances>>,
    is_guess: bool,
}

impl Message {
    pub(super) fn new(definitions: &Definitions, frame: Frame<'_>, heading: Heading, tree: Tree) -> Message {
        let circumstances = Circumstances::of(&Suspect::certain(frame, &heading, &tree), false);
        Message::with_circumstances(definitions, frame, heading, tree, circumstances)
    }

    pub(super) fn with_circumstances(
        definitions: &Definitions,
        frame: Frame<'_>,
        heading: Heading,
        tree: Tree,
        circumstances: Option<Box<Circumstances>>,
    ) -> Message {
        let owned = OwnedMessage::of_frame(frame, heading, tree);
        Message { definitions: definitions.clone(), owned, circumstances, is_guess: false }
    }

    pub(super) fn guessed(self, is_guess: bool) -> Message {
        Message { is_guess, ..self }
    }

    pub(super) fn view(&self) -> View<'_> {
        View::of(&self.owned, &self.definitions.catalogue)
    }

    /// The name in Kafka, such as `FetchRequest`.
    pub fn name(&self) -> &str {
        &self.owned.tree.field_of(&self.owned.tree.nodes[0]).name
    }

    /// Whether it is a request or a response.
    pub fn direction(&self) -> Direction {
        self.owned.heading.direction
    }

    /// The API key; for a response, that of its request. `None` if it is unknown.
    pub fn api_key(&self) -> Option<i16> {
        self.owned.heading.api_key
    }

    /// The version.
    pub fn api_version(&self) -> Option<i16> {
        self.owned.heading.api_version
    }

    /// The correlation id.
    pub fn correlation_id(&self) -> Option<i32> {
        self.owned.heading.correlation_id
    }

    /// The client id of a request. `None` if it is null or not valid UTF-8.
    pub fn client_id(&self) -> Option<&str> {
        let range = self.owned.heading.client_id.clone()?;
        std::str::from_utf8(self.owned.bytes.get(range)?).ok()
    }

    /// Its bytes, including the size field.
    pub fn bytes(&self) -> &[u8] {
        &self.owned.bytes
    }

    /// The root node. Its children are the size field, the header and the body.
    pub fn root(&self) -> Node<'_> {
        Node::new(self, 0)
    }

    /// Returns the first field at a path from the top of the message, or `None` if there is none.
    ///
    /// The path is that of [`Node::path`], such as `Topics[0].Name`, or that of an expression. There, letter case and
    /// underscores do not matter, indexes can be left out, and `topics`, `partitions`, `name` and `index` work in every
    /// API: `topics.partitions.error_code`.
    pub fn field(&self, path: &str) -> Option<Node<'_>> {
        let index = self.owned.tree.find(path).or_else(|| Path::parse(path).first_field(&self.owned.tree))?;
        Some(Node::new(self, index))
    }

    /// The errors and notes about the message, in the order of its bytes.
    pub fn diagnostics(&self) -> impl Iterator<Item = Diagnostic<'_>> {
        (0..self.owned.tree.diagnostics.len()).map(|place| Diagnostic::new(self, place))
    }

    /// Whether its API and version are a guess, so that faulty bytes can have passed for another message. That is so for a
    /// response without a request of the same correlation id, unless [its API was given](super::Dissector::response). It is
    /// also so for a Produce request with neither a client id nor a topic, which many responses resemble.
    pub fn is_guess(&self) -> bool {
        self.is_guess
    }

    /// Whether the message violates the protocol, as one with a wrong size field does. A missing size field counts only
    /// if the capture or the request shows that the sender left it out; otherwise there is only a
    /// [diagnosis](Message::diagnosis).
    pub fn is_malformed(&self) -> bool {
        self.owned.tree.severity() == Some(Severity::Malformed) || self.owned.heading.placement.lacks_size
    }

    /// Searches for mistakes, which can take a second. Returns `None` if the message is well-formed, or if it is
    /// malformed only because a capture lacks a part of it.
    pub fn diagnosis(&self) -> Option<Diagnosis> {
        let view = self.view();
        Diagnosis::new(view, &view.diagnose(self.circumstances.as_deref()?)?)
    }

    /// Fails a test with the [diagnosis](Message::diagnosis) of the message, if it has one. This checks only the encoding, and
    /// accepts a [guess](Message::is_guess); [`Message::assert_valid`] is stricter.
    ///
    /// # Panics
    /// If the message has a diagnosis, or is malformed.
    #[track_caller]
    pub fn assert_sound(&self) {
        if let Some(diagnosis) = self.diagnosis() {
            panic!("{} has a mistake\n{diagnosis}", self.name());
        }
        assert!(!self.is_malformed(), "{} is malformed\n{self}", self.name());
    }

    /// Whether all of it was decoded. Otherwise it exceeds the limit of memory or of decompression, and a part of it
    /// is a node with undecoded bytes.
    pub fn is_complete(&self) -> bool {
        !self.owned.tree.is_limited() && !self.owned.tree.has_next_section()
    }

    /// The topics in the message, without duplicates. Topics without a name are given by id.
    pub fn topics(&self) -> Vec<String> {
        let data = self.owned.tree.data(&self.owned.bytes);
        let mut names = TopicNames::default();
        names.learn(&self.owned.tree, data);
        let mut summary = Summary::default();
        summary.take(&self.owned.tree, data, &names);
        summary.topics.into()
    }

    /// Returns the message as a single JSON object, in the format of Kafka's own converters.
    /// [`Dissector::encode`](super::Dissector::encode) converts it back to the same bytes.
    pub fn to_json(&self) -> String {
        let mut json = Vec::new();
        // Writing to memory does not fail.
        let _ = write_json(&mut json, self.view(), &[]);
        String::from_utf8_lossy(json.trim_ascii_end()).into_owned()
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = Vec::new();
        write_message(&mut text, self.view(), &Options::default(), &Theme::plain())
            .map_err(|_| fmt::Error)?;
        f.write_str(&String::from_utf8_lossy(&text))
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut debug = f.debug_struct("Message");
        debug.field("name", &self.name()).field("api_version", &self.api_version());
        debug.field("correlation_id", &self.correlation_id()).finish_non_exhaustive()
    }
}
