//! Episodes: the stretches of time in which one broker, partition, member or connection is in one condition.
//!
//! A rate or a share is judged with a running balance. Each occurrence pays into it, and time or healthy
//! observations draw on it. The episode ends when the balance is used up, and the next one starts from zero. So
//! healthy traffic before or after an episode cannot dilute it, however long the capture is.

use super::rows::Rows;
use crate::analysis::cluster::ClientKey;
use crate::analysis::events::{Closed, Exchange, Stamp};
use crate::analysis::findings::Evidence;
use crate::capture::{Duration, SECOND, Time, elapsed};
use crate::support::budget::Budget;

/// The point from which occurrences are an episode, and what ends it.
#[derive(Clone, Copy, Debug)]
pub struct Threshold {
    count: u64,
    duration: Duration,
    /// The longest average time between occurrences.
    interval: Option<Duration>,
    /// The longest single time between occurrences.
    pause: Option<Duration>,
    /// The healthy observations that each occurrence outweighs.
    others_each: f64,
}

impl Threshold {
    /// At least `count` occurrences without a healthy observation between them.
    pub const fn times(count: u64) -> Threshold {
        Threshold { count, duration: Duration::ZERO, interval: None, pause: None, others_each: 0.0 }
    }

    /// Requires a minimum time from the first occurrence to the last.
    pub const fn lasting(self, duration: Duration) -> Threshold {
        Threshold { duration, ..self }
    }

    /// Requires an average rate.
    pub const fn per_second(self, rate: i64) -> Threshold {
        Threshold { interval: Some(Duration::from_nanos(SECOND.as_nanos() / rate)), ..self }
    }

    /// Requires the rate at which the count, of at least two, is reached within `period`.
    pub const fn within(self, period: Duration) -> Threshold {
        Threshold {
            interval: Some(Duration::from_nanos(period.as_nanos() / (self.count as i64 - 1))),
            ..self
        }
    }

    /// Ends an episode after this time without an occurrence.
    pub const fn pause(self, pause: Duration) -> Threshold {
        Threshold { pause: Some(pause), ..self }
    }

    /// Tolerates healthy observations while the occurrences are at least this percentage of all.
    pub const fn percent(self, percent: u8) -> Threshold {
        self.others_each((100 - percent) as f64 / percent as f64)
    }

    /// Tolerates this many healthy observations for each occurrence, on average.
    pub const fn others_each(self, others_each: f64) -> Threshold {
        Threshold { others_each, ..self }
    }

    /// Whether the occurrences since an earlier state of some evidence have the required rate by themselves.
    pub fn is_sustained(&self, earlier: &Evidence, now: &Evidence) -> bool {
        let added = (now.count - earlier.count) as i64;
        self.interval.is_none_or(|interval| now.duration() - earlier.duration() <= interval * added)
    }

    fn is_met(&self, evidence: &Evidence) -> bool {
        evidence.count >= self.count && evidence.duration() >= self.duration
    }
}

/// One stretch of a condition, with the facts that a rule notes about it.
#[derive(Clone, Default, Debug)]
pub struct Episode<T = ()> {
    /// The occurrences. The first one is the start.
    pub evidence: Evidence,
    /// The healthy observations between the first occurrence and the last.
    pub others: u64,
    pub end: End,
    pub facts: T,
}

/// The outcome of an episode.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum End {
    /// Nothing has ended it. The evidence says when it was last seen.
    #[default]
    Ongoing,
    /// A healthy observation ended it, at this time.
    Recovered(Option<Time>),
    /// The occurrences paused or became too rare, without a sign of recovery.
    Lapsed,
}

impl<T> Episode<T> {
    pub fn has_recovered(&self) -> bool {
        matches!(self.end, End::Recovered(_))
    }

    /// The average number of healthy observations from one occurrence to the next.
    pub fn others_each(&self) -> f64 {
        self.others as f64 / (self.evidence.count.max(2) - 1) as f64
    }

    fn length(&self) -> (Duration, u64) {
        (self.evidence.duration(), self.evidence.count)
    }
}

/// The episodes of one thing, in constant memory: the current one, the longest earlier one, and the evidence of all.
#[derive(Clone, Default, Debug)]
pub struct Episodes<T = ()> {
    current: Option<Current<T>>,
    past: Option<Box<Past<T>>>,
}

#[derive(Clone, Default, Debug)]
struct Current<T> {
    episode: Episode<T>,
    meets_threshold: bool,
    /// The time that may pass before the rate is too low.
    spare_time: Duration,
    /// The healthy observations that may follow the last occurrence, and those that have.
    spare_others: f64,
    later_others: u64,
}

