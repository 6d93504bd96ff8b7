//! What a client did with a request, and what came of it.

use std::collections::{BTreeMap, BTreeSet};

use super::Selection;
use super::answers::digest;
use super::event::{MAX_TOPICS, Routine, Step};
use super::partitions::{limited, offsets, partitions};
use super::subjects::{SHARE_KEY, TRANSACTION_KEY};
use crate::analysis::Protocol;
use crate::analysis::cluster::{Cluster, TopicKey};
use crate::analysis::events::{
    Coordinator, Details, Exchange, Fetch, MemberAction, Membership, Offsets, Outcome, Produce, Refusal,
    Status, TransactionAction, TransactionStep, error_text,
};
use crate::analysis::names::short;
use crate::capture::Duration;
use crate::protocol::api_keys::{
    API_VERSIONS, BROKER_HEARTBEAT, METADATA, PUSH_TELEMETRY, SASL_AUTHENTICATE, SHARE_ACKNOWLEDGE,
};
use crate::protocol::error_codes::{
    INCONSISTENT_GROUP_PROTOCOL, MEMBER_ID_REQUIRED, REBALANCE_IN_PROGRESS, UNKNOWN_MEMBER_ID,
    UNSUPPORTED_VERSION,
};
use crate::protocol::schema::Effect;

/// Waiting for less than this is not worth a word.
const WAITED: Duration = Duration::from_millis(100);

/// An exchange that is put into words.
pub(super) struct Sentences<'s> {
    pub exchange: &'s Exchange,
    /// The name of its API.
    pub api: &'s str,
    pub cluster: &'s Cluster,
    pub selection: &'s Selection,
}

pub(super) fn plain(text: impl Into<String>) -> Step {
    Step::of("", text.into(), None)
}

pub(super) fn routine(routine: Routine, text: String) -> Step {
    Step { routine: Some(routine), ..plain(text) }
}

/// A request that changes nothing, and whose sentence has no answer that can change.
fn lookup(text: String) -> Step {
    routine(Routine::Lookup { subject: digest([&text].into_iter()) }, text)
}

