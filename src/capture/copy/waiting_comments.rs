//! The comments of original packets, until the packets that replace them are written.

use std::collections::BTreeMap;

use crate::capture::file::Comment;

/// The memory for them, in bytes. Some capture tools comment on every packet, and many packets are never replaced.
const MAX_MEMORY: usize = 4 << 20;
/// The memory for a comment apart from its text, in bytes.
const OVERHEAD: usize = 96;

#[derive(Default)]
pub(super) struct WaitingComments {
    by_packet: BTreeMap<u64, Vec<Comment>>,
    memory: usize,
    /// The number of comments that were added but not taken.
    pub left_over: usize,
}

impl WaitingComments {
    pub fn add(&mut self, packet: u64, comments: &[Comment]) {
        if comments.is_empty() {
            return;
        }
        self.left_over += comments.len();
        self.memory += memory(comments);
        self.by_packet.insert(packet, comments.to_vec());
        while self.memory > MAX_MEMORY
            && let Some((_, oldest)) = self.by_packet.pop_first()
        {
            self.memory -= memory(&oldest);
        }
    }

    pub fn take(&mut self, packet: u64) -> Vec<Comment> {
        let comments = self.by_packet.remove(&packet).unwrap_or_default();
        self.left_over -= comments.len();
        self.memory -= memory(&comments);
        comments
    }
}

fn memory(comments: &[Comment]) -> usize {
    comments.iter().map(|comment| OVERHEAD + comment.len()).sum()
}