#[derive(Clone, Debug)]
struct Past<T> {
    longest: Episode<T>,
    total: Evidence,
}

impl<T: Default> Episodes<T> {
    /// Adds an occurrence in a message. Returns the facts of its episode.
    pub fn add(&mut self, message: Stamp, threshold: &Threshold) -> &mut T {
        let episode = self.add_time(message.time, threshold);
        episode.evidence.cite(message.number);
        &mut episode.facts
    }

    /// Adds a wait that a message shows. Returns the facts of its episode.
    pub fn add_wait(
        &mut self,
        message: Stamp,
        start: impl Into<Option<Time>>,
        end: impl Into<Option<Time>>,
        threshold: &Threshold,
    ) -> &mut T {
        let episode = self.add_time(message.time, threshold);
        episode.evidence.cite(message.number);
        episode.evidence.lasted(start, end.into().max(message.time));
        &mut episode.facts
    }

    /// Adds an occurrence that is not in a message. Returns its episode.
    pub fn add_time(&mut self, time: Option<Time>, threshold: &Threshold) -> &mut Episode<T> {
        if let Some(current) = &mut self.current {
            let pause =
                elapsed(current.episode.evidence.last(), time).unwrap_or_default().max(Duration::ZERO);
            current.spare_time = current.spare_time - pause;
            // Without a time, nothing is known about the rate.
            let is_rare =
                threshold.interval.is_some() && (time.is_none() || current.spare_time < Duration::ZERO);
            if is_rare || threshold.pause.is_some_and(|longest| pause > longest) {
                self.end(End::Lapsed);
            }
        }
        let current = self.current.get_or_insert_default();
        // The balances are capped, or a long episode would take in the healthy time after it.
        if let Some(interval) = threshold.interval {
            current.spare_time = (current.spare_time + interval).min(interval * threshold.count as i64);
        }
        let others = std::mem::take(&mut current.later_others);
        current.spare_others = (current.spare_others - others as f64 + threshold.others_each)
            .min(threshold.others_each * threshold.count as f64);
        current.episode.others = current.episode.others.saturating_add(others);
        current.episode.evidence.add_time(time);
        current.meets_threshold = threshold.is_met(&current.episode.evidence);
        &mut current.episode
    }

    /// Adds `count` healthy observations. They end the episode unless its threshold tolerates them.
    pub fn healthy(&mut self, time: Option<Time>, count: u64) {
        let Some(current) = &mut self.current else { return };
        current.later_others = current.later_others.saturating_add(count);
        if current.later_others as f64 > current.spare_others {
            self.end(End::Recovered(time));
        }
    }

    /// Ends the current episode, or forgets the occurrences that are too few for one.
    pub fn end(&mut self, end: End) {
        let Some(current) = self.current.take().filter(|current| current.meets_threshold) else { return };
        let episode = Episode { end, ..current.episode };
        self.keep(Past { total: episode.evidence.clone(), longest: episode });
    }

    /// Takes over the episodes of something that is gone, such as a client's closed connection.
    pub fn absorb(&mut self, mut other: Episodes<T>) {
        other.end(End::Lapsed);
        if let Some(past) = other.past {
            self.keep(*past);
        }
    }

    fn keep(&mut self, new: Past<T>) {
        let Some(past) = &mut self.past else {
            self.past = Some(Box::new(new));
            return;
        };
        past.total.merge(&new.total);
        if new.longest.length() > past.longest.length() {
            past.longest = new.longest;
        }
    }

    /// The occurrences since the last end, even if they are too few for an episode.
    pub fn current(&self) -> Option<&Episode<T>> {
        self.current.as_ref().map(|current| &current.episode)
    }

    pub fn current_facts(&mut self) -> Option<&mut T> {
        self.current.as_mut().map(|current| &mut current.episode.facts)
    }

    /// The episode that has not ended.
    pub fn ongoing(&self) -> Option<&Episode<T>> {
        self.current.as_ref().filter(|current| current.meets_threshold).map(|current| &current.episode)
    }

    /// The longest episode that has ended.
    pub fn ended(&self) -> Option<&Episode<T>> {
        self.past.as_ref().map(|past| &past.longest)
    }

    /// Removes the longest episode that has ended. A caller that does so after each change gets every episode.
    pub fn take_ended(&mut self) -> Option<Episode<T>> {
        self.past.take().map(|past| past.longest)
    }

    /// The episode to report: the one that goes on, or else the longest.
    pub fn worst(&self) -> Option<&Episode<T>> {
        self.ongoing().or(self.ended())
    }

    /// The evidence of all episodes. Its rate means nothing, since it spans the time between them.
    pub fn total(&self) -> Option<Evidence> {
        let mut total = self.past.as_ref().map(|past| past.total.clone());
        if let Some(ongoing) = self.ongoing() {
            total.get_or_insert_default().merge(&ongoing.evidence);
        }
        total
    }
}

