//! Identifies the frames of an input: requests by their header, responses by their request.

mod answers;

use std::borrow::Cow;

pub(crate) use super::pending::Pending;
pub(crate) use super::pending::{PendingRequests, response_id};
use super::recent_requests::RecentRequests;
use crate::inspect::matching::guess::{decode_response, decode_unrecognized};
pub use crate::inspect::matching::ranking::Wanted;
use crate::inspect::matching::ranking::{Choices, Clues, Flaw, Ranking, SizeField, Subject, rank};
use crate::inspect::matching::{Candidate, Grade, names_client, suspected_secrets};
use crate::protocol::api_keys::PRODUCE;
use crate::protocol::decode::conceal::{Suspicion, forget_hidden};
use crate::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size};
use crate::protocol::decode::{Decoder, Frame, Heading, payload};
use crate::protocol::layout::{Catalogue, Kind};
use crate::protocol::schema::{Direction, Rules};
use crate::protocol::tree::Tree;
use crate::support::budget::{Budget, Share};
pub(crate) use answers::begins_with_frame;
use answers::{is_clear, is_whole};

/// The number of malformed responses without a request in which mistakes are searched at all positions.
const THOROUGH_SEARCHES: usize = 20;

/// The number of unconvincing frames and values for which all layouts are tried, which takes about a millisecond
/// each. For later ones, a request and the responses that match all bytes are still found.
const FULL_RANKINGS: usize = 500;

/// The way a frame was identified.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Reason {
    /// The kind of frame was specified, or the frame is a valid request.
    Certain,
    /// The frame is the response to an earlier request.
    Paired,
    /// The frame matches these responses, the most plausible first. It was decoded as the first.
    Fits(Vec<Candidate>),
    /// No response matches all bytes of the frame. It was decoded as the first of these closest matches.
    Nearest(Vec<Candidate>),
    /// The bytes are not a frame, but a part of a message.
    Part,
    /// The frame could not be identified.
    Nothing,
}

impl Reason {
    /// Returns the possible responses if the request is not known, the most plausible first.
    pub fn candidates(&self) -> &[Candidate] {
        match self {
            Reason::Fits(candidates) | Reason::Nearest(candidates) => candidates,
            _ => &[],
        }
    }
}

/// Decodes frames in order and remembers the requests.
pub struct Conversation {
    wanted: Wanted,
    pending: PendingRequests,
    requests: RecentRequests,
    /// The highest number of a request that was answered. A broker answers in order, so earlier ones are not in turn.
    answered_until: u64,
    /// Whether the last frame was sound, so that the next one begins where it seems to.
    is_after_sound: bool,
    /// The sender of the next SASL token, while tokens are sent without a header.
    token_from: Option<Direction>,
    /// The API key and version of the last request, if it determines the format of SASL tokens.
    handshake: Option<(i16, i16)>,
    /// Whether no frame has been decoded yet.
    is_fresh: bool,
    /// The number of decoded frames.
    seen: u64,
    suspicion: Suspicion,
    /// Whether the last frame can carry a secret, and only its size field says that this ended with it.
    may_continue: bool,
    /// The request that the last frame answered.
    answered: Option<Pending>,
    /// Whether that frame has another correlation id than the request.
    is_presumed: bool,
    budget: Budget,
    /// Whether pending requests were dropped to stay within the budget.
    has_dropped: bool,
    /// The number of thorough searches that are left.
    searches: usize,
    /// The number of [`FULL_RANKINGS`] that are left.
    full_rankings: usize,
    /// The number of frames whose real end may still be looked for.
    missized_left: usize,
}

