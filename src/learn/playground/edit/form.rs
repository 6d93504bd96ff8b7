//! How a field can be changed.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Serialize;

use super::length_of;
use crate::learn::playground::Decoded;
use crate::protocol::codec::hex;
use crate::protocol::decode::payload::{SaslPart, sasl_part};
use crate::protocol::layout::compiled::Step;
use crate::protocol::layout::{Flags, Kind, Layout, Node, builtin};
use crate::protocol::schema::{MeaningKind, Role};
use crate::protocol::tree::Tree;

/// The fields that follow from others, or that say how others are encoded.
const DERIVED: [u16; 20] = [
    builtin::SIZE,
    builtin::UVARINT_LENGTH,
    builtin::INT32_LENGTH,
    builtin::VARINT_LENGTH,
    builtin::TAG_COUNT,
    builtin::TAG_NUMBER,
    builtin::TAG_SIZE,
    builtin::PRESENT,
    builtin::TAGGED_PRESENT,
    builtin::BATCH_LENGTH,
    builtin::MESSAGE_SIZE,
    builtin::MAGIC,
    builtin::CRC_32C,
    builtin::CRC_32,
    builtin::RECORD_COUNT,
    builtin::RECORD_LENGTH,
    builtin::HEADER_COUNT,
    builtin::XERIAL_VERSION,
    builtin::XERIAL_COMPATIBLE,
    builtin::XERIAL_LENGTH,
];

/// The edits that a field allows, with its present value.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Form {
    /// The text for [`Edit::Value`](super::Edit::Value). Bytes have one only if they are a line of UTF-8.
    pub text: Option<String>,
    /// The digits for [`Edit::Content`](super::Edit::Content).
    pub hex: Option<String>,
    /// Whether these are empty because the value is secret.
    pub is_hidden: bool,
    /// The values that have names.
    pub names: Vec<(String, String)>,
    /// Whether it is null; `None` if it cannot be.
    pub null: Option<bool>,
    /// Whether an element or record can be appended to it.
    pub can_add: bool,
    /// Whether it is an element or record that can be removed.
    pub can_remove: bool,
    /// Whether its value follows from other fields.
    pub is_derived: bool,
}

impl Decoded<'_> {
    /// The form of the node at `index`.
    pub fn form(&self, index: usize, show_secrets: bool) -> Form {
        let (tree, data) = (&self.tree, self.data());
        let node = &tree.nodes[index];
        let mut form = Form {
            null: is_nullable(tree, node).then(|| is_null(node)),
            can_add: count_of(tree, index).is_some(),
            can_remove: list_of(tree, index).is_some(),
            is_derived: is_derived(tree, node),
            ..Form::default()
        };
        if form.is_derived {
            return form;
        }
        match node.kind() {
            Kind::Bool => {
                form.text = Some((node.int(data) != 0).to_string());
                form.names = ["false", "true"].map(|word| (word.to_owned(), word.to_owned())).into();
            }
            Kind::Int | Kind::Uint | Kind::Varint | Kind::Bits => {
                form.text = Some(node.int(data).to_string());
                let meaning =
                    tree.field_of(node).meaning.filter(|meaning| matches!(meaning.kind, MeaningKind::Names));
                let names = meaning.into_iter().flat_map(|meaning| meaning.names());
                form.names = names.map(|(value, name)| (value.to_string(), name.to_owned())).collect();
            }
            Kind::Float => form.text = Some(node.float(data).to_string()),
            Kind::Uuid => form.text = Some(URL_SAFE_NO_PAD.encode(node.bytes(data))),
            _ => {
                let content = content_of(self, index);
                let text = content.and_then(|content| std::str::from_utf8(content).ok());
                form.text = text.filter(|text| !text.contains(char::is_control)).map(str::to_owned);
                form.hex = content.map(hex::pairs);
            }
        }
        form.is_hidden =
            !show_secrets && tree.holds_secret(index) && (form.text.is_some() || form.hex.is_some());
        if form.is_hidden {
            (form.text, form.hex) = (Some(String::new()), form.hex.map(|_| String::new()));
        }
        form
    }
}

