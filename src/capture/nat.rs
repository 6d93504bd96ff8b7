//! Connections that were captured twice, before and after their addresses were translated (NAT). This happens with
//! `tcpdump -i any` on a host of containers.
//!
//! Translation leaves the random sequence numbers as they are. So a segment with the same numbers and data as the first
//! of another connection, a moment later and at another hop, is its copy.

use std::collections::HashMap;

use foldhash::fast::RandomState;

use super::tcp::{Key, SeqNumber, Tcp};
use super::{CaptureNote, Duration, Endpoint, Segment, elapsed};

/// The number of first segments that are remembered, by their sequence numbers. Copies follow within a few packets.
const RECENT: usize = 1021;
/// The time within which a host forwards a packet.
const FORWARDING: Duration = Duration::from_millis(50);
/// The number of bytes of data that are compared.
const COMPARED: usize = 16;

/// The connections that were captured twice.
#[derive(Default)]
pub(super) struct Translations {
    /// The sequence numbers of `first`, which take less of the processor's cache.
    sequences: Vec<SeqNumber>,
    first: Vec<Option<(Segment<'static>, Option<[u8; COMPARED]>)>>,
    copies: HashMap<Key, Translation, RandomState>,
    /// The number of copies after those of forgotten connections were last removed.
    kept: usize,
    note: Option<CaptureNote>,
}

struct Translation {
    /// The sender and the sequence number of the first segment of the copy.
    source: Endpoint,
    sequence: SeqNumber,
    /// The sender and the receiver of its original.
    original: [Endpoint; 2],
}

impl Translations {
    /// The memory that grows with the number of connections, in bytes.
    #[inline]
    pub fn memory(&self) -> usize {
        self.copies.len() * 2 * size_of::<(Key, Translation)>()
    }

    /// The note for the end of the capture.
    pub fn take_note(&mut self) -> Option<CaptureNote> {
        self.note.take()
    }

    /// Remembers the first segment of a connection.
    pub fn opened(&mut self, segment: &Segment<'_>) {
        self.sequences.resize(RECENT, SeqNumber(0));
        self.first.resize(RECENT, None);
        let place = segment.sequence.0 as usize % RECENT;
        self.sequences[place] = segment.sequence;
        self.first[place] = Some((segment.with_payload(&[]), segment.payload.first_chunk().copied()));
    }

    /// If a segment is a copy, returns the sender and the receiver of its original.
    #[inline]
    pub fn original(&mut self, segment: &Segment<'_>, tcp: &Tcp) -> Option<[Endpoint; 2]> {
        let is_repeated = self.sequences.get(segment.sequence.0 as usize % RECENT) == Some(&segment.sequence);
        if is_repeated || !self.copies.is_empty() { self.look_up(segment, tcp) } else { None }
    }

    /// Forgets the copies of connections that `tcp` has forgotten.
    pub fn prune(&mut self, tcp: &Tcp) {
        self.copies.retain(|_, Translation { original: [from, to], .. }| tcp.knows(&Key::between(from, to)));
        self.kept = self.copies.len();
    }

    #[inline(never)]
    fn look_up(&mut self, segment: &Segment<'_>, tcp: &Tcp) -> Option<[Endpoint; 2]> {
        let key = Key::of(segment);
        if let Some(&Translation { source, sequence, original: [from, to] }) = self.copies.get(&key) {
            let is_new = segment.syn && segment.acknowledgment.is_none() && segment.sequence != sequence;
            if !is_new {
                return Some(if segment.source == source { [from, to] } else { [to, from] });
            }
            self.copies.remove(&key);
        }
        let (first, data) = self.first.get(segment.sequence.0 as usize % RECENT)?.as_ref()?;
        let Segment { source, destination, sequence, .. } = *segment;
        let is_copy = (first.sequence, first.acknowledgment, first.syn)
            == (sequence, segment.acknowledgment, segment.syn)
            && first.hop != segment.hop
            && data.as_ref() == segment.payload.first_chunk()
            && elapsed(first.time, segment.time).is_none_or(|delay| delay.abs() < FORWARDING)
            && Key::of(first) != key
            && (first.source == source || first.source.address != source.address);
        if !is_copy {
            return None;
        }
        let original = [first.source, first.destination];
        if self.copies.len() > 2 * self.kept {
            self.prune(tcp);
        }
        self.copies.insert(key, Translation { source, sequence, original });
        match &mut self.note {
            Some(CaptureNote::Translated { connections, .. }) => *connections += 1,
            none => {
                *none = Some(CaptureNote::Translated {
                    connections: 1,
                    shown: original,
                    copy: [source, destination],
                })
            }
        }
        Some(original)
    }
}
