//! Lists of partitions: spelled out with their offsets, as ranges, or counted.

use super::{IN_RANGES, MAX_DISTINCT, Names, Point, SPELLED, write_names, write_ranges};
use crate::protocol::codec::record_batch::{COMPRESSION_CODEC_MASK, MAGIC_OFFSET};
use crate::protocol::layout::line::{Style, Topics};
use crate::protocol::layout::{Kind, builtin};
use crate::protocol::schema::MeaningKind;
use crate::support::text::{count, decimal};

/// The position of a message in a partition.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Position {
    Offset(i64),
    Timestamp(i64),
    /// Such as `latest`.
    Named(&'static str),
}

#[derive(Clone, Copy, Default)]
struct Partition {
    /// The node with the name or the id of its topic.
    topic: usize,
    index: i64,
    position: Option<Position>,
}

/// The partitions of a list. There can be thousands, so only the first are kept.
#[derive(Default)]
struct Collected {
    first: [Partition; IN_RANGES],
    count: usize,
    /// Whether one lacks the position of the first.
    have_other_positions: bool,
    /// The nodes of their topics, if there are several partitions. A topic can occur several times.
    topics: Vec<usize>,
    /// The topics without partitions.
    bare_topics: Vec<usize>,
}

impl Collected {
    fn add(&mut self, partition: Partition) {
        if let Some(place) = self.first.get_mut(self.count) {
            *place = partition;
        }
        self.count += 1;
        self.have_other_positions |= self.first[0].position != partition.position;
        if self.count == 2 {
            self.topics.push(self.first[0].topic);
        }
        if self.topics.last().is_some_and(|last| *last != partition.topic) {
            self.topics.push(partition.topic);
        }
    }

    fn first(&self) -> &[Partition] {
        &self.first[..self.count.min(IN_RANGES)]
    }
}

