//! The part of a flow that one file has.
//!
//! A file stands for all segments of the flow while it was recorded, including those that never reached its host.
//! Times are too vague where it begins and ends, so sequence numbers decide there. They also do if segmentation offload
//! has cut the same bytes into different segments.

use super::Clock;
use crate::capture::tcp::SeqNumber;
use crate::capture::{Duration, Period, SECOND, Segment, Time};

/// The time by which the copies of a segment can differ after the clocks are corrected.
pub(super) const MARGIN: Duration = SECOND;
/// A sequence number that is further from another belongs to another connection with the same ports.
const MAX_DISTANCE: u32 = 64 << 20;
/// The number of gaps that are searched for a segment.
const SEARCHED_GAPS: usize = 1024;

/// Whether a file has a segment. Of the answers of several files, the greatest holds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Presence {
    /// The file was not being recorded.
    Unwatched,
    /// It was, but it lacks the segment.
    Missed,
    Present,
}

pub(super) struct Extent {
    /// The times of the file's segments of this flow.
    pub times: Period,
    longest_pause: Period,
    sequences: Bounds,
    acknowledgments: Bounds,
    /// The sequence number of the last SYN.
    pub initial: Option<SeqNumber>,
    pub has_reset: bool,
    pub has_data: bool,
    /// The data that never appears, in order.
    gaps: Vec<MissingData>,
}

/// The lowest and the highest of numbers that wrap around.
#[derive(Default)]
struct Bounds {
    lowest: Option<SeqNumber>,
    highest: Option<SeqNumber>,
}

#[derive(Clone, Copy)]
struct MissingData {
    start: SeqNumber,
    end: SeqNumber,
    /// The times of the segments before and after it.
    times: Period,
}

impl Extent {
    pub fn new(time: Time) -> Extent {
        Extent {
            times: Period::at(time),
            longest_pause: Period::at(time),
            sequences: Bounds::default(),
            acknowledgments: Bounds::default(),
            initial: None,
            has_reset: false,
            has_data: false,
            gaps: Vec::new(),
        }
    }

    /// Adds a segment of the file. `room` is the number of gaps that can still be kept.
    pub fn add(&mut self, segment: &Segment<'_>, time: Time, room: &mut usize) {
        let previous = self.times.end;
        self.times.end = previous.max(time);
        if time - previous > self.longest_pause.duration() {
            self.longest_pause = Period::new(previous, time);
        }
        if segment.rst {
            self.has_reset = true;
            return;
        }
        self.has_data |= segment.length > 0;
        if segment.syn && self.initial.replace(segment.sequence) != Some(segment.sequence) {
            self.sequences.highest = None;
            self.acknowledgments.highest = None;
        }
        match self.sequences.highest {
            Some(next) if is_ahead(segment.sequence, next) && *room > 0 => {
                *room -= 1;
                let times = Period::new(previous, self.times.end);
                self.gaps.push(MissingData { start: next, end: segment.sequence, times });
            }
            Some(next) if is_ahead(next, segment.sequence) => self.fill(segment, room),
            _ => {}
        }
        let is_early = time <= self.times.start + MARGIN;
        self.sequences.add(segment.sequence, segment.end(), is_early);
        if let Some(number) = segment.acknowledgment {
            self.acknowledgments.add(number, number, is_early);
        }
    }

    /// Whether it is known to have no segment in a period.
    pub fn is_silent_in(&self, period: Period) -> bool {
        !self.times.overlaps(period)
            || self.longest_pause.contains(period.start) && self.longest_pause.contains(period.end)
    }

    pub fn has_gaps(&self) -> bool {
        !self.gaps.is_empty()
    }

    /// Whether it has the SYN of a new connection with the ports of an earlier extent.
    pub fn reopens(&self, earlier: &Extent) -> bool {
        self.initial.is_some() && self.initial != earlier.initial
    }

    /// Whether data was sent between an earlier extent of the same flow and this one.
    pub fn skips_data_after(&self, earlier: &Extent) -> bool {
        self.sequences.lowest.zip(earlier.sequences.highest).is_some_and(|(start, end)| start > end)
    }

