//! Records are redelivered.

use std::collections::BTreeSet;

use super::prelude::*;
use crate::analysis::findings::Finding;

pub(super) static KIND: Kind = Kind {
    id: "records-repeated",
    severity: Warning,
    title: "Records are redelivered",
    when: when! {
        any_of: [
            "A reader gets at least 20 records of a topic again.",
            "A reader goes back to its commit, or to the beginning because it has none, and the records that \
             it gets again are at least half as many as its new ones.",
            "A member of a share group holds records for longer than their lock, and the group gets records \
             again.",
        ],
        severity: "It is a warning if the group never commits, if two consumers keep reading one partition, \
                   if a reader keeps seeking back and fetches each record three times or more, or if a lock \
                   expires. Otherwise it is info, as after going back to a commit.",
    },
    why: "The application processes them twice, unless the client had only fetched them ahead.",
    action: "Commit after processing, also before closing and when partitions are revoked. A crash still repeats the \
             records since the last commit.",
    reference: "Kafka documentation, message delivery semantics",
    explains: &[
        (Link::Group, &[Id::NoCommits, Id::RequestRefused]),
        (Link::Partition, &[Id::GrowingLag, Id::RecordsLate]),
    ],
    harm: Harm::Records,
    codes: Codes::NONE,
    proof: Proof::tables("ledger").and_fields("FetchOffset,CommittedOffset,Offset,LogStartOffset"),
};

/// Every restart and rebalance repeats a few records. They only stand out if the reader got few others.
const REPEATED: u64 = 20;
/// A reader throws away what it fetches if it goes back this often, each time to a later offset, and gets this many
/// records again: in all, and for each new one.
const RETURNS: u64 = 8;
const DISCARDED: u64 = 500;
const DISCARDED_EACH: u64 = 2;
/// The time without a return after which the next one is another matter.
const PAUSE: Duration = Duration::from_secs(30);
/// A client applies an assignment with its next poll, which mostly comes within this time.
const REACTION: Duration = Duration::from_secs(3);

pub(super) struct State {
    /// The cause of the last return of each account.
    causes: Rows<AccountKey, Cause, 0>,
    repeats: Rows<(AccountKey, Cause), Repeats>,
    shares: Rows<GroupKey, Locks>,
    newcomers: Rows<GroupKey, Newcomer, 0>,
    /// The time of the last assignment of each member.
    assigned: Rows<MemberKey, Option<Time>, 0>,
}

/// The new member for which the current generation of a group began, or the next one will.
#[derive(Clone, Copy)]
struct Newcomer {
    key: MemberKey,
    client: ClientKey,
    /// `None` until it has joined.
    generation: Option<i32>,
    /// Its topic, if it subscribes to just one.
    only_topic: Option<TopicKey>,
}

/// The deliveries to a share group, which the broker repeats when their lock expires.
#[derive(Default)]
struct Locks {
    again: Evidence,
    repeated: u64,
    /// The records that members gave back on purpose.
    released: u64,
    timeout_ms: Option<i32>,
    /// The longest time that a member took to acknowledge records, and that member.
    longest: Duration,
    /// The time at which it got those records.
    held_since: Option<Time>,
    client: ClientKey,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Cause {
    NoCommit,
    IgnoresCommit,
    OldCommit,
    Rival,
    Reconnect,
    /// The library has dropped what it had fetched ahead, since the assignment changed.
    Reassigned,
    Seek,
    /// The capture does not show it, or another rule judges it.
    Other,
}

/// What made a reader look up its committed offset.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Occasion {
    #[default]
    RestartOrRebalance,
    Rebalance,
    /// The member kept running and kept its assignment. Applications go back like that after an error.
    Unknown,
}

