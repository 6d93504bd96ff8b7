//! A link carries all that it can, and data queues in front of it.
//!
//! A capture on the sender's side of the queue shows the link's rate. Behind the queue, that data is acknowledged at
//! once. Only data in the other direction seems to wait there, since its acknowledgments pass through the queue.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::prelude::*;
use crate::analysis::findings::tools::episode_log::{EpisodeLog, note};

pub(super) static KIND: Kind = Kind {
    id: "link-saturated",
    severity: Warning,
    title: "Saturated network link",
    when: when! {
        any_of: [
            "A client host sends or receives bulk data continuously for 5 s. Meanwhile, the TCP round-trip \
             time gradually rises by at least 250 ms.",
        ],
        severity: "Always a warning.",
    },
    why: "All connections on the link wait in one queue, which drops packets when it is full. Requests time \
          out although the brokers are healthy.",
    action: "Check the link's bandwidth, rate limits and competing traffic. Add bandwidth, or send less \
             data, for example by compressing records.",
    reference: "RFC 7567",
    explains: &[
        (
            Link::Route,
            &[
                Id::PacketLoss,
                Id::BlackHole,
                Id::SlowConnect,
                Id::SlowResponses,
                Id::RequestTimeout,
                Id::ReconnectLoop,
            ],
        ),
        (
            Link::Client,
            &[
                Id::BrokerFrozen,
                Id::ProducerFenced,
                Id::InvalidSequence,
                Id::RetryDuplicates,
                Id::RetryReordered,
                Id::RecordsLate,
                Id::GrowingLag,
                Id::LateHeartbeats,
                Id::SessionExpired,
            ],
        ),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Connection]),
};

/// The fewest acknowledgments of bulk data that show a rate, and the bytes of each: the default MSS.
const BULK_ACKS: u64 = 20;
const BULK_BYTES: u32 = 536;
/// Acknowledgments pause while TCP repairs the overflow of the queue.
const QUEUED: Threshold =
    Threshold::times(BULK_ACKS).lasting(Duration::from_secs(5)).pause(Duration::from_secs(3));
/// The share of the time in which data waits. A link that is idle between bursts has room.
const BUSY: f64 = 0.8;
/// The fewest long round trips that show a queue.
const ROUND_TRIPS: u64 = 3;
/// The factor between the long round trips. A queue fills gradually, while a longer path delays all packets alike.
const GROWTH: f64 = 1.5;
/// Data that is acknowledged this many times faster than on average has crossed the link in a burst.
const BURST: f64 = 2.0;

pub(super) struct State {
    /// The routes with slow acknowledgments.
    routes: Rows<Route, SlowRoute>,
    queues: EpisodeLog<HostLink, LinkQueue>,
}

/// One direction of a client host's traffic. Its connections take turns, so only their sum is steady.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct HostLink {
    host: IpAddr,
    is_upload: bool,
}

#[derive(Default)]
struct SlowRoute {
    /// The shortest round trips of all its connections, since a new one can have known only the full queue.
    shortest_upload: Option<Duration>,
    shortest_download: Option<Duration>,
    /// Whether it has a Kafka connection that matches the filter.
    is_selected: bool,
    clients: Vec<ClientKey>,
}

