//! Explains why a message does not match its layout, by finding the single mistake in its encoding.
//!
//! Single changes to the layout are tried near the positions that decoding reached. If exactly one of them
//! makes all bytes match, it is the explanation.

mod change;
mod fields;
mod size;
mod trial;

use std::collections::HashSet;
use std::sync::Arc;

pub(crate) use change::{Change, ChangeKind, Encoding, Spot};
pub use size::size;
pub(crate) use size::size_hint;

use super::evidence::BIT;
use super::judge::is_whole;
use crate::protocol::codec::frame::request_header;
use crate::protocol::decode::Frame;
use crate::protocol::layout::{Catalogue, Layout};
use crate::protocol::schema::Direction;
use trial::{Edit, Outcome, Site, Subject, attempt};

/// The assumed message: direction, API key and version.
pub type Message = (Direction, i16, i16);

/// A correction that makes the bytes of a message match.
#[derive(Clone, Debug)]
pub enum Repair {
    /// The size field is wrong.
    Size {
        /// The stated size.
        says: i32,
        /// The correct size.
        should: i32,
    },
    /// All integers are little-endian.
    LittleEndian,
    /// The message is in one of these versions instead.
    Version(Vec<i16>),
    /// The sender deviated from the layout.
    Layout {
        /// The deviation, as a change to the layout.
        change: Change,
        /// The offset of the first occurrence.
        at: usize,
        /// The number of occurrences.
        places: usize,
        /// The stated and the correct length or count of the first occurrence, if it is wrong.
        lengths: Option<[usize; 2]>,
        /// The layout that the change applies to, either of the header or of the body.
        layout: Arc<Layout>,
        /// The layout that an extra field comes from.
        other: Option<Arc<Layout>>,
    },
}

impl Repair {
    /// Whether the length of a single field has another type or value. A compact length without the 1 that is added
    /// to it is much more common.
    fn is_other_length(&self) -> bool {
        matches!(self, Repair::Layout { change: Change { spot: Spot::Length(_), kind: ChangeKind::Length(encoding), .. }, .. }
            if *encoding != Encoding::Plain)
    }
}

/// The minimum evidence for a repaired layout in bits. It rules out a match by chance although hundreds of
/// changes are tried.
const MIN_EVIDENCE: i32 = 40;
/// The minimum difference between the best repair and the next best for it to be the only result.
const MARGIN: i32 = 8 * BIT;
/// The maximum number of values that are decoded in all attempts together.
const MAX_WORK: usize = 1 << 21;
/// The maximum number of positions that are tried individually, starting with the last ones reached. A
/// mistake may affect a single array element, and become apparent only long after it.
const MAX_SINGLE: usize = 256;

/// A change that made all bytes match.
struct Success {
    repair: Repair,
    evidence: i32,
    /// The bytes after correcting them according to the layout.
    bytes: Vec<u8>,
}

/// Finds the most plausible corrections that individually make a message match. Returns none if it matches as it
/// is.
///
/// `input` starts with the message and includes all following bytes, so that a size field that is too small
/// can be detected. `frame` is the message as it was split off `input`.
pub fn repairs(catalogue: &Catalogue, input: &[u8], frame: Frame<'_>, message: Message) -> Vec<Repair> {
    if frame.sized
        && let Some(size) = size(catalogue, input, message)
    {
        return vec![size];
    }
    if is_whole(frame) { likely(successes(catalogue, frame.into(), message)) } else { Vec::new() }
}

/// Finds the [`repairs`] of a body that is given alone.
pub fn body_repairs(catalogue: &Catalogue, bytes: &[u8], message: Message) -> Vec<Repair> {
    likely(successes(catalogue, Subject { frame: Frame::unsized_bytes(bytes), is_body: true }, message))
}

/// Returns the evidence for a message after the best change to its layout, if any makes it match.
pub(super) fn repaired_evidence(catalogue: &Catalogue, frame: Frame<'_>, message: Message) -> Option<i32> {
    let found = successes(catalogue, frame.into(), message).into_iter();
    found
        .filter(|success| matches!(success.repair, Repair::Layout { .. }))
        .map(|success| success.evidence)
        .max()
}

