//! Joins literals to runs of bytes, and selects the runs that are meant.
//!
//! Whatever could be a byte, in or between the runs that are read, is used or gets a note.

use std::ops::Range;

use super::literal::{Link, Literal, Value};
use super::numbers::Reading;
use super::{is_binary_data, is_text, short_frames};
use crate::input::text::decoded::{Found, MIXED};
use crate::input::text::packets::link_type;
use crate::input::text::place::PlacedError;
use crate::input::text::wholeness::{Frames, frames, groups, is_whole};

/// Adjacent bytes.
#[derive(Default, Debug)]
pub struct Run {
    pub found: Found,
    /// The first value that is no byte.
    pub error: Option<PlacedError>,
    /// The position of a number that was read as decimal, but may be octal.
    pub ambiguous: Option<usize>,
    /// The number of numbers, words of hex and strings.
    values: usize,
    /// Whether the syntax says that it is bytes.
    pub is_marked: bool,
    /// Whether it has rows of hex.
    pub has_rows: bool,
}

/// How likely a run is to be the bytes that the user means.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Evidence {
    /// Numbers that count up, or a short number.
    None,
    /// It may be a hash, an address, a name or a list of ids.
    Weak,
    /// It is written as bytes, but is short or unlike the protocol.
    Written,
    /// It has the zeros that the protocol is full of, or is a packet.
    Strong,
}

/// Joins literals to runs. If they `are_alone`, the text has nothing else, so that they need no anchor.
pub fn join(literals: Vec<Literal>, are_alone: bool) -> Vec<Run> {
    let mut runs = Vec::new();
    let mut chain: Vec<Literal> = Vec::new();
    for mut literal in literals {
        literal.is_anchor |=
            are_alone && matches!(literal.value, Value::List(_) | Value::Rows(_) | Value::Encoded(..));
        if literal.link == Link::Apart {
            push_chain(std::mem::take(&mut chain), &mut runs);
        }
        chain.push(literal);
    }
    push_chain(chain, &mut runs);
    runs
}

/// Adds the run of a chain. A list has several messages instead of pieces if each element begins with a header.
fn push_chain(chain: Vec<Literal>, runs: &mut Vec<Run>) {
    if chain.iter().all(Literal::begins_request) {
        runs.extend(chain.into_iter().flat_map(|literal| Run::of(vec![literal])));
    } else {
        runs.extend(Run::of(chain));
    }
}

impl Run {
    /// The bytes of literals that are linked: those from the first anchor to the last, and what is joined to them.
    /// They are one run, unless a whole message follows a short one.
    fn of(chain: Vec<Literal>) -> Vec<Run> {
        let is_joined = |literal: &&Literal| literal.link == Link::Joined;
        let Some(first) = chain.iter().position(|literal| literal.is_anchor) else { return Vec::new() };
        let last = chain.iter().rposition(|literal| literal.is_anchor).unwrap_or(first);
        let start = first - chain[1..=first].iter().rev().take_while(is_joined).count();
        let end = last + 1 + chain[last + 1..].iter().take_while(is_joined).count();
        let mut run = Run::default();
        run.found.at = chain[start].at;
        let mut places = Vec::new();
        let mut ends = Vec::new();
        for literal in chain.into_iter().take(end).skip(start) {
            places.push(literal.at..literal.end);
            if !run.add(literal) {
                break;
            }
            ends.push(run.found.bytes.len());
        }
        if run.error.is_some() {
            return vec![run];
        }
        let mut runs = Vec::new();
        for index in short_frames::followers(&run.found.bytes, &ends).into_iter().rev() {
            runs.push(run.split_off(ends[index - 1], places[index - 1].end..places[index].start));
        }
        // The first element of a list of frames is meant as bytes, however short it is.
        run.is_marked |= !runs.is_empty();
        runs.push(run);
        runs.reverse();
        runs
    }

    /// Takes off the bytes from an offset on. The text `between` separates them from those before.
    fn split_off(&mut self, offset: usize, between: Range<usize>) -> Run {
        let first = &mut self.found;
        let line_ends = first.line_ends.split_off(first.line_ends.partition_point(|end| *end <= offset));
        let found = Found {
            end: std::mem::replace(&mut first.end, between.start),
            notation: first.notation,
            line_ends: line_ends.into_iter().map(|end| end - offset).collect(),
            cut: first.cut.take(),
            may_continue: first.may_continue,
            ..Found::new(between.end, first.bytes.split_off(offset))
        };
        Run { found, error: None, ambiguous: None, ..*self }
    }

    /// Appends a literal. Returns `false` if the bytes after it cannot be placed.
    fn add(&mut self, literal: Literal) -> bool {
        let is_first = self.values == 0;
        let is_doubtful = !literal.is_anchor && literal.link == Link::Listed && !is_first;
        self.is_marked |= literal.is_marked;
        self.found.notes.extend(literal.notes);
        let mut values = 1;
        let reading = match literal.value {
            Value::Omission if is_first => {
                return self.note(literal.at, "bytes are omitted here, so the start is missing");
            }
            Value::Omission => {
                self.found.cut = Some(literal.at);
                return false;
            }
            Value::Unknown if is_first => {
                return self
                    .note(literal.at, "this value is not a literal, so the start of the bytes is missing");
            }
            Value::Unknown => {
                self.note(literal.at, "this value is not a literal; only the bytes before it are decoded");
                return false;
            }
            _ if is_doubtful => return self.note(literal.at, "this value may not be bytes, and is left out"),
            Value::String(_) if is_first && !literal.is_anchor => {
                return self.note(literal.at, "this string may not be bytes, and is left out");
            }
            Value::List(numbers) => {
                values = numbers.count;
                numbers.finish(false)
            }
            Value::Rows(numbers) => {
                values = numbers.count;
                self.has_rows = true;
                self.found.may_continue = true;
                numbers.finish(true)
            }
            Value::String(bytes) => Reading { bytes, notation: "a string", ..Reading::default() },
            Value::Encoded(bytes, notation) => Reading { bytes, notation, ..Reading::default() },
            Value::Invalid(bytes, error) => Reading { bytes, error: Some(error), ..Reading::default() },
        };
        self.found.end = literal.end;
        self.found.notation =
            if is_first || self.found.notation == reading.notation { reading.notation } else { MIXED };
        self.values += values;
        self.error = self.error.take().or(reading.error);
        self.ambiguous = self.ambiguous.or(reading.ambiguous);
        let start = self.found.bytes.len();
        self.found.line_ends.extend(reading.line_ends.iter().map(|end| start + end));
        if is_first {
            self.found.bytes = reading.bytes;
        } else {
            self.found.bytes.extend(reading.bytes);
        }
        true
    }

