//! Long lines that were broken at a width: by a terminal, by `fold`, by a collector with a limit, or by a
//! logger that prints its messages in a column, such as that of Python's Rich.
//!
//! Rows of dumps also have one width, and so have lines that were cut off. So lines are only joined in a text
//! that shows signs of wrapping, and never to a line that looks like the start of another.

use std::collections::HashSet;

use super::{Line, prefix};
use crate::input::text::dump;

/// No terminal and no limit is narrower, in characters.
const MIN_WIDTH: usize = 40;

/// Joins wrapped lines. Returns whether there were any.
pub(super) fn rejoin(lines: &mut Vec<Line<'_>>) -> bool {
    rejoin_columns(lines) || rejoin_at_margin(lines)
}

fn width(text: &str) -> usize {
    text.chars().count()
}

/// Whether the first word of `next` had no room after `used` characters of a line.
fn is_break_needed(used: usize, next: &str, margin: usize) -> bool {
    used + 1 + width(next.split(' ').next().unwrap_or_default()) > margin
}

/// Joins lines that were broken at the right margin, and go on at the left one.
fn rejoin_at_margin(lines: &mut Vec<Line<'_>>) -> bool {
    let margin = lines.iter().map(|line| width(&line.text)).max().unwrap_or(0);
    if margin < MIN_WIDTH || !lines.iter().any(|line| has_sign_of_log(&line.text)) {
        return false;
    }
    let starts = Starts::of(lines, margin);
    if !is_wrapped(lines, margin, &starts) {
        return false;
    }
    let count = lines.len();
    let mut string = OpenString::default();
    let mut used = 0;
    for line in std::mem::take(lines) {
        let length = width(&line.text);
        let is_next = |last: &&mut Line<'_>| {
            last.source == line.source && is_break_needed(used, &line.text, margin) && !starts.has(&line.text)
        };
        match lines.last_mut().filter(is_next) {
            Some(last) if used == margin || last.text.ends_with(' ') => {
                string.read(&line.text);
                last.text.to_mut().push_str(&line.text);
            }
            // Spaces at the end of a line are often removed.
            Some(last) if string.quote.is_some() || prefix::level(&last.text).is_some() => {
                string.read(&line.text);
                append_guessed(last, " ", &line.text);
            }
            _ => {
                string = OpenString::default();
                string.read(&line.text);
                lines.push(line);
            }
        }
        used = length;
    }
    lines.len() < count
}

/// Whether a line has something that rows of dumps and lists of numbers do not have.
fn has_sign_of_log(text: &str) -> bool {
    text.contains(['\\', '"']) || (text.contains(':') && prefix::level(text).is_some())
}

