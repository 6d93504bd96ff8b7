//! Data never arrives.

use std::net::IpAddr;

use super::prelude::*;
use crate::analysis::findings::tools::episode_log::EpisodeLog;
use crate::analysis::intervals::Periods;

pub(super) static KIND: Kind = Kind {
    id: "black-hole",
    severity: Warning,
    title: "Packets are silently dropped",
    when: when! {
        any_of: [
            "TCP retransmits data at least three times and never gets an ACK. On a lossy link, the threshold is \
             seven retransmissions.",
        ],
        severity: "Warning. Error if several connections lose only large messages (1200 bytes or more), \
                   which suggests an MTU problem.",
    },
    why: "The sender gets no error, so it waits until it times out.",
    action: "Check that the other host is up, and check firewalls and routes along the path.",
    reference: "RFC 2923",
    explains: &[
        (
            Link::Route,
            &[Id::SlowResponses, Id::RequestTimeout, Id::PacketLoss, Id::ReconnectLoop, Id::NoResponse],
        ),
        (Link::Broker, &[Id::BrokerFrozen]),
    ],
    harm: Harm::Own,
    codes: Codes::NONE,
    proof: Proof::fields("request_api_key").with("pair").examples(3),
};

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

pub(super) struct State {
    /// By connection and sender: the last large response, and the first request without one.
    last: Rows<(u64, &'static str), Stamp, 0>,
    /// The times at which requests with full packets were sent that arrived.
    passed: Rows<Route, Periods, 256>,
    /// The times at which a route lost packets, and retransmissions got through.
    lossy: Rows<Route, Option<Period>, 0>,
    /// The longest time that an ACK has taken, by the hosts of the sender and the receiver.
    slowest_acks: Rows<[IpAddr; 2], Duration, 0>,
    found: EpisodeLog<(Route, &'static str), Lost>,
}

#[derive(Default)]
struct Lost {
    /// The size of the smallest lost message; 0 if one is unknown.
    smallest: Option<u32>,
    /// The last retransmission of the first connection, and the end of the last connection.
    certain: Option<Time>,
    end: Option<Time>,
    /// Those of all connections.
    retransmissions: u32,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State {
            last: Rows::new(budget),
            passed: Rows::new(budget),
            lossy: Rows::new(budget),
            slowest_acks: Rows::new(budget),
            found: EpisodeLog::new(budget),
        }
    }

    fn completed(&mut self, exchange: &Exchange, turn: &Turn, _: &Cluster) {
        if exchange.request.size >= FULL_PACKET && exchange.response.is_some() {
            self.passed
                .update((exchange.from.address, exchange.broker), |times| times.add(exchange.request.time));
        }
        match exchange.response {
            Some(response) if response.size >= LARGE => {
                self.last.set((exchange.connection, Side::Broker.word()), response)
            }
            None if turn.times.is_some() => {
                self.last.set((exchange.connection, Side::Client.word()), exchange.request)
            }
            _ => {}
        }
    }

    fn slow_ack(&mut self, slow: &SlowAck, _: &Cluster) {
        self.slowest_acks.update([slow.sender.address, slow.receiver.address], |longest| {
            *longest = slow.waited.max(*longest)
        });
    }

    fn closed(&mut self, closed: &Closed<'_>, cluster: &Cluster) {
        let number = closed.connection.number;
        for (flow, side) in closed.flows.iter().zip([Side::Client, Side::Broker]) {
            let message = self
                .last
                .remove((number, side.word()))
                .filter(|last| side == Side::Client || last.time >= flow.last_data);
            if let Some(times) = flow.lost.times
                && flow.lost.count >= RECOVERED + u64::from(flow.trailing_retransmissions)
            {
                self.lossy.update(route(closed), |known| *known = Some(known.unwrap_or(times).hull(times)));
            }
            if !closed.connection.is_kafka
                || flow.is_acknowledged
                || flow.trailing_retransmissions < RETRANSMISSIONS
            {
                continue;
            }
            // A client that has closed its socket answers a late response with a reset, not with an ACK.
            if side == Side::Broker && closed.hung_up_at().is_some_and(|end| Some(end) < flow.last_data) {
                continue;
            }
            let last = flow.retransmissions.times.map(|times| times.end);
            // On a slow path, the ACK can still have been on its way.
            let slowest = self.slowest_acks.get(super::packet_loss::hosts(route(closed), side.word()));
            let waited = elapsed(flow.last_data, closed.time().or(cluster.last_packet()).max(last));
            if slowest.zip(waited).is_some_and(|(slowest, waited)| waited < *slowest) {
                continue;
            }
            let view = View::from(number);
            let acknowledgments = if side == Side::Client { view.responses() } else { view.requests() };
            if !cluster.coverage().has_all_messages(acknowledgments, last, closed.time().max(last)) {
                continue;
            }
            self.found.update((route(closed), side.word()), |episodes| {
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
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for ((route, side), Episode { evidence, facts: lost, .. }) in state.found.iter() {
        let noun = if side == Side::Client.word() { "Requests" } else { "Responses" };
        // An MTU that is too small lets no full packet through.
        let passed = state.passed.get(route).zip(evidence.times);
        let has_room = side == Side::Client.word()
            && passed.is_some_and(|(times, lost)| times.overlaps(Period::new(lost.start + SECOND, lost.end)));
        let large = lost.smallest.filter(|size| *size >= LARGE && !has_room);
        let is_up = report.availability.at(route.1).zip(evidence.times).is_some_and(|(uptime, lost)| {
            uptime.answers.overlaps(Period::new(lost.start + SECOND, lost.end))
        });
        // Among many losses, some hit the same segment three times.
        let lossy = state.lossy.get(route).copied().flatten();
        let is_chance = is_up
            && lossy
                .zip(evidence.first())
                .is_some_and(|(losses, first)| losses.start < first && first <= losses.end);
        if is_chance && lost.retransmissions <= BY_CHANCE {
            continue;
        }
        let connections = counted(evidence.count, "connection");
        let detail = format!("{noun} on {connections} were retransmitted but never got a TCP ACK.");
        let finding = report
            .add(&KIND, route, evidence, detail)
            .in_brief(format!("{noun} unacknowledged on {connections}"))
            .fact("retransmissions", i64::from(lost.retransmissions))
            .may_begin_at(lost.certain)
            .lasts_until(lost.end)
            .episode((side, large.is_some()), evidence.duration().as_nanos());
        if let Some(smallest) = large {
            finding
                .and(format!("Every affected message was {smallest} bytes or larger."))
                .fact("smallestBytes", i64::from(smallest))
                .rate(Error, is_up && evidence.count > 1);
            if is_up {
                finding
                    .and("The broker answered other requests during that time.")
                    .infer("An MTU black hole. The network path drops large packets.");
            }
            let payload = if route.0.is_ipv4() { 1472 } else { 1452 };
            let otherwise =
                if is_up { "" } else { " If no packets get through, check the host and the route." };
            finding.advise(format!(
                "Run `ping -M do -s {payload}` against the other host. If only smaller packets get through, \
                 lower the interface MTU or clamp the TCP MSS.{otherwise}"
            ));
        } else if is_up && side == Side::Client.word() {
            finding.and("The broker answered other requests during that time.").because(
                "A network device is dropping packets between the client and the broker.",
                "Check firewalls, NAT gateways and routes along the path.",
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_path_that_carries_full_packets_has_no_small_mtu() {
        let action = |other_size: usize| {
            let mut talk = checked();
            talk.send_records(50000, &[(RECORDS, records(1, 1600, |batch| batch.producer_id = 7))]);
            let mut talk = talk.repeat(3, 0, |talk, _| {
                talk.wait(800);
                talk.produce_to(50001, 1, records(1, other_size, |_| {}));
                talk.send_again(50000, true, 1400);
            });
            talk.reset(50000, true);
            talk.action("black-hole")
        };
        assert!(action(100).contains("MTU") && !action(1600).contains("MTU"));
    }

    #[test]
    fn large_requests_that_are_never_acknowledged() {
        let talk = |arrives: bool| {
            checked().repeat(2, 100, |talk, number| {
                let port = 50000 + number;
                talk.produce(port, 1, 0);
                let id =
                    talk.send_records(port, &[(RECORDS, records(1, 1300, |batch| batch.producer_id = 7))]);
                for _ in 0..3 {
                    talk.wait(400);
                    talk.send_again(port, true, 1300);
                }
                if arrives {
                    talk.confirm(port, id, &[]);
                }
                talk.reset(port, true);
            })
        };
        talk(false).assert_cause("black-hole", Error, "bytes or larger. The broker answered other requests");
        assert_eq!(talk(true).found(), []);
    }

    #[test]
    fn a_response_to_a_closed_socket_is_no_black_hole() {
        let is_found = |has_hung_up: bool| {
            let mut talk = checked();
            let id = talk.send_records(50000, &[]);
            if has_hung_up {
                talk.half_close(50000, true);
            }
            talk.wait(100);
            talk.confirm(50000, id, &[]);
            let talk = talk.repeat(4, 0, |talk, _| {
                talk.wait(500);
                talk.send_again(50000, false, 20);
            });
            talk.found().iter().any(|(id, _)| *id == "black-hole")
        };
        assert_eq!([false, true].map(is_found), [true, false]);
    }

    #[test]
    fn a_lossy_link_is_no_black_hole() {
        let causes = |losses: u16, in_vain: u16| {
            let mut talk = checked().repeat(losses, 10, |talk, _| {
                let id = talk.send_records(50000, &[]);
                talk.wait(200);
                talk.send_again(50000, true, 20);
                talk.confirm(50000, id, &[]);
            });
            talk.send_records(50000, &[]);
            let talk = talk.repeat(in_vain, 0, |talk, _| {
                talk.wait(500);
                talk.produce(50001, 1, 0);
                talk.send_again(50000, true, 20);
            });
            talk.causes()
        };
        assert_eq!(causes(12, 3), [("packet-loss", Warning)]);
        assert_eq!(causes(1, 3), [("black-hole", Warning)]);
        assert_eq!(causes(12, 7)[0], ("black-hole", Warning));
    }

    #[test]
    fn a_connection_that_gets_new_bytes_acknowledged_is_no_black_hole() {
        let is_found = |progress: u32| {
            let mut talk = checked();
            talk.send_records(50000, &[(RECORDS, records(1, 1000, |_| {}))]);
            let talk = talk.repeat(4, 0, |talk, number| {
                talk.wait(500);
                talk.acknowledge_all_but(50000, 900 - progress * u32::from(number));
                talk.send_again(50000, true, 100);
            });
            talk.found().iter().any(|(id, _)| *id == "black-hole")
        };
        assert_eq!([0, 100].map(is_found), [true, false]);
    }

    #[test]
    fn an_ack_is_not_lost_while_others_took_longer() {
        let is_found = |delay: i64| {
            let mut talk = checked();
            talk.produce(50001, 1, 0);
            talk.produce(50001, delay, 0);
            talk.send_records(50000, &[]);
            let talk = talk.repeat(4, 0, |talk, _| {
                talk.wait(500);
                talk.send_again(50000, true, 20);
            });
            talk.found().iter().any(|(id, _)| *id == "black-hole")
        };
        assert_eq!([1000, 5000].map(is_found), [true, false]);
    }
}
