//! The options of a command as they were typed, to show them or to repeat them in another command.

use clap::ArgMatches;
use clap::parser::ValueSource;

use super::filter::{FilterArgs, MessageArgs};
use kdissect::support::escape;

/// The arguments of a command, from the same parse as its settings.
#[derive(Debug)]
pub struct GivenArguments(ArgMatches);

/// An option with one of its values.
pub struct GivenOption {
    /// The name without dashes.
    pub long: String,
    /// `None` for a flag.
    pub value: Option<String>,
}

impl GivenArguments {
    /// The arguments of the command that a command line runs.
    pub fn of(matches: &ArgMatches) -> GivenArguments {
        GivenArguments(matches.subcommand().map_or(matches, |(_, command)| command).clone())
    }

    /// Whether an option was typed, and does not only have its default.
    pub fn has(&self, id: &str) -> bool {
        self.0.value_source(id) == Some(ValueSource::CommandLine)
    }

    /// The options that belong to the group `A`.
    pub fn options<A: clap::Args>(&self) -> Vec<GivenOption> {
        let command = A::augment_args(clap::Command::new("group"));
        let mut options = Vec::new();
        for option in command.get_arguments() {
            let id = option.get_id().as_str();
            let Some(long) = option.get_long() else { continue };
            if !self.has(id) {
                continue;
            }
            let with = |value| GivenOption { long: long.to_owned(), value };
            if option.get_action().takes_values() {
                options.extend(self.values(id).into_iter().map(Some).map(with));
            } else {
                options.push(with(None));
            }
        }
        options
    }

    /// The filter options, without those that say how to read a capture.
    pub fn filters(&self) -> Vec<GivenOption> {
        let mut options = self.options::<MessageArgs>();
        options.extend(self.options::<FilterArgs>());
        options.retain(|option| !matches!(&*option.long, "port" | "keylog"));
        options
    }

    /// A command for a shell, with these first words and options, and the same files. `None` if a word cannot be quoted.
    pub fn command_line(&self, start: &[&str], options: Vec<GivenOption>) -> Option<String> {
        let mut words = Vec::from_iter(["kdissect"].iter().chain(start).map(|word| word.to_string()));
        for GivenOption { long, value } in options {
            words.extend(match value {
                Some(value) => option_words(&long, value),
                None => vec![format!("--{long}")],
            });
        }
        let files = self.values("files");
        if files.iter().any(|file| file.starts_with('-') && file != "-") {
            words.push("--".to_owned());
        }
        let quoted: Option<Vec<_>> =
            words.iter().chain(&files).map(|word| escape::posix_word(word)).collect();
        Some(quoted?.join(" "))
    }

    fn values(&self, id: &str) -> Vec<String> {
        self.0.get_raw(id).into_iter().flatten().map(|value| value.to_string_lossy().into_owned()).collect()
    }
}

/// The words of an option with a value, which must not pass for another option.
pub fn option_words(long: &str, value: impl ToString) -> Vec<String> {
    match value.to_string() {
        value if value.starts_with('-') => vec![format!("--{long}={value}")],
        value => vec![format!("--{long}"), value],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_do_not_become_options() {
        assert_eq!(option_words("group", "-o"), ["--group=-o"]);
        assert_eq!(option_words("group", "o"), ["--group", "o"]);
    }
}
