//! Words in the place of a file or a name that are something else: a command, an API, a type, bytes.

use std::path::Path;

use clap::CommandFactory;

use super::{Guess, quoted, shown};
use crate::cli::arguments::api_versions;
use crate::cli::arguments::options::Args;
use crate::cli::arguments::settings::is_url;
use crate::cli::arguments::similar_names::{beginning_with, nearest, suggestion};
use crate::cli::arguments::word_roles::{Role, Word, option};
use kdissect::analysis::findings::Kind;
use kdissect::input::text;
use kdissect::learn::encodings::is_literal;
use kdissect::learn::glossary::Term;
use kdissect::learn::tour::TOURS;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::{ErrorCode, WireType};
use kdissect::render::page::structure::Structure;

/// The words that other programs have for a command. The empty name is kdissect without a command.
const SYNONYMS: [(&str, &[&str]); 12] = [
    (
        "",
        &["decode", "dissect", "parse", "show", "read", "dump", "print", "inspect", "explain", "open", "cat"],
    ),
    ("check", &["analyze", "analyse", "diagnose", "lint", "validate", "verify"]),
    ("list", &["ls", "grep", "search", "find", "filter"]),
    ("stats", &["statistics", "summary", "count", "top"]),
    ("explore", &["tui", "browse", "interactive"]),
    ("scrub", &["anonymize", "anonymise", "redact", "sanitize"]),
    ("export", &["convert"]),
    ("diff", &["compare"]),
    ("sample", &["generate", "example"]),
    ("page", &["doc", "docs", "describe", "schema"]),
    ("tour", &["learn", "tutorial"]),
    ("proxy", &["sniff", "listen"]),
];

/// The words that ask for the meaning of the name after them.
const QUESTIONS: [&str; 13] = [
    "explain", "describe", "define", "doc", "docs", "show", "what", "whatis", "info", "lookup", "help",
    "type", "error",
];

/// The synonyms of `list` that are followed by a text to search for.
const SEARCHES: [&str; 3] = ["grep", "search", "find"];

/// What a name stands for, and the command that explains it.
struct Meaning {
    what: &'static str,
    command: &'static str,
    /// The option that takes the name, if it is not an operand.
    option: Option<&'static str>,
}

