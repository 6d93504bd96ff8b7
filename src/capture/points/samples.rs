//! Finds segments that are in two files.
//!
//! The sample of a file is its segments with the lowest fingerprints, which are spread evenly over its time and its
//! connections. Every segment of the later files is looked up in it, so a short capture is found in a long one. The
//! first segments of connections are added to the sample, so that short connections are found too.
//!
//! Devices on the way rewrite parts of a segment, so there are three fingerprints. None has the length, which
//! segmentation offload changes.
//!
//! | Fingerprint | Hash of | Survives |
//! |---|---|---|
//! | `exact` | sequence numbers, and the TCP timestamp or else the endpoints | NAT, with timestamps |
//! | `numbers` | sequence numbers of a segment without a timestamp | NAT |
//! | `data` | first bytes, and the TCP timestamp or else the endpoints | randomized sequence numbers |

use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hash};

use foldhash::HashMap;
use foldhash::quality::FixedState;

use super::flows::{FlowId, FlowTable, Shifts};
use super::survey::{SurveyedFile, are_simultaneous};
use crate::capture::tcp::SeqNumber;
use crate::capture::{Segment, Time};

/// The size of the samples of all files, and the minimum for that of one file.
const ALL_SAMPLES: usize = 128 << 10;
const MIN_SAMPLE: usize = 64;
/// With fewer files than this, the sample of each grows no further.
const FULL_SAMPLES: usize = 8;
/// The size of all samples for each of the two fingerprints that few networks need.
const FALLBACK_SAMPLES: usize = 32 << 10;
/// The maximum number of first segments of connections in the samples of one fingerprint.
const MAX_PINNED: usize = 16 << 10;
/// The number of files with which a file is compared for one segment. More only have it if one is given many times.
const MAX_COMPARED: usize = 4;
/// Fewer common segments can be packets that a bridge has shown twice, just when the file was rotated.
const MIN_MATCHES: usize = 8;
/// Two files that have different data in one of this many common segments are different traffic.
const MATCHES_PER_CONFLICT: usize = 50;
/// A lower sequence number or shift is not random. Made-up captures have the same low numbers on all connections.
const MIN_RANDOM: u32 = 1 << 20;
/// The number of hashed bytes. They include a correlation id, and a snap length of 96 keeps them.
const HASHED: usize = 24;
/// A client that reuses a port can repeat the first messages of its earlier connection, but not this many.
const LONG_RUN: usize = 32;

/// A segment with what the survey knows about it.
pub(super) struct SurveyedSegment<'s> {
    pub segment: &'s Segment<'s>,
    pub file: usize,
    /// `None` if there was no room for it.
    pub flow: Option<FlowId>,
    pub time: Time,
    pub timestamp: Option<u32>,
    pub is_first_data: bool,
}

/// A segment in a file. Of several with the same fingerprint, it is the first.
#[derive(Clone, Copy)]
struct Sighting {
    fingerprint: u64,
    file: usize,
    flow: Option<FlowId>,
    time: Time,
    sequence: SeqNumber,
    acknowledgment: Option<SeqNumber>,
    has_timestamp: bool,
    /// Whether the file has the fingerprint on another flow too, or at another place in this one.
    is_ambiguous: bool,
    /// The first bytes of its data.
    data: Option<[u8; 16]>,
}

/// A segment that is in two files.
#[derive(Clone, Copy)]
pub(super) struct Match {
    pub flows: [Option<FlowId>; 2],
    /// From the numbers of the first flow to those of the second.
    pub shifts: Shifts,
    /// By the clock of each file.
    pub times: [Time; 2],
    /// Whether it has a TCP timestamp, which tells it from its retransmissions.
    pub has_timestamp: bool,
}

/// The common segments of each pair of files or points, the lower index first.
pub(super) type Matches = BTreeMap<[usize; 2], Vec<Match>>;

#[derive(Default)]
pub(super) struct FileMatches {
    /// Those of files that have the same traffic.
    pub proven: Matches,
    /// Those that are too few to show that by themselves.
    pub sparse: Matches,
}

