//! Converts a message to another version. Fields are matched by name, as in Kafka's generated code.

use std::collections::{BTreeSet, HashSet};

use super::Edited;
use super::structure::{allowed_default, empty};
use crate::learn::playground::draft::{Byte, mark};
use crate::learn::playground::{Decoded, Draft, Reading, catalogue};
use crate::protocol::encode::from_tree::struct_from_tree;
use crate::protocol::encode::message::encode_frame;
use crate::protocol::layout::compiled::{Body, Step};
use crate::protocol::layout::value::{Struct, TaggedValue, Value};
use crate::protocol::layout::{Kind, Layout};
use crate::protocol::schema::Role;
use crate::support::sort::IndexSort;

const MALFORMED: &str = "Only a well-formed request or response can be converted to another version.";

pub fn convert(old: &Decoded<'_>, version: i16) -> Result<Edited, String> {
    let api = old.heading.api_key.filter(|_| old.tree.is_sound()).ok_or(MALFORMED)?;
    if old.heading.api_version == Some(version) {
        return Ok(Edited { draft: old.draft.clone(), notes: Vec::new() });
    }
    let layouts = catalogue().message_layout(old.heading.direction, api, version);
    let (header_layout, layout) =
        layouts.ok_or_else(|| format!("{} has no version {version}.", catalogue().api_name(api)))?;
    let mut losses = Losses::default();
    let mut part = |kind: Kind, to: &Layout| {
        let node = old.tree.children(0).find(|child| old.tree.nodes[*child].kind() == kind)?;
        let from = old.tree.layout(old.tree.nodes[node].layout())?;
        let values = struct_from_tree(&old.tree, &old.draft.bytes, node, from, &from.bodies[0])?;
        Some(Converter { from, to, losses: &mut losses }.structure(&from.bodies[0], &to.bodies[0], values))
    };
    let (mut header, body) =
        part(Kind::Header, header_layout).zip(part(Kind::Body, layout)).ok_or(MALFORMED)?;
    for (step, value) in header_layout.steps_of(&header_layout.bodies[0]).iter().zip(&mut header.fields) {
        if header_layout.fields[usize::from(step.field)].role == Some(Role::ApiVersion) {
            *value = Value::Int(version.into());
        }
    }
    let mut bytes = Vec::new();
    encode_frame(header_layout, &header, layout, &body, &mut bytes).map_err(|error| error.to_string())?;
    let reading = match old.draft.reading {
        Reading::Response { api, enveloped, .. } => Reading::Response { api, version, enveloped },
        other => other,
    };
    Ok(Edited { draft: with_secrets_of(old, &bytes, reading)?, notes: losses.notes(version) })
}

/// The draft of converted bytes, in which the same fields are secret as before.
fn with_secrets_of(old: &Decoded<'_>, bytes: &[u8], reading: Reading) -> Result<Draft, String> {
    let mut marked = Byte::all(bytes, false);
    let draft = Draft::edited(marked.clone(), reading)?;
    let new = draft.decode()?;
    if !new.tree.is_sound() {
        return Err("These values would be malformed in that version.".to_owned());
    }
    // Only bytes of the frame have marks, so compressed data stands for the secrets in it.
    let is_secret = |index: &usize| {
        old.tree.nodes[*index].is_secret()
            || old.tree.buffer_of(*index).is_some() && old.tree.holds_secret(*index)
    };
    let secret: HashSet<&String> =
        (0..old.paths.len()).filter(is_secret).map(|index| &old.paths[index]).collect();
    for (node, _) in new
        .tree
        .nodes
        .iter()
        .zip(&new.paths)
        .filter(|(node, path)| node.kind() != Kind::Diagnostic && secret.contains(path))
    {
        mark(&mut marked, &[node.secret_content(new.data())]);
    }
    Draft::edited(marked, reading)
}

/// The names of the fields that did not keep their values.
#[derive(Default)]
struct Losses {
    dropped: BTreeSet<String>,
    added: BTreeSet<String>,
    emptied: BTreeSet<String>,
}

impl Losses {
    fn notes(self, version: i16) -> Vec<String> {
        let lists = [
            (self.dropped, format!("Not in v{version}, and left out")),
            (self.added, "Added with the default value".to_owned()),
            (self.emptied, format!("Not nullable in v{version}, and now empty")),
        ];
        let lists = lists.into_iter().filter(|(names, _)| !names.is_empty());
        lists.map(|(names, what)| format!("{what}: {}.", Vec::from_iter(names).join(", "))).collect()
    }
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
                    allowed_default(layout, step)
                }
            });
        }
        for field in layout.tagged_of(to) {
            if let Some((known, value)) = take(&field.step) {
                new.tagged.push((field.tag, TaggedValue::Known(self.value(known, &field.step, value))));
            }
        }
        new.tagged.index_sort_by_key(|(tag, _)| *tag);
        self.losses.dropped.extend(old.iter().map(|(step, _)| name(old_layout, step).to_owned()));
        new
    }

    fn value(&mut self, from: &Step, to: &Step, value: Value) -> Value {
        let (old_layout, layout) = (self.from, self.to);
        let (source, target) = (usize::from(from.target), usize::from(to.target));
        match value {
            Value::Null if !to.nullable => {
                self.losses.emptied.insert(name(layout, to).to_owned());
                empty(layout, to)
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
