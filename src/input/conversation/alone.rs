//! Bytes that no other message explains. Only the ranking of their interpretations can say what they are.

use super::identify::{Delimited, Identity, MIN_NUMBERS_LEN};
use super::split::{Body, Split, Window, WindowEnd, sizes_agree};
use super::{Conversation, Decoded, Extent, Framing, Reason, Wanted, response_id};
use crate::inspect::mask::Exposed;
use crate::inspect::matching::missing_start::MissingStart;
use crate::inspect::matching::ranking::{Flaw, Ranking, Reading, Scope, SizeField, Subject, is_payload};
use crate::inspect::matching::{Candidate, Part};
use crate::protocol::decode::fragment::records_after_length;
use crate::protocol::decode::payload::schema_registry;
use crate::protocol::decode::{Decoder, Frame, Placement, Rival};
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::Tree;

impl Conversation {
    /// Decodes the first line of a window if that is clearly valid by itself, although it is no frame. Its neighbors would
    /// only spoil it.
    pub(super) fn valid_line(
        &mut self,
        decoder: &mut Decoder<'_>,
        window: Window<'_>,
        tree: &mut Tree,
    ) -> Option<Decoded> {
        let catalogue = decoder.catalogue();
        let stated = self.split(window.bytes).0.bytes;
        // A ranking takes long, and nearly all bytes that begin with their length are frames.
        let is_text = !window.breaks.is_empty();
        let is_field = records_after_length(stated).is_some() || is_text && is_payload(catalogue, stated);
        let line =
            if is_field { stated } else { window.line().filter(|line| !sizes_agree(line, usize::MAX))? };
        // Whether such a number is a miscounted size shows in the other lines, so the splitter decides.
        let has_near_size =
            !is_field && matches!(Framing::of(Frame { bytes: line, sized: true }), Framing::Off(-4..=4));
        if window.offset == 0 && line.len() == window.bytes.len()
            || has_near_size
            || self.is_miscounted_answer(catalogue, line)
        {
            return None;
        }
        let ranking = self.rank_line(decoder, line)?;
        let best = ranking.best()?;
        // The first piece of a longer message fits some layout by chance, but the next one hardly does too.
        let is_clear =
            best.is_confirmed(line.len()) || line.len() >= MIN_NUMBERS_LEN && best.fit.is_significant();
        let rest =
            Window { bytes: &window.bytes[line.len()..], offset: window.offset + line.len(), ..window };
        let is_valid = |next| sizes_agree(next, usize::MAX) || self.rank_line(decoder, next).is_some();
        if !is_clear && !rest.bytes.is_empty() && !rest.line().is_some_and(is_valid) {
            return None;
        }
        let (alone, scope) = (Window::new(line, WindowEnd::Input), self.scope_of(line));
        let mut decoded = self.alone(decoder, alone, None, scope, Some(ranking), tree);
        decoded.extent.len.get_or_insert(decoded.extent.frame_len);
        Some(decoded)
    }

    /// Whether bytes begin with nearly their size, or with none filled in, and then have the correlation id of an open
    /// request. That settles what they are, whatever else they are valid as.
    pub(super) fn is_miscounted_answer(&self, catalogue: &Catalogue, bytes: &[u8]) -> bool {
        /// A body begins with a throttle time of 0 and a count, which pass for an unset size and an id up to this one.
        const USUAL_COUNT: i32 = 255;
        let frame = Frame { bytes, sized: true };
        let request = || self.pairing.expected(catalogue, frame);
        match Framing::of(frame) {
            Framing::Off(-16..=16) => request().is_some(),
            Framing::Unset => request().is_some_and(|request| request.correlation_id > USUAL_COUNT),
            _ => false,
        }
    }

    /// Ranks the interpretations of a line, if the best one is valid without a size field.
    fn rank_line(&mut self, decoder: &Decoder<'_>, line: &[u8]) -> Option<Ranking> {
        let ranking = self.rank_window(decoder, Window::new(line, WindowEnd::Input), self.scope_of(line));
        ranking.filter(|ranking| is_valid_whole(Some(ranking)))
    }

