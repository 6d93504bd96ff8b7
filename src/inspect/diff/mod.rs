//! Compares two messages of the same API field by field.
//!
//! Fields are compared by name and value. The messages may therefore have different versions, and a different
//! encoding of a length is not a difference. The comparison enters whatever the trees have decoded, and names the
//! deepest field that differs. Lengths and checksums that are right in both messages are listed as consequences.
//! How the encodings differ is collected separately, by kind.
//!
//! | File | Question |
//! |---|---|
//! | `compare` | Which fields of two structures differ? |
//! | `lists`, `align` | Which elements correspond, and have they moved? |
//! | `batches`, `records` | Are these the same records in other batches? |
//! | `fetched` | Does a Fetch response have the records of a Produce request? |
//! | `per_run` | Does a value differ between any two runs? |
//! | `routine` | Is a change of a kind that relays make routinely? |
//! | `mappings` | Does one mapping explain all names and addresses that a relay has changed? |
//! | `similarity` | Which of many messages is most like this one? |
//! | `conversations`, `turn` | Which messages of two conversations correspond? |
//! | `derived` | Does a value only follow from others? |
//! | `damage` | Was a field misread because of a mistake before it? |
//! | `fields`, `content`, `shared` | What are the fields and values of one message, apart from their encoding? |

mod align;
mod batches;
mod compare;
mod content;
mod conversations;
mod damage;
mod derived;
mod encoding;
mod fetched;
mod fields;
mod half;
mod ignored;
mod lists;
mod mappings;
mod path;
mod per_run;
mod records;
mod routine;
mod shared;
mod similarity;
mod turn;

use thiserror::Error;

pub use align::{Aligned, in_order};
pub use compare::{Rules, compare, compare_labeled, compare_with};
pub use content::content;
pub use conversations::{Move, Partners, pair_conversations};
pub use damage::Mistakes;
pub use encoding::{Encoding, EncodingDifference, Which};
pub use fields::{length_child, wrong_length};
pub use mappings::{Conflict, Mapped, MappedKind, MessageType, Occurrence, Uses, Verdict};
pub use path::{LabeledPath, PathStep};
pub use per_run::PER_RUN;
pub use routine::{Passage, Routine};
pub use similarity::{Similarity, ValueCounts};
pub use turn::Turn;

use crate::protocol::decode::Heading;
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Data, Tree};

/// One of the two messages.
#[derive(Clone, Copy)]
pub struct Side<'s> {
    /// Its nodes.
    pub tree: &'s Tree,
    /// Its bytes, and those that were decompressed.
    pub data: Data<'s>,
    /// Its type.
    pub heading: &'s Heading,
}

/// The result of a comparison.
#[derive(Default, Debug)]
pub struct Comparison {
    /// The differences in the order of the first message, with those that only the second message has in
    /// between.
    pub differences: Vec<Difference>,
    /// The lengths, counts and checksums that only differ because of the differences.
    pub consequences: Vec<Consequence>,
    /// The fields whose records are equal, although their codec, format or batches are not.
    pub equal_records: Vec<EqualRecords>,
    /// Whether fields were left out, because a malformed message lacks them or they were misread.
    pub has_misread_fields: bool,
    /// How the fields of both are encoded differently, in the order of [`Encoding`]. Empty if a message is
    /// malformed, since its fields may be misread.
    pub encodings: Vec<EncodingDifference>,
    /// The number of equal fields. For a structure or array, this is the number of fields in it; an empty
    /// array or null counts as one.
    pub equal: usize,
    /// The number of fields that were skipped because they are ignored.
    pub ignored: usize,
    /// The names and paths to ignore that match none of the compared fields.
    pub unmatched: Vec<String>,
    /// Whether an input has bytes that belong to no frame, and were not compared. Whoever has read it sets this.
    pub has_stray_bytes: bool,
    /// The side that was replaced with its correction. Whoever has done that sets this.
    pub corrected: Option<Which>,
    /// Whether only the records of a Produce request were compared, with those of a Fetch response.
    pub is_of_fetched_records: bool,
    /// The elements of lists that correspond to each other.
    pub partners: Vec<(usize, usize)>,
    /// The fields that were skipped although their bytes differ.
    pub skipped: Vec<Change>,
}

