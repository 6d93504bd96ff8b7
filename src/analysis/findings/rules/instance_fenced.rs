//! Two members with the same group.instance.id.

use std::hash::BuildHasher;

use super::prelude::*;
use crate::analysis::findings::views::failures::{Failure, combined};

pub(super) static KIND: Kind = Kind {
    id: "instance-fenced",
    severity: Error,
    title: "Two members with the same group.instance.id",
    when: when! {
        any_of: [
            "FENCED_INSTANCE_ID: a newer static member has taken the instance id.",
            "UNRELEASED_INSTANCE_ID: an older static member still holds the instance id.",
        ],
        severity: "Error if the member is fenced or never joins. Info if it joins within 10 s and the \
                   rejection does not recur. Otherwise a warning.",
    },
    why: "Only one member can hold an instance id. The other gets no partitions and cannot commit.",
    action: "Give each member its own group.instance.id, which stays the same across its restarts.",
    reference: "KIP-345",
    explains: &[
        (Link::Group, &[Id::RecordsRepeated, Id::RecordsSkipped, Id::NoCommits, Id::RecordsLate]),
        (Link::Group, &[Id::RebalanceLoop, Id::ConsumerStuck, Id::GrowingLag, Id::RestartLoop]),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::All(&[FENCED_INSTANCE_ID, UNRELEASED_INSTANCE_ID]),
    proof: Proof::fields("GroupInstanceId,InstanceId,MemberId").with(&[Pair]),
};

/// A client that has been silent for a default session timeout is only a former holder of its id.
const FORMER: Duration = Duration::from_secs(45);

/// The clients of each instance id, which is known by its hash.
pub(super) struct State(Rows<(GroupKey, u64, ClientKey), Claim, 256>);

/// A client's use of an instance id.
struct Claim {
    id: String,
    is_refused: bool,
    last: Option<Time>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn member(&mut self, exchange: &Exchange, group: GroupKey, member: &Membership, _: &Cluster) {
        let Some(id) = &member.member.instance_id else { return };
        let key = (group, foldhash::quality::FixedState::default().hash_one(id), exchange.client);
        if let Some(claim) = self.0.at_or(key, || Claim { id: short(id), is_refused: false, last: None }) {
            claim.is_refused |= exchange.status().code().is_some_and(|code| KIND.codes.contains(code));
            claim.last = claim.last.max(exchange.last().time);
        }
    }
}

/// The claims by group and client, and by group and instance id.
#[derive(Default)]
struct Claims<'s> {
    of_client: foldhash::HashMap<(GroupKey, ClientKey), Vec<(u64, &'s Claim)>>,
    of_instance: foldhash::HashMap<(GroupKey, u64), Vec<(ClientKey, &'s Claim)>>,
}

impl<'s> Claims<'s> {
    fn new(state: &'s State) -> Claims<'s> {
        let mut claims = Claims::default();
        for ((group, instance, client), claim) in state.0.iter() {
            claims.of_client.entry((group, client)).or_default().push((instance, claim));
            claims.of_instance.entry((group, instance)).or_default().push((client, claim));
        }
        claims
    }

    /// The instance id of a refused member, and the other clients that used it at that time.
    fn contested(&self, failure: &Failure) -> Option<(&'s str, Vec<ClientKey>)> {
        let group = failure.group?;
        let (instance, own) = match &self.of_client.get(&(group, failure.client))?[..] {
            // It may have been refused only when it committed.
            [only] => *only,
            several => *several.iter().find(|(_, claim)| claim.is_refused)?,
        };
        let since = failure.evidence.first().map(|first| first - FORMER);
        let all = self.of_instance[&(group, instance)].iter();
        let rivals = all.filter(|(client, claim)| *client != failure.client && claim.last >= since);
        Some((&own.id, rivals.map(|(client, _)| *client).collect()))
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let claims = Claims::new(state);
    for failure in combined(report.refused(&KIND)) {
        let finding = report.add_failure(&KIND, &failure);
        if let Some((id, rivals)) = claims.contested(&failure) {
            finding.and(format!("The member's instance id is {id}.")).fact("instanceId", id);
            let name =
                |client| format!("{} at {}", cluster.client_name(client), cluster.client(client).address);
            let rivals = Vec::from_iter(rivals.into_iter().map(name));
            if !rivals.is_empty() {
                finding
                    .and(format!("The same instance id was used by {}.", listed_as("client", &rivals)))
                    .fact("otherClients", listed(&rivals));
            }
        }
        match failure.code {
            UNRELEASED_INSTANCE_ID => finding
                .and("An older member still held the instance id, so this member could not join.")
                .advise(format!(
                    "{} If the older member has crashed, its id is released after the broker's \
                         group.consumer.session.timeout.ms.",
                    KIND.action
                )),
            // A member that joins again only fences the other one in turn.
            _ => finding
                .and("A newer member with the same instance id replaced this one.")
                .rate(Error, true)
                .configured(),
        };
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn one_fenced_heartbeat() {
        assert_reported(("Heartbeat", 4), "ErrorCode", 82, "instance-fenced");
    }

    #[test]
    fn the_protocol_decides_which_member_stays() {
        refused(("Heartbeat", 4), "ErrorCode", 82, 1, 0).assert_cause(
            "instance-fenced",
            Error,
            "replaced this one",
        );
        refused(("ConsumerGroupHeartbeat", 0), "ErrorCode", 111, 1, 0).assert_cause(
            "instance-fenced",
            Error,
            "An older member still held",
        );
    }

    #[test]
    fn it_does_not_explain_what_happened_long_before() {
        let is_explained = |pause| {
            let mut talk = checked();
            talk.connect(50000);
            talk.connect(50100);
            let mut talk = talk.repeat(2, 100, |talk, _| {
                talk.look_up(0);
                talk.fetch(0, 50, 50, &[]);
            });
            talk.wait(pause);
            talk.heartbeat(82);
            talk.findings().iter().find(|found| found.kind.id == "records-repeated").unwrap().cause.is_some()
        };
        assert_eq!([3000, 60_000].map(is_explained), [true, false]);
    }

    #[test]
    fn the_other_client_with_the_instance_id_is_named() {
        let detail = |other_id: &str| {
            let mut talk = checked();
            for (host, id, error) in [(9, other_id, 0), (8, "packer-0", 82)] {
                talk.client_host = host;
                let request = [text("MemberId", &format!("member-{host}")), text("GroupInstanceId", id)];
                talk.group(50000 + u16::from(host), ("Heartbeat", 4), &request, &[int("ErrorCode", error)]);
            }
            talk.details().remove(0).1
        };
        assert!(detail("packer-0").contains("used by client order-service at 10.0.0.9."));
        assert!(!detail("packer-1").contains("10.0.0.9"));
    }
}