impl Conversation {
    /// Creates a conversation without earlier requests.
    pub fn new(wanted: Wanted) -> Conversation {
        Conversation {
            wanted,
            pending: PendingRequests::default(),
            requests: RecentRequests::default(),
            answered_until: 0,
            is_after_sound: true,
            token_from: None,
            handshake: None,
            is_fresh: true,
            seen: 0,
            suspicion: Suspicion::default(),
            may_continue: false,
            answered: None,
            is_presumed: false,
            budget: Budget::default(),
            has_dropped: false,
            searches: 0,
            full_rankings: FULL_RANKINGS,
            missized_left: answers::MAX_MISSIZED,
        }
    }

    /// Sets the budget for the pending requests. A file may have all requests before all responses.
    #[must_use]
    pub fn within(self, budget: &Budget) -> Conversation {
        Conversation { budget: budget.clone(), ..self }
    }

    /// Takes more time to identify malformed responses.
    #[must_use]
    pub(crate) fn thorough(self) -> Conversation {
        Conversation { searches: THOROUGH_SEARCHES, ..self }
    }

    /// Whether no frame has been decoded yet.
    pub(crate) fn is_fresh(&self) -> bool {
        self.is_fresh
    }

    /// Ranks the readings of the next bytes, unless they can only be `frame`. `input` has all bytes of the input
    /// if the frame is its first. They can be a part of a message if the caller `takes_parts`.
    pub(crate) fn rank_extents(
        &mut self,
        decoder: &Decoder<'_>,
        frame: Frame<'_>,
        input: Option<&[u8]>,
        takes_parts: bool,
    ) -> Option<Ranking> {
        let whole = input.unwrap_or(frame.bytes);
        let takes_parts =
            takes_parts && input.is_some() && !self.may_continue && self.suspicion == Suspicion::None;
        let is_alone = whole.len() == frame.bytes.len();
        if !frame.sized || are_frames(whole) && !(is_alone && takes_parts) {
            return None;
        }
        if self.hides_secret(decoder, frame, whole) {
            return None;
        }
        let takes_parts = takes_parts && !decoder.has_sensitive_header(Frame::unsized_bytes(whole));
        let ranking = self.rank(decoder, Choices { frame, whole: Some(whole), takes_parts });
        // A wrong size before an awaited correlation id is more likely than a doubtful message without a size.
        let bare = Frame::unsized_bytes(whole);
        if let Some(best) = ranking.best()
            && best.size == SizeField::Missing
            && self.addressed(frame).is_some()
            && self.expected(bare).is_none()
            && !is_clear(best, bare)
            && !self.is_plain_request(decoder.catalogue(), bare)
        {
            return None;
        }
        Some(ranking)
    }

    /// Whether bytes must stay a frame since that conceals a secret which another reading could show.
    fn hides_secret(&self, decoder: &Decoder<'_>, frame: Frame<'_>, whole: &[u8]) -> bool {
        let is_token =
            self.token_from.is_some() || are_frames(frame.bytes) && payload::is_sasl_token(frame.content());
        // Almost any bytes match some message, and so does the rest of a secret.
        let bare = Frame::unsized_bytes(whole);
        let is_rest = (self.may_continue || self.suspicion == Suspicion::Overrun)
            && !names_client(bare)
            && self.expected(bare).is_none();
        is_token || is_rest || decoder.has_sensitive_header(frame)
    }

    fn rank(&mut self, decoder: &Decoder<'_>, choices: Choices<'_>) -> Ranking {
        let request_of =
            |frame: Frame<'_>| self.expected(frame).map(|found| (found.api_key, found.api_version));
        let is_brief = self.full_rankings == 0;
        let clues =
            Clues { wanted: self.wanted, request_of: &request_of, is_thorough: self.searches > 0, is_brief };
        let ranking = rank(decoder.catalogue(), choices, &clues);
        self.searches -= usize::from(ranking.has_searched);
        self.full_rankings -= usize::from(ranking.has_tried_all);
        if is_brief && ranking.best().is_none_or(|best| best.flaw != Flaw::None) {
            self.budget.report_limit(
                "after 500 frames or values without a clear reading, no flawed responses or parts were guessed",
                "give fewer at once, or name them with --api or --payload",
            );
        }
        ranking
    }

