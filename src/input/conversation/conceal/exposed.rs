//! A message before it is concealed, and how far its identity and its extent can be trusted.

use crate::input::conversation::begins_with_frame;
use crate::input::conversation::identify::has_batch;
use crate::inspect::matching::judge::{client_id, ends_in_client_id};
use crate::inspect::matching::keys::key_ranges;
use crate::inspect::matching::{Candidate, Grade, names_client, request};
use crate::protocol::api_keys::{CREATE_TOPICS, PRODUCE};
use crate::protocol::decode::fragment::find_entry;
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::{Bindings, Direction};
use crate::protocol::tree::Tree;

/// A client id of this length confirms the header of a Produce request.
const MIN_PRODUCER_NAME: usize = 4;
/// The type of the principal with which a delegation token begins.
const PRINCIPAL_TYPE: &[u8] = b"User";

/// What the layout of a message rests on.
#[derive(Clone, Copy)]
pub(crate) enum Basis<'b> {
    /// Its own header, or the word of the user.
    Stated,
    /// The correlation id of a request.
    Paired,
    /// Its place after a request with another correlation id.
    InTurn,
    /// The format or the place of a SASL token.
    Token,
    /// Its bytes, which match these responses.
    Guess(&'b [Candidate]),
    /// It has no layout. These messages are plausible, if any.
    Unknown(&'b [Candidate]),
}

/// A message that has been decoded, and what is known about it.
#[derive(Clone, Copy)]
pub(crate) struct Exposed<'e> {
    pub frame: Frame<'e>,
    /// The input from its first byte on.
    pub following: &'e [u8],
    /// Its length, with the bytes that its size field leaves out.
    pub len: usize,
    pub basis: Basis<'e>,
    /// Its direction, if a capture shows that.
    pub sender: Option<Direction>,
    /// Whether an earlier message of a file did not end where its size field said.
    pub follows_wrong_size: bool,
    pub awaited: &'e dyn Fn() -> Awaited,
}

/// Whether a request waits for a response that can carry a secret.
#[derive(Clone, Copy)]
pub(crate) enum Awaited {
    NoSecret,
    /// This message and an earlier one answer later requests. A broker answers in order, so the secret should no longer come.
    OvertakenSecret,
    Secret,
}

