//! Says what bytes are that do not match the body or payload that the user specified.

use super::{Fit, Grade, Part, Verdict, judge, ranking, request};
use crate::protocol::decode::Frame;
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::{ReadAs, Tree};

/// Another reading of bytes that were given as a part of a message.
pub(crate) struct Instead {
    /// The hint that names it, with the options to use.
    pub hint: String,
    /// Whether it is a frame with its size field. That is more likely than any mistake in the part.
    pub is_whole_frame: bool,
}

/// Returns a valid reading of bytes that are malformed as the body or payload in `tree`.
pub(crate) fn instead(catalogue: &Catalogue, bytes: &[u8], tree: &Tree) -> Option<Instead> {
    let is_valid = |frame: Frame<'_>| {
        let is_good = |fit: Fit| fit.grade == Grade::Sound && (frame.sized || fit.is_significant());
        match judge(catalogue, frame) {
            Verdict::Request => request(catalogue, frame).is_some_and(|found| is_good(found.fit)),
            // With its correlation id, the header of a response looks like any number.
            Verdict::Response(found) => found.first().is_some_and(|best| {
                let is_named = matches!(tree.read_as, ReadAs::Body(_, key, _) if key == best.api_key);
                is_good(best.fit) && (is_named || frame.sized && best.fit.is_significant())
            }),
            Verdict::Unknown => false,
        }
    };
    let option = if tree.is_body() { "--body" } else { "--payload" };
    let first = Frame::split(bytes).0;
    if first.size().is_some_and(|size| usize::try_from(size) == Ok(first.content().len())) && is_valid(first)
    {
        let hint = format!("the bytes are a whole frame, with size field and header; omit {option}");
        return Some(Instead { hint, is_whole_frame: true });
    }
    if is_valid(Frame::unsized_bytes(bytes)) {
        let hint = format!("the bytes begin with a header; use --no-size instead of {option}");
        return Some(Instead { hint, is_whole_frame: false });
    }
    let mut guesses = ranking::guesses(catalogue, bytes);
    // Records that are damaged or among other bytes are shown as well as they can be.
    guesses.retain(|guess| {
        guess.fit.grade == Grade::Sound
            && guess.embedded_at.is_none()
            && Part::of(tree).as_ref() != Some(&guess.part)
    });
    let hint = ranking::Ranking { guesses, ..Default::default() }.text(catalogue)?;
    Some(Instead { hint, is_whole_frame: false })
}
