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
use fields::Fields;
use rule::Doubtful;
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
    /// Whether the capture lacks some of its bytes. That says nothing against its size field.
    pub has_gap: bool,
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
            has_gap: false,
            guess: None,
            awaits_secret: &|| false,
        }
    }
}

/// The place in a stream at which its next message begins. A capture has one stream for each direction.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) enum Seam {
    #[default]
    Certain,
    /// The next bytes can be the rest of a message with secrets, any of which would pass for a name. Only a valid frame
    /// ends this doubt.
    Doubtful,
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
        let is_guess = message.guess.is_some()
            || heading.placement.rival.is_some()
            || heading.direction == Direction::Request && may_hold_login(message.frame);
        let is_plain = !is_guess
            && *seam == Seam::Certain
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
        let fields = Fields::of(message.frame.bytes, tree, is_guess);
        let doubtful = Doubtful { catalogue: decoder.catalogue(), message, heading, tree, fields, is_guess };
        if doubtful.is_valid_frame() {
            *seam = Seam::Certain;
        }
        let Some(mask) = doubtful.mask(*seam, &mut self.work) else { return };
        if doubtful.may_go_on_with_secrets() {
            *seam = Seam::Doubtful;
        }
        tree.set_mask(message.frame.bytes, mask);
        heading.forget_hidden(message.frame, tree);
    }
}
