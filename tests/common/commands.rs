//! The commands and formats of the program as clap lists them, so that a sweep includes new ones by itself.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use super::program::{Run, kdissect};

/// The possible values of each option of a command.
pub type Options = BTreeMap<String, Vec<String>>;

/// The options of each command. The program without a command has an empty name.
pub static COMMANDS: LazyLock<BTreeMap<String, Options>> =
    LazyLock::new(|| parse(&kdissect(["completions", "bash"]).run().ok()));

/// The commands that cannot read a capture.
const WITHOUT_CAPTURES: [&str; 12] = [
    "apis",
    "completions",
    "encode",
    "errors",
    "man",
    "page",
    "proxy",
    "sample",
    "send",
    "site",
    "tour",
    "types",
];

/// Reads the completions for Bash.
pub fn parse(script: &str) -> BTreeMap<String, Options> {
    let mut commands = BTreeMap::<String, Options>::new();
    let (mut command, mut option) = (String::new(), "");
    for line in script.lines().map(str::trim) {
        if let Some(name) = line.strip_prefix("kdissect").and_then(|rest| rest.strip_suffix(')')) {
            command = name.replace("__subcmd", "").replace("__", " ").trim().to_owned();
        } else if command.starts_with("help") {
            continue;
        } else if let Some(words) = line.strip_prefix("opts=\"") {
            let words =
                words.trim_end_matches('"').split_whitespace().filter(|word| !word.contains(['[', '<']));
            commands
                .entry(command.clone())
                .or_default()
                .extend(words.map(|word| (word.to_owned(), Vec::new())));
        } else if line.starts_with('-') {
            option = line.trim_end_matches(')');
        } else if let Some(values) = line.strip_prefix("COMPREPLY=($(compgen -W \"") {
            let values = values.split('"').next().unwrap().split(' ').map(str::to_owned);
            commands.entry(command.clone()).or_default().insert(option.to_owned(), values.collect());
        }
    }
    commands
}

/// A way to show an input.
#[derive(Clone, Debug)]
pub struct Output {
    pub command: &'static str,
    /// The command, and the options that select the output.
    pub arguments: Vec<&'static str>,
}

impl Output {
    /// Whether the command has an option.
    pub fn accepts(&self, option: &str) -> bool {
        COMMANDS[self.command].contains_key(option)
    }

    /// The arguments for a capture whose first connection has two messages of one kind, with these numbers.
    pub fn for_capture<'a>(&self, file: &'a str, alike: &'a str) -> Vec<&'a str> {
        let required: &[&str] = match self.command {
            "diff" => &["--message", alike],
            "follow" | "cut" => &["--connection", "1"],
            _ if self.command == "exercise" || self.arguments.contains(&"svg") => {
                &["--message", alike.split(',').next().unwrap()]
            }
            _ => &[],
        };
        [&self.arguments, required, &[file]].concat()
    }

    fn with(&self, more: &[&'static str]) -> Output {
        Output { command: self.command, arguments: [&self.arguments, more].concat() }
    }

    fn values(&self, option: &str) -> impl Iterator<Item = &'static str> + use<> {
        COMMANDS[self.command].get(option).into_iter().flatten().map(String::as_str)
    }

    /// One output for each value of an option, or this one if it has none.
    fn with_each(&self, option: &'static str) -> Vec<Output> {
        let all = Vec::from_iter(self.values(option).map(|value| self.with(&[option, value])));
        if all.is_empty() { vec![self.clone()] } else { all }
    }
}

/// Each command that writes a capture to standard output, in each of its formats, views and tables.
pub fn outputs() -> Vec<Output> {
    let mut all = Vec::new();
    // `explore` waits for keys: see `terminal::explore`.
    for command in
        COMMANDS.keys().filter(|name| !WITHOUT_CAPTURES.contains(&name.as_str()) && *name != "explore")
    {
        let mut plain = Output { command, arguments: command.split_whitespace().collect() };
        let has_tables = plain.accepts("--by");
        if has_tables {
            for output in plain.with_each("--format") {
                all.push(output.with(&["--partitions", "--by", "client_id+topic"]));
                all.push(output.with(&["--records", "--by", "topic+key+value"]));
            }
        }
        plain.arguments.extend(plain.values("--by").flat_map(|table| ["--by", table]));
        for output in plain.with_each("--format") {
            match output.arguments.last().copied() {
                // It needs a directory, and has the rows of the other formats.
                Some("parquet") => {}
                // These formats hold only one table by names.
                Some("csv" | "tsv") if has_tables => {}
                Some("text") => all.extend(output.with_each("--view")),
                _ if output.accepts("--task") => all.extend(output.with_each("--task")),
                _ => all.extend(output.with_each("--tables")),
            }
            // A diagram has only messages.
            if output.arguments.contains(&"mermaid") {
                continue;
            }
            all.extend(output.accepts("--record-format").then(|| output.with(&["--records"])));
            if output.accepts("--partitions") && !has_tables {
                all.push(output.with(&["--partitions"]));
            }
        }
        all.extend(
            plain.accepts("--record-format").then(|| plain.with(&["--record-format", "%t %c %k %s %h"])),
        );
    }
    assert!(all.len() > 30 && all.iter().any(|output| output.arguments.contains(&"csv")), "{all:?}");
    all
}
