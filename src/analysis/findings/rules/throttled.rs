//! Client throttled by a quota.

use super::prelude::*;
use crate::analysis::cluster::ClusterKey;

pub(super) static KIND: Kind = Kind {
    id: "throttled",
    severity: Warning,
    title: "Client throttled by a quota",
    when: "A response has a throttle time.",
    why: "The client waits before it sends the next request.",
    action: "Send less, or increase the quota with kafka-configs.sh, which leaves less of the broker to \
             other clients.",
    reference: "KIP-13 and KIP-219",
    explains: &[
        (Link::Client, &["records-late"]),
        (
            Link::Client,
            &["slow-responses", "request-timeout", "broker-frozen", "growing-lag", "producer-waits"],
        ),
        (Link::Broker, &["zero-window"]),
    ],
};

pub(super) const CODES: &[&str] = &["THROTTLING_QUOTA_EXCEEDED"];

pub(super) struct State(Rows<(ClientKey, ClusterKey), Throttled, 256>);

#[derive(Default)]
struct Throttled {
    evidence: Evidence,
    /// From the first throttled request to the end of the last wait.
    start: Option<Time>,
    end: Option<Time>,
    /// The longest wait, and its API key.
    longest_ms: i32,
    api: i16,
    /// The first [`BROKERS`] that throttled it.
    brokers: Vec<Endpoint>,
}

const BROKERS: usize = 8;
/// CreateTopics, DeleteTopics and CreatePartitions.
const MUTATIONS: [i16; 3] = [19, 20, 37];

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        if exchange.throttle_ms > 0 {
            self.0.update((exchange.client, exchange.cluster), |throttled| {
                let wait = i64::from(exchange.throttle_ms) * MILLISECOND;
                throttled.evidence.add(exchange.last());
                throttled.start = throttled.start.or(exchange.request.time);
                throttled.end = throttled.end.max(exchange.last().time.map(|time| after(time, wait)));
                if exchange.throttle_ms > throttled.longest_ms {
                    (throttled.longest_ms, throttled.api) = (exchange.throttle_ms, exchange.api);
                }
                if throttled.brokers.len() < BROKERS && !throttled.brokers.contains(&exchange.broker) {
                    throttled.brokers.push(exchange.broker);
                }
            });
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for ((client, _), Throttled { evidence, start, end, longest_ms, api, brokers }) in state.0.iter() {
        let quota = match *api {
            PRODUCE => "producer_byte_rate or request_percentage",
            FETCH | SHARE_FETCH => "consumer_byte_rate or request_percentage",
            api if MUTATIONS.contains(&api) => "controller_mutation_rate",
            _ => "request_percentage",
        };
        report
            .add(&KIND, client, evidence, format!("responses with up to {longest_ms} ms to wait"))
            .advise(format!(
                "Increase the quota {quota} with kafka-configs.sh, which leaves less of the broker to \
                 other clients."
            ))
            .involves(brokers.iter().copied().map(Key::Broker))
            .may_begin_at(*start)
            .lasts_until(*end)
            .fact("throttleMs", *longest_ms);
    }
    for failure in report.refused(CODES) {
        if failure.success.is_none() || state.0.get((failure.client, failure.cluster)).is_none() {
            report.add_failure(&KIND, failure).advise(
                "Repeat the request after the throttle time, or increase the quota controller_mutation_rate.",
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn throttled_clients() {
        let found = |time: i64| {
            let mut talk = checked();
            talk.exchange(50000, ("Fetch", 11), 1, &[], &[("ThrottleTimeMs", Value::Int(time))]);
            talk.findings()
        };
        let findings = found(250);
        assert_eq!(findings.len(), 1);
        assert_eq!(findings[0].kind.id, "throttled");
        assert_eq!(findings[0].detail, "responses with up to 250 ms to wait");
        assert_eq!(findings[0].subject.to_string(), "client order-service at 10.0.0.1");
        assert!(found(0).is_empty());
    }
}
