//! Who sends how many messages: APIs, clients, brokers and connections.

use std::net::SocketAddr;

use super::{cluster, key, number, short, some, time};
use crate::analysis::render::{address_text, end_text};
use crate::analysis::{
    Api, ApiCounts, BrokerCounts, Client, ClientCounts, ConnectionCounts, FailedConnection, Row,
};
use crate::capture::tcp::EndFlag;
use crate::capture::tls::version_name;
use crate::protocol::layout::Catalogue;
use crate::render::table::{Cell, Table};

/// Shorter times for the transfer of a response are left out, in nanoseconds. Most are in a single packet.
const MIN_TRANSFER: u64 = 100_000;
/// The maximum number of error codes to name.
const CODES: usize = 3;

pub(super) fn apis(rows: &[Row<Api, ApiCounts>], catalogue: &Catalogue) -> Table<11> {
    let mut table = Table::new([
        "API",
        "requests",
        "responses",
        "bytes",
        "p50",
        "p95",
        "p99",
        "max",
        "transfer",
        "errors",
        "most frequent errors",
    ]);
    // The column is left out if it would be the same.
    let is_complete = rows.iter().all(|row| row.counts.requests == row.counts.responses);
    let name = |api: &Api| match *api {
        Api::Known { key, version } => format!("{} v{version}", catalogue.api_name(key)),
        Api::Identified { key, version } => format!("{} v{version}?", catalogue.api_name(key)),
        Api::Token => "SASL token".to_owned(),
        Api::Unidentified => "unrecognized".to_owned(),
    };
    table.rows.extend(rows.iter().map(|Row { key: api, counts }| {
        let (latencies, transfer) = (counts.latencies.last_byte(), counts.latencies.transfer());
        let percentile = |percentage| time(latencies.percentile(percentage));
        [
            key(api.as_ref(), name),
            number(counts.requests),
            if is_complete { Cell::right(String::new()) } else { number(counts.responses) },
            number(counts.bytes),
            percentile(50.0),
            percentile(95.0),
            percentile(99.0),
            time(latencies.max()),
            time(transfer.percentile(95.0).filter(|time| *time >= MIN_TRANSFER)),
            some(counts.errors),
            Cell::plain(error_codes(counts)),
        ]
    }));
    table
}

/// The most frequent error codes with their numbers.
fn error_codes(counts: &ApiCounts) -> String {
    let codes = counts.error_codes.iter().take(CODES).map(|error| match &error.name {
        Some(name) => format!("{name} ({})", error.count),
        None => format!("error {} ({})", error.code, error.count),
    });
    codes.collect::<Vec<_>>().join(", ")
}

pub(super) fn clients(rows: &[Row<Client, ClientCounts>], catalogue: &Catalogue) -> Table<8> {
    let mut table = Table::new([
        "client id",
        "address",
        "software",
        "principal",
        "connections",
        "requests",
        "errors",
        "removed in Kafka 4",
    ]);
    table.rows.extend(rows.iter().map(|Row { key: client, counts }| {
        // Those of the others differ.
        let software = counts.software.as_ref().filter(|_| client.is_some());
        let software = software.map(|known| format!("{} {}", short(&known.name), short(&known.version)));
        [
            key(client.as_ref(), |client| client.id.as_deref().map_or_else(|| "-".to_owned(), short)),
            Cell::plain(client.as_ref().map(|client| address_text(client.address)).unwrap_or_default()),
            Cell::plain(software.unwrap_or_default()),
            Cell::plain(counts.principal.as_deref().map(short).unwrap_or_default()),
            number(counts.connections),
            number(counts.requests),
            some(counts.errors),
            Cell::plain(removed(counts, catalogue)),
        ]
    }));
    table
}

/// The first API version that Kafka 4 does not support, and the number of further ones.
fn removed(counts: &ClientCounts, catalogue: &Catalogue) -> String {
    let mut removed = counts.versions.removed();
    let Some((api, version)) = removed.next() else { return String::new() };
    let first = format!("{} v{version}", catalogue.api_name(api));
    match removed.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}

pub(super) fn brokers(rows: &[Row<SocketAddr, BrokerCounts>]) -> Table<11> {
    let mut table = Table::new([
        "broker",
        "node id",
        "connections",
        "requests",
        "bytes",
        "p50",
        "p95",
        "p99",
        "max",
        "errors",
        "cluster",
    ]);
    table.rows.extend(rows.iter().map(|Row { key: broker, counts }| {
        let percentile = |percentage| time(counts.latencies.percentile(percentage));
        [
            key(broker.as_ref(), end_text),
            Cell::right(counts.node_id.map(|id| id.to_string()).unwrap_or_default()),
            number(counts.connections),
            number(counts.requests),
            number(counts.bytes),
            percentile(50.0),
            percentile(95.0),
            percentile(99.0),
            time(counts.latencies.max()),
            some(counts.errors),
            cluster(&counts.cluster),
        ]
    }));
    table
}

pub(super) fn connections(rows: &[Row<u64, ConnectionCounts>]) -> Table<11> {
    let mut table = Table::new([
        "conn",
        "client",
        "broker",
        "messages",
        "bytes",
        "duration",
        "round trip",
        "resent",
        "missing",
        "ended by",
        "TLS",
    ]);
    table.rows.extend(rows.iter().map(|Row { key: connection, counts }| {
        let is_one = connection.is_some();
        let end = |place: usize| {
            let ends = counts.ends.filter(|_| is_one);
            Cell::plain(ends.map(|ends| end_text(&ends[place])).unwrap_or_default())
        };
        let duration = |nanoseconds: Option<i64>| {
            time(nanoseconds.filter(|_| is_one).and_then(|time| u64::try_from(time).ok()))
        };
        let ended = counts.end.filter(|_| is_one).map(|end| match end.flag {
            EndFlag::Fin => end.by.word().to_owned(),
            EndFlag::Reset => format!("{} (RST)", end.by.word()),
        });
        let tls = counts.tls.filter(|_| is_one).map(|tls| {
            let version = version_name(tls.version);
            if counts.is_encrypted { format!("{version}, encrypted") } else { version }
        });
        [
            key(connection.as_ref(), u64::to_string),
            end(0),
            end(1),
            // Those of encrypted connections are unknown. All others have some.
            some(counts.messages),
            number(counts.bytes),
            duration(counts.duration),
            match counts.round_trip.filter(|_| is_one && counts.is_round_trip_upper_bound) {
                Some(bound) => {
                    Cell::measured(format!("<={}", crate::capture::duration(bound)), bound.unsigned_abs())
                }
                None => duration(counts.round_trip),
            },
            some(counts.retransmissions.iter().sum()),
            some(counts.missing),
            Cell::plain(ended.unwrap_or_default()),
            Cell::plain(tls.unwrap_or_default()),
        ]
    }));
    table
}

pub(super) fn failures(rows: &[Row<FailedConnection, u64>]) -> Table<4> {
    let mut table = Table::new(["client", "broker", "attempts", "reason"]);
    table.rows.extend(rows.iter().map(|Row { key: failed, counts }| {
        let failed = failed.as_ref();
        [
            key(failed, |failed| failed.client.to_string()),
            Cell::plain(failed.map(|failed| failed.broker.to_string()).unwrap_or_default()),
            number(*counts),
            Cell::plain(failed.map(|failed| failed.reason.clone()).unwrap_or_default()),
        ]
    }));
    table
}
