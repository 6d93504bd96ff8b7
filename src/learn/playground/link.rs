//! Links to the playground. All of a link is in its fragment, which browsers do not send to a server.
//!
//! ```text
//! #request&length=18&bytes=AAAADgBBAAAAAAAAAAAAAgEA
//! #response&api=12&version=0&length=10&bytes=AAAABgAAAAEAGw
//! #exercise=transaction-1
//! ```
//!
//! `bytes` is URL-safe base64. `length` comes before it, so that a link that was cut off is not taken for a frame
//! that was. `token=client` and `token=broker` are SASL tokens without a header, `enveloped=KEY.VERSION` is the
//! request in an envelope, and `unknown=frame` and `unknown=bytes` are unidentified bytes with and without a size field.
//! `hidden=44-56.60-64` has the ranges of the secrets, which were replaced. `hidden=none` says that there are none.
//! The secret fields of a valid frame are hidden in any case.

use std::collections::BTreeMap;
use std::ops::Range;
use std::str::FromStr;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Serialize;

use super::edit::reseal;
use super::secrets::{Byte, Mark, range_of};
use super::{Draft, Exercise, MAX_FRAME, Opened, Reading};
use crate::protocol::codec::record_batch::has_valid_checksum;
use crate::protocol::layout::Kind;
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;
use crate::support::ranges::merged;

/// What secrets become. It is valid base64 at any position.
const FILLER: u8 = b'A';
/// The maximum number of characters that an error quotes.
const QUOTED: usize = 40;
const KEYS: [&str; 11] = [
    "request",
    "response",
    "token",
    "unknown",
    "api",
    "version",
    "enveloped",
    "hidden",
    "length",
    "bytes",
    "exercise",
];

/// The link to a frame.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Link {
    /// The part after `#`.
    pub fragment: String,
    /// The number of secret bytes that were replaced.
    pub hidden: usize,
}

/// Makes the link to a draft that was decoded into `tree`.
pub fn to_draft(draft: &Draft, tree: &Tree) -> Link {
    let (bytes, hidden) = without_secrets(draft, tree);
    let mut fragment = match draft.reading {
        Reading::Request => "request".to_owned(),
        Reading::Response { api, version, enveloped } => {
            let enveloped = enveloped.map(|(api, version)| format!("&enveloped={api}.{version}"));
            format!("response&api={api}&version={version}{}", enveloped.unwrap_or_default())
        }
        Reading::Token { sender: Direction::Request } => "token=client".to_owned(),
        Reading::Token { sender: Direction::Response } => "token=broker".to_owned(),
        Reading::Unknown { sized: true } => "unknown=frame".to_owned(),
        Reading::Unknown { sized: false } => "unknown=bytes".to_owned(),
    };
    if hidden > 0 {
        let ranges = draft.secrets.iter().map(|range| format!("{}-{}", range.start, range.end));
        fragment += &format!("&hidden={}", Vec::from_iter(ranges).join("."));
    } else if Draft::new(bytes.clone(), draft.reading).is_ok_and(|fresh| !fresh.secrets.is_empty()) {
        // A mistake in a payload makes its bytes look like a secret.
        fragment += "&hidden=none";
    }
    fragment += &format!("&length={}&bytes={}", bytes.len(), URL_SAFE_NO_PAD.encode(&bytes));
    Link { fragment, hidden }
}

/// The fragment that opens an exercise.
pub fn to_exercise(exercise: &Exercise) -> String {
    format!("exercise={}", exercise.id)
}

/// Opens a link by the part after `#`.
///
/// # Errors
/// If it is not a link of the playground, is incomplete, or is too long.
pub fn open(fragment: &str) -> Result<Opened, String> {
    let parts = Parts::read(fragment)?;
    if let Some(id) = parts.0.get("exercise") {
        let exercise = Exercise::find(id).ok_or_else(|| format!("There is no exercise {}.", quoted(id)))?;
        return Ok(Opened { exercise: Some(exercise), ..Opened::new(exercise.start()?.clone()) });
    }
    let (reading, length): (_, usize) = (parts.reading()?, parts.number("length")?);
    if length > MAX_FRAME {
        return Err(format!("The link is too long: the playground takes frames of up to {MAX_FRAME} bytes."));
    }
    let text = parts.text("bytes")?;
    let expected = length.saturating_mul(4).div_ceil(3);
    if text.len() != expected {
        return Err(format!(
            "The link is damaged: {length} bytes take {expected} characters, but it has {}. Copy all of it again.",
            text.len()
        ));
    }
    let bytes = URL_SAFE_NO_PAD
        .decode(text)
        .map_err(|_| "The link is damaged: its bytes are not URL-safe base64.")?;
    let mut opened = Opened::new(Draft::new(bytes, reading)?);
    let hidden = parts.0.get("hidden").copied();
    match hidden {
        None | Some("") => {}
        Some("none") => opened.draft.secrets.clear(),
        Some(text) => opened.draft.secrets = hidden_ranges(text, length)?,
    }
    // A link of an earlier release can have a secret that it does not list.
    opened.draft = Draft::edited(opened.draft.marked(), reading)?;
    if hidden.is_some_and(|text| text != "none") {
        opened.notes.push(
            "The secrets of this frame were replaced with the letter A when its link was made.".to_owned(),
        );
    }
    Ok(opened)
}

