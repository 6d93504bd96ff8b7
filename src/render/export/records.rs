//! The records in a field with record batches.

use std::borrow::Cow;
use std::io;

use super::outcome::Outcome;
use super::rows::NOT_DECODED;
use super::table::{Cell, Header, RECORDS};
use crate::capture::walk::Place;
use crate::protocol::codec::primitive::parsed;
use crate::protocol::codec::record::control_key;
use crate::protocol::compression::Compression;
use crate::protocol::decode::Decoder;
use crate::protocol::decode::records::{DecodedRecord, Ending};
use crate::protocol::layout::{Catalogue, Kind, LayoutId, Node, builtin};
use crate::protocol::schema::{Direction, Payload};
use crate::protocol::tree::{Data, Tree};
use crate::render::message::json::value_as_json;
use crate::support::budget::{Budget, Share};

/// Goes through the records of a message.
pub(super) struct Records<'t> {
    pub tree: &'t Tree,
    pub data: Data<'t>,
    pub direction: Direction,
    pub show_secrets: bool,
    pub catalogue: &'t Catalogue,
    /// Whether the batch with these bytes has data of an aborted transaction, if that is known.
    pub is_aborted: &'t dyn Fn(&[u8]) -> Option<bool>,
    pub outcome: Outcome,
    pub budget: &'t Budget,
}

/// The values that the records of a batch share.
struct Batch {
    /// Its node.
    node: usize,
    codec: i64,
    producer_id: i64,
    producer_epoch: i64,
    base_sequence: i64,
    is_transactional: bool,
    is_control: bool,
    is_aborted: Option<bool>,
}

impl Default for Batch {
    fn default() -> Batch {
        Batch {
            node: 0,
            codec: 0,
            producer_id: -1,
            producer_epoch: -1,
            base_sequence: -1,
            is_transactional: false,
            is_control: false,
            is_aborted: None,
        }
    }
}

type Cells<'c> = [Cell<'c>; RECORDS.len()];