    /// Whether the sequence numbers of two extents can be those of one connection.
    pub fn is_near(&self, other: &Extent) -> bool {
        self.sequences.reaches(&other.sequences) || other.sequences.reaches(&self.sequences)
    }

    /// Corrects its times.
    pub fn correct(&mut self, clock: Clock) {
        self.times = clock.correct_period(self.times);
        self.longest_pause = clock.correct_period(self.longest_pause);
        for gap in &mut self.gaps {
            gap.times = clock.correct_period(gap.times);
        }
    }

    /// Whether it has a segment of another file. `recorded` is the period of its own file.
    pub fn presence(&self, segment: &Segment<'_>, time: Time, recorded: Period) -> Presence {
        if time < recorded.start - MARGIN || time > recorded.end + MARGIN {
            return Presence::Unwatched;
        }
        let is_before = time <= self.times.start + MARGIN && self.begins_after(segment);
        let is_after = time >= recorded.end - MARGIN && self.ends_before(segment);
        if !is_before && !is_after && !self.lacks_data(segment, time) {
            Presence::Present
        } else if recorded.contains(time) {
            Presence::Missed
        } else {
            Presence::Unwatched
        }
    }

    fn begins_after(&self, segment: &Segment<'_>) -> bool {
        !segment.rst
            && (self.sequences.is_above(segment.sequence)
                || segment.acknowledgment.is_some_and(|number| self.acknowledgments.is_above(number)))
    }

    fn ends_before(&self, segment: &Segment<'_>) -> bool {
        if segment.rst {
            return !self.has_reset;
        }
        self.sequences.is_below(segment.end())
            || segment.acknowledgment.is_some_and(|number| self.acknowledgments.is_below(number))
    }

    fn lacks_data(&self, segment: &Segment<'_>, time: Time) -> bool {
        let first = self.gaps.partition_point(|gap| gap.times.end + MARGIN < time);
        let near = self.gaps[first..].iter().take_while(|gap| gap.times.start - MARGIN <= time);
        near.take(SEARCHED_GAPS).any(|gap| gap.overlaps(segment))
    }

    /// Removes the data of a retransmitted or reordered segment from the gaps.
    fn fill(&mut self, segment: &Segment<'_>, room: &mut usize) {
        for index in (0..self.gaps.len()).rev().take(SEARCHED_GAPS) {
            let gap = self.gaps[index];
            if !gap.overlaps(segment) {
                continue;
            }
            self.gaps.remove(index);
            *room += 1;
            let after = MissingData { start: segment.end(), ..gap };
            let before = MissingData { end: segment.sequence, ..gap };
            for rest in [after, before] {
                if is_ahead(rest.end, rest.start) && *room > 0 {
                    *room -= 1;
                    self.gaps.insert(index, rest);
                }
            }
        }
    }
}

impl Bounds {
    /// Adds a range of numbers. Only early ones can be the lowest; later ones have wrapped around.
    fn add(&mut self, start: SeqNumber, end: SeqNumber, is_early: bool) {
        if self.lowest.is_none() || is_early && self.is_above(start) {
            self.lowest = Some(start);
        }
        if self.highest.is_none_or(|highest| end > highest) {
            self.highest = Some(end);
        }
    }

    /// Whether other numbers begin among these or soon after. Without any numbers, nothing speaks against it.
    fn reaches(&self, other: &Bounds) -> bool {
        let (Some(lowest), Some(highest), Some(start)) = (self.lowest, self.highest, other.lowest) else {
            return true;
        };
        start.steps_from(lowest) <= highest.steps_from(lowest).saturating_add(MAX_DISTANCE)
    }

    fn is_above(&self, number: SeqNumber) -> bool {
        self.lowest.is_none_or(|lowest| is_ahead(lowest, number))
    }

    fn is_below(&self, number: SeqNumber) -> bool {
        self.highest.is_none_or(|highest| is_ahead(number, highest))
    }
}

impl MissingData {
    fn overlaps(&self, segment: &Segment<'_>) -> bool {
        let end = segment.end();
        end != segment.sequence && is_ahead(end, self.start) && is_ahead(self.end, segment.sequence)
    }
}

fn is_ahead(number: SeqNumber, of: SeqNumber) -> bool {
    (1..=MAX_DISTANCE).contains(&number.steps_from(of))
}
