//! Sites: the positions in layouts at which something is read, and the encodings of their numbers.

use super::formats::Duty;
use crate::protocol::codec::primitive::{self, zigzag};
use crate::protocol::encode::records::varlong;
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
    pub code: Code,
    pub duty: Option<Duty>,
    /// The number of structures, arrays and other values around it.
    pub depth: u16,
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

/// The part of a sender's code that writes a site. The habits of one part say nothing about another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Code {
    /// The header and the body of a request or response.
    Fields,
    Payload,
    /// The fields of a batch before its records.
    Batch,
    /// A message of magic 0 or 1.
    Message,
    Record,
}

/// Identifies a site among those of all layouts.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct SiteId {
    /// The address of the layout.
    layout: usize,
    field: u16,
    kind: u8,
}

impl<'l> Site<'l> {
    /// A site in the header or the body of a message, wherever its structure is.
    pub fn of(layout: &'l Layout, field: u16, kind: SiteKind) -> Site<'l> {
        Site { layout, field, kind, code: Code::Fields, duty: None, depth: 0 }
    }

    pub fn id(&self) -> SiteId {
        let kind = match self.kind {
            SiteKind::Field(_) | SiteKind::Element(_) => 0,
            SiteKind::TagCount => 1,
            SiteKind::Tag => 2,
            SiteKind::End => 3,
        };
        SiteId { layout: std::ptr::from_ref(self.layout).addr(), field: self.field, kind }
    }

    /// A site of the same layout within the value of this one.
    pub fn inner(&self, field: u16, kind: SiteKind) -> Site<'l> {
        Site { field, kind, duty: None, depth: self.depth + 1, ..*self }
    }

    pub fn is_in_header(&self) -> bool {
        self.layout.kind == MessageKind::Header
    }

    /// Whether it belongs to a batch, a message or a record.
    pub fn is_in_entry(&self) -> bool {
        matches!(self.code, Code::Batch | Code::Message | Code::Record)
    }

    /// Whether it is the first site of a header, a body, a payload or an entry.
    pub fn begins_layout(&self) -> bool {
        let first = self.layout.steps_of(&self.layout.bodies[0]).first();
        let is_first =
            matches!(self.kind, SiteKind::Field(_)) && first.is_some_and(|first| first.field == self.field);
        is_first || self.duty == Some(Duty::Version)
    }

    /// A number below 256 that few other sites of a message have.
    pub fn slot(&self) -> usize {
        (usize::from(self.field) * 3 + usize::from(self.id().kind.div_ceil(2)) + (256 - 40 * self.part()))
            % 256
    }

    /// A number below 128 for its type, in the part of the sender's code that writes it.
    pub fn kind_slot(&self) -> usize {
        let kind = match (self.op(), self.kind) {
            (Some(op), _) => op as usize,
            (None, SiteKind::TagCount) => 14,
            (None, _) => 15,
        };
        16 * self.part() + kind
    }

    /// A number for its code. Headers and bodies are usually written by different code.
    fn part(&self) -> usize {
        if self.is_in_header() { 5 } else { self.code as usize }
    }

