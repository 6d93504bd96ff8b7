//! The fields of a structure that describes a partition.

use super::table::{Cell, PARTITIONS};
use crate::capture::walk::Place;
use crate::protocol::batches::{Batches, batches};
use crate::protocol::layout::Kind;
use crate::protocol::schema::{Direction, Role};
use crate::protocol::tree::{Data, Tree};

/// The fields of a partition.
#[derive(Default)]
pub(super) struct Partition<'t> {
    error: Option<(i64, Option<&'t str>)>,
    offset: Option<i64>,
    high_watermark: Option<i64>,
    last_stable_offset: Option<i64>,
    log_start_offset: Option<i64>,
    batches: Option<Batches>,
    first_offset: Option<i64>,
}

impl<'t> Partition<'t> {
    /// Reads the fields of a structure. `cut_at` is the offset from which the bytes of the message are missing, if any are.
    pub fn of(tree: &'t Tree, data: Data<'t>, structure: usize, cut_at: Option<usize>) -> Partition<'t> {
        let mut partition = Partition::default();
        for child in tree.children(structure) {
            let node = &tree.nodes[child];
            match node.kind() {
                _ if node.is_secret() => {}
                Kind::Int => {
                    let (field, value) = (tree.field_of(node), node.int(data));
                    match field.role {
                        Some(Role::Offset) => partition.offset = Some(value),
                        Some(Role::HighWatermark) => partition.high_watermark = Some(value),
                        Some(Role::LastStableOffset) => partition.last_stable_offset = Some(value),
                        Some(Role::LogStartOffset) => partition.log_start_offset = Some(value),
                        _ => {}
                    }
                    if let Some(codes) = field.meaning.filter(|meaning| meaning.is_error_code()) {
                        partition.error = Some((value, codes.name(value).filter(|_| value != 0)));
                    }
                }
                Kind::Records => {
                    let content = tree.content(child, data).unwrap_or_default();
                    let is_truncated = cut_at.is_some_and(|end| node.stop() as usize >= end);
                    let mut all = Batches::of(content, if is_truncated { usize::MAX } else { content.len() });
                    all.bytes = all.bytes.min(content.len() as u64);
                    let first = batches(content).next().filter(|_| all.count > 0);
                    (partition.batches, partition.first_offset) =
                        (Some(all), first.map(|(batch, _)| batch.base_offset));
                }
                Kind::NullRecords => partition.batches = Some(Batches::default()),
                _ => {}
            }
        }
        partition
    }

    /// The cells of its row.
    pub fn cells<'c>(&'c self, place: &'c Place<'_>, direction: Direction) -> [Cell<'c>; PARTITIONS.len()] {
        let batches = self.batches;
        [
            Cell::text(place.topic.as_deref()),
            Cell::int(place.partition),
            Cell::int(self.error.map(|(code, _)| code)),
            Cell::text(self.error.and_then(|(_, name)| name)),
            Cell::int(self.offset),
            Cell::int(self.high_watermark),
            Cell::int(self.last_stable_offset),
            Cell::int(self.log_start_offset),
            Cell::int(self.first_offset.filter(|_| direction == Direction::Response)),
            Cell::int(batches.map(|batches| batches.count)),
            Cell::int(batches.filter(|batches| batches.uncounted == 0).map(|batches| batches.records)),
            Cell::int(batches.map(|batches| batches.bytes)),
        ]
    }
}
