//! The values that differ between any two runs of the same client.

use super::Side;
use super::content::{Plain, plain};
use crate::protocol::layout::builtin;
use crate::protocol::schema::Role;

/// The word that stands for all of them among the fields to ignore.
pub const PER_RUN: &str = "per-run";

const OF_BATCHES: [u16; 5] = [
    builtin::BASE_TIMESTAMP,
    builtin::MAX_TIMESTAMP,
    builtin::TIMESTAMP_DELTA,
    builtin::MESSAGE_TIMESTAMP,
    builtin::PRODUCER_ID,
];
const NAMES: [&str; 7] = [
    "ProducerId",
    "MemberId",
    "Leader",
    "ClientId",
    "ClientInstanceId",
    "LogAppendTimeMs",
    "CommitTimestamp",
];

/// Whether a field has such a value. Null, empty and -1 say that there is none, which is no matter of chance.
pub fn has_per_run_value(side: Side<'_>, index: usize) -> bool {
    let node = &side.tree.nodes[index];
    let field = side.tree.field_of(node);
    let is_such_field = matches!(field.role, Some(Role::CorrelationId | Role::ClientId))
        || OF_BATCHES.iter().any(|one| node.is_builtin(*one))
        || NAMES.contains(&&*field.name) && !field.is_broker_id;
    is_such_field
        && !matches!(plain(side, index), None | Some(Plain::Null | Plain::Number(-1) | Plain::Bytes([])))
}
