//! Producer waits for each response.

use super::prelude::*;
use crate::analysis::findings::episodes::ConnectionEpisodes;

pub(super) static KIND: Kind = Kind {
    id: "producer-waits",
    severity: Info,
    title: "Producer waits for each response",
    when: "On a connection, 500 Produce requests, 90 % of all in that time, follow a response at once with \
           none in flight, and responses take 5 ms.",
    why: "The latency of the broker limits the throughput.",
    action: "Send without waiting for each record, but check each result and flush before exiting, or \
             records are lost unnoticed. Increase batch.size and linger.ms.",
    reference: "Kafka documentation, max.in.flight.requests.per.connection",
    explains: &[],
};

const WAITING: Threshold = Threshold::times(500).percent(90);
/// A request that follows a response within this time was waiting for it.
const IMMEDIATELY: i64 = MILLISECOND;
/// Waiting for faster responses costs little. This is their average; single ones count from half of it.
const SLOW: i64 = 5 * MILLISECOND;

pub(super) struct State(ConnectionEpisodes<Waiting>);

#[derive(Default)]
struct Waiting {
    total_latency: i64,
    broker: Option<Endpoint>,
    is_idempotent: bool,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(ConnectionEpisodes::new(budget))
    }

    fn completed(&mut self, exchange: &Exchange, turn: &Turn, _: &Cluster) {
        let (PRODUCE, Some(latency)) = (exchange.api, exchange.latency()) else { return };
        let has_waited = exchange.in_flight == 0 && turn.idle.is_some_and(|idle| idle <= IMMEDIATELY);
        if !has_waited || latency < SLOW / 2 {
            self.0.healthy(exchange);
        } else if let Some(episodes) = self.0.of(exchange) {
            let waiting = episodes.add(exchange.request, &WAITING);
            waiting.total_latency = waiting.total_latency.saturating_add(latency);
            waiting.broker = Some(exchange.broker);
            waiting.is_idempotent |= exchange.details.producer().is_some();
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        self.0.close(closed);
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (client, longest, evidence) in state.0.clients() {
        let latency = longest.facts.total_latency / longest.evidence.count as i64;
        if latency < SLOW {
            continue;
        }
        let detail =
            format!("Produce requests sent right after a response; these take {}", duration(latency));
        let in_flight = if longest.facts.is_idempotent {
            "The producer is idempotent, so up to 5 requests in flight keep their order."
        } else {
            "First set enable.idempotence=true and acks=all: without idempotence, a retry reorders records \
             as soon as several requests are in flight."
        };
        report
            .add(&KIND, client, &evidence, detail)
            .involves(longest.facts.broker.map(Key::Broker))
            .advise(format!("{in_flight} {}", KIND.action));
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn producers_that_wait_for_slow_responses() {
        let found = batches(600, (10, 10), 10, 10);
        assert_eq!(found, [("producer-waits", 599)]);
        assert_eq!(batches(600, (10, 10), 12, 10), []);
        assert_eq!(batches(600, (10, 10), 2, 2), []);
        assert_eq!(batches(400, (10, 10), 10, 10), []);
    }

    #[test]
    fn more_requests_in_flight_need_idempotence() {
        let action = |id: i64| {
            let request = [int("Acks", -1), (RECORDS, records(3, 1, |batch| batch.producer_id = id))];
            let talk =
                checked().repeat(510, 0, |talk, _| talk.exchange(50000, ("Produce", 9), 10, &request, &[]));
            talk.findings().remove(0).action
        };
        assert!(action(-1).contains("reorders") && !action(7).contains("reorders"));
    }
}
