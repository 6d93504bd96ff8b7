//! What a student may look up: the fields of a version with their types, and the encodings among them.
//!
//! Headers and bodies come from their layouts, so that the list says nothing about the values. Records and payloads
//! have no layout as a whole. Their fields come from the tree, each only once.

use std::collections::BTreeSet;

use crate::protocol::layout::compiled::{Body, Op, Step};
use crate::protocol::layout::{Flags, Kind, Layout, builtin};
use crate::protocol::tree::Tree;
use crate::render::View;

/// A way to write values as bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[expect(missing_docs, reason = "`rule` describes each")]
pub enum Encoding {
    Integer,
    Bool,
    Float,
    Uuid,
    Uvarint,
    Varint,
    String,
    CompactString,
    Bytes,
    CompactBytes,
    VarintBytes,
    Array,
    CompactArray,
    NullableStruct,
    TaggedFields,
}

impl Encoding {
    /// The types that have it, and one line on how it works.
    pub fn rule(self) -> (&'static str, &'static str) {
        match self {
            Encoding::Integer => (
                "int8 to int64",
                "1, 2, 4 or 8 bytes, the highest first. Negative numbers are in two's complement: -1 is ff ... ff.",
            ),
            Encoding::Bool => ("bool", "00 for false, 01 for true."),
            Encoding::Float => ("float64", "8 bytes in IEEE 754, the highest first."),
            Encoding::Uuid => ("uuid", "16 bytes."),
            Encoding::Uvarint => (
                "uvarint",
                "7 bits in each byte, the lowest first. The top bit is set if another byte follows: 300 is ac 02.",
            ),
            Encoding::Varint => (
                "varint, varlong",
                "A uvarint of 2n for n \u{2265} 0, and of -2n-1 for n < 0: 1 is 02, and -1 is 01.",
            ),
            Encoding::String => ("string", "The length n as an int16, then n bytes of UTF-8. Null is ff ff."),
            Encoding::CompactString => {
                ("compact string", "n+1 as a uvarint, then n bytes of UTF-8. Null is 00.")
            }
            Encoding::Bytes => {
                ("bytes, records", "The length n as an int32, then n bytes. Null is ff ff ff ff.")
            }
            Encoding::CompactBytes => {
                ("compact bytes, records", "n+1 as a uvarint, then n bytes. Null is 00.")
            }
            Encoding::VarintBytes => {
                ("varint bytes, string", "The length n as a varint, then n bytes. Null is 01.")
            }
            Encoding::Array => {
                ("[]", "An array: the count n as an int32, then n elements. Null is ff ff ff ff.")
            }
            Encoding::CompactArray => {
                ("compact []", "An array: n+1 as a uvarint, then n elements. Null is 00.")
            }
            Encoding::NullableStruct => {
                ("nullable struct", "01, then its fields. Null is ff, or 00 in a tagged field.")
            }
            Encoding::TaggedFields => (
                "tagged_fields",
                "Their count as a uvarint. Each has its tag and its size as uvarints, then its value.",
            ),
        }
    }