#[derive(Default)]
struct LinkQueue {
    /// The time at which the first delayed data was sent.
    onset: Option<Time>,
    bytes: u64,
    bulk_acks: u64,
    /// The bulk acknowledgments that came in a [burst](BURST).
    burst_acks: u64,
    /// The time of the last bulk acknowledgment outside of a burst, and the bytes until then. When the link recovers,
    /// the queue empties in a burst, which would overstate the rate.
    steady: Option<(Time, u64)>,
    /// The time in which data was waiting.
    busy: Duration,
    /// The number of long round trips, and the least of them.
    round_trips: u64,
    least: Option<Duration>,
    /// Whether one was much longer than an earlier one. They also differ when a constant delay ends.
    has_grown: bool,
    /// The longest round trip, and the shortest on the same route.
    longest: Duration,
    unloaded: Duration,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { routes: Rows::new(budget), queues: EpisodeLog::keeping(budget, is_saturated) }
    }

    fn slow_ack(&mut self, slow: &SlowAck, cluster: &Cluster) {
        let SlowAck { sender, receiver, .. } = *slow;
        // Under TLS, no message shows which end is the broker. Clients have the higher, ephemeral ports.
        let is_upload =
            cluster.is_broker(receiver) || !cluster.is_broker(sender) && receiver.port < sender.port;
        let (host, broker) = if is_upload { (sender.address, receiver) } else { (receiver.address, sender) };
        let Some(route) = self.routes.at((host, broker)) else { return };
        let shortest = if is_upload { &mut route.shortest_upload } else { &mut route.shortest_download };
        let unloaded = shortest.unwrap_or(slow.shortest).min(slow.shortest);
        *shortest = Some(unloaded);
        if slow.waited < unloaded + SlowAck::MIN_WAIT {
            return;
        }
        self.queues.update(HostLink { host, is_upload }, |episodes| {
            let previous = episodes.current().and_then(|episode| episode.evidence.last());
            let Episode { evidence, facts: queue, .. } = episodes.add_time(Some(slow.time), &QUEUED);
            if evidence.count == 1 {
                queue.onset = Some(slow.time - slow.waited);
            } else {
                queue.add_data(slow, elapsed(previous, slow.time).unwrap_or_default());
            }
            if let Some(trip) = slow.round_trip {
                queue.add_round_trip(trip, unloaded);
            }
        });
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        let Some(route) = self.routes.get_mut(route(closed)) else { return };
        route.is_selected |= closed.connection.is_kafka || closed.connection.is_kafka_port;
        if let Some(client) = closed.client {
            note(&mut route.clients, client);
        }
    }
}

impl LinkQueue {
    fn add_data(&mut self, slow: &SlowAck, since_previous: Duration) {
        self.bytes += u64::from(slow.bytes);
        self.busy += since_previous.clamp(Duration::ZERO, slow.waited);
        if slow.is_partial && slow.bytes >= BULK_BYTES {
            let at_average_rate = self.busy.scaled(f64::from(slow.bytes) / self.bytes as f64);
            self.bulk_acks += 1;
            if since_previous.scaled(BURST) < at_average_rate {
                self.burst_acks += 1;
            } else {
                self.steady = Some((slow.time, self.bytes));
            }
        }
    }

    /// Whether this data is what fills the link, which then spaces it evenly. Bursts show that the link is faster, so
    /// other traffic fills it, in either direction.
    fn fills_link(&self) -> bool {
        2 * self.burst_acks < self.bulk_acks
    }

    fn add_round_trip(&mut self, trip: Duration, unloaded: Duration) {
        if trip < unloaded + SlowAck::MIN_WAIT {
            return;
        }
        self.round_trips += 1;
        self.has_grown |=
            self.least.is_some_and(|least| trip - unloaded >= (least - unloaded).scaled(GROWTH));
        self.least = Some(self.least.unwrap_or(trip).min(trip));
        if trip > self.longest {
            self.longest = trip;
            self.unloaded = unloaded;
        }
    }
}

