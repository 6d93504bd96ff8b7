//! Broker cannot be reached.

use std::net::IpAddr;

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "broker-unreachable",
    severity: Error,
    title: "Broker cannot be reached",
    when: when! {
        any_of: [
            "Attempts to connect to a Kafka port fail, and the address neither answers nor is advertised in \
             the capture.",
        ],
        severity: "It is an error if no other broker answers the host either. If others do, or the capture \
                   does not show that, it is info, or a warning after 5 attempts over 20 s. It is always \
                   info if the capture has only the packets that the host sends.",
    },
    why: "Refused means that nothing listens there. No answer means that the host is down, or that a \
          firewall or a route drops the packets.",
    action: "Check that the broker runs and listens there. If it listens elsewhere, correct \
             bootstrap.servers of the client or advertised.listeners of the broker.",
    reference: "Kafka documentation, bootstrap.servers",
    explains: &[
        (Link::Broker, &[Id::ReconnectLoop]),
        (Link::Host, &[Id::AdvertisedUnused, Id::MetadataStorm]),
    ],
    harm: Harm::Own,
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
    for (endpoint, outage) in availability.unreachable() {
        if !availability.at(endpoint).is_some_and(|uptime| uptime.is_kafka_port)
            || super::advertised_unreachable::advertised_at(report, endpoint, outage).is_some()
        {
            continue;
        }
        let attempts = &outage.attempts;
        let is_one_way = |host: &IpAddr| state.0.get(*host).is_some();
        let cut_off = outage
            .callers
            .iter()
            .copied()
            .filter(|host| availability.reached_by(*host).next().is_none())
            .min_by_key(is_one_way);
        let finding = report
            .add(&KIND, endpoint, attempts, outage.failure())
            .involves(outage.callers.iter().copied().map(Key::Host))
            .known("from", cut_off.as_ref().or(outage.callers.first()).map(|host| host.to_string()));
        let is_insistent = attempts.count >= INSISTENT_ATTEMPTS && attempts.duration() >= INSISTENT_TIME;
        let is_unseen = |host| {
            let coverage = cluster.coverage();
            let view = View::from(host).responses();
            !coverage.has_all_messages(view, attempts.first(), attempts.last())
                && coverage.observed(view, attempts.first(), attempts.last()) <= attempts.duration() / 2
        };
        match cut_off {
            Some(host) if is_one_way(&host) => {
                finding.observations[0] = "connection attempts fail".to_owned();
                finding
                    .and(format!("the capture lacks the packets to {host}, which would show why"))
                    .rate(Info, true)
            }
            Some(host) if is_unseen(host) => finding
                .and("the capture does not show whether other brokers answer")
                .rate(Info, true)
                .rate(Warning, is_insistent),
            Some(_) if is_silent => finding.and("no broker answers in the capture"),
            Some(host) => finding.and(format!("no broker answers {host} in the capture")),
            None => finding.and("other brokers answer").rate(Info, true).rate(Warning, is_insistent),
        };
    }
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
        talk(9092).assert_cause("broker-unreachable", Error, "connections are refused");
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
