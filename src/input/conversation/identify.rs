//! Identifying: what a message is, once its extent is known.
//!
//! A frame after an open request is first of all its response, unless it is clearly something else.

use super::pair::Pairing;
use super::split::{Role, sizes_agree};
use super::tokens::Authentication;
use super::{Pending, Wanted, response_id};
use crate::inspect::matching::evidence::End;
use crate::inspect::matching::guess::decode_response;
use crate::inspect::matching::judge::answer_fit;
use crate::inspect::matching::ranking::{
    Choices, Clues, Effort, Flaw, Ranking, Reading, Scope, SizeField, Subject, rank,
};
use crate::inspect::matching::repair::is_near_id;
use crate::inspect::matching::{Candidate, Fit, Grade, names_client, request, response};
use crate::protocol::api_keys::PRODUCE;
use crate::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size};
use crate::protocol::decode::{Decoder, Frame, Heading, payload};
use crate::protocol::layout::{Catalogue, Kind};
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;
use crate::support::budget::Budget;

/// Shorter responses without text are a few small numbers, which some layout matches by chance.
const MIN_NUMBERS_LEN: usize = 32;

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

/// The numbers of slow rankings that an input has left.
#[derive(Clone, Copy)]
pub(super) struct Allowance {
    /// Those that try all layouts, which takes about a millisecond.
    all_layouts: usize,
    /// Those that also search a malformed response for mistakes.
    repairs: usize,
}

impl Allowance {
    pub const USUAL: Allowance = Allowance { all_layouts: 500, repairs: 0 };
    pub const THOROUGH: Allowance = Allowance { repairs: 20, ..Allowance::USUAL };

    fn effort(self) -> Effort {
        match self {
            Allowance { all_layouts: 0, .. } => Effort::Brief,
            Allowance { repairs: 0, .. } => Effort::AllLayouts,
            _ => Effort::Repairs,
        }
    }

