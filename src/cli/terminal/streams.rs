//! Standard output and standard error, including their errors.
//!
//! Whatever a command writes to a terminal or a pager passes a [`TerminalFilter`] here. Pipes and files get the
//! exact bytes.

use std::env;
use std::fmt::Display;
use std::fs::File;
use std::io::{self, IsTerminal, Stdout, Write};
use std::num::NonZeroU16;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use super::{pager, screen, tips};
use crate::cli::arguments::secrets;
use crate::cli::exit::Error;
use crate::cli::network;
use kdissect::render::message::repair::wrapped;
use kdissect::support::escape::{self, TerminalFilter};

static HAS_STYLES: AtomicBool = AtomicBool::new(true);

/// Records that the format of the output has no colors, so that any in it are from the input.
pub fn forbid_styles() {
    HAS_STYLES.store(false, Relaxed);
}

/// Prints a line to standard error.
///
/// Control characters are escaped, since the message may contain untrusted text. Errors are ignored: there is
/// no other place to report them.
pub fn say(message: impl Display) {
    say_escaped(&escape::line(&message.to_string()));
}

/// Like [`say`], for a message of several lines.
pub fn say_lines(message: impl Display) {
    say_escaped(&escape::lines(&message.to_string()));
}

/// Like [`say`], for a long sentence. A terminal would break it within words.
pub fn say_wrapped(message: impl Display) {
    match terminal() {
        Some((columns, _)) if io::stderr().is_terminal() => {
            // A secret argument is no longer found once it is broken.
            let message = secrets::hide(&escape::line(&format!("kdissect: {message}")));
            write_error(&(wrapped(&message, columns).join("\n") + "\n"));
        }
        _ => say(message),
    }
}

/// Gives a tip beside a successful answer. Only a person wants one, so it needs a terminal.
pub fn tip(text: impl Display) {
    if io::stderr().is_terminal() {
        say_advice(format!("hint: {text}"));
    }
}

/// Like [`say_wrapped`], for a sentence with a command or a file name that the user may copy.
pub fn say_advice(message: impl Display) {
    say_escaped(&tips::fitted(&message.to_string(), "kdissect: ".len()));
}

fn say_escaped(message: &str) {
    write_error(&format!("kdissect: {message}\n"));
}

/// Writes lines to standard error, without secret arguments, and without control characters other than colors.
/// Ignores errors.
pub fn write_error(text: &str) {
    let mut filter = TerminalFilter::new(true);
    let text = filter.feed(secrets::hide(text).as_bytes()) + &filter.finish();
    screen::count(text.as_bytes());
    #[cfg(feature = "network")]
    if network::spool::ERRORS.write(text.as_bytes()).is_some() {
        return;
    }
    if !pager::take_error(&text) {
        let _ = io::stderr().lock().write_all(text.as_bytes());
    }
}

/// The columns and rows to fill in the terminal that standard output is; `None` if it is none.
pub fn terminal() -> Option<(usize, usize)> {
    /// The number of rows of a terminal that does not know its size, as on a serial line.
    const USUAL_ROWS: usize = 24;
    match stated_columns() {
        Some(columns) => Some((columns, window().map_or(USUAL_ROWS, |(_, rows)| rows))),
        None => window(),
    }
}

/// The width that the variable `COLUMNS` sets, if standard output is a terminal.
pub fn stated_columns() -> Option<usize> {
    let columns: NonZeroU16 = env::var("COLUMNS").ok()?.parse().ok()?;
    io::stdout().is_terminal().then_some(columns.get().into())
}

/// The columns and rows that the terminal itself reports.
pub(super) fn window() -> Option<(usize, usize)> {
    let stdout = io::stdout();
    let size = stdout.is_terminal().then(|| terminal_size::terminal_size_of(stdout)).flatten();
    size.map(|(columns, rows)| (columns.0.into(), rows.0.into()))
}

/// Standard output, or a file in its place.
pub enum Output {
    /// As it is written.
    Plain(Guarded<Stream>),
    /// A file.
    File(Guarded<File>),
}

