//! Looks up a path in the definitions, for its type and to tell a wrong name from a message that lacks the field.

use super::super::QueryError;
use super::InRecords;
use crate::inspect::paths::{Part, is_index, is_list_of_partitions};
use crate::inspect::values::{Type, Unit};
use crate::protocol::decode::payload;
use crate::protocol::layout::compiled::{Body, Entity, Op, Step, lower_first};
use crate::protocol::layout::{Catalogue, Field, Layout, other_names};
use crate::protocol::schema::{Direction, Format};

/// What a path leads to.
pub(in super::super) struct Found {
    pub value_type: Type,
    /// Whether a message can have several values for it.
    pub has_several: bool,
    /// The same for one of its partitions or records.
    pub has_several_in_row: bool,
    /// The number of names at the end of the path that are within record batches, and what they lead to.
    pub in_records: Option<(usize, InRecords)>,
}

impl Found {
    fn single(value_type: Type) -> Found {
        Found { value_type, has_several: false, has_several_in_row: false, in_records: None }
    }

    /// The rest of a path after a field with batches.
    pub fn in_records(parts: &[Part]) -> Result<Found, QueryError> {
        let in_records = InRecords::parse(parts)?;
        Ok(Found {
            value_type: in_records.value_type,
            has_several: true,
            has_several_in_row: in_records.has_several_in_record(),
            in_records: Some((parts.len(), in_records)),
        })
    }
}

/// Finds what a path leads to in the layout of a message. `is_whole` is whether an array at its end stands for itself.
///
/// # Errors
/// If the layout has no such field. The error has the place in the path.
pub(in super::super) fn check(
    catalogue: &Catalogue,
    layout: &Layout,
    parts: &[Part],
    is_whole: bool,
) -> Result<Found, QueryError> {
    let lookup = Lookup { catalogue, layout, is_whole };
    let body = &layout.bodies[0];
    let first = &parts[0];
    if first.is(other_names::TOPICS)
        && !lookup.steps(body).any(|step| first.is(&lookup.field(step).name))
        && let Some(result) = lookup.topics_below(body, parts)
    {
        return result;
    }
    lookup.below(body, parts)
}

/// Adds the paths to the fields called `name` below the top level of a layout. They have the names that work in every API.
pub(in super::super) fn paths_to(
    catalogue: &Catalogue,
    layout: &Layout,
    name: &Part,
    paths: &mut Vec<String>,
) {
    Lookup { catalogue, layout, is_whole: false }.paths_below(&layout.bodies[0], "", name, paths);
}

/// Looks up paths in one layout. The definitions and the path limit the depth of the recursions.
#[derive(Clone, Copy)]
struct Lookup<'l> {
    catalogue: &'l Catalogue,
    layout: &'l Layout,
    is_whole: bool,
}

impl<'l> Lookup<'l> {
    fn below(self, body: &Body, parts: &[Part]) -> Result<Found, QueryError> {
        let part = &parts[0];
        if let Some(step) = self.steps(body).find(|step| part.is(&self.field(step).name)) {
            return self.named(step, parts, false);
        }
        let with_other_name = self.steps(body).filter(|step| part.is_alias_of(self.field(step)));
        if let Some(step) = with_other_name.min_by_key(|step| step.op == Op::Uuid) {
            return self.named(step, parts, true);
        }
        let is_nested = !std::ptr::eq(body, &self.layout.bodies[0]);
        let is_partition = is_nested && self.steps(body).any(|step| is_index(self.field(step)));
        if part.is(other_names::PARTITIONS) && is_partition && parts.len() > 1 {
            return self.below(body, &parts[1..]);
        }
        let mut known = Vec::new();
        for field in self.steps(body).map(|step| self.field(step)) {
            known.push(field.name.to_string());
            known.extend(field.other_names.iter().map(|name| name.to_string()));
        }
        Err(unknown(part, known))
    }

    /// Follows a path whose first part names the field of a step.
    fn named(self, step: &Step, parts: &[Part], is_other_name: bool) -> Result<Found, QueryError> {
        let part = &parts[0];
        let rest = &parts[1..];
        let field = self.field(step);
        if part.index.is_some() && step.op != Op::Array {
            return Err(QueryError::new(format!("{} is not an array", part.name), part.place.clone()));
        }
        if self.is_whole && rest.is_empty() && part.index.is_none() {
            return Ok(Found::single(Type::of(field, step.op)));
        }
        let value = self.layout.value_step(step);
        let found = match (value.op, rest, field.format) {
            (_, [], _) if is_other_name && field.entity == Some(Entity::TopicId) => {
                Found::single(Type::Topic)
            }
            (op, [], _) => Found::single(Type::of(field, op)),
            (Op::Struct, ..) => self.below(&self.layout.bodies[usize::from(value.target)], rest)?,
            (Op::Records, ..) => Found::in_records(rest)?,
            (Op::Bytes, _, Some(format)) => self.embedded(format, rest)?,
            (op, [index], _) if index.is(other_names::INDEX) && is_list_of_partitions(field) => {
                Found::single(Type::of(field, op))
            }
            // The number of a partition has nearly the name of their array.
            _ if part.is("partition") => return Err(unknown(part, vec![other_names::PARTITIONS.to_owned()])),
            _ => return Err(unknown(&rest[0], Vec::new())),
        };
        let has_elements = step.op == Op::Array && part.index.is_none();
        // A row is in one element of the arrays of topics and partitions.
        let is_around_rows = value.op == Op::Struct && !field.other_names.is_empty();
        Ok(Found {
            has_several: found.has_several || has_elements,
            has_several_in_row: found.has_several_in_row || has_elements && !is_around_rows,
            ..found
        })
    }

