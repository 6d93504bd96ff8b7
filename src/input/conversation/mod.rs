//! Reads the frames of a file or a text as one conversation.
//!
//! | Step | Question |
//! |---|---|
//! | `padding` | Are zeros before or after the next frames a part of any message? |
//! | `reused` | Are the bytes between a frame and padding left over from an older message? |
//! | `split` | Where does the next message end, and who sent it? A valid frame skips this step. |
//! | `skip`, `search`, `tries` | If the bytes are no message, where does the next frame begin? |
//! | `identify`, `alone`, `tokens` | Which layout does it have? |
//! | `inspect::mask` | What must stay hidden if these answers are wrong? |
//! | `pair` | Which requests are open after it? |
//!
//! The start of a window gets these attempts, in this order. The first that applies decides.
//!
//! | # | Attempt | The window begins with |
//! |---|---|---|
//! | 1 | `Identifier::valid` | a valid request that names its client, or a valid response to a known request |
//! | 2 | `padding` | zeros that belong to no message |
//! | 3 | `is_token` | a SASL token |
//! | 4 | `Upcoming::FaultyRequest` | a request that a search has found by its diagnosis |
//! | 5 | `in_reused_buffer` | a response before the older bytes of a buffer, or those bytes |
//! | 6 | `before_padding` | frames that padding follows |
//! | 7 | `valid_line` | a line of text that is valid by itself, although it is no frame |
//! | 8 | `before_frame` | other bytes, and a search finds a frame behind them |
//! | 9 | `doubtful` | anything else: the splitter and the ranking decide |
//!
//! Attempts 4 to 6 shorten the window to its frames and begin again, so that these get the diagnosis that they have
//! alone. If an input is misread, correct the attempt that takes it, and add none.
//!
//! Captures know the direction of their bytes, and share `split`, `boundary` and the mask.

mod alone;
pub(crate) mod boundary;
mod identify;
pub(crate) mod padding;
mod pair;
mod reused;
mod search;
mod skip;
pub(crate) mod split;
mod tokens;
mod tries;

use std::ops::Range;

pub(crate) use super::pending::{Pending, PendingRequests, response_id};
use crate::inspect::mask::{Exposed, Masker, Seam};
pub use crate::inspect::matching::ranking::Wanted;
use crate::inspect::matching::ranking::{Ranking, Scope};
use crate::inspect::matching::{Candidate, Grade};
use crate::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size};
use crate::protocol::decode::{Decoder, Frame, Heading, Placement, Rival, payload};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;
use crate::support::budget::Budget;
use crate::support::ranges::within;
use alone::{is_fragment, is_valid_whole, lacks_size};
use identify::{Allowance, Delimited, Identifier, Identity};
use padding::begins_with_zeros;
pub use padding::end_despite_unset_size;
use pair::Pairing;
pub(crate) use search::reaches_frames;
pub use search::{FoundFrame, has_frames};
pub use skip::{Skipped, shows_messages};
pub use split::Framing;
use split::{Body, Outcome, Split, Splitter, Support, Window, WindowEnd, sizes_agree};
use tokens::Authentication;
use tries::Tries;

/// The number of bytes after a frame that are read before it is decided.
pub(super) const AHEAD: usize = 32 << 10;
/// The number of bytes that are read after an invalid size field.
const AFTER_BAD_SIZE: usize = 1 << 20;
/// The number of size fields that confirm the end of a valid frame, its own included.
const CONFIRMING_SIZES: usize = 4;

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

/// A message that has passed all steps.
pub(crate) struct Decoded {
    pub extent: Extent,
    pub heading: Heading,
    pub reason: Reason,
    /// The request that it answers.
    pub request: Option<Pending>,
    /// The request that has waited longest, if it is a response with an unknown correlation id.
    pub unanswered: Option<Pending>,
    /// The interpretations of its input, if that may be a part of a message.
    pub ranking: Ranking,
    /// Why its bytes are skipped, if it is no message.
    pub skipped: Option<Skipped>,
}

impl Decoded {
    fn new(extent: Extent, heading: Heading, reason: Reason) -> Decoded {
        let ranking = Ranking::default();
        Decoded { extent, heading, reason, request: None, unanswered: None, ranking, skipped: None }
    }
}