    /// Ranks the interpretations of the start of a window, unless it can only be a frame.
    pub(super) fn rank_window(
        &mut self,
        decoder: &Decoder<'_>,
        window: Window<'_>,
        scope: Scope<'_>,
    ) -> Option<Ranking> {
        let stated = self.split(window.bytes).0;
        let is_last = scope.bytes().is_none() && window.end == WindowEnd::Input;
        let widest = if self.is_in_chain(window.bytes) {
            Scope::Frame
        } else if is_last {
            Scope::Message(stated.bytes)
        } else {
            scope
        };
        self.identifier().rank_alone(decoder, stated, widest)
    }

    /// Whether bytes begin with the first of three responses with consecutive correlation ids, or with a truncated one
    /// that has the next id.
    fn is_in_chain(&self, bytes: &[u8]) -> bool {
        let (first, rest) = Frame::split(bytes);
        let Some(id) = response_id(first) else { return false };
        if !first.is_whole() {
            return self.progress.has_whole_frame
                && first.has_plausible_size()
                && self.pairing.last_response_id() == Some(id.wrapping_sub(1));
        }
        let (second, rest) = Frame::split(rest);
        let third = Frame::split(rest).0;
        second.is_whole()
            && third.is_whole()
            && [response_id(second), response_id(third)]
                == [Some(id.wrapping_add(1)), Some(id.wrapping_add(2))]
    }

    /// Decodes the start of a window as its `ranking` says. It may lack its size field, or be only a part of a message.
    pub(super) fn alone(
        &mut self,
        decoder: &mut Decoder<'_>,
        window: Window<'_>,
        split: Option<Split>,
        scope: Scope<'_>,
        ranking: Option<Ranking>,
        tree: &mut Tree,
    ) -> Decoded {
        let stated = self.split(window.bytes).0;
        let bare = Frame::unsized_bytes(scope.bytes().unwrap_or(stated.bytes));
        let frame = if lacks_size(ranking.as_ref()) { bare } else { stated };
        if let (Some(input), Some(ranking)) = (scope.bytes(), &ranking) {
            if self.is_record_value(input, stated, ranking) {
                // A throttle time of 0 and a count look like the same prefix.
                let ranking = ranking.offering_bodies();
                return Decoded { ranking, ..self.undecoded(decoder, input, input.len(), Vec::new(), tree) };
            }
            if let Some(found) = self.missing_start(decoder.catalogue(), input, ranking) {
                return self.undecoded(decoder, input, found.len, found.candidates, tree);
            }
            if let Some(decoded) = self.guessed_part(decoder, frame, ranking, tree) {
                return decoded;
            }
        }
        let message = Delimited { ranking: ranking.clone(), ..Delimited::as_stated(frame) };
        let mut decoded = self.as_message(decoder, window.bytes, message, split, tree);
        // The ranking does not know all rules, such as the version of a refusal.
        let is_valid = decoded.reason == Reason::Certain && decoded.extent.has_size && tree.is_sound();
        if matches!(scope, Scope::Anything(_)) && !is_valid {
            decoded.ranking = ranking.unwrap_or_default();
        }
        decoded
    }

    /// Decodes bytes from the middle of a message. They have no framing, so only names or a checksum can say what they are.
    pub(crate) fn excerpt(&mut self, decoder: &mut Decoder<'_>, bytes: &[u8], tree: &mut Tree) -> Decoded {
        let ranking = self.rank_line(decoder, bytes);
        if ranking.as_ref().and_then(Ranking::best).is_some_and(|best| best.is_confirmed(bytes.len())) {
            let (window, scope) = (Window::new(bytes, WindowEnd::Input), self.scope_of(bytes));
            return self.alone(decoder, window, None, scope, ranking, tree);
        }
        self.undecoded(decoder, bytes, bytes.len(), Vec::new(), tree)
    }

    /// Whether an input begins with the schema id of a record's value, and no message explains it.
    fn is_record_value(&self, input: &[u8], stated: Frame<'_>, ranking: &Ranking) -> bool {
        let is_unexplained =
            ranking.best().is_none_or(|best| best.flaw != Flaw::None && !best.fit.is_significant());
        // A printed record has its key before its value. Among frames, such bytes are more likely a piece of one.
        !self.progress.has_whole_frame
            && self.wanted == Wanted::Any
            && is_unexplained
            && !stated.is_whole()
            && schema_registry::id_of_input(input).is_some()
    }

