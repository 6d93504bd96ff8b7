//! What serializers write before a key or value to name its schema.
//!
//! | Serializer | Header | Then, for Protocol Buffers |
//! |---|---|---|
//! | Confluent | 0 and an int32, or 1 and a GUID | the indexes of the message |
//! | Apicurio | 0 and an int64 or an int32 | the name of the message |
//! | AWS Glue | 3, 0 or 5 for zlib, and a GUID | the place of the message among the sorted names |
//! | Avro's single-object encoding | `c3 01` and a fingerprint | |

use nom::Parser;
use nom::branch::alt;
use nom::bytes::complete::{tag, take};
use nom::combinator::verify;
use nom::sequence::preceded;

use crate::protocol::codec::primitive::{self, Parsed};
use crate::protocol::layout::record_schemas::SchemaId;

/// The header of a key or value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Framing {
    Confluent(i32),
    ConfluentGuid([u8; 16]),
    Apicurio(i64),
    Glue { version: [u8; 16], has_zlib: bool },
    SingleObject([u8; 8]),
}

impl Framing {
    /// Parses a header. Other values can begin with the same bytes.
    pub fn parse(input: &[u8]) -> Parsed<'_, Framing> {
        let magic = |bytes: &'static [u8]| tag(bytes);
        alt((
            preceded(magic(&[0]), verify(primitive::int32, |id| *id > 0)).map(Framing::Confluent),
            preceded(magic(&[0]), verify(primitive::int64, |id| *id > 0)).map(Framing::Apicurio),
            preceded(magic(&[1]), array).map(Framing::ConfluentGuid),
            preceded(magic(&[3, 0]), array).map(|version| Framing::Glue { version, has_zlib: false }),
            preceded(magic(&[3, 5]), array).map(|version| Framing::Glue { version, has_zlib: true }),
            preceded(magic(&[0xc3, 1]), array).map(Framing::SingleObject),
        ))
        .parse(input)
    }

    pub fn id(self) -> SchemaId {
        match self {
            Framing::Confluent(id) => SchemaId::Number(id.into()),
            Framing::Apicurio(id) => SchemaId::Number(id),
            Framing::ConfluentGuid(guid) | Framing::Glue { version: guid, .. } => SchemaId::Guid(guid),
            Framing::SingleObject(fingerprint) => SchemaId::Fingerprint(fingerprint),
        }
    }

    pub fn is_confluent(self) -> bool {
        matches!(self, Framing::Confluent(_) | Framing::ConfluentGuid(_))
    }
}

fn array<const N: usize>(input: &[u8]) -> Parsed<'_, [u8; N]> {
    take(N).map_opt(|bytes: &[u8]| bytes.try_into().ok()).parse(input)
}
