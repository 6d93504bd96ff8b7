//! Payloads that do not have their layout, in a message that does.

use crate::analysis::findings::Severity;
use crate::protocol::api_keys::SYNC_GROUP;
use crate::protocol::layout::Layout;
use crate::protocol::schema::Slot;
use crate::protocol::tree::{self, Tree};

/// The first misfit that is worth a finding. Only outside of a capture does it count if it is just between members.
pub(super) fn first_misfit(tree: &Tree, is_lone_frame: bool) -> Option<&tree::Diagnostic> {
    let mut misfits = tree.payload_misfits().into_iter();
    misfits.find(|misfit| !is_surplus(misfit) && (is_lone_frame || !is_between_members(tree, misfit)))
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

/// Whether a misfit is in the fields that later versions have added to a subscription. The coordinator reads only those
/// of version 0, so a group works as long as its members agree. kafka-go states version 1, but writes version 0.
fn is_between_members(tree: &Tree, misfit: &tree::Diagnostic) -> bool {
    let Some(layout) = tree.layout(misfit.layout) else { return false };
    let is_at_top = || layout.steps_of(&layout.bodies[0]).iter().any(|step| step.field == misfit.field);
    layout.name == "ConsumerProtocolSubscription"
        && is_at_top()
        && !tree.field(misfit.layout, misfit.field).versions.contains(0)
}
