//! How far an input of an export reaches, whatever its filters select. It says whether two exports can have the same
//! rows, without a look at those.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use crate::capture::{Endpoint, Message};
use crate::protocol::codec::record_batch::{batch_header, entry_start};
use crate::protocol::schema::Direction;
use crate::query::rows::InputPiece;
use crate::render::export::{id_of, id_of_segment, identifying_bytes};

/// The time by which rotated captures may overlap, in nanoseconds. Packets are not always written in order.
const MAX_OVERLAP: i64 = 1_000_000_000;

/// A topic and the index of a partition.
pub(super) type Partition = (String, i32);

/// The ends of an input, and its times or offsets. Records of version 1 lack the fields that have a default.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct InputExtent {
    /// The name of the input, without its directory.
    #[serde(default)]
    pub name: String,
    /// A hash of the bytes and the time of the first message or batch. Empty if there is none.
    first_message: String,
    /// The number of that message. One that waits for its response is seen after later ones.
    #[serde(skip)]
    first_number: u64,
    #[serde(skip)]
    last_number: u64,
    pub first_mark: Option<MessageMark>,
    pub last_mark: Option<MessageMark>,
    /// The number of messages or batches. Frames have no other extent.
    pub messages: u64,
    /// In nanoseconds since 1970.
    times: Option<RangeInclusive<i64>>,
    /// Checksums of the addresses and ports of the brokers, since a filter can keep these out of the rows.
    #[serde(default)]
    brokers: BTreeSet<u32>,
    segments: Vec<SegmentOffsets>,
}

/// Recognizes a captured message in another input. Unlike an id, it is cheap enough to compute for every message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(super) struct MessageMark {
    time: i64,
    crc32: u32,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct SegmentOffsets {
    /// The topic and the partition, if the directory of the segment names them.
    partition: Option<Partition>,
    offsets: RangeInclusive<i64>,
}

/// What two inputs have in common.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Overlap {
    Message,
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

    /// The marks of its first and its last message.
    pub fn ends(&self) -> impl Iterator<Item = MessageMark> {
        self.first_mark.into_iter().chain(self.last_mark)
    }

    /// The partition, if it is a single segment in its directory.
    pub fn partition(&self) -> Option<&Partition> {
        let [segment] = &self.segments[..] else { return None };
        segment.partition.as_ref()
    }

    pub fn add(&mut self, piece: InputPiece<'_>, mark: Option<MessageMark>) {
        self.messages += 1;
        match piece {
            InputPiece::Message(message) => {
                if self.is_empty() || message.number < self.first_number {
                    self.first_message = id_of(message, "");
                    self.first_number = message.number;
                    self.first_mark = mark;
                }
                if message.number > self.last_number {
                    self.last_number = message.number;
                    self.last_mark = mark;
                }
                if let Some(time) = message.first.time {
                    let own = time.0..=time.0;
                    self.times = Some(hull(self.times.as_ref().unwrap_or(&own), &own));
                    let broker =
                        if message.direction == Direction::Request { message.to } else { message.from };
                    self.brokers.insert(checksum_of(&[broker]).finalize());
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

    pub fn shares_offsets(&self, other: &InputExtent) -> bool {
        self.segments.iter().any(|own| other.segments.iter().any(|theirs| own.may_repeat(theirs)))
    }

    /// Whether it begins or ends with a message with which another input does.
    pub fn shares_end(&self, other: &InputExtent) -> bool {
        self.first_message == other.first_message || self.ends().any(|own| other.ends().any(|end| end == own))
    }

    /// Whether it has traffic of a broker from the time of an earlier input, and does more than touch that. If it
    /// `is_open`, it can still reach beyond the earlier one.
    pub fn shares_time(&self, earlier: &InputExtent, is_open: bool) -> bool {
        let (Some(own), Some(theirs)) = (&self.times, &earlier.times) else { return false };
        // A record of version 1 has only the span of all inputs.
        if earlier.brokers.is_empty() {
            return meet(own, theirs);
        }
        let is_within = contains(theirs, own);
        // A stream either ends within the earlier input, or overlaps all the rest of it.
        let end = if is_within && is_open { theirs.end() } else { own.end().min(theirs.end()) };
        let overlap = end.saturating_sub(*own.start().max(theirs.start()));
        let is_close = overlap > MAX_OVERLAP || (is_within && !is_open);
        is_close && !self.brokers.is_disjoint(&earlier.brokers)
    }

    /// Whether it is an earlier input again, which may have grown.
    pub fn includes(&self, earlier: &InputExtent) -> bool {
        if self.first_message != earlier.first_message || self.messages < earlier.messages {
            return false;
        }
        match (&self.times, &earlier.times) {
            (Some(own), Some(theirs)) => contains(own, theirs),
            (None, None) => earlier.segments.iter().all(|one| self.has_offsets(one)),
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

impl MessageMark {
    /// `None` without a time, since equal bytes alone prove little: two heartbeats can have them.
    pub fn of(message: &Message<'_>) -> Option<MessageMark> {
        let time = message.first.time?.0;
        let mut checksum = checksum_of(&[message.from, message.to]);
        checksum.update(&message.size.to_be_bytes());
        checksum.update(identifying_bytes(message));
        Some(MessageMark { time, crc32: checksum.finalize() })
    }
}

fn checksum_of(endpoints: &[Endpoint]) -> crc32fast::Hasher {
    let mut checksum = crc32fast::Hasher::new();
    for Endpoint { address, port } in endpoints {
        match address {
            IpAddr::V4(address) => checksum.update(&address.octets()),
            IpAddr::V6(address) => checksum.update(&address.octets()),
        }
        checksum.update(&port.to_be_bytes());
    }
    checksum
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
