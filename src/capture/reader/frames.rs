//! Frames outside of captures: from files, pasted text and the callers of the library.
//!
//! A frame after an open request is shown as its response, unless it is clearly a request or another response:
//!
//! | The frame has | It answers |
//! |---|---|
//! | the correlation id of a request, after a size field that is 0, too small, too large or written twice | that request |
//! | that id in its first four bytes | that request; the missing size field is an error |
//! | another id | the oldest open request after the last one that was answered; a note names both ids |
//!
//! After a wrong size field, the next frame begins where the message really ends. Bytes that the size leaves out are shown
//! by themselves, with a note.
//!
//! A file can lack frames. So a sound response with another id is treated as one without a request if its id is within
//! 1024 of the open one and not 0, or if its values clearly belong to another API.
//!
//! An ApiVersions request in an unknown version is a legal probe and gets only a note. A response to it with
//! UNSUPPORTED_VERSION is decoded as v0.

mod asked;

use std::io::{self, Read};

use crate::input::conversation::{Conversation, Reason, Wanted, begins_with_frame};
use crate::input::frame_stream::{FrameStream, Streamed};
use crate::input::titles::Extent;
use crate::inspect::matching::guess::conceal_as_body;
use crate::inspect::matching::names::{Alternative, names};
use crate::inspect::matching::ranking::{EntryStart, MAX_LEN, Ranking, SizeField, Subject};
use crate::inspect::matching::repair::{Asked, Suspect, is_flawed};
use crate::inspect::matching::{Grade, Part, request};
use crate::protocol::decode::conceal::forget_hidden;
use crate::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size};
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;
use crate::support::budget::Budget;

/// The diagnostic for a frame that [lacks its size field](Identified::lacks_size).
pub const NO_SIZE: &str = "missing size field; decoded without it, as with --no-size";

/// The diagnostic for a frame that [is lost](Streamed::is_lost).
pub const LOST: &str = "the start of the next frame is unknown; the rest of the input is skipped";

/// Identifies frames in order. A response can be in another input than its request.
pub struct Frames {
    conversation: Conversation,
    /// Whether a stream can also be a part of a message.
    takes_parts: bool,
    /// The part of a message that each stream is, if the user says so.
    part: Option<Part>,
    /// Whether the user says that each stream is one message without its size field.
    no_size: bool,
    /// The rest of the last message that was [split](Frames::split) off.
    left_out: Option<LeftOut>,
}

/// Bytes of a message that its size field leaves out.
struct LeftOut {
    len: usize,
    /// The length of the input that begins with them. The next call can be for another one.
    input_len: usize,
}

/// Where the next message ends, whatever its first four bytes say.
enum Boundary {
    /// At the end of its frame.
    Stated,
    /// It has this length, and its size field states another.
    Missized(usize),
    /// It is an awaited response of this length without a size field.
    UnsizedAnswer(usize),
    /// It has no size field, and is the whole input if it is the first.
    Unsized,
}

/// What the user says that all inputs are.
#[derive(Clone, Default)]
pub struct Stated {
    /// The kind of their frames.
    pub wanted: Wanted,
    /// The part of a message that each is, unless they are frames.
    pub part: Option<Part>,
    /// Whether each is one message without its size field.
    pub no_size: bool,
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
    /// What that request has asked for, if the response is flawed, lacks its size field or has another correlation id.
    pub asked: Option<Asked>,
    /// For a response with an unknown correlation id, a hint that names a request without a response.
    pub unmatched: Option<String>,
    /// The readings of its input, if it is the first frame and the input may be a part of a message.
    pub ranking: Ranking,
    /// The other definitions that a payload matches which the user specified.
    pub alternatives: Vec<Alternative>,
    /// Whether its size field is missing although nothing said so.
    pub lacks_size: bool,
    /// Whether it is no message, but the bytes of the one before it that a wrong size field leaves out.
    pub is_rest: bool,
}

impl Frames {
    /// Starts without earlier requests.
    pub fn new(wanted: Wanted) -> Frames {
        Frames::of(Stated { wanted, ..Stated::default() })
    }

    /// Starts without earlier requests, for [streams](Frames::read) of which the user has said what they are.
    pub fn of(Stated { wanted, part, no_size }: Stated) -> Frames {
        Frames { conversation: Conversation::new(wanted), takes_parts: false, part, no_size, left_out: None }
    }

    /// Keeps the requests within a budget.
    pub fn within(self, budget: &Budget) -> Frames {
        Frames { conversation: self.conversation.within(budget), ..self }
    }

