//! Explains why bytes do not match their layout, by searching for the cheapest edits with which they do. Compilers
//! recover from syntax errors in this way.
//!
//! A `walk` reads the bytes along the layout, into payloads and the `formats` of records, and weighs the `values` with
//! the evidence of the ranking. An `edit` says how the sender deviated, and has a cost. The `search` tries one or two
//! edits. `rewrite` gives the bytes that the sender meant, and the `proof` decodes them. The result is every
//! explanation with a proof that is about as good as the best one.

mod asked;
mod costs;
mod edit;
mod formats;
mod mistake;
mod proof;
mod rewrite;
mod search;
mod site;
mod size;
mod values;
mod versions;
mod walk;

pub use asked::Asked;
pub(crate) use edit::{Change, Reach};
pub(crate) use formats::Duty;
pub use mistake::Explanation;
pub(crate) use mistake::{Consequence, Miscount, Mistake, Shown};
pub(crate) use proof::is_of_encoding;
pub use proof::{Repaired, is_flawed};
pub(crate) use site::{Code, Encoding, Place, Site, SiteKind};
pub(crate) use size::size_hint;

use std::cmp::Reverse;

use super::evidence::BIT;
use crate::protocol::codec::frame::request_header;
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::layout::{Catalogue, Flags, Kind};
use crate::protocol::schema::{Direction, Payload, Topic};
use crate::protocol::tree::Tree;
use costs::FAMILIAR;
use edit::Edit;
use search::{Alignment, BRIEF_WORK, Ending, MAX_WORK, Outcome, Search};
use versions::Differences;
use walk::{Memo, Root, Subject, Walk};

/// The assumed message: direction, API key and version.
pub type Message = (Direction, i16, i16);

/// A decoded message that may have a mistake.
#[derive(Clone, Copy)]
pub struct Suspect<'s> {
    /// The input from its first byte on, so that a size field that is too small can be detected.
    pub input: &'s [u8],
    /// The message as it was split off the input.
    pub frame: Frame<'s>,
    /// Its API and version.
    pub heading: &'s Heading,
    /// Its fields.
    pub tree: &'s Tree,
    /// Whether only its bytes say what it is. The guess may then be what is wrong.
    pub is_guess: bool,
    /// The topic of its records, if it names none.
    pub topic: Option<Topic>,
    /// What its request has asked for, if it is a response to a known one.
    pub asked: Option<&'s Asked>,
}

impl<'s> Suspect<'s> {
    /// A frame that is all of its input, and is decoded as what it is known to be.
    pub fn certain(frame: Frame<'s>, heading: &'s Heading, tree: &'s Tree) -> Suspect<'s> {
        Suspect { input: frame.bytes, frame, heading, tree, is_guess: false, topic: None, asked: None }
    }
}

/// A correction that makes the bytes of a message match.
#[derive(Clone, Debug)]
pub enum Repair<'l> {
    /// The size field is wrong.
    Size {
        /// The stated size.
        says: i32,
        /// The correct size.
        should: i32,
        /// The message with that.
        repaired: Repaired,
    },
    /// The message is in one of these versions instead.
    Version {
        /// The versions.
        versions: Vec<i16>,
        /// The request with each of them in its header. Other messages do not state their version.
        repaired: Vec<Repaired>,
    },
    /// The sender deviated from the layout.
    Edits(Explanation<'l>),
}

impl Repair<'_> {
    /// The messages that the sender may have meant.
    pub fn into_repaired(self) -> Vec<Repaired> {
        match self {
            Repair::Size { repaired, .. } => vec![repaired],
            Repair::Version { repaired, .. } => repaired,
            Repair::Edits(explanation) => vec![explanation.repaired],
        }
    }
}

