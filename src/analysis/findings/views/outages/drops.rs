//! Data that TCP retransmitted, and that was never acknowledged.

use std::net::IpAddr;

use crate::analysis::cluster::Cluster;
use crate::analysis::coverage::View;
use crate::analysis::events::{Closed, Exchange, SegmentCounts, SlowAck, Stamp};
use crate::analysis::findings::Evidence;
use crate::analysis::findings::report::Route;
use crate::analysis::findings::tools::episode_log::EpisodeLog;
use crate::analysis::findings::tools::episodes::{Episode, Threshold};
use crate::analysis::findings::tools::rows::Rows;
use crate::analysis::findings::views::availability::Availability;
use crate::analysis::intervals::Periods;
use crate::analysis::waits::Turn;
use crate::capture::{Duration, Period, SECOND, Side, Time, elapsed};
use crate::support::budget::Budget;

/// With the usual backoff, three take more than a second, which no queue on the way explains.
const RETRANSMISSIONS: u32 = 3;
/// The number of losses that a connection has overcome if its link is lossy rather than closed.
const RECOVERED: u64 = 5;
/// The number of retransmissions that such a link can lose by chance.
const BY_CHANCE: u32 = 6;
/// Packets below this size pass through any common tunnel.
const LARGE: u32 = 1200;
/// A message of this size needs a full packet of Ethernet.
const FULL_PACKET: u32 = 1500;
/// Clients give up a connection within a minute or two, and the next one fares the same.
const LOST: Threshold = Threshold::times(1).pause(Duration::from_secs(180));

pub struct Drops {
    /// By connection and sender: the last large response, and the first request without one.
    last: Rows<(u64, Side), Stamp, 0>,
    /// The times at which requests with full packets were sent that arrived.
    passed: Rows<Route, Periods, 256>,
    /// The times at which packets of any size got through: those of answered requests, and of handshakes.
    reachable: Rows<Route, Periods, 256>,
    /// The times at which clients sent data for which the capture has no ACK. Late in an outage, retransmissions are
    /// too rare to prove a loss, so this only supports other signs.
    unacknowledged: Rows<Route, Periods, 256>,
    /// The times at which a route lost packets, and retransmissions got through.
    lossy: Rows<Route, Option<Period>, 0>,
    /// The longest time that an ACK has taken, by the hosts of the sender and the receiver.
    slowest_acks: Rows<[IpAddr; 2], Duration, 0>,
    found: EpisodeLog<(Route, Side), Lost>,
}

/// An episode in which one side of a route got no ACKs.
#[derive(Clone)]
pub struct DroppedData {
    pub route: Route,
    pub sender: Side,
    pub connections: Evidence,
    /// The time of the first lost data, which can precede its outage.
    pub began: Option<Time>,
    pub lost: Lost,
    /// The size of the smallest lost message, if only large ones were lost.
    pub large: Option<u32>,
    /// Whether the listener answered other requests meanwhile.
    pub is_partial: bool,
    /// Whether other packets of the same route got through meanwhile.
    pub passes_small: bool,
}

impl DroppedData {
    /// Whether only large packets were lost, while small ones got through.
    pub fn may_be_mtu(&self) -> bool {
        self.large.is_some() && self.passes_small
    }
}

#[derive(Clone, Copy, Default)]
pub struct Lost {
    /// The size of the smallest lost message; 0 if one is unknown.
    smallest: Option<u32>,
    /// The last retransmission of the first connection, and the end of the last connection.
    pub certain: Option<Time>,
    pub end: Option<Time>,
    /// Those of all connections.
    pub retransmissions: u32,
}

impl Drops {
    pub fn new(budget: &Budget) -> Drops {
        Drops {
            last: Rows::new(budget),
            passed: Rows::new(budget),
            reachable: Rows::new(budget),
            unacknowledged: Rows::new(budget),
            lossy: Rows::new(budget),
            slowest_acks: Rows::new(budget),
            found: EpisodeLog::new(budget),
        }
    }

    pub fn completed(&mut self, exchange: &Exchange, turn: &Turn) {
        // A request that was answered much later can have arrived only then.
        if elapsed(exchange.request.time, exchange.response.and_then(|response| response.time))
            .is_some_and(|latency| latency < SECOND)
        {
            self.reachable
                .update((exchange.from.address, exchange.broker), |times| times.add(exchange.request.time));
        }

        if exchange.request.size >= FULL_PACKET && exchange.response.is_some() {
            self.passed
                .update((exchange.from.address, exchange.broker), |times| times.add(exchange.request.time));
        }
        match exchange.response {
            Some(response) if response.size >= LARGE => {
                self.last.set((exchange.connection, Side::Broker), response)
            }
            None if turn.times.is_some() => {
                self.last.set((exchange.connection, Side::Client), exchange.request)
            }
            _ => {}
        }
    }

    pub fn slow_ack(&mut self, slow: &SlowAck) {
        self.slowest_acks.update([slow.sender.address, slow.receiver.address], |longest| {
            *longest = slow.waited.max(*longest)
        });
    }

