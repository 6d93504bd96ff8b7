//! One pass of the beam search, as in a speech decoder.
//!
//! All walks move through the bytes together: those at the lowest offset take their next step first, the best of them
//! before the others. They have all read the same bytes, so their evidence can be compared. A walk goes on as it is, and
//! once more with each edit that it can afford, unless better ones have been at the same place of the layout.
//!
//! Outside of the [`Focus`], there is nothing to try, and each walk crosses a stretch of bytes on its own.

use std::cmp::{Ordering, Reverse};
use std::collections::{BTreeMap, BinaryHeap};
use std::rc::Rc;

use foldhash::HashMap;

use super::candidates;
use super::costs::{OTHER_VERSION, WIDER_GAP, bits};
use super::edit::{Change, Edit, Kinship, Reach};
use super::focus::Focus;
use super::site::{Code, Place, SiteKind};
use super::size::cost_of_size;
use super::subjects::Start;
use super::versions::Differences;
use super::walk::{Crossing, Progress, Shortcut, Subject, Walk};
use crate::protocol::layout::compiled::Op;

/// A walk is given up if another had this much more evidence at its offset. Long texts and zeros weigh very differently
/// in different fields, so it takes much.
const HOPELESS: i64 = bits(256) as i64;
/// A walk gets no further edit with which it would be this far behind the best at its offset.
const BEAM: i32 = bits(32);
/// Nor one with which it would have less evidence than this, so that little time is spent on random bytes.
const FLOOR: i32 = bits(-20);
/// A walk that is this far behind another at the same place of the layout could not even be its rival.
const RIVALRY: i64 = bits(9) as i64;
/// The same under a checksum, which can still confirm it.
const RIVALRY_UNDER_CHECKSUM: i64 = bits(37) as i64;
/// The maximum number of walks that go on from one place of the layout and offset.
const PER_PLACE: usize = 12;
/// Walks that are [on a long way](Focus::is_on_long_way) take time. So fewer of these go on, from one place and from one offset.
const PER_PLACE_ON_LONG_WAY: usize = 3;
const PER_OFFSET_ON_LONG_WAY: usize = 12;
/// Where nothing is suspected, such walks are only compared after this many bytes. A step then takes a part of the time.
const STRETCH: usize = 1024;
const MAX_CROSSED_STEPS: usize = 4 * STRETCH;
const CROSSING_SPEEDUP: usize = 3;
/// The number of walks that go on from one offset, for each that gets edits. Those with one plain mistake always do.
const FOLLOWERS: usize = 8;
/// Features were added to the formats in groups of up to this many fields.
const MAX_PLAIN_GAP: usize = 3;
/// The work of queuing a walk, of copying one, and of listing the edits at a site, in steps.
const QUEUE_WORK: usize = 1;
const COPY_WORK: usize = 3;
const LIST_WORK: usize = 24;

/// What a pass may try.
#[derive(Clone, Copy)]
pub struct Bounds {
    /// The cost of all edits of a walk. It can always afford the first.
    pub allowance: i32,
    /// The number of walks at one offset that get edits.
    pub width: usize,
    /// Whether a walk can have only one mistake.
    pub is_single: bool,
    /// Whether the fields of the message itself are known to be right.
    pub is_inside: bool,
    /// The number of steps.
    pub work: usize,
}

/// Edits with which all bytes fit.
#[derive(Clone)]
pub struct Alignment<'l, 'b> {
    pub subject: Subject<'l, 'b>,
    pub edits: Rc<[Edit<'l>]>,
    pub evidence: i64,
    /// The [part](Walk::structure) of the evidence that does not come from zeros.
    pub structure: i64,
    /// See [`Walk::surprise`].
    pub surprise: i64,
    /// See [`Walk::mistakes`].
    pub mistakes: usize,
    /// The cost of its edits and of another version, and that of its size field.
    pub cost: i32,
    pub cost_of_size: i32,
    /// Whether a checksum is not that of the bytes as they were written.
    pub has_wrong_checksum: bool,
    /// Whether that or another value contradicts those that it follows from.
    pub has_doubts: bool,
    /// See [`Walk::contradicts_checksum`].
    pub contradicts_checksum: bool,
}

impl<'l, 'b> Alignment<'l, 'b> {
    /// The alignment of a walk that has read all of its subject.
    pub fn of(walk: &Walk<'l, 'b>) -> Alignment<'l, 'b> {
        let cost_of_size = cost_of_size(walk);
        Alignment {
            subject: walk.subject,
            edits: walk.edits().clone(),
            evidence: walk.evidence - i64::from(cost_of_size),
            structure: walk.structure,
            surprise: walk.surprise,
            mistakes: walk.mistakes(),
            cost: spent(walk),
            cost_of_size,
            has_wrong_checksum: walk.has_wrong_checksum(),
            has_doubts: walk.has_doubts(),
            contradicts_checksum: walk.contradicts_checksum,
        }
    }

