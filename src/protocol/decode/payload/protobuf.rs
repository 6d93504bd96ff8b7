//! Decodes Protocol Buffers messages according to a schema.
//!
//! A field is a single leaf with its tag, length and value, just as a Kafka string includes its length
//! prefix. A nested message or packed array is a node whose first child covers its tag and length. Fields
//! that are not in the schema, or have a different wire type, are shown by their wire type.

use super::record_schemas::{TOO_DEEP, report_limit};
use crate::protocol::codec::primitive;
use crate::protocol::codec::protobuf::{FieldError, Head, Wire};
use crate::protocol::decode::cursor::{Cursor, Stopped};
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::layout::record_schemas::protobuf::{
    GROUP, MessageType, ProtobufField, ProtobufSchema, Shape, TAG, UNKNOWN_BYTES, UNKNOWN_FIXED32,
    UNKNOWN_FIXED64, UNKNOWN_VARINT,
};
use crate::protocol::layout::{Flags, Kind, LayoutId, NodeType, builtin};
use crate::protocol::tree::{DiagnosticKind, FieldAt, Limit};

/// The maximum nesting depth of messages. OTLP needs nine levels, plus two for each array in an attribute.
const MAX_DEPTH: usize = 32;

/// Decodes all remaining bytes as a message, in a single node. `layout` is the id of the schema's layout in the
/// tree, and `message` the index of the message's type.
pub(crate) fn message<R: Receiver>(
    cursor: &mut Cursor<'_, R>,
    schema: &ProtobufSchema,
    layout: LayoutId,
    message: usize,
) {
    let length = cursor.left();
    let cursor = cursor.sub(length, Limit::Field { length: length as u64 });
    let mut decoder = MessageDecoder { cursor, schema, layout };
    let message = &schema.messages[message];
    decoder.node(Kind::Struct, message.root, |decoder| decoder.fields(Some(message), None, 0));
}

/// Decodes messages according to a schema.
struct MessageDecoder<'b, 's, R> {
    cursor: Cursor<'b, R>,
    schema: &'s ProtobufSchema,
    layout: LayoutId,
}

