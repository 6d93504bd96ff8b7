//! Whether a place in the output is still on the screen of the terminal.

use std::io::{self, IsTerminal};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use same_file::Handle;
use textwrap::core::display_width;

use super::streams::window;

/// The number of further rows after which the marked place has left the screen.
static ROWS_LEFT: AtomicUsize = AtomicUsize::new(0);

/// Whether standard error is the terminal that standard output is.
pub fn is_shared() -> bool {
    // Windows has one console for a process, and a handle of its own for each stream.
    let is_same = || matches!((Handle::stdout(), Handle::stderr()), (Ok(out), Ok(errors)) if out == errors);
    io::stdout().is_terminal() && io::stderr().is_terminal() && (cfg!(windows) || is_same())
}

/// Marks the place that the output has reached.
pub fn mark() {
    ROWS_LEFT.store(window().map_or(0, |(_, rows)| rows), Relaxed);
}

/// Records that the screen may show any part of the output, as it does after a pager.
pub fn forget_mark() {
    ROWS_LEFT.store(0, Relaxed);
}

/// Whether the marked place is on the screen, with a row left for the prompt.
pub fn shows_mark() -> bool {
    ROWS_LEFT.load(Relaxed) > 0
}

/// Counts text that the terminal gets.
pub fn count(text: &[u8]) {
    if shows_mark() {
        let rows = window().map_or(usize::MAX, |(columns, _)| rows(text, columns));
        ROWS_LEFT.store(ROWS_LEFT.load(Relaxed).saturating_sub(rows), Relaxed);
    }
}

/// The number of rows that a text takes.
pub fn rows(text: &[u8], columns: usize) -> usize {
    let lines = text.split_inclusive(|byte| *byte == b'\n');
    let width = |line: &[u8]| display_width(String::from_utf8_lossy(line).trim_end());
    lines.map(|line| 1 + width(line).saturating_sub(1) / columns).sum()
}
