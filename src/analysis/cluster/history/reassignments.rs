//! The last reassignment of a partition, from the message that shows it to the one that shows its end.
//!
//! A reassignment ends when its new replicas are in the ISR, when a replica is removed, when it is canceled, or
//! when ListPartitionReassignments no longer lists it.

use foldhash::HashSet;

use super::Change;
use super::leaders::{Leaders, RECENT, missing_in};
use crate::analysis::cluster::{Cluster, PartitionKey, replace};
use crate::analysis::events::{Exchange, Replicas, Stamp, Statement};
use crate::capture::elapsed;
use crate::support::budget::Account;

/// A move of a partition to other brokers.
#[derive(Clone, Debug)]
pub struct Reassignment {
    pub adding: Vec<i32>,
    /// Empty if only Metadata shows the reassignment.
    pub removing: Vec<i32>,
    pub shown: Stamp,
    /// The message that shows that it is complete or canceled.
    pub ended: Option<Stamp>,
}

impl Reassignment {
    /// The reassignment that a request for `target` begins. As in KRaft's controller, it starts from all replicas,
    /// including those that an `ongoing` one adds, and keeps a list of that one if its own would be empty.
    fn towards(target: &[i32], listed: &[i32], ongoing: Option<&Reassignment>, shown: Stamp) -> Reassignment {
        let mut current = listed.to_vec();
        if let Some(ongoing) = ongoing {
            current.extend(missing_in(listed, &ongoing.adding));
        }
        let mut adding = missing_in(&current, target);
        let mut removing = missing_in(target, &current);
        if let Some(ongoing) = ongoing {
            if removing.is_empty() {
                removing.clone_from(&ongoing.removing);
            }
            if adding.is_empty() {
                adding = missing_in(&removing, &ongoing.adding);
            }
        }
        Reassignment { adding, removing, shown, ended: None }
    }

    /// Whether it is over by a listing. `before` is the previous one.
    fn is_ended_by(&self, before: &Replicas, seen: &Replicas, stamp: Stamp) -> bool {
        // The controller removes replicas only at the end: the old ones, or the new ones if it is canceled.
        if !missing_in(&seen.all, &before.all).is_empty() {
            return true;
        }
        if self.adding.is_empty() {
            return false;
        }
        let has_caught_up = self.removing.is_empty() && missing_in(&seen.in_sync, &self.adding).is_empty();
        // Brokers learn of a reassignment a moment after the controller has accepted it.
        let is_canceled = missing_in(&seen.all, &self.adding) == self.adding
            && elapsed(self.shown.time, stamp.time).is_some_and(|age| age >= RECENT);
        has_caught_up || is_canceled
    }
}

impl Leaders {
    pub fn ongoing_reassignment(&self) -> Option<&Reassignment> {
        self.reassignment.as_deref().filter(|known| known.ended.is_none())
    }

    /// Adds a reassignment that a message lists, asks for or cancels. Returns whether that is new.
    pub fn reassign(&mut self, statement: &Statement, shown: Stamp, account: &mut Account) -> bool {
        let mut new = Reassignment {
            adding: statement.adding.clone(),
            removing: statement.removing.clone(),
            shown,
            ended: None,
        };
        if let Some(target) = &statement.target {
            if target.is_empty() {
                return self.end_reassignment(shown);
            }
            let Some(listing) = self.last_listing() else { return self.end_reassignment(shown) };
            new = Reassignment::towards(target, &listing.replicas.all, self.ongoing_reassignment(), shown);
            if new.adding.is_empty() && new.removing.is_empty() {
                return self.end_reassignment(shown);
            }
        }
        let is_known = self
            .ongoing_reassignment()
            .is_some_and(|known| known.adding == new.adding && known.removing == new.removing);
        if is_known || new.adding.is_empty() && new.removing.is_empty() {
            return false;
        }
        self.set_reassignment(new, account)
    }

