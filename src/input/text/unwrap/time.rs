//! The times in logs. A time without a zone counts as UTC.

use jiff::fmt::temporal::Pieces;
use jiff::tz::Offset;

const SECOND: u64 = 1_000_000;
pub(super) const DAY: u64 = 86_400 * SECOND;

/// The shapes of the offsets from UTC.
const ZONES: [&str; 5] = ["Z", "+00:00", "-00:00", "+0000", "-0000"];

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct LogTime {
    /// Since 1970, or since midnight if there is no date.
    pub micros: u64,
    /// Whether it is more precise than a second.
    pub has_fraction: bool,
}

/// Reads the time that a text begins with: `10:00:03,500` or `2026-01-05T10:00:03.5+01:00`, with or without a
/// fraction. Also returns its length.
pub(super) fn at_start(text: &str) -> Option<(LogTime, usize)> {
    let has_date = has_shape(text, "0000-00-00T") || has_shape(text, "0000-00-00 ");
    let (date, clock) = if has_date { (&text[..10], &text[11..]) } else { ("1970-01-01", text) };
    if !has_shape(clock, "00:00:00") {
        return None;
    }
    // jiff parses only whole texts, so the end has to be found here.
    let fraction = clock[8..].strip_prefix(['.', ',']).map_or("", digits);
    let has_fraction = !fraction.is_empty();
    let mut end = if has_fraction { 9 + fraction.len() } else { 8 };
    end += ZONES.iter().find(|zone| has_shape(&clock[end..], zone)).map_or(0, |zone| zone.len());
    // Java's TLS library prints the first hour of a day as 24, with the date of that day.
    let hour = if clock.starts_with("24") { "00" } else { &clock[..2] };
    let written = [date, "T", hour, &clock[2..end]].concat();
    let pieces = Pieces::parse(&written).ok()?;
    let offset = pieces.to_numeric_offset().unwrap_or(Offset::UTC);
    let time = offset.to_timestamp(pieces.date().to_datetime(pieces.time()?)).ok()?;
    let micros = time.as_microsecond().try_into().ok()?;
    Some((LogTime { micros, has_fraction }, text.len() - clock.len() + end))
}

/// The last time in a prefix, since that of the program follows those of collectors.
pub(super) fn last(prefix: &str) -> Option<LogTime> {
    let mut last = None;
    let mut at = 0;
    while let Some(colon) = prefix[at..].find(':').map(|colon| at + colon) {
        // The hour has two characters, and the date before it has eleven more.
        let from = |before: usize| {
            let start = colon.checked_sub(before).filter(|start| *start >= at)?;
            let (time, length) = at_start(prefix.get(start..)?)?;
            Some((time, start + length))
        };
        at = match from(13).or_else(|| from(2)) {
            Some((time, end)) => {
                last = Some(time);
                end
            }
            None => colon + 1,
        };
    }
    last
}

/// Reads a number of seconds, milliseconds, microseconds or nanoseconds since 1970. Its length says which it
/// is.
pub(super) fn of_number(text: &str) -> Option<LogTime> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    if !matches!(whole.len(), 10 | 13 | 16 | 19) || digits(whole) != whole || digits(fraction) != fraction {
        return None;
    }
    let (seconds, finer) = whole.split_at(10);
    let fraction = if finer.is_empty() { fraction } else { finer };
    let micros = format!("{seconds}{fraction:0<6.6}").parse().ok()?;
    Some(LogTime { micros, has_fraction: !fraction.is_empty() })
}

/// Whether a word is such a number for a time between 2001 and 2033.
pub(in crate::input::text) fn is_unix_time(word: &str) -> bool {
    word.starts_with('1') && of_number(word).is_some()
}

/// Whether a word is a date or a time of day, or the seconds since 1970 or since a start.
pub(super) fn is_time(word: &str) -> bool {
    let is_clock = |text: &str| has_shape(text, "00:00:00") && !text[8..].starts_with(':');
    let is_uptime = word.split_once('.').is_some_and(|(whole, fraction)| {
        !whole.is_empty() && digits(whole) == whole && fraction.len() >= 3 && digits(fraction) == fraction
    });
    is_clock(word) || has_shape(word, "0000-00-00") || is_uptime || is_unix_time(word)
}

/// Whether a text begins like `shape`, in which `0` stands for any digit.
pub(super) fn has_shape(text: &str, shape: &str) -> bool {
    let fits =
        |(found, wanted): (u8, u8)| if wanted == b'0' { found.is_ascii_digit() } else { found == wanted };
    text.len() >= shape.len() && text.bytes().zip(shape.bytes()).all(fits)
}

fn digits(text: &str) -> &str {
    &text[..text.bytes().take_while(u8::is_ascii_digit).count()]
}
