//! Payloads given without their message, as one JSON object:
//!
//! ```json
//! {"payload":"ConsumerProtocolSubscription","version":1,"size":22,"fields":{"topics":["orders"]},"problems":[]}
//! ```
//!
//! `payload` is the name of the definition. Payloads without a definition are `SaslToken` or `Metrics`, with
//! an array of `parts` instead of `fields`, and `Records`, with `records` as in a message. `undecoded` has
//! the undecoded bytes at the end, in base64.

use std::io::{self, Write};

use super::body::Reach;
use super::lossless::LosslessCheck;
use super::records::RecordsJson;
use super::{Message, payload};
use crate::protocol::codec::primitive;
use crate::protocol::layout::{Kind, LayoutId, Node, builtin};
use crate::render::View;

/// Fields for bytes that do not belong to any other field.
const REST: [u16; 6] = [
    builtin::UNDECODED,
    builtin::PAYLOAD_BYTES,
    builtin::PAYLOAD_REST,
    builtin::TOKEN_BYTES,
    builtin::RECORD_REST,
    builtin::RECORD_BYTES,
];

impl<W: Write> Message<'_, W> {
    /// Writes all members except diagnostics.
    pub(super) fn alone(&mut self) -> io::Result<()> {
        let View { tree, frame, heading, show_secrets, .. } = self.view;
        let root = &tree.nodes[0];
        self.json.key("payload")?;
        self.json.string(&tree.field_of(root).name)?;
        self.json.key("version")?;
        self.json.optional_int(heading.api_version)?;
        self.json.key("size")?;
        self.json.int(frame.bytes.len() as i64)?;
        let data = tree.data(frame.bytes);
        // The bytes from the first element that is not in memory.
        let folded = tree.folded_fields().map(|fold| (0, &frame.bytes[tree.nodes[fold].start() as usize..]));
        let rest = folded.or(self.last_raw(&REST));
        if root.is_builtin(builtin::RECORDS) {
            self.json.key("records")?;
            let check = LosslessCheck { tree, data };
            let mut records = RecordsJson { tree, data, show_secrets, json: &mut self.json, set: None };
            records.json.open(b'[')?;
            for part in tree.parts(0).filter(|part| Some(*part) != tree.length_of_payload()) {
                match tree.nodes[part].kind() {
                    Kind::Record if check.record(part) => records.record(part, None)?,
                    _ => records.entry(part)?,
                }
            }
            return self.json.close(b']');
        }
        let reach = if root.layout() == LayoutId::BUILTIN {
            let parts: Vec<usize> =
                tree.parts(0).filter(|part| Some(*part) != rest.map(|(rest, _)| rest)).collect();
            self.json.key("parts")?;
            self.parts(parts.into_iter())?;
            if rest.is_some() { Reach::Part } else { Reach::Whole }
        } else {
            self.json.key("fields")?;
            match payload::write_fields(&mut self.json, tree, data, 0, show_secrets)? {
                true => Reach::Whole,
                false => Reach::Part,
            }
        };
        if reach == Reach::Part {
            self.json.key("undecoded")?;
            self.rest(rest)?;
        }
        Ok(())
    }

    /// Writes parts without a definition, as an array, since a part may occur more than once.
    fn parts(&mut self, parts: impl Iterator<Item = usize>) -> io::Result<()> {
        let tree = self.view.tree;
        self.json.open(b'[')?;
        for index in
            parts.filter(|part| !matches!(tree.nodes[*part].kind(), Kind::ProtobufTag | Kind::Length))
        {
            let node = &tree.nodes[index];
            let field = tree.field_of(node);
            self.json.open(b'{')?;
            for (key, text) in [("name", &*field.name), ("type", &*field.type_name)] {
                if !text.is_empty() {
                    self.json.key(key)?;
                    self.json.string(text)?;
                }
            }
            let inner: Vec<usize> = tree.parts(index).collect();
            if inner.is_empty() {
                self.json.key("value")?;
                self.part_value(index, node)?;
            } else {
                self.json.key("parts")?;
                self.parts(inner.into_iter())?;
            }
            self.json.close(b'}')?;
        }
        self.json.close(b']')
    }

    fn part_value(&mut self, index: usize, node: &Node) -> io::Result<()> {
        let View { tree, frame, .. } = self.view;
        let data = tree.data(frame.bytes);
        if self.hides(index) {
            return self.json.hidden(node.len() as usize);
        }
        let bytes = node.bytes(data);
        let json = &mut self.json;
        match node.kind() {
            Kind::Text => json.text(bytes),
            Kind::LittleUint => json.unsigned(node.int(data) as u64),
            Kind::Int | Kind::Uint | Kind::Varint | Kind::LittleInt => json.int(node.int(data)),
            Kind::Uvarint => json.unsigned(primitive::uvarlong(bytes).map_or(0, |(_, value)| value)),
            Kind::Float | Kind::LittleFloat => json.float(node.float(data)),
            Kind::Protobuf | Kind::Scalar => json.scalar(tree.field_of(node).scalar(node.kind(), bytes)),
            _ => json.base64(bytes),
        }
    }
}
