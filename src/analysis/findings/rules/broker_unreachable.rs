//! Broker cannot be reached.

use std::net::IpAddr;

use super::prelude::*;
use crate::analysis::findings::Finding;
use crate::analysis::findings::report::node_by_port;
use crate::analysis::findings::views::availability::FailedConnects;

pub(super) static KIND: Kind = Kind {
    id: "broker-unreachable",
    severity: Error,
    title: "Broker is unreachable",
    when: when! {
        any_of: [
            "All connections to a Kafka port fail. No broker in the capture advertises that address.",
            "All connections of a relay to an address fail, while the relay turns its clients away.",
        ],
        severity: "Error if the client's host reaches no other broker, or if a relay turns clients away. Otherwise \
                   the finding is info, and becomes a warning after 5 failed attempts over 20 s.",
    },
    why: "A refused connection usually means that nothing is listening. No answer suggests a dead host, a \
          firewall or a bad route.",
    action: "Check that the broker is listening at this address. If it listens elsewhere, fix \
             bootstrap.servers or the broker's advertised.listeners.",
    reference: "Kafka documentation, bootstrap.servers",
    explains: &[
        (Link::Broker, &[Id::ReconnectLoop, Id::NoResponse]),
        (Link::Host, &[Id::AdvertisedUnused, Id::MetadataStorm]),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::EXCHANGE,
};

/// The attempts, and their duration, that show that a client needs this very broker.
const INSISTENT_ATTEMPTS: u64 = 5;
const INSISTENT_TIME: Duration = Duration::from_secs(20);

/// The hosts with a connection of which only their own direction was captured.
pub(super) struct State(Rows<IpAddr, (), 0>);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn closed(&mut self, closed: &Closed<'_>, cluster: &Cluster) {
        let connection = closed.connection;
        if connection.is_kafka
            && !closed.flows[0].has_acknowledgments
            && !cluster.coverage().has_all_messages(View::from(connection.number).responses(), None, None)
        {
            self.0.at(connection.client.address);
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let Report { availability, cluster, .. } = *report;
    let is_silent = availability.iter().all(|(_, uptime)| uptime.answers.last().is_none());
    for mut listeners in report.never_reached() {
        listeners.retain(|&(at, failed)| {
            let is_broker = availability.at(at).is_some_and(|uptime| uptime.is_kafka_port)
                || !report.relays.fronts_of(at, failed, availability).is_empty();
            is_broker && super::advertised_unreachable::advertised_at(report, at, failed).is_none()
        });
        let failed = &FailedConnects::sum(listeners.iter().map(|(_, failed)| *failed));
        let listeners = Vec::from_iter(listeners.into_iter().map(|(at, _)| at));
        let Some(&endpoint) = listeners.first() else { continue };
        let fronts = report.relays.fronts_of(endpoint, failed, availability);
        let attempts = &failed.attempts;
        let is_one_way = |host: &IpAddr| state.0.get(*host).is_some();
        let cut_off = failed
            .callers
            .iter()
            .copied()
            .filter(|host| availability.reached_by(*host).next().is_none())
            .min_by_key(is_one_way);
        let detail = format!(
            "{} to connect to {} failed.",
            counted(attempts.count, "attempt"),
            listed_with_and(&listeners)
        );
        let finding = report
            .add(&KIND, endpoint, attempts, detail)
            .involves(listeners.iter().copied().map(Key::Broker))
            .in_brief_with_subject(format!("Broker at {endpoint} unreachable"))
            .involves(failed.callers.iter().copied().map(Key::Host))
            .known("from", cut_off.as_ref().or(failed.callers.first()).map(|host| host.to_string()));
        if !cut_off.as_ref().is_some_and(is_one_way) {
            finding.and(format!("The {}.", failed.failure()));
        }
        let is_insistent = attempts.count >= INSISTENT_ATTEMPTS && attempts.duration() >= INSISTENT_TIME;
        let is_unseen = |host| {
            let coverage = cluster.coverage();
            let view = View::from(host).responses().timing();
            !coverage.has_all_messages(view, attempts.first(), attempts.last())
                && coverage.observed(view, attempts.first(), attempts.last()) <= attempts.duration() / 2
        };
        match cut_off {
            Some(host) if is_one_way(&host) => finding
                .and(format!("The capture is missing the packets to {host}, so it does not show why."))
                .rate(Info, true),
            Some(host) if is_unseen(host) => finding
                .and("The capture does not show whether other brokers responded.")
                .rate(Info, true)
                .rate(Warning, is_insistent),
            Some(_) if is_silent => finding.and("No broker responded anywhere in the capture."),
            Some(host) => finding.and(format!("No broker responded to {host} in the capture.")),
            None => finding.and("Other brokers responded.").rate(Info, true).rate(Warning, is_insistent),
        };
        link_relay(finding, endpoint, &fronts, cluster);
        if !fronts.is_empty() {
            finding.rate(Error, true).advise(
                "Check that the relay is configured with the right address, and that the broker is listening \
                 there.",
            );
        }
    }
}

/// Adds the endpoints at which a relay turned its clients away while it could not connect to a backend.
pub(super) fn link_relay(
    finding: &mut Finding,
    backend: Endpoint,
    fronts: &[(Endpoint, &Evidence)],
    cluster: &Cluster,
) {
    if fronts.is_empty() {
        return;
    }
    for (front, closings) in fronts {
        let node = node_by_port(cluster, *front)
            .map(|node| format!(" (the port of broker {})", node.id))
            .unwrap_or_default();
        let connections = counted(closings.count, "connection");
        finding
            .and(format!(
                "Meanwhile, the relay closed {connections} to {front}{node} without forwarding anything."
            ))
            .involves([Key::Broker(*front)])
            .may_begin_at(closings.first());
    }
    let names = Vec::from_iter(fronts.iter().map(|(front, _)| front.to_string()));
    finding
        .infer(format!(
            "The relay may forward {} to {backend}. This is a guess, based only on the timing.",
            names.join(" or ")
        ))
        .fact("relayAddresses", names);
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn closed_ports_matter_if_they_are_kafkas() {
        let talk = |port: u16| {
            let mut talk = checked();
            talk.broker = (2, port);
            talk.repeat(3, 500, |talk, number| talk.refused(50000 + number))
        };
        talk(9092).assert_cause("broker-unreachable", Error, "connections were refused");
        let findings = talk(5432).finish().findings();
        assert!(findings.list.is_empty() && findings.not_judged[0].contains("10.0.0.2:5432"));
    }

    #[test]
    fn only_answers_to_the_same_host_make_it_harmless() {
        let causes = |host: u8| {
            let mut talk = checked().repeat(3, 500, |talk, number| talk.refused(50000 + number));
            (talk.broker, talk.client_host) = ((3, 9092), host);
            talk.ping(50100);
            talk.causes()
        };
        assert_eq!(causes(1), [("broker-unreachable", Info)]);
        assert_eq!(causes(9), [("broker-unreachable", Error)]);
    }
}
