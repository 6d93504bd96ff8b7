//! Group members without partitions.

use std::collections::BTreeMap;

use super::prelude::*;
use crate::analysis::Protocol;
use crate::analysis::findings::Finding;
use crate::analysis::findings::views::failures::view_since;

pub(super) static KIND: Kind = Kind {
    id: "idle-members",
    severity: Warning,
    title: "Group members without partitions",
    when: when! {
        any_of: [
            "A member has no partitions for 10 s and gets none later. Standbys in a streams group do not \
             count.",
            "A member has no partitions for 2 s, and the group has more members than partitions.",
        ],
        severity: "Warning if a member is idle for 10 s, otherwise info.",
    },
    why: "A member without partitions consumes nothing, and is useful only as a standby.",
    action: "Check in the application which topics each member subscribes to. List the assignments with \
             kafka-consumer-groups.sh --describe --members --verbose.",
    reference: "Kafka documentation, partition.assignment.strategy",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("AssignedPartitions,TopicPartitions,MemberId").with(&[Pair]).examples(2),
};

/// Incremental protocols leave a new member empty for up to two heartbeats.
const IDLE: Duration = Duration::from_secs(10);
const SURPLUS: Duration = Duration::from_secs(2);

pub(super) struct State(Rows<MemberKey, Idle>);

#[derive(Default)]
struct Idle {
    client: ClientKey,
    evidence: Evidence,
    /// The generation in which it got its assignment.
    generation: Option<i32>,
    /// The connection of its last request.
    connection: u64,
    protocol: Protocol,
    members: usize,
    /// Whether the group is known to use an assignor other than range.
    has_other_assignor: bool,
    /// The numbers of topics and partitions that it subscribes to. The latter is unknown with a pattern on the broker.
    topics: usize,
    partitions: Option<usize>,
    /// The reason that the coordinator gives a member of a streams group.
    status: String,
}

