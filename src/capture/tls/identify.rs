//! Finding keys by trying: after gaps, and for connections whose handshake was not captured.

use super::connection::{Decryption, Opened, TLS_1_3, TlsConnection};
use super::key_log::{Random, SecretKind};
use super::negotiation::secret_kind;
use super::protection::{Content, Protection, Record, updated};
use super::side::{Phase, Stage};
use super::suites::Suite;
use crate::capture::tcp::Flow;

/// A round of attempts to find the session of a connection.
struct Round {
    suites: &'static [u16],
    stage: Stage,
    /// The number of key updates before the capture.
    updates: usize,
    /// The maximum number of sessions.
    sessions: usize,
    /// The maximum sequence number. AES-GCM needs none, since the number follows from the record.
    sequence: u64,
}

const GCM: &[u16] = &[0x1302, 0x1301];
const CHACHA: &[u16] = &[0x1303];
const CCM: &[u16] = &[0x1304, 0x1305];

/// The number of sessions that every round tries.
pub(super) const ALWAYS_TRIED: usize = 16;
/// The round that finds nearly all sessions.
const USUAL: Round =
    Round { suites: GCM, stage: Stage::Application, updates: 0, sessions: usize::MAX, sequence: 0 };
/// The other rounds, likely and cheap ones first. A connection that none finds is reported as not decrypted.
const ROUNDS: [Round; 7] = [
    Round { suites: CHACHA, stage: Stage::Application, updates: 0, sessions: 256, sequence: 64 },
    Round { suites: GCM, stage: Stage::Handshake, updates: 0, sessions: 4096, sequence: 0 },
    Round { suites: CHACHA, stage: Stage::Handshake, updates: 0, sessions: 256, sequence: 4 },
    Round { suites: GCM, stage: Stage::Application, updates: 1, sessions: 1024, sequence: 0 },
    Round { suites: GCM, stage: Stage::Application, updates: 2, sessions: 1024, sequence: 0 },
    Round { suites: CHACHA, stage: Stage::Application, updates: 0, sessions: ALWAYS_TRIED, sequence: 1024 },
    Round { suites: CCM, stage: Stage::Application, updates: 0, sessions: ALWAYS_TRIED, sequence: 128 },
];
/// The maximum sequence number if the session is known from the other side.
const MAX_SEQUENCE: u64 = 1 << 14;

/// An attempt to decrypt a record.
pub(super) struct Attempt<'r, 's> {
    pub flow: Flow,
    pub record: &'r Record<'r>,
    /// The buffer for the decrypted data.
    pub plain: &'r mut [u8],
    pub shared: &'s mut Decryption,
}

impl Attempt<'_, '_> {
    /// Tries the keys of a direction with up to `lost` sequence numbers after `first`. Returns the one that
    /// fits, and the content.
    pub fn search(&mut self, protection: &mut Protection, first: u64, lost: u64) -> Option<(u64, Content)> {
        protection.search(first, lost, self.record, self.plain, &mut self.shared.budget)
    }
}

impl TlsConnection {
    /// Tries other keys than the present ones. If the record is authentic, they are used from now on.
    pub(super) fn try_other_keys(&mut self, attempt: &mut Attempt<'_, '_>) -> Option<Opened> {
        let (flow, log) = (attempt.flow, &attempt.shared.log);
        let is_client = self.client == Some(flow);
        let missing = self.sides[flow].missing;
        let suite = self.suite();
        let secret = |stage| log.secret(&self.client_random, secret_kind(stage, is_client));
        let mut keys: Vec<(Suite, Vec<u8>, Stage)> = Vec::new();
        match &self.sides[flow].phase {
            Phase::Joined => return self.identify(attempt),
            Phase::Plain if !self.has_server_hello => {
                // The suite of early data is that of the resumed session.
                if let Some(secret) = secret(Stage::Early).filter(|_| is_client) {
                    let suites = Suite::with_secrets_of(secret.len());
                    keys.extend(suites.map(|suite| (suite, secret.to_vec(), Stage::Early)));
                } else {
                    return self.identify(attempt);
                }
            }
            // ChangeCipherSpec was lost.
            Phase::Plain if self.parameters.version != TLS_1_3 => {
                return self.search_all(attempt, TlsConnection::identify_old);
            }
            Phase::Sealed(_, stage) if self.parameters.version == TLS_1_3 => {
                for next in [Stage::Handshake, Stage::Application] {
                    if next > *stage
                        && let Some(secret) = secret(next)
                    {
                        keys.push((suite, secret.to_vec(), next));
                    }
                }
                // A key update was lost.
                if *stage == Stage::Application && missing.is_some() {
                    let secret = updated(suite.hash(), &self.sides[flow].secret);
                    keys.push((suite, secret, Stage::Application));
                }
            }
            _ => {}
        }
        let most = missing.map_or(0, |missing| (missing / 32 + 1).min(MAX_SEQUENCE));
        keys.into_iter()
            .find_map(|(suite, secret, stage)| self.try_secret(attempt, (suite, &secret, stage), most))
    }

