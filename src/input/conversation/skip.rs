//! Bytes before a frame: when to [search](super::search) for one, and whether they are a malformed message or are
//! skipped.

use super::boundary::{self, Plausibility};
use super::search::{CHAIN, FoundFrame, FrameSearch, MAX_SKIPPED, USUAL_SIZE, has_frames, is_distinct};
use super::split::{Body, Outcome, Role, Split, Support, Window, WindowEnd, sizes_agree};
use super::{Conversation, Decoded, Extent, Framing, Needed, Reason, Upcoming, Wanted};
use crate::inspect::mask::Exposed;
use crate::inspect::matching::judge::filling_response;
use crate::inspect::matching::missing_start::MissingStart;
use crate::inspect::matching::ranking::{Ranking, Scope};
use crate::inspect::matching::{Fit, Grade, request, responses};
use crate::protocol::decode::frame::begins_with_text;
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::Tree;

/// The number of bytes by which senders miscount a size.
pub(super) const MAX_MISCOUNT: u32 = 16;
/// The length of a size field and a correlation id.
const MIN_MESSAGE_LEN: usize = 8;

/// The reason why bytes are in no message.
#[derive(Clone, Copy, Debug)]
pub enum Skipped {
    /// They are before a frame that a search has found.
    Before(FoundFrame),
    /// They are zeros before, between or after frames.
    Padding,
    /// They are older bytes of a buffer, and no frame follows them.
    Tail,
}

impl Conversation {
    /// Decodes the bytes before the next frame, unless the window begins with a message that is explained without
    /// it. `split` is where the splitter ends that message.
    pub(super) fn before_frame(
        &mut self,
        decoder: &mut Decoder<'_>,
        window: Window<'_>,
        split: Option<Split>,
        scope: Scope<'_>,
        tree: &mut Tree,
    ) -> Result<Option<Decoded>, Needed> {
        let catalogue = decoder.catalogue();
        let split = split.filter(|split| !self.is_chance(catalogue, *split, window.bytes));
        if split.is_some_and(is_complete) || self.has_right_size(catalogue, window) {
            return Ok(None);
        }
        let end = split.filter(|split| split.support > Support::None).map(|split| split.len);
        let Some(found) = self.next_frame(catalogue, window, end.unwrap_or(MAX_SKIPPED))? else {
            // A buffer may have older bytes after its zeros, and a dump goes on with other memory.
            let is_tail = self.progress.upcoming == Upcoming::NoFrame
                && end.is_none()
                && window.end == WindowEnd::Input
                && !self.begins_like_message(catalogue, window.bytes);
            return Ok(
                is_tail.then(|| self.skipped(decoder, window.bytes, window.bytes.len(), Skipped::Tail, tree))
            );
        };
        let (before, after) = window.bytes.split_at(found.at);
        // A ranking takes long, and hardly any value is a row of frames.
        let has_several = found.is_delimited && !Frame::split(after).1.is_empty();
        if sizes_agree(before, usize::MAX)
            || is_framed_twice(before, after)
            || !has_several && self.is_one_value(decoder, window, scope)
        {
            return Ok(None);
        }
        if !self.begins_like_message(catalogue, before) {
            return Ok(Some(self.skipped(decoder, window.bytes, found.at, Skipped::Before(found), tree)));
        }
        if end == Some(found.at) {
            return Ok(None);
        }
        let message = Window { bytes: before, end: WindowEnd::Input, ..window };
        let split =
            if let Outcome::Message(split) = self.find_end(catalogue, message) { Some(split) } else { None };
        let mut decoded = self.doubtful(decoder, message, split, Scope::Message(before), tree);
        decoded.extent.len.get_or_insert(decoded.extent.frame_len);
        Ok(Some(decoded))
    }

    /// Whether the message that the splitter finds at the start of some bytes may as well be the end of another one.
    fn is_chance(&self, catalogue: &Catalogue, split: Split, bytes: &[u8]) -> bool {
        match (split.role, split.body) {
            _ if is_only_numbers(catalogue, split, bytes) => true,
            (Role::Answer, _) | (Role::Request, Body::Complete) => false,
            // Later messages have their sender's habits for evidence.
            _ => self.progress.messages == 0 && !self.begins_like_message(catalogue, &bytes[..split.len]),
        }
    }

