//! Idle connections dropped by the network.

use super::prelude::*;
pub(super) use crate::analysis::events::wakeup::IDLE;
use crate::analysis::intervals::Periods;
use crate::capture::tcp::EndFlag;

pub(super) static KIND: Kind = Kind {
    id: "idle-connection-dropped",
    severity: Warning,
    title: "Idle connections dropped by the network",
    when: when! {
        any_of: [
            "A connection is idle for at least 5 s. Its next request gets a TCP reset or is never acknowledged \
             by TCP, although new connections work.",
            "A TCP keepalive on an idle connection gets a reset, although new connections work.",
            "On two occasions, the first request after an idle period gets no response while the broker \
             answers other requests.",
        ],
        severity: "Warning if a request is lost. Otherwise info.",
    },
    why: "The client does not notice a dropped connection until its next request fails or times out.",
    action: "Set connections.max.idle.ms in the client below the network device's idle timeout, or \
             increase that timeout.",
    reference: "RFC 5382, section 5",
    explains: &[(
        Link::Route,
        &[Id::NoResponse, Id::RequestTimeout, Id::PacketLoss, Id::BlackHole, Id::SlowResponses],
    )],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("request_api_key").with(&[Pair]).examples(3),
};

/// The time that a client takes to connect again after it has given up a request.
const RECONNECT: Duration = Duration::from_secs(2);
/// Requests that are lost within this time of each other probably have one cause.
const RELATED: Duration = Duration::from_secs(60);
/// A single retransmission can be a probe for a late acknowledgment.
const RETRANSMISSIONS: u32 = 2;

pub(super) struct State {
    /// The request that each connection ended with.
    lost: Rows<u64, Lost, 0>,
    /// The times at which new connections lost a request.
    unanswered: Rows<Route, Periods, 256>,
    /// The start of the last new connection on which the broker sent data.
    connected: Rows<Route, Option<Time>, 0>,
}

struct Lost {
    route: Route,
    client: Option<ClientKey>,
    /// `None` if only TCP shows the loss.
    request: Option<Stamp>,
    is_keepalive: bool,
    /// Whether the last bytes of the request never reached the broker.
    is_undelivered: bool,
    /// The number of its connection, if a second capture shows that the broker did not send the reset.
    reset_by_network: Option<u64>,
    sent: Time,
    end: Time,
    /// Whether the broker side closed the connection openly.
    was_announced: bool,
    /// The silence before it, if that is known.
    idle: Option<Duration>,
    /// What TCP shows, if it does.
    sign: Option<&'static str>,
}

impl Lost {
    /// A loss without a message: encrypted data that was never acknowledged, or a keepalive that got a reset.
    fn in_tcp(closed: &Closed<'_>) -> Option<Lost> {
        let connection = closed.connection;
        let flow = &closed.flows[0];
        let is_encrypted = connection.is_encrypted && connection.is_kafka_port;
        let is_keepalive = flow.wakeup.is_some_and(|wakeup| wakeup.is_reset && !wakeup.has_data);
        let is_lost = if is_keepalive {
            is_encrypted || connection.is_kafka
        } else {
            is_encrypted
                && !flow.is_acknowledged
                && (is_reset(closed) || flow.trailing_retransmissions >= RETRANSMISSIONS)
        };
        // A gap can hide traffic in the silence, or the acknowledgment.
        if !is_lost || connection.missing > 0 || !flow.has_acknowledgments {
            return None;
        }
        let silence = flow.wakeup.map(|wakeup| wakeup.silence).or(flow.last_data.map(Period::at))?;
        Some(Lost {
            route: route(closed),
            client: closed.client,
            request: None,
            is_keepalive,
            is_undelivered: false,
            reset_by_network: None,
            sent: silence.end,
            end: closed.time().or(flow.retransmissions.times.map(|times| times.end))?,
            was_announced: connection
                .end
                .is_some_and(|end| (end.by, end.flag) == (Side::Broker, EndFlag::Fin)),
            idle: Some(silence.duration()),
            sign: None,
        })
    }
}

