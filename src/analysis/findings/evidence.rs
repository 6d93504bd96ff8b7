//! Evidence: how often something happened, when, and in which messages.

use std::time::{Duration, SystemTime};

use crate::analysis::events::Stamp;
use crate::capture::Time;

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
    pub(crate) times: Option<[Time; 2]>,
}

impl Evidence {
    /// The times of the first and of the last occurrence, if the input has times.
    pub fn period(&self) -> Option<(SystemTime, SystemTime)> {
        let convert =
            |time: Time| SystemTime::UNIX_EPOCH.checked_add(Duration::from_nanos(time.0.try_into().ok()?));
        self.times.and_then(|[first, last]| convert(first).zip(convert(last)))
    }

    /// The evidence of one message.
    pub(super) fn of(message: Stamp) -> Evidence {
        let mut evidence = Evidence::default();
        evidence.add(message);
        evidence
    }

    /// Adds a message.
    pub(super) fn add(&mut self, message: Stamp) {
        self.cite(message.number);
        self.add_time(message.time);
    }

    /// Names a message without counting it.
    pub(super) fn cite(&mut self, number: u64) {
        if self.messages.len() < MAX_MESSAGES
            && let Err(place) = self.messages.binary_search(&number)
        {
            self.messages.insert(place, number);
        }
    }

    /// Adds something that is not in a message.
    pub(super) fn add_time(&mut self, time: Option<Time>) {
        self.count += 1;
        self.extend_to(time);
    }

    /// Includes a time without counting it.
    pub(super) fn extend_to(&mut self, time: Option<Time>) {
        if let Some(time) = time {
            let [first, last] = self.times.unwrap_or([time, time]);
            self.times = Some([first.min(time), last.max(time)]);
        }
    }

    /// Adds the evidence of a later time.
    pub(super) fn merge(&mut self, later: &Evidence) {
        self.count += later.count;
        later.messages.iter().for_each(|number| self.cite(*number));
        later.times.into_iter().flatten().for_each(|time| self.extend_to(Some(time)));
    }

    pub(super) fn first(&self) -> Option<Time> {
        self.times.map(|[first, _]| first)
    }

    pub(super) fn last(&self) -> Option<Time> {
        self.times.map(|[_, last]| last)
    }

    /// The time between the first and the last one, in nanoseconds.
    pub(super) fn duration(&self) -> i64 {
        self.times.map_or(0, |[first, last]| last.0.saturating_sub(first.0))
    }

    /// The number of times per second. 0 if the duration is not known.
    pub(super) fn rate(&self) -> f64 {
        let seconds = self.duration() as f64 / 1e9;
        if seconds > 0.0 { self.count as f64 / seconds } else { 0.0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_need_a_duration() {
        let mut evidence = Evidence::default();
        evidence.add_time(Some(Time(0)));
        assert_eq!((evidence.rate(), evidence.duration()), (0.0, 0));
        evidence.add_time(Some(Time(500_000_000)));
        assert_eq!(evidence.rate(), 4.0);
    }
}
