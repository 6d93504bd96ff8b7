//! One ranking of all readings of bytes.
//!
//! A [`Reading`] says what the bytes are (a request, a response, a body, a payload, record batches) together with their
//! extent (with or without a size field, whole, cut, too long). Its score is the [evidence](super::evidence) from its
//! values, its size field and its end, less the cost of its flaw. So a flaw lowers a reading, but does not remove it.
//!
//! The best reading is only shown if it is also credible: some layout matches the first bytes of any data, so the
//! more liberties a reading takes, the more evidence it needs.
//!
//! - Small numbers, known error codes and readable names support an interpretation. A valid checksum outweighs
//!   any layout that merely fits. A name counts even if it is truncated. An undocumented error code or a broken
//!   rule about values counts against a body without a header.
//! - A valid reading beats a damaged one with a lower score, however little evidence it has. A size field that
//!   counts the bytes after it keeps its diagnosis, unless names or a checksum confirm the valid reading.
//! - An interpretation with a flaw needs more evidence, whether the flaw is in a message, a payload or a batch. A
//!   truncated body is recognized only if it contains a valid checksum.
//! - A size that is negative or above 100 MiB is accepted as a size field only if a complete and unmistakable
//!   message follows it.
//! - Arrays and structures from the middle of a message are not identified, though batches in them are. They can
//!   match the body of another message, so a match that consists mostly of names, or of a few numbers, is marked
//!   as a `weak guess`.
//! - A payload may be preceded by its length, as an int32, a compact length or a varint.
//! - If a batch lacks some of the fields before its checksum, they are added, with offset 0.

mod entries;
mod messages;
mod notes;
mod parts;
mod produce;
mod reading;
mod rivals;
mod valid;

use std::cmp::Reverse;

pub(super) use notes::suggestion;
pub(crate) use parts::{bodies, is_payload};
pub use reading::{EntryStart, Flaw, Reading, SizeField, Subject};

use super::evidence::BIT;
use super::judge::filling_response;
use super::{Candidate, Grade, names_client, request};
use crate::protocol::codec::record_batch::has_valid_checksum;
use crate::protocol::decode::Frame;
use crate::protocol::decode::fragment::records_after_length;
use crate::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size};
use crate::protocol::decode::records::begins_with_batch;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::{Direction, Rules};
use messages::{Extent, Search};

/// Longer inputs are only read as frames.
pub(crate) const MAX_LEN: usize = 1 << 20;
/// Longer inputs are not compared with all bodies and payloads, unless they have a batch.
const MAX_WITHOUT_BATCH: usize = 256 << 10;
/// The number of frames after the first that count as evidence for its size field.
const FOLLOWING: usize = 4;
/// Responses with a flaw whose scores differ by no more are all possible.
const NEAR: i32 = 2 * BIT;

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
    /// Responses of this API key, in any version.
    ResponsesOf(i16),
}

impl Wanted {
    /// Whether no frame is a request.
    pub(crate) fn is_responses(self) -> bool {
        matches!(self, Wanted::Responses(_) | Wanted::ResponsesOf(_))
    }

    /// Whether the layout of a response without its request has to be guessed.
    pub(crate) fn needs_guesses(self) -> bool {
        matches!(self, Wanted::Any | Wanted::Responses(None) | Wanted::ResponsesOf(_))
    }

    /// Whether such a guess may be of this API.
    fn allows(self, api_key: i16) -> bool {
        match self {
            Wanted::ResponsesOf(wanted) => wanted == api_key,
            _ => true,
        }
    }
}

/// What is known apart from the bytes.
pub(crate) struct Clues<'c> {
    pub wanted: Wanted,
    /// Returns the API key and version of the request that waits for the correlation id of a frame.
    pub request_of: &'c dyn Fn(Frame<'_>) -> Option<(i16, i16)>,
    /// The API key and version of the request whose response is due.
    pub in_turn: Option<(i16, i16)>,
    /// The most that the ranking may do.
    pub effort: Effort,
}

impl Clues<'_> {
    const NONE: Clues<'static> =
        Clues { wanted: Wanted::Any, request_of: &|_| None, in_turn: None, effort: Effort::AllLayouts };
}