impl Output {
    /// Standard output as it is.
    pub fn plain() -> Output {
        Output::Plain(Guarded::new(Stream(io::stdout()), io::stdout().is_terminal()))
    }

    /// Standard output to show something. On a terminal, a pager is started if it is long and `has_pager`.
    pub fn show(has_pager: bool) -> Output {
        if has_pager && let Some(size) = window() {
            pager::begin(size);
        }
        Output::plain()
    }

    /// Whether it is a terminal.
    pub fn is_terminal(&self) -> bool {
        match self {
            Output::Plain(stream) => stream.filter.is_some(),
            Output::File(file) => file.filter.is_some(),
        }
    }
}

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Output::Plain(stream) => stream.write(bytes),
            Output::File(file) => file.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match self {
            Output::Plain(stream) => stream.flush(),
            Output::File(file) => file.flush(),
        }
    }
}

/// A destination that gets no control characters if it is a terminal.
pub struct Guarded<W: Write> {
    out: W,
    filter: Option<TerminalFilter>,
}

impl<W: Write> Guarded<W> {
    fn new(out: W, is_terminal: bool) -> Guarded<W> {
        Guarded { out, filter: is_terminal.then(|| TerminalFilter::new(HAS_STYLES.load(Relaxed))) }
    }
}

impl From<File> for Guarded<File> {
    fn from(file: File) -> Guarded<File> {
        let is_terminal = file.is_terminal();
        Guarded::new(file, is_terminal)
    }
}

impl<W: Write> Write for Guarded<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.filter {
            Some(filter) => {
                screen::count(bytes);
                self.out.write_all(filter.feed(bytes).as_bytes()).map(|()| bytes.len())
            }
            None => self.out.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

impl<W: Write> Drop for Guarded<W> {
    fn drop(&mut self) {
        if let Some(filter) = &mut self.filter {
            _ = self.out.write_all(filter.finish().as_bytes());
        }
    }
}

/// The stream of standard output. Writing fails if it was closed when the program started.
pub struct Stream(Stdout);

impl Write for Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if start::output_was_closed() {
            return Err(io::Error::other("the stream is closed"));
        }
        #[cfg(feature = "network")]
        if let Some(result) = network::spool::OUTPUT.write(bytes) {
            return result;
        }
        pager::write(bytes).unwrap_or_else(|| self.0.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        #[cfg(feature = "network")]
        if network::spool::OUTPUT.is_active() {
            return Ok(());
        }
        self.0.flush()
    }
}

/// Writes bytes to standard output and flushes it.
///
/// # Errors
/// As for [`written`].
pub fn print(bytes: &[u8]) -> Result<(), Error> {
    let mut out = Output::plain();
    written(out.write_all(bytes).and_then(|()| out.flush()))
}

/// Converts the result of writing to standard output.
///
/// # Errors
/// If standard output cannot be written. A closed pipe is not an error: readers such as `head` stop early.
pub fn written(result: io::Result<()>) -> Result<(), Error> {
    match result {
        // The format cannot show it.
        Err(error) if error.kind() == io::ErrorKind::Unsupported => Err(Error(error.to_string())),
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            Err(Error(format!("standard output: {error}")))
        }
        _ => Ok(()),
    }
}

/// Checks standard output before `main`: Rust's runtime replaces closed streams with `/dev/null`, so output
/// would be lost silently.
#[cfg(unix)]
mod start {
    use std::io;
    use std::os::fd::AsFd;
    use std::sync::atomic::AtomicBool;
    use std::sync::atomic::Ordering::Relaxed;

    static OUTPUT_WAS_CLOSED: AtomicBool = AtomicBool::new(false);

    #[ctor::ctor]
    fn look_at_output() {
        OUTPUT_WAS_CLOSED.store(io::stdout().as_fd().try_clone_to_owned().is_err(), Relaxed);
    }

    pub fn output_was_closed() -> bool {
        OUTPUT_WAS_CLOSED.load(Relaxed)
    }
}

#[cfg(not(unix))]
mod start {
    pub fn output_was_closed() -> bool {
        false
    }
}
