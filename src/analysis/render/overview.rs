//! The overview with which a capture opens on a terminal. Its figures are those of `stats`.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io::{self, Write};

use super::trouble;
use crate::analysis::counts::merge_error_codes;
use crate::analysis::names::counted;
use crate::analysis::trouble::{Trouble, TroubleKind};
use crate::analysis::{Api, ApiCounts, Client, Row, StatisticsReport, Table, TableKind};
use crate::inspect::error_meaning::Meaning;
use crate::protocol::error_codes::CONCURRENT_TRANSACTIONS;
use crate::protocol::layout::Catalogue;
use crate::query::about::plain;
use crate::render::fit::columns;
use crate::render::theme::{Role, Text, Theme};
use crate::support::escape;

/// The tables that an overview is made of.
pub const TABLES: [TableKind; 3] = [TableKind::Broker, TableKind::Client, TableKind::Api];
/// The width of the labels, with their indent.
const LABEL: usize = 11;
/// The maximum number of items in a line.
const ITEMS: usize = 5;

/// What the first screen of a capture says.
pub struct Overview<'o> {
    /// The names of the files.
    pub name: String,
    /// Statistics with [`TABLES`], all of their rows, and the trouble.
    pub report: StatisticsReport,
    /// Whether they cover only the beginning of the capture.
    pub is_beginning: bool,
    /// What the figures lack because a limit was reached.
    pub incomplete: Vec<String>,
    /// The commands to try next, each with its purpose.
    pub next: Vec<(String, &'o str)>,
}

impl Overview<'_> {
    /// The number of messages that it covers.
    pub fn messages(&self) -> u64 {
        self.report.totals.messages
    }

    /// Whether the capture has both legs of a relay.
    pub fn has_relay(&self) -> bool {
        self.report.totals.relay.is_some()
    }

    /// Whether it shows trouble that has no error code.
    pub fn has_trouble(&self) -> bool {
        !trouble::sentences(&self.report).is_empty()
    }

    /// Writes it, followed by an empty line.
    ///
    /// # Errors
    /// If `out` cannot be written to.
    pub fn write(&self, out: &mut dyn Write, catalogue: &Catalogue, theme: &Theme) -> io::Result<()> {
        let (mut lines, mut connections) = (Vec::new(), 0);
        for arranged in &self.report.tables {
            match &arranged.table {
                Table::Brokers(rows) => {
                    connections = rows.iter().map(|row| row.counts.connections).sum();
                    lines.push((
                        "brokers",
                        Vec::from_iter(rows.iter().filter_map(|row| Some(row.key?.to_string()))),
                    ));
                }
                Table::Clients(rows) => {
                    lines.push(("clients", clients(rows.iter().filter_map(|row| row.key.as_ref()))))
                }
                Table::Apis(rows) => lines.extend([
                    ("APIs", apis(rows, catalogue)),
                    ("errors", errors(rows, &self.report.trouble)),
                ]),
                _ => {}
            }
        }
        let room = theme.width().unwrap_or(usize::MAX).saturating_sub(LABEL);
        let mut text = Text::new();
        theme.paint(&mut text, Role::Heading, &self.headline(connections));
        text.push(b'\n');
        for (label, items) in lines.iter().filter(|(_, items)| !items.is_empty()) {
            write_line(&mut text, label, &fitted(items, room), theme);
        }
        let relay =
            self.report.totals.relay.map(|relay| format!("at {relay}; each exchange is counted once"));
        write_sentences(&mut text, "relay", relay.as_slice(), room, theme);
        write_sentences(&mut text, "trouble", &trouble::sentences(&self.report), room, theme);
        write_sentences(&mut text, "limits", &self.incomplete, room, theme);
        let width = self.next.iter().map(|(command, _)| columns(command.as_bytes())).max().unwrap_or(0);
        let has_room = self.next.iter().all(|(_, purpose)| width + 3 + purpose.len() <= room);
        for (place, (command, purpose)) in self.next.iter().enumerate() {
            let gap = " ".repeat(width + 3 - columns(command.as_bytes()));
            let line = if has_room { format!("{command}{gap}{purpose}") } else { command.clone() };
            write_line(&mut text, if place == 0 { "next" } else { "" }, &line, theme);
        }
        text.push(b'\n');
        // A command with a line break in it could not be copied.
        theme.clone().fitted(None).write(out, &text)
    }

    fn headline(&self, connections: u64) -> String {
        let part = if self.is_beginning { ", beginning only" } else { "" };
        let duration = match self.report.totals.times {
            Some(times) => format!("{:.1} s, ", times.duration().as_secs_f64()),
            None => String::new(),
        };
        // Connections without messages are counted as trouble.
        if self.messages() == 0 {
            return format!("{}{part}: no readable messages", self.name);
        }
        let (messages, connections) =
            (counted(self.messages(), "message"), counted(connections, "connection"));
        format!("{}{part}: {duration}{messages} on {connections}", self.name)
    }
}

