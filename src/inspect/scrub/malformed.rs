//! What can be kept of a malformed message, in which any field can hold the bytes of a name or a secret.

use super::FILLER;
use crate::protocol::codec::record_batch::has_valid_checksum;
use crate::protocol::layout::{Kind, Node, builtin};
use crate::protocol::tree::{Data, Tree};

/// The number of extra bytes up to which the end of a body confirms its lengths.
const MAX_PADDING: u64 = 8;

/// Whether extra bytes after its body, which Kafka ignores, are all that is wrong with a message. They can also be a
/// sign that it was misread, unless they are a few flags, or the checksum of a batch confirms the layout.
pub(super) fn is_padded(frame: &[u8], tree: &Tree) -> bool {
    let Some(count @ 1..) = tree.only_trailing(&[]) else { return false };
    let is_verified = |node: &Node| {
        node.kind() == Kind::Batch && has_valid_checksum(node.bytes(tree.data(frame))) == Some(true)
    };
    count <= MAX_PADDING && are_flags(&frame[frame.len().saturating_sub(count as usize)..])
        || tree.nodes.iter().any(is_verified)
}

/// Whether all bytes are 0 or 1.
fn are_flags(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte <= 1)
}

/// Writes a leaf of a malformed message to `out`. Numbers in it can be parts of names, so only small ones are
/// copied, in which at most one byte can be a character, and lengths that are known to be true.
pub(super) fn leaf(node: &Node, data: Data<'_>, has_true_lengths: bool, out: &mut [u8]) {
    let bytes = node.bytes(data);
    // What was misread or not decoded stays nonsense. Zeros would have a meaning, such as acks=0.
    let is_value =
        matches!(node.kind(), Kind::Int | Kind::String | Kind::Bytes) || node.is_builtin(builtin::UNDECODED);
    if is_value && !has_true_lengths && !are_flags(bytes) {
        out.fill(FILLER);
    }
    let number = match node.kind() {
        Kind::Bool | Kind::Int | Kind::Uint | Kind::Uvarint | Kind::Varint | Kind::Length => bytes.len(),
        Kind::NullString | Kind::NullBytes | Kind::NullStruct => bytes.len(),
        Kind::String | Kind::Bytes => node.content(data).start - node.start() as usize,
        _ => return,
    };
    let is_small = |number: &&[u8]| {
        let is_character = |byte: &&u8| !matches!(byte, 0..0x20 | 0xff);
        let characters = number.iter().filter(is_character).count();
        characters == 0 || characters == 1 && matches!(number, [0, ..])
    };
    let is_true_length = has_true_lengths && matches!(node.kind(), Kind::Length | Kind::String | Kind::Bytes);
    let Some(number) = bytes.get(..number).filter(|number| is_true_length || is_small(number)) else {
        return;
    };
    if let Some((prefix, content)) = out.split_at_mut_checked(number.len()) {
        prefix.copy_from_slice(number);
        content.fill(FILLER);
    }
}
