//! High watermark does not cover the fetched records.

use super::prelude::*;
use crate::analysis::findings::tools::breaches::{REACTIONS, RepeatedBreaches, is_judged};

pub(super) static KIND: Kind = Kind {
    id: "high-watermark-too-low",
    severity: Error,
    title: "High watermark does not cover the fetched records",
    when: when! {
        any_of: [
            "A consumer receives records at or above the high watermark, and later responses repeat the fault.",
        ],
        severity: "Always an error.",
    },
    why: "Clients use the high watermark to compute their lag and to detect the end of a partition.",
    action: "Fix the broker: the high watermark must be the offset after the last record that consumers may read.",
    reference: "Kafka protocol guide",
    // A broker that miscounts its offsets seems to lose records.
    explains: &[(Link::Client, REACTIONS), (Link::Topic, &[Id::LogTruncated])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("HighWatermark,baseOffset,lastOffsetDelta"),
};

/// Kafka reads the high watermark before the records, so it can advance in between.
pub(super) struct State {
    breaches: RepeatedBreaches<PartitionKey, Excess>,
    /// The offset after the records that the high watermark has not covered yet. Empty responses are held to it.
    uncovered: Rows<(Endpoint, PartitionKey), i64, 0>,
}

#[derive(Clone, Copy, Default)]
struct Excess {
    last_offset: i64,
    high_watermark: i64,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { breaches: RepeatedBreaches::new(budget), uncovered: Rows::new(budget) }
    }

    fn fetched(&mut self, exchange: &Exchange, fetch: &Fetch, cluster: &Cluster) {
        for row in &fetch.partitions {
            let key = (exchange.broker, row.partition);
            let end = row.next_offset.max(self.uncovered.get(key).copied());
            let Some((end, high_watermark)) = end.zip(row.high_watermark) else { continue };
            if end <= high_watermark {
                self.uncovered.remove(key);
                self.breaches.end(exchange, row.partition);
            } else if is_judged(exchange, fetch, row, cluster) {
                self.uncovered.set(key, end);
                self.breaches.add(exchange, row.partition, Excess { last_offset: end - 1, high_watermark });
            }
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    for ((broker, partition), evidence, breach) in state.breaches.iter() {
        let Some(Excess { last_offset, high_watermark }) = breach.first else { continue };
        let name = cluster.partition_name(partition);
        let detail = format!(
            "The broker returned offset {last_offset} of {name} with the high watermark {high_watermark}."
        );
        breach
            .report(&KIND, broker, &evidence, detail, report)
            .and(format!("The high watermark was too low in {} responses in a row.", evidence.count))
            .involves([Key::Topic(partition.topic), Key::Partition(partition)])
            .standing()
            .fact("topic", cluster.topic_name(partition.topic))
            .fact("partition", partition.index)
            .fact("highWatermark", high_watermark);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// Nine records, and then empty responses. Each response has one of these high watermarks.
    fn answered(high_watermarks: &[i64]) -> Talk {
        checked().repeat(high_watermarks.len() as u16, 500, |talk, round| match round {
            0 => talk.fetch(0, 9, high_watermarks[0], &[]),
            _ => talk.fetch(9, 0, high_watermarks[usize::from(round)], &[]),
        })
    }

    #[test]
    fn empty_responses_repeat_the_fault_or_end_a_race() {
        for wrong in [&[8, 8][..], &[8, 8, 8, 9]] {
            answered(wrong).assert_cause("high-watermark-too-low", Error, "offset 8 of orders-0");
        }
        // After a change of the leader, the high watermark can be behind what a consumer has read.
        for right in [&[9, 9, 9][..], &[8], &[8, 9, 9], &[8, 8, 9], &[9, 8, 8, 8]] {
            assert!(
                answered(right).found().iter().all(|(id, _)| *id != "high-watermark-too-low"),
                "{right:?}"
            );
        }
    }
}