    /// Follows a path from each array of topics, at any depth. `None` if there is none.
    fn topics_below(self, body: &Body, parts: &[Part]) -> Option<Result<Found, QueryError>> {
        QueryError::first_success(self.steps(body).filter_map(|step| {
            if parts[0].is_alias_of(self.field(step)) {
                return Some(self.named(step, parts, true));
            }
            if let Some(inner) = self.structure(step) {
                return self.topics_below(inner, parts);
            }
            let embedded = self.embedded_layouts(self.field(step).format?);
            QueryError::first_success(
                embedded.filter_map(|inner| inner.topics_below(&inner.layout.bodies[0], parts)),
            )
        }))
    }

    /// Follows a path in embedded data.
    fn embedded(self, format: &'l Format, parts: &[Part]) -> Result<Found, QueryError> {
        let last = &parts[parts.len() - 1];
        let in_layout = |inner: Lookup<'l>| inner.below(&inner.layout.bodies[0], parts);
        let found = match format {
            Format::Metrics => {
                let message = "client metrics cannot be selected by a field path; search them with --grep";
                return Err(QueryError::new(message, parts[0].place.clone()));
            }
            Format::SaslToken => {
                let names = || payload::sasl_fields().iter().map(|field| &*field.name);
                return match parts {
                    [token] | [token, _] if !token.is("token") => {
                        Err(unknown(token, vec!["token".to_owned()]))
                    }
                    [_] | [_, _] if names().any(|name| last.is(name)) => Ok(Found::single(Type::String)),
                    _ => Err(unknown(last, names().map(|name| name.replace('-', "_")).collect())),
                };
            }
            Format::Request | Format::Response => {
                let direction =
                    if *format == Format::Request { Direction::Request } else { Direction::Response };
                let bodies = self.catalogue.apis().flat_map(|api| {
                    let versions = api.versions.iter().rev();
                    versions
                        .filter_map(move |version| self.catalogue.body_layout(direction, api.key, version))
                });
                let headers = self.versions_of(direction.header_name());
                let layouts = headers.chain(bodies.map(|layout| Lookup { layout, ..self }));
                QueryError::first_success(layouts.map(in_layout))
            }
            _ if matches!(parts, [version] if version.is("version")) => {
                return Ok(Found::single(Type::Integer(Unit::Plain, None)));
            }
            _ => QueryError::first_success(self.embedded_layouts(format).map(in_layout)),
        };
        found.unwrap_or_else(|| Err(unknown(&parts[0], Vec::new())))
    }

    fn paths_below(self, body: &Body, before: &str, name: &Part, paths: &mut Vec<String>) {
        for step in self.steps(body) {
            let field = self.field(step);
            let is_of_topics = before.is_empty() || before == "topics.";
            let common = field.other_names.iter().find(|_| step.op == Op::Array && is_of_topics);
            let own = format!(
                "{before}{}",
                common.map_or_else(|| lower_first(&field.name), |name| name.to_string())
            );
            if name.is(&field.name) && !before.is_empty() && !paths.contains(&own) {
                paths.push(own.clone());
            }
            if let Some(inner) = self.structure(step) {
                self.paths_below(inner, &format!("{own}."), name, paths);
            }
            for inner in field.format.into_iter().flat_map(|format| self.embedded_layouts(format)) {
                inner.paths_below(&inner.layout.bodies[0], &format!("{own}."), name, paths);
            }
            let in_batch = || InRecords::parse(&[Part { index: None, ..name.clone() }]).is_ok();
            let own = format!("{own}.{}", name.name);
            if step.op == Op::Records && in_batch() && !paths.contains(&own) {
                paths.push(own);
            }
        }
    }

    fn embedded_layouts(self, format: &'l Format) -> impl Iterator<Item = Lookup<'l>> {
        payload::definitions(format).into_iter().flat_map(move |name| self.versions_of(name))
    }

    /// All versions of a definition, the newest first.
    fn versions_of(self, name: &'l str) -> impl Iterator<Item = Lookup<'l>> {
        let versions = self.catalogue.versions(name).iter().rev();
        versions
            .filter_map(move |version| Some(Lookup { layout: self.catalogue.layout(name, version)?, ..self }))
    }

    fn steps(self, body: &Body) -> impl Iterator<Item = &'l Step> + use<'l> {
        self.layout.all_steps_of(body)
    }

    fn field(self, step: &Step) -> &'l Field {
        &self.layout.fields[usize::from(step.field)]
    }

    fn structure(self, step: &Step) -> Option<&'l Body> {
        let value = self.layout.value_step(step);
        (value.op == Op::Struct).then(|| &self.layout.bodies[usize::from(value.target)])
    }
}

fn unknown(part: &Part, known: Vec<String>) -> QueryError {
    QueryError::unknown(format!("unknown field {}", part.name), part, known)
}
