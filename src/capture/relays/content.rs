//! What stays of a message if a relay changes its header or some fields.

use std::hash::{BuildHasher, Hash};
use std::ops::Range;

use foldhash::fast::FixedState;

use crate::capture::Message;
use crate::protocol::codec::record_batch::{MAGIC_OFFSET, RECORD_BATCH_OVERHEAD};
use crate::protocol::layout::Kind;

/// The number of bytes that are compared. They include the checksum of the first record batch.
pub const COMPARED: usize = 1024;
/// The bytes of a batch's header that neither a broker nor a new version of the message changes.
const LASTING: Range<usize> = MAGIC_OFFSET..RECORD_BATCH_OVERHEAD;
/// Those of them with its last offset delta and its timestamps, which a relay keeps even if it transforms the records.
const TIMES: Range<usize> = 7..27;

/// Hashes of the parts of a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Content {
    pub body: u64,
    /// That of the header of its first batch, if it has records.
    pub records: Option<u64>,
    times: Option<u64>,
    pub client_id: u64,
}

/// What two messages of one API have in common, the most first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Shared {
    Body,
    Records,
    /// The number of the records in the first batch, and their times.
    Times,
    Nothing,
}

impl Content {
    pub fn of(message: &Message<'_>) -> Content {
        let (tree, bytes) = (&*message.tree, message.frame.bytes);
        let body = tree.children(0).map(|child| &tree.nodes[child]).find(|node| node.kind() == Kind::Body);
        let body = bytes.get(body.map_or(0, |body| body.start() as usize)..).unwrap_or_default();
        let hash = |bytes: &[u8]| FixedState::default().hash_one(bytes);
        let batch = lasting_bytes(message).next();
        Content {
            body: hash(&body[..body.len().min(COMPARED)]),
            records: batch.map(hash),
            times: batch.map(|header| hash(&header[TIMES])),
            client_id: hash(message.client_id.unwrap_or_default().as_bytes()),
        }
    }

    pub fn shared_with(self, other: Content) -> Shared {
        if self.body == other.body {
            Shared::Body
        } else if self.records.is_some() && self.records == other.records {
            Shared::Records
        } else if self.times.is_some() && self.times == other.times {
            Shared::Times
        } else {
            Shared::Nothing
        }
    }

    /// Whether both have the same body or the same records.
    pub fn is_like(self, other: Content) -> bool {
        self.shared_with(other) <= Shared::Records
    }
}

/// A key by which requests are looked up.
pub fn key_of(parts: impl Hash) -> u64 {
    FixedState::default().hash_one(parts)
}

/// The bytes by which the first batch of each partition in a message is recognized later.
pub(crate) fn lasting_bytes<'m>(message: &'m Message<'_>) -> impl Iterator<Item = &'m [u8]> {
    record_sets(message).filter_map(|set| set.get(LASTING))
}

/// The batches of each partition in a message.
pub(crate) fn record_sets<'m>(message: &'m Message<'_>) -> impl Iterator<Item = &'m [u8]> {
    let tree = &*message.tree;
    let nodes = if message.summary.record_bytes == 0 { 0 } else { tree.nodes.len() };
    let sets = (0..nodes).filter(|index| tree.nodes[*index].kind() == Kind::Records);
    sets.filter_map(|index| message.frame.bytes.get(tree.content_after_length(index)))
}
