//! Applies the conditions for messages to the notes about connections, which have no API, topic or number.

use std::collections::HashSet;

use crate::capture::tcp::TcpNote;
use crate::capture::{CaptureNote, ClosedConnection, Message, TlsNote};
use crate::query::Filter;

/// Decides which notes belong to the selected messages, and whether the others matter.
pub(super) struct NoteScope {
    /// The open connections that have had a selected message. `None` if the filter only has times.
    connections: Option<HashSet<u64>>,
    /// Whether the latest message had one of the selected numbers and times. Most notes have no time of their own.
    is_in_range: bool,
    /// Whether the filter has message numbers, which only captured messages can have.
    has_numbers: bool,
    /// The first hidden note about data that can hold matching messages.
    example: Option<String>,
    /// The first hidden note about a connection that is not decrypted. Only its end shows whether it had any data.
    undecrypted: Option<String>,
}

impl NoteScope {
    /// Returns `None` if the filter has no conditions for messages.
    pub fn of(filter: &Filter) -> Option<NoteScope> {
        filter.selects_messages().then(|| NoteScope {
            connections: filter.selects_by_content().then(HashSet::new),
            is_in_range: filter.from.is_none(),
            has_numbers: !filter.numbers.is_empty(),
            example: None,
            undecrypted: None,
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
    pub fn close(&mut self, connection: &ClosedConnection, filter: &Filter) {
        if let Some(connections) = &mut self.connections {
            connections.remove(&connection.number);
        }
        if self.example.is_none() && connection.hides_messages() && filter.wants_connection(connection) {
            self.example = self.undecrypted.take();
        }
    }

    /// Whether a note is shown.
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
        let first = match note {
            CaptureNote::Tls { hello, .. } if hello.is_client => &mut self.undecrypted,
            CaptureNote::Decryption { note, .. } => match **note {
                TlsNote::Established(_, Some(_)) => &mut self.undecrypted,
                TlsNote::Unreadable(_) => &mut self.example,
                _ => return false,
            },
            // Of two different copies, one is read.
            CaptureNote::Tcp { note: TcpNote::Conflict { .. }, .. } => return false,
            CaptureNote::Tcp { .. } if self.is_in_range => &mut self.example,
            _ => return false,
        };
        first.get_or_insert_with(|| match note.advice() {
            Some(advice) => format!("{note}: {advice}"),
            None => note.to_string(),
        });
        false
    }

    /// Says that notes were left out, if they are about lost or encrypted messages that would match.
    pub fn summary(&self) -> Option<String> {
        if self.has_numbers {
            return None;
        }
        let example = self.example.as_ref()?;
        Some(format!(
            "the filters hide some notes about data that may hold matching messages; the first: {example}"
        ))
    }
}
