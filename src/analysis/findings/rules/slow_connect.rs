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
            "On two connections of a host to a listener, the same phase takes 1 s or more: the TCP \
             handshake, the TLS handshake or the login. A phase that the client gives up counts from 0.5 s \
             on.",
        ],
        severity: "It is a warning. It is info if more connections are quick than slow, or if the phase \
                   takes less than 2 s on average and the client never gives up.",
    },
    why: "Each new connection waits for that, and clients give up after their timeout for connecting.",
    action: "Look at the load of the broker, and at the network on the way.",
    reference: "KIP-601",
    explains: &[(Link::Route, &[Id::RequestTimeout, Id::ReconnectLoop, Id::ConnectionChurn, Id::TlsRefused])],
    harm: Harm::Own,
    codes: Codes::NONE,
    proof: Proof::tables("connection"),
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
        let name = match kind {
            PhaseKind::Tcp => "TCP handshake",
            PhaseKind::Tls => "TLS handshake",
            PhaseKind::Login => "login",
        };
        let detail = if is_never_finished {
            format!("the {name} is too slow for the client, which gives up after {length}")
        } else {
            format!("the {name} takes {length} on average")
        };
        let finding = report
            .add(&KIND, route, &evidence, detail)
            .involves(group.iter().map(|(route, ..)| Key::Broker(route.1)))
            .involves(all().filter_map(|slow| slow.client).map(Key::Client))
            .may_begin_at(evidence.first().map(|first| first - length))
            .lasts_until(all().filter_map(|slow| slow.last_end).max())
            .fact("phase", name)
            .fact("meanMs", length.as_millis());
        if group.len() > 1 {
            let others = listed(group[1..].iter().map(|(route, ..)| route.1));
            finding.and(format!("that includes its connections to {others}"));
        }
        if kind != PhaseKind::Tcp && !is_never_finished {
            finding.and(format!("the client waits {at_broker} of that for the broker"));
        }
        if abandoned > 0 && !is_never_finished {
            finding.and(format!("it gave up {}", counted(abandoned, "connection")));
        }
        let quick: u64 = all().map(|slow| slow.quick).sum();
        finding.rate(Info, quick > evidence.count || length < SERIOUS && abandoned == 0);
        finding.advise(advice(kind, is_broker_slow, first.mechanism.as_deref().unwrap_or_default()));
        // A login has at least SaslHandshake and one token.
        let trips = if kind == PhaseKind::Login { 2 } else { 1 };
        if let Some(trip) = state.long_trip(group.iter().map(|(route, ..)| *route), evidence.count)
            && trip >= length / trips / 2
        {
            finding.because(
                format!("a round trip takes {trip}"),
                "Most of the time is spent on the network. Keep connections open, or move the client closer.",
            );
        }
        if abandoned > 0 {
            finding.action += " A longer socket.connection.setup.timeout.ms lets the client wait for it.";
        }
    }
}

fn advice(kind: PhaseKind, is_broker_slow: bool, mechanism: &str) -> &'static str {
    match (kind, is_broker_slow, mechanism) {
        (PhaseKind::Tcp, ..) => {
            "The first SYN gets no answer in time. Look for loss or delay on the network, or for a full accept queue at the broker: \
             socket.listen.backlog.size, max.connections and max.connection.creation.rate."
        }
        (PhaseKind::Tls, true, _) => {
            "The broker answers the ClientHello late. Check its reverse DNS lookup of the client's address, its limit on \
             the rate of new connections, and the load of its network threads."
        }
        (PhaseKind::Tls, false, _) => {
            "The client is slow to continue. Check its load, its lookups of revoked certificates, and its DNS."
        }
        (PhaseKind::Login, true, _) => {
            "The broker answers the login late. Look at the service with which it checks credentials, at its limit on \
             the rate of new connections, and at the load of its network threads."
        }
        (PhaseKind::Login, false, "SCRAM-SHA-256" | "SCRAM-SHA-512") => {
            "The client is slow to compute its proof. Check its load, and the iterations of the user's credentials."
        }
        (PhaseKind::Login, false, _) => {
            "The client is slow to send its credentials. Look at where it gets them from."
        }
    }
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
        assert!(action(690).starts_with("Most of the time is spent on the network"));
        assert!(action(120).starts_with("The broker answers the login late"));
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
            action(talk(3000, 1)).starts_with("The broker")
                && action(talk(1, 3000)).starts_with("The client")
        );
        assert!(talk(400, 400).found().iter().all(|(id, _)| *id != "slow-connect"));
    }
}