impl<'s, R: Receiver> MessageDecoder<'_, 's, R> {
    /// Returns a field of the schema for diagnostics.
    fn at(&self, field: u16) -> FieldAt {
        FieldAt { layout: self.layout, field, element: None }
    }

    fn leaf(&mut self, kind: Kind, flags: Flags, field: u16, len: usize) {
        self.cursor.leaf(NodeType::new(kind, flags, field).in_layout(self.layout), len);
    }

    fn node<T>(&mut self, kind: Kind, field: u16, read: impl FnOnce(&mut Self) -> T) -> T {
        let node_type = NodeType::new(kind, Flags::empty(), field).in_layout(self.layout);
        let mark = self.cursor.receiver.open(node_type, self.cursor.pos());
        let result = read(self);
        self.cursor.receiver.close(mark, self.cursor.pos());
        result
    }

    /// Reports a diagnostic, unless the error is only due to truncated input.
    fn stop(&mut self, field: u16, kind: DiagnosticKind) -> Stopped {
        let is_end = matches!(kind, DiagnosticKind::Short { .. } | DiagnosticKind::Length { .. });
        if !(self.cursor.is_cut && is_end) {
            self.cursor.report(self.at(field), self.cursor.pos(), kind);
        }
        Stopped
    }

    fn short(&mut self, field: u16, wanted: u64) -> Stopped {
        self.cursor.short(self.at(field), wanted as usize)
    }

    /// Decodes all remaining bytes as the fields of a message, or those up to the end of a group with the given
    /// number. The fields of an unknown message are all unknown.
    fn fields(&mut self, message: Option<&'s MessageType>, group: Option<u32>, depth: usize) {
        let first = self.cursor.pos();
        while self.cursor.left() > 0 {
            let result = match self.cursor.skip(0, first) {
                Ok(Some(_)) => continue,
                Ok(None) => self.field(message, group, depth),
                Err(Stopped) => {
                    self.cursor.rest = &[];
                    return;
                }
            };
            match result {
                Ok(false) => {}
                Ok(true) => return,
                Err(Stopped) => return self.undecoded(),
            }
        }
        if group.is_some() {
            self.short(GROUP, 1);
        }
    }

    fn undecoded(&mut self) {
        if self.cursor.left() > 0 {
            self.cursor
                .leaf(NodeType::new(Kind::Raw, Flags::empty(), builtin::UNDECODED), self.cursor.left());
        }
    }

    /// Decodes a field. Returns whether it was the end of the group.
    fn field(
        &mut self,
        message: Option<&'s MessageType>,
        group: Option<u32>,
        depth: usize,
    ) -> Result<bool, Stopped> {
        let head = match Head::read(self.cursor.rest) {
            Ok(head) => head,
            Err(FieldError::Short) => return Err(self.short(TAG, self.cursor.rest.len() as u64 + 1)),
            Err(wrong) => {
                let reason = match wrong {
                    FieldError::Number => "not a valid tag: field numbers range from 1 to 536870911",
                    FieldError::WireType => "not a valid tag: wire types range from 0 to 5",
                    FieldError::TooLong | FieldError::Short => TOO_LONG,
                };
                return Err(self.stop(TAG, DiagnosticKind::Encoding { reason }));
            }
        };
        let known = message.and_then(|message| message.fields.get(&head.number)).copied();
        if matches!(head.wire, Wire::GroupStart | Wire::GroupEnd) {
            return self.group(known, head, group, depth);
        }
        match known {
            Some(ProtobufField { field, shape: Shape::Message(inner), .. }) if head.wire == Wire::Bytes => {
                if depth < MAX_DEPTH {
                    let inner = &self.schema.messages[inner];
                    return self.part(Kind::Struct, field, head, |decoder| {
                        decoder.fields(Some(inner), None, depth + 1);
                    });
                }
                report_limit(&self.cursor, TOO_DEEP);
                self.cursor.report(
                    self.at(field),
                    self.cursor.pos(),
                    DiagnosticKind::TooDeep { levels: MAX_DEPTH as u32 },
                );
                self.value(field, head)
            }
            Some(ProtobufField { field, packed: Some(array), shape: Shape::Scalar(wire, kind) })
                if head.wire == Wire::Bytes =>
            {
                self.part(Kind::Array, array, head, |decoder| decoder.elements(field, wire, kind))
            }
            Some(ProtobufField { field, shape, .. }) if shape.wire() == head.wire => self.value(field, head),
            _ => {
                if let Some(known) = known {
                    self.wire_type(known.field, head);
                }
                let field = match head.wire {
                    Wire::Varint => UNKNOWN_VARINT,
                    Wire::Fixed64 => UNKNOWN_FIXED64,
                    Wire::Fixed32 => UNKNOWN_FIXED32,
                    Wire::Bytes | Wire::GroupStart | Wire::GroupEnd => UNKNOWN_BYTES,
                };
                self.value(field, head)
            }
        }
    }

    /// Reports that a field has an unexpected wire type.
    fn wire_type(&mut self, field: u16, head: Head) {
        let kind = DiagnosticKind::WireType { wire: head.wire.name() };
        self.cursor.report(self.at(field), self.cursor.pos(), kind);
    }

    /// Decodes a group, or the end of the current one.
    fn group(
        &mut self,
        known: Option<ProtobufField>,
        head: Head,
        group: Option<u32>,
        depth: usize,
    ) -> Result<bool, Stopped> {
        if head.wire == Wire::GroupEnd {
            if group != Some(head.number) {
                return Err(
                    self.stop(GROUP, DiagnosticKind::Encoding { reason: "end of a group without its start" })
                );
            }
            self.leaf(Kind::ProtobufTag, Flags::empty(), TAG, head.len);
            return Ok(true);
        }
        let (field, message) = match known {
            Some(ProtobufField { field, shape: Shape::Message(inner), .. }) => {
                (field, Some(&self.schema.messages[inner]))
            }
            Some(known) => {
                self.wire_type(known.field, head);
                (GROUP, None)
            }
            None => (GROUP, None),
        };
        if depth == MAX_DEPTH {
            report_limit(&self.cursor, TOO_DEEP);
            return Err(self.stop(field, DiagnosticKind::TooDeep { levels: MAX_DEPTH as u32 }));
        }
        self.node(Kind::Struct, field, |decoder| {
            decoder.leaf(Kind::ProtobufTag, Flags::empty(), TAG, head.len);
            decoder.fields(message, Some(head.number), depth + 1);
        });
        Ok(false)
    }

    /// Returns the number of available bytes of a truncated value, or `None` if it is complete.
    fn missing(&self, head: Head) -> Option<u64> {
        let found = (self.cursor.rest.len() - head.len) as u64;
        (head.value_len > found).then_some(found)
    }

    /// Decodes a field into a single leaf.
    fn value(&mut self, field: u16, head: Head) -> Result<bool, Stopped> {
        match self.missing(head) {
            Some(found) if head.wire == Wire::Bytes => {
                let (stated, limit) = (head.value_len, self.cursor.limit);
                Err(self.stop(field, DiagnosticKind::Length { stated, found, limit }))
            }
            Some(_) => Err(self.short(field, head.len as u64 + head.value_len)),
            None => {
                self.leaf(Kind::Protobuf, Flags::empty(), field, head.len + head.value_len as usize);
                Ok(false)
            }
        }
    }

    /// Decodes a nested field: its tag and length, then its content with `read`, as far as it is available.
    fn part(
        &mut self,
        kind: Kind,
        field: u16,
        head: Head,
        read: impl FnOnce(&mut MessageDecoder<'_, 's, R>),
    ) -> Result<bool, Stopped> {
        let missing = self.missing(head);
        self.node(kind, field, |decoder| {
            decoder.leaf(Kind::ProtobufTag, Flags::empty(), TAG, head.len);
            let mut result = Ok(false);
            if let Some(found) = missing {
                let (stated, limit) = (head.value_len, decoder.cursor.limit);
                result = Err(decoder.stop(field, DiagnosticKind::Length { stated, found, limit }));
            }
            let is_cut = decoder.cursor.is_cut || missing.is_some();
            let len = missing.unwrap_or(head.value_len) as usize;
            let (schema, layout) = (decoder.schema, decoder.layout);
            let mut cursor = decoder.cursor.sub(len, Limit::Field { length: head.value_len });
            cursor.is_cut = is_cut;
            read(&mut MessageDecoder { cursor, schema, layout });
            result
        })
    }

    /// Decodes all remaining bytes as the elements of a packed array.
    fn elements(&mut self, field: u16, wire: Wire, kind: Kind) {
        let first = self.cursor.pos();
        while self.cursor.left() > 0 {
            match self.cursor.skip(0, first) {
                Ok(None) => {}
                Ok(Some(_)) => continue,
                Err(Stopped) => {
                    self.cursor.rest = &[];
                    return;
                }
            }
            let len = match wire {
                Wire::Varint => match primitive::uvarlong(self.cursor.rest).map_err(FieldError::from) {
                    Ok((rest, _)) => self.cursor.rest.len() - rest.len(),
                    Err(FieldError::Short) => {
                        self.short(field, self.cursor.rest.len() as u64 + 1);
                        break;
                    }
                    Err(_) => {
                        self.stop(field, DiagnosticKind::Encoding { reason: TOO_LONG });
                        break;
                    }
                },
                Wire::Fixed32 => 4,
                _ => 8,
            };
            if len > self.cursor.rest.len() {
                self.short(field, len as u64);
                break;
            }
            self.leaf(kind, Flags::ELEMENT, field, len);
        }
        self.undecoded();
    }
}

pub(super) const TOO_LONG: &str = "varint exceeds 10 bytes or 64 bits";
