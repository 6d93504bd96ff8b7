//! The trust that a sender earns by counting the pieces of its messages correctly.
//!
//! A broker writes each Fetch response in several pieces. Examining all of them would take a sixth of the time of `list`
//! where most responses are small.

/// The number of messages that are examined before their like are believed.
const PROBATION: u8 = 8;

/// A short message that ends with a packet, just where its size field says.
#[derive(Clone, Copy)]
pub(super) struct Pieces {
    /// The API key and version.
    pub api: (i16, i16),
    /// The length of that packet.
    pub last: usize,
}

/// The latest messages of one API that were examined, and had the right size.
#[derive(Default)]
pub(super) struct TrackRecord {
    api: (i16, i16),
    count: u8,
    /// A bit for the length of each last piece. If a size leaves that piece out, an unfamiliar one seems to be the last.
    last_pieces: u128,
}

impl TrackRecord {
    pub fn add(&mut self, pieces: Pieces) {
        if pieces.api != self.api {
            *self = TrackRecord { api: pieces.api, ..TrackRecord::default() };
        }
        self.count = self.count.saturating_add(1);
        self.last_pieces |= pieces.bit();
    }

    pub fn vouches_for(&self, pieces: Pieces) -> bool {
        self.api == pieces.api && self.count >= PROBATION && self.last_pieces & pieces.bit() != 0
    }
}

impl Pieces {
    /// Long pieces share the highest bit. They are records, of any length.
    fn bit(self) -> u128 {
        1 << self.last.min(u128::BITS as usize - 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trust_is_earned_for_one_api_and_familiar_pieces() {
        let usual = Pieces { api: (1, 17), last: 3 };
        let mut record = TrackRecord::default();
        for _ in 0..PROBATION {
            assert!(!record.vouches_for(usual));
            record.add(usual);
        }
        assert!(record.vouches_for(usual));
        assert!(!record.vouches_for(Pieces { last: 274, ..usual }));
        assert!(!record.vouches_for(Pieces { api: (1, 16), ..usual }));
    }
}
