//! The bytes around the selected field: those of the message, or what was decompressed from a part of it.

use std::ops::Range;

use super::opened::Opened;
use kdissect::protocol::layout::Kind;
use kdissect::protocol::tree::Tree;

/// The bytes that the selected field lies in.
pub struct Space<'s> {
    /// The bytes.
    pub bytes: &'s [u8],
    /// The codec, if they were decompressed.
    pub codec: Option<&'static str>,
    /// The offset of the first byte, as nodes have it.
    pub start: u32,
    /// The offset of the first byte, as people see it.
    pub origin: u64,
}

impl Space<'_> {
    /// The number of hex digits of its offsets.
    pub fn digits(&self) -> usize {
        (self.origin + self.bytes.len().saturating_sub(1) as u64).max(0xffff).ilog2() as usize / 4 + 1
    }
}

impl Opened {
    /// The bytes that an offset lies in.
    pub fn space(&self, offset: u32) -> Space<'_> {
        match self.owned.tree.buffer_at(offset) {
            Some(buffer) => {
                Space { bytes: &buffer.bytes, codec: Some(buffer.codec), start: buffer.start, origin: 0 }
            }
            None => Space { bytes: &self.owned.bytes, codec: None, start: 0, origin: self.owned.tree.origin },
        }
    }

    /// The range of the selected node, as nodes have it.
    pub fn selected_range(&self) -> Range<u32> {
        let node = self.node().and_then(|node| self.owned.tree.nodes.get(node));
        node.map_or(0..0, |node| node.start()..node.stop())
    }

    /// The innermost node that covers the byte at an offset.
    pub fn node_at(&self, offset: u32) -> Option<usize> {
        let covers = |node: &kdissect::protocol::layout::Node| {
            node.kind() != Kind::Diagnostic && (node.start()..node.stop()).contains(&offset)
        };
        self.owned.tree.nodes.iter().rposition(covers)
    }

    /// Whether any byte of a range is secret.
    pub fn is_secret(&self, range: &Range<u32>) -> bool {
        self.secrets.iter().any(|secret| secret.start < range.end && range.start < secret.end)
    }
}

/// The ranges of secret bytes, as nodes have them, in ascending order.
pub fn secrets(tree: &Tree, bytes: &[u8]) -> Vec<Range<u32>> {
    tree.all_secret_ranges(bytes).into_iter().map(|range| range.start as u32..range.end as u32).collect()
}