    /// The message whose end an input begins with, if that is its best interpretation.
    fn missing_start(&self, catalogue: &Catalogue, input: &[u8], ranking: &Ranking) -> Option<MissingStart> {
        if self.wanted.is_responses() {
            return None;
        }
        MissingStart::of(catalogue, input).filter(|found| found.beats(ranking))
    }

    /// Leaves the first `len` bytes of an input as they are. They may be a part of one of the `candidates`.
    fn undecoded(
        &mut self,
        decoder: &mut Decoder<'_>,
        input: &[u8],
        len: usize,
        candidates: Vec<Candidate>,
        tree: &mut Tree,
    ) -> Decoded {
        let frame = Frame::unsized_bytes(&input[..len]);
        let identified = (decoder.unrecognized(frame, tree), Identity::Unknown(candidates));
        self.conclude(decoder, input, Extent::of(frame), identified, tree)
    }

    /// Decodes a message. It ends where the splitter says if both agree that it has a size field, and otherwise where the
    /// ranking says.
    fn as_message(
        &mut self,
        decoder: &mut Decoder<'_>,
        window: &[u8],
        mut message: Delimited<'_>,
        split: Option<Split>,
        tree: &mut Tree,
    ) -> Decoded {
        let frame = message.frame;
        if let Some(split) = split
            && split.has_size()
            && frame.sized
        {
            let is_ranked = split.len == frame.bytes.len()
                || split.len > frame.bytes.len() && split.body != Body::Complete;
            let ranking = if is_ranked { message.ranking } else { None };
            return self.as_split(decoder, window, split, ranking, tree);
        }
        let mut placement = Placement::ALONE;
        if !frame.sized && split.is_some_and(|split| may_be_size(split, frame)) {
            placement.rival = Some(Rival::Boundary);
        }
        let identified = self.identify(decoder, &mut message, placement, tree);
        self.conclude(decoder, window, Extent::as_stated(frame), identified, tree)
    }

    /// Decodes an input as a part of a message, if that is its best interpretation.
    fn guessed_part(
        &mut self,
        decoder: &mut Decoder<'_>,
        input: Frame<'_>,
        ranking: &Ranking,
        tree: &mut Tree,
    ) -> Option<Decoded> {
        let best = ranking.best()?;
        let (mut heading, _) = best.part(decoder.catalogue())?.decode(decoder, input, tree);
        let is_opaque_body = matches!(best.subject, Subject::Part(Part::Body(..)))
            && !best.fit.has_strings
            && !best.fit.is_verified;
        heading.placement.rival = ranking.rival().or(is_opaque_body.then_some(Rival::Api));
        let candidates = ranking.responses();
        let exposed = Exposed { guess: Some(&candidates), ..Exposed::named(input) };
        self.masker.conceal(decoder, &exposed, &mut self.seam, &mut heading, tree);
        self.count_part();
        Some(Decoded { ranking: ranking.clone(), ..Decoded::new(Extent::of(input), heading, Reason::Part) })
    }
}

/// Whether a frame begins with a number that nearly counts the bytes of a complete message. That is as likely its size as
/// a correlation id.
fn may_be_size(split: Split, frame: Frame<'_>) -> bool {
    split.body == Body::Complete
        && matches!(split.framing, Framing::Off(-4..=4) | Framing::Unset)
        && split.len == frame.bytes.len()
}

/// Whether a whole input is one valid message without its start. Its values can look like several malformed messages, of
/// which `split` is the first.
pub(super) fn is_fragment(catalogue: &Catalogue, split: Split, scope: Scope<'_>) -> bool {
    let Some(input) = scope.bytes() else { return false };
    split.body != Body::Complete
        && MissingStart::of(catalogue, input).is_some_and(|found| found.len == input.len())
}

/// Whether the best interpretation of some bytes is a valid message without a size field, or a valid part of one.
pub(super) fn is_valid_whole(ranking: Option<&Ranking>) -> bool {
    ranking.and_then(Ranking::best).is_some_and(Reading::is_valid_without_size)
}

/// Whether the best interpretation of some bytes does not begin with the size field of a frame.
pub(super) fn lacks_size(ranking: Option<&Ranking>) -> bool {
    ranking.and_then(Ranking::best).is_some_and(|best| best.size == SizeField::Missing)
}
