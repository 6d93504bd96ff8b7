//! Decodes a frame to a tree: size, header, body, and trailing bytes.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;

use foldhash::fast::RandomState;
use serde::{Deserialize, Serialize};

use super::cursor::{Cursor, Scope, Stopped};
use super::fast::extent;
use super::fields::{FieldDecoder, Route};
use super::frame::{Frame, MIN_REQUEST_SIZE, MIN_RESPONSE_SIZE, bad_size};
use super::message::{
    framed, known_body, known_header, layout_id, layout_ids, second_size, size_field, whole,
};
use super::payload::schema_registry;
use super::placement::Placement;
use super::receiver::Receiver;
use crate::protocol::codec::frame::{request_header, response_header};
use crate::protocol::codec::{primitive, text};
use crate::protocol::layout::compiled::Op;
use crate::protocol::layout::record_schemas::TopicSchemas;
use crate::protocol::layout::{Catalogue, Flags, Kind, Layout, LayoutId, NodeType, builtin};
use crate::protocol::schema::{Api, Direction, Format, HeaderVersion, Rules, Topic, Unanswered};
use crate::protocol::tree::{DiagnosticKind, Limits, ReadAs, Tree};
use crate::protocol::validate::Validator;
use crate::support::ranges::overlaps;

/// Decodes frames. Use one decoder for many frames: it keeps the layouts that it has looked up.
pub struct Decoder<'c> {
    catalogue: &'c Catalogue,
    /// Limits for decoding each message and keeping it in memory.
    pub limits: Limits,
    /// The topic of the records, if the message does not name it; `None` for a topic whose records have no
    /// definitions.
    pub topic: Option<Topic>,
    /// The user's schemas for such records.
    schemas: TopicSchemas<'c>,
    #[allow(clippy::vec_box, reason = "moving a thousand of them when the list grows would be wasteful")]
    layouts: Vec<Box<MessageLayout<'c>>>,
    /// The indices of the layouts by direction, API key and version; `None` if there is no such message.
    places: HashMap<Identity, Option<usize>, RandomState>,
    /// The indices of recent lookups, by direction and the lowest bits of the API key.
    recent: [[Option<(Identity, usize)>; RECENT]; 2],
    /// Whether the trees are shown to the user, so that Kafka's rules are checked.
    is_shown: bool,
    /// Whether bodies that cannot name a topic id stay undecoded. Such trees must not be shown.
    pub(crate) is_for_names: bool,
    /// See [`Scope::short_arrays`].
    short_arrays: bool,
}

/// The number of recent lookups for each direction. Kafka's API keys are below it.
const RECENT: usize = 128;

/// Identifies a message: direction, API key, version.
type Identity = (Direction, i16, i16);

/// The layouts of a message's header and body.
pub(super) struct MessageLayout<'c> {
    pub(super) header: &'c Arc<Layout>,
    pub(super) header_version: HeaderVersion,
    pub(super) body: &'c Arc<Layout>,
    /// The index of the client id among the header's fields, if it has one.
    pub(super) client_id: Option<usize>,
    /// Whether it may contain another request.
    pub(super) envelopes: bool,
    /// The condition under which it has no response, for requests of APIs that may have none, and the index of the
    /// field on which it depends.
    pub(super) unanswered: Option<(&'static Unanswered, u16)>,
    /// The ids of the header's and the body's layout in the last tree, and [what identifies](Tree::layouts_id) its
    /// layouts.
    pub(super) ids: (LayoutId, LayoutId),
    pub(super) ids_in: Option<u64>,
    /// Its rules, found on first use.
    validator: Option<Validator>,
}

/// Information about a message from its header and its first fields.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Heading {
    /// Whether it was decoded as a request or as a response.
    pub direction: Direction,
    /// The API key; for a response, that of its request.
    pub api_key: Option<i16>,
    /// The version of the message.
    pub api_version: Option<i16>,
    /// The version of its header, if the message is known.
    pub header_version: Option<i16>,
    /// The correlation id.
    pub correlation_id: Option<i32>,
    /// The range of the client id's text in the frame; `None` if it is null or absent.
    pub client_id: Option<Range<usize>>,
    /// Whether the broker sends a response to it.
    pub answered: bool,
    /// API key and version of the request that it contains, or whose response it contains (KIP-590).
    pub enveloped: Option<(i16, i16)>,
    /// What the messages around it say about it.
    pub placement: Placement,
}

