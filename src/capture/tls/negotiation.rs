//! The handshake: from its messages and the key log to the keys of both directions.

use super::certificate::{Certificate, first_certificate};
use super::connection::{Decryption, Event, Out, TLS_1_0, TLS_1_3, TlsConnection, Waiting, beginning};
use super::handshake::{
    CERTIFICATE, CERTIFICATE_REQUEST, CLIENT_HELLO, ENCRYPTED_EXTENSIONS, END_OF_EARLY_DATA, FINISHED,
    HEADER as MESSAGE_HEADER, KEY_UPDATE, NEW_SESSION_TICKET, SERVER_HELLO,
};
use super::hello::{Hello, encrypted_extensions};
use super::key_log::{KeyLog, SecretKind, log_line};
use super::parameters::Reason;
use super::protection::{Negotiated, Protection, updated};
use super::side::{Phase, Side, Stage};
use super::suites::Suite;
use crate::capture::tcp::{Flow, PacketRef};

/// The kind of secret for a side at a stage.
pub(super) fn secret_kind(stage: Stage, is_client: bool) -> SecretKind {
    match (stage, is_client) {
        (Stage::Early, _) => SecretKind::ClientEarly,
        (Stage::Handshake, true) => SecretKind::ClientHandshake,
        (Stage::Handshake, false) => SecretKind::ServerHandshake,
        (Stage::Application, true) => SecretKind::ClientTraffic,
        (Stage::Application, false) => SecretKind::ServerTraffic,
    }
}

impl TlsConnection {
    /// Processes a handshake message.
    pub(super) fn message(
        &mut self,
        flow: Flow,
        message: &[u8],
        packet: PacketRef,
        shared: &mut Decryption,
        out: Out<'_>,
    ) {
        let body = message.get(MESSAGE_HEADER..).unwrap_or_default();
        let is_1_3 = self.parameters.version == TLS_1_3;
        self.parameters.last_message = self.parameters.last_message.max(packet.time);
        match message[0] {
            CLIENT_HELLO | SERVER_HELLO => match Hello::parse(message) {
                Some(hello) if hello.is_client => {
                    self.parameters.client_hello = self.parameters.client_hello.or(packet.time);
                    self.client_hello(flow, hello);
                }
                Some(hello) => {
                    self.parameters.server_hello = self.parameters.server_hello.or(packet.time);
                    self.server_hello(flow, hello, shared, out);
                }
                None => {}
            },
            NEW_SESSION_TICKET if !is_1_3 => {
                // The ticket follows its lifetime and its length.
                if let (Some(ticket), Some(master)) = (body.get(6..), self.master(&shared.log)) {
                    shared.log.remember(ticket, &master);
                }
            }
            ENCRYPTED_EXTENSIONS if is_1_3 => {
                let (protocol, accepts_early_data) = encrypted_extensions(body);
                self.parameters.protocol = protocol;
                let early = std::mem::take(&mut self.early);
                if accepts_early_data && !early.is_empty() {
                    self.establish(out);
                    let client = !flow;
                    self.sides[client].has_data = true;
                    for (bytes, packet) in early {
                        out(Event::Data {
                            flow: client,
                            bytes: &bytes,
                            packet,
                            earlier: &[],
                            is_aligned: true,
                        });
                    }
                }
            }
            CERTIFICATE_REQUEST => self.parameters.requests_certificate = true,
            CERTIFICATE => {
                let first = first_certificate(body, is_1_3);
                let certificate = first.and_then(|first| Certificate::parse(first, packet.time));
                if self.client == Some(flow) {
                    self.parameters.client_certificate = certificate;
                    self.parameters.lacks_client_certificate = first.is_none();
                } else {
                    self.parameters.certificate = certificate;
                }
            }
            END_OF_EARLY_DATA if is_1_3 => self.seal(flow, Stage::Handshake, &shared.log),
            // The end of an authentication after the handshake changes no keys (RFC 8446, section 4.6.2).
            FINISHED if matches!(self.sides[flow].phase, Phase::Sealed(_, Stage::Application)) => {}
            FINISHED if is_1_3 => {
                self.seal(flow, Stage::Application, &shared.log);
                if self.client == Some(flow) {
                    self.establish(out);
                }
            }
            KEY_UPDATE if is_1_3 => {
                let suite = self.suite();
                let side = &mut self.sides[flow];
                let secret = updated(suite.hash(), &side.secret);
                side.seal_with(suite, &secret, Stage::Application);
            }
            _ => {}
        }
    }

