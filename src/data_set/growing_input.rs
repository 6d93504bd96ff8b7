//! Whether an earlier input is the start of one that is being read. The earlier one is gone, so the new one is measured
//! at each point where an earlier one has ended.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use super::input_extent::{InputExtent, MessageMark, StartChecksum};
use super::manifest::Manifest;
use crate::query::rows::InputPiece;

/// The points at which the inputs of earlier exports end.
#[derive(Default)]
pub(super) struct EarlierEnds {
    /// The numbers of whole frames or batches.
    counts: HashSet<u64>,
    /// The last times of captures.
    times: BTreeSet<i64>,
}

impl EarlierEnds {
    pub fn of(exports: &[Manifest]) -> EarlierEnds {
        let extents =
            || exports.iter().flat_map(|export| export.input_extents.iter().chain([&export.extent]));
        EarlierEnds {
            counts: extents().filter_map(|extent| Some(extent.checksum?.messages)).collect(),
            times: extents().filter_map(InputExtent::last_time).collect(),
        }
    }
}

/// An input, or all inputs of a run, as far as it has been read.
#[derive(Default)]
pub(super) struct GrowingInput {
    pub extent: InputExtent,
    /// Its checksum at each earlier count.
    checksums: HashSet<StartChecksum>,
    /// The number of its messages up to each earlier time, since the one before.
    messages_until: BTreeMap<i64, u64>,
}

impl GrowingInput {
    pub fn add(&mut self, piece: InputPiece<'_>, mark: Option<MessageMark>, ends: &EarlierEnds) {
        self.extent.add(piece, mark);
        if let Some(mark) = mark {
            if let Some(end) = ends.times.range(mark.time..).next() {
                *self.messages_until.entry(*end).or_default() += 1;
            }
        } else if ends.counts.contains(&self.extent.running_checksum.messages) {
            self.checksums.insert(self.extent.running_checksum);
        }
    }

    /// Whether it is an earlier input again, which may have grown.
    pub fn starts_with(&self, earlier: &InputExtent) -> bool {
        if !self.extent.shares_start(earlier) || self.extent.messages < earlier.messages {
            return false;
        }
        match (earlier.last_time(), earlier.checksum) {
            // A capture has no checksum: later packets complete earlier messages, and change their order.
            (Some(end), _) => {
                self.extent.last_time().is_some_and(|own| own >= end)
                    && self.count_until(end) >= earlier.messages
            }
            (None, Some(checksum)) => checksum.messages == 0 || self.checksums.contains(&checksum),
            (None, None) => false,
        }
    }

    /// Whether it starts with an earlier input, and has no other messages among those.
    pub fn only_appends_to(&self, earlier: &InputExtent) -> bool {
        self.starts_with(earlier)
            && earlier.last_time().is_none_or(|end| self.count_until(end) == earlier.messages)
    }

    fn count_until(&self, end: i64) -> u64 {
        self.messages_until.range(..=end).map(|(_, count)| count).sum()
    }
}
