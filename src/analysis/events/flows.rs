//! What TCP segments show about a connection: retransmissions, full receive windows and late acknowledgments.

use super::Closing;
use super::loss_episodes::LossEpisodes;
use super::round_trip::{RoundTrip, Stopwatch, leg};
use super::wakeup::{Wakeup, WakeupWatch};
use crate::analysis::intervals::Bursts;
use crate::analysis::keys::ClientKey;
use crate::capture::tcp::{Classified, Classifier, Flow, SegmentKind, SendState, SeqNumber};
use crate::capture::{Duration, Endpoint, EndpointPair, Period, Segment, Time};
use crate::support::budget::{Account, Budget, HeapSize, Share, Table};

/// The minimum delay of an acknowledgment. Linux waits 40 ms, other systems up to 200 ms.
const DELAYED: Duration = Duration::from_millis(35);
/// The sender was waiting for the acknowledgment if it continues within this time.
const CONTINUED: Duration = Duration::from_millis(1);

/// A segment of this size is full on any common path, and Nagle's algorithm holds back only small ones.
const FULL_SEGMENT: u32 = 1200;

/// An acknowledgment of new data that has taken long, because of distance, a queue or a loss.
#[derive(Clone, Copy, Debug)]
pub struct SlowAck {
    /// The sender and the receiver of the data.
    pub sender: Endpoint,
    pub receiver: Endpoint,
    pub time: Time,
    /// The number of newly acknowledged bytes.
    pub bytes: u32,
    /// Whether more data is still in flight.
    pub is_partial: bool,
    /// About how long the data has waited.
    pub waited: Duration,
    /// The round trip that it measures, unless it can have waited for a retransmission or for a response.
    pub round_trip: Option<Duration>,
    /// The shortest round trip of the connection so far.
    pub shortest: Duration,
}

impl SlowAck {
    /// The minimum wait while more data is in flight.
    pub const MIN_WAIT: Duration = Duration::from_millis(100);
    /// The minimum wait of the last data, whose acknowledgment the receiver may delay by 200 ms.
    pub const MIN_LAST_WAIT: Duration = Duration::from_millis(250);
}

/// The segments of one side of a connection.
#[derive(Clone, Default, Debug)]
pub struct SegmentCounts {
    /// The size of its stream, including what was not captured.
    pub bytes: u64,
    pub syns: u32,
    /// The time at which the client completed the TCP handshake.
    pub established: Option<Time>,
    /// The time of the last new data.
    pub last_data: Option<Time>,
    /// Whether the other side has acknowledged all data.
    pub is_acknowledged: bool,
    /// Whether it has replied to the last data, but without acknowledging all of it.
    pub is_partly_acknowledged: bool,
    /// The number of retransmissions since new data was last sent or acknowledged.
    pub trailing_retransmissions: u32,
    /// The number of segments with data.
    pub segments: u32,
    /// Retransmissions other than the spurious ones.
    pub retransmissions: Occurrences,
    /// Those of them in episodes of loss, which have at least ten, and one in 100 segments.
    pub lost: Occurrences,
    /// The times of these retransmissions, and of those after the last episode.
    pub losses: Bursts,
    /// Whether the capture has acknowledgments of its data. Otherwise each retransmission can be spurious.
    pub has_acknowledgments: bool,
    /// Retransmissions of data that had arrived, as the receiver says by a D-SACK (RFC 2883).
    pub spurious: Occurrences,
    /// Segments with which it reported a full receive window.
    pub full_windows: Occurrences,
    /// Segments that had waited for a delayed acknowledgment.
    pub held_back: Occurrences,
    /// Its use of the idle connection, if the other side never acknowledged that.
    pub wakeup: Option<Wakeup>,
    /// Whether a second capture shows that a reset with its address came from the network.
    pub has_network_reset: bool,
}

