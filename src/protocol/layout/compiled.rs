//! A layout: one version of a definition, compiled to a flat list of steps for the decoder.

use std::borrow::Cow;
use std::sync::{Arc, OnceLock};

use super::record_schemas::Detail;
use super::value::Value;
use super::{Flags, Kind, Node, NodeType};
use crate::protocol::codec::protobuf;
use crate::protocol::codec::scalar::Scalar;
use crate::protocol::schema::summary::{MAX_SUMMARY, split_summary};
use crate::protocol::schema::{
    Absence, Format, Meaning, MessageKind, NameRule, Role, Secrecy, Slot, Versions,
};
use crate::support::escape;

/// One version of a definition, compiled.
#[derive(Debug)]
pub struct Layout {
    /// Kafka's name for the message, such as `FetchRequest`.
    pub name: String,
    /// The kind of message that it describes.
    pub kind: MessageKind,
    /// The API key or record type.
    pub api_key: Option<i16>,
    /// The version.
    pub version: i16,
    /// Whether the version is flexible.
    pub flexible: bool,
    /// The fields. Nodes refer to them by index.
    pub fields: Vec<Field>,
    /// The steps of all structures. Those of one structure are contiguous.
    pub steps: Vec<Step>,
    /// The segments of all structures. Those of one structure are contiguous.
    pub segments: Vec<Segment>,
    /// The nodes of segments, with offsets relative to the start of their segment.
    pub templates: Vec<Node>,
    /// The tagged fields of all structures. Those of one structure are contiguous and ordered by tag.
    pub tagged: Vec<Tagged>,
    /// The tags that structures have in other versions only. Those of one structure are contiguous.
    pub foreign: Vec<Foreign>,
    /// The structures. The first is the message itself.
    pub bodies: Vec<Body>,
    /// The arrays.
    pub arrays: Vec<ArrayLayout>,
    /// What each field says about the subject of a message. Empty if the layout has no steps.
    pub(crate) marks: Vec<super::Marks>,
    /// What the line of a message says, resolved on first use.
    pub(super) line: OnceLock<Option<super::line::Line>>,
    /// Whether it has topic ids as well as topic names.
    pub names_topics: bool,
    /// Whether it has a field for a group, or contains another message.
    pub may_name_groups: bool,
    /// Whether it has record batches.
    pub has_records: bool,
    /// Whether messages of its API, or records of its type, can carry secrets.
    pub is_sensitive: bool,
    /// Whether it has fields that mark a preceding value as secret.
    pub flags_secrets: bool,
}

impl Layout {
    /// Whether one of its own fields can be secret.
    pub(crate) fn has_secret_field(&self) -> bool {
        self.is_sensitive && self.fields.iter().any(|field| field.secrecy != Secrecy::None)
    }
}

/// A field, an array element, or the message itself: the information that is shared by all of its nodes.
#[derive(Debug)]
pub struct Field {
    /// Its name.
    pub name: Arc<str>,
    /// The names by which a path also finds it; see [`super::other_names`].
    pub(crate) other_names: Vec<Cow<'static, str>>,
    /// Its type, as shown in the tree.
    pub type_name: Cow<'static, str>,
    /// Its full doc.
    pub doc: Arc<str>,
    /// Whether the first sentence of its doc is a summary. Others' docs are not written that way.
    pub(crate) has_summary: bool,
    /// The meaning of its values.
    pub meaning: Option<&'static Meaning>,
    /// The meaning of null and empty, for an array.
    pub absence: Option<&'static Absence>,
    /// The versions that have the field.
    pub versions: Versions,
    /// Whether it is the key that identifies an element of the surrounding array.
    pub map_key: bool,
    /// Whether its value is the id of a broker.
    pub(crate) is_broker_id: bool,
    /// Whether its value is a transactional id.
    pub(crate) is_transactional_id: bool,
    /// The entity that it names; for an array, the entity that its elements name.
    pub entity: Option<Entity>,
    /// The purpose for which the program uses it.
    pub role: Option<Role>,
    /// The information that later payloads take from it.
    pub(crate) slot: Option<Slot>,
    /// The format of its content.
    pub(crate) format: Option<&'static Format>,
    /// Whether its value is secret.
    pub(crate) secrecy: Secrecy,
    /// Whether it marks a preceding value as secret.
    pub(crate) flags_secrets: bool,
    /// Whether it is an error message, which can quote a password.
    pub(crate) is_error_text: bool,
    /// The value that is assumed when the field is absent, if that is not the default of its type.
    pub default: Option<Value>,
    /// Details of a field in a schema for keys and values.
    pub(crate) detail: Option<Box<Detail>>,
    /// Texts for the tree, built when they are first shown.
    texts: OnceLock<Texts>,
    /// Its name in JSON, built on first use.
    json_texts: OnceLock<JsonTexts>,
}

