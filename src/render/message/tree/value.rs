//! The values of nodes, including parts that depend on other nodes: counts, and the results of deltas.

use super::{Parent, TreeWriter};
use crate::protocol::compression::Codec;
use crate::protocol::decode::records::SetBase;
use crate::protocol::layout::{Field, Kind, Node, builtin};
use crate::protocol::schema::Role;
use crate::protocol::tree::{Data, DiagnosticKind, ReadAs};
use crate::render::dates::{append_timestamp, has_date, timestamp};
use crate::render::message::value::{hidden, note, value};
use crate::render::quoted::byte_string;
use crate::render::text::{count, decimal, hex};
use crate::render::{Options, RecordsDepth, View};
use crate::support::value_text::{ValuePart, ValueSink, ValueText};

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
    /// Writes the value of a node that has one, in its colors.
    #[inline]
    pub(super) fn value(&mut self, index: usize, node: Node, field: &Field) {
        if self.theme.paints_values() || self.theme.is_colored() && !self.view.marks.is_empty() {
            return self.value_in_colors(index, node, field);
        }
        let TreeWriter { view, options, parents, data, base_offset, line, .. } = self;
        Values { view, options, parents, data: *data, base_offset: *base_offset }
            .write(line, index, node, field);
    }

    fn value_in_colors(&mut self, index: usize, node: Node, field: &Field) {
        let mut value = std::mem::take(&mut self.painted_value);
        self.value_parts(&mut value, index, node, field);
        self.theme.paint_value(&mut self.line, self.view, index, &value);
        self.painted_value = value;
    }

    /// Replaces the parts of `value` by those of a node.
    pub(super) fn value_parts(&self, value: &mut ValueText, index: usize, node: Node, field: &Field) {
        let TreeWriter { view, options, parents, data, base_offset, .. } = self;
        value.clear();
        Values { view, options, parents, data: *data, base_offset: *base_offset }
            .write(value, index, node, field);
    }
}

/// The number of records according to the batch that is the last of `parents`.
pub(super) fn record_count(parents: &[Parent]) -> u64 {
    parents.last().and_then(|parent| parent.base).map_or(0, |base| base.records.max(0) as u64)
}

/// What a value can depend on besides its node.
struct Values<'v> {
    view: &'v View<'v>,
    options: &'v Options,
    parents: &'v [Parent],
    data: Data<'v>,
    base_offset: Option<i64>,
}

