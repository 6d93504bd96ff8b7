//! Who writes and reads records: topics, partitions, and producers.

use super::{cluster, key, lag, number, short, some, time};
use crate::analysis::{
    Codecs, Partition, PartitionCounts, ProducerCounts, Row, TopicCounts, TransactionCounts, Users,
};
use crate::render::table::{Cell, Table};

pub(super) fn topics(rows: &[Row<String, TopicCounts>]) -> Table<16> {
    let mut table = Table::new([
        "topic",
        "produced by",
        "records",
        "refused",
        "unconfirmed",
        "per batch",
        "bytes",
        "compression",
        "fetched by",
        "records",
        "again",
        "replicated",
        "unconfirmed",
        "bytes",
        "errors",
        "cluster",
    ]);
    table.rows.extend(rows.iter().map(|Row { key: topic, counts }| {
        let is_one = topic.is_some();
        let clients = |clients: &Users| if is_one { users(clients) } else { Cell::plain(String::new()) };
        // Those of the producers, as topics can have markers of transactions, which are never compressed.
        let codecs = if counts.produced.batches > 0 { counts.produced.codecs } else { counts.fetched.codecs };
        [
            key(topic.as_ref(), |topic| short(topic)),
            clients(&counts.produced.clients),
            some(counts.produced.records),
            some(counts.produced.refused),
            some(counts.produced.unconfirmed),
            average(counts.produced.transferred, counts.produced.batches),
            some(counts.produced.bytes),
            Cell::plain(compression(codecs)),
            clients(&counts.fetched.clients),
            some(counts.fetched.records),
            some(counts.fetched.repeated),
            some(counts.fetched.replicated),
            some(counts.fetched.unconfirmed),
            some(counts.fetched.bytes),
            some(counts.errors),
            cluster(&counts.cluster),
        ]
    }));
    table
}

pub(super) fn partitions(rows: &[Row<Partition, PartitionCounts>]) -> Table<17> {
    let mut table = Table::new([
        "partition",
        "produced by",
        "acks",
        "records",
        "refused",
        "unconfirmed",
        "per batch",
        "bytes",
        "compression",
        "fetched by",
        "records",
        "again",
        "replicated",
        "unconfirmed",
        "lag",
        "errors",
        "cluster",
    ]);
    table.rows.extend(rows.iter().map(|Row { key: partition, counts }| {
        let PartitionCounts { produced, fetched, .. } = counts;
        let is_one = partition.is_some();
        let clients = |clients: &Users| if is_one { users(clients) } else { Cell::plain(String::new()) };
        let acks = counts.acks().map(|acks| if acks < 0 { "all".to_owned() } else { acks.to_string() });
        // Fetched batches are as the producer sent them, unless the topic has a codec of its own.
        let side = if produced.batches > 0 { produced } else { fetched };
        let ratio = side.compression_ratio().map(|ratio| format!(" {ratio:.1}x")).unwrap_or_default();
        [
            key(partition.as_ref(), |Partition { topic, index }| format!("{}-{index}", short(topic))),
            clients(&produced.clients),
            Cell::plain(acks.collect::<Vec<_>>().join(", ")),
            some(produced.records),
            some(produced.refused),
            some(produced.unconfirmed),
            average(side.transferred, side.batches),
            some(produced.bytes),
            Cell::plain(compression(side.codecs) + &ratio),
            clients(&fetched.clients),
            some(fetched.records),
            some(fetched.repeated),
            some(fetched.replicated),
            some(fetched.unconfirmed),
            lag(counts.lag),
            some(counts.errors),
            cluster(&counts.cluster),
        ]
    }));
    table
}

pub(super) fn transactional_ids(rows: &[Row<String, TransactionCounts>]) -> Table<12> {
    let mut table = Table::new([
        "transactional id",
        "producer id",
        "epoch",
        "committed",
        "aborted",
        "open",
        "unknown",
        "longest",
        "records",
        "bytes",
        "errors",
        "cluster",
    ]);
    table.rows.extend(rows.iter().map(|Row { key: id, counts }| {
        let producer = |part: usize| {
            let producer = counts.producer.filter(|_| id.is_some());
            Cell::right(producer.map(|producer| producer[part].to_string()).unwrap_or_default())
        };
        [
            key(id.as_ref(), |id| short(id)),
            producer(0),
            producer(1),
            some(counts.committed),
            some(counts.aborted),
            some(counts.open),
            some(counts.unknown),
            time(counts.longest.and_then(|time| u64::try_from(time).ok())),
            number(counts.records),
            number(counts.bytes),
            some(counts.errors),
            cluster(&counts.cluster),
        ]
    }));
    table
}

pub(super) fn producer_ids(rows: &[Row<i64, ProducerCounts>]) -> Table<10> {
    let mut table = Table::new([
        "producer id",
        "epoch",
        "client",
        "transactional id",
        "batches",
        "records",
        "per batch",
        "bytes",
        "errors",
        "cluster",
    ]);
    table.rows.extend(rows.iter().map(|Row { key: id, counts }| {
        let is_one = id.is_some();
        [
            key(id.as_ref(), i64::to_string),
            Cell::right(if is_one { counts.epoch.to_string() } else { String::new() }),
            if is_one { users(&counts.clients) } else { Cell::plain(String::new()) },
            Cell::plain(counts.transactional_id.as_deref().map(short).unwrap_or_default()),
            number(counts.batches),
            number(counts.records),
            average(counts.records, counts.batches),
            number(counts.bytes),
            some(counts.errors),
            cluster(&counts.cluster),
        ]
    }));
    table
}

/// The name of a single client, or the number of several.
pub(super) fn users(users: &Users) -> Cell {
    Cell::plain(match (&users.first, users.count) {
        (Some(name), 1) => short(name),
        (_, 0) => String::new(),
        (_, count) => format!("{count} clients"),
    })
}

/// The names of codecs.
fn compression(codecs: Codecs) -> String {
    let names: Vec<&str> = codecs.names().collect();
    names.join(", ")
}

/// The average number of something in each of `count`.
pub(super) fn average(sum: u64, count: u64) -> Cell {
    Cell::right(match count {
        0 => String::new(),
        _ if sum >= 10 * count => format!("{:.0}", sum as f64 / count as f64),
        _ => format!("{:.1}", sum as f64 / count as f64),
    })
}