impl Guess<'_> {
    /// A command after other arguments, or another word for one.
    pub(super) fn misplaced_command(&self) -> Option<String> {
        if let Some(advice) = self.as_question() {
            return Some(advice);
        }
        for (place, word) in self.missing_files() {
            let others = self.replaced(place..=place, &[]);
            if self.line.name.is_empty() && self.program.find_subcommand(&word.text).is_some() {
                let line = self.working_or_help(&word.text, &others);
                return Some(format!("the command must come first: {line}"));
            }
            if self.line.name.is_empty()
                && word.index == 1
                && let Some(command) = self.command_for(&word.text)
            {
                let search =
                    if SEARCHES.contains(&word.text.as_str()) { self.as_search(&others) } else { None };
                return Some(search.unwrap_or_else(|| self.other_command(command, &others)));
            }
        }
        None
    }

    /// A verb and a name without any file: `explain varint`, `--explain varint`, `what is a tombstone`.
    fn as_question(&self) -> Option<String> {
        let words = self.words();
        let (verb, rest) = words.split_first()?;
        let is_asking = QUESTIONS.contains(&verb.trim_start_matches('-')) && !exists(verb);
        if !is_asking || rest.iter().any(|word| is_file_name(word) || word.starts_with('-')) {
            return None;
        }
        let rest = rest.iter().copied().skip_while(|word| matches!(*word, "is" | "a" | "an" | "the"));
        let name = Vec::from_iter(rest).join(" ");
        let catalogue = Catalogue::embedded();
        let (api, version) = api_versions::split(&name);
        if api.parse::<i64>().is_err() && catalogue.find_api(api).is_some() {
            return about_api(api, version, &catalogue);
        }
        self.about_name(&name, &catalogue)
    }

    /// Advice to use a command, or none, with these words.
    pub(super) fn other_command(&self, command: &str, words: &[&str]) -> String {
        let line = self.working_or_help(command, words);
        if command.is_empty() {
            format!("dissecting needs no command: {line}")
        } else {
            format!("did you mean the command {command}? Try: {line}")
        }
    }

    /// The arguments of grep: a text, and files.
    fn as_search(&self, words: &[&str]) -> Option<String> {
        // Case is always ignored.
        let mut words = Vec::from_iter(words.iter().copied().filter(|word| *word != "-i"));
        if words.first().is_none_or(|text| exists(text) || text.starts_with('-')) {
            return None;
        }
        words.insert(0, "--grep");
        Some(format!("to search for a text, try: {}", self.working("list", &words)?))
    }

    /// The command that a word is a synonym of.
    pub(super) fn command_for(&self, word: &str) -> Option<&'static str> {
        let (command, _) = SYNONYMS.iter().find(|(_, synonyms)| synonyms.contains(&word))?;
        self.commands().any(|(name, _)| name == *command).then_some(*command)
    }

    /// An operand that the command has no place for.
    pub(super) fn surplus_operand(&self) -> Option<String> {
        // It can be the value of an unknown option.
        if self.line.words.iter().any(|word| matches!(word.role, Role::Unknown)) {
            return None;
        }
        let place = self.line.words.iter().position(|word| matches!(word.role, Role::Operand(None)))?;
        let surplus = &self.line.words[place].text;
        if let Some(api) = self.line.words.iter().find(|word| word.is_operand() && word.is_value_of("api"))
            && api_versions::version(surplus).is_some()
        {
            return about_api(&api.text, api_versions::version(surplus), &Catalogue::embedded());
        }
        self.as_option(place)
    }

    /// An operand that is not the file or the name that the command expects.
    pub(super) fn wrong_operand(&self, message: &str) -> Option<String> {
        let catalogue = Catalogue::embedded();
        if let Some((place, _)) = self.missing_files().next() {
            return self.instead_of_file(place, &catalogue);
        }
        let word = self.line.words.iter().find(|word| word.is_operand() && !word.is_for_file())?;
        let is_api = word.is_value_of("api") && catalogue.find_api(&word.text).is_some();
        if is_api || !message.starts_with("unknown ") {
            return None;
        }
        if Path::new(&word.text).is_file() {
            return Some(self.other_command("", &[&word.text]));
        }
        self.about_name(&word.text, &catalogue)
    }

    pub(super) fn missing_files(&self) -> impl Iterator<Item = (usize, &Word<'_>)> {
        self.line.words.iter().enumerate().filter(|(_, word)| word.is_for_file() && !exists(&word.text))
    }

    fn instead_of_file(&self, place: usize, catalogue: &Catalogue) -> Option<String> {
        let text = &self.line.words[place].text;
        let has_files = self.line.words.iter().any(|word| word.is_for_file() && exists(&word.text));
        if is_url(text) {
            return Some("URLs are not supported; download the file first, for example with curl".to_owned());
        }
        let (name, version) = api_versions::split(text);
        let is_number = name.parse::<i64>().is_ok();
        let is_api = !is_number && catalogue.find_api(name).is_some();
        // The number of a message, or an API, becomes a filter.
        if has_files
            && !is_file_name(text)
            && let Some(line) = self.working(self.line.name, &self.words())
        {
            let what = if is_api { "an API" } else { "not a file" };
            return Some(format!("{} is {what}; try: {line}", quoted(name)));
        }
        if is_api {
            let next = self.line.words.get(place + 1).and_then(|next| api_versions::version(&next.text));
            return about_api(name, version.or(next), catalogue);
        }
        self.as_bytes()
            .or_else(|| self.as_option(place).filter(|_| has_files))
            .or_else(|| self.about_name(text, catalogue))
            .or_else(|| self.as_address(text))
            .or_else(|| self.as_mistyped_command(place))
            .or_else(|| {
                let is_text = self.line.name == "list" && has_files && !is_file_name(text);
                if is_text { self.as_search(&self.words()) } else { None }
            })
    }

    /// Bytes in the place of files. They are not repeated, since they can be long or secret.
    pub(super) fn as_bytes(&self) -> Option<String> {
        let text = Vec::from_iter(self.missing_files().map(|(_, word)| word.text.as_str())).join(" ");
        let is_notation = |letter: char| letter.is_ascii_hexdigit() || " \n\\x:,[]'\"".contains(letter);
        if text.chars().all(is_notation) && self.line.words.iter().any(|word| word.is_value_of("hex")) {
            return Some(format!("bytes with spaces need quotes: --hex {}", quoted("00 00 00 0e ...")));
        }
        let is_hex = text.len() >= 8 && text.chars().all(is_notation);
        // The size field of a frame begins with zeros.
        let is_base64 = text.starts_with("AA") && text::decode_base64(&text).is_ok();
        let name = if is_hex {
            "--hex"
        } else if is_base64 {
            "--base64"
        } else {
            return None;
        };
        let takes_bytes =
            option(self.line.command, name).is_some_and(|found| found.get_action().takes_values());
        let command = shown(if takes_bytes { self.line.name } else { "" }, &[name]);
        Some(format!("bytes on the command line need {name}: {command} 'BYTES'"))
    }

    /// The name of an option without its dashes, or a value without its option.
    fn as_option(&self, place: usize) -> Option<String> {
        let text = &self.line.words[place].text;
        let name = format!("--{text}");
        if option(self.line.command, &name).is_some() {
            return Some(self.with_options(&[&name], &self.replaced(place..=place, &[&name])));
        }
        self.own_value(text, place..=place)
    }

    fn as_address(&self, text: &str) -> Option<String> {
        let (_, port) = text.rsplit_once(':')?;
        port.parse::<u16>().ok().and(self.program.find_subcommand("proxy"))?;
        Some(format!("to see the traffic to a broker, try: {}", self.working("proxy", &[text])?))
    }

    fn as_mistyped_command(&self, place: usize) -> Option<String> {
        if !self.line.name.is_empty() {
            return None;
        }
        let synonyms = SYNONYMS[0].1.iter().copied();
        let word =
            nearest(&self.line.words[place].text, self.commands().map(|(name, _)| name).chain(synonyms))?;
        let others = self.replaced(place..=place, &[]);
        Some(self.other_command(self.command_for(word).unwrap_or(word), &others))
    }

    /// A name that another command explains.
    fn about_name(&self, name: &str, catalogue: &Catalogue) -> Option<String> {
        let Some(Meaning { what, command, option }) = meaning(name, catalogue) else {
            return self.as_start_of_error(name);
        };
        let words = Vec::from_iter(option.into_iter().chain([name]));
        Some(format!("{} is {what}; try: {}", quoted(name), shown(command, &words)))
    }

    /// The start of the name of an error, as a log or a narrow column has cut it off.
    fn as_start_of_error(&self, text: &str) -> Option<String> {
        // That command has suggested the names itself. A word in lower case is more likely a missing file.
        if self.line.name == "errors"
            || !text.contains('_') && text.contains(char::is_lowercase)
            || is_file_name(text)
        {
            return None;
        }
        let names = Vec::from_iter(ErrorCode::all().iter().map(|error| error.name));
        let begun = beginning_with(text, &names);
        match begun[..] {
            [] => None,
            [name] => Some(format!("{name} is an error code; try: {}", shown("errors", &[name]))),
            [name, ..] => Some(format!(
                "several error codes begin with {}{} Try: {}",
                quoted(text),
                suggestion(&begun),
                shown("errors", &[name])
            )),
        }
    }
}

