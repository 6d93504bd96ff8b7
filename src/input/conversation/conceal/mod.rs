//! Concealing: the step that every message of a file, a text or a capture passes before anything shows it.
//!
//! The decoder has marked the secrets of the layout that it was given. This step hides what is secret if that layout or
//! the boundaries are wrong. It fails closed: while a secret is near, bytes that no field claims are hidden without
//! any search. Hiding is a guess too, so a frame that is [settled](Exposed::is_settled) is spared it, and so are all frames
//! if the user wants to see secrets.

mod exposed;
mod rules;
mod seam;

pub(crate) use exposed::{Awaited, Basis, Exposed};
pub(super) use rules::{as_body, guessed_part};

use super::identify::has_batch;
use crate::inspect::matching::ranking::Scope;
use crate::inspect::matching::{Candidate, names_client};
use crate::protocol::api_keys::PRODUCE;
use crate::protocol::decode::conceal::displaced::has_password_as_structure;
use crate::protocol::decode::conceal::{conceal_unmistakable_token, forget_hidden};
use crate::protocol::decode::{Decoder, Frame, Heading, Rival};
use crate::protocol::layout::{Catalogue, Node};
use crate::protocol::schema::{Direction, Rules};
use crate::protocol::tree::Tree;
use rules::{
    as_response_with_configs, conceal_cut_token, conceal_keys, conceal_mislabeled_token,
    conceal_other_layouts, conceal_similar, conceal_swallowed, conceal_unclaimed, may_hold_login,
    needs_search, swallowed_request_at,
};
use seam::Seam;

/// The bytes of a message that must not be shown.
#[must_use]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Mask {
    /// Those of the nodes that are marked as secret, if any.
    Nodes,
    /// All of them. The frame may be the middle of a secret, so that its API and its ids are bytes of that, or its
    /// API or the length of a field is a character of a password.
    Frame,
}

/// Conceals the messages of one stream.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Concealer {
    nearness: Nearness,
    /// The boundary after the previous message.
    seam: Seam,
}

/// How near a secret is.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
enum Nearness {
    #[default]
    Clear,
    /// The previous message can carry a secret, and only its size field says that this ended with it.
    AfterSecret,
    /// SASL tokens are being exchanged.
    Tokens,
    /// A message that can carry a secret was malformed. The following bytes may be the rest of it.
    Rest,
    /// Such a message did not end with its frame. The next frame may be the rest of it even if it is well-formed.
    Overrun,
}

/// What concealing a doubtful message has shown about it.
#[derive(Clone, Copy)]
struct Suspicion {
    /// Whether it can carry a secret, or follows or awaits a message that can.
    is_near_secret: bool,
    /// Whether its fields may have been read from the wrong bytes.
    is_misread: bool,
    /// Whether nothing says which message it is.
    may_be_anything: bool,
    /// Whether a secret may go on after its last byte.
    overruns: bool,
}

impl Concealer {
    /// Whether the next bytes may be the middle of a secret.
    pub fn is_suspicious(self) -> bool {
        self.nearness.is_suspicious()
    }

    /// Notes that a new message begins with the next frame, which is therefore not the rest of a secret.
    pub fn confirm_boundary(&mut self) {
        if matches!(self.nearness, Nearness::Rest | Nearness::Overrun) {
            self.nearness = Nearness::Clear;
        }
    }

