//! Finds the bytes in text that has no offsets: source code, commands, the output of programs, and plain hex.
//!
//! ```text
//! text  --tokens-->  tokens  --scanner-->  literals  --runs-->  runs of bytes
//! ```
//!
//! No step knows the language of the text, and none needs a size field: most pasted bytes have none, or a wrong
//! one. Complete frames only decide between readings that the text leaves open.
//!
//! Where the text is ambiguous, these rules apply:
//!
//! - Several constants or dumps are separate messages of one conversation, unless a size field shows that they
//!   form a single message.
//! - The elements of a list and the lines of plain hex are joined, unless each begins with a request header.
//! - An element that is a whole message does not complete a short frame before it.
//! - Comments are skipped, unless all the bytes are in comments.
//! - File names are skipped. So are ids and hashes within a sentence, unless they may continue other bytes.
//! - Numbers in brackets or between commas are decimal. They are hex if they contain letters, or are all padded
//!   to two digits.
//! - An escape sequence is read in the language that the string resembles, unless another language makes the size
//!   field correct.
//! - Among single bytes that are all below `80`, `ffffffc8` is read as `c8`, since Java and C print negative
//!   bytes that way.
//! - gdb omits the last byte of an array if it is NUL. kdissect restores that byte, with a note, if the size
//!   field calls for it and the message is then well-formed.
//!
//! If part of the text cannot be turned into bytes, a note gives its line, and the exit status is 1:
//!
//! | In the text | Result |
//! |---|---|
//! | `...`, `7 more`, or a string without its closing quote | only the bytes before it are decoded |
//! | a variable, a calculation or a call such as `struct.pack` | only the bytes before it are decoded; code is not evaluated |
//! | a slice, or a method such as `reverse` | it is not applied to the bytes |
//! | beside a message, a constant of up to 3 bytes or one without zeros | the constant is left out |
//! | `�` in a string | the bytes that it replaced are lost |

pub(super) mod base64;
mod caret;
mod comments;
mod escapes;
pub(super) mod hex;
mod ids;
mod literal;
mod numbers;
pub(super) mod quoted;
mod row_ends;
mod runs;
mod scanner;
mod short_frames;
#[cfg(test)]
mod tests;
mod tokens;
mod trivia;
mod widths;

pub(super) use self::comments::without_comments_of_code;
pub(super) use self::escapes::unescape;
pub(super) use self::ids::is_uuid;
use self::literal::Link;
pub(super) use self::numbers::Number;
use self::row_ends::RowEnds;
pub(super) use self::runs::{Evidence, Run, left_out, with_error_left_out};
use self::tokens::Comments;
pub(super) use self::trivia::omission;
use super::decoded::{Found, HEX};
use super::language::{Dialect, LANGUAGES};
use super::limits::{TextLimits, is_limit};
use super::logs::is_sound;
use super::place::{Piece, PlacedError, TextErrorKind};
use super::quotes::{self, QuoteSearch};
use super::wholeness::{begins_request, frames, is_whole};

