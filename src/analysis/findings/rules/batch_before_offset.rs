//! Fetched batch ends before the fetch offset.

use super::prelude::*;
use crate::analysis::findings::tools::breaches::{Breach, REACTIONS, is_judged};

pub(super) static KIND: Kind = Kind {
    id: "batch-before-offset",
    severity: Error,
    title: "Fetched batch ends before the fetch offset",
    when: when! {
        any_of: [
            "The first batch of a Fetch response to a consumer (magic 2) ends before the fetch offset.",
        ],
        severity: "Always an error.",
    },
    why: "Consumers discard such records, and can fetch the same offset forever.",
    action: "Fix the broker: it must set baseOffset when it stores a batch, and begin each response with the \
             batch that contains the fetch offset.",
    reference: "Kafka protocol guide",
    explains: &[(Link::Client, REACTIONS)],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("FetchOffset,baseOffset,lastOffsetDelta").with(&[Pair]),
};

pub(super) struct State(Rows<Endpoint, (Evidence, Breach<EarlyBatch>), 192>);

#[derive(Clone, Copy, Default)]
struct EarlyBatch {
    partition: PartitionKey,
    fetch_offset: i64,
    last_offset: i64,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn fetched(&mut self, exchange: &Exchange, fetch: &Fetch, cluster: &Cluster) {
        let is_wrong = |row: &&Fetched| row.begins_too_early() && is_judged(exchange, fetch, row, cluster);
        if let Some(row) = fetch.partitions.iter().find(is_wrong)
            && let Some((fetch_offset, last_offset)) = row.offset.zip(row.first_batch_last_offset)
            && let Some((evidence, breach)) = self.0.at(exchange.broker)
        {
            evidence.add(exchange.last());
            breach.add(exchange, EarlyBatch { partition: row.partition, fetch_offset, last_offset });
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    for (broker, (evidence, breach)) in state.0.iter() {
        let Some(EarlyBatch { partition, fetch_offset, last_offset }) = breach.first else { continue };
        let name = cluster.partition_name(partition);
        let detail = format!(
            "The first batch for {name} ends at offset {last_offset}, before the fetch offset {fetch_offset}."
        );
        breach
            .report(&KIND, broker, evidence, detail, report)
            .fact("topic", cluster.topic_name(partition.topic))
            .fact("partition", partition.index)
            .fact("offset", fetch_offset);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// Fetches an offset, and gets three records that begin at another.
    fn fetching(offset: i64, base_offset: i64, rounds: u16) -> Talk {
        let batch =
            [("Responses.Partitions.Records", records(3, 1, |batch| batch.base_offset = base_offset))];
        checked().repeat(rounds, 1000, |talk, _| talk.fetch(offset, 0, 9, &batch))
    }

    #[test]
    fn a_batch_can_begin_before_the_offset_or_after_it() {
        fetching(3, 0, 1).assert_cause("batch-before-offset", Error, "offset 2, before the fetch offset 3");
        assert_eq!(fetching(2, 0, 1).found(), []);
        assert_eq!(fetching(3, 6, 1).found(), []);
    }

    #[test]
    fn the_consumer_is_not_blamed_for_its_loop() {
        assert_eq!(fetching(3, 0, 8).causes(), [("batch-before-offset", Error)]);
        assert!(!fetching(3, 0, 8).action("consumer-stuck").contains("client"));
    }

    #[test]
    fn only_consumers_of_ordinary_topics_are_judged() {
        let is_found = |replica, topic, error| {
            let request = [
                int("ReplicaId", replica),
                text("Topics.Topic", topic),
                int("Topics.Partitions.FetchOffset", 5),
            ];
            let response = [
                text("Responses.Topic", topic),
                int("Responses.Partitions.ErrorCode", error),
                ("Responses.Partitions.Records", records(3, 1, |batch| batch.base_offset = 0)),
            ];
            let talk =
                checked().repeat(1, 0, |talk, _| talk.exchange(50100, ("Fetch", 11), 1, &request, &response));
            talk.found().iter().any(|(id, _)| *id == "batch-before-offset")
        };
        assert!(is_found(-1, "orders", 0));
        assert!(!is_found(2, "orders", 0) && !is_found(-2, "orders", 0));
        assert!(!is_found(-1, "__cluster_metadata", 0) && !is_found(-1, "orders", 6));
    }
}
