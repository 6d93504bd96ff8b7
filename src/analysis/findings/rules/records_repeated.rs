//! Records are redelivered.

use std::collections::BTreeSet;

use super::prelude::*;
use super::restart_loop::groups_that_never_commit;
use crate::analysis::findings::Finding;
use crate::analysis::findings::tools::imbalances::Imbalance;

pub(super) static KIND: Kind = Kind {
    id: "records-repeated",
    severity: Warning,
    title: "Records are redelivered",
    when: when! {
        any_of: [
            "At least 20 records of a topic are redelivered to a consumer.",
            "A consumer rewinds to its committed offset, or to the beginning if it has no committed offset. At \
             least a third of the records it receives are redeliveries.",
            "Records are redelivered after a share consumer holds them beyond the lock duration.",
        ],
        severity: "Warning if the cause is missing commits, two consumers on one partition, repeated seeks \
                   or an expired lock. Otherwise info.",
    },
    why: "The application processes these records twice, unless the client had only prefetched them.",
    action: "Commit after processing, before closing, and when partitions are revoked. After a crash, \
             uncommitted records are still redelivered.",
    reference: "Kafka documentation, message delivery semantics",
    explains: &[
        (Link::Group, &[Id::NoCommits, Id::RequestRefused, Id::DuplicateWrites, Id::UnusualRecords]),
        (Link::Partition, &[Id::GrowingLag, Id::RecordsLate]),
    ],
    harm: Harm::Records,
    role: Role::Damage,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Ledger])
        .and_fields("FetchOffset,CommittedOffset,Offset,LogStartOffset"),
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
                    repeats.returns.add_occurrence(exchange.last());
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
            let records = counted(repeated, "record");
            let client = report.cluster.client_name(locks.client);
            report
                .add(&KIND, group, &locks.again, format!("The broker redelivered {records}."))
                .and(format!("Client {client} took up to {} to acknowledge records.", locks.longest))
                .and(format!("The acquisition lock expires after {timeout_ms} ms."))
                .infer("The locks expired before the consumer had finished processing.")
                .in_brief(format!("{records} redelivered"))
                .with_figure(repeated)
                .with_toll(repeated, "redelivered")
                .with_role(Role::Independent)
                // The first lock was taken at least its duration before the first record came again.
                .may_begin_at(locks.again.first().map(|first| first - timeout).min(locks.held_since))
                .lasts_until(locks.held_since.map(|since| since + locks.longest))
                .involves([Key::Client(locks.client)])
                .fact("repeated", repeated as i64)
                .fact("lockTimeoutMs", timeout_ms)
                .fact("clientId", client)
                .fact("longestMs", locks.longest.as_millis())
                .advise(
                    "Acknowledge sooner, for example with a lower max.poll.records. Or raise the group's \
                     lock duration, which defaults to group.share.record.lock.duration.ms. A longer lock \
                     delays redelivery when a member dies.",
                );
        }
    }
}

/// A reader goes back, or shares a partition with another one, and gets records again.
fn report_returns(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let never_commit = groups_that_never_commit(report);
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
        let amount = counted(records, "record");
        let detail = format!("The broker redelivered {amount} from {}.", found.place(cluster));
        let finding = report
            .add_imbalance(&KIND, &found, &evidence, detail)
            .in_brief(format!("{amount} redelivered"))
            .with_figure(records)
            .with_toll(records, "redelivered")
            .fact("repeated", records as i64);
        let ends_in_order = found.reader.group().is_some_and(|group| never_commit.contains(&group));
        explain_return(finding, cause, &found, &evidence, ends_in_order, cluster);
        if let Some(newcomer) = found.parts[0].1.newcomer {
            explain_rebalance(finding, newcomer, found.topic, cluster);
        }
    }
}

