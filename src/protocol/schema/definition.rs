//! A message definition: the content of one of Kafka's JSON files.

use std::fmt;
use std::sync::Arc;

use super::versions::Versions;

/// The kind of message that a definition describes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum MessageKind {
    /// The body of a request.
    Request,
    /// The body of a response.
    Response,
    /// The header of a request or a response.
    Header,
    /// A structure embedded in other data, such as a subscription or a control record.
    Data,
    /// A record of the cluster metadata log.
    Metadata,
    /// The key of a record that a coordinator writes to its internal topic.
    CoordinatorKey,
    /// The value of a record that a coordinator writes to its internal topic.
    CoordinatorValue,
}

impl MessageKind {
    /// All kinds.
    pub const ALL: [MessageKind; 7] = [
        MessageKind::Request,
        MessageKind::Response,
        MessageKind::Header,
        MessageKind::Data,
        MessageKind::Metadata,
        MessageKind::CoordinatorKey,
        MessageKind::CoordinatorValue,
    ];

    /// The value of `type` in a definition file.
    pub fn word(self) -> &'static str {
        match self {
            MessageKind::Request => "request",
            MessageKind::Response => "response",
            MessageKind::Header => "header",
            MessageKind::Data => "data",
            MessageKind::Metadata => "metadata",
            MessageKind::CoordinatorKey => "coordinator-key",
            MessageKind::CoordinatorValue => "coordinator-value",
        }
    }

    /// Returns the kind for the value of `type` in a definition file.
    pub(crate) fn from_word(word: &str) -> Option<MessageKind> {
        MessageKind::ALL.into_iter().find(|kind| kind.word() == word)
    }
}

/// A definition: a message in all its versions.
#[derive(Clone, PartialEq, Debug)]
pub struct Message {
    /// The name in Kafka, such as `FetchRequest`.
    pub name: String,
    /// The kind of message.
    pub kind: MessageKind,
    /// Its purpose, in our own words. Empty for requests and responses; see `super::ApiHistory` for those.
    pub about: Arc<str>,
    /// Whether the docs of its fields are ours, so that each begins with a [summary](super::summary).
    pub has_own_docs: bool,
    /// The API key of a request or response; the record type of a metadata or coordinator record.
    pub api_key: Option<i16>,
    /// The listeners that serve it (`broker`, `controller`, `zkBroker`). Requests only.
    pub listeners: Vec<String>,
    /// The versions. Empty for an API that was removed from Kafka.
    pub valid_versions: Versions,
    /// The deprecated versions.
    pub deprecated_versions: Versions,
    /// The versions with compact lengths and tagged fields (KIP-482).
    pub flexible_versions: Versions,
    /// The headers of a request or response (`headerVersions`), in the order of the versions. Definitions up to
    /// Kafka 4.4 have none.
    pub header_versions: Vec<DeclaredHeader>,
    /// Whether the highest version may still change.
    pub latest_version_unstable: bool,
    /// The fields, in wire order.
    pub fields: Vec<FieldDefinition>,
    /// Structures that are used by several fields.
    pub common_structs: Vec<CommonStruct>,
}

/// An entry of `headerVersions`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DeclaredHeader {
    /// The versions of the message.
    pub versions: Versions,
    /// The version of their header.
    pub header: i16,
}

impl Message {
    /// Returns the version of the header that the definition declares for a version, if it declares one.
    pub fn declared_header(&self, version: i16) -> Option<i16> {
        self.header_versions.iter().find(|entry| entry.versions.contains(version)).map(|entry| entry.header)
    }

    /// Returns the fields of a field's structure, wherever it is defined.
    pub fn struct_fields<'m>(&'m self, field: &'m FieldDefinition) -> Option<&'m [FieldDefinition]> {
        if !field.fields.is_empty() {
            return Some(&field.fields);
        }
        let name = field.field_type.struct_name()?;
        self.common_structs.iter().find(|common| common.name == name).map(|common| common.fields.as_slice())
    }
}

/// A structure that is used by several fields of a message (`commonStructs`).
#[derive(Clone, PartialEq, Debug)]
pub struct CommonStruct {
    /// The name that fields refer to it by.
    pub name: String,
    /// The versions that use it.
    pub versions: Versions,
    /// The fields, in wire order.
    pub fields: Vec<FieldDefinition>,
}

/// A field of a message or structure.
#[derive(Clone, PartialEq, Debug)]
pub struct FieldDefinition {
    /// The name in Kafka, such as `TopicId`.
    pub name: Arc<str>,
    /// Its type.
    pub field_type: FieldType,
    /// The versions that have the field.
    pub versions: Versions,
    /// The versions in which it may be null.
    pub nullable_versions: Versions,
    /// The versions in which it is a tagged field.
    pub tagged_versions: Versions,
    /// The tag, if it is a tagged field.
    pub tag: Option<u32>,
    /// The versions in which its length is compact, if they differ from those of the message.
    pub flexible_versions: Option<Versions>,
    /// Whether its value may be dropped silently in versions without the field.
    pub ignorable: bool,
    /// Whether it is the key that identifies an element of the surrounding array.
    pub map_key: bool,
    /// Whether Kafka's own code references the input instead of copying the value.
    pub zero_copy: bool,
    /// The value that is assumed in versions without the field, as written in the file.
    pub default: Option<FieldDefault>,
    /// The kind of entity that the value refers to (`topicName`, `brokerId` …).
    pub entity_type: Option<String>,
    /// Its meaning, in one or two sentences.
    pub about: Arc<str>,
    /// The fields of its structure, if this is defined inline.
    pub fields: Vec<FieldDefinition>,
}

