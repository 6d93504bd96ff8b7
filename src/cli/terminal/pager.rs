//! Output that is longer than the terminal goes through a pager.
//!
//! Output is kept until there is more than the terminal shows at once. Then the pager is started. What is written
//! to standard error meanwhile goes the same way, in its place, since it would disturb the pager's screen.

use crate::cli::signals;
use std::env;
use std::io::{self, IsTerminal, Write};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};

use textwrap::core::display_width;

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
    Paged(Child),
}

static STATE: Mutex<State> = Mutex::new(State::Off);
static WAS_STARTED: AtomicBool = AtomicBool::new(false);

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
    if !is_dumb && command().is_some() {
        *state() = State::Waiting { text: Vec::new(), rows: 0, terminal };
    }
}

/// Starts the pager; `None` if that is not possible.
fn start() -> Option<Child> {
    let mut command = command()?;
    match env::var("LESS") {
        // Without this option, less shows the codes of colors instead of colors.
        Ok(options) => command.env("LESS", format!("-R {options}")),
        Err(_) => command.env("LESS", LESS),
    };
    let child = command.stdin(Stdio::piped()).spawn().ok()?;
    WAS_STARTED.store(true, Relaxed);
    signals::watch();
    Some(child)
}

/// Whether the pager has the terminal.
pub fn is_running() -> bool {
    match STATE.try_lock().as_deref_mut() {
        Ok(State::Paged(child)) => matches!(child.try_wait(), Ok(None)),
        Ok(_) => false,
        // Another thread is writing to it, or waits for it.
        Err(_) => WAS_STARTED.load(Relaxed),
    }
}

/// Writes output, unless it goes to standard output.
pub fn write(bytes: &[u8]) -> Option<io::Result<usize>> {
    let mut state = state();
    match &mut *state {
        State::Off => None,
        State::Waiting { text, rows, terminal: (width, height) } => {
            text.extend_from_slice(bytes);
            let lines = bytes.split_inclusive(|byte| *byte == b'\n');
            let columns = |line: &[u8]| display_width(String::from_utf8_lossy(line).trim_end());
            *rows += lines.map(|line| 1 + columns(line).saturating_sub(1) / *width).sum::<usize>();
            // One row is for the prompt.
            if *rows < *height {
                return Some(Ok(bytes.len()));
            }
            let text = std::mem::take(text);
            let result = match start() {
                Some(child) => {
                    *state = State::Paged(child);
                    write_to(&mut state, &text)
                }
                None => {
                    *state = State::Off;
                    io::stdout().write_all(&text)
                }
            };
            Some(result.map(|()| bytes.len()))
        }
        State::Paged(_) => Some(write_to(&mut state, bytes).map(|()| bytes.len())),
    }
}

fn write_to(state: &mut State, bytes: &[u8]) -> io::Result<()> {
    match state {
        State::Paged(Child { stdin: Some(pager), .. }) => pager.write_all(bytes),
        _ => Err(io::ErrorKind::BrokenPipe.into()),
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
    if let State::Paged(child) = &mut *state {
        // This also closes its input.
        _ = child.wait();
        *state = State::Off;
    }
    Ok(())
}
