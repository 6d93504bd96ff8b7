//! Converts a message to another version. Fields are matched by name, as in Kafka's generated code.

use std::collections::BTreeSet;

use super::from_tree::struct_from_tree;
use super::message::{EncodeError, encode};
use crate::protocol::layout::compiled::{Body, Step};
use crate::protocol::layout::value::{Struct, TaggedValue, Value};
use crate::protocol::layout::{Kind, Layout, default};
use crate::protocol::schema::{MessageKind, Role};
use crate::protocol::tree::Tree;

/// A message in another version.
pub(crate) struct Converted {
    /// Its header, if it has one, and its body.
    pub content: Vec<u8>,
    pub losses: Losses,
}

/// The names of the fields that did not keep their values.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(crate) struct Losses {
    /// The fields and tags that the new version lacks.
    pub dropped: BTreeSet<String>,
    /// Whether an error code other than 0 is among them.
    pub drops_error: bool,
    /// Whether a string or bytes with content are among them.
    pub drops_text: bool,
    /// The fields that have their default, since the old version lacks them.
    pub added: BTreeSet<String>,
    /// The indexes of those in the layout of the body.
    pub added_to_body: BTreeSet<u16>,
    /// The fields that were null, which the new version does not allow.
    pub emptied: BTreeSet<String>,
}

fn has_text(value: &Value) -> bool {
    match value {
        Value::Bytes(content) => !content.is_empty(),
        Value::Array(elements) => elements.iter().any(has_text),
        Value::Struct(inner) => inner.fields.iter().any(has_text),
        _ => false,
    }
}

/// Encodes the values of a message with other layouts. `tree` has the message, or its body if there is no `header`.
/// Returns `None` if a part of it is not decoded.
pub(crate) fn convert_message(
    tree: &Tree,
    bytes: &[u8],
    header: Option<&Layout>,
    body: &Layout,
) -> Option<Result<Converted, EncodeError>> {
    let mut content = Vec::new();
    let mut losses = Losses::default();
    for (kind, to) in [(Kind::Header, header), (Kind::Body, Some(body))] {
        let Some(to) = to else { continue };
        let node =
            std::iter::once(0).chain(tree.children(0)).find(|node| tree.nodes[*node].kind() == kind)?;
        let from = tree.layout(tree.nodes[node].layout())?;
        let values = struct_from_tree(tree, bytes, node, from, &from.bodies[0])?;
        let mut values =
            Converter { from, to, losses: &mut losses }.structure(&from.bodies[0], &to.bodies[0], values);
        for (step, value) in to.steps_of(&to.bodies[0]).iter().zip(&mut values.fields) {
            if kind == Kind::Header && to.fields[usize::from(step.field)].role == Some(Role::ApiVersion) {
                *value = Value::Int(body.version.into());
            }
        }
        if let Err(error) = encode(to, &values, &mut content) {
            return Some(Err(error));
        }
    }
    Some(Ok(Converted { content, losses }))
}

struct Converter<'c> {
    from: &'c Layout,
    to: &'c Layout,
    losses: &'c mut Losses,
}

impl Converter<'_> {
    fn structure(&mut self, from: &Body, to: &Body, values: Struct) -> Struct {
        let (old_layout, layout) = (self.from, self.to);
        let mut old: Vec<(&Step, Value)> = old_layout.steps_of(from).iter().zip(values.fields).collect();
        let mut new = Struct::default();
        for (tag, value) in values.tagged {
            let is_free = to.flexible && layout.tagged_of(to).iter().all(|field| field.tag != tag);
            match (old_layout.tagged_of(from).iter().find(|field| field.tag == tag), value) {
                (Some(field), TaggedValue::Known(value)) => old.push((&field.step, value)),
                (_, value) if is_free => new.tagged.push((tag, value)),
                _ => _ = self.losses.dropped.insert(format!("tag {tag}")),
            }
        }
        let mut take = |step: &Step| {
            let place = old
                .iter()
                .position(|(known, _)| name(old_layout, known) == name(layout, step) && known.op == step.op);
            place.map(|place| old.remove(place))
        };
        for step in layout.steps_of(to) {
            new.fields.push(match take(step) {
                Some((known, value)) => self.value(known, step, value),
                None => {
                    self.losses.added.insert(name(layout, step).to_owned());
                    if layout.kind != MessageKind::Header {
                        self.losses.added_to_body.insert(step.field);
                    }
                    default::allowed(layout, step)
                }
            });
        }
        for field in layout.tagged_of(to) {
            if let Some((known, value)) = take(&field.step) {
                new.tagged.push((field.tag, TaggedValue::Known(self.value(known, &field.step, value))));
            }
        }
        new.tagged.sort_by_key(|(tag, _)| *tag);
        self.losses.drops_error |= old.iter().any(|(step, value)| {
            let meaning = old_layout.fields[usize::from(step.field)].meaning;
            meaning.is_some_and(|meaning| meaning.is_error_code()) && *value != Value::Int(0)
        });
        self.losses.drops_text |= old.iter().any(|(_, value)| has_text(value));
        self.losses.dropped.extend(old.iter().map(|(step, _)| name(old_layout, step).to_owned()));
        new
    }

    fn value(&mut self, from: &Step, to: &Step, value: Value) -> Value {
        let (old_layout, layout) = (self.from, self.to);
        let (source, target) = (usize::from(from.target), usize::from(to.target));
        match value {
            Value::Null if !to.nullable => {
                self.losses.emptied.insert(name(layout, to).to_owned());
                default::empty(layout, to)
            }
            Value::Struct(values) if from.op == to.op => {
                Value::Struct(self.structure(&old_layout.bodies[source], &layout.bodies[target], values))
            }
            Value::Array(elements) if from.op == to.op => {
                let (from, to) = (&old_layout.arrays[source].element, &layout.arrays[target].element);
                Value::Array(elements.into_iter().map(|element| self.value(from, to, element)).collect())
            }
            value => value,
        }
    }
}

fn name<'l>(layout: &'l Layout, step: &Step) -> &'l str {
    &layout.fields[usize::from(step.field)].name
}
