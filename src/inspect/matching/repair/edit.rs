//! Edits: the ways in which a sender can deviate from a layout.

use super::formats::Duty;
use super::site::{Code, Encoding, Place, Site, SiteKind};
use crate::protocol::compression::Packing;
use crate::protocol::layout::Layout;
use crate::protocol::layout::compiled::Op;

/// What a sender did at a site.
#[derive(Clone, Copy, Debug)]
pub enum Change<'l> {
    /// It wrote nothing.
    Missing,
    /// It wrote the value twice.
    Twice,
    /// It wrote this many other bytes first.
    Stray(usize),
    /// It first wrote this many bytes that end with a second size field: none else, or the header.
    FramedTwice(usize),
    /// It wrote a string first, whose length has this encoding.
    StrayText(Encoding),
    /// It wrote a zero for tagged fields at the end of a structure that has none, or has them already.
    ExtraTags,
    /// It first wrote a field that only another version has.
    Foreign(Site<'l>),
    /// It wrote a later field of the structure first.
    Early(Site<'l>),
    /// It wrote the field after a later one.
    Late(Site<'l>),
    /// It encoded the number differently.
    Encoded(Encoding),
    /// It encoded a length as versions do that are not flexible.
    NotCompact,
    /// It reversed the bytes of the number.
    LittleEndian,
    /// It wrote a number or a uuid as a string, whose length has this encoding.
    Text(Encoding),
    /// It wrote a uuid as this many characters, without a length.
    BareText(usize),
    /// It stated a length or count that is too large by this number.
    Off(i64),
    /// It left out a length, count or version with this value, or the marker of a nullable structure.
    NoLength(i64),
    /// It stated another count, or none. These become `Off` and `NoLength` when the array ends.
    AnyCount,
    NoCount,
    /// It left out a count or length, and the content ends with its structure or with what is around it.
    Uncounted,
    /// It counted the bytes of the elements.
    CountInBytes,
    /// It counted the characters of a text.
    Characters(TextUnit),
    /// It wrote these bytes for null, or for an empty value that cannot be null.
    Null(&'static [u8]),
    /// It wrote another number than the other bytes call for, such as a length that is not that of its content.
    Miscalculated,
    /// It stated another number than this one: the version or magic whose fields it wrote, or the id of the request.
    Meant(i64),
    /// It stated another API key than that of this body.
    OtherApi(&'l Layout),
    /// It did not subtract the base value of the batch from that of a record.
    Absolute,
    /// It compressed the records in this way, if at all, whatever the attributes say.
    Packed(Option<Packing>),
    /// It compressed the field along with the records.
    Compressed,
}

/// What a programming language counts as the length of a text.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TextUnit {
    CodePoint,
    Utf16,
}

impl Change<'_> {
    /// The encoding in which the number at a site was written.
    pub fn encoding(&self, site: &Site<'_>) -> Option<Encoding> {
        match (self, site.encoding()?) {
            (Change::Encoded(encoding), _) => Some(*encoding),
            (Change::NotCompact, _) => Some(Encoding::Fixed(if site.op()? == Op::String { 2 } else { 4 })),
            (Change::LittleEndian, Encoding::Fixed(size @ 2..)) => Some(Encoding::Little(size)),
            (_, usual) => Some(usual),
        }
    }

    /// Whether it concerns what comes before the value of its site, not the value.
    pub fn precedes(&self) -> bool {
        use Change::*;
        matches!(
            self,
            Twice
                | Stray(_)
                | FramedTwice(_)
                | StrayText(_)
                | ExtraTags
                | Foreign(_)
                | Early(_)
                | Late(_)
                | Compressed
        )
    }

    /// Whether it is about the encoding of a number.
    pub fn is_encoding(&self) -> bool {
        matches!(self, Change::Encoded(_) | Change::NotCompact | Change::LittleEndian)
    }

    /// Whether both have the same effect.
    pub fn is_same(&self, other: &Change<'_>) -> bool {
        use Change::*;
        match (self, other) {
            (Stray(one), Stray(other)) | (BareText(one), BareText(other)) => one == other,
            (Encoded(one), Encoded(other)) | (Text(one), Text(other)) => one == other,
            (Off(one), Off(other)) | (Meant(one), Meant(other)) => one == other,
            (Foreign(one), Foreign(other)) | (Early(one), Early(other)) | (Late(one), Late(other)) => {
                one.id() == other.id()
            }
            (Null(one), Null(other)) => one == other,
            (Packed(one), Packed(other)) => one == other,
            (NoLength(_), NoCount) | (NoCount, NoLength(_)) => true,
            (one, other) => std::mem::discriminant(one) == std::mem::discriminant(other),
        }
    }
}

/// The sites at which a change is repeated after its first occurrence. An encoder that makes a mistake makes it
/// wherever the same code runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reach {
    /// None.
    Once,
    /// The same field of all later elements.
    Field,
    /// The same part of all later structures, but not of the message itself.
    Nested,
    /// All later values of the same type.
    Type,
    /// All later lengths and counts.
    Lengths,
    /// All later numbers that should have the same encoding.
    Encoding,
    /// All later numbers.
    Numbers,
    /// All later numbers, also those that other code writes.
    Everything,
}

impl Reach {
    /// All reaches, the narrowest first.
    pub const ALL: [Reach; 8] = {
        use Reach::*;
        [Once, Field, Nested, Type, Lengths, Encoding, Numbers, Everything]
    };

    /// Whether a change that begins at `first` extends to a later site.
    pub fn covers(self, first: &Site<'_>, site: &Site<'_>) -> bool {
        match self {
            Reach::Once => false,
            Reach::Field => site.id() == first.id(),
            Reach::Everything => true,
            _ if site.code != first.code => false,
            Reach::Nested => site.field != 0 && is_same_type(first, site),
            Reach::Type => is_same_type(first, site),
            Reach::Lengths => site.has_length(),
            Reach::Encoding => site.encoding() == first.encoding(),
            Reach::Numbers => true,
        }
    }
}

fn is_same_type(one: &Site<'_>, other: &Site<'_>) -> bool {
    match (one.op(), other.op()) {
        (None, None) => std::mem::discriminant(&one.kind) == std::mem::discriminant(&other.kind),
        // The key of a header is written like the other bytes of a record.
        (Some(Op::String | Op::Bytes), Some(Op::String | Op::Bytes)) if one.code == Code::Record => true,
        (op, other_op) => {
            op == other_op && (one.duty == Some(Duty::Version)) == (other.duty == Some(Duty::Version))
        }
    }
}

/// The reaches that an edit can still have, each with its additional cost.
///
/// A walk does not have to choose among them until it comes to a site that only some of them cover.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Reaches {
    /// A bit for each reach that is possible. Each step of each walk asks for these (`cargo bench --bench hints`).
    possible: u8,
    /// The cost of each reach, or 0 if it is not possible.
    costs: [i8; Reach::ALL.len()],
}

