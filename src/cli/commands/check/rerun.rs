//! The commands that read the inputs of a check again, to show the evidence of a finding.

use std::collections::HashMap;

use clap::ValueEnum;

use crate::cli::arguments::filter::CaptureArgs;
use crate::cli::arguments::given::{GivenArguments, GivenOption, option_words};
use kdissect::analysis::findings::{Finding, Findings, Related, Subject};
use kdissect::analysis::render::findings::proof::{self, RowFilter, Shown};
use kdissect::analysis::render::findings::{EvidenceCommands, Origin, named};
use kdissect::support::escape;

/// The number of lines of a screen.
const SCREEN: usize = 40;
/// The lines of a message besides its fields: the heading, the count of omitted lines, and an empty one.
const AROUND: usize = 3;

/// How the program reads the same inputs again.
#[derive(Default)]
pub struct Rerun {
    /// The arguments for the inputs. Empty if they cannot be read again.
    pub arguments: Vec<String>,
    /// The options that name definitions, and schemas of keys and values.
    pub schemas: Vec<String>,
    /// The argument for each log file, by its name in findings.
    pub log_files: HashMap<String, String>,
    /// Whether times are dates instead of seconds since the first message.
    pub has_dates: bool,
    /// Whether the inputs were read as the messages of connections.
    pub is_of_messages: bool,
    /// The options of the filter. `None` if they should not be repeated.
    pub filter_options: Option<Vec<String>>,
    /// The options that leave out findings.
    pub ignore_options: Vec<String>,
}

impl Rerun {
    /// How findings refer to the inputs, after a run with these arguments and these ignored ids.
    pub fn origin(mut self, args: &CaptureArgs, ignored: &[String]) -> Origin {
        let mut filter = None;
        if let Some(given) = &args.given
            && self.is_of_messages
        {
            self.filter_options = filter_options(given);
            self.ignore_options = ignored.iter().map(|id| format!("--ignore={id}")).collect();
            filter = filter_text(given);
        }
        Origin { has_dates: self.has_dates, filter, commands: Some(Box::new(self)) }
    }

    /// The arguments of the command that shows the evidence of a finding. `None` if the inputs cannot be read again.
    pub fn evidence(&self, finding: &Finding) -> Option<Vec<String>> {
        let log_file =
            if let Subject::File(name) = &finding.subject { self.log_files.get(name) } else { None };
        let inputs = log_file.map_or(&*self.arguments, std::slice::from_ref);
        let options = self.options_for(proof::shown(finding));
        (!inputs.is_empty()).then(|| [&options[..], &self.schemas, inputs].concat())
    }

    fn options_for(&self, shown: Shown<'_>) -> Vec<String> {
        match shown {
            Shown::File { fields } => option_words("fields", fields),
            Shown::Messages { numbers, related, fields } => {
                let mut words = option_words("message", joined(numbers.iter().map(u64::to_string)));
                if !related.is_empty() {
                    words.extend(option_words("with", joined(related.iter().map(relation))));
                }
                let added = |one: &Related| if *one == Related::Pair { numbers.len() } else { 2 };
                let messages = numbers.len() + related.iter().map(added).sum::<usize>();
                words.extend(option_words("fields", fields));
                words.extend(option_words("max-lines", SCREEN / messages - AROUND));
                if !self.has_dates {
                    words.extend(option_words("time", "relative"));
                }
                words
            }
            Shown::Rows { tables, filters } => {
                let names = tables.iter().filter_map(ValueEnum::to_possible_value);
                let mut words = vec!["stats".to_owned()];
                words.extend(option_words("by", joined(names.map(|name| name.get_name().to_owned()))));
                words.extend(filters.into_iter().flat_map(|filter| match filter {
                    RowFilter::Topic(name) => option_words("topic", name),
                    RowFilter::ClientId(id) => option_words("client-id", id),
                    RowFilter::Host(address) => option_words("host", address),
                    RowFilter::Group(name) => option_words("group", name),
                }));
                if tables.len() > 1 {
                    words.extend(option_words("top", SCREEN / tables.len() - 2 * AROUND));
                }
                words
            }
        }
    }
}

impl EvidenceCommands for Rerun {
    fn direct(&self, finding: &Finding) -> Option<String> {
        shell_command(&self.evidence(finding)?)
    }

    fn shortest(&self, finding: &Finding, findings: &Findings) -> Option<String> {
        let direct = shell_command(&self.evidence(finding)?);
        let Some(options) = &self.filter_options else { return direct };
        let id = finding.kind.id;
        let is_its_name =
            |name: &String| named(findings, name).is_some_and(|first| std::ptr::eq(first, finding));
        let names = [id.to_owned(), format!("{id}:{}", finding.severity.name())];
        let Some(name) = names.into_iter().find(is_its_name) else { return direct };
        let start = ["check".to_owned(), "--show".to_owned(), name];
        let by_name = shell_command(
            &[&start[..], options, &self.ignore_options, &self.schemas, &self.arguments].concat(),
        );
        // This one has no names from the input, so it also works if one of those cannot be quoted.
        [direct, by_name].into_iter().flatten().min_by_key(String::len)
    }

    fn ledger(&self) -> Option<String> {
        let options = self.filter_options.as_ref()?;
        if self.arguments.is_empty() {
            return None;
        }
        let start = ["stats", "--by", "ledger"].map(str::to_owned);
        shell_command(&[&start[..], options, &self.schemas, &self.arguments].concat())
    }
}

/// The options of the filter. `None` if one searches the messages, since its text may be a secret and must not get into
/// a report.
fn filter_options(given: &GivenArguments) -> Option<Vec<String>> {
    let mut words = Vec::new();
    for GivenOption { long, value } in given.filters() {
        match value {
            _ if matches!(&*long, "where" | "grep") => return None,
            Some(value) => words.push(format!("--{long}={value}")),
            None => words.push(format!("--{long}")),
        }
    }
    Some(words)
}

/// The filter options, for a report. What a filter searches for may be a secret, and is left out.
fn filter_text(given: &GivenArguments) -> Option<String> {
    let mut words = Vec::new();
    for GivenOption { long, value } in given.filters().into_iter().filter(|option| option.long != "time") {
        words.push(match value {
            Some(_) if matches!(&*long, "where" | "grep") => format!("--{long} (not shown)"),
            Some(value) => format!("--{long} {}", escape::line(&value)),
            None => format!("--{long}"),
        });
    }
    (!words.is_empty()).then(|| words.join(" "))
}

/// An item of `--with`.
fn relation(related: &Related) -> String {
    match related {
        Related::Pair => "pair".to_owned(),
        Related::Previous(api) => format!("previous:{api}"),
        Related::Next(api) => format!("next:{api}"),
    }
}

fn joined(items: impl Iterator<Item = String>) -> String {
    Vec::from_iter(items).join(",")
}

/// A command, quoted for the shells of this platform.
fn shell_command(arguments: &[String]) -> Option<String> {
    let words: Vec<String> = arguments.iter().map(|word| escape::shell_word(word)).collect::<Option<_>>()?;
    Some(format!("kdissect {}", words.join(" ")))
}
