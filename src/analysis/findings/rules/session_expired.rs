//! Member removed for missing heartbeats.

mod silent;

use silent::SilentMembers;

use super::prelude::*;
use crate::analysis::Protocol;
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
            "The first heartbeat of a member in the capture gets UNKNOWN_MEMBER_ID, on a connection that is older \
             than the capture. Or a member gets that error again after 6 s, instead of joining.",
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
/// A removed member joins again at once. Until it does, it has no partitions.
const OUT_OF_GROUP: Duration = Duration::from_secs(6);

pub(super) struct State {
    found: Rows<(ClientKey, GroupKey), Expired, 512>,
    /// The first request of a removed member whose last heartbeat the capture can lack.
    unexplained: Rows<(ClientKey, GroupKey), Option<Time>, 0>,
    /// The removed members without an accepted heartbeat to measure their silence from.
    expelled: Rows<(ClientKey, GroupKey), Expelled>,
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

struct Expelled {
    evidence: Evidence,
    protocol: Protocol,
    coordinator: Endpoint,
    /// The earliest time at which it can have been removed.
    since: Option<Time>,
    /// The longest time before a rejected heartbeat in which it certainly sent none.
    silence: Duration,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State {
            found: Rows::new(budget),
            unexplained: Rows::new(budget),
            expelled: Rows::new(budget),
            silent: SilentMembers::new(budget),
        }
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
            // A member that waits for its coordinator is not silent.
            && member.asked <= member.seen.time
        {
            member.session_timeout_ms = member.session_timeout_ms.or(facts.session_timeout_ms);
            self.judge_silence(member, key.group, exchange, cluster);
        }
    }

    fn completed(&mut self, exchange: &Exchange, turn: &Turn, cluster: &Cluster) {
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
        match member {
            Some(member) => self.judge_silence(member, group, exchange, cluster),
            None => self.judge_rejection(group, exchange, turn, cluster),
        }
    }
}

impl State {
    /// Adds the rejected heartbeat of a member that was removed before its first message, or that fails to rejoin.
    fn judge_rejection(&mut self, group: GroupKey, exchange: &Exchange, turn: &Turn, cluster: &Cluster) {
        let (Details::Membership(facts), Some(sender)) = (&exchange.details, cluster.sender()) else {
            return;
        };
        let coverage = cluster.coverage();
        let (start, now) = (cluster.times().map(|capture| capture.start), exchange.request.time);
        // A restart of the coordinator would have ended the connection.
        let was_removed_earlier = elapsed(sender.since, now).is_some_and(|age| age < SECOND)
            && !coverage.has_beginning(exchange.connection)
            && coverage.has_all_messages(exchange.connection, start, now);
        let stays_out = sender.standing == Standing::Removed && turn.idle > Some(OUT_OF_GROUP);
        if facts.action != MemberAction::Heartbeat || !(was_removed_earlier || stays_out) {
            return;
        }
        let new = || Expelled {
            evidence: Evidence::default(),
            protocol: facts.protocol,
            coordinator: exchange.broker,
            since: if was_removed_earlier { start } else { now.zip(turn.idle).map(|(now, idle)| now - idle) },
            silence: Duration::ZERO,
        };
        if let Some(expelled) = self.expelled.at_or((exchange.client, group), new) {
            expelled.evidence.add(exchange.last());
            expelled.silence = expelled.silence.max(turn.idle.unwrap_or_default());
        }
    }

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
            found.evidence.lasted(exchange.request.time.map(|time| time - silence), exchange.last().time);
            let message = exchange.errors.iter().find_map(|error| error.message.as_deref());
            found.message = found.message.take().or(message.map(|text| shortened(text, MAX_MESSAGE)));
            found.silence = found.silence.max(silence);
            found.member.session_timeout_ms = member.session_timeout_ms;
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    report_removed(state, report);
    for ((client, group), expelled) in state.expelled.iter() {
        if state.found.get((client, group)).is_none() {
            expelled.describe(client, group, report);
        }
    }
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

impl Expelled {
    fn describe(&self, client: ClientKey, group: GroupKey, report: &mut Report<'_>) {
        let Expelled { ref evidence, protocol, coordinator, since, silence } = *self;
        let name = report.cluster.group_name(group);
        let action = advice(report.library(client), protocol, false);
        let symptom = format!("Was no longer a member of group {name}: its heartbeat got UNKNOWN_MEMBER_ID.");
        let finding = report
            .add(&KIND, client, evidence, symptom)
            .because(
                "The coordinator had removed the member, probably because its session had expired.",
                action,
            )
            .in_brief("Member was removed from its group")
            .may_begin_at(since)
            .lasts_until(evidence.last().map(|last| last + REJOINING))
            .involves([Key::Group(group), Key::Broker(coordinator)])
            .fact("groupId", name);
        if silence > OUT_OF_GROUP {
            finding
                .and(format!("Its heartbeats were up to {silence} apart."))
                .fact("silenceMs", silence.as_millis());
        }
    }
}

/// Adds what the triggers with a measured silence have in common.
fn add<'r>(
    report: &'r mut Report<'_>,
    (group, coordinator): (GroupKey, Endpoint),
    member: &Presence,
    silence: Duration,
    evidence: &Evidence,
    symptom: String,
) -> &'r mut Finding {
    let name = report.cluster.group_name(group);
    let action = advice(report.library(member.client), member.protocol, member.is_static());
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

fn advice(library: Library, protocol: Protocol, is_static: bool) -> String {
    let first = if is_static && library.has("max.poll.interval.ms") {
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
    let timeout = session_timeout_config(protocol);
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
    fn a_member_can_be_expelled_before_the_capture_begins() {
        let rejected = |is_old_connection: bool| {
            let mut talk = checked();
            if is_old_connection {
                talk.join_midway(50000);
            }
            talk.heartbeat(25);
            talk
        };
        rejected(true).assert_cause("session-expired", Warning, "its heartbeat got UNKNOWN_MEMBER_ID");

        // After a restart of its coordinator, a member has a new connection.
        let mut rejoining = rejected(false);
        rejoining.join("member-2", 2);
        assert_eq!(rejoining.found(), []);

        let mut staying_out = rejected(false);
        staying_out.wait(36_000);
        staying_out.heartbeat(25);
        staying_out.assert_cause("session-expired", Warning, "up to 36.00 s apart");
    }

    #[test]
    fn a_member_that_waits_for_a_heartbeat_response_is_not_silent() {
        let mut talk = checked();
        talk.join("member-1", 1);
        talk.wait(3000);
        talk.request(50000, "Heartbeat", 3, &[text("GroupId", "billing"), text("MemberId", "member-1")]);
        talk.wait(12_000);
        talk.request(50000, "JoinGroup", 5, &[text("GroupId", "billing"), text("MemberId", "")]);
        assert!(talk.found().iter().all(|(id, _)| *id != "session-expired"));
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
