//! The columns of paths of fields.

use std::sync::Arc;

use super::{Purpose, Scope, Wanted};
use crate::inspect::paths::Part;
use crate::protocol::layout::{Layout, other_names};
use crate::query::expression::QueryError;
use crate::query::expression::column::{Column, Source};
use crate::query::expression::path::{self, FieldPath, Found, InRecords, NestedName};

impl Scope<'_> {
    /// The column of a path of fields. Some message must have it, with a type that fits.
    pub(super) fn field(self, parts: &[Part], wanted: Wanted<'_>) -> Result<Column, QueryError> {
        // `topics` has a look-up of its own.
        let is_name = parts.len() == 1 && !parts[0].is(other_names::TOPICS);
        let mut nested = (is_name && self.names.finds_nested && !self.names.has_only_batches)
            .then(|| NestedName::new(&parts[0], wanted.is_whole()));
        let mut found = self.find_field(parts, wanted, nested.as_mut())?;
        // Whether JSON has an array must not depend on the message.
        if wanted.purpose == Purpose::Print && !found.has_several {
            let mut others = self
                .layouts()
                .filter_map(|layout| path::check(self.names.catalogue, layout, parts, false).ok());
            found.has_several = others.any(|other| other.has_several);
        }
        let (inner, in_records) = found.in_records.take().unzip();
        let outer = parts[..parts.len() - inner.unwrap_or(0)].to_vec();
        let path =
            FieldPath { parts: outer, in_records, is_whole: wanted.is_whole(), nested: nested.map(Arc::new) };
        Ok(self.define(Source::Field(path), &found, wanted))
    }

    /// Looks for a path in the batches of a log segment, then from the top of messages, then in their batches, and last
    /// below their top level.
    fn find_field(
        self,
        parts: &[Part],
        wanted: Wanted<'_>,
        nested: Option<&mut NestedName>,
    ) -> Result<Found, QueryError> {
        if self.names.has_only_batches
            && let Ok(found) = Found::in_records(parts)
        {
            return wanted.accept(found);
        }
        let attempt = |layout: &Arc<Layout>| self.field_in(layout, parts, wanted);
        let error = match QueryError::first_success(self.layouts().map(attempt)) {
            Some(Ok(found)) => return Ok(found),
            _ if InRecords::begins(parts) => return wanted.accept(Found::in_records(parts)?),
            Some(Err(error)) => error,
            None => return Err(QueryError::new("there is no such message", 0..0)),
        };
        if let Some(found) = nested.and_then(|nested| self.nested_field(nested, wanted)) {
            return found;
        }
        let of_selected = QueryError::first_success(self.selected_layouts().map(attempt));
        Err(self.with_advice(of_selected.and_then(Result::err).unwrap_or(error), parts))
    }

    /// What a name leads to below the top level. `None` if no selected message has it there.
    fn nested_field(self, nested: &mut NestedName, wanted: Wanted<'_>) -> Option<Result<Found, QueryError>> {
        nested.is_only_nested = true;
        let mut attempts = Vec::new();
        for layout in self.selected_layouts() {
            for field in nested.in_layout(layout).iter().take_while(|field| field.depth() > 1) {
                attempts.push(self.field_in(layout, &field.path.parts, wanted));
            }
        }
        let has_several_in_row = attempts.iter().flatten().all(|found| found.has_several_in_row);
        let first = QueryError::first_success(attempts.into_iter())?;
        Some(first.map(|found| Found { has_several: true, has_several_in_row, ..found }))
    }

    fn field_in(self, layout: &Arc<Layout>, parts: &[Part], wanted: Wanted<'_>) -> Result<Found, QueryError> {
        wanted.accept(path::check(self.names.catalogue, layout, parts, wanted.is_whole())?)
    }
}

impl Wanted<'_> {
    /// Whether an array is meant as a whole, and not its elements.
    fn is_whole(self) -> bool {
        self.purpose == Purpose::TestForNull
    }

    fn accept(self, found: Found) -> Result<Found, QueryError> {
        (self.fits)(found.value_type)?;
        Ok(found)
    }
}
