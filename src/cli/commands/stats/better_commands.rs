//! The commands that notes suggest where a table does not answer the question that was probably meant.

use super::StatsArgs;
use super::tables::{are_names, keys_in, table_named};
use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::{CaptureArgs, joined};
use crate::cli::arguments::given::{GivenArguments, GivenOption};
use crate::cli::arguments::name_tips;
use kdissect::analysis::{TableChoice, TableKind};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::Direction::{Request, Response};
use kdissect::protocol::schema::spelling::bare;
use kdissect::query::Filter;
use kdissect::query::corrections::{Correction, Question, Term};
use kdissect::query::expression::{Column, Names, Query};
use kdissect::query::rows::{Grouping, Table};

impl StatsArgs {
    /// The command that counts the rows that match the filter, where this one counts their whole messages.
    pub(super) fn command_for_rows(&self, catalogue: &Catalogue, filter: &Filter) -> String {
        let list = if filter.query.as_ref().is_some_and(Query::compares_records) {
            "--records"
        } else {
            "--partitions"
        };
        let mut tables = Vec::new();
        for table in &self.by {
            if table_named(table) == Some(TableKind::Partition) {
                tables.push("topic+partition");
            } else if are_names(table, Names::new(catalogue)) {
                tables.push(table);
            }
        }
        let tables = if tables.is_empty() { "topic".to_owned() } else { tables.join(",") };
        let command = self.capture.given.as_ref().and_then(|given| {
            let options = given.options::<CaptureArgs>();
            given.command_line(&["stats", list, "--by", &tables], options)
        });
        command.unwrap_or_else(|| format!("kdissect stats {list}, with the same filters"))
    }

    /// Says which names the rows of the tables cannot have.
    pub(super) fn correct_names(
        &self,
        names: Names<'_>,
        filter: &Filter,
        choice: &TableChoice,
        account: &RunAccount,
    ) {
        let of_messages = Question {
            catalogue: names.catalogue(),
            filter,
            apis: &account.apis(filter),
            halves: &account.halves(),
            grouping: &Grouping::of_list(Table::Messages, &[]),
            needs_records: false,
            needed_halves: &[Request, Response],
        };
        let mut questions = Vec::new();
        for grouping in &choice.groupings {
            questions.push(Question { grouping, needs_records: grouping.is_of_parts(), ..of_messages });
        }
        for kind in &choice.kinds {
            let of_errors = Question { needed_halves: &[Response], ..of_messages };
            questions.push(match kind {
                TableKind::Api | TableKind::Client | TableKind::Broker | TableKind::Connection => of_messages,
                // The table of a group has its offsets, and no records.
                TableKind::Partition if !filter.groups.is_empty() => of_errors,
                // In the default tables, records are only one figure among many.
                TableKind::Topic | TableKind::Partition => {
                    Question { needs_records: !self.by.is_empty(), ..of_errors }
                }
                TableKind::Group => of_errors,
                // The others describe exchanges, of which either half can match.
                _ => continue,
            });
        }
        questions.extend(self.interval.map(|_| of_messages));
        name_tips::correct(
            &questions,
            |corrections| corrected_command(self.capture.given.as_ref()?, names, corrections),
            account,
        );
    }
}

/// This run's command with the better names. `None` if that would not be valid.
fn corrected_command(given: &GivenArguments, names: Names<'_>, corrections: &[Correction]) -> Option<String> {
    let better = |is_it: &dyn Fn(&Term) -> bool| {
        corrections.iter().find(|one| is_it(&one.term)).and_then(|one| one.better.as_deref())
    };
    let condition =
        |column: &Column| better(&|term| matches!(term, Term::Condition(own) if own.name() == column.name()));
    let key = |name: &str| {
        better(&|term| matches!(term, Term::Key(own) if bare(own.name()) == bare(name.trim())))
            .unwrap_or(name)
            .to_owned()
    };
    let error = better(&|term| *term == Term::Errors);
    let latency = better(&|term| *term == Term::SlowerThan);

    let mut options = Vec::new();
    let mut alternatives = Vec::new();
    let mut limit = None;
    for GivenOption { long, value } in given.options::<StatsArgs>() {
        match (&*long, value) {
            ("errors", _) if error.is_some() => {}
            ("slower-than", time) if latency.is_some() => limit = time,
            ("where", Some(text)) => alternatives.push(names.query(&text).ok()?.renamed(condition)),
            ("by" | "sort", Some(keys)) => {
                let keys = Vec::from_iter(keys_in(&keys).map(key)).join("+");
                options.push(GivenOption { long, value: Some(keys) });
            }
            (_, value) => options.push(GivenOption { long, value }),
        }
    }
    let mut conditions = Vec::from_iter(joined(&alternatives, "||"));
    conditions.extend(error.map(str::to_owned));
    conditions.extend(latency.zip(limit).map(|(latency, limit)| format!("{latency} > {limit}")));
    if let Some(expression) = joined(&conditions, "&&") {
        names.query(&expression).ok()?;
        options.push(GivenOption { long: "where".to_owned(), value: Some(expression) });
    }
    given.command_line(&["stats"], options)
}
