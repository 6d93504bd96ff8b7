//! Schemas of Protocol Buffers messages, compiled for the decoder.

#[cfg(feature = "protobuf")]
pub(super) mod files;
#[cfg(feature = "protobuf")]
mod imports;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use serde::Deserialize;

use super::field::{Detail, Encoding};
use crate::protocol::codec::protobuf::Wire;
use crate::protocol::layout::{Field, Kind, Layout, MAX_FIELDS, bare};
use crate::protocol::schema::{Meaning, Meanings};
use crate::support::escape;

/// Fields that each schema has.
pub(crate) const TAG: u16 = 0;
pub(crate) const UNKNOWN_VARINT: u16 = 1;
pub(crate) const UNKNOWN_FIXED64: u16 = 2;
pub(crate) const UNKNOWN_BYTES: u16 = 3;
pub(crate) const UNKNOWN_FIXED32: u16 = 4;
pub(crate) const GROUP: u16 = 5;

/// The messages of a schema.
#[derive(Debug)]
pub struct ProtobufSchema {
    pub layout: Arc<Layout>,
    pub messages: Vec<MessageType>,
    /// The messages that are not defined within others, in the order of the file.
    pub top: Vec<usize>,
    /// All messages of the file, ordered by their full names.
    pub sorted: Vec<usize>,
    /// A description of the types that are not defined, so that their values remain bytes.
    pub gap: Option<String>,
}

/// The type of a message.
#[derive(Default, Debug)]
pub struct MessageType {
    /// The layout field of a message that is not part of another one.
    pub root: u16,
    /// The fields by number.
    pub fields: HashMap<u32, ProtobufField>,
    /// The messages that are defined within it, by index, except for the implied entries of maps.
    pub nested: Vec<usize>,
    /// The same as in its descriptor, which also has the entries of maps. Those are `None`.
    pub described: Vec<Option<usize>>,
}

/// A field of a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ProtobufField {
    /// The layout field of the value, or of the elements.
    pub field: u16,
    /// The layout field of the whole array, if it may be packed.
    pub packed: Option<u16>,
    pub shape: Shape,
}

/// The type of a field's value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Shape {
    /// A message, by its index in the schema.
    Message(usize),
    /// A scalar: its wire type, and the node kind for elements of a packed array.
    Scalar(Wire, Kind),
}

/// A schema that is being compiled.
pub(super) struct Builder {
    fields: Vec<Field>,
    pub messages: Vec<MessageType>,
}

/// The definition of a field.
pub(super) struct Definition<'d> {
    pub number: u32,
    pub name: &'d str,
    /// The type of the value, or of the elements.
    pub type_name: &'d str,
    pub doc: &'d str,
    pub shape: Shape,
    pub meaning: Option<&'static Meaning>,
    pub detail: Detail,
}

