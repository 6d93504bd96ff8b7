//! A name without a path, in messages that have no top-level field of that name.
//!
//! It stands for the shallowest fields with the name, outside of batches and embedded data. For a row, only those count
//! that are within it or enclose it. Each layout is searched once, when a message first has it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, PoisonError, RwLock};

use foldhash::HashMap;

use super::FieldPath;
use crate::inspect::paths::{Part, Path};
use crate::inspect::values::Accept;
use crate::protocol::layout::compiled::{Body, Op, lower_first};
use crate::protocol::layout::{Flags, Kind, Layout};
use crate::query::expression::row::{Row, RowPlace};

/// The fields with a name in one layout, the shallowest first.
pub(in super::super) type Namesakes = Arc<[Namesake]>;

/// A field with the name.
pub(in super::super) struct Namesake {
    pub path: FieldPath,
    /// The number of names in the path up to the last array around the field.
    in_arrays: usize,
    /// Whether only one of its other names matches.
    is_alias: bool,
    was_shadowed: AtomicBool,
    had_several: AtomicBool,
}

/// The look-up of one name.
pub(in super::super) struct NestedName {
    name: Part,
    is_whole: bool,
    /// Whether no message in question has it at the top level.
    pub is_only_nested: bool,
    /// By the name of a layout, and then by its version.
    known: RwLock<HashMap<String, BTreeMap<i16, Namesakes>>>,
}

impl NestedName {
    /// `is_whole` is whether arrays and structures stand for themselves.
    pub fn new(name: &Part, is_whole: bool) -> NestedName {
        NestedName { name: name.clone(), is_whole, is_only_nested: false, known: RwLock::default() }
    }

    /// The fields with the name in a layout, at any depth.
    pub fn in_layout(&self, layout: &Layout) -> Vec<Namesake> {
        let mut found = Vec::new();
        self.add_below(layout, &layout.bodies[0], &mut Vec::new(), 0, &mut found);
        if found.iter().any(|field| !field.is_alias) {
            found.retain(|field| !field.is_alias || field.depth() == 1);
        }
        found.sort_by_key(Namesake::depth);
        found
    }

    /// The definition limits the depth of the recursion.
    fn add_below<'l>(
        &self,
        layout: &'l Layout,
        body: &Body,
        around: &mut Vec<&'l str>,
        in_arrays: usize,
        found: &mut Vec<Namesake>,
    ) {
        for step in layout.all_steps_of(body) {
            let field = &layout.fields[usize::from(step.field)];
            let is_array = step.op == Op::Array;
            let value = layout.value_step(step);
            let is_alias = !self.name.is(&field.name);
            let has_value = self.is_whole || !matches!(value.op, Op::Struct | Op::Records);
            if (!is_alias || self.name.is_alias_of(field)) && (has_value || around.is_empty()) {
                let parts =
                    around.iter().map(|name| Part::new(&lower_first(name), None, self.name.place.clone()));
                let parts = Vec::from_iter(parts.chain([self.name.clone()]));
                // The name and the id of a topic share an alias.
                if !found.iter().any(|known| is_alias && known.path.parts == parts) {
                    let path = FieldPath { parts, in_records: None, is_whole: self.is_whole, nested: None };
                    found.push(Namesake {
                        path,
                        in_arrays,
                        is_alias,
                        was_shadowed: false.into(),
                        had_several: false.into(),
                    });
                }
            }
            if value.op == Op::Struct {
                around.push(&field.name);
                let in_arrays = if is_array { around.len() } else { in_arrays };
                self.add_below(layout, &layout.bodies[usize::from(value.target)], around, in_arrays, found);
                around.pop();
            }
        }
    }

    /// The fields with the name in a row's message. `None` if it has none, or one at the top level.
    pub fn in_message(&self, row: &Row<'_>) -> Option<Namesakes> {
        let layout = row.message?.tree.root_layout()?;
        let known = self
            .known
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .get(&layout.name)
            .and_then(|versions| versions.get(&layout.version).cloned());
        let all = known.unwrap_or_else(|| {
            let mut known = self.known.write().unwrap_or_else(PoisonError::into_inner);
            let versions = known.entry(layout.name.clone()).or_default();
            Arc::clone(versions.entry(layout.version).or_insert_with(|| self.in_layout(layout).into()))
        });
        if all.first()?.depth() > 1 {
            return Some(all);
        }
        all[1..].iter().for_each(|deeper| deeper.was_shadowed.store(true, Relaxed));
        None
    }

    /// The paths of the fields that a shallower one has hidden so far.
    pub fn shadowed(&self) -> Vec<String> {
        self.paths(|field| &field.was_shadowed)
    }

    /// The paths of the fields that have given a row several values.
    pub fn with_several_values(&self) -> Vec<String> {
        self.paths(|field| &field.had_several)
    }

    fn paths(&self, fact: fn(&Namesake) -> &AtomicBool) -> Vec<String> {
        let known = self.known.read().unwrap_or_else(PoisonError::into_inner);
        let fields = known
            .values()
            .flat_map(BTreeMap::values)
            .flat_map(|all| all.iter())
            .filter(|field| fact(field).load(Relaxed));
        Vec::from_iter(BTreeSet::from_iter(
            fields.map(|field| Path { parts: field.path.parts.clone() }.text()),
        ))
    }
}

impl Namesake {
    pub fn depth(&self) -> usize {
        self.path.parts.len()
    }

    pub fn is_in_array(&self) -> bool {
        self.in_arrays > 0
    }

    /// Whether it is within a row or encloses it, so that no array leads away to a neighbor.
    fn belongs_to(&self, at: &RowPlace<'_>) -> bool {
        let containers = at.levels.iter().map(|level| &at.tree.nodes[level.container]).skip(1);
        let named = containers.filter(|node| {
            matches!(node.kind(), Kind::Array | Kind::Struct | Kind::Payload)
                && !node.flags().contains(Flags::ELEMENT)
        });
        self.path.parts[..self.in_arrays]
            .iter()
            .zip(named)
            .all(|(part, node)| part.is(&at.tree.field_of(node).name))
    }
}

/// The fields that the name stands for in a row.
pub(super) fn shallowest<'n>(all: &'n [Namesake], row: &Row<'_>) -> impl Iterator<Item = &'n Namesake> {
    let mut least = None;
    let own = all.iter().filter(|field| row.place.is_none_or(|at| field.belongs_to(at)));
    own.filter(move |field| {
        let is_shadowed = *least.get_or_insert(field.depth()) < field.depth();
        if is_shadowed {
            field.was_shadowed.store(true, Relaxed);
        }
        !is_shadowed
    })
}

/// Calls `accept` for each value of the name in a row, until it returns `true`.
pub(super) fn read(all: &[Namesake], row: &Row<'_>, shows_secrets: bool, accept: Accept<'_>) -> bool {
    let mut count = 0;
    let mut is_accepted = false;
    // All fields are looked at, for the note on those that are shadowed.
    for field in shallowest(all, row) {
        is_accepted = is_accepted
            || field.path.read(row, shows_secrets, &mut |value| {
                count += 1;
                accept(value)
            });
        if count > 1 {
            field.had_several.store(true, Relaxed);
        }
    }
    is_accepted
}