impl Values<'_> {
    #[inline]
    fn write(&self, out: &mut impl ValueSink, index: usize, node: Node, field: &Field) {
        let Values { view, data, .. } = *self;
        match node.kind() {
            _ if view.hides(&node) => return value(out, view, data, &node, field, false),
            Kind::Array => {
                let number = view.tree.count(index, data).unwrap_or(0);
                out.part(ValuePart::Plain, |out| count(out, number, "element"));
                let empty = field.absence.filter(|_| number == 0);
                note(out, empty.and_then(|absence| absence.empty.as_deref()));
            }
            Kind::Records => size(out, view.tree.count(index, data).unwrap_or(0)),
            Kind::Payload => {
                size(out, view.tree.count(index, data).unwrap_or(0));
                if let Some(layout) = view.tree.payload_layout(index, data) {
                    note(out, Some(&format!("{} v{}", layout.name, layout.version)));
                }
            }
            Kind::Uint
                if node.is_builtin(builtin::CRC_32C)
                    || node.is_builtin(builtin::CRC_32)
                    || field.role == Some(Role::Checksum) =>
            {
                self.checksum(out, index, node);
            }
            Kind::Raw if Codec::ALL.iter().any(|codec| node.is_builtin(builtin::compressed_by(*codec))) => {
                self.compressed(out, index, node);
            }
            _ => value(out, view, data, &node, field, self.options.full_values),
        }
        match node.kind() {
            Kind::Varint => self.derived(out, node),
            Kind::Int if node.is_builtin(builtin::MESSAGE_OFFSET) => {
                offset(out, self.set().filter(|set| set.offset != 0).map(|set| set.offset_of(&node, data)));
            }
            Kind::Int if node.is_builtin(builtin::MESSAGE_TIMESTAMP) => {
                let time = self.set().and_then(|set| set.append_time).and_then(timestamp);
                note(out, time.map(|time| format!("log append time {time}")).as_deref());
            }
            Kind::Int if self.base_offset.is_some() && field.role == Some(Role::RelativeOffset) => {
                offset(out, self.base_offset.and_then(|base| base.checked_add(node.int(data))));
            }
            _ => {}
        }
    }

    /// Writes a checksum, and whether it is valid.
    fn checksum(&self, out: &mut impl ValueSink, index: usize, node: Node) {
        let tree = self.view.tree;
        let write = |out: &mut Vec<u8>, checksum: u32| {
            out.extend_from_slice(b"0x");
            hex(out, checksum.into(), 8);
            // Kafka's own tools print it in decimal.
            out.extend_from_slice(b" = ");
            decimal(out, checksum);
        };
        out.part(ValuePart::Plain, |out| write(out, node.int(self.data) as u32));
        // If the checksum is wrong, the next node is the diagnostic.
        match tree.diagnostic(index + 1).map(|diagnostic| &diagnostic.kind) {
            Some(DiagnosticKind::Checksum { computed, .. }) => out.part(ValuePart::Meaning, |out| {
                out.extend_from_slice(b"should be ");
                write(out, *computed);
            }),
            Some(DiagnosticKind::Unchecked) => note(out, Some("not checked")),
            // That of a producer snapshot is only verified if it is read as a file.
            _ if matches!(tree.read_as, ReadAs::Payload(_)) && tree.layout(node.layout()).is_some() => {
                note(out, Some("not checked"));
            }
            _ => note(out, Some("ok")),
        }
    }

    /// Writes compressed bytes with their decompressed size.
    fn compressed(&self, out: &mut impl ValueSink, index: usize, node: Node) {
        let Some(buffer) = self.view.tree.buffer_of(index) else {
            // In a shortened value, a secret only matters if it is detected near the start.
            let most = if self.options.full_values { usize::MAX } else { 1024 };
            if !self.view.show_secrets && self.view.tree.may_hide_secret(index, self.data, most) {
                hidden(out, node.len() as usize);
            } else {
                byte_string(out, node.bytes(self.data), self.options.full_values);
            }
            if self.options.records != RecordsDepth::Full {
                out.part(ValuePart::Plain, |out| {
                    out.extend_from_slice(b", ");
                    count(out, record_count(self.parents), "record");
                    out.extend_from_slice(b" not decompressed (--records full)");
                });
            }
            return;
        };
        size(out, node.len().into());
        out.part(ValuePart::Meaning, |out| {
            count(out, buffer.len.into(), "byte");
            let ratio = f64::from(buffer.len) / f64::from(node.len().max(1));
            out.extend_from_slice(format!(" decompressed, ratio {ratio:.1}").as_bytes());
        });
    }

    /// The base for the offset and timestamp of the current message, from the message set that contains it. A
    /// set within the message itself is not relevant.
    fn set(&self) -> Option<SetBase> {
        self.parents.iter().rev().skip(1).find_map(|parent| parent.set)
    }

    /// Appends the absolute value of a delta in a record.
    fn derived(&self, out: &mut impl ValueSink, node: Node) {
        let batch = self.parents.iter().rev().find(|parent| parent.kind == Kind::Batch);
        let Some(base) = batch.and_then(|batch| batch.base) else { return };
        if node.is_builtin(builtin::OFFSET_DELTA) {
            offset(out, base.offset_of(&node, self.data));
        }
        if node.is_builtin(builtin::TIMESTAMP_DELTA)
            && let Some(time) =
                base.timestamp_of(&node, self.data).filter(|time| *time > 0 && has_date(*time))
        {
            out.part(ValuePart::Meaning, |out| _ = append_timestamp(out, time));
        }
    }
}

fn size(out: &mut impl ValueSink, bytes: u64) {
    out.part(ValuePart::Size, |out| count(out, bytes, "byte"));
}

/// Appends the absolute offset that a relative one stands for, if that is known.
fn offset(out: &mut impl ValueSink, offset: Option<i64>) {
    if let Some(offset) = offset {
        out.part(ValuePart::Meaning, |out| {
            out.extend_from_slice(b"offset ");
            decimal(out, offset);
        });
    }
}
