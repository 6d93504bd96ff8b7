//! Tips for a name that is unknown, or that has no value in the input.

use super::similar_names::did_you_mean;
use crate::cli::commands::stats::tables_with_heading;
use crate::cli::inputs::capture_reader::say_notes;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::schema::spelling::bare;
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
    let mut notes = Vec::new();
    for column in columns {
        let note = column.note().map(|note| note + &for_empty(column, catalogue, filter));
        notes.extend(note.filter(|note| !notes.contains(note)));
    }
    for column in filter.columns().iter().filter(|column| is_empty_field(column)) {
        let tip = in_statistics(column.name());
        if !tip.is_empty() && !notes.iter().any(|note| note.contains(&tip)) {
            notes.push(format!("no selected message has a field {}{tip}", column.name()));
        }
    }
    say_notes(notes);
}

fn is_empty_field(column: &Column) -> bool {
    column.lacks_values() && !column.is_property()
}

fn for_empty(column: &Column, catalogue: &Catalogue, filter: &Filter) -> String {
    let name = column.name();
    if !is_empty_field(column) {
        return String::new();
    }
    let apis = filter.selected_apis();
    if apis.is_empty() {
        return in_statistics(name);
    }
    let fields = |direction| Names::new(catalogue).in_apis(&apis).of_selected_fields(direction);
    let both = [Direction::Request, Direction::Response];
    let of_fields = match both.map(|direction| fields(direction).any(|field| bare(field) == bare(name))) {
        [false, false] => did_you_mean(name, both.into_iter().flat_map(fields)),
        [true, false] => {
            format!("; only requests can have it, and request.{name} also prints it for their responses")
        }
        [false, true] => {
            format!("; only responses can have it, and response.{name} also prints it for their requests")
        }
        [true, true] => String::new(),
    };
    in_statistics(name) + &of_fields
}

fn in_statistics(name: &str) -> String {
    match &tables_with_heading(name)[..] {
        [] => String::new(),
        tables => format!("; kdissect stats --by {} has a column of that name", tables.join(",")),
    }
}
