//! How far the input of an export reaches, whatever its filters select. It says whether two exports can have the same
//! rows, without a look at those.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use crate::protocol::codec::record_batch::{batch_header, entry_start};
use crate::query::rows::InputPiece;
use crate::render::export::{id_of, id_of_segment};

/// The start of an input, and its times or offsets.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct InputExtent {
    /// A hash of the bytes and the time of the first message or batch. Empty if there is none.
    first_message: String,
    /// The number of that message. One that waits for its response is seen after later ones.
    #[serde(skip)]
    first_number: u64,
    /// The number of messages. Frames have no other extent.
    messages: u64,
    /// In nanoseconds since 1970.
    times: Option<RangeInclusive<i64>>,
    segments: Vec<SegmentOffsets>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct SegmentOffsets {
    /// The topic and the partition, if the directory of the segment names them.
    partition: Option<(String, i32)>,
    offsets: RangeInclusive<i64>,
}

/// What two inputs have in common.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Overlap {
    FirstMessage,
    Time,
    Offsets,
}

impl InputExtent {
    pub fn is_empty(&self) -> bool {
        self.first_message.is_empty()
    }

    pub fn first_time(&self) -> Option<i64> {
        self.times.as_ref().map(|times| *times.start())
    }

    pub fn add(&mut self, piece: InputPiece<'_>) {
        match piece {
            InputPiece::Message(message) => {
                if self.is_empty() || message.number < self.first_number {
                    self.first_message = id_of(message, "");
                    self.first_number = message.number;
                }
                self.messages = self.messages.max(message.number);
                if let Some(time) = message.first.time {
                    let own = time.0..=time.0;
                    self.times = Some(hull(self.times.as_ref().unwrap_or(&own), &own));
                }
            }
            InputPiece::Batch { file, bytes, is_first } => {
                if self.is_empty() {
                    self.first_message = id_of_segment(file, bytes, "");
                }
                let Some(offsets) = offsets_of(bytes) else { return };
                match self.segments.last_mut() {
                    Some(segment) if !is_first => segment.offsets = hull(&segment.offsets, &offsets),
                    _ => {
                        let partition = file.topic.clone().zip(file.partition);
                        self.segments.push(SegmentOffsets { partition, offsets });
                    }
                }
            }
        }
    }

    /// The reason why it can have rows of another input. Two hosts see the same time, each with traffic of its own.
    pub fn overlap(&self, other: &InputExtent, is_same_host: bool) -> Option<Overlap> {
        let shares_offsets =
            |own: &SegmentOffsets| other.segments.iter().any(|theirs| own.may_repeat(theirs));
        let shares_time =
            matches!((&self.times, &other.times), (Some(own), Some(theirs)) if meet(own, theirs));
        if self.segments.iter().any(shares_offsets) {
            Some(Overlap::Offsets)
        } else if self.first_message == other.first_message {
            Some(Overlap::FirstMessage)
        } else if is_same_host && shares_time {
            Some(Overlap::Time)
        } else {
            None
        }
    }

    /// Whether it has all times or offsets of another input.
    pub fn spans(&self, other: &InputExtent) -> bool {
        match (&self.times, &other.times) {
            (Some(own), Some(theirs)) => contains(own, theirs),
            (None, None) => {
                self.messages >= other.messages && other.segments.iter().all(|one| self.has_offsets(one))
            }
            _ => false,
        }
    }

    /// Whether its segments have some offsets without a gap between them.
    fn has_offsets(&self, wanted: &SegmentOffsets) -> bool {
        let own = self.segments.iter().filter(|segment| segment.partition == wanted.partition);
        let mut own = Vec::from_iter(own.map(|segment| &segment.offsets));
        own.sort_by_key(|offsets| offsets.start());
        let mut next = *wanted.offsets.start();
        for offsets in own {
            if offsets.contains(&next) {
                next = offsets.end().saturating_add(1);
            }
        }
        next > *wanted.offsets.end()
    }
}

impl SegmentOffsets {
    /// A segment outside of its directory can belong to any partition.
    fn may_repeat(&self, other: &SegmentOffsets) -> bool {
        let are_distinct =
            matches!((&self.partition, &other.partition), (Some(own), Some(theirs)) if own != theirs);
        !are_distinct && meet(&self.offsets, &other.offsets)
    }
}

/// The offsets of a batch. A message of magic 0 or 1 states only its last one.
fn offsets_of(entry: &[u8]) -> Option<RangeInclusive<i64>> {
    let (_, (first, _)) = entry_start(entry).ok()?;
    let delta = batch_header(entry).map_or(0, |(_, header)| header.last_offset_delta.max(0));
    Some(first..=first.saturating_add(delta.into()))
}

fn hull(one: &RangeInclusive<i64>, other: &RangeInclusive<i64>) -> RangeInclusive<i64> {
    *one.start().min(other.start())..=*one.end().max(other.end())
}

fn meet(one: &RangeInclusive<i64>, other: &RangeInclusive<i64>) -> bool {
    one.start() <= other.end() && other.start() <= one.end()
}

fn contains(outer: &RangeInclusive<i64>, inner: &RangeInclusive<i64>) -> bool {
    outer.start() <= inner.start() && inner.end() <= outer.end()
}