    pub fn closed(&mut self, closed: &Closed<'_>, cluster: &Cluster) {
        let connection = closed.connection;
        let number = connection.number;
        let route = (connection.client.address, connection.broker);
        if let Some(time) = closed.flows[Side::Client].established
            && (connection.is_kafka || connection.is_kafka_port)
        {
            self.reachable.update(route, |times| times.add(Some(time)));
        }
        // Coverage does not have the gaps of a connection that is not decrypted.
        let is_whole = connection.missing == 0
            && (closed.flows.iter().all(|flow| flow.has_acknowledgments)
                || is_stuck_from_start(&closed.flows[Side::Client]));
        let is_to_broker =
            connection.is_kafka || connection.hides_messages() && connection.is_kafka_port && is_whole;
        let sent = &closed.flows[Side::Client];
        if is_to_broker
            && !sent.is_acknowledged
            && elapsed(sent.last_data, closed.time().or(cluster.last_packet())) >= Some(SECOND)
        {
            self.unacknowledged.update(route, |times| times.add(sent.last_data));
        }
        for (flow, side) in closed.flows.iter().zip([Side::Client, Side::Broker]) {
            let message = self
                .last
                .remove((number, side))
                .filter(|last| side == Side::Client || last.time >= flow.last_data);
            if let Some(times) = flow.lost.times
                && flow.lost.count >= RECOVERED + u64::from(flow.trailing_retransmissions)
            {
                self.lossy.update(route, |known| *known = Some(known.unwrap_or(times).hull(times)));
            }
            if !is_to_broker || flow.is_acknowledged || flow.trailing_retransmissions < RETRANSMISSIONS {
                continue;
            }
            // A client that has closed its socket answers a late response with a reset, not with an ACK.
            if side == Side::Broker && closed.hung_up_at().is_some_and(|end| Some(end) < flow.last_data) {
                continue;
            }
            let last = flow.retransmissions.times.map(|times| times.end);
            // On a slow path, the ACK can still have been on its way.
            let hosts =
                if side == Side::Client { [route.0, route.1.address] } else { [route.1.address, route.0] };
            let slowest = self.slowest_acks.get(hosts);
            let waited = elapsed(flow.last_data, closed.time().or(cluster.last_packet()).max(last));
            if slowest.zip(waited).is_some_and(|(slowest, waited)| waited < *slowest) {
                continue;
            }
            let view = View::from(number).timing();
            let acknowledgments = if side == Side::Client { view.responses() } else { view.requests() };
            if !cluster.coverage().has_all_messages(acknowledgments, last, closed.time().max(last)) {
                continue;
            }
            self.found.update((route, side), |episodes| {
                let time = message.map_or(flow.last_data, |message| message.time);
                let Episode { evidence, facts: lost, .. } = episodes.add_time(time, &LOST);
                message.iter().for_each(|message| evidence.cite(message.number));
                evidence.extend_to(last);
                let size = message.map_or(0, |message| message.size);
                lost.smallest = Some(lost.smallest.unwrap_or(size).min(size));
                lost.retransmissions = lost.retransmissions.saturating_add(flow.trailing_retransmissions);
                lost.certain = lost.certain.or(last);
                lost.end = lost.end.max(closed.time());
            });
        }
    }

    /// The first time from `time` on at which a route is known to have worked.
    pub fn next_contact(&self, route: Route, time: Time) -> Option<Time> {
        self.reachable.get(route)?.next(time)
    }

    /// Whether a client sent data in a period, and the capture has no ACK for it.
    pub(super) fn lacks_acknowledgment(&self, route: Route, period: Period) -> bool {
        self.unacknowledged.get(route).is_some_and(|times| times.overlaps(period))
    }

    /// The episodes that a lossy link does not explain.
    pub(super) fn finish(&self, availability: &Availability) -> Vec<DroppedData> {
        let mut all = Vec::new();
        for ((route, sender), Episode { evidence, facts: lost, .. }) in self.found.iter() {
            let is_meanwhile = |times: &Periods| {
                evidence.times.is_some_and(|lost| times.overlaps(Period::new(lost.start + SECOND, lost.end)))
            };
            // An MTU that is too small lets no full packet through.
            let has_room = sender == Side::Client && self.passed.get(route).is_some_and(is_meanwhile);
            let large = lost.smallest.filter(|size| *size >= LARGE && !has_room);
            let is_partial = availability.at(route.1).is_some_and(|uptime| is_meanwhile(&uptime.answers));
            // Among many losses, some hit the same segment three times.
            let lossy = self.lossy.get(route).copied().flatten().zip(evidence.first());
            let is_chance = is_partial
                && lossy.is_some_and(|(losses, first)| losses.start < first && first <= losses.end);
            if !is_chance || lost.retransmissions > BY_CHANCE {
                all.push(DroppedData {
                    route,
                    sender,
                    connections: evidence.clone(),
                    began: evidence.first(),
                    lost: *lost,
                    large,
                    is_partial,
                    passes_small: self.reachable.get(route).is_some_and(is_meanwhile),
                });
            }
        }
        all
    }
}

/// Whether a side has done little else than retransmit. Then the other direction is empty because the capture began
/// during the outage, and not because it was left out.
fn is_stuck_from_start(flow: &SegmentCounts) -> bool {
    flow.trailing_retransmissions > flow.segments / 2
}
