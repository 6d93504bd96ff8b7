//! The values of nodes, including parts that depend on other nodes: counts, and the results of deltas.

use super::TreeWriter;
use crate::protocol::compression::Codec;
use crate::protocol::decode::records::SetBase;
use crate::protocol::layout::{Field, Kind, Node, builtin};
use crate::protocol::schema::Role;
use crate::protocol::tree::DiagnosticKind;
use crate::protocol::tree::ReadAs;
use crate::render::RecordsDepth;
use crate::render::dates::{append_timestamp, timestamp};
use crate::render::message::value::{hidden, note, value};
use crate::render::quoted::byte_string;
use crate::render::text::{count, decimal, hex};

/// Whether the value of a node is a plain number without any additions, except in log files.
pub fn is_mere_number(node: Node, field: &Field) -> bool {
    let is_derived = node.is_builtin(builtin::OFFSET_DELTA)
        || node.is_builtin(builtin::TIMESTAMP_DELTA)
        || node.is_builtin(builtin::MESSAGE_OFFSET)
        || node.is_builtin(builtin::MESSAGE_TIMESTAMP);
    let is_number = matches!(node.kind(), Kind::Int | Kind::Varint);
    is_number && !is_derived && field.meaning.is_none() && !node.is_secret()
}

impl TreeWriter<'_> {
    /// Writes the value of a node that has one.
    #[inline]
    pub(super) fn value(&mut self, index: usize, node: Node, field: &Field) {
        let line = &mut self.line;
        let data = self.data;
        match node.kind() {
            _ if node.is_secret() && !self.view.show_secrets => {
                return value(line, &self.view, data, &node, field, false);
            }
            Kind::Array => {
                let number = self.view.tree.count(index, data).unwrap_or(0);
                count(line, number, "element");
                let empty = field.absence.filter(|_| number == 0);
                note(line, empty.and_then(|absence| absence.empty.as_deref()));
            }
            Kind::Records => count(line, self.view.tree.count(index, data).unwrap_or(0), "byte"),
            Kind::Payload => {
                count(line, self.view.tree.count(index, data).unwrap_or(0), "byte");
                self.carried(index);
            }
            Kind::Uint
                if node.is_builtin(builtin::CRC_32C)
                    || node.is_builtin(builtin::CRC_32)
                    || field.role == Some(Role::Checksum) =>
            {
                self.checksum(index, node);
            }
            Kind::Raw if Codec::ALL.iter().any(|codec| node.is_builtin(builtin::compressed_by(*codec))) => {
                self.compressed(index, node);
            }
            _ => value(line, &self.view, data, &node, field, self.options.full_values),
        }
        match node.kind() {
            Kind::Varint => self.derived(node),
            Kind::Int if node.is_builtin(builtin::MESSAGE_OFFSET) => self.offset_in_set(node),
            Kind::Int if node.is_builtin(builtin::MESSAGE_TIMESTAMP) => self.time_in_set(),
            Kind::Int if self.base_offset.is_some() => self.offset_in_log(node),
            _ => {}
        }
    }

    /// Gives roles to the value that was written from `begin` on.
    pub(super) fn paint_value(&mut self, begin: usize, index: usize) {
        let text = self.line.split_off(begin);
        self.theme.paint_value(&mut self.line, self.view, index, &String::from_utf8_lossy(&text));
    }

    /// Writes a checksum, and whether it is valid.
    fn checksum(&mut self, index: usize, node: Node) {
        let tree = self.view.tree;
        self.line.extend_from_slice(b"0x");
        let stored = node.int(self.data) as u32;
        hex(&mut self.line, stored.into(), 8);
        // Kafka's own tools print it in decimal.
        self.line.extend_from_slice(b" = ");
        decimal(&mut self.line, stored);
        // If the checksum is wrong, the next node is the diagnostic.
        match tree.diagnostic(index + 1).map(|diagnostic| &diagnostic.kind) {
            Some(DiagnosticKind::Checksum { computed, .. }) => {
                self.line.extend_from_slice(b" (should be 0x");
                hex(&mut self.line, u64::from(*computed), 8);
                self.line.extend_from_slice(b" = ");
                decimal(&mut self.line, *computed);
                self.line.push(b')');
            }
            Some(DiagnosticKind::Unchecked) => self.line.extend_from_slice(b" (not checked)"),
            // That of a producer snapshot is only verified if it is read as a file.
            _ if matches!(tree.read_as, ReadAs::Payload(_)) && tree.layout(node.layout()).is_some() => {
                self.line.extend_from_slice(b" (not checked)")
            }
            _ => self.line.extend_from_slice(b" (ok)"),
        }
    }

    /// Appends the definition and version of a payload.
    fn carried(&mut self, index: usize) {
        if let Some(layout) = self.view.tree.payload_layout(index, self.data) {
            self.line.extend_from_slice(b" (");
            self.line.extend_from_slice(layout.name.as_bytes());
            self.line.extend_from_slice(b" v");
            decimal(&mut self.line, layout.version);
            self.line.push(b')');
        }
    }

    /// Appends compressed bytes with their decompressed size.
    fn compressed(&mut self, index: usize, node: Node) {
        let Some(buffer) = self.view.tree.buffer_of(index) else {
            // In a shortened value, a secret only matters if it is detected near the start.
            let most = if self.options.full_values { usize::MAX } else { 1024 };
            match !self.view.show_secrets && self.view.tree.may_hide_secret(index, self.data, most) {
                true => hidden(&mut self.line, node.len() as usize),
                false => byte_string(&mut self.line, node.bytes(self.data), self.options.full_values),
            }
            if self.options.records != RecordsDepth::Full {
                self.line.extend_from_slice(b", ");
                self.record_count();
                self.line.extend_from_slice(b" not decompressed (--records full)");
            }
            return;
        };
        count(&mut self.line, node.len().into(), "byte");
        self.line.extend_from_slice(b" (");
        count(&mut self.line, buffer.len.into(), "byte");
        let ratio = f64::from(buffer.len) / f64::from(node.len().max(1));
        self.line.extend_from_slice(format!(" decompressed, ratio {ratio:.1})").as_bytes());
    }

    /// Writes the number of records according to the current batch.
    pub(super) fn record_count(&mut self) {
        let base = self.parents.last().and_then(|parent| parent.base);
        count(&mut self.line, base.map_or(0, |base| base.records.max(0) as u64), "record");
    }

    /// The base for the offset and timestamp of the current message, from the message set that contains it. A
    /// set within the message itself is not relevant.
    fn set(&self) -> Option<SetBase> {
        self.parents.iter().rev().skip(1).find_map(|parent| parent.set)
    }

    /// Appends the absolute value of an offset in a compressed message set.
    fn offset_in_set(&mut self, node: Node) {
        let Some(set) = self.set().filter(|set| set.offset != 0) else { return };
        self.line.extend_from_slice(b" (offset ");
        decimal(&mut self.line, set.offset_of(&node, self.data));
        self.line.push(b')');
    }

    /// Appends the absolute value of a relative offset in an index.
    fn offset_in_log(&mut self, node: Node) {
        let base =
            self.base_offset.filter(|_| self.view.tree.field_of(&node).role == Some(Role::RelativeOffset));
        if let Some(offset) = base.and_then(|base| base.checked_add(node.int(self.data))) {
            self.line.extend_from_slice(b" (offset ");
            decimal(&mut self.line, offset);
            self.line.push(b')');
        }
    }

    /// Appends the timestamp that the compressed message set gives to its messages, if there is one.
    fn time_in_set(&mut self) {
        let Some(time) = self.set().and_then(|set| set.append_time).and_then(timestamp) else { return };
        self.line.extend_from_slice(b" (log append time ");
        self.line.extend_from_slice(time.as_bytes());
        self.line.push(b')');
    }

    /// Appends the absolute value of a delta in a record.
    fn derived(&mut self, node: Node) {
        let data = self.data;
        let batch = self.parents.iter().rev().find(|parent| parent.kind == Kind::Batch);
        let Some(base) = batch.and_then(|batch| batch.base) else { return };
        if node.is_builtin(builtin::OFFSET_DELTA)
            && let Some(offset) = base.offset_of(&node, data)
        {
            self.line.extend_from_slice(b" (offset ");
            decimal(&mut self.line, offset);
            self.line.push(b')');
        }
        if node.is_builtin(builtin::TIMESTAMP_DELTA)
            && let Some(time) = base.timestamp_of(&node, data)
        {
            let begin = self.line.len();
            self.line.extend_from_slice(b" (");
            match time > 0 && append_timestamp(&mut self.line, time) {
                true => self.line.push(b')'),
                false => self.line.truncate(begin),
            }
        }
    }
}
