//! What surrounds a value as evidence: the values before it, and the request. A response repeats the correlation id, the
//! topics and the partitions of that.

use super::{Open, Walk};
use crate::inspect::matching::evidence::{BIT, is_never_empty};
use crate::inspect::matching::repair::costs::bits;
use crate::inspect::matching::repair::edit::Change;
use crate::inspect::matching::repair::site::{Code, Site, SiteId};
use crate::inspect::matching::repair::values::{self, Read, Stop, Value};
use crate::protocol::layout::Marks;
use crate::protocol::layout::compiled::Op;
use crate::protocol::schema::{Meaning, Role};

/// The evidence in bits against a topic or partition that was not asked for, and against having none at all.
const UNASKED: i32 = 6;

/// The evidence in bits against an empty array that has elements in every message without an error.
const UNUSUALLY_EMPTY: i32 = 13;
/// The cost in bits of a highest version or level that is a little above the lowest, and the evidence against one below it.
const NEAR_MINIMUM: i32 = 5;
const BELOW_MINIMUM: i32 = 10;
/// The cost in bits of a number that equals the one before it, as the offsets of a quiet partition do.
pub const SAME_NUMBER: i32 = 5;
/// The cost in bits of a key that follows that of the previous element, and the evidence against the same one again.
const NEXT_KEY: i32 = 2;
const SAME_KEY: i32 = 8;
/// No partition, or one that a topic can have.
const POSSIBLE_PARTITIONS: std::ops::Range<i64> = -1..1 << 20;
/// The cost in bits of the default of a missing field. If it were free, a habit would gain with each element.
const DEFAULT: i32 = 1;

/// The values before the next one that say something about it.
#[derive(Clone, Copy, Default)]
pub struct Earlier {
    /// Whether an error code was not zero.
    has_error: bool,
    /// The previous value, if it is the lower end of a range.
    minimum: Option<i64>,
    /// The previous value, if it is a number.
    number: Option<i64>,
    /// The number that identifies the previous element of an array, and its field.
    key: Option<(SiteId, i64)>,
}

