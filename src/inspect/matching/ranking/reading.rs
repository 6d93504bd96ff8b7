//! A reading of bytes: what they are, how far they extend, and what speaks for it.

use std::ops::RangeInclusive;

use crate::inspect::matching::Part;
use crate::inspect::matching::evidence::{BIT, End, Fit, Grade, length_bits};
use crate::protocol::decode::Frame;
use crate::protocol::decode::frame::MIN_RESPONSE_SIZE;
use crate::protocol::schema::Direction;

/// The evidence from a length that counts exactly the bytes after it, for each of its bytes.
pub(super) const LENGTH: i32 = 6 * BIT;
/// The evidence from a last field that ends with the last byte.
const EXACT_END: i32 = 8 * BIT;
/// The evidence from a valid checksum. It covers all bytes of its batch, so it beats any layout that merely fits them.
const VERIFIED: i32 = 4096 * BIT;

/// The number of bytes by which a layout may miss the end of a frame, and still count as ending there.
const NEAR_END: u64 = 4;
/// The evidence from a correlation id and a few likely numbers.
const FEW_VALUES: i32 = 28 * BIT;

/// The default of a broker's `socket.request.max.bytes`. Responses are smaller.
const MAX_SIZE: i32 = 100 << 20;
/// An input of this length bears out a larger size.
const LONG_INPUT: usize = 1 << 20;

/// One way to read bytes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reading {
    /// What they are.
    pub subject: Subject,
    /// What their first four bytes are to it.
    pub size: SizeField,
    /// What is wrong after these.
    pub flaw: Flaw,
    /// The evidence from the values.
    pub fit: Fit,
    /// All evidence less the cost of the flaws, in quarters of a bit.
    pub score: i32,
    /// Whether the evidence suffices to show it.
    pub is_credible: bool,
}

/// What bytes can be.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Subject {
    /// A request or response, in any of some versions that have the same layout.
    Message {
        /// Which of the two.
        direction: Direction,
        /// The API key.
        api_key: i16,
        /// The versions.
        versions: RangeInclusive<i16>,
    },
    /// The response to the request that has its correlation id.
    Answer,
    /// A body or a payload.
    Part(Part),
    /// A body directly after a size field.
    Headless(Part),
    /// Record batches, or messages of the old formats.
    Entries(EntryStart),
}

/// Where the first batch or message begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EntryStart {
    /// With the first byte.
    First,
    /// After the length of a records field, which has this many bytes.
    AfterLength(usize),
    /// At this offset, after other data.
    Among(usize),
    /// This many bytes before the input.
    Before(usize),
}

/// How a size field relates to the bytes after it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SizeField {
    /// There is none, and none is expected.
    Absent,
    /// A frame was expected, but the bytes begin with something else.
    Missing,
    /// The input or the next frame begins where it says.
    Exact,
    /// It is exact, and so is a second one after it.
    Twice,
    /// Other bytes follow where it says that the frame ends.
    Smaller(i32),
    /// The input ends before the frame.
    Larger(i32),
    /// It was never filled in, or is little-endian.
    Miswritten,
    /// No frame has this size.
    Absurd,
}

impl SizeField {
    /// The size field of a frame. If it `is_confirmed`, nothing but frames follows.
    pub(super) fn of(frame: Frame<'_>, is_confirmed: bool) -> SizeField {
        if !frame.sized {
            return SizeField::Absent;
        }
        let Some(size) = frame.size() else { return SizeField::Absurd };
        let len = frame.content().len();
        let counts_all = |size: i32| usize::try_from(size) == Ok(len);
        if size == 0 || size == -1 || !counts_all(size) && counts_all(size.swap_bytes()) {
            SizeField::Miswritten
        } else if size < MIN_RESPONSE_SIZE as i32 || size > MAX_SIZE && len < LONG_INPUT {
            SizeField::Absurd
        } else if size as usize > len {
            SizeField::Larger(size)
        } else if is_confirmed && counts_all(size) {
            SizeField::Exact
        } else {
            SizeField::Smaller(size)
        }
    }

