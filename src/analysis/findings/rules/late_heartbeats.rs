//! Heartbeats near the session timeout.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "late-heartbeats",
    severity: Warning,
    title: "Late heartbeats",
    when: when! {
        any_of: [
            "Within 10 minutes, two gaps between a member's heartbeats each exceed 75 % of its session timeout.",
            "Within 10 minutes, two such gaps are each more than three times as long as the coordinator's \
             heartbeat interval (KIP-848).",
        ],
        severity: "Warning in the first case, info in the second.",
    },
    why: "If a gap exceeds the session timeout, the coordinator removes the member and the group rebalances.",
    action: "Check heartbeat.interval.ms, and look for pauses or blocking processing. A longer \
             session.timeout.ms leaves a dead member's partitions unread for longer.",
    reference: "KIP-62 and KIP-735",
    explains: &[],
    harm: Harm::Own,
    role: Role::Symptom,
    codes: Codes::NONE,
    proof: Proof::fields("SessionTimeoutMs,MemberId").with(&[
        Pair,
        Previous("Heartbeat"),
        Previous("JoinGroup"),
    ]),
};

/// The part of the session timeout after which a heartbeat is late. By default, clients send one after 7 % of it,
/// and often use a third.
const LATE: f64 = 0.75;
/// The newer group protocols state the interval instead. By default, the session timeout is nine times as long.
const LATE_INTERVALS: f64 = 3.0;
const REPEATED: Threshold = Threshold::times(2).pause(Duration::from_secs(600));

pub(super) struct State {
    late: Rows<MemberKey, Episodes<Late>, 128>,
}

#[derive(Default)]
struct Late {
    client: ClientKey,
    coordinator: Option<Endpoint>,
    /// The session timeout, or else the interval that the coordinator asks for.
    limit_ms: i32,
    is_interval: bool,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { late: Rows::new(budget) }
    }

    fn member(&mut self, exchange: &Exchange, _: GroupKey, member: &Membership, cluster: &Cluster) {
        let Some(&Sender { key, presence: known, .. }) = cluster.sender() else { return };
        let has_expired = exchange.status().code() == Some(UNKNOWN_MEMBER_ID);
        let is_interval = member.heartbeat_interval_ms.is_some() && member.action == MemberAction::Heartbeat;
        let limit_ms = match known {
            _ if is_interval => member.heartbeat_interval_ms,
            Some(known) if exchange.api == HEARTBEAT => {
                known.session_timeout_ms.filter(|timeout| *timeout > 0)
            }
            _ => None,
        };
        let factor = if is_interval { LATE_INTERVALS } else { LATE };
        if !has_expired
            && let Some((known, limit_ms)) = known.zip(limit_ms)
            && known.silence.is_some_and(|silence| Some(silence.end) == exchange.request.time)
            && known.silence_before(exchange, cluster) > Duration::from_millis(limit_ms.into()).scaled(factor)
            && let Some(late) = self.late.at(key)
        {
            *late.add(exchange.request, &REPEATED) =
                Late { client: exchange.client, coordinator: Some(exchange.broker), limit_ms, is_interval };
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (member, episodes) in state.late.iter() {
        let Some(episode) = episodes.worst() else { continue };
        let Late { client, coordinator, limit_ms, is_interval } = episode.facts;
        let detail = if is_interval {
            format!(
                "Gaps between heartbeats exceeded three times the {limit_ms} ms interval that the \
                     coordinator set."
            )
        } else {
            format!("Gaps between heartbeats exceeded 75% of the {limit_ms} ms session timeout.")
        };
        // With the newer group protocols, clients have no settings for the interval and the timeout.
        let action = if is_interval {
            "Look for client pauses or processing that blocks heartbeats."
        } else {
            KIND.action
        };
        report
            .add(&KIND, client, &episode.evidence, detail)
            .recurred(episodes.total())
            .lacks_cause(action)
            .may_begin_at(episode.evidence.last())
            .involves([Key::Group(member.group)])
            .involves(coordinator.map(Key::Broker))
            .rate(Info, is_interval)
            .fact(if is_interval { "heartbeatIntervalMs" } else { "sessionTimeoutMs" }, limit_ms);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn the_interval_of_the_coordinator_is_held_against_the_member() {
        let talk = |pause: i64| {
            checked().repeat(4, pause, |talk, _| {
                let request = [text("MemberId", "member-1"), int("MemberEpoch", 3)];
                let response =
                    [int("MemberEpoch", 3), int("HeartbeatIntervalMs", 5000), ("Assignment", Value::Null)];
                talk.group(50000, ("ConsumerGroupHeartbeat", 0), &request, &response);
            })
        };
        talk(20_000).assert_cause("late-heartbeats", Info, "three times the 5000 ms");
        assert!(!talk(20_000).findings()[0].action.contains(".ms"));
        assert_eq!(talk(6000).found(), []);
    }

    #[test]
    fn heartbeats_that_are_late() {
        let found = |interval: i64| {
            let mut talk = checked();
            talk.join("member-1", 1);
            for _ in 0..3 {
                talk.heartbeat(0);
                talk.wait(interval);
            }
            talk.found()
        };
        assert_eq!(found(8000), [("late-heartbeats", 2)]);
        assert_eq!(found(3000), []);
    }

    #[test]
    fn a_heartbeat_without_a_response_was_sent_in_time() {
        let is_found = |is_sent: bool| {
            let mut talk = checked();
            talk.join("member-1", 1);
            let talk = talk.repeat(3, 0, |talk, round| {
                talk.wait(4000);
                if is_sent {
                    let request = [text("GroupId", "billing"), text("MemberId", "member-1")];
                    talk.request(50010 + round, "Heartbeat", 3, &request);
                }
                talk.wait(4000);
                talk.heartbeat(0);
            });
            talk.found().iter().any(|(id, _)| *id == "late-heartbeats")
        };
        assert_eq!([false, true].map(is_found), [true, false]);
    }
}
