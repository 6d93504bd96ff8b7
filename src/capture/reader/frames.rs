//! Frames outside of captures: from files, pasted text and the callers of the library.

use std::io::{self, Read};

use crate::input::conversation::{Conversation, Reason, Wanted};
use crate::input::frame_stream::{FrameStream, Streamed};
use crate::input::titles::{Extent, Title};
use crate::inspect::matching::guess::conceal_as_body;
use crate::inspect::matching::names::names;
use crate::inspect::matching::ranking::{MAX_LEN, Ranking};
use crate::inspect::matching::{Grade, Part, request};
use crate::protocol::decode::conceal::forget_hidden;
use crate::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size};
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;
use crate::support::budget::Budget;

/// The diagnostic for a frame that [is lost](Streamed::is_lost).
pub const LOST: &str = "the start of the next frame is unknown; the rest of the input is skipped";

/// Identifies frames in order. A response can be in another input than its request.
pub struct Frames {
    conversation: Conversation,
    /// Whether a stream can also be a part of a message.
    takes_parts: bool,
}

/// A frame that has been decoded.
pub struct Identified<'f> {
    /// Its bytes.
    pub frame: Frame<'f>,
    /// The input from its first byte, as far as it has been read.
    pub following: &'f [u8],
    /// The API, the version and other fields of the header.
    pub heading: Heading,
    /// How it was identified.
    pub reason: Reason,
    /// The number of the frame that it answers, from 1.
    pub response_to: Option<u64>,
    /// For a response whose request is unknown, a hint that names a request without a response.
    pub unmatched: Option<String>,
    /// The parts of messages that its input matches, if it is the first frame and is not convincing.
    pub ranking: Ranking,
    /// Whether a title says that it has no size field.
    pub is_titled: bool,
}

impl Frames {
    /// Starts without earlier requests.
    pub fn new(wanted: Wanted) -> Frames {
        Frames { conversation: Conversation::new(wanted), takes_parts: false }
    }

    /// Keeps the requests within a budget.
    pub fn within(self, budget: &Budget) -> Frames {
        Frames { conversation: self.conversation.within(budget), ..self }
    }

    /// Also [reads](Frames::read) streams that are a part of a message, and takes more time for malformed frames.
    pub fn with_parts(self) -> Frames {
        Frames { conversation: self.conversation.thorough(), takes_parts: true }
    }

