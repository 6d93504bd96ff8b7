//! Poll interval exceeded.

use std::hash::BuildHasher;

use super::prelude::*;
use crate::analysis::processes::has_kept_running;
use crate::analysis::settings::Library;

pub(super) static KIND: Kind = Kind {
    id: "poll-interval-exceeded",
    severity: Warning,
    title: "Poll interval exceeded",
    when: when! {
        any_of: [
            "A member leaves its group, giving the poll timeout as the reason.",
            "A member leaves its group without giving a reason, but keeps running. It had been a member \
             for at least one poll interval, and its commits were not advancing.",
        ],
        severity: "Always a warning.",
    },
    why: "The member loses its partitions, and any uncommitted records are redelivered.",
    action: "Poll more often, or increase max.poll.interval.ms. The drawback is that a hung member keeps its \
             partitions longer.",
    reference: "KIP-62",
    explains: &[
        (Link::Group, &[Id::RecordsRepeated, Id::RecordsSkipped, Id::NoCommits, Id::RecordsLate]),
        (
            Link::Group,
            &[
                Id::RebalanceLoop,
                Id::ConsumerStuck,
                Id::GrowingLag,
                Id::KeepsFailing,
                Id::SlowRebalance,
                Id::SessionExpired,
            ],
        ),
        (Link::Client, &[Id::ErrorBurst]),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("Reason,RebalanceTimeoutMs,MemberId,MemberEpoch").with(&[Previous("JoinGroup")]),
};

/// A member that changes its subscription joins again within this time. It matters if the old one is unknown.
const PAUSE: Duration = Duration::from_millis(100);
/// An automatic commit comes within 5 s of the poll before it, and a member commits once more as it leaves. Only a
/// commit between the two shows that the application was at work.
const AUTOMATIC_COMMIT: Duration = Duration::from_secs(6);
const LEAVING: Duration = Duration::from_secs(1);

/// The libraries whose members stay in the group however long processing takes. Their rebalance timeout only limits
/// the time to join again.
pub(super) const WITHOUT_POLL_TIMER: [Library; 4] =
    [Library::Kafkajs, Library::Sarama, Library::FranzGo, Library::KafkaGo];

pub(super) struct State {
    members: Rows<MemberKey, Polling, 0>,
    found: Rows<(ClientKey, GroupKey), Exceeded>,
}

/// A member since it last joined.
#[derive(Clone, Copy, Default)]
struct Polling {
    client: ClientKey,
    group: GroupKey,
    connection: u64,
    joined: Option<Time>,
    interval_ms: Option<i32>,
    /// A hash of the subscription.
    topics: Option<u64>,
    /// The request with which it left without a reason.
    left: Option<Stamp>,
    /// The times of its last two commits that advanced, at least [`LEAVING`] apart.
    advances: [Option<Time>; 2],
}

impl Polling {
    fn left_at(&self) -> Option<Time> {
        self.left?.time
    }

    /// Whether it has finished records between what would have been its last poll and its leave.
    fn has_worked(&self, last_poll: Option<Time>, left: Option<Time>) -> bool {
        let mut times = self.advances.into_iter().flatten();
        times.any(|time| {
            elapsed(last_poll, time).is_some_and(|since| since > AUTOMATIC_COMMIT)
                && elapsed(time, left).is_some_and(|until| until > LEAVING)
        })
    }
}

#[derive(Default)]
struct Exceeded {
    evidence: Evidence,
    interval_ms: Option<i32>,
    is_stated: bool,
    /// The time at which it was back in the group after it last left.
    returned: Option<Time>,
    /// Whether it has ever asked to join after leaving.
    has_polled_again: bool,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { members: Rows::new(budget), found: Rows::new(budget) }
    }

    fn member(&mut self, exchange: &Exchange, group: GroupKey, member: &Membership, cluster: &Cluster) {
        if !matches!(member.action, MemberAction::Joins | MemberAction::Leaves) {
            if let Some(found) = self.found.get_mut((exchange.client, group))
                && member.action == MemberAction::Heartbeat
            {
                found.returned = found.returned.or(exchange.last().time);
            }
            return;
        }
        let Some(known) = cluster.sender().and_then(|sender| self.members.at(sender.key)) else { return };
        known.client = exchange.client;
        known.group = group;
        known.connection = exchange.connection;
        known.interval_ms = member.rebalance_timeout_ms.filter(|time| *time > 0).or(known.interval_ms);
        let before = *known;
        if member.action == MemberAction::Joins {
            let topics = member
                .member
                .subscription
                .as_ref()
                .map(|topics| foldhash::fast::FixedState::default().hash_one(topics));
            known.joined = exchange.request.time;
            known.topics = topics;
            known.left = None;
            let keeps_subscription = match before.topics {
                Some(_) => before.topics == topics,
                None => elapsed(before.left_at(), exchange.request.time) >= Some(PAUSE),
            };
            if keeps_subscription {
                self.judge_silent_leave(before, exchange.request.time, cluster);
            }
            if let Some(found) = self.found.get_mut((exchange.client, group)) {
                found.has_polled_again = true;
            }
        } else if member.reason.contains("poll") {
            self.add_stated_timeout(before, exchange.request);
        } else if member.reason.is_empty() && exchange.request.is_whole {
            known.left = Some(exchange.request);
        }
    }

    fn booked(&mut self, entry: &LedgerEntry, exchange: &Exchange, _: &Ledger) {
        if let LedgerEntry::Committed(_, Commit { offset, before: Some(before), member: Some(key), .. }) =
            *entry
            && offset > before
            && let Some(member) = self.members.get_mut(key)
        {
            let [_, last] = member.advances;
            if last.is_none() || elapsed(last, exchange.request.time).is_some_and(|pause| pause >= LEAVING) {
                member.advances = [last, exchange.request.time];
            }
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, cluster: &Cluster) {
        let Some(&Sender { key, .. }) = cluster.sender() else { return };
        let time = closed.time().or(cluster.last_packet());
        if self.members.get(key).is_some_and(|member| member.connection == closed.connection.number)
            && let Some(member) = self.members.remove(key)
            && member.joined.is_some()
            && has_kept_running(member.left_at(), time)
        {
            self.judge_silent_leave(member, time, cluster);
        }
    }
}

impl State {
    /// Adds a member that names the poll timeout as its reason to leave.
    fn add_stated_timeout(&mut self, member: Polling, request: Stamp) {
        self.add(member, request, true);
    }

    /// Judges a member that left without a reason and was still there at a later time.
    fn judge_silent_leave(&mut self, member: Polling, time: Option<Time>, cluster: &Cluster) {
        let Some((left, interval)) = member.left.zip(member.interval_ms) else { return };
        let last_poll = left.time.map(|time| time - Duration::from_millis(interval.into()));
        // The capture must not lack a later join, or the end of the connection.
        let since = member.joined.and(last_poll).or(left.time);
        if !member.has_worked(last_poll, left.time)
            && cluster.coverage().has_all_messages(View::from(member.connection).requests(), since, time)
            && member.joined.is_none_or(|joined| {
                elapsed(joined, left.time).is_some_and(|time| time >= Duration::from_millis(interval.into()))
            })
        {
            self.add(member, left, false);
        }
    }

    fn add(&mut self, member: Polling, request: Stamp, is_stated: bool) {
        self.found.update((member.client, member.group), |found| {
            found.evidence.add_occurrence(request);
            found.interval_ms = member.interval_ms;
            found.returned = None;
            found.is_stated |= is_stated;
        });
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let end = report.end();
    for ((client, group), found) in state.found.iter() {
        let library = report.library(client);
        if !found.is_stated && WITHOUT_POLL_TIMER.contains(&library) {
            continue;
        }
        let name = cluster.group_name(group);
        let (detail, cause) = if found.is_stated {
            (
                format!("Left group {name}, giving the poll timeout as the reason."),
                "Slow processing or a blocked thread kept the application from polling in time.",
            )
        } else {
            (
                format!("Left group {name} without giving a reason, but kept running."),
                "The application did not poll in time. If the client log shows no poll timeout, the \
                 application unsubscribed instead.",
            )
        };
        let finding = report.add(&KIND, client, &found.evidence, detail).infer(cause);
        finding
            .involves([Key::Group(group)])
            .lasts_until(found.returned.or(end))
            .fact("group", name)
            .known("rebalanceTimeoutMs", found.interval_ms);
        if !found.has_polled_again {
            finding.and("The consumer did not rejoin before the capture ended.").advise(
                "If the consumer never rejoins, look for a blocked thread. If processing is just slow, \
                 compare the processing time with max.poll.interval.ms and poll more often.",
            );
        }
        if library.has("max.poll.records") {
            finding.action.push_str(" A lower max.poll.records shortens the time between polls.");
        }
        if let Some(interval) = found.interval_ms {
            finding.may_begin_at(
                found.evidence.first().map(|left| left - Duration::from_millis(interval.into())),
            );
            finding
                .and(format!("The rebalance timeout (usually the maximum poll interval) is {interval} ms."));
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn members_that_poll_too_late() {
        let found = |reason: &str| {
            checked()
                .repeat(1, 0, |talk, _| {
                    talk.group(50000, ("LeaveGroup", 5), &[text("Members.Reason", reason)], &[])
                })
                .found()
        };
        assert_eq!(found("consumer poll timeout has expired."), [("poll-interval-exceeded", 1)]);
        assert_eq!(found("the consumer is being closed"), []);
    }

    #[test]
    fn without_a_reason_the_times_decide() {
        let talk = |rounds: u16, stay: i64| {
            checked().repeat(rounds, 3000, |talk, _| {
                talk.assign(Some("orders"));
                talk.wait(stay);
                talk.group(50000, ("LeaveGroup", 1), &[text("MemberId", "member-1")], &[]);
            })
        };
        talk(2, 6200).assert_cause("poll-interval-exceeded", Warning, "is 6000 ms");
        assert_eq!(talk(2, 2000).found(), []);
        assert_eq!(talk(1, 6200).found(), []);
    }

    #[test]
    fn a_member_whose_commits_advance_has_polled() {
        let is_found = |working_seconds: i64| {
            let talk = checked().repeat(2, 3000, |talk, round| {
                let request = [text("MemberId", "member-1"), int("RebalanceTimeoutMs", 30_000)];
                talk.group(50000, ("JoinGroup", 5), &request, &[]);
                for second in 0..40 {
                    talk.commit(i64::from(round) * 100 + second.min(working_seconds));
                    talk.wait(1000);
                }
                talk.group(50000, ("LeaveGroup", 1), &request[..1], &[]);
            });
            talk.found().iter().any(|(id, _)| *id == "poll-interval-exceeded")
        };
        assert_eq!([10, 40].map(is_found), [true, false]);
    }

    #[test]
    fn only_some_libraries_have_a_poll_timeout() {
        let is_found = |client_id| {
            let mut talk = checked();
            talk.client_id = client_id;
            let talk = talk.repeat(2, 3000, |talk, _| {
                talk.assign(Some("orders"));
                talk.wait(6200);
                talk.group(50000, ("LeaveGroup", 1), &[text("MemberId", "member-1")], &[]);
            });
            talk.found().iter().any(|(id, _)| *id == "poll-interval-exceeded")
        };
        assert_eq!(["rdkafka", "sarama", "kafkajs"].map(is_found), [true, false, false]);
    }
}
