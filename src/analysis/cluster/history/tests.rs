//! The lost and the repeated records equal those of a simulated cluster, which knows each record by itself.
//!
//! Three brokers replicate one partition. The generator lets followers lag, elects leaders from inside and outside of
//! the ISR, reassigns replicas, retries batches and rewinds the consumer, and the capture has only what clients see.

use std::collections::BTreeSet;

use crate::analysis::testing::{CATALOGUE, Conversation, records};
use crate::analysis::{Statistics, Table, TableChoice, TableKind};
use crate::protocol::layout::value::Value;
use crate::query::Filter;
use crate::support::budget::{Budget, Share};

/// A batch in a log. Its number tells it from all others.
#[derive(Clone, PartialEq)]
struct Stored {
    number: usize,
    base: i64,
    count: usize,
    epoch: i32,
    sequence: i32,
}

struct World {
    talk: Conversation<Statistics<'static>>,
    random: fastrand::Rng,
    is_idempotent: bool,
    /// Whether the consumer asks a new leader where its epoch ends (KIP-320), or finds out by an error.
    validates: bool,
    acks: i64,
    /// The logs of the brokers 1 to 3.
    logs: [Vec<Stored>; 3],
    replicas: Vec<usize>,
    in_sync: Vec<usize>,
    leader: usize,
    epoch: i32,
    committed: i64,
    written: Vec<Stored>,
    position: i64,
    read_epoch: i32,
    /// The batches that the consumer has got, and the records that it got more than once.
    got: BTreeSet<usize>,
    repeated: u64,
    leaders: Vec<i32>,
}

fn int(path: &str, value: impl TryInto<i64>) -> (&str, Value) {
    (path, Value::Int(value.try_into().ok().unwrap()))
}

fn text<'p>(path: &'p str, value: &str) -> (&'p str, Value) {
    (path, Value::from(value))
}

fn end(log: &[Stored]) -> i64 {
    log.last().map_or(0, |last| last.base + last.count as i64)
}

impl World {
    fn new(seed: u64) -> World {
        let kinds = [TableKind::Leader, TableKind::Ledger, TableKind::Topic];
        let statistics = Statistics::with_catalogue(
            &CATALOGUE,
            &Filter::default(),
            &TableChoice::new(&kinds, usize::MAX),
            &Budget::default(),
        );
        let mut random = fastrand::Rng::with_seed(seed);
        let acks = if random.bool() { -1 } else { 1 };
        World {
            talk: Conversation::new(statistics),
            is_idempotent: acks == -1 && random.bool(),
            validates: random.bool(),
            acks,
            random,
            logs: Default::default(),
            replicas: vec![0, 1],
            in_sync: vec![0, 1],
            leader: 0,
            epoch: 0,
            committed: 0,
            written: Vec::new(),
            position: 0,
            read_epoch: 0,
            got: BTreeSet::new(),
            repeated: 0,
            leaders: vec![1],
        }
    }

    /// An exchange with the leader, on a connection that lasts for its epoch.
    fn ask(
        &mut self,
        client: &'static str,
        api: (&str, i16),
        request: &[(&str, Value)],
        response: &[(&str, Value)],
    ) {
        let port = 40000 + 2 * self.epoch as u16 + u16::from(client == "shop");
        self.talk.broker = (11 + self.leader as u8, 9092);
        self.talk.client_id = client;
        self.talk.exchange(port, api, 1, request, response);
    }

    fn metadata(&mut self) {
        let ids =
            |nodes: &[usize]| Value::Array(nodes.iter().map(|node| Value::Int(*node as i64 + 1)).collect());
        let response = [
            int("Brokers.Port", 9092),
            int("Brokers.0.NodeId", 1),
            text("Brokers.0.Host", "10.0.0.11"),
            int("Brokers.1.NodeId", 2),
            text("Brokers.1.Host", "10.0.0.12"),
            int("Brokers.2.NodeId", 3),
            text("Brokers.2.Host", "10.0.0.13"),
            text("Topics.Name", "orders"),
            int("Topics.Partitions.LeaderId", self.leader + 1),
            int("Topics.Partitions.LeaderEpoch", self.epoch),
            ("Topics.Partitions.ReplicaNodes", ids(&self.replicas)),
            ("Topics.Partitions.IsrNodes", ids(&self.in_sync)),
        ];
        self.ask("shop", ("Metadata", 9), &[], &response);
    }

