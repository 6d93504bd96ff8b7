//! Rebalance waits for a member.

use std::collections::BTreeMap;

use super::prelude::*;
use crate::analysis::Protocol;
use crate::analysis::findings::Finding;
use crate::analysis::findings::tools::members::{advice_on_leaving, advice_on_timeout};
use crate::analysis::profiles::Profiles;

pub(super) static KIND: Kind = Kind {
    id: "slow-rebalance",
    severity: Warning,
    title: "Slow rebalance",
    when: when! {
        any_of: [
            "A JoinGroup request waits at least 15 s.",
            "A member waits at least 5 s for partitions, because a silent member's session must expire \
             first. If the session timeout is unknown, the threshold is 11 s.",
            "A classic group rebalances just as a silent member's session expires.",
        ],
        severity: "Warning. Info in the last case, if the member is replaced within 15 s.",
    },
    why: "Partitions go unconsumed while the coordinator waits for a member. With eager rebalancing, the \
          whole group stops.",
    action: "Look for a member that polls too rarely, or that stopped without leaving the group.",
    reference: "KIP-62 and KIP-848",
    explains: &[(Link::Group, &[Id::GrowingLag, Id::KeepsFailing, Id::IdleMembers])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("RebalanceTimeoutMs,SessionTimeoutMs,MemberId").with(&[Pair]),
};

/// Members learn of a rebalance by their next heartbeat, and a new group waits a few times 3 s for more of them.
const SLOW: Duration = Duration::from_secs(15);
/// The wait that counts if a silent member explains it.
const NOTICEABLE: Duration = Duration::from_secs(5);
/// The time between the expiry of a session and the responses to the waiting members.
const PRECISION: Duration = Duration::from_secs(2);
/// The silence of a member whose session timeout is unknown: from two missed heartbeats to the highest timeout that
/// brokers allow by default since KIP-848, with one more heartbeat to learn of it.
const SILENT: std::ops::RangeInclusive<Duration> = Duration::from_secs(11)..=Duration::from_secs(65);
/// The members that were heard last before the end of a wait, among which the silent one is looked for.
const CANDIDATES: usize = 256;

pub(super) struct State {
    /// By the number of their first request.
    waits: Rows<u64, Wait, 0>,
    /// The new members of the newer protocols that have no partitions yet.
    unassigned: Rows<MemberKey, Wait, 0>,
    /// The first heartbeat of each member that was told to join again, since it last did.
    told: Rows<MemberKey, Option<Time>, 0>,
    /// The last member of each group that was told so for long, and the time of its last heartbeat.
    busy: Rows<GroupKey, (ClientKey, Option<Time>), 0>,
    /// The generations of the classic protocol.
    generations: Rows<(GroupKey, i32), Generation, 0>,
}

/// The first JoinGroup response of a generation, with the session timeout in its request.
struct Generation {
    response: Stamp,
    client: ClientKey,
    coordinator: Endpoint,
    session_timeout_ms: Option<i32>,
    /// The time since which any of its members has been in the capture.
    since: Option<Time>,
}

impl Generation {
    /// Whether it began when the session of a member expired. Members of a group mostly have the same timeout.
    fn follows_expiry_of(&self, member: &Presence, cluster: &Cluster) -> bool {
        let Some(timeout_ms) = member.session_timeout_ms.or(self.session_timeout_ms) else { return false };
        let timeout = Duration::from_millis(timeout_ms.into());
        // The others learn of it with their next heartbeat, which comes within a third of the timeout.
        let expected = timeout..=timeout + timeout / 3 + PRECISION;
        // A static member returns with another id, so its old one is never heard again.
        !member.is_static()
            // A group that was empty in between has waited for nobody.
            && elapsed(member.seen.time, self.since).is_none_or(|absence| absence < timeout) && elapsed(member.seen.time, self.response.time).is_some_and(|silence| expected.contains(&silence))
            && cluster.coverage().has_all_messages(member.client, member.seen.time, self.response.time)
    }
}

#[derive(Clone, Copy)]
struct Wait {
    group: GroupKey,
    client: ClientKey,
    coordinator: Endpoint,
    request: Stamp,
    start: Time,
    end: Time,
    /// Whether it ended with the rebalance, and not with the capture or the patience of the client.
    is_over: bool,
    is_join: bool,
    /// The rebalance timeout, if it has lasted as long. That ends it even if no session has expired.
    timed_out_ms: Option<i32>,
    busy: Option<ClientKey>,
}

impl Wait {
    fn new(exchange: &Exchange, group: GroupKey, Period { start, end }: Period) -> Wait {
        let Exchange { client, broker, request, .. } = *exchange;
        let is_join = exchange.api == JOIN_GROUP;
        let is_over = is_join && exchange.response.is_some();
        let timed_out_ms = match &exchange.details {
            Details::Membership(member) if is_over => member
                .rebalance_timeout_ms
                .filter(|timeout| *timeout > 0 && end - start >= Duration::from_millis((*timeout).into())),
            _ => None,
        };
        Wait {
            group,
            client,
            coordinator: broker,
            request,
            start,
            end,
            is_over,
            is_join,
            timed_out_ms,
            busy: None,
        }
    }

    fn length(&self) -> Duration {
        self.end - self.start
    }

    /// Whether it is too long for a rebalance, whatever the reason.
    fn is_slow_join(&self) -> bool {
        self.is_join && self.length() >= SLOW
    }

    /// Whether it waits for the session of a member that is never heard again.
    fn is_for(&self, member: &Presence, cluster: &Cluster) -> bool {
        let Some(silence) = elapsed(member.seen.time, self.end) else { return false };
        let fits = match member.session_timeout_ms.map(|timeout| Duration::from_millis(timeout.into())) {
            // Commits keep a session alive too, so it can expire up to a heartbeat later.
            Some(timeout) if self.is_over => {
                (timeout - PRECISION..=timeout + timeout / 3 + PRECISION).contains(&silence)
            }
            Some(timeout) => self.length() >= SLOW && (SLOW..=timeout + PRECISION).contains(&silence),
            None => SILENT.contains(&silence) && self.length() >= *SILENT.start(),
        };
        // A member that was without partitions beside the living one is a standby.
        let is_standby = !self.is_join
            && elapsed(self.start, member.seen.time).is_some_and(|overlap| overlap > NOTICEABLE);
        fits && !is_standby && cluster.coverage().has_all_messages(member.client, member.seen.time, self.end)
    }
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State {
            waits: Rows::new(budget),
            unassigned: Rows::new(budget),
            told: Rows::new(budget),
            busy: Rows::new(budget),
            generations: Rows::new(budget),
        }
    }

    fn completed(&mut self, exchange: &Exchange, turn: &Turn, _: &Cluster) {
        if exchange.api == JOIN_GROUP
            && let Some((group, times)) = exchange.group().zip(turn.times)
        {
            let busy = self.busy.get(group).filter(|(_, time)| *time >= exchange.request.time);
            self.add(Wait { busy: busy.map(|(client, _)| *client), ..Wait::new(exchange, group, times) });
        }
    }

    fn member(&mut self, exchange: &Exchange, group: GroupKey, member: &Membership, cluster: &Cluster) {
        let Some(&Sender { key, since, .. }) = cluster.sender() else { return };
        let now = exchange.request.time;
        if exchange.api == JOIN_GROUP
            && exchange.succeeded()
            && let Some(number) = member.generation
        {
            let generation = self.generations.at_or((group, number), || Generation {
                response: exchange.last(),
                client: exchange.client,
                coordinator: exchange.broker,
                session_timeout_ms: member.session_timeout_ms,
                since,
            });
            if let Some(generation) = generation {
                generation.since = generation.since.min(since);
            }
        }
        if matches!(member.protocol, Protocol::Consumer | Protocol::Streams) {
            self.follow_assignment(exchange, key, member, cluster);
        } else if exchange.api != HEARTBEAT || exchange.status().code() != Some(REBALANCE_IN_PROGRESS) {
            self.told.remove(key);
        } else if self
            .told
            .at_or(key, || now)
            .and_then(|first| elapsed(*first, now))
            .is_some_and(|time| time >= SLOW / 2)
        {
            self.busy.set(group, (exchange.client, now));
        }
    }
}

