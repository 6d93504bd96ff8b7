//! Expands `*` and `?` in the names of input files, which the shells of Windows leave to programs.
//!
//! Other words stay as they are, so the pattern in `--topic orders*` never becomes the name of a file. Quotes do not
//! matter, since a file name on Windows cannot contain these characters.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::Command;
use glob::MatchOptions;

use super::word_roles::{CommandLine, Role};

/// The ids of the options that name an input file and can be repeated.
const FILE_OPTIONS: [&str; 4] = ["keylog", "schemas", "schema_registry", "topic_names"];

/// Replaces each pattern with its files, in alphabetical order. A pattern without a match stays, so that the error
/// names it.
pub fn expanded(program: &Command, mut arguments: Vec<OsString>) -> Vec<OsString> {
    let line = CommandLine::read(program, &arguments);
    // From the end, so that the indexes of the remaining words stay valid.
    for (place, word) in line.words.iter().enumerate().rev() {
        let mut replacement = Vec::new();
        let mut first_index = word.index;
        match word.role {
            Role::Operand(_) if word.is_for_file() => {
                replacement
                    .extend(matching_files(&word.text).into_iter().map(|path| as_operand(program, path)));
            }
            Role::Value(option) if FILE_OPTIONS.contains(&option.get_id().as_str()) => {
                let name = &line.words[place - 1];
                first_index = name.index;
                for path in matching_files(&word.text) {
                    replacement.extend([OsString::from(&name.text), as_operand(program, path)]);
                }
            }
            _ => {}
        }
        if !replacement.is_empty() {
            arguments.splice(first_index..=word.index, replacement);
        }
    }
    arguments
}

fn matching_files(pattern: &str) -> Vec<PathBuf> {
    // The question mark in the prefix of a long path is not a wildcard.
    if !pattern.trim_start_matches(r"\\?\").contains(['*', '?']) {
        return Vec::new();
    }
    // On Windows, brackets are ordinary characters.
    let pattern = pattern.replace('[', "[[]");
    let options = MatchOptions { case_sensitive: false, ..MatchOptions::new() };
    match glob::glob_with(&pattern, options) {
        // A directory that cannot be read is passed on, so that it causes an error instead of a silent gap.
        Ok(paths) => paths.map(|path| path.unwrap_or_else(|error| error.path().to_owned())).collect(),
        Err(_) => Vec::new(),
    }
}

/// Keeps the name of a file from being taken for an option or a command.
fn as_operand(program: &Command, path: PathBuf) -> OsString {
    if path.to_string_lossy().starts_with('-') || program.find_subcommand(&path).is_some() {
        Path::new(".").join(path).into()
    } else {
        path.into()
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::arguments::options::Args;

    /// Checks a command line, in which `@` stands for a directory with some files.
    #[track_caller]
    fn assert_expands(typed: &str, expected: &str) {
        let directory = tempfile::tempdir().unwrap();
        for name in ["b.pcap", "a.pcap", "c[1].PCAP", "1.keys", "2.keys"] {
            std::fs::write(directory.path().join(name), "").unwrap();
        }
        let prefix = directory.path().join("").display().to_string();
        let arguments = |line: &str| {
            let words = std::iter::once("kdissect").chain(line.split(' '));
            Vec::from_iter(words.map(|word| OsString::from(word.replace('@', &prefix))))
        };
        assert_eq!(expanded(&Args::command(), arguments(typed)), arguments(expected));
    }

    #[test]
    fn patterns_for_input_files_are_expanded() {
        assert_expands("@*.pcap", "@a.pcap @b.pcap @c[1].PCAP");
        assert_expands("list @?.pcap --first 1 -- @c[1]*", "list @a.pcap @b.pcap --first 1 -- @c[1].PCAP");
        assert_expands("check --keylog @*.keys @a*", "check --keylog @1.keys --keylog @2.keys @a.pcap");
        assert_expands("--schemas=@1* --schema-registry @2*", "--schemas @1.keys --schema-registry @2.keys");
    }

    #[test]
    fn filters_outputs_and_patterns_without_a_match_stay() {
        for line in [
            "list --topic @* --group=@* --grep @* -",
            "cut -o @*.pcap @a.pcap",
            "list @*.log @[ab].pcap --keylog @*.txt",
            "types @*",
            #[cfg(feature = "network")]
            "proxy localhost:9092 -- pytest @*",
        ] {
            assert_expands(line, line);
        }
    }

    #[test]
    fn a_file_becomes_neither_an_option_nor_a_command() {
        for name in ["--show-secrets", "-", "list"] {
            assert_eq!(as_operand(&Args::command(), name.into()), Path::new(".").join(name));
        }
    }
}
