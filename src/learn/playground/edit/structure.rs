//! Makes fields null, and adds and removes elements and records.

use super::form::{child_of, count_of, is_null, is_nullable, list_of, step_of};
use super::patch::Patch;
use super::value::prefix;
use crate::learn::playground::secrets::{Byte, Mark};
use crate::protocol::encode::message::encode_value;
use crate::protocol::layout::compiled::Step;
use crate::protocol::layout::default::empty;
use crate::protocol::layout::value::Value;
use crate::protocol::layout::{Kind, Layout, builtin};
use crate::protocol::schema::Direction;

/// A header with an empty key and an empty value.
const EMPTY_HEADER: [u8; 2] = [0, 0];
/// A record of six bytes: no attributes, deltas of 0, a null key, an empty value, and no headers.
const EMPTY_RECORD: [u8; 7] = [12, 0, 0, 0, 1, 0, 0];

pub fn set_null(patch: &mut Patch<'_>, index: usize, null: bool) -> Result<(), String> {
    let tree = &patch.old.tree;
    let node = &tree.nodes[index];
    if !is_nullable(tree, node) {
        return Err("This field cannot be null.".to_owned());
    }
    if is_null(node) != null {
        let bytes = match step_of(tree, node) {
            Some((layout, step)) => {
                encoded(layout, step, &if null { Value::Null } else { empty(layout, step) })?
            }
            None => prefix(patch, index, (!null).then_some(0))?,
        };
        patch.replace(index, bytes);
    }
    Ok(())
}

/// Appends a copy of the last element or record, or an empty one if there is none.
pub fn add(patch: &mut Patch<'_>, list: usize) -> Result<(), String> {
    let (tree, data) = (&patch.old.tree, patch.old.data());
    let count = count_of(tree, list).ok_or("This field has no elements.")?;
    let new_count = patch.number(count, tree.nodes[count].raw_length(data) + 1);
    let holder = tree.children(list).find(|child| tree.buffer_of(*child).is_some());
    let is_batch = tree.nodes[list].kind() == Kind::Batch;
    let elements = tree.parts(list).filter(|part| *part > count);
    let last = match holder.filter(|_| is_batch) {
        Some(holder) => {
            tree.children(holder).filter(|child| tree.nodes[*child].kind() == Kind::Record).last()
        }
        None => elements.last(),
    };
    let Some(last) = last else {
        let first = match step_of(tree, &tree.nodes[list]) {
            Some((layout, step)) => {
                let array =
                    layout.arrays.get(usize::from(step.target)).ok_or("This field has no elements.")?;
                encoded(layout, &array.element, &empty(layout, &array.element))?
            }
            None => Byte::all(if is_batch { &EMPTY_RECORD } else { &EMPTY_HEADER }, Mark::Shown),
        };
        if let Some(last_delta) = child_of(tree, list, builtin::LAST_OFFSET_DELTA) {
            patch.set_number(last_delta, tree.nodes[last_delta].int(data).max(0));
        }
        patch.replace(count, [new_count, first].concat());
        return Ok(());
    };
    let mut copy = Patch::new(patch.old);
    // A record gets the offset after those of its batch.
    if let Some(last_delta) = child_of(tree, list, builtin::LAST_OFFSET_DELTA)
        && let Some(delta) = child_of(tree, last, builtin::OFFSET_DELTA)
    {
        let next = tree.nodes[last_delta].int(data) + 1;
        patch.set_number(last_delta, next);
        copy.set_number(delta, next);
    }
    patch.replace(last, [patch.bytes_of(last), copy.rebuilt(last)?].concat());
    patch.replace(count, new_count);
    Ok(())
}

/// Removes an element or a record.
pub fn remove(patch: &mut Patch<'_>, index: usize) -> Result<(), String> {
    let (tree, data) = (&patch.old.tree, patch.old.data());
    let found = list_of(tree, index).and_then(|list| Some((list, count_of(tree, list)?)));
    let (list, count) = found.ok_or("This field is not an element.")?;
    patch.set_number(count, tree.nodes[count].raw_length(data) - 1);
    patch.replace(index, Vec::new());
    // A broker refuses a batch with a gap in its offsets. Its own batches have gaps after compaction.
    if tree.nodes[index].kind() == Kind::Record && patch.old.heading.direction == Direction::Request {
        let later = (tree.end(index)..tree.end(list))
            .filter(|node| tree.nodes[*node].is_builtin(builtin::OFFSET_DELTA));
        for delta in later.chain(child_of(tree, list, builtin::LAST_OFFSET_DELTA)) {
            patch.set_number(delta, (tree.nodes[delta].int(data) - 1).max(0));
        }
    }
    Ok(())
}

fn encoded(layout: &Layout, step: &Step, value: &Value) -> Result<Vec<Byte>, String> {
    let mut bytes = Vec::new();
    encode_value(layout, step, value, &mut bytes).map_err(|error| error.to_string())?;
    Ok(Byte::all(&bytes, Mark::Shown))
}
