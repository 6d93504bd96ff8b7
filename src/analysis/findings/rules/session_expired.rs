//! Member removed for missing heartbeats.

mod silent;

use silent::SilentMembers;

use super::prelude::*;
use crate::analysis::findings::Finding;
use crate::analysis::findings::tools::members::session_timeout_config;
use crate::analysis::findings::views::failures::MAX_MESSAGE;
use crate::analysis::names::shortened;
use crate::analysis::settings::Library;

pub(super) static KIND: Kind = Kind {
    id: "session-expired",
    severity: Warning,
    title: "Session expired after missed heartbeats",
    when: when! {
        any_of: [
            "A member sends no heartbeat within its session timeout (6 s if unknown), then gets \
             UNKNOWN_MEMBER_ID or drops its member id.",
            "A member stays connected, but sends no further heartbeat for longer than its session timeout (45 s \
             if unknown). Its client is silent too, or another member gets a new assignment.",
        ],
        severity: "Always a warning.",
    },
    why: "The group rebalances, the member's commits fail, and uncommitted records are redelivered.",
    action: "Look for a client pause, or for processing that blocks heartbeats.",
    reference: "KIP-62",
    explains: &[
        (Link::Group, &[Id::RecordsRepeated, Id::RecordsSkipped, Id::NoCommits, Id::RecordsLate]),
        (
            Link::Group,
            &[Id::RebalanceLoop, Id::ConsumerStuck, Id::GrowingLag, Id::KeepsFailing, Id::SlowRebalance],
        ),
        (Link::Client, &[Id::LateHeartbeats, Id::ErrorBurst]),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("SessionTimeoutMs,MemberId").with(&[
        Pair,
        Previous("Heartbeat"),
        Previous("JoinGroup"),
    ]),
};

/// A member that wakes up can still fetch its former partitions, until it has joined again.
const REJOINING: Duration = Duration::from_secs(3);

pub(super) struct State {
    found: Rows<(ClientKey, GroupKey), Expired, 512>,
    /// The first request of a removed member whose last heartbeat the capture can lack.
    unexplained: Rows<(ClientKey, GroupKey), Option<Time>, 0>,
    silent: SilentMembers,
}

struct Expired {
    evidence: Evidence,
    /// The member before its first silence.
    member: Presence,
    coordinator: Endpoint,
    /// The longest silence.
    silence: Duration,
    /// The first explanation of the broker.
    message: Option<String>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { found: Rows::new(budget), unexplained: Rows::new(budget), silent: SilentMembers::new(budget) }
    }

    fn member(&mut self, exchange: &Exchange, group: GroupKey, member: &Membership, _: &Cluster) {
        self.silent.member(exchange, group, member);
    }

    fn closed(&mut self, closed: &Closed<'_>, cluster: &Cluster) {
        self.silent.closed(closed, cluster);
    }

    /// librdkafka notices the end of its session by itself.
    fn requested(&mut self, exchange: &Exchange, _: &[u8], cluster: &Cluster) {
        if let Details::Membership(facts) = &exchange.details
            && facts.member.id.is_empty()
            && facts.action != MemberAction::Leaves
            && exchange.request.is_whole
            && let Some(&Sender { key, standing: Standing::Joined, presence: Some(mut member), .. }) =
                cluster.sender()
        {
            member.session_timeout_ms = member.session_timeout_ms.or(facts.session_timeout_ms);
            self.judge_silence(member, key.group, exchange, cluster);
        }
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, cluster: &Cluster) {
        if exchange.status().code() != Some(UNKNOWN_MEMBER_ID) {
            return;
        }
        let Some(group) = exchange.group() else { return };
        let member = cluster.sender().and_then(|sender| sender.presence);
        if member.is_none_or(|member| {
            !cluster.coverage().has_all_messages(exchange.client, member.seen.time, exchange.request.time)
        }) {
            self.unexplained.at_or((exchange.client, group), || exchange.request.time);
        }
        if let Some(member) = member {
            self.judge_silence(member, group, exchange, cluster);
        }
    }
}

