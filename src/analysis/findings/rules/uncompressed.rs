//! Records sent without compression.

use super::prelude::*;
use crate::analysis::cluster::codec_name;
use crate::analysis::findings::tools::episode_log::{EpisodeLog, note};

pub(super) static KIND: Kind = Kind {
    id: "uncompressed",
    severity: Info,
    title: "Records sent without compression",
    when: when! {
        any_of: [
            "A producer sends 10 MiB without compression, at ten or more batches per minute. Batches under \
             1 KiB do not count.",
        ],
        severity: "Always info.",
    },
    why: "Uncompressed records use more bandwidth and, unless the broker compresses them, more disk space.",
    action: "Set compression.type=lz4 if all consumers support it. A consumer without that codec gets \
             stuck. Already compressed values gain nothing.",
    reference: "Kafka documentation, compression.type",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Topic]).and_fields("compression,recordCount"),
};

/// The size of all batches from which on compression is worth it, and the size of one that compresses well.
const TOTAL: u64 = 10 << 20;
const COMPRESSIBLE: u64 = 1 << 10;
const STEADY: Threshold = Threshold::times(10).within(Duration::from_secs(60));

/// The batches of each client.
pub(super) struct State(EpisodeLog<ClientKey, Volume>);

#[derive(Default)]
struct Volume {
    bytes: u64,
    topics: Vec<TopicKey>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(EpisodeLog::keeping(budget, |episode| episode.facts.bytes >= TOTAL))
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, _: &Cluster) {
        let large = produce.partitions.iter().filter(|sent| sent.sent.bytes >= COMPRESSIBLE);
        for sent in large.filter(|sent| sent.batch.is_some_and(|batch| batch.codec == 0)) {
            self.0.update(exchange.client, |batches| {
                let volume = batches.add(exchange.request, &STEADY);
                volume.bytes += sent.sent.bytes;
                note(&mut volume.topics, sent.partition.topic);
            });
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    for (client, Episode { evidence, facts: Volume { bytes, topics }, .. }) in state.0.iter() {
        let finding = report
            .add(&KIND, client, evidence, format!("Sent {} MB in uncompressed batches.", bytes / 1_000_000))
            .episode((), *bytes as i64)
            .fact("bytes", *bytes as i64);
        let converted = topics.iter().find_map(|topic| {
            Some((*topic, cluster.recompression(*topic).filter(|change| change.written == 0)?))
        });
        if let Some((topic, change)) = converted {
            let codec = codec_name(change.stored);
            finding
                .and(format!("In topic {}, {change}.", short(cluster.topic_name(topic))))
                .fact("storedCodec", codec);
            if topics.len() == 1 {
                finding.advise(format!(
                    "Set compression.type={codec}, which the topic's consumers already receive. This saves \
                     bandwidth and broker CPU."
                ));
            }
        }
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

    #[test]
    fn the_codec_of_the_topic_is_the_one_to_use() {
        let action = |offset: i64| {
            let mut talk = checked();
            talk.convert(0, offset, 1);
            let batch = records(1, 60_000, |_| {});
            let talk = talk.repeat(180, 50, |talk, _| talk.produce_to(50000, 1, batch.clone()));
            talk.action("uncompressed")
        };
        assert!(action(0).contains("compression.type=gzip"));
        // Another producer can have written that batch.
        assert!(action(1).contains("compression.type=lz4"));
    }
}
