//! Many Fetch responses with few records.

use super::prelude::*;
use crate::analysis::findings::tools::episodes::ConnectionEpisodes;

pub(super) static KIND: Kind = Kind {
    id: "small-fetches",
    severity: Info,
    title: "Many small Fetch responses",
    when: when! {
        any_of: [
            "A consumer with fetch.min.bytes=1 averages at most 1 KiB per non-empty response. It gets 1000 \
             such responses on one connection, at 100 or more per second.",
        ],
        severity: "Always info.",
    },
    why: "Every request has a fixed overhead, however little it returns.",
    action: "Increase fetch.min.bytes. This adds at most fetch.max.wait.ms of latency.",
    reference: "Kafka documentation, fetch.min.bytes",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("MaxWaitMs,MinBytes,Records").with(&[Pair]).examples(2),
};

/// Responses with records, each of which is weighed against its bytes.
const SMALL: Threshold = Threshold::times(1000).per_second(100).others_each(1024.0);

pub(super) struct State(ConnectionEpisodes);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(ConnectionEpisodes::new(budget))
    }

    fn fetched(&mut self, exchange: &Exchange, fetch: &Fetch, _: &Cluster) {
        let response = exchange.last();
        let bytes: u64 = fetch.partitions.iter().map(|fetched| fetched.received.bytes).sum();
        if bytes > 0
            && fetch.min_bytes <= 1
            && let Some(episodes) = self.0.of(exchange)
        {
            // The part that the capturer cut off can have more batches.
            let bytes = if response.is_whole { bytes } else { response.size.into() };
            episodes.add(response, &SMALL);
            episodes.healthy(response.time, bytes);
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        self.0.close(closed);
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (client, longest, evidence) in state.0.clients() {
        let rate = longest.evidence.rate();
        let size = longest.others_each();
        let detail = format!(
            "Received {rate:.0} Fetch responses per second, averaging {size:.0} bytes of records \
             each."
        );
        report.add(&KIND, client, &evidence, detail);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    #[ignore = "takes seconds"]
    fn small_responses_at_high_rates() {
        let found = |count, latency| fetched(-1, count, (500, latency), Some(records(1, 10, |_| {})));
        assert_eq!(found(1500, 2), [("small-fetches", 1500)]);
        assert_eq!(found(1500, 20), []);
        assert_eq!(found(500, 2), []);
    }
}
