//! Whether the command and the filters of a suggestion apply to the kinds of files that it names.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use clap::{ArgMatches, FromArgMatches};

use crate::cli::arguments::filter::{FilterArgs, MessageArgs};
use crate::cli::arguments::options::{InputArgs, OutputArgs};
use crate::cli::arguments::word_roles::{CommandLine, Role, Word, option};
use crate::cli::dissect::check_format_of_logs;
use crate::cli::inputs::pasted_text::{TEXT_HEAD, shows_packets};
use crate::cli::inputs::rows::{has_records, log_file};
use crate::cli::inputs::selectors::{InputKind, Selectors, Task};
use kdissect::capture::file::recognize;
use kdissect::input::log::files_in;
use kdissect::protocol::layout::Catalogue;
use kdissect::query::expression::Names;
use kdissect::query::rows::Table;

/// `None` if the file is missing or unreadable, or a pipe, which can only be read once.
fn kind_of(path: &Path) -> Option<InputKind> {
    if path.is_dir() {
        let is_segment = |path: &Path| log_file(path).is_some_and(|file| has_records(&file));
        let has_segment = files_in(path).ok()?.iter().any(|path| is_segment(path));
        return Some(if has_segment { InputKind::Records } else { InputKind::OtherLog });
    }
    if !path.is_file() {
        return None;
    }
    if let Some(file) = log_file(path) {
        return Some(InputKind::of_log(&file));
    }
    let (is_capture, bytes) = recognize(File::open(path).ok()?).ok()?;
    let mut head = Vec::new();
    bytes.take(TEXT_HEAD).read_to_end(&mut head).ok()?;
    Some(if is_capture || shows_packets(&head) { InputKind::Capture } else { InputKind::Frames })
}

/// The kinds of the files of a line, as far as they are known.
pub(super) fn kinds_of(line: &CommandLine<'_>) -> Vec<InputKind> {
    let files = line.words.iter().filter(|word| word.is_for_file());
    // Standard input can be redirected from a file.
    files
        .filter_map(|word| kind_of(Path::new(if word.text == "-" { "/dev/stdin" } else { &word.text })))
        .collect()
}

/// Whether the input of a line is known to be frames.
pub(super) fn has_frames(line: &CommandLine<'_>) -> bool {
    let kinds = kinds_of(line);
    if kinds.is_empty() {
        return has(line, &["--hex", "--base64"]) || line.words.iter().any(|word| is_of_range(line, word));
    }
    kinds.iter().all(|kind| *kind == InputKind::Frames)
}

/// Whether a word is `--skip` or `--length` in any spelling, or the value of one.
pub(super) fn is_of_range(line: &CommandLine<'_>, word: &Word<'_>) -> bool {
    let argument = match word.role {
        Role::Option => option(line.command, &word.text),
        Role::Value(argument) => Some(argument),
        _ => None,
    };
    argument.is_some_and(|argument| matches!(argument.get_id().as_str(), "skip" | "length"))
}

/// Whether a line can work with its files. `matches` is what clap has made of it.
pub(super) fn takes_its_files(line: &CommandLine<'_>, matches: &ArgMatches, catalogue: &Catalogue) -> bool {
    let kinds = kinds_of(line);
    let own = matches.subcommand().map_or(matches, |(_, own)| own);
    let Some(task) = Task::of_command(line.name) else {
        // Of the other commands, those that read TLS secrets copy captures, to which all filters apply.
        let copies_captures = line.has("keylog");
        return kinds.iter().all(|kind| *kind == InputKind::Capture || !copies_captures && !kind.is_log());
    };
    if !kinds.iter().all(|kind| own_options_fit(line, own, *kind))
        || !has_its_columns(line, &kinds, catalogue)
    {
        return false;
    }
    let filter = if line.has("expression") { FilterArgs::from_arg_matches(own).ok() } else { None };
    let filter = &filter.unwrap_or_default();
    let messages = if matches!(task, Task::Show | Task::Compare) {
        InputArgs::from_arg_matches(own).ok().map(|input| input.messages())
    } else if line.has("requests") {
        MessageArgs::from_arg_matches(own).ok()
    } else {
        None
    };
    let Ok(query) = filter.parsed_expression(catalogue.into()) else { return false };
    let has_related = has(line, &["--with"]);
    Selectors { task, messages: &messages.unwrap_or_default(), filter, query: query.as_ref(), has_related }
        .surely_work(&kinds)
}

/// Whether the options that only this command has allow an input of a kind.
fn own_options_fit(line: &CommandLine<'_>, matches: &ArgMatches, kind: InputKind) -> bool {
    match line.name {
        _ if kind != InputKind::Frames && line.words.iter().any(|word| is_of_range(line, word)) => false,
        "list" => !(kind.is_log() && has(line, &["--partitions", "mermaid"])),
        // Whether a log file can be drawn depends on its size.
        "" if kind.is_log() => OutputArgs::from_arg_matches(matches)
            .is_ok_and(|output| !output.format.is_picture() && check_format_of_logs(&output).is_ok()),
        // Its usual tables count messages.
        "stats" => !kind.is_log(),
        "diff" => kind == InputKind::Capture || !has(line, &["--message"]),
        _ => true,
    }
}

/// Whether the rows of a list have all that `--fields` names.
fn has_its_columns(line: &CommandLine<'_>, kinds: &[InputKind], catalogue: &Catalogue) -> bool {
    if line.name != "list" {
        return true;
    }
    let are_segments = kinds.contains(&InputKind::Records);
    let tables = if are_segments || has(line, &["--records"]) {
        vec![Table::Records.names_in_list()]
    } else if has(line, &["--partitions"]) {
        vec![Table::Partitions.names_in_list()]
    } else {
        Vec::new()
    };
    let names = Names::new(catalogue).in_tables(&tables).in_segments(are_segments);
    values(line, "fields")
        .flat_map(|list| list.split(','))
        .all(|name| names.column(name, &mut Vec::new()).is_ok())
}

/// Whether a line has one of these words.
pub(super) fn has(line: &CommandLine<'_>, names: &[&str]) -> bool {
    line.words.iter().any(|word| names.contains(&word.text.as_str()))
}

/// The values of the option with an id.
pub(super) fn values<'l>(line: &'l CommandLine<'_>, id: &str) -> std::vec::IntoIter<&'l str> {
    let words = line.words.iter().filter(|word| word.is_value_of(id));
    Vec::from_iter(words.map(|word| word.text.as_str())).into_iter()
}