impl State {
    fn add(&mut self, wait: Wait) {
        if wait.length() >= NOTICEABLE {
            self.waits.set(wait.request.number, wait);
        }
    }

    /// Since KIP-848, a member joins at once, and then waits for partitions that others must release.
    fn follow_assignment(
        &mut self,
        exchange: &Exchange,
        key: MemberKey,
        member: &Membership,
        cluster: &Cluster,
    ) {
        if !exchange.succeeded() {
            return;
        }
        let Some(times) = exchange.times() else { return };
        let now = times.end;
        let known = self
            .unassigned
            .remove(key)
            .filter(|wait| cluster.coverage().is_complete(exchange.connection, wait.end, now));
        let Some(wait) = known.or(member.is_new.then(|| Wait::new(exchange, key.group, times))) else {
            return;
        };
        let wait = Wait { end: now, is_over: member.assigned() > Some(0), ..wait };
        if wait.is_over || member.action == MemberAction::Leaves {
            self.add(wait);
        } else {
            self.unassigned.set(key, wait);
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let mut members: Vec<_> = cluster.present_members().map(|(key, member)| (key.group, member)).collect();
    members.sort_by_key(|(group, member)| (*group, member.seen.time));
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for wait in state.waits.iter().map(|(_, wait)| wait).chain(state.unassigned.iter().map(|(_, wait)| wait))
    {
        let silent = find_silent_member(wait, &members, cluster)
            .filter(|member| !may_have_moved(member, wait.coordinator, report));
        if silent.is_some() || wait.is_slow_join() {
            groups.entry(wait.group).or_default().push((wait, silent));
        }
    }
    groups.values().for_each(|waits| report_waits(waits, report));
    members.retain(|(group, member)| member.protocol == Protocol::Classic && !groups.contains_key(group));
    for expiry in find_expiries(state, &members, cluster) {
        if !may_have_moved(expiry.member, expiry.generation.coordinator, report) {
            report_expiry(&expiry, report);
        }
    }
}

/// Whether a member fell silent while its coordinator was cut off from ZooKeeper. Such a broker is replaced without
/// being told, so the member can have moved to the new coordinator.
fn may_have_moved(member: &Presence, coordinator: Endpoint, report: &Report<'_>) -> bool {
    let Some(last_seen) = member.seen.time else { return false };
    report
        .zookeeper_outages
        .iter()
        .any(|outage| outage.host == coordinator.address && outage.period.contains(last_seen))
}

/// The member whose session a wait lasts for. `members` are in the order of their groups and their last messages.
fn find_silent_member<'c>(
    wait: &Wait,
    members: &[(GroupKey, &'c Presence)],
    cluster: &Cluster,
) -> Option<&'c Presence> {
    if wait.busy.is_some() {
        return None;
    }
    let latest = (wait.group, Some(wait.end - NOTICEABLE));
    let earlier = &members[..members.partition_point(|(group, member)| (*group, member.seen.time) <= latest)];
    let mut candidates = earlier.iter().rev().take(CANDIDATES);
    let (_, member) =
        candidates.find(|(group, member)| *group == wait.group && wait.is_for(member, cluster))?;
    Some(member)
}

/// A session that ran out, and the generation that replaced its member.
struct Expiry<'s> {
    group: GroupKey,
    member: &'s Presence,
    generation: &'s Generation,
}

/// The last member of each group whose silence ended in a rebalance, although nobody waited for long to join.
fn find_expiries<'s>(
    state: &'s State,
    members: &[(GroupKey, &'s Presence)],
    cluster: &Cluster,
) -> Vec<Expiry<'s>> {
    let generations: BTreeMap<_, _> =
        state.generations.iter().map(|((group, _), one)| ((group, one.response.number), one)).collect();
    let mut expired = BTreeMap::new();
    for &(group, member) in members {
        let mut later = generations.range((group, member.seen.number + 1)..=(group, u64::MAX));
        if let Some((_, &generation)) = later.next()
            && generation.follows_expiry_of(member, cluster)
        {
            expired.insert(group, Expiry { group, member, generation });
        }
    }
    expired.into_values().collect()
}

fn report_expiry(expiry: &Expiry<'_>, report: &mut Report<'_>) {
    let Expiry { group, member, generation } = *expiry;
    let Some(silence) = elapsed(member.seen.time, generation.response.time) else { return };
    let mut evidence = Evidence::of(member.seen);
    evidence.cite(generation.response.number);
    evidence.extend_to(generation.response.time);
    let Report { cluster, profiles, .. } = *report;
    let finding = report
        .add(&KIND, group, &evidence, format!("The group took {silence} to replace a member."))
        .in_brief(format!("Group took {silence} to replace a member"))
        .with_figure(silence.as_nanos())
        .involves([
            Key::Client(member.client),
            Key::Client(generation.client),
            Key::Broker(generation.coordinator),
        ])
        .disrupts()
        .rate(Info, silence < SLOW)
        .fact("longestMs", silence.as_millis());
    if !blame_coordinator(finding, member, profiles, cluster) {
        blame_silence(finding, member, None, cluster);
    }
}

/// Reports the waits of a group, each with its silent member, and explains the longest.
fn report_waits(waits: &[(&Wait, Option<&Presence>)], report: &mut Report<'_>) {
    let Report { cluster, profiles, .. } = *report;
    let Some((longest, silent)) = waits.iter().max_by_key(|(wait, _)| wait.length()) else { return };
    let mut evidence = Evidence::default();
    for (wait, _) in waits {
        evidence.add(wait.request);
        evidence.extend_to(Some(wait.end));
    }
    let goal = if longest.is_join { "to join the group" } else { "for partitions" };
    let finding = report
        .add(&KIND, longest.group, &evidence, format!("Members waited up to {} {goal}.", longest.length()))
        .in_brief(format!("Slow rebalance, waits of up to {}", longest.length()))
        .with_figure(longest.length().as_nanos())
        .lacks_cause(KIND.action)
        .involves(silent.map(|member| member.client).or(longest.busy).map(Key::Client))
        .involves(
            waits.iter().flat_map(|(wait, _)| [Key::Client(wait.client), Key::Broker(wait.coordinator)]),
        )
        .fact("longestMs", longest.length().as_millis());
    if longest.busy.is_some() || silent.is_none_or(|member| member.hung_up.is_none()) {
        finding.refutes(&[Id::MemberVanished]);
    }
    if let Some(name) = longest.busy.map(|client| cluster.client_name(client)) {
        finding
            .and(format!("Member {name} kept sending heartbeats but did not rejoin during that time."))
            .because(
                format!("Member {name} was busy processing records, which held up the rebalance."),
                "Make that consumer poll more often, or process fewer records per poll.",
            )
            .fact("busyClientId", name);
    } else if let Some(member) = silent {
        finding.may_begin_at(member.seen.time.min(evidence.first()));
        if !blame_coordinator(finding, member, profiles, cluster) {
            blame_silence(finding, member, longest.timed_out_ms, cluster);
        }
    }
}

/// Says so if a member gave up its id while its heartbeat waited, and its client went on. Returns whether it did.
fn blame_coordinator(
    finding: &mut Finding,
    member: &Presence,
    profiles: &Profiles,
    cluster: &Cluster,
) -> bool {
    let last_message = profiles.of(member.client).and_then(|profile| profile.life.last.time);
    if member.held_for < SECOND || elapsed(member.seen.time, last_message) < Some(NOTICEABLE) {
        return false;
    }
    let name = cluster.client_name(member.client);
    finding
        .and(format!("The last heartbeat of member {name} waited {} for the coordinator.", member.held_for))
        .because(
            "The member gave up its id meanwhile, so the group had to wait for its old session to expire.",
            "Find out why the coordinator was slow. It also waits for the followers of its internal topic.",
        )
        .unless_explained()
        .with_role(Role::Symptom)
        .may_begin_at(member.seen.time.map(|seen| seen - member.held_for))
        .fact("heldClientId", name)
        .fact("heldMs", member.held_for.as_millis());
    true
}

/// `timed_out_ms` is as in [`Wait`].
fn blame_silence(finding: &mut Finding, member: &Presence, timed_out_ms: Option<i32>, cluster: &Cluster) {
    let name = cluster.client_name(member.client);
    finding.and(format!("Member {name} went silent without leaving the group."));
    let (timer, timeout_ms) = match timed_out_ms {
        Some(_) => ("rebalance", timed_out_ms),
        None => ("session", member.session_timeout_ms),
    };
    if let Some(timeout) = timeout_ms {
        finding.and(format!("The {timer} timeout is {timeout} ms."));
    }
    finding
        .infer(format!(
            "The member stopped, hung or lost its connection, so the group had to wait for the \
             {timer} timeout."
        ))
        .advise(format!("{} {}", advice_on_leaving(member, cluster), advice_on_timeout(member)))
        .fact("silentClientId", name)
        .known("sessionTimeoutMs", member.session_timeout_ms)
        .known("rebalanceTimeoutMs", timed_out_ms);
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_join_that_takes_long() {
        let talk = |time| {
            checked().repeat(1, 0, |talk, _| {
                talk.exchange(50000, ("JoinGroup", 5), time, &[text("GroupId", "billing")], &[])
            })
        };
        talk(45_000).assert_cause("slow-rebalance", Warning, "45.00 s");
        assert_eq!(talk(6000).found(), []);
    }

    #[test]
    fn a_member_that_stops_without_leaving() {
        let talk = |leaves: bool| {
            let mut talk = checked().repeat(1, 1000, |talk, _| talk.join("member-1", 1));
            if leaves {
                talk.group(50000, ("LeaveGroup", 1), &[text("MemberId", "member-1")], &[]);
            }
            talk.close(50000, true);
            talk.exchange(50001, ("JoinGroup", 5), 9000, &[text("GroupId", "billing")], &[]);
            talk
        };
        talk(false).assert_cause("slow-rebalance", Warning, "session timeout is 10000 ms");
        assert_eq!(talk(true).found(), []);
    }

    #[test]
    fn with_the_consumer_protocol_the_successor_waits_for_partitions() {
        let findings = |last_epoch| {
            let beat = |talk: &mut Talk, port, id, epoch| {
                let request = [text("MemberId", id), int("MemberEpoch", epoch)];
                talk.group(
                    port,
                    ("ConsumerGroupHeartbeat", 0),
                    &request,
                    &[int("MemberEpoch", 1), ("Assignment", Value::Null)],
                );
            };
            checked()
                .repeat(1, 1000, |talk, _| beat(talk, 50000, "old", last_epoch))
                .repeat(6, 5000, |talk, round| beat(talk, 50001, "new", i64::from(round > 0)))
                .findings()
        };
        assert!(findings(1)[0].action.contains("group.consumer.session.timeout.ms"));
        assert!(findings(-1).is_empty());
    }

    #[test]
    fn closing_does_not_help_a_static_member() {
        let action = |instance_id| {
            let mut talk = checked();
            let request = [
                text("MemberId", "member-1"),
                int("SessionTimeoutMs", 10_000),
                ("GroupInstanceId", instance_id),
            ];
            talk.group(50000, ("JoinGroup", 5), &request, &[int("GenerationId", 1)]);
            talk.wait(1000);
            talk.close(50000, true);
            talk.exchange(50001, ("JoinGroup", 5), 9000, &[text("GroupId", "billing")], &[]);
            talk.findings().remove(0).action
        };
        assert!(action(Value::Null).starts_with("Close consumers"));
        assert!(action("billing-0".into()).starts_with("A static member"));
    }

    #[test]
    fn a_rebalance_at_the_end_of_a_session_names_the_silent_member() {
        let found = |silence: i64, leaves: bool, has_survivor: bool| {
            let mut talk = checked();
            if has_survivor {
                talk.group(50001, ("Heartbeat", 3), &[text("MemberId", "member-2")], &[]);
            }
            talk.join("member-1", 1);
            if leaves {
                talk.group(50000, ("LeaveGroup", 1), &[text("MemberId", "member-1")], &[]);
            }
            talk.wait(silence);
            let request = [text("MemberId", "member-2"), int("SessionTimeoutMs", 10_000)];
            talk.group(50001, ("JoinGroup", 5), &request, &[int("GenerationId", 2)]);
            talk.details().into_iter().filter(|(id, _)| *id == "slow-rebalance").collect::<Vec<_>>()
        };
        let after = |silence, leaves| found(silence, leaves, true);
        assert_eq!(found(11_000, false, false), []);
        assert!(after(11_000, false)[0].1.contains("went silent without leaving"));
        assert_eq!([after(11_000, true), after(4000, false), after(60_000, false)], [[], [], []]);
    }

    #[test]
    fn a_member_is_not_blamed_for_leaving_a_coordinator_without_zookeeper() {
        let is_blamed = |cut_off_host: u8| {
            let fail = |talk: &mut Talk, port| {
                let usual = (talk.client_host, talk.broker);
                (talk.client_host, talk.broker) = (cut_off_host, (8, 2181));
                talk.refused(port);
                (talk.client_host, talk.broker) = usual;
            };
            let mut talk = checked().repeat(4, 1000, |talk, round| fail(talk, 40000 + round));
            talk.join("member-1", 1);
            talk.wait(1000);
            talk.exchange(50001, ("JoinGroup", 5), 9000, &[text("GroupId", "billing")], &[]);
            talk.details().iter().any(|(id, _)| *id == "slow-rebalance")
        };
        assert_eq!([2, 7].map(is_blamed), [false, true]);
    }

    #[test]
    fn a_member_whose_heartbeat_is_held_did_not_go_silent() {
        let detail = |held_ms| {
            let mut talk = checked();
            talk.join("member-1", 1);
            let heartbeat = [text("GroupId", "billing"), text("MemberId", "member-1")];
            talk.exchange(50000, ("Heartbeat", 3), held_ms, &heartbeat, &[]);
            let join = [text("GroupId", "billing"), text("MemberId", "member-2")];
            talk.exchange(50001, ("JoinGroup", 5), 10_000, &join, &[int("GenerationId", 2)]);
            talk.details().into_iter().find(|(id, _)| *id == "slow-rebalance").unwrap().1
        };
        assert!(
            detail(4000).contains("waited 4.00 s for the coordinator") && !detail(4000).contains("silent")
        );
        assert!(detail(1).contains("went silent") && !detail(1).contains("coordinator"));
    }
}
