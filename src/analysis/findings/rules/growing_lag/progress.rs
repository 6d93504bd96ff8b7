//! The progress of one reader in one partition, compared with the end of the log.

use super::super::prelude::*;

/// The number of positions, and their duration, that show a trend.
const POSITIONS: u64 = 3;
pub(super) const TREND: Duration = Duration::from_secs(8);
/// The factor by which records must arrive faster than they are consumed.
pub(super) const FASTER: f64 = 1.2;
/// A healthy consumer is behind by the records of this time.
pub(super) const HEALTHY_DELAY: Duration = Duration::from_secs(3);
/// That time for an end that is only interpolated, which moves a part of each burst into the past.
const INTERPOLATED_DELAY: Duration = Duration::from_secs(5);
/// A reader without a position for this time is idle or gone.
pub(super) const IDLE: Duration = Duration::from_secs(60);

/// The positions since the reader last kept pace. Earlier ones are forgotten, so they cannot dilute a trend.
#[derive(Default)]
pub(super) struct Progress {
    offsets: Samples,
    /// The ends of the log that were known at these positions.
    ends: Samples,
    pub evidence: Evidence,
    /// The time of the very first position.
    pub since: Option<Time>,
    /// The surplus at the start. The episode lasts while the surplus is higher.
    base: Option<f64>,
    /// The last trend that has ended.
    pub ended: Option<Box<Trend>>,
    /// The last time that it worked off a backlog, and the records per second by which that shrank.
    pub gain: Option<(Time, f64)>,
    /// The longest time without a commit.
    pub stall: Option<CommitStall>,
}

/// A long time between two commits. Interpolating between them would hide the peak of the lag.
#[derive(Clone, Copy)]
pub(super) struct CommitStall {
    pub period: Period,
    first_lag: f64,
    last_lag: f64,
}

/// A stretch in which the lag grew.
#[derive(Clone)]
pub(super) struct Trend {
    pub evidence: Evidence,
    /// Records per second.
    pub arriving: f64,
    pub consumed: f64,
    pub offsets: Samples,
    pub lags: Samples,
    pub stall: Option<CommitStall>,
    /// The lag of the last position, at least.
    pub behind: f64,
    /// Whether the reader has since made up a good part of it.
    pub has_recovered: bool,
}

/// The lead of the log over a reader, who is credited with more than it reads.
fn surplus(end: f64, offset: f64) -> f64 {
    end - FASTER * offset
}

fn rate(samples: &Samples, from: Time, to: Time) -> f64 {
    (to - from).per_second(samples.at(to) - samples.at(from))
}

fn last(samples: &Samples) -> Option<(Time, i64)> {
    samples.points().last().copied()
}

impl Trend {
    /// The lag in records.
    pub fn lag_at(&self, time: Time) -> f64 {
        let interpolated = self.lags.at(time);
        match self.stall {
            Some(CommitStall { period, first_lag, last_lag }) if period.contains(time) => {
                let share = (time - period.start).share_of(period.duration());
                interpolated.max(first_lag + (last_lag - first_lag) * share)
            }
            _ => interpolated,
        }
    }

    /// The number of records by which the lag grew.
    pub fn growth(&self) -> f64 {
        let mut lags = self.lags.points().iter().map(|(_, lag)| *lag as f64);
        let first = lags.next().unwrap_or_default();
        lags.fold(self.behind, f64::max) - first
    }

    /// Whether its peak may have been worked off by then, and so must not be added to a later one.
    pub fn is_over_at(&self, time: Time) -> bool {
        let periods = [self.evidence.times, self.lags.times(), self.stall.map(|stall| stall.period)];
        self.has_recovered && periods.iter().flatten().all(|period| period.end < time)
    }

    /// The time of the first position at which the lag had made a quarter of its growth.
    pub fn noticeable_at(&self) -> Option<Time> {
        let Period { start, end } = self.lags.times()?;
        let noticeable = self.lags.at(start) + (self.lags.at(end) - self.lags.at(start)) / 4.0;
        let mut times = self.offsets.points().iter().map(|(time, _)| *time);
        times.find(|time| *time > start && self.lags.at(*time) >= noticeable).or(self.evidence.last())
    }