    /// Also [reads](Frames::read) streams that are a part of a message, and takes more time for malformed frames.
    pub fn with_parts(self) -> Frames {
        Frames { conversation: self.conversation.thorough(), takes_parts: true, ..self }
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
        if stream.take_rest() {
            let mut place = stream.current();
            place.frame.sized = false;
            return Ok(Some((self.rest(place.frame, decoder, tree), place)));
        }
        let catalogue = decoder.catalogue();
        let title = stream.titles.pop_front();
        let titled_part = title.as_ref().and_then(|title| title.part(catalogue));
        let titled_part = titled_part.filter(|part| self.takes_parts || matches!(part, Part::Body(..)));
        let title = title.filter(|title| matches!(title.extent, Extent::Frame | Extent::Unsized));
        let message = title.as_ref().and_then(|title| title.message(catalogue));
        let part = self.part.clone().or(titled_part);
        let is_unsized = self.no_size || title.is_some_and(|title| title.extent == Extent::Unsized);
        let is_stated = part.is_some() || is_unsized;
        let is_whole = stream.is_whole(if is_stated { usize::MAX } else { MAX_LEN })?;
        if is_stated && is_whole {
            let place = stream.take_whole();
            let found = match part {
                Some(part) => self.part(&part, place.frame, decoder, tree),
                None => self.titled(message, &place, decoder, tree),
            };
            return Ok(Some((found, place)));
        }
        if !stream.advance(self.conversation.least_size())? {
            return Ok(None);
        }
        if message.is_some() {
            let place = stream.current();
            return Ok(Some((self.titled(message, &place, decoder, tree), place)));
        }
        let first = stream.current();
        let input = is_whole.then_some(first.following);
        let (boundary, ranking) =
            self.delimit(first.frame, first.following, input, self.takes_parts, decoder);
        match boundary {
            Boundary::UnsizedAnswer(len) => stream.end_frame_after(len),
            Boundary::Missized(len) => stream.end_message_after(len),
            Boundary::Stated | Boundary::Unsized => {}
        }
        let mut place = if is_whole && matches!(boundary, Boundary::Unsized) {
            stream.take_whole()
        } else {
            stream.current()
        };
        place.frame.sized = matches!(boundary, Boundary::Stated | Boundary::Missized(_));
        let found = if is_whole && self.takes_parts && !matches!(boundary, Boundary::UnsizedAnswer(_)) {
            self.frame_or_part(&place, ranking, decoder, tree)
        } else {
            self.decode(place.frame, place.following, ranking.as_ref(), decoder, tree)
        };
        Ok(Some((found, place)))
    }

    /// Finds the end of the message that `following` begins with, and its readings if it is in doubt. `frame` is what
    /// its first four bytes delimit as a size, and `input` has all bytes of the input if it is the first.
    fn delimit(
        &mut self,
        frame: Frame<'_>,
        following: &[u8],
        input: Option<&[u8]>,
        takes_parts: bool,
        decoder: &Decoder<'_>,
    ) -> (Boundary, Option<Ranking>) {
        let catalogue = decoder.catalogue();
        if let Some(len) = self.conversation.unsized_answer(catalogue, frame, following) {
            return (Boundary::UnsizedAnswer(len), None);
        }
        let ranking = self.conversation.rank_extents(decoder, frame, input, takes_parts);
        if has_no_size(ranking.as_ref()) {
            return (Boundary::Unsized, ranking);
        }
        if ranking.as_ref().and_then(Ranking::best).is_some_and(|best| best.part(catalogue).is_some()) {
            return (Boundary::Stated, ranking);
        }
        match self.conversation.missized(catalogue, frame, following) {
            // The readings are those of a longer frame.
            Some(len) if len < frame.bytes.len() => (Boundary::Missized(len), None),
            Some(len) => (Boundary::Missized(len), ranking),
            None => (Boundary::Stated, ranking),
        }
    }

    /// Decodes the bytes of the last message that its size field leaves out.
    fn rest<'f>(&mut self, frame: Frame<'f>, decoder: &mut Decoder<'_>, tree: &mut Tree) -> Identified<'f> {
        let heading = self.conversation.decode_rest(decoder, frame, tree);
        Identified { reason: Reason::Nothing, is_rest: true, ..Identified::certain(frame, heading) }
    }

