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

use std::io::{self, Read};

use crate::input::conversation::{
    Conversation, Decoded, FoundFrame, Pending, Reason, Skipped, Wanted, begins_with_frame,
};
use crate::input::frame_stream::{FrameStream, Streamed};
use crate::input::titles::Extent;
use crate::inspect::mask::conceal;
use crate::inspect::matching::names::{Alternative, names};
use crate::inspect::matching::ranking::{MAX_LEN, Ranking, Scope};
use crate::inspect::matching::repair::{Asked, Suspect, is_flawed};
use crate::inspect::matching::{Grade, Part, request};
use crate::protocol::decode::frame::{BYTE_ORDER_MARK, MIN_RESPONSE_SIZE, bad_size, begins_with_text};
use crate::protocol::decode::payload::schema_registry;
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::{Direction, Topic};
use crate::protocol::tree::Tree;
use crate::support::budget::Budget;
use crate::support::escape;

/// The diagnostic for a frame that [lacks its size field](Identified::is_unsized).
pub const NO_SIZE: &str = "missing size field; decoded without it, as with --no-size";

/// Identifies frames in order. A response can be in another input than its request.
pub struct Frames {
    conversation: Conversation,
    /// The part of a message that each stream is, if the user says so.
    part: Option<Part>,
    /// Whether the user says that each stream is one message without its size field.
    no_size: bool,
    /// Whether the last request had its size field.
    has_sized_request: bool,
}

/// What the user says that all inputs are.
#[derive(Clone, Default)]
pub struct Stated {
    /// The kind of their frames.
    pub wanted: Wanted,
    /// The API key and version to prefer for a response without a request, if the frames can be of any kind.
    pub likely_response: Option<(i16, i16)>,
    /// The part of a message that each is, unless they are frames.
    pub part: Option<Part>,
    /// Whether each is one message without its size field.
    pub no_size: bool,
    /// Whether they are frames, so that none is guessed to be a part of a message.
    pub are_frames: bool,
    /// Whether they can begin anywhere, so that valid frames are searched for behind other bytes.
    pub searches: bool,
    /// Who has sent them.
    pub sender: Sender,
}

/// What is known about the sender of frames, apart from their bytes.
#[derive(Clone, Default)]
pub struct Sender {
    /// What it was asked for, if the input is only its response.
    pub asked: Option<Asked>,
    /// Whether that response should have a size field, and has none. Whoever has found that out has said so.
    pub omits_size: bool,
    /// Whether the bytes are the batches of a broker's file, which has damage rather than mistakes.
    pub is_disk: bool,
}

impl Stated {
    /// Frames of any kind.
    pub const FRAMES: Stated = Stated {
        wanted: Wanted::Any,
        likely_response: None,
        part: None,
        no_size: false,
        are_frames: true,
        searches: false,
        sender: Sender { asked: None, omits_size: false, is_disk: false },
    };
}

/// A frame that has been decoded.
pub struct Identified<'f> {
    /// Its bytes.
    pub frame: Frame<'f>,
    /// The frame, and the bytes after it that its size field may leave out.
    pub following: &'f [u8],
    /// Its length, with the bytes that its size field does leave out.
    pub len: usize,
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
    /// Whether it has no size field although nothing said so. Whoever copied the bytes may have left that out; its
    /// heading says whether the sender did.
    pub is_unsized: bool,
    /// Whether it is no message, but bytes that a wrong size field leaves out or that are skipped. They have no
    /// number of their own.
    pub is_rest: bool,
    /// Why these bytes are skipped, if they belong to no frame.
    pub skipped: Option<Skipped>,
    /// Whether it is such a rest, although the message is complete without it.
    pub is_stray: bool,
    /// Whether it is an excerpt of something longer, which may well be valid.
    pub is_excerpt: bool,
    /// Whether the user has named its API, so that only the version can be a guess.
    pub has_stated_api: bool,
    /// The internal topic of its records, if it is a part of a message that does not name it.
    pub topic: Option<Topic>,
    /// Whether it is [from a broker's file](Sender::is_disk).
    pub is_stored: bool,
}

impl Frames {
    /// Starts without earlier requests.
    pub fn new(wanted: Wanted) -> Frames {
        Frames::of(Stated { wanted, ..Stated::FRAMES })
    }