    /// Conceals what is secret in any plausible reading of `input`, if its first frame or part was decoded into `tree`
    /// with any doubt.
    pub(crate) fn conceal_other_readings(
        &mut self,
        catalogue: &Catalogue,
        frame: Frame<'_>,
        input: &[u8],
        heading: &mut Heading,
        tree: &mut Tree,
    ) {
        // The search takes long, and a response that has its request's id is nothing else.
        let is_sensitive = |key: i16| catalogue.is_sensitive_api(Some(key));
        if self.answered.is_some_and(|request| {
            heading.correlation_id == Some(request.correlation_id) && !is_sensitive(request.api_key)
        }) && !names_client(frame)
            && !self.pending.apis().any(|(key, _)| is_sensitive(key))
        {
            return;
        }
        let ranges = suspected_secrets(catalogue, input);
        let Some(last) = ranges.last() else { return };
        if last.end > frame.bytes.len() {
            self.suspicion = Suspicion::Overrun;
        }
        tree.conceal_other_reading(&ranges, frame.bytes.len());
        forget_hidden(frame, heading, tree);
    }

    /// Counts a part of a message, which has a number like a frame.
    pub(crate) fn count_part(&mut self) {
        self.seen += 1;
    }

    /// Decodes a frame whose title says that it is the response of this API and version.
    pub(crate) fn decode_response(
        &mut self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        api: (i16, i16),
        tree: &mut Tree,
    ) -> (Heading, Reason) {
        let is_paired = self.expected(frame).is_some_and(|request| request.api_key == api.0);
        let wanted = self.wanted;
        if wanted == Wanted::Any && !is_paired {
            self.wanted = Wanted::Responses(Some(api));
        }
        let decoded = self.decode(decoder, frame, tree);
        self.wanted = wanted;
        decoded
    }

    /// The number of the frame that the last one answered, from 1.
    pub fn response_to(&self) -> Option<u64> {
        self.answered.map(|request| request.number)
    }

    /// The correlation id of the request that the last frame answered, and its bytes if they are still kept.
    pub(crate) fn answered(&self) -> Option<(i32, Option<Frame<'_>>)> {
        self.answered.map(|request| (request.correlation_id, self.requests.get(request.number)))
    }

