//! Questions that `list` answers: for the records of a capture, and for the columns of tshark's `-T fields`.

use super::Guess;
use super::files::has;
use super::operands::{exists, is_file_name};
use super::working::help;
use crate::cli::arguments::word_roles::{Role, option};

impl Guess<'_> {
    /// `records FILE` or `partitions FILE`, and `--records` without a level of detail.
    pub(super) fn as_rows(&self) -> Option<String> {
        if !self.line.name.is_empty() {
            return None;
        }
        let mut words = self.words();
        let has_input =
            words.iter().any(|word| is_file_name(word)) || has(&self.line, &["--hex", "--base64"]);
        let place = self.line.words.iter().position(|word| match word.role {
            Role::Option => word.text == "--records",
            Role::Operand(_) => {
                has_input && matches!(&*word.text, "records" | "partitions") && !exists(&word.text)
            }
            _ => false,
        })?;
        // Any other word after it is meant as a level of detail.
        let is_value = |next: &&str| !is_file_name(next) && !next.starts_with('-');
        let levels = option(self.program, "--records")?.get_possible_values();
        let next = words.get(place + 1).copied().filter(is_value);
        if next.is_some_and(|next| {
            words[place] == "--records" || levels.iter().any(|level| level.matches(next, false))
        }) {
            return None;
        }
        let rows = words.remove(place).trim_start_matches('-');
        // A verb, as in `show records FILE`, adds nothing.
        if place == 1 && !exists(words[0]) && matches!(self.command_for(words[0]), Some("" | "list")) {
            words.remove(0);
        }
        let flag = format!("--{rows}");
        Some(format!("to list {rows}, {}", self.list_with(&flag, &[&[flag.as_str()][..], &words].concat())))
    }

    /// `-T fields -e NAME`. The `-T` has become `--format` by now.
    pub(super) fn as_fields(&self) -> Option<String> {
        let (mut names, mut others, mut wants_fields) = (Vec::new(), Vec::new(), false);
        let mut words = self.line.words.iter().zip(self.words()).peekable();
        while let Some((word, text)) = words.next() {
            match (word.role, text) {
                (Role::Option, "--format") if words.next_if(|(_, format)| *format == "fields").is_some() => {
                    wants_fields = true;
                }
                // All messages are Kafka's.
                (Role::Option, "--where") if words.next_if(|(_, filter)| *filter == "kafka").is_some() => {}
                (Role::Unknown, "-e") => {
                    names.extend(
                        words
                            .next_if(|(name, _)| name.is_operand() && !exists(&name.text))
                            .map(|(_, name)| name),
                    );
                }
                (Role::Unknown, "-E") => {
                    if words.next().is_some_and(|(_, setting)| setting == "separator=,") {
                        others.extend(["--format", "csv"]);
                    }
                }
                // Addresses are never resolved to names.
                (Role::Unknown, "-n")
                    if words.peek().is_none_or(|(_, next)| next.parse::<u64>().is_err()) => {}
                (Role::Unknown, _) if wants_fields && text.starts_with("-e") => names.push(&text[2..]),
                _ => others.push(text),
            }
        }
        if !self.line.has("files") || !self.keeps_question("list", &others) {
            return None;
        }
        let names = names.join(",");
        let words = [&["--fields", names.as_str()][..], &others].concat();
        // Other programs have an -e too.
        if !wants_fields && (names.is_empty() || self.working("list", &words).is_none()) {
            return None;
        }
        Some(format!("to print fields, {}", self.list_with("--fields NAMES", &words)))
    }

    /// Advice to use `list` with an option, which the words have.
    fn list_with(&self, option: &str, words: &[&str]) -> String {
        match self.working("list", words) {
            Some(line) => format!("try: {line}"),
            None => format!("use list {option} (see `{}`)", help("list")),
        }
    }
}