/// Returns the messages in a text. There are none if it has no bytes, or only examples within much other text.
///
/// # Errors
/// If all its bytes have a mistake, such as a number that is too large, if such an example is a whole frame, or if
/// they exceed the limits.
pub(super) fn read(text: &str, limits: TextLimits) -> Result<Vec<Found>, PlacedError> {
    /// The maximum number of words around bytes that are unlike the protocol.
    const FEW_WORDS: usize = 24;
    if let Some(bytes) = hex::plain(text) {
        let found = Found::of_text(text, HEX, bytes);
        if is_whole(&found.bytes) {
            return Ok(vec![found]);
        }
        let requests = request_in_each_line(text, limits)?;
        return Ok(requests.unwrap_or_else(|| vec![Found { line_ends: RowEnds::of_plain(text), ..found }]));
    }
    if let Some(bytes) = caret::read(text) {
        return Ok(vec![Found::of_text(text, "characters in caret notation", bytes)]);
    }
    let mut lexed = lex(text, Comments::Skipped, limits)?;
    if lexed.best() < Evidence::Written {
        let opened = lex(text, Comments::Opened, limits)?;
        if opened.best() == Evidence::Strong {
            lexed = opened;
        }
    }
    let best = lexed.best();
    let length: usize = lexed.runs.iter().map(|run| run.found.bytes.len()).sum();
    let is_meant = match best {
        Evidence::Strong => !lexed.has_many_words(length),
        Evidence::Written | Evidence::Weak => lexed.words <= FEW_WORDS,
        Evidence::None => lexed.words == 0,
    };
    if !is_meant && let Some(run) = lexed.runs.iter().find(|run| is_whole(&run.found.bytes)) {
        let message = "this looks like a frame, but the text has too many other words; give only the part with the bytes";
        return Err(PlacedError { kind: TextErrorKind::NoBytes, ..PlacedError::new(run.found.at, message) });
    }
    let found = if is_meant { runs::select(lexed.runs, best)? } else { Vec::new() };
    let mut found: Vec<Found> = found.into_iter().filter(|found| !found.bytes.is_empty()).collect();
    if found.is_empty() {
        return Ok(only_base64(text).into_iter().collect());
    }
    remove_shortened_copies(&mut found);
    restore_nuls_of_gdb(text, &mut found);
    Ok(found)
}

/// Only the first values of a text are compared with the others, which keeps the time linear.
const COMPARED: usize = 16;

/// Removes the values that are cut short if the text also has them in full, as the report of a test can.
fn remove_shortened_copies(all: &mut Vec<Found>) {
    /// A size field and an API key. Many messages begin with the same fewer bytes.
    const SHORTEST: usize = 6;
    let is_copy = |found: &Found| {
        let (start, end) = match found.bytes.windows(3).position(|window| window == b"...") {
            _ if found.cut.is_some() => (&found.bytes[..], &[][..]),
            Some(at) => (&found.bytes[..at], &found.bytes[at + 3..]),
            None => return false,
        };
        let is_original = |other: &Found| {
            other.cut.is_none()
                && other.bytes.len() > found.bytes.len()
                && other.bytes.starts_with(start)
                && other.bytes.ends_with(end)
        };
        start.len() >= SHORTEST
            && found.notes.is_empty()
            && !is_whole(&found.bytes)
            && all.iter().take(COMPARED).any(is_original)
    };
    let copies = Vec::from_iter(all.iter().filter(|found| is_copy(found)).map(|found| found.at));
    all.retain(|found| copies.binary_search(&found.at).is_err());
    if let Some(first) = all.first_mut() {
        let message = "this shortened value looks like a copy of the full value, and is skipped";
        first.remarks.extend(copies.into_iter().map(|at| PlacedError::new(at, message)));
    }
}

/// gdb prints an array of characters without its last byte if that is NUL. The size field shows the loss, but it
/// may also be wrong, so the message must be sound with that byte.
fn restore_nuls_of_gdb(text: &str, all: &mut [Found]) {
    /// Each may be compared with all responses.
    const MOST_TRIED: usize = 500;
    let is_printed_by_gdb = |found: &Found| {
        text.get(..found.at).and_then(|before| before.strip_suffix(" = ")).is_some_and(|name| {
            let sign = name.trim_end_matches(|c: char| c.is_ascii_digit());
            sign.len() < name.len() && sign.ends_with('$')
        })
    };
    let lacks_byte = |found: &Found| found.cut.is_none() && frames(&found.bytes).missing == Some(1);
    let short = all.iter_mut().filter(|found| is_printed_by_gdb(found) && lacks_byte(found));
    for (index, found) in short.enumerate() {
        let last_frame = [&found.bytes[frames(&found.bytes).whole..], &[0]].concat();
        let outcome = if index >= MOST_TRIED {
            format!("it is only added to the first {MOST_TRIED} values that lack a byte")
        } else if is_sound(&last_frame) {
            found.bytes.push(0);
            "the size field requires one more byte, so a NUL is added".to_owned()
        } else {
            "no NUL is added, since the message would be malformed with it".to_owned()
        };
        let message = format!("gdb does not print the last byte of an array if it is NUL; {outcome}");
        found.remarks.push(PlacedError::new(found.at, message));
    }
}

