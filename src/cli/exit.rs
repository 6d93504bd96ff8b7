//! Exit status, errors and panics.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::io;
use std::panic::{self, PanicHookInfo};
use std::process::ExitCode;

use super::terminal::streams::{say, write_error};
use kdissect::input::flaw::InputError;

/// The outcome of a run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Outcome {
    /// Success: status 0.
    Fine,
    /// Something in the input was malformed: status 1.
    Malformed,
    /// The run failed, and the reason has been reported: status 2.
    Refused,
    /// The command of `kdissect proxy` has failed with this status.
    #[cfg(feature = "network")]
    Command(u8),
}

/// The message of a failed run: wrong usage or unreadable input, status 2. Empty if it has been printed already.
#[derive(Debug)]
pub struct Error(pub String);

/// The exit status of a run. Prints errors to standard error.
pub fn status(result: Result<Outcome, Error>) -> ExitCode {
    match result {
        Ok(Outcome::Fine) => ExitCode::SUCCESS,
        Ok(Outcome::Malformed) => ExitCode::from(1),
        Ok(Outcome::Refused) => ExitCode::from(2),
        #[cfg(feature = "network")]
        Ok(Outcome::Command(status)) => ExitCode::from(status),
        Err(Error(message)) => {
            if !message.is_empty() {
                say(message);
            }
            ExitCode::from(2)
        }
    }
}

/// Reports panics like errors, since the message may quote input, and writing to standard error may fail.
pub fn say_panics() {
    panic::set_hook(Box::new(|info| {
        say(panic_text(info));
        let trace = Backtrace::capture();
        if trace.status() == BacktraceStatus::Captured {
            write_error(&trace.to_string());
        }
    }));
}

fn panic_text(info: &PanicHookInfo<'_>) -> String {
    let payload = info.payload();
    let text = payload.downcast_ref::<String>().map(String::as_str);
    let text = text.or_else(|| payload.downcast_ref::<&str>().copied()).unwrap_or("unknown");
    let place = info.location().map(|location| format!(" at {location}")).unwrap_or_default();
    format!("internal error{place}: {text}; this is a bug in kdissect")
}

impl From<Error> for io::Error {
    fn from(Error(message): Error) -> io::Error {
        io::Error::other(InputError(message))
    }
}

/// Separates the error of an input from that of the output, which is the inner one.
///
/// # Errors
/// If the error is that of an input.
pub fn input_first(result: io::Result<()>) -> Result<io::Result<()>, Error> {
    match result.map_err(io::Error::downcast::<InputError>) {
        Ok(()) => Ok(Ok(())),
        Err(Ok(InputError(message))) => Err(Error(message)),
        Err(Err(of_output)) => Ok(Err(of_output)),
    }
}
