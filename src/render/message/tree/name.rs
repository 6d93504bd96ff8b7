//! The start of a line of the tree: the name and type of its node.

use super::TreeWriter;
use super::pattern::Gap;
use crate::protocol::codec::record_batch::MAGIC_OFFSET;
use crate::protocol::layout::{Field, Flags, Kind, LayoutId, Node, builtin};
use crate::render::message::emphasis::Emphasis;
use crate::render::message::region::Region;
use crate::render::text::decimal;
use crate::render::theme::Role;

/// Whether a line has a value after the name.
#[inline]
pub fn has_value(kind: Kind) -> bool {
    !matches!(
        kind,
        Kind::Message
            | Kind::Header
            | Kind::Body
            | Kind::Tag
            | Kind::UnknownTag
            | Kind::Frame
            | Kind::Batch
            | Kind::Record
            | Kind::Folded
    )
}

/// Where the parts of a written name are, as in `TopicData` `[0]` ` TopicData`, or `RequestHeader` ` v2`.
#[derive(Clone, Copy)]
pub(super) struct NameParts {
    /// The end of the name itself.
    pub name_end: usize,
    /// The position of an element in its array.
    pub index: Option<usize>,
    /// The end of the name with that index.
    pub index_end: usize,
    /// The start of the type, or else the end of the text.
    pub type_start: usize,
}

impl TreeWriter<'_> {
    /// Writes the name and type.
    #[inline]
    pub(super) fn name(&mut self, index: usize, node: Node, field: &Field, region: Region) -> NameParts {
        let is_dimmed = self.theme.is_colored()
            && self.view.marks.of_node(self.view.tree, index) == Some(Emphasis::Misread);
        let role = if is_dimmed { Role::Misread } else { Role::Region(region) };
        let line = &mut self.line;
        self.theme.begin(line, role);
        let data = self.data;
        let version = || self.view.tree.layout(node.layout()).map_or(0, |layout| layout.version);
        // The type at the end of the line.
        let mut type_name = "";
        let begin = line.len();
        let mut name_len = field.name.len();
        let mut position = None;
        let mut index_end = None;
        match node.kind() {
            Kind::Message
                if node.layout() == LayoutId::BUILTIN
                    && !matches!(node.field(), builtin::UNKNOWN_REQUEST | builtin::UNKNOWN_RESPONSE) =>
            {
                line.extend_from_slice(field.name.as_bytes());
            }
            Kind::Message => {
                line.extend_from_slice(field.name.as_bytes());
                line.extend_from_slice(if self.view.tree.payload().is_some() {
                    b" v"
                } else {
                    b" message v"
                });
                decimal(line, self.view.heading.api_version.unwrap_or(0));
            }
            Kind::Header => {
                line.extend_from_slice(field.name.as_bytes());
                line.extend_from_slice(b" v");
                decimal(line, version());
            }
            Kind::Body => {
                line.extend_from_slice(field.name.as_bytes());
                line.extend_from_slice(b" struct");
                type_name = "struct";
            }
            Kind::Tag => {
                name_len = "tag".len();
                line.extend_from_slice(b"tag ");
                decimal(line, node.uvarint(data));
                line.push(b' ');
                line.extend_from_slice(field.name.as_bytes());
            }
            Kind::UnknownTag if !self.view.show_secrets && self.view.tree.secret_tag(index).is_some() => {
                name_len = "tag".len();
                line.extend_from_slice(b"tag (hidden)");
            }
            Kind::UnknownTag => {
                name_len = "tag".len();
                line.extend_from_slice(b"tag ");
                decimal(line, node.uvarint(data));
                line.extend_from_slice(b" (unknown)");
            }
            Kind::Batch => {
                line.extend_from_slice(field.name.as_bytes());
                line.extend_from_slice(b" v");
                decimal(line, node.bytes(data).get(MAGIC_OFFSET).copied().unwrap_or(0));
            }
            Kind::Frame => line.extend_from_slice(field.label().as_bytes()),
            _ if node.flags().contains(Flags::ELEMENT) => {
                // An element that is a whole definition has the name of the definition.
                let named = if field.type_name.is_empty() { &field.name } else { &*field.type_name };
                line.extend_from_slice(named.as_bytes());
                name_len = named.len();
                line.push(b'[');
                if let Some(parent) = self.parents.last_mut() {
                    let begin = line.len();
                    decimal(line, parent.next_element);
                    position = Some(parent.next_element);
                    parent.next_element += 1;
                    self.patterns.mark(begin, line.len(), index, |_| Gap::Index);
                }
                line.push(b']');
                index_end = Some(line.len());
                if node.kind() != Kind::Record {
                    line.push(b' ');
                    line.extend_from_slice(named.as_bytes());
                    type_name = named;
                }
            }
            _ => {
                line.extend_from_slice(field.label().as_bytes());
                if field.name.is_empty() {
                    name_len = field.type_name.len();
                } else {
                    type_name = &*field.type_name;
                }
            }
        }
        let type_start = line.len() - type_name.len();
        if self.theme.paints_values() {
            // The type recedes, so that the name and the value stand out.
            line.truncate(type_start);
            self.theme.end(line, role);
            self.theme.paint_span(line, Some(Role::Doc), type_name);
        } else {
            self.theme.end(line, role);
        }
        let name_end = begin + name_len;
        NameParts { name_end, index: position, index_end: index_end.unwrap_or(name_end), type_start }
    }
}