/// The bytes of a draft with filler for its secrets, and the number of these.
fn without_secrets(draft: &Draft, tree: &Tree) -> (Vec<u8>, usize) {
    let marked = draft.marked();
    let mut bytes: Vec<u8> =
        marked.iter().map(|byte| if byte.is_secret() { FILLER } else { byte.value }).collect();
    // A short secret could be guessed from the checksum of its batch.
    for batch in tree.nodes.iter().filter(|node| node.is_in_frame() && node.kind() == Kind::Batch) {
        let range = range_of(batch);
        if Byte::mark_of(&marked[range.clone()]) != Mark::Shown
            && has_valid_checksum(&draft.bytes[range.clone()]).is_some()
        {
            reseal(&mut bytes[range]);
        }
    }
    (bytes, marked.iter().filter(|byte| byte.is_secret()).count())
}

/// Reads the value of `hidden` in the link to a frame of `length` bytes.
fn hidden_ranges(text: &str, length: usize) -> Result<Vec<Range<usize>>, String> {
    let mut ranges = Vec::new();
    for part in text.split('.') {
        let (start, end) = part.split_once('-').unwrap_or((part, ""));
        let range = number("hidden", start)?..number("hidden", end)?;
        if range.is_empty() || range.end > length {
            return Err(format!("The link is damaged: {} is not a range of its bytes.", quoted(part)));
        }
        ranges.push(range);
    }
    Ok(merged(ranges))
}

/// The parts of a fragment by name.
struct Parts<'f>(BTreeMap<&'f str, &'f str>);

impl<'f> Parts<'f> {
    fn read(fragment: &'f str) -> Result<Parts<'f>, String> {
        let mut parts = BTreeMap::new();
        for part in fragment.split('&') {
            let (key, value) = part.split_once('=').unwrap_or((part, ""));
            if !KEYS.contains(&key) {
                return Err(format!("This is not a link of the playground: {} is unknown.", quoted(key)));
            }
            if parts.insert(key, value).is_some() {
                return Err(format!("The link is damaged: it has \"{key}\" twice."));
            }
        }
        Ok(Parts(parts))
    }

    fn text(&self, key: &str) -> Result<&'f str, String> {
        self.0.get(key).copied().ok_or_else(|| format!("The link is incomplete: \"{key}\" is missing."))
    }

    fn number<T: FromStr>(&self, key: &str) -> Result<T, String> {
        number(key, self.text(key)?)
    }

    fn reading(&self) -> Result<Reading, String> {
        match ["request", "response", "token", "unknown"].map(|key| self.0.get(key).copied()) {
            [Some(""), None, None, None] => Ok(Reading::Request),
            [None, Some(""), None, None] => {
                let enveloped = self.0.get("enveloped").map(|text| {
                    let (api, version) = text.split_once('.').unwrap_or((text, ""));
                    Ok::<_, String>((number("enveloped", api)?, number("enveloped", version)?))
                });
                let (api, version) = (self.number("api")?, self.number("version")?);
                Ok(Reading::Response { api, version, enveloped: enveloped.transpose()? })
            }
            [None, None, Some("client"), None] => Ok(Reading::Token { sender: Direction::Request }),
            [None, None, Some("broker"), None] => Ok(Reading::Token { sender: Direction::Response }),
[None, None, None, Some("frame")] => Ok(Reading::Unknown { sized: true }),
[None, None, None, Some("bytes")] => Ok(Reading::Unknown { sized: false }),
            _ => {
                Err("The link is damaged: expected one of request, response, token=client, token=broker and unknown."
                    .to_owned())
            }
        }
    }
}

fn number<T: FromStr>(key: &str, text: &str) -> Result<T, String> {
    text.parse()
        .map_err(|_| format!("The link is damaged: expected a number for \"{key}\", found {}.", quoted(text)))
}

fn quoted(text: &str) -> String {
    format!("{:?}", text.chars().take(QUOTED).collect::<String>())
}
