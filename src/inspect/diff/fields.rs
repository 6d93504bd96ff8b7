//! The fields of a structure, independent of their encoding.

use std::fmt;

use crate::protocol::layout::{Flags, Kind, LayoutId, builtin};
use crate::protocol::tree::{Data, DiagnosticKind, Tree};

/// The identity of a field within its structure.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Name<'t> {
    /// A field in the definition, or a part that could not be decoded.
    Known(&'t str),
    /// A tagged field that is not in the definition.
    Tag(u32),
}

impl fmt::Display for Name<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Name::Known(name) => f.write_str(name),
            Name::Tag(tag) => write!(f, "tag {tag}"),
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
/// the header and the body belong to the message. For an array, returns only the parts that could not be
/// decoded.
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
            _ if is_encoding_detail(tree, index) => {}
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

/// Returns the elements of an array.
pub fn elements(tree: &Tree, array: usize) -> Vec<usize> {
    tree.children(array).filter(|child| tree.nodes[*child].flags().contains(Flags::ELEMENT)).collect()
}

/// Whether a node is only part of the encoding: a length, a count, a tag or a presence marker.
fn is_encoding_detail(tree: &Tree, index: usize) -> bool {
    let node = &tree.nodes[index];
    // In Avro, the numbers of elements and of branches.
    let is_of_schema = node.kind() == Kind::Varint && node.layout() != LayoutId::BUILTIN;
    matches!(node.kind(), Kind::Length | Kind::ProtobufTag)
        || is_of_schema
        || node.is_presence()
        // An offset delta is the position in the batch.
        || [
            builtin::TAG_COUNT,
            builtin::TAG_NUMBER,
            builtin::TAG_SIZE,
            builtin::VARINT_LENGTH,
            builtin::OFFSET_DELTA,
        ]
            .iter()
            .any(|field| node.is_builtin(*field))
}
