//! What the rules on members of groups have in common.

use crate::analysis::Protocol;
use crate::analysis::cluster::{Cluster, GroupKey, Presence};
use crate::analysis::events::{Details, Exchange};
use crate::analysis::findings::views::failures::view_since;
use crate::analysis::settings::streams::StreamsId;
use crate::capture::{Duration, Period, Time};

/// More than the default interval of heartbeats in all protocols.
const HEARTBEAT_OVERDUE: Duration = Duration::from_secs(6);

impl Presence {
    /// The time by which its next heartbeat was due.
    pub(in crate::analysis) fn heartbeat_due(&self) -> Option<Time> {
        self.seen.time.map(|seen| seen + HEARTBEAT_OVERDUE.max(self.longest_pause * 2))
    }

    /// The longest time before a request in which the member certainly sent no heartbeat.
    pub(in crate::analysis) fn silence_before(&self, exchange: &Exchange, cluster: &Cluster) -> Duration {
        let Some(Period { start, end }) = self.longest_silence(exchange.request.time) else {
            return Duration::ZERO;
        };
        let view = view_since(self.connection, exchange);
        let mut silences = cluster.coverage().silences(view.requests(), start, end);
        // Unless it still uses its id, it can have left the group where the capture lacks something.
        let has_no_id = matches!(&exchange.details, Details::Membership(facts) if facts.member.id.is_empty());
        if has_no_id { silences.next() } else { silences.max() }.unwrap_or_default()
    }
}

/// For each group with members, the time by which another heartbeat was due. A group that fetches beyond it can have
/// moved to a coordinator outside the capture, and commit there.
pub fn coordinators_seen_until(cluster: &Cluster) -> foldhash::HashMap<GroupKey, Option<Time>> {
    let mut groups = foldhash::HashMap::default();
    for (key, member) in cluster.present_members() {
        let due = member.heartbeat_due();
        let latest = groups.entry(key.group).or_insert(due);
        *latest = due.max(*latest);
    }
    groups
}

/// The advice for a member that has ended without leaving.
pub fn advice_on_leaving(member: &Presence, cluster: &Cluster) -> &'static str {
    if member.is_static() {
        "A static member stays in the group when it is closed. Restart it with the same group.instance.id, or \
         remove it with an admin client if it is gone for good."
    } else if StreamsId::of(cluster.client(member.client)).is_some() {
        "When you retire a Kafka Streams instance, close it with the option to leave the group."
    } else {
        "Close consumers on shutdown so that they leave the group."
    }
}

/// The other way to shorten the wait for such a member.
pub fn advice_on_timeout(member: &Presence) -> String {
    format!(
        "You can also reduce {}, but then members that only pause are removed too, and their records are processed \
         twice.",
        session_timeout_config(member.protocol)
    )
}

/// The config for the session timeout. Since KIP-848 it belongs to the broker, and clients refuse their own.
pub fn session_timeout_config(protocol: Protocol) -> &'static str {
    match protocol {
        Protocol::Classic => "session.timeout.ms",
        Protocol::Consumer => "the broker's group.consumer.session.timeout.ms",
        Protocol::Share => "the broker's group.share.session.timeout.ms",
        Protocol::Streams => "the broker's group.streams.session.timeout.ms",
    }
}
