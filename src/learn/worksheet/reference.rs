//! What a student may look up: the fields of a version with their types, and the encodings among them.
//!
//! Headers and bodies come from their layouts, so that the list says nothing about the values. Records and payloads
//! have no layout as a whole. Their fields come from the tree, each only once.

use std::collections::BTreeSet;

use crate::protocol::layout::compiled::{Body, Op, Step};
use crate::protocol::layout::{Flags, Kind, Layout, builtin};
use crate::protocol::schema::types::WireType;
use crate::protocol::tree::Tree;
use crate::render::View;

/// The name of a [`WireType`], or of one of the `LENGTHS`.
pub type Encoding = &'static str;

pub(super) const SIZE: Encoding = "size";
pub(super) const BATCH_LENGTH: Encoding = "batchLength";
const RECORD_LENGTH: Encoding = "length of a Record";
const VARINT_BYTES: Encoding = "varint bytes";

/// The rules for the lengths that are no part of a type.
const LENGTHS: [(Encoding, &str); 4] = [
    (SIZE, "The number of bytes that follow it. It does not count itself."),
    (BATCH_LENGTH, "The number of bytes of its batch that follow it. It does not count itself."),
    (RECORD_LENGTH, "The number of bytes of its record that follow it."),
    (VARINT_BYTES, "Bytes or text, prefixed with their length as a varint. -1 means null."),
];

/// The word that an encoding adds to a type.
fn prefix(encoding: Encoding) -> &'static str {
    match encoding {
        _ if encoding.starts_with("compact_") => "compact ",
        VARINT_BYTES => "varint ",
        "nullable_struct" => "nullable ",
        _ => "",
    }
}

/// The encodings of numbers that the rule of another one refers to.
fn builds_on(encoding: Encoding) -> &'static [Encoding] {
    match encoding {
        "string" => &["int16"],
        "bytes" | "records" | "array" => &["int32"],
        "tagged_fields" | "varint" => &["uvarint"],
        VARINT_BYTES | "varlong" => &["varint", "uvarint"],
        _ if encoding.starts_with("compact_") => &["uvarint"],
        _ => &[],
    }
}

fn encoding_of_step(step: &Step) -> Option<Encoding> {
    let either = |compact, fixed| if step.compact { compact } else { fixed };
    Some(match step.op {
        Op::Bool => "bool",
        Op::Int8 => "int8",
        Op::Int16 => "int16",
        Op::Uint16 => "uint16",
        Op::Int32 => "int32",
        Op::Uint32 => "uint32",
        Op::Int64 => "int64",
        Op::Float64 => "float64",
        Op::Uuid => "uuid",
        Op::String => either("compact_string", "string"),
        Op::Bytes => either("compact_bytes", "bytes"),
        Op::Records => either("compact_records", "records"),
        Op::Array => either("compact_array", "array"),
        Op::Struct if step.nullable => "nullable_struct",
        Op::Struct => return None,
    })
}

/// That of a node which no step describes.
fn encoding_of_node(tree: &Tree, index: usize) -> Option<Encoding> {
    let node = &tree.nodes[index];
    let has_varint_length =
        tree.children(index).next().is_some_and(|first| tree.nodes[first].kind() == Kind::Varint);
    Some(match node.kind() {
        Kind::Int | Kind::Uint | Kind::Varint => {
            WireType::find(&tree.field_of(node).type_name)?.name.as_str()
        }
        Kind::Length if node.flags().contains(Flags::COMPACT) => "uvarint",
        Kind::Length => "int32",
        Kind::Uvarint => "uvarint",
        Kind::VarintBytes | Kind::NullVarintBytes => VARINT_BYTES,
        Kind::Payload if has_varint_length => VARINT_BYTES,
        Kind::Bytes | Kind::NullBytes | Kind::Payload => "bytes",
        Kind::TaggedFields => "tagged_fields",
        _ => return None,
    })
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
        self.encodings.iter().any(|encoding| encoding.ends_with("string") || encoding.ends_with("bytes"))
    }

    /// The rule of each encoding, the simplest first.
    pub fn rules(&self) -> Vec<(Encoding, String)> {
        let of_type = |known: &'static WireType| {
            let WireType { name, size, rule, examples, .. } = known;
            let text = match examples.last() {
                Some(example) if example.value.is_boolean() => {
                    let both =
                        examples.iter().map(|example| format!("{} is {}", example.value, example.hex()));
                    format!("{size}: {}.", Vec::from_iter(both).join(", and "))
                }
                // The examples show the signs and the order of the bytes.
                Some(example) if example.value.is_number() => {
                    format!("{size}. {rule} {} is {}.", example.value, example.hex())
                }
                _ if name == "uuid" => format!("{size}. {rule}"),
                _ => rule.clone(),
            };
            (name.as_str(), text)
        };
        let lengths = LENGTHS.iter().map(|(name, rule)| (*name, (*rule).to_owned()));
        let all = WireType::all().iter().map(of_type).chain(lengths);
        all.filter(|(name, _)| self.encodings.contains(name)).collect()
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
        for (length, encoding) in [
            (builtin::SIZE, SIZE),
            (builtin::BATCH_LENGTH, BATCH_LENGTH),
            (builtin::RECORD_LENGTH, RECORD_LENGTH),
        ] {
            if node.is_builtin(length) {
                self.encodings.insert(encoding);
            }
        }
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
                    let type_name = self.type_name(encoding_of_node(tree, index), &field.type_name);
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
            self.type_name(Some("tagged_fields"), "");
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
        let mut type_name = self.type_name(encoding_of_step(step), &field.type_name);
        if step.op == Op::Array && value.op != Op::Struct {
            let element = &layout.fields[usize::from(value.field)].type_name;
            let array = self.type_name(encoding_of_step(step), "[]");
            type_name = array + &self.type_name(encoding_of_step(&value), element);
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
        self.encodings.extend(builds_on(encoding));
        format!("{}{type_name}", prefix(encoding))
    }
}
