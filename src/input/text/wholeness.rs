//! Whether bytes consist of complete frames. This resolves ambiguous notations.
//!
//! A size field that matches the number of bytes after it is unlikely to occur by accident.

use crate::input::log::content::{entry_size, is_segment};
use crate::protocol::codec::frame;

/// The result of splitting bytes into frames by their size fields.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Frames {
    /// The number of bytes in complete frames.
    pub(super) whole: usize,
    /// The number of missing bytes in the next frame; `None` if its size field is incomplete or invalid.
    pub(super) missing: Option<usize>,
}

/// The maximum size that counts as evidence. Brokers refuse more than 100 MiB by default.
const MAX_SIZE: usize = 100 << 20;

/// The minimum size of a frame: a correlation id.
const MIN_SIZE: usize = 4;

/// Splits the start of `bytes` into frames.
pub(super) fn frames(bytes: &[u8]) -> Frames {
    let mut whole = 0;
    while let Ok((_, size)) = frame::size(&bytes[whole..]) {
        let size = size as usize;
        if !(MIN_SIZE..=MAX_SIZE).contains(&size) {
            return Frames { whole, missing: None };
        }
        let left = bytes.len() - whole - 4;
        if size > left {
            return Frames { whole, missing: Some(size - left) };
        }
        whole += 4 + size;
    }
    Frames { whole, missing: None }
}

/// Whether `bytes` consist of one or more complete frames.
pub(super) fn is_whole(bytes: &[u8]) -> bool {
    !bytes.is_empty() && frames(bytes).whole == bytes.len()
}

/// Whether bytes begin with the header of a request that has a client id or a null one, without a size field.
pub(super) fn begins_request(bytes: &[u8]) -> bool {
    // A Produce request begins with zeros, as counts and sizes do. Its client id tells it from those.
    match bytes {
        [0, 1..=127, 0, 0..=31, _, _, _, _, 0xff, 0xff, ..] => true,
        [0, 0..=127, 0, 0..=31, _, _, _, _, 0, length @ 1..=255, rest @ ..] => rest
            .get(..usize::from(*length))
            .is_some_and(|client_id| client_id.iter().all(|byte| (b' '..=b'~').contains(byte))),
        _ => false,
    }
}

/// Whether bytes begin with such a header, after a size field or without one.
pub(super) fn has_request_header(bytes: &[u8]) -> bool {
    begins_request(bytes) || bytes.get(4..).is_some_and(begins_request)
}

/// Divides pieces into groups, and returns the number of pieces in each. A piece is grouped with the next ones if
/// these have exactly the bytes that its last frame or its batches lack.
pub(super) fn groups(pieces: &[&[u8]]) -> Vec<usize> {
    let mut ends = Vec::with_capacity(pieces.len());
    for piece in pieces {
        ends.push(ends.last().unwrap_or(&0) + piece.len());
    }
    let all = if pieces.len() > 1 { pieces.concat() } else { Vec::new() };
    let mut counts = Vec::new();
    let mut first = 0;
    while first < pieces.len() {
        let start = ends[first] - pieces[first].len();
        let piece_ending_at = |end: usize| ends.binary_search(&end).ok();
        let of_frame =
            frames(pieces[first]).missing.and_then(|missing| piece_ending_at(ends[first] + missing));
        let of_batches = || {
            let last = batch_ends(&all, start).find_map(piece_ending_at)?;
            is_segment(&all[start..ends[last]]).then_some(last)
        };
        let last = of_frame.or_else(of_batches).unwrap_or(first);
        counts.push(last + 1 - first);
        first = last + 1;
    }
    counts
}

/// The offsets at which the batches or old messages end that follow each other from `start` on.
fn batch_ends(bytes: &[u8], start: usize) -> impl Iterator<Item = usize> {
    /// Following all batches from each piece would take quadratic time.
    const MOST: usize = 64;
    let end_of_batch = |start: &usize| Some(start + entry_size(bytes.get(*start..)?)?);
    std::iter::successors(Some(start), end_of_batch).skip(1).take(MOST)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_are_counted_to_the_last_byte() {
        let one = [0, 0, 0, 4, 1, 2, 3, 4];
        assert!(is_whole(&one) && is_whole(&[one, one].concat()));
        assert!(!is_whole(&[]) && !is_whole(&one[..7]) && !is_whole(&[&one[..], &[0]].concat()));
        assert_eq!(frames(&one[..7]), Frames { whole: 0, missing: Some(1) });
        assert_eq!(frames(&[&one[..], &one[..6]].concat()), Frames { whole: 8, missing: Some(2) });
        assert_eq!(frames(b"GET / HTTP"), Frames { whole: 0, missing: None });
        assert!(!is_whole(&[0, 0, 0, 0]) && !is_whole(&[0xff; 8]));
    }
}
