//! Rebalance storm.

use std::collections::BTreeSet;

use super::poll_interval_exceeded::WITHOUT_POLL_TIMER;
use super::prelude::*;
use crate::analysis::findings::Finding;
use crate::analysis::findings::tools::episode_log::note;
use crate::analysis::settings::Library;

pub(super) static KIND: Kind = Kind {
    id: "rebalance-loop",
    severity: Warning,
    title: "Rebalance storm",
    when: when! {
        any_of: [
            "A group rebalances ten times within 10 minutes. Rebalances caused by members starting or \
             stopping do not count.",
        ],
        severity: "Always a warning.",
    },
    why: "During a rebalance, members stop consuming, at least from the partitions that move.",
    action: "Check the coordinator log for each rebalance's reason.",
    reference: "KIP-345 and KIP-848",
    explains: &[
        (Link::Group, &[Id::RecordsRepeated, Id::RecordsSkipped, Id::NoCommits, Id::RecordsLate]),
        (Link::Group, &[Id::GrowingLag, Id::ConsumerStuck, Id::KeepsFailing]),
        (Link::Group, &[Id::CommitsStopped, Id::IdleMembers, Id::UnfinishedWork]),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("GenerationId,MemberEpoch,Reason").with(&[Pair]).examples(3),
};

/// The number of rebalances that are a loop, and their period. The capture may lack the connections of members that
/// start or stop, so there can be several when a group is deployed.
const LOOP: Threshold = Threshold::times(10).within(Duration::from_secs(600));
/// With cooperative assignors, members join again right after a rebalance that moves partitions.
const FOLLOW_UP: Duration = Duration::from_secs(2);

pub(super) struct State {
    groups: Rows<GroupKey, Group>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Cause {
    /// A client started or stopped.
    Expected,
    /// A member left, and joins again on the same connection.
    Returned,
    TimedOut,
    /// The coordinator no longer knew a member that is not known to have been silent.
    Removed,
    Rejoined,
}

struct Reason {
    cause: Cause,
    /// What preceded a rebalance.
    text: &'static str,
    action: &'static str,
}

const REASONS: [Reason; 4] = [
    Reason {
        cause: Cause::Returned,
        text: "a member left, or rejoined after leaving",
        action: "Keep members subscribed and running.",
    },
    Reason {
        cause: Cause::TimedOut,
        text: "a member's session timed out",
        action: "Look for process pauses, network outages, and processing that blocks heartbeats.",
    },
    Reason {
        cause: Cause::Removed,
        text: "the coordinator removed a member",
        action: "Check the coordinator log for why each member was removed. A member that does not rejoin in \
                 time is removed even if it sends heartbeats.",
    },
    Reason {
        cause: Cause::Rejoined,
        text: "an existing member rejoined",
        action: "Check the coordinator log for each rebalance's reason. Subscribe only once, and check \
                 whether topics that match a subscribed pattern keep being created and deleted.",
    },
];

#[derive(Default)]
struct Group {
    generation: i32,
    rebalances: Episodes<RebalanceStorm>,
    coordinator: Option<Endpoint>,
    last: Option<Time>,
    /// The first thing that happened since the last rebalance. Other members join again after it.
    cause: Option<Cause>,
    /// The member whose leaving is that cause.
    leaver: Option<MemberKey>,
    departure: Option<Departure>,
    /// Some of the clients that have left and joined again.
    returners: Vec<ClientKey>,
}

/// The last rebalance, if a member's leaving caused it. It counts once the member returns, and so has not stopped.
struct Departure {
    member: MemberKey,
    rebalance: Stamp,
}

impl Group {
    /// Counts the rebalance that led to the current generation.
    fn count(&mut self, rebalance: Stamp, cause: Option<Cause>, coordinator: Endpoint) {
        self.coordinator = Some(coordinator);
        let storm = self.rebalances.add(rebalance, &LOOP);
        storm.last_generation = self.generation;
        if let Some(cause) = cause {
            storm.causes[cause as usize] += 1;
        }
    }
}

#[derive(Default)]
struct RebalanceStorm {
    /// The number of rebalances with each cause.
    causes: [u64; 5],
    last_generation: i32,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { groups: Rows::new(budget) }
    }

    fn requested(&mut self, exchange: &Exchange, _: &[u8], cluster: &Cluster) {
        let Details::Membership(member) = &exchange.details else { return };
        let Some(key) = exchange.group() else { return };
        let Some(group) = self.groups.at(key) else { return };
        let follows = !member.is_new
            && group.last.is_some()
            && elapsed(group.last, exchange.request.time).is_none_or(|pause| pause <= FOLLOW_UP)
            && !changes_subscription(member, key, cluster);
        let cause = match (member.action, cluster.sender().map(|sender| sender.standing)) {
            (MemberAction::Joins, Some(Standing::Left)) => Cause::Returned,
            (MemberAction::Joins, Some(Standing::Joined | Standing::Removed)) if !follows => Cause::Rejoined,
            (MemberAction::Joins | MemberAction::Leaves, _) => Cause::Expected,
            _ => return,
        };
        let sender = cluster.sender().map(|sender| sender.key);
        if group.cause.is_none() && member.action == MemberAction::Leaves {
            group.leaver = sender;
        }
        if cause == Cause::Returned {
            note(&mut group.returners, exchange.client);
        }
        if cause == Cause::Returned
            && let Some(departure) = group.departure.take_if(|departure| Some(departure.member) == sender)
        {
            group.count(departure.rebalance, Some(cause), exchange.broker);
        }
        if group.cause.is_none() || cause == Cause::Returned {
            group.cause = Some(cause);
        }
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, cluster: &Cluster) {
        if exchange.status().code() != Some(UNKNOWN_MEMBER_ID) {
            return;
        }
        let Some(sender) = cluster.sender() else { return };
        let Some(group) = self.groups.get_mut(sender.key.group) else { return };
        if sender
            .presence
            .is_some_and(|member| member.outlasts_session(member.silence_before(exchange, cluster)))
        {
            group.cause = Some(Cause::TimedOut);
        } else if sender.standing != Standing::Left && group.cause != Some(Cause::TimedOut) {
            group.cause = Some(Cause::Removed);
        }
    }

    fn member(&mut self, exchange: &Exchange, group: GroupKey, member: &Membership, cluster: &Cluster) {
        let Some(group) = self.groups.get_mut(group) else { return };
        let Some(generation) =
            member.generation.filter(|new| exchange.succeeded() && *new > group.generation)
        else {
            return;
        };
        // The first one may have begun before the capture.
        if std::mem::replace(&mut group.generation, generation) > 0 {
            let before = std::mem::replace(&mut group.last, exchange.last().time);
            let cause = group.cause.take();
            let is_unexpected = match cause {
                Some(Cause::Expected) => false,
                Some(Cause::Returned | Cause::TimedOut | Cause::Removed) => true,
                // The request of a member that starts or stops can be missing.
                Some(Cause::Rejoined) | None => cluster.coverage().has_all_messages(
                    View::from(exchange.broker).requests(),
                    before.or(exchange.request.time),
                    group.last,
                ),
            };
            group.departure =
                group.leaver.take().map(|member| Departure { member, rebalance: exchange.last() });
            if is_unexpected {
                group.departure = None;
                group.count(exchange.last(), cause, exchange.broker);
            }
        }
    }
}

/// Whether a request names other topics than its member subscribed to before.
fn changes_subscription(request: &Membership, group: GroupKey, cluster: &Cluster) -> bool {
    let Some(new) = &request.member.subscription else { return false };
    let known = cluster.group(group).and_then(|group| group.members.get(&request.member.id));
    let Some(old) = known.and_then(|member| member.subscription.as_ref()) else { return false };
    BTreeSet::from_iter(old) != BTreeSet::from_iter(new)
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (key, group) in state.groups.iter() {
        let Some(episode) = group.rebalances.worst() else { continue };
        let rebalances = episode.evidence.count;
        let generation = episode.facts.last_generation;
        let detail = format!("Rebalanced {rebalances} times and reached generation {generation}.");
        let libraries = Vec::from_iter(group.returners.iter().map(|client| report.library_in(key, *client)));
        let finding = report
            .add(&KIND, key, &episode.evidence, detail)
            .recurred(group.rebalances.total())
            .in_brief(format!("Rebalance storm, {rebalances} rebalances"))
            .lacks_cause(KIND.action)
            .may_begin_at(episode.evidence.last())
            .involves(group.coordinator.map(Key::Broker))
            .fact("generation", generation);
        let count = |reason: &&Reason| episode.facts.causes[reason.cause as usize];
        if let Some(reason) = REASONS.iter().max_by_key(count).filter(|reason| count(reason) > 0) {
            finding
                .and(format!("In {} of these rebalances, {}.", count(&reason), reason.text))
                .advise(reason.action);
            if reason.cause == Cause::Returned {
                explain_returns(finding, &libraries);
            }
        }
    }
}

/// Says why members with these libraries leave and join again. Only some libraries have a poll interval.
fn explain_returns(finding: &mut Finding, libraries: &[Library]) {
    if libraries.iter().all(|library| WITHOUT_POLL_TIMER.contains(library)) {
        finding.infer("The application keeps stopping its consumer and starting it again.");
        return;
    }
    // The finding is about the group, so its advice is not translated for these clients.
    let mut names = libraries.iter().map(|library| library.config("max.poll.interval.ms")?.name.as_deref());
    let first = names.next().flatten();
    match first {
        Some(name) if names.all(|other| other == first) => finding.because(
            "Members exceed their poll interval, or unsubscribe and resubscribe.",
            format!("Keep members subscribed, and process records within {name}."),
        ),
        _ => finding.because(
            "Members unsubscribe and resubscribe, or exceed a poll interval if their library has one.",
            "Keep members subscribed and running. If their library limits the time between polls, process \
             records within that limit.",
        ),
    };
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    const GROUP: (&str, &str) = ("GroupId", "billing");

    #[test]
    fn rebalances_have_a_cause() {
        let found = |count: i64, error: i64, interval: i64| {
            let mut talk = checked();
            talk.output.ignored.push("session-expired".to_owned());
            for generation in 1..=count {
                talk.join("member-1", generation);
                talk.wait(interval);
                talk.heartbeat(error);
            }
            talk.details()
        };
        let timed_out = "Rebalanced 11 times and reached generation 12. In 11 of these rebalances, a \
                         member's session timed out.";
        assert_eq!(found(12, 25, 11_000), [("rebalance-loop", timed_out.to_owned())]);
        // Its session lasts for 10 s.
        let removed = "Rebalanced 11 times and reached generation 12. In 11 of these rebalances, the \
                       coordinator removed a member.";
        assert_eq!(found(12, 25, 6000), [("rebalance-loop", removed.to_owned())]);
        let rejoined = "Rebalanced 10 times and reached generation 12. In 10 of these rebalances, an \
                        existing member rejoined.";
        assert_eq!(found(12, 0, 6000), [("rebalance-loop", rejoined.to_owned())]);
        assert_eq!(found(8, 25, 6000), []);
        assert_eq!(found(12, 25, 100_000), []);
        // Cooperative assignors need a second rebalance.
        assert_eq!(found(12, 0, 1000), []);
    }

    #[test]
    fn a_join_with_other_topics_is_no_follow_up() {
        let is_found = |subscriptions: [&[u8; 16]; 2]| {
            let talk = checked().repeat(14, 1000, |talk, number| {
                let topics = subscriptions[usize::from(number % 2)];
                let subscription = Value::Bytes([&b"\0\0\0\0\0\x02"[..], topics, &[0; 4]].concat());
                let member = text("MemberId", "member-1");
                let request =
                    [member.clone(), text("ProtocolType", "consumer"), ("Protocols.Metadata", subscription)];
                let generation = int("GenerationId", i64::from(number) + 1);
                let response = [member, generation, ("Members", Value::Array(Vec::new()))];
                talk.group(50000, ("JoinGroup", 5), &request, &response);
            });
            talk.found().iter().any(|(id, _)| *id == "rebalance-loop")
        };
        let usual = b"\0\x06orders\0\x06quotes";
        assert!(is_found([usual, b"\0\x06orders\0\x06export"]));
        assert!(!is_found([usual, b"\0\x06quotes\0\x06orders"]));
    }

    #[test]
    fn members_that_start_and_stop_are_no_loop() {
        let found = |is_new_client: bool| {
            let mut talk = checked();
            for generation in 1..=12 {
                let port = if is_new_client { 50000 + generation as u16 } else { 50000 };
                let group = (GROUP.0, Value::from(GROUP.1));
                let response = [("GenerationId", Value::Int(generation))];
                talk.exchange(port, ("JoinGroup", 5), 1, std::slice::from_ref(&group), &response);
                talk.wait(5000);
                talk.exchange(port, ("LeaveGroup", 3), 1, &[group], &[]);
                talk.wait(5000);
            }
            talk.found()
        };
        assert_eq!(found(true), []);
        assert_eq!(found(false), [("rebalance-loop", 11)]);
    }

    #[test]
    fn the_poll_interval_is_named_only_to_libraries_that_have_one() {
        let advice = |client_id, assignor| {
            let mut talk = checked();
            talk.client_id = client_id;
            let talk = talk.repeat(12, 3000, |talk, round| {
                let response = [int("GenerationId", i64::from(round) + 1), text("ProtocolName", assignor)];
                talk.group(50000, ("JoinGroup", 5), &[], &response);
                talk.wait(3000);
                talk.group(50000, ("LeaveGroup", 3), &[], &[]);
            });
            let found = talk.findings().into_iter().find(|found| found.kind.id == "rebalance-loop").unwrap();
            found.detail + &found.action
        };
        assert!(advice("rdkafka", "range").contains("within max.poll.interval.ms."));
        assert!(advice("aiokafka-0.12.0", "range").contains("within max_poll_interval_ms."));
        for (client_id, assignor) in
            [("kafkajs", "own"), ("sarama", "range"), ("mailer", "RoundRobinAssigner")]
        {
            assert!(!advice(client_id, assignor).contains("poll"), "{client_id}");
        }
        let unknown = advice("mailer", "range");
        assert!(unknown.contains("If their library limits") && !unknown.contains("max.poll"), "{unknown}");
    }

    #[test]
    fn leaving_counts_if_the_member_returns() {
        let is_found = |is_new_client: bool| {
            let talk = checked().repeat(8, 2500, |talk, round| {
                let port = if is_new_client { 50001 + round } else { 50001 };
                let generation = 2 * i64::from(round) + 2;
                talk.group(port, ("JoinGroup", 5), &[], &[int("GenerationId", generation)]);
                talk.wait(2500);
                talk.group(port, ("LeaveGroup", 3), &[], &[]);
                talk.join("member-1", generation + 1);
            });
            talk.found().iter().any(|(id, _)| *id == "rebalance-loop")
        };
        assert_eq!([false, true].map(is_found), [true, false]);
    }

    #[test]
    fn the_generation_is_that_of_the_storm() {
        let mut talk =
            checked().repeat(12, 6000, |talk, number| talk.join("member-1", i64::from(number) + 1));
        talk.wait(3_600_000);
        talk.join("member-1", 13);
        assert!(talk.details().iter().any(|(_, detail)| detail.contains("reached generation 12.")));
    }
}
