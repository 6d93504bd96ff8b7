//! From the first byte of a packet to its TCP segment: link layers, tags, tunnels, IP and its fragments.
//!
//! - Link types: Ethernet, Linux cooked v1 and v2, BSD loopback, raw IP, PPP, PPPoE, Cisco HDLC, PKTAP, NFLOG,
//!   IEEE 802.11.
//! - Below IP: VLAN tags, 802.2 with SNAP, MPLS, PPPoE. Tunnels: GRE, VXLAN, Geneve, IP in IP, authentication
//!   headers.
//! - The length of a segment comes from IP, since padding can follow. Only if segmentation offload left no
//!   length there is the captured length used. Checksums are not verified, since offload leaves them to the
//!   network card.
//!
//! Packets with truncated or invalid headers are skipped with a note. Packets without TCP are only counted.

mod decapsulate;
mod fragments;
mod gre;
mod ip;
mod link;
mod mpls;
mod note;
mod packet_slice;
mod ppp;
pub(super) mod tcp;
mod udp;
mod wireless;

pub use note::{Header, LayerNote, LayerNoteKind};

use pcap_parser::Linktype;

use super::Segment;
use super::file::{MAX_PACKET_LEN, Notes, Packet};
use super::layers::decapsulate::{Innermost, Layer, decapsulate};
use super::layers::fragments::Fragments;
use super::layers::packet_slice::PacketSlice;
use super::layers::tcp::TcpSegment;
use super::other_traffic::{OtherKind, OtherTraffic};

/// Extracts the TCP segment of each packet. IP fragments are reassembled in bounded memory.
pub struct Layers {
    fragments: Fragments,
    /// The payload of the datagram that was reassembled last.
    datagram: Vec<u8>,
    notes: Notes<LayerNote>,
    skipped: SkippedPackets,
    /// Whether the note about missing IP lengths has been written.
    reported_offload: bool,
    /// The number of the last packet.
    packet: u64,
    /// Whether the last packet was an IP fragment.
    was_fragment: bool,
}

impl Default for Layers {
    fn default() -> Layers {
        Layers::new()
    }
}

impl Layers {
    /// Creates an extractor without incomplete datagrams.
    pub fn new() -> Layers {
        Layers {
            fragments: Fragments::default(),
            datagram: Vec::new(),
            notes: Notes::new(),
            skipped: SkippedPackets::default(),
            reported_offload: false,
            packet: 0,
            was_fragment: false,
        }
    }

    /// Whether the last packet was an IP fragment.
    pub fn was_fragment(&self) -> bool {
        self.was_fragment
    }

    /// Returns the TCP segment that a packet contains or completes, or `None` if there is none.
    ///
    /// # Errors
    /// Returns a note if the link type is not supported or a header cannot be read. Other packets are not
    /// affected.
    #[inline]
    pub fn segment<'p>(&'p mut self, packet: &Packet<'p>) -> Result<Option<Segment<'p>>, LayerNote> {
        Ok(self.tcp_segment(packet)?.map(|segment| segment.of(packet)))
    }

    /// Like [`Layers::segment`], with the TCP options. Only the comparison of files needs the timestamp in them.
    #[inline]
    pub(super) fn tcp_segment<'p>(
        &'p mut self,
        packet: &Packet<'p>,
    ) -> Result<Option<TcpSegment<'p>>, LayerNote> {
        self.packet = packet.number;
        self.was_fragment = false;
        let mut offload = false;
        let found = innermost(packet, &mut offload);
        if offload && !self.reported_offload {
            self.reported_offload = true;
            self.notes.add(LayerNote { packet: packet.number, kind: LayerNoteKind::Offload });
        }
        let note = |kind| LayerNote { packet: packet.number, kind };
        match found.map_err(note)? {
            Innermost::Segment(segment) => Ok(Some(segment)),
            other @ (Innermost::Datagram(_) | Innermost::Other(_)) => {
                self.skipped.add(&other).map(|()| None).map_err(note)
            }
            Innermost::Fragment(fragment) => {
                self.was_fragment = true;
                let Some(mut done) = self.fragments.add(&fragment, packet, &mut self.notes) else {
                    return Ok(None);
                };
                // The reassembled datagram can be a tunnel that contains a fragment.
                for _ in 0..decapsulate::MAX_TUNNELS {
                    std::mem::swap(&mut self.datagram, &mut done.data);
                    let slice = PacketSlice { data: &self.datagram, wire: done.wire };
                    let Ok(Innermost::Fragment(inner)) = decapsulate(done.layer, slice, &mut offload) else {
                        break;
                    };
                    match self.fragments.add(&inner, packet, &mut self.notes) {
                        Some(whole) => done = whole,
                        None => return Ok(None),
                    }
                }
                let slice = PacketSlice { data: &self.datagram, wire: done.wire };
                match decapsulate(done.layer, slice, &mut offload).map_err(note)? {
                    Innermost::Segment(segment) => Ok(Some(segment)),
                    other => self.skipped.add(&other).map(|()| None).map_err(note),
                }
            }
        }
    }

    /// Adds a note for each datagram that is still incomplete. To be called after the last packet.
    pub fn finish(&mut self) {
        self.fragments.drop_all(&mut self.notes);
    }

    /// Takes the counts of the packets without TCP.
    pub(super) fn take_other_traffic(&mut self) -> OtherTraffic {
        std::mem::take(&mut self.skipped.traffic)
    }

    /// Whether [`Layers::take_notes`] would return any.
    #[inline]
    pub(super) fn has_notes(&self) -> bool {
        !self.notes.is_empty()
    }

    /// Takes the notes since the last call, except those returned by [`Layers::segment`].
    pub fn take_notes(&mut self) -> std::vec::Drain<'_, LayerNote> {
        let packet = self.packet;
        self.notes.take(|notes| LayerNote { packet, kind: LayerNoteKind::Omitted { notes } })
    }
}

/// The packets without TCP.
#[derive(Default)]
struct SkippedPackets {
    traffic: OtherTraffic,
    /// Whether the note about a tunnel on an unknown port has been written.
    reported_tunnel: bool,
}

impl SkippedPackets {
    /// Counts a packet. The first that seems to hide TCP gets a note, since a capture can have other messages.
    #[cold]
    fn add(&mut self, content: &Innermost<'_>) -> Result<(), LayerNoteKind> {
        let kind = match content {
            Innermost::Datagram(datagram) => datagram.kind(),
            Innermost::Other(kind) => *kind,
            Innermost::Segment(_) | Innermost::Fragment(_) => return Ok(()),
        };
        self.traffic.add(kind);
        if let OtherKind::Udp { port, tunnel: Some(tunnel) } = kind
            && !self.reported_tunnel
        {
            self.reported_tunnel = true;
            return Err(LayerNoteKind::UnknownTunnel { tunnel, port });
        }
        Ok(())
    }
}

#[inline]
fn innermost<'p>(packet: &Packet<'p>, offload: &mut bool) -> Result<Innermost<'p>, LayerNoteKind> {
    let wire = match packet.original_length {
        wire @ ..=MAX_PACKET_LEN => wire as usize,
        _ => packet.data.len(),
    };
    let slice = PacketSlice { data: packet.data, wire: wire.max(packet.data.len()) };
    decapsulate(Layer::Link(Linktype(packet.link_type.into())), slice, offload)
}
