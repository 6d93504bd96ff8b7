//! Bytes before a valid frame: when to [search](super::search) for one, and whether they are a malformed message or are
//! skipped.

use super::boundary::{self, Plausibility};
use super::search::{CHAIN, FoundFrame, FrameSearch};
use super::split::{Body, Outcome, Role, Split, Support, Window, WindowEnd, sizes_agree};
use super::{Conversation, Decoded, Extent, Framing, Needed, Reason};
use crate::inspect::mask::Exposed;
use crate::inspect::matching::judge::filling_response;
use crate::inspect::matching::missing_start::MissingStart;
use crate::inspect::matching::ranking::{Ranking, Scope};
use crate::inspect::matching::{Fit, Grade, responses};
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::Tree;

/// The number of bytes that are searched. By default, a Fetch response has at most 50 MiB.
const MAX_SKIPPED: usize = 64 << 20;
/// The number of bytes by which senders miscount a size.
const MAX_MISCOUNT: u32 = 16;
/// The length of a size field and a correlation id.
const MIN_MESSAGE_LEN: usize = 8;

impl Conversation {
    /// Decodes the bytes before the next valid frame, unless the window begins with a message that is explained without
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
        let split = split.filter(|split| !is_only_numbers(catalogue, *split, window.bytes));
        if split.is_some_and(is_complete) || self.has_right_size(catalogue, window) {
            return Ok(None);
        }
        let end = split.filter(|split| split.support > Support::None).map(|split| split.len);
        let Some(found) = self.next_frame(catalogue, window, end.unwrap_or(MAX_SKIPPED))? else {
            return Ok(None);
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
            return Ok(Some(self.skipped(decoder, window.bytes, found, tree)));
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

    /// Finds the first valid frame that begins at the offset `last` or before, and is not a value within a message.
    fn next_frame(
        &mut self,
        catalogue: &Catalogue,
        window: Window<'_>,
        last: usize,
    ) -> Result<Option<FoundFrame>, Needed> {
        let at = self.progress.searched_until.saturating_sub(window.offset).max(1);
        let mut search =
            FrameSearch { catalogue, pairing: &self.pairing, wanted: self.wanted, window, at, work: 0 };
        let mut is_in_message = false;
        let result = loop {
            let result = search.find(last);
            let Ok(Some(found @ FoundFrame { is_delimited: false, .. })) = result else { break result };
            is_in_message = is_in_message || self.begins_like_message(catalogue, &window.bytes[..found.at]);
            if !is_in_message {
                break result;
            }
            search.at += 1;
        };
        self.progress.searched_until = window.offset.saturating_add(search.at);
        result
    }

    /// Whether a whole input is a valid message without its size field, or a valid part of one.
    fn is_one_value(&mut self, decoder: &Decoder<'_>, window: Window<'_>, scope: Scope<'_>) -> bool {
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
    fn has_header(&self, catalogue: &Catalogue, frame: Frame<'_>) -> bool {
        boundary::request_header(catalogue, None, frame.content()) == Plausibility::Certain
            || frame.sized && self.pairing.expected(catalogue, frame).is_some()
    }

    /// Whether bytes are a message, although a malformed or truncated one.
    fn begins_like_message(&self, catalogue: &Catalogue, bytes: &[u8]) -> bool {
        if bytes.len() < MIN_MESSAGE_LEN {
            return false;
        }
        let sized = Frame { bytes, sized: true };
        let bare = Frame::unsized_bytes(bytes);
        let is_response = |frame: Frame<'_>, least: Grade| {
            responses(catalogue, frame).first().is_some_and(|best| {
                best.fit.grade >= least
                    && best.fit.is_significant()
                    && (best.fit.has_strings || best.fit.is_verified)
            })
        };
        // A request that is truncated early has too little of its client id to be certain.
        let is_request = sized.has_plausible_size()
            && sized.content().first_chunk() > Some(&[0, 0])
            && boundary::request(catalogue, None, bytes) > Plausibility::No;
        matches!(Framing::of(sized), Framing::Correct | Framing::LittleEndian | Framing::Off(-4..=4))
            || is_request
            || self.has_header(catalogue, sized)
            || self.has_header(catalogue, bare)
            || MissingStart::of(catalogue, bytes).is_some()
            || is_response(sized, Grade::Cut)
            || is_response(bare, Grade::Sound)
    }

    /// Leaves the bytes before a frame as they are. They are no message, so they have no number and answer nothing.
    fn skipped(
        &mut self,
        decoder: &mut Decoder<'_>,
        window: &[u8],
        found: FoundFrame,
        tree: &mut Tree,
    ) -> Decoded {
        let frame = Frame::unsized_bytes(&window[..found.at]);
        let mut heading = decoder.unrecognized(frame, tree);
        let exposed = Exposed { following: window, guess: Some(&[]), ..Exposed::named(frame) };
        self.masker.conceal(decoder, &exposed, &mut self.seam, &mut heading, tree);
        self.progress.bytes += found.at as u64;
        self.progress.is_adrift = false;
        Decoded { next_frame: Some(found), ..Decoded::new(Extent::of(frame), heading, Reason::Nothing) }
    }
}

/// Whether a message is valid, apart from its size field. Some response fits other bytes too, but not with a size like
/// those of senders, and not with evidence for its end.
fn is_complete(split: Split) -> bool {
    let is_named = matches!(split.role, Role::Request | Role::Answer);
    let is_arbitrary = matches!(split.framing, Framing::Off(by) if by.unsigned_abs() > MAX_MISCOUNT);
    let is_delimited = split.framing == Framing::Correct || split.support > Support::None;
    split.body == Body::Complete && (is_named || is_delimited && !is_arbitrary)
}

/// Whether a request with a wrong size has zeros for a header. A list of partitions is full of those.
fn is_only_numbers(catalogue: &Catalogue, split: Split, bytes: &[u8]) -> bool {
    let content = Frame { bytes, sized: split.has_size() }.content();
    split.role == Role::Request
        && split.framing != Framing::Correct
        && content.get(4..8) == Some(&[0; 4])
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
