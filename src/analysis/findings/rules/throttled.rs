//! Client throttled by a quota.

use super::prelude::*;
use crate::analysis::findings::tools::episode_log::{EpisodeLog, note};

pub(super) static KIND: Kind = Kind {
    id: "throttled",
    severity: Warning,
    title: "Client throttled by a quota",
    when: when! {
        any_of: [
            "A response has a throttle time.",
            "A request is rejected with THROTTLING_QUOTA_EXCEEDED.",
        ],
        severity: "Warning. A rejection is info if a retry succeeds within 10 s.",
    },
    why: "Throttling delays the client's requests and limits its throughput.",
    action: "Send less, or increase the quota with kafka-configs.sh, which leaves less capacity for other \
             clients.",
    reference: "KIP-13 and KIP-219",
    explains: &[
        (Link::Client, &[Id::RecordsLate]),
        (
            Link::Client,
            &[Id::SlowResponses, Id::RequestTimeout, Id::BrokerFrozen, Id::GrowingLag, Id::ProducerWaits],
        ),
        (Link::Broker, &[Id::ZeroWindow]),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::All(&[THROTTLING_QUOTA_EXCEEDED]),
    proof: Proof::fields("ThrottleTimeMs").examples(3),
};

const THROTTLED: Threshold = Threshold::times(1).pause(Duration::from_secs(60));

pub(super) struct State(EpisodeLog<(ClientKey, ClusterKey), Throttled>);

#[derive(Default)]
struct Throttled {
    /// From the first throttled request to the end of the last wait.
    start: Option<Time>,
    end: Option<Time>,
    /// The longest wait, and its API key.
    longest_ms: i32,
    api: i16,
    brokers: Vec<Endpoint>,
}

/// CreateTopics, DeleteTopics and CreatePartitions.
const MUTATIONS: [i16; 3] = [19, 20, 37];

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(EpisodeLog::new(budget))
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        if exchange.throttle_ms > 0 {
            self.0.update((exchange.client, exchange.cluster), |episodes| {
                let wait = Duration::from_millis(exchange.throttle_ms.into());
                let end = exchange.last().time.map(|time| time + wait);
                let throttled = episodes.add_wait(exchange.last(), exchange.request.time, end, &THROTTLED);
                throttled.start = throttled.start.or(exchange.request.time);
                throttled.end = throttled.end.max(end);
                if exchange.throttle_ms > throttled.longest_ms {
                    throttled.longest_ms = exchange.throttle_ms;
                    throttled.api = exchange.api;
                }
                note(&mut throttled.brokers, exchange.broker);
            });
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    report_throttle_times(state, report);
    report_refusals(state, report);
}

fn report_throttle_times(state: &State, report: &mut Report<'_>) {
    for ((client, cluster), Episode { evidence, facts, .. }) in state.0.iter() {
        let Throttled { start, end, longest_ms, api, brokers } = facts;
        let quota = match *api {
            PRODUCE => "producer_byte_rate or request_percentage",
            FETCH | SHARE_FETCH => "consumer_byte_rate or request_percentage",
            api if MUTATIONS.contains(&api) => "controller_mutation_rate",
            _ => "request_percentage",
        };
        report
            .add(&KIND, client, evidence, format!("Responses had a throttle time of up to {longest_ms} ms."))
            .in_brief(format!("Throttled for up to {longest_ms} ms"))
            .with_figure(*longest_ms)
            .advise(format!(
                "Increase the {quota} quota with kafka-configs.sh. This leaves less broker capacity for \
                 other clients."
            ))
            .involves(brokers.iter().copied().map(Key::Broker))
            .may_begin_at(*start)
            .lasts_until(*end)
            .episode((cluster, quota), i64::from(*longest_ms))
            .fact("throttleMs", *longest_ms);
    }
}

/// A refusal that is made up for later is part of the throttling, if that is reported.
fn report_refusals(state: &State, report: &mut Report<'_>) {
    for failure in report.refused(&KIND) {
        if failure.success.is_none() || state.0.current((failure.client, failure.cluster)).is_none() {
            report
                .add_failure(&KIND, failure)
                .advise("Retry after the throttle time, or increase the controller_mutation_rate quota.");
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
        assert_eq!(findings[0].detail, "Responses had a throttle time of up to 250 ms.");
        assert_eq!(findings[0].subject.to_string(), "client order-service at 10.0.0.1");
        assert!(found(0).is_empty());
    }

    #[test]
    fn a_quota_explains_nothing_between_its_episodes() {
        let causes = |pause| {
            let talk = checked().repeat(3, pause, |talk, round| match round {
                1 => talk.produce(50000, 6000, 0),
                _ => talk.exchange(
                    50000,
                    ("Fetch", 11),
                    1,
                    &[int("ReplicaId", -1)],
                    &[int("ThrottleTimeMs", 250), int("Responses.Partitions.HighWatermark", 10)],
                ),
            });
            talk.causes()
        };
        assert_eq!(causes(100), [("throttled", Warning)]);
        assert_eq!(causes(600_000), [("throttled", Warning), ("slow-responses", Warning)]);
    }
}