#[derive(Default)]
struct Repeats {
    returns: Evidence,
    /// The returns to a later offset than the one before, and the last offset.
    advances: u64,
    offset: i64,
    records: u64,
    /// The new records between the returns, and those since the last one.
    new: u64,
    newest: u64,
    occasion: Occasion,
    /// The member that the last return made room for.
    newcomer: Option<Newcomer>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State {
            causes: Rows::new(budget),
            repeats: Rows::new(budget),
            shares: Rows::new(budget),
            newcomers: Rows::new(budget),
            assigned: Rows::new(budget),
        }
    }

    fn member(&mut self, exchange: &Exchange, group: GroupKey, member: &Membership, cluster: &Cluster) {
        let Some(&Sender { key, .. }) = cluster.sender() else { return };
        if member.action == MemberAction::Leaves {
            self.assigned.remove(key);
        } else if member.assigned().is_some() {
            self.assigned.set(key, exchange.last().time);
        }
        if member.action != MemberAction::Joins {
            return;
        }
        if member.is_new && key.begins_with(exchange) {
            let only_topic = match member.member.subscription.as_deref() {
                Some(&[topic]) => Some(topic),
                _ => None,
            };
            self.newcomers
                .set(group, Newcomer { key, client: exchange.client, generation: None, only_topic });
        }
        let Some(newcomer) = self.newcomers.get_mut(group) else { return };
        if !exchange.succeeded() {
            return;
        }
        match newcomer.generation {
            None if newcomer.key == key => newcomer.generation = member.generation,
            Some(first) if member.generation > Some(first) => _ = self.newcomers.remove(group),
            _ => {}
        }
    }

    fn completed(&mut self, exchange: &Exchange, turn: &Turn, _: &Cluster) {
        let (Details::Fetch(fetch), Some(group)) = (&exchange.details, exchange.group()) else { return };
        let Some(locks) = self.shares.at(group) else { return };
        let [_, _, released, ..] = fetch.acknowledged;
        let repeated: u64 = fetch.partitions.iter().map(|row| row.repeated).sum();
        locks.released = locks.released.saturating_add(released);
        locks.timeout_ms = fetch.lock_timeout_ms.or(locks.timeout_ms);
        if repeated > 0 {
            locks.repeated += repeated;
            locks.again.add(exchange.last());
        }
        if let Some(idle) = turn.idle.filter(|idle| *idle > locks.longest)
            && fetch.acknowledged != [0; 5]
        {
            locks.longest = idle;
            locks.held_since = exchange.request.time.map(|time| time - idle);
            locks.client = exchange.client;
        }
    }

    fn booked(&mut self, entry: &LedgerEntry, exchange: &Exchange, ledger: &Ledger) {
        match entry {
            LedgerEntry::Moved(key, step) if step.from > Some(step.to) => {
                let is_just_assigned = self.follows_assignment(ledger.account(*key), step);
                let cause = cause(step, is_just_assigned);
                self.causes.set(*key, cause);
                let occasion = match step.same_member {
                    None => Occasion::RestartOrRebalance,
                    Some(_) if is_just_assigned => Occasion::Rebalance,
                    Some(_) => Occasion::Unknown,
                };
                let rebalanced = if occasion == Occasion::Rebalance { step.same_member } else { None };
                let newcomer = rebalanced.and_then(|member| {
                    self.newcomers
                        .get(member.group)
                        .filter(|new| new.key != member && new.generation.is_some())
                });
                self.repeats.update((*key, cause), |repeats| {
                    repeats.occasion = occasion;
                    repeats.newcomer = newcomer.copied();
                    let newest = std::mem::take(&mut repeats.newest);
                    if elapsed(repeats.returns.last(), step.request.time).is_none_or(|pause| pause < PAUSE) {
                        repeats.new += newest;
                    }
                    repeats.advances += u64::from(std::mem::replace(&mut repeats.offset, step.to) < step.to);
                    repeats.returns.merge(&Evidence::of_move(step));
                });
            }
            LedgerEntry::Delivered(key, delivery)
                if delivery.repeated > 0 && ledger.account(*key).exceptions().rival.is_some() =>
            {
                self.repeats.update((*key, Cause::Rival), |repeats| {
                    repeats.returns.add(exchange.last());
                    repeats.records += delivery.repeated;
                });
            }
            LedgerEntry::Delivered(key, delivery) => {
                if let Some(repeats) =
                    self.causes.get(*key).and_then(|cause| self.repeats.get_mut((*key, *cause)))
                {
                    repeats.records += delivery.repeated;
                    repeats.newest += delivery.records;
                }
            }
            _ => {}
        }
    }
}

