//! A partition, an error code or a field with batches, and what its structure says about it.

use std::cell::{Cell, OnceCell};
use std::ops::Range;

use crate::inspect::sizes::is_discarded;
use crate::inspect::values::Datum;
use crate::inspect::walk::{Found, Level, Place, explanation, fields_with};
use crate::protocol::batches::{Batches, batches};
use crate::protocol::codec::transaction::TransactionalBatch;
use crate::protocol::decode::records::DecodedRecord;
use crate::protocol::layout::{Kind, Marks};
use crate::protocol::schema::error_codes::Appended;
use crate::protocol::schema::{Direction, Role};
use crate::protocol::tree::{Data, Tree};

/// The place of a row in its tree.
pub(crate) struct RowPlace<'p> {
    pub tree: &'p Tree,
    pub data: Data<'p>,
    /// The number of a partition, an error code, or a field with batches.
    pub node: usize,
    pub mark: Marks,
    pub place: Place<'p>,
    /// The containers around the node.
    pub levels: &'p [Level],
    pub direction: Direction,
    pub aborts: Aborts,
    /// What the broker has made of the records.
    pub outcome: Outcome,
    /// The offset that it has given to the record that is being visited, if that is in a request.
    pub assigned_offset: Cell<Option<i64>>,
    /// Gives the key and the value of a record as JSON. Only tables with schemas have it.
    pub json: Option<ToJson<'p>>,
    /// The offset from which the bytes of the message are missing, if any are.
    cut_at: Option<usize>,
    partition: OnceCell<Partition>,
    path: OnceCell<String>,
}

type ToJson<'j> = &'j dyn Fn(&RowPlace<'_>, &DecodedRecord<'_>) -> [Option<String>; 2];

/// How it is known whether a batch was aborted.
#[derive(Clone, Copy)]
pub(crate) enum Aborts {
    /// From the markers and the list of aborted transactions in its message.
    InMessage,
    /// The log segment has been searched for the marker of its only batch.
    Searched(Option<bool>),
}

/// The outcome for the records of a partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Outcome {
    /// They were acknowledged, fetched, or read from a log.
    Stored,
    /// The same, and the response has this offset for the first of them.
    StoredFrom(i64),
    /// The response has this error code for them.
    Failed(i16),
    /// There is no response, or the part about them cannot be read.
    Unknown,
}

/// The fields of a structure that describes a partition.
#[derive(Default)]
pub(crate) struct Partition {
    pub error: Option<i64>,
    pub offset: Option<i64>,
    pub high_watermark: Option<i64>,
    pub last_stable_offset: Option<i64>,
    pub log_start_offset: Option<i64>,
    pub batches: Option<Batches>,
    /// Whether the bytes of the message end before the header of its first batch is complete.
    is_cut_off: bool,
    /// The offset of the first batch. The broker replaces those in requests.
    pub first_offset: Option<i64>,
}

