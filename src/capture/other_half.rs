//! What a message knows about the other message of its exchange.

use super::CaptureNote;
use super::tcp::CloseReason;
use crate::inspect::values::{PlacedValues, Values};

/// The values that a question needs of a response's request, or of a request's response. The message itself is not kept.
#[derive(Clone, Default, Debug)]
pub struct OtherHalf {
    values: Vec<KeptColumn>,
    unanswered: Option<Unanswered>,
}

/// The values of one column.
#[derive(Clone, Debug)]
pub(crate) struct KeptColumn {
    /// The number by which the question knows the column.
    pub key: usize,
    /// Those of the whole message.
    pub all: Values,
    /// The same for rows. `None` if nothing asks about rows, or all rows have all values.
    pub by_place: Option<PlacedValues>,
}

/// Why a response that is due is not in the input.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unanswered {
    /// The connection was closed first.
    Closed,
    /// The capture ends first.
    CaptureEnded,
    /// The frames end first.
    InputEnded,
    /// The capture lacks bytes that the broker sent after the request.
    PacketsMissing,
    /// The directions are out of time order, so the response can be earlier in the file.
    OutOfOrder,
    /// The broker answers in order, and has answered a later request.
    Skipped,
}

impl Unanswered {
    /// Why the request in a note has no response. `None` if its connection was not followed to its end.
    pub fn in_note(note: &CaptureNote) -> Option<Unanswered> {
        let CaptureNote::Unanswered { reason, ended, may_be_missing, is_out_of_order, .. } = note else {
            return None;
        };
        Some(match (reason, ended) {
            (CloseReason::Dropped, _) => return None,
            _ if *is_out_of_order => Unanswered::OutOfOrder,
            _ if *may_be_missing => Unanswered::PacketsMissing,
            (CloseReason::EndOfCapture, None) => Unanswered::CaptureEnded,
            (CloseReason::Finished, None) => Unanswered::Skipped,
            _ => Unanswered::Closed,
        })
    }

    /// The reason in words.
    pub fn text(self) -> &'static str {
        match self {
            Unanswered::Closed => "the connection closed",
            Unanswered::CaptureEnded => "the capture ended",
            Unanswered::InputEnded => "the input ended",
            Unanswered::PacketsMissing => "packets are missing",
            Unanswered::OutOfOrder => "the file is out of time order",
            Unanswered::Skipped => "a later request was answered instead",
        }
    }
}

impl OtherHalf {
    /// The other half with the values of these columns.
    pub(crate) fn new(values: Vec<KeptColumn>) -> OtherHalf {
        OtherHalf { values, unanswered: None }
    }

    /// The other half of a request that has none.
    pub fn missing(reason: Unanswered) -> OtherHalf {
        OtherHalf { values: Vec::new(), unanswered: Some(reason) }
    }

    /// Why the response is not in the input, if it is not.
    pub fn unanswered(&self) -> Option<Unanswered> {
        self.unanswered
    }

    pub(crate) fn values(&self, key: usize) -> Option<&KeptColumn> {
        self.values.iter().find(|kept| kept.key == key)
    }

    /// The memory that it takes, in bytes.
    pub(crate) fn memory(&self) -> usize {
        let of_column =
            |kept: &KeptColumn| kept.all.memory() + kept.by_place.as_ref().map_or(0, PlacedValues::memory);
        size_of::<OtherHalf>() + self.values.iter().map(of_column).sum::<usize>()
    }
}
