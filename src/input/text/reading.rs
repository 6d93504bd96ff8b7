//! Decides what kind of text an input is: a log, the output of a test, or bytes among other text.

use super::assertion::changes::{self, Side};
use super::assertion::{self, Assertion, Operand};
use super::columns::{self, Origin};
use super::decoded::{Content, Decoded, Dump, Found};
use super::dump::{self, Dumps, listing, table};
use super::limits::{TextLimits, is_limit};
use super::logs::{self, Traffic, without_bytes};
use super::packets::{Packet, capture, link_type, split};
use super::place::{Piece, PlacedError, Places, TextErrorKind};
use super::unwrap::unwrap;
use super::wholeness::{frames, is_whole};
use super::{TextError, beside, directions, exports, lex, long, markers, quotes, unsized_lines};
use crate::inspect::matching::ranking::is_payload;

/// The error for a text without bytes.
pub(super) const NO_BYTES: &str = "no bytes found: expected hex (such as 0000000e0041), a dump, a string with \
                                   escapes, a list of numbers or base64";

/// Reads a text.
pub(super) fn read(text: &str, limits: TextLimits) -> Result<Decoded, TextError> {
    Ok(super::excerpts::mark(text, read_with(text, limits, of_log_or_excerpt)?))
}

/// Reads a text, in which even an excerpt of a log becomes a capture.
pub(super) fn read_packets(text: &str, limits: TextLimits) -> Result<Decoded, TextError> {
    read_with(text, limits, of_log)
}

fn read_with(
    text: &str,
    limits: TextLimits,
    of_log: fn(&str, &Traffic) -> Result<Decoded, TextError>,
) -> Result<Decoded, TextError> {
    let placed = |error| TextError::new(text.as_bytes(), error);
    if let Some(found) = listing::read(text, limits).map_err(placed)? {
        return Ok(decoded(text, found));
    }
    if let Some(packets) = exports::read(text, limits).map_err(placed)? {
        return Ok(decoded(text, packets));
    }
    if let Some(found) = long::read(text, limits).map_err(placed)? {
        return Ok(decoded(text, found));
    }
    long::refuse_open_list(text).map_err(placed)?;
    let bare = &*lex::without_comments_of_code(text, limits);
    // Hex and lists of numbers, which can be long, need not be searched for the words of logs and tests.
    if !bare.bytes().any(|byte| matches!(byte.to_ascii_lowercase(), b'g'..=b'w')) {
        return Ok(decoded(text, find(bare, Origin::of(bare), limits).map_err(placed)?));
    }
    if let Some(log) = logs::read(bare, limits) {
        let mut decoded = of_log(text, &log)?;
        decoded.notes.extend(placed_notes(text, beside::log(bare, &log.dump_lines, limits)));
        return Ok(decoded);
    }
    Ok(decoded(text, unwrapped(bare, limits).map_err(placed)?))
}

/// Finds the bytes in a text without its wrapping, and gives them their positions in the text as it is.
fn unwrapped(text: &str, limits: TextLimits) -> Result<Vec<Found>, PlacedError> {
    let unwrapped = match unwrap(text, limits) {
        Ok(unwrapped) => unwrapped,
        // Dumps are read without keeping their lines.
        Err(_) if long::is_dump(text) => return find_in(text, limits),
        Err(limit) => return Err(limit),
    };
    let joined = unwrapped.joined();
    let wrapping_notes = unwrapped.into_notes();
    if joined.text == text {
        return pasted(text, text, limits);
    }
    let original = |error: PlacedError| PlacedError { at: joined.original(error.at), ..error };
    let mut all = match pasted(&lex::without_comments_of_code(&joined.text, limits), text, limits) {
        Ok(all) => all,
        // The bytes may be in what looks like wrapping, such as a field of JSON.
        Err(error) if error.kind == TextErrorKind::NoBytes || without_bytes(text).is_some() => {
            return pasted(text, text, limits);
        }
        Err(error) => return Err(original(error)),
    };
    for found in &mut all {
        found.relocate(|at| joined.original(at));
    }
    if let Some(first) = all.first_mut() {
        first.notes.extend(wrapping_notes);
    }
    Ok(all)
}

