//! Whether a TLS handshake failed and whether data followed, from what can be read without secrets: the headers of
//! records, unencrypted alerts, and before TLS 1.3 the certificate.

use std::fmt;

use super::tcp::Flow;
use super::tls::certificate::first_certificate;
use super::tls::content_type::{ALERT, APPLICATION_DATA, CHANGE_CIPHER_SPEC, HANDSHAKE};
use super::tls::handshake::{self, CERTIFICATE, Messages};
use super::tls::{Alert, Certificate, Hello, TlsConnection, record};
use super::{Side, Time};

/// A TLS handshake that one side aborted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FailedHandshake {
    /// The side that sent the alert.
    pub by: Side,
    /// The alert. `None` if it is encrypted, and was only recognized by its length.
    pub alert: Option<Alert>,
}

impl fmt::Display for FailedHandshake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let by = self.by.word();
        match self.alert {
            Some(alert) => write!(f, "the TLS handshake failed: the {by} sent an alert ({alert})"),
            None => write!(
                f,
                "the TLS handshake probably failed: the last record from the {by} has the length of an alert"
            ),
        }
    }
}

/// The length of the header of a record, in bytes.
const HEADER: usize = 5;
/// The lengths of an encrypted alert in TLS 1.3: without padding, and with that of Java. Finished is longer.
pub(super) const ALERT_LENGTHS: [usize; 2] = [19, 35];

/// Follows a connection from its ClientHello to the first data of the client.
pub(super) struct Handshake {
    client: Flow,
    sides: [Records; 2],
    /// The unencrypted messages of the broker.
    messages: Messages,
    /// The beginning of the ClientHello, until it is whole.
    hello: Vec<u8>,
    /// Whether the ClientHello has a server name.
    pub has_server_name: Option<bool>,
    /// Whether the ClientHello offers HTTP by ALPN.
    pub offers_http: bool,
    failure: Option<FailedHandshake>,
    /// Whether it can no longer fail.
    is_over: bool,
    /// Whether the next encrypted record of the client belongs to the handshake, as in TLS 1.3.
    awaits_finished: bool,
    /// Whether the client can have sent application data.
    pub may_have_data: bool,
    /// The end of the validity of the broker's certificate.
    pub certificate_expiry: Option<Time>,
    pub certificate: Option<Box<Certificate>>,
}

/// The records of one side.
#[derive(Default)]
struct Records {
    /// The header of the current record, and the content of an alert.
    beginning: Vec<u8>,
    /// The number of its bytes so far.
    at: usize,
    has_changed_cipher: bool,
    has_encrypted: bool,
}

impl Handshake {
    pub fn new(client: Flow) -> Handshake {
        let (sides, messages) = Default::default();
        Handshake {
            client,
            sides,
            messages,
            hello: Vec::new(),
            has_server_name: None,
            offers_http: false,
            failure: None,
            is_over: false,
            awaits_finished: false,
            may_have_data: false,
            certificate_expiry: None,
            certificate: None,
        }
    }

    /// The memory that it takes, in bytes.
    pub fn memory(&self) -> usize {
        let certificate =
            self.certificate.as_ref().map_or(0, |known| size_of::<Certificate>() + known.memory());
        size_of::<Handshake>() + self.messages.memory() + self.hello.capacity() + certificate
    }

    /// Whether there will be nothing to report.
    pub fn has_succeeded(&self) -> bool {
        self.is_over && self.may_have_data && self.failure.is_none()
    }

    /// The result at the end of the connection. `tls` may have decrypted the alert.
    pub fn failure(&self, tls: Option<&TlsConnection>, has_ended: bool) -> Option<FailedHandshake> {
        let FailedHandshake { by, alert } = self.failure?;
        let flow = if by == Side::Client { self.client } else { !self.client };
        let alert = alert.or_else(|| tls?.alert(flow));
        alert.map_or(has_ended, is_fatal).then_some(FailedHandshake { by, alert })
    }

    /// Stops reading, since bytes are missing or not TLS.
    pub fn stop(&mut self) {
        self.may_have_data = true;
        self.conclude();
    }

    /// Ends the handshake. Only a certain failure remains.
    fn conclude(&mut self) {
        self.is_over = true;
        self.failure.take_if(|failure| failure.alert.is_none());
    }

