//! Each connection with TLS has notes about its handshake and its end. One note stands for all of them.

use crate::capture::{CaptureNote, CaptureNoteKind, Note, TlsNote};

#[derive(Default)]
pub(super) struct TlsNotes {
    /// The reasons for which connections were not decrypted.
    reasons: Vec<CaptureNoteKind>,
    /// The number of the other connections, and the note about the first.
    decrypted: u64,
    first: Option<Note>,
}

/// What becomes of a note.
#[derive(PartialEq, Eq)]
pub(super) enum Folding {
    /// It is not about a regular handshake or end.
    Alone,
    /// It is the first about a connection that is not decrypted for this reason. It cannot wait for the end, since a
    /// live capture would show nothing until then.
    ForAll,
    Hidden,
}

impl TlsNotes {
    pub fn add(&mut self, note: &CaptureNote) -> Folding {
        match note {
            CaptureNote::Tls { hello, .. } if hello.is_client => self.add_undecrypted(note),
            CaptureNote::Tls { .. } => Folding::Hidden,
            CaptureNote::Decryption { note: tls, .. } => match **tls {
                TlsNote::Established(_, Some(_)) => self.add_undecrypted(note),
                TlsNote::Established(_, None) => {
                    self.decrypted += 1;
                    self.first.get_or_insert_with(|| super::describe(note, note.subject()));
                    Folding::Hidden
                }
                _ if note.is_regular_tls() => Folding::Hidden,
                _ => Folding::Alone,
            },
            _ => Folding::Alone,
        }
    }

    /// The note about the decrypted connections, unless there has been one about TLS.
    pub fn finish(self) -> Option<Note> {
        let first = self.first?;
        if !self.reasons.is_empty() {
            return None;
        }
        let text = match self.decrypted {
            1 => first.text,
            count => format!(
                "{count} connections use TLS (--connection N shows the details of each); the first is \
                 {first}"
            ),
        };
        Some(Note { subject: first.subject, ..Note::new(text) })
    }

    fn add_undecrypted(&mut self, note: &CaptureNote) -> Folding {
        if self.reasons.contains(&note.kind()) {
            return Folding::Hidden;
        }
        self.reasons.push(note.kind());
        Folding::ForAll
    }
}
