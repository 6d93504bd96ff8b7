//! Tips for a name that is unknown, that has no value in the input, or that the rows cannot have.

use super::similar_names::did_you_mean;
use crate::cli::account::RunAccount;
use crate::cli::commands::stats::tables_with_heading;
use crate::cli::terminal::streams::{say_advice, terminal};
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::query::corrections::{Correction, Question, Term};
use kdissect::query::expression::{Column, Names, QueryError};
use kdissect::query::rows::{Grouping, Table};
use kdissect::support::escape;

/// The end of a sentence about the groups of log files.
pub const GROUP_IN_KEY: &str = "; in __consumer_offsets, use key.group (key.groupId for the metadata of consumer, share and Streams groups)";

/// What an unknown name may stand for, as the end of a sentence.
pub fn suggestion(error: &QueryError) -> String {
    let Some((name, known)) = &error.unknown else { return String::new() };
    let in_statistics = if error.is_lone_field { in_statistics(name) } else { String::new() };
    in_statistics + &did_you_mean(name, known.iter().map(String::as_str))
}

/// Says what these columns lack after a reading, and what to use instead of those without any value.
pub fn explain(columns: &[Column], (catalogue, filter): (&Catalogue, &Filter), account: &RunAccount) {
    let of_input = account.apis(&Filter::default());
    let apis = filter.selected_apis();
    let names = Names::new(catalogue).in_apis(&apis);
    let mut notes = Vec::new();
    for column in columns {
        let note = if is_empty_field(column, names) {
            Some(format!("no value was found for {}{}", column.name(), tips(column, names, &of_input)))
        } else if of_input.is_empty() && column.names_groups() {
            column.note().map(|note| note + GROUP_IN_KEY)
        } else {
            column.note()
        };
        notes.extend(note.filter(|note| !notes.contains(note)));
        notes.extend(column.note_on_order());
    }
    for column in filter.columns().iter().filter(|column| is_empty_field(column, names)) {
        let tips = tips(column, names, &of_input);
        if !tips.is_empty() && !notes.iter().any(|note| note.contains(&tips)) {
            notes.push(format!("no selected message has a field {}{tips}", column.name()));
        }
    }
    account.explain(notes);
}

/// Says which names mislead in a list of the rows of a table.
pub fn correct_list(
    table: Table,
    columns: &[Column],
    (catalogue, filter): (&Catalogue, &Filter),
    account: &RunAccount,
) {
    let question = Question {
        catalogue,
        filter,
        apis: &account.apis(filter),
        halves: &account.halves(),
        grouping: &Grouping::of_list(table, columns),
        needs_records: table == Table::Records,
        needed_halves: &[],
    };
    correct(&[question], |_| None, account);
}

/// Says in one note which names mislead. `command` makes the command with the better names, if it can.
pub fn correct(
    questions: &[Question<'_>],
    command: impl FnOnce(&[Correction]) -> Option<String>,
    account: &RunAccount,
) {
    if questions.iter().any(|question| question.misses_fetched_records()) {
        account.explain([
            "Fetch requests do not name a group, so Fetch messages and their records have no group; to see \
             what a group has read, use kdissect stats --by ledger, or select its members with --client-id",
        ]);
    }
    let mut corrections: Vec<Correction> = Vec::new();
    for correction in questions.iter().flat_map(|question| question.corrections()) {
        if let Term::Condition(column) | Term::Key(column) = &correction.term {
            column.set_explained();
        }
        if corrections.iter().all(|known| known.term != correction.term) {
            corrections.push(correction);
        }
    }
    let mut reasons = Vec::new();
    let mut names = Vec::new();
    for Correction { reason, better, .. } in &corrections {
        if !reasons.contains(&reason.as_str()) {
            reasons.push(reason.as_str());
        }
        names.extend(better.as_deref().filter(|name| !names.contains(name)));
    }
    if names.is_empty() {
        return account.explain(reasons.into_iter().map(escape::line));
    }
    let has_option = corrections.iter().any(|one| matches!(one.term, Term::Errors | Term::SlowerThan));
    let advice = match command(&corrections) {
        Some(command) => format!("you may want: {command}"),
        None if has_option => format!("use --where with {}", escape::line(&names.join(" and "))),
        None => format!("use {}", escape::line(&names.join(" and "))),
    };
    let note = format!("{}; {advice}", escape::line(&reasons.join("; ")));
    // The account would wrap the command like prose, and it could not be copied.
    if terminal().is_some() || !account.add_reason(note.clone()) {
        say_advice(format!("note: {note}"));
    }
}

fn is_empty_field(column: &Column, names: Names<'_>) -> bool {
    column.lacks_values() && !column.is_property() || names.is_foreign(column)
}

fn tips(column: &Column, names: Names<'_>, apis_of_input: &[i16]) -> String {
    let name = column.name();
    let mut tips = names.tip_for_empty(column);
    // Only a name such as `lag`, which is deep in some other API, was more likely meant as a figure than as a field.
    if column.is_only_nested() && names.in_apis(apis_of_input).is_foreign(column) {
        tips += &in_statistics(name);
    }
    if names.is_foreign(column) {
        tips += &did_you_mean(name, names.of_selected_values().into_iter().filter(|known| *known != name));
    }
    tips
}

fn in_statistics(name: &str) -> String {
    match &tables_with_heading(name)[..] {
        [] => String::new(),
        tables => format!("; kdissect stats --by {} has a column of that name", tables.join(",")),
    }
}
