//! Idle connections dropped by the network.

use super::prelude::*;
use crate::analysis::intervals::Periods;
use crate::capture::tcp::EndFlag;
use crate::support::sort::IndexSort;

pub(super) static KIND: Kind = Kind {
    id: "idle-connection-dropped",
    severity: Warning,
    title: "Idle connections dropped by the network",
    when: when! {
        any_of: [
            "After at least 5 s of idle time, a request gets a TCP reset, or is retransmitted and never \
             acknowledged. New connections work, and busy ones lose fewer requests.",
            "Twice, at least 5 s apart, such a request gets no response while the broker answers others.",
        ],
        severity: "Always a warning.",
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
    codes: Codes::NONE,
    proof: Proof::fields("request_api_key").with("pair").examples(3),
};

/// The silence after which a connection is idle.
pub(super) const IDLE: Duration = Duration::from_secs(5);
/// The time that a client takes to connect again after it has given up a request.
const RECONNECT: Duration = Duration::from_secs(2);
/// Requests that are lost within this time of each other probably have one cause.
const RELATED: Duration = Duration::from_secs(60);

pub(super) struct State {
    /// The request that each connection ended with.
    lost: Rows<u64, Lost, 0>,
    /// The times at which new connections lost a request.
    unanswered: Rows<Route, Periods, 256>,
}

struct Lost {
    route: Route,
    client: ClientKey,
    request: Stamp,
    sent: Time,
    end: Time,
    /// The silence before it, if that is known.
    idle: Option<Duration>,
    /// What TCP shows, if it does.
    sign: Option<&'static str>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { lost: Rows::new(budget), unanswered: Rows::new(budget) }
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
            self.lost.set(
                exchange.connection,
                Lost { route, client, request, sent, end, idle: turn.idle, sign: None },
            );
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, cluster: &Cluster) {
        let connection = closed.connection;
        let flow = &closed.flows[0];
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
        if connection.end.is_some_and(|end| (end.by, end.flag) == (Side::Broker, EndFlag::Reset))
            && lost.end - lost.sent < SECOND
        {
            lost.sign = Some("got a TCP reset (RST)");
        } else if flow.trailing_retransmissions >= 2 {
            lost.sign = Some("was retransmitted and never acknowledged");
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let availability = report.availability;
    let mut all: Vec<&Lost> =
        state.lost.iter().map(|(_, lost)| lost).filter(|lost| lost.idle.is_some()).collect();
    all.index_sort_by_key(|lost| (lost.route, lost.sent));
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
        let Some(idle) = dropped.iter().filter_map(|lost| lost.idle).min() else { continue };
        let mut evidence = Evidence::default();
        dropped.iter().for_each(|lost| evidence.add(lost.request));
        let sign = dropped.iter().rev().find_map(|lost| lost.sign);
        if uptime.answers.last() >= evidence.first() && (sign.is_some() || evidence.duration() >= IDLE) {
            let detail = format!(
                "After a connection was idle for {idle} or more, the next request {}.",
                sign.unwrap_or("got no response")
            );
            report
                .add(&KIND, route, &evidence, detail)
                .and("The broker still answered on other connections.")
                .infer("A NAT gateway, firewall or load balancer silently drops idle connections.")
                .involves(dropped.iter().map(|lost| Key::Client(lost.client)))
                .lasts_until(dropped.iter().map(|lost| lost.end).max())
                .fact("idleMs", idle.as_millis());
        }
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
