//! Records fields as JSON: an array with one object per batch or message.

use std::io::{self, Write};

use super::lossless::{self, Content, EntryParts, LosslessCheck};
use super::payload;
use super::schema_value::SchemaValue;
use crate::inspect::diagnostics::note_text;
use crate::protocol::codec::primitive::unsigned_of;
use crate::protocol::compression::Codec;
use crate::protocol::decode::records::{RecordBase, SetBase};
use crate::protocol::encode::record_values::{TIMESTAMP_TYPES, known_bits};
use crate::protocol::layout::{Kind, Node, builtin};
use crate::protocol::tree::{Data, Tree};
use crate::render::json_writer::JsonText;

/// The names in Kafka's ControlRecordType, indexed by number.
const CONTROL_TYPES: [&str; 7] = [
    "ABORT",
    "COMMIT",
    "LEADER_CHANGE",
    "SNAPSHOT_HEADER",
    "SNAPSHOT_FOOTER",
    "KRAFT_VERSION",
    "KRAFT_VOTERS",
];

/// Writes the contents of records fields.
pub struct RecordsJson<'r, W> {
    pub tree: &'r Tree,
    pub data: Data<'r>,
    pub show_secrets: bool,
    pub json: &'r mut JsonText<W>,
    /// The base of offsets within a compressed message set.
    pub set: Option<SetBase>,
}

impl<'r, W: Write> RecordsJson<'r, W> {
    /// Writes the records field at `index` as an array of its entries.
    pub fn field(&mut self, index: usize) -> io::Result<()> {
        let tree = self.tree;
        // The first part is the length.
        self.entries(tree.parts(index).skip(1))
    }

    fn entries(&mut self, entries: impl Iterator<Item = usize>) -> io::Result<()> {
        self.json.open(b'[')?;
        let tree = self.tree;
        for entry in entries.filter(|entry| tree.fold(*entry).is_none_or(|fold| !fold.is_filtered)) {
            self.entry(entry)?;
        }
        self.json.close(b']')
    }

    /// Writes a batch or message as an object, or in base64 if its values do not determine all of its bytes.
    pub fn entry(&mut self, index: usize) -> io::Result<()> {
        let check = self.check();
        let parts = if self.tree.nodes[index].kind() == Kind::Batch { check.entry(index) } else { None };
        let Some(parts) = parts else { return self.bytes(index, self.tree.nodes[index].bytes(self.data)) };
        self.json.open(b'{')?;
        self.fields(index, &parts)?;
        match parts.content {
            Content::Records { parent, count } => self.records(index, &parts, parent, count)?,
            Content::Compressed(bytes) => {
                self.json.key("recordCount")?;
                self.int(parts.fields[parts.fields.len() - 1])?;
                self.json.key("compressed")?;
                match bytes {
                    Some(bytes) => self.bytes(bytes, self.tree.nodes[bytes].bytes(self.data))?,
                    None => self.json.base64(b"")?,
                }
            }
            Content::Value(value) => self.content("value", value)?,
            Content::Messages { parent } => {
                self.json.key("messages")?;
                let outer = std::mem::replace(&mut self.set, SetBase::of(self.tree, index, self.data));
                self.entries(check.expanded(parent))?;
                self.set = outer;
            }
            Content::CompressedValue(value) => {
                self.json.key("compressed")?;
                match self.tree.content(value, self.data) {
                    Some(content) => self.bytes(value, content)?,
                    None => self.json.null()?,
                }
            }
        }
        self.json.close(b'}')
    }

