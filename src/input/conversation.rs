//! Identifies the frames of an input: requests by their header, responses by their request.

pub(crate) use super::pending::Pending;
pub(crate) use super::pending::{PendingRequests, response_id};
use crate::inspect::matching::guess::{decode_response, decode_unrecognized};
use crate::inspect::matching::ranking::{Ranking, is_convincing, rank, without_header};
use crate::inspect::matching::{
    Candidate, Fit, Grade, Verdict, judge, names_client, nearly, request, response, responses,
};
use crate::protocol::decode::conceal::Suspicion;
use crate::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size};
use crate::protocol::decode::{Decoder, Frame, Heading, payload};
use crate::protocol::layout::Kind;
use crate::protocol::schema::{Direction, Rules};
use crate::protocol::tree::Tree;
use crate::support::budget::{Budget, Share};

/// The maximum length of an input that is compared with all messages to find out whether its size field is missing,
/// in bytes. If its first bytes are the header of a request, they can look like the size of a short frame.
const MAX_WITHOUT_SIZE: usize = 256 << 10;

/// The number of malformed responses without a request in which mistakes are searched at all positions.
const THOROUGH_SEARCHES: usize = 20;

/// The kind of frames that the user specified.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Wanted {
    /// Any frames.
    #[default]
    Any,
    /// Requests.
    Requests,
    /// Responses, of this API key and version if specified.
    Responses(Option<(i16, i16)>),
}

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
    /// The number of the request that the last frame answered.
    response_to: Option<u64>,
    budget: Budget,
    /// Whether pending requests were dropped to stay within the budget.
    has_dropped: bool,
    /// The number of thorough searches that are left.
    searches: usize,
}

impl Conversation {
    /// Creates a conversation without earlier requests.
    pub fn new(wanted: Wanted) -> Conversation {
        Conversation {
            wanted,
            pending: PendingRequests::default(),
            token_from: None,
            handshake: None,
            is_fresh: true,
            seen: 0,
            suspicion: Suspicion::default(),
            may_continue: false,
            response_to: None,
            budget: Budget::default(),
            has_dropped: false,
            searches: 0,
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

    /// Ranks the readings of a whole input other than as frames, unless its first frame is convincing.
    pub(crate) fn rank(&self, decoder: &mut Decoder<'_>, input: &[u8]) -> Ranking {
        let (first, rest) = Frame::split(input);
        // Bytes that may continue a secret must stay frames, which conceal it.
        let is_continued =
            self.token_from.is_some() || self.may_continue || self.suspicion != Suspicion::None;
        let is_other_format = bad_size(input, MIN_RESPONSE_SIZE).flatten().is_some();
        let is_token = are_frames(first.bytes) && payload::is_sasl_token(first.content());
        let has_header = |frame: Frame<'_>| {
            let has_request = || {
                let found = request(decoder.catalogue(), frame).filter(|found| found.is_known);
                found.is_some_and(|found| found.api_key != 0 || found.fit.grade >= Grade::Cut)
            };
            self.expected(frame).is_some()
                || decoder.has_sensitive_header(frame)
                || names_client(frame) && has_request()
        };
        if is_continued
            || is_other_format
            || is_token
            || !rest.is_empty() && are_frames(input)
            || [first, Frame::unsized_bytes(input)].into_iter().any(has_header)
        {
            return Ranking::default();
        }
        let frame = self.without_size(decoder, first, input);
        let best = self.best_match(decoder, frame);
        if let Some(best) = best.as_ref().filter(|best| is_convincing(frame, best.fit)) {
            return without_header(decoder.catalogue(), frame, best);
        }
        let ranking = rank(decoder.catalogue(), input, frame, best.as_ref());
        // What the user has specified is not overruled.
        Ranking { is_part: ranking.is_part && self.wanted == Wanted::Any, ..ranking }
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
        self.response_to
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

    /// Checks whether the size field of a frame is missing. Returns the frame, or bytes without a size field: those of
    /// the frame if its size is invalid, or all of `input`. `input` starts with the frame.
    pub fn without_size<'f>(
        &self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'f>,
        input: &'f [u8],
    ) -> Frame<'f> {
        if !frame.sized || self.token_from.is_some() {
            return frame;
        }
        let whole = Frame::unsized_bytes(input);
        if self.is_fresh && input.len() <= MAX_WITHOUT_SIZE && !are_frames(input) {
            let is_sound = |fit: Fit| fit.grade == Grade::Sound && fit.is_significant();
            if self.best_fit(decoder, whole).is_some_and(is_sound) {
                return whole;
            }
        }
        if frame.size().is_none_or(|size| usize::try_from(size) == Ok(frame.content().len())) {
            return frame;
        }
        let bare = Frame::unsized_bytes(frame.bytes);
        // Almost any bytes match some message, and so does the rest of a secret.
        if (self.may_continue || self.suspicion == Suspicion::Overrun)
            && !names_client(bare)
            && self.expected(bare).is_none()
        {
            return frame;
        }
        match self.best_fit(decoder, bare) {
            Some(fit) if fit.grade >= Grade::Flawed && fit.is_significant() => {
                let sized = self.best_fit(decoder, frame);
                if Some(fit.rank()) > sized.map(|sized| sized.rank()) { bare } else { frame }
            }
            _ => frame,
        }
    }

