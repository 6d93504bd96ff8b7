//! Records sent without compression.

use super::prelude::*;
use crate::analysis::findings::tools::episode_log::EpisodeLog;

pub(super) static KIND: Kind = Kind {
    id: "uncompressed",
    severity: Info,
    title: "Records sent without compression",
    when: when! {
        any_of: [
            "A producer sends 10 MiB in uncompressed batches of at least 1 KiB, at ten or more batches a \
             minute.",
        ],
        severity: "It is always info.",
    },
    why: "They use more bandwidth, and more disk space on each replica.",
    action: "Set compression.type=lz4 if all consumers have that codec, since one without it stops at the \
             first such batch. Values that are compressed already gain nothing.",
    reference: "Kafka documentation, compression.type",
    explains: &[],
    harm: Harm::Own,
    codes: Codes::NONE,
    proof: Proof::tables("topic").and_fields("compression,recordCount"),
};

/// The size of all batches from which on compression is worth it, and the size of one that compresses well.
const TOTAL: u64 = 10 << 20;
const COMPRESSIBLE: u64 = 1 << 10;
const STEADY: Threshold = Threshold::times(10).within(Duration::from_secs(60));

/// The batches of each client, and their bytes.
pub(super) struct State(EpisodeLog<ClientKey, u64>);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(EpisodeLog::keeping(budget, |episode| episode.facts >= TOTAL))
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, _: &Cluster) {
        let large = produce.partitions.iter().filter(|sent| sent.sent.bytes >= COMPRESSIBLE);
        for sent in large.filter(|sent| sent.batch.is_some_and(|batch| batch.codec == 0)) {
            self.0.update(exchange.client, |batches| {
                *batches.add(exchange.request, &STEADY) += sent.sent.bytes
            });
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (client, Episode { evidence, facts: bytes, .. }) in state.0.iter() {
        report
            .add(&KIND, client, evidence, format!("{} MB in uncompressed batches", bytes / 1_000_000))
            .episode((), *bytes as i64);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn compression_matters_for_much_data() {
        assert_eq!(batches(300, (4000, 10), 50, 1), [("uncompressed", 300)]);
        assert_eq!(batches(200, (4000, 10), 50, 1), []);
        assert_eq!(batches(300, (4000, 10), 60_000, 1), []);
    }
}
