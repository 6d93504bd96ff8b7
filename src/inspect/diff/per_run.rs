//! The values that differ between any two runs of the same client.

use super::content::{Plain, plain};
use super::half::Half;
use super::{Note, Side};
use crate::protocol::api_keys::{DESCRIBE_CLUSTER, FETCH, METADATA, OFFSET_FETCH, PRODUCE};
use crate::protocol::decode::payload::sasl::{self, Part};
use crate::protocol::layout::{Node, builtin};
use crate::protocol::schema::Role;

/// The word that stands for all of them among the fields to ignore.
pub const PER_RUN: &str = "per-run";

const TIMESTAMPS: [u16; 4] =
    [builtin::BASE_TIMESTAMP, builtin::MAX_TIMESTAMP, builtin::TIMESTAMP_DELTA, builtin::MESSAGE_TIMESTAMP];
/// The start of the year 2000, in milliseconds. An earlier time is from no clock of a run.
const YEAR_2000: i64 = 946_684_800_000;
/// Two deltas that are closer than this are alike, so their batches need not be searched for.
const YEAR: u64 = 365 * 24 * 3_600_000;
const NAMES: [&str; 7] = [
    "ProducerId",
    "ProducerEpoch",
    "MemberId",
    "Leader",
    "ClientId",
    "ClientInstanceId",
    "FinalizedFeaturesEpoch",
];

/// What is a matter of chance in a field.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Chance {
    Value,
    /// The time of day, unless only one of two is before the year 2000.
    Time,
    /// The distance of such a time from that of its batch.
    TimeDelta,
    /// The member id that a text quotes.
    MemberId,
    /// The time that had passed when an admin client computed a timeout from its deadline.
    Delay,
}

/// Whether some or all of a value is a matter of chance.
pub fn has_per_run_value(side: Side<'_>, index: usize) -> bool {
    chance(side, index).is_some()
}

/// Whether two different values are as any two runs have them.
pub(super) fn differ_by_chance(a: &Half<'_>, b: &Half<'_>, [x, y]: [usize; 2], note: Option<Note>) -> bool {
    let (Some(chance), Some(_)) = (chance(a.side, x), chance(b.side, y)) else { return false };
    let (chance, in_a, in_b) = match note {
        Some(Note::Timestamps(in_a, in_b)) => {
            (Chance::Time, Some(Plain::Number(in_a)), Some(Plain::Number(in_b)))
        }
        _ => (chance, plain(a.side, x), plain(b.side, y)),
    };
    let is_chance = match (chance, in_a, in_b) {
        (Chance::Value, ..) => true,
        (Chance::Time, Some(Plain::Number(in_a)), Some(Plain::Number(in_b))) => {
            (in_a < YEAR_2000) == (in_b < YEAR_2000)
        }
        (Chance::TimeDelta, Some(Plain::Number(in_a)), Some(Plain::Number(in_b))) => {
            in_a.abs_diff(in_b) < YEAR || is_before_2000(a.side, x) == is_before_2000(b.side, y)
        }
        (Chance::MemberId, Some(Plain::Bytes(in_a)), Some(Plain::Bytes(in_b))) => {
            other_words(in_a).eq(other_words(in_b))
        }
        (Chance::Delay, Some(Plain::Number(in_a)), Some(Plain::Number(in_b))) => {
            let are_both_settings = in_a % 1000 == 0 && in_b % 1000 == 0;
            !are_both_settings && (in_a - in_b).abs() <= in_a.max(in_b) / 5
        }
        _ => false,
    };
    is_chance && !breaks_rule(a, x) && !breaks_rule(b, y)
}

fn chance(side: Side<'_>, index: usize) -> Option<Chance> {
    let node = &side.tree.nodes[index];
    let (field, api) = (side.tree.field_of(node), side.heading.api_key);
    let of_token = || sasl::part(side.tree.layout(node.layout())?, node.field());
    let chance = match &*field.name {
        "Reason" | "CommittedMetadata" => Chance::MemberId,
        "Metadata" if api == Some(OFFSET_FETCH) => Chance::MemberId,
        // A KRaft broker names any live broker.
        "ControllerId" if matches!(api, Some(METADATA | DESCRIBE_CLUSTER)) => Chance::Value,
        "LogAppendTimeMs" | "CommitTimestamp" => Chance::Time,
        "TimeoutMs" | "timeoutMs" if api != Some(PRODUCE) => Chance::Delay,
        "SessionId" if api == Some(FETCH) && plain(side, index) != Some(Plain::Number(0)) => Chance::Value,
        name if NAMES.contains(&name) && !field.is_broker_id => Chance::Value,
        _ if matches!(field.role, Some(Role::CorrelationId | Role::ClientId)) => Chance::Value,
        _ if node.is_builtin(builtin::TIMESTAMP_DELTA) => Chance::TimeDelta,
        _ if is_timestamp(node) => Chance::Time,
        _ if node.is_builtin(builtin::PRODUCER_ID) || node.is_builtin(builtin::PRODUCER_EPOCH) => {
            Chance::Value
        }
        _ if matches!(of_token(), Some(Part::Nonce | Part::Proof | Part::Verifier)) => Chance::Value,
        _ => return None,
    };
    // These say that there is no value, which is no matter of chance.
    let is_absent =
        matches!(plain(side, index), None | Some(Plain::Null | Plain::Number(-1) | Plain::Bytes([])));
    (!is_absent).then_some(chance)
}

fn is_timestamp(node: &Node) -> bool {
    TIMESTAMPS.iter().any(|field| node.is_builtin(*field))
}

/// Whether the record with a timestamp delta is that old.
fn is_before_2000(side: Side<'_>, delta: usize) -> bool {
    let nodes = &side.tree.nodes;
    let base = nodes[..delta].iter().rfind(|node| node.is_builtin(builtin::BASE_TIMESTAMP));
    base.is_some_and(|base| base.int(side.data).saturating_add(nodes[delta].int(side.data)) < YEAR_2000)
}

/// The words of a text, apart from member ids. A coordinator ends those with a UUID.
fn other_words(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let ends_with_uuid = |word: &[u8]| {
        let groups = word.rsplit(|byte| *byte == b'-').take(5);
        groups.map(<[u8]>::len).eq([12, 4, 4, 4, 8])
    };
    text.split(|byte| b" ,;:=|'\"()[]{}".contains(byte)).filter(move |word| !ends_with_uuid(word))
}

/// Whether a value breaks one of Kafka's rules. That for timestamps is reported once for all of a batch.
fn breaks_rule(half: &Half<'_>, index: usize) -> bool {
    let node = half.node(index);
    // No rule is about the header, and most pairs need not be validated for its sake.
    if matches!(half.side.tree.field_of(node).role, Some(Role::CorrelationId | Role::ClientId)) {
        return false;
    }
    half.violations().iter().any(|(offset, rule)| {
        (node.start()..node.stop()).contains(offset) || is_timestamp(node) && rule.id.starts_with("timestamp")
    })
}