    fn bytes(&self, stored: &Stored, is_appended: bool) -> Value {
        records(stored.count, 1, |batch| {
            batch.base_timestamp += stored.number as i64;
            if self.is_idempotent {
                (batch.producer_id, batch.producer_epoch, batch.base_sequence) = (7, 0, stored.sequence);
            }
            if is_appended {
                (batch.base_offset, batch.partition_leader_epoch) = (stored.base, stored.epoch);
            }
        })
    }

    fn acknowledge(&mut self, stored: &Stored) {
        let request = [
            int("Acks", self.acks),
            text("TopicData.Name", "orders"),
            ("TopicData.PartitionData.Records", self.bytes(stored, false)),
        ];
        let response =
            [text("Responses.Name", "orders"), int("Responses.PartitionResponses.BaseOffset", stored.base)];
        self.ask("shop", ("Produce", 9), &request, &response);
    }

    fn produce(&mut self) {
        let stored = Stored {
            number: self.written.len(),
            base: end(&self.logs[self.leader]),
            count: self.random.usize(1..5),
            epoch: self.epoch,
            sequence: self.written.last().map_or(0, |last| last.sequence + last.count as i32),
        };
        self.logs[self.leader].push(stored.clone());
        if self.acks == -1 {
            self.replicate();
        }
        self.acknowledge(&stored);
        self.written.push(stored);
    }

    /// An idempotent producer sends its last batch again, and gets its first offset.
    fn retry(&mut self) {
        if let Some(last) = self.written.last().cloned()
            && self.is_idempotent
            && self.logs[self.leader].contains(&last)
        {
            self.acknowledge(&last);
        }
    }

    fn replicate(&mut self) {
        for follower in self.in_sync.clone() {
            self.logs[follower] = self.logs[self.leader].clone();
        }
        self.committed = end(&self.logs[self.leader]);
    }

    fn change_isr(&mut self) {
        let node = self.replicas[self.random.usize(..self.replicas.len())];
        if !self.in_sync.contains(&node) {
            self.in_sync.push(node);
            self.replicate();
        } else if node != self.leader {
            self.in_sync.retain(|other| *other != node);
        }
        self.metadata();
    }

    fn reassign(&mut self) {
        let node = self.random.usize(..3);
        if !self.replicas.contains(&node) {
            self.replicas.push(node);
            self.logs[node].clear();
        } else if node != self.leader && self.replicas.len() > 2 {
            self.replicas.retain(|other| *other != node);
            self.in_sync.retain(|other| *other != node);
        }
        self.metadata();
    }

    fn elect(&mut self) {
        let leader = self.replicas[self.random.usize(..self.replicas.len())];
        if leader != self.leader {
            self.leaders.push(leader as i32 + 1);
        }
        if !self.in_sync.contains(&leader) {
            self.in_sync = vec![leader];
        }
        (self.leader, self.epoch) = (leader, self.epoch + 1);
        let log = self.logs[leader].clone();
        for other in &mut self.logs {
            other.retain(|stored| log.contains(stored));
        }
        self.replicate();
        self.metadata();
        self.find_position();
        // Without a write or a question, nothing on the wire would show that uncommitted records are gone.
        self.produce();
    }

    fn find_position(&mut self) {
        let log = &self.logs[self.leader];
        let epoch_end =
            log.iter().find(|stored| stored.epoch > self.read_epoch).map_or(end(log), |next| next.base);
        if self.validates {
            let topic = text("Topics.Topic", "orders");
            let request = [
                topic.clone(),
                int("Topics.Partitions.CurrentLeaderEpoch", self.epoch),
                int("Topics.Partitions.LeaderEpoch", self.read_epoch),
            ];
            let response = [
                topic,
                int("Topics.Partitions.LeaderEpoch", self.read_epoch),
                int("Topics.Partitions.EndOffset", epoch_end),
            ];
            self.ask("clerk", ("OffsetForLeaderEpoch", 3), &request, &response);
            self.position = self.position.min(epoch_end);
        } else if self.position > epoch_end {
            // It is reset to the earliest offset.
            self.position = 0;
        }
    }

