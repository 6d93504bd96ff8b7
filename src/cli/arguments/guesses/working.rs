//! Makes sure that a suggested command line works. A guess corrects one mistake, and the line can have more.

use std::ffi::OsString;
use std::sync::Arc;

use super::files::{has, kinds_of, takes_its_files, values};
use super::operands::{is_file_name, is_known_by};
use super::{Guess, quoted, shown, whole};
use crate::cli::arguments::api_versions::{self, spelled_out};
use crate::cli::arguments::filter::numbers;
use crate::cli::arguments::secrets::hide;
use crate::cli::arguments::word_roles::{CommandLine, Role, Word, option};
use crate::cli::commands::stats;
use crate::cli::inputs::selectors::Task;
use kdissect::protocol::layout::Catalogue;
use kdissect::query::expression::Query;

/// The options that stand in for a file.
const INPUTS: [&str; 3] = ["--hex", "--base64", "--explain"];
/// The options of which `follow` needs one.
const FOLLOWED: [&str; 6] =
    ["--connection", "--group", "--client-id", "--topic", "--transactional-id", "--producer-id"];

impl Guess<'_> {
    /// A command line with these words, completed as far as that is obvious. `None` if it would fail.
    pub(super) fn working(&self, command: &str, words: &[&str]) -> Option<String> {
        let catalogue = Arc::new(Catalogue::embedded());
        let line = self.read(command, words);
        let mut completed = Vec::new();
        for word in &line.words {
            if word.is_for_file() && !is_file_name(&word.text) {
                completed.extend(as_filter(&line, &word.text, &catalogue)?);
            } else if is_valid(&line, word, &catalogue) {
                completed.push(word.text.clone());
            } else if word.is_value_of("by") {
                completed.push(stats::table_meant_by(&word.text)?);
            } else {
                return None;
            }
        }
        // An option that lacks its value would take a placeholder for it.
        let last = line.words.last().and_then(|word| match word.role {
            Role::Option => option(line.command, &word.text),
            _ => None,
        });
        if last.is_some_and(|option| option.get_action().takes_values()) {
            return None;
        }
        completed.extend(self.missing(&line)?.into_iter().map(str::to_owned));
        let words = Vec::from_iter(completed.iter().map(String::as_str));
        let arguments = spelled_out(self.program, whole(line.name, &words).map(OsString::from).collect());
        let matches = self.program.clone().try_get_matches_from(arguments).ok()?;
        takes_its_files(&self.read(line.name, &words), &matches, &catalogue).then(|| shown(line.name, &words))
    }

    /// Like [`Guess::working`], with the help of the command as the last resort.
    pub(super) fn working_or_help(&self, command: &str, words: &[&str]) -> String {
        self.working(command, words).unwrap_or_else(|| help(command))
    }

    /// Advice to use some options, which the words have.
    pub(super) fn with_options(&self, options: &[&str], words: &[&str]) -> String {
        match self.working(self.line.name, words) {
            Some(line) => format!("try: {line}"),
            None => format!("use {} (see `{}`)", options.join(" "), help(self.line.name)),
        }
    }

    fn read(&self, command: &str, words: &[&str]) -> CommandLine<'_> {
        CommandLine::read(self.program, &Vec::from_iter(whole(command, words).map(OsString::from)))
    }

    /// Placeholders for the input and the output, if a line needs them. `None` if it lacks something else.
    fn missing(&self, line: &CommandLine<'_>) -> Option<Vec<&'static str>> {
        let files = |line: &CommandLine<'_>| {
            line.words.iter().filter(|word| word.is_for_file() && is_file_name(&word.text)).count()
        };
        let mut missing = Vec::new();
        if line.has("files") && files(line) == 0 && !has(line, &INPUTS) {
            // An option has taken the file for its value.
            if files(&self.line) > 0 {
                return None;
            }
            missing.push("FILE");
        }
        let has_output = has(line, &["-o", "--output"]);
        match line.name {
            // A picture shows one message, and a file can have more.
            "" if values(line, "format").any(|format| format == "svg") && !has(line, &INPUTS) => {
                match values(line, "first").next_back() {
                    None => missing.extend(["--first", "1"]),
                    Some("1") => {}
                    Some(_) => return None,
                }
            }
            "diff" if files(line) < 2 && !has(line, &["--message", "--frame", "--hex"]) => return None,
            // These formats need one table by names, which only the user can choose.
            "stats" if has(line, &["csv", "tsv"]) => return None,
            "follow" if !has(line, &FOLLOWED) => return None,
            "export" if !has_output && !has(line, &["csv", "ndjson"]) => missing.extend(["-o", "DIR"]),
            "cut" | "scrub" if !has_output => missing.extend(["-o", "OUTPUT"]),
            _ => {}
        }
        Some(missing)
    }
}

/// The command that shows the help of a command.
pub(super) fn help(command: &str) -> String {
    shown(command, &["--help"])
}

/// Whether a word reaches the user as it is. Otherwise it is hidden as a secret, or cannot be quoted.
pub(super) fn can_be_shown(word: &str) -> bool {
    quoted(word) != "..." && hide(word) == word
}

/// The filter that a word in the place of a file stands for: the number of a message, or an API.
fn as_filter(line: &CommandLine<'_>, text: &str, catalogue: &Catalogue) -> Option<[String; 2]> {
    if !line.has("expression") {
        return None;
    }
    if text.split(',').all(|part| numbers(part).is_ok()) {
        return Some(["--message".to_owned(), text.to_owned()]);
    }
    let (name, version) = api_versions::split(text);
    // A number is meant as that of a message, even if an API has it for its key.
    let api = catalogue.find_api(name).filter(|_| name.parse::<i64>().is_err())?;
    if version.is_none()
        && Task::of_command(line.name).is_some_and(|task| task.may_need_version(&kinds_of(line)))
    {
        return Some(["--where".to_owned(), format!("api == {}", api.name)]);
    }
    Some(["--api".to_owned(), text.to_owned()])
}

/// Whether a word passes the checks that a command makes after clap's.
fn is_valid(line: &CommandLine<'_>, word: &Word<'_>, catalogue: &Arc<Catalogue>) -> bool {
    if !can_be_shown(&word.text) {
        return false;
    }
    match word.role {
        Role::Unknown => false,
        Role::Operand(Some(_)) if !word.is_for_file() => is_known_by(line.name, &word.text, catalogue),
        _ if word.is_value_of("expression") => Query::parse(&word.text, catalogue).is_ok(),
        _ if word.is_value_of("by") => word.text.split(',').all(|name| stats::has_table(name, catalogue)),
        _ if word.is_value_of("api") => {
            word.text.split(',').all(|api| catalogue.find_api(api_versions::split(api).0).is_some())
        }
        _ => true,
    }
}