    /// Whether the reading begins with a size field.
    pub fn is_present(self) -> bool {
        !matches!(self, SizeField::Absent | SizeField::Missing)
    }

    /// Whether something other than the values says where the message begins and ends.
    pub(super) fn delimits(self) -> bool {
        matches!(self, SizeField::Absent | SizeField::Exact | SizeField::Twice | SizeField::Smaller(_))
    }

    fn evidence(self) -> i32 {
        match self {
            SizeField::Absent | SizeField::Missing | SizeField::Miswritten => 0,
            // The evidence from a second one makes up for the mistake.
            SizeField::Exact | SizeField::Twice => 4 * LENGTH,
            // Any small number can be a size. It weighs as much as a correlation id in its place would.
            SizeField::Smaller(size) | SizeField::Larger(size) => length_bits(size.into(), 4) * BIT,
            SizeField::Absurd => -32 * BIT,
        }
    }
}

/// What is wrong with the bytes after the size field.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Flaw {
    /// Nothing.
    None,
    /// The last field ends with the last byte, but a value is wrong, such as a checksum.
    Inside,
    /// They end early, as the size field says.
    Cut,
    /// They are complete, but the size field counts this many more.
    Oversized(u64),
    /// This many are left after the last field.
    Extra(u64),
    /// At least this many are lacking, although no size field says so.
    Short(u64),
    /// They are valid with the other version of the header.
    OtherHeader,
    /// They are valid after one correction.
    Repairable,
    /// They can be decoded only up to some field.
    Broken,
}

impl Flaw {
    /// The flaw of a message that was weighed after this size field.
    pub(super) fn of(fit: Fit, size: SizeField) -> Flaw {
        match (fit.end, size) {
            (End::Exact, SizeField::Larger(size)) => Flaw::Oversized(size as u64 + 4 - fit.stop as u64),
            (End::Exact, _) if fit.grade == Grade::Sound => Flaw::None,
            (End::Exact, _) => Flaw::Inside,
            _ if fit.grade == Grade::Cut => Flaw::Cut,
            (End::Extra(_) | End::Short(_), SizeField::Larger(_)) | (End::Error, _) => Flaw::Broken,
            (End::Extra(bytes), _) => Flaw::Extra(bytes),
            (End::Short(bytes), _) => Flaw::Short(bytes),
        }
    }

    /// Whether nothing contradicts the layout.
    pub(crate) fn keeps_layout(self) -> bool {
        matches!(self, Flaw::None | Flaw::Inside | Flaw::Cut | Flaw::Oversized(_))
    }

    /// The evidence against a reading, compared with one without a flaw. An error that stops the decoder has already
    /// cost 12 bits.
    pub(super) fn cost(self) -> i32 {
        // Each doubling of an amount makes it less likely.
        let amount = |bytes: u64| 2 * bytes.max(1).ilog2().min(8) as i32;
        let bits = match self {
            Flaw::None => 0,
            // A size that includes itself is the most common wrong one.
            Flaw::Inside | Flaw::Oversized(4) => 4,
            Flaw::Cut => 14,
            Flaw::Oversized(_) | Flaw::OtherHeader => 16,
            Flaw::Short(bytes) => 14 + amount(bytes),
            Flaw::Extra(bytes) => 22 + 2 * amount(bytes),
            // The search bends many layouts until they fit, so a plain flaw at the end is the better explanation.
            Flaw::Repairable => 40,
            Flaw::Broken => 44,
        };
        bits * BIT
    }
}

impl Reading {
    /// Weighs a reading, and judges it by its own evidence.
    pub(super) fn new(subject: Subject, size: SizeField, flaw: Flaw, fit: Fit) -> Reading {
        let checksum = if fit.is_verified { VERIFIED } else { 0 };
        let score = fit.evidence.saturating_add(size.evidence() + EXACT_END + checksum - flaw.cost());
        let reading = Reading { subject, size, flaw, fit, score, is_credible: false };
        Reading { is_credible: suffices(fit, size, flaw) && !reading.is_absurd(), ..reading }
    }

