//! The receiver of messages and notes.

use std::{fmt, io};

use super::tcp::Opening;
use super::{CaptureNote, ClosedConnection, Gap, LegUse, Message, NoteSubject, Segment, TopicNames};
use crate::protocol::decode::Frame;
use crate::protocol::tree::Tree;

/// Receives the messages and notes of a `Reader`, in order. An error ends the reading.
pub trait Sink {
    /// Receives a message that matches the filter. `names` has the names of the topic ids found so far.
    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()>;

    /// Receives a note. Of many notes of one kind, the first few are passed on, and one that counts the others.
    fn note(&mut self, _note: &Note) -> io::Result<()> {
        Ok(())
    }

    /// Sees every message before the filter is applied.
    fn see(&mut self, _message: &Message<'_>, _names: &TopicNames) {}

    /// Called at the end, and whenever a stream has brought something new.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }

    /// Returns the sink itself if it is a `SessionSink`. This is not part of the API.
    #[doc(hidden)]
    fn session_sink(&mut self) -> Option<&mut dyn SessionSink> {
        None
    }
}

/// A sink that also sees connections, segments and gaps, in the types of a session.
///
/// A reader takes any [`Sink`], and only finds these methods if `session_sink` returns the sink.
pub trait SessionSink: Sink {
    /// Whether it has found what it looks for, even if there is no message or none matches.
    fn has_result_without_messages(&self) -> bool {
        false
    }

    /// Sees each message that does not match the filter.
    fn skip(&mut self, _message: &Message<'_>, _names: &TopicNames) {}

    /// Sees the end of each connection that does not match the filter.
    fn skip_closed(&mut self, _connection: &ClosedConnection) {}

    /// Sees every new TCP connection with its number. It need not have any messages.
    fn connection(&mut self, _number: u64, _opening: &Opening) {}

    /// Sees every note that matches the filter. Returns whether its text is to be passed to [`Sink::note`].
    fn see_note(&mut self, _note: &CaptureNote) -> bool {
        true
    }

    /// Sees every connection at its end, after its messages.
    fn see_closed(&mut self, _connection: &ClosedConnection) {}

    /// Sees what a connection lacks, before its later messages and whatever the filter.
    fn see_gap(&mut self, _gap: &Gap) {}

    /// Sees every TCP segment, possibly before the messages of earlier ones.
    fn see_segment(&mut self, _segment: &Segment<'_>) {}

    /// Whether [`SessionSink::see_segment`] needs to be called. A sink that implements it must say so here.
    fn needs_segments(&self) -> bool {
        false
    }

    /// What it does with the two legs of a relay. With `None`, relays are not looked for.
    fn leg_use(&self) -> Option<LegUse> {
        None
    }

    /// Which names of topic ids it needs before the messages that have them. Files are then searched for these.
    fn needs_names(&self) -> Option<NeededNames> {
        None
    }

    /// Whether it reads `request.…` and `response.…` for single partitions or records.
    fn needs_rows(&self) -> bool {
        false
    }

    /// Whether the bytes of records are needed. Otherwise they can be zeros.
    fn needs_records(&self) -> bool {
        true
    }

    /// Whether the summary of the next message is needed. Otherwise it can be empty.
    fn needs_summary(&mut self, _frame: Frame<'_>, _tree: &Tree) -> bool {
        true
    }

    /// Whether it relies on the order of all that it sees. Otherwise, what does not match the filter can overtake
    /// requests that wait for their responses, which takes far less memory.
    fn needs_order(&self) -> bool {
        true
    }

    /// Whether it analyzes the messages that a filter by content rejects, and so needs to know which have no response.
    fn analyzes_skipped(&self) -> bool {
        false
    }

    /// Whether it needs the rest of the input once no further message can match the filter.
    fn needs_rest(&self) -> bool {
        true
    }

    /// Whether a request that waits long for its response may come later than the messages that follow it, though
    /// before that response. Otherwise the wait is given up when those messages fill the memory.
    fn accepts_late_requests(&self) -> bool {
        false
    }

    /// Whether it holds back output until it has seen further messages. A reader then goes on beyond the last message
    /// that is wanted.
    fn is_waiting(&self) -> bool {
        false
    }

    /// Called after each packet of a stream, and ten times a second while it has none.
    fn tick(&mut self) -> io::Result<()> {
        Ok(())
    }

    /// Whether no more messages are needed. A session only asks this, and ignores errors: the reader's filter, which
    /// stands before every other sink, keeps the first error and is done from then on.
    fn is_done(&self) -> bool {
        false
    }
}

/// What a sink needs the names of topic ids for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NeededNames {
    /// How far ahead they are worth looking for.
    pub reach: Reach,
    /// Whether it also needs them for the messages that it [skips](SessionSink::skip).
    pub is_for_skipped: bool,
    /// Whether it prints rows with topics, so that a name which comes too late gets a note.
    pub is_for_rows: bool,
}

impl NeededNames {
    /// For the trees of the selected messages, or a list that can be browsed.
    pub const OF_MESSAGES: NeededNames =
        NeededNames { reach: Reach::Near, is_for_skipped: false, is_for_rows: false };

    /// For the rows of a list or a table.
    pub fn of_rows(reach: Reach) -> NeededNames {
        NeededNames { reach, is_for_skipped: false, is_for_rows: true }
    }
}

/// How far a file is searched for the name of a topic id.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Reach {
    /// Only so far that output which is printed as it goes starts within seconds.
    Near,
    /// Up to its end.
    Whole,
}

/// Something to say about the input that does not belong to one message: lost packets, TLS without its secrets, a
/// request without a response, a damaged file.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Note {
    /// The text. Its wording can change in any release.
    pub text: String,
    /// Whether the input is malformed or truncated.
    pub is_error: bool,
    /// The number of the connection, if the note is about one.
    pub connection: Option<u64>,
    /// The name of the input, if it cannot be read any further or has no messages.
    pub failed_input: Option<String>,
    /// What it has in common with notes that differ only in places and numbers.
    #[doc(hidden)]
    pub kind: Option<super::CaptureNoteKind>,
    /// The number of such notes that it stands for.
    #[doc(hidden)]
    pub count: u64,
    /// What it is about.
    #[doc(hidden)]
    pub subject: NoteSubject,
}

impl Note {
    pub(crate) fn new(text: String) -> Note {
        Note {
            text,
            is_error: false,
            connection: None,
            failed_input: None,
            kind: None,
            count: 1,
            subject: NoteSubject::Answer,
        }
    }

    pub(crate) fn failure(input: &str, text: String) -> Note {
        Note { is_error: true, failed_input: Some(input.to_owned()), ..Note::new(text) }
    }
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(name) = &self.failed_input {
            write!(f, "{name}: ")?;
        }
        f.write_str(&self.text)
    }
}
