//! Where the bytes go: each byte of some messages is counted for exactly one purpose.
//!
//! Compressed records count with their size on the wire. What they decompress to is divided again, by itself.

use super::topic_names::{TopicNames, topic_id_text};
use super::walk::named_by;
use crate::protocol::codec::record_batch::entry;
use crate::protocol::codec::text::utf8_lossy;
use crate::protocol::compression::Codec;
use crate::protocol::layout::compiled::Entity;
use crate::protocol::layout::{Field, Flags, Kind, LayoutId, Node, builtin};
use crate::protocol::schema::{MessageKind, Named, Role};
use crate::protocol::tree::{Data, Tree};

/// What a byte is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Purpose {
    /// The size field and the header of a message.
    SizeAndHeader,
    /// The body's names and ids of topics, groups, members and transactions, with their lengths, unless they are null.
    Names,
    /// The other fields of the body.
    OtherFields,
    /// The tagged fields of the body, and their counts.
    TaggedFields,
    /// The fields of a batch, or of a message in the old formats that wraps others.
    BatchHeaders,
    /// The fields of a record before its key, the lengths of its key and value, and its count of headers.
    RecordFraming,
    /// The keys of records.
    Keys,
    /// The values of records.
    Values,
    /// The headers of records, with their lengths.
    RecordHeaders,
    /// Compressed records.
    Compressed,
    /// Everything about a topic that is not wanted.
    OtherTopics,
    /// Bytes that are malformed, incomplete, missing from a capture, or beyond a limit.
    NotDecoded,
}

impl Purpose {
    /// All purposes, in the order of the table.
    pub const ALL: [Purpose; 12] = [
        Purpose::SizeAndHeader,
        Purpose::Names,
        Purpose::OtherFields,
        Purpose::TaggedFields,
        Purpose::BatchHeaders,
        Purpose::RecordFraming,
        Purpose::Keys,
        Purpose::Values,
        Purpose::RecordHeaders,
        Purpose::Compressed,
        Purpose::OtherTopics,
        Purpose::NotDecoded,
    ];
}

/// Some bytes by their purpose.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Division {
    bytes: [u64; Purpose::ALL.len()],
    /// The number of records in them.
    pub records: u64,
}

impl Division {
    /// The number of bytes for a purpose.
    pub fn bytes(&self, purpose: Purpose) -> u64 {
        self.bytes[purpose as usize]
    }

    /// The number of all bytes.
    pub fn total(&self) -> u64 {
        self.bytes.iter().sum()
    }

    /// The bytes of applications: keys, values and record headers. Compressed records cannot be divided, and count whole.
    pub fn payload(&self) -> u64 {
        let purposes = [Purpose::Keys, Purpose::Values, Purpose::RecordHeaders, Purpose::Compressed];
        purposes.into_iter().map(|purpose| self.bytes(purpose)).sum()
    }

    /// The bytes that the protocol adds to the payload. Those of other topics and those that were not decoded are neither.
    pub fn overhead(&self) -> u64 {
        self.total() - self.payload() - self.bytes(Purpose::OtherTopics) - self.bytes(Purpose::NotDecoded)
    }

    /// The overhead in bytes for each record, if there are records.
    pub fn overhead_per_record(&self) -> Option<f64> {
        (self.records > 0).then(|| self.overhead() as f64 / self.records as f64)
    }

    /// Counts bytes for a purpose.
    pub fn add(&mut self, purpose: Purpose, bytes: u64) {
        self.bytes[purpose as usize] += bytes;
    }
}

/// The sizes of the parts of some messages, or of the batches of log files.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Sizes {
    /// The number of messages.
    pub messages: u64,
    /// The number of batches in log files.
    pub stored_batches: u64,
    /// The bytes as they are sent or stored. Its records include the compressed ones.
    pub wire: Division,
    /// What the compressed records decompress to.
    pub uncompressed: Division,
}

impl Sizes {
    /// Counts the bytes of the [section](Tree::section) that is in memory. If `topics` is not empty, all other topics
    /// are counted as [`Purpose::OtherTopics`].
    pub fn add_section(&mut self, tree: &Tree, frame: &[u8], topics: &[String], names: &TopicNames) {
        // The topic of a payload only says how to read it.
        let topics = if tree.payload().is_some() { &[] } else { topics };
        if !tree.nodes.is_empty() {
            let section = tree.section();
            Counter { sizes: self, tree, data: tree.data(frame), section, topics, names }.node(0, None);
        }
    }
}

