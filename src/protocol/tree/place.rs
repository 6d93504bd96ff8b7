//! Positions in a tree at which writing can continue.

use crate::protocol::layout::Kind;
use crate::protocol::tree::Tree;
use crate::support::text::hex;

/// The position before a node, with the state that the following lines need.
#[derive(Clone, Default, Debug)]
pub struct Place {
    /// The index of the node.
    pub(crate) node: usize,
    /// The indices of its ancestors, beginning with the message, and the number of elements of each that
    /// precede the node.
    pub(crate) ancestors: Vec<(usize, usize)>,
}

impl Tree {
    /// Appends an offset as users see it: `0x0004`, or `lz4+0x0004` in decompressed data.
    pub fn write_offset(&self, out: &mut Vec<u8>, offset: u32) {
        let shown = self.write_space(out, offset);
        out.extend_from_slice(b"0x");
        hex(out, shown, 4);
    }

    /// Writes `lz4+` or the like for an offset in decompressed data. Returns the number that is shown for the offset.
    pub(crate) fn write_space(&self, out: &mut Vec<u8>, offset: u32) -> u64 {
        match self.buffer_at(offset) {
            Some(buffer) => {
                out.extend_from_slice(buffer.codec.as_bytes());
                out.push(b'+');
                u64::from(offset - buffer.start)
            }
            None => self.origin.wrapping_add(offset.into()),
        }
    }
}

impl Place {
    /// The position before the first node.
    pub fn first() -> Place {
        Place::default()
    }

    /// The index of the node.
    pub fn node(&self) -> usize {
        self.node
    }

    /// Moves to a later node, or to the end. The run time is linear in the number of subtrees between the
    /// two, so going through a tree in pieces takes no longer than going through it at once.
    pub fn go_to(&mut self, tree: &Tree, node: usize) {
        loop {
            while self.ancestors.last().is_some_and(|(ancestor, _)| tree.end(*ancestor) <= self.node) {
                self.ancestors.pop();
            }
            if self.node >= node {
                return;
            }
            if let Some((_, elements)) = self.ancestors.last_mut() {
                *elements +=
                    tree.elements_at(self.node) + usize::from(tree.nodes[self.node].kind() == Kind::Batch);
            }
            let end = tree.end(self.node);
            if end <= node {
                self.node = end;
            } else {
                self.ancestors.push((self.node, 0));
                self.node += 1;
            }
        }
    }
}
