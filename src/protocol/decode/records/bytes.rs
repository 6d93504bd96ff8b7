//! Bytes fields in records and batches, and bytes that cannot be decoded.

use crate::protocol::codec::primitive;
use crate::protocol::compression::Codec;
use crate::protocol::decode::cursor::{Cursor, Stopped};
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::layout::{Flags, Kind, NodeType, builtin};
use crate::protocol::schema::Bindings;
use crate::protocol::tree::DiagnosticKind;

impl<'b, R: Receiver> Cursor<'b, R> {
    /// Emits all remaining bytes as a raw leaf.
    pub(super) fn raw_records(&mut self, field: u16) {
        if self.left() > 0 {
            let is_secret = self.is_sensitive || self.looks_secret(field);
            self.leaf(NodeType::new(Kind::Raw, Flags::SECRET.only_if(is_secret), field), self.left());
        }
    }

    /// Whether the remaining bytes, which could not be decoded, show signs of a secret. Records that were
    /// skipped are checked when they are shown.
    fn looks_secret(&mut self, field: u16) -> bool {
        let is_unread = field == builtin::SKIPPED_RECORDS
            || Codec::ALL.iter().any(|codec| builtin::compressed_by(*codec) == field);
        !is_unread
            && self.receiver.tree().is_some_and(|tree| tree.takes_nodes())
            && Bindings::get().shapes().may_have_secret_in_records(self.rest)
    }

    /// Emits the bytes that are left after an error or in a truncated entry.
    pub(super) fn undecoded(&mut self, field: u16) {
        self.raw_records(if self.is_cut { builtin::PARTIAL } else { field });
    }

    /// Reports and emits the bytes that are left after the last field.
    pub(super) fn surplus(&mut self, field: u16) {
        if self.left() > 0 {
            self.report(field, self.pos(), DiagnosticKind::Rest { bytes: self.left() as u64 });
            self.raw_records(field);
        }
    }

    /// Decodes bytes with a zigzag varint as their length prefix.
    pub(super) fn varint_bytes(&mut self, field: u16) -> Result<(), Stopped> {
        let (length, prefix) = self.peek(field, primitive::varint)?;
        self.sized(field, length, prefix, Kind::VarintBytes, Kind::NullVarintBytes)
    }

    /// Decodes bytes with an int32 as their length prefix.
    pub(super) fn int32_bytes(&mut self, field: u16) -> Result<(), Stopped> {
        let Ok((_, length)) = primitive::int32(self.rest) else { return Err(self.short(field, 4)) };
        self.sized(field, length, 4, Kind::Bytes, Kind::NullBytes)
    }

    fn sized(
        &mut self,
        field: u16,
        length: i32,
        prefix: usize,
        present: Kind,
        absent: Kind,
    ) -> Result<(), Stopped> {
        let found = self.left() - prefix;
        let node_type = |kind| NodeType::new(kind, Flags::empty(), field);
        match usize::try_from(length) {
            Ok(length) if length <= found => self.leaf(node_type(present), prefix + length),
            Ok(_) if self.is_cut => return Err(Stopped),
            Ok(length) => {
                let (stated, found) = (length as u64, found as u64);
                let kind = DiagnosticKind::Length { stated, found, limit: self.limit };
                self.report(field, self.pos(), kind);
                return Err(Stopped);
            }
            Err(_) if length == -1 && field != builtin::HEADER_KEY => self.leaf(node_type(absent), prefix),
            Err(_) => {
                self.report(field, self.pos(), DiagnosticKind::NegativeLength { value: length.into() });
                return Err(Stopped);
            }
        }
        Ok(())
    }
}
