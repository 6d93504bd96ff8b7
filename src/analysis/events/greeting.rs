//! What a connection shows besides the fields of its messages: its TLS handshake and its SASL tokens.

use crate::capture::{Duration, FailedHandshake, Time};

/// The start of a connection. Times are only known if segments are added.
#[derive(Clone, Default, Debug)]
pub struct Greeting {
    /// The times of the first ClientHello, of the first ServerHello, and of the end of the handshake. The last needs
    /// a key log.
    pub client_hello: Option<Time>,
    pub server_hello: Option<Time>,
    pub secured: Option<Time>,
    pub is_hello_unanswered: bool,
    /// The time from an unanswered ClientHello to the end of the connection.
    pub vain_wait: Option<Duration>,
    /// A fatal alert that only a key log shows. In TLS 1.3 a broker rejects a certificate after the client has finished.
    pub late_alert: Option<FailedHandshake>,
    /// The highest version of TLS in the ClientHello.
    pub offered_version: Option<u16>,
    /// The name in the ClientHello (SNI).
    pub server_name: Option<String>,
    /// `None` if the handshake does not show it: it is encrypted, or resumes a session.
    pub certificate: Option<ClientCertificate>,
    pub certificate_issuer: Option<String>,
    /// The user name of PLAIN or SCRAM.
    pub user: Option<String>,
    pub wrong_nonce: Option<WrongNonce>,
    pub foreign_answer: Option<ForeignAnswer>,
}

/// The certificate of a client in a TLS handshake.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum ClientCertificate {
    /// The broker asks for none.
    NotRequested,
    /// The broker asks for one, and the client shows none.
    Missing,
    /// One with this subject.
    Shown(String),
    /// One with this subject that had expired by then.
    Expired(String),
}

/// How the last SCRAM message of a client fails to repeat the nonce of the broker (RFC 5802, section 5.1).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum WrongNonce {
    /// It has more text before it.
    Prefixed,
    Different,
}

/// An answer to a request that belongs to another protocol.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum ForeignAnswer {
    TlsAlert,
    /// The name of the protocol.
    Other(&'static str),
}

impl ClientCertificate {
    /// The subject, if there is a certificate.
    pub fn subject(&self) -> Option<&str> {
        match self {
            ClientCertificate::Shown(subject) | ClientCertificate::Expired(subject) => Some(subject),
            ClientCertificate::NotRequested | ClientCertificate::Missing => None,
        }
    }
}

impl WrongNonce {
    /// Compares the nonce of a client with that of the broker.
    pub(in crate::analysis) fn of(client: &[u8], broker: &[u8]) -> Option<WrongNonce> {
        if client == broker {
            None
        } else if client.ends_with(broker) {
            Some(WrongNonce::Prefixed)
        } else {
            Some(WrongNonce::Different)
        }
    }
}
