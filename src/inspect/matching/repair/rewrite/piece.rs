//! One value as it should be, and the bytes of its number, length or default.

use super::output::Output;
use crate::inspect::matching::repair::difference::Extent;
use crate::inspect::matching::repair::site::{Code, Encoding, Site, SiteKind};
use crate::inspect::matching::repair::values::{Read, Value};
use crate::inspect::matching::repair::walk::{Prelude, Visit};
use crate::protocol::encode::message::encode_value;
use crate::protocol::layout::compiled::Op;
use crate::protocol::layout::{default, value};

/// A value as it should be.
pub struct Piece<'l, 'b> {
    pub visit: Visit<'l, 'b>,
    pub before: Vec<Prelude<'b>>,
    /// The number of visits before it.
    pub number: usize,
    /// Its own bytes: a number, or what comes before its content.
    pub head: Vec<u8>,
    /// The number in them.
    pub meant: Option<i64>,
    pub body: Output,
    /// The number of elements in what it counts the bytes of.
    pub elements: Option<i64>,
    /// Whether it is wrong by itself although it was read without an edit.
    pub is_miscalculated: bool,
    pub is_moved: bool,
    /// The [growth](Output::growth) of what it counts the bytes of.
    pub growth: Option<i64>,
    /// The bytes of the fields in a row that change their places, if it is one of them.
    pub reordered: Option<Extent>,
}

/// The offset of the compressed data that a visit has read.
pub fn packed_at(visit: &Visit<'_, '_>) -> usize {
    if visit.place.unpacked.is_some() { visit.place.at } else { visit.place.at + visit.written.len() }
}

impl<'b> Piece<'_, 'b> {
    /// The bytes that were written in place of the head.
    pub fn written(&self) -> &'b [u8] {
        let Visit { written, read, .. } = self.visit;
        &written[..written.len() - read.content.len()]
    }

    /// The number of bytes of the head before its number: those of the tag before the size of a tagged field.
    fn tag_size(&self) -> usize {
        match self.visit.site.kind {
            SiteKind::Tag => Encoding::Uvarint.read(self.written()).map_or(0, |(_, size)| size),
            _ => 0,
        }
    }

    /// The number that was written, as the layout reads it.
    pub fn stated(&self) -> Option<i64> {
        Some(self.visit.site.encoding()?.read(&self.written()[self.tag_size()..])?.0)
    }

    pub fn set(&mut self, number: i64) {
        self.meant = Some(number);
        // A varint that is longer than it need be is no mistake.
        self.head = if self.visit.edit.is_none() && self.stated() == Some(number) {
            self.written().to_vec()
        } else {
            [&self.written()[..self.tag_size()], &encoded(&self.visit.site, number)].concat()
        };
    }

    pub fn size(&self) -> usize {
        self.head.len() + self.body.bytes.len()
    }
}

/// The number of bytes that a value should have before its content.
pub fn size_of_head(site: &Site<'_>, read: &Read<'_>) -> usize {
    match read.value {
        Value::Length(_) if !read.content.is_empty() => encoded(site, read.content.len() as i64).len(),
        Value::Length(number) | Value::Number(number) => encoded(site, number).len(),
        value => head_without_number(site, value).len(),
    }
}

fn encoded(site: &Site<'_>, number: i64) -> Vec<u8> {
    site.encoding().map_or_else(Vec::new, |encoding| encoding.bytes(number))
}

pub fn head_without_number(site: &Site<'_>, value: Value<'_>) -> Vec<u8> {
    let is_struct = site.op() == Some(Op::Struct);
    match value {
        Value::Missing => default_of(site),
        Value::Null if is_struct => vec![site.null_marker()],
        Value::Null => encoded(site, -1),
        Value::Uuid(uuid) => uuid.to_vec(),
        Value::Nothing if is_struct && site.is_nullable() => vec![1],
        _ => Vec::new(),
    }
}

/// The bytes of the default of a field.
fn default_of(site: &Site<'_>) -> Vec<u8> {
    let Some(step) = site.step() else { return encoded(site, 0) };
    let value = default::allowed(site.layout, &step);
    match value {
        value::Value::Int(number) => encoded(site, number),
        value::Value::Null => head_without_number(site, Value::Null),
        _ if site.code == Code::Record => encoded(site, 0),
        _ => {
            let mut bytes = Vec::new();
            // A default that does not fit its field leaves bytes that the proof refuses.
            _ = encode_value(site.layout, &step, &value, &mut bytes);
            bytes
        }
    }
}