/// Finds the values of an assertion, or else all bytes. The `original` text still has the prefixes of a log.
fn pasted(text: &str, original: &str, limits: TextLimits) -> Result<Vec<Found>, PlacedError> {
    let origin = Origin::of(original);
    let found = find(text, origin, limits);
    if found.as_ref().is_err_and(is_limit) {
        return found;
    }
    let assertion = match assertion::read(text) {
        Ok(assertion) => assertion,
        // A test may have printed the whole values too.
        Err(_) if found.as_ref().is_ok_and(|found| found.iter().all(|found| is_whole(&found.bytes))) => None,
        Err(error) => return Err(error),
    };
    if let Some(assertion) = assertion {
        return Ok(of_assertion(text, assertion, found.unwrap_or_default(), limits));
    }
    if let Some(error) = without_bytes(original)
        && !is_confirmed(original, &found, limits)
    {
        return payloads_of_log(found.unwrap_or_default(), error);
    }
    Ok(quotes::remove(found?, origin))
}

/// The payloads among the fields that a log has printed, such as subscriptions. Without any, the log is an `error`.
fn payloads_of_log(mut found: Vec<Found>, error: PlacedError) -> Result<Vec<Found>, PlacedError> {
    found.retain(|found| found.cut.is_none() && is_payload(&logs::CATALOGUE, &found.bytes));
    let (Some(first), &TextErrorKind::LogWithoutBytes { log, .. }) = (found.first_mut(), &error.kind) else {
        return Err(error);
    };
    first.notes.push(log.named_at(first.at, true));
    Ok(found)
}

/// Reads a text in which the user means the bytes, even if the lines are from a log.
pub(super) fn read_bytes(text: &str, limits: TextLimits) -> Result<Decoded, TextError> {
    const EXCERPT: usize = 20;
    if text.lines().nth(EXCERPT).is_none()
        && logs::may_have_literals(text)
        && let Ok(found) = find(text, Origin::of(text), limits)
    {
        return Ok(decoded(text, found));
    }
    read(text, limits)
}

/// Reads a text whose messages have no size fields.
pub(super) fn read_unsized(text: &str, limits: TextLimits) -> Result<Decoded, TextError> {
    let mut decoded = read_bytes(text, limits)?;
    if let Content::Dumps(dumps) = decoded.content {
        let divided = unsized_lines::divide(text, dumps, limits);
        decoded.content = Content::Dumps(divided.map_err(|error| TextError::new(text.as_bytes(), error))?);
    }
    Ok(decoded)
}

/// The frames in a few lines that say nothing about connections, or else the capture of a log.
fn of_log_or_excerpt(text: &str, log: &Traffic) -> Result<Decoded, TextError> {
    let Some((directions, cut)) = &log.excerpt else { return of_log(text, log) };
    let mut found = Found::of_directions(text, directions);
    let Some(last) = found.last_mut() else { return of_log(text, log) };
    last.cut = *cut;
    let mut decoded = decoded(text, found);
    if log.is_incomplete {
        decoded.notes.extend(log.notes.iter().map(|note| TextError::new(text.as_bytes(), note.clone())));
    }
    Ok(decoded)
}

/// Converts the sockets in a log to a capture.
fn of_log(text: &str, log: &Traffic) -> Result<Decoded, TextError> {
    let placed = |error| TextError::new(text.as_bytes(), error);
    let capture = capture(&log.packets()).ok_or_else(|| placed(PlacedError::new(0, log.if_empty)))?;
    let notes = log.notes.iter().map(|note| TextError { is_loss: log.is_incomplete, ..placed(note.clone()) });
    Ok(Decoded { content: Content::Capture(capture), notes: notes.collect(), is_log: true })
}

/// Whether the result for a text stands even if it is a log that usually has no bytes. Such logs have fields
/// of messages and other numbers, but also dumps, and a user may have picked a line for the sake of its
/// bytes.
fn is_confirmed(text: &str, found: &Result<Vec<Found>, PlacedError>, limits: TextLimits) -> bool {
    const FEW_LINES: usize = 3;
    const SHORTEST_REQUEST: usize = 14;
    let has_rows = || matches!(table::read(text, limits), Ok(Some(_)));
    let is_message = |found: &Found| {
        (is_whole(&found.bytes) && found.bytes.len() >= SHORTEST_REQUEST) || link_type(&found.bytes).is_some()
    };
    // Several lists or strings are the fields of messages, however long they are.
    let is_much = |found: &[Found]| {
        let length: usize = found.iter().map(|found| found.bytes.len()).sum();
        length * 16 >= text.len() && (found.len() == 1 || found.iter().all(|found| found.may_continue))
    };
    match found {
        Ok(_) if text.lines().nth(FEW_LINES).is_none() => true,
        _ if logs::is_of_tls(text) => false,
        Ok(found) => found.iter().any(is_message) || is_much(found) || has_rows(),
        Err(_) => table::read(text, limits).is_err(),
    }
}