fn write_line(text: &mut Text, label: &str, content: &str, theme: &Theme) {
    theme.paint(text, Role::Location, &format!("  {label:width$}", width = LABEL - 2));
    text.extend(content.bytes());
    text.push(b'\n');
}

/// Writes each sentence on a line of its own, or on several if it has no room.
fn write_sentences(text: &mut Text, mut label: &str, sentences: &[String], room: usize, theme: &Theme) {
    let options = textwrap::Options::new(room)
        .subsequent_indent("  ")
        .word_splitter(textwrap::WordSplitter::NoHyphenation)
        .word_separator(textwrap::WordSeparator::AsciiSpace);
    for row in sentences.iter().flat_map(|sentence| textwrap::wrap(sentence, &options)) {
        write_line(text, std::mem::take(&mut label), &row, theme);
    }
}

/// As many items as fit, but at least one, and the number of the others.
fn fitted(items: &[String], room: usize) -> String {
    let first = |count: usize| match items.len() - count {
        0 => items.join(", "),
        more => format!("{} and {more} more", items[..count].join(", ")),
    };
    let mut texts = (2..=items.len().min(ITEMS)).rev().map(first);
    texts.find(|text| columns(text.as_bytes()) <= room).unwrap_or_else(|| first(1))
}

/// The client ids, or else the addresses. An id on several hosts is named once.
fn clients<'c>(clients: impl Iterator<Item = &'c Client>) -> Vec<String> {
    let mut seen = std::collections::HashSet::new();
    let name = |client: &Client| match client.id.as_deref() {
        Some(id) if !id.is_empty() => plain(id),
        _ => client.address.to_string(),
    };
    clients.map(name).filter(|name| seen.insert(name.clone())).collect()
}

/// The number of messages of each API in all its versions, the most frequent first.
fn apis(rows: &[Row<Api, ApiCounts>], catalogue: &Catalogue) -> Vec<String> {
    let mut messages = BTreeMap::<String, u64>::new();
    for row in rows {
        let name = match row.key {
            Some(Api::Known { key, .. } | Api::Identified { key, .. }) => {
                escape::line(&catalogue.api_name(key)).into_owned()
            }
            Some(Api::Token) => "SASL token".to_owned(),
            Some(Api::Unidentified) | None => "unrecognized".to_owned(),
        };
        *messages.entry(name).or_default() += row.counts.requests + row.counts.responses;
    }
    let mut messages = Vec::from_iter(messages);
    messages.sort_by_key(|(_, count)| Reverse(*count));
    messages.iter().map(|(name, count)| format!("{name} {count}")).collect()
}

/// The number of messages with each error code, the most frequent first. Codes of normal operation are left out.
fn errors(rows: &[Row<Api, ApiCounts>], trouble: &Trouble) -> Vec<String> {
    let mut codes = Vec::new();
    for row in rows {
        codes.extend(row.counts.error_codes.iter().filter(|error| is_failure(row.key, error.code)).cloned());
    }
    // A producer gets this code whenever it begins a transaction right after the last one.
    if !trouble.has(TroubleKind::TransactionBlocked) {
        codes.retain(|error| error.code != i64::from(CONCURRENT_TRANSACTIONS));
    }
    merge_error_codes(&mut codes);
    let mut texts = Vec::from_iter(codes.iter().map(|error| match &error.name {
        Some(name) => format!("{name} {}", error.count),
        None => format!("error {}: {}", error.code, error.count),
    }));
    if let (Some(text), Some(error)) = (texts.first_mut(), codes.first()) {
        text.push_str(&format!(" (first in message {})", error.first_message));
    }
    texts
}

fn is_failure(api: Option<Api>, code: i64) -> bool {
    match (api, i16::try_from(code)) {
        (Some(Api::Known { key, .. } | Api::Identified { key, .. }), Ok(code)) => {
            matches!(Meaning::of_response(key, code), Meaning::Retriable | Meaning::Final)
        }
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::testing::{CATALOGUE, Conversation};
    use crate::analysis::{Statistics, TableChoice};
    use crate::protocol::layout::value::Value;
    use crate::query::Filter;
    use crate::support::budget::Budget;

    #[test]
    fn concurrent_transactions_are_an_error_only_if_they_last() {
        let errors_of = |codes: &[i64]| {
            let budget = Budget::default();
            let tables = TableChoice::new(&[TableKind::Api], usize::MAX);
            let statistics = Statistics::with_catalogue(&CATALOGUE, &Filter::default(), &tables, &budget);
            let mut talk = Conversation::new(statistics.with_trouble(&budget));
            for code in codes {
                talk.exchange(50000, ("AddOffsetsToTxn", 3), 1, &[], &[("ErrorCode", Value::Int(*code))]);
                talk.wait(1000);
            }
            let report = talk.finish().report();
            let Table::Apis(rows) = &report.tables[0].table else { panic!("another table") };
            errors(rows, &report.trouble)
        };
        assert!(errors_of(&[51, 0, 51, 0, 51, 0]).is_empty());
        assert_eq!(errors_of(&[51, 51, 51, 0]), ["CONCURRENT_TRANSACTIONS 3 (first in message 2)"]);
    }
}