pub(super) struct Samples {
    exact: Sample,
    numbers: Sample,
    data: Sample,
}

/// The samples of all files for one kind of fingerprint.
struct Sample {
    /// The size of the sample of one file.
    size: usize,
    /// The sample of the file that is being read.
    current: BTreeMap<u64, Sighting>,
    /// The index of the last sighting of each fingerprint.
    last: HashMap<u64, usize>,
    /// The samples of the earlier files, and their copies.
    sightings: Vec<Sighting>,
    room_for_copies: usize,
    room_for_pinned: usize,
}

/// The segments that two files seem to have in common.
#[derive(Default)]
struct Overlap {
    matches: Vec<Match>,
    conflicts: usize,
    /// The first acknowledgment number of each flow, until one has had two.
    acknowledgments: HashMap<Option<FlowId>, SeqNumber>,
    has_progress: bool,
}

impl Samples {
    pub fn new(files: usize) -> Samples {
        Samples {
            exact: Sample::new(ALL_SAMPLES, files),
            numbers: Sample::new(FALLBACK_SAMPLES, files),
            data: Sample::new(FALLBACK_SAMPLES, files),
        }
    }

    pub fn add(&mut self, seen: &SurveyedSegment<'_>) {
        let segment = seen.segment;
        let numbers =
            (segment.sequence, segment.acknowledgment, segment.length > 0, segment.syn, segment.rst);
        let sender = seen.timestamp.map_or_else(|| hash((segment.source, segment.destination)), u64::from);
        let is_opening = segment.syn && segment.acknowledgment.is_none();
        self.exact.add(hash((numbers, sender)), seen, is_opening);
        if seen.timestamp.is_none() && segment.sequence.0 >= MIN_RANDOM {
            self.numbers.add(hash(numbers), seen, is_opening);
        }
        if !segment.payload.is_empty() {
            let bytes = &segment.payload[..segment.payload.len().min(HASHED)];
            self.data.add(hash((bytes, sender)), seen, seen.is_first_data);
        }
    }

    pub fn end_file(&mut self) {
        for sample in [&mut self.exact, &mut self.numbers, &mut self.data] {
            for sighting in std::mem::take(&mut sample.current).into_values() {
                sample.keep(sighting);
            }
        }
    }

    pub fn matches(mut self, files: &[SurveyedFile], flows: &FlowTable) -> FileMatches {
        let ends = |sighting: &Sighting| sighting.flow.map(|id| flows.get(id).ends());
        let translated =
            self.numbers.pairs().filter(|pair| is_unique(*pair) && ends(pair[0]) != ends(pair[1]));
        let shifted = confirm_shifts(self.data.pairs(), files);
        let mut overlaps: BTreeMap<[usize; 2], Overlap> = BTreeMap::new();
        for [first, second] in self.exact.pairs().chain(translated).chain(shifted) {
            overlaps.entry([first.file, second.file]).or_default().add(first, second);
        }
        let mut found = FileMatches::default();
        for (pair @ [one, other], overlap) in overlaps {
            if overlap.is_real(files[one].segments.min(files[other].segments)) {
                found.proven.insert(pair, overlap.matches);
            } else if overlap.conflicts == 0 {
                found.sparse.insert(pair, overlap.matches);
            }
        }
        found
    }
}

impl Sample {
    fn new(total: usize, files: usize) -> Sample {
        Sample {
            size: (total / files.max(1)).clamp(MIN_SAMPLE, total / FULL_SAMPLES),
            current: BTreeMap::new(),
            last: HashMap::default(),
            sightings: Vec::new(),
            room_for_copies: 2 * total,
            room_for_pinned: MAX_PINNED,
        }
    }