/// Reads plain hex in which each line is a request without its size field.
fn request_in_each_line(text: &str, limits: TextLimits) -> Result<Option<Vec<Found>>, PlacedError> {
    let mut requests = Vec::new();
    for line in Piece::whole(text).lines().filter(|line| !line.text.trim().is_empty()) {
        let Some(bytes) = hex::plain(line.text).filter(|bytes| begins_request(bytes)) else {
            return Ok(None);
        };
        requests.push(Found::new(line.at, bytes));
        limits.check_values(requests.len(), line.at)?;
    }
    Ok(Some(requests))
}

/// Adds the messages in the text around dumps to these, and notes on other bytes there.
///
/// # Errors
/// If that text exceeds the limits.
pub(super) fn read_beside(
    text: &str,
    mut dumps: Vec<Found>,
    limits: TextLimits,
) -> Result<Vec<Found>, PlacedError> {
    /// Titles have shorter values, such as ids and addresses.
    const SHORTEST: usize = 10;
    let between = dumps.first().map_or(0, |first| first.at)..dumps.last().map_or(0, |last| last.at);
    let mut found = Vec::new();
    let mut notes = Vec::new();
    let mut remarks = Vec::new();
    let mut search = QuoteSearch::default();
    let runs = match lex(text, Comments::Skipped, limits) {
        Ok(lexed) => lexed.runs,
        Err(error) if is_limit(&error) => return Err(error),
        Err(_) => Vec::new(),
    };
    for run in runs {
        let bytes = &run.found.bytes;
        let above = &dumps[..dumps.partition_point(|dump| dump.at < run.found.at)];
        // A command or a title may show the bytes of a dump again.
        if dumps
            .iter()
            .take(COMPARED)
            .any(|dump| dump.bytes.starts_with(bytes) || dump.bytes.ends_with(bytes))
        {
            // A whole frame below its dump may also have been sent again.
            if is_whole(bytes) && above.last().is_some_and(|last| last.bytes == *bytes) {
                remarks.push(quotes::skipped(run.found.at));
            }
            continue;
        }
        if run.evidence() >= Evidence::Written
            && run.error.is_none()
            && search.source(bytes, above).is_some()
            && above.last().is_some_and(|last| frames(&last.bytes).missing != Some(bytes.len()))
        {
            remarks.push(quotes::skipped(run.found.at));
            notes.extend(run.found.notes);
            continue;
        }
        match run.evidence() {
            Evidence::Strong if run.error.is_none() && bytes.len() >= SHORTEST => found.push(run.found),
            Evidence::Strong => notes.push(runs::left_out(&run)),
            Evidence::Written if between.contains(&run.found.at) => notes.push(runs::left_out(&run)),
            _ => {}
        }
    }
    if let Some(first) = dumps.first_mut() {
        first.notes.extend(notes);
        first.remarks.extend(remarks);
    }
    dumps.extend(found);
    dumps.sort_by_key(|found| found.at);
    Ok(dumps)
}

/// Finds the runs in the rest of a log, which has no comments.
///
/// # Errors
/// If the text exceeds the limits.
pub(super) fn runs_in(text: &str, limits: TextLimits) -> Result<Lexed, PlacedError> {
    lex(text, Comments::Opened, limits)
}

/// The runs of a text.
pub(super) struct Lexed {
    pub runs: Vec<Run>,
    /// The number of words that are no part of them.
    words: usize,
    /// Whether another dialect may give other bytes.
    is_ambiguous: bool,
}

impl Lexed {
    fn of(
        text: &str,
        comments: Comments,
        dialect: Option<Dialect>,
        limits: TextLimits,
    ) -> Result<Lexed, PlacedError> {
        let scan = scanner::scan(text, comments, dialect, limits);
        if let Some(error) = scan.error {
            return Err(error);
        }
        let chains = scan.literals.iter().filter(|literal| literal.link == Link::Apart).count();
        let mut runs = runs::complete(runs::join(scan.literals, scan.words == 0 && chains <= 1));
        runs.iter_mut().for_each(|run| cut_at_dots(text, &mut run.found));
        let is_ambiguous = scan.is_ambiguous || runs.iter().any(|run| run.ambiguous.is_some());
        Ok(Lexed { words: scan.words + chains.saturating_sub(runs.len()), runs, is_ambiguous })
    }