impl Idle {
    /// Whether the capture can lack an assignment since the last request of the member.
    fn may_be_assigned(&self, exchange: &Exchange, member: &Membership, cluster: &Cluster) -> bool {
        if member.protocol == Protocol::Classic {
            return member.action == MemberAction::Heartbeat && member.sent_generation != self.generation;
        }
        let view = view_since(self.connection, exchange);
        !cluster.coverage().is_complete_since(view, self.evidence.last())
    }
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn member(&mut self, exchange: &Exchange, group: GroupKey, member: &Membership, cluster: &Cluster) {
        if !exchange.succeeded() {
            return;
        }
        let Some(&Sender { key, .. }) = cluster.sender() else { return };
        // A member of a streams group can be a standby by design, so it only counts if the coordinator names a reason.
        let may_be_standby = member.protocol == Protocol::Streams && member.status.is_empty();
        match member.assigned() {
            Some(count) if count > 0 || may_be_standby => _ = self.0.remove(key),
            Some(_) => {
                let new = || Idle {
                    client: exchange.client,
                    evidence: Evidence::of(exchange.last()),
                    protocol: member.protocol,
                    ..Idle::default()
                };
                if let Some(idle) = self.0.at_or(key, new) {
                    idle.generation = member.sent_generation;
                }
            }
            None if self.0.get(key).is_some_and(|idle| idle.may_be_assigned(exchange, member, cluster)) => {
                self.0.remove(key);
            }
            // The time of a rebalance only counts if the member is idle after it.
            None if member.action != MemberAction::Heartbeat => return,
            None => {}
        }
        let Some((idle, known)) = self.0.get_mut(key).zip(cluster.group(group)) else { return };
        idle.evidence.extend_to(exchange.last().time);
        idle.connection = exchange.connection;
        if !member.status.is_empty() {
            idle.status = short(&member.status);
        }
        idle.members = idle.members.max(known.members.len());
        idle.has_other_assignor = !matches!(&*known.assignor, "" | "range");
        if let Some(own) = known.members.get(&member.member.id)
            && let Some(topics) = &own.subscription
            && !own.has_pattern
        {
            idle.topics = topics.len();
            idle.partitions =
                topics.iter().map(|topic| Some(cluster.topic(*topic)?.partition_count? as usize)).sum();
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let mut groups: BTreeMap<_, Vec<&Idle>> = BTreeMap::new();
    for (MemberKey { group, .. }, idle) in state.0.iter() {
        let is_surplus = idle.partitions.is_some_and(|partitions| idle.members > partitions);
        if idle.evidence.duration() >= if is_surplus { SURPLUS } else { IDLE } {
            groups.entry(group).or_default().push(idle);
        }
    }
    for (group, all) in groups {
        let mut evidence = Evidence::default();
        all.iter().for_each(|idle| evidence.merge(&idle.evidence));
        let detail = format!(
            "No partitions were assigned to {}.",
            listed_as("member", all.iter().map(|idle| cluster.client_name(idle.client)))
        );
        let refusal = report.failures_of(all[0].client).iter().find_map(|failure| {
            if failure.api != METADATA || failure.success.is_some() {
                return None;
            }
            Some(format!(
                "The member's Metadata requests failed with {} for topic {}.",
                error_text(failure.code),
                short(cluster.topic_name(failure.topic?))
            ))
        });
        let finding = report
            .add(&KIND, group, &evidence, detail)
            .fact("clients", listed(all.iter().map(|idle| cluster.client_name(idle.client))))
            .involves(all.iter().map(|idle| Key::Client(idle.client)));
        finding.rate(Info, all.iter().all(|idle| idle.evidence.duration() < IDLE));
        // At first, it is normal for a member to have no partitions.
        finding.may_begin_at(evidence.first().map(|first| first + IDLE).min(evidence.last()));

        if let Idle { members, partitions: Some(partitions), .. } = *all[0] {
            finding.and(format!(
                "The capture shows {} for {}.",
                counted(members, "member"),
                counted(partitions, "partition")
            ));
            finding.fact("members", members as i64).fact("partitions", partitions as i64);
        }
        explain(finding, all[0], refusal);
    }
}

enum Cause {
    /// The coordinator of a streams group states it.
    Stated,
    NoSubscription,
    Surplus,
    /// A sentence on a topic for which the member gets no metadata.
    NoMetadata(String),
    RangeAssignor,
    UnknownInShareGroup,
    Unknown,
}

fn find_cause(idle: &Idle, refusal: Option<String>) -> Cause {
    let is_share = idle.protocol == Protocol::Share;
    match (idle.partitions, refusal) {
        _ if !idle.status.is_empty() => Cause::Stated,
        (Some(0), _) if idle.topics == 0 => Cause::NoSubscription,
        (Some(partitions @ 1..), _) if idle.members > partitions && !is_share => Cause::Surplus,
        (_, Some(refusal)) => Cause::NoMetadata(refusal),
        _ if is_share => Cause::UnknownInShareGroup,
        (Some(_), _) if idle.topics > 1 && idle.members > 1 && !idle.has_other_assignor => {
            Cause::RangeAssignor
        }
        _ => Cause::Unknown,
    }
}

/// `refusal` is a sentence on a topic for which the member gets no metadata.
fn explain(finding: &mut Finding, idle: &Idle, refusal: Option<String>) {
    match find_cause(idle, refusal) {
        Cause::Stated => finding.quote(&idle.status).advise(
            "Fix the problem that the coordinator reports, such as a missing source topic. No tasks are \
             assigned until then.",
        ),
        Cause::NoSubscription => finding.and("The member's subscription was empty.").advise(
            "Check the consumer's topic list. A pattern matches only topics that exist and that the client \
             may describe.",
        ),
        Cause::Surplus => finding.configured().because(
            "The group has more members than partitions.",
            "Run fewer members, or add partitions. Adding partitions cannot be undone and moves keys, so \
             their records can be consumed out of order.",
        ),
        Cause::NoMetadata(refusal) => finding.and(refusal).because(
            "The topic cannot be assigned because its metadata is unavailable.",
            "Fix the Metadata error first.",
        ),
        Cause::RangeAssignor => finding.because(
            "The range assignor distributes each topic separately, which leaves some members out.",
            advice_on_range(idle.protocol),
        ),
        Cause::UnknownInShareGroup => finding.lacks_cause(
            "Check that the topics exist and that the share coordinator is available. A share group can have \
             more members than partitions.",
        ),
        Cause::Unknown => finding.lacks_cause(KIND.action),
    };
}

fn advice_on_range(protocol: Protocol) -> String {
    match protocol {
        // Round-robin is eager like range, so every library can list the two together.
        Protocol::Classic => format!(
            "Check partition.assignment.strategy. If the group uses the range assignor, switch to round-robin: {}.",
            super::no_common_assignor::IN_TWO_RESTARTS
        ),
        _ => "If the group uses the range assignor, set group.remote.assignor to uniform on all members."
            .to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;
    use crate::analysis::findings::{Evidence, Finding, Subject};

    #[test]
    fn the_status_of_a_streams_group_is_quoted() {
        let talk = |status: &str| {
            checked().repeat(4, 5000, |talk, _| {
                let request = [text("MemberId", "member-1"), int("MemberEpoch", 1)];
                let response = [
                    int("MemberEpoch", 1),
                    text("Status.StatusDetail", status),
                    ("ActiveTasks", Value::Array(Vec::new())),
                ];
                talk.group(50000, ("StreamsGroupHeartbeat", 0), &request, &response);
            })
        };
        talk("Source topics orders are missing.").assert_cause(
            "idle-members",
            Warning,
            "Source topics orders are missing",
        );
        assert_eq!(talk("").found(), []);
    }

    #[test]
    fn an_empty_assignment_must_last() {
        let talk = |then: Option<&str>| {
            let talk = checked().repeat(2, 3000, |talk, round| talk.assign(then.filter(|_| round == 1)));
            talk.repeat(4, 3000, |talk, _| talk.heartbeat(0))
        };
        talk(None).assert_cause(
            "idle-members",
            Warning,
            "No partitions were assigned to member order-service",
        );
        assert_eq!(talk(Some("orders")).found(), []);
    }

    #[test]
    fn the_assignment_of_a_later_generation_is_unknown() {
        let found = |generation| {
            let heartbeat = [text("MemberId", "member-1"), int("GenerationId", generation)];
            let talk = checked().repeat(1, 3000, |talk, _| talk.assign(None));
            talk.repeat(4, 3000, |talk, _| talk.group(50000, ("Heartbeat", 3), &heartbeat, &[])).found()
        };
        assert_eq!(found(0), [("idle-members", 1)]);
        assert_eq!(found(2), []);
    }

    #[test]
    fn the_advice_needs_its_condition() {
        let action = |members, topics, partitions, has_other_assignor| {
            let idle = super::Idle { members, topics, partitions, has_other_assignor, ..Default::default() };
            let mut finding =
                Finding::new(&super::KIND, Subject::Clients, Evidence::default(), String::new());
            super::explain(&mut finding, &idle, None);
            advice_of(&finding)
        };
        assert!(action(3, 1, Some(2), false).starts_with("Run fewer members"));
        assert!(action(3, 2, Some(4), false).contains("round-robin: list both assignors"));
        assert!(action(1, 0, Some(0), false).starts_with("Check the consumer's topic list"));
        for unknown in [action(3, 2, Some(4), true), action(1, 2, Some(4), false), action(1, 1, None, false)]
        {
            assert!(unknown.starts_with("The capture does not show the cause"), "{unknown}");
        }
    }

    #[test]
    fn a_denied_topic_is_not_assigned() {
        let action = |error| {
            let mut talk = checked();
            talk.metadata(50000, "10.0.0.2", &[int("Topics.ErrorCode", error)]);
            talk.assign(None);
            talk.repeat(5, 3000, |talk, _| talk.heartbeat(0)).action("idle-members")
        };
        assert!(action(29).starts_with("Fix the Metadata error"));
        assert!(action(0).starts_with("The capture does not show the cause"));
    }

    #[test]
    fn a_coordinator_that_fails_soon_after_the_join_is_the_cause() {
        let is_explained = |pause| {
            let talk = checked().repeat(1, pause, |talk, _| talk.assign(None)).repeat(6, 3000, |talk, _| {
                talk.client_id = "order-service";
                talk.heartbeat(0);
                talk.client_id = "monitor";
                let request = [text("Key", "billing")];
                talk.exchange(50001, ("FindCoordinator", 3), 1, &request, &[int("ErrorCode", 15)]);
            });
            talk.findings().iter().find(|found| found.kind.id == "idle-members").unwrap().cause.is_some()
        };
        assert_eq!([1000, 30_000].map(is_explained), [true, false]);
    }
}
