//! Takes off what was put around a text on its way from a program to the user.
//!
//! Each tool on that way adds a layer: a container runtime splits long lines and adds a prefix, a log service
//! quotes them in JSON or CSV and puts the newest first, a terminal wraps them, and a mail program adds
//! marks. The layers come in any order, so they are removed one at a time until none is left. Nothing here
//! knows a client or a notation.

mod csv;
mod excerpts;
mod json;
mod logfmt;
mod order;
mod prefix;
mod prompt;
mod record;
mod time;
mod truncated_json;
mod wrapping;

use std::borrow::Cow;
use std::collections::{HashMap, HashSet};
use std::ops::Range;

pub(super) use self::prefix::is_entry;
pub(super) use self::record::Field;
use self::time::LogTime;
pub(super) use self::time::is_unix_time;
use super::limits::TextLimits;
use super::place::{Piece, PlacedError};

/// The maximum length of all prefixes of a line, in bytes.
const LONGEST_PREFIX: usize = 400;

/// The maximum number of layers that are removed. Further ones stay in the lines.
const MAX_LAYERS: usize = 8;

/// A text without its wrapping.
pub(super) struct Unwrapped<'a> {
    original: &'a str,
    is_changed: bool,
    /// Whether more was removed or changed than the times and levels of a logger.
    pub has_layers: bool,
    /// The lines, oldest first.
    pub lines: Vec<Line<'a>>,
    /// Notes on what the wrapping has lost, with positions in the original text.
    pub notes: Vec<PlacedError>,
}

/// A line as the program wrote it.
#[derive(Clone, Default)]
pub(super) struct Line<'a> {
    /// Its position in the original text.
    pub at: usize,
    pub text: Cow<'a, str>,
    /// The container or process, if the wrapping names it.
    pub source: Cow<'a, str>,
    /// The other fields of its record in a structured log.
    pub fields: Vec<Field>,
    /// The position in `text` of the first line break that was removed and may have stood for any number of
    /// spaces.
    pub guessed_at: Option<usize>,
    /// The time in the innermost layer that has one.
    time: Option<LogTime>,
    /// Whether the next line of the same source is the rest of it.
    is_partial: bool,
    /// Whether it is from the same record as the line before it.
    continues_record: bool,
}

/// The lines as one text.
pub(super) struct Joined<'a> {
    pub text: Cow<'a, str>,
    origins: Vec<Origin>,
}

/// Where a line of a joined text comes from.
struct Origin {
    joined: usize,
    original: usize,
    /// The number of bytes that are the same in both texts.
    same: usize,
}

/// Removes the wrapping of a text. The run time is linear in its length.
///
/// # Errors
/// If its lines and fields exceed the limits.
pub(super) fn unwrap(text: &str, limits: TextLimits) -> Result<Unwrapped<'_>, PlacedError> {
    let mut room = limits.room();
    let count = text.bytes().filter(|byte| *byte == b'\n').count() + 1;
    room.take_lines(count);
    room.check()?;
    let mut lines = Vec::with_capacity(count);
    lines.extend(Piece::whole(text).lines().map(Line::of));
    let mut is_changed = text.contains(NO_BREAK_SPACE);
    is_changed |= excerpts::remove(&mut lines);
    is_changed |= prompt::remove_attached(&mut lines);
    let mut notes = Vec::new();
    for _ in 0..MAX_LAYERS {
        let is_removed = prefix::remove_marks(&mut lines)
            || wrapping::rejoin(&mut lines)
            || prefix::remove_collectors(&mut lines)
            || csv::unquote(&mut lines, &mut room)
            || json::unquote(&mut lines, &mut notes, &mut room);
        room.check()?;
        if !is_removed {
            break;
        }
        is_changed = true;
        order::by_collector(&mut lines);
        join_parts(&mut lines);
    }
    is_changed |= order::by_program(&mut lines);
    let has_layers = is_changed;
    is_changed |= prefix::remove_levels(&mut lines);
    Ok(Unwrapped { original: text, is_changed, has_layers, lines, notes })
}

/// The part of a line that can be prefixes.
pub(super) fn head(line: &str) -> &str {
    let end = (0..=LONGEST_PREFIX.min(line.len())).rev().find(|end| line.is_char_boundary(*end));
    &line[..end.unwrap_or(0)]
}

impl<'a> Unwrapped<'a> {
    /// Reverses the order of the records, for a reader that sees from their content that the newest is first.
    pub fn reverse(&mut self) {
        order::reverse(&mut self.lines, &|_, line| line.continues_record);
        self.is_changed = true;
    }