    /// Whether `length` bytes are only examples among so many words. A question has a page of prose. Documentation and
    /// programs have more.
    pub fn has_many_words(&self, length: usize) -> bool {
        self.words > 300 + 8 * length
    }

    fn best(&self) -> Evidence {
        self.runs.iter().map(Run::evidence).max().unwrap_or(Evidence::None)
    }

    fn is_whole(&self) -> bool {
        let mut strong = self.runs.iter().filter(|run| run.evidence() == Evidence::Strong).peekable();
        strong.peek().is_some() && strong.all(|run| run.error.is_none() && is_whole(&run.found.bytes))
    }
}

/// Finds the runs of a text, in the dialect that gives complete frames if there is one.
fn lex(text: &str, comments: Comments, limits: TextLimits) -> Result<Lexed, PlacedError> {
    let mut likely = Lexed::of(text, comments, None, limits)?;
    if !likely.is_ambiguous {
        return Ok(likely);
    }
    let mut tried: Vec<Dialect> = Vec::new();
    // The likely reading comes first, but has notes that a size field makes needless.
    for dialect in
        [super::language::COMMON].into_iter().chain(LANGUAGES.iter().map(|language| language.dialect))
    {
        if likely.is_whole() && likely.runs.iter().all(|run| run.found.notes.is_empty()) {
            return Ok(likely);
        }
        if !tried.contains(&dialect) {
            tried.push(dialect);
            let other = Lexed::of(text, comments, Some(dialect), limits)?;
            if other.is_whole() {
                return Ok(other);
            }
        }
    }
    for run in &mut likely.runs {
        let message = "this number is read as decimal, but is octal in C";
        run.found.notes.extend(run.ambiguous.map(|at| PlacedError::new(at, message)));
    }
    Ok(likely)
}

/// Removes dots that mark an omission within the quotes: `b"\x00\x00..."`.
fn cut_at_dots(text: &str, found: &mut Found) {
    let Some(dots) = ["...", "…"].into_iter().find(|dots| found.bytes.ends_with(dots.as_bytes())) else {
        return;
    };
    // An escape has at most six characters for a byte.
    let written = text.as_bytes()[found.at..].windows(dots.len()).take(6 * found.bytes.len());
    let last = written.enumerate().rfind(|(_, window)| *window == dots.as_bytes());
    if let Some((at, _)) = last
        && found.cut.is_none()
        && !is_whole(&found.bytes)
    {
        found.bytes.truncate(found.bytes.len() - dots.len());
        found.cut = Some(found.at + at);
    }
}

/// Reads a text that is nothing but base64, even if its bytes are unlike the protocol, as those of a token are.
fn only_base64(text: &str) -> Option<Found> {
    const SHORTEST: usize = 8;
    let word = text.trim();
    let is_mixed =
        word.contains(char::is_uppercase) && word.contains(|c: char| c.is_ascii_digit() || c == '=');
    if word.len() < SHORTEST || base64::length(word) < word.len() || !(is_mixed || word.starts_with("AA")) {
        return None;
    }
    Some(Found::of_text(text, base64::NAME, base64::decode(word).ok()?))
}

/// Whether bytes have the zeros of small numbers and lengths. Hashes, ids and words do not.
pub(super) fn is_binary_data(bytes: &[u8]) -> bool {
    let zeros = bytes.iter().filter(|byte| **byte == 0).count();
    let has_int32 = bytes.windows(3).any(|window| window == [0, 0, 0]);
    zeros >= 2 && (bytes[0] == 0 || zeros * 8 >= bytes.len() || has_int32)
}

fn is_text(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte >= b' ' && *byte != 0xff || byte.is_ascii_whitespace())
}
