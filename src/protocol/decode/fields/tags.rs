//! Tagged fields (KIP-482): a count, then the tag, size and value of each.

use super::{FieldDecoder, Route};
use crate::protocol::decode::cursor::Stopped;
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::layout::compiled::{Body, Step};
use crate::protocol::layout::{Flags, Kind, NodeType, builtin};
use crate::protocol::tree::{DiagnosticKind, FieldAt, Limit};

const TAG_NUMBER: FieldAt = FieldAt::builtin(builtin::TAG_NUMBER);
const TAG_SIZE: FieldAt = FieldAt::builtin(builtin::TAG_SIZE);

impl<R: Receiver> FieldDecoder<'_, R> {
    #[inline]
    pub(super) fn tagged_fields(&mut self, route: &Route<'_>, body: &Body) -> Result<(), Stopped> {
        let header = route.flags.contains(Flags::HEADER);
        let field = if header { builtin::HEADER_TAGGED_FIELDS } else { builtin::TAGGED_FIELDS };
        let node_type = NodeType::new(Kind::TaggedFields, route.flags, field);
        // There are usually no tagged fields.
        if self.cursor.rest.first() == Some(&0) {
            self.cursor.leaf(node_type, 1);
            return Ok(());
        }
        self.some_tagged_fields(route, body, node_type, FieldAt::builtin(field))
    }

    fn some_tagged_fields(
        &mut self,
        route: &Route<'_>,
        body: &Body,
        node_type: NodeType,
        at: FieldAt,
    ) -> Result<(), Stopped> {
        let (count, len) = self.uvarint(at)?;
        if count == 0 {
            self.cursor.leaf(node_type, len);
            return Ok(());
        }
        let start = self.cursor.pos();
        let mark = self.cursor.receiver.open(node_type, start);
        self.cursor.leaf(NodeType::new(Kind::Uvarint, Flags::empty(), builtin::TAG_COUNT), len);
        let result = self.tags(route, body, at, count, start);
        self.cursor.receiver.close(mark, self.cursor.pos());
        result
    }

    fn tags(
        &mut self,
        route: &Route<'_>,
        body: &Body,
        at: FieldAt,
        count: u32,
        count_at: usize,
    ) -> Result<(), Stopped> {
        // Each has at least one byte for its tag and one for its size.
        let wanted = u64::from(count) * 2;
        if !self.room_for(wanted) {
            let found = self.cursor.left() as u64;
            let kind =
                DiagnosticKind::Count { stated: count.into(), wanted, found, limit: self.cursor.limit };
            return Err(self.stop_at(at, count_at, kind));
        }
        let mut before = None;
        for _ in 0..count {
            let tag = self.tag(route, body, before)?;
            before = Some(tag);
        }
        Ok(())
    }

    /// Decodes a tagged field. Returns its tag.
    fn tag(&mut self, route: &Route<'_>, body: &Body, before: Option<u32>) -> Result<u32, Stopped> {
        let start = self.cursor.pos();
        let (tag, tag_len) = self.uvarint(TAG_NUMBER)?;
        let known = route.layout.tagged_of(body).iter().find(|tagged| tagged.tag == tag);
        let (at, kind) = match known {
            Some(tagged) => {
                (FieldAt { layout: route.id, field: tagged.step.field, element: None }, Kind::Tag)
            }
            None => (FieldAt::builtin(builtin::UNKNOWN_TAG), Kind::UnknownTag),
        };
        let mark = self.cursor.receiver.open(at.node_type(kind, Flags::empty()), start);
        self.cursor.leaf(TAG_NUMBER.node_type(Kind::Uvarint, Flags::empty()), tag_len);
        if let Some(before) = before.filter(|before| *before >= tag) {
            self.cursor.report(at, start, DiagnosticKind::TagOrder { tag, before });
        }
        if known.is_none() {
            self.foreign_tag(route, body, tag, start);
        }
        let result = self.tag_value(route, known.map(|tagged| &tagged.step), tag);
        self.cursor.receiver.close(mark, self.cursor.pos());
        result.map(|()| tag)
    }

    fn foreign_tag(&mut self, route: &Route<'_>, body: &Body, tag: u32, start: usize) {
        let foreign = route.layout.foreign_of(body).iter().find(|foreign| foreign.tag == tag);
        if let Some(foreign) = foreign {
            let versions = route.layout.fields[usize::from(foreign.field)].versions;
            let at = FieldAt { layout: route.id, field: foreign.field, element: None };
            let kind = DiagnosticKind::ForeignTag { tag, versions, version: route.layout.version };
            self.cursor.report(at, start, kind);
        }
    }

    /// Decodes the size and value of a tagged field. Errors in the value do not affect what follows it.
    fn tag_value(&mut self, route: &Route<'_>, step: Option<&Step>, tag: u32) -> Result<(), Stopped> {
        let size_at = self.cursor.pos();
        let (size, len) = self.uvarint(TAG_SIZE)?;
        self.cursor.leaf(TAG_SIZE.node_type(Kind::Uvarint, Flags::empty()), len);
        let cut = size as usize > self.cursor.left();
        // A truncated value is still decoded as far as possible if its layout is known.
        if let (true, Limit::Cut { .. }, Some(step)) = (cut, self.cursor.limit, step) {
            return self.step(route, step, None);
        }
        if cut {
            let found = self.cursor.left() as u64;
            let kind = DiagnosticKind::Length { stated: size.into(), found, limit: self.cursor.limit };
            return Err(self.stop_at(TAG_SIZE, size_at, kind));
        }
        let Some(step) = step else {
            if size > 0 {
                self.cursor.raw(builtin::TAG_VALUE, size as usize);
            }
            return Ok(());
        };
        let outer = self.cursor.narrow(size as usize, Limit::Tag { tag, size });
        // An error has been reported and the rest of the value accounted for, so decoding can continue after
        // it.
        let _ = self.step(route, step, None);
        if self.cursor.left() > 0 {
            let at = FieldAt { layout: route.id, field: step.field, element: None };
            let bytes = self.cursor.left() as u64;
            self.cursor.report(at, self.cursor.pos(), DiagnosticKind::TagRest { tag, bytes });
            self.cursor.raw_rest(builtin::TAG_REST);
        }
        self.cursor.widen(outer);
        Ok(())
    }
}
