//! Applies the conditions for messages to the notes about connections, which have no API, topic or number.

use std::collections::BTreeSet;

use crate::capture::{CaptureNote, Duration, LONG_POLL_GRACE, Message, NoteSubject, Side};
use crate::query::Filter;

/// Decides which notes belong to the selected messages.
pub(super) struct NoteScope {
    /// The open connections whose latest message is selected. `None` if the filter only has times.
    connections: Option<BTreeSet<u64>>,
    /// Whether the latest message had one of the selected numbers and times. Most notes have no time of their own.
    is_in_range: bool,
}

impl NoteScope {
    /// Returns `None` if the filter has no conditions for messages.
    pub fn of(filter: &Filter) -> Option<NoteScope> {
        filter.selects_messages().then(|| NoteScope {
            connections: filter.selects_by_content().then(BTreeSet::new),
            is_in_range: filter.from.is_none(),
        })
    }

    /// Called for every message.
    pub fn see(&mut self, filter: &Filter, message: &Message<'_>, is_selected: bool) {
        self.is_in_range =
            is_selected || filter.wants_number(message.number) && filter.wants_time(message.first.time);
        if !is_selected {
            self.close(message.connection);
        } else if let Some(connections) = &mut self.connections {
            connections.insert(message.connection);
        }
    }

    /// Forgets a connection.
    pub fn close(&mut self, connection: u64) {
        if let Some(connections) = &mut self.connections {
            connections.remove(&connection);
        }
    }

    /// What a note is about, given the filter. `None` if it has nothing to do with the selected messages.
    pub fn subject_of(&self, note: &CaptureNote, filter: &Filter) -> Option<NoteSubject> {
        let subject = note.subject();
        let is_shown = match note {
            // It decides the exit status.
            _ if note.is_error() => true,
            // The request has passed the conditions that need no response.
            CaptureNote::Unanswered { waited, ended, may_be_missing, is_out_of_order, .. } => {
                let has_waited = |limit| waited.is_none_or(|waited| waited > limit);
                let is_certain = !may_be_missing && !is_out_of_order;
                match filter.slower_than.map(Duration::from_nanos) {
                    // The result lacks the slowest requests, since only a response has a latency.
                    Some(limit) if is_certain => return has_waited(limit).then_some(NoteSubject::Answer),
                    // A client that shuts down leaves requests behind, and so does the end of a capture.
                    None if filter.errors => {
                        has_waited(LONG_POLL_GRACE) || ended.is_some_and(|ended| ended.by == Side::Broker)
                    }
                    _ => true,
                }
            }
            _ if subject == NoteSubject::Traffic => {
                let is_selected =
                    |selected: &BTreeSet<u64>| note.connection().is_some_and(|own| selected.contains(&own));
                self.is_in_range && self.connections.as_ref().is_none_or(is_selected)
            }
            // What TLS hides can be of any later time, but has no numbers.
            CaptureNote::Tls { .. } | CaptureNote::Decryption { .. } => filter.numbers.is_empty(),
            _ => self.is_in_range || note.connection().is_none(),
        };
        is_shown.then_some(subject)
    }
}
