//! The location of a node as text: `[0x0004, 4B]`, or `[lz4+0x0004, 4B]` in decompressed data.

use std::ops::Range;

use crate::protocol::layout::Node;
use crate::protocol::tree::{BUFFERS_FROM, Tree};
use crate::render::text::{MAX_DIGITS, compose, decimal, hex, hex_digits, put, put_decimal};
use crate::render::theme::{Canvas, Role, Theme};

/// Appends the location of a node.
pub fn location(line: &mut impl Canvas, tree: &Tree, node: &Node, theme: &Theme) {
    Space::at(tree, node.start()).location(line, *node, theme);
}

/// An address space for the offsets of a tree: the frame, or the data decompressed from some of its bytes.
/// Consecutive nodes are usually in the same space, which avoids a lookup for each.
#[derive(Clone, Debug)]
pub struct Space {
    /// The range of its offsets, as stored in nodes.
    offsets: Range<u32>,
    /// The difference between a displayed offset and the one in the node. Addition wraps around.
    shift: u64,
    /// The text before the digits of an offset, `[0x` or `[lz4+0x`, and its length in bytes.
    mark: ([u8; MARK], usize),
}

/// The maximum length of that text in bytes. The names of all codecs are short enough.
const MARK: usize = 16;
/// The maximum length of the location of a [near](Space::is_near) node, in bytes.
pub const LONGEST: usize = MARK + 8 + MAX_DIGITS;

impl Space {
    /// Returns the space that contains an offset.
    pub fn at(tree: &Tree, offset: u32) -> Space {
        let (offsets, shift, codec) = match tree.buffer_at(offset) {
            None => (0..BUFFERS_FROM, tree.origin, ""),
            // An empty buffer takes up one offset too.
            Some(buffer) => (
                buffer.start..buffer.start + buffer.len.max(1),
                0u64.wrapping_sub(buffer.start.into()),
                buffer.codec,
            ),
        };
        let (plus, mut mark, mut len) = (if codec.is_empty() { "" } else { "+" }, [0; MARK], 0);
        for byte in ["[", codec, plus, "0x"].into_iter().flat_map(str::bytes).take(MARK) {
            mark[len] = byte;
            len += 1;
        }
        Space { offsets, shift, mark: (mark, len) }
    }

    /// Whether the space contains an offset.
    #[inline]
    pub fn contains(&self, offset: u32) -> bool {
        self.offsets.contains(&offset)
    }

    /// Appends the location of a node that begins in this space.
    #[inline]
    pub fn location(&self, out: &mut impl Canvas, node: Node, theme: &Theme) {
        theme.begin(out, Role::Location);
        let line = out.bytes();
        if self.is_near(node) {
            compose(line, |text: &mut [u8; LONGEST]| self.put(text, 0, node));
        } else {
            line.push(b'[');
            self.offset(line, node.start());
            line.extend_from_slice(b", ");
            decimal(line, node.len());
            line.extend_from_slice(b"B]");
        }
        theme.end(out, Role::Location);
    }

    /// Whether the offset of a node has at most four digits.
    #[inline]
    pub fn is_near(&self, node: Node) -> bool {
        self.shift.wrapping_add(node.start().into()) <= u16::MAX.into()
    }

    /// Writes the location of a [near](Space::is_near) node to `text` at the index `at`. Returns the index
    /// after it.
    #[inline]
    pub fn put<const N: usize>(&self, text: &mut [u8; N], at: usize, node: Node) -> usize {
        let [a, b, c, d] = hex_digits(self.shift.wrapping_add(node.start().into()) as u16);
        put(text, at, self.mark.0);
        let at = put(text, at + self.mark.1, [a, b, c, d, b',', b' ', 0, 0]) - 2;
        let at = put_decimal(text, at, node.len().into());
        put(text, at, *b"B]")
    }

    #[inline]
    fn offset(&self, line: &mut Vec<u8>, offset: u32) {
        line.extend_from_slice(&self.mark.0["[".len()..self.mark.1]);
        hex(line, self.shift.wrapping_add(offset.into()), 4);
    }
}
