//! Member shares no assignor with its group.

use super::prelude::*;
use crate::analysis::Protocol;

pub(super) static KIND: Kind = Kind {
    id: "no-common-assignor",
    severity: Error,
    title: "Member shares no assignor with its group",
    when: when! {
        any_of: [
            "A member is rejected with INCONSISTENT_GROUP_PROTOCOL or UNSUPPORTED_ASSIGNOR.",
        ],
        severity: "Error if no retry succeeds. Info if one succeeds within 10 s. Otherwise a warning.",
    },
    why: "The member cannot join, so it gets no partitions.",
    action: "Give all members a common assignor in partition.assignment.strategy: add the new one in one \
             rolling restart, then remove the old one in a second.",
    reference: "KIP-429",
    explains: &[(Link::Client, &[Id::ConnectionChurn, Id::MetadataStorm])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::All(&[INCONSISTENT_GROUP_PROTOCOL, UNSUPPORTED_ASSIGNOR]),
    proof: Proof::fields("Name,ProtocolType,ServerAssignor").with("pair"),
};

/// The advice for applications that share a group by mistake.
pub(super) const OWN_GROUP: &str = "Give each application its own group.id. Before switching, copy any committed offsets to \
     the new group, or it may skip or reprocess records, depending on auto.offset.reset.";

const SHARED_ID: &str = "Different kinds of application use the same group id.";

pub(super) struct State(Rows<(GroupKey, ClientKey), Mismatch, 512>);

/// The settings of a refused member, and those of its group at that time. Unknown ones are empty.
#[derive(Default)]
struct Mismatch {
    own_type: String,
    offered: String,
    group_type: String,
    assignor: String,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn member(&mut self, exchange: &Exchange, group: GroupKey, member: &Membership, cluster: &Cluster) {
        if exchange.status().code().is_some_and(|code| KIND.codes.contains(code))
            && let Some(mismatch) = self.0.at((group, exchange.client))
        {
            mismatch.own_type = short(&member.protocol_type);
            mismatch.offered = listed(&member.assignors);
            if let Some(known) = cluster.group(group).filter(|known| !known.assignor.is_empty()) {
                mismatch.group_type = short(&known.protocol_type);
                mismatch.assignor = short(&known.assignor);
            }
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    for failure in report.refused(&KIND) {
        let finding = report.add_failure(&KIND, failure);
        let Some(group) = failure.group else { continue };
        let Some(Mismatch { own_type, offered, group_type, assignor }) = state.0.get((group, failure.client))
        else {
            continue;
        };
        if !offered.is_empty() {
            finding.and(format!("The member's assignor list was {offered}."));
        }
        finding.fact("offered", &**offered);
        let protocol = cluster.group(group).and_then(|known| known.protocol);
        if failure.code == UNSUPPORTED_ASSIGNOR {
            finding.advise("Set group.remote.assignor to one of the broker's group.consumer.assignors.");
        } else if let Some(other @ (Protocol::Share | Protocol::Streams)) = protocol {
            finding.and(format!("The group is a {} group.", other.name())).because(SHARED_ID, OWN_GROUP);
        } else if group_type != own_type && !group_type.is_empty() && !own_type.is_empty() {
            finding
                .and(format!("The member's protocol type was {own_type}, but the group's was {group_type}."))
                .because(SHARED_ID, OWN_GROUP);
        } else if assignor.is_empty() {
            finding.and("The capture does not show the group's assignor (most clients default to range).");
        } else {
            finding.and(format!("The group's assignor was {assignor}.")).fact("assignor", &**assignor);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn both_assignors_are_named() {
        let talk = |code| {
            let mut talk = checked();
            talk.assign(Some("orders"));
            talk.group(
                50001,
                ("JoinGroup", 5),
                &[text("ProtocolType", "consumer"), text("Protocols.Name", "sticky")],
                &[int("ErrorCode", code)],
            );
            talk
        };
        talk(23).assert_cause(
            "no-common-assignor",
            Error,
            "assignor list was sticky. The group's assignor was range.",
        );
        assert_eq!(talk(79).found(), []);
    }
}
