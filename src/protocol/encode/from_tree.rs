//! Extracts values from a tree, so that a message can be changed and encoded again.

use crate::protocol::layout::compiled::{Body, Step};
use crate::protocol::layout::value::{Struct, TaggedValue, Value};
use crate::protocol::layout::{Flags, Kind, Layout, Node};
use crate::protocol::tree::Tree;

/// Extracts the values of a structure from a tree.
///
/// `node` is a body, a header or a structure that `layout` describes as `body`. Returns `None` if part of it
/// could not be decoded.
pub fn struct_from_tree(
    tree: &Tree,
    data: &[u8],
    node: usize,
    layout: &Layout,
    body: &Body,
) -> Option<Struct> {
    let reader = TreeReader { tree, data, layout };
    reader.structure(node, body)
}

struct TreeReader<'t> {
    tree: &'t Tree,
    data: &'t [u8],
    layout: &'t Layout,
}

impl TreeReader<'_> {
    /// Returns the children of a node that cover bytes.
    fn children(&self, node: usize) -> impl Iterator<Item = usize> {
        self.tree.children(node).filter(|child| self.tree.nodes[*child].kind().covers_bytes())
    }

    fn structure(&self, node: usize, body: &Body) -> Option<Struct> {
        let mut children = self.children(node).peekable();
        let mut result = Struct::default();
        // The presence marker of a nullable structure is not a field.
        children.next_if(|child| self.tree.nodes[*child].is_presence());
        for step in self.layout.steps_of(body) {
            result.fields.push(self.value(children.next()?, step)?);
        }
        if body.flexible {
            result.tagged = self.tagged(children.next()?, body)?;
        }
        children.next().is_none().then_some(result)
    }

    fn value(&self, index: usize, step: &Step) -> Option<Value> {
        let node = &self.tree.nodes[index];
        Some(match node.kind() {
            Kind::NullStruct | Kind::NullArray | Kind::NullRecords | Kind::NullString | Kind::NullBytes => {
                Value::Null
            }
            Kind::Bool => Value::Bool(node.int(self.data) != 0),
            Kind::Int | Kind::Uint => Value::Int(node.int(self.data)),
            Kind::Float => Value::Float(node.float(self.data)),
            Kind::Uuid => Value::Uuid(node.bytes(self.data).try_into().ok()?),
            Kind::String | Kind::Bytes => Value::Bytes(self.content(node)?),
            Kind::Records | Kind::Payload => {
                Value::Bytes(self.tail(node, usize::try_from(self.tree.count(index, self.data)?).ok()?)?)
            }
            Kind::Struct => {
                Value::Struct(self.structure(index, &self.layout.bodies[usize::from(step.target)])?)
            }
            Kind::Array => {
                let element = &self.layout.arrays.get(usize::from(step.target))?.element;
                let elements = self
                    .children(index)
                    .filter(|child| self.tree.nodes[*child].flags().contains(Flags::ELEMENT));
                let elements: Option<Vec<Value>> = elements.map(|child| self.value(child, element)).collect();
                let elements = elements?;
                if Some(elements.len() as u64) != self.tree.count(index, self.data) {
                    return None;
                }
                Value::Array(elements)
            }
            _ => return None,
        })
    }

    fn content(&self, node: &Node) -> Option<Vec<u8>> {
        self.data.get(node.content(self.data)).map(<[u8]>::to_vec)
    }

    /// Returns the last `len` bytes of a node.
    fn tail(&self, node: &Node, len: usize) -> Option<Vec<u8>> {
        let stop = node.stop() as usize;
        self.data.get(stop.checked_sub(len)?..stop).map(<[u8]>::to_vec)
    }

    fn tagged(&self, node: usize, body: &Body) -> Option<Vec<(u32, TaggedValue)>> {
        let fields = self.layout.tagged_of(body);
        let tags = self.children(node).filter(|child| self.tree.nodes[*child].kind() != Kind::Uvarint);
        tags.map(|index| {
            let tag = self.tree.nodes[index].uvarint(self.data);
            // The value follows the tag and the size.
            let value = self.children(index).nth(2);
            let known = fields.iter().find(|field| field.tag == tag);
            let value = match (known, value) {
                (Some(field), Some(value)) => TaggedValue::Known(self.value(value, &field.step)?),
                (Some(_), None) => return None,
                (None, Some(value)) => {
                    let node = &self.tree.nodes[value];
                    TaggedValue::Unknown(self.tail(node, node.len() as usize)?)
                }
                (None, None) => TaggedValue::Unknown(Vec::new()),
            };
            Some((tag, value))
        })
        .collect()
    }
}