impl SegmentCounts {
    /// Whether about each segment was seen twice. If both directions are like that, two captures were merged whose
    /// packets have no serials: a network that lost so much would have repeated some segments far more often.
    fn is_doubled(&self) -> bool {
        let (repeated, all) = (self.retransmissions.count, u64::from(self.segments));
        repeated > 0 && repeated * 2 <= all + 1 && repeated * 5 >= all * 2
    }

    fn forget_retransmissions(&mut self) {
        self.segments /= 2;
        self.trailing_retransmissions = 0;
        self.retransmissions = Occurrences::default();
        self.lost = Occurrences::default();
        self.losses = Bursts::default();
    }
}

/// The past of an open connection.
#[derive(Clone, Copy, Default)]
pub struct EarlierSegments {
    pub has_syn: bool,
    /// The time of the last new data of each side.
    pub client_data: Option<Time>,
    pub broker_data: Option<Time>,
}

/// How often something happened, and its first and last time.
#[derive(Clone, Copy, Default, Debug)]
pub struct Occurrences {
    pub count: u64,
    pub times: Option<Period>,
}

impl Occurrences {
    pub(super) fn merge(&mut self, other: Occurrences) {
        self.count += other.count;
        self.times = self.times.into_iter().chain(other.times).reduce(Period::hull);
    }

    pub(super) fn add(&mut self, time: Option<Time>) {
        self.count += 1;
        Period::extend(&mut self.times, time);
    }
}

/// A side of an open connection. There can be 100,000 of them, so it is small.
#[derive(Default)]
struct Sender {
    bytes: u64,
    /// The time from its last new data to a delayed acknowledgment of all data, in microseconds.
    delay: u32,
    /// Whether a segment without data has acknowledged its data.
    has_bare_acknowledgment: bool,
    syns: u8,
    /// Whether it has sent FIN or RST.
    has_closed: bool,
    /// Whether its last new data filled a segment.
    was_full: bool,
    /// Whether another host's capture has taken over, from which the legs of the round trip differ.
    has_moved: bool,
    has_network_reset: bool,
    stopwatch: Stopwatch,
}

impl Sender {
    /// Adds a segment with new `bytes`, a `pause` after the previous one. Returns whether it has waited for a delayed
    /// acknowledgment.
    fn add_new(&mut self, length: u32, bytes: u32, pause: Duration) -> bool {
        // Full segments that follow an acknowledgment have waited for the congestion window of a long path.
        let is_bulk = self.was_full && length >= FULL_SEGMENT;
        let follows_delay = self.delay > 0 && pause <= Duration::from_micros(self.delay.into()) + CONTINUED;
        self.bytes += u64::from(bytes);
        self.was_full = length >= FULL_SEGMENT;
        self.delay = 0;
        follows_delay && bytes <= length && !is_bulk
    }

    /// Describes an acknowledgment of its data, if that is slow.
    fn slow_ack(
        &self,
        state: &SendState,
        ack: &Segment<'_>,
        bytes: u32,
        measured: Option<Duration>,
        retransmitted: Option<Period>,
    ) -> Option<SlowAck> {
        let time = ack.time?;
        let waited = self.stopwatch.current(time.0).max(time - Time(state.advanced));
        let minimum = if state.is_unacknowledged { SlowAck::MIN_WAIT } else { SlowAck::MIN_LAST_WAIT };
        if waited < minimum {
            return None;
        }
        // Karn's algorithm (RFC 6298, section 3): a time that spans a retransmission is not a round trip.
        let is_exact =
            |trip: &Duration| ack.length == 0 && retransmitted.is_none_or(|times| times.end < time - *trip);
        Some(SlowAck {
            sender: ack.destination,
            receiver: ack.source,
            time,
            bytes,
            is_partial: state.is_unacknowledged,
            waited,
            round_trip: measured.filter(is_exact),
            shortest: leg(self.stopwatch.shortest?),
        })
    }
}

#[derive(Default)]
struct Pair {
    senders: [Sender; 2],
    tcp: Classifier,
    /// In nanoseconds, with 0 for none.
    established: i64,
    owner: Option<Owner>,
    wakeups: WakeupWatch,
    has_invented_acks: bool,
    rare: Option<Box<Rare>>,
}

