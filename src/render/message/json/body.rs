//! Writes the fields of a structure as members of a JSON object.

use std::collections::BTreeSet;
use std::io::{self, Write};

use super::records::RecordsJson;
use crate::protocol::layout::compiled::Body;
use crate::protocol::layout::{Flags, Kind, Layout, LayoutId, Node, builtin};
use crate::protocol::schema::Rules;
use crate::protocol::tree::{Data, DiagnosticKind, Tree};
use crate::render::json_writer::JsonText;

/// The extent to which a value was decoded and written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reach {
    /// The whole value.
    Whole,
    /// A part of the value. Nothing after it was decoded.
    Part,
}

/// Writes fields described by a layout.
pub struct Fields<'f, W> {
    pub tree: &'f Tree,
    pub data: Data<'f>,
    pub layout: &'f Layout,
    pub show_secrets: bool,
    pub json: &'f mut JsonText<W>,
}

/// The parts of a tagged field.
struct Tag<'f> {
    index: usize,
    tag: u32,
    /// The index of the value's node, if the tag is known and the value was decoded.
    value: Option<usize>,
    /// The bytes of its value.
    bytes: &'f [u8],
    /// Whether the input ends within the value.
    cut: bool,
}

impl<'f, W: Write> Fields<'f, W> {
    /// Returns the children of a node that represent bytes.
    fn children(&self, node: usize) -> impl Iterator<Item = usize> + use<'f, W> {
        let tree = self.tree;
        tree.children(node).filter(|child| tree.nodes[*child].kind().covers_bytes())
    }

    fn node(&self, index: usize) -> &'f Node {
        &self.tree.nodes[index]
    }

    /// Writes a structure as an object. `body` describes its fields.
    pub fn structure(&mut self, index: usize, body: &Body) -> io::Result<Reach> {
        self.json.open(b'{')?;
        let reach = self.members(index, body)?;
        self.json.close(b'}')?;
        Ok(reach)
    }

    fn members(&mut self, index: usize, body: &Body) -> io::Result<Reach> {
        let layout = self.layout;
        let mut children = self.children(index).peekable();
        // Skips the presence byte of a nullable structure, and the data before the fields of a payload.
        while children.next_if(|child| self.is_before_fields(*child)).is_some() {}
        for step in layout.steps_of(body) {
            let Some(child) = children.next().filter(|child| self.is_there(*child)) else {
                return Ok(Reach::Part);
            };
            self.json.field_key(&layout.fields[usize::from(step.field)])?;
            if self.value(child, step.target)? == Reach::Part {
                return Ok(Reach::Part);
            }
        }
        if !body.flexible {
            return Ok(Reach::Whole);
        }
        match children.next().filter(|child| self.node(*child).kind() == Kind::TaggedFields) {
            Some(tagged) => self.tagged(tagged, body),
            None => Ok(Reach::Part),
        }
    }

    /// Whether a node describes the structure that it begins, rather than being one of its fields.
    fn is_before_fields(&self, index: usize) -> bool {
        let node = self.node(index);
        node.layout() == LayoutId::BUILTIN && !matches!(node.kind(), Kind::TaggedFields | Kind::Raw)
    }

    /// Whether a node has a value that can be written.
    #[inline]
    fn is_there(&self, index: usize) -> bool {
        match self.node(index).kind() {
            Kind::Raw => false,
            // An incomplete field is written as undecoded bytes instead.
            Kind::Records | Kind::Payload => {
                let found = self.tree.content_after_length(index).len() as u64;
                self.tree.count(index, self.data) == Some(found)
            }
            _ => true,
        }
    }

    /// Writes a value. `target` is the index of its structure or array in the layout.
    fn value(&mut self, index: usize, target: u16) -> io::Result<Reach> {
        let (node, data) = (self.node(index), self.data);
        if node.flags().contains(Flags::SECRET) && self.hides(index) {
            return self.hidden(index);
        }
        match node.kind() {
            Kind::Payload if self.hides(index) => return self.hidden(index),
            Kind::Bool => self.json.bool(node.int(data) != 0)?,
            Kind::Int | Kind::Uint => self.json.int(node.int(data))?,
            Kind::Float => self.json.float(node.float(data))?,
            Kind::Uuid => self.json.uuid(node.bytes(data))?,
            Kind::String => self.json.text(data.slice(node.content(data)))?,
            Kind::Bytes => self.json.base64(data.slice(node.content(data)))?,
            Kind::Records if !self.is_unaligned(index) => {
                let Fields { tree, show_secrets, .. } = *self;
                RecordsJson { tree, data, show_secrets, json: &mut *self.json, set: None }.field(index)?;
            }
            Kind::Records if self.hides(index) => return self.hidden(index),
            Kind::Records | Kind::Payload => {
                self.json.base64(data.slice(self.tree.content_after_length(index)))?
            }
            Kind::Struct => return self.structure(index, &self.layout.bodies[usize::from(target)]),
            Kind::Array => return self.array(index, target),
            _ => self.json.null()?,
        }
        Ok(Reach::Whole)
    }

    /// Whether records may begin within a batch, so that they are written as bytes.
    fn is_unaligned(&self, index: usize) -> bool {
        let first = self.tree.parts(index).nth(1).map(|first| self.node(first).kind());
        first != Some(Kind::Batch) && Rules::get().unaligned_records(&self.layout.name).is_some()
    }

    /// Whether a node contains a secret that is to be hidden.
    fn hides(&self, index: usize) -> bool {
        !self.show_secrets && self.tree.holds_secret(index)
    }

    /// Writes a placeholder for a hidden value. Null is written as such.
    fn hidden(&mut self, index: usize) -> io::Result<Reach> {
        match self.node(index).kind() {
            Kind::NullStruct | Kind::NullArray | Kind::NullRecords | Kind::NullString | Kind::NullBytes => {
                self.json.null()?
            }
            Kind::String | Kind::Bytes | Kind::Payload | Kind::Records => {
                let content = self.tree.content(index, self.data);
                self.json.hidden(content.map_or(0, <[u8]>::len))?;
            }
            _ => self.json.hidden(self.node(index).len() as usize)?,
        }
        Ok(Reach::Whole)
    }

    fn array(&mut self, index: usize, target: u16) -> io::Result<Reach> {
        let element = self.layout.arrays[usize::from(target)].element;
        let tree = self.tree;
        self.json.open(b'[')?;
        let (mut count, mut reach) = (0, Reach::Whole);
        for child in self.children(index).filter(|child| tree.nodes[*child].flags().contains(Flags::ELEMENT))
        {
            reach = self.value(child, element.target)?;
            count += 1;
        }
        self.json.close(b']')?;
        // Only the last element can be incomplete.
        let all = tree.count(index, self.data) == Some(count);
        Ok(if all { reach } else { Reach::Part })
    }

    /// Writes the tagged fields at the end of a structure: first those with a name, then the others.
    #[inline]
    pub fn tagged(&mut self, index: usize, body: &Body) -> io::Result<Reach> {
        match self.node(index).uvarint(self.data) {
            0 => Ok(Reach::Whole),
            stated => self.tags(index, body, stated),
        }
    }

    fn tags(&mut self, index: usize, body: &Body, stated: u32) -> io::Result<Reach> {
        let tree = self.tree;
        let is_tag = |child: &usize| matches!(tree.nodes[*child].kind(), Kind::Tag | Kind::UnknownTag);
        let (mut found, mut reach) = (0, Reach::Whole);
        let (mut named, mut nameless) = (BTreeSet::new(), Vec::new());
        for child in self.children(index).filter(is_tag) {
            found += 1;
            let Some(tag) = self.tag(child) else {
                reach = Reach::Part;
                break;
            };
            let field = self.layout.tagged_of(body).iter().find(|field| field.tag == tag.tag).copied();
            match (field, tag.value) {
                (Some(field), Some(value)) if named.insert(tag.tag) => {
                    self.json.field_key(&self.layout.fields[usize::from(field.step.field)])?;
                    reach = self.value(value, field.step.target)?;
                }
                _ if tag.cut => reach = Reach::Part,
                _ => nameless.push(tag),
            }
        }
        if !nameless.is_empty() {
            self.json.key("_unknownTaggedFields")?;
            self.json.open(b'[')?;
            for Tag { index, tag, bytes, .. } in nameless {
                self.json.open(b'{')?;
                self.json.key("tag")?;
                if !self.show_secrets
                    && let Some(number) = tree.secret_tag(index)
                {
                    self.hidden(number)?;
                } else {
                    self.json.int(tag.into())?;
                }
                self.json.key("data")?;
                match self.hides(index) {
                    true => self.json.hidden(bytes.len())?,
                    false => self.json.base64(bytes)?,
                }
                self.json.close(b'}')?;
            }
            self.json.close(b']')?;
        }
        Ok(if found == stated { reach } else { Reach::Part })
    }

    /// Returns the parts of a tagged field, or `None` if its size is missing.
    fn tag(&self, index: usize) -> Option<Tag<'f>> {
        let node = self.node(index);
        let mut children = self.children(index);
        let (number, size) = (self.node(children.next()?), self.node(children.next()?));
        if !size.is_builtin(builtin::TAG_SIZE) {
            return None;
        }
        let bytes = self.data.slice(size.stop() as usize..node.stop() as usize);
        let cut = (bytes.len() as u64) < u64::from(size.uvarint(self.data));
        let value = children.next().filter(|value| node.kind() == Kind::Tag && self.is_there(*value));
        let mut tag = Tag { index, tag: number.uvarint(self.data), value, bytes, cut };
        // The decoded part of a truncated value is written. Other values that were not fully decoded are
        // written as bytes.
        if !cut && self.is_broken(&tag) {
            tag.value = None;
        }
        Some(tag)
    }

    /// Whether a diagnostic within a tagged field shows that it was not decoded to its last byte.
    fn is_broken(&self, tag: &Tag<'_>) -> bool {
        use DiagnosticKind::*;
        (tag.index..self.tree.end(tag.index)).any(|index| {
            self.node(index).kind() == Kind::Diagnostic
                && self.tree.diagnostic(index).is_some_and(|diagnostic| {
                    matches!(
                        diagnostic.kind,
                        Short { .. }
                            | LongVarint
                            | Length { .. }
                            | Count { .. }
                            | NegativeLength { .. }
                            | Presence { .. }
                            | TagRest { .. }
                    )
                })
        })
    }
}
