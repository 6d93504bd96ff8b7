//! From a name or a path to its column.

use std::cell::RefCell;
use std::sync::Arc;

use super::column::{Column, Definition, Source};
use super::path::{self, FieldPath, Found, InRecords, NestedName};
use super::syntax;
use super::vocabulary::{self, Getter, Level, Need, Origin, Property};
use super::{Query, QueryError, resolve};
use crate::inspect::paths::{Part, Path};
use crate::inspect::values::Type;
use crate::protocol::layout::{Catalogue, Layout, other_names};
use crate::protocol::schema::{Api, Direction};

/// Looks up the names in expressions and columns. Their meaning can depend on what the question is about.
#[derive(Clone, Copy)]
pub struct Names<'c> {
    pub(super) catalogue: &'c Catalogue,
    /// The tables whose rows are asked about.
    tables: &'c [TableNames],
    /// Whether the inputs are log segments, which have no fields outside of batches.
    pub(super) has_only_batches: bool,
    shows_secrets: bool,
    /// The APIs that the filter selects; empty for all.
    pub(super) apis: &'c [i16],
    /// Whether a name without a path is also looked up below the top level.
    finds_nested: bool,
}

/// The names that a table gives to its columns.
#[derive(Clone, Debug)]
pub struct TableNames {
    /// The name of the table.
    pub table: &'static str,
    /// The name of each column, and that of its property.
    pub columns: Vec<(&'static str, &'static str)>,
}

impl<'c> From<&'c Catalogue> for Names<'c> {
    fn from(catalogue: &'c Catalogue) -> Names<'c> {
        Names::new(catalogue)
    }
}

impl<'c> Names<'c> {
    /// For questions about messages.
    pub fn new(catalogue: &'c Catalogue) -> Names<'c> {
        Names {
            catalogue,
            tables: &[],
            has_only_batches: false,
            shows_secrets: false,
            apis: &[],
            finds_nested: true,
        }
    }

    /// The definitions.
    pub fn catalogue(self) -> &'c Catalogue {
        self.catalogue
    }

    /// For the rows of tables. In each, the name of one of its columns means that column.
    #[must_use]
    pub fn in_tables(self, tables: &'c [TableNames]) -> Names<'c> {
        Names { tables, ..self }
    }

    pub(super) fn are_of_rows(self) -> bool {
        !self.tables.is_empty()
    }

    /// The columns of the first table.
    fn columns(self) -> impl Iterator<Item = &'c (&'static str, &'static str)> {
        self.tables.first().into_iter().flat_map(|table| &table.columns)
    }

    /// For log segments, in which the fields of batches need no path.
    #[must_use]
    pub fn in_segments(self, has_only_batches: bool) -> Names<'c> {
        Names { has_only_batches, ..self }
    }

    /// For messages of these APIs, or of all if there are none. Aliases, nested names and tips then follow their fields.
    #[must_use]
    pub fn in_apis(self, apis: &'c [i16]) -> Names<'c> {
        Names { apis, ..self }
    }

    pub(super) fn without_nested(self) -> Names<'c> {
        Names { finds_nested: false, ..self }
    }

    /// Lets columns print secrets. Expressions never compare them.
    #[must_use]
    pub fn with_secrets(self, shows_secrets: bool) -> Names<'c> {
        Names { shows_secrets, ..self }
    }

    /// Parses an expression.
    ///
    /// # Errors
    /// If the syntax is wrong, a field is unknown, or a value does not have the type of its field.
    pub fn query(self, text: &str) -> Result<Query, QueryError> {
        if self.tables.len() > 1 {
            let reading = |table: &'c TableNames| {
                Ok((table.table, self.in_tables(std::slice::from_ref(table)).query(text)?))
            };
            return self.tables.iter().map(reading).collect::<Result<_, _>>().map(Query::any_of);
        }
        let notes = RefCell::default();
        let condition = resolve::resolve(self.with_secrets(false).scope(&notes), syntax::parse(text)?)?;
        Ok(Query::new(text, condition, notes.into_inner()))
    }

    /// Parses a name or a path. Adds notes if it may not mean what the user thinks.
    ///
    /// # Errors
    /// If it is unknown, or has no values of its own.
    pub fn column(self, text: &str, notes: &mut Vec<String>) -> Result<Column, QueryError> {
        let path = syntax::parse_path(text)?;
        let own_notes = RefCell::default();
        // The end of the path is further along than any name that a message lacks.
        let end = path.place().end;
        let has_values = |value_type: Type| match value_type {
            Type::Container => {
                Err(QueryError::new(format!("{} has fields; name one of them", path.text()), end..end))
            }
            _ => Ok(()),
        };
        let wanted = Wanted { name: text.trim(), purpose: Purpose::Print, fits: &has_values };
        let column = self.scope(&own_notes).column(&path.parts, wanted)?;
        notes.append(&mut own_notes.into_inner());
        Ok(column)
    }

    /// The names of the fields of all messages at any depth, with duplicates, for suggestions.
    pub fn of_all_fields(self) -> impl Iterator<Item = &'c str> {
        layouts(self.catalogue, None, &[], None).flat_map(|layout| &layout.fields).map(|field| &*field.name)
    }

    /// Whether the selected APIs have no records, but a field that is spelled exactly like this.
    pub(crate) fn has_field_without_records(self, name: &str) -> bool {
        let selected = || layouts(self.catalogue, None, self.apis, None);
        !selected().any(|layout| layout.has_records)
            && selected().any(|layout| layout.fields.iter().any(|field| *field.name == *name))
    }

    pub(super) fn scope(self, notes: &'c RefCell<Vec<String>>) -> Scope<'c> {
        Scope { names: self, api: None, direction: None, half: None, notes }
    }
}