    fn client_hello(&mut self, flow: Flow, hello: Hello) {
        self.client = Some(flow);
        self.client_random = hello.random;
        self.parameters.offered_version = hello.highest_version();
        self.parameters.server_name = hello.server_name;
        self.offered = [hello.session_id, hello.ticket];
        self.has_early_data = hello.early_data;
    }

    fn server_hello(&mut self, flow: Flow, hello: Hello, shared: &mut Decryption, out: Out<'_>) {
        let client = !flow;
        self.parameters.version = hello.versions.first().copied().unwrap_or_default();
        if hello.is_retry() {
            // The client begins again, without early data.
            self.sides[client].phase = Phase::Plain;
            self.early.clear();
            return;
        }
        self.client = Some(client);
        self.has_server_hello = true;
        self.server_random = hello.random;
        self.encrypt_then_mac = hello.encrypt_then_mac;
        let suite = Suite::new(hello.suite);
        self.parameters.suite = Some(suite);
        self.parameters.protocol = hello.protocols.into_iter().next();
        let has_resumed_id = !hello.session_id.is_empty() && hello.session_id == self.offered[0];
        let is_1_3 = self.parameters.version == TLS_1_3;
        self.parameters.is_resumed = if is_1_3 { hello.pre_shared_key } else { has_resumed_id };
        self.reason = if !(TLS_1_0..=TLS_1_3).contains(&self.parameters.version) {
            Some(Reason::Version(self.parameters.version))
        } else if suite.cipher().is_none() {
            Some(Reason::Suite(suite))
        } else if hello.compression != 0 {
            Some(Reason::Compressed)
        } else {
            None
        };
        if is_1_3 {
            self.begin_encryption(shared, out);
        } else if !has_resumed_id && !hello.session_id.is_empty() {
            // The server's session id, by which the session can be resumed.
            self.offered[0] = hello.session_id;
        }
    }

    /// Derives the keys after the ServerHello of TLS 1.3.
    pub(super) fn begin_encryption(&mut self, shared: &mut Decryption, out: Out<'_>) {
        let log = &mut shared.log;
        if self.reason.is_none() && !self.has_client_hello() {
            // The session is found by trying secrets.
            return self.sides.iter_mut().for_each(|side| side.phase = Phase::Joined);
        }
        if self.reason.is_none() && self.waits(log) {
            self.waiting = Some(Vec::new());
            return;
        }
        if self.reason.is_none() && !log.has(&self.client_random) {
            self.reason = Some(Reason::NoSecrets(beginning(&self.client_random)));
        }
        if self.reason.is_some() {
            self.sides.iter_mut().for_each(Side::close);
            return self.establish(out);
        }
        log.set_used(&self.client_random);
        for flow in [Flow::Forward, Flow::Backward] {
            // The end of early data is a message of its own.
            if !matches!(self.sides[flow].phase, Phase::Sealed(_, Stage::Early)) {
                self.seal(flow, Stage::Handshake, log);
            }
        }
    }

    /// Whether secrets are missing that can still be added to the log. Reads what was added.
    fn waits(&self, log: &mut KeyLog) -> bool {
        if !self.may_wait || !log.is_growing || self.has_secrets(log) {
            return false;
        }
        log.refresh();
        !self.has_secrets(log)
    }

