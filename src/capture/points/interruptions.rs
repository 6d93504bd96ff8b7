//! The times between files that no capture covers.
//!
//! A capture tool can also rotate its file while the network is silent. A connection that continues in the next file
//! tells the two apart, since its sequence numbers show whether anything is missing.

use std::collections::{BTreeMap, VecDeque};

use super::clock::Clock;
use super::flows::FlowId;
use super::rotation::MAX_PAUSE;
use super::survey::Survey;
use crate::capture::{Period, Time};

/// When each file was recorded, by its own clock.
#[derive(Default)]
pub(in crate::capture) struct FileTimes {
    times: Vec<Option<Period>>,
    /// The pairs of files in which a connection of the first continues in the second, and whether any such
    /// connection lacks data between them.
    continued: BTreeMap<[usize; 2], bool>,
}

impl FileTimes {
    pub fn of(survey: &Survey) -> FileTimes {
        let flows = &survey.flows;
        let skips_data = |(earlier, later): (FlowId, FlowId)| {
            let extents = flows.get(earlier).extent.as_ref().zip(flows.get(later).extent.as_ref());
            extents.is_some_and(|(earlier, later)| later.skips_data_after(earlier))
        };
        let mut continued = BTreeMap::new();
        for group in flows.with_same_ends() {
            for pair in group.windows(2) {
                let is_reopened = pair[1].both().iter().any(|id| flows.get(*id).has_opened);
                if !is_reopened {
                    let files = [flows.get(pair[0]).file, flows.get(pair[1]).file];
                    *continued.entry(files).or_default() |=
                        pair[0].both().into_iter().zip(pair[1].both()).any(skips_data);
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
        let mut bridges = Vec::new();
        let mut with_traffic = Vec::new();
        for (&[one, next], &lacks_data) in &self.continued {
            let Some((one, next)) = times(one).zip(times(next)) else { continue };
            bridges.push(one.hull(next));
            if lacks_data {
                with_traffic.push(Period { start: one.end, end: next.start });
            }
        }
        let is_interruption = |pause: &Period| {
            let spans = |bridge: &Period| bridge.contains(pause.start) && bridge.contains(pause.end);
            with_traffic.contains(pause) || pause.duration() > MAX_PAUSE && !bridges.iter().any(spans)
        };
        pauses((0..self.times.len()).filter_map(times).collect())
            .into_iter()
            .filter(is_interruption)
            .collect()
    }
}

/// The times between some periods, in order.
fn pauses(mut covered: Vec<Period>) -> Vec<Period> {
    covered.sort_unstable_by_key(|period| period.start);
    let mut pauses = Vec::new();
    let mut covered_until: Option<Time> = None;
    for period in covered {
        if let Some(end) = covered_until
            && period.start > end
        {
            pauses.push(Period::new(end, period.start));
        }
        covered_until = covered_until.max(Some(period.end));
    }
    pauses
}