    /// Adds a note on something that is left out, after which the run goes on.
    fn note(&mut self, at: usize, message: &str) -> bool {
        self.found.notes.push(PlacedError::new(at, message));
        true
    }

    pub fn evidence(&self) -> Evidence {
        /// Fewer bytes are a single field.
        const SHORTEST: usize = 4;
        /// The length of an address or an id.
        const WORD: usize = 8;
        let bytes = &self.found.bytes;
        let is_word = self.has_rows && self.values == 1;
        // The numbers above the columns of a table, or a list of partitions.
        let counts_up = bytes.len() > 2 && bytes.windows(2).all(|pair| pair[0].wrapping_add(1) == pair[1]);
        let is_mostly_wrong =
            self.error.is_some() && bytes.len() * 8 < self.values * 6 && !bytes.starts_with(&[0, 0]);
        if !self.is_marked
            && (counts_up || is_mostly_wrong || bytes.len() < 2 || (is_word && bytes.len() < 6))
        {
            return Evidence::None;
        }
        let is_data = if self.is_marked { bytes.contains(&0) } else { is_binary_data(bytes) };
        let is_long = bytes.len() >= SHORTEST && (bytes.len() > WORD || !is_word);
        if (is_data && is_long) || is_whole(bytes) || link_type(bytes).is_some() {
            Evidence::Strong
        } else if (self.is_marked && !is_text(bytes)) || (self.has_rows && !is_word) {
            Evidence::Written
        } else {
            Evidence::Weak
        }
    }
}

/// Joins runs that are pieces of one frame, as its size field confirms: a header and a body in two constants.
pub fn complete(runs: Vec<Run>) -> Vec<Run> {
    let pieces: Vec<&[u8]> = runs.iter().map(|run| &run.found.bytes[..]).collect();
    let counts = groups(&pieces);
    let mut runs = runs.into_iter();
    let mut completed = Vec::new();
    for count in counts {
        let Some(mut first) = runs.next() else { break };
        for next in runs.by_ref().take(count - 1) {
            first.found.bytes.extend(next.found.bytes);
            first.found.end = next.found.end;
            if first.found.notation != next.found.notation {
                first.found.notation = MIXED;
            }
            first.found.notes.extend(next.found.notes);
            first.found.cut = first.found.cut.or(next.found.cut);
            first.error = first.error.or(next.error);
            first.values += next.values;
        }
        completed.push(first);
    }
    completed
}

/// Returns the runs with at least the `needed` evidence, and notes for the others that could be bytes.
///
/// # Errors
/// If each of these runs has an error.
pub fn select(runs: Vec<Run>, needed: Evidence) -> Result<Vec<Found>, PlacedError> {
    let evidence: Vec<Evidence> = runs.iter().map(Run::evidence).collect();
    let first = evidence.iter().position(|evidence| *evidence >= needed).unwrap_or(0);
    let last = evidence.iter().rposition(|evidence| *evidence >= needed).unwrap_or(0);
    // Whatever follows the start of a frame may be its rest.
    let is_unfinished = runs.get(last).is_some_and(|run| {
        let Frames { whole, missing } = frames(&run.found.bytes);
        whole == 0 && missing.is_some() && run.found.bytes.starts_with(&[0, 0]) && run.found.cut.is_none()
    });
    let end = if is_unfinished { runs.len() } else { last };
    let mut selected = Vec::new();
    let mut notes = Vec::new();
    let mut errors = Vec::new();
    for (index, (run, evidence)) in runs.into_iter().zip(evidence).enumerate() {
        let is_between = (first..end).contains(&index);
        if evidence >= needed {
            match run.error {
                Some(error) => errors.push(error),
                None => selected.push(run.found),
            }
        } else if evidence == Evidence::Written
            || (is_between && (evidence == Evidence::Weak || run.has_rows))
        {
            notes.push(left_out(&run));
        }
    }
    let Some(found) = selected.first_mut() else {
        return errors.into_iter().next().map_or(Ok(Vec::new()), Err);
    };
    found.notes.extend(notes);
    found.notes.extend(errors.iter().map(with_error_left_out));
    Ok(selected)
}

/// The note for bytes that are not read because of an error.
pub fn with_error_left_out(error: &PlacedError) -> PlacedError {
    PlacedError::new(error.at, format!("{}; these bytes are left out", error.message))
}

/// The note for a run that is not read.
pub fn left_out(run: &Run) -> PlacedError {
    let message = match run.found.bytes.len() {
        1 => "this byte does not seem to belong to a message, and is left out".to_owned(),
        count => format!("these {count} bytes do not seem to belong to a message, and are left out"),
    };
    PlacedError::new(run.found.at, message)
}
