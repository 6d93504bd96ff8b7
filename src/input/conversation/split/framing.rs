//! How a sender writes its size fields. A sender is a program, so it does the same in its next message.

use crate::protocol::decode::Frame;
use crate::protocol::schema::Direction;

/// The length of a size field.
pub(super) const SIZE_FIELD: usize = 4;
/// The evidence from a size field that is correct, or is wrong like the sender's previous one.
pub(super) const EXPECTED: i32 = 20;

/// The relation between a size field and the length of its message.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub enum Framing {
    /// It counts the bytes after it.
    #[default]
    Correct,
    /// It counts this many bytes too many, or too few if the number is negative.
    Off(i32),
    /// It is little-endian.
    LittleEndian,
    /// It is 0 or -1, since it was never filled in.
    Unset,
    /// There is none.
    Missing,
}

impl Framing {
    /// The framing of a whole message.
    pub fn of(message: Frame<'_>) -> Framing {
        let Some(size) = message.size() else { return Framing::Missing };
        let len = message.content().len() as i32;
        match size {
            _ if size == len => Framing::Correct,
            _ if size.swap_bytes() == len => Framing::LittleEndian,
            0 | -1 => Framing::Unset,
            _ => Framing::Off(size.saturating_sub(len)),
        }
    }

    /// The length of a message with this framing, if that follows from its size field.
    pub(super) fn predict(self, beginning: Frame<'_>) -> Option<usize> {
        let size = beginning.size()?;
        let content = match self {
            Framing::Correct => size,
            Framing::Off(excess) => size.checked_sub(excess)?,
            Framing::LittleEndian => size.swap_bytes(),
            Framing::Unset | Framing::Missing => return None,
        };
        Some(SIZE_FIELD + usize::try_from(content).ok()?)
    }
}

/// The framing of the previous message of the client and of the broker.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) struct Habits([Framing; 2]);

impl Habits {
    pub fn of(self, sender: Direction) -> Framing {
        self.0[sender as usize]
    }

    pub fn learn(&mut self, sender: Direction, framing: Framing) {
        self.0[sender as usize] = framing;
    }

    /// The evidence for a boundary that gives a message this framing. Familiar mistakes have more than arbitrary numbers.
    pub fn evidence(self, sender: Direction, framing: Framing) -> i32 {
        match framing {
            Framing::Correct => EXPECTED,
            _ if framing == self.of(sender) => EXPECTED,
            // Both sides can use one library, and a log leaves out the size fields of both.
            _ if framing == self.of(sender.other()) => 14,
            Framing::LittleEndian => 14,
            Framing::Off(4) => 10,
            Framing::Off(-4 | -1 | 1) | Framing::Unset => 6,
            Framing::Off(-16..=16) | Framing::Missing => 0,
            Framing::Off(-0xffff..=0xffff) => -6,
            Framing::Off(_) => -12,
        }
    }
}
