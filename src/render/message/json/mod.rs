//! Messages as JSON: one object per line.
//!
//! ```json
//! {"direction":"request","apiKey":65,"apiName":"DescribeTransactions","apiVersion":0,"headerVersion":2,
//!  "correlationId":0,"clientId":"","size":14,"body":{"transactionalIds":[""]},"problems":[]}
//! ```
//!
//! - `direction` is `"request"` or `"response"`, or null for an unidentified frame. Other unknown values are
//!   null too.
//! - `apiVersion` is the version of the message. A broker may respond in an older version than that of the
//!   request.
//! - `clientId` is null if it is null on the wire. Responses, and requests with the header of
//!   ControlledShutdown v0, do not have one.
//! - `part` is only present for a body without size field and header. Its value is `"body"`.
//! - `size` is the value of the size field, or null if the frame has none.
//! - `body` has the format of Kafka's own JSON converters: names begin with a lower case letter, all numbers
//!   (including 64-bit ones) are JSON numbers, bytes are in base64, uuids are as Kafka prints them, and
//!   tagged fields that are present are under their names.
//! - `topicNames` has the names of the topic ids in `body` by their ids, if any are known. Encoders ignore it.
//! - `problems` lists the errors, with the same text as on standard error. It is empty for a valid
//!   message. `notes` lists other diagnostics, if there are any.
//!
//! Kafka's converters lose some information. The following extensions preserve all bytes, so that the message
//! can be restored from its JSON:
//!
//! - A records field is an array of its entries, under its own name (see below). Kafka only writes their
//!   size, as `recordsSizeInBytes`. Records that may begin within a batch (FetchSnapshot) are in base64.
//! - A string that is not valid UTF-8 is `{"base64": "…"}`, and so is a float64 that is a NaN with a payload.
//!   Other floats without a JSON number are `"NaN"`, `"Infinity"` and `"-Infinity"`, as in Kafka.
//! - `"_unknownTaggedFields": [{"tag": 9, "data": "…"}]`, at the end of a structure, has the tagged fields
//!   without a name, in their original order: unknown tags, duplicate tags, and tagged fields whose bytes do
//!   not match their definition. Those of the header are next to `clientId`.
//! - Tagged fields with their default value are included if they are on the wire. Kafka omits them.
//! - `undecoded` has the bytes that were not decoded, in base64. `body` then only has the fields before them.
//!   It is null if the API or version is unknown, or if the frame is a SASL token without a header. Without
//!   `undecoded`, the body is complete.
//! - If a message exceeds the maximum number of nodes in memory ([`Limits::nodes`](crate::protocol::tree::Limits)),
//!   `undecoded` has the bytes from the first element that is not in memory; records beyond the limit are in
//!   base64. `notes` then has a note about this.
//! - `trailing` has any bytes after the body, in base64.
//! - `hints` has possible corrections of a malformed message, or information on a response without a request.
//! - `suggestions` has those corrections as edits of the bytes on the wire, the likeliest first:
//!   `{"sure":true,"edits":[{"offset":16,"length":2,"replacement":"AAY=","sentence":"…"}]}`.
//! - `alternatives` lists other possible types of a response whose request is unknown:
//!   `{"apiKey":12,"apiName":"Heartbeat","versions":[0,1,2,3]}`.
//!
//! Keys are unique within each object.
//!
//! # Records
//!
//! ```json
//! [{"baseOffset":41,"partitionLeaderEpoch":5,"magic":2,
//!   "attributes":{"compression":"none","timestampType":"createTime","isTransactional":false,"isControl":false,"hasDeleteHorizon":false},
//!   "lastOffsetDelta":0,"baseTimestamp":1700000000000,"maxTimestamp":1700000000000,"producerId":-1,"producerEpoch":-1,"baseSequence":-1,
//!   "records":[{"attributes":0,"timestampDelta":0,"offsetDelta":0,"offset":41,"timestamp":1700000000000,
//!               "key":"order-1","value":null,"headers":[{"key":"trace","value":{"base64":"/wA="}}]}]},
//!  {"offset":42,"magic":1,"attributes":{"compression":"none","timestampType":"createTime"},"timestamp":1700000000000,"key":null,"value":"x"},
//!  "AAAAAAAAACsAAA=="]
//! ```
//!
//! A batch, or a message of magic 0 or 1, is an object if its values determine all of its bytes. Otherwise it
//! is in base64: for example, if it is truncated, has extra bytes, has a varint that is longer than
//! necessary, or has an unknown magic.
//!
//! - Names are those of the tree. Keys and values, including those of headers, are strings, or
//!   `{"base64": "…"}` if they are not UTF-8. Null and empty values are distinct.
//! - `compression` is the name of the codec, or the number of an unknown one. `otherBits` has the bits of the
//!   attributes without a name, if any are set.
//! - `crc` and `recordCount` are only present if they are wrong. The length of a batch is omitted, as it
//!   follows from the other values.
//! - `offset` and `timestamp` of a record are computed from the deltas, and null if the result is not valid.
//!   `controlType` is the type of a control record: its name in Kafka's ControlRecordType, or its number.
//!   `decodedKey` and `decodedValue` have the fields of keys and values with a definition, such as those in
//!   internal topics, or with a user's schema. Encoders ignore these members. In a compressed message set of magic 1, `relativeOffset`
//!   is the offset on the wire, which is relative to that of the set.
//! - Compressed records are written as values, and a compressed message set as `messages` instead of `value`.
//!   An encoder compresses them again, which preserves the values but not always the bytes. If the data
//!   cannot be decompressed, or if its values do not determine all bytes, `compressed` has the bytes in
//!   base64 instead of `records`, `messages` or `value`; `recordCount` is then always present.
//!
//! # Secrets
//!
//! A secret value is replaced by `{"hidden": 12}`, with its length in bytes, unless [`View::show_secrets`] is
//! set. The same applies to bytes in base64 that contain a secret, and to any value of a damaged message that
//! may be part of one: numbers, arrays, even `size`. Encoders reject hidden values.