    /// Reads the next bytes of a direction.
    pub fn data(&mut self, flow: Flow, mut bytes: &[u8]) {
        let side = if flow == self.client { Side::Client } else { Side::Broker };
        while !(bytes.is_empty() || self.is_over && self.may_have_data) {
            let records = &mut self.sides[side as usize];
            let header = record::header(&records.beginning)
                .ok()
                .map(|(_, header)| (header.content_type, header.length));
            if header.is_none() && records.at == HEADER {
                return self.stop();
            }
            let end = HEADER + header.map_or(0, |(_, length)| length);
            let (own, rest) = bytes.split_at((end - records.at).min(bytes.len()));
            bytes = rest;
            records.at += own.len();
            if end <= HEADER + 2 {
                records.beginning.extend_from_slice(own);
            }
            let Some((kind, length)) = header else { continue };
            let is_complete = records.at == end;
            if kind == HANDSHAKE && side == Side::Broker && !records.has_changed_cipher {
                self.read_certificate(own);
            }
            if kind == HANDSHAKE && side == Side::Client && self.has_server_name.is_none() {
                self.read_hello(own);
            }
            if kind == APPLICATION_DATA && side == Side::Client && !self.awaits_finished {
                self.may_have_data |= !ALERT_LENGTHS.contains(&length);
            }
            if is_complete {
                self.record(side, kind, length);
            }
        }
    }

    fn read_hello(&mut self, bytes: &[u8]) {
        self.hello.extend_from_slice(bytes);
        let [_, 0, high, low, ref body @ ..] = self.hello[..] else { return self.hello.truncate(4) };
        if body.len() >= usize::from(u16::from_be_bytes([high, low])) {
            let hello = Hello::parse(&std::mem::take(&mut self.hello)).filter(|hello| hello.is_client);
            self.offers_http = hello.as_ref().is_some_and(Hello::names_http);
            self.has_server_name = hello.map(|hello| hello.server_name.is_some());
        }
    }

    fn record(&mut self, by: Side, kind: u8, length: usize) {
        let has_client_finished = self.sides[Side::Client as usize].has_encrypted;
        let records = &mut self.sides[by as usize];
        let alert = Alert::read(&records.beginning);
        records.beginning.clear();
        records.at = 0;
        if kind == APPLICATION_DATA {
            self.awaits_finished = by == Side::Broker && !has_client_finished && !self.is_over;
        }
        match kind {
            _ if self.is_over => {}
            ALERT if alert.is_some_and(is_fatal) => {
                self.failure = Some(FailedHandshake { by, alert });
                self.conclude();
            }
            ALERT if alert.is_some() => {}
            CHANGE_CIPHER_SPEC => records.has_changed_cipher = true,
            HANDSHAKE => {}
            // In TLS 1.3, a client aborts instead of its Finished, and a broker as its first reply to that.
            APPLICATION_DATA
                if ALERT_LENGTHS.contains(&length) && has_client_finished == (by == Side::Broker) =>
            {
                self.failure.get_or_insert(FailedHandshake { by, alert: None });
            }
            APPLICATION_DATA if self.failure.is_some_and(|failure| failure.by != by) => {}
            APPLICATION_DATA if by == Side::Broker && !has_client_finished => {}
            APPLICATION_DATA
                if by == Side::Client && !ALERT_LENGTHS.contains(&length) && self.failure.is_none() =>
            {
                records.has_encrypted = true;
            }
            _ => self.conclude(),
        }
    }

    fn read_certificate(&mut self, mut bytes: &[u8]) {
        while let Some((message, rest)) = self.messages.next(bytes) {
            bytes = rest;
            if message.first() == Some(&CERTIFICATE)
                && let Some(der) =
                    message.get(handshake::HEADER..).and_then(|body| first_certificate(body, false))
            {
                let certificate = Certificate::parse(der, None);
                self.certificate_expiry = certificate.as_ref().and_then(expiry);
                self.certificate = certificate.map(Box::new);
            }
        }
    }
}

/// The end of the validity of a certificate, unless it is centuries away.
pub(super) fn expiry(certificate: &Certificate) -> Option<Time> {
    certificate.not_after.as_nanosecond().try_into().ok().map(Time)
}

fn is_fatal(alert: Alert) -> bool {
    !alert.is_warning && !alert.is_close()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_records_after_the_finished_of_the_client_can_be_data() {
        let client = |kind, length| (Flow::Forward, kind, length);
        let broker = |kind, length| (Flow::Backward, kind, length);
        let may_have_data = |records: &[(Flow, u8, u8)]| {
            let mut handshake = Handshake::new(Flow::Forward);
            for &(flow, kind, length) in records {
                handshake.data(flow, &[vec![kind, 3, 3, 0, length], vec![9; length.into()]].concat());
            }
            handshake.may_have_data
        };
        let hellos = [client(HANDSHAKE, 90), broker(HANDSHAKE, 90)];
        let old = [client(CHANGE_CIPHER_SPEC, 1), client(HANDSHAKE, 40), broker(HANDSHAKE, 40)];
        let new =
            [broker(APPLICATION_DATA, 200), client(APPLICATION_DATA, 69), broker(APPLICATION_DATA, 200)];
        for (rest, alert) in [(old, client(ALERT, 26)), (new, client(APPLICATION_DATA, 19))] {
            let ending_with = |last| may_have_data(&[&hellos[..], &rest, &[last]].concat());
            assert!(!ending_with(alert) && ending_with(client(APPLICATION_DATA, 69)));
        }
        assert!(may_have_data(&[hellos[0], client(APPLICATION_DATA, 69)]), "early data");
    }
}
