//! Key logs: the secrets of TLS sessions, as clients and servers write them for debugging.
//!
//! ```text
//! CLIENT_RANDOM <client random> <master secret>                     TLS 1.0 to 1.2
//! CLIENT_TRAFFIC_SECRET_0 <client random> <secret>                  TLS 1.3, one line per secret
//! RSA Session-ID:<session id> Master-Key:<master secret>            TLS 1.0 to 1.2, by some Java agents
//! ```
//!
//! Comments, unknown labels and other text are skipped. The format is that of RFC 9850.

use std::fmt;
use std::io::{self, Read};

use sha2::{Digest, Sha256};

use super::protection;
use super::secrets::Secrets;
use crate::protocol::codec::hex;
use crate::support::budget::Budget;
use crate::support::{escape, text_file};

/// The client random of a session.
pub type Random = [u8; 32];

/// The kind of a secret.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SecretKind {
    /// The master secret of TLS 1.0 to 1.2.
    Master,
    /// The client's early traffic secret.
    ClientEarly,
    /// The client's handshake traffic secret.
    ClientHandshake,
    /// The server's handshake traffic secret.
    ServerHandshake,
    /// The client's first application traffic secret.
    ClientTraffic,
    /// The server's first application traffic secret.
    ServerTraffic,
}

/// The labels of the secrets that are needed.
pub(super) const LABELS: [(&str, SecretKind); 6] = [
    ("CLIENT_RANDOM", SecretKind::Master),
    ("CLIENT_EARLY_TRAFFIC_SECRET", SecretKind::ClientEarly),
    ("CLIENT_HANDSHAKE_TRAFFIC_SECRET", SecretKind::ClientHandshake),
    ("SERVER_HANDSHAKE_TRAFFIC_SECRET", SecretKind::ServerHandshake),
    ("CLIENT_TRAFFIC_SECRET_0", SecretKind::ClientTraffic),
    ("SERVER_TRAFFIC_SECRET_0", SecretKind::ServerTraffic),
];

/// The length of a master secret in bytes.
const MASTER: usize = 48;
/// The length of a line that is looked at. Lines with secrets have less than 200 bytes.
const MAX_LINE: usize = 4 << 10;
/// The maximum number of notes until they are taken. Further ones would say the same about other lines.
const MAX_NOTES: usize = 64;

/// A key log that is being read.
struct Source {
    name: String,
    read: Box<dyn Read + Send>,
    lines: Lines,
}

/// The lines read so far.
#[derive(Default)]
struct Lines {
    /// The number of complete lines.
    count: u64,
    /// The beginning of the next line.
    partial: Vec<u8>,
    /// Whether a line has had a secret.
    has_secret: bool,
}

/// The secrets of TLS sessions.
pub struct KeyLog {
    sources: Vec<Source>,
    /// Secrets by client random.
    sessions: Secrets,
    /// Master secrets by the hash of a session id or ticket.
    resumable: Secrets,
    pub(super) budget: Budget,
    /// The work that may still be spent on trying all sessions, for connections without a ClientHello.
    pub(super) search: protection::Budget,
    notes: Vec<KeyLogNote>,
    /// Whether secrets can still be added while a capture is read.
    pub is_growing: bool,
}

/// A note about a key log. It never contains parts of the log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KeyLogNote {
    /// The name of the log.
    pub name: String,
    /// The kind of note.
    pub kind: KeyLogNoteKind,
}

/// The kinds of notes about key logs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum KeyLogNoteKind {
    /// A line with a known label is malformed.
    Malformed {
        /// The number of the line, from 1.
        line: u64,
        /// What was expected.
        expected: &'static str,
    },
    /// The log cannot be read any further.
    Unreadable(io::ErrorKind),
}

impl fmt::Display for KeyLogNote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: ", escape::line(&self.name))?;
        match self.kind {
            KeyLogNoteKind::Malformed { line, expected } => {
                write!(f, "line {line} skipped: expected {expected}")
            }
            KeyLogNoteKind::Unreadable(error) => write!(f, "{error}"),
        }
    }
}

impl fmt::Debug for KeyLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KeyLog").field("sessions", &self.sessions.len()).finish_non_exhaustive()
    }
}

