//! Which member of a group sends a request, and when each was last heard.
//!
//! A member is one consumer for as long as it runs. Its client id and its address say nothing, since others can have
//! the same. It is known by its member id on any connection. When it has lost that id and joins again, it is known by
//! its connection. So a consumer that is started again is another member.

use std::hash::BuildHasher;
use std::sync::Arc;

use hashbrown::Equivalent;

use super::{ClientKey, Cluster, GroupKey, table};
use crate::analysis::Protocol;
use crate::analysis::events::{Closed, Details, Exchange, MemberAction, Membership, Outcome, Stamp};
use crate::capture::{Duration, Period, Time, elapsed};
use crate::protocol::error_codes::{REBALANCE_IN_PROGRESS, UNKNOWN_MEMBER_ID};
use crate::support::budget::{Budget, HeapSize, Table};

/// Members that vanish without leaving are what a slow rebalance waits for, so they are kept unless there are this many.
const CROWD: usize = 1024;
/// The lowest session timeout that brokers accept by default, for members whose own is not in the capture.
const SHORTEST_TIMEOUT_MS: i32 = 6000;
/// Twice the longest session that brokers allow by default.
const VANISHED: Duration = Duration::from_secs(3600);
/// The reason that Kafka's admin client gives unless it has another one.
const ADMIN_REASON: &str = "member was removed by an admin";

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct MemberKey {
    pub group: GroupKey,
    /// The number of its first request.
    first_request: u64,
}

impl HeapSize for MemberKey {}

impl MemberKey {
    /// Whether the capture has no earlier request of the member.
    pub fn begins_with(self, exchange: &Exchange) -> bool {
        self.first_request == exchange.request.number
    }
}

/// The member that has sent a request, as it was before that request.
#[derive(Clone, Copy, Debug)]
pub struct Sender {
    pub key: MemberKey,
    /// The time of its first request.
    pub since: Option<Time>,
    pub standing: Standing,
    pub presence: Option<Presence>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Standing {
    /// The capture has no request by which it joins or stays.
    Unknown,
    Joined,
    Left,
    /// The coordinator has said that it does not know the member.
    Removed,
}

/// The last sign of life of a member that has neither left nor learned of its removal.
#[derive(Clone, Copy, Debug)]
pub struct Presence {
    pub client: ClientKey,
    pub connection: u64,
    pub protocol: Protocol,
    /// Its last message.
    pub seen: Stamp,
    /// The time of its last request as a member, which need not have its outcome yet.
    pub asked: Option<Time>,
    /// The longest time without a message that one of its requests has ended since its last response.
    pub silence: Option<Period>,
    /// The longest time from a response to its next request.
    pub longest_pause: Duration,
    /// The time for which its last heartbeat waited for the coordinator.
    pub held_for: Duration,
    /// Only members of the classic protocol state it.
    pub session_timeout_ms: Option<i32>,
    /// A hash of its instance id.
    pub instance: Option<u64>,
    /// The time at which it closed the connection of its last message.
    pub hung_up: Option<Time>,
}

struct Member {
    id: Option<Arc<str>>,
    /// The times of its first and its last request.
    since: Option<Time>,
    until: Option<Time>,
    /// The connection of its last request.
    connection: u64,
    standing: Standing,
    presence: Option<Presence>,
}

#[derive(PartialEq, Eq, Hash)]
struct MemberId<S = Arc<str>> {
    group: GroupKey,
    id: S,
}

impl HeapSize for MemberId {
    fn heap_size(&self) -> usize {
        self.id.heap_size()
    }
}

impl Equivalent<MemberId> for MemberId<&str> {
    fn equivalent(&self, other: &MemberId) -> bool {
        self.group == other.group && self.id == &*other.id
    }
}

pub(super) struct Members {
    all: Table<MemberKey, Member>,
    by_id: Table<MemberId, MemberKey>,
    /// The member that has used each connection last.
    by_connection: Table<u64, MemberKey>,
    sender: Option<Sender>,
    /// The number of members from which on those that have vanished are forgotten.
    crowd: usize,
}

impl Cluster {
    /// The member whose request, response or closed connection is the current event.
    pub fn sender(&self) -> Option<&Sender> {
        self.members.sender.as_ref()
    }

