//! Finds the right command for a command line that has failed.
//!
//! `operands` handles words that are not files, and `options` the options and values that a command does not have.
//! `lists` has the questions that `list` answers. They look up a word in clap's definitions and in those of the protocol. `working` and `files` check what
//! they suggest.

mod files;
mod lists;
mod making;
mod operands;
mod options;
mod working;

use std::ffi::OsString;

use clap::{Command, CommandFactory};

use super::options::Args;
use super::word_roles::{CommandLine, Role};
use kdissect::support::escape;

/// More words than this that name no file are taken for bytes without quotes. Advice must not repeat those, since they
/// can be secret.
const MOST_MISSING_FILES: usize = 4;

/// Advice for arguments that clap has rejected.
pub fn after_usage_error(arguments: &[OsString]) -> Option<String> {
    let program = Args::command();
    let guess =
        Guess { line: CommandLine::read(&program, &without_line_buffering(arguments)), program: &program };
    // The names of fields would count as missing files.
    if let Some(advice) = guess.as_fields() {
        return Some(advice);
    }
    if guess.missing_files().count() > MOST_MISSING_FILES {
        return guess.as_bytes();
    }
    guess
        .as_making()
        .or_else(|| guess.as_rows())
        .or_else(|| guess.misplaced_command())
        .or_else(|| guess.wrong_option())
        .or_else(|| guess.surplus_operand())
}

/// Advice for a run that has failed with this message.
pub fn after_failure(arguments: &[OsString], message: &str) -> Option<String> {
    let program = Args::command();
    let guess = Guess { line: CommandLine::read(&program, arguments), program: &program };
    if guess.missing_files().count() > MOST_MISSING_FILES {
        return guess.as_bytes();
    }
    guess
        .as_making()
        .or_else(|| guess.as_rows())
        .or_else(|| guess.misplaced_command())
        .or_else(|| guess.wrong_operand(message))
}

/// Leaves out the `-l` of tcpdump and tshark, which has no number. As `--length`, it would take the next word.
fn without_line_buffering(arguments: &[OsString]) -> Vec<OsString> {
    let is_number = |word: &OsString| word.as_encoded_bytes().first().is_some_and(u8::is_ascii_digit);
    let is_kept =
        |index: &usize| arguments[*index] != "-l" || arguments.get(index + 1).is_some_and(is_number);
    (0..arguments.len()).filter(is_kept).map(|index| arguments[index].clone()).collect()
}

/// A command line that has failed.
struct Guess<'c> {
    program: &'c Command,
    line: CommandLine<'c>,
}

impl<'c> Guess<'c> {
    /// The program, whose name is empty here, and its commands.
    fn commands(&self) -> impl Iterator<Item = (&'c str, &'c Command)> {
        let commands = self.program.get_subcommands().map(|command| (command.get_name(), command));
        std::iter::once(("", self.program)).chain(commands)
    }

    /// The words as they were typed, but for the value of an unknown option such as `--password`.
    fn words(&self) -> Vec<&str> {
        let (mut texts, mut is_secret) = (Vec::new(), false);
        for word in &self.line.words {
            texts.push(if is_secret { "..." } else { word.text.as_str() });
            is_secret = matches!(word.role, Role::Unknown)
                && ["pass", "secret", "token"].iter().any(|part| word.text.contains(part));
        }
        texts
    }

    /// The words, with others in place of some.
    fn replaced<'w>(&'w self, places: std::ops::RangeInclusive<usize>, others: &[&'w str]) -> Vec<&'w str> {
        let words = self.words();
        [&words[..*places.start()], others, &words[*places.end() + 1..]].concat()
    }
}

fn whole<'w>(command: &'w str, words: &'w [&'w str]) -> impl Iterator<Item = &'w str> {
    let command = (!command.is_empty()).then_some(command);
    std::iter::once("kdissect").chain(command).chain(words.iter().copied())
}

/// A command line that is safe to paste into a shell.
fn shown(command: &str, words: &[&str]) -> String {
    Vec::from_iter(whole(command, words).map(quoted)).join(" ")
}

/// Quotes a word for a shell. A word that would need escapes is left out: secrets in messages are only hidden if
/// they are spelled as in the arguments.
fn quoted(word: &str) -> String {
    let needs_escapes = !cfg!(windows) && word.contains(['\'', '\\']);
    match escape::shell_word(word) {
        Some(quoted) if !needs_escapes && !word.contains(char::REPLACEMENT_CHARACTER) => quoted,
        _ => "...".to_owned(),
    }
}
