//! What the user can write instead of a name that is unknown, or has no value.

use super::column::Column;
use super::names::{Names, Scope, layouts};
use super::path::NestedName;
use super::{QueryError, path, vocabulary};
use crate::inspect::paths::{Part, Path};
use crate::protocol::layout::Layout;
use crate::protocol::layout::compiled::{Op, lower_first};
use crate::protocol::schema::Direction;

/// The maximum number of paths or APIs in a tip.
const MAX_EXAMPLES: usize = 3;

impl Scope<'_> {
    /// The end of a sentence with the paths that a name has below the top level of the selected APIs, if it has any.
    pub fn tip_for_nested(self, name: &Part) -> String {
        let prefix = self.half.map_or_else(String::new, |half| format!("{}.", half.word()));
        let nested = NestedName::new(name, false);
        let mut paths = Vec::new();
        for field in self.selected_layouts().flat_map(|layout| nested.in_layout(layout)) {
            let names = Vec::from_iter(field.path.parts.iter().map(|part| lower_first(&part.name)));
            let path = format!("{prefix}{}", names.join("."));
            if field.depth() > 1 && paths.len() < MAX_EXAMPLES && !paths.contains(&path) {
                paths.push(path);
            }
        }
        if paths.is_empty() {
            return String::new();
        }
        format!("; for the nested field, use {}", paths.join(" or "))
    }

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
        paths.truncate(MAX_EXAMPLES);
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
            let nested = NestedName::new(&parts[0], false);
            if !api.is_empty() {
                error.message += &self.names.tip_for_apis(|layout| !nested.in_layout(layout).is_empty());
            }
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
    /// The names of the properties, and of the values in the selected APIs at any depth, with duplicates.
    pub fn of_selected_values(self) -> Vec<&'c str> {
        let fields =
            layouts(self.catalogue, None, self.apis, None).flat_map(|layout| names_of_values(layout));
        let mut names: Vec<&str> = vocabulary::names().collect();
        names.extend(fields);
        names
    }

    /// The end of a sentence that says where a column without values can be found. It can be empty.
    pub fn tip_for_empty(self, column: &Column) -> String {
        let catalogue = self.catalogue;
        if let Some(name) = column.only_at_top_level() {
            let tip = Scope { half: column.half(), ..self.scope() }.tip_for_nested(name);
            if !tip.is_empty() {
                return tip;
            }
        }
        if !self.is_foreign(column) {
            return String::new();
        }
        self.tip_for_apis(|layout| column.is_in_layout(catalogue, layout))
    }

    /// Whether a column is a field that none of the selected APIs has.
    pub fn is_foreign(self, column: &Column) -> bool {
        let mut selected = layouts(self.catalogue, None, self.apis, None);
        !self.apis.is_empty()
            && !column.is_property()
            && !selected.any(|layout| column.is_in_layout(self.catalogue, layout))
    }

    /// The end of a sentence with the APIs that have a field.
    fn tip_for_apis(self, has_it: impl Fn(&Layout) -> bool) -> String {
        let apis = self.catalogue.apis();
        let apis =
            apis.filter(|api| layouts(self.catalogue, Some(api), &[], None).any(|layout| has_it(layout)));
        let names = Vec::from_iter(apis.map(|api| api.name.as_str()));
        match names.len() {
            0 => String::new(),
            1..=MAX_EXAMPLES => format!("; it is a field of {}", names.join(", ")),
            _ => format!("; it is a field of {} and others", names[..MAX_EXAMPLES].join(", ")),
        }
    }
}

/// The names of the fields of a layout, without those that only contain others.
fn names_of_values(layout: &Layout) -> impl Iterator<Item = &str> {
    let steps = layout.bodies.iter().flat_map(|body| layout.all_steps_of(body));
    steps
        .filter(|step| !matches!(layout.value_step(step).op, Op::Struct | Op::Records))
        .map(|step| &*layout.fields[usize::from(step.field)].name)
}
