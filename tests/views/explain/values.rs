//! The values of nodes, computed from their bytes without the library's codec.

use kdissect::protocol::layout::{Flags, Kind, Node};
use serde_json::{Value, json};

fn big(bytes: &[u8]) -> i128 {
    bytes.iter().fold(0, |sum, byte| sum * 256 + i128::from(*byte))
}

fn signed(whole: i128, len: usize) -> i128 {
    let modulus = 256i128.pow(len as u32);
    if whole * 2 >= modulus { whole - modulus } else { whole }
}

/// The varint at the start of bytes, and its length.
fn varint(bytes: &[u8]) -> (i128, usize) {
    let (mut value, mut factor) = (0, 1);
    for (index, byte) in bytes.iter().enumerate() {
        value += i128::from(byte % 128) * factor;
        factor *= 128;
        if *byte < 128 {
            return (value, index + 1);
        }
    }
    panic!("a varint without an end: {bytes:02x?}");
}

fn zigzag(bits: i128) -> i128 {
    if bits % 2 == 0 { bits / 2 } else { -(bits + 1) / 2 }
}

/// The length of a string, bytes or an array, and the number of bytes before the content.
fn length(node: &Node, bytes: &[u8]) -> (i128, usize) {
    match node.kind() {
        _ if node.flags().contains(Flags::COMPACT) => {
            let (value, size) = varint(bytes);
            (value - 1, size)
        }
        Kind::VarintBytes | Kind::NullVarintBytes => {
            let (bits, size) = varint(bytes);
            (zigzag(bits), size)
        }
        Kind::String | Kind::NullString => (signed(big(&bytes[..2]), 2), 2),
        _ => (signed(big(&bytes[..4]), 4), 4),
    }
}

/// The value of an integer.
fn integer(node: &Node, bytes: &[u8]) -> Option<i128> {
    let reversed = || bytes.iter().rev().copied().collect::<Vec<u8>>();
    Some(match node.kind() {
        Kind::Int => signed(big(bytes), bytes.len()),
        Kind::Uint => big(bytes),
        Kind::Uvarint => varint(bytes).0,
        Kind::Varint => zigzag(varint(bytes).0),
        Kind::LittleInt => signed(big(&reversed()), bytes.len()),
        Kind::LittleUint => big(&reversed()),
        _ => return None,
    })
}

/// Words that must be in the steps.
pub fn expected(node: &Node, bytes: &[u8], type_name: &str) -> Vec<String> {
    if let Some(integer) = integer(node, bytes) {
        return vec![integer.to_string()];
    }
    match node.kind() {
        Kind::Bool => vec![(bytes[0] != 0).to_string()],
        Kind::Float => vec![format!("{:?}", f64::from_be_bytes(bytes.try_into().unwrap()))],
        Kind::String | Kind::Bytes | Kind::VarintBytes => {
            let (length, size) = length(node, bytes);
            assert_eq!(length as usize + size, bytes.len());
            vec![length.to_string()]
        }
        Kind::NullString | Kind::NullBytes | Kind::NullVarintBytes => {
            assert_eq!(length(node, bytes), (-1, bytes.len()));
            vec!["null".to_owned()]
        }
        Kind::NullStruct => vec!["null".to_owned()],
        Kind::Length => match length(node, bytes).0 {
            -1 => vec!["null".to_owned()],
            length => vec![length.to_string()],
        },
        Kind::Protobuf => protobuf(bytes, type_name),
        Kind::ProtobufTag => {
            let (tag, size) = varint(bytes);
            vec![(tag / 8).to_string(), varint(&bytes[size..]).0.to_string()]
        }
        _ => Vec::new(),
    }
}

/// The field number and the value of a field of a Protocol Buffers message.
fn protobuf(bytes: &[u8], type_name: &str) -> Vec<String> {
    let (tag, size) = varint(bytes);
    let rest = &bytes[size..];
    let value = match (tag % 8, type_name) {
        (0, "bool") => (rest[0] != 0).to_string(),
        (0, "sint32") => zigzag(varint(rest).0).to_string(),
        (0, _) => varint(rest).0.to_string(),
        (1, "double") => format!("{:?}", f64::from_le_bytes(rest.try_into().unwrap())),
        (1, "sfixed64") => i64::from_le_bytes(rest.try_into().unwrap()).to_string(),
        (1, _) => u64::from_le_bytes(rest.try_into().unwrap()).to_string(),
        (2, _) => varint(rest).0.to_string(),
        (5, _) => u32::from_le_bytes(rest.try_into().unwrap()).to_string(),
        (wire, _) => panic!("wire type {wire}"),
    };
    vec![(tag / 8).to_string(), value]
}

/// The value in JSON, for the kinds of nodes that most messages have.
pub fn json(node: &Node, bytes: &[u8]) -> Option<Value> {
    if let Some(integer) = integer(node, bytes) {
        return Some(json!(i64::try_from(integer).ok()?));
    }
    match node.kind() {
        Kind::Bool => Some(json!(bytes[0] != 0)),
        Kind::String => {
            let (_, size) = length(node, bytes);
            Some(json!(std::str::from_utf8(&bytes[size..]).ok()?))
        }
        Kind::NullString | Kind::NullBytes | Kind::NullVarintBytes | Kind::NullArray | Kind::NullStruct => {
            Some(Value::Null)
        }
        _ => None,
    }
}
