//! Paths of fields, and the values that they lead to in a tree.
//!
//! A path is followed by the names of the nodes, since the layout of embedded data is only known once it is decoded.
//! `check` makes sure beforehand that some definition has it.

mod check;
mod in_records;

pub(super) use check::{Found, check, paths_to};
pub(super) use in_records::InRecords;

use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use super::row::Row;
use super::syntax::Part;
use super::vocabulary::Level;
use crate::inspect::values::{Accept, Datum, Type, Value};
use crate::inspect::walk::{self, Found as FoundNode, Place, Places};
use crate::protocol::layout::compiled::Entity;
use crate::protocol::layout::{Field, Flags, Kind, Marks, builtin, other_names};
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
            None => Level::Message,
        }
    }

    /// Whether it leads through a container of a row, so that the row can have fewer values than its message.
    pub fn leads_towards(&self, row: &Row<'_>) -> bool {
        let (Some(place), Some(first)) = (row.place, self.parts.first()) else { return row.place.is_some() };
        let is_first = |level: &walk::Level| {
            let field = place.tree.field_of(&place.tree.nodes[level.container]);
            first.is(&field.name) || has_other_name(field, first)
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
        let mut read = |search: Search<'_>| {
            search.top(&self.parts, &mut |reached| {
                search.section.contains(&reached.node)
                    && accept_value(row, search.tree, search.data, reached, shows_secrets, accept)
            })
        };
        match row.place {
            Some(place) if self.leads_towards(row) => read(Search {
                is_whole: self.is_whole,
                levels: place.levels,
                ..Search::new(place.tree, place.data)
            }),
            _ => row.any_section(false, &mut |tree, data| {
                // Later sections repeat the containers around them.
                read(Search { is_whole: self.is_whole, section: tree.section(), ..Search::new(tree, data) })
            }),
        }
    }

    /// Passes each value of a whole message with what it is about. The path must end outside of batches.
    pub fn read_with_places(
        &self,
        message: &Row<'_>,
        shows_secrets: bool,
        add: &mut dyn FnMut(&Place<'_>, Value<'_>),
    ) {
        message.any_section(false, &mut |tree, data| {
            let search =
                Search { is_whole: self.is_whole, section: tree.section(), ..Search::new(tree, data) };
            let mut places = Places::new(tree, data, message.context.names);
            search.top(&self.parts, &mut |reached| {
                if !search.section.contains(&reached.node) {
                    return false;
                }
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
        let search = Search { levels: place.levels, ..Search::new(place.tree, place.data) };
        self.parts.is_empty()
            || place.levels.is_empty()
            || search.top(&self.parts, &mut |reached| place.tree.nodes[reached.node].kind() == Kind::Records)
    }
}

/// A node that a path leads to.
#[derive(Clone, Copy)]
pub(super) struct Reached<'t> {
    pub node: usize,
    /// The field of the node, or that of its array.
    field: &'t Field,
    /// Whether it is a topic id that was found in the place of a name.
    stands_for_name: bool,
}

/// Receives nodes until it returns `true`.
type Receive<'a, 't> = &'a mut dyn FnMut(Reached<'t>) -> bool;

/// Follows paths in a tree. The depth of the recursions is that of the path, or limited by the decoder.
pub(super) struct Search<'t> {
    tree: &'t Tree,
    data: Data<'t>,
    /// The containers around a row.
    levels: &'t [walk::Level],
    section: Range<usize>,
    is_whole: bool,
}

