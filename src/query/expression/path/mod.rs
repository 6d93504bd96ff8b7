//! Paths of fields, and the values that they lead to in a tree.
//!
//! A path is followed by the names of the nodes, since the layout of embedded data is only known once it is decoded.
//! `check` makes sure beforehand that some definition has it.

mod check;
mod in_records;
mod nested;
mod omitted;

pub(super) use check::{Found, check, paths_to};
pub(super) use in_records::InRecords;
pub(super) use nested::NestedName;

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use super::row::Row;
use super::vocabulary::Level;
use crate::inspect::paths::{Part, Reached, Search};
use crate::inspect::values::{Accept, Datum, Type, Value};
use crate::inspect::walk::{self, Found as FoundNode, Place, Places};
use crate::protocol::layout::Kind;
use crate::protocol::tree::{Data, Tree};

/// A path that some definition has.
#[derive(Clone)]
pub(super) struct FieldPath {
    /// The names up to the field, or up to the field with record batches.
    pub parts: Vec<Part>,
    /// The rest, if it goes on into the batches.
    pub in_records: Option<InRecords>,
    /// Whether an array at its end stands for itself instead of its elements.
    pub is_whole: bool,
    /// For a single name, the look-up below the top level.
    pub nested: Option<Arc<NestedName>>,
}

impl FieldPath {
    /// The name of the field itself.
    pub fn last(&self) -> Option<&Part> {
        self.in_records.as_ref().map_or(self.parts.last(), InRecords::last)
    }

    pub fn level(&self) -> Level {
        match &self.in_records {
            Some(in_records) => in_records.level(),
            None if self.parts.len() > 1 => Level::Partition,
            None if self.nested.as_ref().is_some_and(|nested| nested.is_only_nested) => Level::Partition,
            None => Level::Message,
        }
    }

    /// The fields that it stands for, if it is a name that a row's message has only below its top level.
    pub fn nested_in(&self, row: &Row<'_>) -> Option<nested::Namesakes> {
        self.nested.as_ref()?.in_message(row)
    }

    /// Whether it leads through a container of a row, so that the row can have fewer values than its message.
    pub fn leads_towards(&self, row: &Row<'_>) -> bool {
        let (Some(place), Some(first)) = (row.place, self.parts.first()) else { return row.place.is_some() };
        if let Some(all) = self.nested_in(row) {
            return all.iter().any(nested::Namesake::is_in_array);
        }
        let is_first = |level: &walk::Level| {
            let field = place.tree.field_of(&place.tree.nodes[level.container]);
            first.is(&field.name) || first.is_alias_of(field)
        };
        self.in_records.is_some() && row.batch.is_some()
            || self.parts.len() > 1 && place.levels.iter().any(is_first)
    }

    /// Calls `accept` for each value until it returns `true`. Of an array around a row, only the element with the row
    /// counts.
    pub fn read(&self, row: &Row<'_>, shows_secrets: bool, accept: Accept<'_>) -> bool {
        if let Some(in_records) = &self.in_records {
            return in_records.read(row, &|row| self.leads_to_batches(row), shows_secrets, accept);
        }
        if let Some(all) = self.nested_in(row) {
            return nested::read(&all, row, shows_secrets, accept);
        }
        if let Some(default) = self.default_in(row) {
            return accept(default);
        }
        match row.place {
            Some(place) if self.leads_towards(row) => {
                let search = Search { tree: place.tree, levels: place.levels, is_whole: self.is_whole };
                search.top(&self.parts, &mut |reached| {
                    accept_value(row, place.tree, place.data, reached, shows_secrets, accept)
                })
            }
            _ => row.any_section(false, &mut |tree, data| {
                self.any_in_section(tree, |reached| {
                    accept_value(row, tree, data, reached, shows_secrets, accept)
                })
            }),
        }
    }

    /// Passes the nodes in a section of a message until `receive` returns `true`.
    fn any_in_section<'t>(&self, tree: &'t Tree, mut receive: impl FnMut(Reached<'t>) -> bool) -> bool {
        // Later sections repeat the containers around them.
        let section = tree.section();
        let search = Search { is_whole: self.is_whole, ..Search::new(tree) };
        search.top(&self.parts, &mut |reached| section.contains(&reached.node) && receive(reached))
    }

    /// Passes each value of a whole message with what it is about. The path must end outside of batches.
    pub fn read_with_places(
        &self,
        message: &Row<'_>,
        shows_secrets: bool,
        add: &mut dyn FnMut(&Place<'_>, Value<'_>),
    ) {
        if let Some(all) = self.nested_in(message) {
            return nested::shallowest(&all, message)
                .for_each(|field| field.path.read_with_places(message, shows_secrets, add));
        }
        if let Some(default) = self.default_in(message) {
            return add(&Place::default(), default);
        }
        message.any_section(false, &mut |tree, data| {
            let mut places = Places::new(tree, data, message.context.names);
            self.any_in_section(tree, |reached| {
                let node = &tree.nodes[reached.node];
                // An array of partitions has the marks of its elements.
                let mark = if node.kind() == Kind::Int { tree.marks(node) } else { None };
                let place =
                    places.of(&FoundNode { mark: mark.unwrap_or_default(), index: reached.node, bytes: &[] });
                accept_value(message, tree, data, reached, shows_secrets, &mut |value| {
                    add(&place, value);
                    false
                })
            })
        });
    }

