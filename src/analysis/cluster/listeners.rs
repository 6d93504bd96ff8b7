//! Clusters that can be two listeners of one.
//!
//! Each listener advertises its own addresses, and Metadata v0 and v1 have no cluster id. Two listeners of a broker
//! share its host and its node id, but so do two clusters on one machine. So it also takes the same batch at the same
//! offset to join them. Keys cannot be taken back, so the later cluster must not have had a message yet.

use super::{ClusterKey, table};
use crate::analysis::events::Node;
use crate::capture::Endpoint;
use crate::support::budget::{Budget, Table};

pub(super) struct Listeners {
    /// The clusters that have a node id on a host. The port is 0.
    residents: Table<Node, Vec<ClusterKey>>,
    /// The clusters that may be the same, the earlier one first. The value is whether they share a host and a node id.
    /// Otherwise they only share a batch.
    pairs: Table<(ClusterKey, ClusterKey), bool>,
    /// The later clusters of such pairs whose messages still wait.
    undecided: Table<ClusterKey, ()>,
    /// The clusters that have been joined with an earlier one.
    joined: Table<ClusterKey, ClusterKey>,
}

impl Listeners {
    pub fn new(budget: &Budget) -> Listeners {
        Listeners {
            residents: table(budget).with_value_heap(64),
            pairs: table(budget),
            undecided: table(budget),
            joined: table(budget),
        }
    }

    /// Adds a node that `sender` has listed. `may_be_same` tells if the cluster ids allow that for another cluster.
    pub fn add_node(
        &mut self,
        key: ClusterKey,
        node: &Node,
        sender: Endpoint,
        may_be_same: impl Fn(ClusterKey) -> bool,
    ) {
        let advertised = node.endpoint().map_or_else(|| node.host.clone(), |at| at.address.to_string());
        for host in [advertised, sender.address.to_string()] {
            let Some(residents) = self.residents.get_or_default(&Node { id: node.id, host, port: 0 }) else {
                continue;
            };
            if residents.contains(&key) {
                continue;
            }
            for other in residents.iter().filter(|other| may_be_same(**other)) {
                self.pairs.insert(ordered(key, *other), true);
            }
            residents.push(key);
        }
    }

    /// Notes that two clusters show the same batch at the same offset. Returns whether they also share a broker.
    pub fn add_batch(&mut self, a: ClusterKey, b: ClusterKey) -> bool {
        self.pairs.get_or_default(&ordered(a, b)).is_some_and(|shares_broker| *shares_broker)
    }

    /// The other clusters that may be this one.
    pub fn alike(&self, key: ClusterKey) -> impl Iterator<Item = ClusterKey> {
        let own = self.pairs.iter().filter(move |((a, b), _)| *a == key || *b == key);
        own.map(move |(&(a, b), _)| if a == key { b } else { a })
    }

    /// Lets the messages of a new cluster wait if it may be an earlier one.
    pub fn doubt(&mut self, key: ClusterKey) {
        if self.alike(key).next().is_some() {
            self.undecided.insert(key, ());
        }
    }

    pub fn has_doubts(&self) -> bool {
        !self.undecided.is_empty()
    }

    pub fn is_undecided(&self, key: ClusterKey) -> bool {
        self.has_doubts() && self.undecided.get(&key).is_some()
    }

    /// Ends the wait, since a message has got the key.
    pub fn decide(&mut self, key: ClusterKey) {
        if self.has_doubts() {
            self.undecided.remove(&key);
        }
    }

    /// Forgets the pairs that their cluster ids tell apart.
    pub fn retain(&mut self, may_be_same: impl Fn(ClusterKey, ClusterKey) -> bool) {
        self.pairs.retain(|&(a, b), _| may_be_same(a, b));
        self.undecided.retain(|key, ()| self.pairs.iter().any(|((_, later), _)| later == key));
    }

