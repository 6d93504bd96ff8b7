//! Values, independent of their encoding.

use std::hash::{DefaultHasher, Hash, Hasher};

use super::Side;
use super::fields::{Name, elements, fields, length_child};
use super::records::record_parts;
use super::shared::Shared;
use crate::protocol::codec::primitive;
use crate::protocol::layout::{Kind, Node, builtin};
use crate::protocol::schema::Role;
use crate::protocol::tree::{Data, Tree};

/// The value of a field without nested fields.
#[derive(PartialEq, Eq, Hash, Debug)]
pub enum Plain<'d> {
    Null,
    /// An integer or a bool of any width.
    Number(i64),
    /// Any other value.
    Bytes(&'d [u8]),
}

/// Returns the value of the node at `index`, or `None` for a structure, an array, a batch or a record.
pub fn plain<'d>(side: Side<'d>, index: usize) -> Option<Plain<'d>> {
    let node = &side.tree.nodes[index];
    Some(match node.kind() {
        // The key or the value of a control record, which is bytes if its type is not known.
        Kind::Struct if length_child(side.tree, index).is_some() => {
            Plain::Bytes(side.data.slice(side.tree.content_after_length(index)))
        }
        Kind::Struct | Kind::Array | Kind::Batch | Kind::Record => return None,
        Kind::NullStruct
        | Kind::NullArray
        | Kind::NullRecords
        | Kind::NullString
        | Kind::NullBytes
        | Kind::NullVarintBytes => Plain::Null,
        Kind::Bool | Kind::Int | Kind::Uint | Kind::Varint | Kind::Bits => Plain::Number(node.int(side.data)),
        Kind::Uvarint => {
            Plain::Number(primitive::uvarlong(node.bytes(side.data)).map_or(0, |(_, value)| value as i64))
        }
        _ => Plain::Bytes(content(side.tree, side.data, index)),
    })
}

/// Returns the bytes of a value without its length prefix, tag and size.
pub fn content<'d>(tree: &Tree, data: Data<'d>, index: usize) -> &'d [u8] {
    let node = &tree.nodes[index];
    match node.kind() {
        Kind::String | Kind::Bytes | Kind::VarintBytes => data.slice(node.content(data)),
        // The bytes after the length prefix are available even if they could not be decoded.
        Kind::Records | Kind::Payload => data.slice(tree.content_after_length(index)),
        Kind::UnknownTag => {
            let value = tree.children(index).find(|child| tree.nodes[*child].is_builtin(builtin::TAG_VALUE));
            value.map_or(&[], |value| tree.nodes[value].bytes(data))
        }
        _ => node.bytes(data),
    }
}

/// Returns a hash of a node's value. It covers only fields that exist in both versions.
pub fn digest(side: Side<'_>, shared: &Shared, index: usize) -> u64 {
    let mut hasher = DefaultHasher::new();
    hash(side, shared, index, &mut hasher);
    hasher.finish()
}

fn hash(side: Side<'_>, shared: &Shared, index: usize, hasher: &mut DefaultHasher) {
    match plain(side, index) {
        Some(value) => value.hash(hasher),
        None if side.tree.nodes[index].kind() == Kind::Array => {
            let elements = elements(side.tree, index);
            elements.len().hash(hasher);
            for element in elements {
                hash(side, shared, element, hasher);
            }
        }
        // The other fields of a record say where it is, and must not keep it from being found elsewhere.
        None if matches!(side.tree.nodes[index].kind(), Kind::Batch | Kind::Record) => {
            let parts = record_parts(side, index).into_iter().map(|part| part.node);
            for part in parts.chain(elements(side.tree, index)) {
                hash(side, shared, part, hasher);
            }
        }
        None => {
            for field in fields(side.tree, side.data, index) {
                if shared.has(&side.tree.nodes[field.node]) {
                    match field.name {
                        Name::Known(name) => name.hash(hasher),
                        Name::Tag(tag) => tag.hash(hasher),
                    }
                    hash(side, shared, field.node, hasher);
                }
            }
        }
    }
}

/// Returns a hash of the fields of a structure that are not map keys.
pub fn digest_without_keys(side: Side<'_>, shared: &Shared, structure: usize) -> u64 {
    let mut hasher = DefaultHasher::new();
    for field in fields(side.tree, side.data, structure) {
        let node = &side.tree.nodes[field.node];
        if shared.has(node) && !is_map_key(side.tree, node) {
            hash(side, shared, field.node, &mut hasher);
        }
    }
    hasher.finish()
}

/// The names and values of the fields that identify an element.
pub type Key<'d> = Vec<(Name<'d>, Plain<'d>)>;

/// Returns the fields of an element that pass a test and exist in both versions.
pub fn key<'d>(side: Side<'d>, shared: &Shared, element: usize, is_key: fn(&Tree, &Node) -> bool) -> Key<'d> {
    if side.tree.nodes[element].kind() != Kind::Struct {
        return Vec::new();
    }
    let is_key = |node: &Node| is_key(side.tree, node) && shared.has(node);
    let keys = fields(side.tree, side.data, element).into_iter();
    let keys = keys.filter(|field| is_key(&side.tree.nodes[field.node]));
    keys.filter_map(|field| Some((field.name, plain(side, field.node)?))).collect()
}

/// Whether the definition declares a field as a key.
pub fn is_map_key(tree: &Tree, node: &Node) -> bool {
    tree.field_of(node).map_key
}

/// Whether a field names a topic, a partition or the like. Many definitions declare no key.
pub fn is_name(tree: &Tree, node: &Node) -> bool {
    let field = tree.field_of(node);
    field.entity.is_some() || field.role == Some(Role::Partition) || node.is_builtin(builtin::HEADER_KEY)
}