impl Builder {
    pub fn new() -> Builder {
        let fields = [
            ("tag", "uvarint"),
            ("unknown", "varint"),
            ("unknown", "fixed64"),
            ("unknown", "bytes"),
            ("unknown", "fixed32"),
            ("unknown", "group"),
        ];
        let new =
            |(name, type_name): (&str, &'static str)| Field::new(name.into(), type_name.into(), "".into());
        Builder { fields: fields.map(new).into(), messages: Vec::new() }
    }

    fn add(&mut self, name: &str, type_name: &str, doc: &str) -> Result<&mut Field, String> {
        if self.fields.len() >= MAX_FIELDS {
            return Err(format!("more than {MAX_FIELDS} fields"));
        }
        self.fields.push(Field::new(name.into(), type_name.to_owned().into(), doc.into()));
        let last = self.fields.len() - 1;
        Ok(&mut self.fields[last])
    }

    fn last(&self) -> u16 {
        (self.fields.len() - 1) as u16
    }

    /// Adds a message without fields.
    pub fn message(&mut self, type_name: &str, doc: &str) -> Result<usize, String> {
        self.add("", type_name, doc)?.detail = Some(Box::default());
        self.messages.push(MessageType { root: self.last(), ..MessageType::default() });
        Ok(self.messages.len() - 1)
    }

    /// Adds a field to a message.
    pub fn field(&mut self, message: usize, definition: Definition<'_>) -> Result<(), String> {
        let Definition { number, name, type_name, doc, shape, meaning, detail } = definition;
        let packed = (detail.repeated && shape.wire() != Wire::Bytes).then(|| format!("[]{type_name}"));
        // The doc of an array is not repeated for its elements.
        let encoding = match type_name {
            "float" => Encoding::Float,
            "int64" => Encoding::Plain,
            _ => Encoding::Plain32,
        };
        let field = self.add(name, type_name, if packed.is_some() { "" } else { doc })?;
        (field.meaning, field.detail) = (meaning, Some(Box::new(Detail { encoding, ..detail })));
        let field = self.last();
        let packed = match packed {
            Some(type_name) => {
                self.add(name, &type_name, doc)?.detail = Some(Box::default());
                Some(self.last())
            }
            None => None,
        };
        match self.messages[message].fields.insert(number, ProtobufField { field, packed, shape }) {
            Some(_) => Err(format!("field {number} ({name}) is defined twice")),
            None => Ok(()),
        }
    }

    /// The fields of each message must have been added one after the other.
    pub fn finish(mut self, name: &str) -> ProtobufSchema {
        let range = |message: &MessageType| {
            let own = || message.fields.values().map(|field| usize::from(field.field));
            own().min().unwrap_or(0)..own().max().map_or(0, |last| last + 1)
        };
        let members: Vec<_> = self.messages.iter().map(range).collect();
        for (index, message) in self.messages.iter().enumerate() {
            let uses = message.fields.values().map(|field| (field.field, field.shape));
            for (field, shape) in uses.chain([(message.root, Shape::Message(index))]) {
                if let (Some(detail), Shape::Message(inner)) =
                    (&mut self.fields[usize::from(field)].detail, shape)
                {
                    detail.members = members[inner].clone();
                }
            }
        }
        let layout = bare::layout(name, self.fields);
        ProtobufSchema { layout, messages: self.messages, top: vec![0], sorted: Vec::new(), gap: None }
    }
}

impl Shape {
    /// Returns the shape of a scalar type, or `None` if the name is unknown.
    pub fn scalar(name: &str) -> Option<Shape> {
        Some(match name {
            "string" | "bytes" => Shape::Scalar(Wire::Bytes, Kind::Raw),
            "bool" => Shape::Scalar(Wire::Varint, Kind::Bool),
            "int32" | "int64" => Shape::ENUM,
            "uint32" | "uint64" => Shape::Scalar(Wire::Varint, Kind::Uvarint),
            "sint32" | "sint64" => Shape::Scalar(Wire::Varint, Kind::Varint),
            "fixed32" => Shape::Scalar(Wire::Fixed32, Kind::LittleUint),
            "sfixed32" => Shape::Scalar(Wire::Fixed32, Kind::LittleInt),
            "float" => Shape::Scalar(Wire::Fixed32, Kind::Scalar),
            "fixed64" => Shape::Scalar(Wire::Fixed64, Kind::LittleUint),
            "sfixed64" => Shape::Scalar(Wire::Fixed64, Kind::LittleInt),
            "double" => Shape::Scalar(Wire::Fixed64, Kind::LittleFloat),
            _ => return None,
        })
    }

    /// The shape of an enum, and of integers that can be negative.
    pub(crate) const ENUM: Shape = Shape::Scalar(Wire::Varint, Kind::Scalar);

