//! Messages as a sequence diagram in the syntax of [Mermaid](https://mermaid.js.org), with their lines of the list on
//! the arrows.
//!
//! ```text
//! sequenceDiagram
//!     participant c1 as billing-1
//!     participant b1 as 10.0.0.1:9092
//!     c1->>b1: 7. Heartbeat v4: group billing, generation 3
//!     b1-->>c1: 8. Heartbeat v4 (1.2 ms): ok
//! ```

use std::net::IpAddr;

use super::clock::duration;
use super::heading::client_name;
use super::list::api_and_version;
use crate::capture::Message;
use crate::protocol::schema::Direction;
use crate::query::Filter;
use crate::query::about::{AboutLine, plain};
use crate::query::expression::Row;
use crate::support::escape;

/// Mermaid's default `maxTextSize`, in the UTF-16 units by which JavaScript measures text. Above it, Mermaid draws an
/// error in place of the diagram.
pub const MAX_TEXT_SIZE: usize = 50_000;

const FIRST_LINE: &str = "sequenceDiagram\n";

/// A diagram that exceeds [`MAX_TEXT_SIZE`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TooLarge {
    /// The number of its messages.
    pub messages: u64,
    /// The number of messages from its start that would fit.
    pub fitting: u64,
}

/// A diagram to which messages are added. Beyond the limit, they are only counted.
#[derive(Default)]
pub struct SequenceDiagram {
    clients: Lanes,
    brokers: Lanes,
    arrows: String,
    /// The size of the lines of lanes and arrows.
    size: usize,
    messages: u64,
    fitting: u64,
}

/// The participants of one kind.
#[derive(Default)]
struct Lanes {
    /// Clients on different hosts can have the same name.
    known: Vec<(String, IpAddr)>,
    declarations: String,
}

impl SequenceDiagram {
    /// Adds the arrow of a message. The filter that has selected it decides which of several errors is shown.
    pub fn add(&mut self, row: &Row<'_>, filter: &Filter) {
        let Some(message) = row.message else { return };
        self.messages += 1;
        if !self.fits() {
            return;
        }
        let [client_label, broker_label] = labels(message);
        let [client, broker] = message.ends().map(|end| end.address);
        let client = self.clients.id('c', client_label, client, &mut self.size);
        let broker = self.brokers.id('b', broker_label, broker, &mut self.size);
        let arrow = match message.direction {
            Direction::Request => format!("{client}->>{broker}"),
            Direction::Response => format!("{broker}-->>{client}"),
        };
        let mut words = format!("{}. {}", message.number, api_and_version(message, row.context.catalogue));
        if let Some(latency) = &message.latency {
            words += &format!(" ({})", duration(latency.last));
        }
        let about = AboutLine::matching(row, filter).to_string();
        if !about.is_empty() {
            words += &format!(": {about}");
        }
        let line = format!("    {arrow}: {}\n", as_text(&words));
        self.size += line.encode_utf16().count();
        self.arrows += &line;
        if self.fits() {
            self.fitting = self.messages;
        }
    }

    fn fits(&self) -> bool {
        FIRST_LINE.len() + self.size <= MAX_TEXT_SIZE
    }

    /// Returns the source of the diagram, with the clients to the left of the brokers.
    ///
    /// # Errors
    /// If it exceeds [`MAX_TEXT_SIZE`].
    pub fn finish(self) -> Result<String, TooLarge> {
        if !self.fits() {
            return Err(TooLarge { messages: self.messages, fitting: self.fitting });
        }
        Ok([FIRST_LINE, &self.clients.declarations, &self.brokers.declarations, &self.arrows].concat())
    }
}

impl Lanes {
    /// The identifier of a lane, which never comes from the input. A new lane is declared, which adds to `size`.
    fn id(&mut self, prefix: char, label: String, address: IpAddr, size: &mut usize) -> String {
        let lane = (label, address);
        if let Some(place) = self.known.iter().position(|known| *known == lane) {
            return format!("{prefix}{}", place + 1);
        }
        let id = format!("{prefix}{}", self.known.len() + 1);
        let is_taken = self.known.iter().any(|(label, _)| *label == lane.0);
        let label = if is_taken { format!("{} at {address}", lane.0) } else { lane.0.clone() };
        let line = format!("    participant {id} as {}\n", as_text(&label));
        *size += line.encode_utf16().count();
        self.declarations += &line;
        self.known.push(lane);
        id
    }
}

/// The names of the client and the broker. Frames have no addresses.
fn labels(message: &Message<'_>) -> [String; 2] {
    if message.has_packets() {
        return [plain(&client_name(message)), message.ends()[1].to_string()];
    }
    let client_id = message.client_id.filter(|id| !id.is_empty());
    [plain(client_id.unwrap_or("client")), "broker".to_owned()]
}

/// Replaces all that could be syntax, HTML, a formula or the end of a Markdown block with Mermaid's numeric entities.
fn as_text(words: &str) -> String {
    let mut text = String::new();
    for letter in escape::line(words).chars() {
        // Mermaid stores entities behind the ligature fl while it parses.
        if letter.is_alphanumeric() && letter != '\u{fb02}'
            || " .,:-_/()[]=+'\"?!\u{2026}\u{2192}".contains(letter)
        {
            text.push(letter);
        } else {
            text += &format!("#{};", u32::from(letter));
        }
    }
    // Mermaid takes `wrap:` for an option, and drops the last semicolon of a line with one of the other words.
    text.replace("wrap:", "wrap#58;").replace("style", "styl#101;").replace("classDef", "classDe#102;")
}
