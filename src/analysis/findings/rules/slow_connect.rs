//! Slow connection setup.

use super::prelude::*;
use crate::analysis::findings::report::contrast::Listener;
use crate::analysis::findings::views::cohorts::{PhaseKind, SlowPhases};

pub(super) static KIND: Kind = Kind {
    id: "slow-connect",
    severity: Warning,
    title: "Slow connection setup",
    when: when! {
        any_of: [
            "The TCP handshake, TLS handshake or authentication takes at least 1 s on two connections to a \
             listener. If the client gives up, the threshold is 0.5 s.",
        ],
        severity: "Warning. Info if most connections are fast. Also info if the delay averages under 2 s \
                   and the client never gives up.",
    },
    why: "Requests wait for the connection, and clients may time out.",
    action: "Check the broker's load and the network path.",
    reference: "KIP-601",
    explains: &[(Link::Route, &[Id::RequestTimeout, Id::ReconnectLoop, Id::ConnectionChurn, Id::TlsRefused])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Connection]),
};

/// Clients wait 10 s for a connection by default, and need several in a row to start.
const SERIOUS: Duration = Duration::from_secs(2);
/// A shorter round trip is no large part of a slow phase.
const LONG_TRIP: Duration = Duration::from_millis(100);

/// The long round trips in the TCP handshakes of each route.
pub(super) struct State(Rows<Route, Trips, 0>);

#[derive(Default)]
struct Trips {
    count: u64,
    total: Duration,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        if let Some(trip) = closed.round_trip
            && trip >= LONG_TRIP
            && closed.connection.has_handshake
        {
            self.0.update(route(closed), |trips| {
                trips.count += 1;
                trips.total += trip;
            });
        }
    }
}

