//! Record timestamps in the future.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "future-timestamps",
    severity: Warning,
    title: "Record timestamps in the future",
    when: when! {
        any_of: [
            "A produced batch is timestamped more than a minute after its capture time.",
        ],
        severity: "Always a warning.",
    },
    why: "Segments can outlive retention.ms, and brokers may reject the records.",
    action: "Compare the clocks of the producer and the capture host, and check any timestamps that the \
             application sets.",
    reference: "KIP-937",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("maxTimestamp,baseTimestamp,timestamp").with(&[Pair]),
};

/// The difference between the clocks of a client and the capturing host that is not reported.
const CLOCK_SKEW_MS: i64 = 60_000;
/// A timestamp that is beyond the year 5000 has a smaller unit than milliseconds.
const MAX_MILLISECONDS: i64 = 100_000_000_000_000;

pub(super) struct State(Rows<ClientKey, Ahead>);

#[derive(Default)]
struct Ahead {
    batches: Evidence,
    most_ms: i64,
    has_wrong_unit: bool,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, _: &Cluster) {
        let Some(now) = exchange.request.time.and_then(Time::dated) else { return };
        for batch in produce.partitions.iter().filter_map(|sent| sent.batch.as_ref()) {
            let ahead = batch.max_timestamp.saturating_sub(now.as_millis());
            if ahead > CLOCK_SKEW_MS {
                self.0.update(exchange.client, |found| {
                    found.batches.add(exchange.request);
                    found.most_ms = found.most_ms.max(ahead);
                    found.has_wrong_unit |= batch.max_timestamp > MAX_MILLISECONDS;
                });
            }
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (client, ahead) in state.0.iter() {
        let seconds = ahead.most_ms / 1000;
        let detail = format!("Record timestamps were up to {seconds} s ahead of the capture time.");
        let finding = report
            .add(&KIND, client, &ahead.batches, detail)
            .in_brief(format!("Timestamps up to {seconds} s in the future"))
            .with_figure(seconds)
            .fact("aheadMs", ahead.most_ms);
        if ahead.has_wrong_unit {
            finding.because(
                "The application uses the wrong unit for timestamps.",
                "Set timestamps in milliseconds, not microseconds or nanoseconds.",
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn clocks_may_differ_a_little() {
        let found = |change: fn(i64) -> i64| {
            sent(-1, 1, records(1, 10, |batch| batch.max_timestamp = change(batch.max_timestamp)))
        };
        assert_eq!(found(|now| now + 3_600_000), [("future-timestamps", 1)]);
        assert_eq!(found(|now| now * 1000), [("future-timestamps", 1)]);
        assert_eq!(found(|now| now - 3_600_000), []);
        assert_eq!(found(|now| now + 50_000), []);
    }

    #[test]
    fn the_advice_tells_a_unit_from_a_clock() {
        let action = |change: fn(i64) -> i64| {
            let mut talk = checked();
            talk.produce_to(
                50000,
                0,
                records(1, 10, |batch| batch.max_timestamp = change(batch.max_timestamp)),
            );
            talk.findings().remove(0).action
        };
        assert!(action(|now| now * 1000).contains("microseconds"));
        assert!(action(|now| now + 3_600_000).contains("clocks"));
    }
}
