//! Decodes frames, and matches responses with their requests.

use super::definitions::{Definitions, unknown_api};
use super::error::{Error, Result};
use super::message::Message;
use crate::input::conversation::{Reason, Wanted};
use crate::input::frame_stream::FrameStream;
use crate::input::frames::{Frames, Identified};
use crate::input::json_value::JsonError;
use crate::inspect::mask::conceal;
use crate::inspect::matching::repair::Circumstances;
use crate::protocol::decode::Frame;
use crate::protocol::encode::frame::{HeaderValues, assemble};
use crate::protocol::encode::sample;
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;
use crate::render::message::json::encoded::EncodedFrame;
use crate::support::budget::Budget;

/// Decodes a frame: the size field, the header and the body of a request or response.
///
/// A response does not contain its API and version. It is decoded as the most plausible response that matches
/// its bytes. To decode it reliably, use a [`Dissector`] that has decoded the request.
///
/// Any bytes after the frame make the message malformed. For several frames, use [`Dissector::messages`].
///
/// # Errors
/// Returns an error if the bytes are not a Kafka message. Errors within a message are reported as
/// [diagnostics](Message::diagnostics).
///
/// ```
/// let message = kdissect::dissect(b"\0\0\0\x0e\0\x41\0\0\0\0\0\0\0\0\0\x02\x01\0")?;
/// assert_eq!(message.name(), "DescribeTransactionsRequest");
/// # Ok::<(), kdissect::Error>(())
/// ```
pub fn dissect(bytes: &[u8]) -> Result<Message> {
    Dissector::default().dissect(bytes)
}

/// Decodes the frames of a connection in order, and matches responses with the previous requests.
pub struct Dissector {
    definitions: Definitions,
    frames: Frames,
}

impl Default for Dissector {
    fn default() -> Dissector {
        Dissector::new(Definitions::embedded())
    }
}

impl Dissector {
    /// Creates a dissector without any requests.
    pub fn new(definitions: &Definitions) -> Dissector {
        Dissector { definitions: definitions.clone(), frames: Frames::new(Wanted::Any) }
    }

    /// Decodes the next frame, like [`dissect`].
    ///
    /// # Errors
    /// Returns an error if the bytes are not a Kafka message.
    pub fn dissect(&mut self, bytes: &[u8]) -> Result<Message> {
        let mut decoder = self.definitions.decoder();
        let mut tree = Tree::new();
        let found = self.frames.whole(bytes, &mut decoder, &mut tree);
        self.message(found, tree)
    }

    fn message(&self, found: Identified<'_>, tree: Tree) -> Result<Message> {
        if found.reason == Reason::Nothing {
            return Err(Error::NotAMessage);
        }
        let circumstances = Circumstances::of(&found.suspect(&tree), found.is_unsized);
        let is_guess = found.suspect(&tree).is_guess
            || found.unmatched.is_some()
            || found.is_bare_produce(&self.definitions.catalogue);
        Ok(Message::with_circumstances(&self.definitions, found.frame, found.heading, tree, circumstances)
            .guessed(is_guess))
    }

    /// Decodes a frame as the response to a request. The API is given by name or key.
    ///
    /// # Errors
    /// Returns an error if there is no such API or version.
    pub fn response(&mut self, bytes: &[u8], api: &str, version: i16) -> Result<Message> {
        let (key, _) = self.message_kind(api, version)?;
        let (frame, mut tree) = (Frame { bytes, sized: true }, Tree::new());
        let mut decoder = self.definitions.decoder();
        let mut heading = decoder.response(frame, key, version, &mut tree);
        conceal(&mut decoder, frame, &mut heading, &mut tree);
        Ok(Message::new(&self.definitions, frame, heading, tree))
    }

    /// Decodes consecutive frames.
    ///
    /// ```
    /// let frame = b"\0\0\0\x0e\0\x41\0\0\0\0\0\0\0\0\0\x02\x01\0";
    /// let mut dissector = kdissect::Dissector::default();
    /// assert_eq!(dissector.messages(&frame.repeat(3)).count(), 3);
    /// ```
    pub fn messages<'d>(&'d mut self, bytes: &'d [u8]) -> Messages<'d> {
        // The caller has all bytes in memory, so no frame is too large.
        let stream = FrameStream::new(Vec::new(), bytes).with_budget(&Budget::new(usize::MAX));
        Messages { dissector: self, stream, is_lost: false }
    }

    /// Encodes a message from its JSON, as returned by [`Message::to_json`].
    ///
    /// # Errors
    /// Returns an error if the text is not valid JSON, or does not describe a message.
    pub fn encode(&self, json: &str) -> Result<Vec<u8>> {
        let json =
            serde_json::from_str(json).map_err(|error| JsonError::new("", format!("not JSON: {error}")))?;
        Ok(EncodedFrame::new(&mut self.definitions.decoder(), &json)?.bytes)
    }

    /// Returns the smallest request of an API and version: numbers are 0, strings are empty, and arrays have
    /// one element.
    ///
    /// # Errors
    /// Returns an error if there is no such API or version.
    pub fn sample_request(&self, api: &str, version: i16) -> Result<Vec<u8>> {
        self.sample(Direction::Request, api, version)
    }

    /// Returns the smallest response of an API and version, like [`Dissector::sample_request`].
    ///
    /// # Errors
    /// Returns an error if there is no such API or version.
    pub fn sample_response(&self, api: &str, version: i16) -> Result<Vec<u8>> {
        self.sample(Direction::Response, api, version)
    }

    fn sample(&self, direction: Direction, api: &str, version: i16) -> Result<Vec<u8>> {
        let (key, unknown) = self.message_kind(api, version)?;
        let layouts = self.definitions.catalogue.message_layout(direction, key, version);
        let (header, body) = layouts.ok_or(Error::Unknown(unknown))?;
        Ok(assemble(header, body, &HeaderValues::default(), &sample::smallest(body))?)
    }

    /// Returns the API key, and the error message to use if the message does not exist in this version.
    fn message_kind(&self, api: &str, version: i16) -> Result<(i16, String)> {
        let api = self.definitions.catalogue.find_api(api).ok_or_else(|| unknown_api(api))?;
        let unknown = format!("{} has the versions {}, not {version}", api.name, api.versions);
        if !api.versions.contains(version) {
            return Err(Error::Unknown(unknown));
        }
        Ok((api.key, unknown))
    }
}

/// An iterator over the messages in a slice of bytes.
pub struct Messages<'d> {
    dissector: &'d mut Dissector,
    stream: FrameStream<&'d [u8]>,
    /// Whether the start of the next frame is unknown.
    is_lost: bool,
}

impl Iterator for Messages<'_> {
    type Item = Result<Message>;

    fn next(&mut self) -> Option<Result<Message>> {
        if std::mem::take(&mut self.is_lost) {
            self.stream = FrameStream::new(Vec::new(), &[]);
            return Some(Err(Error::NotAMessage));
        }
        let (mut decoder, mut tree) = (self.dissector.definitions.decoder(), Tree::new());
        // Reading from memory does not fail.
        let (found, place) = self.dissector.frames.read(&mut self.stream, &mut decoder, &mut tree).ok()??;
        self.is_lost = place.is_lost;
        Some(self.dissector.message(found, tree))
    }
}
