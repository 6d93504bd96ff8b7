//! Weighs the interpretations of one message. The score of each is the sum of the evidence from its header, its size
//! field, its body, and what follows it.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::framing::{EXPECTED, Framing, SIZE_FIELD};
use super::header::{Header, MAX_OF_STRANGER, Outlook, Role, SAME_CLIENT};
use super::{Body, Outcome, Split, Support, Window, WindowEnd, sizes_agree};
use crate::inspect::matching::evidence::{BIT, End};
use crate::inspect::matching::{Fit, Grade};
use crate::protocol::decode::{Frame, Placement, Rival};
use crate::protocol::schema::Rules;

/// The evidence from a layout that ends with the message, and from one of all layouts that does.
const COMPLETE: i32 = 24;
const COMPLETE_IF_GUESSED: i32 = 18;
/// The evidence for a boundary from one of all layouts that fills the next frame.
const NEXT_IF_GUESSED: i32 = 12;
/// The evidence from a size field that is not filled in, like its sender's previous one.
const UNSET_AGAIN: i32 = 10;
/// The evidence against more bytes after the layout than a slip explains.
const TAIL: i32 = 12;
/// The evidence against a message that contains the start of another.
const SWALLOWED: i32 = 20;
/// The evidence from a size field that is right if the message is truncated, or is still arriving.
const TRUNCATED: i32 = 12;
const UNFINISHED: i32 = 16;
/// The evidence against a response with a wrong correlation id.
const WRONG_ID: i32 = 4;

/// Levels of evidence for a boundary. The end of the input is certain.
const CERTAIN: i32 = 40;
const CONVINCING: i32 = 34;
const LIKELY: i32 = 24;
/// The evidence from the end of a line or a packet.
const BREAK: i32 = 10;
/// The evidence from which a header is worth a closer look.
pub(super) const NOTABLE: i32 = 10;
/// An interpretation that comes this close to the best is a rival.
const MARGIN: i32 = 5;

/// The number of bytes that a sender miscounts, adds or leaves out by a slip.
const SLIP: usize = 8;
/// The distance after the expected end in which the next header is searched.
const LOOKAHEAD: usize = 1 << 20;
/// The number of bytes of the next message that are decoded.
const SAMPLED: usize = 16 << 10;
/// A message that ends closer to the end of a buffer is decided with more bytes.
const MIN_AFTER: usize = 4 << 10;
/// The length of a size field and a request header with a client id of the usual length.
const USUAL_START_LEN: usize = 64;
/// Larger sizes are more often other data than frames.
const MAX_LIKELY_SIZE: usize = 16 << 20;
/// This many size fields do not lead to each other by chance.
const CONVINCING_SIZES: usize = 8;
/// The number of ends that one scan proposes before a convincing one.
const MAX_PROPOSED: usize = 32;
/// The cost of looking for a header at an offset, of starting to decode, and of trying all layouts, in steps. The bytes
/// that these read cost extra.
const STEPS_PER_OFFSET: u64 = 16;
const STEPS_PER_LAYOUT: u64 = 64;
const STEPS_PER_GUESS: u64 = 2048;

/// A header together with an end.
#[derive(Clone, Copy)]
struct Candidate<'c> {
    header: Header<'c>,
    len: usize,
    framing: Framing,
    body: Body,
    sequel: Sequel,
    score: i32,
}

impl Candidate<'_> {
    /// Whether it is a valid frame whose header or values rule out chance.
    fn is_valid(&self) -> bool {
        self.body == Body::Complete
            && self.framing == Framing::Correct
            && self.score - self.sequel.evidence >= EXPECTED + COMPLETE + MARGIN
    }
}

/// What follows a message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
struct Sequel {
    /// The evidence that the next message begins there.
    evidence: i32,
    /// Whether that is its response, or the next message of its sender.
    is_related: bool,
}

pub(super) struct Search<'c> {
    outlook: Outlook<'c>,
    window: Window<'c>,
    steps: u64,
    allowance: u64,
    /// The best score of a message that goes on after the window.
    unfinished: Option<i32>,
    /// Whether a header [has its sender's framing](Self::has_usual_framing). That also holds against weaker headers.
    is_as_usual: bool,
}

