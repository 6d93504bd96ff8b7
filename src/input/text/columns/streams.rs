//! Joins rows to messages.
//!
//! The pieces of different directions and connections can alternate. Fields such as `tx` and a connection id tell
//! them apart, but a log does not say which fields these are. So the ones count that give the most complete frames.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

use super::column::Row;
use super::position::{fields, labels};
use crate::input::text::decoded::Found;
use crate::input::text::wholeness::{frames, has_request_header, is_whole};

/// The bytes of one or more rows.
pub struct Message {
    pub found: Found,
    /// Whether they are complete frames.
    pub is_whole: bool,
    /// The indexes of the lines of its rows, unless it is whole.
    pub lines: Vec<usize>,
}

/// The number of bytes in complete frames.
pub fn whole_bytes(messages: &[Message]) -> usize {
    messages.iter().filter(|message| message.is_whole).map(|message| message.found.bytes.len()).sum()
}

/// Whether bytes begin with a size field of less than 16 MiB, or with a request header.
pub fn may_begin_message(bytes: &[u8]) -> bool {
    let frames = frames(bytes);
    frames.whole > 0 || (frames.missing.is_some() && bytes[0] == 0) || has_request_header(bytes)
}

/// Joins the rows of all columns. The pieces of a message are mostly in one column.
pub fn across_columns(rows: &[Row<'_>]) -> Vec<Message> {
    let columns = divide(rows.iter().map(|row| (row.column, row)));
    let apart = Vec::from_iter(columns.iter().flat_map(|rows| by_fields(rows)));
    if columns.len() == 1 || apart.iter().all(|message| message.is_whole) {
        return apart;
    }
    let together = of_stream(&Vec::from_iter(rows));
    if whole_bytes(&together) > whole_bytes(&apart) { together } else { apart }
}

/// Joins the rows of one column.
pub fn in_column(rows: &[Row<'_>]) -> Vec<Message> {
    by_fields(&Vec::from_iter(rows))
}

/// Divides rows into streams by none, one or two of their fields.
fn by_fields(rows: &[&Row<'_>]) -> Vec<Message> {
    let mut best = of_stream(rows);
    if best.iter().all(|message| message.is_whole) {
        return best;
    }
    let names = names_of_streams(rows);
    let singles = (0..names.len()).map(|one| (one, one));
    let pairs = (0..names.len()).flat_map(|one| (0..one).map(move |other| (one, other)));
    for (one, other) in singles.chain(pairs) {
        let keyed =
            rows.iter().enumerate().map(|(index, row)| ((names[one][index], names[other][index]), *row));
        let messages = Vec::from_iter(divide(keyed).iter().flat_map(|stream| of_stream(stream)));
        // The pieces of a faulty message belong together too. One that stood alone could begin inside a secret.
        let score = |messages: &[Message]| (whole_bytes(messages), Reverse(messages.len()));
        if score(&messages) > score(&best) {
            best = messages;
            if best.iter().all(|message| message.is_whole) {
                break;
            }
        }
    }
    best
}

/// The values of the fields that can name a stream, one for each row. Those with the fewest values are first, since
/// times and counters have many.
fn names_of_streams<'a>(rows: &[&Row<'a>]) -> Vec<Vec<&'a str>> {
    const BEFORE: usize = 12;
    const AFTER: usize = 6;
    /// Each pair takes a pass over the rows.
    const MOST: usize = 5;
    let before =
        (0..BEFORE).map(|nth| Vec::from_iter(rows.iter().map(|row| fields(row.prefix).nth_back(nth))));
    let after = (0..AFTER).map(|nth| Vec::from_iter(rows.iter().map(|row| fields(row.cell.tail).nth(nth))));
    let mut names = Vec::new();
    for values in before.chain(after) {
        let values = Vec::from_iter(values.into_iter().map(Option::unwrap_or_default));
        let count = HashSet::<&&str>::from_iter(&values).len();
        if 1 < count && count < rows.len() {
            names.push((count, values));
            names.sort_by_key(|(count, _)| *count);
            names.truncate(MOST);
        }
    }
    names.into_iter().map(|(_, values)| values).collect()
}

/// Groups values by their keys, in the order of their first appearance.
fn divide<K: Eq + std::hash::Hash, V>(keyed: impl Iterator<Item = (K, V)>) -> Vec<Vec<V>> {
    let mut indexes = HashMap::new();
    let mut groups: Vec<Vec<V>> = Vec::new();
    for (key, value) in keyed {
        let index = *indexes.entry(key).or_insert(groups.len());
        if index == groups.len() {
            groups.push(Vec::new());
        }
        groups[index].push(value);
    }
    groups
}

/// Rows that follow each other, with all their bytes.
struct Stream<'s, 'a> {
    rows: &'s [&'s Row<'a>],
    bytes: Vec<u8>,
    /// The offset at which each row begins, and the end of the last one.
    starts: Vec<usize>,
    /// The offsets from which frames lead to no end of a row. Following them again would take quadratic time.
    dead_ends: HashSet<usize>,
}

