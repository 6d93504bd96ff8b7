//! A change to a layout: one way in which a sender may have deviated from it.

use crate::protocol::codec::primitive::{self, int16, int32, parsed};
use crate::protocol::decode::fragment::whole_entries;
use crate::protocol::decode::receiver::Next;
use crate::protocol::layout::compiled::{Body, Op, Step};

/// The position of a change in a layout.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Spot {
    /// A field, by its index.
    Field(u16),
    /// The length prefix or count of a field or element, by its index.
    Length(u16),
    /// The end of a structure, by the indices of its first and last step.
    End(u32, u32),
    /// All length prefixes and counts.
    Lengths,
    /// All length prefixes and counts, in both header and body.
    Everywhere,
    /// The ends of all structures.
    Ends,
}

impl Spot {
    /// Returns the position of the next part of a layout.
    pub fn of(next: Next<'_>) -> Spot {
        match next {
            Next::Field(step) => Spot::Field(step.field),
            Next::Length(step) => Spot::Length(step.field),
            Next::End(body) => Spot::of_end(body),
        }
    }

    /// Whether the next part of a layout is at this position.
    pub fn is_at(self, next: Next<'_>) -> bool {
        match (self, next) {
            (Spot::Lengths | Spot::Everywhere, Next::Length(_)) | (Spot::Ends, Next::End(_)) => true,
            _ => self == Spot::of(next),
        }
    }

    /// Returns the position of the end of a structure.
    pub fn of_end(body: &Body) -> Spot {
        Spot::End(body.first_step, body.end_step)
    }
}

/// An alternative encoding of a length prefix, or another length.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Encoding {
    /// A uvarint of n instead of n+1.
    Plain,
    /// A uvarint of n+1.
    Compact,
    /// An int16.
    Int16,
    /// An int32.
    Int32,
    /// Little-endian.
    Little,
    /// The encoding of versions that are not flexible: an int16 for strings, otherwise an int32.
    Fixed,
    /// The encoding of the layout, but the length differs from the right one by this number.
    Off(i8),
    /// The encoding of the layout, but the length of records is not that of their batches.
    Entries,
}

impl Encoding {
    /// Returns the encodings that can be tried instead of that of a step.
    pub fn others(step: &Step) -> &'static [Encoding] {
        use Encoding::{Compact, Entries, Int16, Int32, Little, Off, Plain};
        // Lengths often include themselves, or a zero at the end.
        match (step.compact, step.op) {
            (true, Op::String) => &[Plain, Int16, Int32, Off(1)],
            (true, Op::Records) => &[Plain, Int32, Int16, Entries],
            (true, _) => &[Plain, Int32, Int16, Off(1)],
            (false, Op::String) => &[Compact, Little, Int32, Off(1), Off(-1), Off(2)],
            (false, Op::Records) => &[Compact, Little, Int16, Entries],
            (false, _) => &[Compact, Little, Int16, Off(1), Off(-1), Off(4)],
        }
    }

    /// The encoding of a step.
    pub fn of(step: &Step) -> Encoding {
        if step.compact { Encoding::Compact } else { Encoding::Fixed }
    }

    /// Decodes a length prefix. Returns the length (`None` for null) and the size of the prefix.
    pub fn read(self, step: &Step, bytes: &[u8]) -> Option<(Option<usize>, usize)> {
        let fixed = |length: i32, size| match length {
            -1 => Some((None, size)),
            _ => Some((Some(usize::try_from(length).ok()?), size)),
        };
        let uvarint = || {
            let (rest, value) = primitive::uvarint(bytes).ok()?;
            Some((value as usize, bytes.len() - rest.len()))
        };
        let standard = || Encoding::of(step).read(step, bytes);
        match self {
            Encoding::Off(difference) => {
                let (length, prefix) = standard()?;
                Some((Some(length?.checked_add_signed(-isize::from(difference))?), prefix))
            }
            Encoding::Entries => {
                let (length, prefix) = standard()?;
                let entries = whole_entries(&bytes[prefix..]);
                (entries > 0 && length != Some(entries)).then_some((Some(entries), prefix))
            }
            Encoding::Plain => uvarint().map(|(value, size)| (Some(value), size)),
            Encoding::Compact => uvarint().map(|(value, size)| (value.checked_sub(1), size)),
            Encoding::Int16 => fixed(parsed(int16(bytes))?.into(), 2),
            Encoding::Int32 => fixed(parsed(int32(bytes))?, 4),
            Encoding::Fixed if step.op == Op::String => Encoding::Int16.read(step, bytes),
            Encoding::Fixed => Encoding::Int32.read(step, bytes),
            Encoding::Little if step.op == Op::String => fixed(parsed(int16(bytes))?.swap_bytes().into(), 2),
            Encoding::Little => fixed(parsed(int32(bytes))?.swap_bytes(), 4),
        }
    }
}

/// The kind of a change.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum ChangeKind {
    /// A field, or the tagged fields at the end of a structure, are missing.
    Missing,
    /// There is an extra zero byte: tagged fields where there should be none, or a second time.
    ExtraTags,
    /// There is an extra field from another version before this one.
    ExtraField {
        /// The index of the extra field in the layout of that version.
        field: u16,
        /// Its type.
        op: Op,
        /// Whether its length prefix is compact.
        compact: bool,
    },
    /// A length prefix has a different encoding.
    Length(Encoding),
}

/// A change to a layout that may make bytes match it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Change {
    /// Whether it is in the header.
    pub in_header: bool,
    /// Its position.
    pub spot: Spot,
    /// Its kind.
    pub kind: ChangeKind,
    /// The offset of its only occurrence, if it does not apply to all of them.
    pub only_at: Option<usize>,
}
