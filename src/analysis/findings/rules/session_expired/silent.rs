//! Members that stop sending heartbeats, and do not come back to learn of their removal.

use std::net::IpAddr;

use crate::analysis::findings::rules::prelude::*;
use crate::analysis::{Protocol, settings};

/// The longest default session timeout of all protocols and libraries.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(45);
/// The number of its own heartbeat intervals that a member must miss. Clients send one at least every third of a
/// session.
const MISSED: i64 = 3;

pub(super) struct SilentMembers {
    /// The members that were silent for long when their connection or the capture ended.
    silences: Rows<MemberKey, Silence, 0>,
    groups: Rows<GroupKey, GroupChanges, 0>,
    hosts: Rows<IpAddr, HostTraffic, 0>,
}

#[derive(Clone, Copy, Default)]
struct HostTraffic {
    last: Option<Time>,
    /// Whether it has a connection that nobody has closed.
    is_connected: bool,
}

#[derive(Clone, Copy)]
struct Silence {
    /// The number of the member's last message.
    after: u64,
    length: Duration,
    until: Time,
    host: IpAddr,
    coordinator: Endpoint,
}

#[derive(Default)]
struct GroupChanges {
    /// The highest generation of the classic protocol.
    generation: Option<i32>,
    last: Option<Reassignment>,
}

/// A response in which a member got partitions at a new generation or epoch.
#[derive(Clone, Copy)]
struct Reassignment {
    client: ClientKey,
    response: Stamp,
}

/// What shows that a silence is no mere gap in the heartbeats.
#[derive(Clone, Copy)]
enum Sign {
    Reassigned(Reassignment),
    ClientSilent,
    /// Its host has no traffic either, while all other hosts go on.
    HostSilent,
}

/// A member whose session has expired.
pub(super) struct SilentMember {
    pub group: GroupKey,
    pub presence: Presence,
    silence: Silence,
    sign: Sign,
}

impl SilentMembers {
    pub fn new(budget: &Budget) -> SilentMembers {
        SilentMembers { silences: Rows::new(budget), groups: Rows::new(budget), hosts: Rows::new(budget) }
    }

    pub fn member(&mut self, exchange: &Exchange, group: GroupKey, member: &Membership) {
        if !exchange.succeeded() {
            return;
        }
        let Some(changes) = self.groups.at(group) else { return };
        let is_reassigned = if member.protocol == Protocol::Classic {
            // A static member that is replaced syncs in the old generation.
            let is_new = member.action == MemberAction::Syncs && member.sent_generation > changes.generation;
            changes.generation = changes.generation.max(member.sent_generation);
            is_new
        } else {
            member.assigned().is_some() && member.generation > member.sent_generation
        };
        if is_reassigned {
            changes.last = Some(Reassignment { client: exchange.client, response: exchange.last() });
        }
    }

    pub fn closed(&mut self, closed: &Closed<'_>, cluster: &Cluster) {
        let connection = closed.connection;
        let last = closed.flows[0].last_data.max(closed.flows[1].last_data);
        let last = last.max(closed.time()).max(connection.first.time);
        for end in [connection.client, connection.broker] {
            self.hosts.update(end.address, |host| {
                host.last = host.last.max(last);
                host.is_connected |= connection.is_kafka && connection.end.is_none();
            });
        }
        let Some(&Sender { key, presence: Some(member), .. }) = cluster.sender() else { return };
        let Some(until) = closed.time().or(closed.connection.watched_until).or(cluster.last_packet()) else {
            return;
        };
        // A member that waits for a response is not at fault.
        let is_answered = member.seen.time > member.asked;
        if member.connection != closed.connection.number || !is_answered {
            return;
        }
        let view = View::from(member.connection).requests();
        // Where the capture lacks something, the member can have left its group or closed the connection.
        let length = cluster.coverage().silences(view, member.seen.time, until).next().unwrap_or_default();
        let has_pace = member.longest_pause >= SECOND / 10;
        if has_pace && length > member.longest_pause * MISSED && member.outlasts_session(length) {
            let host = closed.connection.client.address;
            let coordinator = closed.connection.broker;
            self.silences.set(key, Silence { after: member.seen.number, length, until, host, coordinator });
        }
    }