impl Heading {
    pub(super) fn new(direction: Direction) -> Heading {
        Heading {
            direction,
            api_key: None,
            api_version: None,
            header_version: None,
            correlation_id: None,
            client_id: None,
            answered: direction == Direction::Request,
            enveloped: None,
            placement: Placement::ALONE,
        }
    }

    /// The text of the client id in the frame.
    #[inline]
    pub(crate) fn client_id<'f>(&self, frame: Frame<'f>) -> Option<&'f str> {
        text::utf8(frame.bytes.get(self.client_id.clone()?)?)
    }

    /// Removes the values that the mask of its tree hides.
    pub(crate) fn forget_hidden(&mut self, frame: Frame<'_>, tree: &Tree) {
        let mask = tree.mask().unwrap_or_default();
        self.client_id.take_if(|id| overlaps(mask, id.clone()));
        let id_at = frame.header_at() + if self.direction == Direction::Request { 4 } else { 0 };
        self.correlation_id.take_if(|_| overlaps(mask, id_at..id_at + 4));
        // A layout tells the API and the version anyway.
        if tree.read_as == ReadAs::Request
            && self.header_version.is_none()
            && overlaps(mask, frame.header_at()..id_at)
        {
            self.api_key = None;
            self.api_version = None;
        }
    }
}

fn schemas_of<'c>(catalogue: &'c Catalogue, topic: Option<&str>) -> TopicSchemas<'c> {
    catalogue.record_schemas().map_or_else(TopicSchemas::default, |schemas| schemas.of_topic(topic))
}

impl<'c> Decoder<'c> {
    /// Creates a decoder for the messages of a catalogue.
    pub fn new(catalogue: &'c Catalogue) -> Decoder<'c> {
        Decoder {
            catalogue,
            limits: Limits::default(),
            topic: None,
            schemas: schemas_of(catalogue, None),
            layouts: Vec::new(),
            places: HashMap::default(),
            recent: [[None; RECENT]; 2],
            is_shown: true,
            is_for_names: false,
            short_arrays: false,
        }
    }

    /// Creates a decoder for trees that are only checked for diagnostics, never shown.
    pub(crate) fn for_judging(catalogue: &'c Catalogue) -> Decoder<'c> {
        Decoder { is_shown: false, ..Decoder::new(catalogue) }
    }

    /// The catalogue of the decoder.
    pub fn catalogue(&self) -> &'c Catalogue {
        self.catalogue
    }

    /// The settings for what is decoded in addition to the fields of messages.
    pub(crate) fn scope(&self) -> Scope<'c> {
        let (catalogue, schemas) = (Some(self.catalogue), self.schemas);
        let Limits { records, fast_paths, .. } = self.limits;
        Scope { catalogue, topic: self.topic, records, fast_paths, schemas, short_arrays: self.short_arrays }
    }

    /// Selects the user's schemas for records whose message does not name their topic.
    pub fn use_schemas_of(&mut self, topic: Option<&str>) {
        self.schemas = schemas_of(self.catalogue, topic);
    }

