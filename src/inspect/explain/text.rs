//! Pieces of text.

use crate::protocol::codec::hex::pairs;

/// The maximum number of bytes that are shown in a step.
const MAX_BYTES: usize = 16;

/// Bytes in hex, shortened if there are many: `00 2a`.
pub(super) fn hex(bytes: &[u8]) -> String {
    match bytes.get(..MAX_BYTES) {
        Some(first) if first.len() < bytes.len() => pairs(first) + " …",
        _ => pairs(bytes),
    }
}

/// `1 byte follows`, `2 bytes follow`.
pub(super) fn follow(number: impl TryInto<u64>, noun: &str) -> String {
    let text = counted(number, noun);
    // Only one is without an s.
    if text.starts_with("1 ") { text + " follows" } else { text + " follow" }
}

/// `1 byte`, `2 bytes`.
pub(super) fn counted(number: impl TryInto<u64>, noun: &str) -> String {
    let number = number.try_into().unwrap_or(0);
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}
