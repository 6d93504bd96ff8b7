//! The help of `-h`: the common options and three examples, in 40 lines of 80 columns, or 50 for a command.
//!
//! It is derived from the full definition when it is printed, so parsing, `--help`, the manual pages and the
//! completions keep every option.

use std::ffi::OsString;

use clap::builder::StyledStr;
use clap::error::ErrorKind;
use clap::{Arg, ArgAction, Command, CommandFactory};

use super::options::Args;
use super::settings;
use crate::cli::commands::{GROUPS, group, with_commands};

const ABOUT: &str = "Explain every byte of Kafka frames, packet captures and log files";

/// The common options of the program itself. The list of commands leaves a single line for each.
const PROGRAM_OPTIONS: [(&str, &str); 11] = [
    ("hex", "Read the bytes from this text instead of a file"),
    ("response", "Treat the frames as responses"),
    ("api", "API of responses that come without their requests"),
    ("api-version", "API version of such responses"),
    ("view", "page, tree, compact, annotated, table, bytes, sizes"),
    ("at", "Explain one field, by its offset or its name"),
    ("repair", "Show a malformed message as it was meant"),
    ("format", "text (default), json, html, svg and others"),
    ("output", "Write to a file instead of standard output"),
    ("message", "Only these messages of a capture, such as 10-20"),
    ("where", "Only matching messages: 'api == Produce && error'"),
];

/// The first three commands to try.
pub const MAIN_USES: &str = concat!(
    "  kdissect frame.bin        each byte of a message, and which field is wrong\n",
    "  kdissect capture.pcap     the messages of a capture\n",
    "  kdissect tour encoding    a lesson on the wire format"
);

/// The common options of the commands that have too many. The other commands show all of theirs.
const COMMAND_OPTIONS: [(&str, &[&str]); 11] = [
    ("check", &["hex", "fail-on", "ignore", "explain", "format", "output", "client-id", "keylog"]),
    (
        "list",
        &[
            "api",
            "topic",
            "client-id",
            "group",
            "errors",
            "slower-than",
            "grep",
            "where",
            "fields",
            "sort",
            "format",
            "partitions",
            "records",
        ],
    ),
    (
        "stats",
        &["by", "partitions", "records", "sort", "interval", "top", "format", "output", "topic", "where"],
    ),
    ("follow", &["connection", "group", "client-id", "topic", "transactional-id", "producer-id", "format"]),
    ("explore", &["api", "topic", "errors", "grep", "where", "keylog"]),
    ("proxy", &["write", "quiet", "listen", "advertise", "fail-on", "tls", "errors", "view"]),
    ("cut", &["messages", "output", "connection", "topic", "errors", "from", "to", "where"]),
    ("scrub", &["key", "messages", "output", "connection", "topic", "errors"]),
    ("export", &["output", "format", "tables", "host-name", "where"]),
    ("diff", &["hex", "response", "api", "api-version", "frame", "message", "ignore", "format"]),
    ("send", &["hex", "api", "api-version", "write", "command-config", "tls", "format"]),
];

/// The short help, if the arguments ask for one with `-h`.
pub fn of(arguments: &[OsString]) -> Option<StyledStr> {
    // This definition has no other way to ask for help, so `--help` and `help` do not end here.
    let error = program().try_get_matches_from(arguments).err()?;
    (error.kind() == ErrorKind::DisplayHelp).then(|| error.render())
}

fn program() -> Command {
    let program = Args::command();
    let commands = commands(&program);
    let program = with_commands(program, &format!("{MAIN_USES}\n\n"), &commands);
    let program = program.disable_help_flag(true).disable_help_subcommand(true);
    let program = program.mut_args(|option| {
        match PROGRAM_OPTIONS.iter().position(|(name, _)| option.get_long() == Some(name)) {
            Some(index) => {
                let has_value = option.get_action().takes_values();
                let option = option.hide_default_value(has_value).hide_possible_values(has_value);
                option.help(PROGRAM_OPTIONS[index].1).help_heading(None).display_order(index)
            }
            None => option.hide(true),
        }
    });
    let program = program.disable_version_flag(true).arg(help_flag());
    program.about(ABOUT).after_help(None).mut_subcommands(shortened)
}

/// The groups of `--help`. There is only room to describe the commands of the first.
fn commands(program: &Command) -> String {
    let [(title, names), others @ ..] = GROUPS;
    let mut text = group(program, title, names);
    for (title, names) in others {
        let names =
            Vec::from_iter(names.iter().copied().filter(|name| program.find_subcommand(name).is_some()));
        let names = textwrap::fill(&names.join(", "), settings::width().clamp(40, 80) - 2);
        text += &format!("{}{}\n", group(program, title, &[]), textwrap::indent(&names, "  "));
    }
    text
}

fn shortened(command: Command) -> Command {
    let Some((_, common)) = COMMAND_OPTIONS.iter().find(|(name, _)| *name == command.get_name()) else {
        return command;
    };
    let notes = with_three_examples(&command.get_after_help().map(ToString::to_string).unwrap_or_default());
    let command =
        command.mut_args(|option| match common.iter().position(|name| option.get_long() == Some(name)) {
            Some(index) => option.help_heading(None).display_order(index),
            None if option.is_positional() => option,
            None => option.hide(true),
        });
    command.arg(help_flag()).after_help(notes)
}

fn help_flag() -> Arg {
    let flag = Arg::new("summary").short('h').action(ArgAction::HelpShort);
    flag.help("Print this summary; --help has all options").help_heading(None).display_order(usize::MAX)
}

/// Shortens the paragraph of examples, which has one on each line.
fn with_three_examples(notes: &str) -> String {
    let paragraphs = notes.split("\n\n").map(|paragraph| {
        let lines = if paragraph.starts_with("Examples:") { 1 + 3 } else { usize::MAX };
        paragraph.lines().take(lines).collect::<Vec<_>>().join("\n")
    });
    paragraphs.collect::<Vec<_>>().join("\n\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_common_options_exist() {
        let has =
            |command: &Command, name: &str| command.get_arguments().any(|one| one.get_long() == Some(name));
        let full = Args::command();
        for (name, _) in PROGRAM_OPTIONS {
            assert!(has(&full, name), "{name}");
        }
        for (command, names) in COMMAND_OPTIONS {
            match full.find_subcommand(command) {
                Some(found) => names.iter().for_each(|name| assert!(has(found, name), "{command} {name}")),
                None => assert!(matches!(command, "proxy" | "send"), "{command}"),
            }
        }
        program().debug_assert();
    }
}
