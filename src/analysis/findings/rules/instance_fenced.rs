//! Two members with the same group.instance.id.

use super::prelude::*;
use crate::analysis::findings::views::failures::combined;

pub(super) static KIND: Kind = Kind {
    id: "instance-fenced",
    severity: Error,
    title: "Two members with the same group.instance.id",
    when: when! {
        any_of: [
            "A request of a static member is refused with FENCED_INSTANCE_ID: a newer member has taken its \
             instance id.",
            "A request of a static member is refused with UNRELEASED_INSTANCE_ID: an older member still has \
             that id.",
        ],
        severity: "A fenced member is always an error. An id that is not released is an error if the member \
                   does not join afterwards, info if it does within 10 s and that does not recur, and \
                   otherwise a warning.",
    },
    why: "Only one member can have an instance id at a time. The other one loses its partitions, and its commits fail.",
    action: "Give each member its own group.instance.id, which stays the same across its restarts.",
    reference: "KIP-345",
    explains: &[
        (Link::Group, &[Id::RecordsRepeated, Id::RecordsSkipped, Id::NoCommits, Id::RecordsLate]),
        (Link::Group, &[Id::RebalanceLoop, Id::ConsumerStuck, Id::GrowingLag, Id::RestartLoop]),
    ],
    harm: Harm::Own,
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
            finding.and(format!("its instance id is {id}")).fact("instanceId", &**id);
        }
        if failure.code == UNRELEASED_INSTANCE_ID {
            finding.and("this member is refused, and the older one keeps its partitions");
            finding.action.push_str(
                " If the older one has crashed, its id is free after the broker's \
                 group.consumer.session.timeout.ms.",
            );
        } else {
            // A member that joins again only fences the other one in turn.
            finding.and("a newer member has replaced this one").rate(Error, true).configured();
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
            "older one keeps",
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