impl<'t> Search<'t> {
    pub fn new(tree: &'t Tree, data: Data<'t>) -> Search<'t> {
        Search { tree, data, levels: &[], section: 0..usize::MAX, is_whole: false }
    }

    /// Follows a path from the top of the message.
    fn top(&self, parts: &[Part], receive: Receive<'_, 't>) -> bool {
        let (Some((first, rest)), false) = (parts.split_first(), self.tree.nodes.is_empty()) else {
            return false;
        };
        if first.is(other_names::TOPICS) && !self.members(0).any(|member| first.is(&self.field(member).name))
        {
            return self.topics_below(0, first, rest, receive);
        }
        self.below(0, parts, receive)
    }

    /// Follows a path from each array of topics, at any depth.
    fn topics_below(&self, parent: usize, first: &Part, rest: &[Part], receive: Receive<'_, 't>) -> bool {
        let is_array = self.tree.nodes[parent].kind() == Kind::Array;
        if let Some(level) = self.levels.iter().find(|level| is_array && level.container == parent) {
            return self.topics_below(level.child, first, rest, receive);
        }
        self.members(parent).any(|member| {
            let node = &self.tree.nodes[member];
            if has_other_name(self.field(member), first) {
                return self.named(member, first, rest, true, receive);
            }
            let has_topics =
                self.tree.marks(node).is_none_or(|marks| marks.intersects(Marks::TOPIC | Marks::TOPIC_ID));
            let is_entered = node.kind() == Kind::Payload
                || matches!(node.kind(), Kind::Array | Kind::Struct) && has_topics;
            is_entered && self.topics_below(member, first, rest, receive)
        })
    }

    /// Follows a path from the members of a node.
    pub fn below(&self, parent: usize, parts: &[Part], receive: Receive<'_, 't>) -> bool {
        let Some((part, rest)) = parts.split_first() else { return false };
        let mut count = 0;
        for member in self.members(parent).filter(|member| part.is(&self.field(*member).name)) {
            count += 1;
            // The parts of a SASL token can repeat without being an array.
            let is_array = matches!(self.tree.nodes[member].kind(), Kind::Array | Kind::NullArray);
            let is_wanted = is_array || part.index.is_none_or(|index| index + 1 == count);
            if is_wanted && self.named(member, part, rest, false, receive) {
                return true;
            }
        }
        if count > 0 {
            return false;
        }
        let with_other_name = self.members(parent).filter(|member| has_other_name(self.field(*member), part));
        // The name of a topic is better than its id.
        if let Some(member) =
            with_other_name.min_by_key(|member| self.tree.nodes[*member].kind() == Kind::Uuid)
        {
            return self.named(member, part, rest, true, receive);
        }
        let is_partition = || self.members(parent).any(|member| is_index(self.field(member)));
        part.is(other_names::PARTITIONS) && parent > 0 && is_partition() && self.below(parent, rest, receive)
    }

    /// Follows the rest of a path from a member that `part` names, or from its elements.
    fn named(
        &self,
        member: usize,
        part: &Part,
        rest: &[Part],
        is_other_name: bool,
        receive: Receive<'_, 't>,
    ) -> bool {
        let field = self.field(member);
        let stands_for_name = is_other_name && field.entity == Some(Entity::TopicId);
        let mut go_on = |node: usize| match rest {
            // A partition in an array of numbers is its own index.
            [index] if index.is(other_names::INDEX) && self.tree.nodes[node].kind() == Kind::Int => {
                is_list_of_partitions(field) && receive(Reached { node, field, stands_for_name })
            }
            [] => receive(Reached { node, field, stands_for_name }),
            _ => self.below(node, rest, receive),
        };
        let is_array = matches!(self.tree.nodes[member].kind(), Kind::Array | Kind::NullArray);
        if !is_array || self.is_whole && rest.is_empty() && part.index.is_none() {
            return go_on(member);
        }
        if let Some(level) = self.levels.iter().find(|level| level.container == member) {
            return part.index.is_none_or(|index| index == level.elements) && go_on(level.child);
        }
        let mut place = 0;
        for child in self.tree.children(member) {
            let is_wanted = part.index.is_none_or(|index| index == place);
            if is_wanted && self.tree.nodes[child].flags().contains(Flags::ELEMENT) && go_on(child) {
                return true;
            }
            place += self.tree.elements_at(child);
        }
        false
    }

    fn field(&self, node: usize) -> &'t Field {
        self.tree.field_of(&self.tree.nodes[node])
    }

    /// The values and containers in a node, without the nodes that only group or frame them. Those of a batch end at its
    /// first record.
    fn members(&self, parent: usize) -> impl Iterator<Item = usize> + use<'t> {
        let tree = self.tree;
        let mut next = parent + 1;
        let end = tree.end(parent);
        std::iter::from_fn(move || {
            while next < end {
                let index = next;
                let node = &tree.nodes[next];
                let is_entered =
                    matches!(node.kind(), Kind::Header | Kind::Body | Kind::TaggedFields | Kind::Tag);
                next += if is_entered { 1 } else { node.span().max(1) as usize };
                match node.kind() {
                    Kind::Record => return None,
                    Kind::Frame | Kind::UnknownTag | Kind::Diagnostic | Kind::Folded => {}
                    _ if is_entered => {}
                    // The length of a batch has a name of its own, and was always a field.
                    kind if kind.is_container()
                        || !node.is_framing()
                        || node.is_builtin(builtin::BATCH_LENGTH) =>
                    {
                        return Some(index);
                    }
                    _ => {}
                }
            }
            None
        })
    }
}

fn has_other_name(field: &Field, part: &Part) -> bool {
    field.other_names.iter().any(|name| part.is(name))
}

fn is_index(field: &Field) -> bool {
    field.other_names.iter().any(|name| name == other_names::INDEX)
}

fn is_list_of_partitions(field: &Field) -> bool {
    field.other_names.iter().any(|name| name == other_names::PARTITIONS)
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
    let is_hidden = || node.is_secret() || !matches!(value_type, Type::Container) && tree.holds_secret(index);
    let datum = match node.kind() {
        Kind::NullStruct | Kind::NullArray | Kind::NullRecords => Datum::Null,
        Kind::NullString | Kind::NullBytes | Kind::NullVarintBytes => Datum::Null,
        Kind::Payload if !shows_secrets && is_hidden() => Datum::Hidden {
            len: tree.content_after_length(index).len(),
            before: before_secret(tree, index, data),
        },
        _ if !shows_secrets && (is_hidden() || tree.may_hide_secret(index, data, usize::MAX)) => {
            Datum::Hidden { len: node.secret_content(data).len(), before: &[] }
        }
        Kind::Uuid if stands_for_name => {
            let name = row.context.names.name_or_id(node.bytes(data));
            return accept(Value { datum: Datum::text(&name), value_type: Type::Topic });
        }
        Kind::Bool => Datum::Bool(node.int(data) != 0),
        Kind::Float | Kind::LittleFloat => Datum::Float(node.float(data)),
        Kind::Uuid | Kind::Text | Kind::Raw => Datum::Bytes(node.bytes(data)),
        Kind::String | Kind::Bytes | Kind::VarintBytes | Kind::Payload => {
            Datum::Bytes(tree.content(index, data).unwrap_or_default())
        }
        Kind::Uvarint => Datum::Integer(node.uvarint(data).into()),
        Kind::Protobuf | Kind::Scalar => return false,
        kind if kind.is_container() => Datum::Structure(""),
        _ => Datum::Integer(node.int(data)),
    };
    accept(Value { datum, value_type })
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
    Search::new(tree, data).below(index, parts, &mut |reached| {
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
