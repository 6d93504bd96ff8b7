//! Racks that have no effect.

use std::collections::{BTreeMap, BTreeSet};

use super::prelude::*;
use crate::analysis::findings::Finding;
use crate::analysis::findings::tools::rows::MISSING;
use crate::support::budget::Table;

pub(super) static KIND: Kind = Kind {
    id: "rack-mismatch",
    severity: Warning,
    title: "Rack awareness has no effect",
    when: when! {
        any_of: [
            "A consumer's rack matches none of the brokers' racks, and the consumer is never redirected to a \
             follower.",
            "A consumer receives 5 responses with records from a leader in another rack, although its own \
             rack has an in-sync replica.",
            "All replicas of a partition are in one rack, although the cluster has several racks.",
        ],
        severity: "Warning for an unknown rack, otherwise info.",
    },
    why: "Cross-rack fetches add latency and often cost money. Replicas in one rack can fail together.",
    action: "Set client.rack to the exact broker.rack of the brokers nearest to the consumer.",
    reference: "KIP-392",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("RackId,Rack,PreferredReadReplica").with(&[Pair, Previous("Metadata")]),
};

/// The responses with records that show where a consumer reads. It is sent to a follower with its first one.
const RESPONSES: u64 = 5;

pub(super) struct State(Table<(ClientKey, ClusterKey), Reads>);

/// The fetches of a consumer that states a rack.
#[derive(Default)]
struct Reads {
    rack: String,
    first: Stamp,
    last: Option<Time>,
    /// The records that a leader in another rack gave it, although its own has an in-sync replica.
    distant: Evidence,
    example: PartitionKey,
    was_redirected: bool,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(budget.table(MISSING))
    }

    fn fetched(&mut self, exchange: &Exchange, fetch: &Fetch, cluster: &Cluster) {
        if fetch.rack.is_empty() || !exchange.request.is_whole {
            return;
        }
        let key = (exchange.client, exchange.cluster);
        let new = || (key, Reads { rack: short(&fetch.rack), first: exchange.request, ..Reads::default() });
        let Some(reads) = self.0.get_or_insert_with(&key, new) else { return };
        reads.last = exchange.last().time;
        reads.was_redirected |= fetch.partitions.iter().any(|row| row.read_replica.is_some());
        let Some(broker) = cluster.node_key_at(exchange.broker) else { return };
        // The leader can have sent it to a follower before the capture began.
        let is_follower = |partition| {
            cluster
                .replicas(partition)
                .and_then(|replicas| replicas.leader)
                .is_some_and(|leader| leader != broker.id)
        };
        reads.was_redirected |=
            fetch.partitions.iter().any(|row| row.received.count > 0 && is_follower(row.partition));
        if cluster.rack_of(broker).is_none_or(|rack| rack == reads.rack) {
            return;
        }
        let has_near_replica = |partition: PartitionKey| {
            let in_sync = cluster.replicas(partition).into_iter().flat_map(|replicas| &replicas.in_sync);
            in_sync
                .map(|id| cluster.rack_of(cluster.node_of(partition, *id)))
                .any(|rack| rack == Some(&reads.rack))
        };
        if let Some(row) =
            fetch.partitions.iter().find(|row| row.received.count > 0 && has_near_replica(row.partition))
        {
            reads.example = row.partition;
            reads.distant.add(exchange.last());
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let incomplete = with_unlisted_replicas(cluster);
    for (&(client, scope), reads) in state.0.iter() {
        let racks = racks(scope, cluster);
        // Without racks, a cluster is in one place as far as it knows.
        // A selector of its own can understand other names than those of its racks.
        if racks.is_empty() || reads.was_redirected {
            continue;
        }
        let was_known = cluster.advertised().any(|known| cluster.rack_of(known.key()) == Some(&reads.rack));
        // The only broker of a rack can be down.
        let finding = if !was_known && !incomplete.contains(&scope) {
            add_unknown_rack(client, reads, &racks, report)
        } else if reads.distant.count >= RESPONSES {
            add_distant_reads(client, reads, report)
        } else {
            continue;
        };
        finding.fact("rack", &*reads.rack).fact("brokerRacks", Vec::from_iter(racks));
    }
    report_placements(report);
}

/// A consumer states a rack that no broker has.
fn add_unknown_rack<'r>(
    client: ClientKey,
    reads: &Reads,
    racks: &BTreeSet<&str>,
    report: &'r mut Report<'_>,
) -> &'r mut Finding {
    let detail = format!("The consumer's rack is {}, but the brokers are in {}.", reads.rack, listed(racks));
    report
        .add(&KIND, client, &Evidence::of(reads.first), detail)
        .confirmed_at(reads.last)
        .and("The consumer was never redirected to a follower.")
        .infer("The rack name matches no broker, so the consumer fetches from the leaders.")
}

/// A consumer reads from a leader in another rack, although its own has a replica.
fn add_distant_reads<'r>(client: ClientKey, reads: &Reads, report: &'r mut Report<'_>) -> &'r mut Finding {
    let name = report.cluster.partition_name(reads.example);
    let detail = format!("Fetched {name} from the leader, which is in another rack.");
    report
        .add(&KIND, client, &reads.distant, detail)
        .and(format!("The consumer's own rack, {}, has an in-sync replica.", reads.rack))
        .infer("Follower fetching is not enabled on the brokers.")
        .rate(Info, true)
        .advise(
            "To enable follower fetching, set the broker's replica.selector.class to \
             org.apache.kafka.common.replica.RackAwareReplicaSelector. Records then \
             reach the consumer slightly later.",
        )
}