impl Reaches {
    const NONE: Reaches = Reaches { possible: 0, costs: [0; Reach::ALL.len()] };

    pub fn only(reach: Reach) -> Reaches {
        Reaches { possible: 1 << reach as u8, ..Reaches::NONE }
    }

    pub fn of(cost: impl Fn(Reach) -> Option<i32>) -> Reaches {
        let mut reaches = Reaches::NONE;
        for reach in &Reach::ALL {
            if let Some(cost) = cost(*reach)
                && let Ok(cost) = i8::try_from(cost)
            {
                reaches.add(*reach, cost);
            }
        }
        reaches
    }

    fn add(&mut self, reach: Reach, cost: i8) {
        self.possible |= 1 << reach as u8;
        self.costs[reach as usize] = cost;
    }

    /// Removes the narrowest reach, and returns it with its cost.
    fn pop(&mut self) -> Option<(Reach, i8)> {
        if self.possible == 0 {
            return None;
        }
        let index = self.possible.trailing_zeros() as usize;
        self.possible &= self.possible - 1;
        Some((Reach::ALL[index], self.costs[index]))
    }

    /// The cheapest with its cost, and of equal ones the narrowest.
    pub fn cheapest(mut self) -> Option<(Reach, i32)> {
        let mut cheapest = self.pop()?;
        while let Some(next) = self.pop() {
            if next.1 < cheapest.1 {
                cheapest = next;
            }
        }
        Some((cheapest.0, cheapest.1.into()))
    }

