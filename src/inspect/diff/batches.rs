//! Compares sets of records. If the batches correspond, they are compared like any structures. Otherwise the records
//! are compared as one list, since a batch that is split has lost none of them.

use std::collections::{HashMap, HashSet};

use super::align::Aligned;
use super::compare::Comparer;
use super::fields::{Field, fields};
use super::half::Half;
use super::lists::place;
use super::records::{Record, record_parts};
use super::{Change, Difference, EqualRecords, Note};
use crate::protocol::codec::record_batch::TIMESTAMP_TYPE_MASK;
use crate::protocol::layout::{Kind, builtin};

/// The fields of a batch that do not depend on which records it has.
const OF_ANY_BATCH: [u16; 6] = [
    builtin::PARTITION_LEADER_EPOCH,
    builtin::MAGIC,
    builtin::ATTRIBUTES,
    builtin::MESSAGE_ATTRIBUTES,
    builtin::PRODUCER_ID,
    builtin::PRODUCER_EPOCH,
];

/// The fields that can only be compared if two batches begin with the same record.
const OF_FIRST_RECORD: [u16; 2] = [builtin::BASE_OFFSET, builtin::BASE_SEQUENCE];

impl Comparer<'_> {
    /// Compares two fields of records, or two sets that are given alone.
    pub fn record_sets(&mut self, a: usize, b: usize) {
        let before = self.found.differences.len();
        let records = [self.a.records_in(a).to_vec(), self.b.records_in(b).to_vec()];
        let is_decoded = !self.is_malformed && self.a.is_decoded(a) && self.b.is_decoded(b);
        match self.across_batches(&records) {
            Some(aligned) if is_decoded => self.rebatched([a, b], &records, &aligned),
            _ => self.structures(a, b),
        }
        let is_repacked = self.found.differences[before..].iter().any(|found| self.is_of_packing(found));
        if is_repacked && is_decoded && self.are_equal(&records) {
            let (path, labeled_path) = self.paths();
            self.found.equal_records.push(EqualRecords { path, labeled_path, count: records[0].len() });
        }
    }

    /// Compares compressed bytes. What they contain is compared as fields.
    pub fn compressed(&mut self, a: usize, b: usize) {
        if self.a.bytes(a) == self.b.bytes(b) {
            return;
        }
        let [a_data, b_data] = [(&self.a, a), (&self.b, b)]
            .map(|(half, node)| half.side.tree.buffer_of(node).map(|buffer| (buffer.codec, &buffer.bytes)));
        if a_data == b_data {
            self.differ(Change::Value(a, b), None);
        } else {
            self.follows(Change::Value(a, b));
        }
    }

    /// Compares attributes by their bit fields. The bits that only one format names are compared as a number.
    pub fn attributes(&mut self, a: usize, b: usize) {
        let (a_side, b_side) = (self.a.side, self.b.side);
        let (a_bits, b_bits) =
            common(fields(a_side.tree, a_side.data, a), fields(b_side.tree, b_side.data, b));
        self.fields(&a_bits, &b_bits, [a, b]);
        let named =
            a_bits.iter().fold(0, |mask, bits| mask | builtin::mask_of(self.a.node(bits.node).field()));
        if (self.a.node(a).int(a_side.data) ^ self.b.node(b).int(b_side.data)) & !i64::from(named) != 0 {
            self.differ(Change::Value(a, b), None);
        }
    }

    /// Pairs the records, unless each batch has at most one counterpart, of the same format.
    fn across_batches(&self, [a, b]: &[Vec<Record>; 2]) -> Option<Vec<Aligned>> {
        let have_same_format = |x: &Record, y: &Record| {
            self.a.node(x.node).kind() == self.b.node(y.node).kind()
                && (x.batch == Some(x.node)) == (y.batch == Some(y.node))
        };
        if a.len() == b.len()
            && a.iter().zip(b).all(|(x, y)| x.position == y.position && have_same_format(x, y))
        {
            return None;
        }
        let aligned = self.align(&nodes(a), &nodes(b));
        let mut of_a = HashMap::new();
        let mut of_b = HashMap::new();
        let correspond = aligned.iter().filter_map(Aligned::pair).all(|(x, y)| {
            let (x, y) = (&a[x], &b[y]);
            have_same_format(x, y)
                && *of_a.entry(x.batch).or_insert(y.batch) == y.batch
                && *of_b.entry(y.batch).or_insert(x.batch) == x.batch
        });
        if correspond { None } else { Some(aligned) }
    }

    fn rebatched(&mut self, sets: [usize; 2], [a, b]: &[Vec<Record>; 2], aligned: &[Aligned]) {
        let batches = [self.a.batches(sets[0]), self.b.batches(sets[1])];
        self.differ(Change::Value(sets[0], sets[1]), Some(Note::Batches(batches[0].len(), batches[1].len())));
        let mut compared = HashSet::new();
        for (x, y) in aligned.iter().filter_map(Aligned::pair) {
            let (Some(a_batch), Some(b_batch)) = (a[x].batch, b[y].batch) else { continue };
            let starts_both = a[x].position == 0 && b[y].position == 0;
            if a[x].position > 0 && b[y].position > 0 {
                continue;
            }
            let (a_fields, b_fields) =
                common(self.a.batch_fields(a_batch, starts_both), self.b.batch_fields(b_batch, starts_both));
            // Many batches can share one counterpart, and would repeat its differences.
            let (a_fields, b_fields): (Vec<_>, Vec<_>) = (a_fields.into_iter().zip(b_fields))
                .filter(|(x, y)| compared.insert((x.name, self.a.bytes(x.node), self.b.bytes(y.node))))
                .unzip();
            let index = |side: usize, batch| batches[side].partition_point(|other| *other < batch);
            let place = place(Aligned::Both(index(0, a_batch), index(1, b_batch)));
            let name = &self.a.side.tree.field_of(self.a.node(a_batch)).name;
            self.in_field(name, |this| {
                this.in_element(&place, None, |this| this.fields(&a_fields, &b_fields, [a_batch, b_batch]));
            });
        }
        self.in_field("Record", |this| {
            this.order(aligned, &nodes(a), sets);
            for aligned in aligned {
                this.in_element(&place(*aligned), None, |this| match *aligned {
                    Aligned::Both(x, y) => this.records(a[x], b[y]),
                    Aligned::OnlyA(x) => this.field(Change::OnlyA(a[x].node), sets),
                    Aligned::OnlyB(y) => this.field(Change::OnlyB(b[y].node), sets),
                });
            }
        });
    }

    /// Compares what a consumer gets of two records.
    pub fn records(&mut self, a: Record, b: Record) {
        self.found.partners.push((a.node, b.node));
        if self.skips(Change::Value(a.node, b.node)) {
            return;
        }
        if let (Some((x, a_time)), Some((y, b_time))) =
            (self.a.delivered_timestamp(a), self.b.delivered_timestamp(b))
        {
            // A timestamp is the sum of two fields, and either name ignores it.
            let bases = [(&self.a, a), (&self.b, b)]
                .map(|(half, record)| half.builtin_child(record.batch?, builtin::BASE_TIMESTAMP));
            let mut is_skipped = false;
            if let [Some(x), Some(y)] = bases {
                self.in_field("baseTimestamp", |this| is_skipped = this.skips(Change::Value(x, y)));
            }
            let name = &self.a.side.tree.field_of(self.a.node(x)).name;
            self.in_field(name, |this| {
                if !is_skipped && !this.skips(Change::Value(x, y)) && a_time != b_time {
                    this.differ(Change::Value(x, y), Some(Note::Timestamps(a_time, b_time)));
                }
            });
        }
        self.fields(&record_parts(self.a.side, a.node), &record_parts(self.b.side, b.node), [a.node, b.node]);
    }

    /// Whether a difference is in the codec, the format or the division into batches.
    fn is_of_packing(&self, difference: &Difference) -> bool {
        let Change::Value(a, _) = difference.change else { return false };
        matches!(difference.note, Some(Note::Batches(..)))
            || self.a.node(a).is_builtin(builtin::COMPRESSION)
            || self.a.node(a).is_builtin(builtin::MAGIC)
            || self.a.side.tree.buffer_of(a).is_some()
    }

    fn are_equal(&self, [a, b]: &[Vec<Record>; 2]) -> bool {
        let have_same_time = |(x, y): (&Record, &Record)| match (self.a.timestamp(*x), self.b.timestamp(*y)) {
            (Some((_, a_time)), Some((_, b_time))) => a_time == b_time,
            _ => true,
        };
        !a.is_empty()
            && self.a.digests(&nodes(a)) == self.b.digests(&nodes(b))
            && a.iter().zip(b).all(have_same_time)
    }
}