fn meaning(name: &str, catalogue: &Catalogue) -> Option<Meaning> {
    let found = |what, command| Some(Meaning { what, command, option: None });
    // A number can be the key of an API, an error code, a version or a file.
    if name.parse::<i64>().is_ok() {
        None
    } else if catalogue.find_api(name).is_some() {
        found("an API", "page")
    } else if ErrorCode::find(name).is_some() {
        found("an error code", "errors")
    } else if WireType::find(name).is_some() {
        found("a type", "types")
    } else if Structure::find(catalogue, name).is_some() {
        found("a structure", "page")
    } else if TOURS.iter().any(|tour| tour.name == name) {
        found("a tour", "tour")
    } else if name == "glossary" || Term::find(name).is_some() {
        found("in the glossary", "types")
    } else if Kind::find(name).is_some() {
        Some(Meaning { what: "a finding", command: "check", option: Some("--explain") })
    } else {
        None
    }
}

/// Whether a command takes a word as its operand. Only those that explain names are checked.
pub(super) fn is_known_by(command: &str, word: &str, catalogue: &Catalogue) -> bool {
    let (name, version) = api_versions::split(word);
    let is_api =
        catalogue.find_api(name).is_some_and(|api| version.is_none_or(|one| api.versions.contains(one)));
    match command {
        "apis" | "sample" => is_api,
        "page" => is_api || Structure::find(catalogue, name).is_some(),
        "errors" => ErrorCode::find(word).is_some(),
        "tour" => TOURS.iter().any(|tour| tour.name == word),
        "types" => {
            word == "glossary"
                || is_literal(word)
                || WireType::find(word).is_some()
                || Term::find(word).is_some()
        }
        "man" => Args::command().find_subcommand(word).is_some(),
        _ => true,
    }
}

/// Whether a word is meant as a file. If that is missing, no command can work, and the next error says so.
pub(super) fn is_file_name(word: &str) -> bool {
    let extension = Path::new(word).extension().and_then(|extension| extension.to_str());
    exists(word)
        || word.contains(std::path::is_separator)
        || extension.is_some_and(|text| text.starts_with(char::is_alphabetic))
}

pub(super) fn exists(file: &str) -> bool {
    // A name that is not UTF-8 cannot be looked up by its text.
    file == "-" || file.contains(char::REPLACEMENT_CHARACTER) || Path::new(file).exists()
}

/// The commands that explain an API. A version that it does not have is left out.
fn about_api(name: &str, version: Option<i16>, catalogue: &Catalogue) -> Option<String> {
    let api = catalogue.find_api(name)?;
    let mut page = shown("page", &[name]);
    if let Some(version) = version.filter(|version| api.versions.contains(*version)) {
        page += &format!(" v{version}");
    }
    let apis = shown("apis", &[name]);
    Some(format!("`{page}` shows the fields of this API, and `{apis}` what each version changes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn synonyms_are_for_commands_and_are_none_themselves() {
        let program = Args::command();
        for (command, synonyms) in SYNONYMS {
            assert!(
                matches!(command, "" | "proxy") || program.find_subcommand(command).is_some(),
                "{command}"
            );
            assert!(synonyms.iter().all(|word| program.find_subcommand(word).is_none()), "{command}");
        }
    }
}
