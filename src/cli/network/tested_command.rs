//! The command whose traffic `kdissect proxy -- COMMAND` checks.

#[cfg(unix)]
mod signals;
mod windows_path;

use std::env;
use std::ffi::OsString;
use std::io;
use std::path::Path;
use std::process::{Command, ExitStatus};
use std::thread;
use std::time::Duration;

use crate::cli::exit::Error;
use crate::cli::terminal::streams::say;
use kdissect::support::escape;
use signals::Forwarder;

/// The variable with the addresses of the proxy.
const SERVERS: &str = "KAFKA_BOOTSTRAP_SERVERS";
/// The time between two looks at the command and the signals.
const INTERVAL: Duration = Duration::from_millis(20);

/// Runs a program with its arguments, and with the standard streams of this process. Returns its status as a shell
/// would report it.
///
/// # Errors
/// If it cannot be started.
pub fn run(program: &OsString, arguments: &[OsString], servers: &str) -> Result<u8, Error> {
    // Its arguments can be secret, so only the program is named.
    let name = escape::file_name(Path::new(program));
    let status = wait_for(command(Path::new(program)).args(arguments).env(SERVERS, servers)).map_err(|error| {
        let is_line = error.kind() == io::ErrorKind::NotFound && name.contains([' ', '=']);
        if is_line {
            let shell = if cfg!(windows) { "cmd /c \"LINE\"" } else { "sh -c 'LINE'" };
            return Error(format!(
                "cannot run the command: it runs without a shell, so pass each argument separately; or use {shell}"
            ));
        }
        Error(format!("cannot run {name}: {error}"))
    })?;
    if let Some(signal) = signals::fatal(status) {
        say(format!("{name} was killed by signal {signal}"));
        return Ok(u8::try_from(128 + signal).unwrap_or(u8::MAX));
    }
    let code = status.code().unwrap_or(1);
    if code != 0 {
        say(format!("{name} failed with status {code}"));
    }
    // Windows has codes of 32 bits, whose lowest byte can be 0.
    Ok(u8::try_from(code).unwrap_or(u8::MAX))
}

fn command(program: &Path) -> Command {
    if cfg!(windows)
        && let Some(file) = windows_path::find(program, &env::var_os("PATH").unwrap_or_default())
    {
        return Command::new(file);
    }
    Command::new(program)
}

fn wait_for(command: &mut Command) -> io::Result<ExitStatus> {
    let mut forwarder = Forwarder::new()?;
    let mut child = command.spawn()?;
    loop {
        // The child keeps its id until `try_wait` has seen its end, so no other process can get a signal.
        forwarder.pass_on(&child);
        if let Some(status) = child.try_wait()? {
            return Ok(status);
        }
        thread::sleep(INTERVAL);
    }
}

#[cfg(not(unix))]
mod signals {
    use std::io;
    use std::process::{Child, ExitStatus};
    use std::sync::Arc;

    /// Keeps Ctrl-C from ending this process. The console sends it to the child too.
    pub struct Forwarder;

    impl Forwarder {
        pub fn new() -> io::Result<Forwarder> {
            signal_hook::flag::register(signal_hook::consts::SIGINT, Arc::default()).map(|_| Forwarder)
        }

        pub fn pass_on(&mut self, _: &Child) {}
    }

    pub fn fatal(_: ExitStatus) -> Option<i32> {
        None
    }
}
