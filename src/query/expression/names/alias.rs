//! Names that both a property and a field have, such as `error_code`.

use super::{Notes, Scope, Wanted};
use crate::inspect::paths::Part;
use crate::query::expression::column::Column;
use crate::query::expression::vocabulary::{Origin, Property, Traits};
use crate::query::expression::{QueryError, path};

impl<'c> Scope<'c> {
    /// Resolves a name that stands for a property unless a selected API has it as a top-level field.
    pub(super) fn field_or_property(
        self,
        property: &'static Property,
        parts: &[Part],
        wanted: Wanted<'_>,
        notes: &mut Notes,
    ) -> Result<Column, QueryError> {
        let meant = self.property(property, parts, 1, wanted, notes);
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
            return self.explained_alias(&parts[0], meant, || has_field(self.in_all_apis()), notes);
        }
        match (Scope { names: self.names.without_nested(), ..self }.field(parts, wanted), meant) {
            (Ok(written), Ok(_)) => {
                // Who names the API knows its fields.
                if !self.selects_apis() || property.traits.contains(Traits::FIELD_AT_SEVERAL_LEVELS) {
                    let about = property.wider_meaning();
                    notes.add(format!(
                        "{name} matches only the top-level field of that name; use {other} for {about}"
                    ));
                }
                Ok(written)
            }
            (Ok(_), Err(_)) if property.traits.contains(Traits::FIELD_MOSTLY_NESTED) => {
                self.field(parts, wanted)
            }
            (Err(_), Ok(meant)) => {
                notes.add(format!("{name} is read as {other}"));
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
        notes: &mut Notes,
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
            notes.add(format!("{} is read as {}{}", alias.name, property.name(), self.tip_for_nested(alias)));
        }
        Ok(column)
    }

    fn selects_apis(self) -> bool {
        self.api.is_some() || !self.names.apis.is_empty()
    }

    fn in_all_apis(self) -> Scope<'c> {
        Scope { names: self.names.in_apis(&[]), api: None, direction: None, ..self }
    }
}