    /// Splits the next frame off `input`, as [`Frame::split`] does, or the next SASL token, which may be
    /// shorter than any header.
    pub fn split<'f>(&self, input: &'f [u8]) -> (Frame<'f>, &'f [u8]) {
        match self.token_from {
            Some(_) => Frame::split_token(input),
            None => Frame::split(input),
        }
    }

    /// Returns the minimum size of the next frame. A SASL token may be empty.
    pub(crate) fn least_size(&self) -> u32 {
        if self.token_from.is_some() { 0 } else { MIN_RESPONSE_SIZE }
    }

    /// Identifies a frame and decodes it into `tree`.
    pub fn decode(
        &mut self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        tree: &mut Tree,
    ) -> (Heading, Reason) {
        self.decode_ranked(decoder, frame, None, tree)
    }

    /// Like [`Conversation::decode`], for a frame that has the extent of the best reading if there is a `ranking`.
    pub(crate) fn decode_ranked(
        &mut self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        ranking: Option<&Ranking>,
        tree: &mut Tree,
    ) -> (Heading, Reason) {
        self.answered = None;
        self.is_presumed = false;
        let (heading, reason) = match self.wanted {
            Wanted::Requests => (decoder.request(frame, tree), Reason::Certain),
            Wanted::Responses(Some((key, version))) => {
                (decoder.response(frame, key, version, tree), Reason::Certain)
            }
            Wanted::Responses(None) => match self.paired(decoder, frame, tree) {
                Some(heading) => (heading, Reason::Paired),
                None if payload::token_sender(frame.content()) == Some(Direction::Response) => {
                    (decoder.token(frame, Direction::Response, tree), Reason::Certain)
                }
                None => {
                    let ranking = self.ranking_of(decoder, frame, ranking);
                    guessed(decoder, frame, ranking.responses(), tree)
                }
            },
            Wanted::Any => self.any(decoder, frame, ranking, tree),
        };
        let awaited = self.pending.apis().map(|(key, _)| key);
        let is_guess = !reason.candidates().is_empty() || self.is_presumed;
        if is_guess && self.has_dropped {
            self.budget.report("responses were not paired with their requests");
        }
        if self.may_continue && !has_plausible_size(frame) && self.answered.is_none() {
            self.suspicion = Suspicion::Overrun;
        }
        self.may_continue = frame.sized && tree.root_layout().is_some_and(|layout| layout.is_sensitive);
        let (heading, reason) = match self.suspicion.update(decoder, &heading, tree, is_guess, awaited) {
            true => (decoder.unrecognized_secret(frame, tree), Reason::Nothing),
            false => (heading, reason),
        };
        if reason == Reason::Nothing {
            self.answered = None;
        }
        self.answered_until = self.answered_until.max(self.response_to().unwrap_or(0));
        self.is_after_sound = tree.is_sound();
        // A size that is much too small leaves too little of a request to identify it.
        if (is_guess || heading.api_key.is_none()) && decoder.has_sensitive_key(frame.content()) {
            self.suspicion = Suspicion::Overrun;
        }
        self.is_fresh = false;
        self.seen += 1;
        self.remember(frame, &heading);
        (heading, reason)
    }

    fn ranking_of<'r>(
        &mut self,
        decoder: &Decoder<'_>,
        frame: Frame<'_>,
        known: Option<&'r Ranking>,
    ) -> Cow<'r, Ranking> {
        match known {
            Some(ranking) => Cow::Borrowed(ranking),
            None => Cow::Owned(self.rank(decoder, Choices::only(frame))),
        }
    }

    /// Decodes a frame that can be anything. Most are a valid request or the valid response to one, and need no
    /// ranking.
    fn any(
        &mut self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        ranking: Option<&Ranking>,
        tree: &mut Tree,
    ) -> (Heading, Reason) {
        let expected = self.expected(frame);
        if let Some(request) = expected {
            let heading = request.response(decoder, frame, tree);
            if tree.is_sound() {
                self.answered = self.pending.take(request.correlation_id);
                if request.tokens_follow() {
                    self.token_from = Some(Direction::Request);
                }
                return (heading, Reason::Paired);
            }
        }
        let heading = decoder.request(frame, tree);
        if let Some(heading) = self.token(decoder, frame, &heading, tree) {
            return (heading, Reason::Certain);
        }
        if is_surely_request(&heading, frame, tree) {
            return (heading, Reason::Certain);
        }
        let ranking = self.ranking_of(decoder, frame, ranking);
        let best = ranking.best();
        // Even if a response is malformed, its request shows whether it may contain a secret.
        let is_answer = best.is_some_and(|best| best.subject == Subject::Answer)
            || expected.is_some_and(|request| decoder.catalogue().is_sensitive_api(Some(request.api_key)));
        if is_answer && let Some(heading) = self.paired(decoder, frame, tree) {
            return (heading, Reason::Paired);
        }
        // A request that can carry a secret hides it, however little of it can be decoded.
        let is_sensitive = heading.header_version.is_some()
            && (decoder.has_sensitive_header(frame)
                || best.is_none() && decoder.catalogue().is_sensitive_api(heading.api_key));
        let is_request = best.is_some_and(|best| best.direction() == Some(Direction::Request));
        // `tree` still has the decoded request.
        if is_sensitive || is_request && !self.may_be_response(decoder, frame, &heading, tree) {
            return (heading, Reason::Certain);
        }
        if let Some(heading) = self.flawed_answer(decoder, frame, &ranking, tree) {
            return (heading, Reason::Paired);
        }
        if is_request {
            return (heading, Reason::Certain);
        }
        let mut candidates = ranking.responses();
        self.prefer_awaited(&mut candidates);
        let guessed = guessed(decoder, frame, candidates, tree);
        if best.is_some() {
            decoder.conceal_as_request(frame, tree);
        }
        guessed
    }

    /// Whether a frame that was decoded as a request into `tree` may only look like one, as any response with a small
    /// correlation id looks like a malformed Produce request.
    fn may_be_response(
        &self,
        decoder: &Decoder<'_>,
        frame: Frame<'_>,
        heading: &Heading,
        tree: &Tree,
    ) -> bool {
        let is_from_producer = || has_batch(tree) && names_client(frame);
        heading.api_key == Some(PRODUCE)
            && !tree.is_sound()
            && !is_from_producer()
            && !self.is_plain_request(decoder.catalogue(), frame)
    }

    /// Decodes a frame that is no request as the response to an open one, unless it is clearly something else.
    fn flawed_answer(
        &mut self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        ranking: &Ranking,
        tree: &mut Tree,
    ) -> Option<Heading> {
        if frame.sized && bad_size(frame.bytes, MIN_RESPONSE_SIZE).flatten().is_some() {
            return None;
        }
        let is_other = ranking.best().is_some_and(|best| is_clear(best, frame));
        let request = match self.addressed(frame) {
            Some(request) if !is_other || self.expected(frame).is_some() => {
                self.pending.take(request.correlation_id)?
            }
            _ => {
                // The request stays open, in case a response with its id follows.
                let request = self.presumed(frame, ranking)?;
                self.is_presumed = true;
                request
            }
        };
        self.answered = Some(request);
        if self.is_presumed {
            return Some(request.presumed_response(decoder, frame, tree));
        }
        let mut heading = request.response(decoder, frame, tree);
        decoder.conceal_as_request(frame, tree);
        forget_hidden(frame, &mut heading, tree);
        Some(heading)
    }

    /// Decodes a frame as a SASL token without a header, if it is one. The frame has already been decoded as
    /// a request.
    fn token(
        &mut self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        heading: &Heading,
        tree: &mut Tree,
    ) -> Option<Heading> {
        let sound = tree.is_sound();
        if let Some(from) = self.token_from {
            if sound && names_its_client(heading, frame) {
                self.token_from = None;
                return None;
            }
            self.token_from = Some(from.other());
            return Some(decoder.token(frame, from, tree));
        }
        if sound {
            return None;
        }
        // Clients older than the SASL handshake begin with a token.
        let is_first = self.is_fresh && payload::is_gssapi_token(frame.content());
        // The broker's side may be missing, including the response to the handshake.
        let handshake = self.handshake.filter(|_| payload::is_sasl_token(frame.content()));
        let from = match is_first || handshake.is_some() {
            true => Direction::Request,
            // The handshake precedes the start of the input.
            false => payload::token_sender(frame.content())?,
        };
        self.token_from = Some(from.other());
        let is_agreed = handshake.is_none_or(|(key, version)| Rules::get().tokens_follow(key, version));
        Some(decoder.token_after(frame, from, is_agreed, tree))
    }

    /// Returns the first pending request with the correlation id of a frame.
    fn expected(&self, frame: Frame<'_>) -> Option<Pending> {
        self.pending.find(awaited_id(frame)?).copied()
    }

    /// Returns the request that has waited longest, if the last frame is a response with an unknown correlation id.
    pub fn unanswered(&self, reason: &Reason) -> Option<&Pending> {
        if self.is_presumed {
            return self.answered.as_ref();
        }
        let is_unmatched = matches!(reason, Reason::Fits(_) | Reason::Nearest(_));
        self.pending.oldest().filter(|_| is_unmatched)
    }

    /// Moves responses to pending requests to the front, as the correlation id may be wrong.
    fn prefer_awaited(&self, candidates: &mut [Candidate]) {
        candidates.sort_by_cached_key(|found| {
            !self.pending.apis().any(|api| api == (found.api_key, found.version))
        });
    }

    /// Decodes a frame as the response to the pending request with its correlation id.
    fn paired(&mut self, decoder: &mut Decoder<'_>, frame: Frame<'_>, tree: &mut Tree) -> Option<Heading> {
        let request = self.pending.take(awaited_id(frame)?)?;
        self.answered = Some(request);
        Some(request.response(decoder, frame, tree))
    }

    fn remember(&mut self, frame: Frame<'_>, heading: &Heading) {
        let Some(request) = Pending::of(heading, self.seen, None).filter(|_| heading.answered) else {
            return;
        };
        self.handshake =
            Rules::get().is_handshake(request.api_key).then_some((request.api_key, request.api_version));
        self.pending.push(request);
        self.requests.push(request.number, frame);
        // Files of requests alone are common, so they get only a small share.
        if self.pending.memory() > self.budget.limit(Share::Names) / 2 {
            self.has_dropped |= self.pending.pop().is_some();
        }
    }
}

