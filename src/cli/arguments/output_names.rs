//! What the name of an output promises. Without `--format`, it chooses the format.

use std::path::{Path, PathBuf};

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command, CommandFactory};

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

static FORMATS: [NamedFormat; 8] = [
    NamedFormat { extensions: &["html", "htm"], values: &["html"], what: "a page" },
    NamedFormat { extensions: &["json", "jsonl", "ndjson"], values: &["json", "ndjson"], what: "JSON" },
    NamedFormat { extensions: &["csv"], values: &["csv"], what: "CSV" },
    NamedFormat { extensions: &["tsv"], values: &["tsv"], what: "TSV" },
    NamedFormat { extensions: &["parquet"], values: &["parquet"], what: "Parquet" },
    NamedFormat { extensions: &["svg"], values: &["svg"], what: "a picture" },
    NamedFormat { extensions: &["md"], values: &["markdown"], what: "Markdown" },
    NamedFormat { extensions: &["adoc"], values: &["asciidoc"], what: "AsciiDoc" },
];

/// Only a repair has bytes as its result. Otherwise, `-o *.bin` would copy one input over another.
static REPAIRED_BYTES: NamedFormat = NamedFormat { extensions: &["bin"], values: &["raw"], what: "bytes" };

/// Whether a file is named like a packet capture, which can be compressed.
pub fn is_capture_name(path: &Path) -> bool {
    let is_compressed = ["gz", "zst", "lz4"].iter().any(|extension| has_extension(path, extension));
    let plain = if is_compressed { path.with_extension("") } else { path.to_owned() };
    ["pcap", "pcapng", "cap"].iter().any(|extension| has_extension(&plain, extension))
}

/// The program with another default for `--format`, if the name of the output stands for one that the command has.
pub fn with_named_format(matches: &ArgMatches) -> Option<Command> {
    let output = TextOutput::of(matches)?;
    if output.option_for_text().is_some() {
        return None;
    }
    let value = value_for(output.command(), output.named_format()?)?;
    let with_default = |command: Command| command.mut_arg("format", |format| format.default_value(value));
    Some(match matches.subcommand_name() {
        Some(name) => output.program.mut_subcommand(name, with_default),
        None => with_default(output.program),
    })
}

/// Says how to get what the name of the output stands for, if it gets plain text all the same.
pub fn advice(matches: &ArgMatches) -> Option<String> {
    let output = TextOutput::of(matches)?;
    let command = output.command();
    let reads_captures = command.get_arguments().any(|argument| argument.get_id() == "keylog");
    let way = if is_capture_name(output.path) && command.get_name() == "proxy" {
        "-w records the traffic".to_owned()
    } else if is_capture_name(output.path) && reads_captures {
        "kdissect cut writes a capture".to_owned()
    } else {
        let format = output.named_format()?;
        match output.option_for_text() {
            Some(option) if value_for(command, format).is_some() => {
                format!("--{option} has no other format")
            }
            _ if reads_captures => {
                let value = value_for(output.program.find_subcommand("export")?, format)?;
                format!("kdissect export --format {value} writes {}", format.what)
            }
            _ => return None,
        }
    };
    Some(format!("{} will contain plain text; {way}", escape::file_name(output.path)))
}

/// A file that would get plain text, although no option asks for that.
struct TextOutput<'o> {
    program: Command,
    /// The name of the subcommand, or an empty one.
    name: &'o str,
    matches: &'o ArgMatches,
    path: &'o Path,
}

impl<'o> TextOutput<'o> {
    fn of(matches: &'o ArgMatches) -> Option<TextOutput<'o>> {
        let (name, matches) = matches.subcommand().unwrap_or(("", matches));
        let path = matches.try_get_one::<PathBuf>("output").ok()??;
        let is_text = matches.try_get_raw("format").ok()??.all(|format| format == "text");
        // With a format for records, the user decides what the lines are.
        let has_own_format = matches!(matches.try_get_raw("record_format"), Ok(Some(_)));
        if !is_text || has_own_format || matches.value_source("format") != Some(ValueSource::DefaultValue) {
            return None;
        }
        // Most runs have no such file, and need not build the command line again.
        Some(TextOutput { program: Args::command(), name, matches, path })
    }

    fn command(&self) -> &Command {
        self.program.find_subcommand(self.name).unwrap_or(&self.program)
    }

    fn named_format(&self) -> Option<&'static NamedFormat> {
        let is_named =
            |format: &NamedFormat| format.extensions.iter().any(|one| has_extension(self.path, one));
        if is_named(&REPAIRED_BYTES) && matches!(self.matches.try_get_raw("repair"), Ok(Some(_))) {
            return Some(&REPAIRED_BYTES);
        }
        FORMATS.iter().find(|format| is_named(format))
    }

    /// A given option that cannot be used with `--format`, such as `--literal`.
    fn option_for_text(&self) -> Option<&str> {
        let is_given = |option: &&Arg| {
            self.matches.value_source(option.get_id().as_str()) == Some(ValueSource::CommandLine)
        };
        let needs_text = |option: &&Arg| {
            self.command().get_arg_conflicts_with(option).iter().any(|other| other.get_id() == "format")
        };
        self.command().get_arguments().filter(is_given).find(needs_text)?.get_long()
    }
}

/// The value with which a command writes JSON.
pub fn json_value(command: &Command) -> Option<&'static str> {
    value_for(command, FORMATS.iter().find(|format| format.extensions.contains(&"json"))?)
}

/// The value with which a command writes a format.
fn value_for(command: &Command, format: &NamedFormat) -> Option<&'static str> {
    let known = command.get_arguments().find(|argument| argument.get_id() == "format")?.get_possible_values();
    format.values.iter().copied().find(|value| known.iter().any(|one| one.matches(value, false)))
}