    /// Starts without earlier requests, for [streams](Frames::read) of which the user has said what they are.
    pub fn of(Stated { wanted, likely_response, part, no_size, are_frames, searches, .. }: Stated) -> Frames {
        let mut conversation = Conversation::new(wanted).preferring(likely_response);
        conversation.searches = searches;
        let frames = Frames { conversation, has_sized_request: false, part, no_size };
        if are_frames { frames } else { frames.with_parts() }
    }

    /// Keeps the requests within a budget.
    pub fn within(self, budget: &Budget) -> Frames {
        Frames { conversation: self.conversation.within(budget), ..self }
    }

    /// Also [reads](Frames::read) streams that are a part of a message, and takes more time for malformed frames.
    pub fn with_parts(self) -> Frames {
        Frames { conversation: self.conversation.thorough(), ..self }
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
        if title.as_ref().is_some_and(|title| title.extent == Extent::Excerpt)
            && self.part.is_none()
            && !self.no_size
            && stream.is_whole(MAX_LEN)?
        {
            let place = stream.take_whole();
            let decoded = self.conversation.excerpt(decoder, place.frame.bytes, tree);
            let found = self.identified(place.following, decoded, decoder, tree);
            return Ok(Some((Identified { is_excerpt: true, ..found }, place)));
        }
        let titled_part = title.as_ref().and_then(|title| title.part(catalogue));
        let titled_part =
            titled_part.filter(|part| self.conversation.takes_parts || matches!(part, Part::Body(..)));
        let title = title.filter(|title| matches!(title.extent, Extent::Frame | Extent::Unsized));
        let message = title.as_ref().and_then(|title| title.message(catalogue));
        let part = self.part.clone().or(titled_part);
        let is_unsized = self.no_size || title.is_some_and(|title| title.extent == Extent::Unsized);
        let is_stated = part.is_some() || is_unsized;
        let is_whole = stream.is_whole(if is_stated { usize::MAX } else { MAX_LEN })?;
        let response = match message {
            Some((Direction::Response, key, version)) => Some((key, version)),
            _ => None,
        };
        if is_stated && is_whole {
            let place = stream.take_whole();
            let found = match part {
                Some(part) => self.part(&part, place.frame, decoder, tree),
                None => {
                    let decoded = self.conversation.titled(decoder, place.frame, response, tree);
                    let mut found = self.identified(place.following, decoded, decoder, tree);
                    found.is_unsized = false;
                    found.heading.placement.lacks_size = false;
                    found
                }
            };
            return Ok(Some((found, place)));
        }
        if !stream.advance()? {
            return Ok(None);
        }
        let decoded = stream.look(|window| {
            if message.is_some() {
                self.conversation.require_frame(window)?;
                let frame = self.conversation.split(window.bytes).0;
                return Ok(self.conversation.titled(decoder, frame, response, tree));
            }
            let scope = if is_whole { self.conversation.scope_of(window.bytes) } else { Scope::Frame };
            self.conversation.next(decoder, window, scope, tree)
        })?;
        stream.take(decoded.extent);
        let mut place = stream.current();
        place.frame.sized = decoded.extent.has_size;
        Ok(Some((self.identified(place.following, decoded, decoder, tree), place)))
    }

    /// Decodes the bytes of the last message that its size field leaves out.
    fn rest<'f>(&self, frame: Frame<'f>, decoder: &mut Decoder<'_>, tree: &mut Tree) -> Identified<'f> {
        let heading = self.conversation.rest(decoder, frame, tree);
        Identified { reason: Reason::Nothing, is_rest: true, ..Identified::certain(frame, heading) }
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
        let (mut heading, alternatives) = part.decode(decoder, frame, tree);
        conceal(decoder, frame, &mut heading, tree);
        Identified { reason: Reason::Part, alternatives, ..Identified::certain(frame, heading) }
    }