    /// Frees the lines.
    pub fn into_notes(self) -> Vec<PlacedError> {
        self.notes
    }

    /// Joins the lines. Each field that could be bytes becomes a line after that of its record.
    pub fn joined(&self) -> Joined<'a> {
        if !self.is_changed {
            let origin = Origin { joined: 0, original: 0, same: self.original.len() };
            return Joined { text: self.original.into(), origins: vec![origin] };
        }
        let mut text = String::new();
        let mut origins = Vec::new();
        // A short piece of a message does not look like bytes, but it is in the same field as the others.
        let fields = self.lines.iter().flat_map(|line| &line.fields);
        let with_bytes =
            HashSet::<&str>::from_iter(fields.filter(|field| field.may_be_bytes()).map(|field| &*field.path));
        for line in &self.lines {
            let same = if matches!(line.text, Cow::Borrowed(_)) { line.text.len() } else { 0 };
            origins.push(Origin { joined: text.len(), original: line.at, same });
            text.push_str(&line.text);
            text.push('\n');
            for field in line.fields.iter().filter(|field| with_bytes.contains(&*field.path)) {
                match field.dump() {
                    Some(rows) => text.push_str(&format!("{rows}\n")),
                    None => text.push_str(&format!("{}: {}\n", field.name(), field.literal)),
                }
            }
        }
        Joined { text: text.into(), origins }
    }
}

impl Joined<'_> {
    /// Converts a position to one in the original text. In a line that was quoted or wrapped, that is its
    /// start.
    pub fn original(&self, at: usize) -> usize {
        let following = self.origins.partition_point(|origin| origin.joined <= at);
        self.origins[..following]
            .last()
            .map_or(0, |origin| origin.original + (at - origin.joined).min(origin.same))
    }
}

/// Web pages and chat programs keep the columns of dumps with it.
const NO_BREAK_SPACE: char = '\u{a0}';

impl<'a> Line<'a> {
    fn of(piece: Piece<'a>) -> Line<'a> {
        let mut line = Line { at: piece.at, text: piece.text.into(), ..Line::default() };
        if !piece.text.is_ascii() && piece.text.contains(NO_BREAK_SPACE) {
            line.text = piece.text.replace(NO_BREAK_SPACE, " ").into();
        }
        line
    }

    /// The time in microseconds, given the position at which the message begins. The time of the program is
    /// preferred to those of collectors. Whole seconds do not count, since they would show as latencies.
    pub fn time(&self, message: usize) -> Option<u64> {
        let own = time::last(head(&self.text[..message]));
        [own, self.time].into_iter().flatten().find(|time| time.has_fraction).map(|time| time.micros)
    }

    /// The first field whose path ends with `path`, such as `size` or `payload.data`.
    pub fn field(&self, path: &str) -> Option<&Field> {
        self.fields.iter().find(|field| field.has_path(path))
    }

    /// Takes the time of an inner layer, unless that of an outer one is more precise.
    fn set_time(&mut self, time: Option<LogTime>) {
        let has_fraction = self.time.is_some_and(|time| time.has_fraction);
        if time.is_some_and(|time| time.has_fraction || !has_fraction) {
            self.time = time;
        }
    }

    fn part(&self, range: Range<usize>) -> Cow<'a, str> {
        match &self.text {
            Cow::Borrowed(text) => Cow::Borrowed(&text[range]),
            Cow::Owned(text) => Cow::Owned(text[range].to_owned()),
        }
    }

    fn remove_prefix(&mut self, length: usize) {
        if matches!(self.text, Cow::Borrowed(_)) {
            self.at += length;
        }
        self.text = self.part(length..self.text.len());
        self.guessed_at = self.guessed_at.map(|at| at.saturating_sub(length));
    }
}

/// Joins the parts into which a container runtime has split long lines.
fn join_parts(lines: &mut Vec<Line<'_>>) {
    if !lines.iter().any(|line| line.is_partial) {
        return;
    }
    // The indexes of the lines that lack their end, by source.
    let mut begun: HashMap<Cow<'_, str>, usize> = HashMap::new();
    for mut line in std::mem::take(lines) {
        let is_partial = std::mem::take(&mut line.is_partial);
        let source = line.source.clone();
        let index = begun.remove(&source).unwrap_or(lines.len());
        match lines.get_mut(index) {
            Some(start) => start.text.to_mut().push_str(&line.text),
            None => lines.push(line),
        }
        if is_partial {
            begun.insert(source, index);
        }
    }
}

#[cfg(test)]
mod tests;