/// The clusters with a replica on a broker that no Metadata response has listed.
fn with_unlisted_replicas(cluster: &Cluster) -> BTreeSet<ClusterKey> {
    let mut clusters = BTreeSet::new();
    for (partition, history) in cluster.histories() {
        let Some(period) = history.listings().next_back() else { continue };
        let mut nodes = period.replicas.all.iter().map(|id| cluster.node_of(partition, *id));
        if let Some(node) = nodes.find(|node| cluster.addresses_of(*node).is_empty()) {
            clusters.insert(node.cluster);
        }
    }
    clusters
}

/// The racks of the brokers in the last Metadata response.
fn racks(scope: ClusterKey, cluster: &Cluster) -> BTreeSet<&str> {
    cluster.listed_nodes(scope).filter_map(|node| cluster.rack_of(node)).collect()
}

/// All replicas of a partition are in one of several racks.
fn report_placements(report: &mut Report<'_>) {
    let cluster = report.cluster;
    let mut has_several = BTreeMap::new();
    let mut topics: BTreeMap<(TopicKey, &str), (Vec<PartitionKey>, Evidence)> = BTreeMap::new();
    for (partition, history) in cluster.histories() {
        let Some(period) = history.listings().next_back().filter(|period| period.replicas.all.len() > 1)
        else {
            continue;
        };
        let mut own = period.replicas.all.iter().map(|id| cluster.rack_of(cluster.node_of(partition, *id)));
        let Some(Some(rack)) = own.next() else { continue };
        let scope = cluster.cluster_of_topic(partition.topic);
        if own.all(|other| other == Some(rack))
            && *has_several.entry(scope).or_insert_with(|| racks(scope, cluster).len() > 1)
        {
            let (partitions, evidence) = topics.entry((partition.topic, rack)).or_default();
            partitions.push(partition);
            evidence.add(period.first);
            evidence.extend_to(period.last.time);
        }
    }
    for ((topic, rack), (partitions, evidence)) in topics {
        let names = listed(partitions.iter().map(|partition| cluster.partition_name(*partition)));
        report
            .add(&KIND, topic, &evidence, format!("All replicas of {names} are in rack {rack}."))
            .and("The cluster also has brokers in at least one other rack.")
            .rate(Info, true)
            .advise(
                "Move a replica to another rack with kafka-reassign-partitions.sh. This copies the whole \
                 partition.",
            )
            .fact("rack", rack);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// A consumer in a rack reads from broker 1, whose follower is broker 2.
    fn reading(rack: &str, racks: [&str; 3], read_replica: i64) -> Talk {
        let mut talk = checked();
        let racks = [
            text("Brokers.0.Rack", racks[0]),
            text("Brokers.1.Rack", racks[1]),
            text("Brokers.2.Rack", racks[2]),
        ];
        talk.replicas((1, 0), &[1, 2], &[1, 2], &racks);
        talk.repeat(6, 100, |talk, round| {
            let offset = i64::from(round);
            let request = [
                int("ReplicaId", -1),
                text("RackId", rack),
                text("Topics.Topic", "orders"),
                int("Topics.Partitions.FetchOffset", offset),
            ];
            let response = [
                text("Responses.Topic", "orders"),
                int("Responses.Partitions.HighWatermark", offset + 1),
                int("Responses.Partitions.PreferredReadReplica", read_replica),
                ("Responses.Partitions.Records", records(1, 1, |batch| batch.base_offset = offset)),
            ];
            talk.exchange(50100, ("Fetch", 11), 1, &request, &response);
        })
    }

    #[test]
    fn the_rack_of_a_consumer_is_held_against_the_brokers() {
        let racks = ["a", "b", "c"];
        reading("B", racks, -1).assert_cause("rack-mismatch", Warning, "the brokers are in a, b, c");
        reading("b", racks, -1).assert_cause(
            "rack-mismatch",
            Info,
            "in another rack. The consumer's own rack, b,",
        );
        for (rack, read_replica) in [("a", -1), ("c", -1), ("", -1), ("b", 2)] {
            assert_eq!(reading(rack, racks, read_replica).found(), [], "{rack}");
        }
    }

    #[test]
    fn a_consumer_at_a_follower_does_not_read_from_the_leader() {
        let is_found = |leader: i64| {
            let mut talk = reading("B", ["a", "b", "c"], -1);
            talk.replicas((leader, 1), &[1, 2], &[1, 2], &[]);
            let request = [
                int("ReplicaId", -1),
                text("RackId", "B"),
                text("Topics.Topic", "orders"),
                int("Topics.Partitions.FetchOffset", 6),
            ];
            let response = [
                text("Responses.Topic", "orders"),
                int("Responses.Partitions.HighWatermark", 7),
                int("Responses.Partitions.PreferredReadReplica", -1),
                ("Responses.Partitions.Records", records(1, 1, |batch| batch.base_offset = 6)),
            ];
            talk.exchange(50100, ("Fetch", 11), 1, &request, &response);
            talk.found().iter().any(|(id, _)| *id == "rack-mismatch")
        };
        assert!(is_found(1) && !is_found(2));
    }

    #[test]
    fn replicas_share_a_rack() {
        reading("", ["a", "a", "c"], -1).assert_cause(
            "rack-mismatch",
            Info,
            "All replicas of orders-0 are in rack a",
        );
        assert_eq!(reading("", ["a"; 3], -1).found(), []);
    }

    #[test]
    fn an_unknown_rack_can_be_right() {
        assert_eq!(reading("zone-b", ["a", "b", "c"], 2).found(), [], "the brokers have their own selector");
        let mut talk = reading("d", ["a", "b", "c"], -1);
        talk.replicas((1, 0), &[1, 2, 4], &[1, 2], &[]);
        assert!(talk.found().iter().all(|(id, _)| *id != "rack-mismatch"), "broker 4 is down");
    }
}
