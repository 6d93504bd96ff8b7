//! Matching the responses of a connection with their requests, by order and correlation id.

use std::cmp::Reverse;
use std::collections::VecDeque;

use super::Time;
use crate::input::conversation::{Pending, PendingRequests, response_id};
use crate::inspect::mask::{Exposed, Masker, Seam};
use crate::inspect::matching::guess::decode_response;
use crate::inspect::matching::{Candidate, Grade, response, responses};
use crate::protocol::decode::{Decoder, Frame, Heading, Rival, payload};
use crate::protocol::schema::{Direction, Rules};
use crate::protocol::tree::Tree;

/// A request that waits for its response.
pub type PendingRequest<T> = Pending<T, Time>;

/// The identification of a message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Identity<T> {
    /// A request.
    Request,
    /// A response, with its request.
    Response(PendingRequest<T>),
    /// A response without a known request. The candidates are sorted by plausibility. It was decoded as the
    /// first one.
    Unmatched(Vec<Candidate>),
    /// A SASL token without a header.
    Token,
    /// Anything else.
    Unidentified,
}

impl<T> Identity<T> {
    /// Whether it has an error code as its first candidate, but none as another. The end offset in an
    /// OffsetForLeaderEpoch response, for example, is where an OffsetFetch response has its error code.
    #[inline]
    pub(crate) fn has_doubtful_error(&self) -> bool {
        let Identity::Unmatched(candidates) = self else { return false };
        let Some((first, others)) = candidates.split_first() else { return false };
        first.fit.has_error_code
            && others.iter().any(|other| other.api_key != first.api_key && !other.fit.has_error_code)
    }

    /// Whether it is a response without its request that fits several APIs.
    pub(crate) fn fits_other_api(&self) -> bool {
        let Identity::Unmatched(candidates) = self else { return false };
        candidates.iter().any(|other| other.api_key != candidates[0].api_key)
    }
}

/// The pending requests of a connection and the state of its SASL authentication.
#[derive(Debug)]
#[repr(C)]
pub struct Exchange<T> {
    /// Whether SASL tokens are sent without a header, as after SaslHandshake v0.
    raw_tokens: bool,
    /// The number of client tokens without a response.
    unanswered_tokens: u32,
    /// Whether the last request was a SaslHandshake.
    is_handshaking: bool,
    /// Whether there has been no message yet.
    is_new: bool,
    /// Those of the requests and of the responses.
    seams: [Seam; 2],
    pending: PendingRequests<T, Time>,
    unexpected: Option<Box<Unexpected<T>>>,
    /// The correlation id of the request that was answered last.
    answered: Option<i32>,
    /// The last token of the client.
    token: Option<Question>,
}

/// A message of the client that the broker answers: a request or a SASL token.
#[derive(Clone, Copy, Debug)]
pub(super) struct Question {
    /// The number of the message.
    pub number: u64,
    /// The time of its last byte.
    pub end: Option<Time>,
}

/// The requests that a broker which follows the rules does not answer.
#[derive(Default, Debug)]
struct Unexpected<T> {
    /// Those before a request that was answered, and the number of the last such request.
    overtaken: PendingRequests<T, Time>,
    overtaken_by: u64,
    /// The last ones with acks=0.
    unwanted: VecDeque<PendingRequest<()>>,
    /// Set if the last response answered one of them.
    irregularity: Option<Irregularity>,
}

/// Why a response should not have come.
#[derive(Clone, Copy, Debug)]
pub enum Irregularity {
    /// The request with this number was sent later and answered earlier.
    Overtaken { by: u64 },
    /// Its request has acks=0.
    Unwanted,
}

/// The number of requests with acks=0 that are remembered. A response to an earlier one is still reported, by its
/// correlation id.
const UNWANTED: usize = 32;
/// The number of bytes of a response that are compared with the responses of all APIs. Only the best of them are
/// compared with the rest.
const COMPARED_WITH_ALL: usize = 256 << 10;
const BEST: usize = 16;

