//! Reassembly of IP fragments (RFC 791, RFC 8200) in bounded memory.
//!
//! `etherparse::defrag` is not used: it has no memory limit, and it does not accept truncated packets.

use std::collections::{BTreeMap, VecDeque};

use etherparse::IpNumber;

use super::decapsulate::{Addresses, Layer};
use super::note::{LayerNote, LayerNoteKind};
use super::packet_slice::PacketSlice;
use crate::capture::file::{Notes, Packet};
use crate::capture::{Duration, Time, elapsed};

/// The maximum number of incomplete datagrams. Fragments that never complete must not use up the memory; a
/// note reports what is dropped.
const MAX_DATAGRAMS: usize = 256;
/// The maximum memory of all incomplete datagrams, in bytes, and the maximum number of fragments of each.
const MAX_BYTES: usize = 4 << 20;
const MAX_FRAGMENTS: usize = 2048;
/// The maximum age of an incomplete datagram. Linux waits 30 seconds, RFC 8200 asks for 60.
const MAX_AGE: Duration = Duration::from_secs(60);
/// The maximum length of a datagram, in bytes.
const MAX_DATAGRAM_LEN: usize = 65535;
/// The memory that a fragment takes in addition to its bytes.
const OVERHEAD: usize = 2 * size_of::<(usize, Part)>() + 16;

/// A fragment of a datagram.
pub(super) struct Fragment<'d> {
    pub key: Key,
    /// The protocol of the datagram's payload, as this fragment has it.
    pub protocol: IpNumber,
    /// The offset in the datagram, in bytes.
    pub offset: usize,
    /// The MF flag: other fragments follow.
    pub more: bool,
    pub slice: PacketSlice<'d>,
}

/// The fields that identify the datagram of a fragment.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Key {
    pub addresses: Addresses,
    pub identification: u32,
    pub protocol: IpNumber,
}

/// The payload of a reassembled IP datagram.
pub(super) struct Datagram {
    /// The captured bytes up to the first gap.
    pub data: Vec<u8>,
    pub wire: usize,
    pub layer: Layer,
}

/// Incomplete datagrams, oldest first.
#[derive(Default)]
pub(super) struct Fragments {
    partial: VecDeque<PartialDatagram>,
    bytes: usize,
}

struct PartialDatagram {
    key: Key,
    /// The number and time of the packet with the first captured fragment.
    packet: u64,
    time: Option<Time>,
    /// The fragments by offset. They do not overlap.
    parts: BTreeMap<usize, Part>,
    /// The number of bytes of the datagram that they cover.
    covered: usize,
    /// The memory that they take, in bytes.
    memory: usize,
    /// The length of the datagram, once its last fragment is known.
    wire: Option<usize>,
    /// The protocol in the fragment with offset 0.
    protocol: Option<IpNumber>,
}

struct Part {
    /// The captured bytes.
    data: Vec<u8>,
    end: usize,
}

impl Fragments {
    /// Adds a fragment. Returns the datagram if it is complete.
    pub fn add(
        &mut self,
        fragment: &Fragment<'_>,
        packet: &Packet<'_>,
        notes: &mut Notes<LayerNote>,
    ) -> Option<Datagram> {
        self.drop_expired(packet.time, notes);
        let index = self.partial.iter().position(|partial| partial.key == fragment.key);
        let index = index.unwrap_or_else(|| {
            self.partial.push_back(PartialDatagram {
                key: fragment.key,
                packet: packet.number,
                time: packet.time,
                parts: BTreeMap::new(),
                covered: 0,
                memory: 0,
                wire: None,
                protocol: None,
            });
            self.partial.len() - 1
        });
        let partial = &mut self.partial[index];
        let before = partial.memory;
        match partial.add(fragment) {
            Ok(()) => self.bytes = self.bytes - before + partial.memory,
            Err(kind) => {
                notes.add(LayerNote { packet: packet.number, kind });
                self.bytes -= before;
                self.partial.remove(index);
                return None;
            }
        }
        if partial.is_complete() {
            self.bytes -= partial.memory;
            return self.partial.remove(index).and_then(PartialDatagram::datagram);
        }
        while self.partial.len() > MAX_DATAGRAMS || self.bytes > MAX_BYTES {
            self.drop_oldest(notes, |fragments| LayerNoteKind::TooManyFragments { fragments });
        }
        None
    }

    /// Drops all incomplete datagrams and adds a note for each.
    pub fn drop_all(&mut self, notes: &mut Notes<LayerNote>) {
        while !self.partial.is_empty() {
            self.drop_oldest(notes, |fragments| LayerNoteKind::FragmentsMissing { fragments });
        }
    }

    fn drop_expired(&mut self, now: Option<Time>, notes: &mut Notes<LayerNote>) {
        let is_expired = |partial: &PartialDatagram| elapsed(partial.time, now) > Some(MAX_AGE);
        while self.partial.front().is_some_and(is_expired) {
            self.drop_oldest(notes, |fragments| LayerNoteKind::FragmentsMissing { fragments });
        }
    }

    fn drop_oldest(&mut self, notes: &mut Notes<LayerNote>, kind: impl Fn(usize) -> LayerNoteKind) {
        if let Some(partial) = self.partial.pop_front() {
            self.bytes -= partial.memory;
            notes.add(LayerNote { packet: partial.packet, kind: kind(partial.parts.len()) });
        }
    }
}

impl PartialDatagram {
    fn add(&mut self, fragment: &Fragment<'_>) -> Result<(), LayerNoteKind> {
        let (start, end) = (fragment.offset, fragment.offset + fragment.slice.wire);
        let data = fragment.slice.data;
        let last_end = self.parts.last_key_value().map_or(0, |(_, part)| part.end);
        let is_too_far = match self.wire {
            Some(wire) => end > wire || !fragment.more && end != wire,
            None => !fragment.more && end < last_end,
        };
        if end > MAX_DATAGRAM_LEN || is_too_far || self.parts.len() >= MAX_FRAGMENTS {
            return Err(LayerNoteKind::FragmentRange);
        }
        // An empty fragment in the middle contributes nothing.
        if start == end && fragment.more {
            return Ok(());
        }
        if let Some(same) = self.parts.get(&start).filter(|part| part.end == end) {
            // Captures on several interfaces have packets twice.
            return if same.data == data { Ok(()) } else { Err(LayerNoteKind::FragmentsOverlap) };
        }
        // Since the parts do not overlap, only the last one that begins before `end` can reach beyond
        // `start`.
        let before = self.parts.range(..end).next_back();
        if before.is_some_and(|(other, part)| *other >= start || part.end > start) {
            return Err(LayerNoteKind::FragmentsOverlap);
        }
        if !fragment.more {
            self.wire = Some(end);
        }
        if start == 0 {
            self.protocol = Some(fragment.protocol);
        }
        self.parts.insert(start, Part { data: data.to_vec(), end });
        self.covered += end - start;
        self.memory += data.len() + OVERHEAD;
        Ok(())
    }

    fn is_complete(&self) -> bool {
        self.wire == Some(self.covered)
    }

    /// The datagram, up to the first truncated fragment.
    fn datagram(self) -> Option<Datagram> {
        let mut data = Vec::with_capacity(self.wire?);
        for (start, part) in &self.parts {
            data.extend_from_slice(&part.data);
            if part.data.len() < part.end - start {
                break;
            }
        }
        Some(Datagram { data, wire: self.wire?, layer: Layer::Protocol(self.protocol?, self.key.addresses) })
    }
}
