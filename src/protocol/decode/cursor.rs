//! The current position in a slice, with the slice's origin, its limit, and the receiver of the decoded
//! nodes.

use std::sync::Arc;

use super::receiver::Receiver;
use crate::protocol::codec::primitive::{self, Parsed, PrimitiveError};
use crate::protocol::layout::record_schemas::TopicSchemas;
use crate::protocol::layout::{Catalogue, Flags, Kind, Layout, LayoutId, NodeType, builtin};
use crate::protocol::schema::{Bindings, Topic};
use crate::protocol::tree::{Diagnostic, DiagnosticKind, FieldAt, Limit, Skip};

/// Decoding was aborted. The reason has already been reported as a diagnostic.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Stopped;

/// Settings for what is decoded in addition to the fields of a message.
#[derive(Clone, Copy)]
pub struct Scope<'c> {
    /// The definitions for payloads and records. If `None`, both are left as raw bytes.
    pub catalogue: Option<&'c Catalogue>,
    /// The topic of the records, if the message does not name it; `None` for a topic whose records have no
    /// definitions.
    pub topic: Option<Topic>,
    /// Whether records are decoded. If not, only the headers of their batches are.
    pub records: bool,
    /// Whether fast paths are used.
    pub fast_paths: bool,
    /// The user's schemas for records without a schema id.
    pub schemas: TopicSchemas<'c>,
    /// Whether an array that lacks bytes is decoded as far as it goes. Otherwise its count ends the decoding.
    pub(crate) short_arrays: bool,
}

impl Scope<'_> {
    /// Decodes the fields of messages and records, but not payloads.
    pub const FIELDS: Scope<'static> = Scope {
        catalogue: None,
        topic: None,
        records: true,
        fast_paths: true,
        schemas: TopicSchemas { key: None, value: None },
        short_arrays: false,
    };
}

/// The previous limit of a cursor, saved while a narrower one applies.
#[must_use]
pub struct Outer<'b> {
    rest: &'b [u8],
    end: usize,
    limit: Limit,
}

/// A position in a slice of bytes.
pub struct Cursor<'b, R> {
    /// The bytes from the current position up to the limit.
    pub rest: &'b [u8],
    /// The offset of the limit in the frame.
    end: usize,
    /// The reason for the limit.
    pub limit: Limit,
    /// Whether the bytes are truncated. This has already been reported.
    pub is_cut: bool,
    /// Whether the position is in a payload. Errors there do not make the message malformed.
    pub in_payload: bool,
    /// Whether the position is in a compressed message set. Such sets cannot be nested.
    pub in_set: bool,
    /// Whether bytes that cannot be decoded must be treated as secret.
    pub is_sensitive: bool,
    /// The topic of the records, if its records have definitions.
    pub topic: Option<Topic>,
    /// Settings for what is decoded in addition to fields.
    pub scope: &'b Scope<'b>,
    /// The receiver of the decoded nodes.
    pub receiver: &'b mut R,
}

