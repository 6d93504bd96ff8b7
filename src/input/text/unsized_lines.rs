//! Lines that are each a message without its size field. Nothing but its layout shows that such a message ends with its
//! line, and is no piece of a longer one.

use std::collections::HashMap;

use super::decoded::Dump;
use super::lex;
use super::limits::TextLimits;
use super::logs::CATALOGUE;
use super::place::PlacedError;
use super::wholeness::begins_request;
use crate::inspect::matching::judge::{answer_fit, filling_response};
use crate::inspect::matching::{Grade, request, responses};
use crate::protocol::codec::frame::{request_header, response_header};
use crate::protocol::codec::primitive::parsed;
use crate::protocol::decode::Frame;

/// Says for each line whether it is a valid message.
pub(super) fn are_messages(lines: &[&[u8]]) -> Vec<bool> {
    let mut open_requests = HashMap::new();
    let mut are_valid = Vec::with_capacity(lines.len());
    for line in lines {
        let frame = Frame::unsized_bytes(line);
        let id = parsed(response_header(line));
        let asked = id.and_then(|id| open_requests.get(&id));
        if asked
            .and_then(|api| answer_fit(&CATALOGUE, frame, *api))
            .is_some_and(|fit| fit.grade == Grade::Sound)
        {
            open_requests.remove(&id.unwrap_or_default());
            are_valid.push(true);
        } else if let Some(header) = parsed(request_header(line))
            && is_request(line)
        {
            open_requests.insert(header.correlation_id, (header.api_key, header.api_version));
            are_valid.push(true);
        } else {
            are_valid.push(false);
        }
    }
    let others = Vec::from_iter(
        lines.iter().zip(&are_valid).filter(|(_, is_valid)| !**is_valid).map(|(line, _)| *line),
    );
    if are_responses(&others) {
        are_valid.fill(true);
    }
    are_valid
}

/// Divides the dumps of a text before and after each line that is a valid message.
///
/// # Errors
/// If there are more such lines than the limits allow.
pub(super) fn divide(text: &str, dumps: Vec<Dump>, limits: TextLimits) -> Result<Vec<Dump>, PlacedError> {
    // Only a dump or plain hex can have more lines than there is room for.
    if dumps.iter().all(|dump| dump.line == dump.last_line) || !limits.room().take_lines(text.lines().count())
    {
        return Ok(dumps);
    }
    let lines = Vec::from_iter(text.lines());
    let rows = Vec::from_iter(dumps.iter().map(|dump| rows_of(dump, &lines)));
    let all = Vec::from_iter(rows.iter().flatten().map(|row| &row.bytes[..]));
    let mut are_valid = are_messages(&all).into_iter();
    let mut divided: Vec<Dump> = Vec::new();
    for (dump, rows) in dumps.into_iter().zip(rows) {
        let are_valid = Vec::from_iter(are_valid.by_ref().take(rows.len()));
        if !are_valid.contains(&true) {
            divided.push(dump);
            continue;
        }
        let mut is_open = false;
        for (row, is_valid) in rows.into_iter().zip(are_valid) {
            match divided.last_mut() {
                Some(last) if is_open && !is_valid => last.append(row),
                _ => divided.push(row),
            }
            is_open = !is_valid;
        }
    }
    limits.check_values(divided.len(), text.len())?;
    Ok(divided)
}

/// The lines of a dump, if they have the same bytes when each is read alone. Otherwise the dump is its only row.
fn rows_of(dump: &Dump, lines: &[&str]) -> Vec<Dump> {
    if dump.line == dump.last_line || dump.is_cut || dump.label.is_some() || is_request(&dump.bytes) {
        return vec![dump.clone()];
    }
    let mut rows = Vec::new();
    let mut rest = &dump.bytes[..];
    for (line, text) in (dump.line..).zip(lines.get(dump.line - 1..dump.last_line).unwrap_or_default()) {
        for found in lex::read(text, TextLimits::NONE).unwrap_or_default() {
            if let Some(after) = rest.strip_prefix(&found.bytes[..]) {
                rest = after;
                let notation = dump.notation;
                rows.push(Dump { line, last_line: line, notation, bytes: found.bytes, ..Dump::default() });
            }
        }
    }
    if rest.is_empty() { rows } else { vec![dump.clone()] }
}

fn is_request(bytes: &[u8]) -> bool {
    let Some(found) = request(&CATALOGUE, Frame::unsized_bytes(bytes)) else { return false };
    found.fit.grade == Grade::Sound && (found.is_distinct_request() || begins_request(bytes))
}

/// Whether lines are responses whose requests are unknown. A short piece of a message fits one of all layouts by chance,
/// so each line must do so, and they must not be a response together.
fn are_responses(lines: &[&[u8]]) -> bool {
    let is_response = |line: &&[u8]| {
        responses(&CATALOGUE, Frame::unsized_bytes(line))
            .first()
            .is_some_and(|best| best.fit.grade == Grade::Sound)
    };
    lines.len() > 1
        && lines.iter().all(is_response)
        && filling_response(&CATALOGUE, Frame::unsized_bytes(&lines.concat())).is_none()
}
