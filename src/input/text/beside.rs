//! Dumps and hex beside packets or the lines of a log. Such a text becomes a capture, which has no place for bytes
//! without a connection, so these get a note.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::decoded::Found;
use super::exports::is_reassembled;
use super::lex::hex;
use super::limits::TextLimits;
use super::packets::ip_packet;
use super::place::{Piece, PlacedError};
use super::wholeness::{has_request_header, is_whole};
use super::{dump, logs};

/// The notes for a log. The lines at the positions `own_dumps` belong to it.
pub(super) fn log(text: &str, own_dumps: &[usize], limits: TextLimits) -> Vec<PlacedError> {
    // The entries of this log are dumps themselves.
    if logs::is_of_tls(text) {
        return Vec::new();
    }
    let mut places = Vec::from_iter(hex_messages(text));
    match dump::read(&without_lines(text, own_dumps), limits) {
        Ok(dumps) => places.extend(dumps.iter().flat_map(|dumps| &dumps.found).map(|found| found.at)),
        Err(damage) => places.push(damage.at),
    }
    notes(places, "a log")
}

/// Replaces lines with spaces from these positions on, so that all other positions stay.
fn without_lines<'t>(text: &'t str, starts: &[usize]) -> Cow<'t, str> {
    if starts.is_empty() {
        return Cow::Borrowed(text);
    }
    let mut bytes = text.as_bytes().to_vec();
    for start in starts {
        bytes.iter_mut().skip(*start).take_while(|byte| **byte != b'\n').for_each(|byte| *byte = b' ');
    }
    Cow::Owned(String::from_utf8_lossy(&bytes).into_owned())
}

/// The notes for a text in which some of the bytes that were `found` are packets.
pub(super) fn packets(text: &str, found: &[Found]) -> Vec<PlacedError> {
    let has_times = found.iter().any(|found| found.time.is_some());
    // A packet without IP, such as ARP, has the time that the others have.
    let is_other = |found: &&Found| {
        ip_packet(&found.bytes).is_none()
            && !is_reassembled(text, found)
            && (is_message(&found.bytes) || has_times && found.time.is_none())
    };
    let mut places = Vec::from_iter(found.iter().filter(is_other).map(|found| found.at));
    let ends = BTreeMap::from_iter(found.iter().map(|found| (found.at, found.end)));
    let is_read = |at: usize| ends.range(..=at).next_back().is_some_and(|(_, end)| at <= *end);
    places.extend(hex_messages(text).filter(|at| !is_read(*at)));
    notes(places, "packets")
}

/// The positions of the lines that have a message as hex, and nothing else.
fn hex_messages(text: &str) -> impl Iterator<Item = usize> {
    let lines = Piece::whole(text).lines().map(Piece::trim);
    lines.filter(|line| hex::plain(line.text).is_some_and(|bytes| is_message(&bytes))).map(|line| line.at)
}

fn is_message(bytes: &[u8]) -> bool {
    is_whole(bytes) || has_request_header(bytes)
}

/// One note for all places, at the first.
fn notes(places: Vec<usize>, neighbors: &str) -> Vec<PlacedError> {
    let more = if places.len() > 1 {
        format!(" and those in {} more places", places.len() - 1)
    } else {
        String::new()
    };
    let message = format!(
        "these bytes{more} are not read, since they are beside {neighbors}; move them to a separate file"
    );
    Vec::from_iter(places.into_iter().min().map(|at| PlacedError::new(at, message)))
}
