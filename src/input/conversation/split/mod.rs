//! Splitting: where a doubtful message ends, who sent it, and what it answers. Files, captures and `send` all ask here.
//!
//! These questions depend on each other, so each possible [`header`] is combined with each possible end, and the
//! [`search`] takes the combination that best explains the message and the two headers after it. The [`framing`] of the
//! winner is remembered, and predicts the end of its sender's next message.
//!
//! All evidence in this module is in bits. `tests/decoding/conversations` measures how well the weights work.

mod framing;
mod header;
mod search;

pub use framing::Framing;
pub(crate) use header::{Api, Context, Role};

use crate::protocol::decode::{Frame, Placement};
use crate::protocol::schema::Direction;
use framing::Habits;
use header::Outlook;
use search::Search;

/// The steps that a splitter may take at first, and for each byte of its input. A step is about one byte that is read.
const INITIAL_STEPS: u64 = 1 << 20;
const STEPS_PER_BYTE: u64 = 512;
/// The further steps for each message that is decided. Trying all layouts takes as long for a short one.
const STEPS_PER_MESSAGE: u64 = 1 << 14;

/// The bytes from the start of a message on.
#[derive(Clone, Copy)]
pub struct Window<'w> {
    pub bytes: &'w [u8],
    /// The offset of the first byte, as `breaks` count it.
    pub offset: usize,
    /// The offsets at which a line or a packet ends, in ascending order.
    pub breaks: &'w [usize],
    pub end: WindowEnd,
}

/// Why a window ends where it does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WindowEnd {
    /// Nothing follows.
    Input,
    /// The sender has paused, or the other side has begun to send.
    Turn,
    /// A packet ends.
    Packet,
    /// More of a file can be read.
    Buffer,
    /// More of a file follows, but does not fit into the budget.
    Limit,
}

impl<'w> Window<'w> {
    pub fn new(bytes: &'w [u8], end: WindowEnd) -> Window<'w> {
        Window { bytes, offset: 0, breaks: &[], end }
    }

    /// The line that it begins with, if its text has several that may each be a message.
    pub(super) fn line(&self) -> Option<&'w [u8]> {
        let next = self.breaks.partition_point(|end| *end <= self.offset);
        if self.breaks.is_empty() || self.offset > 0 && self.breaks[..next].last() != Some(&self.offset) {
            return None;
        }
        match self.breaks.get(next) {
            Some(end) => self.bytes.get(..end - self.offset),
            None => (self.end == WindowEnd::Input).then_some(self.bytes),
        }
    }
}

/// What a window begins with.
#[derive(Clone, Copy, Debug)]
pub enum Outcome {
    Message(Split),
    /// A message that may go on after the window.
    Unfinished,
    /// Nothing says more than the size field does.
    AsStated,
    /// The splitter has used up its steps.
    Exhausted,
}

/// The best interpretation of a message.
#[derive(Clone, Copy, Debug)]
pub struct Split {
    /// Its real length, with the size field if it has one.
    pub len: usize,
    pub role: Role,
    pub framing: Framing,
    pub body: Body,
    pub support: Support,
    pub placement: Placement,
}

/// How the bytes of a message relate to its layout.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Body {
    /// The last field ends with the last byte.
    Complete,
    /// Nothing contradicts the size field, which announces more bytes.
    Truncated,
    /// They have a flaw, or the layout is unknown.
    Other,
}

/// What the other messages say about an interpretation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Support {
    /// Nothing. The bytes may not even be a frame.
    None,
    /// They confirm where it begins and ends.
    Extent,
    /// They confirm its role too.
    Role,
}

impl Split {
    pub fn has_size(&self) -> bool {
        self.framing != Framing::Missing
    }
}

/// Splits the messages of one conversation.
#[derive(Default, Debug)]
pub(crate) struct Splitter {
    habits: Habits,
    steps: u64,
}

