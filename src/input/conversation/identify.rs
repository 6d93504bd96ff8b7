//! Identifying: what a message is, once its extent is known.
//!
//! A frame after an open request is first of all its response, unless it is clearly something else.
//!
//! | File | Question |
//! |---|---|
//! | this one | Is it valid, or does the user or the conversation say what it is? |
//! | `content` | If not, what do its bytes suggest? |
//! | `requests`, `answers` | How much speaks for a request, and for the response to an open one? |
//! | `rankings` | How much time may the comparison with all layouts take? |

mod answers;
mod content;
mod rankings;
mod requests;

pub(super) use answers::MIN_NUMBERS_LEN;
pub(super) use rankings::Allowance;

use super::pair::Pairing;
use super::split::Role;
use super::tokens::Authentication;
use super::{Pending, Wanted};
use crate::inspect::matching::evidence::End;
use crate::inspect::matching::guess::decode_response;
use crate::inspect::matching::judge::answer_fit;
use crate::inspect::matching::ranking::Ranking;
use crate::inspect::matching::{Candidate, Fit, names_client};
use crate::protocol::decode::{Decoder, Frame, Heading, payload};
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;
use crate::support::budget::Budget;

/// What a message is.
pub(super) enum Identity {
    Request,
    /// A response of the API that the user or a title has specified.
    Specified,
    /// The response to a request whose correlation id it has.
    Answer(Pending),
    /// The response to the request that is due, although it has another correlation id.
    InTurn(Pending),
    /// A SASL token without a header.
    Token,
    /// One of these responses, the most plausible first.
    Guess(Vec<Candidate>),
    /// It cannot be decoded. It may be a part of these messages.
    Unknown(Vec<Candidate>),
}

/// A message whose extent is known.
pub(super) struct Delimited<'f> {
    /// What a receiver gets of it: no more than its size field says.
    pub frame: Frame<'f>,
    /// The bytes that say what it is. They are without the size field if only that is wrong.
    pub evidence: Frame<'f>,
    /// What the messages around it show it to be.
    pub role: Option<Role>,
    /// Its interpretations, once they have been needed.
    pub ranking: Option<Ranking>,
}

impl<'f> Delimited<'f> {
    pub fn as_stated(frame: Frame<'f>) -> Delimited<'f> {
        Delimited { frame, evidence: frame, role: None, ranking: None }
    }
}

/// What a conversation knows before a message.
pub(super) struct Identifier<'i> {
    pub wanted: Wanted,
    /// The API key and version that win among the guesses for a response.
    pub likely_response: Option<(i16, i16)>,
    pub pairing: &'i Pairing,
    pub authentication: Authentication,
    /// Whether the previous frame was valid, so that this one begins where it seems to.
    pub is_aligned: bool,
    pub allowance: &'i mut Allowance,
    pub budget: &'i Budget,
}

impl Identifier<'_> {
    /// Decodes a frame that is a valid request or the valid response to one, as most are. Its size field may be written twice.
    pub fn valid(
        &self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        tree: &mut Tree,
    ) -> Option<(Heading, Identity)> {
        let decoded = match self.wanted {
            Wanted::Requests => (decoder.request(frame, tree), Identity::Request),
            Wanted::Responses(Some((key, version))) => {
                (decoder.response(frame, key, version, tree), Identity::Specified)
            }
            Wanted::Responses(None) | Wanted::ResponsesOf(_) => return None,
            Wanted::Any => {
                if let Some(answer) = self.valid_answer(decoder, frame, tree) {
                    return Some(answer);
                }
                if !self.has_client(frame) && !frame.inner().is_some_and(|inner| self.has_client(inner)) {
                    return None;
                }
                let heading = decoder.request(frame, tree);
                if !self.is_surely_request(&heading, frame, tree) {
                    return None;
                }
                (heading, Identity::Request)
            }
        };
        (tree.is_sound() || tree.has_size_twice()).then_some(decoded)
    }

    fn valid_answer(
        &self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        tree: &mut Tree,
    ) -> Option<(Heading, Identity)> {
        let catalogue = decoder.catalogue();
        let Some(request) = self.pairing.expected(catalogue, frame) else {
            let decoded = answer(self.pairing.expected(catalogue, frame.inner()?)?, decoder, frame, tree);
            return tree.has_size_twice().then_some(decoded);
        };
        // The key and version of a request can equal a pending correlation id. Decoding it as a malformed response would
        // search it for secrets, which takes far longer than finding that it does not fit.
        let is_misfit = |fit: Fit| matches!(fit.end, End::Error | End::Short(_));
        if names_client(frame) && answer_fit(catalogue, frame, request.api()).is_some_and(is_misfit) {
            return None;
        }
        let decoded = answer(request, decoder, frame, tree);
        tree.is_sound().then_some(decoded)
    }

    /// Identifies any message, and decodes it into `tree`.
    pub fn identify(
        &mut self,
        decoder: &mut Decoder<'_>,
        message: &mut Delimited<'_>,
        tree: &mut Tree,
    ) -> (Heading, Identity) {
        let frame = message.frame;
        match (self.wanted, message.role, self.pairing.expected(decoder.catalogue(), frame)) {
            (Wanted::Requests, ..) | (_, Some(Role::Request), _) => {
                (decoder.request(frame, tree), Identity::Request)
            }
            (Wanted::Responses(Some((key, version))), ..) => {
                (decoder.response(frame, key, version, tree), Identity::Specified)
            }
            (_, Some(Role::Answer), Some(request)) => answer(request, decoder, frame, tree),
            (Wanted::Responses(None) | Wanted::ResponsesOf(_), ..)
                if payload::token_sender(frame.content()) == Some(Direction::Response) =>
            {
                (decoder.token(frame, Direction::Response, tree), Identity::Token)
            }
            (Wanted::Responses(None) | Wanted::ResponsesOf(_), ..) => {
                let candidates = self.ranking_of(decoder.catalogue(), message).responses();
                guessed(decoder, frame, candidates, tree)
            }
            (Wanted::Any, ..) => self.by_content(decoder, message, tree),
        }
    }
}

fn answer(
    request: Pending,
    decoder: &mut Decoder<'_>,
    frame: Frame<'_>,
    tree: &mut Tree,
) -> (Heading, Identity) {
    (request.response(decoder, frame, tree), Identity::Answer(request))
}

/// Decodes a frame as the first of its possible responses.
fn guessed(
    decoder: &mut Decoder<'_>,
    frame: Frame<'_>,
    candidates: Vec<Candidate>,
    tree: &mut Tree,
) -> (Heading, Identity) {
    match decode_response(decoder, frame, &candidates, tree) {
        Some(heading) => (heading, Identity::Guess(candidates)),
        None => (decoder.unrecognized(frame, tree), Identity::Unknown(Vec::new())),
    }
}
