//! Statistics as JSON: an object with an array for each table.
//!
//! ```json
//! {"apis":[{"apiKey":1,"apiName":"Fetch","apiVersion":18,"requests":9,"responses":9,"bytes":1800,"errors":1,
//!           "errorCodes":[{"code":1,"name":"OFFSET_OUT_OF_RANGE","count":1}],
//!           "latencyNanoseconds":{"p50":501000000,"p95":505000000,"p99":505000000,"max":505400000}, …}],
//!  "groups":[{"group":"billing","messages":20,"errors":0, …},{"others":true,"messages":7,"errors":1, …}]}
//! ```
//!
//! - `latencyNanoseconds` is null if no response has a known request. It is the sum of `firstByteNanoseconds`,
//!   the time until the first byte of the response, and `transferNanoseconds`.
//! - `errors` includes malformed messages, which need not have an error code.
//! - `"identifiedByContent":true` marks responses whose request is not in the capture, and `"saslToken":true`
//!   SASL tokens without a header, which have no API.
//! - `timeline` is there with `--interval`; see [`timeline::write_json`].
//! - `incomplete` is there if a limit was reached, and `failedConnections` if connections failed.
//! - The last row can be the sum of all others. It has `"others":true` instead of a key.

mod ledger;
mod profiles;

use std::io::{self, Write};
use std::net::SocketAddr;

use super::timeline;
use crate::analysis::timeline::OverTime;
use crate::analysis::{
    Api, ApiCounts, BrokerCounts, Client, ClientCounts, Codecs, ConnectionCounts, FailedConnection,
    GroupCounts, Lag, Latencies, Partition, PartitionCounts, ProducerCounts, Protocol, RecordCounts, Row,
    Table, TopicCounts, TransactionCounts, Users,
};
use crate::capture::tcp::EndFlag;
use crate::capture::tls::version_name;
use crate::protocol::layout::Catalogue;
use crate::render::json_writer::JsonText;
use crate::support::budget::Incomplete;

/// Writes the tables and the timeline as one object and a line break.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_statistics(
    out: &mut dyn Write,
    tables: &[Table],
    over_time: Option<&OverTime>,
    is_lower_bound: bool,
    incomplete: &[Incomplete],
    catalogue: &Catalogue,
) -> io::Result<()> {
    let mut json = Json(JsonText::new(out));
    json.0.open(b'{')?;
    if let Some(over_time) = over_time {
        json.0.key("timeline")?;
        timeline::write_json(&mut json.0, over_time, catalogue)?;
    }
    for table in tables {
        match table {
            Table::Apis(rows) => {
                json.rows("apis", rows, |json, api, counts| json.api(api, counts, catalogue))
            }
            Table::Clients(rows) => {
                json.rows("clients", rows, |json, client, counts| json.client(client, counts, catalogue))
            }
            Table::Profiles(rows) => json.rows("profiles", rows, Json::profile),
            Table::Brokers(rows) => json.rows("brokers", rows, Json::broker),
            Table::Partitions(rows) => json.rows("partitions", rows, Json::partition),
            Table::Topics(rows) => json.rows("topics", rows, Json::topic),
            Table::Ledger(rows) => json.rows("ledger", rows, Json::reading),
            Table::Flows(rows) => json.rows("flows", rows, Json::flow),
            Table::Groups(rows) => json.rows("groups", rows, Json::group),
            Table::TransactionalIds(rows) => json.rows("transactionalIds", rows, Json::transactional_id),
            Table::ProducerIds(rows) => json.rows("producerIds", rows, Json::producer_id),
            Table::Connections(rows) => json.rows("connections", rows, Json::connection),
            Table::FailedConnections(rows) => json.rows("failedConnections", rows, Json::failure),
        }?;
    }
    json.mark("isLowerBound", is_lower_bound)?;
    if !incomplete.is_empty() {
        json.0.key("incomplete")?;
        serde_json::to_writer(json.0.value()?, incomplete)?;
    }
    json.0.close(b'}')?;
    json.0.end_line()
}