    fn check(&self) -> LosslessCheck<'r> {
        LosslessCheck { tree: self.tree, data: self.data }
    }

    fn int(&mut self, index: usize) -> io::Result<()> {
        self.json.int(self.tree.nodes[index].int(self.data))
    }

    /// Writes bytes in base64, unless the node at `index` contains a secret.
    fn bytes(&mut self, index: usize, bytes: &[u8]) -> io::Result<()> {
        match !self.show_secrets && self.tree.holds_secret(index) {
            true => self.json.hidden(bytes.len()),
            false => self.json.base64(bytes),
        }
    }

    /// Writes the content of a key or value.
    fn content(&mut self, name: &str, index: usize) -> io::Result<()> {
        self.json.key(name)?;
        match self.tree.content(index, self.data) {
            None => self.json.null(),
            Some(content) if !self.show_secrets && self.tree.holds_secret(index) => {
                self.json.hidden(content.len())
            }
            Some(content) => self.json.text(content),
        }
    }

    /// Writes the fields before the records or the value. Fields that an encoder computes are omitted unless
    /// the result would differ.
    fn fields(&mut self, index: usize, parts: &EntryParts) -> io::Result<()> {
        let tree = self.tree;
        let magic = tree.nodes[parts.fields[lossless::MAGIC]].int(self.data) as u8;
        for field in &parts.fields {
            let node = &tree.nodes[*field];
            match node.field() {
                builtin::BATCH_LENGTH | builtin::MESSAGE_SIZE | builtin::RECORD_COUNT => continue,
                builtin::CRC_32C | builtin::CRC_32 if !self.check().has_wrong_crc(index) => continue,
                builtin::ATTRIBUTES | builtin::MESSAGE_ATTRIBUTES => {
                    self.json.key(&tree.field_of(node).name)?;
                    self.attributes(*field, magic)?;
                }
                builtin::MESSAGE_OFFSET => self.message_offset(node)?,
                _ => {
                    self.json.key(&tree.field_of(node).name)?;
                    self.int(*field)?;
                }
            }
        }
        match parts.key {
            Some(key) => self.content("key", key),
            None => Ok(()),
        }
    }

    /// Writes the offset of a message, and the offset on the wire if that is relative.
    fn message_offset(&mut self, node: &Node) -> io::Result<()> {
        let stored = node.int(self.data);
        let offset = self.set.map_or(stored, |set| set.offset_of(node, self.data));
        self.json.key("offset")?;
        self.json.int(offset)?;
        if offset != stored {
            self.json.key("relativeOffset")?;
            self.json.int(stored)?;
        }
        Ok(())
    }

    fn attributes(&mut self, index: usize, magic: u8) -> io::Result<()> {
        let (tree, data) = (self.tree, self.data);
        self.json.open(b'{')?;
        let bits = tree.children(index).map(|child| &tree.nodes[child]);
        for bits in bits.filter(|bits| bits.kind() == Kind::Bits) {
            self.json.key(&tree.field_of(bits).name)?;
            let value = bits.int(data);
            match bits.field() {
                builtin::COMPRESSION if value == 0 => self.json.string("none")?,
                builtin::COMPRESSION => match Codec::numbered(value as u8) {
                    Some(codec) => self.json.string(codec.name())?,
                    None => self.json.int(value)?,
                },
                builtin::TIMESTAMP_TYPE => self.json.string(TIMESTAMP_TYPES[usize::from(value == 1)])?,
                _ => self.json.bool(value == 1)?,
            }
        }
        let all = unsigned_of(tree.nodes[index].bytes(data)) as u16;
        let others = all & !known_bits(magic);
        if others != 0 {
            self.json.key("otherBits")?;
            self.json.int(others.into())?;
        }
        self.json.close(b'}')
    }

    /// Writes the records below `parent`, and the stated number of records if it differs from `count`.
    fn records(&mut self, batch: usize, parts: &EntryParts, parent: usize, count: usize) -> io::Result<()> {
        let (tree, data) = (self.tree, self.data);
        let stated = tree.nodes[parts.fields[parts.fields.len() - 1]].int(data);
        if stated != count as i64 {
            self.json.key("recordCount")?;
            self.json.int(stated)?;
        }
        let base = RecordBase::of(tree, batch, data);
        self.json.key("records")?;
        self.json.open(b'[')?;
        for record in tree.children(parent).filter(|child| tree.nodes[*child].kind() == Kind::Record) {
            self.record(record, base)?;
        }
        self.json.close(b']')
    }

    pub(super) fn record(&mut self, index: usize, base: Option<RecordBase>) -> io::Result<()> {
        let (tree, data) = (self.tree, self.data);
        let mut control_type = None;
        self.json.open(b'{')?;
        for (place, part) in tree.parts(index).enumerate() {
            let node = &tree.nodes[part];
            match place {
                // The length.
                0 => {}
                1 | 2 => {
                    self.json.key(&tree.field_of(node).name)?;
                    self.int(part)?;
                }
                3 => {
                    self.json.key("offsetDelta")?;
                    self.int(part)?;
                    self.json.key("offset")?;
                    self.json.optional_int(base.and_then(|base| base.offset_of(node, data)))?;
                    self.json.key("timestamp")?;
                    // The timestampDelta precedes the offsetDelta.
                    let timestamp = tree.parts(index).nth(2).map(|part| &tree.nodes[part]);
                    let timestamp = timestamp.and_then(|node| base?.timestamp_of(node, data));
                    self.json.optional_int(timestamp)?;
                }
                4 => {
                    let fields = tree.nodes[part..tree.end(part)].iter();
                    control_type = fields.clone().find(|node| node.is_builtin(builtin::CONTROL_TYPE));
                    self.content("key", part)?;
                    self.decoded("decodedKey", part)?;
                }
                5 => {
                    self.content("value", part)?;
                    self.decoded("decodedValue", part)?;
                }
                _ => self.headers(part)?,
            }
        }
        if let Some(control_type) = control_type {
            let number = control_type.int(data);
            let name = usize::try_from(number).ok().and_then(|number| CONTROL_TYPES.get(number));
            self.json.key("controlType")?;
            match name {
                Some(name) => self.json.string(name)?,
                None => self.json.int(number)?,
            }
        }
        self.json.close(b'}')
    }

    /// Writes the decoded content of a key or value, if there is a definition for it: its name, the version
    /// and the fields.
    fn decoded(&mut self, name: &str, index: usize) -> io::Result<()> {
        let (tree, data, show_secrets) = (self.tree, self.data, self.show_secrets);
        if let Some(root) = tree.schema_value(index) {
            return self.with_schema(name, index, root);
        }
        let Some((definition, version)) = payload::definition(tree, data, index) else { return Ok(()) };
        self.json.key(name)?;
        self.json.open(b'{')?;
        self.json.key("name")?;
        self.json.string(definition)?;
        self.json.key("version")?;
        self.json.int(version.into())?;
        self.json.key("fields")?;
        payload::write_fields(&mut *self.json, tree, data, index, show_secrets)?;
        self.json.close(b'}')
    }

    /// Writes a key or value that was decoded with a user's schema. `root` is the node of the whole value.
    fn with_schema(&mut self, name: &str, index: usize, root: usize) -> io::Result<()> {
        let (tree, data) = (self.tree, self.data);
        if !self.show_secrets && tree.holds_secret(index) {
            return Ok(());
        }
        self.json.key(name)?;
        self.json.open(b'{')?;
        self.json.key("name")?;
        self.json.string(&tree.field_of(&tree.nodes[root]).type_name)?;
        let mut before =
            tree.children(index).take_while(|child| *child < root).map(|child| &tree.nodes[child]);
        if let Some(id) = before.find(|node| &*tree.field_of(node).name == "schemaId") {
            self.json.key("schemaId")?;
            self.json.int(id.int(data))?;
        }
        if let Some(note) = (root..tree.end(index)).find_map(|node| note_text(tree, node)) {
            self.json.key("error")?;
            self.json.string(&note)?;
        }
        self.json.key(if tree.nodes[root].kind() == Kind::Struct { "fields" } else { "value" })?;
        SchemaValue { tree, data, json: &mut *self.json }.value(root)?;
        self.json.close(b'}')
    }

    fn headers(&mut self, index: usize) -> io::Result<()> {
        let tree = self.tree;
        self.json.key("headers")?;
        self.json.open(b'[')?;
        // The first part is the number of headers.
        for header in tree.parts(index).skip(1) {
            self.json.open(b'{')?;
            for (name, part) in ["key", "value"].into_iter().zip(tree.parts(header)) {
                self.content(name, part)?;
            }
            self.json.close(b'}')?;
        }
        self.json.close(b']')
    }
}