impl<T> Default for Exchange<T> {
    fn default() -> Exchange<T> {
        Exchange {
            pending: PendingRequests::default(),
            unexpected: None,
            raw_tokens: false,
            unanswered_tokens: 0,
            answered: None,
            token: None,
            is_handshaking: false,
            is_new: true,
            seams: Default::default(),
        }
    }
}

impl<T: Default> Exchange<T> {
    /// Whether the client's next frame can be a token, which has no header and can be empty.
    pub fn expects_tokens(&self) -> bool {
        // If packets are out of order, the first token can precede the response to the handshake.
        self.raw_tokens || self.pending.last().is_some_and(Pending::tokens_follow)
    }

    /// Whether the broker's next frame can be a token, which has no header and can be empty.
    pub fn expects_token_responses(&self) -> bool {
        self.raw_tokens || self.has_unanswered_token()
    }

    /// Whether a client token has no response yet. If packets are out of order, the next request can precede
    /// the response.
    pub fn has_unanswered_token(&self) -> bool {
        self.unanswered_tokens > 0
    }

    /// Whether a request with this correlation id is pending.
    pub fn expects(&self, correlation_id: i32) -> bool {
        self.pending.find(correlation_id).is_some()
    }

    /// Whether a frame of the broker answers a pending request or a token.
    #[inline]
    pub fn awaits(&self, response: Frame<'_>) -> bool {
        self.has_unanswered_token() || self.answered_id(response).is_some_and(|id| self.expects(id))
    }

    /// The correlation id of a response. It follows a second size field if only then a request waits for it.
    #[inline]
    fn answered_id(&self, response: Frame<'_>) -> Option<i32> {
        let id = response_id(response)?;
        let inner = response.inner().and_then(response_id);
        inner.filter(|inner| self.expects(*inner) && !self.expects(id)).or(Some(id))
    }

    /// The pending request with this correlation id.
    pub fn pending_request(&self, correlation_id: i32) -> Option<&PendingRequest<T>> {
        self.pending.find(correlation_id)
    }

    /// Decodes a frame from the client into `tree`.
    pub fn request(
        &mut self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        tree: &mut Tree,
    ) -> (Heading, Identity<T>) {
        let heading = decoder.request(frame, tree);
        let is_known = heading.rules_out_token(frame, tree);
        let content = frame.content();
        let is_first_token = self.is_new && payload::is_gssapi_token(content);
        self.is_new = false;
        let is_agreed = is_first_token || self.expects_tokens() || !self.is_handshaking;
        // The handshake is missing if the capture began later.
        let is_midway = || payload::token_sender(content) == Some(Direction::Request);
        // Some clients send tokens without a header although they have requested another handshake version.
        let is_unexpected_token = || self.is_handshaking && payload::is_sasl_token(content);
        if !is_known && (is_first_token || self.expects_tokens() || is_midway() || is_unexpected_token()) {
            self.raw_tokens = true;
            self.unanswered_tokens = self.unanswered_tokens.saturating_add(1);
            let heading = decoder.token_after(frame, Direction::Request, is_agreed, tree);
            return (heading, Identity::Token);
        }
        self.raw_tokens = false;
        self.is_handshaking = heading.api_key.is_some_and(|key| Rules::get().is_handshake(key));
        (heading, Identity::Request)
    }

    /// Stores a token of the client.
    pub(super) fn remember_token(&mut self, token: Question) {
        self.token = Some(token);
    }

    /// Takes the client token that the broker's last token responds to.
    pub(super) fn take_token(&mut self) -> Option<Question> {
        self.token.take()
    }

    /// Adds a request that waits for its response.
    #[inline]
    pub fn remember(&mut self, request: PendingRequest<T>) {
        self.pending.push(request);
    }

    /// Adds a request with acks=0.
    pub fn remember_unwanted(&mut self, request: PendingRequest<()>) {
        let unwanted = &mut self.unexpected.get_or_insert_default().unwanted;
        if unwanted.len() == UNWANTED {
            unwanted.pop_front();
        }
        unwanted.push_back(request);
    }

    /// Why the last response should not have come, if so.
    #[inline]
    pub fn take_irregularity(&mut self) -> Option<Irregularity> {
        self.unexpected.as_mut()?.irregularity.take()
    }