/// The values of an assertion, among the other frames of the text if all are whole. Otherwise the other messages get
/// notes, and `diff` still has two values to compare.
fn of_assertion(text: &str, assertion: Assertion, mut all: Vec<Found>, limits: TextLimits) -> Vec<Found> {
    let Assertion { ref values, next } = assertion;
    let is_value = |found: &Found| values.iter().any(|value| value.bytes == found.bytes);
    let has = |value: &Found| all.iter().any(|found| found.bytes == value.bytes);
    if values.iter().all(has) && !all.iter().all(is_value) && all.iter().all(|found| is_whole(&found.bytes)) {
        for value in values {
            if let Some(found) =
                all.iter_mut().find(|found| found.bytes == value.bytes && found.label.is_none())
            {
                found.label = value.label;
            }
        }
        return all;
    }
    let has_more = all.len() > values.len() || all.iter().any(|found| !found.notes.is_empty());
    if has_more && assertion.is_source_code(text) {
        return all;
    }
    // The text as a whole may have too many words or a damaged dump.
    if all.is_empty()
        && let Ok(lexed) = lex::runs_in(text, limits)
    {
        all.extend(lexed.runs.into_iter().map(|run| run.found).filter(|found| is_whole(&found.bytes)));
    }
    // A value can go on in the lines below its label.
    let is_read = |found: &Found| values.iter().any(|value| (value.at..value.end).contains(&found.at));
    all.retain(|found| {
        next.is_none_or(|next| found.at < next) && assertion.is_other_message(found) && !is_read(found)
    });
    let [one, mut other] = assertion.values;
    for found in all {
        let message = "these bytes are left out; only the two values of the assertion are read";
        other.notes.push(PlacedError::new(found.at, message));
    }
    if let (Some(at), Some(_)) = (one.cut, other.cut)
        && one.bytes == other.bytes
    {
        other.notes.push(assertion::cut_before_difference(at));
    }
    if let Some(at) = next {
        other
            .notes
            .push(PlacedError::new(at, "this assertion and later ones are left out; only the first is read"));
    }
    vec![one, other]
}

/// Finds the bytes in the sides of a diff, in the columns of a log, or anywhere else.
pub(super) fn find(text: &str, origin: Origin, limits: TextLimits) -> Result<Vec<Found>, PlacedError> {
    let Some(sides) = changes::sides(text) else {
        return columns::read(text, origin, limits)?.map_or_else(|| find_in(text, limits), Ok);
    };
    let roles = text.contains("--- Expected").then_some([Operand::Expected, Operand::Actual]);
    let mut all = Vec::new();
    for (index, Side { text, changed_at }) in sides.into_iter().enumerate() {
        let mut found = find_in(&text, limits)?;
        // A diff omits most rows that are the same. The other side is no continuation.
        if let Some(last) = found.last_mut().filter(|last| frames(&last.bytes).missing.is_some()) {
            last.cut = last.cut.or(Some(text.trim_end().len()));
        }
        // Both sides can begin with the same line.
        if let [only] = &mut found[..] {
            only.at = changed_at;
            only.label = roles.map(|roles| roles[index].label());
        }
        all.extend(found);
    }
    if let Some(at) = changes::late_start(text).filter(|_| !all.iter().all(|found| is_whole(&found.bytes))) {
        let message = "this diff omits the lines before the first change, so the start of the bytes is \
                       missing; give both values in full";
        return Err(PlacedError::new(at, message));
    }
    Ok(all)
}

