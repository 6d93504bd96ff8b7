//! Responses of other protocols, from ports that a client mistook for a Kafka listener.

use std::fmt;

use super::tls::Alert;
use crate::protocol::decode::frame::bad_size;

/// The beginning of a response that belongs to another protocol.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ForeignResponse {
    /// A TLS alert.
    Alert(Alert),
    /// HTTP, with the status line.
    Http(String),
    /// Another protocol, identified by its first bytes.
    Other(&'static str),
}

/// The maximum length of the status line shown, in bytes.
const MAX_LINE_LEN: usize = 80;

impl ForeignResponse {
    /// Identifies a response by its first bytes. Returns `None` if it can be Kafka.
    pub fn read(beginning: &[u8]) -> Option<ForeignResponse> {
        if let Some(alert) = Alert::read(beginning) {
            return Some(ForeignResponse::Alert(alert));
        }
        if beginning.starts_with(b"HTTP/") {
            let line = beginning.split(|byte| matches!(byte, b'\r' | b'\n')).next().unwrap_or_default();
            let line = String::from_utf8_lossy(&line[..line.len().min(MAX_LINE_LEN)]);
            return Some(ForeignResponse::Http(line.escape_debug().to_string()));
        }
        bad_size(beginning, 0).flatten().map(ForeignResponse::Other)
    }
}

impl fmt::Display for ForeignResponse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ForeignResponse::Alert(alert) => {
                write!(f, "the response is a TLS alert ({alert}): the port uses TLS")
            }
            ForeignResponse::Http(line) => write!(f, "the response is \"{line}\": the port uses HTTP"),
            ForeignResponse::Other(name) => write!(f, "the response is {name}, not Kafka"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn responses_of_other_protocols_are_identified() {
        let text = |bytes: &[u8]| ForeignResponse::read(bytes).map(|answer| answer.to_string());
        let alert = "the response is a TLS alert (fatal, protocol_version): the port uses TLS";
        assert_eq!(text(b"\x15\x03\x03\0\x02\x02\x46").as_deref(), Some(alert));
        let http = "the response is \"HTTP/1.1 400 Bad Request\": the port uses HTTP";
        assert_eq!(text(b"HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n").as_deref(), Some(http));
        assert_eq!(text(b"SSH-2.0-x\r\n").as_deref(), Some("the response is an SSH connection, not Kafka"));
        assert_eq!(text(b"\0\0\0\x0a\0\0\0\x01"), None);
        assert_eq!(text(b""), None);
    }
}
