//! What the segments of a connection show besides their data, in the form in which a copy repeats it.

use super::in_flight::InFlight;
use super::synthetic::{EVERYTHING, Flag};
use crate::capture::Segment;
use crate::capture::connection::FinOrRst;
use crate::capture::tcp::{Classified, Classifier, EndFlag, Flow, PacketRef, SegmentKind, SeqNumber};

/// The TCP state of a connection in the capture.
#[derive(Default)]
pub(super) struct OriginalTcp {
    pub last: Option<PacketRef>,
    /// The first FIN and the first RST of each direction, in their order.
    pub ends: Vec<FinOrRst>,
    begins_with_data: bool,
    classifier: Classifier,
    senders: [Sender; 2],
}

#[derive(Default)]
struct Sender {
    /// Its first and last packet with data.
    data: Option<[PacketRef; 2]>,
    in_flight: InFlight,
    /// Whether its unacknowledged data has a hole. Packet numbers then do not follow the order of the stream, so all of
    /// its packets count as received.
    has_hole: bool,
    /// Whether it has yet to answer a keepalive.
    is_probed: bool,
}

/// What a copy keeps of a segment.
#[derive(Clone, Copy)]
pub(super) struct Signal {
    pub flow: Flow,
    pub packet: PacketRef,
    /// The packet that stands for it, unless it has new data or ends the connection.
    pub flag: Option<Flag>,
    /// If it acknowledges something new: the number of the first packet that it does not cover.
    pub received_before: Option<u64>,
}

impl OriginalTcp {
    /// The first and the last packet with data.
    pub fn data(&self, flow: Flow) -> Option<[PacketRef; 2]> {
        self.senders[flow].data
    }

    pub fn see(&mut self, flow: Flow, segment: &Segment<'_>) -> Signal {
        let packet = segment.packet_ref();
        let classified = self.classifier.classify(flow, segment);
        if classified.is_late_copy {
            return Signal { flow, packet, flag: None, received_before: None };
        }
        let acknowledgment = classified.newly_acknowledged.and(segment.acknowledgment);
        let received_before = acknowledgment.map(|number| self.acknowledge(flow, number, packet));
        let flag = self.flag(flow, segment, classified);
        self.senders[!flow].is_probed |= flag == Some(Flag::Keepalive);
        Signal { flow, packet, flag, received_before }
    }

    fn acknowledge(&mut self, flow: Flow, number: SeqNumber, packet: PacketRef) -> u64 {
        let sent = &self.classifier.senders[!flow];
        let other = &mut self.senders[!flow];
        other.has_hole &= sent.is_unacknowledged;
        match other.in_flight.packet_after(number) {
            Some(unacknowledged) if !other.has_hole => unacknowledged,
            // Data that is acknowledged before it was seen can still follow in a later packet.
            _ if sent.next.is_some_and(|next| number > next) => EVERYTHING,
            _ => packet.number,
        }
    }

    fn flag(&mut self, flow: Flow, segment: &Segment<'_>, classified: Classified) -> Option<Flag> {
        let packet = segment.packet_ref();
        let is_first = self.last.replace(packet).is_none();
        self.begins_with_data |= is_first && !segment.syn && segment.length > 0;
        let own = &mut self.senders[flow];
        let answers_keepalive = std::mem::take(&mut own.is_probed);
        if let SegmentKind::New(bytes) = classified.kind {
            own.has_hole |= bytes > segment.length;
            own.data.get_or_insert([packet; 2])[1] = packet;
            own.in_flight.add(packet.number, segment.sequence..segment.sequence + segment.length);
        }
        if segment.fin || segment.rst {
            let flag = if segment.rst { EndFlag::Reset } else { EndFlag::Fin };
            FinOrRst { flow, flag, packet }.add_to(&mut self.ends);
        }
        Some(match segment {
            // The handshake was captured after the first data, and would begin another connection in the copy.
            Segment { syn: true, .. } if self.begins_with_data => return None,
            Segment { syn: true, .. } => Flag::Syn,
            _ if is_first => Flag::None,
            Segment { rst: true, .. } | Segment { fin: true, length: 0, .. } => return None,
            _ if classified.is_retransmission => Flag::Repeated,
            Segment { window: 0, .. } => Flag::FullWindow,
            _ if classified.is_dsack => Flag::Dsack,
            _ if classified.kind == SegmentKind::Keepalive => Flag::Keepalive,
            Segment { length: 0, .. } if answers_keepalive => Flag::None,
            Segment { length: 0, .. } => Flag::Acknowledgment,
            _ => return None,
        })
    }
}