/// The correlation id of the request that a frame would answer. A sender that reverses the bytes of the size does the
/// same to the id.
fn awaited_id(frame: Frame<'_>) -> Option<i32> {
    let id = response_id(frame)?;
    let counts_all = |size: i32| usize::try_from(size) == Ok(frame.content().len());
    let is_reversed = frame.size().is_some_and(|size| !counts_all(size) && counts_all(size.swap_bytes()));
    Some(if is_reversed && id.swap_bytes().unsigned_abs() < id.unsigned_abs() { id.swap_bytes() } else { id })
}

/// Whether the sizes of frames cover all bytes.
fn are_frames(mut input: &[u8]) -> bool {
    while !input.is_empty() {
        let (frame, rest) = Frame::split(input);
        if !is_whole(frame) {
            return false;
        }
        input = rest;
    }
    true
}

/// Whether a frame is complete, or at least has a size that text cannot be mistaken for.
fn has_plausible_size(frame: Frame<'_>) -> bool {
    frame.size().is_some_and(|size| {
        (0..1 << 20).contains(&size) || usize::try_from(size) == Ok(frame.content().len())
    })
}

/// Decodes a frame as the first of its possible responses.
fn guessed(
    decoder: &mut Decoder<'_>,
    frame: Frame<'_>,
    candidates: Vec<Candidate>,
    tree: &mut Tree,
) -> (Heading, Reason) {
    let Some(heading) = decode_response(decoder, frame, &candidates, tree) else {
        return (decode_unrecognized(decoder, frame, tree), Reason::Nothing);
    };
    let is_partial = candidates.first().is_some_and(|best| best.fit.grade == Grade::Partial);
    (heading, if is_partial { Reason::Nearest(candidates) } else { Reason::Fits(candidates) })
}

/// Whether a frame is certainly a request, so that responses need not be tried.
fn is_surely_request(heading: &Heading, frame: Frame<'_>, tree: &Tree) -> bool {
    // With a correlation id below 65536, which is common, a response begins with two zero bytes, the API key
    // of Produce, followed by a possible version. However, it never has a batch with a valid checksum at the
    // right position.
    let is_distinct = || heading.api_key != Some(PRODUCE) || has_batch(tree);
    // A request with correlation id 1 also looks like a response with one name, and a few more bytes can complete that.
    let is_padded = || names_client(frame) && tree.only_trailing(&[]).is_some_and(|bytes| bytes <= 8);
    (tree.is_sound() || is_padded()) && names_its_client(heading, frame) && is_distinct()
}

fn has_batch(tree: &Tree) -> bool {
    tree.nodes.iter().any(|node| node.kind() == Kind::Batch)
}

/// Whether a frame decoded as a request has a known API and version and a readable client id.
fn names_its_client(heading: &Heading, frame: Frame<'_>) -> bool {
    heading.header_version.is_some() && names_client(frame)
}
