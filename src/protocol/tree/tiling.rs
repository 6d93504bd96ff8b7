//! Checks that the leaves of a tree cover every byte exactly once.

use super::Tree;
use crate::protocol::layout::Kind;

/// Whether a node may have neither bytes nor children. This applies to a message without any bytes, to a
/// structure without fields, and to a null in Avro.
fn may_be_empty(kind: Kind) -> bool {
    matches!(kind, Kind::Message | Kind::Frame | Kind::Header | Kind::Body | Kind::Struct | Kind::Scalar)
}

impl Tree {
    /// Checks that the leaves tile `0..len` and all decompressed bytes, and that each node covers exactly the
    /// bytes of its children.
    ///
    /// # Errors
    /// Returns a description of the first position where they do not.
    pub fn check_tiling(&self, len: usize) -> Result<(), String> {
        // The next expected offset in the frame and in each buffer.
        let mut next = vec![0];
        next.extend(self.buffers.iter().map(|buffer| buffer.start as usize));
        // Buffers are ordered by offset, after the frame.
        let space = |offset| self.buffers.partition_point(|buffer| buffer.start <= offset);
        for (index, node) in self.nodes.iter().enumerate() {
            if !node.kind().covers_bytes() {
                continue;
            }
            let at = &mut next[space(node.start())];
            if node.start() as usize != *at {
                return Err(format!("node {index} starts at {:#x}, but {at:#x} is next", node.start()));
            }
            if self.is_leaf(index) {
                if node.is_empty() && !may_be_empty(node.kind()) {
                    return Err(format!("leaf {index} at {at:#x} is empty"));
                }
                *at += node.len() as usize;
            } else {
                let stop = self.parts(index).last().map(|child| self.nodes[child].stop());
                if stop != Some(node.stop()) {
                    return Err(format!(
                        "node {index} ends at {:#x}, its children at {stop:x?}",
                        node.stop()
                    ));
                }
            }
        }
        let ends = self.buffers.iter().map(|buffer| (buffer.start + buffer.len) as usize);
        for (at, end) in next.into_iter().zip(std::iter::once(len).chain(ends)) {
            if at != end {
                return Err(format!("the leaves end at {at:#x}, the bytes at {end:#x}"));
            }
        }
        Ok(())
    }
}