    /// The last position before the lag rose, if the reader first moved on and then stood still for most of the trend.
    pub fn late_rise(&self) -> Option<Time> {
        let trend = self.evidence.times?;
        let steps = self
            .offsets
            .points()
            .windows(2)
            .map(|pair| Period::new(pair[0].0, pair[1].0).intersection(trend));
        let standstill = steps.max_by_key(|step| step.duration())?;
        (standstill.start > trend.start && standstill.duration() >= trend.duration() * 2 / 3)
            .then_some(standstill.start)
    }

    /// The records per second that were consumed in a part of it.
    pub fn consumed_in(&self, Period { start, end }: Period) -> f64 {
        rate(&self.offsets, start, end)
    }
}

impl Progress {
    pub fn offset(&self) -> Option<i64> {
        last(&self.offsets).map(|(_, offset)| offset)
    }

    pub fn has_moved(&self) -> bool {
        self.offsets.points().first().map(|(_, offset)| *offset) != self.offset()
    }

    /// The time since the last position, if it is the longest stall so far.
    pub fn stall_until(&self, now: Option<Time>, log: &Samples) -> Option<CommitStall> {
        let ((start, offset), end) = last(&self.offsets).zip(now)?;
        if end - start < self.stall.map_or(TREND, |stall| stall.period.duration()) {
            return None;
        }
        let lag = |time| log.at(time) - offset as f64;
        Some(CommitStall { period: Period::new(start, end), first_lag: lag(start), last_lag: lag(end) })
    }

    /// Adds a position. `log` has the ends of the partition so far.
    pub fn advance(&mut self, message: Stamp, offset: i64, log: &Samples) {
        self.since = self.since.or(message.time);
        if let Some((time, before)) = last(&self.offsets) {
            let was_at_end = last(&self.ends).is_some_and(|(_, end)| before >= end);
            let was_idle = was_at_end
                && (offset == before || elapsed(time, message.time).is_some_and(|pause| pause > IDLE));
            // After a seek, a new trend begins.
            if offset < before || was_idle {
                self.restart(log);
            }
        }
        self.offsets.add(message.time, offset);
        self.evidence.add(message);
        // A slow consumer seldom fetches, and only seems to gain on an end that is not brought up to date.
        let known = last(&self.ends);
        let Some((time, end)) = last(log).filter(|newest| Some(*newest) != known) else { return };
        self.ends.add(Some(time), end);
        let surplus = surplus(end as f64, self.offsets.at(time));
        if let Some((before, _)) = known
            && self.base.is_some_and(|base| surplus <= base)
        {
            let arriving = rate(&self.ends, before, time);
            if self.ends.at(before) - self.offsets.at(before) > HEALTHY_DELAY.as_secs_f64() * arriving {
                self.gain = Some((time, rate(&self.offsets, before, time) - arriving));
            }
            self.restart(log);
            self.offsets.add(message.time, offset);
            self.ends.add(Some(time), end);
            self.evidence.add(message);
        }
        self.base.get_or_insert(surplus);
    }

    /// Ends the current episode.
    pub fn restart(&mut self, log: &Samples) {
        let ended = self.trend(log, None).map(Box::new).or(self.ended.take());
        *self = Progress { ended, gain: self.gain, since: self.since, ..Progress::default() };
    }