    /// Decodes the start of an input that can also be a part of a message.
    fn frame_or_part<'f>(
        &mut self,
        place: &Streamed<'f>,
        ranking: Option<Ranking>,
        decoder: &mut Decoder<'_>,
        tree: &mut Tree,
    ) -> Identified<'f> {
        let best = ranking.as_ref().and_then(Ranking::best);
        if let Some(best) = best
            && let Some(part) = best.part(decoder.catalogue())
        {
            let mut found = self.part(&part, place.frame, decoder, tree);
            // The fields of batches are no secrets, and their values are searched when they are decoded.
            let is_entries =
                matches!(best.subject, Subject::Entries(EntryStart::First | EntryStart::AfterLength(_)));
            if !best.fit.is_verified && !is_entries {
                decoder.conceal_guessed(place.frame, tree);
                conceal_as_body(decoder, place.frame.bytes, tree);
                let (catalogue, heading) = (decoder.catalogue(), &mut found.heading);
                self.conversation.conceal_other_readings(
                    catalogue,
                    place.frame,
                    place.following,
                    heading,
                    tree,
                );
            }
            return Identified { ranking: ranking.unwrap_or_default(), alternatives: Vec::new(), ..found };
        }
        let mut found = self.decode(place.frame, place.following, ranking.as_ref(), decoder, tree);
        // The ranking does not know all rules, such as the version of a refusal.
        if found.reason == Reason::Certain && place.frame.sized && tree.is_sound() {
            return found;
        }
        found.ranking = ranking.unwrap_or_default();
        let is_guess = !matches!(found.reason, Reason::Certain | Reason::Paired);
        if !found.ranking.parts().is_empty() || is_guess && !tree.is_sound() {
            conceal_as_body(decoder, place.following, tree);
            forget_hidden(place.frame, &mut found.heading, tree);
        }
        found
    }

    /// Decodes an input as a part of a message.
    fn part<'f>(
        &mut self,
        part: &Part,
        frame: Frame<'f>,
        decoder: &mut Decoder<'_>,
        tree: &mut Tree,
    ) -> Identified<'f> {
        self.conversation.count_part();
        let (heading, alternatives) = part.decode(decoder, frame, tree);
        Identified { reason: Reason::Part, alternatives, ..Identified::certain(frame, heading) }
    }

    /// Decodes a frame whose extent is known, as the message that its title names, if any. A request names itself.
    fn titled<'f>(
        &mut self,
        message: Option<(Direction, i16, i16)>,
        place: &Streamed<'f>,
        decoder: &mut Decoder<'_>,
        tree: &mut Tree,
    ) -> Identified<'f> {
        let decoded = match message {
            Some((Direction::Response, key, version)) => {
                self.conversation.decode_response(decoder, place.frame, (key, version), tree)
            }
            _ => self.conversation.decode(decoder, place.frame, tree),
        };
        self.identified(place.frame, place.following, decoded, decoder.catalogue(), tree)
    }

    /// Decodes the first frame of `rest` into `tree`, and removes it. Returns `None` at the end.
    pub fn split<'f>(
        &mut self,
        rest: &mut &'f [u8],
        decoder: &mut Decoder<'_>,
        tree: &mut Tree,
    ) -> Option<Identified<'f>> {
        let following = Some(*rest).filter(|input| !input.is_empty())?;
        if let Some(left_out) = self.left_out.take().filter(|known| known.input_len == following.len()) {
            let bytes = rest.split_off(..left_out.len)?;
            return Some(self.rest(Frame::unsized_bytes(bytes), decoder, tree));
        }
        let stated = self.conversation.split(following).0;
        let input = (self.conversation.is_fresh() && following.len() <= MAX_LEN).then_some(following);
        let (boundary, ranking) = self.delimit(stated, following, input, false, decoder);
        let stated_len = stated.bytes.len();
        let frame = match boundary {
            Boundary::Stated => stated,
            // A reader does not get the bytes beyond the size, so they stay apart.
            Boundary::Missized(len) if len > stated_len => {
                self.left_out =
                    Some(LeftOut { len: len - stated_len, input_len: following.len() - stated_len });
                stated
            }
            Boundary::Missized(len) => Frame { bytes: &following[..len], sized: true },
            Boundary::UnsizedAnswer(len) => Frame::unsized_bytes(&following[..len]),
            Boundary::Unsized => Frame::unsized_bytes(input.unwrap_or(stated.bytes)),
        };
        *rest = &following[frame.bytes.len()..];
        Some(self.decode(frame, following, ranking.as_ref(), decoder, tree))
    }

    /// Decodes an input that is one frame into `tree`. Its size field may turn out to be missing.
    pub fn whole<'f>(
        &mut self,
        bytes: &'f [u8],
        decoder: &mut Decoder<'_>,
        tree: &mut Tree,
    ) -> Identified<'f> {
        let first = self.conversation.split(bytes).0;
        if self.conversation.unsized_answer(decoder.catalogue(), first, bytes).is_some() {
            return self.decode(Frame::unsized_bytes(bytes), bytes, None, decoder, tree);
        }
        let ranking = self.conversation.rank_extents(decoder, first, Some(bytes), false);
        let frame = Frame { bytes, sized: !has_no_size(ranking.as_ref()) };
        self.decode(frame, bytes, ranking.as_ref(), decoder, tree)
    }

    fn decode<'f>(
        &mut self,
        frame: Frame<'f>,
        following: &'f [u8],
        ranking: Option<&Ranking>,
        decoder: &mut Decoder<'_>,
        tree: &mut Tree,
    ) -> Identified<'f> {
        let decoded = self.conversation.decode_ranked(decoder, frame, ranking, tree);
        Identified {
            lacks_size: !frame.sized,
            ..self.identified(frame, following, decoded, decoder.catalogue(), tree)
        }
    }

    fn identified<'f>(
        &mut self,
        frame: Frame<'f>,
        following: &'f [u8],
        (mut heading, reason): (Heading, Reason),
        catalogue: &Catalogue,
        tree: &mut Tree,
    ) -> Identified<'f> {
        if is_doubtful(frame, following, &reason, tree) {
            self.conversation.conceal_other_readings(catalogue, frame, following, &mut heading, tree);
        }
        let unmatched = self.conversation.unanswered(&reason).zip(heading.correlation_id).map(|(request, id)| {
            let api = catalogue.api_name(request.api_key);
            format!(
                "no request with correlation id {id}; request {} ({api} v{}, correlation id {}) has no response",
                request.number, request.api_version, request.correlation_id
            )
        });
        let response_to = self.conversation.response_to();
        let is_faulty = || is_flawed(tree) || unmatched.is_some() || !frame.sized;
        let asked = if response_to.is_some() && is_faulty() { self.asked(catalogue) } else { None };
        Identified { following, reason, response_to, asked, unmatched, ..Identified::certain(frame, heading) }
    }

    /// What the request has asked for that the last frame answered.
    fn asked(&self, catalogue: &Catalogue) -> Option<Asked> {
        let (correlation_id, request) = self.conversation.answered()?;
        let Some(request) = request else { return Some(Asked { correlation_id, ..Asked::default() }) };
        let mut decoder = Decoder::new(catalogue);
        decoder.limits.records = false;
        let mut tree = Tree::new();
        let heading = decoder.request(request, &mut tree);
        Some(Asked::of_request(correlation_id, request, &heading, &tree))
    }
}

