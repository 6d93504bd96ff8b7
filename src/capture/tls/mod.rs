//! TLS 1.0 to 1.3 (RFC 2246, RFC 4346, RFC 5246, RFC 8446): what connections negotiate, and the decryption of
//! their data with the secrets of a key log.
//!
//! ```text
//! stream --side--> records --protection--> handshake messages, alerts and data
//! key log --derive--> keys --------^
//! ```
//!
//! [`TlsConnection`] takes the streams of a connection, and returns the data in them together with the packets
//! that completed each record. [`TlsStreams`] does so for all connections of a capture.

mod aead;
mod alert;
mod cbc;
pub(super) mod certificate;
mod connection;
pub(super) mod content_type;
mod der;
mod derive;
pub(super) mod handshake;
mod held_data;
mod hello;
mod host_names;
mod identify;
mod key_log;
mod limited_search;
mod mac;
mod negotiation;
mod parameters;
mod protection;
pub(super) mod record;
mod secrets;
mod side;
mod streams;
mod suites;
#[cfg(test)]
mod tests;

pub(crate) use alert::Alert;
pub use certificate::Certificate;
pub use connection::{Decryption, Event, TlsConnection};
pub(crate) use hello::Hello;
pub use host_names::HostNames;
pub(crate) use host_names::is_name_of;
pub(crate) use key_log::KeyLogNote;
pub use key_log::{KeyLog, Random};
pub use parameters::Reason;
pub(crate) use parameters::{Parameters, version_name};
pub(crate) use record::is_tls;
pub use streams::{NoReceiver, PlainReceiver, TlsCounts, TlsStreams};
pub(crate) use suites::Suite;
