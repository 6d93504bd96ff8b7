//! kdissect dissects the Apache Kafka protocol: it shows the field, type, value, offset and doc of every byte
//! of a message.
//!
//! [`dissect`] decodes a frame to a [`Message`], which consists of [`Node`]s. [`Capture`] decodes the
//! messages of a packet capture. The command line program of the same name is built on this library.
//!
//! # Cookbook
//!
//! Decode a frame:
//!
//! ```
//! // A Heartbeat request: group "orders", generation 7, member "m-1".
//! let bytes = b"\0\0\0\x1d\0\x0c\0\0\0\0\0\x2a\0\x02me\0\x06orders\0\0\0\x07\0\x03m-1";
//! let message = kdissect::dissect(bytes)?;
//! assert!(!message.is_malformed());
//! assert_eq!((message.name(), message.api_version()), ("HeartbeatRequest", Some(0)));
//! assert_eq!((message.correlation_id(), message.client_id()), (Some(42), Some("me")));
//!
//! let generation = message.field("GenerationId").unwrap();
//! assert_eq!((generation.value(), generation.type_name()), (kdissect::Value::Int(7), "int32"));
//! assert_eq!(generation.range(), 24..28);
//! # Ok::<(), kdissect::Error>(())
//! ```
//!
//! Find out which field is malformed, and why:
//!
//! ```
//! // The length of the group is 16, but only 15 bytes are left.
//! let bytes = b"\0\0\0\x1d\0\x0c\0\0\0\0\0\x2a\0\x02me\0\x10orders\0\0\0\x07\0\x03m-1";
//! let message = kdissect::dissect(bytes)?;
//! assert!(message.is_malformed());
//! let diagnostic = message.diagnostics().next().unwrap();
//! assert_eq!(diagnostic.offset(), 16);
//! println!("{diagnostic}");
//! # Ok::<(), kdissect::Error>(())
//! ```
//!
//! Decode a response. It does not contain its API and version, so its request is decoded first:
//!
//! ```
//! let mut dissector = kdissect::Dissector::default();
//! dissector.dissect(&dissector.sample_request("Heartbeat", 0)?)?;
//! let response = dissector.dissect(&dissector.sample_response("Heartbeat", 0)?)?;
//! assert_eq!(response.name(), "HeartbeatResponse");
//! # Ok::<(), kdissect::Error>(())
//! ```
//!
//! Test an encoder. Give the API of a response, or faulty bytes can pass for another one. With
//! `default-features = false`, Cargo builds the library without the command line program.
//!
//! ```should_panic
//! // This response lacks the throttle time of version 1.
//! let bytes = b"\0\0\0\x06\0\0\0\x2a\0\0";
//! kdissect::Dissector::default().response(bytes, "Heartbeat", 1).unwrap().assert_valid();
//! ```
//!
//! List the messages of a capture with their latency:
//!
//! ```no_run
//! for message in kdissect::Capture::open("capture.pcapng")? {
//!     let message = message?;
//!     println!("{} -> {}: {} {:?}", message.from, message.to, message.message.name(), message.latency);
//! }
//! # Ok::<(), kdissect::Error>(())
//! ```
//!
//! Convert a message to JSON, change it, and encode it again:
//!
//! ```
//! let dissector = kdissect::Dissector::default();
//! let bytes = b"\0\0\0\x1d\0\x0c\0\0\0\0\0\x2a\0\x02me\0\x06orders\0\0\0\x07\0\x03m-1";
//! let changed = kdissect::dissect(bytes)?.to_json().replace("orders", "events");
//! let message = kdissect::dissect(&dissector.encode(&changed)?)?;
//! assert_eq!(message.field("GroupId").unwrap().value(), kdissect::Value::Text("events"));
//! # Ok::<(), kdissect::Error>(())
//! ```
//!
//! These have examples of their own:
//!
//! | Task | Start at |
//! |---|---|
//! | Let a test of an encoder print the mistake, or get the repaired bytes | [`Message::assert_valid`], [`Diagnosis`] |
//! | Read captures with an expression, key logs and limits | [`Reader`], [`Sink`] |
//! | Find out why messages are missing | [`Capture::notes`], [`Note`] |
//! | Decode the bytes of a connection in a proxy or a test | [`Connection`] |
//! | Read a log segment | [`LogSegment`] |
//! | Decode keys and values with their schemas | [`DefinitionsBuilder`] |
//! | Name the cause of an incident, or count traffic | [`Reader::check`], [`Reader::statistics`] |
//!
//! Modules that are not listed here are internal. They are public only for the command line program and the
//! tests, and can change in any release.

#![forbid(unsafe_code)]
#![cfg_attr(not(feature = "cli"), allow(dead_code, unused_imports, reason = "optional modules use them"))]
// Only the program prints.
#![cfg_attr(not(test), warn(clippy::print_stdout, clippy::print_stderr))]

#[doc(hidden)]
pub mod analysis;
#[doc(hidden)]
pub mod capture;
#[cfg(feature = "export")]
#[doc(hidden)]
pub mod data_set;
mod dissect;
#[doc(hidden)]
pub mod input;
#[doc(hidden)]
pub mod inspect;
#[doc(hidden)]
pub mod learn;
#[cfg(feature = "network")]
#[doc(hidden)]
pub mod network;
#[doc(hidden)]
pub mod protocol;
#[doc(hidden)]
pub mod query;
#[doc(hidden)]
pub mod render;
#[doc(hidden)]
pub mod support;

pub use dissect::{
    Capture, CapturedMessage, Children, Collector, Definitions, DefinitionsBuilder, Diagnosis, Diagnostic,
    Dissector, Edit, Error, Expression, LogBatch, LogSegment, Message, Messages, Node, Result, Suggestion,
    Value, dissect, to_html, to_html_with_findings,
};
#[doc(inline)]
pub use {
    capture::file::CaptureError,
    capture::reader::CaptureInput,
    capture::{Message as MessageRef, Note, Sink, TopicNames},
    input::json_value::JsonError,
    protocol::encode::message::EncodeError,
    protocol::schema::{Direction, SchemaError},
    protocol::tree::Severity,
    query::reader::{Connection, Outcome, Reader},
    support::budget::Incomplete,
};

/// What [`Reader::check`] finds.
pub mod findings {
    #[doc(inline)]
    pub use crate::analysis::findings::{Evidence, Fact, Finding, Findings, Kind, Severity, Subject};
}

/// The tables of [`Reader::statistics`].
pub mod statistics {
    #[doc(inline)]
    pub use crate::analysis::{
        Api, ApiCounts, BrokerCounts, Client, ClientCounts, ClientEnd, ClientProfile, ClientRole,
        ClientSetting, Codecs, CommittedOffset, ConnectionCounts, ErrorCount, FailedConnection, GroupCounts,
        KeySpread, Lag, Latencies, Partition, PartitionCounts, ProducerCounts, Protocol, Rebalances,
        RecordCounts, ResponseLatencies, Row, Software, Statistics, Table, TableKind, TimeShares,
        TopicCounts, TransactionCounts, UsedVersions, Users,
    };
    #[doc(inline)]
    pub use crate::analysis::{
        ClientCertificate, ConnectionIdentity, FollowerCounts, LeaderCounts, Phase, Replica,
    };
    #[doc(inline)]
    pub use crate::analysis::{
        Delays, FlowCounts, LedgerCounts, OffsetRanges, Reading, RecordFlow, StartReason, Tally,
    };
}
