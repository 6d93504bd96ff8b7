//! Notes that wait until a report has been written, so that its answer is on the first screen.

use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::cli::terminal::streams::say;
use kdissect::{Note, Outcome};

/// Further kinds of notes are shown at once, so that memory stays bounded.
const MAX_HELD: usize = 1000;

#[derive(Default)]
struct Held {
    /// The first note of each kind, with the count of all.
    notes: Vec<Note>,
    flaws: Flaws,
}

static HELD: Mutex<Option<Held>> = Mutex::new(None);

fn held() -> MutexGuard<'static, Option<Held>> {
    HELD.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Why an input counts as malformed.
#[derive(Default)]
pub struct Flaws {
    /// The numbers of malformed and truncated messages, as a phrase.
    messages: Option<String>,
    /// Whether a note names one, such as a damaged file.
    has_note: bool,
}

impl Flaws {
    /// Gives the reason for exit status 1, unless a note has done so.
    pub fn say(&self) {
        match &self.messages {
            Some(messages) => say(format!("note: found {messages} (see `kdissect list --errors`)")),
            None if self.has_note => {}
            None => say("note: the input is partly malformed (see `kdissect list --errors`)"),
        }
    }
}

/// Writes a report, and then the notes about its input, with one line for each kind.
pub fn after<T>(report: impl FnOnce() -> T) -> (T, Flaws) {
    *held() = Some(Held::default());
    let result = report();
    let Held { notes, flaws } = held().take().unwrap_or_default();
    for note in notes {
        match note.count {
            1 => say(format!("note: {note}")),
            count => say(format!("note: {note} (the first of {count} similar notes; see `kdissect list`)")),
        }
    }
    (result, flaws)
}

/// Keeps a note if a report is being made. Returns whether it was kept.
pub(super) fn keep(note: &Note) -> bool {
    let mut held = held();
    let Some(Held { notes, flaws }) = held.as_mut() else { return false };
    flaws.has_note |= note.is_error;
    if note.failed_input.is_some() {
        return false;
    }
    let is_foldable = note.kind.is_some_and(|kind| !kind.is_measurement());
    let is_alike = |first: &&mut Note| first.kind == note.kind && (is_foldable || first.text == note.text);
    if let Some(first) = notes.iter_mut().find(is_alike) {
        first.count += note.count;
    } else if notes.len() < MAX_HELD {
        notes.push(note.clone());
    } else {
        return false;
    }
    true
}

/// Keeps the numbers of flawed messages in the input of a report.
pub(super) fn keep_flaws(outcome: &Outcome) {
    let mut parts = Vec::new();
    for (count, flaw) in [(outcome.malformed, "malformed"), (outcome.truncated, "truncated")] {
        match count {
            0 => {}
            1 => parts.push(format!("1 {flaw} message")),
            _ => parts.push(format!("{count} {flaw} messages")),
        }
    }
    if let Some(held) = held().as_mut()
        && !parts.is_empty()
    {
        // An HTML report reads a part of its input again.
        held.flaws.messages.get_or_insert(parts.join(" and "));
    }
}
