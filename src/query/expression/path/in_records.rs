//! The part of a path that is within a field with record batches, such as `RecordBatch[1].Record[0].offsetDelta`.

use super::super::QueryError;
use super::super::decoded::any_in_content;
use super::super::row::Row;
use super::super::vocabulary::{Level, Property};
use super::accept_value;
use crate::inspect::paths::{Part, Search};
use crate::inspect::values::{Accept, Type, Value};
use crate::protocol::decode::records::attributes::{OF_BATCH, OF_MESSAGE};
use crate::protocol::layout::compiled::Op;
use crate::protocol::layout::{Field, Kind, builtin};
use crate::protocol::tree::Tree;

const BATCH: &str = "RecordBatch";
const MESSAGE: &str = "Message";
const RECORD: &str = "Record";
const ATTRIBUTES: &str = "attributes";
const COMPRESSED: &str = "compressed";

/// A field of batches or of records.
#[derive(Clone)]
pub(in super::super) struct InRecords {
    /// The place of the batch in its field; `None` for any.
    batch: Option<usize>,
    /// The format that the path names, if it names one: the builtin field of a batch or of a message.
    format: Option<u16>,
    /// `None` for a field of the batch itself.
    record: Option<RecordChoice>,
    /// The names from the batch or the record on.
    parts: Vec<Part>,
    pub value_type: Type,
}

#[derive(Clone, Copy)]
struct RecordChoice {
    /// The place of the record in its batch; `None` for any.
    place: Option<usize>,
}

impl InRecords {
    /// Whether a path begins with a batch, as those in the tree of a log segment do.
    pub fn begins(parts: &[Part]) -> bool {
        parts.len() > 1 && (parts[0].is(BATCH) || parts[0].is(MESSAGE))
    }

    /// Reads the rest of a path, which must not be empty. The batch and the nodes that only group fields can be left out.
    ///
    /// # Errors
    /// If batches or records have no such field.
    pub fn parse(mut parts: &[Part]) -> Result<InRecords, QueryError> {
        let mut take = |name: &str| match parts {
            [first, rest @ ..] if first.is(name) && !rest.is_empty() => {
                parts = rest;
                Some(first)
            }
            _ => None,
        };
        let (batch, format) = match (take(BATCH), take(MESSAGE)) {
            (Some(batch), _) => (batch.index, Some(builtin::BATCH)),
            (None, Some(message)) => (message.index, Some(builtin::MESSAGE)),
            (None, None) => (None, None),
        };
        let is_older = format == Some(builtin::MESSAGE);
        // The messages of a compressed set are in the value of another one.
        if is_older
            && matches!(parts, [value, compressed, _, ..] if value.is("value") && compressed.is(COMPRESSED))
        {
            parts = &parts[1..];
        }
        if matches!(parts, [compressed, _, ..] if compressed.is(COMPRESSED)) {
            parts = &parts[1..];
        }
        let mut record = None;
        if let [first, rest @ ..] = parts
            && first.is(if is_older { MESSAGE } else { RECORD })
            && !rest.is_empty()
        {
            record = Some(RecordChoice { place: first.index });
            parts = rest;
        }
        let (parts, value_type) = match (is_older, record) {
            (false, Some(_)) => of_record(parts)?,
            (true, _) if is_content(&parts[0]) => of_record(parts)?,
            _ => of_header(parts, is_older)?,
        };
        Ok(InRecords { batch, format, record, parts, value_type })
    }

    pub fn last(&self) -> Option<&Part> {
        self.parts.last()
    }

    pub fn level(&self) -> Level {
        if self.record.is_some() { Level::Record } else { Level::Batch }
    }

    /// Whether a record has more than one value for it.
    pub fn has_several_in_record(&self) -> bool {
        self.parts[0].is("headers") && self.parts[0].index.is_none()
    }

    /// Calls `accept` for each value in the batches of a row that are `on_path`, until it returns `true`.
    pub fn read(
        &self,
        row: &Row<'_>,
        on_path: &dyn Fn(&Row<'_>) -> bool,
        shows_secrets: bool,
        accept: Accept<'_>,
    ) -> bool {
        let mut visit = |row: &Row<'_>| {
            let Some(node) = self.node_in(row).filter(|_| on_path(row)) else { return false };
            let Some(place) = row.place else { return false };
            let tree = place.tree;
            let data = place.data;
            let search = Search::new(tree);
            match &self.parts[..] {
                [content, path @ ..] if is_content(content) && !path.is_empty() => {
                    search.below(node, std::slice::from_ref(content), &mut |reached| {
                        any_in_content(row, reached.node, path, shows_secrets, &mut |datum| {
                            accept(Value { datum, value_type: Type::Any })
                        })
                    })
                }
                parts => search.below(node, parts, &mut |reached| {
                    accept_value(row, tree, data, reached, shows_secrets, accept)
                }),
            }
        };
        match self.record {
            Some(_) => row.any_record(&mut visit),
            None => row.any_batch(is_content(&self.parts[0]), &mut visit),
        }
    }