impl<'l, 'b> Walk<'l, 'b> {
    /// Weighs a value anew with what surrounds it.
    pub(super) fn in_context(&mut self, site: &Site<'l>, mut read: Read<'b>) -> Read<'b> {
        if matches!(read.value, Value::Missing) && !site.is_in_entry() {
            read.weight -= i64::from(bits(DEFAULT));
        }
        if site.step().is_none() || site.is_in_entry() {
            return read;
        }
        let field = site.definition();
        let minimum = self.earlier.minimum.take();
        match (read.value, minimum) {
            (Value::Number(number), Some(minimum)) if field.name.starts_with("Max") && read.size <= 2 => {
                match number.saturating_sub(minimum) {
                    ..0 => self.contradict(&mut read, BELOW_MINIMUM),
                    0..32 => {
                        read.weight = values::predicted(read.size).weight - i64::from(bits(NEAR_MINIMUM))
                    }
                    _ => {}
                }
            }
            (Value::Number(number), _) if field.name.starts_with("Min") => {
                self.earlier.minimum = Some(number)
            }
            (Value::Number(number), _) if field.meaning.is_some_and(Meaning::is_error_code) => {
                self.earlier.has_error |= number != 0;
            }
            _ => {}
        }
        if std::mem::replace(&mut self.earlier.number, read.number())
            .is_some_and(|last| Some(last) == read.number())
        {
            read.weight = read.weight.max(values::predicted(read.size).weight - i64::from(bits(SAME_NUMBER)));
        }
        if let Value::Number(number) = read.value
            && (field.map_key || field.role == Some(Role::Partition))
        {
            read = self.as_key(site, number, read);
        }
        // An int32 takes any four bytes, so without this, edits could make garbage pass for partitions.
        let marks = site.layout.marks.get(usize::from(site.field)).copied().unwrap_or_default();
        if marks == Marks::PARTITION || marks == Marks::LISTED_PARTITION {
            read.is_odd |= read.number().is_some_and(|index| !POSSIBLE_PARTITIONS.contains(&index));
        }
        let is_empty = matches!(read.value, Value::Missing | Value::Null | Value::Length(0));
        if is_empty && !self.earlier.has_error && is_never_empty(site.layout, field) {
            read.weight -= i64::from(bits(UNUSUALLY_EMPTY));
        }
        self.compared_with_request(site, read)
    }

    fn contradict(&mut self, read: &mut Read<'b>, cost: i32) {
        read.weight -= i64::from(bits(cost));
        self.surprise = self.surprise.max(bits(values::ODD_VALUE).into());
    }

    /// Weighs the number that identifies an element. Those of an array differ, and mostly count up.
    fn as_key(&mut self, site: &Site<'l>, number: i64, mut read: Read<'b>) -> Read<'b> {
        let array =
            self.open.iter().rfind(|open| matches!(open, Open::Values { .. } | Open::Uncounted { .. }));
        let is_last = matches!(array, None | Some(Open::Values { left: 0, .. }));
        let previous = self.earlier.key.take_if(|(id, _)| *id == site.id());
        // Types of resources and the like are only a part of a key.
        let is_whole_key = read.size > 1;
        match previous {
            Some((_, key)) if key == number && is_whole_key => self.contradict(&mut read, SAME_KEY),
            Some((_, key)) if key.checked_add(1) == Some(number) => {
                read.weight =
                    read.weight.max(values::predicted(read.size).weight - i64::from(bits(NEXT_KEY)));
            }
            _ => {}
        }
        if !is_last {
            self.earlier.key = Some((site.id(), number));
        }
        read
    }

    /// The number that a site must have, if it is the correlation id of a response to a known request.
    pub fn awaited_id(&self, site: &Site<'_>) -> Option<i64> {
        let asked = self.subject.memo.asked?;
        let is_id = site.code == Code::Fields
            && site.step().is_some()
            && site.definition().role == Some(Role::CorrelationId);
        is_id.then_some(asked.correlation_id.into())
    }

    /// Reads the correlation id, which was meant to be `id`.
    pub(super) fn correlation_id(
        &mut self,
        site: Site<'l>,
        id: i64,
        change: Option<Change<'l>>,
    ) -> Result<Read<'b>, Stop> {
        let read = match change {
            Some(Change::Missing) => Read::NOTHING,
            Some(Change::Meant(_)) => values::scalar(&site, self.rest(), None)?,
            _ => {
                let read = values::scalar(&site, self.rest(), change)?;
                if read.number() != Some(id) {
                    return Err(Stop::Misfit);
                }
                values::predicted(read.size)
            }
        };
        Ok(self.consume(&site, Read { value: Value::Number(id), ..read }, change))
    }

    /// Weighs a value anew if it is of a kind that the request has too.
    fn compared_with_request(&mut self, site: &Site<'l>, mut read: Read<'b>) -> Read<'b> {
        let (Some(asked), Code::Fields) = (self.subject.memo.asked, site.code) else { return read };
        let Some(&marks) = site.layout.marks.get(usize::from(site.field)) else { return read };
        let (choices, is_asked) = match (site.op(), read.value) {
            (Some(Op::Array), Value::Length(count)) => {
                let topics = asked.topics.len() + asked.topic_ids.len();
                if topics == 0 || !marks.intersects(Marks::TOPIC | Marks::TOPIC_ID) {
                    return read;
                }
                // Further elements are easily made up of zeros.
                if count > topics as i64 {
                    self.contradict(&mut read, UNASKED);
                }
                if count > 0 {
                    return read;
                }
                (1, false)
            }
            (Some(Op::String), _) if marks == Marks::TOPIC => {
                (asked.topics.len(), asked.topics.iter().any(|name| **name == *read.content))
            }
            (Some(Op::Uuid), _) if marks == Marks::TOPIC_ID => {
                (asked.topic_ids.len(), asked.topic_ids.iter().any(|id| id == read.content))
            }
            (_, Value::Number(number)) if marks == Marks::PARTITION => {
                (asked.partitions.len(), asked.partitions.iter().any(|index| i64::from(*index) == number))
            }
            _ => return read,
        };
        if is_asked {
            let choice = i64::from((choices.ilog2() as i32 + 1) * BIT);
            read.weight = read.weight.max(values::predicted(read.size).weight - choice);
        } else if choices > 0 {
            read.weight -= i64::from(UNASKED * BIT);
        }
        read
    }
}