impl<'b, R: Receiver> Cursor<'b, R> {
    /// Creates a cursor at the first of `bytes`, which is at offset `start` in the frame.
    pub fn new(bytes: &'b [u8], start: usize, scope: &'b Scope<'b>, receiver: &'b mut R) -> Cursor<'b, R> {
        Cursor {
            rest: bytes,
            end: start + bytes.len(),
            limit: Limit::Input,
            is_cut: false,
            in_payload: false,
            in_set: false,
            is_sensitive: false,
            topic: scope.topic,
            scope,
            receiver,
        }
    }

    /// Creates a cursor for the next `len` bytes, or as many as are available, and advances this one past
    /// them.
    #[inline]
    pub(crate) fn sub(&mut self, len: usize, limit: Limit) -> Cursor<'_, R> {
        let start = self.pos();
        let is_cut = len > self.rest.len();
        let (bytes, rest) = self.rest.split_at(len.min(self.rest.len()));
        self.rest = rest;
        Cursor {
            rest: bytes,
            end: start + bytes.len(),
            limit,
            is_cut,
            scope: self.scope,
            receiver: self.receiver,
            ..*self
        }
    }

    /// Limits the cursor to the next `len` bytes until [`Cursor::widen`] is called. They must be available.
    pub fn narrow(&mut self, len: usize, limit: Limit) -> Outer<'b> {
        let (inner, after) = self.rest.split_at(len);
        let outer = Outer { rest: after, end: self.end, limit: self.limit };
        self.end = self.pos() + len;
        (self.rest, self.limit) = (inner, limit);
        outer
    }

    /// Restores the limit that [`Cursor::narrow`] replaced, and continues after the narrower one.
    pub(crate) fn widen(&mut self, outer: Outer<'b>) {
        (self.rest, self.end, self.limit) = (outer.rest, outer.end, outer.limit);
    }

    /// The number of bytes before the limit.
    #[inline]
    pub fn left(&self) -> usize {
        self.rest.len()
    }

    /// The offset of the next byte in the frame.
    #[inline]
    pub(crate) fn pos(&self) -> usize {
        self.end - self.rest.len()
    }

    /// Emits a leaf for the next `len` bytes.
    #[inline]
    pub fn leaf(&mut self, node_type: NodeType, len: usize) {
        self.receiver.leaf(node_type, self.pos(), len);
        self.rest = &self.rest[len..];
    }

    /// Emits a node with the children that `read` emits, even if `read` is aborted.
    #[inline]
    pub fn node<T>(&mut self, node_type: NodeType, read: impl FnOnce(&mut Self) -> T) -> T {
        let mark = self.receiver.open(node_type, self.pos());
        let result = read(self);
        self.receiver.close(mark, self.pos());
        result
    }

    /// Skips elements of the innermost open container that the receiver does not need. Returns the number of
    /// skipped elements.
    ///
    /// `index` elements have been decoded so far, and the first one starts at offset `first`.
    #[inline]
    pub fn skip(&mut self, index: usize, first: usize) -> Result<Option<usize>, Stopped> {
        let at = self.pos();
        match self.receiver.skip(index, at - first, at) {
            None => Ok(None),
            Some(Skip::Elements { elements, bytes }) => {
                self.rest = self.rest.get(bytes..).unwrap_or_default();
                Ok(Some(elements))
            }
            Some(Skip::Rest) => Err(Stopped),
        }
    }

    /// Reports a diagnostic about a field at an offset of the frame.
    #[cold]
    pub fn report(&mut self, field: impl Into<FieldAt>, offset: usize, kind: DiagnosticKind) {
        let diagnostic = Diagnostic { in_payload: self.in_payload, ..Diagnostic::new(field, offset, kind) };
        self.receiver.diagnostic(diagnostic);
    }

    /// Reports that the next field needs `wanted` bytes, which is more than are left.
    #[cold]
    pub fn short(&mut self, field: impl Into<FieldAt>, wanted: usize) -> Stopped {
        if !self.is_cut {
            let (wanted, found) = (wanted as u64, self.left() as u64);
            self.report(field, self.pos(), DiagnosticKind::Short { wanted, found, limit: self.limit });
        }
        Stopped
    }

    /// Emits the next `len` bytes as a raw leaf. Emits nothing if `len` is 0.
    #[cold]
    pub fn raw(&mut self, field: u16, len: usize) {
        if len > 0 {
            let is_secret = self.may_be_secret(len);
            self.leaf(NodeType::new(Kind::Raw, Flags::SECRET.only_if(is_secret), field), len);
        }
    }

    /// Whether the next `len` bytes must be hidden if they cannot be decoded.
    fn may_be_secret(&mut self, len: usize) -> bool {
        self.is_sensitive
            || self.receiver.tree().is_some_and(|tree| tree.takes_nodes())
                && Bindings::get().shapes().may_have_secret(&self.rest[..len])
    }

    /// Emits all remaining bytes as a raw leaf.
    pub(crate) fn raw_rest(&mut self, field: u16) {
        self.raw(field, self.left());
    }

    /// Reads an integer into a builtin field. Returns its bytes.
    #[inline]
    pub fn fixed(&mut self, kind: Kind, field: u16, len: usize) -> Result<&'b [u8], Stopped> {
        let Some(bytes) = self.rest.get(..len) else { return Err(self.short(field, len)) };
        self.leaf(NodeType::new(kind, Flags::empty(), field), len);
        Ok(bytes)
    }

    /// Reads a variable-length integer without advancing. Also returns its encoded length.
    #[inline]
    pub fn peek<T>(
        &mut self,
        field: impl Into<FieldAt>,
        parse: impl Fn(&'b [u8]) -> Parsed<'b, T>,
    ) -> Result<(T, usize), Stopped> {
        match parse(self.rest) {
            Ok((rest, value)) => Ok((value, self.rest.len() - rest.len())),
            Err(nom::Err::Error(PrimitiveError::TooLong)) => {
                self.report(field, self.pos(), DiagnosticKind::LongVarint);
                Err(Stopped)
            }
            Err(_) => Err(self.short(field, self.left() + 1)),
        }
    }

    /// Reads a zigzag varint of up to 32 bits into a builtin field.
    pub fn varint(&mut self, field: u16) -> Result<i32, Stopped> {
        let (value, len) = self.peek(field, primitive::varint)?;
        self.leaf(NodeType::new(Kind::Varint, Flags::empty(), field), len);
        Ok(value)
    }

    /// Reads a zigzag varint of up to 64 bits into a builtin field.
    pub fn varlong(&mut self, field: u16) -> Result<i64, Stopped> {
        let (value, len) = self.peek(field, primitive::varlong)?;
        self.leaf(NodeType::new(Kind::Varint, Flags::empty(), field), len);
        Ok(value)
    }

    /// Reads an unsigned varint into a builtin field.
    pub fn uvarint(&mut self, field: u16) -> Result<u32, Stopped> {
        let (value, len) = self.peek(field, primitive::uvarint)?;
        self.leaf(NodeType::new(Kind::Uvarint, Flags::empty(), field), len);
        Ok(value)
    }

    /// Returns the layout of a definition and its id in the tree. Returns `None` if there is no such version,
    /// or if payloads are not decoded.
    pub fn layout(&mut self, name: &str, version: i16) -> Option<(&'b Arc<Layout>, LayoutId)> {
        let layout = self.scope.catalogue?.layout(name, version)?;
        let id = self.receiver.tree()?.add_layout(layout)?;
        Some((layout, id))
    }

    /// Adds a layout without a definition and returns its id in the tree. Returns `None` if payloads are not
    /// decoded.
    pub fn add_layout(&mut self, layout: &Arc<Layout>) -> Option<LayoutId> {
        self.scope.catalogue?;
        self.receiver.tree()?.add_layout(layout)
    }

    /// Whether records are decoded. Those of the metadata log always are: they name topics, and there are few
    /// of them.
    pub(crate) fn wants_records(&mut self) -> bool {
        self.scope.records
            || self.topic == Some(Topic::ClusterMetadata)
                && self.scope.catalogue.is_some()
                && self.receiver.tree().is_some()
    }
}

/// The type of a uvarint length prefix.
pub(crate) const COMPACT_LENGTH: NodeType =
    NodeType::new(Kind::Length, Flags::COMPACT, builtin::UVARINT_LENGTH);
/// The type of an int32 length prefix.
pub const INT32_LENGTH: NodeType = NodeType::new(Kind::Length, Flags::empty(), builtin::INT32_LENGTH);
