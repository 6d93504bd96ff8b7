//! Nodes: handles for traversing a message.

use std::fmt;
use std::ops::Range;

use super::diagnostic::Diagnostic;
use super::message::Message;
use super::value::Value;
use crate::protocol::codec::scalar::Scalar;
use crate::protocol::layout::{Flags, Kind};
use crate::protocol::tree::FieldPath;

/// A node of a message: a field, a part such as the header, or an element of an array.
///
/// Its `Debug` output hides secrets.
#[derive(Clone, Copy)]
pub struct Node<'m> {
    message: &'m Message,
    index: usize,
}

impl<'m> Node<'m> {
    pub(super) fn new(message: &'m Message, index: usize) -> Node<'m> {
        Node { message, index }
    }

    fn node(&self) -> &'m crate::protocol::layout::Node {
        &self.message.owned.tree.nodes[self.index]
    }

    /// Its children, in the order of their bytes.
    pub fn children(&self) -> Children<'m> {
        Children { message: self.message, next: self.index + 1, end: self.message.owned.tree.end(self.index) }
    }

    /// All nodes in its subtree except itself, parents before their children.
    pub fn descendants(&self) -> impl Iterator<Item = Node<'m>> + use<'m> {
        let (message, indices) = (self.message, self.index + 1..self.message.owned.tree.end(self.index));
        let is_shown = |node: &Node<'_>| node.node().kind() != Kind::Diagnostic;
        indices.map(|index| Node { message, index }).filter(is_shown)
    }

    /// The name of the field; empty for array elements.
    pub fn name(&self) -> &'m str {
        if self.node().flags().contains(Flags::ELEMENT) {
            ""
        } else {
            &self.message.owned.tree.field_of(self.node()).name
        }
    }

    /// The path from the message, such as `Topics[0].Name`. The time to build it is proportional to the
    /// number of preceding elements.
    pub fn path(&self) -> String {
        let tree = &self.message.owned.tree;
        let (mut path, mut parent) = (FieldPath::new(), 0);
        while parent != self.index {
            let mut place = 0;
            let child = tree.children(parent).find(|child| {
                let is_it = tree.end(*child) > self.index;
                place += if is_it { 0 } else { tree.elements_at(*child) };
                is_it
            });
            let Some(child) = child else { break };
            path.child(tree, &tree.nodes[child], place);
            parent = child;
        }
        path.as_str().to_owned()
    }

    /// The type, such as `int32`, `nullable_string` or `[]Topic`; empty for parts of a message without a
    /// type.
    pub fn type_name(&self) -> &'m str {
        &self.message.owned.tree.field_of(self.node()).type_name
    }

    /// The value.
    pub fn value(&self) -> Value<'m> {
        let (node, tree) = (self.node(), &self.message.owned.tree);
        let data = tree.data(self.message.bytes());
        match node.kind() {
            Kind::NullStruct
            | Kind::NullArray
            | Kind::NullRecords
            | Kind::NullString
            | Kind::NullBytes
            | Kind::NullVarintBytes => Value::Null,
            Kind::Bool => Value::Bool(node.int(data) != 0),
            Kind::Int | Kind::Uint | Kind::Varint | Kind::Bits | Kind::LittleInt | Kind::LittleUint => {
                Value::Int(node.int(data))
            }
            Kind::Uvarint => Value::Int(node.uvarint(data).into()),
            Kind::Length => Value::Int(node.raw_length(data)),
            Kind::Float | Kind::LittleFloat => Value::Float(node.float(data)),
            Kind::Uuid => node.bytes(data).try_into().map_or(Value::Null, Value::Uuid),
            Kind::String | Kind::Text => {
                let range = if node.kind() == Kind::Text {
                    node.start() as usize..node.stop() as usize
                } else {
                    node.content(data)
                };
                let bytes = data.slice(range);
                std::str::from_utf8(bytes).map_or(Value::Bytes(bytes), Value::Text)
            }
            Kind::Bytes | Kind::VarintBytes => Value::Bytes(data.slice(node.content(data))),
            Kind::Raw | Kind::Protobuf | Kind::ProtobufTag | Kind::Folded => Value::Bytes(node.bytes(data)),
            Kind::Scalar => match tree.field_of(node).scalar(node.kind(), node.bytes(data)) {
                Scalar::Null => Value::Null,
                Scalar::Bool(value) => Value::Bool(value),
                Scalar::Int(value) => Value::Int(value),
                Scalar::Uint(value) => Value::Int(value as i64),
                Scalar::Float(value) => Value::Float(value),
                Scalar::Text(bytes) => std::str::from_utf8(bytes).map_or(Value::Bytes(bytes), Value::Text),
                Scalar::Bytes(bytes) => Value::Bytes(bytes),
            },
            Kind::Array => Value::Array(tree.count(self.index, data).unwrap_or(0) as usize),
            _ => Value::Struct,
        }
    }

    /// The range of its bytes in the message, or in the data decompressed from [`Node::decompressed_from`].
    pub fn range(&self) -> Range<usize> {
        let (node, tree) = (self.node(), &self.message.owned.tree);
        let base = tree.buffer_at(node.start()).map_or(0, |buffer| buffer.start);
        (node.start() - base) as usize..(node.stop() - base) as usize
    }

    /// The node with the compressed bytes that contain this one, or `None` if it is not compressed.
    pub fn decompressed_from(&self) -> Option<Node<'m>> {
        let buffer = self.message.owned.tree.buffer_at(self.node().start())?;
        Some(Node { message: self.message, index: buffer.node as usize })
    }

    /// Its bytes.
    pub fn bytes(&self) -> &'m [u8] {
        self.node().bytes(self.message.owned.tree.data(self.message.bytes()))
    }

    /// The meaning of the field, in one or two sentences; may be empty.
    pub fn doc(&self) -> &'m str {
        &self.message.owned.tree.field_of(self.node()).doc
    }

    /// Whether the value is secret, such as a password.
    pub fn is_secret(&self) -> bool {
        self.node().is_secret()
    }

    /// The diagnostics about the node and its subtree.
    pub fn diagnostics(&self) -> impl Iterator<Item = Diagnostic<'m>> + use<'m> {
        let (message, range) = (self.message, self.index..self.message.owned.tree.end(self.index));
        let diagnostics = message.owned.tree.diagnostics.iter().enumerate();
        let own = diagnostics.filter(move |(_, diagnostic)| range.contains(&(diagnostic.node as usize)));
        own.map(|(place, _)| Diagnostic::new(message, place))
    }
}

impl fmt::Debug for Node<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} = ", self.path(), self.type_name())?;
        let tree = &self.message.owned.tree;
        let has_secret = || {
            tree.holds_secret(self.index)
                || tree.may_hide_secret(self.index, tree.data(self.message.bytes()), usize::MAX)
        };
        match self.value() {
            value @ (Value::Struct | Value::Array(_)) => write!(f, "{value}"),
            _ if has_secret() => f.write_str("(hidden)"),
            value => write!(f, "{value}"),
        }
    }
}

/// The children of a node.
#[derive(Clone)]
pub struct Children<'m> {
    message: &'m Message,
    next: usize,
    end: usize,
}

impl<'m> Iterator for Children<'m> {
    type Item = Node<'m>;

    fn next(&mut self) -> Option<Node<'m>> {
        while self.next < self.end {
            let node = Node { message: self.message, index: self.next };
            self.next = self.message.owned.tree.end(self.next);
            // Diagnostics are not part of the message's structure.
            if node.node().kind() != Kind::Diagnostic {
                return Some(node);
            }
        }
        None
    }
}