    /// The members that were not heard again, on any connection.
    pub fn expired(&self, report: &Report<'_>) -> Vec<SilentMember> {
        let mut last_of_instance = foldhash::HashMap::default();
        for (key, member) in report.cluster.present_members().filter(|(_, member)| member.is_static()) {
            let last = last_of_instance.entry((key.group, member.instance)).or_insert(0);
            *last = member.seen.number.max(*last);
        }
        let mut all = Vec::new();
        for (key, presence) in report.cluster.present_members() {
            let Some(&silence) = self.silences.get(key) else { continue };
            let last = last_of_instance.get(&(key.group, presence.instance)).unwrap_or(&presence.seen.number);
            if *last == silence.after
                && presence.seen.is_selected
                && let Some(sign) = self.find_sign(key.group, presence, silence, report)
            {
                all.push(SilentMember { group: key.group, presence: *presence, silence, sign });
            }
        }
        all
    }

    /// The sign that a silent client gives. There is none if the capture of its host has probably ended, while that of
    /// others in a merged file went on: its coordinator has vanished too, or another host at the same time.
    fn sign_of_silent_client(&self, member: &Presence, silence: Silence) -> Option<Sign> {
        let outlasts = |from, to| elapsed(from, to).is_some_and(|age| member.outlasts_session(age));
        if self.hosts.get(silence.host).is_none_or(|host| outlasts(member.seen.time, host.last)) {
            return Some(Sign::ClientSilent);
        }
        let vanishes_too = |host: &HostTraffic| {
            host.is_connected
                && !outlasts(member.seen.time, host.last)
                && !outlasts(host.last, member.seen.time)
        };
        let has_vanished_alone = silence.host != silence.coordinator.address
            && self.hosts.iter().all(|(address, host)| address == silence.host || !vanishes_too(host));
        has_vanished_alone.then_some(Sign::HostSilent)
    }

    fn find_sign(
        &self,
        group: GroupKey,
        member: &Presence,
        silence: Silence,
        report: &Report<'_>,
    ) -> Option<Sign> {
        let timeout =
            member.session_timeout_ms.map_or(DEFAULT_TIMEOUT, |ms| Duration::from_millis(ms.into()));
        let is_overdue = silence.length > timeout;
        let is_after_session = |time: Option<Time>| {
            elapsed(member.seen.time, time).is_some_and(|age| member.outlasts_session(age))
        };
        let reassignment = self.groups.get(group).and_then(|changes| changes.last);
        if let Some(reassignment) = reassignment
            && is_after_session(reassignment.response.time)
        {
            // A new generation of the classic protocol only has the members that have joined it.
            let is_left_out =
                member.protocol == Protocol::Classic && reassignment.response.time <= Some(silence.until);
            return (is_overdue || is_left_out).then_some(Sign::Reassigned(reassignment));
        }
        let last_message = report.profiles.of(member.client)?.life.last.time;
        let is_client_silent =
            elapsed(last_message, silence.until).is_some_and(|time| time >= silence.length / 2);
        if is_overdue && is_client_silent { self.sign_of_silent_client(member, silence) } else { None }
    }
}

