//! Decodes embedded data that is given alone.

use std::sync::Arc;

use super::reading::{Known, Reading, fits, nearly_fits};
use super::topics;
use crate::protocol::codec::primitive;
use crate::protocol::decode::cursor::Cursor;
use crate::protocol::decode::fields::FieldDecoder;
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::decode::records::{self, Ending};
use crate::protocol::layout::{Catalogue, Flags, Kind, NodeType, builtin};
use crate::protocol::schema::{Form, MessageKind, Payload};
use crate::protocol::tree::DiagnosticKind;

impl Payload {
    /// Returns the possible payload types with their definitions if the name is ambiguous, otherwise the
    /// payload itself.
    pub fn candidates(&self, content: &[u8], catalogue: &Catalogue) -> Vec<Payload> {
        let itself = || vec![self.clone()];
        let (Form::Value, None, Some(topic)) = (self.form, &self.definition, self.topic) else {
            return itself();
        };
        let Ok((after, version)) = primitive::int16(content) else { return itself() };
        let values = catalogue.definitions().iter().filter(|definition| {
            definition.kind == MessageKind::CoordinatorValue && topic.has_value(&definition.name)
        });
        let mut names: Vec<&str> = values.map(|definition| definition.name.as_str()).collect();
        names.dedup();
        let fits = |name: &&str| catalogue.layout(name, version).is_some_and(|layout| fits(layout, after));
        let mut found: Vec<&str> = names.iter().copied().filter(fits).collect();
        if let ([], [only]) = (&*found, &*names) {
            found.push(only);
        }
        if found.is_empty() {
            let is_near = |name: &&str| {
                catalogue.layout(name, version).is_some_and(|layout| nearly_fits(layout, after))
            };
            found.extend(names.iter().copied().filter(is_near));
        }
        if found.is_empty() {
            return itself();
        }
        let versioned =
            |name| Payload { definition: Some(Arc::from(name)), form: Form::Versioned, ..self.clone() };
        found.into_iter().map(versioned).collect()
    }

    /// Determines the field of the root node and how to decode the remaining bytes.
    pub(crate) fn contents<'b, R: Receiver>(&self, cursor: &mut Cursor<'b, R>) -> (NodeType, Contents<'b>) {
        let builtin = |field| NodeType::new(Kind::Message, Flags::empty(), field);
        let reading = match self.form {
            Form::SaslToken => return (builtin(builtin::SASL_TOKEN), Contents::Reading(Reading::Sasl)),
            Form::Metrics => return (builtin(builtin::METRICS), Contents::Reading(Reading::Metrics(None))),
            Form::Records => return (builtin(builtin::RECORDS), Contents::Records),
            Form::Record => return (builtin(builtin::RECORDS), Contents::Record),
            _ => self.reading(cursor),
        };
        match reading {
            Some(reading) => {
                let known = reading.known().map(|(_, id)| id);
                let title = known.map_or(builtin(builtin::PAYLOAD), |id| builtin(0).in_layout(id));
                (title, Contents::Reading(reading))
            }
            None => (builtin(builtin::PAYLOAD), Contents::Unfit),
        }
    }

    pub(super) fn reading<'b, R: Receiver>(&self, cursor: &mut Cursor<'b, R>) -> Option<Reading<'b>> {
        let content = cursor.rest;
        let version = primitive::int16(content).map(|(_, version)| version);
        let name = || self.definition.as_deref();
        match self.form {
            Form::Key => topics::key(self.topic?, content, cursor).map(|(reading, _)| reading),
            Form::MetadataRecord => topics::value(self.topic?, None, content, cursor),
            Form::Versioned | Form::Value => match version {
                Ok(version) => topics::versioned(name()?, version, cursor),
                // A missing version is reported when the payload is decoded.
                Err(_) => {
                    let known = newest(name()?, cursor)?;
                    Some(Reading::Prefixed { field: builtin::PAYLOAD_VERSION, known })
                }
            },
            Form::SelfVersioned | Form::LongVersioned => {
                let number = match self.form {
                    Form::SelfVersioned => version.ok(),
                    _ => primitive::int32(content).ok().and_then(|(_, version)| i16::try_from(version).ok()),
                };
                let known = number.and_then(|version| cursor.layout(name()?, version));
                match (known, content.len()) {
                    (Some(known), _) => Some(Reading::Plain(known)),
                    (None, 0..2) => newest(name()?, cursor).map(Reading::Plain),
                    _ => None,
                }
            }
            _ => {
                let (name, catalogue) = (name()?, cursor.scope.catalogue?);
                let is_fitting = |version: &i16| {
                    catalogue.layout(name, *version).is_some_and(|layout| fits(layout, content))
                };
                let fitting = catalogue.versions(name).iter().rev().find(is_fitting);
                let known = fitting.and_then(|version| cursor.layout(name, version));
                known.or_else(|| newest(name, cursor)).map(Reading::Plain)
            }
        }
    }
}

/// Returns the latest version of a definition.
fn newest<'b, R: Receiver>(name: &str, cursor: &mut Cursor<'b, R>) -> Option<Known<'b>> {
    cursor.layout(name, cursor.scope.catalogue?.versions(name).high())
}

/// The content of a payload that is given alone.
pub(crate) enum Contents<'c> {
    Reading(Reading<'c>),
    Records,
    Record,
    /// No possible definition matches.
    Unfit,
}

impl Contents<'_> {
    /// Decodes all remaining bytes.
    pub fn decode<R: Receiver>(&self, fields: &mut FieldDecoder<'_, R>) {
        let cursor = &mut fields.cursor;
        match self {
            Contents::Reading(reading) => reading.decode(fields),
            Contents::Records => records::entries(cursor, Ending::Whole),
            Contents::Record => records::records_alone(cursor),
            Contents::Unfit => {
                cursor.report(builtin::PAYLOAD_BYTES, cursor.pos(), DiagnosticKind::UnfitPayload);
                cursor.raw_rest(builtin::PAYLOAD_BYTES);
            }
        }
    }
}
