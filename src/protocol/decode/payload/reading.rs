//! Decodes payloads after they have been recognized.

use std::sync::Arc;

use super::context::Context;
use super::{group, otlp, sasl, topics};
use crate::protocol::codec::primitive;
use crate::protocol::compression::Codec;
use crate::protocol::decode::cursor::{Cursor, Scope, Stopped};
use crate::protocol::decode::fields::{FieldDecoder, Route};
use crate::protocol::decode::receiver::{Probe, Receiver};
use crate::protocol::decode::records;
use crate::protocol::layout::{Flags, Kind, Layout, LayoutId, NodeType, builtin};
use crate::protocol::schema::{Direction, Format, Slot, Versions};
use crate::protocol::tree::DiagnosticKind;

/// A layout and its id in the tree.
pub(crate) type Known<'c> = (&'c Arc<Layout>, LayoutId);

/// How to decode a payload.
#[derive(Clone, Copy)]
pub(crate) enum Reading<'c> {
    /// An int16 version, then the fields.
    Prefixed { field: u16, known: Known<'c> },
    /// An unknown int16 version, then raw bytes.
    Unknown { field: u16, known: Versions },
    /// An unknown int16 version, then bytes that no version can have.
    Unfit { newest: Known<'c>, known: Versions },
    /// Fields without a version.
    Plain(Known<'c>),
    /// A record of the metadata log.
    Metadata { known: Option<Known<'c>>, is_sensitive: bool },
    /// A request or response without its size field.
    Message { header: Known<'c>, body: Known<'c> },
    /// A SASL token of any mechanism.
    Sasl,
    /// Metrics, compressed if there is a codec.
    Metrics(Option<Codec>),
}

/// The maximum nesting depth of payloads. Nested Envelope requests are useless, but a subscription in an
/// Envelope contains user data.
const MAX_DEPTH: u8 = 6;

/// Determines how to decode the content of a field. Returns `None` if it is not recognized, or if the
/// receiver does not keep payloads.
pub(crate) fn recognize<'b, R: Receiver>(
    format: &Format,
    content: &[u8],
    context: &Context<'_>,
    cursor: &mut Cursor<'b, R>,
) -> Option<Reading<'b>> {
    if content.is_empty() || context.depth >= MAX_DEPTH {
        return None;
    }
    cursor.scope.catalogue?;
    cursor.receiver.tree()?;
    let version = primitive::int16(content).ok().map(|(_, version)| version);
    match format {
        Format::Versioned(name) => topics::versioned(name, version?, cursor),
        Format::GroupMetadata => group::metadata(content, context, cursor),
        Format::GroupAssignment => group::assignment(content, context, cursor),
        Format::SubscriptionUserData => group::subscription_user_data(content, context, cursor),
        Format::AssignmentUserData => group::assignment_user_data(content, context, cursor),
        Format::Request => {
            let (rest, key) = primitive::int16(content).ok()?;
            let (_, version) = primitive::int16(rest).ok()?;
            message(Direction::Request, key, version, cursor)
        }
        Format::Response => {
            let (key, version) = context.enveloped?;
            message(Direction::Response, key, version, cursor)
        }
        Format::SaslToken => Some(Reading::Sasl),
        Format::Metrics => match context.get(Slot::Compression) {
            Some([0]) | None => Some(Reading::Metrics(None)),
            Some([number]) => Codec::numbered(*number).map(|codec| Reading::Metrics(Some(codec))),
            Some(_) => None,
        },
    }
}

/// Returns how to decode a request or response of the given API and version.
fn message<'b, R: Receiver>(
    direction: Direction,
    key: i16,
    version: i16,
    cursor: &mut Cursor<'b, R>,
) -> Option<Reading<'b>> {
    let catalogue = cursor.scope.catalogue?;
    let (header, body) = catalogue.message_layout(direction, key, version)?;
    let tree = cursor.receiver.tree()?;
    let header = (header, tree.add_layout(header)?);
    Some(Reading::Message { header, body: (body, tree.add_layout(body)?) })
}

impl Reading<'_> {
    /// The layout of its fields, if it is known.
    pub(super) fn known(&self) -> Option<Known<'_>> {
        match self {
            Reading::Prefixed { known, .. } | Reading::Plain(known) => Some(*known),
            Reading::Metadata { known, .. } => *known,
            _ => None,
        }
    }

    /// Decodes all remaining bytes.
    pub fn decode<R: Receiver>(&self, fields: &mut FieldDecoder<'_, R>) {
        if self.fields(fields).is_ok() && fields.cursor.left() > 0 {
            let cursor = &mut fields.cursor;
            let bytes = cursor.left() as u64;
            cursor.report(builtin::PAYLOAD_REST, cursor.pos(), DiagnosticKind::Rest { bytes });
            cursor.raw_rest(builtin::PAYLOAD_REST);
        }
    }

    fn fields<R: Receiver>(&self, fields: &mut FieldDecoder<'_, R>) -> Result<(), Stopped> {
        match self {
            Reading::Prefixed { field, known } => {
                int16(fields, *field)?;
                fields.message(&route(*known))
            }
            Reading::Unknown { field, known } => {
                let cursor = &mut fields.cursor;
                let version = primitive::int16(cursor.rest).map_or(0, |(_, version)| version);
                let kind = DiagnosticKind::UnknownPayload { version: version.into(), known: *known };
                cursor.report(*field, cursor.pos(), kind);
                int16(fields, *field)?;
                fields.cursor.raw_rest(builtin::PAYLOAD_BYTES);
                Ok(())
            }
            Reading::Unfit { newest, known } => {
                let cursor = &mut fields.cursor;
                let version = primitive::int16(cursor.rest).map_or(0, |(_, version)| version);
                let kind = DiagnosticKind::UnfitVersion { version, known: *known };
                cursor.report(builtin::PAYLOAD_VERSION, cursor.pos(), kind);
                int16(fields, builtin::PAYLOAD_VERSION)?;
                fields.message(&route(*newest))
            }
            Reading::Plain(known) => fields.message(&route(*known)),
            Reading::Metadata { known, is_sensitive } => {
                fields.cursor.is_sensitive |= *is_sensitive;
                metadata(fields, *known)
            }
            Reading::Sasl => {
                let cursor = &mut fields.cursor;
                if cursor.left() > 0 && !sasl::token(cursor) {
                    cursor.leaf(NodeType::new(Kind::Raw, Flags::SECRET, builtin::TOKEN_BYTES), cursor.left());
                }
                Ok(())
            }
            Reading::Metrics(None) => {
                metrics(&mut fields.cursor);
                Ok(())
            }
            Reading::Metrics(Some(codec)) => {
                records::compressed(&mut fields.cursor, *codec, |inner| {
                    metrics(inner);
                    Ok(())
                });
                Ok(())
            }
            Reading::Message { header, body } => {
                part(fields, *header, Kind::Header, Flags::HEADER)?;
                part(fields, *body, Kind::Body, Flags::empty())
            }
        }
    }
}