    /// Rates the best match for a frame.
    fn best_fit(&self, decoder: &mut Decoder<'_>, frame: Frame<'_>) -> Option<Fit> {
        self.best_match(decoder, frame).map(|best| best.fit)
    }

    fn best_match(&self, decoder: &mut Decoder<'_>, frame: Frame<'_>) -> Option<Candidate> {
        let expected = self.expected(frame);
        let response = match (self.wanted, expected) {
            (Wanted::Requests, _) => None,
            (Wanted::Responses(Some((key, version))), _) => {
                response(decoder.catalogue(), frame, key, version)
            }
            (_, Some(request)) => response(decoder.catalogue(), frame, request.api_key, request.api_version),
            _ => responses(decoder.catalogue(), frame).into_iter().next(),
        };
        let request = match self.wanted {
            Wanted::Responses(_) => None,
            _ => request(decoder.catalogue(), frame).filter(|request| request.is_known),
        };
        [response, request].into_iter().flatten().max_by_key(|candidate| candidate.fit.rank())
    }

    /// Identifies a frame and decodes it into `tree`.
    pub fn decode(
        &mut self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        tree: &mut Tree,
    ) -> (Heading, Reason) {
        self.response_to = None;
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
                    let candidates = responses(decoder.catalogue(), frame);
                    let candidates = self.nearer(decoder, frame, candidates.first()).unwrap_or(candidates);
                    guessed(decoder, frame, candidates, tree)
                }
            },
            Wanted::Any => self.any(decoder, frame, tree),
        };
        let awaited = self.pending.apis().map(|(key, _)| key);
        let is_guess = !reason.candidates().is_empty();
        if is_guess && self.has_dropped {
            self.budget.report("responses were not paired with their requests");
        }
        if self.may_continue && !has_plausible_size(frame) && self.response_to.is_none() {
            self.suspicion = Suspicion::Overrun;
        }
        self.may_continue = frame.sized && tree.root_layout().is_some_and(|layout| layout.is_sensitive);
        let (heading, reason) = match self.suspicion.update(decoder, &heading, tree, is_guess, awaited) {
            true => (decoder.unrecognized_secret(frame, tree), Reason::Nothing),
            false => (heading, reason),
        };
        // A size that is much too small leaves too little of a request to identify it.
        if (is_guess || heading.api_key.is_none()) && decoder.has_sensitive_key(frame.content()) {
            self.suspicion = Suspicion::Overrun;
        }
        self.is_fresh = false;
        self.seen += 1;
        self.remember(&heading);
        (heading, reason)
    }

    fn any(&mut self, decoder: &mut Decoder<'_>, frame: Frame<'_>, tree: &mut Tree) -> (Heading, Reason) {
        let expected = self.expected(frame);
        if let Some(request) = expected {
            let heading = request.response(decoder, frame, tree);
            if tree.is_sound() {
                self.response_to = self.pending.take(request.correlation_id).map(|request| request.number);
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
        if let Some(Pending { api_key, api_version, .. }) = expected {
            // It is no coincidence that a request is pending with this correlation id, unless the frame matches a request
            // as well.
            let is_plausible = |candidate: &Candidate| {
                candidate.is_known && names_client(frame)
                    || candidate.fit.grade == Grade::Sound && candidate.fit.is_significant()
            };
            let as_request = request(decoder.catalogue(), frame).filter(is_plausible).map(|found| found.fit);
            let as_response =
                response(decoder.catalogue(), frame, api_key, api_version).map(|candidate| candidate.fit);
            // Even if the response is malformed, its request shows whether it may contain a secret.
            let is_sensitive = decoder.catalogue().is_sensitive_api(Some(api_key));
            if (is_sensitive || as_response.map(|fit| fit.rank()) >= as_request.map(|fit| fit.rank()))
                && let Some(heading) = self.paired(decoder, frame, tree)
            {
                return (heading, Reason::Paired);
            }
        }
        if heading.header_version.is_some() && decoder.has_sensitive_header(frame) {
            return (heading, Reason::Certain);
        }
        let verdict = judge(decoder.catalogue(), frame);
        let best = match &verdict {
            Verdict::Request => request(decoder.catalogue(), frame),
            Verdict::Response(candidates) => candidates.first().cloned(),
            Verdict::Unknown => None,
        };
        let is_known_api = heading.api_key.and_then(|key| decoder.catalogue().api(key)).is_some();
        if !(is_known_api && has_request_header(&heading, frame))
            && let Some(mut candidates) = self.nearer(decoder, frame, best.as_ref())
        {
            self.prefer_awaited(&mut candidates);
            let guessed = guessed(decoder, frame, candidates, tree);
            decoder.conceal_as_request(frame, tree);
            return guessed;
        }
        match verdict {
            // `tree` still has the decoded request.
            Verdict::Request => (heading, Reason::Certain),
            Verdict::Response(candidates)
                if has_request_header(&heading, frame)
                    && (names_client(frame) || is_known_api)
                    && candidates
                        .first()
                        .is_none_or(|best| best.fit.grade == Grade::Partial || best.fit.evidence < 0) =>
            {
                (heading, Reason::Certain)
            }
            Verdict::Response(mut candidates) => {
                self.prefer_awaited(&mut candidates);
                let guessed = guessed(decoder, frame, candidates, tree);
                decoder.conceal_as_request(frame, tree);
                guessed
            }
            // A partly decoded frame is more useful than none, and the rest is hidden.
            Verdict::Unknown
                if heading.header_version.is_some()
                    && (decoder.catalogue().is_sensitive_api(heading.api_key)
                        || has_request_header(&heading, frame)) =>
            {
                (heading, Reason::Certain)
            }
            Verdict::Unknown => (decode_unrecognized(decoder, frame, tree), Reason::Nothing),
        }
    }

    /// Returns the responses that a frame matches but for one mistake, if they are more plausible than `best`.
    fn nearer(
        &mut self,
        decoder: &Decoder<'_>,
        frame: Frame<'_>,
        best: Option<&Candidate>,
    ) -> Option<Vec<Candidate>> {
        let (best, len) = (best.map(|best| best.fit), frame.content().len());
        let is_good = best.is_some_and(|best| best.grade >= Grade::Flawed && !best.is_weak(len));
        if is_good || frame.sized && !are_frames(frame.bytes) {
            return None;
        }
        let found = nearly(decoder.catalogue(), frame, self.searches > 0);
        self.searches = self.searches.saturating_sub(1);
        best.is_none_or(|best| found.first().is_some_and(|first| first.fit.outweighs(best)))
            .then_some(found)
            .filter(|found| !found.is_empty())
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
        self.pending.find(response_id(frame)?).copied()
    }

    /// Returns the request that has waited longest, if a frame is a response without a known request.
    pub fn unanswered(&self, reason: &Reason) -> Option<&Pending> {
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
        let request = self.pending.take(response_id(frame)?)?;
        self.response_to = Some(request.number);
        Some(request.response(decoder, frame, tree))
    }

    fn remember(&mut self, heading: &Heading) {
        let Some(request) = Pending::of(heading, self.seen, None).filter(|_| heading.answered) else {
            return;
        };
        self.handshake =
            Rules::get().is_handshake(request.api_key).then_some((request.api_key, request.api_version));
        self.pending.push(request);
        // Files of requests alone are common, so they get only a small share.
        if self.pending.memory() > self.budget.limit(Share::Names) / 2 {
            self.has_dropped |= self.pending.pop().is_some();
        }
    }
}

/// Whether the sizes of frames cover all bytes.
fn are_frames(mut input: &[u8]) -> bool {
    while !input.is_empty() {
        let (frame, rest) = Frame::split(input);
        let size = frame.size().and_then(|size| usize::try_from(size).ok());
        if size.is_none_or(|size| size < MIN_RESPONSE_SIZE as usize || size != frame.content().len()) {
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
    let has_batch = || tree.nodes.iter().any(|node| node.kind() == Kind::Batch);
    // A request with correlation id 1 also looks like a response with one name, and a few more bytes can complete that.
    let is_padded = || names_client(frame) && tree.only_trailing(&[]).is_some_and(|bytes| bytes <= 8);
    (tree.is_sound() || is_padded())
        && names_its_client(heading, frame)
        && (heading.api_key != Some(0) || has_batch())
}

/// Whether a malformed frame that no message matches begins with the API key and version of a request. Other data has
/// these 4 bytes by chance in one of several million frames, unless they are low numbers, which look like Produce.
fn has_request_header(heading: &Heading, frame: Frame<'_>) -> bool {
    let is_whole = frame.size().is_none_or(|size| usize::try_from(size) == Ok(frame.content().len()));
    is_whole && heading.api_key != Some(0)
}

/// Whether a frame decoded as a request has a known API and version and a readable client id.
fn names_its_client(heading: &Heading, frame: Frame<'_>) -> bool {
    heading.header_version.is_some() && names_client(frame)
}
