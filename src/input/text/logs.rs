//! Logs that have the bytes of connections: those of strace, kafka-python, kafkajs and Java's TLS library.
//!
//! A reader for each format converts the unwrapped lines to [`Traffic`]: the connects, sends, receives and closes of
//! sockets. That becomes a capture, so that all commands can read a log.

mod bodies;
mod exchange;
mod gaps;
mod java;
mod kafkajs;
mod literal;
mod python;
mod strace;
mod traffic;
mod without_bytes;

pub(super) use self::exchange::{CATALOGUE, is_sound};
pub use self::strace::NO_SOCKETS;
pub(super) use self::traffic::Traffic;
pub(super) use self::without_bytes::{KnownLog, is_like_log, is_of_tls, without_bytes};
use super::limits::TextLimits;
use super::unwrap::{Line, unwrap};

/// A format of logs.
struct Format {
    /// Whether a text may be in this format. This is much quicker than reading it.
    is_possible: fn(&str) -> bool,
    read: fn(&[Line<'_>]) -> Option<Traffic>,
}

/// strace is first, since it also shows the lines that a program writes to its own log.
const FORMATS: [Format; 4] = [
    Format { is_possible: strace::is_possible, read: strace::read },
    Format { is_possible: python::is_possible, read: python::read },
    Format { is_possible: java::is_possible, read: java::read },
    Format { is_possible: kafkajs::is_possible, read: kafkajs::read },
];

/// Whether a text may be a log whose bytes are strings or lists of a programming language.
pub(super) fn may_have_literals(text: &str) -> bool {
    python::is_possible(text) || kafkajs::is_possible(text)
}

/// Whether a text may be the log of one of the libraries, which name themselves. strace does not.
pub(super) fn has_marks_of_library(text: &str) -> bool {
    may_have_literals(text) || java::is_possible(text)
}

/// Reads a log. Returns `None` for other text, and for one that exceeds the limits, which the reader of other
/// text then reports.
pub(super) fn read(text: &str, limits: TextLimits) -> Option<Traffic> {
    let formats: Vec<&Format> = FORMATS.iter().filter(|format| (format.is_possible)(text)).collect();
    if formats.is_empty() {
        return None;
    }
    let mut unwrapped = unwrap(text, limits).ok()?;
    let mut log = read_lines(&unwrapped.lines, &formats)?;
    if log.counts_down() {
        unwrapped.reverse();
        log = read_lines(&unwrapped.lines, &formats)?;
    }
    gaps::mark(&mut log);
    log.place_in(unwrapped);
    Some(log)
}

/// Reads lines in the first of the formats in which they have any traffic.
fn read_lines(lines: &[Line<'_>], formats: &[&Format]) -> Option<Traffic> {
    let mut logs: Vec<Traffic> = formats.iter().filter_map(|format| (format.read)(lines)).collect();
    let first = logs.iter().position(|log| !log.is_empty()).unwrap_or(0);
    let others = logs.iter().skip(first + 1).find_map(Traffic::start);
    let mut log = (!logs.is_empty()).then(|| logs.swap_remove(first))?;
    if let Some(line) = others {
        log.note_loss(line, "lines in this format also contain bytes; move them to a separate file");
    }
    Some(log)
}
