//! The subcommands, each in a separate file with its arguments.

mod apis;
pub mod check;
mod completions;
mod cut;
mod decrypt;
mod diff;
mod encode;
mod errors;
mod exercise;
mod explore;
mod export;
mod follow;
mod list;
mod man;
mod page;
#[cfg(feature = "network")]
mod proxy;
mod sample;
mod scrub;
#[cfg(feature = "network")]
mod send;
mod site;
pub mod stats;
mod tour;
mod types;

use clap::Subcommand;

use super::account::RunAccount;
use super::arguments::settings;
use super::exit::{Error, Outcome};
use super::terminal::streams::stated_columns;

/// The commands.
#[derive(Subcommand, Debug)]
pub enum Command {
    /// Show the documentation page of an API
    Page(page::PageArgs),
    /// List all APIs, or the changes in each version of one API
    Apis(apis::ApisArgs),
    /// Write the whole protocol as a static site
    Site(site::SiteArgs),
    /// Explain a type or a term, or show the bytes of a value
    Types(types::TypesArgs),
    /// Explain an error message or code, or list the codes
    Errors(errors::ErrorsArgs),
    /// Generate a sample message
    Sample(sample::SampleArgs),
    /// Convert the output of --format json back to bytes
    Encode(encode::EncodeArgs),
    /// Compare two messages or conversations field by field
    Diff(diff::DiffArgs),
    /// List messages, partitions or records, one per line
    List(list::ListArgs),
    /// Count requests, errors and latencies by API, client or topic
    Stats(stats::StatsArgs),
    /// Write messages and records as Parquet, CSV or JSON lines
    Export(export::ExportArgs),
    /// Copy some connections or messages to a smaller capture
    Cut(cut::CutArgs),
    /// Replace names and contents in a capture before sharing it
    Scrub(scrub::ScrubArgs),
    /// Diagnose an incident, or find protocol violations in messages
    Check(check::CheckArgs),
    /// Show the timeline of a connection, group, client or topic
    Follow(follow::FollowArgs),
    /// Add TLS secrets to a capture, or write the decrypted data
    Decrypt(decrypt::DecryptArgs),
    /// Explore messages in a full-screen terminal view
    Explore(explore::ExploreArgs),
    /// Show and record live traffic, without root or TLS secrets
    #[cfg(feature = "network")]
    Proxy(proxy::ProxyArgs),
    /// Send one request to a broker, and show the response
    #[cfg(feature = "network")]
    Send(send::SendArgs),
    /// Walk through recorded conversations, step by step
    Tour(tour::TourArgs),
    /// Make a worksheet from a message, with the answers
    Exercise(exercise::ExerciseArgs),
    /// Generate completions for a shell
    Completions(completions::CompletionsArgs),
    /// Print the manual page of kdissect or of one of its commands
    Man(man::ManArgs),
}

/// The commands by task, for the help.
pub const GROUPS: [(&str, &[&str]); 5] = [
    ("Find the cause", &["check", "list", "stats", "follow", "explore", "proxy"]),
    ("Share or export a capture", &["cut", "scrub", "decrypt", "export"]),
    ("Test a client or a broker", &["diff", "sample", "encode", "send"]),
    ("Learn the protocol", &["tour", "page", "apis", "types", "errors", "site", "exercise"]),
    ("Set up", &["completions", "man"]),
];

/// The start of a line that continues the entry of a command.
const INDENT: &str = "               ";

/// Puts the commands into groups in the help, for which clap has a single list.
pub fn grouped(program: clap::Command) -> clap::Command {
    let groups = GROUPS.map(|(title, names)| group(&program, title, names)).join("\n");
    with_commands(program, "", &groups)
}

/// A heading, and a line for each of these commands.
pub fn group(program: &clap::Command, title: &str, names: &[&str]) -> String {
    let (header, literal) = (*program.get_styles().get_header(), *program.get_styles().get_literal());
    let width = settings::width().clamp(40, 100) - INDENT.len();
    let mut text = format!("{header}{title}:{header:#}\n");
    for command in names.iter().filter_map(|name| program.find_subcommand(name)) {
        let about = command.get_about().map(ToString::to_string).unwrap_or_default();
        let about = textwrap::wrap(&about, width).join(&format!("\n{INDENT}"));
        text += &format!("  {literal}{:<13}{literal:#}{about}\n", command.get_name());
    }
    text
}

/// Replaces clap's list of commands, and adds an `opening` before the usage. Only for showing help: the commands are
/// hidden from completions and manual pages afterwards.
pub fn with_commands(program: clap::Command, opening: &str, commands: &str) -> clap::Command {
    // clap reads `COLUMNS` only if there is no terminal.
    let program = match stated_columns() {
        Some(columns) => program.term_width(columns.min(100)),
        None => program,
    };
    program
        .override_usage("kdissect [OPTIONS] [FILE]...\n       kdissect <COMMAND>")
        .help_template(format!(
            "{{about-with-newline}}\n{opening}{{usage-heading}} {{usage}}\n\n{commands}\n{{all-args}}{{after-help}}"
        ))
        .mut_subcommands(|command| command.hide(true))
}

impl Command {
    /// Runs the command.
    ///
    /// # Errors
    /// If an argument is wrong, an input cannot be read, or the output cannot be written.
    pub fn run(&self, account: &RunAccount) -> Result<Outcome, Error> {
        match self {
            Command::Page(args) => page::run(args, account),
            Command::Apis(args) => apis::run(args),
            Command::Site(args) => site::run(args),
            Command::Types(args) => types::run(args),
            Command::Errors(args) => errors::run(args, account),
            Command::Sample(args) => sample::run(args),
            Command::Encode(args) => encode::run(args, account),
            Command::Diff(args) => diff::run(args, account),
            Command::List(args) => list::run(args, account),
            Command::Stats(args) => stats::run(args, account),
            Command::Export(args) => export::run(args, account),
            Command::Cut(args) => cut::run(args, account),
            Command::Scrub(args) => scrub::run(args, account),
            Command::Check(args) => check::run(args, account),
            Command::Follow(args) => follow::run(args, account),
            Command::Decrypt(args) => decrypt::run(args, account),
            Command::Explore(args) => explore::run(args, account),
            #[cfg(feature = "network")]
            Command::Proxy(args) => proxy::run(args, account),
            #[cfg(feature = "network")]
            Command::Send(args) => send::run(args, account),
            Command::Tour(args) => tour::run(args),
            Command::Exercise(args) => exercise::run(args, account),
            Command::Completions(args) => completions::run(args),
            Command::Man(args) => man::run(args),
        }
    }
}
