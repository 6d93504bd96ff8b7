//! No clean election of a simulated controller is called unclean, whatever the capture misses. With a
//! description of the partition after each change, each unclean one is found that follows a time without a
//! leader.
//!
//! The generator stops and starts three brokers, lets them fall behind and catch up, and writes records. It
//! chooses `min.insync.replicas`, and whether there are eligible leader replicas.

use crate::analysis::findings::testing::*;

const ALL: [i64; 3] = [1, 2, 3];
const NO_LEADER: i64 = -1;

struct Controller {
    talk: Talk,
    random: fastrand::Rng,
    has_eligible_replicas: bool,
    min_in_sync: usize,
    leader: i64,
    epoch: i64,
    in_sync: Vec<i64>,
    eligible: Vec<i64>,
    offline: Vec<i64>,
    /// The replicas that have joined the ISR since the last listing.
    joined: Vec<i64>,
    next_offset: i64,
    /// Whether there has been an unclean election, and one after a time without a leader.
    was_unclean: bool,
    was_unclean_after_outage: bool,
}

impl Controller {
    fn new(seed: u64) -> Controller {
        let mut random = fastrand::Rng::with_seed(seed);
        Controller {
            talk: checked(),
            has_eligible_replicas: random.u8(..4) > 0,
            min_in_sync: random.usize(1..=2),
            random,
            leader: 1,
            epoch: 0,
            in_sync: ALL.to_vec(),
            eligible: Vec::new(),
            offline: Vec::new(),
            joined: Vec::new(),
            next_offset: 0,
            was_unclean: false,
            was_unclean_after_outage: false,
        }
    }

    fn shrink(&mut self, node: i64) {
        if !self.in_sync.contains(&node) || self.in_sync == [node] && !self.has_eligible_replicas {
            return;
        }
        // Nothing in a capture can show a replica that joins the ISR and leaves it between two listings.
        if self.joined.contains(&node) {
            self.list(false);
            self.talk.wait(4000);
        }
        self.in_sync.retain(|other| *other != node);
        if self.has_eligible_replicas && self.in_sync.len() < self.min_in_sync {
            self.eligible.push(node);
        }
    }

    fn catch_up(&mut self, node: i64) {
        if self.leader == NO_LEADER || self.offline.contains(&node) || self.in_sync.contains(&node) {
            return;
        }
        self.in_sync.push(node);
        self.joined.push(node);
        self.eligible.retain(|other| *other != node);
        if self.in_sync.len() >= self.min_in_sync {
            self.eligible.clear();
        }
    }

    fn elect(&mut self) {
        if self.leader != NO_LEADER && !self.offline.contains(&self.leader) {
            return;
        }
        let running = |nodes: &[i64]| nodes.iter().copied().find(|node| !self.offline.contains(node));
        let winner = if let Some(node) = running(&self.in_sync) {
            node
        } else if let Some(node) = running(&self.eligible) {
            self.eligible.retain(|other| *other != node);
            self.in_sync = vec![node];
            node
        } else if let Some(node) = running(&ALL) {
            self.was_unclean = true;
            self.was_unclean_after_outage |= self.leader == NO_LEADER;
            self.eligible.clear();
            self.in_sync = vec![node];
            node
        } else {
            NO_LEADER
        };
        self.epoch += i64::from(winner != self.leader);
        self.leader = winner;
    }

    fn write(&mut self) {
        if self.leader == NO_LEADER {
            return;
        }
        let error = if self.in_sync.len() < self.min_in_sync { 19 } else { 0 };
        let port = 50000 + self.leader as u16;
        self.talk.broker = (1 + self.leader as u8, 9092);
        let id = self.talk.send_records(port, &[]);
        let offset = int("Responses.PartitionResponses.BaseOffset", self.next_offset);
        self.talk.confirm(port, id, &[int(PRODUCE_ERROR, error), offset]);
        self.next_offset += 1;
    }

    fn list(&mut self, is_description: bool) {
        self.joined.clear();
        let term = (self.leader, self.epoch);
        if is_description {
            self.talk.describe(term, &ALL, &self.in_sync, &self.eligible);
        } else {
            self.talk.replicas(
                term,
                &ALL,
                &self.in_sync,
                &[ints("Topics.Partitions.OfflineReplicas", &self.offline)],
            );
        }
    }

    fn step(&mut self) {
        self.talk.wait(4000);
        let node = self.random.i64(1..=3);
        match self.random.u8(..8) {
            0..4 if !self.offline.contains(&node) => {
                self.shrink(node);
                self.offline.push(node);
            }
            0..4 if self.offline.len() > 1 => self.offline.retain(|other| *other != node),
            4 if node != self.leader && self.leader != NO_LEADER => self.shrink(node),
            5 => self.catch_up(node),
            _ => self.write(),
        }
        self.elect();
    }

    /// Ends the capture. Returns whether an election is called unclean.
    fn finish(self) -> bool {
        self.talk.found().iter().any(|(id, _)| *id == "unclean-election")
    }
}

#[test]
fn a_clean_election_is_not_called_unclean_in_a_sample() {
    simulate(40);
}

#[test]
#[ignore = "slow"]
fn a_clean_election_is_never_called_unclean() {
    let (accused, spared) = simulate(300);
    assert!(accused >= 10 && spared >= 10, "{accused}, {spared}");
}

/// Checks random histories. Returns the number with a finding, and the number with only clean elections.
fn simulate(histories: u64) -> (u32, u32) {
    let (mut accused, mut spared) = (0, 0);
    for seed in 0..histories {
        let mut controller = Controller::new(seed);
        if controller.random.bool() {
            controller.talk.features(controller.has_eligible_replicas);
        }
        for _ in 0..16 {
            match controller.random.u8(..6) {
                0 => controller.list(true),
                1..4 => controller.list(false),
                _ => {}
            }
            controller.step();
        }
        let (was_unclean, epoch) = (controller.was_unclean, controller.epoch);
        let is_accused = controller.finish();
        assert!(was_unclean || !is_accused, "seed {seed}");
        accused += u32::from(is_accused);
        spared += u32::from(!was_unclean && epoch > 1);
    }
    (accused, spared)
}

#[test]
#[ignore = "takes seconds"]
fn descriptions_show_each_unclean_election_after_an_outage() {
    let mut found = 0;
    for seed in 0..100 {
        let mut controller = Controller::new(seed);
        for _ in 0..16 {
            controller.list(true);
            controller.step();
        }
        controller.list(true);
        let is_expected = controller.was_unclean_after_outage;
        assert_eq!(controller.finish(), is_expected, "seed {seed}");
        found += u32::from(is_expected);
    }
    assert!(found >= 10, "{found}");
}
