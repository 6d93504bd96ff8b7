//! Values that follow from others. One that is right in both messages is a consequence, and one that is wrong is a
//! change.

use super::compare::Comparer;
use super::content::content;
use super::fields::{elements, length_child};
use super::half::Half;
use crate::protocol::layout::{Kind, LayoutId, builtin};
use crate::protocol::tree::DiagnosticKind;

impl Comparer<'_> {
    /// Whether two leaves only differ because other fields do.
    pub fn are_derived(&self, [a, b]: [usize; 2], parents: [usize; 2]) -> bool {
        if self.a.node(a).is_builtin(builtin::TIMESTAMP_DELTA) {
            // Another base changes the deltas of the same timestamps.
            let timestamp =
                |half: &Half<'_>, record| Some(half.timestamp(*half.records_in(record).first()?)?.1);
            let in_a = timestamp(&self.a, parents[0]);
            return in_a.is_some() && in_a == timestamp(&self.b, parents[1]);
        }
        self.a.follows_from_others(a, parents[0]) && self.b.follows_from_others(b, parents[1])
    }
}

impl Half<'_> {
    /// Whether a leaf has the value that the rest of its parent calls for.
    fn follows_from_others(&self, index: usize, parent: usize) -> bool {
        let node = self.node(index);
        if node.layout() != LayoutId::BUILTIN || self.damage.is_wrong(index) {
            return false;
        }
        let records = self.records_in(parent);
        let right = match node.field() {
            builtin::CRC_32 | builtin::CRC_32C => return self.has_right_checksum(parent),
            builtin::SIZE | builtin::BATCH_LENGTH | builtin::MESSAGE_SIZE | builtin::RECORD_LENGTH => {
                Some(i64::from(self.node(parent).stop()) - i64::from(node.stop()))
            }
            builtin::RECORD_COUNT => Some(records.len() as i64),
            builtin::OFFSET_DELTA => records.first().map(|record| record.position as i64),
            builtin::LAST_OFFSET_DELTA => {
                records.last().and_then(|last| self.number(last.node, builtin::OFFSET_DELTA))
            }
            builtin::MAX_TIMESTAMP => {
                records.iter().filter_map(|record| Some(self.timestamp(*record)?.1)).max()
            }
            _ => None,
        };
        right.is_some_and(|right| right == node.int(self.side.data))
    }

    fn has_right_checksum(&self, batch: usize) -> bool {
        let tree = self.side.tree;
        let mut diagnostics = tree.children(batch).filter_map(|child| tree.diagnostic(child));
        !diagnostics
            .any(|found| matches!(found.kind, DiagnosticKind::Checksum { .. } | DiagnosticKind::Unchecked))
    }

    /// Whether the length or the count at the start of a field does not fit its content.
    pub fn has_wrong_length(&self, index: usize) -> bool {
        let (tree, data) = (self.side.tree, self.side.data);
        let found = match self.node(index).kind() {
            Kind::Array => elements(tree, index).len(),
            Kind::Records | Kind::Payload => content(tree, data, index).len(),
            _ => return false,
        };
        tree.count(index, data) != Some(found as u64)
            || length_child(tree, index).is_some_and(|length| self.damage.is_wrong(length))
    }
}