    /// The client that has read what the current event commits. In a transaction, a producer commits for a member.
    pub fn consumer_of_commit(&self, exchange: &Exchange) -> ClientKey {
        match (&exchange.details, self.sender().and_then(|sender| sender.presence)) {
            (Details::Commit(offsets), Some(member)) if offsets.producer.is_some() => member.client,
            _ => exchange.client,
        }
    }

    /// Notes whether the current exchange is a LeaveGroup request for other members than its sender.
    pub(super) fn mark_removal(&self, exchange: &mut Exchange) {
        let Details::Membership(facts) = &mut exchange.details else { return };
        // The versions without a list of members are only for the members themselves.
        let (MemberAction::Leaves, [first, others @ ..]) = (facts.action, &facts.members[..]) else { return };
        let is_other = match self.sender().and_then(|sender| sender.presence) {
            // A member knows its id. An administrator can do with the instance id.
            _ if first.id.is_empty() => first.instance_id.is_some(),
            Some(member) => member.client != exchange.client,
            None => id_prefix(&first.id).is_some_and(|prefix| {
                let client_id = self.client(exchange.client).id.as_deref().unwrap_or_default();
                prefix != client_id && Some(prefix) != first.instance_id.as_deref()
            }),
        };
        facts.is_removal = is_other || !others.is_empty() || facts.reason == ADMIN_REASON;
    }

    /// Whether a member has closed its connection, and has been silent for so long that its session can have ended.
    pub(super) fn has_lost_member(&self, group: GroupKey, id: &str) -> bool {
        let member = self.members.with_id(group, id).and_then(|key| self.members.describe(key)?.presence);
        member.is_some_and(|member| {
            member.hung_up.is_some()
                && elapsed(member.seen.time, self.now).is_some_and(|silence| member.outlasts_session(silence))
        })
    }

    /// The members that have neither left nor learned of their removal. Some of them can have been silent for long.
    pub fn present_members(&self) -> impl Iterator<Item = (MemberKey, &Presence)> {
        self.members.all.iter().filter_map(|(key, member)| Some((*key, member.presence.as_ref()?)))
    }
}

/// The client id or the instance id to which a coordinator has appended a UUID to make a member id.
fn id_prefix(member_id: &str) -> Option<&str> {
    let mut parts = member_id.rsplitn(6, '-');
    let has_uuid = parts.by_ref().take(5).map(str::len).eq([12, 4, 4, 4, 8]);
    if has_uuid { parts.next() } else { None }
}

impl Members {
    pub fn new(budget: &Budget) -> Members {
        Members {
            all: table(budget),
            by_id: table(budget),
            by_connection: table(budget),
            sender: None,
            crowd: CROWD,
        }
    }

    pub fn add_request(&mut self, exchange: &Exchange) {
        let Some(member) = self.identify(exchange) else { return };
        let Details::Membership(facts) = &exchange.details else { return };
        // Clients do not wait for the response to LeaveGroup, so the request decides.
        match facts.action {
            MemberAction::Leaves => member.standing = Standing::Left,
            MemberAction::Joins => member.standing = Standing::Joined,
            _ if member.standing == Standing::Unknown => member.standing = Standing::Joined,
            _ => {}
        }
        if let Some(presence) = &mut member.presence {
            presence.silence = presence.longest_silence(exchange.request.time);
            presence.asked = presence.asked.max(exchange.request.time);
        }
    }

