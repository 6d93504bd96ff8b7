//! Sizes that a parser has rejected. A frame begins with its size, so any other protocol begins with a huge one.

use super::ClueExplanation;
use super::entry::LogEntry;
use crate::protocol::codec::hex;
use crate::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size};

/// Five times the default of `socket.request.max.bytes`. Four printable characters exceed it.
const MAX_PLAUSIBLE: i32 = 500 << 20;

#[derive(Clone, Copy)]
pub(super) struct RejectedSize {
    size: i32,
    meaning: SizeMeaning,
}

#[derive(Clone, Copy, PartialEq)]
enum SizeMeaning {
    OtherProtocol(&'static str),
    LittleEndian,
    Text,
    Implausible,
    Plausible,
    /// The length of an array, a string or bytes inside a message.
    OfField,
}

/// A repeated error has another size each time, but needs only one explanation.
impl PartialEq for RejectedSize {
    fn eq(&self, other: &RejectedSize) -> bool {
        self.meaning == other.meaning
    }
}

impl RejectedSize {
    pub fn find(entry: &LogEntry<'_>) -> Option<RejectedSize> {
        const REJECTING: [&str; 8] =
            ["invalid", "too", "larger", "exceeds", "exceeded", "negative", "only", "bad"];
        let size = entry.prose().find_map(|at| RejectedSize::at(entry, at))?;
        let is_rejected = entry.has_any(&REJECTING);
        let is_meant = match size.meaning {
            // A producer has measured this size, instead of reading it.
            _ if entry.has_any(&["serialized"]) => false,
            SizeMeaning::OtherProtocol(_) => is_rejected || entry.complains || entry.words.len() == 1,
            SizeMeaning::Plausible => is_rejected && (entry.is_about_kafka() || entry.has_any(&["receive"])),
            _ => is_rejected,
        };
        is_meant.then_some(size)
    }

    fn at(entry: &LogEntry<'_>, at: usize) -> Option<RejectedSize> {
        let number = entry.number(at)?;
        let size = i32::try_from(number).or_else(|_| u32::try_from(number).map(u32::cast_signed)).ok()?;
        let follows =
            |words: &[&str], most: usize| (1..=most).any(|back| words.contains(&entry.before(at, back)));
        let is_size =
            follows(&["size", "length", "len"], 2) || matches!(entry.word(at + 1), "bytes" | "byte");
        let meaning = meaning(size);
        if is_size
            && follows(&["array", "collection", "string", "bytes"], 3)
            && follows(&["reading", "allocate"], 5)
        {
            return (size > i32::from(i16::MAX))
                .then_some(RejectedSize { size, meaning: SizeMeaning::OfField });
        }
        let is_meant = if let SizeMeaning::OtherProtocol(_) = meaning {
            // Few numbers have such bytes, so any hint of a size is enough.
            const HINTS: [&str; 8] =
                ["size", "length", "len", "large", "big", "exceeds", "allocate", "bytes"];
            entry.words.len() == 1 || is_size || (follows(&HINTS, 5) && !follows(&["offset", "id", "crc"], 2))
        } else {
            let is_of_frame = follows(&["receive", "response", "request", "frame", "packet"], 3)
                || (entry.before(at, 3), entry.before(at, 1)) == ("message", "length");
            is_size && is_of_frame && !follows(&["max", "maximum", "limit", "than"], 3)
        };
        is_meant.then_some(RejectedSize { size, meaning })
    }

    pub fn is_absurd_frame(&self) -> bool {
        !matches!(self.meaning, SizeMeaning::Plausible | SizeMeaning::OfField)
    }

