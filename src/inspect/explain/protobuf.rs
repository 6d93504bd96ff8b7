//! Fields of Protocol Buffers messages: a tag, then the value, whose encoding depends on the wire type.

use super::numbers::{float, float32, little, uvarint, zigzag};
use super::text::{follow, hex};
use crate::protocol::codec::primitive;
use crate::protocol::codec::protobuf::{Head, Wire};

/// Explains a tag, and the length after it if there is one. Returns what they say.
pub(super) fn head(steps: &mut Vec<String>, bytes: &[u8]) -> Option<Head> {
    let head = Head::read(bytes).ok()?;
    let (after, _) = primitive::uvarlong(bytes).ok()?;
    let tag = uvarint(steps, bytes);
    let wire = head.wire.name();
    steps.push(format!(
        "{tag} = {} × 8 + {}: field {} with wire type {} ({wire})",
        tag >> 3,
        tag & 7,
        head.number,
        tag & 7
    ));
    if head.wire == Wire::Bytes {
        let length = uvarint(steps, after);
        steps.push(format!("{}, which are the value", follow(length, "byte")));
    }
    Some(head)
}

/// Explains a field of the given type. Returns its value if it is an integer.
pub(super) fn field(steps: &mut Vec<String>, bytes: &[u8], type_name: &str) -> Option<i64> {
    let head = head(steps, bytes)?;
    let value = bytes.get(head.len..)?;
    match (head.wire, type_name) {
        (Wire::Varint, "sint32" | "sint64") => {
            let bits = uvarint(steps, value);
            Some(zigzag(steps, bits))
        }
        (Wire::Varint, "bool") => {
            let bits = uvarint(steps, value);
            steps.push(format!("{bits} is {}", bits != 0));
            None
        }
        (Wire::Varint, "uint32" | "uint64" | "varint") => i64::try_from(uvarint(steps, value)).ok(),
        (Wire::Varint, _) => {
            let bits = uvarint(steps, value);
            let value = bits as i64;
            if value < 0 {
                let modulus = 1i128 << 64;
                steps.push(format!(
                    "bit 63 is 1, so the value is negative (two's complement): {bits} - {modulus} = {value}"
                ));
            }
            Some(value)
        }
        (Wire::Fixed64, "double") => {
            let bits = little(steps, value, false);
            float(steps, bits as u64);
            None
        }
        (Wire::Fixed32, "float") => {
            steps.extend(float32(value));
            None
        }
        (Wire::Fixed64 | Wire::Fixed32, _) => {
            i64::try_from(little(steps, value, type_name.starts_with("sfixed"))).ok()
        }
        (Wire::GroupStart | Wire::GroupEnd, _) => None,
        (Wire::Bytes, _) => {
            if !value.is_empty() {
                let is_text = type_name == "string" && std::str::from_utf8(value).is_ok();
                let what = if is_text { "text in UTF-8" } else { "the value" };
                steps.push(format!("{}: {what}", hex(value)));
            }
            None
        }
    }
}