/// Finds the dumps of a text, and the runs of bytes in the rest of it.
pub(super) fn find_in(text: &str, limits: TextLimits) -> Result<Vec<Found>, PlacedError> {
    if let Some(directions) = directions::read(text)? {
        return Ok(Found::of_directions(text, &directions));
    }
    let found = match dump::read(text, limits)? {
        None => lex::read(text, limits)?,
        Some(dumps) => with_other_bytes(dumps, limits)?,
    };
    if found.is_empty() { Err(nothing(text)) } else { Ok(found) }
}

/// The dumps of a text, and the runs of bytes in the rest of it. There are none if the dumps are only examples.
pub(super) fn with_other_bytes(dumps: Dumps, limits: TextLimits) -> Result<Vec<Found>, PlacedError> {
    if dumps.are_few && lex::read(&dumps.rest, limits)?.is_empty() {
        return Ok(Vec::new());
    }
    let mut found = lex::read_beside(&dumps.rest, dumps.found, limits)?;
    found.retain(|found| !found.bytes.is_empty());
    Ok(found)
}

/// The error for a text in which nothing resembles bytes.
pub(super) fn nothing(text: &str) -> PlacedError {
    let first = Piece::whole(text).trim();
    let line = first.lines().next().unwrap_or(first);
    if line.text.is_empty() {
        return PlacedError::new(line.at, "expected bytes, found only white space");
    }
    let message = format!("{NO_BYTES}; the text starts with {}", line.show());
    PlacedError { at: line.at, message, kind: TextErrorKind::NoBytes }
}

fn decoded(text: &str, mut found: Vec<Found>) -> Decoded {
    markers::name(text, &mut found);
    let mut notes = Vec::new();
    let mut remarks = Vec::new();
    for found in &mut found {
        remarks.append(&mut found.remarks);
        notes.append(&mut found.notes);
        if let Some(at) = found.cut {
            notes.push(PlacedError::new(at, "bytes are omitted here; only those before are decoded"));
        }
    }
    let mut notes = placed_notes(text, notes);
    if found.iter().any(|found| link_type(&found.bytes).is_some()) {
        let mut packets = Vec::new();
        for found in &found {
            packets.extend(split(&found.bytes).into_iter().map(|bytes| Packet { time: found.time, bytes }));
        }
        if let Some(capture) = capture(&packets) {
            notes.extend(placed_notes(text, beside::packets(text, &found)));
            notes.extend(placed_notes(text, Vec::from_iter(exports::filtered_out(text, &found))));
            return Decoded { content: Content::Capture(capture), notes, is_log: false };
        }
    }
    notes
        .extend(placed_notes(text, remarks).into_iter().map(|remark| TextError { is_loss: false, ..remark }));
    notes.sort_by_key(|note| (note.line, note.column));
    Decoded { content: dumps(text, found), notes, is_log: false }
}

/// Gives notes their lines and columns, in the order of the text.
fn placed_notes(text: &str, mut notes: Vec<PlacedError>) -> Vec<TextError> {
    notes.sort_by_key(|note| note.at);
    notes.dedup();
    let mut places = Places::new(text.as_bytes());
    let placed = |note: PlacedError| {
        let (line, column) = places.of(note.at);
        TextError { line, column, message: note.message, kind: note.kind, is_loss: true }
    };
    notes.into_iter().map(placed).collect()
}

fn dumps(text: &str, found: Vec<Found>) -> Content {
    // In a log with the newest line first, the positions descend.
    let text_end = text.trim_end().len();
    let last_position = |found: &Found| found.end.min(text_end).max(found.at);
    let mut positions: Vec<usize> = found.iter().flat_map(|found| [found.at, last_position(found)]).collect();
    positions.sort_unstable();
    let mut places = Places::new(text.as_bytes());
    let lines: Vec<usize> = positions.iter().map(|at| places.of(*at).0).collect();
    let line_of = |position: usize| lines[positions.partition_point(|at| *at < position)];
    let dump = |found: Found| Dump {
        is_excerpt: false,
        starts_late: found.starts_late,
        line: line_of(found.at),
        last_line: line_of(last_position(&found)),
        notation: found.notation,
        bytes: found.bytes,
        line_ends: found.line_ends,
        is_cut: found.cut.is_some(),
        label: found.label,
        payload: found.payload,
        may_continue: found.may_continue,
    };
    Content::Dumps(found.into_iter().map(dump).collect())
}
