//! When the rebalances of a group begin and end.

use super::Protocol;
use super::events::{Exchange, MemberAction, Membership, Status};
use crate::capture::{Period, Time};
use crate::protocol::error_codes::{MEMBER_ID_REQUIRED, REBALANCE_IN_PROGRESS};

/// The rebalances of a group.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Rebalances {
    /// The number of rebalances.
    pub count: u64,
    /// The duration of all together, in nanoseconds.
    pub total: i64,
    /// The duration of the longest one, in nanoseconds.
    pub longest: i64,
    /// The first and the last generation.
    pub generations: Option<[i64; 2]>,
    pub(super) last: Option<Rebalance>,
    /// When the last generation began.
    began: Option<Time>,
    /// The number of members that returned without a rebalance, and have no assignment yet.
    returned: u64,
    /// The first sign of the next rebalance.
    next: Option<Time>,
    /// When a member left. If it was the only one, this is not a rebalance.
    left: Option<Time>,
}

/// A rebalance.
///
/// It begins with the first request to join or leave, or the first response by which a member learns of it. It
/// ends when the last member has its assignment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Rebalance {
    /// The times of its first request and of its last response.
    pub times: Period,
    /// Its generation, or its epoch since KIP-848.
    pub generation: i64,
}

impl Rebalances {
    /// Adds a response to a member. Returns whether a new generation has begun.
    pub(super) fn add(&mut self, exchange: &Exchange, member: &Membership) -> bool {
        let Some(times) = exchange.times() else { return false };
        let (count, generation) = (self.count, member.generation.unwrap_or(0).into());
        match (exchange.status(), member.action) {
            (Status::Refused(MEMBER_ID_REQUIRED), _) => self.expect(times.start),
            (Status::Refused(REBALANCE_IN_PROGRESS), _) => self.call(times.start),
            (Status::Refused(_) | Status::Unknown, _) => {}
            // Static members leave with -2, and return without a rebalance.
            _ if generation == -2 => {}
            _ if member.protocol != Protocol::Classic => self.moved(generation, Moved::of(member), times),
            (_, MemberAction::Joins) => self.joined(generation, times),
            (_, MemberAction::Syncs) => self.assigned(times),
            // The group is stable. Brokers before 2.7 also ask members to join again if they send a heartbeat
            // between JoinGroup and SyncGroup (KAFKA-10134).
            (_, MemberAction::Heartbeat) => self.next = None,
            (_, MemberAction::Leaves) => self.leave(times.start),
        }
        self.count > count
    }

    /// A member has joined a generation of the classic protocol.
    fn joined(&mut self, generation: i64, times: Period) {
        if self.generations.is_none_or(|[_, last]| generation > last) {
            self.begin(generation, times);
        } else if Some(times.start) <= self.began {
            self.extend(times);
        } else {
            // A static member, or one that did not get the first response.
            self.returned += 1;
        }
    }

    /// A member has its assignment in the classic protocol.
    fn assigned(&mut self, times: Period) {
        match self.returned.checked_sub(1) {
            Some(returned) => self.returned = returned,
            None => self.extend(Period::at(times.end)),
        }
    }

    /// A member has an epoch, and possibly other partitions than before.
    fn moved(&mut self, epoch: i64, moved: Moved, times: Period) {
        let known = self.generations.map(|[_, last]| last);
        match moved {
            Moved::Left => self.leave(times.start),
            Moved::Joined | Moved::Waits if epoch > known.unwrap_or(0) => self.begin(epoch, times),
            Moved::Joined => {}
            // The epoch of the group changes later.
            Moved::Waits => self.expect(times.start),
            _ if known.is_some_and(|known| epoch > known) || known.is_none() && self.next.is_some() => {
                self.call(times.start);
                self.begin(epoch, times);
            }
            // Members keep their epoch until they have given up partitions.
            Moved::Revoked if known == Some(epoch) => self.call(times.start),
            Moved::Revoked | Moved::Assigned => self.extend(Period::at(times.end)),
            Moved::Nothing => self.generations = self.generations.or(Some([epoch; 2])),
        }
    }

    /// A member leaves. Others can learn of it before it gets its response.
    fn leave(&mut self, time: Time) {
        if Some(time) <= self.began {
            self.extend(Period::at(time));
        } else {
            self.left = self.left.or(Some(time));
        }
    }

    /// A member joins, so another generation follows.
    fn expect(&mut self, time: Time) {
        self.next = Some(self.next.map_or(time, |next| next.min(time)));
    }

    /// A member learns of a rebalance. If another one has left, this is why.
    fn call(&mut self, time: Time) {
        let left = self.left.take().unwrap_or(time);
        self.expect(left.min(time));
    }

    fn begin(&mut self, generation: i64, Period { start, end }: Period) {
        self.expect(start);
        let [first, _] = self.generations.unwrap_or([generation; 2]);
        self.generations = Some([first, generation]);
        self.count += 1;
        self.last = self.next.take().map(|start| Rebalance { times: Period::at(start), generation });
        (self.began, self.left, self.returned) = (Some(end), None, 0);
        self.extend(Period { start, end });
    }

