//! Groups over time: their members and rebalances.

use std::cmp::Reverse;

use crate::analysis::cluster::{Cluster, GroupKey};
use crate::analysis::events::{self, Details, MemberAction, error_text};
use crate::analysis::names::short;
use crate::analysis::rebalances::{self, Rebalances};
use crate::capture::{Duration, Period};
use crate::support::budget::{Account, Budget, Table};

/// The maximum number of members of a group that are drawn. Further ones are counted.
const MAX_MEMBERS: usize = 100;
/// The maximum number of rebalances of a group that are drawn. Further ones are counted.
const MAX_REBALANCES: usize = 500;
/// The maximum number of requests that are drawn as the beginning of a rebalance.
const MAX_EXCHANGES: usize = 50;

/// A group.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Group {
    /// Its id.
    pub name: String,
    /// The members in the order of their first message, one for each connection to the coordinator.
    pub members: Vec<Member>,
    /// The number of further members.
    pub more_members: u64,
    /// The rebalances.
    pub rebalances: Vec<Rebalance>,
    /// The number of further rebalances.
    pub more_rebalances: u64,
    /// The longest rebalance, which has its requests.
    longest: Option<usize>,
    found: Rebalances,

    /// The memory that is charged for its lists.
    memory: usize,
    /// The requests since the last rebalance began. The last ones can belong to the next one.
    recent: Vec<Exchange>,
}

/// A member of a group, or another client that changes the group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Member {
    /// The client id, or an empty text.
    pub client_id: String,
    /// The connection to the coordinator.
    pub connection: u64,
    /// The times of its first and its last message about the group.
    pub times: Period,
    /// Whether it has left.
    pub has_left: bool,
    /// Whether it has only removed members, or committed offsets without being one.
    pub is_outsider: bool,
}

/// A rebalance, from the first request that belongs to it until the last member has its assignment.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Rebalance {
    /// The times of the first request and of the last response.
    pub times: Period,
    /// The generation or epoch that began.
    pub generation: i64,
    /// Its first requests, if it is the longest rebalance of the group.
    pub exchanges: Vec<Exchange>,
}

/// A request and its response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Exchange {
    /// The index of the member.
    pub member: usize,
    /// The API key.
    pub api: i16,
    /// The message numbers of the request and of the response.
    pub messages: [u64; 2],
    /// The times of the last byte of the request and of the response.
    pub times: Period,
    /// The name or number of the error code, if the response has one.
    pub error: Option<String>,
}

impl Rebalance {
    /// The time from its first request to its last response.
    pub fn duration(&self) -> Duration {
        self.times.duration()
    }
}

/// Collects groups.
pub(super) struct Groups {
    groups: Table<GroupKey, Group>,
    /// The group of each open connection whose member is not drawn.
    pub further: Table<u64, GroupKey>,
    account: Account,
}

impl Groups {
    pub fn new(budget: &Budget) -> Groups {
        Groups {
            groups: Table::new(super::account(budget)),
            further: Table::new(super::account(budget)),
            account: super::account(budget),
        }
    }

    pub fn add(&mut self, exchange: &events::Exchange, cluster: &Cluster) {
        let (facts, is_member) = match &exchange.details {
            Details::Membership(facts) => (Some(facts), !facts.is_removal),
            Details::Commit(offsets) if offsets.producer.is_none() => {
                // A truncated request can lack the member id.
                (None, !offsets.member_id.is_empty() || !exchange.request.is_whole)
            }
            _ => return,
        };
        let Some((times, key)) = exchange.times().zip(exchange.group()) else { return };
        let Some(group) = self.groups.get_or_default(&key) else { return };
        // The lists are charged after they have grown, and stop growing if that fails.
        let memory = 3
            * (size_of_val(&*group.members) + size_of_val(&*group.rebalances) + size_of_val(&*group.recent));
        if memory > group.memory && !self.account.take(memory - group.memory) {
            return;
        }
        group.memory = group.memory.max(memory);
        let member = group.member(exchange, times, cluster);
        if let Some(member) = member {
            group.members[member].is_outsider &= !is_member;
        } else if is_member && self.further.get(&exchange.connection) != Some(&key) {
            group.more_members += u64::from(self.further.insert(exchange.connection, key));
        }
        let Some(facts) = facts else { return };
        let begins = group.found.add(exchange, facts);
        group.update(begins);
        let Some(member) = member else { return };
        group.members[member].has_left = is_member && facts.action == MemberAction::Leaves;
        let error = exchange.status().code().map(error_text);
        if begins || facts.action != MemberAction::Heartbeat || error.is_some() || facts.assigned().is_some()
        {
            let messages = [exchange.request.number, exchange.last().number];
            group.remember(Exchange { member, api: exchange.api, messages, times, error });
        }
    }

    /// Returns the groups, those with the most rebalances and members first.
    pub fn finish(mut self, cluster: &Cluster) -> Vec<Group> {
        let mut groups = self.groups.take();
        groups.sort_by_key(|(key, group)| {
            (Reverse((group.rebalances.len(), group.members.len())), cluster.group_name(*key))
        });
        let groups = groups.into_iter().map(|(key, mut group)| {
            group.keep_longest();
            Group { name: short(cluster.group_name(key)), ..group }
        });
        groups.collect()
    }
}

impl Group {
    /// The place of the member that has the connection of an exchange, if it is drawn.
    fn member(&mut self, exchange: &events::Exchange, times: Period, cluster: &Cluster) -> Option<usize> {
        let connection = exchange.connection;
        if let Some(place) = self.members.iter().position(|member| member.connection == connection) {
            self.members[place].times.end = self.members[place].times.end.max(times.end);
            return Some(place);
        }
        if self.members.len() >= MAX_MEMBERS {
            return None;
        }
        let client_id = cluster.client(exchange.client).id.as_deref().map(short).unwrap_or_default();
        self.members.push(Member { client_id, connection, times, has_left: false, is_outsider: true });
        Some(self.members.len() - 1)
    }

