//! Pairs the messages of two conversations: first their clients, then their connections, and then their exchanges.
//!
//! Exchanges are paired in rounds, from the strongest [`Likeness`] to the weakest. The pairs of earlier rounds are anchors,
//! so a retry or a missing message shifts nothing. A response follows its request.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::hash::{BuildHasher, Hash};

use foldhash::quality::FixedState;

use super::align::{Aligned, common, contained, interleaved, longest_ascending, pairs};
use super::turn::Turn;
use crate::protocol::api_keys::{
    BROKER_HEARTBEAT, CONSUMER_GROUP_HEARTBEAT, GET_TELEMETRY_SUBSCRIPTIONS, HEARTBEAT, JOIN_GROUP,
    LEAVE_GROUP, METADATA, OFFSET_COMMIT, PUSH_TELEMETRY, SHARE_GROUP_HEARTBEAT, STREAMS_GROUP_HEARTBEAT,
    SYNC_GROUP,
};
use crate::protocol::schema::Direction;

/// The requests that timers send, so that their place among the others is chance.
const ON_TIMERS: [i16; 8] = [
    METADATA,
    HEARTBEAT,
    BROKER_HEARTBEAT,
    CONSUMER_GROUP_HEARTBEAT,
    SHARE_GROUP_HEARTBEAT,
    STREAMS_GROUP_HEARTBEAT,
    GET_TELEMETRY_SUBSCRIPTIONS,
    PUSH_TELEMETRY,
];
/// The requests against which a commit keeps its order. A timer may send it, so its place among all others is chance.
const AROUND_COMMITS: [i16; 4] = [OFFSET_COMMIT, JOIN_GROUP, SYNC_GROUP, LEAVE_GROUP];
/// The number of clients or connections with which one of the other side is compared, and the number of their exchanges
/// that count. These limits keep the time linear.
const CANDIDATES: usize = 64;
const SAMPLED: usize = 256;

/// The messages of two conversations with their partners, by their positions.
pub struct Partners {
    /// All messages in the order of the first conversation.
    pub aligned: Vec<Aligned>,
    /// The requests that have another place on their connection.
    pub moves: Vec<Move>,
}

/// Two requests of a connection that the second conversation has in the opposite order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Move {
    /// The one that comes first in the first conversation, with its position in both.
    pub earlier: (usize, usize),
    /// The other one.
    pub later: (usize, usize),
}

/// Pairs the messages of two conversations.
pub fn pair_conversations(a: &[Turn], b: &[Turn]) -> Partners {
    // Whatever is missing, a request or only its response, nothing else then differs.
    let [a_messages, b_messages] = [a, b].map(|turns| Vec::from_iter(turns.iter().map(identity)));
    if let Some(all) = contained(&a_messages, &b_messages) {
        return Partners { aligned: interleaved(a.len(), b.len(), &all), moves: Vec::new() };
    }
    // Without any requests on one side, responses must find their partners themselves.
    let has_requests = |turns: &[Turn]| turns.iter().any(|turn| turn.direction == Direction::Request);
    let follows_requests = has_requests(a) && has_requests(b);
    let mut pairer = Pairer([a, b].map(|turns| Conversation::new(turns, follows_requests)));
    let everything = pairer.0.each_ref().map(|side| side.leaders.clone());
    let (clients, strangers) = pairer.groups(&everything, |turn| turn.client, true);
    clients.iter().for_each(|client| pairer.pair_client(client));
    // One side can do with one client what the other does with two.
    let [a_strangers, b_strangers] = strangers;
    let [a_all, b_all] = everything;
    pairer.pair_client(&[a_strangers, b_all]);
    pairer.pair_client(&[a_all, b_strangers]);
    pairer.finish()
}

/// Some exchanges of each side, in order, by the positions of their first messages.
type Pool = [Vec<usize>; 2];

/// The requests of a connection whose order among each other counts.
#[derive(Clone, Copy)]
enum Sequence {
    Main,
    Commits,
}

impl Sequence {
    const ALL: [Sequence; 2] = [Sequence::Main, Sequence::Commits];

