//! Records with secrets, from the metadata log and from Connect's topic, in log files and in messages.

use kdissect::capture::TopicNames;
use kdissect::input::log::{LogFile, LogFileKind, Segment};
use kdissect::inspect::diagnostics::malformed_texts;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::encode::message::encode;
use kdissect::protocol::encode::record_values::{Batch, Message, MessageValue, Record, RecordsEntry};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::layout::compile::compile;
use kdissect::protocol::schema::{Direction, Topic};
use kdissect::protocol::tree::Tree;
use kdissect::query::expression::Query;
use kdissect::render::log::json::write_segment_part;
use kdissect::render::log::text::{HEADING, LogWriter};
use kdissect::render::message::nodes::write_nodes;
use kdissect::render::{Docs, Options, RecordsDepth, Theme, View};

use super::common::batches;

use super::plant::{Planter, is_holder, secret};

/// Records of a topic, and their secrets.
pub struct Planted {
    pub topic: &'static str,
    pub records: Vec<(Option<Vec<u8>>, Vec<u8>)>,
    pub secrets: Vec<String>,
    pub shown: Vec<String>,
}

/// Returns records of the metadata log: each version of each type that can contain a secret.
pub fn metadata(catalogue: &Catalogue) -> Planted {
    let topic = "__cluster_metadata";
    let mut planted = Planted { topic, records: Vec::new(), secrets: Vec::new(), shown: Vec::new() };
    for definition in catalogue.definitions().iter().filter(|definition| is_holder(&definition.name)) {
        if definition.api_key.is_none() || !definition.name.ends_with("Record") {
            continue;
        }
        for version in definition.valid_versions.iter() {
            let layout = compile(definition.message(), version).unwrap();
            let mut planter = Planter::new(&layout, false);
            let values = planter.message();
            // Version of the frame, type, version; all of them are below 128.
            let mut value = vec![1, definition.api_key.unwrap() as u8, version as u8];
            encode(&layout, &values, &mut value).unwrap();
            planted.records.push((None, value));
            planted.secrets.append(&mut planter.secrets);
            planted.shown.append(&mut planter.shown);
        }
    }
    assert!(planted.records.len() >= 2);
    planted
}

/// Returns records of Connect's topic.
pub fn connect() -> Planted {
    let secrets: Vec<String> = (900..904).map(secret).collect();
    let record = |key: &str, value: String| (Some(key.as_bytes().to_vec()), value.into_bytes());
    let records = vec![
        record("connector-shown-a", r#"{"properties":{"topics":"orders-shown-b"}}"#.to_owned()),
        record("session-key", format!(r#"{{"key":"{}","algorithm":"HmacSHA256"}}"#, secrets[0])),
        record(
            "connector-shown-c",
            format!(r#"{{"properties":{{"tasks.max":"1","Database.Password":"{}"}}}}"#, secrets[1]),
        ),
        record("task-x-0", format!(r#"{{"properties":{{"basic.auth.user.info":"u:{}"}}}}"#, secrets[2])),
        record(
            "task-x-1",
            format!(r#"{{"properties":{{"connection.url":"jdbc:a://u:{}@h/d"}}}}"#, secrets[3]),
        ),
    ];
    let shown = ["connector-shown-a", "orders-shown-b", "connector-shown-c"].map(str::to_owned).to_vec();
    Planted { topic: "connect-configs", records, secrets, shown }
}

impl Planted {
    /// Returns the records in a batch, compressed with a codec; 0 for none.
    pub fn batch(&self, codec: i16) -> Vec<u8> {
        let record = |(offset, (key, value)): (usize, &(Option<Vec<u8>>, Vec<u8>))| Record {
            offset_delta: offset as i32,
            key: key.clone(),
            value: Some(value.clone()),
            ..Record::default()
        };
        let records = self.records.iter().enumerate().map(record).collect();
        let batch = RecordsEntry::Batch(Batch { attributes: codec, ..batches::batch(records) });
        let mut bytes = Vec::new();
        kdissect::protocol::encode::records::encode(&batch, &mut bytes).unwrap();
        bytes
    }

    /// Returns the records as messages of magic 1.
    pub fn messages(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for (offset, (key, value)) in self.records.iter().enumerate() {
            let message = RecordsEntry::Message(Message {
                offset: offset as i64,
                crc: None,
                attributes: 0,
                timestamp: Some(0),
                key: key.clone(),
                value: MessageValue::Bytes(Some(value.clone())),
            });
            kdissect::protocol::encode::records::encode(&message, &mut bytes).unwrap();
        }
        bytes
    }
}

/// Returns the output of all views of a segment. The topic may be unknown.
pub fn views(catalogue: &Catalogue, topic: Option<&str>, bytes: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    let query = Query::parse("record.offset == 2", super::common::catalogue()).unwrap();
    for (records, all_rows) in [
        (RecordsDepth::Full, false),
        (RecordsDepth::Full, true),
        (RecordsDepth::Batches, false),
        (RecordsDepth::Batches, true),
    ] {
        let options =
            Options { docs: Docs::None, full_values: true, all_rows, records, ..Options::default() };
        let (mut decoder, mut tree) = (Decoder::new(catalogue), Tree::new());
        decoder.limits.records = records == RecordsDepth::Full;
        decoder.topic = topic.and_then(|topic| Topic::named(topic.as_bytes()));
        let file = LogFile::unnamed(LogFileKind::Segment);
        let theme = Theme::plain();
        let mut writer = LogWriter::new(&options, &theme, all_rows, file.kind);
        let mut segment = Segment::new(bytes, None);
        while let Some(part) = segment.next_part(&mut decoder, &mut tree).unwrap() {
            let view = View::new(&tree, Frame::unsized_bytes(segment.bytes()), &HEADING, catalogue);
            writer.part(&mut out, part, view, None).unwrap();
            if records == RecordsDepth::Full {
                write_segment_part(&mut out, "", &file, part, view).unwrap();
            }
            out.extend(malformed_texts(&tree).concat().into_bytes());
            if records == RecordsDepth::Full {
                // The records that do not match are folded.
                let names = TopicNames::default();
                query.keep_shown_records(
                    super::common::rows::context(&names),
                    &mut tree,
                    segment.bytes(),
                    Direction::Response,
                );
                let view = View::new(&tree, Frame::unsized_bytes(segment.bytes()), &HEADING, catalogue);
                writer.part(&mut out, part, view, None).unwrap();
                write_segment_part(&mut out, "", &file, part, view).unwrap();
                write_nodes(&mut out, view).unwrap();
            }
        }
    }
    out
}
