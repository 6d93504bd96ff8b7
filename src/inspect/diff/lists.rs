//! Pairs the fields of two structures, and the elements of two lists.

use std::collections::{HashMap, HashSet};

use super::align::{Aligned, Pairing, by_key};
use super::compare::Comparer;
use super::content::{Key, digest_without_keys, is_map_key, is_name, key};
use super::fields::{Field, Name};
use super::half::Half;
use super::{Change, Note};
use crate::protocol::layout::Node;
use crate::protocol::tree::Tree;

impl Comparer<'_> {
    /// Compares fields by name. Those that repeat, as batches and fields of Protocol Buffers do, are a list.
    pub fn fields(&mut self, a_fields: &[Field<'_>], b_fields: &[Field<'_>], parents: [usize; 2]) {
        if have_same_names(a_fields, b_fields) {
            for (a, b) in a_fields.iter().zip(b_fields) {
                self.in_field(&a.name.text(), |this| this.field(Change::Value(a.node, b.node), parents));
            }
            return;
        }
        let (a_names, a_nodes) = by_name(a_fields);
        let (b_names, b_nodes) = by_name(b_fields);
        for aligned in by_key(&a_names, &b_names) {
            let (name, a, b): (_, &[usize], &[usize]) = match aligned {
                Aligned::Both(a, b) => (a_names[a], &a_nodes[a], &b_nodes[b]),
                Aligned::OnlyA(a) => (a_names[a], &a_nodes[a], &[]),
                Aligned::OnlyB(b) => (b_names[b], &[], &b_nodes[b]),
            };
            self.in_field(&name.text(), |this| match (a, b) {
                ([a], [b]) => this.field(Change::Value(*a, *b), parents),
                ([a], []) => this.field(Change::OnlyA(*a), parents),
                ([], [b]) => this.field(Change::OnlyB(*b), parents),
                _ => this.list(a, b, parents),
            });
        }
    }

    /// Compares the elements of two lists.
    pub fn list(&mut self, a: &[usize], b: &[usize], parents: [usize; 2]) {
        if a.is_empty() && b.is_empty() {
            return;
        }
        let aligned = self.align(a, b);
        self.order(&aligned, a, parents);
        for aligned in aligned {
            let change = match aligned {
                Aligned::Both(x, y) => {
                    self.found.partners.push((a[x], b[y]));
                    Change::Value(a[x], b[y])
                }
                Aligned::OnlyA(x) => Change::OnlyA(a[x]),
                Aligned::OnlyB(y) => Change::OnlyB(b[y]),
            };
            let label = (self.rules.label)(change);
            self.in_element(&place(aligned), label.as_deref(), |this| this.field(change, parents));
        }
    }

    /// Adds a difference if elements have moved. `elements` are those of the first message.
    pub fn order(&mut self, aligned: &[Aligned], elements: &[usize], [a, b]: [usize; 2]) {
        let pairs = Vec::from_iter(aligned.iter().filter_map(Aligned::pair));
        if let Some(moved) = pairs.windows(2).find(|pairs| pairs[0].1 > pairs[1].1) {
            let (from, to) = if moved[0].0 == moved[0].1 { moved[1] } else { moved[0] };
            self.differ(Change::Order(a, b), Some(Note::Moved { from, to, node: elements[from] }));
        }
    }

    /// Pairs equal elements, then those with equal keys, and then those at the same place.
    pub fn align(&self, a: &[usize], b: &[usize]) -> Vec<Aligned> {
        let mut pairing = Pairing::of_equal(&self.a.digests(a), &self.b.digests(b));
        if !pairing.has_candidates() {
            return pairing.aligned();
        }
        if let (Some(a_keys), Some(b_keys)) = (self.a.keys(a, is_map_key), self.b.keys(b, is_map_key)) {
            pairing.add_by_key(&a_keys, &b_keys);
            // Another key makes it another element, unless nothing else has changed.
            let rests = |half: &Half<'_>, elements: &[usize]| {
                Vec::from_iter(
                    elements.iter().map(|node| digest_without_keys(half.side, &half.shared, *node)),
                )
            };
            let (a_rests, b_rests) = (rests(&self.a, a), rests(&self.b, b));
            pairing.add_by_place(|x, y| a_rests[x] == b_rests[y]);
            return pairing.aligned();
        }
        if let (Some(a_names), Some(b_names)) = (self.a.keys(a, is_name), self.b.keys(b, is_name))
            && are_distinct(&a_names)
            && are_distinct(&b_names)
        {
            pairing.add_by_key(&a_names, &b_names);
        }
        pairing.add_by_place(|_, _| true);
        pairing.aligned()
    }
}

impl<'s> Half<'s> {
    /// Returns the keys of elements, or `None` if one of them has none.
    fn keys(&self, elements: &[usize], is_key: fn(&Tree, &Node) -> bool) -> Option<Vec<Key<'s>>> {
        let keys = elements.iter().map(|element| key(self.side, &self.shared, *element, is_key));
        keys.map(|key| (!key.is_empty()).then_some(key)).collect()
    }
}

/// The position of an element in a path: the one in both lists, or `0/2` if the two differ.
pub fn place(aligned: Aligned) -> String {
    match aligned {
        Aligned::Both(a, b) if a != b => format!("{a}/{b}"),
        Aligned::Both(index, _) | Aligned::OnlyA(index) | Aligned::OnlyB(index) => index.to_string(),
    }
}

/// Whether two short lists have the same fields, each once. Nearly all do, and need no tables.
fn have_same_names(a: &[Field<'_>], b: &[Field<'_>]) -> bool {
    const SHORT: usize = 24;
    let is_first = |place: usize| a[..place].iter().all(|earlier| earlier.name != a[place].name);
    a.len() == b.len()
        && a.len() <= SHORT
        && (0..a.len()).all(|place| a[place].name == b[place].name && is_first(place))
}

fn are_distinct(keys: &[Key<'_>]) -> bool {
    keys.iter().collect::<HashSet<_>>().len() == keys.len()
}

/// Returns the distinct names in the order of their first field, and the nodes of each.
fn by_name<'t>(fields: &[Field<'t>]) -> (Vec<Name<'t>>, Vec<Vec<usize>>) {
    let mut places = HashMap::with_capacity(fields.len());
    let mut names = Vec::new();
    let mut nodes: Vec<Vec<usize>> = Vec::new();
    for field in fields {
        let place = *places.entry(field.name).or_insert(names.len());
        if place == names.len() {
            names.push(field.name);
            nodes.push(Vec::new());
        }
        nodes[place].push(field.node);
    }
    (names, nodes)
}
