//! What a relay does beyond its routine, as far as no finding says it. `diff` has the details, from the same rules.

use std::net::SocketAddr;

use crate::analysis::names::counted;
use crate::capture::{Endpoint, Message};
use crate::inspect::diff::{Passage, Routine, Side, compare};
use crate::protocol::decode::{Decoder, Frame, Heading, Interpretation};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;
use crate::support::budget::{Account, Budget, Share};

/// A message that waits for its partner.
pub struct KeptFrame {
    bytes: Box<[u8]>,
    is_sized: bool,
    interpretation: Interpretation,
    _memory: Account,
}

/// Something that a relay does, and that is no fault by itself.
#[derive(Clone, Copy)]
pub enum Oddity {
    Changes,
    Drops,
    Answers,
    Repeats,
    Reorders,
}

const VERBS: [&str; 5] = ["changes", "drops", "answers", "repeats", "reorders"];

pub struct RelayChanges<'c> {
    decoder: Decoder<'c>,
    trees: [Tree; 2],
    routine: Routine,
    /// The memory for the messages of relays, and for those of connections that may turn out to be legs. Most are none,
    /// so they must take nothing from the other parts of a check.
    of_legs: Budget,
    of_others: Budget,
    counts: [u64; VERBS.len()],
    /// The first message with an oddity.
    first: Option<u64>,
    relay: Option<SocketAddr>,
    /// The number of pairs that were too large.
    pub uncompared: u64,
}

impl<'c> RelayChanges<'c> {
    pub fn new(catalogue: &'c Catalogue, budget: &Budget) -> Self {
        let mut decoder = Decoder::new(catalogue);
        decoder.limits.records = false;
        RelayChanges {
            decoder,
            trees: [Tree::new(), Tree::new()],
            routine: Routine::new(budget),
            of_legs: Budget::new(budget.bytes() / 8),
            of_others: Budget::new(budget.bytes() / 32),
            counts: Default::default(),
            first: None,
            relay: None,
            uncompared: 0,
        }
    }

    /// Copies a message, if there is room.
    pub fn keep(&self, message: &Message<'_>, is_relayed: bool) -> Option<Box<KeptFrame>> {
        let budget = if is_relayed { &self.of_legs } else { &self.of_others };
        let mut memory = budget.account(Share::Buffers, "the messages of a relay");
        memory.try_take(size_of::<KeptFrame>() + message.frame.bytes.len()).then(|| {
            Box::new(KeptFrame {
                bytes: message.frame.bytes.into(),
                is_sized: message.frame.sized,
                interpretation: Interpretation::of(message.heading, message.tree),
                _memory: memory,
            })
        })
    }

    /// Adds what a relay has received and sent. Returns whether they differ in more than it changes routinely.
    pub fn add_pair(&mut self, passage: Passage, frames: [Option<Box<KeptFrame>>; 2]) -> bool {
        self.relay.get_or_insert(passage.listener);
        let [Some(received), Some(sent)] = frames else {
            self.uncompared += 1;
            return false;
        };
        let [a_tree, b_tree] = &mut self.trees;
        let a_heading = received.decode(&mut self.decoder, a_tree);
        let a = Side { tree: a_tree, data: a_tree.data(&received.bytes), heading: &a_heading };
        if !a.tree.is_sound() {
            return false;
        }
        if received.without_id(a_heading.direction) == sent.without_id(a_heading.direction) {
            self.routine.add_unchanged(passage, a);
            return false;
        }
        let b_heading = sent.decode(&mut self.decoder, b_tree);
        let b = Side { tree: b_tree, data: b_tree.data(&sent.bytes), heading: &b_heading };
        let Ok(mut comparison) = compare(a, b, &[]) else {
            self.uncompared += 1;
            return false;
        };
        self.routine.take_from(passage, &mut comparison, [a, b]);
        !comparison.is_equal()
    }

    pub fn add(&mut self, oddity: Oddity, relay: Endpoint, message: u64) {
        self.counts[oddity as usize] += 1;
        if self.first.is_none_or(|first| message < first) {
            self.first = Some(message);
            self.relay = Some((relay.address, relay.port).into());
        }
    }

    /// Takes back a change that has become a finding.
    pub fn explain_change(&mut self) {
        let changes = &mut self.counts[Oddity::Changes as usize];
        *changes = changes.saturating_sub(1);
    }

    /// The line for the report, if there is anything to say.
    pub fn line(&self) -> Option<String> {
        let counts = VERBS.iter().zip(self.counts).filter(|(_, count)| *count > 0);
        let mut deeds =
            Vec::from_iter(counts.map(|(verb, count)| format!("{verb} {}", counted(count, "message"))));
        let mut first = if deeds.is_empty() { None } else { self.first };
        let mut relay = self.relay?;
        let exceptions = self.routine.verdict().exceptions;
        // The first listener can be that of another tenant.
        if let (None, Some((occurrence, _))) = (first, exceptions.first()) {
            relay = occurrence.value.listener;
        }
        if !exceptions.is_empty() {
            deeds.push(format!(
                "has {} to its mapping of names, addresses and ids",
                counted(exceptions.len(), "exception")
            ));
            let uses = exceptions.iter().flat_map(|(occurrence, _)| occurrence.uses.values());
            first = uses.flat_map(|uses| uses.examples.iter().copied()).chain(first).min();
        }
        Some(format!(
            "the relay at {relay} {} (message {}); `kdissect diff` with only this capture has the details",
            deeds.join(", "),
            first?
        ))
    }
}

impl KeptFrame {
    fn decode(&self, decoder: &mut Decoder<'_>, tree: &mut Tree) -> Heading {
        decoder.interpreted(Frame { bytes: &self.bytes, sized: self.is_sized }, &self.interpretation, tree)
    }

    /// The bytes before and after the correlation id.
    fn without_id(&self, direction: Direction) -> [Option<&[u8]>; 2] {
        let start = if direction == Direction::Request { 8 } else { 4 };
        [self.bytes.get(..start), self.bytes.get(start + 4..)]
    }
}
