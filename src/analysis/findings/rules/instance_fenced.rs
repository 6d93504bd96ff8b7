//! Two members with the same group.instance.id.

use super::prelude::*;
use crate::analysis::findings::views::failures::combined;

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
    proof: Proof::fields("GroupInstanceId,InstanceId,MemberId").with("pair"),
};

/// The instance id of each client whose request failed.
pub(super) struct State(Rows<(ClientKey, GroupKey), String, 256>);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn member(&mut self, exchange: &Exchange, group: GroupKey, member: &Membership, _: &Cluster) {
        if let Some(id) = member.member.instance_id.as_ref()
            && exchange.status().code().is_some_and(|code| KIND.codes.contains(code))
        {
            self.0.set((exchange.client, group), short(id));
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for failure in combined(report.refused(&KIND)) {
        let finding = report.add_failure(&KIND, &failure);
        if let Some(id) = failure.group.and_then(|group| state.0.get((failure.client, group))) {
            finding.and(format!("The member's instance id is {id}.")).fact("instanceId", &**id);
        }
        if failure.code == UNRELEASED_INSTANCE_ID {
            finding.and("An older member still held the instance id, so this member could not join.");
            finding.action.push_str(
                " If the older member has crashed, its id is released after the broker's \
                           group.consumer.session.timeout.ms.",
            );
        } else {
            // A member that joins again only fences the other one in turn.
            finding
                .and("A newer member with the same instance id replaced this one.")
                .rate(Error, true)
                .configured();
        }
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
}
