//! Payloads that do not have their layout, in a message that does.

use super::faults::FaultDetail;
use crate::analysis::Protocol;
use crate::analysis::cluster::ClientKey;
use crate::analysis::findings::Severity;
use crate::analysis::findings::report::Report;
use crate::analysis::findings::views::failures::Failure;
use crate::protocol::api_keys::{JOIN_GROUP, SYNC_GROUP};
use crate::protocol::error_codes::{GROUP_ID_NOT_FOUND, UNKNOWN_SERVER_ERROR};
use crate::protocol::layout::Layout;
use crate::protocol::schema::Slot;
use crate::protocol::tree::{self, Tree};

/// The first misfit that can be worth a finding. Outside of a capture, nothing shows who reads a subscription.
pub(super) fn first_misfit(tree: &Tree, is_lone_frame: bool) -> Option<(&tree::Diagnostic, FaultDetail)> {
    let misfits = || tree.payload_misfits().into_iter().filter(|misfit| !is_surplus(misfit));
    match misfits().find(|misfit| is_lone_frame || !is_in_later_fields(tree, misfit)) {
        Some(misfit) => Some((misfit, FaultDetail::Payload)),
        None => Some((misfits().next()?, FaultDetail::LaterFields)),
    }
}

/// The refusal which shows that a coordinator has failed to read the later fields in the subscription of a client.
/// It reads them if the group has the consumer protocol (KIP-848), or is to be upgraded to that.
pub(super) fn refusal_of_subscription<'r>(client: ClientKey, report: &Report<'r>) -> Option<&'r Failure> {
    let has_client = |failure: &Failure| {
        let group = failure.group.and_then(|group| report.cluster.group(group));
        group.is_some_and(|group| group.members.iter().any(|(_, member)| member.client == Some(client)))
    };
    report.failures.iter().find(|failure| match failure.code {
        UNKNOWN_SERVER_ERROR => failure.api == JOIN_GROUP && failure.client == client,
        GROUP_ID_NOT_FOUND => failure.request.protocol == Some(Protocol::Consumer) && has_client(failure),
        _ => false,
    })
}

/// The severity of a misfit in a message of an API.
pub(super) fn severity(api: Option<i16>, tree: &Tree) -> Severity {
    // Older versions do not state the protocol type, so the group may have another one than the decoder assumes.
    let states_type = |body: &Layout| body.fields.iter().any(|field| field.slot == Some(Slot::ProtocolType));
    let is_guess = api == Some(SYNC_GROUP) && tree.root_layout().is_some_and(|body| !states_type(body));
    if is_guess { Severity::Warning } else { Severity::Error }
}

/// Whether a misfit is only about bytes after the last field. Readers ignore them, since a newer version may have more.
fn is_surplus(misfit: &tree::Diagnostic) -> bool {
    matches!(misfit.kind, tree::DiagnosticKind::Rest { .. })
}

/// Whether a misfit is in the fields that later versions have added to a subscription. The coordinator of a classic
/// group reads only those of version 0, so the group works as long as its members agree. kafka-go states version 1,
/// but writes version 0.
fn is_in_later_fields(tree: &Tree, misfit: &tree::Diagnostic) -> bool {
    let Some(layout) = tree.layout(misfit.layout) else { return false };
    let is_at_top = || layout.steps_of(&layout.bodies[0]).iter().any(|step| step.field == misfit.field);
    layout.name == "ConsumerProtocolSubscription"
        && is_at_top()
        && !tree.field(misfit.layout, misfit.field).versions.contains(0)
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// A member joins with a subscription that states a version, and has the fields of version 0.
    fn join(version: u8, error: i64) -> Talk {
        let subscription = [&[0, version][..], b"\0\0\0\x01\0\x06orders\0\0\0\0"].concat();
        let request = [
            text("MemberId", "member-1"),
            text("ProtocolType", "consumer"),
            ("Protocols.Metadata", Value::Bytes(subscription)),
        ];
        let response = [int("ErrorCode", error), ("Members", Value::Array(Vec::new()))];
        let mut talk = checked();
        talk.group(50000, ("JoinGroup", 5), &request, &response);
        talk
    }

    fn is_malformed(talk: Talk) -> bool {
        talk.found().iter().any(|(id, _)| *id == "malformed-message")
    }

    #[test]
    fn a_group_with_the_consumer_protocol_reads_the_whole_subscription() {
        join(1, -1).assert_cause("malformed-message", Error, "reads the whole subscription");
        assert!(!is_malformed(join(1, 0)) && !is_malformed(join(0, -1)));
    }

    #[test]
    fn a_short_subscription_prevents_the_upgrade_of_its_group() {
        let upgrade = |version: u8, error: i64| {
            let mut talk = join(version, 0);
            talk.client_id = "newer";
            let request = [text("MemberId", "member-2"), int("MemberEpoch", 1)];
            talk.group(50001, ("ConsumerGroupHeartbeat", 0), &request, &[int("ErrorCode", error)]);
            is_malformed(talk)
        };
        assert!(upgrade(1, 69) && !upgrade(0, 69) && !upgrade(1, 30));
    }
}