    /// Rules out the interpretations of some bytes that could show a secret which `frame` hides.
    pub fn narrow<'f>(self, decoder: &Decoder<'_>, frame: Frame<'_>, scope: Scope<'f>) -> Scope<'f> {
        let Some(bare) = scope.bytes().map(Frame::unsized_bytes) else { return scope };
        // Almost any bytes match some message, and so does the rest of a secret.
        if self.nearness != Nearness::Clear && !names_client(bare) || decoder.has_sensitive_header(frame) {
            Scope::Frame
        } else if self.nearness != Nearness::Clear || decoder.has_sensitive_header(bare) {
            Scope::Message(bare.bytes)
        } else {
            scope
        }
    }

    /// Conceals the next message, which was decoded into `tree`.
    #[inline]
    pub fn message(
        &mut self,
        decoder: &mut Decoder<'_>,
        message: &Exposed<'_>,
        heading: &mut Heading,
        tree: &mut Tree,
    ) -> Mask {
        if decoder.limits.shows_secrets {
            if !tree.is_sound() {
                decoder.clear(message.frame, heading, tree);
            }
            return Mask::Nodes;
        }
        let has_token =
            heading.direction == Direction::Request && conceal_mislabeled_token(message.frame, heading, tree);
        // One byte too many moves the flag that marks a config as sensitive, and can leave the frame valid.
        if heading.placement.rival == Some(Rival::Boundary) {
            tree.conceal_unflagged(0);
        }
        // The decoder does not see these mistakes, so it has taken the message for valid.
        if tree.is_sound() && (message.len > message.frame.bytes.len() || heading.placement.lacks_size) {
            decoder.conceal_plain_tokens(message.frame, heading, tree);
        }
        let is_certain = matches!(message.basis, Basis::Stated | Basis::Paired | Basis::Token);
        let is_valid = tree.is_sound() && !tree.is_doubted() && message.len == message.frame.bytes.len();
        let seam = std::mem::replace(&mut self.seam, Seam::after(message, heading, is_valid));
        if is_certain && is_valid && !may_hold_login(message.frame, heading) {
            self.nearness = self.nearness.after_valid(message, heading, tree);
            return Mask::Nodes;
        }
        if !is_valid && seam.divides_token(message, heading) {
            self.nearness = Nearness::Overrun;
            return Mask::Frame;
        }
        if !has_token
            && self.nearness.may_clear(decoder, message, heading, tree)
            && decoder.clear(message.frame, heading, tree)
        {
            self.nearness = Nearness::Clear;
        } else if self.nearness.doubtful_message(decoder, message, heading, tree) == Mask::Frame {
            return Mask::Frame;
        }
        if !tree.is_sound() && has_password_as_structure(message.frame, tree) {
            Mask::Frame
        } else {
            Mask::Nodes
        }
    }

    /// Decodes the bytes of the previous message that its size field leaves out.
    pub fn rest(self, decoder: &mut Decoder<'_>, rest: Frame<'_>, tree: &mut Tree) -> Heading {
        if self.nearness == Nearness::Clear {
            decoder.unrecognized(rest, tree)
        } else {
            decoder.masked(rest, tree)
        }
    }
}

impl Nearness {
    fn is_suspicious(self) -> bool {
        matches!(self, Nearness::Tokens | Nearness::Rest | Nearness::Overrun)
    }

    /// Whether a message is settled, and no other message can have left a secret in it.
    #[cold]
    fn may_clear(self, decoder: &Decoder<'_>, message: &Exposed<'_>, heading: &Heading, tree: &Tree) -> bool {
        (tree.is_doubted() || !tree.is_sound())
            && !self.is_suspicious()
            && message.is_settled(decoder, heading, tree)
            && swallowed_request_at(decoder, message).is_none()
    }

    #[inline]
    fn after_valid(self, message: &Exposed<'_>, heading: &Heading, tree: &Tree) -> Nearness {
        let is_sensitive = tree.root_layout().is_some_and(|layout| layout.is_sensitive);
        let is_handshake = heading.api_key.is_some_and(|key| Rules::get().is_handshake(key));
        if matches!(message.basis, Basis::Token) || is_handshake || is_sensitive && self.is_suspicious() {
            Nearness::Tokens
        } else if is_sensitive && message.frame.sized {
            Nearness::AfterSecret
        } else {
            Nearness::Clear
        }
    }

    #[cold]
    fn doubtful_message(
        &mut self,
        decoder: &mut Decoder<'_>,
        message: &Exposed<'_>,
        heading: &mut Heading,
        tree: &mut Tree,
    ) -> Mask {
        let frame = message.frame;
        if self.may_be_within_secret(message, heading, tree) {
            *self = match *self {
                Nearness::Overrun if message.is_in_step() => Nearness::Rest,
                _ => Nearness::Overrun,
            };
            return Mask::Frame;
        }
        let suspicion = self.hide(decoder, message, heading, tree);
        forget_hidden(frame, heading, tree);
        *self = self.after_doubtful(decoder.catalogue(), suspicion, message, heading, tree);
        // Otherwise a repair can take in more bytes, and hides them only if the tree has a secret.
        if !suspicion.overruns && message.len == frame.bytes.len() && message.is_in_step() {
            tree.reveal_if_only_numbers(frame.bytes);
        }
        Mask::Nodes
    }