/// Whether the frame that `following` begins with may be something else than what it was decoded as.
fn is_doubtful(frame: Frame<'_>, following: &[u8], reason: &Reason, tree: &Tree) -> bool {
    if !tree.is_sound() || tree.is_doubted() {
        return true;
    }
    let Some(guess) = reason.candidates().first() else { return false };
    let is_delimited = frame.sized && begins_with_frame(&following[frame.bytes.len()..]);
    !is_delimited || guess.fit.is_weak(frame.content().len())
}

/// Whether the best reading of some bytes does not begin with the size field of a frame.
fn has_no_size(ranking: Option<&Ranking>) -> bool {
    ranking.and_then(Ranking::best).is_some_and(|best| best.size == SizeField::Missing)
}

impl<'f> Identified<'f> {
    /// A frame that is decoded as what it is known to be.
    pub(crate) fn certain(frame: Frame<'f>, heading: Heading) -> Self {
        Identified {
            frame,
            following: frame.bytes,
            heading,
            reason: Reason::Certain,
            response_to: None,
            asked: None,
            unmatched: None,
            ranking: Ranking::default(),
            alternatives: Vec::new(),
            lacks_size: false,
            is_rest: false,
        }
    }

    /// The frame, which was decoded into `tree`, for a search for its mistake.
    pub fn suspect<'s>(&'s self, tree: &'s Tree) -> Suspect<'s> {
        // A part that the user has named has no ranking.
        let is_guess = !self.reason.candidates().is_empty()
            || self.reason == Reason::Part
                && self.ranking.best().is_some_and(|best| best.direction().is_none());
        let asked = self.asked.as_ref();
        Suspect {
            input: self.following,
            is_guess,
            asked,
            ..Suspect::certain(self.frame, &self.heading, tree)
        }
    }

    /// The notes on a frame whose type is ambiguous, with the options that resolve it.
    pub fn notes(&self, catalogue: &Catalogue) -> Vec<String> {
        const ADVICE: &str = "specify the API with --response --api NAME --api-version N";
        let names = |candidates| names(catalogue, candidates);
        // The smallest message of an API has no text, and is not other data either.
        let is_smallest = || self.frame.content().iter().all(|byte| matches!(byte, 0..=2 | 0xff));
        let doubt = match &self.reason {
            _ if self.is_rest => {
                Some("these bytes belong to the message before, whose size field leaves them out".to_owned())
            }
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
        let others = self.about_parts(catalogue);
        self.unmatched.iter().chain(&doubt).chain(&others).map(|note| format!("note: {note}")).collect()
    }

    /// Says which part of a message its input was taken for, or can be.
    pub fn about_parts(&self, catalogue: &Catalogue) -> Option<String> {
        self.ranking.text(catalogue, self.following)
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
        (self.reason == Reason::Nothing && !self.is_rest && !is_whole && !is_named && self.ranking.parts().is_empty()).then_some(
            "if the bytes are a part of a message, use --no-size, --body --api NAME --api-version N, or --payload NAME",
        )
    }
}
