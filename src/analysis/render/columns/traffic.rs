//! Who sends how many messages: APIs, clients, brokers and connections.

use std::net::SocketAddr;

use serde_json::{Map, Value, json};

use super::datum::{
    Datum, count, elapsed, known, latencies, name, nonzero, nonzero_size, several, short, size, software,
    text, time,
};
use super::{Columns, Figure};
use crate::analysis::render::{address_text, end_text};
use crate::analysis::{
    Api, ApiCounts, BrokerCounts, Client, ClientCounts, ConnectionCounts, ErrorCount, FailedConnection,
    Latencies,
};
use crate::capture::duration;
use crate::capture::tcp::EndFlag;
use crate::capture::tls::version_name;
use crate::protocol::layout::Catalogue;
use crate::render::table::Cell;

/// Shorter times for the transfer of a response are left out, in nanoseconds. Most are in a single packet.
const MIN_TRANSFER: u64 = 100_000;
/// The maximum number of error codes to name.
const CODES: usize = 3;

/// If `all_are_answered`, the column of responses would repeat that of requests.
pub(super) fn api(
    row: &mut Columns,
    api: Option<&Api>,
    counts: &ApiCounts,
    catalogue: &Catalogue,
    all_are_answered: bool,
) {
    let title = |api: &Api| match *api {
        Api::Known { key, version } => format!("{} v{version}", catalogue.api_name(key)),
        Api::Identified { key, version } => format!("{} v{version}?", catalogue.api_name(key)),
        Api::Token => "SASL token".to_owned(),
        Api::Unidentified => "unrecognized".to_owned(),
    };
    let (key, version) = match api {
        Some(&(Api::Known { key, version } | Api::Identified { key, version })) => (Some(key), Some(version)),
        _ => (None, None),
    };
    row.name("API", api.map(title));
    if let (Some(key), Some(version)) = (key, version) {
        row.sort_by(Figure::numbered(&catalogue.api_name(key), version.into()));
    }
    row.single_json("apiKey", key);
    row.single_json("apiName", key.map(|key| catalogue.api_name(key).to_string()));
    row.single_json("apiVersion", version);
    row.mark("identifiedByContent", matches!(api, Some(Api::Identified { .. })));
    row.mark("saslToken", api == Some(&Api::Token));
    row.add("requests", "requests", count(counts.requests));
    row.add("responses", "responses", count(counts.responses).hidden_if(all_are_answered));
    row.add("bytes", "bytes", size(counts.bytes));
    row.latencies(&counts.latencies.last_byte());
    row.json("firstByteNanoseconds", latencies(&counts.latencies.first_byte()));
    row.add("transfer", "transferNanoseconds", transfer(&counts.latencies.transfer()));
    row.add("errors", "errors", nonzero(counts.errors));
    row.add("most frequent errors", "errorCodes", error_codes(&counts.error_codes));
}

pub(super) fn client(
    row: &mut Columns,
    client: Option<&Client>,
    counts: &ClientCounts,
    catalogue: &Catalogue,
) {
    row.name("client id", client.map(|client| client.id.as_deref().map_or_else(|| "-".to_owned(), short)));
    row.sort_by(client.and_then(|client| client.id.as_deref()).map_or(Figure::Missing, Figure::name));
    row.single_json("clientId", client.and_then(|client| client.id.as_deref()));
    let address = client.map(|client| client.address);
    let shown = Cell::plain(address.map(address_text).unwrap_or_default());
    row.single("address", "address", text(address.map(|address| address.to_string())).shown_as(shown));
    row.sort_by(Figure::address(address.map(|address| SocketAddr::new(address, 0))));

    let all_software = software(&counts.all_software);
    row.single_text("software", all_software.cell);
    let first = counts.software.as_ref();
    row.single_json("softwareName", first.map(|known| known.name.as_str()));
    row.single_json("softwareVersion", first.map(|known| known.version.as_str()));

    let principals = Cell::plain(several(counts.principals.iter().map(|principal| short(principal))));
    row.single("principal", "principal", name(counts.principal.as_deref()).shown_as(principals));
    row.add("connections", "connections", count(counts.connections));
    row.add("requests", "requests", count(counts.requests));
    row.add("bytes", "bytes", size(counts.bytes));
    row.add("errors", "errors", nonzero(counts.errors));
    row.single_json("apiVersions", versions(&mut counts.versions.iter(), catalogue));
    row.text("removed in Kafka 4", Cell::plain(first_removed(counts, catalogue)));
    row.single_json("removedApiVersions", versions(&mut counts.versions.removed(), catalogue));
    row.single_json("allSoftware", all_software.json);
    row.single_json("principals", counts.principals.clone());
}

pub(super) fn broker(row: &mut Columns, broker: Option<&SocketAddr>, counts: &BrokerCounts) {
    row.name("broker", broker.map(end_text));
    row.sort_by(Figure::address(broker.copied()));
    row.single_json("broker", broker.map(end_text));
    row.single("node id", "nodeId", known(counts.node_id));
    row.add("connections", "connections", count(counts.connections));
    row.add("requests", "requests", count(counts.requests));
    row.add("bytes", "bytes", size(counts.bytes));
    row.latencies(&counts.latencies);
    row.add("errors", "errors", nonzero(counts.errors));
    row.cluster(counts.cluster.as_deref());
}

