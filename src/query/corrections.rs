//! Finds the names in a question that its rows cannot have, mostly because they belong to the other half of an exchange.
//!
//! The answer to such a question is exact, but misleads. The definitions of the input's APIs show that, whatever its values.

use super::Filter;
use super::expression::{Column, Names, Query};
use super::rows::{Grain, Grouping};
use crate::protocol::api_keys::FETCH;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction::{self, Request, Response};

/// What is asked of one table.
#[derive(Clone, Copy)]
pub struct Question<'q> {
    /// The definitions.
    pub catalogue: &'q Catalogue,
    /// The conditions.
    pub filter: &'q Filter,
    /// The APIs of the input that the filter selects.
    pub apis: &'q [i16],
    /// What the rows are, and the names that are read from them.
    pub grouping: &'q Grouping,
    /// Whether the table has records, or their numbers.
    pub needs_records: bool,
    /// The halves that its other figures are taken from.
    pub needed_halves: &'q [Direction],
}

/// A part of a question.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Term {
    /// A name in the expression.
    Condition(Column),
    /// A name that rows are counted by, or that is printed.
    Key(Column),
    /// [`Filter::errors`].
    Errors,
    /// [`Filter::slower_than`].
    SlowerThan,
}

/// A name that misleads.
pub struct Correction {
    /// Where the question has it.
    pub term: Term,
    /// Why it misleads, as a clause.
    pub reason: String,
    /// The name to use instead. `None` if that depends on the API.
    pub better: Option<String>,
}

/// A name that only one half of an API's exchanges has.
struct OneSided {
    api: i16,
    half: Direction,
    /// What that does to the table, as a clause.
    consequence: String,
}

impl Question<'_> {
    /// The names that mislead.
    pub fn corrections(self) -> Vec<Correction> {
        let conditions = self.filter.columns().into_iter().map(Term::Condition);
        let mut terms = Vec::from_iter(conditions.chain(self.grouping.keys.iter().cloned().map(Term::Key)));
        terms.extend(self.filter.errors.then_some(Term::Errors));
        terms.extend(self.filter.slower_than.map(|_| Term::SlowerThan));
        terms.into_iter().filter_map(|term| self.correct(term)).collect()
    }

    /// Whether it asks for the records of a group. Fetch names none.
    pub fn misses_fetched_records(self) -> bool {
        let Grouping { keys, .. } = self.grouping;
        let is_by_topic = self.grouping.is_of_records() || keys.iter().any(Column::names_topics);
        let names_groups = !self.filter.groups.is_empty()
            || self.filter.columns().iter().any(Column::names_groups)
            || is_by_topic && keys.iter().any(Column::names_groups);
        names_groups && (self.apis == [FETCH] || self.needs_records && self.apis.contains(&FETCH))
    }

    fn correct(self, term: Term) -> Option<Correction> {
        let column = match &term {
            Term::Condition(column) | Term::Key(column) => column.clone(),
            Term::Errors => self.property("error")?,
            Term::SlowerThan => self.property("latency")?,
        };
        // A name such as `unanswered` is about the whole exchange too.
        if column.names_its_half() || column.waits_for_response() || column.is_explained() {
            return None;
        }
        let name = column.name();
        if let Some(finer) = self.finer_name(&column) {
            let reason = format!("{name} is the total of the whole message");
            let with_half =
                self.add_half(term.clone(), &self.property(finer)?).and_then(|further| further.better);
            return Some(Correction { term, reason, better: with_half.or(Some(finer.to_owned())) });
        }
        self.add_half(term, &column)
    }

    /// The correction for a name that needs `request.` or `response.`.
    fn add_half(self, term: Term, column: &Column) -> Option<Correction> {
        let name = column.name();
        let is_borrowed = matches!(term, Term::Key(_)) && !self.grouping.is_listed;
        if is_borrowed {
            return None;
        }
        let OneSided { api, half, consequence } =
            self.apart_from_records(column).or_else(|| self.one_sided(&term, column))?;
        let word = half.word();
        let mut reason = format!("{name} belongs to {word}s, {consequence}");
        // A prefix would lose the messages that have the name in their other half.
        let is_everywhere = !self.apis.iter().any(|api| column.occurs_in(self.catalogue, *api, half.other()));
        if !is_everywhere {
            let api = self.catalogue.api_name(api);
            reason =
                format!("in {api}, {reason}; use --api {api} with {word}.{name}, since other APIs differ");
        }
        Some(Correction { term, reason, better: is_everywhere.then(|| format!("{word}.{name}")) })
    }

    /// The name for a row's own share of a figure of its message.
    fn finer_name(self, column: &Column) -> Option<&'static str> {
        match self.grouping.grain {
            Grain::Messages => None,
            Grain::Records if column.is("record_bytes") => Some("record.value_size"),
            _ if column.is("record_bytes") => Some("partition.record_bytes"),
            _ if column.is("records") => Some("partition.records"),
            _ => None,
        }
    }

    /// The half that has a name, if the other one has the records.
    fn apart_from_records(self, column: &Column) -> Option<OneSided> {
        // With a prefix, a table of whole messages would lose the other partitions too.
        if !self.grouping.is_of_parts() && column.differs_by_partition() {
            return None;
        }
        let records = self.property("records").filter(|_| self.needs_records)?;
        self.apis.iter().find_map(|&api| {
            let half = self.only_half(column, api)?;
            let is_deliberate = self.direction() == Some(half) && !self.grouping.is_of_records();
            if is_deliberate || self.only_half(&records, api)? == half {
                return None;
            }
            let name = self.catalogue.api_name(api);
            Some(OneSided {
                api,
                half,
                consequence: format!("but the records of {name} belong to {}s", half.other().word()),
            })
        })
    }

    /// The half that has a name, if the figures of the other one are wrong without it.
    fn one_sided(self, term: &Term, column: &Column) -> Option<OneSided> {
        // Records bring the other half along, unless a condition on whole messages rejects it.
        let is_of_records = self.grouping.is_of_records();
        let effect = match term {
            Term::Condition(_) if !(is_of_records && column.differs_by_partition()) => {
                "the condition says nothing about"
            }
            Term::Key(_) if !is_of_records && !column.is_in_batches() => "the key is missing for",
            // The options say themselves that they select responses.
            _ => return None,
        };
        let is_chosen = |half| self.apis.iter().any(|api| column.occurs_in(self.catalogue, *api, half));
        if self.direction().is_some_and(is_chosen) {
            return None;
        }
        let mut halves = self.apis.iter().filter_map(|&api| Some((api, self.only_half(column, api)?)));
        let (api, half) = halves.find(|(_, half)| self.needed_halves.contains(&half.other()))?;
        let figures = match half {
            Request => "responses, which have the errors and latencies",
            Response => "requests",
        };
        Some(OneSided { api, half, consequence: format!("so {effect} their {figures}") })
    }

    /// The direction that has a name in an API, unless both or none have.
    fn only_half(self, column: &Column, api: i16) -> Option<Direction> {
        match [Request, Response].map(|direction| column.occurs_in(self.catalogue, api, direction)) {
            [true, false] => Some(Request),
            [false, true] => Some(Response),
            _ => None,
        }
    }

    fn property(self, name: &str) -> Option<Column> {
        Names::new(self.catalogue).column(name, &mut Vec::new()).ok()
    }

    /// The direction that the user has chosen.
    fn direction(self) -> Option<Direction> {
        self.filter.direction.or_else(|| self.filter.query.as_ref().and_then(Query::direction))
    }
}
