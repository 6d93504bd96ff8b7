//! Encodes JSON, and decodes the result again. Some keys only repeat what the bytes of a record say, so an edit of
//! them would otherwise be lost.

use serde_json::{Map, Value as Json};

use super::write_json;
use crate::input::json_frame::{frame_from_json, stated_identity};
use crate::input::json_value::JsonError;
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::schema::Direction;
use crate::protocol::schema::spelling::bare;
use crate::protocol::tree::Tree;
use crate::render::printer::{Form, Printer};
use crate::render::{Options, Theme};

/// The keys of a record that are derived from another one, each with that key.
const DERIVED: [(&str, &str); 3] = [("decodedKey", "key"), ("decodedValue", "value"), ("controlType", "key")];

/// A message that was encoded from JSON.
pub struct EncodedFrame {
    /// Its bytes.
    pub bytes: Vec<u8>,
    /// Whether these have a secret, or are not known well enough to rule that out.
    pub may_have_secret: bool,
    /// A note for each derived key that cannot be compared with the bytes.
    pub notes: Vec<String>,
}

impl EncodedFrame {
    /// Converts a JSON object as [`frame_from_json`] does.
    ///
    /// # Errors
    /// Those of [`frame_from_json`], or if a derived key contradicts the bytes.
    pub fn new(decoder: &mut Decoder<'_>, json: &Json) -> Result<EncodedFrame, JsonError> {
        let bytes = frame_from_json(decoder, json)?;
        let mut encoded = EncodedFrame { bytes, may_have_secret: true, notes: Vec::new() };
        // A message of a capture is within another object.
        let message = if json.get("body").is_some() { json } else { json.get("message").unwrap_or(json) };
        let Json::Object(members) = message else { return Ok(encoded) };
        let Some((direction, api_key, version)) = stated_identity(decoder, members) else {
            return Ok(encoded);
        };
        let whole = whole_frame(decoder, members)?;
        let frame = Frame { bytes: whole.as_deref().unwrap_or(&encoded.bytes), sized: true };
        let mut tree = Tree::new();
        decoder.limits.shows_secrets = true;
        let heading = match direction {
            Direction::Request => decoder.request(frame, &mut tree),
            Direction::Response => decoder.response(frame, api_key, version, &mut tree),
        };
        let is_known = tree.is_sound() && !tree.has_next_section() && !tree.is_limited();
        encoded.may_have_secret = !is_known || !tree.secret_ranges(frame.bytes).is_empty();
        if has_derived(message) {
            let mut printer =
                Printer::new(decoder.catalogue(), Form::Json, Options::default(), Theme::plain());
            printer.show_secrets = true;
            let mut text = Vec::new();
            // Memory can be written to. Without a result, nothing is compared.
            _ = write_json(&mut text, printer.view(&tree, frame, &heading), &[]);
            let decoded = serde_json::from_slice(&text).unwrap_or_default();
            compare(message, &decoded, "", &mut encoded.notes)?;
        }
        Ok(encoded)
    }
}

/// The frame with its size field and header, if a message lacks either.
fn whole_frame(decoder: &mut Decoder<'_>, members: &Map<String, Json>) -> Result<Option<Vec<u8>>, JsonError> {
    if !members.contains_key("part") && members.get("size") != Some(&Json::Null) {
        return Ok(None);
    }
    let mut whole = members.clone();
    whole.retain(|key, _| key != "part" && key != "size");
    frame_from_json(decoder, &whole.into()).map(Some)
}

fn has_derived(json: &Json) -> bool {
    match json {
        Json::Array(elements) => elements.iter().any(has_derived),
        Json::Object(members) => {
            DERIVED.iter().any(|(key, _)| members.contains_key(*key)) || members.values().any(has_derived)
        }
        _ => false,
    }
}

/// Compares the derived keys below a path with those that the bytes give.
fn compare(stated: &Json, decoded: &Json, path: &str, notes: &mut Vec<String>) -> Result<(), JsonError> {
    for (index, element) in stated.as_array().into_iter().flatten().enumerate() {
        compare(element, &decoded[index], &format!("{path}[{index}]"), notes)?;
    }
    for (key, value) in stated.as_object().into_iter().flatten() {
        let path = if path.is_empty() { key.clone() } else { format!("{path}.{key}") };
        let Some((_, source)) = DERIVED.iter().find(|(derived, _)| derived == key) else {
            if has_derived(value) {
                let same = decoded.as_object().into_iter().flatten().find(|(own, _)| bare(own) == bare(key));
                compare(value, same.map_or(&Json::Null, |(_, own)| own), &path, notes)?;
            }
            continue;
        };
        if decoded[key].is_null() {
            let note = format!(
                "{key} is ignored, since it cannot be checked without a schema; only {source} is encoded"
            );
            if !notes.contains(&note) {
                notes.push(note);
            }
        } else if !agrees(value, &decoded[key]) {
            let reason = format!(
                "contradicts the bytes in \"{source}\", which are what is encoded; edit those, and remove this key"
            );
            return Err(JsonError::new(&path, reason));
        }
    }
    Ok(())
}

/// Whether all that is stated is true. The JSON of earlier releases can lack members.
fn agrees(stated: &Json, decoded: &Json) -> bool {
    match (stated, decoded) {
        (Json::Object(members), Json::Object(_)) => {
            members.iter().all(|(key, value)| agrees(value, &decoded[key]))
        }
        (Json::Array(stated), Json::Array(decoded)) => {
            stated.len() == decoded.len()
                && stated.iter().zip(decoded).all(|(stated, decoded)| agrees(stated, decoded))
        }
        _ => stated == decoded,
    }
}