    /// Whether the content of the first frame or the bytes after it confirm its size field.
    fn has_right_size(&self, catalogue: &Catalogue, window: Window<'_>) -> bool {
        let (stated, rest) = self.split(window.bytes);
        if !stated.is_whole() {
            // Its end is beyond the budget.
            return window.end == WindowEnd::Limit
                && stated.size() > Some(0)
                && self.has_header(catalogue, stated);
        }
        sizes_agree(window.bytes, CHAIN)
            || self.has_header(catalogue, Frame::split(rest).0)
            || filling_response(catalogue, stated).is_some_and(|fit| fit.is_significant())
    }

    /// A search from the start of a window.
    pub(super) fn search_in<'s>(
        &'s mut self,
        catalogue: &'s Catalogue,
        window: Window<'s>,
    ) -> FrameSearch<'s> {
        let Conversation { pairing, tries, wanted, .. } = self;
        FrameSearch { catalogue, pairing, tries, wanted: *wanted, window, at: 0, work: 0 }
    }

    /// Finds the first frame that begins at the offset `last` or before, and is not a value within a message.
    pub(super) fn next_frame(
        &mut self,
        catalogue: &Catalogue,
        window: Window<'_>,
        last: usize,
    ) -> Result<Option<FoundFrame>, Needed> {
        let mut at = self.progress.searched_until.saturating_sub(window.offset).max(1);
        let mut work = 0;
        let mut is_in_message = false;
        let result = loop {
            let mut search = FrameSearch { at, work, ..self.search_in(catalogue, window) };
            let result = search.find(last);
            at = search.at;
            work = search.work;
            let Ok(Some(found @ FoundFrame { is_delimited: false, .. })) = result else { break result };
            is_in_message = is_in_message || self.begins_like_message(catalogue, &window.bytes[..found.at]);
            if !is_in_message {
                break result;
            }
            at += 1;
        };
        self.progress.searched_until = window.offset.saturating_add(at);
        result
    }

    /// Whether a whole input is a valid message without its size field, or a valid part of one.
    pub(super) fn is_one_value(
        &mut self,
        decoder: &Decoder<'_>,
        window: Window<'_>,
        scope: Scope<'_>,
    ) -> bool {
        let Some(input) = scope.bytes() else { return false };
        let ranking = self.rank_window(decoder, window, scope);
        let best = ranking.as_ref().and_then(Ranking::best);
        // Stray bytes can pass for a string that takes in the header of the frame.
        let is_plausible = |fit: Fit| fit.is_verified || !fit.has_unlikely_value;
        best.is_some_and(|best| {
            best.is_valid_without_size() && best.is_confirmed(input.len()) && is_plausible(best.fit)
        })
    }

    /// Whether a frame has the header of a known request, or the correlation id of an open one.
    pub(super) fn has_header(&self, catalogue: &Catalogue, frame: Frame<'_>) -> bool {
        boundary::request_header(catalogue, None, frame.content()) == Plausibility::Certain
            || frame.sized && self.pairing.expected(catalogue, frame).is_some()
    }

    /// Whether bytes are a message, although a malformed or truncated one.
    fn begins_like_message(&self, catalogue: &Catalogue, bytes: &[u8]) -> bool {
        // Two letters are the length of a long string, so some response fits the end of any text.
        if bytes.len() < MIN_MESSAGE_LEN || begins_with_text(bytes) {
            return false;
        }
        let sized = Frame { bytes, sized: true };
        let bare = Frame::unsized_bytes(bytes);
        let is_response = |frame: Frame<'_>, least: Grade| {
            responses(catalogue, frame).first().is_some_and(|best| {
                best.fit.grade >= least
                    && best.fit.is_significant()
                    && (best.fit.is_verified || best.fit.has_strings && !best.fit.has_unlikely_value)
            })
        };
        // A request that is truncated early has too little of its client id to be certain.
        let is_request = sized.has_plausible_size()
            && sized.content().first_chunk() > Some(&[0, 0])
            && match boundary::request(catalogue, None, bytes) {
                Plausibility::No => false,
                Plausibility::Undecided => sized.size() < Some(USUAL_SIZE),
                _ => true,
            };
        matches!(Framing::of(sized), Framing::Correct | Framing::LittleEndian | Framing::Off(-4..=4))
            || is_response(Frame::unsized_bytes(sized.content()), Grade::Sound)
                && !is_arbitrary(Framing::of(sized))
            || is_request
            || self.has_header(catalogue, sized)
            || self.has_header(catalogue, bare)
            || MissingStart::of(catalogue, bytes).is_some()
            || request(catalogue, bare)
                .is_some_and(|found| found.fit.grade == Grade::Sound && is_distinct(found.fit))
            || is_response(sized, Grade::Cut)
            || is_response(bare, Grade::Sound)
    }

    /// Leaves the first `len` bytes of a window as they are. They are no message, so they have no number and answer nothing.
    pub(super) fn skipped(
        &mut self,
        decoder: &mut Decoder<'_>,
        window: &[u8],
        len: usize,
        reason: Skipped,
        tree: &mut Tree,
    ) -> Decoded {
        let frame = Frame::unsized_bytes(&window[..len]);
        let mut heading = decoder.unrecognized(frame, tree);
        if let Skipped::Padding = reason {
            tree.set_mask(frame.bytes, Vec::new());
        } else {
            let exposed = Exposed { following: window, guess: Some(&[]), ..Exposed::named(frame) };
            // Bytes that are no message neither raise a doubt about the next one nor end it.
            let mut seam = self.seam;
            self.masker.conceal(decoder, &exposed, &mut seam, &mut heading, tree);
        }
        self.progress.bytes += len as u64;
        self.progress.is_adrift = false;
        self.progress.upcoming = match reason {
            Skipped::Before(FoundFrame { is_valid: false, .. }) => Upcoming::FaultyRequest,
            _ => Upcoming::Unknown,
        };
        Decoded { skipped: Some(reason), ..Decoded::new(Extent::of(frame), heading, Reason::Nothing) }
    }
}