    /// Removes the oldest request that has no response although a later one has.
    #[inline]
    pub fn pop_overtaken(&mut self) -> Option<PendingRequest<T>> {
        self.unexpected.as_mut()?.overtaken.pop()
    }

    /// Decodes a frame from the broker into `tree`.
    pub fn response(
        &mut self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        tree: &mut Tree,
    ) -> (Heading, Identity<T>) {
        self.is_new = false;
        let id = self.answered_id(frame);
        let request = id.and_then(|id| self.pending.take(id));
        if request.is_none() && (self.raw_tokens && self.pending.is_empty() || self.unanswered_tokens > 0) {
            self.unanswered_tokens = self.unanswered_tokens.saturating_sub(1);
            return (decoder.token(frame, Direction::Response, tree), Identity::Token);
        }
        let Some(request) = request.or_else(|| self.unexpected.as_mut()?.take(id?)) else {
            return unmatched(decoder, frame, tree);
        };
        while self.pending.oldest().is_some_and(|oldest| oldest.number < request.number)
            && let Some(oldest) = self.pending.pop()
        {
            let unexpected = self.unexpected.get_or_insert_default();
            unexpected.overtaken.push(oldest);
            unexpected.overtaken_by = request.number;
        }
        self.answered = Some(request.correlation_id);
        let heading = request.response(decoder, frame, tree);
        if request.tokens_follow() {
            self.raw_tokens = true;
        } else {
            // Responses are in order, so earlier tokens no longer get one.
            self.unanswered_tokens = 0;
        }
        (heading, Identity::Response(request))
    }

    /// Decodes a frame with a correlation id that no request has as the response to the oldest one, as a client takes it.
    /// Returns `None` if it is clearly something else. No message of the connection may be missing.
    #[cold]
    pub fn response_in_turn(
        &mut self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        tree: &mut Tree,
    ) -> Option<(Heading, Identity<T>)> {
        let id = response_id(frame)?;
        let oldest = self.pending.oldest()?;
        let is_known = self.unexpected.as_ref().is_some_and(|unexpected| unexpected.has(id));
        let is_repeated = self.answered == Some(id);
        if is_known || is_repeated || self.expects_token_responses() || frame.bytes.len() > COMPARED_WITH_ALL
        {
            return None;
        }
        let fits = responses(decoder.catalogue(), frame);
        let is_clear = |best: &Candidate| {
            best.fit.grade == Grade::Sound && best.fit.has_strings && best.fit.is_significant()
        };
        if fits.first().is_some_and(is_clear) && fits.iter().all(|found| found.api_key != oldest.api_key) {
            return None;
        }
        let request = self.pending.pop()?;
        self.answered = Some(request.correlation_id);
        self.raw_tokens = request.tokens_follow();
        let heading = request.response(decoder, frame, tree);
        Some((heading, Identity::Response(request)))
    }

