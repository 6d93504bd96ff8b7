//! The fields of a structure, independent of their encoding.

use std::borrow::Cow;

use crate::protocol::layout::{Flags, Kind, LayoutId, Node, builtin};
use crate::protocol::tree::{Data, DiagnosticKind, Tree};

/// The identity of a field within its structure.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Name<'t> {
    /// A field in the definition, or a part that could not be decoded.
    Known(&'t str),
    /// A tagged field that is not in the definition.
    Tag(u32),
}

impl<'t> Name<'t> {
    pub fn text(self) -> Cow<'t, str> {
        match self {
            Name::Known(name) => name.into(),
            Name::Tag(tag) => format!("tag {tag}").into(),
        }
    }
}

/// A field of a structure and its node.
#[derive(Clone, Copy, Debug)]
pub struct Field<'t> {
    pub name: Name<'t>,
    pub node: usize,
}

/// Returns the fields of a structure, header, body or message in wire order.
///
/// Tagged fields are included, so that a field can be tagged in one version and not in another. The fields of
/// the header and the body belong to the message, and decompressed fields follow their compressed bytes. For an
/// array, returns only the parts that could not be decoded.
pub fn fields<'t>(tree: &'t Tree, data: Data<'_>, structure: usize) -> Vec<Field<'t>> {
    let mut found = Vec::new();
    collect(&mut found, tree, data, structure);
    found
}

fn collect<'t>(found: &mut Vec<Field<'t>>, tree: &'t Tree, data: Data<'_>, parent: usize) {
    for index in tree.children(parent) {
        let node = &tree.nodes[index];
        match node.kind() {
            Kind::Frame => {}
            // The framing of a codec is a part of the compressed bytes.
            _ if is_compressed(tree, parent) && tree.nodes[parent].stop() > node.start() => {}
            Kind::Raw if is_compressed(tree, index) => {
                found.push(Field { name: Name::Known(&tree.field_of(node).name), node: index });
                collect(found, tree, data, index);
            }
            // A value whose length is wrong has no node but the error.
            Kind::Diagnostic => {
                if let Some(error) = tree.diagnostic(index)
                    && wrong_length(tree, index).is_some()
                {
                    found.push(Field {
                        name: Name::Known(&tree.field(error.layout, error.field).name),
                        node: index,
                    });
                }
            }
            _ if node.flags().contains(Flags::ELEMENT) => {}
            Kind::Header | Kind::Body | Kind::TaggedFields | Kind::Tag => collect(found, tree, data, index),
            Kind::UnknownTag if !tree.limits.shows_secrets && tree.secret_tag(index).is_some() => {
                found.push(Field { name: Name::Known("tag (hidden)"), node: index });
            }
            Kind::UnknownTag => found.push(Field { name: Name::Tag(node.uvarint(data)), node: index }),
            _ if is_encoding_detail(node, &tree.nodes[parent]) => {}
            _ => found.push(Field { name: Name::Known(&tree.field_of(node).name), node: index }),
        }
    }
}

/// Returns the stated length if a node is the error that a string or bytes are longer than the rest of the frame.
pub fn wrong_length(tree: &Tree, index: usize) -> Option<u64> {
    let error = tree.diagnostic(index)?;
    match error.kind {
        // The length of a value that is cut off is right.
        DiagnosticKind::Length { stated, .. }
            if error.layout != LayoutId::BUILTIN && !error.kind.is_end() =>
        {
            Some(stated)
        }
        _ => None,
    }
}

/// Returns the elements of an array, or the records of a batch.
pub fn elements(tree: &Tree, parent: usize) -> Vec<usize> {
    let mut found = Vec::new();
    for child in tree.children(parent) {
        if tree.nodes[child].flags().contains(Flags::ELEMENT) {
            found.push(child);
        } else if is_compressed(tree, child) {
            found.extend(elements(tree, child));
        }
    }
    found
}

/// Whether a node has bytes that were decompressed.
pub fn is_compressed(tree: &Tree, index: usize) -> bool {
    tree.nodes[index].kind() == Kind::Raw && tree.buffer_of(index).is_some()
}

/// Returns the child that has the length or the count of a node.
pub fn length_child(tree: &Tree, index: usize) -> Option<usize> {
    tree.children(index).next().filter(|child| is_length(&tree.nodes[*child]))
}

fn is_length(node: &Node) -> bool {
    node.kind() == Kind::Length
        || node.is_builtin(builtin::VARINT_LENGTH)
        || node.is_builtin(builtin::HEADER_COUNT)
}

/// Whether a node is only part of the encoding: a length, a count, a tag or a presence marker.
fn is_encoding_detail(node: &Node, parent: &Node) -> bool {
    // Avro divides an array into blocks, each with its count.
    let is_of_block = node.kind() == Kind::Varint && parent.kind() == Kind::Array;
    is_length(node)
        || is_of_block
        || node.kind() == Kind::ProtobufTag
        || node.is_presence()
        || [builtin::TAG_COUNT, builtin::TAG_NUMBER, builtin::TAG_SIZE]
            .iter()
            .any(|field| node.is_builtin(*field))
}
