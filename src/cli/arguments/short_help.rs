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
    ("view", "page, tree, compact, table, bytes, sizes and others"),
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

/// The commands that get a line of their own. The others are only named.
const MAIN_COMMANDS: [(&str, &[&str]); 2] = [
    ("Read messages", &["list", "explore", "diff", "stats", "check"]),
    ("Learn the protocol", &["tour", "page", "apis", "types", "errors", "site"]),
];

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

fn commands(program: &Command) -> String {
    let main = MAIN_COMMANDS.map(|(title, names)| group(program, title, names)).concat();
    let is_other = |name: &&str| {
        program.find_subcommand(name).is_some()
            && MAIN_COMMANDS.iter().all(|(_, names)| !names.contains(name))
    };
    let others =
        Vec::from_iter(GROUPS.iter().flat_map(|(_, names)| *names).copied().filter(is_other)).join(", ");
    let others = textwrap::indent(&textwrap::fill(&others, settings::width().clamp(40, 80) - 2), "  ");
    format!("{main}{}{others}\n", group(program, "More commands (see --help)", &[]))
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