    fn has(self, turn: &Turn) -> bool {
        let Some(api) = turn.api else { return false };
        turn.direction == Direction::Request
            && match self {
                Sequence::Main => api != OFFSET_COMMIT && !ON_TIMERS.contains(&api),
                Sequence::Commits => AROUND_COMMITS.contains(&api),
            }
    }
}

/// What two exchanges of one API have in common.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Likeness {
    /// The content of both request and response.
    Whole,
    Content,
    Records,
    VersionAndSubject,
    Version,
    Subject,
    Api,
}

const ROUNDS: [Likeness; 7] = [
    Likeness::Whole,
    Likeness::Content,
    Likeness::Records,
    Likeness::VersionAndSubject,
    Likeness::Version,
    Likeness::Subject,
    Likeness::Api,
];

struct Conversation<'t> {
    turns: &'t [Turn],
    /// The first message of each exchange: a request, or a response that lacks one.
    leaders: Vec<usize>,
    responses: Vec<Option<usize>>,
    partners: Vec<Option<usize>>,
}

impl<'t> Conversation<'t> {
    fn new(turns: &'t [Turn], follows_requests: bool) -> Conversation<'t> {
        let (mut leaders, mut responses) = (Vec::new(), vec![None; turns.len()]);
        let mut open = HashMap::new();
        for (index, turn) in turns.iter().enumerate() {
            let id = (turn.connection, turn.api, turn.correlation_id);
            if turn.direction == Direction::Request {
                open.insert(id, index);
            } else if let Some(request) = open.remove(&id).filter(|_| follows_requests) {
                responses[request] = Some(index);
                continue;
            }
            leaders.push(index);
        }
        Conversation { turns, leaders, responses, partners: vec![None; turns.len()] }
    }

    /// What an exchange must share with its partner, or `None` if it cannot have one in this round. `with_outcome` keeps
    /// a failed attempt apart from its retry.
    fn key(&self, index: usize, likeness: Likeness, with_outcome: bool) -> Option<u64> {
        let turn = &self.turns[index];
        let response = self.responses[index].map(|response| &self.turns[response]);
        let shared = match likeness {
            Likeness::Whole => {
                digest((turn.version, turn.content, response.map(|response| response.content)))
            }
            Likeness::Content => digest((turn.version, turn.content)),
            Likeness::Records => turn.records?,
            Likeness::VersionAndSubject => digest((turn.version, turn.subject)),
            Likeness::Version => digest(turn.version),
            Likeness::Subject => turn.subject,
            Likeness::Api => 0,
        };
        let outcome = with_outcome.then(|| response.map(|response| response.has_error));
        Some(digest((kind(turn), shared, outcome)))
    }

    /// What a client or a connection does, from the vaguest to the most exact.
    fn traits(&self, group: &[usize]) -> HashSet<u64> {
        let of = |index: &usize| {
            [Likeness::Api, Likeness::Subject, Likeness::Records, Likeness::Whole]
                .map(|likeness| self.key(*index, likeness, false))
        };
        group.iter().take(SAMPLED).flat_map(of).flatten().collect()
    }

    fn is_in_sequence(&self, index: usize) -> bool {
        Sequence::ALL.iter().any(|sequence| sequence.has(&self.turns[index]))
    }
}

struct Pairer<'t>([Conversation<'t>; 2]);

