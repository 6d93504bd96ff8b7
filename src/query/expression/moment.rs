//! Times as people type them, and as logs and this program print them.

use jiff::civil::{Date, DateTime, Time};
use jiff::tz::Offset;
use jiff::{SignedDuration, Timestamp};

const SECOND: i64 = 1_000_000_000;
const DAY: i64 = 86_400 * SECOND;

/// A point in time, in nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Moment {
    /// Since 1970.
    At(i64),
    /// Since the first message of the capture.
    Elapsed(i64),
    /// Since midnight UTC, within twelve hours of the first message.
    TimeOfDay(i64),
}

impl Moment {
    /// The nanoseconds since 1970, given those of the first message.
    pub fn resolve(self, origin: i64) -> i64 {
        match self {
            Moment::At(time) => time,
            Moment::Elapsed(since) => origin.saturating_add(since),
            Moment::TimeOfDay(time) => {
                // Captures can cross midnight, so the nearer day is meant.
                let earliest = origin.saturating_sub(DAY / 2);
                earliest.saturating_add((time - earliest % DAY).rem_euclid(DAY))
            }
        }
    }
}

/// A time as it was typed. A date stands for a whole day, and `4.777 s` for a whole millisecond.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TypedTime {
    /// Its start.
    pub first: Moment,
    /// Its end.
    pub last: Moment,
    /// Whether it needs a time zone and has none.
    pub assumes_utc: bool,
}

impl TypedTime {
    /// Parses a time. Returns `None` for ambiguous ones, such as `01/02/2026` and `10:00 CST`.
    pub fn parse(text: &str) -> Option<TypedTime> {
        let text = text.trim().trim_start_matches(['[', '@']);
        let text = if text.contains('[') { text } else { text.trim_end_matches(']') };
        let mut text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        if text.find('/') == Some(4) {
            text = text.replacen('/', "-", 2);
        }
        let text = text.replace(" UTC", "Z").replace(" GMT", "Z").replace(" +", "+").replace(" -", "-");
        // Go prints both the offset and the name of the zone.
        let text = text.replace("+0000Z", "Z");
        let fraction = text.split(['.', ',']).nth(1).unwrap_or_default();
        let digits = fraction.bytes().take_while(u8::is_ascii_digit).count() as u32;
        let is_seconds = matches!(fraction[digits as usize..].trim(), "" | "s" | "Z");
        let step = if is_seconds && (3..9).contains(&digits) { 10_i64.pow(9 - digits) } else { 1 };
        let typed = |of: fn(i64) -> Moment, nanoseconds: i128, step: i64, assumes_utc| {
            let first = i64::try_from(nanoseconds).ok()?;
            Some(TypedTime { first: of(first), last: of(first.checked_add(step - 1)?), assumes_utc })
        };
        let utc = |time: DateTime| Some(Offset::UTC.to_timestamp(time).ok()?.as_nanosecond());
        if let Some(billionths) = billionths(&text) {
            return match epoch_unit(billionths / i128::from(SECOND)) {
                Some(unit) => typed(Moment::At, billionths / i128::from(SECOND / unit), 1, false),
                // Eight digits are more likely a date than months since the first message.
                None if billionths >= 10_i128.pow(16) => None,
                None => typed(Moment::Elapsed, billionths, step, false),
            };
        }
        if let Ok(time) = text.parse::<Timestamp>() {
            typed(Moment::At, time.as_nanosecond(), 1, false)
        } else if text.contains('[') {
            // The civil parsers would ignore the name of a zone.
            None
        } else if let Some(date) = text.parse::<Date>().ok().filter(|_| text.len() == "2026-12-01".len()) {
            typed(Moment::At, utc(date.into())?, DAY, true)
        } else if let Ok(time) = text.parse::<DateTime>() {
            typed(Moment::At, utc(time)?, step, true)
        } else if text.contains(':') {
            let clock = if text.find(':') == Some(1) { format!("0{text}") } else { text };
            let time: Time =
                clock.trim_end_matches('Z').parse().ok().filter(|_| !clock.contains(['+', '-']))?;
            let since = time.duration_since(Time::midnight()).as_nanos();
            typed(Moment::TimeOfDay, since, step, !clock.ends_with('Z'))
        } else {
            let since = text.parse::<SignedDuration>().ok().filter(|since| !since.is_negative())?;
            typed(Moment::Elapsed, since.as_nanos(), step, false)
        }
    }
}

/// The unit of a number since 1970 in nanoseconds. Only one gives a year between 1973 and 5138.
pub(super) fn epoch_unit(number: i128) -> Option<i64> {
    match number.checked_ilog10()? {
        ..8 => None,
        8..11 => Some(SECOND),
        11..14 => Some(1_000_000),
        14..17 => Some(1000),
        _ => Some(1),
    }
}

/// Parses a decimal number exactly, and multiplies it by a billion.
fn billionths(text: &str) -> Option<i128> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    whole.parse::<u64>().ok().filter(|_| fraction.len() <= 9)?;
    format!("{whole}{fraction:0<9}").parse().ok()
}