    /// The batch or the record of a row, if it is one that the path names.
    fn node_in(&self, row: &Row<'_>) -> Option<usize> {
        let batch = row.batch?;
        let tree = batch.place.tree;
        let has_format = self.format.is_none_or(|format| tree.nodes[batch.node].is_builtin(format));
        if !has_format || self.batch.is_some_and(|place| place != entries_before(tree, batch.node)) {
            return None;
        }
        let Some(RecordChoice { place }) = self.record else { return Some(batch.node) };
        let record = row.record?.decoded.index;
        // A message that is not compressed is its own batch, and has no inner ones.
        let is_wanted =
            record != batch.node && place.is_none_or(|place| place == entries_before(tree, record));
        is_wanted.then_some(record)
    }
}

fn is_content(part: &Part) -> bool {
    part.is("key") || part.is("value")
}

fn builtin_field(number: u16) -> &'static Field {
    &builtin::fields()[usize::from(number)]
}

/// Finds a field in the header of a batch, or of a message of the older formats.
fn of_header(parts: &[Part], is_older: bool) -> Result<(Vec<Part>, Type), QueryError> {
    let parts = match parts {
        [attributes, rest @ ..] if attributes.is(ATTRIBUTES) && !rest.is_empty() => rest,
        _ => parts,
    };
    let (fields, bits) = if is_older {
        let fields = [builtin::MESSAGE_OFFSET, builtin::CRC_32, builtin::MAGIC, builtin::MESSAGE_ATTRIBUTES];
        (Vec::from_iter(fields.into_iter().chain([builtin::MESSAGE_TIMESTAMP])), OF_MESSAGE)
    } else {
        (Vec::from_iter(builtin::BASE_OFFSET..=builtin::RECORD_COUNT), OF_BATCH)
    };
    let part = &parts[0];
    let named = |numbers: &[u16]| {
        numbers.iter().map(|number| builtin_field(*number)).find(|field| part.is(&field.name))
    };
    if parts.len() == 1 && part.index.is_none() {
        if let Some(field) = named(&fields) {
            return Ok((vec![part.clone()], Type::of(field, Op::Int64)));
        }
        if let Some(field) = named(bits) {
            return Ok((
                vec![Part::new(ATTRIBUTES, None, part.place.clone()), part.clone()],
                Type::of_bits(field),
            ));
        }
    }
    let of_records = [Part::new("record", None, part.place.clone()), Part { index: None, ..part.clone() }];
    let hint = Property::find(&of_records, |property| property.names)
        .map_or_else(String::new, |(property, _)| format!("; did you mean {}?", property.name()));
    let known = fields.iter().chain(bits).map(|number| builtin_field(*number).name.to_string());
    let known = if hint.is_empty() { known.collect() } else { Vec::new() };
    Err(QueryError::unknown(format!("record batches have no field {}{hint}", part.name), part, known))
}

/// Finds a field of a record.
fn of_record(parts: &[Part]) -> Result<(Vec<Part>, Type), QueryError> {
    let numbers =
        [builtin::RECORD_ATTRIBUTES, builtin::TIMESTAMP_DELTA, builtin::OFFSET_DELTA].map(builtin_field);
    let number = numbers.iter().find(|field| parts[0].is(&field.name));
    let value_type = match (parts, number) {
        ([_], Some(field)) => Type::of(field, Op::Int64),
        ([content], _) if is_content(content) => Type::Bytes,
        ([content, ..], _) if is_content(content) => Type::Any,
        ([headers, content], _) if headers.is("headers") && is_content(content) => Type::Bytes,
        _ => {
            let part = if parts[0].is("headers") { &parts[parts.len() - 1] } else { &parts[0] };
            let known = numbers.iter().map(|field| &*field.name).chain([
                "key",
                "value",
                "headers.key",
                "headers.value",
            ]);
            let message = format!("records have no field {}", part.name);
            return Err(QueryError::unknown(message, part, known.map(str::to_owned).collect()));
        }
    };
    Ok((parts.to_vec(), value_type))
}

/// The number of batches or records before one in its container.
fn entries_before(tree: &Tree, node: usize) -> usize {
    let mut parent = 0;
    while let Some(inner) = tree.children(parent).find(|child| *child < node && node < tree.end(*child)) {
        parent = inner;
    }
    let entries = |child: usize| match (tree.nodes[child].kind(), tree.fold(child)) {
        (Kind::Folded, Some(fold)) if fold.last_batch.is_some() => (fold.siblings - fold.elements) as usize,
        (Kind::Batch, _) => 1,
        _ => tree.elements_at(child),
    };
    tree.children(parent).take_while(|child| *child < node).map(entries).sum()
}