impl<'t> Records<'t> {
    /// Passes the cells of each record below a node that belongs to the section and is wanted. `is_wanted`
    /// also gets whether the record was aborted.
    pub fn each(
        &self,
        field: usize,
        place: &Place<'_>,
        is_wanted: &mut dyn FnMut(&DecodedRecord<'_>, Option<bool>) -> bool,
        receive: &mut dyn FnMut(&Cells<'_>) -> io::Result<()>,
    ) -> io::Result<()> {
        let section = self.tree.section();
        let (mut batch, mut headers) = (Batch::default(), Vec::new());
        let entries = DecodedRecord::within(self.tree, self.data, field + 1..self.tree.end(field));
        for entry in entries.filter(|entry| section.contains(&entry.index)) {
            let Some(node) = entry.batch else {
                if is_wanted(&entry, Some(false)) {
                    let json = self.json(entry.index, place);
                    receive(&self.message(&entry, place, &json))?;
                }
                continue;
            };
            if batch.node != node {
                batch = self.batch(node);
            }
            if !is_wanted(&entry, batch.is_aborted) {
                continue;
            }
            headers.clear();
            self.record(&entry, place, &batch, &mut headers, receive)?;
        }
        Ok(())
    }

    /// The value of a builtin field among the first fields of an entry.
    fn int(&self, entry: usize, field: u16) -> Option<i64> {
        let mut nodes = self.tree.nodes[entry + 1..self.tree.end(entry)].iter();
        nodes
            .find(|node| node.is_builtin(field) && node.kind() != Kind::Diagnostic)
            .map(|node| node.int(self.data))
    }

    fn batch(&self, index: usize) -> Batch {
        let is_aborted = (self.is_aborted)(self.tree.nodes[index].bytes(self.data));
        let mut batch = Batch { node: index, is_aborted, ..Batch::default() };
        for node in &self.tree.nodes[index + 1..self.tree.end(index)] {
            if node.kind() == Kind::Diagnostic {
                continue;
            }
            if node.kind() == Kind::Record || node.layout() != LayoutId::BUILTIN {
                break;
            }
            let value = || node.int(self.data);
            match node.field() {
                builtin::COMPRESSION => batch.codec = value(),
                builtin::IS_TRANSACTIONAL => batch.is_transactional = value() != 0,
                builtin::IS_CONTROL => batch.is_control = value() != 0,
                builtin::PRODUCER_ID => batch.producer_id = value(),
                builtin::PRODUCER_EPOCH => batch.producer_epoch = value(),
                builtin::BASE_SEQUENCE => batch.base_sequence = value(),
                builtin::RECORD_COUNT => break,
                _ => {}
            }
        }
        batch
    }

    /// The content of a key or value, and its size. Secrets have only a size.
    fn content(&self, index: Option<usize>) -> (Option<&'t [u8]>, Option<usize>) {
        let content = index.and_then(|index| self.tree.content(index, self.data));
        let is_hidden = !self.show_secrets && index.is_some_and(|index| self.tree.holds_secret(index));
        (content.filter(|_| !is_hidden), content.map(<[u8]>::len))
    }

    /// The offset, unless it is that of a request. The broker replaces those.
    fn offset(&self, offset: Option<i64>) -> Cell<'t> {
        Cell::int(offset.filter(|_| self.direction == Direction::Response))
    }

    /// A record of magic 2.
    fn record(
        &self,
        entry: &DecodedRecord<'t>,
        place: &Place<'_>,
        batch: &Batch,
        headers: &mut Vec<Header<'t>>,
        receive: &mut dyn FnMut(&Cells<'_>) -> io::Result<()>,
    ) -> io::Result<()> {
        let DecodedRecord { tree, data, index, .. } = *entry;
        // Length, attributes, timestampDelta, offsetDelta, key, value and headers.
        let mut parts = [None; 7];
        for (part, found) in parts.iter_mut().zip(tree.parts(index)) {
            *part = Some(found);
        }
        let [_, _, _, offset, key, value, all_headers] = parts;
        let sequence = offset.map(|part| sequence(batch.base_sequence, tree.nodes[part].int(data)));
        if let Some(all) = all_headers.filter(|all| tree.nodes[*all].is_builtin(builtin::HEADERS)) {
            // The first part is the number of headers.
            for header in tree.parts(all).skip(1) {
                let mut parts = tree.parts(header);
                let (key, _) = self.content(parts.next());
                let (value, _) = self.content(parts.next());
                headers.push(Header { key: String::from_utf8_lossy(key.unwrap_or_default()), value });
            }
        }
        let ((key, key_size), (value, value_size)) = (self.content(key), self.content(value));
        let [key_json, value_json] = self.json(index, place);
        let [is_refused, error_code, error] = self.outcome.cells();
        let control_type = if batch.is_control { key.and_then(control_type) } else { None };
        receive(&[
            Cell::text(place.topic.as_deref()),
            Cell::int(place.partition),
            self.offset(entry.offset()),
            Cell::milliseconds(entry.timestamp()),
            Cell::Bool(entry.base.is_some_and(|base| base.append_time.is_some())),
            Cell::bytes(key),
            Cell::bytes(value),
            Cell::int(key_size),
            Cell::int(value_size),
            Cell::Headers(headers),
            Cell::Int(batch.producer_id),
            Cell::Int(batch.producer_epoch),
            Cell::int(sequence),
            codec_name(batch.codec),
            Cell::Bool(batch.is_transactional),
            Cell::Bool(batch.is_control),
            Cell::text(key_json.as_deref()),
            Cell::text(value_json.as_deref()),
            batch.is_aborted.map_or(Cell::Null, Cell::Bool),
            is_refused,
            error_code,
            error,
            Cell::text(control_type.as_deref()),
        ])
    }

    /// The key and the value of a record or message as JSON, if there are schemas.
    fn json(&self, entry: usize, place: &Place<'_>) -> [Option<String>; 2] {
        if self.catalogue.record_schemas().is_none() {
            return [None, None];
        }
        let tree = self.tree;
        // The section can end within the entry.
        let is_folded = |node: &Node| node.kind() == Kind::Folded || node.is_builtin(builtin::FOLDED);
        if tree.nodes[entry..tree.end(entry)].iter().any(is_folded) {
            return self.json_alone(entry, place);
        }
        [builtin::KEY, builtin::VALUE].map(|field| {
            let part = tree.parts(entry).find(|part| tree.nodes[*part].is_builtin(field));
            let part = part.filter(|part| self.show_secrets || !tree.holds_secret(*part));
            part.and_then(|part| value_as_json(tree, self.data, part))
        })
    }

    /// The same for an entry that is not in memory as a whole. It is decoded again.
    fn json_alone(&self, entry: usize, place: &Place<'_>) -> [Option<String>; 2] {
        let bytes = self.tree.nodes[entry].bytes(self.data);
        let (mut decoder, mut tree) = (Decoder::new(self.catalogue), Tree::new());
        decoder.limits.nodes = self.budget.limit(Share::Buffers) / size_of::<Node>();
        decoder.use_schemas_of(place.topic.as_deref());
        let kind = self.tree.nodes[entry].kind();
        match Payload::named("record", self.catalogue) {
            Some(record) if kind == Kind::Record => _ = decoder.payload(bytes, &record, &mut tree),
            _ => decoder.records(bytes, Ending::Whole, &mut tree),
        }
        let Some(entry) = tree.nodes.iter().position(|node| node.kind() == kind) else { return [None, None] };
        let is_folded = tree.nodes.iter().any(|node| node.kind() == Kind::Folded);
        if is_folded {
            self.budget.report(NOT_DECODED);
            return [None, None];
        }
        let data = tree.data(bytes);
        Records { tree: &tree, data, ..*self }.json(entry, place)
    }

    /// A message of magic 0 or 1. `json` has the key and the value as JSON.
    fn message<'c>(
        &self,
        entry: &DecodedRecord<'t>,
        place: &'c Place<'_>,
        json: &'c [Option<String>; 2],
    ) -> Cells<'c>
    where
        't: 'c,
    {
        let is_append_time = match entry.set {
            Some((_, set)) => set.append_time.is_some(),
            None => self.int(entry.index, builtin::TIMESTAMP_TYPE) == Some(1),
        };
        let compressed = entry.set.map_or(entry.index, |(set, _)| set);
        let codec = self.int(compressed, builtin::COMPRESSION).unwrap_or(0);
        let (key, key_size) = self.content(entry.part(builtin::KEY));
        let (value, value_size) = self.content(entry.part(builtin::VALUE));
        let [is_refused, error_code, error] = self.outcome.cells();
        [
            Cell::text(place.topic.as_deref()),
            Cell::int(place.partition),
            self.offset(entry.offset()),
            Cell::milliseconds(entry.timestamp()),
            Cell::Bool(is_append_time),
            Cell::bytes(key),
            Cell::bytes(value),
            Cell::int(key_size),
            Cell::int(value_size),
            Cell::Headers(&[]),
            Cell::Int(-1),
            Cell::Int(-1),
            Cell::Int(-1),
            codec_name(codec),
            Cell::Bool(false),
            Cell::Bool(false),
            Cell::text(json[0].as_deref()),
            Cell::text(json[1].as_deref()),
            Cell::Bool(false),
            is_refused,
            error_code,
            error,
            Cell::Null,
        ]
    }
}

/// The name of the type in the key of a control record, or its number if it has no name.
fn control_type(key: &[u8]) -> Option<Cow<'static, str>> {
    let number = parsed(control_key(key))?;
    let name = builtin::fields()[usize::from(builtin::CONTROL_TYPE)].meaning?.name(number.into());
    Some(name.map_or_else(|| format!("type {number}").into(), Cow::Borrowed))
}

/// The sequence number of a record. After the highest one follows 0.
fn sequence(base: i64, offset_delta: i64) -> i64 {
    if base < 0 { -1 } else { base.wrapping_add(offset_delta) & i64::from(i32::MAX) }
}

fn codec_name(codec: i64) -> Cell<'static> {
    match Compression::of(codec as i16) {
        Compression::None => Cell::Text("none"),
        Compression::With(codec) => Cell::Text(codec.name()),
        Compression::Unknown(_) => Cell::Null,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sequence_numbers_start_again_after_the_highest() {
        let last = i64::from(i32::MAX);
        let found = [(-1, 5), (7, 0), (7, 5), (last, 0), (last, 1), (last - 1, 4)];
        assert_eq!(found.map(|(base, delta)| sequence(base, delta)), [-1, 7, 12, last, 0, 2]);
    }
}
