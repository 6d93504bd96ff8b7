//! The tables and their columns.

use crate::query::expression::TableNames;

/// A table. The order is that of [`Table::ALL`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Table {
    /// One row for each message.
    Messages,
    /// One row for each partition that a message names.
    Partitions,
    /// One row for each record.
    Records,
    /// One row for each error code other than 0.
    Errors,
}

/// A column.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Column {
    /// Its name.
    pub name: &'static str,
    /// The type of its values. Any of them can be null.
    pub column_type: ColumnType,
    /// Its meaning, with the unit.
    pub about: &'static str,
    /// The name of its values in the vocabulary of expressions. Empty for the id of the export, which has none.
    pub(crate) property: &'static str,
}

/// The type of a column.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ColumnType {
    /// `true` or `false`.
    Bool,
    /// A signed integer of 32 bits.
    Int32,
    /// A signed integer of 64 bits.
    Int64,
    /// A signed integer of 64 bits that rarely has the same value twice, but one close to that of the row before.
    Counter,
    /// A point in time, in microseconds since 1970-01-01T00:00:00Z.
    Time,
    /// Text.
    Text,
    /// Bytes.
    Bytes,
    /// The headers of a record. There is always a list, which can be empty.
    Headers,
}

const fn column(name: &'static str, column_type: ColumnType, about: &'static str) -> Column {
    Column { name, column_type, about, property: name }
}

impl Column {
    /// A column whose values have another name outside of its table.
    const fn of(self, property: &'static str) -> Column {
        Column { property, ..self }
    }
}

use ColumnType::{Bool, Bytes, Counter, Headers, Int32, Int64, Text, Time};

/// The first columns of every table. They describe the message.
pub(crate) const COMMON: [Column; 16] = [
    column("capture_id", Text, "id of the export, derived from its first message and the filters").of(""),
    column(
        "message_number",
        Counter,
        "number of the message, as in `kdissect list`; unique within a `capture_id`",
    )
    .of("number"),
    column("time", Time, "time of the first byte"),
    column("connection", Int64, "number of the connection; unique within a `capture_id`"),
    column("client_address", Text, "IP address of the client"),
    column("client_port", Int32, "TCP port of the client"),
    column("broker_address", Text, "IP address of the broker"),
    column("broker_port", Int32, "TCP port of the broker"),
    column("direction", Text, "`request` or `response`"),
    column("api_key", Int32, "API key; null for a SASL token without a header, and if unknown"),
    column("api", Text, "name of the API, such as `Fetch`"),
    column("api_version", Int32, "version of the API").of("version"),
    column("correlation_id", Int32, "correlation id"),
    column("client_id", Text, "client id; a response has that of its request"),
    column("group_id", Text, "group of the row, or else the first that the message or its request names")
        .of("own_group"),
    column("request_number", Int64, "`message_number` of the request, for a response"),
];

/// The place of the only one among them in which the rows of a message can differ.
pub(crate) const GROUP_ID: usize = 14;

/// The other columns of `messages`.
const MESSAGES: [Column; 13] = [
    column("size", Int64, "size with the size field, in bytes"),
    column("missing_bytes", Int64, "number of bytes that were not captured"),
    column(
        "latency_ns",
        Int64,
        "nanoseconds from the last byte of the request to the last byte of this response",
    ),
    column(
        "first_byte_ns",
        Int64,
        "nanoseconds from the last byte of the request to the first byte of this response; the rest of \
         `latency_ns` is the transfer",
    ),
    column("error_code", Int32, "first error code other than 0").of("first_error_code"),
    column("error", Text, "name of this error, such as `NOT_LEADER_OR_FOLLOWER`").of("first_error"),
    column("records", Int64, "number of records"),
    column("record_bytes", Int64, "size of the record batches, in bytes"),
    column("is_malformed", Bool, "whether the message is malformed").of("malformed"),
    column("is_encrypted", Bool, "whether it was encrypted by TLS").of("encrypted"),
    column("is_answered", Bool, "whether the broker sends a response; null for a response"),
    column("first_packet", Counter, "number of the packet with the first byte"),
    column("last_packet", Counter, "number of the packet with the last byte"),
];

/// The other columns of `partitions`.
const PARTITIONS: [Column; 12] = [
    column("topic", Text, "topic; its id if the name is unknown").of("partition.topic"),
    column("partition", Int32, "index of the partition").of("partition.index"),
    column("error_code", Int32, "error code; 0 for none, null if the message has none for partitions").of("partition.error_code"),
    column("error", Text, "name of the error; null for none").of("partition.error"),
    column(
        "log_offset",
        Int64,
        "offset that the message states: the one to fetch, a committed one, or that of the first appended record",
    ).of("partition.offset"),
    column("high_watermark", Int64, "offset up to which the partition is replicated").of("partition.high_watermark"),
    column("last_stable_offset", Int64, "offset up to which all transactions are complete").of("partition.last_stable_offset"),
    column("log_start_offset", Int64, "first offset of the partition").of("partition.log_start_offset"),
    column("first_record_offset", Int64, "offset of the first record batch; null for a request").of("partition.first_record_offset"),
    column("batches", Int64, "number of record batches; null if the message has no field for records, or all were cut off").of("partition.batches"),
    column("records", Int64, "number of records; null if all were cut off").of("partition.records"),
    column("record_bytes", Int64, "size of the record batches, in bytes").of("partition.record_bytes"),
];