    fn fetch(&mut self) {
        let readable = |stored: &&Stored| (self.position..self.committed).contains(&stored.base);
        let batches: Vec<_> =
            self.logs[self.leader].iter().filter(readable).take(self.random.usize(1..6)).cloned().collect();
        let mut bytes = Vec::new();
        for stored in &batches {
            let Value::Bytes(own) = self.bytes(stored, true) else { panic!("not bytes") };
            bytes.extend(own);
            if !self.got.insert(stored.number) {
                self.repeated += stored.count as u64;
            }
        }
        let request = [
            int("ReplicaId", -1),
            text("Topics.Topic", "orders"),
            int("Topics.Partitions.CurrentLeaderEpoch", self.epoch),
            int("Topics.Partitions.FetchOffset", self.position),
        ];
        let response = [
            text("Responses.Topic", "orders"),
            int("Responses.Partitions.HighWatermark", self.committed),
            int("Responses.Partitions.PreferredReadReplica", -1),
            ("Responses.Partitions.Records", Value::Bytes(bytes)),
        ];
        self.ask("clerk", ("Fetch", 11), &request, &response);
        if let Some(last) = batches.last() {
            (self.position, self.read_epoch) = (end(&batches), last.epoch);
        }
    }

    fn rewind(&mut self) {
        let earlier: Vec<_> =
            self.logs[self.leader].iter().filter(|stored| stored.base < self.position).collect();
        if let Some(stored) = self.random.choice(earlier) {
            (self.position, self.read_epoch) = (stored.base, stored.epoch);
        }
    }

    fn step(&mut self) {
        match self.random.u8(..24) {
            0..8 => self.produce(),
            8..14 => self.fetch(),
            14..16 => self.replicate(),
            16..18 => self.change_isr(),
            18 => self.reassign(),
            19 => self.retry(),
            20 => self.rewind(),
            _ => {
                // Its next connection continues the old one.
                if self.got.len() + self.written.len() > 0 {
                    self.fetch();
                    self.talk.close(40000 + 2 * self.epoch as u16, true);
                    self.elect();
                }
            }
        }
    }

    fn lost(&self) -> u64 {
        let gone = self.written.iter().filter(|stored| !self.logs[self.leader].contains(stored));
        gone.map(|stored| stored.count as u64).sum()
    }
}

#[test]
#[ignore = "slow"]
fn lost_and_repeated_records_equal_those_of_a_simulation() {
    let (mut with_loss, mut without_loss, mut with_both) = (0, 0, 0);
    for seed in 0..60 {
        let mut world = World::new(seed);
        world.metadata();
        (0..45).for_each(|_| world.step());
        let (lost, repeated, leaders) = (world.lost(), world.repeated, world.leaders.clone());
        let tables = world.talk.finish().finish();
        let [Table::Leaders(periods), Table::Ledger(ledger), Table::Topics(topics)] = &tables[..] else {
            panic!("other tables")
        };
        assert_eq!(periods.iter().map(|row| row.counts.lost.count()).sum::<u64>(), lost, "lost, seed {seed}");
        assert!(ledger.iter().all(|row| row.counts.lost == lost), "lost in the ledger, seed {seed}");
        assert_eq!(
            ledger.iter().map(|row| row.counts.tally.repeated).sum::<u64>(),
            repeated,
            "repeated, seed {seed}"
        );
        assert_eq!(topics[0].counts.fetched.repeated, repeated, "repeated in the topic, seed {seed}");
        let mut shown: Vec<_> = periods.iter().filter_map(|row| row.counts.leader).collect();
        shown.dedup();
        assert_eq!(shown, leaders, "seed {seed}");
        with_loss += u32::from(lost > 0);
        without_loss += u32::from(lost == 0 && leaders.len() > 1);
        with_both += u32::from(lost > 0 && repeated > 0);
    }
    assert!(
        with_loss >= 10 && without_loss >= 10 && with_both >= 5,
        "{with_loss}, {without_loss}, {with_both}"
    );
}

