//! Steps wait here, in order, while it is in doubt what one of them is about.
//!
//! A capture that begins midstream can use a broker or a topic id long before it shows the broker's cluster or the
//! topic's name. Keys cannot be taken back, so they are only given when a step leaves the backlog. To the state and the
//! rules, it is then as if these identities had been known from the start. The reader searches a file for names, so
//! steps wait for a name only in a pipe, or if it has to be inferred.
//!
//! When the backlog is full or the capture ends, the doubts that remain are decided by the clues so far. If a later
//! message shows more, the [`Cluster`] notes what was mixed up, and that is not judged.

use std::collections::VecDeque;

use super::Observer;
use super::inference::Clues;
use super::naming;
use super::renames::Renames;
use super::step::{Labeled, Stage, Step};
use crate::analysis::cluster::{Cluster, Placement, TopicKey};
use crate::analysis::coverage::{Coverage, View};
use crate::analysis::events::labels::{Labels, Slot};
use crate::analysis::ledger::Ledger;
use crate::capture::Period;
use crate::support::budget::{Budget, Share};

/// The identities for which events wait.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Patience {
    /// None, so that each event follows its message at once.
    None,
    /// The clusters of brokers. A topic id has its name only from the message on that states it, as in a filter.
    Clusters,
    /// The clusters of brokers and the names of topic ids.
    All,
}

pub(super) struct Backlog {
    pub cluster: Cluster,
    pub ledger: Ledger,
    pub labels: Labels,
    pub renames: Renames,
    clues: Clues,
    patience: Patience,
    /// The times of the first and of the last packet that was read.
    pub times: Option<Period>,
    waiting: VecDeque<Waiting>,
    /// The doubts of the first step that waits.
    awaited: Vec<Doubt>,
    /// The memory of the steps that wait, and its limit, in bytes.
    memory: usize,
    pub limit: usize,
    /// The memory of the steps since the last guess that had no need to wait, while a topic id had no name.
    passed: usize,
}

struct Waiting {
    step: Step<'static>,
    /// [`Backlog::times`] when it arrived.
    times: Option<Period>,
    memory: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Doubt {
    Cluster(Placement),
    /// The label of a topic id.
    Name(TopicKey),
    /// The number of a request that a relay may rename.
    Renaming(u64),
}

impl Backlog {
    pub fn new(patience: Patience, budget: &Budget) -> Backlog {
        Backlog {
            cluster: Cluster::new(budget),
            ledger: Ledger::new(budget),
            labels: Labels::new(budget),
            renames: Renames::new(budget),
            clues: Clues::new(budget),
            patience,
            times: None,
            waiting: VecDeque::new(),
            awaited: Vec::new(),
            memory: 0,
            limit: budget.limit(Share::Buffers),
            passed: 0,
        }
    }

    /// Adds the next step, and applies all that need not wait any longer.
    pub fn push(&mut self, mut step: Step<'_>, emit: Observer<'_>) {
        self.learn(&step);
        if self.renames.are_any()
            && let Step::Exchange(labeled) = &mut step
        {
            self.renames.add_exchange(labeled, &self.labels);
        }
        self.release(emit);
        if self.waiting.is_empty() {
            find_doubts(
                &mut step,
                self.patience,
                &self.cluster,
                &self.labels,
                &self.renames,
                &mut self.awaited,
            );
            if self.awaited.is_empty() {
                return self.pass(step, emit);
            }
        }
        let memory = memory_of(&step);
        let is_full = self.memory + memory > self.limit;
        if is_full {
            // Half is released, so that guesses are rare and each doubt has at least the other half to clear up.
            self.guess();
            while self.memory + memory > self.limit / 2 && self.apply_first(emit) {}
            if memory > self.limit / 2 {
                self.awaited.clear();
                return self.apply(step, self.times, emit);
            }
        }
        self.memory += memory;
        self.waiting.push_back(Waiting { step: step.into_owned(), times: self.times, memory });
        if is_full {
            self.find_first_doubts();
        }
    }

    /// Decides all doubts, and applies the steps that wait.
    pub fn finish(&mut self, emit: Observer<'_>) {
        self.guess();
        while self.apply_first(emit) {}
        self.cluster.advance(self.times);
    }

    /// Whether no message at all can be missing or cut, also by the steps that wait.
    pub fn is_whole(&self, budget: &Budget) -> bool {
        let applied = self.cluster.coverage();
        let mut ahead = Coverage::new(budget);
        for Waiting { step, .. } in &self.waiting {
            // The gaps of a connection count from its first message on.
            if let Step::Sent { sent, is_new_client: true } = step
                && !applied.is_whole(sent.connection)
            {
                return false;
            }
            step.add_to(&mut ahead);
        }
        applied.is_whole(View::CAPTURE) && ahead.is_whole(View::CAPTURE)
    }

