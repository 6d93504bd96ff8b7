//! Frames without the records in them, which are most of the bytes of a capture.

use std::ops::Range;

use crate::protocol::compression::Codec;
use crate::protocol::layout::{Kind, Node, builtin};
use crate::protocol::tree::Tree;

/// The minimum length of records that are omitted, in bytes. Copying shorter ones is faster.
const MIN_OMITTED: u32 = 512;

/// Shorter frames have no such records.
pub(super) const MIN_LENGTH: usize = MIN_OMITTED as usize;

/// The bytes of records that were not decoded, in order.
fn omitted(tree: &Tree) -> impl Iterator<Item = &Node> {
    let mut next = 0;
    std::iter::from_fn(move || {
        while let Some(node) = tree.nodes.get(next) {
            if !node.is_builtin(builtin::BATCH) {
                next += 1;
                continue;
            }
            next = tree.end(next);
            let records = &tree.nodes[next - 1];
            if records.len() >= MIN_OMITTED && is_undecoded(records) {
                return Some(records);
            }
        }
        None
    })
}

fn is_undecoded(node: &Node) -> bool {
    let is_it = |field| node.is_builtin(field);
    let is_compressed = || Codec::ALL.iter().any(|codec| is_it(builtin::compressed_by(*codec)));
    node.kind() == Kind::Raw && (is_it(builtin::SKIPPED_RECORDS) || is_compressed())
}

/// The length of a frame without those records.
pub(super) fn length(frame: &[u8], tree: &Tree) -> usize {
    frame.len() - omitted(tree).map(|records| records.len() as usize).sum::<usize>()
}

/// Appends a frame without those records.
pub(super) fn copy(frame: &[u8], tree: &Tree, out: &mut Vec<u8>) {
    let mut at = 0;
    for records in omitted(tree) {
        out.extend_from_slice(&frame[at..records.start() as usize]);
        at = records.stop() as usize;
    }
    out.extend_from_slice(&frame[at..]);
}

/// A buffer for frames with zeros instead of those records.
#[derive(Default)]
pub(super) struct Restored {
    /// Zeros, except for the frame in it.
    bytes: Vec<u8>,
    /// The ranges that are not zeros.
    copied: Vec<Range<usize>>,
}

impl Restored {
    /// Restores a frame of `length` bytes from those that were copied.
    pub fn frame(&mut self, mut copied: &[u8], length: usize, tree: &Tree) -> &[u8] {
        // Of a large frame, only a few bytes have to be written.
        for range in self.copied.drain(..) {
            self.bytes[range].fill(0);
        }
        if self.bytes.len() < length {
            self.bytes.resize(length, 0);
        }
        let mut at = 0;
        let records = omitted(tree).map(|records| (records.start() as usize, records.stop() as usize));
        for (start, stop) in records.chain([(length, length)]) {
            let Some(before) = copied.split_off(..start - at) else { break };
            self.bytes[at..start].copy_from_slice(before);
            self.copied.push(at..start);
            at = stop;
        }
        &self.bytes[..length]
    }
}