/// One difference.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Difference {
    /// The path of the field. The index of an element is the one in both arrays, or `0/2` if the two differ.
    pub path: String,
    /// The path with labels in place of the indices of those elements that have one.
    pub labeled_path: LabeledPath,
    /// The kind of difference.
    pub change: Change,
    /// Additional information.
    pub note: Option<Note>,
    /// Whether any two runs have it, like another timestamp or producer id.
    pub is_per_run: bool,
}

/// A value that is right in both messages, and follows from others that differ.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Consequence {
    /// Its path.
    pub path: String,
    /// Its nodes.
    pub change: Change,
}

/// A field with the same keys, values, headers and timestamps in both messages.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EqualRecords {
    /// Its path.
    pub path: String,
    /// That path with labels in place of indices.
    pub labeled_path: LabeledPath,
    /// The number of records in each message.
    pub count: usize,
}

/// The kind of difference. Nodes are identified by their indices in the trees of the first and the second
/// message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Change {
    /// The value of a field.
    Value(usize, usize),
    /// The order of an array's elements. The elements themselves are compared separately.
    Order(usize, usize),
    /// A field or element that only the first message has.
    OnlyA(usize),
    /// A field or element that only the second message has.
    OnlyB(usize),
}

impl Change {
    /// Its node in each message.
    pub fn nodes(self) -> [Option<usize>; 2] {
        match self {
            Change::Value(a, b) | Change::Order(a, b) => [Some(a), Some(b)],
            Change::OnlyA(a) => [Some(a), None],
            Change::OnlyB(b) => [None, Some(b)],
        }
    }
}

/// Additional information about a difference.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Note {
    /// The difference is expected, because each request has its own correlation id.
    Expected,
    /// The version of the message without the field does not have it.
    NotInVersion(i16),
    /// The field is tagged, and one message omits it.
    TagLeftOut,
    /// The position of the first differing byte in strings or bytes. This may be the end of the shorter one.
    FirstByte(usize),
    /// The first element that has moved.
    Moved {
        /// Its position in the first message.
        from: usize,
        /// Its position in the second message.
        to: usize,
        /// Its node in the first message.
        node: usize,
    },
    /// The records are divided into batches in another way, or these have another format. The numbers of batches.
    Batches(usize, usize),
    /// The timestamps of two records whose deltas have different bases.
    Timestamps(i64, i64),
}

/// The reason why two messages cannot be compared.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum NotComparable {
    /// One is a request and the other a response.
    #[error("a {} cannot be compared with a {}", a.word(), b.word())]
    Directions {
        /// The direction of the first message.
        a: Direction,
        /// The direction of the second message.
        b: Direction,
    },
    /// They belong to different APIs.
    #[error("the messages belong to different APIs, with the keys {a} and {b}")]
    Apis {
        /// The API key of the first message.
        a: i16,
        /// The API key of the second message.
        b: i16,
    },
    /// The type of one of the messages could not be determined.
    #[error("the type of a message must be known to compare it")]
    Unknown,
    /// One of the messages has more nodes than fit into memory.
    #[error("a message is too large to compare: it has more than {0} nodes")]
    TooLarge(
        /// The maximum number of nodes.
        usize,
    ),
    /// The messages have more differences than fit into memory.
    #[error("the messages are too large to compare: they have more than {0} differences")]
    TooDifferent(
        /// The maximum number of differences and consequences.
        usize,
    ),
}

impl Comparison {
    /// Whether there are no differences.
    pub fn is_equal(&self) -> bool {
        self.differences.is_empty()
    }

    /// The number of changed fields, of fields that only the first message has, and of fields that only the
    /// second message has.
    pub fn counts(&self) -> (usize, usize, usize) {
        let count = |wanted: fn(&Change) -> bool| {
            self.differences.iter().filter(|difference| wanted(&difference.change)).count()
        };
        (
            count(|change| matches!(change, Change::Value(..) | Change::Order(..))),
            count(|change| matches!(change, Change::OnlyA(_))),
            count(|change| matches!(change, Change::OnlyB(_))),
        )
    }
}