    pub fn wire(self) -> Wire {
        match self {
            Shape::Message(_) => Wire::Bytes,
            Shape::Scalar(wire, _) => wire,
        }
    }
}

/// The format of built-in schemas.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SchemaFile {
    root: RootText,
    /// The names of meanings.
    enums: BTreeMap<String, String>,
    messages: BTreeMap<String, Vec<FieldText>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RootText {
    #[serde(rename = "type")]
    type_name: String,
    doc: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FieldText {
    number: u32,
    name: String,
    #[serde(rename = "type")]
    type_name: String,
    doc: String,
    meaning: Option<String>,
}

impl ProtobufSchema {
    /// Returns the message with a path of indexes: that of a message in the file, then those within messages.
    pub fn message(&self, indexes: &[usize]) -> Option<usize> {
        let (first, rest) = indexes.split_first()?;
        let top = *self.top.get(*first)?;
        rest.iter().try_fold(top, |message, index| self.messages[message].nested.get(*index).copied())
    }

    /// Returns the message with a path of indexes that count the entries of maps too. Confluent's serializers write
    /// these if they work from descriptors, as that for Python does.
    pub fn described(&self, indexes: &[usize]) -> Option<usize> {
        let (first, rest) = indexes.split_first()?;
        let top = *self.top.get(*first)?;
        rest.iter().try_fold(top, |message, index| *self.messages[message].described.get(*index)?)
    }

    /// Returns the message with a name: a full one, one within the package, or else the end of exactly one.
    pub fn named(&self, name: &str) -> Result<usize, String> {
        let full = |index: usize| &*self.layout.fields[usize::from(self.messages[index].root)].type_name;
        let package = self.layout.name.trim_end_matches(|c| c != '.');
        let scope = |index: usize| full(index).strip_suffix(name.trim_start_matches('.'));
        let all = || 0..self.messages.len();
        let exact =
            [package, ""].into_iter().find_map(|wanted| all().find(|index| scope(*index) == Some(wanted)));
        let mut others = all().filter(|index| scope(*index).is_some_and(|scope| scope.ends_with('.')));
        match (exact, others.next(), others.next()) {
            (Some(index), ..) | (None, Some(index), None) => Ok(index),
            (None, Some(one), Some(other)) => {
                Err(format!("{} is ambiguous: {} or {}", escape::quoted(name), full(one), full(other)))
            }
            (None, None, _) => Err(format!("no message {}", escape::quoted(name))),
        }
    }

    /// Parses a built-in schema. Its first message is the root.
    ///
    /// # Errors
    /// Returns a description of the first error in it.
    pub fn read(text: &str) -> Result<ProtobufSchema, String> {
        let file: SchemaFile = serde_json::from_str(text).map_err(|error| error.to_string())?;
        let root = &file.root;
        let others = file.messages.keys().filter(|name| **name != root.type_name);
        let names: Vec<&String> = std::iter::once(&root.type_name).chain(others).collect();
        let mut builder = Builder::new();
        for name in &names {
            builder.message(name, if **name == root.type_name { &root.doc } else { "" })?;
        }
        for (message, name) in names.iter().enumerate() {
            let texts = file.messages.get(*name).ok_or_else(|| format!("no message {name}"))?;
            for FieldText { number, name, type_name, doc, meaning } in texts {
                let element = type_name.strip_prefix("[]").unwrap_or(type_name);
                let position = names.iter().position(|name| *name == element);
                let shape = match (position, file.enums.contains_key(element)) {
                    (Some(message), _) => Shape::Message(message),
                    (None, true) => Shape::ENUM,
                    (None, false) => Shape::scalar(element).ok_or_else(|| format!("no type {element}"))?,
                };
                let meaning = meaning.as_ref().or(file.enums.get(element));
                let meaning = meaning.map(|name| named(name)).transpose()?;
                let detail = Detail { repeated: element != type_name, ..Detail::default() };
                let (number, type_name) = (*number, element);
                builder
                    .field(message, Definition { number, name, type_name, doc, shape, meaning, detail })?;
            }
        }
        Ok(builder.finish(&root.type_name))
    }
}

fn named(meaning: &str) -> Result<&'static Meaning, String> {
    Meanings::get().named(meaning).ok_or_else(|| format!("no meaning {meaning}"))
}
