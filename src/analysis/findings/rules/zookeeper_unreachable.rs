//! A broker cannot reach ZooKeeper.

use super::prelude::*;
use crate::analysis::cluster::ClusterMode;
use crate::analysis::findings::views::availability::ZooKeeperOutage;

pub(super) static KIND: Kind = Kind {
    id: "zookeeper-unreachable",
    severity: Warning,
    title: "Broker cannot reach ZooKeeper",
    when: when! {
        any_of: [
            "All connections from a broker's host to port 2181 fail for at least 2 s. The capture must be \
             taken at the broker and include this port.",
        ],
        severity: "Always a warning.",
    },
    why: "When its session expires, the broker is replaced as leader without being told. Writes to it then hang \
          with acks=all, and are lost with acks=1.",
    action: "Check that ZooKeeper is running and has a quorum, and check firewalls and routes to it. Look for an \
             expired session in the broker log.",
    reference: "Kafka 3 documentation, zookeeper.session.timeout.ms",
    explains: &[
        (
            Link::Broker,
            &[
                Id::LogTruncated,
                Id::SlowResponses,
                Id::RequestTimeout,
                Id::WrongBroker,
                Id::ErrorBurst,
                Id::KeepsFailing,
            ],
        ),
        (Link::Client, &[Id::KeepsFailing, Id::ErrorBurst, Id::WrongBroker]),
        (Link::Replica, &[Id::ReplicaBehind, Id::SlowResponses, Id::NoLeader, Id::NotEnoughReplicas]),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::EXCHANGE,
};

/// The time in which a broker that is back registers again, and learns what it has missed.
const RECOVERY: Duration = Duration::from_secs(5);

pub(super) fn report(report: &mut Report<'_>) {
    let Report { availability, cluster, .. } = *report;
    for outage in report.zookeeper_outages {
        let endpoints = availability.iter().map(|(endpoint, _)| endpoint);
        let listeners = Vec::from_iter(endpoints.filter(|endpoint| {
            endpoint.address == outage.host
                && cluster.is_broker(*endpoint)
                && may_use_zookeeper(*endpoint, cluster)
        }));
        describe(outage, &listeners, report);
    }
}

fn may_use_zookeeper(broker: Endpoint, cluster: &Cluster) -> bool {
    match cluster.cluster_at(broker).and_then(|key| cluster.mode(key)) {
        Some(mode) => mode == ClusterMode::ZooKeeper,
        // On loopback, every other program has the address of the broker too.
        None => !broker.address.is_loopback(),
    }
}

fn describe(outage: &ZooKeeperOutage, listeners: &[Endpoint], report: &mut Report<'_>) {
    let Report { cluster, failures, .. } = *report;
    let Some(&broker) = listeners.first() else { return };
    let node = listeners.iter().find_map(|listener| cluster.node_key_at(*listener));
    let name = node.map_or_else(|| "the broker".to_owned(), |node| format!("broker {}", node.id));
    let length = outage.period.duration();
    let servers = listed(&outage.servers);
    let detail = format!("The host of {name} received no data from ZooKeeper at {servers} for {length}.");
    let mut evidence = outage.attempts.clone();
    evidence.times = Some(outage.period);
    let rejected = failures.iter().map(|failure| failure.client);
    let own =
        rejected.filter(|client| cluster.client(*client).address == outage.host && cluster.is_peer(*client));
    let finding = report
        .add(&KIND, broker, &evidence, detail)
        .involves(listeners.iter().chain(&outage.servers).copied().map(Key::Broker))
        .involves(node.map(Key::Node))
        .involves(own.map(Key::Client))
        .lasts_until(outage.period.end + RECOVERY)
        .episode(outage.has_ended, length.as_nanos())
        .known("nodeId", node.map(|node| node.id))
        .fact("servers", Vec::from_iter(outage.servers.iter().map(Endpoint::to_string)))
        .fact("durationMs", length.as_millis());
    if outage.has_stalled {
        finding.and("Data on the established connection was retransmitted and never acknowledged.");
    }
    finding.and(format!("{} to connect failed or stalled.", counted(outage.attempts.count, "attempt")));
    if outage.has_ended {
        finding.and("ZooKeeper then responded on a new connection.");
    } else {
        finding.and("ZooKeeper did not respond again before the capture ended.");
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// Broker 1 runs on host 2. What follows is between a host and ZooKeeper.
    fn from_host(host: u8) -> Talk {
        let mut talk = checked();
        talk.metadata(50000, "10.0.0.2", &[]);
        talk.client_host = host;
        talk.broker = (8, 2181);
        talk
    }

    fn fail(talk: Talk, seconds: u16) -> Talk {
        talk.repeat(seconds, 1000, |talk, number| talk.refused(40000 + number))
    }

    fn ping(talk: &mut Talk) {
        talk.send(41000, true, b"ruok\nruok\nruok\n");
        talk.send(41000, false, b"imok\nimok\nimok\n");
    }

    #[test]
    fn only_a_broker_needs_zookeeper() {
        fail(from_host(2), 5).assert_cause("zookeeper-unreachable", Warning, "did not respond again");
        assert_eq!(fail(from_host(7), 5).found(), []);
    }

    #[test]
    fn a_failover_is_no_outage() {
        let talk = |seconds| fail(from_host(2), seconds).repeat(1, 0, |talk, _| ping(talk));
        talk(4).assert_cause("zookeeper-unreachable", Warning, "10.0.0.8:2181 for 4.00 s");
        assert_eq!(talk(1).found(), []);
    }

    #[test]
    fn one_working_connection_is_enough() {
        let mut talk = from_host(2);
        ping(&mut talk);
        talk.wait(10);
        talk = fail(talk, 5);
        ping(&mut talk);
        assert_eq!(talk.found(), []);
    }
}