impl Default for KeyLog {
    fn default() -> KeyLog {
        KeyLog::new(&Budget::default())
    }
}

impl KeyLog {
    /// Creates a log without secrets. They are charged to the budget.
    pub fn new(budget: &Budget) -> KeyLog {
        KeyLog {
            sources: Vec::new(),
            sessions: Secrets::new(budget),
            resumable: Secrets::new(budget),
            budget: budget.clone(),
            search: protection::Budget(budget.bytes() as u64),
            notes: Vec::new(),
            is_growing: false,
        }
    }

    /// Adds a log and reads it to its present end. [`KeyLog::refresh`] reads what is appended later.
    pub fn add(&mut self, name: String, read: Box<dyn Read + Send>) {
        self.sources.push(Source {
            name,
            read: Box::new(text_file::Stream::new(read)),
            lines: Lines::default(),
        });
        self.refresh();
    }

    /// Adds the lines of a log that is complete.
    pub fn add_text(&mut self, name: &str, text: &[u8]) {
        self.read(name, &mut text_file::Stream::new(text), &mut Lines::default());
    }

    /// Whether there are no logs and no secrets.
    pub fn is_empty(&self) -> bool {
        self.sources.is_empty() && self.sessions.len() + self.resumable.len() == 0
    }

    /// The logs in which no secret was found so far, each with whether it is empty.
    pub fn without_secrets(&self) -> impl Iterator<Item = (&str, bool)> {
        let sources = self.sources.iter().filter(|source| !source.lines.has_secret);
        sources
            .map(|Source { name, lines, .. }| (name.as_str(), lines.count == 0 && lines.partial.is_empty()))
    }

    /// Reads what was appended to the logs.
    pub(crate) fn refresh(&mut self) {
        let mut sources = std::mem::take(&mut self.sources);
        for Source { name, read, lines } in &mut sources {
            if !self.read(name, read, lines) {
                *read = Box::new(io::empty());
            }
        }
        self.sources = sources;
    }

    /// Reads a log to its present end. Returns whether it can be read again.
    fn read(&mut self, name: &str, read: &mut dyn Read, lines: &mut Lines) -> bool {
        let mut chunk = [0; 16 << 10];
        loop {
            match read.read(&mut chunk) {
                Ok(0) => break,
                Ok(length) => self.lines(name, lines, &chunk[..length]),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => {
                    self.note(name, KeyLogNoteKind::Unreadable(error.kind()));
                    return false;
                }
            }
        }
        self.last_line(lines);
        true
    }

    /// Takes the notes since the last call.
    pub fn take_notes(&mut self) -> Vec<KeyLogNote> {
        std::mem::take(&mut self.notes)
    }

    /// A secret of a session.
    pub fn secret(&self, random: &Random, kind: SecretKind) -> Option<&[u8]> {
        self.sessions.get(random, kind)
    }

    /// The secrets so far, without the logs and their notes, and charged to another budget.
    pub(crate) fn copy_within(&self, budget: &Budget) -> KeyLog {
        KeyLog {
            sessions: self.sessions.copy_within(budget),
            resumable: self.resumable.copy_within(budget),
            ..KeyLog::new(budget)
        }
    }

    /// Records that a connection has the secrets of a session.
    pub(super) fn set_used(&mut self, random: &Random) {
        self.sessions.set_used(random);
    }

    /// The lines of a key log with the secrets of a session.
    pub(super) fn session(&self, random: &Random) -> String {
        LABELS
            .iter()
            .filter_map(|(label, kind)| Some(log_line(label, random, self.secret(random, *kind)?)))
            .collect()
    }

    /// Whether there are secrets of a session.
    pub(super) fn has(&self, random: &Random) -> bool {
        self.sessions.has(random)
    }

    /// The sessions that no connection has used. Those logged near the one that was used last come first.
    pub(super) fn unused(&self) -> impl Iterator<Item = Random> {
        self.sessions.unused(self.is_growing)
    }

    /// The master secret of an earlier session with this session id or ticket.
    pub(super) fn resumed(&self, id: &[u8]) -> Option<&[u8]> {
        self.resumable.get(&resumption_key(id), SecretKind::Master)
    }

