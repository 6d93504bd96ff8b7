//! Reads the fields of definitions, and enters the structures, arrays and payloads that they begin.

use super::{DoubtedCount, Open, Root, Walk};
use crate::inspect::matching::evidence::{BIT, length_bits};
use crate::inspect::matching::repair::edit::Change;
use crate::inspect::matching::repair::formats::{self, Duty};
use crate::inspect::matching::repair::site::{Code, Encoding, Site, SiteKind};
use crate::inspect::matching::repair::values::{self, Read, Stop, Value};
use crate::protocol::decode::payload::{Embedded, Source, embedded};
use crate::protocol::layout::compiled::{Body, Op, Step, Tagged};
use crate::protocol::schema::{Form, Payload, Role, Rules};

/// The depth of sites from which on payloads are taken as they are. Envelopes can be nested without end.
const MAX_DEPTH: u16 = 32;

impl<'l, 'b> Walk<'l, 'b> {
    /// Reads the bytes of a site, and enters what they begin. `body` is the structure that it belongs to.
    pub(super) fn read(
        &mut self,
        site: Site<'l>,
        body: Option<&'l Body>,
        mut change: Option<Change<'l>>,
    ) -> Result<Read<'b>, Stop> {
        // That nothing was written for no elements shows only where nothing else follows.
        if matches!(change, Some(Change::Null([]))) && !self.is_at_limit() {
            change = None;
        }
        if let Some(id) = self.awaited_id(&site) {
            return self.correlation_id(site, id, change);
        }
        match (site.duty, change) {
            (None | Some(Duty::Key | Duty::Value), Some(Change::Missing)) => {
                return Ok(self.consume(&site, Read::MISSING, change));
            }
            (None | Some(Duty::Key | Duty::Value), _) => {}
            (Some(Duty::Version), _) => return self.version(site, change),
            (Some(duty), _) => return self.entry_field(site, duty, change),
        }
        match (site.kind, body) {
            _ if site.is_entry() => self.entry(site),
            (SiteKind::Field(step) | SiteKind::Element(step), _) => match step.op {
                Op::Struct => self.structure(site, step, change),
                Op::Array => self.array(site, step, change),
                Op::String | Op::Bytes | Op::Records => self.content(site, change),
                _ => self.scalar(site, change),
            },
            (SiteKind::TagCount, Some(body)) => {
                let count = self.consume(&site, values::length(&site, self.rest(), change)?, change);
                self.open.push(Open::Tags {
                    site: site.inner(site.field, SiteKind::Tag),
                    body,
                    left: count.length()?,
                });
                Ok(count)
            }
            (SiteKind::Tag, Some(body)) => self.tag(site, body, change),
            _ if site.code == Code::Batch => Ok(self.end_of_batch()),
            _ => Ok(Read::NOTHING),
        }
    }

    fn scalar(&mut self, site: Site<'l>, change: Option<Change<'l>>) -> Result<Read<'b>, Stop> {
        let mut read = values::scalar(&site, self.rest(), change)?;
        if let (Root::Message { body, stated, .. }, Code::Fields) = (self.subject.root, site.code) {
            match site.definition().role {
                Some(Role::ApiKey) if matches!(change, Some(Change::OtherApi(_))) => {
                    read.value = Value::Number(body.api_key.ok_or(Stop::Misfit)?.into());
                }
                Some(Role::ApiKey) if read.number() != body.api_key.map(i64::from) => {
                    return Err(Stop::Misfit);
                }
                Some(Role::ApiVersion) if read.number() != Some(stated.into()) => return Err(Stop::Misfit),
                Some(Role::ApiVersion) => read.value = Value::Number(body.version.into()),
                _ => {}
            }
        }
        // No list has a negative partition, so an edit has made this one of other bytes, such as a null after the list.
        if read.number().is_some_and(i64::is_negative)
            && !self.edits().is_empty()
            && is_listed_partition(&site)
        {
            return Err(Stop::Misfit);
        }
        if let Some(slot) = site.definition().slot {
            self.context.set(slot, Some(read.content));
        }
        Ok(self.consume(&site, read, change))
    }

    fn structure(
        &mut self,
        site: Site<'l>,
        step: Step,
        change: Option<Change<'l>>,
    ) -> Result<Read<'b>, Stop> {
        // Without any of its fields, there is no element.
        if matches!(site.kind, SiteKind::Element(_)) && self.rest().is_empty() {
            return Err(Stop::within(&[]));
        }
        let mut read = Read::NOTHING;
        if step.nullable && !matches!(change, Some(Change::NoLength(_))) {
            let usual = [site.null_marker()];
            let null = match change {
                Some(Change::Null(null)) if self.rest().starts_with(null) => null,
                _ => &usual,
            };
            if self.rest().starts_with(null) {
                let read = Read { value: Value::Null, ..values::predicted(null.len()) };
                return Ok(self.consume(&site, read, change));
            }
            read = values::predicted(1);
            match self.rest().first() {
                None => return Err(Stop::within(&[])),
                Some(1) => {}
                Some(_) => return Err(Stop::Misfit),
            }
        }
        self.consume(&site, read, change);
        self.enter(site.inner(site.field, SiteKind::End), &site.layout.bodies[usize::from(step.target)]);
        Ok(read)
    }

    fn array(&mut self, site: Site<'l>, step: Step, change: Option<Change<'l>>) -> Result<Read<'b>, Stop> {
        let element = site.layout.arrays[usize::from(step.target)].element;
        let element = site.inner(element.field, SiteKind::Element(element));
        let mut written = None;
        let count = match change {
            Some(Change::Uncounted | Change::NoCount) => Read::new(Value::Length(1), 0, 0),
            Some(Change::AnyCount) => {
                let stated = site.encoding().and_then(|usual| usual.read(self.rest()));
                let (stated, size) = stated.ok_or(Stop::Misfit)?;
                // The count is weighed when it is known.
                written = Some(stated);
                Read { value: Value::Length(1), ..values::predicted(size) }
            }
            _ => values::length(&site, self.rest(), change)?,
        };
        self.consume(&site, count, change);
        match change {
            Some(Change::Uncounted) => self.open.push(Open::Rest { site: element, last: None }),
            Some(Change::AnyCount | Change::NoCount) => {
                let edit = self.edit_of_value(&site).ok_or(Stop::Misfit)?;
                let doubted = DoubtedCount { edit, stated: written };
                self.open.push(Open::Uncounted { site: element, count: 0, last: None, doubted });
            }
            Some(Change::CountInBytes) => {
                self.open.push(Open::Extent(self.extent(&count, change, || None)?));
                self.open.push(Open::Rest { site: element, last: None });
            }
            _ => self.open.push(Open::Values { site: element, left: count.length()? }),
        }
        Ok(count)
    }

    fn tag(&mut self, site: Site<'l>, body: &'l Body, change: Option<Change<'l>>) -> Result<Read<'b>, Stop> {
        let rest = self.rest();
        let (tag, tag_size) = Encoding::Uvarint.read(rest).ok_or(Stop::within(&[]))?;
        let size = values::length(&site, &rest[tag_size..], change)?;
        let prefix = tag_size + size.size;
        let known = site.layout.tagged_of(body).iter().find(|tagged| i64::from(tagged.tag) == tag);
        let Some(tagged) = known else {
            if site.layout.foreign_of(body).iter().any(|foreign| i64::from(foreign.tag) == tag) {
                return Err(Stop::Misfit);
            }
            let Some(content) = rest[prefix..].get(..size.length()?) else {
                return Err(Stop::Cut { weight: 0, missing: size.length()? - (rest.len() - prefix) });
            };
            // Any bytes can be read as an unknown tag, so no edit may rely on one.
            let weight = i64::from((length_bits(tag, tag_size as i32).min(0) - 8) * BIT);
            let read = Read { content, size: prefix + content.len(), weight, is_odd: true, ..size };
            return Ok(self.consume(&site, read, None));
        };
        // The size is weighed when its value confirms it.
        let weight = values::predicted(tag_size).weight - i64::from(4 * BIT) + size.weight;
        let read = self.consume(&site, Read { size: prefix, weight, ..size }, None);
        self.open.push(Open::Extent(self.extent(&size, change, || None)?));
        let value = site.inner(tagged.step.field, SiteKind::Field(tagged.step));
        self.open.push(Open::Single { site: value, is_read: false });
        Ok(read)
    }

    /// Reads a tagged field that only another version has, in place of the next one.
    pub(super) fn foreign_tag(&mut self, field: Site<'l>) -> Result<Read<'b>, Stop> {
        let rest = self.rest();
        let (tag, tag_size) = Encoding::Uvarint.read(rest).ok_or(Stop::Misfit)?;
        let (size, size_size) = Encoding::Uvarint.read(&rest[tag_size..]).ok_or(Stop::Misfit)?;
        let prefix = tag_size + size_size;
        self.at += prefix;
        let value = self.whole_value(field);
        self.at -= prefix;
        let value = value?;
        let is_its_tag = |known: &Tagged| known.step.field == field.field && i64::from(known.tag) == tag;
        if !field.layout.tagged.iter().any(is_its_tag) || value.size as i64 != size {
            return Err(Stop::Misfit);
        }
        self.advance()?;
        let weight = values::predicted(prefix).weight - i64::from(4 * BIT) + value.weight;
        Ok(Read { size: prefix + value.size, weight, ..value })
    }

    /// Reads a string, bytes or records with their length.
    fn content(&mut self, site: Site<'l>, change: Option<Change<'l>>) -> Result<Read<'b>, Stop> {
        let rest = self.rest();
        let length = match change {
            Some(Change::Uncounted) => Read::new(Value::Length(0), 0, 0),
            _ => values::length(&site, rest, change)?,
        };
        let is_miscalculated = matches!(change, Some(Change::Miscalculated | Change::Uncounted));
        let after = &rest[length.size..];
        let content = if is_miscalculated { after } else { &after[..length.length()?.min(after.len())] };
        if site.duty == Some(Duty::Key) {
            self.entry.key = content;
        }
        if site.op() == Some(Op::Records) && Rules::get().unaligned_records(&site.layout.name).is_none() {
            return self.records_field(site, length, change);
        }
        if site.duty == Some(Duty::Value) && site.code == Code::Message {
            if self.entry.packing.is_some() {
                return self.message_set(site, length, change);
            }
            if self.refutes_edit(content) {
                return Err(Stop::Misfit);
            }
        }
        if let Some(payload) = self.payload_in(&site, content) {
            let length = self.consume(&site, length, change);
            self.open.push(Open::Extent(self.extent(&length, change, || None)?));
            return Ok(self.enter_payload(&site, payload, length));
        }
        let read = values::content(&site, rest, length, change)?;
        if site.op() == Some(Op::String) || matches!(change, Some(Change::Characters(_))) {
            // Checking text takes time in proportion to the bytes.
            self.work += read.size / 64;
        } else if site.is_in_entry() {
            self.work += read.size.min(values::COUNTED_IN_RECORD) / 16;
        }
        if let Some(slot) = site.definition().slot {
            self.context.set(slot, Some(read.content));
        }
        Ok(self.consume(&site, read, change))
    }

    /// The structure of the content of a site, if the decoder knows one.
    fn payload_in(&mut self, site: &Site<'l>, content: &'b [u8]) -> Option<Embedded<'l>> {
        let memo = self.subject.memo;
        let source = match site.duty {
            _ if content.is_empty() || site.depth > MAX_DEPTH => return None,
            Some(Duty::Key) => Source::Key(self.context.topic(memo.topic)?),
            Some(Duty::Value) => {
                Source::Value { topic: self.context.topic(memo.topic)?, key: self.entry.key }
            }
            _ => Source::Field(site.definition().format?, self.context),
        };
        // Some formats are recognized by decoding them.
        self.work += 16 + content.len() / 16;
        embedded(memo.catalogue, source, content)
    }

    /// Enters the payload of a site after its length. Bytes before its fields become the content of that length.
    fn enter_payload(&mut self, site: &Site<'l>, payload: Embedded<'l>, length: Read<'b>) -> Read<'b> {
        let depth = site.depth + 1;
        match payload {
            Embedded::Versioned(layout) => {
                self.open.push(Open::Single { site: formats::version(layout, depth), is_read: false });
                length
            }
            Embedded::Fields { prefix, header, body } => {
                let content = &self.rest()[..prefix];
                self.consume(site, Read::verbatim(content, values::predicted(prefix).weight / 2), None);
                self.enter_layouts(header, body, Code::Payload, depth);
                Read { content, size: length.size + prefix, ..length }
            }
        }
    }

    /// Enters a payload that is all of the subject. If it has no structure, the walk ends before its bytes.
    pub(super) fn enter_alone(&mut self, payload: &'b Payload) {
        let source = Source::Alone(payload);
        match (payload.form, embedded(self.subject.memo.catalogue, source, self.rest())) {
            (Form::Records, _) => {
                self.open.push(Open::Rest { site: formats::element(Code::Batch, 0), last: None })
            }
            (Form::Record, _) => {
                self.open.push(Open::Rest { site: formats::element(Code::Record, 0), last: None })
            }
            (_, Some(Embedded::Versioned(layout))) => {
                self.open.push(Open::Single { site: formats::version(layout, 0), is_read: false });
            }
            (_, Some(Embedded::Fields { prefix, header, body })) => {
                self.at += prefix;
                self.enter_layouts(header, body, Code::Payload, 0);
            }
            (_, None) => {}
        }
    }

    /// Reads the version of a payload, and enters the fields of that version.
    fn version(&mut self, site: Site<'l>, change: Option<Change<'l>>) -> Result<Read<'b>, Stop> {
        let read = match change {
            Some(Change::NoLength(version)) => Read::new(Value::Number(version), 0, 0),
            Some(Change::Meant(version)) => {
                Read { value: Value::Number(version), ..values::scalar(&site, self.rest(), None)? }
            }
            _ => values::scalar(&site, self.rest(), change)?,
        };
        let version = read.number().and_then(|version| i16::try_from(version).ok()).ok_or(Stop::Misfit)?;
        let layout = self.subject.memo.catalogue.layout(&site.layout.name, version).ok_or(Stop::Misfit)?;
        self.consume(&site, read, change);
        self.enter_layouts(None, layout, Code::Payload, site.depth);
        Ok(read)
    }
}

/// Whether a site is an element of a list of partition numbers in a payload, such as an assignment.
fn is_listed_partition(site: &Site<'_>) -> bool {
    let layout = site.layout;
    let is_list = |step: &Step| {
        step.op == Op::Array
            && layout.arrays[usize::from(step.target)].element.field == site.field
            && layout.fields[usize::from(step.field)].role == Some(Role::Partitions)
    };
    site.code == Code::Payload && layout.steps.iter().any(is_list)
}
