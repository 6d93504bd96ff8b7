//! The end of a line of the tree: the documentation of its node.

use super::{BRANCH, TreeWriter, UNDER_LAST, UNDER_OTHER};
use crate::protocol::encode::sample::EMPTY_BATCH;
use crate::protocol::layout::{Field, Kind, LayoutId, Node, builtin};
use crate::protocol::schema::Direction;
use crate::render::Docs;
use crate::render::text::{count, decimal};
use crate::render::theme::Role;

/// The end of a doc that is not shown in full.
pub(super) const ELLIPSIS: &str = "...";

/// As many words of a doc as fit in a number of columns.
pub(super) fn shortened(doc: &str, columns: usize) -> String {
    let rows = textwrap::wrap(doc, columns - ELLIPSIS.len());
    let first = rows.first().map_or("", |row| row.trim_end_matches(['.', ',', ';', ':', ' ']));
    format!("{first}{ELLIPSIS}")
}

/// The doc of a line that has none in an ordinary tree, where it would repeat in every record or tag.
#[cold]
fn reference_doc(node: Node, field: &Field) -> &str {
    match node.kind() {
        Kind::Tag => return field.short_doc(),
        Kind::ProtobufTag => return " field number times 8, plus the wire type",
        _ if &*field.name == "separator" => return " ends the part of the token before it",
        _ if node.layout() != LayoutId::BUILTIN => return "",
        _ => {}
    }
    match node.field() {
        builtin::KEY => " selects the partition, and identifies the record for compaction; may be null",
        builtin::VALUE => " data of the application; null deletes the key from a compacted topic",
        builtin::HEADERS => " names and values that the application adds; a name may repeat",
        builtin::HEADER_COUNT => " number of headers that follow",
        builtin::HEADER_KEY => " name of the header in UTF-8; never null",
        builtin::HEADER_VALUE => " value of the header; may be null",
        builtin::COMPRESSION => " codec: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd",
        builtin::IS_TRANSACTIONAL => " whether the records belong to a transaction",
        builtin::MESSAGE_ATTRIBUTES => " bits that apply to the message",
        builtin::MESSAGE_TIMESTAMP => " time of creation or of appending, in ms since 1970",
        builtin::CONTROL_TYPE => " kind of control record, which determines the format of its value",
        builtin::VARINT_LENGTH => " number of bytes that follow",
        builtin::PAYLOAD_VERSION
        | builtin::METADATA_VERSION
        | builtin::CONTROL_KEY_VERSION
        | builtin::END_MARKER_VERSION => " version of the fields that follow, independent of the API version",
        _ => "",
    }
}

