//! Decodes an unidentified frame as its most likely response.

use super::Candidate;
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::tree::Tree;

/// Decodes a frame as the first of several responses. The secrets of the others are not concealed yet.
pub fn decode_response(
    decoder: &mut Decoder<'_>,
    frame: Frame<'_>,
    candidates: &[Candidate],
    tree: &mut Tree,
) -> Option<Heading> {
    let best = candidates.first()?;
    // A guess is no basis for blaming the sender.
    let rules = std::mem::take(&mut decoder.limits.rules);
    let heading = decoder.response(frame, best.api_key, best.version, tree);
    decoder.limits.rules = rules;
    Some(heading)
}