impl State {
    /// Whether a return is the first since an assignment that came just now, while the reader was at work.
    fn follows_assignment(&self, account: &ReaderAccount, step: &Move) -> bool {
        let Some(&assigned) = account.member.and_then(|member| self.assigned.get(member)) else {
            return false;
        };
        let cause = self.causes.get(account.key);
        let last_return = cause.and_then(|cause| self.repeats.get((account.key, *cause))?.returns.last());
        let start = account.start.and_then(|start| start.request.time);
        start.max(last_return) < assigned
            && elapsed(assigned, step.request.time).is_none_or(|delay| delay <= REACTION)
    }
}

fn cause(step: &Move, is_just_assigned: bool) -> Cause {
    match step.reason {
        _ if step.was_out_of_range => Cause::Other,
        StartReason::Beginning if step.lacks_commit => Cause::NoCommit,
        StartReason::Beginning if step.has_resumed => Cause::IgnoresCommit,
        StartReason::Committed => Cause::OldCommit,
        StartReason::Unknown => Cause::Other,
        _ if step.is_new_connection => Cause::Reconnect,
        StartReason::Chosen if is_just_assigned => Cause::Reassigned,
        _ => Cause::Seek,
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    report_expired_locks(state, report);
    report_returns(state, report);
}

/// A share group gets records again, since a member did not acknowledge them in time.
fn report_expired_locks(state: &State, report: &mut Report<'_>) {
    for (group, locks) in state.shares.iter() {
        let Some(timeout_ms) = locks.timeout_ms else { continue };
        let repeated = locks.repeated.saturating_sub(locks.released);
        let timeout = Duration::from_millis(timeout_ms.into());
        if repeated > 0
            && locks.longest >= timeout
            && elapsed(locks.held_since, locks.again.last()).is_some_and(|held| held >= timeout)
        {
            let detail = format!(
                "got {} again; {} takes {} to acknowledge records, and their lock expires after {timeout_ms} ms",
                counted(repeated, "record"),
                report.cluster.client_name(locks.client),
                locks.longest
            );
            report
                .add(&KIND, group, &locks.again, detail)
                // The first lock was taken at least its duration before the first record came again.
                .may_begin_at(locks.again.first().map(|first| first - timeout).min(locks.held_since))
                .lasts_until(locks.held_since.map(|since| since + locks.longest))
                .involves([Key::Client(locks.client)])
                .fact("repeated", repeated as i64)
                .fact("lockTimeoutMs", timeout_ms)
                .advise(
                    "Acknowledge sooner, such as with a lower max.poll.records. Or raise the group's lock duration, whose \
                     default is group.share.record.lock.duration.ms, which delays the records of a member that dies.",
                );
        }
    }
}

/// A reader goes back, or shares a partition with another one, and gets records again.
fn report_returns(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let all =
        state.repeats.iter().filter(|((_, cause), repeats)| *cause != Cause::Other && repeats.records > 0);
    for (cause, found) in report.imbalances(all.map(|((key, cause), repeats)| (key, cause, repeats))) {
        let records = found.sum(|_, repeats| repeats.records);
        let evidence = found.evidence(|repeats| repeats.returns.clone());
        let is_half = 2 * records >= found.sum(|account, _| account.tally.delivered);
        let has_resumed = matches!(cause, Cause::NoCommit | Cause::OldCommit);
        if records < REPEATED && !(is_half && has_resumed) {
            continue;
        }
        let (account, first) = found.parts[0];
        let detail = format!("got {} of {} again", counted(records, "record"), found.place(cluster));
        let finding = report.add_imbalance(&KIND, &found, &evidence, detail).fact("repeated", records as i64);
        let new = found.sum(|_, repeats| repeats.new).max(1);
        let is_discarded = found.sum(|_, repeats| repeats.advances) >= RETURNS
            && records >= DISCARDED.max(DISCARDED_EACH * new);
        let occasion = match first.occasion {
            Occasion::RestartOrRebalance => "after a restart or a rebalance ",
            Occasion::Rebalance => "after a rebalance ",
            Occasion::Unknown => "",
        };
        match cause {
            Cause::NoCommit if found.parts.iter().any(|(one, _)| one.has_tried_to_commit) => {
                finding.and("it had no committed offset yet, so it started from the beginning again").rate(Info, true)
            }
            Cause::NoCommit => finding
                .and(format!(
                    "it does not commit offsets for {}, so it starts from the beginning after a restart or a rebalance",
                    listed(found.parts.iter().map(|(one, _)| cluster.partition_name(one.partition)))
                ))
                .rate(Info, !cluster.coverage().is_whole(account.client))
                .advise(format!("With enable.auto.commit off, the application must commit. {}", KIND.action)),
            Cause::IgnoresCommit => finding
                .and("it seeks to the beginning although its group has a committed offset")
                .rate(Info, true)
                .advise("Unless it rebuilds its state that way, remove the seek that follows each assignment."),
            Cause::OldCommit => finding
                .and(format!("{occasion}it went back to its committed offset, {} in partition {}", first.offset, account.partition.index))
                .rate(Info, true),
            Cause::Rival => {
                let names = BTreeSet::from_iter([account.client].into_iter().chain(account.exceptions().rival));
                finding
                    .and(format!("two consumers ({}) read the same partition at the same time", listed(names.iter().map(|one| cluster.client_name(*one)))))
                    .rate(Info, evidence.duration() < Duration::from_secs(5) || evidence.count < RETURNS || names.len() == 1)
                    .advise("Subscribe instead of assigning partitions by hand, so that the group gives each to one member.")
            }
            Cause::Reassigned => finding
                .and(format!("right after an assignment it went back, last to offset {} of partition {}", first.offset, account.partition.index))
                .rate(Info, true)
                .advise("Some clients then drop what they have fetched ahead, so the application may have seen these only once. Otherwise look for a seek in its rebalance callback."),
            Cause::Seek if is_discarded => {
                let distinct = found.sum(|one, _| one.exceptions().repeated.count()).max(1);
                finding
                    .and(format!("it keeps going back and discards what it has fetched, so it gets each about {} times", records / distinct + 1))
                    .advise(
                        "Do not seek, pause or assign between polls, since that discards the records fetched ahead. If it \
                         must, reduce max.partition.fetch.bytes.",
                    )
            }
            Cause::Reconnect | Cause::Seek | Cause::Other => {
                let verb = if cause == Cause::Seek { "seeks back" } else { "connects again and goes back" };
                finding
                    .and(format!("it {verb}, last to offset {} of partition {}", first.offset, account.partition.index))
                    .rate(Info, true)
                    .advise("If that is not intended, look for a seek, a pause or a retry, or for a start at a fixed offset.")
            }
        };
        if let Some(newcomer) = first.newcomer {
            explain_rebalance(finding, newcomer, found.topic, cluster);
        }
    }
}

fn explain_rebalance(finding: &mut Finding, newcomer: Newcomer, topic: TopicKey, cluster: &Cluster) {
    let name = cluster.client_name(newcomer.client);
    match newcomer.only_topic {
        Some(other) if cluster.canonical(other) != topic => {
            let other = short(cluster.topic_name(other));
            finding.and(format!(
                "the rebalance came when another member ({name}) joined, which subscribes only to {other}"
            ));
            finding.action = format!("{} {}", finding.action, super::no_common_assignor::OWN_GROUP);
        }
        _ => _ = finding.and(format!("the rebalance came when another member ({name}) joined")),
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_restart_with_and_without_a_commit() {
        let talk = |committed: i64| {
            checked().repeat(2, 100, |talk, run| {
                let offset = if run == 0 { -1 } else { committed };
                talk.look_up(offset);
                talk.list_offset(-2, 0);
                talk.fetch(offset.max(0), 50 - offset.max(0) as usize, 50, &[]);
                if committed > 0 {
                    talk.commit(committed);
                }
            })
        };
        talk(-1).assert_cause(
            "records-repeated",
            Warning,
            "50 records of orders-0 again; it does not commit",
        );
        talk(10).assert_cause("records-repeated", Info, "40 records");
        assert_eq!(talk(50).found(), []);
    }

    /// A member that has committed `done` records gets one more, and gets it again after something has happened.
    /// `port` is that of the member that then looks up the offset.
    fn one_again(done: i64, port: u16, between: impl Fn(&mut Talk)) -> Vec<(&'static str, String)> {
        let mut talk = checked();
        talk.assign(Some("orders"));
        talk.look_up(0);
        talk.fetch(0, done as usize + 1, done + 1, &[]);
        between(&mut talk);
        let committed = [text("Topics.Name", "orders"), int("Topics.Partitions.CommittedOffset", done)];
        talk.group(port, ("OffsetFetch", 5), &committed[..1], &committed);
        talk.fetch(done, 1, done + 1, &[]);
        talk.details()
    }

    #[test]
    fn two_members_with_one_client_id_are_two() {
        let second_joins = |talk: &mut Talk| {
            let subscription = Value::Bytes(b"\0\0\0\0\0\x01\0\x07refunds\0\0\0\0".to_vec());
            let request = [
                text("MemberId", ""),
                text("ProtocolType", "consumer"),
                ("Protocols.Metadata", subscription),
            ];
            talk.group(
                50001,
                ("JoinGroup", 5),
                &request,
                &[text("MemberId", "member-2"), int("GenerationId", 2)],
            );
            talk.join("member-1", 2);
            talk.assign(Some("orders"));
        };
        let [(_, detail)] = &one_again(0, 50000, second_joins)[..] else { panic!("not one finding") };
        assert!(
            detail.contains("after a rebalance it went back") && detail.ends_with("only to refunds"),
            "{detail}"
        );
        // Much later, it is the application that goes back.
        let seeks = one_again(0, 50000, |talk| {
            second_joins(talk);
            talk.wait(4000);
        });
        assert!(!seeks[0].1.contains("rebalance"), "{seeks:?}");
        // One record among many is what any rebalance costs.
        assert_eq!(one_again(30, 50000, second_joins), []);
        // The new member is not to blame for a later generation.
        let later = one_again(0, 50000, |talk| {
            second_joins(talk);
            talk.join("member-1", 3);
        });
        assert!(!later[0].1.contains("another member"), "{later:?}");
    }

    #[test]
    fn a_consumer_that_is_started_again_is_another_member() {
        let found = one_again(0, 50001, |talk| {
            talk.close(50000, true);
            talk.group(50001, ("JoinGroup", 5), &[text("MemberId", "")], &[text("MemberId", "member-2")]);
        });
        assert!(
            found[0].1.contains("after a restart or") && !found[0].1.contains("another member"),
            "{found:?}"
        );
    }

    #[test]
    fn a_return_after_an_assignment_is_not_called_a_seek() {
        let detail = |pause: i64| {
            let mut talk = checked();
            talk.fetch(0, 50, 50, &[]);
            talk.assign(Some("orders"));
            talk.commit(10);
            talk.wait(pause);
            talk.fetch(10, 40, 50, &[]);
            talk.details().remove(0).1
        };
        assert!(detail(500).contains("right after an assignment") && detail(5000).contains("seeks back"));
    }

    #[test]
    fn a_share_consumer_outlasts_its_lock() {
        let talk = |work: i64| {
            checked().repeat(3, work, |talk, round| {
                let id = |path| (path, Value::Uuid([7; 16]));
                let request = [
                    id("Topics.TopicId"),
                    ints("Topics.Partitions.AcknowledgementBatches.AcknowledgeTypes", &[1]),
                ];
                let response = [
                    id("Responses.TopicId"),
                    int("AcquisitionLockTimeoutMs", 15_000),
                    ("Responses.Partitions.Records", records(5, 1, |_| {})),
                    int("Responses.Partitions.AcquiredRecords.LastOffset", 4),
                    int("Responses.Partitions.AcquiredRecords.DeliveryCount", i64::from(round) + 1),
                ];
                talk.group(50000, ("ShareFetch", 1), &request, &response);
            })
        };
        talk(20_000).assert_cause(
            "records-repeated",
            Warning,
            "got 10 records again; order-service takes 20.00 s",
        );
        assert_eq!(talk(1000).found(), []);
    }

    #[test]
    fn records_that_were_fetched_ahead_are_discarded() {
        let talk = |step: i64| {
            checked().repeat(12, 10, |talk, round| talk.fetch(i64::from(round) * step, 100, 1200, &[]))
        };
        talk(10).assert_cause("records-repeated", Warning, "discards what it has fetched");
        assert_eq!(talk(100).found(), []);
    }
}