fn is_reset(closed: &Closed<'_>) -> bool {
    closed.connection.end.is_some_and(|end| (end.by, end.flag) == (Side::Broker, EndFlag::Reset))
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { lost: Rows::new(budget), unanswered: Rows::new(budget), connected: Rows::new(budget) }
    }

    fn completed(&mut self, exchange: &Exchange, turn: &Turn, _: &Cluster) {
        let is_lost = match exchange.outcome {
            Outcome::Unanswered(Some(end)) if end.by == Side::Broker => true,
            _ => exchange.response.is_none() && turn.delay >= Some(SECOND),
        };
        if let Some(Period { start: sent, end }) = turn.times
            && is_lost
        {
            let Exchange { client, request, .. } = *exchange;
            let route = (exchange.from.address, exchange.broker);
            // A device that has dropped a connection lets no FIN through, and does not warn the client.
            let was_announced = match exchange.outcome {
                Outcome::Unanswered(Some(end)) if end.by == Side::Broker => {
                    end.flag == EndFlag::Fin || end.after.is_some_and(|after| after < 0)
                }
                _ => false,
            };
            self.lost.set(
                exchange.connection,
                Lost {
                    route,
                    client: Some(client),
                    request: Some(request),
                    is_keepalive: false,
                    is_undelivered: exchange.is_request_undelivered,
                    reset_by_network: None,
                    sent,
                    end,
                    was_announced,
                    idle: turn.idle,
                    sign: None,
                },
            );
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, cluster: &Cluster) {
        let connection = closed.connection;
        let flow = &closed.flows[0];
        if connection.has_handshake
            && connection.has_data[1]
            && (connection.is_kafka || connection.is_kafka_port)
        {
            self.connected.update(route(closed), |last| *last = connection.first.time.max(*last));
        }
        if let Some(lost) = Lost::in_tcp(closed)
            && self.lost.get(connection.number).is_none()
        {
            self.lost.set(connection.number, lost);
        }
        let Some(lost) = self.lost.get_mut(connection.number) else { return };
        if connection.has_handshake
            && elapsed(connection.first.time, lost.sent).is_none_or(|age| age < SECOND)
        {
            // A client in a loop has thousands of these, so only their times are kept.
            let route = lost.route;
            let sent = lost.sent;
            self.lost.remove(connection.number);
            self.unanswered.update(route, |times| times.add(Some(sent)));
            return;
        }
        if lost.idle.is_none() && !connection.has_handshake && !connection.has_data[1] {
            // A connection from before the capture has been silent at least since its start.
            lost.idle = Some(cluster.coverage().longest_observed(View::CAPTURE, None, lost.sent))
                .filter(|idle| *idle >= IDLE);
        }
        // If a part of the write got through, the connection had outlasted its silence.
        if flow.is_partly_acknowledged || lost.is_undelivered && flow.is_acknowledged {
            lost.idle = Some(Duration::ZERO);
        }
        if closed.flows[1].has_network_reset {
            lost.reset_by_network = Some(connection.number);
        }
        if is_reset(closed) && lost.end - lost.sent < SECOND {
            lost.sign = Some("got a TCP reset (RST)");
        } else if flow.trailing_retransmissions >= RETRANSMISSIONS {
            lost.sign = Some("was retransmitted and never acknowledged");
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let availability = report.availability;
    let mut all: Vec<&Lost> = state
        .lost
        .iter()
        .map(|(_, lost)| lost)
        .filter(|lost| lost.idle.is_some() && !lost.was_announced)
        .collect();
    all.sort_by_key(|lost| (lost.route, lost.sent));
    for same in all.chunk_by(|a, b| a.route == b.route) {
        let route = same[0].route;
        let Some(uptime) = availability.at(route.1) else { continue };
        let is_dropped = |lost: &&Lost| {
            let Some(idle) = lost.idle.filter(|idle| *idle >= IDLE) else { return false };
            let around = Period::new(lost.sent - idle, lost.end + IDLE);
            // Without a sign in TCP, a broker that pauses looks the same, unless it answers others at that
            // time.
            let was_running =
                lost.sign.is_some() || uptime.answers.overlaps(Period::new(lost.sent, lost.end + RECONNECT));
            was_running
                && !uptime.was_down(around)
                && !state.unanswered.get(route).is_some_and(|times| times.overlaps(around))
        };
        let mut dropped = Vec::new();
        for episode in same.chunk_by(|a, b| b.sent - a.end <= RELATED) {
            // If busy connections lose their requests too, idle time is not the reason.
            let (idle, busy): (Vec<&Lost>, Vec<&Lost>) = episode.iter().copied().partition(is_dropped);
            if idle.len() > busy.len() {
                dropped.extend(idle);
            }
        }
        describe(state, report, &dropped);
    }
}

/// Reports the dropped connections of one route, which are in the order of time.
fn describe(state: &State, report: &mut Report<'_>, dropped: &[&Lost]) {
    let (keepalives, requests): (Vec<&Lost>, Vec<&Lost>) =
        dropped.iter().copied().partition(|lost| lost.is_keepalive);
    let main = if requests.is_empty() { &keepalives } else { &requests };
    let Some(idle) = main.iter().filter_map(|lost| lost.idle).min() else { return };
    let route = main[0].route;
    let mut evidence = Evidence::default();
    for lost in main {
        match lost.request {
            Some(request) => evidence.add(request),
            None => evidence.add_time(Some(lost.sent)),
        }
        evidence.lasted(lost.sent, lost.end);
    }
    let sign = main.iter().rev().find_map(|lost| lost.sign);
    if report.availability.last_answer(route.1) < evidence.first()
        || sign.is_none() && evidence.duration() < IDLE
    {
        return;
    }
    let noun = if requests.is_empty() {
        "TCP keepalive"
    } else if evidence.messages.is_empty() {
        "encrypted data"
    } else {
        "request"
    };
    let detail = format!(
        "After a connection was idle for {idle} or more, the next {noun} {}.",
        sign.unwrap_or("got no response")
    );
    let contrast = if state.connected.get(route).is_some_and(|last| *last > evidence.first()) {
        "The broker answered on a new connection afterwards."
    } else {
        "The broker still answered on other connections."
    };
    let finding = report
        .add(&KIND, route, &evidence, detail)
        .and(contrast)
        .rate(Info, requests.is_empty())
        .infer("A NAT gateway, firewall or load balancer silently drops idle connections.")
        .involves(main.iter().filter_map(|lost| lost.client).map(Key::Client))
        .lasts_until(main.iter().map(|lost| lost.end).max())
        .fact("idleMs", idle.as_millis());
    if let Some(connection) = dropped.iter().find_map(|lost| lost.reset_by_network) {
        finding.and(super::no_response::lacks_reset(connection));
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_broker_that_answers_nobody_has_not_lost_its_idle_connections() {
        let is_found = |silence: i64| {
            let talk = checked().repeat(2, 0, |talk, number| {
                let port = 50000 + number;
                talk.produce(port, 1, 0);
                talk.wait(20_000);
                talk.request(port, "Metadata", 9, &[]);
                talk.acknowledge(port, false, 512);
                talk.wait(10_000);
                talk.close(port, true);
                talk.wait(silence);
                talk.ping(50100 + number);
            });
            talk.found().iter().any(|(id, _)| *id == "idle-connection-dropped")
        };
        assert!(is_found(100) && !is_found(9000));
    }

    #[test]
    fn a_write_that_gets_partly_through_had_a_connection() {
        let found = |is_partly_through: bool| {
            let mut talk = checked();
            talk.produce(50000, 1, 0);
            talk.wait(20_000);
            talk.send_records(50000, &[(RECORDS, records(1, 1600, |_| {}))]);
            if is_partly_through {
                talk.acknowledge_all_but(50000, 1400);
            }
            let mut talk = talk.repeat(4, 0, |talk, _| {
                talk.wait(800);
                talk.send_again(50000, true, 1400);
            });
            talk.reset(50000, true);
            talk.ping(50001);
            talk.causes()[0].0
        };
        assert_eq!([false, true].map(found), ["idle-connection-dropped", "black-hole"]);
    }

    #[test]
    fn encrypted_data_after_silence() {
        let record = [&[23, 3, 3, 0, 95][..], &[0xa7; 95]].concat();
        let greet = |talk: &mut Talk, port| {
            talk.send(
                port,
                true,
                &[&[22, 3, 1, 0, 45, 1, 0, 0, 41, 3, 3][..], &[7; 32], &[0, 0, 2, 0x13, 1, 1, 0]].concat(),
            );
            talk.send(
                port,
                false,
                &[&[22, 3, 3, 0, 42, 2, 0, 0, 38, 3, 3][..], &[9; 32], &[0, 0xc0, 0x2f, 0]].concat(),
            );
            talk.send(port, true, &record);
            talk.send(port, false, &record);
        };
        let talk = |idle: i64, then: &dyn Fn(&mut Talk)| {
            let mut talk = checked();
            greet(&mut talk, 50000);
            talk.wait(idle);
            talk.send(50000, true, &record);
            for pause in [2000, 4000, 8000] {
                talk.wait(pause);
                talk.send_again(50000, true, 100);
            }
            then(&mut talk);
            talk.reset(50000, true);
            greet(&mut talk, 50001);
            talk
        };
        talk(90_000, &|_| {}).assert_cause(
            "idle-connection-dropped",
            Warning,
            "encrypted data was retransmitted and never acknowledged. The broker answered on a new",
        );
        let busy = talk(2000, &|_| {});
        let late = talk(90_000, &|talk| talk.acknowledge(50000, false, 512));
        let down = talk(90_000, &|talk| talk.refused(50002));
        for other in [busy, late, down] {
            assert!(other.found().iter().all(|(id, _)| *id != "idle-connection-dropped"));
        }
    }

    #[test]
    fn the_interval_of_keepalives_is_no_timer_of_the_broker() {
        let talk = |has_keepalive: bool| {
            checked().repeat(3, 100, |talk, number| {
                talk.metadata(50000 + number, "10.0.0.2", &[]);
                talk.wait(20_000);
                if has_keepalive {
                    talk.acknowledge(50000 + number, true, 512);
                }
                talk.reset(50000 + number, false);
            })
        };
        assert_eq!(talk(true).causes(), [("idle-connection-dropped", Info)]);
        assert_eq!(talk(false).causes(), [("connection-timer", Info)]);
    }

    #[test]
    fn a_reset_after_silence() {
        let talk = |idle: i64, is_announced: bool| {
            let mut talk = checked();
            talk.produce(50000, 1, 0);
            talk.wait(idle);
            if !is_announced {
                talk.request(50000, "Metadata", 9, &[]);
            }
            talk.reset(50000, false);
            talk.produce(50001, 1, 0);
            talk
        };
        talk(60_000, false).assert_cause("idle-connection-dropped", Warning, "idle for 60.00 s");
        assert_eq!(talk(100, false).found(), [("no-response", 1)]);
        assert_eq!(talk(60_000, true).found(), []);
    }
}