/// The evidence that rules out a match by chance, although thousands of edits are tried. Shorter messages cannot
/// have as much, but allow for fewer edits too.
const MIN_EVIDENCE: i64 = bits(28);
const MIN_EVIDENCE_PER_BYTE: i64 = bits(2);
/// The additional evidence that two mistakes need.
const SECOND_EDIT: i64 = bits(16);
/// An explanation is named along with the best one unless it has this much less evidence.
const MARGIN: i64 = bits(5);
/// The evidence from a checksum that is valid for the corrected bytes alone.
const CONFIRMED: i64 = bits(32);
/// A hint with more places would not help.
const MAX_PLACES: usize = 8;
/// The cost of a message in another version.
const OTHER_VERSION: i64 = bits(6);
/// The cost of assuming that there is no mistake, but that the input is only a part of the message or has other
/// bytes after it: if no size field says where it ends, and if one says otherwise.
const OTHER_EXTENT: i64 = bits(10);
const OTHER_EXTENT_DESPITE_SIZE: i64 = bits(22);
/// The additional evidence that an edit needs if the size field says that the input is cut off, and it can be.
const DESPITE_CUT: i64 = bits(8);
/// The work of writing a site for a proof, in steps of the search.
const REWRITE_WORK: usize = 4;
/// The maximum work of the proofs for one message, after the first.
const PROOF_WORK: usize = MAX_WORK / 2;
/// The maximum work for all messages of an input.
const INPUT_WORK: usize = 20 * MAX_WORK;

const fn bits(bits: i32) -> i64 {
    (bits * BIT) as i64
}

/// Finds the repairs of the messages of an input, within one limit of work for all of them.
pub struct Repairer<'c> {
    catalogue: &'c Catalogue,
    /// The topic of records whose message names none.
    pub topic: Option<Topic>,
    /// Whether the type of the message is a guess. Some layout fits almost any bytes after two mistakes.
    pub is_guess: bool,
    /// Whether the message is well-formed, so that the mistake can only be in its payloads and batches.
    pub is_inside: bool,
    /// The number of steps that have been taken.
    pub work: usize,
    /// Whether a search was given up that might have found a single mistake.
    pub is_limited: bool,
    /// The same for two mistakes.
    pub has_untried_pairs: bool,
}

/// An explanation with a proof.
struct Proven<'l> {
    explanation: Explanation<'l>,
    evidence: i64,
    /// The cost of its edits.
    cost: i32,
}

impl<'c> Repairer<'c> {
    /// Starts with an input.
    pub fn new(catalogue: &'c Catalogue) -> Repairer<'c> {
        Repairer {
            catalogue,
            topic: None,
            is_guess: false,
            is_inside: false,
            work: 0,
            is_limited: false,
            has_untried_pairs: false,
        }
    }

    fn memo(&self, bytes: &[u8]) -> Memo<'c> {
        Memo::new(self.catalogue, self.topic, bytes.len())
    }

    /// Finds the most plausible corrections that individually make a message match. Returns none if it matches as it
    /// is.
    ///
    /// `input` starts with the message and includes all following bytes, so that a size field that is too small
    /// can be detected. `frame` is the message as it was split off `input`.
    pub fn frame(&mut self, input: &[u8], frame: Frame<'_>, message: Message) -> Vec<Repair<'c>> {
        let memo = &self.memo(input);
        if !frame.sized {
            return self.in_frame(memo, frame, message);
        }
        let all = Frame { bytes: input, sized: true };
        if let Some(size) = self.size(memo, input, message) {
            // If the size field counts exactly the input, the rest of the message may only look like another frame.
            let found = if is_confirmed(all) { self.in_frame(memo, all, message) } else { Vec::new() };
            return if found.is_empty() { vec![size] } else { found };
        }
        // A size field may have been calculated for the message as it was meant, not as it was written.
        if !input.get(frame.bytes.len()..).is_none_or(size::is_frame) {
            let found = self.in_frame(memo, all, message);
            if found.iter().any(|repair| matches!(repair, Repair::Edits(_))) {
                return found;
            }
        }
        self.in_frame(memo, frame, message)
    }

    /// Finds the repairs of a body that is given alone.
    pub fn body(&mut self, bytes: &[u8], (direction, api_key, version): Message) -> Vec<Repair<'c>> {
        let Some(body) = self.catalogue.body_layout(direction, api_key, version) else { return Vec::new() };
        let root = Root::Message { header: None, body, stated: version };
        let subject = Subject { bytes, start: 0, size: None, root, memo: &self.memo(bytes) };
        self.explain(&[subject], other_versions(subject, direction), None)
    }

