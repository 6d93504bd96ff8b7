//! What TCP segments show about a connection: retransmissions, full receive windows and late acknowledgments.

use super::Closing;
use super::retransmissions::{OldSegment, Retransmissions};
use super::round_trip::{RoundTrip, Stopwatch, leg};
use super::wakeup::{Wakeup, WakeupWatch};
use crate::analysis::keys::ClientKey;
use crate::capture::tcp::{Flow, SeqNumber};
use crate::capture::{Duration, Endpoint, EndpointPair, Period, Segment, Time};
use crate::support::budget::{Budget, HeapSize, Share, Table};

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
#[derive(Clone, Copy, Default, Debug)]
pub struct FlowCounts {
    /// The size of its stream, including what was not captured.
    pub bytes: u64,
    pub syns: u32,
    /// The time at which the client completed the TCP handshake.
    pub established: Option<Time>,
    /// The time of the last new data.
    pub last_data: Option<Time>,
    /// Whether the other side has acknowledged all data.
    pub is_acknowledged: bool,
    /// The number of retransmissions since new data was last sent or acknowledged.
    pub trailing_retransmissions: u32,
    /// The number of segments with data.
    pub segments: u32,
    /// Retransmissions other than the spurious ones.
    pub retransmissions: Occurrences,
    /// Those of them in episodes of loss, which have at least ten, and one in 100 segments.
    pub lost: Occurrences,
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

/// A side of an open connection. There can be 100,000 of them, so its times are nanoseconds with 0 for none.
#[derive(Default)]
struct Sender {
    bytes: u64,
    /// The time of the last new data, or before that of the SYN.
    advanced: i64,
    /// The time from then to a delayed acknowledgment of all data, in microseconds.
    delay: u32,
    segments: u32,
    /// The sequence number after the last data.
    next: SeqNumber,
    /// The highest acknowledgment of the other side, if it `has_acknowledgments`.
    acknowledged: SeqNumber,
    /// How often that has come while more data was outstanding.
    partial_acknowledgments: u8,
    has_acknowledgments: bool,
    /// Whether a segment without data has acknowledged its data.
    has_bare_acknowledgment: bool,
    syns: u8,
    is_opening: bool,
    /// Whether it has sent FIN or RST.
    has_closed: bool,
    /// Whether its last new data filled a segment.
    was_full: bool,
    is_unacknowledged: bool,
    /// Whether another host's capture has taken over, from which the legs of the round trip differ.
    has_moved: bool,
    has_network_reset: bool,
    stopwatch: Stopwatch,
}

impl Sender {
    /// Describes an acknowledgment of its data, if that is slow.
    fn slow_ack(
        &self,
        ack: &Segment<'_>,
        bytes: u32,
        measured: Option<Duration>,
        retransmitted: Option<Period>,
    ) -> Option<SlowAck> {
        let time = ack.time?;
        let waited = self.stopwatch.current(time.0).max(time - Time(self.advanced));
        let minimum = if self.is_unacknowledged { SlowAck::MIN_WAIT } else { SlowAck::MIN_LAST_WAIT };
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
            is_partial: self.is_unacknowledged,
            waited,
            round_trip: measured.filter(is_exact),
            shortest: leg(self.stopwatch.shortest?),
        })
    }
}

#[derive(Default)]
struct Pair {
    senders: [Sender; 2],
    round_trip: Duration,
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
    flows: [FlowCounts; 2],
    repeats: [Retransmissions; 2],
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
    rare: crate::support::budget::Account,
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

