//! From the words of `--by` to tables.

use clap::ValueEnum;
use clap::builder::PossibleValue;

use super::StatsArgs;
use crate::cli::arguments::filter::invalid_name;
use crate::cli::arguments::similar_names::nearest;
use crate::cli::exit::Error;
use crate::cli::inputs::capture_reader::say_notes;
use kdissect::analysis::{TableChoice, TableKind};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::spelling::bare;
use kdissect::query::Filter;
use kdissect::query::expression::{Column, Names, vocabulary};
use kdissect::query::rows::{Grouping, Table};
use kdissect::support::escape;

/// The tables that are shown unless others are selected.
const TABLES: [TableKind; 4] = [TableKind::Api, TableKind::Client, TableKind::Topic, TableKind::Group];

/// The default of `--top`.
const MAX_ROWS: usize = 20;

/// The tables of a report that no option has chosen.
pub fn usual_tables() -> TableChoice {
    TableChoice::new(&TABLES, MAX_ROWS)
}

/// The tables with a name of their own.
pub(super) fn table_names() -> Vec<PossibleValue> {
    TableKind::value_variants().iter().filter_map(ValueEnum::to_possible_value).collect()
}

/// The names of the tables that have a column with this heading.
pub fn tables_with_heading(heading: &str) -> Vec<String> {
    let catalogue = Catalogue::embedded();
    let has_it = |table: &&TableKind| {
        TableChoice::new(&[**table], MAX_ROWS)
            .headings(&catalogue, &Filter::default())
            .iter()
            .any(|own| bare(own) == bare(heading))
    };
    let tables = TableKind::value_variants().iter().filter(has_it).filter_map(ValueEnum::to_possible_value);
    tables.map(|table| table.get_name().to_owned()).collect()
}

/// Whether `--by` takes this name.
pub fn has_table(name: &str, catalogue: &Catalogue) -> bool {
    table_named(name).is_some() || are_names(name, Names::new(catalogue))
}

/// The only table whose name begins with a word or its singular, as `transactional-id` does with `transactions`.
pub fn table_meant_by(word: &str) -> Option<String> {
    /// Shorter words begin a name by chance.
    const LEAST: usize = 4;
    let word = bare(word);
    let start =
        if matches!(&*word, "txn" | "txns" | "tx") { "transaction" } else { word.trim_end_matches('s') };
    let mut tables = table_names();
    tables.retain(|table| start.len() >= LEAST && bare(table.get_name()).starts_with(start));
    match &tables[..] {
        [table] => Some(table.get_name().to_owned()),
        _ => None,
    }
}

pub(super) fn are_names(table: &str, names: Names<'_>) -> bool {
    keys_in(table).all(|key| names.column(key, &mut Vec::new()).is_ok())
}

/// The names that `+` joins. The quoted name of a header can have one too.
pub(super) fn keys_in(table: &str) -> impl Iterator<Item = &str> {
    let mut quote = None;
    table.split(move |letter| {
        if quote == Some(letter) {
            quote = None;
        } else if quote.is_none() && matches!(letter, '"' | '\'') {
            quote = Some(letter);
        }
        letter == '+' && quote.is_none()
    })
}

/// Looks up a name to group by. If it `is_alone`, a built-in table could take its place.
fn key(name: &str, names: Names<'_>, is_alone: bool) -> Result<Column, Error> {
    let mut notes = Vec::new();
    let column = names.column(name, &mut notes).map_err(|error| {
        let tables = table_names();
        let mut known: Vec<&str> = vocabulary::names().filter(|known| bare(known) != bare(name)).collect();
        known.extend(tables.iter().map(PossibleValue::get_name));
        // The error for the name itself suggests properties.
        let similar =
            nearest(name, known).filter(|nearest| tables.iter().any(|table| table.get_name() == *nearest));
        let table = table_meant_by(name).or(similar.map(str::to_owned));
        let table = table.filter(|table| is_alone || are_names(table, names));
        let reason = match table {
            _ if table_named(name).is_some() => {
                "this built-in table cannot be used with +, --partitions, --records or log segments"
                    .to_owned()
            }
            Some(table) if tables_with_heading(name).is_empty() => {
                format!("no such table or field; did you mean {table}?")
            }
            _ => return invalid_name("--by", name, &error),
        };
        Error(format!("--by {}: {reason}", escape::line(name)))
    })?;
    say_notes(notes.iter().map(|note| format!("--by: {note}")));
    Ok(column)
}

