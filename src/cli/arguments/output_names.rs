//! What the name of an output promises. The format never depends on it, so that scripts get what they ask for.

use std::path::{Path, PathBuf};

use clap::parser::ValueSource;
use clap::{ArgMatches, Command, CommandFactory};

use super::options::Args;
use kdissect::support::escape;
use kdissect::support::text_file::has_extension;

/// The files of a format.
struct NamedFormat {
    extensions: &'static [&'static str],
    /// The values of `--format` that write them, the best one first.
    values: &'static [&'static str],
    what: &'static str,
}

const FORMATS: [NamedFormat; 7] = [
    NamedFormat { extensions: &["html", "htm"], values: &["html"], what: "a page" },
    NamedFormat { extensions: &["json", "jsonl", "ndjson"], values: &["json", "ndjson"], what: "JSON" },
    NamedFormat { extensions: &["csv"], values: &["csv"], what: "CSV" },
    NamedFormat { extensions: &["parquet"], values: &["parquet"], what: "Parquet" },
    NamedFormat { extensions: &["svg"], values: &["svg"], what: "a picture" },
    NamedFormat { extensions: &["md"], values: &["markdown"], what: "Markdown" },
    NamedFormat { extensions: &["adoc"], values: &["asciidoc"], what: "AsciiDoc" },
];

/// Whether a file is named like a packet capture, which can be compressed.
pub fn is_capture_name(path: &Path) -> bool {
    let is_compressed = ["gz", "zst", "lz4"].iter().any(|extension| has_extension(path, extension));
    let plain = if is_compressed { path.with_extension("") } else { path.to_owned() };
    ["pcap", "pcapng", "cap"].iter().any(|extension| has_extension(&plain, extension))
}

/// Says how to get the format that the name of the output stands for, if it gets plain text by default.
pub fn advice(matches: &ArgMatches) -> Option<String> {
    let (name, matches) = matches.subcommand().unwrap_or(("", matches));
    let path = matches.try_get_one::<PathBuf>("output").ok()??;
    let is_text = matches.try_get_raw("format").ok()??.all(|format| format == "text");
    // With a format for records, the user decides what the lines are.
    let has_own_format = matches!(matches.try_get_raw("record_format"), Ok(Some(_)));
    if !is_text || has_own_format || matches.value_source("format") != Some(ValueSource::DefaultValue) {
        return None;
    }
    let program = Args::command();
    let command = program.find_subcommand(name).unwrap_or(&program);
    let reads_captures = command.get_arguments().any(|argument| argument.get_id() == "keylog");
    let way = if is_capture_name(path) && name == "proxy" {
        "-w records the traffic".to_owned()
    } else if is_capture_name(path) && reads_captures {
        "kdissect cut writes a capture".to_owned()
    } else {
        let format =
            FORMATS.iter().find(|format| format.extensions.iter().any(|one| has_extension(path, one)))?;
        match value_for(command, format) {
            Some(value) => format!("add --format {value} for {}", format.what),
            None if reads_captures => {
                let value = value_for(program.find_subcommand("export")?, format)?;
                format!("kdissect export --format {value} writes {}", format.what)
            }
            None => return None,
        }
    };
    Some(format!("{} gets plain text; {way}", escape::file_name(path)))
}

/// The value with which a command writes a format.
fn value_for(command: &Command, format: &NamedFormat) -> Option<&'static str> {
    let known = command.get_arguments().find(|argument| argument.get_id() == "format")?.get_possible_values();
    format.values.iter().copied().find(|value| known.iter().any(|one| one.matches(value, false)))
}