    /// Finds the repairs of a payload that is given alone, and was decoded into `tree`.
    pub fn payload(&mut self, bytes: &[u8], payload: &Payload, tree: &Tree) -> Vec<Repair<'c>> {
        let length = tree.length_of_payload().map(|index| tree.nodes[index]);
        let size = length.map(|length| match length.kind() {
            Kind::Length if length.flags().contains(Flags::COMPACT) => Encoding::Compact,
            Kind::Length => Encoding::Fixed(4),
            _ => Encoding::Zigzag,
        });
        let start = length.map_or(0, |length| length.stop() as usize);
        let subject = Subject { bytes, start, size, root: Root::Payload(payload), memo: &self.memo(bytes) };
        self.explain(&[subject], Vec::new(), None)
    }

    /// Checks whether a frame is a request whose integers are all little-endian, its API key and version too.
    pub(crate) fn little_endian(&mut self, frame: Frame<'_>) -> Option<Repair<'c>> {
        let (_, stated) = request_header(frame.content()).ok()?;
        let message = (Direction::Request, stated.api_key.swap_bytes(), stated.api_version.swap_bytes());
        let memo = self.memo(frame.bytes);
        let subject = subject(&memo, frame, message)?;
        let walk = Walk::new(subject);
        let edit = Edit {
            change: Change::LittleEndian,
            reach: Reach::Everything,
            site: walk.site()?,
            place: walk.place(),
            cost: 0,
        };
        let outcome = Search::new(0, MAX_WORK).follow(walk.with(edit));
        if outcome.ending != Ending::Fits || outcome.evidence < MIN_EVIDENCE {
            return None;
        }
        let proven = self.proven(&Alignment::new(subject, vec![edit], outcome))?;
        Some(Repair::Edits(proven.explanation))
    }

    fn in_frame(&mut self, memo: &Memo<'c>, frame: Frame<'_>, message: Message) -> Vec<Repair<'c>> {
        let stated = subject(memo, frame, message);
        let versions = stated.map(|stated| other_versions(stated, message.0)).unwrap_or_default();
        let mut subjects = Vec::from_iter(stated);
        if message.0 == Direction::Request {
            let others = other_requests(frame.content()).into_iter().filter(|other| *other != message);
            subjects.extend(others.filter_map(|other| subject(memo, frame, other)));
        }
        self.explain(&subjects, versions, frame.size())
    }

    /// Searches the edits of `subjects`, and weighs them against `versions` and against another extent of the first
    /// subject. `size` is the value of its size field.
    fn explain<'b>(
        &mut self,
        subjects: &[Subject<'c, 'b>],
        versions: Vec<Subject<'c, 'b>>,
        size: Option<i32>,
    ) -> Vec<Repair<'c>> {
        let Some(&stated) = subjects.first() else { return Vec::new() };
        let len = stated.bytes.len() - stated.start;
        let unedited = as_it_is(stated);
        if unedited.is_flawless() {
            self.is_limited |= stated.memo.is_limited();
            return Vec::new();
        }
        let lacking = size.map(|size| i64::from(size) - len as i64);
        let least = evidence_of_other_extent(unedited, lacking);

        let mut fitting = Vec::new();
        for version in versions {
            let outcome = as_it_is(version);
            if outcome.is_flawless() && is_significant(outcome.evidence, len / 2) {
                let evidence = outcome.evidence - OTHER_VERSION;
                fitting.push(Alignment { evidence, ..Alignment::new(version, Vec::new(), outcome) });
            }
        }
        let is_cut = matches!(unedited.ending, Ending::Cut(_)) && lacking.is_none_or(|bytes| bytes > 0);
        let mut found = self.alignments(subjects, !fitting.is_empty(), is_cut);
        self.is_limited |= stated.memo.is_limited();
        if unedited.ending == Ending::Fits {
            found.push(Alignment::new(stated, Vec::new(), unedited));
        }
        found.retain(|found| {
            // Nearly any bytes fit once two arbitrary pieces are taken out of them.
            let strays = found.edits.iter().filter(|edit| matches!(edit.change, Change::Stray(_))).count();
            // An edit around a payload could make it one of an unknown format, which any bytes fit.
            if self.is_inside && found.edits.iter().any(|edit| edit.site.code == Code::Fields) {
                return false;
            }
            let extra = if found.has_two_mistakes() { SECOND_EDIT } else { 0 };
            strays < 2 && is_significant(found.evidence + bits(FAMILIAR) - extra, len)
        });

        let Some(best) = found.iter().chain(&fitting).map(|found| found.evidence).max() else {
            return Vec::new();
        };
        if best <= least {
            return Vec::new();
        }
        let mut found = distinct(self.best_proven(found, best));
        fitting.retain(|version| version.evidence + 2 * MARGIN > best);
        let mut repairs = Vec::from_iter(self.version_repair(&fitting));
        // A list of places would only distract from a version that is about as good as any of them.
        if found.len() > 1
            && !repairs.is_empty()
            && fitting.iter().any(|version| version.evidence + MARGIN > best)
        {
            found.clear();
        }
        repairs.extend(found.into_iter().map(Repair::Edits));
        repairs
    }

    /// Returns the edits with which one of the subjects fits, or none if not even all single ones could be tried. If
    /// another version fits, only a single mistake can compete with it, and a brief search is enough. If the input
    /// `is_cut`, it has an explanation already, and a search that is given up is not worth a word.
    fn alignments<'b>(
        &mut self,
        subjects: &[Subject<'c, 'b>],
        has_rival: bool,
        is_cut: bool,
    ) -> Vec<Alignment<'c, 'b>> {
        let limit = if has_rival { BRIEF_WORK } else { MAX_WORK };
        let mut search =
            Search::new(subjects[0].bytes.len(), limit.min(INPUT_WORK.saturating_sub(self.work)));
        let is_complete = subjects.iter().all(|subject| search.first_edits(*subject, &differences(*subject)));
        if is_complete {
            let others = differences(subjects[0]);
            search.same_habits(&others);
            if !has_rival && !self.is_guess {
                self.has_untried_pairs |= !search.second_edits(&others) && !is_cut;
            }
        } else {
            self.is_limited |= !is_cut;
            search.found.clear();
        }
        self.work += search.work;
        search.found
    }

    fn version_repair(&mut self, fitting: &[Alignment<'c, '_>]) -> Option<Repair<'c>> {
        let mut versions = Vec::new();
        let mut repaired = Vec::new();
        for alignment in fitting {
            let (Some(body), Some(proven)) = (alignment.subject.body(), self.proven(alignment)) else {
                continue;
            };
            versions.push(body.version);
            let found = proven.explanation.repaired;
            if found.frame().content() != &alignment.subject.bytes[alignment.subject.start..] {
                repaired.push(found);
            }
        }
        if versions.is_empty() { None } else { Some(Repair::Version { versions, repaired }) }
    }

    /// Returns the explanations with a proof that are about as good as `best`, or as the best that a checksum confirms.
    fn best_proven(&mut self, mut found: Vec<Alignment<'c, '_>>, best: i64) -> Vec<Proven<'c>> {
        found.sort_by_key(|found| Reverse(found.evidence));
        let mut least = best - MARGIN;
        let mut limit = None;
        let mut proven: Vec<Proven<'c>> = Vec::new();
        for alignment in found {
            // A checksum that contradicts the best can still confirm one that is far behind.
            let bonus = if alignment.has_wrong_checksum { CONFIRMED } else { 0 };
            if alignment.evidence + bonus + MARGIN <= least {
                continue;
            }
            if limit.is_some_and(|limit| self.work > limit) {
                self.is_limited = true;
                return Vec::new();
            }
            let next = self.proven(&alignment);
            limit.get_or_insert(self.work + PROOF_WORK);
            // An edit without an effect explains nothing.
            let is_needed =
                |next: &Proven<'_>| next.explanation.mistakes.len() >= alignment.edits.len().max(1);
            if let Some(next) = next.filter(is_needed) {
                least = least.max(next.evidence - MARGIN);
                proven.push(next);
            }
        }
        // A missing field is not weighed, but the default in its place is as likely as any other value. So if the bytes
        // are the same, only the edits count.
        let (mut best, behind): (Vec<_>, Vec<_>) =
            proven.into_iter().partition(|found| found.evidence > least);
        for other in behind {
            let is_alike = |found: &Proven<'_>| {
                found.cost >= other.cost
                    && found.explanation.repaired.bytes == other.explanation.repaired.bytes
            };
            if other.explanation.repaired.has_defaults() && best.iter().any(is_alike) {
                best.push(other);
            }
        }
        best
    }

    fn proven(&mut self, alignment: &Alignment<'c, '_>) -> Option<Proven<'c>> {
        if alignment.fits_any_payload() {
            return None;
        }
        let (rewritten, sites) = rewrite::rewrite(alignment);
        self.work += sites * REWRITE_WORK + alignment.subject.bytes.len() / 16;
        let rewritten = rewritten.ok()?;
        let evidence = alignment.evidence + if rewritten.is_confirmed { CONFIRMED } else { 0 };
        let cost = alignment.edits.iter().map(|edit| edit.cost).sum();
        Some(Proven {
            explanation: proof::prove(alignment.subject, rewritten, &mut self.work)?,
            evidence,
            cost,
        })
    }
}