    /// Decodes an input that is one frame into `tree`. Its size field may turn out to be missing.
    pub fn whole<'f>(
        &mut self,
        bytes: &'f [u8],
        decoder: &mut Decoder<'_>,
        tree: &mut Tree,
    ) -> Identified<'f> {
        let decoded = self.conversation.whole(decoder, bytes, tree);
        self.identified(bytes, decoded, decoder, tree)
    }

    /// The message that `window` begins with.
    fn identified<'f>(
        &mut self,
        window: &'f [u8],
        decoded: Decoded,
        decoder: &Decoder<'_>,
        tree: &Tree,
    ) -> Identified<'f> {
        let catalogue = decoder.catalogue();
        let Decoded { extent, mut heading, reason, request, unanswered, ranking, skipped } = decoded;
        let frame = extent.frame(window);
        if skipped.is_some() {
            return Identified { reason, is_rest: true, skipped, ..Identified::certain(frame, heading) };
        }
        if heading.direction == Direction::Request {
            self.has_sized_request = frame.sized;
        }
        // Logs often leave out the size fields of both.
        heading.placement.lacks_size = !frame.sized && request.is_some() && self.has_sized_request;
        let len = extent.frame_len + extent.left_out();
        let is_delimited = extent.len.is_some() || begins_with_frame(&window[len..]);
        let unmatched = unanswered.zip(heading.correlation_id).map(|(request, id)| {
            let api = catalogue.api_name(request.api_key);
            format!(
                "no request with correlation id {id}; request {} ({api} v{}, correlation id {}) has no response",
                request.number, request.api_version, request.correlation_id
            )
        });
        let asked = match request {
            Some(request) if is_flawed(tree) || unmatched.is_some() || !frame.sized => {
                Some(self.asked(request, catalogue))
            }
            _ => None,
        };
        Identified {
            following: if is_delimited { &window[..len] } else { window },
            len,
            response_to: request.map(|request| request.number),
            is_unsized: !frame.sized && !matches!(reason, Reason::Part | Reason::Nothing),
            reason,
            asked,
            unmatched,
            ranking,
            has_stated_api: matches!(self.conversation.wanted, Wanted::ResponsesOf(_)),
            ..Identified::certain(frame, heading)
        }
    }

    /// What a request has asked for.
    fn asked(&self, request: Pending, catalogue: &Catalogue) -> Asked {
        let correlation_id = request.correlation_id;
        let Some(frame) = self.conversation.bytes_of(request) else {
            return Asked { correlation_id, ..Asked::default() };
        };
        let mut decoder = Decoder::new(catalogue);
        decoder.limits.records = false;
        let mut tree = Tree::new();
        let heading = decoder.request(frame, &mut tree);
        Asked::of_request(correlation_id, frame, &heading, &tree)
    }
}

impl<'f> Identified<'f> {
    /// A frame that is decoded as what it is known to be.
    pub(crate) fn certain(frame: Frame<'f>, heading: Heading) -> Self {
        Identified {
            frame,
            following: frame.bytes,
            len: frame.bytes.len(),
            heading,
            reason: Reason::Certain,
            response_to: None,
            asked: None,
            unmatched: None,
            ranking: Ranking::default(),
            alternatives: Vec::new(),
            is_unsized: false,
            is_rest: false,
            skipped: None,
            is_stray: false,
            is_excerpt: false,
            has_stated_api: false,
            topic: None,
            is_stored: false,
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
            has_guessed_api: is_guess && !self.has_stated_api && tree.payload().is_none(),
            asked,
            topic: self.topic,
            is_stored: self.is_stored,
            ..Suspect::certain(self.frame, &self.heading, tree)
        }
    }

    /// Its [doubts](Identified::doubts) as lines.
    pub fn notes(&self, catalogue: &Catalogue, is_confirmed: bool) -> Vec<String> {
        self.doubts(catalogue, is_confirmed).iter().map(|doubt| format!("note: {doubt}")).collect()
    }

