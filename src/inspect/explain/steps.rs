//! The steps from the bytes of a node to its value.

use std::net::IpAddr;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use super::numbers::{fixed, float, little, uvarint, varint};
use super::scalar::scalar;
use super::text::{counted, follow, hex};
use super::{Explainer, meaning, protobuf, records};
use crate::protocol::codec::primitive::unsigned_of;
use crate::protocol::layout::{Field, Flags, Kind, LayoutId, Node, builtin};
use crate::protocol::schema::Topic;
use crate::protocol::schema::{MeaningKind, MessageKind};

/// The step of a value that is not shown.
const HIDDEN: &str = "hidden because it may be a secret (--show-secrets shows it)";

impl Explainer<'_> {
    /// The steps for the current node.
    pub(super) fn steps(&mut self, index: usize) -> Vec<String> {
        let parent = self.paths.ancestors().last().map(|parent| parent.index);
        let mut steps = Vec::new();
        self.add_steps(&mut steps, index, parent);
        steps
    }

    /// Whether the value of a node is not shown.
    fn hides(&self, index: usize) -> bool {
        let node = &self.tree.nodes[index];
        let is_null = matches!(node.kind(), Kind::NullString | Kind::NullBytes);
        !self.show_secrets && node.is_secret() && !is_null
    }

    /// Adds the steps for the node at `index`, which is the current node or a child of it.
    pub(super) fn add_steps(&mut self, steps: &mut Vec<String>, index: usize, parent: Option<usize>) {
        if self.hides(index) {
            return steps.push(HIDDEN.to_owned());
        }
        let (tree, catalogue) = (self.tree, self.catalogue);
        let node = &tree.nodes[index];
        let data = self.data.near(node.start());
        let (bytes, field) = (node.bytes(data), tree.field_of(node));
        match node.kind() {
            Kind::Bool => {
                let byte = bytes.first().copied().unwrap_or(0);
                steps.push(format!("{byte:02x} = {byte}: {}", byte != 0));
                steps.push("0 is false, 1 is true".to_owned());
                meaning::explain(steps, field, (byte != 0).into(), catalogue);
            }
            Kind::Int | Kind::Uint => self.fixed_int(steps, index, node, field, bytes),
            Kind::LittleInt | Kind::LittleUint => {
                let value = little(steps, bytes, node.kind() == Kind::LittleInt);
                meaning::explain(steps, field, value as i64, catalogue);
            }
            Kind::Float => float(steps, node.float(data).to_bits()),
            Kind::LittleFloat => {
                let bits = little(steps, bytes, false);
                float(steps, bits as u64);
            }
            Kind::Uvarint => self.unsigned(steps, node, field, bytes, parent),
            Kind::Varint => self.signed(steps, node, field, bytes),
            Kind::Bits => {
                let whole = unsigned_of(bytes);
                let width = 8 * bytes.len();
                steps.push(format!("{} = 0b{whole:0width$b}, bit 0 is the last one", hex(bytes)));
                self.bit_field(steps, index);
            }
            Kind::Uuid => uuid(steps, field, bytes),
            Kind::String | Kind::Bytes | Kind::VarintBytes => {
                let content = node.content(data);
                let prefix = data.slice(node.start() as usize..content.start);
                self.length_prefix(steps, node, prefix);
                text(steps, node, field, data.slice(content));
            }
            Kind::NullString | Kind::NullBytes | Kind::NullVarintBytes => {
                self.length_prefix(steps, node, bytes);
            }
            Kind::Length => self.length(steps, node, bytes, parent),
            Kind::Text => {
                steps.push(format!(
                    "{}: {} of text without a length",
                    hex(bytes),
                    counted(bytes.len(), "byte")
                ));
            }
            Kind::TaggedFields if tree.is_leaf(index) => {
                uvarint(steps, bytes);
                steps.push("no tagged fields follow".to_owned());
            }
            Kind::NullStruct => {
                let byte = bytes.first().copied().unwrap_or(0) as i8;
                steps.push(format!("{} = {byte}, which stands for null instead of a struct", hex(bytes)));
            }
            Kind::Protobuf => {
                if let Some(value) = protobuf::field(steps, bytes, &field.type_name) {
                    meaning::explain(steps, field, value, catalogue);
                }
            }
            Kind::ProtobufTag => _ = protobuf::head(steps, bytes),
            Kind::Scalar => scalar(steps, field, bytes),
            Kind::Raw => self.raw(steps, index, node),
            Kind::Folded => {
                let is_filtered = tree.fold(index).is_some_and(|fold| fold.is_filtered);
                let why = if is_filtered { "do not match --where" } else { "are not in memory" };
                steps.push(format!("{} that {why}", counted(node.len(), "byte")));
            }
            Kind::Diagnostic => {}
            _ => self.container(steps, index),
        }
    }

    fn fixed_int(&mut self, steps: &mut Vec<String>, index: usize, node: &Node, field: &Field, bytes: &[u8]) {
        let value = fixed(steps, bytes, node.kind() == Kind::Int);
        if node.is_builtin(builtin::CRC_32C) || node.is_builtin(builtin::CRC_32) {
            return self.checksum(steps, index, node, value);
        }
        // All types that layouts use fit.
        let value = value as i64;
        if node.is_builtin(builtin::SIZE) {
            let total = value.saturating_add(4);
            return steps.push(format!("with the 4 bytes of the size field: {value} + 4 = {total} bytes"));
        }
        if node.is_builtin(builtin::PRESENT) {
            return steps.push(format!("{value} stands for a struct, whose fields follow"));
        }
        if node.is_builtin(builtin::ATTRIBUTES) || node.is_builtin(builtin::MESSAGE_ATTRIBUTES) {
            return self.bit_fields(steps, index);
        }
        if node.is_builtin(builtin::RECORD_TYPE) {
            // The type has selected the layout of the fields after it.
            let key = self.tree.nodes.get(index + 1).and_then(|next| self.tree.layout(next.layout()));
            if let Some(key) = key.filter(|key| key.kind == MessageKind::CoordinatorKey) {
                steps.push(format!("{value} stands for {}", key.name));
            }
        }
        meaning::explain(steps, field, value, self.catalogue);
        self.entry_field(steps, node, value);
    }

    fn unsigned(
        &mut self,
        steps: &mut Vec<String>,
        node: &Node,
        field: &Field,
        bytes: &[u8],
        parent: Option<usize>,
    ) {
        let value = uvarint(steps, bytes);
        if node.is_builtin(builtin::TAG_COUNT) {
            steps.push(format!("{}, each as tag, size and value", follow(value, "tagged field")));
        } else if node.is_builtin(builtin::TAG_SIZE) {
            steps.push(format!("{}, which are the value", follow(value, "byte")));
        } else if node.is_builtin(builtin::TAGGED_PRESENT) {
            steps.push(format!("{value} stands for a struct, whose fields follow"));
        } else if node.is_builtin(builtin::TAG_NUMBER) {
            let tag = parent.map(|parent| &self.tree.nodes[parent]).filter(|tag| tag.kind() == Kind::Tag);
            steps.push(match tag {
                Some(tag) => format!("tag {value} is {}", self.tree.field_of(tag).name),
                None => format!("this version does not define tag {value}"),
            });
        } else if node.is_builtin(builtin::METADATA_TYPE) {
            // A record of an unknown version has no layout.
            let by_number =
                || self.catalogue.record_types().metadata(Topic::ClusterMetadata, i16::try_from(value).ok()?);
            let layout = parent.and_then(|record| self.tree.record_layout(record, self.data));
            let name = layout.map(|layout| &*layout.name).or_else(by_number);
            steps.push(match name {
                Some(name) => format!("{value} stands for {name}"),
                None => format!("{value} is not a known type of metadata record"),
            });
        } else if let Ok(value) = i64::try_from(value) {
            meaning::explain(steps, field, value, self.catalogue);
        }
    }

    fn signed(&mut self, steps: &mut Vec<String>, node: &Node, field: &Field, bytes: &[u8]) {
        if node.is_builtin(builtin::RECORD_LENGTH) {
            records::length(steps, bytes, "record");
        } else if node.is_builtin(builtin::VARINT_LENGTH) {
            records::length(steps, bytes, "value");
        } else {
            let value = varint(steps, bytes);
            if node.is_builtin(builtin::HEADER_COUNT) {
                steps.push(follow(value, "header"));
            } else if node.is_builtin(builtin::OFFSET_DELTA) || node.is_builtin(builtin::TIMESTAMP_DELTA) {
                self.delta(steps, node, value);
            } else {
                meaning::explain(steps, field, value, self.catalogue);
            }
        }
    }

    /// Explains the length before a string or bytes. Negative lengths and compact ones of 0 stand for null.
    fn length_prefix(&self, steps: &mut Vec<String>, node: &Node, prefix: &[u8]) {
        if node.flags().contains(Flags::COMPACT) {
            compact(steps, prefix);
        } else if matches!(node.kind(), Kind::VarintBytes | Kind::NullVarintBytes) {
            let length = varint(steps, prefix);
            null(steps, length);
        } else {
            let length = fixed(steps, prefix, true);
            null(steps, length as i64);
        }
    }

    /// Explains the length before an array, records or a payload.
    fn length(&self, steps: &mut Vec<String>, node: &Node, bytes: &[u8], parent: Option<usize>) {
        let number = match node.flags().contains(Flags::COMPACT) {
            true => compact(steps, bytes),
            false => {
                let value = fixed(steps, bytes, true) as i64;
                null(steps, value);
                u64::try_from(value).ok()
            }
        };
        let parent = parent.map(|parent| self.tree.nodes[parent].kind());
        let noun = if matches!(parent, Some(Kind::Array)) { "element" } else { "byte" };
        steps.extend(number.map(|number| follow(number, noun)));
    }

    fn raw(&self, steps: &mut Vec<String>, index: usize, node: &Node) {
        if self.compressed(steps, index) {
            return;
        }
        let is = |field| node.is_builtin(field);
        let bytes = counted(node.len(), "byte");
        steps.push(if node.layout() != LayoutId::BUILTIN {
            format!("{}: {bytes}", hex(node.bytes(self.data)))
        } else if is(builtin::TRAILING) {
            format!("{bytes} after the last field of the body")
        } else if is(builtin::TAG_VALUE) {
            format!("{bytes}, as many as the size before them says")
        } else if is(builtin::SKIPPED_RECORDS) {
            format!("{bytes} of records, which were not decoded")
        } else if is(builtin::PARTIAL) {
            format!("{bytes} of a truncated entry")
        } else if is(builtin::XERIAL_CHUNK) {
            format!("{bytes} of a compressed block")
        } else {
            format!("{bytes}, not decoded further")
        });
    }
}

