//! One ranking of all readings of an input: as a frame, a body, records, or a payload.
//!
//! All of them are weighed by their [evidence](super::evidence). A reading that verifies a checksum beats any that
//! merely fits.

use std::cmp::Reverse;

use super::evidence::{BIT, Fit, Grade, body_fit, fit, tree_fit};
use super::judge::{Candidate, is_whole, rarity};
use super::names::names;
use super::part::Part;
use crate::protocol::codec::frame::response_header;
use crate::protocol::codec::primitive::parsed;
use crate::protocol::decode::fragment::{find_entry, length_prefix, records_after_length};
use crate::protocol::decode::payload::token_sender;
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::compiled::Op;
use crate::protocol::layout::{Catalogue, Kind, builtin};
use crate::protocol::schema::{Api, Direction, Form, Payload, payload_names};
use crate::protocol::tree::{Limits, Tree};

/// Longer inputs are only read as frames.
pub(crate) const MAX_LEN: usize = 1 << 20;
/// Longer inputs are not compared with all bodies and payloads, unless they have a batch.
const MAX_WITHOUT_BATCH: usize = 256 << 10;
/// Metadata and ApiVersions, with which clients begin. Their correlation id is often 0.
const FIRST_APIS: [i16; 2] = [3, 18];
/// Inputs up to this length match too many parts to be shown as one.
const TINY: usize = 12;
/// The evidence from a length that counts exactly the bytes after it, for each of its bytes.
const LENGTH: i32 = 6 * BIT;
/// The evidence from a last field that ends with the last byte.
const END: i32 = 8 * BIT;
/// The evidence against a payload, as against an API that is not frequent.
const PAYLOAD: i32 = 7 * BIT;
/// Readings whose evidence differs by less are all possible.
const MARGIN: i32 = 6 * BIT;
/// The maximum number of weak guesses that are worth a hint.
const MAX_WEAK: usize = 6;
/// A reading with less evidence is not worth a hint.
const MIN_EVIDENCE: i32 = 24 * BIT;

/// Names with at most this many other bytes around them match many layouts.
const FEW_BETWEEN_NAMES: usize = 8;
/// So do numbers alone, up to this length in bytes.
const FEW_NUMBERS: usize = 32;

/// A part of a message that bytes match.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Guess {
    /// The part.
    pub part: Part,
    /// The evidence for it.
    pub fit: Fit,
    /// For records among other bytes, the offset of the first entry.
    pub embedded_at: Option<usize>,
    /// Whether it comes after its length.
    has_length: bool,
}

/// The readings of an input other than as frames.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Ranking {
    /// The most plausible parts, the best first.
    pub guesses: Vec<Guess>,
    /// Whether the first of them is more plausible than a frame.
    pub is_part: bool,
    /// Whether many other structures look like the first, such as those from the middle of a message.
    pub is_weak: bool,
    /// The bodies that the bytes after a size field match: messages without their header.
    pub after_size: Vec<Guess>,
}

/// Whether a frame matches a message so well that no other reading has to be tried.
pub(crate) fn is_convincing(frame: Frame<'_>, fit: Fit) -> bool {
    frame.sized
        && is_whole(frame)
        && fit.grade == Grade::Sound
        && !fit.is_weak(frame.content().len())
        && (fit.is_verified
            || find_entry(frame.bytes).is_none() && records_after_length(frame.bytes).is_none())
}

/// Returns the bodies of the same API that a convincing response matches if its correlation id is a throttle time.
pub(crate) fn without_header(catalogue: &Catalogue, frame: Frame<'_>, best: &Candidate) -> Ranking {
    let api =
        catalogue.api(best.api_key).filter(|api| has_id_zero(frame, best) && !FIRST_APIS.contains(&api.key));
    let mut after_size = best_of(bodies(catalogue, api, frame.content()));
    after_size.retain(|guess| guess.fit.is_significant());
    Ranking { after_size, ..Ranking::default() }
}

/// Whether a frame is read as a response with the correlation id 0. Few have it, but most bodies begin with a throttle
/// time of 0.
fn has_id_zero(frame: Frame<'_>, best: &Candidate) -> bool {
    best.direction == Direction::Response && parsed(response_header(frame.content())) == Some(0)
}