/// The entity that a field names.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Entity {
    /// A topic.
    Topic,
    /// A topic, by its id.
    TopicId,
    /// A group.
    Group,
    /// An entity determined by another field.
    Other(&'static NameRule),
}

/// The texts of a field in the tree.
#[derive(Debug)]
struct Texts {
    label: Box<str>,
    short_doc: Box<str>,
    escaped_summary: Box<str>,
    escaped_doc: Box<str>,
}

/// The texts of a field in JSON.
#[derive(Debug)]
struct JsonTexts {
    name: Box<str>,
    key: Box<[u8]>,
}

/// The number of characters that are left of a doc that is too long for the tree.
const DOC_CUT: usize = 75;

impl Field {
    /// A field without further information.
    pub fn new(name: Arc<str>, type_name: Cow<'static, str>, doc: Arc<str>) -> Field {
        Field {
            name,
            other_names: Vec::new(),
            type_name,
            doc,
            has_summary: false,
            meaning: None,
            absence: None,
            versions: Versions::ALL,
            map_key: false,
            is_broker_id: false,
            is_transactional_id: false,
            entity: None,
            role: None,
            slot: None,
            format: None,
            secrecy: Secrecy::None,
            flags_secrets: false,
            is_error_text: false,
            default: None,
            detail: None,
            texts: OnceLock::new(),
            json_texts: OnceLock::new(),
        }
    }

    /// Returns the value of a leaf of the kind [`Kind::Scalar`] or [`Kind::Protobuf`].
    #[inline]
    pub(crate) fn scalar<'b>(&self, kind: Kind, bytes: &'b [u8]) -> Scalar<'b> {
        let value = match kind {
            Kind::Protobuf => protobuf::field(bytes).map(|(_, value)| value.typed(&self.type_name)),
            _ => self.detail.as_ref().and_then(|detail| detail.read(bytes)).map(|parts| parts.value),
        };
        value.unwrap_or(Scalar::Null)
    }

    /// Whether more than its type determines how it or a later field is read.
    pub(crate) fn is_bound(&self) -> bool {
        self.slot.is_some() || self.format.is_some() || self.secrecy != Secrecy::None
    }

    /// Returns the field with a meaning of its values.
    pub(crate) fn with_meaning(self, meaning: Option<&'static Meaning>) -> Field {
        Field { meaning, ..self }
    }

    /// Returns the field with details from a schema for keys and values.
    pub(crate) fn with_detail(self, detail: Detail) -> Field {
        Field { detail: Some(Box::new(detail)), ..self }
    }

    /// `name type`, the beginning of its line in the tree.
    #[inline]
    pub fn label(&self) -> &str {
        &self.texts().label
    }

    /// The summary of its doc, or all of a doc that has none.
    pub fn summary(&self) -> &str {
        if self.has_summary { split_summary(&self.doc).0 } else { &self.doc }
    }

    /// Whether its values are Kafka's error codes. Streams and Connect have codes of their own.
    #[inline]
    pub fn is_error_code(&self) -> bool {
        self.meaning.is_some_and(Meaning::is_error_code)
    }

    /// Its doc as shown in the tree, with a leading space; empty if it has none.
    #[inline]
    pub(crate) fn short_doc(&self) -> &str {
        &self.texts().short_doc
    }

    /// Its [summary](Field::summary) as one line.
    pub(crate) fn escaped_summary(&self) -> &str {
        &self.texts().escaped_summary
    }

    /// Its doc as one line.
    pub(crate) fn escaped_doc(&self) -> &str {
        &self.texts().escaped_doc
    }

    /// Its name in Kafka's JSON: the first letter is lowercase.
    pub fn json_name(&self) -> &str {
        &self.json_texts().name
    }

    /// That name as the key of a member: in quotes, after a comma and before a colon.
    #[inline]
    pub(crate) fn json_key(&self) -> &[u8] {
        &self.json_texts().key
    }

    #[inline]
    fn json_texts(&self) -> &JsonTexts {
        self.json_texts.get_or_init(|| {
            let (name, mut key) = (lower_first(&self.name), b",".to_vec());
            // Writing to memory does not fail.
            escape::write_json_string(&mut key, &name).unwrap_or(());
            key.push(b':');
            JsonTexts { name: name.into(), key: key.into() }
        })
    }

    #[inline]
    fn texts(&self) -> &Texts {
        self.texts.get_or_init(|| {
            // The docs of a user's definitions can contain any characters.
            let (name, type_name, doc) = (&*self.name, &*self.type_name, escape::line(self.summary()));
            let label = match (name.is_empty(), type_name.is_empty()) {
                (true, _) => type_name.into(),
                (_, true) => name.into(),
                _ => format!("{name} {type_name}").into(),
            };
            let escaped_doc = escape::line(&self.doc).into();
            Texts { label, short_doc: short_doc(&doc).into(), escaped_summary: doc.into(), escaped_doc }
        })
    }
}

