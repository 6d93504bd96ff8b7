//! Values in record batches and messages that depend on others: checksums, bit fields and deltas.

use super::meaning::{since_1970, word};
use super::text::{counted, follow};
use super::{Explainer, numbers};
use crate::protocol::codec::dates::timestamp;
use crate::protocol::codec::record_batch::{ATTRIBUTES_OFFSET, LOG_OVERHEAD, MAGIC_OFFSET};
use crate::protocol::decode::records::{RecordBase, SetBase};
use crate::protocol::layout::{Kind, Node, builtin};
use crate::protocol::tree::DiagnosticKind;

impl Explainer<'_> {
    /// The batches and messages around the current node, innermost first.
    fn entries(&self) -> impl Iterator<Item = usize> {
        let ancestors = self.paths.ancestors().iter().rev().map(|ancestor| ancestor.index);
        ancestors.filter(|index| self.tree.nodes[*index].kind() == Kind::Batch)
    }

    fn record_base(&self) -> Option<RecordBase> {
        RecordBase::of(self.tree, self.entries().next()?, self.data)
    }

    /// The base of the compressed message set that the current message belongs to.
    fn set_base(&mut self) -> Option<SetBase> {
        let outer = self.entries().nth(1)?;
        if let Some((_, base)) = self.set.filter(|(known, _)| *known == outer) {
            return base;
        }
        let base = SetBase::of(self.tree, outer, self.data);
        self.set = Some((outer, base));
        base
    }

    /// Explains which bytes a checksum covers, and whether it matches. `value` is the stored one.
    pub(super) fn checksum(&self, steps: &mut Vec<String>, index: usize, node: &Node, value: i128) {
        let Some(entry) = self.entries().next().map(|entry| self.tree.nodes[entry]) else { return };
        let (from, name, skipped) = match node.is_builtin(builtin::CRC_32C) {
            true => ("attributes", "CRC-32C", ATTRIBUTES_OFFSET),
            false => ("magic", "CRC-32", MAGIC_OFFSET),
        };
        let next = self.tree.diagnostic(index + 1).map(|diagnostic| &diagnostic.kind);
        if matches!(next, Some(DiagnosticKind::Unchecked)) {
            steps.push(format!("{name} from {from} to the end, of which some bytes are missing"));
            return;
        }
        let covered = self.data.slice(entry.start() as usize + skipped..entry.stop() as usize);
        let computed = match node.is_builtin(builtin::CRC_32C) {
            true => crc32c::crc32c(covered),
            false => crc32fast::hash(covered),
        };
        steps.push(format!(
            "it covers {}, from {from} to the end of the {}",
            counted(covered.len(), "byte"),
            self.tree.field_of(&entry).name
        ));
        let result = if i128::from(computed) == value { "as stored" } else { "not as stored" };
        steps.push(format!("{name} of these bytes: {computed:#010x} = {computed}, {result}"));
    }

    /// Explains the bit fields of attributes.
    pub(super) fn bit_fields(&self, steps: &mut Vec<String>, attributes: usize) {
        for child in self.tree.children(attributes) {
            if self.tree.nodes[child].kind() == Kind::Bits {
                self.bit_field(steps, child);
            }
        }
    }

    /// Explains a bit field.
    pub(super) fn bit_field(&self, steps: &mut Vec<String>, index: usize) {
        let node = &self.tree.nodes[index];
        let field = self.tree.field_of(node);
        let value = node.int(self.data);
        let width = builtin::mask_of(node.field()).count_ones() as usize;
        let name = field.meaning.and_then(|meaning| word(meaning, value, self.catalogue));
        let name = name.map_or_else(String::new, |name| format!(", {name}"));
        let digits = match width {
            0 | 1 => String::new(),
            _ => format!("0b{value:0width$b} = "),
        };
        steps.push(format!("{} ({}): {digits}{value}{name}", field.type_name, field.name));
    }

    /// Explains the integers of a batch or message that refer to others.
    pub(super) fn entry_field(&mut self, steps: &mut Vec<String>, node: &Node, value: i64) {
        let is = |field| node.is_builtin(field);
        if is(builtin::BATCH_LENGTH) || is(builtin::MESSAGE_SIZE) {
            let (before, total) = (LOG_OVERHEAD as i64, value.saturating_add(LOG_OVERHEAD as i64));
            steps.push(format!("with the {before} bytes up to here: {value} + {before} = {total} bytes"));
        } else if is(builtin::LAST_OFFSET_DELTA) {
            if let Some(offset) = self.record_base().map(|base| base.offset)
                && let Some(last) = offset.checked_add(value)
            {
                steps.push(format!("offset of the last record: baseOffset {offset} + {value} = {last}"));
            }
        } else if is(builtin::MESSAGE_OFFSET) {
            if let Some(set) = self.set_base().filter(|set| set.offset != 0) {
                let (base, offset) = (set.offset, set.offset.wrapping_add(value));
                steps.push(format!(
                    "the offset is relative, as the outer message has the absolute one: {base} + {value} = {offset}"
                ));
            }
        } else if is(builtin::MESSAGE_TIMESTAMP)
            && let Some(time) = self.set_base().and_then(|set| set.append_time)
        {
            steps.push("the timestamp of the outer message applies instead (log append time)".to_owned());
            steps.extend(timestamp(time).map(|date| since_1970(time, "ms", &date)));
        }
    }

    /// Explains the sum that the delta of a record stands for.
    pub(super) fn delta(&self, steps: &mut Vec<String>, node: &Node, delta: i64) {
        let Some(base) = self.record_base() else { return };
        if node.is_builtin(builtin::OFFSET_DELTA) {
            if let Some(offset) = base.offset.checked_add(delta) {
                steps.push(format!("offset: baseOffset {} + {delta} = {offset}", base.offset));
            }
            return;
        }
        let time = match base.append_time {
            Some(time) => {
                steps.push(format!("the broker set the timestamps, so maxTimestamp {time} applies instead"));
                Some(time)
            }
            None => {
                let sum = base.timestamp.checked_add(delta);
                steps.extend(
                    sum.map(|sum| format!("timestamp: baseTimestamp {} + {delta} = {sum}", base.timestamp)),
                );
                sum
            }
        };
        let date = time.filter(|time| *time > 0).and_then(|time| Some((time, timestamp(time)?)));
        steps.extend(date.map(|(time, date)| since_1970(time, "ms", &date)));
    }

    /// Explains the bytes of a compressed part.
    pub(super) fn compressed(&self, steps: &mut Vec<String>, index: usize) -> bool {
        let Some(buffer) = self.tree.buffer_of(index) else { return false };
        let (compressed, len, codec) = (self.tree.nodes[index].len(), buffer.len, buffer.codec);
        steps.push(format!(
            "{} of {codec} data, {} when decompressed",
            counted(compressed, "byte"),
            counted(len, "byte")
        ));
        steps.push(format!("the decompressed bytes have offsets of their own, from {codec}+0x0000 on"));
        true
    }
}

/// Explains a length and the number of bytes that follow it.
pub(super) fn length(steps: &mut Vec<String>, bytes: &[u8], what: &str) -> i64 {
    let value = numbers::varint(steps, bytes);
    if value >= 0 {
        steps.push(format!("{}, which are the {what}", follow(value, "byte")));
    }
    value
}
