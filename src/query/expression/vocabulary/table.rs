//! The rows of the vocabulary. Wireshark's names are among the aliases.

use super::Getter::{self, Batch, Content, Error, InInput, Json, Partition, Record, Several};
use super::getters::{
    both_ends, broker, captured, client, destination, effective_error, error_codes, first_error, first_group,
    flag, groups, is_unanswered, key, latency, own_error, own_group, own_partition, own_topic, packets,
    partition_error, partition_numbers, port, produce_error, record_count, sent, source, topics, version,
};
use super::{Level, Need, Origin, Property, Traits};
use crate::capture::Message;
use crate::inspect::values::{Datum, Symbols, Type, Unit};
use crate::protocol::layout::{Marks, builtin};
use crate::protocol::schema::Direction::{self, Request, Response};
use crate::protocol::schema::Role;
use crate::query::expression::types::MILLISECOND;

const NUMBER: Type = Type::Integer(Unit::Plain, None);
const NANOSECONDS: Type = Type::Integer(Unit::Nanoseconds, None);
/// Nanoseconds that can be given without a unit, as a column of `export` has them.
const PLAIN_NANOSECONDS: Type = Type::Integer(Unit::Duration(1), None);

pub(super) fn all() -> Vec<Property> {
    [
        headers(),
        subjects(),
        exchanges(),
        sizes_and_times(),
        ends(),
        partitions(),
        errors(),
        batches(),
        records(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

fn headers() -> Vec<Property> {
    let api_key = coded("apiKey");
    vec![
        message(&["api", "api_name"], symbol("apiKey"), "name of the API", key),
        message(&["api_key", "request_api_key"], api_key, "key of the API", key),
        message(&["kafka.request_key"], api_key, "key of the API, only in requests", |one| {
            key(sent(one, Request)?)
        })
        .only(Request),
        message(&["kafka.response_key"], api_key, "key of the API, only in responses", |one| {
            key(sent(one, Response)?)
        })
        .only(Response),
        message(&["version", "api_version", "request_api_version"], NUMBER, "version of the API", version),
        message(&["kafka.request.version"], NUMBER, "version of the API, only in requests", |one| {
            version(sent(one, Request)?)
        })
        .only(Request),
        message(&["kafka.response.version"], NUMBER, "version of the API, only in responses", |one| {
            version(sent(one, Response)?)
        })
        .only(Response),
        Property::new(
            &["number", "message_number"],
            NUMBER,
            "number of the message, as in `list`",
            InInput(|row| Datum::integer(row.number?)),
        ),
        message(&["direction"], Type::Direction, "`request` or `response`", |one| {
            Some(Datum::text(one.direction.word()))
        }),
        message(&["request"], Type::Bool, "whether it is a request", |one| flag(one.direction == Request)),
        message(&["response"], Type::Bool, "whether it is a response", |one| flag(one.direction == Response)),
        message(&["correlation_id"], NUMBER, "correlation id", |one| {
            Datum::integer(one.heading.correlation_id?)
        }),
        message(&["client_id"], Type::String, "client id; a response has that of its request", |one| {
            one.client_id.map(Datum::text)
        })
        .or(&["client"]),
        message(&["malformed", "is_malformed"], Type::Bool, "whether it is malformed", |one| {
            flag(one.is_malformed())
        }),
        message(&["encrypted", "is_encrypted"], Type::Bool, "whether it was encrypted by TLS", |one| {
            flag(one.is_encrypted)
        }),
        Property::new(&["kafka.required_acks"], NUMBER, "the field `acks`", Getter::Field("acks")),
    ]
}

/// What a message is about.
fn subjects() -> Vec<Property> {
    vec![
        Property::new(
            &["topic", "topics.name", "kafka.topic_name"],
            Type::Topic,
            "topics that the message or its request names, also by their ids",
            Several(Level::Partition, topics),
        )
        .or(&["topic_name"])
        .needs(Need::Request)
        .marked(Marks::TOPIC | Marks::TOPIC_ID),
        Property::new(
            &["partition", "topics.partitions.index", "kafka.partition_id"],
            NUMBER,
            "numbers of all partitions that it names, also in the assignments of groups",
            Several(Level::Partition, partition_numbers),
        )
        .marked(Marks::PARTITION | Marks::LISTED_PARTITION),
        Property::new(
            &["group", "kafka.consumer_group"],
            Type::String,
            "groups that the message or its request names",
            Several(Level::Message, groups),
        )
        .or(&["group_id"])
        .needs(Need::Request)
        .marked(Marks::GROUP),
        Property::new(
            &["first_group"],
            Type::String,
            "first group that the message names",
            InInput(first_group),
        )
        .needs(Need::Request),
        Property::new(
            &["own_group"],
            Type::String,
            "group of a row, or else `first_group`",
            InInput(own_group),
        )
        .needs(Need::Request)
        .marked(Marks::GROUP),
        Property::new(
            &["error", "kafka.error_code"],
            symbol("error"),
            "error codes at any depth; alone, whether any is not 0",
            Several(Level::Partition, error_codes),
        )
        .of(Origin::ErrorCodes)
        .or(&["error_code"])
        .with(Traits::FIELD_AT_SEVERAL_LEVELS)
        .none_if_zero(),
        message(&["first_error"], symbol("error"), "first error code that is not 0", first_error)
            .of(Origin::ErrorCodes)
            .none_if_zero(),
        message(&["first_error_code"], coded("error"), "number of the first error", first_error)
            .of(Origin::ErrorCodes),
        Property::new(
            &["about"],
            Type::String,
            "the last column of `list`; its wording can change",
            Getter::About,
        ),
        Property::new(&["text"], Type::String, "every value, as for `--grep`", Getter::Text),
    ]
}

fn exchanges() -> Vec<Property> {
    vec![
        message(
            &["unanswered"],
            Type::Bool,
            "whether the response to a request is due, but is not in the input",
            is_unanswered,
        )
        .needs(Need::Response)
        .only(Request),
        message(&["unanswered_reason"], Type::String, "why the response is missing", |one| {
            Some(Datum::text(one.other_half?.unanswered()?.text()))
        })
        .needs(Need::Response)
        .only(Request),
        message(
            &["is_answered"],
            Type::Bool,
            "whether a request expects a response; false with `acks=0`",
            |one| flag(sent(one, Request)?.heading.answered),
        )
        .only(Request),
        message(&["request_number", "answers"], NUMBER, "number of a response's request", |one| {
            Datum::integer(one.response_to?)
        })
        .only(Response),
        message(
            &["latency"],
            NANOSECONDS,
            "time between the last bytes of a request and its response",
            latency,
        )
        .quantity()
        .only(Response),
        message(&["latency_ns", "latency_nanoseconds"], PLAIN_NANOSECONDS, "latency in nanoseconds", latency)
            .quantity()
            .only(Response),
        message(
            &["first_byte_ns"],
            PLAIN_NANOSECONDS,
            "nanoseconds until the first byte of the response",
            |one| Datum::integer(one.latency?.first),
        )
        .quantity()
        .only(Response),
    ]
}

fn sizes_and_times() -> Vec<Property> {
    vec![
        message(&["size"], NUMBER, "size with the size field", |one| Datum::integer(one.size))
            .quantity()
            .with(Traits::MESSAGE_SIZE),
        message(&["size_field", "kafka.len"], NUMBER, "size without the size field", |one| {
            Datum::integer(one.size.checked_sub(if one.frame.sized { 4 } else { 0 })?)
        })
        .quantity(),
        message(&["missing_bytes"], NUMBER, "number of bytes that were not captured", |one| {
            Datum::integer(one.missing)
        })
        .quantity(),
        message(&["records"], NUMBER, "number of records; none if all were cut off", record_count)
            .of(Origin::Records)
            .quantity(),
        message(&["record_bytes"], NUMBER, "size of the record batches", |one| {
            Datum::integer(one.summary.record_bytes)
        })
        .of(Origin::Records)
        .quantity(),
        message(
            &["time", "frame.time", "frame.time_epoch"],
            Type::Integer(Unit::CaptureTime, None),
            "time of the first byte",
            |one| Datum::integer(one.first.time?.0),
        ),
        Property::new(
            &["elapsed"],
            NANOSECONDS,
            "time since the first message",
            InInput(|row| Datum::integer(row.message?.first.time?.0.saturating_sub(row.origin?))),
        ),
        Property::new(
            &["packet", "frame.number"],
            NUMBER,
            "[numbers of all packets](../asking.md#use-kdissect-with-wireshark) with its bytes",
            Several(Level::Message, packets),
        )
        .differing(),
        message(&["first_packet"], NUMBER, "number of its first packet", |one| {
            Datum::integer(captured(one)?.first.number)
        }),
        message(&["last_packet"], NUMBER, "number of its last packet", |one| {
            Datum::integer(captured(one)?.last.number)
        }),
    ]
}

fn ends() -> Vec<Property> {
    vec![
        message(&["connection"], NUMBER, "number of the connection", |one| Datum::integer(one.connection)),
        Property::new(&["address", "ip.addr", "ipv6.addr"], Type::Address, "addresses of both ends", {
            Several(Level::Message, |row, accept| both_ends(row).any(|end| accept(Datum::Endpoint(end))))
        })
        .or(&["host"])
        .with(Traits::FIELD_MOSTLY_NESTED)
        .differing(),
        Property::new(&["tcp_port", "tcp.port"], NUMBER, "ports of both ends", {
            Several(Level::Message, |row, accept| {
                both_ends(row).any(|end| accept(Datum::Integer(end.port().into())))
            })
        })
        .or(&["port"])
        .differing(),
        message(&["client_address", "client_ip"], Type::Address, "address of the client", |one| {
            client(one).map(Datum::Endpoint)
        }),
        message(&["client_port"], NUMBER, "port of the client", |one| port(client(one))),
        message(&["broker_address", "broker_ip"], Type::Address, "address of the broker", |one| {
            broker(one).map(Datum::Endpoint)
        }),
        message(&["broker_port"], NUMBER, "port of the broker", |one| port(broker(one))),
        message(&["broker"], Type::Endpoint, "address and port of the broker", |one| {
            broker(one).map(Datum::Endpoint)
        }),
        message(&["source_address", "ip.src", "ipv6.src"], Type::Address, "address of the sender", |one| {
            source(one).map(Datum::Endpoint)
        }),
        message(&["source_port", "tcp.srcport"], NUMBER, "port of the sender", |one| port(source(one))),
        message(&["from"], Type::Endpoint, "address and port of the sender", |one| {
            source(one).map(Datum::Endpoint)
        }),
        message(
            &["destination_address", "ip.dst", "ipv6.dst"],
            Type::Address,
            "address of the receiver",
            |one| destination(one).map(Datum::Endpoint),
        ),
        message(&["destination_port", "tcp.dstport"], NUMBER, "port of the receiver", |one| {
            port(destination(one))
        }),
        message(&["to"], Type::Endpoint, "address and port of the receiver", |one| {
            destination(one).map(Datum::Endpoint)
        }),
    ]
}

fn partitions() -> Vec<Property> {
    let figure = |names, about, get| {
        Property::new(names, NUMBER, about, Partition(get)).with(Traits::PARTITION_FIGURE)
    };
    vec![
        Property::new(&["partition.topic"], Type::Topic, "topic of a partition", Partition(own_topic)),
        Property::new(&["partition.index"], NUMBER, "number of a partition", Partition(own_partition)),
        Property::new(
            &["partition.error"],
            symbol("error"),
            "error of a partition",
            Partition(partition_error),
        )
        .of(Origin::ErrorCodes)
        .none_if_zero(),
        Property::new(
            &["partition.error_code"],
            coded("error"),
            "error of a partition, as a number",
            Partition(partition_error),
        )
        .of(Origin::ErrorCodes),
        Property::new(
            &["partition.effective_error"],
            symbol("error"),
            "its error, or else that of its topic or of the whole message",
            Partition(effective_error),
        )
        .of(Origin::ErrorCodes)
        .none_if_zero(),
        figure(&["partition.offset"], "offset to fetch, committed offset, or first appended offset", |at| {
            Datum::integer(at.partition().offset?)
        })
        .of(Origin::Field(Role::Offset)),
        figure(&["partition.high_watermark"], "offset up to which it is replicated", |at| {
            Datum::integer(at.partition().high_watermark?)
        })
        .of(Origin::Field(Role::HighWatermark))
        .or(&["high_watermark"]),
        figure(&["partition.last_stable_offset"], "offset up to which all transactions are complete", |at| {
            Datum::integer(at.partition().last_stable_offset?)
        })
        .of(Origin::Field(Role::LastStableOffset))
        .or(&["last_stable_offset"]),
        figure(&["partition.log_start_offset"], "its first offset", |at| {
            Datum::integer(at.partition().log_start_offset?)
        })
        .of(Origin::Field(Role::LogStartOffset))
        .or(&["log_start_offset"]),
        figure(&["partition.first_record_offset"], "offset of its first batch in a response", |at| {
            Datum::integer(at.partition().first_offset?)
        })
        .or(&["first_record_offset"]),
        figure(
            &["partition.position"],
            "`partition.offset`, or else `partition.first_record_offset`",
            |at| Datum::integer(at.partition().offset.or(at.partition().first_offset)?),
        )
        .of(Origin::Offsets),
        figure(&["partition.batches"], "number of its batches", |at| {
            Datum::integer(at.partition().counted()?.count)
        })
        .of(Origin::Records)
        .or(&["batches"])
        .quantity(),
        figure(&["partition.records"], "number of its records", |at| {
            Datum::integer(at.partition().counted().filter(|batches| batches.uncounted == 0)?.records)
        })
        .of(Origin::Records)
        .quantity(),
        figure(&["partition.record_bytes"], "size of its batches", |at| {
            Datum::integer(at.partition().batches?.bytes)
        })
        .of(Origin::Records)
        .quantity()
        .with(Traits::ROW_SIZE),
    ]
}

fn errors() -> Vec<Property> {
    vec![
        Property::new(&["error.name"], symbol("error"), "an error code other than 0", Error(own_error))
            .none_if_zero(),
        Property::new(&["error.code"], coded("error"), "number of an error", Error(own_error)),
        Property::new(&["error.message"], Type::String, "message that the broker sent with it", {
            Error(|at| at.error_message().map(Datum::Bytes))
        })
        .or(&["error_message"]),
        Property::new(
            &["error.path"],
            Type::String,
            "path of its field",
            Error(|at| at.error_path().map(Datum::text)),
        )
        .or(&["path"]),
        Property::new(&["error.topic"], Type::Topic, "topic that it applies to", {
            Error(|at| at.error_code().and(own_topic(at)))
        }),
        Property::new(&["error.partition"], NUMBER, "partition that it applies to", {
            Error(|at| at.error_code().and(own_partition(at)))
        }),
    ]
}

fn batches() -> Vec<Property> {
    let bit = |field: u16| Type::of_bits(&builtin::fields()[usize::from(field)]);
    vec![
        Property::new(&["batch.compression"], symbol("compression"), "codec of a batch", {
            Batch(|batch| Datum::integer(batch.compression?))
        })
        .or(&["compression"]),
        Property::new(&["batch.producer_id"], NUMBER, "its producer; -1 for none", {
            Batch(|batch| Datum::integer(batch.producer_id?))
        })
        .or(&["producer_id"]),
        Property::new(&["batch.producer_epoch"], NUMBER, "epoch of that producer", {
            Batch(|batch| Datum::integer(batch.producer_epoch?))
        })
        .or(&["producer_epoch"]),
        Property::new(
            &["batch.is_transactional"],
            bit(builtin::IS_TRANSACTIONAL),
            "whether it is in a transaction",
            Batch(|batch| flag(batch.is_transactional?)),
        )
        .or(&["is_transactional"]),
        Property::new(&["batch.is_control"], bit(builtin::IS_CONTROL), "whether it has control records", {
            Batch(|batch| flag(batch.is_control?))
        })
        .or(&["is_control"]),
        Property::new(
            &["batch.is_append_time"],
            bit(builtin::TIMESTAMP_TYPE),
            "whether the broker set its timestamps",
            Batch(|batch| flag(batch.is_append_time?)),
        )
        .or(&["is_append_time"]),
        Property::new(
            &["batch.is_aborted"],
            Type::Bool,
            "whether it was [aborted](columns.md#aborted-records)",
            Batch(|batch| flag(batch.is_aborted()?)),
        )
        .or(&["is_aborted"]),
    ]
}

fn records() -> Vec<Property> {
    let number = |names, about, get| Property::new(names, NUMBER, about, Record(get));
    let date = Type::Integer(Unit::Date(MILLISECOND), None);
    vec![
        Property::new(
            &["record.key", "kafka.message_key"],
            Type::Bytes,
            "key of a record",
            Content(builtin::KEY),
        )
        .or(&["key"]),
        Property::new(
            &["record.value", "kafka.message_value"],
            Type::Bytes,
            "its value",
            Content(builtin::VALUE),
        )
        .or(&["value"]),
        Property::new(
            &["record.key_json"],
            Type::Bytes,
            "its key as JSON, in a table with schemas",
            Json(builtin::KEY),
        )
        .or(&["key_json"]),
        Property::new(&["record.value_json"], Type::Bytes, "the same for its value", Json(builtin::VALUE))
            .or(&["value_json"]),
        number(&["record.key_size"], "size of its key", |record| record.size(builtin::KEY))
            .or(&["key_size"])
            .quantity(),
        number(&["record.value_size"], "size of its value", |record| record.size(builtin::VALUE))
            .or(&["value_size"])
            .with(Traits::ROW_SIZE)
            .quantity(),
        Property::new(&["record.headers", "record.header"], Type::Bytes, "its headers", Getter::Headers)
            .or(&["headers"]),
        number(&["record.offset"], "its offset; none in a request", |record| {
            Datum::integer(record.offset()?)
        })
        .or(&["offset", "log_offset"]),
        Property::new(&["record.timestamp"], date, "its timestamp", {
            Record(|record| Datum::integer(record.decoded.timestamp()?))
        })
        .or(&["timestamp"]),
        number(&["record.sequence"], "its sequence number; -1 for none", |record| {
            Datum::integer(record.sequence()?)
        })
        .or(&["sequence"]),
        Property::new(
            &["record.control_type"],
            Type::String,
            "its type if it is a control record, such as `commit`",
            Record(|record| record.control_type().map(Datum::text)),
        )
        .or(&["control_type"]),
        Property::new(
            &["record.is_refused"],
            Type::Bool,
            "whether it was [rejected](columns.md#rejected-records)",
            Record(|record| flag(record.batch.place.outcome.is_refused()?)),
        )
        .or(&["is_refused"])
        .needs(Need::TableOfRecords),
        Property::new(
            &["record.produce_error"],
            symbol("error"),
            "error of its Produce response",
            Record(produce_error),
        )
        .or(&["produce_error"])
        .none_if_zero()
        .needs(Need::TableOfRecords),
        Property::new(&["record.produce_error_code"], coded("error"), "its number", Record(produce_error))
            .or(&["produce_error_code"])
            .needs(Need::TableOfRecords),
    ]
}

impl Property {
    fn or(self, unless_field: &'static [&'static str]) -> Property {
        Property { unless_field, ..self }
    }

    fn quantity(self) -> Property {
        Property { is_quantity: true, ..self }
    }

    fn only(self, direction: Direction) -> Property {
        Property { only: Some(direction), ..self }
    }

    fn of(self, origin: Origin) -> Property {
        Property { origin, ..self }
    }

    fn none_if_zero(self) -> Property {
        Property { zero_is_none: true, ..self }
    }

    fn differing(self) -> Property {
        Property { has_differing_values: true, ..self }
    }

    fn needs(self, needs: Need) -> Property {
        Property { needs, ..self }
    }

    fn with(self, traits: Traits) -> Property {
        Property { traits: self.traits | traits, ..self }
    }

    fn marked(self, marks: Marks) -> Property {
        Property { marks, ..self }
    }
}

/// A property of which a message has at most one value.
fn message(
    names: &'static [&'static str],
    value_type: Type,
    about: &'static str,
    get: for<'r> fn(&'r Message<'r>) -> Option<Datum<'r>>,
) -> Property {
    Property::new(names, value_type, about, Getter::Message(get))
}

/// An integer that is shown as the name that it has in a meaning.
fn symbol(meaning: &str) -> Type {
    Type::Symbol(Symbols::named(meaning))
}

/// An integer that can be compared with those names.
fn coded(meaning: &str) -> Type {
    Type::Integer(Unit::Plain, Some(Symbols::named(meaning)))
}