/// Converts the first letter of a name to lowercase.
pub(crate) fn lower_first(name: &str) -> String {
    let mut letters = name.chars();
    letters.next().into_iter().flat_map(char::to_lowercase).chain(letters).collect()
}

fn short_doc(doc: &str) -> String {
    if doc.is_empty() {
        return String::new();
    }
    match doc.char_indices().nth(MAX_SUMMARY) {
        None => format!(" {doc}"),
        Some(_) => {
            let cut = doc.char_indices().nth(DOC_CUT).map_or(doc.len(), |(at, _)| at);
            // A full stop at the cut would give four dots.
            format!(" {}...", doc[..cut].trim_end_matches([' ', '.', ',']))
        }
    }
}

/// An instruction to read one value.
#[derive(Clone, Copy, Debug)]
pub struct Step {
    /// The type of the value.
    pub op: Op,
    /// Whether lengths are compact (a uvarint of the length plus one). For a nullable structure: whether its
    /// presence marker is a uvarint.
    pub compact: bool,
    /// Whether it may be null.
    pub nullable: bool,
    /// Its field.
    pub field: u16,
    /// The index of the structure or array in [`Layout::bodies`] or [`Layout::arrays`].
    pub target: u16,
}

impl Step {
    /// The node of a value of fixed size, with offset 0.
    pub fn template(&self, flags: Flags) -> Option<Node> {
        let (size, kind) = (self.op.fixed_size()?, self.op.fixed_kind()?);
        Some(Node::new(0, size, 1, NodeType::new(kind, flags, self.field)))
    }
}

/// The type of a value.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Op {
    /// One byte, 0 or 1.
    Bool,
    /// A signed byte.
    Int8,
    /// Two bytes, signed.
    Int16,
    /// Two bytes, unsigned.
    Uint16,
    /// Four bytes, signed.
    Int32,
    /// Four bytes, unsigned.
    Uint32,
    /// Eight bytes, signed.
    Int64,
    /// Eight bytes, IEEE 754.
    Float64,
    /// Sixteen bytes.
    Uuid,
    /// A length (int16, or uvarint if compact), then that many bytes of UTF-8.
    String,
    /// A length (int32, or uvarint if compact), then that many bytes.
    Bytes,
    /// Like bytes, but the content is record batches.
    Records,
    /// The fields of [`Step::target`], after an int8 presence marker if it is nullable.
    Struct,
    /// A count (int32, or uvarint if compact), then that many elements.
    Array,
}

impl Op {
    /// Returns the node kind of a type with a fixed size.
    fn fixed_kind(self) -> Option<Kind> {
        match self {
            Op::Bool => Some(Kind::Bool),
            Op::Int8 | Op::Int16 | Op::Int32 | Op::Int64 => Some(Kind::Int),
            Op::Uint16 | Op::Uint32 => Some(Kind::Uint),
            Op::Float64 => Some(Kind::Float),
            Op::Uuid => Some(Kind::Uuid),
            Op::String | Op::Bytes | Op::Records | Op::Struct | Op::Array => None,
        }
    }

    /// Returns the size in bytes of a type with a fixed size.
    pub(crate) fn fixed_size(self) -> Option<usize> {
        match self {
            Op::Bool | Op::Int8 => Some(1),
            Op::Int16 | Op::Uint16 => Some(2),
            Op::Int32 | Op::Uint32 => Some(4),
            Op::Int64 | Op::Float64 => Some(8),
            Op::Uuid => Some(16),
            Op::String | Op::Bytes | Op::Records | Op::Struct | Op::Array => None,
        }
    }
}

/// A structure: a range of [`Layout::steps`], then tagged fields if the version is flexible.
#[derive(Clone, Copy, Debug)]
pub struct Body {
    /// The first step.
    pub first_step: u32,
    /// The step after the last.
    pub end_step: u32,
    /// The first of its segments.
    pub first_segment: u32,
    /// The segment after the last.
    pub end_segment: u32,
    /// The first of its tagged fields in [`Layout::tagged`].
    pub first_tagged: u32,
    /// The one after the last.
    pub end_tagged: u32,
    /// The first of its foreign tags in [`Layout::foreign`].
    pub first_foreign: u32,
    /// The one after the last.
    pub end_foreign: u32,
    /// Whether it ends in tagged fields.
    pub flexible: bool,
    /// Whether it has fields that carry an embedded format or determine how one is read. Decoding it then
    /// depends on their values.
    pub bound: bool,
    /// The minimum size in bytes.
    pub min_size: u32,
}