impl Exposed<'_> {
    /// Whether its size field leads to another one, or to the end of a file.
    pub(super) fn is_in_step(&self) -> bool {
        self.sender.is_none()
            && self.frame.is_whole()
            && begins_with_frame(&self.following[self.frame.bytes.len()..])
    }

    /// Whether there is no doubt that it ends where its size field says.
    pub(super) fn is_delimited(&self, heading: &Heading) -> bool {
        let has_plain_end = match self.sender {
            Some(_) => self.frame.is_whole() && heading.placement.rival.is_none(),
            None => self.is_in_step(),
        };
        has_plain_end && self.len == self.frame.bytes.len()
    }

    /// Whether it is a captured request that is truncated within a readable client id, as by a short snap length.
    pub(super) fn ends_in_client_id(&self) -> bool {
        self.sender == Some(Direction::Request) && ends_in_client_id(self.frame)
    }

    /// Whether it is a request that is valid apart from its size field, and whose end the messages around it confirm.
    pub(super) fn has_only_wrong_size(&self, catalogue: &Catalogue, heading: &Heading) -> bool {
        let whole = Frame { bytes: &self.following[..self.len], ..self.frame };
        matches!(self.basis, Basis::Stated)
            && heading.direction == Direction::Request
            && heading.placement.is_delimited
            && heading.placement.rival.is_none()
            && names_client(whole)
            && request(catalogue, Frame::unsized_bytes(whole.content()))
                .is_some_and(|found| found.fit.grade == Grade::Sound)
    }

    /// Whether a response with a secret can be among these bytes, or follow them.
    pub(super) fn awaits_secret(&self) -> bool {
        match (self.awaited)() {
            Awaited::NoSecret => false,
            // If the size leads nowhere, the correlation id may be other bytes of the response with the secret.
            Awaited::OvertakenSecret => !self.is_in_step(),
            Awaited::Secret => true,
        }
    }

    /// Whether there is no doubt about what it is and where it ends, and that message type has no secret field.
    pub(super) fn is_settled(&self, decoder: &Decoder<'_>, heading: &Heading, tree: &Tree) -> bool {
        let frame = self.frame;
        // The heading can lack the key, if a guess has hidden it.
        let (Some(layout), Some(_)) = (tree.root_layout(), heading.header_version) else { return false };
        let Some(key) = layout.api_key else { return false };
        let is_harmless = match (self.basis, heading.direction) {
            (Basis::Paired, _) => {
                !layout.has_secret_field()
                    && !self.follows_wrong_size
                    && !decoder.has_sensitive_key(frame.content())
                    && !self.may_be_shifted_request()
            }
            (Basis::Stated, Direction::Request) if names_client(frame) => match key {
                // Any small correlation id of a response is also the key of Produce, and a count can be a short length.
                PRODUCE => client_id(frame).is_some_and(|id| id.len() >= MIN_PRODUCER_NAME),
                CREATE_TOPICS => {
                    !Bindings::get().may_have_secret_config(frame.bytes)
                        && tree.first_nameless_value(0, frame.bytes).is_none()
                }
                _ => !decoder.catalogue().can_carry_secret(Direction::Request, key, None),
            },
            _ => false,
        };
        is_harmless
            && self.is_delimited(heading)
            && frame.sized
            && !self.awaits_secret()
            && !self.may_be_token_response(heading, tree)
    }

    /// Whether a response in a file has a client id where a request has it if its API key is missing, an int8 or an
    /// int32. The first four bytes of such a request can match a correlation id, above all 0.
    fn may_be_shifted_request(&self) -> bool {
        let has_client_id = |shift: isize| {
            let header =
                self.frame.header_at().checked_add_signed(shift).and_then(|at| self.frame.bytes.get(at..));
            header.is_some_and(|header| names_client(Frame::unsized_bytes(header)))
        };
        self.sender.is_none() && [-2, -1, 2].into_iter().any(has_client_id)
    }

    /// Whether a malformed request may be a response with a delegation token. Outside of captures, the header is only a
    /// guess: after a mistake, the first fields of that response pass for one, with a principal as the client id.
    fn may_be_token_response(&self, heading: &Heading, tree: &Tree) -> bool {
        if self.sender.is_some()
            || heading.direction != Direction::Request
            || tree.is_sound()
            || has_batch(tree)
        {
            return false;
        }
        let frame = self.frame;
        let correlation_id = frame.content().get(4..8);
        let has_principal = [correlation_id, client_id(frame)].contains(&Some(PRINCIPAL_TYPE));
        // Compressed records are as random as a key.
        (has_principal || !key_ranges(frame.bytes, frame.bytes.len()).is_empty())
            && find_entry(frame.bytes).is_none()
    }

    /// Whether a correlation id, the user, or a credible request header says which API it belongs to.
    pub(super) fn is_named(&self, heading: &Heading, tree: &Tree) -> bool {
        match self.basis {
            Basis::Token => true,
            // After a wrong boundary in a file, both the request and the correlation id can be bytes of other messages.
            Basis::Paired => self.sender.is_some() || tree.is_sound() || has_batch(tree),
            Basis::Stated if heading.header_version.is_none() => false,
            Basis::Stated if heading.direction == Direction::Response || has_batch(tree) => true,
            Basis::Stated if self.ends_in_client_id() => true,
            Basis::Stated => {
                self.frame.is_whole()
                    && (self.sender.is_some() || self.is_in_step())
                    && heading.api_key != Some(PRODUCE)
                    // Without its API key, a request passes for another up to the length of the client id. That can be
                    // the zeros or the compact length before a key.
                    && (tree.is_sound() || names_client(self.frame))
                    && !self.may_be_token_response(heading, tree)
            }
            Basis::InTurn | Basis::Guess(_) | Basis::Unknown(_) => false,
        }
    }
}