/// The client of a connection.
#[derive(Clone, Copy)]
struct Owner {
    client: ClientKey,
    /// The direction in which it sends.
    flow: Flow,
    has_hung_up: bool,
}

/// What few connections have.
#[derive(Default)]
struct Rare {
    flows: [SegmentCounts; 2],
    episodes: [LossEpisodes; 2],
}

const RARE_MEMORY: usize = size_of::<Rare>() + Classifier::DISORDER_MEMORY + Bursts::MEMORY;

impl Pair {
    /// Adds what a segment says about the data of the other direction, which was in the state `before`.
    #[inline]
    fn add_acknowledgment(
        &mut self,
        flow: Flow,
        segment: &Segment<'_>,
        classified: Classified,
        before: &SendState,
    ) -> Option<SlowAck> {
        let now = segment.time.unwrap_or(Time(0));
        let other = &mut self.senders[!flow];
        let state = &self.tcp.senders[!flow];
        if segment.length > 0 {
            // Data that follows a response can be a reaction to it, like the next Fetch after a long poll.
            other.delay = 0;
        } else if before.is_unacknowledged && !state.is_unacknowledged && !segment.fin {
            other.has_bare_acknowledgment = true;
            let delay = now - Time(state.advanced);
            if delay >= DELAYED {
                other.delay = u32::try_from(delay.as_nanos() / 1000).unwrap_or(0);
            }
        }
        if segment.rst {
            return None;
        }
        let measured = other.stopwatch.acknowledged(segment.acknowledgment?, now.0);
        let bytes @ 1.. = classified.newly_acknowledged? else { return None };
        let mut retransmitted = None;
        if let Some(rare) = &mut self.rare {
            rare.flows[!flow].trailing_retransmissions = 0;
            retransmitted = rare.flows[!flow].retransmissions.times;
        }
        if !before.is_unacknowledged || self.has_invented_acks {
            return None;
        }
        other.slow_ack(state, segment, bytes, measured, retransmitted)
    }

    /// Adds what a segment says about its sender, which was in the state `before`.
    #[inline]
    fn add_sent(
        &mut self,
        flow: Flow,
        segment: &Segment<'_>,
        classified: Classified,
        before: &SendState,
        account: &mut Account,
    ) {
        let Segment { sequence, length, time, .. } = *segment;
        let now = time.unwrap_or(Time(0));
        let own = &mut self.senders[flow];
        if segment.syn {
            own.syns = own.syns.saturating_add(1);
            own.has_closed = false;
            own.stopwatch = Stopwatch::default();
            own.stopwatch.sent(sequence + 1, now.0);
            return;
        }
        if before.is_opening && !segment.rst {
            self.established = now.0;
        }
        let mut was_held = false;
        let is_out_of_order = match classified.kind {
            SegmentKind::New(bytes) => {
                was_held = own.add_new(length, bytes, now - Time(before.advanced));
                if self.tcp.senders[flow].is_unacknowledged {
                    own.stopwatch.sent(sequence + length, now.0);
                }
                bytes > length || classified.is_retransmission
            }
            SegmentKind::Retransmitted | SegmentKind::Reordered | SegmentKind::Duplicate => true,
            SegmentKind::Control | SegmentKind::Keepalive => false,
        };
        let is_full = segment.window == 0 && !segment.rst;
        if (is_out_of_order || was_held || is_full) && self.rare.is_none() && account.take(RARE_MEMORY) {
            self.rare = Some(Box::default());
        }
        let Some(Rare { flows, episodes }) = self.rare.as_deref_mut() else { return };
        let counts = &mut flows[flow];
        match classified.kind {
            _ if classified.is_retransmission => {
                counts.trailing_retransmissions = counts.trailing_retransmissions.saturating_add(1);
                counts.retransmissions.add(time);
                episodes[flow].add(self.tcp.transmissions(flow), time);
            }
            SegmentKind::New(_) => counts.trailing_retransmissions = 0,
            _ => {}
        }
        if was_held {
            counts.held_back.add(time);
        }
        if is_full {
            counts.full_windows.add(time);
        }
        let other = &mut flows[!flow];
        if classified.is_dsack && other.retransmissions.count > 0 {
            other.retransmissions.count -= 1;
            other.spurious.add(time);
            episodes[!flow].remove_spurious();
        }
    }
}

