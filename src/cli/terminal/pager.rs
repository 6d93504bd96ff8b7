//! Output that is longer than the terminal goes through a pager.
//!
//! Output is kept until there is more than the terminal shows at once. Then the pager is started. What is written
//! to standard error meanwhile goes the same way, in its place, since it would disturb the pager's screen.

use super::{keyboard, screen};
use crate::cli::signals;
use std::env;
use std::io::{self, IsTerminal, PipeReader, PipeWriter, Read, Write};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};

/// The pager if `PAGER` is not set.
const DEFAULT: &str = "less";
/// Options for less unless `LESS` is set: leave at once if everything fits, show colors, and do not clear the
/// screen at the end.
const LESS: &str = "FRX";
/// Characters that only a shell understands.
const SHELL: &[char] =
    &['|', '&', ';', '<', '>', '(', ')', '$', '`', '\\', '"', '\'', '*', '?', '[', '#', '~', '%', '='];

/// Where output goes.
enum State {
    /// To standard output.
    Off,
    /// It is kept: there may be less than the terminal can show.
    Waiting { text: Vec<u8>, rows: usize, terminal: (usize, usize) },
    /// To the pager.
    Paged(Pager),
}

/// A pager that has been started.
struct Pager {
    input: PipeWriter,
    /// The thread that waits for it, and takes its place if it fails.
    thread: JoinHandle<io::Result<()>>,
}

static STATE: Mutex<State> = Mutex::new(State::Off);
static IS_RUNNING: AtomicBool = AtomicBool::new(false);

fn state() -> MutexGuard<'static, State> {
    STATE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The pager of the user, unless there is to be none.
fn command() -> Option<Command> {
    let wanted = env::var_os("PAGER").map_or(DEFAULT.into(), |pager| pager.to_string_lossy().into_owned());
    if wanted.contains(SHELL) && cfg!(unix) {
        let mut command = Command::new("sh");
        command.args(["-c", &wanted]);
        return Some(command);
    }
    let mut words = wanted.split_whitespace();
    let program = words.next().filter(|program| *program != "cat")?;
    let mut command = Command::new(program);
    command.args(words);
    Some(command)
}

/// From now on, output that is longer than a terminal of so many columns and rows goes to the pager.
pub fn begin(terminal: (usize, usize)) {
    let is_dumb = env::var_os("TERM").is_none_or(|term| term == "dumb");
    // The pager of a background job would stop it.
    if !is_dumb && command().is_some() && !keyboard::is_background_job() {
        *state() = State::Waiting { text: Vec::new(), rows: 0, terminal };
    }
}

/// Starts the pager for output that begins with `first`; `None` if that is not possible.
fn start(first: &[u8]) -> Option<Pager> {
    let mut command = command()?;
    match env::var("LESS") {
        // Without this option, less shows the codes of colors instead of colors.
        Ok(options) => command.env("LESS", format!("-R {options}")),
        Err(_) => command.env("LESS", LESS),
    };
    // The output is UTF-8 whatever the locale is, and most containers have none.
    if env::var_os("LESSCHARSET").is_none_or(|charset| charset.is_empty()) {
        command.env("LESSCHARSET", "utf-8");
    }
    let (output, input) = io::pipe().ok()?;
    command.stdin(output.try_clone().ok()?);
    let first = first.to_vec();
    signals::watch();
    let thread = thread::Builder::new().spawn(move || run(command, output, &first)).ok()?;
    Some(Pager { input, thread })
}

/// Runs the pager. If it fails before it has read any of the `output`, writes that to standard output instead.
fn run(mut command: Command, mut output: PipeReader, first: &[u8]) -> io::Result<()> {
    IS_RUNNING.store(true, Relaxed);
    let status = command.status();
    IS_RUNNING.store(false, Relaxed);
    if status.is_ok_and(|status| status.success()) {
        return Ok(());
    }
    let mut unread = Vec::new();
    output.by_ref().take(first.len() as u64).read_to_end(&mut unread)?;
    if unread != first {
        // The user has seen the start, and has interrupted the pager.
        return Ok(());
    }
    io::copy(&mut first.chain(output), &mut io::stdout())?;
    io::stdout().flush()
}

/// Whether the pager has the terminal.
pub fn is_running() -> bool {
    IS_RUNNING.load(Relaxed)
}

/// Writes output, unless it goes to standard output.
pub fn write(bytes: &[u8]) -> Option<io::Result<usize>> {
    let mut state = state();
    match &mut *state {
        State::Off => None,
        State::Waiting { text, rows, terminal: (width, height) } => {
            text.extend_from_slice(bytes);
            *rows += screen::rows(bytes, *width);
            // One row is for the prompt.
            if *rows < *height {
                return Some(Ok(bytes.len()));
            }
            let text = std::mem::take(text);
            let result = match start(&text) {
                Some(mut pager) => {
                    let result = pager.input.write_all(&text);
                    *state = State::Paged(pager);
                    result
                }
                None => {
                    *state = State::Off;
                    io::stdout().write_all(&text)
                }
            };
            Some(result.map(|()| bytes.len()))
        }
        State::Paged(pager) => Some(pager.input.write_all(bytes).map(|()| bytes.len())),
    }
}

/// Takes a message for standard error, if that is the terminal on which output is kept or paged.
pub fn take_error(text: &str) -> bool {
    // A panic may come from a thread that has the state locked.
    let is_free = STATE.try_lock().is_ok();
    is_free && io::stderr().is_terminal() && matches!(write(text.as_bytes()), Some(Ok(_)))
}

/// Writes what is kept, and uses no pager from now on: for input that is still growing.
///
/// # Errors
/// If standard output cannot be written to.
pub fn leave() -> io::Result<()> {
    let mut state = state();
    if let State::Waiting { text, .. } = &mut *state {
        let text = std::mem::take(text);
        *state = State::Off;
        return io::stdout().write_all(&text).and_then(|()| io::stdout().flush());
    }
    Ok(())
}

/// Ends the pager at the end of the program, also after a panic.
pub struct Guard;

impl Drop for Guard {
    fn drop(&mut self) {
        _ = end();
    }
}

/// Writes what is kept, or waits until the user leaves the pager.
///
/// # Errors
/// If standard output cannot be written to.
pub fn end() -> io::Result<()> {
    leave()?;
    let mut state = state();
    let State::Paged(Pager { input, thread }) = std::mem::replace(&mut *state, State::Off) else {
        return Ok(());
    };
    drop(input);
    screen::forget_mark();
    // A panic of the thread has been reported.
    thread.join().unwrap_or(Ok(()))
}