impl<'c> Search<'c> {
    pub fn new(outlook: Outlook<'c>, window: Window<'c>, allowance: u64) -> Search<'c> {
        Search { outlook, window, steps: 0, allowance, unfinished: None, is_as_usual: false }
    }

    pub fn steps(&self) -> u64 {
        self.steps
    }

    pub fn decide(&mut self) -> Outcome {
        let Window { bytes, end, .. } = self.window;
        let mut headers = Vec::from_iter(self.outlook.headers(bytes));
        let is_unknown = headers.iter().all(|header| header.role == Role::Unknown);
        // The size and the correlation id of a short response look a little like a request without a size field.
        let is_faint = |header: &Header<'c>| {
            header.role == Role::Unknown || !header.from.sized && header.evidence < NOTABLE
        };
        if headers.iter().all(is_faint) && sizes_agree(bytes, CONVINCING_SIZES) {
            return Outcome::AsStated;
        }
        if let Some(unknown) = headers.iter().find(|header| header.role == Role::Unknown)
            && let api @ Some(_) = self.outlook.context.in_turn
        {
            headers.push(Header {
                role: Role::InTurn,
                api,
                evidence: unknown.evidence - WRONG_ID,
                ..*unknown
            });
        }
        // With neither a size field nor a request, only the end of its line delimits a response.
        if headers.iter().all(|header| header.from.sized || header.role == Role::Request)
            && self.breaks_after(1).next().is_some_and(|end| end < bytes.len())
        {
            headers.extend(self.outlook.unknown(Frame::unsized_bytes(bytes)));
        }
        headers.retain(|header| header.role != Role::Unknown || self.outlook.context.guesses);
        headers.sort_by_key(|header| Reverse(header.evidence));
        let mut candidates: Vec<Candidate<'c>> = Vec::new();
        for header in headers {
            // A much weaker header cannot catch up, and would be followed to an arbitrary place.
            let is_far_ahead = |best: &Candidate<'_>| {
                self.confirms_habit(best) && best.header.evidence >= header.evidence + NOTABLE
            };
            if candidates.iter().any(is_far_ahead) {
                break;
            }
            // Guessing takes longer than all else.
            let is_settled = |best: &Candidate<'_>| {
                best.header.evidence >= SAME_CLIENT
                    || best.body == Body::Complete && best.sequel.evidence >= CONVINCING
            };
            if header.role != Role::Unknown || !candidates.iter().any(is_settled) {
                candidates.extend(self.candidates(header));
            }
        }
        candidates.sort_by_key(|candidate| Reverse(candidate.score));
        let best = candidates.first().filter(|best| self.is_credible(best));
        let may_go_on = match best {
            Some(best) => self.unfinished > Some(best.score) || self.may_go_on(best),
            None if is_unknown => end == WindowEnd::Packet && bytes.len() < USUAL_START_LEN,
            None => self.unfinished.is_some(),
        };
        match best {
            _ if may_go_on => Outcome::Unfinished,
            Some(best) => Outcome::Message(self.split(best, &candidates)),
            None => Outcome::AsStated,
        }
    }

    /// Whether an interpretation says more than the size field does.
    fn is_credible(&self, best: &Candidate<'_>) -> bool {
        let is_inner = best.len < self.window.bytes.len();
        match best.header.role {
            Role::Answer => true,
            Role::Request if best.header.evidence >= NOTABLE || best.is_valid() => true,
            _ if is_inner => {
                best.sequel.evidence >= CONVINCING
                    || best.body == Body::Complete && best.sequel.evidence >= LIKELY
            }
            Role::Request if self.outlook.context.sender.is_some() => true,
            _ => {
                best.body == Body::Complete || self.is_habitual(best) || best.framing == Framing::LittleEndian
            }
        }
    }

    fn is_habitual(&self, candidate: &Candidate<'_>) -> bool {
        candidate.framing != Framing::Correct
            && candidate.framing == self.outlook.habits.of(candidate.header.sender())
    }

    /// Whether both the layout and the next message agree with the wrong framing of a sender's previous message.
    fn confirms_habit(&self, candidate: &Candidate<'_>) -> bool {
        self.is_habitual(candidate)
            && candidate.body == Body::Complete
            && candidate.sequel.evidence >= CONVINCING
    }

    /// Whether further bytes are worth waiting for.
    fn may_go_on(&self, best: &Candidate<'_>) -> bool {
        let after = self.window.bytes.len() - best.len;
        let is_predicted = matches!(best.framing, Framing::Correct | Framing::LittleEndian)
            || matches!(best.framing, Framing::Off(_)) && self.is_habitual(best);
        match self.window.end {
            WindowEnd::Input | WindowEnd::Turn | WindowEnd::Limit => false,
            WindowEnd::Buffer => after < MIN_AFTER,
            // These bytes can also be a size field and a part of a correlation id.
            WindowEnd::Packet if self.window.bytes.len() < 2 * SIZE_FIELD && !self.is_habitual(best) => true,
            WindowEnd::Packet if best.body == Body::Complete && (is_predicted || after == 0) => false,
            WindowEnd::Packet if after > 0 => {
                best.sequel.evidence < LIKELY && (!is_predicted || after < USUAL_START_LEN)
            }
            // A sender that writes piece by piece may not have counted its last piece.
            WindowEnd::Packet => {
                !is_predicted || best.framing == Framing::Correct && !self.window.breaks.is_empty()
            }
        }
    }

    fn support(&self, best: &Candidate<'_>) -> Support {
        let Candidate { header, len, framing, body, sequel, .. } = *best;
        let after = self.window.bytes.len() - len;
        let is_complete = body == Body::Complete;
        // Any message has bytes that look like the start of another, so there must be evidence on both sides of the boundary.
        let has_own_evidence = is_complete
            || header.evidence >= NOTABLE
            || self.outlook.habits.evidence(header.sender(), framing) >= NOTABLE;
        let needed = if header.evidence >= SAME_CLIENT
            || is_complete && (header.evidence >= NOTABLE || sequel.is_related)
        {
            LIKELY
        } else {
            CONVINCING
        };
        let is_followed = after > 0 && has_own_evidence && sequel.evidence >= needed;
        let is_same_client = self.outlook.context.client_id.is_some() && header.evidence >= SAME_CLIENT / 2;
        match header.role {
            Role::Answer => Support::Role,
            Role::Request if is_same_client || is_followed && sequel.is_related => Support::Role,
            Role::Request
                if is_complete && header.evidence >= SAME_CLIENT && matches!(framing, Framing::Off(..0)) =>
            {
                Support::Extent
            }
            Role::Unknown
                if is_complete
                    && after == 0
                    && len >= USUAL_START_LEN
                    && matches!(framing, Framing::Off(-4..0)) =>
            {
                Support::Extent
            }
            Role::Request if best.is_valid() && after > SLIP => Support::Extent,
            _ if is_followed || self.is_habitual(best) && (self.window.offset > 0 || is_complete) => {
                Support::Extent
            }
            _ => Support::None,
        }
    }

    fn split(&self, best: &Candidate<'c>, all: &[Candidate<'c>]) -> Split {
        let Candidate { header, len, framing, body, sequel, score } = *best;
        let is_followed = len < self.window.bytes.len() && sequel.evidence >= LIKELY;
        let support = self.support(best);
        let mut close = all.iter().take_while(|other| other.score + MARGIN > score);
        let rival = close.find_map(|other| {
            if other.len != len {
                Some(Rival::Boundary)
            } else if other.header.sender() != header.sender() && support == Support::Role {
                Some(Rival::Direction)
            } else if other.framing != framing && support == Support::Role {
                Some(Rival::Boundary)
            } else {
                None
            }
        });
        let has_stray_bytes = body == Body::Complete
            && framing == Framing::Correct
            && (1..SIZE_FIELD).contains(&(self.window.bytes.len() - len));
        let rival = if has_stray_bytes { Some(Rival::Boundary) } else { rival };
        let placement = Placement {
            is_delimited: is_followed || self.is_habitual(best),
            rival: if body == Body::Truncated { Some(Rival::Truncation) } else { rival },
            ..Placement::ALONE
        };
        Split { len, role: header.role, framing, body, support, placement }
    }

    /// The ends that a message with this header can have, with their scores.
    fn candidates(&mut self, header: Header<'c>) -> Vec<Candidate<'c>> {
        let available = self.window.bytes.len();
        let stated = Framing::Correct.predict(header.from);
        let habitual = self.outlook.habits.of(header.sender()).predict(header.from);
        let unbounded = header.api.and_then(|_| self.fit(&header, available));
        let natural = unbounded.and_then(|fit| natural_len(&header, fit));
        self.weigh_unfinished(&header, habitual, unbounded, natural);

        let mut found = Vec::new();
        // If a sender repeats its mistake, its size field leads to an arbitrary place, which can take long to weigh.
        self.propose(&header, habitual.or(natural), &mut found);
        if found.iter().any(|candidate| self.confirms_habit(candidate)) {
            return found;
        }
        self.propose(&header, [stated, natural].into_iter().flatten(), &mut found);
        // A valid frame can only be off by a slip: a last field that was counted but not written, or stray bytes after it.
        if let Some(valid) = natural.filter(|len| Some(*len) == stated) {
            if let Some(len) = self.next_line_within(&header, valid) {
                return vec![self.candidate(header, len)];
            }
            if found.iter().all(|candidate| candidate.sequel.evidence < LIKELY) {
                self.propose(&header, valid.saturating_sub(SLIP)..(valid + SLIP).min(available), &mut found);
                let is_before_header = |other: &Candidate<'_>| {
                    other.len.abs_diff(valid) <= SLIP
                        && other.len < available
                        && other.sequel.evidence >= CONVINCING
                };
                if found.iter().any(is_before_header) {
                    found.retain(is_before_header);
                } else {
                    found.retain(|other| other.len == valid);
                }
            }
            return found;
        }
        // A size field that fits is the usual case. It needs no scan, and neither does a habit.
        let is_expected = |candidate: &Candidate<'_>| {
            candidate.sequel.evidence >= CONVINCING
                && (Some(candidate.len) == habitual || candidate.body == Body::Complete)
        };
        if !found.iter().any(is_expected) {
            self.is_as_usual |= self.has_usual_framing(&header, unbounded, &found);
            if self.is_as_usual {
                // As with a correct size field, only a new packet can interrupt the message.
                self.scan(&header, self.breaks_after(header.earliest_end()), &mut found);
            } else {
                self.propose_unusual(&header, natural.or(stated.filter(|len| *len <= available)), &mut found);
            }
        }
        let next =
            found.iter().filter(|other| other.sequel.evidence >= CONVINCING).map(|other| other.len).min();
        for candidate in &mut found {
            // The size field of the next message can pass for the length of a last field.
            let is_excused = candidate.body == Body::Complete && next != stated;
            if !is_excused && next.is_some_and(|next| next < candidate.len) {
                candidate.score -= SWALLOWED;
            }
        }
        found
    }

    /// Whether a message in a capture is framed like its sender's previous one, as far as its packets have arrived. Looking
    /// for the next header at each of its bytes would take many times as long as all else.
    fn has_usual_framing(&self, header: &Header<'c>, fit: Option<Fit>, found: &[Candidate<'c>]) -> bool {
        if self.window.end != WindowEnd::Packet {
            return false;
        }
        let available = self.window.bytes.len();
        let habit = self.outlook.habits.of(header.sender());
        let is_short = fit.is_some_and(|fit| matches!(fit.end, End::Short(_)));
        match (habit.predict(header.from), fit.and_then(|fit| natural_len(header, fit))) {
            (_, Some(natural)) => found.iter().any(|candidate| {
                candidate.len == natural
                    && self.is_habitual(candidate)
                    && candidate.sequel.evidence >= NOTABLE
            }),
            // This sender's size fields were right so far, so there is another reason for the doubt.
            (Some(len), None) if habit == Framing::Correct => len > available && is_short,
            (Some(len), None) => (available..MAX_LIKELY_SIZE).contains(&len),
            (None, None) => Framing::of(header.from) == habit && is_short,
        }
    }

    /// Finds a line or packet within a frame that certainly begins another message. A truncated frame can take that for
    /// the rest of a value.
    fn next_line_within(&mut self, header: &Header<'c>, len: usize) -> Option<usize> {
        let inner = self.breaks_after(header.earliest_end()).take_while(|end| *end < len);
        inner.take(MAX_PROPOSED).find(|end| self.sequel(header, *end).evidence >= CONVINCING + BREAK)
    }

    /// The offsets in the window at which a line or a packet ends, from `first` on.
    fn breaks_after(&self, first: usize) -> impl Iterator<Item = usize> + use<'c> {
        let Window { breaks, offset, .. } = self.window;
        breaks[breaks.partition_point(|end| *end < offset + first)..].iter().map(move |end| end - offset)
    }

    /// Scores the possibility that the rest of the message is still to come.
    fn weigh_unfinished(
        &mut self,
        header: &Header<'c>,
        predicted: Option<usize>,
        fit: Option<Fit>,
        natural: Option<usize>,
    ) {
        let available = self.window.bytes.len();
        let Some(fit) = fit.filter(|_| self.window.end != WindowEnd::Input) else {
            if self.window.end != WindowEnd::Input
                && header.api.is_some()
                && predicted.is_some_and(|len| (available + 1..MAX_LIKELY_SIZE).contains(&len))
            {
                self.unfinished = self.unfinished.max(Some(header.evidence + UNFINISHED + LIKELY));
            }
            return;
        };
        let is_short = matches!(fit.end, End::Short(_));
        let of_size = match predicted {
            Some(len) if len > available && (len < MAX_LIKELY_SIZE || is_short) => UNFINISHED,
            _ if is_short && self.window.end != WindowEnd::Turn => 0,
            _ => return,
        };
        let tail = if natural.is_some_and(|len| len <= available) { TAIL } else { 0 };
        self.unfinished = self.unfinished.max(Some(header.evidence + of_size + values(fit) + LIKELY - tail));
    }

    /// Proposes the ends of a message whose size field says little. The search for the next header reaches beyond the
    /// `expected` end.
    fn propose_unusual(
        &mut self,
        header: &Header<'c>,
        expected: Option<usize>,
        found: &mut Vec<Candidate<'c>>,
    ) {
        let Window { bytes, end, offset, breaks } = self.window;
        let familiar = [Framing::Off(4), Framing::LittleEndian].map(|framing| framing.predict(header.from));
        self.propose(header, familiar.into_iter().flatten(), found);
        if !matches!(end, WindowEnd::Buffer | WindowEnd::Limit) {
            self.propose(header, [bytes.len()], found);
        }
        let line = self.breaks_after(header.min_len()).next().filter(|_| header.api.is_none());
        self.propose(header, line, found);
        let mut first = header.earliest_end();
        // The earlier packets of a long message have been scanned, unless its sender's habit made that seem needless.
        if end == WindowEnd::Packet
            && self.outlook.habits.of(header.sender()) == Framing::Correct
            && let Some(last) = breaks.last()
        {
            first = first.max((last - offset).saturating_sub(MIN_AFTER));
        }
        self.scan(header, first..expected.unwrap_or(0).max(first) + LOOKAHEAD, found);
    }

    /// Proposes those `offsets` at which another header begins, up to the first that is convincing.
    fn scan(
        &mut self,
        header: &Header<'c>,
        offsets: impl Iterator<Item = usize>,
        found: &mut Vec<Candidate<'c>>,
    ) {
        let bytes = self.window.bytes;
        let after = self.outlook.after(header, Framing::Correct);
        for len in offsets.take_while(|len| *len < bytes.len()) {
            self.steps += STEPS_PER_OFFSET;
            if self.steps > self.allowance {
                return;
            }
            // Zeros look like the response with the id 0 at every offset.
            if bytes[len..].starts_with(&[0; 32])
                || after.evidence(&bytes[len..]) < NOTABLE && !self.is_break(len)
            {
                continue;
            }
            let evidence = self.sequel(header, len).evidence;
            if evidence >= CONVINCING {
                return self.propose(header, [len], found);
            }
            if evidence >= LIKELY - BREAK && found.len() < MAX_PROPOSED {
                self.propose(header, [len], found);
            }
        }
    }

    fn propose(
        &mut self,
        header: &Header<'c>,
        lens: impl IntoIterator<Item = usize>,
        found: &mut Vec<Candidate<'c>>,
    ) {
        for len in lens {
            let is_possible = (header.earliest_end()..=self.window.bytes.len()).contains(&len);
            if is_possible && found.iter().all(|known| known.len != len) {
                found.push(self.candidate(*header, len));
            }
        }
    }

    fn candidate(&mut self, header: Header<'c>, len: usize) -> Candidate<'c> {
        let framing = Framing::of(header.up_to(len));
        let mut of_size = self.outlook.habits.evidence(header.sender(), framing);
        let fit = self.fit(&header, len);
        // The size field of the next frame passes for the length of opaque bytes, so these overrule no size by much.
        let is_far_off = matches!(framing, Framing::Off(by) if by.unsigned_abs() as usize > SLIP);
        let fit = fit.filter(|fit| !(is_far_off && header.api.is_none() && fit.is_opaque()));
        let is_complete = fit.is_some_and(|fit| natural_len(&header, fit) == Some(len));
        let (body, of_end) = match fit.map(|fit| fit.end) {
            _ if is_complete && header.api.is_none() => (Body::Complete, COMPLETE_IF_GUESSED),
            _ if is_complete => (Body::Complete, COMPLETE),
            _ if of_size < EXPECTED && self.may_be_truncated(&header, len, framing) => {
                if len == self.window.bytes.len() || self.is_break(len) || of_size > 0 {
                    of_size = of_size.max(TRUNCATED);
                }
                (Body::Truncated, 0)
            }

            Some(End::Extra(bytes)) if bytes > SLIP as u64 => (Body::Other, -TAIL),
            _ => (Body::Other, 0),
        };
        let sequel = self.sequel(&header, len);
        // Bytes that begin no message are a tail too, unless a size field cuts them off.
        let is_dangling =
            is_complete && of_size <= 0 && sequel.evidence < NOTABLE && self.window.bytes.len() - len > SLIP;
        let of_end = if is_dangling { of_end - TAIL } else { of_end };
        let score = header.evidence + of_size + fit.map_or(0, values) + of_end + sequel.evidence;
        Candidate { header, len, framing, body, sequel, score }
    }

    fn may_be_truncated(&self, header: &Header<'c>, len: usize, framing: Framing) -> bool {
        if !matches!(framing, Framing::Off(1..)) {
            return false;
        }
        let fit = header.api.and_then(|_| header.fit(self.outlook.context.catalogue, header.up_to(len)));
        fit.is_none_or(|fit| fit.grade == Grade::Cut || fit.end == End::Exact)
    }

    /// Decodes the first `len` bytes of a message, whatever its size field says.
    fn fit(&mut self, header: &Header<'c>, len: usize) -> Option<Fit> {
        let fit =
            header.fit(self.outlook.context.catalogue, Frame::unsized_bytes(header.up_to(len).content()));
        self.steps += if header.api.is_some() { STEPS_PER_LAYOUT } else { STEPS_PER_GUESS + len as u64 };
        self.steps += fit.map_or(0, |fit| fit.stop as u64);
        fit
    }

    fn is_break(&self, len: usize) -> bool {
        self.window.breaks.binary_search(&(self.window.offset + len)).is_ok()
    }

    /// The evidence for a boundary at the end of the window.
    fn evidence_of_end(&self) -> i32 {
        match self.window.end {
            WindowEnd::Input | WindowEnd::Turn => CERTAIN,
            WindowEnd::Packet => LIKELY,
            WindowEnd::Buffer | WindowEnd::Limit => 0,
        }
    }

    /// Judges the bytes after a message of this length.
    fn sequel(&mut self, header: &Header<'c>, len: usize) -> Sequel {
        let rest = &self.window.bytes[len..];
        if rest.is_empty() {
            return Sequel { evidence: self.evidence_of_end(), is_related: false };
        }
        let after = self.outlook.after(header, Framing::of(header.up_to(len)));
        let mut best = Sequel::default();
        for next in after.headers(rest) {
            // A guess takes long, and cannot add to certainty.
            if next.role == Role::Unknown && best.evidence >= CERTAIN {
                continue;
            }
            let evidence = self.evidence_of_next(after, &next);
            let has_next_id = next.sender() == header.sender() && next.id == header.id.wrapping_add(1);
            let is_related = match next.role {
                Role::Answer => evidence >= CONVINCING && next.id == header.id,
                Role::Request => evidence >= CONVINCING && has_next_id,
                Role::InTurn | Role::Unknown => has_next_id,
            };
            best = best.max(Sequel { evidence, is_related });
        }
        if self.is_break(len) {
            best.evidence += BREAK;
        }
        best
    }

    /// The evidence that a message begins with this header. It is confirmed if two of three things agree on its end: its size
    /// field, its layout, and yet another header.
    fn evidence_of_next(&mut self, outlook: Outlook<'c>, header: &Header<'c>) -> i32 {
        let bytes = header.from.bytes;
        let fit = header.api.and_then(|_| self.fit(header, bytes.len().min(SAMPLED)));
        let natural = fit.and_then(|fit| natural_len(header, fit));
        let habit = outlook.habits.of(header.sender());
        let mut own = header.evidence + fit.map_or(0, values).clamp(-8, 8);
        let is_stranger = !outlook.knows(header);
        if is_stranger {
            own = own.min(MAX_OF_STRANGER);
        }
        let is_uncounted =
            habit == Framing::Unset || habit == Framing::Missing && header.role == Role::Unknown;
        if is_uncounted && Framing::of(header.from) == habit && header.evidence > NOTABLE {
            own += UNSET_AGAIN;
        }
        let is_usual = |framing: Framing| {
            framing.predict(header.from).is_some_and(|len| (header.min_len()..MAX_LIKELY_SIZE).contains(&len))
        };
        let is_expected = is_usual(Framing::Correct) || is_usual(habit) || Framing::of(header.from) == habit;
        let mut best = own.min(CERTAIN) - if is_expected { 4 } else { 16 };
        let predicted = [Framing::Correct, habit, Framing::Off(4), Framing::LittleEndian]
            .map(|framing| framing.predict(header.from));
        for len in BTreeSet::from_iter(predicted.into_iter().chain([natural]).flatten()) {
            if !(header.min_len()..=bytes.len()).contains(&len) {
                continue;
            }
            let framing = Framing::of(header.up_to(len));
            let of_size = outlook.habits.evidence(header.sender(), framing);
            let is_counted = !matches!(framing, Framing::Unset | Framing::Missing);
            let mut of_layout = if natural == Some(len) && is_counted { of_size.max(0) } else { 0 };
            let rest = &bytes[len..];
            let of_rest = if rest.is_empty() && is_stranger {
                // The length of a last field leads to the end too.
                self.evidence_of_end().min(LIKELY - BREAK)
            } else if rest.is_empty() {
                self.evidence_of_end()
            } else if sizes_agree(rest, CONVINCING_SIZES) {
                LIKELY
            } else {
                outlook.after(header, framing).evidence(rest)
            };
            let may_guess = header.api.is_none() && outlook.context.guesses && own + of_rest >= NOTABLE;
            if may_guess && len <= SAMPLED && self.fit(header, len).is_some() {
                of_layout = NEXT_IF_GUESSED;
            }
            if of_layout + of_rest < NOTABLE {
                continue;
            }
            let surprise = (EXPECTED - of_size) * 3 / 4;
            best = best.max((own + of_layout + of_rest.min(LIKELY)).min(CERTAIN) - surprise);
        }
        best
    }
}

/// The length of a message according to its layout, if that can be decoded to its end.
fn natural_len(header: &Header<'_>, fit: Fit) -> Option<usize> {
    if !matches!(fit.end, End::Exact | End::Extra(_)) {
        return None;
    }
    let len = header.from.header_at() + fit.stop;
    let padding = header.api.and_then(|(key, version)| Rules::get().padding(header.sender(), key, version));
    let padded = len + padding.map_or(0, |rule| rule.zero_bytes);
    let is_padded =
        header.from.bytes.get(len..padded).is_some_and(|padding| padding.iter().all(|byte| *byte == 0));
    Some(if is_padded && Framing::Correct.predict(header.from) == Some(padded) { padded } else { len })
}

/// The evidence from the values of a message. It is limited, or a longer message would always beat a shorter one.
fn values(fit: Fit) -> i32 {
    (fit.structure / BIT / 4).clamp(-8, 16)
}