/// Checks whether a frame is a request whose integers are all little-endian.
pub(crate) fn little_endian(catalogue: &Catalogue, frame: Frame<'_>) -> Option<Repair> {
    let (_, stated) = request_header(frame.content()).ok()?;
    let (api_key, version) = (stated.api_key.swap_bytes(), stated.api_version.swap_bytes());
    let (header, body) = catalogue.message_layout(Direction::Request, api_key, version)?;
    let kind = ChangeKind::Length(Encoding::Little);
    let change = Change { in_header: true, spot: Spot::Everywhere, kind, only_at: None };
    let outcome = attempt(frame.into(), [header, body], Some(change));
    (outcome.fits && outcome.shape >= MIN_EVIDENCE).then_some(Repair::LittleEndian)
}

fn successes(catalogue: &Catalogue, subject: Subject<'_>, message: Message) -> Vec<Success> {
    let Some(pair) = catalogue.message_layout(message.0, message.1, message.2) else { return Vec::new() };
    let layouts = [&**pair.0, &**pair.1];
    let baseline = attempt(subject, layouts, None);
    if baseline.fits {
        return Vec::new();
    }
    let mut found: Vec<Success> = other_versions(catalogue, subject, message);
    let fields = fields::changes(catalogue, message, pair);
    let mut work = baseline.work;
    for (change, other) in changes(&baseline, layouts).into_iter().map(|change| (change, None)).chain(fields)
    {
        if work > MAX_WORK {
            // Changes that were not tried could match too.
            return Vec::new();
        }
        let outcome = attempt(subject, layouts, Some(change));
        work += outcome.work + 8;
        if let Some(success) = success(subject.frame, pair, change, other, outcome) {
            found.push(success);
        }
    }
    found
}

impl Outcome {
    /// Whether a match by chance is ruled out, either by the values or by the number of lengths that had to
    /// be correct.
    fn is_significant(&self) -> bool {
        self.evidence >= MIN_EVIDENCE * BIT || self.shape >= MIN_EVIDENCE
    }
}

fn success(
    frame: Frame<'_>,
    layouts: (&Arc<Layout>, &Arc<Layout>),
    change: Change,
    other: Option<Arc<Layout>>,
    outcome: Outcome,
) -> Option<Success> {
    let at = outcome.edits.first()?.at;
    if !outcome.fits || !outcome.is_significant() {
        return None;
    }
    let layout = Arc::clone(if change.in_header { layouts.0 } else { layouts.1 });
    // Senders omit tagged fields and lengths more often than they confuse versions.
    let cost = match change.kind {
        ChangeKind::ExtraField { .. } => 12 * BIT,
        ChangeKind::Missing if matches!(change.spot, Spot::Field(_)) => 12 * BIT,
        _ if change.only_at.is_some() => 4 * BIT,
        _ => 0,
    };
    let places = outcome.edits.len();
    let repair = Repair::Layout { change, at, places, lengths: outcome.lengths, layout, other };
    Some(Success { repair, evidence: outcome.evidence - cost, bytes: edited(frame.bytes, &outcome.edits) })
}

/// Returns the best repair and those that are almost as good.
fn likely(mut found: Vec<Success>) -> Vec<Repair> {
    // A message of another version can look as if only a length had another type.
    if found.iter().any(|success| matches!(success.repair, Repair::Version(_))) {
        found.retain(|success| !success.repair.is_other_length());
    }
    let best = found.iter().map(|success| success.evidence).max().unwrap_or_default();
    found.retain(|success| success.evidence + MARGIN > best);
    let mut different: Vec<Success> = Vec::new();
    for success in found {
        // Changes that lead to the same corrected bytes are equivalent.
        if different.iter().all(|other| other.bytes != success.bytes) {
            different.push(success);
        }
    }
    different.into_iter().map(|success| success.repair).collect()
}

