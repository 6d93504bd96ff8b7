//! The command line program: it reads arguments, opens files and chooses a printer.
//!
//! `commands` has one file for each command, `args` the options that they share, and `exit` the exit statuses.

mod args;
mod at;
mod background;
mod budget;
mod capture;
mod capture_trees;
mod commands;
mod dissect;
mod exit;
mod explore;
mod filter;
mod found;
mod frame_filter;
mod guesses;
mod inputs;
mod key_log;
mod log_files;
#[cfg(feature = "network")]
mod network;
mod output;
mod output_files;
mod packet_files;
mod pager;
mod parts;
mod progress;
mod related;
mod repair;
mod report;
mod rows;
mod secret_arguments;
mod segments;
mod settings;
mod short_help;
mod signals;
mod source;
mod streams;
mod suggestions;
mod text_inputs;
mod usage;
mod versions;
mod wanted_batches;
mod words;

use std::process::ExitCode;

/// Runs the program with the arguments of the process.
pub fn main() -> ExitCode {
    exit::say_panics();
    let _pager = pager::Guard;
    // Wrong usage ends here, with status 2.
    let args = match usage::arguments() {
        Ok(args) => args,
        Err(status) => return status,
    };
    let result = match &args.command {
        None if args.part.payload.as_deref() == Some("list") => parts::list(&args),
        None => dissect::run(&args),
        Some(command) => command.run(),
    };
    if let (Some(commands::Command::List(_)), Ok(exit::Outcome::Malformed)) = (&args.command, &result) {
        text_inputs::say_readings();
    }
    let result = output_files::finish(result);
    // An error is shown after the pager has ended, so that it remains on the terminal.
    let shown = streams::written(pager::end());
    streams::say_first_cause();
    let failure = result.as_ref().err().map(|exit::Error(message)| message.clone());
    let status = exit::status(result.and_then(|outcome| {
        shown.map(|()| {
            outcome.max(budget::report()).max(settings::report_schemas()).max(text_inputs::outcome())
        })
    }));
    if let Some(message) = failure {
        usage::advise(&message);
    }
    status
}
