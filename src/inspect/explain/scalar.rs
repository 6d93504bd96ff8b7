//! Values of Avro, and elements of packed arrays in Protocol Buffers.

use super::numbers::{float, float32, little, uvarint, varint};
use super::text::{follow, hex};
use crate::protocol::codec::scalar::Scalar;
use crate::protocol::layout::Field;
use crate::protocol::layout::record_schemas::Encoding;

/// Explains a scalar whose encoding is given by its field.
pub(super) fn scalar(steps: &mut Vec<String>, field: &Field, bytes: &[u8]) {
    let Some(detail) = &field.detail else { return };
    let Some(parts) = detail.read(bytes) else { return };
    if let Some((branch, len)) = parts.branch {
        varint(steps, &bytes[..len]);
        steps.push(format!("the value has the type with number {branch} in the union: {}", field.type_name));
    }
    let encoded = parts.encoded;
    match detail.encoding {
        Encoding::Null => steps.push("null has no bytes".to_owned()),
        Encoding::Bool => {
            steps.push(format!("{}: {}", hex(encoded), parts.value == Scalar::Bool(true)));
            steps.push("0 is false, 1 is true".to_owned());
        }
        Encoding::Int | Encoding::Long => _ = varint(steps, encoded),
        Encoding::Plain | Encoding::Plain32 => _ = uvarint(steps, encoded),
        Encoding::Float => steps.extend(float32(encoded)),
        Encoding::Double => {
            let bits = little(steps, encoded, false);
            float(steps, bits as u64);
        }
        Encoding::Text | Encoding::Bytes => {
            let length = varint(steps, encoded);
            steps.push(follow(length, "byte"));
            if let Scalar::Text(content) | Scalar::Bytes(content) = parts.value
                && !content.is_empty()
            {
                let is_text = detail.encoding == Encoding::Text && std::str::from_utf8(content).is_ok();
                steps.push(format!(
                    "{}: {}",
                    hex(content),
                    if is_text { "text in UTF-8" } else { "the value" }
                ));
            }
        }
        Encoding::Rest => steps.push(format!("{}: the value, without a length", hex(encoded))),
        Encoding::Fixed(len) => steps.push(format!("{}: always {len} bytes", hex(encoded))),
    }
    if let Some(meaning) = detail.meaning(parts.value) {
        steps.push(format!("as {}: {meaning}", field.type_name));
    }
}
