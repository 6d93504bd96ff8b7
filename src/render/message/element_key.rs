//! The key by which an element of an array is known: `Produce`, `"orders"`, `partition 2`, `broker 1`.
//!
//! A number always follows a word, so that it cannot be taken for a position in the array.

use super::value::uuid;
use crate::protocol::layout::compiled::Entity;
use crate::protocol::layout::{Field, Kind};
use crate::protocol::schema::{MeaningKind, Role, Topic};
use crate::render::View;
use crate::render::quoted::quoted;
use crate::render::text::{decimal, string};
use crate::support::escape;

/// The key of an element.
pub struct ElementKey {
    /// The text, which has been escaped.
    pub text: String,
    /// The nodes whose values the text is made of.
    pub fields: Vec<usize>,
}

impl ElementKey {
    /// The key of the structure at `element`. `None` if it has none, or if the key is a hidden secret.
    pub fn of(view: View<'_>, element: usize) -> Option<ElementKey> {
        let mut key = ElementKey { text: String::new(), fields: Vec::new() };
        key_fields(view, element, &mut key.fields);
        key.text = string(|out| write_key(out, view, &key.fields));
        if key.fields.is_empty() { None } else { Some(key) }
    }
}

/// Replaces `fields` by those that identify a structure. There are none if one of them is a hidden secret.
pub(super) fn key_fields(view: View<'_>, structure: usize, fields: &mut Vec<usize>) {
    let tree = view.tree;
    fields.clear();
    if tree.nodes[structure].kind() != Kind::Struct {
        return;
    }
    let field = |index: usize| tree.field_of(&tree.nodes[index]);
    let is_declared = |index: &usize| {
        matches!(tree.nodes[*index].kind(), Kind::String | Kind::Uuid | Kind::Int) && is_key(field(*index))
    };
    fields.extend(tree.children(structure).filter(is_declared));
    // Many definitions declare no key, but begin with a name or a broker.
    if fields.is_empty()
        && let Some(first) = tree.children(structure).next()
    {
        match tree.nodes[first].kind() {
            Kind::String => fields.push(first),
            Kind::Int if field(first).is_broker_id => fields.push(first),
            _ => {}
        }
    }
    if fields.iter().any(|index| view.hides(&tree.nodes[*index])) {
        fields.clear();
    }
    // A topic that has both goes by its name.
    if fields.iter().any(|index| field(*index).entity == Some(Entity::Topic) && !is_empty(view, *index)) {
        fields.retain(|index| field(*index).entity != Some(Entity::TopicId));
    }
}

fn is_key(field: &Field) -> bool {
    field.map_key
        || field.entity.is_some()
        || field.role == Some(Role::Partition)
        || field.is_transactional_id
}

/// Whether a field of a key names nothing: an empty string, or an id of zeros.
pub(super) fn is_empty(view: View<'_>, index: usize) -> bool {
    let node = &view.tree.nodes[index];
    match node.kind() {
        Kind::String => node.content(view.data()).is_empty(),
        Kind::Uuid => node.bytes(view.data()).iter().all(|byte| *byte == 0),
        _ => false,
    }
}

/// Appends the text of the key that consists of these fields.
pub(super) fn write_key(out: &mut Vec<u8>, view: View<'_>, fields: &[usize]) {
    let data = view.data();
    for (place, index) in fields.iter().enumerate() {
        if place > 0 {
            out.push(b' ');
        }
        let node = &view.tree.nodes[*index];
        match node.kind() {
            Kind::String => quoted(out, data.slice(node.content(data)), false),
            Kind::Uuid => {
                let id = node.bytes(data);
                let name = view.names.and_then(|names| names.name(id));
                match name.or_else(|| Topic::of_id(id).map(Topic::name)) {
                    Some(name) => quoted(out, name.as_bytes(), false),
                    None => uuid(out, id),
                }
            }
            _ => write_number(out, view, view.tree.field_of(node), node.int(data)),
        }
    }
}

fn write_number(out: &mut Vec<u8>, view: View<'_>, field: &Field, number: i64) {
    if field.role == Some(Role::Partition) {
        out.extend_from_slice(b"partition");
    } else if field.is_broker_id {
        out.extend_from_slice(b"broker");
    } else if let Some(name) = name_of_number(view, field, number) {
        return out.extend_from_slice(escape::line(name).as_bytes());
    } else {
        out.extend_from_slice(escape::line(&field.name).as_bytes());
    }
    out.push(b' ');
    decimal(out, number);
}

fn name_of_number<'v>(view: View<'v>, field: &Field, number: i64) -> Option<&'v str> {
    let meaning = field.meaning?;
    if meaning.kind == MeaningKind::ApiKeys {
        return Some(&view.catalogue.api(i16::try_from(number).ok()?)?.name);
    }
    meaning.name(number)
}
