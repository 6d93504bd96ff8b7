//! Parses the arguments, and prints help, version and usage errors.
//!
//! clap could print them itself, but it neither escapes quoted arguments nor reports errors of standard
//! output.

use std::env;
use std::ffi::OsString;
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;

use clap::error::{ContextKind, ContextValue, Error, ErrorKind};
use clap::{ArgMatches, Command, CommandFactory, FromArgMatches, Parser};

use super::given::GivenArguments;
use super::options::Args;
use super::similar_names::{beginning_with, nearest};
use super::word_roles::{CommandLine, Role};
use super::{api_versions, familiar_options, guesses, leading_options, output_names, short_help, wildcards};
use crate::cli::exit::{self, Outcome};
use crate::cli::output::output_files;
use crate::cli::output::replacement::ReplacementRules;
use crate::cli::terminal::colors::has_colors;
use crate::cli::terminal::streams::{Output, forbid_styles, say_advice, tip, write_error, written};
use crate::cli::terminal::{pager, tips};
use crate::cli::{budget, commands};
use kdissect::support::escape;

/// The arguments of the process, and what its outputs may replace.
///
/// # Errors
/// The exit status, if help or a usage error has been printed.
pub fn arguments() -> Result<(Args, ReplacementRules), ExitCode> {
    let program = Args::command();
    let arguments = api_versions::spelled_out(&program, words(&program));
    check_version(&CommandLine::read(&program, &arguments)).map_err(|error| exit::status(Err(error)))?;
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
        say_advice(format!("hint: {advice}"));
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
    let typed = familiar_options::translated(program, typed);
    if cfg!(windows) { wildcards::expanded(program, typed) } else { typed }
}

/// Refuses `--version` beside other arguments. clap would ignore those, although the version of an API is meant.
fn check_version(line: &CommandLine<'_>) -> Result<(), exit::Error> {
    let mut unknown = line.words.iter().filter(|word| matches!(word.role, Role::Unknown));
    match unknown.find(|word| matches!(word.text.as_str(), "--version" | "-V")) {
        Some(word) if line.words.len() > 1 || !line.name.is_empty() => Err(exit::Error(format!(
            "{} prints the version of kdissect, and takes no other arguments; for the version of an API, use \
             --api-version N",
            word.text
        ))),
        _ => Ok(()),
    }
}

/// Removes a suggestion of clap unless it is a close spelling. To clap, `--client-id` is similar to `--length`.
fn remove_distant(error: &mut Error, typed: ContextKind, suggested: ContextKind) {
    let (Some(typed), Some(name)) = (error.get(typed), error.get(suggested)) else { return };
    let (typed, name) = (typed.to_string(), name.to_string());
    if nearest(&typed, [&*name]).is_none() && beginning_with(&typed, &[&name]).is_empty() {
        error.remove(suggested);
        error.remove(ContextKind::Usage);
    }
}

/// Replaces the tips of clap, which only knows the options of one command.
fn with_advice(mut error: Error, arguments: &[OsString]) -> Error {
    if error.kind() == ErrorKind::UnknownArgument {
        // That is the advice to pass an unknown option as a file, after `--`.
        error.remove(ContextKind::Suggested);
    }
    remove_distant(&mut error, ContextKind::InvalidArg, ContextKind::SuggestedArg);
    remove_distant(&mut error, ContextKind::InvalidValue, ContextKind::SuggestedValue);
    if let Some(advice) = guesses::after_usage_error(arguments) {
        // The usage has the option that clap suggests.
        for kind in [ContextKind::SuggestedArg, ContextKind::SuggestedValue, ContextKind::Usage] {
            error.remove(kind);
        }
        let advice = tips::fitted(&advice, "  tip: ".len());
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
        let short = short_help::of(arguments);
        let has_pager = short.is_none() && env::args_os().all(|argument| argument != "--no-pager");
        let text = short.unwrap_or_else(|| {
            let grouped = commands::grouped(Args::command()).try_get_matches_from(arguments).err();
            grouped.as_ref().unwrap_or(error).render()
        });
        let text = if has_colors(&io::stdout()) { text.ansi().to_string() } else { text.to_string() };
        let mut out = Output::show(has_pager);
        let result = out.write_all(text.as_bytes()).and_then(|()| out.flush()).and_then(|()| pager::end());
        return exit::status(written(result).map(|()| Outcome::Fine));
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
