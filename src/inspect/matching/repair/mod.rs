//! Explains why bytes do not match their layout, by searching for the cheapest edits with which they do. Compilers
//! recover from syntax errors in this way.
//!
//! A `walk` reads the bytes along the layout, into payloads and the `formats` of records, and weighs the `values` with
//! the evidence of the ranking. An `edit` says how the sender deviated, and has one of the `costs`. The `search` lets
//! walks with any number of edits compete in a `beam`. `rewrite` gives the bytes that the sender meant, and the `proof`
//! decodes them. The `verdict` is sure if one message is clearly ahead, and a guess otherwise. That the bytes are
//! `other_content` altogether competes with all edits, and so do `rival_apis` if the layout is a guess. That
//! they are no message beats a repair that drops or invents most of one, unless something else speaks for a message.
//!
//! # An example
//!
//! An ApiVersions v3 request has the body `04 6a 61 76 61  03 31 2e 30`, for the software "java" in version "1.0". Its
//! sender writes n for n+1, and forgets the tagged fields.
//!
//! 1. The walk without edits reads the name "jav", takes the `61` for the length of the version, and stops.
//! 2. At each site on its way, it also goes on with each edit that is possible there. One of these walks reads the `04` as
//!    n instead of n+1, which costs 7 bits. Another keeps "jav" and takes the `61` for a stray byte. It comes to the same
//!    field at the same offset as the first, but some 40 bits behind, and is dropped.
//! 3. At the version, the first walk forks: the mistake was in that one field, or it is a habit for all strings, which
//!    costs 1 bit more. Only the habit reads all of "1.0".
//! 4. The bytes end before the tagged fields. That they are missing is a second edit, and with it the walk fits.
//! 5. The search is repeated with an allowance that covers all likely rivals. The best walks are rewritten, and the decoder
//!    checks the results. If none with other bytes comes within a few bits of the best, the repair is sure.
//!
//! No repair turns a transaction marker into data, or a tombstone into an empty value.

mod asked;
mod beam;
mod candidates;
mod conversion;
mod costs;
mod difference;
mod edit;
mod focus;
mod formats;
mod hidden;
mod mistake;
mod other_content;
mod proof;
mod repaired;
mod rewrite;
mod rival_apis;
mod search;
mod site;
mod size;
mod start;
mod subjects;
mod suspect;
mod values;
mod verdict;
mod versions;
mod walk;

pub use asked::{Asked, is_near_id};
pub use difference::{Cause, Difference, Extent, Shifts, Unpacked, replacements};
pub(crate) use edit::{Change, Kinship, Reach};
pub(crate) use formats::Duty;
pub(crate) use mistake::{Consequence, Miscount, Mistake, Shown};
pub use mistake::{Explanation, OtherVersion};
pub(crate) use other_content::{ContentKind, OtherContent};
pub use proof::is_flawed;
pub use repaired::Repaired;
pub use search::steps_taken;
pub(crate) use site::{Code, Encoding, Place, Site, SiteKind};
pub use size::{WrongSize, size_hint};
pub use start::ReplacedStart;
pub use suspect::{Batches, Circumstances, Suspect};
pub use verdict::Verdict;

use crate::protocol::codec::frame::{request_header, response_header};
use crate::protocol::codec::primitive::parsed;
use crate::protocol::decode::Frame;
use crate::protocol::layout::{Catalogue, Flags, Kind};
use crate::protocol::schema::{Direction, Payload, Topic};
use crate::protocol::tree::Tree;
use beam::Alignment;
use costs::{FAMILIAR, bits};
use edit::{Edit, Reaches};
use other_content::Hypotheses;
use search::{BRIEF_WORK, MAX_WORK, Scope, max_work, search};
use subjects::{Start, ends, subject};
use verdict::{OtherExtent, judge};
use versions::Differences;
use walk::{Ending, Memo, Outcome, Root, Subject, Walk};

/// The assumed message: direction, API key and version.
pub type Message = (Direction, i16, i16);

/// The evidence that rules out a match by chance, although thousands of edits are tried. Shorter messages cannot
/// have as much, but allow for fewer edits too.
const MIN_EVIDENCE: i64 = bits(28) as i64;
const MIN_EVIDENCE_PER_BYTE: i64 = bits(2) as i64;
/// The cost of assuming that there is no mistake, but that the input is only a part of the message:
/// if no size field says where it ends, and if one says otherwise.
const OTHER_EXTENT: i64 = bits(10) as i64;
const OTHER_EXTENT_DESPITE_SIZE: i64 = bits(26) as i64;
/// The cost of bytes after a message that no edit explains.
const UNEXPLAINED_TAIL: i64 = bits(36) as i64;
/// The additional evidence that an edit needs if the size field says that the input is cut off, and it can be.
const DESPITE_CUT: i64 = bits(8) as i64;
/// A size field that announces more missing bytes is wrong.
const MAX_TRUNCATED: i64 = 16 << 20;
/// The maximum work for all messages of an input.
pub(crate) const INPUT_WORK: usize = 20 * MAX_WORK;