pub(super) fn connection(row: &mut Columns, connection: Option<&u64>, counts: &ConnectionCounts) {
    row.name("conn", connection.map(u64::to_string));
    row.single_json("connection", connection.copied());
    row.single("client", "client", end(counts, 0));
    row.sort_by(Figure::address(counts.ends.map(|[client, _]| client)));
    row.single("broker", "broker", end(counts, 1));
    row.sort_by(Figure::address(counts.ends.map(|[_, broker]| broker)));
    // The messages of an encrypted connection are unknown.
    let json = if counts.is_encrypted { Value::Null } else { counts.messages.into() };
    row.add("messages", "messages", Datum { json, ..nonzero(counts.messages) });
    row.add("bytes", "bytes", size(counts.bytes));
    row.single("duration", "durationNanoseconds", elapsed(counts.duration));
    row.single("round trip", "roundTripNanoseconds", round_trip(counts));
    row.mark("isRoundTripUpperBound", connection.is_some() && counts.is_round_trip_upper_bound);

    row.shown("resent", nonzero(counts.retransmissions.iter().sum()));
    row.json("clientRetransmissions", counts.retransmissions[0]);
    row.json("brokerRetransmissions", counts.retransmissions[1]);
    row.json("spuriousRetransmissions", counts.spurious_retransmissions);
    row.json("clientFullWindows", counts.full_windows[0]);
    row.json("brokerFullWindows", counts.full_windows[1]);
    row.add("missing", "missingBytes", nonzero_size(counts.missing));

    let flag = counts.end.map(|end| match end.flag {
        EndFlag::Fin => "FIN",
        EndFlag::Reset => "RST",
    });
    let by = counts.end.map(|end| end.by.word().to_owned());
    match connection {
        Some(_) => row.add("ended by", "endedBy", with_remark(by, flag == Some("RST"), " (RST)")),
        None => endings(row, counts),
    }
    row.single_json("endFlag", flag);

    let version = counts.tls.map(|tls| version_name(tls.version));
    row.single("TLS", "tlsVersion", with_remark(version, counts.is_encrypted, ", encrypted"));
    row.single_json("tlsSuite", counts.tls.and_then(|tls| tls.suite).map(|suite| suite.to_string()));
    row.single_json("encrypted", counts.is_encrypted);
    super::history::connection(row, counts);
}

/// Adds how the connections in the sum of several rows have ended.
fn endings(row: &mut Columns, counts: &ConnectionCounts) {
    let all = [
        ("broker (RST)", "brokerResets", counts.endings.broker_resets),
        ("broker", "brokerCloses", counts.endings.broker_closes),
        ("client (RST)", "clientResets", counts.endings.client_resets),
    ];
    let mut parts = Vec::new();
    for (words, key, count) in all {
        row.json(key, count);
        if count > 0 {
            parts.push(format!("{words}: {count}"));
        }
    }
    row.text("ended by", Cell::plain(parts.join(", ")));
}

pub(super) fn failed_connection(row: &mut Columns, failed: Option<&FailedConnection>, attempts: &u64) {
    let client = failed.map(|failed| failed.client.to_string());
    row.name("client", client.clone());
    row.single_json("address", client);
    row.single("broker", "broker", text(failed.map(|failed| failed.broker.to_string())));
    row.add("attempts", "attempts", count(*attempts));
    row.single("reason", "reason", text(failed.map(|failed| failed.reason.clone())));
}

fn transfer(transfer: &Latencies) -> Datum {
    let p95 = transfer.percentile(95.0).filter(|time| *time >= MIN_TRANSFER);
    Datum { cell: time(p95).cell, json: latencies(transfer) }
}

/// The error codes with their numbers. Text has the most frequent ones.
fn error_codes(errors: &[ErrorCount]) -> Datum {
    let texts = errors.iter().take(CODES).map(|error| match &error.name {
        Some(name) => format!("{name} ({})", error.count),
        None => format!("error {} ({})", error.code, error.count),
    });
    let json =
        errors.iter().map(|error| json!({"code": error.code, "name": error.name, "count": error.count}));
    Datum { cell: Cell::plain(texts.collect::<Vec<_>>().join(", ")), json: json.collect() }
}

/// An object with the versions of each API.
fn versions(versions: &mut dyn Iterator<Item = (i16, i16)>, catalogue: &Catalogue) -> Value {
    let mut apis = Map::new();
    for (api, version) in versions {
        if let Value::Array(known) = apis.entry(catalogue.api_name(api).to_string()).or_insert(json!([])) {
            known.push(version.into());
        }
    }
    apis.into()
}

/// The first API version that Kafka 4 does not support, and the number of further ones.
fn first_removed(counts: &ClientCounts, catalogue: &Catalogue) -> String {
    let mut removed = counts.versions.removed();
    let Some((api, version)) = removed.next() else { return String::new() };
    let first = format!("{} v{version}", catalogue.api_name(api));
    match removed.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}

/// The end of the client (0) or of the broker (1). Frames outside of captures have no ports.
fn end(counts: &ConnectionCounts, side: usize) -> Datum {
    let with_ports = counts.ends.filter(|[_, broker]| broker.port() != 0);
    Datum {
        cell: Cell::plain(counts.ends.map(|ends| end_text(&ends[side])).unwrap_or_default()),
        json: with_ports.map(|ends| ends[side].to_string()).into(),
    }
}

fn round_trip(counts: &ConnectionCounts) -> Datum {
    let round_trip = elapsed(counts.round_trip);
    match counts.round_trip {
        Some(bound) if counts.is_round_trip_upper_bound => {
            round_trip.shown_as(Cell::measured(format!("<={}", duration(bound)), bound.unsigned_abs()))
        }
        _ => round_trip,
    }
}

/// A text whose cell can have a remark, for which JSON has a member of its own.
fn with_remark(value: Option<String>, applies: bool, remark: &str) -> Datum {
    match &value {
        Some(plain) if applies => Datum { cell: Cell::plain(format!("{plain}{remark}")), json: value.into() },
        _ => text(value),
    }
}