/// What is known about the messages that a column is read from.
#[derive(Clone, Copy)]
pub(super) struct Scope<'c> {
    pub names: Names<'c>,
    pub api: Option<&'c Api>,
    pub direction: Option<Direction>,
    pub half: Option<Direction>,
    pub notes: &'c RefCell<Vec<String>>,
}

/// The column that is looked for.
#[derive(Clone, Copy)]
pub(super) struct Wanted<'w> {
    /// The whole name as it is written.
    pub name: &'w str,
    pub purpose: Purpose,
    /// Checks that values of a type are of use.
    pub fits: &'w dyn Fn(Type) -> Result<(), QueryError>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// To print, sort or count.
    Print,
    Compare,
    /// To compare with null alone.
    TestForNull,
    /// To compare with the empty string, or with null among other values.
    CompareWithNothing,
}

impl<'c> Scope<'c> {
    pub fn note(self, text: String) {
        let mut notes = self.notes.borrow_mut();
        if !notes.contains(&text) {
            notes.push(text);
        }
    }

    /// The columns of the table that a name can stand for. A half of an exchange has only the figures of a partition, such
    /// as its offset. Its `error` includes the codes of the topic and of the top level.
    fn table_columns(self) -> impl Iterator<Item = &'c (&'static str, &'static str)> {
        let is_figure = |property: &str| {
            property.starts_with("partition.")
                && !["topic", "index", "error"].iter().any(|word| property.contains(word))
        };
        self.names.columns().filter(move |(_, property)| self.half.is_none() || is_figure(property))
    }

    /// Resolves a path, which must not be empty.
    pub fn column(self, parts: &[Part], wanted: Wanted<'_>) -> Result<Column, QueryError> {
        let first = &parts[0];
        if let (Some(half), None, None, 2..) = (direction_named(first), first.index, self.half, parts.len()) {
            return Scope { direction: Some(half), half: Some(half), ..self }.column(&parts[1..], wanted);
        }
        let of_table = self.table_columns().find(|(name, _)| first.is(name) && first.index.is_none());
        if let Some(property) = of_table.and_then(|(_, name)| Property::named(name))
            && (parts.len() == 1 || property.takes_path())
        {
            return self.property(property, parts, 1, wanted);
        }
        if let Some((property, rest)) = Property::find(parts, |property| property.names) {
            // Only the field can be null or empty, which is how a message says that it has no name.
            let is_about_field = matches!(wanted.purpose, Purpose::TestForNull | Purpose::CompareWithNothing);
            if !(is_about_field && first.is("topics")) {
                return self.property(property, parts, parts.len() - rest.len(), wanted);
            }
        }
        if first.name == "kafka" && parts.len() > 1 {
            let column = self.column(&parts[1..], wanted)?;
            if Property::find(&parts[1..], |property| property.names).is_none() {
                let own = Path { parts: parts[1..].to_vec() }.text();
                let meaning = column
                    .property()
                    .map_or_else(|| format!("the field {own}"), |found| found.name().to_owned());
                self.note(format!(
                    "kafka.{own} is read as {meaning}; Wireshark can use the name for other fields too, and select more \
                     messages"
                ));
            }
            return Ok(column);
        }
        if let Some(error) = unknown_member(parts) {
            return Err(error);
        }
        match Property::find(parts, |property| property.unless_field) {
            Some((property, _)) => self.field_or_property(property, parts, wanted),
            None => self.field(parts, wanted),
        }
    }

    /// Resolves a name that stands for a property unless a selected API has it as a top-level field.
    fn field_or_property(
        self,
        property: &'static Property,
        parts: &[Part],
        wanted: Wanted<'_>,
    ) -> Result<Column, QueryError> {
        let meant = self.property(property, parts, 1, wanted);
        if self.names.has_only_batches {
            return meant;
        }
        let name = &parts[0].name;
        let other = property.name();
        let has_field = |scope: Scope<'_>| {
            scope
                .selected_layouts()
                .any(|layout| path::check(self.names.catalogue, layout, &parts[..1], false).is_ok())
        };
        if !has_field(self) {
            let apis = self.api.map_or(self.names.apis, |api| std::slice::from_ref(&api.key));
            if property.origin == Origin::Records && self.names.in_apis(apis).has_field_without_records(name)
            {
                return self.field(parts, wanted);
            }
            return self.explained_alias(&parts[0], meant, || has_field(self.in_all_apis()));
        }
        match (Scope { names: self.names.without_nested(), ..self }.field(parts, wanted), meant) {
            (Ok(written), Ok(_)) => {
                // Who names the API knows its fields, but error codes are at several levels.
                if !self.selects_apis() || other == "error" {
                    let about = property.wider_meaning();
                    self.note(format!(
                        "{name} is only the top-level field of that name; use {other} for {about}"
                    ));
                }
                Ok(written)
            }
            // A host name is no address, and most messages have it in an array.
            (Ok(_), Err(_)) if other == "address" => self.field(parts, wanted),
            (Err(_), Ok(meant)) => {
                self.note(format!("{name} is read as {other}"));
                Ok(meant)
            }
            (Err(QueryError { unknown: Some(_), .. }), meant) => meant,
            (written, Err(_)) => written,
        }
    }

    /// Says what an alias stands for, if a field may have been meant.
    fn explained_alias(
        self,
        alias: &Part,
        meant: Result<Column, QueryError>,
        is_field_elsewhere: impl FnOnce() -> bool,
    ) -> Result<Column, QueryError> {
        let column = meant.map_err(|mut error| {
            if self.selects_apis() {
                error.message += &self.tip_for_nested(alias);
            }
            error
        })?;
        let is_possible =
            self.selected_layouts().any(|layout| column.is_in_layout(self.names.catalogue, layout));
        if let Some(property) = column.property()
            && (!is_possible || is_field_elsewhere())
        {
            self.note(format!("{} is read as {}{}", alias.name, property.name(), self.tip_for_nested(alias)));
        }
        Ok(column)
    }

    fn selects_apis(self) -> bool {
        self.api.is_some() || !self.names.apis.is_empty()
    }

    fn in_all_apis(self) -> Scope<'c> {
        Scope { names: self.names.in_apis(&[]), api: None, direction: None, ..self }
    }

    /// The column of a property that the first `count` parts name.
    fn property(
        self,
        property: &'static Property,
        parts: &[Part],
        count: usize,
        wanted: Wanted<'_>,
    ) -> Result<Column, QueryError> {
        let last = &parts[count - 1];
        let rest = &parts[count..];
        let place = parts[0].place.start..last.place.end;
        let is_in_table = self.table_columns().any(|(_, name)| *name == property.name());
        let is_printed = wanted.purpose == Purpose::Print;
        let value_type = match (property.getter, rest) {
            (Getter::Field(name), _) => return self.field(&[Part::new(name, None, place)], wanted),
            _ if property.needs == Need::TableOfRecords && !is_in_table => {
                let message =
                    format!("{} is only known in list --records and export --tables records", wanted.name);
                return Err(QueryError::new(message, place));
            }
            (Getter::Text, _) if is_printed => {
                return Err(QueryError::new("text stands for all values, and can only be compared", place));
            }
            (Getter::Headers, []) if !is_printed => {
                let message = "expected the name of a header, such as record.headers.traceparent";
                return Err(QueryError::new(message, place.end..place.end));
            }
            (Getter::Headers, [name]) if name.index.is_some() => return Err(no_array(name)),
            (Getter::Headers, [_, .., field]) => return Err(no_fields(last, field)),
            (Getter::Content(_) | Getter::Json(_), [_, ..]) => Type::Any,
            _ => property.value_type,
        };
        (wanted.fits)(value_type)?;
        if let (Some(only), Some(direction)) = (property.only, self.direction)
            && only != direction
            && wanted.purpose != Purpose::TestForNull
        {
            let name = property.name();
            let only = only.word();
            self.note(format!("only {only}s have {name}; for that of the {only}, use {only}.{name}"));
        }
        if property.name() == "size"
            && self.half.is_none()
            && let Some((own, _)) = self
                .names
                .columns()
                .find(|(_, name)| matches!(*name, "partition.record_bytes" | "record.value_size"))
        {
            self.note(format!("size is that of the whole message; for the row's own size, use {own}"));
        }
        let has_several_in_record = match property.getter {
            Getter::Several(level, _) => level == Level::Message || property.zero_is_none,
            _ => matches!(property.getter, Getter::Headers) && rest.is_empty(),
        };
        let has_several = has_several_in_record || property.level() > Level::Message;
        let found =
            Found { value_type, has_several, has_several_in_row: has_several_in_record, in_records: None };
        Ok(self.define(Source::Property(property, rest.to_vec()), &found, wanted))
    }

    /// The column of a path of fields. Some message must have it, with a type that fits.
    fn field(self, parts: &[Part], wanted: Wanted<'_>) -> Result<Column, QueryError> {
        let is_whole = wanted.purpose == Purpose::TestForNull;
        let checked = |found: Result<Found, QueryError>| {
            found.and_then(|found| (wanted.fits)(found.value_type).map(|()| found))
        };
        let in_batch = if self.names.has_only_batches { Found::in_records(parts).ok() } else { None };
        let attempt =
            |layout: &Arc<Layout>| checked(path::check(self.names.catalogue, layout, parts, is_whole));
        // `topics` has a look-up of its own.
        let is_name = parts.len() == 1 && !parts[0].is(other_names::TOPICS);
        let mut nested = (is_name && self.names.finds_nested && !self.names.has_only_batches)
            .then(|| NestedName::new(&parts[0], is_whole));
        let mut found = match in_batch {
            Some(found) => checked(Ok(found))?,
            None => match QueryError::first_success(self.layouts().map(attempt)) {
                Some(Ok(found)) => found,
                _ if InRecords::begins(parts) => checked(Found::in_records(parts))?,
                Some(Err(error)) => {
                    match nested.as_mut().and_then(|nested| self.nested_field(nested, is_whole, wanted)) {
                        Some(found) => found?,
                        None => {
                            let of_selected = QueryError::first_success(self.selected_layouts().map(attempt));
                            return Err(
                                self.with_advice(of_selected.and_then(Result::err).unwrap_or(error), parts)
                            );
                        }
                    }
                }
                None => return Err(QueryError::new("there is no such message", 0..0)),
            },
        };
        // Whether JSON has an array must not depend on the message.
        if wanted.purpose == Purpose::Print && !found.has_several {
            let mut others = self
                .layouts()
                .filter_map(|layout| path::check(self.names.catalogue, layout, parts, false).ok());
            found.has_several = others.any(|other| other.has_several);
        }
        let (inner, in_records) = found.in_records.take().unzip();
        let outer = parts[..parts.len() - inner.unwrap_or(0)].to_vec();
        Ok(self.define(
            Source::Field(FieldPath { parts: outer, in_records, is_whole, nested: nested.map(Arc::new) }),
            &found,
            wanted,
        ))
    }

    /// What a name leads to below the top level. `None` if no selected message has it there.
    fn nested_field(
        self,
        nested: &mut NestedName,
        is_whole: bool,
        wanted: Wanted<'_>,
    ) -> Option<Result<Found, QueryError>> {
        nested.is_only_nested = true;
        let mut attempts = Vec::new();
        for layout in self.selected_layouts() {
            for field in nested.in_layout(layout).iter().take_while(|field| field.depth() > 1) {
                let found = path::check(self.names.catalogue, layout, &field.path.parts, is_whole);
                attempts.push(found.and_then(|found| (wanted.fits)(found.value_type).map(|()| found)));
            }
        }
        let has_several_in_row = attempts.iter().flatten().all(|found| found.has_several_in_row);
        let first = QueryError::first_success(attempts.into_iter())?;
        Some(first.map(|found| Found { has_several: true, has_several_in_row, ..found }))
    }

    fn define(self, source: Source, found: &Found, wanted: Wanted<'_>) -> Column {
        Column::new(Definition {
            name: wanted.name.to_owned(),
            source,
            half: self.half,
            only: None,
            value_type: found.value_type,
            has_several: found.has_several,
            has_several_in_record: found.has_several_in_row,
            keeps_zero: matches!(wanted.purpose, Purpose::Compare | Purpose::CompareWithNothing),
            shows_secrets: self.names.shows_secrets,
            is_of_rows: self.names.are_of_rows(),
            lenders: Vec::new(),
            observed: Default::default(),
        })
    }

    /// The layouts of the messages in the scope, newest versions first.
    fn layouts(self) -> impl Iterator<Item = &'c Arc<Layout>> {
        layouts(self.names.catalogue, self.api, &[], self.direction)
    }

    /// Those among them whose APIs the filter selects.
    pub fn selected_layouts(self) -> impl Iterator<Item = &'c Arc<Layout>> {
        layouts(
            self.names.catalogue,
            self.api,
            if self.api.is_some() { &[] } else { self.names.apis },
            self.direction,
        )
    }
}