    /// Remembers the master secret of a session for connections that resume it.
    pub(super) fn remember(&mut self, id: &[u8], master: &[u8]) {
        self.resumable.set(&resumption_key(id), SecretKind::Master, master);
    }

    fn lines(&mut self, name: &str, lines: &mut Lines, text: &[u8]) {
        for piece in text.split_inclusive(|byte| *byte == b'\n') {
            let room = MAX_LINE.saturating_sub(lines.partial.len());
            if let Some(end) = piece.strip_suffix(b"\n") {
                lines.count += 1;
                let result = if lines.partial.is_empty() {
                    self.line(&end[..end.len().min(MAX_LINE)])
                } else {
                    lines.partial.extend(&end[..end.len().min(room)]);
                    self.line(&lines.partial)
                };
                lines.partial.clear();
                lines.has_secret |= result == Ok(true);
                if let Err(expected) = result {
                    self.note(name, KeyLogNoteKind::Malformed { line: lines.count, expected });
                }
            } else {
                lines.partial.extend(&piece[..piece.len().min(room)]);
            }
        }
    }

    /// Reads the last line if it is complete except for the line break. More of it can follow, which then
    /// replaces the secret.
    fn last_line(&mut self, lines: &mut Lines) {
        if !lines.partial.is_empty() {
            lines.has_secret |= self.line(&lines.partial) == Ok(true);
        }
    }

    /// Returns whether the line has a secret.
    fn line(&mut self, line: &[u8]) -> Result<bool, &'static str> {
        let mut words = line.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty());
        let Some(label) = words.next() else { return Ok(false) };
        if label == b"RSA" {
            let mut field = |name: &[u8]| words.next()?.strip_prefix(name);
            // The same label has other fields in very old logs.
            let Some(id) = field(b"Session-ID:") else { return Ok(false) };
            let id = hex::parse(id).filter(|id| id.len() <= 32).ok_or("a session id in hex")?;
            let master = field(b"Master-Key:").and_then(hex::parse);
            let master = master.filter(|master| master.len() == MASTER);
            let master = master.ok_or("a master key of 96 hex digits")?;
            if !id.is_empty() {
                self.remember(&id, &master);
            }
            return Ok(!id.is_empty());
        }
        let Some((_, kind)) = LABELS.iter().find(|(name, _)| name.as_bytes() == label) else {
            return Ok(false);
        };
        let random = words.next().and_then(hex::parse).and_then(|random| Random::try_from(random).ok());
        let random = random.ok_or("a client random of 64 hex digits")?;
        let secret = words.next().and_then(hex::parse).unwrap_or_default();
        let (is_valid, expected) = match kind {
            SecretKind::Master => (secret.len() == MASTER, "a master secret of 96 hex digits"),
            _ => (matches!(secret.len(), 32 | 48), "a traffic secret of 64 or 96 hex digits"),
        };
        if !is_valid {
            return Err(expected);
        }
        self.sessions.set(&random, *kind, &secret);
        Ok(true)
    }

    fn note(&mut self, name: &str, kind: KeyLogNoteKind) {
        if self.notes.len() < MAX_NOTES {
            self.notes.push(KeyLogNote { name: name.to_owned(), kind });
        }
    }
}

/// A line of a key log.
pub(super) fn log_line(label: &str, random: &Random, secret: &[u8]) -> String {
    format!("{label} {} {}\n", hex::digits(random), hex::digits(secret))
}