impl StatsArgs {
    /// Looks up the tables and the heading. `list` has the rows to count, if the user or the input says so.
    pub(super) fn choice(
        &self,
        names: Names<'_>,
        list: Option<Table>,
        filter: &Filter,
    ) -> Result<TableChoice, Error> {
        let is_separated = self.format.separated().is_some();
        let top = self.top.unwrap_or(if is_separated { usize::MAX } else { MAX_ROWS });
        let mut choice = TableChoice { top, is_reversed: self.reverse, ..TableChoice::default() };
        let mut tables = Vec::from_iter(self.by.iter().map(String::as_str));
        match list {
            _ if !tables.is_empty() => {}
            Some(Table::Records) => tables.push("topic"),
            Some(_) => tables.push("topic+partition"),
            // A report has no timeline.
            None if self.interval.is_none() || self.format.is_report() => choice.kinds = usual_tables().kinds,
            None => {}
        }
        for name in tables {
            match (table_named(name), list) {
                (Some(table), None) if choice.kinds.contains(&table) => {}
                (Some(table), None) => choice.kinds.push(table),
                _ if choice.groupings.iter().any(|grouping| grouping.name == name.trim()) => {}
                _ => {
                    let is_alone = list.is_none() && keys_in(name).count() == 1;
                    let keys = keys_in(name)
                        .map(|name| key(name, names, is_alone))
                        .collect::<Result<Vec<_>, _>>()?;
                    choice.groupings.push(Grouping::new(name.trim(), &keys, list, filter));
                }
            }
        }
        if is_separated
            && (choice.groupings.len() != 1 || !choice.kinds.is_empty() || self.interval.is_some())
        {
            return Err(Error(
                "CSV and TSV take one table grouped by fields, such as --by client_id+api or --records --by topic; \
                 for other tables, use --format json"
                    .to_owned(),
            ));
        }
        if let Some(heading) = &self.sort {
            let known = choice.headings(names.catalogue(), filter);
            if !known.iter().any(|known| bare(known) == bare(heading)) {
                let known = if known.is_empty() {
                    "there is no table".to_owned()
                } else {
                    format!("the tables have {}", known.join(", "))
                };
                let other = self.table_to_sort(heading, names, list, filter);
                let advice =
                    other.map(|table| format!("use --by {}; ", escape::line(&table))).unwrap_or_default();
                return Err(Error(format!(
                    "--sort {}: no such heading; {advice}{known}",
                    escape::line(heading)
                )));
            }
        }
        Ok(TableChoice { sort: self.sort.clone(), ..choice })
    }

    /// The nearest table that has a heading. Latencies are only comparable within an API, since a Fetch request waits on
    /// purpose.
    fn table_to_sort(
        &self,
        heading: &str,
        names: Names<'_>,
        list: Option<Table>,
        filter: &Filter,
    ) -> Option<String> {
        if list.is_some() {
            return None;
        }
        let has_it = |table: &String| {
            let keys = keys_in(table).map(|key| names.column(key, &mut Vec::new()).ok());
            let Some(keys) = keys.collect::<Option<Vec<_>>>() else { return false };
            let groupings = vec![Grouping::new(table, &keys, None, filter)];
            let headings =
                TableChoice { groupings, ..TableChoice::default() }.headings(names.catalogue(), filter);
            headings.iter().any(|own| bare(own) == bare(heading))
        };
        let by_api = self.by.iter().map(|table| format!("{}+api", table.trim())).find(has_it);
        by_api.or_else(|| tables_with_heading(heading).into_iter().next())
    }
}

/// The table with this name, in any spelling.
pub(super) fn table_named(name: &str) -> Option<TableKind> {
    TableKind::value_variants()
        .iter()
        .copied()
        .find(|table| table.to_possible_value().is_some_and(|value| bare(value.get_name()) == bare(name)))
}
