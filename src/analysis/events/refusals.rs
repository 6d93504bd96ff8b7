//! The error codes of any response, each with the topic, partition and group of the structures around it.

use std::cell::LazyCell;

use foldhash::HashSet;

use super::Refusal;
use super::reading::Reading;
use super::scan::values;
use crate::capture::Message;
use crate::layout::compiled::Entity;
use crate::layout::{Catalogue, Flags, Kind};
use crate::schema::Role;

/// A structure. Its names can follow its error code, so they are applied at its end.
#[derive(Default)]
struct Scope {
    /// The offset after its last byte.
    stop: u32,
    /// The place of the first error in it, and of the last one that is directly in it.
    first: usize,
    own: Option<usize>,
    names: Refusal,
}

impl Scope {
    fn close(self, errors: &mut [Refusal]) {
        for error in &mut errors[self.first..] {
            error.topic = error.topic.or(self.names.topic);
            error.partition = error.partition.or(self.names.partition);
            error.group = error.group.or(self.names.group);
        }
    }
}

#[cold]
pub(in crate::analysis) fn refusals(
    catalogue: &Catalogue,
    message: &Message<'_>,
    reading: &mut Reading<'_>,
) -> Vec<Refusal> {
    let mut errors = Vec::new();
    // Whether the name of a resource is that of a topic depends on another field, which the summary has read.
    let topics =
        LazyCell::new(|| message.summary.topics.iter().map(|name| &**name).collect::<HashSet<&str>>());
    let mut scopes = vec![Scope { stop: u32::MAX, ..Scope::default() }];
    values(catalogue, message, |value| {
        let (node, field) = (value.node, value.tree.field_of(value.node));
        while let Some(scope) = scopes.pop_if(|scope| scope.stop <= node.start()) {
            scope.close(&mut errors);
        }
        let Some(scope) = scopes.last_mut().filter(|_| reading.has_room()) else { return };
        match (node.kind(), field.entity, field.role) {
            (Kind::Struct, ..) => {
                scopes.push(Scope { stop: node.stop(), first: errors.len(), ..Scope::default() });
            }
            (Kind::Int, ..) if field.meaning.is_some_and(|meaning| meaning.is_error_code()) => {
                scope.own = (value.int() != 0).then_some(errors.len());
                if scope.own.is_some() {
                    reading.push(&mut errors, Refusal { code: value.int() as i16, ..Refusal::default() });
                }
            }
            _ if node.flags().contains(Flags::ELEMENT) => {}
            (Kind::Int, _, Some(Role::Partition)) => scope.names.partition = Some(value.int() as i32),
            (Kind::String, ..) if value.text().is_empty() => {}
            (Kind::String, _, Some(Role::ErrorMessage)) => {
                if let Some(own) = scope.own {
                    errors[own].message = Some(reading.text(value).into());
                }
            }
            (Kind::String, Some(Entity::Other(_)), _) if !topics.contains(&*value.text()) => {}
            (Kind::String, Some(Entity::Topic | Entity::Other(_)), _) => {
                scope.names.topic = Some(reading.topic_named(&value.text()));
            }
            (Kind::Uuid, Some(Entity::TopicId), _) if scope.names.topic.is_none() => {
                scope.names.topic = value.uuid().map(|id| reading.topic_with_id(id));
            }
            (Kind::String, Some(Entity::Group), _) => {
                scope.names.group = Some(reading.group_named(&value.text()));
            }
            _ => {}
        }
    });
    scopes.into_iter().rev().for_each(|scope| scope.close(&mut errors));
    errors
}
