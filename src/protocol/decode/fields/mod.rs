//! Decodes fields according to a layout, and passes them to a [`Receiver`].
//!
//! Every byte is accounted for. If decoding cannot continue, the remaining bytes up to the limit become a
//! single leaf in place of the next field.

mod payload;
mod tags;

use super::cursor::{COMPACT_LENGTH, Cursor, INT32_LENGTH, Stopped};
use super::fast::shape::Shape;
use super::payload::Context;
use super::receiver::Receiver;
use super::records;
use crate::protocol::codec::primitive::{self, PrimitiveError};
use crate::protocol::layout::compiled::{ArrayLayout, Body, Op, Segment, SegmentKind, Step};
use crate::protocol::layout::{Flags, Kind, Layout, LayoutId, NodeType, builtin};
use crate::protocol::schema::{MessageKind, Rules};
use crate::protocol::tree::{DiagnosticKind, FieldAt, Limit};

/// Decodes fields according to layouts.
pub struct FieldDecoder<'b, R> {
    /// The current position.
    pub cursor: Cursor<'b, R>,
    /// Values of previous fields that determine how payloads are decoded.
    pub(crate) context: Context<'b>,
    /// The shape of the last array element.
    pub(super) shape: Shape,
}

/// A layout together with its id in the tree.
#[derive(Clone, Copy)]
pub struct Route<'p> {
    /// The layout.
    pub layout: &'p Layout,
    /// Its id in the tree.
    pub id: LayoutId,
    /// Flags for all nodes.
    pub flags: Flags,
}

