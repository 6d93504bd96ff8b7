//! Text inputs: dumps are converted to frames, and packets with their headers and logs to a capture.

use std::path::Path;

use super::error_messages::explain_later;
use super::sources::{CaptureInput, EMBEDDED, Source, Unusable, WHOLE_FILE, by_content, is_unspecified};
use crate::cli::account::RunAccount;
use crate::cli::arguments::byte_range::NO_RANGE;
use crate::cli::arguments::options::{InputArg, InputArgs};
use crate::cli::budget;
use crate::cli::terminal::streams::say;
use kdissect::input::conversation::shows_messages;
use kdissect::input::log::content::{is_segment, is_start_of_batch};
use kdissect::input::text::{self, Content, Decoded, Dump, TextError, join};
use kdissect::input::titles::Title;
use kdissect::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size};
use kdissect::query::frames::FrameInput;

fn remember_reading(name: &str, dump: &Dump, account: &RunAccount) {
    // An argument that is one line of hex or base64 is as good as the bytes.
    let is_plain =
        name == "--base64" || (name == "--hex" && dump.notation == text::HEX && dump.last_line == 1);
    if !is_plain {
        account.add_reading(name, dump.reading());
    }
}

/// What the user says that a text has.
#[derive(Clone, Copy)]
pub enum TextContent {
    Anything,
    /// Packets if possible, so even a few lines of a log are a capture.
    Packets,
    /// Frames, so a few lines of a log are no capture.
    Frames,
    /// Frames without their size fields.
    UnsizedFrames,
    /// A payload of a specified format.
    Payload,
}

impl TextContent {
    pub fn of(args: &InputArgs) -> TextContent {
        match args.input {
            _ if args.takes_tokens => TextContent::Payload,
            _ if args.no_size => TextContent::UnsizedFrames,
            InputArg::Frames => TextContent::Frames,
            _ => TextContent::Anything,
        }
    }
}

/// Parses a text input. `None` for binary data.
pub fn read_text(
    name: &str,
    bytes: &[u8],
    content: TextContent,
    account: &RunAccount,
) -> Option<Result<Decoded, TextError>> {
    let read = match content {
        TextContent::Anything => text::read_within,
        TextContent::Packets => text::read_packets,
        TextContent::Frames => text::read_bytes,
        TextContent::UnsizedFrames | TextContent::Payload => text::read_unsized,
    };
    match read(bytes, budget::get()) {
        // Text of another protocol, such as `HTTP/1.1 400 Bad Request`, is decoded as a frame: the diagnostic
        // then names the protocol.
        Err(_) if bad_size(bytes, MIN_RESPONSE_SIZE).flatten().is_some() => None,
        // Metrics begin with a line feed and have long names, like a text with a few stray bytes.
        Err(error)
            if matches!(content, TextContent::Payload) && error.is_without_bytes() && bytes.contains(&0) =>
        {
            None
        }
        Err(error) => {
            if error.is_without_bytes() && is_text_protocol(bytes) {
                account.say_once(format!("{name}: note: it looks like a text protocol, not like Kafka"));
            }
            Some(Err(explain_later(name, bytes, error, account)))
        }
        Ok(None) => None,
        Ok(Some(mut decoded)) => {
            if let Some(note) = decoded.notes.iter_mut().find(|note| note.names_log()) {
                *note = explain_later(name, bytes, note.clone(), account);
            }
            Some(Ok(decoded))
        }
    }
}

/// Whether the first line is like a command or a reply of Redis, SMTP, memcached and similar protocols. It ends with
/// CRLF, and begins with a verb in one case, a status code, or a type of RESP.
fn is_text_protocol(text: &[u8]) -> bool {
    // Logs from Windows have the same line ends.
    const LOG_LEVELS: [&str; 7] = ["trace", "debug", "info", "warn", "warning", "error", "fatal"];
    let line = text.split(|byte| *byte == b'\n').next().and_then(|line| line.strip_suffix(b"\r"));
    let Some(word) = line.and_then(|line| line.split(|byte| *byte == b' ').next()) else { return false };
    match word {
        [b'*' | b'$', count @ ..] => !count.is_empty() && count.iter().all(u8::is_ascii_digit),
        [b'+' | b'-', status @ ..] => !status.is_empty() && status.iter().all(u8::is_ascii_uppercase),
        [b'2'..=b'5', b'0'..=b'9', b'0'..=b'9'] => true,
        _ if LOG_LEVELS.iter().any(|level| word.eq_ignore_ascii_case(level.as_bytes())) => false,
        [_, _, _, ..] => word.iter().all(u8::is_ascii_uppercase) || word.iter().all(u8::is_ascii_lowercase),
        _ => false,
    }
}

/// The number of bytes of a text that are searched for packets.
pub const TEXT_HEAD: u64 = 1 << 16;

/// Whether a text contains packets, or is a log. `head` may be only its start.
pub fn shows_packets(head: &[u8]) -> bool {
    let whole_lines = match head.iter().rposition(|byte| *byte == b'\n') {
        Some(end) if head.len() as u64 == TEXT_HEAD => &head[..end],
        _ => head,
    };
    text::is_log(whole_lines, (head.len() as u64) < TEXT_HEAD)
        || matches!(text::read(whole_lines), Ok(Some(Decoded { content: Content::Capture(_), .. })))
}

/// Converts the packets in a text to a capture. An error is only reported if the capture `is_needed`.
pub fn packets_of_text(
    name: &str,
    text: &[u8],
    is_needed: bool,
    account: &RunAccount,
) -> Option<CaptureInput> {
    let decoded = or_idle_thread(name, text::read_packets(text, budget::get()).transpose()?);
    if let (Err(error), true) = (&decoded, is_needed) {
        say(format!("{name}: {}", explain_later(name, text, error.clone(), account)));
    }
    let decoded = decoded.ok()?;
    if matches!(decoded.content, Content::Capture(_)) {
        say_notes(name, &decoded, account);
    }
    let is_complete_log = decoded.is_complete_log();
    let Content::Capture(bytes) = decoded.content else { return None };
    Some(CaptureInput::from_bytes(name, bytes).of_complete_log(is_complete_log))
}