/// Whether bytes begin with a message, even a malformed or truncated one, or have frames after other bytes.
pub fn shows_messages(catalogue: &Catalogue, bytes: &[u8]) -> bool {
    let first = Frame::split(bytes).0;
    sizes_agree(bytes, usize::MAX)
        || first.is_whole() && filling_response(catalogue, first).is_some_and(|fit| fit.is_significant())
        || Conversation::new(Wanted::Any).begins_like_message(catalogue, bytes)
        || has_frames(catalogue, bytes)
}

/// Whether a message is valid, apart from its size field. Some response fits other bytes too, but not with a size like
/// those of senders, and not with evidence for its end.
fn is_complete(split: Split) -> bool {
    let is_named = matches!(split.role, Role::Request | Role::Answer);
    let is_delimited = split.framing == Framing::Correct || split.support > Support::None;
    split.body == Body::Complete && (is_named || is_delimited && !is_arbitrary(split.framing))
}

/// Whether a size field is further off than those of senders are.
fn is_arbitrary(framing: Framing) -> bool {
    matches!(framing, Framing::Off(by) if by.unsigned_abs() > MAX_MISCOUNT)
}

/// Whether neither a size field nor a client id speaks for a request. Lists of partitions and of versions are full of those.
fn is_only_numbers(catalogue: &Catalogue, split: Split, bytes: &[u8]) -> bool {
    let content = Frame { bytes, sized: split.has_size() }.content();
    split.role == Role::Request
        && split.framing != Framing::Correct
        && (content.get(4..8) == Some(&[0; 4]) || !split.has_size() || is_arbitrary(split.framing))
        && boundary::request_header(catalogue, None, content) == Plausibility::No
}

/// Whether the bytes before a frame are a size field and its header, and the size roughly counts that frame too.
fn is_framed_twice(before: &[u8], after: &[u8]) -> bool {
    let outer = Frame { bytes: before, sized: true };
    let inner = Frame::split(after).0;
    let len = outer.content().len() + inner.bytes.len();
    before.len() >= MIN_MESSAGE_LEN
        && outer.size() != inner.size()
        && inner.content().starts_with(outer.content())
        && outer.size().is_some_and(|size| (size as usize).abs_diff(len) <= MAX_MISCOUNT as usize)
}
