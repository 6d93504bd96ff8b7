//! Messages of a capture in the list of an HTML file.

use super::clock::{Clock, duration};
use super::heading::{client_name, heading_line};
use super::list::api_and_version;
use crate::capture::Message;
use crate::protocol::schema::Direction;
use crate::query::about::AboutLine;
use crate::query::expression::{Context, Row};
use crate::render::message::html::ListedMessage;

/// The entry of a message.
pub fn entry(
    message: &Message<'_>,
    context: Context<'_>,
    clock: &mut Clock,
    hint: Option<String>,
) -> ListedMessage {
    // The heading has the time too, and takes it from the same clock.
    let time = clock.clone().text(message.first.time);
    let heading = message.heading;
    let is_response = message.direction == Direction::Response;
    let (catalogue, about) = (context.catalogue, AboutLine::of(&Row::of(message, context)));
    ListedMessage {
        number: message.number,
        name: api_and_version(message, catalogue),
        title: heading_line(message, catalogue, clock),
        notes: hint.map(|hint| format!("hint: {hint}")).into_iter().collect(),
        api: heading.api_key.map(|key| catalogue.api_name(key).to_string()).unwrap_or_default(),
        response: Some(is_response),
        time: message.first.time.map(|_| time),
        connection: Some(message.connection),
        ends: Some([client_name(message), message.ends()[1].to_string()]),
        id: heading.correlation_id,
        size: message.size,
        latency: message.latency.map(|latency| (latency.last, duration(latency.last))),
        about: about.to_string(),
        urgent: about.urgent().to_owned(),
        error_name: message.summary.error.as_ref().and_then(|error| error.name.clone()),
        error: message.summary.error.is_some() || message.is_malformed(),
        routine: message.has_routine_error(),
        response_to: message.response_to,
        ..ListedMessage::default()
    }
}
