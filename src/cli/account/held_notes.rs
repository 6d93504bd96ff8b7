//! Notes that wait until the answer has been written, so that it is on the first screen and each kind takes one line.

use crate::cli::terminal::streams::say_wrapped;
use kdissect::Note;
use kdissect::capture::{Lack, NoteSubject};

/// Further kinds of notes are shown at once, so that memory stays bounded.
const MAX_HELD: usize = 1000;

/// The first note of each kind, with the count of all.
#[derive(Default)]
pub(super) struct HeldNotes(Vec<Note>);

impl HeldNotes {
    /// Returns whether there was room for the note.
    pub fn keep(&mut self, note: &Note) -> bool {
        let is_foldable = note.kind.is_some_and(|kind| !kind.is_measurement());
        let is_alike =
            |first: &&mut Note| first.kind == note.kind && (is_foldable || first.text == note.text);
        if let Some(first) = self.0.iter_mut().find(is_alike) {
            first.count += note.count;
        } else if self.0.len() < MAX_HELD {
            self.0.push(note.clone());
        } else {
            return false;
        }
        true
    }

    /// Prints one line for each kind, except for the places of a loss that `is_summed_up` anyway.
    pub fn say(&self, is_summed_up: impl Fn(Lack) -> bool) {
        for note in &self.0 {
            if matches!(note.subject, NoteSubject::Loss(lack) if is_summed_up(lack)) {
                continue;
            }
            match note.count {
                1 => say_wrapped(format!("note: {note}")),
                count => say_wrapped(format!(
                    "note: {note} (the first of {count} similar notes; see `kdissect list`)"
                )),
            }
        }
    }
}
