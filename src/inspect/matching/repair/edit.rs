//! Edits: the ways in which a sender can deviate from a layout.

use super::formats::Duty;
use super::site::{Code, Encoding, Place, Site, SiteKind};
use crate::protocol::compression::Packing;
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
    /// It wrote elements up to the end of what is around them, without their count.
    Uncounted,
    /// It counted the bytes of the elements.
    CountInBytes,
    /// It counted the characters of a text.
    Characters(TextUnit),
    /// It wrote these bytes for null, or for an empty value that cannot be null.
    Null(&'static [u8]),
    /// It wrote another number than the other bytes call for, such as a length that is not that of its content.
    Miscalculated,
    /// It stated another version or magic than this one, whose fields it wrote.
    Meant(i64),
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
            Twice | Stray(_) | StrayText(_) | ExtraTags | Foreign(_) | Early(_) | Late(_) | Compressed
        )
    }

    /// Whether it is about the encoding of a number.
    pub fn is_encoding(&self) -> bool {
        matches!(self, Change::Encoded(_) | Change::NotCompact | Change::LittleEndian)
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
    /// That, and the next fields of its structure up to this one.
    Through(u16),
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
    /// The reaches that extend to other fields.
    pub const WIDE: [Reach; 6] =
        [Reach::Nested, Reach::Type, Reach::Lengths, Reach::Encoding, Reach::Numbers, Reach::Everything];

    /// Whether a change that begins at `first` extends to a site.
    pub fn covers(self, first: &Site<'_>, site: &Site<'_>) -> bool {
        match self {
            Reach::Once | Reach::Field => site.id() == first.id(),
            Reach::Everything => true,
            _ if site.code != first.code => false,
            Reach::Through(last) => {
                let is_sibling = std::ptr::eq(site.layout, first.layout) && site.depth == first.depth;
                is_sibling && site.step().is_some() && (first.field..=last).contains(&site.field)
            }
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

/// A change, and where it applies.
#[derive(Clone, Copy, Debug)]
pub struct Edit<'l> {
    pub change: Change<'l>,
    pub reach: Reach,
    /// The site of the first occurrence.
    pub site: Site<'l>,
    /// The place of the first occurrence.
    pub place: Place,
    /// The evidence against it, in quarters of a bit.
    pub cost: i32,
}

impl Edit<'_> {
    /// Whether the edit applies to a site, after it has been applied `uses` times.
    pub fn applies_to(&self, site: &Site<'_>, uses: usize) -> bool {
        if self.reach == Reach::Once && uses > 0 || !self.reach.covers(&self.site, site) {
            return false;
        }
        !self.change.is_encoding() || self.change.encoding(site) != site.encoding()
    }

    /// Whether it can be a habit of the sender that shows in further fields as well.
    pub fn is_habit(&self) -> bool {
        let is_about_tags = match self.change {
            Change::Missing => matches!(self.site.kind, SiteKind::TagCount),
            change => matches!(change, Change::ExtraTags),
        };
        self.reach != Reach::Once && (is_about_tags || self.change.is_encoding() && self.site.has_length())
    }

    /// Whether it is the habit of another edit at a further field. Both are then one mistake.
    pub fn repeats(&self, other: &Edit<'_>) -> bool {
        let is_same_change = match (self.change, other.change) {
            (Change::Encoded(one), Change::Encoded(other)) => one == other,
            (one, other) => std::mem::discriminant(&one) == std::mem::discriminant(&other),
        };
        is_same_change && self.is_habit() && other.is_habit() && self.site.code == other.site.code
    }
}
