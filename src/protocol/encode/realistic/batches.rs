//! The content of records fields in realistic samples.

use serde::Deserialize;
use serde_json::Value as Json;

use super::Maker;
use super::values::Values;
use crate::protocol::encode::record_values::{
    Batch, Header, Message, MessageValue, Record, Records, RecordsEntry,
};
use crate::protocol::encode::records::encode;

/// The value of a records field in `values.json`.
#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields)]
pub(super) struct RecordsValue {
    /// The format: 0 and 1 for messages, 2 for a batch.
    magic: u8,
    /// Whether a producer sends them, so that they have no offset yet.
    #[serde(default)]
    sent: bool,
    /// Records of the metadata log, by the names of their definitions, instead of those of a topic.
    #[serde(default)]
    metadata: Vec<String>,
}

/// The time between two records in milliseconds.
const INTERVAL: i64 = 15;

/// Returns the encoded entries of a records field.
pub(super) fn records(maker: &mut Maker<'_>, value: &RecordsValue) -> Vec<u8> {
    let batch = &Values::get().batch;
    let records = if value.metadata.is_empty() {
        let table = ["record"];
        let count = maker.world.count(&table);
        let header =
            |(key, value): (&String, _)| (maker.text(&key.as_str().into()).unwrap_or_default(), value);
        let headers: Vec<(Vec<u8>, &Json)> = batch.headers.iter().map(header).collect();
        (0..count)
            .map(|index| {
                maker.world.at(&table, index, |world| Record {
                    timestamp_delta: index as i64 * INTERVAL,
                    offset_delta: index as i32,
                    key: world.text(&batch.key),
                    value: world.text(&batch.value),
                    headers: headers
                        .iter()
                        .map(|(key, value)| Header { key: key.clone(), value: world.text(value) })
                        .collect(),
                    ..Record::default()
                })
            })
            .collect()
    } else {
        metadata_records(maker, &value.metadata)
    };
    let integer = |value: &Json| maker.world.integer(value);
    let base_offset = if value.sent { 0 } else { integer(&batch.base_offset) };
    let timestamp = integer(&batch.timestamp);
    let entries = if value.magic == 2 {
        // An idempotent producer writes to topics. The metadata log has no producers.
        let has_producer = value.metadata.is_empty();
        let of_producer = |value: &Json| if has_producer { integer(value) } else { -1 };
        vec![RecordsEntry::Batch(Batch {
            base_offset: if value.metadata.is_empty() { base_offset } else { 0 },
            partition_leader_epoch: if value.sent { -1 } else { integer(&batch.leader_epoch) as i32 },
            crc: None,
            attributes: 0,
            last_offset_delta: records.len() as i32 - 1,
            base_timestamp: timestamp,
            max_timestamp: timestamp + records.last().map_or(0, |last| last.timestamp_delta),
            producer_id: of_producer(&batch.producer_id),
            producer_epoch: of_producer(&batch.producer_epoch) as i16,
            base_sequence: of_producer(&batch.base_sequence) as i32,
            record_count: None,
            records: Records::Values(records),
        })]
    } else {
        let message = |record: Record| {
            RecordsEntry::Message(Message {
                offset: base_offset + i64::from(record.offset_delta),
                crc: None,
                attributes: 0,
                timestamp: (value.magic == 1).then_some(timestamp + record.timestamp_delta),
                key: record.key,
                value: MessageValue::Bytes(record.value),
            })
        };
        records.into_iter().map(message).collect()
    };
    let mut bytes = Vec::new();
    // Encoding fails only for records of more than 2 GiB.
    entries.iter().for_each(|entry| encode(entry, &mut bytes).unwrap_or_default());
    bytes
}

/// The version of the three numbers before a record of the metadata log.
const FRAME_VERSION: u8 = 1;

fn metadata_records(maker: &mut Maker<'_>, names: &[String]) -> Vec<Record> {
    let mut records = Vec::new();
    for name in names {
        let Some((layout, bytes)) = maker.newest(name) else { continue };
        // Types and versions are varints; those of the records used here take one byte.
        let mut value = vec![FRAME_VERSION, layout.api_key.unwrap_or(0) as u8, layout.version as u8];
        value.extend(bytes);
        records.push(Record { offset_delta: records.len() as i32, value: Some(value), ..Record::default() });
    }
    records
}
