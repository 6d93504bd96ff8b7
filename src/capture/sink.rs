//! The receiver of messages and notes.

use std::{fmt, io};

use super::diagnosis::Repair;
use super::tcp::Opening;
use super::{CaptureNote, ClosedConnection, Gap, LegUse, Message, NoteSubject, Period, Segment, TopicNames};
use crate::input::flaw::InputFlaw;
use crate::input::log::OpenLog;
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

    /// What it needs besides the messages. A reader asks once. This and the following methods are not part of the API.
    #[doc(hidden)]
    fn needs(&self) -> Needs {
        Needs::default()
    }

    /// Receives a log file, and reads as many of its parts as it needs.
    #[doc(hidden)]
    fn log(&mut self, _log: &mut OpenLog<'_>) -> io::Result<()> {
        Ok(())
    }

    /// Receives the bytes that the size field of the last frame leaves out, if it [needs frames](Needs::frames). They
    /// have the number of that frame, which need not have matched the filter. Also receives the bytes that were skipped
    /// before a valid frame, and then a note about them.
    #[doc(hidden)]
    fn rest(&mut self, _rest: &mut Message<'_>, _names: &TopicNames) -> io::Result<()> {
        Ok(())
    }

    /// Called after each input that is not a capture.
    #[doc(hidden)]
    fn end_input(&mut self, _name: &str) -> io::Result<()> {
        Ok(())
    }

    /// Sees each message that does not match the filter.
    #[doc(hidden)]
    fn skip(&mut self, _message: &Message<'_>, _names: &TopicNames) {}

    /// Sees the end of each connection that does not match the filter.
    #[doc(hidden)]
    fn skip_closed(&mut self, _connection: &ClosedConnection) {}

    /// Sees every new TCP connection with its number. It need not have any messages.
    #[doc(hidden)]
    fn connection(&mut self, _number: u64, _opening: &Opening) {}

    /// Sees every note that matches the filter. Returns whether its text is to be passed to [`Sink::note`].
    #[doc(hidden)]
    fn see_note(&mut self, _note: &CaptureNote) -> bool {
        true
    }

    /// Sees every connection at its end, after its messages.
    #[doc(hidden)]
    fn see_closed(&mut self, _connection: &ClosedConnection) {}

    /// Sees what a connection lacks, before its later messages and whatever the filter.
    #[doc(hidden)]
    fn see_gap(&mut self, _gap: &Gap) {}

    /// Sees every TCP segment if it [needs them](Needs::segments), possibly before the messages of earlier ones.
    #[doc(hidden)]
    fn see_segment(&mut self, _segment: &Segment<'_>) {}

    /// Sees the times of the first and of the last segment, once the captures have been read.
    #[doc(hidden)]
    fn see_times(&mut self, _times: Period) {}

    /// Called after each packet of a stream, and ten times a second while it has none.
    #[doc(hidden)]
    fn tick(&mut self) -> io::Result<()> {
        Ok(())
    }

    /// Whether it holds back output until it has seen further messages. A reader then goes on beyond the last message
    /// that is wanted.
    #[doc(hidden)]
    fn is_waiting(&self) -> bool {
        false
    }

    /// Whether it has found what it looks for, even if there is no message or none matches.
    #[doc(hidden)]
    fn has_result_without_messages(&self) -> bool {
        false
    }

    /// Whether a session is to summarize the next message. Otherwise its summary can be empty.
    #[doc(hidden)]
    fn needs_summary(&mut self, _frame: Frame<'_>, _tree: &Tree) -> bool {
        true
    }

    /// Whether no more messages are needed. A session only asks this, and ignores errors: the reader's filter, which
    /// stands before every other sink, keeps the first error and is done from then on.
    #[doc(hidden)]
    fn is_done(&self) -> bool {
        false
    }
}

/// What a sink needs from its reader, and which costs it can do without. By default it gets the wire as it is.
#[derive(Clone, Copy, Default, Debug)]
pub struct Needs {
    /// Whether it looks at TCP segments.
    pub segments: bool,
    /// What it does with the two legs of a relay. With `None`, relays are not looked for.
    pub legs: Option<LegUse>,
    /// Which names of topic ids it needs before the messages that have them. Files are then searched for these.
    pub names: Option<NeededNames>,
    /// Whether it reads `request.…` and `response.…` for single partitions or records.
    pub rows: bool,
    /// Whether it relies on the order of all that it sees. Otherwise, what does not match the filter can overtake
    /// requests that wait for their responses, which takes far less memory.
    pub order: bool,
    /// Whether it analyzes the messages that a filter by content rejects, and so needs to know which have no response.
    pub skipped: bool,
    /// Whether a request that waits long for its response may come later than the messages that follow it, though
    /// before that response. Otherwise the wait is given up when those messages fill the memory.
    pub accepts_late_requests: bool,
    /// Whether it shows latencies, which the requests without a response lack.
    pub latencies: bool,
    /// Whether it counts or lists all records of a message, also if no column asks for them.
    pub counts_records: bool,
    /// Whether it shows a live capture as it goes, so that messages wait for their legs only briefly.
    pub is_prompt: bool,
    /// Whether the bytes of records may be zeros.
    pub skips_records: bool,
    /// Whether reading may end once no further message can match the filter.
    pub stops_early: bool,
    /// What it does with the [diagnosis](Message::diagnosis) of a message. With `None`, mistakes are not searched for.
    pub diagnosis: Option<DiagnosisUse>,
    /// Set if it describes the frames of files itself. Each then comes in its turn and with its
    /// [origin](Message::origin), and no note says how it was identified.
    pub frames: Option<FrameNeeds>,
}

/// What a sink does with a diagnosis.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DiagnosisUse {
    /// It shows the cause. Only the first malformed messages are searched.
    Hint,
    /// It applies each high-confidence repair. In a file, the next frame begins after the repaired message.
    Repair,
    /// It also applies each repair that is a guess.
    Guess,
}

impl DiagnosisUse {
    /// Whether the sink applies a repair.
    pub fn applies(self, repair: &Repair) -> bool {
        self == DiagnosisUse::Guess || self == DiagnosisUse::Repair && repair.is_sure
    }
}

/// The details of [`Needs::frames`].
#[derive(Clone, Copy, Default, Debug)]
pub struct FrameNeeds {
    /// Whether an input is skipped if it is text or another protocol.
    pub skips_other_formats: bool,
    /// Whether a size field that all frames so far lack is a flaw of only the first one.
    pub shows_missing_size_once: bool,
    /// Whether the summaries and identities of messages may be empty.
    pub skips_summaries: bool,
}

/// What a sink needs the names of topic ids for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NeededNames {
    /// How far ahead they are worth looking for.
    pub reach: Reach,
    /// Whether it also needs them for the messages that it [skips](Sink::skip).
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
    /// Why the failed input has bytes that are in no frame.
    #[doc(hidden)]
    pub flaw: Option<InputFlaw>,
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
            flaw: None,
        }
    }

    pub(crate) fn of_flaw(input: &str, flaw: InputFlaw) -> Note {
        Note { flaw: Some(flaw), ..Note::failure(input, flaw.to_string()) }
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