impl Splitter {
    /// Decides what a window begins with. The input has had `received` bytes so far, which limits the work.
    pub fn split<'c>(&mut self, context: Context<'c>, window: Window<'c>, received: u64) -> Outcome {
        let Some(allowance) = (INITIAL_STEPS + STEPS_PER_BYTE * received).checked_sub(self.steps) else {
            return Outcome::Exhausted;
        };
        let mut search = Search::new(self.outlook(context), window, allowance);
        let outcome = search.decide();
        self.steps += search.steps();
        if matches!(outcome, Outcome::Message(_) | Outcome::AsStated) {
            self.steps = self.steps.saturating_sub(STEPS_PER_MESSAGE);
        }
        outcome
    }

    /// Whether bytes begin with a size field and a header that fits the conversation.
    pub fn begins_message<'c>(&self, context: Context<'c>, bytes: &'c [u8]) -> bool {
        self.outlook(context)
            .headers(bytes)
            .any(|header| header.from.sized && header.evidence >= search::NOTABLE)
    }

    fn outlook<'c>(&self, context: Context<'c>) -> Outlook<'c> {
        Outlook { context, habits: self.habits, asked: None, answered: None }
    }

    /// Whether the previous message of a sender had a wrong size field.
    #[inline]
    pub fn distrusts(&self, sender: Direction) -> bool {
        self.habits.of(sender) != Framing::Correct
    }

    /// Remembers the framing of a message.
    #[inline]
    pub fn learn(&mut self, sender: Direction, framing: Framing) {
        self.habits.learn(sender, framing);
    }
}

/// Whether the first `count` size fields each lead to another one, or to the end of the bytes.
pub(super) fn sizes_agree(mut bytes: &[u8], count: usize) -> bool {
    for _ in 0..count {
        if bytes.is_empty() {
            break;
        }
        let (frame, rest) = Frame::split(bytes);
        if !frame.is_whole() {
            return false;
        }
        bytes = rest;
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::layout::Catalogue;

    /// A Produce v7 request of 3 KB with a size field.
    fn produce(id: u8, size: fn(u32) -> u32) -> Vec<u8> {
        let header = [&b"\0\0\0\x07\0\0\0"[..], &[id], b"\0\x03toy"].concat();
        let fields = b"\xff\xff\0\x01\0\0\x75\x30\0\0\0\x01\0\x06orders\0\0\0\x01\0\0\0\0";
        let content = [&header[..], fields, &3000_u32.to_be_bytes(), &[b'x'; 3000]].concat();
        [&size(content.len() as u32).to_be_bytes()[..], &content].concat()
    }

    /// The length of the first message, if it ends within the bytes of some packets, and the steps of that decision.
    fn decide(habit: Framing, bytes: &[u8], last_packet_at: usize) -> (Option<usize>, u64) {
        let catalogue = Catalogue::embedded();
        let context = Context {
            catalogue: &catalogue,
            sender: Some(Direction::Request),
            request_of: &|_| None,
            in_turn: None,
            guesses: false,
            client_id: Some(b"toy"),
            last_ids: [Some(1), Some(1)],
        };
        let mut splitter = Splitter::default();
        splitter.learn(Direction::Request, habit);
        let breaks = [last_packet_at];
        let window = Window { breaks: &breaks, ..Window::new(bytes, WindowEnd::Packet) };
        let mut search = Search::new(splitter.outlook(context), window, u64::MAX);
        match search.decide() {
            Outcome::Message(split) => (Some(split.len), search.steps()),
            _ => (None, search.steps()),
        }
    }

    #[test]
    fn a_repeated_mistake_takes_no_scan_unless_it_stops_fitting() {
        let mistakes: [fn(u32) -> u32; 4] = [|size| size + 4, |size| size - 1, u32::swap_bytes, |_| 0];
        for size in mistakes {
            let [first, second] = [2, 3].map(|id| produce(id, size));
            let habit = Framing::of(Frame { bytes: &first, sized: true });
            for (len, expected) in [(2000, None), (first.len(), Some(first.len()))] {
                let (found, steps) = decide(habit, &first[..len], 1000);
                assert_eq!(found, expected, "{habit:?}");
                assert!(steps < 4 * len as u64, "{habit:?}: {steps}");
            }
            // The sender gives up a message, and begins the next one in a new packet. Only a count shows that so soon.
            let interrupted = [&first[..1000], &second[..1000]].concat();
            if let Framing::Off(_) = habit {
                assert_eq!(decide(habit, &interrupted, 1000).0, Some(1000), "{habit:?}");
            }
            // Neither the size nor the layout leads to the next message, which began several packets ago.
            let mut odd = first[..2000].to_vec();
            odd[7] = 9;
            let later = [odd, second, produce(4, size), produce(5, size)].concat();
            assert_eq!(decide(habit, &later, 10_000).0, Some(2000), "{habit:?}");
        }
    }
}
