//! Lines that quote a part of a dump above them, as the error message of a decoder does.

use super::columns::Origin;
use super::decoded::Found;
use super::place::PlacedError;
use super::wholeness::{frames, is_whole};

/// Searches dumps for quoted bytes. Bytes that are not searched for are read as any others.
#[derive(Default)]
pub(super) struct QuoteSearch {
    /// The number of bytes searched so far.
    searched: usize,
}

impl QuoteSearch {
    /// Returns the nearest dump that has the bytes among others.
    pub fn source<'a>(&mut self, bytes: &[u8], above: &'a [Found]) -> Option<&'a Found> {
        /// Fewer bytes match by chance.
        const SHORTEST: usize = 6;
        // These limits keep the time linear.
        const LONGEST: usize = 1024;
        const NEAREST: usize = 16;
        const MOST_SEARCHED: usize = 4 << 20;
        if !(SHORTEST..=LONGEST).contains(&bytes.len()) || self.searched > MOST_SEARCHED {
            return None;
        }
        above.iter().rev().take(NEAREST).find(|dump| {
            self.searched += dump.bytes.len();
            dump.bytes.len() > bytes.len() && contains(&dump.bytes, bytes)
        })
    }
}

/// Removes the quotes of whole frames, even if both have the same notation.
pub(super) fn remove(all: Vec<Found>, origin: Origin) -> Vec<Found> {
    let mut search = QuoteSearch::default();
    let mut kept: Vec<Found> = Vec::new();
    let mut rest = all.into_iter().peekable();
    while let Some(found) = rest.next() {
        let bytes = &found.bytes;
        if is_whole(bytes) {
            kept.push(found);
            continue;
        }
        let may_be_continued =
            frames(bytes).missing.is_some() && rest.peek().is_some_and(|next| !is_whole(&next.bytes));
        let is_quoted = |source: &Found| {
            let is_constant = !source.may_continue && origin != Origin::Log;
            // The same message may have been sent again, truncated or without its size field.
            let is_repeated = source.bytes.starts_with(bytes) || source.bytes[4..] == bytes[..];
            !is_constant && !is_repeated
        };
        if may_be_continued || !search.source(bytes, &kept).is_some_and(is_quoted) {
            // Whatever follows may be the rest of these bytes.
            kept.push(found);
            break;
        }
        kept[0].remarks.push(skipped(found.at));
        kept[0].notes.extend(found.notes);
    }
    kept.extend(rest);
    kept
}

/// The remark on a quote.
pub(super) fn skipped(at: usize) -> PlacedError {
    PlacedError::new(at, "these bytes are already in a dump above, and are skipped")
}

/// Whether bytes have a part, which must not be empty.
pub(super) fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}
