//! Decodes Avro values according to their schema.
//!
//! A scalar is a single leaf. In a union, it starts with the number of the branch. Containers start with that
//! number in a leaf of its own. Avro values have no field numbers and no total length, so nothing after an error
//! can be decoded.

use super::record_schemas::{TOO_DEEP, report_limit};
use crate::protocol::codec::primitive::{self, PrimitiveError};
use crate::protocol::decode::cursor::{Cursor, Stopped};
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::layout::record_schemas::Encoding;
use crate::protocol::layout::record_schemas::avro::{
    AvroSchema, BRANCH, COUNT, ENTRY, MAP_KEY, Part, SIZE, Shape,
};
use crate::protocol::layout::{Flags, Kind, LayoutId, NodeType, builtin};
use crate::protocol::tree::{DiagnosticKind, FieldAt};

/// The maximum nesting depth of records, arrays and maps.
const MAX_DEPTH: usize = 64;

/// Decodes all remaining bytes as a value. `layout` is the id of the schema's layout in the tree.
pub(crate) fn value<R: Receiver>(cursor: &mut Cursor<'_, R>, schema: &AvroSchema, layout: LayoutId) {
    let mut decoder = AvroDecoder { cursor, schema, layout };
    let result = decoder.value(&schema.root, Flags::empty(), 0, 0);
    if result.is_ok() && cursor.left() > 0 {
        let bytes = cursor.left() as u64;
        cursor.report(builtin::PAYLOAD_REST, cursor.pos(), DiagnosticKind::Rest { bytes });
        cursor.raw_rest(builtin::PAYLOAD_REST);
    }
    cursor.raw_rest(builtin::UNDECODED);
}

struct AvroDecoder<'d, 'b, R> {
    cursor: &'d mut Cursor<'b, R>,
    schema: &'d AvroSchema,
    layout: LayoutId,
}

impl<R: Receiver> AvroDecoder<'_, '_, R> {
    fn at(&self, field: u16) -> FieldAt {
        FieldAt { layout: self.layout, field, element: None }
    }

    fn leaf(&mut self, kind: Kind, flags: Flags, field: u16, len: usize) {
        self.cursor.leaf(NodeType::new(kind, flags, field).in_layout(self.layout), len);
    }

    fn node(
        &mut self,
        kind: Kind,
        flags: Flags,
        field: u16,
        read: impl FnOnce(&mut Self) -> Result<(), Stopped>,
    ) -> Result<(), Stopped> {
        let node_type = NodeType::new(kind, flags, field).in_layout(self.layout);
        let mark = self.cursor.receiver.open(node_type, self.cursor.pos());
        let result = read(self);
        self.cursor.receiver.close(mark, self.cursor.pos());
        result
    }

    /// Reports an error `offset` bytes after the current position.
    fn stop(&mut self, field: u16, offset: usize, kind: DiagnosticKind) -> Stopped {
        self.cursor.report(self.at(field), self.cursor.pos() + offset, kind);
        Stopped
    }

    /// Reads a zigzag varint `offset` bytes after the current position, without advancing. Also returns its
    /// size.
    fn long(&mut self, field: u16, offset: usize) -> Result<(i64, usize), Stopped> {
        let rest = &self.cursor.rest[offset..];
        match primitive::varlong(rest) {
            Ok((after, value)) => Ok((value, rest.len() - after.len())),
            Err(nom::Err::Error(PrimitiveError::TooLong)) => {
                Err(self.stop(field, offset, DiagnosticKind::Encoding { reason: super::protobuf::TOO_LONG }))
            }
            Err(_) => Err(self.cursor.short(self.at(field), self.cursor.left() + 1)),
        }
    }

    /// Decodes a value after `branch` bytes with the number of its union's branch.
    fn value(&mut self, part: &Part, flags: Flags, branch: usize, depth: usize) -> Result<(), Stopped> {
        let field = part.field;
        if depth > MAX_DEPTH {
            report_limit(self.cursor, TOO_DEEP);
            return Err(self.stop(field, 0, DiagnosticKind::TooDeep { levels: MAX_DEPTH as u32 }));
        }
        match &part.shape {
            Shape::Scalar(encoding) => self.scalar(field, *encoding, flags, branch),
            Shape::Enum(count) => {
                let (number, _) = self.long(field, branch)?;
                self.choice(field, branch, number, *count as usize)?;
                self.scalar(field, Encoding::Int, flags, branch)
            }
            Shape::Union(branches) => {
                let (number, len) = self.long(field, 0)?;
                let chosen = self.choice(field, 0, number, branches.len())?;
                self.value(&branches[chosen], flags, len, depth)
            }
            Shape::Record(index) => self.node(Kind::Struct, flags, field, |decoder| {
                decoder.branch(branch);
                let record = &decoder.schema.records[*index];
                // Records can double the number of fields at each level without any bytes.
                let mut parts = record.parts.iter().filter(|_| !record.is_empty);
                parts.try_for_each(|part| decoder.value(part, Flags::empty(), 0, depth + 1))
            }),
            Shape::Array(element) => {
                // An array without a count would have neither bytes nor children.
                self.long(COUNT, branch)?;
                self.node(Kind::Array, flags, field, |decoder| {
                    decoder.branch(branch);
                    let is_empty = decoder.schema.is_empty(element);
                    decoder.blocks(field, is_empty, |decoder| {
                        decoder.value(element, Flags::ELEMENT, 0, depth + 1)
                    })
                })
            }
            Shape::Map(value) => {
                self.long(COUNT, branch)?;
                self.node(Kind::Array, flags, field, |decoder| {
                    decoder.branch(branch);
                    decoder.blocks(field, false, |decoder| {
                        decoder.node(Kind::Struct, Flags::ELEMENT, ENTRY, |decoder| {
                            decoder.scalar(MAP_KEY, Encoding::Text, Flags::empty(), 0)?;
                            decoder.value(value, Flags::empty(), 0, depth + 1)
                        })
                    })
                })
            }
        }
    }

