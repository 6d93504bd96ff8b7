//! The secrets of many sessions in little memory: about 330 bytes for a session of TLS 1.3.

use super::key_log::{LABELS, Random, SecretKind};
use crate::support::budget::{Budget, Share, Table};

/// The memory of a session besides its row and its secrets: its place in the order, and the allocator's overhead.
const OVERHEAD: usize = size_of::<Random>() + 16;

/// Secrets by session. It has no `Debug`, so that they are never shown.
pub(super) struct Secrets {
    sessions: Table<Random, Session>,
    /// The sessions in the order of the log.
    order: Vec<Random>,
    /// The place of the session that was used last.
    recent: Option<usize>,
    /// The bytes of the secrets themselves.
    memory: usize,
    budget: Budget,
}

#[derive(Default)]
struct Session {
    /// The secrets in the order of their kinds, and the length of each.
    bytes: Box<[u8]>,
    lengths: [u8; 6],
    is_used: bool,
    place: usize,
}

impl Session {
    fn range(&self, kind: SecretKind) -> std::ops::Range<usize> {
        let start = self.lengths[..kind as usize].iter().copied().map(usize::from).sum();
        start..start + usize::from(self.lengths[kind as usize])
    }
}

const INCOMPLETE: &str = "secrets of TLS sessions were left out";

impl Secrets {
    pub fn new(budget: &Budget) -> Secrets {
        let sessions = Table::new(budget.account(Share::Connections, INCOMPLETE));
        Secrets { sessions, order: Vec::new(), recent: None, memory: 0, budget: budget.clone() }
    }

    /// The same secrets in the same order, all unused, and charged to another budget.
    pub fn copy_within(&self, budget: &Budget) -> Secrets {
        let mut copy = Secrets::new(budget);
        for random in &self.order {
            for (_, kind) in LABELS {
                if let Some(secret) = self.get(random, kind) {
                    copy.set(random, kind, secret);
                }
            }
        }
        copy
    }

    /// The number of sessions.
    pub fn len(&self) -> usize {
        self.order.len()
    }

    pub fn has(&self, random: &Random) -> bool {
        self.sessions.get(random).is_some()
    }

    pub fn get(&self, random: &Random, kind: SecretKind) -> Option<&[u8]> {
        let session = self.sessions.get(random)?;
        Some(&session.bytes[session.range(kind)]).filter(|secret| !secret.is_empty())
    }

    /// Adds or replaces a secret of at most 255 bytes, or reports that the budget has no room for it.
    pub fn set(&mut self, random: &Random, kind: SecretKind, secret: &[u8]) {
        let (known, place) = (self.sessions.get(random).map(|session| session.range(kind).len()), self.len());
        // The connections need some of the share, too.
        if known.is_none()
            && self.memory + place * 3 * OVERHEAD > self.budget.limit(Share::Connections) / 4 * 3
        {
            return self.budget.report(INCOMPLETE);
        }
        let added = secret.len().saturating_sub(known.unwrap_or(0));
        if !self.sessions.account().take(added + known.map_or(OVERHEAD, |_| 0)) {
            return;
        }
        let new = || (*random, Session { place, ..Session::default() });
        let Some(session) = self.sessions.get_or_insert_with(random, new) else { return };
        let old = session.range(kind);
        session.bytes = [&session.bytes[..old.start], secret, &session.bytes[old.end..]].concat().into();
        session.lengths[kind as usize] = secret.len() as u8;
        self.memory += added;
        if known.is_none() {
            self.order.push(*random);
        }
    }

    pub fn set_used(&mut self, random: &Random) {
        if let Some(session) = self.sessions.get_mut(random) {
            session.is_used = true;
            self.recent = Some(session.place);
        }
    }

    /// The unused sessions by their distance from the one that was used last, or else from an end of the log.
    pub fn unused(&self, from_end: bool) -> impl Iterator<Item = Random> {
        let near = self.recent.unwrap_or(if from_end { self.len() } else { 0 });
        let places =
            (0..self.len()).flat_map(move |distance| [Some(near + distance), near.checked_sub(distance + 1)]);
        let sessions = places.filter_map(|place| self.order.get(place?).copied());
        sessions.filter(|random| self.sessions.get(random).is_some_and(|session| !session.is_used))
    }
}