fn route((layout, id): Known<'_>) -> Route<'_> {
    Route { layout, id, flags: Flags::empty() }
}

/// Decodes an int16 into a builtin field.
fn int16<R: Receiver>(fields: &mut FieldDecoder<'_, R>, field: u16) -> Result<(), Stopped> {
    let result = fields.cursor.fixed(Kind::Int, field, 2);
    all_or_raw(fields, result.map(|_| ()))
}

/// Calls `read`, and emits the remaining bytes as a raw leaf if it fails.
fn all_or_raw<R: Receiver>(
    fields: &mut FieldDecoder<'_, R>,
    result: Result<(), Stopped>,
) -> Result<(), Stopped> {
    if result.is_err() {
        fields.cursor.raw_rest(builtin::UNDECODED);
    }
    result
}

/// Decodes the header or the body of a message.
fn part<R: Receiver>(
    fields: &mut FieldDecoder<'_, R>,
    (layout, id): Known<'_>,
    kind: Kind,
    flags: Flags,
) -> Result<(), Stopped> {
    let mark = fields
        .cursor
        .receiver
        .open(NodeType::new(kind, Flags::empty(), 0).in_layout(id), fields.cursor.pos());
    let result = fields.message(&Route { layout, id, flags });
    fields.cursor.receiver.close(mark, fields.cursor.pos());
    result
}

/// Decodes a record of the metadata log, including the three varints before it.
fn metadata<R: Receiver>(fields: &mut FieldDecoder<'_, R>, known: Option<Known<'_>>) -> Result<(), Stopped> {
    for field in [builtin::FRAME_VERSION, builtin::METADATA_TYPE, builtin::METADATA_VERSION] {
        let result = fields.cursor.uvarint(field);
        all_or_raw(fields, result.map(|_| ()))?;
    }
    if let Some(known) = known {
        return fields.message(&route(known));
    }
    let cursor = &mut fields.cursor;
    cursor.report(builtin::PAYLOAD_BYTES, cursor.pos(), DiagnosticKind::UnknownRecord);
    cursor.raw_rest(builtin::PAYLOAD_BYTES);
    Ok(())
}

/// Decodes all remaining bytes as metrics, or emits them as a raw leaf if they are not.
fn metrics<R: Receiver>(cursor: &mut Cursor<'_, R>) {
    if !otlp::metrics(cursor) && cursor.left() > 0 {
        cursor.leaf(NodeType::new(Kind::Raw, Flags::empty(), builtin::PAYLOAD_BYTES), cursor.left());
    }
}

/// Whether a layout matches the bytes exactly and without diagnostics.
pub(super) fn fits(layout: &Layout, bytes: &[u8]) -> bool {
    left_after(layout, bytes) == Some(0)
}

/// Whether bytes begin with the fields of a layout.
pub(super) fn is_readable(layout: &Layout, bytes: &[u8]) -> bool {
    left_after(layout, bytes).is_some()
}

/// Whether a layout matches all but the last few of so many bytes that this is no coincidence.
pub(super) fn nearly_fits(layout: &Layout, bytes: &[u8]) -> bool {
    /// The maximum number of bytes that are left, and the minimum number that are read for each of them.
    const FEW: usize = 8;
    left_after(layout, bytes).is_some_and(|left| left <= FEW && left * FEW < bytes.len())
}

/// The number of bytes after the fields of a layout, if these have no diagnostics.
fn left_after(layout: &Layout, bytes: &[u8]) -> Option<usize> {
    let mut probe = Probe::default();
    let mut fields = FieldDecoder::new(Cursor::new(bytes, 0, &Scope::FIELDS, &mut probe));
    let result = fields.message(&Route { layout, id: LayoutId::FIRST, flags: Flags::empty() });
    let left = fields.cursor.left();
    (result.is_ok() && probe.diagnostics == 0).then_some(left)
}

impl Context<'_> {
    /// Returns the content of a previous text field.
    pub fn text(&self, slot: Slot) -> Option<&str> {
        self.get(slot).and_then(|content| std::str::from_utf8(content).ok())
    }
}
