//! Printed records that are transaction markers. A consumer that does not skip control batches passes them on.

use super::decoded::Found;
use super::place::PlacedError;

/// Names the formats of each key and value that are exactly those of a marker. Printers have them in either order.
pub(super) fn name(text: &str, all: &mut [Found]) {
    let mut rest = all;
    while let [first, second, ..] = rest {
        let is_named = name_pair(text, first, second) || name_pair(text, second, first);
        rest = &mut rest[if is_named { 2 } else { 1 }..];
    }
}

/// Returns whether they are a marker.
fn name_pair(text: &str, key: &mut Found, value: &mut Found) -> bool {
    // Both begin with version 0. The value goes on with the epoch of the coordinator.
    let kind = match (&key.bytes[..], &value.bytes[..]) {
        ([0, 0, 0, 0], [0, 0, 0..=0x7f, _, _, _]) => "ABORT",
        ([0, 0, 0, 1], [0, 0, 0..=0x7f, _, _, _]) => "COMMIT",
        _ => return false,
    };
    if key.cut.is_some() || value.cut.is_some() || !follows_word(text, key.at, b"key") {
        return false;
    }
    key.payload = Some("control-record-key");
    value.payload = Some("end-txn-marker");
    let message = format!(
        "this key and its value are those of a transaction marker ({kind}), which consumers should skip"
    );
    key.remarks.push(PlacedError::new(key.at, message));
    true
}

/// Whether a word is shortly before a position, in any case.
fn follows_word(text: &str, at: usize, word: &[u8]) -> bool {
    /// A type can be between a label and its bytes: `key: { type: 'Buffer', data: [`.
    const NEAR: usize = 40;
    let before = text.as_bytes().get(at.saturating_sub(NEAR)..at).unwrap_or_default();
    before.windows(word.len()).any(|window| window.eq_ignore_ascii_case(word))
}