    /// Masks a message of a `sender` that was decoded into `tree`. `sent` includes what its size field leaves out,
    /// and it `has_gap` if the capture lacks some of its bytes.
    #[inline]
    pub(super) fn conceal(
        &mut self,
        (decoder, masker): (&mut Decoder<'_>, &mut Masker),
        sender: Direction,
        (frame, sent, has_gap): (Frame<'_>, &[u8], bool),
        (heading, identity): &mut (Heading, Identity<T>),
        tree: &mut Tree,
    ) {
        let guess = match &*identity {
            Identity::Request | Identity::Token => None,
            Identity::Response(request) if heading.correlation_id == Some(request.correlation_id) => None,
            Identity::Unmatched(candidates) => Some(&candidates[..]),
            Identity::Response(_) | Identity::Unidentified => Some(&[][..]),
        };
        let catalogue = decoder.catalogue();
        // A response that passes over a request may be its own, with a wrong correlation id.
        let overtaken = self.unexpected.iter().map(|unexpected| &unexpected.overtaken);
        let awaits_secret = &|| {
            let mut waiting = overtaken.clone().chain([&self.pending]);
            sender == Direction::Response && waiting.any(|requests| requests.awaits_secret(catalogue))
        };
        let message = Exposed {
            len: sent.len(),
            following: sent,
            has_gap,
            guess,
            awaits_secret,
            ..Exposed::named(frame)
        };
        masker.conceal(decoder, &message, &mut self.seams[sender as usize], heading, tree);
    }

    /// The correlation ids of the last request that wants a response, and of the last one that got it.
    pub(super) fn last_ids(&self) -> [Option<i32>; 2] {
        [self.pending.last().map(|request| request.correlation_id).or(self.answered), self.answered]
    }

    /// Removes the oldest pending request that was not overtaken.
    pub fn pop(&mut self) -> Option<PendingRequest<T>> {
        self.pending.pop()
    }

    /// The number of requests without a response.
    #[inline]
    pub fn waiting(&self) -> usize {
        self.pending.len() + self.unexpected.as_ref().map_or(0, |unexpected| unexpected.overtaken.len())
    }

    /// The memory for the requests without what their `info` owns, in bytes.
    #[inline]
    pub(super) fn memory(&self) -> usize {
        self.pending.memory() + self.unexpected.as_deref().map_or(0, Unexpected::memory)
    }

    /// The pending requests, oldest first.
    pub(super) fn pending(&self) -> impl Iterator<Item = &PendingRequest<T>> {
        self.pending.iter()
    }

    /// The `info` of all requests.
    pub(super) fn infos(&mut self) -> impl Iterator<Item = &mut T> {
        self.pending
            .infos()
            .chain(self.unexpected.iter_mut().flat_map(|unexpected| unexpected.overtaken.infos()))
    }
}

impl<T: Default> Unexpected<T> {
    fn has(&self, correlation_id: i32) -> bool {
        self.overtaken.find(correlation_id).is_some()
            || self.unwanted.iter().any(|request| request.correlation_id == correlation_id)
    }

    #[cold]
    fn take(&mut self, correlation_id: i32) -> Option<PendingRequest<T>> {
        if let Some(request) = self.overtaken.take(correlation_id) {
            self.irregularity = Some(Irregularity::Overtaken { by: self.overtaken_by });
            return Some(request);
        }
        let place = self.unwanted.iter().position(|request| request.correlation_id == correlation_id)?;
        self.irregularity = Some(Irregularity::Unwanted);
        self.unwanted.remove(place).map(|request| request.with(T::default()))
    }

    fn memory(&self) -> usize {
        size_of::<Self>()
            + self.overtaken.memory()
            + self.unwanted.capacity() * size_of::<PendingRequest<()>>()
    }
}

/// Decodes a response without a known request.
fn unmatched<T>(decoder: &mut Decoder<'_>, frame: Frame<'_>, tree: &mut Tree) -> (Heading, Identity<T>) {
    // The SASL authentication began before the capture.
    if payload::token_sender(frame.content()) == Some(Direction::Response) {
        return (decoder.token(frame, Direction::Response, tree), Identity::Token);
    }
    let beginning = &frame.bytes[..frame.bytes.len().min(COMPARED_WITH_ALL)];
    let mut fits = responses(decoder.catalogue(), Frame { bytes: beginning, ..frame });
    if beginning.len() < frame.bytes.len() {
        let whole = |found: &Candidate| response(decoder.catalogue(), frame, found.api_key, found.version);
        fits = fits.iter().take(BEST).filter_map(whole).collect();
        let best = fits.iter().map(|found| found.fit.grade).max();
        fits.retain(|found| Some(found.fit.grade) == best && found.fit.grade > Grade::Partial);
        fits.sort_by_key(|found| Reverse(found.fit.evidence));
    }
    match fits.first() {
        Some(best) if best.fit.grade > Grade::Cut || best.fit.is_significant() => {
            let heading = decode_response(decoder, frame, &fits, tree);
            let mut heading = heading.unwrap_or_else(|| decoder.unrecognized(frame, tree));
            if fits.iter().any(|other| other.api_key != best.api_key) {
                heading.placement.rival = Some(Rival::Api);
            }
            (heading, Identity::Unmatched(fits))
        }
        _ => (decoder.unrecognized(frame, tree), Identity::Unidentified),
    }
}