fn explain_return(
    finding: &mut Finding,
    cause: Cause,
    found: &Imbalance<'_, &Repeats>,
    evidence: &Evidence,
    ends_in_order: bool,
    cluster: &Cluster,
) {
    let (account, first) = found.parts[0];
    let records = found.sum(|_, repeats| repeats.records);
    let new = found.sum(|_, repeats| repeats.new).max(1);
    let is_discarded =
        found.sum(|_, repeats| repeats.advances) >= RETURNS && records >= DISCARDED.max(DISCARDED_EACH * new);
    let opening = match first.occasion {
        Occasion::RestartOrRebalance => "After a restart or rebalance, the consumer",
        Occasion::Rebalance => "After a rebalance, the consumer",
        Occasion::Unknown => "The consumer",
    };
    let target = format!("offset {} of partition {}", first.offset, account.partition.index);
    if cause != Cause::Rival {
        finding.fact("rewoundTo", first.offset).fact("examplePartition", account.partition.index);
    }
    match cause {
        Cause::NoCommit if found.parts.iter().any(|(one, _)| one.has_tried_to_commit) => finding
            .and("With no committed offset yet, the consumer started over from the beginning.")
            .rate(Info, true),
        Cause::NoCommit => {
            let names = listed(found.parts.iter().map(|(one, _)| cluster.partition_name(one.partition)));
            finding
                .and(format!("The capture shows no offset commit for {names}."))
                .and("With no committed offset, the consumer started over from the beginning.")
                .rate(Info, !cluster.coverage().is_whole(account.client));
            let (habit, remedy) = if ends_in_order {
                (
                    "not even when it leaves the group",
                    "With enable.auto.commit off, the application must commit. Commit after processing and before \
                     closing. If the consumer is not meant to stop, also check the application log for an error."
                        .to_owned(),
                )
            } else {
                let remedy = "Check the application log for a crash. With enable.auto.commit off, the application \
                              must commit.";
                ("or stops before its first commit", format!("{remedy} {}", KIND.action))
            };
            finding.because(
                format!("The application never commits, {habit}. Each restart or rebalance then replays everything."),
                remedy,
            )
        }
        Cause::IgnoresCommit => finding
            .and("The consumer rewound to the beginning despite having a committed offset.")
            .infer("The application seeks to the beginning when it is assigned partitions.")
            .rate(Info, true)
            .advise("Remove the seek, unless the application needs it to rebuild its state."),
        Cause::OldCommit => finding.and(format!("{opening} rewound to committed {target}.")).rate(Info, true),
        Cause::Rival => {
            let clients = BTreeSet::from_iter(account.exceptions().rival.unwrap_or([account.client; 2]));
            let names = Vec::from_iter(clients.iter().map(|one| cluster.client_name(*one)));
            let is_short = evidence.duration() < Duration::from_secs(5) || evidence.count < RETURNS;
            let who = match &names[..] {
                [first, second] if first != second => format!("Consumers {first} and {second}"),
                _ if account.exceptions().rival.is_some() => {
                    format!("Two consumers with client id {}", names[0])
                }
                _ => format!("Consumer {} and another consumer", names[0]),
            };
            finding
                .and(format!("{who} fetched the same partition concurrently."))
                .fact("clientIds", names)
                .rate(Info, is_short || clients.len() == 1)
                .advise(
                    "Check whether a consumer assigns partitions manually, or kept fetching after it lost \
                     its membership. Subscribe instead of assigning, so that the group gives each \
                     partition to one member.",
                )
        }
        Cause::Reassigned => finding
            .and(format!("Right after an assignment, the consumer rewound to {target}."))
            .infer(
                "Some clients discard prefetched records when their assignment changes, so the application \
                 may have seen these records only once.",
            )
            .rate(Info, true)
            .advise("If the application saw duplicates, look for a seek in its rebalance callback."),
        Cause::Seek if is_discarded => {
            let distinct = found.sum(|one, _| one.exceptions().repeated.count()).max(1);
            let times = records / distinct + 1;
            finding
                .and(format!("The consumer kept rewinding and fetched each record about {times} times."))
                .because(
                    "The application seeks, pauses or assigns partitions between polls, which discards \
                     prefetched records.",
                    "Avoid seek, pause and assign calls between polls. If you need them, reduce \
                     max.partition.fetch.bytes.",
                )
        }
        Cause::Reconnect | Cause::Seek | Cause::Other => {
            // A seek looks the same as a library that drops what it has prefetched, or as another member.
            finding.and(format!("The fetch position went back, for example to {target}.")).rate(Info, true).advise(
                "If the application saw duplicates, check it for a seek, a retry or a hard-coded start offset. \
                 Clients also discard prefetched records after a pause, an error or a leader change.",
            )
        }
    };
}

fn explain_rebalance(finding: &mut Finding, newcomer: Newcomer, topic: TopicKey, cluster: &Cluster) {
    let name = cluster.client_name(newcomer.client);
    finding
        .and(format!("The rebalance began when another member ({name}) joined."))
        .fact("joinedClientId", name);
    if let Some(other) = newcomer.only_topic.filter(|other| cluster.canonical(*other) != topic) {
        finding.and(format!("The new member subscribes only to topic {}.", short(cluster.topic_name(other))));
        finding.action = format!("{} {}", finding.action, super::no_common_assignor::OWN_GROUP);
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
            "redelivered 50 records from orders-0. The capture shows no offset commit",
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
            detail.contains("After a rebalance, the consumer rewound")
                && detail.ends_with("only to topic refunds."),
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
            found[0].1.contains("After a restart or") && !found[0].1.contains("another member"),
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
        assert!(
            detail(500).contains("Right after an assignment")
                && detail(5000).contains("The fetch position went back, for example to offset 10")
        );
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
            "redelivered 10 records. Client order-service took up to 20.00 s",
        );
        assert_eq!(talk(1000).found(), []);
    }

    #[test]
    fn records_that_were_fetched_ahead_are_discarded() {
        let talk = |step: i64| {
            checked().repeat(12, 10, |talk, round| talk.fetch(i64::from(round) * step, 100, 1200, &[]))
        };
        talk(10).assert_cause("records-repeated", Warning, "discards prefetched records");
        assert_eq!(talk(100).found(), []);
    }
}
