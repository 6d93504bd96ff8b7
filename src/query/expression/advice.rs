//! What the user can write instead of an unknown name.

use super::names::{Names, Scope, layouts};
use super::path::NestedName;
use super::{QueryError, path, vocabulary};
use crate::inspect::paths::{Part, Path};
use crate::protocol::layout::Layout;
use crate::protocol::layout::compiled::Op;
use crate::protocol::schema::Direction;

impl Scope<'_> {
    /// Adds to the error for an unknown field what the user can write instead.
    pub fn with_advice(self, mut error: QueryError, parts: &[Part]) -> QueryError {
        let Some((name, known)) = &mut error.unknown else { return error };
        let path = Path { parts: parts.to_vec() };
        let catalogue = self.names.catalogue;
        if let Some(other) = instead(&path.text()) {
            return QueryError::new(format!("unknown field {}; use {other}", path.text()), path.place());
        }
        let apis = Vec::from_iter(self.names.apis.iter().map(|key| catalogue.api_name(*key))).join(" or ");
        let api = self.api.map_or(apis, |api| api.name.clone());
        let api = if api.is_empty() { api } else { format!("{api} ") };
        if !api.is_empty() || self.direction.is_some() {
            let messages = self.direction.map_or("message", Direction::word);
            error.message.push_str(&format!(" in {api}{messages}s"));
        }
        let prefix = self.half.map_or_else(String::new, |half| format!("{}.", half.word()));
        let mut paths = Vec::new();
        if *name == parts[0].name {
            self.selected_layouts()
                .for_each(|layout| path::paths_to(catalogue, layout, &parts[0], &mut paths));
        }
        // Paths that work in every API are the best.
        paths.sort_by_key(|path| !path.starts_with("topics."));
        paths.truncate(3);
        let rest = String::from_iter(parts[1..].iter().map(|part| format!(".{}", part.name)));
        let mut paths = Vec::from_iter(paths.iter().map(|path| format!("{prefix}{path}{rest}")));
        if let Some(other) = self.direction.map(Direction::other) {
            let mut layouts = Scope { direction: Some(other), ..self }.selected_layouts();
            let is_nested =
                |layout| parts.len() == 1 && !NestedName::new(&parts[0], false).in_layout(layout).is_empty();
            if paths.is_empty()
                && layouts
                    .any(|layout| path::check(catalogue, layout, parts, false).is_ok() || is_nested(layout))
            {
                paths.push(format!("{}.{}", other.word(), path.text()));
            }
        }
        if !paths.is_empty() {
            return QueryError::new(
                format!("{}; did you mean {}?", error.message, paths.join(" or ")),
                error.place,
            );
        }
        if *name == parts[0].name && parts.len() == 1 {
            error.is_lone_field = !self.names.has_only_batches;
            known.extend(vocabulary::names().map(str::to_owned));
            known.extend(
                self.selected_layouts().flat_map(|layout| names_of_values(layout)).map(str::to_owned),
            );
        }
        error
    }
}

/// What to use instead of a name of Wireshark that has no exact equivalent.
fn instead(name: &str) -> Option<&'static str> {
    Some(match name {
        "tcp.stream" => "connection, which has the numbers of kdissect list",
        "frame.time_relative" => "elapsed, which starts at the first message",
        "frame.len" | "tcp.len" => "size, which is the message size",
        "kafka" => "no expression, since all messages are Kafka's",
        _ => return None,
    })
}

impl<'c> Names<'c> {
    /// The names of the values in the requests or the responses of the selected APIs, at any depth and with duplicates.
    pub fn of_selected_fields(self, direction: Direction) -> impl Iterator<Item = &'c str> {
        layouts(self.catalogue, None, self.apis, Some(direction)).flat_map(|layout| names_of_values(layout))
    }
}

/// The names of the fields of a layout, without those that only contain others.
fn names_of_values(layout: &Layout) -> impl Iterator<Item = &str> {
    let steps = layout.bodies.iter().flat_map(|body| layout.all_steps_of(body));
    steps
        .filter(|step| !matches!(layout.value_step(step).op, Op::Struct | Op::Records))
        .map(|step| &*layout.fields[usize::from(step.field)].name)
}
