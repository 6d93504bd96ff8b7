//! Accepts the options for the terminal before a command too, as git does: `kdissect --no-pager list a.pcap`.

use std::ffi::OsString;
use std::path::Path;

use clap::{Command, ValueEnum};

use super::options::ColorArg;
use super::word_roles::{CommandLine, Role, option};

/// Moves such options behind the command. They are dropped if the command repeats them, or has neither colors nor a
/// pager, so that an alias with them works for all commands.
pub fn after_command(program: &Command, arguments: Vec<OsString>) -> Vec<OsString> {
    let mut leading = Vec::new();
    let mut next = 1;
    while let Some((name, len)) = arguments.get(next..).and_then(terminal_option) {
        leading.push((name, next..next + len));
        next += len;
    }
    // After an option, a file with the name of a command remains a file.
    let is_command = |word: &OsString| program.find_subcommand(word).is_some() && !Path::new(word).is_file();
    if leading.is_empty() || !arguments.get(next).is_some_and(is_command) {
        return arguments;
    }
    let mut moved = [&arguments[..1], &arguments[next..]].concat();
    for (name, words) in leading.into_iter().rev() {
        let line = CommandLine::read(program, &moved);
        let is_repeated =
            line.words.iter().any(|word| matches!(word.role, Role::Option) && word.text == name);
        if option(line.command, name).is_some() && !is_repeated {
            moved.splice(2..2, arguments[words].iter().cloned());
        }
    }
    moved
}

/// The name of the option that some words begin with, and the number of words that it takes.
fn terminal_option(words: &[OsString]) -> Option<(&'static str, usize)> {
    let (when, len) = match words.first()?.to_str()? {
        "--no-pager" => return Some(("--no-pager", 1)),
        "--color" => (words.get(1)?.to_str()?, 2),
        other => (other.strip_prefix("--color=")?, 1),
    };
    ColorArg::from_str(when, false).is_ok().then_some(("--color", len))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::arguments::options::Args;

    #[test]
    fn only_options_for_the_terminal_move() {
        let words = |text: &str| Vec::from_iter(format!("kdissect {text}").split(' ').map(OsString::from));
        for (typed, expected) in [
            ("--no-pager --color never list a.pcap", "list --no-pager --color never a.pcap"),
            ("--color=always page Fetch v4", "page --color=always Fetch v4"),
            ("--color never list --color=always a.pcap", "list --color=always a.pcap"),
            ("--no-pager encode a.json", "encode a.json"),
        ] {
            assert_eq!(after_command(&Args::command(), words(typed)), words(expected));
        }
        for typed in
            ["--no-pager a.bin", "--color list a.pcap", "--color pink list", "--no-size list", "--color"]
        {
            assert_eq!(after_command(&Args::command(), words(typed)), words(typed));
        }
    }
}