    /// The word that it adds to a type.
    fn prefix(self) -> &'static str {
        match self {
            Encoding::CompactString | Encoding::CompactBytes | Encoding::CompactArray => "compact ",
            Encoding::VarintBytes => "varint ",
            Encoding::NullableStruct => "nullable ",
            _ => "",
        }
    }

    /// The encoding of numbers that its rule refers to.
    fn builds_on(self) -> &'static [Encoding] {
        match self {
            Encoding::String | Encoding::Bytes | Encoding::Array => &[Encoding::Integer],
            Encoding::CompactString
            | Encoding::CompactBytes
            | Encoding::CompactArray
            | Encoding::TaggedFields
            | Encoding::Varint => &[Encoding::Uvarint],
            Encoding::VarintBytes => &[Encoding::Varint, Encoding::Uvarint],
            _ => &[],
        }
    }

    fn of_step(step: &Step) -> Option<Encoding> {
        let either = |compact, fixed| if step.compact { compact } else { fixed };
        Some(match step.op {
            Op::Bool => Encoding::Bool,
            Op::Int8 | Op::Int16 | Op::Uint16 | Op::Int32 | Op::Uint32 | Op::Int64 => Encoding::Integer,
            Op::Float64 => Encoding::Float,
            Op::Uuid => Encoding::Uuid,
            Op::String => either(Encoding::CompactString, Encoding::String),
            Op::Bytes | Op::Records => either(Encoding::CompactBytes, Encoding::Bytes),
            Op::Array => either(Encoding::CompactArray, Encoding::Array),
            Op::Struct if step.nullable => Encoding::NullableStruct,
            Op::Struct => return None,
        })
    }

    /// That of a node which no step describes.
    fn of_node(tree: &Tree, index: usize) -> Option<Encoding> {
        let node = &tree.nodes[index];
        let has_varint_length =
            tree.children(index).next().is_some_and(|first| tree.nodes[first].kind() == Kind::Varint);
        Some(match node.kind() {
            Kind::Int | Kind::Uint => Encoding::Integer,
            Kind::Length if node.flags().contains(Flags::COMPACT) => Encoding::Uvarint,
            Kind::Length => Encoding::Integer,
            Kind::Uvarint => Encoding::Uvarint,
            Kind::Varint => Encoding::Varint,
            Kind::VarintBytes | Kind::NullVarintBytes => Encoding::VarintBytes,
            Kind::Payload if has_varint_length => Encoding::VarintBytes,
            Kind::Bytes | Kind::NullBytes | Kind::Payload => Encoding::Bytes,
            Kind::TaggedFields => Encoding::TaggedFields,
            _ => return None,
        })
    }
}

/// A field or a structure, with the fields in it.
#[derive(Default, Debug)]
pub struct Entry {
    /// Its name.
    pub name: String,
    /// Its type, with a word for the encoding of its length; empty for a structure.
    pub type_name: String,
    /// The fields of a structure, or those of each element of an array.
    pub children: Vec<Entry>,
}

impl Entry {
    /// The child with a name and a type, which is added if it is new.
    fn child(&mut self, name: &str, type_name: String) -> &mut Entry {
        let known = self.children.iter().position(|child| child.name == name && child.type_name == type_name);
        let place = known.unwrap_or_else(|| {
            self.children.push(Entry { name: name.to_owned(), type_name, children: Vec::new() });
            self.children.len() - 1
        });
        &mut self.children[place]
    }
}

/// The fields and the encodings of a message, or of a part of it.
#[derive(Debug)]
pub struct Reference {
    /// In the order of their bytes. The contents of records and payloads follow the body.
    pub fields: Vec<Entry>,
    /// Each encoding that they have.
    pub encodings: BTreeSet<Encoding>,
}

impl Reference {
    pub(super) fn of(view: View<'_>) -> Reference {
        let mut root = Entry::default();
        let mut collector = Collector { tree: view.tree, encodings: BTreeSet::new() };
        collector.node(&mut root, view.part.unwrap_or(0));
        Reference { fields: root.children, encodings: collector.encodings }
    }

    /// Whether any field can be text, so that a student needs the codes of the letters.
    pub fn has_text(&self) -> bool {
        let of_text = [
            Encoding::String,
            Encoding::CompactString,
            Encoding::Bytes,
            Encoding::CompactBytes,
            Encoding::VarintBytes,
        ];
        of_text.iter().any(|encoding| self.encodings.contains(encoding))
    }
}

struct Collector<'t> {
    tree: &'t Tree,
    encodings: BTreeSet<Encoding>,
}