    /// The doubts about a frame whose type is ambiguous, with the options that resolve them. `is_confirmed` is whether a
    /// high-confidence repair has explained it.
    pub fn doubts(&self, catalogue: &Catalogue, is_confirmed: bool) -> Vec<String> {
        let (advice, tried) = if self.has_stated_api {
            ("specify the version with --api-version N", "version")
        } else {
            ("specify the API with --response --api NAME --api-version N", "response")
        };
        let names = |candidates| names(catalogue, candidates);
        // The smallest message of an API has no text, and is not other data either.
        let is_smallest = || self.frame.content().iter().all(|byte| matches!(byte, 0..=2 | 0xff));
        let doubt = match &self.reason {
            _ if self.is_stray => Some("these bytes follow a complete message".to_owned()),
            _ if self.is_rest => {
                Some("these bytes belong to the previous message, whose size field is too small".to_owned())
            }
            Reason::Fits(candidates) if candidates[0].fit.is_weak(self.frame.content().len()) => {
                Some(format!(
                    "weak guess: the request is unknown, and the values are only slight evidence for {} \
                     ({advice})",
                    names(candidates)
                ))
            }
            Reason::Fits(candidates) if candidates.len() > 1 => Some(format!(
                "the request is unknown; shown as {}, also possible: {} ({advice})",
                names(&candidates[..1]),
                names(&candidates[1..])
            )),
            Reason::Fits(candidates)
                if !candidates[0].fit.has_strings && !candidates[0].fit.is_verified && !is_smallest() =>
            {
                Some(format!(
                    "the request is unknown; shown as {}, based on numeric fields alone ({advice})",
                    names(candidates)
                ))
            }
            Reason::Certain if self.is_bare_produce(catalogue) => Some(
                "weak guess: this Produce request has no client id and no topics, so the bytes may not be \
                 Kafka"
                    .to_owned(),
            ),
            Reason::Nearest(candidates) => {
                let or_request = if self.has_stated_api { "" } else { ", or use --request" };
                Some(format!(
                    "no {tried} matches all bytes; closest match: {} ({advice}{or_request})",
                    names(candidates)
                ))
            }
            _ => None,
        };
        let others = self.other_parts(catalogue, is_confirmed);
        [self.unmatched.clone(), doubt, others].into_iter().flatten().collect()
    }

    /// The [other interpretations](Identified::about_parts) of a message, unless a high-confidence repair has confirmed it.
    pub fn other_parts(&self, catalogue: &Catalogue, is_confirmed: bool) -> Option<String> {
        if is_confirmed && self.reason != Reason::Part { None } else { self.about_parts(catalogue) }
    }

    /// Says which part of a message its input was taken for, or can be.
    pub fn about_parts(&self, catalogue: &Catalogue) -> Option<String> {
        self.ranking.text(catalogue, self.following)
    }

    /// Whether it is no message, but zeros before, between or after frames.
    pub fn is_padding(&self) -> bool {
        matches!(self.skipped, Some(Skipped::Padding))
    }

    /// Says that the bytes were skipped and what follows them, if that is so. They are at `offset` of their input.
    pub fn about_skipped(&self, catalogue: &Catalogue, offset: u64) -> Option<String> {
        let len = self.frame.bytes.len();
        let (bytes, belong) = if len == 1 { ("byte", "belongs") } else { ("bytes", "belong") };
        let FoundFrame { direction, api, is_valid, .. } = match self.skipped? {
            Skipped::Before(found) => found,
            Skipped::Padding => {
                return Some(format!("{len} zeros at {offset:#06x} are padding, and belong to no frame"));
            }
            Skipped::Tail => {
                return Some(format!("the last {len} {bytes} at {offset:#06x} {belong} to no frame"));
            }
        };
        let layout = api.and_then(|(key, version)| catalogue.body_layout(direction, key, version));
        let name = match layout {
            Some(layout) => format!("{} v{}", escape::line(&layout.name), layout.version),
            None => direction.word().to_owned(),
        };
        let end = offset + len as u64;
        let kind = if is_valid { "valid" } else { "malformed" };
        let mark = if self.frame.bytes == BYTE_ORDER_MARK { " (a byte order mark)" } else { "" };
        Some(format!(
            "{len} {bytes} at {offset:#06x}{mark} {belong} to no frame; a {kind} {name} begins at {end:#06x}"
        ))
    }

    /// Whether it is a well-formed Produce request of numbers alone. Any small int32 looks like its key and version.
    pub fn is_bare_produce(&self, catalogue: &Catalogue) -> bool {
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
        let is_named = bad_size(self.frame.bytes, MIN_RESPONSE_SIZE).flatten().is_some()
            || !self.frame.sized && schema_registry::id_of_input(self.frame.bytes).is_some();
        let advice = if begins_with_text(self.frame.bytes) {
            "the bytes look like text, not Kafka: they may be of a text protocol, such as that of Redis or SMTP"
        } else {
            "if the bytes are a part of a message, use --no-size, --body --api NAME --api-version N, or --payload NAME"
        };
        (self.reason == Reason::Nothing
            && !self.is_rest
            && !is_whole
            && !is_named
            && self.ranking.parts().is_empty())
        .then_some(advice)
    }
}