/// Joins rows to complete frames where their size fields allow it, and the others by their looks.
fn of_stream(rows: &[&Row<'_>]) -> Vec<Message> {
    let mut stream = Stream { rows, bytes: Vec::new(), starts: vec![0], dead_ends: HashSet::new() };
    for row in rows {
        stream.bytes.extend(&row.cell.bytes);
        stream.starts.push(stream.bytes.len());
    }
    let width = width_of_pieces(rows);
    let mut messages: Vec<Message> = Vec::new();
    let mut index = 0;
    while let Some(row) = rows.get(index) {
        let is_open =
            messages.last().is_some_and(|last| !last.is_whole) && continues(rows[index - 1], row, width);
        // Within a faulty message, a field and its length can look like a frame.
        let is_within = is_open && Some(rows[index - 1].cell.bytes.len()) == width;
        if !is_within
            && !row.is_message
            && let Some(ends) = stream.ends_of_frames(index)
        {
            index = stream.push_frames(index, &ends, &mut messages);
            continue;
        }
        if is_open && let Some(last) = messages.last_mut() {
            last.found.line_ends.push(last.found.bytes.len());
            last.found.bytes.extend(&row.cell.bytes);
            last.found.end = row.cell.piece.end();
            last.found.cut = cut(row);
            last.lines.push(row.line);
        } else {
            let found = Found { cut: cut(row), ..found(row, row, &row.cell.bytes) };
            messages.push(Message { found, is_whole: false, lines: vec![row.line] });
        }
        index += 1;
    }
    // The end of a piece says nothing about the end of a message.
    for message in &mut messages {
        let mut start = 0;
        message.found.line_ends.retain(|end| Some(*end - std::mem::replace(&mut start, *end)) != width);
    }
    messages
}

impl Stream<'_, '_> {
    /// The ends of the frames that begin with a row, if the last of them ends with a row.
    fn ends_of_frames(&mut self, first: usize) -> Option<Vec<usize>> {
        let mut ends = Vec::new();
        let mut at = self.starts[first];
        while !self.dead_ends.contains(&at) {
            let Some(missing) = self.bytes.get(at..at + 4).and_then(|size| frames(size).missing) else {
                break;
            };
            let end = at + 4 + missing;
            if end > self.bytes.len() || self.is_interrupted(at, end) {
                break;
            }
            ends.push(end);
            if self.starts.binary_search(&end).is_ok() {
                return Some(ends);
            }
            at = end;
        }
        self.dead_ends.extend(ends);
        None
    }

    /// Whether a frame only seems complete, because the next message has as many bytes as it lacks.
    fn is_interrupted(&self, start: usize, end: usize) -> bool {
        let (first, last) = (self.row_at(start), self.row_at(end - 1));
        if first == last {
            return false;
        }
        let [first, before_last, last] = [first, last - 1, last].map(|index| self.rows[index]);
        // Only the last piece of a message is shorter than the first.
        let has_ended = before_last.cell.bytes.len() < first.cell.bytes.len();
        let begins_next = last.cell.bytes.len() == first.cell.bytes.len()
            && last.cell.bytes.starts_with(&[0, 0])
            && may_begin_message(&last.cell.bytes);
        first.cell.is_cut
            || (has_ended && begins_next)
            || (!have_same_words(first, last) && (has_ended || is_whole(&last.cell.bytes)))
    }

    fn row_at(&self, offset: usize) -> usize {
        self.starts.partition_point(|start| *start <= offset) - 1
    }

    /// Adds frames that begin with a row. Returns the index of the row after them.
    fn push_frames(&self, first: usize, ends: &[usize], messages: &mut Vec<Message>) -> usize {
        let mut start = self.starts[first];
        let mut last = first;
        for (index, &end) in ends.iter().enumerate() {
            let row = self.row_at(start);
            last = self.row_at(end - 1);
            // Frames that begin in the same line stay together.
            if index + 1 < ends.len() && self.row_at(end) == row {
                continue;
            }
            let mut found = found(self.rows[row], self.rows[last], &self.bytes[start..end]);
            if end == self.starts[last + 1] {
                found.cut = cut(self.rows[last]);
            }
            messages.push(Message { found, is_whole: true, lines: Vec::new() });
            start = end;
        }
        last + 1
    }
}

fn found(first: &Row<'_>, last: &Row<'_>, bytes: &[u8]) -> Found {
    Found {
        end: last.cell.piece.end(),
        notation: first.notation.name(),
        may_continue: first.notation.is_hex(),
        ..Found::new(first.cell.piece.at, bytes.to_vec())
    }
}

/// Whether the prefixes of two rows differ only in their values, and so not in the direction.
fn have_same_words(one: &Row<'_>, other: &Row<'_>) -> bool {
    labels(one.prefix).eq(labels(other.prefix))
}

/// The position at which a row omits bytes.
fn cut(row: &Row<'_>) -> Option<usize> {
    if row.cell.is_cut { Some(row.cell.piece.end()) } else { None }
}

/// The number of bytes at which long messages are divided, if they seem to be.
fn width_of_pieces(rows: &[&Row<'_>]) -> Option<usize> {
    let widest = rows.iter().map(|row| row.cell.bytes.len()).max()?;
    let count = rows.iter().filter(|row| row.cell.bytes.len() == widest).count();
    if widest.is_power_of_two() || (count > 1 && widest.is_multiple_of(4)) { Some(widest) } else { None }
}

/// Whether a row goes on with the bytes of the one before it, although no size field confirms that.
fn continues(previous: &Row<'_>, row: &Row<'_>, width: Option<usize>) -> bool {
    let is_full = Some(previous.cell.bytes.len()) == width;
    have_same_words(previous, row)
        && !previous.cell.is_cut
        && !previous.is_message
        && !row.is_message
        && !has_request_header(&row.cell.bytes)
        && (is_full || (row.line == previous.line + 1 && !row.cell.bytes.starts_with(&[0, 0])))
}