    /// Adds a request and its response to the last rebalance.
    fn extend(&mut self, times: Period) {
        let Some(last) = &mut self.last else { return };
        let before = last.times.duration().as_nanos();
        last.times = last.times.hull(times);
        self.total = self.total.saturating_add(last.times.duration().as_nanos() - before);
        self.longest = self.longest.max(last.times.duration().as_nanos());
    }

    pub(super) fn merge(&mut self, other: &Rebalances) {
        self.count += other.count;
        self.total = self.total.saturating_add(other.total);
        self.longest = self.longest.max(other.longest);
    }
}

/// What happened to a member that gets its partitions from the broker.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Moved {
    /// It joined, and has its partitions.
    Joined,
    /// It joined, and has no partitions yet.
    Waits,
    /// It has to give up partitions.
    Revoked,
    /// It has other partitions.
    Assigned,
    /// It has the same partitions as before, or those before are not known.
    Nothing,
    Left,
}

impl Moved {
    fn of(member: &Membership) -> Moved {
        // A member that waits for partitions can join again and again.
        let joins = member.is_new && member.assigned_before != Some(0);
        match (member.assigned_before, member.assigned()) {
            _ if member.action == MemberAction::Leaves => Moved::Left,
            (_, now) if joins && (member.member.instance_id.is_some() || now > Some(0)) => Moved::Joined,
            _ if joins => Moved::Waits,
            (Some(before), Some(now)) if now < before && member.generation == member.sent_generation => {
                Moved::Revoked
            }
            (Some(before), Some(now)) if now != before => Moved::Assigned,
            _ => Moved::Nothing,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(times: [i64; 2]) -> Period {
        let [start, end] = times.map(Time);
        Period { start, end }
    }

    /// The number, the total duration and the longest one.
    fn found(group: &Rebalances) -> (u64, i64, i64) {
        (group.count, group.total, group.longest)
    }

    #[test]
    fn rebalances_last_until_the_last_assignment() {
        let mut group = Rebalances::default();
        // It begins before the capture.
        group.assigned(at([0, 1]));
        assert_eq!(found(&group), (0, 0, 0));
        group.call(Time(10));
        group.joined(4, at([12, 15]));
        group.joined(4, at([11, 15]));
        group.assigned(at([15, 18]));
        group.assigned(at([16, 20]));
        assert_eq!(found(&group), (1, 10, 10));
        // A static member returns.
        group.joined(4, at([30, 31]));
        group.assigned(at([32, 33]));
        assert_eq!(found(&group), (1, 10, 10));
        group.joined(5, at([50, 53]));
        group.assigned(at([53, 54]));
        assert_eq!(found(&group), (2, 14, 10));
        // The capture ends before the assignment.
        group.call(Time(60));
        group.joined(6, at([62, 63]));
        assert_eq!(found(&group), (3, 17, 10));
        assert_eq!(group.generations, Some([4, 6]));
    }

    #[test]
    fn members_that_leave_cause_a_rebalance_of_the_others() {
        let mut group = Rebalances::default();
        group.joined(1, at([0, 3]));
        group.leave(Time(10));
        group.call(Time(12));
        group.joined(2, at([13, 14]));
        group.assigned(at([14, 15]));
        assert_eq!(found(&group), (2, 8, 5));
        // Nothing happens between the last member and the next one.
        group.leave(Time(20));
        group.joined(3, at([50, 51]));
        assert_eq!(found(&group), (3, 9, 5));
    }

    #[test]
    fn epochs_begin_when_members_join_leave_or_give_up_partitions() {
        let mut group = Rebalances::default();
        // The capture begins later than the epoch.
        group.moved(4, Moved::Nothing, at([0, 1]));
        assert_eq!((found(&group), group.generations), ((0, 0, 0), Some([4, 4])));
        // A member joins. Others give up partitions first, and the epoch follows.
        group.moved(4, Moved::Waits, at([10, 11]));
        group.moved(4, Moved::Revoked, at([12, 13]));
        group.moved(5, Moved::Nothing, at([14, 15]));
        group.moved(5, Moved::Assigned, at([19, 20]));
        group.moved(4, Moved::Revoked, at([21, 22]));
        group.moved(5, Moved::Nothing, at([23, 24]));
        assert_eq!(found(&group), (1, 12, 12));
        // A static member returns.
        group.moved(5, Moved::Joined, at([30, 31]));
        assert_eq!(found(&group), (1, 12, 12));
        // The first sign can be that partitions are taken.
        group.moved(5, Moved::Revoked, at([50, 51]));
        group.moved(6, Moved::Nothing, at([52, 53]));
        assert_eq!(found(&group), (2, 15, 12));
        group.moved(-1, Moved::Left, at([60, 61]));
        group.moved(7, Moved::Assigned, at([64, 65]));
        assert_eq!(found(&group), (3, 20, 12));
        // Another one learns of it before the response.
        group.moved(8, Moved::Assigned, at([67, 69]));
        group.moved(-1, Moved::Left, at([66, 70]));
        assert_eq!(found(&group), (4, 23, 12));
        // The last member leaves.
        group.moved(-1, Moved::Left, at([70, 71]));
        group.moved(9, Moved::Joined, at([90, 91]));
        assert_eq!((found(&group), group.generations), ((5, 24, 12), Some([4, 9])));
    }
}
