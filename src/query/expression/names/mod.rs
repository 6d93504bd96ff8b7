//! From a name or a path to its column.
//!
//! | File | Question |
//! |---|---|
//! | `scope` | Which messages is the column read from, and for what? |
//! | `precedence` | Which of its possible meanings does a name have? |
//! | `alias` | Does a name such as `error_code` mean the property or the field? |
//! | `property`, `field` | What is the column of a property, or of a path of fields? |

mod alias;
mod field;
mod precedence;
mod property;
mod scope;

use std::sync::Arc;

pub(super) use self::precedence::direction_named;
pub(super) use self::scope::{Notes, Purpose, Scope, Wanted};
use super::column::Column;
use super::{Query, QueryError, resolve, syntax};
use crate::inspect::values::Type;
use crate::protocol::layout::{Catalogue, Layout};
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
        let mut notes = Notes::default();
        let condition = resolve::resolve(self.with_secrets(false).scope(), syntax::parse(text)?, &mut notes)?;
        Ok(Query::new(text, condition, notes.into_texts()))
    }

    /// Parses a name or a path. Adds notes if it may not mean what the user thinks.
    ///
    /// # Errors
    /// If it is unknown, or has no values of its own.
    pub fn column(self, text: &str, notes: &mut Vec<String>) -> Result<Column, QueryError> {
        let path = syntax::parse_path(text)?;
        let mut own_notes = Notes::default();
        // The end of the path is further along than any name that a message lacks.
        let end = path.place().end;
        let has_values = |value_type: Type| match value_type {
            Type::Container => {
                Err(QueryError::new(format!("{} has fields; name one of them", path.text()), end..end))
            }
            _ => Ok(()),
        };
        let wanted = Wanted { name: text.trim(), purpose: Purpose::Print, fits: &has_values };
        let column = self.scope().column(&path.parts, wanted, &mut own_notes)?;
        notes.extend(own_notes.into_texts());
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

    pub(super) fn scope(self) -> Scope<'c> {
        Scope { names: self, api: None, direction: None, half: None }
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
