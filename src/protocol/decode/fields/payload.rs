//! Fields that carry an embedded format, and fields that determine how one is decoded.

use super::{FieldDecoder, Route};
use crate::protocol::codec::primitive;
use crate::protocol::decode::cursor::{Scope, Stopped};
use crate::protocol::decode::fast::shape::Shape;
use crate::protocol::decode::payload::recognize;
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::layout::compiled::{Op, Step};
use crate::protocol::layout::{Kind, Layout};
use crate::protocol::schema::configs::{self, ConfigValue};
use crate::protocol::schema::{Bindings, Secrecy, Slot};
use crate::protocol::tree::{FieldAt, Limit};

/// Returns the content of an encoded field without its length prefix; `None` for null.
fn content<'w>(step: &Step, bytes: &'w [u8]) -> Option<&'w [u8]> {
    match step.op {
        Op::String if step.compact => {
            primitive::uvarint(bytes).ok().filter(|(_, length)| *length > 0).map(|(rest, _)| rest)
        }
        Op::String => primitive::int16(bytes).ok().filter(|(_, length)| *length >= 0).map(|(rest, _)| rest),
        _ => Some(bytes),
    }
}

impl<'b, R: Receiver> FieldDecoder<'b, R> {
    /// Decodes a field that carries a payload or determines how one is decoded.
    pub(super) fn bound_field(&mut self, route: &Route<'_>, step: &Step, at: FieldAt) -> Result<(), Stopped> {
        let field = &route.layout.fields[usize::from(step.field)];
        let before = self.cursor.rest;
        match step.op {
            Op::Bytes if self.payload(route, step, at)? => return Ok(()),
            Op::String => self.text(route, step, at, Kind::String, Kind::NullString)?,
            Op::Bytes => self.text(route, step, at, Kind::Bytes, Kind::NullBytes)?,
            _ => self.fixed(route, step, at)?,
        }
        if let Some(slot) = field.slot {
            let bytes = &before[..before.len() - self.cursor.rest.len()];
            self.context.set(slot, content(step, bytes));
        }
        Ok(())
    }

    /// Decodes a field with a payload. Returns `false` and consumes nothing if the payload is not recognized.
    fn payload(&mut self, route: &Route<'_>, step: &Step, at: FieldAt) -> Result<bool, Stopped> {
        let Some(format) = route.layout.fields[usize::from(step.field)].format else { return Ok(false) };
        let (length, prefix) = self.length(step, at)?;
        let content = length.and_then(|length| self.cursor.rest[prefix..].get(..length));
        let Some(content) = content else { return Ok(false) };
        let Some(reading) = recognize(format, content, &self.context, &mut self.cursor) else {
            return Ok(false);
        };
        let mark = self.cursor.receiver.open(at.node_type(Kind::Payload, route.flags), self.cursor.pos());
        self.length_leaf(step, prefix);
        let mut context = self.context;
        context.depth += 1;
        let mut inner = self.cursor.sub(content.len(), Limit::Value { length: content.len() as u32 });
        inner.in_payload = true;
        reading.decode(&mut FieldDecoder { cursor: inner, context, shape: Shape::default() });
        self.cursor.receiver.close(mark, self.cursor.pos());
        Ok(true)
    }

    /// The scope of the records that come next, if the user provides schemas.
    pub(super) fn scope_of_topic(&self) -> Option<Scope<'b>> {
        let schemas = self.cursor.scope.catalogue?.record_schemas()?;
        let name = self.context.text(Slot::Topic).filter(|name| !name.is_empty());
        let schemas = match self.context.get(Slot::TopicId).filter(|_| name.is_none()) {
            Some(id) => schemas.of_topic_id(id),
            None => schemas.of_topic(name),
        };
        Some(Scope { schemas, ..*self.cursor.scope })
    }

    /// Whether the value of the next field is secret. The value has `length` bytes (`None` for null) after a
    /// prefix of `prefix` bytes.
    #[inline]
    pub(super) fn is_secret(
        &mut self,
        layout: &Layout,
        step: &Step,
        length: Option<usize>,
        prefix: usize,
    ) -> bool {
        // Null and empty values are not secret.
        let Some(length @ 1..) = length else { return false };
        let field = &layout.fields[usize::from(step.field)];
        let value = &self.cursor.rest[prefix..];
        let value = value.get(..length).unwrap_or(value);
        match field.secrecy {
            Secrecy::None if field.is_error_text && self.cursor.receiver.tree().is_some() => {
                self.shape.has_error_text = true;
                Bindings::get().shapes().quoted_secret_at(value).is_some()
            }
            Secrecy::None => false,
            Secrecy::Always | Secrecy::IfUndecoded => true,
            Secrecy::IfNoConfigName => !configs::looks_like_name(value),
            Secrecy::IfConfigIs => {
                match ConfigValue::of(self.context.get(Slot::ConfigName).unwrap_or_default(), value) {
                    ConfigValue::Secret => true,
                    // The flag comes after the value, and decides once the message is decoded.
                    ConfigValue::Undefined => !layout.flags_secrets,
                    ConfigValue::Harmless => false,
                }
            }
        }
    }
}