/// A part of a structure's steps: a run of fields of fixed size, or a single other field.
///
/// It holds what the decoder needs as long as the bytes need no diagnostic, which is almost always the case.
/// Otherwise the decoder executes the steps.
#[derive(Clone, Copy, Debug)]
pub struct Segment {
    /// The kind of segment.
    pub kind: SegmentKind,
    /// Whether its length is compact (a uvarint of the length plus one).
    pub compact: bool,
    /// Whether it may be null.
    pub nullable: bool,
    /// The type of its node, for a string or an array.
    pub node_type: NodeType,
    /// The first step.
    pub first_step: u32,
    /// The step after the last.
    pub end_step: u32,
    /// The index of the run's first node, or of the element's node, in [`Layout::templates`].
    pub first_template: u32,
    /// The index of the element's structure in [`Layout::bodies`].
    pub body: u16,
    /// The size of a run, or the minimum size of an element, in bytes.
    pub size: u32,
}

/// The kind of a segment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SegmentKind {
    /// Consecutive fields of fixed size.
    Run,
    /// A bool.
    Bool,
    /// A string.
    String,
    /// A string that is searched for a password, unless it is null or empty.
    ErrorText,
    /// Bytes.
    Bytes,
    /// An array of elements of fixed size.
    FixedArray,
    /// An array of structures.
    StructArray,
    /// Any other field.
    Field,
}

/// An array.
#[derive(Clone, Copy, Debug)]
pub struct ArrayLayout {
    /// The step that reads one element.
    pub element: Step,
    /// The minimum size of an element in bytes. It is 1 for a structure without fields, so that counts stay
    /// bounded.
    pub min_size: u32,
    /// The node of an element of fixed size, with offset 0.
    pub template: Option<Node>,
}

/// A tagged field.
#[derive(Clone, Copy, Debug)]
pub struct Tagged {
    /// Its tag.
    pub tag: u32,
    /// The step that reads its value.
    pub step: Step,
}

/// A tag that a structure has in other versions only.
#[derive(Clone, Copy, Debug)]
pub struct Foreign {
    /// The tag.
    pub tag: u32,
    /// The field. Its versions are those in which it is tagged.
    pub field: u16,
}

impl Layout {
    /// The step for the elements of an array, or else the step itself.
    pub(crate) fn value_step(&self, step: &Step) -> Step {
        if step.op == Op::Array { self.arrays[usize::from(step.target)].element } else { *step }
    }

    /// The steps of a structure.
    #[inline]
    pub fn steps_of(&self, body: &Body) -> &[Step] {
        &self.steps[body.first_step as usize..body.end_step as usize]
    }

    /// The segments of a structure.
    #[inline]
    pub(crate) fn segments_of(&self, body: &Body) -> &[Segment] {
        &self.segments[body.first_segment as usize..body.end_segment as usize]
    }

    /// The nodes of a run.
    #[inline]
    pub(crate) fn templates_of(&self, run: &Segment) -> &[Node] {
        let first = run.first_template as usize;
        &self.templates[first..first + (run.end_step - run.first_step) as usize]
    }

    /// The tagged fields of a structure.
    pub fn tagged_of(&self, body: &Body) -> &[Tagged] {
        &self.tagged[body.first_tagged as usize..body.end_tagged as usize]
    }

    /// The fields of a structure, and then its tagged ones.
    pub(crate) fn all_steps_of<'l>(
        &'l self,
        body: &Body,
    ) -> impl Iterator<Item = &'l Step> + Clone + use<'l> {
        self.steps_of(body).iter().chain(self.tagged_of(body).iter().map(|tagged| &tagged.step))
    }

    /// The step of a field or an element.
    pub(crate) fn step_of(&self, field: u16) -> Option<&Step> {
        let tagged = self.tagged.iter().map(|tagged| &tagged.step);
        let elements = self.arrays.iter().map(|array| &array.element);
        self.steps.iter().chain(tagged).chain(elements).find(|step| step.field == field)
    }

    /// The tags that a structure has in other versions only.
    pub(crate) fn foreign_of(&self, body: &Body) -> &[Foreign] {
        &self.foreign[body.first_foreign as usize..body.end_foreign as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::short_doc;

    #[test]
    fn long_docs_are_truncated() {
        assert_eq!(short_doc(""), "");
        assert_eq!(short_doc("two words"), " two words");
        assert_eq!(short_doc(&"x".repeat(78)), format!(" {}", "x".repeat(78)));
        assert_eq!(short_doc(&"x".repeat(79)), format!(" {}...", "x".repeat(75)));
        assert_eq!(short_doc(&format!("{} and more", "é".repeat(74))), format!(" {}...", "é".repeat(74)));
        assert_eq!(short_doc(&format!("{}. More", "x".repeat(74))), format!(" {}...", "x".repeat(74)));
    }
}
