//! What a sink of this crate can see besides messages and the texts of notes.

use super::tcp::Opening;
use super::{CaptureNote, ClosedConnection, Gap, Message, Segment, Sink, TopicNames};
use crate::protocol::decode::Frame;
use crate::protocol::tree::Tree;

/// A [`Sink`] that also sees connections, segments and gaps, in the internal types of a session.
///
/// A session calls these methods directly. A reader finds them through [`Sink::session_sink`], which must return
/// `Some(self)`.
pub trait SessionSink: Sink {
    /// Takes part in reading files again. Returns whether it wants them from the start.
    fn reread(&mut self, _step: Reread) -> bool {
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

    /// Whether [`SessionSink::see_segment`] needs to be called.
    fn needs_segments(&self) -> bool {
        true
    }

    /// Whether the bytes of records are needed. Otherwise they can be zeros.
    fn needs_records(&self) -> bool {
        true
    }

    /// Whether the summary of the next message is needed. Otherwise it can be empty.
    fn needs_summary(&mut self, _frame: Frame<'_>, _tree: &Tree) -> bool {
        true
    }

    /// Whether no more messages are needed. A session only asks this, and ignores errors: the reader's filter, which
    /// stands before every other sink, keeps the first error and is done from then on.
    fn is_done(&self) -> bool {
        false
    }
}

/// The steps by which a sink gets files again, once it knows what it should have known at their start.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reread {
    /// An offer, at the end and a few times near the start, where it costs little.
    Offer {
        /// The number of messages so far.
        messages: u64,
        /// Whether these are all.
        is_end: bool,
    },
    /// The files start again.
    Rewound,
    /// What follows is new to the sink.
    CaughtUp,
}