/// Whether a frame has the body of another version, or a field of one.
pub(crate) fn is_of_other_version(catalogue: &Catalogue, frame: Frame<'_>, message: Message) -> bool {
    let mut repairer = Repairer::new(catalogue);
    repairer.in_frame(&repairer.memo(frame.bytes), frame, message).iter().any(|repair| match repair {
        Repair::Version { .. } => true,
        Repair::Edits(found) => {
            matches!(&found.mistakes[..], [only] if matches!(only.edit.change, Change::Foreign(_)))
        }
        Repair::Size { .. } => false,
    })
}

/// Returns the evidence for a message after the best single edit, if any makes it match. A familiar mistake does
/// not lower it.
pub(super) fn repaired_evidence(catalogue: &Catalogue, frame: Frame<'_>, message: Message) -> Option<i32> {
    let memo = Memo::new(catalogue, None, frame.bytes.len());
    let subject = subject(&memo, frame, message)?;
    if as_it_is(subject).ending == Ending::Fits {
        return None;
    }
    let mut search = Search::new(frame.bytes.len(), BRIEF_WORK);
    search.first_edits(subject, &Differences::default());
    let best = search.found.iter().map(|found| found.evidence).max()?;
    i32::try_from(best + bits(FAMILIAR)).ok()
}