impl State {
    /// Adds a member that has lost its id, if its silence before an exchange explains that.
    fn judge_silence(&mut self, member: Presence, group: GroupKey, exchange: &Exchange, cluster: &Cluster) {
        let silence = member.silence_before(exchange, cluster);
        let new = || Expired {
            evidence: Evidence::default(),
            member,
            coordinator: exchange.broker,
            silence,
            message: None,
        };
        if member.outlasts_session(silence)
            && let Some(found) = self.found.at_or((exchange.client, group), new)
        {
            found.evidence.add(exchange.last());
            let message = exchange.errors.iter().find_map(|error| error.message.as_deref());
            found.message = found.message.take().or(message.map(|text| shortened(text, MAX_MESSAGE)));
            found.silence = found.silence.max(silence);
            found.member.session_timeout_ms = member.session_timeout_ms;
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    report_removed(state, report);
    for member in state.silent.expired(report) {
        if state.found.get((member.presence.client, member.group)).is_none() {
            member.describe(report);
        }
    }
}

/// The members that have learned of their removal.
fn report_removed(state: &State, report: &mut Report<'_>) {
    for ((client, group), Expired { evidence, member, coordinator, silence, message }) in state.found.iter() {
        let name = report.cluster.group_name(group);
        let detail = format!("Sent no heartbeat for {silence} and dropped out of group {name}.");
        let unexplained = state.unexplained.get((client, group)).copied().flatten();
        let member = Presence { client, ..*member };
        let finding = add(report, (group, *coordinator), &member, *silence, evidence, detail)
            .may_begin_at(unexplained.min(member.seen.time))
            .lasts_until(evidence.last().map(|last| last + REJOINING));
        if let Some(text) = message {
            finding.quote(text);
        }
    }
}

/// Adds what both triggers have in common.
fn add<'r>(
    report: &'r mut Report<'_>,
    (group, coordinator): (GroupKey, Endpoint),
    member: &Presence,
    silence: Duration,
    evidence: &Evidence,
    symptom: String,
) -> &'r mut Finding {
    let name = report.cluster.group_name(group);
    let action = advice(report.library(member.client), member);
    let finding = report
        .add(&KIND, member.client, evidence, symptom)
        .advise(action)
        .may_begin_at(member.seen.time)
        .involves([Key::Group(group), Key::Broker(coordinator)])
        .in_brief(format!("Session expired, no heartbeat for {silence}"))
        .with_figure(silence.as_nanos())
        .fact("silenceMs", silence.as_millis())
        .fact("groupId", name);
    if let Some(timeout) = member.session_timeout_ms {
        finding.and(format!("The session timeout is {timeout} ms.")).fact("sessionTimeoutMs", timeout);
    }
    finding
}

fn advice(library: Library, member: &Presence) -> String {
    let first = if member.is_static() && library.has("max.poll.interval.ms") {
        "First check the client log for a poll timeout: a static member stops sending heartbeats when it exceeds \
         max.poll.interval.ms. "
    } else {
        ""
    };
    let cause = match library {
        Library::Kafkajs => "Call heartbeat() during long processing, and do not block the event loop.",
        Library::Aiokafka => "Move blocking work off the event loop, which also sends the heartbeats.",
        Library::KafkaPython | Library::Other | Library::Unknown => KIND.action,
        _ => {
            "Look for a pause of the whole process or a bad connection to the coordinator, because this \
             client sends heartbeats in the background."
        }
    };
    let timeout = session_timeout_config(member.protocol);
    format!("{first}{cause} Alternatively, increase {timeout}, which delays failover when a member dies.")
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn silence_beyond_the_timeout() {
        let talk = |silence| {
            checked()
                .repeat(1, silence, |talk, _| talk.join("member-1", 1))
                .repeat(1, 0, |talk, _| talk.heartbeat(25))
        };
        talk(12_000).assert_cause("session-expired", Warning, "no heartbeat for 12.00 s");
        assert_eq!(talk(3000).found(), []);
    }

    #[test]
    fn a_member_is_known_by_its_id() {
        let found = |member| {
            let mut talk = checked().repeat(1, 12_000, |talk, _| talk.join("member-1", 1));
            talk.group(50001, ("Heartbeat", 3), &[text("MemberId", member)], &[int("ErrorCode", 25)]);
            talk.found()
        };
        assert_eq!(found("member-1"), [("session-expired", 1)]);
        assert_eq!(found("member-2"), []);
    }

    #[test]
    fn the_broker_is_quoted() {
        let (api, member) = (("ConsumerGroupHeartbeat", 0), text("MemberId", "member-1"));
        let request = [member.clone(), int("MemberEpoch", 1)];
        let mut talk = checked().repeat(1, 50_000, |talk, _| talk.group(50000, api, &request, &request));
        talk.group(50000, api, &request, &[int("ErrorCode", 25), text("ErrorMessage", "No such member.")]);
        talk.assert_cause("session-expired", Warning, "The broker's error message is \"No such member.\"");
    }

    #[test]
    fn a_member_that_gives_up_its_id_by_itself() {
        let found = |silence| {
            let mut talk = checked().repeat(1, silence, |talk, _| talk.join("member-1", 1));
            talk.group(50000, ("JoinGroup", 5), &[text("MemberId", "")], &[text("MemberId", "member-2")]);
            talk.found()
        };
        assert_eq!(found(12_000), [("session-expired", 1)]);
        assert_eq!(found(8000), []);
    }
}
