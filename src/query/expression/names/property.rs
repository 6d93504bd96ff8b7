//! The columns of properties.

use super::{Notes, Purpose, Scope, Wanted};
use crate::inspect::paths::Part;
use crate::inspect::values::Type;
use crate::query::expression::QueryError;
use crate::query::expression::column::{Column, Source};
use crate::query::expression::path::Found;
use crate::query::expression::vocabulary::{Getter, Level, Need, Property, Traits};

impl Scope<'_> {
    /// The column of a property that the first `count` parts name.
    pub(super) fn property(
        self,
        property: &'static Property,
        parts: &[Part],
        count: usize,
        wanted: Wanted<'_>,
        notes: &mut Notes,
    ) -> Result<Column, QueryError> {
        let last = &parts[count - 1];
        let rest = &parts[count..];
        let place = parts[0].place.start..last.place.end;
        let is_in_table =
            self.admits_column(property) && self.names.columns().any(|(_, name)| *name == property.name());
        let is_printed = wanted.purpose == Purpose::Print;
        let value_type = match (property.getter, rest) {
            (Getter::Field(name), _) => return self.field(&[Part::new(name, None, place)], wanted),
            _ if property.needs == Need::TableOfRecords && !is_in_table => {
                let message =
                    format!("{} is only known in list --records and export --tables records", wanted.name);
                return Err(QueryError::new(message, place));
            }
            (Getter::Text, _) if is_printed => {
                return Err(QueryError::new(
                    "text stands for all values of a message, so it can only be used in a condition",
                    place,
                ));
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
        self.note_other_meaning(property, wanted.purpose, notes);
        let has_several_in_record = match property.getter {
            Getter::Several(level, _) => level == Level::Message || property.zero_is_none,
            _ => matches!(property.getter, Getter::Headers) && rest.is_empty(),
        };
        let has_several = has_several_in_record || property.level() > Level::Message;
        let found =
            Found { value_type, has_several, has_several_in_row: has_several_in_record, in_records: None };
        Ok(self.define(Source::Property(property, rest.to_vec()), &found, wanted))
    }

    /// Notes a property of the other half of an exchange, or of the whole message where a row has its own.
    fn note_other_meaning(self, property: &Property, purpose: Purpose, notes: &mut Notes) {
        let name = property.name();
        if let (Some(only), Some(direction)) = (property.only, self.direction)
            && only != direction
            && purpose != Purpose::TestForNull
        {
            let only = only.word();
            notes.add(format!("only {only}s have {name}; to take it from the {only}, use {only}.{name}"));
        }
        let is_row_size =
            |name| Property::named(name).is_some_and(|own| own.traits.contains(Traits::ROW_SIZE));
        if property.traits.contains(Traits::MESSAGE_SIZE)
            && self.half.is_none()
            && let Some((own, _)) = self.names.columns().find(|(_, name)| is_row_size(name))
        {
            notes.add(format!("{name} refers to the whole message; for the row's own size, use {own}"));
        }
    }
}

pub(super) fn no_array(part: &Part) -> QueryError {
    QueryError::new(format!("{} is not an array", part.name), part.place.clone())
}

pub(super) fn no_fields(part: &Part, field: &Part) -> QueryError {
    QueryError::new(format!("{} has no fields", part.name), field.place.clone())
}
