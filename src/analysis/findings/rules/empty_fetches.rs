//! Many empty Fetch responses.

use super::prelude::*;
use crate::analysis::findings::tools::episodes::ConnectionEpisodes;

pub(super) static KIND: Kind = Kind {
    id: "empty-fetches",
    severity: Info,
    title: "Many empty Fetch responses",
    when: when! {
        any_of: [
            "A connection carries 200 empty Fetch responses at 20 or more per second. At least 80 % of its \
             responses are empty.",
        ],
        severity: "Always info.",
    },
    why: "Busy polling wastes CPU on the client and the broker.",
    action: "Increase fetch.max.wait.ms.",
    reference: "Kafka documentation, fetch.max.wait.ms",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("MaxWaitMs,MinBytes,Records").with(&[Pair]).examples(2),
};

/// By default there are two empty responses per second. A consumer that keeps up with a busy topic gets some.
const EMPTY: Threshold = Threshold::times(200).per_second(20).percent(80);
/// A broker that waited this long could not answer at that rate.
const LONG_WAIT_MS: i32 = 100;

pub(super) struct State(ConnectionEpisodes<Limits>);

#[derive(Default)]
struct Limits {
    max_wait_ms: i32,
    min_bytes: i32,
    is_throttled: bool,
    lacks_partitions: bool,
    /// Whether a fetch offset is above the high watermark, as at a new leader that has yet to raise it.
    is_ahead: bool,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(ConnectionEpisodes::new(budget))
    }

    fn fetched(&mut self, exchange: &Exchange, fetch: &Fetch, _: &Cluster) {
        if !exchange.succeeded() || fetch.partitions.iter().any(|fetched| !fetched.place.is_empty()) {
            self.0.healthy(exchange);
        } else if exchange.request.is_whole
            && let Some(episodes) = self.0.of(exchange)
        {
            *episodes.add(exchange.last(), &EMPTY) = Limits {
                max_wait_ms: fetch.max_wait_ms,
                min_bytes: fetch.min_bytes,
                is_throttled: exchange.throttle_ms > 0,
                lacks_partitions: fetch.partitions.is_empty() && !fetch.is_incremental,
                is_ahead: fetch
                    .partitions
                    .iter()
                    .any(|row| row.high_watermark.is_some() && row.offset > row.high_watermark),
            };
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        self.0.close(closed);
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (client, longest, evidence) in state.0.clients() {
        let Limits { max_wait_ms, min_bytes, is_throttled, lacks_partitions, is_ahead } = longest.facts;
        let rate = longest.evidence.rate();
        let detail = format!("Received {rate:.0} empty Fetch responses per second.");
        let finding = report
            .add(&KIND, client, &evidence, detail)
            .and(format!("The requests allowed the broker to wait up to {max_wait_ms} ms (MaxWaitMs)."))
            .fact("maxWaitMs", max_wait_ms)
            .fact("minBytes", min_bytes)
            .fact("perSecond", rate.round() as i64);
        if min_bytes <= 0 {
            finding.and(format!("The requests had MinBytes set to {min_bytes}.")).because(
                "Without a minimum fetch size, the broker never waits for records.",
                "Set fetch.min.bytes to at least 1.",
            );
        } else if is_throttled {
            finding.and("The broker throttled the client.").because(
                "The client exceeds a quota and ignores the throttle time. Throttled fetches return empty \
                 immediately.",
                "Upgrade to a client release that honors the throttle time.",
            );
        } else if lacks_partitions {
            finding
                .and("The requests listed no partitions.")
                .advise("Make the client fetch only from brokers that lead its partitions.");
        } else if is_ahead {
            finding.and("The fetch offset was above the high watermark.").because(
                "The broker does not wait for records while a consumer is ahead of the high watermark.",
                "If this persists after a leader change, check that all in-sync followers are fetching from \
                 the new leader.",
            );
        } else if max_wait_ms >= LONG_WAIT_MS {
            finding
                .and("The responses arrived before that wait was over.")
                .lacks_cause("Check the broker log for a leader change or a pause at that time. Otherwise, look for a proxy \
                 that answers in place of the broker.");
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_consumer_ahead_of_the_high_watermark_needs_no_proxy_to_be_answered_early() {
        let action = |high_watermark: i64| {
            let request = [
                int("ReplicaId", -1),
                int("MaxWaitMs", 500),
                int("MinBytes", 1),
                int("Topics.Partitions.FetchOffset", 39),
            ];
            let response = [
                int("Responses.Partitions.HighWatermark", high_watermark),
                ("Responses.Partitions.Records", Value::Bytes(Vec::new())),
            ];
            let fetch = |talk: &mut Talk, _| talk.exchange(50000, ("Fetch", 11), 10, &request, &response);
            checked().repeat(250, 0, fetch).action("empty-fetches")
        };
        assert_eq!([39, 38].map(|end| action(end).contains("proxy")), [true, false]);
    }

    #[test]
    fn empty_responses_at_high_rates() {
        assert_eq!(fetched(-1, 300, (10, 10), None), [("empty-fetches", 300)]);
        assert_eq!(fetched(-1, 300, (500, 500), None), []);
        assert_eq!(fetched(-1, 100, (10, 10), None), []);
        assert_eq!(fetched(2, 300, (10, 10), None), []);
    }

    #[test]
    fn ten_busy_minutes_before_change_nothing() {
        let busy = checked()
            .repeat(600, 1000, |talk, second| talk.fetch(second.into(), 1, i64::from(second) + 1, &[]));
        assert_eq!(
            busy.repeat(300, 10, |talk, _| talk.fetch(600, 0, 600, &[])).found(),
            [("empty-fetches", 300)]
        );
    }

    #[test]
    fn an_early_response_has_a_reason_or_none() {
        let action = |wait, throttle| {
            let request = [int("ReplicaId", -1), int("MinBytes", 1), int("MaxWaitMs", wait)];
            let response =
                [int("ThrottleTimeMs", throttle), ("Responses.Partitions.Records", Value::Bytes(Vec::new()))];
            let fetch = |talk: &mut Talk, _| talk.exchange(50000, ("Fetch", 11), 10, &request, &response);
            checked().repeat(300, 0, fetch).action("empty-fetches")
        };
        assert!(action(10, 0).starts_with("Increase fetch.max.wait.ms"));
        assert!(action(500, 900).contains("throttle time"));
        assert!(action(500, 0).starts_with("The capture does not show the cause"));
    }
}
