//! Explains why bytes do not match their layout, by searching for the cheapest edits with which they do. Compilers
//! recover from syntax errors in this way.
//!
//! A `walk` reads the bytes along the layout and weighs the `values` with the evidence of the ranking. An `edit`
//! says how the sender deviated, and has a cost. The `search` tries one or two edits, and the result is
//! every explanation that is about as good as the best one.

mod costs;
mod edit;
mod mistake;
mod search;
mod size;
mod values;
mod versions;
mod walk;

pub(crate) use edit::{Change, Encoding, Reach, Site, SiteKind};
pub use mistake::Explanation;
pub(crate) use mistake::{Consequence, Mistake, Shown};
pub use size::size;
pub(crate) use size::size_hint;

use std::cmp::Reverse;

use super::evidence::BIT;
use crate::protocol::codec::frame::request_header;
use crate::protocol::decode::Frame;
use crate::protocol::layout::{Catalogue, Layout};
use crate::protocol::schema::Direction;
use costs::FAMILIAR;
use edit::Edit;
use search::{Alignment, Ending, Outcome, Search};
use versions::Differences;
use walk::{Subject, Walk};

/// The assumed message: direction, API key and version.
pub type Message = (Direction, i16, i16);

/// A correction that makes the bytes of a message match.
#[derive(Clone, Debug)]
pub enum Repair<'l> {
    /// The size field is wrong.
    Size {
        /// The stated size.
        says: i32,
        /// The correct size.
        should: i32,
    },
    /// The message is in one of these versions instead.
    Version(Vec<i16>),
    /// The sender deviated from the layout.
    Edits(Explanation<'l>),
}

/// The evidence that rules out a match by chance, although thousands of edits are tried. Shorter messages cannot
/// have as much, but allow for fewer edits too.
const MIN_EVIDENCE: i64 = bits(28);
const MIN_EVIDENCE_PER_BYTE: i64 = bits(2);
/// The additional evidence that two edits need.
const SECOND_EDIT: i64 = bits(16);
/// An explanation is named along with the best one unless it has this much less evidence.
const MARGIN: i64 = bits(5);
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

const fn bits(bits: i32) -> i64 {
    (bits * BIT) as i64
}

/// Finds the most plausible corrections that individually make a message match. Returns none if it matches as it
/// is.
///
/// `input` starts with the message and includes all following bytes, so that a size field that is too small
/// can be detected. `frame` is the message as it was split off `input`.
pub fn repairs<'c>(
    catalogue: &'c Catalogue,
    input: &[u8],
    frame: Frame<'_>,
    message: Message,
) -> Vec<Repair<'c>> {
    if !frame.sized {
        return frame_repairs(catalogue, frame, message);
    }
    let all = Frame { bytes: input, sized: true };
    if let Some(size) = size(catalogue, input, message) {
        // If the size field counts exactly the input, the rest of the message may only look like another frame.
        let found = if is_confirmed(all) { frame_repairs(catalogue, all, message) } else { Vec::new() };
        return if found.is_empty() { vec![size] } else { found };
    }
    // A size field may have been calculated for the message as it was meant, not as it was written.
    if !input.get(frame.bytes.len()..).is_none_or(size::is_frame) {
        let found = frame_repairs(catalogue, all, message);
        if found.iter().any(|repair| matches!(repair, Repair::Edits(_))) {
            return found;
        }
    }
    frame_repairs(catalogue, frame, message)
}

/// Finds the [`repairs`] of a body that is given alone.
pub fn body_repairs<'c>(catalogue: &'c Catalogue, bytes: &[u8], message: Message) -> Vec<Repair<'c>> {
    let (direction, api_key, version) = message;
    let Some(body) = catalogue.body_layout(direction, api_key, version) else { return Vec::new() };
    let subject = Subject { bytes, start: 0, header: None, body, stated_version: version };
    explain(catalogue, &[subject], other_versions(catalogue, subject, direction), None)
}

/// Finds the [`repairs`] of a payload whose fields begin at offset `start`.
pub(crate) fn payload_repairs<'l>(
    catalogue: &'l Catalogue,
    bytes: &[u8],
    start: usize,
    layout: &'l Layout,
) -> Vec<Repair<'l>> {
    let start = start.min(bytes.len());
    let subject = Subject { bytes, start, header: None, body: layout, stated_version: layout.version };
    let versions = catalogue.versions(&layout.name).iter().filter(|version| *version != layout.version);
    let others = versions.filter_map(|version| catalogue.layout(&layout.name, version));
    let others = others.map(|body| Subject { body, ..subject }).collect();
    explain(catalogue, &[subject], others, None)
}