/// Finds the repairs of the messages of an input, within one limit of work for all of them.
pub struct Repairer<'c> {
    catalogue: &'c Catalogue,
    /// The topic of records whose message names none.
    pub topic: Option<Topic>,
    /// What the request has asked for, if the message is its response.
    pub asked: Option<&'c Asked>,
    /// Whether the type of the message is a guess. Some layout fits almost any bytes after two mistakes.
    pub is_guess: bool,
    /// See [`Suspect::has_guessed_api`].
    pub has_guessed_api: bool,
    /// Whether the message is well-formed, so that the mistake can only be in its payloads and batches.
    pub is_inside: bool,
    /// See [`Suspect::is_stored`].
    pub is_stored: bool,
    /// Whether something other than its size field confirms where the message ends.
    pub is_delimited: bool,
    /// The number of steps that have been taken.
    pub work: usize,
    /// Whether a search was given up.
    pub is_limited: bool,
}

impl<'c> Repairer<'c> {
    /// Starts with an input.
    pub fn new(catalogue: &'c Catalogue) -> Repairer<'c> {
        Repairer {
            catalogue,
            topic: None,
            asked: None,
            is_guess: false,
            has_guessed_api: false,
            is_inside: false,
            is_stored: false,
            is_delimited: false,
            work: 0,
            is_limited: false,
        }
    }

    fn memo(&self, bytes: &[u8]) -> Memo<'c> {
        let mut memo = Memo::new(self.catalogue, self.topic, bytes.len());
        memo.asked = self.asked;
        memo.is_stored = self.is_stored;
        memo
    }

    /// Finds the mistakes in a frame. There are none if it matches as it is.
    ///
    /// `input` starts with the message and ends before the next one, so that a size field that is too small
    /// can be detected. `frame` is the message as it was split off `input`.
    pub fn frame(&mut self, input: &[u8], frame: Frame<'_>, message: Message) -> Verdict<'c> {
        let memo = &self.memo(input);
        let has_size = frame.size().is_some() && input.len() >= frame.bytes.len();
        let all = if has_size { Frame { bytes: input, sized: true } } else { frame };
        let Some(all) = subject(memo, all, message).filter(|all| all.start <= all.bytes.len()) else {
            return Verdict::default();
        };
        let stated = if has_size && !self.is_inside {
            ends(all)
        } else {
            vec![Start::of(Subject { bytes: frame.bytes, ..all })]
        };
        let mut others = Vec::new();
        if message.0 == Direction::Request {
            others.extend(stated.iter().flat_map(|start| start.other_requests(message)));
        }
        let is_followed = self.is_delimited || has_size && stated[0].subject.bytes.len() < input.len();
        let mut verdict = self.explain(stated, others, is_followed);
        if !self.is_expected(frame, message) {
            let is_far_fetched = |found: &Explanation<'_>| {
                let has_right_size = found.repaired.is_sized && found.size.is_none();
                !has_right_size && found.repaired.changes_most()
            };
            if verdict.explanations.first().is_some_and(is_far_fetched) {
                return Verdict::default();
            }
            verdict.explanations.retain(|found| !is_far_fetched(found));
        }
        if self.is_guess && verdict.is_sure && !self.is_inside {
            self.weigh_other_apis(all, &mut verdict);
        }
        verdict
    }

    /// Whether a frame is a response with the correlation id of its request, or of the API that the user has named.
    fn is_expected(&self, frame: Frame<'_>, (direction, ..): Message) -> bool {
        match self.asked {
            Some(asked) => parsed(response_header(frame.content())) == Some(asked.correlation_id),
            None => direction == Direction::Response && !self.has_guessed_api,
        }
    }