    /// Whether it has all edits of another alignment of the same subject.
    pub fn includes(&self, other: &Alignment<'_, '_>) -> bool {
        let version = |found: &Alignment<'_, '_>| found.subject.body().map(|body| body.version);
        (version(self), self.subject.bytes.len()) == (version(other), other.subject.bytes.len())
            && has_all(&self.edits, &other.edits)
    }
}

/// The cost of the mistakes that a walk assumes.
fn spent(walk: &Walk<'_, '_>) -> i32 {
    let version = if walk.subject.is_other_version() { OTHER_VERSION } else { 0 };
    version + walk.edits().iter().map(|edit| edit.cost).sum::<i32>()
}

/// Whether a walk has one edit, or a few fields that are missing in a row.
fn is_plain(walk: &Walk<'_, '_>) -> bool {
    let edits = walk.edits();
    edits.len() <= MAX_PLAIN_GAP && edits.iter().skip(1).all(|edit| edit.kinship == Kinship::WidensGap)
}

/// Whether a walk has only some edits of another, and has found nothing odd that the others would explain.
fn does_with_less(walk: &Walk<'_, '_>, other: &Walk<'_, '_>) -> bool {
    walk.edits().len() < other.edits().len()
        && has_all(other.edits(), walk.edits())
        && walk.surprise <= other.surprise.max(0)
        && !walk.has_doubts()
}

fn has_all(edits: &[Edit<'_>], wanted: &[Edit<'_>]) -> bool {
    wanted
        .iter()
        .all(|one| edits.iter().any(|edit| edit.place == one.place && edit.change.is_same(&one.change)))
}

/// The stretch of bytes that a place is in.
fn stretch_of(place: Place) -> (usize, Option<usize>) {
    (place.at / STRETCH, place.unpacked.map(|(at, _)| at / STRETCH))
}

/// The result of a pass.
pub struct Pass<'l, 'b> {
    pub found: Vec<Alignment<'l, 'b>>,
    /// The walk that had the most evidence at any time.
    pub furthest: Option<Furthest<'l, 'b>>,
    pub work: usize,
    /// Whether it has ended before its limit of work.
    pub is_complete: bool,
    /// Whether a higher allowance would have let it try more.
    pub wants_more: bool,
}

pub struct Furthest<'l, 'b> {
    pub subject: Subject<'l, 'b>,
    pub edits: Rc<[Edit<'l>]>,
    pub evidence: i64,
}

/// Searches the edits with which any of `starts` fits.
pub fn pass<'l, 'b>(
    starts: &[Start<'l, 'b>],
    others: &Differences<'l>,
    focus: &Focus,
    bounds: Bounds,
) -> Pass<'l, 'b> {
    let result = Pass { found: Vec::new(), furthest: None, work: 0, is_complete: true, wants_more: false };
    let mut beam = Beam {
        others,
        focus,
        bounds,
        queues: BTreeMap::new(),
        queued: 0,
        shortcuts: Vec::new(),
        unedited: None,
        result,
    };
    for start in starts {
        let walk = start.walk();
        let from = Footing::of(&walk);
        beam.queue(Box::new(walk), from);
    }
    while let Some(&place) = beam.queues.keys().next() {
        beam.empty_queue(place);
        if beam.result.work >= bounds.work {
            beam.result.is_complete = false;
            break;
        }
    }
    beam.result
}

struct Beam<'a, 'l, 'b> {
    others: &'a Differences<'l>,
    focus: &'a Focus,
    bounds: Bounds,
    /// The walks by the place of their next byte.
    queues: BTreeMap<Place, Queue<'l, 'b>>,
    /// The number of walks that have been queued.
    queued: usize,
    /// The stretches that have been crossed from the current place.
    shortcuts: Vec<Shortcut<'l, 'b>>,
    /// The last footing of the walk without mistakes.
    unedited: Option<Footing>,
    result: Pass<'l, 'b>,
}

/// The walks at one offset.
struct Queue<'l, 'b> {
    walks: BinaryHeap<Queued<'l, 'b>>,
    /// The evidence of the best one, and where that has come from.
    best: i64,
    from: Footing,
}

/// A place, and the evidence that a walk had there.
#[derive(Clone, Copy)]
struct Footing {
    place: Place,
    evidence: i64,
}

impl Footing {
    fn of(walk: &Walk<'_, '_>) -> Footing {
        Footing { place: walk.place(), evidence: walk.evidence }
    }