    /// Decodes the next frame of a stream into `tree`. Returns it with its place, or `None` at the end.
    ///
    /// # Errors
    /// If the stream cannot be read.
    pub fn read<'f>(
        &mut self,
        stream: &'f mut FrameStream<impl Read>,
        decoder: &mut Decoder<'_>,
        tree: &mut Tree,
    ) -> io::Result<Option<(Identified<'f>, Streamed<'f>)>> {
        let (catalogue, title) = (decoder.catalogue(), stream.titles.pop_front());
        let titled_part = title.as_ref().and_then(|title| title.part(catalogue));
        let titled_part = titled_part.filter(|part| self.takes_parts || matches!(part, Part::Body(..)));
        let titled = title.as_ref().filter(|title| matches!(title.extent, Extent::Frame | Extent::Unsized));
        let message = titled.and_then(|title| title.message(catalogue));
        let is_unsized = titled.is_some_and(|Title { extent, .. }| *extent == Extent::Unsized);
        let whole = stream.whole(MAX_LEN)?;
        let is_open = self.takes_parts && message.is_none() && titled_part.is_none() && !is_unsized;
        let ranking = whole.filter(|_| is_open).map(|input| self.conversation.rank(decoder, input));
        let ranking = ranking.unwrap_or_default();
        let guessed = ranking.guesses.first().filter(|_| ranking.is_part).map(|guess| guess.part.clone());
        let is_whole = whole.is_some();
        if let Some(part) = titled_part.or(guessed).filter(|_| is_whole) {
            let place = stream.take_whole();
            return Ok(Some((self.part(&part, place.frame, ranking, decoder, tree), place)));
        }
        let next = match is_unsized && is_whole {
            true => Some(stream.take_whole()),
            false => stream.next_frame(&self.conversation, decoder)?,
        };
        let Some(place) = next else { return Ok(None) };
        let mut decoded = self.decode_as(message, place.frame, decoder, tree);
        // The ranking does not know all rules, such as the version of a refusal.
        let is_settled = decoded.1 == Reason::Certain && place.frame.sized && tree.is_sound();
        let ranking = if is_settled { Ranking::default() } else { ranking };
        let is_guess = !matches!(decoded.1, Reason::Certain | Reason::Paired);
        if is_whole && is_open && (!ranking.is_empty() || is_guess && !tree.is_sound()) {
            conceal_as_body(decoder, place.following, tree);
            forget_hidden(place.frame, &mut decoded.0, tree);
        }
        let found = self.identified(place.frame, place.following, decoded, catalogue);
        Ok(Some((Identified { ranking, is_titled: is_unsized, ..found }, place)))
    }

    /// Decodes an input as a part that a title names or that `ranking` has found.
    fn part<'f>(
        &mut self,
        part: &Part,
        frame: Frame<'f>,
        ranking: Ranking,
        decoder: &mut Decoder<'_>,
        tree: &mut Tree,
    ) -> Identified<'f> {
        self.conversation.count_part();
        let (heading, _) = part.decode(decoder, frame, tree);
        if ranking.guesses.first().is_some_and(|guess| !guess.fit.is_verified) {
            decoder.conceal_guessed(frame, tree);
            conceal_as_body(decoder, frame.bytes, tree);
        }
        Identified { reason: Reason::Part, ranking, ..Identified::certain(frame, heading) }
    }

    /// Decodes the first frame of `rest` into `tree`, and removes it. Returns `None` at the end.
    pub fn split<'f>(
        &mut self,
        rest: &mut &'f [u8],
        decoder: &mut Decoder<'_>,
        tree: &mut Tree,
    ) -> Option<Identified<'f>> {
        let input = Some(*rest).filter(|input| !input.is_empty())?;
        let frame = self.conversation.without_size(decoder, self.conversation.split(input).0, input);
        *rest = &input[frame.bytes.len()..];
        Some(self.decode(frame, input, decoder, tree))
    }

    /// Like [`Frames::split`], for a frame with a title.
    pub fn titled<'f>(
        &mut self,
        rest: &mut &'f [u8],
        title: &Title,
        decoder: &mut Decoder<'_>,
        tree: &mut Tree,
    ) -> Identified<'f> {
        let input = *rest;
        let frame =
            if title.extent == Extent::Frame { Frame::split(input).0 } else { Frame::unsized_bytes(input) };
        *rest = &input[frame.bytes.len()..];
        if let Some(part) = title.part(decoder.catalogue()) {
            return self.part(&part, frame, Ranking::default(), decoder, tree);
        }
        let decoded = self.decode_as(title.message(decoder.catalogue()), frame, decoder, tree);
        self.identified(frame, input, decoded, decoder.catalogue())
    }

    /// Decodes a frame as the message that its title names, if any. A request names itself.
    fn decode_as(
        &mut self,
        message: Option<(Direction, i16, i16)>,
        frame: Frame<'_>,
        decoder: &mut Decoder<'_>,
        tree: &mut Tree,
    ) -> (Heading, Reason) {
        match message {
            Some((Direction::Response, key, version)) => {
                self.conversation.decode_response(decoder, frame, (key, version), tree)
            }
            _ => self.conversation.decode(decoder, frame, tree),
        }
    }

    /// Decodes an input that is one frame into `tree`. Its size field may turn out to be missing.
    pub fn whole<'f>(
        &mut self,
        frame: Frame<'f>,
        decoder: &mut Decoder<'_>,
        tree: &mut Tree,
    ) -> Identified<'f> {
        let frame = self.conversation.without_size(decoder, frame, frame.bytes);
        self.decode(frame, frame.bytes, decoder, tree)
    }

    fn decode<'f>(
        &mut self,
        frame: Frame<'f>,
        following: &'f [u8],
        decoder: &mut Decoder<'_>,
        tree: &mut Tree,
    ) -> Identified<'f> {
        let decoded = self.conversation.decode(decoder, frame, tree);
        self.identified(frame, following, decoded, decoder.catalogue())
    }

    fn identified<'f>(
        &self,
        frame: Frame<'f>,
        following: &'f [u8],
        (heading, reason): (Heading, Reason),
        catalogue: &Catalogue,
    ) -> Identified<'f> {
        let unmatched = self.conversation.unanswered(&reason).zip(heading.correlation_id).map(|(request, id)| {
            let api = catalogue.api_name(request.api_key);
            format!(
                "no request with correlation id {id}; request {} ({api} v{}, correlation id {}) has no response",
                request.number, request.api_version, request.correlation_id
            )
        });
        let response_to = self.conversation.response_to();
        Identified { following, reason, response_to, unmatched, ..Identified::certain(frame, heading) }
    }
}