mod alone;
mod body;
pub mod encoded;
mod lossless;
pub mod payload;
mod records;
mod schema_value;
mod suggestions;

pub(crate) use schema_value::value_as_json;

use std::collections::BTreeMap;
use std::io::{self, Write};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

pub(crate) use suggestions::write_suggestions;

use crate::inspect::diagnostics::{DiagnosticTexts, note_text};
use crate::inspect::matching::names::Alternative;
use crate::inspect::walk::Walk;
use crate::protocol::layout::{Kind, LayoutId, Marks, builtin};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Data, OMITTED_RECORDS, Severity, Tree};
use crate::render::View;

use crate::render::json_writer::JsonText;
use body::{Fields, Reach};
use records::RecordsJson;

/// Writes a message as one JSON object and a line break. `alternatives` are other possible types of the
/// message.
pub fn write_json(out: &mut Vec<u8>, view: View<'_>, alternatives: &[Alternative]) -> io::Result<()> {
    write_json_with_hints(out, view, alternatives, &[])
}

/// The same as [`write_json`], with hints about possible errors.
pub(crate) fn write_json_with_hints<W: Write + ?Sized>(
    out: &mut W,
    view: View<'_>,
    alternatives: &[Alternative],
    hints: &[String],
) -> io::Result<()> {
    write_object(out, view, alternatives, hints)?;
    out.write_all(b"\n")
}

/// The same without the line break.
pub(crate) fn write_object<W: Write + ?Sized>(
    out: &mut W,
    view: View<'_>,
    alternatives: &[Alternative],
    hints: &[String],
) -> io::Result<()> {
    let mut message = Message { view, json: JsonText::new(out) };
    message.json.open(b'{')?;
    if view.tree.payload().is_some() {
        message.alone()?;
    } else {
        message.heading()?;
        message.body()?;
        message.topic_names()?;
    }
    message.diagnostics(alternatives)?;
    message.hints(hints)?;
    message.suggestions()?;
    message.json.close(b'}')
}

/// Writes an entry of a records field, the node at `entry`, and a line break: an object for a batch or
/// message, or a string in base64 if its values do not determine all of its bytes. Secrets are hidden unless
/// `show_secrets` is set.
pub fn write_entry(
    out: &mut Vec<u8>,
    tree: &Tree,
    data: Data<'_>,
    entry: usize,
    show_secrets: bool,
) -> io::Result<()> {
    let mut json = JsonText::new(out);
    RecordsJson { tree, data, show_secrets, json: &mut json, set: None }.entry(entry)?;
    json.end_line()
}

struct Message<'v, W> {
    view: View<'v>,
    json: JsonText<W>,
}

impl<'v, W: Write> Message<'v, W> {
    /// Writes the names of the topic ids in the message, as far as they are known.
    fn topic_names(&mut self) -> io::Result<()> {
        let Some(names) = self.view.names.filter(|names| !names.is_empty()) else { return Ok(()) };
        let ids = Walk::new(self.view.tree, self.view.data(), Marks::TOPIC_ID);
        let named = BTreeMap::from_iter(ids.filter_map(|id| Some((id.bytes, names.name(id.bytes)?))));
        if named.is_empty() {
            return Ok(());
        }
        self.json.key("topicNames")?;
        self.json.open(b'{')?;
        for (id, name) in named {
            self.json.key(&URL_SAFE_NO_PAD.encode(id))?;
            self.json.string(name)?;
        }
        self.json.close(b'}')
    }