impl<'s> Half<'s> {
    fn batches(&self, set: usize) -> Vec<usize> {
        self.side.tree.children(set).filter(|child| self.node(*child).kind() == Kind::Batch).collect()
    }

    /// The timestamp that a consumer gets, with its node. With log append time, that is the one of the batch.
    fn delivered_timestamp(&self, record: Record) -> Option<(usize, i64)> {
        let of_batch = |batch: usize| {
            let attributes = self.number(batch, builtin::ATTRIBUTES)?;
            let node = self.builtin_child(batch, builtin::MAX_TIMESTAMP)?;
            (attributes & i64::from(TIMESTAMP_TYPE_MASK) != 0)
                .then(|| (node, self.node(node).int(self.side.data)))
        };
        record.batch.and_then(of_batch).or_else(|| self.timestamp(record))
    }

    fn batch_fields(&self, batch: usize, with_first_record: bool) -> Vec<Field<'s>> {
        let mut found = fields(self.side.tree, self.side.data, batch);
        found.retain(|field| {
            let is_among = |wanted: &[u16]| wanted.iter().any(|one| self.node(field.node).is_builtin(*one));
            is_among(&OF_ANY_BATCH) || with_first_record && is_among(&OF_FIRST_RECORD)
        });
        found
    }

    /// Whether the tree has all records of a set.
    fn is_decoded(&self, set: usize) -> bool {
        let tree = self.side.tree;
        let lacks_records = |index: usize| {
            let node = self.node(index);
            let is_packed = &*tree.field_of(node).name == "compressed" && node.kind() == Kind::Raw;
            node.kind() == Kind::Folded
                || node.is_builtin(builtin::PARTIAL)
                || is_packed && tree.buffer_of(index).is_none()
        };
        !(set..tree.end(set)).any(lacks_records)
    }
}

fn nodes(records: &[Record]) -> Vec<usize> {
    records.iter().map(|record| record.node).collect()
}

/// Keeps the fields that both have.
fn common<'t>(mut a: Vec<Field<'t>>, mut b: Vec<Field<'t>>) -> (Vec<Field<'t>>, Vec<Field<'t>>) {
    a.retain(|field| b.iter().any(|other| other.name == field.name));
    b.retain(|field| a.iter().any(|other| other.name == field.name));
    (a, b)
}