/// Whether a frame has the body of another version, or a field of one.
pub(crate) fn is_of_other_version(catalogue: &Catalogue, frame: Frame<'_>, message: Message) -> bool {
    frame_repairs(catalogue, frame, message).iter().any(|repair| match repair {
        Repair::Version(_) => true,
        Repair::Edits(found) => {
            matches!(&found.mistakes[..], [only] if matches!(only.edit.change, Change::Foreign(_)))
        }
        Repair::Size { .. } => false,
    })
}

/// Returns the evidence for a message after the best single edit, if any makes it match. A familiar mistake does
/// not lower it.
pub(super) fn repaired_evidence(catalogue: &Catalogue, frame: Frame<'_>, message: Message) -> Option<i32> {
    let subject = subject(catalogue, frame, message)?;
    if as_it_is(subject).ending == Ending::Fits {
        return None;
    }
    let mut search = Search::brief(frame.bytes.len());
    search.first_edits(subject, &Differences::default());
    let best = search.found.iter().map(|found| found.evidence).max()?;
    i32::try_from(best + bits(FAMILIAR)).ok()
}

/// Checks whether a frame is a request whose integers are all little-endian.
pub(crate) fn little_endian<'c>(catalogue: &'c Catalogue, frame: Frame<'_>) -> Option<Repair<'c>> {
    let (_, stated) = request_header(frame.content()).ok()?;
    let message = (Direction::Request, stated.api_key.swap_bytes(), stated.api_version.swap_bytes());
    let subject = subject(catalogue, frame, message)?;
    let walk = Walk::new(subject);
    let edit = Edit {
        change: Change::LittleEndian,
        reach: Reach::Numbers,
        site: walk.site()?,
        at: walk.at,
        cost: 0,
    };
    let outcome = Search::new(0).follow(walk.with(edit));
    if outcome.ending != Ending::Fits || outcome.evidence < MIN_EVIDENCE {
        return None;
    }
    Some(Repair::Edits(Explanation::of(&Alignment {
        subject,
        edits: vec![edit],
        evidence: outcome.evidence,
    })))
}

fn subject<'c, 'b>(catalogue: &'c Catalogue, frame: Frame<'b>, message: Message) -> Option<Subject<'c, 'b>> {
    let (header, body) = catalogue.message_layout(message.0, message.1, message.2)?;
    Some(Subject {
        bytes: frame.bytes,
        start: frame.header_at(),
        header: Some(header),
        body,
        stated_version: message.2,
    })
}

/// Reads a subject without edits.
fn as_it_is(subject: Subject<'_, '_>) -> Outcome {
    Search::new(0).follow(Walk::new(subject))
}

fn is_significant(evidence: i64, len: usize) -> bool {
    evidence >= MIN_EVIDENCE.min(MIN_EVIDENCE_PER_BYTE * len as i64)
}

/// Whether a frame has a size field that confirms its end.
fn is_confirmed(frame: Frame<'_>) -> bool {
    frame.size().is_some_and(|size| usize::try_from(size) == Ok(frame.content().len()))
}

fn frame_repairs<'c>(catalogue: &'c Catalogue, frame: Frame<'_>, message: Message) -> Vec<Repair<'c>> {
    let stated = subject(catalogue, frame, message);
    let versions = stated.map(|stated| other_versions(catalogue, stated, message.0)).unwrap_or_default();
    let mut subjects = Vec::from_iter(stated);
    if message.0 == Direction::Request {
        let others = other_requests(frame.content()).into_iter().filter(|other| *other != message);
        subjects.extend(others.filter_map(|other| subject(catalogue, frame, other)));
    }
    explain(catalogue, &subjects, versions, frame.size())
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
fn other_versions<'c, 'b>(
    catalogue: &'c Catalogue,
    stated: Subject<'c, 'b>,
    direction: Direction,
) -> Vec<Subject<'c, 'b>> {
    let Some(api) = stated.body.api_key.and_then(|key| catalogue.api(key)) else { return Vec::new() };
    let mut others = Vec::new();
    for version in api.versions.iter().filter(|version| *version != stated.body.version) {
        if let Some((header, body)) = catalogue.message_layout(direction, api.key, version) {
            others.push(Subject { header: stated.header.and(Some(header)), body, ..stated });
        }
    }
    others
}

/// The fields in which the layouts of a subject differ from the versions before and after them.
fn differences<'l>(catalogue: &'l Catalogue, subject: Subject<'l, '_>) -> Differences<'l> {
    let mut differences = Differences::default();
    for layout in [subject.header, Some(subject.body)].into_iter().flatten() {
        for version in [layout.version.saturating_sub(1), layout.version.saturating_add(1)] {
            if let Some(other) = catalogue.layout(&layout.name, version) {
                differences.add(layout, other);
            }
        }
    }
    differences
}

