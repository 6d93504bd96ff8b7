//! The debug log of kafkajs. It has the bytes of responses that failed, and only with
//! `KAFKAJS_DEBUG_PROTOCOL_BUFFERS=1`:
//!
//! ```text
//! {"message":"[Connection] Response Fetch(key: 1, version: 11)","correlationId":2,"payload":{"data":[0,0]}}
//! ```

use std::collections::HashMap;

use super::bodies::{Bodies, Body};
use super::exchange::Request;
use super::traffic::{Data, Moment, Traffic};
use crate::input::text::unwrap::{Field, Line};

const NOTE: &str = "kafkajs logs only the bodies of failed responses, starting here; headers and connections are \
                    reconstructed from the log fields, and all other traffic is left out";

pub(super) fn is_possible(text: &str) -> bool {
    text.contains("(key: ") && text.contains("payload")
}

/// Reads a log. Returns `None` for other text, and for a log without bytes.
pub(super) fn read(lines: &[Line<'_>]) -> Option<Traffic> {
    let mut bodies = Bodies::default();
    let mut requests = HashMap::new();
    let mut unread = None;
    for (index, line) in lines.iter().enumerate() {
        let payload = line.field("payload.data");
        let bytes: Option<Vec<u8>> = payload.and_then(|list| serde_json::from_str(&list.literal).ok());
        let header = header(line);
        let has_bytes =
            payload.is_some_and(|list| list.literal.starts_with('[')) || line.text.contains("payload");
        if has_bytes && line.text.contains("(key: ") && (header.is_none() || bytes.is_none()) {
            unread.get_or_insert(index);
        }
        let Some((start, request)) = header else { continue };
        let moment = Moment { line: index, time: line.time(start) };
        let broker = line.field("broker").map_or("", Field::value);
        let key = (&line.source, broker, request.client_id.clone(), request.correlation_id, request.api_key);
        if line.field("expectResponse").is_some() {
            let size = line.field("size").and_then(|size| size.value().parse().ok());
            requests.insert(key, size.map(|size| (moment, size)));
        } else if let Some(bytes) = bytes {
            let sent = requests.remove(&key).flatten();
            bodies.push(Body { moment, broker, request, sent, data: Data::whole(bytes) });
        }
    }
    let mut traffic = bodies.into_traffic(NOTE)?;
    if let Some(line) = unread {
        traffic.note_loss(line, "this response is left out: its line is truncated or is not valid JSON");
    }
    Some(traffic)
}

/// The header of the request that a line is about, and the position of `(key: 1, version: 11)` in it.
fn header(line: &Line<'_>) -> Option<(usize, Request)> {
    let (before, rest) = line.text.split_once("(key: ")?;
    let (api_key, rest) = rest.split_once(", version: ")?;
    let request = Request {
        api_key: api_key.parse().ok()?,
        api_version: rest.split_once(')')?.0.parse().ok()?,
        correlation_id: line.field("correlationId")?.value().parse().ok()?,
        client_id: line.field("clientId").map_or("", Field::value).into(),
    };
    Some((before.len(), request))
}