impl<'p> RowPlace<'p> {
    /// The root of a tree that has only batches or records.
    pub fn of_all(tree: &'p Tree, data: Data<'p>, direction: Direction) -> RowPlace<'p> {
        RowPlace {
            tree,
            data,
            node: 0,
            mark: Marks::RECORDS,
            place: Place::default(),
            levels: &[],
            direction,
            aborts: Aborts::InMessage,
            outcome: if direction == Direction::Request { Outcome::Unknown } else { Outcome::Stored },
            assigned_offset: Cell::new(None),
            json: None,
            cut_at: None,
            partition: OnceCell::new(),
            path: OnceCell::new(),
        }
    }

    /// A node that a walk has found in its tree. `cut_at` is the offset from which the bytes of the message are missing.
    pub(super) fn narrowed(
        self,
        found: &Found<'_>,
        place: Place<'p>,
        levels: &'p [Level],
        cut_at: Option<usize>,
    ) -> RowPlace<'p> {
        RowPlace { node: found.index, mark: found.mark, place, levels, cut_at, ..self }
    }

    /// Whether it is a topic, a group or another subject without partitions. It has no topic but its own, whereas an error
    /// code without a topic applies to all topics of its message.
    pub fn lacks_partitions(&self) -> bool {
        Marks::RESOURCE.contains(self.mark)
    }

    /// The fields of its partition. One that is only a number in an array has none.
    pub fn partition(&self) -> &Partition {
        self.partition.get_or_init(|| {
            let has_structure = self.tree.nodes[self.place.structure].kind() != Kind::Int;
            if self.place.partition.is_some() && has_structure {
                self.read_partition()
            } else {
                Partition::default()
            }
        })
    }

    fn read_partition(&self) -> Partition {
        let RowPlace { tree, data, .. } = *self;
        let mut partition = Partition::default();
        for child in tree.children(self.place.structure) {
            let node = &tree.nodes[child];
            match node.kind() {
                _ if node.is_secret() => {}
                Kind::Int => {
                    let value = Some(node.int(data));
                    match tree.field_of(node).role {
                        Some(Role::Offset) => partition.offset = value,
                        Some(Role::HighWatermark) => partition.high_watermark = value,
                        Some(Role::LastStableOffset) => partition.last_stable_offset = value,
                        Some(Role::LogStartOffset) => partition.log_start_offset = value,
                        _ if tree.marks(node) == Some(Marks::ERROR_CODE) => partition.error = value,
                        _ => {}
                    }
                }
                Kind::Records => {
                    let content = tree.content(child, data).unwrap_or_default();
                    let all = self.batches_in(child);
                    if all.count > 0 && self.direction == Direction::Response {
                        partition.first_offset = batches(content).next().map(|(batch, _)| batch.base_offset);
                    }
                    partition.is_cut_off =
                        all.count == 0 && !tree.is_sound() && node.stop() >= tree.nodes[0].stop();
                    partition.batches = Some(all);
                }
                Kind::NullRecords => partition.batches = Some(Batches::default()),
                _ => {}
            }
        }
        partition
    }

    /// The sum of the batches in a field with batches, or of a single one.
    pub fn batches_in(&self, index: usize) -> Batches {
        let node = &self.tree.nodes[index];
        let content = match node.kind() {
            Kind::Batch => node.bytes(self.data),
            _ => self.tree.content(index, self.data).unwrap_or_default(),
        };
        let is_truncated = self.cut_at.is_some_and(|end| node.stop() as usize >= end);
        let all = Batches::of(content, if is_truncated { usize::MAX } else { content.len() });
        Batches { bytes: all.bytes.min(content.len() as u64), ..all }
    }

    /// The node of its own error code, or else of the first one other than 0 in its structure.
    fn error(&self) -> Option<usize> {
        if self.mark == Marks::ERROR_CODE {
            return Some(self.node);
        }
        let mut codes = fields_with(self.tree, self.data, self.place.structure, Marks::ERROR_CODE);
        codes.find(|code| !code.is_zero()).map(|code| code.index)
    }

    pub fn error_code(&self) -> Option<i64> {
        self.error().map(|code| self.tree.nodes[code].int(self.data))
    }

    /// The message that the broker sent with the error code.
    pub fn error_message(&self) -> Option<&'p [u8]> {
        explanation(self.tree, self.data, self.place.structure, self.error()?)
    }

    /// The path of the error code, such as `Topics[0].ErrorCode`.
    pub fn error_path(&self) -> Option<&str> {
        let code = self.error()?;
        Some(self.path.get_or_init(|| {
            let is_own = code == self.node;
            let path =
                if is_own { Level::path(self.levels, self.tree, code) } else { self.tree.path_of(code) };
            path.as_str().to_owned()
        }))
    }

    /// The error codes that apply to it, including those of 0: its own, or else those of the structures around it.
    pub fn error_codes(&self) -> impl Iterator<Item = i64> {
        let RowPlace { tree, data, node, .. } = *self;
        let is_own = self.mark == Marks::ERROR_CODE;
        let around = self.levels.iter().filter(|level| level.is_structure(tree));
        let codes = around.flat_map(move |level| fields_with(tree, data, level.container, Marks::ERROR_CODE));
        codes
            .filter(move |code| !is_own || code.index == node)
            .map(move |code| tree.nodes[code.index].int(data))
    }

    /// The bytes of the key, the value or a header at a node.
    pub fn content(&self, index: usize, shows_secrets: bool) -> Datum<'p> {
        match self.tree.content(index, self.data) {
            Some(bytes) if !shows_secrets && self.tree.holds_secret(index) => {
                Datum::Hidden { len: bytes.len(), before: &[] }
            }
            Some(bytes) => Datum::Bytes(bytes),
            None => Datum::Null,
        }
    }

    /// The nodes that can have its batches.
    fn nodes(&self) -> Range<usize> {
        let has_partition = self.mark != Marks::RECORDS && self.place.partition.is_some();
        let container = if has_partition { self.place.structure } else { self.node };
        container..self.tree.end(container)
    }

    /// The nodes of its batches that begin in the section. A message of magic 0 or 1 is a batch too.
    pub fn batches(&self) -> impl Iterator<Item = usize> {
        let (tree, Range { start: mut next, end }) = (self.tree, self.nodes());
        let all = std::iter::from_fn(move || {
            let batch = (next..end).find(|index| tree.nodes[*index].kind() == Kind::Batch)?;
            next = tree.end(batch);
            Some(batch)
        });
        all.filter(move |batch| tree.section().contains(batch))
    }

    /// Its records that begin in the section.
    pub fn records(&self) -> impl Iterator<Item = DecodedRecord<'p>> {
        let (tree, data, section) = (self.tree, self.data, self.tree.section());
        DecodedRecord::within(tree, data, self.nodes()).filter(move |record| {
            section.contains(&record.index)
                && !record.batch.is_some_and(|batch| is_discarded(tree, data, batch))
        })
    }

    /// Whether the batch at a node has data of an aborted transaction, if that is known.
    pub(super) fn is_aborted(&self, batch: usize) -> Option<bool> {
        let RowPlace { tree, data, .. } = *self;
        if let Aborts::Searched(is_aborted) = self.aborts {
            return is_aborted;
        }
        let bytes = tree.nodes[batch].bytes(data);
        match self.nodes().find(|index| tree.nodes[*index].kind() == Kind::Records) {
            Some(field) => tree.transaction_ends(data, self.place.structure, field).is_aborted(bytes),
            // Batches that are given alone say nothing about the end of their transaction.
            None => TransactionalBatch::of(bytes).is_none_or(|batch| batch.marker.is_some()).then_some(false),
        }
    }
}

impl Partition {
    pub fn has_records(&self) -> bool {
        self.batches.is_some_and(|batches| batches.records > 0)
    }

    /// Its batches, if their number is known.
    pub fn counted(&self) -> Option<Batches> {
        if self.is_cut_off { None } else { self.batches }
    }
}

impl Outcome {
    /// Whether the broker has refused the records, if that is known.
    pub fn is_refused(self) -> Option<bool> {
        match self {
            Outcome::Stored | Outcome::StoredFrom(_) => Some(false),
            Outcome::Failed(code) if Appended::despite(code) == Appended::Never => Some(true),
            Outcome::Failed(_) | Outcome::Unknown => None,
        }
    }

    pub fn error_code(self) -> Option<i16> {
        if let Outcome::Failed(code) = self { Some(code) } else { None }
    }
}