    /// Finds the mistakes in a body that is given alone.
    pub fn body(&mut self, bytes: &[u8], (direction, api_key, version): Message) -> Verdict<'c> {
        let Some(body) = self.catalogue.body_layout(direction, api_key, version) else {
            return Verdict::default();
        };
        let root = Root::Message { header: None, body, stated: version };
        let subject = Subject { bytes, start: 0, size: None, root, memo: &self.memo(bytes) };
        self.explain(vec![Start::of(subject)], Vec::new(), false)
    }

    /// Finds the mistakes in a payload that is given alone, and was decoded into `tree`.
    pub fn payload(&mut self, bytes: &[u8], payload: &Payload, tree: &Tree) -> Verdict<'c> {
        let length = tree.length_of_payload().map(|index| tree.nodes[index]);
        let size = length.map(|length| match length.kind() {
            Kind::Length if length.flags().contains(Flags::COMPACT) => Encoding::Compact,
            Kind::Length => Encoding::Fixed(4),
            _ => Encoding::Zigzag,
        });
        let start = length.map_or(0, |length| length.stop() as usize);
        let subject = Subject { bytes, start, size, root: Root::Payload(payload), memo: &self.memo(bytes) };
        self.explain(vec![Start::of(subject)], Vec::new(), false)
    }

    /// Checks whether a frame is a request whose integers are all little-endian, its API key and version too.
    pub(crate) fn little_endian(&mut self, frame: Frame<'_>) -> Option<Verdict<'c>> {
        let (_, stated) = request_header(frame.content()).ok()?;
        let message = (Direction::Request, stated.api_key.swap_bytes(), stated.api_version.swap_bytes());
        let memo = self.memo(frame.bytes);
        let walk = Walk::new(subject(&memo, frame, message)?);
        let reach = Reach::Everything;
        let edit = Edit::implied(Change::LittleEndian, walk.site()?, walk.place());
        let mut walk = walk.with(Edit { reach, reaches: Reaches::only(reach), ..edit });
        let outcome = walk.follow();
        if outcome.ending != Ending::Fits || outcome.evidence < MIN_EVIDENCE {
            return None;
        }
        Some(judge(vec![Alignment::of(&walk)], OtherExtent::NONE, &mut self.work))
            .filter(|verdict| !verdict.explanations.is_empty())
    }

    /// Searches the edits of a message. It is `stated` with each end that it may have, and may be one of `others`. If
    /// it `is_followed` by other bytes, it is not cut off.
    fn explain<'b>(
        &mut self,
        stated: Vec<Start<'c, 'b>>,
        others: Vec<Start<'c, 'b>>,
        is_followed: bool,
    ) -> Verdict<'c> {
        let first = stated[0];
        let mut walk = first.walk();
        let unedited = walk.follow();
        if unedited.is_flawless() {
            self.is_limited |= first.subject.memo.is_limited();
            if WrongSize::of(&first.subject).is_none() {
                return Verdict::default();
            }
            return judge(vec![Alignment::of(&walk)], OtherExtent::NONE, &mut self.work);
        }
        let lacking = match WrongSize::of(&first.subject) {
            _ if is_followed => Some(0),
            Some(WrongSize { says, should }) => Some(i64::from(says) - i64::from(should)),
            None if first.subject.size.is_some() && first.subject.body().is_some() => Some(0),
            // What follows a request is all of its response.
            None if self.asked.is_some() => Some(0),
            None => None,
        };
        let mut starts = stated.clone();
        if !self.is_inside {
            starts.extend(stated.iter().flat_map(Start::other_versions).chain(others));
        }
        let work = max_work(first.subject.bytes.len()).min(INPUT_WORK.saturating_sub(self.work));
        let other_extent = other_extent(unedited, lacking);
        // Plausible values up to a cut that the size field confirms are hardly ever beaten. Nor is a file often damaged twice.
        let is_plainly_cut = other_extent.veto > unedited.evidence && walk.surprise <= 0;
        let is_single = self.is_guess || self.is_stored || is_plainly_cut;
        let scope = Scope { is_single, is_inside: self.is_inside, least: other_extent.veto, work };
        let mut found = search(&starts, &differences(first.subject), scope);
        self.work += found.work;
        // Trying other content takes longer than reading the message, so the limit for the input ends that too.
        let is_given_up = work == 0 && found.is_limited;
        // Without a known end, or a known API, other content would explain anything.
        let may_be_other = lacking == Some(0) && !self.is_guess && !self.is_inside && !is_given_up;
        let others = if may_be_other {
            Hypotheses::of(first.subject, unedited.evidence)
        } else {
            Hypotheses::default()
        };
        found.alignments.extend(others.relabeled);
        let other_extent = others.best.as_ref().map_or(other_extent, |best| other_extent.or_content(best));
        let mut verdict = judge(found.alignments, other_extent, &mut self.work);
        if verdict.explanations.is_empty() {
            verdict.other_content =
                others.best.filter(|best| best.evidence + UNEXPLAINED_TAIL > unedited.evidence);
        }
        verdict.is_sure &= !found.is_limited;
        verdict.may_be_truncated = matches!((unedited.ending, lacking), (Ending::Cut(missing), Some(lacking @ 1..MAX_TRUNCATED)) if lacking as usize >= missing);
        // An input that is cut off has an explanation already, so a search that is given up is not worth a word.
        let is_cut = matches!(unedited.ending, Ending::Cut(_)) && lacking.is_none_or(|bytes| bytes > 0);
        self.is_limited |= found.is_limited && !is_cut || first.subject.memo.is_limited();
        verdict
    }
}