/// Accepts a log without sockets if it is one of the files that `strace -ff` writes, `NAME.THREAD`. Most
/// threads have none.
fn or_idle_thread(name: &str, decoded: Result<Decoded, TextError>) -> Result<Decoded, TextError> {
    let is_of_thread = name.rsplit_once('.').is_some_and(|(_, thread)| thread.parse::<u32>().is_ok());
    match decoded {
        Err(error) if is_of_thread && error.message() == text::NO_SOCKETS => {
            say(format!("{name}: note: this thread has no TCP socket data"));
            Ok(Decoded { content: Content::Capture(text::empty_capture()), notes: Vec::new(), is_log: true })
        }
        other => other,
    }
}

/// Joins all bytes of a text to one input.
#[cfg(feature = "network")]
pub(super) fn joined(
    name: String,
    decoded: Result<Decoded, TextError>,
    account: &RunAccount,
) -> Result<FrameInput, crate::cli::exit::Error> {
    let decoded = decoded.map_err(|error| crate::cli::exit::Error(format!("{name}: {error}")))?;
    say_notes(&name, &decoded, account);
    let bytes = match decoded.content {
        Content::Capture(bytes) => bytes,
        Content::Dumps(dumps) => {
            let all = text::concatenate(dumps).unwrap_or_default();
            remember_reading(&name, &all, account);
            all.bytes
        }
    };
    Ok(FrameInput::new(name, bytes))
}

/// The inputs in a text: several if it has dumps that do not continue each other.
pub(super) fn text_sources(
    name: String,
    decoded: Result<Decoded, TextError>,
    path: &Path,
    args: &InputArgs,
    account: &RunAccount,
) -> Vec<Source> {
    let decoded = match or_idle_thread(&name, decoded) {
        Ok(decoded) => decoded,
        Err(error) => {
            return vec![Source::Unusable(Unusable { name, reason: error.to_string(), is_text: true })];
        }
    };
    if args.has_range && decoded.is_log {
        return vec![Source::Unusable(Unusable { name, reason: NO_RANGE.to_owned(), is_text: false })];
    }
    say_notes(&name, &decoded, account);
    let is_complete_log = decoded.is_complete_log();
    let dumps = match decoded.content {
        Content::Capture(bytes) => {
            return vec![Source::Capture(
                CaptureInput::from_bytes(&name, bytes).of_complete_log(is_complete_log),
            )];
        }
        // Without size fields, each dump is a frame.
        Content::Dumps(dumps) if args.no_size => dumps,
        Content::Dumps(dumps) => without_excess_guesses(&name, join(dumps), account),
    };
    let single = dumps.len() == 1;
    let mut line = 0;
    let mut number_in_line = 0;
    let input = |dump: Dump| {
        number_in_line = if dump.line == line { number_in_line + 1 } else { 1 };
        line = dump.line;
        let name = match dump.label {
            Some(label) => format!("{name}, {label}"),
            None if single => name.clone(),
            None if number_in_line > 1 => format!("{name}, line {line}, part {number_in_line}"),
            None => format!("{name}, line {line}"),
        };
        remember_reading(&name, &dump, account);
        let mut titles = Vec::from_iter(dump.payload.map(Title::of_payload));
        if dump.is_excerpt && titles.is_empty() {
            say(format!("{name}: note: the text says that these bytes are only a part of a message"));
            titles.push(Title::of_excerpt());
        } else if titles.is_empty() && is_unspecified(args) && is_excerpt_of_file(&dump) {
            say(format!(
                "{name}: note: these rows begin with no frame, so they are taken for an excerpt; {WHOLE_FILE}"
            ));
            titles.push(Title::of_excerpt());
        }
        let frames = FrameInput { line_ends: dump.line_ends, titles, ..FrameInput::new(name, dump.bytes) };
        by_content(frames, path, args, true)
    };
    dumps.into_iter().map(input).collect()
}

/// Whether a dump has rows from a longer file, and neither a message nor the whole header of a batch begins with them.
fn is_excerpt_of_file(dump: &Dump) -> bool {
    let bytes = &dump.bytes[..];
    !is_segment(bytes) && (is_start_of_batch(bytes) || dump.starts_late && !shows_messages(&EMBEDDED, bytes))
}

/// Leaves out values if too many need a guess. Each is compared with all messages that can have a secret, however
/// short it is.
fn without_excess_guesses(name: &str, mut dumps: Vec<Dump>, account: &RunAccount) -> Vec<Dump> {
    const MAX_GUESSES: usize = 2000;
    let mut guesses = 0;
    let mut first_line = None;
    dumps.retain(|dump| {
        if !dump.needs_guess() {
            return true;
        }
        guesses += 1;
        if guesses > MAX_GUESSES {
            first_line.get_or_insert(dump.line);
        }
        guesses <= MAX_GUESSES
    });
    if let Some(line) = first_line {
        account.lose_text();
        say(format!(
            "incomplete: {name}: {guesses} values are not whole frames; those after the first {MAX_GUESSES} are left \
             out, from line {line} on (specify their format with --no-size, --body or --payload)"
        ));
    }
    dumps
}

fn say_notes(name: &str, decoded: &Decoded, account: &RunAccount) {
    if decoded.is_incomplete() {
        account.lose_text();
    }
    for note in &decoded.notes {
        say(format!("{name}: note: {note}"));
    }
}