    /// Applies the rules that a doubtful message calls for.
    fn hide(
        self,
        decoder: &mut Decoder<'_>,
        message: &Exposed<'_>,
        heading: &Heading,
        tree: &mut Tree,
    ) -> Suspicion {
        let Exposed { frame, basis, .. } = *message;
        let catalogue = decoder.catalogue();
        conceal_other_layouts(decoder, message, tree);
        let is_sensitive =
            |found: &Candidate| catalogue.can_carry_secret(found.direction, found.api_key, None);
        let is_near_secret = catalogue.is_sensitive_api(heading.api_key)
            || message.awaits_secret()
            || matches!(self, Nearness::Rest | Nearness::Overrun) && !heading.placement.is_delimited
            || match basis {
                Basis::Token => true,
                Basis::Guess(found) | Basis::Unknown(found) => found.iter().any(is_sensitive),
                Basis::Stated | Basis::Paired | Basis::InTurn => false,
            };
        // If only the input ends early, each field is what it seems to be.
        let is_misread = tree.is_doubted() || message.len > frame.bytes.len();
        if is_misread && (is_near_secret || self == Nearness::Tokens) {
            conceal_unclaimed(message, tree);
        }
        // A size that is much too small leaves too little of a request to identify it.
        let mut overruns = matches!(basis, Basis::Guess(_) | Basis::Unknown(_) | Basis::InTurn)
            && message.sender.is_none()
            && decoder.has_sensitive_key(frame.content());
        if message.sender != Some(Direction::Response) {
            overruns |= conceal_swallowed(decoder, message, tree);
        }
        overruns |= conceal_cut_token(message, heading, tree);
        let needs_search = needs_search(message, tree);
        // A sender repeats a wrong size in thousands of requests, and the search takes longer than all else.
        let is_harmless =
            self == Nearness::Clear && !is_near_secret && message.has_only_wrong_size(catalogue, heading);
        if needs_search && !is_harmless {
            overruns |= conceal_similar(catalogue, message, tree);
        }
        let is_named = message.is_named(heading, tree);
        // Captures have many truncated Fetch responses, whose compressed records are as random as a key.
        let may_be_anything =
            !is_named && (needs_search || self != Nearness::Clear || !tree.is_sound() && !has_batch(tree));
        let may_hold_response = (!tree.is_sound() || !is_named) && message.awaits_secret();
        if may_be_anything || may_hold_response {
            conceal_unmistakable_token(frame, tree);
            overruns |= conceal_keys(message, tree);
        }
        if may_be_anything && !tree.is_sound() && message.sender != Some(Direction::Request) {
            as_response_with_configs(decoder, frame.bytes, tree);
        }
        Suspicion { is_near_secret, is_misread, may_be_anything, overruns }
    }

    fn after_doubtful(
        self,
        catalogue: &Catalogue,
        suspicion: Suspicion,
        message: &Exposed<'_>,
        heading: &Heading,
        tree: &Tree,
    ) -> Nearness {
        let Suspicion { is_near_secret, is_misread, may_be_anything, overruns } = suspicion;
        if overruns {
            Nearness::Overrun
        } else if tree.is_sound() && !is_misread {
            self.after_valid(message, heading, tree)
        } else if !is_near_secret && !tree.nodes.iter().any(Node::is_secret) {
            match self {
                Nearness::Tokens => Nearness::Tokens,
                // A capture does not show what follows, so a key may begin with the next byte.
                _ if may_be_anything && message.sender.is_some() => Nearness::AfterSecret,
                _ => Nearness::Clear,
            }
        } else if is_misread && (catalogue.is_sensitive_api(heading.api_key) || !message.is_in_step()) {
            Nearness::Overrun
        } else {
            Nearness::Rest
        }
    }

    /// Whether nothing shows that a doubtful frame begins a message, while a secret is near.
    fn may_be_within_secret(self, message: &Exposed<'_>, heading: &Heading, tree: &Tree) -> bool {
        let is_guess = match message.basis {
            Basis::Token | Basis::Paired => return false,
            Basis::Unknown([_, ..]) => return self.is_suspicious(),
            Basis::InTurn | Basis::Guess(_) | Basis::Unknown(_) => true,
            Basis::Stated if heading.header_version.is_some() && message.ends_in_client_id() => return false,
            Basis::Stated => heading.api_key.is_none(),
        };
        // A run of zeros is a Produce request without a client id.
        let is_zeros = heading.direction == Direction::Request
            && heading.api_key == Some(PRODUCE)
            && !names_client(message.frame)
            && !has_batch(tree);
        // Any string after a few small numbers is a client id, and so is the value of a config.
        let has_only_header =
            self == Nearness::Overrun && !message.frame.sized && !tree.is_sound() && !has_batch(tree);
        let is_guess = is_guess || is_zeros || has_only_header;
        if heading.placement.is_delimited
            && heading.api_key.is_some()
            && (!is_guess || tree.is_sound() || !self.is_suspicious())
        {
            return false;
        }
        // At a real start of a request, the API is known and the client id is valid.
        let has_header = !is_guess && heading.client_id.is_some() && heading.header_version.is_some();
        match self {
            Nearness::Overrun if is_guess => true,
            Nearness::AfterSecret | Nearness::Tokens
                if message.frame.sized && !message.frame.has_plausible_size() && !has_header =>
            {
                true
            }
            _ if tree.is_sound() => false,
            Nearness::Clear | Nearness::AfterSecret => is_guess && message.awaits_secret(),
            Nearness::Tokens => is_guess || heading.header_version.is_none(),
            Nearness::Rest | Nearness::Overrun => !has_header,
        }
    }
}