/// Whether a receiver that ignores the `extra` bytes after a body gets other values than the sender meant, or loses some.
pub(crate) fn is_misread(catalogue: &Catalogue, frame: Frame<'_>, message: Message, extra: usize) -> bool {
    let (read, ignored) = frame.content().split_at(frame.content().len().saturating_sub(extra));
    let verdict = Repairer::new(catalogue).frame(frame.bytes, frame, message);
    let is_of_other_version = verdict.explanations.iter().any(|found| match &found.mistakes[..] {
        [] => found.version.is_some(),
        [only] => found.version.is_none() && matches!(only.edit.change, Change::Foreign(_)),
        _ => false,
    });
    // librdkafka asks for all topics with a count of four bytes, and only some flags fall off the end.
    let loses_values = ignored.iter().any(|byte| *byte > 1);
    let best = verdict.explanations.first();
    is_of_other_version || loses_values && best.is_none_or(|best| best.repaired.frame().content() != read)
}

/// Returns the evidence for a message after the best single edit, if any makes it match. A familiar mistake does
/// not lower it, and what is surprising about it counts twice, since all layouts are tried.
pub(super) fn repaired_evidence(catalogue: &Catalogue, frame: Frame<'_>, message: Message) -> Option<i32> {
    let memo = Memo::new(catalogue, None, frame.bytes.len());
    let start = Start::of(subject(&memo, frame, message)?);
    if start.walk().follow().ending == Ending::Fits {
        return None;
    }
    let scope = Scope { is_single: true, is_inside: false, least: i64::MIN, work: BRIEF_WORK };
    let found = search(&[start], &Differences::default(), scope).alignments;
    let singles = found.iter().filter(|found| found.edits.len() == 1);
    let best = singles.map(|found| found.evidence + i64::from(found.cost_of_size) - found.surprise).max()?;
    i32::try_from(best + i64::from(FAMILIAR)).ok()
}

/// Whether a frame has a sure repair as a `message`, and none that is as cheap as one of its `rivals`.
pub(super) fn has_cheapest_repair(
    catalogue: &Catalogue,
    (input, frame): (&[u8], Frame<'_>),
    message: Message,
    mut rivals: impl Iterator<Item = Message>,
) -> bool {
    let mut repairer = Repairer::new(catalogue);
    let own = repairer.frame(input, frame, message);
    // A rival gets the search that it would get as the best guess, which is far shorter.
    repairer.is_guess = true;
    own.is_sure
        && rivals.all(|rival| {
            let other = repairer.frame(input, frame, rival);
            other.explanations.is_empty() || other.evidence < own.evidence
        })
}

fn is_significant(evidence: i64, len: usize) -> bool {
    evidence >= MIN_EVIDENCE.min(MIN_EVIDENCE_PER_BYTE * len as i64)
}

/// The fields in which the layouts of a subject differ from their other versions.
fn differences<'l>(subject: Subject<'l, '_>) -> Differences<'l> {
    let layouts = match subject.root {
        Root::Message { header, body, .. } => [header, Some(body)],
        Root::Payload(_) => [Walk::new(subject).site().map(|first| first.layout), None],
    };
    let mut differences = Differences::default();
    for layout in layouts.into_iter().flatten() {
        differences.add_versions(subject.memo.catalogue, layout);
    }
    differences
}

/// The evidence that a message has no mistake, but is cut off or followed by other bytes. `lacking` is the number of
/// bytes that are missing according to its size field.
fn other_extent(unedited: Outcome, lacking: Option<i64>) -> OtherExtent {
    let Outcome { ending, evidence, .. } = unedited;
    match (ending, lacking) {
        (Ending::Cut(missing), Some(lacking)) if lacking >= missing.try_into().unwrap_or(i64::MAX) => {
            OtherExtent::with(evidence + DESPITE_CUT)
        }
        (Ending::Cut(_), None) => OtherExtent::with(evidence - OTHER_EXTENT),
        (Ending::Cut(_), Some(_)) => {
            let rival = evidence - OTHER_EXTENT_DESPITE_SIZE;
            OtherExtent {
                rival,
                veto: rival - OTHER_EXTENT_DESPITE_SIZE,
                garbage: evidence - UNEXPLAINED_TAIL,
            }
        }
        // The search finds short tails as stray bytes, whose values it weighs.
        (Ending::Trailing, _) => OtherExtent::with(evidence - UNEXPLAINED_TAIL),
        (Ending::Misfit, _) => OtherExtent { garbage: evidence - UNEXPLAINED_TAIL, ..OtherExtent::NONE },
        (Ending::Fits, _) => OtherExtent::NONE,
    }
}