/// The content of a string or bytes, which is empty for null. `None` for other nodes.
pub fn content_of<'d>(old: &'d Decoded<'_>, index: usize) -> Option<&'d [u8]> {
    let (tree, node) = (&old.tree, &old.tree.nodes[index]);
    let is_opaque = [builtin::TAG_VALUE, builtin::TOKEN_BYTES, builtin::PAYLOAD_BYTES]
        .iter()
        .any(|field| node.is_builtin(*field));
    match node.kind() {
        Kind::NullString | Kind::NullBytes | Kind::NullVarintBytes => Some(&[]),
        Kind::String | Kind::Bytes | Kind::VarintBytes => tree.content(index, old.data()),
        Kind::Payload if length_of(tree, index).is_some() => tree.content(index, old.data()),
        Kind::Text if !node.is_builtin(builtin::XERIAL_MAGIC) => Some(node.bytes(old.data())),
        Kind::Raw if is_opaque => Some(node.bytes(old.data())),
        _ => None,
    }
}

fn is_derived(tree: &Tree, node: &Node) -> bool {
    node.kind() == Kind::TaggedFields
        || DERIVED.iter().any(|field| node.is_builtin(*field))
        || node.flags().contains(Flags::HEADER) && tree.field_of(node).role == Some(Role::ApiKey)
        || tree.layout(node.layout()).and_then(|layout| sasl_part(layout, node.field()))
            == Some(SaslPart::Separator)
}

/// Whether a node is the version in the header of the frame, and not that of a request in an envelope.
pub fn is_version(old: &Decoded<'_>, index: usize) -> bool {
    let tree = &old.tree;
    let is_own = parent_of(tree, index).and_then(|header| parent_of(tree, header)) == Some(0);
    is_own
        && tree.nodes[index].flags().contains(Flags::HEADER)
        && tree.field_of(&tree.nodes[index]).role == Some(Role::ApiVersion)
}

pub fn is_null(node: &Node) -> bool {
    use Kind::{NullArray, NullBytes, NullRecords, NullString, NullStruct, NullVarintBytes};
    matches!(node.kind(), NullArray | NullBytes | NullRecords | NullString | NullStruct | NullVarintBytes)
}

pub fn is_nullable(tree: &Tree, node: &Node) -> bool {
    // A tag has the field of the value in it.
    if node.kind() == Kind::Tag {
        return false;
    }
    [builtin::KEY, builtin::VALUE, builtin::HEADER_VALUE].iter().any(|field| node.is_builtin(*field))
        || step_of(tree, node).is_some_and(|(_, step)| step.nullable)
}

/// The step that has read a node, if a definition describes it.
pub fn step_of<'t>(tree: &'t Tree, node: &Node) -> Option<(&'t Layout, &'t Step)> {
    let layout = tree.layout(node.layout())?;
    Some((layout, layout.step_of(node.field())?))
}

pub fn parent_of(tree: &Tree, index: usize) -> Option<usize> {
    tree.ancestors(index).next()
}

/// The child of the node at `index` that is a builtin field.
pub fn child_of(tree: &Tree, index: usize, field: u16) -> Option<usize> {
    tree.children(index).find(|child| tree.nodes[*child].is_builtin(field))
}

/// The node with the number of elements of an array, or of records of a batch.
pub fn count_of(tree: &Tree, index: usize) -> Option<usize> {
    let is_cut = || tree.nodes[index..tree.end(index)].iter().any(|node| node.is_builtin(builtin::PARTIAL));
    let fields: &[u16] = match tree.nodes[index].kind() {
        Kind::Array => &[builtin::UVARINT_LENGTH, builtin::INT32_LENGTH, builtin::HEADER_COUNT],
        // A batch at the limit of a response lacks its end.
        Kind::Batch if !is_cut() => &[builtin::RECORD_COUNT],
        _ => &[],
    };
    fields.iter().find_map(|field| child_of(tree, index, *field))
}

/// The array or batch that counts an element or record.
pub fn list_of(tree: &Tree, index: usize) -> Option<usize> {
    let (node, parent) = (&tree.nodes[index], parent_of(tree, index)?);
    let list = match node.kind() {
        Kind::Record if tree.buffer_of(parent).is_some() => parent_of(tree, parent)?,
        Kind::Record => parent,
        _ if node.flags().contains(Flags::ELEMENT) && tree.nodes[parent].kind() == Kind::Array => parent,
        _ => return None,
    };
    count_of(tree, list).map(|_| list)
}