    /// Those for which a condition holds.
    pub fn with(mut self, is_kept: impl Fn(Reach) -> bool) -> Reaches {
        let mut kept = Reaches::NONE;
        while let Some((reach, cost)) = self.pop() {
            if is_kept(reach) {
                kept.add(reach, cost);
            }
        }
        kept
    }

    /// Whether there is more than one.
    pub fn is_choice(self) -> bool {
        self.possible.count_ones() > 1
    }

    pub fn any(mut self, is_wanted: impl Fn(Reach) -> bool) -> bool {
        while let Some((reach, _)) = self.pop() {
            if is_wanted(reach) {
                return true;
            }
        }
        false
    }
}

/// The relation of an edit to the earlier ones of its walk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kinship {
    /// It is a mistake of its own.
    New,
    /// It is the mistake of the edit with this index, at a place that its reach does not cover.
    Repeats(usize),
    /// It leaves out the field after a missing one.
    WidensGap,
}

/// A change, and where it applies.
#[derive(Clone, Copy, Debug)]
pub struct Edit<'l> {
    pub change: Change<'l>,
    /// The cheapest of `reaches`.
    pub reach: Reach,
    pub reaches: Reaches,
    /// The site of the first occurrence.
    pub site: Site<'l>,
    /// The place of the first occurrence.
    pub place: Place,
    /// The number of sites that its walk has read before that.
    pub visits: usize,
    /// The evidence against it and its reach, in quarters of a bit.
    pub cost: i32,
    pub kinship: Kinship,
}

impl<'l> Edit<'l> {
    /// An edit that no walk has chosen, for a value that follows from others.
    pub fn implied(change: Change<'l>, site: Site<'l>, place: Place) -> Edit<'l> {
        let reach = Reach::Field;
        let reaches = Reaches::only(reach);
        Edit { change, reach, reaches, site, place, visits: 0, cost: 0, kinship: Kinship::New }
    }

    /// The same with only some of its reaches, unless these are none.
    pub fn narrowed(&self, reaches: Reaches) -> Option<Edit<'l>> {
        let (_, before) = self.reaches.cheapest()?;
        let (reach, after) = reaches.cheapest()?;
        Some(Edit { reach, reaches, cost: self.cost - before + after, ..*self })
    }

    /// Whether the edit would change a site if it had some reach. `visits` is the number of sites before that one.
    pub fn applies_to(&self, site: &Site<'_>, visits: usize, reach: Reach) -> bool {
        let is_covered =
            if visits == self.visits { site.id() == self.site.id() } else { reach.covers(&self.site, site) };
        is_covered && (!self.change.is_encoding() || self.change.encoding(site) != site.encoding())
    }

    /// Whether a change at a site would be this mistake again.
    pub fn is_repeated_by(&self, change: &Change<'_>, site: &Site<'_>) -> bool {
        if !self.change.is_same(change) || self.site.code != site.code {
            return false;
        }
        let are_tags = matches!((self.site.kind, site.kind), (SiteKind::TagCount, SiteKind::TagCount));
        let are_lengths = change.is_encoding() && self.site.has_length() && site.has_length();
        let are_ends = matches!((change, site.kind), (Change::ExtraTags, SiteKind::End));
        self.site.id() == site.id() || are_tags || are_lengths || are_ends
    }
}