fn subject<'c, 'b>(memo: &'b Memo<'c>, frame: Frame<'b>, message: Message) -> Option<Subject<'c, 'b>> {
    let (header, body) = memo.catalogue.message_layout(message.0, message.1, message.2)?;
    Some(Subject {
        bytes: frame.bytes,
        start: frame.header_at(),
        size: frame.sized.then_some(Encoding::Fixed(4)),
        root: Root::Message { header: Some(header), body, stated: message.2 },
        memo,
    })
}

/// Reads a subject without edits.
fn as_it_is(subject: Subject<'_, '_>) -> Outcome {
    Search::new(0, MAX_WORK).follow(Walk::new(subject))
}

fn is_significant(evidence: i64, len: usize) -> bool {
    evidence >= MIN_EVIDENCE.min(MIN_EVIDENCE_PER_BYTE * len as i64)
}

/// Whether a frame has a size field that confirms its end.
fn is_confirmed(frame: Frame<'_>) -> bool {
    frame.size().is_some_and(|size| usize::try_from(size) == Ok(frame.content().len()))
}

/// The requests that a header may have been meant for, if its API key or version is written in another way.
fn other_requests(header: &[u8]) -> Vec<Message> {
    use Encoding::{Fixed, Little};
    let encodings = [
        (Fixed(1), Fixed(2)),
        (Fixed(4), Fixed(2)),
        (Fixed(2), Fixed(1)),
        (Fixed(2), Fixed(4)),
        (Fixed(4), Fixed(4)),
    ];
    let read = |(of_key, of_version): (Encoding, Encoding)| {
        let (key, size) = of_key.read(header)?;
        let (version, _) = of_version.read(&header[size..])?;
        Some((Direction::Request, i16::try_from(key).ok()?, i16::try_from(version).ok()?))
    };
    let mut messages: Vec<Message> =
        encodings.into_iter().chain([(Little(2), Little(2))]).filter_map(read).collect();
    messages.sort_unstable_by_key(|(_, key, version)| (*key, *version));
    messages.dedup();
    messages
}

