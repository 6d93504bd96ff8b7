//! The times between files that no capture covers.
//!
//! A capture tool can also rotate its file while the network is silent. A connection that continues in the next file
//! tells the two apart, since its sequence numbers show whether anything is missing.

use std::collections::{BTreeSet, VecDeque};

use super::clock::Clock;
use super::rotation::MAX_PAUSE;
use super::survey::Survey;
use crate::capture::{Period, Time};

/// When each file was recorded, by its own clock.
#[derive(Default)]
pub(in crate::capture) struct FileTimes {
    times: Vec<Option<Period>>,
    /// The pairs of files in which a connection of the first continues in the second.
    continued: BTreeSet<[usize; 2]>,
}

impl FileTimes {
    pub fn of(survey: &Survey) -> FileTimes {
        let flows = &survey.flows;
        let mut continued = BTreeSet::new();
        for group in flows.with_same_ends() {
            for pair in group.windows(2) {
                let is_reopened = pair[1].both().iter().any(|id| flows.get(*id).has_opened);
                if !is_reopened {
                    continued.insert([flows.get(pair[0]).file, flows.get(pair[1]).file]);
                }
            }
        }
        FileTimes { times: survey.files.iter().map(|file| file.times).collect(), continued }
    }

    /// The uncovered times, in order. `clocks` is empty if no file needs a correction.
    pub fn interruptions(&self, clocks: &[Clock]) -> VecDeque<Period> {
        let times = |file: usize| {
            let own = self.times[file]?;
            Some(clocks.get(file).map_or(own, |clock| clock.correct_period(own)))
        };
        let bridges = self.continued.iter().filter_map(|[one, next]| Some(times(*one)?.hull(times(*next)?)));
        let mut covered = Vec::from_iter((0..self.times.len()).filter_map(times).chain(bridges));
        covered.sort_unstable_by_key(|period| period.start);
        let mut interruptions = VecDeque::new();
        let mut covered_until: Option<Time> = None;
        for period in covered {
            if let Some(end) = covered_until
                && period.start > end + MAX_PAUSE
            {
                interruptions.push_back(Period::new(end, period.start));
            }
            covered_until = covered_until.max(Some(period.end));
        }
        interruptions
    }
}
