//! Tips for a name that is unknown, or that has no value in the input.

use super::similar_names::did_you_mean;
use crate::cli::commands::stats::tables_with_heading;
use crate::cli::inputs::capture_reader::say_notes;
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::query::expression::{Column, Names, QueryError};

/// What an unknown name may stand for, as the end of a sentence.
pub fn suggestion(error: &QueryError) -> String {
    let Some((name, known)) = &error.unknown else { return String::new() };
    let in_statistics = if error.is_lone_field { in_statistics(name) } else { String::new() };
    in_statistics + &did_you_mean(name, known.iter().map(String::as_str))
}

/// Says what these columns lack after a reading, and what to use instead of those without any value.
pub fn explain(columns: &[Column], catalogue: &Catalogue, filter: &Filter) {
    let apis = filter.selected_apis();
    let names = Names::new(catalogue).in_apis(&apis);
    let mut notes = Vec::new();
    for column in columns {
        let note = if is_empty_field(column, names) {
            Some(format!("no value was found for {}{}", column.name(), tips(column, names)))
        } else {
            column.note()
        };
        notes.extend(note.filter(|note| !notes.contains(note)));
    }
    for column in filter.columns().iter().filter(|column| is_empty_field(column, names)) {
        let tips = tips(column, names);
        if !tips.is_empty() && !notes.iter().any(|note| note.contains(&tips)) {
            notes.push(format!("no selected message has a field {}{tips}", column.name()));
        }
    }
    say_notes(notes);
}

fn is_empty_field(column: &Column, names: Names<'_>) -> bool {
    column.lacks_values() && !column.is_property() || names.is_foreign(column)
}

fn tips(column: &Column, names: Names<'_>) -> String {
    let name = column.name();
    let mut tips = in_statistics(name) + &names.tip_for_empty(column);
    if names.is_foreign(column) {
        tips += &did_you_mean(name, names.of_selected_values());
    }
    tips
}

fn in_statistics(name: &str) -> String {
    match &tables_with_heading(name)[..] {
        [] => String::new(),
        tables => format!("; kdissect stats --by {} has a column of that name", tables.join(",")),
    }
}
