//! Progress bar for large captures.

use std::fmt;
use std::io::{self, IsTerminal, Read};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressState, ProgressStyle};

use kdissect::CaptureInput;
use kdissect::capture::reader::Pass;

/// The bar appears after this time.
const PATIENCE: Duration = Duration::from_secs(1);
/// Redraws per second.
const DRAWN: u8 = 5;

/// The bar of the captures that are being read.
static BAR: Mutex<Option<ProgressBar>> = Mutex::new(None);

fn current() -> MutexGuard<'static, Option<ProgressBar>> {
    BAR.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A progress bar on standard error for inputs that take longer than a second, until it is dropped. Only shown if
/// standard error is a terminal and standard output is not.
pub struct Progress;

impl Progress {
    /// Creates the progress of captures, and wraps them to count the bytes read.
    pub fn new(inputs: &mut Vec<CaptureInput>) -> Progress {
        let sizes: Option<u64> = inputs.iter().map(|input| input.size).sum();
        // A bar would mix with output on the same terminal.
        if let Some(whole) = sizes.filter(|_| io::stderr().is_terminal() && !io::stdout().is_terminal()) {
            *current() = Some(bar(whole));
            *inputs = inputs
                .drain(..)
                .map(|input| input.wrap(|bytes, pass| Box::new(Counted { bytes, pass })))
                .collect();
        }
        Progress
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if let Some(bar) = current().take() {
            bar.finish_and_clear();
        }
    }
}

/// Hides the bar while `work` writes to standard error.
pub fn aside(work: impl FnOnce()) {
    match &*current() {
        Some(bar) => bar.suspend(work),
        None => work(),
    }
}

fn bar(whole: u64) -> ProgressBar {
    let bar = ProgressBar::with_draw_target(Some(whole), ProgressDrawTarget::hidden());
    let template = "[{bar:40}] {percent}% of {binary_total_bytes}, {left} s left";
    // Captures are uniform, so the remaining time is proportional to the remaining bytes.
    let left = |state: &ProgressState, text: &mut dyn fmt::Write| {
        let done = f64::from(state.fraction()).max(0.001);
        let _ = write!(text, "{:.0}", (state.elapsed().as_secs_f64() * (1.0 - done) / done).ceil());
    };
    match ProgressStyle::with_template(template) {
        Ok(style) => bar.with_style(style.with_key("left", left).progress_chars("=> ")),
        // Unreachable: the template is valid.
        Err(_) => bar,
    }
}

/// Counts the bytes read. For compressed files these are the compressed bytes.
struct Counted {
    bytes: Box<dyn Read + Send>,
    pass: Pass,
}

impl Read for Counted {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let len = self.bytes.read(buffer)?;
        if let Some(bar) = &*current() {
            if bar.is_hidden() && bar.elapsed() > PATIENCE {
                bar.set_draw_target(ProgressDrawTarget::stderr_with_hz(DRAWN));
            }
            // It is not known beforehand how much an extra pass reads.
            if self.pass == Pass::Extra {
                bar.inc_length(len as u64);
            }
            bar.inc(len as u64);
        }
        Ok(len)
    }
}
