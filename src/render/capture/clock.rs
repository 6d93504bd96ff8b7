//! Times of a capture as text.

use crate::capture::Time;
pub use crate::capture::duration;
use crate::render::dates::{append_nanoseconds, nanoseconds};
use crate::render::text::{decimal, string};

/// Format of message times.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum TimeForm {
    /// Date and time in UTC.
    #[default]
    Absolute,
    /// Seconds since the first message, shown or not.
    Relative,
    /// Seconds since the previous message shown.
    Delta,
}

/// Formats times.
#[derive(Clone, Debug)]
pub struct Clock {
    form: TimeForm,
    first: Option<Time>,
    before: Option<Time>,
}

impl Clock {
    /// Creates a clock that has seen no message.
    pub fn new(form: TimeForm) -> Clock {
        Clock { form, first: None, before: None }
    }

    /// Called for every message, shown or not.
    pub fn see(&mut self, time: Option<Time>) {
        self.first = self.first.or(time);
    }

    /// The usual width of a time.
    pub fn width(&self) -> usize {
        if self.form == TimeForm::Absolute { 27 } else { 12 }
    }

    /// The date of a time, if times are shown with their dates.
    pub(crate) fn date(&self, time: Option<Time>) -> Option<String> {
        if self.form != TimeForm::Absolute {
            return None;
        }
        let time = time?;
        let text = string(|out| write_exactly(out, time));
        text.split_once('T').map(|(date, _)| date.to_owned())
    }

    /// Formats the time of the next message to show.
    pub fn text(&mut self, time: Option<Time>) -> String {
        string(|out| self.write(out, time))
    }

    /// Writes the time of the next message to show.
    pub fn write(&mut self, out: &mut Vec<u8>, time: Option<Time>) {
        let Some(time) = time else { return out.push(b'-') };
        self.see(Some(time));
        let since = match self.form {
            TimeForm::Absolute => None,
            TimeForm::Relative => Some(self.first),
            TimeForm::Delta => Some(self.before),
        };
        match since {
            None => append_nanoseconds(out, time.0, 6),
            // Times that are centuries apart overflow.
            Some(other) => match time.0.checked_sub(other.unwrap_or(time).0) {
                Some(difference) => write_seconds(out, difference),
                None => out.push(b'-'),
            },
        }
        self.before = Some(time);
    }
}

/// A time with all of its digits, as JSON has it.
pub(crate) fn rfc3339(time: Time) -> Option<String> {
    nanoseconds(time.0)
}

/// Writes the result of [`rfc3339`].
pub(crate) fn write_exactly(out: &mut Vec<u8>, time: Time) {
    append_nanoseconds(out, time.0, 9);
}

/// Writes nanoseconds as seconds with six digits.
fn write_seconds(out: &mut Vec<u8>, nanoseconds: i64) {
    let micros = nanoseconds / 1000;
    if micros < 0 {
        out.push(b'-');
    }
    decimal(out, micros.unsigned_abs() / 1_000_000);
    let mut fraction = micros.unsigned_abs() % 1_000_000;
    let mut digits = *b".000000";
    for digit in digits[1..].iter_mut().rev() {
        *digit += (fraction % 10) as u8;
        fraction /= 10;
    }
    out.extend_from_slice(&digits);
}

/// Writes the result of [`duration`]. Short durations are formatted without floats, which takes a tenth of the
/// time.
pub(crate) fn write_duration(out: &mut Vec<u8>, nanoseconds: i64) {
    let nanoseconds = nanoseconds.max(0) as u64;
    let step = if nanoseconds < 1_000_000 { 1000 } else { 100_000 };
    let (whole, rest) = (nanoseconds / step, nanoseconds % step);
    if nanoseconds >= 1_000_000_000 || 2 * rest == step {
        // A half is rounded as the float is.
        return out.extend_from_slice(duration(nanoseconds as i64).as_bytes());
    }
    let rounded = whole + u64::from(2 * rest > step);
    if step == 1000 {
        decimal(out, rounded);
        out.extend_from_slice(b" us");
    } else {
        decimal(out, rounded / 10);
        out.extend_from_slice(&[b'.', b'0' + (rounded % 10) as u8]);
        out.extend_from_slice(b" ms");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_in_each_form() {
        let times =
            [1_700_000_000_123_456_789, 1_700_000_000_123_956_789, 1_700_000_001_000_000_000].map(Time);
        let texts = |form| {
            let mut clock = Clock::new(form);
            times.map(|time| clock.text(Some(time)))
        };
        assert_eq!(texts(TimeForm::Absolute)[0], "2023-11-14T22:13:20.123456Z");
        assert_eq!(texts(TimeForm::Relative), ["0.000000", "0.000500", "0.876543"]);
        assert_eq!(texts(TimeForm::Delta), ["0.000000", "0.000500", "0.876043"]);
        assert_eq!(Clock::new(TimeForm::Absolute).text(None), "-");
    }

    #[test]
    fn what_is_not_shown_counts_as_the_first_message_and_not_as_the_one_before() {
        let [first, second] = [1_000_000_000, 3_500_000_000].map(Time);
        let text = |form| {
            let mut clock = Clock::new(form);
            clock.see(Some(first));
            clock.text(Some(second))
        };
        assert_eq!([text(TimeForm::Relative), text(TimeForm::Delta)], ["2.500000", "0.000000"]);
    }

    #[test]
    fn times_too_far_apart_have_no_difference() {
        for form in [TimeForm::Relative, TimeForm::Delta] {
            let mut clock = Clock::new(form);
            assert_eq!([i64::MAX, i64::MIN].map(|time| clock.text(Some(Time(time)))), ["0.000000", "-"]);
        }
        let text = Clock::new(TimeForm::Absolute).text(Some(Time(i64::MIN)));
        assert_eq!(text, "1677-09-21T00:12:43.145224Z");
    }

    #[test]
    fn durations_have_a_unit_that_suits_them() {
        let texts = [0, 850_400, 1_249_999, 999_940_000, 3_450_000_000].map(duration);
        assert_eq!(texts, ["0 us", "850 us", "1.2 ms", "999.9 ms", "3.45 s"]);
        let mut rng = fastrand::Rng::with_seed(7);
        let halves = (0..1000).map(|number| number * 500).chain((0..40_000).map(|number| number * 50_000));
        let times = halves.chain((0..10_000).map(|round| rng.i64(-5..10i64.pow(round % 12))));
        for time in times.chain([i64::MIN, i64::MAX]) {
            let mut text = Vec::new();
            write_duration(&mut text, time);
            assert_eq!(String::from_utf8(text).unwrap(), duration(time), "{time}, seed 7");
        }
    }
}