    fn after(self, spent: Effort) -> Allowance {
        Allowance {
            all_layouts: self.all_layouts - usize::from(spent >= Effort::AllLayouts),
            repairs: self.repairs - usize::from(spent == Effort::Repairs),
        }
    }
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
    /// Decodes a frame that is a valid request or the valid response to one, as most are.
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
            Wanted::Responses(None) => return None,
            Wanted::Any => {
                if let Some(answer) = self.valid_answer(decoder, frame, tree) {
                    return Some(answer);
                }
                if !names_client(frame) {
                    return None;
                }
                let heading = decoder.request(frame, tree);
                if !is_surely_request(&heading, frame, tree) {
                    return None;
                }
                (heading, Identity::Request)
            }
        };
        tree.is_sound().then_some(decoded)
    }

    fn valid_answer(
        &self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        tree: &mut Tree,
    ) -> Option<(Heading, Identity)> {
        let catalogue = decoder.catalogue();
        let request = self.pairing.expected(catalogue, frame)?;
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
            (Wanted::Responses(None), ..)
                if payload::token_sender(frame.content()) == Some(Direction::Response) =>
            {
                (decoder.token(frame, Direction::Response, tree), Identity::Token)
            }
            (Wanted::Responses(None), ..) => {
                let candidates = self.ranking_of(decoder.catalogue(), message).responses();
                guessed(decoder, frame, candidates, tree)
            }
            (Wanted::Any, ..) => self.by_content(decoder, message, tree),
        }
    }

    fn by_content(
        &mut self,
        decoder: &mut Decoder<'_>,
        message: &mut Delimited<'_>,
        tree: &mut Tree,
    ) -> (Heading, Identity) {
        let frame = message.frame;
        let catalogue = decoder.catalogue();
        if let Some(answer) = self.valid_answer(decoder, frame, tree) {
            return answer;
        }
        let heading = decoder.request(frame, tree);
        if let Some(token) = self.authentication.token(frame, &heading, tree) {
            return (decoder.token_after(frame, token.sender, token.is_agreed, tree), Identity::Token);
        }
        if is_surely_request(&heading, frame, tree) {
            return (heading, Identity::Request);
        }
        let ranking = self.ranking_of(catalogue, message);
        let best = ranking.best();
        // Even if a response is malformed, its request shows whether it may contain a secret.
        if let Some(request) = self.pairing.expected(catalogue, frame)
            && (best.is_some_and(|best| best.subject == Subject::Answer)
                || catalogue.is_sensitive_api(Some(request.api_key)))
        {
            return answer(request, decoder, frame, tree);
        }
        // A request that can carry a secret hides it, however little of it can be decoded.
        let is_sensitive = heading.header_version.is_some()
            && (decoder.has_sensitive_header(frame)
                || best.is_none() && catalogue.is_sensitive_api(heading.api_key));
        // Few correlation ids are the key and a version of an API other than Produce.
        let has_null_client = heading.header_version.is_some()
            && heading.api_key != Some(PRODUCE)
            && frame.content().get(8..10) == Some(&[0xff; 2]);
        let is_request = best.is_some_and(|best| {
            best.direction() == Some(Direction::Request) || has_null_client && best.flaw != Flaw::None
        });
        // `tree` still has the decoded request.
        if is_sensitive || is_request && !self.may_be_response(catalogue, frame, &heading, tree) {
            return (heading, Identity::Request);
        }
        if let Some(decoded) = self.flawed_answer(decoder, frame, ranking, tree) {
            return decoded;
        }
        if is_request {
            return (heading, Identity::Request);
        }
        let mut candidates = ranking.responses();
        // The correlation id may be wrong, so the responses to pending requests come first.
        candidates.sort_by_cached_key(|found| {
            !self.pairing.pending.apis().any(|api| api == (found.api_key, found.version))
        });
        if let Some((key, version)) = self.likely_response
            && let Some(likely) = response(catalogue, frame, key, version)
            && likely.fit.grade == Grade::Sound
        {
            candidates.retain(|other| (other.api_key, other.version) != (key, version));
            candidates.insert(0, likely);
        }
        guessed(decoder, frame, candidates, tree)
    }

    /// Ranks the interpretations of bytes that no other message explains, unless they can only be `frame`.
    pub fn rank_alone(
        &mut self,
        decoder: &Decoder<'_>,
        frame: Frame<'_>,
        scope: Scope<'_>,
    ) -> Option<Ranking> {
        let bare = Frame::unsized_bytes(scope.bytes()?);
        let may_be_part = matches!(scope, Scope::Anything(_)) && bare.bytes.len() == frame.bytes.len();
        if sizes_agree(bare.bytes, usize::MAX) && !may_be_part {
            return None;
        }
        let ranking = self.rank(decoder.catalogue(), Choices { frame, scope });
        // A wrong size before an awaited correlation id is more likely than a doubtful message without a size.
        if let Some(best) = ranking.best()
            && best.size == SizeField::Missing
            && self.pairing.addressed(decoder.catalogue(), frame).is_some()
            && !is_clear(best, bare)
            && !self.is_plain_request(decoder.catalogue(), bare)
        {
            return None;
        }
        Some(ranking)
    }

    fn ranking_of<'m>(&mut self, catalogue: &Catalogue, message: &'m mut Delimited<'_>) -> &'m Ranking {
        message.ranking.get_or_insert_with(|| self.rank(catalogue, Choices::only(message.evidence)))
    }

    fn rank(&mut self, catalogue: &Catalogue, choices: Choices<'_>) -> Ranking {
        let request_of =
            |frame: Frame<'_>| self.pairing.expected(catalogue, frame).as_ref().map(Pending::api);
        let effort = self.allowance.effort();
        let ranking =
            rank(catalogue, choices, &Clues { wanted: self.wanted, request_of: &request_of, effort });
        *self.allowance = self.allowance.after(ranking.effort);
        if effort == Effort::Brief && ranking.best().is_none_or(|best| best.flaw != Flaw::None) {
            self.budget.report_limit(
                "after 500 frames or values that could not be identified, kdissect stopped guessing at malformed \
                 responses and fragments",
                "pass fewer at once, or identify them with --api or --payload",
            );
        }
        ranking
    }

    /// Whether a frame that was decoded as a request into `tree` may only look like one, as any response with a small
    /// correlation id looks like a malformed Produce request.
    fn may_be_response(
        &self,
        catalogue: &Catalogue,
        frame: Frame<'_>,
        heading: &Heading,
        tree: &Tree,
    ) -> bool {
        let is_from_producer = || has_batch(tree) && names_client(frame);
        heading.api_key == Some(PRODUCE)
            && !tree.is_sound()
            && !is_from_producer()
            && !self.is_plain_request(catalogue, frame)
    }

    /// Whether a frame is a request, even if it is flawed and a response is awaited.
    fn is_plain_request(&self, catalogue: &Catalogue, frame: Frame<'_>) -> bool {
        let Some(found) = request(catalogue, frame).filter(|found| catalogue.api(found.api_key).is_some())
        else {
            return false;
        };
        names_client(frame) && (found.api_key != PRODUCE || found.fit.is_verified)
            || self.pairing.recent.has_client_of(frame)
            || found.fit.grade >= Grade::Flawed && found.fit.is_significant()
    }

    /// Decodes a frame that is no request as the response to an open one, unless it is clearly something else.
    fn flawed_answer(
        &self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        ranking: &Ranking,
        tree: &mut Tree,
    ) -> Option<(Heading, Identity)> {
        if frame.sized && bad_size(frame.bytes, MIN_RESPONSE_SIZE).flatten().is_some() {
            return None;
        }
        let is_other = ranking.best().is_some_and(|best| is_clear(best, frame));
        if let Some(request) = self.pairing.addressed(decoder.catalogue(), frame)
            && (!is_other || self.pairing.expected(decoder.catalogue(), frame).is_some())
        {
            return Some(answer(request, decoder, frame, tree));
        }
        let request = self.presumed(frame, ranking)?;
        Some((request.response(decoder, frame, tree), Identity::InTurn(request)))
    }

    /// Returns the request that a frame with an unknown correlation id answers, unless it is clearly another response.
    fn presumed(&self, frame: Frame<'_>, ranking: &Ranking) -> Option<Pending> {
        let request = self.pairing.in_turn()?;
        let id = response_id(frame)?;
        // After a malformed frame, the next bytes can be the rest of it.
        let is_frame = frame.is_whole() || self.is_aligned && (!frame.sized || frame.has_plausible_size());
        if !is_frame {
            return None;
        }
        let is_near = is_near_id(id, request.correlation_id);
        let is_other = ranking.best().is_some_and(|best| {
            if best.direction() != Some(Direction::Response) {
                return false;
            }
            if is_near {
                return is_clear(best, frame)
                    || best.flaw == Flaw::None && !best.fit.is_weak(frame.content().len());
            }
            is_clear(best, frame) && ranking.responses().iter().all(|found| found.api_key != request.api_key)
        });
        if is_other { None } else { Some(request) }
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

/// Whether a reading of a frame is too good to be that of a flawed response with another layout.
fn is_clear(reading: &Reading, frame: Frame<'_>) -> bool {
    let Reading { fit, flaw, .. } = *reading;
    let len = frame.content().len();
    let has_values = fit.has_strings || fit.is_verified || flaw == Flaw::None && len >= MIN_NUMBERS_LEN;
    flaw.keeps_layout() && has_values && fit.is_significant() && !fit.is_weak(len)
}

/// Whether a frame is certainly a request, so that responses need not be tried.
fn is_surely_request(heading: &Heading, frame: Frame<'_>, tree: &Tree) -> bool {
    // With a correlation id below 65536, which is common, a response begins with two zero bytes, the API key
    // of Produce, followed by a possible version. However, it never has a batch with a valid checksum at the
    // right position.
    let is_distinct = || heading.api_key != Some(PRODUCE) || has_batch(tree);
    // A request with correlation id 1 also looks like a response with one name, and a few more bytes can complete that.
    let is_padded = || tree.only_trailing(&[]).is_some_and(|bytes| bytes <= 8);
    heading.header_version.is_some()
        && names_client(frame)
        && (tree.is_sound() || is_padded())
        && is_distinct()
}

pub(super) fn has_batch(tree: &Tree) -> bool {
    tree.nodes.iter().any(|node| node.kind() == Kind::Batch)
}
