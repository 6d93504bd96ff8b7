//! Whether a shorter key log could open a connection without a handshake. Before TLS 1.3, none can.

use super::content_type::{ALERT, APPLICATION_DATA};
use super::identify::ALWAYS_TRIED;
use super::key_log::{KeyLog, SecretKind};
use super::record;
use crate::capture::tcp::Flow;

/// The number of sessions that show whether a log has any of TLS 1.3.
const SAMPLE: usize = 1024;

#[derive(Default)]
pub(super) struct LimitedSearch {
    has_skipped_secrets: bool,
    is_before_1_3: bool,
    /// The first bytes of the last record of each direction. With AES-GCM in TLS 1.2, they are the high bytes of a
    /// counter (RFC 5288, section 3), which Java starts at zero. In TLS 1.3 they are random.
    nonces: [[u8; 5]; 2],
}

impl LimitedSearch {
    /// Looks for signs of the version in a segment.
    pub fn see(&mut self, flow: Flow, bytes: &[u8]) {
        let Ok((body, header)) = record::header(bytes) else { return };
        let Some(nonce) = body.first_chunk() else { return };
        if header.content_type == APPLICATION_DATA {
            self.is_before_1_3 |= std::mem::replace(&mut self.nonces[flow], *nonce) == *nonce;
        }
        // TLS 1.3 disguises encrypted alerts as data.
        self.is_before_1_3 |= header.content_type == ALERT && header.length == body.len();
    }

    /// Notes that no secret has matched.
    pub fn fail(&mut self, log: &KeyLog) {
        self.has_skipped_secrets = log.unused().nth(ALWAYS_TRIED).is_some();
    }

    /// Reports the limit at the end of the connection, if a secret that was skipped can be the right one.
    pub fn report(&self, log: &KeyLog) {
        let is_1_3 = |random| log.secret(&random, SecretKind::Master).is_none();
        if self.has_skipped_secrets && !self.is_before_1_3 && log.unused().take(SAMPLE).any(is_1_3) {
            log.budget.report_limit(
                "on TLS connections without a handshake, some secrets were only tried with AES-GCM",
                "if they use TLS 1.3, use a --keylog with fewer sessions",
            );
        }
    }
}
