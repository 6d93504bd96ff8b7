//! Decodes unidentified frames as their most likely message. Anything that would be secret in another
//! possible message is concealed.

use super::evidence::End;
use super::judge::is_whole;
use super::ranking::{MAX_LEN, bodies};
use super::{Candidate, Grade, responses};
use crate::protocol::decode::conceal::{Form, forget_hidden};
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;

/// Longer unrecognized frames are not compared with all messages. They are reported all the same.
const MAX_UNRECOGNIZED: usize = 256 << 10;

/// Decodes a frame as the most likely of several responses.
pub fn decode_response(
    decoder: &mut Decoder<'_>,
    frame: Frame<'_>,
    candidates: &[Candidate],
    tree: &mut Tree,
) -> Option<Heading> {
    let (best, others) = candidates.split_first()?;
    // A guess is no basis for blaming the sender.
    let rules = std::mem::take(&mut decoder.limits.rules);
    let mut heading = decoder.response(frame, best.api_key, best.version, tree);
    decoder.limits.rules = rules;
    if best.fit.grade <= Grade::Cut {
        decoder.conceal_broken(frame, best.fit.stop, tree);
        if best.fit.grade == Grade::Partial {
            tree.conceal_named(frame.bytes);
        }
        forget_hidden(frame, &mut heading, tree);
        return Some(heading);
    }
    decoder.conceal_marked(frame, tree);
    for other in others {
        decoder.conceal_as(frame, (Direction::Response, other.api_key, other.version), Form::Whole, tree);
    }
    Some(heading)
}

/// Replaces the content of `tree` with a frame that is neither a request nor matches any response. Conceals
/// what would be secret in the messages that match it best.
pub fn decode_unrecognized(decoder: &mut Decoder<'_>, frame: Frame<'_>, tree: &mut Tree) -> Heading {
    let heading = decoder.unrecognized(frame, tree);
    conceal_as_nearest(decoder, frame, tree);
    heading
}

/// Conceals what would be secret in the messages that match a malformed frame best.
pub fn conceal_as_nearest(decoder: &mut Decoder<'_>, frame: Frame<'_>, tree: &mut Tree) {
    if frame.bytes.len() <= MAX_UNRECOGNIZED
        && let Some(nearest) = responses(decoder.catalogue(), frame).first()
    {
        decoder.conceal_broken(frame, nearest.fit.stop, tree);
    }
}

/// Conceals what would be secret if an input were the body of a message, with or without a size field. `tree` has its
/// first bytes, or all.
pub fn conceal_as_body(decoder: &mut Decoder<'_>, input: &[u8], tree: &mut Tree) {
    let (catalogue, mut other) = (decoder.catalogue(), Tree::new());
    let frame = Frame::split(input).0;
    let after_size = (is_whole(frame) && frame.bytes.len() == input.len()).then(|| frame.content());
    for bytes in [input].into_iter().chain(after_size).filter(|bytes| bytes.len() <= MAX_LEN) {
        let apis = catalogue.sensitive_apis().iter().filter_map(|key| catalogue.api(*key));
        for (body, fit) in bodies(catalogue, apis, bytes) {
            if fit.end != End::Exact {
                continue;
            }
            body.decode(decoder, Frame::unsized_bytes(bytes), &mut other);
            let start = input.len() - bytes.len();
            let ranges =
                other.secret_ranges(bytes).into_iter().map(|range| range.start + start..range.end + start);
            tree.conceal_ranges(&Vec::from_iter(ranges));
        }
    }
}
