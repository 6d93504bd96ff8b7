//! Whether the command and the filters of a suggestion apply to the kinds of files that it names.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use clap::{ArgMatches, FromArgMatches};

use crate::cli::arguments::api_versions;
use crate::cli::arguments::filter::FilterArgs;
use crate::cli::arguments::word_roles::CommandLine;
use crate::cli::inputs::pasted_text::{TEXT_HEAD, shows_packets};
use crate::cli::inputs::rows::{has_records, log_file};
use kdissect::capture::file::recognize;
use kdissect::input::log::files_in;
use kdissect::protocol::layout::Catalogue;
use kdissect::questions::query::Query;

/// The formats that log files do not have.
const ONLY_FOR_MESSAGES: [&str; 4] = ["svg", "markdown", "asciidoc", "raw"];

#[derive(Clone, Copy, PartialEq, Eq)]
enum FileKind {
    Capture,
    Frames,
    /// A log segment, or a directory with one.
    Records,
    /// Another log file, such as an index.
    OtherLog,
}

impl FileKind {
    /// `None` if the file is missing or unreadable, or a pipe, which can only be read once.
    fn of(path: &Path) -> Option<FileKind> {
        let is_segment = |path: &Path| log_file(path).is_some_and(|file| has_records(&file));
        if path.is_dir() {
            let has_segment = files_in(path).ok()?.iter().any(|path| is_segment(path));
            return Some(if has_segment { FileKind::Records } else { FileKind::OtherLog });
        }
        if !path.is_file() {
            return None;
        }
        if let Some(file) = log_file(path) {
            return Some(if has_records(&file) { FileKind::Records } else { FileKind::OtherLog });
        }
        let (is_capture, bytes) = recognize(File::open(path).ok()?).ok()?;
        let mut head = Vec::new();
        bytes.take(TEXT_HEAD).read_to_end(&mut head).ok()?;
        Some(if is_capture || shows_packets(&head) { FileKind::Capture } else { FileKind::Frames })
    }
}

/// Whether a line can work with its files. `matches` is what clap has made of it.
pub(super) fn takes_its_files(line: &CommandLine<'_>, matches: &ArgMatches) -> bool {
    let files = line.words.iter().filter(|word| word.is_for_file());
    let kinds = Vec::from_iter(files.filter_map(|word| FileKind::of(Path::new(&word.text))));
    if !matches!(line.name, "" | "diff") && kinds.iter().any(|kind| *kind != kinds[0]) {
        return false;
    }
    let own = matches.subcommand().map_or(matches, |(_, own)| own);
    let filter = if line.has("expression") { FilterArgs::from_arg_matches(own).ok() } else { None };
    let filter = filter.unwrap_or_default();
    kinds.into_iter().all(|kind| match kind {
        FileKind::Capture => true,
        FileKind::Frames => takes_frames(line, &filter),
        FileKind::Records => takes_logs(line, &filter),
        FileKind::OtherLog => takes_logs(line, &filter) && !matches!(line.name, "list" | "export"),
    })
}

fn takes_frames(line: &CommandLine<'_>, filter: &FilterArgs) -> bool {
    // For some commands, an API describes the frames, and needs a version.
    let lacks_version = !has(line, &["--api-version"])
        && values(line, "api").any(|api| !api.contains(',') && api_versions::split(api).1.is_none());
    match line.name {
        "scrub" | "cut" | "decrypt" => false,
        "check" => !lacks_version && !has_filter(line, filter),
        "diff" => !lacks_version && !has(line, &["--message"]),
        "" if lacks_version || has(line, &["--with"]) => false,
        _ => filter.for_packets().is_none(),
    }
}

fn takes_logs(line: &CommandLine<'_>, filter: &FilterArgs) -> bool {
    let is_about_records = |text: &String| {
        Query::parse(text, &Catalogue::embedded()).is_ok_and(|query| query.is_about_records())
    };
    let selects_messages = filter.for_captures().is_some()
        || has(line, &["--api", "--api-version", "--requests", "--responses", "--with"])
        || !filter.expression.iter().all(is_about_records);
    match line.name {
        _ if selects_messages => false,
        "" => !values(line, "format").any(|format| ONLY_FOR_MESSAGES.contains(&format)),
        "list" | "export" | "explore" => !has(line, &["--topic"]),
        "check" => !has_filter(line, filter),
        _ => false,
    }
}

fn has_filter(line: &CommandLine<'_>, filter: &FilterArgs) -> bool {
    filter.for_captures().is_some() || has(line, &["--topic", "--where", "--grep"])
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
