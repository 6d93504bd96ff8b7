//! Applies the conditions for messages to the notes about connections, which have no API, topic or number.

use std::collections::HashSet;

use crate::capture::{CaptureNote, Message};
use crate::query::Filter;

/// Decides which notes belong to the selected messages, and counts the others.
pub(super) struct NoteScope {
    /// The open connections that have had a selected message. `None` if the filter only has times.
    connections: Option<HashSet<u64>>,
    /// Whether the latest message had one of the selected numbers and times. Most notes have no time of their own.
    is_in_range: bool,
    left_out: u64,
    example: Option<String>,
}

impl NoteScope {
    /// Returns `None` if the filter has no conditions for messages.
    pub fn of(filter: &Filter) -> Option<NoteScope> {
        filter.selects_messages().then(|| NoteScope {
            connections: (!filter.wants_encrypted()).then(HashSet::new),
            is_in_range: filter.from.is_none(),
            left_out: 0,
            example: None,
        })
    }

    /// Called for every message.
    pub fn see(&mut self, filter: &Filter, message: &Message<'_>, is_selected: bool) {
        self.is_in_range =
            is_selected || filter.wants_number(message.number) && filter.wants_time(message.first.time);
        if is_selected && let Some(connections) = &mut self.connections {
            connections.insert(message.connection);
        }
    }

    /// Forgets a connection.
    pub fn close(&mut self, connection: u64) {
        if let Some(connections) = &mut self.connections {
            connections.remove(&connection);
        }
    }

    /// Whether a note is shown. If not, it is counted.
    pub fn admits(&mut self, note: &CaptureNote) -> bool {
        let Some(connection) = note.connection() else { return true };
        // An error decides the exit status, and a request without a response has passed the filter itself.
        if note.is_error() || matches!(note, CaptureNote::Unanswered { .. }) {
            return true;
        }
        // Skipped bytes can be a message that would match.
        let is_relevant = matches!(note, CaptureNote::Skipped { .. })
            || self.connections.as_ref().is_none_or(|selected| selected.contains(&connection));
        if self.is_in_range && is_relevant {
            return true;
        }
        if !note.is_regular_tls() {
            self.left_out += 1;
            self.example.get_or_insert_with(|| match note.advice() {
                Some(advice) => format!("{note}: {advice}"),
                None => note.to_string(),
            });
        }
        false
    }

    /// Says that notes were left out: they can be about lost or encrypted messages that would match.
    pub fn summary(&self) -> Option<String> {
        let example = self.example.as_ref()?;
        Some(format!(
            "the filters hide some notes ({}), which may concern matching messages; the first: {example}",
            self.left_out
        ))
    }
}
