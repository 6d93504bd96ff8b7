//! Member shares no assignor with its group.

use super::prelude::*;
use crate::analysis::Protocol;
use crate::analysis::settings::Library;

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
    action: "Give the member the group's assignor in partition.assignment.strategy. To change assignors, stop \
             all members and start them with the new one.",
    reference: "KIP-429",
    explains: &[(Link::Client, &[Id::ConnectionChurn, Id::MetadataStorm, Id::RestartLoop])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::All(&[INCONSISTENT_GROUP_PROTOCOL, UNSUPPORTED_ASSIGNOR]),
    proof: Proof::fields("Name,ProtocolType,ServerAssignor").with(&[Pair]),
};

/// The advice for applications that share a group by mistake.
pub(super) const OWN_GROUP: &str = "Give each application its own group.id. Before switching, copy any committed offsets to \
     the new group, or it may skip or reprocess records, depending on auto.offset.reset.";

/// The way to change an assignor without stopping the group. A member needs one in common with all others.
pub(super) const IN_TWO_RESTARTS: &str =
    "list both assignors in one rolling restart, and remove the old one in a second";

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

enum Cause {
    /// The broker lacks the assignor that a member of the consumer protocol asks for.
    UnknownToBroker,
    OtherGroupType(Protocol),
    OtherProtocolType,
    OtherAssignor,
    /// The capture lacks the group's assignor.
    Unknown,
}

impl Mismatch {
    fn cause(&self, code: i16, protocol: Option<Protocol>) -> Cause {
        let are_types_known = !self.group_type.is_empty() && !self.own_type.is_empty();
        match protocol {
            _ if code == UNSUPPORTED_ASSIGNOR => Cause::UnknownToBroker,
            Some(other @ (Protocol::Share | Protocol::Streams)) => Cause::OtherGroupType(other),
            _ if are_types_known && self.group_type != self.own_type => Cause::OtherProtocolType,
            _ if self.assignor.is_empty() => Cause::Unknown,
            _ => Cause::OtherAssignor,
        }
    }

    /// The advice for a member whose list lacks the group's assignor.
    fn advice(&self, library: Library) -> String {
        let has_cooperative = self.offered.contains("cooperative") || self.assignor.contains("cooperative");
        let are_both_eager = !has_cooperative && !self.assignor.is_empty();
        let change = match library {
            Library::Java => IN_TWO_RESTARTS,
            _ if are_both_eager => IN_TWO_RESTARTS,
            Library::Librdkafka | Library::Unknown => {
                "stop all members and start them with the new one: librdkafka cannot list cooperative-sticky \
                 together with range or roundrobin"
            }
            _ => "stop all members and start them with the new one",
        };
        format!(
            "Give this member the group's assignor in partition.assignment.strategy. To change the group's \
             assignor, {change}."
        )
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    for failure in report.refused(&KIND) {
        let library = report.library(failure.client);
        let finding = report.add_failure(&KIND, failure);
        let Some(group) = failure.group else { continue };
        let Some(mismatch) = state.0.get((group, failure.client)) else { continue };
        let Mismatch { own_type, offered, group_type, assignor } = mismatch;
        if !offered.is_empty() {
            finding.and(format!("The member's assignor list was {offered}."));
        }
        finding.fact("offered", &**offered);
        match mismatch.cause(failure.code, cluster.group(group).and_then(|known| known.protocol)) {
            Cause::UnknownToBroker => {
                finding.advise("Set group.remote.assignor to one of the broker's group.consumer.assignors.")
            }
            Cause::OtherGroupType(other) => {
                finding.and(format!("The group is a {} group.", other.name())).because(SHARED_ID, OWN_GROUP)
            }
            Cause::OtherProtocolType => finding
                .and(format!("The member's protocol type was {own_type}, but the group's was {group_type}."))
                .because(SHARED_ID, OWN_GROUP),
            Cause::OtherAssignor => finding
                .and(format!("The group's assignor was {assignor}."))
                .fact("assignor", &**assignor)
                .advise(mismatch.advice(library)),
            Cause::Unknown => finding
                .and("The capture does not show the group's assignor (most clients default to range).")
                .advise(mismatch.advice(library)),
        };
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

    #[test]
    fn librdkafka_cannot_list_an_eager_and_a_cooperative_assignor() {
        let is_rolling = |client_id, offered| {
            let mut talk = checked();
            talk.assign(Some("orders"));
            talk.client_id = client_id;
            let request = [text("ProtocolType", "consumer"), text("Protocols.Name", offered)];
            talk.group(50001, ("JoinGroup", 5), &request, &[int("ErrorCode", 23)]);
            talk.action("no-common-assignor").contains("rolling restart")
        };
        assert!(!is_rolling("rdkafka", "cooperative-sticky"));
        assert!(is_rolling("rdkafka", "roundrobin") && is_rolling("console-consumer", "cooperative-sticky"));
    }
}
