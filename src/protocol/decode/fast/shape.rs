//! The shape of a structure: the bytes that determine how it is decoded.
//!
//! Elements of an array often have the same shape and differ only in their values. The nodes of one element
//! can then be copied for the next.

use std::ops::Range;

use crate::protocol::layout::{Flags, Kind, LayoutId, Node, builtin};

/// The bytes of a structure that determine how it is decoded, with their positions: lengths, counts and null
/// markers.
#[derive(Default)]
pub struct Shape {
    windows: Vec<Window>,
    size: usize,
    /// Whether the message has an error text. Of two with the same length, only one may be secret.
    pub has_error_text: bool,
}

/// Four consecutive bytes, some of which must have a value.
struct Window {
    at: u32,
    mask: u32,
    value: u32,
}

impl Window {
    const LENGTH: usize = 4;

    #[inline]
    fn fits(&self, bytes: &[u8]) -> bool {
        // The four bytes are compared at once. They are not a number of the protocol.
        let found = bytes[self.at as usize..].first_chunk().map_or(0, |bytes| u32::from_be_bytes(*bytes));
        found & self.mask == self.value
    }
}

impl Shape {
    /// The maximum number of windows. Structures with more are not worth comparing.
    const MAX_WINDOWS: usize = 256;

    /// Takes the shape of a structure from its nodes and its bytes, which start at offset `base`. Returns
    /// `false` if it has tagged fields or any records, since these have no shape.
    #[inline]
    pub fn take(&mut self, nodes: &[Node], bytes: &[u8], base: usize) -> bool {
        self.windows.clear();
        self.size = bytes.len();
        for node in nodes {
            let start = node.start() as usize - base;
            // Decompressed data is elsewhere.
            let Some(own) = bytes.get(start..) else { return false };
            let Some(decisive) = decisive(node, own) else { return false };
            if decisive > 0 && !self.add(start..start + decisive, bytes) {
                return false;
            }
        }
        true
    }

    /// Adds decisive bytes. Returns `false` if there are too many.
    fn add(&mut self, places: Range<usize>, bytes: &[u8]) -> bool {
        let Some(last) = bytes.len().checked_sub(Window::LENGTH) else { return false };
        for place in places {
            let at = match self.windows.last() {
                Some(window)
                    if place >= window.at as usize && place < window.at as usize + Window::LENGTH =>
                {
                    window.at as usize
                }
                _ => {
                    let at = place.min(last);
                    self.windows.push(Window { at: at as u32, mask: 0, value: 0 });
                    at
                }
            };
            let shift = 8 * (Window::LENGTH - 1 - (place - at));
            if let Some(window) = self.windows.last_mut() {
                window.mask |= 0xff << shift;
                window.value |= u32::from(bytes[place]) << shift;
            }
        }
        self.windows.len() <= Shape::MAX_WINDOWS
    }

    /// The size in bytes of a structure with this shape.
    pub fn size(&self) -> usize {
        self.size
    }

    /// Whether `bytes` start with a structure of this shape.
    #[inline]
    pub fn fits(&self, bytes: &[u8]) -> bool {
        bytes.len() >= self.size && self.windows.iter().all(|window| window.fits(bytes))
    }
}

/// The number of decisive bytes at the start of a node, whose bytes are the first ones. `None` if it has no shape.
fn decisive(node: &Node, bytes: &[u8]) -> Option<usize> {
    let len = node.len() as usize;
    Some(match node.kind() {
        Kind::Struct
        | Kind::Array
        | Kind::NullArray
        | Kind::NullRecords
        | Kind::Uint
        | Kind::Float
        | Kind::Uuid => 0,
        Kind::Int if !is_presence(node) => 0,
        // Only the length is there.
        Kind::Records if node.span() == 2 => 0,
        Kind::String | Kind::Bytes if node.flags().contains(Flags::COMPACT) => {
            // A length of several bytes ends at the first byte without the continuation bit.
            bytes.iter().position(|byte| *byte < 0x80).map_or(len, |last| last + 1)
        }
        Kind::String => 2,
        Kind::Bytes => 4,
        Kind::TaggedFields if node.span() == 1 => len,
        Kind::Int | Kind::Bool | Kind::NullStruct | Kind::NullString | Kind::NullBytes | Kind::Length => len,
        _ => return None,
    })
}

/// Whether a node is the presence marker of a nullable structure.
fn is_presence(node: &Node) -> bool {
    node.layout() == LayoutId::BUILTIN && node.field() == builtin::PRESENT
}