impl<'b, R: Receiver> FieldDecoder<'b, R> {
    /// Creates a decoder at a position.
    pub fn new(cursor: Cursor<'b, R>) -> FieldDecoder<'b, R> {
        FieldDecoder { cursor, context: Context::default(), shape: Shape::default() }
    }

    /// Decodes all fields of a layout.
    ///
    /// # Errors
    /// Returns [`Stopped`] if not all bytes could be decoded. The bytes up to the limit are accounted for
    /// nevertheless.
    pub fn message(&mut self, route: &Route<'_>) -> Result<(), Stopped> {
        self.cursor.is_sensitive |= route.layout.is_sensitive;
        self.body(route, &route.layout.bodies[0])
    }

    pub(super) fn body(&mut self, route: &Route<'_>, body: &Body) -> Result<(), Stopped> {
        let layout = route.layout;
        for segment in layout.segments_of(body) {
            let done = match segment.kind {
                _ if !self.cursor.scope.fast_paths => false,
                SegmentKind::Run => self.run(route, segment),
                SegmentKind::Bool => self.sound_bool(route, segment),
                SegmentKind::String => self.short_string(route, segment),
                SegmentKind::ErrorText => self.no_text(route, segment),
                SegmentKind::Bytes => self.short_bytes(route, segment),
                SegmentKind::FixedArray => self.fixed_array(route, segment),
                SegmentKind::StructArray => self.struct_array(route, segment)?,
                SegmentKind::Field => false,
            };
            if !done {
                self.steps(route, segment)?;
            }
        }
        if body.flexible { self.tagged_fields(route, body) } else { Ok(()) }
    }

    /// Decodes a segment field by field.
    #[inline(never)]
    fn steps(&mut self, route: &Route<'_>, segment: &Segment) -> Result<(), Stopped> {
        let steps = segment.first_step as usize..segment.end_step as usize;
        route.layout.steps[steps].iter().try_for_each(|step| self.step(route, step, None))
    }

    /// Decodes a field or an element.
    fn step(&mut self, route: &Route<'_>, step: &Step, element: Option<u32>) -> Result<(), Stopped> {
        let at = FieldAt { layout: route.id, field: step.field, element };
        let field = &route.layout.fields[usize::from(step.field)];
        if field.slot.is_some() || field.format.is_some() {
            return self.bound_field(route, step, at);
        }
        match step.op {
            Op::String => self.text(route, step, at, Kind::String, Kind::NullString),
            Op::Bytes => self.text(route, step, at, Kind::Bytes, Kind::NullBytes),
            Op::Records => self.records(route, step, at),
            Op::Struct => self.structure(route, step, at),
            Op::Array => self.array(route, step, at),
            _ => self.fixed(route, step, at),
        }
    }

    /// Decodes a field of fixed size.
    fn fixed(&mut self, route: &Route<'_>, step: &Step, at: FieldAt) -> Result<(), Stopped> {
        let flags = route.flags.union(Flags::ELEMENT.only_if(at.element.is_some()));
        let Some(template) = step.template(flags) else { return Ok(()) };
        let size = template.len() as usize;
        if size > self.cursor.left() {
            return Err(self.short(at, size));
        }
        let byte = self.cursor.rest[0];
        self.cursor.leaf(template.node_type().in_layout(at.layout), size);
        if step.op == Op::Bool && byte > 1 {
            self.cursor.report(at, self.cursor.pos() - 1, DiagnosticKind::BoolByte { value: byte });
        }
        Ok(())
    }

    /// Decodes a string or bytes into a single leaf, including the length prefix.
    #[inline]
    fn text(
        &mut self,
        route: &Route<'_>,
        step: &Step,
        at: FieldAt,
        present: Kind,
        absent: Kind,
    ) -> Result<(), Stopped> {
        let (length, prefix) = self.length(step, at)?;
        let secret = self.is_secret(route.layout, step, length, prefix);
        let flags =
            route.flags.union(Flags::COMPACT.only_if(step.compact)).union(Flags::SECRET.only_if(secret));
        let Some(length) = length else {
            self.cursor.leaf(at.node_type(absent, flags), prefix);
            if !step.nullable {
                self.report_null(route, at, prefix);
            }
            return Ok(());
        };
        let found = self.cursor.left() - prefix;
        if length > found {
            let kind = DiagnosticKind::Length {
                stated: length as u64,
                found: found as u64,
                limit: self.cursor.limit,
            };
            self.cursor.is_sensitive |= secret;
            return Err(self.stop(at, kind));
        }
        self.cursor.leaf(at.node_type(present, flags), prefix + length);
        Ok(())
    }

    /// Reads the length prefix of a string, bytes, records or an array without advancing.
    ///
    /// Returns the length (`None` for null) and the size of the prefix.
    #[inline]
    fn length(&mut self, step: &Step, at: FieldAt) -> Result<(Option<usize>, usize), Stopped> {
        let input = self.cursor.rest;
        if step.compact {
            return match primitive::uvarint(input) {
                Ok((rest, length)) => Ok(((length as usize).checked_sub(1), input.len() - rest.len())),
                Err(nom::Err::Error(PrimitiveError::TooLong)) => {
                    Err(self.stop(at, DiagnosticKind::LongVarint))
                }
                Err(_) => Err(self.short(at, self.cursor.left() + 1)),
            };
        }
        let (length, size) = match step.op {
            Op::String => (primitive::int16(input).map(|(_, length)| i32::from(length)), 2),
            _ => (primitive::int32(input).map(|(_, length)| length), 4),
        };
        match length {
            Ok(length) => match usize::try_from(length) {
                Ok(length) => Ok((Some(length), size)),
                Err(_) if length == -1 => Ok((None, size)),
                Err(_) => Err(self.stop(at, DiagnosticKind::NegativeLength { value: length.into() })),
            },
            Err(_) => Err(self.short(at, size)),
        }
    }

    /// Emits the leaf of a length prefix that [`FieldDecoder::length`] read.
    #[inline]
    fn length_leaf(&mut self, step: &Step, prefix: usize) {
        self.cursor.leaf(if step.compact { COMPACT_LENGTH } else { INT32_LENGTH }, prefix);
    }

    fn records(&mut self, route: &Route<'_>, step: &Step, at: FieldAt) -> Result<(), Stopped> {
        let (length, prefix) = self.length(step, at)?;
        let kind = if length.is_some() { Kind::Records } else { Kind::NullRecords };
        let start = self.cursor.pos();
        let mark = self.cursor.receiver.open(at.node_type(kind, Flags::empty()), self.cursor.pos());
        self.length_leaf(step, prefix);
        let result = match length {
            None if step.nullable => Ok(()),
            None => {
                self.report_null(route, at, prefix);
                Ok(())
            }
            Some(length) if length > self.cursor.left() => {
                let found = self.cursor.left() as u64;
                if matches!(self.cursor.limit, Limit::Cut { .. } | Limit::Input) {
                    self.entries(route, at, self.cursor.left(), records::Ending::Cut);
                }
                let kind = DiagnosticKind::Length { stated: length as u64, found, limit: self.cursor.limit };
                Err(self.stop_at(at, start, kind))
            }
            Some(0) => Ok(()),
            Some(length) => {
                let ending = match route.layout.kind {
                    // Producers always send complete batches.
                    MessageKind::Request => records::Ending::Whole,
                    _ => records::Ending::UpToLimit,
                };
                self.entries(route, at, length, ending);
                Ok(())
            }
        };
        self.cursor.receiver.close(mark, self.cursor.pos());
        result
    }

    /// Decodes the content of a records field of `length` bytes.
    fn entries(&mut self, route: &Route<'_>, at: FieldAt, length: usize, ending: records::Ending) {
        let unaligned = Rules::get().unaligned_records(&route.layout.name);
        if let Some(reason) = unaligned.filter(|_| !records::begins_with_batch(&self.cursor.rest[..length])) {
            self.cursor.report(at, self.cursor.pos(), DiagnosticKind::Unaligned { reason });
            return self.cursor.raw(builtin::RECORD_BYTES, length);
        }
        let (topic, scope) = (self.context.topic(self.cursor.scope.topic), self.scope_of_topic());
        let mut content = self.cursor.sub(length, Limit::Input);
        content.topic = topic;
        if let Some(scope) = &scope {
            content.scope = scope;
        }
        records::entries(&mut content, ending);
    }

    #[inline]
    fn structure(&mut self, route: &Route<'_>, step: &Step, at: FieldAt) -> Result<(), Stopped> {
        let body = &route.layout.bodies[usize::from(step.target)];
        if step.nullable {
            let null = if step.compact { 0 } else { -1 };
            match self.cursor.rest.first().map(|byte| *byte as i8) {
                None => return Err(self.short(at, 1)),
                Some(1) => {}
                Some(value) if value == null => {
                    self.cursor.leaf(at.node_type(Kind::NullStruct, Flags::empty()), 1);
                    return Ok(());
                }
                Some(value) => return Err(self.stop(at, DiagnosticKind::Presence { value, null })),
            }
        }
        let mark = self.cursor.receiver.open(at.node_type(Kind::Struct, Flags::empty()), self.cursor.pos());
        if step.nullable {
            let node_type = match step.compact {
                true => NodeType::new(Kind::Uvarint, Flags::empty(), builtin::TAGGED_PRESENT),
                false => NodeType::new(Kind::Int, Flags::empty(), builtin::PRESENT),
            };
            self.cursor.leaf(node_type, 1);
        }
        let result = self.body(route, body);
        self.cursor.receiver.close(mark, self.cursor.pos());
        result
    }

    #[inline]
    fn array(&mut self, route: &Route<'_>, step: &Step, at: FieldAt) -> Result<(), Stopped> {
        let (count, prefix) = self.length(step, at)?;
        let kind = if count.is_some() { Kind::Array } else { Kind::NullArray };
        let start = self.cursor.pos();
        let mark = self.cursor.receiver.open(at.node_type(kind, Flags::empty()), start);
        self.length_leaf(step, prefix);
        let array = &route.layout.arrays[usize::from(step.target)];
        let result = match count {
            Some(count) => self.elements(route, array, at, count, start),
            None if step.nullable => Ok(()),
            None => {
                self.report_null(route, at, prefix);
                Ok(())
            }
        };
        self.cursor.receiver.close(mark, self.cursor.pos());
        result
    }

    /// Decodes the elements of an array whose count is at offset `count_at`.
    #[inline]
    fn elements(
        &mut self,
        route: &Route<'_>,
        array: &ArrayLayout,
        at: FieldAt,
        count: usize,
        count_at: usize,
    ) -> Result<(), Stopped> {
        let wanted = count as u64 * u64::from(array.min_size);
        if !self.room_for(wanted) {
            let found = self.cursor.left() as u64;
            let kind =
                DiagnosticKind::Count { stated: count as u64, wanted, found, limit: self.cursor.limit };
            // A count above the number of bytes is hardly a count at all.
            if !self.cursor.scope.short_arrays || count > self.cursor.left() {
                return Err(self.stop_at(at, count_at, kind));
            }
            self.cursor.report(at, count_at, kind);
        }
        let (start, mut index) = (self.cursor.pos(), 0);
        while index < count {
            let before = self.cursor.pos();
            if let Some(skipped) = self.cursor.skip(index, start)? {
                index += skipped;
                continue;
            }
            let element = &array.element;
            let at_element = FieldAt { layout: route.id, field: element.field, element: Some(index as u32) };
            match element.op {
                Op::Struct => self.structure(route, element, at_element)?,
                _ => self.step(route, element, at_element.element)?,
            }
            // Structures without fields take up no bytes, so the count is not bounded by the input.
            if self.cursor.pos() == before {
                let kind = DiagnosticKind::Count {
                    stated: count as u64,
                    wanted,
                    found: 0,
                    limit: self.cursor.limit,
                };
                return Err(self.stop_at(at, count_at, kind));
            }
            index += 1;
        }
        Ok(())
    }

    /// Whether the frame can contain `wanted` more bytes. For a truncated frame, its stated size is used.
    #[inline]
    fn room_for(&self, wanted: u64) -> bool {
        let left = match self.cursor.limit {
            Limit::Cut { size } => (u64::from(size) + 4).saturating_sub(self.cursor.pos() as u64),
            _ => self.cursor.left() as u64,
        };
        wanted <= left
    }

    #[cold]
    fn report_null(&mut self, route: &Route<'_>, at: FieldAt, prefix: usize) {
        let version = route.layout.version;
        self.cursor.report(at, self.cursor.pos() - prefix, DiagnosticKind::NullNotAllowed { version });
    }

    /// Reads a uvarint without advancing. Also returns its encoded length.
    fn uvarint(&mut self, at: FieldAt) -> Result<(u32, usize), Stopped> {
        let result = self.cursor.peek(at, primitive::uvarint);
        if result.is_err() {
            self.cursor.raw_rest(builtin::UNDECODED);
        }
        result
    }

    /// Reports that the next value needs `wanted` bytes, which is more than are left.
    #[cold]
    fn short(&mut self, at: FieldAt, wanted: usize) -> Stopped {
        let found = self.cursor.left() as u64;
        self.stop(at, DiagnosticKind::Short { wanted: wanted as u64, found, limit: self.cursor.limit })
    }

    #[cold]
    fn stop(&mut self, at: FieldAt, kind: DiagnosticKind) -> Stopped {
        self.stop_at(at, self.cursor.pos(), kind)
    }

    /// Reports a diagnostic and emits the remaining bytes as a single leaf.
    #[cold]
    fn stop_at(&mut self, at: FieldAt, offset: usize, kind: DiagnosticKind) -> Stopped {
        self.cursor.report(at, offset, kind);
        self.cursor.raw_rest(builtin::UNDECODED);
        Stopped
    }
}