/// Session ids have at most 32 bytes, tickets usually more.
fn resumption_key(id: &[u8]) -> Random {
    Sha256::digest(id).into()
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    fn text(label: &str, random: u8, secret: u8, length: usize) -> String {
        let hex = |byte: u8, length| format!("{byte:02x}").repeat(length);
        format!("{label} {} {}", hex(random, 32), hex(secret, length))
    }

    #[test]
    fn secrets_are_found_by_their_client_random() {
        let log = [
            "# comment".to_owned(),
            text("CLIENT_RANDOM", 1, 2, 48),
            text("CLIENT_TRAFFIC_SECRET_0", 3, 4, 32) + "\r",
            text("SERVER_TRAFFIC_SECRET_0", 3, 5, 32),
            text("EXPORTER_SECRET", 3, 6, 32),
            format!("RSA Session-ID:{} Master-Key:{}", "0a".repeat(32), "0b".repeat(48)),
            "other text\n".to_owned(),
        ];
        let mut keys = KeyLog::default();
        assert!(keys.is_empty());
        keys.add_text("keys", log.join("\n").as_bytes());
        assert_eq!(keys.secret(&[1; 32], SecretKind::Master), Some(&[2; 48][..]));
        keys.set_used(&[1; 32]);
        assert_eq!(Vec::from_iter(keys.unused()), [[3; 32]]);
        assert_eq!(keys.secret(&[3; 32], SecretKind::ClientTraffic), Some(&[4; 32][..]));
        assert_eq!(keys.secret(&[3; 32], SecretKind::ServerTraffic), Some(&[5; 32][..]));
        assert_eq!(keys.secret(&[3; 32], SecretKind::Master), None);
        assert_eq!(keys.secret(&[4; 32], SecretKind::Master), None);
        assert_eq!(keys.resumed(&[10; 32]), Some(&[11; 48][..]));
        assert_eq!(keys.resumed(&[11; 32]), None);
        assert_eq!(keys.take_notes(), []);
    }

    #[test]
    fn malformed_lines_are_noted_without_their_content() {
        let log = [
            text("CLIENT_RANDOM", 1, 2, 47),
            text("CLIENT_RANDOM", 0xab, 2, 48).replacen("ab", "xy", 1),
            text("SERVER_TRAFFIC_SECRET_0", 1, 2, 20),
            "CLIENT_RANDOM".to_owned(),
            "RSA Session-ID:00 Master-Key:00\n".to_owned(),
        ];
        let mut keys = KeyLog::default();
        keys.add_text("keys", log.join("\n").as_bytes());
        let notes: Vec<String> = keys.take_notes().iter().map(KeyLogNote::to_string).collect();
        assert_eq!(
            notes,
            [
                "keys: line 1 skipped: expected a master secret of 96 hex digits",
                "keys: line 2 skipped: expected a client random of 64 hex digits",
                "keys: line 3 skipped: expected a traffic secret of 64 or 96 hex digits",
                "keys: line 4 skipped: expected a client random of 64 hex digits",
                "keys: line 5 skipped: expected a master key of 96 hex digits",
            ]
        );
        assert!(keys.is_empty());
    }

    /// A file that grows: each element is appended after the end was reached.
    struct Growing(VecDeque<Vec<u8>>);

    impl Read for Growing {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            let next = self.0.pop_front().unwrap_or_default();
            buffer[..next.len()].copy_from_slice(&next);
            Ok(next.len())
        }
    }

    #[test]
    fn appended_lines_are_read_later() {
        let (first, second) = (text("CLIENT_RANDOM", 1, 2, 48), text("CLIENT_TRAFFIC_SECRET_0", 3, 4, 48));
        let pieces = [first[..100].to_owned(), String::new(), first[100..].to_owned() + "\n"]
            .into_iter()
            // What has been written of the second secret looks complete.
            .chain([second[..second.len() - 32].to_owned(), String::new()])
            .chain([second[second.len() - 32..].to_owned()]);
        let mut keys = KeyLog::default();
        keys.add("keys".to_owned(), Box::new(Growing(pieces.map(String::into_bytes).collect())));
        assert_eq!(keys.secret(&[1; 32], SecretKind::Master), None);
        keys.refresh();
        assert_eq!(keys.secret(&[1; 32], SecretKind::Master), Some(&[2; 48][..]));
        assert_eq!(keys.secret(&[3; 32], SecretKind::ClientTraffic), Some(&[4; 32][..]));
        keys.refresh();
        assert_eq!(keys.secret(&[3; 32], SecretKind::ClientTraffic), Some(&[4; 48][..]));
        assert_eq!(keys.take_notes(), []);
    }

    #[test]
    fn debugging_does_not_show_secrets() {
        let mut keys = KeyLog::default();
        keys.add_text("keys", text("CLIENT_RANDOM", 1, 0xee, 48).as_bytes());
        assert_eq!(format!("{keys:?}"), "KeyLog { sessions: 1, .. }");
    }
}
