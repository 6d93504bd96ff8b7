//! Places in a message, as a user names them: an offset, or the path of a node.

use std::fmt;

use super::paths::Paths;
use crate::inspect::paths::{Named, Path};
use crate::protocol::tree::Tree;
use crate::support::escape;

/// A place in a message: `0x6f`, `lz4+0x10` or `Topics[0].Name`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Place {
    /// An offset from the start of the frame.
    Offset(u64),
    /// An offset in decompressed bytes.
    Decompressed {
        /// The codec that compressed them, such as `lz4`.
        codec: String,
        /// The offset from the first of them.
        offset: u64,
    },
    /// The path of a node.
    Path(String),
}

impl Place {
    /// Parses a place. Whatever is not an offset is a path.
    ///
    /// ```
    /// use kdissect::inspect::explain::place::Place;
    ///
    /// assert_eq!(Place::parse("0x6f"), Place::Offset(111));
    /// assert_eq!(Place::parse("006f"), Place::Offset(111));
    /// assert_eq!(Place::parse("111"), Place::Offset(111));
    /// assert_eq!(Place::parse("lz4+0x10"), Place::Decompressed { codec: "lz4".to_owned(), offset: 16 });
    /// assert_eq!(Place::parse("Topics[0].Name"), Place::Path("Topics[0].Name".to_owned()));
    /// ```
    pub fn parse(text: &str) -> Place {
        let text = text.trim();
        if let Some(offset) = number(text) {
            return Place::Offset(offset);
        }
        let decompressed = text.split_once('+').and_then(|(codec, offset)| Some((codec, number(offset)?)));
        match decompressed {
            Some((codec, offset)) => Place::Decompressed { codec: codec.to_ascii_lowercase(), offset },
            None => Place::Path(text.to_owned()),
        }
    }

    /// Returns the indices of the nodes at this place in a section of a message: the innermost leaf, or the
    /// nodes with this path. There can be several for decompressed bytes, one for each compressed part.
    pub fn find(&self, tree: &Tree) -> Vec<usize> {
        self.named(tree).nodes
    }

    /// Like [`Place::find`], and also says whether later sections can have more.
    pub fn named(&self, tree: &Tree) -> Named {
        let section = tree.section();
        let mut found: Vec<usize> = match self {
            Place::Offset(offset) => {
                let offset = offset.checked_sub(tree.origin).and_then(|offset| u32::try_from(offset).ok());
                offset.and_then(|offset| leaf_at(tree, 0, offset)).into_iter().collect()
            }
            Place::Decompressed { codec, offset } => {
                let buffers = tree.buffers.iter().filter(|buffer| {
                    buffer.codec == codec && *offset < buffer.len.into() && !buffer.bytes.is_empty()
                });
                let leaf = |(node, start): (u32, u32)| leaf_at(tree, node as usize, start + *offset as u32);
                buffers.map(|buffer| (buffer.node, buffer.start)).filter_map(leaf).collect()
            }
            Place::Path(path) => return Path::parse(path).find(tree),
        };
        found.retain(|index| section.contains(index));
        Named { nodes: found, is_single: matches!(self, Place::Offset(_)) }
    }

    /// Returns the paths of the nodes in a section of a message.
    pub fn paths(tree: &Tree) -> impl Iterator<Item = String> {
        let mut paths = Paths::new(tree);
        tree.section().map(move |index| {
            paths.go_to(index);
            paths.path().to_owned()
        })
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Place::Offset(offset) => write!(f, "offset {offset:#06x}"),
            Place::Decompressed { codec, offset } => {
                write!(f, "offset {}+{offset:#06x}", escape::line(codec))
            }
            Place::Path(path) => write!(f, "field {}", escape::quoted(path)),
        }
    }
}

/// Parses a decimal number, or a hexadecimal one. That needs no prefix if it begins with a digit and has a letter.
fn number(text: &str) -> Option<u64> {
    let hex = text.strip_prefix("0x").or_else(|| text.strip_prefix("0X"));
    let digits = hex.unwrap_or(text);
    if !digits.starts_with(|digit: char| digit.is_ascii_hexdigit()) {
        return None;
    }
    let has_letter = digits.contains(|digit: char| digit.is_ascii_alphabetic());
    let is_hex = hex.is_some() || has_letter && digits.starts_with(|digit: char| digit.is_ascii_digit());
    u64::from_str_radix(digits, if is_hex { 16 } else { 10 }).ok()
}

/// Returns the leaf that covers an offset, below the node at `index`.
fn leaf_at(tree: &Tree, mut index: usize, offset: u32) -> Option<usize> {
    loop {
        let covers = |child: &usize| {
            let node = &tree.nodes[*child];
            node.kind().covers_bytes() && (node.start()..node.stop()).contains(&offset)
        };
        match tree.children(index).find(covers) {
            Some(child) => index = child,
            None => return Some(index).filter(|index| covers(index) && tree.is_leaf(*index)),
        }
    }
}
