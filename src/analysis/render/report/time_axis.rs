//! The time axis that all charts of a report share.

use crate::analysis::render::findings::Timescale;
use crate::analysis::timeline::Axis;
use crate::capture::{Period, Time};

/// The maximum number of steps between ticks. More labels would not fit on a phone.
const MAX_STEPS: i128 = 5;
/// How many times longer than the selected messages the empty start of an axis may be.
const MAX_EMPTY: i64 = 4;
/// The shortest step, a second and a day, in nanoseconds.
const MICROSECOND: i128 = 1_000;
const SECOND: i128 = 1_000_000 * MICROSECOND;
const DAY: i128 = 86_400 * SECOND;

/// The times from the left edge of a chart to its right edge.
#[derive(Clone, Copy)]
pub struct TimeAxis {
    pub period: Period,
    pub clock: Timescale,
}

impl TimeAxis {
    /// The axis for what happened in a period. It starts at time 0, unless a filter would leave most of it empty.
    pub fn new(Period { start, end }: Period, clock: Timescale) -> TimeAxis {
        let zero = clock.start.filter(|zero| start - *zero <= (end - start) * MAX_EMPTY);
        let start = zero.unwrap_or(start);
        TimeAxis { period: Period::new(start, end.max(start)), clock }
    }

    /// The place of a time, from 0 to 1. Earlier and later times are at the edges.
    pub fn place(&self, time: Time) -> f64 {
        self.unbounded_place(time.0.into()).clamp(0.0, 1.0)
    }

    /// The places of the start of the first column and of the end of the last, which can be beyond the edges.
    pub fn span(&self, columns: &Axis) -> [f64; 2] {
        let start = i128::from(columns.start.0);
        [start, start + i128::from(columns.length) * columns.columns as i128]
            .map(|time| self.unbounded_place(time))
    }

    fn unbounded_place(&self, nanoseconds: i128) -> f64 {
        (nanoseconds - i128::from(self.period.start.0)) as f64 / self.length() as f64
    }

    fn length(&self) -> i128 {
        (i128::from(self.period.end.0) - i128::from(self.period.start.0)).max(1)
    }

    /// Labels at round times, with their places.
    pub fn ticks(&self) -> Vec<(f64, String)> {
        // Times of day have longer labels.
        let max_steps = if self.clock.start.is_some() { MAX_STEPS } else { MAX_STEPS - 2 };
        let steps =
            (0..18).flat_map(|power| [1, 2, 5].map(|factor| factor * 10_i128.pow(power) * MICROSECOND));
        let is_long_enough = |step: &i128| step * max_steps >= self.length();
        let mut ticks = self.ticks_every(steps.clone().find(is_long_enough).unwrap_or(self.length()));
        // One label gives no scale. Of the next shorter step, only the outer labels are sure to have room.
        if ticks.len() < 2
            && let Some(shorter) = steps.take_while(|step| !is_long_enough(step)).last()
            && let [first, .., last] = &self.ticks_every(shorter)[..]
        {
            ticks = vec![first.clone(), last.clone()];
        }
        ticks
    }

    fn ticks_every(&self, step: i128) -> Vec<(f64, String)> {
        let zero = i128::from(self.clock.start.map_or(0, |zero| zero.0));
        let [start, end] = [self.period.start, self.period.end].map(|time| i128::from(time.0) - zero);
        let numbers = (start + step - 1).div_euclid(step)..=end.div_euclid(step);
        numbers
            .map(|number| (self.unbounded_place(zero + number * step), self.label(number * step, step)))
            .collect()
    }

    /// A time after the zero of the clock, with the digits that the step needs.
    fn label(&self, nanoseconds: i128, step: i128) -> String {
        let decimals = SECOND.ilog10().saturating_sub(step.ilog10()) as usize;
        if self.clock.start.is_some() {
            return format!("{:.decimals$} s", nanoseconds as f64 / SECOND as f64);
        }
        let text = self.clock.text(Time(nanoseconds as i64));
        let Some((date, time)) = text.split_once('T') else { return text };
        let digits = "00:00:00".len() + if decimals > 0 { 1 + decimals } else { 0 };
        if step >= DAY { date } else { time.get(..digits).unwrap_or(time) }.to_owned()
    }
}