impl Sentences<'_> {
    /// What succeeded, followed by what was refused, in an exchange with only one group or transaction.
    pub fn steps_of_subject(&self) -> Vec<Step> {
        let (exchange, refusals) = (self.exchange, self.refusals());
        let mut steps = Vec::new();
        let done = match &exchange.details {
            _ if exchange.outcome == Outcome::Malformed => Some(plain("got a malformed response")),
            Details::Produce(produce) => self.produced(produce),
            Details::Fetch(fetch) => {
                steps.extend(self.acknowledged(fetch));
                match exchange.api {
                    SHARE_ACKNOWLEDGE => (fetch.acknowledgments.is_empty() && refusals.is_empty())
                        .then(|| plain("closed its share session")),
                    _ => Some(self.fetched(fetch))
                        .filter(|step| refusals.is_empty() || step.records + step.repeated > 0),
                }
            }
            Details::Commit(offsets) => self.committed(offsets),
            Details::CommittedOffsets(offsets) => self.committed_offsets(offsets),
            Details::ListOffsets(list) => self.listed_offsets(list),
            Details::Membership(facts)
                if facts.is_removal && exchange.request.is_whole && exchange.last().is_whole =>
            {
                return self.removals(facts);
            }
            _ if !refusals.is_empty() => None,
            Details::Versions(versions) => Some(lookup(match &*versions.software_name {
                "" => "asked for the API versions".to_owned(),
                name => format!("introduced itself as {} {}", short(name), short(&versions.software_version)),
            })),
            Details::Metadata(_) if exchange.api == METADATA => Some(lookup("asked for metadata".to_owned())),
            _ if !exchange.last().is_whole || !exchange.request.is_whole => Some(self.other([])),
            Details::Handshake(handshake) => {
                Some(plain(format!("selected the SASL mechanism {}", short(&handshake.mechanism))))
            }
            Details::Coordinators(all) => all.first().map(|found| self.coordinator(found)),
            Details::Membership(member) => Some(self.membership(member)),
            Details::Transaction(all) => all.first().and_then(|step| self.transaction(step)).map(plain),
            Details::Other(topics) => Some(self.other(topics.iter().copied())),
            Details::Metadata(_) => Some(self.other([])),
        };
        steps.into_iter().chain(done).chain(refusals).collect()
    }

    /// The group in words.
    pub fn group(&self) -> String {
        let named = self.exchange.group().and_then(|group| self.other_group(self.cluster.group_name(group)));
        named.unwrap_or_else(|| "the group".to_owned())
    }

    /// A group with its name, unless the timeline is about that group alone.
    pub fn other_group(&self, name: &str) -> Option<String> {
        (self.selection.groups != [name]).then(|| format!("group {}", short(name)))
    }

    pub fn wants(&self, topic: TopicKey) -> bool {
        self.cluster.is_topic_selected(&self.selection.topics, topic)
    }

    /// The names of as many topics as an event can use.
    fn topics(&self, all: impl Iterator<Item = TopicKey>) -> Vec<String> {
        let mut last = None;
        let distinct = all.filter(|topic| last.replace(*topic) != Some(*topic));
        distinct.take(MAX_TOPICS + 1).map(|topic| short(self.cluster.topic_name(topic))).collect()
    }

    fn produced(&self, produce: &Produce) -> Option<Step> {
        // The missing part of a response can have errors.
        let is_truncated = self.exchange.response.is_some_and(|response| !response.is_whole);
        let rows = produce.partitions.iter().filter(|row| {
            let is_written =
                row.status == Status::Succeeded || row.status == Status::Unknown && !is_truncated;
            is_written && self.wants(row.partition.topic)
        });
        if is_truncated && rows.clone().next().is_none() {
            return Some(self.other(produce.partitions.iter().map(|row| row.partition.topic)));
        }
        let kind =
            if self.exchange.response.is_some() { Routine::Produce } else { Routine::ProduceUnanswered };
        let records = rows.clone().map(|row| row.sent.records).sum();
        let topics = self
            .topics(rows.filter(|row| records == 0 || row.sent.records > 0).map(|row| row.partition.topic));
        (records > 0 || self.exchange.errors.is_empty()).then(|| Step {
            records,
            topics,
            ..routine(kind, String::new())
        })
    }

    fn fetched(&self, fetch: &Fetch) -> Step {
        let rows = fetch.partitions.iter().filter(|row| self.wants(row.partition.topic));
        let delivered: u64 = rows.clone().map(|row| row.delivered).sum();
        let repeated = rows.clone().map(|row| row.repeated).sum();
        let named = rows.filter(|row| if delivered > 0 { row.delivered > 0 } else { row.is_requested });
        let forgotten = fetch
            .forgotten
            .iter()
            .map(|partition| partition.topic)
            .filter(|topic| delivered == 0 && self.wants(*topic));
        let topics = self.topics(named.map(|row| row.partition.topic).chain(forgotten));
        Step { records: delivered - repeated, repeated, topics, ..routine(Routine::Fetch, String::new()) }
    }

    /// What a share consumer did with records, where the broker has not objected.
    fn acknowledged(&self, fetch: &Fetch) -> Option<Step> {
        let refused: BTreeSet<_> =
            self.exchange.errors.iter().map(|error| error.topic.zip(error.partition)).collect();
        let mut step = routine(Routine::Acknowledge, String::new());
        for one in &fetch.acknowledgments {
            let partition = fetch.partitions.get(one.row)?.partition;
            let is_refused =
                refused.contains(&None) || refused.contains(&Some((partition.topic, partition.index)));
            if self.wants(partition.topic) && !is_refused {
                for (sum, count) in step.acknowledged.iter_mut().zip(one.counts) {
                    *sum = sum.saturating_add(count);
                }
            }
        }
        (step.acknowledged != [0; 5]).then_some(step)
    }

    fn committed(&self, all: &Offsets) -> Option<Step> {
        let has_errors = !self.exchange.errors.is_empty();
        let rows = all.partitions.iter().filter(|row| !has_errors || row.status == Status::Succeeded);
        let rows: Vec<_> = rows.filter(|row| self.wants(row.partition.topic)).collect();
        let text = match (self.exchange.request.is_whole, &rows[..]) {
            (true, _) => offsets(&rows, self.cluster),
            (false, []) => "not captured".to_owned(),
            (false, _) => format!("{} (the rest was not captured)", offsets(&rows, self.cluster)),
        };
        match self.exchange.transactional_id {
            _ if has_errors && rows.is_empty() => None,
            Some(_) => {
                Some(plain(format!("committed offsets of {} in its transaction: {text}", self.group())))
            }
            None => Some(routine(Routine::Commit, text)),
        }
    }

    /// The key of a coordinator in words, unless it is the group of the timeline.
    fn key(&self, Coordinator { key_type, key, .. }: &Coordinator) -> Option<String> {
        match *key_type {
            TRANSACTION_KEY => Some(format!("transactional id {}", short(key))),
            SHARE_KEY => Some(format!("share partition {}", short(key))),
            _ => self.other_group(key),
        }
    }

    fn coordinator(&self, found: &Coordinator) -> Step {
        let of = self.key(found).unwrap_or_else(|| "the group".to_owned());
        let node = &found.node;
        let text = format!(
            "found the coordinator of {of}: broker {} at {}:{}",
            node.id,
            short(&node.host),
            node.port
        );
        routine(Routine::Lookup { subject: digest([of].into_iter()) }, text)
    }

    fn membership(&self, member: &Membership) -> Step {
        let (group, generation) = (self.group(), member.generation.unwrap_or(-1));
        let assigned = match member.tasks.as_deref() {
            Some([]) => Some("no tasks".to_owned()),
            Some(tasks) => Some(format!("tasks {}", limited(tasks.iter().map(|task| short(task))))),
            None => member.member.assignment.as_ref().map(|all| partitions(all, self.cluster)),
        };
        plain(match (member.action, assigned) {
            (MemberAction::Joins, _) if member.protocol == Protocol::Classic => {
                // Only the leader gets the members, and assigns the partitions.
                let role = match member.members.len() {
                    0 => String::new(),
                    1 => " as its only member".to_owned(),
                    members => format!(" as the leader of {members} members"),
                };
                let waited = self.exchange.latency().filter(|latency| *latency >= WAITED);
                let waited = waited.map(|latency| format!(", {latency} after its request"));
                format!("joined generation {generation} of {group}{role}{}", waited.unwrap_or_default())
            }
            (MemberAction::Joins, _) if generation <= 0 => format!("joined {group}"),
            (MemberAction::Joins, assigned) => {
                let assigned = assigned.map(|assigned| format!(" and was assigned {assigned}"));
                format!("joined {group} with member epoch {generation}{}", assigned.unwrap_or_default())
            }
            (MemberAction::Syncs, Some(assigned)) => format!("was assigned {assigned}"),
            (MemberAction::Syncs, None) => "got its assignment".to_owned(),
            (MemberAction::Heartbeat, Some(assigned)) => {
                format!("was assigned {assigned} at member epoch {generation}")
            }
            (MemberAction::Heartbeat, None) => return routine(Routine::Heartbeat, String::new()),
            (MemberAction::Leaves, _) if member.is_pause() => format!("paused as a static member of {group}"),
            (MemberAction::Leaves, _) if member.reason.is_empty() => format!("left {group}"),
            (MemberAction::Leaves, _) => {
                format!("left {group}: {}", short(member.reason.trim_end_matches('.')))
            }
        })
    }

    /// One sentence for each member that an administrator removes.
    fn removals(&self, facts: &Membership) -> Vec<Step> {
        let group = self.group();
        let has_own_errors = facts.members.iter().any(|member| member.departure.code().is_some());
        let general = if has_own_errors { None } else { self.exchange.status().code() };
        let steps = facts.members.iter().map(|member| {
            let name = short(member.instance_id.as_deref().unwrap_or(&member.id));
            plain(match member.departure.code().or(general) {
                Some(code) => format!("got {} for member {name} of {group}", error_text(code)),
                None => format!("removed member {name} from {group}"),
            })
        });
        steps.collect()
    }

    /// Returns `None` if all of its partitions belong to topics that the timeline leaves out.
    fn transaction(&self, step: &TransactionStep) -> Option<String> {
        let name = |key| short(self.cluster.transactional_id(key));
        let wanted =
            Vec::from_iter(step.partitions.iter().copied().filter(|partition| self.wants(partition.topic)));
        if wanted.is_empty() && !step.partitions.is_empty() {
            return None;
        }
        let partitions = partitions(&wanted, self.cluster);
        let whose = step
            .on_behalf_of
            .map_or("its transaction".to_owned(), |key| format!("the transaction of {}", name(key)));
        Some(match step.action {
            TransactionAction::Initializes => {
                let (id, epoch) = step.producer.map_or((-1, -1), |producer| (producer.id, producer.epoch));
                let began = self
                    .exchange
                    .transactional_id
                    .map(|key| format!("initialized transactional id {} with", name(key)));
                format!("{} producer id {id} and epoch {epoch}", began.as_deref().unwrap_or("got"))
            }
            TransactionAction::AddsPartitions => format!("added {partitions} to {whose}"),
            TransactionAction::Verifies => format!("verified that {whose} includes {partitions}"),
            TransactionAction::AddsOffsets => format!("added the offsets of {} to {whose}", self.group()),
            TransactionAction::Ends if step.is_commit => format!("committed {whose}"),
            TransactionAction::Ends => format!("aborted {whose}"),
            TransactionAction::Marks if step.is_commit => format!("wrote commit markers to {partitions}"),
            TransactionAction::Marks => format!("wrote abort markers to {partitions}"),
        })
    }

    fn other(&self, topics: impl IntoIterator<Item = TopicKey>) -> Step {
        let mut topics: Vec<TopicKey> = topics.into_iter().filter(|topic| self.wants(*topic)).collect();
        topics.dedup();
        let mut text = format!("sent {}", self.api);
        if let Some(topic) = topics.first() {
            text.push_str(&format!(" for topic {}", short(self.cluster.topic_name(*topic))));
            if topics.len() > 1 {
                text.push_str(&format!(" and {} more", topics.len() - 1));
            }
        }
        if self.exchange.names_groups && !self.exchange.groups.is_empty() {
            text.push_str(&format!(" for {}", self.group()));
        }
        let api = self.exchange.api;
        let changes_nothing =
            Effect::of_key(api) == Effect::Reads || matches!(api, BROKER_HEARTBEAT | PUSH_TELEMETRY);
        if changes_nothing { lookup(text) } else { plain(text) }
    }

    /// One sentence for each error code and subject.
    pub fn refusals(&self) -> Vec<Step> {
        let mut codes: BTreeMap<(i16, Option<String>), BTreeSet<TopicKey>> = BTreeMap::new();
        for error in &self.exchange.errors {
            if error.topic.is_none_or(|topic| self.wants(topic)) {
                codes.entry((error.code, self.subject(error))).or_default().extend(error.topic);
            }
        }
        codes
            .iter()
            .map(|((code, subject), topics)| plain(self.refusal(*code, subject.as_deref(), topics)))
            .collect()
    }

    /// What an error is about, if its request could have had several subjects.
    fn subject(&self, error: &Refusal) -> Option<String> {
        let group = match &self.exchange.details {
            Details::Coordinators(all) => return self.key(all.first()?),
            Details::Transaction(steps) => {
                let id = self.cluster.transactional_id(steps.first()?.on_behalf_of?);
                return Some(format!("the transaction of {}", short(id)));
            }
            Details::CommittedOffsets(_) => self.exchange.group(),
            Details::Other(_) => error.group,
            _ => None,
        };
        self.other_group(self.cluster.group_name(group?))
    }

    fn refusal(&self, code: i16, subject: Option<&str>, topics: &BTreeSet<TopicKey>) -> String {
        // Administrators and transactional producers get the errors of members too.
        let is_member = match &self.exchange.details {
            Details::Membership(facts) => !facts.is_removal,
            Details::Commit(offsets) => {
                !offsets.member_id.is_empty() && self.exchange.transactional_id.is_none()
            }
            _ => false,
        };
        let name = error_text(code);
        let group = self.group();
        let list = |names: &[String]| limited(names.iter().map(|name| short(name)));
        match (self.exchange.api, code, &self.exchange.details) {
            (API_VERSIONS, UNSUPPORTED_VERSION, _) => {
                "sent an ApiVersions version that the broker does not support".to_owned()
            }
            (SASL_AUTHENTICATE, ..) => format!("failed to authenticate: {name}"),
            (_, MEMBER_ID_REQUIRED, _) => format!("got a member id and must rejoin {group}: {name}"),
            (_, REBALANCE_IN_PROGRESS, _) if is_member => format!("was asked to rejoin {group}: {name}"),
            (_, UNKNOWN_MEMBER_ID, _) if is_member => format!("is no longer a member of {group}: {name}"),
            (_, INCONSISTENT_GROUP_PROTOCOL, Details::Membership(member)) if !member.assignors.is_empty() => {
                let known = self.exchange.group().and_then(|key| self.cluster.group(key));
                let used = known.filter(|known| !known.assignor.is_empty());
                let used = used.map(|known| format!(", and {group} uses {}", known.assignor));
                format!("got {name}: it offers {}{}", list(&member.assignors), used.unwrap_or_default())
            }
            _ if topics.is_empty() => {
                format!("got {name}{}", subject.map(|subject| format!(" for {subject}")).unwrap_or_default())
            }
            _ => {
                let names = limited(topics.iter().map(|topic| short(self.cluster.topic_name(*topic))));
                let subject = subject.map(|subject| format!(" in {subject}")).unwrap_or_default();
                format!(
                    "got {name} for {} {names}{subject}",
                    if topics.len() == 1 { "topic" } else { "topics" }
                )
            }
        }
    }
}