impl Collector<'_> {
    /// Adds a node and those below it.
    fn node(&mut self, parent: &mut Entry, index: usize) {
        let tree = self.tree;
        let node = &tree.nodes[index];
        let field = tree.field_of(node);
        let layout = tree.layout(node.layout());
        match (node.kind(), layout) {
            (Kind::Diagnostic | Kind::Bits, _) => {}
            (Kind::Message | Kind::Frame, _) => self.children(parent, index),
            (Kind::Header | Kind::Body, Some(layout)) if !layout.bodies.is_empty() => {
                let name = format!("{} v{}", layout.name, layout.version);
                self.structure(parent.child(&name, String::new()), layout, &layout.bodies[0]);
                self.contents(parent, index);
            }
            (Kind::Record, _) => self.children(parent.child("each Record", String::new()), index),
            (Kind::Struct, _) if node.is_builtin(builtin::HEADER) => self.children(parent, index),
            _ => match layout.and_then(|layout| Some((layout, layout.step_of(node.field())?))) {
                Some((layout, step)) => {
                    self.step(parent, layout, step, "");
                    self.contents(parent, index);
                }
                None => {
                    let type_name = self.type_name(Encoding::of_node(tree, index), &field.type_name);
                    let entry = parent.child(&field.name, type_name);
                    // The rule of the type has the length, and the count of tagged fields.
                    if node.kind() != Kind::TaggedFields {
                        self.children(entry, index);
                    }
                }
            },
        }
    }

    /// Adds the children of a node, but not what is decompressed from it.
    fn children(&mut self, parent: &mut Entry, index: usize) {
        let tree = self.tree;
        let has_length = matches!(tree.nodes[index].kind(), Kind::Records | Kind::Payload);
        for child in tree.parts(index).skip(usize::from(has_length)) {
            self.node(parent, child);
        }
    }

    /// Adds what the records and the payloads in a node contain.
    fn contents(&mut self, parent: &mut Entry, index: usize) {
        let tree = self.tree;
        let node = &tree.nodes[index];
        if !matches!(node.kind(), Kind::Records | Kind::Payload) {
            tree.parts(index).for_each(|child| self.contents(parent, child));
        } else if tree.parts(index).nth(1).is_some() {
            self.children(parent.child(&format!("in {}", tree.field_of(node).name), String::new()), index);
        }
    }

    fn structure(&mut self, entry: &mut Entry, layout: &Layout, body: &Body) {
        for step in layout.steps_of(body) {
            self.step(entry, layout, step, "");
        }
        if body.flexible {
            self.type_name(Some(Encoding::TaggedFields), "");
            let tagged_fields = entry.child("tagged_fields", String::new());
            for tagged in layout.tagged_of(body) {
                self.step(tagged_fields, layout, &tagged.step, &format!("tag {}: ", tagged.tag));
            }
        }
    }

    /// Adds a field of a layout. `lead` goes before its name.
    fn step(&mut self, parent: &mut Entry, layout: &Layout, step: &Step, lead: &str) {
        let field = &layout.fields[usize::from(step.field)];
        let value = layout.value_step(step);
        let mut type_name = self.type_name(Encoding::of_step(step), &field.type_name);
        if step.op == Op::Array && value.op != Op::Struct {
            let element = &layout.fields[usize::from(value.field)].type_name;
            let array = self.type_name(Encoding::of_step(step), "[]");
            type_name = array + &self.type_name(Encoding::of_step(&value), element);
        }
        let entry = parent.child(&format!("{lead}{}", field.name), type_name);
        if value.op == Op::Struct {
            self.structure(entry, layout, &layout.bodies[usize::from(value.target)]);
        }
    }

    /// Notes the encoding of a type, and returns the type with the word for it.
    fn type_name(&mut self, encoding: Option<Encoding>, type_name: &str) -> String {
        let Some(encoding) = encoding else { return type_name.to_owned() };
        self.encodings.insert(encoding);
        self.encodings.extend(encoding.builds_on());
        format!("{}{type_name}", encoding.prefix())
    }
}