    pub fn add_outcome(&mut self, exchange: &Exchange) {
        let Some(member) = self.identify(exchange) else { return };
        if exchange.status().code() == Some(UNKNOWN_MEMBER_ID) {
            member.presence = None;
            if member.standing != Standing::Left {
                member.standing = Standing::Removed;
            }
        } else if let Details::Membership(facts) = &exchange.details {
            member.hear(exchange, facts);
        }
    }

    /// Forgets the member of a connection, unless it can come back on another one.
    pub fn close(&mut self, closed: &Closed<'_>) {
        let connection = closed.connection.number;
        let key = self.by_connection.remove(&connection);
        self.sender = key.and_then(|key| self.describe(key));
        let Some((key, member)) = key.and_then(|key| Some((key, self.all.get_mut(&key)?))) else { return };
        if let Some(presence) = &mut member.presence
            && presence.connection == connection
        {
            presence.hung_up = closed.hung_up_at();
        }
        let can_return = member.id.is_some() && member.standing == Standing::Joined;
        if member.connection == connection
            && !can_return
            && let Some(Member { id: Some(id), .. }) = self.all.remove(&key)
        {
            self.by_id.remove(&MemberId { group: key.group, id: &*id });
        }
    }

    fn forget_vanished(&mut self, now: Option<Time>) {
        if self.all.len() < self.crowd {
            return;
        }
        self.all.retain(|_, member| elapsed(member.until, now).is_none_or(|silence| silence < VANISHED));
        self.by_id.retain(|_, key| self.all.get(key).is_some());
        self.crowd = CROWD.max(2 * self.all.len());
    }

    fn describe(&self, key: MemberKey) -> Option<Sender> {
        let member = self.all.get(&key)?;
        Some(Sender { key, since: member.since, standing: member.standing, presence: member.presence })
    }

    /// Finds or adds the member of an exchange, and makes it the sender.
    fn identify(&mut self, exchange: &Exchange) -> Option<&mut Member> {
        self.sender = None;
        let group = exchange.group().unwrap_or_default();
        let key = match &exchange.details {
            Details::Membership(facts) => {
                if facts.member.id.is_empty() {
                    // It is about to lose its presence together with its id.
                    self.sender = self.on_connection(exchange, group).and_then(|key| self.describe(key));
                }
                self.find_or_add(exchange, group, &facts.member.id)?
            }
            // In a transaction, a producer commits for a member over a connection of its own.
            Details::Commit(offsets) if offsets.producer.is_some() => {
                self.with_id(group, &offsets.member_id)?
            }
            Details::Commit(offsets) if !offsets.member_id.is_empty() => {
                // A commit can be late, and have an id that the member has given up since.
                let known =
                    self.with_id(group, &offsets.member_id).or_else(|| self.on_connection(exchange, group));
                known.or_else(|| self.find_or_add(exchange, group, &offsets.member_id))?
            }
            Details::Commit(_) | Details::CommittedOffsets(_) => self.on_connection(exchange, group)?,
            _ => return None,
        };
        self.sender = self.sender.or_else(|| self.describe(key));
        self.all.get_mut(&key)
    }

    fn with_id(&self, group: GroupKey, id: &str) -> Option<MemberKey> {
        self.by_id.get(&MemberId { group, id }).copied()
    }

    fn on_connection(&self, exchange: &Exchange, group: GroupKey) -> Option<MemberKey> {
        let key = *self.by_connection.get(&exchange.connection)?;
        (key.group == group && self.all.get(&key).is_some()).then_some(key)
    }

    /// `id` is empty if the member has none yet.
    fn find_or_add(&mut self, exchange: &Exchange, group: GroupKey, id: &str) -> Option<MemberKey> {
        let connection = exchange.connection;
        let now = exchange.request.time;
        let key = match self.with_id(group, id) {
            Some(key) => key,
            None => {
                self.forget_vanished(now);
                let earlier = self.on_connection(exchange, group).filter(|key| self.can_continue(*key, id));
                let key = earlier.unwrap_or(MemberKey { group, first_request: exchange.request.number });
                let new = Member {
                    id: None,
                    since: now,
                    until: now,
                    connection,
                    standing: Standing::Unknown,
                    presence: None,
                };
                self.all.get_or_insert_with(&key, || (key, new))?;
                self.set_id(key, id);
                key
            }
        };
        let member = self.all.get_mut(&key)?;
        member.connection = connection;
        member.until = member.until.max(now);
        self.by_connection.insert(connection, key);
        Some(key)
    }

