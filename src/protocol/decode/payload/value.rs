//! The meaning of a key or value that was decoded with a user's schema.
//!
//! The tree has the fields as they are on the wire. In Protocol Buffers, a field can occur several times: the last
//! scalar counts, arrays and messages are merged, and a member of a oneof replaces the others.

use crate::protocol::codec::scalar::Scalar;
use crate::protocol::layout::record_schemas::Detail;
use crate::protocol::layout::{Field, Flags, Kind};
use crate::protocol::tree::{Data, Tree};

/// A value. Containers have the indexes of nodes.
pub(crate) enum Value<'t> {
    Scalar(Scalar<'t>, &'t Detail),
    /// The nodes that make up a structure, and all fields of its schema.
    Struct(Vec<usize>, &'t Detail, &'t [Field]),
    /// The elements of an array.
    Array(Vec<usize>),
    /// The entries of a map.
    Map(Vec<usize>),
}

/// The values in a tree.
#[derive(Clone, Copy)]
pub(crate) struct Values<'t> {
    pub tree: &'t Tree,
    pub data: Data<'t>,
}

impl<'t> Values<'t> {
    /// The value of a node. Tags, counts, unknown fields and diagnostics have none.
    #[inline]
    pub fn at(self, index: usize) -> Option<Value<'t>> {
        let (tree, node) = (self.tree, &self.tree.nodes[index]);
        let detail = self.detail_at(index)?;
        let elements = || {
            tree.children(index).filter(|child| tree.nodes[*child].flags().contains(Flags::ELEMENT)).collect()
        };
        Some(match node.kind() {
            Kind::Struct => Value::Struct(vec![index], detail, &tree.layout(node.layout())?.fields),
            Kind::Array if detail.is_map => Value::Map(elements()),
            Kind::Array => Value::Array(elements()),
            _ => Value::Scalar(tree.scalar(index, self.data), detail),
        })
    }

    /// The names and nodes of a structure's fields, unless some have to be merged by [`Values::members`]. That is never
    /// so in Avro.
    #[inline]
    pub fn distinct_members(self, index: usize) -> Option<impl Iterator<Item = (&'t str, usize)>> {
        let tree = self.tree;
        if tree.nodes[index].kind() != Kind::Struct || self.detail_at(index).is_none() {
            return None;
        }
        let fields =
            move || tree.children(index).filter_map(move |child| Some((child, self.detail_at(child)?)));
        let mut previous = None;
        let are_distinct = fields().all(|(child, detail)| {
            let field = Some(tree.nodes[child].field());
            std::mem::replace(&mut previous, field) < field && !detail.repeated && detail.oneof.is_none()
        });
        are_distinct
            .then(|| fields().map(move |(child, _)| (&*tree.field_of(&tree.nodes[child]).name, child)))
    }

    /// The details of a node that has a value.
    #[inline]
    fn detail_at(self, index: usize) -> Option<&'t Detail> {
        let node = &self.tree.nodes[index];
        if node.kind().covers_bytes() { self.tree.field_of(node).detail.as_deref() } else { None }
    }

    /// The fields that are present in a structure.
    pub fn members(self, nodes: &[usize]) -> impl Iterator<Item = (&'t str, Value<'t>)> + use<'t> {
        let (mut members, mut places) = (Vec::new(), foldhash::HashMap::default());
        for index in nodes.iter().flat_map(|node| self.tree.children(*node)) {
            let field = self.tree.field_of(&self.tree.nodes[index]);
            let Some((detail, value)) = field.detail.as_deref().zip(self.at(index)) else { continue };
            let value = match detail {
                Detail { repeated: true, is_map: true, .. } => Value::Map(vec![index]),
                Detail { repeated: true, .. } => Value::Array(vec![index]),
                _ => value,
            };
            let name: &str = &field.name;
            // The members of a oneof share a place.
            let place = *places.entry(detail.oneof.ok_or(name)).or_insert(members.len());
            match (members.get_mut(place), value) {
                (None, value) => members.push((name, value)),
                (Some((known, Value::Struct(all, ..))), Value::Struct(more, ..))
                | (Some((known, Value::Array(all))), Value::Array(more))
                | (Some((known, Value::Map(all))), Value::Map(more))
                    if *known == name =>
                {
                    all.extend(more)
                }
                (Some(member), value) => *member = (name, value),
            }
        }
        members.into_iter()
    }

    /// The fields of a structure with a wanted name. Protocol Buffers leave out most fields that are zero or empty.
    pub fn named(self, value: &Value<'t>, is_wanted: impl Fn(&str) -> bool) -> Vec<Value<'t>> {
        let Value::Struct(nodes, detail, fields) = value else { return Vec::new() };
        let present: Vec<_> =
            self.members(nodes).filter(|(name, _)| is_wanted(name)).map(|(_, value)| value).collect();
        // After an error or a limit, the field can be among the remaining bytes.
        let mut children = nodes.iter().flat_map(|node| self.tree.children(*node));
        if !present.is_empty()
            || children.any(|child| {
                matches!(self.tree.nodes[child].kind(), Kind::Raw | Kind::Folded | Kind::Diagnostic)
            })
        {
            return present;
        }
        let default = |field: &'t Field| {
            let detail = field.detail.as_deref().filter(|_| is_wanted(&field.name))?;
            Some(match detail.default? {
                Scalar::Null => Value::Struct(Vec::new(), detail, fields),
                zero => Value::Scalar(zero, detail),
            })
        };
        fields[detail.members.clone()].iter().filter_map(default).collect()
    }

    /// The field of a structure that has exactly this name.
    pub fn member(self, value: &Value<'t>, name: &str) -> Option<Value<'t>> {
        self.named(value, |found| found == name).pop()
    }

    /// The entries of a map with their keys as text. Of several with the same key, the last one counts.
    pub fn entries(self, nodes: &[usize]) -> impl Iterator<Item = (String, Option<Value<'t>>)> {
        let part = move |entry: usize, name: &str| match self.at(entry) {
            Some(entry) => self.member(&entry, name),
            // The entries of Avro are not fields of the schema.
            None => {
                let is_named = |child: &usize| &*self.tree.field_of(&self.tree.nodes[*child]).name == name;
                self.tree.children(entry).filter(is_named).find_map(|child| self.at(child))
            }
        };
        let key = move |entry: usize| match part(entry, "key") {
            Some(Value::Scalar(Scalar::Text(text), _)) => String::from_utf8_lossy(text).into_owned(),
            Some(Value::Scalar(Scalar::Bool(key), _)) => key.to_string(),
            Some(Value::Scalar(Scalar::Int(key), _)) => key.to_string(),
            Some(Value::Scalar(Scalar::Uint(key), _)) => key.to_string(),
            _ => String::new(),
        };
        let last: foldhash::HashMap<String, usize> =
            nodes.iter().map(|entry| (key(*entry), *entry)).collect();
        let mut entries = Vec::from_iter(last);
        entries.sort_unstable_by_key(|(_, entry)| *entry);
        entries.into_iter().map(move |(key, entry)| (key, part(entry, "value")))
    }
}
