//! Converts records fields in the JSON format of [`render::json`](crate::render::message::json) to bytes.

mod stated;

use serde_json::Value as Json;

use super::json_object::{Object, Path};
use super::json_value::{JsonError, base64};
use crate::protocol::compression::{Codec, Compression};
use crate::protocol::encode::record_values::{
    Batch, Message, MessageValue, Records, RecordsEntry, TIMESTAMP_TYPES, known_bits,
};
use crate::protocol::encode::records::encode;
use crate::protocol::layout::builtin;

const BATCH: &[&str] = &[
    "baseOffset",
    "partitionLeaderEpoch",
    "magic",
    "crc",
    "attributes",
    "lastOffsetDelta",
    "baseTimestamp",
    "maxTimestamp",
    "producerId",
    "producerEpoch",
    "baseSequence",
    "recordCount",
    "records",
    "compressed",
];
const MESSAGE: &[&str] = &[
    "offset",
    "relativeOffset",
    "crc",
    "magic",
    "attributes",
    "timestamp",
    "key",
    "value",
    "messages",
    "compressed",
];
const BATCH_ATTRIBUTES: &[&str] =
    &["compression", "timestampType", "isTransactional", "isControl", "hasDeleteHorizon", "otherBits"];
const MESSAGE_ATTRIBUTES: &[&str] = &["compression", "timestampType", "otherBits"];
/// Converts a records field to bytes: an array of batches, messages, and bytes in base64, or the whole field
/// in base64. `path` is the path of the field for errors. Also returns whether any records were compressed again.
///
/// # Errors
/// If a value is invalid or contradicts another one.
pub fn records_from_json(json: &Json, path: &str) -> Result<(Vec<u8>, bool), JsonError> {
    let path = Path::Root(path);
    if json.is_string() {
        let bytes = base64(json).ok_or_else(|| path.expected("records in base64", json))?;
        return Ok((bytes, false));
    }
    let Json::Array(list) = json else {
        return Err(path.expected("an array of batches, or records in base64", json));
    };
    let (mut out, mut compressed) = (Vec::new(), false);
    for (index, json) in list.iter().enumerate() {
        let path = Path::Element(&path, index);
        let entry = entry(path, json)?;
        encode(&entry, &mut out).map_err(|error| path.error(error.to_string()))?;
        compressed |= entry.will_compress();
    }
    Ok((out, compressed))
}

/// Converts an entry of a records field: a batch, a message, or bytes in base64. `path` is the path of the
/// entry for errors.
///
/// # Errors
/// As [`records_from_json`].
pub fn entry_from_json(json: &Json, path: &str) -> Result<RecordsEntry, JsonError> {
    entry(Path::Root(path), json)
}

fn entry(path: Path<'_>, json: &Json) -> Result<RecordsEntry, JsonError> {
    if let Json::String(_) = json {
        return base64(json)
            .map(RecordsEntry::Bytes)
            .ok_or_else(|| path.expected("an entry in base64", json));
    }
    let object = Object::new(path, json, "a batch, a message, or its bytes in base64")?;
    match object.int::<i8>("magic", "int8")? {
        Some(magic @ (0 | 1)) => message(&object, magic as u8).map(RecordsEntry::Message),
        Some(2) | None => batch(&object).map(RecordsEntry::Batch),
        Some(magic) => Err(object.error("magic", format!("unknown magic {magic}, expected 0, 1 or 2"))),
    }
}

/// Converts an entry of a compressed message set. Readers do not decompress a compressed message within the
/// set, so its bytes are in `compressed` and are copied.
fn entry_of_set(path: Path<'_>, json: &Json) -> Result<RecordsEntry, JsonError> {
    let entry = entry(path, json)?;
    if entry.will_compress() {
        return Err(path.error("an entry of a compressed message set cannot be compressed itself"));
    }
    Ok(entry)
}

/// The attributes of a batch or message.
fn attributes(object: &Object<'_>, magic: u8) -> Result<u16, JsonError> {
    let Some((path, json)) = object.member("attributes") else { return Ok(0) };
    let object = Object::new(path, json, "an object")?;
    object.only(if magic == 2 { BATCH_ATTRIBUTES } else { MESSAGE_ATTRIBUTES })?;
    let mut bits = match object.get("compression") {
        None => 0,
        Some(Json::String(name)) if name == "none" => 0,
        Some(json @ Json::String(name)) => {
            let codec = Codec::ALL.into_iter().find(|codec| codec.name() == name);
            let expected = "none, gzip, snappy, lz4, zstd, or the number of a codec";
            codec.ok_or_else(|| object.expected("compression", expected, json))?.number().into()
        }
        Some(_) => object.int_within("compression", "a codec or its number", 0..=7)?.unwrap_or(0) as u16,
    };
    if let Some(json) = object.get("timestampType") {
        let number = TIMESTAMP_TYPES.iter().position(|name| json.as_str() == Some(name));
        let expected = format!("one of {}", TIMESTAMP_TYPES.join(", "));
        let number = number.ok_or_else(|| object.expected("timestampType", expected, json))?;
        if magic == 0 && number > 0 {
            return Err(object.error("timestampType", "magic 0 has no timestamps"));
        }
        if number > 0 {
            bits |= builtin::mask_of(builtin::TIMESTAMP_TYPE);
        }
    }
    for field in [builtin::IS_TRANSACTIONAL, builtin::IS_CONTROL, builtin::HAS_DELETE_HORIZON] {
        if object.bool(&builtin::fields()[usize::from(field)].name)? {
            bits |= builtin::mask_of(field);
        }
    }
    let most = if magic == 2 { 0xffff } else { 0xff };
    let others = object.int_within("otherBits", "bits as a number", 0..=most)?.unwrap_or(0) as u16;
    if others & known_bits(magic) != 0 {
        let reason = format!("the bits {:#x} have their own keys", others & known_bits(magic));
        return Err(object.error("otherBits", reason));
    }
    Ok(bits | others)
}

