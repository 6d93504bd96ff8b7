//! How far an input of an export reaches, whatever its filters select. It says whether two exports can have the same
//! rows, without a look at those.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use crate::capture::{Endpoint, Message};
use crate::protocol::codec::dates::nanoseconds;
use crate::protocol::codec::record_batch::{batch_header, entry, entry_start};
use crate::protocol::decode::Frame;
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
    /// The number of messages or batches.
    pub messages: u64,
    /// Its whole frames or batches, which have no times of capture. Records lack it for frames up to release 4.0, and
    /// for segments up to 4.1.
    #[serde(rename = "frames", default, skip_serializing_if = "Option::is_none")]
    pub checksum: Option<StartChecksum>,
    /// The same with a last one that is truncated.
    #[serde(skip)]
    pub running_checksum: StartChecksum,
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
    pub time: i64,
    crc32: u32,
}

/// Stands for the first frames or batches of a file. Most clients begin with the same frame, and compaction can keep
/// the first batch.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
pub(super) struct StartChecksum {
    pub messages: u64,
    crc32: u32,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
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

    pub fn last_time(&self) -> Option<i64> {
        self.times.as_ref().map(|times| *times.end())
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
                } else {
                    self.add_to_checksum(message.frame.bytes, is_truncated(message));
                }
            }
            InputPiece::Batch { file, bytes, is_first } => {
                if self.is_empty() {
                    self.first_message = id_of_segment(file, bytes, "");
                }
                self.add_to_checksum(bytes, entry(bytes).is_err());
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

    /// A file that is still being written can end within a frame or a batch.
    fn add_to_checksum(&mut self, bytes: &[u8], is_truncated: bool) {
        let before = self.running_checksum;
        let mut checksum = crc32fast::Hasher::new_with_initial(before.crc32);
        checksum.update(bytes);
        self.running_checksum = StartChecksum { messages: before.messages + 1, crc32: checksum.finalize() };
        self.checksum = Some(if is_truncated { before } else { self.running_checksum });
    }

    pub fn has_segments(&self) -> bool {
        !self.segments.is_empty()
    }

    /// Whether it is a file of frames.
    pub fn has_only_frames(&self) -> bool {
        self.times.is_none() && self.segments.is_empty()
    }

    /// Whether an earlier release has recorded frames or segments without their checksum.
    pub fn lacks_checksum(&self) -> bool {
        self.times.is_none() && self.checksum.is_none()
    }

    /// The parts of its offsets or times that no earlier input has, in words.
    pub fn ranges_beyond(&self, earlier: &[&InputExtent]) -> Vec<String> {
        let mut parts = Vec::new();
        for own in &self.segments {
            let theirs = earlier.iter().flat_map(|input| &input.segments).filter(|one| own.may_repeat(one));
            for part in uncovered(&own.offsets, theirs.map(|one| &one.offsets)) {
                parts.push(format!("offsets {} to {}", part.start(), part.end()));
            }
        }
        if let Some(own) = &self.times {
            let text = |time: &i64| nanoseconds(*time).unwrap_or_default();
            for part in uncovered(own, earlier.iter().filter_map(|input| input.times.as_ref())) {
                parts.push(format!("the messages from {} to {}", text(part.start()), text(part.end())));
            }
        }
        parts
    }

    /// Whether it begins with the same message or batch as another input.
    pub fn shares_start(&self, other: &InputExtent) -> bool {
        self.first_message == other.first_message
    }

    pub fn shares_offsets(&self, other: &InputExtent) -> bool {
        self.segments.iter().any(|own| other.segments.iter().any(|theirs| own.may_repeat(theirs)))
    }

    /// Whether it begins or ends with a message with which another input does.
    pub fn shares_end(&self, other: &InputExtent) -> bool {
        self.shares_start(other) || self.ends().any(|own| other.ends().any(|end| end == own))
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

    /// Whether it agrees with all that the record of an earlier input has.
    pub fn matches(&self, earlier: &InputExtent) -> bool {
        // Records of version 1 do not count batches.
        self.shares_start(earlier)
            && (self.messages == earlier.messages || self.has_segments())
            && self.times == earlier.times
            && self.segments == earlier.segments
            && earlier.checksum.is_none_or(|checksum| Some(checksum) == self.checksum)
    }
}

fn is_truncated(message: &Message<'_>) -> bool {
    let Frame { bytes, sized } = message.frame;
    let lacks_bytes = |(size, rest): (&[u8; 4], &[u8])| u32::from_be_bytes(*size) as usize > rest.len();
    sized && message.not_kept == 0 && bytes.split_first_chunk().is_none_or(lacks_bytes)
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

/// The parts of a range that lie in none of some others.
fn uncovered<'r>(
    range: &RangeInclusive<i64>,
    others: impl Iterator<Item = &'r RangeInclusive<i64>>,
) -> Vec<RangeInclusive<i64>> {
    let mut others = Vec::from_iter(others.filter(|other| meet(range, other)));
    others.sort_by_key(|other| other.start());
    let mut parts = Vec::new();
    let mut next = *range.start();
    for other in others {
        if next < *other.start() {
            parts.push(next..=other.start() - 1);
        }
        if other.end() >= range.end() {
            return parts;
        }
        next = next.max(other.end() + 1);
    }
    parts.push(next..=*range.end());
    parts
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
