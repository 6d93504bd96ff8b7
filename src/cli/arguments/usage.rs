//! Parses the arguments, and prints help, version and usage errors.
//!
//! clap could print them itself, but it neither escapes quoted arguments nor reports errors of standard
//! output.

use std::env;
use std::ffi::OsString;
use std::io;
use std::path::Path;
use std::process::ExitCode;

use clap::error::{ContextKind, ContextValue, Error};
use clap::{ArgMatches, Command, CommandFactory, FromArgMatches, Parser};

use super::given::GivenArguments;
use super::options::Args;
use super::{api_versions, guesses, leading_options, output_names, short_help, wildcards};
use crate::cli::exit::{self, Outcome};
use crate::cli::output::output_files;
use crate::cli::output::replacement::ReplacementRules;
use crate::cli::terminal::colors::has_colors;
use crate::cli::terminal::streams::{forbid_styles, print, say, tip, write_error};
use crate::cli::{budget, commands};
use kdissect::support::escape;

/// The arguments of the process, and what its outputs may replace.
///
/// # Errors
/// The exit status, if help or a usage error has been printed.
pub fn arguments() -> Result<(Args, ReplacementRules), ExitCode> {
    let program = Args::command();
    let arguments = api_versions::spelled_out(&program, words(&program));
    let parse =
        |program: Command| program.try_get_matches_from(&arguments).map_err(|error| end(&error, &arguments));
    let mut matches = parse(program)?;
    if let Some(program) = output_names::with_named_format(&matches) {
        matches = parse(program)?;
    }
    let mut args = Args::from_arg_matches(&matches).map_err(|error| end(&error, &arguments))?;
    let given = Some(GivenArguments::of(&matches));
    match &mut args.command {
        None => args.given = given,
        Some(commands::Command::Check(check)) => check.capture.given = given,
        Some(commands::Command::Stats(stats)) => stats.capture.given = given,
        Some(commands::Command::Explore(explore)) => explore.given = given,
        Some(_) => {}
    }
    budget::set(&matches);
    let rules = output_files::begin(&matches).map_err(|error| exit::status(Err(error)))?;
    if let Some(advice) = output_names::advice(&matches) {
        tip(advice);
    }
    if !is_text(&matches) {
        forbid_styles();
    }
    // Parts of messages have no size field either.
    args.input.no_size |= args.part.is_some();
    args.input.shows_parts = true;
    args.input.takes_tokens = args.part.payload.is_some();
    Ok((args, rules))
}

/// Says what to type instead, after a run has failed with this message.
pub fn advise(message: &str) {
    show_examples();
    if let Some(advice) = guesses::after_failure(&words(&Args::command()), message) {
        say(format!("hint: {advice}"));
    }
}

/// Shows how to begin, if the program was started without arguments.
pub fn show_examples() {
    if env::args_os().len() <= 1 {
        write_error(&format!("\nExamples:\n{}\n\nkdissect -h lists the commands.\n", short_help::MAIN_USES));
    }
}

/// The words of the command line, with wildcards expanded if the shell has not done that.
fn words(program: &Command) -> Vec<OsString> {
    let typed = leading_options::after_command(program, env::args_os().collect());
    if cfg!(windows) { wildcards::expanded(program, typed) } else { typed }
}

/// Replaces the tips of clap, which only knows the options of one command.
fn with_advice(mut error: Error, arguments: &[OsString]) -> Error {
    if let Some(advice) = guesses::after_usage_error(arguments) {
        // The usage has the option that clap suggests.
        for kind in [ContextKind::SuggestedArg, ContextKind::SuggestedValue, ContextKind::Usage] {
            error.remove(kind);
        }
        let advice = escape::line(&advice).into_owned();
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![advice.into()]));
    }
    error
}

/// Whether the output is text for people, as opposed to another `--format`.
fn is_text(matches: &ArgMatches) -> bool {
    let matches = matches.subcommand().map_or(matches, |(_, command)| command);
    matches.try_get_raw("format").ok().flatten().is_none_or(|mut formats| formats.all(|name| name == "text"))
}

/// Prints the message of clap. Returns the exit status.
fn end(error: &Error, arguments: &[OsString]) -> ExitCode {
    if !error.use_stderr() {
        let text = short_help::of(arguments).unwrap_or_else(|| {
            let grouped = commands::grouped(Args::command()).try_get_matches_from(arguments).err();
            grouped.as_ref().unwrap_or(error).render()
        });
        let text = if has_colors(&io::stdout()) { text.ansi().to_string() } else { text.to_string() };
        return exit::status(print(text.as_bytes()).map(|()| Outcome::Fine));
    }
    // clap colors quoted arguments, so escape sequences in an argument cannot be distinguished from clap's
    // own. Parse escaped arguments instead, to get the same message without them.
    let escaped = arguments
        .iter()
        .map(|argument| OsString::from(escape::line(&escape::file_name(Path::new(argument))).into_owned()));
    let text = match Args::try_parse_from(escaped).map_err(|again| with_advice(again, arguments)) {
        Err(again) if again.kind() == error.kind() && has_colors(&io::stderr()) => {
            again.render().ansi().to_string()
        }
        Err(again) if again.kind() == error.kind() => again.render().to_string(),
        // Escaping can remove the error: an argument that is not UTF-8 becomes valid.
        _ => escape::lines(&error.render().to_string()).into_owned(),
    };
    write_error(&text);
    ExitCode::from(2)
}