impl HeapSize for EndpointPair {
    fn heap_size(&self) -> usize {
        if let EndpointPair::Other(ends) = self { size_of_val(&**ends) } else { 0 }
    }
}

/// The segments of all open connections.
pub(in crate::analysis) struct Flows {
    pairs: Table<EndpointPair, Pair>,
    /// Those on which each client has sent FIN or RST.
    closing: Table<ClientKey, Closing>,
    rare: Account,
}

/// The key of a connection, and the direction from one endpoint to the other. The lower port sends forward.
pub(super) fn key(from: Endpoint, to: Endpoint) -> (EndpointPair, Flow) {
    if (from.port, from.address) > (to.port, to.address) {
        (EndpointPair::new([to, from]), Flow::Backward)
    } else {
        (EndpointPair::new([from, to]), Flow::Forward)
    }
}

impl Flows {
    pub fn new(budget: &Budget) -> Flows {
        let account =
            || budget.account(Share::Tables, "the TCP segments of some connections were not counted");
        Flows { pairs: Table::new(account()), closing: Table::new(account()), rare: account() }
    }

    /// Names the client of a connection. Returns the open connections that this client has ended.
    pub fn assign(&mut self, [from, broker]: [Endpoint; 2], client: ClientKey) -> Closing {
        let (key, flow) = key(from, broker);
        if let Some(pair) = self.pairs.get_mut(&key)
            && pair.owner.is_none_or(|owner| !owner.has_hung_up)
        {
            pair.owner = Some(Owner { client, flow, has_hung_up: false });
        }
        self.closing.get(&client).copied().unwrap_or_default()
    }

    /// Adds a segment, and returns what it is. One that is not counted passes for a mere acknowledgment.
    pub fn add(&mut self, segment: &Segment<'_>, on_slow_ack: impl FnOnce(SlowAck)) -> Classified {
        let Segment { length, time, .. } = *segment;
        let (key, flow) = key(segment.source, segment.destination);
        // Acknowledgments can follow the end of their connection, and nothing would remove their row.
        let pair = match segment.syn || length > 0 {
            true => self.pairs.get_or_insert_with(&key, || (key.clone(), Pair::default())),
            false => self.pairs.get_mut(&key),
        };
        let Some(pair) = pair else { return Classified::default() };
        let before = pair.tcp.senders;
        let Pair { senders, owner, wakeups, has_invented_acks, .. } = pair;
        *has_invented_acks |= segment.has_invented_acks;
        let is_bare = length == 0 && !(segment.syn || segment.fin || segment.rst);
        // The one that ends a handshake has the time at which the connection was established.
        if *has_invented_acks && is_bare && !before[flow].is_opening {
            return Classified::default();
        }
        senders[flow].has_closed |= segment.fin || segment.rst;
        // A client that only answers the broker's FIN lives on.
        if (segment.fin || segment.rst)
            && !senders[!flow].has_closed
            && let Some(owner) = owner
            && owner.flow == flow
            && !owner.has_hung_up
            && let Some(closing) = self.closing.get_or_default(&owner.client)
        {
            owner.has_hung_up = true;
            closing.count += 1;
            closing.last = time;
        }
        wakeups.add(segment, flow, before[flow].is_unacknowledged);
        senders[flow].has_network_reset |= segment.hop == Segment::FROM_NETWORK;
        if segment.hop == Segment::NEW_POINT {
            for sender in senders.iter_mut() {
                sender.stopwatch = Stopwatch::default();
                sender.has_moved = true;
            }
        }
        let classified = pair.tcp.classify(flow, segment);
        if classified.is_late_copy {
            return classified;
        }
        if let Some(slow) = pair.add_acknowledgment(flow, segment, classified, &before[!flow]) {
            on_slow_ack(slow);
        }
        pair.add_sent(flow, segment, classified, &before[flow], &mut self.rare);
        classified
    }