/// Whether a line ends at the margin within a string of bytes or an object, or several entries of a log do,
/// and the next line is not the start of another.
fn is_wrapped(lines: &[Line<'_>], margin: usize, starts: &Starts) -> bool {
    const MIN_ENTRIES: usize = 3;
    const MIN_ESCAPES: usize = 3;
    let mut entries = 0;
    let mut string = OpenString::default();
    for (line, next) in lines.iter().zip(&lines[1..]) {
        let used = width(&line.text);
        let is_full =
            used == margin || (line.text.ends_with(' ') && is_break_needed(used, &next.text, margin));
        if !is_full || starts.has(&next.text) || dump::is_row_with_characters(&line.text) {
            string = OpenString::default();
            continue;
        }
        string.read(&line.text);
        // In source code, a backslash at the end continues a string.
        let is_in_bytes = string.quote.is_some() && string.escapes >= MIN_ESCAPES && !string.is_escaping;
        let is_in_object = line.text.starts_with("{\"") && !line.text.trim_end().ends_with(['}', ',']);
        // A line of bytes can follow its heading.
        let has_words = next.text.contains(' ') && next.text.contains(|c| matches!(c, 'g'..='w' | 'G'..='W'));
        entries += usize::from(has_words && prefix::level(&line.text).is_some());
        if is_in_bytes || is_in_object || entries >= MIN_ENTRIES {
            return true;
        }
    }
    false
}

/// How the lines of a text begin, as far as they are certainly not the rest of another.
struct Starts(HashSet<Vec<u8>>);

impl Starts {
    fn of(lines: &[Line<'_>], margin: usize) -> Starts {
        let mut shapes = HashSet::new();
        let mut used = 0;
        for line in lines {
            if used == 0 || !is_break_needed(used, &line.text, margin) {
                shapes.insert(Starts::shape(&line.text));
            }
            used = width(&line.text);
        }
        Starts(shapes)
    }

    /// The first characters, with the same one for all digits of times, threads and offsets.
    fn shape(text: &str) -> Vec<u8> {
        const LENGTH: usize = 8;
        let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'A'..=b'F');
        text.bytes().take(LENGTH).map(|byte| if is_digit(byte) { b'0' } else { byte }).collect()
    }

    fn has(&self, text: &str) -> bool {
        text.is_empty() || self.0.contains(&Starts::shape(text))
    }
}

/// The string that the text so far ends in.
#[derive(Default)]
struct OpenString {
    quote: Option<u8>,
    /// The number of its escapes for bytes.
    escapes: usize,
    is_escaping: bool,
}

impl OpenString {
    fn read(&mut self, text: &str) {
        for byte in text.bytes() {
            if std::mem::take(&mut self.is_escaping) {
                self.escapes += usize::from(matches!(byte, b'x' | b'0'..=b'3'));
            } else if self.quote == Some(byte) {
                self.quote = None;
            } else if self.quote.is_some() {
                self.is_escaping = byte == b'\\';
            } else if matches!(byte, b'"' | b'\'') {
                self.quote = Some(byte);
                self.escapes = 0;
            }
        }
    }
}

fn append_guessed(line: &mut Line<'_>, space: &str, text: &str) {
    line.guessed_at.get_or_insert(line.text.len());
    line.text.to_mut().extend([space, text]);
}

/// The column of a message, between that of the level and that of the source file.
struct Column {
    indent: usize,
    /// The position at which the message ends in its first line.
    end: usize,
    /// In characters. It is only known if the source file shows where it ends.
    width: Option<usize>,
}

impl Column {
    fn of(text: &str) -> Option<Column> {
        let level = prefix::level(text)?;
        let indent = text.len() - text[level.end..].trim_start_matches(' ').len();
        let text = text.trim_end();
        if indent == level.end || indent >= text.len() {
            return None;
        }
        let is_place =
            |word: &str| word.split_once(".py:").is_some_and(|(_, line)| line.parse::<u32>().is_ok());
        Some(match text[indent..].rsplit_once(' ') {
            Some((message, place)) if is_place(place) => {
                Column { indent, end: indent + message.trim_end().len(), width: Some(width(message)) }
            }
            _ => Column { indent, end: text.len(), width: None },
        })
    }

    /// The content of a line that has nothing in the columns before.
    fn content<'t>(&self, text: &'t str) -> Option<&'t str> {
        let content = text.trim_start_matches(' ');
        let indent = text.len() - content.len();
        if indent >= self.indent && !content.is_empty() { Some(text[self.indent..].trim_end()) } else { None }
    }
}

/// Joins the lines of messages that were wrapped within a column.
fn rejoin_columns(lines: &mut Vec<Line<'_>>) -> bool {
    const INDENT: &str = "        ";
    if !lines.iter().any(|line| line.text.starts_with(INDENT) && line.text.contains("\\x")) {
        return false;
    }
    let margin = lines.iter().map(|line| width(line.text.trim_end())).max().unwrap_or(0);
    let count = lines.len();
    let mut rest = std::mem::take(lines).into_iter().peekable();
    while let Some(mut line) = rest.next() {
        if let Some(column) = Column::of(&line.text) {
            let room = column.width.unwrap_or(margin.saturating_sub(column.indent));
            let mut last = line.text[column.indent..column.end].to_owned();
            let mut end = column.end;
            while let Some(content) = rest.peek().and_then(|next| column.content(&next.text))
                && is_break_needed(width(&last), content, room)
            {
                // Only a word that fills the column is split.
                let is_split = width(&last) >= room && !last.contains(' ');
                line.text.to_mut().truncate(end);
                append_guessed(&mut line, if is_split { "" } else { " " }, content);
                end = line.text.len();
                last = content.to_owned();
                rest.next();
            }
        }
        lines.push(line);
    }
    lines.len() < count
}