impl Pairer<'_> {
    fn pair_client(&mut self, client: &Pool) {
        let (connections, _) = self.groups(client, |turn| turn.connection, false);
        let mut pools = Vec::new();
        for connection in &connections {
            pools.extend(self.by_api(&self.part(connection, |side, index| !side.is_in_sequence(index))));
            for sequence in Sequence::ALL {
                pools.push(self.part(connection, |side, index| sequence.has(&side.turns[index])));
            }
        }
        let apis = self.by_api(client);
        for likeness in ROUNDS {
            for with_outcome in [true, false] {
                for pool in pools.iter().chain(&apis) {
                    self.pair_in_order(pool, likeness, with_outcome);
                }
                for pool in &apis {
                    let is_on_timer = pool[0].first().is_some_and(|first| !self.0[0].is_in_sequence(*first));
                    if is_on_timer
                        || matches!(likeness, Likeness::Whole | Likeness::Content | Likeness::Records)
                    {
                        self.pair_anywhere(pool, likeness, with_outcome);
                    }
                }
            }
        }
    }

    fn part(&self, pool: &Pool, is_in_it: impl Fn(&Conversation<'_>, usize) -> bool) -> Pool {
        [0, 1]
            .map(|side| pool[side].iter().copied().filter(|index| is_in_it(&self.0[side], *index)).collect())
    }

    fn by_api(&self, pool: &Pool) -> Vec<Pool> {
        let mut apis: BTreeMap<_, Pool> = BTreeMap::new();
        for (side, indices) in pool.iter().enumerate() {
            for index in indices {
                apis.entry(kind(&self.0[side].turns[*index])).or_default()[side].push(*index);
            }
        }
        apis.into_values().collect()
    }

    fn has_candidates(&self, pool: &Pool) -> bool {
        (0..2).all(|side| pool[side].iter().any(|index| self.0[side].partners[*index].is_none()))
    }

    /// Pairs exchanges that lie between the same earlier pairs.
    fn pair_in_order(&mut self, pool: &Pool, likeness: Likeness, with_outcome: bool) {
        #[derive(PartialEq, Eq, Hash)]
        enum Key {
            Anchor(usize),
            Candidate(u64),
            Unfit(usize, usize),
        }
        if !self.has_candidates(pool) {
            return;
        }
        let [a, b] = [0, 1].map(|side| {
            let key = |index: &usize| match self.0[side].partners[*index] {
                Some(partner) => Key::Anchor(if side == 0 { *index } else { partner }),
                None => self.0[side]
                    .key(*index, likeness, with_outcome)
                    .map_or(Key::Unfit(side, *index), Key::Candidate),
            };
            Vec::from_iter(pool[side].iter().map(key))
        });
        for (x, y) in common(&a, &b) {
            self.add(pool[0][x], pool[1][y]);
        }
    }

    fn pair_anywhere(&mut self, pool: &Pool, likeness: Likeness, with_outcome: bool) {
        let [(a, a_keys), (b, b_keys)]: [(Vec<usize>, Vec<u64>); 2] = [0, 1].map(|side| {
            let left = pool[side].iter().filter(|index| self.0[side].partners[**index].is_none());
            left.filter_map(|index| Some((*index, self.0[side].key(*index, likeness, with_outcome)?))).unzip()
        });
        for (x, y) in pairs(&a_keys, &b_keys) {
            self.add(a[x], b[y]);
        }
    }

    fn add(&mut self, a: usize, b: usize) {
        let responses = self.0[0].responses[a].zip(self.0[1].responses[b]);
        for (a, b) in [(a, b)].into_iter().chain(responses) {
            self.0[0].partners[a] = Some(b);
            self.0[1].partners[b] = Some(a);
        }
    }

    /// Divides each side into clients or connections, and pairs those. Also returns the exchanges of the ones that are left.
    /// `are_ids_shared` is whether an equal id makes two of them partners.
    fn groups(&self, pool: &Pool, id: fn(&Turn) -> u64, are_ids_shared: bool) -> (Vec<Pool>, Pool) {
        let mut groups = [0, 1].map(|side| {
            let mut by_id: HashMap<u64, Vec<usize>> = HashMap::new();
            pool[side]
                .iter()
                .for_each(|index| by_id.entry(id(&self.0[side].turns[*index])).or_default().push(*index));
            let mut groups = Vec::from_iter(by_id.into_values());
            groups.sort_unstable_by_key(|group| group[0]);
            groups
        });
        let mut paired = Vec::new();
        let mut take = |groups: &mut [Vec<Vec<usize>>; 2], found: Vec<(usize, usize)>| {
            let [a, b] = groups;
            paired.extend(found.into_iter().map(|(x, y)| [&mut a[x], &mut b[y]].map(std::mem::take)));
            [a, b].into_iter().for_each(|side| side.retain(|group| !group.is_empty()));
        };
        let equal = |groups: &[Vec<Vec<usize>>; 2], key: &dyn Fn(&Conversation<'_>, &[usize]) -> u64| {
            let [a, b] =
                [0, 1].map(|side| Vec::from_iter(groups[side].iter().map(|group| key(&self.0[side], group))));
            pairs(&a, &b)
        };
        if are_ids_shared {
            let found = equal(&groups, &|side, group| id(&side.turns[group[0]]));
            take(&mut groups, found);
        }
        let found = equal(&groups, &|side, group| {
            digest(Vec::from_iter(group.iter().map(|index| side.key(*index, Likeness::Whole, false))))
        });
        take(&mut groups, found);
        let found = self.most_similar(&groups);
        take(&mut groups, found);
        let mut left = groups.map(|groups| groups.concat());
        left.iter_mut().for_each(|indices| indices.sort_unstable());
        (paired, left)
    }

    /// Pairs groups by the share of their traits that both have, the best first.
    fn most_similar(&self, groups: &[Vec<Vec<usize>>; 2]) -> Vec<(usize, usize)> {
        if groups.iter().any(Vec::is_empty) {
            return Vec::new();
        }
        let [a, b] =
            [0, 1].map(|side| Vec::from_iter(groups[side].iter().map(|group| self.0[side].traits(group))));
        let mut candidates = Vec::new();
        for (x, own) in a.iter().enumerate() {
            // Two runs begin their clients and connections in about the same order.
            let first = (x * b.len() / a.len())
                .saturating_sub(CANDIDATES / 2)
                .min(b.len().saturating_sub(CANDIDATES));
            for (y, other) in b.iter().enumerate().skip(first).take(CANDIDATES) {
                let shared = own.intersection(other).count();
                let distance = (1000 * (own.len() + other.len())).checked_div(shared);
                candidates.extend(distance.map(|distance| (distance, x, y)));
            }
        }
        candidates.sort_unstable();
        let (mut a_taken, mut b_taken) = (HashSet::new(), HashSet::new());
        candidates.retain(|(_, x, y)| !a_taken.contains(x) && b_taken.insert(*y) && a_taken.insert(*x));
        candidates.into_iter().map(|(_, x, y)| (x, y)).collect()
    }

    fn finish(&self) -> Partners {
        let [a, b] = &self.0;
        let all = Vec::from_iter(a.partners.iter().enumerate().filter_map(|(x, y)| Some((x, (*y)?))));
        let moves_in = |sequence: Sequence| {
            let mut by_connections: BTreeMap<_, Vec<_>> = BTreeMap::new();
            for (x, y) in all.iter().filter(|(x, _)| sequence.has(&a.turns[*x])) {
                let connections = (a.turns[*x].connection, b.turns[*y].connection);
                by_connections.entry(connections).or_default().push((*x, *y));
            }
            Vec::from_iter(by_connections.values().flat_map(|pairs| moves(pairs)))
        };
        let has_commit = |found: &Move| {
            [found.earlier.0, found.later.0].iter().any(|x| a.turns[*x].api == Some(OFFSET_COMMIT))
        };
        let mut moves = moves_in(Sequence::Main);
        moves.extend(moves_in(Sequence::Commits).into_iter().filter(has_commit));
        moves.sort_by_key(|found| found.earlier);
        Partners { aligned: interleaved(a.turns.len(), b.turns.len(), &all), moves }
    }
}

/// The fewest pairs that are out of order, each with a neighbor that it has passed.
fn moves(pairs: &[(usize, usize)]) -> Vec<Move> {
    let kept = longest_ascending(pairs);
    let moved = |pair: &(usize, usize)| {
        let next = kept.binary_search(pair).err()?;
        Some(match kept.get(next) {
            Some(later) if later.1 < pair.1 => Move { earlier: *pair, later: *later },
            _ => Move { earlier: kept[next.checked_sub(1)?], later: *pair },
        })
    };
    pairs.iter().filter_map(moved).collect()
}

/// What partners always share.
fn kind(turn: &Turn) -> (bool, Option<i16>) {
    (turn.direction == Direction::Request, turn.api)
}

/// What a message shares with a copy of itself. A response has no client id of its own.
fn identity(turn: &Turn) -> u64 {
    let client = (turn.direction == Direction::Request).then_some(turn.client);
    digest((kind(turn), turn.version, turn.correlation_id, turn.content, client))
}

fn digest(value: impl Hash) -> u64 {
    FixedState::default().hash_one(value)
}
