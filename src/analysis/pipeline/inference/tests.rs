//! Generated consumers without Metadata. Whatever their offsets, no id gets the name of another topic.

use fastrand::Rng;

use super::offsets::OffsetClues;
use super::{Clues, Mention};
use crate::analysis::cluster::{ClientKey, Cluster, PartitionKey, Placement};
use crate::analysis::events::labels::Labels;
use crate::analysis::events::{Fetch, Fetched};
use crate::capture::TopicNames;
use crate::support::budget::Budget;
use crate::support::testing::seed;

/// What a consumer commits.
#[derive(Clone, Copy, Debug)]
enum Habit {
    /// Its last position, or the one before.
    KeepsUp,
    /// An offset a little before its position.
    WithinBatches,
    /// Its position of some rounds ago.
    Lags,
    /// An offset this far before its position.
    Trails(i64),
}

#[derive(Clone, Copy, Debug)]
struct Traffic {
    topics: usize,
    /// The number of those without new records.
    idle: usize,
    /// Whether they appear in Fetch exchanges. In a session they do not.
    shows_idle: bool,
    partitions: i32,
    /// The first offsets lie this far apart at most.
    spread: i64,
    /// The maximum number of records in a response.
    step: i64,
    commits: usize,
    habit: Habit,
}

const ORDINARY: Traffic = Traffic {
    topics: 20,
    idle: 0,
    shows_idle: true,
    partitions: 3,
    spread: 1000,
    step: 20,
    commits: 2,
    habit: Habit::KeepsUp,
};
/// The number of Fetch requests between two commits.
const ROUNDS: usize = 6;

impl Traffic {
    /// The numbers of the topics whose ids get their names. Panics if one gets another name.
    fn named(self, random: &mut Rng, budget: &Budget) -> Vec<usize> {
        let mut labels = Labels::new(&Budget::default());
        let placement = Placement::default();
        let id = |topic: usize| (topic as u128 + 100).to_be_bytes();
        let unnamed = TopicNames::default();
        let ids = Vec::from_iter(
            (0..self.topics).map(|topic| labels.topic_with_id(id(topic), placement, &unnamed)),
        );
        let names = Vec::from_iter((0..self.topics).map(|topic| labels.topic_named(&topic.to_string())));
        let mut offsets = OffsetClues::new(budget);
        for index in 0..self.partitions {
            let mut histories =
                Vec::from_iter((0..self.topics).map(|_| vec![50 + random.i64(0..=self.spread)]));
            for round in 1..=self.commits * ROUNDS {
                for (topic, history) in histories.iter_mut().enumerate() {
                    let is_idle = topic < self.idle;
                    let offset = history[round - 1] + if is_idle { 0 } else { random.i64(1..=self.step) };
                    history.push(offset);
                    if !is_idle || self.shows_idle {
                        let partition = PartitionKey { topic: ids[topic], index };
                        let row = Fetched { partition, offset: Some(offset), ..Fetched::default() };
                        offsets.add_fetched(ClientKey::default(), &Fetch::default(), &row, &[]);
                    }
                }
                for (topic, history) in histories.iter().enumerate().filter(|_| round % ROUNDS == 0) {
                    let offset = match self.habit {
                        _ if topic < self.idle => history[round],
                        Habit::KeepsUp => history[round - random.usize(..2)],
                        Habit::WithinBatches => history[round] - random.i64(0..self.step),
                        Habit::Lags => history[round - 5],
                        Habit::Trails(distance) => history[round] - distance,
                    };
                    offsets.add_commit(
                        ClientKey::default(),
                        Mention { placement, topic: names[topic] },
                        index,
                        offset,
                    );
                }
            }
        }
        let clues = Clues { offsets, ..Clues::new(budget) };
        clues.infer_names(&mut labels, &Cluster::new(&Budget::default()).clusters);
        let name_of = |topic: usize| labels.topic(ids[topic])?.1.name;
        let named = Vec::from_iter((0..self.topics).filter(|topic| name_of(*topic).is_some()));
        for topic in &named {
            assert_eq!(name_of(*topic), Some(names[*topic]), "{self:?}");
            assert!(labels.lacks_stated_name(ids[*topic]));
        }
        named
    }

    fn count_named(self) -> usize {
        self.named(&mut Rng::with_seed(seed()), &Budget::default()).len()
    }
}

#[test]
fn offsets_that_are_equal_by_chance_give_no_wrong_name() {
    let mut random = Rng::with_seed(seed());
    for _ in 0..400 {
        let topics = [2, 3, 10, 40][random.usize(..4)];
        let traffic = Traffic {
            topics,
            idle: [0, 0, topics / 2, topics - 1][random.usize(..4)],
            shows_idle: random.bool(),
            partitions: random.i32(1..=3),
            spread: [0, 10, 300, 100_000][random.usize(..4)],
            step: [1, 3, 20][random.usize(..3)],
            commits: random.usize(1..=3),
            habit: [Habit::KeepsUp, Habit::WithinBatches, Habit::Lags][random.usize(..3)],
        };
        traffic.named(&mut random, &Budget::default());
    }
}

#[test]
fn a_consumer_that_keeps_up_names_its_topics() {
    assert_eq!(ORDINARY.count_named(), 20);
    assert_eq!(
        Traffic { topics: 2, partitions: 1, commits: 1, spread: 100_000, ..ORDINARY }.count_named(),
        2
    );
    // The offsets of equally loaded topics overlap.
    assert!(Traffic { topics: 100, partitions: 6, spread: 0, ..ORDINARY }.count_named() >= 95);
    assert_eq!(Traffic { habit: Habit::Lags, ..ORDINARY }.count_named(), 0);
}

#[test]
fn idle_topics_at_one_offset_stay_unnamed_and_do_not_hide_the_others() {
    for shows_idle in [false, true] {
        for idle in [4, 17] {
            let traffic = Traffic { idle, shows_idle, spread: 0, commits: 4, ..ORDINARY };
            let named = traffic.named(&mut Rng::with_seed(seed()), &Budget::default());
            assert_eq!(named, Vec::from_iter(idle..20), "{traffic:?}");
        }
    }
}

#[test]
fn topics_in_lockstep_stay_unnamed() {
    for topics in [2, 20] {
        assert_eq!(Traffic { topics, spread: 0, step: 1, ..ORDINARY }.count_named(), 0);
    }
}

#[test]
fn a_consumer_of_one_topic_may_lag() {
    assert_eq!(Traffic { topics: 1, habit: Habit::Lags, ..ORDINARY }.count_named(), 1);
}

#[test]
fn commits_far_from_the_position_do_not_name_a_single_topic() {
    let named = |distance| {
        Traffic { topics: 1, spread: 1 << 40, habit: Habit::Trails(distance), ..ORDINARY }.count_named()
    };
    assert_eq!([90_000, 110_000].map(named), [1, 0]);
}

#[test]
fn clues_beyond_the_budget_name_nothing_and_are_reported() {
    let budget = Budget::new(1 << 17);
    assert_eq!(ORDINARY.named(&mut Rng::with_seed(seed()), &budget), [0; 0]);
    assert_eq!(budget.incomplete().len(), 1);
}