    /// Whether it is a guess for which nothing but a length speaks, and a value speaks against it.
    pub(super) fn is_absurd(&self) -> bool {
        let is_guess = matches!(
            self.subject,
            Subject::Message { direction: Direction::Response, .. } | Subject::Part(Part::Body(..))
        );
        is_guess
            && (self.flaw == Flaw::None || self.size == SizeField::Missing)
            && self.fit.is_opaque()
            && self.fit.has_unlikely_value
    }

    /// Adds evidence from something other than its values.
    pub(super) fn plus(self, evidence: i32) -> Reading {
        Reading { score: self.score.saturating_add(evidence), ..self }
    }

    /// Whether it is record batches after other data.
    pub(crate) fn is_among_other_bytes(&self) -> bool {
        matches!(self.subject, Subject::Entries(EntryStart::Among(_)))
    }

    /// Whether it is a response without a request that lacks its size field, and contradicts its layout too.
    pub(super) fn is_far_fetched_response(&self) -> bool {
        let is_guessed = matches!(self.subject, Subject::Message { direction: Direction::Response, .. });
        is_guessed && self.size == SizeField::Missing && !self.flaw.keeps_layout()
    }

    /// Whether it is a response without a request that has a flaw, and no valid checksum to speak for it.
    pub(super) fn is_malformed_response(&self) -> bool {
        let is_guessed = matches!(self.subject, Subject::Message { direction: Direction::Response, .. });
        is_guessed && self.flaw != Flaw::None && !self.fit.is_verified
    }

    /// The direction, if it is a message.
    pub fn direction(&self) -> Option<Direction> {
        match self.subject {
            Subject::Message { direction, .. } => Some(direction),
            Subject::Answer => Some(Direction::Response),
            _ => None,
        }
    }
}

/// Whether the values rule out a match by chance. Each liberty that a reading takes lets more foreign data match it,
/// so it needs more evidence.
fn suffices(fit: Fit, size: SizeField, flaw: Flaw) -> bool {
    let bits = match (size, flaw) {
        (_, Flaw::None | Flaw::Inside) if size.delimits() => return true,
        (_, Flaw::Oversized(4)) => return true,
        // A short message has few values. With a forgotten last field, it must still beat what fits by chance.
        (SizeField::Exact, Flaw::Short(..=NEAR_END)) if fit.evidence >= FEW_VALUES => return true,
        _ if size.delimits() => 0,
        (SizeField::Missing | SizeField::Miswritten, Flaw::None | Flaw::Inside) => 0,
        (SizeField::Larger(_), Flaw::Cut | Flaw::Oversized(_)) => 0,
        // The flaw is then in the size field alone, and the hint has the right one.
        (SizeField::Absurd, Flaw::None) if fit.has_strings || fit.is_verified => 48,
        (SizeField::Absurd | SizeField::Miswritten, _) => return false,
        // Numbers that explain only the start are found in any binary data.
        (_, Flaw::Broken | Flaw::Extra(17..)) if !fit.has_strings && !fit.is_verified => return false,
        (_, Flaw::Broken | Flaw::Short(4096..)) => 56,
        _ => 32,
    };
    // Opaque bytes only confirm a layout by where they end.
    let is_nearly_whole =
        size.delimits() && matches!(flaw, Flaw::Short(..=NEAR_END) | Flaw::Extra(..=NEAR_END));
    let opaque = if fit.end == End::Exact || is_nearly_whole { 0 } else { fit.opaque.max(0) };
    let structure = fit.structure.saturating_sub(opaque).saturating_sub(bits * BIT);
    fit.is_verified || Fit { structure, ..fit }.is_significant()
}
