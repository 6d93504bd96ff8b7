//! The getters that several rows of the vocabulary share, or that are too long for their row.

use std::net::SocketAddr;

use crate::capture::Message;
use crate::inspect::values::Datum;
use crate::inspect::walk::Walk;
use crate::protocol::layout::Marks;
use crate::protocol::schema::Direction::{self, Request};
use crate::query::expression::row::{Record, Row, RowPlace};

pub(super) fn flag<'d>(value: bool) -> Option<Datum<'d>> {
    Some(Datum::Bool(value))
}

pub(super) fn sent<'r>(message: &'r Message<'r>, direction: Direction) -> Option<&'r Message<'r>> {
    (message.direction == direction).then_some(message)
}

pub(super) fn captured<'r>(message: &'r Message<'r>) -> Option<&'r Message<'r>> {
    message.has_packets().then_some(message)
}

pub(super) fn key<'r>(message: &'r Message<'r>) -> Option<Datum<'r>> {
    Datum::integer(message.heading.api_key?)
}

pub(super) fn version<'r>(message: &'r Message<'r>) -> Option<Datum<'r>> {
    Datum::integer(message.heading.api_version?)
}

pub(super) fn latency<'r>(message: &'r Message<'r>) -> Option<Datum<'r>> {
    Datum::integer(message.latency?.last)
}

pub(super) fn first_error<'r>(message: &'r Message<'r>) -> Option<Datum<'r>> {
    Datum::integer(message.summary.error.as_ref()?.code)
}

pub(super) fn is_unanswered<'r>(message: &'r Message<'r>) -> Option<Datum<'r>> {
    if !sent(message, Request)?.heading.answered {
        return flag(false);
    }
    flag(message.other_half?.unanswered().is_some())
}

pub(super) fn topics(row: &Row<'_>, accept: &mut dyn FnMut(Datum<'_>) -> bool) -> bool {
    // An error without a topic applies to all topics of its message.
    match row.place.and_then(own_topic) {
        Some(own) => accept(own),
        None if row.place.is_some_and(RowPlace::lacks_partitions) => false,
        None => row.any_topic(&mut |topic| accept(Datum::text(topic))),
    }
}

pub(super) fn groups(row: &Row<'_>, accept: &mut dyn FnMut(Datum<'_>) -> bool) -> bool {
    match row.place.and_then(|at| at.place.group.as_deref()) {
        Some(own) => accept(Datum::text(own)),
        None => row.any_group(&mut |group| accept(Datum::text(group))),
    }
}

pub(super) fn first_group<'r>(row: &Row<'r>) -> Option<Datum<'r>> {
    row.whole().group().map(Datum::text)
}

pub(super) fn own_group<'r>(row: &Row<'r>) -> Option<Datum<'r>> {
    row.group().map(Datum::text)
}

pub(super) fn record_count<'r>(message: &'r Message<'r>) -> Option<Datum<'r>> {
    let can_have_records = || message.tree.root_layout().is_none_or(|layout| layout.has_records);
    if message.summary.records == 0 && !message.is_intact() && can_have_records() {
        return None;
    }
    Datum::integer(message.summary.records)
}

pub(super) fn partition_numbers(row: &Row<'_>, accept: &mut dyn FnMut(Datum<'_>) -> bool) -> bool {
    match row.place.and_then(own_partition) {
        Some(own) => accept(own),
        None if row.place.is_some_and(RowPlace::lacks_partitions) => false,
        None => marked_numbers(row, Marks::PARTITION | Marks::LISTED_PARTITION, accept),
    }
}

pub(super) fn error_codes(row: &Row<'_>, accept: &mut dyn FnMut(Datum<'_>) -> bool) -> bool {
    match (row.place, row.message) {
        (Some(place), _) => place.error_codes().any(|code| accept(Datum::Integer(code))),
        // The bytes that would be its error code are something else in another API that fits.
        (None, Some(message)) if message.identity.has_doubtful_error() => false,
        (None, _) => marked_numbers(row, Marks::ERROR_CODE, accept),
    }
}

/// Passes the integers with one of some marks in the whole message.
fn marked_numbers(row: &Row<'_>, marks: Marks, accept: &mut dyn FnMut(Datum<'_>) -> bool) -> bool {
    row.any_section(false, &mut |tree, data| {
        let mut found = Walk::new(tree, data, marks).with_zeros();
        found.any(|found| accept(Datum::Integer(tree.nodes[found.index].int(data))))
    })
}

pub(super) fn packets(row: &Row<'_>, accept: &mut dyn FnMut(Datum<'_>) -> bool) -> bool {
    let Some(message) = row.message.and_then(captured) else { return false };
    let first = message.first.number;
    let last = message.last.number;
    let others =
        message.other_packets.iter().cloned().flatten().filter(|other| ![first, last].contains(other));
    let mut numbers = [first].into_iter().chain(others).chain(Some(last).filter(|last| *last != first));
    numbers.any(|number| accept(Datum::Integer(number.cast_signed())))
}

pub(super) fn client<'r>(message: &'r Message<'r>) -> Option<SocketAddr> {
    Some(captured(message)?.ends()[0].into())
}

pub(super) fn broker<'r>(message: &'r Message<'r>) -> Option<SocketAddr> {
    Some(captured(message)?.ends()[1].into())
}

pub(super) fn source<'r>(message: &'r Message<'r>) -> Option<SocketAddr> {
    Some(captured(message)?.from.into())
}

pub(super) fn destination<'r>(message: &'r Message<'r>) -> Option<SocketAddr> {
    Some(captured(message)?.to.into())
}

pub(super) fn both_ends(row: &Row<'_>) -> impl Iterator<Item = SocketAddr> {
    [row.message.and_then(source), row.message.and_then(destination)].into_iter().flatten()
}

pub(super) fn port<'d>(end: Option<SocketAddr>) -> Option<Datum<'d>> {
    Datum::integer(end?.port())
}

pub(super) fn own_topic<'r>(at: &'r RowPlace<'r>) -> Option<Datum<'r>> {
    at.place.topic.as_deref().map(Datum::text)
}

pub(super) fn own_partition<'r>(at: &'r RowPlace<'r>) -> Option<Datum<'r>> {
    Datum::integer(at.place.partition?)
}

pub(super) fn partition_error<'r>(at: &'r RowPlace<'r>) -> Option<Datum<'r>> {
    Datum::integer(at.partition().error?)
}

pub(super) fn effective_error<'r>(at: &'r RowPlace<'r>) -> Option<Datum<'r>> {
    // The codes of inner structures come last.
    at.error_codes().reduce(|outer, inner| if inner == 0 { outer } else { inner }).map(Datum::Integer)
}

pub(super) fn own_error<'r>(at: &'r RowPlace<'r>) -> Option<Datum<'r>> {
    Datum::integer(at.error_code()?)
}

pub(super) fn produce_error<'r>(record: &'r Record<'r>) -> Option<Datum<'r>> {
    Datum::integer(record.batch.place.outcome.error_code()?)
}
