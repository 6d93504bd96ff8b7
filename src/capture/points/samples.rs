//! Finds segments that are in two files.
//!
//! The sample of a file is its segments with the lowest fingerprints, which are spread evenly over its time and its
//! connections. Every segment of the later files is looked up in it, so a short capture is found in a long one.

use std::collections::BTreeMap;
use std::hash::BuildHasher;

use foldhash::HashMap;
use foldhash::quality::FixedState;

use super::flows::FlowId;
use super::survey::SurveyedFile;
use crate::capture::{Segment, Time};

/// The size of the samples of all files, and the bounds for that of one file.
const ALL_SAMPLES: usize = 128 << 10;
const MIN_SAMPLE: usize = 64;
const MAX_SAMPLE: usize = 16 << 10;
/// The maximum number of copies that are kept.
const MAX_COPIES: usize = 256 << 10;
/// The number of files with which a file is compared for one segment. More only have it if one is given many times.
const MAX_COMPARED: usize = 4;
/// Fewer common segments can be packets that a bridge has shown twice, just when the file was rotated.
const MIN_MATCHES: usize = 8;
/// Two files that have different data in one of this many common segments are different traffic.
const MATCHES_PER_CONFLICT: usize = 50;

/// A segment in a file. Of several with the same fingerprint, it is the first.
#[derive(Clone, Copy)]
struct Sighting {
    fingerprint: u64,
    file: usize,
    /// `None` if there was no room for it.
    flow: Option<FlowId>,
    time: Time,
    acknowledgment: Option<u32>,
    has_timestamp: bool,
    /// The first bytes of its data.
    data: Option<[u8; 16]>,
}

/// A segment that is in two files.
#[derive(Clone, Copy)]
pub(super) struct Match {
    pub flows: [Option<FlowId>; 2],
    /// By the clock of each file.
    pub times: [Time; 2],
    /// Whether it has a TCP timestamp, which tells it from its retransmissions.
    pub has_timestamp: bool,
}

pub(super) struct Samples {
    /// The size of the sample of one file.
    size: usize,
    /// The sample of the file that is being read.
    current: BTreeMap<u64, Sighting>,
    /// The last file that had each fingerprint of the samples.
    last_file: HashMap<u64, usize>,
    /// The samples of the earlier files, and their copies.
    sightings: Vec<Sighting>,
    copies: usize,
}

/// The segments that two files seem to have in common.
#[derive(Default)]
struct Overlap {
    matches: Vec<Match>,
    conflicts: usize,
    /// The first acknowledgment number of each flow, until one has had two.
    acknowledgments: HashMap<Option<FlowId>, u32>,
    has_progress: bool,
}

impl Samples {
    pub fn new(files: usize) -> Samples {
        Samples {
            size: (ALL_SAMPLES / files.max(1)).clamp(MIN_SAMPLE, MAX_SAMPLE),
            current: BTreeMap::new(),
            last_file: HashMap::default(),
            sightings: Vec::new(),
            copies: 0,
        }
    }

    pub fn add(
        &mut self,
        file: usize,
        flow: Option<FlowId>,
        segment: &Segment<'_>,
        time: Time,
        timestamp: Option<u32>,
    ) {
        let fingerprint = fingerprint(segment, timestamp);
        let sighting = || Sighting {
            fingerprint,
            file,
            flow,
            time,
            acknowledgment: segment.acknowledgment,
            has_timestamp: timestamp.is_some(),
            data: segment.payload.first_chunk().copied(),
        };
        if let Some(last) = self.last_file.get_mut(&fingerprint) {
            if std::mem::replace(last, file) != file && self.copies < MAX_COPIES {
                self.copies += 1;
                self.sightings.push(sighting());
            }
        } else if self.current.len() < self.size
            || self.current.last_key_value().is_some_and(|(highest, _)| fingerprint < *highest)
        {
            self.current.entry(fingerprint).or_insert_with(sighting);
            if self.current.len() > self.size {
                self.current.pop_last();
            }
        }
    }

    pub fn end_file(&mut self) {
        for sighting in std::mem::take(&mut self.current).into_values() {
            self.last_file.insert(sighting.fingerprint, sighting.file);
            self.sightings.push(sighting);
        }
    }

    /// The pairs of files that have the same traffic, the lower index first, each with its common segments.
    pub fn matches(mut self, files: &[SurveyedFile]) -> BTreeMap<[usize; 2], Vec<Match>> {
        self.sightings.sort_unstable_by_key(|sighting| (sighting.fingerprint, sighting.file));
        let mut overlaps: BTreeMap<[usize; 2], Overlap> = BTreeMap::new();
        for copies in self.sightings.chunk_by(|one, other| one.fingerprint == other.fingerprint) {
            for (index, first) in copies.iter().enumerate().take(MAX_COMPARED) {
                for second in &copies[index + 1..] {
                    overlaps.entry([first.file, second.file]).or_default().add(first, second);
                }
            }
        }
        overlaps.retain(|[one, other], overlap| {
            overlap.is_real(files[*one].segments.min(files[*other].segments))
        });
        overlaps.into_iter().map(|(pair, overlap)| (pair, overlap.matches)).collect()
    }
}

impl Overlap {
    fn add(&mut self, first: &Sighting, second: &Sighting) {
        if first.data.zip(second.data).is_some_and(|(one, other)| one != other) {
            self.conflicts += 1;
            return;
        }
        self.matches.push(Match {
            flows: [first.flow, second.flow],
            times: [first.time, second.time],
            has_timestamp: first.has_timestamp,
        });
        if !self.has_progress
            && let Some(number) = first.acknowledgment
        {
            self.has_progress = *self.acknowledgments.entry(first.flow).or_insert(number) != number;
        }
    }

    /// Whether the files have the same traffic. `segments` is the number in the smaller one.
    ///
    /// Without timestamps, the next file of a host can repeat segments as retransmissions or keepalives. But its
    /// acknowledgments never go back, so it repeats only one acknowledgment number of each flow.
    fn is_real(&self, segments: usize) -> bool {
        let count = self.matches.len();
        let is_enough = count >= MIN_MATCHES || count > segments / 2;
        let is_no_repetition = self.has_progress || self.matches.iter().any(|found| found.has_timestamp);
        is_enough && is_no_repetition && self.conflicts * MATCHES_PER_CONFLICT <= count
    }
}

/// A hash of what stays the same on the way. Segmentation offload changes the length, and NAT the addresses. Without a
/// timestamp the addresses are needed, since made-up captures have the same sequence numbers on all connections.
fn fingerprint(segment: &Segment<'_>, timestamp: Option<u32>) -> u64 {
    let numbers = (segment.sequence, segment.acknowledgment, segment.length > 0, segment.syn, segment.rst);
    let hasher = FixedState::default();
    match timestamp {
        Some(timestamp) => hasher.hash_one((numbers, timestamp)),
        None => hasher.hash_one((numbers, segment.source, segment.destination)),
    }
}
