//! Bytes that stand for data of other protocols. They show what it was, and have nothing of its content.

use crate::capture::tls::Alert;
use crate::capture::tls::content_type::{ALERT, APPLICATION_DATA, CHANGE_CIPHER_SPEC, HANDSHAKE};
use crate::capture::tls::handshake::{CLIENT_HELLO, SERVER_HELLO};
use crate::capture::{ClosedConnection, FailedHandshake, ForeignResponse, Side};

pub(super) const PROXY_HEADER: &[u8] = b"PROXY UNKNOWN\r\n";

/// The response of a port that is not a plain Kafka listener.
pub(super) fn response(response: &ForeignResponse) -> Vec<u8> {
    match response {
        ForeignResponse::Alert(found) => alert(Some(*found)),
        ForeignResponse::Http(line) => {
            let status: u16 =
                line.split(' ').nth(1).and_then(|status| status.parse().ok()).unwrap_or_default();
            format!("HTTP/1.1 {status:03} \r\n\r\n").into_bytes()
        }
        ForeignResponse::Other(name) if name.contains("SSH") => b"SSH-2.0-x\r\n".to_vec(),
        ForeignResponse::Other(_) => Vec::new(),
    }
}

/// A ClientHello or ServerHello with one version and one cipher suite.
pub(super) fn hello(is_client: bool, version: u16, suite: u16) -> Vec<u8> {
    let [high, low] = suite.to_be_bytes();
    // Suites, compression methods, and the extension supported_versions up to its version.
    let (kind, rest): (_, &[u8]) = match is_client {
        true => (CLIENT_HELLO, &[0, 2, high, low, 1, 0, 0, 7, 0, 43, 0, 3, 2]),
        false => (SERVER_HELLO, &[high, low, 0, 0, 6, 0, 43, 0, 2]),
    };
    let body = [&[3, 3][..], &[b'x'; 32], &[0], rest, &version.to_be_bytes()].concat();
    record(HANDSHAKE, &[&[kind, 0, 0, body.len() as u8], &body[..]].concat())
}

/// The last record of each side of a TLS connection that was not decrypted.
pub(super) fn last_records(connection: &ClosedConnection) -> Vec<(Side, Vec<u8>)> {
    let data = |side| (side, record(APPLICATION_DATA, &[0; 64]));
    match connection.failed_handshake {
        _ if !connection.is_encrypted => Vec::new(),
        Some(FailedHandshake { by: Side::Broker, alert: None }) => {
            vec![data(Side::Client), (Side::Broker, alert(None))]
        }
        Some(failure) => vec![(failure.by, alert(failure.alert))],
        None if connection.hides_messages() => vec![data(Side::Client), data(Side::Broker)],
        None if connection.has_data == [true; 2] => {
            [Side::Client, Side::Broker].map(|side| (side, record(CHANGE_CIPHER_SPEC, &[1]))).into()
        }
        None => Vec::new(),
    }
}

/// An alert, or a record with the length of an encrypted one.
fn alert(alert: Option<Alert>) -> Vec<u8> {
    match alert {
        Some(alert) => record(ALERT, &[2 - u8::from(alert.is_warning), alert.description]),
        None => record(APPLICATION_DATA, &[0; 19]),
    }
}

fn record(content_type: u8, body: &[u8]) -> Vec<u8> {
    [&[content_type, 3, 3, 0, body.len() as u8], body].concat()
}
