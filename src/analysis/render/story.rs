//! Stories as text, one sentence per line, and as JSON, one object per line:
//!
//! ```json
//! {"time":"2026-12-01T10:00:12.481000000Z","endTime":"2026-12-01T10:00:12.481000000Z","client":"billing-2",
//!  "text":"left group billing","api":"LeaveGroup","count":1,"firstMessage":811,"lastMessage":812}
//! ```
//!
//! Routine events are folded: they have a `count` above 1, and their first and last message and time.

use std::io::{self, Write};

use crate::analysis::story::Event;
use crate::capture::{Period, Time};
use crate::render::capture::clock::{Clock, TimeForm, rfc3339};
use crate::render::json_writer::JsonText;
use crate::render::theme::{Role, Theme};
use crate::support::escape;

/// The width of times.
const TIME: usize = 11;
/// The minimum width of text.
const MIN_WIDTH: usize = 60;

/// Writes an event as a sentence. Times are relative to `start`, or absolute without it. `width` is the width
/// of text in columns.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_text(
    out: &mut dyn Write,
    event: &Event,
    start: Option<Time>,
    width: usize,
    theme: &Theme,
) -> io::Result<()> {
    let Event { client, text, api, count, messages, times } = event;
    let since_start = |time: Time| {
        let Some(start) = start else { return Clock::new(TimeForm::Absolute).text(Some(time)) };
        // The first connection is opened just before the first message.
        let nanoseconds = match time.0.saturating_sub(start.0) {
            -1_000_000_000..0 => 0,
            other => other,
        };
        format!("{:.3} s", nanoseconds as f64 / 1e9)
    };
    let time = times.map_or_else(|| "-".to_owned(), |times| since_start(times.start));
    let mut place: Vec<String> = Vec::new();
    if !api.is_empty() {
        place.push(api.clone());
    }
    place.extend(messages.map(|[first, last]| match (first == last, count) {
        (true, _) => format!("message {first}"),
        (false, 1) => format!("messages {first} and {last}"),
        _ => format!("messages {first} to {last}"),
    }));
    if let Some(Period { start: first, end: last }) = *times
        && *count > 1
        && first != last
    {
        debug_assert!(first <= last);
        place.push(format!("until {}", since_start(last)));
    }
    let place = if place.is_empty() { String::new() } else { format!(" ({})", place.join(", ")) };
    let sentence = format!("{} {}{place}", escape::line(client), escape::line(text));
    let indent = " ".repeat(TIME.max(time.len()) + 2);
    let options = textwrap::Options::new(width.max(MIN_WIDTH) - indent.len())
        .word_splitter(textwrap::WordSplitter::NoHyphenation)
        .word_separator(textwrap::WordSeparator::AsciiSpace);
    let mut line = Vec::new();
    theme.paint(&mut line, Role::Location, &format!("{time:>TIME$}"));
    line.extend_from_slice(b"  ");
    let rows = textwrap::wrap(&sentence, options);
    line.extend_from_slice(rows.join(&format!("\n{indent}")).as_bytes());
    line.push(b'\n');
    out.write_all(&line)
}

/// Writes an event as a line of JSON.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_json(out: &mut dyn Write, event: &Event) -> io::Result<()> {
    let Event { client, text, api, count, messages, times } = event;
    let mut json = JsonText::new(out);
    json.open(b'{')?;
    let time = times.and_then(|times| rfc3339(times.start));
    let end = times.and_then(|times| rfc3339(times.end));
    let api = Some(api.clone()).filter(|api| !api.is_empty());
    for (name, text) in [
        ("time", time),
        ("endTime", end),
        ("client", Some(client.clone())),
        ("text", Some(text.clone())),
        ("api", api),
    ] {
        json.key(name)?;
        match text {
            Some(text) => json.string(&text)?,
            None => json.null()?,
        }
    }
    json.key("count")?;
    json.unsigned(*count)?;
    for (name, place) in [("firstMessage", 0), ("lastMessage", 1)] {
        json.key(name)?;
        match messages {
            Some(messages) => json.unsigned(messages[place])?,
            None => json.null()?,
        }
    }
    json.close(b'}')?;
    json.end_line()
}
