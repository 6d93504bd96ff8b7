//! Parts of messages given alone: a body without size field and header, and embedded data.

use super::cursor::Cursor;
use super::decoder::{Decoder, Heading};
use super::fields::FieldDecoder;
use super::fragment::{self, length_prefix, records_after_length};
use super::frame::Frame;
use super::message::{framed, known_body, layout_ids};
use super::payload::token_sender;
use super::receiver::Receiver;
use super::records::{self, Ending};
use crate::protocol::codec::primitive;
use crate::protocol::layout::{Catalogue, Flags, Kind, NodeType};
use crate::protocol::schema::{self, Direction, Payload, Rules};
use crate::protocol::tree::{DiagnosticKind, ReadAs, Tree};

impl Payload {
    /// Returns the [candidates](Payload::candidates) for bytes that may come with their length.
    pub(crate) fn candidates_after_length(&self, bytes: &[u8], catalogue: &Catalogue) -> Vec<Payload> {
        let candidates = self.candidates(bytes, catalogue);
        match length_prefix(bytes) {
            Some((_, len)) if candidates.first() == Some(self) => self.candidates(&bytes[len..], catalogue),
            _ => candidates,
        }
    }
}

impl Decoder<'_> {
    /// Decodes the body of a request or response into `tree`, replacing its content. If there is no such
    /// message, the bytes are [unrecognized](Decoder::unrecognized).
    pub fn body(
        &mut self,
        bytes: &[u8],
        direction: Direction,
        (api_key, asked): (i16, i16),
        tree: &mut Tree,
    ) -> Heading {
        let frame = Frame::unsized_bytes(bytes);
        let (mut version, mut report) = (asked, None);
        // The error code that indicates a downgrade is the first field.
        if let (Direction::Response, Some(rule)) = (direction, Rules::get().downgrade(api_key))
            && primitive::int16(bytes).is_ok_and(|(_, code)| code == rule.error_code)
            && asked != rule.version
        {
            version = rule.version;
            report = Some(DiagnosticKind::Downgraded { asked, got: version, reason: &rule.reason });
        }
        let (scope, limits) = (self.scope(), self.limits);
        let Some(layout) = self.layout(direction, api_key, version) else {
            return self.unrecognized(frame, tree);
        };
        tree.start(&limits);
        tree.read_as = ReadAs::Body(direction, api_key, asked);
        let mut heading =
            Heading { api_key: Some(api_key), api_version: Some(version), ..Heading::new(direction) };
        let ids = layout_ids(tree, layout);
        let is_sensitive = layout.body.is_sensitive;
        let title = NodeType::new(Kind::Message, Flags::empty(), 0);
        framed(frame, direction, title.in_layout(ids.1), &scope, tree, |fields| {
            fields.cursor.is_sensitive = is_sensitive;
            known_body(fields, frame, &mut heading, layout, ids.1, report)
        });
        if is_sensitive {
            tree.conceal_flagged(bytes);
        }
        self.validate(frame, &heading, tree);
        heading
    }

    /// Decodes embedded data into `tree`, replacing its content. It may come with its length.
    ///
    /// ```
    /// # use kdissect::protocol::schema::Payload;
    /// # use kdissect::protocol::layout::Catalogue;
    /// # use kdissect::protocol::tree::Tree;
    /// # use kdissect::protocol::decode::Decoder;
    /// let catalogue = Catalogue::embedded();
    /// let payload = Payload::named("assignment", &catalogue).unwrap();
    /// let mut tree = Tree::new();
    /// // Version 0, no topics, no user data.
    /// Decoder::new(&catalogue).payload(b"\0\0\0\0\0\0\xff\xff\xff\xff", &payload, &mut tree);
    /// assert!(tree.is_sound());
    /// assert_eq!(&*tree.field_of(&tree.nodes[0]).name, "ConsumerProtocolAssignment");
    /// ```
    pub fn payload(&mut self, bytes: &[u8], payload: &Payload, tree: &mut Tree) -> Heading {
        let length = length_prefix(bytes).filter(|(_, len)| self.begins_at(bytes, *len, payload));
        self.payload_after(length, bytes, payload, tree)
    }

    /// Whether a payload begins after a number that can be its length. Its own first field can be one too.
    fn begins_at(&mut self, bytes: &[u8], at: usize, payload: &Payload) -> bool {
        let mut is_valid = |bytes: &[u8]| {
            let mut tree = Tree::new();
            self.payload_after(None, bytes, payload, &mut tree);
            tree.diagnostics.is_empty()
        };
        match payload.form {
            schema::Form::Records => records_after_length(bytes).is_some(),
            schema::Form::SaslToken => token_sender(bytes).is_none() && token_sender(&bytes[at..]).is_some(),
            schema::Form::Record | schema::Form::Metrics => false,
            _ => !is_valid(bytes) && is_valid(&bytes[at..]),
        }
    }

    /// Decodes a payload after a length of this type and size, if it has one.
    fn payload_after(
        &mut self,
        length: Option<(NodeType, usize)>,
        bytes: &[u8],
        payload: &Payload,
        tree: &mut Tree,
    ) -> Heading {
        let start = length.map_or(0, |(_, len)| len);
        tree.start(&self.limits);
        tree.read_as = ReadAs::Payload(payload.clone());
        let scope = self.scope();
        let mut cursor = Cursor::new(&bytes[start..], start, &scope, &mut *tree);
        let (title, contents) = payload.contents(&mut cursor);
        let mark = cursor.receiver.open(title, 0);
        if let Some((node_type, len)) = length {
            cursor.receiver.leaf(node_type, 0, len);
        }
        let mut fields = FieldDecoder::new(cursor);
        match payload.form {
            // The length confirms that the field ends within a batch, as that of a Fetch response may.
            schema::Form::Records if length.is_some() => {
                fragment::records(&mut fields.cursor, Ending::UpToLimit)
            }
            schema::Form::Records => fragment::records(&mut fields.cursor, Ending::Whole),
            _ => contents.decode(&mut fields),
        }
        let (is_sensitive, stop) = (fields.cursor.is_sensitive, fields.cursor.pos());
        tree.close(mark, stop);
        if is_sensitive {
            tree.conceal_misfit_from(0);
        }
        let version =
            tree.nodes.first().and_then(|root| tree.layout(root.layout())).map(|layout| layout.version);
        Heading { answered: false, api_version: version, ..Heading::new(Direction::Request) }
    }

    /// Decodes the content of a records field (batches and messages) into `tree`, replacing its content.
    ///
    /// ```
    /// # use kdissect::protocol::decode::{Decoder, records::Ending};
    /// # use kdissect::protocol::layout::Catalogue;
    /// # use kdissect::protocol::tree::Tree;
    /// # use kdissect::protocol::encode::sample::EMPTY_BATCH;
    /// let catalogue = Catalogue::embedded();
    /// let mut tree = Tree::new();
    /// Decoder::new(&catalogue).records(&EMPTY_BATCH, Ending::Whole, &mut tree);
    /// assert!(tree.is_sound());
    /// ```
    pub fn records(&self, bytes: &[u8], ending: Ending, tree: &mut Tree) {
        tree.start(&self.limits);
        tree.read_as = ReadAs::Other;
        let scope = self.scope();
        records::entries(&mut Cursor::new(bytes, 0, &scope, tree), ending);
    }
}
