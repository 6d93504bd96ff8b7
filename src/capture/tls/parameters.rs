//! Facts about a TLS connection, and reasons why it cannot be decrypted.

use std::fmt;

use super::certificate::Certificate;
use super::suites::Suite;
use crate::capture::Time;
use crate::protocol::codec::hex;
use crate::support::escape;

/// The parameters of a TLS connection.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Parameters {
    /// The version, such as 0x0304 for TLS 1.3.
    pub version: u16,
    /// The cipher suite.
    pub suite: Option<Suite>,
    /// The highest version that the client offered.
    pub offered_version: Option<u16>,
    /// The times of the first ClientHello and of the first ServerHello.
    pub client_hello: Option<Time>,
    pub server_hello: Option<Time>,
    /// The time of the last message of the handshake that could be read.
    pub last_message: Option<Time>,
    /// The server name that the client requested (SNI).
    pub server_name: Option<String>,
    /// The selected application protocol (ALPN).
    pub protocol: Option<String>,
    /// The certificate of the server.
    pub certificate: Option<Certificate>,
    /// The certificate of the client.
    pub client_certificate: Option<Certificate>,
    /// Whether the server asks for it.
    pub requests_certificate: bool,
    /// Whether the client answers that with an empty list.
    pub lacks_client_certificate: bool,
    /// Whether an earlier session was resumed.
    pub is_resumed: bool,
}

/// The reason why a connection or a part of it is not decrypted.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Reason {
    /// There are no secrets for the session with this client random, of which these are the first bytes.
    NoSecrets([u8; 8]),
    /// The secrets for this client random do not decrypt the session.
    OtherSession([u8; 8]),
    /// The cipher suite is not supported.
    Suite(Suite),
    /// The version is not supported.
    Version(u16),
    /// The records are compressed.
    Compressed,
    /// The handshake was not captured, and no known secret fits.
    Joined,
    /// Parts of the handshake are missing in the capture.
    Incomplete,
    /// The records of a side are not authentic.
    Authentication {
        /// Whether they were sent by the client.
        by_client: bool,
        /// The number of the first one, from 1.
        record: u64,
        /// The number of records, if later ones could be decrypted.
        count: Option<u32>,
    },
}

/// The name of a version, or only that of the protocol if it is unknown.
pub fn version_name(version: u16) -> String {
    match version {
        0 => "TLS".to_owned(),
        0x0300 => "SSL 3.0".to_owned(),
        0x0301..=0x0304 => format!("TLS 1.{}", version - 0x0301),
        other => format!("TLS {other:#06x}"),
    }
}

impl fmt::Display for Parameters {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&version_name(self.version))?;
        if let Some(suite) = self.suite {
            write!(f, ", {suite}")?;
        }
        if let Some(name) = &self.server_name {
            write!(f, ", server name {}", escape::line(name))?;
        }
        if let Some(protocol) = &self.protocol {
            write!(f, ", ALPN {}", escape::line(protocol))?;
        }
        if let Some(certificate) = &self.certificate {
            write!(f, ", certificate {certificate}")?;
            if self.server_name.as_ref().is_some_and(|name| certificate.names.covers(name) == Some(false)) {
                let names = Vec::from_iter(certificate.names.iter()).join(" ");
                write!(f, " that does not list this name (it lists: {})", escape::line(&names))?;
            }
        }
        if let Some(certificate) = &self.client_certificate {
            write!(f, ", client certificate {certificate}")?;
        }
        if self.is_resumed {
            f.write_str(", resumed")?;
        }
        Ok(())
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            // As in key logs, so that it can be searched for.
            Reason::NoSecrets(random) => write!(f, "no secrets for client random {}", hex::digits(random)),
            Reason::OtherSession(random) => {
                write!(f, "the secrets for client random {} belong to another session", hex::digits(random))
            }
            Reason::Suite(suite) => write!(f, "{suite} is not supported"),
            Reason::Version(version) => write!(f, "{} is not supported", version_name(*version)),
            Reason::Compressed => f.write_str("TLS compression is not supported"),
            Reason::Joined => f.write_str("the handshake is missing in the capture, and no secrets match"),
            Reason::Incomplete => f.write_str("parts of the handshake are missing in the capture"),
            Reason::Authentication { by_client, record, count } => {
                let side = if *by_client { "client" } else { "broker" };
                match count {
                    None => write!(
                        f,
                        "authentication failed for record {record} of the {side} and all later records"
                    ),
                    Some(1) => write!(f, "authentication of record {record} of the {side} failed"),
                    Some(count) => {
                        write!(
                            f,
                            "authentication of {count} records of the {side} failed, from record {record} on"
                        )
                    }
                }
            }
        }
    }
}