fn is_saturated(Episode { evidence, facts: queue, .. }: &Episode<LinkQueue>) -> bool {
    let is_steady = queue.bulk_acks >= BULK_ACKS && queue.busy.share_of(evidence.duration()) >= BUSY;
    let delay = queue.longest - queue.unloaded;
    is_steady && queue.has_grown && queue.round_trips >= ROUND_TRIPS && delay >= SlowAck::MIN_LAST_WAIT
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let mut parties: BTreeMap<IpAddr, Vec<Key>> = BTreeMap::new();
    for ((host, broker), route) in state.routes.iter().filter(|(_, route)| route.is_selected) {
        let keys = parties.entry(host).or_insert_with(|| vec![Key::Host(host)]);
        keys.push(Key::Broker(broker));
        keys.extend(route.clients.iter().copied().map(Key::Client));
    }
    for (HostLink { host, is_upload }, Episode { evidence, facts: queue, .. }) in state.queues.iter() {
        let Some(keys) = parties.get(&host) else { continue };
        let duration = evidence.duration();
        let (measured, bytes) = match queue.steady.zip(evidence.first()) {
            Some(((end, bytes), start)) => (end - start, bytes),
            None => (duration, queue.bytes),
        };
        let rate = measured.per_second(bytes as f64);
        let megabits = rate * 8.0 / 1e6;
        let (direction, sender) = if is_upload { ("from", Side::Client) } else { ("to", Side::Broker) };
        let detail = if queue.fills_link() {
            format!(
                "TCP acknowledged about {megabits:.2} Mbit/s {direction} this host for {measured}, while more \
                 data was in flight."
            )
        } else {
            format!("TCP acknowledgments on this host's connections were late for {duration}.")
        };
        let finding = report
            .add(&KIND, Subject::Client { id: None, address: host }, evidence, detail)
            .and(format!("The round trip grew from {} to {}.", queue.unloaded, queue.longest))
            .infer("A link on the path has too little bandwidth for its traffic, so packets queue.")
            .fact("shortestRoundTripMs", queue.unloaded.as_millis())
            .fact("longestRoundTripMs", queue.longest.as_millis())
            .involves(keys.iter().copied())
            .may_begin_at(queue.onset)
            .episode(is_upload, duration.as_nanos());
        if queue.fills_link() {
            finding.fact("sender", sender.word()).fact("bytesPerSecond", rate.round() as i64);
        } else {
            finding.and("The capture does not show whether the uplink or the downlink was full.");
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// Sends a TLS record of 1,250 bytes every 50 ms. `in_flight` gives the number of unacknowledged ones at each step.
    fn upload(steps: u16, is_lossy: bool, in_flight: fn(u32) -> u32) -> Option<String> {
        let mut record = vec![23, 3, 3, 4, 221];
        record.resize(1250, 0xaa);
        let talk = checked().repeat(steps, 40, |talk, step| {
            talk.send(50000, true, &record);
            talk.wait(10);
            if is_lossy {
                talk.send_again(50000, true, 1250);
            }
            talk.acknowledge_all_but(50000, 1250 * in_flight(step.into()));
        });
        talk.details().into_iter().find(|(id, _)| *id == "link-saturated").map(|(_, detail)| detail)
    }

    #[test]
    fn a_growing_queue_shows_without_any_message() {
        let detail = upload(200, false, |step| step / 4).unwrap();
        assert!(detail.contains("about 0.15 Mbit/s from this host"), "{detail}");
    }

    #[test]
    fn loss_distance_and_bursts_are_not_saturation() {
        assert_eq!(upload(200, true, |step| step / 4), None);
        assert_eq!(upload(200, false, |step| step.min(10)), None);
        assert_eq!(upload(60, false, |step| step / 4), None);
        assert_eq!(upload(400, false, |step| if step % 60 < 25 { step % 60 / 2 } else { 0 }), None);
    }

    #[test]
    fn acknowledgments_in_bursts_show_neither_rate_nor_direction() {
        let mut record = vec![23, 3, 3, 4, 221];
        record.resize(1250, 0xaa);
        let talk = checked().repeat(200, 40, |talk, step| {
            talk.send(50000, true, &record.repeat(5));
            talk.wait(10);
            for rest in (0..5).rev() {
                talk.acknowledge_all_but(50000, 1250 * (5 * u32::from(step / 4) + rest));
            }
        });
        let (_, detail) = talk.details().into_iter().find(|(id, _)| *id == "link-saturated").unwrap();
        assert!(detail.contains("the uplink or the downlink") && !detail.contains("Mbit/s"), "{detail}");
    }

    #[test]
    fn a_constant_delay_that_ends_has_not_grown() {
        assert_eq!(upload(200, false, |step| step.min(30).min(200 - step)), None);
        assert!(upload(200, false, |step| (step / 4).min(200 - step)).is_some());
    }

    #[test]
    fn the_rate_leaves_out_the_burst_in_which_the_queue_empties() {
        let detail = upload(200, false, |step| if step < 199 { step / 4 } else { 1 }).unwrap();
        assert!(detail.contains("about 0.15 Mbit/s from this host"), "{detail}");
    }
}