    #[inline]
    pub(super) fn layout(
        &mut self,
        direction: Direction,
        api_key: i16,
        version: i16,
    ) -> Option<&mut MessageLayout<'c>> {
        let wanted = (direction, api_key, version);
        let place = match self.recent[direction as usize][api_key as usize % RECENT] {
            Some((known, place)) if known == wanted => place,
            _ => self.other_layout(wanted)?,
        };
        self.layouts.get_mut(place).map(Box::as_mut)
    }

    #[cold]
    fn other_layout(&mut self, wanted: Identity) -> Option<usize> {
        let place = match self.places.get(&wanted) {
            Some(place) => *place,
            None => {
                let place = self.message_layout(wanted).map(|layout| {
                    self.layouts.push(Box::new(layout));
                    self.layouts.len() - 1
                });
                self.places.insert(wanted, place);
                place
            }
        };
        self.recent[wanted.0 as usize][wanted.1 as usize % RECENT] = Some((wanted, place?));
        place
    }

    fn message_layout(&self, (direction, api_key, version): Identity) -> Option<MessageLayout<'c>> {
        let body = self.catalogue.body_layout(direction, api_key, version)?;
        let header_version = self.catalogue.header_version(direction, api_key, version, body.flexible);
        let header = self.catalogue.header_layout(direction, header_version.version)?;
        let steps = header.steps_of(&header.bodies[0]);
        let client_id = steps.iter().position(|step| step.op == Op::String);
        let unanswered = Rules::get().unanswered(api_key).filter(|_| direction == Direction::Request);
        let unanswered = unanswered.and_then(|rule| {
            let field = body.fields.iter().position(|field| field.name[..] == rule.field[..])?;
            Some((rule, field as u16))
        });
        let envelopes = body.fields.iter().any(|field| field.format == Some(&Format::Request));
        Some(MessageLayout {
            header,
            header_version,
            body,
            client_id,
            envelopes,
            unanswered,
            ids: (LayoutId::BUILTIN, LayoutId::BUILTIN),
            ids_in: None,
            validator: None,
        })
    }

    /// Decodes the nodes of a message that follow those in `tree`. A message with more nodes than
    /// [`Limits::nodes`](crate::protocol::tree::Limits) is decoded in sections.
    ///
    /// `frame` must be the same as before. Returns `false` and leaves `tree` unchanged if there are no more
    /// nodes.
    ///
    /// ```
    /// # use kdissect::protocol::layout::Catalogue;
    /// # use kdissect::protocol::tree::{Limits, Tree};
    /// # use kdissect::protocol::decode::{Decoder, Frame};
    /// let catalogue = Catalogue::embedded();
    /// let mut decoder = Decoder::new(&catalogue);
    /// // DescribeTransactions v0 with an empty transactional id.
    /// let frame = Frame::split(b"\0\0\0\x0e\0\x41\0\0\0\0\0\0\0\0\0\x02\x01\0").0;
    /// decoder.limits = Limits { nodes: 10, ..Limits::default() };
    /// let mut tree = Tree::new();
    /// decoder.request(frame, &mut tree);
    /// let mut nodes = tree.section().len();
    /// while decoder.next_section(frame, &mut tree) {
    ///     nodes += tree.section().len();
    /// }
    /// assert_eq!(nodes, 14);
    /// ```
    pub fn next_section(&mut self, frame: Frame<'_>, tree: &mut Tree) -> bool {
        let read_as = tree.read_as.clone();
        if read_as == ReadAs::Other {
            return false;
        }
        let Some(next) = tree.rest() else { return false };
        tree.next_section = Some(next);
        let mask = tree.mask.take();
        self.decode_as(frame, &read_as, tree);
        tree.hide(frame.bytes, &mask.unwrap_or_default());
        true
    }

    /// Decodes the elements of an array that lacks bytes. While a message is being identified, its count ends the decoding.
    pub(crate) fn decode_short_array(&mut self, frame: Frame<'_>, tree: &mut Tree) {
        let has_one = tree.diagnostics.iter().any(
            |diagnostic| matches!(diagnostic.kind, DiagnosticKind::Count { stated, found, .. } if stated <= found),
        );
        // Further sections would not continue this one.
        if !has_one || tree.read_as == ReadAs::Other || tree.has_next_section() {
            return;
        }
        let mut other = Tree::new();
        self.short_arrays = true;
        self.decode_as(frame, &tree.read_as, &mut other);
        self.short_arrays = false;
        if !other.has_next_section() {
            *tree = other;
        }
    }

    /// Decodes a frame into `tree` as what another tree says it is.
    pub(crate) fn decode_as(&mut self, frame: Frame<'_>, read_as: &ReadAs, tree: &mut Tree) -> Heading {
        match *read_as {
            ReadAs::Response { asked, enveloped } => self.response_with(frame, asked, enveloped, tree),
            ReadAs::Body(direction, key, version) => self.body(frame.bytes, direction, (key, version), tree),
            ReadAs::Payload(ref payload) => self.payload(frame.bytes, payload, tree),
            ReadAs::Request | ReadAs::Other => self.request(frame, tree),
        }
    }

    /// Replaces the content of `tree` with an unrecognized frame: its size field, and the rest as raw bytes.
    pub(crate) fn unrecognized(&mut self, frame: Frame<'_>, tree: &mut Tree) -> Heading {
        tree.start(&self.limits);
        tree.read_as = ReadAs::Other;
        let root = tree.open(NodeType::new(Kind::Message, Flags::empty(), builtin::UNKNOWN_MESSAGE), 0);
        let scope = self.scope();
        let mut fields = FieldDecoder::new(Cursor::new(frame.bytes, 0, &scope, tree));
        if size_field(&mut fields, frame, Direction::Response).is_ok() {
            let kind = match schema_registry::id_of_input(frame.bytes) {
                Some(schema_id) if !frame.sized => DiagnosticKind::RegistryValue { schema_id },
                _ => DiagnosticKind::Unrecognized,
            };
            fields.cursor.report(builtin::UNKNOWN_MESSAGE, fields.cursor.pos(), kind);
            fields.cursor.raw_rest(builtin::UNDECODED);
        }
        let stop = fields.cursor.pos();
        tree.close(root, stop);
        Heading { answered: false, ..Heading::new(Direction::Request) }
    }

    /// Decodes a request into `tree`, replacing its content.
    pub fn request(&mut self, frame: Frame<'_>, tree: &mut Tree) -> Heading {
        if whole(frame).is_none()
            && frame.sized
            && bad_size(frame.bytes, MIN_REQUEST_SIZE).flatten().is_some()
        {
            return self.unrecognized(frame, tree);
        }
        tree.start(&self.limits);
        tree.read_as = ReadAs::Request;
        let mut heading = Heading::new(Direction::Request);
        let content = self.content_of(frame, None);
        if let Ok((_, header)) = request_header(content) {
            heading.api_key = Some(header.api_key);
            heading.api_version = Some(header.api_version);
            heading.correlation_id = Some(header.correlation_id);
        } else if let Ok((rest, key)) = primitive::int16(content) {
            heading.api_key = Some(key);
            heading.api_version = primitive::int16(rest).ok().map(|(_, version)| version);
        }
        self.message(frame, content, &mut heading, None, tree);
        heading
    }

    /// Decodes a response to a request of the given API and version into `tree`, replacing its content.
    pub fn response(&mut self, frame: Frame<'_>, api_key: i16, asked: i16, tree: &mut Tree) -> Heading {
        self.response_with(frame, (api_key, asked), None, tree)
    }

    /// Like [`Decoder::response`], for a response to a request that contained another one. `enveloped` is the
    /// API key and version of the contained request.
    pub fn response_with(
        &mut self,
        frame: Frame<'_>,
        (api_key, asked): (i16, i16),
        enveloped: Option<(i16, i16)>,
        tree: &mut Tree,
    ) -> Heading {
        if whole(frame).is_none()
            && frame.sized
            && bad_size(frame.bytes, MIN_RESPONSE_SIZE).flatten().is_some()
        {
            return self.unrecognized(frame, tree);
        }
        tree.start(&self.limits);
        tree.read_as = ReadAs::Response { asked: (api_key, asked), enveloped };
        let content = self.content_of(frame, Some((api_key, asked)));
        let mut heading = Heading {
            api_key: Some(api_key),
            api_version: Some(asked),
            correlation_id: primitive::parsed(response_header(content)),
            enveloped,
            ..Heading::new(Direction::Response)
        };
        let mut report = None;
        // The error code that indicates a downgrade is the first field of the body, after a header of four
        // bytes.
        let error_code = content.get(4..).and_then(|body| primitive::int16(body).ok()).map(|(_, code)| code);
        if let Some(rule) = Rules::get().downgrade(api_key)
            && error_code == Some(rule.error_code)
            && asked != rule.version
        {
            heading.api_version = Some(rule.version);
            report = Some(DiagnosticKind::Downgraded { asked, got: rule.version, reason: &rule.reason });
        }
        self.message(frame, content, &mut heading, report, tree);
        heading
    }

    /// Decodes a response with the layout of a version, even if its error code calls for another.
    pub(crate) fn response_as_written(&mut self, frame: Frame<'_>, asked: (i16, i16), tree: &mut Tree) {
        tree.start(&self.limits);
        tree.read_as = ReadAs::Response { asked, enveloped: None };
        let mut heading = Heading {
            api_key: Some(asked.0),
            api_version: Some(asked.1),
            ..Heading::new(Direction::Response)
        };
        self.message(frame, frame.content(), &mut heading, None, tree);
    }

    /// The header and the body of a request, or of the `response` of an API and a version. They follow a second size field
    /// if only then they fit the frame, as after a relay that has framed a frame.
    #[inline]
    fn content_of<'f>(&mut self, frame: Frame<'f>, response: Option<(i16, i16)>) -> &'f [u8] {
        match frame.inner() {
            Some(inner) if self.has_size_twice(frame, inner, response) => inner.content(),
            _ => frame.content(),
        }
    }

    #[cold]
    fn has_size_twice(&mut self, frame: Frame<'_>, inner: Frame<'_>, response: Option<(i16, i16)>) -> bool {
        // With four more bytes after it, a response of zeros fits the inner frame too, under the correlation id 0.
        let shorter = Frame { bytes: &frame.bytes[..inner.bytes.len()], ..frame };
        let is_padded = inner.content().starts_with(&[0; 4]) && self.is_filled(shorter, response);
        self.is_filled(inner, response) && !self.is_filled(frame, response) && !is_padded
    }

    fn is_filled(&mut self, frame: Frame<'_>, response: Option<(i16, i16)>) -> bool {
        let layout = match (response, request_header(frame.content())) {
            (Some((key, version)), _) => self.layout(Direction::Response, key, version),
            (None, Ok((_, header))) => self.layout(Direction::Request, header.api_key, header.api_version),
            (None, Err(_)) => None,
        };
        layout.is_some_and(|layout| {
            extent::after(layout.header, frame.content()).is_some_and(|body| extent::fills(layout.body, body))
        })
    }

    /// Decodes a frame whose header begins with `content`.
    fn message(
        &mut self,
        frame: Frame<'_>,
        content: &[u8],
        heading: &mut Heading,
        report: Option<DiagnosticKind>,
        tree: &mut Tree,
    ) {
        if self.read_message(frame, content, heading, report, tree) {
            tree.conceal_flagged(frame.bytes);
        }
        self.validate(frame, heading, tree);
    }

    /// Adds notes for violations of Kafka's rules, if they are wanted.
    #[inline]
    pub(super) fn validate(&mut self, frame: Frame<'_>, heading: &Heading, tree: &mut Tree) {
        if self.limits.rules
            && self.is_shown
            && let Some((key, version)) = heading.api_key.zip(heading.api_version)
            && let Some(layout) = self.layout(heading.direction, key, version)
        {
            layout.validator.get_or_insert_with(|| Validator::new(layout.body)).annotate(tree, frame.bytes);
        }
    }

    /// Returns whether messages of its API can carry secrets.
    fn read_message(
        &mut self,
        frame: Frame<'_>,
        content: &[u8],
        heading: &mut Heading,
        report: Option<DiagnosticKind>,
        tree: &mut Tree,
    ) -> bool {
        let direction = heading.direction;
        let (known, scope) = (heading.api_key.zip(heading.api_version), self.scope());
        let is_for_names = self.is_for_names;
        let Some(layout) = known.and_then(|(key, version)| self.layout(direction, key, version)) else {
            let title = self.unknown_title(heading, tree);
            framed(frame, direction, title, &scope, tree, |fields| self.unknown(fields, frame, heading));
            return self.catalogue.is_sensitive_api(heading.api_key);
        };
        let is_sensitive = layout.body.is_sensitive;
        let ids = layout_ids(tree, layout);
        let title = NodeType::new(Kind::Message, Flags::empty(), 0).in_layout(ids.1);
        framed(frame, direction, title, &scope, tree, |fields| {
            fields.cursor.is_sensitive = is_sensitive;
            if fields.cursor.left() > content.len() {
                second_size(fields);
            }
            known_header(fields, frame, heading, layout, ids.0)?;
            if is_for_names && !layout.body.names_topics && !is_sensitive {
                // Nobody sees these bytes, so they are not searched for secrets as other raw bytes are.
                let left = fields.cursor.left();
                fields.cursor.leaf(NodeType::new(Kind::Raw, Flags::empty(), builtin::UNDECODED), left);
                return Ok(());
            }
            known_body(fields, frame, heading, layout, ids.1, report)
        });
        is_sensitive
    }

    /// Returns the root node of a message with an unknown layout.
    fn unknown_title(&mut self, heading: &Heading, tree: &mut Tree) -> NodeType {
        // If only the version is unknown, the name of the API is still known.
        let api = heading.api_key.and_then(|key| self.catalogue.api(key));
        let newest =
            api.and_then(|api| self.catalogue.body_layout(heading.direction, api.key, api.versions.high()));
        match (newest, heading.direction) {
            (Some(layout), _) => {
                NodeType::new(Kind::Message, Flags::empty(), 0).in_layout(layout_id(tree, layout))
            }
            (None, Direction::Request) => {
                NodeType::new(Kind::Message, Flags::empty(), builtin::UNKNOWN_REQUEST)
            }
            (None, Direction::Response) => {
                NodeType::new(Kind::Message, Flags::empty(), builtin::UNKNOWN_RESPONSE)
            }
        }
    }

    /// Decodes a message with an unknown layout: the fields that all headers have, and the rest as raw bytes.
    fn unknown(
        &mut self,
        fields: &mut FieldDecoder<'_, Tree>,
        frame: Frame<'_>,
        heading: &mut Heading,
    ) -> Result<(), Stopped> {
        fields.cursor.is_sensitive = self.catalogue.is_sensitive_api(heading.api_key);
        let common = match heading.direction {
            Direction::Request => 1,
            Direction::Response => 0,
        };
        if let Some(layout) = self.catalogue.header_layout(heading.direction, common) {
            let id = layout_id(fields.cursor.receiver, layout);
            let mark = fields
                .cursor
                .receiver
                .open(NodeType::new(Kind::Header, Flags::empty(), 0).in_layout(id), fields.cursor.pos());
            let result = fields.message(&Route { layout, id, flags: Flags::HEADER });
            fields.cursor.receiver.close(mark, fields.cursor.pos());
            result?;
            let client_id =
                fields.cursor.receiver.nodes[mark..].iter().find(|node| node.kind() == Kind::String);
            heading.client_id = client_id.map(|node| node.content(frame.bytes));
        }
        let unknown = match (heading.api_key, heading.api_version) {
            (Some(key), Some(version)) => Some(match self.catalogue.api(key) {
                Some(Api { name, versions, .. }) => {
                    let is_probe =
                        heading.direction == Direction::Request && Rules::get().downgrade(key).is_some();
                    DiagnosticKind::UnknownVersion { api: name.clone(), version, known: *versions, is_probe }
                }
                None => DiagnosticKind::UnknownApi { key },
            }),
            // The header was too short, which has been reported.
            _ => None,
        };
        if let Some(unknown) = unknown {
            fields.cursor.report(builtin::UNKNOWN_BODY, fields.cursor.pos(), unknown);
        }
        fields.cursor.raw_rest(builtin::UNKNOWN_BODY);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::api_keys::API_VERSIONS;

    #[test]
    fn a_body_is_judged_whatever_passed_before_it() {
        let catalogue = Catalogue::embedded();
        let mut decoder = Decoder::new(&catalogue);
        decoder.limits.rules = true;
        // An ApiVersions response v3 with one API, from version 2 on, and an unknown tag.
        let mut violations = |max_version: u8, tagged: &[u8]| {
            let mut bytes = vec![0, 0, 0, 1, 0, 0, 2, 0, 3, 0, 2, 0, max_version, 0, 0, 0, 0, 0, 1];
            bytes.extend_from_slice(tagged);
            let mut tree = Tree::new();
            decoder.response(Frame::unsized_bytes(&bytes), API_VERSIONS, 3, &mut tree);
            assert!(tree.is_sound());
            tree.violations().count()
        };
        assert_eq!(violations(5, &[9, 1, 0]), 0);
        assert_eq!(violations(5, &[9, 1, 1]), 0);
        assert_eq!(violations(1, &[9, 1, 1]), 1);
        assert_eq!(violations(1, &[9, 1, 1]), 1);
        // The tag SupportedFeatures, with a name of 32,768 bytes.
        let feature = [&[0, 0x89, 0x80, 2, 2, 0x81, 0x80, 2][..], &[b'a'; 1 << 15], &[0; 5]].concat();
        assert_eq!(violations(5, &feature), 1);
    }
}