fn edited(bytes: &[u8], edits: &[Edit]) -> Vec<u8> {
    let (mut edited, mut done) = (Vec::with_capacity(bytes.len() + 8), 0);
    for edit in edits {
        edited.extend(&bytes[done..edit.at]);
        edited.extend(&edit.inserted);
        done = edit.at + edit.removed;
    }
    edited.extend(&bytes[done..]);
    edited
}

/// Returns the other versions that a message matches.
fn other_versions(
    catalogue: &Catalogue,
    subject: Subject<'_>,
    (direction, api_key, version): Message,
) -> Vec<Success> {
    let Some(api) = catalogue.api(api_key) else { return Vec::new() };
    let mut found: Vec<(i16, i32)> = Vec::new();
    for other in api.versions.iter().filter(|other| *other != version) {
        let Some((header, body)) = catalogue.message_layout(direction, api_key, other) else { continue };
        let outcome = attempt(subject, [header, body], None);
        // The API of a body is given, so that only its few versions can match by chance.
        if outcome.fits && (outcome.is_significant() || subject.is_body && outcome.evidence > 0) {
            found.push((other, outcome.evidence));
        }
    }
    let Some(evidence) = found.iter().map(|(_, evidence)| *evidence).max() else { return Vec::new() };
    let versions =
        found.into_iter().filter(|(_, other)| other + MARGIN > evidence).map(|(version, _)| version);
    vec![Success { repair: Repair::Version(versions.collect()), evidence, bytes: Vec::new() }]
}

/// Returns the changes to try after decoding a message up to the first mismatch, most informative first.
fn changes(baseline: &Outcome, layouts: [&Layout; 2]) -> Vec<Change> {
    let mut changes = Vec::new();
    let mut seen = HashSet::new();
    for site in &baseline.sites {
        if seen.insert((site.in_header, site.spot)) {
            at_site(site, layouts, None, &mut changes);
        }
    }
    if layouts[1].flexible {
        let change = |spot, kind| Change { in_header: false, spot, kind, only_at: None };
        changes.push(change(Spot::Ends, ChangeKind::Missing));
        changes.push(change(Spot::Lengths, ChangeKind::Length(Encoding::Plain)));
        changes.push(change(Spot::Lengths, ChangeKind::Length(Encoding::Fixed)));
    } else {
        let change = |kind| Change { in_header: false, spot: Spot::Lengths, kind, only_at: None };
        changes.push(change(ChangeKind::Length(Encoding::Little)));
        changes.push(change(ChangeKind::Length(Encoding::Compact)));
    }
    // A mistake may occur only once, while later occurrences, which were not reached, are correct.
    let single = (MAX_WORK / 8 / (baseline.work + 1)).min(MAX_SINGLE);
    for site in baseline.sites.iter().rev().filter(|site| !site.in_header).take(single) {
        at_site(site, layouts, Some(site.at), &mut changes);
    }
    changes
}

/// Returns the possible changes at a position.
fn at_site(site: &Site, [header, body]: [&Layout; 2], only_at: Option<usize>, changes: &mut Vec<Change>) {
    let Site { in_header, spot, .. } = *site;
    let mut add = |kind| changes.push(Change { in_header, spot, kind, only_at });
    let flexible = if in_header { header.flexible } else { body.flexible };
    match (spot, &site.step) {
        (Spot::End(..), _) => {
            if flexible {
                add(ChangeKind::Missing);
            }
            add(ChangeKind::ExtraTags);
        }
        (_, Some(step)) => {
            Encoding::others(step).iter().for_each(|encoding| add(ChangeKind::Length(*encoding)))
        }
        _ => {}
    }
}

/// Whether a frame has the body of another version, or a field of one.
pub(crate) fn is_of_other_version(catalogue: &Catalogue, frame: Frame<'_>, message: Message) -> bool {
    repairs(catalogue, frame.bytes, frame, message).iter().any(|repair| {
        matches!(
            repair,
            Repair::Version(_)
                | Repair::Layout { change: Change { kind: ChangeKind::ExtraField { .. }, .. }, .. }
        )
    })
}