struct Json<'o>(JsonText<&'o mut dyn Write>);

impl Json<'_> {
    /// Writes the rows of a table. `write` writes the members of a row with its key, which the last row may
    /// lack.
    fn rows<K, C>(
        &mut self,
        name: &str,
        rows: &[Row<K, C>],
        write: impl Fn(&mut Self, Option<&K>, &C) -> io::Result<()>,
    ) -> io::Result<()> {
        self.0.key(name)?;
        self.0.open(b'[')?;
        for Row { key, counts } in rows {
            self.0.open(b'{')?;
            self.mark("others", key.is_none())?;
            write(self, key.as_ref(), counts)?;
            self.0.close(b'}')?;
        }
        self.0.close(b']')
    }

    fn numbers<const N: usize>(&mut self, members: [(&str, u64); N]) -> io::Result<()> {
        members.into_iter().try_for_each(|(name, number)| {
            self.0.key(name)?;
            self.0.unsigned(number)
        })
    }

    fn text(&mut self, name: &str, text: Option<&str>) -> io::Result<()> {
        self.0.key(name)?;
        match text {
            Some(text) => self.0.string(text),
            None => self.0.null(),
        }
    }

    /// Writes a member only if it is true.
    fn mark(&mut self, name: &str, is_set: bool) -> io::Result<()> {
        if is_set { self.0.key(name).and_then(|()| self.0.bool(true)) } else { Ok(()) }
    }

    fn cluster(&mut self, label: &Option<String>) -> io::Result<()> {
        if label.is_some() { self.text("cluster", label.as_deref()) } else { Ok(()) }
    }

    fn int(&mut self, name: &str, number: Option<i64>) -> io::Result<()> {
        self.0.key(name)?;
        self.0.optional_int(number)
    }

    fn api(&mut self, api: Option<&Api>, counts: &ApiCounts, catalogue: &Catalogue) -> io::Result<()> {
        if let Some(api) = api {
            let known = match *api {
                Api::Known { key, version } | Api::Identified { key, version } => Some((key, version)),
                Api::Token | Api::Unidentified => None,
            };
            self.int("apiKey", known.map(|(key, _)| key.into()))?;
            self.text("apiName", known.map(|(key, _)| catalogue.api_name(key)).as_deref())?;
            self.int("apiVersion", known.map(|(_, version)| version.into()))?;
            self.mark("identifiedByContent", matches!(api, Api::Identified { .. }))?;
            self.mark("saslToken", *api == Api::Token)?;
        }
        self.numbers([
            ("requests", counts.requests),
            ("responses", counts.responses),
            ("bytes", counts.bytes),
            ("errors", counts.errors),
        ])?;
        self.0.key("errorCodes")?;
        self.0.open(b'[')?;
        for error in &counts.error_codes {
            self.0.open(b'{')?;
            self.int("code", Some(error.code))?;
            self.text("name", error.name.as_deref())?;
            self.numbers([("count", error.count)])?;
            self.0.close(b'}')?;
        }
        self.0.close(b']')?;
        self.latencies("latencyNanoseconds", &counts.latencies.last_byte())?;
        self.latencies("firstByteNanoseconds", &counts.latencies.first_byte())?;
        self.latencies("transferNanoseconds", &counts.latencies.transfer())
    }

    fn latencies(&mut self, name: &str, latencies: &Latencies) -> io::Result<()> {
        self.0.key(name)?;
        let Some(max) = latencies.max() else { return self.0.null() };
        let percentile = |percentage| latencies.percentile(percentage).unwrap_or(max);
        self.0.open(b'{')?;
        self.numbers([
            ("p50", percentile(50.0)),
            ("p95", percentile(95.0)),
            ("p99", percentile(99.0)),
            ("max", max),
        ])?;
        self.0.close(b'}')
    }

    fn client(
        &mut self,
        client: Option<&Client>,
        counts: &ClientCounts,
        catalogue: &Catalogue,
    ) -> io::Result<()> {
        if let Some(client) = client {
            self.text("clientId", client.id.as_deref())?;
            self.text("address", Some(&client.address.to_string()))?;
            self.text("softwareName", counts.software.as_ref().map(|software| &*software.name))?;
            self.text("softwareVersion", counts.software.as_ref().map(|software| &*software.version))?;
            self.text("principal", counts.principal.as_deref())?;
            self.versions("apiVersions", counts.versions.iter(), catalogue)?;
            self.versions("removedApiVersions", counts.versions.removed(), catalogue)?;
        }
        self.numbers([
            ("connections", counts.connections),
            ("requests", counts.requests),
            ("errors", counts.errors),
        ])
    }

    /// Writes an object with the versions of each API.
    fn versions(
        &mut self,
        name: &str,
        versions: impl Iterator<Item = (i16, i16)>,
        catalogue: &Catalogue,
    ) -> io::Result<()> {
        self.0.key(name)?;
        self.0.open(b'{')?;
        let mut last = None;
        for (api, version) in versions {
            if last != Some(api) {
                if last.is_some() {
                    self.0.close(b']')?;
                }
                self.0.key(&catalogue.api_name(api))?;
                self.0.open(b'[')?;
                last = Some(api);
            }
            self.0.int(version.into())?;
        }
        if last.is_some() {
            self.0.close(b']')?;
        }
        self.0.close(b'}')
    }

    fn broker(&mut self, broker: Option<&SocketAddr>, counts: &BrokerCounts) -> io::Result<()> {
        if let Some(broker) = broker {
            self.text("broker", Some(&super::end_text(broker)))?;
            self.int("nodeId", counts.node_id)?;
            self.cluster(&counts.cluster)?;
        }
        self.numbers([
            ("connections", counts.connections),
            ("requests", counts.requests),
            ("bytes", counts.bytes),
            ("errors", counts.errors),
        ])?;
        self.latencies("latencyNanoseconds", &counts.latencies)
    }

    /// Writes the number of clients, and the first one.
    fn users(&mut self, [count, first]: [&str; 2], users: &Users) -> io::Result<()> {
        self.numbers([(count, users.count)])?;
        self.text(first, users.first.as_deref())
    }

    fn codecs(&mut self, name: &str, codecs: Codecs) -> io::Result<()> {
        self.0.key(name)?;
        self.0.open(b'[')?;
        codecs.names().try_for_each(|name| self.0.string(name))?;
        self.0.close(b']')
    }

    fn ints(&mut self, name: &str, mut numbers: impl Iterator<Item = i64>) -> io::Result<()> {
        self.0.key(name)?;
        self.0.open(b'[')?;
        numbers.try_for_each(|number| self.0.int(number))?;
        self.0.close(b']')
    }

    fn partition(&mut self, partition: Option<&Partition>, counts: &PartitionCounts) -> io::Result<()> {
        if let Some(Partition { topic, index }) = partition {
            self.text("topic", Some(topic))?;
            self.int("partition", Some(*index))?;
            self.cluster(&counts.cluster)?;
            self.mark("nameIsInferred", counts.is_name_inferred)?;
        }
        for (name, side) in [("produced", &counts.produced), ("fetched", &counts.fetched)] {
            self.0.key(name)?;
            self.0.open(b'{')?;
            if partition.is_some() {
                self.users(["clients", "firstClient"], &side.clients)?;
            }
            self.records(side)?;
            self.0.close(b'}')?;
        }
        self.other_records(&counts.produced, &counts.fetched)?;
        self.ints("acks", counts.acks())?;
        self.numbers([("errors", counts.errors)])?;
        if partition.is_some() {
            self.int("highWatermark", counts.high_watermark)?;
            self.lag(counts.lag)?;
        }
        Ok(())
    }

    fn lag(&mut self, lag: Option<Lag>) -> io::Result<()> {
        self.int("lagRecords", lag.and_then(|lag| i64::try_from(lag.records).ok()))?;
        self.int("highWatermarkAgeNanoseconds", lag.and_then(|lag| lag.age))?;
        self.0.key("lagIsLowerBound")?;
        self.0.bool(lag.is_some_and(|lag| lag.is_old || lag.uncovered > 0))
    }

    fn failure(&mut self, failed: Option<&FailedConnection>, attempts: &u64) -> io::Result<()> {
        if let Some(FailedConnection { client, broker, reason }) = failed {
            self.text("address", Some(&client.to_string()))?;
            self.text("broker", Some(&broker.to_string()))?;
            self.text("reason", Some(reason))?;
        }
        self.numbers([("attempts", *attempts)])
    }

    fn records(&mut self, side: &RecordCounts) -> io::Result<()> {
        self.numbers([
            ("requests", side.requests),
            ("batches", side.batches),
            ("records", side.records),
            ("bytes", side.bytes),
            ("largestBatchBytes", side.largest_batch),
        ])?;
        self.ints("magic", side.magics())?;
        self.codecs("compression", side.codecs)?;
        self.0.key("compressionRatio")?;
        match side.compression_ratio() {
            Some(ratio) => self.0.float((ratio * 100.0).round() / 100.0),
            None => self.0.null(),
        }
    }

    fn other_records(&mut self, produced: &RecordCounts, fetched: &RecordCounts) -> io::Result<()> {
        let skipped = fetched
            .transferred
            .saturating_sub(fetched.records + fetched.repeated + fetched.replicated + fetched.unconfirmed);
        self.numbers([
            ("refusedRecords", produced.refused),
            ("repeatedRecords", fetched.repeated),
            ("replicatedRecords", fetched.replicated),
            ("skippedRecords", skipped),
            ("unconfirmedProducedRecords", produced.unconfirmed),
            ("unconfirmedFetchedRecords", fetched.unconfirmed),
        ])
    }

    fn topic(&mut self, topic: Option<&String>, counts: &TopicCounts) -> io::Result<()> {
        if let Some(topic) = topic {
            self.text("topic", Some(topic))?;
            self.users(["producers", "firstProducer"], &counts.produced.clients)?;
            self.users(["consumers", "firstConsumer"], &counts.fetched.clients)?;
            self.cluster(&counts.cluster)?;
            self.mark("nameIsInferred", counts.is_name_inferred)?;
        }
        self.codecs("producedCompression", counts.produced.codecs)?;
        self.codecs("fetchedCompression", counts.fetched.codecs)?;
        self.numbers([
            ("produceRequests", counts.produced.requests),
            ("producedBatches", counts.produced.batches),
            ("producedRecords", counts.produced.records),
            ("producedBytes", counts.produced.bytes),
            ("fetchRequests", counts.fetched.requests),
            ("fetchedRecords", counts.fetched.records),
            ("fetchedBytes", counts.fetched.bytes),
            ("errors", counts.errors),
        ])?;
        self.other_records(&counts.produced, &counts.fetched)
    }

    fn group(&mut self, group: Option<&String>, counts: &GroupCounts) -> io::Result<()> {
        if let Some(group) = group {
            self.text("group", Some(group))?;
            self.cluster(&counts.cluster)?;
        }
        self.numbers([("messages", counts.messages), ("errors", counts.errors)])?;
        if group.is_some() {
            self.text("protocol", counts.protocol.map(Protocol::name))?;
            let [first, last] = [0, 1].map(|end| counts.rebalances.generations.map(|both| both[end]));
            self.int("firstGeneration", first)?;
            self.int("lastGeneration", last)?;
            self.lag(counts.lag)?;
            self.int("lagPartitions", counts.lag.map(|lag| lag.partitions.into()))?;
            self.int("partitionsWithoutLag", counts.lag.map(|lag| lag.uncovered.into()))?;
            self.0.key("offsets")?;
            self.0.open(b'[')?;
            for committed in &counts.offsets {
                self.0.open(b'{')?;
                self.text("topic", Some(&committed.partition.topic))?;
                self.int("partition", Some(committed.partition.index))?;
                self.int("committedOffset", Some(committed.offset))?;
                self.lag(committed.lag)?;
                self.0.close(b'}')?;
            }
            self.0.close(b']')?;
        }
        self.numbers([
            ("members", counts.members),
            ("membersAtEnd", counts.members_at_end),
            ("rebalances", counts.rebalances.count),
            ("heartbeats", counts.heartbeats),
            ("commits", counts.commits),
        ])?;
        self.int("rebalanceNanoseconds", Some(counts.rebalances.total))?;
        self.int("longestRebalanceNanoseconds", Some(counts.rebalances.longest))
    }

    fn transactional_id(&mut self, id: Option<&String>, counts: &TransactionCounts) -> io::Result<()> {
        if let Some(id) = id {
            self.text("transactionalId", Some(id))?;
            self.cluster(&counts.cluster)?;
            self.int("producerId", counts.producer.map(|[id, _]| id))?;
            self.int("producerEpoch", counts.producer.map(|[_, epoch]| epoch))?;
        }
        self.numbers([
            ("starts", counts.starts),
            ("committed", counts.committed),
            ("aborted", counts.aborted),
            ("open", counts.open),
            ("unknown", counts.unknown),
            ("records", counts.records),
            ("bytes", counts.bytes),
            ("errors", counts.errors),
        ])?;
        self.int("longestNanoseconds", counts.longest)
    }

    fn producer_id(&mut self, id: Option<&i64>, counts: &ProducerCounts) -> io::Result<()> {
        if let Some(id) = id {
            self.int("producerId", Some(*id))?;
            self.cluster(&counts.cluster)?;
            self.int("producerEpoch", Some(counts.epoch))?;
            self.text("transactionalId", counts.transactional_id.as_deref())?;
            self.users(["clients", "firstClient"], &counts.clients)?;
        }
        self.numbers([
            ("batches", counts.batches),
            ("records", counts.records),
            ("bytes", counts.bytes),
            ("errors", counts.errors),
        ])
    }

    fn connection(&mut self, connection: Option<&u64>, counts: &ConnectionCounts) -> io::Result<()> {
        if let Some(connection) = connection {
            self.numbers([("connection", *connection)])?;
            // Frames outside of captures have no ports.
            let ends = counts.ends.filter(|ends| ends[1].port() != 0);
            let [client, broker] = [0, 1].map(|end| ends.map(|ends| ends[end].to_string()));
            self.text("client", client.as_deref())?;
            self.text("broker", broker.as_deref())?;
        }
        // Those of an encrypted connection are unknown.
        let messages = Some(counts.messages).filter(|_| !counts.is_encrypted);
        self.int("messages", messages.map(|messages| i64::try_from(messages).unwrap_or(i64::MAX)))?;
        self.numbers([
            ("bytes", counts.bytes),
            ("missingBytes", counts.missing),
            ("clientRetransmissions", counts.retransmissions[0]),
            ("brokerRetransmissions", counts.retransmissions[1]),
            ("spuriousRetransmissions", counts.spurious_retransmissions),
            ("clientFullWindows", counts.full_windows[0]),
            ("brokerFullWindows", counts.full_windows[1]),
        ])?;
        if connection.is_none() {
            return Ok(());
        }
        self.int("durationNanoseconds", counts.duration)?;
        self.int("roundTripNanoseconds", counts.round_trip)?;
        self.mark("isRoundTripUpperBound", counts.is_round_trip_upper_bound)?;
        self.text("endedBy", counts.end.map(|end| end.by.word()))?;
        self.text("endFlag", counts.end.map(|end| if end.flag == EndFlag::Reset { "RST" } else { "FIN" }))?;
        self.text("tlsVersion", counts.tls.map(|tls| version_name(tls.version)).as_deref())?;
        let suite = counts.tls.and_then(|tls| tls.suite).map(|suite| suite.to_string());
        self.text("tlsSuite", suite.as_deref())?;
        self.0.key("encrypted")?;
        self.0.bool(counts.is_encrypted)
    }
}