/// A default as written in the file. `"-1"` and `-1` are equivalent, and are distinguished only for writing
/// the file back.
#[derive(Clone, Debug)]
pub enum FieldDefault {
    /// A quoted value.
    Text(String),
    /// An unquoted value: a number, `true`, `false` or `null`.
    Bare(String),
}

impl FieldDefault {
    /// The value as text, without quotes.
    pub fn text(&self) -> &str {
        match self {
            FieldDefault::Text(text) | FieldDefault::Bare(text) => text,
        }
    }
}

impl PartialEq for FieldDefault {
    fn eq(&self, other: &FieldDefault) -> bool {
        self.text() == other.text()
    }
}

/// The type of a field.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum FieldType {
    /// One byte, 0 or 1.
    Bool,
    /// A signed byte.
    Int8,
    /// Two bytes, signed, big-endian.
    Int16,
    /// Two bytes, unsigned, big-endian.
    Uint16,
    /// Four bytes, signed, big-endian.
    Int32,
    /// Four bytes, unsigned, big-endian.
    Uint32,
    /// Eight bytes, signed, big-endian.
    Int64,
    /// Eight bytes, IEEE 754, big-endian.
    Float64,
    /// UTF-8 text with a length prefix.
    String,
    /// Sixteen bytes.
    Uuid,
    /// Bytes with a length prefix.
    Bytes,
    /// Record batches or message sets with a length prefix.
    Records,
    /// A structure, by name.
    Struct(String),
    /// A count, then that many elements.
    Array(Box<FieldType>),
}

/// The scalar types and their names in definition files.
const SCALARS: [(&str, FieldType); 12] = [
    ("bool", FieldType::Bool),
    ("int8", FieldType::Int8),
    ("int16", FieldType::Int16),
    ("uint16", FieldType::Uint16),
    ("int32", FieldType::Int32),
    ("uint32", FieldType::Uint32),
    ("int64", FieldType::Int64),
    ("float64", FieldType::Float64),
    ("string", FieldType::String),
    ("uuid", FieldType::Uuid),
    ("bytes", FieldType::Bytes),
    ("records", FieldType::Records),
];

impl FieldType {
    /// Parses Kafka's notation (`int32`, `[]string`, `TopicData`). Returns `None` for an unknown lowercase
    /// word and for an array of arrays.
    pub fn parse(text: &str) -> Option<FieldType> {
        if let Some(element) = text.strip_prefix("[]") {
            return match FieldType::parse(element)? {
                FieldType::Array(_) => None,
                element => Some(FieldType::Array(Box::new(element))),
            };
        }
        if let Some((_, scalar)) = SCALARS.iter().find(|(word, _)| *word == text) {
            return Some(scalar.clone());
        }
        let is_struct_name = text.starts_with(|first: char| first.is_ascii_uppercase())
            && text.bytes().all(|b| b.is_ascii_alphanumeric());
        is_struct_name.then(|| FieldType::Struct(text.to_owned()))
    }

    /// The name of a scalar type.
    pub(crate) fn scalar_word(&self) -> Option<&'static str> {
        SCALARS.iter().find(|(_, known)| known == self).map(|(word, _)| *word)
    }

    /// The name of the structure, for a structure or an array of structures.
    pub fn struct_name(&self) -> Option<&str> {
        match self {
            FieldType::Struct(name) => Some(name),
            FieldType::Array(element) => element.struct_name(),
            _ => None,
        }
    }

    /// Whether values of this type can be nullable.
    pub fn may_be_null(&self) -> bool {
        use FieldType::*;
        matches!(self, String | Bytes | Records | Struct(_) | Array(_))
    }
}

impl fmt::Display for FieldType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FieldType::Struct(name) => f.write_str(name),
            FieldType::Array(element) => write!(f, "[]{element}"),
            scalar => f.write_str(scalar.scalar_word().unwrap_or("?")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn types_round_trip_as_text() {
        for text in ["bool", "uint16", "float64", "records", "[]int32", "TopicData", "[]TopicData"] {
            assert_eq!(FieldType::parse(text).expect(text).to_string(), text);
        }
    }

    #[test]
    fn invalid_types_are_rejected() {
        for text in ["", "[]", "[][]int32", "int24", "topicData", "Topic-Data", "[] int32"] {
            assert_eq!(FieldType::parse(text), None, "{text:?}");
        }
    }
}
