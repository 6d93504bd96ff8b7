//! The fingerprint of an Avro schema, which precedes a value in the single-object encoding: CRC-64-AVRO of its
//! Parsing Canonical Form.

use std::collections::HashSet;

use super::Encoding;
use super::avro::{AvroSchema, Part, Shape};

const POLYNOMIAL: u64 = 0xc15d_213a_a4d7_a795;

/// A piece of the canonical form.
enum Piece<'s> {
    Text(&'s str),
    Type(&'s Part),
}

/// The fingerprint in the byte order of the wire.
pub(super) fn fingerprint(schema: &AvroSchema) -> [u8; 8] {
    let bit = |sum: u64, _| (sum >> 1) ^ if sum & 1 == 1 { POLYNOMIAL } else { 0 };
    let byte = |sum: u64, byte: u8| (0..8).fold(sum ^ u64::from(byte), bit);
    canonical_form(schema).bytes().fold(POLYNOMIAL, byte).to_le_bytes()
}

/// Named types can form long chains, so this uses a stack instead of recursion.
fn canonical_form(schema: &AvroSchema) -> String {
    use Piece::{Text, Type};
    let (mut form, mut defined, mut stack) = (String::new(), HashSet::new(), vec![Type(&schema.root)]);
    let field = |part: &Part| &schema.layout.fields[usize::from(part.field)];
    let comma = |index: usize| Text(if index == 0 { "" } else { "," });
    while let Some(piece) = stack.pop() {
        let part = match piece {
            Text(text) => {
                form += text;
                continue;
            }
            Type(part) => part,
        };
        if let Some(name) = schema.full_names.get(&part.field) {
            if !defined.insert(name) {
                form += &format!(r#""{name}""#);
                continue;
            }
            form += &format!(r#"{{"name":"{name}","type":"#);
        }
        let (open, inner, close): (&str, Vec<Piece<'_>>, &str) = match &part.shape {
            Shape::Scalar(Encoding::Fixed(size)) => (&format!(r#""fixed","size":{size}"#), Vec::new(), "}"),
            Shape::Scalar(encoding) => ("\"", vec![Text(super::avro::primitive_name(*encoding))], "\""),
            Shape::Enum(_) => {
                let symbols = field(part).detail.iter().flat_map(|detail| detail.symbols.iter()).enumerate();
                let symbols =
                    symbols.flat_map(|(index, (_, name))| [comma(index), Text("\""), Text(name), Text("\"")]);
                (r#""enum","symbols":["#, symbols.collect(), "]}")
            }
            Shape::Record(record) => {
                let fields = schema.records[*record].parts.iter().enumerate().flat_map(|(index, part)| {
                    let name = Text(&field(part).name);
                    [comma(index), Text(r#"{"name":""#), name, Text(r#"","type":"#), Type(part), Text("}")]
                });
                (r#""record","fields":["#, fields.collect(), "]}")
            }
            Shape::Array(items) => (r#"{"type":"array","items":"#, vec![Type(items)], "}"),
            Shape::Map(values) => (r#"{"type":"map","values":"#, vec![Type(values)], "}"),
            Shape::Union(parts) => (
                "[",
                parts.iter().enumerate().flat_map(|(index, part)| [comma(index), Type(part)]).collect(),
                "]",
            ),
        };
        form += open;
        stack.push(Text(close));
        stack.extend(inner.into_iter().rev());
    }
    form
}
