//! Captures of the same traffic from several capture points, such as a client's host and a broker's.
//!
//! Each point has its own clock, and its own files. Before they are merged, the files are read once:
//!
//! | Module | Question |
//! |---|---|
//! | `survey` | Which flows does each file have? |
//! | `samples` | Which segments are in two files? |
//! | `rotation` | Which files come from the same point? |
//! | `clock` | How far is the clock of one point ahead of another's? |
//! | `joins` | Which connections belong together without a common segment, and which must stay apart? |
//! | `interruptions` | Which times between the files does none of them cover? |
//! | `plan` | Which point is preferred for each flow? |
//!
//! If no files have segments in common, that is all. Otherwise a [`Comparison`] sees each segment of the merged files:
//!
//! | Module | Question |
//! |---|---|
//! | `extent` | Does a preferred point have this segment too? |
//! | `transit` | Did it get from one point to the other, and how long did that take? |
//!
//! A connection is read from one point, since its latencies and retransmissions only make sense from one place. The
//! other points add what that one has not captured, translated to its addresses and sequence numbers.

mod clock;
mod extent;
mod flows;
mod interruptions;
mod joins;
mod note;
mod plan;
mod rotation;
mod samples;
mod survey;
mod transit;

pub(super) use clock::Clock;
pub(super) use interruptions::FileTimes;
pub use note::PointsNote;
pub(super) use plan::EarlyEnds;
pub(super) use survey::Survey;
pub use transit::{Crossing, Path};

use self::extent::Presence;
use self::flows::SurveyedFlow;
use self::plan::Plan;
use self::transit::Transit;
use super::Segment;

/// Chooses among the copies of each segment, and compares them.
pub(super) struct Comparison {
    plan: Plan,
    transit: Transit,
}

impl Comparison {
    /// Returns `None` if the files have nothing to do with each other.
    pub fn new(survey: Survey) -> Option<Comparison> {
        Some(Comparison { plan: Plan::new(survey)?, transit: Transit::default() })
    }

    /// The clock of each file.
    pub fn clocks(&self) -> Vec<Clock> {
        self.plan.point_of_file.iter().map(|point| self.plan.points[*point].clock).collect()
    }

    /// Takes the notes that precede the first packet.
    pub fn take_notes(&mut self) -> Vec<PointsNote> {
        std::mem::take(&mut self.plan.notes)
    }

    /// Returns a segment unless a preferred point has it. Its time is corrected already, and `timestamp` is that
    /// of its TCP option.
    pub fn select<'s>(
        &mut self,
        file: usize,
        segment: Segment<'s>,
        timestamp: Option<u32>,
    ) -> Option<Segment<'s>> {
        let flows = &self.plan.flows;
        let (Some(own), Some(time)) = (flows.find(file, &segment), segment.time) else {
            return Some(segment);
        };
        let SurveyedFlow { point, original, .. } = *flows.get(own);
        let connection = flows.get(original);
        if connection.is_ignored {
            return None;
        }
        // A point can have a packet before and after its own NAT. The session recognizes those by their addresses.
        let mut shown =
            flows.translate(&segment, own, if point == connection.point { own } else { original });
        if !connection.is_shared {
            return Some(shown);
        }
        self.transit.add(original, point, &shown, timestamp, &self.plan);
        match self.plan.presence_at_preferred(own, &segment, time) {
            Presence::Present => return None,
            Presence::Missed => shown.hop = Segment::OTHER_POINT,
            Presence::Unwatched => {
                let previous = self.plan.flows.get_mut(original).read_from.replace(point);
                if segment.rst && self.plan.is_reset_from_network(own, time) {
                    shown.hop = Segment::FROM_NETWORK;
                } else if previous.is_some_and(|previous| previous != point) {
                    shown.hop = Segment::NEW_POINT;
                }
            }
        }
        Some(shown)
    }

    /// The flows that were not recorded up to the last packet of all files.
    pub fn early_ends(&self) -> EarlyEnds {
        self.plan.early_ends()
    }

    /// The notes that follow the last packet.
    pub fn finish(self) -> Vec<PointsNote> {
        self.transit.finish(&self.plan).into_iter().map(|path| PointsNote::Path(Box::new(path))).collect()
    }
}
