//! Accepts an API with its version as kdissect prints it, `Heartbeat v4`, in every command that has `--api-version`.

use std::ffi::OsString;
use std::path::Path;

use clap::Command;

use super::word_roles::{CommandLine, Role, Word};

/// Splits `Heartbeat v4` into the name and the version.
pub fn split(text: &str) -> (&str, Option<i16>) {
    let parts = text.trim().rsplit_once(' ').and_then(|(name, last)| Some((name.trim(), version(last)?)));
    parts.map_or((text.trim(), None), |(name, version)| (name, Some(version)))
}

/// Whether the name of an API is given as that of its response, such as `FetchResponse`.
pub fn names_response(name: &str) -> bool {
    name.to_ascii_lowercase().ends_with("response")
}

/// Parses `v4` or `4`.
pub fn version(text: &str) -> Option<i16> {
    text.strip_prefix(['v', 'V']).unwrap_or(text).parse().ok()
}

/// Rewrites the arguments so that clap understands them: `page Heartbeat v4` becomes
/// `page --api-version=4 Heartbeat`. With several APIs, each version stays with its name, for the filter.
pub fn spelled_out(program: &Command, mut arguments: Vec<OsString>) -> Vec<OsString> {
    let line = CommandLine::read(program, &arguments);
    if !line.has("api_version") {
        return arguments;
    }
    let apis = line.words.iter().filter(|word| word.is_value_of("api"));
    let has_one_api = apis.flat_map(|word| word.text.split(',')).count() == 1
        && !line.words.iter().any(|word| word.is_value_of("api_version"));
    let mut added = None;
    // From the end, so that removing an argument does not move those that are still to come.
    for (place, word) in line.words.iter().enumerate().rev() {
        if word.is_value_of("api_version") || word.is_value_of("api_version_b") {
            let plain =
                |item: &str| version(item).map_or_else(|| item.to_owned(), |number| number.to_string());
            replace(&mut arguments, word, &Vec::from_iter(word.text.split(',').map(plain)).join(","));
        } else if word.is_value_of("api") {
            let mut text = word.text.clone();
            if let Some(next) = line.words.get(place + 1).filter(|next| is_version(next)) {
                text = format!("{text} {}", next.text);
                arguments.remove(next.index);
            }
            match split(&text) {
                (name, Some(version)) if has_one_api => {
                    added = Some(format!("--api-version={version}"));
                    replace(&mut arguments, word, name);
                }
                _ => replace(&mut arguments, word, &text),
            }
        }
    }
    if let Some(option) = added {
        arguments.insert(1 + usize::from(!line.name.is_empty()), option.into());
    }
    arguments
}

/// Whether the word after an API is its version. A file of that name remains a file.
fn is_version(word: &Word<'_>) -> bool {
    let is_file = matches!(word.role, Role::Operand(Some(_))) && Path::new(&word.text).exists();
    word.is_operand() && version(&word.text).is_some() && !is_file
}

/// Replaces a value, which can be the end of `--option=value`.
fn replace(arguments: &mut [OsString], word: &Word<'_>, text: &str) {
    let argument = &mut arguments[word.index];
    if let Some(option) = argument.to_str().and_then(|whole| whole.strip_suffix(&word.text)) {
        *argument = format!("{option}{text}").into();
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::arguments::options::Args;

    #[test]
    fn versions_become_options_and_other_words_stay() {
        for (typed, expected) in [
            ("page|Heartbeat|v4", "page|--api-version=4|Heartbeat"),
            ("sample|Heartbeat v4|--hex", "sample|--api-version=4|Heartbeat|--hex"),
            ("--api=Fetch|12|a.bin", "--api-version=12|--api=Fetch|a.bin"),
            ("list|--api-version|v4,5|a.pcap", "list|--api-version|4,5|a.pcap"),
            ("list|--api|Fetch|v4|--api|Produce|a.pcap", "list|--api|Fetch v4|--api|Produce|a.pcap"),
            ("list|--topic|v4|--api|1|--first|4|v4", "list|--topic|v4|--api|1|--first|4|v4"),
            ("apis|Fetch|v4", "apis|Fetch|v4"),
        ] {
            let arguments =
                |text: &str| Vec::from_iter(format!("kdissect|{text}").split('|').map(OsString::from));
            assert_eq!(spelled_out(&Args::command(), arguments(typed)), arguments(expected));
        }
    }
}