impl TreeWriter<'_> {
    /// Writes the documentation and the end of the line.
    #[inline]
    pub(super) fn doc(&mut self, index: usize, node: Node, field: &Field, is_last: bool) {
        if self.options.docs == Docs::None {
            return self.line.push(b'\n');
        }
        // The documentation of a tag is shown with its field.
        let short = if node.kind() == Kind::Tag { "" } else { field.short_doc() };
        let short =
            if self.view.has_all_docs && short.is_empty() { reference_doc(node, field) } else { short };
        let full = self.options.docs == Docs::Full && short.ends_with("...") && !field.doc.ends_with("...");
        let has_doc = !short.is_empty()
            || matches!(node.kind(), Kind::Length | Kind::Body | Kind::Header | Kind::Uvarint);
        if has_doc {
            self.theme.begin(&mut self.line, Role::Doc);
            let is_hidden = node.is_secret() && !self.view.show_secrets;
            match node.kind() {
                // The number of elements is the value of the field.
                Kind::Length | Kind::Uvarint if is_hidden => {}
                Kind::Length => self.length_doc(index),
                Kind::Header => self.line.extend_from_slice(match self.view.heading.direction {
                    Direction::Request => b" common request header".as_slice(),
                    Direction::Response => b" common response header",
                }),
                Kind::Body => {
                    self.line.extend_from_slice(b" message body, version ");
                    let layout = self.view.tree.layout(node.layout());
                    decimal(&mut self.line, layout.map_or(0, |layout| layout.version));
                }
                Kind::Uvarint if node.is_builtin(builtin::TAG_COUNT) => {
                    self.follow(node.uvarint(self.data).into(), "tagged field");
                }
                _ if !full => self.line.extend_from_slice(short.as_bytes()),
                _ => {}
            }
            self.theme.end(&mut self.line, Role::Doc);
        }
        self.line.push(b'\n');
        if full {
            self.wrapped_doc(&field.doc, node.span() > 1, is_last);
        }
    }

    /// The indent of further lines of a node.
    pub(super) fn below(&self, has_children: bool, is_last: bool) -> Vec<u8> {
        let mut indent = self.prefix.clone();
        if !self.parents.is_empty() {
            indent.truncate(indent.len() - BRANCH.len());
            indent.extend_from_slice(self.under(is_last));
        }
        indent.extend_from_slice(if has_children { UNDER_OTHER } else { UNDER_LAST });
        indent
    }

    /// The number of columns for docs after an indent.
    pub(super) fn doc_columns(&self, indent: &[u8]) -> usize {
        let least = if self.options.fit { 24 } else { 40 };
        self.options.width.saturating_sub(indent.len()).max(least)
    }

    pub(super) fn wrapped_doc(&mut self, doc: &str, has_children: bool, is_last: bool) {
        let indent = self.below(has_children, is_last);
        let columns = self.doc_columns(&indent);
        for row in textwrap::wrap(doc, columns) {
            self.theme.begin(&mut self.line, Role::Branch);
            self.line.extend_from_slice(&indent);
            self.theme.end(&mut self.line, Role::Branch);
            self.theme.paint(&mut self.line, Role::Doc, &row);
            self.line.push(b'\n');
        }
    }

    /// Describes the content that follows a length.
    fn length_doc(&mut self, index: usize) {
        let tree = self.view.tree;
        let number = tree.count(index - 1, self.data).unwrap_or(0);
        match self.parents.last().map(|parent| parent.kind) {
            Some(Kind::NullArray) => self.line.extend_from_slice(b" null array"),
            Some(Kind::NullRecords) => self.line.extend_from_slice(b" null records"),
            Some(Kind::Records | Kind::Payload | Kind::Message) => self.follow(number, "byte"),
            Some(Kind::Array) if number == 1 => {
                let sample = index + 1 < tree.end(index - 1) && self.is_smallest(index + 1);
                self.line.extend_from_slice(if sample {
                    b" one sample element follows".as_slice()
                } else {
                    b" one element follows"
                });
            }
            _ => self.follow(number, "element"),
        }
    }

    fn follow(&mut self, number: u64, noun: &str) {
        self.line.push(b' ');
        match number {
            0 => {
                self.line.extend_from_slice(b"no ");
                self.line.extend_from_slice(noun.as_bytes());
                self.line.push(b's');
            }
            1 => {
                self.line.extend_from_slice(b"one ");
                self.line.extend_from_slice(noun.as_bytes());
            }
            _ => count(&mut self.line, number, noun),
        }
        self.line.extend_from_slice(if number == 1 { b" follows" } else { b" follow" });
    }

    /// Whether the node at `index` has the smallest valid value: zero or empty, with one such element in each
    /// array.
    fn is_smallest(&self, index: usize) -> bool {
        let tree = self.view.tree;
        let node = &tree.nodes[index];
        let data = self.view.data();
        match node.kind() {
            Kind::Bool | Kind::Int | Kind::Uint | Kind::Float | Kind::Uuid => {
                node.bytes(data).iter().all(|byte| *byte == 0)
            }
            Kind::String | Kind::Bytes => node.content(data).is_empty(),
            Kind::TaggedFields => node.uvarint(data) == 0,
            Kind::Array => {
                let mut elements = tree.children(index).skip(1);
                let one = tree.count(index, data) == Some(1);
                one && elements.next().is_some_and(|element| self.is_smallest(element))
            }
            Kind::Records => {
                let one = tree.count(index, data) == Some(EMPTY_BATCH.len() as u64);
                one && node.bytes(data).ends_with(&EMPTY_BATCH)
            }
            Kind::Struct => {
                tree.children(index).all(|child| tree.nodes[child].is_presence() || self.is_smallest(child))
            }
            _ => false,
        }
    }
}
