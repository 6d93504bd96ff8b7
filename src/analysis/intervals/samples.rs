//! An offset over time, in constant memory.

use crate::capture::{Duration, Period, Time};

/// An offset over time: the first value, the last one, and evenly spread ones in between.
#[derive(Clone, Default, Debug)]
pub struct Samples {
    points: Vec<(Time, i64)>,
    step: Duration,
}

impl Samples {
    const KEPT: usize = 16;

    /// Samples with all of these points, which are in the order of time.
    pub fn of(points: Vec<(Time, i64)>) -> Samples {
        Samples { points, step: Duration::ZERO }
    }

    pub fn add(&mut self, time: Option<Time>, value: i64) {
        let Some(time) = time.filter(|time| self.points.last().is_none_or(|last| last.0 <= *time)) else {
            return;
        };
        if matches!(self.points[..], [.., before, last] if last.0 - before.0 < self.step) {
            self.points.pop();
        } else if self.points.len() == Self::KEPT {
            self.step = (time - self.points[0].0) / (Self::KEPT as i64 / 2);
            self.points = self.points.iter().copied().step_by(2).collect();
        }
        self.points.push((time, value));
    }

    pub fn points(&self) -> &[(Time, i64)] {
        &self.points
    }

    /// The times of the first and the last value.
    pub fn times(&self) -> Option<Period> {
        Some(Period::new(self.points.first()?.0, self.points.last()?.0))
    }

    /// The value at a time, interpolated. Outside of the samples it is the nearest one.
    pub fn at(&self, time: Time) -> f64 {
        let (earlier, later) = self.points.split_at(self.points.partition_point(|point| point.0 <= time));
        match (earlier.last(), later.first()) {
            (Some(a), Some(b)) => {
                a.1 as f64
                    + (b.1 as f64 - a.1 as f64) * (time - a.0).as_nanos() as f64
                        / (b.0 - a.0).as_nanos() as f64
            }
            (a, b) => a.or(b).map_or(0.0, |point| point.1 as f64),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> Time {
        Time(0) + Duration::from_secs(second)
    }

    #[test]
    fn samples_keep_the_shape() {
        let mut samples = Samples::default();
        (0..=1000).for_each(|second| samples.add(Some(at(second)), second.min(500)));
        assert_eq!((samples.at(at(100)), samples.at(at(900)), samples.at(at(2000))), (100.0, 500.0, 500.0));
        assert!(
            samples.points.len() <= Samples::KEPT && samples.times() == Some(Period::new(at(0), at(1000)))
        );
    }
}
