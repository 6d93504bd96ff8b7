//! Records too large for the topic.

use super::prelude::*;
use crate::analysis::cluster::codec_name;
use crate::analysis::events::Batch;
use crate::analysis::findings::Finding;
use crate::analysis::findings::tools::batch_copies::BatchCopies;
use crate::analysis::findings::views::failures::{Failure, combined};
use crate::protocol::codec::record_batch::RECORD_BATCH_OVERHEAD;
use crate::support::budget::Share;

pub(super) static KIND: Kind = Kind {
    id: "records-too-large",
    severity: Error,
    title: "Records too large for the topic",
    when: when! {
        any_of: [
            "A broker rejects a batch with MESSAGE_TOO_LARGE or RECORD_LIST_TOO_LARGE.",
        ],
        severity: "Error. Warning if the batch is later accepted, whole or split.",
    },
    why: "A rejected single-record batch cannot be split, and is lost unless the application handles the error.",
    action: "Check the topic's max.message.bytes. Increase it, or make the records smaller. Larger batches \
             can stall consumers that have a hard fetch size limit.",
    reference: "KIP-126",
    explains: &[
        (Link::Topic, &[Id::InvalidSequence]),
        (Link::Transaction, &[Id::TransactionsAborted, Id::RestartLoop]),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::All(&[MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE]),
    proof: Proof::fields("Records,recordCount,compression").with(&[Pair]),
};

/// The default of `max.message.bytes`.
const DEFAULT_LIMIT: u32 = 1_048_588;
/// The largest compressed batch that is kept until its response. The refusal of a larger one is no riddle.
const MAX_COPY: usize = DEFAULT_LIMIT as usize;

pub(super) struct State {
    /// By the number of their request.
    copies: BatchCopies<(u64, PartitionKey)>,
    /// The first batch of each client and topic that was refused with a code.
    refused: Rows<(ClientKey, TopicKey, i16), Refused, 0>,
    /// The size of the largest compressed batch that each topic has accepted.
    accepted: Rows<TopicKey, u32, 0>,
    max_unpacked: usize,
}

#[derive(Clone, Copy)]
struct Refused {
    batch: Batch,
    /// Its size without compression, if it is compressed and was captured completely.
    unpacked: Option<u32>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State {
            copies: BatchCopies::new(budget, MAX_COPY),
            refused: Rows::new(budget),
            accepted: Rows::new(budget),
            max_unpacked: budget.limit(Share::Buffers),
        }
    }

    fn requested(&mut self, exchange: &Exchange, frame: &[u8], _: &Cluster) {
        let Details::Produce(produce) = &exchange.details else { return };
        for sent in &produce.partitions {
            if let Some(batch) = sent.batch.filter(|batch| batch.codec != 0)
                && let Some(bytes) = frame.get(sent.place.clone())
                && bytes.len() == batch.size as usize
            {
                self.copies.add((exchange.request.number, sent.partition), bytes);
            }
        }
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, _: &Cluster) {
        for sent in &produce.partitions {
            let Some(batch) = sent.batch.filter(|batch| batch.codec != 0) else { continue };
            let topic = sent.partition.topic;
            let copy = self.copies.remove((exchange.request.number, sent.partition));
            match sent.status {
                Status::Succeeded => self.accepted.update(topic, |size| *size = batch.size.max(*size)),
                Status::Refused(code) if KIND.codes.contains(code) => {
                    self.refused.at_or((exchange.client, topic, code), || {
                        let content =
                            copy.as_deref().and_then(|bytes| batch.content(bytes, self.max_unpacked));
                        let size = content.map(|content| RECORD_BATCH_OVERHEAD + content.len());
                        Refused { batch, unpacked: size.and_then(|size| size.try_into().ok()) }
                    });
                }
                _ => {}
            }
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    for failure in combined(report.refused(&KIND)) {
        // Only the first part of a split batch is known to have arrived.
        let finding = report.add_failure(&KIND, &failure).rate(Warning, failure.is_transient());
        if let Some(sent) = failure.request.sent.filter(|sent| sent.count > 0) {
            finding
                .and(format!(
                    "The producer sent {} in {} bytes.",
                    counted(sent.records, "record"),
                    sent.bytes
                ))
                .fact("bytes", i64::from(sent.largest))
                .fact("records", sent.records as i64)
                .fact("totalBytes", sent.bytes as i64);
            if sent.records > 1 {
                finding.action.insert_str(
                    0,
                    "Keep batch.size below the topic's limit, which applies to whole batches. ",
                );
            }
            explain_compression(finding, &failure, state, cluster);
        }
        if failure.code == RECORD_LIST_TOO_LARGE {
            finding.because(
                "The batch is larger than a log segment.",
                "Increase the topic's segment.bytes above the batch size.",
            );
        }
    }
}

/// Adds the unpacked size of a compressed batch, and whether that can be the one that counts.
fn explain_compression(finding: &mut Finding, failure: &Failure, state: &State, cluster: &Cluster) {
    let Some((topic, sent)) = failure.topic.zip(failure.request.sent) else { return };
    let refused = state.refused.get((failure.client, topic, failure.code));
    let Some(&Refused { batch, unpacked }) = refused.filter(|one| one.batch.size == sent.largest) else {
        return;
    };
    let codec = codec_name(batch.codec);
    finding.fact("codec", codec);
    if let Some(unpacked) = unpacked {
        finding
            .and(format!("The batch is compressed with {codec} and decompresses to {unpacked} bytes."))
            .fact("unpackedBytes", i64::from(unpacked));
    }
    let conversion = cluster.recompression(topic).filter(|change| change.stored != batch.codec);
    if let Some(change) = conversion {
        finding.and(capitalized(format!("{change}."))).fact("storedCodec", codec_name(change.stored));
    }
    let larger = state.accepted.get(topic).filter(|accepted| **accepted >= batch.size);
    let is_too_large_only_unpacked = batch.size <= DEFAULT_LIMIT && unpacked > Some(DEFAULT_LIMIT);
    let seems_to_fit = larger.is_some() || is_too_large_only_unpacked;
    if !seems_to_fit || conversion.is_none() && cluster.keeps_codec(topic, batch.codec) {
        return;
    }
    if let Some(size) = larger {
        finding
            .and(format!("The same topic accepted a compressed batch of {size} bytes."))
            .fact("acceptedBytes", i64::from(*size));
    }
    // This error is about the size of a segment, not about the limit for a batch.
    if failure.code == RECORD_LIST_TOO_LARGE {
        return;
    }
    if conversion.is_some() {
        finding
            .infer("The batch exceeds the limit after the broker converts it to the topic's codec.")
            .advise(format!(
                "Set the topic's compression.type to producer if all consumers support {codec}. Otherwise \
                 make the records smaller, or increase the topic's max.message.bytes."
            ));
    } else {
        finding.advise(format!(
            "Check the topic's compression.type. Unless it is set to producer or {codec}, the broker \
             converts each batch and also applies the limit to the result. Compare both sizes with the \
             topic's max.message.bytes."
        ));
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn one_refused_batch() {
        assert_reported(("Produce", 9), PRODUCE_ERROR, 10, "records-too-large");
    }

    /// The detail and the action after a gzip batch with a value of this size is refused.
    fn refusal(mut talk: Talk, size: usize) -> (String, String) {
        let id = talk.send_records(50000, &[(RECORDS, records(1, size, |batch| batch.attributes = 1))]);
        talk.confirm(50000, id, &[int(PRODUCE_ERROR, 10)]);
        let found = talk.findings().into_iter().find(|found| found.kind.id == "records-too-large").unwrap();
        (found.detail, found.action)
    }

    fn fetched_as(codec: i16) -> Talk {
        let mut talk = checked();
        talk.convert(1, 0, codec);
        talk
    }

    #[test]
    fn a_compressed_batch_can_be_too_large_once_it_is_unpacked() {
        let (detail, action) = refusal(checked(), 1_100_000);
        assert!(detail.contains("compressed with gzip and decompresses to 1100074 bytes"), "{detail}");
        assert!(action.starts_with("Check the topic's compression.type"), "{action}");

        let (detail, action) = refusal(fetched_as(0), 1_100_000);
        assert!(detail.contains("written as gzip are fetched as uncompressed"), "{detail}");
        assert!(action.contains("Set the topic's compression.type to producer"), "{action}");
    }

    #[test]
    fn the_codec_of_the_topic_is_not_blamed_without_evidence() {
        for (talk, size) in [(checked(), 5000), (fetched_as(1), 1_100_000)] {
            let (detail, action) = refusal(talk, size);
            assert!(detail.contains("decompresses to") && !action.contains("compression.type"), "{action}");
        }
    }

    #[test]
    fn a_larger_batch_that_was_accepted_shows_that_the_size_on_the_wire_fits() {
        let mut talk = checked();
        talk.produce_to(50000, 1, records(200, 1, |batch| batch.attributes = 1));
        let (detail, action) = refusal(talk, 5000);
        assert!(detail.contains("accepted a compressed batch of"), "{detail}");
        assert!(action.contains("the topic's compression.type"), "{action}");
    }
}
