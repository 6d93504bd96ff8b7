//! Advertised address cannot be reached.

use super::broker_down::was_dropped;
use super::prelude::*;
use crate::analysis::cluster::{AddressSource, Advertised};
use crate::analysis::findings::report::outage::FENCED;
use crate::analysis::findings::views::availability::FailedConnects;

pub(super) static KIND: Kind = Kind {
    id: "advertised-unreachable",
    severity: Error,
    title: "Advertised address is unreachable",
    when: when! {
        any_of: [
            "All connections to an advertised address fail, although its broker is still in the cluster.",
        ],
        severity: "Always an error.",
    },
    why: "After bootstrapping, clients must produce and fetch at the leader's advertised address.",
    action: "Check that clients can reach the address in advertised.listeners. If the address is correct, \
             check that the broker is running and no firewall blocks it.",
    reference: "Kafka documentation, advertised.listeners",
    explains: &[
        (Link::Broker, &[Id::ReconnectLoop, Id::StableOffsetStuck]),
        (Link::Host, &[Id::MetadataStorm, Id::ConnectionChurn, Id::AdvertisedUnused]),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("Host,Port,NodeId,BrokerId"),
};

/// The advertised address that stands for an endpoint. A capture does not show what a name resolves to, so a name
/// only counts if it is the only address with that port in the clusters that the callers use.
pub(super) fn advertised_at<'r>(
    report: &Report<'r>,
    endpoint: Endpoint,
    failed: &FailedConnects,
) -> Option<&'r Advertised> {
    let Report { cluster, availability, .. } = *report;
    let is_used = |known: &&Advertised| {
        let mut reached = failed.callers.iter().flat_map(|host| availability.reached_by(*host));
        reached.any(|broker| cluster.cluster_at(broker) == Some(known.cluster))
    };
    let (used, others): (Vec<_>, Vec<_>) =
        cluster.advertised().filter(|known| known.node.port == endpoint.port).partition(is_used);
    let is_exact = |known: &&Advertised| {
        known.node.endpoint() == Some(endpoint)
            || known.node.host == "localhost" && endpoint.address.is_loopback()
    };
    used.iter().chain(&others).copied().find(is_exact).or_else(|| {
        let [only] = used[..] else { return None };
        let works = only.source == AddressSource::Metadata
            && failed.callers.iter().any(|host| availability.is_working(*host, only.cluster, cluster));
        (only.node.endpoint().is_none() && !works).then_some(only)
    })
}

pub(super) fn report(report: &mut Report<'_>) {
    let Report { cluster, availability, .. } = *report;
    for (endpoint, failed) in report.never_reached().into_iter().flatten() {
        let Some(known) = advertised_at(report, endpoint, failed)
            .filter(|known| !was_dropped(known.key(), failed, cluster))
        else {
            continue;
        };
        let mut evidence = failed.attempts.clone();
        evidence.cite(known.message);
        let id = known.node.id;
        let advertised = address(&known.node);
        let source = known.source.name();
        let answering = availability.iter().map(|(at, _)| at).filter(|at| availability.has_answered(*at));
        let answering = listed(answering.filter(|at| cluster.cluster_at(*at) == Some(known.cluster)));
        let attempts = counted(failed.attempts.count, "attempt");
        let detail = format!("{attempts} to connect to broker {id} ({endpoint}) failed.");
        let may_be_down = may_have_crashed(known.key(), failed, report);
        let finding = report
            .add(&KIND, endpoint, &evidence, detail)
            .and(format!("The {}.", failed.failure()))
            .and(format!("{source} advertised broker {id} as {advertised}."))
            .in_brief(format!("Broker {id} unreachable at {advertised}"))
            .involves(failed.callers.iter().copied().map(Key::Host))
            .involves([Key::Node(known.key())])
            .configured()
            .unless_explained()
            .fact("nodeId", id)
            .fact("advertised", advertised)
            .fact("source", source);
        if failed.is_unanswered() {
            finding.name_callers(failed);
        }
        if !answering.is_empty() {
            finding.and(format!("The cluster responded at {answering}."));
        }
        if may_be_down {
            finding.and("The capture does not show whether the broker was running.").advise(
                "Check that the broker is running: after a crash, it stays listed until its session expires. \
                 If it is running, check firewalls and its address in advertised.listeners.",
            );
        }
    }
}

/// Whether another broker is reachable at its own address, and this one was listed no longer than a dead one is.
fn may_have_crashed(node: NodeKey, failed: &FailedConnects, report: &Report<'_>) -> bool {
    let Report { cluster, availability, .. } = *report;
    let answers = |node: NodeKey| cluster.endpoints_of(node).any(|at| availability.has_answered(at));
    let last_listed = report.end().and_then(|end| cluster.last_listed(node, end));
    !answers(node)
        && cluster.listed_nodes(node.cluster).any(answers)
        && elapsed(failed.attempts.first(), last_listed) < Some(FENCED)
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn only_an_advertised_address_blames_the_listener() {
        let talk = |advertised: &str| {
            let mut talk = checked();
            talk.metadata(50000, advertised, &[]);
            talk.broker = (3, 9092);
            talk.repeat(3, 500, |talk, number| talk.refused(50001 + number))
        };
        talk("10.0.0.3").assert_cause(
            "advertised-unreachable",
            Error,
            "refused. Metadata advertised broker 1 as 10.0.0.3:9092",
        );
        assert_eq!(talk("10.0.0.2").causes(), [("broker-unreachable", Info)]);
    }

    /// Broker 2 refuses connections for some seconds, while broker 1 lists it.
    fn refusing(seconds: u16) -> Talk {
        checked().repeat(seconds, 1000, |talk, number| {
            talk.broker = (2, 9092);
            talk.replicas((2, 0), &[2, 1], &[2, 1], &[]);
            talk.broker = (3, 9092);
            talk.refused(50001 + number);
        })
    }

    #[test]
    fn a_broker_stays_listed_for_a_while_after_a_crash() {
        assert!(refusing(5).action("advertised-unreachable").starts_with("Check that the broker is running"));
        assert!(refusing(25).action("advertised-unreachable").starts_with("Check that clients can reach"));
    }

    #[test]
    fn a_broker_that_leaves_the_list_and_returns_was_down() {
        let mut talk = refusing(5);
        talk.metadata(50900, "10.0.0.2", &[]);
        talk.replicas((2, 2), &[2, 1], &[2, 1], &[]);
        let ids = Vec::from_iter(talk.found().into_iter().map(|(id, _)| id));
        assert!(ids.contains(&"broker-down") && !ids.contains(&"advertised-unreachable"), "{ids:?}");
    }
}