    /// Emits the number of a union's branch, if there is one.
    fn branch(&mut self, len: usize) {
        if len > 0 {
            self.leaf(Kind::Varint, Flags::empty(), BRANCH, len);
        }
    }

    /// Checks the number of a branch or a symbol.
    fn choice(&mut self, field: u16, offset: usize, number: i64, count: usize) -> Result<usize, Stopped> {
        let chosen = usize::try_from(number).ok().filter(|chosen| *chosen < count);
        chosen.ok_or_else(|| self.stop(field, offset, DiagnosticKind::Choice { number, count: count as u32 }))
    }

    /// Decodes the blocks of an array or a map, up to one without elements. `is_empty` is whether the elements
    /// have no bytes.
    fn blocks(
        &mut self,
        field: u16,
        is_empty: bool,
        mut element: impl FnMut(&mut Self) -> Result<(), Stopped>,
    ) -> Result<(), Stopped> {
        loop {
            let (count, len) = self.long(COUNT, 0)?;
            self.leaf(Kind::Varint, Flags::empty(), COUNT, len);
            if count < 0 {
                // The size of the block follows, so that it can be skipped.
                let (_, len) = self.long(SIZE, 0)?;
                self.leaf(Kind::Varint, Flags::empty(), SIZE, len);
            }
            let (stated, found) = (count.unsigned_abs(), self.cursor.left() as u64);
            if stated == 0 {
                return Ok(());
            }
            if is_empty {
                self.cursor.report(
                    self.at(field),
                    self.cursor.pos(),
                    DiagnosticKind::NoBytes { count: stated },
                );
                continue;
            }
            if stated > found {
                let (wanted, limit) = (stated, self.cursor.limit);
                return Err(self.stop(field, 0, DiagnosticKind::Count { stated, wanted, found, limit }));
            }
            (0..stated).try_for_each(|_| element(self))?;
        }
    }

    /// Decodes a scalar after `branch` bytes with the number of its union's branch.
    fn scalar(&mut self, field: u16, encoding: Encoding, flags: Flags, branch: usize) -> Result<(), Stopped> {
        let found = self.cursor.left() - branch;
        let len = match encoding {
            Encoding::Null => 0,
            Encoding::Bool => {
                if let Some(value) = self.cursor.rest.get(branch).copied().filter(|value| *value > 1) {
                    let at = self.cursor.pos() + branch;
                    self.cursor.report(self.at(field), at, DiagnosticKind::BoolByte { value });
                }
                1
            }
            Encoding::Int => {
                let (value, len) = self.long(field, branch)?;
                if i32::try_from(value).is_err() {
                    let reason = "int exceeds 32 bits";
                    return Err(self.stop(field, branch, DiagnosticKind::Encoding { reason }));
                }
                len
            }
            Encoding::Rest => found,
            Encoding::Long | Encoding::Plain | Encoding::Plain32 => self.long(field, branch)?.1,
            Encoding::Float => 4,
            Encoding::Double => 8,
            Encoding::Fixed(len) => len as usize,
            Encoding::Text | Encoding::Bytes => {
                let (value, prefix) = self.long(field, branch)?;
                let Ok(stated) = u64::try_from(value) else {
                    let reason = "the length is negative";
                    return Err(self.stop(field, branch, DiagnosticKind::Encoding { reason }));
                };
                let found = (found - prefix) as u64;
                if stated > found {
                    let limit = self.cursor.limit;
                    return Err(self.stop(field, branch, DiagnosticKind::Length { stated, found, limit }));
                }
                prefix + stated as usize
            }
        };
        if len > found {
            return Err(self.cursor.short(self.at(field), branch + len));
        }
        self.leaf(Kind::Scalar, flags, field, branch + len);
        Ok(())
    }
}