impl Point<'_> {
    pub(super) fn write_topics(&self, out: &mut Vec<u8>, structure: usize, topics: &Topics) -> Names {
        let mut all = Collected::default();
        self.collect(structure, topics, &mut all);
        if all.count == 0 {
            self.dedup(&mut all.bare_topics);
            write_names(out, &all.bare_topics, self.may_have_more(&all.bare_topics), |out, topic| {
                self.write_topic(out, *topic)
            });
            return Names::Single;
        }
        self.dedup(&mut all.topics);
        let mut names = if all.topics.len() > 1 { Names::SeveralTopics } else { Names::Single };
        if all.count == 1 || topics.offset.is_some() && all.count <= SPELLED {
            write_names(out, all.first(), false, |out, partition| self.write_partition(out, partition));
            return names;
        }
        if all.count <= IN_RANGES && all.topics.len() <= SPELLED {
            self.write_ranges(out, &all);
        } else {
            self.write_counted(out, &all);
            names = Names::Single;
        }
        if let Some(position) = all.first[0].position
            && !all.have_other_positions
            && self.is_whole
        {
            out.extend_from_slice(b", all at ");
            write_position(out, position);
        }
        names
    }

    fn collect(&self, structure: usize, topics: &Topics, all: &mut Collected) {
        self.visit(structure, &topics.topics.hops, &mut |element| {
            let Some(topic) = self.value(element, topics.name).or_else(|| self.value(element, topics.id))
            else {
                return true;
            };
            let before = all.count;
            if let Some(hops) = &topics.partitions {
                self.visit(element, hops, &mut |partition| {
                    if let Some(partition) = self.partition(topic, partition, topics) {
                        all.add(partition);
                    }
                    true
                });
            }
            if all.count == before && topics.names_bare_topics {
                all.bare_topics.push(topic);
                // A request can name a million topics.
                if all.bare_topics.len() == 2 * MAX_DISTINCT {
                    self.dedup(&mut all.bare_topics);
                }
            }
            true
        });
    }

    /// Reads a partition. `None` if its index is missing, or if the list is not about it.
    fn partition(&self, topic: usize, partition: usize, topics: &Topics) -> Option<Partition> {
        if !self.fulfills(partition, &topics.conditions) {
            return None;
        }
        let position = match topics.offset.as_ref().map(|offset| self.first(partition, offset)) {
            Some(None) if topics.needs_records => return None,
            Some(Some(value)) => self.position(value),
            _ => None,
        };
        let index = if topics.index.is_some() { self.value(partition, topics.index)? } else { partition };
        Some(Partition { topic, index: self.tree.nodes[index].int(self.data), position })
    }

    fn position(&self, value: usize) -> Option<Position> {
        let node = &self.tree.nodes[value];
        match node.kind() {
            Kind::Records => return self.first_offset(value).map(Position::Offset),
            Kind::Int => {}
            _ => return None,
        }
        let number = node.int(self.data);
        Some(match self.tree.field_of(node).meaning {
            Some(meaning) if meaning.kind == MeaningKind::Timestamp => {
                meaning.name(number).map_or(Position::Timestamp(number), Position::Named)
            }
            _ if number == -1 => Position::Named("none"),
            _ => Position::Offset(number),
        })
    }

    /// The offset of the first batch. A compressed set of magic 0 or 1 states only that of its last record.
    fn first_offset(&self, records: usize) -> Option<i64> {
        let batch =
            self.tree.children(records).find(|child| self.tree.nodes[*child].kind() == Kind::Batch)?;
        let (node, offset) = (&self.tree.nodes[batch], &self.tree.nodes[self.tree.children(batch).next()?]);
        let is_first = node.is_builtin(builtin::BATCH)
            || node
                .bytes(self.data)
                .get(MAGIC_OFFSET + 1)
                .is_some_and(|attributes| i16::from(*attributes) & COMPRESSION_CODEC_MASK == 0);
        (is_first && offset.kind() == Kind::Int && !offset.is_secret()).then(|| offset.int(self.data))
    }

    fn write_topic(&self, out: &mut Vec<u8>, topic: usize) {
        self.write_value(out, topic, Style::Plain);
    }

    /// Writes `orders-0@41`.
    fn write_partition(&self, out: &mut Vec<u8>, partition: &Partition) {
        self.write_topic(out, partition.topic);
        out.push(b'-');
        decimal(out, partition.index);
        if let Some(position) = partition.position {
            out.push(b'@');
            write_position(out, position);
        }
    }

    /// Writes `orders 0,2-4, stock-1`.
    fn write_ranges(&self, out: &mut Vec<u8>, all: &Collected) {
        let bytes = |topic: usize| self.tree.nodes[topic].bytes(self.data);
        for (place, topic) in all.topics.iter().enumerate() {
            let own = all.first().iter().filter(|partition| bytes(partition.topic) == bytes(*topic));
            let mut indexes = Vec::from_iter(own.map(|partition| partition.index));
            indexes.sort_unstable();
            indexes.dedup();
            if place > 0 {
                out.extend_from_slice(b", ");
            }
            self.write_topic(out, *topic);
            out.push(if indexes.len() == 1 { b'-' } else { b' ' });
            write_ranges(out, &indexes);
        }
    }

    /// Writes `20 partitions of orders`, or `60 partitions in 3 topics (orders, …)`.
    fn write_counted(&self, out: &mut Vec<u8>, all: &Collected) {
        self.write_bound(out);
        count(out, all.count as u64, "partition");
        if let [only] = all.topics[..] {
            out.extend_from_slice(b" of ");
            return self.write_topic(out, only);
        }
        out.extend_from_slice(b" in ");
        Point { is_whole: !self.may_have_more(&all.topics), ..*self }.write_bound(out);
        count(out, all.topics.len() as u64, "topic");
        out.extend_from_slice(b" (");
        self.write_topic(out, all.topics[0]);
        out.extend_from_slice(", …)".as_bytes());
    }
}

fn write_position(out: &mut Vec<u8>, position: Position) {
    match position {
        Position::Offset(offset) => decimal(out, offset),
        Position::Timestamp(timestamp) => out.extend(format!("timestamp {timestamp}").bytes()),
        Position::Named(name) => out.extend(name.bytes()),
    }
}
