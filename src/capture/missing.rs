//! The totals of what captures lack. [`Gap`](super::Gap) has the times, for the analysis.

use super::note::PROVIDE_KEY_LOG;
use super::{Duration, Period};

/// The reason why a connection can lack messages.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Lack {
    /// Sequence numbers or acknowledgments show packets that are not in the capture.
    Missed,
    /// The capture has only one direction.
    OneWay,
    /// The capture has only the beginning of a packet.
    Truncated,
    /// Data was captured, but has no place in the stream.
    Ignored,
    /// TLS was not decrypted, or only in part.
    Encrypted,
    /// The file has the directions out of time order, as if each was captured on an interface of its own.
    OutOfOrder,
    /// The capture is a copy of selected messages.
    Omitted,
}

impl Lack {
    const ALL: [Lack; 7] = [
        Lack::Missed,
        Lack::OneWay,
        Lack::Truncated,
        Lack::Ignored,
        Lack::Encrypted,
        Lack::OutOfOrder,
        Lack::Omitted,
    ];

    fn sentence(self, connections: &str) -> String {
        match self {
            Lack::Missed => {
                format!(
                    "the capture missed packets of {connections}, so messages can be missing or truncated"
                )
            }
            Lack::OneWay => {
                format!("the capture has only one direction of {connections}, so messages can be missing")
            }
            Lack::Truncated => {
                format!("packets of {connections} are truncated, so messages can be missing or truncated")
            }
            Lack::Ignored => format!(
                "TCP segments of {connections} were ignored (late, or after a port was reused), so messages can be \
                 missing"
            ),
            Lack::OutOfOrder => format!(
                "the two directions of {connections} are out of time order, so messages can be missing or unpaired; \
                 sort the file first: reordercap FILE sorted.pcapng"
            ),
            Lack::Omitted => format!(
                "a capture is a partial copy from `kdissect cut` or `scrub`, so it has only the selected messages of {connections}"
            ),
            Lack::Encrypted => {
                format!("TLS data of {connections} was not decrypted, so messages can be missing")
            }
        }
    }
}

/// The reasons that apply to one connection.
#[derive(Clone, Copy, Default)]
pub struct Lacks([bool; Lack::ALL.len()]);

impl Lacks {
    pub fn add(&mut self, lack: Lack) {
        self.0[lack as usize] = true;
    }
}

/// What captures lack of their Kafka traffic. The part of a connection before its first packet does not count.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Missing {
    /// The connections with each [`Lack`].
    connections: [Affected; Lack::ALL.len()],
    /// The time between files that none of them covers.
    between_files: Duration,
    /// Whether a connection, of any protocol, shows that the capture tool has paused.
    has_pause: bool,
    /// Whether a connection uses TLS, and there are no secrets at all.
    pub(super) lacks_key_log: bool,
}

impl Missing {
    /// One sentence for each reason why messages can be missing. There is none for a complete capture.
    pub fn sentences(&self) -> Vec<String> {
        let mut sentences = Vec::new();
        let is_unsorted = self.has(Lack::OutOfOrder);
        for (lack, affected) in Lack::ALL.into_iter().zip(&self.connections) {
            // Only the sorted file can show which packets are missing, rather than late.
            let may_be_late = is_unsorted && matches!(lack, Lack::Missed | Lack::OneWay);
            if !self.has(lack) || may_be_late {
                continue;
            }
            let mut sentence = lack.sentence(&affected.phrase());
            if lack == Lack::Encrypted && self.lacks_key_log {
                sentence += &format!("; {PROVIDE_KEY_LOG}");
            }
            sentences.push(sentence);
        }
        // Otherwise the missed packets are the evidence for the pause, and have been named.
        if self.has_pause && !self.has(Lack::Missed) {
            sentences.push("the capture seems to have been paused, so messages can be missing".to_owned());
        }
        if self.between_files > Duration::ZERO {
            let time = self.between_files;
            sentences.push(format!("{time} between the files were not captured, so messages can be missing"));
        }
        sentences
    }

    /// Whether any connection lacks messages for this reason.
    pub fn has(&self, lack: Lack) -> bool {
        !self.connections[lack as usize].lowest.is_empty()
    }

    pub(super) fn add_connection(&mut self, number: u64, lacks: Lacks) {
        for (affected, applies) in self.connections.iter_mut().zip(lacks.0) {
            if applies {
                affected.add(number);
            }
        }
    }

    /// Forgets the gaps, if they only stand for bytes that a client never logs. The notes on its log say which.
    pub(crate) fn forget_missed(&mut self) {
        self.connections[Lack::Missed as usize] = Affected::default();
    }

    pub(super) fn add_pause(&mut self) {
        self.has_pause = true;
    }

    pub(super) fn add_interruption(&mut self, period: Period) {
        self.between_files += period.duration();
    }
}

/// Some connections, of which the first are named.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
struct Affected {
    /// The lowest numbers, in ascending order.
    lowest: Vec<u64>,
    has_others: bool,
}

impl Affected {
    const MAX_NAMED: usize = 5;

    /// A connection can be added again, since its segments still arrive after it has been closed.
    fn add(&mut self, number: u64) {
        if let Err(place) = self.lowest.binary_search(&number) {
            self.lowest.insert(place, number);
        }
        if self.lowest.len() > Self::MAX_NAMED {
            self.lowest.pop();
            self.has_others = true;
        }
    }

    fn phrase(&self) -> String {
        let mut names = Vec::from_iter(self.lowest.iter().map(u64::to_string));
        let last = if self.has_others { "others".to_owned() } else { names.pop().unwrap_or_default() };
        if names.is_empty() {
            format!("connection {last}")
        } else {
            format!("connections {} and {last}", names.join(", "))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_connections_are_named_once() {
        let phrase = |numbers: &[u64]| {
            let mut affected = Affected::default();
            numbers.iter().for_each(|number| affected.add(*number));
            affected.phrase()
        };
        assert_eq!(phrase(&[7, 7]), "connection 7");
        assert_eq!(phrase(&[9, 2]), "connections 2 and 9");
        assert_eq!(phrase(&[5, 4, 3, 2, 1, 5]), "connections 1, 2, 3, 4 and 5");
        assert_eq!(phrase(&[6, 5, 4, 3, 2, 1]), "connections 1, 2, 3, 4, 5 and others");
        assert!(Missing::default().sentences().is_empty());
    }
}