    /// Takes from a step what helps the earlier ones.
    fn learn(&mut self, step: &Step<'_>) {
        match step {
            Step::Named(tie) if self.patience == Patience::All => self.labels.state(*tie),
            Step::Exchange(labeled)
                if self.patience != Patience::None
                    && labeled.stage != Stage::Requested
                    && !labeled.is_repeated =>
            {
                self.clues.add(labeled, &self.labels, &self.cluster.clusters)
            }
            _ => {}
        }
    }

    /// Applies the first steps, as far as their doubts have cleared up.
    fn release(&mut self, emit: Observer<'_>) {
        while !self.waiting.is_empty() {
            while let Some(doubt) = self.awaited.last() {
                if doubt.is_open(&self.cluster, &self.labels, &self.renames) {
                    return;
                }
                self.awaited.pop();
            }
            self.apply_first(emit);
            self.find_first_doubts();
        }
    }

    fn find_first_doubts(&mut self) {
        self.awaited.clear();
        if let Some(first) = self.waiting.front_mut() {
            find_doubts(
                &mut first.step,
                self.patience,
                &self.cluster,
                &self.labels,
                &self.renames,
                &mut self.awaited,
            );
        }
    }

    /// Applies a step that has no need to wait.
    fn pass(&mut self, step: Step<'_>, emit: Observer<'_>) {
        // An id that has got its key without a name can still be named by later clues.
        if self.patience == Patience::All && self.labels.has_unnamed_ids() {
            self.passed += memory_of(&step);
            if self.passed > self.limit / 2 {
                self.guess();
            }
        }
        self.apply(step, self.times, emit);
    }

    /// Applies the first step that waits, whatever its doubts. Returns whether there was one.
    fn apply_first(&mut self, emit: Observer<'_>) -> bool {
        let Some(first) = self.waiting.pop_front() else { return false };
        self.memory -= first.memory;
        self.apply(first.step, first.times, emit);
        true
    }

    fn apply(&mut self, mut step: Step<'_>, times: Option<Period>, emit: Observer<'_>) {
        if self.renames.are_any()
            && let Step::Exchange(labeled) = &mut step
        {
            self.renames.relabel(labeled, &mut self.labels, &mut self.cluster);
        }
        self.cluster.advance(times);
        step.apply(&mut self.cluster, &mut self.ledger, &mut self.labels, emit);
    }

    /// Places brokers and names topic ids by the clues so far, as far as no message does.
    #[cold]
    fn guess(&mut self) {
        self.passed = 0;
        self.clues.compare_clusters(&self.labels, &mut self.cluster.clusters);
        self.cluster.guess_clusters();
        if self.patience != Patience::All {
            return;
        }
        for id in self.clues.infer_names(&mut self.labels, &self.cluster.clusters) {
            naming::rename(id, &mut self.labels, &mut self.cluster);
        }
    }
}

impl Doubt {
    /// Whether steps have to wait for it. Once one has stopped waiting, no other does.
    fn is_open(self, cluster: &Cluster, labels: &Labels, renames: &Renames) -> bool {
        match self {
            Doubt::Cluster(placement) => cluster.clusters.is_in_doubt(placement),
            Doubt::Renaming(request) => renames.awaits(request),
            Doubt::Name(id) => {
                labels.lacks_stated_name(id) && labels.topic(id).is_some_and(|(_, id)| id.last_key.is_none())
            }
        }
    }
}

/// Adds the open doubts of a step to a list.
fn find_doubts(
    step: &mut Step<'_>,
    patience: Patience,
    cluster: &Cluster,
    labels: &Labels,
    renames: &Renames,
    found: &mut Vec<Doubt>,
) {
    let Step::Exchange(Labeled { exchange, placement, is_repeated: false, .. }) = step else { return };
    let mut add = |doubt: Doubt| {
        if found.last() != Some(&doubt) && doubt.is_open(cluster, labels, renames) {
            found.push(doubt);
        }
    };
    if patience != Patience::None {
        add(Doubt::Cluster(*placement));
        add(Doubt::Renaming(exchange.request.number));
    }
    if patience == Patience::All && labels.has_unnamed_ids() {
        exchange.visit_slots(&mut |slot| {
            if let Slot::Topic(label) = slot {
                add(Doubt::Name(*label));
            }
        });
    }
}

/// The memory that a step takes while it waits, in bytes. The queue can be half empty.
fn memory_of(step: &Step<'_>) -> usize {
    2 * size_of::<Waiting>() + step.heap_size()
}