    /// The trend of the current episode, if the lag grew. `unchanged_until` extends the last position.
    pub fn trend(&self, log: &Samples, unchanged_until: Option<Time>) -> Option<Trend> {
        let offset = self.offset()?;
        // A reader that has stopped at the end of the log falls behind only when more records arrive.
        let at_end = log.points().iter().rfind(|(_, end)| unchanged_until.is_some() && *end == offset);
        let first = self.evidence.first().max(at_end.map(|(time, _)| *time))?;
        let latest = self.evidence.last().max(unchanged_until)?;
        if latest - first < TREND || self.evidence.count < POSITIONS && unchanged_until.is_none() {
            return None;
        }
        let ends = self.ends_with(log, first);
        let Period { start: known_from, end: known_until } = ends.times()?;
        let known_until = known_until.min(latest);
        let lag = |time| (ends.at(time) - self.offsets.at(time)).max(0.0);
        // Between two ends, a late burst looks like steady growth. So the reader must have been seen behind early,
        // and one that stands still must have seen records arrive meanwhile.
        let was_behind = |(time, _): &(Time, i64)| latest - *time >= TREND / 2 && lag(*time) > 0.0;
        if !ends.points().iter().any(was_behind) || !self.has_moved() && known_until - first < TREND / 2 {
            return None;
        }
        let grows = |Period { start, end }: Period, read_until: Time| {
            let middle = start + (end - start) / 2;
            let consumed = rate(&self.offsets, first, read_until);
            // One burst is no trend, so records must arrive faster in both halves.
            let slower_half = rate(&ends, start, middle).min(rate(&ends, middle, end));
            if end - start < TREND / 4
                || slower_half <= FASTER * consumed
                || lag(end) < HEALTHY_DELAY.as_secs_f64() * consumed
            {
                return None;
            }
            if self.is_up_to_date(&ends, read_until.min(end + HEALTHY_DELAY)) {
                return None;
            }
            let mut lags = Samples::default();
            for time in (0..=15).map(|step| start + (end - start) / 15 * step) {
                lags.add(Some(time), lag(time).round() as i64);
            }
            let evidence = Evidence { times: Some(Period::new(first, read_until)), ..self.evidence.clone() };
            Some(Trend {
                evidence,
                arriving: rate(&ends, start, end),
                consumed,
                offsets: self.offsets.clone(),
                lags,
                stall: self.stall.filter(|stall| stall.period.start < end),
                behind: lag(read_until),
                has_recovered: false,
            })
        };
        let times =
            ends.points().iter().map(|(time, _)| *time).filter(|time| (first..=latest).contains(time));
        let surplus = |time: &Time| surplus(ends.at(*time), self.offsets.at(*time));
        let peak = times.rev().max_by(|a, b| surplus(a).total_cmp(&surplus(b))).unwrap_or(known_until);
        let has_recovered = lag(known_until) < lag(peak) / 2.0
            || known_until - peak >= TREND && FASTER * lag(known_until) < lag(peak);
        // The ends can stop long before the commits do. Hence this compares rates, each over its own time.
        let start = known_from.max(first.min(known_until - TREND));
        if !has_recovered && let Some(trend) = grows(Period::new(start, known_until), latest) {
            return Some(trend);
        }
        if peak - first < TREND {
            return None;
        }
        let trend = grows(Period::new(start, peak), self.position_near(peak, first + TREND / 2))?;
        Some(Trend { has_recovered: has_recovered || lag(latest) == 0.0, ..trend })
    }

    /// Whether the reader lacks only the records of the last seconds. However many they are, they just wait for the
    /// next periodic commit.
    fn is_up_to_date(&self, ends: &Samples, time: Time) -> bool {
        let offset = self.offsets.at(time);
        let seen = ends.points().iter().rfind(|(known, _)| *known <= time - HEALTHY_DELAY);
        seen.is_none_or(|(_, end)| *end as f64 <= offset) && ends.at(time - INTERPOLATED_DELAY) <= offset
    }

    /// The nearest time at which the offset is known, from `earliest` on. A period that ends between two commits would
    /// be credited with a part of the second.
    fn position_near(&self, time: Time, earliest: Time) -> Time {
        if self.evidence.last() <= Some(time) {
            return time;
        }
        let known = self.offsets.points().iter().map(|(known, _)| *known).filter(|known| *known >= earliest);
        known.min_by_key(|known| (*known - time).abs()).unwrap_or(time)
    }

    /// The ends of the episode. Those of the log are coarser, but reach before the first position and after the last.
    fn ends_with(&self, log: &Samples, first: Time) -> Samples {
        let from = log.points().partition_point(|(time, _)| *time < first - TREND).saturating_sub(1);
        let mut points = [self.ends.points(), &log.points()[from..]].concat();
        points.sort_unstable();
        points.dedup();
        Samples::of(points)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trend_that_recovers_ends_at_a_commit() {
        let at = |second: i64| Time(0) + Duration::from_secs(second);
        let mut log = Samples::default();
        let mut progress = Progress::default();
        for (second, offset) in [(5, 30), (10, 40), (15, 50), (20, 60), (25, 220), (30, 260)] {
            log.add(Some(at(second - 1)), 10 * (second - 1));
            progress.advance(Stamp { time: Some(at(second)), ..Stamp::default() }, offset, &log);
        }
        let trend = progress.trend(&log, None).or(progress.ended.map(|ended| *ended)).unwrap();
        assert_eq!(trend.evidence.times, Some(Period::new(at(5), at(20))));
        assert!(trend.has_recovered && (trend.consumed - 2.0).abs() < 0.01);
    }
}
