//! Compares the records of a Produce request with those of a Fetch response, which can have others before and after them.

use std::cmp::Reverse;
use std::collections::HashMap;

use super::align::Aligned;
use super::compare::Comparer;
use super::half::Half;
use super::lists::place;
use super::records::Record;
use super::{Change, EqualRecords, Side};
use crate::protocol::api_keys::{FETCH, PRODUCE, SHARE_FETCH};
use crate::protocol::layout::{Flags, Kind};
use crate::protocol::schema::Direction;

/// The number of produced records that are looked for among all fetched ones.
const VOTERS: usize = 32;

/// The side that is a Produce request, if the other one is a response with records.
pub fn producing_side(sides: [Side<'_>; 2]) -> Option<usize> {
    let [a, b] = sides.map(|side| (side.heading.direction, side.heading.api_key));
    let is_pair = |produced, fetched| {
        produced == (Direction::Request, Some(PRODUCE))
            && matches!(fetched, (Direction::Response, Some(FETCH | SHARE_FETCH)))
    };
    [is_pair(a, b), is_pair(b, a)].iter().position(|is_producing| *is_producing)
}

/// The records of a partition.
struct RecordSet {
    node: usize,
    /// The names of the arrays around it, with the labels of its topic and its partition.
    steps: Vec<(String, String)>,
}

impl Comparer<'_> {
    /// Compares each produced record with its fetched one.
    pub fn fetched_records(&mut self, producing: usize) {
        self.found.is_of_fetched_records = true;
        let (produced, fetched) = (self.record_sets_of(producing), self.record_sets_of(1 - producing));
        let labels = |set: &RecordSet| Vec::from_iter(set.steps.iter().map(|(_, label)| label.clone()));
        let by_labels: HashMap<_, _> = fetched.iter().map(|set| (labels(set), set.node)).collect();
        for set in &produced {
            // Files of frames have no names for topic ids.
            let partner = by_labels.get(&labels(set)).copied().or_else(|| {
                let is_named =
                    |set: &RecordSet| set.steps.first().is_some_and(|(_, topic)| topic.starts_with('"'));
                let fits = |other: &&RecordSet| {
                    is_named(set) != is_named(other) && labels(other).last() == labels(set).last()
                };
                let mut fitting = fetched.iter().filter(fits);
                fitting.next().filter(|_| fitting.next().is_none()).map(|other| other.node)
            });
            self.in_steps(&set.steps, &mut |this| this.partition(producing, set.node, partner));
        }
    }

    fn half(&self, side: usize) -> &Half<'_> {
        [&self.a, &self.b][side]
    }

    fn record_sets_of(&self, side: usize) -> Vec<RecordSet> {
        let half = self.half(side);
        let tree = half.side.tree;
        let has_records =
            |index: &usize| half.node(*index).kind() == Kind::Records && !half.records_in(*index).is_empty();
        let set = |node: usize| {
            let ancestors = Vec::from_iter(tree.ancestors(node).rev());
            let elements =
                ancestors.windows(2).filter(|pair| half.node(pair[1]).flags().contains(Flags::ELEMENT));
            let step = |pair: &[usize]| {
                let label = (self.rules.label)(only_in(side, pair[1]));
                (tree.field_of(half.node(pair[0])).name.to_string(), label.unwrap_or_default())
            };
            RecordSet { node, steps: elements.map(step).collect() }
        };
        (0..tree.nodes.len()).filter(has_records).map(set).collect()
    }

    fn in_steps(&mut self, steps: &[(String, String)], compare: &mut dyn FnMut(&mut Self)) {
        let Some(((name, label), rest)) = steps.split_first() else { return compare(self) };
        self.in_field(name, |this| this.in_element(label, None, |this| this.in_steps(rest, compare)));
    }

    fn partition(&mut self, producing: usize, produced: usize, fetched: Option<usize>) {
        let before = self.found.differences.len();
        let own = self.half(producing).records_in(produced).to_vec();
        let all = fetched.map_or(&[][..], |fetched| self.half(1 - producing).records_in(fetched));
        let start = self.start_among(producing, &own, all).unwrap_or(all.len());
        let others = all[start..all.len().min(start + own.len())].to_vec();
        let [a, b] = if producing == 0 { [&own, &others] } else { [&others, &own] };
        let [a_nodes, b_nodes] =
            [a, b].map(|records| Vec::from_iter(records.iter().map(|record| record.node)));
        let aligned = self.align(&a_nodes, &b_nodes);
        let mut sets = [produced, fetched.unwrap_or(0)];
        sets.rotate_left(producing);
        self.in_field("Record", |this| {
            this.order(&aligned, &a_nodes, sets);
            for aligned in &aligned {
                this.in_element(&place(*aligned), None, |this| match (*aligned, producing) {
                    (Aligned::Both(x, y), _) => this.records(a[x], b[y]),
                    (Aligned::OnlyA(x), 0) => this.differ(Change::OnlyA(a_nodes[x]), None),
                    (Aligned::OnlyB(y), 1) => this.differ(Change::OnlyB(b_nodes[y]), None),
                    _ => {}
                });
            }
        });
        if self.found.differences.len() == before {
            let (path, labeled_path) = self.paths();
            self.found.equal_records.push(EqualRecords { path, labeled_path, count: own.len() });
        }
    }

    /// The position of the first produced record among the fetched ones, by the votes of the records that agree.
    fn start_among(&self, producing: usize, produced: &[Record], fetched: &[Record]) -> Option<usize> {
        let traits = |side: usize, records: &[Record]| {
            let half = self.half(side);
            let digests = half.digests(&Vec::from_iter(records.iter().map(|record| record.node)));
            let times = records.iter().map(|record| half.timestamp(*record).map(|(_, time)| time));
            Vec::from_iter(digests.into_iter().zip(times))
        };
        let sides = [traits(producing, produced), traits(1 - producing, fetched)];
        for (by_content, by_time) in [(true, true), (true, false), (false, true)] {
            let [own, others] = sides.each_ref().map(|side| {
                Vec::from_iter(
                    side.iter().map(|(digest, time)| (by_content.then_some(digest), by_time.then_some(time))),
                )
            });
            let mut votes: HashMap<usize, usize> = HashMap::new();
            for (x, voter) in own.iter().enumerate().take(VOTERS) {
                for (y, _) in others.iter().enumerate().filter(|(_, other)| *other == voter) {
                    *votes.entry(y.saturating_sub(x)).or_default() += 1;
                }
            }
            if let Some((start, _)) = votes.into_iter().max_by_key(|(start, votes)| (*votes, Reverse(*start)))
            {
                return Some(start);
            }
        }
        (produced.len() == fetched.len()).then_some(0)
    }
}

fn only_in(side: usize, node: usize) -> Change {
    if side == 0 { Change::OnlyA(node) } else { Change::OnlyB(node) }
}
