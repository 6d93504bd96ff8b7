//! The state of the records of one direction.

use super::alert::Alert;
use super::handshake::Messages;
use super::protection::{HEADER, Protection};
use super::record;
use super::suites::Suite;
use crate::capture::packet_runs::PacketRuns;

/// The maximum length of a record without its header, in bytes (RFC 5246, section 6.2.3).
pub const MAX_BODY: usize = (1 << 14) + 2048;

/// The protection of the records of a direction at a time.
pub enum Phase {
    /// Not encrypted.
    Plain,
    /// Encrypted with known keys.
    Sealed(Box<Protection>, Stage),
    /// Encrypted. The handshake was not captured, and the keys are still to be found.
    Joined,
    /// Encrypted and not readable.
    Opaque,
}

/// The secret from which the keys of a direction are derived.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Stage {
    /// The early traffic secret of TLS 1.3.
    Early,
    /// The handshake traffic secret of TLS 1.3.
    Handshake,
    /// An application traffic secret of TLS 1.3, or the master secret of earlier versions.
    Application,
}

/// The state of a direction.
pub struct Side {
    pub phase: Phase,
    /// The sequence number of the next record.
    pub sequence: u64,
    /// The traffic secret that is in use, from which the next one is derived.
    pub secret: Vec<u8>,
    /// The beginning of the next record. During a search for one, all bytes that are still to be searched.
    pub pending: Vec<u8>,
    /// The packets with the pending bytes of a record, without the one that completes it.
    pub(in crate::capture) pending_packets: PacketRuns,
    /// Whether the next byte, after the pending ones, continues a record or begins one.
    pub is_aligned: bool,
    /// The number of bytes since the last record that could be read, if any are missing.
    pub missing: Option<u64>,
    pub messages: Messages,
    /// The number of records so far.
    pub records: u64,
    /// The first of the last records that were not authentic, and their number.
    pub failed: Option<(u64, u32)>,
    /// Whether a record could be decrypted.
    pub has_opened: bool,
    /// Whether decrypted data was found.
    pub has_data: bool,
    /// Whether records are padded.
    pub has_padding: bool,
    /// The number of bytes including those of gaps.
    pub received: u64,
    /// The last alert.
    pub alert: Option<Alert>,
}

impl Side {
    pub fn new(phase: Phase) -> Side {
        Side {
            phase,
            sequence: 0,
            secret: Vec::new(),
            pending: Vec::new(),
            pending_packets: PacketRuns::default(),
            is_aligned: true,
            missing: None,
            messages: Messages::default(),
            records: 0,
            failed: None,
            has_opened: false,
            has_data: false,
            has_padding: false,
            received: 0,
            alert: None,
        }
    }

    /// The memory that it has allocated, in bytes.
    pub fn memory(&self) -> usize {
        let keys = if matches!(self.phase, Phase::Sealed(..)) { KEYS } else { 0 };
        self.pending.capacity()
            + self.pending_packets.memory()
            + self.messages.memory()
            + self.secret.capacity()
            + keys
    }

    /// Uses other keys from the next record on.
    pub(crate) fn seal(&mut self, protection: Protection, stage: Stage) {
        self.phase = Phase::Sealed(Box::new(protection), stage);
        self.sequence = 0;
    }

    /// Uses the keys of a traffic secret from the next record on. Returns whether the suite is supported.
    pub(crate) fn seal_with(&mut self, suite: Suite, secret: &[u8], stage: Stage) -> bool {
        let Some(protection) = Protection::with_traffic_secret(suite, secret) else { return false };
        self.seal(protection, stage);
        self.secret = secret.to_vec();
        true
    }

    /// Stops reading the direction.
    pub fn close(&mut self) {
        self.phase = Phase::Opaque;
        self.pending = Vec::new();
        self.messages.clear();
        self.missing = None;
    }

    /// The length of the record that begins with a header, without the header. `None` if it is not a header.
    pub(crate) fn body_length(&self, header: &[u8; HEADER]) -> Option<usize> {
        record::header(header)
            .ok()
            .map(|(_, header)| header.length)
            .filter(|length| (1..=MAX_BODY).contains(length))
    }
}

/// An estimate of the memory for a cipher with its keys, in bytes.
const KEYS: usize = 1 << 10;