    fn heading(&mut self) -> io::Result<()> {
        let View { tree, frame, heading, catalogue, show_secrets, .. } = self.view;
        let json = &mut self.json;
        let recognized = !tree.nodes.first().is_some_and(|root| root.is_builtin(builtin::UNKNOWN_MESSAGE));
        if tree.is_body() {
            json.key("part")?;
            json.string("body")?;
        }
        json.key("direction")?;
        match recognized {
            true => json.string(heading.direction.word())?,
            false => json.null()?,
        }
        json.key("apiKey")?;
        json.optional_int(heading.api_key)?;
        json.key("apiName")?;
        match heading.api_key.and_then(|key| catalogue.api(key)) {
            Some(api) => json.string(&api.name)?,
            None => json.null()?,
        }
        json.key("apiVersion")?;
        json.optional_int(heading.api_version)?;
        let header = self.child(Kind::Header);
        let layout = header.and_then(|header| tree.layout(tree.nodes[header].layout()));
        let json = &mut self.json;
        json.key("headerVersion")?;
        json.optional_int(layout.map(|layout| layout.version))?;
        json.key("correlationId")?;
        json.optional_int(heading.correlation_id)?;
        if heading.direction == Direction::Request
            && let Some(header) = header
        {
            self.client_id(header)?;
        }
        if let (Some(header), Some(layout)) = (header, layout) {
            let tags = tree.children(header).find(|child| tree.nodes[*child].kind() == Kind::TaggedFields);
            if let Some(tags) = tags {
                let (data, json) = (tree.data(frame.bytes), &mut self.json);
                let mut fields = Fields { tree, data, layout, show_secrets, json };
                // If the tagged fields are malformed, there is no body.
                let _ = fields.tagged(tags, &layout.bodies[0])?;
            }
        }
        self.json.key("size")?;
        match !show_secrets && tree.hides_size() {
            true => self.json.hidden(4),
            false => self.json.optional_int(frame.size()),
        }
    }

    /// Writes the client id, if the header has one.
    fn client_id(&mut self, header: usize) -> io::Result<()> {
        let View { tree, frame, .. } = self.view;
        let is_text = |child: &usize| matches!(tree.nodes[*child].kind(), Kind::String | Kind::NullString);
        let Some(index) = tree.children(header).find(is_text) else { return Ok(()) };
        self.json.key("clientId")?;
        match tree.content(index, frame.bytes.into()) {
            Some(content) if self.hides(index) => self.json.hidden(content.len()),
            Some(content) => self.json.text(content),
            None => self.json.null(),
        }
    }

    /// Writes the body, and the bytes that are not part of it.
    fn body(&mut self) -> io::Result<()> {
        let View { tree, frame, show_secrets, .. } = self.view;
        let body = self.child(Kind::Body);
        let layout = body.and_then(|body| tree.layout(tree.nodes[body].layout()));
        self.json.key("body")?;
        let reach = match (body, layout) {
            (Some(body), Some(layout)) => {
                let (data, json) = (tree.data(frame.bytes), &mut self.json);
                let mut fields = Fields { tree, data, layout, show_secrets, json };
                fields.structure(body, &layout.bodies[0])?
            }
            _ => {
                self.json.null()?;
                Reach::Part
            }
        };
        if reach == Reach::Part {
            self.json.key("undecoded")?;
            let raw = self.last_raw(&[builtin::UNDECODED, builtin::UNKNOWN_BODY]);
            self.rest(self.token().or(self.folded()).or(self.cut_records()).or(raw))?;
        }
        let trailing = self.last_raw(&[builtin::TRAILING]);
        if trailing.is_some() {
            self.json.key("trailing")?;
            self.rest(trailing)?;
        }
        Ok(())
    }

    /// Writes bytes at the end, with the node that they belong to.
    fn rest(&mut self, rest: Option<(usize, &[u8])>) -> io::Result<()> {
        match rest {
            Some((index, bytes)) if self.hides(index) => self.json.hidden(bytes.len()),
            Some((_, bytes)) => self.json.base64(bytes),
            None => self.json.base64(b""),
        }
    }

    /// Whether a node contains a secret that is to be hidden.
    fn hides(&self, index: usize) -> bool {
        !self.view.show_secrets && self.view.tree.holds_secret(index)
    }

    /// Writes the hints, if there are any.
    fn hints(&mut self, hints: &[String]) -> io::Result<()> {
        if hints.is_empty() {
            return Ok(());
        }
        self.json.key("hints")?;
        self.json.open(b'[')?;
        hints.iter().try_for_each(|hint| self.json.string(hint))?;
        self.json.close(b']')
    }

    fn suggestions(&mut self) -> io::Result<()> {
        let Some(diagnosis) = self.view.diagnosis.filter(|diagnosis| diagnosis.is_explanation()) else {
            return Ok(());
        };
        write_suggestions(&mut self.json, diagnosis, self.view.show_secrets)
    }

