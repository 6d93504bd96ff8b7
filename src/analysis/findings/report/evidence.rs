//! Evidence: how often something happened, when, and in which messages.

use std::time::SystemTime;

use crate::analysis::events::Stamp;
use crate::analysis::intervals::Periods;
use crate::capture::{Duration, Period, Time};

/// The maximum number of messages that evidence names as examples. All are counted.
const MAX_MESSAGES: usize = 3;

/// The evidence for a finding.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Evidence {
    /// The number of times that it happened.
    pub count: u64,
    /// The numbers of the first messages that show it.
    pub messages: Vec<u64>,
    /// The times of the first and of the last one, if they are known.
    pub(crate) times: Option<Period>,
    /// The times in which it lasted, if those are not just `times`: it can have paused, or have been a wait.
    pub(crate) occurrences: Option<Box<Periods>>,
    /// Whether a message that was counted has the content that the filter selects, even if it is not among the first.
    pub(crate) matches_content: bool,
}

impl Evidence {
    /// The times of the first and of the last occurrence, if the input has times.
    pub fn period(&self) -> Option<(SystemTime, SystemTime)> {
        let convert = |time: Time| {
            let since_epoch = std::time::Duration::from_nanos(time.0.try_into().ok()?);
            SystemTime::UNIX_EPOCH.checked_add(since_epoch)
        };
        self.times.and_then(|times| convert(times.start).zip(convert(times.end)))
    }

    /// The evidence of one message.
    pub(in crate::analysis) fn of(message: Stamp) -> Evidence {
        let mut evidence = Evidence::default();
        evidence.add(message);
        evidence
    }

    /// Adds a message.
    pub(in crate::analysis) fn add(&mut self, message: Stamp) {
        self.cite(message.number);
        self.matches_content |= message.matches_content;
        self.add_time(message.time);
    }

    /// Names a message without counting it.
    pub(in crate::analysis) fn cite(&mut self, number: u64) {
        if self.messages.len() < MAX_MESSAGES
            && let Err(place) = self.messages.binary_search(&number)
        {
            self.messages.insert(place, number);
        }
    }

    /// Adds something that is not in a message.
    pub(in crate::analysis) fn add_time(&mut self, time: Option<Time>) {
        self.count += 1;
        self.extend_to(time);
        if let Some(occurrences) = &mut self.occurrences {
            occurrences.add(time);
        }
    }

    /// Adds a message as an event. Unlike a condition, it does not last until the next one.
    pub(in crate::analysis) fn add_occurrence(&mut self, message: Stamp) {
        self.add(message);
        self.lasted(message.time, message.time);
    }

    /// States the time in which what was just added has lasted, such as a wait from its request to its end. Evidence that
    /// gets this for each occurrence knows the pauses between them.
    pub(in crate::analysis) fn lasted(
        &mut self,
        start: impl Into<Option<Time>>,
        end: impl Into<Option<Time>>,
    ) {
        let Some((start, times)) = start.into().zip(self.times) else { return };
        let occurrences = self.occurrences.get_or_insert_with(|| periods_of([times]));
        occurrences.add_period(Period::new(start, end.into().unwrap_or(start)));
    }

    /// Adds the times of other episodes, without counting them.
    pub(in crate::analysis) fn recurred(&mut self, episodes: impl IntoIterator<Item = Evidence>) {
        for Period { start, end } in episodes.into_iter().flat_map(|evidence| evidence.stretches()) {
            self.lasted(start, end);
        }
    }

    /// The times in which it lasted, in order. Empty if it has no times.
    pub(in crate::analysis) fn stretches(&self) -> Vec<Period> {
        let Some(times) = self.times else { return Vec::new() };
        let known = Vec::from_iter(self.occurrences.iter().flat_map(|occurrences| occurrences.iter()));
        match known.iter().copied().reduce(Period::hull) {
            Some(hull) if hull.hull(times) == hull => known,
            // A rule has extended the times, so it is a condition.
            Some(hull) => vec![hull.hull(times)],
            None => vec![times],
        }
    }

    /// Includes a time without counting it.
    pub(in crate::analysis) fn extend_to(&mut self, time: Option<Time>) {
        Period::extend(&mut self.times, time);
    }

    /// Includes periods without counting them.
    pub(in crate::analysis) fn extend_over(&mut self, periods: impl IntoIterator<Item = Period>) {
        self.times = self.times.into_iter().chain(periods).reduce(Period::hull);
    }

    /// Leaves out the times outside of some episodes, unless none would remain. The count stays.
    pub(in crate::analysis) fn narrow_to(&mut self, episodes: &[Period]) {
        let mut kept = Vec::new();
        for stretch in self.stretches() {
            let touched = episodes.iter().filter(|episode| episode.overlaps(stretch));
            kept.extend(touched.map(|episode| episode.intersection(stretch)));
        }
        if let Some((times, hull)) = self.times.zip(kept.iter().copied().reduce(Period::hull))
            && times.overlaps(hull)
        {
            self.times = Some(times.intersection(hull));
            self.occurrences = Some(periods_of(kept));
        }
    }

    /// Adds the evidence of a later time.
    pub(in crate::analysis) fn merge(&mut self, later: &Evidence) {
        if self.times.is_none() {
            self.occurrences.clone_from(&later.occurrences);
        } else {
            self.occurrences = Some(periods_of(self.stretches().into_iter().chain(later.stretches())));
        }
        self.count += later.count;
        self.matches_content |= later.matches_content;
        later.messages.iter().for_each(|number| self.cite(*number));
        self.extend_over(later.times);
    }

    pub(in crate::analysis) fn first(&self) -> Option<Time> {
        self.times.map(|times| times.start)
    }

    pub(in crate::analysis) fn last(&self) -> Option<Time> {
        self.times.map(|times| times.end)
    }

    /// The time for which it is known to have lasted: from the first to the last one that has a time.
    pub(in crate::analysis) fn duration(&self) -> Duration {
        self.times.map_or(Duration::ZERO, Period::duration)
    }

    /// The number of times per second. 0 if the duration is not known.
    pub(in crate::analysis) fn rate(&self) -> f64 {
        let seconds = self.duration().as_secs_f64();
        if seconds > 0.0 { self.count as f64 / seconds } else { 0.0 }
    }
}

fn periods_of(stretches: impl IntoIterator<Item = Period>) -> Box<Periods> {
    let mut periods = Box::<Periods>::default();
    stretches.into_iter().for_each(|stretch| periods.add_period(stretch));
    periods
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_need_a_duration() {
        let mut evidence = Evidence::default();
        evidence.add_time(Some(Time(0)));
        assert_eq!((evidence.rate(), evidence.duration()), (0.0, Duration::ZERO));
        evidence.add_time(Some(Time(500_000_000)));
        assert_eq!(evidence.rate(), 4.0);
    }

    #[test]
    fn another_episode_adds_its_time_but_not_the_pause_or_a_count() {
        let period = |start, end| {
            Period::new(Time(0) + Duration::from_secs(start), Time(0) + Duration::from_secs(end))
        };
        let episode = |times| Evidence { count: 2, times: Some(times), ..Evidence::default() };
        let mut worst = episode(period(10, 30));
        worst.recurred([episode(period(60, 65))]);
        assert_eq!(worst.stretches(), [period(10, 30), period(60, 65)]);
        assert_eq!((worst.count, worst.times), (2, Some(period(10, 30))));
    }
}