    /// Updates the last rebalance, or adds one that has just begun.
    fn update(&mut self, begins: bool) {
        let Some(rebalances::Rebalance { times, generation }) = self.found.last else { return };
        if begins {
            self.keep_longest();
            self.recent.retain(|exchange| exchange.times.start >= times.start);
            if self.rebalances.len() < MAX_REBALANCES {
                self.rebalances.push(Rebalance { times, generation, exchanges: Vec::new() });
            } else {
                self.more_rebalances += 1;
            }
        } else if let Some(last) = self.rebalances.last_mut().filter(|_| self.more_rebalances == 0) {
            last.times = times;
        }
    }

    /// Adds a request that can belong to the last rebalance or to the next one.
    fn remember(&mut self, exchange: Exchange) {
        if self.recent.len() >= 2 * MAX_EXCHANGES {
            self.recent.remove(MAX_EXCHANGES);
        }
        self.recent.push(exchange);
    }

    /// Keeps the requests of the last rebalance if it is the longest one.
    fn keep_longest(&mut self) {
        if self.more_rebalances > 0 {
            return;
        }
        let Some((last, before)) = self.rebalances.split_last_mut() else { return };
        let longest = self.longest.and_then(|longest| before.get_mut(longest));
        if longest.as_ref().is_some_and(|longest| last.duration() <= longest.duration()) {
            return;
        }
        if let Some(longest) = longest {
            longest.exchanges = Vec::new();
        }
        let is_part =
            |one: &&Exchange| last.times.start <= one.times.start && one.times.end <= last.times.end;
        last.exchanges = self.recent.iter().filter(is_part).take(MAX_EXCHANGES).cloned().collect();
        self.longest = Some(before.len());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::events::Event;
    use crate::analysis::ledger::Ledger;
    use crate::analysis::pipeline::{EventReceiver, EventSink, Patience};
    use crate::analysis::testing::{CATALOGUE, Conversation};
    use crate::protocol::layout::value::Value;

    type Drawn = EventSink<'static, Groups>;

    impl Drawn {
        fn of_groups() -> Drawn {
            let budget = Budget::default();
            EventSink::new(&CATALOGUE, &Default::default(), Patience::None, &budget, Groups::new(&budget))
        }

        fn groups(self) -> Vec<Group> {
            self.receiver.finish(self.events.cluster())
        }
    }

    impl EventReceiver for Groups {
        fn event(&mut self, event: &Event<'_>, cluster: &Cluster, _: &Ledger) {
            if let Event::Completed(exchange, _) = event {
                self.add(exchange, cluster);
            }
        }
    }

    fn send(
        talk: &mut Conversation<Drawn>,
        port: u16,
        api: (&str, i16),
        latency: i64,
        response: &[(&str, Value)],
    ) {
        talk.exchange(port, api, latency, &[("GroupId", Value::from("billing"))], response);
    }

    #[test]
    fn rebalances_end_when_members_have_their_assignments() {
        let mut talk = Conversation::new(Drawn::of_groups());
        let generation = |number| [("GenerationId", Value::Int(number))];
        for (number, latency) in [(1, 100), (2, 300), (3, 200)] {
            // All join before the first of them gets its assignment.
            let group = [("GroupId", Value::from("billing"))];
            let requests = [50000, 50001].map(|port| (port, talk.request(port, "JoinGroup", 5, &group)));
            talk.wait(latency);
            for (port, id) in requests {
                talk.response(port, "JoinGroup", 5, &generation(number), id);
            }
            for port in [50000, 50001] {
                send(&mut talk, port, ("SyncGroup", 3), 10, &[]);
            }
            talk.wait(1000);
            send(&mut talk, 50000, ("Heartbeat", 3), 1, &[]);
        }
        send(&mut talk, 50001, ("LeaveGroup", 3), 1, &[]);
        let [group] = &talk.finish().groups()[..] else { panic!("one group") };
        assert_eq!(group.name, "billing");
        let milliseconds = |rebalance: &Rebalance| rebalance.duration().as_millis();
        let found: Vec<_> = group.rebalances.iter().map(|one| (one.generation, milliseconds(one))).collect();
        assert_eq!(found, [(1, 120), (2, 320), (3, 220)]);
        // Only the longest one has its requests.
        let exchanges: Vec<usize> = group.rebalances.iter().map(|one| one.exchanges.len()).collect();
        assert_eq!(exchanges, [0, 4, 0]);
        let members: Vec<_> = group.members.iter().map(|one| (one.connection, one.has_left)).collect();
        assert_eq!(members, [(1, false), (2, true)]);
    }

    #[test]
    fn a_rebalance_does_not_begin_when_the_last_member_leaves() {
        let mut talk = Conversation::new(Drawn::of_groups());
        for number in [1, 2] {
            let port = 50000 + number as u16;
            send(&mut talk, port, ("JoinGroup", 5), 10, &[("GenerationId", Value::Int(number))]);
            send(&mut talk, port, ("SyncGroup", 3), 10, &[]);
            send(&mut talk, port, ("LeaveGroup", 3), 1, &[]);
            talk.wait(60_000);
        }
        let groups = talk.finish().groups();
        let found = groups[0].rebalances.iter().map(|one| (one.generation, one.duration().as_millis()));
        assert_eq!(found.collect::<Vec<_>>(), [(1, 20), (2, 20)]);
    }
}