/// The stages of a ranking. Each takes much longer than the one before.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub(crate) enum Effort {
    /// A request, and the responses that end with the last byte.
    #[default]
    Brief,
    /// All layouts, also with a flaw.
    AllLayouts,
    /// The search for a mistake in the middle of a message.
    Repairs,
}

/// What the bytes that begin with a frame may be instead.
#[derive(Clone, Copy)]
pub(crate) enum Scope<'f> {
    /// Nothing else.
    Frame,
    /// These bytes may be one message without a size field.
    Message(&'f [u8]),
    /// They may also be a part of a message.
    Anything(&'f [u8]),
}

impl<'f> Scope<'f> {
    pub fn bytes(self) -> Option<&'f [u8]> {
        match self {
            Scope::Frame => None,
            Scope::Message(bytes) | Scope::Anything(bytes) => Some(bytes),
        }
    }
}

/// The bytes to rank, and the ways in which they may be taken.
#[derive(Clone, Copy)]
pub(crate) struct Choices<'f> {
    /// The first frame, as its size field or the user delimits it.
    pub frame: Frame<'f>,
    pub scope: Scope<'f>,
}

impl<'f> Choices<'f> {
    /// A frame whose extent is settled.
    pub fn only(frame: Frame<'f>) -> Choices<'f> {
        Choices { frame, scope: Scope::Frame }
    }

    /// A whole input, which may be anything.
    fn any(input: &'f [u8]) -> Choices<'f> {
        Choices { frame: Frame::split(input).0, scope: Scope::Anything(input) }
    }

    fn extents(&self, catalogue: &Catalogue, clues: &Clues<'_>) -> Vec<Extent<'f>> {
        let rest = self.scope.bytes().map_or(&[][..], |whole| &whole[self.frame.bytes.len()..]);
        let size = SizeField::of(self.frame, rest.is_empty());
        let following = if clues.effort == Effort::Brief { 0 } else { frames_evidence(catalogue, rest) };
        let mut extents = vec![Extent { frame: self.frame, size, following }];
        if let Some(inner) = self.frame.inner() {
            extents.push(Extent { frame: inner, size: SizeField::Twice, following });
        }
        // Some layout matches the start of any batch, but its checksum shows that it is no message.
        if let Some(whole) = self.scope.bytes()
            && !begins_with_batch(whole)
        {
            extents.push(Extent {
                frame: Frame::unsized_bytes(whole),
                size: SizeField::Missing,
                following: 0,
            });
        }
        // The API key and version of a request look like the size of a long frame that is cut.
        if !size.delimits() && extents.get(1).is_some_and(|bare| bare.names_request(catalogue)) {
            extents.remove(0);
        }
        extents
    }
}

/// The readings of bytes.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Ranking {
    /// All that were weighed, the highest score first.
    pub readings: Vec<Reading>,
    /// The last stage that was needed.
    pub(crate) effort: Effort,
}

/// Ranks the readings of a whole input of which nothing else is known.
pub fn of_input(catalogue: &Catalogue, input: &[u8]) -> Ranking {
    rank(catalogue, Choices::any(input), &Clues::NONE)
}

/// Batches or old messages from an input, as they would be in a log segment.
pub struct Segment {
    /// The entries.
    pub bytes: Vec<u8>,
    /// Says how they differ from the input, if they do.
    pub note: Option<String>,
    /// Whether the input can also be decoded as it is, as a records field.
    pub is_field: bool,
    /// Whether its first bytes are made up.
    pub has_guessed_start: bool,
}

/// Returns the entries of an input that is more likely these than anything else. The `catalogue` is only asked for if
/// it has the shape of one.
pub fn as_segment(input: &[u8], catalogue: fn() -> &'static Catalogue) -> Option<Segment> {
    let is_at_start = |start: &EntryStart| !matches!(start, EntryStart::Among(_));
    if input.len() > MAX_LEN {
        return None;
    }
    let starts = entries::starts(input);
    if !starts.iter().any(is_at_start) {
        return None;
    }
    // Many frames have that shape, and a ranking can compile all layouts. Only a credible reading can win it.
    if !entries::readings(catalogue(), input, &starts).iter().any(|reading| reading.is_credible) {
        return None;
    }
    let Subject::Entries(start) = of_input(catalogue(), input).best()?.subject else { return None };
    let (note, is_field) = match start {
        EntryStart::First => (None, true),
        EntryStart::AfterLength(_) => {
            let note =
                "not a frame, but record batches after their length; offsets count from the first batch";
            (Some(note.to_owned()), records_after_length(input).is_some())
        }
        // Only its checksum could speak for a message with a made-up start, against a valid frame.
        EntryStart::Before(_)
            if has_valid_checksum(&start.entries(input)) != Some(true)
                && begins_with_valid_frame(catalogue(), input) =>
        {
            return None;
        }
        EntryStart::Before(lacking) => {
            let what = format!("a batch or message without its first {lacking} bytes");
            (
                Some(format!("not a frame, but {what}; kdissect has added those bytes, assuming offset 0")),
                false,
            )
        }
        EntryStart::Among(_) => return None,
    };
    let has_guessed_start = matches!(start, EntryStart::Before(_));
    Some(Segment { bytes: start.entries(input).into_owned(), note, is_field, has_guessed_start })
}

fn begins_with_valid_frame(catalogue: &Catalogue, input: &[u8]) -> bool {
    let frame = Frame::split(input).0;
    let mut fits = request(catalogue, frame)
        .map(|found| found.fit)
        .into_iter()
        .chain(filling_response(catalogue, frame));
    frame.is_whole() && fits.any(|fit| fit.grade == Grade::Sound && fit.is_significant())
}

/// Ranks the readings of bytes. There are none if they begin like another protocol or a file format.
pub(crate) fn rank(catalogue: &Catalogue, choices: Choices<'_>, clues: &Clues<'_>) -> Ranking {
    let mut ranking = Ranking::default();
    // Without a size field, these bytes can also be the correlation id of a response that the user has named.
    let is_foreign = bad_size(choices.frame.bytes, MIN_RESPONSE_SIZE).flatten().is_some();
    if is_foreign
        && (choices.frame.sized || clues.wanted == Wanted::Any && (clues.request_of)(choices.frame).is_none())
    {
        return ranking;
    }
    let extents = choices.extents(catalogue, clues);
    let len = choices.scope.bytes().unwrap_or(choices.frame.bytes).len();
    let readings = |search| {
        let mut found = Vec::from_iter(extents.iter().flat_map(|one| one.readings(catalogue, clues, search)));
        // A number that counts all bytes after it is hardly a field that has this value by chance, so only a valid reading
        // may take it for one.
        let size = extents[0].size;
        found.retain(|reading| {
            reading.size == size
                || reading.flaw == Flaw::None
                || size != SizeField::Exact && reading.size != SizeField::Twice
        });
        found
    };
    if clues.effort == Effort::Brief {
        ranking.add(readings(Search::Filling));
        ranking.weigh_valid_readings(len, clues.wanted);
        return ranking;
    }
    let part = match choices.scope {
        Scope::Anything(input) if input.len() <= MAX_LEN => Some(input),
        _ => None,
    };
    let has_header = part.is_some() && extents.iter().any(|one| one.has_plain_header(catalogue, clues));
    let starts = part.filter(|_| !has_header).map(entries::starts).unwrap_or_default();
    if extents[0].size.delimits() {
        ranking.add(extents[0].readings(catalogue, clues, Search::Filling));
        if ranking.best().is_some_and(|best| is_convincing(best, &extents[0], &starts)) {
            return ranking;
        }
        ranking.readings.clear();
    }
    ranking.effort = Effort::AllLayouts;
    ranking.add(readings(Search::All));
    if let Some(input) = part {
        if !has_header {
            ranking.add_parts(catalogue, input, &extents, &starts, clues);
        } else if extents[0].size != SizeField::Exact && input.len() <= MAX_WITHOUT_BATCH {
            // The first fields of a body can look like a header.
            let mut parts = parts::readings(catalogue, input, None, clues.in_turn);
            parts.retain(Reading::is_valid_without_size);
            ranking.add(parts);
        }
        // What the user has specified is not overruled.
        for reading in &mut ranking.readings {
            reading.is_credible &= clues.wanted == Wanted::Any || reading.direction().is_some();
        }
    }
    if clues.effort == Effort::Repairs {
        ranking.add_repaired(catalogue, &extents, clues.wanted);
    }
    // The first fields of some response match any header. That is no reason to overrule both the header and its size field.
    if extents[0].size.is_present() && extents[0].has_request_header(catalogue) {
        ranking.readings.retain(|reading| !reading.is_far_fetched_response());
    }
    // A known key and version with a readable client id are too much of a coincidence in a response that is malformed too.
    if clues.wanted == Wanted::Any && extents[0].size.delimits() && extents[0].has_distinct_header(catalogue)
    {
        ranking.readings.retain(|reading| !reading.is_malformed_response());
    }
    ranking.weigh_valid_readings(len, clues.wanted);
    if clues.wanted == Wanted::Any {
        ranking.weigh_faulty_produce(
            catalogue,
            choices.scope.bytes().unwrap_or(choices.frame.bytes),
            &extents[0],
        );
    }
    ranking
}

/// Whether a frame is a message so clearly that no other reading has to be weighed. `starts` are those of the entries
/// that it seems to have.
fn is_convincing(best: &Reading, extent: &Extent<'_>, starts: &[EntryStart]) -> bool {
    let Reading { fit, .. } = best;
    let is_doubtful = match best.subject {
        Subject::Message { direction: Direction::Response, api_key, .. } => extent.has_doubtful_id(api_key),
        _ => false,
    };
    let is_delimited = !matches!(best.size, SizeField::Smaller(_)) || fit.has_strings && fit.is_significant();
    best.flaw == Flaw::None
        && !fit.is_weak(extent.frame.content().len())
        && (starts.is_empty() || fit.is_verified)
        && is_delimited
        && !is_doubtful
}

/// The evidence that the bytes after a frame are further frames.
fn frames_evidence(catalogue: &Catalogue, mut rest: &[u8]) -> i32 {
    let mut evidence = 0_i32;
    for _ in 0..FOLLOWING {
        if rest.is_empty() {
            break;
        }
        let (frame, after) = Frame::split(rest);
        let ranking = rank(catalogue, Choices::only(frame), &Clues::NONE);
        let Some(best) = ranking.best() else { break };
        evidence = evidence.saturating_add(best.score.max(0));
        rest = after;
    }
    evidence
}

impl Ranking {
    /// The reading to show: the best credible one that has a tree.
    pub fn best(&self) -> Option<&Reading> {
        self.readings
            .iter()
            .find(|reading| reading.is_credible && !matches!(reading.subject, Subject::Headless(_)))
    }

    /// The responses that are about as plausible as the best reading, if that is one. The most plausible is first.
    pub(crate) fn responses(&self) -> Vec<Candidate> {
        let mut found: Vec<Candidate> = Vec::new();
        let Some(best) = self.best() else { return found };
        for reading in
            self.readings.iter().filter(|reading| reading.size == best.size && reading.score <= best.score)
        {
            let Subject::Message { direction: direction @ Direction::Response, api_key, ref versions } =
                reading.subject
            else {
                continue;
            };
            let is_possible = if best.flaw.keeps_layout() {
                reading.flaw == best.flaw
            } else {
                !reading.flaw.keeps_layout() && reading.score + NEAR >= best.score
            };
            if !is_possible {
                continue;
            }
            for version in versions.clone().rev() {
                if !found.iter().any(|other| (other.api_key, other.version) == (api_key, version)) {
                    found.push(Candidate { direction, api_key, version, is_known: true, fit: reading.fit });
                }
            }
        }
        found
    }

    fn add(&mut self, readings: Vec<Reading>) {
        self.readings.extend(readings);
        // If all else is equal, a frequent API and a newer version are more likely.
        self.readings.sort_by_cached_key(|reading| {
            let (api_key, version) = match &reading.subject {
                Subject::Message { api_key, versions, .. } => (*api_key, *versions.end()),
                Subject::Part(super::Part::Body(_, api_key, version))
                | Subject::Headless(super::Part::Body(_, api_key, version)) => (*api_key, *version),
                _ => (-1, 0),
            };
            Reverse((reading.score, Rules::get().frequency(api_key), version))
        });
    }

    fn add_parts(
        &mut self,
        catalogue: &Catalogue,
        input: &[u8],
        extents: &[Extent<'_>],
        starts: &[EntryStart],
        clues: &Clues<'_>,
    ) {
        let mut found = entries::readings(catalogue, input, starts);
        if input.len() <= MAX_WITHOUT_BATCH || !found.is_empty() {
            let after_size = (extents[0].size == SizeField::Exact).then(|| extents[0].frame.content());
            found.extend(parts::readings(catalogue, input, after_size, clues.in_turn));
        }
        let mut verified = found.iter().filter(|part| part.fit.is_verified);
        if let (Some(only), None) = (verified.next(), verified.next())
            && let Subject::Entries(EntryStart::Among(at)) = only.subject
        {
            self.credit_entries(catalogue, extents, at, only.score);
        }
        self.add(found);
    }

    /// A message that is damaged before its batches has these too, and is more than they are.
    fn credit_entries(&mut self, catalogue: &Catalogue, extents: &[Extent<'_>], at: usize, evidence: i32) {
        for reading in
            self.readings.iter_mut().filter(|reading| reading.is_credible && !reading.fit.is_verified)
        {
            let extent = extents.iter().find(|extent| extent.size == reading.size);
            if extent.is_some_and(|extent| extent.is_identified_before(catalogue, reading, at)) {
                // What is misread between the damage and the batches is no evidence against it.
                reading.score = reading.score.max(BIT).saturating_add(evidence);
            }
        }
    }

    /// Adds the messages that the bytes would be after one correction, unless they are explained without that.
    fn add_repaired(&mut self, catalogue: &Catalogue, extents: &[Extent<'_>], wanted: Wanted) {
        let extents = if extents[0].size == SizeField::Exact { &extents[..1] } else { extents };
        if !wanted.is_responses() && self.best().is_some_and(Reading::is_among_other_bytes) {
            self.effort = Effort::Repairs;
            self.add(extents.iter().filter_map(|extent| extent.repaired_request(catalogue)).collect());
        }
        if wanted.needs_guesses()
            && let Some(extent) = self.extent_to_repair(extents)
        {
            self.effort = Effort::Repairs;
            self.add(extent.repaired(catalogue, wanted));
        }
    }

    /// The extent of the best response, if a mistake in its middle may explain the bytes better than any reading.
    fn extent_to_repair<'e, 'f>(&self, extents: &'e [Extent<'f>]) -> Option<&'e Extent<'f>> {
        let is_response = |reading: &&Reading| {
            matches!(reading.subject, Subject::Message { direction: Direction::Response, .. })
        };
        let has_extent = |reading: &&Reading| extents.iter().any(|extent| extent.size == reading.size);
        let response = self.readings.iter().filter(has_extent).find(is_response)?;
        let extent = extents.iter().find(|extent| extent.size == response.size)?;
        let is_settled = self.best().is_some_and(|best| {
            let doubts_size = extent.size == SizeField::Exact
                && best.size == SizeField::Missing
                && best.direction().is_some();
            let is_good =
                best.flaw.keeps_layout() && !best.fit.is_weak(extent.frame.content().len()) && !doubts_size;
            // A sound request stays a request. Only the header of Produce says too little for that.
            let is_request = best.flaw == Flaw::None
                && best.size.delimits()
                && matches!(
                    best.subject,
                    Subject::Message { direction: Direction::Request, api_key: 1.., .. }
                );
            is_good
                || is_request
                || best.subject == Subject::Answer
                || names_client(extent.frame) && !is_response(&best)
        });
        let is_whole =
            extent.size.delimits() || extent.size == SizeField::Missing && response.fit.is_significant();
        (is_whole && !is_settled).then_some(extent)
    }
}
