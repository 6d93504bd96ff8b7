//! Finds the topics, partitions, groups, errors and records in a message, by the marks of its layout.
//!
//! Summaries, the rules of a conversation, events, queries and outlines all get them from a [`Walk`], and ask [`Places`] what
//! belongs to what.

mod ancestry;
mod places;
mod subjects;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::ops::Range;

pub(crate) use ancestry::Level;
pub(crate) use places::{Place, Places, explanation, fields_with, named_ids};
pub(crate) use subjects::subjects;

use crate::protocol::codec::text;
use crate::protocol::layout::compiled::Entity;
use crate::protocol::layout::{Flags, Kind, Marks, Node, builtin};
use crate::protocol::schema::{NameRule, Named};
use crate::protocol::tree::{Data, Tree};

/// A node with a mark.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Found<'t> {
    /// A single mark.
    pub mark: Marks,
    pub index: usize,
    /// The bytes of a value. Those of a text are without its length.
    pub bytes: &'t [u8],
}

impl<'t> Found<'t> {
    #[inline]
    pub fn text(&self) -> Cow<'t, str> {
        text::utf8_lossy(self.bytes)
    }

    /// Whether a topic id is there only because its version has the field. The message then has the name.
    #[inline]
    pub fn is_zero(&self) -> bool {
        self.bytes.iter().all(|byte| *byte == 0)
    }
}

/// The nodes of a section that have one of some marks, in the order of their bytes. Error codes of 0, headers and the
/// contents of records are left out by default. A field with records is found in each section, since its batches can span them.
pub(crate) struct Walk<'t> {
    tree: &'t Tree,
    data: Data<'t>,
    wanted: Marks,
    /// The marks of the containers to enter.
    entered: Marks,
    includes_zeros: bool,
    enters_records: bool,
    next: usize,
    section: Range<usize>,
    /// What the names of the current array refer to, if another field determines that.
    named: Option<Option<Named>>,
}

impl<'t> Walk<'t> {
    #[inline]
    pub fn new(tree: &'t Tree, data: Data<'t>, wanted: Marks) -> Walk<'t> {
        Walk {
            tree,
            data,
            wanted,
            entered: wanted,
            includes_zeros: false,
            enters_records: false,
            next: 0,
            section: tree.section(),
            named: None,
        }
    }

    /// Also finds the error codes that are 0.
    pub fn with_zeros(self) -> Walk<'t> {
        Walk { includes_zeros: true, ..self }
    }

    /// Also looks into the records that were decoded, such as those of the metadata log.
    pub fn with_records(self) -> Walk<'t> {
        Walk { entered: self.wanted | Marks::RECORDS, enters_records: true, ..self }
    }

    /// The index of the next node that can be wanted, and its marks.
    #[inline]
    fn advance(&mut self) -> Option<(usize, Marks)> {
        let (tree, wanted) = (self.tree, self.wanted);
        loop {
            let (index, node) = (self.next, tree.nodes.get(self.next)?);
            let (marks, is_entered) = match node.kind() {
                Kind::String | Kind::Uuid | Kind::Int => (tree.marks(node).unwrap_or_default(), false),
                Kind::Array | Kind::Struct => {
                    (Marks::empty(), tree.marks(node).is_none_or(|within| within.intersects(self.entered)))
                }
                Kind::Records => (Marks::RECORDS, wanted.contains(Marks::BATCH) || self.enters_records),
                // A message in the older formats can contain others.
                Kind::Batch => (Marks::BATCH, !node.is_builtin(builtin::BATCH) || self.enters_records),
                Kind::Folded => (Marks::HIDDEN, false),
                Kind::Record => (Marks::empty(), self.enters_records),
                Kind::Header => (Marks::empty(), false),
                _ => (Marks::empty(), true),
            };
            self.next += if is_entered { 1 } else { node.span().max(1) as usize };
            if marks.intersects(wanted) && (self.section.contains(&index) || marks == Marks::RECORDS) {
                return Some((index, marks));
            }
        }
    }

    /// Reads the node at `index`, which has `marks`.
    #[inline]
    fn read(&mut self, index: usize, marks: Marks) -> Option<Found<'t>> {
        let (node, data) = (&self.tree.nodes[index], self.data);
        let found = match node.kind() {
            // The size of a batch is no secret.
            kind if node.is_secret() && kind != Kind::Batch => {
                Found { mark: Marks::HIDDEN, index, bytes: &[] }
            }
            Kind::String => Found { mark: marks, index, bytes: data.slice(node.content(data)) },
            _ => Found { mark: marks, index, bytes: node.bytes(data) },
        };
        let found = match found.mark {
            Marks::RESOURCE => self.resource(found)?,
            Marks::ERROR_CODE if found.is_zero() && !self.includes_zeros => return None,
            _ => found,
        };
        self.wanted.intersects(found.mark).then_some(found)
    }

    /// Determines whether a name is that of a topic or of a group.
    fn resource(&mut self, name: Found<'t>) -> Option<Found<'t>> {
        let node = &self.tree.nodes[name.index];
        let Some(Entity::Other(rule)) = self.tree.field_of(node).entity else { return None };
        let is_element = node.flags().contains(Flags::ELEMENT);
        let named = match self.named {
            Some(known) if is_element => known,
            _ => named_by(self.tree, name.index, rule, self.data),
        };
        self.named = Some(named).filter(|_| is_element);
        Some(match named? {
            Named::Topic => Found { mark: Marks::TOPIC, ..name },
            Named::Group => Found { mark: Marks::GROUP, ..name },
            Named::SharePartition => {
                Found { mark: Marks::GROUP, bytes: group_of_share_key(name.bytes), ..name }
            }
        })
    }
}

impl<'t> Iterator for Walk<'t> {
    type Item = Found<'t>;

    #[inline]
    fn next(&mut self) -> Option<Found<'t>> {
        loop {
            let (index, marks) = self.advance()?;
            if let Some(found) = self.read(index, marks) {
                return Some(found);
            }
        }
    }
}

/// Determines the kind of the name at `index` by another field.
pub(crate) fn named_by(tree: &Tree, index: usize, rule: &NameRule, data: Data<'_>) -> Option<Named> {
    let is_it =
        |node: &&Node| node.kind() == Kind::Int && rule.by.as_deref() == Some(&*tree.field_of(node).name);
    let before = || tree.nodes[..index].iter().rev();
    let beside =
        || [index.checked_sub(1), Some(index + 1)].into_iter().flatten().filter_map(|at| tree.nodes.get(at));
    let found = match tree.nodes[index].flags().contains(Flags::ELEMENT) {
        true => before().find(is_it),
        false => beside().find(is_it),
    };
    rule.named(found.map_or(0, |node| node.int(data)))
}

/// The group in the coordinator key of a share partition, `GROUP:TOPIC_ID:PARTITION`.
pub(crate) fn group_of_share_key(key: &[u8]) -> &[u8] {
    key.rsplitn(3, |byte| *byte == b':').nth(2).unwrap_or(key)
}