/// The same bytes as each other version of their message.
fn other_versions<'c, 'b>(subject: Subject<'c, 'b>, direction: Direction) -> Vec<Subject<'c, 'b>> {
    let catalogue = subject.memo.catalogue;
    let Root::Message { header: own_header, body, stated } = subject.root else { return Vec::new() };
    let Some(api) = body.api_key.and_then(|key| catalogue.api(key)) else { return Vec::new() };
    let mut others = Vec::new();
    for version in api.versions.iter().filter(|version| *version != body.version) {
        if let Some((header, body)) = catalogue.message_layout(direction, api.key, version) {
            let root = Root::Message { header: own_header.and(Some(header)), body, stated };
            others.push(Subject { root, ..subject });
        }
    }
    others
}

/// The fields in which the layouts of a subject differ from the versions before and after them.
fn differences<'l>(subject: Subject<'l, '_>) -> Differences<'l> {
    let layouts = match subject.root {
        Root::Message { header, body, .. } => [header, Some(body)],
        Root::Payload(_) => [Walk::new(subject).site().map(|first| first.layout), None],
    };
    let mut differences = Differences::default();
    for layout in layouts.into_iter().flatten() {
        for version in [layout.version.saturating_sub(1), layout.version.saturating_add(1)] {
            if let Some(other) = subject.memo.catalogue.layout(&layout.name, version) {
                differences.add(layout, other);
            }
        }
    }
    differences
}

/// The evidence that a message has no mistake, but is cut off or followed by other bytes. `lacking` is the number of
/// bytes that are missing according to its size field.
fn evidence_of_other_extent(unedited: Outcome, lacking: Option<i64>) -> i64 {
    match (unedited.ending, lacking) {
        (Ending::Cut(missing), Some(lacking)) if lacking >= missing.try_into().unwrap_or(i64::MAX) => {
            unedited.evidence + DESPITE_CUT
        }
        (Ending::Cut(_), None) => unedited.evidence - OTHER_EXTENT,
        // The search finds short tails as stray bytes, so this is about longer ones.
        (Ending::Cut(_), Some(_)) | (Ending::Trailing, _) => unedited.evidence - OTHER_EXTENT_DESPITE_SIZE,
        (Ending::Fits | Ending::Misfit, _) => i64::MIN,
    }
}

/// Keeps the best explanation of those with the same places and the same bytes, in the order of the places, or none
/// if there are too many.
fn distinct(mut found: Vec<Proven<'_>>) -> Vec<Explanation<'_>> {
    let places =
        |found: &Explanation<'_>| Vec::from_iter(found.mistakes.iter().map(|mistake| mistake.edit.place));
    found.sort_by_cached_key(|Proven { explanation, evidence, .. }| {
        (explanation.mistakes.len(), places(explanation), Reverse(*evidence))
    });
    let mut kept: Vec<Explanation<'_>> = Vec::new();
    for Proven { explanation, .. } in found {
        // Two mistakes add nothing to one that leads to the same bytes.
        let is_same = |other: &Explanation<'_>| {
            other.repaired.bytes == explanation.repaired.bytes
                && (other.mistakes.len() < explanation.mistakes.len()
                    || places(other) == places(&explanation))
        };
        if !kept.iter().any(is_same) {
            kept.push(explanation);
        }
    }
    let mut all_places = Vec::from_iter(kept.iter().map(places));
    all_places.dedup();
    if all_places.concat().len() > MAX_PLACES { Vec::new() } else { kept }
}