impl State {
    /// The average round trip of some routes, if it was long on at least half as many connections as were
    /// slow.
    fn long_trip(&self, routes: impl Iterator<Item = Route>, slow: u64) -> Option<Duration> {
        let mut all = Trips::default();
        for trips in routes.filter_map(|route| self.0.get(route)) {
            all.count += trips.count;
            all.total += trips.total;
        }
        (all.count >= slow.div_ceil(2)).then(|| all.total / all.count as i64)
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let mut groups: Vec<Vec<(Route, PhaseKind, &SlowPhases)>> = Vec::new();
    let mut places = foldhash::HashMap::default();
    for ((route, kind), slow) in report.cohorts.slow_phases() {
        let place = *places.entry((route.0, Listener::at(route.1, cluster), kind)).or_insert(groups.len());
        groups.resize_with(groups.len().max(place + 1), Vec::new);
        groups[place].push((route, kind, slow));
    }
    for group in groups {
        let (route, kind, first) = group[0];
        let mut evidence = Evidence::default();
        group.iter().for_each(|(_, _, slow)| evidence.merge(&slow.evidence));
        if evidence.count < 2 {
            continue;
        }
        let all = || group.iter().map(|(_, _, slow)| *slow);
        let abandoned: u64 = all().map(|slow| slow.abandoned).sum();
        let is_never_finished = abandoned == evidence.count;
        // A listener that finishes no handshake is not slow, but down or of another protocol.
        let has_tls = |at: Endpoint| {
            report
                .availability
                .at(at)
                .is_some_and(|known| known.answers.last().is_some() && !known.is_plaintext)
        };
        if is_never_finished && kind == PhaseKind::Tls && !has_tls(route.1) {
            continue;
        }
        let mean =
            |time: fn(&SlowPhases) -> Duration| all().map(time).sum::<Duration>() / evidence.count as i64;
        let length = mean(|slow| slow.length);
        let at_broker = mean(|slow| slow.at_broker);
        let is_broker_slow = at_broker >= length / 2;
        let (name, phase) = match kind {
            PhaseKind::Tcp => ("TCP handshake", "the TCP handshake"),
            PhaseKind::Tls => ("TLS handshake", "the TLS handshake"),
            PhaseKind::Login => ("login", "authentication"),
        };
        let connections = counted(evidence.count, "connection");
        let detail = if is_never_finished {
            format!("The client gave up on {connections} during {phase}, after {length} on average.")
        } else {
            format!("On {connections}, {phase} took {length} on average.")
        };
        let clients = Vec::from_iter(all().filter_map(|slow| slow.client));
        let has_setup_timeout = report.common_library(&clients).has("socket.connection.setup.timeout.ms");
        let finding = report
            .add(&KIND, route, &evidence, detail)
            .involves(group.iter().map(|(route, ..)| Key::Broker(route.1)))
            .involves(clients.into_iter().map(Key::Client))
            .may_begin_at(evidence.first().map(|first| first - length))
            .lasts_until(all().filter_map(|slow| slow.last_end).max())
            .in_brief(format!("Slow connection setup, {length} on average"))
            .with_figure(length.as_nanos())
            .fact("phase", name)
            .fact("meanMs", length.as_millis());
        if group.len() > 1 {
            let others = Vec::from_iter(group[1..].iter().map(|(route, ..)| route.1.to_string()));
            finding.and(format!("This includes connections to {}.", listed(&others)));
            finding.fact("otherBrokers", others);
        }
        if kind != PhaseKind::Tcp && !is_never_finished {
            finding.and(format!("The client spent {at_broker} of that time waiting for the broker."));
        }
        if abandoned > 0 && !is_never_finished {
            finding.and(format!("The client gave up on {}.", counted(abandoned, "connection")));
        }
        let quick: u64 = all().map(|slow| slow.quick).sum();
        finding.rate(Info, quick > evidence.count || length < SERIOUS && abandoned == 0);
        // A login has at least SaslHandshake and one token.
        let trips = if kind == PhaseKind::Login { 2 } else { 1 };
        if let Some(trip) = state.long_trip(group.iter().map(|(route, ..)| *route), evidence.count)
            && trip >= length / trips / 2
        {
            finding.and(format!("The network round trip took {trip}.")).because(
                "Network latency accounts for most of the delay.",
                "Reuse connections, or move the client closer to the broker.",
            );
        } else if let Some((cause, remedy)) =
            advice(kind, is_broker_slow, first.mechanism.as_deref().unwrap_or_default())
        {
            finding.because(cause, remedy);
        } else {
            finding.lacks_cause("Check the client for high load and pauses, and the network path to it.");
        }
        if abandoned > 0 && has_setup_timeout {
            finding.action += " A longer socket.connection.setup.timeout.ms lets the client wait for a \
                               slow handshake.";
        }
    }
}

/// The likely cause and its remedy.
fn advice(kind: PhaseKind, is_broker_slow: bool, mechanism: &str) -> Option<(&'static str, &'static str)> {
    Some(match (kind, is_broker_slow, mechanism) {
        (PhaseKind::Tcp, ..) => (
            "Packet loss, network delay, or a full accept queue on the broker.",
            "Check the network path, and the broker's socket.listen.backlog.size, max.connections and \
             max.connection.creation.rate.",
        ),
        (PhaseKind::Tls, true, _) => (
            "The broker is slow to answer the ClientHello.",
            "On the broker, check reverse DNS lookups of the client's address, the connection rate limit, \
             and the load on the network threads.",
        ),
        (PhaseKind::Tls, false, _) => (
            "The client is slow to continue the handshake.",
            "On the client, check the load, certificate revocation lookups and DNS.",
        ),
        (PhaseKind::Login, true, _) => (
            "The broker is slow to answer authentication requests.",
            "On the broker, check the service that validates credentials, the connection rate limit, and \
             the load on the network threads.",
        ),
        (PhaseKind::Login, false, "SCRAM-SHA-256" | "SCRAM-SHA-512") => (
            "The client is slow to compute its SCRAM proof.",
            "Check the client's load and the iteration count of the user's SCRAM credentials.",
        ),
        (PhaseKind::Login, false, "OAUTHBEARER" | "GSSAPI" | "AWS_MSK_IAM") => (
            "The client is slow to obtain its credentials.",
            "On the client, check the credential source, such as a token endpoint.",
        ),
        // With PLAIN, the client has its password before it connects. Of other mechanisms, nothing is known.
        (PhaseKind::Login, false, _) => return None,
    })
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_long_round_trip_is_not_the_brokers() {
        let action = |round_trip: i64| {
            let talk = checked().repeat(2, 100, |talk, number| {
                let port = 50000 + number;
                talk.connect_over(port, round_trip);
                talk.exchange(port, ("SaslHandshake", 1), 700, &[text("Mechanism", "OAUTHBEARER")], &[]);
                talk.exchange(port, ("SaslAuthenticate", 1), 700, &[], &[]);
                talk.metadata(port, "10.0.0.2", &[]);
            });
            talk.action("slow-connect")
        };
        assert!(action(690).starts_with("Reuse connections, or move the client closer"));
        assert!(action(120).starts_with("On the broker, check the service that validates credentials"));
    }

    #[test]
    fn the_slow_side_of_a_login_is_named() {
        let talk = |at_broker: i64, at_client: i64| {
            checked().repeat(2, 100, |talk, number| {
                let port = 50000 + number;
                talk.exchange(port, ("SaslHandshake", 1), 1, &[text("Mechanism", "OAUTHBEARER")], &[]);
                talk.wait(at_client);
                talk.exchange(port, ("SaslAuthenticate", 1), at_broker, &[], &[]);
                talk.metadata(port, "10.0.0.2", &[]);
            })
        };
        let action = |talk: Talk| {
            talk.findings().into_iter().find(|found| found.kind.id == "slow-connect").unwrap().action
        };
        assert!(
            action(talk(3000, 1)).starts_with("On the broker")
                && action(talk(1, 3000)).starts_with("On the client")
        );
        assert!(talk(400, 400).found().iter().all(|(id, _)| *id != "slow-connect"));
    }

    #[test]
    fn a_static_password_need_not_be_obtained() {
        let blames_credentials = |mechanism| {
            let talk = checked().repeat(2, 100, |talk, number| {
                let port = 50000 + number;
                talk.exchange(port, ("SaslHandshake", 1), 1, &[text("Mechanism", mechanism)], &[]);
                talk.wait(3000);
                talk.exchange(port, ("SaslAuthenticate", 1), 1, &[], &[]);
                talk.metadata(port, "10.0.0.2", &[]);
            });
            let found = talk.findings().into_iter().find(|found| found.kind.id == "slow-connect").unwrap();
            (found.detail + &found.action).contains("credential")
        };
        assert_eq!(["OAUTHBEARER", "GSSAPI", "PLAIN"].map(blames_credentials), [true, true, false]);
    }

    #[test]
    fn a_longer_timeout_is_advised_only_if_the_library_has_one() {
        let action = |client_id| {
            let mut talk = checked();
            talk.client_id = client_id;
            let talk = talk.repeat(2, 100, |talk, number| {
                let port = 50000 + number;
                talk.exchange(port, ("SaslHandshake", 1), 1, &[text("Mechanism", "OAUTHBEARER")], &[]);
                talk.request(port, "SaslAuthenticate", 1, &[]);
                talk.wait(3000);
                talk.close(port, true);
            });
            talk.action("slow-connect")
        };
        assert!(action("kafkajs").contains("A longer connectionTimeout"));
        assert!(!action("kafka-python-2.2.15").contains("A longer"));
    }
}
