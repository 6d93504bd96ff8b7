//! Statistics, findings and stories about the messages of captures, as text, JSON and HTML.

pub(super) mod columns;
pub mod findings;
pub mod json;
pub mod overview;
mod printer;
pub mod report;
pub mod separated;
pub mod story;
pub mod text;
pub mod timeline;
mod trouble;

use std::net::{IpAddr, SocketAddr};

/// The address of a client. Frames and some logs do not have it.
fn address_text(address: IpAddr) -> String {
    if address.is_unspecified() { "unknown".to_owned() } else { address.to_string() }
}

/// An end of a connection. Frames outside of captures have neither addresses nor ports.
fn end_text(end: &SocketAddr) -> String {
    if end.port() == 0 && end.ip().is_unspecified() { "unknown".to_owned() } else { end.to_string() }
}