    pub fn add(&mut self, segment: &Segment<'_>, on_slow_ack: impl FnOnce(SlowAck)) {
        let Segment { sequence, length, time, .. } = *segment;
        let (key, flow) = key(segment.source, segment.destination);
        // Acknowledgments can follow the end of their connection, and nothing would remove their row.
        let pair = match segment.syn || length > 0 {
            true => self.pairs.get_or_insert_with(&key, || (key.clone(), Pair::default())),
            false => self.pairs.get_mut(&key),
        };
        let Some(Pair { senders, round_trip, established, owner, wakeups, has_invented_acks, rare }) = pair
        else {
            return;
        };
        *has_invented_acks |= segment.has_invented_acks;
        let is_bare = length == 0 && !(segment.syn || segment.fin || segment.rst);
        // The one that ends a handshake has the time at which the connection was established.
        if *has_invented_acks && is_bare && !senders[flow].is_opening {
            return;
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
        let now = time.map_or(0, |time| time.0);
        wakeups.add(segment, flow, senders[flow].is_unacknowledged);
        senders[flow].has_network_reset |= segment.hop == Segment::FROM_NETWORK;
        if segment.hop == Segment::NEW_POINT {
            for sender in senders.iter_mut() {
                sender.stopwatch = Stopwatch::default();
                sender.has_moved = true;
            }
        }
        let other = &mut senders[!flow];
        let was_in_flight = other.is_unacknowledged;
        if other.is_unacknowledged
            && !segment.rst
            && segment.acknowledgment.is_some_and(|number| number >= other.next)
        {
            other.is_unacknowledged = false;
            other.has_bare_acknowledgment |= length == 0 && !segment.fin;
            let delay = Time(now) - Time(other.advanced);
            if delay >= DELAYED && length == 0 && !segment.fin {
                other.delay = u32::try_from(delay.as_nanos() / 1000).unwrap_or(0);
            }
        }
        if length > 0 {
            // Data that follows a response can be a reaction to it, like the next Fetch after a long poll.
            other.delay = 0;
        }
        if let Some(number) = segment.acknowledgment.filter(|_| !segment.rst) {
            let measured = other.stopwatch.acknowledged(number, now);
            let progress = number - other.acknowledged;
            if other.has_acknowledgments && progress > 0 {
                let mut retransmitted = None;
                if let Some(rare) = rare {
                    rare.flows[!flow].trailing_retransmissions = 0;
                    retransmitted = rare.flows[!flow].retransmissions.times;
                }
                if was_in_flight
                    && !*has_invented_acks
                    && let Some(slow) = other.slow_ack(segment, progress as u32, measured, retransmitted)
                {
                    on_slow_ack(slow);
                }
            }
            if !std::mem::replace(&mut other.has_acknowledgments, true) || progress > 0 {
                (other.acknowledged, other.partial_acknowledgments) = (number, 0);
            }
            let is_partial = other.is_unacknowledged && length == 0;
            other.partial_acknowledgments = other.partial_acknowledgments.saturating_add(is_partial.into());
        }
        let own = &mut senders[flow];
        let since = Time(now) - Time(own.advanced);
        if segment.syn {
            (own.next, own.advanced, own.syns) = (sequence + 1, now, own.syns.saturating_add(1));
            own.is_opening = segment.acknowledgment.is_none();
            own.stopwatch = Stopwatch::default();
            own.stopwatch.sent(own.next, now);
            return;
        }
        if std::mem::take(&mut own.is_opening) && !segment.rst {
            *round_trip = since;
            *established = now;
        }
        if own.syns == 0 && own.segments == 0 {
            own.next = sequence;
        }
        let new_bytes = sequence + length - own.next;
        let is_new = length > 0 && new_bytes > 0;
        // Probes for a connection that is idle repeat the last byte.
        let is_old = !is_new && length > 1;
        let (expected, follows_gap) = (own.next, is_new && new_bytes as u32 > length);
        // Full segments that follow an acknowledgment have waited for the congestion window of a long path.
        let is_bulk = own.was_full && length >= FULL_SEGMENT;
        let follows_delay = own.delay > 0 && since <= Duration::from_micros(own.delay.into()) + CONTINUED;
        let was_held = is_new && !follows_gap && follows_delay && !is_bulk;
        let is_full = segment.window == 0 && !segment.rst;
        own.segments = own.segments.saturating_add(u32::from(length > 0));
        if is_new {
            own.bytes += new_bytes as u64;
            own.was_full = length >= FULL_SEGMENT;
            (own.next, own.advanced) = (sequence + length, now);
            (own.delay, own.is_unacknowledged) = (0, true);
            own.stopwatch.sent(own.next, now);
        }
        let is_rare = is_old || follows_gap || was_held || is_full;
        if is_rare && rare.is_none() && self.rare.take(size_of::<Rare>()) {
            *rare = Some(Box::default());
        }
        let Some(Rare { flows, repeats }) = rare.as_deref_mut() else { return };
        if follows_gap {
            repeats[flow].gap(expected, sequence, now);
        }
        let old = OldSegment {
            sequence,
            now,
            since_new: since,
            beyond_acknowledged: sequence - own.acknowledged,
            partial_acknowledgments: own.partial_acknowledgments,
            segments: own.segments,
            round_trip: *round_trip,
        };
        let is_again = is_old && repeats[flow].add(&old, time);
        let FlowCounts {
            retransmissions, held_back, full_windows, trailing_retransmissions: trailing, ..
        } = &mut flows[flow];
        *trailing = if is_new { 0 } else { trailing.saturating_add(is_again.into()) };
        for (is_it, found) in [(is_again, retransmissions), (was_held, held_back), (is_full, full_windows)] {
            if is_it {
                found.add(time);
            }
        }
        let other = &mut flows[!flow];
        if segment.dsack
            && other.retransmissions.count > 0
            && repeats[!flow].dsack(senders[!flow].acknowledged, now, senders[!flow].segments)
        {
            other.retransmissions.count -= 1;
            other.spurious.add(time);
        }
    }

    /// What the segments of an open connection have shown so far.
    pub fn so_far(&self, client: Endpoint, broker: Endpoint) -> EarlierSegments {
        let (key, first) = key(client, broker);
        let Some(Pair { senders, .. }) = self.pairs.get(&key) else { return EarlierSegments::default() };
        let last_data = |sender: &Sender| (sender.bytes > 0).then_some(Time(sender.advanced));
        EarlierSegments {
            has_syn: senders.iter().any(|sender| sender.syns > 0),
            client_data: last_data(&senders[first]),
            broker_data: last_data(&senders[!first]),
        }
    }

    /// The round trip of an open connection.
    pub fn round_trip(&self, client: Endpoint, broker: Endpoint) -> RoundTrip {
        if self.pairs.is_empty() {
            return RoundTrip::default();
        }
        let (key, first) = key(client, broker);
        let Some(Pair { senders, round_trip, .. }) = self.pairs.get(&key) else {
            return RoundTrip::default();
        };
        let has_bare_acknowledgments = senders.iter().any(|sender| sender.has_bare_acknowledgment);
        let legs = RoundTrip {
            to_broker: senders[first].stopwatch.shortest,
            to_client: senders[!first].stopwatch.shortest,
            latest_to_broker: if has_bare_acknowledgments { senders[first].stopwatch.latest } else { None },
            is_exact: senders.iter().all(|sender| sender.syns > 0),
        };
        if senders[first].has_moved && legs.is_exact { legs.with_total(*round_trip) } else { legs }
    }

    /// The last time at which the receiver of a message has announced a full window.
    pub fn last_full_window(&self, receiver: Endpoint, sender: Endpoint) -> Option<Time> {
        let (key, flow) = key(receiver, sender);
        let times = self.pairs.get(&key)?.rare.as_ref()?.flows[flow].full_windows.times?;
        Some(times.end)
    }

    /// Removes a connection. Returns the flows of the client and of the broker, and the round trip.
    pub fn take(&mut self, client: Endpoint, broker: Endpoint) -> ([FlowCounts; 2], Option<Duration>) {
        let (key, first) = key(client, broker);
        let by_acknowledgments = self.round_trip(client, broker).total();
        let Pair { senders, round_trip, established, owner, wakeups, rare, .. } =
            self.pairs.remove(&key).unwrap_or_default();
        if let Some(Owner { client, has_hung_up: true, .. }) = owner
            && let Some(Closing { count: count @ 2.., last }) = self.closing.remove(&client)
        {
            self.closing.insert(client, Closing { count: count - 1, last });
        }
        self.rare.release(rare.as_deref().map_or(0, size_of_val));
        let counts = |flow: Flow| {
            let Sender { bytes, advanced, syns, is_unacknowledged, .. } = senders[flow];
            FlowCounts {
                bytes,
                segments: senders[flow].segments,
                syns: syns.into(),
                established: (established != 0).then_some(Time(established)),
                last_data: (bytes > 0 && advanced != 0).then_some(Time(advanced)),
                is_acknowledged: !is_unacknowledged,
                wakeup: wakeups.unanswered(flow),
                has_network_reset: senders[flow].has_network_reset,
                has_acknowledgments: senders[flow].has_acknowledgments,
                lost: rare.as_ref().map(|rare| rare.repeats[flow].lost()).unwrap_or_default(),
                ..rare.as_ref().map_or_else(FlowCounts::default, |rare| rare.flows[flow])
            }
        };
        (
            [first, !first].map(counts),
            Some(round_trip).filter(|time| *time > Duration::ZERO).or(by_acknowledgments),
        )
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
            (0..copies).for_each(|_| flows.add(&segment, |_| {}));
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