    /// Tries a traffic secret. If the record is authentic, it is used from now on.
    fn try_secret(
        &mut self,
        attempt: &mut Attempt<'_, '_>,
        (suite, secret, stage): (Suite, &[u8], Stage),
        lost: u64,
    ) -> Option<Opened> {
        let mut protection = Protection::with_traffic_secret(suite, secret)?;
        let (sequence, content) = attempt.search(&mut protection, 0, lost)?;
        let side = &mut self.sides[attempt.flow];
        side.seal(protection, stage);
        side.secret = secret.to_vec();
        side.messages.clear();
        Some(Opened { sequence, content, lost: None })
    }

    /// The sessions whose secrets are tried.
    fn candidates(&self, shared: &mut Decryption, most: usize) -> Vec<Random> {
        if self.has_client_hello() {
            return vec![self.client_random];
        }
        let sessions: Vec<Random> = shared.log.unused().take(most.min(shared.budget.attempts())).collect();
        shared.budget.spend(size_of_val(&sessions[..]));
        sessions
    }

    /// Runs a search through all sessions. It has its own budget, which unlikely attempts cannot use up.
    fn search_all(
        &mut self,
        attempt: &mut Attempt<'_, '_>,
        search: impl FnOnce(&mut TlsConnection, &mut Attempt<'_, '_>) -> Option<Opened>,
    ) -> Option<Opened> {
        if self.has_client_hello() {
            return search(self, attempt);
        }
        attempt.shared.log.unused().next()?;
        std::mem::swap(&mut attempt.shared.budget, &mut attempt.shared.log.search);
        let opened = search(self, attempt);
        if opened.is_none() && attempt.shared.budget.attempts() == 0 {
            attempt
                .shared
                .log
                .budget
                .report("not all secrets were tried on TLS connections without a handshake");
        }
        std::mem::swap(&mut attempt.shared.budget, &mut attempt.shared.log.search);
        opened
    }

    /// Finds the secret of a direction in TLS 1.3 without the handshake.
    fn identify(&mut self, attempt: &mut Attempt<'_, '_>) -> Option<Opened> {
        if !matches!(self.parameters.version, 0 | TLS_1_3) {
            return self.search_all(attempt, TlsConnection::identify_old);
        }
        let usual = self.search_all(attempt, |connection, attempt| connection.round(&USUAL, attempt));
        usual.or_else(|| ROUNDS.iter().find_map(|round| self.round(round, attempt)))
    }

    fn round(&mut self, round: &Round, attempt: &mut Attempt<'_, '_>) -> Option<Opened> {
        let flow = attempt.flow;
        // The other side has shown the session and the suite.
        let is_known = self.has_client_hello() && self.parameters.suite.is_some();
        let sides: &[bool] = match self.client {
            Some(client) if client == flow => &[true],
            Some(_) => &[false],
            None => &[true, false],
        };
        let suites: Vec<Suite> = round.suites.iter().map(|id| Suite::new(*id)).collect();
        let suites = suites.iter().filter(|suite| self.parameters.suite.is_none_or(|own| own == **suite));
        let suites: Vec<Suite> = suites.copied().collect();
        let most = if is_known { MAX_SEQUENCE } else { round.sequence };
        for random in &self.candidates(attempt.shared, round.sessions) {
            for is_client in sides {
                let secret = attempt.shared.log.secret(random, secret_kind(round.stage, *is_client));
                let Some(secret) = secret.map(<[u8]>::to_vec) else { continue };
                for suite in suites.iter().filter(|suite| suite.hash().length() == secret.len()) {
                    let secret =
                        (0..round.updates).fold(secret.clone(), |secret, _| updated(suite.hash(), &secret));
                    let keys = (*suite, &secret[..], round.stage);
                    if let Some(opened) = self.try_secret(attempt, keys, most) {
                        attempt.shared.log.set_used(random);
                        self.client_random = *random;
                        self.client = Some(if *is_client { flow } else { !flow });
                        (self.parameters.version, self.parameters.suite) = (TLS_1_3, Some(*suite));
                        return Some(opened);
                    }
                }
            }
        }
        None
    }

    /// Finds the master secret of TLS 1.0 to 1.2 without the ClientHello. The ServerHello is needed.
    fn identify_old(&mut self, attempt: &mut Attempt<'_, '_>) -> Option<Opened> {
        let flow = attempt.flow;
        let is_client = self.client? == flow;
        let most = self.sides[flow].missing.unwrap_or(0) / 32 + 1;
        let known = self.client_random;
        for random in self.candidates(attempt.shared, usize::MAX) {
            self.client_random = random;
            let master = match attempt.shared.log.secret(&random, SecretKind::Master) {
                Some(master) => Some(master.to_vec()),
                None => self.master(&attempt.shared.log),
            };
            if let Some([client, server]) = master.and_then(|master| self.protections(&master)) {
                let mut protection = if is_client { client } else { server };
                let found = attempt.search(&mut protection, 0, most);
                if let Some((sequence, content)) = found {
                    attempt.shared.log.set_used(&random);
                    self.sides[flow].seal(protection, Stage::Application);
                    return Some(Opened { sequence, content, lost: None });
                }
            }
        }
        self.client_random = known;
        None
    }
}