/// The bytes of a message at the start of a window.
#[derive(Clone, Copy)]
pub(crate) struct Extent {
    /// The number of bytes that were decoded. A receiver gets no more than the size field says.
    pub frame_len: usize,
    /// The real length, if something other than the size field shows it.
    pub len: Option<usize>,
    pub has_size: bool,
}

impl Extent {
    pub fn as_stated(frame: Frame<'_>) -> Extent {
        Extent { frame_len: frame.bytes.len(), len: None, has_size: frame.sized }
    }

    /// That of a message whose bytes are known.
    pub fn of(message: Frame<'_>) -> Extent {
        let frame = if message.sized { Frame::split(message.bytes).0 } else { message };
        Extent { len: Some(message.bytes.len()), ..Extent::as_stated(frame) }
    }

    pub fn frame(self, window: &[u8]) -> Frame<'_> {
        Frame { bytes: &window[..self.frame_len], sized: self.has_size }
    }

    /// The number of bytes that the size field leaves out.
    pub fn left_out(self) -> usize {
        self.len.map_or(0, |len| len - self.frame_len)
    }
}

/// A window must have this many bytes before its first message can be decided.
pub(crate) struct Needed(pub usize);

/// Decodes frames in order and remembers the requests.
pub struct Conversation {
    pub(super) wanted: Wanted,
    /// Whether an input or a line can also be a part of a message.
    pub(super) takes_parts: bool,
    /// Whether valid frames are searched for behind bytes that are no message.
    pub(super) searches: bool,
    likely_response: Option<(i16, i16)>,
    budget: Budget,
    splitter: Splitter,
    allowance: Allowance,
    tries: Tries,
    authentication: Authentication,
    masker: Masker,
    /// Both directions share it, since the rest of a request can pass for a response.
    seam: Seam,
    /// The mask of the bytes that the size field of the previous message leaves out.
    mask_of_rest: Vec<Range<usize>>,
    pairing: Pairing,
    progress: Progress,
}

/// How far a conversation has been read.
#[derive(Default)]
struct Progress {
    messages: u64,
    bytes: u64,
    /// Whether the next bytes can be the rest of the previous message.
    is_adrift: bool,
    /// What is known about the bytes that follow skipped ones.
    upcoming: Upcoming,
    /// Whether any message has filled its frame.
    has_whole_frame: bool,
    /// The offset in the current input up to which a search has found no frame.
    searched_until: usize,
}

/// What follows skipped bytes.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Upcoming {
    #[default]
    Unknown,
    /// A frame after padding that is no chance, so it is not the rest of an older message.
    Frame,
    /// A request that was found by its diagnosis alone, which it must keep.
    FaultyRequest,
    /// Bytes after padding that do not begin with a frame.
    NoFrame,
}

impl Conversation {
    /// Creates a conversation without earlier requests.
    pub fn new(wanted: Wanted) -> Conversation {
        Conversation {
            wanted,
            takes_parts: false,
            searches: false,
            likely_response: None,
            budget: Budget::default(),
            splitter: Splitter::default(),
            allowance: Allowance::USUAL,
            tries: Tries::default(),
            authentication: Authentication::default(),
            masker: Masker::default(),
            seam: Seam::default(),
            mask_of_rest: Vec::new(),
            pairing: Pairing::default(),
            progress: Progress::default(),
        }
    }

    /// Sets the budget for the pending requests. A file may have all requests before all responses.
    #[must_use]
    pub fn within(self, budget: &Budget) -> Conversation {
        Conversation { budget: budget.clone(), ..self }
    }

    /// Takes a response without a request for one of this API key and version, if it is valid as that.
    #[must_use]
    pub(crate) fn preferring(self, likely_response: Option<(i16, i16)>) -> Conversation {
        Conversation { likely_response, ..self }
    }

    /// Also identifies parts of messages, and takes more time for malformed responses.
    #[must_use]
    pub(crate) fn thorough(self) -> Conversation {
        Conversation { takes_parts: true, allowance: Allowance::THOROUGH, ..self }
    }

