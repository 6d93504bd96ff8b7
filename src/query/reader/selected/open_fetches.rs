//! Consumers and followers always have a Fetch request in flight. At the end of a capture, these get no note unless they
//! are overdue, and then they share one.

use crate::capture::tcp::CloseReason;
use crate::capture::{CaptureNote, Note, NoteSubject};
use crate::protocol::api_keys::{FETCH, SHARE_FETCH};

#[derive(Default)]
pub(super) struct OpenFetches {
    count: u64,
    /// The number of the oldest request, and the note about it alone.
    oldest: Option<(u64, Note)>,
}

impl OpenFetches {
    /// Returns whether the note is about such a request.
    pub fn add(&mut self, note: &CaptureNote, subject: NoteSubject) -> bool {
        let CaptureNote::Unanswered {
            request,
            reason: CloseReason::EndOfCapture,
            ended: None,
            may_be_missing: false,
            is_held,
            ..
        } = note
        else {
            return false;
        };
        if !matches!(request.api_key, FETCH | SHARE_FETCH) {
            return false;
        }
        if *is_held {
            return true;
        }
        self.count += 1;
        if self.oldest.as_ref().is_none_or(|(oldest, _)| request.number < *oldest) {
            self.oldest = Some((request.number, super::describe(note, subject)));
        }
        true
    }

    pub fn finish(self) -> Option<Note> {
        let (oldest, note) = self.oldest?;
        if self.count == 1 {
            return Some(note);
        }
        let text = format!(
            "{} Fetch requests had no response when the capture ended; the oldest is #{oldest}",
            self.count
        );
        Some(Note { subject: note.subject, ..Note::new(text) })
    }
}