    /// Replaces an undecided cluster by an earlier one. Returns whether that was possible.
    pub fn join(&mut self, earlier: ClusterKey, later: ClusterKey) -> bool {
        if !self.is_undecided(later) || !self.joined.insert(later, earlier) {
            return false;
        }
        self.undecided.remove(&later);
        let renamed = |key| if key == later { earlier } else { key };
        self.joined.iter_mut().for_each(|(_, key)| *key = renamed(*key));
        self.residents.iter_mut().flat_map(|(_, keys)| keys).for_each(|key| *key = renamed(*key));
        for ((a, b), old) in self.pairs.take() {
            if renamed(a) != renamed(b)
                && let Some(shares_broker) = self.pairs.get_or_default(&ordered(renamed(a), renamed(b)))
            {
                *shares_broker |= old;
            }
        }
        true
    }

    /// The key that a cluster has now.
    pub fn current(&self, key: ClusterKey) -> ClusterKey {
        if self.joined.is_empty() { key } else { self.joined.get(&key).copied().unwrap_or(key) }
    }

    /// The number of clusters that have turned out to be an earlier one.
    pub fn joined(&self) -> usize {
        self.joined.len()
    }
}

fn ordered(a: ClusterKey, b: ClusterKey) -> (ClusterKey, ClusterKey) {
    (a.min(b), a.max(b))
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::{Check, Wording};
    use crate::analysis::testing::{CATALOGUE, Conversation, counted, records};
    use crate::analysis::{Table, TableKind};
    use crate::capture::Sink;
    use crate::protocol::layout::value::Value;
    use crate::support::budget::Budget;

    #[derive(Clone, Copy, Debug)]
    struct Listener {
        host: u8,
        port: u16,
        node: i64,
        cluster_id: Option<&'static str>,
    }

    const OLD: Listener = Listener { host: 2, port: 9092, node: 1, cluster_id: None };
    const NEW: Listener = Listener { port: 9093, cluster_id: Some("shop"), ..OLD };

    /// The number is the size of the values in a batch of three records at offset 0.
    #[derive(Clone, Copy, Debug)]
    enum Step {
        Describe(Listener),
        Write(Listener, usize),
        Read(Listener, usize),
    }
    use Step::{Describe, Read, Write};

    impl Step {
        fn run(self, talk: &mut Conversation<impl Sink>) {
            let (Describe(at) | Write(at, _) | Read(at, _)) = self;
            let int = |path, number| (path, Value::Int(number));
            let orders = |path| (path, Value::from("orders"));
            let port = 40000 + at.port;
            talk.broker = (at.host, at.port);
            talk.client_id = if at.port == OLD.port { "old" } else { "new" };
            match self {
                Describe(_) => {
                    let mut response = vec![
                        ("Brokers.Host", Value::from(&*format!("kafka-{}", at.host))),
                        int("Brokers.Port", at.port.into()),
                        int("Brokers.NodeId", at.node),
                        orders("Topics.Name"),
                    ];
                    response.extend(at.cluster_id.map(|id| ("ClusterId", Value::from(id))));
                    let version = if at.cluster_id.is_some() { 4 } else { 1 };
                    talk.exchange(port, ("Metadata", version), 1, &[], &response);
                }
                Write(_, size) => {
                    let batch = ("TopicData.PartitionData.Records", records(3, size, |_| {}));
                    let request = [int("Acks", -1), orders("TopicData.Name"), batch];
                    talk.exchange(port, ("Produce", 7), 1, &request, &[orders("Responses.Name")]);
                }
                Read(_, size) => {
                    let response = [
                        orders("Responses.Topic"),
                        int("Responses.Partitions.HighWatermark", 3),
                        ("Responses.Partitions.Records", records(3, size, |_| {})),
                    ];
                    let request = [int("ReplicaId", -1), orders("Topics.Topic")];
                    talk.exchange(port, ("Fetch", 4), 1, &request, &response);
                }
            }
        }
    }

    #[derive(PartialEq, Eq, Debug)]
    enum Verdict {
        OneCluster,
        Unknown,
        Unread,
    }

    /// What the ledger says, after a check that the summary agrees.
    fn verdict(steps: &[Step]) -> Verdict {
        let mut talk = counted(TableKind::Ledger);
        steps.iter().for_each(|step| step.run(&mut talk));
        let Table::Ledger(rows) = talk.table() else { panic!("another table") };
        let verdict = if rows.iter().any(|row| row.counts.unread.count() > 0) {
            Verdict::Unread
        } else if rows.iter().all(|row| row.key.as_ref().unwrap().cluster.is_none()) {
            assert_eq!(rows.len(), 1);
            Verdict::OneCluster
        } else {
            Verdict::Unknown
        };

        let wording = Wording { diagnostic: |_, _| None, hint: |_, _, _| None };
        let check = Check::new(&CATALOGUE, &Default::default(), &Budget::default(), wording, ());
        let mut talk = Conversation::new(check);
        steps.iter().for_each(|step| step.run(&mut talk));
        let summary = talk.finish().findings().summary.join("\n");
        assert_eq!(summary.contains("no consumer"), verdict == Verdict::Unread, "{summary}");
        assert!(verdict == Verdict::Unread || !summary.contains("no producer"), "{summary}");
        verdict
    }

    #[test]
    fn only_the_same_batch_at_the_same_broker_joins_two_listeners_in_any_order() {
        let mut random = fastrand::Rng::with_seed(1);
        for (writer, reader, size, expected) in [
            (OLD, NEW, 1, Verdict::OneCluster),
            (NEW, OLD, 1, Verdict::OneCluster),
            (OLD, Listener { cluster_id: None, ..NEW }, 1, Verdict::OneCluster),
            (OLD, NEW, 2, Verdict::Unknown),
            (OLD, Listener { host: 3, ..NEW }, 1, Verdict::Unknown),
            (OLD, Listener { host: 3, ..NEW }, 2, Verdict::Unread),
            (OLD, Listener { node: 2, ..NEW }, 2, Verdict::Unread),
            (Listener { cluster_id: Some("test"), ..OLD }, NEW, 1, Verdict::Unread),
        ] {
            let mut steps = [Describe(writer), Write(writer, 1), Describe(reader), Read(reader, size)];
            for _ in 0..8 {
                assert_eq!(verdict(&steps), expected, "{steps:?}");
                random.shuffle(&mut steps);
            }
        }
    }

    #[test]
    fn a_batch_that_is_written_to_both_joins_nothing() {
        let steps = [Describe(OLD), Describe(NEW), Write(OLD, 1), Write(NEW, 1), Read(NEW, 1)];
        assert_eq!(verdict(&steps), Verdict::Unknown);
    }

    #[test]
    fn records_are_unread_if_neither_listener_has_a_consumer() {
        assert_eq!(verdict(&[Describe(OLD), Describe(NEW), Write(OLD, 1)]), Verdict::Unread);
    }

    #[test]
    fn a_later_cluster_id_settles_the_doubt() {
        let later = |id| {
            let named = Listener { cluster_id: Some(id), ..OLD };
            verdict(&[Describe(NEW), Describe(OLD), Write(OLD, 1), Describe(named), Read(NEW, 2)])
        };
        assert_eq!(["shop", "test"].map(later), [Verdict::OneCluster, Verdict::Unread]);
    }

    #[test]
    fn a_batch_that_comes_too_late_leaves_it_unknown() {
        let mut talk = counted(TableKind::Ledger);
        talk.output.limit_backlog(0);
        for step in [Describe(OLD), Describe(NEW), Write(OLD, 1), Read(NEW, 1)] {
            step.run(&mut talk);
        }
        let Table::Ledger(rows) = talk.table() else { panic!("another table") };
        assert_eq!(Vec::from_iter(rows.iter().map(|row| row.counts.unread.count())), [0, 0]);
    }
}