    /// What some bytes that belong together may be, other than frames.
    pub(super) fn scope_of<'f>(&self, bytes: &'f [u8]) -> Scope<'f> {
        if self.takes_parts { Scope::Anything(bytes) } else { Scope::Message(bytes) }
    }

    /// Counts a part of a message, which has a number like a frame.
    pub(crate) fn count_part(&mut self) {
        self.progress.messages += 1;
    }

    /// The bytes of a request, if they are still kept.
    pub(crate) fn bytes_of(&self, request: Pending) -> Option<Frame<'_>> {
        self.pairing.recent.get(request.number)
    }

    /// Splits the next frame off `input` as its size field says. A SASL token may be shorter than any header.
    pub fn split<'f>(&self, input: &'f [u8]) -> (Frame<'f>, &'f [u8]) {
        Frame::split_with_min_size(input, self.authentication.min_size())
    }

    /// Identifies a frame whose extent is known, and decodes it into `tree`.
    pub fn decode(
        &mut self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        tree: &mut Tree,
    ) -> (Heading, Reason) {
        let Decoded { heading, reason, .. } = self.titled(decoder, frame, None, tree);
        (heading, reason)
    }

    /// The same for a frame whose title may say that it is the `response` of an API and a version.
    pub(crate) fn titled(
        &mut self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        response: Option<(i16, i16)>,
        tree: &mut Tree,
    ) -> Decoded {
        let mut identifier = self.identifier();
        if let Some((key, _)) = response
            && identifier.wanted == Wanted::Any
            && identifier
                .pairing
                .expected(decoder.catalogue(), frame)
                .is_none_or(|request| request.api_key != key)
        {
            identifier.wanted = Wanted::Responses(response);
        }
        let identified = identifier.identify(decoder, &mut Delimited::as_stated(frame), tree);
        self.conclude(decoder, frame.bytes, Extent::as_stated(frame), identified, tree)
    }

    /// Decodes bytes that are one message, with or without a size field.
    pub(crate) fn whole(&mut self, decoder: &mut Decoder<'_>, bytes: &[u8], tree: &mut Tree) -> Decoded {
        let mut message = Delimited::as_stated(Frame { bytes, sized: true });
        let (stated, rest) = self.split(bytes);
        // Further frames say nothing about the first.
        if Frame::split(rest).0.is_whole() {
            message.evidence = stated;
        }
        // The correlation id of a response without a size field can equal the number of bytes after it.
        let is_awaited = |frame| self.pairing.expected(decoder.catalogue(), frame).is_some();
        let is_size_in_doubt =
            !message.frame.is_whole() || is_awaited(Frame::unsized_bytes(bytes)) && !is_awaited(stated);
        if is_size_in_doubt && !self.is_token(stated) {
            match self.find_end(decoder.catalogue(), Window::new(bytes, WindowEnd::Input)) {
                Outcome::Message(split) if split.support == Support::Role => {
                    message.frame.sized = split.has_size();
                    message.role = Some(split.role);
                }
                Outcome::Message(split)
                    if split.support == Support::Extent
                        && split.body == Body::Complete
                        && split.len == bytes.len() =>
                {
                    message.frame.sized = split.has_size();
                    message.evidence = Frame::unsized_bytes(message.frame.content());
                }
                _ => {
                    message.ranking = self.identifier().rank_alone(decoder, stated, Scope::Message(bytes));
                    message.frame.sized = !lacks_size(message.ranking.as_ref());
                }
            }
        }
        let identified = self.identify(decoder, &mut message, Placement::ALONE, tree);
        self.conclude(decoder, bytes, Extent::as_stated(message.frame), identified, tree)
    }

    /// Decodes the message that a window begins with into `tree`. If the window is a whole input, `scope` says what
    /// else than frames it may be.
    pub(crate) fn next(
        &mut self,
        decoder: &mut Decoder<'_>,
        window: Window<'_>,
        scope: Scope<'_>,
        tree: &mut Tree,
    ) -> Result<Decoded, Needed> {
        if window.offset == 0 {
            self.progress.searched_until = 0;
            self.progress.upcoming = Upcoming::Unknown;
            self.tries.begin_input();
        }
        let decoded = self.first_in(decoder, window, scope, tree)?;
        self.tries.report(&self.budget);
        Ok(decoded)
    }

    fn first_in(
        &mut self,
        decoder: &mut Decoder<'_>,
        window: Window<'_>,
        scope: Scope<'_>,
        tree: &mut Tree,
    ) -> Result<Decoded, Needed> {
        let catalogue = decoder.catalogue();
        let (stated, rest) = self.split(window.bytes);
        if !self.splitter.distrusts(Direction::Request) && !self.splitter.distrusts(Direction::Response) {
            self.require_frame(window)?;
        }
        if stated.is_whole()
            && (sizes_agree(window.bytes, CONFIRMING_SIZES)
                || begins_with_zeros(rest)
                || self.begins_message(catalogue, stated, rest))
            && let Some(identified) = self.identifier().valid(decoder, stated, tree)
        {
            self.splitter.learn(identified.0.direction, Framing::Correct);
            return Ok(self.conclude(decoder, window.bytes, Extent::of(stated), identified, tree));
        }
        if let Some(decoded) = self.padding(decoder, window, scope, tree)? {
            return Ok(decoded);
        }
        if self.is_token(stated) {
            self.require_frame(window)?;
            return Ok(self.titled(decoder, stated, None, tree));
        }
        if self.progress.upcoming == Upcoming::FaultyRequest {
            self.progress.upcoming = Upcoming::Unknown;
            let alone = Window { bytes: stated.bytes, end: WindowEnd::Input, ..window };
            return self.delimited(decoder, alone, self.scope_of(alone.bytes), tree);
        }
        if self.searches
            && let Some(decoded) = self.in_reused_buffer(decoder, window, scope, tree)?
        {
            return Ok(decoded);
        }
        if let Some(frames) = self.before_padding(decoder, window, scope)? {
            let scope = if scope.bytes().is_some() { self.scope_of(frames.bytes) } else { Scope::Frame };
            return self.delimited(decoder, frames, scope, tree);
        }
        if let Some(decoded) = self.valid_line(decoder, window, tree) {
            return Ok(decoded);
        }
        let split = match self.find_end(catalogue, window) {
            Outcome::Message(split) => Some(split),
            Outcome::Unfinished if window.end == WindowEnd::Buffer => {
                return Err(Needed(2 * window.bytes.len()));
            }
            Outcome::Unfinished | Outcome::AsStated | Outcome::Exhausted => {
                self.require_frame(window)?;
                None
            }
        };
        if self.searches
            && let Some(decoded) = self.before_frame(decoder, window, split, scope, tree)?
        {
            return Ok(decoded);
        }
        Ok(self.doubtful(decoder, window, split, scope, tree))
    }

    /// Decodes the first message of a window that has been shortened to its frames.
    fn delimited(
        &mut self,
        decoder: &mut Decoder<'_>,
        window: Window<'_>,
        scope: Scope<'_>,
        tree: &mut Tree,
    ) -> Result<Decoded, Needed> {
        let mut decoded = self.first_in(decoder, window, scope, tree)?;
        decoded.extent.len.get_or_insert(decoded.extent.frame_len);
        Ok(decoded)
    }

    /// Decodes a message that is not plainly valid. `split` is where the splitter ends it.
    fn doubtful(
        &mut self,
        decoder: &mut Decoder<'_>,
        window: Window<'_>,
        split: Option<Split>,
        scope: Scope<'_>,
        tree: &mut Tree,
    ) -> Decoded {
        let catalogue = decoder.catalogue();
        let supported =
            split.filter(|split| split.support > Support::None && !is_fragment(catalogue, *split, scope));
        if let Some(split) = supported
            && (scope.bytes().is_none_or(|input| self.is_miscounted_answer(catalogue, input))
                || split.body == Body::Complete && split.len == window.bytes.len())
        {
            return self.as_split(decoder, window.bytes, split, None, tree);
        }
        let ranking = self.rank_window(decoder, window, scope);
        match supported {
            // The values of one valid message can look like several.
            Some(split) if !is_valid_whole(ranking.as_ref()) => {
                self.as_split(decoder, window.bytes, split, None, tree)
            }
            _ => self.alone(decoder, window, split, scope, ranking, tree),
        }
    }

    /// Asks for the bytes that the first size field of a window announces.
    pub(crate) fn require_frame(&self, window: Window<'_>) -> Result<(), Needed> {
        if window.end != WindowEnd::Buffer {
            return Ok(());
        }
        let needed = match (Frame { bytes: window.bytes, sized: true }).size() {
            Some(size) if bad_size(window.bytes, self.authentication.min_size()).is_none() => {
                size as usize + AHEAD
            }
            _ => AFTER_BAD_SIZE,
        };
        if window.bytes.len() < needed { Err(Needed(needed)) } else { Ok(()) }
    }

    /// Whether `rest` begins with a message that fits the conversation, or with the response to the frame before it.
    fn begins_message(&self, catalogue: &Catalogue, before: Frame<'_>, rest: &[u8]) -> bool {
        rest.get(4..8).is_some_and(|id| id != [0; 4] && before.bytes.get(8..12) == Some(id))
            || self
                .pairing
                .with_context(catalogue, self.wanted, |context| self.splitter.begins_message(context, rest))
    }

    fn is_token(&self, stated: Frame<'_>) -> bool {
        // An API key and a version have the format of a PLAIN token.
        let is_beyond_header = stated.content().len() > MIN_RESPONSE_SIZE as usize;
        self.authentication.expects_token()
            || stated.is_whole() && is_beyond_header && payload::is_sasl_token(stated.content())
    }

    fn find_end(&mut self, catalogue: &Catalogue, window: Window<'_>) -> Outcome {
        let received = self.progress.bytes + window.bytes.len() as u64;
        let outcome = self
            .pairing
            .with_context(catalogue, self.wanted, |context| self.splitter.split(context, window, received));
        let is_foreign = bad_size(window.bytes, MIN_RESPONSE_SIZE).flatten().is_some();
        match outcome {
            Outcome::Message(split) if is_foreign && split.body != Body::Complete => {
                return Outcome::AsStated;
            }
            Outcome::Exhausted => self.budget.report_limit(
                "the search for message boundaries reached its limit, so some size fields were not checked",
                "pass the messages separately",
            ),
            _ => {}
        }
        outcome
    }

    /// Decodes a message whose end the splitter has found.
    fn as_split(
        &mut self,
        decoder: &mut Decoder<'_>,
        window: &[u8],
        split: Split,
        ranking: Option<Ranking>,
        tree: &mut Tree,
    ) -> Decoded {
        let whole = Frame { bytes: &window[..split.len], sized: split.has_size() };
        let extent = Extent::of(whole);
        let mut message = Delimited { ranking, ..Delimited::as_stated(extent.frame(window)) };
        if split.support == Support::Role {
            message.role = Some(split.role);
        }
        if split.framing != Framing::Correct && split.body != Body::Truncated {
            message.evidence = Frame::unsized_bytes(whole.content());
        }
        let identified = self.identify(decoder, &mut message, split.placement, tree);
        // Pastes that stop early say nothing about their sender.
        if split.body != Body::Truncated || split.placement.is_delimited {
            self.splitter.learn(identified.0.direction, split.framing);
        }
        self.conclude(decoder, window, extent, identified, tree)
    }

    /// Decodes the bytes of the previous message that its size field leaves out.
    pub(crate) fn rest(&self, decoder: &mut Decoder<'_>, rest: Frame<'_>, tree: &mut Tree) -> Heading {
        let heading = decoder.unrecognized(rest, tree);
        tree.set_mask(rest.bytes, self.mask_of_rest.clone());
        heading
    }

    fn identifier(&mut self) -> Identifier<'_> {
        Identifier {
            wanted: self.wanted,
            likely_response: self.likely_response,
            pairing: &self.pairing,
            authentication: self.authentication,
            is_aligned: !self.progress.is_adrift,
            allowance: &mut self.allowance,
            budget: &self.budget,
        }
    }

    /// Identifies a message. Its heading gets the doubts of both steps.
    fn identify(
        &mut self,
        decoder: &mut Decoder<'_>,
        message: &mut Delimited<'_>,
        placement: Placement,
        tree: &mut Tree,
    ) -> (Heading, Identity) {
        let (mut heading, identity) = self.identifier().identify(decoder, message, tree);
        let rival = match identity {
            Identity::Request | Identity::Guess(_) => message.ranking.as_ref().and_then(Ranking::rival),
            // Neither a correlation id nor a size field shows that the response begins here.
            Identity::InTurn(_) if !message.frame.sized || !message.frame.has_plausible_size() => {
                Some(Rival::Boundary)
            }
            _ => None,
        };
        heading.placement = Placement { rival: rival.into_iter().chain(placement.rival).min(), ..placement };
        (heading, identity)
    }

    /// Masks and pairs a message that has been identified.
    fn conclude(
        &mut self,
        decoder: &mut Decoder<'_>,
        window: &[u8],
        extent: Extent,
        (mut heading, identity): (Heading, Identity),
        tree: &mut Tree,
    ) -> Decoded {
        let catalogue = decoder.catalogue();
        let frame = extent.frame(window);
        let len = extent.len.unwrap_or(extent.frame_len);
        let is_stated = matches!(self.wanted, Wanted::ResponsesOf(key)
            if !catalogue.can_carry_secret(Direction::Response, key, None));
        let guess = match &identity {
            // Only the version is a guess, and none has secrets.
            Identity::Guess(_) if is_stated => None,
            Identity::Request | Identity::Specified | Identity::Answer(_) | Identity::Token => None,
            Identity::InTurn(_) => Some(&[][..]),
            Identity::Guess(candidates) | Identity::Unknown(candidates) => Some(&candidates[..]),
        };
        let exposed = Exposed {
            frame,
            len,
            following: window,
            is_delimited: extent.len.is_some() || begins_with_frame(&window[len..]),
            has_gap: false,
            guess,
            awaits_secret: &|| self.pairing.pending.awaits_secret(catalogue),
        };
        self.masker.conceal(decoder, &exposed, &mut self.seam, &mut heading, tree);
        let rest_at = extent.frame_len;
        let rest = within(tree.mask().unwrap_or_default(), rest_at..len);
        self.mask_of_rest = rest.map(|range| range.start - rest_at..range.end - rest_at).collect();
        self.progress.has_whole_frame |= frame.sized && frame.is_whole() && len == rest_at;
        if self.wanted == Wanted::Any {
            self.authentication = self.authentication.after(&identity, &heading, tree);
        }
        self.progress.messages += 1;
        self.progress.upcoming = Upcoming::Unknown;
        self.progress.bytes += len as u64;
        self.progress.is_adrift = !tree.is_sound() && !heading.placement.is_delimited;
        self.pairing.add(
            self.progress.messages,
            Frame { bytes: &window[..len], ..frame },
            &heading,
            &self.budget,
        );
        if self.pairing.has_dropped && matches!(identity, Identity::InTurn(_) | Identity::Guess(_)) {
            self.budget.report("responses were not paired with their requests");
        }
        let mut decoded = Decoded::new(extent, heading, Reason::Paired);
        match identity {
            Identity::Request | Identity::Specified | Identity::Token => decoded.reason = Reason::Certain,
            Identity::Answer(request) => {
                self.pairing.close(request);
                decoded.request = Some(request);
            }
            Identity::InTurn(request) => {
                self.pairing.pass_turn(request);
                decoded.request = Some(request);
                decoded.unanswered = Some(request);
            }
            Identity::Guess(candidates) => {
                let is_partial = candidates[0].fit.grade == Grade::Partial;
                decoded.reason =
                    if is_partial { Reason::Nearest(candidates) } else { Reason::Fits(candidates) };
                decoded.unanswered = self.pairing.pending.oldest().copied();
            }
            Identity::Unknown(_) => decoded.reason = Reason::Nothing,
        }
        decoded
    }
}

/// Whether bytes are empty, or begin with what can be a frame.
pub(crate) fn begins_with_frame(bytes: &[u8]) -> bool {
    // A stream has not always been read to the end of a long frame when the one before it is decoded.
    let is_long = || bytes.len() >= AHEAD / 2 && bad_size(bytes, MIN_RESPONSE_SIZE).is_none();
    sizes_agree(bytes, 1) || is_long()
}