    pub fn explain(self) -> ClueExplanation {
        let RejectedSize { size, meaning } = self;
        let bytes = size.to_be_bytes();
        let mut shown = hex::pairs(&bytes);
        if is_text(bytes) {
            shown = format!("{shown} (\"{}\")", bytes.escape_ascii());
        }
        let mut about =
            format!("Kafka reads the first four bytes of a frame as its size. Here they are {shown}.");
        let (verdict, cause, action) = match meaning {
            SizeMeaning::OtherProtocol(protocol) => {
                let (cause, action) = cause_and_action(bytes);
                (format!("is the start of {protocol}"), Some(cause), action)
            }
            SizeMeaning::LittleEndian => (
                format!("is probably {} in little-endian byte order", size.swap_bytes()),
                Some("The sender writes the size in the wrong byte order, or speaks another protocol."),
                "Write all integers big-endian.",
            ),
            SizeMeaning::Text => (
                "looks like text".to_owned(),
                Some("The sender speaks a text protocol, or the previous frame had a wrong size."),
                "Check which program sent these bytes.",
            ),
            SizeMeaning::Implausible => (
                "is not a plausible frame size".to_owned(),
                Some("The sender speaks another protocol, or the previous frame had a wrong size."),
                "Check which program sent these bytes.",
            ),
            SizeMeaning::Plausible => {
                about = "A frame can have this size, so it may simply be too large for the receiver's limit."
                    .to_owned();
                let action = "If you expect frames of this size, produce or fetch less at a time, or raise the limit. A \
                              broker's limit is socket.request.max.bytes, or sasl.server.max.receive.size until the \
                              client has authenticated.";
                ("was rejected".to_owned(), None, action)
            }
            SizeMeaning::OfField => {
                about =
                    format!("As an int32, this length is {shown}. These bytes may belong to other fields.");
                let title = format!("Length {size} exceeds the message");
                return ClueExplanation { title, about: vec![about], ..ClueExplanation::default() };
            }
        };
        let warning = if self.is_absurd_frame() { " Raising a size limit will not help." } else { "" };
        ClueExplanation {
            title: format!("Size {size} {verdict}"),
            about: vec![about],
            likely_cause: cause.map(str::to_owned),
            action: Some(format!("{action}{warning}")),
            ..ClueExplanation::default()
        }
    }
}

fn meaning(size: i32) -> SizeMeaning {
    /// The smallest request: a header with a null client id.
    const SMALLEST: i32 = 10;
    let bytes = size.to_be_bytes();
    let is_swapped = match size.swap_bytes() {
        SMALLEST..=0xff => true,
        // A round size such as 150 MiB ends in two zero bytes as well.
        0x100..=0xffff => size % (1 << 20) != 0,
        _ => false,
    };
    match bad_size(&bytes, MIN_RESPONSE_SIZE) {
        Some(Some(protocol)) => SizeMeaning::OtherProtocol(protocol),
        _ if matches!(&bytes, b"PROX" | b"\r\n\r\n") => SizeMeaning::OtherProtocol("a PROXY protocol header"),
        _ if is_swapped && bytes[0] != 0 => SizeMeaning::LittleEndian,
        _ if is_text(bytes) => SizeMeaning::Text,
        None if size <= MAX_PLAUSIBLE => SizeMeaning::Plausible,
        _ => SizeMeaning::Implausible,
    }
}

fn is_text(bytes: [u8; 4]) -> bool {
    bytes.iter().all(|byte| matches!(byte, b' '..=b'~' | b'\r' | b'\n'))
}

/// The first bytes of a protocol also tell which side sent them.
fn cause_and_action(bytes: [u8; 4]) -> (&'static str, &'static str) {
    match &bytes {
        [0x16, ..] => (
            "A client uses TLS on a plaintext listener.",
            "Connect the client to a TLS listener, or make its security.protocol match this listener.",
        ),
        [0x15 | 0x17, ..] => (
            "A plaintext client has connected to a TLS listener.",
            "Enable TLS in the client (security.protocol SSL or SASL_SSL).",
        ),
        b"PROX" | b"\r\n\r\n" => (
            "A load balancer adds this header, which Apache Kafka does not support.",
            "Turn off the PROXY protocol for this listener in the load balancer.",
        ),
        b"HTTP" => (
            "The client has connected to a web server or an HTTP proxy instead of a broker.",
            "Check the host and port in bootstrap.servers and advertised.listeners.",
        ),
        _ => (
            "The peer does not speak Kafka: a port is wrong, or a health check or scanner has connected.",
            "Check which program has the peer's address.",
        ),
    }
}