/// Goes through a tree. The decoder limits its depth.
struct Counter<'c> {
    sizes: &'c mut Sizes,
    tree: &'c Tree,
    data: Data<'c>,
    /// The nodes to count. Others are only there to say what these are in.
    section: std::ops::Range<usize>,
    topics: &'c [String],
    names: &'c TopicNames,
}

/// Whether the batch at a node is the partial one at the end of a Fetch response, which consumers discard.
pub(crate) fn is_discarded(tree: &Tree, data: Data<'_>, batch: usize) -> bool {
    let node = &tree.nodes[batch];
    // The diagnostics of a tree depend on its section, so the size field says whether the capture has cut the batch.
    let is_cut_off = || {
        let size = data.slice(0..4).first_chunk().map(|size| u32::from_be_bytes(*size));
        size.is_some_and(|size| size.saturating_add(4) > node.stop()) && node.stop() == tree.nodes[0].stop()
    };
    node.is_in_frame()
        && entry(node.bytes(data)).is_err()
        && tree.root_layout().is_some_and(|layout| layout.kind == MessageKind::Response)
        && !is_cut_off()
}

impl Counter<'_> {
    /// Counts a node with those below it. `around` is the purpose of what it is in, or `None` among the body's own fields.
    fn node(&mut self, index: usize, around: Option<Purpose>) {
        let tree = self.tree;
        let node = &tree.nodes[index];
        let purpose = match node.kind() {
            Kind::Diagnostic => return,
            Kind::Batch | Kind::Record if tree.is_leaf(index) => {
                return self.whole(index, Purpose::NotDecoded);
            }
            Kind::Batch if is_discarded(tree, self.data, index) => {
                return self.whole(index, Purpose::NotDecoded);
            }
            Kind::Batch if node.is_builtin(builtin::MESSAGE) && !self.is_wrapper(index) => {
                return self.record(index);
            }
            Kind::Record => return self.record(index),
            Kind::Raw if is_compressed(node) && around == Some(Purpose::BatchHeaders) => {
                return self.compressed(index);
            }
            Kind::Raw | Kind::Folded if is_undecoded(node) => Some(Purpose::NotDecoded),
            Kind::Batch => Some(Purpose::BatchHeaders),
            Kind::Varint if node.is_builtin(builtin::HEADER_COUNT) => Some(Purpose::RecordFraming),
            Kind::Struct if self.is_of_other_topic(tree.members(index).map(|(member, _)| member)) => {
                return self.whole(index, Purpose::OtherTopics);
            }
            Kind::Length if around == Some(Purpose::Names) => Some(Purpose::OtherFields),
            _ if around.is_some() => around,
            Kind::Array if tree.field_of(node).is_transactional_id => Some(Purpose::Names),
            Kind::Frame | Kind::Header => Some(Purpose::SizeAndHeader),
            Kind::TaggedFields => Some(Purpose::TaggedFields),
            Kind::Payload => Some(Purpose::OtherFields),
            Kind::String | Kind::Uuid => Some(self.purpose_of_text(index)),
            _ => None,
        };
        if !node.kind().is_container() || tree.is_leaf(index) {
            return self.whole(index, purpose.unwrap_or(Purpose::OtherFields));
        }
        for child in tree.children(index) {
            self.node(child, purpose);
        }
    }

    /// Counts all bytes of a node, in the section in which it begins.
    fn whole(&mut self, index: usize, purpose: Purpose) {
        self.add(index, purpose, self.tree.nodes[index].len());
    }

    fn add(&mut self, index: usize, purpose: Purpose, bytes: u32) {
        if self.section.contains(&index) {
            let Sizes { wire, uncompressed, .. } = self.sizes;
            let division = if self.tree.nodes[index].is_in_frame() { wire } else { uncompressed };
            division.add(purpose, bytes.into());
        }
    }

    /// Counts a record, or a message in the old formats.
    fn record(&mut self, index: usize) {
        let tree = self.tree;
        if self.section.contains(&index) {
            self.sizes.wire.records += 1;
            self.sizes.uncompressed.records += u64::from(!tree.nodes[index].is_in_frame());
        }
        let mut content = Purpose::Keys;
        for child in tree.children(index) {
            let node = &tree.nodes[child];
            let prefix = match node.kind() {
                Kind::NullBytes | Kind::NullVarintBytes => node.len(),
                Kind::Payload => tree.content_after_length(child).start as u32 - node.start(),
                Kind::Bytes | Kind::VarintBytes if self.section.contains(&child) => {
                    node.content(self.data).start as u32 - node.start()
                }
                // Another section counts it, and has its bytes.
                Kind::Bytes | Kind::VarintBytes => 0,
                kind => {
                    let purpose =
                        if kind == Kind::Array { Purpose::RecordHeaders } else { Purpose::RecordFraming };
                    self.node(child, Some(purpose));
                    continue;
                }
            };
            self.add(child, Purpose::RecordFraming, prefix);
            self.add(child, content, node.len() - prefix);
            content = Purpose::Values;
        }
    }

    /// Whether the value of a message in the old formats has compressed messages.
    fn is_wrapper(&self, message: usize) -> bool {
        let tree = self.tree;
        let mut parts = tree.children(message).flat_map(|field| tree.children(field));
        parts.any(|part| is_compressed(&tree.nodes[part]))
    }

    /// Counts compressed records, and what they decompress to.
    fn compressed(&mut self, index: usize) {
        let tree = self.tree;
        // Kafka does not decompress twice.
        if tree.buffer_of(index).is_none() || !tree.nodes[index].is_in_frame() {
            return self.whole(index, Purpose::NotDecoded);
        }
        self.whole(index, Purpose::Compressed);
        for child in tree.children(index).filter(|child| !tree.nodes[*child].is_in_frame()) {
            self.node(child, Some(Purpose::NotDecoded));
        }
    }

    /// The purpose of a string or a uuid of the body.
    fn purpose_of_text(&self, index: usize) -> Purpose {
        let node = &self.tree.nodes[index];
        if node.flags().contains(Flags::ELEMENT) && self.is_of_other_topic(std::iter::once(index)) {
            Purpose::OtherTopics
        } else if is_name(self.tree.field_of(node)) && !self.is_null_id(node) {
            Purpose::Names
        } else {
            Purpose::OtherFields
        }
    }

    fn is_null_id(&self, node: &Node) -> bool {
        node.kind() == Kind::Uuid && node.bytes(self.data).iter().all(|byte| *byte == 0)
    }

    /// Whether some fields name a topic, and none of them names a wanted one.
    fn is_of_other_topic(&self, fields: impl Iterator<Item = usize>) -> bool {
        if self.topics.is_empty() {
            return false;
        }
        let mut matches = fields.filter_map(|field| self.is_wanted_topic(field)).peekable();
        matches.peek().is_some() && !matches.any(|is_wanted| is_wanted)
    }

    /// Whether a field names a wanted topic. `None` if it names no topic.
    fn is_wanted_topic(&self, index: usize) -> Option<bool> {
        let node = &self.tree.nodes[index];
        let name = || utf8_lossy(self.data.slice(node.content(self.data)));
        let topic = match (node.kind(), self.tree.field_of(node).entity?) {
            _ if node.is_secret() => return None,
            (Kind::String, Entity::Topic) => name(),
            // The arrays of such names have the keys of coordinators, which are never topics.
            (Kind::String, Entity::Other(rule))
                if !node.flags().contains(Flags::ELEMENT)
                    && named_by(self.tree, index, rule, self.data) == Some(Named::Topic) =>
            {
                name()
            }
            (Kind::Uuid, Entity::TopicId) if !self.is_null_id(node) => {
                topic_id_text(node.bytes(self.data)).into()
            }
            _ => return None,
        };
        Some(self.names.is_among(&topic, self.topics))
    }
}

fn is_name(field: &Field) -> bool {
    field.entity.is_some() || field.is_transactional_id || field.role == Some(Role::MemberId)
}

fn is_compressed(node: &Node) -> bool {
    node.is_builtin(builtin::COMPRESSED)
        || Codec::ALL.iter().any(|codec| node.is_builtin(builtin::compressed_by(*codec)))
}

/// Whether raw bytes should have been fields. Those of an unknown tag or payload are what they are meant to be.
fn is_undecoded(node: &Node) -> bool {
    use builtin::*;
    node.layout() == LayoutId::BUILTIN
        && matches!(
            node.field(),
            TRAILING
                | UNDECODED
                | UNKNOWN_BODY
                | RECORD_BYTES
                | PARTIAL
                | RECORD_REST
                | BATCH_REST
                | SKIPPED_RECORDS
                | FOLDED
                | FOLDED_RECORDS
        )
}