/// Compares the parts that an input can be with its first frame, which matches `best` better than any other message.
pub(crate) fn rank(
    catalogue: &Catalogue,
    input: &[u8],
    frame: Frame<'_>,
    best: Option<&Candidate>,
) -> Ranking {
    let mut guesses = guesses(catalogue, input);
    let as_frame = best.map_or(0, |best| frame_evidence(frame, best));
    let is_valid = best.is_some_and(|best| best.fit.grade == Grade::Sound);
    let is_verified = best.is_some_and(|best| best.fit.is_verified);
    let has_size = frame.sized && is_whole(frame);
    let mut after_size = Vec::new();
    if has_size && frame.bytes.len() == input.len() {
        after_size = best_of(bodies(catalogue, catalogue.apis(), frame.content()));
        let with_length = guesses.first().filter(|first| first.has_length).map(|first| first.fit);
        let with_header = best.map(|best| best.fit).filter(|fit| fit.grade >= Grade::Flawed);
        let rivals = [with_length, with_header.map(|fit| Fit { evidence: as_frame + MARGIN, ..fit })];
        let beats = |body: Fit, rival: &Fit| {
            (body.is_verified, body.evidence + 4 * LENGTH + END) > (rival.is_verified, rival.evidence)
        };
        let is_best =
            |body: Fit| body.is_significant() && rivals.iter().flatten().all(|rival| beats(body, rival));
        let has_checksum = guesses.first().is_some_and(|first| first.fit.is_verified);
        if !after_size
            .first()
            .is_some_and(|body| is_best(body.fit) && (body.fit.is_verified || !has_checksum))
        {
            after_size.clear();
        }
    }
    if let Some(body) = after_size.first() {
        // A body is not decoded after a size field, but its records can be shown.
        let has_more = body.fit.is_verified && !is_verified;
        let guesses =
            Vec::from_iter(has_more.then(|| records(catalogue, input, find_entry(input))).flatten());
        return Ranking { is_part: !guesses.is_empty(), guesses, is_weak: false, after_size };
    }
    let is_part = guesses.first().is_some_and(|first| match first.embedded_at {
        // A message that is damaged before its records is more than these.
        Some(at) => {
            !is_verified && !best.is_some_and(|best| has_significant_head(catalogue, frame, best, at))
        }
        // A number that counts all bytes after it is a size, not a field that has this value by chance.
        None if has_size && frame.bytes.len() == input.len() && !first.has_length => false,
        None if first.fit.is_verified && !is_verified => true,
        // Only a checksum outweighs a well-formed frame.
        None if has_size && is_valid => false,
        None => {
            input.len() > TINY && first.fit.is_significant() && first.fit.evidence + END > as_frame + MARGIN
        }
    });
    if !is_part {
        guesses.retain(|guess| match guess.embedded_at {
            Some(_) => !is_verified,
            None if guess.fit.is_verified && !is_verified => true,
            None => {
                guess.fit.evidence + END + MARGIN > as_frame
                    || !is_valid && !has_size && guess.fit.is_significant()
            }
        });
    }
    let is_weak = guesses.first().is_some_and(|first| is_commonplace(first, input));
    Ranking { guesses, is_part, is_weak, after_size }
}

/// Whether little but its lengths tells a guess from other structures.
fn is_commonplace(Guess { part, fit, .. }: &Guess, input: &[u8]) -> bool {
    let others = input.iter().filter(|byte| !matches!(byte, b' '..=b'~')).count();
    match part {
        _ if fit.is_verified => false,
        Part::Payload(Payload { form: Form::Record | Form::SaslToken, .. }, _) => false,
        _ if fit.has_strings => others <= FEW_BETWEEN_NAMES,
        _ => input.len() <= FEW_NUMBERS && others > input.len() / 2,
    }
}

/// The evidence for a frame, including that from its size and its end.
fn frame_evidence(frame: Frame<'_>, best: &Candidate) -> i32 {
    let size = if frame.sized && is_whole(frame) { 4 * LENGTH } else { 0 };
    let end = if best.fit.grade >= Grade::Flawed { END } else { 0 };
    let is_throttle_time = !frame.sized && has_id_zero(frame, best);
    best.fit.evidence.saturating_add(size + end) - if is_throttle_time { 2 * MARGIN } else { 0 }
}

