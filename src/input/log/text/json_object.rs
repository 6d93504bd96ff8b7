//! `quorum-state` and `.kafka_cleanshutdown`: a single JSON object. Each member is a leaf.

use super::{Leaf, Lines, Value};
use crate::support::text_file::outside_strings;

/// The name and the documentation of a member.
type Member = (&'static str, &'static str);

/// The members of `quorum-state` in versions 0 and 1.
pub(super) const QUORUM_STATE: [Member; 8] = [
    ("clusterId", "not used by Kafka; empty"),
    ("leaderId", "leader of leaderEpoch; -1 if none is known"),
    ("leaderEpoch", "highest epoch that the node has seen"),
    ("votedId", "node that got this node's vote in leaderEpoch; -1 for none"),
    ("votedDirectoryId", "metadata log folder of the node that got the vote; all zero for none"),
    ("appliedOffset", "not used by Kafka; 0"),
    ("currentVoters", "voters when the file was written"),
    ("data_version", "version of the file's format"),
];

/// The members of `.kafka_cleanshutdown`, which a broker writes at the end of a clean shutdown.
pub(super) const CLEAN_SHUTDOWN: [Member; 2] = [
    ("version", "version of the file's format"),
    ("brokerEpoch", "epoch of the broker when it stopped; a controller compares it (KIP-966)"),
];

pub(super) fn read(out: &mut Lines, bytes: &[u8], known: &[Member]) {
    let text = match serde_json::from_slice::<serde::de::IgnoredAny>(bytes) {
        Ok(_) => str::from_utf8(bytes).unwrap_or_default(),
        Err(error) => {
            let place = format!("line {}, column {}", error.line(), error.column());
            out.wrong(0, format!("invalid JSON at {place}"));
            return out.undecoded(0..bytes.len());
        }
    };
    let content = text.trim().strip_prefix('{').and_then(|rest| rest.strip_suffix('}'));
    let Some(content) = content else {
        out.wrong(0, "expected a JSON object");
        return out.undecoded(0..bytes.len());
    };
    let first = text.find('{').map_or(0, |at| at + 1);
    let ends = commas(content).chain([content.len()]);
    let mut start = 0;
    for end in ends {
        let member = &content[start..end];
        // A leaf includes the comma after it; the first one also has the opening brace, and the last one the
        // closing brace.
        let from = if start == 0 { 0 } else { first + start };
        let to = if end == content.len() { bytes.len() } else { first + end + 1 };
        start = (end + 1).min(content.len());
        let Some((name, value)) = split(member) else {
            out.undecoded(from..to);
            continue;
        };
        let doc = known.iter().find(|(known, _)| *known == name).map_or("", |(_, doc)| doc);
        let value = match value.parse() {
            Ok(number) => Value::Int(number),
            Err(_) => match serde_json::from_str::<String>(value) {
                Ok(text) => Value::Text(text),
                Err(_) => Value::Json(value.to_owned()),
            },
        };
        out.leaf(Leaf { place: from..to, name, value, doc });
    }
}

/// Splits a member into name and value.
fn split(member: &str) -> Option<(String, &str)> {
    let colon = outside_strings(member.as_bytes()).find(|(_, byte)| *byte == b':')?.0;
    let name = serde_json::from_str(&member[..colon]).ok()?;
    Some((name, member[colon + 1..].trim()))
}

/// Returns the positions of the commas between the members of an object.
fn commas(content: &str) -> impl Iterator<Item = usize> {
    let mut depth = 0usize;
    outside_strings(content.as_bytes()).filter_map(move |(at, byte)| {
        match byte {
            b'{' | b'[' => depth += 1,
            b'}' | b']' => depth = depth.saturating_sub(1),
            b',' if depth == 0 => return Some(at),
            _ => {}
        }
        None
    })
}