/// Searches the edits of `subjects`, and weighs them against `versions` and against another extent of the first
/// subject. `size` is the value of its size field.
fn explain<'l, 'b>(
    catalogue: &'l Catalogue,
    subjects: &[Subject<'l, 'b>],
    versions: Vec<Subject<'l, 'b>>,
    size: Option<i32>,
) -> Vec<Repair<'l>> {
    let Some(&stated) = subjects.first() else { return Vec::new() };
    let len = stated.bytes.len() - stated.start;
    let unedited = as_it_is(stated);
    if unedited.ending == Ending::Fits {
        return Vec::new();
    }
    let least = evidence_of_other_extent(unedited, size.map(|size| i64::from(size) - len as i64));

    let mut fitting = Vec::new();
    for version in versions {
        let outcome = as_it_is(version);
        if outcome.ending == Ending::Fits && is_significant(outcome.evidence, len / 2) {
            fitting.push((version.body.version, outcome.evidence - OTHER_VERSION));
        }
    }
    let mut found = alignments(catalogue, subjects, !fitting.is_empty());
    found.retain(|found| {
        // Nearly any bytes fit once two arbitrary pieces are taken out of them.
        let strays = found.edits.iter().filter(|edit| matches!(edit.change, Change::Stray(_))).count();
        let extra = if found.edits.len() > 1 { SECOND_EDIT } else { 0 };
        strays < 2 && is_significant(found.evidence + bits(FAMILIAR) - extra, len)
    });

    let evidences =
        found.iter().map(|found| found.evidence).chain(fitting.iter().map(|(_, evidence)| *evidence));
    let Some(best) = evidences.max().filter(|best| *best > least) else { return Vec::new() };
    found.retain(|found| found.evidence + MARGIN > best);
    fitting.retain(|(_, evidence)| evidence + 2 * MARGIN > best);
    let mut found = best_of_each_place(found);
    let mut repairs = Vec::new();
    if !fitting.is_empty() {
        // A list of places would only distract from a version that is about as good as any of them.
        if found.len() > 1 && fitting.iter().any(|(_, evidence)| evidence + MARGIN > best) {
            found.clear();
        }
        repairs.push(Repair::Version(fitting.into_iter().map(|(version, _)| version).collect()));
    }
    repairs.extend(found.iter().map(|found| Repair::Edits(Explanation::of(found))));
    repairs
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

/// Returns the edits with which one of the subjects fits, or none if not all could be tried. If another version
/// fits, only a single edit can compete with it, and a brief search is enough.
fn alignments<'l, 'b>(
    catalogue: &'l Catalogue,
    subjects: &[Subject<'l, 'b>],
    has_rival: bool,
) -> Vec<Alignment<'l, 'b>> {
    let len = subjects[0].bytes.len();
    let mut search = if has_rival { Search::brief(len) } else { Search::new(len) };
    for subject in subjects {
        if !search.first_edits(*subject, &differences(catalogue, *subject)) {
            return Vec::new();
        }
    }
    if !has_rival {
        search.second_edits(&differences(catalogue, subjects[0]));
    }
    search.found
}

/// Keeps the best alignment for each place, in the order of the places, or none if there are too many.
fn best_of_each_place<'l, 'b>(mut found: Vec<Alignment<'l, 'b>>) -> Vec<Alignment<'l, 'b>> {
    let places = |found: &Alignment<'_, '_>| Vec::from_iter(found.edits.iter().map(|edit| edit.at));
    found.sort_by_cached_key(|found| (found.edits.len(), places(found), Reverse(found.evidence)));
    found.dedup_by_key(|found| places(found));
    if found.iter().map(|found| found.edits.len()).sum::<usize>() > MAX_PLACES { Vec::new() } else { found }
}