    /// Whether the batches of a row are those that the path names. A log segment has only one kind.
    fn leads_to_batches(&self, row: &Row<'_>) -> bool {
        let Some(place) = row.place else { return false };
        let search = Search { levels: place.levels, ..Search::new(place.tree) };
        self.parts.is_empty()
            || place.levels.is_empty()
            || search.top(&self.parts, &mut |reached| place.tree.nodes[reached.node].kind() == Kind::Records)
    }
}

/// Passes the value of a node, if it has one.
pub(super) fn accept_value(
    row: &Row<'_>,
    tree: &Tree,
    data: Data<'_>,
    Reached { node: index, field, stands_for_name }: Reached<'_>,
    shows_secrets: bool,
    accept: Accept<'_>,
) -> bool {
    let node = &tree.nodes[index];
    let value_type = Type::of_node(field, node.kind());
    match datum_of(tree, data, index, value_type, shows_secrets) {
        Some(Datum::Bytes(id)) if stands_for_name && node.kind() == Kind::Uuid => {
            let name = row.context.names.name_or_id(id);
            accept(Value { datum: Datum::text(&name), value_type: Type::Topic })
        }
        Some(datum) => accept(Value { datum, value_type }),
        None => false,
    }
}

/// The value of a node. `None` if only a user's schema says how to read it.
#[inline]
pub(super) fn datum_of<'d>(
    tree: &Tree,
    data: Data<'d>,
    index: usize,
    value_type: Type,
    shows_secrets: bool,
) -> Option<Datum<'d>> {
    let node = &tree.nodes[index];
    let is_hidden = || node.is_secret() || !matches!(value_type, Type::Container) && tree.holds_secret(index);
    let datum = match node.kind() {
        Kind::NullStruct | Kind::NullArray | Kind::NullRecords => Datum::Null,
        Kind::NullString | Kind::NullBytes | Kind::NullVarintBytes => Datum::Null,
        Kind::Payload if !shows_secrets && is_hidden() => Datum::Hidden {
            len: tree.content_after_length(index).len(),
            before: before_secret(tree, index, data),
        },
        _ if !shows_secrets && (is_hidden() || tree.may_hide_secret(index, data, usize::MAX)) => {
            Datum::Hidden { len: node.secret_content(data).len(), before: tree.shown_start(node, data) }
        }
        Kind::Bool => Datum::Bool(node.int(data) != 0),
        Kind::Float | Kind::LittleFloat => Datum::Float(node.float(data)),
        Kind::Uuid | Kind::Text | Kind::Raw => Datum::Bytes(node.bytes(data)),
        Kind::String | Kind::Bytes | Kind::VarintBytes | Kind::Payload => {
            Datum::Bytes(tree.content(index, data).unwrap_or_default())
        }
        Kind::Uvarint => Datum::Integer(node.uvarint(data).into()),
        Kind::Protobuf | Kind::Scalar => return None,
        kind if kind.is_container() => Datum::Structure(""),
        _ => Datum::Integer(node.int(data)),
    };
    Some(datum)
}

/// Passes the values that a path leads to in a key or a value with one of Kafka's own definitions. Their type is
/// [`Type::Any`], like those of all keys and values.
pub(super) fn any_in_definition(
    row: &Row<'_>,
    tree: &Tree,
    data: Data<'_>,
    index: usize,
    parts: &[Part],
    accept: &mut dyn FnMut(Datum<'_>) -> bool,
) -> bool {
    Search::new(tree).below(index, parts, &mut |reached| {
        // The caller has looked for secrets in the whole key or value.
        accept_value(row, tree, data, reached, true, &mut |value| match (value.value_type, value.datum) {
            (Type::Uuid | Type::TopicId, Datum::Bytes(id)) => {
                accept(Datum::text(&URL_SAFE_NO_PAD.encode(id)))
            }
            (_, datum) => accept(datum),
        })
    })
}

/// The content of embedded data up to its first secret. A user name can be searched for, but not the password after it.
fn before_secret<'d>(tree: &Tree, index: usize, data: Data<'d>) -> &'d [u8] {
    let content = tree.content_after_length(index);
    let secret = tree.nodes[index..tree.end(index)].iter().find(|node| node.is_secret());
    let end = secret.map(|node| node.start() as usize).filter(|start| content.contains(start));
    data.slice(content.start..end.unwrap_or(content.start))
}
