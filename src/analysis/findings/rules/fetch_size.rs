//! Fetch limit below the size of a batch.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "fetch-size",
    severity: Info,
    title: "Batches are larger than the fetch limit",
    when: when! {
        any_of: [
            "Within 5 minutes, ten Fetch responses for a topic start with a batch that exceeds the \
             consumer's per-partition limit.",
        ],
        severity: "Always info.",
    },
    why: "Each Fetch returns at most one batch for the partition.",
    action: "Increase max.partition.fetch.bytes above the batch size. The consumer may need that much \
             memory per partition.",
    reference: "KIP-74",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("Records,PartitionMaxBytes,MaxBytes").with(&[Pair]),
};

/// Single large records are unavoidable.
const OFTEN: Threshold = Threshold::times(10).within(Duration::from_secs(300));

pub(super) struct State(Rows<(ClientKey, TopicKey), Episodes<Largest>, 256>);

/// The largest batch, and the limit that it exceeded.
#[derive(Default)]
struct Largest {
    size: i64,
    limit: i64,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn fetched(&mut self, exchange: &Exchange, fetch: &Fetch, _: &Cluster) {
        for fetched in &fetch.partitions {
            let size = i64::from(fetched.first_batch_size);
            let limit = i64::from(fetched.max_bytes.unwrap_or(0));
            if limit > 0 && size > limit {
                self.0.update((exchange.client, fetched.partition.topic), |episodes| {
                    let largest = episodes.add(exchange.last(), &OFTEN);
                    if size > largest.size {
                        *largest = Largest { size, limit };
                    }
                });
            }
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for ((client, _), episodes) in state.0.iter() {
        let Some(Episode { evidence, facts: Largest { size, limit }, .. }) = episodes.worst() else {
            continue;
        };
        let detail =
            format!("Batches of up to {size} bytes exceeded the per-partition fetch limit of {limit} bytes.");
        report
            .add(&KIND, client, evidence, detail)
            .recurred(episodes.total())
            .in_brief(format!("Batches exceed the {limit}-byte fetch limit"))
            .episode((), *size)
            .fact("bytes", *size)
            .fact("limit", *limit);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn batches_larger_than_the_limit() {
        let found = |count, each| fetched(-1, count, (500, 2), Some(records(each, 100, |_| {})));
        assert_eq!(found(10, 20), [("fetch-size", 10)]);
        assert_eq!(found(10, 5), []);
        assert_eq!(found(9, 20), []);
        assert_eq!(fetched(-1, 10, (60_000, 60_000), Some(records(20, 100, |_| {}))), []);
    }
}
