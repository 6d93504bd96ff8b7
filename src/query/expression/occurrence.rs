//! Which messages can have a column, according to the definitions.

use super::column::{Column, Source};
use super::names::{Names, layouts};
use super::path;
use super::vocabulary::Origin;
use crate::inspect::paths::Part;
use crate::protocol::layout::{Catalogue, Layout};
use crate::protocol::schema::{Direction, MessageKind, Role};

impl Column {
    /// The column of a name of the vocabulary.
    ///
    /// # Panics
    /// If the vocabulary lacks the name.
    pub fn of_property(name: &'static str, catalogue: &Catalogue) -> Column {
        Names::new(catalogue).column(name, &mut Vec::new()).expect("the vocabulary has the name")
    }

    /// The direction that has it in an API, unless both or none have.
    pub(crate) fn only_half(&self, catalogue: &Catalogue, api: i16) -> Option<Direction> {
        match [Direction::Request, Direction::Response].map(|half| self.occurs_in(catalogue, api, half)) {
            [true, false] => Some(Direction::Request),
            [false, true] => Some(Direction::Response),
            _ => None,
        }
    }

    /// Whether the requests or the responses of an API have it in some version. A prefix such as `request.` is ignored.
    pub(crate) fn occurs_in(&self, catalogue: &Catalogue, api: i16, direction: Direction) -> bool {
        match self.property() {
            Some(property) if property.origin == Origin::AnyMessage => {
                property.only.is_none_or(|only| only == direction)
            }
            _ => layouts(catalogue, None, &[api], Some(direction))
                .any(|layout| self.is_in_layout(catalogue, layout)),
        }
    }

    pub(super) fn is_in_layout(&self, catalogue: &Catalogue, layout: &Layout) -> bool {
        let has_role = |role| layout.fields.iter().any(|field| field.role == Some(role));
        match self.source() {
            Source::Property(property, _) => match property.origin {
                Origin::AnyMessage => true,
                Origin::Records => layout.has_records,
                Origin::ErrorCodes => layout.fields.iter().any(|field| field.is_error_code()),
                Origin::Field(role) => has_role(role),
                Origin::Offsets => {
                    has_role(Role::Offset) || layout.has_records && layout.kind == MessageKind::Response
                }
            },
            Source::Field(field) if field.in_records.is_some() => layout.has_records,
            Source::Field(field) => {
                path::check(catalogue, layout, &field.parts, field.is_whole).is_ok()
                    || field.nested.as_ref().is_some_and(|nested| !nested.in_layout(layout).is_empty())
            }
        }
    }

    /// Whether it is a property of records, or a figure about them.
    pub(crate) fn is_about_records(&self) -> bool {
        self.property().is_some_and(|property| property.origin == Origin::Records)
    }

    /// Whether it is a property that has a value only where something has failed.
    pub(crate) fn is_about_errors(&self) -> bool {
        self.property().is_some_and(|property| property.origin == Origin::ErrorCodes || property.zero_is_none)
    }

    /// Whether it is a property that any message can have.
    pub(crate) fn is_general(&self) -> bool {
        self.property().is_some_and(|property| property.origin == Origin::AnyMessage)
    }

    /// Whether it is the name of a field that no message has at its top level.
    pub fn is_only_nested(&self) -> bool {
        self.nested().is_some_and(|nested| nested.is_only_nested)
    }

    /// Its name, if that stands for a top-level field and is not looked up below.
    pub(super) fn only_at_top_level(&self) -> Option<&Part> {
        let Source::Field(field) = self.source() else { return None };
        let [name] = &field.parts[..] else { return None };
        (field.nested.is_none() && field.in_records.is_none()).then_some(name)
    }
}
