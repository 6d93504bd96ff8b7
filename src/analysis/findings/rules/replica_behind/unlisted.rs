//! The addresses at which a broker can be that was gone before the capture. No Metadata response has its address, but
//! clients remember it.

use super::super::prelude::*;
use super::LASTING;
use crate::analysis::findings::Finding;
use crate::analysis::findings::report::node_by_port;
use crate::analysis::findings::views::availability::identified;

/// The first request to each endpoint that got no response.
pub(in crate::analysis::findings) struct State(Rows<Endpoint, Unanswered, 0>);

struct Unanswered {
    host: std::net::IpAddr,
    time: Option<Time>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, cluster: &Cluster) {
        let time = exchange.request.time;
        if exchange.is_overdue(LASTING, cluster.times()) && self.0.get(exchange.broker).is_none() {
            self.0.set(exchange.broker, Unanswered { host: exchange.from.address, time });
        }
    }
}

impl State {
    /// The endpoints of no listed broker at which the clients of a cluster only fail, in ascending order.
    pub(super) fn failing(&self, scope: ClusterKey, report: &Report<'_>) -> Vec<Endpoint> {
        let Report { availability, cluster, .. } = *report;
        let mut routes = Vec::new();
        for (at, failed) in availability.unreachable() {
            if availability.at(at).is_some_and(|uptime| uptime.is_kafka_port) {
                routes.extend(failed.callers.iter().map(|host| (*host, at)));
            }
        }
        for (at, request) in self.0.iter() {
            if cluster.coverage().has_all_messages(View::from(at).responses(), request.time, None) {
                routes.push((request.host, at));
            }
        }
        routes.retain(|&(host, at)| {
            !availability.has_answered(at)
                && node_by_port(cluster, at).is_none()
                && availability
                    .reached_by(host)
                    .any(|other| identified(cluster, other).is_none_or(|own| own == scope))
        });
        let mut endpoints = Vec::from_iter(routes.into_iter().map(|(_, at)| at));
        endpoints.sort_unstable();
        endpoints.dedup();
        endpoints
    }
}

/// Says that clients fail where a missing broker probably is.
pub(super) fn describe(finding: &mut Finding, node: NodeKey, endpoints: &[Endpoint]) {
    let addresses = listed_with_and(endpoints);
    let place = if endpoints.len() == 1 { &addresses } else { "one of those addresses" };
    finding
        .and(format!("Clients got no response from {addresses}, which Metadata does not list."))
        .infer(format!("Broker {} is probably at {place}.", node.id))
        .in_brief_with_subject(format!("Broker {} is missing from the cluster", node.id))
        .fact("failingAddresses", Vec::from_iter(endpoints.iter().map(Endpoint::to_string)))
        .involves(endpoints.iter().copied().map(Key::Broker))
        .disrupts();
    // Rejected writes have their own remedies, and say more about the harm.
    if finding.severity == Info {
        finding.rate(Warning, true).explains_nothing_by(Link::Partition);
    }
}