fn batch(object: &Object<'_>) -> Result<Batch, JsonError> {
    object.only(BATCH)?;
    let attributes = attributes(object, 2)? as i16;
    let mut batch = Batch {
        base_offset: 0,
        partition_leader_epoch: object.int("partitionLeaderEpoch", "int32")?.unwrap_or(-1),
        crc: object.int("crc", "uint32")?,
        attributes,
        last_offset_delta: 0,
        base_timestamp: -1,
        max_timestamp: -1,
        producer_id: object.int("producerId", "int64")?.unwrap_or(-1),
        producer_epoch: object.int("producerEpoch", "int16")?.unwrap_or(-1),
        base_sequence: object.int("baseSequence", "int32")?.unwrap_or(-1),
        record_count: object.int("recordCount", "int32")?,
        records: Records::Values(Vec::new()),
    };
    let records = if let Some((path, json)) = object.member("compressed") {
        check_compressed(object, attributes, "records")?;
        if batch.record_count.is_none() {
            return Err(object.error("recordCount", "missing; required with compressed records"));
        }
        let bytes = base64(json).ok_or_else(|| path.expected("bytes in base64", json))?;
        batch.records = Records::Compressed(bytes);
        Vec::new()
    } else {
        check_codec(object, attributes)?;
        object.list("records")?
    };
    stated::records(object, &mut batch, &records)?;
    Ok(batch)
}

/// Rejects values if the codec is not known.
fn check_codec(object: &Object<'_>, attributes: i16) -> Result<(), JsonError> {
    match Compression::of(attributes) {
        Compression::Unknown(number) => {
            let reason = format!("unknown codec {number}; give the compressed bytes in \"compressed\"");
            Err(object.error("attributes.compression", reason))
        }
        _ => Ok(()),
    }
}

/// Rejects compressed bytes if the attributes have no codec, or if the values are given under `other` as
/// well.
fn check_compressed(object: &Object<'_>, attributes: i16, other: &str) -> Result<(), JsonError> {
    if Compression::of(attributes) == Compression::None {
        return Err(object.error("compressed", "the attributes specify no compression"));
    }
    match object.get(other) {
        Some(_) => Err(object.error("compressed", format!("cannot be combined with {other}"))),
        None => Ok(()),
    }
}

fn message(object: &Object<'_>, magic: u8) -> Result<Message, JsonError> {
    object.only(MESSAGE)?;
    let attributes = attributes(object, magic)?;
    let timestamp = object.int("timestamp", "int64")?;
    if magic == 0 && timestamp.is_some() {
        return Err(object.error("timestamp", "magic 0 has no timestamps"));
    }
    let is_compressed = Compression::of(attributes as i16) != Compression::None;
    let value = if let Some((path, json)) = object.member("compressed") {
        check_compressed(object, attributes as i16, "messages")?;
        MessageValue::Bytes(Some(base64(json).ok_or_else(|| path.expected("bytes in base64", json))?))
    } else if object.get("messages").is_some() {
        if !is_compressed {
            let reason =
                "only compressed messages can contain messages, but the attributes specify no compression";
            return Err(object.error("messages", reason));
        }
        check_codec(object, attributes as i16)?;
        let messages = object.list("messages")?;
        MessageValue::Set(
            messages.into_iter().map(|(path, json)| entry_of_set(path, json)).collect::<Result<_, _>>()?,
        )
    } else {
        MessageValue::Bytes(object.text("value")?)
    };
    if is_compressed && object.get("value").is_some() {
        return Err(object
            .error("value", "expected \"messages\" or \"compressed\" instead, for a compressed message"));
    }
    Ok(Message {
        offset: object.int("relativeOffset", "int64")?.or(object.int("offset", "int64")?).unwrap_or(0),
        crc: object.int("crc", "uint32")?,
        attributes: attributes as u8 as i8,
        timestamp: (magic == 1).then_some(timestamp.unwrap_or(-1)),
        key: object.text("key")?,
        value,
    })
}