/// Whether the bytes before an offset are enough to identify a frame.
fn has_significant_head(catalogue: &Catalogue, frame: Frame<'_>, best: &Candidate, end: usize) -> bool {
    let head = Frame { bytes: frame.bytes.get(..end).unwrap_or(frame.bytes), ..frame };
    let layouts = catalogue.message_layout(best.direction, best.api_key, best.version);
    is_whole(frame) && layouts.is_some_and(|(header, body)| fit(head, header, Some(body)).is_significant())
}

/// Returns the most plausible parts that bytes match, the best first.
pub fn guesses(catalogue: &Catalogue, bytes: &[u8]) -> Vec<Guess> {
    if bytes.len() > MAX_LEN {
        return Vec::new();
    }
    let entry = find_entry(bytes);
    if entry == Some(0) || records_after_length(bytes).is_some() {
        return records(catalogue, bytes, None).into_iter().collect();
    }
    let mut found = Vec::new();
    if entry.is_some() || bytes.len() <= MAX_WITHOUT_BATCH {
        found = bodies(catalogue, catalogue.apis(), bytes);
        found.extend(payloads(catalogue, bytes));
    }
    if entry.is_some() && !found.iter().any(|guess| guess.fit.is_verified) {
        return records(catalogue, bytes, entry).into_iter().collect();
    }
    best_of(found)
}

/// The guess that bytes are record batches, or have some from an offset on.
fn records(catalogue: &Catalogue, bytes: &[u8], embedded_at: Option<usize>) -> Option<Guess> {
    let part = Part::Payload(Payload::named("records", catalogue)?, None);
    let has_length = records_after_length(bytes).is_some();
    Some(Guess { part, fit: Fit { is_verified: true, ..certain(bytes) }, embedded_at, has_length })
}

/// The fit of bytes whose format is unmistakable.
fn certain(bytes: &[u8]) -> Fit {
    let evidence = (bytes.len() as i32).saturating_mul(4 * BIT).max(48 * BIT);
    Fit {
        grade: Grade::Sound,
        evidence,
        structure: evidence,
        stop: bytes.len(),
        is_verified: false,
        has_misread_text: false,
        has_strings: false,
    }
}

/// Sorts guesses, and keeps those that are about as plausible as the best.
fn best_of(mut guesses: Vec<Guess>) -> Vec<Guess> {
    // The sort is stable, and of equal bodies the newer versions come later.
    guesses.reverse();
    guesses.sort_by_key(|guess| Reverse((guess.fit.is_verified, guess.fit.evidence)));
    let Some(best) = guesses.first().map(|best| best.fit) else { return guesses };
    guesses.retain(|Guess { fit, .. }| {
        fit.is_verified == best.is_verified
            && fit.evidence + MARGIN > best.evidence
            && fit.evidence >= MIN_EVIDENCE
    });
    // A long list of weak guesses helps nobody.
    if !best.is_significant() && guesses.len() > MAX_WEAK {
        guesses.clear();
    }
    guesses
}

/// Returns the bodies of these APIs that bytes match.
pub(super) fn bodies<'c>(
    catalogue: &Catalogue,
    apis: impl IntoIterator<Item = &'c Api>,
    bytes: &[u8],
) -> Vec<Guess> {
    let mut found = Vec::new();
    // A body that consists of one bytes field matches any frame.
    let is_opaque = length_prefix(bytes).is_some_and(|(_, len)| token_sender(&bytes[len..]).is_none());
    for api in apis {
        for version in api.versions.iter() {
            for direction in [Direction::Request, Direction::Response] {
                let Some(body) = catalogue.body_layout(direction, api.key, version) else { continue };
                if is_opaque && matches!(body.steps_of(&body.bodies[0]), [only] if only.op == Op::Bytes) {
                    continue;
                }
                let mut fit = body_fit(bytes, body);
                fit.evidence = fit.evidence.saturating_sub(rarity(api.key));
                // Errors in records are a reason to look at a body.
                if fit.grade == Grade::Sound || fit.grade == Grade::Flawed && fit.is_significant() {
                    found.push(Guess {
                        part: Part::Body(direction, api.key, version),
                        fit,
                        embedded_at: None,
                        has_length: false,
                    });
                }
            }
        }
    }
    found
}