    /// What the segments of an open connection have shown so far.
    pub fn so_far(&self, client: Endpoint, broker: Endpoint) -> EarlierSegments {
        let (key, first) = key(client, broker);
        let Some(Pair { senders, tcp, .. }) = self.pairs.get(&key) else { return EarlierSegments::default() };
        let last_data = |flow: Flow| (senders[flow].bytes > 0).then_some(Time(tcp.senders[flow].advanced));
        EarlierSegments {
            has_syn: senders.iter().any(|sender| sender.syns > 0),
            client_data: last_data(first),
            broker_data: last_data(!first),
        }
    }

    /// The round trip of an open connection.
    pub fn round_trip(&self, client: Endpoint, broker: Endpoint) -> RoundTrip {
        if self.pairs.is_empty() {
            return RoundTrip::default();
        }
        let (key, first) = key(client, broker);
        let Some(Pair { senders, tcp, .. }) = self.pairs.get(&key) else {
            return RoundTrip::default();
        };
        let has_bare_acknowledgments = senders.iter().any(|sender| sender.has_bare_acknowledgment);
        let legs = RoundTrip {
            to_broker: senders[first].stopwatch.shortest,
            to_client: senders[!first].stopwatch.shortest,
            latest_to_broker: if has_bare_acknowledgments { senders[first].stopwatch.latest } else { None },
            is_exact: senders.iter().all(|sender| sender.syns > 0),
        };
        if senders[first].has_moved && legs.is_exact { legs.with_total(tcp.round_trip) } else { legs }
    }

    /// The sequence number after the data that one side has sent so far.
    pub fn position(&self, sender: Endpoint, receiver: Endpoint) -> Option<SeqNumber> {
        if self.pairs.is_empty() {
            return None;
        }
        let (key, flow) = key(sender, receiver);
        self.pairs.get(&key)?.tcp.senders[flow].next
    }

    /// Whether the capture shows that the data up to a [position](Flows::position) has not been acknowledged.
    pub fn lacks_acknowledgment(&self, sender: Endpoint, receiver: Endpoint, end: SeqNumber) -> bool {
        let (key, flow) = key(sender, receiver);
        let Some(Pair { senders, tcp, rare, has_invented_acks, .. }) = self.pairs.get(&key) else {
            return false;
        };
        let state = &tcp.senders[flow];
        let is_retransmitted =
            rare.as_ref().is_some_and(|rare| rare.flows[flow].trailing_retransmissions > 0);
        // Some captures have only the segments with data.
        let has_bare_acknowledgments = !has_invented_acks
            && (state.is_partly_acknowledged()
                || senders.iter().any(|sender| sender.has_bare_acknowledgment));
        state.acknowledged < Some(end) && (is_retransmitted || has_bare_acknowledgments)
    }

    /// The last time at which the receiver of a message has announced a full window.
    pub fn last_full_window(&self, receiver: Endpoint, sender: Endpoint) -> Option<Time> {
        let (key, flow) = key(receiver, sender);
        let times = self.pairs.get(&key)?.rare.as_ref()?.flows[flow].full_windows.times?;
        Some(times.end)
    }