    /// Whether the log has the secrets for the data of both sides. Those of TLS 1.3 are logged one by one during the
    /// handshake, and the last line can still be incomplete.
    pub(super) fn has_secrets(&self, log: &KeyLog) -> bool {
        if self.parameters.version != TLS_1_3 {
            return self.master(log).is_some();
        }
        [SecretKind::ClientTraffic, SecretKind::ServerTraffic].into_iter().all(|kind| {
            log.secret(&self.client_random, kind)
                .is_some_and(|secret| secret.len() >= self.suite().hash().length())
        })
    }

    /// Uses the keys of a stage of TLS 1.3, or those of a later one if its secret was not logged.
    fn seal(&mut self, flow: Flow, stage: Stage, log: &KeyLog) {
        let is_client = self.client == Some(flow);
        let suite = self.suite();
        let stages = [stage, Stage::Application];
        let side = &mut self.sides[flow];
        let is_sealed = stages.into_iter().any(|stage| {
            let secret = log.secret(&self.client_random, secret_kind(stage, is_client));
            secret.is_some_and(|secret| side.seal_with(suite, secret, stage))
        });
        if !is_sealed {
            side.close();
        }
    }

    pub(super) fn suite(&self) -> Suite {
        self.parameters.suite.unwrap_or(Suite::new(0))
    }

    /// The master secret of TLS 1.0 to 1.2: that of the connection, or of the session that it resumes.
    pub(super) fn master(&self, log: &KeyLog) -> Option<Vec<u8>> {
        let own = log.secret(&self.client_random, SecretKind::Master);
        let offered = || self.offered.iter().filter(|id| !id.is_empty()).find_map(|id| log.resumed(id));
        own.or_else(offered).map(<[u8]>::to_vec)
    }

    /// The lines of a key log with the secrets of the connection. The log may have had only those of the session
    /// that it resumes.
    pub(super) fn secrets(&self, log: &KeyLog) -> String {
        let is_old = self.has_server_hello && self.parameters.version != TLS_1_3;
        match self.master(log).filter(|_| is_old) {
            Some(master) => log_line("CLIENT_RANDOM", &self.client_random, &master),
            None => log.session(&self.client_random),
        }
    }

    /// The keys of TLS 1.0 to 1.2.
    pub(super) fn protections(&self, master: &[u8]) -> Option<[Protection; 2]> {
        let negotiated = Negotiated {
            version: self.parameters.version,
            suite: self.suite(),
            encrypt_then_mac: self.encrypt_then_mac,
            client_random: &self.client_random,
            server_random: &self.server_random,
        };
        Protection::with_master_secret(&negotiated, master)
    }

    /// Processes ChangeCipherSpec of TLS 1.0 to 1.2: the sender uses the new keys from the next record on.
    pub(super) fn change_cipher(
        &mut self,
        flow: Flow,
        packet: PacketRef,
        shared: &mut Decryption,
        out: Out<'_>,
    ) {
        if self.parameters.version == 0 {
            // Clients of TLS 1.3 send it before early data.
            return;
        }
        if self.reason.is_none() && !self.has_client_hello() {
            self.sides[flow].phase = Phase::Joined;
            return;
        }
        if self.reason.is_none() {
            let log = &mut shared.log;
            if self.waits(log) {
                // The record is read again when the secret is there.
                let bytes = vec![20, 3, 3, 0, 1, 1];
                self.waiting = Some(vec![Waiting { flow, bytes, packet }]);
                return;
            }
            match self.master(log).and_then(|master| Some((self.protections(&master)?, master))) {
                Some(([client, server], master)) => {
                    log.set_used(&self.client_random);
                    if !self.offered[0].is_empty() {
                        log.remember(&self.offered[0], &master);
                    }
                    let is_client = self.client == Some(flow);
                    let side = &mut self.sides[flow];
                    side.messages.clear();
                    side.seal(if is_client { client } else { server }, Stage::Application);
                }
                None => self.reason = Some(Reason::NoSecrets(beginning(&self.client_random))),
            }
        }
        if self.reason.is_some() {
            self.sides[flow].close();
        }
        let is_plain = |side: &Side| matches!(side.phase, Phase::Plain);
        if !self.sides.iter().any(is_plain) {
            self.establish(out);
        }
    }
}