    /// The evidence at a place that a walk has stepped over on its way from here to `end`, as it does in a long text.
    fn on_way_to(self, end: Footing, place: Place) -> i64 {
        let offsets = match (self.place.unpacked, place.unpacked, end.place.unpacked) {
            (None, None, None) => [self.place.at, place.at, end.place.at],
            (Some((from, _)), Some((at, _)), Some((to, _))) if self.place.at == end.place.at => {
                [from, at, to]
            }
            _ => return self.evidence.min(end.evidence),
        };
        let [from, at, to] = offsets.map(|offset| offset as i64);
        if at >= to {
            end.evidence
        } else if at <= from {
            self.evidence
        } else {
            self.evidence + (end.evidence - self.evidence) * (at - from) / (to - from)
        }
    }
}

struct Queued<'l, 'b> {
    /// Its evidence. Of equal walks the earlier is first, so that the result is always the same.
    rank: (i64, Reverse<usize>),
    walk: Box<Walk<'l, 'b>>,
}

impl PartialEq for Queued<'_, '_> {
    fn eq(&self, other: &Self) -> bool {
        self.rank == other.rank
    }
}

impl Eq for Queued<'_, '_> {}

impl PartialOrd for Queued<'_, '_> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Queued<'_, '_> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.rank.cmp(&other.rank)
    }
}

/// The walks that have gone on from one place of the layout and offset.
struct Passed<'l> {
    /// The evidence and the edits of the best.
    evidence: i64,
    edits: Rc<[Edit<'l>]>,
    /// The [digest](Walk::digest) of each.
    digests: Vec<u64>,
}

/// What becomes of a walk at a place of the layout and offset.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Standing {
    /// It can end differently from the better ones.
    Leads,
    /// It is only another explanation of the same values, so it gets no further edits.
    Follows,
    Beaten,
}

impl<'l> Passed<'l> {
    fn admit(&mut self, walk: &Walk<'l, '_>, is_far: bool) -> Standing {
        let behind = self.evidence - walk.evidence;
        // The best walk could take up a habit of this one later, but would have to pay for it.
        let is_own_habit = |edit: &&Edit<'l>| {
            edit.reaches.any(|reach| reach != Reach::Once && (reach != Reach::Field || walk.is_in_array()))
                && !self.edits.iter().any(|other| {
                    other.site.id() == edit.site.id()
                        && other.reaches == edit.reaches
                        && other.change.is_same(&edit.change)
                })
        };
        // The order of bytes is only offered at the start of a layout, where it may make no difference yet.
        let price =
            |edit: &Edit<'l>| i64::from(edit.cost) + i64::from(matches!(edit.change, Change::LittleEndian));
        let head_start: i64 = walk.edits().iter().filter(is_own_habit).map(price).sum();
        let has_own_values = !self.digests.contains(&walk.digest());
        let rivalry =
            if has_own_values && walk.is_under_checksum() { RIVALRY_UNDER_CHECKSUM } else { RIVALRY };
        let room = if is_far { PER_PLACE_ON_LONG_WAY } else { PER_PLACE };
        if behind >= rivalry.max(head_start) || self.digests.len() >= room {
            return Standing::Beaten;
        }
        self.digests.push(walk.digest());
        if has_own_values || behind < head_start { Standing::Leads } else { Standing::Follows }
    }
}

