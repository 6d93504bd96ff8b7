//! Records sent almost without batching.

use super::prelude::*;
use crate::analysis::findings::episodes::ConnectionEpisodes;

pub(super) static KIND: Kind = Kind {
    id: "small-batches",
    severity: Info,
    title: "Records sent almost without batching",
    when: "A producer sends 1000 batches on a connection, 100 per second, with fewer than two records on \
           average.",
    why: "Each request costs the same for one record as for hundreds.",
    action: "Increase linger.ms and do not flush after each record, but flush before exiting: records that \
             wait in the producer are lost with it.",
    reference: "Kafka documentation, linger.ms",
    explains: &[],
};

/// Batches, each of which is weighed against its records. At lower rates a batch for each record costs little.
const SMALL: Threshold = Threshold::times(1000).per_second(100).others_each(1.95);

pub(super) struct State(ConnectionEpisodes);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(ConnectionEpisodes::new(budget))
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, _: &Cluster) {
        let Some(episodes) = self.0.of(exchange) else { return };
        // A compressed message of the old formats does not say how many records it has.
        for sent in produce.partitions.iter().filter(|sent| sent.batch.is_some_and(|batch| batch.magic == 2))
        {
            episodes.add(exchange.request, &SMALL);
            episodes.healthy(exchange.request.time, sent.sent.records);
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        self.0.close(closed);
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (client, longest, evidence) in state.0.clients() {
        let (average, rate) = (longest.others_each(), longest.evidence.rate());
        let detail = format!("{average:.1} records per batch on average, {rate:.0} batches per second");
        report.add(&KIND, client, &evidence, detail);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn small_batches_matter_at_high_rates() {
        assert_eq!(batches(1000, (10, 1), 5, 1), [("small-batches", 1000)]);
        assert_eq!(batches(1000, (10, 3), 5, 1), []);
        assert_eq!(batches(1000, (10, 1), 50, 1), []);
        assert_eq!(batches(900, (10, 1), 5, 1), []);
    }

    #[test]
    fn the_rates_of_replicas_do_not_add_up() {
        let found = |replicas: u16| {
            checked().repeat(2000, 6, |talk, number| talk.produce(50000 + number % replicas, 1, 0)).found()
        };
        assert_eq!(found(1), [("small-batches", 2000)]);
        assert_eq!(found(2), []);
    }
}
