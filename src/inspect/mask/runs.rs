//! Runs of text and of random bytes. Secrets consist of these, whereas lengths, counts and tags are small numbers.

use std::ops::Range;

use crate::protocol::schema::configs::is_in_names;
use crate::support::ranges::merged;

pub(super) const MIN_CHARACTERS: usize = 4;
pub(crate) const MIN_BINARY: usize = 8;
/// A key has at least this many bytes, apart from a few at its ends that look like small numbers.
const MIN_KEY: usize = 30;

/// The runs of both kinds within a range of some bytes, in ascending order.
pub(crate) fn runs(bytes: &[u8], within: Range<usize>) -> Vec<Range<usize>> {
    let dense = text_runs(bytes, within.clone()).into_iter().chain(binary_runs(bytes, within.clone()));
    merged(dense.map(|run| without_length(bytes, run)).chain(wide_text_runs(bytes, within)))
}

/// The printable characters that bytes begin with.
pub(super) fn leading_text(bytes: &[u8]) -> &str {
    // Decoding stops at the first control byte, so that the time is linear.
    let len = bytes.iter().position(u8::is_ascii_control).unwrap_or(bytes.len());
    let text = bytes[..len].utf8_chunks().next().map_or("", |chunk| chunk.valid());
    text.split(char::is_control).next().unwrap_or_default()
}

/// The runs of printable characters, including a length before them that happens to be one.
pub(super) fn text_runs(bytes: &[u8], within: Range<usize>) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut chunk_at = within.start;
    for chunk in bytes[within].utf8_chunks() {
        let text = chunk.valid();
        for run in text.split(char::is_control).filter(|run| run.chars().nth(MIN_CHARACTERS - 1).is_some()) {
            let start = chunk_at + (run.as_ptr().addr() - text.as_ptr().addr());
            found.push(start..start + run.len());
        }
        chunk_at += text.len() + chunk.invalid().len();
    }
    found
}

/// The runs of characters with a zero after each, as in UTF-16.
fn wide_text_runs(bytes: &[u8], within: Range<usize>) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut at = within.start;
    while at < within.end {
        let pairs = bytes[at..within.end].chunks(2);
        let count = pairs.take_while(|pair| matches!(pair, [b' '..=b'~'] | [b' '..=b'~', 0])).count();
        if count >= MIN_CHARACTERS {
            found.push(at..at + 2 * count - 1);
        }
        at += (2 * count).max(1);
    }
    found
}

/// The runs that are no text, and have no wider number in them.
fn binary_runs(bytes: &[u8], within: Range<usize>) -> Vec<Range<usize>> {
    let is_small = |at: usize| bytes[at] < b' ' || bytes[at] == 0xff;
    let is_in_number = |at: &usize| matches!(bytes[*at..within.end], [0, 0, ..] | [0xff, 0xff, ..]);
    let mut found = Vec::new();
    let mut next = within.start;
    for stop in within.clone().filter(is_in_number).chain([within.end]) {
        let between = next..stop;
        next = stop + 1;
        if let Some(first) = between.clone().find(|at| !is_small(*at))
            && let Some(last) = between.rev().find(|at| !is_small(*at))
            && last + 1 - first >= MIN_BINARY
            && str::from_utf8(&bytes[first..=last]).is_err()
        {
            found.push(first..last + 1);
        }
    }
    found
}

/// Leaves out the first byte of a run if it states the length of the rest. It may be the mistake.
fn without_length(bytes: &[u8], run: Range<usize>) -> Range<usize> {
    if states_length(&bytes[run.clone()]) { run.start + 1..run.end } else { run }
}

/// Whether the first byte counts the others, or is off by one as a compact length is.
fn states_length(run: &[u8]) -> bool {
    run.split_first().is_some_and(|(first, rest)| usize::from(*first).abs_diff(rest.len()) <= 1)
}

/// The binary runs that are as long and as random as an HMAC or a SCRAM key.
pub(crate) fn keys(bytes: &[u8], within: Range<usize>) -> Vec<Range<usize>> {
    let is_random = |window: &[u8]| {
        let has_name = window.split(|byte| !is_in_names(byte)).any(|word| word.len() >= 6);
        window.iter().filter(|byte| !byte.is_ascii()).count() >= 8 && !has_name
    };
    let mut found = binary_runs(bytes, within);
    found.retain(|run| bytes[run.clone()].windows(MIN_KEY).any(is_random));
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hidden(bytes: &[u8]) -> Vec<&[u8]> {
        runs(bytes, 0..bytes.len()).into_iter().map(|run| &bytes[run]).collect()
    }

    #[test]
    fn text_and_random_bytes_are_runs() {
        assert_eq!(hidden(b"\0\x04Zq7x\0\0\0\x03abc\xff"), [b"Zq7x"]);
        assert_eq!(hidden("\x05päß!\0".as_bytes()), ["päß!".as_bytes()]);
        assert_eq!(hidden(b"\0\x08Z\0q\x007\0x\0\0"), [b"Z\0q\x007\0x"]);
        assert_eq!(
            hidden(b"\0\0\x08\x83\x5e\xac\x01\x60\0\xf1\x90\x02\0\0"),
            [b"\x83\x5e\xac\x01\x60\0\xf1\x90"]
        );
        let text = "x".repeat(40);
        assert_eq!(hidden(format!("\0){text}").as_bytes()), [text.as_bytes()]);
    }

    #[test]
    fn numbers_are_no_runs() {
        for bytes in [
            &b"\0\0\x75\x30\0\0\x23\x84\xff\xff\xff\xff\x7f\xff\xff\xff"[..],
            b"\0\0\x01\x8b\xcf\xe5\x68\0\x02\x01\x03\x02\x01\x04\x05\x06",
            b"",
        ] {
            assert!(hidden(bytes).is_empty(), "{bytes:02x?}");
        }
    }

    #[test]
    fn an_id_beside_a_name_is_no_key() {
        let mut random = fastrand::Rng::with_seed(1);
        let key = Vec::from_iter(std::iter::repeat_with(|| random.u8(1..255)).take(64));
        assert_eq!(keys(&key, 0..key.len()).len(), 1);
        let topic = [&b"orders.shipped.europe"[..], &key[..16]].concat();
        assert!(keys(&topic, 0..topic.len()).is_empty());
    }
}
