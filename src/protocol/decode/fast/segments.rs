//! The fast path for segments.
//!
//! It applies if no diagnostic is needed: all bytes are available, lengths are short and encoded in the usual
//! way, and null occurs only where it is allowed. Otherwise it consumes nothing, and the segment is decoded
//! field by field.

use crate::protocol::codec::primitive::{parsed, uint16};
use crate::protocol::decode::cursor::{COMPACT_LENGTH, INT32_LENGTH, Stopped};
use crate::protocol::decode::fields::{FieldDecoder, Route};
use crate::protocol::decode::receiver::{Elements, Receiver};
use crate::protocol::layout::compiled::{Body, Segment};
use crate::protocol::layout::{Kind, NodeType};

impl<R: Receiver> FieldDecoder<'_, R> {
    #[inline]
    pub(in crate::protocol::decode) fn run(&mut self, route: &Route<'_>, segment: &Segment) -> bool {
        let Some((_, rest)) = self.cursor.rest.split_at_checked(segment.size as usize) else { return false };
        self.cursor.receiver.run(route.layout.templates_of(segment), route.id, self.cursor.pos());
        self.cursor.rest = rest;
        true
    }

    #[inline]
    pub(in crate::protocol::decode) fn sound_bool(&mut self, route: &Route<'_>, segment: &Segment) -> bool {
        matches!(self.cursor.rest, [0 | 1, ..]) && self.short_leaf(segment.node_type.in_layout(route.id), 1)
    }

    #[inline]
    pub(in crate::protocol::decode) fn short_string(&mut self, route: &Route<'_>, segment: &Segment) -> bool {
        let (kind, len) = match (segment.compact, self.cursor.rest) {
            (true, [length @ 1..0x80, ..]) => (Kind::String, usize::from(*length)),
            (true, [0, ..]) if segment.nullable => (Kind::NullString, 1),
            (false, [0, length, ..]) => (Kind::String, usize::from(*length) + 2),
            (false, [0xff, 0xff, ..]) if segment.nullable => (Kind::NullString, 2),
            _ => return false,
        };
        self.short_leaf(segment.node_type.of_kind(kind).in_layout(route.id), len)
    }

    #[inline]
    pub(in crate::protocol::decode) fn no_text(&mut self, route: &Route<'_>, segment: &Segment) -> bool {
        matches!(
            (segment.compact, self.cursor.rest),
            (true, [0 | 1, ..]) | (false, [0, 0, ..] | [0xff, 0xff, ..])
        ) && self.short_string(route, segment)
    }

    #[inline]
    pub(in crate::protocol::decode) fn short_bytes(&mut self, route: &Route<'_>, segment: &Segment) -> bool {
        match self.short_length(segment) {
            Some((length, prefix)) => self.short_leaf(segment.node_type.in_layout(route.id), prefix + length),
            None => false,
        }
    }

    #[inline]
    pub(in crate::protocol::decode) fn short_leaf(&mut self, node_type: NodeType, len: usize) -> bool {
        let Some((_, rest)) = self.cursor.rest.split_at_checked(len) else { return false };
        self.cursor.receiver.leaf(node_type, self.cursor.pos(), len);
        self.cursor.rest = rest;
        true
    }

    /// Returns the length of bytes or an array and the size of the length prefix, unless it is null.
    #[inline]
    pub(in crate::protocol::decode) fn short_length(&self, segment: &Segment) -> Option<(usize, usize)> {
        match (segment.compact, self.cursor.rest) {
            (true, [length @ 1..0x80, ..]) => Some((usize::from(*length) - 1, 1)),
            (false, [0, 0, low @ ..]) => parsed(uint16(low)).map(|length| (usize::from(length), 4)),
            _ => None,
        }
    }

    #[inline]
    pub(in crate::protocol::decode) fn fixed_array(&mut self, route: &Route<'_>, segment: &Segment) -> bool {
        let Some((count, prefix)) = self.short_length(segment) else { return false };
        let size = prefix + count * segment.size as usize;
        let Some((_, rest)) = self.cursor.rest.split_at_checked(size) else { return false };
        let node_type = segment.node_type.in_layout(route.id);
        let length = if segment.compact { COMPACT_LENGTH } else { INT32_LENGTH };
        let template = &route.layout.templates[segment.first_template as usize];
        let start = self.cursor.pos() + prefix;
        self.cursor.receiver.fixed_array(
            node_type,
            length,
            prefix,
            Elements { template, layout: route.id, start, count },
        );
        self.cursor.rest = rest;
        true
    }

    #[inline]
    pub(in crate::protocol::decode) fn struct_array(
        &mut self,
        route: &Route<'_>,
        segment: &Segment,
    ) -> Result<bool, Stopped> {
        let Some((count, prefix)) = self.short_length(segment) else { return Ok(false) };
        if prefix + count * segment.size as usize > self.cursor.left() {
            return Ok(false);
        }
        let node_type = segment.node_type.in_layout(route.id);
        let length = if segment.compact { COMPACT_LENGTH } else { INT32_LENGTH };
        let element = route.layout.templates[segment.first_template as usize].node_type().in_layout(route.id);
        let body = &route.layout.bodies[usize::from(segment.body)];
        let mark = self.cursor.receiver.open(node_type, self.cursor.pos());
        self.cursor.leaf(length, prefix);
        let result = self.struct_elements(route, body, element, count);
        self.cursor.receiver.close(mark, self.cursor.pos());
        result.map(|()| true)
    }

    /// Decodes the elements of an array of structures.
    #[inline]
    pub(in crate::protocol::decode) fn struct_elements(
        &mut self,
        route: &Route<'_>,
        body: &Body,
        element: NodeType,
        count: usize,
    ) -> Result<(), Stopped> {
        // Comparing shapes pays off only if several elements are left and recent attempts succeeded.
        let (mut left, mut trust) = (count, if body.bound { 0 } else { 2 });
        let first = self.cursor.pos();
        while left > 0 {
            let (whole, start) = (self.cursor.rest, self.cursor.pos());
            if let Some(skipped) = self.cursor.skip(count - left, first)? {
                left = left.saturating_sub(skipped);
                continue;
            }
            let mark = self.cursor.receiver.open(element, start);
            let result = self.body(route, body);
            self.cursor.receiver.close(mark, self.cursor.pos());
            result?;
            left -= 1;
            if left >= 2 && trust > 0 {
                let repeated =
                    self.same_shapes(mark, &whole[..whole.len() - self.cursor.left()], start, left);
                trust = if repeated > 0 { 2 } else { trust - 1 };
                left -= repeated;
            }
        }
        Ok(())
    }

    /// Decodes up to `max` structures that have the same shape as the last one. That is the node `mark` with
    /// the bytes `bytes`, starting at offset `start`. Returns the number of structures.
    pub(in crate::protocol::decode) fn same_shapes(
        &mut self,
        mark: usize,
        bytes: &[u8],
        start: usize,
        max: usize,
    ) -> usize {
        let Some(tree) = self.cursor.receiver.tree() else { return 0 };
        let nodes = tree.nodes_since(mark);
        // With few nodes, decoding is as fast as comparing.
        if nodes.len() < 8 || self.shape.has_error_text || !self.shape.take(nodes, bytes, start) {
            return 0;
        }
        let (count, size) = (nodes.len(), self.shape.size());
        let mut repeated = 0;
        while repeated < max
            && self.shape.fits(self.cursor.rest)
            && tree.copy(mark, count, (repeated + 1) * size)
        {
            repeated += 1;
            self.cursor.rest = &self.cursor.rest[size..];
        }
        repeated
    }
}