impl<'f> Identified<'f> {
    /// A frame that the caller has decoded as what it is known to be.
    pub fn certain(frame: Frame<'f>, heading: Heading) -> Self {
        Identified {
            frame,
            following: frame.bytes,
            heading,
            reason: Reason::Certain,
            response_to: None,
            unmatched: None,
            ranking: Ranking::default(),
            is_titled: false,
        }
    }

    /// The notes on a frame whose type is ambiguous, with the options that resolve it.
    pub fn notes(&self, catalogue: &Catalogue) -> Vec<String> {
        const ADVICE: &str = "specify the API with --response --api NAME --api-version N";
        let names = |candidates| names(catalogue, candidates);
        // The smallest message of an API has no text, and is not other data either.
        let is_smallest = || self.frame.content().iter().all(|byte| matches!(byte, 0..=2 | 0xff));
        let doubt = match &self.reason {
            Reason::Fits(candidates) if candidates[0].fit.is_weak(self.frame.content().len()) => {
                Some(format!(
                    "weak guess: the request is unknown, and the values say little for {} ({ADVICE})",
                    names(candidates)
                ))
            }
            Reason::Fits(candidates) if candidates.len() > 1 => Some(format!(
                "the request is unknown; shown as {}, also possible: {} ({ADVICE})",
                names(&candidates[..1]),
                names(&candidates[1..])
            )),
            Reason::Fits(candidates)
                if !candidates[0].fit.has_strings && !candidates[0].fit.is_verified && !is_smallest() =>
            {
                Some(format!(
                    "the request is unknown; shown as {}, which only numbers support ({ADVICE})",
                    names(candidates)
                ))
            }
            Reason::Certain if self.is_bare_produce(catalogue) => Some(
                "weak guess: a Produce request without client id and topics may be other data".to_owned(),
            ),
            Reason::Nearest(candidates) => Some(format!(
                "no response matches all bytes; closest match: {} ({ADVICE})",
                names(candidates)
            )),
            _ => None,
        };
        let others = self.ranking.text(catalogue);
        self.unmatched.iter().chain(&doubt).chain(&others).map(|note| format!("note: {note}")).collect()
    }

    /// Whether it is a well-formed Produce request of numbers alone. Any small int32 looks like its key and version.
    fn is_bare_produce(&self, catalogue: &Catalogue) -> bool {
        let Heading { direction, api_key, client_id, .. } = &self.heading;
        (*direction, *api_key, client_id) == (Direction::Request, Some(0), &None)
            && request(catalogue, self.frame).is_some_and(|found| {
                found.fit.grade == Grade::Sound && !found.fit.has_strings && !found.fit.is_verified
            })
    }

    /// The options for parts of messages, if these are the first bytes of an input and nothing matches them.
    pub fn advice(&self) -> Option<&'static str> {
        let is_whole =
            self.frame.size().is_some_and(|size| usize::try_from(size) == Ok(self.frame.content().len()));
        let is_named = bad_size(self.frame.bytes, MIN_RESPONSE_SIZE).flatten().is_some();
        (self.reason == Reason::Nothing && !is_whole && !is_named && self.ranking.is_empty()).then_some(
            "if the bytes are a part of a message, use --body --api NAME --api-version N, or --payload NAME",
        )
    }
}