    /// Whether a batch or message begins here.
    pub fn is_entry(&self) -> bool {
        matches!((self.code, self.kind), (Code::Batch | Code::Message, SiteKind::Element(_)))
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

    pub fn is_nullable(&self) -> bool {
        self.step().is_some_and(|step| step.nullable)
    }

    /// Whether a length or a count is read.
    pub fn has_length(&self) -> bool {
        match self.duty {
            Some(Duty::Length | Duty::RecordCount) => true,
            Some(Duty::Records) => false,
            _ => matches!(self.op(), Some(Op::String | Op::Bytes | Op::Records | Op::Array)),
        }
    }

    /// The encoding of the number at the site: an integer, a length or a count.
    pub fn encoding(&self) -> Option<Encoding> {
        let Some(step) = self.step() else {
            return if matches!(self.kind, SiteKind::End) { None } else { Some(Encoding::Uvarint) };
        };
        match step.op {
            Op::Struct | Op::Uuid | Op::Float64 => None,
            Op::Records if self.duty == Some(Duty::Records) => None,
            op if self.code == Code::Record && op != Op::Int8 => Some(Encoding::Zigzag),
            Op::String | Op::Bytes | Op::Records | Op::Array if step.compact => Some(Encoding::Compact),
            Op::String => Some(Encoding::Fixed(2)),
            Op::Bytes | Op::Records | Op::Array => Some(Encoding::Fixed(4)),
            op => op.fixed_size().map(Encoding::Fixed),
        }
    }

    /// Reads its number in some encoding. A sender without zigzag writes a negative int32 as its 32 bits.
    pub fn read(&self, encoding: Encoding, bytes: &[u8]) -> Option<(i64, usize)> {
        let (number, size) = encoding.read(bytes)?;
        match u32::try_from(number) {
            Ok(bits)
                if encoding == Encoding::Uvarint && self.step().is_some_and(|step| step.op != Op::Int64) =>
            {
                Some((bits.cast_signed().into(), size))
            }
            _ => Some((number, size)),
        }
    }

    /// The byte that stands for a null structure.
    pub fn null_marker(&self) -> u8 {
        if self.step().is_some_and(|step| step.compact) { 0 } else { 0xff }
    }
}

/// An encoding of a number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Encoding {
    /// A big-endian integer with this number of bytes.
    Fixed(usize),
    /// A little-endian integer with this number of bytes.
    Little(usize),
    /// A big-endian integer of n+1 with this number of bytes, without a sign.
    PlusOne(usize),
    Uvarint,
    /// A uvarint of n+1.
    Compact,
    Zigzag,
    /// A zigzag varint of n+1.
    CompactZigzag,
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
            Encoding::PlusOne(size) => {
                let number = bytes.get(..size)?.iter().fold(0, |number, byte| number << 8 | i64::from(*byte));
                return Some((number - 1, size));
            }
            Encoding::Uvarint => primitive::uvarlong(bytes).map(|(rest, bits)| (rest, bits.cast_signed())),
            Encoding::Compact => primitive::uvarint(bytes).map(|(rest, bits)| (rest, i64::from(bits) - 1)),
            Encoding::Zigzag => primitive::uvarlong(bytes).map(|(rest, bits)| (rest, zigzag(bits))),
            Encoding::CompactZigzag => {
                primitive::varint(bytes).map(|(rest, number)| (rest, i64::from(number) - 1))
            }
        }
        .ok()?;
        Some((number, bytes.len() - rest.len()))
    }

    /// Returns the bytes of a number. One that is too large is truncated, which the proof of a repair notices.
    pub fn bytes(self, number: i64) -> Vec<u8> {
        let mut bytes = Vec::new();
        match self {
            Encoding::Fixed(size) => bytes.extend(&number.to_be_bytes()[8 - size..]),
            Encoding::Little(size) => bytes.extend(&number.to_le_bytes()[..size]),
            Encoding::PlusOne(size) => return Encoding::Fixed(size).bytes(number.wrapping_add(1)),
            Encoding::Uvarint => primitive::write_uvarint(number as u32, &mut bytes),
            Encoding::Compact => primitive::write_uvarint(number.wrapping_add(1) as u32, &mut bytes),
            Encoding::Zigzag => varlong(number, &mut bytes),
            Encoding::CompactZigzag => varlong(number.wrapping_add(1), &mut bytes),
        }
        bytes
    }
}

/// The position of a byte: in the input, or in data that was decompressed from it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Place {
    /// The offset in the input, of the byte itself or of the compressed data.
    pub at: usize,
    /// The offset in the decompressed data, and the name of its codec.
    pub unpacked: Option<(usize, &'static str)>,
}
