//! The corrections that only the result calls for: which halves have matched, and which values they had.

use super::{Correction, OneSided, Question, Term, figures_beside};
use crate::protocol::schema::Direction::{Request, Response};
use crate::query::expression::{Column, Names};

impl Question<'_> {
    /// Says where the answer is, if the result lacks it.
    pub(super) fn after_reading(self, term: &Term, column: &Column) -> Option<Correction> {
        let found = self.placeholder(term, column).or_else(|| self.field_of_other_api(term, column));
        found.or_else(|| match term {
            Term::Key(_) if self.is_list() => self.unlisted(term, column),
            Term::Condition(_) if column.is("size") || column.is("size_field") => self.size(term, column),
            Term::Condition(_) if column.is("records") || column.is("record_bytes") => {
                self.total(term, column)
            }
            _ => None,
        })
    }

    /// A rejected response has had -1 for a field of its request, and nothing shows that request's value.
    fn placeholder(self, term: &Term, column: &Column) -> Option<Correction> {
        let name = column.name();
        let better = format!("request.{name}");
        let hides_request = |api: &i16| {
            [Request, Response].iter().all(|half| column.occurs_in(self.catalogue, *api, *half))
                && (!self.is_list() || self.halves.is_rejected(*api, Request))
        };
        let is_shown = self.grouping.keys.iter().any(|key| key.name() == better);
        if !column.had_placeholder() || is_shown || !self.apis.iter().any(hides_request) {
            return None;
        }
        let reason = format!("{name} is -1 in a response with an error");
        Some(Correction { term: term.clone(), reason, better: Some(better) })
    }

    /// A name of records has found nothing, and would be a field if one API of the input were selected.
    fn field_of_other_api(self, term: &Term, column: &Column) -> Option<Correction> {
        let is_in_vain = column.lacks_values() || matches!(term, Term::Condition(_)) && self.has_no_match();
        if !is_in_vain
            || !column.is_about_records()
            || self.grouping.is_listed && self.grouping.is_of_records()
        {
            return None;
        }
        let name = column.name();
        let has_field =
            |api: &&i16| Names::new(self.catalogue).in_apis(&[**api]).has_field_without_records(name);
        let api = self.catalogue.api_name(*self.apis.iter().find(has_field)?);
        let reason = format!(
            "{name} is read as {}; for the field of {api}, select only --api {api}",
            column.property()?.name()
        );
        Some(Correction { term: term.clone(), reason, better: None })
    }

    /// No line of a list has a value for a column, but the other halves of its exchanges can.
    fn unlisted(self, term: &Term, column: &Column) -> Option<Correction> {
        let has_it = |api, half| column.occurs_in(self.catalogue, api, half);
        if self.halves.selected().any(|(api, half)| column.lender(api, half).is_some()) {
            return None;
        }
        let (api, listed) = self.halves.lone().find(|(api, half)| has_it(*api, half.other()))?;
        let name = column.name();
        let reason = if !self.halves.selected().any(|(api, half)| has_it(api, half)) {
            OneSided::new(column, api, listed.other(), "and none is selected").reason
        } else if column.lacks_values() && !column.is_general() && !column.is_in_batches() {
            format!("no selected {} has a value for {name}", listed.word())
        } else {
            return None;
        };
        Some(Correction {
            term: term.clone(),
            reason,
            better: Some(format!("{}.{name}", listed.other().word())),
        })
    }

    /// Both halves have a size, but a condition on it often holds for only one.
    fn size(self, term: &Term, column: &Column) -> Option<Correction> {
        let name = column.name();
        let found = match self.implied_direction() {
            Some(Response) if self.filter.direction.is_none() && self.has_no_match() => {
                let reason = format!("{name} refers to the response");
                OneSided { api: *self.apis.first()?, half: Request, reason }
            }
            Some(_) => return None,
            None => {
                let (api, half) =
                    self.halves.lone().find(|(_, half)| self.needed_halves.contains(&half.other()))?;
                let reason = format!(
                    "the condition on {name} matches only {}s, and not their {}",
                    half.word(),
                    figures_beside(half)
                );
                OneSided { api, half, reason }
            }
        };
        let fits_all = self.halves.selected().all(|(_, selected)| selected == found.half);
        Some(self.with_prefix(term.clone(), column, found, fits_all))
    }

    /// The records of a message were compared in the half that has none, where their total is 0.
    fn total(self, term: &Term, column: &Column) -> Option<Correction> {
        let half = self.implied_direction()?.other();
        if self.halves.selected().any(|(api, selected)| column.occurs_in(self.catalogue, api, selected)) {
            return None;
        }
        let api = *self.apis.iter().find(|api| column.only_half(self.catalogue, **api) == Some(half))?;
        let found = OneSided::new(
            column,
            api,
            half,
            &format!("so the condition sees 0 in their {}s", half.other().word()),
        );
        Some(self.with_prefix(term.clone(), column, found, self.is_only_in(column, half)))
    }

    fn has_no_match(self) -> bool {
        self.halves.selected().next().is_none()
    }
}