    /// Adds a segment. One that `is_pinned` is kept whatever its fingerprint.
    fn add(&mut self, fingerprint: u64, seen: &SurveyedSegment<'_>, is_pinned: bool) {
        let sighting = || Sighting {
            fingerprint,
            file: seen.file,
            flow: seen.flow,
            time: seen.time,
            sequence: seen.segment.sequence,
            acknowledgment: seen.segment.acknowledgment,
            has_timestamp: seen.timestamp.is_some(),
            is_ambiguous: false,
            data: seen.segment.payload.first_chunk().copied(),
        };
        let compare = |first: &mut Sighting| {
            first.is_ambiguous |= first.flow != seen.flow || first.sequence != seen.segment.sequence;
        };
        if let Some(&last) = self.last.get(&fingerprint) {
            if self.sightings[last].file == seen.file {
                compare(&mut self.sightings[last]);
            } else if self.room_for_copies > 0 {
                self.room_for_copies -= 1;
                self.keep(sighting());
            }
        } else if is_pinned && self.room_for_pinned > 0 && !self.current.contains_key(&fingerprint) {
            self.room_for_pinned -= 1;
            self.keep(sighting());
        } else if self.current.len() < self.size
            || self.current.last_key_value().is_some_and(|(highest, _)| fingerprint <= *highest)
        {
            self.current.entry(fingerprint).and_modify(compare).or_insert_with(sighting);
            if self.current.len() > self.size {
                self.current.pop_last();
            }
        }
    }

    fn keep(&mut self, sighting: Sighting) {
        self.last.insert(sighting.fingerprint, self.sightings.len());
        self.sightings.push(sighting);
    }

    /// The sightings with the same fingerprint in two files, the lower index first. Nothing can be added afterwards.
    fn pairs(&mut self) -> impl Iterator<Item = [&Sighting; 2]> {
        self.sightings.sort_unstable_by_key(|sighting| (sighting.fingerprint, sighting.file));
        self.sightings.chunk_by(|one, other| one.fingerprint == other.fingerprint).flat_map(|copies| {
            let firsts = copies.iter().enumerate().take(MAX_COMPARED);
            firsts
                .flat_map(move |(index, first)| copies[index + 1..].iter().map(move |second| [first, second]))
        })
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
            shifts: shifts([first, second]),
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

/// Keeps the pairs with equal data whose connections have the same random shifts in both directions. Equal data alone
/// is common: a broker sends the same records to each consumer.
fn confirm_shifts<'s>(
    pairs: impl Iterator<Item = [&'s Sighting; 2]>,
    files: &[SurveyedFile],
) -> Vec<[&'s Sighting; 2]> {
    let mut groups: BTreeMap<([FlowId; 2], Shifts), Vec<[&Sighting; 2]>> = BTreeMap::new();
    for pair in pairs.filter(|pair| is_unique(*pair)) {
        let shifts = shifts(pair);
        if let [Some(one), Some(other)] = pair.map(|sighting| sighting.flow)
            && shifts.iter().any(|shift| shift.cast_signed().unsigned_abs() >= MIN_RANDOM)
        {
            groups.entry(([one, other], shifts)).or_default().push(pair);
        }
    }
    let mut confirmed = Vec::new();
    for (&(flows, [own, reverse]), pairs) in &groups {
        let Some(replies) = groups.get(&(flows.map(FlowId::reverse), [reverse, own])) else { continue };
        let [first, second] = pairs[0];
        if first.has_timestamp
            || pairs.len() + replies.len() >= LONG_RUN
            || are_simultaneous([&files[first.file], &files[second.file]])
        {
            confirmed.extend_from_slice(pairs);
        }
    }
    confirmed
}

fn is_unique([first, second]: [&Sighting; 2]) -> bool {
    !first.is_ambiguous && !second.is_ambiguous
}

fn shifts([first, second]: [&Sighting; 2]) -> Shifts {
    let reverse = first.acknowledgment.zip(second.acknowledgment).map_or(0, |(from, to)| to.steps_from(from));
    [second.sequence.steps_from(first.sequence), reverse]
}

fn hash(value: impl Hash) -> u64 {
    FixedState::default().hash_one(value)
}
