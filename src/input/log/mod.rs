//! The files in a broker's data directory. Each partition has a directory, such as `orders-0`, with these
//! files for each segment of its log:
//!
//! - `00000000000000000000.log`: the batches, as sent over the wire. The name is the offset of the first one,
//! - `.index` and `.timeindex`: positions in the segment for some offsets and timestamps,
//! - `.txnindex`: aborted transactions,
//! - `.snapshot`: the state of each producer up to the offset in the name,
//!
//! and also `leader-epoch-checkpoint` and `partition.metadata`. KRaft's metadata log also has
//! `OFFSET-EPOCH.checkpoint`, with the format of a segment, and `quorum-state`. Files for all partitions are
//! in the parent directory: `meta.properties`, checkpoints of offsets, and `.kafka_cleanshutdown`.
//!
//! [`LogFile`] detects the kind of a file by its name, [`content`] by its content. Segments are read batch by
//! batch ([`Segment`]) and binary indexes entry by entry ([`Index`]), each into a reused
//! [`Tree`](crate::protocol::tree::Tree). Text files are small and read at once ([`text::Lines`]). Commands get
//! all three kinds as an [`OpenLog`].

mod check;
mod comparison;
pub mod content;
mod directory;
mod facts;
mod index;
mod markers;
mod names;
mod reader;
mod recovery;
mod segment;
mod summary;
pub mod text;
mod transactions;
mod window;

pub use check::Found;
pub use directory::{Leftover, Listing, files_in, find_leftovers};
pub use facts::EntryFacts;
pub use index::Index;
pub use names::{LogFile, LogFileKind, TextKind};
pub use reader::{LogBytes, LogEnd, LogHistory, LogInput, LogPart, OpenLog};
pub(crate) use segment::MAX_BATCH_LENGTH;
pub use segment::{RawPart, Segment};
pub use summary::Summary;
pub(crate) use transactions::OpenTransaction;
use transactions::Transactions;

use crate::protocol::layout::{Flags, Kind, NodeType, builtin};

/// A part of a file. The parts cover the file without gaps or overlap.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Part {
    /// The kind.
    pub kind: PartKind,
    /// The offset of its first byte in the file.
    pub start: u64,
    /// The length in bytes.
    pub len: u64,
}

/// The kind of a part.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PartKind {
    /// The content of the tree: a batch or message, or an entry of an index.
    Tree,
    /// Zeros up to the end of the file: preallocated space.
    Padding,
    /// Undecoded bytes up to the next intact batch, or to the end. The tree has the diagnostic.
    Undecoded,
}

/// The root of a part's tree. It represents the file, which has other parts too, and is not shown.
const ROOT: NodeType = NodeType::new(Kind::Message, Flags::empty(), builtin::RECORD_BYTES);