/// Explains a compact length. Returns the length; `None` for null.
fn compact(steps: &mut Vec<String>, bytes: &[u8]) -> Option<u64> {
    let stored = uvarint(steps, bytes);
    let length = stored.checked_sub(1);
    steps.push(match length {
        Some(length) => format!("compact lengths are stored plus one: {stored} - 1 = {length}"),
        None => "a compact length of 0 stands for null".to_owned(),
    });
    length
}

/// Explains a length of -1.
fn null(steps: &mut Vec<String>, length: i64) {
    if length == -1 {
        steps.push("a length of -1 stands for null".to_owned());
    }
}

/// Explains the content of a string or bytes.
fn text(steps: &mut Vec<String>, node: &Node, field: &Field, content: &[u8]) {
    let is_text = node.kind() == Kind::String || field.type_name == "string";
    let count = counted(content.len(), "byte");
    if content.is_empty() {
        return steps.push("a length of 0 stands for an empty value, which is not null".to_owned());
    }
    let digits = hex(content);
    steps.push(match (is_text, std::str::from_utf8(content)) {
        (true, Ok(_)) => format!("{digits}: {count} of text in UTF-8"),
        (true, Err(_)) => format!("{digits}: {count} that are not valid UTF-8"),
        (false, _) => format!("{digits}: {count}"),
    });
    if field.meaning.is_some_and(|meaning| meaning.kind == MeaningKind::IpAddress) {
        let four = <[u8; 4]>::try_from(content).map(IpAddr::from);
        let address = four.or_else(|_| <[u8; 16]>::try_from(content).map(IpAddr::from));
        steps.extend(address.ok().map(|address| format!("{digits} = {address}")));
    }
}

/// Explains the notations of a uuid.
fn uuid(steps: &mut Vec<String>, field: &Field, bytes: &[u8]) {
    let digits = crate::protocol::codec::hex::digits(bytes);
    let parts = [0..8, 8..12, 12..16, 16..20, 20..32].map(|part| digits.get(part).unwrap_or_default());
    steps.push(format!("as hex digits: {}", parts.join("-")));
    if field.type_name != "guid" {
        steps.push(format!("as Kafka prints it, in URL-safe base64: {}", URL_SAFE_NO_PAD.encode(bytes)));
    }
    if bytes.iter().all(|byte| *byte == 0) {
        steps.push("all bytes are 0, which stands for no id".to_owned());
    }
}
