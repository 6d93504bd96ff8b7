//! The command line program: it reads arguments, opens files and chooses a printer.
//!
//! | Step | Where |
//! |---|---|
//! | parse the command line | `arguments` |
//! | open and read the inputs | `inputs` |
//! | run the command | `commands`, with a file for each; `dissect` is the default command |
//! | write the result | `output` for files, `terminal` for standard output and standard error |
//! | end | `account` says what the result lacks, and `exit` has the exit statuses |
//!
//! `explore` is the full-screen view, and `network` has what `proxy` and `send` share. `allocator`, `budget` and
//! `signals` apply to the whole process.

mod account;
#[cfg(target_env = "musl")]
mod allocator;
mod arguments;
mod budget;
mod commands;
mod dissect;
mod exit;
mod explore;
mod inputs;
#[cfg(feature = "network")]
mod network;
mod output;
mod signals;
mod terminal;

use std::process::ExitCode;

use account::RunAccount;
use arguments::{message_parts, usage};
use output::output_files;
use terminal::{colors, pager, streams};

/// Runs the program with the arguments of the process.
pub fn main() -> ExitCode {
    exit::say_panics();
    // Also for colors that are forced.
    colors::enable_escape_sequences();
    let _pager = pager::Guard;
    // Wrong usage ends here, with status 2.
    let (args, rules) = match usage::arguments() {
        Ok(parsed) => parsed,
        Err(status) => return status,
    };
    #[cfg(target_env = "musl")]
    allocator::configure(budget::get());
    let account = RunAccount::default();
    let result = match &args.command {
        None if args.part.payload.as_deref() == Some("list") => message_parts::list(&args, &account),
        None => dissect::run(&args, &account),
        Some(command) => command.run(&account),
    };
    if let (Some(commands::Command::List(_)), Ok(exit::Outcome::Malformed)) = (&args.command, &result) {
        account.say_readings();
    }
    let result = output_files::finish(result, &rules, account.yielded());
    // An error is shown after the pager has ended, so that it remains on the terminal.
    let shown = streams::written(pager::end());
    account.close(result, shown)
}