    /// Removes a connection. Returns the flows of the client and of the broker, and the round trip.
    pub fn take(&mut self, client: Endpoint, broker: Endpoint) -> ([SegmentCounts; 2], Option<Duration>) {
        let (key, first) = key(client, broker);
        let by_acknowledgments = self.round_trip(client, broker).total();
        let Pair { senders, tcp, established, owner, wakeups, rare, .. } =
            self.pairs.remove(&key).unwrap_or_default();
        if let Some(Owner { client, has_hung_up: true, .. }) = owner
            && let Some(Closing { count: count @ 2.., last }) = self.closing.remove(&client)
        {
            self.closing.insert(client, Closing { count: count - 1, last });
        }
        if rare.is_some() {
            self.rare.release(RARE_MEMORY);
        }
        let counts = |flow: Flow| {
            let Sender { bytes, syns, .. } = senders[flow];
            let SendState { advanced, acknowledged, segments, is_unacknowledged, .. } = tcp.senders[flow];
            SegmentCounts {
                bytes,
                segments,
                syns: syns.into(),
                established: (established != 0).then_some(Time(established)),
                last_data: (bytes > 0 && advanced != 0).then_some(Time(advanced)),
                is_acknowledged: !is_unacknowledged,
                is_partly_acknowledged: tcp.senders[flow].is_partly_acknowledged(),
                wakeup: wakeups.unanswered(flow),
                has_network_reset: senders[flow].has_network_reset,
                has_acknowledgments: acknowledged.is_some(),
                lost: rare.as_ref().map(|rare| rare.episodes[flow].lost()).unwrap_or_default(),
                losses: rare.as_ref().map(|rare| rare.episodes[flow].bursts.clone()).unwrap_or_default(),
                ..rare.as_ref().map_or_else(SegmentCounts::default, |rare| rare.flows[flow].clone())
            }
        };
        let mut counts = [first, !first].map(counts);
        if counts.iter().all(SegmentCounts::is_doubled) {
            counts.iter_mut().for_each(SegmentCounts::forget_retransmissions);
        }
        (counts, Some(tcp.round_trip).filter(|time| *time > Duration::ZERO).or(by_acknowledgments))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What happens to the second of five segments.
    #[derive(Clone, Copy, PartialEq)]
    enum Fate {
        Arrives,
        Missed,
        Reordered,
        LostBeforeCapturer,
        LostAfterCapturer,
    }

    /// The number of lost segments in 2,000 healthy bursts and 12 others, with a round trip of 0.5 ms.
    fn lost(fate: Fate, copies: usize) -> u64 {
        let ends = [50000, 9092].map(|port| Endpoint { address: [10, 0, 0, 1].into(), port });
        let (mut flows, mut now) = (Flows::new(&Budget::default()), 0);
        let mut send = |microseconds: i64, flow: Flow, sequence, acknowledgment: Option<u32>, length| {
            now += microseconds * 1000;
            let segment = Segment {
                time: Some(Time(now)),
                sequence: SeqNumber(sequence),
                acknowledgment: acknowledgment.map(SeqNumber),
                syn: acknowledgment.is_none(),
                length,
                ..Segment::between(ends[flow], ends[!flow], &[])
            };
            (0..copies).for_each(|_| _ = flows.add(&segment, |_| {}));
        };
        send(1, Flow::Forward, u32::MAX, None, 0);
        send(500, Flow::Forward, 0, Some(0), 0);
        for burst in 0..2012 {
            let (start, fate) = (burst * 500, if burst < 2000 { Fate::Arrives } else { fate });
            for index in
                (0..5).filter(|index| *index != 1 || matches!(fate, Fate::Arrives | Fate::LostAfterCapturer))
            {
                send(10, Flow::Forward, start + index * 100, Some(0), 100);
            }
            if !matches!(fate, Fate::Arrives | Fate::Missed) {
                (0..4).for_each(|_| send(10, Flow::Backward, 0, Some(start + 100), 0));
                send(
                    if fate == Fate::Reordered { 10 } else { 500 },
                    Flow::Forward,
                    start + 100,
                    Some(0),
                    100,
                );
            }
            send(500, Flow::Backward, 0, Some(start + 500), 0);
        }
        flows.take(ends[0], ends[1]).0[0].lost.count
    }

    #[test]
    fn only_segments_that_the_network_lost_count() {
        for copies in [1, 2] {
            assert_eq!(
                [Fate::LostBeforeCapturer, Fate::LostAfterCapturer].map(|fate| lost(fate, copies)),
                [12; 2]
            );
            assert_eq!([Fate::Arrives, Fate::Missed, Fate::Reordered].map(|fate| lost(fate, copies)), [0; 3]);
        }
    }
}