/// The layouts of the messages of an API and a direction, or of all. The newest versions are first.
pub(super) fn layouts<'c>(
    catalogue: &'c Catalogue,
    api: Option<&'c Api>,
    among: &'c [i16],
    direction: Option<Direction>,
) -> impl Iterator<Item = &'c Arc<Layout>> {
    let apis = catalogue.apis().filter(move |one| api.is_none_or(|wanted| wanted.key == one.key));
    let apis = apis.filter(move |one| among.is_empty() || among.contains(&one.key));
    let directions = [Direction::Request, Direction::Response].into_iter();
    let directions = directions.filter(move |one| direction.is_none_or(|wanted| wanted == *one));
    apis.flat_map(move |api| {
        directions.clone().flat_map(move |direction| {
            let versions = api.versions.iter().rev();
            versions.filter_map(move |version| catalogue.body_layout(direction, api.key, version))
        })
    })
}

/// The direction that a part of a path names.
pub(super) fn direction_named(part: &Part) -> Option<Direction> {
    [Direction::Request, Direction::Response].into_iter().find(|direction| part.is(direction.word()))
}

/// The error for a path that begins with `record` or `batch`, and is no property. No message has such fields.
fn unknown_member(parts: &[Part]) -> Option<QueryError> {
    let (kind, plural, example) = [("record", "records", "value"), ("batch", "batches", "compression")]
        .into_iter()
        .find(|(kind, ..)| parts[0].is(kind))?;
    let Some(member) = parts.get(1) else {
        let message = format!("{plural} have several parts; name one of them, such as {kind}.{example}");
        return Some(QueryError::new(message, parts[0].place.clone()));
    };
    if let Some(indexed) = parts[..2].iter().find(|part| part.index.is_some()) {
        return Some(no_array(indexed));
    }
    let known =
        Vec::from_iter(vocabulary::names().filter_map(|name| name.strip_prefix(kind)?.strip_prefix('.')));
    if known.iter().any(|name| member.is(name)) {
        return Some(no_fields(member, &parts[parts.len() - 1]));
    }
    let message = format!("{plural} have no field {}", member.name);
    Some(QueryError::unknown(message, member, known.into_iter().map(str::to_owned).collect()))
}

fn no_array(part: &Part) -> QueryError {
    QueryError::new(format!("{} is not an array", part.name), part.place.clone())
}

fn no_fields(part: &Part, field: &Part) -> QueryError {
    QueryError::new(format!("{} has no fields", part.name), field.place.clone())
}