/// The other columns of `records`.
const RECORDS: [Column; 23] = [
    column("topic", Text, "topic; its id if the name is unknown").of("partition.topic"),
    column("partition", Int32, "index of the partition").of("partition.index"),
    column("log_offset", Counter, "offset in the log; null for a request, as the broker assigns it")
        .of("record.offset"),
    column("timestamp", Time, "timestamp of the record").of("record.timestamp"),
    column("is_append_time", Bool, "whether the broker set the timestamp").of("batch.is_append_time"),
    column("key", Bytes, "key; null if it has none or is hidden").of("record.key"),
    column("value", Bytes, "value; null for a tombstone or if it is hidden").of("record.value"),
    column("key_size", Int32, "size of the key in bytes, even if it is hidden; null if it has none")
        .of("record.key_size"),
    column("value_size", Int32, "size of the value in bytes, even if it is hidden; null for a tombstone")
        .of("record.value_size"),
    column("headers", Headers, "headers, a list of `key` and `value`").of("record.headers"),
    column("producer_id", Int64, "id of an idempotent producer; -1 for none").of("batch.producer_id"),
    column("producer_epoch", Int32, "epoch of this producer; -1 for none").of("batch.producer_epoch"),
    column("sequence", Int32, "sequence number; -1 for none").of("record.sequence"),
    column("compression", Text, "codec of the batch: `none`, `gzip`, `snappy`, `lz4` or `zstd`")
        .of("batch.compression"),
    column("is_transactional", Bool, "whether it belongs to a transaction").of("batch.is_transactional"),
    column("is_control", Bool, "whether it is a control record, such as the end of a transaction")
        .of("batch.is_control"),
    column("key_json", Text, "key as JSON, decoded with its schema if it is not JSON itself")
        .of("record.key_json"),
    column("value_json", Text, "value as JSON, decoded with its schema if it is not JSON itself")
        .of("record.value_json"),
    column(
        "is_aborted",
        Bool,
        "whether it is data of an aborted transaction; null if the outcome is not known",
    )
    .of("batch.is_aborted"),
    column(
        "is_refused",
        Bool,
        "whether the broker rejected it; null if the outcome of its Produce request is not known",
    )
    .of("record.is_refused"),
    column(
        "produce_error_code",
        Int32,
        "error code that the Produce response has for its partition; null for none",
    )
    .of("record.produce_error_code"),
    column("produce_error", Text, "name of this error, such as `MESSAGE_TOO_LARGE`")
        .of("record.produce_error"),
    column(
        "control_type",
        Text,
        "type of a control record, such as `commit` or `leader change`; null for other records",
    )
    .of("record.control_type"),
];

/// The places of the columns of `records` that only exist if there are schemas.
const JSON: [usize; 2] = [COMMON.len() + 16, COMMON.len() + 17];

/// The other columns of `errors`.
const ERRORS: [Column; 6] = [
    column("path", Text, "path of the error code, such as `Topics[0].Partitions[1].ErrorCode`")
        .of("error.path"),
    column("error_code", Int32, "error code").of("error.code"),
    column("error", Text, "name of the error, if it is known").of("error.name"),
    column("error_message", Text, "message that the broker sent with it").of("error.message"),
    column("topic", Text, "topic that it applies to, if any").of("error.topic"),
    column("partition", Int32, "index of the partition that it applies to, if any").of("error.partition"),
];

impl Table {
    /// All tables.
    pub const ALL: [Table; 4] = [Table::Messages, Table::Partitions, Table::Records, Table::Errors];

    /// The name of the table and of its folder.
    pub fn name(self) -> &'static str {
        match self {
            Table::Messages => "messages",
            Table::Partitions => "partitions",
            Table::Records => "records",
            Table::Errors => "errors",
        }
    }

    /// The columns that only this table has. They follow those that all tables have.
    pub(crate) fn own_columns(self) -> &'static [Column] {
        match self {
            Table::Messages => &MESSAGES,
            Table::Partitions => &PARTITIONS,
            Table::Records => &RECORDS,
            Table::Errors => &ERRORS,
        }
    }

    /// The meaning of the names of its columns in expressions.
    pub fn names(self) -> TableNames {
        let columns = self.columns(true).filter(|column| !column.property.is_empty());
        TableNames {
            table: self.name(),
            columns: columns.map(|column| (column.name, column.property)).collect(),
        }
    }

    /// The same for a list of its rows. A list of partitions has one column for their offsets, and its `error` agrees with
    /// `--errors`.
    pub fn names_in_list(self) -> TableNames {
        let mut names = self.names();
        if self == Table::Partitions {
            names.columns.retain(|(name, _)| *name != "error");
            names.columns.extend([("offset", "partition.position"), ("error", "partition.effective_error")]);
        }
        names
    }

    /// All columns in order. `has_schemas` is whether there are schemas for keys and values, which add columns to
    /// the records.
    pub fn columns(self, has_schemas: bool) -> impl Iterator<Item = &'static Column> {
        self.present(has_schemas, COMMON.iter().chain(self.own_columns()))
    }

    /// Of the cells of a row, or other items for all possible columns, those for [`Table::columns`].
    pub(crate) fn present<T>(
        self,
        has_schemas: bool,
        all: impl Iterator<Item = T>,
    ) -> impl Iterator<Item = T> {
        let has_all = has_schemas || self != Table::Records;
        all.enumerate().filter(move |(place, _)| has_all || !JSON.contains(place)).map(|(_, item)| item)
    }
}
