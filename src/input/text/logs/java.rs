//! The log of Java's TLS library with `-Djavax.net.debug=ssl:record:plaintext`, in a client or a broker.
//!
//! It has the plain text of each TLS record and the thread, but not the socket, and one thread serves many.
//! So records are joined to messages, responses are paired with their requests, and the pairs are spread over
//! connections in a way that they could have been.

mod connections;
mod messages;
mod records;

use super::traffic::Traffic;
use crate::input::made_up::TlsMark;
use crate::input::text::directions::Directions;
use crate::input::text::unwrap::Line;

const GUESSED: &str = "this Java log does not identify sockets: the messages are real, but their connections are \
                       inferred, with no addresses or close events";

const EMPTY: &str = "this Java TLS debug log contains plaintext, but no Kafka messages; if a handshake failed, \
                     capture it with tcpdump and run kdissect check";

pub(super) fn is_possible(text: &str) -> bool {
    // A wrapped line can be broken anywhere.
    records::HEADINGS.iter().any(|heading| text.contains(heading)) || text.contains("javax.net.ssl|")
}

/// Reads a log. Returns `None` for other text.
pub(super) fn read(lines: &[Line<'_>]) -> Option<Traffic> {
    let mut traffic = Traffic { if_empty: EMPTY, tls: Some(TlsMark::Used), ..Traffic::default() };
    let records = records::read(lines, &mut traffic)?;
    if let [only] = &records[..]
        && !traffic.is_incomplete
        && only.data.bytes.starts_with(&[0])
    {
        // A dump that was picked from a log need not be a whole message.
        let mut directions = Directions::default();
        directions.push(0, &only.data.bytes);
        traffic.excerpt = Some((directions, (only.data.omitted > 0).then_some(only.moment.line)));
    }
    let messages = messages::join(records, &mut traffic);
    connections::spread(messages, &mut traffic);
    if let Some(line) = traffic.start() {
        traffic.note(line, GUESSED);
        traffic.notes.rotate_right(1);
    }
    Some(traffic)
}