    /// Whether a request with an unknown id, or without one, is that of the member that had its connection. Behind a
    /// proxy, several members can share a connection.
    fn can_continue(&self, key: MemberKey, id: &str) -> bool {
        let Some(member) = self.all.get(&key) else { return false };
        id.is_empty() || member.presence.is_none() || member.standing == Standing::Left
    }

    fn set_id(&mut self, key: MemberKey, id: &str) {
        let Some(member) = self.all.get_mut(&key) else { return };
        if let Some(old) = member.id.take() {
            self.by_id.remove(&MemberId { group: key.group, id: &*old });
            member.presence = None;
        }
        if !id.is_empty() {
            let id: Arc<str> = id.into();
            if self.by_id.insert(MemberId { group: key.group, id: id.clone() }, key) {
                member.id = Some(id);
            }
        }
    }
}

impl Presence {
    /// Whether it stays a member after it is closed (KIP-345).
    pub fn is_static(&self) -> bool {
        self.instance.is_some()
    }

    /// Whether a silence can have ended its session.
    pub fn outlasts_session(&self, silence: Duration) -> bool {
        silence > Duration::from_millis(self.session_timeout_ms.unwrap_or(SHORTEST_TIMEOUT_MS).into())
    }

    /// The longest time without a message since its last response, up to a request.
    pub fn longest_silence(&self, request: Option<Time>) -> Option<Period> {
        let latest = self.seen.time.max(self.asked).zip(request).map(|(start, end)| Period { start, end });
        let all = [self.silence, latest].into_iter().flatten();
        all.filter(|silence| silence.start < silence.end).max_by_key(|silence| silence.duration())
    }
}

impl Member {
    fn hear(&mut self, exchange: &Exchange, facts: &Membership) {
        // A member that waits for a response is not silent, and one that is sent elsewhere can be out of sight.
        let is_waiting = exchange.response.is_none() && facts.action != MemberAction::Heartbeat;
        let is_refused = exchange.status().code().is_some_and(|code| code != REBALANCE_IN_PROGRESS);
        if facts.action == MemberAction::Leaves || is_waiting || is_refused {
            self.presence = None;
            return;
        }
        // A request without a response is completed when its connection ends, which can be after later ones.
        let before = self.presence;
        if facts.member.id.is_empty()
            || before.is_some_and(|known| known.seen.number > exchange.last().number)
        {
            return;
        }
        let instance =
            facts.member.instance_id.as_ref().map(|id| foldhash::quality::FixedState::default().hash_one(id));
        let longest_pause = before.map_or(Duration::ZERO, |known| {
            known.longest_pause.max(elapsed(known.seen.time, exchange.request.time).unwrap_or_default())
        });
        let wait = match exchange.outcome {
            _ if facts.action != MemberAction::Heartbeat => None,
            Outcome::Unanswered(end) => end.and_then(|end| end.after).map(Duration::from_nanos),
            _ => exchange.latency(),
        };
        self.presence = Some(Presence {
            client: exchange.client,
            connection: exchange.connection,
            protocol: facts.protocol,
            seen: exchange.last(),
            asked: before.and_then(|known| known.asked),
            silence: if exchange.response.is_some() { None } else { before.and_then(|known| known.silence) },
            longest_pause,
            held_for: wait.unwrap_or_default(),
            session_timeout_ms: facts
                .session_timeout_ms
                .or(before.and_then(|known| known.session_timeout_ms)),
            instance: instance.or(before.and_then(|known| known.instance)),
            hung_up: None,
        });
    }
}
