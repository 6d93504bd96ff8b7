//! The errors that librdkafka raises itself: `Local: Timed out`, `code=_TIMED_OUT` or `RD_KAFKA_RESP_ERR__TIMED_OUT`.

use super::entry::LogEntry;
use crate::protocol::schema::ErrorCode;

/// The first words of the local errors that mean the same as an error code. `Unknown group` is not one of them: it
/// means that the client has no `group.id`.
const COUNTERPARTS: [(&str, &str); 8] = [
    ("unknown topic", "UNKNOWN_TOPIC_OR_PARTITION"),
    ("unknown partition", "UNKNOWN_TOPIC_OR_PARTITION"),
    ("isr count insufficient", "NOT_ENOUGH_REPLICAS"),
    ("isr insuff", "NOT_ENOUGH_REPLICAS"),
    ("waiting for coordinator", "COORDINATOR_NOT_AVAILABLE"),
    ("wait coord", "COORDINATOR_NOT_AVAILABLE"),
    ("this instance has been fenced", "PRODUCER_FENCED"),
    ("fenced", "PRODUCER_FENCED"),
];

pub(super) fn has_local_error(entry: &LogEntry) -> bool {
    entry.prose().any(|at| precedes_local_error(entry, at))
}

/// Whether an entry has a local error whose words alone could be those of any network client.
pub(super) fn has_network_error(entry: &LogEntry) -> bool {
    ["message timed out", "timed out", "ssl error", "authentication failure"]
        .iter()
        .any(|words| has(entry, words))
}

/// The error code that means the same as the local error of an entry.
pub(super) fn counterpart(entry: &LogEntry) -> Option<&'static ErrorCode> {
    if !has_local_error(entry) {
        return None;
    }
    ErrorCode::find(COUNTERPARTS.iter().find(|(words, _)| has(entry, words))?.1)
}

/// Whether an entry has a local error that begins with these words.
fn has(entry: &LogEntry, words: &str) -> bool {
    let mut starts = entry.prose().filter(|at| precedes_local_error(entry, *at));
    starts.any(|at| words.split(' ').zip(at + 1..).all(|(word, at)| entry.word(at) == word))
}

fn precedes_local_error(entry: &LogEntry, at: usize) -> bool {
    match (entry.word(at), entry.gap(at + 1)) {
        ("local", ": " | "_") => entry.as_written(at) == "Local" && entry.is_capitalized(at + 1),
        ("code", "=_") | ("err", "__") | ("error", "._") => true,
        _ => false,
    }
}