impl<'l, 'b> Beam<'_, 'l, 'b> {
    /// Lets all walks at a place go on, including those that come to it by steps without bytes.
    fn empty_queue(&mut self, place: Place) {
        self.drop_needless(place);
        self.shortcuts.clear();
        let on_way = |(end, queue): (&Place, &Queue<'_, '_>)| {
            queue.from.on_way_to(Footing { place: *end, evidence: queue.best }, place)
        };
        let best = self.queues.iter().map(on_way).max().unwrap_or(0);
        let mut passed = HashMap::<u64, Passed<'l>>::default();
        let mut walks = 0;
        let mut far_walks = 0;
        let mut edited = 0;
        while let Some(Queued { walk, .. }) = self.queues.get_mut(&place).and_then(|queue| queue.walks.pop())
        {
            let is_unedited = !walk.has_mistakes();
            // After the last byte, only fields can be missing, so there are few edits for a walk.
            let width = if walk.rest().is_empty() { 4 * self.bounds.width } else { self.bounds.width };
            let is_far = !is_unedited && self.focus.is_on_long_way(&walk);
            let is_crowded_out = if is_far {
                far_walks >= PER_OFFSET_ON_LONG_WAY
            } else {
                walks >= FOLLOWERS * width && !is_plain(&walk)
            };
            if is_unedited {
                self.unedited = Some(Footing::of(&walk));
            }
            let awaits_end = is_far && self.awaits_end(&walk);
            let is_behind = !awaits_end && (is_crowded_out || walk.evidence < best - HOPELESS);
            if is_behind && !is_unedited || self.result.work >= self.bounds.work {
                continue;
            }
            let position = walk.position();
            let standing = match passed.get_mut(&position) {
                Some(passed) => passed.admit(&walk, is_far),
                None => {
                    let digests = vec![walk.digest()];
                    passed.insert(
                        position,
                        Passed { evidence: walk.evidence, edits: walk.edits().clone(), digests },
                    );
                    Standing::Leads
                }
            };
            if standing == Standing::Beaten && !is_unedited {
                continue;
            }
            walks += 1;
            far_walks += usize::from(is_far && !awaits_end);
            // Every single mistake is tried.
            if is_unedited {
                self.try_edits(&walk, i32::MAX);
            } else if standing == Standing::Leads && edited < width {
                let least = (best - i64::from(BEAM)).max(FLOOR.into());
                let at_least = if walk.is_in_gap() && is_plain(&walk) { WIDER_GAP } else { 0 };
                let affordable = (walk.evidence - least).clamp(at_least.into(), i32::MAX.into()) as i32;
                edited += usize::from(self.try_edits(&walk, affordable));
            } else if walk.is_in_gap() && is_plain(&walk) {
                self.try_edits(&walk, WIDER_GAP);
            }
            if let Some(ended) = walk.with_array_ended() {
                self.queue(Box::new(ended), Footing::of(&walk));
            }
            self.advance(walk);
        }
        self.queues.remove(&place);
    }

    /// Whether a walk has nothing but another length or count, and keeps up with the one without mistakes. Only the end of
    /// what that counts can tell them apart.
    fn awaits_end(&self, walk: &Walk<'l, 'b>) -> bool {
        let keeps_up = |unedited: Footing| {
            walk.place().at <= unedited.place.at + 2 * STRETCH
                && walk.evidence >= unedited.evidence - HOPELESS
        };
        matches!(walk.edits()[..], [only] if only.site.has_length() && !only.change.precedes())
            && walk.mistakes() == 1
            && self.unedited.is_some_and(keeps_up)
    }

    /// Drops the walks at a place that have come a long way with an edit, while another got there as well without it. Such a
    /// habit can gain a little with each element, until the walk with the real mistake looks hopeless.
    fn drop_needless(&mut self, place: Place) {
        let Some(queue) = self.queues.get_mut(&place) else { return };
        let far = queue.walks.iter().filter(|queued| self.focus.is_on_long_way(&queued.walk));
        let far = Vec::from_iter(far.map(|queued| (queued.walk.position_as_written(), queued)));
        let mut needless = Vec::new();
        for (position, queued) in &far {
            if far.iter().any(|(same, other)| same == position && does_with_less(&other.walk, &queued.walk)) {
                needless.push(queued.rank);
            }
        }
        if !needless.is_empty() {
            queue.walks.retain(|queued| !needless.contains(&queued.rank));
            queue.best = queue.walks.peek().map_or(queue.best, |best| best.rank.0);
        }
    }

    /// Lets a walk go on with each edit up to some cost. Returns whether there was any.
    fn try_edits(&mut self, walk: &Walk<'l, 'b>, affordable: i32) -> bool {
        let Some(site) = walk.site() else { return false };
        if self.bounds.is_inside && site.code == Code::Fields
            || !self.focus.includes(walk, &site)
            || !walk.is_open_to_edits()
        {
            return false;
        }
        let left = if walk.has_mistakes() { self.bounds.allowance - spent(walk) } else { i32::MAX };
        let least = candidates::least_cost(walk, &site);
        if least > affordable.min(left) {
            self.result.wants_more |= least <= affordable;
            return false;
        }
        self.result.work += LIST_WORK;
        let mut has_tried = false;
        for edit in candidates::edits(walk, site, self.others, affordable.min(left)) {
            if !(self.bounds.is_single && edit.kinship == Kinship::New && walk.has_mistakes()) {
                has_tried = true;
                self.result.work += COPY_WORK;
                self.advance(Box::new(walk.with(edit)));
            }
        }
        self.result.wants_more |= left < affordable;
        has_tried
    }

    /// Lets a walk take its next step in each way that its habits allow, or all steps up to the next that needs a choice.
    fn advance(&mut self, mut walk: Box<Walk<'l, 'b>>) {
        self.fork(&mut walk);
        let from = Footing::of(&walk);
        let before = walk.work;
        let mut goes_on = self.step(&mut walk);
        self.result.work += walk.work - before;
        if goes_on && self.focus.is_on_long_way(&walk) {
            goes_on = self.cross(&mut walk, stretch_of(from.place));
        }
        if goes_on {
            self.queue(walk, from);
        }
    }

    /// Lets a walk read on to the end of a stretch, or to a site at which edits are tried. Returns whether it gets there.
    fn cross(&mut self, walk: &mut Walk<'l, 'b>, stretch: (usize, Option<usize>)) -> bool {
        if self.shortcuts.iter().any(|shortcut| shortcut.take(walk).is_some()) {
            self.result.work += COPY_WORK;
            return true;
        }
        let mut crossing = None;
        let suspect = self.focus.next(walk.place());
        let before = walk.work;
        let mut goes_on = true;
        while goes_on
            && suspect.is_none_or(|suspect| walk.place() < suspect)
            && !walk.may_end_array()
            && let Some(site) = walk.site().filter(|site| !walk.is_new(site))
        {
            // Between elements, walks with different habits are at the same place of the layout again.
            if matches!(site.kind, SiteKind::Element(step) if step.op == Op::Struct)
                && stretch_of(walk.place()) != stretch
                || walk.work - before > MAX_CROSSED_STEPS
            {
                break;
            }
            crossing.get_or_insert_with(|| Crossing::begin(walk)).add(walk, &site);
            self.fork(walk);
            goes_on = self.step(walk);
        }
        self.result.work += (walk.work - before) / CROSSING_SPEEDUP;
        if goes_on {
            self.shortcuts.extend(crossing.and_then(|crossing| crossing.finish(walk)));
        }
        goes_on
    }

    fn fork(&mut self, walk: &mut Walk<'l, 'b>) {
        while let Some(other) = walk.fork() {
            self.result.work += COPY_WORK;
            self.advance(Box::new(other));
        }
    }

    /// Returns whether the walk goes on after its next step.
    fn step(&mut self, walk: &mut Walk<'l, 'b>) -> bool {
        match walk.step() {
            // What the sender really wrote may be odd, but no edit is believed that leads to something odd.
            Ok(Some(Progress::Visit(visit))) => !visit.read.is_odd || walk.edits().is_empty(),
            Ok(Some(Progress::Prelude(_))) => true,
            Ok(None) if walk.rest().is_empty() => {
                self.result.found.push(Alignment::of(walk));
                false
            }
            Ok(None) | Err(_) => false,
        }
    }

    fn queue(&mut self, walk: Box<Walk<'l, 'b>>, from: Footing) {
        let evidence = walk.evidence;
        if self.result.furthest.as_ref().is_none_or(|furthest| evidence > furthest.evidence) {
            self.result.furthest =
                Some(Furthest { subject: walk.subject, edits: walk.edits().clone(), evidence });
        }
        let new = || Queue { walks: BinaryHeap::new(), best: evidence, from };
        let queue = self.queues.entry(walk.place()).or_insert_with(new);
        if evidence > queue.best {
            queue.best = evidence;
            queue.from = from;
        }
        self.queued += 1;
        self.result.work += QUEUE_WORK;
        queue.walks.push(Queued { rank: (evidence, Reverse(self.queued)), walk });
    }
}