fn payloads(catalogue: &Catalogue, bytes: &[u8]) -> Vec<Guess> {
    let (mut decoder, mut tree) = (Decoder::for_judging(catalogue), Tree::new());
    decoder.limits = Limits { rules: false, ..Limits::default() };
    let prefix = length_prefix(bytes).map_or(0, |(_, len)| len);
    let mut found = Vec::new();
    for named in payload_names().iter().filter_map(|known| Payload::named(&known.name, catalogue)) {
        for payload in named.candidates_after_length(bytes, catalogue) {
            let is_possible = match payload.form {
                Form::Records | Form::Metrics => false,
                Form::SaslToken => token_sender(bytes).or(token_sender(&bytes[prefix..])).is_some(),
                _ => true,
            };
            if !is_possible {
                continue;
            }
            decoder.payload(bytes, &payload, &mut tree);
            if !tree.diagnostics.is_empty() || !tree.folds().is_empty() {
                continue;
            }
            let mut fit = match payload.form {
                Form::SaslToken => Some(certain(bytes)),
                Form::Record => are_records(&tree, bytes).then(|| certain(bytes)),
                _ => tree_fit(&tree, bytes).map(|fit| Fit { evidence: fit.evidence - PAYLOAD, ..fit }),
            };
            let has_length = tree.length_of_payload().is_some();
            if let Some(fit) = fit.as_mut().filter(|_| has_length) {
                fit.evidence += prefix as i32 * LENGTH;
                fit.structure += prefix as i32 * LENGTH;
            }
            let part = Part::Payload(payload, None);
            found.extend(fit.map(|fit| Guess { part, fit, embedded_at: None, has_length }));
        }
    }
    found
}

/// Whether a tree has records with the only attributes that clients write. Their lengths have all been confirmed.
fn are_records(tree: &Tree, bytes: &[u8]) -> bool {
    let mut attributes = tree.nodes.iter().filter(|node| node.is_builtin(builtin::RECORD_ATTRIBUTES));
    tree.nodes.iter().any(|node| node.kind() == Kind::Record) && attributes.all(|node| node.int(bytes) == 0)
}

impl Ranking {
    /// Describes the guesses: `the body of a response, Fetch v0-1`.
    fn describe(catalogue: &Catalogue, guesses: &[Guess]) -> String {
        let mut texts = Vec::new();
        for direction in [Direction::Request, Direction::Response] {
            let body = |guess: &Guess| match guess.part {
                Part::Body(found, api_key, version) if found == direction => {
                    Some(Candidate { direction, api_key, version, is_known: true, fit: guess.fit })
                }
                _ => None,
            };
            let bodies: Vec<Candidate> = guesses.iter().filter_map(body).collect();
            if !bodies.is_empty() {
                texts.push(format!("the {} body of {}", direction.word(), names(catalogue, &bodies)));
            }
        }
        for guess in guesses {
            let Part::Payload(payload, _) = &guess.part else { continue };
            texts.push(match (payload.form, guess.embedded_at) {
                (_, Some(at)) => format!("other data with record batches from {at:#06x} on"),
                (Form::Records, _) => "record batches".to_owned(),
                _ => format!("the payload {}", guess.part.name(catalogue)),
            });
        }
        texts.join(", or ")
    }

    /// Whether there is no reading other than as frames.
    pub fn is_empty(&self) -> bool {
        self.guesses.is_empty() && self.after_size.is_empty()
    }

    /// Says what the input was taken for, or what else it can be.
    pub fn text(&self, catalogue: &Catalogue) -> Option<String> {
        if !self.after_size.is_empty() {
            let bodies = Ranking::describe(catalogue, &self.after_size);
            let shown = if self.is_part { "; only its record batches are shown" } else { "" };
            return Some(format!(
                "the header may be missing: the bytes after the size field are valid as {bodies}{shown}"
            ));
        }
        let (best, others) = self.guesses.split_first()?;
        let describe = |guesses| Ranking::describe(catalogue, guesses);
        let (all, options) = (describe(&self.guesses), best.part.options(catalogue));
        let weak = if self.is_weak { "weak guess: " } else { "" };
        Some(match (self.is_part, others) {
            (true, []) => format!("{weak}not a frame; shown as {all} ({options})"),
            (true, _) => format!(
                "{weak}not a frame; shown as {} ({options}), also possible: {}",
                describe(&self.guesses[..1]),
                describe(others)
            ),
            _ if best.fit.is_significant() => format!("the bytes can be {all}; try {options}"),
            _ => format!("a weak guess is that the bytes are {all}; try {options}"),
        })
    }
}
