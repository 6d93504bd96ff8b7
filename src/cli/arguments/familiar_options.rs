//! Accepts the options that people know from tshark and others: `-r FILE`, `-Y EXPR`, `-T FORMAT` and `--json`.

use std::ffi::OsString;
use std::path::Path;

use clap::Command;

use super::output_names::json_value;
use super::word_roles::{CommandLine, Role};

/// Rewrites them as the command's own arguments, if it has such.
pub fn translated(program: &Command, mut arguments: Vec<OsString>) -> Vec<OsString> {
    let line = CommandLine::read(program, &arguments);
    let json = json_value(line.command);
    // From the end, so that the places of those that are still to come do not move.
    for word in line.words.iter().rev().filter(|word| matches!(word.role, Role::Unknown)) {
        let Some(typed) = arguments[word.index].to_str() else { continue };
        if let ("--json", Some(json)) = (typed, json) {
            arguments.splice(word.index..=word.index, ["--format".into(), json.into()]);
            continue;
        }
        let (name, value, last) = match (typed.split_at_checked(2), arguments.get(word.index + 1)) {
            (Some((name, "")), Some(next)) => (name, next.clone(), word.index + 1),
            (Some((_, "")) | None, _) => continue,
            (Some((name, joined)), _) => {
                (name, joined.strip_prefix('=').unwrap_or(joined).into(), word.index)
            }
        };
        let is_option = value != "-" && value.as_encoded_bytes().starts_with(b"-");
        let own = match name {
            _ if is_option => continue,
            // It remains a file if it has the name of a command.
            "-r" if line.name.is_empty() && program.find_subcommand(&value).is_some() => {
                vec![Path::new(".").join(value).into()]
            }
            "-r" if line.has("files") || line.has("file") => vec![value],
            "-Y" if line.has("expression") => vec!["--where".into(), value],
            "-T" if line.has("format") => match json {
                Some(json) if value == "json" => vec!["--format".into(), json.into()],
                _ => vec!["--format".into(), value],
            },
            _ => continue,
        };
        arguments.splice(word.index..=last, own);
    }
    arguments
}
