//! Long texts. Trying all notations takes half a second for each MB, so the start of such a text chooses one reader.
//!
//! | The start | Its reader | The other readers get |
//! |---|---|---|
//! | rows of a dump | `dump` | the lines that are not rows |
//! | plain hex | `hex`, if that gives complete frames | nothing |
//! | entries of a log | a search for zero bytes, which all messages have | the lines around those |
//!
//! If those lines show that the start was misleading, the text is read like a short one. `benches/text.sh` measures
//! all three.

use std::sync::LazyLock;

use regex::bytes::Regex;

use super::columns::Origin;
use super::decoded::{Found, HEX};
use super::lex::hex;
use super::limits::TextLimits;
use super::logs::{self, without_bytes};
use super::place::{PlacedError, TextErrorKind};
use super::reading::{find, nothing, with_other_bytes};
use super::unwrap::unwrap;
use super::wholeness::is_whole;
use super::{assertion, directions, dump, quotes};

/// A shorter text is not worth the choice, in bytes.
const LONG: usize = 16 << 10;

/// Trying all notations on a text of this many bytes takes seconds.
const HUGE: usize = 16 << 20;

/// The length of the start, in bytes, without the rest of its last line.
const START: usize = 4 << 10;

/// Reads a long dump or long hex, or rejects a long log without bytes. Returns `None` for any other text.
pub(super) fn read(text: &str, limits: TextLimits) -> Result<Option<Vec<Found>>, PlacedError> {
    let Some(start) = start(text) else { return Ok(None) };
    if dump::fills(start) {
        return read_dump(text, start, limits);
    }
    // Indentation can tell two directions apart.
    if hex::plain(start).is_some()
        && matches!(directions::read(text), Ok(None))
        && let Some(bytes) = hex::plain(text).filter(|bytes| is_whole(bytes))
    {
        return Ok(Some(vec![Found::of_text(text, HEX, bytes)]));
    }
    let known_log = without_bytes(start);
    if (known_log.is_some() || Origin::of(start) == Origin::Log) && lacks_bytes(text, start, limits) {
        return Err(known_log.or_else(|| without_bytes(text)).unwrap_or_else(|| nothing(text)));
    }
    Ok(None)
}

/// Refuses a huge text that opens a list and never closes it. A shorter one is read as far as it goes.
pub(super) fn refuse_open_list(text: &str) -> Result<(), PlacedError> {
    if text.len() < HUGE {
        return Ok(());
    }
    for (opening, closing) in [('[', ']'), ('{', '}'), ('(', ')')] {
        let Some(at) = text.bytes().take(START).position(|byte| char::from(byte) == opening) else {
            continue;
        };
        if !text[at..].contains(closing) {
            let message = format!(
                "expected a {closing} for this {opening}, but found none in the {} MiB after it. If the text is truncated, \
                 add the {closing} at its end",
                (text.len() - at) >> 20
            );
            return Err(PlacedError { at, message, kind: TextErrorKind::Limit });
        }
    }
    Ok(())
}

/// Whether a text is long, and begins with a dump.
pub(super) fn is_dump(text: &str) -> bool {
    start(text).is_some_and(dump::fills)
}

/// The first lines of a long text.
fn start(text: &str) -> Option<&str> {
    let rest_of_line = text.as_bytes().get(START..LONG)?.iter().position(|byte| *byte == b'\n')?;
    Some(&text[..=START + rest_of_line])
}

fn read_dump(text: &str, start: &str, limits: TextLimits) -> Result<Option<Vec<Found>>, PlacedError> {
    let has_layers = |text: &str| unwrap(text, limits).map_or(true, |unwrapped| unwrapped.has_layers);
    if has_layers(start) {
        return Ok(None);
    }
    // Rows that do not fit may be those of a diff, or be in the wrong order.
    let Ok(Some(dumps)) = dump::read(text, limits) else { return Ok(None) };
    let others = &dumps.other_lines;
    // kdissect's own pages quote rows below this arrow.
    let has_excerpts = others.contains("--> ");
    if has_excerpts
        || assertion::may_be_in(others)
        || logs::is_of_tls(others)
        || logs::has_marks_of_library(others)
        || logs::read(others, limits).is_some()
        || has_layers(&[start, others].concat())
    {
        return Ok(None);
    }
    let found = with_other_bytes(dumps, limits)?;
    Ok(if found.is_empty() { None } else { Some(quotes::remove(found, Origin::of(start))) })
}

/// Whether no reader finds anything in the lines of a log that could have bytes.
fn lacks_bytes(text: &str, start: &str, limits: TextLimits) -> bool {
    if logs::has_marks_of_library(text) {
        return false;
    }
    let Some(sifted) = sift(text, start) else { return false };
    let Ok(unwrapped) = unwrap(&sifted, limits) else { return false };
    let is_empty = |text: &str| {
        find(text, Origin::Log, limits).is_err_and(|error| error == nothing(text))
            && matches!(assertion::read(text), Ok(None))
    };
    let joined = unwrapped.joined().text;
    // The bytes may be in what looks like wrapping, such as a field of JSON.
    logs::read(&sifted, limits).is_none() && is_empty(&joined) && (joined == sifted || is_empty(&sifted))
}

/// The signs of two zero bytes in each notation, and of the other texts that have a reader.
const SIGNS: [&str; 9] = [
    "[[:xdigit:]]{4}0000|0000[ ,:_-]*[[:xdigit:]]{4}",
    // Single bytes, in hex or in a list.
    r"\b00?(?:\s*[,;]\s*|\s+)00?\b",
    // A time of day has only three groups.
    r"00[:-]00[:-][[:xdigit:]]{2}[:-]",
    r"\b0[xX]00|0x0[, ]\s*0x0|0b0{8}|byte\W{0,2}0\b",
    r"\\(?:x00|0|u0000)",
    // Base64. Only zeros are the id of an unknown topic.
    "AA[B-Za-z0-9+/_-]|[B-Za-z0-9+/]AA",
    // The result of a call in strace.
    r"\) += ",
    // A failed test.
    "assert |AssertionError|differ",
    "(?i:expected):",
];

/// The start of a log, and its lines with [`SIGNS`] among their neighbors. `None` if these are most of the log.
fn sift(text: &str, start: &str) -> Option<String> {
    /// A record or a wrapped line can begin above its bytes.
    const LINES_ABOVE: usize = 2;
    /// Enough pieces of a message to recognize it.
    const LINES_BELOW: usize = 8;
    static SIGN: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(&format!("(?-u){}", SIGNS.join("|"))).expect("the expression is valid"));
    let mut sifted = start.to_owned();
    let mut kept_until = start.len();
    let mut searched_until = 0;
    while let Some(sign) = SIGN.find_at(text.as_bytes(), searched_until) {
        let mut breaks_above = text[..sign.start()].rmatch_indices('\n').map(|(at, _)| at + 1);
        let from = breaks_above.nth(LINES_ABOVE).unwrap_or(0).max(kept_until);
        let mut breaks_below = text[sign.end()..].match_indices('\n').map(|(at, _)| sign.end() + at + 1);
        searched_until = breaks_below.next().unwrap_or(text.len());
        kept_until = breaks_below.nth(LINES_BELOW - 1).unwrap_or(text.len()).max(from);
        sifted.push_str(&text[from..kept_until]);
        if sifted.len() > text.len() / 2 {
            return None;
        }
    }
    Some(sifted)
}