/// Episodes that are judged for each connection and reported for each client. The replicas of a service can share a
/// client id and an address, and their rates must not add up.
pub struct ConnectionEpisodes<T = ()> {
    /// Each with the client of its first exchange. A connection can end with a cut request that names none.
    open: Rows<u64, (ClientKey, Episodes<T>), 128>,
    closed: Rows<ClientKey, Episodes<T>, 320>,
}

impl<T: Default> ConnectionEpisodes<T> {
    pub fn new(budget: &Budget) -> Self {
        ConnectionEpisodes { open: Rows::new(budget), closed: Rows::new(budget) }
    }

    /// The episodes of the connection of an exchange. `None` if the budget has no room.
    pub fn of(&mut self, exchange: &Exchange) -> Option<&mut Episodes<T>> {
        let (_, episodes) =
            self.open.at_or(exchange.connection, || (exchange.client, Episodes::default()))?;
        Some(episodes)
    }

    /// Adds an exchange as a healthy observation.
    pub fn healthy(&mut self, exchange: &Exchange) {
        if let Some((_, episodes)) = self.open.get_mut(exchange.connection) {
            episodes.healthy(exchange.last().time, 1);
        }
    }

    pub fn close(&mut self, closed: &Closed<'_>) {
        if let Some((client, episodes)) = self.open.remove(closed.connection.number)
            && episodes.worst().is_some()
        {
            self.closed.update(client, |all| all.absorb(episodes));
        }
    }

    /// Each client with its longest episode and the evidence of all.
    pub fn clients(&self) -> impl Iterator<Item = (ClientKey, &Episode<T>, Evidence)> {
        self.closed.iter().filter_map(|(client, all)| Some((client, all.worst()?, all.total()?)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One character for each second: `x` is an occurrence, `.` a healthy observation, and a space nothing.
    fn observed(pattern: &str, threshold: Threshold) -> Episodes {
        let mut episodes = Episodes::default();
        for (second, symbol) in (0..).zip(pattern.chars()) {
            let time = Some(Time(0) + Duration::from_secs(second));
            if symbol == 'x' {
                episodes.add_time(time, &threshold);
            } else if symbol == '.' {
                episodes.healthy(time, 1);
            }
        }
        episodes
    }

    fn count(pattern: &str, threshold: Threshold) -> Option<u64> {
        observed(pattern, threshold).total().map(|total| total.count)
    }

    #[test]
    fn an_episode_has_a_start_and_an_outcome() {
        let episodes = observed("xx.xxxx.xxx.xxx", Threshold::times(3));
        let ended = episodes.ended().unwrap();
        assert_eq!(ended.evidence.first(), Some(Time::from_millis(3000)));
        assert_eq!(ended.end, End::Recovered(Some(Time::from_millis(7000))));
        assert_eq!(episodes.worst().unwrap().end, End::Ongoing);
        assert_eq!(episodes.total().unwrap().count, 10);
    }

    #[test]
    fn thresholds_have_two_sides() {
        let three = Threshold::times(3);
        for (threshold, enough, too_little) in [
            (three.lasting(Duration::from_secs(4)), "x x x", "xx x"),
            (three.within(Duration::from_secs(4)), "xx  x", "xx   x"),
            (three.pause(Duration::from_secs(2)), "x x x", "xx  x"),
            (three.percent(50), "xx..x", "xx...x"),
        ] {
            assert_eq!((count(enough, threshold), count(too_little, threshold)), (Some(3), None), "{enough}");
        }
    }

    #[test]
    fn a_rate_needs_times() {
        let mut episodes = Episodes::<()>::default();
        for _ in 0..9 {
            episodes.add_time(None, &Threshold::times(3).per_second(1));
        }
        assert!(episodes.worst().is_none());
    }

    #[test]
    fn healthy_time_changes_nothing_and_episodes_meet_their_threshold() {
        let threshold = Threshold::times(4).within(Duration::from_secs(6)).percent(50);
        let healthy = ".....x.....".repeat(3);
        for number in 0..3_usize.pow(8) {
            let pattern: String =
                (0..8).map(|place| ['x', '.', ' '][number / 3_usize.pow(place) % 3]).collect();
            assert_eq!(count(&format!("{healthy}{pattern}{healthy}"), threshold), count(&pattern, threshold));
            if let Some(Episode { evidence, others, .. }) = observed(&pattern, threshold).worst() {
                assert!(evidence.count >= 4.max(*others) && evidence.rate() >= 0.5, "{pattern}");
            }
        }
    }
}
