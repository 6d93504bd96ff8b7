//! Replaces all that is before the correlation id of a request, for mistakes that the search has no name for.

use std::ops::RangeInclusive;

use super::Suspect;
use crate::inspect::mask::conceal;
use crate::protocol::codec::hex;
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::tree::Tree;

/// The lengths that a sender may give to the size field, the API key and the version together.
const START_LENS: RangeInclusive<usize> = 4..=16;

/// A request that is valid once its first bytes are replaced. That is always a guess.
pub struct ReplacedStart {
    /// The corrected frame.
    pub bytes: Vec<u8>,
    /// Its API, its version and the other fields of its header.
    pub heading: Heading,
    /// Its fields. What the faulty message hides is hidden here too.
    pub tree: Tree,
    /// The mistake in words.
    pub cause: String,
}

impl ReplacedStart {
    /// Finds the start that makes a faulty message a valid request of this API key and version. If it `is_valid` as
    /// another message, the request needs a client id.
    pub fn of(
        decoder: &mut Decoder<'_>,
        faulty: &Suspect<'_>,
        (key, version): (i16, i16),
        is_valid: bool,
    ) -> Option<ReplacedStart> {
        let key_and_version = [key.to_be_bytes(), version.to_be_bytes()].concat();
        let written = faulty.frame.bytes;
        for len in START_LENS {
            let rest = written.get(len..)?;
            let size = u32::try_from(key_and_version.len() + rest.len()).ok()?;
            let start = [&size.to_be_bytes()[..], &key_and_version].concat();
            let bytes = [&start, rest].concat();
            let frame = Frame { bytes: &bytes, sized: true };
            let mut tree = Tree::new();
            let mut heading = decoder.request(frame, &mut tree);
            // A few numbers are valid as many requests, so a client id has to confirm it.
            let has_client = heading.client_id.as_ref().is_some_and(|id| !id.is_empty());
            if !tree.is_sound() || !has_client && is_valid {
                continue;
            }
            conceal(decoder, frame, &mut heading, &mut tree);
            // It is a guess, so what was hidden stays hidden.
            let moved = |offset: usize| offset.saturating_sub(len) + start.len();
            let secrets = faulty.tree.secret_ranges(written);
            tree.hide(
                &bytes,
                &Vec::from_iter(secrets.iter().map(|range| moved(range.start)..moved(range.end))),
            );
            let cause = format!(
                "the first {len} bytes may be wrong: the rest is valid after {} (size, API key and API version)",
                hex::pairs(&start)
            );
            return Some(ReplacedStart { bytes, heading, tree, cause });
        }
        None
    }
}