impl SilentMember {
    pub fn describe(&self, report: &mut Report<'_>) {
        let SilentMember { group, presence, silence, sign } = *self;
        let cluster = report.cluster;
        let mut evidence = Evidence::of(presence.seen);
        evidence.extend_to(Some(silence.until));
        let name = short(cluster.group_name(group));
        let symptom =
            format!("Sent no heartbeat to group {name} for {} while it stayed connected.", silence.length);
        let default = default_timeout(&presence, report);
        let finding =
            super::add(report, (group, silence.coordinator), &presence, silence.length, &evidence, symptom);
        if presence.session_timeout_ms.is_none() {
            let default = default.map(|text| format!(", which is {text}")).unwrap_or_default();
            finding.and(format!("The capture does not show the session timeout{default}."));
        }
        match sign {
            Sign::Reassigned(Reassignment { client, response }) => finding
                .and(format!(
                    "Client {} got a new assignment {} after the last heartbeat (message {}).",
                    cluster.client_name(client),
                    elapsed(presence.seen.time, response.time).unwrap_or_default(),
                    response.number
                ))
                .infer("The member hung or was cut off, so its session expired and others took over its partitions."),
            Sign::ClientSilent => finding
                .and("The client's other requests stopped too.")
                .infer("The process was paused or cut off for longer than its session."),
            Sign::HostSilent => finding
                .and("The client's other requests stopped too.")
                .infer("The process was paused or cut off for longer than its session.")
                .infer("If this file was merged, the capture of this host may only have ended earlier."),
        };
    }
}

/// The default session timeout of a member in words, unless it depends on a library that is unknown.
fn default_timeout(member: &Presence, report: &Report<'_>) -> Option<String> {
    if member.protocol != Protocol::Classic {
        return Some("45 s by default on the broker".to_owned());
    }
    let library = report.library(member.client);
    let config = library.config("session.timeout.ms")?;
    match config.default_for(settings::Role::Consumer, report.release(member.client))? {
        settings::Value::Number(ms) => Some(format!("{} s by default in {}", ms / 1000, library.name()?)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// A member sends three heartbeats and then does something. Another client goes on for some seconds.
    fn stopped(then: fn(&mut Talk), seconds: u16) -> Talk {
        let mut talk = checked().repeat(3, 3000, |talk, _| talk.heartbeat(0));
        then(&mut talk);
        talk.client_id = "neighbor";
        talk.repeat(seconds, 1000, |talk, _| talk.ping(51000))
    }

    fn is_found(talk: Talk) -> bool {
        talk.found().iter().any(|(id, _)| *id == "session-expired")
    }

    #[test]
    fn a_paused_member_is_named_before_it_wakes_up() {
        stopped(|_| {}, 50).assert_cause("session-expired", Warning, "other requests stopped too");
        assert!(!is_found(stopped(|_| {}, 30)));
    }

    #[test]
    fn the_default_timeout_is_that_of_the_library() {
        let detail = |client_id| {
            let mut talk = checked();
            talk.client_id = client_id;
            let mut talk = talk.repeat(3, 3000, |talk, _| talk.heartbeat(0));
            talk.client_id = "neighbor";
            talk.repeat(50, 1000, |talk, _| talk.ping(51000)).details().remove(0).1
        };
        assert!(detail("sarama").contains("which is 10 s by default in sarama."));
        assert!(detail("rdkafka").contains("which is 45 s by default in librdkafka."));
        assert!(detail("billing").contains("does not show the session timeout."));
    }

    #[test]
    fn a_member_that_has_disconnected_or_waits_is_not_paused() {
        assert!(!is_found(stopped(|talk| talk.close(50000, true), 50)));
        assert!(!is_found(stopped(|talk| talk.close(50000, false), 50)));
        let asks = |talk: &mut Talk| {
            talk.request(50000, "Heartbeat", 3, &[text("GroupId", "billing"), text("MemberId", "member-1")]);
        };
        assert!(!is_found(stopped(asks, 50)));
    }

    #[test]
    fn a_new_generation_shows_a_shorter_timeout() {
        let talk = |generation| {
            let mut talk = stopped(|_| {}, 12);
            let request = [text("MemberId", "member-2"), int("GenerationId", generation)];
            talk.group(51001, ("SyncGroup", 3), &request, &[]);
            talk
        };
        talk(5).assert_cause("session-expired", Warning, "Client neighbor got a new assignment");
        assert!(!is_found(talk(0)));
    }
}
