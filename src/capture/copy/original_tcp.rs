//! What the segments of a connection show besides their data, in the form in which a copy repeats it.

use super::in_flight::InFlight;
use super::synthetic::{EVERYTHING, Flag};
use crate::capture::connection::FinOrRst;
use crate::capture::tcp::{EndFlag, Flow, PacketRef, SeqNumber};
use crate::capture::{Duration, Segment, elapsed};

/// Old data within this time after new data was reordered or captured twice, not sent again.
const REORDERED: Duration = Duration::from_millis(3);

/// The TCP state of a connection in the capture.
#[derive(Default)]
pub(super) struct OriginalTcp {
    pub last: Option<PacketRef>,
    /// The first FIN and the first RST of each direction, in their order.
    pub ends: Vec<FinOrRst>,
    begins_with_data: bool,
    senders: [Sender; 2],
}

#[derive(Default)]
struct Sender {
    /// The sequence number after its last data.
    next: Option<SeqNumber>,
    /// Its first and last packet with data.
    data: Option<[PacketRef; 2]>,
    in_flight: InFlight,
    /// Whether its unacknowledged data has a hole. Packet numbers then do not follow the order of the stream, so all of
    /// its packets count as received.
    has_hole: bool,
    /// The highest acknowledgment number that it has sent.
    acknowledgment: Option<SeqNumber>,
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
        let acknowledgment = segment.acknowledgment.filter(|_| !segment.rst);
        let received_before = acknowledgment.and_then(|number| self.acknowledge(flow, number, packet));
        let flag = self.flag(flow, segment, packet);
        self.senders[!flow].is_probed |= flag == Some(Flag::Keepalive);
        Signal { flow, packet, flag, received_before }
    }

    fn acknowledge(&mut self, flow: Flow, number: SeqNumber, packet: PacketRef) -> Option<u64> {
        let highest = &mut self.senders[flow].acknowledgment;
        if highest.is_some_and(|highest| number <= highest) {
            return None;
        }
        *highest = Some(number);
        let other = &mut self.senders[!flow];
        other.has_hole &= other.next.is_some_and(|next| next > number);
        // Data that is acknowledged before it was seen can still follow in a later packet.
        let all = if other.next.is_some_and(|next| number > next) { EVERYTHING } else { packet.number };
        Some(other.in_flight.packet_after(number).filter(|_| !other.has_hole).unwrap_or(all))
    }

    fn flag(&mut self, flow: Flow, segment: &Segment<'_>, packet: PacketRef) -> Option<Flag> {
        let is_first = self.last.replace(packet).is_none();
        self.begins_with_data |= is_first && !segment.syn && segment.length > 0;
        let own = &mut self.senders[flow];
        let end = segment.sequence + segment.length + u32::from(segment.syn);
        let is_new = own.next.is_none_or(|next| end > next);
        // RFC 9293, section 3.8.4.
        let is_keepalive = segment.length <= 1 && own.next == Some(segment.sequence + 1);
        let answers_keepalive = std::mem::take(&mut own.is_probed);
        own.has_hole |= segment.length > 0 && own.next.is_some_and(|next| segment.sequence > next);
        if segment.syn || is_new && segment.length > 0 {
            own.next = Some(end);
        }
        if is_new && segment.length > 0 {
            own.data.get_or_insert([packet; 2])[1] = packet;
            own.in_flight.add(packet.number, segment.sequence..end);
        }
        if segment.fin || segment.rst {
            let flag = if segment.rst { EndFlag::Reset } else { EndFlag::Fin };
            FinOrRst { flow, flag, packet }.add_to(&mut self.ends);
        }
        let before = own.data.and_then(|[_, last]| last.time);
        let is_late = elapsed(before, packet.time).is_some_and(|pause| pause.abs() > REORDERED);
        Some(match segment {
            // The handshake was captured after the first data, and would begin another connection in the copy.
            Segment { syn: true, .. } if self.begins_with_data => return None,
            Segment { syn: true, .. } => Flag::Syn,
            _ if is_first => Flag::None,
            Segment { rst: true, .. } | Segment { fin: true, length: 0, .. } => return None,
            Segment { length: 2.., .. } if !is_new && is_late => Flag::Repeated,
            Segment { window: 0, .. } => Flag::FullWindow,
            Segment { dsack: true, .. } => Flag::Dsack,
            _ if is_keepalive && is_late => Flag::Keepalive,
            Segment { length: 0, .. } if answers_keepalive => Flag::None,
            Segment { length: 0, .. } => Flag::Acknowledgment,
            _ => return None,
        })
    }
}
