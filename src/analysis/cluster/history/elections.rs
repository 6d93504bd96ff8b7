//! Whether a new leader was elected cleanly.
//!
//! A clean election takes a member of the ISR or, since KIP-966, an eligible leader replica: one that left
//! the ISR when that became too small to commit records. Kafka 4.4 has those by default, but only
//! DescribeTopicPartitions lists them. So a leader from outside of the ISR proves nothing until something
//! shows that it was not eligible.
//!
//! An election counts as unclean if the controller says so,
//! if an administrator asked for an unclean election and the winner is not known to have been in sync or
//! eligible, if DescribeTopicPartitions showed an empty ISR and the winner as not eligible, or if all of the
//! following hold:
//!
//! - The new leader was not in the last known ISR, and the capture misses no leader epoch since then.
//! - It had no chance to join the ISR. Either the partition had no leader in between, or that ISR was seen less
//!   than 3 s earlier and the new leader is now the only member.
//! - It was not eligible: DescribeTopicPartitions did not list it as eligible, it missed a write with `acks=all`,
//!   or the cluster has eligible replicas turned off. ApiVersions or the ISR of a partition without a leader
//!   shows the latter.
//!
//! Metadata with LISTENER_NOT_FOUND is not a time without a leader: the leader only lacks that client's listener.

use super::leaders::{LeaderPeriod, RECENT};
use crate::analysis::events::{Election, Replicas, Stamp};
use crate::capture::{Time, elapsed};

/// An election. Its winner can be the old leader, if the partition had none in between.
#[derive(Clone, Copy)]
pub struct LeaderChange<'h> {
    /// The last period with the old leader, and the first with the new one.
    pub old: &'h LeaderPeriod,
    pub new: &'h LeaderPeriod,
    /// The last period before the new one that lists an ISR with members.
    pub listing: Option<&'h LeaderPeriod>,
    /// Whether the partition had no leader in between.
    pub was_offline: bool,
    /// Whether there can have been a leader between the listing and the new period that the capture does not
    /// show.
    pub may_lack_leader: bool,
}

/// What the capture shows about an election.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The new leader was in the ISR or eligible, or can have caught up unseen.
    Unsuspected,
    /// It was outside of the ISR, and can have been eligible.
    Undecided,
    Unclean,
}

/// What is known about the eligible leader replicas of a partition.
#[derive(Default)]
pub(super) struct Eligibility {
    /// Whether the cluster is known not to elect any.
    pub is_off: bool,
    /// Bit N is set if the replica at index N of the last listing is known to be eligible, or known not to
    /// be.
    eligible: u32,
    ineligible: u32,
    /// The time of the last write with acks=all since that listing.
    pub commit: Option<Time>,
}

impl<'h> LeaderChange<'h> {
    /// The change with which the last of some periods begins, if any.
    pub(super) fn at_end_of(periods: &'h [LeaderPeriod]) -> Option<LeaderChange<'h>> {
        let (new, earlier) = periods.split_last()?;
        let old = earlier.iter().rfind(|period| period.replicas.leader.is_some())?;
        let was_offline = earlier.last()?.replicas.leader.is_none();
        // A change of the lists can raise the epoch without an election.
        let begins_recovery = new.is_recovering && !old.is_recovering;
        let is_election = new.replicas.leader != old.replicas.leader || was_offline || begins_recovery;
        if new.replicas.leader.is_none() || !is_election {
            return None;
        }
        let place =
            earlier.iter().rposition(|period| period.is_listed && !period.replicas.in_sync.is_empty());
        let mut steps = periods[place.unwrap_or(0)..].windows(2);
        Some(LeaderChange {
            old,
            new,
            listing: place.map(|place| &earlier[place]),
            was_offline,
            may_lack_leader: steps.any(|pair| may_lack_epoch(&pair[0], &pair[1].replicas, pair[1].first)),
        })
    }

    /// Whether the old leader has won.
    pub fn is_return(&self) -> bool {
        self.new.replicas.leader == self.old.replicas.leader
    }

    /// Whether the last known ISR lacked the new leader. It can have joined since.
    pub fn was_out_of_sync(&self) -> bool {
        let leader = self.new.replicas.leader;
        self.listing.zip(leader).is_some_and(|(listing, leader)| !listing.replicas.in_sync.contains(&leader))
    }

    /// Whether the new leader is known to have been neither in the ISR nor eligible.
    pub fn is_unclean(&self) -> bool {
        self.verdict() == Verdict::Unclean
    }

    pub fn verdict(&self) -> Verdict {
        // An administrator can allow an unclean election where a clean one is possible.
        let had_clean_candidate =
            self.listing.is_some() && !self.was_out_of_sync() || self.new.was_eligible == Some(true);
        let was_forced = self.new.election == Some(Election::Unclean) && !had_clean_candidate;
        if self.new.is_recovering || self.new.was_no_candidate || was_forced {
            return Verdict::Unclean;
        }
        if !self.was_out_of_sync() || self.can_have_joined() {
            return Verdict::Unsuspected;
        }
        match self.new.was_eligible {
            Some(true) => Verdict::Unsuspected,
            Some(false) => Verdict::Unclean,
            None => Verdict::Undecided,
        }
    }

    /// Whether the new leader can have joined the ISR after the last listing.
    fn can_have_joined(&self) -> bool {
        if self.may_lack_leader {
            return true;
        }
        // A member of the ISR would have taken over at once, and without a leader no replica can catch up.
        if self.was_offline {
            return false;
        }
        let had_time = self.listing.is_none_or(|listing| {
            elapsed(listing.last.time, self.new.first.time).is_some_and(|age| age >= RECENT)
        });
        // A reassignment ends in the moment in which the new replica joins the ISR, and removes the old
        // leader.
        let is_reassigned = self.old.replicas.leader.is_some_and(|old| !self.new.replicas.all.contains(&old));
        // An unclean election leaves its winner alone in the ISR.
        let is_alone = self.new.is_listed && self.new.replicas.in_sync.len() == 1;
        had_time || is_reassigned || !is_alone
    }
}

impl Eligibility {
    /// Whether a node outside of the ISR is eligible. `listed` are the replicas in the last listing.
    pub fn of(&self, node: i32, listed: &Replicas) -> Option<bool> {
        let bit = mask(listed, |own| own == node);
        if self.eligible & bit != 0 {
            Some(true)
        } else if self.is_off || self.ineligible & bit != 0 {
            Some(false)
        } else {
            None
        }
    }

