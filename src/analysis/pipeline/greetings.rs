//! Collects the [`Greeting`](crate::analysis::events::Greeting) of each connection from notes and SASL tokens.

use super::Events;
use crate::analysis::TlsParameters;
use crate::analysis::events::{ClientCertificate, ForeignAnswer, WrongNonce, scan};
use crate::analysis::names::{MAX_NAME, short};
use crate::capture::tls::{Parameters, Suite};
use crate::capture::{CaptureNote, Duration, FailedHandshake, ForeignResponse, Message, Side, TlsNote};
use crate::protocol::schema::Direction;

impl Events<'_> {
    pub(super) fn add_greeting_note(&mut self, note: &CaptureNote) {
        // A note follows the segment that causes it.
        let now = self.backlog.times.map(|times| times.end);
        match note {
            CaptureNote::Tls { connection, hello, .. } => {
                let Some(extra) = self.extras.get_or_default(connection) else { return };
                let tls = extra.tls.get_or_insert_default();
                let greeting = &mut extra.greeting;
                if hello.is_client {
                    greeting.client_hello = greeting.client_hello.or(now);
                    greeting.offered_version = hello.highest_version();
                    greeting.server_name = hello.server_name.as_deref().map(short);
                } else {
                    greeting.server_hello = greeting.server_hello.or(now);
                    tls.version = hello.versions.first().copied().unwrap_or_default();
                    tls.suite = Some(Suite::new(hello.suite));
                }
            }
            CaptureNote::Decryption { connection, note, .. } => {
                let Some(extra) = self.extras.get_or_default(connection) else { return };
                if let TlsNote::Ended { alerts, .. } = &**note {
                    let mut sides = [Side::Client, Side::Broker].into_iter().zip(*alerts);
                    let fatal = sides.find(|(_, alert)| alert.is_some_and(|alert| alert.refuses_peer()));
                    extra.greeting.late_alert = fatal.map(|(by, alert)| FailedHandshake { by, alert });
                }
                let TlsNote::Established(parameters, unreadable) = &**note else { return };
                extra.tls = Some(TlsParameters { version: parameters.version, suite: parameters.suite });
                // With a key log, the hellos have no notes of their own.
                let greeting = &mut extra.greeting;
                greeting.client_hello = parameters.client_hello;
                greeting.server_hello = parameters.server_hello;
                greeting.offered_version = parameters.offered_version;
                greeting.server_name = parameters.server_name.as_deref().map(short);
                greeting.certificate = client_certificate(parameters);
                greeting.certificate_issuer =
                    parameters.client_certificate.as_ref().map(|shown| short(&shown.issuer));
                if unreadable.is_none() && parameters.client_hello.is_some() {
                    greeting.secured = parameters.last_message;
                }
            }
            CaptureNote::HelloUnanswered { connection, ended, .. } => {
                if let Some(extra) = self.extras.get_or_default(connection) {
                    extra.greeting.is_hello_unanswered = true;
                    extra.greeting.vain_wait = ended.and_then(|end| end.after).map(Duration::from_nanos);
                }
            }
            CaptureNote::ForeignResponse { connection, response, .. } => {
                if let Some(extra) = self.extras.get_or_default(connection) {
                    extra.greeting.foreign_answer = Some(match response {
                        ForeignResponse::Alert(_) => ForeignAnswer::TlsAlert,
                        ForeignResponse::Http(_) => ForeignAnswer::Other("HTTP"),
                        ForeignResponse::Other(name) => ForeignAnswer::Other(name),
                    });
                }
            }
            _ => {}
        }
    }

    /// The subject of the certificate that the client of a connection has shown.
    pub(super) fn certificate_subject(&self, connection: u64) -> Option<String> {
        self.extras.get(&connection)?.greeting.certificate.as_ref()?.subject().map(str::to_owned)
    }

    /// Adds a message of a login. Returns the user name, if it states one.
    pub(super) fn add_token(&mut self, message: &Message<'_>) -> Option<String> {
        let nonce = scan::nonce(message);
        if message.direction == Direction::Response {
            let nonce = nonce.filter(|nonce| nonce.len() <= MAX_NAME)?;
            self.extras.get_or_default(&message.connection)?.nonce = Some(nonce.to_vec());
            return None;
        }
        if let Some(user) = scan::user_name(message) {
            let user = short(&user);
            if let Some(extra) = self.extras.get_or_default(&message.connection) {
                extra.nonce = None;
                extra.greeting.user = Some(user.clone());
            }
            return Some(user);
        }
        let extra = self.extras.get_mut(&message.connection)?;
        extra.greeting.wrong_nonce = WrongNonce::of(nonce?, &extra.nonce.take()?);
        None
    }
}

fn client_certificate(parameters: &Parameters) -> Option<ClientCertificate> {
    if let Some(certificate) = &parameters.client_certificate {
        let subject = short(&certificate.subject);
        Some(if certificate.is_expired {
            ClientCertificate::Expired(subject)
        } else {
            ClientCertificate::Shown(subject)
        })
    } else if parameters.lacks_client_certificate {
        Some(ClientCertificate::Missing)
    } else if parameters.certificate.is_some() && !parameters.requests_certificate {
        // The request for a certificate travels with that of the broker, so it was not missed.
        Some(ClientCertificate::NotRequested)
    } else {
        None
    }
}