    /// Adds what the difference between the last listing and a new one shows of a reassignment.
    pub fn follow_reassignment(&mut self, seen: &Replicas, stamp: Stamp, account: &mut Account) {
        let Some(before) = self.last_listing().map(|listing| &listing.replicas) else { return };
        if let Some(known) = self.ongoing_reassignment()
            && known.is_ended_by(before, seen, stamp)
        {
            self.end_reassignment(stamp);
            return;
        }
        if before.all == seen.all {
            return;
        }
        let new = Reassignment {
            adding: missing_in(&before.all, &seen.all),
            removing: Vec::new(),
            shown: stamp,
            ended: None,
        };
        // A broker can still list the replicas of a reassignment that has just been canceled.
        let is_known = self.reassignment.as_ref().is_some_and(|known| {
            known.adding == new.adding
                && known.ended.is_none_or(|end| elapsed(end.time, stamp.time).is_none_or(|age| age < RECENT))
        });
        if !new.adding.is_empty() && !is_known {
            let ended = new.is_ended_by(before, seen, stamp).then_some(stamp);
            self.set_reassignment(Reassignment { ended, ..new }, account);
        }
    }

    /// Returns whether one was under way.
    fn end_reassignment(&mut self, stamp: Stamp) -> bool {
        let Some(known) = self.reassignment.as_mut().filter(|known| known.ended.is_none()) else {
            return false;
        };
        known.ended = Some(stamp);
        true
    }

    fn set_reassignment(&mut self, new: Reassignment, account: &mut Account) -> bool {
        let memory = |known: &Option<Box<Reassignment>>| {
            let nodes = known.as_ref().map(|known| known.adding.len() + known.removing.len());
            nodes.map_or(0, |nodes| 2 * size_of::<Reassignment>() + nodes * size_of::<i32>())
        };
        replace(account, &mut self.reassignment, Some(Box::new(new)), memory)
    }
}

impl Cluster {
    /// Ends the reassignments that ListPartitionReassignments asks about, and that its response leaves out.
    pub(super) fn end_unlisted_reassignments(&mut self, exchange: &Exchange) {
        let partitions = |is_asked_about: bool| {
            exchange
                .statements
                .iter()
                .filter(move |row| row.is_asked_about == is_asked_about)
                .map(|row| row.partition)
        };
        let listed: HashSet<PartitionKey> = partitions(false).collect();
        let mut asked: Vec<PartitionKey> = partitions(true).collect();
        if exchange.asks_for_all_reassignments {
            let moving =
                self.histories().filter(|(_, history)| history.leaders.ongoing_reassignment().is_some());
            asked.extend(
                moving.map(|(key, _)| key).filter(|key| self.cluster_of_topic(key.topic) == exchange.cluster),
            );
        }
        for partition in asked.into_iter().filter(|partition| !listed.contains(partition)) {
            let Some(state) = self.topics.partitions.get_mut(&partition) else { continue };
            let leaders = &mut state.history.leaders;
            if leaders.ongoing_reassignment().is_some_and(|known| known.shown.is_before(exchange.request)) {
                leaders.end_reassignment(exchange.last());
                self.changes.push((partition, Change::Reassignment));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_reassignment_starts_from_all_current_replicas() {
        let first = Reassignment::towards(&[2, 3], &[1, 2], None, Stamp::default());
        assert_eq!((&first.adding[..], &first.removing[..]), (&[3][..], &[1][..]));
        // The listing can be older than the first one.
        for listed in [&[2, 3, 1][..], &[1, 2]] {
            let second = |target: &[i32]| {
                let new = Reassignment::towards(target, listed, Some(&first), Stamp::default());
                let mut removing = new.removing;
                removing.sort_unstable();
                (new.adding, removing)
            };
            assert_eq!(second(&[2, 4]), (vec![4], vec![1, 3]));
            assert_eq!(second(&[2, 3, 4]), (vec![4], vec![1]));
            assert_eq!(second(&[1, 2]), (vec![], vec![3]));
            assert_eq!(second(&[2, 3]), (vec![3], vec![1]));
        }
    }
}
