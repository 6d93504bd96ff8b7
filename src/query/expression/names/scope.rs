//! The circumstances in which a name is looked up.

use std::sync::Arc;

use super::{Names, layouts};
use crate::inspect::values::Type;
use crate::protocol::layout::Layout;
use crate::protocol::schema::{Api, Direction};
use crate::query::expression::QueryError;
use crate::query::expression::column::{Column, Definition, Source};
use crate::query::expression::path::Found;
use crate::query::expression::vocabulary::{Property, Traits};

/// What is known about the messages that a column is read from.
#[derive(Clone, Copy)]
pub struct Scope<'c> {
    pub names: Names<'c>,
    pub api: Option<&'c Api>,
    pub direction: Option<Direction>,
    pub half: Option<Direction>,
}

/// The column that is looked for.
#[derive(Clone, Copy)]
pub struct Wanted<'w> {
    /// The whole name as it is written.
    pub name: &'w str,
    pub purpose: Purpose,
    /// Checks that values of a type are of use.
    pub fits: &'w dyn Fn(Type) -> Result<(), QueryError>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// To print, sort or count.
    Print,
    Compare,
    /// To compare with null alone.
    TestForNull,
    /// To compare with the empty string, or with null among other values.
    CompareWithNothing,
}

/// Notes on names and comparisons that may not mean what the user thinks.
#[derive(Default)]
pub struct Notes(Vec<String>);

impl Notes {
    /// Adds a note, unless it is there already.
    pub fn add(&mut self, text: String) {
        if !self.0.contains(&text) {
            self.0.push(text);
        }
    }

    pub fn into_texts(self) -> Vec<String> {
        self.0
    }
}

impl<'c> Scope<'c> {
    /// Whether a property can be meant as a column of the table. A half of an exchange has only the figures of a partition,
    /// such as its offset. Its `error` includes the codes of the topic and of the top level.
    pub(super) fn admits_column(self, property: &Property) -> bool {
        self.half.is_none() || property.traits.contains(Traits::PARTITION_FIGURE)
    }

    pub(super) fn define(self, source: Source, found: &Found, wanted: Wanted<'_>) -> Column {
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
    pub(super) fn layouts(self) -> impl Iterator<Item = &'c Arc<Layout>> {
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
