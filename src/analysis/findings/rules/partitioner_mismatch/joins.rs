//! Topics that one application reads, and that have the same keys in different partitions.

use std::collections::{BTreeMap, BTreeSet};

use super::super::prelude::*;
use super::{CONFLICTS, Conflict, KIND, KeyedProducer, State, changes, conflicts, evidence_of};
use crate::analysis::applications::Application;

/// The number of inputs of an application that are compared with each other. A mismatch in further ones is
/// missed.
const INPUTS: usize = 16;

/// A join gives partition N of each topic to one task, which never sees the keys of another partition.
pub(super) fn report(
    producers: &BTreeMap<TopicKey, Vec<KeyedProducer>>,
    state: &State,
    report: &mut Report<'_>,
) {
    for application in report.applications.iter() {
        // What it writes itself has its own partitioner, often just to mend that of an input.
        let inputs =
            application.reads.difference(&application.writes).filter_map(|topic| producers.get(topic));
        let inputs: Vec<_> = inputs.take(INPUTS).collect();
        for (index, left) in inputs.iter().enumerate() {
            for right in &inputs[index + 1..] {
                compare(left, right, application, state, report);
            }
        }
    }
}

fn compare(
    left: &[KeyedProducer],
    right: &[KeyedProducer],
    application: &Application,
    state: &State,
    report: &mut Report<'_>,
) {
    let cluster = report.cluster;
    let mut split = conflicts(&Vec::from_iter(left.iter().chain(right)), cluster);
    // Topics with different numbers of partitions are not meant to be joined as they are.
    split.retain(|Conflict { pair, resized, .. }| {
        pair[0].sender.topic != pair[1].sender.topic && resized.is_none()
    });
    if split.len() < CONFLICTS {
        return;
    }
    let keys =
        |all: &[KeyedProducer]| BTreeSet::from_iter(all.iter().flat_map(|one| one.places.keys().copied()));
    let common = keys(left).intersection(&keys(right)).count();
    let pair = split[0].pair;
    let topics = pair.map(|one| short(cluster.topic_name(one.sender.topic)));
    let names = pair.map(|one| cluster.client_name(one.sender.client));
    let [first, second] = [0, 1].map(|side| {
        let hash = pair[side].partitioner.map_or(String::new(), |one| format!(" ({})", one.hash.name()));
        format!("Client {}{hash} produced to topic {}.", names[side], topics[side])
    });
    let detail = format!(
        "Consumed topics {} and {}, where {} of {common} common keys are in different partitions.",
        topics[0],
        topics[1],
        split.len()
    );
    let action = format!(
        "If the application joins these topics, repartition one input. Alternatively, use the same \
         partitioner for both topics. That only fixes new records: it moves keys, while existing records \
         stay in the old partitions.{}",
        changes(pair, report)
    );
    let evidence = evidence_of(&split);
    let finding = match application.reader {
        Reader::Group(group) => report.add(&KIND, group, &evidence, detail),
        Reader::Client { client, .. } => report.add(&KIND, client, &evidence, detail),
    };
    // The topology is not on the wire. Streams expects its inputs to agree, unless it repartitions them.
    let repartitions = !application.reads.is_disjoint(&application.writes);
    finding
        .and(first)
        .and(second)
        .because(
            "The producers use different partitioners, so the topics are not co-partitioned. A join would \
             miss these keys.",
            action,
        )
        .rate(Info, !application.is_streams || repartitions)
        .confirmed_at(state.last_write(&split))
        .configured()
        .involves(pair.map(|one| Key::Topic(one.sender.topic)))
        .involves(pair.map(|one| Key::Client(one.sender.client)))
        .fact("clientIds", names.to_vec())
        .fact("topics", topics.to_vec())
        .fact("keys", split.len() as i64)
        .fact("commonKeys", common as i64);
}
