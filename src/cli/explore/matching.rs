//! Applies a filter to the messages in the index.

use super::entry::{EntryDecoder, IndexedMessage};
use super::index::Index;
use crate::cli::budget;
use kdissect::capture::{Message, OtherHalf, Unanswered};
use kdissect::query::Filter;
use kdissect::query::expression::{Context, Row};
use kdissect::query::reader::Sieve;

/// Whether it is known what has become of the message at `at`, if it is a request.
pub fn can_be_judged(index: &mut Index, at: usize) -> bool {
    index.is_complete
        || index.other(at).is_some()
        || index.unanswered.contains_key(&at)
        || index.entry(at).is_ok_and(|entry| !entry.with_message(|message| message.expects_response()))
}

/// Whether the message at `at` matches a filter.
pub fn wants(sieve: &mut Sieve, decoder: &mut EntryDecoder, index: &mut Index, at: usize) -> bool {
    let Ok(entry) = index.entry(at) else { return false };
    let filter = sieve.filter().clone();
    let direction = entry.message.facts.direction.other();
    let of_other =
        Vec::from_iter(filter.columns().into_iter().filter(|column| column.is_taken_from(direction)));
    let needs_other = filter.needs_requests() || filter.needs_responses() || !of_other.is_empty();
    let other = if needs_other { index.other(at).and_then(|other| index.entry(other).ok()) } else { None };
    let other_half = match &other {
        Some(_) if of_other.is_empty() => Some(OtherHalf::default()),
        Some(other) => {
            with_row(&filter, decoder, index, other, Some(&entry), None, |row| row.as_other_half(&of_other))
        }
        // Only captures say why.
        None if entry.message.facts.first.number == 0 => Some(OtherHalf::missing(Unanswered::InputEnded)),
        None => index.unanswered.get(&at).copied().map(OtherHalf::missing),
    };
    let matches = with_row(&filter, decoder, index, &entry, other.as_ref(), other_half.as_ref(), |row| {
        sieve.wants(row)
    });
    matches == Some(true)
}

/// Passes a message to `work`; `other` is its request or its response. Returns `None` if its bytes cannot be read.
fn with_row<T>(
    filter: &Filter,
    decoder: &mut EntryDecoder,
    index: &mut Index,
    entry: &IndexedMessage,
    other: Option<&IndexedMessage>,
    other_half: Option<&OtherHalf>,
    work: impl FnOnce(&Row<'_>) -> T,
) -> Option<T> {
    let checks_records = filter.is_about_flaws() && entry.message.summary.record_bytes > 0;
    let bytes =
        if checks_records || filter.needs_fields() { Some(index.bytes(entry.place).ok()?) } else { None };
    let request = other.filter(|other| other.message.facts.number < entry.message.facts.number);
    let context = Context { catalogue: decoder.catalogue(), budget: budget::get(), names: &index.names };
    let with_message = |message: Message<'_>| {
        let mut message = Message { other_half, ..message };
        if checks_records && filter.row(&message, context).has_malformed_records() {
            message.was_malformed = Some(true);
        }
        work(&filter.row(&message, context).with_request(request.map(|request| &request.message.summary)))
    };
    Some(match &bytes {
        Some(bytes) => decoder.with_fields(entry, bytes, with_message),
        None => entry.with_message(with_message),
    })
}
