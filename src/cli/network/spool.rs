//! Standard output and standard error for a run that must never wait for them. Threads write the lines, and those
//! for which there is no room are skipped and counted.

use crate::cli::terminal::streams;
use std::io::{self, ErrorKind, Write};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

/// The number of bytes that may wait for a stream.
const ROOM: usize = 1 << 20;
/// A longer line is skipped even if nothing waits.
const MAX_LINE: usize = 64 << 20;
/// The number of bytes that are written at a time, which a pipe takes whole.
const PIECE: usize = 4 << 10;
/// At the end, a stream that takes nothing for this time is given up.
const PATIENCE: Duration = Duration::from_secs(1);

pub static OUTPUT: Spool = Spool::new("standard output");
pub static ERRORS: Spool = Spool::new("standard error");

/// The lines on their way to a stream.
pub struct Spool {
    name: &'static str,
    /// `None` while the stream is written directly.
    state: Mutex<Option<State>>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    /// Whole lines, and the start of the next one.
    lines: Vec<u8>,
    partial: Vec<u8>,
    /// The number of lines that the thread has taken and not written.
    unwritten: usize,
    /// The number of lines that were skipped, and of those that the user has not been told about.
    skipped: usize,
    untold: usize,
    error: Option<(ErrorKind, String)>,
}

/// Spools both streams from now on.
///
/// # Errors
/// If a thread cannot be started.
pub fn begin() -> io::Result<()> {
    OUTPUT.begin(io::stdout())?;
    ERRORS.begin(io::stderr())
}

/// Writes what is left. Returns the number of lines of standard output that were skipped.
pub fn end() -> usize {
    let skipped = OUTPUT.end();
    ERRORS.end();
    skipped
}

fn count_lines(bytes: &[u8]) -> usize {
    bytes.iter().filter(|byte| **byte == b'\n').count()
}

impl Spool {
    const fn new(name: &'static str) -> Spool {
        Spool { name, state: Mutex::new(None), changed: Condvar::new() }
    }

    /// Whether the stream is spooled.
    pub fn is_active(&self) -> bool {
        self.state().is_some()
    }

    /// Takes bytes without waiting. Returns `None` if the stream is not spooled.
    pub fn write(&self, bytes: &[u8]) -> Option<io::Result<usize>> {
        let mut state = self.state();
        let state = state.as_mut()?;
        if let Some((kind, text)) = &state.error {
            return Some(Err(io::Error::new(*kind, text.clone())));
        }
        let (whole, rest) =
            bytes.split_at(bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1));
        if !whole.is_empty() {
            if state.lines.len() < ROOM && state.partial.len() <= MAX_LINE {
                state.lines.append(&mut state.partial);
                state.lines.extend_from_slice(whole);
                self.changed.notify_all();
            } else {
                state.partial.clear();
                state.skipped += count_lines(whole);
                state.untold += count_lines(whole);
            }
        }
        if state.partial.len() <= MAX_LINE {
            state.partial.extend_from_slice(rest);
        }
        Some(Ok(bytes.len()))
    }

    fn state(&self) -> MutexGuard<'_, Option<State>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn begin(&'static self, mut stream: impl Write + Send + 'static) -> io::Result<()> {
        *self.state() = Some(State::default());
        let started = thread::Builder::new().spawn(move || while self.pass_on(&mut stream).is_some() {});
        started.map(drop).inspect_err(|_| *self.state() = None)
    }

    /// Writes the lines that wait. Returns `None` once there will be no more.
    fn pass_on(&self, stream: &mut dyn Write) -> Option<()> {
        let is_idle = |state: &mut Option<State>| state.as_ref().is_some_and(|state| state.lines.is_empty());
        let mut guard = self.changed.wait_while(self.state(), is_idle).ok()?;
        let state = guard.as_mut()?;
        let (lines, untold) = (std::mem::take(&mut state.lines), std::mem::take(&mut state.untold));
        state.unwritten = count_lines(&lines);
        drop(guard);
        let mut rest = &lines[..];
        while !rest.is_empty() {
            let most = &rest[..rest.len().min(PIECE)];
            let (piece, after) = rest
                .split_at(most.iter().rposition(|byte| *byte == b'\n').map_or(most.len(), |last| last + 1));
            let result = stream.write_all(piece).and_then(|()| stream.flush());
            rest = after;
            let mut guard = self.state();
            let state = guard.as_mut()?;
            state.unwritten -= count_lines(piece);
            self.changed.notify_all();
            if let Err(error) = result {
                *state = State { error: Some((error.kind(), error.to_string())), ..State::default() };
                return None;
            }
        }
        if untold > 0 {
            streams::say(format!("note: skipped {untold} lines, since {} is too slow", self.name));
        }
        Some(())
    }

    fn end(&self) -> usize {
        let mut guard = self.state();
        while guard.as_ref().is_some_and(|state| state.unwritten > 0 || !state.lines.is_empty()) {
            let (next, waited) =
                self.changed.wait_timeout(guard, PATIENCE).unwrap_or_else(PoisonError::into_inner);
            guard = next;
            if waited.timed_out() {
                break;
            }
        }
        guard.take().map_or(0, |state| state.skipped + state.unwritten + count_lines(&state.lines))
    }
}