    /// Whether a listing without a leader rules out a clean election of a node: its ISR is empty, and the node is
    /// not eligible. That is the fate of the last leader after a crash, since it can have lost records.
    pub fn rules_out(&self, node: i32, listed: &Replicas) -> bool {
        let is_ineligible = self.ineligible & mask(listed, |own| own == node) != 0;
        is_ineligible && listed.leader.is_none() && listed.in_sync.is_empty()
    }

    /// Adds the list of DescribeTopicPartitions.
    pub fn list(&mut self, listed: &Replicas, eligible: &[i32]) {
        self.eligible = mask(listed, |node| eligible.contains(&node));
        self.ineligible = mask(listed, |node| !eligible.contains(&node) && !listed.in_sync.contains(&node));
    }

    /// Carries what is known from one listing to the next.
    pub fn advance(&mut self, before: &LeaderPeriod, seen: &Replicas, stamp: Stamp) {
        let commit = self.commit.take();
        let old = &before.replicas;
        let has_new_leader = seen.leader.is_some() && seen.leader != old.leader;
        if has_new_leader || old.all != seen.all || may_lack_epoch(before, seen, stamp) {
            self.eligible = 0;
            self.ineligible = 0;
            return;
        }
        let outside = mask(seen, |node| !old.in_sync.contains(&node) && !seen.in_sync.contains(&node));
        self.eligible &= outside;
        self.ineligible &= outside;
        // A replica that has missed a commit is not eligible. But it can have joined the ISR for that and
        // left it again, unless there was no time or it was down.
        if let Some(commit) = commit {
            let is_recent =
                seen.leader.is_some() && elapsed(commit, stamp.time).is_none_or(|age| age < RECENT);
            let was_down = mask(seen, |node| old.offline.contains(&node) && seen.offline.contains(&node));
            self.eligible = 0;
            self.ineligible |= if is_recent { outside } else { outside & was_down };
        }
    }
}

/// Whether a whole leader epoch can lie between a period and what a later message says.
pub(super) fn may_lack_epoch(before: &LeaderPeriod, seen: &Replicas, stamp: Stamp) -> bool {
    match before.replicas.leader_epoch.zip(seen.leader_epoch) {
        Some((old, new)) => !(0..=1).contains(&(i64::from(new) - i64::from(old))),
        // Older versions of Metadata have no epoch.
        None => elapsed(before.last.time, stamp.time).is_some_and(|age| age >= RECENT),
    }
}

/// A number with bit N set if the replica at index N meets a condition. Nothing is known about those beyond
/// its bits.
fn mask(replicas: &Replicas, condition: impl Fn(i32) -> bool) -> u32 {
    replicas.all.iter().zip(0..u32::BITS).map(|(node, index)| u32::from(condition(*node)) << index).sum()
}
