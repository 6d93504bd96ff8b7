//! Edits: the ways in which a sender can deviate from a layout.

use crate::protocol::codec::primitive::{self, zigzag};
use crate::protocol::layout::compiled::{Op, Step};
use crate::protocol::layout::{Field, Layout};
use crate::protocol::schema::MessageKind;

/// A position in a layout at which something is read.
#[derive(Clone, Copy, Debug)]
pub struct Site<'l> {
    pub layout: &'l Layout,
    /// The field or element. For the other kinds of sites, the structure that they belong to.
    pub field: u16,
    pub kind: SiteKind,
}

/// What is read at a site.
#[derive(Clone, Copy, Debug)]
pub enum SiteKind {
    /// A field.
    Field(Step),
    /// An element of an array.
    Element(Step),
    /// The number of tagged fields of a structure.
    TagCount,
    /// The tag and the size of a tagged field.
    Tag,
    /// Nothing: the structure ends here.
    End,
}

impl<'l> Site<'l> {
    /// A number that identifies the site within a header and a body.
    pub fn id(&self) -> usize {
        let kind = match self.kind {
            SiteKind::Field(_) | SiteKind::Element(_) => 0,
            SiteKind::TagCount => 1,
            SiteKind::Tag => 2,
            SiteKind::End => 3,
        };
        usize::from(self.field) * 8 + kind * 2 + usize::from(self.is_in_header())
    }

    pub fn is_in_header(&self) -> bool {
        self.layout.kind == MessageKind::Header
    }

    pub fn definition(&self) -> &'l Field {
        &self.layout.fields[usize::from(self.field)]
    }

    pub fn step(&self) -> Option<Step> {
        match self.kind {
            SiteKind::Field(step) | SiteKind::Element(step) => Some(step),
            _ => None,
        }
    }

    pub fn op(&self) -> Option<Op> {
        self.step().map(|step| step.op)
    }

    /// Whether a length or the count of an array is read.
    pub fn has_length(&self) -> bool {
        matches!(self.op(), Some(Op::String | Op::Bytes | Op::Records | Op::Array))
    }

    /// The encoding of the number at the site: an integer, a length or a count.
    pub fn encoding(&self) -> Option<Encoding> {
        let Some(step) = self.step() else {
            return if matches!(self.kind, SiteKind::End) { None } else { Some(Encoding::Uvarint) };
        };
        match step.op {
            Op::Struct | Op::Uuid | Op::Float64 => None,
            Op::String | Op::Bytes | Op::Records | Op::Array if step.compact => Some(Encoding::Compact),
            Op::String => Some(Encoding::Fixed(2)),
            Op::Bytes | Op::Records | Op::Array => Some(Encoding::Fixed(4)),
            op => op.fixed_size().map(Encoding::Fixed),
        }
    }
}

/// An encoding of a number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Encoding {
    /// A big-endian integer with this number of bytes.
    Fixed(usize),
    /// A little-endian integer with this number of bytes.
    Little(usize),
    Uvarint,
    /// A uvarint of n+1.
    Compact,
    Zigzag,
}

impl Encoding {
    /// Returns the number at the start of `bytes`, and its size.
    pub fn read(self, bytes: &[u8]) -> Option<(i64, usize)> {
        let (rest, number) = match self {
            Encoding::Fixed(1) => primitive::int8(bytes).map(|(rest, number)| (rest, number.into())),
            Encoding::Fixed(2) => primitive::int16(bytes).map(|(rest, number)| (rest, number.into())),
            Encoding::Fixed(4) => primitive::int32(bytes).map(|(rest, number)| (rest, number.into())),
            Encoding::Fixed(_) => primitive::int64(bytes),
            Encoding::Little(size) => {
                let (number, _) = Encoding::Fixed(size).read(bytes)?;
                return Some((number.swap_bytes() >> (64 - 8 * size), size));
            }
            Encoding::Uvarint => primitive::uvarlong(bytes).map(|(rest, bits)| (rest, bits.cast_signed())),
            Encoding::Compact => primitive::uvarint(bytes).map(|(rest, bits)| (rest, i64::from(bits) - 1)),
            Encoding::Zigzag => primitive::uvarlong(bytes).map(|(rest, bits)| (rest, zigzag(bits))),
        }
        .ok()?;
        Some((number, bytes.len() - rest.len()))
    }
}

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
    /// It left out a length or count with this value, or the marker of a nullable structure.
    NoLength(i64),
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
        matches!(self, Twice | Stray(_) | StrayText(_) | ExtraTags | Foreign(_) | Early(_) | Late(_))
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
    /// All later values of the same type.
    Type,
    /// All later lengths and counts.
    Lengths,
    /// All later numbers.
    Numbers,
}

/// A change, and where it applies.
#[derive(Clone, Copy, Debug)]
pub struct Edit<'l> {
    pub change: Change<'l>,
    pub reach: Reach,
    /// The site of the first occurrence.
    pub site: Site<'l>,
    /// The offset of the first occurrence.
    pub at: usize,
    /// The evidence against it, in quarters of a bit.
    pub cost: i32,
}

impl Edit<'_> {
    /// Whether the edit applies to a site, after it has been applied `uses` times.
    pub fn applies_to(&self, site: &Site<'_>, uses: usize) -> bool {
        let is_reached = match self.reach {
            Reach::Once => return uses == 0 && site.id() == self.site.id(),
            Reach::Field => return site.id() == self.site.id(),
            Reach::Type if matches!(self.site.kind, SiteKind::TagCount) => {
                matches!(site.kind, SiteKind::TagCount)
            }
            Reach::Type => site.op() == self.site.op(),
            Reach::Lengths => site.has_length(),
            Reach::Numbers => true,
        };
        let is_encoding =
            matches!(self.change, Change::Encoded(_) | Change::NotCompact | Change::LittleEndian);
        is_reached && (!is_encoding || self.change.encoding(site) != site.encoding())
    }
}