#[test]
fn the_lists_of_a_log_are_charged_to_the_budget() {
    let available = |step: i64| {
        let budget = Budget::default();
        let statistics = Statistics::with_catalogue(
            &CATALOGUE,
            &Filter::default(),
            &TableChoice::new(&[TableKind::Leader], 1),
            &budget,
        );
        let mut talk = Conversation::new(statistics);
        talk.exchange(50000, ("Metadata", 9), 1, &[], &[text("ClusterId", "one")]);
        for number in 0..32 {
            let request = [int("Acks", 1), ("TopicData.PartitionData.Records", records(1, 1, |_| {}))];
            let response = [int("Responses.PartitionResponses.BaseOffset", 1 + number * step)];
            talk.exchange(50000, ("Produce", 9), 1, &request, &response);
        }
        let _statistics = talk.finish();
        budget.available(Share::Tables)
    };
    assert!(available(1) >= available(2) + 31 * size_of::<std::ops::Range<i64>>());
}

#[test]
fn only_a_fetch_that_no_follower_would_answer_shows_the_leader() {
    let leaders = |version: i16, replica: i64| {
        let mut world = World::new(0);
        world.metadata();
        world.talk.broker = (12, 9092);
        let request = [
            int("ReplicaId", replica),
            text("Topics.Topic", "orders"),
            int("Topics.Partitions.CurrentLeaderEpoch", 1),
        ];
        world.talk.exchange(41000, ("Fetch", version), 1, &request, &[text("Responses.Topic", "orders")]);
        let Table::Leaders(periods) = world.talk.table() else { panic!("another table") };
        Vec::from_iter(periods.iter().filter_map(|row| row.counts.leader))
    };
    assert_eq!(leaders(11, -1), [1]);
    assert_eq!([leaders(10, -1), leaders(11, 3)], [[1, 2]; 2]);
}

#[test]
fn a_listing_without_an_epoch_keeps_the_known_one_only_if_nothing_has_changed() {
    let epochs = |in_sync: &[i64]| {
        let mut world = World::new(0);
        world.metadata();
        let ids = |nodes: &[i64]| Value::Array(nodes.iter().map(|node| Value::Int(*node)).collect());
        let response = [
            text("Topics.Name", "orders"),
            int("Topics.Partitions.LeaderId", 1),
            ("Topics.Partitions.ReplicaNodes", ids(&[1, 2])),
            ("Topics.Partitions.IsrNodes", ids(in_sync)),
        ];
        world.ask("shop", ("Metadata", 1), &[], &response);
        let Table::Leaders(periods) = world.talk.table() else { panic!("another table") };
        Vec::from_iter(periods.iter().map(|row| row.counts.epoch))
    };
    assert_eq!(epochs(&[1, 2]), [Some(0)]);
    assert_eq!(epochs(&[1]), [Some(0), None]);
}

#[test]
fn a_replica_that_version_0_leaves_out_is_not_being_added_later() {
    let is_added = |error: i64| {
        let mut world = World::new(0);
        let only_leader = Value::Array(vec![Value::Int(1)]);
        let response = [
            text("Topics.Name", "orders"),
            int("Topics.Partitions.ErrorCode", error),
            int("Topics.Partitions.LeaderId", 1),
            ("Topics.Partitions.ReplicaNodes", only_leader.clone()),
            ("Topics.Partitions.IsrNodes", only_leader),
        ];
        world.in_sync = vec![0];
        world.ask("shop", ("Metadata", 0), &[], &response);
        world.metadata();
        let Table::Leaders(periods) = world.talk.table() else { panic!("another table") };
        periods.iter().flat_map(|row| &row.counts.replicas).any(|replica| replica.is_being_added)
    };
    assert!(is_added(0) && !is_added(9));
}
