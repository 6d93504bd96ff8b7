//! The mask: the bytes of a malformed or guessed message that no view shows. `docs/reference/secrets.md` has the rule.
//!
//! The decoder marks the secret fields of its layout, which suffices for a valid message. In a doubtful one, a secret can
//! be in any field, so text and random bytes need a reason to be shown. The mask is computed once a message is
//! identified, and changes neither that nor its diagnosis.
//!
//! | File | Question |
//! |---|---|
//! | `rule` | Which runs have a reason to be shown? |
//! | `runs` | Which bytes are dense enough to be a secret? |
//! | `fields` | Which were decoded as names, as records or as secrets? |
//! | `signs` | Do the bytes themselves speak of a config, a token or another message? |

mod fields;
mod rule;
pub(crate) mod runs;
pub(crate) mod signs;

use super::matching::Candidate;
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;
use rule::Doubtful;
use runs::MIN_CHARACTERS;
use signs::may_hold_login;

/// A message that has been decoded, and what its input says about it.
#[derive(Clone, Copy)]
pub(crate) struct Exposed<'e> {
    pub frame: Frame<'e>,
    /// Its length, with the bytes that its size field leaves out.
    pub len: usize,
    /// The input from its first byte on.
    pub following: &'e [u8],
    /// Whether it is the last message of its input, or is followed by one.
    pub is_delimited: bool,
    /// The messages that it may be, unless its header, its request or the user names its type.
    pub guess: Option<&'e [Candidate]>,
    /// Whether an earlier request still waits for a response with a secret, which it could be.
    pub awaits_secret: &'e dyn Fn() -> bool,
}

impl<'e> Exposed<'e> {
    /// A frame that is all of its input, and whose type is named.
    pub fn named(frame: Frame<'e>) -> Exposed<'e> {
        let following = frame.bytes;
        Exposed {
            frame,
            len: following.len(),
            following,
            is_delimited: true,
            guess: None,
            awaits_secret: &|| false,
        }
    }
}

/// The end of the previous message of a stream, if that is doubtful.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Seam {
    /// The number of characters that it ends with. A wrong size field can divide a run.
    characters: u8,
    /// Whether the next bytes can be the rest of a message with secrets.
    may_divide_secrets: bool,
}

/// Masks the messages of an input.
#[derive(Default)]
pub(crate) struct Masker {
    /// The steps that searches for a repair have taken. They share one limit.
    work: usize,
}

/// Masks a frame that is all of its input, and was decoded into `tree` as the type that it is known to have.
pub fn conceal(decoder: &mut Decoder<'_>, frame: Frame<'_>, heading: &mut Heading, tree: &mut Tree) {
    Masker::default().conceal(decoder, &Exposed::named(frame), &mut Seam::default(), heading, tree);
}

/// Masks a frame that is all of its input, and was decoded into `tree` as a type that it may have.
pub(crate) fn conceal_guess(
    decoder: &mut Decoder<'_>,
    frame: Frame<'_>,
    heading: &mut Heading,
    tree: &mut Tree,
) {
    let guessed = Exposed { guess: Some(&[]), ..Exposed::named(frame) };
    Masker::default().conceal(decoder, &guessed, &mut Seam::default(), heading, tree);
}

impl Masker {
    /// Masks the next message of a stream, which was decoded into `tree`.
    #[inline]
    pub fn conceal(
        &mut self,
        decoder: &mut Decoder<'_>,
        message: &Exposed<'_>,
        seam: &mut Seam,
        heading: &mut Heading,
        tree: &mut Tree,
    ) {
        let before = std::mem::take(seam);
        let is_guess = message.guess.is_some()
            || heading.placement.rival.is_some()
            || heading.direction == Direction::Request && may_hold_login(message.frame);
        let is_plain = !is_guess
            && message.len == message.frame.bytes.len()
            && tree.is_sound()
            && !tree.root_layout().is_some_and(|layout| layout.is_sensitive);
        if is_plain {
            return;
        }
        decoder.decode_short_array(message.frame, tree);
        if decoder.limits.shows_secrets || decoder.is_for_names {
            return;
        }
        let doubtful =
            Doubtful { catalogue: decoder.catalogue(), message, heading, tree, is_guess, seam: before };
        if let Some(mask) = doubtful.mask(&mut self.work) {
            let characters_before = |end: usize| {
                let last = message.following[..end].iter().rev().take(MIN_CHARACTERS);
                last.take_while(|byte| !byte.is_ascii_control()).count() as u8
            };
            // After a repair, reading can go on where the size field says.
            let stated_end = message.frame.bytes.len().min(message.len);
            let is_adrift = !tree.is_sound() && !heading.placement.is_delimited;
            *seam = Seam {
                characters: characters_before(message.len).max(characters_before(stated_end)),
                may_divide_secrets: is_adrift && (!doubtful.is_harmless() || doubtful.may_be_rest()),
            };
            tree.set_mask(message.frame.bytes, mask);
            heading.forget_hidden(message.frame, tree);
        }
    }
}
