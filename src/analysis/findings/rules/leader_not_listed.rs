//! Leader is not among the brokers.

use foldhash::HashSet;

use super::prelude::*;
use crate::analysis::findings::tools::breaches::{REACTIONS, RepeatedBreaches};

pub(super) static KIND: Kind = Kind {
    id: "leader-not-listed",
    severity: Error,
    title: "Leader is not among the brokers",
    when: when! {
        any_of: [
            "Repeated Metadata responses name a leader that is missing from their list of brokers.",
        ],
        severity: "Always an error.",
    },
    why: "Clients have no address for the leader, so they can neither produce to the partition nor fetch from it.",
    action: "Fix the broker or proxy: each LeaderId must be the NodeId of a listed broker, or -1 for no leader.",
    reference: "Kafka protocol guide",
    explains: &[(Link::Client, REACTIONS)],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("NodeId,LeaderId"),
};

/// By the id of the leader. Kafka collects topics and brokers separately, so a broker can be fenced in between.
pub(super) struct State(RepeatedBreaches<i32, PartitionKey>);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(RepeatedBreaches::new(budget))
    }

    fn advertised(&mut self, exchange: &Exchange, metadata: &Metadata) {
        // An empty list has a finding of its own.
        if metadata.brokers.is_empty() || exchange.errors.iter().any(|error| error.topic.is_none()) {
            return;
        }
        let mut listed = Vec::from_iter(metadata.brokers.iter().map(|node| node.id));
        listed.sort_unstable();
        for id in &listed {
            self.0.end(exchange, *id);
        }
        let failed =
            HashSet::from_iter(exchange.errors.iter().filter_map(|error| error.topic.zip(error.partition)));
        for topic in metadata.topics.iter().filter(|topic| topic.status == Status::Succeeded) {
            for (index, replicas) in &topic.partitions {
                if let Some(leader) = replicas.leader
                    && listed.binary_search(&leader).is_err()
                    && !failed.contains(&(topic.topic, *index))
                {
                    self.0.add(exchange, leader, PartitionKey { topic: topic.topic, index: *index });
                }
            }
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    for ((broker, leader), evidence, breach) in state.0.iter() {
        let Some(partition) = breach.first else { continue };
        let name = cluster.partition_name(partition);
        let detail = format!(
            "Metadata named node {leader} as the leader of {name}, but did not list it among the brokers."
        );
        breach
            .report(&KIND, broker, &evidence, detail, report)
            .fact("topic", cluster.topic_name(partition.topic))
            .fact("partition", partition.index)
            .fact("leader", leader);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// Whether responses with these leaders are reported. They list only node 1.
    fn is_found(leaders: &[i64], error: i64) -> bool {
        let talk = checked().repeat(leaders.len() as u16, 1000, |talk, round| {
            let leader = int("Topics.Partitions.LeaderId", leaders[usize::from(round)]);
            talk.metadata(50000, "10.0.0.2", &[leader, int("Topics.Partitions.ErrorCode", error)]);
        });
        talk.causes().contains(&("leader-not-listed", Error))
    }

    #[test]
    fn a_single_response_can_be_a_race() {
        assert!(is_found(&[0, 0, 0], 0));
        assert!(!is_found(&[0], 0) && !is_found(&[0, 1, 1], 0));
        assert!(!is_found(&[-1, -1, -1], 0) && !is_found(&[0, 0, 0], 72));
    }

    #[test]
    fn an_empty_list_of_topics_needs_a_top_level_error() {
        let is_found = |error| {
            let response = [("Topics", Value::Array(Vec::new())), int("ErrorCode", error)];
            let mut talk = checked();
            talk.exchange(50000, ("Metadata", 13), 1, &[text("Topics.Name", "orders")], &response);
            talk.found().iter().any(|(id, _)| *id == "partitions-differ")
        };
        assert!(is_found(0) && !is_found(129));
    }
}