    fn diagnostics(&mut self, alternatives: &[Alternative]) -> io::Result<()> {
        let json = &mut self.json;
        if !alternatives.is_empty() {
            json.key("alternatives")?;
            json.open(b'[')?;
            for Alternative { api_key, name, versions } in alternatives {
                json.open(b'{')?;
                if let Some(key) = api_key {
                    json.key("apiKey")?;
                    json.int((*key).into())?;
                }
                json.key(if api_key.is_some() { "apiName" } else { "payload" })?;
                json.string(name)?;
                json.key("versions")?;
                json.open(b'[')?;
                versions.iter().try_for_each(|version| json.int((*version).into()))?;
                json.close(b']')?;
                json.close(b'}')?;
            }
            json.close(b']')?;
        }
        self.json.key("problems")?;
        self.list(Severity::Malformed)?;
        let tree = self.view.tree;
        let has_notes = tree.diagnostics.iter().any(|diagnostic| diagnostic.severity() == Severity::Note);
        if has_notes || !tree.folds().is_empty() {
            self.json.key("notes")?;
            self.list(Severity::Note)?;
        }
        Ok(())
    }

    /// Writes all diagnostics of a severity as text.
    fn list(&mut self, severity: Severity) -> io::Result<()> {
        let tree = self.view.tree;
        let mut texts = DiagnosticTexts::new(tree);
        self.json.open(b'[')?;
        for diagnostic in tree.diagnostics.iter().filter(|diagnostic| diagnostic.severity() == severity) {
            let node = diagnostic.node as usize;
            // A diagnostic about the whole header or body has no useful location.
            let whole = (diagnostic.layout, diagnostic.field) == (LayoutId::BUILTIN, builtin::UNKNOWN_BODY);
            let text = match severity {
                Severity::Note if whole => note_text(tree, node),
                _ => texts.of(node),
            };
            self.json.string(&text.unwrap_or_default())?;
        }
        if severity == Severity::Malformed && tree.malformed_elsewhere() > 0 {
            self.json.string(&format!("{} more malformed fields", tree.malformed_elsewhere()))?;
        }
        if severity == Severity::Note && tree.folds().iter().any(|fold| !fold.is_filtered) {
            self.json.string(
                "the message exceeds the maximum number of nodes, so some of it is shown as bytes (see --max-nodes)",
            )?;
        }
        if severity == Severity::Note && tree.folds().iter().any(|fold| fold.is_filtered) {
            self.json.string(OMITTED_RECORDS)?;
        }
        self.json.close(b']')
    }

    /// Returns the child of the message with a kind.
    fn child(&self, kind: Kind) -> Option<usize> {
        let tree = self.view.tree;
        if tree.nodes.is_empty() {
            return None;
        }
        tree.children(0).find(|child| tree.nodes[*child].kind() == kind)
    }

    /// Returns the bytes of a SASL token without a header, after its size field.
    fn token(&self) -> Option<(usize, &'v [u8])> {
        let View { tree, frame, .. } = self.view;
        let is_token = tree.nodes.first().is_some_and(|root| root.is_builtin(builtin::SASL_TOKEN));
        is_token.then(|| (0, frame.content()))
    }

    /// Returns the bytes from the first element that is not in memory to the end of the body, except for
    /// records, which are written as bytes.
    fn folded(&self) -> Option<(usize, &'v [u8])> {
        let View { tree, frame, .. } = self.view;
        let fold = tree.folded_fields()?;
        let body = self.child(Kind::Body)?;
        let bytes = frame.bytes.get(tree.nodes[fold].start() as usize..tree.nodes[body].stop() as usize)?;
        Some((body, bytes))
    }

    /// Returns the available bytes of the records at the end of a truncated frame.
    fn cut_records(&self) -> Option<(usize, &'v [u8])> {
        let View { tree, frame, .. } = self.view;
        let records = tree.nodes.iter().rposition(|node| node.kind() == Kind::Records)?;
        let content = tree.content_after_length(records);
        let cut = tree.count(records, frame.bytes) > Some(content.len() as u64);
        cut.then(|| (records, &frame.bytes[content]))
    }

    /// Returns the last leaf of the frame and its bytes, if it is one of these builtin fields.
    fn last_raw(&self, fields: &[u16]) -> Option<(usize, &'v [u8])> {
        let View { tree, frame, .. } = self.view;
        let last = tree.nodes.iter().rposition(|node| node.kind().covers_bytes() && node.is_in_frame())?;
        let node = &tree.nodes[last];
        let is_raw = node.kind() == Kind::Raw && fields.iter().any(|field| node.is_builtin(*field));
        is_raw.then(|| (last, node.bytes(frame.bytes)))
    }
}
